//! The errors and events of the flight recorder.

use std::fmt;
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};

use tracing::Level;

use schedscope_api::Str;
use schedscope_recording::{EncodeError, JoinError};

use super::ring::{Ring, lock};

/// An error in writing or saving the history.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum FlightError {
    #[error(transparent)]
    Create(io::Error),
    #[error("{}: {error}", path.display())]
    File { path: PathBuf, error: io::Error },
    #[error("writing the recording: {0}")]
    Write(#[from] EncodeError),
    #[error("listing --history-dir: {0}")]
    ListDirectory(io::Error),
    #[error("adding the history on disk: {0}")]
    Join(#[from] JoinError),
    #[error("starting a thread: {0}")]
    Thread(io::Error),
    #[error("this instance keeps no history: restart it without --history-memory=0")]
    Disabled,
    #[error("too many recordings are being saved: try again later")]
    Busy,
    #[error("there is no directory for automatic saves: set --autosave-dir")]
    NoAutosaveDirectory,
    #[error(
        "the history was replaced faster than it could be saved: save less of it, or raise --history-memory"
    )]
    Evicted,
    #[error("canceled: nothing was saved")]
    Canceled,
    #[error("{0} is incomplete: the writer did not finish in time")]
    Unfinished(Str),
}

impl From<io::Error> for FlightError {
    fn from(error: io::Error) -> Self {
        Self::Write(error.into())
    }
}

/// Why a recording is saved automatically.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SaveCause {
    /// The condition with this text matched.
    Trigger(String),
    /// The scheduler panicked.
    Panic,
}

impl fmt::Display for SaveCause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Trigger(condition) => write!(f, "the trigger {condition}"),
            Self::Panic => f.write_str("the panic"),
        }
    }
}

/// Something that happened in the background. `output` is the path of a file or directory.
#[derive(Debug)]
#[expect(missing_docs, reason = "the messages in `Display` describe the variants")]
pub enum FlightEvent {
    WriteFailing { output: Str, error: io::Error },
    WriteResumed { output: Str },
    GapStarted { output: Str },
    GapEnded { output: Str, n_lost: u64 },
    OutputStopped { output: Str, error: Str },
    Saved { cause: SaveCause, file: PathBuf },
    SaveFailed { cause: SaveCause, error: FlightError },
}

impl FlightEvent {
    /// Returns the severity.
    pub const fn level(&self) -> Level {
        match self {
            Self::WriteResumed { .. } | Self::Saved { .. } => Level::INFO,
            Self::WriteFailing { .. } | Self::GapStarted { .. } | Self::GapEnded { .. } => Level::WARN,
            Self::OutputStopped { .. } | Self::SaveFailed { .. } => Level::ERROR,
        }
    }
}

impl fmt::Display for FlightEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::WriteFailing { output, error } => write!(f, "cannot write {output}: {error}; retrying"),
            Self::WriteResumed { output } => write!(f, "writing {output} again"),
            Self::GapStarted { output } => {
                write!(f, "inputs are being lost: the writer of {output} is behind by more than the history")
            }
            Self::GapEnded { output, n_lost } => {
                write!(f, "gap of {n_lost} inputs in {output}; a new segment has started")
            }
            Self::OutputStopped { output, error } => write!(f, "stopped writing {output}: {error}"),
            Self::Saved { cause, file } => write!(f, "saved {} for {cause}", file.display()),
            Self::SaveFailed { cause, error } => write!(f, "cannot save a recording for {cause}: {error}"),
        }
    }
}

/// Logs events, and passes the latest one to the scheduler's thread for the console.
#[derive(Clone, Debug)]
pub(super) struct Events {
    ring: Ring,
    latest: Arc<Mutex<Option<FlightEvent>>>,
}

impl Events {
    pub fn new(ring: Ring) -> Self {
        Self { ring, latest: Arc::default() }
    }

    pub fn report(&self, event: FlightEvent) {
        match event.level() {
            Level::INFO => tracing::info!(target: "live", "{event}"),
            Level::WARN => tracing::warn!(target: "live", "{event}"),
            _ => tracing::error!(target: "live", "{event}"),
        }
        *lock(&self.latest) = Some(event);
        self.ring.request_poll();
    }

    pub fn take(&self) -> Option<FlightEvent> {
        lock(&self.latest).take()
    }
}
