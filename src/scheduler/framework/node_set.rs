//! Sets of nodes, as bitsets over the positions of a snapshot.

use std::fmt;
use std::ops::Range;

/// The number of consecutive positions in a [`Block`].
pub(crate) const BLOCK_LEN: usize = u64::BITS as usize;

/// Some of the nodes at [`BLOCK_LEN`] consecutive positions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Block {
    /// The first position, divided by [`BLOCK_LEN`].
    pub index: usize,
    /// One bit for each position.
    pub mask: u64,
}

impl Block {
    /// Returns the block that contains only this position.
    pub const fn of(position: usize) -> Self {
        Self { index: position / BLOCK_LEN, mask: 1 << (position % BLOCK_LEN) }
    }

    pub const fn len(self) -> usize {
        self.mask.count_ones() as usize
    }

    pub const fn contains(self, position: usize) -> bool {
        let other = Self::of(position);
        self.index == other.index && self.mask & other.mask != 0
    }

    /// Iterates over the positions in ascending order.
    pub fn positions(self) -> impl Iterator<Item = usize> {
        let mut mask = self.mask;
        std::iter::from_fn(move || {
            let offset = (mask != 0).then(|| mask.trailing_zeros() as usize)?;
            mask &= mask - 1;
            Some(self.index * BLOCK_LEN + offset)
        })
    }
}

/// A set of positions in [`Snapshot::list`](super::Snapshot::list). Sets that are combined must belong to the same
/// snapshot.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct NodeSet {
    masks: Vec<u64>,
}

impl NodeSet {
    /// Creates an empty set for a snapshot of `n_nodes` nodes.
    pub fn empty(n_nodes: usize) -> Self {
        Self { masks: vec![0; n_nodes.div_ceil(BLOCK_LEN)] }
    }

    /// Creates the set of all nodes of a snapshot of `n_nodes` nodes.
    pub fn all(n_nodes: usize) -> Self {
        Self::range(n_nodes, 0..n_nodes)
    }

    /// Creates the set of consecutive positions in a snapshot of `n_nodes` nodes.
    pub fn range(n_nodes: usize, positions: Range<usize>) -> Self {
        let mut set = Self::empty(n_nodes);
        let start = positions.start;
        let end = positions.end.min(n_nodes);
        for index in start / BLOCK_LEN..end.div_ceil(BLOCK_LEN) {
            let below = |position: usize| match position.saturating_sub(index * BLOCK_LEN) {
                n @ ..BLOCK_LEN => (1 << n) - 1,
                _ => u64::MAX,
            };
            set.insert_block(Block { index, mask: below(end) & !below(start) });
        }
        set
    }

    /// Returns the number of nodes.
    pub fn len(&self) -> usize {
        self.blocks().map(Block::len).sum()
    }

    /// Returns whether the set has no node.
    pub fn is_empty(&self) -> bool {
        self.masks.iter().all(|mask| *mask == 0)
    }

    /// Returns whether the set has the node at this position.
    pub fn contains(&self, position: usize) -> bool {
        self.restrict(Block::of(position)).mask != 0
    }

    /// Adds a node. A position beyond the snapshot is ignored.
    pub fn insert(&mut self, position: usize) {
        self.insert_block(Block::of(position));
    }

    /// Removes a node.
    pub fn remove(&mut self, position: usize) {
        self.remove_block(Block::of(position));
    }

    /// Iterates over the positions in ascending order.
    pub fn iter(&self) -> impl Iterator<Item = usize> + '_ {
        self.blocks().flat_map(Block::positions)
    }

    /// Appends the positions to a list, in ascending order.
    pub fn append_to(&self, positions: &mut Vec<usize>) {
        for block in self.blocks() {
            match block.mask {
                u64::MAX => positions.extend(block.index * BLOCK_LEN..(block.index + 1) * BLOCK_LEN),
                _ => positions.extend(block.positions()),
            }
        }
    }

    /// Returns the `n`th position in ascending order, counting from 0.
    pub fn nth(&self, mut n: usize) -> Option<usize> {
        self.blocks().find_map(|block| match n.checked_sub(block.len()) {
            Some(rest) => {
                n = rest;
                None
            }
            None => block.positions().nth(n),
        })
    }

    /// Keeps only the nodes that are also in `other`.
    pub fn intersect(&mut self, other: &Self) {
        self.masks.iter_mut().zip(&other.masks).for_each(|(mask, other)| *mask &= other);
    }

    /// Adds the nodes of `other`.
    pub fn unite(&mut self, other: &Self) {
        self.masks.iter_mut().zip(&other.masks).for_each(|(mask, other)| *mask |= other);
    }

    /// Removes the nodes of `other`.
    pub fn subtract(&mut self, other: &Self) {
        self.masks.iter_mut().zip(&other.masks).for_each(|(mask, other)| *mask &= !other);
    }

    /// Returns the nodes of this set whose position satisfies the predicate.
    #[must_use]
    pub fn select(&self, mut predicate: impl FnMut(usize) -> bool) -> Self {
        self.select_blocks(|block| {
            let bit = |position| u64::from(predicate(position)) << (position % BLOCK_LEN);
            block.positions().map(bit).fold(0, |mask, bit| mask | bit)
        })
    }

    /// Returns the nodes of this set that are in the mask that `select` returns for their block.
    pub(crate) fn select_blocks(&self, mut select: impl FnMut(Block) -> u64) -> Self {
        let selected = |(index, &mask)| if mask == 0 { 0 } else { mask & select(Block { index, mask }) };
        Self { masks: self.masks.iter().enumerate().map(selected).collect() }
    }

    /// Iterates over the blocks that have nodes, in ascending order.
    pub(crate) fn blocks(&self) -> impl Iterator<Item = Block> + '_ {
        let blocks = self.masks.iter().enumerate().map(|(index, &mask)| Block { index, mask });
        blocks.filter(|block| block.mask != 0)
    }

    /// Returns the nodes of the block that are in this set.
    pub(crate) fn restrict(&self, block: Block) -> Block {
        Block { mask: self.masks.get(block.index).map_or(0, |mask| mask & block.mask), ..block }
    }

    pub(crate) fn insert_block(&mut self, block: Block) {
        if let Some(mask) = self.masks.get_mut(block.index) {
            *mask |= block.mask;
        }
    }

    pub(crate) fn remove_block(&mut self, block: Block) {
        if let Some(mask) = self.masks.get_mut(block.index) {
            *mask &= !block.mask;
        }
    }
}

impl fmt::Debug for NodeSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} nodes", self.len())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_has_exactly_its_positions_at_every_block_boundary() {
        for start in [0, 1, 63, 64, 65, 128] {
            for end in [0, 1, 63, 64, 65, 128, 130, 200] {
                let expected: Vec<usize> = (start..end.min(130)).collect();
                let set = NodeSet::range(130, start..end);
                assert_eq!(set.iter().collect::<Vec<_>>(), expected, "{start}..{end}");
                assert_eq!((set.len(), set.is_empty()), (expected.len(), expected.is_empty()));
            }
        }
    }

    #[test]
    fn sets_combine_like_sets_of_positions() {
        let all = NodeSet::all(200);
        let mut set = all.select(|position| position % 2 == 0);
        let threes = all.select(|position| position % 3 == 0);
        set.intersect(&threes);
        set.subtract(&NodeSet::range(200, 10..190));
        set.unite(&NodeSet::range(200, 63..65));
        set.remove(0);
        set.insert(199);
        assert_eq!(set.iter().collect::<Vec<_>>(), [6, 63, 64, 192, 198, 199]);
        assert_eq!([0, 2, 5, 6].map(|n| set.nth(n)), [Some(6), Some(64), Some(199), None]);
    }
}
