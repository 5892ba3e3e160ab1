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
        let mut groups = Self::default();
        let mut distinct = Vec::new();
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

    /// Moves a node whose property has changed. `has_same` returns whether the node at another position has the new
    /// value. The groups are no longer in order of first appearance afterward.
    pub(crate) fn regroup(&mut self, position: usize, has_same: impl Fn(usize) -> bool) {
        self.remove(position);
        let first = |blocks: &[Block]| blocks.first()?.positions().next();
        let found = self.iter().position(|blocks| first(blocks).is_some_and(&has_same));
        let group = found.unwrap_or_else(|| {
            self.members.push(Vec::new());
            self.members.len() - 1
        });
        let blocks = &mut self.members[group];
        let block = Block::of(position);
        match blocks.binary_search_by_key(&block.index, |it| it.index) {
            Ok(at) => blocks[at].mask |= block.mask,
            Err(at) => blocks.insert(at, block),
        }
        self.by_position[position] = GroupId::try_from(group).ok();
    }

    /// Takes a node out of its group. The last group takes the place of one that becomes empty.
    fn remove(&mut self, position: usize) {
        let Some(group) = self.by_position[position].take() else { return };
        let blocks = &mut self.members[group as usize];
        let block = Block::of(position);
        blocks.iter_mut().filter(|it| it.index == block.index).for_each(|it| it.mask &= !block.mask);
        blocks.retain(|it| it.mask != 0);
        if blocks.is_empty() {
            self.members.swap_remove(group as usize);
            for moved in self.members.get(group as usize).into_iter().flatten().flat_map(|it| it.positions())
            {
                self.by_position[moved] = Some(group);
            }
        }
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

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use schedscope_api::Rng;

    use super::*;

    /// Returns the positions of each group, and checks that each node knows its group.
    fn partition(groups: &NodeGroups) -> BTreeSet<Vec<usize>> {
        let positions = |(id, blocks): (GroupId, &[Block])| {
            let positions = blocks.iter().flat_map(|block| block.positions());
            positions.inspect(|position| assert_eq!(groups.at(*position), Some(id))).collect()
        };
        (0..).zip(groups.iter()).map(positions).collect()
    }

    #[test]
    fn regrouping_a_node_gives_the_groups_of_a_new_index() {
        let index = |values: &[usize]| NodeGroups::new(values.iter().map(Some)).0;
        let mut rng = Rng::new(3);
        let mut values = [0; 150];
        let mut groups = index(&values);
        for _ in 0..600 {
            let position = rng.below(values.len());
            values[position] = rng.below(90);
            groups.regroup(position, |other| values[other] == values[position]);
            assert_eq!(partition(&groups), partition(&index(&values)));
        }
    }
}
