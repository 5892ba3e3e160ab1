//! The operations that a history stores, with their summaries and results.

use std::sync::Arc;

use schedscope_api::inventory::Inventory;
use schedscope_api::{Kind, NamespacedName, Time};
use schedscope_recording::input_group::{InputGroup, InputGroupKind};
use schedscope_recording::recorder::SharedInputLog;
use schedscope_sandbox::edit::{Edit, EditError, EditOutcome};
use schedscope_sandbox::reevaluation::Reevaluation;
use schedscope_sandbox::run::RunStep;
use schedscope_sandbox::store::requests::{ClientRequest, RequestResult};
use schedscope_sandbox::{Sandbox, Supplement};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::framework::extender::ExtenderResponse;
use schedscope_scheduler::pod_stages::StageChange;
use schedscope_scheduler::queue::QueueName;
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
    /// Makes a bound pod pending again, and starts its cycle ahead of the queue.
    Reevaluate(Arc<Reevaluation>),
    /// Advances time to the next timer.
    NextTimeout,
    /// Advances time directly to the given instant.
    TimeTo(Time),
    /// Edits the cluster.
    Edit(Edit),
    /// Executes a write request from a client of the served API.
    Request(Arc<ClientRequest>),
    /// Replays a recorded input group.
    Recorded(Arc<InputGroup>),
    /// Forks a replay into a sandbox, whose inputs go to the given log, if any.
    Fork(Option<SharedInputLog>),
}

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
        matches!(self, Self::StepPhase | Self::StepCycle | Self::Pop(_) | Self::Reevaluate(_))
            || self.input_group().is_some_and(InputGroup::is_step)
    }

    /// Whether the operation runs a whole scheduling cycle, or the rest of one.
    pub fn is_cycle(&self) -> bool {
        matches!(self, Self::StepCycle)
            || self.input_group().is_some_and(|group| group.kind == InputGroupKind::Cycle)
    }

    /// Whether the operation only advances the time. A step by one phase passes over it.
    pub fn is_clock_only(&self) -> bool {
        let is_timeout =
            |group: &InputGroup| group.kind == InputGroupKind::Timeout && group.inputs().count() == 1;
        matches!(self, Self::TimeTo(_)) || self.input_group().is_some_and(is_timeout)
    }

    /// Whether the operation replaces the state by a snapshot, so that the totals before it are unrelated.
    pub(crate) fn is_restore(&self) -> bool {
        self.input_group().is_some_and(|group| group.kind == InputGroupKind::Restore)
    }

    pub(crate) fn input_group(&self) -> Option<&InputGroup> {
        match self {
            Self::Recorded(group) => Some(group),
            _ => None,
        }
    }

    /// Returns a short description of what was done.
    pub(crate) fn past_tense(&self) -> String {
        match self {
            Self::Recorded(_) => "continued as recorded".to_owned(),
            Self::Fork(_) => "forked the recording".to_owned(),
            Self::StepPhase => "stepped by phases".to_owned(),
            Self::StepCycle => "ran a scheduling cycle".to_owned(),
            Self::Pop(pod) => format!("scheduled {pod} ahead of the queue"),
            Self::Reevaluate(reevaluation) => format!("scheduled {} again", reevaluation.pod().key()),
            Self::NextTimeout | Self::TimeTo(_) => "advanced the clock".to_owned(),
            Self::Request(request) => request.text(),
            Self::Edit(edit) => edit.past_tense(),
        }
    }

    /// Applies the operation to a sandbox that has no history.
    pub fn apply_to(&self, sandbox: &mut Sandbox) -> OperationResult {
        sandbox.capture_events(|sandbox| self.execute(sandbox))
    }

    pub(crate) fn execute(&self, sandbox: &mut Sandbox) -> OperationResult {
        match self {
            Self::StepPhase => return OperationResult::Moved(sandbox.step_phase()),
            Self::StepCycle => return OperationResult::Moved(sandbox.step_cycle()),
            Self::Pop(pod) => return self.logged(sandbox.pop(pod), sandbox),
            Self::Reevaluate(reevaluation) => return self.logged(reevaluation.start(sandbox), sandbox),
            Self::NextTimeout => return OperationResult::Moved(sandbox.advance_to_next_timeout()),
            Self::Edit(edit) => return OperationResult::Edited(sandbox.edit(edit)),
            Self::Request(request) => return OperationResult::Responded(sandbox.execute_request(request)),
            Self::TimeTo(to) => sandbox.advance_time_to(*to),
            // These operations apply to a replay.
            Self::Recorded(_) | Self::Fork(_) => {}
        }
        OperationResult::Moved(true)
    }

    /// Returns the result of an operation that schedules a pod ahead of the queue, and logs it as a change if it
    /// succeeded.
    fn logged(&self, has_moved: bool, sandbox: &mut Sandbox) -> OperationResult {
        if has_moved {
            sandbox.log_change(|| self.past_tense());
        }
        OperationResult::Moved(has_moved)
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
#[derive(Clone, Debug, PartialEq, Default)]
pub struct ExternalInput {
    pub(crate) responses: Box<[ExtenderResponse]>,
    /// The position in the input log after the operation, if there is a log.
    pub(crate) log_position: Option<u64>,
    /// The coverage of the informers during an input group of a live session.
    pub(crate) inventory: Option<Arc<Inventory>>,
    /// What a fork of a live cluster has read beyond the watches.
    pub(crate) supplement: Option<Arc<Supplement>>,
}

/// A summary of an operation, used to search the history and to build its timeline.
#[derive(Clone, Debug, Default)]
pub struct OperationSummary {
    /// Whether the operation has been executed. If not, only `at` is set.
    pub is_executed: bool,
    /// Time after the operation.
    pub at: Time,
    /// Total scheduling cycles so far.
    pub cycles: u64,
    /// The lowest number of a cycle that can be displayed after the operation.
    pub oldest_recent_cycle: u64,
    /// Total bindings so far.
    pub bound: u64,
    /// Total preempted pods so far.
    pub preempted: u64,
    /// Total failed cycles so far.
    pub failed: u64,
    /// The parts of `bound` and `failed` that were not predictions.
    pub applied: (u64, u64),
    /// The numbers of pods in activeQ, backoffQ and unschedulablePods.
    pub depths: [u32; 3],
    /// Whether there was no pod to schedule after the operation.
    pub is_idle: bool,
    /// Whether the operation was an edit that succeeded.
    pub is_edit: bool,
    /// Whether the scheduler only observed.
    pub is_predicted: bool,
    /// The stages that pods entered during the operation.
    pub stage_changes: Box<[StageChange]>,
    /// The last cycle that ended during the operation, if any.
    pub attempt: Option<Arc<CycleSummary>>,
    /// Objects that the operation changed.
    pub changed: Box<[(Kind, NamespacedName)]>,
}

/// Returns the numbers of bound pods and of failed cycles, without predictions.
pub(crate) fn applied_counts(scheduler: &Scheduler) -> (u64, u64) {
    let periods = scheduler.observed_periods();
    let counts = scheduler.counts();
    (periods.count_outside(&counts, |it| it.bound), periods.count_outside(&counts, |it| it.failed))
}

/// The lengths of a scheduler's logs before an operation.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct LogLengths {
    outcomes: u64,
    stage_changes: u64,
}

impl LogLengths {
    pub fn of(scheduler: &Scheduler) -> Self {
        Self { outcomes: scheduler.n_outcomes(), stage_changes: scheduler.n_stage_changes() }
    }
}

impl OperationSummary {
    /// Summarizes the operation that `scheduler` just ran.
    pub(crate) fn new(
        scheduler: &Scheduler,
        at: Time,
        before: LogLengths,
        changed: Vec<(Kind, NamespacedName)>,
    ) -> Self {
        let counts = scheduler.counts();
        Self {
            is_executed: true,
            at,
            cycles: counts.cycles,
            oldest_recent_cycle: scheduler.oldest_recent_cycle(),
            bound: counts.bound,
            preempted: counts.preempted,
            failed: counts.failed,
            applied: applied_counts(scheduler),
            depths: QueueName::ALL.map(|queue| u32::try_from(scheduler.queue_len(queue)).unwrap_or(u32::MAX)),
            is_idle: !scheduler.can_schedule(),
            is_edit: false,
            is_predicted: scheduler.observed_periods().is_observing(),
            stage_changes: scheduler.stage_changes_after(before.stage_changes).cloned().collect(),
            attempt: scheduler.last_attempt_after(before.outcomes).map(Arc::new),
            changed: changed.into(),
        }
    }
}
