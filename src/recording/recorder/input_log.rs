//! The input log: numbers a session's inputs, and sends them to the recorder while there is one.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use schedscope_api::Time;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::effect::Effect;
use schedscope_scheduler::input::Input;

use super::channel::{Channel, Message, RecorderStatus};
use crate::decisions::decisions_checksum;
use crate::mark::{Mark, MarkKind};
use crate::sink::InputSink;
use crate::snapshot::Gap;

/// Number of inputs between two snapshots for each object of the cluster. A snapshot has every object and about half
/// of the inputs have one, so this keeps snapshots to a third of a recording's size and of the time to write it.
const SNAPSHOT_INPUTS_PER_OBJECT: u64 = 4;

/// Captures a session's inputs for recording. The default only counts them. Dropping it ends the recording.
///
/// Inputs are numbered from 1 in the order in which they are logged. A position is the number of the last
/// input that the scheduler has handled.
#[derive(Debug, Default)]
pub struct InputLog {
    /// Set while a recording is being written.
    channel: Option<Channel>,
    inputs: u64,
    /// Number of inputs that were logged before the recording started.
    unrecorded: u64,
    /// The scheduler's position.
    position: u64,
    /// The position that the written messages lead to. If it differs from `position`, a rewind is written next.
    logged_position: u64,
    inputs_since_digest: u64,
    inputs_since_snapshot: u64,
}

impl InputLog {
    pub(super) fn writing_to(channel: Channel) -> Self {
        Self { channel: Some(channel), ..Self::default() }
    }

    /// Returns the number of inputs logged.
    pub const fn inputs(&self) -> u64 {
        self.inputs
    }

    /// Returns whether a recording is being written.
    pub const fn is_writing(&self) -> bool {
        self.channel.is_some()
    }

    /// Returns the state of the recording, if one is being written.
    pub fn status(&self) -> Option<RecorderStatus> {
        let shared = &self.channel.as_ref()?.shared;
        Some(RecorderStatus { stats: shared.stats(), failure: shared.failure.get().cloned() })
    }

    /// Takes over the recording of `started`, which begins at this log's position and has no input yet.
    pub fn attach(&mut self, started: Self) {
        let Self { inputs, position, .. } = *self;
        *self = Self { inputs, unrecorded: inputs, position, logged_position: position, ..started };
    }

    /// Returns a log that continues the recording. This one then only counts inputs.
    #[must_use]
    pub fn detach(&mut self) -> Self {
        Self { channel: self.channel.take(), ..*self }
    }

    /// Continues the recording from a state that its inputs do not lead to, by writing a snapshot. A scheduler that
    /// has handled no input requires none.
    pub fn resume(&mut self, at: Time, scheduler: &Scheduler, gap: Option<Gap>) {
        self.inputs_since_digest = 0;
        self.inputs_since_snapshot = 0;
        if scheduler.now() != Time::ZERO || gap.is_some() {
            self.write(|| Message::Resume { at, scheduler: Box::new(scheduler.clone()), gap });
        }
    }

    /// Starts a branch at this log's position, where `scheduler` is. `gap` is set if a gap follows the last input.
    pub fn begin_branch(&mut self, at: Time, name: &str, scheduler: &Scheduler, gap: Option<Gap>) {
        self.logged_position = self.position;
        self.inputs_since_digest = 0;

        let input = self.position.saturating_sub(self.unrecorded);
        self.write(|| Message::Rewind { input });
        self.write(|| Message::Mark(Mark::new(at, MarkKind::Branch, name)));
        if input == 0 || gap.is_some() {
            self.resume(at, scheduler, gap);
        }
    }

    /// Ends the recording with a final digest. Later messages are not written.
    pub fn finish(&mut self, scheduler: &Scheduler, reason: &str) {
        self.log_rewind(scheduler);
        self.log_digest(scheduler);
        self.write(|| Message::End { reason: reason.to_owned() });
    }

    /// Writes a rewind if the scheduler has moved to another position.
    fn log_rewind(&mut self, scheduler: &Scheduler) {
        if std::mem::replace(&mut self.logged_position, self.position) == self.position {
            return;
        }
        self.inputs_since_digest = 0;
        let input = self.position.saturating_sub(self.unrecorded);
        self.write(|| Message::Rewind { input });
        // No input of the recording leads to a position at or before its start.
        if input == 0 {
            self.resume(scheduler.now(), scheduler, None);
        }
    }

    fn log_digest(&mut self, scheduler: &Scheduler) {
        self.inputs_since_digest = 0;
        self.write(|| Message::Digest(Box::new(scheduler.deferred_digest_parts())));
    }

    /// Sends a message to the writer. It is not created if there is no writer, or the writer has failed.
    fn write(&self, message: impl FnOnce() -> Message) {
        if let Some(channel) = self.channel.as_ref().filter(|channel| channel.shared.failure.get().is_none())
        {
            channel.send(message());
        }
    }
}

impl InputSink for InputLog {
    fn before_input(&mut self, _: Time, _: &Input, scheduler: &Scheduler) {
        self.log_rewind(scheduler);
    }

    fn record(&mut self, at: Time, input: &Input, effects: &[Effect], scheduler: &Scheduler) {
        self.inputs += 1;
        self.position = self.inputs;
        self.logged_position = self.inputs;

        let Some(channel) = &self.channel else { return };
        self.write(|| Message::Input { at, input: input.clone(), decided: decisions_checksum(effects) });

        self.inputs_since_digest += 1;
        self.inputs_since_snapshot += 1;
        let n_objects = scheduler.objects().len() as u64;
        let snapshot_interval = channel.snapshot_interval_min.max(n_objects * SNAPSHOT_INPUTS_PER_OBJECT);
        if self.inputs_since_snapshot >= snapshot_interval {
            self.inputs_since_digest = 0;
            self.inputs_since_snapshot = 0;
            self.write(|| Message::Snapshot { at, scheduler: Box::new(scheduler.clone()) });
        } else if self.inputs_since_digest >= channel.digest_interval_min.max(n_objects) {
            // A digest visits every object, so this spacing amortizes the writer's work to one object per input.
            self.log_digest(scheduler);
        }
    }

    fn mark(&mut self, mark: Mark, scheduler: &Scheduler) {
        self.log_rewind(scheduler);
        if mark.kind == MarkKind::Marker {
            self.log_digest(scheduler);
        }
        self.write(|| Message::Mark(mark));
    }
}

/// A handle to an input log that is shared by a scheduler and its clones, each at its own position.
///
/// A cloned handle is inactive, because the clone may be a checkpoint that is re-executed or a what-if copy.
#[derive(Debug)]
pub struct SharedInputLog {
    log: Arc<Mutex<InputLog>>,
    /// The number of the last input that this handle's scheduler has handled.
    pub position: u64,
    /// Whether inputs are logged.
    pub is_active: bool,
}

impl SharedInputLog {
    /// Creates an active handle at the end of `log`.
    pub fn new(log: InputLog) -> Self {
        Self { position: log.inputs, log: Arc::new(Mutex::new(log)), is_active: true }
    }

    /// Returns an active handle at the same position.
    #[must_use]
    pub fn activated(&self) -> Self {
        Self { is_active: true, ..self.clone() }
    }

    /// Locks the log and moves it to this handle's position.
    pub fn lock(&self) -> MutexGuard<'_, InputLog> {
        let mut log = self.log.lock().unwrap_or_else(PoisonError::into_inner);
        log.position = self.position;
        log
    }
}

impl Clone for SharedInputLog {
    fn clone(&self) -> Self {
        Self { log: Arc::clone(&self.log), position: self.position, is_active: false }
    }
}

/// Handles are equal if they refer to the same log.
impl PartialEq for SharedInputLog {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.log, &other.log)
    }
}

impl Eq for SharedInputLog {}

impl InputSink for SharedInputLog {
    fn before_input(&mut self, at: Time, input: &Input, scheduler: &Scheduler) {
        self.lock().before_input(at, input, scheduler);
    }

    fn record(&mut self, at: Time, input: &Input, effects: &[Effect], scheduler: &Scheduler) {
        let mut log = self.lock();
        log.record(at, input, effects, scheduler);
        let position = log.position;
        drop(log);
        self.position = position;
    }

    fn mark(&mut self, mark: Mark, scheduler: &Scheduler) {
        self.lock().mark(mark, scheduler);
    }
}
