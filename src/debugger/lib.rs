//! Time-travel debugging of a sandbox or a recording: history, seeking, branches, breakpoints and the timeline.
//!
//! Start at [`Debugger`], which applies [`Operation`]s to a [`Target`] and stores them in a [`history`].

pub mod branches;
pub mod breakpoints;
pub mod calls;
mod cursor;
mod debugger;
pub mod decision;
pub mod history;
pub mod inspect;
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
pub mod search;
mod target;
pub mod timeline;
pub mod watch_log;

pub use cursor::{Position, StepSize};
pub use debugger::{Debugger, MoveStart, StepOutcome};
pub use history::Machine;
pub use operation::{Operation, OperationResult, OperationSummary};
pub use pod_step::CannotStep;
pub use position_spec::{InvalidPosition, PositionSpec};
pub use replay::Replay;
pub use target::Target;
