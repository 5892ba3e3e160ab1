//! Searches for the smallest sets of changes that make a pod schedulable, and verifies each in a cloned
//! sandbox.
//!
//! kube-scheduler has no equivalent. Candidates come from the plugins' results for every node
//! ([`Scheduler::evaluate_fully`](schedscope_scheduler::Scheduler::evaluate_fully)): the changes for all plugins that reject a node
//! are combined and tried cheapest first. A set is first checked against the plugins
//! ([`Probe`](schedscope_scheduler::full_evaluation::Probe)) and then verified by applying it to a clone of the sandbox
//! and running that until it is idle. The result is compared with a run without the changes.

mod additions;
mod affinity_terms;
mod candidates;
mod change;
mod context;
mod evictions;
mod patch;
mod report;
mod search;
mod side_effects;

pub use change::{Change, ChangeKind, Remediation};
pub use patch::{InvalidPath, PatchOp};
pub use report::{Fix, FixQuery, FixReport, SearchCounts};
pub use side_effects::SideEffects;
