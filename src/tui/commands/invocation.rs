//! The input of a command's parser, and the argument conventions that commands share.

use std::str::FromStr;

use schedscope_api::{Kind, NamespacedName, Str};
use schedscope_sandbox::edit::parse::kind_named;
use schedscope_scheduler::framework::NodeInfo;
use schedscope_session::{SessionCommand, SessionView};

use super::error::CommandLineError;
use super::parsed::ParsedCommand;
use super::requirement::shows_live_cluster;
use super::resolver::{Named, Resolver, Wanted};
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
    /// Whether the line comes from a file or a pipe, so that nobody sees its result before the next one runs.
    pub is_script: bool,
}

pub(super) struct Invocation<'a> {
    pub(super) name: &'static str,
    pub(super) synopsis: &'static str,
    pub(super) args: &'a [&'a str],
    pub(super) view: &'a SessionView,
    pub(super) selected: Option<&'a Subject>,
    pub(super) pod: Option<&'a NamespacedName>,
    pub(super) is_script: bool,
}

impl<'a> Invocation<'a> {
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

    pub(super) fn selected_node(&self) -> ParseResult<Str> {
        self.selected.and_then(Subject::node).cloned().ok_or(CommandLineError::NotSelected { kind: "node" })
    }

    /// Returns the resolver for a command that changes nothing, or only a simulation.
    pub(super) const fn resolver(&self) -> Resolver<'a> {
        Resolver { view: self.view, selected: self.selected, pod: self.pod, is_strict: false }
    }

    /// Returns the resolver for a command that writes to the cluster if the session is armed.
    pub(super) fn resolver_to_write(&self) -> Resolver<'a> {
        let may_write = self.view.live.as_ref().is_some_and(|live| live.control.may_write());
        Resolver { is_strict: may_write && shows_live_cluster(self.view), ..self.resolver() }
    }

    /// Returns the resolver for a command that deletes or evicts.
    pub(super) const fn resolver_to_destroy(&self) -> Resolver<'a> {
        Resolver { is_strict: self.is_script || shows_live_cluster(self.view), ..self.resolver() }
    }

    /// Resolves the name of a pod. One that the console does not know is taken as it stands.
    pub(super) fn pod(&self, name: &str) -> ParseResult<NamespacedName> {
        pod_in(self.resolver(), name)
    }

    /// Like `pod`, for a node.
    pub(super) fn node(&self, name: &str) -> ParseResult<Str> {
        node_in(self.resolver(), name)
    }

    /// Resolves `[POD]`, in any of kubectl's forms, or else returns the selected pod.
    pub(super) fn pod_or_selected(
        &self,
        resolver: Resolver<'_>,
        args: &[&str],
    ) -> ParseResult<NamespacedName> {
        match split_name(Kind::Pod, args) {
            None => self.selected_pod(),
            Some((name, [])) => pod_in(resolver, name),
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
    pub(super) fn node_or_selected(&self, resolver: Resolver<'_>, args: &[&str]) -> ParseResult<Str> {
        match split_name(Kind::Node, args) {
            None => self.selected_node(),
            Some((name, [])) => node_in(resolver, name),
            Some(_) => Err(CommandLineError::TooManyNodes),
        }
    }
}

fn pod_in(resolver: Resolver<'_>, name: &str) -> ParseResult<NamespacedName> {
    Ok(resolver.find(name, &[Wanted::Pod])?.as_ref().map_or_else(|| namespaced_name(name), Named::key))
}

fn node_in(resolver: Resolver<'_>, name: &str) -> ParseResult<Str> {
    Ok(resolver.find(name, &[Wanted::Node])?.map_or_else(|| name.into(), |node| node.key().name))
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

pub(super) fn object_key(kind: Kind, name: &str) -> NamespacedName {
    if kind.is_namespaced() { namespaced_name(name) } else { NamespacedName::cluster(name) }
}
