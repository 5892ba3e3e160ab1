//! Reserve and Unreserve: track the selected node's allocations as in flight, so that other pods cannot use
//! the devices.

use std::sync::Arc;

use super::pod_claims::{is_in_memory, is_reserved_for};
use super::state::{PodClaim, read, read_mut};
use super::{DynamicResources, FINALIZER};
use crate::config::Behavior;
use crate::framework::{
    ApiWrite, CycleState, Handle, HandleRequest, PodInfo, ReservePlugin, Status, WriteVerb,
};
use crate::plugins::helper::devices::DeviceState;
use crate::plugins::names;
use schedscope_api::objects::{Pod, ResourceClaim};
use schedscope_api::{NamespacedName, Object, Str, Uid};

impl ReservePlugin for DynamicResources {
    fn reserve(&self, handle: &Handle<'_>, state: &mut CycleState, _: &PodInfo, node_name: &Str) -> Status {
        reserve(handle, state, node_name).err().unwrap_or_default()
    }

    fn unreserve(&self, handle: &Handle<'_>, state: &mut CycleState, pod: &PodInfo, node_name: &Str) {
        if read(state).is_ok_and(|data| data.claims.is_empty()) {
            return;
        }
        let Ok(data) = read_mut(state) else { return };

        for claim in data.named_claims() {
            release_in_flight(handle, &claim.metadata.uid, &claim.metadata.key());
            if claim.status.allocation.is_some() && is_reserved_for(&pod.pod, claim) {
                write(handle, &pod.pod, WriteVerb::RemoveReservation, reservation_of(&pod.pod, claim));
            }
        }

        if let Some(PodClaim { claim: extended_claim, in_flight_uid, .. }) = data.extended_claim() {
            release_in_flight(handle, in_flight_uid, &extended_claim.metadata.key());
            if !is_in_memory(extended_claim) {
                for (verb, claim) in deletion(extended_claim) {
                    write(handle, &pod.pod, verb, claim);
                }
            }
        }

        let has_statuses = || data.nodes.get(node_name).is_some_and(|on_node| !on_node.statuses.is_empty());
        if self.node_allocatable && has_statuses() {
            let mut cleared = super::binding::latest_pod(handle, &pod.pod);
            cleared.status.node_allocatable_resource_claim_statuses.clear();
            write(handle, &pod.pod, WriteVerb::PatchStatus, cleared);
        }
    }
}

fn write(handle: &Handle<'_>, pod: &Pod, verb: WriteVerb, object: impl Into<Object>) {
    let write = ApiWrite { verb, object: object.into() };
    handle.request(HandleRequest::Write { pod: pod.uid().clone(), plugin: names::DYNAMIC_RESOURCES, write });
}

fn reserve(handle: &Handle<'_>, state: &mut CycleState, node_name: &Str) -> Result<(), Status> {
    if read(state)?.claims.iter().all(PodClaim::is_allocated) {
        return Ok(());
    }

    let pod_group_cycle = state.pod_group_cycle;
    let data = read_mut(state)?;
    let on_node = data.nodes.get(node_name).unwrap_or_default();
    let mut results = on_node.results.iter();

    for entry in data.claims.iter_mut().filter(|entry| !entry.is_allocated()) {
        let allocation = match results.next() {
            Some(allocation) => allocation,
            // Device plugins provide the extended resources on this node.
            None if entry.is_extended => {
                entry.reserved = None;
                continue;
            }
            None => return Err(Status::error("claim allocation not found for node")),
        };

        let mut claim = match &on_node.extended_claim {
            Some(extended) if entry.is_extended => ResourceClaim::clone(extended),
            _ => ResourceClaim::clone(&entry.claim),
        };
        add_finalizer(&mut claim);
        claim.status.allocation = Some(allocation.clone());

        entry.reserved = Some(allocation.clone());
        handle.change_state(|devices: &mut DeviceState| {
            devices.claims.add_in_flight(entry.in_flight_uid.clone(), Arc::new(claim), pod_group_cycle);
        });
    }
    Ok(())
}

/// Returns the claims of a pod after Reserve, each with the devices that PreBind will allocate, as `driver/pool/device`.
pub(crate) fn reserved_devices(state: &CycleState) -> Vec<(NamespacedName, Vec<String>)> {
    let claims = read(state).into_iter().flat_map(|data| &data.claims);
    let with_devices = |entry: &PodClaim| {
        let results = entry.reserved.iter().flat_map(|allocation| &allocation.devices.results);
        let devices = results.map(|result| format!("{}/{}/{}", result.driver, result.pool, result.device));
        (entry.claim.metadata.key(), devices.collect())
    };
    claims.filter(|entry| !entry.is_extended || entry.reserved.is_some()).map(with_devices).collect()
}

/// Adds the delete-protection finalizer. Returns false if the claim already has it.
pub(super) fn add_finalizer(claim: &mut ResourceClaim) -> bool {
    let is_new = !claim.metadata.finalizers.iter().any(|finalizer| finalizer.as_ref() == FINALIZER);
    if is_new {
        claim.metadata.finalizers.push(Str::from(FINALIZER));
    }
    is_new
}

/// Removes a claim's in-flight allocation, unless other pods share it. Older releases also restore the claim in
/// the assume cache.
fn release_in_flight(handle: &Handle<'_>, uid: &Uid, key: &NamespacedName) {
    let restored = handle.change_state(|devices: &mut DeviceState| {
        let is_removed = devices.claims.remove_in_flight(uid, false);
        if !is_removed || devices.gates.has(Behavior::UnreserveKeepsAllocation) {
            return None;
        }
        devices.claims.restore(handle.objects, key)
    });
    if let Some(change) = restored.flatten() {
        handle.request(HandleRequest::NotifyQueue(change));
    }
}

/// Returns the claim with only the pod in `reservedFor`.
fn reservation_of(pod: &Pod, claim: &ResourceClaim) -> ResourceClaim {
    let mut claim = claim.clone();
    claim.status.reserved_for.retain(|consumer| consumer.uid == *pod.uid());
    claim.metadata.resource_version.clear();
    claim
}

/// Returns the writes that delete a claim for extended resources: remove the finalizer, then delete. The
/// resource version is cleared because the claim has no other writer.
pub(super) fn deletion(claim: &ResourceClaim) -> [(WriteVerb, ResourceClaim); 2] {
    let mut claim = claim.clone();
    claim.metadata.resource_version.clear();
    claim.metadata.finalizers.retain(|finalizer| finalizer.as_ref() != FINALIZER);
    [(WriteVerb::Update, claim.clone()), (WriteVerb::Delete, claim)]
}
