//! Defaults for the pod-level requests and limits in `spec.resources` (KEP-2837).

use schedscope_api::objects::{Container, PodSpec, ResourceRequirements};
use schedscope_scheduler::config::{FeatureGates, Gate};

use super::amounts::{aggregate, is_huge_pages, is_pod_level};

/// When an API server defaults `spec.resources`, which also determines the rules.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PodLevelDefaulting {
    /// With the other API defaults. Requests are defaulted only for a pod that has pod-level limits.
    OnDecode,
    /// After mutating admission (PodLevelResourcesFixDefaulting). Requests and limits are defaulted for a pod that
    /// has either.
    OnCreate,
}

impl PodLevelDefaulting {
    /// Returns the defaulting of an API server with these gates.
    pub const fn of(gates: &FeatureGates) -> Self {
        if gates.is_enabled(Gate::PodLevelResourcesFixDefaulting) { Self::OnCreate } else { Self::OnDecode }
    }

    /// Completes `spec.resources`, if it has any request or limit.
    pub(super) fn apply(self, spec: &mut PodSpec) {
        // Checked first, because mutable access copies a field that is shared with other pods.
        if spec.resources.as_ref().is_none_or(|it| it.requests.is_empty() && it.limits.is_empty()) {
            return;
        }
        let Some(resources) = spec.resources.as_mut() else { return };
        let (containers, init) = (&spec.containers, &spec.init_containers);
        default_huge_pages(resources, containers, init);
        if self == Self::OnCreate || !resources.limits.is_empty() {
            default_requests(resources, containers, init);
        }
        if self == Self::OnCreate {
            default_limits(resources, containers, init);
        }
    }
}

/// Defaults the limits of hugepages that the pod does not name to the containers' total.
fn default_huge_pages(resources: &mut ResourceRequirements, containers: &[Container], init: &[Container]) {
    for (name, limit) in aggregate(containers, init, |resources| &resources.limits) {
        if is_huge_pages(&name) && !resources.requests.contains_key(&name) {
            resources.limits.entry(name).or_insert(limit);
        }
    }
}

/// Defaults the requests to the containers' total, or else to the pod-level limits.
fn default_requests(resources: &mut ResourceRequirements, containers: &[Container], init: &[Container]) {
    for (name, request) in aggregate(containers, init, |resources| &resources.requests) {
        if is_pod_level(&name) && !is_huge_pages(&name) {
            resources.requests.entry(name).or_insert(request);
        }
    }
    for (name, limit) in resources.limits.iter().filter(|(name, _)| is_pod_level(name)) {
        resources.requests.entry(name.clone()).or_insert(*limit);
    }
}

/// Defaults the limit of a requested resource that every container limits to the containers' total, or to the
/// request if that is larger.
fn default_limits(resources: &mut ResourceRequirements, containers: &[Container], init: &[Container]) {
    for (name, total) in aggregate(containers, init, |resources| &resources.limits) {
        let is_limited = containers.iter().chain(init).all(|it| it.resources.limits.contains_key(&name));
        if let Some(request) = resources.requests.get(&name).filter(|_| is_limited && is_pod_level(&name)) {
            resources.limits.entry(name).or_insert(total.max(*request));
        }
    }
}
