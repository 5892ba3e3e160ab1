//! The RBAC permission that each kind requires, and the consequences of lacking it.
//!
//! These rules cover reading only. `deploy/` contains all of them, plus the rules for writing.

use schedscope_api::Kind;

/// Returns the RBAC rule for reading a kind, formatted as in a ClusterRole.
pub fn rule(kind: Kind) -> String {
    let group = kind.api_version().split_once('/').map_or("", |(group, _)| group);
    format!(
        "- apiGroups: [\"{group}\"]\n  resources: [\"{}\"]\n  verbs: [\"get\", \"list\", \"watch\"]",
        kind.resource()
    )
}

/// Describes what the scheduler cannot do without access to this kind.
pub const fn impact_if_forbidden(kind: Kind) -> &'static str {
    match kind {
        Kind::Pod => "No pods are visible: nothing can be predicted or scheduled.",
        Kind::Node => "No nodes are visible: every pod is unschedulable.",
        Kind::Namespace => {
            "Namespace selectors of pod affinity match no namespace; terms that name namespaces still work."
        }
        Kind::PriorityClass => "No impact: the priority is in the pod spec.",
        Kind::RuntimeClass => {
            "Simulated pods do not get the node selector, tolerations and overhead of their class."
        }
        Kind::LimitRange => "Simulated pods do not get default requests and limits.",
        Kind::ResourceQuota => "Simulated pods are not checked against quotas.",
        Kind::PodDisruptionBudget => "Preemption ignores PodDisruptionBudgets.",
        Kind::Service | Kind::ReplicationController | Kind::ReplicaSet | Kind::StatefulSet => {
            "Default topology spreading cannot group pods by this kind."
        }
        Kind::StorageClass => "Pods with unbound claims cannot be scheduled.",
        Kind::CSIDriver => {
            "Storage capacity is not checked, and volumes that migrate to CSI are not detected."
        }
        Kind::CSINode => "Volume limits of nodes are unknown and not enforced.",
        Kind::CSIStorageCapacity => "The storage capacity of CSI drivers is unknown.",
        Kind::PersistentVolume => "Pods with claims cannot be scheduled: their volumes are unknown.",
        Kind::PersistentVolumeClaim => "Pods with claims cannot be scheduled: each claim is missing.",
        Kind::VolumeAttachment => {
            "Volumes that are attached without a pod are not counted against the limits."
        }
        Kind::DeviceClass | Kind::ResourceClaim | Kind::ResourceSlice => {
            "Pods that claim devices cannot be scheduled, or not as in the cluster."
        }
        Kind::DeviceTaintRule => "Devices that a rule taints appear to be available.",
        Kind::ResourceClaimTemplate => {
            "No impact: claims are created from templates before a pod is scheduled."
        }
        Kind::PodGroup => "Pod groups are unknown.",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rule_names_group_and_resource_with_read_only_verbs() {
        assert_eq!(
            rule(Kind::CSINode),
            "- apiGroups: [\"storage.k8s.io\"]\n  resources: [\"csinodes\"]\n  verbs: [\"get\", \"list\", \"watch\"]"
        );
        assert!(rule(Kind::Pod).starts_with("- apiGroups: [\"\"]\n"));
    }
}

#[cfg(test)]
#[path = "tests/roles/mod.rs"]
mod role_tests;
