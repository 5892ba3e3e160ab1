//! All Pending pods of a cluster, grouped by workload and cause. Implements `schedscope pending`.
//!
//! The cost is one pass over the pods, one scheduling cycle per pod that fits, and one full evaluation per set of
//! identical pods that do not.

pub mod document;
mod fault;
mod identity;
mod json;
mod query;
mod report;
mod together;

pub use json::PendingDocument;
pub use query::{PendingQuery, age_in_snapshot};
pub use report::{Displacement, PendingGroup, PendingPod, PendingReason, PendingReport, Turnover};
