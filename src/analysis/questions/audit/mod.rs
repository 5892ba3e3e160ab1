//! The audit of a cluster: one what-if query for the failure of each node and zone, and for the drain of each node.

mod check;
mod disruption;
pub mod document;
mod finding;
mod importance;
pub mod json;
mod pin;
mod query;
mod regression;
mod removal;
mod report;
mod runner;
mod scope;
pub mod text;

pub use check::Check;
pub use disruption::{Disruption, DisruptionKind};
pub use finding::{AuditFinding, Exposure};
pub use importance::{Importance, Signal};
pub use pin::Pin;
pub use query::{AuditQuery, RemovalSearch};
pub use removal::RemovalPlan;
pub use report::AuditReport;
pub use runner::Workers;
pub use scope::{Acceptance, AcceptedFinding, AcceptedFindingsError, AuditScope};
