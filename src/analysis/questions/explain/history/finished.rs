//! Reports why a pod has ended, according to its status.

use std::sync::Arc;

use schedscope_api::fact::LastStatus;
use schedscope_api::finished_pod::{KubeletEviction, PodEnd};
use schedscope_api::{NamespacedName, Time};
use schedscope_reconstruction::{PodEvent, PodEventKind};
use schedscope_sandbox::Sandbox;

use super::events::when;
use super::query::{HistoryError, HistoryQuery, HistoryReport};
use super::rebuilt::{NotRebuilt, rebuild};
use crate::cluster::ClusterState;
use crate::diagnosis::diagnose;
use crate::explain::build::empty_report;
use crate::explain::codes::PodStatus;
use crate::explain::model::Explanation;
use crate::explain::summary::Summary;

/// Reports on the last pod with the query's name, which is bound, finished or deleted in the input of `cluster`.
///
/// # Errors
/// Returns an error if the name is ambiguous, or the node to compare with does not exist.
pub fn explain_from_events(
    cluster: &Sandbox,
    query: &HistoryQuery,
) -> Result<Result<HistoryReport, NotRebuilt>, HistoryError> {
    let namesakes = cluster.inventory().finished_pods.keys().filter(|key| *key.name == *query.name);
    let namespace = query.select_namespace(namesakes.map(|key| &key.namespace))?;
    let ended =
        namespace.and_then(|it| explain_finished(cluster, &NamespacedName::new(it, query.name.as_str())));

    let rebuilt = rebuild(cluster, query)?;
    let Some(ended) = ended else { return Ok(rebuilt) };

    // Why a pod failed matters more than why it got its node, unless a scheduler has preempted it.
    let has_failed = ended.explanation.diagnosis.cause.is_some();
    let is_better = |report: &HistoryReport| {
        report.explanation.eviction.is_some()
            || report.cycle.is_some() && (!has_failed || query.against.is_some())
    };
    Ok(Ok(match rebuilt {
        Ok(report) if is_better(&report) => report,
        Ok(report) => HistoryReport { cycle: report.cycle, ..ended },
        Err(_) => ended,
    }))
}

/// Reports how a pod has ended, if it is in the phase `Succeeded` or `Failed` in the input of `sandbox`.
pub fn explain_finished(sandbox: &Sandbox, key: &NamespacedName) -> Option<HistoryReport> {
    let cluster = ClusterState::of(sandbox);
    let pod = cluster.finished_pod(key)?;
    let finished = cluster.inventory.finished_pods.get(key)?;

    let mut summary = Summary::new(pod, &diagnose(cluster, pod));
    if let Some(time) = finished.at.map(Time::to_rfc3339) {
        summary
            .remarks
            .push(format!("Its phase is {}, and its latest timestamp is {time}.", pod.status.phase));
    }

    let explanation = Explanation {
        status: if matches!(finished.end, PodEnd::Evicted(_)) {
            PodStatus::Evicted
        } else {
            PodStatus::Deleted
        },
        headline: summary.headline.clone(),
        diagnosis: summary,
        ..empty_report(pod)
    };
    Some(HistoryReport { explanation, pending: Some(Arc::clone(pod)), ..HistoryReport::default() })
}

pub(super) fn is_eviction_by_kubelet(event: &PodEvent) -> bool {
    matches!(&event.kind, PodEventKind::Finished(status) if matches!(status.end, PodEnd::Evicted(_)))
}

/// Adds the recorded end of a pod to the summary of its decision. What its kubelet did becomes the headline.
pub(super) fn add_last_status(summary: &mut Summary, event: &PodEvent, status: &LastStatus) {
    let when = when(event);
    let (verb, reason) = match &status.end {
        PodEnd::Succeeded => return summary.remarks.push(format!("It succeeded {when}.")),
        PodEnd::Failed(failure) => return summary.remarks.push(format!("It ended {when}. {failure}.")),
        PodEnd::Rejected(rejection) => ("rejected", format!(": {rejection}")),
        PodEnd::Evicted(KubeletEviction::Unknown) => ("evicted", String::new()),
        PodEnd::Evicted(eviction) => ("evicted", format!(": {eviction}")),
    };

    let pod = &event.pod;
    let headline =
        format!("Pod {} was {verb} by the kubelet of {} {when}{reason}.", pod.key(), pod.spec.node_name);
    summary.remarks.insert(0, std::mem::replace(&mut summary.headline, headline));
    if !status.message.is_empty() {
        summary.remarks.insert(0, format!("Kubelet's message: {}", status.message));
    }
    summary.is_placed = false;
}
