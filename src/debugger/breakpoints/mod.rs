//! Breakpoints and watches: conditions on scheduling cycles, queue moves and cluster events.
//!
//! A [`Condition`] is a user-written expression such as `pod ~ "shop/*" && plugin == NodeResourcesFit && code
//! == Unschedulable`. It is parsed by [`Condition::parse`] and evaluated against one evaluation context at a
//! time: a phase of a cycle, a cycle's outcome, a queue move or a cluster event. This module never modifies
//! the scheduler, and evaluates nothing if no breakpoint is set.

mod condition;
mod context;
mod eval;
pub mod expr;
mod list;
pub(crate) mod matching;
mod parse;
mod relation;
#[cfg(test)]
mod tests;

pub use condition::{Condition, WatchExpression};
pub use eval::Hit;
pub use list::{
    BreakpointChange, BreakpointError, BreakpointView, Breakpoints, DebugCommand, DebugView, Stop,
    UnknownName, WatchView,
};
pub use matching::{Match, SchedulerProgress, find_matches};
pub use parse::BreakpointParseError;
pub use relation::{ComparisonText, Relation};
