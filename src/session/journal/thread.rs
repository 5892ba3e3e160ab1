//! The thread that writes one journal.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use schedscope_debugger::journal::{JournalStep, JournalWriter};
use schedscope_recording::Compression;
use schedscope_recording::recorder::{Recorder, RecorderError};

use super::directory::{self, LockedFile, MAX_BYTES};
use crate::causes::lock;
use crate::cores::STACK_SIZE;
use crate::recording_format::RecordingFormat;

/// Maximum delay before a change or a note is in the file, once this thread has reached it.
const FLUSH_INTERVAL: Duration = Duration::from_millis(100);
/// The time after the last step by which a failure to write it has shown.
const SETTLE_TIME: Duration = Duration::from_millis(400);
/// Maximum time for which the journal delays the exit of its console.
const FINISH_TIMEOUT: Duration = Duration::from_secs(10);
const DISCARD_TIMEOUT: Duration = Duration::from_millis(200);
/// The reason in the end record.
const NOT_SAVED: &str = "the session ended without saving";

/// Why a journal has stopped.
#[derive(Debug, thiserror::Error)]
pub(crate) enum JournalError {
    #[error("this session cannot be recorded")]
    NotRecordable,
    #[error("it has reached its limit of {} MiB", MAX_BYTES >> 20)]
    TooLarge,
    #[error("its thread has panicked")]
    Panicked,
    /// The recorder's own thread has failed, for this reason.
    #[error("{0}")]
    Write(String),
    #[error(transparent)]
    Recorder(#[from] RecorderError),
    #[error(transparent)]
    Io(#[from] io::Error),
}

#[derive(Debug, Default)]
struct Status {
    /// The number of steps that are not known to be written.
    n_unsettled: AtomicUsize,
    failure: Mutex<Option<JournalError>>,
    is_discarded: AtomicBool,
}

/// A handle to the thread.
#[derive(Debug)]
pub(super) struct JournalThread {
    path: PathBuf,
    steps: Sender<JournalStep>,
    status: Arc<Status>,
    /// Disconnects when the thread ends.
    ended: Receiver<()>,
}

impl JournalThread {
    pub fn start(path: PathBuf, format: RecordingFormat) -> io::Result<Self> {
        let (steps, received) = channel();
        let (running, ended) = channel::<()>();
        let handle = Self { path: path.clone(), steps, status: Arc::default(), ended };

        let status = Arc::clone(&handle.status);
        let format = RecordingFormat { flush_interval: FLUSH_INTERVAL, ..format };
        std::thread::Builder::new().name("journal".to_owned()).stack_size(STACK_SIZE).spawn(move || {
            // The lock outlasts a failure, so that no other console offers the journal of a running session.
            let mut file = None;
            if let Err(error) = write(&path, &format, &received, &status, &mut file) {
                *lock(&status.failure) = Some(error);
                received.iter().for_each(drop);
            }

            drop(file);
            if status.is_discarded.load(Ordering::Relaxed) {
                directory::remove(&path);
            }
            drop(running);
        })?;
        Ok(handle)
    }

    /// Queues steps. Returns an error if an earlier one has failed.
    pub fn send(&self, steps: Vec<JournalStep>) -> Result<(), JournalError> {
        lock(&self.status.failure).take().map_or(Ok(()), Err)?;

        self.status.n_unsettled.fetch_add(steps.len(), Ordering::Relaxed);
        steps.into_iter().try_for_each(|step| self.steps.send(step)).map_err(|_| JournalError::Panicked)
    }

    pub fn is_settled(&self) -> bool {
        self.status.n_unsettled.load(Ordering::Relaxed) == 0
    }

    /// Waits until the queued steps are written. Returns the path, unless there is no file.
    pub fn finish(self) -> Option<PathBuf> {
        drop(self.steps);
        // After the timeout, the file reads as a truncated recording.
        let _ = self.ended.recv_timeout(FINISH_TIMEOUT);
        self.path.exists().then_some(self.path)
    }

    pub fn discard(self) {
        self.status.is_discarded.store(true, Ordering::Relaxed);
        drop(self.steps);

        // The process may exit before a busy thread removes the file.
        let _ = self.ended.recv_timeout(DISCARD_TIMEOUT);
        directory::remove(&self.path);
    }
}

/// Writes steps until there are no more.
fn write(
    path: &Path,
    format: &RecordingFormat,
    steps: &Receiver<JournalStep>,
    status: &Status,
    file: &mut Option<LockedFile>,
) -> Result<(), JournalError> {
    let Ok(first) = steps.recv() else { return Ok(()) };
    let start = first.start().ok_or(JournalError::NotRecordable)?;

    let (locked, sink) = LockedFile::create(path)?;
    let file = file.insert(locked);
    let (recorder, log) = format.start(start, Box::new(sink), Compression::Zstd)?;
    let mut writer = JournalWriter::new(start.clone(), log);
    writer.write(first);

    let mut n_written = 1;
    while !status.is_discarded.load(Ordering::Relaxed) {
        let next =
            if n_written > 0 { steps.recv_timeout(SETTLE_TIME) } else { steps.recv().map_err(Into::into) };
        check(&recorder, file)?;

        match next {
            Ok(step) => {
                writer.write(step);
                n_written += 1;
            }
            Err(RecvTimeoutError::Timeout) => {
                status.n_unsettled.fetch_sub(std::mem::take(&mut n_written), Ordering::Relaxed);
            }
            Err(RecvTimeoutError::Disconnected) => break,
        }
    }

    writer.finish(NOT_SAVED);
    recorder.finish_while(|| !status.is_discarded.load(Ordering::Relaxed))?;
    Ok(())
}

fn check(recorder: &Recorder, file: &LockedFile) -> Result<(), JournalError> {
    if file.size() > MAX_BYTES {
        return Err(JournalError::TooLarge);
    }
    recorder.failure().map(JournalError::Write).map_or(Ok(()), Err)
}
