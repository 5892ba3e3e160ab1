//! Starts, stops and saves recordings while a session runs.

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use schedscope_api::Str;
use schedscope_debugger::recorded::RecordedSession;
use schedscope_debugger::save::SavedHistory;
use schedscope_debugger::{Debugger, Target};
use schedscope_files::Output;
use schedscope_recording::recorder::{InputLog, Recorder, RecorderError, RecorderOptions, RecorderStatus};
use schedscope_recording::{Compression, DIGEST_VERSION, Header, Masking};
use schedscope_sandbox::job::{Canceled, JobHandle};
use schedscope_scheduler::Scheduler;

use crate::causes::lock;
use crate::command::RecordTo;
use crate::error::CommandError;
use crate::reply::Reply;
use crate::view::RecorderView;

pub(crate) const SESSION_CLOSED: &str = "the session was closed";
pub(crate) const RECORDING_STOPPED: &str = "recording was stopped";

/// The recording settings and the active recording of a session. The default cannot start recordings.
#[derive(Debug, Default)]
pub struct RecordingControl {
    /// The header of new recordings.
    header: Option<Header>,
    masking: Masking,
    is_redacted: bool,
    /// The name of the latest recording.
    file: Str,
    /// Set only if the recording was started from within the session.
    recorder: Option<Recorder>,
}

impl RecordingControl {
    /// Creates the recording control. `file` is set if the session is recorded from the start.
    pub fn new(header: Header, masking: Masking, file: Option<&Path>) -> Self {
        // The header of a replay describes the program that recorded it.
        let app = env!("CARGO_PKG_VERSION").to_owned();
        Self {
            header: Some(Header { app, digest_version: DIGEST_VERSION, ..header }),
            masking,
            file: file.map(file_name).unwrap_or_default(),
            ..Self::default()
        }
    }

    /// Sets whether names must be redacted.
    #[must_use]
    pub const fn with_redaction(mut self, is_redacted: bool) -> Self {
        self.is_redacted = is_redacted;
        self
    }

    pub(crate) const fn is_redacted(&self) -> bool {
        self.is_redacted
    }

    fn header(&self) -> Result<&Header, CommandError> {
        self.header.as_ref().ok_or(CommandError::NotRecordable)
    }

    pub(crate) fn view(&self, status: RecorderStatus) -> RecorderView {
        RecorderView { file: self.file.clone(), stats: status.stats, failure: status.failure.map(Str::from) }
    }

    /// Continues `log` in a new recording, which starts with the state of `start`.
    pub(crate) fn start(
        &mut self,
        log: &mut InputLog,
        start: &Target,
        to: &RecordTo,
    ) -> Result<Reply, CommandError> {
        let path = self.path(to)?;
        let (recorder, started) = self.create(&path, start)?;
        log.attach(started);
        self.recorder = Some(recorder);
        self.file = file_name(&path);
        Ok(Reply::Recording { file: self.file.clone() })
    }

    /// Ends the recording of `log`, and waits until it is completely written.
    pub(crate) fn stop(&mut self, log: &mut InputLog, scheduler: &Scheduler) -> Result<Reply, CommandError> {
        if !log.is_writing() {
            return Err(CommandError::NotRecording);
        }
        log.detach().finish(scheduler, RECORDING_STOPPED);
        let file = self.file.clone();
        let stats = self.recorder.take().map(Recorder::finish).transpose()?;
        Ok(Reply::RecordingStopped { file, n_inputs: stats.map(|stats| stats.inputs) })
    }

    /// Saves all branches as a recording.
    pub(crate) fn save(
        &self,
        debugger: &Debugger,
        to: &RecordTo,
        job: &JobHandle,
    ) -> Result<Reply, CommandError> {
        let path = self.path(to)?;
        let history = SavedHistory::of_session(debugger).ok_or(CommandError::NoHistory)?;

        let staged = Output::new(&path).begin()?;
        let compression = Compression::from_file_name(&path.to_string_lossy());
        let (recorder, log) = self.start_at(history.start(), Box::new(staged.writer()?), compression)?;
        let written = history.write(log);

        let file = file_name(&path);
        let stats = match recorder.finish_while(|| written != Err(Canceled) && job.check().is_ok()) {
            Err(RecorderError::Canceled) => return Err(CommandError::SaveCanceled { file }),
            result => result?,
        };
        staged.commit()?;
        Ok(Reply::Saved { file, n_inputs: stats.inputs, n_branches: written.unwrap_or_default() })
    }

    /// Returns the whole of the current branch as a file would have it, without touching a disk.
    pub(crate) fn in_memory(&self, debugger: &Debugger) -> Result<RecordedSession, CommandError> {
        let history = SavedHistory::of_current_branch(debugger).ok_or(CommandError::NoHistory)?;

        let memory = SharedBytes::default();
        let (recorder, log) = self.start_at(history.start(), Box::new(memory.clone()), Compression::Zstd)?;
        history.write(log).map_err(|Canceled| CommandError::Canceled)?;
        recorder.finish()?;

        let bytes = lock(&memory.0);
        RecordedSession::read_intact(bytes.as_slice())
            .map_err(|error| CommandError::Export(error.to_string()))
    }

    /// Saves a recording that was read from a file.
    pub(crate) fn save_copy(
        &self,
        recorded: &RecordedSession,
        to: &RecordTo,
        job: &JobHandle,
    ) -> Result<Reply, CommandError> {
        let path = self.path(to)?;
        let file = file_name(&path);

        let compression = Compression::from_file_name(&file);
        match Output::new(path).write_with(|sink| recorded.write(sink, compression, job)) {
            Err(_) if job.has_stopped() => Err(CommandError::SaveCanceled { file }),
            written => Ok(Reply::Saved { file, n_inputs: written?, n_branches: recorded.branches.len() }),
        }
    }

    pub(crate) fn path(&self, to: &RecordTo) -> Result<PathBuf, CommandError> {
        Ok(match to {
            RecordTo::File(path) => path.clone(),
            RecordTo::AnyFile if self.is_redacted => unused_path("redacted"),
            RecordTo::AnyFile => unused_path(&self.header()?.source),
        })
    }

    fn create(&self, path: &Path, start: &Target) -> Result<(Recorder, InputLog), CommandError> {
        let (header, options) = self.settings(start, Compression::from_file_name(&path.to_string_lossy()))?;
        Ok(Recorder::create_from(path, &header, options, start.now(), start.scheduler())?)
    }

    /// Starts a recording with the state of `start`.
    fn start_at(
        &self,
        start: &Target,
        sink: Box<dyn Write + Send>,
        compression: Compression,
    ) -> Result<(Recorder, InputLog), CommandError> {
        let (header, options) = self.settings(start, compression)?;
        let (recorder, mut log) = Recorder::start(sink, &header, options)?;
        log.resume(start.now(), start.scheduler(), None);
        Ok((recorder, log))
    }

    fn settings(
        &self,
        start: &Target,
        compression: Compression,
    ) -> Result<(Header, RecorderOptions), CommandError> {
        let options = RecorderOptions {
            compression,
            masking: self.masking.clone(),
            redact_with: self.is_redacted.then(|| start.scheduler().registry().clone()),
            ..RecorderOptions::default()
        };
        Ok((self.header()?.clone().with_coverage(start.inventory()), options))
    }
}

/// Collects what the recorder's thread writes.
#[derive(Clone, Default)]
struct SharedBytes(Arc<Mutex<Vec<u8>>>);

impl Write for SharedBytes {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        lock(&self.0).write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Derives an unused file name from the name of the cluster.
fn unused_path(source: &str) -> PathBuf {
    let is_safe = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
    let stem: String = source.chars().map(|c| if is_safe(c) { c } else { '-' }).collect();
    let numbered = |n: u32| PathBuf::from(format!("{stem}-{n}.rec"));
    (1..10_000).map(numbered).find(|path| !path.exists()).unwrap_or_else(|| numbered(10_000))
}

fn file_name(path: &Path) -> Str {
    Str::from(path.to_string_lossy().as_ref())
}
