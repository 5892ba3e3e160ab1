//! Lists what happened to the pods of a workload.

use std::sync::Arc;

use schedscope_api::inventory::Inventory;
use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, ObjectStore, Time};
use schedscope_reconstruction::{ClusterHistory, PodEvent, PodEventKind, PodHistory};

use super::events::{event_report, has_finished};
use super::eviction::preemptor_clause;
use super::query::{HistoryError, HistoryQuery, HistoryReport, ends_before, outage_remark, selector};
use crate::causes::WorkloadName;
use crate::explain::counted;
use crate::explain::report::document::N_EVENTS;
use crate::explain::report::model::{EventReport, Explanation, PodStatus, SCHEMA};
use crate::explain::report::summary::Summary;
use crate::warnings::cluster_warnings;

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
    let in_period = |event: &&PodEvent| (from..=to).contains(&event.at) && event.kind != PodEventKind::Listed;
    let mut events: Vec<&PodEvent> = pods.iter().flat_map(|pod| &pod.events).filter(in_period).collect();
    if events.is_empty() && query.since.is_none() {
        return Ok(None);
    }

    events.sort_by_key(|event| event.at);
    let mut reports: Vec<EventReport> = events.iter().copied().map(event_report).collect();

    // Each preemptor may require another segment, so only those that a shortened list shows are looked up.
    let n_victims = events.iter().filter(|event| event.kind == PodEventKind::Preempted).count();
    let unnamed = (n_victims > N_EVENTS).then(|| {
        format!("Only the last {N_EVENTS} of {n_victims} victims name their preemptor. Explain an earlier one by its name.")
    });
    let preemptions =
        events.iter().zip(&mut reports).filter(|(event, _)| event.kind == PodEventKind::Preempted);
    for (event, report) in preemptions.rev().take(N_EVENTS) {
        report.message += &preemptor_clause(&history.preemptor(event)?);
    }

    let namespace = pods.first().map(|it| &*it.pod.metadata.namespace).or(query.namespace.as_deref());
    let key = NamespacedName::new(namespace.unwrap_or("default"), query.name.as_str());
    let workload = WorkloadName { kind: kind.into(), key };
    let totals = totals(
        &reports,
        events.iter().any(|event| event.kind == PodEventKind::Deleted && has_finished(event)),
    );
    let headline = format!("{workload} from {} to {}: {totals}.", from.to_rfc3339(), to.to_rfc3339());

    let pending: Vec<&PodHistory> = pods.iter().filter(|pod| is_pending_at(pod, to)).collect();
    let still_pending =
        (!pending.is_empty()).then(|| format!("{} had no node at the end.", counted(pending.len(), "pod")));
    let remarks = still_pending
        .into_iter()
        .chain(unnamed)
        .chain(outage_remark(history, from, to, events.iter().copied()))
        .collect();

    // The pod that most needs an explanation: one that is Pending, the last victim, or the last one that was bound.
    let last_with = |kind: PodEventKind| {
        let event = events.iter().rfind(|event| event.kind == kind)?;
        pods.iter().find(|it| it.pod.uid() == event.pod.uid())
    };
    let related = pending.last().copied();
    let related =
        related.or_else(|| last_with(PodEventKind::Preempted)).or_else(|| last_with(PodEventKind::Bound));

    let bound =
        pods.iter().rfind(|it| it.pod.is_assigned() && !it.pod.is_terminating() && it.end().is_none());

    let explanation = Explanation {
        schema: SCHEMA,
        pod: workload.key.to_string(),
        status: if pending.is_empty() { PodStatus::Placed } else { PodStatus::Pending },
        headline: headline.clone(),
        diagnosis: Summary { headline, remarks, is_placed: pending.is_empty(), ..Summary::default() },
        events: reports,
        ..Explanation::default()
    };

    // No state is loaded, so only the coverage is checked, and not the references between the objects of a snapshot.
    let inventory = Inventory { is_snapshot: false, ..history.inventory(to) };
    let warnings = cluster_warnings(&ObjectStore::default(), &inventory);
    Ok(Some(HistoryReport {
        bound: bound.map(|it| Arc::clone(&it.pod)),
        explanation,
        warnings,
        is_inconclusive: ends_before(history, to),
        related: related.and_then(|pod| selector(pod, to)),
        ..HistoryReport::default()
    }))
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

/// Counts the pods by what happened to them.
fn totals(events: &[EventReport], may_have_finished: bool) -> String {
    let kinds = [
        "created",
        "bound",
        "rejected",
        "scheduler-error",
        "nominated",
        "preempted",
        "disrupted",
        "evicted",
        "succeeded",
        "failed",
        "deleted",
    ];
    let mut parts: Vec<String> = Vec::new();
    for kind in kinds {
        // A pod can be rejected many times, and a name can be deleted many times.
        let mut pods: Vec<&str> =
            events.iter().filter(|it| it.kind == kind).map(|it| it.pod.as_str()).collect();
        if matches!(kind, "rejected" | "scheduler-error" | "nominated") {
            pods.sort_unstable();
            pods.dedup();
        }

        let kind = match kind {
            "deleted" if may_have_finished => "finished or deleted",
            "scheduler-error" => "with a scheduler error",
            _ => kind,
        };
        match (pods.len(), parts.is_empty()) {
            (0, _) => {}
            (n, true) => parts.push(format!("{} {kind}", counted(n, "pod"))),
            (n, false) => parts.push(format!("{n} {kind}")),
        }
    }

    if parts.is_empty() {
        "no pod of it was created, scheduled or deleted".to_owned()
    } else {
        parts.join(", ")
    }
}
