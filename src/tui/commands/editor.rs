//! The command that opens the user's editor.

use schedscope_api::workloads::WorkloadKind;
use schedscope_api::{Kind, Str};
use schedscope_sandbox::edit::EditTarget;
use schedscope_sandbox::edit::parse::kind_named;
use schedscope_session::SessionView;

use super::error::CommandLineError;
use super::invocation::{Invocation, ParseResult, invalid, kind_and_name};
use super::parsed::ParsedCommand;
use crate::panes::Subject;

pub(super) fn edit(call: &Invocation<'_>) -> ParseResult {
    Ok(ParsedCommand::Edit(match call.args {
        [] => selection(call).ok_or(CommandLineError::SelectionNotEditable)?,
        ["config"] => EditTarget::Configuration,
        ["rule", name] => EditTarget::Rule(Str::from(*name)),
        ["workload", pod @ ..] => EditTarget::WorkloadOf(call.pod_or_selected(pod)?),
        args => {
            let (kind, name) = kind_and_name(args).ok_or(call.usage())?;
            named(call, kind, name)?
        }
    }))
}

fn selection(call: &Invocation<'_>) -> Option<EditTarget> {
    if let Some(rule) = call.selected.and_then(|subject| subject.rule(call.view)) {
        return Some(EditTarget::Rule(rule.name.as_str().into()));
    }
    match call.selected {
        Some(Subject::Profile(_) | Subject::Plugin { .. }) => Some(EditTarget::Configuration),
        Some(Subject::Workload(kind, key)) => Some(EditTarget::workload(*kind, key.clone())),
        None => None,
        Some(Subject::Phase(_)) => call.pod.cloned().map(EditTarget::Pod),
        Some(subject) => subject
            .pod()
            .cloned()
            .map(EditTarget::Pod)
            .or_else(|| subject.node().cloned().map(EditTarget::Node)),
    }
}

fn named(call: &Invocation<'_>, kind: &str, name: &str) -> ParseResult<EditTarget> {
    match (kind_named(kind), WorkloadKind::from_name(kind)) {
        (Some(Kind::Pod), _) => Ok(EditTarget::Pod(call.pod(name))),
        (Some(Kind::Node), _) => Ok(EditTarget::Node(name.into())),
        (_, Some(kind)) if kind != WorkloadKind::Custom => {
            let (namespace, name) =
                name.split_once('/').map_or((None, name), |(a, b)| (Some(Str::from(a)), b));
            Ok(EditTarget::Workload { kind, namespace, name: name.into() })
        }
        _ => {
            Err(invalid(kind, "a pod, a node or a built-in workload: change other objects with :apply FILE"))
        }
    }
}

/// Returns the completions of the first argument.
pub(super) fn kinds() -> Vec<String> {
    let workloads = WorkloadKind::ALL.iter().map(|kind| kind.as_str().to_lowercase());
    ["config", "workload", "pod", "node", "rule"].map(str::to_owned).into_iter().chain(workloads).collect()
}

/// Returns the listed workloads of a kind as `NAMESPACE/NAME`.
pub(super) fn workload_names(kind: &str, view: &SessionView) -> Vec<String> {
    let kind = WorkloadKind::from_name(kind);
    let all = super::controllers::listed_workloads(view).into_iter();
    all.filter(|(it, _)| Some(*it) == kind).map(|(_, key)| key.to_string()).collect()
}
