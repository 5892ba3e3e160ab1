//! The operations that a history stores, with their summaries and results.

use std::sync::{Arc, Mutex, PoisonError};

use schedscope_api::inventory::Inventory;
use schedscope_api::{Kind, NamespacedName, Time};
use schedscope_recording::recorder::{InputLog, SharedInputLog};
use schedscope_recording::segment::{Segment, SegmentKind};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::{Edit, EditError, EditOutcome};
use schedscope_sandbox::extender::StoredResponse;
use schedscope_sandbox::run::RunStep;
use schedscope_sandbox::store::requests::{ClientRequest, RequestResult};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::view::CycleSummary;

/// An operation on a [`Target`](crate::Target). Every operation except `Recorded` forks a replay first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Operation {
    /// Runs the next phase, starting a scheduling cycle if necessary.
    StepPhase,
    /// Finishes the current scheduling cycle or runs a whole one.
    StepCycle,
    /// Starts the scheduling cycle of this pod ahead of the queue.
    Pop(NamespacedName),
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
    /// Forks a replay into a sandbox, which continues the given input log, if any.
    Fork(Option<SharedInputLog>),
    /// Restarts the scheduler on the current cluster and records from that point.
    Restart(NewScheduler),
}

/// A scheduler that has received no input, and the input log that records it.
#[derive(Clone, Debug)]
pub struct NewScheduler {
    scheduler: Arc<Mutex<Scheduler>>,
    log: SharedInputLog,
}

impl NewScheduler {
    pub(crate) fn new(scheduler: Scheduler, log: InputLog) -> Self {
        Self { scheduler: Arc::new(Mutex::new(scheduler)), log: SharedInputLog::new(log) }
    }
}

impl PartialEq for NewScheduler {
    fn eq(&self, other: &Self) -> bool {
        self.log == other.log
    }
}

impl Eq for NewScheduler {}

impl From<RunStep> for Operation {
    fn from(step: RunStep) -> Self {
        match step {
            RunStep::Cycle => Self::StepCycle,
            RunStep::Timeout => Self::NextTimeout,
            RunStep::TimeTo(to) => Self::TimeTo(to),
        }
    }
}

impl Operation {
    /// Whether the operation runs a scheduling cycle or a phase.
    pub fn is_step(&self) -> bool {
        matches!(self, Self::StepPhase | Self::StepCycle | Self::Pop(_))
            || self.segment().is_some_and(Segment::is_step)
    }

    /// Whether the operation runs a whole scheduling cycle, or the rest of one.
    pub(crate) fn is_cycle(&self) -> bool {
        matches!(self, Self::StepCycle)
            || self.segment().is_some_and(|segment| segment.kind == SegmentKind::Cycle)
    }

    /// Whether the operation only advances the clock.
    pub(crate) fn is_clock_only(&self) -> bool {
        let is_timeout =
            |segment: &Segment| segment.kind == SegmentKind::Timeout && segment.inputs().count() == 1;
        matches!(self, Self::TimeTo(_)) || self.segment().is_some_and(is_timeout)
    }

    /// Returns the segment of a recorded operation.
    pub(crate) fn segment(&self) -> Option<&Segment> {
        match self {
            Self::Recorded(segment) => Some(segment),
            _ => None,
        }
    }

    /// Applies the operation to a sandbox that has no history.
    pub fn apply_to(&self, sandbox: &mut Sandbox) -> OperationResult {
        sandbox.capture_events(|sandbox| self.execute(sandbox, true))
    }

    /// Executes the operation. `is_new` is false if it is re-executed, and therefore already recorded.
    pub(crate) fn execute(&self, sandbox: &mut Sandbox, is_new: bool) -> OperationResult {
        match self {
            Self::StepPhase => return OperationResult::Moved(sandbox.step_phase()),
            Self::StepCycle => return OperationResult::Moved(sandbox.step_cycle()),
            Self::Pop(pod) => return OperationResult::Moved(sandbox.pop(pod)),
            Self::NextTimeout => return OperationResult::Moved(sandbox.advance_to_next_timeout()),
            Self::Edit(edit) => return OperationResult::Edited(sandbox.edit(edit)),
            Self::Request(request) => return OperationResult::Responded(sandbox.execute_request(request)),
            Self::TimeTo(to) => sandbox.advance_time_to(*to),
            Self::Restart(NewScheduler { scheduler, log }) => {
                let scheduler = scheduler.lock().unwrap_or_else(PoisonError::into_inner).clone();
                let mut log = log.clone();
                log.is_active = is_new;
                sandbox.restart_scheduler(scheduler, log);
            }
            // These operations apply to a replay.
            Self::Recorded(_) | Self::Fork(_) => {}
        }
        OperationResult::Moved(true)
    }
}

/// The result of an operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OperationResult {
    /// Whether the operation did anything.
    Moved(bool),
    /// The result of an edit.
    Edited(Result<EditOutcome, EditError>),
    /// The response to a client request.
    Responded(RequestResult),
}

/// The external input that an operation received.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct ExternalInput {
    pub(crate) responses: Box<[StoredResponse]>,
    /// The position in the input log after the operation, if there is a log.
    pub(crate) log_position: Option<u64>,
    /// The coverage of the informers during a segment of a live session.
    pub(crate) inventory: Option<Arc<Inventory>>,
}

/// A summary of an operation, used to search the history.
#[derive(Clone, Debug, Default)]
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
    /// The last cycle that ended during the operation, if any.
    pub attempt: Option<Arc<CycleSummary>>,
    /// Objects that the operation changed.
    pub changed: Box<[(Kind, NamespacedName)]>,
}

impl OperationSummary {
    /// Summarizes the operation that `scheduler` just ran. `n_outcomes` is the number of cycles that had
    /// ended before it.
    pub(crate) fn new(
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
            attempt: scheduler.last_attempt_after(n_outcomes).map(Arc::new),
            changed: changed.into(),
        }
    }
}
