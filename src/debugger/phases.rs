//! Re-executes a scheduling cycle phase by phase on a copy of the target.
//!
//! The members of a pod group are scheduled one after another in a single operation, which keeps only the
//! last member's trace. Stepping through the phases again recovers the other traces.

use schedscope_sandbox::Sandbox;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::input::{Command, Input};
use schedscope_scheduler::trace::{CycleOutcome, CycleTrace};

use crate::breakpoints::Condition;
use crate::breakpoints::matching::{Match, SchedulerProgress, find_matches};
use crate::history::StoredOperation;
use crate::target::Target;

/// Returns a copy in which the next cycle can be stepped phase by phase, or `None` if there is no cycle to
/// run. `entry` is the next history entry; its extender responses are reused.
pub(crate) fn stepping_copy(target: &Target, entry: &StoredOperation<Target>) -> Option<Sandbox> {
    let recorded = entry.op.input_group().into_iter().flat_map(|group| group.extender_responses());
    let responses = recorded.chain(&entry.external.responses).cloned();
    let sandbox = match target {
        Target::Replay(replay) => {
            let mut sandbox = replay.resume(|sandbox| sandbox.begin_capture(responses));
            sandbox.settle();
            sandbox
        }
        Target::Sandbox(sandbox) => {
            let mut sandbox = sandbox.clone();
            sandbox.begin_capture(responses);
            sandbox
        }
    };

    // After a binding cycle has been stepped until it must wait, the next cycle operation only releases it.
    let only_releases = sandbox.scheduler().has_stepped_binding_cycle() && is_cycle_over(sandbox.scheduler());
    (sandbox.can_step() && !only_releases).then_some(sandbox)
}

/// Like `stepping_copy`, but only if `entry` is a whole cycle that may belong to a pod group.
pub(crate) fn group_stepping_copy(target: &Target, entry: &StoredOperation<Target>) -> Option<Sandbox> {
    let has_groups = !target.scheduler().objects().pod_groups.is_empty();
    if has_groups && entry.op.is_cycle() { stepping_copy(target, entry) } else { None }
}

/// Whether the scheduling cycle has finished, and any stepped binding cycle has finished or must wait.
pub(crate) fn is_cycle_over(scheduler: &Scheduler) -> bool {
    if scheduler.is_in_cycle() {
        return false;
    }
    if !scheduler.has_stepped_binding_cycle() {
        return true;
    }

    // Only its plugins know whether a binding cycle is blocked. If it is, the next phase pops another pod.
    let mut probe = scheduler.clone();
    probe.handle(scheduler.now(), Input::Command(Command::NextPhase));
    probe.is_in_cycle()
}

/// Runs phases until the cycle is over or `should_stop` returns true. It is called after each phase, with the
/// progress before that phase. Returns the number of phases and whether `should_stop` returned true.
pub(crate) fn step_until(
    sandbox: &mut Sandbox,
    mut should_stop: impl FnMut(&SchedulerProgress, &Scheduler) -> bool,
) -> (usize, bool) {
    let mut n_phases = 0;
    loop {
        let before = SchedulerProgress::of(sandbox.scheduler());
        if !sandbox.step_phase() {
            return (n_phases, false);
        }
        n_phases += 1;
        let is_stopped = should_stop(&before, sandbox.scheduler());
        if is_stopped || is_cycle_over(sandbox.scheduler()) {
            return (n_phases, is_stopped);
        }
    }
}

/// Returns the last phase of the next cycle at which `condition` holds.
pub fn last_match(mut sandbox: Sandbox, condition: &Condition, skips_final_phase: bool) -> Option<Match> {
    let mut last = None;
    step_until(&mut sandbox, |before, scheduler| {
        let is_last = is_cycle_over(scheduler);
        let found = find_matches(&[condition], before, scheduler, &[]).pop();
        if let Some(found) = found
            && !(is_last && skips_final_phase)
        {
            last = Some(Match { is_last, ..found });
        }
        false
    });
    last
}

/// Calls `visit` with the trace of each cycle that completes in the next step, until `visit` returns false.
/// Returns true if it never did. A pod group member that is tried in several placements has several traces.
pub(crate) fn visit_traces(sandbox: &mut Sandbox, visit: &mut impl FnMut(&CycleTrace) -> bool) -> bool {
    let (_, is_stopped) = step_until(sandbox, |before, scheduler| {
        let has_advanced = SchedulerProgress::of(scheduler).phase != before.phase;
        let finished = scheduler.newest_trace().filter(|trace| trace.outcome != CycleOutcome::InProgress);
        has_advanced && finished.is_some_and(|trace| !visit(trace))
    });
    !is_stopped
}
