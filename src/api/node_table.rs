//! The nodes of an object store.

use std::ops::Deref;
use std::sync::Arc;

use super::control_plane::Component;
use super::objects::Node;
use super::{NamespacedName, SharedHashMap, SharedMap, Str};

type NodeMap = SharedMap<NamespacedName, Arc<Node>>;

/// Nodes by key. It dereferences to the map of all nodes. A clone is O(1), and a change to it copies only a few entries.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct NodeTable {
    all: NodeMap,
    control_plane: NodeMap,
    by_name: SharedHashMap<Str, Arc<Node>>,
}

impl NodeTable {
    /// Inserts a node and returns the one that it replaces, if any.
    pub fn insert(&mut self, key: NamespacedName, node: Arc<Node>) -> Option<Arc<Node>> {
        let mut roles = Component::ALL.iter().flat_map(|component| component.info().node_labels);
        if roles.any(|label| node.metadata.labels.contains_key(*label)) {
            self.control_plane.insert(key.clone(), Arc::clone(&node));
        } else {
            self.control_plane.remove(&key);
        }
        self.by_name.insert(key.name.clone(), Arc::clone(&node));
        self.all.insert(key, node)
    }

    /// Removes a node and returns it, if present.
    pub fn remove(&mut self, key: &NamespacedName) -> Option<Arc<Node>> {
        self.control_plane.remove(key);
        let node = self.all.remove(key)?;
        self.by_name.remove(&key.name);
        Some(node)
    }

    pub(crate) fn named(&self, name: &Str) -> Option<&Arc<Node>> {
        self.by_name.get(name)
    }

    /// Returns the nodes that have the role label of any [`Component`], sorted by name.
    pub fn control_plane(&self) -> impl Iterator<Item = &Arc<Node>> {
        self.control_plane.values()
    }
}

impl Deref for NodeTable {
    type Target = NodeMap;

    fn deref(&self) -> &NodeMap {
        &self.all
    }
}
