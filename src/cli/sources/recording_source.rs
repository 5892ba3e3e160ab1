//! Resolves the name of a recording to a file or a bundled recording.

use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use schedscope_analysis::provenance::Provenance;
use schedscope_bundled::recordings::{self, BundledRecording};
use schedscope_cluster::clock::now;
use schedscope_recording::{Header, ReadError, RecordingIndex, RecordingReader};
use schedscope_scheduler::config::Release;
use schedscope_session::flight::history_paths;
use schedscope_session::journal::LeftJournal;
use schedscope_tui::recovery::UNSAVED;

use crate::cli::directories;

const NEEDS_A_FILE: &str = "it is a directory, and this command requires a file. Create one with: schedscope recording \
                            save --from DIR -o history.rec.zst";

/// The name is neither a file nor a bundled recording.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RecordingNotFound {
    #[error("{}: no such file or built-in recording. The built-in recordings are: {}", .0.display(), built_in_names())]
    Name(PathBuf),
    #[error("{UNSAVED}: no console has ended with unsaved changes or notes in the last 7 days")]
    NoJournal,
}

fn built_in_names() -> String {
    recordings::ALL.iter().map(|recording| recording.name).collect::<Vec<_>>().join(", ")
}

/// The source of a recording, which can be opened repeatedly.
#[derive(Clone, Debug)]
pub(crate) enum RecordingSource {
    File(PathBuf),
    /// A `--history-dir`, which can only be read through its index.
    History(PathBuf),
    Bundled(&'static BundledRecording),
    /// What a console has left without saving.
    Journal(LeftJournal),
}

impl RecordingSource {
    /// Resolves `name` to a file or a history directory, or else to the newest journal or a bundled recording.
    pub(crate) fn find(name: &Path) -> Result<Self, RecordingNotFound> {
        if name.is_dir() {
            return Ok(Self::History(name.to_owned()));
        }
        if name.exists() {
            return Ok(Self::File(name.to_owned()));
        }
        if name == UNSAVED {
            let journal = directories::journals().and_then(|it| it.newest());
            return journal.map(Self::Journal).ok_or(RecordingNotFound::NoJournal);
        }

        match name.to_str().and_then(recordings::find) {
            Some(found) => Ok(Self::Bundled(found)),
            None => Err(RecordingNotFound::Name(name.to_owned())),
        }
    }

    pub(crate) fn open(&self) -> Result<Box<dyn BufRead>, ReadError> {
        Ok(match self {
            Self::File(path) | Self::Journal(LeftJournal { path, .. }) => {
                Box::new(BufReader::new(File::open(path)?))
            }
            Self::History(_) => return Err(io::Error::new(io::ErrorKind::IsADirectory, NEEDS_A_FILE).into()),
            Self::Bundled(bundled) => Box::new(bundled.bytes),
        })
    }

    /// Finds the segments. An error has the name of the recording.
    pub(crate) fn index(&self) -> anyhow::Result<RecordingIndex> {
        let index = match self {
            Self::File(path) | Self::Journal(LeftJournal { path, .. }) => RecordingIndex::of_file(path),
            Self::History(path) => {
                RecordingIndex::of_history(history_paths(path).with_context(|| self.name())?, now())
            }
            Self::Bundled(bundled) => RecordingIndex::of_bytes(bundled.name, bundled.bytes.into()),
        };
        index.with_context(|| self.name())
    }

    /// Reads the header. An error has the name of the recording.
    pub(crate) fn header(&self) -> anyhow::Result<Header> {
        Ok(self.open().and_then(RecordingReader::new).with_context(|| self.name())?.header().clone())
    }

    /// See [`RecordingIndex::has_only_observed`].
    pub(crate) fn has_only_observed(&self) -> anyhow::Result<bool> {
        Ok(self.header()?.observed && self.index()?.has_only_observed())
    }

    /// Returns what a report about the recording as it was recorded is based on.
    pub(crate) fn provenance(&self) -> anyhow::Result<Provenance> {
        let header = self.header()?;
        header.release().with_context(|| self.name())?;
        Ok(Provenance::recorded(
            self.name(),
            self.has_only_observed()?,
            Release::select(header.version().map(|version| version.cluster)),
        ))
    }

    pub(crate) fn name(&self) -> String {
        match self {
            Self::File(path) | Self::History(path) => match path.file_name() {
                Some(name) => name.to_string_lossy().into_owned(),
                None => path.display().to_string(),
            },
            Self::Bundled(bundled) => bundled.name.to_owned(),
            Self::Journal(_) => UNSAVED.to_owned(),
        }
    }
}
