//! The results of parsing a command line.

use std::fmt;

use schedscope_api::NamespacedName;
use schedscope_debugger::StepSize;
use schedscope_sandbox::edit::EditTarget;
use schedscope_session::SessionCommand;

use crate::action::Action;
use crate::console_view::ConsoleView;
use crate::export::ExportRequest;
use crate::panes::map::Grouping;
use crate::panes::{PaneId, Subject};
use crate::resource_list::{ResourceKind, ResourceList};

/// A parsed command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ParsedCommand {
    /// Shows an object in the details pane.
    Open(Subject),
    /// Focuses a pane.
    Show(PaneId),
    /// Runs an action.
    Action(Action),
    /// Sends a command to the session.
    Session(SessionCommand),
    /// Sends a destructive command to the session after confirmation.
    Confirm {
        /// The prompt, which names the affected object.
        prompt: String,
        /// Additional information, such as how to undo the command.
        detail: String,
        /// The command to send if the user confirms.
        command: SessionCommand,
    },
    /// Prompts the user to enable writes to the cluster.
    Arm {
        /// Whether to arm even if another scheduler serves the same scheduler names.
        is_forced: bool,
    },
    /// Reads the file at this path and applies it to the session.
    LoadFile(FileKind, String),
    /// Run the credential plugin on the terminal.
    Login,
    /// Take a step in the cycle of this pod, and show it.
    StepPod(NamespacedName, StepSize),
    /// Lists the weights with which the cycle of this pod selects another node.
    Weights(NamespacedName),
    /// Opens the user's editor.
    Edit(EditTarget),
    /// Shows the nodes with this filter.
    Nodes(String),
    /// Groups the nodes of the map.
    Group(Grouping),
    /// Saves the screen as an SVG image, at this path or under an unused name.
    Export(Option<String>),
    /// Export the current branch of the session.
    ExportSession(ExportRequest),
    /// Add a note with this text and the current view.
    Note(String),
    /// Changes the theme.
    Theme(String),
    /// Changes a setting until the console exits.
    Set(Setting),
    /// Opens a view.
    ShowView(ConsoleView),
    /// Runs a lesson command.
    Lesson(LessonCommand),
    /// Sends a command that goes to a scheduling cycle, and shows that cycle.
    ShowCycle(SessionCommand),
    /// Searches the names of the cluster.
    Find(String),
    /// Searches the help.
    Help(String),
    /// Shows definitions, as pairs of title and text.
    Definitions(Vec<(String, String)>),
    /// Shows a list of resources.
    List(ResourceList),
    /// List a kind in the current namespace.
    ListInNamespace(ResourceKind),
    /// Set the current namespace, or `None` for all, and list its pods.
    UseNamespace(Option<schedscope_api::Str>),
    /// Lists the injected faults.
    Faults,
    /// Lists the rules.
    Rules,
    /// Shows the load summary and the warnings about the input.
    Input,
}

/// The contents of a file that a command loads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileKind {
    /// Kubernetes objects.
    Manifest,
    /// A `KubeSchedulerConfiguration`.
    Config,
    /// The files of `:whatif`. Its arguments take the place of the path.
    WhatIf,
}

/// A lesson command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LessonCommand {
    /// Prompts for the answer, or continues if the question has been answered.
    AnswerOrContinue,
    /// Submits an answer.
    Answer(String),
    /// Focuses the lesson panel.
    Show,
    /// Shows a hint.
    Hint,
    /// Reveals the answer.
    Reveal,
    /// Opens the next lesson.
    Next,
    /// Opens the previous lesson.
    Previous,
    /// Restarts the lesson.
    Restart,
    /// Lists the lessons.
    List,
    /// Opens the lesson with the given number or name.
    GoTo(String),
}

/// A setting with its value. The names are those of `settings.toml`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Setting {
    /// Whether only ASCII is drawn.
    Ascii(bool),
    /// Whether mouse input is enabled.
    Mouse(bool),
    /// Whether change highlights are disabled.
    ReducedMotion(bool),
}

impl Setting {
    /// Returns every setting with every value.
    pub fn all() -> impl Iterator<Item = Self> {
        let switches = [Self::Ascii, Self::Mouse, Self::ReducedMotion].into_iter();
        switches.flat_map(|switch| [true, false].map(switch))
    }
}

impl fmt::Display for Setting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (name, is_on) = match *self {
            Self::Ascii(is_on) => ("ascii", is_on),
            Self::Mouse(is_on) => ("mouse", is_on),
            Self::ReducedMotion(is_on) => ("reduced-motion", is_on),
        };
        write!(f, "{name} {}", if is_on { "on" } else { "off" })
    }
}
