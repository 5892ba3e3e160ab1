//! What the input shows about an object, before anything is simulated.

pub(crate) mod control_plane;
mod reports;
pub(crate) mod silence;
mod stateful_sets;
mod stuck;

pub use control_plane::{ComponentState, Outage};
pub use reports::{ClusterReport, REPORTS_HEADING};
pub(crate) use reports::{pod_reports, workload_reports};
pub use silence::Finding;
pub(crate) use stateful_sets::{blocks_stateful_set, outdated_pod};
pub(crate) use stuck::{Stuck, is_stuck_terminating};
pub use stuck::{delays_replacement, is_stuck_running};
