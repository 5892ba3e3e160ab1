//! The rules for the objects of Dynamic Resource Allocation (KEP-4381).

use std::collections::BTreeSet;

use super::cursor::Cursor;
use super::metadata::LABELS_AND_ANNOTATIONS;
use super::report::Report;
use super::rule::Check::{self, ExactlyOne, Format, MaxItems, MaxLength, OneOf, Unique, With};
use super::rule::{
    DNS_LABEL, DNS_SUBDOMAIN, DRIVER_NAME, LABEL_KEY, LABEL_VALUE, NOT_NEGATIVE, POSITIVE, Rule, Table,
};
use super::rule::{always, nullable, optional, required, whole};
use crate::label::name_errors;

const ATTRIBUTE_TYPES: [&str; 8] =
    ["bool", "int", "string", "version", "bools", "ints", "strings", "versions"];
const NODE_SELECTION: &[&str] = &["nodeName", "nodeSelector", "allNodes"];

const CONDITIONS: &[Check] = &[MaxItems(4), LABEL_KEY, Unique("")];
const EFFECT: Check = OneOf(&["NoExecute", "NoSchedule", "None"]);
const NAME: Rule = always("name", &[DNS_LABEL]);
const NODE_NAME: Rule = nullable("nodeName", &[DNS_SUBDOMAIN]);
const POOL_NAME: Check = Format(|name| name.split('/').flat_map(name_errors).collect());
const REQUEST: Rule = whole(&[
    Check::Rules(&[
        required("deviceClassName", &[DNS_SUBDOMAIN]),
        optional("allocationMode", &[OneOf(&["All", "ExactCount"])]),
        optional("count", &[POSITIVE]),
        optional("selectors", &[MaxItems(32)]),
        optional("tolerations", &[MaxItems(16)]),
    ]),
    With(count_unless_all),
]);

pub(super) const RULES: Table = &[
    ("resource.DeviceClassSpec", &[nullable("extendedResourceName", &[LABEL_KEY, With(has_domain)])]),
    ("resource.DeviceSelector", &[required("cel", &[])]),
    ("resource.CELDeviceSelector", &[required("expression", &[With(expression)])]),
    ("resource.DeviceClassConfiguration", &[required("opaque", &[])]),
    ("resource.DeviceClaimConfiguration", &[required("opaque", &[])]),
    ("resource.OpaqueDeviceConfiguration", &[required("driver", DRIVER_NAME), required("parameters", &[])]),
    ("resource.ResourceClaimTemplateSpec", &[optional("metadata", &[LABELS_AND_ANNOTATIONS])]),
    (
        "resource.DeviceClaim",
        &[optional("requests", &[MaxItems(32), Unique("name")]), whole(&[With(named_requests)])],
    ),
    (
        "resource.DeviceRequest",
        &[
            NAME,
            optional("firstAvailable", &[MaxItems(8), Unique("name")]),
            whole(&[ExactlyOne(&["exactly", "firstAvailable"])]),
        ],
    ),
    ("resource.ExactDeviceRequest", &[REQUEST]),
    ("resource.DeviceSubRequest", &[NAME, REQUEST]),
    ("resource.CapacityRequirements", &[optional("requests", &[With(attribute_keys)])]),
    (
        "resource.DeviceConstraint",
        &[
            nullable("matchAttribute", &[Format(attribute_errors), With(has_domain)]),
            nullable("distinctAttribute", &[Format(attribute_errors), With(has_domain)]),
            whole(&[ExactlyOne(&["matchAttribute", "distinctAttribute"])]),
        ],
    ),
    (
        "resource.DeviceToleration",
        &[
            optional("key", &[LABEL_KEY]),
            optional("operator", &[OneOf(&["Equal", "Exists"])]),
            optional("value", &[LABEL_VALUE]),
            optional("effect", &[EFFECT]),
            whole(&[With(value_unless_exists)]),
        ],
    ),
    ("resource.ResourceSlice", &[always("spec", &[])]),
    (
        "resource.ResourceSliceSpec",
        &[
            required("driver", DRIVER_NAME),
            always("pool", &[]),
            NODE_NAME,
            optional("devices", &[MaxItems(128), Unique("name")]),
            optional("sharedCounters", &[Unique("name")]),
            whole(&[
                ExactlyOne(&["nodeName", "nodeSelector", "allNodes", "perDeviceNodeSelection"]),
                With(device_nodes),
            ]),
        ],
    ),
    (
        "resource.ResourcePool",
        &[
            required("name", &[POOL_NAME]),
            optional("generation", &[NOT_NEGATIVE]),
            always("resourceSliceCount", &[POSITIVE]),
        ],
    ),
    (
        "resource.Device",
        &[
            NAME,
            NODE_NAME,
            optional("attributes", &[MaxItems(32), With(attribute_keys)]),
            optional("capacity", &[MaxItems(32), With(attribute_keys)]),
            optional("consumesCounters", &[Unique("counterSet")]),
            optional("bindingConditions", CONDITIONS),
            optional("bindingFailureConditions", CONDITIONS),
            whole(&[With(dependent_fields)]),
        ],
    ),
    (
        "resource.DeviceAttribute",
        &[
            optional("string", &[MaxLength(64)]),
            nullable("version", &[With(version)]),
            whole(&[With(single_value)]),
        ],
    ),
    ("resource.DeviceCapacity", &[whole(&[With(request_range)])]),
    ("resource.CounterSet", &[NAME, always("counters", &[With(counters)])]),
    (
        "resource.DeviceCounterConsumption",
        &[required("counterSet", &[DNS_LABEL]), always("counters", &[With(counters)])],
    ),
    (
        "resource.DeviceTaint",
        &[always("key", &[LABEL_KEY]), optional("value", &[LABEL_VALUE]), required("effect", &[EFFECT])],
    ),
    ("resource.DeviceTaintRule", &[always("spec", &[])]),
    ("resource.DeviceTaintRuleSpec", &[always("taint", &[])]),
    (
        "resource.DeviceTaintSelector",
        &[nullable("driver", DRIVER_NAME), nullable("pool", &[POOL_NAME]), nullable("device", &[DNS_LABEL])],
    ),
];

fn expression(expression: Cursor<'_>, report: &mut Report) {
    const MAX_LENGTH: usize = 10 * 1024;

    if expression.text().len() > MAX_LENGTH {
        MaxLength(MAX_LENGTH).apply(expression, report);
    } else if let Some(error) = report.selector_check.and_then(|check| check(expression.text())) {
        report.invalid(expression, error.lines().next().unwrap_or_default());
    }
}

/// An attribute or a capacity is named `[DOMAIN/]IDENTIFIER`.
fn attribute_errors(name: &str) -> Vec<String> {
    let (domain, identifier) =
        name.split_once('/').map_or((None, name), |(domain, rest)| (Some(domain), rest));
    let mut errors = domain.map(|domain| name_errors(&domain.to_lowercase())).unwrap_or_default();

    let is_identifier = identifier.starts_with(|c: char| !c.is_ascii_digit())
        && identifier.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '_' | '/'));
    if !is_identifier || identifier.len() > 32 {
        errors.push(
            "must be a C identifier of at most 32 characters, after an optional domain and '/'".to_owned(),
        );
    }
    errors
}

fn attribute_keys(map: Cursor<'_>, report: &mut Report) {
    map.entries().for_each(|(key, value)| Format(attribute_errors).apply_to_text(key, value, report));
}

fn has_domain(name: Cursor<'_>, report: &mut Report) {
    if !name.text().contains('/') {
        report.invalid(name, "must include a domain");
    }
}

fn counters(map: Cursor<'_>, report: &mut Report) {
    if map.count() == 0 {
        report.required(map, "");
    }
    map.entries().for_each(|(key, value)| DNS_LABEL.apply_to_text(key, value, report));
}

fn single_value(attribute: Cursor<'_>, report: &mut Report) {
    if ATTRIBUTE_TYPES.iter().filter(|name| attribute.get(name).exists()).count() != 1 {
        report.invalid(attribute, "exactly one value must be specified");
    }
}

fn version(version: Cursor<'_>, report: &mut Report) {
    if semver::Version::parse(version.text()).is_err() {
        report.invalid(version, "must be a string compatible with semver.org spec 2.0.0");
    }
}

fn count_unless_all(request: Cursor<'_>, report: &mut Report) {
    if request.get("allocationMode").text() == "All" && request.get("count").is_set() {
        report.invalid(request.get("count"), "must not be specified when allocationMode is 'All'");
    }
}

fn value_unless_exists(toleration: Cursor<'_>, report: &mut Report) {
    if toleration.get("operator").text() == "Exists" && toleration.get("value").is_set() {
        report.invalid(toleration.get("value"), "must be empty for operator `Exists`");
    }
}

/// Checks the references to the requests of a claim, which are `REQUEST` or `REQUEST/SUBREQUEST`.
fn named_requests(claim: Cursor<'_>, report: &mut Report) {
    let mut known = BTreeSet::new();
    for request in claim.get("requests").items() {
        let name = request.get("name").text();
        known.insert((name, None));
        known.extend(request.get("firstAvailable").items().map(|it| (name, Some(it.get("name").text()))));
    }

    for user in claim.get("constraints").items().chain(claim.get("config").items()) {
        Unique("").apply(user.get("requests"), report);
        for reference in user.get("requests").items() {
            let mut parts = reference.text().splitn(2, '/');
            if !known.contains(&(parts.next().unwrap_or_default(), parts.next())) {
                report.invalid(
                    reference,
                    "must be the name of a request in the claim, or of a request and a subrequest",
                );
            }
        }
    }
}

/// Either a slice selects its nodes, or each of its devices does.
fn device_nodes(spec: Cursor<'_>, report: &mut Report) {
    MaxItems(1).apply(spec.at("nodeSelector.nodeSelectorTerms"), report);

    let is_per_device = spec.get("perDeviceNodeSelection").is_set();
    for device in spec.get("devices").items() {
        if is_per_device {
            ExactlyOne(NODE_SELECTION).apply(device, report);
        } else if NODE_SELECTION.iter().any(|field| device.get(field).exists()) {
            report.invalid(
                device,
                "`nodeName`, `nodeSelector` and `allNodes` require `perDeviceNodeSelection`",
            );
        }
    }
}

fn dependent_fields(device: Cursor<'_>, report: &mut Report) {
    for [field, other] in
        [["bindingConditions", "bindingFailureConditions"], ["bindingFailureConditions", "bindingConditions"]]
    {
        if device.get(other).is_set() && !device.get(field).is_set() {
            report.invalid(device.get(field), format_args!("{field} are required to use {other}"));
        }
    }

    for (_, capacity) in device.get("capacity").entries() {
        if capacity.get("requestPolicy").exists() && !device.get("allowMultipleAllocations").is_set() {
            report.forbidden(capacity.get("requestPolicy"), "allowMultipleAllocations must be true");
        }
    }
}

/// Checks the range of the amounts that may be requested from a shared device (KEP-5075).
fn request_range(capacity: Cursor<'_>, report: &mut Report) {
    let range = capacity.at("requestPolicy.validRange");
    if !range.exists() {
        return;
    }

    let [min, max, step] = ["min", "max", "step"].map(|name| range.get(name));
    let default = capacity.at("requestPolicy.default");
    for missing in [min, default].into_iter().filter(|field| !field.exists()) {
        report.required(missing, "required when validRange is defined");
    }

    let total = capacity.get("value").quantity().unwrap_or_default();
    if min.quantity() > default.quantity().or(Some(total)) || min.quantity() > Some(total) {
        report.invalid(min, "must not be larger than the default and the capacity");
    }
    if max.exists() && (max.quantity() < default.quantity() || max.quantity() > Some(total)) {
        report.invalid(max, "must be between the default and the capacity");
    }

    let amount = |field: Cursor<'_>| i128::from(field.quantity().unwrap_or_default().value());
    let is_between_steps = |field: Cursor<'_>| {
        field.exists() && (amount(field) - amount(min)).checked_rem(amount(step)) != Some(0)
    };
    if step.exists() && [default, max].into_iter().any(is_between_steps) {
        report.invalid(step, "the default and max must be a multiple of this step from min");
    }
}
