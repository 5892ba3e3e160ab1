//! The command that opens the user's editor.

use schedscope_api::workloads::WorkloadKind;
use schedscope_api::{Kind, Str};
use schedscope_sandbox::edit::EditTarget;
use schedscope_sandbox::edit::parse::kind_named;
use schedscope_session::SessionView;

use super::error::CommandLineError;
use super::invocation::{Invocation, ParseResult, invalid, kind_and_name};
use super::parsed::ParsedCommand;
use super::resolver::Wanted;
use crate::panes::Subject;

pub(super) fn edit(call: &Invocation<'_>) -> ParseResult {
    Ok(ParsedCommand::Edit(match call.args {
        [] => {
            let target = call.selected.and_then(|subject| target_of(subject, call));
            target.ok_or(CommandLineError::SelectionNotEditable)?
        }
        ["config"] => EditTarget::Configuration,
        ["rule", name] => EditTarget::Rule(Str::from(*name)),
        ["workload", pod @ ..] => EditTarget::WorkloadOf(call.pod_or_selected(call.resolver(), pod)?),
        [word] if word.split_once('/').is_none_or(|(kind, _)| Wanted::of_kind(kind).is_none()) => {
            let found = call.resolver().find(word, Wanted::ANY)?.and_then(|it| it.into_subject().ok());
            let target = found.and_then(|subject| target_of(&subject, call));
            target.ok_or_else(|| CommandLineError::NameNotFound((*word).to_owned()))?
        }
        args => {
            let (kind, name) = kind_and_name(args).ok_or(call.usage())?;
            named(call, kind, name)?
        }
    }))
}

fn target_of(subject: &Subject, call: &Invocation<'_>) -> Option<EditTarget> {
    if let Some(rule) = subject.rule(call.view) {
        return Some(EditTarget::Rule(rule.name.as_str().into()));
    }
    match subject {
        Subject::Profile(_) | Subject::Plugin { .. } => Some(EditTarget::Configuration),
        Subject::Workload(kind, key) => Some(EditTarget::workload(*kind, key.clone())),
        Subject::Phase(_) => call.pod.cloned().map(EditTarget::Pod),
        _ => subject
            .pod()
            .cloned()
            .map(EditTarget::Pod)
            .or_else(|| subject.node().cloned().map(EditTarget::Node)),
    }
}

fn named(call: &Invocation<'_>, kind: &str, name: &str) -> ParseResult<EditTarget> {
    match (kind_named(kind), WorkloadKind::from_name(kind)) {
        (Some(Kind::Pod), _) => Ok(EditTarget::Pod(call.pod(name)?)),
        (Some(Kind::Node), _) => Ok(EditTarget::Node(call.node(name)?)),
        (_, Some(kind)) if kind != WorkloadKind::Custom => {
            if let Some(found) = call.resolver().find(name, &[Wanted::Workload(Some(kind))])? {
                return Ok(EditTarget::workload(kind, found.key()));
            }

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
