//! The scheduler core: a deterministic, sans-IO state machine that can be cloned.
//!
//! A driver uses three methods:
//!
//! 1. [`Scheduler::handle`] takes one [`Input`](input::Input) and its arrival time. Time is monotonic.
//! 2. [`Scheduler::poll_effect`] returns the resulting effects one at a time. **Drain it before the next
//!    `handle`.** The driver reports the result of each effect later as [`Input::EffectDone`](input::Input::EffectDone).
//! 3. [`Scheduler::poll_timeout`] returns when to call `handle` with [`Input::Timeout`](input::Input::Timeout) if no other input
//!    arrives.
//!
//! The core does not depend on a clock, sockets, the environment or hash order: equal inputs produce equal
//! effects and an equal [`Scheduler::digest`]. All cluster state comes from watch events; the core tracks its
//! own decisions as assumed pods until a watch confirms them.
//!
//! Mirrors `pkg/scheduler/scheduler.go`. The driver executes the effects and decides when cycles run. It
//! sends [`Command::ScheduleOne`](input::Command::ScheduleOne) for each cycle, and pauses the scheduler by not sending it.

pub mod cache;
pub mod config;
pub mod framework;
pub mod plugins;
pub mod queue;

mod abort;
mod background_tasks;
mod batch;
mod binding_cycle;
mod binding_cycles;
mod commands;
mod cycle;
pub mod cycle_observer;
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
mod reconfigure;
pub mod sampling;
mod schedule_one;
mod scheduler;
mod shared_state;
pub mod state;
pub mod tasks;
pub mod trace;
pub mod transport;
pub mod view;
mod view_builder;
pub mod weights;

pub use framework::TieBreak;
pub use options::SchedulerOptions;
pub use pod_group_cycle::MemberAction;
pub use queue::{HintResult, PluginHint, QueueMove, QueueName, QueueOptions, QueueingStrategy};
pub use reconfigure::{ReconfigureError, ScoreWeight};
pub use scheduler::{Scheduler, SchedulerError};
