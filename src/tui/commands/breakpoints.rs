//! Commands for breakpoints and watches.

use schedscope_debugger::breakpoints::{Condition, DebugCommand, WatchExpression};

use super::error::CommandLineError;
use super::invocation::{Invocation, ParseResult, number, session};
use super::parsed::ParsedCommand;
use super::typed_name::TypedName;
use crate::action::Action;
use crate::panes::{CellKind, Subject};

const BREAKPOINT_NUMBER: &str = "a breakpoint or watch number";
const BREAK_SYNOPSIS: &str = "CONDITION, such as :break node == a-1 && code == Unschedulable; or select a pod, a node, a plugin or a cell";

/// Lists the breakpoints, or adds one. Without a condition, it is on the selection.
pub(super) fn set(call: &Invocation<'_>) -> ParseResult {
    let (is_once, n_ignored, words) = match call.args {
        ["list", words @ ..] | words @ ([] | ["enable" | "disable" | "delete", ..]) => {
            return manage(call, words);
        }
        ["once", words @ ..] => (true, 0, words),
        ["after", n, words @ ..] => (false, number(n, "a number of hits")?, words),
        words => (false, 0, words),
    };
    let text = match words {
        [] | ["here"] => call.selected.and_then(condition_for).ok_or(call.usage_with(BREAK_SYNOPSIS))?,
        words => words.join(" "),
    };
    session(DebugCommand::Break { condition: condition(call, &text)?, is_once, n_ignored })
}

/// Parses a condition and checks the nodes that it names. `~` also matches a node that does not exist yet.
pub(super) fn condition(call: &Invocation<'_>, text: &str) -> ParseResult<Condition> {
    let condition = Condition::parse(&with_whole_names(call, text)?)?;
    for node in condition.nodes() {
        call.existing_node(node)?;
    }
    Ok(condition)
}

/// Writes out the names that a condition compares with.
fn with_whole_names(call: &Invocation<'_>, text: &str) -> ParseResult<String> {
    let mut words: Vec<String> = text.split(' ').map(str::to_owned).collect();
    for at in 2..words.len() {
        let name = words[at].trim_end_matches(')').trim_matches('"');
        let whole = match (words[at - 2].trim_start_matches(['(', '!']), &*words[at - 1]) {
            ("node" | "chosen" | "last" | "nominated", "==" | "!=") => call.node(name)?.to_string(),
            // Any other name can be that of a pod that does not exist yet.
            ("pod" | "victim", "==" | "!=") if TypedName::new(name).is_shortened() => {
                call.pod(name)?.to_string()
            }
            _ => continue,
        };
        words[at] = words[at].replacen(name, &whole, 1);
    }
    Ok(words.join(" "))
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

fn manage(call: &Invocation<'_>, words: &[&str]) -> ParseResult {
    session(match words {
        [] => return Ok(ParsedCommand::Action(Action::Breakpoints)),
        ["delete", "all"] => DebugCommand::DeleteAll,
        ["delete", n] => DebugCommand::Delete(number(n, BREAKPOINT_NUMBER)?),
        ["enable", n] => DebugCommand::Enable(number(n, BREAKPOINT_NUMBER)?, true),
        ["disable", n] => DebugCommand::Enable(number(n, BREAKPOINT_NUMBER)?, false),
        _ => return Err(call.usage()),
    })
}
