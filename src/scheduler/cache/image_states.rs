//! Tracks the size of each image and the number of nodes that have it.
//!
//! Mirrors `addNodeImageStates` and `removeNodeImageStates` of `pkg/scheduler/backend/cache/cache.go`, and
//! `ImageStateSummary.Snapshot`: a node's image counts date from the last time that node was copied into a
//! snapshot.

use std::collections::{BTreeMap, BTreeSet};

use rustc_hash::FxHashMap;

use crate::framework::ImageStateSummary;
use crate::framework::saved::{RestoreError, StateReader, StateWriter, Value, save_fields};
use schedscope_api::Str;
use schedscope_api::objects::Node;

/// The state of all images, indexed by each of their names.
#[derive(Clone, Debug, Default)]
pub(super) struct ImageStates {
    by_name: FxHashMap<Str, ImageStateSummary>,
    version: u64,
}

/// Returns the distinct image names of a node.
fn names(node: &Node) -> BTreeSet<&Str> {
    node.status.images.iter().flat_map(|image| &image.names).collect()
}

impl ImageStates {
    /// Returns a version number that increases whenever any count changes.
    pub(super) fn version(&self) -> u64 {
        self.version
    }

    /// Returns whether removing `old` and adding `new` would leave every count and size as it is.
    pub(super) fn is_unchanged_by(&self, old: &Node, new: &Node) -> bool {
        // An image that no other node has is forgotten, and then takes the size that this node reports.
        let keeps_size = |name: &Str, size: i64| {
            self.by_name.get(name).is_some_and(|it| it.num_nodes > 1 || it.size == size)
        };
        old.status.images == new.status.images
            && new
                .status
                .images
                .iter()
                .all(|image| image.names.iter().all(|name| keeps_size(name, image.size_bytes)))
    }

    /// Counts the images of a node. An image keeps the size reported by the first node that had it.
    pub(super) fn add_node(&mut self, node: &Node) {
        let mut counted: BTreeSet<&Str> = BTreeSet::new();
        for image in &node.status.images {
            for name in image.names.iter().filter(|name| counted.insert(name)) {
                self.by_name
                    .entry(name.clone())
                    .or_insert(ImageStateSummary { size: image.size_bytes, num_nodes: 0 })
                    .num_nodes += 1;
            }
        }
        self.version += u64::from(!counted.is_empty());
    }

    /// Decrements the counts for the images of a previously added node.
    pub(super) fn remove_node(&mut self, node: &Node) {
        let names = names(node);
        for name in &names {
            let Some(state) = self.by_name.get_mut(*name) else { continue };
            state.num_nodes = state.num_nodes.saturating_sub(1);
            if state.num_nodes == 0 {
                self.by_name.remove(*name);
            }
        }
        self.version += u64::from(!names.is_empty());
    }

    /// Saves the version and the sizes, which depend on the order in which nodes were added.
    pub(super) fn save(&self, writer: &mut StateWriter) -> Value {
        let sizes: BTreeMap<Str, i64> =
            self.by_name.iter().map(|(name, it)| (name.clone(), it.size)).collect();
        save_fields!(writer; version: self.version, sizes: sizes => Image)
    }

    /// Restores what [`Self::save`] returned, after the nodes have been added.
    pub(super) fn restore(&mut self, saved: &Value, reader: &StateReader<'_>) -> Result<(), RestoreError> {
        self.version = reader.field(saved, "version")?;
        for (name, size) in reader.field::<Vec<(Str, i64)>>(saved, "sizes")? {
            self.by_name.get_mut(&name).ok_or(RestoreError::expected("the image of a node"))?.size = size;
        }
        Ok(())
    }

    /// Returns the images of a node with their current counts.
    pub(super) fn for_node(&self, node: &Node) -> BTreeMap<Str, ImageStateSummary> {
        let names = node.status.images.iter().flat_map(|image| &image.names);
        // The map's own keys are shared by all nodes, so they are in the processor's cache when they are sorted.
        names
            .filter_map(|name| self.by_name.get_key_value(name))
            .map(|(name, state)| (name.clone(), *state))
            .collect()
    }
}
