//! Reports what happened to a pod, a workload or a node in a recording or in Events: the real decisions, not the recorded predictions.

mod events;
mod eviction;
mod finished;
mod listing;
mod node;
mod pod;
mod query;
mod rebuilt;
mod workload;

pub(super) use eviction::recent_preemptions;
pub use finished::explain_finished;
pub(super) use finished::explain_from_events;
pub(super) use node::explain_node;
pub(super) use pod::{FoundPod, explain_cycle};
pub use query::{CycleSource, ExplainedCycle, HistoryError, HistoryQuery, HistoryReport};
pub use rebuilt::NotRebuilt;
pub(super) use workload::explain_workload;
