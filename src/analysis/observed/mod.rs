//! What the input shows about an object, before anything is simulated.

pub(crate) mod control_plane;
mod findings;
mod pods_ahead;
mod providers;
mod reports;
mod stateful_sets;
mod stuck;

pub use control_plane::{ComponentState, Outage};
pub(crate) use findings::findings;
pub use findings::{Finding, Setting};
pub(crate) use providers::has_sign_of_device;
pub use providers::{Exclusion, Need, Provider};
pub use reports::ClusterReport;
pub(crate) use reports::{pod_reports, workload_reports};
pub(crate) use stateful_sets::blocks_stateful_set;
pub(crate) use stuck::{Stuck, is_stuck_terminating};
pub use stuck::{delays_replacement, is_stuck_running};
