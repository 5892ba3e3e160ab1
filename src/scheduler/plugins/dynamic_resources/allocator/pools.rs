//! Groups the ResourceSlices that are available on a node into pools, and validates the pools (KEP-4381, KEP-4815).
//!
//! A pool consists of the slices of its highest generation. It is incomplete while the number of these slices differs
//! from `resourceSliceCount`, and invalid if names are not unique or a device consumes an undefined counter.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::counters::{Balance, CounterSets};
use super::error::SliceSelectionError;
use super::features::Features;
use crate::config::Behavior;
use crate::plugins::helper::devices::{
    AllocatedState, DeviceSlices, IndexedSlice, PoolId, device_matches, node_matches,
};
use schedscope_api::objects::{CounterSet, Node, ResourceSlice};

/// A slice, shared by all cycles.
pub(super) type SliceRef<'a> = &'a Arc<IndexedSlice>;

/// A resource pool, as available to one node.
#[derive(Clone, Debug)]
pub struct Pool<'a> {
    pub id: PoolId,
    /// Whether some of the pool's slices are missing.
    pub is_incomplete: bool,
    /// The validation error, if the pool is invalid.
    pub invalid: Option<String>,
    is_usable: bool,
    /// The slices whose devices may serve the node.
    pub(super) device_slices: Vec<SliceRef<'a>>,
    /// The slices for other nodes; their devices consume the same counters.
    pub(super) other_slices: Vec<SliceRef<'a>>,
    /// The shared counter sets by name.
    pub(super) counter_sets: BTreeMap<&'a str, &'a CounterSet>,
}

impl Pool<'_> {
    /// Whether devices can be allocated from the pool.
    pub const fn is_usable(&self) -> bool {
        self.is_usable
    }

    /// Returns the slices whose devices may serve the node, in search order.
    pub(crate) fn device_slices(&self) -> impl Iterator<Item = &IndexedSlice> {
        self.device_slices.iter().map(|slice| slice.as_ref())
    }

    /// Returns the pool's remaining counters.
    pub(crate) fn available_counters(&self, allocated: &AllocatedState) -> CounterSets<'_> {
        Balance::opening(self, allocated).into_sets()
    }

    fn has_binding_conditions(&self) -> bool {
        let mut devices = self.device_slices.iter().flat_map(|slice| &slice.slice.spec.devices);
        devices.any(|device| !device.binding_conditions.is_empty())
    }
}

/// Whether a slice is relevant to a node. Before [`Behavior::CounterSliceNodeSelection`], a slice with counters always
/// is, because its pool's devices may be in any slice.
fn is_relevant(slice: &ResourceSlice, node: &Node, features: Features) -> Result<bool, SliceSelectionError> {
    let name = &slice.metadata.name;
    let spec = &slice.spec;
    let selects_nodes = spec.node_name.as_ref().is_some_and(|name| !name.is_empty())
        || spec.all_nodes == Some(true)
        || spec.node_selector.is_some();
    let error = |device, source| SliceSelectionError { slice: name.clone(), device, source };

    if !spec.shared_counters.is_empty() && !features.has(Behavior::CounterSliceNodeSelection) {
        return Ok(true);
    }
    if selects_nodes || spec.per_device_node_selection != Some(true) {
        return node_matches(node, spec.node_name.as_ref(), spec.all_nodes, spec.node_selector.as_ref())
            .map_err(|source| error(None, source));
    }

    let mut matches = spec.devices.iter().map(|device| {
        device_matches(node, device).map_err(|source| error(Some(device.name.clone()), source))
    });
    matches.find(|matches| *matches != Ok(false)).unwrap_or(Ok(false))
}

/// Returns the pools available on a node, in search order: by driver and name, those with binding conditions
/// last.
///
/// # Errors
/// Returns an error if the node selector of a slice or a device cannot be parsed.
// DIVERGES: kube-scheduler before v1.36 visits resource pools and their slices in random order; here they are sorted by
// name. The order determines the chosen devices and subrequests, and in v1.34 whether an invalid pool is reached.
pub(super) fn gather_pools<'a>(
    all: &'a DeviceSlices,
    node: &Node,
    features: Features,
) -> Result<Vec<Pool<'a>>, SliceSelectionError> {
    let mut relevant: BTreeMap<PoolId, Vec<SliceRef<'a>>> = BTreeMap::new();
    for slice in all.for_node(node.name()) {
        let spec = &slice.slice.spec;
        let needs_gate = !spec.shared_counters.is_empty() || spec.per_device_node_selection.is_some();
        if (features.partitionable_devices || !needs_gate) && is_relevant(&slice.slice, node, features)? {
            relevant.entry(PoolId::of(&slice.slice)).or_default().push(slice);
        }
    }

    let mut pools = Vec::with_capacity(relevant.len());
    for (id, slices) in relevant {
        // Older releases judge a pool only by its slices for the node.
        let whole_pool = features.has(Behavior::UnusablePoolsSkipped).then(|| all.of_pool(&id));
        if let Some(generation) = Generation::current(slices, whole_pool.into_iter().flatten()) {
            pools.push(generation.into_pool(id, features));
        }
    }

    pools.sort_by_cached_key(Pool::has_binding_conditions);
    Ok(pools)
}

/// The slices of one generation of a pool.
struct Generation<'a> {
    /// The slices that are relevant to the node, sorted by name.
    local: Vec<SliceRef<'a>>,
    /// The remaining slices.
    remote: Vec<SliceRef<'a>>,
    is_complete: bool,
}

/// A reason why a pool is invalid.
#[derive(Debug, thiserror::Error)]
enum InvalidPool<'a> {
    #[error("duplicate device name {0}")]
    DuplicateDevice(&'a str),
    #[error("duplicate counter set name {0}")]
    DuplicateCounterSet(&'a str),
    #[error("counter set {0} not found")]
    UnknownCounterSet(&'a str),
    #[error("counter {counter} not found in counter set {set}")]
    UnknownCounter { set: &'a str, counter: &'a str },
    #[error("counter {0} is negative")]
    NegativeCounter(&'a str),
}

impl<'a> Generation<'a> {
    /// Returns the highest generation among the `local` slices, or `None` if a generation for other nodes
    /// supersedes it.
    ///
    /// Like kube-scheduler, this ignores the rest of the pool if the local slices are complete by themselves.
    fn current(mut local: Vec<SliceRef<'a>>, whole_pool: impl Iterator<Item = SliceRef<'a>>) -> Option<Self> {
        let generation_of = |slice: &IndexedSlice| slice.slice.spec.pool.generation;
        let number = local.iter().map(|slice| generation_of(slice)).max()?;
        local.retain(|slice| generation_of(slice) == number);
        let expected = usize::try_from(local.first()?.slice.spec.pool.resource_slice_count).ok();
        local.sort_by(|a, b| a.slice.metadata.name.cmp(&b.slice.metadata.name));

        let mut remote = Vec::new();
        if expected != Some(local.len()) {
            for slice in whole_pool {
                match generation_of(slice).cmp(&number) {
                    Ordering::Greater => return None,
                    Ordering::Equal if !local.iter().any(|other| Arc::ptr_eq(other, slice)) => {
                        remote.push(slice)
                    }
                    Ordering::Equal | Ordering::Less => {}
                }
            }
        }
        let is_complete = expected == Some(local.len() + remote.len());
        Some(Self { local, remote, is_complete })
    }

    /// Converts the generation into a pool. An unusable pool has no devices and no counters.
    fn into_pool(self, id: PoolId, features: Features) -> Pool<'a> {
        let is_considered = self.is_complete || !features.has(Behavior::UnusablePoolsSkipped);
        let invalid = if is_considered { self.validate(features).err() } else { None };
        let mut pool = Pool {
            id,
            is_incomplete: !self.is_complete,
            is_usable: is_considered && invalid.is_none(),
            invalid: invalid.map(|error| error.to_string()),
            device_slices: Vec::new(),
            other_slices: Vec::new(),
            counter_sets: BTreeMap::new(),
        };

        if pool.is_usable() {
            pool.device_slices = self.device_slices().collect();
            if features.partitionable_devices {
                pool.counter_sets = self.counter_sets().map(|set| (&*set.name, set)).collect();
            }
            pool.other_slices = self.remote;
        }
        pool
    }

    /// Returns the local slices that provide devices. A slice that defines counters provides none.
    fn device_slices(&self) -> impl Iterator<Item = SliceRef<'a>> {
        self.local.iter().copied().filter(|slice| slice.slice.spec.shared_counters.is_empty())
    }

    fn counter_sets(&self) -> impl Iterator<Item = &'a CounterSet> {
        self.local.iter().chain(&self.remote).copied().flat_map(|slice| &slice.slice.spec.shared_counters)
    }

    /// Checks the rules that span slices, which the API server cannot enforce.
    fn validate(&self, features: Features) -> Result<(), InvalidPool<'a>> {
        let devices = self.device_slices().flat_map(|slice| &slice.slice.spec.devices);
        if let Some(name) = first_duplicate(devices.map(|device| &*device.name)) {
            return Err(InvalidPool::DuplicateDevice(name));
        }

        if !features.partitionable_devices {
            return Ok(());
        }
        if let Some(name) = first_duplicate(self.counter_sets().map(|set| &*set.name)) {
            return Err(InvalidPool::DuplicateCounterSet(name));
        }

        let slices = self.local.iter().chain(&self.remote).copied();
        let devices = slices.flat_map(|slice| &slice.slice.spec.devices);
        let consumptions = devices.flat_map(|device| &device.consumes_counters);
        for consumption in consumptions.clone() {
            let set = &*consumption.counter_set;
            let Some(defined) = self.counter_sets().find(|defined| &*defined.name == set) else {
                return Err(InvalidPool::UnknownCounterSet(set));
            };
            if let Some(counter) =
                consumption.counters.keys().find(|name| !defined.counters.contains_key(*name))
            {
                return Err(InvalidPool::UnknownCounter { set, counter });
            }
        }

        let defined = self.counter_sets().flat_map(|set| &set.counters);
        let mut counters = defined.chain(consumptions.flat_map(|it| &it.counters));
        if features.has(Behavior::NegativeAmountsInvalid)
            && let Some((name, _)) = counters.find(|(_, it)| it.value.signum() < 0)
        {
            return Err(InvalidPool::NegativeCounter(name));
        }
        Ok(())
    }
}

fn first_duplicate<'a>(mut names: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let mut seen = BTreeSet::new();
    names.find(|name| !seen.insert(*name))
}
