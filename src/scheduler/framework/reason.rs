//! The typed reasons of a status.
//!
//! The message of a reason must match kube-scheduler, and differs between releases. Its code does not, so analyses
//! and reports read the code and never the message.

use std::borrow::{Borrow, Cow};
use std::cmp::Ordering;
use std::fmt;

use schedscope_api::Str;

use super::resource::names as resources;
use crate::config::plugin_names as plugins;

macro_rules! reason_codes {
    ($($code:ident = $name:literal: $meaning:literal,)+) => {
        /// The closed list of reasons. The names are published in JSON output, and never change.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum ReasonCode {
            $(#[doc = $meaning] $code,)+
        }

        impl ReasonCode {
            /// Every code, in the order of the documentation.
            pub const ALL: &[Self] = &[$(Self::$code),+];

            /// Returns the published name.
            pub const fn as_str(self) -> &'static str {
                match self {
                    $(Self::$code => $name,)+
                }
            }

            /// Returns the description in the documentation.
            pub const fn meaning(self) -> &'static str {
                match self {
                    $(Self::$code => $meaning,)+
                }
            }
        }
    };
}

reason_codes! {
    InsufficientCpu = "insufficient-cpu": "the node has insufficient free cpu",
    InsufficientMemory = "insufficient-memory": "the node has insufficient free memory",
    InsufficientEphemeralStorage = "insufficient-ephemeral-storage": "the node has insufficient free ephemeral storage",
    TooManyPods = "too-many-pods": "the node has reached its pod limit",
    InsufficientExtendedResource = "insufficient-extended-resource": "the node has insufficient extended resources or huge pages",
    ResourcesOther = "resources-other": "any other NodeResourcesFit reason",
    UntoleratedTaint = "untolerated-taint": "the node has a taint that the pod does not tolerate",
    NodeCordoned = "node-cordoned": "the node is cordoned",
    WrongNodeName = "wrong-node-name": "the pod's nodeName is a different node",
    HostPortTaken = "host-port-taken": "a requested host port is in use on the node",
    AddedAffinityMismatch = "added-affinity-mismatch": "the node does not match the profile's node affinity",
    AffinityConflict = "affinity-conflict": "the pod's node affinity terms conflict",
    NodeAffinityMismatch = "node-affinity-mismatch": "the node does not match the pod's node selector or required node affinity",
    SpreadLabelMissing = "spread-label-missing": "the node has no label for a topology key of the pod's spread constraints",
    SpreadSkew = "spread-skew": "the pod would make the skew of a spread constraint too large",
    SpreadOther = "spread-other": "any other PodTopologySpread reason",
    ExistingPodsAntiAffinity = "existing-pods-anti-affinity": "a pod in the node's domain has anti-affinity to this one",
    PodAntiAffinity = "pod-anti-affinity": "the pod has anti-affinity to a pod in the node's domain",
    PodAffinity = "pod-affinity": "no pod in the node's domain matches the pod's affinity",
    InterPodAffinityOther = "inter-pod-affinity-other": "any other InterPodAffinity reason",
    VolumeNodeConflict = "volume-node-conflict": "a bound volume cannot be used on the node",
    NoVolumeToBind = "no-volume-to-bind": "no volume can be bound or provisioned for a claim on the node",
    NotEnoughStorage = "not-enough-storage": "the node has insufficient storage capacity",
    VolumeMissing = "volume-missing": "a claim is bound to a volume that does not exist",
    ClaimUnboundImmediate = "claim-unbound-immediate": "a claim that binds immediately is not bound yet",
    VolumeClaimMissing = "volume-claim-missing": "a claim of the pod does not exist",
    VolumeBindingOther = "volume-binding-other": "any other VolumeBinding reason",
    ReadWriteOncePodInUse = "read-write-once-pod-in-use": "a ReadWriteOncePod claim is in use by another pod",
    DiskConflict = "disk-conflict": "a disk is in use on the node by another pod",
    VolumeRestrictionsOther = "volume-restrictions-other": "any other VolumeRestrictions reason",
    VolumeZoneConflict = "volume-zone-conflict": "a bound volume is in another zone",
    VolumeZoneOther = "volume-zone-other": "any other VolumeZone reason",
    TooManyVolumes = "too-many-volumes": "the node has reached a driver's volume limit",
    VolumeLimitsOther = "volume-limits-other": "any other NodeVolumeLimits reason",
    DevicesUnavailable = "devices-unavailable": "the node has no free devices for the pod's claims",
    DeviceClassMissing = "device-class-missing": "a requested DeviceClass does not exist",
    InsufficientNodeAllocatableDevices = "insufficient-node-allocatable-devices": "the node has insufficient resources once devices are counted",
    ResourceClaimNotReady = "resource-claim-not-ready": "a claim cannot be used in its current state",
    DevicesOther = "devices-other": "any other DynamicResources reason",
    FeaturesMissing = "features-missing": "the node does not declare a feature that the pod needs",
    ResizePreemptionDisabled = "resize-preemption-disabled": "the node does not allow preemption for a resize",
    SchedulingGate = "scheduling-gate": "the pod has scheduling gates",
    GangQuorum = "gang-quorum": "the pod's group has too few members",
    GangOther = "gang-other": "the pod is blocked by its group",
    PreemptionUnderWay = "preemption-under-way": "preemption for the pod is in progress",
    Extender = "extender": "an extender rejected or omitted the node",
    ExcludedByPreFilter = "excluded-by-pre-filter": "a PreFilter plugin excluded the node",
    Custom = "custom": "an out-of-tree plugin rejected the node",
}

impl ReasonCode {
    /// Returns the code for a reason that is only a message, such as an error or the reason of an out-of-tree plugin.
    fn default_for(plugin: &str) -> Self {
        match plugin {
            plugins::NODE_RESOURCES_FIT => Self::ResourcesOther,
            plugins::TAINT_TOLERATION => Self::UntoleratedTaint,
            plugins::NODE_UNSCHEDULABLE => Self::NodeCordoned,
            plugins::NODE_NAME => Self::WrongNodeName,
            plugins::NODE_PORTS => Self::HostPortTaken,
            plugins::POD_TOPOLOGY_SPREAD => Self::SpreadOther,
            plugins::INTER_POD_AFFINITY => Self::InterPodAffinityOther,
            plugins::VOLUME_BINDING => Self::VolumeBindingOther,
            plugins::VOLUME_RESTRICTIONS => Self::VolumeRestrictionsOther,
            plugins::VOLUME_ZONE => Self::VolumeZoneOther,
            plugins::NODE_VOLUME_LIMITS => Self::VolumeLimitsOther,
            plugins::DYNAMIC_RESOURCES => Self::DevicesOther,
            plugins::NODE_DECLARED_FEATURES => Self::FeaturesMissing,
            plugins::DEFERRED_POD_SCHEDULING => Self::ResizePreemptionDisabled,
            plugins::SCHEDULING_GATES => Self::SchedulingGate,
            plugins::GANG_SCHEDULING => Self::GangOther,
            plugins::DEFAULT_PREEMPTION => Self::PreemptionUnderWay,
            "Extender" => Self::Extender,
            _ => Self::Custom,
        }
    }
}

/// One reason of a [`Status`](super::Status). Any string converts into a reason.
///
/// Reasons are compared by their messages, which is all that Events and snapshots contain.
#[derive(Clone, Debug, Default)]
pub struct Reason {
    message: Cow<'static, str>,
    code: Option<ReasonCode>,
    resource: Option<Str>,
}

impl Reason {
    /// Creates a reason with a constant message.
    pub(crate) const fn fixed(code: ReasonCode, message: &'static str) -> Self {
        Self { message: Cow::Borrowed(message), code: Some(code), resource: None }
    }

    pub(crate) const fn new(code: ReasonCode, message: String) -> Self {
        Self { message: Cow::Owned(message), code: Some(code), resource: None }
    }

    /// Creates the reason for a node that has too little of a resource free, or has reached its pod limit.
    pub fn insufficient(resource: &str) -> Self {
        let code = match resource {
            resources::PODS => return Self::fixed(ReasonCode::TooManyPods, "Too many pods"),
            resources::CPU => ReasonCode::InsufficientCpu,
            resources::MEMORY => ReasonCode::InsufficientMemory,
            resources::EPHEMERAL_STORAGE => ReasonCode::InsufficientEphemeralStorage,
            _ => ReasonCode::InsufficientExtendedResource,
        };
        Self::insufficient_with_code(code, resource)
    }

    pub(crate) fn insufficient_with_code(code: ReasonCode, resource: &str) -> Self {
        let message = Cow::Owned(["Insufficient ", resource].concat());
        Self { message, code: Some(code), resource: Some(resource.into()) }
    }

    /// Creates the reason for a node outside the sets that these plugins returned from PreFilter.
    pub fn excluded_by(plugins: &[&str]) -> Self {
        let message = format!("node(s) didn't satisfy plugin(s) [{}]", plugins.join(" "));
        Self::new(ReasonCode::ExcludedByPreFilter, message)
    }

    /// Returns the code of the reason, which `plugin` returned.
    pub fn code(&self, plugin: &str) -> ReasonCode {
        self.code.unwrap_or_else(|| ReasonCode::default_for(plugin))
    }

    /// Returns the resource that is insufficient. The pod limit is not a resource.
    pub const fn resource(&self) -> Option<&Str> {
        self.resource.as_ref()
    }

    /// Returns the message.
    pub fn as_str(&self) -> &str {
        &self.message
    }

    /// Returns the message without the words that most messages start with, for example `untolerated taint(s)`.
    pub fn abbreviated(&self) -> &str {
        let rest = self.as_str().strip_prefix("node(s) ").unwrap_or(self.as_str());
        rest.strip_prefix("had ").or_else(|| rest.strip_prefix("were ")).unwrap_or(rest)
    }
}

impl From<String> for Reason {
    fn from(message: String) -> Self {
        Self { message: Cow::Owned(message), code: None, resource: None }
    }
}

impl From<&str> for Reason {
    fn from(message: &str) -> Self {
        Self::from(message.to_owned())
    }
}

impl From<&String> for Reason {
    fn from(message: &String) -> Self {
        Self::from(message.clone())
    }
}

impl Borrow<str> for Reason {
    fn borrow(&self) -> &str {
        self.as_str()
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

impl PartialEq for Reason {
    fn eq(&self, other: &Self) -> bool {
        self.message == other.message
    }
}

impl Eq for Reason {}

impl PartialOrd for Reason {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Reason {
    fn cmp(&self, other: &Self) -> Ordering {
        self.as_str().cmp(other.as_str())
    }
}

impl std::hash::Hash for Reason {
    fn hash<H: std::hash::Hasher>(&self, state: &mut H) {
        std::hash::Hash::hash(self.as_str(), state);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shortage_has_the_code_of_its_resource_and_the_message_of_kube_scheduler() {
        for (resource, code, message) in [
            ("cpu", ReasonCode::InsufficientCpu, "Insufficient cpu"),
            ("nvidia.com/gpu", ReasonCode::InsufficientExtendedResource, "Insufficient nvidia.com/gpu"),
            ("pods", ReasonCode::TooManyPods, "Too many pods"),
        ] {
            let reason = Reason::insufficient(resource);
            assert_eq!((reason.code("NodeResourcesFit"), reason.as_str()), (code, message));
        }
    }

    #[test]
    fn message_does_not_affect_the_code() {
        let reason = Reason::from("Insufficient cpu");
        assert_eq!(reason.code("CheckLicense"), ReasonCode::Custom);
        assert_eq!(reason.code("Extender"), ReasonCode::Extender);
        assert_eq!(reason.code("NodeResourcesFit"), ReasonCode::ResourcesOther);
        assert_eq!(reason.resource(), None);
    }
}
