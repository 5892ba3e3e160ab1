//! Computes a node's allocatable and requested amount of each scored resource, with and without the incoming
//! pod.
//!
//! Follows `plugins/noderesources/resource_allocation.go`.

use std::sync::Arc;

use crate::config::plugin_args::ResourceSpec;
use crate::config::{Behavior, FeatureGates};
use crate::framework::index::{Columns, NodeColumn};
use crate::framework::pod_resources::{non_zero_defaults, pod_requests};
use crate::framework::resource::{is_scalar_resource_name, names};
use crate::framework::wording::amount::exact;
use crate::framework::wording::text::summary;
use crate::framework::{
    ExplainContext, Handle, NodeInfo, NodeScores, PodInfo, RequestOptions, Resource, StateDescription,
};
use crate::plugins::helper::arithmetic::Overflow;
use crate::plugins::helper::devices::{
    AllocatedState, DeviceSlices, DeviceState, ExtendedResources, IndexedSlice, PoolId, device_matches,
    is_dra_extended_resource_name, node_matches, selector_cache,
};
use schedscope_api::Str;
use schedscope_api::objects::{DeviceClass, Pod, ResourceList};
use schedscope_cel::SelectorCache;

/// The amounts of one resource on one node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Amounts {
    /// The requested amount, including the incoming pod.
    pub requested: i64,
    /// The requested amount, excluding the incoming pod.
    pub allocated: i64,
    /// The allocatable amount. Never 0.
    pub allocatable: i64,
    pub weight: i64,
    pub overflow: Overflow,
}

/// The scored resources and the options for computing their amounts.
#[derive(Clone, Debug)]
pub(super) struct ResourceAllocationScorer {
    resources: Vec<ScoredResource>,
    options: RequestOptions,
    /// Whether unset requests count as 0. Otherwise CPU and memory use nonzero defaults.
    use_requested: bool,
    overflow: Overflow,
    selectors: SelectorCache,
}

/// The DRA state needed to score resources that are backed by devices.
#[derive(Clone, Debug)]
pub(super) struct ScoredDevices {
    allocated: AllocatedState,
    slices: Arc<DeviceSlices>,
    classes: Arc<ExtendedResources>,
}

#[derive(Clone, Debug)]
struct ScoredResource {
    name: Str,
    amount: ScoredAmount,
    weight: i64,
    /// Whether the resource is scalar. A scalar resource is scored only if the pod requests it.
    is_scalar: bool,
}

/// The field that holds a resource's amount. Resolved once, because it is read for every node.
#[derive(Clone, Copy, Debug)]
enum ScoredAmount {
    Cpu,
    Memory,
    EphemeralStorage,
    Scalar,
}

impl ScoredAmount {
    fn of(name: &str) -> Self {
        match name {
            names::CPU => Self::Cpu,
            names::MEMORY => Self::Memory,
            names::EPHEMERAL_STORAGE => Self::EphemeralStorage,
            _ => Self::Scalar,
        }
    }
}

impl ResourceAllocationScorer {
    /// Creates a scorer for the resources. `options` determine how the incoming pod's requests are computed.
    pub(super) fn new(
        resources: &[ResourceSpec],
        options: RequestOptions,
        use_requested: bool,
        gates: &FeatureGates,
    ) -> Self {
        let scored = |spec: &ResourceSpec| ScoredResource {
            name: Str::from(spec.name.as_str()),
            amount: ScoredAmount::of(&spec.name),
            weight: spec.weight,
            is_scalar: is_scalar_resource_name(&spec.name),
        };
        let selectors = selector_cache(gates);
        Self {
            resources: resources.iter().map(scored).collect(),
            options,
            use_requested,
            overflow: Overflow::of(gates),
            selectors,
        }
    }

    /// Returns the current DRA state, or `None` if no scored resource is backed by devices.
    pub(super) fn devices(&self, handle: &Handle<'_>) -> Option<ScoredDevices> {
        let mut scalars = self.resources.iter().filter(|resource| resource.is_scalar).peekable();
        scalars.peek()?;

        let found = handle.state(|devices: &DeviceState| {
            let is_backed = |resource: &ScoredResource| {
                is_dra_extended_resource_name(&resource.name)
                    && devices.extended_resources.class(&resource.name).is_some()
            };
            if !devices.gates.has(Behavior::ExtendedResourceParity) || !scalars.any(is_backed) {
                return None;
            }

            Some(ScoredDevices {
                allocated: devices.claims.allocated_state(),
                slices: Arc::clone(&devices.slices),
                classes: Arc::clone(&devices.extended_resources),
            })
        });
        found.flatten()
    }

    /// Returns the pod's request for each scored resource, in order.
    pub(super) fn requests_of(&self, pod: &Pod) -> Vec<i64> {
        let defaults = (!self.use_requested).then(non_zero_defaults);
        let requests: ResourceList = pod_requests(pod, self.options, defaults.as_ref());
        let amount = |name: &str| match requests.get(name) {
            None => 0,
            Some(quantity) if name == names::CPU => quantity.milli_value(),
            Some(quantity) => quantity.value(),
        };
        self.resources.iter().map(|resource| amount(&resource.name)).collect()
    }

    /// Describes the result of [`Self::incoming_requests`] as the CycleState entry with this key.
    pub(super) fn describe(&self, key: &str, requests: &[i64], pod: &Pod) -> StateDescription {
        let amounts = self.resources.iter().zip(requests).map(|(it, n)| (&it.name, exact(&it.name, *n)));
        let short = summary(amounts.clone().map(|(name, amount)| format!("{name} {amount}")), "no resources");
        let mut description = StateDescription::new(key, short);

        let defaults = if self.use_requested { ResourceList::new() } else { non_zero_defaults() };
        description.list("podRequests", "", amounts, |rows, (name, amount)| {
            let mut containers = pod.spec.init_containers.iter().chain(&pod.spec.containers);
            match defaults.get(name) {
                Some(default) if containers.any(|it| !it.resources.requests.contains_key(name)) => {
                    let default = if **name == *names::CPU { default.milli_value() } else { default.value() };
                    let default = exact(name, default);
                    rows.field(name, format!("{amount} (a container without a request counts {default})"))
                }
                _ => rows.field(name, amount),
            }
        });
        description
    }

    /// Like [`Self::requests_of`], but uses the precomputed requests where they are the same.
    pub(super) fn incoming_requests(&self, pod: &PodInfo) -> Vec<i64> {
        let precomputed = |resource: &ScoredResource| {
            let resources = pod.plain_resources()?;
            let requests = &resources.requests;
            match (resource.amount, self.use_requested) {
                (ScoredAmount::Cpu, true) => Some(requests.milli_cpu),
                (ScoredAmount::Cpu, false) => Some(resources.non_zero_milli_cpu),
                (ScoredAmount::Memory, true) => Some(requests.memory),
                (ScoredAmount::Memory, false) => Some(resources.non_zero_memory),
                (ScoredAmount::EphemeralStorage, _) => Some(requests.ephemeral_storage),
                (ScoredAmount::Scalar, _) => resource
                    .is_scalar
                    .then(|| requests.scalar_resources.get(&resource.name).copied().unwrap_or(0)),
            }
        };

        self.resources
            .iter()
            .map(precomputed)
            .collect::<Option<_>>()
            .unwrap_or_else(|| self.requests_of(&pod.pod))
    }

    /// Applies `score` to the [amounts](Self::amounts) of each of the nodes at `positions`, read from the columns.
    /// Returns `None` unless exactly two resources are scored and both have columns, as by default.
    pub(super) fn score_pairs(
        &self,
        columns: &Columns,
        positions: &[usize],
        requests: &[i64],
        score: impl Fn(&[Amounts]) -> i64,
    ) -> Option<NodeScores> {
        let mut scored =
            self.resources.iter().zip(requests).filter(|(it, request)| !it.is_scalar || **request != 0);
        let first = scored.next()?;
        let second = scored.next()?;
        if scored.next().is_some() {
            return None;
        }

        let [first_allocatable, first_allocated] = self.columns_of(first.0)?;
        let [second_allocatable, second_allocated] = self.columns_of(second.0)?;
        let row_columns = [first_allocatable, first_allocated, second_allocatable, second_allocated];

        let amounts = |(resource, request): (&ScoredResource, &i64), allocatable, allocated: i64| Amounts {
            requested: self.overflow.sum(allocated, *request),
            allocated,
            allocatable,
            weight: resource.weight,
            overflow: self.overflow,
        };
        let score_of = |row: Row| {
            let pair = [amounts(first, row[0], row[1]), amounts(second, row[2], row[3])];
            match (row[0], row[2]) {
                (0, 0) => score(&[]),
                (_, 0) => score(&pair[..1]),
                (0, _) => score(&pair[1..]),
                _ => score(&pair),
            }
        };

        // Nodes of one type with equal pods have equal rows, so recent rows are kept, in slots chosen by hash.
        let mut recent = [([0; 4], score(&[])); N_RECENT_ROWS];
        let mut scores = vec![0; positions.len()];
        for (slot, position) in scores.iter_mut().zip(positions) {
            let row = columns.get(row_columns, *position);
            let (known_row, known_score) = &mut recent[slot_of(row)];
            if rows_differ(row, *known_row) {
                *known_row = row;
                *known_score = score_of(row);
            }
            *slot = *known_score;
        }
        Some(NodeScores::Each(scores))
    }

    /// Returns the columns of the [`Self::node_amounts`] of a resource, if it has any.
    const fn columns_of(&self, resource: &ScoredResource) -> Option<[NodeColumn; 2]> {
        match (resource.amount, self.use_requested) {
            (ScoredAmount::Cpu, true) => Some([NodeColumn::AllocatableCpu, NodeColumn::RequestedCpu]),
            (ScoredAmount::Cpu, false) => Some([NodeColumn::AllocatableCpu, NodeColumn::NonZeroRequestedCpu]),
            (ScoredAmount::Memory, true) => {
                Some([NodeColumn::AllocatableMemory, NodeColumn::RequestedMemory])
            }
            (ScoredAmount::Memory, false) => {
                Some([NodeColumn::AllocatableMemory, NodeColumn::NonZeroRequestedMemory])
            }
            (ScoredAmount::EphemeralStorage, _) => {
                Some([NodeColumn::AllocatableStorage, NodeColumn::RequestedStorage])
            }
            (ScoredAmount::Scalar, _) => None,
        }
    }

    /// Returns the amounts of the scored resources on a node. Skips resources that the node does not have and
    /// scalar resources that the pod does not request.
    pub(super) fn amounts<'a>(
        &'a self,
        node: &'a NodeInfo,
        requests: &'a [i64],
        devices: Option<&'a ScoredDevices>,
    ) -> impl Iterator<Item = Amounts> + Clone + 'a {
        self.named_amounts(node, requests, devices).map(|(_, amounts)| amounts)
    }

    /// Like [`Self::amounts`], with the name of each resource.
    #[inline]
    pub(super) fn named_amounts<'a>(
        &'a self,
        node: &'a NodeInfo,
        requests: &'a [i64],
        devices: Option<&'a ScoredDevices>,
    ) -> impl Iterator<Item = (&'a Str, Amounts)> + Clone + 'a {
        self.resources.iter().zip(requests).filter_map(move |(resource, request)| {
            if resource.is_scalar && *request == 0 {
                return None;
            }
            let (allocatable, allocated) = self.node_amounts(node, resource, devices);
            let requested = self.overflow.sum(allocated, *request);
            let amounts = Amounts {
                requested,
                allocated,
                allocatable,
                weight: resource.weight,
                overflow: self.overflow,
            };
            (allocatable != 0).then_some((&resource.name, amounts))
        })
    }

    /// Returns the [named amounts](Self::named_amounts) for the pod and the node of an explanation.
    pub(super) fn explained_amounts(
        &self,
        context: &ExplainContext<'_>,
        devices: Option<&ScoredDevices>,
    ) -> Vec<(Str, Amounts)> {
        let requests = self.incoming_requests(context.pod);
        let named = self.named_amounts(context.node, &requests, devices);
        named.map(|(name, amounts)| (name.clone(), amounts)).collect()
    }

    /// Returns the amounts of the scored resources summed over `nodes`, including the requests of `pods`.
    pub(super) fn amounts_of_all<'a>(
        &self,
        pods: impl Iterator<Item = &'a Pod>,
        nodes: &[Arc<NodeInfo>],
    ) -> Vec<Amounts> {
        let empty = |resource: &ScoredResource| Amounts { weight: resource.weight, ..Amounts::default() };
        let mut sums: Vec<Amounts> = self.resources.iter().map(empty).collect();

        for pod in pods {
            for (sum, request) in sums.iter_mut().zip(self.requests_of(pod)) {
                sum.requested = sum.requested.wrapping_add(request);
            }
        }

        for node in nodes {
            for (sum, resource) in sums.iter_mut().zip(&self.resources) {
                if resource.is_scalar && sum.requested == 0 {
                    continue;
                }
                let (allocatable, allocated) = self.node_amounts(node, resource, None);
                if allocatable != 0 {
                    sum.allocatable = sum.allocatable.wrapping_add(allocatable);
                    sum.allocated = sum.allocated.wrapping_add(allocated);
                    sum.requested = sum.requested.wrapping_add(allocated);
                }
            }
        }

        sums.retain(|sum| sum.allocatable != 0);
        sums
    }

    /// Returns the node's allocatable and requested amount of a resource.
    fn node_amounts(
        &self,
        node: &NodeInfo,
        resource: &ScoredResource,
        devices: Option<&ScoredDevices>,
    ) -> (i64, i64) {
        let allocatable = node.allocatable();
        let requested = node.requested();
        let used = if self.use_requested { requested } else { node.non_zero_requested() };
        let scalar = |amounts: &Resource| amounts.scalar_resources.get(&resource.name).copied().unwrap_or(0);

        match resource.amount {
            ScoredAmount::Cpu => (allocatable.milli_cpu, used.milli_cpu),
            ScoredAmount::Memory => (allocatable.memory, used.memory),
            ScoredAmount::EphemeralStorage => (allocatable.ephemeral_storage, requested.ephemeral_storage),
            ScoredAmount::Scalar => match devices {
                Some(devices) if scalar(allocatable) == 0 => {
                    self.count_devices(devices, node, &resource.name).unwrap_or((0, 0))
                }
                _ => (scalar(allocatable), scalar(requested)),
            },
        }
    }

    /// Returns the total and allocated number of the node's devices that back a resource, or `None` if a selector
    /// fails (`calculateDRAExtendedResourceAllocatableRequest`).
    fn count_devices(&self, devices: &ScoredDevices, node: &NodeInfo, resource: &str) -> Option<(i64, i64)> {
        // DIVERGES: kube-scheduler exits where NodeResourcesBalancedAllocation scores devices of a class with selectors.
        let class = devices.classes.class(resource)?;
        let node = node.node()?;

        let mut capacity = 0;
        let mut allocated = 0;
        for slice in devices.slices.for_node(node.name()) {
            let spec = &slice.slice.spec;
            let is_per_device = spec.per_device_node_selection == Some(true);
            let is_named = spec.node_name.as_ref().is_some_and(|name| !name.is_empty());
            let name = spec.node_name.as_ref();
            let selector = spec.node_selector.as_ref();
            if !is_per_device
                && (is_named || selector.is_some())
                && spec.all_nodes != Some(true)
                && !node_matches(node, name, None, selector).ok()?
            {
                continue;
            }

            let in_use = devices.allocated.pool(&PoolId::of(&slice.slice));
            for (index, device) in spec.devices.iter().enumerate() {
                if is_per_device && !device_matches(node, device).ok()? {
                    continue;
                }
                if self.matches_class(slice, index, class)? {
                    capacity += 1;
                    let is_allocated =
                        in_use.iter().flatten().any(|pool_use| pool_use.is_allocated(&device.name));
                    allocated += i64::from(is_allocated);
                }
            }
        }
        Some((capacity, allocated))
    }

    /// Whether the device matches all selectors of the class, or `None` if one of them fails.
    fn matches_class(&self, slice: &IndexedSlice, index: usize, class: &DeviceClass) -> Option<bool> {
        for selector in class.spec.selectors.iter().filter_map(|selector| selector.cel.as_ref()) {
            let selector = self.selectors.get_or_compile(&selector.expression).ok()?;
            if !slice.matches_as_whole(index, &selector).ok()? {
                return Some(false);
            }
        }
        Some(true)
    }
}

/// The allocatable and allocated amounts of the first scored resource on a node, then those of the second.
type Row = [i64; 4];

/// The number of rows whose scores are kept during one batch. Must be a power of two.
const N_RECENT_ROWS: usize = 16;

/// Maps a row to an index below [`N_RECENT_ROWS`] by Fibonacci hashing.
const fn slot_of(row: Row) -> usize {
    const GOLDEN_RATIO: u64 = 0x9e37_79b9_7f4a_7c15;
    let [first_allocatable, first_allocated, _, second_allocated] = row;
    let key = first_allocatable ^ first_allocated.wrapping_add(second_allocated);
    let hash = key.cast_unsigned().wrapping_mul(GOLDEN_RATIO);
    (hash >> (u64::BITS - N_RECENT_ROWS.ilog2())) as usize
}

/// Equivalent to `a != b`, without a branch for each amount.
fn rows_differ(a: Row, b: Row) -> bool {
    (0..4).fold(0, |difference, i| difference | (a[i] ^ b[i])) != 0
}
