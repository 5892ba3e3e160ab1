//! Commands that edit the cluster's objects, plugin weights and the pods waiting at Permit.

use schedscope_api::summary::counted;
use schedscope_api::time::human_duration;
use schedscope_api::{Kind, NamespacedName, Str};
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::edit::parse::kind_named;
use schedscope_scheduler::node_choice::NodeRefusal;
use schedscope_scheduler::view::WaitingRow;
use schedscope_session::Command;

use super::controllers::delete_workload;
use super::error::CommandLineError;
use super::invocation::{
    Invocation, ParseResult, kind_and_name, namespaced_name, number, object_key, session,
};
use super::manifest;
use super::parsed::ParsedCommand;
use crate::action::Action;
use crate::panes::Subject;

fn confirm(prompt: String, detail: impl Into<String>, edit: Edit) -> ParseResult {
    Ok(ParsedCommand::Confirm { prompt, detail: detail.into(), command: Command::Edit(edit) })
}

pub(super) fn create(call: &Invocation<'_>) -> ParseResult {
    let (kind, name, text) = match call.args {
        ["pod"] => return Ok(ParsedCommand::Action(Action::AddPod)),
        [kind @ "pod", name, settings @ ..] => {
            (kind, name, manifest::pods(&namespaced_name(name), settings)?)
        }
        [kind @ "node", name, settings @ ..] => (kind, name, manifest::node(name, settings)?),
        _ => return Err(call.usage()),
    };
    session(Edit::Apply { source: format!("create {kind} {name}"), text })
}

pub(super) fn taint(call: &Invocation<'_>) -> ParseResult {
    let (node, taint) = node_and_value(call, "KEY=VALUE:EFFECT")?;
    call.edit_node(node, taint, |node| Edit::Taint { node, taint: taint.to_owned() })
}

pub(super) fn label(call: &Invocation<'_>) -> ParseResult {
    let (node, label) = node_and_value(call, "KEY=VALUE")?;
    call.edit_node(node, label, |node| Edit::Label { node, label: label.to_owned() })
}

/// Splits the arguments into those that name the node, if any, and the value.
fn node_and_value<'a>(call: &Invocation<'a>, form: &'static str) -> ParseResult<(&'a [&'a str], &'a str)> {
    let (value, node) = call.args.split_last().ok_or(CommandLineError::MissingNodeArgument { form })?;
    Ok((node, *value))
}

pub(super) fn weight(call: &Invocation<'_>) -> ParseResult {
    let [plugin, weight] = call.args else { return Err(call.usage()) };
    let weight = number(weight, "a weight: expected a positive integer")?;
    session(Edit::Weight { plugin: Str::from(*plugin), weight })
}

pub(super) fn delete(call: &Invocation<'_>) -> ParseResult {
    if call.args.is_empty() {
        return match (call.selected.and_then(Subject::pod), call.selected.and_then(Subject::node)) {
            (Some(pod), _) => delete_pod(pod.clone()),
            (None, Some(node)) => delete_node(call, node),
            (None, None) => Err(CommandLineError::NotSelected { kind: "pod or node" }),
        };
    }
    let (kind, name) = kind_and_name(call.args).ok_or(call.usage())?;
    if let Some(command) = delete_workload(call.view, kind, name) {
        return Ok(command);
    }
    match kind_named(kind).ok_or(call.usage())? {
        Kind::Pod => match call.pod(name) {
            pod if call.view.scheduler.pods.contains_key(&pod) => delete_pod(pod),
            pod => Err(CommandLineError::PodNotFound(pod)),
        },
        Kind::Node => delete_node(call, name),
        kind => {
            let key = object_key(kind, name);
            let prompt = format!("Delete {} {key}?", kind.as_str().to_lowercase());
            confirm(prompt, "A claim is not removed while scheduled pods use it.", Edit::Delete { kind, key })
        }
    }
}

fn delete_pod(pod: NamespacedName) -> ParseResult {
    let detail = "A pod on a node terminates after its grace period. Undo with :back.";
    confirm(format!("Delete pod {pod}?"), detail, Edit::DeletePod(pod))
}

fn delete_node(call: &Invocation<'_>, name: &str) -> ParseResult {
    let pods = counted(call.existing_node(name)?.pods().len(), "pod");
    let detail = format!("This also deletes the {pods} on it. Undo with :back.");
    confirm(format!("Delete node {name}?"), detail, Edit::DeleteNode(name.into()))
}

pub(super) fn cycle(call: &Invocation<'_>) -> ParseResult {
    let node = match call.args {
        [] => return Ok(ParsedCommand::Action(Action::StepCycle)),
        ["pick", node @ ..] => call.node_or_selected(node)?,
        _ => return Err(call.usage()),
    };
    let cycle = call.view.scheduler.cycle.as_ref().ok_or(NodeRefusal::WrongPhase)?;
    session(Edit::SelectNode(cycle.pod_key(), node))
}

pub(super) fn permit(call: &Invocation<'_>) -> ParseResult {
    match call.args {
        ["allow", pod @ ..] => {
            let (row, status) = waiting_pod(call, call.pod_or_selected(pod)?, "allow")?;
            let detail = format!(
                "{status}. It proceeds to PreBind on {} as if every plugin had allowed it.",
                row.node
            );
            confirm(format!("Allow pod {}?", row.pod.key()), detail, Edit::Allow(row.pod.key()))
        }
        ["reject", pod @ ..] => {
            let (row, status) = waiting_pod(call, call.pod_or_selected(pod)?, "reject")?;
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
