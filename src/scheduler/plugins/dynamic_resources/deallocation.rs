//! PostFilter: deallocates a claim whose allocation makes the pod unschedulable.
//!
//! Follows `PostFilter` of `dynamicresources.go`. Upstream picks an arbitrary claim among those that were
//! unavailable on some node; this implementation picks the first.

use std::collections::BTreeSet;

use super::DynamicResources;
use super::filtering::{NOT_AVAILABLE, unavailable_claims};
use super::pod_claims::is_in_memory;
use super::reservation::deletion;
use super::state::{StateData, read};
use crate::config::Behavior;
use crate::framework::api_write::ApiFailureReason;
use crate::framework::{
    ApiWrite, Code, CycleState, Handle, NodeToStatus, Plugin, PodInfo, PostFilterPlugin, PostFilterResult,
    Status, WriteVerb,
};
use schedscope_api::objects::{Pod, ResourceClaim};

impl PostFilterPlugin for DynamicResources {
    fn post_filter(
        &self,
        handle: &Handle<'_>,
        state: &mut CycleState,
        pod: &PodInfo,
        node_to_status: &NodeToStatus,
    ) -> (Option<PostFilterResult>, Status) {
        let status = match read(state) {
            _ if !self.is_enabled() => nothing_deallocated(self, "plugin disabled"),
            Ok(data) => deallocate_claims(self, handle, data, &pod.pod, node_to_status),
            Err(status) => status,
        };
        (None, status)
    }

    fn may_write(&self, state: &CycleState) -> bool {
        read(state).is_ok_and(|data| !data.claims.is_empty())
    }
}

/// Returns the status for a PostFilter without effect, with `reason` in the releases that report one.
fn nothing_deallocated(plugin: &DynamicResources, reason: &'static str) -> Status {
    if plugin.gates.has(Behavior::QuietDeallocation) {
        Status::bare(Code::Unschedulable)
    } else {
        Status::unschedulable(reason)
    }
}

fn deallocate_claims(
    plugin: &DynamicResources,
    handle: &Handle<'_>,
    data: &StateData,
    pod: &Pod,
    node_to_status: &NodeToStatus,
) -> Status {
    if data.claims.is_empty() {
        return nothing_deallocated(plugin, "no new claims to deallocate");
    }

    let stale = data.extended_claim().map(|entry| &entry.claim).filter(|claim| !is_in_memory(claim));
    for index in unavailable_anywhere(plugin, handle, data, node_to_status) {
        let named = data.claims.get(index).filter(|entry| !entry.is_extended).map(|entry| &entry.claim);
        let Some(claim) = named.filter(|claim| can_be_deallocated(claim, pod)) else {
            continue;
        };

        let mut claim = ResourceClaim::clone(claim);
        claim.status = Default::default();
        return match handle.write(ApiWrite { verb: WriteVerb::UpdateStatus, object: claim.into() }) {
            Some(Err(failure)) => Status::error(failure),
            Some(Ok(_)) | None => Status::unschedulable("deallocation of ResourceClaim completed"),
        };
    }

    let Some(stale) = stale else { return nothing_deallocated(plugin, "still not schedulable") };
    for (verb, claim) in deletion(stale) {
        let key = claim.metadata.key();
        match handle.write(ApiWrite { verb, object: claim.into() }) {
            None => break,
            Some(Ok(_)) => {}
            Some(Err(failure)) if verb == WriteVerb::Update => {
                return Status::error(format!(
                    "update resourceclaim {}/{}: {failure}",
                    key.namespace, key.name
                ));
            }
            Some(Err(failure))
                if failure.reason == ApiFailureReason::NotFound
                    && plugin.gates.has(Behavior::ClaimLifecycleFixes) => {}
            Some(Err(failure)) => return Status::error(failure),
        }
    }
    Status::unschedulable("deletion of ResourceClaim completed")
}

/// Returns the indexes of the claims that were unavailable on at least one filtered node.
fn unavailable_anywhere(
    plugin: &DynamicResources,
    handle: &Handle<'_>,
    data: &StateData,
    node_to_status: &NodeToStatus,
) -> BTreeSet<usize> {
    let is_ours =
        |status: &Status| status.plugin() == plugin.name() && status.reasons().contains(&NOT_AVAILABLE);
    let nodes = node_to_status.iter().filter(|(_, status)| is_ours(status));
    let nodes = nodes.filter_map(|(name, _)| handle.snapshot.get(name)?.node());
    nodes.flat_map(|node| unavailable_claims(plugin, data, node, handle.now)).collect()
}

/// Whether the claim is unreserved or reserved only for this pod.
fn can_be_deallocated(claim: &ResourceClaim, pod: &Pod) -> bool {
    match claim.status.reserved_for.as_slice() {
        [] => true,
        [consumer] => consumer.uid == *pod.uid(),
        _ => false,
    }
}
