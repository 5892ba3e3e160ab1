//! The subject of a debugging session: a replay or a sandbox.

use std::sync::Arc;

use schedscope_api::inventory::Inventory;
use schedscope_api::watch::WatchEvent;
use schedscope_api::{Duration, Str, Time};
use schedscope_recording::input_group::changed_object;
use schedscope_recording::{Divergence, Record};
use schedscope_sandbox::store::object_limit::ObjectLimit;
use schedscope_sandbox::{Sandbox, Supplement, without_predictions};
use schedscope_scheduler::Scheduler;

use crate::history::{Applied, Machine, SharedPart, StoredOperation};
use crate::operation::{ExternalInput, LogLengths, Operation, OperationResult, OperationSummary};
use crate::replay::Replay;

/// Number of lines of a snapshot that take about as long to restore as an operation takes to replay.
const SNAPSHOT_LINES_PER_OPERATION: u64 = 8;

/// A scheduler with the source of its inputs.
#[derive(Clone, Debug)]
#[expect(clippy::large_enum_variant, reason = "both variants are large, and few targets exist at a time")]
pub enum Target {
    /// The inputs come from a recording or a live session. Read-only.
    Replay(Replay),
    /// The inputs come from a simulated cluster.
    Sandbox(Sandbox),
}

impl From<Sandbox> for Target {
    fn from(sandbox: Sandbox) -> Self {
        Self::Sandbox(sandbox)
    }
}

impl Target {
    /// Returns the scheduler.
    pub fn scheduler(&self) -> &Scheduler {
        match self {
            Self::Replay(replay) => replay.replayer.scheduler(),
            Self::Sandbox(sandbox) => sandbox.scheduler(),
        }
    }

    /// Returns the scheduler mutably, to toggle tracing or drain its internal errors.
    pub fn scheduler_mut(&mut self) -> &mut Scheduler {
        match self {
            Self::Replay(replay) => replay.replayer.scheduler_mut(),
            Self::Sandbox(sandbox) => sandbox.scheduler_mut(),
        }
    }

    /// Returns which kinds the target's objects cover.
    pub const fn inventory(&self) -> &Arc<Inventory> {
        match self {
            Self::Replay(replay) => &replay.inventory,
            Self::Sandbox(sandbox) => sandbox.inventory(),
        }
    }

    /// Returns the current time.
    pub fn now(&self) -> Time {
        match self {
            Self::Replay(replay) => replay.now,
            Self::Sandbox(sandbox) => sandbox.now(),
        }
    }

    /// Returns the time at which the session started.
    pub fn start(&self) -> Time {
        match self {
            Self::Replay(replay) => replay.start,
            Self::Sandbox(sandbox) => sandbox.start(),
        }
    }

    /// Returns the time since the start.
    pub fn elapsed(&self) -> Duration {
        self.now() - self.start()
    }

    /// Returns the time of the next timer.
    pub fn next_timeout(&self) -> Option<Time> {
        self.sandbox().map_or_else(|| self.scheduler().poll_timeout(), Sandbox::next_timeout)
    }

    /// Like [`Self::next_timeout`], with a description of the timer.
    pub fn next_timeout_reason(&self) -> Option<(Time, Str)> {
        self.sandbox().map_or_else(|| self.scheduler().next_timeout_reason(), Sandbox::next_timeout_reason)
    }

    /// Returns the watch events of a sandbox's last operation. Empty in a replay.
    pub fn last_events(&self) -> &[WatchEvent] {
        self.sandbox().map_or(&[], Sandbox::last_events)
    }

    /// Returns the first divergence of a replay from its recording, if any.
    pub const fn divergence(&self) -> Option<&Arc<Divergence>> {
        match self {
            Self::Replay(replay) => replay.divergence.as_ref(),
            Self::Sandbox(_) => None,
        }
    }

    /// Sets the limit on the number of objects that the sandbox, or a fork of the replay, creates.
    pub const fn set_object_limit(&mut self, limit: ObjectLimit) {
        match self {
            Self::Replay(replay) => replay.object_limit = limit,
            Self::Sandbox(sandbox) => sandbox.set_object_limit(limit),
        }
    }

    /// Adds a read of the live cluster to the analyses and forks of a replay, until it moves. A sandbox ignores it.
    pub fn set_supplement(&mut self, supplement: Option<Arc<Supplement>>) {
        if let Self::Replay(replay) = self {
            replay.supplement = supplement;
        }
    }

    /// Returns the sandbox, or `None` in a replay.
    pub const fn sandbox(&self) -> Option<&Sandbox> {
        match self {
            Self::Replay(_) => None,
            Self::Sandbox(sandbox) => Some(sandbox),
        }
    }

    /// Returns the sandbox mutably, or `None` in a replay.
    pub const fn sandbox_mut(&mut self) -> Option<&mut Sandbox> {
        match self {
            Self::Replay(_) => None,
            Self::Sandbox(sandbox) => Some(sandbox),
        }
    }

    /// Returns the sandbox, after turning a replay into one. That executes the replay's pending effects, or discards its
    /// predictions, and starts the default controllers.
    pub fn fork(&mut self) -> &mut Sandbox {
        match self {
            Self::Sandbox(sandbox) => sandbox,
            Self::Replay(_) => {
                *self = self.to_sandbox().into();
                self.fork()
            }
        }
    }

    /// Returns the state from which an analysis starts: that of the watch events, without predictions and without
    /// bindings that the API server has not confirmed. No recorded input can follow.
    #[must_use]
    pub fn as_reported(&self) -> Self {
        match self {
            Self::Replay(replay) => Self::Replay(replay.as_reported()),
            Self::Sandbox(sandbox) => without_predictions(sandbox.clone()).into(),
        }
    }

    /// Returns the state to diagnose: without predictions, and with the bindings of a replay still in flight.
    pub fn into_reported(self) -> Sandbox {
        match self {
            Self::Replay(replay) => replay.snapshot().into_reported(),
            Self::Sandbox(sandbox) => without_predictions(sandbox),
        }
    }

    /// Returns a clone of the sandbox, or a [fork](Self::fork) of the replay. The clone has no injected faults,
    /// which would distort an analysis.
    pub fn to_sandbox(&self) -> Sandbox {
        match self {
            Self::Replay(replay) => replay.fork(true, |_| {}),
            Self::Sandbox(sandbox) => without_predictions(sandbox.clone()).without_faults(),
        }
    }

    /// Like `to_sandbox`, but keeps the faults of a sandbox and starts no controllers in the fork of a replay.
    pub fn to_sandbox_without_controllers(&self) -> Sandbox {
        match self {
            Self::Replay(replay) => replay.fork(false, |_| {}),
            Self::Sandbox(sandbox) => without_predictions(sandbox.clone()),
        }
    }
}

impl Machine for Target {
    type Op = Operation;
    type External = ExternalInput;
    type Summary = OperationSummary;
    type Output = OperationResult;

    fn apply(&mut self, op: &Operation, external: Option<&ExternalInput>) -> Applied<Self> {
        let before = LogLengths::of(self.scheduler());
        let prepare = |sandbox: &mut Sandbox| {
            if let Operation::Fork(Some(log)) = op {
                *sandbox.input_log_handle() = Some(log.clone());
            }
            if let Some(log) = sandbox.input_log_handle() {
                // A re-executed operation is already in the recording.
                log.is_active = external.is_none();
            }
            let stored = external.into_iter().flat_map(|external| &external.responses);
            sandbox.begin_capture(stored.cloned());
        };

        let mut supplement = None;
        if let Self::Replay(replay) = self {
            if let Some(external) = external {
                replay.use_external(external);
            }
            supplement.clone_from(&replay.supplement);
        }

        match (&mut *self, op) {
            (Self::Replay(replay), Operation::Recorded(group)) => {
                let mut changed = Vec::new();
                replay.play(group, |record, _| {
                    if let Record::Input { input, .. } = record {
                        changed.extend(changed_object(input));
                    }
                });
                let summary = OperationSummary::new(self.scheduler(), self.now(), before, changed);
                let external = ExternalInput::default();
                let output = OperationResult::Moved(true);
                return Applied { external, summary, output };
            }
            (Self::Replay(replay), _) => *self = replay.fork(true, prepare).into(),
            (Self::Sandbox(sandbox), _) => prepare(sandbox),
        }

        let sandbox = self.fork();
        let output = op.execute(sandbox);
        let responses = sandbox.end_capture().into();
        let log_position = sandbox.input_log_handle().as_mut().map(|log| {
            log.position = external.and_then(|external| external.log_position).unwrap_or(log.position);
            log.position
        });
        let objects = sandbox.last_events().iter().map(WatchEvent::object);
        let changed = objects.map(|object| (object.kind(), object.key())).collect();
        let summary = OperationSummary {
            is_edit: matches!(output, OperationResult::Edited(Ok(_))),
            ..OperationSummary::new(sandbox.scheduler(), sandbox.now(), before, changed)
        };
        Applied {
            external: ExternalInput { responses, log_position, inventory: None, supplement },
            summary,
            output,
        }
    }

    fn restore_cost(op: &Operation) -> Option<usize> {
        let (snapshot, _) = op.input_group()?.split_at_snapshot()?;
        // Replaying up to a snapshot that no input leads to would restore it anyway.
        let n_lines = if snapshot.is_continuous() { snapshot.n_lines } else { 0 };
        Some(usize::try_from(n_lines / SNAPSHOT_LINES_PER_OPERATION).unwrap_or(usize::MAX))
    }

    fn restore(mut self, op: &Operation) -> Option<Self> {
        let Self::Replay(replay) = &mut self else { return None };
        replay.restore(op.input_group()?).then_some(self)
    }

    fn set_lean(&mut self, is_lean: bool) {
        self.scheduler_mut().set_lean(is_lean);
    }

    fn is_displayed(op: &Operation) -> bool {
        op.is_step()
    }

    fn is_continued(earlier: &StoredOperation<Self>, last: &StoredOperation<Self>) -> bool {
        if earlier.summary.is_executed && last.summary.is_executed {
            // The binding cycle of an earlier pod can be displayed too.
            return earlier.summary.cycles >= last.summary.oldest_recent_cycle;
        }
        !earlier.op.is_cycle()
    }

    fn estimated_bytes(&self) -> usize {
        // A sandbox has its own object table in addition to the scheduler's.
        self.scheduler().estimated_bytes()
            + self.sandbox().map_or(0, |sandbox| sandbox.api().objects().len() * 64)
    }

    fn shared_parts(&self) -> Vec<SharedPart> {
        let traces = self.scheduler().binding_traces();
        traces.map(|it| SharedPart { address: Arc::as_ptr(it).addr(), bytes: it.estimated_bytes() }).collect()
    }
}
