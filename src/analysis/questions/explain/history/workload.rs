//! Lists what happened to the pods of a workload.

use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, Time};
use schedscope_reconstruction::{ClusterHistory, PodHistory};

use super::listing::Listing;
use super::query::{HistoryError, HistoryQuery, HistoryReport, selector};
use crate::causes::WorkloadName;
use crate::explain::codes::PodStatus;
use crate::wording::counted;

/// The kinds that own ReplicaSets, each with the label whose value they append to their name.
const TEMPLATE_HASH_LABELS: [(&str, &str); 2] =
    [("Deployment", "pod-template-hash"), ("Rollout", "rollouts-pod-template-hash")];

/// Reports the events of the pods of the workload with this kind, such as `Deployment`, and the query's name. Returns
/// `None` if the query has no `since` and the pods have no event.
///
/// # Errors
/// Returns an error if the log cannot be read, or the name is ambiguous.
pub fn explain_workload(
    kind: &str,
    query: &HistoryQuery,
    history: &mut ClusterHistory<'_>,
) -> Result<Option<HistoryReport>, HistoryError> {
    let (from, to) = query.period(history);
    let pods = query.pods(history, from, |pod| is_owned(pod, kind, &query.name))?;
    let listing = Listing::new(&pods, from, to);
    if listing.is_empty() && query.since.is_none() {
        return Ok(None);
    }

    let namespace = pods.first().map(|it| &*it.pod.metadata.namespace).or(query.namespace.as_deref());
    let key = NamespacedName::new(namespace.unwrap_or("default"), query.name.as_str());
    let workload = WorkloadName { kind: kind.into(), key };
    let mut report = listing.report(&workload.to_string(), &workload.key, history)?;

    let pending: Vec<&PodHistory> = pods.iter().filter(|pod| is_pending_at(pod, to)).collect();
    if let Some(last) = pending.last() {
        let summary = &mut report.explanation.diagnosis;
        summary.remarks.insert(0, format!("{} had no node at the end.", counted(pending.len(), "pod")));
        summary.is_placed = false;
        report.explanation.status = PodStatus::Pending;
        report.related = selector(last, to);
    }

    let bound =
        pods.iter().rfind(|it| it.pod.is_assigned() && !it.pod.is_terminating() && it.end().is_none());
    report.bound = bound.map(|it| Arc::clone(&it.pod));
    Ok(Some(report))
}

/// Returns whether the workload controls the pod, directly or through a ReplicaSet or a Job. Those may no longer
/// exist, so their owner is derived from the names that its controller gives them.
fn is_owned(pod: &Pod, kind: &str, name: &str) -> bool {
    let Some(owner) = pod.metadata.controller() else { return false };
    let suffix = owner.name.strip_prefix(name).and_then(|rest| rest.strip_prefix('-'));
    match (owner.kind.as_str(), suffix) {
        (direct, None) => direct.eq_ignore_ascii_case(kind) && owner.name == name,
        ("ReplicaSet", Some(hash)) => TEMPLATE_HASH_LABELS.iter().any(|(top, label)| {
            top.eq_ignore_ascii_case(kind) && pod.metadata.labels.get(*label).is_some_and(|it| **it == *hash)
        }),
        ("Job", Some(minutes)) => kind == "CronJob" && minutes.bytes().all(|byte| byte.is_ascii_digit()),
        _ => false,
    }
}

fn is_pending_at(pod: &PodHistory, at: Time) -> bool {
    let last = pod.events.iter().rfind(|event| event.at <= at);
    last.is_some_and(|event| !event.is_end() && !event.pod.is_assigned())
}
