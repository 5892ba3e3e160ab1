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
pub use finished::{explain_finished, explain_from_events};
pub use node::explain_node;
pub use pod::{FoundPod, explain_cycle};
pub use query::{CycleSource, ExplainedCycle, HistoryError, HistoryQuery, HistoryReport};
pub use rebuilt::NotRebuilt;
pub use workload::explain_workload;
