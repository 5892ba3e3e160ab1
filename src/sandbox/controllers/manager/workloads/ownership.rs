//! How an object names its controller, and the revision of the controller's template that it has.

use std::borrow::Cow;
use std::sync::Arc;

use schedscope_api::objects::{ObjectMeta, Pod};
use schedscope_api::workloads::WorkloadKind;
use schedscope_api::{NamespacedName, Uid};

use crate::controllers::pod_index::PodIndex;
use crate::store::SandboxApi;

/// Label on the pods and ReplicaSets of a Deployment.
pub(super) const TEMPLATE_HASH: &str = "pod-template-hash";
/// The equivalent of [`TEMPLATE_HASH`] for an Argo Rollout.
pub(super) const ROLLOUT_HASH: &str = "rollouts-pod-template-hash";
/// Label on the pods of a DaemonSet, with the generation of their template.
pub(super) const TEMPLATE_GENERATION: &str = "pod-template-generation";
/// Label on the pods of a StatefulSet or DaemonSet.
pub(super) const REVISION_HASH: &str = "controller-revision-hash";

/// The kind, namespace and name of a workload.
pub(crate) type WorkloadKey = (WorkloadKind, NamespacedName);

/// Returns the key of the workload that an object's controller reference names, whether or not it exists.
pub(crate) fn controller_key(metadata: &ObjectMeta) -> Option<WorkloadKey> {
    let owner = metadata.controller()?;
    Some((
        WorkloadKind::of_owner(owner),
        NamespacedName::new(metadata.namespace.clone(), owner.name.as_str()),
    ))
}

/// Returns the UID of an object's controller. A handwritten reference without one gets the generated UID.
pub(super) fn controller_uid(metadata: &ObjectMeta) -> Option<Cow<'_, str>> {
    match metadata.controller()?.uid.as_str() {
        "" => controller_key(metadata).map(|key| generated_uid(&key).into()),
        uid => Some(uid.into()),
    }
}

/// Iterates over the pods of the controller with this UID, sorted by name.
pub(super) fn owned_pods<'a>(
    api: &'a SandboxApi,
    index: &'a PodIndex,
    uid: &'a Uid,
) -> impl Iterator<Item = &'a Arc<Pod>> {
    index.pods(api, uid).filter(|pod| controller_uid(&pod.metadata).is_some_and(|owner| *owner == **uid))
}

pub(super) fn generated_uid((kind, key): &WorkloadKey) -> String {
    format!("{}/{}/{}", kind.as_str().to_lowercase(), key.namespace, key.name)
}

/// Parses the ordinal at the end of the name of a StatefulSet's pod.
pub(super) fn ordinal(set: &str, pod: &str) -> Option<i32> {
    pod.strip_prefix(set)?.strip_prefix('-')?.parse().ok()
}
