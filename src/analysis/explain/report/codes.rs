//! Reason codes: a closed list that stays stable when plugin messages change.
//!
//! A code identifies a plugin and one of its reasons. `Custom` is used for out-of-tree plugins, and the
//! `Other` codes for unrecognized messages of in-tree plugins.

use MessagePattern::{Any, Exact, Prefix, Substring};

/// A pattern that matches a reason message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum MessagePattern {
    /// Matches exactly this text.
    Exact(&'static str),
    /// Matches this prefix.
    Prefix(&'static str),
    /// Matches this substring.
    Substring(&'static str),
    /// Matches any message.
    Any,
}

impl MessagePattern {
    fn matches(self, reason: &str) -> bool {
        match self {
            Self::Exact(text) => reason == text,
            Self::Prefix(text) => reason.starts_with(text),
            Self::Substring(text) => reason.contains(text),
            Self::Any => true,
        }
    }
}

/// A reason code and its meaning.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReasonCode {
    /// The code.
    pub code: &'static str,
    /// The plugin that reports the reason. Empty for the framework and for out-of-tree plugins.
    pub plugin: &'static str,
    /// The pattern that the message must match.
    pattern: MessagePattern,
    /// The meaning of the code.
    pub meaning: &'static str,
}

/// The code for a rejection by an out-of-tree plugin.
const CUSTOM: &str = "Custom";
/// The code for a node that an extender rejected, or omitted without a reason.
pub(super) const EXTENDER: &str = "Extender";
/// The code for a node that PreFilter excluded.
const EXCLUDED: &str = "ExcludedByPreFilter";

macro_rules! reason_codes {
    ($($plugin:literal { $($code:expr, $pattern:expr, $meaning:literal;)+ })+) => {
        /// All reason codes, grouped by plugin. The first match wins.
        pub const CODES: &[ReasonCode] = &[$($(
            ReasonCode { code: $code, plugin: $plugin, pattern: $pattern, meaning: $meaning },
        )+)+];
    };
}

reason_codes! {
    "NodeResourcesFit" {
        "InsufficientCpu", Exact("Insufficient cpu"), "the node has insufficient free cpu";
        "InsufficientMemory", Exact("Insufficient memory"), "the node has insufficient free memory";
        "InsufficientEphemeralStorage", Exact("Insufficient ephemeral-storage"),
            "the node has insufficient free ephemeral storage";
        "TooManyPods", Exact("Too many pods"), "the node has reached its pod limit";
        "InsufficientExtendedResource", Prefix("Insufficient "),
            "the node has insufficient extended resources or huge pages";
        "ResourcesOther", Any, "any other NodeResourcesFit reason";
    }
    "TaintToleration" {
        "UntoleratedTaint", Any, "the node has a taint that the pod does not tolerate";
    }
    "NodeUnschedulable" {
        "NodeCordoned", Any, "the node is cordoned";
    }
    "NodeName" {
        "WrongNodeName", Any, "the pod's nodeName is a different node";
    }
    "NodePorts" {
        "HostPortTaken", Any, "a requested host port is in use on the node";
    }
    "NodeAffinity" {
        "AddedAffinityMismatch", Exact("node(s) didn't match scheduler-enforced node affinity"),
            "the node does not match the profile's node affinity";
        "AffinityConflict", Exact("pod affinity terms conflict"), "the pod's node affinity terms conflict";
        "NodeAffinityMismatch", Exact("node(s) didn't match Pod's node affinity/selector"),
            "the node does not match the pod's node selector or required node affinity";
    }
    "PodTopologySpread" {
        "SpreadLabelMissing", Substring("missing required label"),
            "the node has no label for a topology key of the pod's spread constraints";
        "SpreadSkew", Prefix("node(s) didn't match pod topology spread constraints"),
            "the pod would make the skew of a spread constraint too large";
        "SpreadOther", Any, "any other PodTopologySpread reason";
    }
    "InterPodAffinity" {
        "ExistingPodsAntiAffinity", Substring("existing pods anti-affinity"),
            "a pod in the node's domain has anti-affinity to this one";
        "PodAntiAffinity", Substring("pod anti-affinity rules"),
            "the pod has anti-affinity to a pod in the node's domain";
        "PodAffinity", Substring("pod affinity rules"), "no pod in the node's domain matches the pod's affinity";
        "InterPodAffinityOther", Any, "any other InterPodAffinity reason";
    }
    "VolumeBinding" {
        "VolumeNodeConflict", Exact("node(s) didn't match PersistentVolume's node affinity"),
            "a bound volume cannot be used on the node";
        "NoVolumeToBind", Exact("node(s) didn't find available persistent volumes to bind"),
            "no volume can be bound or provisioned for a claim on the node";
        "NotEnoughStorage", Exact("node(s) did not have enough free storage"),
            "the node has insufficient storage capacity";
        "VolumeMissing", Substring("bound to non-existent pv(s)"),
            "a claim is bound to a volume that does not exist";
        "ClaimUnboundImmediate", Exact("pod has unbound immediate PersistentVolumeClaims"),
            "a claim that binds immediately is not bound yet";
        "VolumeClaimMissing", Substring("not found"), "a claim of the pod does not exist";
        "VolumeBindingOther", Any, "any other VolumeBinding reason";
    }
    "VolumeRestrictions" {
        "ReadWriteOncePodInUse", Substring("ReadWriteOncePod"),
            "a ReadWriteOncePod claim is in use by another pod";
        "DiskConflict", Exact("node(s) had no available disk"), "a disk is in use on the node by another pod";
        "VolumeClaimMissing", Substring("not found"), "a claim of the pod does not exist";
        "VolumeRestrictionsOther", Any, "any other VolumeRestrictions reason";
    }
    "VolumeZone" {
        "VolumeZoneConflict", Exact("node(s) had no available volume zone"),
            "a bound volume is in another zone";
        "VolumeZoneOther", Any, "any other VolumeZone reason";
    }
    "NodeVolumeLimits" {
        "TooManyVolumes", Exact("node(s) exceed max volume count"),
            "the node has reached a driver's volume limit";
        "VolumeLimitsOther", Any, "any other NodeVolumeLimits reason";
    }
    "DynamicResources" {
        "DevicesUnavailable", Exact("cannot allocate all claims"),
            "the node has no free devices for the pod's claims";
        "DeviceClassMissing", Substring("device class"), "a requested DeviceClass does not exist";
        "InsufficientNodeAllocatableDevices", Prefix("Insufficient "),
            "the node has insufficient resources once devices are counted";
        "ResourceClaimNotReady", Substring("resourceclaim"), "a claim cannot be used in its current state";
        "ResourceClaimNotReady", Substring("claim"), "a claim cannot be used in its current state";
        "DevicesOther", Any, "any other DynamicResources reason";
    }
    "NodeDeclaredFeatures" {
        "FeaturesMissing", Any, "the node does not declare a feature that the pod needs";
    }
    "SchedulingGates" {
        "SchedulingGate", Any, "the pod has scheduling gates";
    }
    "GangScheduling" {
        "GangQuorum", Substring("minCount"), "the pod's group has too few members";
        "GangOther", Any, "the pod is blocked by its group";
    }
    "DefaultPreemption" {
        "PreemptionUnderWay", Any, "preemption for the pod is in progress";
    }
    "Extender" {
        EXTENDER, Any, "an extender rejected or omitted the node";
    }
    "" {
        EXCLUDED, Prefix("node(s) didn't satisfy plugin"), "a PreFilter plugin excluded the node";
        CUSTOM, Any, "an out-of-tree plugin rejected the node";
    }
}

/// Returns the code for a plugin's reason.
pub fn code_of(plugin: &str, reason: &str) -> &'static str {
    let excluded = CODES.iter().find(|code| code.code == EXCLUDED && code.pattern.matches(reason));
    let by_plugin = || CODES.iter().find(|code| code.plugin == plugin && code.pattern.matches(reason));
    excluded.or_else(by_plugin).map_or(CUSTOM, |code| code.code)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kube_scheduler_reasons_map_to_their_codes() {
        for (plugin, reason, code) in [
            ("NodeResourcesFit", "Insufficient cpu", "InsufficientCpu"),
            ("NodeResourcesFit", "Insufficient nvidia.com/gpu", "InsufficientExtendedResource"),
            ("NodeResourcesFit", "Too many pods", "TooManyPods"),
            ("TaintToleration", "node(s) had untolerated taint(s)", "UntoleratedTaint"),
            ("NodeAffinity", "node(s) didn't satisfy plugin(s) [NodeAffinity]", "ExcludedByPreFilter"),
            (
                "PodTopologySpread",
                "node(s) didn't match pod topology spread constraints (missing required label)",
                "SpreadLabelMissing",
            ),
            ("PodTopologySpread", "node(s) didn't match pod topology spread constraints", "SpreadSkew"),
            (
                "InterPodAffinity",
                "node(s) didn't satisfy existing pods anti-affinity rules",
                "ExistingPodsAntiAffinity",
            ),
            ("InterPodAffinity", "node(s) didn't match pod anti-affinity rules", "PodAntiAffinity"),
            ("InterPodAffinity", "node(s) didn't match pod affinity rules", "PodAffinity"),
            ("VolumeBinding", "persistentvolumeclaim \"data\" not found", "VolumeClaimMissing"),
            ("DynamicResources", "cannot allocate all claims", "DevicesUnavailable"),
            ("CheckLicense", "no seat left", "Custom"),
        ] {
            assert_eq!(code_of(plugin, reason), code, "{plugin}: {reason}");
        }
    }
}
