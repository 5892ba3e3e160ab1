//! The numbers of each node that Filter and Score compare, stored contiguously by quantity.

use std::collections::BTreeMap;
use std::sync::Arc;

use schedscope_api::Str;

use crate::framework::node_info::NodeInfo;
use crate::framework::node_set::{BLOCK_LEN, NodeSet};

/// A number that every node has. CPU is in millicores, and memory and ephemeral storage are in bytes. *Free* is
/// allocatable minus requested.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "the variants without a comment are named after the methods of `NodeInfo`")]
pub enum NodeColumn {
    AllocatableCpu,
    AllocatableMemory,
    AllocatableStorage,
    RequestedCpu,
    RequestedMemory,
    RequestedStorage,
    NonZeroRequestedCpu,
    NonZeroRequestedMemory,
    FreeCpu,
    FreeMemory,
    FreeStorage,
    FreePods,
    MaxVolumes,
    /// The lowest priority of a pod on the node, or `i64::MAX` if it has no pods.
    LowestPriority,
}

const N_COLUMNS: usize = NodeColumn::LowestPriority as usize + 1;

/// Returns the numbers of a node, in the order of [`NodeColumn`].
fn row(node: &NodeInfo) -> [i64; N_COLUMNS] {
    let allocatable = node.allocatable();
    let requested = node.requested();
    let non_zero = node.non_zero_requested();

    [
        allocatable.milli_cpu,
        allocatable.memory,
        allocatable.ephemeral_storage,
        requested.milli_cpu,
        requested.memory,
        requested.ephemeral_storage,
        non_zero.milli_cpu,
        non_zero.memory,
        allocatable.milli_cpu.saturating_sub(requested.milli_cpu),
        allocatable.memory.saturating_sub(requested.memory),
        allocatable.ephemeral_storage.saturating_sub(requested.ephemeral_storage),
        allocatable.allowed_pod_number.saturating_sub(node.num_pods()),
        node.max_volumes(),
        node.summarized_pods().map(|(pod, _)| i64::from(pod.priority)).min().unwrap_or(i64::MAX),
    ]
}

/// A number that every node has for each scalar resource. It is 0 for a resource that the node does not know.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ScalarColumn {
    /// The allocatable amount.
    Allocatable,
    /// That amount minus the requested one.
    Free,
}

/// The columns of [`BLOCK_LEN`] consecutive nodes: the unit that is copied when a clone changes.
#[derive(Clone, Debug)]
struct Page {
    values: [[i64; BLOCK_LEN]; N_COLUMNS],
    /// The lowest and highest value that each column ever had. Often they answer a comparison for the whole page.
    bounds: [(i64, i64); N_COLUMNS],
    /// The resources of which any of the nodes has had an amount, each with its [`ScalarColumn`]s.
    scalars: BTreeMap<Str, [[i64; BLOCK_LEN]; 2]>,
}

impl Page {
    fn new(nodes: &[Arc<NodeInfo>]) -> Self {
        let mut page = Self {
            values: [[0; BLOCK_LEN]; N_COLUMNS],
            bounds: [(i64::MAX, i64::MIN); N_COLUMNS],
            scalars: BTreeMap::new(),
        };
        nodes.iter().enumerate().for_each(|(offset, node)| page.set(offset, node));
        page
    }

    fn set(&mut self, offset: usize, node: &NodeInfo) {
        for ((values, (lowest, highest)), value) in
            self.values.iter_mut().zip(&mut self.bounds).zip(row(node))
        {
            values[offset] = value;
            *lowest = value.min(*lowest);
            *highest = value.max(*highest);
        }

        let allocatable = &node.allocatable().scalar_resources;
        let requested = &node.requested().scalar_resources;
        for (name, _) in allocatable.iter().chain(requested).filter(|(_, amount)| **amount != 0) {
            if !self.scalars.contains_key(name) {
                self.scalars.insert(name.clone(), [[0; BLOCK_LEN]; 2]);
            }
        }
        for (name, [allocatable_column, free_column]) in &mut self.scalars {
            let [allocatable, requested] =
                [allocatable, requested].map(|it| it.get(name).copied().unwrap_or(0));
            allocatable_column[offset] = allocatable;
            free_column[offset] = allocatable.saturating_sub(requested);
        }
    }

    /// Returns one bit for each node, which is set if its value is less than `amount`.
    fn below(&self, column: NodeColumn, amount: i64) -> u64 {
        match self.bounds[column as usize] {
            (lowest, _) if amount <= lowest => 0,
            (_, highest) if highest < amount => u64::MAX,
            _ => mask_below(&self.values[column as usize], amount),
        }
    }
}

fn mask_below(values: &[i64; BLOCK_LEN], amount: i64) -> u64 {
    values.iter().rev().fold(0, |mask, value| mask << 1 | u64::from(*value < amount))
}

/// The value of each [`NodeColumn`] for every node of a snapshot.
#[derive(Clone, Debug, Default)]
pub struct Columns {
    pages: Vec<Arc<Page>>,
}

impl Columns {
    pub(crate) fn new(nodes: &[Arc<NodeInfo>]) -> Self {
        Self { pages: nodes.chunks(BLOCK_LEN).map(|nodes| Arc::new(Page::new(nodes))).collect() }
    }

    /// Updates the columns after the node at `position` has changed.
    pub(crate) fn replace_node(&mut self, position: usize, node: &NodeInfo) {
        if let Some(page) = self.pages.get_mut(position / BLOCK_LEN) {
            Arc::make_mut(page).set(position % BLOCK_LEN, node);
        }
    }

    /// Returns the values of the node at a position, or zeros if there is no such node.
    #[inline]
    pub fn get<const N: usize>(&self, columns: [NodeColumn; N], position: usize) -> [i64; N] {
        let Some(page) = self.pages.get(position / BLOCK_LEN) else { return [0; N] };
        std::array::from_fn(|i| page.values[columns[i] as usize][position % BLOCK_LEN])
    }

    /// Returns `false` if the bounds alone show that [`Self::below`] finds no node.
    pub fn may_be_below(&self, column: NodeColumn, amount: i64, nodes: &NodeSet) -> bool {
        nodes
            .blocks()
            .any(|block| self.pages.get(block.index).is_some_and(|it| it.bounds[column as usize].0 < amount))
    }

    /// Returns those of the nodes whose value is less than `amount`.
    pub fn below(&self, column: NodeColumn, amount: i64, nodes: &NodeSet) -> NodeSet {
        nodes.select_blocks(|block| self.pages.get(block.index).map_or(0, |page| page.below(column, amount)))
    }

    /// Like [`Self::below`], for a scalar resource.
    pub fn scalar_below(
        &self,
        resource: &str,
        column: ScalarColumn,
        amount: i64,
        nodes: &NodeSet,
    ) -> NodeSet {
        nodes.select_blocks(|block| {
            let columns = self.pages.get(block.index).and_then(|page| page.scalars.get(resource));
            mask_below(columns.map_or(&[0; BLOCK_LEN], |columns| &columns[column as usize]), amount)
        })
    }
}
