//! Counts by topology pair (key and value): pod counts in PreFilter, and sums of weights in PreScore.

use std::fmt;
use std::sync::Arc;

use crate::framework::topology::{DebugCounts, Domain, DomainCounts, Domains};
use crate::framework::{NodeInfo, PodClass, Snapshot};
use schedscope_api::Str;

/// A count for each domain of a set of topology keys.
#[derive(Clone, Default)]
pub(super) struct TopologyCounts {
    keys: Vec<(Arc<Domains>, DomainCounts)>,
    /// The number of topology pairs with a nonzero count.
    n_pairs: usize,
}

impl TopologyCounts {
    /// Whether every count is 0.
    pub(super) fn is_zero(&self) -> bool {
        self.n_pairs == 0
    }

    /// Returns the domains and counts of each topology key.
    pub(super) fn keys(&self) -> impl Iterator<Item = (&Domains, &DomainCounts)> {
        self.keys.iter().map(|(domains, counts)| (domains.as_ref(), counts))
    }

    /// Returns the sum of the counts of the node's domains.
    pub(super) fn sum(&self, node: &NodeInfo, position: Option<usize>) -> i64 {
        let numbers = self.keys().filter_map(|(domains, counts)| match domains.of(node, position) {
            Domain::Known(domain) => Some(counts.get(domain)),
            Domain::Absent | Domain::Foreign => None,
        });
        numbers.sum()
    }

    /// Whether any of the node's domains has a positive count.
    pub(super) fn is_any_positive(&self, node: &NodeInfo, position: Option<usize>) -> bool {
        !self.is_zero()
            && self.keys().any(|(domains, counts)| match domains.of(node, position) {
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
        let before = counts.get(domain);
        let after = counts.add(domain, change);
        match (before, after) {
            (0, 0) => {}
            (0, _) => self.n_pairs += 1,
            (_, 0) => self.n_pairs -= 1,
            _ => {}
        }
    }
}

impl fmt::Debug for TopologyCounts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.keys().map(|(domains, counts)| DebugCounts { domains, counts })).finish()
    }
}

/// A builder that accumulates counts one pod class at a time.
pub(super) struct CountsBuilder<'a> {
    snapshot: &'a Snapshot,
    keys: Vec<(Arc<Domains>, Vec<i64>)>,
    /// The nodes whose pods are counted, by position. `None` means all nodes.
    listed: Option<&'a [bool]>,
    /// Whether anything was added to any domain, even if the sum is 0.
    pub(super) has_added: bool,
}

impl<'a> CountsBuilder<'a> {
    pub(super) fn new(snapshot: &'a Snapshot) -> Self {
        Self::on(snapshot, None)
    }

    /// Creates a builder that counts only the pods on the listed nodes.
    pub(super) fn on(snapshot: &'a Snapshot, listed: Option<&'a [bool]>) -> Self {
        Self { snapshot, keys: Vec::new(), listed, has_added: false }
    }

    /// Registers a key, so that it appears in the result even if nothing is added. Returns its index.
    pub(super) fn register_key(&mut self, key: &Str) -> usize {
        self.keys.iter().position(|(domains, _)| domains.key() == key).unwrap_or_else(|| {
            let domains = self.snapshot.domains(key);
            let zeros = vec![0; domains.len()];
            self.keys.push((domains, zeros));
            self.keys.len() - 1
        })
    }

    /// Adds `number` to the domain of each pod of the class.
    pub(super) fn add(&mut self, key: &Str, class: &PodClass, number: i64) {
        let index = self.register_key(key);
        let Some((domains, numbers)) = self.keys.get_mut(index) else { return };
        for (position, n_pods) in class.nodes() {
            let Some(domain) = domains.at(position) else { continue };
            if self.listed.is_some_and(|listed| listed.get(position) == Some(&false)) {
                continue;
            }
            if let Some(sum) = numbers.get_mut(domain as usize) {
                *sum += number * n_pods;
                self.has_added = true;
            }
        }
    }

    pub(super) fn finish(self) -> TopologyCounts {
        let n_nonzero = |numbers: &Vec<i64>| numbers.iter().filter(|number| **number != 0).count();
        let n_pairs = self.keys.iter().map(|(_, numbers)| n_nonzero(numbers)).sum();
        let keys = self.keys.into_iter().map(|(domains, numbers)| (domains, DomainCounts::new(numbers)));
        TopologyCounts { keys: keys.collect(), n_pairs }
    }
}
