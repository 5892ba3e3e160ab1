//! Topology domains: the values of a node's topology label, mapped to integer IDs for counting.
//!
//! Upstream counts in maps keyed by label value. Here each value of a topology key has an ID that is valid
//! for one [`Snapshot`](super::Snapshot), so counts and lookups are vector accesses.

use std::fmt;
use std::sync::Arc;

use rustc_hash::FxHashMap;

use schedscope_api::Str;

use super::index::{GroupId, NodeGroups};
use super::node_info::NodeInfo;
use super::node_set::NodeSet;

/// The index of a domain among the domains of its topology key.
pub type DomainId = GroupId;

/// The topology domain of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Domain {
    /// The node does not have the label.
    Absent,
    /// The node is in this domain.
    Known(DomainId),
    /// The node has a label value that no node in the snapshot has.
    Foreign,
}

/// The domains of one topology key and the nodes in them.
#[derive(Clone, Debug, Default)]
pub struct Domains {
    key: Str,
    values: Vec<Str>,
    by_value: FxHashMap<Str, DomainId>,
    groups: NodeGroups,
    labeled: NodeSet,
}

impl Domains {
    /// Assigns IDs to the domains of a key, in order of first appearance in `nodes`.
    pub fn new(key: Str, nodes: &[Arc<NodeInfo>]) -> Self {
        let (groups, values) = NodeGroups::new(nodes.iter().map(|node| label(node, &key)));
        let values: Vec<Str> = values.into_iter().cloned().collect();
        let labeled = NodeSet::all(nodes.len()).select(|position| groups.at(position).is_some());
        Self { key, by_value: values.iter().cloned().zip(0..).collect(), values, groups, labeled }
    }

    /// Returns the topology key.
    pub const fn key(&self) -> &Str {
        &self.key
    }

    /// Returns the number of domains.
    pub fn len(&self) -> usize {
        self.values.len()
    }

    /// Whether no node has the key.
    pub fn is_empty(&self) -> bool {
        self.values.is_empty()
    }

    /// Returns the label values, indexed by domain ID.
    pub fn values(&self) -> &[Str] {
        &self.values
    }

    /// Returns the label value of a domain. Empty for an unknown ID.
    pub fn value(&self, domain: DomainId) -> &str {
        self.values.get(domain as usize).map_or("", AsRef::as_ref)
    }

    /// Returns the domain of the node at a snapshot position, or `None` if the node does not have the label.
    pub fn at(&self, position: usize) -> Option<DomainId> {
        self.groups.at(position)
    }

    /// Returns the nodes of each domain.
    pub const fn groups(&self) -> &NodeGroups {
        &self.groups
    }

    /// Returns the nodes that have the label.
    pub const fn labeled(&self) -> &NodeSet {
        &self.labeled
    }

    /// Returns the domain with this label value.
    pub fn find(&self, value: &str) -> Option<DomainId> {
        self.by_value.get(value).copied()
    }

    /// Returns the domain of a node. `position` is the node's index in the snapshot, if the snapshot contains
    /// the same node object.
    #[inline]
    pub fn of(&self, node: &NodeInfo, position: Option<usize>) -> Domain {
        match position {
            Some(position) => self.at(position).map_or(Domain::Absent, Domain::Known),
            None => match label(node, &self.key) {
                None => Domain::Absent,
                Some(value) => self.find(value).map_or(Domain::Foreign, Domain::Known),
            },
        }
    }
}

fn label<'a>(node: &'a NodeInfo, key: &str) -> Option<&'a Str> {
    node.node()?.metadata.labels.get(key)
}

/// A count for each domain of a key. Clones share the base counts and store their own deltas, so a dry run
/// that moves a few pods is cheap.
#[derive(Clone, Default)]
pub struct DomainCounts {
    base: Arc<Vec<i64>>,
    changes: Vec<(DomainId, i64)>,
}

impl DomainCounts {
    /// Creates the counts from a vector indexed by domain ID.
    pub fn new(counts: Vec<i64>) -> Self {
        Self { base: Arc::new(counts), changes: Vec::new() }
    }

    /// Returns the count of a domain.
    #[inline]
    pub fn get(&self, domain: DomainId) -> i64 {
        let base = self.base.get(domain as usize).copied().unwrap_or(0);
        let change = self.changes.iter().find(|(changed, _)| *changed == domain);
        base + change.map_or(0, |(_, change)| *change)
    }

    /// Adds `change` to the count of a domain and returns the new count.
    pub fn add(&mut self, domain: DomainId, change: i64) -> i64 {
        match self.changes.iter_mut().find(|(changed, _)| *changed == domain) {
            Some((_, total)) => *total += change,
            None => self.changes.push((domain, change)),
        }
        self.get(domain)
    }

    /// Iterates over the domains with a nonzero count, in ID order.
    pub fn iter(&self) -> impl Iterator<Item = (DomainId, i64)> + '_ {
        (0..)
            .zip(self.base.iter())
            .map(|(domain, _)| (domain, self.get(domain)))
            .filter(|(_, count)| *count != 0)
    }
}

impl fmt::Debug for DomainCounts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.iter()).finish()
    }
}

#[cfg(test)]
mod tests {

    use super::*;
    use schedscope_api::objects::Node;

    fn node(zone: Option<&str>) -> NodeInfo {
        let mut node = Node::default();
        node.metadata.labels.extend(zone.map(|zone| (Str::from("zone"), Str::from(zone))));
        NodeInfo::with_node(Arc::new(node))
    }

    #[test]
    fn each_value_of_the_label_is_a_domain() {
        let nodes: Vec<_> = [Some("a"), None, Some("b"), Some("a")].map(|zone| Arc::new(node(zone))).into();
        let zones = Domains::new(Str::from("zone"), &nodes);
        assert_eq!([0, 1, 2, 3].map(|position| zones.at(position)), [Some(0), None, Some(1), Some(0)]);
        assert_eq!(zones.of(&node(Some("b")), None), Domain::Known(1));
        assert_eq!(zones.of(&node(Some("c")), None), Domain::Foreign);
        assert_eq!(zones.of(&node(None), None), Domain::Absent);
    }

    #[test]
    fn cloned_counts_are_unaffected_by_later_changes() {
        let mut counts = DomainCounts::new(vec![1, 0, 5]);
        let copy = counts.clone();
        assert_eq!(counts.add(0, -1), 0);
        assert_eq!(counts.add(1, 2), 2);
        assert_eq!(counts.iter().collect::<Vec<_>>(), [(1, 2), (2, 5)]);
        assert_eq!(copy.iter().collect::<Vec<_>>(), [(0, 1), (2, 5)]);
        let zones = Domains::new(Str::from("zone"), &[Arc::new(node(Some("a")))]);
        assert_eq!(zones.find("a").unwrap(), 0);
    }
}
