//! Writes a session to a file: as a recording, as a cluster, or as an export. `:save-last` and `:export` both end here.

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use schedscope_api::Str;
use schedscope_debugger::Debugger;
use schedscope_debugger::recorded::{Ending, RecordedSession};
use schedscope_debugger::save::SavedHistory;
use schedscope_files::{FileStamp, Output};
use schedscope_recording::dump_file::{MetadataPlace, mask_volume_handles, write_yaml};
use schedscope_recording::recorder::RecorderError;
use schedscope_recording::{Compression, RedactError, redact_dump};
use schedscope_sandbox::job::{Canceled, JobHandle};
use schedscope_sandbox::saved_cluster::dump_of_sandbox;

use crate::causes::lock;
use crate::error::CommandError;
use crate::export::{ExportSource, Exporter};
use crate::recording_format::RecordingFormat;
use crate::reply::Reply;
use crate::save_request::SaveContent;

/// Why a session knows a file. Only the same kind of file replaces it, so that nothing in it is lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FileRole {
    /// The session wrote it.
    Saved { is_redacted: bool },
    /// It is the recording that the session replays. A fork would recompute its checksums and end at a divergence, so
    /// only a complete copy with more notes replaces it.
    Opened,
}

/// The files that a session may replace.
#[derive(Debug, Default)]
pub(crate) struct OwnFiles(Vec<(FileStamp, FileRole)>);

impl OwnFiles {
    pub fn add(&mut self, stamp: Option<FileStamp>, role: FileRole) {
        self.0.extend(stamp.map(|stamp| (stamp, role)));
    }

    fn role_of(&self, path: &Path) -> Option<FileRole> {
        let stamp = FileStamp::of(path)?;
        self.0.iter().rfind(|(known, _)| *known == stamp).map(|(_, role)| *role)
    }
}

/// One save, from the choice of its file to its reply.
pub(crate) struct Save<'a> {
    pub path: PathBuf,
    pub may_replace: bool,
    pub format: RecordingFormat,
    pub files: &'a mut OwnFiles,
    pub job: &'a JobHandle,
}

impl Save<'_> {
    /// Writes the file.
    pub fn run(mut self, content: &SaveContent, debugger: &Debugger) -> Result<Reply, CommandError> {
        // The recording as it was read has the real names.
        let as_read = if self.format.is_redacted { None } else { debugger.annotated_recording() };
        let n_branches = debugger.position().n_branches;

        match content {
            SaveContent::Recording => match as_read.filter(|it| it.branches.len() == n_branches) {
                Some(recorded) => self.copy(&recorded),
                None => self.history(debugger),
            },
            SaveContent::Cluster => self.cluster(debugger),
            SaveContent::Export(exporter) => self.export(exporter, as_read, debugger),
        }
    }

    /// Passes the file to `write`, and remembers it for the next save.
    pub fn write<T>(
        &mut self,
        write: impl FnOnce(Output) -> Result<T, CommandError>,
    ) -> Result<T, CommandError> {
        self.write_as(FileRole::Saved { is_redacted: self.format.is_redacted }, write)
    }

    fn write_as<T>(
        &mut self,
        role: FileRole,
        write: impl FnOnce(Output) -> Result<T, CommandError>,
    ) -> Result<T, CommandError> {
        let is_own = self.may_replace && self.files.role_of(&self.path) == Some(role);
        let result = write(Output::new(&self.path).replacing(is_own))?;

        self.files.add(FileStamp::of(&self.path), role);
        Ok(result)
    }

    pub fn saved(&self, n_inputs: u64, n_branches: usize, n_discarded: usize) -> Reply {
        Reply::Saved {
            file: self.name(),
            n_inputs,
            n_branches,
            n_discarded,
            is_redacted: self.format.is_redacted,
        }
    }

    fn name(&self) -> Str {
        Str::from(self.path.to_string_lossy().as_ref())
    }

    /// Executes all branches again.
    fn history(&mut self, debugger: &Debugger) -> Result<Reply, CommandError> {
        let history = SavedHistory::of_session(debugger).ok_or(CommandError::NoHistory)?;
        let format = self.format.clone();
        let job = self.job;
        let file = self.name();

        let (n_inputs, n_branches) = self.write(|output| {
            let staged = output.begin()?;
            let sink = Box::new(staged.writer()?);
            let (recorder, log) = format.start(history.start(), sink, Compression::from_file_name(&file))?;
            let written = history.write(log);

            let stats = match recorder.finish_while(|| written != Err(Canceled) && job.check().is_ok()) {
                Err(RecorderError::Canceled) => return Err(CommandError::SaveCanceled { file }),
                result => result?,
            };
            staged.commit()?;
            Ok((stats.inputs, written.unwrap_or_default()))
        })?;

        let n_discarded = debugger.history().n_branches() - debugger.history().branches().count();
        Ok(self.saved(n_inputs, n_branches, n_discarded))
    }

    /// Writes a recording as it was read, with the marks that were added.
    fn copy(&mut self, recorded: &RecordedSession) -> Result<Reply, CommandError> {
        let is_complete = matches!(recorded.ending, Ending::Complete(_));
        let is_opened = self.files.role_of(&self.path) == Some(FileRole::Opened);
        let role =
            if is_opened && is_complete { FileRole::Opened } else { FileRole::Saved { is_redacted: false } };

        let job = self.job;
        let file = self.name();
        let n_inputs = self.write_as(role, |output| {
            match output.write_with(|sink| recorded.write(sink, Compression::from_file_name(&file), job)) {
                Err(_) if job.has_stopped() => Err(CommandError::SaveCanceled { file }),
                written => Ok(written?),
            }
        })?;
        Ok(self.saved(n_inputs, recorded.branches.len(), 0))
    }

    fn cluster(&mut self, debugger: &Debugger) -> Result<Reply, CommandError> {
        let sandbox = debugger.target().as_reported().to_sandbox();
        let scheduler = sandbox.scheduler();
        let is_redacted = self.format.is_redacted;
        if is_redacted && !scheduler.rules().is_empty() {
            return Err(CommandError::Export(RedactError::Rules.to_string()));
        }

        let prepare = || {
            let mut dump = dump_of_sandbox(&sandbox)?;
            mask_volume_handles(&mut dump)?;
            let annotations: Vec<&str> = scheduler.registry().annotations().collect();
            if is_redacted { redact_dump(&dump, &annotations) } else { Ok(dump) }
        };
        let dump = prepare().map_err(|error| CommandError::Export(error.to_string()))?;

        self.write(|output| Ok(output.write_with(|out| write_yaml(&dump, MetadataPlace::Item, out))?))?;
        let objects = sandbox.api().objects();
        Ok(Reply::SavedCluster {
            file: self.name(),
            n_nodes: objects.nodes.len(),
            n_pods: objects.pods.len(),
            is_redacted,
        })
    }

    fn export(
        &mut self,
        exporter: &Exporter,
        as_read: Option<RecordedSession>,
        debugger: &Debugger,
    ) -> Result<Reply, CommandError> {
        let position = debugger.position();
        let (recorded, branch) = match as_read {
            Some(recorded) => (recorded, position.branch),
            None => (self.in_memory(debugger)?, 0),
        };
        let registry = debugger.target().scheduler().registry();
        let mut changes = debugger.change_views().to_vec();
        changes.retain(|change| !change.is_recorded && !self.format.is_redacted);
        let source = ExportSource { recorded: &recorded, branch, changes: &changes, registry, job: self.job };

        self.write(|output| {
            output
                .write_with(|out| exporter.run(source, out))
                .map_err(|error| CommandError::Export(error.to_string()))
        })?;
        let is_redacted = self.format.is_redacted;
        Ok(Reply::Exported { path: self.path.clone(), n_branches: position.n_branches, is_redacted })
    }

    /// Returns the whole of the current branch as a file would have it, without touching a disk.
    fn in_memory(&self, debugger: &Debugger) -> Result<RecordedSession, CommandError> {
        let history = SavedHistory::of_current_branch(debugger).ok_or(CommandError::NoHistory)?;

        let memory = SharedBytes::default();
        let (recorder, log) =
            self.format.start(history.start(), Box::new(memory.clone()), Compression::Zstd)?;
        history.write(log).map_err(|Canceled| CommandError::Canceled)?;
        recorder.finish()?;

        let bytes = lock(&memory.0);
        RecordedSession::read_intact(bytes.as_slice())
            .map_err(|error| CommandError::Export(error.to_string()))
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
