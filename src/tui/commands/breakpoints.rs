//! Commands for breakpoints and watches.

use schedscope_debugger::breakpoints::{Condition, DebugCommand, WatchExpression};

use super::error::CommandLineError;
use super::invocation::{Invocation, ParseResult, number, session};
use crate::panes::{CellKind, Subject};

const BREAKPOINT_NUMBER: &str = "a breakpoint or watch number";
const BREAK_SYNOPSIS: &str = "CONDITION, such as :break node == a-1 && code == Unschedulable; or select a pod, a node, a plugin or a cell";

/// Without a condition, breaks on the selection.
pub(super) fn set(call: &Invocation<'_>) -> ParseResult {
    let (is_once, n_ignored, words) = match call.args {
        ["once", words @ ..] => (true, 0, words),
        ["after", n, words @ ..] => (false, number(n, "a number of hits")?, words),
        words => (false, 0, words),
    };
    let text = match words {
        [] => call.selected.and_then(condition_for).ok_or(call.usage_with(BREAK_SYNOPSIS))?,
        words => words.join(" "),
    };
    session(DebugCommand::Break { condition: Condition::parse(&text)?, is_once, n_ignored })
}

/// Returns a condition that matches a subject.
fn condition_for(subject: &Subject) -> Option<String> {
    Some(match subject {
        Subject::Pod(pod) => format!("pod == \"{pod}\""),
        Subject::Node(node) => format!("node == \"{node}\""),
        Subject::Cell { node, plugin, kind } => {
            let point = if *kind == CellKind::Filter { "Filter" } else { "Score" };
            format!("point == {point} && plugin == \"{plugin}\" && node == \"{node}\"")
        }
        Subject::Plugin { plugin, .. } => format!("plugin == \"{plugin}\""),
        Subject::Phase(phase) => format!("point == {phase}"),
        _ => return None,
    })
}

pub(super) fn watch(call: &Invocation<'_>) -> ParseResult {
    let text = call.optional_text().ok_or(CommandLineError::MissingWatch)?;
    session(DebugCommand::Watch(WatchExpression::parse(&text)?))
}

pub(super) fn delete(call: &Invocation<'_>) -> ParseResult {
    session(match call.single()? {
        "all" => DebugCommand::DeleteAll,
        argument => DebugCommand::Delete(number(argument, BREAKPOINT_NUMBER)?),
    })
}

pub(super) fn enable(call: &Invocation<'_>, is_enabled: bool) -> ParseResult {
    session(DebugCommand::Enable(number(call.single()?, BREAKPOINT_NUMBER)?, is_enabled))
}

pub(super) fn run_to(call: &Invocation<'_>) -> ParseResult {
    session(DebugCommand::RunTo(Condition::parse(&call.args.join(" "))?))
}

pub(super) fn run_back_to(call: &Invocation<'_>) -> ParseResult {
    session(DebugCommand::RunBackTo(Condition::parse(&call.args.join(" "))?))
}
