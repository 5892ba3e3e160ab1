//! The features of a pod that the cluster's scheduler may honor, and the simulated one does not.

use schedscope_api::inventory::{Inventory, UnusedSetting};
use schedscope_api::objects::Pod;
use schedscope_sandbox::Sandbox;
use schedscope_scheduler::config::Gate;

/// A part of the API whose effect on scheduling depends on feature gates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Feature {
    /// Gang scheduling (KEP-4671).
    PodGroups,
    /// Dynamic Resource Allocation (KEP-4381).
    ResourceClaims,
}

impl Feature {
    /// Returns a feature that a pod uses, and that the simulation does not evaluate as the cluster does.
    pub(super) fn unsimulated(pod: &Pod, sandbox: &Sandbox) -> Option<Self> {
        let uses = [
            (Self::PodGroups, pod.spec.scheduling_group.is_some() || pod.spec.workload_ref.is_some()),
            (Self::ResourceClaims, !pod.spec.resource_claims.is_empty()),
        ];
        let mut used = uses.into_iter().filter(|(_, is_used)| *is_used).map(|(feature, _)| feature);
        used.find(|feature| feature.is_ignored(sandbox) || feature.has_other_gates(sandbox.inventory()))
    }

    /// Whether the simulation has the feature's gate disabled although it is probably meant to be enabled. An API
    /// server drops the fields of a disabled feature, so a pod from a cluster that has them shows that the gate is on.
    /// So does a handwritten PodGroup or DeviceClass.
    fn is_ignored(self, sandbox: &Sandbox) -> bool {
        let objects = sandbox.api().objects();
        let (gate, is_defined) = match self {
            Self::PodGroups => (Gate::GenericWorkload, !objects.pod_groups.is_empty()),
            Self::ResourceClaims => (Gate::DynamicResourceAllocation, !objects.device_classes.is_empty()),
        };
        !sandbox.scheduler().gates().is_enabled(gate) && (sandbox.inventory().is_snapshot || is_defined)
    }

    fn has_other_gates(self, inventory: &Inventory) -> bool {
        let parts_of_names: &[&str] = match self {
            Self::PodGroups => &["Gang", "PodGroup", "Workload"],
            Self::ResourceClaims => &["DRA", "DynamicResourceAllocation"],
        };
        inventory.unused_settings.iter().any(|setting| match setting {
            UnusedSetting::FeatureGates { gates, .. } | UnusedSetting::UnsupportedGates(gates) => {
                parts_of_names.iter().any(|part| gates.contains(part))
            }
            UnusedSetting::EmulatedVersion { .. } | UnusedSetting::ServerVersion(_) => false,
        })
    }

    /// Returns the value of `--feature-gates` that enables the feature in the releases that simulate it.
    pub(super) const fn usual_gates(self) -> &'static str {
        match self {
            Self::PodGroups => "GenericWorkload=true,GangScheduling=true",
            Self::ResourceClaims => "DynamicResourceAllocation=true",
        }
    }

    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::PodGroups => "pod groups",
            Self::ResourceClaims => "resource claims",
        }
    }
}
