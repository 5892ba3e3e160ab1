//! The bounded queue between a session and the recorder's writer thread, and the state that they share.
//!
//! Waking the writer costs the session more than all its other recording work. A writer that is woken by a message
//! therefore lets more accumulate, and takes them all at once.

#![expect(clippy::disallowed_methods, reason = "measures how long the session blocks on the writer")]

use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, TrySendError};
use std::sync::{Arc, OnceLock};
use std::thread::{self, Thread};
use std::time::{Duration, Instant};

use schedscope_api::Time;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::framework::extender::ExtenderResponse;
use schedscope_scheduler::input::Input;

use crate::mark::Mark;
use crate::snapshot::Gap;

/// Maximum number of queued messages. The writer thread may hold as many again in its current batch.
pub(super) const QUEUE_LEN: usize = 4096;
/// Maximum time for which messages accumulate.
const BATCH_DELAY: Duration = Duration::from_millis(20);
/// Maximum bytes of extender responses in the queue. A single response may exceed the limit.
const QUEUE_BYTES: u64 = 64 << 20;

/// Statistics of a recorder.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub struct RecorderStats {
    /// Number of inputs written.
    pub inputs: u64,
    /// Bytes written, before compression.
    pub bytes: u64,
    /// Number of times that the session blocked on the writer.
    pub waits: u64,
    /// Total time blocked, in nanoseconds.
    pub waited_ns: u64,
}

/// The state of a recording that is being written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecorderStatus {
    /// The statistics so far.
    pub stats: RecorderStats,
    /// The message of the error that stopped the recording, if any.
    pub failure: Option<String>,
}

#[derive(Debug, Default)]
pub(super) struct Shared {
    pub inputs: AtomicU64,
    pub bytes: AtomicU64,
    n_sent: AtomicUsize,
    waits: AtomicU64,
    waited_ns: AtomicU64,
    /// Bytes of extender responses in the queue.
    pub queued_bytes: AtomicU64,
    /// The message of the first error.
    pub failure: OnceLock<String>,
    pub is_canceled: AtomicBool,
}

impl Shared {
    pub fn stats(&self) -> RecorderStats {
        RecorderStats {
            inputs: self.inputs.load(Ordering::Relaxed),
            bytes: self.bytes.load(Ordering::Relaxed),
            waits: self.waits.load(Ordering::Relaxed),
            waited_ns: self.waited_ns.load(Ordering::Relaxed),
        }
    }
}

/// Computes the digest of each component from a clone of the scheduler.
type DeferredDigest = Box<dyn FnOnce() -> Vec<(&'static str, u64)> + Send>;

/// A message from the session to the writer thread. See [`Record`](crate::Record) for the fields.
pub(super) enum Message {
    /// An input.
    Input { at: Time, input: Input, decided: Option<u32> },
    /// The digest of the scheduler's state.
    Digest(DeferredDigest),
    /// A clone of the scheduler, whose state the inputs lead to.
    Snapshot { at: Time, scheduler: Box<Scheduler> },
    /// A clone of the scheduler, whose state the inputs do not lead to.
    Resume { at: Time, scheduler: Box<Scheduler>, gap: Option<Gap> },
    /// A marker, a note or a change.
    Mark(Mark),
    /// A return to the state after an earlier input.
    Rewind { input: u64 },
    /// The end of the recording.
    End { reason: String },
}

impl Message {
    /// Returns the bytes that the message owns exclusively. Objects are shared and not counted.
    pub(crate) fn owned_bytes(&self) -> u64 {
        match self {
            Self::Input { input: Input::ExtenderResponded { answer, .. }, .. } => match answer {
                ExtenderResponse::Http { body, .. } => body.len() as u64,
                ExtenderResponse::Failed(text) => text.len() as u64,
                ExtenderResponse::Omitted => 0,
            },
            _ => 0,
        }
    }
}

#[derive(Debug)]
pub(super) struct Channel {
    pub sender: SyncSender<Message>,
    /// The writer thread, which is parked while messages accumulate.
    pub writer: Thread,
    pub shared: Arc<Shared>,
    /// Minimum number of inputs between two digests.
    pub digest_interval_min: u64,
    /// Minimum number of inputs between two snapshots.
    pub snapshot_interval_min: u64,
}

impl Channel {
    /// Queues a message, blocking while the queue is full.
    pub fn send(&self, message: Message) {
        let bytes = message.owned_bytes();
        let is_full = || self.shared.queued_bytes.load(Ordering::Acquire) > QUEUE_BYTES;
        if bytes > 0 && is_full() {
            let start = Instant::now();
            while is_full() && self.shared.failure.get().is_none() {
                thread::sleep(Duration::from_millis(1));
            }
            self.count_wait(start.elapsed());
        }
        self.shared.queued_bytes.fetch_add(bytes, Ordering::AcqRel);

        let is_last = matches!(message, Message::End { .. });
        // If the receiver is gone, the recorder has already reported why it stopped.
        if let Err(TrySendError::Full(message)) = self.sender.try_send(message) {
            let start = Instant::now();
            if self.sender.send(message).is_ok() {
                self.count_wait(start.elapsed());
            }
        }

        // Ending the delay before the queue is full keeps the session from blocking on an idle writer.
        let n_sent = self.shared.n_sent.fetch_add(1, Ordering::Relaxed) + 1;
        if is_last || n_sent.is_multiple_of(QUEUE_LEN / 2) {
            self.writer.unpark();
        }
    }

    fn count_wait(&self, waited: Duration) {
        self.shared.waits.fetch_add(1, Ordering::Relaxed);
        let waited = u64::try_from(waited.as_nanos()).unwrap_or(u64::MAX);
        self.shared.waited_ns.fetch_add(waited, Ordering::Relaxed);
    }
}

/// Waits for a message, lets more accumulate, and returns them all. The batch is empty after `timeout`. Returns `None`
/// if the queue is closed and drained.
pub(super) fn next_batch(messages: &Receiver<Message>, timeout: Duration) -> Option<Vec<Message>> {
    let first = match messages.recv_timeout(timeout) {
        Ok(first) => first,
        Err(RecvTimeoutError::Timeout) => return Some(Vec::new()),
        Err(RecvTimeoutError::Disconnected) => return None,
    };
    if !matches!(first, Message::End { .. }) {
        thread::park_timeout(BATCH_DELAY);
    }
    Some(std::iter::once(first).chain(messages.try_iter()).take(QUEUE_LEN).collect())
}
