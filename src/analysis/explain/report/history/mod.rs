//! Reports what happened to a pod or a workload in a recording: the real decisions, not the recorded predictions.

mod events;
mod eviction;
mod pod;
mod query;
mod workload;

pub use pod::{FoundPod, explain_cycle};
pub use query::{CycleSource, ExplainedCycle, HistoryError, HistoryQuery, HistoryReport};
pub use workload::explain_workload;
