//! The error of a rerun.

use schedscope_recording::recorder::RecorderError;
use schedscope_recording::{Divergence, HeaderError, ReadError};
use schedscope_scheduler::SchedulerError;
use schedscope_scheduler::framework::runtime::ProfileError;

/// An error from rerunning a recording.
#[derive(Debug, thiserror::Error)]
pub enum RerunError {
    /// The recording cannot be read.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// A snapshot of the recording cannot be restored.
    #[error(transparent)]
    Snapshot(#[from] Divergence),
    /// The recording's header does not describe a scheduler of this build.
    #[error("cannot create the scheduler: {0}")]
    Header(HeaderError),
    /// The profiles of the other configuration cannot be built.
    #[error("cannot create the scheduler: {0}")]
    Profiles(ProfileError),
    /// The other scheduler cannot be created.
    #[error("cannot create the scheduler: {0}")]
    Scheduler(SchedulerError),
    /// The resulting recording cannot be written.
    #[error(transparent)]
    Recorder(#[from] RecorderError),
}

impl From<HeaderError> for RerunError {
    fn from(error: HeaderError) -> Self {
        Self::Header(error)
    }
}
