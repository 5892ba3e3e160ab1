//! Devices that count against the node's own resources, such as CPU (KEP-5517, gate DRANodeAllocatableResources).

use std::collections::BTreeMap;

use super::binding::latest_pod;
use super::pod_claims::{claim_not_ready, claims_of};
use super::state::{StateData, read};
use crate::framework::pod_resources::pod_requests;
use crate::framework::{
    Code, CycleState, Handle, NodeInfo, Reason, ReasonCode, RequestOptions, Resource, Status,
};
use crate::plugins::helper::devices::DeviceSlices;
use schedscope_api::objects::{
    AllocationResult, Device, DeviceRequestAllocationResult, NodeAllocatableResourceClaimStatus, ObjectMeta,
    Pod, ResourceClaim, ResourceList,
};
use schedscope_api::{Str, Uid};

/// Returns the node-allocatable resources consumed by the devices that Filter found on a node. Empty if the
/// plugin did not run for that node (`ExtractPodNodeAllocatableResourceClaimStatus`).
pub fn node_allocatable_claim_statuses(
    state: &CycleState,
    node_name: &str,
) -> Vec<NodeAllocatableResourceClaimStatus> {
    let on_node = read(state).ok().and_then(|data| data.nodes.get(node_name));
    on_node.map(|allocation| allocation.statuses.clone()).unwrap_or_default()
}

/// Checks that no other pod on the node uses an allocated node-allocatable claim
/// (`validateNodeAllocatableDRAClaimSharing`).
///
/// # Errors
/// Returns a rejection if another pod uses the claim.
pub(super) fn check_sharing(pod: &Pod, node: &NodeInfo, claim: &ResourceClaim) -> Result<(), Status> {
    let name = &claim.metadata.name;
    let uses = |other: &Pod| {
        other.metadata.namespace == pod.metadata.namespace
            && other
                .status
                .node_allocatable_resource_claim_statuses
                .iter()
                .any(|status| status.resource_claim_name == *name)
    };
    let users: Vec<&Uid> =
        node.pods().iter().filter(|other| uses(&other.pod)).map(|other| other.uid()).collect();

    match users.as_slice() {
        [] => Ok(()),
        [user] if *user == pod.uid() => Ok(()),
        [_] => Err(claim_not_ready(format!(
            "node allocatable resource claim {name} is already used by another pod"
        ))),
        _ => Err(claim_not_ready(format!("node allocatable resource claim {name} shared by multiple pods"))),
    }
}

/// Returns the node resources consumed by a claim allocated in this cycle, or `None` if none of its devices
/// maps to a node resource.
fn consumption(
    slices: &DeviceSlices,
    claim: &ResourceClaim,
    allocation: &AllocationResult,
) -> Result<Option<ResourceList>, Status> {
    let results = &allocation.devices.results;
    let devices: Vec<Option<&Device>> = results.iter().map(|result| device_of(slices, result)).collect();
    if devices.iter().flatten().all(|device| device.node_allocatable_resource_mappings.is_empty()) {
        return Ok(None);
    }

    let mut total = ResourceList::new();
    for (result, device) in results.iter().zip(devices) {
        let name = &result.device;
        let pool = &result.pool;
        let error = |reason: String| {
            Status::error(format!("claim {}, device {name}: {reason}", claim.metadata.key()))
        };
        let device = device.ok_or_else(|| error(format!("device {name} not found in pool {pool}")))?;

        for (resource, mapping) in &device.node_allocatable_resource_mappings {
            let multiplier = mapping.allocation_multiplier;
            let amount = match mapping.capacity_key.as_deref().unwrap_or_default() {
                "" => Some(multiplier.unwrap_or_default()),
                key if result.consumed_capacity.is_empty() => {
                    return Err(error(format!(
                        "ConsumedCapacity is nil, but Capacity key '{key}' is set in NodeAllocatableResourceMappings for \
                         resource {resource}"
                    )));
                }
                key => result
                    .consumed_capacity
                    .get(key)
                    .map(|used| multiplier.map_or(*used, |by| used.multiplied(by))),
            };
            if let Some(amount) = amount {
                total.entry(resource.clone()).and_modify(|sum| *sum += amount).or_insert(amount);
            }
        }
    }
    Ok(Some(total))
}

/// Finds the device of an allocation result. Like kube-scheduler, matches by pool and device name and ignores
/// the driver.
fn device_of<'a>(slices: &'a DeviceSlices, result: &DeviceRequestAllocationResult) -> Option<&'a Device> {
    let pool = slices.iter().filter(|slice| slice.spec.pool.name == result.pool);
    pool.flat_map(|slice| &slice.spec.devices).find(|device| device.name == result.device)
}

/// Checks that the pod fits on the node together with the devices in `results`, and returns the statuses for the pod.
///
/// # Errors
/// Returns a status if a mapping is invalid, no container uses a claim, or the pod-level request or the node
/// is too small.
pub(super) fn check(
    handle: &Handle<'_>,
    slices: &DeviceSlices,
    pod: &Pod,
    node: &NodeInfo,
    data: &StateData,
    results: &[AllocationResult],
    pod_level: bool,
) -> Result<Vec<NodeAllocatableResourceClaimStatus>, Status> {
    let mut consumers: BTreeMap<&Str, (&Uid, ResourceList)> = BTreeMap::new();
    for (entry, allocation) in data.claims.iter().filter(|entry| !entry.is_allocated()).zip(results) {
        let ObjectMeta { name, uid, .. } = &entry.claim.metadata;
        if let Some(resources) = consumption(slices, &entry.claim, allocation)? {
            consumers.insert(name, (uid, resources));
        }
    }
    if consumers.is_empty() {
        return Ok(Vec::new());
    }

    let named = claims_of(handle, pod)
        .map_err(|error| Status::error(format!("processing pod resource claims: {error}")))?;
    let status = |(name, (uid, resources)): (&Str, (&Uid, ResourceList))| {
        let is_claim = |reference: &str| {
            named.iter().any(|(name, claim)| *name == reference && claim.metadata.uid == *uid)
        };
        let containers = pod.spec.init_containers.iter().chain(&pod.spec.containers);
        let references = containers.flat_map(|container| {
            container.resources.claims.iter().map(|claim| (&container.name, &claim.name))
        });
        let containers: Vec<Str> =
            references.filter(|(_, claim)| is_claim(claim)).map(|(name, _)| name.clone()).collect();

        if containers.is_empty() {
            return Err(claim_not_ready(format!(
                "claim {name}: node-allocatable resource claim not referenced by any container within the pod"
            )));
        }
        Ok(NodeAllocatableResourceClaimStatus { resource_claim_name: name.clone(), containers, resources })
    };

    let statuses = consumers.into_iter().filter(|(_, (_, resources))| !resources.is_empty()).map(status);
    let mut pod = pod.clone();
    pod.status.node_allocatable_resource_claim_statuses = statuses.collect::<Result<_, _>>()?;
    check_demand(&pod, node, pod_level)?;
    Ok(std::mem::take(&mut pod.status.node_allocatable_resource_claim_statuses))
}

/// Compares the requests of a pod, including its devices, with its pod-level requests and with the node.
fn check_demand(pod: &Pod, node: &NodeInfo, pod_level: bool) -> Result<(), Status> {
    let requests = |pod_level| {
        let options = RequestOptions { pod_level, device_claims: true, ..RequestOptions::CONTAINERS_ONLY };
        pod_requests(pod, options, None)
    };
    // Without pod-level requests the two lists are equal.
    let demand = requests(pod_level);
    let uncovered = requests(false)
        .into_iter()
        .find(|(name, needed)| demand.get(name).is_some_and(|limit| needed > limit));
    if let Some((name, _)) = uncovered {
        return Err(Status::unresolvable(format!(
            "pod level request for {name} is insufficient to cover the aggregated container and node-allocatable DRA requests"
        )));
    }

    let demand = Resource::from_list(&demand);
    let amount = |amounts: &Resource, name: &str| match name {
        "cpu" => amounts.milli_cpu,
        "memory" => amounts.memory,
        "ephemeral-storage" => amounts.ephemeral_storage,
        _ => amounts.scalar_resources.get(name).copied().unwrap_or(0),
    };
    let excess = |name: &str| amount(&demand, name).saturating_sub(amount(node.allocatable(), name));
    let native = ["cpu", "memory", "ephemeral-storage"].into_iter().filter(|name| amount(&demand, name) > 0);
    let huge_pages =
        demand.scalar_resources.keys().map(|name| &**name).filter(|name| name.starts_with("hugepages-"));
    let insufficient: Vec<&str> = native
        .chain(huge_pages)
        .filter(|name| excess(name).saturating_add(amount(node.requested(), name)) > 0)
        .collect();
    let code = match insufficient.iter().map(|name| excess(name)).max() {
        None => return Ok(()),
        // Preemption cannot free more than the node has.
        Some(1..) => Code::UnschedulableAndUnresolvable,
        Some(_) => Code::Unschedulable,
    };
    let reason =
        |name: &str| Reason::insufficient_with_code(ReasonCode::InsufficientNodeAllocatableDevices, name);
    Err(Status::with_reasons(code, insufficient.into_iter().map(reason).collect()))
}

/// Returns the pod with its node-allocatable claim statuses set.
///
/// # Errors
/// Returns an error if the pod was assumed with different statuses.
pub(super) fn status_patch(
    handle: &Handle<'_>,
    pod: &Pod,
    statuses: Vec<NodeAllocatableResourceClaimStatus>,
) -> Result<Pod, Status> {
    if pod.status.node_allocatable_resource_claim_statuses != statuses {
        return Err(Status::error("assumed pod status does not match calculated status to be patched"));
    }
    let mut patched = latest_pod(handle, pod);
    patched.status.node_allocatable_resource_claim_statuses = statuses;
    Ok(patched)
}
