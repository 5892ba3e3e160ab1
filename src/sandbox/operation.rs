//! Sandbox operations as a [`Machine`], which makes a sandbox rewindable.

use std::sync::{Arc, Mutex, PoisonError};

use schedscope_api::{Kind, NamespacedName, Time};
use schedscope_recording::recorder::InputLog;
use schedscope_recording::recorder::segment::{Segment, SegmentKind};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::view::CycleSummary;

use crate::edit::Edit;
use crate::extender_cache::Answered;
use crate::machine::{Done, Machine};
use crate::simulator::{OperationCapture, SharedInputLog, Simulator};
use crate::store::requests::{ClientRequest, RequestResult};

/// An operation on a sandbox.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SimulatorOp {
    /// Runs the next phase, starting a scheduling cycle if necessary.
    StepPhase,
    /// Finishes the current scheduling cycle or runs a whole one.
    StepCycle,
    /// Advances time to the next timer.
    NextTimeout,
    /// Advances time directly to the given instant.
    TimeTo(Time),
    /// Edits the cluster.
    Edit(Edit),
    /// Executes a write request from a client of the served API.
    Request(Arc<ClientRequest>),
    /// Replays a recorded segment.
    Recorded(Arc<Segment>),
    /// Forks a replay or a live session into a sandbox, optionally recording the fork to the given input log.
    Leave(Option<BranchInputLog>),
    /// Restarts the scheduler on the current cluster and records from that point.
    Restart(Restart),
}

/// The input log that records a branch.
#[derive(Clone, Debug)]
pub struct BranchInputLog {
    tap: SharedInputLog,
    /// Number of inputs in the log before the branch started.
    behind: u64,
}

impl BranchInputLog {
    /// Wraps an input log for a branch that starts now.
    pub fn new(tap: InputLog) -> Self {
        let behind = tap.inputs();
        Self { tap: Arc::new(Mutex::new(tap)), behind }
    }
}

impl PartialEq for BranchInputLog {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.tap, &other.tap)
    }
}

impl Eq for BranchInputLog {}

/// A fresh scheduler and the input log that records it.
#[derive(Clone, Debug)]
pub struct Restart {
    scheduler: Arc<Mutex<Scheduler>>,
    tap: SharedInputLog,
}

impl Restart {
    /// Pairs a scheduler with its input log.
    pub fn new(scheduler: Scheduler, tap: SharedInputLog) -> Self {
        Self { scheduler: Arc::new(Mutex::new(scheduler)), tap }
    }
}

impl PartialEq for Restart {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.tap, &other.tap)
    }
}

impl Eq for Restart {}

impl SimulatorOp {
    /// Whether the operation is a scheduler step.
    pub fn is_step(&self) -> bool {
        match self {
            Self::StepPhase | Self::StepCycle => true,
            Self::Recorded(chunk) => chunk.is_step(),
            Self::NextTimeout
            | Self::TimeTo(_)
            | Self::Edit(_)
            | Self::Request(_)
            | Self::Leave(_)
            | Self::Restart(_) => false,
        }
    }

    /// Whether the operation runs a whole scheduling cycle, or the rest of one.
    pub fn is_cycle(&self) -> bool {
        match self {
            Self::StepCycle => true,
            Self::Recorded(chunk) => chunk.lead == SegmentKind::Cycle,
            _ => false,
        }
    }

    /// Whether the operation only advances the clock.
    pub fn is_clock_only(&self) -> bool {
        match self {
            Self::TimeTo(_) => true,
            Self::Recorded(chunk) => chunk.lead == SegmentKind::Timeout && chunk.inputs().count() == 1,
            _ => false,
        }
    }
}

/// A summary of an operation, used to search the history.
#[derive(Clone, Debug)]
pub struct OperationSummary {
    /// Time after the operation.
    pub at: Time,
    /// Total scheduling cycles so far.
    pub cycles: u64,
    /// Total bindings so far.
    pub bound: u64,
    /// Total preempted pods so far.
    pub preempted: u64,
    /// Total failed cycles so far.
    pub failed: u64,
    /// Whether a cycle is in progress after the operation.
    pub is_in_cycle: bool,
    /// The last cycle that ended during the operation, if any.
    pub attempt: Option<Arc<CycleSummary>>,
    /// Objects that the operation changed.
    pub changed: Box<[(Kind, NamespacedName)]>,
}

impl OperationSummary {
    /// Returns the summary that is available before `chunk` is executed.
    pub fn of_segment(chunk: &Segment) -> Self {
        Self {
            at: chunk.at,
            cycles: 0,
            bound: 0,
            preempted: 0,
            failed: 0,
            is_in_cycle: false,
            attempt: None,
            changed: if chunk.lead == SegmentKind::Load { Box::default() } else { chunk.changed().into() },
        }
    }

    /// Summarizes the operation that `scheduler` just ran. `n_outcomes` is the number of cycles that had
    /// ended before it.
    pub fn of(
        scheduler: &Scheduler,
        at: Time,
        n_outcomes: u64,
        changed: Vec<(Kind, NamespacedName)>,
    ) -> Self {
        let counts = scheduler.counts();
        Self {
            at,
            cycles: counts.cycles,
            bound: counts.bound,
            preempted: counts.preempted,
            failed: counts.failed,
            is_in_cycle: scheduler.is_in_cycle(),
            attempt: scheduler.last_attempt_after(n_outcomes).map(Arc::new),
            changed: changed.into(),
        }
    }

    /// Whether anything other than the clock has changed since an earlier operation.
    pub fn has_changed_since(&self, before: &Self) -> bool {
        let totals = |fact: &Self| (fact.cycles, fact.bound, fact.preempted, fact.failed, fact.is_in_cycle);
        totals(self) != totals(before) || !self.changed.is_empty()
    }
}

/// The result of an operation, as reported to the user.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OperationResult {
    /// Whether the operation did anything.
    Moved(bool),
    /// The result of an edit.
    Edited(Result<String, String>),
    /// The response to a client request.
    Answered(RequestResult),
}

/// External inputs captured during an operation.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct ExternalInput {
    /// Extender responses.
    answers: Box<[Answered]>,
    /// Number of the last input in the recording, if one is being written.
    recorded: u64,
}

impl ExternalInput {
    /// Returns the extender responses.
    pub fn answers(&self) -> &[Answered] {
        &self.answers
    }
}

impl Machine for Simulator {
    type Op = SimulatorOp;
    type External = ExternalInput;
    type Summary = OperationSummary;
    type Output = OperationResult;

    fn apply(&mut self, op: &SimulatorOp, outside: Option<&ExternalInput>) -> Done<Self> {
        let known = outside.into_iter().flat_map(|outside| outside.answers.iter());
        let queued_responses = known.map(|answered| answered.answer.clone()).collect();
        // A re-executed operation is already in the recording.
        self.set_recording(outside.is_none());
        self.notes = Some(OperationCapture { queued_responses, ..OperationCapture::default() });
        let n_attempts = self.scheduler().n_outcomes();
        if let SimulatorOp::Leave(Some(BranchInputLog { tap, behind })) = op {
            self.attach_input_log(Arc::clone(tap), outside.is_none(), *behind);
        }
        if !matches!(op, SimulatorOp::Recorded(_)) {
            self.fork_recording();
        }
        let said = match op {
            SimulatorOp::StepPhase => OperationResult::Moved(self.step_phase()),
            SimulatorOp::StepCycle => OperationResult::Moved(self.step_cycle()),
            SimulatorOp::NextTimeout => OperationResult::Moved(self.go_to_next_timeout()),
            SimulatorOp::TimeTo(to) => {
                self.advance_time_to(*to);
                OperationResult::Moved(true)
            }
            SimulatorOp::Edit(edit) => OperationResult::Edited(self.edit(edit)),
            SimulatorOp::Request(request) => OperationResult::Answered(self.execute_request(request)),
            SimulatorOp::Recorded(chunk) => {
                self.follow(chunk);
                OperationResult::Moved(true)
            }
            SimulatorOp::Leave(_) => OperationResult::Moved(true),
            SimulatorOp::Restart(Restart { scheduler, tap }) => {
                let scheduler = scheduler.lock().unwrap_or_else(PoisonError::into_inner).clone();
                self.restart_in_place(scheduler, Arc::clone(tap), outside.is_none());
                OperationResult::Moved(true)
            }
        };
        let notes = self.notes.take().unwrap_or_default();
        self.last_events = notes.events;
        if let Some(outside) = outside {
            self.set_last_recorded_input(outside.recorded);
        }
        let fact = OperationSummary::of(self.scheduler(), self.now(), n_attempts, notes.changed);
        let outside = ExternalInput { answers: notes.answers.into(), recorded: self.last_recorded_input() };
        Done { outside, fact, said }
    }

    fn set_lean(&mut self, is_lean: bool) {
        self.scheduler_mut().set_lean(is_lean);
    }

    fn is_seen(op: &SimulatorOp) -> bool {
        op.is_step()
    }

    fn estimated_bytes(&self) -> usize {
        // The API has its own object table in addition to the scheduler's, except in a replay.
        self.scheduler().estimated_bytes() + self.api().objects().len() * 64
    }
}
