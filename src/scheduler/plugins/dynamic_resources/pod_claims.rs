//! Resolves the ResourceClaims that a pod refers to (KEP-4381).
//!
//! Claims of pod groups (the DRAWorkloadResourceClaims feature gate, off by default) are not supported.

use std::sync::Arc;

use crate::config::Behavior;
use crate::framework::{Handle, Reason, ReasonCode, Status};
use crate::plugins::helper::devices::DeviceState;
use schedscope_api::objects::{Pod, PodResourceClaim, ResourceClaim, ResourceClaimConsumerReference};
use schedscope_api::{NamespacedName, ObjectStore, Str};

/// The placeholder name of the claim for extended resources before it is created in the API.
pub(super) const PLACEHOLDER_CLAIM_NAME: &str = "<extended-resources>";

/// The reason why a claim of a pod cannot be used. The messages match kube-scheduler.
#[derive(Debug, thiserror::Error)]
pub(super) enum ClaimError {
    #[error("pod \"{}/{}\", spec.resourceClaim {claim:?}: none of the supported fields are set", .pod.namespace, .pod.name)]
    NoSource { pod: NamespacedName, claim: String },
    #[error("pod \"{}/{}\": ResourceClaim not created yet", .pod.namespace, .pod.name)]
    NotCreated { pod: NamespacedName },
    #[error("could not find ResourceClaim \"{}/{}\"", .claim.namespace, .claim.name)]
    NotFound { claim: NamespacedName },
    #[error("resourceclaim {0:?} is being deleted")]
    Deleting(Str),
    /// `noun` is `Pod` or `pod`.
    #[error("ResourceClaim {}/{} was not created for {noun} {}/{} ({noun} is not owner)", .claim.namespace, .claim.name, .pod.namespace, .pod.name)]
    NotOwner { claim: NamespacedName, pod: NamespacedName, noun: &'static str },
}

/// Returns the rejection for a claim that cannot be used in its current state.
pub(super) fn claim_not_ready(message: impl std::fmt::Display) -> Status {
    Status::unresolvable(Reason::new(ReasonCode::ResourceClaimNotReady, message.to_string()))
}

/// Whether the claim exists only in memory.
pub(super) fn is_in_memory(claim: &ResourceClaim) -> bool {
    claim.metadata.name.as_ref() == PLACEHOLDER_CLAIM_NAME
}

/// Returns the name of the referenced claim and whether it was generated from a template, or `None` if no
/// claim is needed.
fn claim_name<'a>(pod: &'a Pod, claim: &'a PodResourceClaim) -> Result<Option<(&'a str, bool)>, ClaimError> {
    if let Some(claim) = &claim.resource_claim_name {
        return Ok(Some((claim, false)));
    }
    if claim.resource_claim_template_name.is_none() {
        return Err(ClaimError::NoSource { pod: pod.key(), claim: claim.name.clone() });
    }
    let mut statuses = pod.status.resource_claim_statuses.iter();
    match statuses.find(|status| status.name == claim.name) {
        Some(status) => Ok(status.resource_claim_name.as_deref().map(|name| (name, true))),
        None => Err(ClaimError::NotCreated { pod: pod.key() }),
    }
}

/// A claim of a pod, with the name by which its containers reference it.
pub(super) type NamedClaim<'a> = (&'a str, Arc<ResourceClaim>);

/// Returns the claims that a pod references.
///
/// # Errors
/// Returns an error for the first claim that is missing, being deleted, or generated for another
/// pod.
pub(super) fn pod_claims<'a>(
    devices: &DeviceState,
    objects: &ObjectStore,
    pod: &'a Pod,
) -> Result<Vec<NamedClaim<'a>>, ClaimError> {
    let mut found = Vec::with_capacity(pod.spec.resource_claims.len());
    for named in &pod.spec.resource_claims {
        let Some((name, is_generated)) = claim_name(pod, named)? else { continue };
        let key = NamespacedName { namespace: pod.metadata.namespace.clone(), name: Str::from(name) };
        let Some(claim) = devices.claims.get(objects, &key) else {
            return Err(ClaimError::NotFound { claim: key });
        };
        if claim.metadata.deletion_timestamp.is_some() {
            return Err(ClaimError::Deleting(key.name));
        }

        let is_owner = || {
            let controller = claim.metadata.controller();
            controller.is_some_and(|owner| owner.uid == pod.uid().as_ref())
        };
        if is_generated && !is_owner() {
            let noun = if devices.gates.has(Behavior::ClaimOwnerMessage) { "Pod" } else { "pod" };
            return Err(ClaimError::NotOwner { claim: key, pod: pod.key(), noun });
        }

        found.push((named.name.as_str(), Arc::clone(claim)));
    }
    Ok(found)
}

/// Returns the claims that a pod references, from the scheduler's claim cache.
pub(super) fn claims_of<'a>(handle: &Handle<'_>, pod: &'a Pod) -> Result<Vec<NamedClaim<'a>>, ClaimError> {
    let found = handle.state(|devices: &DeviceState| pod_claims(devices, handle.objects, pod));
    found.unwrap_or_else(|| Ok(Vec::new()))
}

/// Whether the claim is already reserved for the pod.
pub(super) fn is_reserved_for(pod: &Pod, claim: &ResourceClaim) -> bool {
    claim.status.reserved_for.iter().any(|consumer| consumer.uid == *pod.uid())
}

/// Returns the `reservedFor` entry for the pod.
pub(super) fn consumer(pod: &Pod) -> ResourceClaimConsumerReference {
    ResourceClaimConsumerReference {
        api_group: Str::from(""),
        resource: Str::from("pods"),
        name: pod.metadata.name.clone(),
        uid: pod.uid().clone(),
    }
}
