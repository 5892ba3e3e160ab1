//! Keys that are each due at one time.

use std::collections::{BTreeMap, BTreeSet};

use schedscope_api::Time;

/// Deadlines, by key and in the order in which they are due. Equal times are in key order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Deadlines<K> {
    by_time: BTreeSet<(Time, K)>,
    times: BTreeMap<K, Time>,
}

impl<K> Default for Deadlines<K> {
    fn default() -> Self {
        Self { by_time: BTreeSet::new(), times: BTreeMap::new() }
    }
}

impl<K: Clone + Ord> FromIterator<(K, Time)> for Deadlines<K> {
    fn from_iter<I: IntoIterator<Item = (K, Time)>>(deadlines: I) -> Self {
        let mut all = Self::default();
        deadlines.into_iter().for_each(|(key, at)| all.set(key, at));
        all
    }
}

impl<K: Clone + Ord> Deadlines<K> {
    /// Sets a deadline, replacing any with the same key.
    pub(crate) fn set(&mut self, key: K, at: Time) {
        self.cancel(&key);
        self.times.insert(key.clone(), at);
        self.by_time.insert((at, key));
    }

    /// Sets a deadline unless it is already set to an earlier time.
    pub(crate) fn set_at_latest(&mut self, key: K, at: Time) {
        if self.times.get(&key).is_none_or(|deadline| *deadline > at) {
            self.set(key, at);
        }
    }

    pub(crate) fn is_set(&self, key: &K) -> bool {
        self.times.contains_key(key)
    }

    pub(crate) fn cancel(&mut self, key: &K) {
        if let Some(at) = self.times.remove(key) {
            self.by_time.remove(&(at, key.clone()));
        }
    }

    /// Returns the earliest deadline.
    pub(crate) fn first(&self) -> Option<&(Time, K)> {
        self.by_time.first()
    }

    pub(crate) fn by_time(&self) -> impl Iterator<Item = &(Time, K)> {
        self.by_time.iter()
    }

    pub(crate) fn by_key(&self) -> impl Iterator<Item = (&K, &Time)> {
        self.times.iter()
    }
}
