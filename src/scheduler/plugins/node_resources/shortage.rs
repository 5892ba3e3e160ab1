//! The rule of NodeResourcesFit: which of a pod's requests exceed what is free on a node.

use super::usage::Usage;
use crate::framework::index::{NodeColumn, ScalarColumn};
use crate::framework::resource::names;
use crate::framework::{Handle, NodeInfo, NodeSet, Resource};

/// The number of values of [`Shortage::cache_index`]: each combination of five flags.
pub(super) const N_CACHED_SHORTAGES: usize = 32;

/// The resources of which a node has too little free for a pod.
#[derive(Debug)]
pub(super) struct Shortage<'a> {
    pods: bool,
    cpu: bool,
    memory: bool,
    ephemeral_storage: bool,
    scalar_resources: Vec<&'a str>,
    /// Whether a request would not fit even if the node were empty. The pod limit does not count.
    pub exceeds_allocatable: bool,
}

impl<'a> Shortage<'a> {
    /// Compares the requests with the node. `is_skipped` selects the scalar resources that are not compared.
    pub(super) fn of(
        requests: &'a Resource,
        node: &NodeInfo,
        usage: &Usage<'_>,
        is_skipped: impl Fn(&str) -> bool,
    ) -> Self {
        let allocatable = node.allocatable();
        let used = &*usage.requested;

        let mut exceeds_allocatable = false;
        let mut is_short = |requested: i64, used: i64, allocatable: i64| {
            let exceeds_free = requested > 0 && requested > allocatable.saturating_sub(used);
            if exceeds_free && requested > allocatable {
                exceeds_allocatable = true;
            }
            exceeds_free
        };

        let pods = usage.n_pods.is_some_and(|n_pods| n_pods >= allocatable.allowed_pod_number);
        let cpu = is_short(requests.milli_cpu, used.milli_cpu, allocatable.milli_cpu);
        let memory = is_short(requests.memory, used.memory, allocatable.memory);
        let ephemeral_storage =
            is_short(requests.ephemeral_storage, used.ephemeral_storage, allocatable.ephemeral_storage);

        let mut scalar_resources = Vec::new();
        for (name, &requested) in &requests.scalar_resources {
            let amount = |resource: &Resource| resource.scalar_resources.get(name).copied().unwrap_or(0);
            if !is_skipped(name) && is_short(requested, amount(used), amount(allocatable)) {
                scalar_resources.push(&**name);
            }
        }

        Self { pods, cpu, memory, ephemeral_storage, scalar_resources, exceeds_allocatable }
    }

    /// Whether the pod fits.
    pub(super) fn is_empty(&self) -> bool {
        !(self.pods || self.cpu || self.memory || self.ephemeral_storage) && self.scalar_resources.is_empty()
    }

    /// Returns the names of the resources, in the order of kube-scheduler's reasons.
    pub(super) fn resources(&self) -> impl Iterator<Item = &'a str> {
        let standard: [Option<&'a str>; 4] = [
            self.pods.then_some(names::PODS),
            self.cpu.then_some(names::CPU),
            self.memory.then_some(names::MEMORY),
            self.ephemeral_storage.then_some(names::EPHEMERAL_STORAGE),
        ];
        standard.into_iter().flatten().chain(self.scalar_resources.iter().copied())
    }

    /// Returns a number that identifies the shortage, unless it includes a scalar resource.
    pub(super) fn cache_index(&self) -> Option<usize> {
        let flags = [self.pods, self.cpu, self.memory, self.ephemeral_storage, self.exceeds_allocatable];
        let index = flags.into_iter().fold(0, |index, flag| 2 * index + usize::from(flag));
        self.scalar_resources.is_empty().then_some(index)
    }
}

/// Returns one set of nodes for each comparison in [`Shortage::of`]. Nodes that are in the same sets have the
/// same shortage, so a batch evaluates only one of them.
pub(super) fn comparison_sets(handle: &Handle<'_>, requests: &Resource, nodes: &NodeSet) -> Vec<NodeSet> {
    let columns = handle.snapshot.columns();
    let short_of = |column, amount| {
        columns.may_be_below(column, amount, nodes).then(|| columns.below(column, amount, nodes))
    };

    let mut sets = Vec::from_iter(short_of(NodeColumn::FreePods, 1));
    for (requested, free, allocatable) in [
        (requests.milli_cpu, NodeColumn::FreeCpu, NodeColumn::AllocatableCpu),
        (requests.memory, NodeColumn::FreeMemory, NodeColumn::AllocatableMemory),
        (requests.ephemeral_storage, NodeColumn::FreeStorage, NodeColumn::AllocatableStorage),
    ] {
        if requested > 0
            && let Some(short) = short_of(free, requested)
        {
            sets.extend([columns.below(allocatable, requested, &short), short]);
        }
    }

    for (name, &requested) in requests.scalar_resources.iter().filter(|(_, requested)| **requested > 0) {
        let short = columns.scalar_below(name, ScalarColumn::Free, requested, nodes);
        let offers_less = |amount| columns.scalar_below(name, ScalarColumn::Allocatable, amount, &short);
        // A resource that the node does not have at all can be delegated to DynamicResources.
        sets.extend([offers_less(requested), offers_less(1), short]);
    }

    sets.retain(|set| !set.is_empty());
    sets
}
