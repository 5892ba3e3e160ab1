//! Commands that edit the cluster's objects, plugin weights and the pods waiting at Permit.

use schedscope_api::time::human_duration;
use schedscope_api::{NamespacedName, Str};
use schedscope_sandbox::edit::Edit;
use schedscope_scheduler::view::{View, WaitingRow};
use schedscope_session::Command;

use super::controllers::delete_workload;
use super::error::CommandLineError;
use super::invocation::{Invocation, ParseResult, namespaced_name, number, object_key, parse_kind, session};
use super::manifest;
use super::parsed::{FileKind, ParsedCommand};
use crate::action::Action;

fn confirm(prompt: String, detail: impl Into<String>, edit: Edit) -> ParseResult {
    Ok(ParsedCommand::Confirm { prompt, detail: detail.into(), command: Command::Edit(edit) })
}

pub(super) fn add_pod(call: &Invocation<'_>) -> ParseResult {
    let is_file = |name: &str| [".yaml", ".yml", ".json"].iter().any(|extension| name.ends_with(extension));
    match call.args {
        [] => Ok(ParsedCommand::Action(Action::AddPod)),
        [path] if is_file(path) => Ok(ParsedCommand::LoadFile(FileKind::Manifest, (*path).to_owned())),
        [path, ..] if is_file(path) => Err(CommandLineError::ArgumentsAfterFile),
        [name, settings @ ..] => {
            let text = manifest::pods(&namespaced_name(name), settings)?;
            session(Edit::Apply { source: format!("add-pod {name}"), text })
        }
    }
}

pub(super) fn add_node(call: &Invocation<'_>) -> ParseResult {
    let [name, settings @ ..] = call.args else { return Err(call.usage()) };
    let text = manifest::node(name, settings)?;
    session(Edit::Apply { source: format!("add-node {name}"), text })
}

pub(super) fn cordon(call: &Invocation<'_>) -> ParseResult {
    call.edit_node(call.args, Edit::Cordon)
}

pub(super) fn uncordon(call: &Invocation<'_>) -> ParseResult {
    call.edit_node(call.args, Edit::Uncordon)
}

pub(super) fn taint(call: &Invocation<'_>) -> ParseResult {
    let (node, taint) = node_and_value(call, "KEY=VALUE:EFFECT")?;
    call.edit_node(node, |node| Edit::Taint { node, taint })
}

pub(super) fn label(call: &Invocation<'_>) -> ParseResult {
    let (node, label) = node_and_value(call, "KEY=VALUE")?;
    call.edit_node(node, |node| Edit::Label { node, label })
}

/// Splits the arguments into those that name the node, if any, and the value.
fn node_and_value<'a>(call: &Invocation<'a>, form: &'static str) -> ParseResult<(&'a [&'a str], String)> {
    let (value, node) = call.args.split_last().ok_or(CommandLineError::MissingNodeArgument { form })?;
    Ok((node, (*value).to_owned()))
}

pub(super) fn weight(call: &Invocation<'_>) -> ParseResult {
    let [plugin, weight] = call.args else { return Err(call.usage()) };
    let weight = number(weight, "a weight: expected a positive integer")?;
    session(Edit::Weight { plugin: Str::from(*plugin), weight })
}

pub(super) fn delete(call: &Invocation<'_>) -> ParseResult {
    let view = &call.view.scheduler;
    match call.args {
        [] => match call.selected.map(|subject| (subject.pod(), subject.node())) {
            Some((Some(pod), _)) => delete_pod(pod.clone()),
            Some((None, Some(node))) => delete_node(node, view),
            Some((None, None)) => Err(CommandLineError::SelectionNotDeletable),
            None => Err(CommandLineError::EmptySelection),
        },
        ["pod" | "po" | "pods", name] => match call.pod(name) {
            pod if view.pods.contains_key(&pod) => delete_pod(pod),
            pod => Err(CommandLineError::PodNotFound(pod)),
        },
        ["node" | "no" | "nodes", name] => match view.nodes.iter().find(|node| **node.name() == **name) {
            Some(node) => delete_node(node.name(), view),
            None => Err(CommandLineError::NodeNotFound((*name).to_owned())),
        },
        [kind, name] => {
            if let Some(command) = delete_workload(call.view, kind, name) {
                return Ok(command);
            }
            let kind = parse_kind(kind).ok_or(call.usage())?;
            let key = object_key(kind, name);
            let prompt = format!("Delete {} {key}?", kind.as_str().to_lowercase());
            confirm(prompt, "A claim is not removed while scheduled pods use it.", Edit::Delete { kind, key })
        }
        _ => Err(call.usage()),
    }
}

fn delete_pod(pod: NamespacedName) -> ParseResult {
    let detail = "It is removed from its node or queue immediately. Undo with :back.";
    confirm(format!("Delete pod {pod}?"), detail, Edit::DeletePod(pod))
}

fn delete_node(name: &Str, view: &View) -> ParseResult {
    let detail = match view.nodes.iter().find(|node| node.name() == name).map_or(0, |node| node.pods().len())
    {
        0 => "It has no pods. Undo with :back.".to_owned(),
        1 => "Its pod is also deleted. Undo with :back.".to_owned(),
        n => format!("Its {n} pods are also deleted. Undo with :back."),
    };
    confirm(format!("Delete node {name}?"), detail, Edit::DeleteNode(name.clone()))
}

pub(super) fn allow(call: &Invocation<'_>) -> ParseResult {
    let (row, status) = waiting_pod(call)?;
    let detail =
        format!("{status}. It proceeds to PreBind on {} as if every plugin had allowed it.", row.node);
    confirm(format!("Allow pod {}?", row.pod.key()), detail, Edit::Allow(row.pod.key()))
}

pub(super) fn reject(call: &Invocation<'_>) -> ParseResult {
    let (row, status) = waiting_pod(call)?;
    let detail = format!("{status}. Its reservation on {} is released and it is requeued.", row.node);
    confirm(format!("Reject pod {}?", row.pod.key()), detail, Edit::Reject(row.pod.key()))
}

/// Returns the named or selected waiting pod, and a sentence with its plugins and their timeouts.
fn waiting_pod<'a>(call: &Invocation<'a>) -> ParseResult<(&'a WaitingRow, String)> {
    let pod = if call.args.is_empty() { call.selected_pod()? } else { call.pod(call.single()?) };
    let (view, command) = (&call.view.scheduler, call.name);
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
