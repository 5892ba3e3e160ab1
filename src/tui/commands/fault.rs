//! The `:fault` command, which injects, lists and clears the faults of a sandbox.

use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::faults::FaultChange;

use super::error::CommandLineError;
use super::invocation::{Invocation, ParseResult, session};
use super::parsed::ParsedCommand;

pub(super) fn fault(call: &Invocation<'_>) -> ParseResult {
    if call.view.live.is_some() && call.view.fork_view.is_none() {
        return Err(CommandLineError::LiveFault);
    }
    if call.args.is_empty() {
        return Ok(ParsedCommand::Faults);
    }
    let with_namespace = |word: &&str| match word.strip_prefix("pod=") {
        Some(name) if !name.is_empty() && !name.contains('/') => format!("pod={}", call.pod(name)),
        _ => (*word).to_owned(),
    };
    let words: Vec<String> = call.args.iter().map(with_namespace).collect();
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    session(Edit::Fault(FaultChange::parse(&words)?))
}
