//! The model for comparing runs of the scheduler, whether they are recordings, branches or simulations.
//!
//! A [`RunLog`] turns each run into a [`RunResult`] with a [`RunOutcome`], and two outcomes yield a [`RunDifference`]. Pods are matched by namespace and
//! name, so different sessions on the same cluster can be compared.

mod decision;
mod difference;
mod outcome;
mod recordings;
mod run_log;
mod time_series;
mod usage;
mod workloads;

pub use decision::{CycleDecision, NodeResult, NodeScoreSummary, Preemption};
pub use difference::{DifferenceCause, PodDifference, Preempted, RunDifference, ScoreShift};
pub use outcome::{NodeLoad, PodFinalState, RunOutcome, Waits};
pub use recordings::{compare, read_run};
pub use run_log::{RunLog, RunResult};
pub use time_series::TimeSeries;
pub use usage::{Allocation, ResourceKind, Usage};
pub use workloads::{ReplicaPairs, WorkloadDifference};
