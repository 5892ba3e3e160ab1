//! The scheduler core: a deterministic, sans-IO state machine that can be cloned.
//!
//! This example is a complete driver for one node and one pod:
//!
//! ```
//! use schedscope_api::{Kind, Object, Time};
//! use schedscope_scheduler::config::{ConfigLoadOptions, SchedulerConfig};
//! use schedscope_scheduler::effect::EffectKind;
//! use schedscope_scheduler::framework::Framework;
//! use schedscope_scheduler::input::{Command, Input};
//! use schedscope_scheduler::plugins::registry::in_tree_registry;
//! use schedscope_scheduler::{Scheduler, SchedulerOptions};
//! use serde_json::json;
//!
//! // The default profile, with the default plugins.
//! let options = SchedulerOptions::default();
//! let registry = in_tree_registry();
//! let has_plugin = |name: &str| registry.contains(name);
//! let config = SchedulerConfig::with_defaults(ConfigLoadOptions { gates: &options.gates, has_plugin: &has_plugin });
//! let profile = Framework::new(&config.profiles[0], &registry, &options.gates)?;
//! let mut scheduler = Scheduler::new(vec![profile], options)?;
//!
//! // The scheduler knows only what watch events tell it.
//! let now = Time::ZERO;
//! let node = json!({"metadata": {"name": "node-1"}, "status": {"allocatable": {"pods": "110"}}});
//! let pod = json!({
//!     "metadata": {"namespace": "default", "name": "web", "uid": "1"},
//!     "spec": {"schedulerName": "default-scheduler"},
//! });
//! scheduler.handle(now, Input::Added(Object::from_json(Kind::Node, &node)?));
//! scheduler.handle(now, Input::Added(Object::from_json(Kind::Pod, &pod)?));
//!
//! // One scheduling cycle ends with a request to bind the pod.
//! scheduler.handle(now, Input::Command(Command::ScheduleOne));
//! let effect = scheduler.poll_effect().expect("the pod fits the node");
//! assert!(matches!(&effect.kind, EffectKind::Bind { node, .. } if &**node == "node-1"));
//!
//! // The driver writes the binding, and reports the result.
//! scheduler.handle(now, Input::EffectDone { id: effect.id, result: Ok(()) });
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! A driver uses three methods:
//!
//! 1. [`Scheduler::handle`] takes one [`Input`](input::Input) and its arrival time. Time is monotonic.
//! 2. [`Scheduler::poll_effect`] returns the resulting effects one at a time. **Drain it before the next `handle`.**
//! 3. [`Scheduler::poll_timeout`] returns when to send [`Input::Timeout`](input::Input::Timeout) if no other input arrives.
//!
//! The driver decides when cycles run, and pauses the scheduler by not sending
//! [`Command::ScheduleOne`](input::Command::ScheduleOne). Equal inputs produce equal effects and an equal
//! [`Scheduler::digest`]. The core tracks its own decisions as assumed pods until a watch event confirms them. Its
//! counterpart in kube-scheduler is `pkg/scheduler/scheduler.go`.
//!
//! # Explanations
//!
//! A [`Status`](framework::Status) contains [`Reason`](framework::Reason)s: kube-scheduler's message with a
//! [`ReasonCode`](framework::ReasonCode). Analyses read the code, never the message. Each plugin declares its glossary
//! entry and its explanations through [`ExplainPlugin`](framework::ExplainPlugin), which does not affect a decision.
//!
//! # Speed
//!
//! A cycle identifies nodes by their position in the [`Snapshot`](framework::Snapshot), and sets of nodes are bitsets
//! ([`NodeSet`](framework::NodeSet)). Each Filter plugin is called once for a window of nodes, and a status is stored once
//! for all nodes that share it ([`Rejections`](framework::Rejections)). Pods with the same namespace, labels and affinity
//! terms form a class, which PreFilter and PreScore look up instead of scanning pods. `docs/development/benchmarks.md` has the figures.

pub mod cache;
pub mod config;
pub mod framework;
pub mod plugins;
pub mod queue;

mod abort;
mod attempt_log;
mod background_tasks;
mod batch;
mod binding_cycle;
mod binding_cycles;
mod commands;
mod cycle;
pub mod cycle_observer;
pub mod deferred_resize;
mod diagnostic_log;
#[cfg(test)]
#[path = "tests/differential/mod.rs"]
mod differential;
mod digest;
pub mod effect;
mod evaluate;
mod event_handlers;
pub mod event_recorder;
mod extender_calls;
pub mod extender_policy;
mod external_calls;
mod failure;
pub mod full_evaluation;
pub mod gauges;
pub mod hold;
mod initial_list;
pub mod input;
pub mod internals;
mod internals_builder;
mod metrics_switch;
mod named_enum;
pub mod node_choice;
mod nominated_pass;
pub mod observed_periods;
mod options;
mod pending_effect;
mod phase_result;
pub mod plan;
mod plugin_query;
mod plugin_view;
mod pod_group_cycle;
pub mod pod_group_trace;
pub mod pod_log;
pub mod pod_names;
pub mod pod_stages;
mod pre_bind;
mod preemption;
mod preemption_run;
mod preemptor;
mod prior_binding;
pub mod protection;
mod recent_attempts;
mod reconfigure;
mod rejection_lists;
pub mod sampling;
mod schedule_one;
mod scheduler;
mod shared_state;
pub mod state;
pub mod tasks;
pub mod trace;
pub mod view;
mod view_builder;
pub mod weights;

pub use framework::TieBreak;
pub use options::SchedulerOptions;
pub use pod_group_cycle::MemberAction;
pub use queue::{HintResult, PluginHint, QueueMove, QueueName, QueueOptions, QueueingStrategy};
pub use reconfigure::{ReconfigureError, ScoreWeight};
pub use scheduler::{Scheduler, SchedulerError};
