//! Completion of command names and their arguments.

use std::borrow::Cow;

use memchr::memchr2;
use memchr::memmem::Finder;

use schedscope_analysis::traces::glossary;
use schedscope_analysis::traces::glossary::TermKind;
use schedscope_api::Kind;
use schedscope_debugger::breakpoints::expr::Field;
use schedscope_sandbox::edit::parse::FORMS;
use schedscope_sandbox::faults;
use schedscope_scheduler::trace::Phase;
use schedscope_scheduler::view::View;

use super::node_group::NodeGroup;
use super::resolver::Named;
use super::{
    Arg, COMMANDS, CommandCx, CommandInfo, Requirement, Setting, analysis, console, controllers, editor,
    resolve_alias, without_parent,
};
use crate::action::Action;
use crate::event_loop::files::typed_path;
use crate::resource_list::ResourceKind;
use crate::selection::Offer;

/// Maximum number of candidates. The best matches are kept.
pub(crate) const MAX_COMPLETIONS: usize = 200;

/// Returns the completions of `line`, as whole lines with descriptions.
pub fn complete(line: &str, cx: &CommandCx<'_>) -> Vec<CompletionItem> {
    let line = line.trim_start();
    if line.is_empty() {
        return command_names().filter(|it| !it.line.contains(' ')).collect();
    }
    if !line.contains(char::is_whitespace) {
        return complete_name(line);
    }
    let Some((info, rest)) = CommandInfo::of_line(line) else { return Vec::new() };
    if rest.is_empty() {
        return vec![command_candidate(info)];
    }

    let typed_name = &line[..line.len() - rest.len()];
    let rest = rest.trim_start();
    let forms = COMMANDS.iter().filter(|form| form.parent == Some(info.name) && form.name.starts_with(rest));
    forms.map(command_candidate).chain(complete_argument(info, typed_name, rest, cx)).collect()
}

/// A completion candidate.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CompletionItem {
    /// The completed line.
    pub line: String,
    /// The synopsis of the remaining required and optional arguments.
    pub arguments: &'static str,
    /// The description.
    pub description: &'static str,
    /// The equivalent action, whose key is shown next to the candidate.
    pub action: Option<Action>,
    /// Whether the line can run without further input.
    pub is_complete: bool,
    /// Whether more can follow without a space, as after a directory, a field or a setting such as `cpu=`.
    pub(crate) continues: bool,
    /// What the command requires to have an effect.
    pub(crate) requirement: Option<Requirement>,
}

impl CompletionItem {
    /// Creates the candidate for a command that applies to the selection.
    pub(crate) fn of_offer(offer: &Offer) -> Self {
        let line = offer.line.to_owned();
        let action = offer.action();
        match (CommandInfo::of_line(offer.line), Action::parse(offer.line)) {
            (_, Some(action)) => action_candidate(action),
            (Some((info, "")), None) => Self { line, action, ..command_candidate(info) },
            (info, None) => {
                let description = info.map_or("", |(info, _)| info.description);
                Self { line, description, is_complete: true, ..Self::default() }
            }
        }
    }
}

/// Returns every command and every form of one, each once.
pub(crate) fn command_names() -> impl Iterator<Item = CompletionItem> {
    let actions =
        Action::TABLE.iter().filter(|info| info.action.is_listed()).map(|info| action_candidate(info.action));
    COMMANDS.iter().map(command_candidate).chain(actions)
}

fn command_candidate(info: &CommandInfo) -> CompletionItem {
    let is_optional = info.arguments.starts_with('[') && info.arguments.ends_with(']');
    CompletionItem {
        line: info.full_name(),
        arguments: info.arguments,
        description: info.description,
        action: Action::parse(info.name),
        is_complete: info.arguments.is_empty() || is_optional,
        continues: false,
        requirement: info.requirement,
    }
}

fn action_candidate(action: Action) -> CompletionItem {
    let line = action.name().to_owned();
    let description = action.info().description;
    CompletionItem { line, description, action: Some(action), is_complete: true, ..CompletionItem::default() }
}

/// The first candidate of an alias or a full name is what that text runs.
fn complete_name(typed: &str) -> Vec<CompletionItem> {
    let commands =
        command_names().map(|it| CompletionItem { line: without_parent(&it.line).to_owned(), ..it });
    let lists = ResourceKind::names().map(|kind| CompletionItem {
        line: kind.to_owned(),
        arguments: "[NAMESPACE]",
        description: "List the objects of this kind",
        is_complete: true,
        ..CompletionItem::default()
    });
    let mut ranked: Vec<(u32, CompletionItem)> = commands
        .chain(lists)
        .filter_map(|candidate| Some((rank(&candidate.line, typed)?, candidate)))
        .collect();

    let exact = Action::parse(resolve_alias(typed).unwrap_or(typed)).filter(|action| action.is_runnable());
    if let Some(action) = exact {
        match ranked.iter_mut().find(|(_, candidate)| candidate.action == Some(action)) {
            Some((rank, _)) => *rank = 0,
            None => ranked.push((0, action_candidate(action))),
        }
    }
    ranked.sort_by_key(|(rank, _)| *rank);
    ranked.into_iter().map(|(_, candidate)| candidate).collect()
}

fn complete_argument(
    info: &CommandInfo,
    typed_name: &str,
    rest: &str,
    cx: &CommandCx<'_>,
) -> Vec<CompletionItem> {
    if info.completions == [Arg::Fault] && !rest.starts_with("down ") && !rest.starts_with("up ") {
        return complete_fault(rest);
    }

    let (previous, typed) = rest
        .rsplit_once(char::is_whitespace)
        .map_or(("", rest), |(previous, typed)| (previous.trim_end(), typed));
    let given: Vec<&str> = previous.split_whitespace().collect();
    let n_previous = given.len();
    let Some(kind) = argument_kind(info, &given) else { return Vec::new() };

    let prefix = if previous.is_empty() { typed_name.to_owned() } else { format!("{typed_name} {previous}") };
    let matcher = Matcher::new(typed);
    let mut ranked: Vec<(u32, String)> = words(info, kind, &given, typed, cx)
        .into_iter()
        // Do not offer a setting that is already present.
        .filter(|word| {
            kind == Arg::Condition
                || !word.ends_with('=')
                || !given.iter().any(|given| given.starts_with(word))
        })
        .filter_map(|word| Some((matcher.rank(&word)?, word)))
        .collect();
    let selected = cx.selected.and_then(Named::of_subject).map(|it| it.to_string());
    ranked.sort_by_key(|(rank, word)| (*rank, Some(word) != selected.as_ref()));
    ranked.truncate(MAX_COMPLETIONS);

    let is_last = n_previous + 1 >= info.completions.len();
    ranked
        .into_iter()
        .map(|(_, word)| CompletionItem {
            line: format!("{prefix} {word}"),
            action: Action::parse(&format!("{prefix} {word}")),
            continues: kind == Arg::RuleField
                || word.ends_with('/')
                || word.strip_suffix('=').is_some_and(|rest| rest.ends_with(char::is_alphabetic)),
            is_complete: match (kind, n_previous) {
                (Arg::Editable, 0) => matches!(word.as_str(), "config" | "workload"),
                (Arg::Rule, _) => matches!(previous, "delete" | "rule"),
                (Arg::Word, _) if takes_argument(info, &word) => false,
                _ => is_last && !is_template(kind) && !word.ends_with('/'),
            },
            ..CompletionItem::default()
        })
        .collect()
}

/// Returns the kind of the argument that follows the words in `given`.
fn argument_kind(info: &CommandInfo, given: &[&str]) -> Option<Arg> {
    match (info.name, given) {
        ("delete" | "describe" | "edit" | "next" | "previous", ["pod"]) | ("edit", ["workload"]) => {
            Some(Arg::Pod)
        }
        ("delete" | "describe" | "edit", ["node"]) | ("fault", [_]) => Some(Arg::Node),
        ("cycle", [first]) if *first != "pick" => None,
        ("describe", ["plugin"]) => Some(Arg::Plugin),
        ("edit", ["rule"]) => Some(Arg::Rule),
        ("rule", [point, _, ..]) if *point != "delete" => Some(Arg::RuleField),
        ("edit", [_]) => Some(Arg::Editable),
        ("break", ["here" | "list" | "enable" | "disable" | "delete", ..]) => None,
        ("break" | "watch", _) | ("run" | "back", ["to", ..]) => Some(Arg::Condition),
        ("whatif", ["drain" | "remove" | "cordon" | "uncordon" | "taint" | "label" | "down" | "up"]) => {
            Some(Arg::Node)
        }
        ("whatif", ["add" | "apply"]) => Some(Arg::File),
        ("create", ["pod", _, ..]) => Some(Arg::PodSetting),
        ("create", ["node", _, ..]) => Some(Arg::NodeSetting),
        _ => info.completions.get(given.len()).copied(),
    }
}

/// Returns whether a placeholder follows `word` in the command's synopsis.
fn takes_argument(info: &CommandInfo, word: &str) -> bool {
    let rest = info.arguments.split_once(&format!("{word} "));
    rest.is_some_and(|(_, rest)| rest.starts_with(char::is_uppercase))
}

/// Returns the forms of `:fault` that start with the typed arguments.
fn complete_fault(typed: &str) -> Vec<CompletionItem> {
    let of_nodes = [("down", "make a node unreachable"), ("up", "recover an unreachable node")];
    let forms = faults::FORMS.into_iter().chain(of_nodes).filter(|(form, _)| form.starts_with(typed));
    let candidate = |(form, description)| CompletionItem {
        line: format!("fault {form}"),
        description,
        is_complete: true,
        ..CompletionItem::default()
    };
    forms.map(candidate).collect()
}

/// Returns whether the completions of an argument are templates for the user to fill in.
const fn is_template(kind: Arg) -> bool {
    use Arg::{Change, Condition, Kind, Label, NodeSetting, PodSetting, RuleField, Taint, Workload};
    matches!(
        kind,
        Kind | Taint | Label | PodSetting | NodeSetting | Workload | Condition | Change | RuleField
    )
}

fn words(info: &CommandInfo, kind: Arg, previous: &[&str], typed: &str, cx: &CommandCx<'_>) -> Vec<String> {
    let owned = |words: &[&str]| words.iter().map(|word| (*word).to_owned()).collect();
    match kind {
        Arg::Word => {
            let words = info.arguments.split(['[', ']', '|', ' ']);
            let is_literal = |word: &&str| !word.is_empty() && word.chars().all(|c| c.is_ascii_lowercase());
            words.filter(is_literal).map(str::to_owned).collect()
        }
        Arg::Kind => {
            let others = Kind::ALL.iter().filter(|kind| !matches!(kind, Kind::Pod | Kind::Node));
            let mut kinds: Vec<String> = owned(&["pod", "node"]);
            if info.name == "describe" {
                kinds.extend(["plugin", "profile", "change"].map(str::to_owned));
            }
            kinds.extend(others.map(|kind| kind.as_str().to_lowercase()));
            kinds
        }
        Arg::Resource => ResourceKind::names().map(str::to_owned).collect(),
        Arg::Editable => {
            previous.first().map_or_else(editor::kinds, |kind| editor::workload_names(kind, cx.view))
        }
        Arg::Duration => owned(&["1s", "10s", "1m", "5m", "1h"]),
        Arg::Branch => (0..cx.view.position.n_branches).map(|branch| branch.to_string()).collect(),
        Arg::Label => owned(&["key=value", "key-"]),
        Arg::NodeLabel => super::console::node_labels(cx.view).into_iter().map(str::to_owned).collect(),
        Arg::PodSetting => {
            owned(&["cpu=", "memory=", "priority=", "count=", "image=", "label:app=", "select:disk="])
        }
        Arg::NodeSetting => owned(&["cpu=", "memory=", "zone=", "pods="]),
        Arg::Term => {
            glossary::session_entries(&cx.view.scheduler).map(|entry| entry.term.to_owned()).collect()
        }
        Arg::Pane => console::pages(cx.view),
        Arg::PaneAction => console::pane_actions(),
        Arg::Speed => owned(&["1", "2", "10", "60", "600", "max"]),
        Arg::Taint => owned(&["key=value:NoSchedule", "key=value:PreferNoSchedule", "key=value:NoExecute"]),
        Arg::Node if matches!(info.name, "explain" | "cycle" | "describe" | "edit" | "delete") => {
            node_names(&cx.view.scheduler)
        }
        Arg::Node => {
            let groups = NodeGroup::all(&cx.view.scheduler).into_iter().map(|group| group.name);
            node_names(&cx.view.scheduler).into_iter().chain(groups).collect()
        }
        Arg::Plugin => analysis::plugin_names(&cx.view.scheduler),
        Arg::ScorePlugin => analysis::score_plugin_names(&cx.view.scheduler),
        Arg::Workload => controllers::workload_names(cx.view),
        Arg::WaitingPod => cx.view.scheduler.waiting.iter().map(|row| row.pod.key().to_string()).collect(),
        Arg::HeldPod => match (&cx.view.live, previous) {
            (Some(live), ["release"]) => {
                live.protected.iter().map(|it| &it.pod).chain(&live.held).map(ToString::to_string).collect()
            }
            (Some(live), ["spare"]) => live
                .proposal
                .iter()
                .flat_map(|it| it.plan.victims())
                .map(|(pod, _)| pod.to_string())
                .collect(),
            _ => Vec::new(),
        },
        Arg::Pod => best_pods(&cx.view.scheduler, typed),
        Arg::Condition => condition_words(previous, typed, cx),
        Arg::File => paths(typed),
        Arg::Rule => cx.view.rules.iter().map(|rule| rule.name.clone()).collect(),
        Arg::RulePoint => super::rule::first_words(),
        Arg::RuleField => super::rule::expression_words(previous, typed),
        Arg::Weight => owned(&["1", "2", "5", "10"]),
        Arg::Marker => {
            let markers = cx.view.timeline.marks.iter().filter(|mark| !mark.is_note);
            ["start", "end"].into_iter().chain(markers.map(|mark| &*mark.text)).map(str::to_owned).collect()
        }
        Arg::Change => next_words(
            FORMS
                .iter()
                .map(|(form, _)| *form)
                .chain([schedscope_session::WhatIfView::AUDIT])
                .map(str::to_owned),
            previous,
        ),
        // Completed as whole lines.
        Arg::Fault => Vec::new(),
        Arg::Setting => {
            let themes = cx.themes.names().map(|name| format!("theme {name}"));
            next_words(themes.chain(Setting::all().map(|it| it.to_string())), previous)
        }
    }
}

fn node_names(view: &View) -> Vec<String> {
    view.nodes.iter().map(|node| node.name().to_string()).collect()
}

/// Returns the best matching pods as `NAMESPACE/NAME`. Among equal matches, unassigned pods come first.
fn best_pods(view: &View, typed: &str) -> Vec<String> {
    let matcher = Matcher::new(typed);
    let mut best: [[Vec<&str>; 2]; SUBSEQUENCE as usize + 1] = Default::default();
    // The worst rank that can still be offered, for unassigned and for assigned pods.
    let mut worst = [SUBSEQUENCE; 2];
    for pod in view.pod_names.with_letters(&matcher.lower) {
        let assigned = usize::from(pod.is_assigned);
        let Some(rank) = matcher.rank_up_to(pod.full, worst[assigned]) else { continue };
        let equal = &mut best[rank as usize][assigned];
        equal.push(pod.full);
        if equal.len() == MAX_COMPLETIONS {
            let better = rank.saturating_sub(1);
            worst = [worst[0].min(if pod.is_assigned { rank } else { better }), worst[1].min(better)];
        }
    }
    best.into_iter().flatten().flatten().take(MAX_COMPLETIONS).map(str::to_owned).collect()
}

/// Returns the next word of each line that starts with the words `previous`.
fn next_words(lines: impl Iterator<Item = String>, previous: &[&str]) -> Vec<String> {
    let next = |line: String| {
        Some((*line.split(' ').collect::<Vec<_>>().strip_prefix(previous)?.first()?).to_owned())
    };
    let mut words: Vec<String> = lines.filter_map(next).collect();
    words.dedup();
    words
}

/// Returns the words that can continue a condition: a field, a comparison, a value of the field or a logical
/// operator.
fn condition_words(previous: &[&str], typed: &str, cx: &CommandCx<'_>) -> Vec<String> {
    const COMPARISONS: [&str; 8] = ["==", "!=", "~", "!~", "<", "<=", ">", ">="];
    let fields = || Field::ALL.iter().map(|field| field.name());

    let words: Vec<&str> = match previous {
        [.., field, operator] if COMPARISONS.contains(operator) => match *field {
            "plugin" => return analysis::plugin_names(&cx.view.scheduler),
            "pod" | "victim" => return best_pods(&cx.view.scheduler, typed),
            "node" | "chosen" | "last" | "nominated" => return node_names(&cx.view.scheduler),
            "point" => Phase::ALL.map(Phase::as_str).into(),
            "code" => glossary::ENTRIES
                .iter()
                .filter(|entry| entry.kind == TermKind::Code)
                .map(|entry| entry.term)
                .collect(),
            _ => Vec::new(),
        },
        ["after"] => Vec::new(),
        [.., operator, _] if COMPARISONS.contains(operator) => vec!["&&", "||"],
        [.., last] if fields().any(|field| field == *last) || last.ends_with(')') => COMPARISONS.into(),
        _ => fields().collect(),
    };

    words.into_iter().map(str::to_owned).collect()
}

/// Lists the directory of a partially typed path. Returns an empty list if the directory does not exist.
fn paths(typed: &str) -> Vec<String> {
    let directory = typed.trim_end_matches(|c| !std::path::is_separator(c));
    let entries = std::fs::read_dir(typed_path(if directory.is_empty() { "." } else { directory }))
        .into_iter()
        .flatten()
        .flatten();
    let path = |entry: std::fs::DirEntry| {
        format!(
            "{directory}{}{}",
            entry.file_name().to_string_lossy(),
            if entry.path().is_dir() { "/" } else { "" }
        )
    };
    let mut paths: Vec<String> = entries.map(path).collect();
    paths.sort();
    paths
}

/// The rank of a prefix match.
const PREFIX: u32 = 1;
/// The rank of a substring match.
const SUBSTRING: u32 = 2;
/// The rank of a subsequence match.
const SUBSEQUENCE: u32 = 3;

/// Ranks how well `typed` matches a name, lower being better: exact, prefix, substring, subsequence. Returns
/// `None` if it does not match.
fn rank(name: &str, typed: &str) -> Option<u32> {
    Matcher::new(typed).rank(name)
}

/// The typed text, prepared for matching against many names.
struct Matcher {
    lower: String,
    finder: Finder<'static>,
}

impl Matcher {
    fn new(typed: &str) -> Self {
        let lower = typed.to_lowercase();
        Self { finder: Finder::new(&lower).into_owned(), lower }
    }

    fn rank(&self, name: &str) -> Option<u32> {
        self.rank_up_to(name, SUBSEQUENCE)
    }

    /// Returns the rank, or `None` if it is worse than `worst`. Worse ranks are more expensive to check.
    fn rank_up_to(&self, name: &str, worst: u32) -> Option<u32> {
        if self.lower.is_empty() {
            return (worst >= PREFIX).then_some(PREFIX);
        }
        let name = lower_case(name);
        let rank = match name.strip_prefix(&self.lower) {
            Some("") => 0,
            Some(_) => PREFIX,
            None if worst >= SUBSTRING && self.finder.find(name.as_bytes()).is_some() => SUBSTRING,
            None if worst >= SUBSEQUENCE && contains_subsequence(&name, &self.lower) => SUBSEQUENCE,
            None => return None,
        };
        (rank <= worst).then_some(rank)
    }
}

/// Returns whether `word` is a subsequence of `name`. `word` must be lowercase; ASCII letters in `name` may
/// be in either case.
pub(crate) fn contains_subsequence(name: &str, word: &str) -> bool {
    if !word.is_ascii() {
        let mut letters = name.chars();
        return word.chars().all(|expected| letters.any(|letter| letter.to_ascii_lowercase() == expected));
    }
    let rest = word.bytes().try_fold(name.as_bytes(), |rest, expected| match rest {
        [next, rest @ ..] if *next == expected => Some(rest),
        _ => rest.get(memchr2(expected, expected.to_ascii_uppercase(), rest)? + 1..),
    });
    rest.is_some()
}

/// Returns whether `typed` is a part of the candidate's name, and has no meaning of its own.
pub(crate) fn is_partial_name(typed: &str, candidate: &CompletionItem) -> bool {
    resolve_alias(typed).is_none()
        && ResourceKind::parse(typed).is_none()
        && rank(&candidate.line, typed).is_some_and(|rank| rank < SUBSEQUENCE)
}

/// Lowercases a string, without allocating if it is already lowercase, as object names are.
fn lower_case(text: &str) -> Cow<'_, str> {
    // A loop without an early exit can be vectorized.
    if text
        .bytes()
        .fold(false, |may_have_upper, byte| may_have_upper | byte.is_ascii_uppercase() | !byte.is_ascii())
    {
        text.to_lowercase().into()
    } else {
        text.into()
    }
}
