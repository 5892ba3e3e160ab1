//! The audit of a cluster: one what-if query for the failure of each node and zone, and for the drain of each node.

mod disruption;
pub mod document;
mod query;
mod removal;
mod report;
pub mod text;
mod workers;

pub use disruption::{Disruption, DisruptionKind};
pub use query::AuditQuery;
pub use removal::{Pin, RemovalPlan};
pub use report::{AuditFinding, AuditReport, Check, Exposure};
pub use workers::Workers;
