//! Explains why a node can or cannot satisfy a pod's claims, by evaluating every request against every
//! device.
//!
//! For display only; it does not affect scheduling. Each device is evaluated in isolation. Only the
//! allocator's search determines whether a combination of devices satisfies the constraints, counters and
//! other requests.

use std::fmt;
use std::sync::Arc;

use super::allocator::request::Request;
use super::allocator::{Allocator, CandidateDevice, Pool, has_untolerated_taint};
use super::binding_conditions;
use super::extended_resources;
use super::state::{self, StateData};
use crate::framework::{CycleState, NodeInfo};
use crate::plugins::helper::devices::{DeviceId, IndexedSlice, PoolId, device_matches, supports_allocation};
use schedscope_api::objects::{DeviceTaint, Node, Pod, ResourceClaim};
use schedscope_api::{NamespacedName, Quantity, Str, Time};

pub use super::allocator::{CelError, SliceSelectionError};

/// The evaluation of a pod's claims against the devices of a node.
#[derive(Clone, Debug, PartialEq)]
pub struct DevicesEvidence {
    /// The pools with devices for the node, in search order.
    pub pools: Vec<PoolEvidence>,
    /// The claims of the pod.
    pub claims: Vec<ClaimEvidence>,
}

/// A resource pool and its usability.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PoolEvidence {
    /// The driver and pool name.
    pub id: PoolId,
    /// The reason why the pool is unusable, or `None` if it is usable.
    pub problem: Option<String>,
}

/// A claim of the pod.
#[derive(Clone, Debug, PartialEq)]
pub struct ClaimEvidence {
    /// The claim's name. The claim for extended resources may exist only in memory.
    pub claim: NamespacedName,
    /// The allocation state.
    pub allocation: AllocationEvidence,
    /// The claim's requests. Empty if it is allocated.
    pub requests: Vec<RequestEvidence>,
}

/// The allocation state of a claim.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AllocationEvidence {
    /// The claim is allocated.
    Allocated {
        /// The allocated devices.
        devices: Vec<DeviceId>,
        /// Whether the devices are available on the node.
        is_available: bool,
    },
    /// The claim is not allocated yet.
    Needed,
}

/// The evaluation of a request or subrequest against every device.
#[derive(Clone, Debug, PartialEq)]
pub struct RequestEvidence {
    /// The name, as `request` or `request/subrequest`.
    pub name: Str,
    /// The DeviceClass name.
    pub class: Str,
    /// The allocation mode: `ExactCount` or `All`.
    pub mode: Str,
    /// The number of devices, for `ExactCount`.
    pub count: i64,
    /// The devices, in search order.
    pub devices: Vec<DeviceEvidence>,
}

/// The evaluation of one device for a request.
#[derive(Clone, Debug, PartialEq)]
pub struct DeviceEvidence {
    /// The device.
    pub id: DeviceId,
    /// The result of each selector, those of the class first.
    pub selectors: Vec<SelectorEvidence>,
    /// Whether the node can access the device. Only false with per-device node selection.
    pub is_on_node: bool,
    /// Whether the node declares the features that the device needs.
    pub is_supported: bool,
    /// The claims to which the device, or a share of it, is allocated.
    pub holders: Vec<NamespacedName>,
    /// Whether the device is allocated exclusively. Always false for a request with admin access.
    pub is_taken: bool,
    /// The first untolerated taint.
    pub taint: Option<TaintEvidence>,
    /// The counters that the device would consume.
    pub counters: Vec<CounterEvidence>,
    /// Whether the device has enough free capacity.
    pub has_capacity: bool,
    /// Whether the device, considered in isolation, could be allocated to the request.
    pub is_usable: bool,
}

/// A taint of a device that a request does not tolerate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TaintEvidence {
    /// The taint.
    pub taint: DeviceTaint,
    /// The DeviceTaintRule that adds the taint, or `None` if the driver publishes it.
    pub rule: Option<Str>,
    /// Whether the device would be usable without taints.
    pub is_only_obstacle: bool,
}

impl fmt::Display for TaintEvidence {
    /// Formats the taint as `key=value:effect`, followed by its rule.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}:{}", self.taint.key, self.taint.value, self.taint.effect)?;
        self.rule.as_ref().map_or(Ok(()), |rule| write!(f, " (DeviceTaintRule {rule})"))
    }
}

/// A selector and its result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SelectorEvidence {
    /// The CEL expression.
    pub expression: Str,
    /// Whether the selector belongs to the class rather than the request.
    pub is_from_class: bool,
    /// Whether the device matches, or the compile or runtime error.
    pub verdict: Result<bool, CelError>,
}

/// A shared counter that a device consumes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CounterEvidence {
    /// The counter set.
    pub set: Str,
    /// The counter.
    pub counter: Str,
    /// The amount that the device consumes.
    pub needed: Quantity,
    /// The remaining amount, which may be negative.
    pub left: Quantity,
}

/// Evaluates the pod's claims on a node, using the plugin's cycle state. Returns `None` if the plugin's
/// PreFilter did not run or the pod has no claims. `holders` returns the claims to which a device is
/// allocated.
///
/// # Errors
/// Returns an error if the node selector of a slice cannot be parsed.
pub fn explain(
    state: &CycleState,
    pod: &Pod,
    node_info: &NodeInfo,
    holders: impl Fn(&DeviceId) -> Vec<NamespacedName>,
) -> Option<Result<DevicesEvidence, SliceSelectionError>> {
    let data = state::read(state).ok().filter(|data| !data.claims.is_empty())?;
    let node = node_info.node()?;
    let explainer = Explainer { data, node, holders: &holders };
    Some(explainer.explain(pod, node_info))
}

/// The state of a pod that waits in PreBind for binding conditions (KEP-5007).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeviceWait {
    /// The time at which the wait times out.
    pub until: Time,
    /// The time of the next poll.
    pub next_poll: Time,
    /// The devices that have binding conditions.
    pub devices: Vec<WaitingDevice>,
}

/// A device with binding conditions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WaitingDevice {
    /// The device.
    pub id: DeviceId,
    /// The binding conditions that are not yet true.
    pub missing: Vec<Str>,
    /// The failure conditions that are true.
    pub failed: Vec<Str>,
}

/// Returns the state of the wait as of the last poll, or `None` if PreBind is not waiting for devices.
pub(crate) fn device_wait(state: &CycleState) -> Option<DeviceWait> {
    let data = state::read(state).ok()?;
    let (until, next_poll) = data.binding.wait_for_devices()?;
    let mut devices = Vec::new();
    for claim in data.claims.iter().map(|entry| &entry.claim) {
        let results = binding_conditions::results(claim).iter();
        for result in results.filter(|result| !result.binding_conditions.is_empty()) {
            let (missing, failed) = binding_conditions::missing_and_failed(claim, result);
            devices.push(WaitingDevice { id: DeviceId::of(result), missing, failed });
        }
    }
    Some(DeviceWait { until, next_poll, devices })
}

struct Explainer<'a> {
    data: &'a StateData,
    node: &'a Node,
    holders: &'a dyn Fn(&DeviceId) -> Vec<NamespacedName>,
}

impl Explainer<'_> {
    fn explain(&self, pod: &Pod, node_info: &NodeInfo) -> Result<DevicesEvidence, SliceSelectionError> {
        let data = self.data;
        let mut claims: Vec<Arc<ResourceClaim>> = data.named_claims().cloned().collect();
        if let Ok(Some((claim, _))) = extended_resources::claim_on_node(data, pod, node_info) {
            claims.push(claim);
        }

        // There is no allocator if all claims are already allocated.
        let pools = match &data.allocator {
            Some(allocator) => allocator.pools(self.node)?,
            None => Vec::new(),
        };

        let pool_evidence = |pool: &Pool<'_>| {
            let missing = (pool.is_incomplete && !pool.is_usable()).then(|| "slices are missing".to_owned());
            PoolEvidence { id: pool.id.clone(), problem: missing.or_else(|| pool.invalid.clone()) }
        };
        Ok(DevicesEvidence {
            pools: pools.iter().map(pool_evidence).collect(),
            claims: claims.iter().map(|claim| self.claim(claim, &pools)).collect(),
        })
    }

    fn claim(&self, claim: &ResourceClaim, pools: &[Pool<'_>]) -> ClaimEvidence {
        let allocation = match &claim.status.allocation {
            Some(allocation) => AllocationEvidence::Allocated {
                devices: allocation.devices.results.iter().map(DeviceId::of).collect(),
                is_available: supports_allocation(self.node, allocation)
                    && allocation.node_selector.as_ref().is_none_or(|selector| {
                        let selector = schedscope_api::node_selector::ParsedNodeSelector::new(selector, "");
                        selector.is_ok_and(|selector| selector.matches(self.node))
                    }),
            },
            None => AllocationEvidence::Needed,
        };

        let mut requests = Vec::new();
        if allocation == AllocationEvidence::Needed
            && let Some(allocator) = self.data.allocator.as_deref()
        {
            for request in claim.spec.devices.requests.iter().flat_map(Request::alternatives) {
                requests.push(self.request(allocator, &request, pools));
            }
        }
        ClaimEvidence { claim: claim.metadata.key(), allocation, requests }
    }

    fn request(&self, allocator: &Allocator, request: &Request<'_>, pools: &[Pool<'_>]) -> RequestEvidence {
        let candidates = CandidateDevice::list(pools, &allocator.allocated);
        let mut devices = Vec::new();
        for pool_devices in candidates.chunk_by(|a, b| a.pool_index == b.pool_index) {
            let counters = pool_devices[0].pool.available_counters(&allocator.allocated);
            let left = |set: &str, counter: &str| counters.get(set)?.get(counter).copied();
            devices.extend(
                pool_devices.iter().map(|candidate| self.device(allocator, request, candidate, left)),
            );
        }

        RequestEvidence {
            name: request.full_name(),
            class: request.class.clone(),
            mode: Str::from(request.mode),
            count: request.count,
            devices,
        }
    }

    fn device(
        &self,
        allocator: &Allocator,
        request: &Request<'_>,
        candidate: &CandidateDevice<'_>,
        left: impl Fn(&str, &str) -> Option<Quantity>,
    ) -> DeviceEvidence {
        let id = candidate.id();
        let device = candidate.device;
        let selectors = selectors(allocator, request, candidate.slice, candidate.index_in_slice);
        let is_on_node =
            !candidate.has_own_node_selection() || device_matches(self.node, device).unwrap_or(false);

        let features = allocator.features;
        let mut counters = Vec::new();
        for consumed in device.consumes_counters.iter().filter(|_| request.consumes(features)) {
            let set = &consumed.counter_set;
            for (name, counter) in &consumed.counters {
                counters.push(CounterEvidence {
                    set: set.clone(),
                    counter: name.clone(),
                    needed: counter.value,
                    left: left(set, name).unwrap_or(Quantity::ZERO),
                });
            }
        }

        let consumed = candidate.allocated_capacity();
        let has_capacity = matches!(candidate.share_for(request, &consumed, features), Ok(Some(_)));
        let is_free = request.is_admin()
            || !(candidate.is_allocated_exclusively() || candidate.has_leftover_share(features));
        let is_supported = candidate.is_supported_on(self.node, features);
        let is_eligible = selectors.iter().all(|selector| selector.verdict == Ok(true))
            && is_on_node
            && is_supported
            && is_free
            && has_capacity
            && counters.iter().all(|counter| counter.left >= counter.needed);

        let is_untolerated =
            |taint: &&_| has_untolerated_taint(std::slice::from_ref(*taint), request.tolerations);
        let taint = if features.device_taints { device.taints.iter().find(is_untolerated) } else { None };
        let taint = taint.map(|taint| TaintEvidence {
            taint: taint.clone(),
            rule: candidate.slice.rules.source_of(taint, candidate.slice_spec(), device).cloned(),
            is_only_obstacle: is_eligible,
        });

        let is_usable = is_eligible && taint.is_none();
        let holders = (self.holders)(&id);
        DeviceEvidence {
            id,
            selectors,
            is_on_node,
            is_supported,
            holders,
            is_taken: !is_free,
            taint,
            counters,
            has_capacity,
            is_usable,
        }
    }
}

fn selectors(
    allocator: &Allocator,
    request: &Request<'_>,
    slice: &IndexedSlice,
    index: usize,
) -> Vec<SelectorEvidence> {
    let class = allocator.classes.get(request.class);
    let class_selectors =
        class.iter().flat_map(|class| &class.spec.selectors).map(|selector| (selector, true));
    let request_selectors = request.selectors.iter().map(|selector| (selector, false));

    class_selectors
        .chain(request_selectors)
        .filter_map(|(selector, is_from_class)| {
            let expression = selector.cel.as_ref()?.expression.clone();
            let compiled = allocator.selectors.get_or_compile(&expression);
            let verdict = compiled
                .map_err(CelError::Compile)
                .and_then(|selector| slice.matches(index, &selector).map_err(CelError::Runtime));
            Some(SelectorEvidence { expression, is_from_class, verdict })
        })
        .collect()
}
