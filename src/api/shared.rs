//! Copy-on-write values, and persistent collections with structural sharing.
//!
//! Checkpoints, forks and views clone a scheduler, or parts of it, many times per second. All per-pod state
//! is stored in these collections: a clone is O(1), and a later mutation copies one path of a tree.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::ops::{Deref, DerefMut};
use std::sync::Arc;

use imbl::shared_ptr::DefaultSharedPtr;
use rustc_hash::FxBuildHasher;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A persistent ordered map, used like a `BTreeMap`.
pub type SharedMap<K, V> = imbl::OrdMap<K, V>;

/// A persistent ordered set, used like a `BTreeSet`.
pub type SharedSet<T> = imbl::OrdSet<T>;

/// A persistent hash map for lookups only. No decision may depend on its iteration order.
pub type SharedHashMap<K, V> = imbl::GenericHashMap<K, V, FxBuildHasher, DefaultSharedPtr>;

/// A type that [`Shared`] can hold.
pub trait Shareable: Clone + Default + Eq + 'static {
    /// Returns the default value.
    fn empty() -> &'static Self;
}

impl<T: Clone + Eq + 'static> Shareable for Vec<T> {
    fn empty() -> &'static Self {
        const { &Self::new() }
    }
}

impl<K: Clone + Eq + 'static, V: Clone + Eq + 'static> Shareable for BTreeMap<K, V> {
    fn empty() -> &'static Self {
        const { &Self::new() }
    }
}

impl<T: Clone + Eq + 'static> Shareable for Option<T> {
    fn empty() -> &'static Self {
        const { &None }
    }
}

/// A copy-on-write field of an object, used like a `T`. The pods of one template point to the same value.
///
/// It has the size of a pointer, and the default value needs no allocation. A clone is O(1), and so is comparing
/// clones. Mutable access copies a value that has other owners, so code that runs for every pod must first check
/// that there is something to change.
#[derive(Clone, Default)]
pub struct Shared<T>(Option<Arc<T>>);

impl<T: Shareable> Shared<T> {
    /// Returns the default value.
    pub const fn new() -> Self {
        Self(None)
    }

    /// Returns whether two values are stored at the same address, which implies that they are equal.
    pub fn ptr_eq(a: &Self, b: &Self) -> bool {
        a.0.as_ref().map(Arc::as_ptr) == b.0.as_ref().map(Arc::as_ptr)
    }

    /// Points to the allocation of `other` if the values are equal.
    pub(crate) fn share_if_equal(this: &mut Self, other: &Self) {
        if this == other {
            this.clone_from(other);
        }
    }

    /// Resets the value to the default if it is stored at the same address as `other`.
    pub(crate) fn reset_if_shared(this: &mut Self, other: &Self) {
        if Self::ptr_eq(this, other) {
            *this = Self::new();
        }
    }
}

impl<T: Clone + Eq + 'static> Shared<Vec<T>> {
    /// Iterates mutably over the items. An empty list stays without an allocation.
    pub fn iter_mut(&mut self) -> std::slice::IterMut<'_, T> {
        self.0.as_mut().map(|items| Arc::make_mut(items).iter_mut()).unwrap_or_default()
    }
}

impl<T: Shareable> Deref for Shared<T> {
    type Target = T;

    fn deref(&self) -> &T {
        match &self.0 {
            Some(value) => value,
            None => T::empty(),
        }
    }
}

impl<T: Shareable> DerefMut for Shared<T> {
    fn deref_mut(&mut self) -> &mut T {
        Arc::make_mut(self.0.get_or_insert_default())
    }
}

impl<T: Shareable> From<T> for Shared<T> {
    fn from(value: T) -> Self {
        Self((value != *T::empty()).then(|| Arc::new(value)))
    }
}

impl<K: Clone + Ord + 'static, V: Clone + Eq + 'static, const N: usize> From<[(K, V); N]>
    for Shared<BTreeMap<K, V>>
{
    fn from(entries: [(K, V); N]) -> Self {
        entries.into_iter().collect()
    }
}

impl<T: Shareable + FromIterator<Item>, Item> FromIterator<Item> for Shared<T> {
    fn from_iter<I: IntoIterator<Item = Item>>(items: I) -> Self {
        T::from_iter(items).into()
    }
}

impl<T: Shareable + IntoIterator> IntoIterator for Shared<T> {
    type Item = T::Item;
    type IntoIter = T::IntoIter;

    fn into_iter(self) -> T::IntoIter {
        self.0.map(Arc::unwrap_or_clone).unwrap_or_default().into_iter()
    }
}

// A blanket implementation for references would make trait resolution recursive.
impl<'a, T: Clone + Eq + 'static> IntoIterator for &'a Shared<Vec<T>> {
    type Item = &'a T;
    type IntoIter = std::slice::Iter<'a, T>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl<'a, T: Clone + Eq + 'static> IntoIterator for &'a mut Shared<Vec<T>> {
    type Item = &'a mut T;
    type IntoIter = std::slice::IterMut<'a, T>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter_mut()
    }
}

impl<'a, K: Clone + Eq + 'static, V: Clone + Eq + 'static> IntoIterator for &'a Shared<BTreeMap<K, V>> {
    type Item = (&'a K, &'a V);
    type IntoIter = std::collections::btree_map::Iter<'a, K, V>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl<T: Shareable> PartialEq for Shared<T> {
    fn eq(&self, other: &Self) -> bool {
        Self::ptr_eq(self, other) || **self == **other
    }
}

impl<T: Shareable> Eq for Shared<T> {}

impl<T: Shareable + Ord> PartialOrd for Shared<T> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<T: Shareable + Ord> Ord for Shared<T> {
    fn cmp(&self, other: &Self) -> Ordering {
        if Self::ptr_eq(self, other) { Ordering::Equal } else { T::cmp(self, other) }
    }
}

impl<T: Shareable + Hash> Hash for Shared<T> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        T::hash(self, state);
    }
}

impl<T: Shareable + fmt::Debug> fmt::Debug for Shared<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        T::fmt(self, f)
    }
}

impl<T: Shareable + Serialize> Serialize for Shared<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        T::serialize(self, serializer)
    }
}

impl<'de, T: Shareable + Deserialize<'de>> Deserialize<'de> for Shared<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        T::deserialize(deserializer).map(Self::from)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changing_a_clone_leaves_the_original_unchanged() {
        let original = Shared::from(vec![1, 2]);
        let mut clone = original.clone();
        assert!(Shared::ptr_eq(&original, &clone));
        clone.push(3);
        assert_eq!((original.as_slice(), clone.as_slice()), (&[1, 2][..], &[1, 2, 3][..]));
    }

    #[test]
    fn values_are_compared_by_content() {
        let mut emptied = Shared::from(vec![1]);
        assert_eq!(emptied, Shared::from(vec![1]));
        assert!(emptied < Shared::from(vec![2]));
        emptied.clear();
        assert_eq!(emptied, Shared::new());
    }
}
