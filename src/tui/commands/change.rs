//! The commands that change the cluster, and `:whatif`. Both have the syntax of `schedscope whatif`.

use schedscope_api::Kind;
use schedscope_api::summary::counted;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::edit::parse::ParsedChanges;
use schedscope_session::{AnalysisCommand, SessionCommand, WhatIfRequest, WhatIfView, what_if_files};

use super::change_words::{ChangeWords, with_home};
use super::error::CommandLineError;
use super::invocation::{Invocation, ParseResult, session};
use super::parsed::{FileKind, ParsedCommand};
use super::requirement::shows_live_cluster;

fn start_what_if(words: &[String]) -> ParseResult {
    let text = words.join(" ");
    if !what_if_files(&text).is_empty() {
        return Ok(ParsedCommand::LoadFile(FileKind::WhatIf, text));
    }
    session(AnalysisCommand::WhatIf(WhatIfRequest::new(text)))
}

pub(super) fn what_if(call: &Invocation<'_>) -> ParseResult {
    match call.args {
        [] => Err(CommandLineError::MissingChange),
        [WhatIfView::AUDIT, ..] => {
            let words: Vec<String> = call.args.iter().map(|word| with_home(word)).collect();
            start_what_if(&words)
        }
        [verb, args @ ..] => start_what_if(&ChangeWords::new(call, verb, args, true)?.words),
    }
}

pub(super) fn change(call: &Invocation<'_>) -> ParseResult {
    change_with(call, call.name, call.args)
}

/// Without flags, the rest of the line is a path, which may contain spaces.
pub(super) fn apply(call: &Invocation<'_>) -> ParseResult {
    if let ["-f" | "--filename", rest @ ..] = call.args {
        return apply(&Invocation { args: rest, ..*call });
    }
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

    let completed = ChangeWords::new(call, verb, args, false)?;
    if shows_live_cluster(call.view) || completed.changes.is_dry_run {
        return start_what_if(&completed.words);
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
        _ => Edit::Batch { description: completed.description.clone(), edits: edits.clone() },
    });

    Ok(match question(call, &completed)? {
        Some((prompt, detail)) => ParsedCommand::Confirm { prompt, detail, command },
        None => ParsedCommand::Session(command),
    })
}

/// Returns the confirmation prompt for a change and its details. There is one only if the change deletes an object,
/// ignores a flag, or applies to a node that the user did not name.
fn question(call: &Invocation<'_>, completed: &ChangeWords) -> ParseResult<Option<(String, String)>> {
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
        Edit::Delete { kind: kind @ (Kind::PersistentVolumeClaim | Kind::ResourceClaim), key } => {
            (kind.as_str(), key.to_string(), "A claim is not removed while scheduled pods use it.".to_owned())
        }
        Edit::Delete { kind, key } => (kind.as_str(), key.to_string(), "Revert it with :undo.".to_owned()),
        _ => return Ok(None),
    };

    Ok(Some((format!("{} {name}", kind.to_lowercase()), detail)))
}
