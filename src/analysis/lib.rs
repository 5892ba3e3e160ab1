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
//! # Questions
//!
//! [`pending`], [`explain`], [`fix`], [`capacity`], [`whatif`], [`compare`] and [`audit`] implement the subcommands of the
//! same names, and are in the directory `questions/`. Most are an [`Analysis`], which runs the scheduler on copies of a
//! sandbox. Its caller chooses the thread and the time limit.
//!
//! The other modules are what the questions share. A row imports only from itself and the rows below it.
//!
//! | Modules | Purpose |
//! |---|---|
//! | [`json`], [`subject`], [`warnings`] | The JSON form of a report, what the name in a question refers to, and why an answer may not hold |
//! | [`limits`] | What is not simulated, and in which direction that can change an answer |
//! | [`rollout`], [`placement`], [`traces`] | Whether a rollout finishes, why running pods are on their nodes, and sentences about one scheduling cycle |
//! | `next_steps`, [`diagnosis`] | What to do where no simulation can verify a change, and everything that is known about one pod |
//! | [`evidence`], [`autoscaling`], [`causes`] | Where a cause comes from, whether a new node would end it, and why a pod does not run |
//! | [`rerun`], [`Past`], `event_log`, [`cluster`] | The past and the present of the cluster that an analysis reads |
//! | [`instruction`], [`provenance`], [`document`], [`wording`] | The parts from which a report is written |
//!
//! # Terms
//!
//! Each word for something that is wrong answers another question.
//!
//! | Term | Question | Example |
//! |---|---|---|
//! | [Obstacle](causes::Obstacle) | Why does one node reject a pod? | `node-1` has an untolerated taint |
//! | [Cause](causes::Cause) | Why does a pod not run? | All nodes that the pod is meant for have that taint |
//! | [Evidence](evidence::Evidence) | Where does a cause come from? | The DaemonSet pod that removes the taint is failing |
//! | [Problem](whatif::Problem) | What would a change do to a workload? | The drain of `node-2` stops `deploy/web`, because it has one replica |
//! | [Harm](whatif::Harm) | How severe is a problem? | Downtime |
//! | [Finding](audit::AuditFinding) | What does a report that checks a whole cluster list? | Twelve workloads have that same problem |
//! | [Consequence](fix::Consequence) | What else does a fix do? | It restarts three pods |
//! | [Warning](warnings::Warning) | Why may the answer itself be wrong? | The dump has no PodDisruptionBudgets |
//!
//! A type whose name ends in `Cause` states why something happens, and has a stable code in JSON output. For example,
//! [`OutsideCause`](causes::OutsideCause) is a cause other than a Filter plugin, and [`ProblemCause`](whatif::ProblemCause)
//! is that of a problem.
//!
//! # A simulation must reproduce the present
//!
//! A pod that is stuck in the input can proceed in a simulation, because no kubelet or CSI driver is simulated. Any change
//! would then appear to fix it. Such a pod keeps its observed cause, and gets an [`instruction`] instead of fixes. Likewise,
//! a verdict is unknown if it depends on an assumption that the input contradicts, or on a kind that the input lacks.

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
pub mod limits;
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
