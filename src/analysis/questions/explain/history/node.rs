//! Lists the pods that came to a node and left it, with the node's own changes.

use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, Time};
use schedscope_reconstruction::{ClusterHistory, NodeEvent, NodeEventKind, PodEvent, PodEventKind};

use super::events::timed_report;
use super::listing::Listing;
use super::query::{HistoryError, HistoryQuery, HistoryReport};
use crate::analysis::AnalysisError;
use crate::explain::codes::EventKind;
use crate::explain::model::EventReport;

/// Reports what happened on the node with the query's name. The query's namespace, if it has one, selects the pods.
///
/// # Errors
/// Returns an error if the log cannot be read, or has no such node in that period.
pub fn explain_node(
    query: &HistoryQuery,
    history: &mut ClusterHistory<'_>,
) -> Result<HistoryReport, HistoryError> {
    let name = query.name.as_str();
    let (from, to) = query.period(history);
    let mut changes =
        history.node_events(name, from)?.ok_or_else(|| AnalysisError::NodeNotFound(name.into()))?;
    changes.retain(|event| event.at >= from && event.gap_start.unwrap_or(event.at) <= to);

    let is_selected = |pod: &Pod| {
        *pod.spec.node_name == *name
            && query.namespace.as_deref().is_none_or(|namespace| *pod.metadata.namespace == *namespace)
    };
    let mut pods = history.pods(Some(name), from, is_selected)?;
    // A recorded sandbox starts by creating the pods of its input, which have not come to the node then.
    let is_as_loaded =
        |event: &PodEvent| event.kind == PodEventKind::Created && event.at == history.time_span().0;
    // For a pod that arrived in a gap, the history also derives what preceded its binding.
    pods.iter_mut()
        .for_each(|pod| pod.events.retain(|event| event.pod.is_assigned() && !is_as_loaded(event)));

    let mut report = Listing::new(&pods, from, to).report(
        &format!("Node {name}"),
        &NamespacedName::cluster(name),
        history,
    )?;
    let events = &mut report.explanation.events;
    events.splice(0..0, changes.iter().map(change_report));
    events.sort_by_cached_key(|event| Time::parse_rfc3339(&event.time));
    Ok(report)
}

fn change_report(event: &NodeEvent) -> EventReport {
    let message = match &event.kind {
        NodeEventKind::Created => "Node created".to_owned(),
        NodeEventKind::Deleted => "Node deleted".to_owned(),
        NodeEventKind::Unschedulable(true) => "Node cordoned".to_owned(),
        NodeEventKind::Unschedulable(false) => "Node uncordoned".to_owned(),
        NodeEventKind::Tainted(taint) => format!("Taint added: {taint}"),
        NodeEventKind::Untainted(taint) => format!("Taint removed: {taint}"),
        NodeEventKind::Condition(condition) => {
            format!("Node condition {}={}", condition.type_, condition.status)
        }
    };
    timed_report(EventKind::Node, message, event.gap_start, event.at)
}
