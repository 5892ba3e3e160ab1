//! Builds the explanation report for a scheduling cycle of a recording.

use schedscope_api::{Str, Time};
use schedscope_sandbox::Sandbox;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::trace::{CycleOutcome, CycleTrace};

use super::build::explain_with_trace;
use super::codes::{DecisionOutcome, PodStatus};
use super::model::{DecisionReport, Explanation};
use super::summary::{Summary, sentence};
use crate::analysis::AnalysisError;
use crate::cluster::ClusterState;
use crate::traces::cycle;
use crate::wording::as_clause;

/// A scheduling cycle of a recording.
#[derive(Clone, Debug)]
pub struct RecordedCycle {
    /// The scheduler just before the cycle.
    pub scheduler: Scheduler,
    /// A fork of that state, for its workloads and its inventory.
    pub sandbox: Sandbox,
    /// The trace of the cycle.
    pub trace: CycleTrace,
    /// An earlier cycle that selected victims for the pod.
    pub preemption: Option<CycleTrace>,
}

/// Explains a recorded cycle. `bound_to` is the pod's last node, and `bound_at` the time of that binding, if it is known.
/// If `node` is given, also evaluates the pod against it.
pub(super) fn explain_decision(
    recorded: &RecordedCycle,
    bound_to: Option<&Str>,
    bound_at: Option<Time>,
    node: Option<&Str>,
) -> Result<Explanation, AnalysisError> {
    let RecordedCycle { scheduler, sandbox, trace, preemption } = recorded;
    let before = ClusterState { scheduler, ..ClusterState::of(sandbox) };
    let key = trace.pod_key();
    let mut explanation = explain_with_trace(before, &key, node, Some(trace))?;

    // Next to the dates of a dump, a simulated one could put a binding before the pod's creation.
    let in_cycle = |number: u64, at: Time| {
        if sandbox.inventory().has_unrelated_clock() {
            format!("in cycle {number}")
        } else {
            format!("in cycle {number} at {}", at.to_rfc3339())
        }
    };
    let when = in_cycle(trace.number, trace.started);
    let selected = trace.selected_node();
    // The trace of a binding cycle ends early if a snapshot or another binding follows it at once.
    let is_bound = selected.is_some() && selected == bound_to;

    let summary = &mut explanation.diagnosis;
    let (outcome, status, headline) = match (&trace.outcome, selected) {
        (CycleOutcome::Unschedulable { message, .. }, _) => {
            summary.message = Some(message.clone());
            // Extenders, Reserve and Permit reject pods that pass every filter.
            let cause = summary.cause.as_ref().map_or(message, |cause| &cause.message);
            (
                DecisionOutcome::Unschedulable,
                PodStatus::Pending,
                format!("Pod {key} was rejected {when}: {}", as_clause(cause)),
            )
        }
        (CycleOutcome::Error { message, .. }, _) => (
            DecisionOutcome::Error,
            PodStatus::Error,
            format!("Scheduling pod {key} failed {when}: {message}"),
        ),
        (CycleOutcome::Waiting { node }, _) if !is_bound => {
            let headline = format!("Pod {key} was assigned to {node} {when}, and waited at Permit");
            (DecisionOutcome::WaitingAtPermit, PodStatus::WaitingAtPermit, headline)
        }
        (_, Some(node)) if is_bound => {
            // A cycle that is stepped, or waits at Permit, binds long after its start.
            let when = in_cycle(trace.number, bound_at.unwrap_or(trace.started));
            (DecisionOutcome::Bound, PodStatus::Placed, format!("Pod {key} was bound to {node} {when}"))
        }
        (_, Some(node)) => {
            (DecisionOutcome::Assigned, PodStatus::Placed, format!("Pod {key} was assigned to {node} {when}"))
        }
        (_, None) => {
            (DecisionOutcome::Unschedulable, PodStatus::Pending, format!("Pod {key} was not placed {when}"))
        }
    };

    let has_selected = matches!(status, PodStatus::Placed | PodStatus::WaitingAtPermit);
    if has_selected {
        let feasible = summary.feasible;
        let funnel = std::mem::take(&mut summary.funnel);
        *summary = Summary { feasible, funnel, ..Summary::default() };
    }
    summary.headline = sentence(headline);
    summary.is_placed = has_selected && bound_to.is_some();

    let victims = |trace: &CycleTrace| {
        let evidence = trace.preemption()?;
        evidence.selected.is_some().then(|| cycle::preemption(evidence))
    };
    if let Some(earlier) = preemption
        && let Some(victims) = victims(earlier)
    {
        summary
            .remarks
            .push(format!("It was nominated {}: {victims}.", in_cycle(earlier.number, earlier.started)));
    }
    if let Some(real) = trace.real_node() {
        summary.remarks.push(format!("That cycle scheduled it again on a fork. Its real node is {real}."));
    }
    if has_selected && bound_to.is_none() {
        summary.remarks.push("The recording has no binding of it.".to_owned());
    }
    if let CycleOutcome::Unschedulable { nominated_node: Some(node), .. } = &trace.outcome {
        let victims = victims(trace).map(|victims| format!(": {victims}")).unwrap_or_default();
        summary.remarks.push(format!("It was nominated to {node}{victims}."));
    }

    let decision = DecisionReport {
        cycle: Some(trace.number),
        time: trace.started.to_rfc3339_nanos(),
        attempt: Some(trace.attempt),
        outcome,
        node: selected.map(ToString::to_string),
        ..DecisionReport::default()
    };
    Ok(Explanation { status, next: String::new(), decision: Some(decision), ..explanation })
}
