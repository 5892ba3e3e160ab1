//! The errors that end an upgrade rehearsal.

use schedscope_recording::{Divergence, HeaderError, ReadError};
use schedscope_sandbox::run::PreemptionLoop;
use schedscope_sandbox::store::object_limit::TooManyObjects;
use schedscope_scheduler::SchedulerError;
use schedscope_scheduler::config::{Diagnostics, GateErrors};
use schedscope_scheduler::framework::runtime::ProfileError;

use crate::rerun::RerunError;

/// An error that ends an upgrade rehearsal without a report.
#[derive(Debug, thiserror::Error)]
pub enum VersionError {
    /// The feature gates cannot be used.
    #[error("invalid feature gates")]
    Gates(#[from] GateErrors),
    /// The configuration is invalid for the current release.
    #[error(transparent)]
    Configuration(#[from] Diagnostics),
    /// The profiles cannot be built.
    #[error("cannot create the scheduler")]
    Profiles(#[from] ProfileError),
    /// The profiles do not form a scheduler.
    #[error("cannot create the scheduler")]
    Scheduler(#[from] SchedulerError),
    /// The recording cannot be read.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// A snapshot of the recording cannot be restored.
    #[error(transparent)]
    Snapshot(#[from] Divergence),
    /// The recording's header does not describe a scheduler of this build.
    #[error("cannot create the scheduler")]
    Header(#[from] HeaderError),
    /// The recording cannot be rerun.
    #[error(transparent)]
    Rerun(#[from] RerunError),
    /// A pod keeps preempting without being scheduled.
    #[error(transparent)]
    PreemptionLoop(#[from] PreemptionLoop),
    /// A simulation exceeded the object limit.
    #[error(transparent)]
    TooManyObjects(#[from] TooManyObjects),
}
