//! The rules for the names and amounts of resources ("Resource Management for Pods and Containers").

use std::collections::BTreeMap;

use super::cursor::Cursor;
use super::report::Report;
use super::rule::LABEL_KEY;
use crate::Quantity;

pub(super) const COMPUTE: &[&str] = &["cpu", "memory", "ephemeral-storage"];
const HUGE_PAGES: &str = "hugepages-";

/// The objects that a ResourceQuota counts by their plain name.
pub(super) const COUNTED: &[&str] = &[
    "pods",
    "configmaps",
    "persistentvolumeclaims",
    "replicationcontrollers",
    "resourcequotas",
    "secrets",
    "services",
    "services.loadbalancers",
    "services.nodeports",
];

fn is_extended(name: &str) -> bool {
    name.contains('/') && !name.contains("kubernetes.io/") && !name.starts_with("requests.")
}

pub(super) fn can_overcommit(name: &str) -> bool {
    !is_extended(name) && !name.starts_with(HUGE_PAGES)
}

/// Returns the amounts as the API server stores them, in whole thousandths.
pub(super) fn quantities(list: Cursor<'_>) -> BTreeMap<&str, Quantity> {
    list.entries().filter_map(|(name, value)| Some((name, value.quantity()?.round_up(-3)))).collect()
}

pub(super) fn not_negative(value: Cursor<'_>, report: &mut Report) {
    if let Some(amount) = value.quantity().filter(|amount| amount.signum() < 0) {
        report.invalid_value(value, amount, "must be greater than or equal to 0");
    }
}

pub(super) fn positive(value: Cursor<'_>, report: &mut Report) {
    match value.quantity() {
        Some(amount) if amount.signum() <= 0 => {
            report.invalid_value(value, amount, "must be greater than zero")
        }
        None if !value.exists() => report.required(value, ""),
        None => report.invalid(value, "must be a quantity, such as 1Gi"),
        Some(_) => {}
    }
}

/// Checks the values of a resource list.
pub(super) fn amounts(list: Cursor<'_>, report: &mut Report) {
    for (name, value) in list.entries() {
        not_negative(value, report);

        if (is_extended(name) || COUNTED.contains(&name))
            && let Some(amount) = value.quantity().filter(|amount| amount.milli_value() % 1_000 != 0)
        {
            report.invalid_value(value, amount, "must be an integer");
        }
    }
}

/// Checks that each name in a resource list is one of `standard`, a size of huge pages, or has a domain.
pub(super) fn names(list: Cursor<'_>, standard: &[&str], report: &mut Report) {
    for (name, value) in list.entries().filter(|(name, _)| !standard.contains(name)) {
        if name.contains('/') || name.trim_start_matches("requests.").starts_with(HUGE_PAGES) {
            LABEL_KEY.apply_to_text(name, value, report);
        } else {
            report.invalid_value(value, name, "must be a standard resource type or fully qualified");
            report.suggest(name, &[standard, &["nvidia.com/gpu"]].concat());
        }
    }
}

/// Checks the requests, the limits or the overhead of containers.
pub(super) fn compute(list: Cursor<'_>, report: &mut Report) {
    names(list, COMPUTE, report);
    amounts(list, report);

    for (name, value) in list.entries() {
        let Some(size) = name.strip_prefix(HUGE_PAGES) else { continue };
        let size = size.parse().map_or(0, Quantity::value);
        if let Some(amount) = value.quantity().filter(|amount| amount.value().checked_rem(size) != Some(0)) {
            report.invalid_value(
                value,
                amount,
                format_args!("{amount} is not positive integer multiple of {name}"),
            );
        }
    }
}

/// Checks the `resources` of a container or a pod.
pub(super) fn requirements(resources: Cursor<'_>, report: &mut Report) {
    let requests = resources.get("requests");
    let limits = resources.get("limits");
    compute(limits, report);
    compute(requests, report);

    let limit_of = quantities(limits);
    for (name, request) in quantities(requests) {
        let (limit, relation) = match (limit_of.get(name), can_overcommit(name)) {
            (Some(limit), true) if request > *limit => (limit, "less than or equal"),
            (Some(limit), false) if request != *limit => (limit, "equal"),
            (None, false) => {
                report.required(limits, "Limit must be set for non overcommitable resources");
                continue;
            }
            _ => continue,
        };
        report.invalid_value(
            requests,
            request,
            format_args!("must be {relation} to {name} limit of {limit}"),
        );
    }
}

/// Checks the `resources` of a pod against those of its containers (KEP-2837).
pub(super) fn pod_level(spec: Cursor<'_>, report: &mut Report) {
    let resources = spec.get("resources");
    if !resources.exists() {
        return;
    }

    for (name, value) in resources.get("requests").entries().chain(resources.get("limits").entries()) {
        if !matches!(name, "cpu" | "memory") && !name.starts_with(HUGE_PAGES) {
            report.unsupported(value, name, &["cpu", HUGE_PAGES, "memory"]);
        }
    }
    if resources.get("claims").is_set() {
        report.forbidden(resources.get("claims"), "claims may not be set for Resources at pod-level");
    }
}
