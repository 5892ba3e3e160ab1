//! Words the events of pods, and the certainty of a reconstruction.

use schedscope_api::Time;
use schedscope_api::finished_pod::{KubeletEviction, PodEnd};
use schedscope_reconstruction::{
    Certainty, DecisionVerdict, PodEvent, PodEventKind, ProfileChoice, ProfileMatch, Reconstruction,
    SampleExtent, Tally,
};

use crate::explain::codes::{CertaintyLevel, EventKind};
use crate::explain::model::{CertaintyReport, EventReport};
use crate::wording::counted;

pub(super) fn event_report(event: &PodEvent) -> EventReport {
    let node = &event.pod.spec.node_name;
    let on_node = if node.is_empty() { String::new() } else { format!(" on {node}") };
    let (kind, message) = match &event.kind {
        PodEventKind::Created => (EventKind::Created, format!("Created{on_node}")),
        PodEventKind::Listed => (EventKind::Listed, format!("First seen{on_node}")),
        PodEventKind::Bound => (EventKind::Bound, format!("Bound to {node}")),
        PodEventKind::Rejected { message, nominated } => {
            let counts = message.split(". ").next().unwrap_or_default().trim_end_matches('.');
            match nominated {
                Some(node) => (EventKind::Nominated, format!("Nominated to {node}: {counts}")),
                None => (EventKind::Rejected, format!("Rejected: {counts}")),
            }
        }
        PodEventKind::SchedulerError(message) => {
            (EventKind::SchedulerError, format!("Scheduler error: {message}"))
        }
        PodEventKind::Finished(status) => match &status.end {
            PodEnd::Succeeded => (EventKind::Succeeded, "Succeeded".to_owned()),
            PodEnd::Rejected(rejection) => {
                (EventKind::Failed, format!("Rejected by the kubelet: {rejection}"))
            }
            PodEnd::Evicted(KubeletEviction::Unknown) => {
                (EventKind::Evicted, "Evicted by the kubelet".to_owned())
            }
            PodEnd::Evicted(eviction) => (EventKind::Evicted, format!("Evicted by the kubelet: {eviction}")),
            PodEnd::Failed(failure) => (EventKind::Failed, failure.to_string()),
        },
        PodEventKind::ResizeDeferred => (EventKind::ResizeDeferred, format!("Resize deferred{on_node}")),
        PodEventKind::Preempted => (EventKind::Preempted, format!("Preempted{on_node}")),
        PodEventKind::Disrupted(reason) => (EventKind::Disrupted, format!("Disrupted{on_node}: {reason}")),
        PodEventKind::Terminating => (EventKind::Terminating, "Terminating".to_owned()),
        PodEventKind::Deleted if has_finished(event) => {
            (EventKind::Deleted, "Finished or deleted".to_owned())
        }
        PodEventKind::Deleted => (EventKind::Deleted, "Deleted".to_owned()),
    };

    EventReport { pod: event.pod.key().to_string(), ..timed_report(kind, message, event.gap_start, event.at) }
}

/// Returns the report of an event without a pod.
pub(super) fn timed_report(
    kind: EventKind,
    message: String,
    gap_start: Option<Time>,
    at: Time,
) -> EventReport {
    EventReport {
        time: at.to_rfc3339_nanos(),
        gap_start: gap_start.map(Time::to_rfc3339_nanos),
        pod: String::new(),
        kind,
        message: if gap_start.is_some() { message + " (or earlier, in a gap)" } else { message },
    }
}

/// Words the time of an event: `at TIME`, or `in a gap from TIME to TIME`.
pub(super) fn when(event: &PodEvent) -> String {
    time_clause(event.gap_start, event.at)
}

pub(super) fn time_clause(gap_start: Option<Time>, at: Time) -> String {
    let end = at.to_rfc3339();
    match gap_start {
        Some(start) => format!("in a gap from {} to {end}", start.to_rfc3339()),
        None => format!("at {end}"),
    }
}

/// Returns whether a pod may have left the watch because its containers exited.
pub(super) fn has_finished(event: &PodEvent) -> bool {
    let pod = &event.pod;
    pod.is_assigned() && !pod.is_terminating() && pod.condition("DisruptionTarget").is_none()
}

pub(super) fn certainty_report(reconstruction: &Reconstruction) -> CertaintyReport {
    const STATE: &str = "on a state that the scheduler can have seen";
    let verdict = &reconstruction.verdict;
    let (level, nodes, message) = match reconstruction.certainty() {
        Certainty::Reproduced => (CertaintyLevel::Reproduced, None, format!("reproduced {STATE}")),
        tied @ Certainty::Tied(n) => (CertaintyLevel::Tied, Some(n), format!("reproduced as {tied} {STATE}")),
        Certainty::Sampled(size) => (CertaintyLevel::Sampled, Some(size), sampled_message(verdict)),
        Certainty::NotReproduced => (
            CertaintyLevel::NotReproduced,
            None,
            format!("not reproduced. On the most likely state, {verdict}"),
        ),
    };
    CertaintyReport { level, nodes, message }
}

fn sampled_message(verdict: &DecisionVerdict) -> String {
    let DecisionVerdict::Sampled(sample) = verdict else {
        return format!("possible, but not verifiable: {verdict}");
    };

    match sample.extent {
        SampleExtent::Run { is_order_known: true, .. } => format!("reproduced in a sample: {sample}"),
        SampleExtent::Run { is_order_known: false, .. } => format!(
            "reproduced in a sample: {sample}. The order of nodes cannot be known, because it depends on when the scheduler started"
        ),
        SampleExtent::Unknown => format!(
            "possible: {sample}. The order of nodes cannot be known, so it is compared with all that are no better"
        ),
    }
}

/// Words how much better a profile matches than the recorded one.
pub(super) fn profile_remark(best: &ProfileMatch) -> String {
    let ProfileMatch { choice, tally: Tally { n_tested, n_reproduced, n_as_assumed }, .. } = best;
    let flag = match choice {
        ProfileChoice::Preset(preset) => format!(" (--preset {preset})"),
        ProfileChoice::Default => String::new(),
    };
    let start = if best.is_convincing() { "It is explained with" } else { "The scheduler may have" };

    format!(
        "{start} {choice}{flag}, which reproduces {n_reproduced} of {}. The recorded configuration reproduces {n_as_assumed}.",
        counted(*n_tested, "nearby binding")
    )
}
