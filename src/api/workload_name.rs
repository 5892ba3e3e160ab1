//! Names the workload of a pod without reading other objects.

use std::fmt;

use crate::objects::Pod;
use crate::{NamespacedName, Str};

/// A top-level controller, or a pod without one. `Display` gives kubectl's short form, such as `deploy/web`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct WorkloadName {
    /// The kind, such as `Deployment` or `Pod`.
    pub kind: Str,
    /// The namespace and name.
    pub key: NamespacedName,
}

impl WorkloadName {
    /// Names a workload in the namespace of `pod`.
    pub fn beside(pod: &Pod, kind: &str, name: &str) -> Self {
        Self { kind: kind.into(), key: NamespacedName::new(pod.metadata.namespace.clone(), name) }
    }
}

impl fmt::Display for WorkloadName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = match &*self.kind {
            "Deployment" => "deploy",
            "StatefulSet" => "sts",
            "DaemonSet" => "ds",
            "ReplicaSet" => "rs",
            "ReplicationController" => "rc",
            "Service" => "svc",
            "PodDisruptionBudget" => "pdb",
            other => other,
        };
        write!(f, "{}/{}", kind.to_lowercase(), self.key.name)
    }
}

/// Returns the workload of a pod as far as the pod alone shows it: a ReplicaSet is named after its owner.
pub fn apparent_owner(pod: &Pod) -> WorkloadName {
    let (kind, name) = controller_of(pod);

    for (label, owner_kind) in
        [("pod-template-hash", "Deployment"), ("rollouts-pod-template-hash", "Rollout")]
    {
        if kind == "ReplicaSet"
            && let Some(hash) = pod.metadata.labels.get(label)
            && let Some(owner) = name.strip_suffix(&**hash).and_then(|rest| rest.strip_suffix('-'))
        {
            return WorkloadName::beside(pod, owner_kind, owner);
        }
    }
    WorkloadName::beside(pod, kind, name)
}

/// Returns the kind and name of a pod's direct controller, or of the pod if it has none or is a static pod.
pub fn controller_of(pod: &Pod) -> (&str, &str) {
    match pod.metadata.controller().filter(|owner| owner.kind != "Node") {
        Some(owner) => (&owner.kind, &owner.name),
        None => ("Pod", &pod.metadata.name),
    }
}
