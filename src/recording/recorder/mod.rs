//! Records a running session to a file.
//!
//! The session thread sends each input unchanged, with its objects shared, through a bounded queue to a
//! writer thread, which drains the queue in batches and also computes the digests and serializes the snapshots.
//! If the writer cannot keep up, the session blocks: nothing is dropped, and the number and duration of the
//! waits are counted. Output is flushed at least once per second.

#![expect(clippy::disallowed_methods, reason = "the flush interval is wall-clock time")]

mod channel;
mod input_log;

use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, sync_channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};
use std::{io, thread};

use schedscope_api::Time;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::framework::runtime::Registry;
use schedscope_scheduler::state::SaveError;

use crate::batch_channel::{BatchReceiver, batch_channel};
use crate::header::{Header, HeaderError};
use crate::mask::Masking;
use crate::redact::live::LiveRedaction;
use crate::sink::MarkKind;
use crate::writer::{Compression, RecordingWriter, SnapshotError};
use channel::{Channel, Message, Shared};
pub use channel::{RecorderStats, RecorderStatus};
pub use input_log::{InputLog, SharedInputLog};

/// Maximum number of queued inputs. The writer thread may hold as many again in its current batch.
const QUEUE_LEN: usize = 4096;
/// How long inputs are batched. Waking the writer thread for each input would cost the session more than all
/// its other recording work.
const BATCH_DELAY: Duration = Duration::from_millis(20);
/// Maximum delay before written data is flushed to the file.
const FLUSH_INTERVAL: Duration = Duration::from_secs(1);
/// Polling interval for signals, if the recorder handles them.
const SIGNAL_INTERVAL: Duration = Duration::from_millis(50);
/// Interval at which `finish_while` checks for cancellation.
const CANCEL_POLL_INTERVAL: Duration = Duration::from_millis(20);
/// Timeout for the writer thread to finish.
const FINISH_TIMEOUT: Duration = Duration::from_secs(10);

/// An error in starting or writing a recording.
#[derive(Debug, thiserror::Error)]
pub enum RecorderError {
    /// The file already exists.
    #[error("{}: the file already exists and is not overwritten", path.display())]
    Exists {
        /// Path of the file.
        path: PathBuf,
    },
    /// The file cannot be created.
    #[error("{}: {error}", path.display())]
    Create {
        /// Path of the file.
        path: PathBuf,
        /// The underlying I/O error.
        error: io::Error,
    },
    /// No scheduler can be created from the header, so the recording cannot be redacted.
    #[error(transparent)]
    Header(#[from] HeaderError),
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
        let file = new_file(path).map_err(|error| match error.kind() {
            io::ErrorKind::AlreadyExists => RecorderError::Exists { path: path.to_owned() },
            _ => RecorderError::Create { path: path.to_owned(), error },
        })?;
        Self::start(Box::new(BufWriter::with_capacity(1 << 16, file)), header, options)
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
        let redaction = options.redact_with.as_ref().map(|registry| LiveRedaction::new(header, registry));
        let (redaction, redacted_header) = redaction.transpose()?.unzip();
        let header = redacted_header.as_ref().unwrap_or(header);
        let writer = RecordingWriter::new(sink, options.compression, header, options.masking);
        let writer = writer.map_err(|error| RecorderError::Write(error.to_string()))?;
        let shared = Arc::new(Shared::default());
        let (sender, messages) = batch_channel(QUEUE_LEN, BATCH_DELAY);
        let (end_sender, ended) = sync_channel(1);
        let signals = if options.exits_on_signal { Some(Signals::new()?) } else { None };
        let is_redacting = redaction.is_some();
        let mut writer = WriterThread { writer, redaction, shared: Arc::clone(&shared), is_dirty: false };
        let thread = thread::Builder::new().name("recorder".to_owned()).spawn(move || {
            if let Err(error) = writer.run(&messages, signals.as_ref()) {
                writer.shared.failure.get_or_init(|| error.to_string());
            }
            // The receiver may have been dropped.
            let _ = end_sender.send(());
        });
        let thread = thread.map_err(RecorderError::Start)?;
        let RecorderOptions { digest_interval_min, snapshot_interval_min, .. } = options;
        let channel = Channel {
            sender,
            shared: Arc::clone(&shared),
            digest_interval_min,
            snapshot_interval_min,
            is_redacting,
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

/// Creates a new file that only its owner can read.
///
/// # Errors
/// Returns an error if the file already exists or cannot be created.
pub fn new_file(path: &Path) -> io::Result<File> {
    crate::secret_file::options().append(true).create_new(true).open(path)
}

/// Removes the file of a canceled recording. If removal fails, the file remains and reads as a truncated
/// recording.
pub fn remove_partial_file(path: &Path) {
    let _ = std::fs::remove_file(path);
}

/// State of the writer thread.
struct WriterThread {
    redaction: Option<LiveRedaction>,
    writer: RecordingWriter<Box<dyn Write + Send>>,
    shared: Arc<Shared>,
    is_dirty: bool,
}

impl WriterThread {
    fn run(&mut self, messages: &BatchReceiver<Message>, signals: Option<&Signals>) -> io::Result<()> {
        let mut flush_at = Instant::now() + FLUSH_INTERVAL;
        let mut batch = Vec::with_capacity(QUEUE_LEN);
        loop {
            let until_flush =
                self.is_dirty.then(|| flush_at.saturating_duration_since(Instant::now()).min(FLUSH_INTERVAL));
            // With nothing to flush, sleep until a message arrives.
            let timeout = [until_flush, signals.map(|_| SIGNAL_INTERVAL)].into_iter().flatten().min();
            if !messages.take(&mut batch, timeout) {
                return self.writer.end("closed");
            }
            if !batch.is_empty() && !self.is_dirty {
                self.is_dirty = true;
                flush_at = Instant::now() + FLUSH_INTERVAL;
            }
            for message in batch.drain(..) {
                if self.write(message)? {
                    return Ok(());
                }
                // Flush within the batch, so that a slow sink does not delay earlier data.
                if Instant::now() >= flush_at {
                    self.writer.flush()?;
                    flush_at = Instant::now() + FLUSH_INTERVAL;
                }
            }
            if self.is_dirty && Instant::now() >= flush_at {
                self.writer.flush()?;
                self.is_dirty = false;
            }
            if let Some(signal) = signals.and_then(Signals::received) {
                return self.exit_on_signal(messages, signal);
            }
        }
    }

    /// Drains the queue, ends the recording and runs the signal's default action.
    fn exit_on_signal(&mut self, messages: &BatchReceiver<Message>, signal: usize) -> io::Result<()> {
        let mut batch = Vec::new();
        messages.take_now(&mut batch);
        for message in batch {
            if self.write(message)? {
                return Signals::raise(signal);
            }
        }
        self.writer.end(&format!("signal {signal}"))?;
        Signals::raise(signal)
    }

    /// Writes a message. Returns true if the message ends the recording.
    fn write(&mut self, message: Message) -> io::Result<bool> {
        if self.shared.is_canceled.load(Ordering::Relaxed) {
            return Err(io::Error::other("canceled"));
        }
        self.shared.queued_bytes.fetch_sub(message.owned_bytes(), Ordering::AcqRel);
        match message {
            Message::Input { at, input, decided, effects } => {
                let (input, decided) = match &mut self.redaction {
                    None => (input, decided),
                    Some(redaction) => redaction.input(at, &input, &effects).map_err(io::Error::other)?,
                };
                self.writer.input(at, &input, decided)?;
            }
            Message::Digest(digest) => match &self.redaction {
                None => self.writer.digest(&digest())?,
                Some(redaction) => self.writer.digest(&redaction.verifier.scheduler().digest_parts())?,
            },
            Message::Snapshot { at, scheduler } => {
                let scheduler = self.redaction.as_ref().map_or(&*scheduler, |it| it.verifier.scheduler());
                match self.writer.snapshot(at, scheduler, None) {
                    // The inputs lead to this state, so the recording is complete without the snapshot.
                    Err(SnapshotError::Save(_)) => self.writer.digest(&scheduler.digest_parts())?,
                    result => result.map_err(io::Error::other)?,
                }
            }
            Message::Resume { at, scheduler, gap } => {
                if let Some(redaction) = &mut self.redaction {
                    redaction.restore(at, &scheduler).map_err(io::Error::other)?;
                }
                let scheduler = self.redaction.as_ref().map_or(&*scheduler, |it| it.verifier.scheduler());
                self.writer.snapshot(at, scheduler, gap).map_err(io::Error::other)?;
            }
            Message::Mark { at, kind: MarkKind::Marker, text } => match &mut self.redaction {
                None => self.writer.marker(at, &text)?,
                Some(redaction) => self.writer.marker(at, &redaction.verifier.next_marker_name())?,
            },
            Message::Mark { at, kind: MarkKind::Note, text } => {
                // Free text may contain sensitive data, so redaction drops notes.
                if self.redaction.is_none() {
                    self.writer.note(at, &text)?;
                }
            }
            Message::Rewind { input } => {
                if let Some(redaction) = &mut self.redaction {
                    redaction.rewind(input);
                }
                self.writer.rewind(input)?;
            }
            Message::End { reason } => {
                self.writer.end(&reason)?;
                self.publish_stats();
                return Ok(true);
            }
        }
        self.publish_stats();
        Ok(false)
    }

    fn publish_stats(&self) {
        self.shared.inputs.store(self.writer.inputs(), Ordering::Relaxed);
        self.shared.bytes.store(self.writer.bytes(), Ordering::Relaxed);
    }
}

/// Handlers for termination signals.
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
