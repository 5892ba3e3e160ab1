//! The commands of the `:` command line.
//!
//! The table in this file has the commands that take arguments; the others are [`Action`]s. It drives the
//! parser, the palette and completion. Parsing has no side effects: it returns a [`ParsedCommand`], which the
//! shell executes.

use schedscope_sandbox::edit::parse::FORMS;
use schedscope_session::SessionCommand;

use crate::action::Action;
use crate::help;
use crate::resource_list::ResourceKind;
use crate::suggest::nearest;

mod analysis;
mod breakpoints;
mod change;
mod change_words;
mod complete;
mod console;
mod controllers;
mod edit;
mod editor;
mod error;
mod fault;
mod history;
mod invocation;
mod live;
pub(crate) mod manifest;
mod namespace_flag;
mod node_group;
mod parsed;
mod requirement;
mod resolver;
mod rule;
mod save;
#[cfg(test)]
mod tests;
mod typed_name;

pub(crate) use analysis::score_plugin_names;
#[cfg(test)]
pub(crate) use complete::command_names;
pub(crate) use complete::{CompletionItem, MAX_COMPLETIONS, complete, contains_subsequence, is_partial_name};
pub use error::{CommandLineError, DurationError};
pub use history::parse_duration;
pub use invocation::CommandCx;
use invocation::{Invocation, ParseResult};
pub use manifest::ManifestError;
pub use parsed::{FileKind, LessonCommand, ParsedCommand, Setting};
pub(crate) use requirement::{ConsoleFeatures, Requirement, shows_live_cluster};
pub(crate) use rule::{EXAMPLES as RULE_EXAMPLES, report as rule_report};

/// The type of an argument, for completion.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Arg {
    /// The words of the synopsis that are not placeholders.
    Word,
    Pod,
    Node,
    Kind,
    Resource,
    Editable,
    Speed,
    Taint,
    Label,
    NodeLabel,
    Duration,
    Branch,
    PodSetting,
    NodeSetting,
    Term,
    WaitingPod,
    HeldPod,
    Plugin,
    ScorePlugin,
    Workload,
    Condition,
    File,
    Weight,
    Rule,
    RulePoint,
    RuleField,
    Marker,
    Change,
    Fault,
    Setting,
    Pane,
    PaneAction,
}

/// A row of the command table.
#[derive(Debug)]
pub struct CommandInfo {
    /// The command's name.
    pub name: &'static str,
    /// The command of which this one is a form, such as `set` for `weight`. The palette lists only the parent, and
    /// the user can omit it.
    pub parent: Option<&'static str>,
    /// The argument synopsis. Arguments in brackets are optional.
    pub arguments: &'static str,
    /// The description, in the imperative and without a final period.
    pub description: &'static str,
    requirement: Option<Requirement>,
    completions: &'static [Arg],
    parse: fn(&Invocation<'_>) -> ParseResult,
}

impl CommandInfo {
    /// Returns the command with this name.
    pub fn find(name: &str) -> Option<&'static Self> {
        COMMANDS.iter().find(|info| info.name == name)
    }

    /// Returns the command or the form that a line starts with, and the rest of the line.
    pub(crate) fn of_line(line: &str) -> Option<(&'static Self, &str)> {
        let line = without_parent(line).trim_start();
        let (name, rest) = line.split_at(line.find(char::is_whitespace).unwrap_or(line.len()));
        Some((Self::find(completed_name(name))?, rest))
    }

    /// Returns the name after that of the parent.
    pub fn full_name(&self) -> String {
        self.parent.map_or_else(|| self.name.to_owned(), |parent| format!("{parent} {}", self.name))
    }
}

/// Builds the command table from rows of name, parent, synopsis, argument types, requirement, description and parser.
macro_rules! commands {
    ($(
        $name:literal $(of $parent:literal)? $arguments:literal [$($arg:ident)*] $(if $requirement:ident)? $description:literal
        => $parse:expr;
    )+) => {
        &[$(CommandInfo {
            name: $name,
            parent: commands!(@parent $($parent)?),
            arguments: $arguments,
            description: $description,
            requirement: commands!(@requirement $($requirement)?),
            completions: &[$(Arg::$arg),*],
            parse: $parse,
        },)+]
    };
    (@parent) => { None };
    (@parent $parent:literal) => { Some($parent) };
    (@requirement) => { None };
    (@requirement $requirement:ident) => { Some(Requirement::$requirement) };
}

/// Every command, in the order of the palette.
pub const COMMANDS: &[CommandInfo] = commands! {
    "explain" "[NAME [NODE]]" [Pod Node] "Explain why a pod or a workload is Pending, or on its nodes" => analysis::explain;
    "fix" "[NAME | apply N]" [Pod] "Find fixes for a pod or a workload, or apply one" => analysis::fix;
    "capacity" "[NAME] [preempt]" [Pod] "Count how many more replicas of a pod fit" => analysis::capacity;
    "whatif" "drain [NODE] | audit | ..." [Change] "Simulate a change to the cluster"
        => change::what_if;
    "describe" "[KIND/NAME]" [Kind] "Describe an object, a plugin or a profile" => analysis::describe;
    "find" "[TEXT]" [] "Find a pod, node or plugin by part of its name" => console::find;
    "get" "KIND [NAMESPACE]" [Resource] "List pods, deploy, sts, pdb, events, ns and more" => console::list;
    "show" "VIEW|PANE|input" [Pane] "Show a view, a pane or the input's warnings" => console::show;
    "run" "[to CONDITION | outcome | placement]" [Word] "Run continuously, or until something happens"
        => history::run;
    "cycle" "[POD | pick [NODE] | abort]" [Word Node]
        "Run the next cycle or that of a pod, pick the node of a paused one, or abort it" => edit::cycle;
    "back" "[phase | cycle | to CONDITION]" [Word] "Step back, or rewind until a condition is true"
        => history::back;
    "goto" "[POSITION]" [Marker] "Go to start, end, a cycle, a time, 50%, a marker or the selection's cycle" => history::goto;
    "next" of "goto" "[marker | failure | preemption | pod | TEXT]" [Word] "Search forward in the history" => history::next;
    "previous" of "goto" "[marker | failure | preemption | pod | change | TEXT]" [Word] "Search backward in the history"
        => history::previous;
    "speed" of "set" "N|max" [Speed] if Sandbox "Run at N times wall-clock speed" => history::speed;
    "advance" "[DURATION]" [Duration] if Sandbox "Advance simulated time, by default to the next timer"
        => history::advance;
    "break" "[[once | after N] CONDITION | here | enable N | disable N | delete N]" []
        "Break on a condition, or list the breakpoints" => breakpoints::set;
    "watch" "VALUE|CONDITION" [] "Show a value as it changes, such as chosen" => breakpoints::watch;
    "branch" "[N]" [Branch] if Branches "List the branches and changes, or go to a branch" => history::branch;
    "compare" of "branch" "[A B]" [Branch Branch] "Show what your last changes did, or how two branches differ"
        => history::compare;
    "undo" of "branch" "[N]" [] "Undo the last change, or switch change N off and run the rest again" => |call| history::undo(call, false);
    "redo" of "branch" "[N]" [] "Redo the change that was undone, or switch change N on" => |call| history::undo(call, true);
    "mark" "NAME | --note TEXT" [] "Add a marker or a note at this position" => history::mark;
    "record" "[FILE|stop]" [File] "Start or stop recording, or save the past" => save::record;
    "save-last" of "record" "[FILE] [--redact]" [File] "Save the session with its branches and notes (.rec), or the cluster (.yaml)" => save::save_last;
    "export" "[FILE] [--redact] [--from POSITION] [--to POSITION]" [File] "Save the session (.html, .md, .cast) or screen (.svg)" => save::export;
    "edit" "[KIND/NAME | config | workload [POD]]" [Editable] "Edit in $EDITOR, and retry on a new branch"
        => editor::edit;
    "create" "pod | node NAME [cpu=.. memory=..]" [Word] if Sandbox
        "Add a pod (also priority=, count=, label:K=V, select:K=V) or a node (also pods=, zone=, label:K=V)"
        => edit::create;
    "apply" "FILE" [File] if Sandbox "Create or update the objects of a manifest" => change::apply;
    "delete" "[KIND/NAME]" [Kind] if Sandbox "Delete an object, after confirmation" => change::change;
    "node" "[cordon | uncordon | drain | taint | label]" [] "Show the nodes, or change one" => console::nodes;
    "cordon" of "node" "[NODE]" [Node] "Mark a node as unschedulable" => change::change;
    "uncordon" of "node" "[NODE]" [Node] "Mark a node as schedulable" => change::change;
    "drain" of "node" "[NODE] [--force]" [Node] "Cordon a node and evict its pods" => change::change;
    "taint" of "node" "[NODE] KEY=VALUE:EFFECT" [Node Taint] "Taint a node; KEY:EFFECT- removes a taint" => change::change;
    "label" of "node" "[NODE] KEY=VALUE" [Node Label] "Label a node; KEY- removes a label" => change::change;
    "scale" "[KIND/NAME] N" [Workload] if Controllers "Scale a workload" => change::change;
    "rollout" "restart [KIND/NAME]" [Word Workload] if Controllers "Restart all pods of a workload"
        => change::change;
    "controllers" of "set" "[NAME] on | off" [Word] if Sandbox "Enable or disable the simulated controllers"
        => controllers::controllers;
    "fault" "[bind fail | down NODE | clear | ...]" [Fault] if Sandbox "Inject a fault, or list the faults"
        => fault::fault;
    "weight" of "set" "[[PLUGIN] N]" [ScorePlugin Weight] if Sandbox "Change the weight of a Score plugin, or list those that move the pod" => edit::weight;
    "rule" "[POINT NAME CEL | delete NAME]" [RulePoint Rule] if Sandbox
        "Add a plugin written in CEL, or list the rules" => rule::rule;
    "config" of "set" "FILE" [File] if Sandbox "Restart with another configuration; :edit config can disable a plugin"
        => |call| Ok(ParsedCommand::LoadFile(FileKind::Config, call.text()?));
    "permit" "allow | reject [POD]" [Word WaitingPod] if WaitingPods "Allow or reject a pod that waits at Permit"
        => edit::permit;
    "arm" "[anyway]" [] if Live "Enable writes to the cluster, after confirmation" => live::arm;
    "disarm" "" [] if Live "Disable writes, after holding a waiting eviction" => live::disarm;
    "login" "" [] if Live "Run the kubeconfig's credential plugin on the terminal, to log in again" => live::login;
    "confirm" "[on | off | spare [POD] | hold | release [POD]]" [Word HeldPod] if Live
        "Review or refuse the waiting plan, ask before each decision, or list and release protected pods" => live::confirm;
    "control" "take | release" [Word] if SharedSession "Take or release control of a shared session"
        => live::control;
    "answer" of "lesson" "[ANSWER]" [] if Lesson "Answer the lesson's question, or continue" => console::answer;
    "lesson" "[hint | reveal | next | previous | restart | list | N]" [Word]
        "Open a lesson, or show its hint or its answer" => console::lesson;
    "group" of "set" "[LABEL [LABEL]]" [NodeLabel NodeLabel] "Group the map by node labels, or by pool and zone"
        => console::group;
    "pane" "fold|unfold|follow|copy|..." [PaneAction] "Act on the focused pane" => console::pane;
    "set" "SETTING VALUE" [Setting Setting] "Set the theme, the speed, a weight and more" => console::set;
    "help" "[WORD]" [Term] "Show the keys, or search the commands and terms" => console::help;
};

/// Returns the command line that an alias stands for. The resource names are those of k9s.
fn resolve_alias(alias: &str) -> Option<&'static str> {
    Some(match alias {
        "s" | "step" => "phase",
        "n" => "cycle",
        "q" | "q!" | "exit" => "quit",
        "h" => "help",
        "nodes" | "no" => "node",
        "breakpoints" => "break",
        "learn" => "lesson",
        "save" => "save-last",
        _ => return None,
    })
}

/// Returns the command that implements an action, if any.
pub fn implementation(action: Action) -> Option<&'static CommandInfo> {
    CommandInfo::find(action.name().split(' ').next()?)
}

/// A command line whose name has been looked up.
enum Resolved<'a> {
    Command(&'static CommandInfo, Vec<&'a str>),
    /// A change that only `:whatif` lists, with its verb.
    Change(&'static str, Vec<&'a str>),
    Action(Action),
}

/// Returns a command line from the name of its form on, if it starts with that form's parent.
fn without_parent(line: &str) -> &str {
    let Some((first, rest)) = line.trim_start().split_once(char::is_whitespace) else { return line };
    let form = rest.split_whitespace().next().and_then(CommandInfo::find);
    if form.is_some_and(|form| form.parent == Some(first)) { rest.trim_start() } else { line }
}

/// Returns the only command that starts with `typed`, unless `typed` already means something.
fn completed_name(typed: &str) -> &str {
    if Action::parse(typed).is_some() || change_verb(typed).is_some() || matches!(typed, "ctx" | "replay") {
        return typed;
    }

    let actions = Action::TABLE.iter().filter(|info| info.action.is_runnable()).map(|info| info.name);
    let names =
        COMMANDS.iter().map(|info| info.name).chain(actions).filter_map(|name| name.split(' ').next());
    let mut matches = names.filter(|name| name.starts_with(typed));
    match matches.next() {
        Some(first) if matches.all(|name| name == first) => first,
        _ => typed,
    }
}

fn resolve(line: &str) -> Result<Resolved<'_>, CommandLineError> {
    let mut words = schedscope_sandbox::edit::command_words(without_parent(line)).into_iter();
    let typed = words.next().ok_or(CommandLineError::Empty)?;

    // A resource kind on its own is short for `get KIND`.
    if ResourceKind::parse(typed).is_some()
        && let Some(get) = CommandInfo::find("get")
    {
        return Ok(Resolved::Command(get, [typed].into_iter().chain(words).collect()));
    }

    let mut head = resolve_alias(typed).unwrap_or(typed).split(' ');
    let name = completed_name(head.next().unwrap_or(typed));
    let args: Vec<&str> = head.chain(words).collect();

    match (CommandInfo::find(name), Action::parse(name).filter(|action| action.is_runnable())) {
        (Some(info), _) if args.is_empty() || !info.arguments.is_empty() => Ok(Resolved::Command(info, args)),
        (None, Some(action)) if args.is_empty() => Ok(Resolved::Action(action)),
        (None, _) if let Some(verb) = change_verb(name) => Ok(Resolved::Change(verb, args)),
        (None, None) if matches!(name, "ctx" | "context" | "contexts") => Err(CommandLineError::FixedContext),
        (None, None) if name == "replay" => Err(CommandLineError::FixedSource),
        (None, None) => {
            let actions = Action::TABLE.iter().filter(|info| info.action.is_runnable());
            let names = COMMANDS
                .iter()
                .map(|info| info.name)
                .chain(ResourceKind::names())
                .chain(actions.map(|info| info.name));
            // A word of the help is no typo, however close it is to a command.
            let by_meaning = help::command_for(name).map(|usage| format!("; did you mean :{usage}?"));
            let hint = by_meaning.unwrap_or_else(|| nearest(name, names));
            Err(CommandLineError::UnknownCommand { name: name.to_owned(), hint })
        }
        _ => Err(CommandLineError::UnexpectedArguments { command: name.to_owned() }),
    }
}

/// Returns whether the only result of a command line is a list in a pane.
pub(crate) fn is_list(line: &str) -> bool {
    matches!(resolve(line), Ok(Resolved::Command(info, args)) if info.name == "get" || info.name == "node" && args.is_empty())
}

fn change_verb(word: &str) -> Option<&'static str> {
    FORMS.iter().filter_map(|(form, _)| form.split(' ').next()).find(|verb| *verb == word)
}

/// Checks the part of a command line that does not depend on a session.
///
/// # Errors
/// Returns an error if the command is unknown, or has arguments although it takes none.
pub(crate) fn check_name(line: &str) -> Result<(), CommandLineError> {
    resolve(line).map(drop)
}

/// Parses a command line: a command of [`COMMANDS`] with its arguments, or the name of an [`Action`].
///
/// # Errors
/// Returns an error if the command is unknown, its arguments are invalid, or it does not apply to the session.
pub fn parse(line: &str, cx: &CommandCx<'_>) -> Result<ParsedCommand, CommandLineError> {
    // As in Vim, this quits without a question.
    if line.trim() == "q!" {
        return Ok(ParsedCommand::Session(SessionCommand::Quit));
    }

    let CommandCx { view, selected, pod, is_script, .. } = *cx;
    let call = |name, synopsis, args| Invocation { name, synopsis, args, view, selected, pod, is_script };
    match &resolve(line)? {
        Resolved::Action(action) => Ok(ParsedCommand::Action(*action)),
        Resolved::Command(info, args) => {
            let folded = namespace_flag::fold(info.name, args);
            let folded: Option<Vec<&str>> = folded.as_ref().map(|it| it.iter().map(String::as_str).collect());
            let args = folded.as_deref().unwrap_or(args);
            (info.parse)(&Invocation { args, ..call(info.name, info.arguments, &[]) })
        }
        Resolved::Change(name, args) => change::change(&call(name, "", args)),
    }
}
