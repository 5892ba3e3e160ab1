//! Time-travel debugging of a sandbox or a recording: history, seeking, branches, breakpoints and the timeline.
//!
//! This example schedules a pod, and goes back to the state before its cycle:
//!
//! ```
//! use schedscope_debugger::{Debugger, StepSize};
//! use schedscope_sandbox::testkit::sandboxes::{node, node_of, pod, sandbox};
//!
//! let manifest = node("node-1", "2") + &pod("web", "1", "", "");
//! let mut debugger = Debugger::new(sandbox(&manifest));
//! let node_of_web = |debugger: &Debugger| node_of(debugger.sandbox().unwrap(), "web");
//!
//! debugger.step(StepSize::Cycle);
//! assert_eq!(node_of_web(&debugger), "node-1");
//!
//! debugger.back_cycle();
//! assert_eq!(node_of_web(&debugger), "");
//! ```
//!
//! The [`Debugger`] applies [`Operation`]s to a [`Target`], which is a sandbox or a [`Replay`], and stores them in a
//! [`history`] with periodic checkpoints. A seek restores the nearest checkpoint or recorded snapshot, and applies the
//! operations after it again. A change at a past position starts a branch, and turns a replay into a sandbox. [`changes`]
//! can be undone, and a [`comparison`] shows what they did.
//!
//! [`PositionSpec`] is the syntax of positions, for flags and the console. The [`timeline`] bins summaries of the
//! operations, so it does not depend on the current position. [`calls`] lists the plugin calls of a cycle by running the
//! cycle again on a copy.

pub mod branches;
pub mod breakpoints;
pub mod calls;
pub mod change_details;
pub mod changes;
pub mod comparison;
mod cursor;
mod debugger;
pub mod decision;
pub mod history;
pub mod inspect;
pub mod journal;
pub mod live;
pub mod marks;
pub mod operation;
mod phases;
mod pod_step;
mod position_spec;
pub mod recorded;
pub mod related;
mod replay;
pub mod save;
mod script;
pub mod search;
pub mod switch;
mod target;
pub mod timeline;
mod tour;
pub mod watch_log;
pub mod weight_changes;

pub use cursor::{Place, Position, StepSize};
pub use debugger::{Bookmark, Debugger, MoveStart, StepOutcome};
pub use history::Machine;
pub use operation::{Operation, OperationResult, OperationSummary};
pub use pod_step::{CannotStep, Readiness, readiness};
pub use position_spec::{InvalidPosition, PositionSpec};
pub use replay::Replay;
pub use target::Target;
