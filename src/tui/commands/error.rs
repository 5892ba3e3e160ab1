//! Errors in a command line.

use thiserror::Error;

use schedscope_api::NamespacedName;
use schedscope_cluster::informers::PartialView;
use schedscope_cluster::read_only::ReadOnly;
use schedscope_debugger::InvalidPosition;
use schedscope_debugger::breakpoints::BreakpointParseError;
use schedscope_debugger::breakpoints::expr::Field;
use schedscope_sandbox::edit::parse::{self, FORMS};
use schedscope_sandbox::faults::FaultSyntaxError;
use schedscope_scheduler::config::RulePoint;
use schedscope_scheduler::node_choice::NodeRefusal;

use super::manifest::ManifestError;

/// Text that is not a duration.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{0:?} is not a duration like 10s, 1m30s or 500ms")]
pub struct DurationError(pub(super) String);

/// The reason a command line cannot be executed. A `hint` is a suggestion from [`crate::suggest`], or empty.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum CommandLineError {
    #[error("{}", schedscope_session::CommandError::from(.0.clone()))]
    PartialView(PartialView),
    #[error(transparent)]
    ReadOnly(ReadOnly),
    #[error("no command entered")]
    Empty,
    #[error("unknown command {name:?}{hint}")]
    UnknownCommand { name: String, hint: String },
    #[error("a session keeps its context: quit, and run schedscope live --context NAME")]
    FixedContext,
    #[error("a recording opens in its own session: quit, and run schedscope replay FILE")]
    FixedSource,
    #[error(":{command} takes no arguments")]
    UnexpectedArguments { command: String },
    #[error("usage: :{command} {synopsis}")]
    Usage { command: &'static str, synopsis: &'static str },
    #[error("usage: :watch VALUE|CONDITION: a condition, or one of {}", field_names())]
    MissingWatch,
    #[error("usage: :whatif CHANGE, one of: {}", change_forms())]
    MissingChange,
    #[error("{0}")]
    InvalidChange(String),
    #[error("a file is applied by a command of its own: enter the changes one by one, or use :whatif")]
    FileAmongChanges,
    #[error("{word:?} matches {n_found} names; specify one of them: {candidates}")]
    AmbiguousName { word: String, n_found: usize, candidates: String },
    #[error("in a script or on a live cluster, this command requires the whole name: {name}, not {word:?}")]
    PartialName { word: String, name: String },
    #[error("no pod, node, workload or plugin matches {0:?}; name any other object as KIND/NAME")]
    NameNotFound(String),
    #[error("specify only one node")]
    TooManyNodes,
    #[error("{argument:?} is not {expected}")]
    InvalidArgument { argument: String, expected: &'static str },
    #[error("{argument:?} is not one of {}", valid.join(", "))]
    InvalidChoice { argument: String, valid: Vec<String> },
    #[error("specify a fix number, starting at 1")]
    InvalidFixNumber,
    #[error("{kind:?} is not a kind that the scheduler reads; usage: :describe {synopsis}")]
    UnknownKind { kind: String, synopsis: &'static str },
    #[error("no plugin {name:?} filters or registers events here{hint}")]
    UnknownPlugin { name: String, hint: String },
    #[error("no {kind} is selected: specify one")]
    NotSelected { kind: &'static str },
    #[error(
        "select a queued pod to take it next, or a node in the matrix or on the map, or use :cycle pick NODE"
    )]
    NothingToPick,
    /// The selection is neither a pod that has had a cycle nor an entry of the log.
    #[error(
        "the selection has no scheduling cycle so far; select a pod or an Event, or enter :goto POSITION"
    )]
    NoCycle,
    #[error("select a pod or a node, or use :edit config or :edit KIND NAME")]
    SelectionNotEditable,
    #[error("pod {0} not found")]
    PodNotFound(NamespacedName),
    #[error("no node has the label {key:?}{hint}")]
    UnknownLabel { key: String, hint: String },
    #[error("there is no node {name}{hint}")]
    NodeNotFound { name: String, hint: String },
    #[error("pod {pod} is not waiting at Permit: nothing to {command}")]
    PodNotWaiting { pod: NamespacedName, command: &'static str },
    #[error("pod {pod} is not waiting at Permit, nor is any other pod: nothing to {command}")]
    NoWaitingPods { pod: NamespacedName, command: &'static str },
    #[error("no simulated controllers are running; start them with `:controllers on`")]
    NoControllers,
    #[error("this requires a live cluster: run schedscope live")]
    NotLive,
    /// An answer was given although no plan waits.
    #[error("no plan is awaiting confirmation")]
    NoPlan,
    /// There is no cycle in which a node could be picked.
    #[error(transparent)]
    NodeRefused(#[from] NodeRefusal),
    #[error("faults can only be injected into a sandbox: run :fork first")]
    LiveFault,
    #[error("rules can only be changed in a sandbox: run :fork first")]
    LiveRule,
    #[error("usage: :rule POINT NAME CEL; {0:?} is not a NAME of up to 40 letters and digits")]
    InvalidRuleName(String),
    #[error(
        "usage: :rule POINT NAME CEL; {0:?} is not a POINT: {points}",
        points = RulePoint::ALL.map(RulePoint::field_name).join(", ")
    )]
    UnknownRulePoint(String),
    #[error("{message}{excerpt}")]
    InvalidExpression { message: String, excerpt: String },
    #[error(transparent)]
    Fault(#[from] FaultSyntaxError),
    #[error(transparent)]
    Duration(#[from] DurationError),
    #[error(transparent)]
    Position(#[from] InvalidPosition),
    #[error(transparent)]
    Condition(#[from] BreakpointParseError),
    #[error(transparent)]
    Manifest(#[from] ManifestError),
}

fn field_names() -> String {
    Field::ALL.iter().map(|field| field.name()).collect::<Vec<_>>().join(", ")
}

fn change_forms() -> String {
    FORMS.iter().map(|(form, _)| *form).collect::<Vec<_>>().join(", ")
}

impl From<parse::EditParseError> for CommandLineError {
    fn from(error: parse::EditParseError) -> Self {
        Self::InvalidChange(error.to_string())
    }
}
