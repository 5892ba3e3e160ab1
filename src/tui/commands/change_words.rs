//! Completes the words of a change: adds the selected object, and writes each name out.
//!
//! The result has the syntax of `schedscope whatif`, so a what-if and a change get the same objects.

use schedscope_api::{NamespacedName, Str};
use schedscope_sandbox::edit::parse::{
    EditParseError, ParsedChanges, node_name, parse_command, starts_with_node, workload_kind,
};
use schedscope_sandbox::edit::{DrainMode, Edit, NodeSelection, WorkloadSelector};

use super::error::CommandLineError;
use super::invocation::{Invocation, ParseResult};
use super::node_group::NodeGroup;
use super::resolver::{Named, Resolver, Wanted};
use crate::event_loop::files::typed_path;

/// A command line with everything that the user left out.
pub(super) struct ChangeWords {
    pub words: Vec<String>,
    pub changes: ParsedChanges,
    /// The line, with a zone or a pool in place of its nodes.
    pub description: String,
    /// The selected node, if it was added.
    pub added_node: Option<Str>,
}

impl ChangeWords {
    pub fn new(call: &Invocation<'_>, verb: &str, args: &[&str], is_what_if: bool) -> ParseResult<Self> {
        let mut words: Vec<String> = [verb].iter().chain(args).map(|word| with_home(word)).collect();
        let is_harmless = is_what_if || args.iter().any(|word| word.starts_with("--dry-run"));
        let strict = if is_harmless { call.resolver() } else { call.resolver_to_destroy() };

        drop_kubectl_flag(&mut words);
        let added_node = add_node(call, &mut words)?;
        add_object(strict, &mut words)?;
        add_like(call.resolver(), &mut words);

        let edits = parse(&words)?.edits;
        let mut line = Line { words, has_one_change: edits.len() == 1, description: None };
        for edit in &edits {
            line.write_out(edit, if is_destructive(edit) { strict } else { call.resolver() })?;
        }

        let Line { words, description, .. } = line;
        let description = description.unwrap_or_else(|| words.join(" "));
        Ok(Self { changes: parse(&words)?, words, description, added_node })
    }
}

/// Expands a path in the home directory, as a shell does for `schedscope whatif`.
pub(super) fn with_home(word: &str) -> String {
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

/// Returns whether an edit can delete or evict pods.
fn is_destructive(edit: &Edit) -> bool {
    match edit {
        Edit::Taint { taint, .. } => taint.ends_with(":NoExecute"),
        Edit::Cordon(_)
        | Edit::Uncordon(_)
        | Edit::Label { .. }
        | Edit::NodeUp(_)
        | Edit::AddNodes { .. } => false,
        _ => true,
    }
}

/// Removes a flag of kubectl whose value is the first argument here: a file, or `KEY=VALUE` for the nodes with that label.
fn drop_kubectl_flag(words: &mut Vec<String>) {
    let [verb, flag, value, ..] = words.as_slice() else { return };
    let is_one_label = value.matches('=').count() == 1 && !value.contains([',', '!', ' ']);
    let is_redundant = match (verb.as_str(), flag.as_str()) {
        ("apply", "-f" | "--filename") => true,
        ("cordon" | "uncordon" | "taint" | "label", "-l" | "--selector") => is_one_label,
        _ => false,
    };
    if is_redundant {
        words.remove(1);
    }
}

/// Adds the selected node to a change that lacks one, and returns it.
fn add_node(call: &Invocation<'_>, words: &mut Vec<String>) -> ParseResult<Option<Str>> {
    let verb = &words[0];
    let lacks_node =
        starts_with_node(verb) && matches!(parse(words), Err(EditParseError::Usage(of)) if of == *verb);
    let selected = call.selected_node();
    // With other arguments, the usage says more than that no node is selected.
    if !lacks_node || words.len() > 1 && selected.is_err() {
        return Ok(None);
    }

    let node = selected?;
    words.insert(1, node.to_string());
    Ok(Some(node))
}

/// Adds the selected object to `delete`, `scale` or `rollout restart`, or the kind to a name that lacks it.
fn add_object(resolver: Resolver<'_>, words: &mut Vec<String>) -> ParseResult<()> {
    let (at, wanted) = match words.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["delete", ..] => (1, Wanted::ANY),
        ["scale", ..] => (1, &[Wanted::Workload(None)][..]),
        ["rollout", "restart", ..] => (2, &[Wanted::Workload(None)][..]),
        _ => return Ok(()),
    };
    if parse(words).is_ok() {
        return Ok(());
    }

    let is_name = |word: &&String| !word.starts_with('-') && word.parse::<usize>().is_err();
    match words.get(at).filter(is_name) {
        Some(word) if Wanted::of_kind(word).is_some() => {}
        Some(word) => {
            if let Some(named) = resolver.find(word, wanted)? {
                words[at] = named.with_kind();
            }
        }
        None if wanted == Wanted::ANY => {
            let selected = resolver.selected.and_then(Named::of_subject);
            words.insert(at, selected.ok_or(CommandLineError::NotSelected { kind: "object" })?.with_kind());
        }
        None => {
            let workload =
                resolver.selected_workload().ok_or(CommandLineError::NotSelected { kind: "workload" })?;
            words.insert(at, format!("{}/{}", workload.kind.to_lowercase(), workload.key));
        }
    }
    Ok(())
}

/// Completes `add [N] [node] [like] NAME` for the whole name of a node or a pool. Any other word after `add` is a file.
fn add_like(resolver: Resolver<'_>, words: &mut Vec<String>) {
    let [verb, between @ .., name] = words.as_slice() else { return };
    let count = between.iter().find(|word| word.parse::<usize>().is_ok());
    let is_filler = |word: &String| Some(word) == count || matches!(word.as_str(), "node" | "nodes" | "like");
    if verb != "add" || !between.iter().all(is_filler) {
        return;
    }

    let resolver = Resolver { is_strict: between.is_empty(), ..resolver };
    if let Ok(Some(_)) = resolver.find(name, &[Wanted::Node, Wanted::Group]) {
        *words = ["add", count.map_or("1", String::as_str), "like", name].map(str::to_owned).into();
    }
}

/// The words of a line, while its names are written out.
struct Line {
    words: Vec<String>,
    has_one_change: bool,
    description: Option<String>,
}

impl Line {
    fn write_out(&mut self, edit: &Edit, resolver: Resolver<'_>) -> ParseResult<()> {
        match edit {
            Edit::Drain { nodes, .. }
            | Edit::Upgrade { nodes, .. }
            | Edit::RemoveNode(nodes)
            | Edit::NodeDown(nodes) => {
                let NodeSelection::Names(names) = nodes else { return Ok(()) };
                names.iter().try_for_each(|name| self.nodes(name, names.len() == 1, resolver))
            }
            Edit::Cordon(node)
            | Edit::Uncordon(node)
            | Edit::NodeUp(node)
            | Edit::Taint { node, .. }
            | Edit::Label { node, .. } => self.each_node(node, resolver),
            // Any node of a pool will do as a template.
            Edit::AddNodes { like, .. } => {
                match resolver.find(like, &[Wanted::Node, Wanted::Group])? {
                    Some(Named::Group(group)) => self.replace_node(like, strings(&group.nodes[..1])),
                    Some(node) => self.replace_node(like, vec![node.to_string()]),
                    None => {}
                }
                Ok(())
            }
            Edit::DeleteNode(name) => self.object(None, name, Wanted::Node, resolver),
            Edit::DeletePod(key) => self.deleted(key, Wanted::Pod, resolver),
            Edit::DeleteWorkload { kind, key } => self.deleted(key, Wanted::Workload(Some(*kind)), resolver),
            Edit::Delete { kind, key } => self.deleted(key, Wanted::Object(*kind), resolver),
            Edit::Scale { workload, .. } | Edit::RestartWorkload(workload) => match workload {
                WorkloadSelector::Owner { namespace, kind, name } if let Some(kind) = workload_kind(kind) => {
                    self.object(namespace.as_deref(), name, Wanted::Workload(Some(kind)), resolver)
                }
                _ => Ok(()),
            },
            _ => Ok(()),
        }
    }

    /// Writes out an argument of a change that takes several nodes.
    fn nodes(&mut self, typed: &str, is_alone: bool, resolver: Resolver<'_>) -> ParseResult<()> {
        match resolver.find(typed, &[Wanted::Node, Wanted::Group])? {
            Some(Named::Group(group)) => match group.selector(&resolver.view.scheduler) {
                Some(selector) if is_alone => self.replace_node(typed, vec!["-l".to_owned(), selector]),
                _ => self.replace_node(typed, strings(&group.nodes)),
            },
            Some(node) => self.replace_node(typed, vec![node.to_string()]),
            None => {}
        }
        Ok(())
    }

    /// Writes out the argument of a change that takes one node. For a group, the change is repeated.
    fn each_node(&mut self, typed: &str, resolver: Resolver<'_>) -> ParseResult<()> {
        let wanted = if self.has_one_change { &[Wanted::Node, Wanted::Group][..] } else { &[Wanted::Node] };
        match resolver.find(typed, wanted)? {
            Some(Named::Group(group)) => self.repeat_for(typed, &group),
            Some(node) => self.replace_node(typed, vec![node.to_string()]),
            None => {}
        }
        Ok(())
    }

    fn repeat_for(&mut self, typed: &str, group: &NodeGroup) {
        let (flags, change): (Vec<String>, Vec<String>) =
            self.words.drain(..).partition(|word| word.starts_with("--"));
        let at = node_position(&change, typed);
        let with = |node: &str| {
            let mut words = change.clone();
            at.into_iter().for_each(|at| node.clone_into(&mut words[at]));
            words
        };

        self.description = Some(with(&format!("{} {}", group.kind, group.name)).join(" "));
        self.words = group.nodes.iter().flat_map(|node| with(node)).chain(flags).collect();
    }

    fn replace_node(&mut self, typed: &str, words: Vec<String>) {
        if words != [typed]
            && let Some(at) = node_position(&self.words, typed)
        {
            self.words.splice(at..=at, words);
        }
    }

    /// The parser has to assume the namespace `default`, which the user may not have meant.
    fn deleted(&mut self, key: &NamespacedName, wanted: Wanted, resolver: Resolver<'_>) -> ParseResult<()> {
        let names_default = self
            .words
            .iter()
            .any(|word| word.split(['/', '=']).any(|it| matches!(it, "default" | "-ndefault")));
        let is_given = !key.namespace.is_empty() && (names_default || &*key.namespace != "default");
        self.object(is_given.then_some(&*key.namespace), &key.name, wanted, resolver)
    }

    fn object(
        &mut self,
        namespace: Option<&str>,
        name: &str,
        wanted: Wanted,
        resolver: Resolver<'_>,
    ) -> ParseResult<()> {
        let typed = namespace.map_or_else(|| name.to_owned(), |namespace| format!("{namespace}/{name}"));
        let Some(found) = resolver.find(&typed, &[wanted])? else { return Ok(()) };

        // The name can also be the value of `-n`.
        let words = &self.words;
        let is_name = |at: &usize| {
            words[*at].rsplit('/').next() == Some(name) && !matches!(&*words[at - 1], "-n" | "--namespace")
        };
        if let Some(at) = (1..words.len()).rfind(is_name) {
            let word = &mut self.words[at];
            let kind = word.strip_suffix(&typed).or_else(|| word.strip_suffix(name)).unwrap_or_default();
            *word = format!("{kind}{}", found.key());
        }
        Ok(())
    }
}

/// Returns the position of a node's name. A node can have the name of the verb before it.
fn node_position(words: &[String], typed: &str) -> Option<usize> {
    words.iter().skip(1).position(|word| node_name(word) == typed).map(|at| at + 1)
}

fn strings(names: &[Str]) -> Vec<String> {
    names.iter().map(ToString::to_string).collect()
}
