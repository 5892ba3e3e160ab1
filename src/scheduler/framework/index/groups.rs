//! Groups of nodes that have a property in common, such as the value of a label.

use std::hash::Hash;

use rustc_hash::FxHashMap;

use crate::framework::node_set::{Block, NodeSet};
use crate::framework::plugin::NodeScores;

/// The index of a group among the groups of one property, in order of first appearance in the snapshot.
pub type GroupId = u32;

/// The nodes of a snapshot, grouped by a property. A node without the property is in no group.
#[derive(Clone, Debug, Default)]
pub struct NodeGroups {
    by_position: Vec<Option<GroupId>>,
    /// The nodes of each group. Sparse, because there can be as many groups as nodes.
    members: Vec<Vec<Block>>,
}

impl NodeGroups {
    /// Groups the nodes by their `properties`, which are in the order of the positions. Also returns the property
    /// of each group.
    pub fn new<P: Copy + Eq + Hash>(properties: impl Iterator<Item = Option<P>>) -> (Self, Vec<P>) {
        let (mut groups, mut distinct) = (Self::default(), Vec::new());
        let mut ids: FxHashMap<P, GroupId> = FxHashMap::default();
        for (position, property) in properties.enumerate() {
            let id = property.map(|property| {
                *ids.entry(property).or_insert_with(|| {
                    distinct.push(property);
                    groups.members.push(Vec::new());
                    GroupId::try_from(distinct.len() - 1).unwrap_or(GroupId::MAX)
                })
            });
            groups.by_position.push(id);
            let Some(blocks) = id.and_then(|id| groups.members.get_mut(id as usize)) else { continue };
            let block = Block::of(position);
            match blocks.last_mut() {
                Some(last) if last.index == block.index => last.mask |= block.mask,
                Some(_) | None => blocks.push(block),
            }
        }
        (groups, distinct)
    }

    /// Returns the number of groups.
    pub fn len(&self) -> usize {
        self.members.len()
    }

    /// Returns whether no node has the property.
    pub fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    /// Returns the group of the node at a position.
    pub fn at(&self, position: usize) -> Option<GroupId> {
        self.by_position.get(position).copied().flatten()
    }

    /// Returns the nodes of the groups.
    pub fn nodes_in(&self, groups: impl IntoIterator<Item = GroupId>) -> NodeSet {
        let mut nodes = NodeSet::empty(self.by_position.len());
        for group in groups {
            self.members
                .get(group as usize)
                .into_iter()
                .flatten()
                .for_each(|block| nodes.insert_block(*block));
        }
        nodes
    }

    /// Returns the nodes of the groups whose first position satisfies the predicate.
    pub fn select(&self, predicate: impl Fn(usize) -> bool) -> NodeSet {
        let first = |blocks: &[Block]| blocks.first()?.positions().next();
        let selected = (0..).zip(self.iter()).filter(|(_, blocks)| first(blocks).is_some_and(&predicate));
        self.nodes_in(selected.map(|(group, _)| group))
    }

    /// Returns those of the nodes whose group satisfies the predicate.
    pub fn select_among(&self, nodes: &NodeSet, predicate: impl Fn(GroupId) -> bool) -> NodeSet {
        // A few large groups are combined faster than their nodes are tested.
        const N_GROUPS_FEW: GroupId = 8;
        match GroupId::try_from(self.len()) {
            Ok(n_groups @ ..=N_GROUPS_FEW) => {
                let mut selected = self.nodes_in((0..n_groups).filter(|group| predicate(*group)));
                selected.intersect(nodes);
                selected
            }
            Ok(_) | Err(_) => nodes.select(|position| self.at(position).is_some_and(&predicate)),
        }
    }

    /// Returns the scores of the nodes at `positions`, calling `score` for one position of each group. Every node must
    /// be in a group.
    ///
    /// # Errors
    /// Returns the first error of `score`.
    pub fn scores<E>(
        &self,
        positions: &[usize],
        score: impl Fn(usize) -> Result<i64, E>,
    ) -> Result<NodeScores, E> {
        let firsts = self.iter().filter_map(|blocks| blocks.first()?.positions().next());
        if self.len() > positions.len() {
            return positions.iter().copied().map(score).collect::<Result<_, _>>().map(NodeScores::Each);
        }
        Ok(match firsts.map(score).collect::<Result<Vec<i64>, E>>()?.as_slice() {
            [first, rest @ ..] if rest.iter().all(|other| other == first) => NodeScores::Equal(*first),
            by_group => {
                let score_at =
                    |position: &usize| self.at(*position).map_or(0, |group| by_group[group as usize]);
                NodeScores::Each(positions.iter().map(score_at).collect())
            }
        })
    }

    /// Iterates, in ascending order, over the groups that have any of the nodes.
    pub fn groups_of<'a>(&'a self, nodes: &'a NodeSet) -> impl Iterator<Item = GroupId> + 'a {
        let has_any = |blocks: &[Block]| blocks.iter().any(|block| nodes.restrict(*block).mask != 0);
        (0..).zip(self.iter()).filter(move |(_, blocks)| has_any(blocks)).map(|(group, _)| group)
    }

    /// Iterates over the nodes of each group.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &[Block]> {
        self.members.iter().map(Vec::as_slice)
    }
}
