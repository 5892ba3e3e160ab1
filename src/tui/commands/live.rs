//! Commands for a live cluster.

use schedscope_cluster::confirmation::Refusal;
use schedscope_cluster::view::LiveView;
use schedscope_session::LiveCommand;

use super::error::CommandLineError;
use super::invocation::{Invocation, ParseResult, session};
use super::parsed::ParsedCommand;
use crate::action::Action;

fn require_live<'a>(call: &Invocation<'a>) -> ParseResult<&'a LiveView> {
    call.view.live.as_deref().ok_or(CommandLineError::NotLive)
}

pub(super) fn arm(call: &Invocation<'_>) -> ParseResult {
    let live = require_live(call)?;
    if let Some(reason) = live.operator.read_only {
        return Err(CommandLineError::ReadOnly(reason));
    }
    if let Some(partial) = &live.partial {
        return Err(CommandLineError::PartialView(partial.clone()));
    }
    match call.args {
        [] | ["anyway"] => Ok(ParsedCommand::Arm { is_forced: !call.args.is_empty() }),
        _ => Err(call.usage()),
    }
}

pub(super) fn disarm(call: &Invocation<'_>) -> ParseResult {
    require_live(call)?;
    session(LiveCommand::Disarm)
}

pub(super) fn login(call: &Invocation<'_>) -> ParseResult {
    require_live(call)?;
    Ok(ParsedCommand::Login)
}

pub(super) fn confirm(call: &Invocation<'_>) -> ParseResult {
    let live = require_live(call)?;
    let proposal = live.proposal.as_ref().ok_or(CommandLineError::NoPlan);
    match call.args {
        [] => Ok(ParsedCommand::Action(Action::ReviewPlan)),
        ["hold"] => session(LiveCommand::Refuse(proposal?.number, Refusal::Hold)),
        ["spare", pod @ ..] => {
            let proposal = proposal?;
            let victims: Vec<_> = proposal.plan.victims().collect();
            let victim = match (pod, victims.as_slice()) {
                ([], [(only, _)]) => (*only).clone(),
                _ => call.pod_or_selected(call.resolver_to_write(), pod)?,
            };
            session(LiveCommand::Refuse(proposal.number, Refusal::Spare(victim)))
        }
        ["on"] => session(LiveCommand::SetConfirming(true)),
        ["off"] => session(LiveCommand::SetConfirming(false)),
        ["release", pod @ ..] => {
            session(LiveCommand::ReleasePod(call.pod_or_selected(call.resolver_to_write(), pod)?))
        }
        _ => Err(call.usage()),
    }
}

pub(super) fn control(call: &Invocation<'_>) -> ParseResult {
    match call.args {
        ["take"] => session(LiveCommand::TakeControl),
        ["release"] => session(LiveCommand::ReleaseControl),
        _ => Err(call.usage()),
    }
}
