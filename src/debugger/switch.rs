//! Switches one change off or on, and repeats everything after it on a new branch.

use schedscope_api::{NamespacedName, Str};
use schedscope_sandbox::Sandbox;

use crate::changes::ChangeState;
use crate::debugger::Debugger;
use crate::operation::{Operation, OperationResult};
use crate::pod_step::CannotStep;
use crate::script::{self, ChangeRequest, Player, Request};
use crate::target::Target;

/// The result of a switch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Switched {
    /// The description of the change.
    pub change: Str,
    /// The requests that could not be repeated.
    pub failures: Vec<RepeatFailure>,
}

/// A request that fails on the new branch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RepeatFailure {
    /// The change with this description fails with this message.
    Change(Str, String),
    /// This pod was scheduled out of turn, and now has no cycle.
    Cycle(NamespacedName, CannotStep),
}

/// Why a change cannot be switched.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum SwitchError {
    #[error("this branch has no change {0}; :branch lists its changes")]
    NotFound(usize),
    #[error("change {number} is already {}", if *is_on { "on" } else { "off" })]
    Unchanged { number: usize, is_on: bool },
    #[error(
        "a recording has only the consequences of change {0}, so it cannot be left out alone; :undo returns to before it"
    )]
    Recorded(usize),
    #[error("canceled")]
    Canceled,
}

/// See [`Debugger::switch_change`].
pub(crate) fn run(debugger: &mut Debugger, number: usize, is_on: bool) -> Result<Switched, SwitchError> {
    let list = debugger.change_views();
    let listed = list.iter().find(|it| it.number == number).ok_or(SwitchError::NotFound(number))?;
    if listed.is_recorded {
        return Err(SwitchError::Recorded(number));
    }
    if is_on == (listed.state != ChangeState::Off) {
        return Err(SwitchError::Unchanged { number, is_on });
    }

    // Changes that are off have no operation, so several can be at one position.
    let n_before = list.iter().filter(|it| it.position == listed.position && it.number < number).count();
    let mut script = debugger.script_from(listed.position);
    let mut changes = script.iter_mut().filter_map(|request| match request {
        Request::Change(change) => Some(change),
        _ => None,
    });
    let switched = changes.nth(n_before).ok_or(SwitchError::NotFound(number))?;
    switched.state = if is_on { ChangeState::On } else { ChangeState::Off };

    let origin = debugger.bookmark();
    let name = format!("change {number} {}", if is_on { "on" } else { "off" });
    debugger.begin_played_branch(listed.position, name.into()).ok_or(SwitchError::Canceled)?;

    let mut player =
        OnBranch { debugger, is_in_change: false, n_requests: script.len(), n_done: 0, failures: Vec::new() };
    if player.play(&script).is_none() {
        player.debugger.return_to_bookmark(origin);
        return Err(SwitchError::Canceled);
    }
    Ok(Switched { change: listed.description.clone(), failures: player.failures })
}

/// Plays a script as the user would, so that the branch has a script of its own.
struct OnBranch<'a> {
    debugger: &'a mut Debugger,
    is_in_change: bool,
    n_requests: usize,
    n_done: usize,
    failures: Vec<RepeatFailure>,
}

impl OnBranch<'_> {
    /// Tries an operation on a copy, because a failed one would be stored too.
    fn error_of(&self, op: &Operation) -> Option<String> {
        match op.apply_to(&mut self.target().to_sandbox_without_controllers()) {
            OperationResult::Edited(Err(error)) => Some(error.to_string()),
            OperationResult::Responded(Err(error)) => Some(error.message),
            OperationResult::Edited(Ok(_))
            | OperationResult::Responded(Ok(_))
            | OperationResult::Moved(_) => None,
        }
    }

    fn leave_out(&mut self, change: &ChangeRequest, state: ChangeState) {
        self.debugger.push_unstored(Request::Change(ChangeRequest {
            position: None,
            state,
            ..change.clone()
        }));
    }
}

impl Player for OnBranch<'_> {
    fn target(&self) -> &Target {
        self.debugger.target()
    }

    fn apply(&mut self, op: Operation) -> Option<()> {
        self.debugger.history().job().report(self.n_done, self.n_requests).ok()?;
        match op {
            Operation::Edit(_) | Operation::Request(_) if self.is_in_change => {
                self.debugger.continue_change(&op)
            }
            // It has failed before, and is a change if it no longer does.
            Operation::Edit(_) => self.debugger.change(&op),
            _ => self.debugger.apply(op),
        };
        Some(())
    }

    fn step(&mut self, op: Operation) -> Option<bool> {
        let can_step = self.target().sandbox().is_some_and(Sandbox::can_step);
        if can_step {
            self.apply(op)?;
        } else {
            self.debugger.push_unstored(Request::Step(op));
        }
        Some(can_step)
    }

    fn change(&mut self, change: &ChangeRequest) -> Option<()> {
        if change.state == ChangeState::Off {
            self.leave_out(change, ChangeState::Off);
            return Some(());
        }

        let first = change.first_for(self.target());
        if let Some(error) = self.error_of(&first) {
            self.failures.push(RepeatFailure::Change(change.description.clone(), error.clone()));
            self.leave_out(change, ChangeState::Failed(error));
            return Some(());
        }

        self.debugger.change(&first);
        self.is_in_change = true;
        self.play(&change.rest)?;
        self.is_in_change = false;
        self.debugger.extend_change((!change.rest.is_empty()).then(|| change.description.clone()));
        Some(())
    }

    fn skip_pod(&mut self, pod: &NamespacedName, reason: CannotStep) {
        self.failures.push(RepeatFailure::Cycle(pod.clone(), reason));
        self.debugger.push_unstored(Request::StepPod(pod.clone()));
    }

    fn repeat(&mut self, request: &Request) -> Option<()> {
        let from = self.debugger.history().position();
        script::repeat(self, request)?;

        if matches!(request, Request::Advance { is_scheduling: false, .. }) {
            self.debugger.push_manual_advance(from);
        }
        self.n_done += usize::from(!self.is_in_change);
        Some(())
    }
}
