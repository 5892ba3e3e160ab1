//! The commands of a session.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use schedscope_analysis::subject::SubjectName;
use schedscope_api::{Duration, Kind, NamespacedName};
use schedscope_cluster::confirmation::Refusal;
use schedscope_debugger::breakpoints::DebugCommand;
use schedscope_debugger::inspect::Inspect;
use schedscope_debugger::search::SeekTo;
use schedscope_debugger::{Operation, StepSize};
use schedscope_files::FileStamp;
use schedscope_recording::SavedView;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::Edit;

use crate::editor::{EditorCommand, Responder};
use crate::journal::Journal;
use crate::sandbox::explained::HistorySubject;
use crate::save_request::{RecordTo, SaveRequest};

/// A command for a session. Each group converts into it with [`From`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SessionCommand {
    /// Runs, pauses or steps the scheduler.
    Run(RunCommand),
    /// Takes a step in the cycle of one pod, whatever its position in the queues, and pauses. Forks a replay or a
    /// live cluster first, unless that is armed and paused.
    StepPod(NamespacedName, StepSize),
    /// Moves to another position in the history, and pauses.
    Navigate(NavigateCommand),
    /// Edits the sandbox.
    Edit(Edit),
    /// Edits an object or the configuration as text.
    Editor(EditorCommand),
    /// Sets breakpoints and watches, or moves to a position at which a condition holds.
    Debug(DebugCommand),
    /// Controls the recording.
    Record(RecordCommand),
    /// Starts an analysis or applies its result.
    Analyze(AnalysisCommand),
    /// Controls the writes to a live cluster.
    Live(LiveCommand),
    /// Replaces the sandbox and its history, and pauses.
    LoadPreset(SessionPreset),
    /// Cancels the job with this number ([`SessionHandle::job`](crate::SessionHandle::job)).
    CancelJob(u64),
    /// Ends the session.
    Quit,
}

macro_rules! command_from {
    ($($variant:ident($group:ty)),*) => {$(
        impl From<$group> for SessionCommand {
            fn from(command: $group) -> Self {
                Self::$variant(command)
            }
        }
    )*};
}

command_from!(Run(RunCommand), Navigate(NavigateCommand), Edit(Edit), Debug(DebugCommand));
command_from!(Record(RecordCommand), Analyze(AnalysisCommand), Live(LiveCommand), Editor(EditorCommand));

/// Runs, pauses or steps the scheduler.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RunCommand {
    /// Runs the next phase, starting a scheduling cycle if necessary.
    StepPhase,
    /// Evaluates a pod group in one placement, or runs the next step of its cycle. Otherwise runs the next
    /// phase.
    StepPlacement,
    /// Finishes the current scheduling cycle, including its binding cycle, or runs a whole one.
    StepCycle,
    /// Runs until a pod is bound or rejected, advancing time whenever the scheduler is idle.
    ToOutcome,
    /// Runs continuously.
    Continue,
    /// Pauses the session.
    Pause,
    /// Changes the speed.
    SetSpeed(Speed),
    /// Selects the next higher speed.
    Faster,
    /// Selects the next lower speed.
    Slower,
    /// Advances simulated time and pauses.
    Advance(Advance),
}

impl RunCommand {
    pub(crate) const fn is_step(self) -> bool {
        matches!(self, Self::StepPhase | Self::StepPlacement | Self::StepCycle)
    }
}

/// The speed of simulated time while the session runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Speed {
    /// A multiple of wall-clock speed, with at most ten scheduling cycles per simulated second.
    Times(u32),
    /// As fast as possible.
    Max,
}

impl Speed {
    /// The speeds that the user can step through.
    pub(crate) const STEPS: [Self; 6] =
        [Self::Times(1), Self::Times(2), Self::Times(10), Self::Times(60), Self::Times(600), Self::Max];

    /// Returns the next faster speed.
    pub fn faster(self) -> Self {
        Self::STEPS.into_iter().find(|step| *step > self).unwrap_or(self)
    }

    /// Returns the next slower speed.
    pub fn slower(self) -> Self {
        Self::STEPS.into_iter().rev().find(|step| *step < self).unwrap_or(self)
    }
}

impl std::fmt::Display for Speed {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Times(n) => write!(f, "×{n}"),
            Self::Max => f.write_str("max"),
        }
    }
}

/// How far to advance simulated time while the session is paused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Advance {
    /// By a fixed duration.
    By(Duration),
    /// To the next timer: the end of a backoff or grace period, a Permit timeout, or the periodic flush.
    ToNextTimeout,
}

/// Moves to another position in the history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NavigateCommand {
    /// Rewinds to an earlier position. Directly after a change, a step back is an undo.
    Back(BackTo),
    /// Goes to just before the latest change, on a branch that continues without it.
    Undo,
    /// Returns to where the latest undo was made.
    Redo,
    /// Switches one change off or on, and repeats the rest on a new branch.
    SwitchChange {
        /// Its number in the list of the current branch.
        number: usize,
        /// Whether it is to be in effect.
        is_on: bool,
    },
    /// Seeks to the end of the history.
    ToEnd,
    /// Seeks to the end of a branch.
    ToBranch(usize),
    /// Seeks to a position, a marker or a search match.
    Seek(SeekTo),
    /// Repeats the last search forward.
    SearchNext,
    /// Repeats the last search backward.
    SearchPrevious,
    /// Starts a branch at the current position, as a sandbox.
    Fork,
}

/// A rewind destination.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BackTo {
    /// Before the last phase.
    Phase,
    /// Before the current or most recent scheduling cycle.
    Cycle,
    /// Just after the Pop phase of the scheduling cycle with this number.
    Pop(u64),
    /// Just after the last change of an object.
    Change(Kind, NamespacedName),
}

/// Controls the recording of a session.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RecordCommand {
    /// Records the session from the current position.
    Start(RecordTo),
    /// Ends the recording.
    Stop,
    /// Writes the session to a file.
    Save(SaveRequest),
    /// Keeps unsaved work in this journal from now on.
    StartJournal(Journal),
    /// Names the file that a replay was read from, so that a save can add notes to it.
    SetOpenedFile(FileStamp),
    /// Adds a marker at the current position.
    Mark(String),
    /// Adds a note at the current position, with what the console shows.
    Note(String, Option<Box<SavedView>>),
}

/// Starts an analysis, which does not change the session, or applies or opens its result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AnalysisCommand {
    /// Inspects the scheduler: every plugin's result for a pod, or the plugin calls of a cycle.
    Inspect(Inspect),
    /// Stops repeating the last inspection after each step.
    StopInspecting,
    /// Explains what happened to a pod or a workload, and pauses. Until the next command, views have the pod's cycle in
    /// place of the latest one.
    Explain(HistorySubject),
    /// Compares two branches.
    Compare(usize, usize),
    /// Compares the latest changes with the same session without them.
    CompareWithBaseline,
    /// Goes to the cycle that explains a pod's difference in the latest comparison, on the side with this index.
    OpenComparedCycle(NamespacedName, usize),
    /// Returns from the cycles of a comparison to where the first was opened.
    LeaveComparedCycle,
    /// Finds changes that make a pod or a workload run where it should, or finds out why its pods are not created.
    Fix(SubjectName),
    /// Counts how many more copies of a pod fit.
    Capacity {
        /// The pod or the workload to copy.
        subject: SubjectName,
        /// Whether copies may preempt.
        may_preempt: bool,
    },
    /// Applies the fix with this zero-based index from the latest analysis.
    TryFix(usize),
    /// Runs the last cycle of a pod again on a new branch, after this edit of the scheduler.
    TryOnCycle(NamespacedName, Edit),
    /// Starts a what-if query or an audit.
    WhatIf(WhatIfRequest),
    /// Applies the edits of the what-if query in a new branch.
    ApplyWhatIf,
    /// Discards the what-if query, and returns to the audit from which it was started, if any.
    DiscardWhatIf,
}

/// The arguments of `:whatif`, with the files that they name.
///
/// A session opens no file for it, because an attached console and a lesson must not read any.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WhatIfRequest {
    /// Changes in the syntax of [`schedscope_sandbox::edit::parse`], or `audit` and its flags.
    pub text: String,
    /// The contents of the [files](crate::what_if_files), by their names in `text`.
    pub files: BTreeMap<String, String>,
}

impl WhatIfRequest {
    /// Creates a request without files.
    pub fn new(text: impl Into<String>) -> Self {
        Self { text: text.into(), files: BTreeMap::new() }
    }
}

/// A command that only live sessions support.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LiveCommand {
    /// Runs the pre-flight check, which shows the authenticated user and other schedulers that serve the same
    /// names.
    PreflightCheck,
    /// Shows the live cluster, pauses and enables writes, unless another scheduler serves the same names.
    Arm,
    /// Like `Arm`, even if another scheduler serves the same names.
    ForceArm,
    /// Stops writing, apart from the holds that the next leader needs, and releases the Lease.
    Disarm,
    /// Disarms the session if it may write, and responds once the process can be suspended without holding a Lease.
    PrepareSuspension(Responder<()>),
    /// Pauses the live scheduler, also while a past position or a fork is shown.
    Pause,
    /// Sets whether new decisions require confirmation.
    SetConfirming(bool),
    /// Publishes a view, for a client that has just attached.
    Refresh,
    /// Takes control of a session that several clients are attached to.
    TakeControl,
    /// Releases control of the session.
    ReleaseControl,
    /// Names the user of the client that has taken control, for the audit file and for holds.
    SetOperator(String),
    /// Ends the cycle that is in progress or asks, without a decision. Its pods are queued again, and are not held.
    AbortCycle,
    /// Ends the hold or the protection of a pod, and the protections that keep it from preempting.
    ReleasePod(NamespacedName),
    /// Accepts the plan that awaits confirmation, if it has this number, which the user has seen.
    Accept(u64),
    /// Refuses the plan that awaits confirmation, if it has this number.
    Refuse(u64, Refusal),
}

/// An initial sandbox and the operations to apply to it.
///
/// Lessons use presets to start, restart and show their solutions. The operations become the session's
/// history, so rewinding steps back through them.
#[derive(Clone, Debug)]
pub struct SessionPreset {
    initial: Arc<Mutex<Sandbox>>,
    pub(crate) operations: Arc<[Operation]>,
}

impl SessionPreset {
    /// Creates the preset that results from applying `operations` to `initial`.
    pub fn new(initial: Sandbox, operations: &[Operation]) -> Self {
        Self { initial: Arc::new(Mutex::new(initial)), operations: operations.into() }
    }

    pub(crate) fn initial(&self) -> Sandbox {
        self.initial.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

impl PartialEq for SessionPreset {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.initial, &other.initial) && self.operations == other.operations
    }
}

impl Eq for SessionPreset {}
