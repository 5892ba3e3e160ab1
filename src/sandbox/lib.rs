//! The sandbox: an in-memory cluster for the scheduler to run against.
//!
//! In this example, a pod is Pending until a node is added that has room for it:
//!
//! ```
//! use schedscope_sandbox::edit::Edit;
//! use schedscope_sandbox::run::run_until_idle;
//! use schedscope_sandbox::testkit::sandboxes::{node, node_of, pod, sandbox};
//!
//! let manifest = node("small", "1") + &pod("web", "2", "", "");
//! let mut sandbox = sandbox(&manifest);
//! run_until_idle(&mut sandbox);
//! assert_eq!(node_of(&sandbox, "web"), "");
//!
//! sandbox.edit(&Edit::Apply { source: "large.yaml".to_owned(), text: node("large", "4") })?;
//! run_until_idle(&mut sandbox);
//! assert_eq!(node_of(&sandbox, "web"), "large");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! A [`Sandbox`] connects the scheduler core with simulated time and these parts:
//!
//! - The [`store`] has the write semantics, defaults and admission of kube-apiserver.
//! - The [`controllers`] provision volumes, drain nodes and, optionally, stand in for the kubelets, the workload
//!   controllers and an autoscaler. [`workloads`] provides the owners of pods, whether or not their controllers run.
//! - [`faults`] sit between the core and the store. They fail or hold back effects, and delay watch events.
//!
//! An [`edit`] is the one type for changes, whether they come from the console, a [`scenario`] or an analysis.
//!
//! Every analysis reads a sandbox. For a live session or a replay, which have none, a [`ClusterSnapshot`] builds one from
//! the scheduler's objects and a [`Supplement`] of the kinds that are not watched.

pub mod backlog;
pub mod change_feed;
mod cluster_snapshot;
pub mod controllers;
mod deadlines;
pub mod declared_spec;
pub mod edit;
pub mod faults;
mod file_order;
pub mod generate;
pub mod job;
pub mod missed_requeue;
pub mod overflowing_pods;
pub mod pod_purpose;
pub mod pod_timing;
mod preemption_loop;
pub mod reevaluation;
pub mod run;
pub mod sample;
mod sandbox;
pub mod saved_cluster;
pub mod scenario;
pub mod store;
mod supplement;
pub mod taints;
pub mod testkit;
pub mod trial_scheduler;
pub mod unstarted_pods;
pub mod variation;
pub mod workloads;

pub use cluster_snapshot::{ClusterSnapshot, with_default_controllers, without_predictions};
pub use edit::new_node::healthy_copy;
pub use sandbox::{LoadedState, Reference, Sandbox, SignsOfGaps, TICK};
pub use supplement::Supplement;
