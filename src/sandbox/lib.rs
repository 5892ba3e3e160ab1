//! The sandbox: an in-memory cluster for the scheduler to run against.
//!
//! It simulates the API server with its defaults and responses, enough of the kubelet to remove an evicted
//! pod after its grace period, and the volume and device controllers. A deleted pod is replaced if its node
//! was drained or removed ([`controllers::pod_replacement`]) or if the workload controllers are running ([`controllers::manager`]). A
//! [`scenario`] scripts changes over time.

pub mod change_feed;
pub mod controllers;
pub mod edit;
pub mod extender;
pub mod extender_cache;
pub mod generate;
pub mod import;
pub mod job;
pub mod machine;
pub mod operation;
mod replay;
pub mod run;
pub mod sample;
pub mod scenario;
pub mod simulator;
pub mod store;
pub mod testkit;
