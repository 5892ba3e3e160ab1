//! The order in which a cycle evaluates nodes: round-robin across zones, so that a search that stops early
//! still covers all zones.
//!
//! Mirrors `pkg/scheduler/backend/cache/node_tree.go` and `GetZoneKey` of
//! `k8s.io/component-helpers/node/topology`.

use std::collections::BTreeMap;

use schedscope_api::Str;
use schedscope_api::label::ZONE;
use schedscope_api::objects::Node;

/// Stands between the region and the zone in a key.
const SEPARATOR: &str = ":\0:";

/// Node names by zone. Zones, and the names within a zone, are in insertion order.
#[derive(Clone, Debug, Default)]
pub(super) struct NodeTree {
    zones: Vec<(String, Vec<Str>)>,
    zone_by_node: BTreeMap<Str, String>,
}

/// Returns a key for the node's region and zone, or an empty string if it has neither. The deprecated beta
/// labels take precedence.
fn zone_key(node: &Node) -> String {
    let label = |old, new| node.label(old).or_else(|| node.label(new)).unwrap_or("");
    let zone = label("failure-domain.beta.kubernetes.io/zone", ZONE);
    let region = label("failure-domain.beta.kubernetes.io/region", "topology.kubernetes.io/region");
    if region.is_empty() && zone.is_empty() { String::new() } else { format!("{region}{SEPARATOR}{zone}") }
}

/// Returns the names of nodes in the order of the search of a scheduler that has received them in the given order.
pub fn search_order<'n>(arrivals: impl IntoIterator<Item = &'n Node>) -> Vec<Str> {
    let mut tree = NodeTree::default();
    for node in arrivals {
        tree.append(node);
    }
    tree.list().into_iter().cloned().collect()
}

impl NodeTree {
    /// Returns the number of nodes.
    pub(super) fn len(&self) -> usize {
        self.zone_by_node.len()
    }

    /// Returns whether the node is in the tree, in its current zone.
    pub(super) fn has(&self, node: &Node) -> bool {
        self.zone_by_node.get(node.name()).is_some_and(|zone| *zone == zone_key(node))
    }

    /// Appends a node to its zone, and removes it from its previous one.
    pub(super) fn append(&mut self, node: &Node) {
        let zone = zone_key(node);
        self.remove(node.name());
        match self.zones.iter_mut().find(|(key, _)| *key == zone) {
            Some((_, names)) => names.push(node.name().clone()),
            None => self.zones.push((zone.clone(), vec![node.name().clone()])),
        }
        self.zone_by_node.insert(node.name().clone(), zone);
    }

    /// Removes a node, and its zone if that becomes empty.
    pub(super) fn remove(&mut self, name: &str) {
        let Some(zone) = self.zone_by_node.remove(name) else { return };
        for (_, names) in self.zones.iter_mut().filter(|(key, _)| *key == zone) {
            names.retain(|other| other.as_ref() != name);
        }
        self.zones.retain(|(_, names)| !names.is_empty());
    }

    /// Iterates over the node names zone by zone. Appending the nodes in this order gives the same tree.
    pub(super) fn by_zone(&self) -> impl Iterator<Item = &Str> {
        self.zones.iter().flat_map(|(_, names)| names)
    }

    /// Iterates over the zones, as region and zone with the names of the nodes.
    pub(super) fn zones(&self) -> impl ExactSizeIterator<Item = ((&str, &str), &[Str])> {
        self.zones
            .iter()
            .map(|(key, names)| (key.split_once(SEPARATOR).unwrap_or_default(), names.as_slice()))
    }

    /// Returns all node names in round-robin order across zones.
    pub(super) fn list(&self) -> Vec<&Str> {
        let longest = self.zones.iter().map(|(_, names)| names.len()).max().unwrap_or(0);
        (0..longest).flat_map(|i| self.zones.iter().filter_map(move |(_, names)| names.get(i))).collect()
    }
}
