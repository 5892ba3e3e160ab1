//! Analyses of a cluster: why a pod is Pending, how to fix it, how many replicas fit, and the effect of a change.
//!
//! This example finds out why a pod is Pending, and searches for fixes:
//!
//! ```
//! use schedscope_analysis::Analysis as _;
//! use schedscope_analysis::causes::Cause;
//! use schedscope_analysis::fix::FixQuery;
//! use schedscope_api::NamespacedName;
//! use schedscope_sandbox::job::JobHandle;
//! use schedscope_sandbox::testkit::sandboxes::{node, pod, sandbox};
//!
//! let manifest = node("node-1", "2") + &pod("web", "1", "", ", nodeSelector: {disk: ssd}");
//! let cluster = sandbox(&manifest);
//!
//! let query = FixQuery::new(NamespacedName::new("default", "web"));
//! let report = query.run(&cluster, &JobHandle::default())?;
//!
//! assert_eq!(report.cause().map(Cause::code), Some("node-selector"));
//! assert!(!report.fixes.is_empty());
//! # Ok::<(), schedscope_analysis::AnalysisError>(())
//! ```
//!
//! [`causes`] and [`explain`] only read a scheduler's state. [`pending`], [`fix`], [`capacity`], [`whatif`], [`compare`] and [`audit`]
//! implement the subcommands of the same names. Such an [`Analysis`] runs the scheduler on copies of a sandbox, and its
//! caller chooses the thread and the time limit.
//!
//! A [`subject`] is what the name in a question refers to. For pods that run, [`placement`] compares their nodes with their
//! rules, and finds the cause of a difference.
//!
//! Four modules decide what every answer says:
//!
//! - [`causes`] defines the closed list of reasons why a pod is Pending, and [`autoscaling`] adds each node pool's answer.
//! - [`findings`] holds the rule that a simulation must reproduce the present. A pod that is stuck in the input but
//!   proceeds in the unchanged simulation keeps its observed cause, and gets advice instead of fixes.
//! - [`warnings`] lists the assumptions of an answer, the evidence against them and the gaps in the input. A verdict that
//!   depends on one of these is unknown.
//! - A [`document`] is the wording of a report. The command line writes it as text or Markdown, and the console draws it.

mod analysis;
pub mod autoscaling;
pub mod causes;
pub mod cluster;
pub mod diagnosis;
pub mod document;
mod event_log;
pub mod evidence;
pub mod instruction;
pub mod json;
mod next_steps;
mod past;
pub mod placement;
pub mod provenance;
mod questions;
pub mod rerun;
pub mod rollout;
pub mod subject;
pub mod traces;
pub mod warnings;
pub mod wording;

pub use analysis::{Analysis, AnalysisError, StopReason};
pub use past::Past;
pub use questions::{audit, capacity, compare, explain, fix, pending, whatif};
