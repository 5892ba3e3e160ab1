//! Commands that create objects, and act on plugin weights, the current cycle and the pods waiting at Permit.

use schedscope_api::time::human_duration;
use schedscope_api::{NamespacedName, Str};
use schedscope_debugger::StepSize;
use schedscope_sandbox::edit::Edit;
use schedscope_scheduler::node_choice::NodeRefusal;
use schedscope_scheduler::trace::CycleOutcome;
use schedscope_scheduler::view::WaitingRow;
use schedscope_session::{BackTo, LiveCommand, NavigateCommand, SessionCommand};

use super::analysis::score_plugin_names;
use super::error::CommandLineError;
use super::invocation::{Invocation, ParseResult, namespaced_name, number, session};
use super::manifest;
use super::parsed::ParsedCommand;
use super::resolver::Resolver;
use crate::action::Action;
use crate::panes::Subject;

fn confirm(prompt: String, detail: impl Into<String>, edit: Edit) -> ParseResult {
    Ok(ParsedCommand::Confirm { prompt, detail: detail.into(), command: SessionCommand::Edit(edit) })
}

pub(super) fn create(call: &Invocation<'_>) -> ParseResult {
    let cluster = &call.view.scheduler;
    let (kind, name, text) = match call.args {
        ["pod"] => return Ok(ParsedCommand::Action(Action::AddPod)),
        [kind @ "pod", name, settings @ ..] => (
            kind,
            name,
            manifest::pods(&namespaced_name(name), settings, |key| cluster.pods.contains_key(key))?,
        ),
        ["node", name, ..] if cluster.nodes.iter().any(|node| **node.name() == **name) => {
            return Err(manifest::ManifestError::Exists(format!("node {name}")).into());
        }
        [kind @ "node", name, settings @ ..] => (kind, name, manifest::node(name, settings)?),
        _ => return Err(call.usage()),
    };
    session(Edit::Apply { source: format!("create {kind} {name}"), text })
}

pub(super) fn weight(call: &Invocation<'_>) -> ParseResult {
    let (plugin, weight) = match (call.args, call.selected) {
        ([], _) => {
            let of_cycle = || call.view.scheduler.cycle.as_ref().map(|trace| trace.pod_key());
            return call.pod.cloned().or_else(of_cycle).map(ParsedCommand::Weights).ok_or(call.usage());
        }
        ([plugin, weight], _) => (*plugin, *weight),
        ([both], _) if let Some(pair) = both.split_once('=') => pair,
        ([weight], Some(Subject::Plugin { plugin, .. } | Subject::Cell { plugin, .. })) => {
            (&**plugin, *weight)
        }
        _ => return Err(call.usage()),
    };

    let weight = number(weight, "a weight: expected a positive integer, or 0 to disable the score")?;
    let found = Resolver::plugin(plugin, &score_plugin_names(&call.view.scheduler))?;
    session(Edit::Weight { plugin: Str::from(found.as_deref().unwrap_or(plugin)), weight })
}

pub(super) fn cycle(call: &Invocation<'_>) -> ParseResult {
    let scheduler = &call.view.scheduler;
    let current = scheduler.cycle.as_ref().filter(|trace| trace.outcome == CycleOutcome::InProgress);
    let is_waiting = |pod: &NamespacedName| {
        let is_pending = scheduler.pods.get(pod).is_some_and(|pod| !pod.is_assigned());
        is_pending && current.is_none_or(|trace| trace.pod_key() != *pod)
    };

    let node = match (call.args, call.selected) {
        ([], _) => return Ok(ParsedCommand::Action(Action::StepCycle)),
        (["abort"], _) if call.view.live.is_some() && call.view.fork_view.is_none() => {
            return session(LiveCommand::AbortCycle);
        }
        (["abort"], _) => return Ok(ParsedCommand::Session(NavigateCommand::Back(BackTo::Cycle).into())),
        (["pick"], Some(Subject::Pod(pod))) if is_waiting(pod) => {
            return Ok(ParsedCommand::StepPod(pod.clone(), StepSize::Phase));
        }
        (["pick"], selected) if selected.and_then(Subject::node).is_none() => {
            return Err(CommandLineError::NothingToPick);
        }
        (["pick", node @ ..], _) => call.node_or_selected(call.resolver_to_write(), node)?,
        (pod, _) => {
            return Ok(ParsedCommand::StepPod(
                call.pod_or_selected(call.resolver_to_write(), pod)?,
                StepSize::Cycle,
            ));
        }
    };
    session(Edit::SelectNode(current.ok_or(NodeRefusal::WrongPhase)?.pod_key(), node))
}

pub(super) fn permit(call: &Invocation<'_>) -> ParseResult {
    match call.args {
        ["allow", pod @ ..] => {
            let (row, status) =
                waiting_pod(call, call.pod_or_selected(call.resolver_to_write(), pod)?, "allow")?;
            let detail = format!(
                "{status}. It proceeds to PreBind on {} as if every plugin had allowed it.",
                row.node
            );
            confirm(format!("Allow pod {}?", row.pod.key()), detail, Edit::Allow(row.pod.key()))
        }
        ["reject", pod @ ..] => {
            let (row, status) =
                waiting_pod(call, call.pod_or_selected(call.resolver_to_write(), pod)?, "reject")?;
            let detail = format!("{status}. Its reservation on {} is released and it is requeued.", row.node);
            confirm(format!("Reject pod {}?", row.pod.key()), detail, Edit::Reject(row.pod.key()))
        }
        _ => Err(call.usage()),
    }
}

/// Returns the row of a waiting pod, and a sentence with its plugins and their timeouts.
fn waiting_pod<'a>(
    call: &Invocation<'a>,
    pod: NamespacedName,
    command: &'static str,
) -> ParseResult<(&'a WaitingRow, String)> {
    let view = &call.view.scheduler;
    if view.waiting.is_empty() {
        return Err(CommandLineError::NoWaitingPods { pod, command });
    }
    let row = view.waiting.iter().find(|row| row.pod.key() == pod);
    let row = row.ok_or(CommandLineError::PodNotWaiting { pod, command })?;
    let timeouts = row.plugins.iter().map(|(plugin, until)| {
        format!("{plugin} (times out in {})", human_duration(until.saturating_since(view.now)))
    });
    Ok((row, format!("It is waiting for {}", timeouts.collect::<Vec<_>>().join(", "))))
}
