//! The errors of commands.

use schedscope_analysis::AnalysisError;
use schedscope_analysis::audit::AcceptedFindingsError;
use schedscope_analysis::explain::ExplainError;
use schedscope_api::{Kind, NamespacedName, Str};
use schedscope_cluster::informers::PartialView;
use schedscope_cluster::read_only::ReadOnly;
use schedscope_cluster::write_gate::WriteDenied;
use schedscope_debugger::CannotStep;
use schedscope_debugger::breakpoints::BreakpointError;
use schedscope_debugger::switch::SwitchError;
use schedscope_recording::recorder::RecorderError;
use schedscope_sandbox::edit::EditError;
use schedscope_sandbox::edit::parse::{EditParseError, ReadFileError};

use crate::flight::FlightError;
use crate::view::NoticeLevel;

/// The reason why a command was not executed. Its text is the notice that the user sees.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum CommandError {
    #[error("this session does not support the command")]
    Unsupported,
    #[error("canceled: the state is unchanged")]
    Canceled,
    #[error(transparent)]
    Edit(#[from] EditError),
    #[error(transparent)]
    Breakpoint(#[from] BreakpointError),
    #[error(transparent)]
    CannotStep(#[from] CannotStep),
    #[error(transparent)]
    Explain(#[from] ExplainError),

    #[error("there is no branch {branch}; branches are 0 to {last}")]
    BranchNotFound { branch: usize, last: usize },
    #[error("there are no such branches; branches are 0 to {last}")]
    BranchesNotFound { last: usize },
    #[error("nothing to compare: make a change first, such as :cordon NODE")]
    NothingToCompare,
    #[error("that side of the comparison has no cycle for {0}")]
    NoComparedCycle(NamespacedName),
    #[error(transparent)]
    Switch(#[from] SwitchError),
    #[error("nothing to undo: no change was made before this position")]
    NothingToUndo,
    #[error("nothing to redo; :branch lists the branches, which keep undone changes")]
    NothingToRedo,
    #[error("only changes in a fork can be undone; :show agreement lists the writes to the cluster")]
    LiveUndo,
    #[error("no previous search: use :next TEXT")]
    NoSearch,
    #[error("already at the end of branch {0}: changes are applied to this branch")]
    AtEndOfBranch(usize),

    #[error(transparent)]
    Analysis(#[from] AnalysisError),
    #[error("cannot read the cluster: {0}. To use only what the scheduler watches, run :fork first")]
    ReadCluster(Box<dyn std::error::Error + Send + Sync>),
    #[error("pod {0} not found")]
    PodNotFound(NamespacedName),
    #[error(transparent)]
    Subject(#[from] schedscope_analysis::subject::SubjectError),
    #[error("{0}")]
    Unexplained(String),
    #[error("no fixes yet: run :fix first")]
    NoFixes,
    #[error("there is no fix {}", index + 1)]
    FixNotFound { index: usize },
    #[error("usage: :whatif CHANGE, such as :whatif drain NODE")]
    EmptyWhatIf,
    #[error("usage: :whatif audit [-n NAMESPACE,...] [--accept FILE]")]
    AuditUsage,
    #[error("cannot read {0}")]
    UnreadableAcceptedFindings(ReadFileError),
    #[error(transparent)]
    InvalidAcceptedFindings(#[from] AcceptedFindingsError),
    #[error(transparent)]
    InvalidWhatIf(#[from] EditParseError),
    #[error("cannot start the analysis thread: {0}")]
    WhatIfThread(#[source] std::io::Error),
    #[error("no what-if result: run :whatif CHANGE first")]
    NoWhatIf,
    #[error("the what-if analysis has not finished")]
    WhatIfUnfinished,

    #[error("recording is not available in a lesson, or with a configuration that cannot be serialized")]
    NotRecordable,
    #[error("a replay cannot be recorded again: :save-last saves it with your notes, and :fork continues it")]
    ReplayNotRecordable,
    #[error("this session is being recorded: use :record stop to stop")]
    AlreadyRecording,
    #[error("this session is not being recorded")]
    NotRecording,
    #[error(transparent)]
    Recording(#[from] RecorderError),
    /// A file cannot be written. The error names it.
    #[error(transparent)]
    File(#[from] std::io::Error),
    #[error("canceled: nothing was saved to {file}")]
    SaveCanceled { file: Str },
    #[error("cannot export the session: {0}")]
    Export(String),

    #[error("this is a sandbox: nothing is live")]
    NotLive,
    #[error("this session has no history")]
    NoHistory,
    #[error(transparent)]
    Flight(#[from] FlightError),
    #[error("a live cluster cannot be edited here: fork it (:fork) and edit the fork, or use kubectl")]
    LiveEdit,
    #[error(
        "a live session keeps its configuration: try the change in a fork (:fork), or restart with --config"
    )]
    LiveConfiguration,
    #[error("time cannot be controlled in a live cluster")]
    LiveTime,
    #[error("the cluster is not synced yet: not every kind has been listed")]
    NotSynced,
    #[error(transparent)]
    ReadOnly(#[from] ReadOnly),
    #[error("pods cannot be evaluated without nodes: grant list and watch on nodes")]
    NodesNotListed,
    #[error("cannot arm on a partial view: {0}. A scheduler requires cluster-wide read access")]
    PartialView(#[from] PartialView),
    #[error("nothing was written: {0}")]
    WriteDenied(#[from] WriteDenied),
    #[error("nothing was written: the view of {} is stale; try again when its watch has resumed", .0.resource())]
    StaleView(Kind),
    #[error("pod {0} is neither held nor protected; :confirm lists those that are")]
    NotHeld(NamespacedName),
    #[error("the plan does not evict {0}")]
    NotAVictim(NamespacedName),
    #[error("already armed")]
    AlreadyArmed,
    #[error("that plan is no longer waiting")]
    PlanNotWaiting,
    #[error("a plan awaits your answer: enter :confirm")]
    PlanWaiting,
    #[error("the cycle of {0} is in progress: enter :cycle abort to put it back, or :cycle {0} to finish it")]
    OtherCycle(NamespacedName),
    #[error("no cycle can be aborted: none is in progress, or it has begun to evict or bind")]
    NoCycleToAbort,
}

impl CommandError {
    /// Returns the severity of the notice. A command that merely does not apply at present is not shown as a
    /// failure.
    pub const fn level(&self) -> NoticeLevel {
        match self {
            Self::Canceled
            | Self::CannotStep(_)
            | Self::NothingToCompare
            | Self::NothingToUndo
            | Self::Switch(_)
            | Self::NothingToRedo
            | Self::LiveUndo
            | Self::NoSearch
            | Self::AtEndOfBranch(_)
            | Self::NoWhatIf
            | Self::WhatIfUnfinished
            | Self::AlreadyRecording
            | Self::NotRecording
            | Self::LiveTime
            | Self::NotSynced
            | Self::AlreadyArmed
            | Self::PlanWaiting
            | Self::OtherCycle(_)
            | Self::NoCycleToAbort
            | Self::PlanNotWaiting => NoticeLevel::Info,
            _ => NoticeLevel::Error,
        }
    }
}
