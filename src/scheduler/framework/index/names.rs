//! The names of a snapshot's nodes.

use std::sync::OnceLock;

use rustc_hash::FxHashMap;

use crate::framework::node_set::NodeSet;
use schedscope_api::Str;

/// Converts between the names and the positions of nodes.
#[derive(Debug, Default)]
pub struct NodeNames {
    names: Vec<Str>,
    positions: FxHashMap<Str, usize>,
    order: OnceLock<NameOrder>,
}

/// The order of the nodes by name.
#[derive(Debug)]
struct NameOrder {
    positions_by_rank: Vec<usize>,
    ranks_by_position: Vec<usize>,
}

impl NodeNames {
    /// Indexes the names, which are in the order of the positions.
    pub fn new(names: Vec<Str>) -> Self {
        let positions = names.iter().cloned().zip(0..).collect();
        Self { names, positions, order: OnceLock::new() }
    }

    pub fn len(&self) -> usize {
        self.names.len()
    }

    pub fn name(&self, position: usize) -> Option<&Str> {
        self.names.get(position)
    }

    pub fn position(&self, name: &str) -> Option<usize> {
        self.positions.get(name).copied()
    }

    /// Returns for each position the index of its name in sorted order.
    pub fn ranks(&self) -> &[usize] {
        &self.order().ranks_by_position
    }

    /// Returns the `n`th name, in sorted order, of the nodes at distinct `positions`.
    pub fn nth_name(&self, positions: impl Iterator<Item = usize>, n: usize) -> Option<&Str> {
        let order = self.order();
        let mut ranks = NodeSet::empty(self.names.len());
        positions
            .filter_map(|position| order.ranks_by_position.get(position))
            .for_each(|rank| ranks.insert(*rank));
        self.name(*order.positions_by_rank.get(ranks.nth(n)?)?)
    }

    fn order(&self) -> &NameOrder {
        self.order.get_or_init(|| {
            let mut positions_by_rank: Vec<usize> = (0..self.names.len()).collect();
            positions_by_rank.sort_by_key(|position| &self.names[*position]);
            let mut ranks_by_position = vec![0; self.names.len()];
            positions_by_rank
                .iter()
                .enumerate()
                .for_each(|(rank, position)| ranks_by_position[*position] = rank);
            NameOrder { positions_by_rank, ranks_by_position }
        })
    }
}
