//! Finds a pod's last scheduling cycle in a history.

use std::ops::Range;

use schedscope_api::Object;
use schedscope_api::objects::Pod;
use schedscope_sandbox::Sandbox;
use schedscope_scheduler::input::Input;
use schedscope_scheduler::pod_stages::{PodStage, StageChange};
use schedscope_scheduler::trace::{CycleOutcome, CycleTrace};

use crate::debugger::Debugger;
use crate::history::{History, Machine as _};
use crate::operation::Operation;
use crate::phases::{group_stepping_copy, visit_traces};
use crate::target::Target;

/// The last scheduling cycle of a pod.
#[derive(Debug)]
pub struct RecordedDecision {
    /// The state just before the cycle.
    pub before: Target,
    /// The trace of the cycle.
    pub trace: CycleTrace,
    /// If the pod was nominated to a node before the cycle, the trace of the last cycle that selected victims for it.
    pub preemption: Option<CycleTrace>,
}

struct FoundCycle {
    /// The checkpoint that precedes the cycle.
    checkpoint: Target,
    /// The positions from the checkpoint to the start of the cycle.
    lead_in: Range<usize>,
    trace: CycleTrace,
}

/// Returns the last scheduling cycle of `pod` before the current position of a replay, or `None` if the recording has
/// none. Predictions do not count. `pod` is the last version of the pod.
///
/// Only the segments in which the pod was pending are replayed, latest first.
pub fn find_decision(debugger: &Debugger, pod: &Pod) -> Option<RecordedDecision> {
    let history = debugger.history();
    let is_run = |trace: &CycleTrace| !matches!(trace.outcome, CycleOutcome::Skipped { .. });
    let FoundCycle { checkpoint: mut before, lead_in, trace } =
        find_cycle(history, pod, end_of_pending(debugger, pod)?, is_run)?;
    before.set_lean(true);
    for position in lead_in.clone() {
        history.reexecute(&mut before, history.branch(), position)?;
    }
    before.set_lean(false);
    let is_nominated = !trace.pod_info.pod.status.nominated_node_name.is_empty()
        || before.scheduler().nominations().any(|(_, nominated)| nominated.uid() == pod.uid());
    let preemption = is_nominated.then(|| find_cycle(history, pod, lead_in.end, has_victims)).flatten();
    Some(RecordedDecision { before, trace, preemption: preemption.map(|found| found.trace) })
}

/// Returns the cycle in which a sandbox bound `pod` before the current position, or `None` if the history has none.
pub fn find_simulated_decision(debugger: &Debugger, pod: &Pod) -> Option<RecordedDecision> {
    let history = debugger.history();
    let key = pod.key();
    let is_pop = |change: &StageChange| change.pod == key && change.stage == PodStage::Scheduling;
    let start = history.find_back(history.position(), |entry| {
        entry.op.input_group().is_none() && entry.summary.stage_changes.iter().any(is_pop)
    })?;

    // A reevaluation first has to make the pod pending.
    let start = start + usize::from(matches!(history.entry(start)?.op, Operation::Reevaluate(_)));
    let before = history.copy_at(history.branch(), start)?;
    // Otherwise the cycle is that of a namesake.
    if !is_pending(&before, pod) {
        return None;
    }

    let mut copy = before.clone();
    copy.set_lean(false);
    for position in start..history.position() {
        let group_copy = group_stepping_copy(&copy, history.entry(position)?);
        history.reexecute(&mut copy, history.branch(), position)?;
        if copy.scheduler().is_in_cycle() {
            continue;
        }

        let trace = copy.scheduler().trace_of(&key).cloned().or_else(|| member_trace(group_copy?, pod))?;
        let has_bound = trace.selected_node() == Some(&pod.spec.node_name);
        return has_bound.then_some(RecordedDecision { before, trace, preemption: None });
    }
    None
}

/// Returns the trace of a bound pod in the next cycle of its pod group, of which a scheduler keeps only the last.
fn member_trace(mut before: Sandbox, pod: &Pod) -> Option<CycleTrace> {
    let mut found = None;
    visit_traces(&mut before, &mut |trace: &CycleTrace| {
        if trace.uid() == pod.uid() && trace.selected_node() == Some(&pod.spec.node_name) {
            found = Some(trace.clone());
        }
        true
    });
    found
}

fn has_victims(trace: &CycleTrace) -> bool {
    let evidence = trace.preemption();
    evidence.and_then(|it| it.selected_candidate()).is_some_and(|it| !it.victims.pods.is_empty())
}

/// Returns the last cycle of `pod` that starts before the position `end` and satisfies `is_match`.
fn find_cycle(
    history: &History<Target>,
    pod: &Pod,
    mut end: usize,
    is_match: fn(&CycleTrace) -> bool,
) -> Option<FoundCycle> {
    while end > history.start() {
        let (from, checkpoint) = history.copy_before(history.branch(), end - 1)?;
        if let Some((position, trace)) = last_cycle(history, checkpoint.clone(), from..end, pod, is_match) {
            return Some(FoundCycle { checkpoint, lead_in: from..position, trace });
        }

        if !is_pending(&checkpoint, pod) {
            return None;
        }
        end = from;
    }
    None
}

/// Returns the position after the last operation before which the pod may have been pending.
fn end_of_pending(debugger: &Debugger, pod: &Pod) -> Option<usize> {
    let history = debugger.history();
    if is_pending(history.machine(), pod) {
        return Some(history.position());
    }

    let mut gap = None;
    for position in (history.start()..history.position()).rev() {
        // The operations of a fork follow the recorded ones.
        let Some(group) = history.entry(position)?.op.input_group() else { continue };
        if group.split_at_snapshot().is_some_and(|(snapshot, _)| snapshot.gap.is_some()) {
            gap = Some(position);
        }

        for input in group.inputs().rev() {
            let (Input::Added(Object::Pod(version))
            | Input::Updated { old: Object::Pod(version), .. }
            | Input::Deleted(Object::Pod(version))) = input
            else {
                continue;
            };
            if version.uid() != pod.uid() {
                continue;
            }

            if !version.is_assigned() {
                // If no input assigned or deleted the pod, that happened in a gap.
                let has_ended = match input {
                    Input::Updated { new: Object::Pod(new), .. } => new.is_assigned(),
                    other => matches!(other, Input::Deleted(_)),
                };
                return if has_ended { Some(position + 1) } else { gap.or(Some(position + 1)) };
            }
            if matches!(input, Input::Added(_)) {
                return None;
            }
        }
    }
    gap
}

fn is_pending(target: &Target, pod: &Pod) -> bool {
    let current = target.scheduler().objects().pods.get(&pod.key());
    current.is_some_and(|current| current.uid() == pod.uid() && !current.is_assigned())
}

/// Replays the operations at `positions` on `copy`. Returns the last cycle of the pod that starts in them and
/// satisfies `is_match`, and the position before it.
fn last_cycle(
    history: &History<Target>,
    mut copy: Target,
    positions: Range<usize>,
    pod: &Pod,
    is_match: fn(&CycleTrace) -> bool,
) -> Option<(usize, CycleTrace)> {
    let key = pod.key();
    let mut last = None::<(usize, CycleTrace)>;

    // The position before the latest cycle of any pod. A cycle that started earlier is found with earlier operations.
    let mut cycle_start = positions.start;
    let n_earlier = copy.scheduler().counts().cycles;

    // A cycle that is running at the end is followed until it has a result.
    for position in positions.start..history.position() {
        if position >= positions.end && !copy.scheduler().is_in_cycle() {
            break;
        }

        let is_traced = is_pending(&copy, pod);
        copy.set_lean(!is_traced);
        if !copy.scheduler().is_in_cycle() {
            cycle_start = position;
        }

        let Target::Replay(replay) = &mut copy else { break };
        let Some(group) = history.entry(position)?.op.input_group() else { break };
        replay.play(group, |_, replayer| {
            let periods = replayer.scheduler().observed_periods();
            let trace = replayer
                .scheduler()
                .trace_of(&key)
                .filter(|trace| !periods.contains_cycle(trace.number))
                .filter(|trace| trace.uid() == pod.uid() && trace.number > n_earlier && is_match(trace));
            let Some(trace) = trace else { return };

            match &mut last {
                Some((_, known)) if known.number == trace.number => {
                    if (&known.phases, &known.outcome) != (&trace.phases, &trace.outcome) {
                        known.clone_from(trace);
                    }
                }
                _ => last = Some((cycle_start, trace.clone())),
            }
        });
    }

    last.filter(|(_, trace)| trace.outcome != CycleOutcome::InProgress)
}
