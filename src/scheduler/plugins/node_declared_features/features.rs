//! The features that nodes declare and pods require.
//!
//! These are the features of KEP-5328 that a pod can require for scheduling. Others apply to updates of a running pod.

use std::fmt;

use crate::config::{Behavior, FeatureGates};
use schedscope_api::objects::{Container, Pod, PodSpec};

struct Feature {
    name: &'static str,
    /// The behavior of the releases that check the feature, unless all do.
    since: Option<Behavior>,
    is_needed_by: fn(&PodSpec) -> bool,
}

/// Sorted by name.
const KNOWN: [Feature; 8] = [
    Feature {
        name: "CgroupNamespacesSupport",
        since: Some(Behavior::IsolationFeatures),
        is_needed_by: |spec| containers(spec).any(|it| it.host_cgroup_namespace.is_some()),
    },
    Feature {
        name: "CgroupOptions",
        since: Some(Behavior::IsolationFeatures),
        is_needed_by: |spec| {
            containers(spec).any(|it| it.security_context.cgroup_options.mount_mode.is_some())
        },
    },
    Feature {
        name: "NetworkIsolatedPods",
        since: Some(Behavior::IsolationFeatures),
        is_needed_by: |spec| spec.pod_network.as_deref() == Some("Isolated"),
    },
    Feature {
        name: "PerPodPIDLimit",
        since: Some(Behavior::IsolationFeatures),
        is_needed_by: |spec| spec.resources.as_ref().is_some_and(|it| it.limits.contains_key("pids")),
    },
    Feature {
        name: "PodCertificateMLDSA",
        since: Some(Behavior::IsolationFeatures),
        is_needed_by: has_ml_dsa_key,
    },
    Feature {
        name: "RestartAllContainersOnContainerExits",
        since: None,
        is_needed_by: restarts_all_containers,
    },
    Feature {
        name: "SecurityProfileOCI",
        since: Some(Behavior::IsolationFeatures),
        is_needed_by: has_oci_profile,
    },
    Feature {
        name: "UserNamespacesHostNetworkSupport",
        since: Some(Behavior::DeclaredFeaturesBeta),
        is_needed_by: |spec| spec.host_network && spec.host_users == Some(false),
    },
];

fn containers(spec: &PodSpec) -> impl Iterator<Item = &Container> {
    spec.containers.iter().chain(&spec.init_containers)
}

fn restarts_all_containers(spec: &PodSpec) -> bool {
    containers(spec).flat_map(|it| &it.restart_policy_rules).any(|rule| rule.action == "RestartAllContainers")
}

fn has_oci_profile(spec: &PodSpec) -> bool {
    let contexts = containers(spec).map(|it| &it.security_context).chain([&spec.security_context]);
    contexts.filter_map(|it| it.seccomp_profile.as_ref()).any(|profile| &*profile.type_ == "OCI")
}

fn has_ml_dsa_key(spec: &PodSpec) -> bool {
    let sources =
        spec.volumes.iter().filter_map(|volume| volume.get("projected")?.get("sources")?.as_array());
    let mut key_types = sources.flatten().filter_map(|it| it.get("podCertificate")?.get("keyType")?.as_str());
    key_types.any(|key_type| matches!(key_type, "MLDSA44" | "MLDSA65" | "MLDSA87"))
}

#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct FeatureSet([bool; KNOWN.len()]);

impl FeatureSet {
    /// Returns the features that a release checks.
    pub(super) fn checked_by(gates: &FeatureGates) -> Self {
        Self(KNOWN.map(|feature| feature.since.is_none_or(|behavior| gates.has(behavior))))
    }

    /// Returns those of the features that the pod requires of its node (`InferForPodScheduling`).
    pub(super) fn needed_by(self, pod: &Pod) -> Self {
        Self(std::array::from_fn(|index| self.0[index] && (KNOWN[index].is_needed_by)(&pod.spec)))
    }

    /// Returns the known features in a node's declared list (`TryMap`). The list must be sorted: a name that
    /// follows a greater one is ignored.
    pub(super) fn declared_in(list: &[String]) -> Self {
        let mut set = Self::default();
        let mut rest = list.iter().peekable();
        for (is_in, feature) in set.0.iter_mut().zip(KNOWN) {
            while rest.next_if(|name| name.as_str() < feature.name).is_some() {}
            *is_in = rest.next_if(|name| *name == feature.name).is_some();
        }
        set
    }

    pub(super) fn names(self) -> impl Iterator<Item = &'static str> {
        KNOWN.into_iter().zip(self.0).filter(|(_, is_in)| *is_in).map(|(feature, _)| feature.name)
    }

    pub(super) fn is_empty(self) -> bool {
        self == Self::default()
    }

    pub(super) fn is_subset(self, other: Self) -> bool {
        self.0.iter().zip(other.0).all(|(is_in_self, other)| !is_in_self || other)
    }
}

impl fmt::Display for FeatureSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.names().collect::<Vec<_>>().join(","))
    }
}

impl fmt::Debug for FeatureSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RESTART_ALL_CONTAINERS: &str = "RestartAllContainersOnContainerExits";

    #[test]
    fn known_features_are_extracted_from_a_sorted_list() {
        let declared = |names: &[&str]| {
            let names: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
            FeatureSet::declared_in(&names).to_string()
        };
        assert_eq!(declared(&["A", RESTART_ALL_CONTAINERS, "Sidecars", "Z"]), RESTART_ALL_CONTAINERS);
        let known = KNOWN.map(|feature| feature.name);
        assert_eq!(declared(&known), known.join(","));
        assert_eq!(declared(&["Z", RESTART_ALL_CONTAINERS]), "", "the list is not sorted");
        assert_eq!(declared(&[]), "");
    }
}
