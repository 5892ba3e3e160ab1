//! Parses the expectations of a scenario file.

use schedscope_api::Str;
use schedscope_api::manifest::value::Value;

use super::fields::{Field, Table};
use crate::scenario::plan::{Count, Expect, Expectation, ExpectedPodState, PodFilter};

const COUNT_EXAMPLE: &str = "{pods: 'web-*', zone: zone-a, placed: 2-3}";

/// Parses one expectation about a pod, a set of pods, or totals.
pub(super) fn read(field: &Field<'_>) -> Option<Expectation> {
    let table = field.table()?;
    let line = field.line();
    let condition = if let Some(pod) = table.get("pod") {
        pod_condition(&table, &pod)
    } else if let Some(pods) = table.get("pods") {
        count_condition(&table, &pods)
    } else {
        totals(&table)
    };
    table.finish();
    Some(Expectation { condition: condition?, line })
}

fn pod_condition(table: &Table<'_>, pod: &Field<'_>) -> Option<Expect> {
    let name = Str::from(pod.text()?);
    let text = |key| table.get(key).and_then(|field| field.text()).map(Str::from);

    let mut states = Vec::new();
    if table.get("placed").and_then(|field| field.flag()) == Some(true) {
        states.push(ExpectedPodState::On(None));
    }
    if let Some(node) = text("node") {
        states.push(ExpectedPodState::On(Some(node)));
    }
    if let Some(zone) = text("zone") {
        states.push(ExpectedPodState::InZone(zone));
    }
    if let Some(field) = table.get("nodeLabel") {
        match pair(&field.text()?) {
            Some((label, value)) => states.push(ExpectedPodState::OnLabel(label, value)),
            None => field.report("a label such as tier=web is expected"),
        }
    }
    if let Some(field) = table.get("pending") {
        states.push(ExpectedPodState::Pending(match field.node.value {
            Value::Bool(true) => "".into(),
            _ => field.text()?.into(),
        }));
    }
    if table.get("gone").and_then(|field| field.flag()) == Some(true) {
        states.push(ExpectedPodState::Absent);
    }

    match (states.len(), states.pop()) {
        (1, Some(state)) => Some(Expect::Pod { pod: name, state }),
        _ => table.field.invalid(
            "specify one of placed: true, node, zone, nodeLabel, pending: REASON (or true), gone: true",
        ),
    }
}

fn count_condition(table: &Table<'_>, pods: &Field<'_>) -> Option<Expect> {
    let mut filter = PodFilter { pattern: Some(pods.text()?.into()), ..PodFilter::default() };
    let text = |key| table.get(key).and_then(|field| field.text()).map(Str::from);
    filter.zone = text("zone");
    filter.node = text("node");
    for field in table.get("labels").map(|field| field.one_or_more()).unwrap_or_default() {
        for part in field.text()?.split(',') {
            match pair(part) {
                Some(label) => filter.labels.push(label),
                None => field.report("labels such as app=web,tier=a are expected"),
            }
        }
    }

    let count = |key| table.get(key).and_then(|field| count(&field));
    let placed = count("placed");
    let pending = count("pending");
    let total = count("count");
    let per_node = count("perNode");
    if placed.or(pending).or(total).or(per_node).is_none() {
        table.report(format!("specify a count: placed, pending, count or perNode, as in {COUNT_EXAMPLE}"));
    }

    if pending.is_some() && (filter.node.is_some() || filter.zone.is_some()) {
        table.report("a pending pod has no node, so pending cannot be combined with node or zone");
    }

    Some(Expect::Pods { filter, placed, pending, count: total, per_node })
}

fn totals(table: &Table<'_>) -> Option<Expect> {
    let count = |key| table.get(key).and_then(|field| count(&field));
    let preempted = count("preempted");
    let attempts = count("attempts");
    let nodes = count("nodes");
    if preempted.or(attempts).or(nodes).is_none() {
        return table.field.invalid(format!(
            "specify what to check: pod, pods, preempted, attempts or nodes, as in {COUNT_EXAMPLE}"
        ));
    }
    Some(Expect::Totals { preempted, attempts, nodes })
}

fn count(field: &Field<'_>) -> Option<Count> {
    match Count::parse(&field.text()?) {
        None => field.invalid("a number such as 3, \">=3\", \"<5\" or 3-5 is expected"),
        Some(Count { min: 0, max: u64::MAX }) => {
            field.invalid("every number is at least 0, so this tests nothing")
        }
        count => count,
    }
}

fn pair(text: &str) -> Option<(Str, Str)> {
    let (key, value) = text.split_once('=')?;
    (!key.is_empty()).then(|| (Str::from(key.trim()), Str::from(value.trim())))
}
