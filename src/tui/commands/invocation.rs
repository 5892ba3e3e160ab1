//! The input of a command's parser, and the argument conventions that commands share.

use std::str::FromStr;

use schedscope_api::{Kind, NamespacedName, Str};
use schedscope_sandbox::edit::parse::kind_named;
use schedscope_scheduler::framework::NodeInfo;
use schedscope_session::{SessionCommand, SessionView};

use super::error::CommandLineError;
use super::parsed::ParsedCommand;
use crate::panes::Subject;
use crate::suggest::nearest;
use crate::theme::library::Themes;

pub(super) type ParseResult<T = ParsedCommand> = Result<T, CommandLineError>;

/// The context for parsing and completion: the selection for omitted arguments, and the available names.
#[derive(Clone, Copy)]
pub struct CommandCx<'a> {
    /// The latest view.
    pub view: &'a SessionView,
    /// The current selection.
    pub selected: Option<&'a Subject>,
    /// The pod that the focused pane is about, which analyses apply to.
    pub pod: Option<&'a NamespacedName>,
    /// The available themes.
    pub themes: &'a Themes,
}

pub(super) struct Invocation<'a> {
    pub(super) name: &'static str,
    pub(super) synopsis: &'static str,
    pub(super) args: &'a [&'a str],
    pub(super) view: &'a SessionView,
    pub(super) selected: Option<&'a Subject>,
    pub(super) pod: Option<&'a NamespacedName>,
}

impl Invocation<'_> {
    pub(super) const fn usage(&self) -> CommandLineError {
        self.usage_with(self.synopsis)
    }

    /// Returns a usage error with a longer synopsis than that of the command table.
    pub(super) const fn usage_with(&self, synopsis: &'static str) -> CommandLineError {
        CommandLineError::Usage { command: self.name, synopsis }
    }

    pub(super) const fn single(&self) -> ParseResult<&str> {
        match self.args {
            [argument] => Ok(argument),
            _ => Err(self.usage()),
        }
    }

    /// Returns all arguments as one text, such as a file name with spaces.
    pub(super) fn optional_text(&self) -> Option<String> {
        (!self.args.is_empty()).then(|| self.args.join(" "))
    }

    pub(super) fn text(&self) -> ParseResult<String> {
        self.optional_text().ok_or_else(|| self.usage())
    }

    pub(super) fn selected_pod(&self) -> ParseResult<NamespacedName> {
        self.pod.cloned().ok_or(CommandLineError::NotSelected { kind: "pod" })
    }

    /// Resolves a pod name, which may lack its namespace.
    pub(super) fn pod(&self, name: &str) -> NamespacedName {
        if name.contains('/') {
            return namespaced_name(name);
        }
        let pods = self.view.scheduler.pod_names.with_letters(name);
        let mut keys: Vec<_> = pods.filter(|pod| pod.bare() == name).map(|pod| pod.key()).collect();
        if keys.is_empty() {
            keys.extend(
                self.view.input.inventory.finished_pods.keys().filter(|key| *key.name == *name).cloned(),
            );
        }
        unique_or_default(name, keys.into_iter())
    }

    /// Resolves `[POD]`, in any of kubectl's forms, or else returns the selected pod.
    pub(super) fn pod_or_selected(&self, args: &[&str]) -> ParseResult<NamespacedName> {
        match split_name(Kind::Pod, args) {
            None => self.selected_pod(),
            Some((name, [])) => Ok(self.pod(name)),
            Some(_) => Err(self.usage()),
        }
    }

    /// Returns an error with a suggestion if the cluster has no node of this name.
    pub(super) fn existing_node(&self, name: &str) -> ParseResult<&NodeInfo> {
        let nodes = &self.view.scheduler.nodes;
        let node = nodes.iter().find(|node| **node.name() == *name).map(AsRef::as_ref);
        node.ok_or_else(|| CommandLineError::NodeNotFound {
            name: name.to_owned(),
            hint: nearest(name, nodes.iter().map(|node| &**node.name())),
        })
    }

    /// Returns the node that `args` names, or else the selected one.
    pub(super) fn node_or_selected(&self, args: &[&str]) -> ParseResult<Str> {
        match split_name(Kind::Node, args) {
            None => self
                .selected
                .and_then(Subject::node)
                .cloned()
                .ok_or(CommandLineError::NotSelected { kind: "node" }),
            Some((name, [])) => Ok(Str::from(name)),
            Some(_) => Err(CommandLineError::TooManyNodes),
        }
    }
}

/// Splits `KIND NAME` or `KIND/NAME`.
pub(super) fn kind_and_name<'a>(args: &[&'a str]) -> Option<(&'a str, &'a str)> {
    match *args {
        [kind, name] => Some((kind, name)),
        [both] => both.split_once('/'),
        _ => None,
    }
}

/// Splits off the name of an object of a known kind: `NAME`, `KIND NAME` or `KIND/NAME`.
pub(super) fn split_name<'s, 'a>(kind: Kind, args: &'s [&'a str]) -> Option<(&'a str, &'s [&'a str])> {
    let is_kind = |word: &str| kind_named(word) == Some(kind);
    match args {
        [] => None,
        [word, name, rest @ ..] if is_kind(word) => Some((*name, rest)),
        [word, rest @ ..] => {
            let name = word.split_once('/').filter(|(prefix, _)| is_kind(prefix));
            Some((name.map_or(*word, |(_, name)| name), rest))
        }
    }
}

pub(super) fn session(command: impl Into<SessionCommand>) -> ParseResult {
    Ok(ParsedCommand::Session(command.into()))
}

/// Returns the error for an argument. `expected` completes the sentence "ARGUMENT is not".
pub(super) fn invalid(argument: &str, expected: &'static str) -> CommandLineError {
    CommandLineError::InvalidArgument { argument: argument.to_owned(), expected }
}

pub(super) fn number<T: FromStr>(argument: &str, expected: &'static str) -> ParseResult<T> {
    argument.parse().map_err(|_| invalid(argument, expected))
}

/// Parses `[NAMESPACE/]NAME`. The namespace defaults to `default`.
pub(super) fn namespaced_name(text: &str) -> NamespacedName {
    let (namespace, name) = text.split_once('/').unwrap_or(("default", text));
    NamespacedName::new(namespace, name)
}

/// Returns the only object of any namespace that has this name, or else the name in `default`.
pub(super) fn unique_or_default(
    name: &str,
    mut matches: impl Iterator<Item = NamespacedName>,
) -> NamespacedName {
    match (matches.next(), matches.next()) {
        (Some(key), None) => key,
        _ => namespaced_name(name),
    }
}

pub(super) fn object_key(kind: Kind, name: &str) -> NamespacedName {
    if kind.is_namespaced() { namespaced_name(name) } else { NamespacedName::cluster(name) }
}
