//! Counts by topology pair (key and value): pod counts in PreFilter, and sums of weights in PreScore.

use std::sync::Arc;

use crate::framework::index::PodClass;
use crate::framework::topology::{Domain, DomainCounts, Domains};
use crate::framework::wording::text::short_key;
use crate::framework::{NodeInfo, NodeSet, Snapshot, StateDescription};
use schedscope_api::Str;

/// A count for each domain of a set of topology keys.
#[derive(Clone, Debug, Default)]
pub(super) struct TopologyCounts {
    keys: Vec<(Arc<Domains>, DomainCounts)>,
    /// The number of times that a pod was counted.
    n_counted: i64,
}

impl TopologyCounts {
    /// Whether no pod is counted in any domain.
    pub(super) const fn is_empty(&self) -> bool {
        self.n_counted == 0
    }

    /// Returns the domains and counts of each topology key.
    pub(super) fn keys(&self) -> impl Iterator<Item = (&Domains, &DomainCounts)> {
        self.keys.iter().map(|(domains, counts)| (domains.as_ref(), counts))
    }

    /// Iterates over the keys and values that have a nonzero count.
    fn pairs(&self) -> impl Iterator<Item = (&str, &str, i64)> {
        self.keys().flat_map(|(domains, counts)| {
            counts.iter().map(move |(domain, count)| (&**domains.key(), domains.value(domain), count))
        })
    }

    /// Returns the first pair and the number of the others, `zone=a and 2 more`, or `None` if all counts are 0.
    pub(super) fn summary(&self) -> Option<String> {
        let mut pairs = self.pairs();
        let (key, value, _) = pairs.next()?;
        Some(match pairs.count() {
            0 => format!("{}={value}", short_key(key)),
            n => format!("{}={value} and {n} more", short_key(key)),
        })
    }

    /// Adds the nonzero counts to a description, under a label and their meaning.
    pub(super) fn describe(&self, description: &mut StateDescription, label: &str, meaning: &str) {
        let meaning = if self.pairs().next().is_some() { meaning } else { "" };
        description.list(label, meaning, self.pairs(), |rows, (key, value, count)| {
            rows.count(format!("{}={value}", short_key(key)), count, "");
        });
    }

    /// Returns the sum of the counts of the node's domains.
    #[inline]
    pub(super) fn sum(&self, node: &NodeInfo, position: Option<usize>) -> i64 {
        let numbers = self.keys().filter_map(|(domains, counts)| match domains.of(node, position) {
            Domain::Known(domain) => Some(counts.get(domain)),
            Domain::Absent | Domain::Foreign => None,
        });
        numbers.sum()
    }

    /// Whether any of the node's domains has a positive count.
    #[inline]
    pub(super) fn is_any_positive(&self, node: &NodeInfo, position: Option<usize>) -> bool {
        self.keys().any(|(domains, counts)| match domains.of(node, position) {
            Domain::Known(domain) => counts.get(domain) > 0,
            Domain::Absent | Domain::Foreign => false,
        })
    }

    /// Adds `change` to the count of the node's domain for `key`. Does nothing if the node does not have the
    /// label.
    pub(super) fn add(&mut self, snapshot: &Snapshot, key: &Str, node: &NodeInfo, change: i64) {
        let index = self.keys.iter().position(|(domains, _)| domains.key() == key).unwrap_or_else(|| {
            let domains = snapshot.domains(key);
            let zeros = DomainCounts::new(vec![0; domains.len()]);
            self.keys.push((domains, zeros));
            self.keys.len() - 1
        });
        let Some((domains, counts)) = self.keys.get_mut(index) else { return };
        let Domain::Known(domain) = domains.of(node, snapshot.position_of(node)) else { return };
        counts.add(domain, change);
        self.n_counted += change;
    }
}

/// A builder that accumulates counts one pod class at a time.
pub(super) struct CountsBuilder<'a> {
    snapshot: &'a Snapshot,
    keys: Vec<(Arc<Domains>, Vec<i64>)>,
    /// The number of keys that were registered before anything was added.
    n_registered: usize,
    /// The nodes whose pods are counted. `None` means all nodes.
    listed: Option<&'a NodeSet>,
    n_counted: i64,
}

impl<'a> CountsBuilder<'a> {
    pub(super) const fn new(snapshot: &'a Snapshot) -> Self {
        Self::on(snapshot, None)
    }

    /// Creates a builder that counts only the pods on the listed nodes.
    pub(super) const fn on(snapshot: &'a Snapshot, listed: Option<&'a NodeSet>) -> Self {
        Self { snapshot, keys: Vec::new(), n_registered: 0, listed, n_counted: 0 }
    }

    /// Registers a key, so that it appears in the result even if nothing is added.
    pub(super) fn register_key(&mut self, key: &Str) {
        self.index_of(key);
        self.n_registered = self.keys.len();
    }

    fn index_of(&mut self, key: &Str) -> usize {
        self.keys.iter().position(|(domains, _)| domains.key() == key).unwrap_or_else(|| {
            let domains = self.snapshot.domains(key);
            let zeros = vec![0; domains.len()];
            self.keys.push((domains, zeros));
            self.keys.len() - 1
        })
    }

    /// Adds `number` to the domain of each pod of the class.
    pub(super) fn add(&mut self, key: &Str, class: &PodClass, number: i64) {
        let index = self.index_of(key);
        let (domains, numbers) = &mut self.keys[index];
        self.n_counted += class.add_to_domains(domains, self.listed, number, numbers);
    }

    pub(super) fn finish(mut self) -> TopologyCounts {
        // The order in which the index returns classes must not be visible.
        self.keys[self.n_registered..].sort_by(|(a, _), (b, _)| a.key().cmp(b.key()));
        let keys = self.keys.into_iter().map(|(domains, numbers)| (domains, DomainCounts::new(numbers)));
        TopologyCounts { keys: keys.collect(), n_counted: self.n_counted }
    }
}
