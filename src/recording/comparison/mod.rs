//! The model for comparing runs of the scheduler, whether they are recordings, branches or simulations.
//!
//! Each run yields a [`RunOutcome`], and two outcomes yield a [`RunDifference`]. Pods are matched by namespace and
//! name, so different sessions on the same cluster can be compared.

mod decision;
mod difference;
mod outcome;
mod recordings;
mod workloads;

pub use decision::{CycleDecision, NodeResult, NodeScoreSummary, Preemption};
pub use difference::{DifferenceCause, PodDifference, Preempted, RunDifference, ScoreShift};
pub use outcome::{NodeLoad, PodFinalState, RunOutcome, Waits};
pub use recordings::compare;
pub use workloads::{ReplicaPairs, WorkloadDifference};
