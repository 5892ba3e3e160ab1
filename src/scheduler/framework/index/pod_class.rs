//! The pods of one class, counted by node and by topology domain.

use std::sync::{Arc, Mutex, PoisonError};

use crate::framework::node_set::NodeSet;
use crate::framework::pod_class_key::PodClassKey;
use crate::framework::topology::Domains;

/// A class on at least this many nodes maintains its counts per domain. For a smaller one, adding up its nodes is
/// as fast.
const N_NODES_LARGE: usize = 128;
/// Maximum number of topology keys for which one class maintains counts.
const N_KEYS_MAX: usize = 4;

/// The number of a class's pods in each domain of a topology key.
#[derive(Clone, Debug)]
struct PodsByDomain {
    domains: Arc<Domains>,
    counts: Vec<u32>,
}

/// The pods of a snapshot that have the same [`PodClassKey`], typically the replicas of a workload.
#[derive(Debug)]
pub struct PodClass {
    key: Arc<PodClassKey>,
    /// Node positions with their number of these pods, sorted by position.
    nodes: Vec<(u32, u32)>,
    /// The counts for the topology keys that were queried last, oldest first.
    by_domain: Mutex<Vec<PodsByDomain>>,
}

impl Clone for PodClass {
    fn clone(&self) -> Self {
        let by_domain = self.by_domain.lock().unwrap_or_else(PoisonError::into_inner).clone();
        Self { key: Arc::clone(&self.key), nodes: self.nodes.clone(), by_domain: Mutex::new(by_domain) }
    }
}

impl PodClass {
    /// Creates a class from node positions and their number of pods, in any order. A position can repeat.
    pub(super) fn new(key: Arc<PodClassKey>, nodes: impl Iterator<Item = (usize, u32)>) -> Self {
        let mut nodes: Vec<(u32, u32)> = nodes.map(|(position, count)| (narrow(position), count)).collect();
        nodes.sort_unstable();
        nodes.dedup_by(|(position, count), (first, total)| {
            *total += if position == first { *count } else { 0 };
            position == first
        });
        Self { key, nodes, by_domain: Mutex::default() }
    }

    /// Returns what the pods have in common.
    pub const fn key(&self) -> &Arc<PodClassKey> {
        &self.key
    }

    /// Iterates over the positions of the nodes that have such pods, in ascending order, with the number of pods.
    pub fn nodes(&self) -> impl ExactSizeIterator<Item = (usize, u32)> + '_ {
        self.nodes.iter().map(|(position, count)| (*position as usize, *count))
    }

    /// Adds `weight` to `sums`, which is indexed by domain, for each pod on a node that has the topology key. If
    /// `included` is given, only the pods on those nodes count. Returns the number of pods that counted.
    pub fn add_to_domains(
        &self,
        domains: &Arc<Domains>,
        included: Option<&NodeSet>,
        weight: i64,
        sums: &mut [i64],
    ) -> i64 {
        let mut n_pods = 0;
        let mut add = |sum: &mut i64, count: u32| {
            *sum += weight * i64::from(count);
            n_pods += i64::from(count);
        };

        if included.is_none() && self.nodes.len() >= N_NODES_LARGE {
            self.with_counts(domains, |counts| sums.iter_mut().zip(counts).for_each(|(sum, n)| add(sum, *n)));
            return n_pods;
        }

        for (position, count) in self.nodes() {
            if included.is_none_or(|included| included.contains(position))
                && let Some(sum) = domains.at(position).and_then(|domain| sums.get_mut(domain as usize))
            {
                add(sum, count);
            }
        }
        n_pods
    }

    /// Calls `read` with the number of pods in each domain, which is maintained from then on.
    fn with_counts(&self, domains: &Arc<Domains>, read: impl FnOnce(&[u32])) {
        let mut by_domain = self.by_domain.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(maintained) =
            by_domain.iter().find(|maintained| Arc::ptr_eq(&maintained.domains, domains))
        {
            return read(&maintained.counts);
        }

        let mut counts = vec![0; domains.len()];
        for (position, count) in self.nodes() {
            if let Some(domain) = domains.at(position) {
                counts[domain as usize] += count;
            }
        }
        read(&counts);

        // Domains are rebuilt when a node's labels change.
        by_domain.retain(|maintained| maintained.domains.key() != domains.key());
        if by_domain.len() == N_KEYS_MAX {
            by_domain.remove(0);
        }
        by_domain.push(PodsByDomain { domains: Arc::clone(domains), counts });
    }

    /// Adds one pod to the node at `position` (`change` is 1) or removes one (-1).
    pub(super) fn count(&mut self, position: usize, change: i32) {
        let index = self.nodes.binary_search_by_key(&narrow(position), |(position, _)| *position);
        let index = index.unwrap_or_else(|index| {
            self.nodes.insert(index, (narrow(position), 0));
            index
        });

        match self.nodes[index].1.saturating_add_signed(change) {
            0 => drop(self.nodes.remove(index)),
            count => self.nodes[index].1 = count,
        }

        for PodsByDomain { domains, counts } in
            self.by_domain.get_mut().unwrap_or_else(PoisonError::into_inner)
        {
            if let Some(count) = domains.at(position).and_then(|domain| counts.get_mut(domain as usize)) {
                *count = count.saturating_add_signed(change);
            }
        }
    }
}

/// Narrows a node position. There are never enough nodes to overflow.
fn narrow(position: usize) -> u32 {
    u32::try_from(position).unwrap_or(u32::MAX)
}
