//! PreFilter and Filter: check that a pod's claims exist and that a node has devices for them.

use std::sync::Arc;

use super::DynamicResources;
use super::allocator::{AllocateError, Allocator, RequestError};
use super::binding_conditions::Readiness;
use super::pod_claims::{claim_not_ready, pod_claims};
use super::state::{ClaimState, DeferredAllocations, NodeAllocation, PodClaim, StateData, read};
use super::{extended_resources, node_allocatable};
use crate::config::Behavior;
use crate::framework::{
    CycleState, FilterBatch, FilterPlugin, Handle, NodeInfo, Plugin, PodInfo, PreFilterPlugin,
    PreFilterResult, Reason, ReasonCode, Status,
};
use crate::plugins::helper::devices::{DeviceState, supports_allocation};
use schedscope_api::Time;
use schedscope_api::node_selector::ParsedNodeSelector;
use schedscope_api::objects::{AllocationResult, Node, Pod, ResourceClaim};

/// The Filter reason for a node on which an allocated claim is unavailable.
pub(super) const NOT_AVAILABLE: Reason =
    Reason::fixed(ReasonCode::ResourceClaimNotReady, "resourceclaim not available on the node");
const NO_DEVICES: Reason = Reason::fixed(ReasonCode::DevicesUnavailable, "cannot allocate all claims");

impl PreFilterPlugin for DynamicResources {
    fn pre_filter(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        _: &[Arc<NodeInfo>],
    ) -> (Option<PreFilterResult>, Status) {
        let cycle = state.pod_group_cycle;
        let find = |devices: &DeviceState| find_claims(self, handle, devices, &pod.pod, cycle);
        let result = if self.is_enabled() { handle.state(find) } else { None };

        let (data, status) = match result.unwrap_or_else(|| Ok(StateData::default())) {
            Ok(data) if data.claims.is_empty() => (data, Status::skip()),
            Ok(data) => (data, Status::SUCCESS),
            // Store an empty state, so that later extension points do nothing.
            Err(status) => (StateData::default(), status),
        };

        state.write(self.name(), data);
        (None, status)
    }
}

/// Resolves the pod's claims and captures the device state needed to allocate them in this cycle.
fn find_claims(
    plugin: &DynamicResources,
    handle: &Handle<'_>,
    devices: &DeviceState,
    pod: &Pod,
    pod_group_cycle: Option<u64>,
) -> Result<StateData, Status> {
    let named = pod_claims(devices, handle.objects, pod).map_err(claim_not_ready)?;
    let (extended, scalar_resources) = extended_resources::claim_of_pod(devices, handle.objects, pod).unzip();

    let claims =
        named.into_iter().map(|(_, claim)| (claim, false)).chain(extended.map(|claim| (claim, true)));
    let claims = claims.map(|(claim, is_extended)| {
        let state = claim_state(devices, &claim, pod_group_cycle)?;
        if matches!(state, ClaimState::Pending) && !is_extended {
            check_requests(plugin, devices, &claim)?;
        }
        Ok(PodClaim { in_flight_uid: claim.metadata.uid.clone(), claim, is_extended, state, reserved: None })
    });
    let claims: Vec<PodClaim> = claims.collect::<Result<_, Status>>()?;

    let allocator = claims.iter().any(|claim| !claim.is_allocated()).then(|| Allocator {
        features: plugin.features,
        allocated: devices.allocated(handle.objects),
        slices: Arc::clone(&devices.slices),
        classes: Arc::clone(&devices.classes),
        selectors: plugin.selectors.clone(),
        max_steps: plugin.max_steps,
    });

    Ok(StateData {
        claims,
        scalar_resources: scalar_resources.unwrap_or_default(),
        extended_resources: Arc::clone(&devices.extended_resources),
        allocator: allocator.map(Arc::new),
        ..StateData::default()
    })
}

/// Rejects a request that no node can satisfy.
fn check_requests(
    plugin: &DynamicResources,
    devices: &DeviceState,
    claim: &ResourceClaim,
) -> Result<(), Status> {
    for request in &claim.spec.devices.requests {
        let name = &request.name;
        let invalid = |error: RequestError| claim_not_ready(format!("resource {}", error.at(claim, name)));

        match (&request.exactly, request.first_available.as_slice()) {
            (Some(exactly), _) => check_class(devices, &exactly.device_class_name, name)?,
            (None, []) => return Err(invalid(RequestError::UnknownType)),
            (None, _) if !plugin.features.prioritized_list => {
                return Err(invalid(RequestError::PrioritizedListDisabled));
            }
            (None, subrequests) => {
                for subrequest in subrequests {
                    check_class(
                        devices,
                        &subrequest.device_class_name,
                        &format!("{name}/{}", subrequest.name),
                    )?;
                }
            }
        }
    }
    Ok(())
}

fn filter_node(
    plugin: &DynamicResources,
    handle: &Handle<'_>,
    data: &StateData,
    pod: &Pod,
    node_info: &NodeInfo,
) -> Result<(), Status> {
    let Some(node) = node_info.node() else { return Ok(()) };
    let (extended_claim, mappings) = extended_resources::claim_on_node(data, pod, node_info)?.unzip();
    if extended_claim.is_none() && data.named_claims().next().is_none() {
        return Ok(());
    }

    if plugin.node_allocatable {
        let mut usable = data.claims.iter().filter(|entry| entry.is_allocated() && is_reachable(entry, node));
        usable.try_for_each(|entry| node_allocatable::check_sharing(pod, node_info, &entry.claim))?;
    }

    let mut result = None;
    if let Some(allocator) = &data.allocator {
        let results = allocate(allocator, &data.claims, extended_claim.as_ref(), node)?;
        let statuses = if plugin.node_allocatable {
            node_allocatable::check(
                handle,
                &allocator.slices,
                pod,
                node_info,
                data,
                &results,
                plugin.pod_level,
            )?
        } else {
            Vec::new()
        };
        result = Some(NodeAllocation {
            results,
            extended_claim,
            mappings: mappings.unwrap_or_default(),
            statuses,
        });
    }

    if unavailable_claims(plugin, data, node, handle.now).next().is_some() {
        return Err(Status::unresolvable(NOT_AVAILABLE));
    }
    if let Some(result) = result {
        data.nodes.put(node.name(), result);
    }
    Ok(())
}

/// Returns the indexes of the allocated claims that cannot be used on the node.
pub(super) fn unavailable_claims(
    plugin: &DynamicResources,
    data: &StateData,
    node: &Node,
    now: Time,
) -> impl Iterator<Item = usize> {
    let binding_failed = move |claim: &ResourceClaim| {
        plugin.features.device_binding_and_status
            && matches!(
                Readiness::of(claim, plugin.binding_timeout, now),
                Readiness::Failed(_) | Readiness::TimedOut
            )
    };

    let allocated = data.claims.iter().enumerate().filter(|(_, entry)| entry.is_allocated());
    allocated
        .filter(move |(_, entry)| !is_reachable(entry, node) || binding_failed(&entry.claim))
        .map(|(index, _)| index)
}

impl FilterPlugin for DynamicResources {
    fn filter(&self, handle: &Handle<'_>, state: &CycleState, pod: &PodInfo, node: &NodeInfo) -> Status {
        let result = read(state).and_then(|data| {
            let result = filter_node(self, handle, data, &pod.pod, node);
            // kube-scheduler stores the node's allocation, or the claims that are unavailable there.
            let stores = || match &result {
                Ok(()) => data.nodes.get(node.name()).is_some(),
                Err(status) => *status == Status::unresolvable(NOT_AVAILABLE),
            };
            if state.is_observed() && stores() {
                state.report_locked_write::<StateData>();
            }
            result
        });
        result.err().unwrap_or_default()
    }

    fn filter_nodes(
        &self,
        handle: &Handle<'_>,
        state: &CycleState,
        pod: &PodInfo,
        batch: &mut FilterBatch<'_>,
    ) {
        let filter = |node: &NodeInfo| self.filter(handle, state, pod, node);

        // In the other cases, the result depends on more than whether the node has devices for the claims.
        let is_plain = |entry: &PodClaim| !entry.is_extended && matches!(entry.state, ClaimState::Pending);
        let Ok(data @ StateData { allocator: Some(allocator), .. }) = read(state) else {
            return batch.filter_each(filter);
        };
        if self.node_allocatable || state.is_observed() || !data.claims.iter().all(is_plain) {
            return batch.filter_each(filter);
        }

        let claims: Vec<Arc<ResourceClaim>> = data.named_claims().cloned().collect();
        let node_at = |position: usize| handle.snapshot.list()[position].node();
        let mut passed = Vec::new();
        let mut is_decided = true;
        self.verdicts.with(allocator, &claims, |verdicts| {
            let lacks_devices = batch.remaining().select(|position| {
                let verdict = node_at(position).and_then(|node| Some((node, verdicts.has_devices(node)?)));
                match verdict {
                    Some((node, true)) => passed.push(Arc::clone(node)),
                    Some((_, false)) => return true,
                    None => is_decided = false,
                }
                false
            });
            batch.filter_alike(&lacks_devices, filter);
        });

        if !is_decided || data.has_alternatives() {
            return batch.filter_each(filter);
        }
        data.nodes.defer(DeferredAllocations { allocator: Arc::clone(allocator), claims, nodes: passed });
    }
}

fn claim_state(
    devices: &DeviceState,
    claim: &ResourceClaim,
    pod_group_cycle: Option<u64>,
) -> Result<ClaimState, Status> {
    let uid = &claim.metadata.uid;
    match (&claim.status.allocation, devices.claims.shared_allocation(uid, pod_group_cycle)) {
        (Some(allocation), _) => {
            let nodes =
                allocation.node_selector.as_ref().map(|selector| ParsedNodeSelector::new(selector, ""));
            nodes.transpose().map(ClaimState::Allocated).map_err(Status::error)
        }
        (None, Some(shared)) => Ok(ClaimState::Shared(shared.clone())),
        (None, None) if devices.claims.pending_allocation(uid).is_some() => Err(claim_not_ready(format!(
            "resource claim {} is in the process of being allocated",
            claim.metadata.key()
        ))),
        (None, None) => Ok(ClaimState::Pending),
    }
}

fn check_class(devices: &DeviceState, class: &str, request: &str) -> Result<(), Status> {
    match class {
        "" => Err(Status::error(format!("request {request}: unsupported request type"))),
        _ if devices.classes.contains_key(class) => Ok(()),
        _ => {
            let message = format!("request {request}: device class {class} does not exist");
            Err(Status::unresolvable(Reason::new(ReasonCode::DeviceClassMissing, message)))
        }
    }
}

/// Returns false if the claim is allocated and the node cannot use its devices.
fn is_reachable(entry: &PodClaim, node: &Node) -> bool {
    !matches!(&entry.state, ClaimState::Allocated(Some(nodes)) if !nodes.matches(node))
        && entry.claim.status.allocation.as_ref().is_none_or(|it| supports_allocation(node, it))
}

/// Computes [`NodeAllocation::results`]. `extended` replaces the claim for extended resources.
fn allocate(
    allocator: &Allocator,
    claims: &[PodClaim],
    extended: Option<&Arc<ResourceClaim>>,
    node: &Node,
) -> Result<Vec<AllocationResult>, Status> {
    let mut pending = Vec::new();
    let mut shared = Vec::new();
    for entry in claims {
        match &entry.state {
            ClaimState::Pending => {
                let claim = if entry.is_extended { extended.unwrap_or(&entry.claim) } else { &entry.claim };
                pending.push(Arc::clone(claim));
            }
            ClaimState::Shared(allocation) => shared.push(allocation.clone()),
            ClaimState::Allocated(_) => {}
        }
    }

    match allocator.allocate(node, &pending) {
        Ok(Some(results)) => Ok(results.into_iter().chain(shared).collect()),
        Ok(None) => Err(Status::unresolvable(NO_DEVICES)),
        Err(error @ AllocateError::TimedOut) if allocator.features.has(Behavior::AllocationTimeoutError) => {
            Err(Status::error(format!("node {}: {error}", node.name())))
        }
        Err(error @ (AllocateError::InvalidPools | AllocateError::TimedOut)) => {
            Err(Status::unresolvable(error.to_string()))
        }
        Err(error) if error.is_unusable_pool() && allocator.features.has(Behavior::AllDevicesRejectsNode) => {
            Err(Status::unresolvable(error.to_string()))
        }
        Err(error) => Err(Status::error(error)),
    }
}
