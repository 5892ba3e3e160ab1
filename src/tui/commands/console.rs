//! Commands that affect only the console: panes, help, settings and lessons.

use std::collections::BTreeSet;

use schedscope_api::Str;
use schedscope_session::SessionView;

use super::error::CommandLineError;
use super::invocation::{Invocation, ParseResult};
use super::parsed::{LessonCommand, ParsedCommand, Setting};
use super::resolver::Wanted;
use crate::action::Action;
use crate::console_view::ConsoleView;
use crate::panes::PaneId;
use crate::panes::map::Grouping;
use crate::resource_list::{ResourceKind, ResourceList};
use crate::suggest::nearest;

pub(super) fn show(call: &Invocation<'_>) -> ParseResult {
    let name = call.single()?;
    let available = PaneId::of(call.view.live.is_some());
    match PaneId::parse(name) {
        None if let Some(view) = ConsoleView::parse(name) => Ok(ParsedCommand::ShowView(view)),
        None if name == "input" => Ok(ParsedCommand::Input),
        Some(id) if available.contains(&id) => Ok(ParsedCommand::Show(id)),
        Some(_) => Err(CommandLineError::NotLive),
        None => Err(CommandLineError::InvalidChoice { argument: name.to_owned(), valid: pages(call.view) }),
    }
}

/// Returns the arguments of `:show`.
pub(super) fn pages(view: &SessionView) -> Vec<String> {
    let panes = PaneId::of(view.live.is_some()).iter().map(|id| id.as_str());
    ConsoleView::ALL
        .map(ConsoleView::title)
        .into_iter()
        .chain(panes)
        .chain(["input"])
        .map(str::to_lowercase)
        .collect()
}

pub(super) fn pane(call: &Invocation<'_>) -> ParseResult {
    let name = call.single()?;
    let error = || CommandLineError::InvalidChoice { argument: name.to_owned(), valid: pane_actions() };
    Action::parse(&format!("pane {name}")).map(ParsedCommand::Action).ok_or_else(error)
}

/// Returns the arguments of `:pane`.
pub(super) fn pane_actions() -> Vec<String> {
    Action::TABLE.iter().filter_map(|info| info.name.strip_prefix("pane ")).map(str::to_owned).collect()
}

pub(super) fn group(call: &Invocation<'_>) -> ParseResult {
    let known = node_labels(call.view);
    // A label can be given without its prefix, as `zone` for `topology.kubernetes.io/zone`.
    let label = |key: &str| {
        let by_name = || known.iter().rev().find(|label| label.rsplit('/').next() == Some(key));
        known.get(key).or_else(by_name).map(|label| Str::from(*label)).ok_or_else(|| {
            CommandLineError::UnknownLabel { key: key.to_owned(), hint: nearest(key, known.iter().copied()) }
        })
    };
    Ok(ParsedCommand::Group(match call.args {
        [] => Grouping::PoolAndZone,
        [rows] => Grouping::Labels(label(rows)?, None),
        [rows, columns] => Grouping::Labels(label(rows)?, Some(label(columns)?)),
        _ => return Err(call.usage()),
    }))
}

/// Returns the keys of the nodes' labels.
pub(super) fn node_labels(view: &SessionView) -> BTreeSet<&str> {
    let mut keys = BTreeSet::new();
    for node in view.scheduler.nodes.iter().filter_map(|info| info.node()) {
        keys.extend(node.metadata.labels.keys().map(|key| &**key));
    }
    keys
}

pub(super) fn nodes(call: &Invocation<'_>) -> ParseResult {
    match call.args {
        [] => Ok(ParsedCommand::Show(PaneId::Nodes)),
        [word] => {
            let named = call.resolver().find(word, &[Wanted::Node, Wanted::Group])?;
            Ok(named.ok_or_else(|| call.usage())?.into_opening(call.view))
        }
        _ => Err(call.usage()),
    }
}

/// Lists the resources of a kind. The namespace can also be given with kubectl's flags.
pub(super) fn list(call: &Invocation<'_>) -> ParseResult {
    let usage =
        || call.usage_with("pods|deploy|sts|ds|rs|jobs|cronjobs|workloads|pvc|pdb|events|ns [NAMESPACE]");
    let (name, args) = call.args.split_first().ok_or_else(usage)?;
    let kind = ResourceKind::parse(name).ok_or_else(usage)?;

    // A list has all of its columns anyway.
    let args = args.strip_suffix(&["-o", "wide"]).or(args.strip_suffix(&["-owide"])).unwrap_or(args);
    let namespace = match args {
        [] if kind != ResourceKind::Namespaces => return Ok(ParsedCommand::ListInNamespace(kind)),
        [] | ["all" | "-A" | "--all-namespaces"] => None,
        [name] | ["-n" | "--namespace", name] if !name.starts_with('-') => Some((*name).into()),
        _ => return Err(call.usage()),
    };

    Ok(match (kind, args) {
        (ResourceKind::Namespaces, [_, ..]) => ParsedCommand::UseNamespace(namespace),
        _ => ParsedCommand::List(ResourceList { kind, namespace, owner: None }),
    })
}

pub(super) fn find(call: &Invocation<'_>) -> ParseResult {
    Ok(ParsedCommand::Find(call.optional_text().unwrap_or_default()))
}

pub(super) fn help(call: &Invocation<'_>) -> ParseResult {
    Ok(match call.optional_text() {
        Some(query) => ParsedCommand::Help(query),
        None => ParsedCommand::Action(Action::OpenHelp),
    })
}

pub(super) fn set(call: &Invocation<'_>) -> ParseResult {
    let parsed = match call.args {
        ["theme", name] => Some(ParsedCommand::Theme((*name).to_owned())),
        args => Setting::all().find(|setting| setting.to_string() == args.join(" ")).map(ParsedCommand::Set),
    };
    parsed.ok_or(call.usage_with(
        "theme NAME | ascii|mouse|reduced-motion on|off | speed|weight|config|group|controllers ...",
    ))
}

pub(super) fn answer(call: &Invocation<'_>) -> ParseResult {
    Ok(ParsedCommand::Lesson(
        call.optional_text().map_or(LessonCommand::AnswerOrContinue, LessonCommand::Answer),
    ))
}

pub(super) fn lesson(call: &Invocation<'_>) -> ParseResult {
    Ok(ParsedCommand::Lesson(match call.args {
        [] => LessonCommand::Show,
        ["next"] => LessonCommand::Next,
        ["previous"] => LessonCommand::Previous,
        ["restart"] => LessonCommand::Restart,
        ["list"] => LessonCommand::List,
        ["hint"] => LessonCommand::Hint,
        ["reveal"] => LessonCommand::Reveal,
        _ => LessonCommand::GoTo(call.single()?.to_owned()),
    }))
}
