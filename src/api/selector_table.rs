//! The objects of a kind that selects pods, with an index of their selectors.

use std::collections::BTreeSet;
use std::ops::Deref;
use std::sync::Arc;

use imbl::ordmap::DiffItem;

use super::label_token::LabelToken;
use super::objects::{Labels, PodDisruptionBudget, Service};
use super::{NamespacedName, Selector, SharedHashMap, SharedMap, Str};

/// The PodDisruptionBudgets of an object store.
pub type BudgetTable = SelectorTable<PodDisruptionBudget>;

/// An object that selects pods of its namespace.
pub trait SelectsPods {
    /// Returns the parsed selector.
    fn selector(&self) -> Selector;

    /// Returns whether another version of the object has the same selector, without parsing it.
    fn has_selector_of(&self, other: &Self) -> bool;
}

/// A selector that is missing or invalid matches no pod, and an empty one matches all.
impl SelectsPods for PodDisruptionBudget {
    fn selector(&self) -> Selector {
        Selector::from_label_selector(self.spec.selector.as_ref()).unwrap_or_else(|_| Selector::nothing())
    }

    fn has_selector_of(&self, other: &Self) -> bool {
        self.spec.selector == other.spec.selector
    }
}

/// An empty selector matches no pod.
impl SelectsPods for Service {
    fn selector(&self) -> Selector {
        if self.spec.selector.is_empty() {
            Selector::nothing()
        } else {
            Selector::from_labels(&self.spec.selector)
        }
    }

    fn has_selector_of(&self, other: &Self) -> bool {
        self.spec.selector == other.spec.selector
    }
}

/// Objects by key, and by a label that their pods must have. It dereferences to the map of all objects. A clone is O(1).
#[derive(Clone, Debug, Default)]
pub struct SelectorTable<T> {
    all: SharedMap<NamespacedName, Arc<T>>,
    /// The selectors that can match a pod.
    selectors: SharedHashMap<LabelToken, Arc<Vec<(NamespacedName, Selector)>>>,
    /// The label keys under which a selector has ever been filed. They are few, so a lookup skips most labels of a pod.
    filed_keys: Arc<BTreeSet<Str>>,
}

impl<T: SelectsPods> SelectorTable<T> {
    /// Inserts an object and returns the one that it replaces, if any.
    pub fn insert(&mut self, key: NamespacedName, object: Arc<T>) -> Option<Arc<T>> {
        // Most updates are of the status.
        if let Some(old) = self.all.get_mut(&key)
            && old.has_selector_of(&object)
        {
            return Some(std::mem::replace(old, object));
        }

        let old = self.remove(&key);
        let selector = object.selector();
        if let Some((label, _)) =
            selector.required_label().filter(|(label, _)| !self.filed_keys.contains(*label))
        {
            Arc::make_mut(&mut self.filed_keys).insert(label.into());
        }
        for token in tokens(&key.namespace, &selector) {
            Arc::make_mut(self.selectors.entry(token).or_default()).push((key.clone(), selector.clone()));
        }

        self.all.insert(key, object);
        old
    }

    /// Removes an object and returns it, if present.
    pub fn remove(&mut self, key: &NamespacedName) -> Option<Arc<T>> {
        let old = self.all.remove(key)?;
        for token in tokens(&key.namespace, &old.selector()) {
            let Some(selectors) = self.selectors.get_mut(&token).map(Arc::make_mut) else { continue };
            selectors.retain(|(other, _)| other != key);
            if selectors.is_empty() {
                self.selectors.remove(&token);
            }
        }
        Some(old)
    }

    /// Returns the objects that select a pod with this namespace and these labels, sorted by name.
    pub fn covering(&self, namespace: &Str, labels: &Labels) -> Vec<&Arc<T>> {
        if self.all.is_empty() {
            return Vec::new();
        }

        let filed = labels.iter().filter(|(key, _)| self.filed_keys.contains(*key));
        let tokens = filed.map(|(key, value)| LabelToken::of_label(namespace, key, value));
        let tokens = tokens.chain([LabelToken::of_namespace(namespace)]);

        let candidates = tokens.filter_map(|token| self.selectors.get(&token)).flat_map(|it| it.iter());
        let matching =
            candidates.filter(|(key, selector)| key.namespace == *namespace && selector.matches(labels));
        let mut keys = Vec::from_iter(matching.map(|(key, _)| key));
        keys.sort_unstable();
        keys.dedup();

        keys.into_iter().filter_map(|key| self.all.get(key)).collect()
    }
}

impl<T: PartialEq> SelectorTable<T> {
    /// Returns the keys of the objects that `earlier` lacks or has in another version. If both tables derive from one
    /// clone, this takes time in proportion to the changes.
    pub fn written_since<'a>(&'a self, earlier: &'a Self) -> impl Iterator<Item = &'a NamespacedName> {
        earlier.all.diff(&self.all).filter_map(|item| match item {
            DiffItem::Add(key, _) | DiffItem::Update { new: (key, _), .. } => Some(key),
            DiffItem::Remove(..) => None,
        })
    }
}

/// Returns tokens of which every pod that a selector matches has one.
fn tokens(namespace: &str, selector: &Selector) -> Vec<LabelToken> {
    match selector.required_label() {
        _ if selector.is_nothing() => Vec::new(),
        Some((key, values)) => {
            values.iter().map(|value| LabelToken::of_label(namespace, key, value)).collect()
        }
        None => vec![LabelToken::of_namespace(namespace)],
    }
}

impl<T> Deref for SelectorTable<T> {
    type Target = SharedMap<NamespacedName, Arc<T>>;

    fn deref(&self) -> &Self::Target {
        &self.all
    }
}

impl<T: PartialEq> PartialEq for SelectorTable<T> {
    fn eq(&self, other: &Self) -> bool {
        self.all == other.all
    }
}
