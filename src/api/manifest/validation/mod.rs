//! Finds the fields for which an API server would refuse to create an object.
//!
//! One walk follows an object along its schema. It reports each field that the schema lacks, and applies
//! the rules of each type that it meets. A rule for `core.Toleration` therefore holds in a pod, in a template and in a
//! RuntimeClass alike. The rules are those of the API reference, for the fields that the scheduler and the simulated
//! controllers read. A value passes if any supported release can accept it.
//!
//! The test `cluster::validation` compares verdicts and field paths with those of a real API server.

mod cursor;
mod devices;
mod metadata;
mod pods;
mod policies;
mod report;
mod resources;
mod rule;
mod storage;
mod workloads;

use std::sync::LazyLock;

use rustc_hash::FxHashMap;

use super::schema::{self, Field, Shape};
use super::tree::{Node, append_json};
use crate::template_digest::RECORDED_FIELD;
use cursor::Cursor;
use report::Report;
pub use report::{InvalidField, SelectorCheck};
use rule::{Rule, Table};

const TABLES: [Table; 6] =
    [devices::RULES, metadata::RULES, pods::RULES, policies::RULES, storage::RULES, workloads::RULES];

/// The rules of each type of the schema. The versions of a type share them.
static RULES: LazyLock<FxHashMap<&'static str, &'static [Rule]>> = LazyLock::new(|| {
    let by_name: FxHashMap<_, _> = TABLES.into_iter().flatten().copied().collect();
    schema::type_names().filter_map(|name| Some((name, *by_name.get(&*without_version(name))?))).collect()
});

fn without_version(type_name: &str) -> String {
    type_name.split('.').step_by(2).collect::<Vec<_>>().join(".")
}

/// Returns the invalid and unknown fields of an object. There are none if its kind is not one that the scheduler or the
/// simulated controllers read. A value of the wrong type is left to the decoder.
pub fn validate(
    api_version: &str,
    kind: &str,
    object: &serde_json::Value,
    check: SelectorCheck,
) -> Vec<InvalidField> {
    let mut nodes = Vec::new();
    append_json(object.clone(), 0, &mut nodes);
    validate_tree(api_version, kind, &nodes, 0, Some(check))
}

pub(super) fn validate_tree(
    api_version: &str,
    kind: &str,
    nodes: &[Node<'_>],
    root: usize,
    selector_check: Option<SelectorCheck>,
) -> Vec<InvalidField> {
    let Some(type_name) = schema::root_type(api_version, kind) else { return Vec::new() };
    let object = Cursor::new(nodes, root);
    let mut report = Report::new(type_name, selector_check);

    metadata::check_object(object.get("metadata"), &mut report);
    walk(object, type_name, true, &mut report);
    report.finish()
}

fn walk(object: Cursor<'_>, type_name: &str, has_rules: bool, report: &mut Report) {
    let fields = schema::fields_of(type_name);

    if has_rules {
        for rule in RULES.get(type_name).copied().unwrap_or_default() {
            if let Some(omitted) = rule.apply(object, report)
                && let Some(Field { child: Some(child), .. }) = schema::find(fields, rule.field)
            {
                walk(omitted, child, true, report);
            }
        }
    }

    for (name, value) in object.entries() {
        // Creating an object discards its status.
        let has_rules = has_rules && name != "status";
        match schema::find(fields, name) {
            Some(Field { shape, child: Some(child), .. }) if value.exists() => match shape {
                Shape::Single => walk(value, child, has_rules, report),
                Shape::List => value.items().for_each(|item| walk(item, child, has_rules, report)),
                Shape::Map => value.entries().for_each(|(_, item)| walk(item, child, has_rules, report)),
            },
            None if name != RECORDED_FIELD => report.unknown(value),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests;
