//! The audit of a cluster: one what-if query for the failure of each node and zone, and for the drain of each node.

mod check;
mod disruption;
pub mod document;
mod finding;
mod importance;
mod query;
mod removal;
mod report;
mod scope;
pub mod text;
mod workers;

pub use check::Check;
pub use disruption::{Disruption, DisruptionKind};
pub use finding::{AuditFinding, Exposure};
pub use importance::{Importance, Signal};
pub use query::AuditQuery;
pub use removal::{Pin, RemovalPlan};
pub use report::AuditReport;
pub use scope::{Acceptance, AcceptedFinding, AcceptedFindingsError, AuditScope};
pub use workers::Workers;
