//! The sandbox: an in-memory cluster for the scheduler to run against.
//!
//! Start at [`Sandbox`]. It simulates the API server with its defaults and responses ([`store`]), enough of the
//! kubelet to remove an evicted pod after its grace period, and the [`controllers`]. An [`edit`] changes the
//! cluster, a [`scenario`] scripts changes over time, and [`faults`] disturb the scheduler's calls.

pub mod backlog;
pub mod change_feed;
mod cluster_snapshot;
pub mod controllers;
pub mod declared_spec;
pub mod edit;
pub mod faults;
pub mod generate;
pub mod job;
pub mod missed_requeue;
mod preemption_loop;
pub mod run;
pub mod sample;
mod sandbox;
pub mod scenario;
pub mod store;
mod supplement;
pub mod taints;
pub mod testkit;
pub mod trial_scheduler;
pub mod variation;
pub mod workloads;

pub use cluster_snapshot::{ClusterSnapshot, without_predictions};
pub use edit::new_node::healthy_copy;
pub use sandbox::{LoadedState, Reference, Sandbox, TICK};
pub use supplement::Supplement;
