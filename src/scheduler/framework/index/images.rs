//! The nodes that have each container image.

use std::sync::Arc;

use rustc_hash::FxHashMap;

use crate::framework::node_info::{ImageStateSummary, NodeInfo};
use schedscope_api::{SharedHashMap, Str};

/// An image on one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct NodeImage {
    /// The node's position in the snapshot.
    position: usize,
    /// The image's entry in [`NodeInfo::image_states`], which can differ between nodes.
    state: ImageStateSummary,
}

/// The inverse of [`NodeInfo::image_states`] for all nodes of a snapshot.
#[derive(Clone, Debug, Default)]
pub struct ImageIndex {
    /// The nodes of each image, sorted by position.
    by_name: SharedHashMap<Str, Arc<Vec<NodeImage>>>,
}

impl ImageIndex {
    pub(crate) fn new(nodes: &[Arc<NodeInfo>]) -> Self {
        let mut by_name: FxHashMap<&Str, Vec<NodeImage>> = FxHashMap::default();
        for (position, node) in nodes.iter().enumerate() {
            for (name, state) in node.image_states() {
                by_name.entry(name).or_default().push(NodeImage { position, state: *state });
            }
        }
        Self { by_name: by_name.into_iter().map(|(name, nodes)| (name.clone(), Arc::new(nodes))).collect() }
    }

    /// Returns whether any node has the image.
    pub fn contains(&self, image: &str) -> bool {
        self.by_name.contains_key(image)
    }

    /// Calls `found` for each of the nodes at `positions` that has the image, with the index into `positions` and the
    /// image's state on that node. Fastest if the positions are mostly in ascending order.
    pub fn for_each_at(
        &self,
        image: &str,
        positions: &[usize],
        mut found: impl FnMut(usize, ImageStateSummary),
    ) {
        let Some(nodes) = self.by_name.get(image) else { return };

        // The positions ascend, except where the search wraps around, so one cursor follows them.
        let mut next = 0;
        let mut previous = usize::MAX;
        for (index, &position) in positions.iter().enumerate() {
            if position < previous {
                next = nodes.partition_point(|node| node.position < position);
            }
            previous = position;

            while let Some(node) = nodes.get(next).filter(|node| node.position <= position) {
                if node.position == position {
                    found(index, node.state);
                }
                next += 1;
            }
        }
    }

    /// Updates the index after the images of the node at `position` have changed.
    pub(crate) fn replace_node(&mut self, position: usize, old: &NodeInfo, new: &NodeInfo) {
        let old = old.image_states();
        let new = new.image_states();
        for name in old.keys().filter(|name| !new.contains_key(*name)) {
            let Some(nodes) = self.by_name.get_mut(name).map(Arc::make_mut) else { continue };
            nodes.retain(|image| image.position != position);
            if nodes.is_empty() {
                self.by_name.remove(name);
            }
        }

        for (name, state) in new.iter().filter(|(name, state)| old.get(*name) != Some(state)) {
            let nodes = Arc::make_mut(self.by_name.entry(name.clone()).or_default());
            match nodes.binary_search_by_key(&position, |image| image.position) {
                Ok(index) => nodes[index].state = *state,
                Err(index) => nodes.insert(index, NodeImage { position, state: *state }),
            }
        }
    }
}
