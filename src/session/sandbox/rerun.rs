//! Runs a finished cycle again with another weight, rule or configuration, on a new branch.

use schedscope_api::{NamespacedName, Str};
use schedscope_debugger::{Debugger, Operation, OperationResult, StepOutcome, StepSize};
use schedscope_sandbox::edit::{Edit, EditOutcome, EditTarget};
use schedscope_scheduler::trace::CycleOutcome;

use super::playback::Playback;
use crate::command::{NavigateCommand, SessionCommand};
use crate::error::CommandError;
use crate::reply::Reply;

/// Decides whether a change of the scheduler applies to the cycle that is shown, or only to later ones.
#[derive(Debug, Default)]
pub(super) struct Reruns {
    /// A lesson asks about the cycles that follow its changes.
    is_in_lesson: bool,
    /// Who steps back before a cycle wants to change that one, and not the one before it, which the panes then show.
    is_stepped_back: bool,
    /// The pod whose cycle is shown in place of the latest.
    explained: Option<NamespacedName>,
}

impl Reruns {
    /// Notes a command that has run. `explained` is the pod whose cycle it has put on the screen.
    pub fn observe(&mut self, motion: Motion, explained: Option<NamespacedName>) {
        match motion {
            Motion::Lesson => self.is_in_lesson = true,
            Motion::Back => self.is_stepped_back = true,
            Motion::Other => self.is_stepped_back = false,
            Motion::None => {}
        }
        self.explained = explained;
    }

    pub const fn is_in_lesson(&self) -> bool {
        self.is_in_lesson
    }

    /// Returns the pod whose cycle an edit repeats, in a session that is paused.
    pub fn pod_for(&self, edit: &Edit, debugger: &Debugger) -> Option<NamespacedName> {
        if !changes_scheduler(edit) || self.is_in_lesson || debugger.is_on_live_branch() {
            return None;
        }
        if self.explained.is_none() && was_interrupted(debugger) {
            return None;
        }
        // The rest of a cycle that has its scores reads no weight.
        if let (Edit::Weight { .. }, None, Some(pod)) = (edit, &self.explained, paused_after_score(debugger))
        {
            return Some(pod);
        }
        if self.explained.is_some() || self.is_stepped_back {
            return self.explained.clone();
        }
        just_finished(debugger)
    }

    /// Returns whether an edit that repeats no cycle leaves one on the screen that it seems to apply to.
    pub fn leaves_outdated_cycle(&self, edit: &Edit, debugger: &Debugger) -> bool {
        let scheduler = debugger.target().scheduler();
        let is_over = scheduler.newest_trace().is_some() && !scheduler.is_in_cycle();
        changes_scheduler(edit) && is_over && !self.is_in_lesson && !self.is_stepped_back
    }
}

/// How a command moves through the history.
#[derive(Clone, Copy, Debug)]
pub(super) enum Motion {
    None,
    Back,
    Other,
    Lesson,
}

impl Motion {
    pub const fn of(command: &SessionCommand) -> Self {
        match command {
            SessionCommand::LoadPreset(_) => Self::Lesson,
            SessionCommand::Navigate(NavigateCommand::Back(_)) => Self::Back,
            SessionCommand::Navigate(_) | SessionCommand::Run(_) | SessionCommand::StepPod(..) => Self::Other,
            _ => Self::None,
        }
    }
}

const fn changes_scheduler(edit: &Edit) -> bool {
    matches!(
        edit,
        Edit::Weight { .. }
            | Edit::Rule(_)
            | Edit::Configure { .. }
            | Edit::Preset(_)
            | Edit::Replace { target: EditTarget::Configuration | EditTarget::Rule(_), .. }
    )
}

/// Returns the pod of the latest cycle, if that is over and nothing has happened since.
fn just_finished(debugger: &Debugger) -> Option<NamespacedName> {
    let history = debugger.history();
    let last = history.entry(history.position().checked_sub(1)?)?;
    let scheduler = debugger.target().scheduler();
    let trace = scheduler.newest_trace()?;

    let is_over = trace.outcome != CycleOutcome::InProgress && !scheduler.is_in_cycle();
    (is_over && last.op.is_step() && !debugger.is_mid_cycle()).then(|| trace.pod_key())
}

/// Returns whether anything but steps has happened since the latest cycle began. Running it again would drop that.
fn was_interrupted(debugger: &Debugger) -> bool {
    let history = debugger.history();
    let number = debugger.target().scheduler().counts().cycles;

    let entries = (0..history.position()).rev().map_while(|position| history.entry(position));
    entries.take_while(|entry| entry.summary.cycles >= number).any(|entry| !entry.op.is_step())
}

/// Returns the pod of the cycle that is paused, if Score has run.
fn paused_after_score(debugger: &Debugger) -> Option<NamespacedName> {
    let scheduler = debugger.target().scheduler();
    let trace = scheduler.newest_trace()?;
    (scheduler.is_in_cycle() && trace.score.is_some()).then(|| trace.pod_key())
}

/// Returns the node that the latest cycle has selected for a pod.
fn selected_node(debugger: &Debugger, pod: &NamespacedName) -> Option<Str> {
    debugger.target().scheduler().trace_of(pod)?.selected_node().cloned()
}

/// Applies an edit just before the last cycle of a pod, and runs that cycle.
pub(super) fn run(
    debugger: &mut Debugger,
    playback: &mut Playback,
    pod: NamespacedName,
    edit: Edit,
) -> Result<Reply, CommandError> {
    // An edit that fails or changes nothing must not move the session.
    let outcome = debugger.target().to_sandbox().edit(&edit)?;
    if matches!(outcome, EditOutcome::WeightUnchanged(..) | EditOutcome::Unchanged) {
        return Ok(Reply::Edited { outcome, new_branch: None });
    }

    playback.pause();
    let origin = debugger.bookmark();
    if paused_after_score(debugger).as_ref() == Some(&pod) {
        debugger.step_unchecked(StepSize::Cycle);
    } else if just_finished(debugger).as_ref() != Some(&pod) {
        playback.step_pod(debugger, &pod, StepSize::Phase)?;
        debugger.step_unchecked(StepSize::Cycle);
    }
    let before = selected_node(debugger, &pod);

    if !debugger.back_cycle() {
        return Err(CommandError::Canceled);
    }
    // Reopening the cycle of a bound pod can restore a configuration, which would overwrite the edit.
    if debugger.next_entry().is_some_and(|entry| matches!(entry.op, Operation::Reevaluate(_))) {
        debugger.step_unchecked(StepSize::Operation);
    }
    let OperationResult::Edited(outcome) = debugger.change_from(origin, &Operation::Edit(edit)) else {
        return Ok(Reply::Done);
    };
    let outcome = outcome?;

    // A restart rebuilds the queue, and the pod may have been taken out of turn in the first place.
    let scheduler = debugger.target().scheduler();
    let is_next =
        !scheduler.is_in_cycle() && scheduler.view().active_q.first().is_some_and(|row| row.pod.key() == pod);
    let step =
        if is_next { debugger.step(StepSize::Cycle) } else { debugger.step_pod(&pod, StepSize::Cycle)? };
    if step == StepOutcome::Stopped {
        return Ok(playback.pause_at_breakpoint(debugger));
    }

    let nodes = [before, selected_node(debugger, &pod)];
    Ok(Reply::Reran { outcome, branch: debugger.position().branch, pod, nodes })
}
