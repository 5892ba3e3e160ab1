//! The snapshots that a session publishes.

use std::sync::Arc;

use schedscope_analysis::audit::AuditReport;
use schedscope_analysis::capacity::CapacityReport;
use schedscope_analysis::explain::{CycleSource, MissingPodsReport};
use schedscope_analysis::fix::FixReport;
use schedscope_analysis::pending::age_in_snapshot;
use schedscope_analysis::whatif::WhatIfReport;
use schedscope_api::objects::Pod;
use schedscope_api::{Duration, Str, Time};
use schedscope_cluster::metrics::plugin_latency::LatencyView;
use schedscope_cluster::view::LiveView;
use schedscope_debugger::Position;
use schedscope_debugger::branches::BranchView;
use schedscope_debugger::breakpoints::DebugView;
use schedscope_debugger::changes::ChangeView;
use schedscope_debugger::comparison::BranchComparison;
use schedscope_debugger::inspect::Inspected;
use schedscope_debugger::recorded::Ending;
use schedscope_debugger::timeline::Timeline;
use schedscope_recording::recorder::RecorderStats;
use schedscope_recording::{Divergence, SavedView};
use schedscope_sandbox::controllers::manager::ControllersView;
use schedscope_sandbox::controllers::{ControllerEventLog, RunningControllers};
use schedscope_sandbox::faults::FaultsView;
use schedscope_sandbox::scenario::Scenario;
use schedscope_scheduler::config::Rule;
use schedscope_scheduler::internals::Internals;
use schedscope_scheduler::trace::CycleTrace;
use schedscope_scheduler::view::View;

use crate::causes::Diagnoser;
use crate::command::Speed;
use crate::flight::OutputStatus;
use crate::input::{InputView, LoadMessages};
use crate::reads::Reads;
use crate::sandbox::explained::Explained;

/// A result with its sequence number, starting at 1, by which the UI recognizes a new result.
pub type Numbered<T> = (u64, Arc<T>);

/// A snapshot of a session.
#[derive(Clone, Debug)]
pub struct SessionView {
    /// Name of the cluster, such as `sample`, the name of the first file or the kubeconfig context.
    pub source: Str,
    /// What is known about the input of the displayed cluster.
    pub input: Arc<InputView>,
    /// What was loaded from files or listed from a live cluster. `None` for a built-in cluster or a recording.
    pub loaded: Option<Arc<LoadMessages>>,
    /// The simulated controllers that run.
    pub running_controllers: RunningControllers,
    /// The scenario, once it has ended.
    pub finished_scenario: Option<Arc<Scenario>>,
    /// Number of sent commands that have been executed.
    pub n_processed: u64,
    /// Whether the session is running or paused.
    pub run_state: RunState,
    /// The simulation speed.
    pub speed: Speed,
    /// The time of the displayed state: simulated, recorded or that of the wall clock.
    pub now: Time,
    /// Simulated time since the start.
    pub elapsed: Duration,
    /// Time until the next timer, and its description.
    pub next_timeout: Option<(Duration, Str)>,
    /// A snapshot of the scheduler.
    pub scheduler: Arc<View>,
    /// The current position in the history.
    pub position: Position,
    /// Whether the user has been further on this branch.
    pub is_rewound: bool,
    /// Whether a change is in effect at this position.
    pub can_undo: bool,
    /// Whether a change has been undone since the last one was made.
    pub can_redo: bool,
    /// The timeline with its markers.
    pub timeline: Arc<Timeline>,
    /// The branches in order of creation; empty while there is only one.
    pub branches: Arc<[BranchView]>,
    /// The changes of the current branch, in order.
    pub changes: Arc<[ChangeView]>,
    /// Breakpoints and watches.
    pub debug: Arc<DebugView>,
    /// The live cluster, if this is a live session.
    pub live: Option<Arc<LiveView>>,
    /// Set if a live session shows a past position or a fork instead of the current cluster.
    pub fork_view: Option<ForkView>,
    /// Set while a recording is being replayed.
    pub replay: Option<Arc<ReplayView>>,
    /// The latest explanation of what happened to a pod or a workload.
    pub explained: Option<Arc<Explained>>,
    /// Set if the cycle in `scheduler` is not the scheduler's latest, but, for example, that of `explained`.
    pub cycle_source: Option<CycleSource>,
    /// Set while the session is being recorded.
    pub recorder: Option<RecorderView>,
    /// The counts of the user's changes, notes and markers that are not saved.
    pub unsaved: Unsaved,
    /// Whether saved and exported files must have pseudonyms. The view itself has the real names.
    pub redacts_files: bool,
    /// The states of a live session's outputs to disk.
    pub outputs: Vec<OutputStatus>,
    /// Set if simulated controllers are running.
    pub controllers: Option<Arc<ControllersView>>,
    /// What the simulated controllers have done up to this position.
    pub controller_log: ControllerEventLog,
    /// The injected faults of a sandbox.
    pub faults: FaultsView,
    /// The rules of the scheduler's configuration.
    pub rules: Vec<Rule>,
    /// Plugin latencies so far, if they are measured.
    pub latency: Option<Arc<LatencyView>>,
    /// The result of the latest inspection.
    pub inspected: Option<Arc<Inspected>>,
    /// The scheduler's internal structures, while the inspector may be showing them.
    pub internals: Option<Arc<Internals>>,
    /// Finds the causes for Pending pods. While the session runs, its state is up to a second older than the view.
    pub diagnoser: Option<Arc<Diagnoser>>,
    /// What the panes need and is not watched. Set while `live` shows the present; a console cannot make `serve` list its cluster.
    pub reads: Option<Arc<Reads>>,
    /// The latest branch comparison.
    pub comparison: Option<Numbered<BranchComparison>>,
    /// The result of the latest fix or capacity analysis.
    pub analysis: Option<Numbered<AnalysisResult>>,
    /// The current what-if query, if any.
    pub what_if: Option<Arc<WhatIfView>>,
    /// The view of the note that the user last went to. Each visit has its own allocation.
    pub note_view: Option<Arc<SavedView>>,
    /// The latest notice.
    pub notice: Option<Notice>,
    /// The panic message, if the session thread panicked. The UI displays it.
    pub failure: Option<Str>,
}

impl SessionView {
    /// Creates the view of a paused session that has no history.
    pub fn new(source: Str, scheduler: Arc<View>) -> Self {
        Self {
            source,
            input: Arc::default(),
            loaded: None,
            running_controllers: RunningControllers::None,
            finished_scenario: None,
            n_processed: 0,
            run_state: RunState::Paused,
            speed: Speed::Times(1),
            now: scheduler.now,
            elapsed: Duration::ZERO,
            next_timeout: None,
            scheduler,
            position: Position::default(),
            is_rewound: false,
            can_undo: false,
            can_redo: false,
            timeline: Arc::default(),
            branches: Arc::default(),
            changes: Arc::default(),
            debug: Arc::default(),
            live: None,
            fork_view: None,
            replay: None,
            explained: None,
            cycle_source: None,
            recorder: None,
            unsaved: Unsaved::default(),
            redacts_files: false,
            outputs: Vec::new(),
            controllers: None,
            controller_log: ControllerEventLog::default(),
            faults: FaultsView::default(),
            rules: Vec::new(),
            latency: None,
            inspected: None,
            internals: None,
            diagnoser: None,
            reads: None,
            comparison: None,
            analysis: None,
            what_if: None,
            note_view: None,
            notice: None,
            failure: None,
        }
    }

    /// Puts the cycle of the latest explanation in place of the scheduler's, unless they are the same.
    pub(crate) fn with_explained_cycle(self) -> Self {
        let Some(cycle) = self.explained.as_ref().and_then(|explained| explained.cycle.clone()) else {
            return self;
        };
        let latest = self.scheduler.cycle.as_ref();
        if latest
            .is_some_and(|latest| latest.number == cycle.trace.number && latest.uid() == cycle.trace.uid())
        {
            return self;
        }

        self.with_cycle(cycle.trace, cycle.source)
    }

    /// Puts another cycle in place of the scheduler's latest.
    #[must_use]
    pub fn with_cycle(mut self, trace: Arc<CycleTrace>, source: CycleSource) -> Self {
        Arc::make_mut(&mut self.scheduler).cycle = Some(trace);
        self.cycle_source = Some(source);
        self
    }

    /// Returns the age of a pod, if its creation time is known. For a pod of a dump, this is its age when
    /// the dump was taken plus the simulated time, because the simulated clock is unrelated to the dump's.
    pub fn age_of(&self, pod: &Pod) -> Option<Duration> {
        let inventory = &self.input.inventory;
        if inventory.has_unrelated_clock() {
            let is_simulated =
                |created: &Time| *created <= self.now && self.now.saturating_since(*created) <= self.elapsed;
            let since_capture = |age: Duration| age.saturating_add(self.elapsed);

            if inventory.pending_pod(pod).is_some() {
                return age_in_snapshot(inventory, pod).map(since_capture);
            }
            if let Some(created) = pod.metadata.creation_timestamp.filter(|it| !is_simulated(it)) {
                return inventory.captured_at.map(|at| since_capture(at.saturating_since(created)));
            }
        }

        // The clocks of an API server and of this machine may differ.
        let created = pod.metadata.creation_timestamp.filter(|it| *it <= self.now || self.live.is_some())?;
        Some(self.now.saturating_since(created))
    }
}

/// The run state of a session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RunState {
    /// Paused; only explicit steps are run.
    Paused,
    /// Time advances and scheduling cycles run.
    Running,
    /// Running until the next pod is bound or rejected.
    RunningToOutcome,
}

/// The severity of a notice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NoticeLevel {
    /// An informational message.
    Info,
    /// Something unexpected happened.
    Warning,
    /// A command failed.
    Error,
}

/// A one-line message about the result of a command or an event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Notice {
    /// Sequence number, starting at 1, with which the UI tracks the notices that it has shown.
    pub number: u64,
    /// The severity.
    pub level: NoticeLevel,
    /// The message.
    pub text: String,
}

/// What a live session shows instead of the current cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ForkView {
    /// A past position, which can be inspected and forked.
    Past {
        /// How far the live cluster is ahead of this position.
        ahead: Duration,
    },
    /// A sandbox forked from the cluster.
    Fork,
}

/// The user's work since the session was last saved, without what a recording has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Unsaved {
    /// Number of notes and markers.
    pub n_notes: usize,
    /// Number of changes, including undone ones.
    pub n_changes: usize,
}

/// The status of a recording in progress.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecorderView {
    /// Name of the file.
    pub file: Str,
    /// Statistics so far.
    pub stats: RecorderStats,
    /// The error that stopped the recording, if any.
    pub failure: Option<Str>,
}

/// The status of a replay.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplayView {
    /// How the recording ends.
    pub ending: Ending,
    /// Percentage of the recording that has been scanned.
    pub percent_scanned: u8,
    /// Whether a search waits for more of the recording to be scanned.
    pub is_seeking: bool,
    /// The divergence from the recording, if the replay diverged at this position.
    pub divergence: Option<Arc<Divergence>>,
}

/// The result of a fix or capacity analysis.
#[derive(Clone, Debug, PartialEq)]
pub enum AnalysisResult {
    /// The fixes that were found, if any.
    Fix(Box<FixReport>),
    /// Why the pods of a workload are not created.
    MissingPods(Box<MissingPodsReport>),
    /// The number of copies that fit.
    Capacity(Box<CapacityReport>),
}

/// A what-if query with its progress or result.
#[derive(Clone, Debug, PartialEq)]
pub struct WhatIfView {
    /// Sequence number of the query, starting at 1.
    pub number: u64,
    /// The query text.
    pub text: String,
    /// Progress or result.
    pub status: WhatIfStatus,
}

impl WhatIfView {
    /// The first word of a query that audits the cluster.
    pub const AUDIT: &str = "audit";
}

/// The state of a what-if query.
#[derive(Clone, Debug, PartialEq)]
pub enum WhatIfStatus {
    /// Running, with the number of scheduling cycles so far, or the percentage of an audit.
    Running(usize),
    /// Finished, with the result.
    Finished(Arc<WhatIfReport>),
    /// Finished, with the result of an audit.
    Audited(Arc<AuditReport>),
    /// Failed, with the error message.
    Failed(String),
}
