//! Commands that inspect or analyze the cluster without changing it.

use std::collections::BTreeSet;

use schedscope_analysis::subject::SubjectName;
use schedscope_analysis::traces::glossary::{first_phase, session_entries};
use schedscope_api::workload_name::WorkloadName;
use schedscope_api::workloads::WorkloadKind;
use schedscope_api::{Kind, NamespacedName, Str};
use schedscope_sandbox::edit::parse::{kind_named, workload_kind};
use schedscope_scheduler::trace::Phase;
use schedscope_scheduler::view::View;
use schedscope_session::AnalysisCommand;

use super::error::CommandLineError;
use super::invocation::{
    Invocation, ParseResult, kind_and_name, namespaced_name, object_key, session, split_name,
};
use super::parsed::ParsedCommand;
use crate::action::Action;
use crate::help::terms;
use crate::panes::{Subject, predicted};
use crate::suggest::nearest;

/// Parses `[NAME]` or `KIND NAME`. Without arguments, returns the selected workload or pod.
fn subject_name(call: &Invocation<'_>, args: &[&str]) -> ParseResult<SubjectName> {
    let text = match (args, call.selected) {
        ([], Some(Subject::Explanation(name))) => return Ok(name.clone()),
        ([], Some(Subject::Workload(kind, key))) => {
            return Ok(SubjectName::from(&WorkloadName { kind: kind.as_str().into(), key: key.clone() }));
        }
        ([], _) => return call.selected_pod().map(SubjectName::from),
        ([_] | [_, _], _) => match split_name(Kind::Pod, args) {
            Some((name, [])) if call.view.scheduler.pods.contains_key(&call.pod(name)) => {
                return Ok(call.pod(name).into());
            }
            _ => args.join("/"),
        },
        _ => return Err(call.usage()),
    };
    Ok(SubjectName { text, namespace: None })
}

pub(super) fn fix(call: &Invocation<'_>) -> ParseResult {
    if let ["apply", number] = call.args {
        let index = number.parse::<usize>().ok().and_then(|number| number.checked_sub(1));
        return session(AnalysisCommand::TryFix(index.ok_or(CommandLineError::InvalidFixNumber)?));
    }
    session(AnalysisCommand::Fix(subject_name(call, call.args)?))
}

pub(super) fn capacity(call: &Invocation<'_>) -> ParseResult {
    let before_flag = call.args.strip_suffix(&["preempt"]);
    let subject = subject_name(call, before_flag.unwrap_or(call.args))?;
    session(AnalysisCommand::Capacity { subject, may_preempt: before_flag.is_some() })
}

/// A selected plugin or phase is explained by its glossary entry, and a node without a pod by its page.
pub(super) fn explain(call: &Invocation<'_>) -> ParseResult {
    if call.args.is_empty()
        && let Some(definitions) =
            call.selected.and_then(|subject| terms::of_subject(&call.view.scheduler, subject))
    {
        return Ok(ParsedCommand::Definitions(definitions));
    }
    if call.args.is_empty()
        && let Some(node @ Subject::Node(_)) = call.selected
        && call.pod.is_none()
    {
        return Ok(ParsedCommand::Open(node.clone()));
    }
    if let Some((kind, name)) = kind_and_name(call.args)
        && kind_named(kind) == Some(Kind::Node)
        && !call.view.scheduler.pods.contains_key(&NamespacedName::new(kind, name))
    {
        let subject =
            if predicted::has_recorded_history(call.view) { Subject::NodeHistory } else { Subject::Node };
        return Ok(ParsedCommand::Open(subject(name.into())));
    }

    if let Some((pod, node)) = pod_and_node(call) {
        return Ok(ParsedCommand::Open(Subject::Evaluation(pod, node)));
    }
    if let [word] = call.args
        && !predicted::has_ended(call.view, &call.pod(word))
        && let Some(definition) = terms::meaning(&call.view.scheduler, word)
    {
        return Ok(ParsedCommand::Definitions(vec![definition]));
    }
    Ok(ParsedCommand::Open(Subject::Explanation(subject_name(call, call.args)?)))
}

/// Returns the pod and the node if the arguments are `[POD [NODE]]`. The session resolves any other name.
fn pod_and_node(call: &Invocation<'_>) -> Option<(NamespacedName, Option<Str>)> {
    let Some((name, rest)) = split_name(Kind::Pod, call.args) else {
        if matches!(call.selected, Some(Subject::Workload(..) | Subject::Explanation(_))) {
            return None;
        }
        return Some((call.pod?.clone(), call.selected.and_then(Subject::node).cloned()));
    };

    let pod = call.pod(name);
    let exists = call.view.scheduler.pods.contains_key(&pod);
    match split_name(Kind::Node, rest) {
        None if exists => Some((pod, None)),
        Some((node, [])) if exists => Some((pod, Some(node.into()))),
        // A pod that has ended can be compared with a node too, in whichever namespace it was.
        Some((node, [])) if workload_kind(name).is_none() && call.existing_node(node).is_ok() => {
            let pod = if name.contains('/') { pod } else { NamespacedName::cluster(name) };
            Some((pod, Some(node.into())))
        }
        _ => None,
    }
}

fn plugin(call: &Invocation<'_>, name: &str) -> ParseResult<Subject> {
    let plugins = plugin_names(&call.view.scheduler);
    let Some(plugin) = plugins.iter().find(|plugin| plugin.eq_ignore_ascii_case(name)) else {
        let hint = nearest(name, plugins.iter().map(String::as_str));
        return Err(CommandLineError::UnknownPlugin { name: name.to_owned(), hint });
    };
    let phase = first_phase(&call.view.scheduler, plugin);
    Ok(Subject::Plugin { plugin: plugin.as_str().into(), phase })
}

/// Returns the sorted names of the plugins that register events, score nodes or ran in the current cycle.
pub(super) fn plugin_names(view: &View) -> Vec<String> {
    let with_events = view.listeners.values().flat_map(|plugins| plugins.keys()).map(ToString::to_string);
    let filter = view.cycle.iter().filter_map(|cycle| cycle.filter.as_ref());
    let filters = filter.flat_map(|filter| &filter.plugins).map(|plugin| (*plugin).to_owned());
    let score = view.cycle.iter().filter_map(|cycle| cycle.score.as_ref());
    let scores = score.flat_map(|score| &score.scores.plugins).map(|scores| scores.plugin.to_owned());
    // Score-only plugins register no events, but must be listed even before the first cycle.
    let score_only = session_entries(view)
        .filter(|entry| first_phase(view, entry.term) == Phase::Score)
        .map(|entry| entry.term.to_owned());
    let names: BTreeSet<String> = with_events.chain(score_only).chain(filters).chain(scores).collect();
    names.into_iter().collect()
}

pub(super) fn describe(call: &Invocation<'_>) -> ParseResult {
    if call.args.is_empty() {
        return Ok(ParsedCommand::Action(Action::Describe));
    }

    let (kind, name) = kind_and_name(call.args).ok_or(call.usage())?;
    Ok(ParsedCommand::Open(match (kind, kind_named(kind)) {
        ("profile", _) => Subject::Profile(Str::from(name)),
        ("plugin", _) => plugin(call, name)?,
        (_, Some(Kind::Pod)) => Subject::Pod(call.pod(name)),
        (_, Some(Kind::Node)) => Subject::Node(Str::from(name)),
        (_, Some(kind)) => match WorkloadKind::from_name(kind.as_str()) {
            Some(workload) => Subject::Workload(workload, namespaced_name(name)),
            None => Subject::Object(kind, object_key(kind, name)),
        },
        (_, None) => {
            let unknown = CommandLineError::UnknownKind { kind: kind.to_owned(), synopsis: call.synopsis };
            Subject::Workload(WorkloadKind::from_name(kind).ok_or(unknown)?, namespaced_name(name))
        }
    }))
}
