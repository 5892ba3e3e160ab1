//! The rules for names, labels and the selectors that match them.

use super::cursor::Cursor;
use super::report::Report;
use super::rule::Check::{self, Labels, OneOf, Rules, With};
use super::rule::{DNS_LABEL, DNS_SUBDOMAIN, LABEL_KEY, LABEL_VALUE, Table};
use super::rule::{always, optional, required, whole};
use crate::Kind;
use crate::label::{key_errors, path_segment_errors};
use crate::names::default_prefix;

/// The metadata of an object or a template.
pub(super) const LABELS_AND_ANNOTATIONS: Check =
    Rules(&[optional("labels", &[Labels]), optional("annotations", &[With(annotation_keys)])]);

pub(super) const RULES: Table = &[
    ("meta.LabelSelector", &[optional("matchLabels", &[Labels])]),
    (
        "meta.LabelSelectorRequirement",
        &[always("key", &[LABEL_KEY]), optional("values", &[LABEL_VALUE]), whole(&[With(set_requirement)])],
    ),
    ("core.NodeSelector", &[required("nodeSelectorTerms", &[With(required_label_values)])]),
    (
        "core.NodeSelectorTerm",
        &[
            optional("matchExpressions", &[With(node_expressions)]),
            optional("matchFields", &[With(node_fields)]),
        ],
    ),
];

pub(super) fn check_object(metadata: Cursor<'_>, report: &mut Report) {
    let format = match report.kind() {
        "Namespace" | "Service" | "StatefulSet" => DNS_LABEL,
        "PodDisruptionBudget" => Check::Format(path_segment_errors),
        _ => DNS_SUBDOMAIN,
    };
    let name = metadata.get("name");
    let prefix = metadata.get("generateName");
    if name.is_set() {
        format.apply(name, report);
    } else if prefix.is_set() {
        format.apply_to_text(prefix.text().trim_end_matches('-'), prefix, report);
    } else if default_prefix(report.kind()).is_none() {
        report.required(name, "name or generateName is required");
    }

    if Kind::ALL.iter().all(|kind| kind.is_namespaced() || kind.as_str() != report.kind()) {
        optional("namespace", &[DNS_LABEL]).apply(metadata, report);
    }
    LABELS_AND_ANNOTATIONS.apply(metadata, report);
    owners(metadata.get("ownerReferences"), report);

    let finalizers = metadata.get("finalizers");
    finalizers.items().for_each(|it| LABEL_KEY.apply_to_text(it.text(), finalizers, report));
}

fn annotation_keys(annotations: Cursor<'_>, report: &mut Report) {
    for (key, value) in annotations.entries() {
        if let Some(error) = key_errors(&key.to_lowercase()).first() {
            // In flow style, a comma turns the rest of an unquoted value, which may be secret, into a key.
            report.invalid_value(annotations, if value.exists() { key } else { "***" }, error);
        }
    }
}

fn owners(references: Cursor<'_>, report: &mut Report) {
    for owner in references.items() {
        for field in ["apiVersion", "kind", "name", "uid"] {
            required(field, &[]).apply(owner, report);
        }
    }

    // The API server drops a reference that repeats another.
    let controllers = references.items().filter(|owner| owner.get("controller").is_set());
    let mut uids = controllers.map(|owner| owner.get("uid").text());
    if uids.next().is_some_and(|first| uids.any(|uid| uid != first)) {
        report.invalid(references, "Only one reference can have Controller set to true");
    }
}

/// Checks that a requirement has one of `operators`, and as many values as that takes.
fn requirement(requirement: Cursor<'_>, operators: &[&str], report: &mut Report) {
    let operator = requirement.get("operator");
    let values = requirement.get("values");

    match (operator.text(), values.count()) {
        (name, _) if !operators.contains(&name) => {
            report.invalid_value(operator, name, "not a valid selector operator");
            report.suggest(name, operators);
        }
        ("In" | "NotIn", 0) => {
            report.required(values, "must be specified when `operator` is 'In' or 'NotIn'")
        }
        ("Exists" | "DoesNotExist", 1..) => {
            report.forbidden(values, "may not be specified when `operator` is 'Exists' or 'DoesNotExist'");
        }
        ("Gt" | "Lt", 0 | 2..) => {
            report.required(values, "must be specified single value when `operator` is 'Lt' or 'Gt'");
        }
        _ => {}
    }
}

pub(super) fn set_requirement(value: Cursor<'_>, report: &mut Report) {
    requirement(value, &["In", "NotIn", "Exists", "DoesNotExist"], report);
}

fn node_expressions(list: Cursor<'_>, report: &mut Report) {
    for item in list.items() {
        requirement(item, &["In", "NotIn", "Exists", "DoesNotExist", "Gt", "Lt"], report);
        LABEL_KEY.apply(item.get("key"), report);
    }
}

fn node_fields(list: Cursor<'_>, report: &mut Report) {
    for item in list.items() {
        requirement(item, &["In", "NotIn"], report);
        OneOf(&["metadata.name"]).apply(item.get("key"), report);
        optional("values", &[DNS_SUBDOMAIN, Check::MaxItems(1)]).apply(item, report);
    }
}

/// Validates the label values in required node selector terms. Those of preferred terms are not validated.
fn required_label_values(terms: Cursor<'_>, report: &mut Report) {
    for expression in terms.items().flat_map(|term| term.get("matchExpressions").items()) {
        optional("values", &[LABEL_VALUE]).apply(expression, report);
    }
}
