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
    Invocation, ParseResult, kind_and_name, namespaced_name, number, object_key, session, split_name,
};
use super::parsed::ParsedCommand;
use super::resolver::{Named, Resolver, Wanted};
use super::typed_name::TypedName;
use crate::action::Action;
use crate::help::terms;
use crate::panes::{Subject, predicted};
use crate::suggest::nearest;

/// Parses `[NAME]` or `KIND NAME`. Without arguments, returns the selected workload or pod.
fn subject_name(call: &Invocation<'_>, args: &[&str]) -> ParseResult<SubjectName> {
    let of_workload =
        |kind: WorkloadKind, key| SubjectName::from(&WorkloadName { kind: kind.as_str().into(), key });
    match (args, call.selected) {
        ([], Some(Subject::Explanation(name))) => Ok(name.clone()),
        ([], Some(Subject::Workload(kind, key))) => Ok(of_workload(*kind, key.clone())),
        ([], _) => call.selected_pod().map(SubjectName::from),
        ([_] | [_, _], _) => {
            let text = args.join("/");
            Ok(match named(call, &text)? {
                Some(Named::Pod(pod)) if call.view.scheduler.pods.contains_key(&pod) => pod.into(),
                Some(Named::Workload(kind, key))
                    if text.rsplit('/').next() != Some(&key.name) || !text.contains('/') =>
                {
                    of_workload(kind, key)
                }
                _ => SubjectName { text, namespace: None },
            })
        }
        _ => Err(call.usage()),
    }
}

/// Resolves the subject of a question. Returns `None` for a name that the session can resolve better.
fn named(call: &Invocation<'_>, text: &str) -> ParseResult<Option<Named>> {
    // As on the command line, the common start of a workload's pods stands for the workload, and the session selects
    // among the namespaces of a whole name.
    let name = text.rsplit('/').next().unwrap_or(text);
    let starts_a_pod =
        || call.view.scheduler.pod_names.with_letters(name).any(|pod| pod.bare().starts_with(name));

    match call.resolver().find_with_kind(text, Wanted::ANY) {
        Err(_) if !TypedName::new(text).is_shortened() && starts_a_pod() => Ok(None),
        // An input can have the ReplicaSet of a Deployment that it lacks, which `scale` accepts too.
        Ok(None) if let Some(name) = deployment_name(text) => {
            let found = call.resolver().find(name, &[Wanted::Workload(Some(WorkloadKind::ReplicaSet))]);
            let is_its_set = |it: &Named| {
                it.key().name.rsplit_once('-').is_some_and(|(base, _)| name.rsplit('/').next() == Some(base))
            };
            Ok(found.ok().flatten().filter(is_its_set))
        }
        result => result,
    }
}

fn deployment_name(text: &str) -> Option<&str> {
    let (kind, name) = text.split_once('/')?;
    (workload_kind(kind) == Some(WorkloadKind::Deployment)).then_some(name)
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

    if let [word] = call.args
        && !call.view.scheduler.pod_names.with_letters(word).any(|pod| pod.bare() == *word)
        && !predicted::has_ended(call.view, &namespaced_name(word))
        && let Some(definition) = terms::meaning(&call.view.scheduler, word)
    {
        return Ok(ParsedCommand::Definitions(vec![definition]));
    }
    if let Some(node) = explained_node(call)? {
        let subject =
            if predicted::has_recorded_history(call.view) { Subject::NodeHistory } else { Subject::Node };
        return Ok(ParsedCommand::Open(subject(node)));
    }
    if let Some((pod, node)) = pod_and_node(call)? {
        return Ok(ParsedCommand::Open(Subject::Evaluation(pod, node)));
    }
    Ok(ParsedCommand::Open(Subject::Explanation(subject_name(call, call.args)?)))
}

/// Returns the node if the arguments are `node/NAME`, or a name that fits only a node.
fn explained_node(call: &Invocation<'_>) -> ParseResult<Option<Str>> {
    match (kind_and_name(call.args), call.args) {
        (Some((kind, name)), _)
            if kind_named(kind) == Some(Kind::Node)
                && !call.view.scheduler.pods.contains_key(&NamespacedName::new(kind, name)) =>
        {
            call.node(name).map(Some)
        }
        (None, [word]) if let Some(Named::Node(node)) = named(call, word)? => Ok(Some(node)),
        _ => Ok(None),
    }
}

/// Returns the pod and the node if the arguments are `[POD [NODE]]`.
fn pod_and_node(call: &Invocation<'_>) -> ParseResult<Option<(NamespacedName, Option<Str>)>> {
    let Some((name, rest)) = split_name(Kind::Pod, call.args) else {
        if matches!(call.selected, Some(Subject::Workload(..) | Subject::Explanation(_))) {
            return Ok(None);
        }
        return Ok(call.pod.map(|pod| (pod.clone(), call.selected.and_then(Subject::node).cloned())));
    };
    let exists = |pod: &NamespacedName| call.view.scheduler.pods.contains_key(pod);

    Ok(match split_name(Kind::Node, rest) {
        None => match named(call, &call.args.join("/"))? {
            Some(Named::Pod(pod)) if exists(&pod) => Some((pod, None)),
            _ => None,
        },
        Some((node, [])) if workload_kind(name).is_none() => {
            let (pod, node) = (call.pod(name)?, call.node(node)?);
            if exists(&pod) {
                return Ok(Some((pod, Some(node))));
            }

            // A pod that has ended can be compared with a node too, in whichever namespace it was.
            let pod = if name.contains('/') { pod } else { NamespacedName::cluster(name) };
            call.existing_node(&node).is_ok().then_some((pod, Some(node)))
        }
        Some(_) => None,
    })
}

/// Returns the plugin that a word names, if any.
fn plugin(call: &Invocation<'_>, word: &str) -> ParseResult<Option<Subject>> {
    let view = &call.view.scheduler;
    let found = Resolver::plugin(word, &plugin_names(view))?;
    Ok(found.map(|plugin| Subject::Plugin { phase: first_phase(view, &plugin), plugin: plugin.into() }))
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

/// Returns the sorted names of the plugins that have a weight.
pub(crate) fn score_plugin_names(view: &View) -> Vec<String> {
    let profiles = view.profiles.names().filter_map(|name| view.profiles.get(name));
    let plugins = profiles.flat_map(|profile| profile.points).flat_map(|(_, plugins)| plugins);
    let names: BTreeSet<&str> = plugins.filter_map(|(plugin, weight)| weight.map(|_| plugin)).collect();
    names.into_iter().map(str::to_owned).collect()
}

pub(super) fn describe(call: &Invocation<'_>) -> ParseResult {
    if call.args.is_empty() {
        return Ok(ParsedCommand::Action(Action::Describe));
    }

    let subject = match (kind_and_name(call.args), call.args) {
        (Some(("change", text)), _) => Subject::Change(number(text, "the number of a change")?),
        (Some(("profile", name)), _) => Subject::Profile(Str::from(name)),
        (Some(("plugin", name)), _) => plugin(call, name)?.ok_or_else(|| {
            let hint = nearest(name, plugin_names(&call.view.scheduler).iter().map(String::as_str));
            CommandLineError::UnknownPlugin { name: name.to_owned(), hint }
        })?,
        (Some((kind, name)), _) if let Some(wanted) = Wanted::of_kind(kind) => {
            return object(call, wanted, name);
        }
        (Some(("zone" | "pool", name)), _) => return object(call, Wanted::Group, name),
        (_, [word]) => match call.resolver().find(word, &[Wanted::ANY, &[Wanted::Group]].concat())? {
            Some(named) => return Ok(named.into_opening(call.view)),
            None => plugin(call, word)?.ok_or_else(|| CommandLineError::NameNotFound((*word).to_owned()))?,
        },
        (Some((kind, _)), _) => {
            return Err(CommandLineError::UnknownKind { kind: kind.to_owned(), synopsis: call.synopsis });
        }
        (None, _) => return Err(call.usage()),
    };
    Ok(ParsedCommand::Open(subject))
}

/// Resolves the name of an object of a kind. If nothing fits, the page says that the object does not exist.
fn object(call: &Invocation<'_>, wanted: Wanted, name: &str) -> ParseResult {
    if let Some(named) = call.resolver().find(name, &[wanted])? {
        return Ok(named.into_opening(call.view));
    }

    Ok(ParsedCommand::Open(match wanted {
        Wanted::Group => return Err(CommandLineError::NameNotFound(name.to_owned())),
        Wanted::Node => Subject::Node(name.into()),
        Wanted::Pod | Wanted::Workload(None) => Subject::Pod(namespaced_name(name)),
        Wanted::Workload(Some(kind)) => Subject::Workload(kind, namespaced_name(name)),
        Wanted::Object(kind) => Subject::Object(kind, object_key(kind, name)),
    }))
}
