//! The nodes that one Filter plugin evaluates in one call.
//!
//! Calling each plugin for each of thousands of nodes takes most of a scheduling cycle, although most nodes are
//! alike in the one respect that a plugin reads. A second, faster implementation of each plugin could disagree with
//! the first.
//!
//! So a plugin only states which nodes are alike. Its ordinary `filter` runs for one node of each group, and the
//! status is applied to the others. Sets of nodes are bit masks, which makes that a few operations for 64 nodes.
//!
//! # Example
//!
//! Of 5,000 nodes, 4,900 have no taint, 97 have a GPU taint and 3 belong to the control plane. TaintToleration
//! passes the snapshot's groups of nodes with equal taints to [`FilterBatch::filter_groups`], and `filter` runs
//! three times.
//!
//! # Invariants
//!
//! - All nodes of a group get the same status from `filter`, including its message. A group may be smaller than
//!   necessary, but never larger.
//! - A node that is in no group passes.
//! - A rejected node leaves the batch, so it keeps the status of the first plugin that rejects it, as in
//!   kube-scheduler.

use std::sync::Arc;

use super::index::NodeGroups;
use super::node_info::NodeInfo;
use super::node_set::{Block, NodeSet};
use super::rejections::Rejections;
use super::status::Status;

/// The nodes that the earlier Filter plugins have passed, for [`FilterPlugin::filter_nodes`].
///
/// The methods take the plugin's per-node Filter and differ in how often they call it. A batch form therefore
/// only states which nodes get the same status, and the per-node method remains the one definition of that status.
///
/// [`FilterPlugin::filter_nodes`]: super::FilterPlugin::filter_nodes
#[derive(Debug)]
pub struct FilterBatch<'a> {
    plugin: &'static str,
    nodes: &'a [Arc<NodeInfo>],
    remaining: &'a mut NodeSet,
    rejections: &'a mut Rejections,
}

impl<'a> FilterBatch<'a> {
    /// Creates a batch of the `remaining` positions in the snapshot's list of `nodes`. Each node that `plugin`
    /// does not pass moves from `remaining` to `rejections`.
    pub const fn new(
        plugin: &'static str,
        nodes: &'a [Arc<NodeInfo>],
        remaining: &'a mut NodeSet,
        rejections: &'a mut Rejections,
    ) -> Self {
        Self { plugin, nodes, remaining, rejections }
    }

    /// Returns the nodes that have not been rejected.
    pub const fn remaining(&self) -> &NodeSet {
        self.remaining
    }

    /// Calls `filter` for each node.
    pub fn filter_each(&mut self, filter: impl Fn(&NodeInfo) -> Status) {
        self.filter_each_of(&self.remaining.clone(), filter);
    }

    /// Like [`Self::filter_each`], for some nodes. The others pass.
    pub fn filter_each_of(&mut self, nodes: &NodeSet, filter: impl Fn(&NodeInfo) -> Status) {
        for position in nodes.iter() {
            self.filter_blocks(&[Block::of(position)], &filter);
        }
    }

    /// Calls `filter` for one node of each group, and applies the status to the whole group.
    pub fn filter_groups(&mut self, groups: &NodeGroups, filter: impl Fn(&NodeInfo) -> Status) {
        for blocks in groups.iter() {
            self.filter_blocks(blocks, &filter);
        }
    }

    /// Like [`Self::filter_groups`], for one group. The other nodes pass.
    pub fn filter_alike(&mut self, nodes: &NodeSet, filter: impl Fn(&NodeInfo) -> Status) {
        self.filter_blocks(&nodes.blocks().collect::<Vec<_>>(), &filter);
    }

    /// Like [`Self::filter_groups`], for groups of nodes that are members of exactly the same `sets`.
    pub fn filter_by_membership(&mut self, sets: &[NodeSet], filter: impl Fn(&NodeInfo) -> Status) {
        let mut rest: Vec<Block> = self.remaining.blocks().collect();
        if sets.is_empty() {
            return self.filter_blocks(&rest, &filter);
        }

        // Each round takes the nodes that are in exactly the same sets as the first remaining node.
        let mut group = Vec::new();
        while let Some(first) = rest.first().and_then(|block| block.positions().next()) {
            group.clone_from(&rest);
            for set in sets {
                let is_first_member = set.contains(first);
                for block in &mut group {
                    let members = set.restrict(*block).mask;
                    block.mask &= if is_first_member { members } else { !members };
                }
            }
            self.filter_blocks(&group, &filter);

            for (remaining, done) in rest.iter_mut().zip(&group) {
                remaining.mask &= !done.mask;
            }
            rest.retain(|block| block.mask != 0);
        }
    }

    /// Filters the first remaining node of the blocks, and applies its status to the others.
    fn filter_blocks(&mut self, blocks: &[Block], filter: &impl Fn(&NodeInfo) -> Status) {
        let mut members = blocks
            .iter()
            .map(|block| self.remaining.restrict(*block))
            .filter(|block| block.mask != 0)
            .peekable();
        let first = members.peek().and_then(|block| self.nodes.get(block.positions().next()?));
        let Some(status) = first.map(|node| filter(node)).filter(|status| !status.is_success()) else {
            return;
        };
        self.rejections.add_blocks(members, status.into_filter_failure(self.plugin));
        blocks.iter().for_each(|block| self.remaining.remove_block(*block));
    }
}
