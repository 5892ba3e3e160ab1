//! The live cluster backend: watches a cluster, predicts its scheduling decisions, and schedules pods when armed.
//!
//! The [`Engine`](engine::Engine) does no I/O, so this example can play the part of the watches. The engine has not been
//! armed, so it predicts a node for the pod and has nothing to write:
//!
//! ```
//! use schedscope_api::{Kind, Object, Time};
//! use schedscope_cluster::engine::Engine;
//! use schedscope_cluster::informers::Report;
//! use schedscope_reconstruction::Decision;
//! use schedscope_scheduler::input::Command;
//! use serde_json::json;
//! # use schedscope_scheduler::config::{ConfigLoadOptions, SchedulerConfig};
//! # use schedscope_scheduler::{SchedulerOptions, framework::Framework, plugins::registry::in_tree_registry};
//! # let options = SchedulerOptions::default();
//! # let registry = in_tree_registry();
//! # let has_plugin = |name: &str| registry.contains(name);
//! # let config = SchedulerConfig::with_defaults(ConfigLoadOptions { gates: &options.gates, has_plugin: &has_plugin });
//! # let profiles = vec![Framework::new(&config.profiles[0], &registry, &options.gates)?];
//!
//! let now = Time::ZERO;
//! let mut engine = Engine::new(profiles.clone(), profiles, options, &[Kind::Node, Kind::Pod])?;
//!
//! let node = json!({"metadata": {"name": "node-1"}, "status": {"allocatable": {"pods": "110"}}});
//! let pod = json!({
//!     "metadata": {"namespace": "default", "name": "web", "uid": "1"},
//!     "spec": {"schedulerName": "default-scheduler"},
//! });
//! for (kind, object) in [(Kind::Node, node), (Kind::Pod, pod)] {
//!     engine.report(kind, Report::Listing, now);
//!     engine.report(kind, Report::Listed(Object::from_json(kind, &object)?), now);
//!     engine.report(kind, Report::ListDone, now);
//! }
//! engine.step(Command::ScheduleOne, now);
//!
//! let predictions: Vec<_> = engine.agreement().open(now).map(|(_, decision, _)| decision.clone()).collect();
//! assert_eq!(predictions, [Decision::Node("node-1".into())]);
//! assert_eq!(engine.take_cluster_effects().count(), 0);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Reading
//!
//! [`connect`] finds the API server, [`reflector`] lists and watches each kind, and [`informers`] converts the reports to
//! inputs. [`agreement`] compares the predictions with the decisions of the cluster's scheduler, and [`alternatives`]
//! tests systematic differences against other releases and presets. [`list`] reads a cluster once, without a watch.
//!
//! # Writing
//!
//! [`control`] is the only record of whether the scheduler is armed, paused and asking, and of its Lease. With
//! [`confirmation`] on, each phase is tried on a clone first, and waits for the operator if it would lead to a write.
//! [`supervision`] has the rule by which an eviction waits without that.
//! The [`writer`] sends the writes that the [`write_gate`] allows. The transport rejects any other write, except to Leases
//! and access reviews.
//!
//! # Stalls
//!
//! The write gate, the [`leader_election`] and the health checks each read the [`heartbeat`], so none of them depends on
//! the scheduler's thread. A [`line_queue`] writes the audit file and the logs on another thread. [`absence`] limits the
//! time for which pods wait for an operator.

pub mod absence;
pub mod agreement;
pub mod alternatives;
pub mod audit;
pub mod cache_dump;
pub mod clock;
pub mod confirmation;
pub mod connect;
pub mod control;
mod disagreement;
pub mod download;
pub mod engine;
pub mod exec_auth;
pub mod extender;
pub mod foreign_bindings;
pub mod heartbeat;
mod holds;
pub mod informers;
mod interner;
mod kubeconfig;
pub mod leader_election;
pub mod lease;
pub mod line_queue;
pub mod list;
pub mod login;
pub mod metrics;
pub mod mutation;
pub mod mutation_log;
mod oidc;
mod outage_reporter;
pub mod pod_ordering;
pub mod preempted_events;
pub mod preflight;
pub mod protections;
pub mod rbac;
pub mod read_only;
pub mod reflector;
mod refusals;
pub mod reload;
pub mod requests;
mod retry;
mod rotating_client;
pub mod scheduler_names;
pub mod stand_down;
pub mod supervision;
pub mod takeover;
mod transform;
mod transport;
mod userinfo;
pub mod version;
pub mod view;
mod watch;
mod watched_object;
pub mod write_gate;
pub mod writer;

pub use transform::STRIPPED_FIELDS_NOTICE;
