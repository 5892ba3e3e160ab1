//! The statuses of the nodes that Filter rejected, stored once for all nodes that have the same one.

use super::node_set::{Block, NodeSet};
use super::status::Status;

/// A new status is compared with this many of the latest ones. The limit keeps the cost linear if a plugin
/// words a different reason for each node.
const RECENT_STATUSES: usize = 8;

/// The statuses of some nodes of a snapshot, by position. Each node has at most one.
#[derive(Clone, Debug, Default)]
pub struct Rejections {
    statuses: Vec<Status>,
    /// Nodes with the index of their status.
    blocks: Vec<(Block, usize)>,
}

impl Rejections {
    /// Returns the number of nodes.
    pub fn len(&self) -> usize {
        self.blocks.iter().map(|(block, _)| block.len()).sum()
    }

    /// Returns whether no node has a status.
    pub fn is_empty(&self) -> bool {
        self.blocks.is_empty()
    }

    /// Returns the status of the node at a position.
    pub fn get(&self, position: usize) -> Option<&Status> {
        let (_, index) = self.blocks.iter().find(|(block, _)| block.contains(position))?;
        self.statuses.get(*index)
    }

    /// Iterates over the positions with their status, in unspecified order.
    pub fn iter(&self) -> impl Iterator<Item = (usize, &Status)> {
        self.blocks().flat_map(|(block, status)| block.positions().map(move |position| (position, status)))
    }

    /// Iterates over the statuses with their number of nodes. Equal statuses can appear more than once.
    pub fn counts(&self) -> impl Iterator<Item = (&Status, usize)> {
        let mut counts = vec![0; self.statuses.len()];
        for (block, index) in &self.blocks {
            counts[*index] += block.len();
        }
        self.statuses.iter().zip(counts).filter(|(_, count)| *count > 0)
    }

    /// Returns the nodes whose status satisfies the predicate, in a snapshot of `n_nodes` nodes.
    pub fn nodes_where(&self, n_nodes: usize, predicate: impl Fn(&Status) -> bool) -> NodeSet {
        let mut nodes = NodeSet::empty(n_nodes);
        self.blocks()
            .filter(|(_, status)| predicate(status))
            .for_each(|(block, _)| nodes.insert_block(block));
        nodes
    }

    /// Sets the status of a node that has none.
    pub fn add(&mut self, position: usize, status: Status) {
        self.add_blocks([Block::of(position)], status);
    }

    /// Sets the status of nodes that have none.
    pub fn add_all(&mut self, nodes: &NodeSet, status: Status) {
        self.add_blocks(nodes.blocks(), status);
    }

    pub(super) fn add_blocks(&mut self, blocks: impl IntoIterator<Item = Block>, status: Status) {
        let mut recent = self.statuses.iter().enumerate().rev().take(RECENT_STATUSES);
        let index = match recent.find(|(_, other)| **other == status) {
            Some((index, _)) => index,
            None => {
                self.statuses.push(status);
                self.statuses.len() - 1
            }
        };

        for block in blocks {
            match self.blocks.last_mut() {
                Some((last, last_index)) if last.index == block.index && *last_index == index => {
                    last.mask |= block.mask;
                }
                Some(_) | None => self.blocks.push((block, index)),
            }
        }
    }

    /// Adds the statuses of `other`, which replace those of the same nodes.
    pub(super) fn merge(&mut self, other: Self, n_nodes: usize) {
        if self.is_empty() {
            *self = other;
            return;
        }
        self.remove_all(&other.nodes_where(n_nodes, |_| true));
        let first = self.statuses.len();
        self.statuses.extend(other.statuses);
        self.blocks.extend(other.blocks.into_iter().map(|(block, index)| (block, first + index)));
    }

    /// Removes the statuses of the nodes.
    pub(super) fn remove_all(&mut self, nodes: &NodeSet) {
        self.blocks.retain_mut(|(block, _)| {
            block.mask &= !nodes.restrict(*block).mask;
            block.mask != 0
        });
    }

    /// Returns whether any node was given an error status.
    pub(super) fn has_errors(&self) -> bool {
        self.statuses.iter().any(Status::is_error)
    }

    fn blocks(&self) -> impl Iterator<Item = (Block, &Status)> {
        self.blocks.iter().filter_map(|(block, index)| Some((*block, self.statuses.get(*index)?)))
    }
}
