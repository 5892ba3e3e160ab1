//! The words for the result of a phase.

use schedscope_scheduler::framework::Status;
use schedscope_scheduler::framework::extender::EXTENDER_NAME;
use schedscope_scheduler::trace::{Bypass, CycleTrace, Interruption, Phase, PhaseResult, WaitsFor};

use crate::wording::text::listed;

const N_PLUGINS_NAMED: usize = 3;

/// Formats a status as its code and its message: `Unschedulable: Insufficient cpu`.
pub fn status_text(status: &Status) -> String {
    match status.message().as_str() {
        "" => status.code().to_string(),
        message => format!("{}: {message}", status.code()),
    }
}

/// Says what a running phase waits for: `waiting for the response`.
pub fn wait_text(waits_for: &WaitsFor) -> String {
    let what = match waits_for {
        WaitsFor::Extender | WaitsFor::Binding(EXTENDER_NAME) => "the response of an extender".to_owned(),
        WaitsFor::Write => "the response to a plugin's write".to_owned(),
        WaitsFor::Evictions => "the evictions".to_owned(),
        WaitsFor::Nomination => "the patch of nominatedNodeName".to_owned(),
        WaitsFor::Plugins(plugins) => listed(plugins, N_PLUGINS_NAMED),
        WaitsFor::Binding(_) => "the response".to_owned(),
    };
    format!("waiting for {what}")
}

/// Says why a phase did not run: `not run: PreFilter rejected the pod`.
pub const fn bypass_text(why: Bypass) -> &'static str {
    match why {
        Bypass::NotApplicable | Bypass::NoChoice => "not needed",
        Bypass::RejectedAtPreFilter => "not run: PreFilter rejected the pod",
        Bypass::Picked => "not run: the operator picked the node",
        Bypass::PreFlightFailed => "not run: PreBindPreFlight failed before it",
        Bypass::Interrupted(Interruption::Aborted) => "not run: the attempt was aborted",
        Bypass::Interrupted(Interruption::GroupFailed) => "not run: the pod group was not scheduled",
        Bypass::Interrupted(Interruption::Superseded) => "not run: another pod has the same UID",
    }
}

/// Returns a sentence about a phase that has no results of plugins.
pub fn why_not_run(trace: &CycleTrace, phase: Phase) -> String {
    let phases = &trace.phases;
    match (phases.get(phase), phases.failed()) {
        (PhaseResult::Ended(status), _) => {
            format!("{phase} ended with {}.", status_text(status).trim_end_matches('.'))
        }
        (PhaseResult::Running(waits_for), _) => format!("{phase} is {}.", wait_text(waits_for)),
        (PhaseResult::Bypassed(why), _) => format!("{phase} was {}.", bypass_text(*why)),
        (PhaseResult::NotReached, Some(failed)) if phases.is_over() || phase > Phase::PostFilter => {
            format!("{phase} did not run: the attempt ended at {failed}.")
        }
        (PhaseResult::NotReached, None) if phases.is_over() => {
            format!("{phase} did not run: the attempt ended after {}.", phases.last())
        }
        (PhaseResult::NotReached, _) => format!("{phase} has not run yet."),
    }
}
