//! The input log: sends a session's inputs to the recorder and stores them in memory, so that recording can
//! start later.
//!
//! A scheduler's state can only be serialized as the inputs that produced it. A recording that starts later
//! therefore also begins at the start of the session. The inputs are stored, with their objects shared, up to a
//! memory limit.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use schedscope_api::Time;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::effect::Effect;
use schedscope_scheduler::input::Input;

use super::channel::{Channel, LazyDigest, Message, RecorderStatus};
use crate::decisions::decisions_checksum;
use crate::header::Header;
use crate::segment::Segment;
use crate::sink::{InputSink, MarkKind};

/// Limit on the estimated size of the backlog: 256 MiB, or about 100,000 object changes.
const BACKLOG_BYTES_MAX: usize = 256 << 20;
/// Estimated size of an input that carries an object.
const OBJECT_BYTES: usize = 2_500;
/// Estimated size of any other message.
const MESSAGE_BYTES: usize = 200;

/// The inputs since the start of the session are no longer in memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the history since the start was discarded: it exceeded {} MiB. :save-last saves the last minutes, and \
     --record has no such limit",
    BACKLOG_BYTES_MAX >> 20
)]
pub struct LogTruncated;

/// All messages since the start of the session.
#[derive(Debug, Default)]
enum Backlog {
    #[default]
    Disabled,
    Complete {
        messages: Vec<Message>,
        bytes_left: usize,
    },
    /// The memory limit was exceeded.
    Discarded,
}

impl Backlog {
    fn push(&mut self, message: &Message) {
        let Self::Complete { messages, bytes_left } = self else { return };
        let base = match message {
            Message::Input { input: Input::Added(_) | Input::Updated { .. }, .. } => OBJECT_BYTES,
            _ => MESSAGE_BYTES,
        };
        let bytes = usize::try_from(message.owned_bytes()).unwrap_or(usize::MAX).saturating_add(base);
        match bytes_left.checked_sub(bytes) {
            Some(left) => {
                *bytes_left = left;
                messages.push(message.clone());
            }
            None => *self = Self::Discarded,
        }
    }

    fn to_message(&self) -> Result<Message, LogTruncated> {
        match self {
            Self::Complete { messages, .. } => Ok(Message::Backlog(messages.clone())),
            Self::Disabled | Self::Discarded => Err(LogTruncated),
        }
    }
}

/// Captures a session's inputs for recording. Dropping it ends the recording.
///
/// Inputs are numbered from 1 in the order in which they are logged. A position is the number of the last
/// input that the scheduler has handled.
#[derive(Debug, Default)]
pub struct InputLog {
    /// Set while a recording is being written.
    channel: Option<Channel>,
    backlog: Backlog,
    inputs: u64,
    /// The scheduler's position.
    position: u64,
    /// The position that the logged messages lead to. If it differs from `position`, a rewind is logged next.
    logged_position: u64,
    inputs_since_digest: u64,
    header: Option<Box<Header>>,
}

impl InputLog {
    pub(super) fn writing_to(channel: Channel) -> Self {
        Self { channel: Some(channel), ..Self::default() }
    }

    /// Creates a log that stores inputs in memory and writes nothing yet.
    pub fn in_memory() -> Self {
        Self::with_memory_limit(BACKLOG_BYTES_MAX)
    }

    /// Like `in_memory`, but limits the estimated size of the stored inputs to `bytes`.
    pub fn with_memory_limit(bytes: usize) -> Self {
        Self { backlog: Backlog::Complete { messages: Vec::new(), bytes_left: bytes }, ..Self::default() }
    }

    /// Creates a log for a session whose first inputs are no longer available.
    pub fn truncated() -> Self {
        Self { backlog: Backlog::Discarded, ..Self::default() }
    }

    /// Also stores the inputs in memory.
    #[must_use]
    pub fn with_memory(self) -> Self {
        match self.backlog {
            Backlog::Disabled => Self { backlog: Self::in_memory().backlog, ..self },
            Backlog::Complete { .. } | Backlog::Discarded => self,
        }
    }

    /// Sets the header for recordings of the stored inputs.
    #[must_use]
    pub fn with_header(self, header: Header) -> Self {
        Self { header: Some(Box::new(header)), ..self }
    }

    /// Returns the header for recordings of the stored inputs, if it differs from the session's header.
    pub fn header(&self) -> Option<&Header> {
        self.header.as_deref()
    }

    /// Returns the number of inputs logged.
    pub const fn inputs(&self) -> u64 {
        self.inputs
    }

    /// Returns whether a recording is being written.
    pub const fn is_writing(&self) -> bool {
        self.channel.is_some()
    }

    /// Returns whether all inputs since the start of the session are in memory.
    pub const fn is_complete(&self) -> bool {
        matches!(self.backlog, Backlog::Complete { .. })
    }

    /// Returns the state of the recording, if one is being written.
    pub fn status(&self) -> Option<RecorderStatus> {
        let shared = &self.channel.as_ref()?.shared;
        Some(RecorderStatus { stats: shared.stats(), failure: shared.failure.get().cloned() })
    }

    /// Appends the inputs of a segment from another recording, with their recorded checksums.
    pub fn append_segment(&mut self, segment: &Segment) {
        for (at, input, decided) in segment.timed_inputs() {
            self.append(Message::Input { at, input: input.clone(), decided, effects: Vec::new() });
        }
    }

    /// Appends a marker or a note, without the digest that [`InputSink::mark`] writes before a marker.
    pub fn append_mark(&mut self, at: Time, kind: MarkKind, text: &str) {
        self.append(Message::Mark { at, kind, text: text.to_owned() });
    }

    /// Writes the stored inputs to the recorder of `destination` and continues recording there.
    ///
    /// # Errors
    /// Returns an error if the log is not [complete](Self::is_complete).
    pub fn begin(&mut self, destination: Self) -> Result<(), LogTruncated> {
        let backlog = self.backlog.to_message()?;
        self.channel = destination.channel;
        // No digest was taken for the stored inputs, so make one due now.
        self.inputs_since_digest = u64::MAX / 2;
        self.write(backlog);
        Ok(())
    }

    /// Writes the stored inputs to the recorder of `destination` and ends that recording.
    ///
    /// # Errors
    /// Returns an error if the log is not [complete](Self::is_complete).
    pub fn save(
        &self,
        mut destination: Self,
        scheduler: &Scheduler,
        reason: &str,
    ) -> Result<(), LogTruncated> {
        destination.write(self.backlog.to_message()?);
        (destination.position, destination.logged_position) = (self.position, self.logged_position);
        destination.finish(scheduler, reason);
        Ok(())
    }

    /// Ends the recording, if one is being written. Inputs are still stored in memory.
    pub fn stop(&mut self, scheduler: &Scheduler, reason: &str) {
        if self.is_writing() {
            self.finish(scheduler, reason);
            self.channel = None;
        }
    }

    /// Ends the recording with a final digest. Later messages are not written.
    pub fn finish(&mut self, scheduler: &Scheduler, reason: &str) {
        self.log_rewind();
        self.log_digest(scheduler);
        self.write(Message::End { reason: reason.to_owned() });
    }

    /// Logs a rewind if the scheduler has moved to another position.
    fn log_rewind(&mut self) {
        if self.logged_position != self.position {
            self.logged_position = self.position;
            self.inputs_since_digest = 0;
            self.append(Message::Rewind { input: self.position });
        }
    }

    /// Logs a digest of the scheduler's state if a recording is being written.
    fn log_digest(&mut self, scheduler: &Scheduler) {
        self.inputs_since_digest = 0;
        // A writer that has failed computes no digests, so the backlog would retain each clone of the scheduler.
        if self.channel.as_ref().is_some_and(|channel| channel.shared.failure.get().is_none()) {
            let digest = LazyDigest::new(Box::new(scheduler.deferred_digest_parts()));
            self.append(Message::Digest(Arc::new(digest)));
        }
    }

    /// Stores a message and writes it.
    fn append(&mut self, message: Message) {
        if matches!(message, Message::Input { .. }) {
            self.inputs += 1;
            self.inputs_since_digest += 1;
            (self.position, self.logged_position) = (self.inputs, self.inputs);
        }
        self.backlog.push(&message);
        self.write(message);
    }

    fn write(&self, message: Message) {
        if let Some(channel) = &self.channel {
            channel.send(message);
        }
    }
}

impl InputSink for InputLog {
    fn record(&mut self, at: Time, input: &Input, effects: &[Effect], scheduler: &Scheduler) {
        self.log_rewind();
        let decided = decisions_checksum(effects);
        let is_redacting = self.channel.as_ref().is_some_and(|channel| channel.is_redacting);
        let effects = if is_redacting { effects.to_vec() } else { Vec::new() };
        self.append(Message::Input { at, input: input.clone(), decided, effects });
        // A digest visits every object, so this spacing amortizes the writer's work to one object per input.
        let interval = |channel: &Channel| channel.digest_interval_min.max(scheduler.objects().len() as u64);
        if self.channel.as_ref().is_some_and(|channel| self.inputs_since_digest >= interval(channel)) {
            self.log_digest(scheduler);
        }
    }

    fn mark(&mut self, at: Time, kind: MarkKind, text: &str, scheduler: &Scheduler) {
        self.log_rewind();
        if kind == MarkKind::Marker {
            self.log_digest(scheduler);
        }
        self.append_mark(at, kind, text);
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
    fn record(&mut self, at: Time, input: &Input, effects: &[Effect], scheduler: &Scheduler) {
        let mut log = self.lock();
        log.record(at, input, effects, scheduler);
        let position = log.position;
        drop(log);
        self.position = position;
    }

    fn mark(&mut self, at: Time, kind: MarkKind, text: &str, scheduler: &Scheduler) {
        self.lock().mark(at, kind, text, scheduler);
    }
}
