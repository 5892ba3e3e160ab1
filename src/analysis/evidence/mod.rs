//! What the other objects of the input show about the origin of a cause, and what the cluster's components report.

mod chain;
mod custom_gangs;
mod kubelet_actions;
mod late_binding;
mod node_platform;
mod pods_ahead;
mod providers;
mod reports;
mod revisions;
mod search;
mod stateful_sets;
mod vendors;
mod waits;
mod webhooks;

pub use chain::Cycle;
pub use node_platform::NodePlatform;
pub use providers::{Exclusion, Need, Provider};
pub use reports::ClusterReport;
pub(crate) use reports::{pod_reports, workload_reports};
pub(crate) use revisions::EarlierRevision;
pub use search::Evidence;
pub(crate) use search::{find_evidence, workload_evidence};
pub(crate) use stateful_sets::blocks_stateful_set;
pub(crate) use vendors::{has_sign_of_device, labeled_source};
pub use waits::{Process, Wait};
pub use webhooks::SilentWebhook;
