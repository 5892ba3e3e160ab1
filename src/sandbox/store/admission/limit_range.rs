//! The LimitRanger admission plugin: default resources for containers, and bounds for containers, pods and claims.
//!
//! See <https://kubernetes.io/docs/concepts/policy/limit-range/>. The API server applies several LimitRanges of a
//! namespace in no defined order; here they apply in the order of their names.

use schedscope_api::objects::{LimitRange, LimitRangeItem, PodSpec, ResourceList, ResourceRequirements};
use schedscope_api::{Object, Quantity, Str};

use super::amounts::{fill, pod_total, round_up};
use crate::store::denial::{Bound, Denial, Observed, RangeViolation, ratio};

const CONTAINER: &str = "Container";
const CLAIM: &str = "PersistentVolumeClaim";

/// Applies the defaults of a LimitRange itself. For containers, the default limit defaults to the maximum, and the
/// default request to the default limit or else to the minimum.
pub(super) fn default_range(range: &mut LimitRange) {
    for LimitRangeItem { type_, max, min, default, default_request, max_limit_request_ratio } in
        &mut range.spec.limits
    {
        if type_ == CONTAINER {
            fill(default, max);
            fill(default_request, default);
            fill(default_request, min);
        }
        [max, min, default, default_request, max_limit_request_ratio].into_iter().for_each(round_up);
    }
}

/// Sets the requests and limits that the containers omit. Of several items, the last one takes precedence.
pub(super) fn apply_defaults(range: &LimitRange, spec: &mut PodSpec) {
    for item in range.spec.limits.iter().rev().filter(|item| item.type_ == CONTAINER) {
        for container in spec.containers.iter_mut().chain(&mut spec.init_containers) {
            fill(&mut container.resources.limits, &item.default);
            fill(&mut container.resources.requests, &item.default_request);
        }
    }
}

/// Checks a pod or a claim against the bounds of a LimitRange.
pub(super) fn check(range: &LimitRange, object: &Object) -> Result<(), Denial> {
    let mut violations = Vec::new();
    for item in &range.spec.limits {
        match (object, item.type_.as_str()) {
            (Object::Pod(pod), CONTAINER) => {
                for container in pod.spec.containers.iter().chain(&pod.spec.init_containers) {
                    add_violations(item, &container.resources, &mut violations);
                }
            }
            (Object::Pod(pod), "Pod") => {
                let total = ResourceRequirements {
                    requests: pod_total(&pod.spec, |resources| &resources.requests),
                    limits: pod_total(&pod.spec, |resources| &resources.limits),
                    claims: Vec::new(),
                };
                add_violations(item, &total, &mut violations);
            }
            (Object::PersistentVolumeClaim(claim), CLAIM) => {
                add_violations(item, &claim.spec.resources, &mut violations);
            }
            _ => {}
        }
    }

    if violations.is_empty() {
        Ok(())
    } else {
        Err(Denial::OutOfRange { range: range.metadata.key(), violations })
    }
}

fn add_violations(item: &LimitRangeItem, resources: &ResourceRequirements, all: &mut Vec<RangeViolation>) {
    // Only the request of a claim is bounded.
    let is_claim = item.type_ == CLAIM;
    let bounds =
        [(Bound::Min, &item.min), (Bound::Max, &item.max), (Bound::Ratio, &item.max_limit_request_ratio)];

    for (bound, list) in bounds {
        for (resource, &allowed) in list {
            let get = |list: &ResourceList| list.get(resource).copied();
            let request = get(&resources.requests);
            let limit = get(&resources.limits);
            let found = match (bound, is_claim) {
                (Bound::Min, false) => below(allowed, request, limit),
                (Bound::Min, true) => below(allowed, request, None),
                (Bound::Max, false) => above(allowed, request, limit),
                (Bound::Max, true) => request
                    .map_or(Some(Observed::NoRequest), |it| (it > allowed).then_some(Observed::Request(it))),
                (Bound::Ratio, false) => above_ratio(allowed, request, limit),
                (Bound::Ratio, true) => None,
            };

            let Some(found) = found else { continue };
            let type_ = item.type_.clone();
            let resource = Str::clone(resource);
            let violation = RangeViolation { type_, resource, bound, allowed, found };
            if !all.contains(&violation) {
                all.push(violation);
            }
        }
    }
}

fn below(min: Quantity, request: Option<Quantity>, limit: Option<Quantity>) -> Option<Observed> {
    match request {
        None => Some(Observed::NoRequest),
        Some(request) if request < min => Some(Observed::Request(request)),
        Some(_) => limit.filter(|limit| *limit < min).map(Observed::Limit),
    }
}

fn above(max: Quantity, request: Option<Quantity>, limit: Option<Quantity>) -> Option<Observed> {
    match limit {
        None => Some(Observed::NoLimit),
        Some(limit) if limit > max => Some(Observed::Limit(limit)),
        Some(_) => request.filter(|request| *request > max).map(Observed::Request),
    }
}

fn above_ratio(max: Quantity, request: Option<Quantity>, limit: Option<Quantity>) -> Option<Observed> {
    match [request, limit].map(|amount| amount.filter(|amount| !amount.is_zero())) {
        [None, _] => Some(Observed::NoRequest),
        [_, None] => Some(Observed::NoLimit),
        [Some(request), Some(limit)] => {
            let thousandths = Quantity::from_value(max.milli_value()).as_approximate_f64();
            (ratio(limit, request) * 1000.0 > thousandths).then_some(Observed::Ratio { limit, request })
        }
    }
}
