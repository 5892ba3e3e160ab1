//! The cluster that an analysis reads, and what its objects show without any simulation.

pub mod control_plane;
pub(crate) mod dependencies;
pub mod gaps;
pub(crate) mod node_outage;
pub mod recorded;
mod state;

pub use state::ClusterState;
