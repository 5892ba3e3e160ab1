//! The list of feasible nodes that PreScore, Score and NormalizeScore receive.

use std::sync::Arc;

use super::node_info::NodeInfo;
use super::snapshot::Snapshot;

/// The nodes to score, in order. Usually these are nodes of the snapshot, identified by position. An extender can
/// return other nodes, or the same node several times.
#[derive(Clone, Copy, Debug)]
pub struct NodeList<'a> {
    nodes: &'a [Arc<NodeInfo>],
    /// The indexes into `nodes`, which is then the snapshot's list. `None` means all of `nodes`.
    positions: Option<&'a [usize]>,
}

impl<'a> NodeList<'a> {
    /// Creates a list of arbitrary nodes.
    pub const fn of(nodes: &'a [Arc<NodeInfo>]) -> Self {
        Self { nodes, positions: None }
    }

    /// Creates the list of the nodes at distinct `positions` in [`Snapshot::list`].
    pub const fn at(snapshot_list: &'a [Arc<NodeInfo>], positions: &'a [usize]) -> Self {
        Self { nodes: snapshot_list, positions: Some(positions) }
    }

    /// Returns the number of nodes.
    pub fn len(self) -> usize {
        self.positions.map_or(self.nodes.len(), <[usize]>::len)
    }

    /// Returns whether there is no node.
    pub fn is_empty(self) -> bool {
        self.len() == 0
    }

    /// Returns the node at this index of the list.
    pub fn get(self, index: usize) -> Option<&'a Arc<NodeInfo>> {
        self.nodes.get(self.positions.map_or(Some(index), |positions| positions.get(index).copied())?)
    }

    /// Returns the list of the first `n` nodes.
    #[must_use]
    pub fn take(self, n: usize) -> Self {
        let n = n.min(self.len());
        match self.positions {
            Some(positions) => Self::at(self.nodes, &positions[..n]),
            None => Self::of(&self.nodes[..n]),
        }
    }

    /// Iterates over the nodes.
    pub fn iter(self) -> impl Iterator<Item = &'a Arc<NodeInfo>> {
        (0..self.len()).filter_map(move |index| self.get(index))
    }

    /// Iterates over the nodes, each with its [position](Snapshot::position_of) in the snapshot.
    pub fn with_positions(
        self,
        snapshot: &'a Snapshot,
    ) -> impl Iterator<Item = (&'a NodeInfo, Option<usize>)> {
        let located = self.positions.unwrap_or_default().iter().map(move |&at| (&*self.nodes[at], Some(at)));
        let others = if self.positions.is_some() { &[] } else { self.nodes };
        located.chain(others.iter().map(|node| (&**node, snapshot.position_of(node))))
    }

    /// Returns the positions of the nodes in the snapshot, or `None` if the list can have other nodes.
    pub const fn positions(self) -> Option<&'a [usize]> {
        self.positions
    }
}
