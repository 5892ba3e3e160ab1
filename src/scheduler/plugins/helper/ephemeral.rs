//! Helpers for the PVCs of generic ephemeral volumes.
//!
//! Follows `k8s.io/component-helpers/storage/ephemeral`.

use schedscope_api::NamespacedName;
use schedscope_api::objects::{PersistentVolumeClaim, Pod};

/// Returns the name of the PVC created for a pod's ephemeral volume (`VolumeClaimName`).
pub fn claim_name(pod: &Pod, volume_name: &str) -> String {
    format!("{}-{volume_name}", pod.metadata.name)
}

/// The error for an ephemeral volume's PVC that was created for another pod.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("PVC {}/{} was not created for pod {}/{} (pod is not owner)", .claim.namespace, .claim.name, .pod.namespace, .pod.name)]
pub struct NotOwner {
    claim: NamespacedName,
    pod: NamespacedName,
}

/// Checks that the PVC was created for this pod (`VolumeIsForPod`).
///
/// # Errors
/// Returns an error if the pod is not the PVC's controller or the namespaces differ.
pub fn check_is_for_pod(pod: &Pod, claim: &PersistentVolumeClaim) -> Result<(), NotOwner> {
    let is_owner = claim.metadata.controller().is_some_and(|owner| owner.uid.as_str() == &*pod.metadata.uid);
    if claim.metadata.namespace == pod.metadata.namespace && is_owner {
        return Ok(());
    }
    Err(NotOwner { claim: claim.key(), pod: pod.key() })
}
