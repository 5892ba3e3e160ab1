//! Starts, stops and saves recordings while a session runs.

use std::path::{Path, PathBuf};

use schedscope_api::Str;
use schedscope_debugger::Debugger;
use schedscope_debugger::restart::{Restart, RestartError, RestartOutcome};
use schedscope_recording::recorder::{
    InputLog, LogTruncated, Recorder, RecorderError, RecorderOptions, RecorderStatus, remove_partial_file,
};
use schedscope_recording::{Compression, Header, Masking};
use schedscope_sandbox::job::JobHandle;
use schedscope_scheduler::Scheduler;

use crate::command::RecordTo;
use crate::error::CommandError;
use crate::reply::Reply;
use crate::view::RecorderView;

/// The reason in the last record when the session ends.
pub(crate) const SESSION_CLOSED: &str = "the session was closed";
/// The reason in the last record when the user stops the recording.
pub(crate) const RECORDING_STOPPED: &str = "recording was stopped";

/// The recording settings and the active recording of a session. The default cannot start recordings.
#[derive(Debug, Default)]
pub struct RecordingControl {
    /// The header of new recordings.
    pub(crate) header: Option<Header>,
    masking: Masking,
    is_redacted: bool,
    /// The name of the latest recording.
    pub(crate) file: Str,
    /// Set only if the recording was started from within the session.
    recorder: Option<Recorder>,
}

impl RecordingControl {
    /// Creates the recording control. `file` is set if the session is recorded from the start.
    pub fn new(header: Header, masking: Masking, file: Option<&Path>) -> Self {
        Self {
            header: Some(header),
            masking,
            file: file.map(file_name).unwrap_or_default(),
            ..Self::default()
        }
    }

    /// Sets whether names must be redacted. If so, recordings cannot be started mid-session, because they
    /// would contain the names.
    #[must_use]
    pub const fn with_redaction(mut self, is_redacted: bool) -> Self {
        self.is_redacted = is_redacted;
        self
    }

    /// Returns a recording control with the same settings and no recording.
    pub(crate) fn clone_settings(&self) -> Self {
        let (header, masking) = (self.header.clone(), self.masking.clone());
        Self { header, masking, is_redacted: self.is_redacted, ..Self::default() }
    }

    pub(crate) fn header(&self) -> Result<&Header, CommandError> {
        self.header.as_ref().ok_or(CommandError::NotRecordable)
    }

    pub(crate) fn view(&self, status: RecorderStatus) -> RecorderView {
        RecorderView { file: self.file.clone(), stats: status.stats, failure: status.failure.map(Str::from) }
    }

    /// Starts a recording that includes the inputs in `log`.
    pub(crate) fn start(&mut self, log: &mut InputLog, to: &RecordTo) -> Result<Reply, CommandError> {
        let (path, recorder, output) = self.create_for(log, to)?;
        log.begin(output)?;
        Ok(Reply::Recording { file: self.activate(&path, recorder) })
    }

    /// Stops the recording of `log`.
    pub(crate) fn stop(&mut self, log: &mut InputLog, scheduler: &Scheduler) -> Result<Reply, CommandError> {
        if !log.is_writing() {
            return Err(CommandError::NotRecording);
        }
        log.stop(scheduler, RECORDING_STOPPED);
        self.finish()
    }

    /// Waits until the recording, whose log has been stopped, is completely written.
    pub(crate) fn finish(&mut self) -> Result<Reply, CommandError> {
        let file = self.file.clone();
        match self.recorder.take().map(Recorder::finish).transpose() {
            Ok(stats) => Ok(Reply::RecordingStopped { file, n_inputs: stats.map(|stats| stats.inputs) }),
            Err(source) => Err(CommandError::WriteRecording { file, source }),
        }
    }

    /// Saves the inputs in `log` as a recording. Removes the file if the job is canceled.
    pub(crate) fn save(
        &self,
        log: &InputLog,
        scheduler: &Scheduler,
        to: &RecordTo,
        job: &JobHandle,
    ) -> Result<Reply, CommandError> {
        let (path, recorder, output) = self.create_for(log, to)?;
        log.save(output, scheduler, "saved from the session")?;
        let count = |n: u64| usize::try_from(n).unwrap_or(usize::MAX);
        let (file, total) = (file_name(&path), count(log.inputs()));
        match recorder.finish_while(|done| job.report(count(done), total).is_ok()) {
            Ok(stats) => Ok(Reply::Saved { file, n_inputs: stats.inputs }),
            Err(RecorderError::Canceled) => Err(discard(&path)),
            Err(source) => Err(CommandError::WriteRecording { file, source }),
        }
    }

    /// Records the run of a restarted scheduler, for a session whose inputs are no longer fully retained.
    /// `started` creates the reply if the recording continues.
    pub(crate) fn record_restart(
        &mut self,
        restart: Restart,
        debugger: &mut Debugger,
        to: &RecordTo,
        started: impl FnOnce(Str) -> Reply,
    ) -> Result<Reply, CommandError> {
        let (path, recorder, output) = self.create(restart.header(), to)?;
        let file = file_name(&path);
        match restart.run(debugger, output) {
            Ok(RestartOutcome::Recording) => Ok(started(self.activate(&path, recorder))),
            Ok(RestartOutcome::Saved(run)) => match recorder.finish() {
                Ok(stats) => Ok(Reply::SavedLastMinutes { file, n_inputs: stats.inputs, run }),
                Err(source) => Err(CommandError::WriteRecording { file, source }),
            },
            Err(RestartError::Canceled) => {
                // A write error is irrelevant, because the file is removed.
                let _ = recorder.finish();
                Err(discard(&path))
            }
            Err(error) => Err(error.into()),
        }
    }

    fn activate(&mut self, path: &Path, recorder: Recorder) -> Str {
        self.recorder = Some(recorder);
        self.file = file_name(path);
        self.file.clone()
    }

    fn create_for(&self, log: &InputLog, to: &RecordTo) -> Result<NewRecording, CommandError> {
        let session_header = self.header()?;
        if !log.is_complete() {
            return Err(LogTruncated.into());
        }
        self.create(log.header().unwrap_or(session_header), to)
    }

    fn create(&self, header: &Header, to: &RecordTo) -> Result<NewRecording, CommandError> {
        if self.is_redacted {
            return Err(RecorderError::RedactionRequired.into());
        }
        let path = match to {
            RecordTo::File(path) => path.clone(),
            RecordTo::AnyFile => unused_path(&self.header()?.source),
        };
        let options = RecorderOptions {
            compression: Compression::from_file_name(&path.to_string_lossy()),
            masking: self.masking.clone(),
            ..RecorderOptions::default()
        };
        let (recorder, output) = Recorder::create(&path, header, options)?;
        Ok((path, recorder, output))
    }
}

/// A new file, its writer, and the log that feeds the writer.
type NewRecording = (PathBuf, Recorder, InputLog);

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

/// Removes the file of a canceled save.
fn discard(path: &Path) -> CommandError {
    remove_partial_file(path);
    CommandError::SaveCanceled { file: file_name(path) }
}
