//! The commands that change the cluster, and `:whatif`. Both have the syntax of `schedscope whatif`.
//!
//! The console adds what the user left out: the selected object, and the namespace of a name that is unique.

use schedscope_api::NamespacedName;
use schedscope_api::summary::counted;
use schedscope_sandbox::edit::parse::{EditParseError, ParsedChanges, parse_command, starts_with_node};
use schedscope_sandbox::edit::{DrainMode, Edit};
use schedscope_session::{AnalysisCommand, SessionCommand, WhatIfRequest, WhatIfView, what_if_files};

use super::error::CommandLineError;
use super::invocation::{Invocation, ParseResult, session, unique_or_default};
use super::parsed::{FileKind, ParsedCommand};
use super::requirement::shows_live_cluster;
use crate::event_loop::files::typed_path;
use crate::panes::Subject;

/// A command line with everything that the user left out.
struct Completed {
    words: Vec<String>,
    changes: ParsedChanges,
    /// The selected node, if it was added.
    added_node: Option<String>,
}

impl Completed {
    fn new(call: &Invocation<'_>, verb: &str, args: &[&str]) -> ParseResult<Self> {
        let mut words: Vec<String> = [verb].iter().chain(args).map(|word| with_home(word)).collect();
        let mut added_node = None;
        let lacks_node =
            starts_with_node(verb) && matches!(parse(&words), Err(EditParseError::Usage(of)) if of == verb);
        if verb == "delete" && args.is_empty() {
            words.push(selected_object(call)?);
        } else if lacks_node && (args.is_empty() || call.node_or_selected(&[]).is_ok()) {
            let node = call.node_or_selected(&[])?.to_string();
            words.insert(1, node.clone());
            added_node = Some(node);
        }

        let mut changes = parse(&words)?;
        // The parser has to assume `default`, which the user may also have meant.
        let names_default =
            words.iter().any(|word| word.split(['/', '=']).any(|it| matches!(it, "default" | "-ndefault")));
        if let [edit] = &changes.edits[..]
            && let Some(key) = unique_namesake(call, edit)
            && !names_default
        {
            words.extend(["-n".to_owned(), key.namespace.to_string()]);
            changes = parse(&words)?;
        }
        Ok(Self { words, changes, added_node })
    }

    fn what_if(&self) -> ParseResult {
        start_what_if(&self.words)
    }
}

fn start_what_if(words: &[String]) -> ParseResult {
    let text = words.join(" ");
    if !what_if_files(&text).is_empty() {
        return Ok(ParsedCommand::LoadFile(FileKind::WhatIf, text));
    }
    session(AnalysisCommand::WhatIf(WhatIfRequest::new(text)))
}

/// Expands a path in the home directory, as a shell does for `schedscope whatif`.
fn with_home(word: &str) -> String {
    if !word.trim_start_matches(['"', '\'']).starts_with("~/") {
        return word.to_owned();
    }

    let path = typed_path(word).display().to_string();
    shlex::try_quote(&path).map_or_else(|_| word.to_owned(), Into::into)
}

/// Parsing has no side effects, so files are read when the command is executed.
fn parse(words: &[String]) -> Result<ParsedChanges, EditParseError> {
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    parse_command(&words, None, DrainMode::Default, &|_| Ok(String::new()))
}

fn selected_object(call: &Invocation<'_>) -> ParseResult<String> {
    match (call.selected.and_then(Subject::pod), call.selected.and_then(Subject::node)) {
        (Some(pod), _) => Ok(format!("pod/{pod}")),
        (None, Some(node)) => Ok(format!("node/{node}")),
        (None, None) => Err(CommandLineError::NotSelected { kind: "pod or node" }),
    }
}

/// Returns the only object with the name that an edit looks for in `default`, if it is in another namespace.
fn unique_namesake(call: &Invocation<'_>, edit: &Edit) -> Option<NamespacedName> {
    let (key, found) = match edit {
        Edit::DeletePod(key) => (key, call.pod(&key.name)),
        Edit::DeleteWorkload { kind, key } => {
            let all = super::controllers::listed_workloads(call.view).into_iter();
            let namesakes = all.filter(|(it, other)| it == kind && other.name == key.name);
            (key, unique_or_default(&key.name, namesakes.map(|(_, other)| other)))
        }
        _ => return None,
    };
    (&*key.namespace == "default" && found != *key).then_some(found)
}

pub(super) fn what_if(call: &Invocation<'_>) -> ParseResult {
    match call.args {
        [] => Err(CommandLineError::MissingChange),
        [WhatIfView::AUDIT, ..] => {
            let words: Vec<String> = call.args.iter().map(|word| with_home(word)).collect();
            start_what_if(&words)
        }
        [verb, args @ ..] => Completed::new(call, verb, args)?.what_if(),
    }
}

pub(super) fn change(call: &Invocation<'_>) -> ParseResult {
    change_with(call, call.name, call.args)
}

/// Without flags, the rest of the line is a path, which may contain spaces.
pub(super) fn apply(call: &Invocation<'_>) -> ParseResult {
    if call.args.iter().any(|word| word.len() > 1 && word.starts_with('-')) {
        return change(call);
    }
    Ok(ParsedCommand::LoadFile(FileKind::Manifest, call.text()?))
}

/// Returns the command that makes a change. On a live cluster and with `--dry-run`, that is a what-if.
pub(super) fn change_with(call: &Invocation<'_>, verb: &str, args: &[&str]) -> ParseResult {
    if let ("add", ["pod" | "node", ..]) = (verb, args) {
        return Err(CommandLineError::Usage { command: "create", synopsis: "pod|node NAME [SETTING...]" });
    }

    let completed = Completed::new(call, verb, args)?;
    if shows_live_cluster(call.view) || completed.changes.is_dry_run {
        return completed.what_if();
    }

    let edits = &completed.changes.edits;
    let command = SessionCommand::Edit(match &edits[..] {
        [Edit::Apply { source, .. }] => {
            return Ok(ParsedCommand::LoadFile(FileKind::Manifest, source.clone()));
        }
        [edit] => edit.clone(),
        _ if edits.iter().any(|edit| matches!(edit, Edit::Apply { .. } | Edit::Configure { .. })) => {
            return Err(CommandLineError::FileAmongChanges);
        }
        _ => Edit::Batch { description: completed.words.join(" "), edits: edits.clone() },
    });

    Ok(match question(call, &completed)? {
        Some((prompt, detail)) => ParsedCommand::Confirm { prompt, detail, command },
        None => ParsedCommand::Session(command),
    })
}

/// Returns the confirmation prompt for a change and its details. There is one only if the change deletes an object,
/// ignores a flag, or applies to a node that the user did not name.
fn question(call: &Invocation<'_>, completed: &Completed) -> ParseResult<Option<(String, String)>> {
    let line = [&[call.name], call.args].concat().join(" ");
    let prompt = match &completed.added_node {
        Some(node) => format!("Run :{line} on node {node}?"),
        None => format!("Run :{line}?"),
    };

    let ParsedChanges { edits, ignored_flags, .. } = &completed.changes;
    for edit in edits {
        if let Some((object, detail)) = deletion(call, edit)? {
            return Ok(Some((if edits.len() == 1 { format!("Delete {object}?") } else { prompt }, detail)));
        }
    }

    let detail = match ignored_flags.first() {
        Some(flag) => format!("{flag}."),
        None if completed.added_node.is_some() => {
            "This changes only the simulation. Revert it with :undo.".to_owned()
        }
        None => return Ok(None),
    };
    Ok(Some((prompt, detail)))
}

/// Returns the object that an edit deletes, and what follows from that.
fn deletion(call: &Invocation<'_>, edit: &Edit) -> ParseResult<Option<(String, String)>> {
    let (kind, name, detail) = match edit {
        Edit::DeletePod(pod) if !call.view.scheduler.pods.contains_key(pod) => {
            return Err(CommandLineError::PodNotFound(pod.clone()));
        }
        Edit::DeletePod(pod) => (
            "pod",
            pod.to_string(),
            "A pod on a node terminates after its grace period. Revert it with :undo.".to_owned(),
        ),
        Edit::DeleteNode(name) => {
            let pods = counted(call.existing_node(name)?.pods().len(), "pod");
            ("node", name.to_string(), format!("This also deletes the {pods} on it. Revert it with :undo."))
        }
        Edit::DeleteWorkload { kind, key } => {
            (kind.as_str(), key.to_string(), "Its pods are also deleted.".to_owned())
        }
        Edit::Delete { kind, key } => {
            (kind.as_str(), key.to_string(), "A claim is not removed while scheduled pods use it.".to_owned())
        }
        _ => return Ok(None),
    };

    Ok(Some((format!("{} {name}", kind.to_lowercase()), detail)))
}
