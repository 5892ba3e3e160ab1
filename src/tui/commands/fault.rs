//! The `:fault` command, which injects, lists and clears the faults of a sandbox.

use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::faults::FaultChange;

use super::change::change_with;
use super::controllers::require_controllers;
use super::error::CommandLineError;
use super::invocation::{Invocation, ParseResult, namespaced_name, session};
use super::parsed::ParsedCommand;
use super::requirement::shows_live_cluster;
use super::resolver::{Resolver, Wanted};
use super::typed_name::TypedName;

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

    // The fault can be for a pod that does not exist yet, so a part of another's name must not select that.
    let exact = Resolver { is_strict: true, ..call.resolver() };
    let written_out = |word: &&str| match word.strip_prefix("pod=") {
        Some(name) if TypedName::new(name).is_shortened() => Ok(format!("pod={}", call.pod(name)?)),
        Some(name) if let Ok(Some(pod)) = exact.find(name, &[Wanted::Pod]) => Ok(format!("pod={pod}")),
        Some(name) if !name.is_empty() => Ok(format!("pod={}", namespaced_name(name))),
        _ => Ok((*word).to_owned()),
    };
    let words = call.args.iter().map(written_out).collect::<ParseResult<Vec<String>>>()?;
    let words: Vec<&str> = words.iter().map(String::as_str).collect();

    session(Edit::Fault(FaultChange::parse(&words)?))
}
