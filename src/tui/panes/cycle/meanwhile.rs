//! The lines about earlier attempts that have ended since the displayed cycle began.

use schedscope_analysis::traces::{self, DecisionMode};
use schedscope_analysis::wording::first_and_more;
use schedscope_scheduler::trace::{CycleOutcome, CycleTrace, Phase};
use schedscope_session::RunState;

use crate::panes::Cx;
use crate::panes::log::outcome_role;
use crate::panes::predicted::cycle_decision;
use crate::theme::Role;

const N_FAILURES_SHOWN: usize = 2;
const N_PODS_NAMED: usize = 3;

/// Returns a line for each of the last failures, and one for the bindings.
pub(super) fn lines(displayed: &CycleTrace, cx: &Cx<'_>) -> Vec<(String, Role)> {
    // While the session runs, they would move the tree with every frame.
    if cx.view.run_state != RunState::Paused || cx.view.cycle_source.is_some() {
        return Vec::new();
    }

    // The line of a pod group has its members up to Permit.
    let is_news = |trace: &&CycleTrace| {
        let is_of_group = trace.number == displayed.number;
        let has_failed_late =
            trace.phases.failed().is_some_and(|it| it > Phase::Permit && it <= trace.phases.last());
        let is_applied = cycle_decision(trace.number, cx) == DecisionMode::Applied;
        trace.outcome.is_final()
            && is_applied
            && (trace.number < displayed.number || is_of_group && has_failed_late)
    };
    let ended = cx.view.scheduler.other_cycles.iter().map(AsRef::as_ref).filter(is_news);
    let (bound, failed): (Vec<_>, Vec<_>) =
        ended.partition(|trace| matches!(trace.outcome, CycleOutcome::Bound { .. }));

    let (earlier, last) = failed.split_at(failed.len().saturating_sub(N_FAILURES_SHOWN));
    let mut lines: Vec<(String, Role)> = last.iter().rev().map(|trace| failure_line(trace)).collect();
    for (traces, what, role) in [(earlier, "failed", Role::StatusError), (&bound, "bound", Role::Muted)] {
        if !traces.is_empty() {
            let pods = first_and_more(traces.iter().map(|trace| trace.pod_key()), N_PODS_NAMED);
            lines.push((format!("meanwhile {what}: {pods}"), role));
        }
    }
    lines
}

fn failure_line(trace: &CycleTrace) -> (String, Role) {
    let verdict = traces::cycle_status_line(trace, DecisionMode::Applied);
    (
        format!("meanwhile cycle {}, {}: {verdict}", trace.number, trace.pod_key()),
        outcome_role(&trace.outcome),
    )
}
