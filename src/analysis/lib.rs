//! Analyses of a cluster: why a pod is Pending, how to fix it, how many replicas fit, and the effect of a change.
//!
//! [`causes`] and [`explain`] only read a scheduler's state. The other modules implement [`Analysis`]: they run the scheduler
//! on copies of a sandbox. The caller chooses the thread and the time limit. [`warnings`] reports why
//! an answer may be wrong. Every report is worded as a [`document`].

mod analysis;
pub mod audit;
pub mod autoscaling;
pub mod capacity;
pub mod causes;
pub mod document;
pub mod explain;
pub mod findings;
pub mod fix;
pub mod pending;
pub mod rollout;
pub mod warnings;
pub mod whatif;

pub use analysis::{Analysis, AnalysisError, StopReason};
