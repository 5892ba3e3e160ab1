//! The names of a snapshot's nodes.

use std::sync::OnceLock;

use rustc_hash::FxHashMap;

use schedscope_api::Str;

/// Converts between the names and the positions of nodes.
#[derive(Debug, Default)]
pub struct NodeNames {
    names: Vec<Str>,
    positions: FxHashMap<Str, usize>,
    ranks: OnceLock<Vec<usize>>,
}

impl NodeNames {
    /// Indexes the names, which are in the order of the positions.
    pub fn new(names: Vec<Str>) -> Self {
        let positions = names.iter().cloned().zip(0..).collect();
        Self { names, positions, ranks: OnceLock::new() }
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

    /// Returns the index of each node in name order, by position.
    pub fn ranks(&self) -> &[usize] {
        self.ranks.get_or_init(|| {
            let mut sorted: Vec<(&Str, usize)> = self.names.iter().zip(0..).collect();
            sorted.sort_unstable();
            let mut ranks = vec![0; sorted.len()];
            for (rank, (_, position)) in sorted.into_iter().enumerate() {
                ranks[position] = rank;
            }
            ranks
        })
    }
}
