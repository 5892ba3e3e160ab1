//! The rules for priorities, pod groups, budgets, quotas and limit ranges.

use super::cursor::Cursor;
use super::metadata::set_requirement;
use super::pods::PREEMPTION_POLICY;
use super::report::Report;
use super::resources::{self, COMPUTE, COUNTED, can_overcommit, quantities};
use super::rule::Check::{self, ExactlyOne, OneOf, Unique, With};
use super::rule::{LABEL_KEY, POSITIVE, Table, always, nullable, optional, required, share, whole};
use crate::objects::PriorityClass;

const SCOPE: Check = OneOf(&[
    "BestEffort",
    "CrossNamespacePodAffinity",
    "NotBestEffort",
    "NotTerminating",
    "PriorityClass",
    "Terminating",
    "VolumeAttributesClass",
]);

/// What a quota can limit for the pods of a scope.
const SCOPED: &[&str] =
    &["pods", "cpu", "memory", "requests.cpu", "requests.memory", "limits.cpu", "limits.memory"];
const STORAGE: &[&str] =
    &["ephemeral-storage", "requests.ephemeral-storage", "limits.ephemeral-storage", "requests.storage"];

/// The bounds of a LimitRange, each of which is at most as large as the next.
const BOUNDS: [&str; 4] = ["min", "defaultRequest", "default", "max"];

pub(super) const RULES: Table = &[
    ("scheduling.PriorityClass", &[PREEMPTION_POLICY, whole(&[With(priority)])]),
    ("scheduling.PodGroup", &[always("spec", &[])]),
    ("scheduling.PodGroupSpec", &[always("schedulingPolicy", &[ExactlyOne(&["basic", "gang"])])]),
    ("scheduling.GangSchedulingPolicy", &[required("minCount", &[POSITIVE])]),
    ("scheduling.TopologyConstraint", &[required("key", &[LABEL_KEY])]),
    (
        "policy.PodDisruptionBudgetSpec",
        &[
            nullable("minAvailable", &[With(share)]),
            nullable("maxUnavailable", &[With(share)]),
            nullable("unhealthyPodEvictionPolicy", &[OneOf(&["AlwaysAllow", "IfHealthyBudget"])]),
            whole(&[With(one_budget)]),
        ],
    ),
    ("core.ResourceQuotaSpec", &[optional("scopes", &[SCOPE]), whole(&[With(quota)])]),
    (
        "core.ScopedResourceSelectorRequirement",
        &[always("scopeName", &[SCOPE]), whole(&[With(set_requirement)])],
    ),
    ("core.LimitRangeSpec", &[optional("limits", &[Unique("type")])]),
    ("core.LimitRangeItem", &[whole(&[With(limit_type), With(limit_bounds)])]),
];

fn priority(class: Cursor<'_>, report: &mut Report) {
    let name = class.at("metadata.name");
    let value = class.get("value");
    if PriorityClass::built_in_value(name.text()).map(i64::from) == Some(value.integer()) {
        return;
    }

    if name.text().starts_with("system-") {
        report.forbidden(name, "priority class names with 'system-' prefix are reserved for system use only");
    } else if value.integer() > PriorityClass::MAX_USER_DEFINED.into() {
        report.forbidden(value, "maximum allowed value of a user defined priority is 1000000000");
    }
}

fn one_budget(spec: Cursor<'_>, report: &mut Report) {
    if spec.get("minAvailable").exists() && spec.get("maxUnavailable").exists() {
        report.invalid(spec.get("maxUnavailable"), "minAvailable and maxUnavailable cannot be both set");
    }
}

fn quota(spec: Cursor<'_>, report: &mut Report) {
    let hard = spec.get("hard");
    let standard = [SCOPED, STORAGE, COUNTED].concat();
    resources::names(hard, &standard, report);
    resources::amounts(hard, report);

    let scopes = spec.get("scopes");
    let has = |name: &str| scopes.items().any(|scope| scope.text() == name);
    if has("BestEffort") && has("NotBestEffort") || has("Terminating") && has("NotTerminating") {
        report.invalid(scopes, "conflicting scopes");
    }

    let allowed = if has("BestEffort") { &["pods"] } else { SCOPED };
    let is_about_pods = scopes.is_set() && !has("VolumeAttributesClass");
    if is_about_pods && hard.entries().any(|(name, _)| standard.contains(&name) && !allowed.contains(&name)) {
        report.invalid(scopes, "unsupported scope applied to resource");
    }
}

fn limit_type(item: Cursor<'_>, report: &mut Report) {
    let type_ = item.get("type");
    match type_.text() {
        "Container" | "Pod" => {
            for field in BOUNDS.into_iter().chain(["maxLimitRequestRatio"]) {
                resources::names(item.get(field), COMPUTE, report);
                if type_.text() == "Pod" && field.starts_with("default") && item.get(field).count() > 0 {
                    report.forbidden(item.get(field), "may not be specified when `type` is 'Pod'");
                }
            }
        }
        "PersistentVolumeClaim" => {
            for field in BOUNDS {
                resources::names(item.get(field), &[&["storage"], SCOPED, STORAGE, COUNTED].concat(), report);
            }
            if !item.at("min.storage").exists() && !item.at("max.storage").exists() {
                let detail = "either minimum or maximum storage value is required, but neither was provided";
                report.required(item.get("limits"), detail);
            }
        }
        other if other.contains('/') => LABEL_KEY.apply(type_, report),
        other => report.unsupported(type_, other, &["Container", "PersistentVolumeClaim", "Pod"]),
    }
}

fn limit_bounds(item: Cursor<'_>, report: &mut Report) {
    for (position, lower) in BOUNDS.into_iter().enumerate() {
        for upper in BOUNDS.into_iter().skip(position + 1) {
            let highs = quantities(item.get(upper));
            for (name, value) in item.get(lower).entries() {
                let Some((low, high)) = value.quantity().zip(highs.get(name)) else { continue };
                if low > *high {
                    report.invalid_value(
                        value,
                        low,
                        format_args!("{lower} value {low} is greater than {upper} value {high}"),
                    );
                } else if low != *high
                    && (lower, upper) == ("defaultRequest", "default")
                    && !can_overcommit(name)
                {
                    report.invalid_value(value, low, format_args!("must equal the default value {high}"));
                }
            }
        }
    }

    let mins = quantities(item.get("min"));
    let maxes = quantities(item.get("max"));
    for (name, value) in item.get("maxLimitRequestRatio").entries() {
        let Some(ratio) = value.quantity() else { continue };
        let bounds = mins.get(name).zip(maxes.get(name));
        let widest =
            bounds.map_or(f64::INFINITY, |(min, max)| max.as_approximate_f64() / min.as_approximate_f64());

        if ratio.milli_value() < 1_000 {
            report.invalid_value(value, ratio, format_args!("ratio {ratio} is less than 1"));
        } else if ratio.as_approximate_f64() > widest + 1e-9 {
            report.invalid_value(
                value,
                ratio,
                format_args!("ratio {ratio} is greater than max/min = {widest:.6}"),
            );
        }
    }
}
