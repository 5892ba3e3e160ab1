//! Starts and stops recordings while a session runs.

use std::path::Path;

use schedscope_api::Str;
use schedscope_debugger::Target;
use schedscope_files::FileStamp;
use schedscope_recording::recorder::{InputLog, Recorder, RecorderOptions, RecorderStatus};
use schedscope_recording::{Compression, DIGEST_VERSION, Header, Masking};
use schedscope_sandbox::job::JobHandle;
use schedscope_scheduler::Scheduler;

use crate::error::CommandError;
use crate::recording_format::RecordingFormat;
use crate::reply::Reply;
use crate::save::{FileRole, OwnFiles, Save};
use crate::save_request::{RecordTo, SaveRequest};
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
    files: OwnFiles,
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
        let format = self.format(false)?;
        let path = format.path(to);
        let (header, options) = format.settings(start, Compression::from_file_name(&path.to_string_lossy()));
        let (recorder, started) =
            Recorder::create_from(&path, &header, options, start.now(), start.scheduler())?;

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

    pub(crate) fn set_opened_file(&mut self, stamp: FileStamp) {
        self.files.add(Some(stamp), FileRole::Opened);
    }

    /// Chooses the file and the format of a save.
    pub(crate) fn prepare_save<'a>(
        &'a mut self,
        request: &SaveRequest,
        job: &'a JobHandle,
    ) -> Result<Save<'a>, CommandError> {
        let format = self.format(request.redacts)?;
        let path = format.path(&request.to);
        Ok(Save { path, may_replace: request.may_replace, format, files: &mut self.files, job })
    }

    /// Returns how this session's recordings are written. `redacts` is for one file of a session with real names.
    pub(crate) fn format(&self, redacts: bool) -> Result<RecordingFormat, CommandError> {
        Ok(RecordingFormat {
            header: self.header.clone().ok_or(CommandError::NotRecordable)?,
            masking: self.masking.clone(),
            is_redacted: self.is_redacted || redacts,
            flush_interval: RecorderOptions::default().flush_interval,
        })
    }
}

fn file_name(path: &Path) -> Str {
    Str::from(path.to_string_lossy().as_ref())
}
