//! Checks that the requests and limits of a pod are consistent. The defaults of a LimitRange can contradict the
//! values that a pod specifies, so the API server checks them after applying the defaults.

use schedscope_api::objects::{PodSpec, ResourceRequirements};
use schedscope_scheduler::config::{FeatureGates, Gate};
use schedscope_scheduler::framework::pod_resources::container_totals;

use crate::store::error::FieldError;

/// Returns the errors in the order in which the API server reports them.
pub(super) fn resource_errors(spec: &PodSpec, gates: &FeatureGates) -> Vec<FieldError> {
    let mut errors = Vec::new();
    for (field, containers) in [("containers", &spec.containers), ("initContainers", &spec.init_containers)] {
        for (index, container) in containers.iter().enumerate() {
            let path = || format!("spec.{field}[{index}].resources.requests");
            errors.extend(requests_above_limits(&container.resources, path));
        }
    }

    let Some(resources) = spec.resources.as_ref() else { return errors };
    errors.extend(requests_above_limits(resources, || "spec.resources.requests".to_owned()));
    for (name, total) in container_totals(spec, |it| &it.requests) {
        if let Some(request) = resources.requests.get(&name).filter(|request| **request < total) {
            errors.push(FieldError {
                field: format!("spec.resources.requests[{name}]"),
                reason: format!(
                    "Invalid value: \"{request}\": must be greater than or equal to aggregate container requests of {total}"
                ),
            });
        }
    }

    for (index, container) in spec.containers.iter().enumerate() {
        let path = |name: &str| format!("spec.resources.containers[{index}][{name}].limits");
        errors.extend(limits_above_pod(&container.resources, resources, path));
    }

    if gates.is_enabled(Gate::PodLevelResourcesFixInitContainerLimits) {
        for (index, container) in spec.init_containers.iter().enumerate() {
            let path = |name: &str| format!("spec.initContainers[{index}].resources.limits[{name}]");
            errors.extend(limits_above_pod(&container.resources, resources, path));
        }
    }
    errors
}

fn limits_above_pod(
    container: &ResourceRequirements,
    pod: &ResourceRequirements,
    path: impl Fn(&str) -> String,
) -> impl Iterator<Item = FieldError> {
    container.limits.iter().filter_map(move |(name, limit)| {
        let max = pod.limits.get(name).filter(|max| *max < limit)?;
        let reason = format!("Invalid value: \"{limit}\": must be less than or equal to pod limits of {max}");
        Some(FieldError { field: path(name), reason })
    })
}

fn requests_above_limits(
    resources: &ResourceRequirements,
    path: impl Fn() -> String,
) -> impl Iterator<Item = FieldError> {
    resources.requests.iter().filter_map(move |(name, request)| {
        let limit = resources.limits.get(name).filter(|limit| *limit < request)?;
        let reason =
            format!("Invalid value: \"{request}\": must be less than or equal to {name} limit of {limit}");
        Some(FieldError { field: path(), reason })
    })
}
