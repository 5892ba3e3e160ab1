//! Tests the simulated kubelets, controllers and autoscaler against the Kubernetes documentation.

mod admission;
mod budgets;
mod client_writes;
mod disturbed_rollouts;
pub mod fixture;
mod nodes;
mod pods;
mod snapshots;
mod workloads;
