//! Moves a debugger through its history: rewinding, seeking, searching and forking.

use std::sync::Arc;

use schedscope_debugger::search::{SeekResult, SeekTo};
use schedscope_debugger::{Debugger, StepSize};

use crate::command::{BackTo, NavigateCommand};
use crate::error::CommandError;
use crate::reply::Reply;

pub(super) fn execute(debugger: &mut Debugger, command: NavigateCommand) -> Result<Reply, CommandError> {
    let last_search = |debugger: &Debugger| debugger.last_search().cloned().ok_or(CommandError::NoSearch);

    match command {
        NavigateCommand::Back(BackTo::Phase) if debugger.is_just_after_change(StepSize::Phase) => {
            undo(debugger)
        }
        NavigateCommand::Back(BackTo::Cycle) if debugger.is_just_after_change(StepSize::Cycle) => {
            undo(debugger)
        }
        NavigateCommand::Undo => undo(debugger),
        NavigateCommand::Redo => {
            let change = debugger.redo().ok_or(CommandError::NothingToRedo)?;
            Ok(Reply::Redone { change, branch: debugger.position().branch })
        }
        NavigateCommand::SwitchChange { .. } if debugger.is_on_live_branch() => Err(CommandError::LiveUndo),
        NavigateCommand::SwitchChange { number, is_on } => {
            let switched = debugger.switch_change(number, is_on)?;
            Ok(Reply::Switched { number, is_on, branch: debugger.position().branch, switched })
        }
        NavigateCommand::Back(to) => Ok(back(debugger, to)),
        NavigateCommand::ToEnd => Ok(if debugger.go_to_end() { Reply::Done } else { Reply::AtEnd }),
        NavigateCommand::ToBranch(branch) => {
            let last = debugger.position().n_branches.saturating_sub(1);
            if debugger.go_to_branch(branch) {
                Ok(Reply::Done)
            } else {
                Err(CommandError::BranchNotFound { branch, last })
            }
        }
        NavigateCommand::Seek(to) => Ok(seek(debugger, to)),
        NavigateCommand::SearchNext => last_search(debugger).map(|query| seek(debugger, SeekTo::Next(query))),
        NavigateCommand::SearchPrevious => {
            last_search(debugger).map(|query| seek(debugger, SeekTo::Previous(query)))
        }
        NavigateCommand::Fork => fork(debugger),
    }
}

fn undo(debugger: &mut Debugger) -> Result<Reply, CommandError> {
    if debugger.is_on_live_branch() {
        return Err(CommandError::LiveUndo);
    }

    let cycles = |debugger: &Debugger| debugger.target().scheduler().counts().cycles;
    let n_before = cycles(debugger);
    let kept_in = debugger.position().branch;

    let change = debugger.undo().ok_or(CommandError::NothingToUndo)?;
    let n_cycles = usize::try_from(n_before.saturating_sub(cycles(debugger))).unwrap_or(usize::MAX);
    Ok(Reply::Undone { change, n_cycles, kept_in })
}

/// Adds to the reply of a forward move the changes that it has repeated since the position `from`.
pub(super) fn with_repeated_changes(debugger: &Debugger, from: usize, reply: Reply) -> Reply {
    let changes = debugger.changes_since(from);
    if changes.is_empty() { reply } else { Reply::Repeated { changes, then: Box::new(reply) } }
}

fn back(debugger: &mut Debugger, to: BackTo) -> Reply {
    let has_moved = match to {
        BackTo::Phase => debugger.back_phase(),
        BackTo::Cycle => debugger.back_cycle(),
        BackTo::Pop(cycle) => debugger.back_to_cycle(cycle) && debugger.step_unchecked(StepSize::Phase),
        BackTo::Change(kind, key) => {
            let Some(cause) = debugger.back_to_change(kind, &key) else {
                return Reply::NoEarlierChange(kind, key);
            };
            let cycle = debugger.target().scheduler().counts().cycles;
            let elapsed = debugger.target().elapsed();
            return Reply::AtChange { kind, key, cause, cycle, elapsed };
        }
    };
    if has_moved { Reply::Done } else { Reply::AtStart }
}

pub(super) fn seek(debugger: &mut Debugger, to: SeekTo) -> Reply {
    match debugger.seek(&to) {
        SeekResult::Found(None) => Reply::Done,
        SeekResult::Found(description) => Reply::Found { description },
        SeekResult::AtMarks(group) => divergence(debugger).unwrap_or(Reply::AtMarks(group)),
        SeekResult::NotFound => Reply::NotFound(to),
        SeekResult::Pending(percent_scanned) => Reply::NotFoundYet { to, percent_scanned },
    }
}

/// Forks the current position into a sandbox with the same cluster, queue and clock.
fn fork(debugger: &mut Debugger) -> Result<Reply, CommandError> {
    let position = debugger.position();
    if !position.is_recorded && !debugger.is_past() {
        return Err(CommandError::AtEndOfBranch(position.branch));
    }
    let is_from_live = debugger.is_on_live_branch();
    debugger.fork();
    let branch = debugger.position().branch;
    Ok(if position.is_recorded && !debugger.is_live() {
        Reply::ForkedReplay { branch }
    } else if is_from_live {
        Reply::ForkedLive { branch }
    } else {
        Reply::Branched { branch }
    })
}

/// Reports the divergence or the marks with which a console opens.
pub(super) fn report_opening(debugger: &mut Debugger) -> Option<Reply> {
    let marks = debugger.opening_marks();
    divergence(debugger).or(marks.map(Reply::AtMarks))
}

fn divergence(debugger: &Debugger) -> Option<Reply> {
    debugger.divergence().cloned().map(Reply::Diverged)
}

/// Reports the divergence or the marks at the current position, once per visit.
pub(super) fn report_position(debugger: &mut Debugger) -> Option<Reply> {
    let marks = debugger.take_unreported_marks()?;
    match debugger.divergence() {
        Some(divergence) => Some(Reply::Diverged(Arc::clone(divergence))),
        None => (!marks.is_empty()).then_some(Reply::PassingMarks(marks)),
    }
}

/// Reports why the history cannot be played any further.
pub(super) fn end_of_recording(debugger: &Debugger) -> Reply {
    match debugger.divergence() {
        Some(divergence) => Reply::Diverged(Arc::clone(divergence)),
        None if debugger.is_live() => Reply::AtEndOfLiveHistory,
        None => Reply::AtEndOfRecording(debugger.ending().cloned()),
    }
}

pub(super) fn job_label(command: &NavigateCommand) -> Option<String> {
    Some(match command {
        NavigateCommand::Back(BackTo::Phase) => "rewinding one phase".to_owned(),
        NavigateCommand::Back(BackTo::Cycle) => "rewinding one cycle".to_owned(),
        NavigateCommand::Back(BackTo::Pop(cycle)) => format!("rewinding to cycle {cycle}"),
        NavigateCommand::Back(BackTo::Change(kind, key)) => {
            format!("rewinding to the last change of {} {key}", kind.as_str().to_lowercase())
        }
        NavigateCommand::Undo => "undoing".to_owned(),
        NavigateCommand::Redo => "redoing".to_owned(),
        NavigateCommand::SwitchChange { number, .. } => format!("repeating the session from change {number}"),
        NavigateCommand::ToEnd => "seeking to the end".to_owned(),
        NavigateCommand::ToBranch(branch) => format!("going to branch {branch}"),
        NavigateCommand::Seek(SeekTo::At(position)) => format!("going to {position}"),
        NavigateCommand::Seek(SeekTo::Position(_)) => "seeking".to_owned(),
        NavigateCommand::Seek(SeekTo::Next(_)) | NavigateCommand::SearchNext => {
            "searching forward".to_owned()
        }
        NavigateCommand::Seek(SeekTo::Previous(_)) | NavigateCommand::SearchPrevious => {
            "searching backward".to_owned()
        }
        NavigateCommand::Fork => return None,
    })
}
