//! Defaults for the pod-level requests and limits in `spec.resources` (KEP-2837).

use std::collections::BTreeSet;

use schedscope_api::objects::{PodSpec, ResourceRequirements};
use schedscope_api::{Quantity, Str};
use schedscope_scheduler::config::{FeatureGates, Gate};
use schedscope_scheduler::framework::pod_resources::container_totals;

use super::amounts::{is_huge_pages, is_pod_level};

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

    /// Adds the missing pod-level requests and limits. `spec.resources` stays shared if none is missing.
    pub(super) fn apply(self, spec: &mut PodSpec) {
        let Some(given) = spec.resources.as_ref() else { return };
        if !given.requests.keys().chain(given.limits.keys()).any(|name| is_pod_level(name)) {
            return;
        }

        let resources = ResourceAmounts::all(spec, given);
        let has_limits = !given.limits.is_empty() || resources.iter().any(ResourceAmounts::inherits_limit);
        if self == Self::OnDecode && !has_limits {
            return;
        }

        let mut completed = given.clone();
        for resource in &resources {
            if let Some(request) = resource.request() {
                completed.requests.insert(resource.name.clone(), request);
            }
            if let Some(limit) = resource.limit(self) {
                completed.limits.insert(resource.name.clone(), limit);
            }
        }

        if completed != *given {
            *spec.resources = Some(completed);
        }
    }
}

/// What a pod specifies for one resource that `spec.resources` supports.
struct ResourceAmounts {
    name: Str,
    given_request: Option<Quantity>,
    given_limit: Option<Quantity>,
    container_requests: Option<Quantity>,
    container_limits: Option<Quantity>,
    is_limited_in_every_container: bool,
}

impl ResourceAmounts {
    /// Returns the supported resources that the pod or one of its containers names.
    fn all(spec: &PodSpec, given: &ResourceRequirements) -> Vec<Self> {
        let requests = container_totals(spec, |resources| &resources.requests);
        let limits = container_totals(spec, |resources| &resources.limits);
        let lists = [&given.requests, &given.limits, &requests, &limits];
        let names: BTreeSet<&Str> = lists.into_iter().flat_map(|list| list.keys()).collect();

        let resources = names.into_iter().filter(|name| is_pod_level(name)).map(|name| {
            let mut containers = spec.containers.iter().chain(&spec.init_containers);
            Self {
                name: name.clone(),
                given_request: given.requests.get(name).copied(),
                given_limit: given.limits.get(name).copied(),
                container_requests: requests.get(name).copied(),
                container_limits: limits.get(name).copied(),
                is_limited_in_every_container: containers.all(|it| it.resources.limits.contains_key(name)),
            }
        });
        resources.collect()
    }

    /// Whether the containers' limits are the default for the pod's limit, even if only one container has a limit.
    fn inherits_limit(&self) -> bool {
        is_huge_pages(&self.name) && self.given_request.is_none() && self.container_limits.is_some()
    }

    /// Returns the pod-level request after defaulting.
    fn request(&self) -> Option<Quantity> {
        let default = if is_huge_pages(&self.name) {
            // Huge pages cannot be overcommitted, so the request equals the limit.
            self.given_limit.or(self.container_limits)
        } else {
            self.container_requests.or(self.given_limit)
        };
        self.given_request.or(default)
    }

    /// Returns the pod-level limit after defaulting.
    fn limit(&self, defaulting: PodLevelDefaulting) -> Option<Quantity> {
        if self.given_limit.is_some() {
            return self.given_limit;
        }
        if self.inherits_limit() {
            return self.container_limits;
        }
        // A default must not restrict a container that has no limit.
        if defaulting == PodLevelDefaulting::OnDecode || !self.is_limited_in_every_container {
            return None;
        }
        let (request, total) = self.request().zip(self.container_limits)?;
        Some(if total > request { total } else { request })
    }
}

#[cfg(test)]
mod tests {
    use schedscope_api::{Object, Shared};
    use serde_json::{Value, json};

    use super::PodLevelDefaulting::{OnCreate, OnDecode};
    use super::*;
    use crate::store::tests::{objects, pod_text};

    const BURSTABLE: &str = "{requests: {cpu: 500m}, limits: {cpu: 1}}";
    const HUGE_PAGES: &str = "{requests: {cpu: 1, memory: 1Gi, hugepages-2Mi: 4Mi}, limits: {cpu: 1, memory: 1Gi, hugepages-2Mi: 4Mi}}";

    fn spec(resources: &str, containers: &[&str]) -> PodSpec {
        let containers =
            containers.iter().enumerate().map(|(n, it)| format!("{{name: c{n}, resources: {it}}}"));
        let containers = containers.collect::<Vec<_>>().join(", ");
        let text = pod_text("web", &format!("{{resources: {resources}, containers: [{containers}]}}"));
        let Object::Pod(pod) = objects(&text).remove(0) else { unreachable!("a pod") };
        pod.spec.clone()
    }

    fn defaulted(defaulting: PodLevelDefaulting, resources: &str, containers: &[&str]) -> Value {
        let mut spec = spec(resources, containers);
        defaulting.apply(&mut spec);
        json!(spec.resources.as_ref().unwrap())
    }

    /// The expected values are those of kube-apiserver v1.34.3.
    #[test]
    fn on_decode_requests_are_defaulted_only_beside_a_pod_level_limit() {
        assert_eq!(
            defaulted(OnDecode, "{requests: {memory: 1Gi}}", &[BURSTABLE, BURSTABLE]),
            json!({"requests": {"memory": "1Gi"}})
        );
        assert_eq!(
            defaulted(OnDecode, "{limits: {cpu: 4, memory: 1Gi}}", &[BURSTABLE, "{}"]),
            json!({"requests": {"cpu": "500m", "memory": "1Gi"}, "limits": {"cpu": "4", "memory": "1Gi"}})
        );
    }

    /// The expected values are those of kube-apiserver v1.34.3.
    #[test]
    fn huge_pages_are_requested_at_the_limit_of_the_pod_or_else_of_its_containers() {
        assert_eq!(
            defaulted(OnDecode, "{requests: {cpu: 2}}", &[HUGE_PAGES, "{}"]),
            json!({
                "requests": {"cpu": "2", "memory": "1Gi", "hugepages-2Mi": "4Mi"},
                "limits": {"hugepages-2Mi": "4Mi"},
            })
        );
        assert_eq!(
            defaulted(OnDecode, "{limits: {cpu: 2, hugepages-2Mi: 8Mi}}", &[HUGE_PAGES]),
            json!({
                "requests": {"cpu": "1", "memory": "1Gi", "hugepages-2Mi": "8Mi"},
                "limits": {"cpu": "2", "hugepages-2Mi": "8Mi"},
            })
        );
    }

    /// KEP-2837: the pod's limit is derived only if all containers have one, and is never below the pod's request.
    #[test]
    fn on_create_a_limit_is_defaulted_if_every_container_has_one() {
        let limits = |resources: &str, containers: &[&str]| {
            defaulted(OnCreate, resources, containers)["limits"].clone()
        };
        assert_eq!(limits("{requests: {cpu: 1}}", &[BURSTABLE, BURSTABLE]), json!({"cpu": "2"}));
        assert_eq!(limits("{requests: {cpu: 3}}", &[BURSTABLE, BURSTABLE]), json!({"cpu": "3"}));
        assert_eq!(limits("{requests: {cpu: 1}}", &[BURSTABLE, "{}"]), Value::Null);
    }

    #[test]
    fn resources_that_need_no_defaults_stay_shared() {
        for resources in ["{}", "{requests: {cpu: 1}, limits: {cpu: 2}}"] {
            let original = spec(resources, &[BURSTABLE]);
            let mut copy = original.clone();
            OnCreate.apply(&mut copy);
            assert!(Shared::ptr_eq(&original.resources, &copy.resources), "{resources}");
        }
    }
}
