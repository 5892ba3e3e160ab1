//! The `:fault` command, which injects, lists and clears the faults of a sandbox.

use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::faults::FaultChange;

use super::change::change_with;
use super::controllers::require_controllers;
use super::error::CommandLineError;
use super::invocation::{Invocation, ParseResult, session};
use super::parsed::ParsedCommand;
use super::requirement::shows_live_cluster;

pub(super) fn fault(call: &Invocation<'_>) -> ParseResult {
    if shows_live_cluster(call.view) {
        return Err(CommandLineError::LiveFault);
    }

    match call.args {
        [] => return Ok(ParsedCommand::Faults),
        [verb @ ("down" | "up"), node @ ..] => {
            require_controllers(call)?;
            return change_with(call, verb, node);
        }
        _ => {}
    }

    let with_namespace = |word: &&str| match word.strip_prefix("pod=") {
        Some(name) if !name.is_empty() && !name.contains('/') => format!("pod={}", call.pod(name)),
        _ => (*word).to_owned(),
    };
    let words: Vec<String> = call.args.iter().map(with_namespace).collect();
    let words: Vec<&str> = words.iter().map(String::as_str).collect();

    session(Edit::Fault(FaultChange::parse(&words)?))
}
