//! Records a running session to a file.
//!
//! The session thread sends each input unchanged, with its objects shared, through a bounded queue to a
//! writer thread, which drains the queue in batches and also computes the digests and serializes the snapshots.
//! If the writer cannot keep up, the session blocks: nothing is dropped, and the number and duration of the
//! waits are counted. Output is flushed at least once per second.

#![expect(clippy::disallowed_methods, reason = "the flush interval is wall-clock time")]

mod channel;
mod input_log;

use std::io::Write;
use std::ops::ControlFlow;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, sync_channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};
use std::{io, thread};

use schedscope_api::Time;
use schedscope_files::FileWriter;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::framework::runtime::Registry;
use schedscope_scheduler::state::SaveError;

use crate::encoder::{EncodeError, Encoder};
use crate::header::Header;
use crate::mask::Masking;
use crate::writer::Compression;
use channel::{Channel, Message, QUEUE_LEN, Shared, next_batch};
pub use channel::{RecorderStats, RecorderStatus};
pub use input_log::{InputLog, SharedInputLog};

const SIGNAL_INTERVAL: Duration = Duration::from_millis(50);
/// Interval at which `finish_while` checks for cancellation.
const CANCEL_POLL_INTERVAL: Duration = Duration::from_millis(20);
const FINISH_TIMEOUT: Duration = Duration::from_secs(10);

/// An error in starting or writing a recording.
#[derive(Debug, thiserror::Error)]
pub enum RecorderError {
    /// The file exists or cannot be created. The error names it.
    #[error(transparent)]
    File(#[from] io::Error),
    /// The writer thread or the signal handlers cannot be set up.
    #[error("starting the recorder: {0}")]
    Start(io::Error),
    /// The scheduler has handled inputs, and its state cannot be saved.
    #[error("{0}; record from the start of the session with --record")]
    Save(#[from] SaveError),
    /// A write failed. The recording ends before the failed write.
    #[error("writing the recording: {0}")]
    Write(String),
    /// The recording was canceled. The file is incomplete.
    #[error("stopped before everything was written")]
    Canceled,
    /// The writer thread did not finish in time.
    #[error("the recorder did not finish writing within {} s", FINISH_TIMEOUT.as_secs())]
    FinishTimeout,
}

/// Options for recording a session.
#[derive(Clone, Debug)]
pub struct RecorderOptions {
    /// Compression of the file.
    pub compression: Compression,
    /// The masking that is applied to objects before they are written.
    pub masking: Masking,
    /// Minimum number of inputs between digests. The interval grows with the cluster, so that the cost per
    /// input does not.
    pub digest_interval_min: u64,
    /// Minimum number of inputs between snapshots. This interval also grows with the cluster.
    pub snapshot_interval_min: u64,
    /// Maximum delay before written data is flushed to the file.
    pub flush_interval: Duration,
    /// Whether the recorder exits the process on SIGINT, SIGTERM or SIGHUP after writing everything. For
    /// programs that do not handle these signals themselves.
    pub exits_on_signal: bool,
    /// If set, names are replaced with pseudonyms. A second scheduler, built from these plugins, runs on the
    /// writer thread and verifies that redaction changes no decision.
    pub redact_with: Option<Registry>,
}

impl Default for RecorderOptions {
    fn default() -> Self {
        Self {
            compression: Compression::None,
            masking: Masking::default(),
            digest_interval_min: 256,
            snapshot_interval_min: 4096,
            flush_interval: Duration::from_secs(1),
            exits_on_signal: false,
            redact_with: None,
        }
    }
}

/// A recording that is being written.
#[derive(Debug)]
pub struct Recorder {
    shared: Arc<Shared>,
    thread: JoinHandle<()>,
    ended: Receiver<()>,
}

impl Recorder {
    /// Starts recording to a new file that only its owner can read.
    ///
    /// # Errors
    /// Returns an error if the file already exists or cannot be created.
    pub fn create(
        path: &Path,
        header: &Header,
        options: RecorderOptions,
    ) -> Result<(Self, InputLog), RecorderError> {
        Self::start(Box::new(FileWriter::growing(path)?), header, options)
    }

    /// Like [`Self::create`], for a scheduler that is already running. The recording starts with a snapshot.
    ///
    /// # Errors
    /// Returns an error if the scheduler's state cannot be saved, or the file already exists or cannot be created.
    pub fn create_from(
        path: &Path,
        header: &Header,
        options: RecorderOptions,
        at: Time,
        scheduler: &Scheduler,
    ) -> Result<(Self, InputLog), RecorderError> {
        if scheduler.now() != Time::ZERO {
            scheduler.check_savable()?;
        }
        let (recorder, mut log) = Self::create(path, header, options)?;
        log.resume(at, scheduler, None);
        Ok((recorder, log))
    }

    /// Starts recording to `sink`.
    ///
    /// # Errors
    /// Returns an error if the header cannot be written or the writer thread cannot be spawned.
    pub fn start(
        sink: Box<dyn Write + Send>,
        header: &Header,
        options: RecorderOptions,
    ) -> Result<(Self, InputLog), RecorderError> {
        let RecorderOptions {
            compression,
            masking,
            redact_with,
            digest_interval_min,
            snapshot_interval_min,
            flush_interval,
            ..
        } = options;
        let encoder = Encoder::new(sink, compression, header, masking, redact_with.as_ref());
        let encoder = encoder.map_err(|error| RecorderError::Write(error.to_string()))?.with_rewinds();

        let shared = Arc::new(Shared::default());
        let (sender, messages) = sync_channel(QUEUE_LEN);
        let (end_sender, ended) = sync_channel(1);
        let signals = if options.exits_on_signal { Some(Signals::new()?) } else { None };

        let mut writer =
            WriterThread { encoder, shared: Arc::clone(&shared), flush_interval, flush_at: None };
        let thread = thread::Builder::new().name("recorder".to_owned()).spawn(move || {
            if let Err(error) = writer.run(&messages, signals.as_ref()) {
                writer.shared.failure.get_or_init(|| error.to_string());
            }
            // The receiver may have been dropped.
            let _ = end_sender.send(());
        });
        let thread = thread.map_err(RecorderError::Start)?;

        let channel = Channel {
            sender,
            writer: thread.thread().clone(),
            shared: Arc::clone(&shared),
            digest_interval_min,
            snapshot_interval_min,
        };
        Ok((Self { shared, thread, ended }, InputLog::writing_to(channel)))
    }

    /// Returns the current statistics.
    pub fn stats(&self) -> RecorderStats {
        self.shared.stats()
    }

    /// Returns the error that stopped the recording, if any.
    pub fn failure(&self) -> Option<String> {
        self.shared.failure.get().cloned()
    }

    /// Like `finish`, but cancelable: `should_continue` is called periodically and returns
    /// false to cancel.
    ///
    /// # Errors
    /// Returns an error if a write failed or the wait was canceled.
    pub fn finish_while(
        self,
        mut should_continue: impl FnMut() -> bool,
    ) -> Result<RecorderStats, RecorderError> {
        loop {
            if !should_continue() {
                self.shared.is_canceled.store(true, Ordering::Relaxed);
                // The result is irrelevant after cancellation.
                let _ = self.finish();
                return Err(RecorderError::Canceled);
            }
            if self.ended.recv_timeout(CANCEL_POLL_INTERVAL) != Err(RecvTimeoutError::Timeout) {
                return self.finish();
            }
        }
    }

    /// Waits until everything is written. The `InputLog` must have been dropped or have ended the
    /// recording.
    ///
    /// # Errors
    /// Returns an error if a write failed or the writer thread does not finish in time.
    pub fn finish(self) -> Result<RecorderStats, RecorderError> {
        if self.ended.recv_timeout(FINISH_TIMEOUT) == Err(RecvTimeoutError::Timeout) {
            return Err(RecorderError::FinishTimeout);
        }
        if self.thread.join().is_err() {
            self.shared.failure.get_or_init(|| "the recorder panicked".to_owned());
        }
        match self.shared.failure.get() {
            Some(message) => Err(RecorderError::Write(message.clone())),
            None => Ok(self.shared.stats()),
        }
    }
}

struct WriterThread {
    encoder: Encoder<Box<dyn Write + Send>>,
    shared: Arc<Shared>,
    flush_interval: Duration,
    /// Set while written data has not been flushed.
    flush_at: Option<Instant>,
}

impl WriterThread {
    fn run(&mut self, messages: &Receiver<Message>, signals: Option<&Signals>) -> Result<(), EncodeError> {
        let idle_timeout = if signals.is_some() { SIGNAL_INTERVAL } else { Duration::MAX };
        loop {
            let until_flush =
                self.flush_at.map_or(Duration::MAX, |at| at.saturating_duration_since(Instant::now()));
            let Some(batch) = next_batch(messages, until_flush.min(idle_timeout)) else {
                return Ok(self.encoder.end("closed")?);
            };
            if self.write_batch(batch)?.is_break() {
                return Ok(());
            }
            self.flush_if_due()?;

            if let Some(signal) = signals.and_then(Signals::received) {
                let queued = messages.try_iter().take(QUEUE_LEN).collect();
                if self.write_batch(queued)?.is_continue() {
                    self.encoder.end(&format!("signal {signal}"))?;
                }
                return Ok(Signals::raise(signal)?);
            }
        }
    }

    /// Writes a batch of messages. Returns `Break` if one of them ends the recording.
    fn write_batch(&mut self, batch: Vec<Message>) -> Result<ControlFlow<()>, EncodeError> {
        for message in batch {
            if self.shared.is_canceled.load(Ordering::Relaxed) {
                return Err(io::Error::other("canceled").into());
            }

            self.shared.queued_bytes.fetch_sub(message.owned_bytes(), Ordering::AcqRel);
            self.flush_at.get_or_insert_with(|| Instant::now() + self.flush_interval);
            let is_last = matches!(message, Message::End { .. });
            self.write(message)?;

            self.shared.inputs.store(self.encoder.inputs(), Ordering::Relaxed);
            self.shared.bytes.store(self.encoder.bytes(), Ordering::Relaxed);
            if is_last {
                return Ok(ControlFlow::Break(()));
            }

            // Flush within the batch, so that a slow sink does not delay earlier data.
            self.flush_if_due()?;
        }
        Ok(ControlFlow::Continue(()))
    }

    fn write(&mut self, message: Message) -> Result<(), EncodeError> {
        let encoder = &mut self.encoder;
        match message {
            Message::Input { at, input, decided } => encoder.input(at, &input, decided)?,
            Message::Digest(parts) => encoder.digest(parts)?,
            Message::Snapshot { at, scheduler } => encoder.snapshot(at, &scheduler)?,
            Message::Resume { at, scheduler, gap } => encoder.resume(at, &scheduler, gap)?,
            Message::Mark(mark) => encoder.mark(&mark)?,
            Message::Rewind { input } => encoder.rewind(input)?,
            Message::End { reason } => encoder.end(&reason)?,
        }
        Ok(())
    }

    fn flush_if_due(&mut self) -> io::Result<()> {
        if self.flush_at.take_if(|at| Instant::now() >= *at).is_some() {
            self.encoder.flush()?;
        }
        Ok(())
    }
}

struct Signals(Arc<AtomicUsize>);

#[cfg(unix)]
impl Signals {
    fn new() -> Result<Self, RecorderError> {
        use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM};
        let received = Arc::new(AtomicUsize::new(0));
        for signal in [SIGHUP, SIGINT, SIGTERM] {
            let number = usize::try_from(signal).unwrap_or(0);
            signal_hook::flag::register_usize(signal, Arc::clone(&received), number)
                .map_err(RecorderError::Start)?;
        }
        Ok(Self(received))
    }

    fn raise(signal: usize) -> io::Result<()> {
        signal_hook::low_level::emulate_default_handler(i32::try_from(signal).unwrap_or(0))
    }
}

#[cfg(not(unix))]
impl Signals {
    fn new() -> Result<Self, RecorderError> {
        Ok(Self(Arc::default()))
    }

    fn raise(_signal: usize) -> io::Result<()> {
        Ok(())
    }
}

impl Signals {
    fn received(&self) -> Option<usize> {
        Some(self.0.load(Ordering::Relaxed)).filter(|signal| *signal != 0)
    }
}
