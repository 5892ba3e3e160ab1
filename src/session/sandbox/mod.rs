//! The backend of a sandbox or a replay.

mod analyses;
mod client_writes;
pub(crate) mod explain_source;
pub(crate) mod explained;
mod navigation;
mod past_decision;
mod playback;
mod rerun;
mod retry;
mod verdict;
pub(crate) mod what_if;

use std::sync::Arc;
use std::sync::mpsc::TryRecvError;
use std::time::Instant;

use tracing::field::Empty;

use schedscope_api::{Duration, NamespacedName, Str};
use schedscope_apiserver::publish::{Publisher, Ticket};
use schedscope_apiserver::watch_cache::WatchCache;
use schedscope_cluster::metrics::plugin_latency::Latencies;
use schedscope_debugger::breakpoints::{DebugCommand, DebugView};
use schedscope_debugger::comparison::BranchComparison;
use schedscope_debugger::inspect::{Inspected, Inspector};
use schedscope_debugger::recorded::Ending;
use schedscope_debugger::timeline::Timeline;
use schedscope_debugger::{Debugger, Operation, OperationResult, Position, Target};
use schedscope_recording::{MarkKind, SavedView};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::RunningControllers;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::job::JobHandle;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::framework::meter::Meter;

use self::analyses::Analyses;
use self::client_writes::ClientWrites;
use self::explained::{Explained, HistorySubject};
use self::playback::Playback;
use self::rerun::{Motion, Reruns};
use self::verdict::Disruption;
use self::what_if::WhatIf;
use crate::backend::{Backend, Notices, Refresh};
use crate::causes::Diagnosers;
use crate::command::{AnalysisCommand, RecordCommand, RunCommand, SessionCommand, SessionPreset, Speed};
use crate::error::CommandError;
use crate::input::{InputView, LoadMessages};
use crate::journal::Journaling;
use crate::recording::RecordingControl;
use crate::reply::Reply;
use crate::save::Save;
use crate::save_request::{SaveContent, SaveRequest};
use crate::scan::Scan;
use crate::view::{
    AnalysisResult, Notice, NoticeLevel, Numbered, RecorderView, ReplayView, RunState, SessionView, Unsaved,
    WhatIfView,
};

/// Minimum interval between views while the session runs, and the length of a time slice.
pub(crate) const VIEW_INTERVAL: Duration = Duration::from_millis(33);
const SCAN_INTERVAL: Duration = Duration::from_millis(40);
const SCAN_VIEW_INTERVAL: Duration = Duration::from_millis(200);
const WHAT_IF_INTERVAL: Duration = Duration::from_millis(100);

/// Runs, pauses, steps and rewinds a sandbox or a replay.
///
/// To drive it without a thread or a clock, call [`Backend::command`] and [`tick`](Self::tick).
#[derive(Debug)]
pub struct SandboxBackend {
    source: Str,
    loaded: Option<Arc<LoadMessages>>,
    /// The review of the input, which is repeated when the target has another inventory.
    input: Arc<InputView>,
    pub(crate) debugger: Debugger,
    playback: Playback,
    /// Whether the session was running at the end of the last poll. Time spent paused is not simulated.
    was_running: bool,
    notices: Notices,
    note_view: Option<Arc<SavedView>>,
    pub(crate) recording: RecordingControl,
    journal: Option<Journaling>,
    pub(crate) unsaved: Unsaved,
    inspector: Inspector,
    diagnosers: Diagnosers,
    analyses: Analyses,
    pub(crate) explained: Option<Arc<Explained>>,
    /// Whether views have the cycle of `explained`.
    shows_explained_cycle: bool,
    reruns: Reruns,
    what_if: WhatIf,
    job: JobHandle,
    latencies: Option<Arc<Latencies>>,
    /// Set while the recording is being scanned in the background.
    scan: Option<Scan>,
    /// Set while the sandbox is served as a Kubernetes API.
    publisher: Option<Publisher>,
    writes: ClientWrites,
    /// Number of controller events that have been logged.
    n_logged: u64,
}

impl SandboxBackend {
    /// Creates a paused backend for a sandbox.
    pub fn new(sandbox: Sandbox) -> Self {
        Self::with_debugger(Debugger::new(sandbox))
    }

    /// Like `new`, but also measures plugin latencies.
    pub(crate) fn with_latencies(mut sandbox: Sandbox) -> Self {
        let latencies = Latencies::new();
        attach_meter(sandbox.scheduler_mut(), &latencies);
        Self { latencies: Some(latencies), ..Self::new(sandbox) }
    }

    /// Creates a paused backend for a sandbox or a recording with its history.
    pub fn with_debugger(mut debugger: Debugger) -> Self {
        let mut notices = Notices::default();
        if let Some(Ending::Truncated(reason) | Ending::Corrupt(reason)) = debugger.ending() {
            notices.reply(&Reply::IncompleteRecording { reason: reason.clone() });
        }
        let opening = navigation::report_opening(&mut debugger).unwrap_or(Reply::Done);
        notices.reply(&opening);

        Self {
            source: Str::default(),
            loaded: None,
            input: Arc::default(),
            debugger,
            playback: Playback::PAUSED,
            was_running: false,
            notices,
            note_view: saved_view(&opening),
            recording: RecordingControl::default(),
            journal: None,
            unsaved: Unsaved::default(),
            inspector: Inspector::default(),
            diagnosers: Diagnosers::default(),
            analyses: Analyses::default(),
            explained: None,
            shows_explained_cycle: false,
            reruns: Reruns::default(),
            what_if: WhatIf::default(),
            job: JobHandle::default(),
            latencies: None,
            scan: None,
            publisher: None,
            writes: ClientWrites::default(),
            n_logged: 0,
        }
    }

    /// Sets the name of the cluster in views.
    pub fn set_source(&mut self, source: Str) {
        self.source = source;
    }

    /// Sets the messages about loading the cluster from files.
    pub fn set_load_messages(&mut self, messages: Option<LoadMessages>) {
        self.loaded = messages.map(Arc::new);
    }

    /// Sets the handle through which long-running jobs report progress and check for cancellation.
    pub fn set_job(&mut self, job: &JobHandle) {
        self.debugger.set_job(job.clone());
        self.job = job.clone();
    }

    /// Enables starting and saving recordings.
    pub fn set_recording_control(&mut self, recording: RecordingControl) {
        self.recording = recording;
    }

    pub(crate) fn warn(&mut self, text: String) {
        self.notices.push(NoticeLevel::Warning, text);
    }

    pub(crate) fn set_scan(&mut self, scan: Scan) {
        self.scan = Some(scan);
    }

    /// Returns the debugger.
    pub const fn debugger(&self) -> &Debugger {
        &self.debugger
    }

    /// Returns the sandbox or replay at the current position.
    pub fn target(&self) -> &Target {
        self.debugger.target()
    }

    /// Returns the current position in the history.
    pub fn position(&self) -> Position {
        self.debugger.position()
    }

    /// Returns the run state.
    pub const fn run_state(&self) -> RunState {
        self.playback.run_state
    }

    /// Returns the simulation speed.
    pub const fn speed(&self) -> Speed {
        self.playback.speed
    }

    /// Returns the latest notice.
    pub const fn notice(&self) -> Option<&Notice> {
        self.notices.latest()
    }

    /// Returns the latest comparison of two branches.
    pub const fn comparison(&self) -> Option<&Numbered<BranchComparison>> {
        self.analyses.comparison.as_ref()
    }

    /// Returns the result of the latest fix or capacity analysis.
    pub const fn analysis(&self) -> Option<&Numbered<AnalysisResult>> {
        self.analyses.result.as_ref()
    }

    /// Returns the latest what-if query with its progress or result.
    pub fn what_if(&mut self) -> Option<Arc<WhatIfView>> {
        self.what_if.poll()
    }

    pub(crate) const fn is_what_if_running(&self) -> bool {
        self.what_if.is_running()
    }

    /// Returns the result of the inspection query. It is not refreshed while the session runs.
    pub fn inspected(&mut self) -> Option<Arc<Inspected>> {
        let position = (!self.playback.is_running()).then(|| self.position());
        self.inspector.view(self.debugger.target().scheduler(), Some(&self.debugger), position, &self.job)
    }

    /// Returns the timeline of the current branch.
    pub fn timeline(&mut self) -> Arc<Timeline> {
        self.debugger.timeline()
    }

    /// Reevaluates the watches.
    pub fn update_watches(&mut self) {
        self.debugger.update_watches();
    }

    /// Returns the breakpoints and watches.
    pub fn debug_view(&self) -> Arc<DebugView> {
        self.debugger.debug_view()
    }

    /// Returns the replay status, or `None` if no recording is being played.
    pub fn replay_view(&self) -> Option<ReplayView> {
        Some(ReplayView {
            ending: self.debugger.ending()?.clone(),
            percent_scanned: self.debugger.percent_scanned(),
            is_seeking: self.scan.is_some() && self.debugger.has_pending_seek(),
            divergence: self.debugger.divergence().cloned(),
        })
    }

    /// Returns the status of the active recording, if any.
    pub fn recorder_view(&self) -> Option<RecorderView> {
        Some(self.recording.view(self.debugger.sandbox()?.input_log()?.status()?))
    }

    /// Ends the recording, if there is one.
    pub fn finish_recording(&mut self, reason: &str) {
        if let Some(sandbox) = self.debugger.sandbox_mut() {
            sandbox.finish_recording(reason);
        }
    }

    /// Advances a running simulation by `wall` of wall-clock time. Returns early once `should_yield` returns
    /// `true`, so if the machine cannot sustain the speed, simulated time advances as fast as possible.
    pub fn tick(&mut self, wall: Duration, should_yield: impl FnMut() -> bool) {
        if self.playback.is_running() {
            let from = self.debugger.place().position;
            let reply = self.playback.tick(&mut self.debugger, wall, should_yield);
            self.notices.reply(&navigation::with_repeated_changes(&self.debugger, from, reply));
            log_internal_errors(self.debugger.target_mut().scheduler_mut());
        }
    }

    /// Drains the results of a background scan. Returns `Disconnected` once the scan has finished.
    pub fn apply_scan_results(&mut self, scan: &Scan) -> TryRecvError {
        let mut has_results = false;
        let state = loop {
            match scan.try_next() {
                Ok(result) => self.debugger.apply_scan_result(result),
                Err(state) => break state,
            }
            has_results = true;
        };

        // Retry a seek that found nothing in the part scanned so far.
        if has_results
            && let Some(to) = self.debugger.take_pending_seek()
            && !self.playback.is_running()
        {
            match navigation::seek(&mut self.debugger, to) {
                Reply::NotFoundYet { .. } => {}
                Reply::Done => self.notices.reply(&Reply::Found { description: None }),
                reply => self.notices.reply(&reply),
            }
        }

        state
    }

    /// Starts publishing the sandbox to `cache`. The change feed must have been enabled from the start
    /// ([`Sandbox::enable_change_feed`]), so that rewinding to a position reproduces the same state.
    pub fn serve_api(&mut self, cache: Arc<WatchCache>) {
        let n_restores = self.debugger.history().n_restores();
        self.publisher =
            self.debugger.sandbox().map(|sandbox| Publisher::new(cache, sandbox.api(), n_restores));
        self.publish();
    }

    /// Brings the watch cache up to date.
    pub fn publish(&mut self) {
        let n_restores = self.debugger.history().n_restores();
        if let Some(publisher) = &mut self.publisher
            && let Some(sandbox) = self.debugger.sandbox_mut()
        {
            let feed = sandbox.drain_change_feed();
            publisher.publish(sandbox, feed, n_restores);
        }
    }

    /// Applies a write of an API client and responds to it.
    fn serve_write(&mut self, ticket: &Ticket) {
        if self.position().is_past() || self.debugger.is_mid_cycle() {
            return ticket.reject(
                "the sandbox is rewound; writes are rejected until the console returns to the latest position",
            );
        }

        let request = ticket.request();
        if ticket.is_dry_run() {
            return ticket
                .respond_dry_run(self.target().to_sandbox_without_controllers().execute_request(request));
        }

        let start = self.debugger.begin_move();
        let n_changes = self.debugger.n_changes();
        let result = self.writes.apply(&mut self.debugger, request, Instant::now());
        self.count_unsaved(0, self.debugger.n_changes() - n_changes);
        self.publish();
        let (OperationResult::Responded(result), Some(publisher)) = (result, &self.publisher) else {
            return ticket.reject("unexpected response from the sandbox");
        };

        let response = publisher.reply(request, result);
        if self.debugger.check_breakpoints(start) {
            self.notices.reply(&self.playback.pause_at_breakpoint(&self.debugger));
        }
        ticket.respond(response);
    }

    fn dispatch(&mut self, command: SessionCommand) -> Result<Reply, CommandError> {
        match command {
            SessionCommand::Run(command) => Ok(self.playback.execute(&mut self.debugger, &self.job, command)),
            SessionCommand::StepPod(pod, step) => self.playback.step_pod(&mut self.debugger, &pod, step),
            SessionCommand::Navigate(command) => {
                let result = navigation::execute(&mut self.debugger, command);
                if !matches!(result, Err(CommandError::NoSearch)) {
                    self.playback.pause();
                }
                result
            }
            SessionCommand::Edit(edit) => self.edit_or_rerun(edit),
            SessionCommand::Editor(command) => {
                self.playback.pause();
                Ok(retry::execute(&mut self.debugger, &mut self.playback, &self.reruns, command))
            }
            SessionCommand::Debug(command) => self.debug(command),
            SessionCommand::Record(command) => self.record(command),
            SessionCommand::Analyze(command) => self.analyze(command),
            SessionCommand::LoadPreset(preset) => Ok(self.load_preset(&preset)),
            SessionCommand::Live(_) => Err(CommandError::NotLive),
            // The session handle executes these.
            SessionCommand::CancelJob(_) | SessionCommand::Quit => Err(CommandError::Unsupported),
        }
    }

    /// Applies an edit, to the cycle that is shown if it changes the scheduler.
    fn edit_or_rerun(&mut self, edit: Edit) -> Result<Reply, CommandError> {
        if let Some(disruption) = Disruption::of(&edit, &self.debugger)
            && !self.reruns.is_in_lesson()
        {
            let reply = self.edit(edit)?;
            return Ok(disruption.judge(&mut self.debugger, reply));
        }
        if self.playback.is_running() {
            return self.edit(edit);
        }
        if let Some(pod) = self.reruns.pod_for(&edit, &self.debugger) {
            return rerun::run(&mut self.debugger, &mut self.playback, pod, edit);
        }

        let is_for_later = self.reruns.leaves_outdated_cycle(&edit, &self.debugger);
        let reply = self.edit(edit)?;
        Ok(if is_for_later { Reply::EditedForLater(Box::new(reply)) } else { reply })
    }

    fn edit(&mut self, edit: Edit) -> Result<Reply, CommandError> {
        let n_branches = self.position().n_branches;
        let start = self.debugger.begin_move();
        let start = if self.playback.is_running() { start } else { None };

        if matches!(edit, Edit::Rule(_) | Edit::Configure { .. } | Edit::Preset(_)) {
            // Another scheduler always starts a branch, so that it can be compared with the previous one.
            self.debugger.target().to_sandbox().edit(&edit)?;
            self.debugger.begin_branch();
        } else {
            self.debugger.validate_edit(&edit)?;
        }

        let OperationResult::Edited(result) = self.debugger.change(&Operation::Edit(edit)) else {
            return Ok(Reply::Done);
        };
        if self.debugger.check_breakpoints(start) {
            return Ok(self.playback.pause_at_breakpoint(&self.debugger));
        }

        let position = self.position();
        let new_branch = (position.n_branches > n_branches).then_some(position.branch);
        Ok(Reply::Edited { outcome: result?, new_branch })
    }

    fn debug(&mut self, command: DebugCommand) -> Result<Reply, CommandError> {
        match command {
            DebugCommand::RunTo(condition) => {
                self.debugger.breakpoints_mut().run_to(Some(condition));
                self.playback.start(&self.debugger, RunState::Running);
                Ok(Reply::Done)
            }
            DebugCommand::RunBackTo(condition) => {
                self.playback.pause();
                let stop = self.debugger.back_to_condition(&condition).cloned();
                Ok(stop.map_or(Reply::ConditionNeverTrue(condition), Reply::RewoundToCondition))
            }
            command => Ok(Reply::BreakpointsChanged(self.debugger.change_breakpoints(command)?)),
        }
    }

    fn record(&mut self, command: RecordCommand) -> Result<Reply, CommandError> {
        match command {
            RecordCommand::Start(_) if self.recorder_view().is_some() => Err(CommandError::AlreadyRecording),
            RecordCommand::Start(to) => {
                if self.debugger.sandbox().is_none() {
                    return Err(CommandError::ReplayNotRecordable);
                }
                if !self.is_savable() {
                    return Err(CommandError::NotRecordable);
                }

                // Only new operations are recorded, so the stored ones after this position must not be followed.
                if self.debugger.is_past() {
                    self.debugger.fork();
                }

                let sandbox = self.debugger.sandbox().ok_or(CommandError::ReplayNotRecordable)?;
                let mut log = sandbox.input_log().ok_or(CommandError::NotRecordable)?;
                self.recording.start(&mut log, self.debugger.history().machine(), &to)
            }
            RecordCommand::Save(request) => self.save(&request),
            RecordCommand::StartJournal(journal) => {
                self.journal = Some(Journaling::new(journal));
                Ok(Reply::Done)
            }
            RecordCommand::SetOpenedFile(stamp) => {
                self.recording.set_opened_file(stamp);
                Ok(Reply::Done)
            }
            RecordCommand::Stop => {
                let sandbox = self.debugger.sandbox().ok_or(CommandError::NotRecording)?;
                let mut log = sandbox.input_log().ok_or(CommandError::NotRecording)?;
                self.recording.stop(&mut log, sandbox.scheduler())
            }
            RecordCommand::Mark(name) => Ok(self.mark(MarkKind::Marker, name, None)),
            RecordCommand::Note(text, view) => Ok(self.mark(MarkKind::Note, text, view)),
        }
    }

    fn save(&mut self, request: &SaveRequest) -> Result<Reply, CommandError> {
        if !self.is_savable() && request.content != SaveContent::Cluster {
            return Err(CommandError::NotRecordable);
        }
        self.save_with(request, |save, debugger| save.run(&request.content, debugger))
    }

    /// Lets `write` produce the file of a request.
    pub(crate) fn save_with(
        &mut self,
        request: &SaveRequest,
        write: impl FnOnce(Save<'_>, &Debugger) -> Result<Reply, CommandError>,
    ) -> Result<Reply, CommandError> {
        let reply = write(self.recording.prepare_save(request, &self.job)?, &self.debugger)?;

        // Only a recording has all branches, and a copy with pseudonyms has no notes.
        if request.content == SaveContent::Recording && (!request.redacts || self.recording.is_redacted()) {
            self.unsaved = Unsaved::default();
            self.journal.iter_mut().for_each(Journaling::reset);
        }
        Ok(reply)
    }

    fn update_journal(&mut self) {
        let Some(journal) = &mut self.journal else { return };
        if self.unsaved == Unsaved::default() {
            return;
        }

        let format = || self.recording.format(false).ok();
        if let Err(error) = journal.update(&self.debugger, format, !self.playback.is_running()) {
            tracing::warn!(target: "session", "the journal has stopped: {error}");
            self.notices.reply(&Reply::JournalFailed { reason: error.to_string() });
        }
    }

    /// Returns false in the sandbox of a lesson, which the session's header does not describe.
    fn is_savable(&self) -> bool {
        self.debugger.sandbox().is_none_or(|sandbox| sandbox.input_log().is_some())
    }

    /// Counts the user's work, unless a recording has it or the session cannot be saved anyway.
    fn count_unsaved(&mut self, n_notes: usize, n_changes: usize) {
        let is_recorded = || self.recorder_view().is_some_and(|recorder| recorder.failure.is_none());
        if n_notes + n_changes > 0 && self.is_savable() && !is_recorded() {
            self.unsaved.n_notes += n_notes;
            self.unsaved.n_changes += n_changes;
        }
    }

    fn mark(&mut self, kind: MarkKind, text: String, view: Option<Box<SavedView>>) -> Reply {
        self.debugger.mark(kind, &text, view);
        self.count_unsaved(1, 0);
        Reply::Marked(kind, text)
    }

    fn analyze(&mut self, command: AnalysisCommand) -> Result<Reply, CommandError> {
        match command {
            AnalysisCommand::Compare(a, b) => return self.analyses.compare(&self.debugger, a, b),
            AnalysisCommand::CompareWithBaseline => {
                return self.analyses.compare_with_baseline(&self.debugger);
            }
            AnalysisCommand::OpenComparedCycle(pod, side) => {
                self.playback.pause();
                return self.analyses.open_compared_cycle(&mut self.debugger, pod, side);
            }
            AnalysisCommand::LeaveComparedCycle => self.analyses.leave_compared_cycle(&mut self.debugger),
            AnalysisCommand::Fix(subject) => {
                return self.analyses.find_fixes(&self.debugger, &subject, &self.job);
            }
            AnalysisCommand::Capacity { subject, may_preempt } => {
                return self.analyses.capacity(&self.debugger, &subject, may_preempt, &self.job);
            }
            AnalysisCommand::TryFix(index) => return self.try_fix(index),
            AnalysisCommand::TryOnCycle(pod, edit) => {
                return rerun::run(&mut self.debugger, &mut self.playback, pod, edit);
            }
            AnalysisCommand::ApplyWhatIf => {
                return self.what_if.apply(&mut self.debugger, &mut self.playback);
            }
            AnalysisCommand::WhatIf(request) => {
                let target = self.target().as_reported();
                let reply = self.what_if.start(target, &request)?;
                self.playback.pause();
                return Ok(reply);
            }
            AnalysisCommand::DiscardWhatIf => self.what_if.discard(),
            AnalysisCommand::Inspect(query) => self.inspector.set_query(query),
            AnalysisCommand::Explain(subject) => self.explain(subject)?,
            AnalysisCommand::StopInspecting => self.inspector.clear(),
        }
        Ok(Reply::Done)
    }

    fn explain(&mut self, subject: HistorySubject) -> Result<(), CommandError> {
        self.playback.pause();
        let explained = Explained::new(&self.debugger, subject, &self.job);

        // The page keeps the error, but a script must see the command fail.
        let failure =
            explained.result.as_ref().err().map(|error| CommandError::Unexplained(error.to_string()));
        self.shows_explained_cycle = true;
        self.explained = Some(Arc::new(explained));
        failure.map_or(Ok(()), Err)
    }

    fn pod_of_explained_cycle(&self) -> Option<NamespacedName> {
        let cycle = self.explained.as_ref()?.cycle.as_ref()?;
        self.shows_explained_cycle.then(|| cycle.trace.pod_key())
    }

    /// Applies a fix on a new branch and runs until the pods of its workload are bound.
    fn try_fix(&mut self, index: usize) -> Result<Reply, CommandError> {
        let (fix, workload) = self.analyses.fix(index)?;
        if self.position().is_recorded || self.debugger.is_past() {
            self.playback.pause();
        } else {
            // A failed edit must not create a branch.
            self.debugger.target().to_sandbox().edit(&fix.edit())?;
            self.debugger.begin_branch();
        }
        self.edit(fix.edit())?;
        let is_bound = analyses::run_until_bound(&mut self.debugger, &workload);
        self.debugger.extend_change(None);
        Ok(Reply::FixApplied { branch: self.position().branch, title: fix.title(), workload, is_bound })
    }

    fn load_preset(&mut self, preset: &SessionPreset) -> Reply {
        self.playback.pause();
        self.debugger.reset(preset.initial());
        self.inspector.invalidate();
        self.diagnosers = Diagnosers::default();
        if let Some(latencies) = &self.latencies {
            attach_meter(self.debugger.target_mut().scheduler_mut(), latencies);
        }
        for operation in preset.operations.iter() {
            self.debugger.apply(operation.clone());
        }
        Reply::Done
    }

    /// Writes the new events to the log file.
    fn log_controller_events(&mut self) {
        let Some(log) = self.debugger.target().sandbox().and_then(Sandbox::controllers) else { return };
        for event in log.since(self.n_logged) {
            let simulated_at = event.at.as_nanos();
            if event.is_warning {
                tracing::warn!(target: "sandbox", in_history = Empty, simulated_at, "{event}");
            } else {
                tracing::info!(target: "sandbox", in_history = Empty, simulated_at, "{event}");
            }
        }
        // The total is lower after a rewind.
        self.n_logged = log.n_events();
    }
}

impl Backend for SandboxBackend {
    type Command = SessionCommand;
    /// A write of a client of the served API.
    type Event = Ticket;
    type View = SessionView;

    fn execute(&mut self, command: SessionCommand) -> Result<Reply, CommandError> {
        // The console sends these as it starts, and they must not change what it shows.
        if let SessionCommand::Record(
            setup @ (RecordCommand::StartJournal(_) | RecordCommand::SetOpenedFile(_)),
        ) = command
        {
            return self.record(setup);
        }

        // A command can take long, and must not delay what the previous one has added.
        self.update_journal();
        if !matches!(
            command,
            SessionCommand::Run(RunCommand::SetSpeed(_) | RunCommand::Faster | RunCommand::Slower)
        ) {
            self.debugger.breakpoints_mut().run_to(None);
        }
        self.shows_explained_cycle = false;
        self.writes.end();

        let job = job_label(&command).map(|label| self.job.begin(label));
        let reports_cancellation = matches!(
            command,
            SessionCommand::Run(RunCommand::Advance(_)) | SessionCommand::Record(RecordCommand::Save(_))
        );
        let is_forward = matches!(command, SessionCommand::Run(_) | SessionCommand::StepPod(..));
        let from = self.debugger.place().position;
        let n_changes = self.debugger.n_changes();
        let was_unforked = self.debugger.is_unforked_replay();
        let motion = Motion::of(&command);
        let mut result = self.dispatch(command);
        self.reruns.observe(motion, self.pod_of_explained_cycle());
        // A preset starts with no changes.
        self.count_unsaved(0, self.debugger.n_changes().saturating_sub(n_changes));

        // A canceled analysis keeps what it has found so far, and its reply states that.
        let has_result = matches!(result, Ok(Reply::Analyzed(_)));
        if job.is_some_and(|job| job.is_canceled()) && !reports_cancellation && !has_result {
            result = Err(CommandError::Canceled);
        }

        if let Some(view) = result.as_ref().ok().and_then(saved_view) {
            self.note_view = Some(view);
        }

        log_internal_errors(self.debugger.target_mut().scheduler_mut());
        let position_report = navigation::report_position(&mut self.debugger);
        let reply = match result? {
            reply @ (Reply::Undone { .. } | Reply::Redone { .. } | Reply::Switched { .. }) => reply,
            reply => position_report.unwrap_or(reply),
        };
        let is_first_fork =
            was_unforked && !self.debugger.is_unforked_replay() && !self.debugger.position().is_recorded;
        let reply = if is_first_fork { Reply::FirstFork(Box::new(reply)) } else { reply };
        Ok(if is_forward { navigation::with_repeated_changes(&self.debugger, from, reply) } else { reply })
    }

    fn notices(&mut self) -> &mut Notices {
        &mut self.notices
    }

    fn handle_event(&mut self, ticket: Ticket) -> Refresh {
        self.serve_write(&ticket);
        Refresh::Now
    }

    fn poll(&mut self, elapsed: Duration, mut has_message: impl FnMut() -> bool) -> Refresh {
        let start = Instant::now();
        let wall = if self.was_running { elapsed } else { Duration::ZERO };
        self.tick(wall, || has_message() || start.elapsed() >= VIEW_INTERVAL);
        self.was_running = self.playback.is_running();
        self.scan = self.scan.take().filter(|scan| self.apply_scan_results(scan) == TryRecvError::Empty);
        self.publish();
        self.log_controller_events();
        self.update_journal();
        match (self.was_running, &self.scan) {
            (true, _) => Refresh::After(VIEW_INTERVAL),
            (false, Some(_)) => Refresh::After(SCAN_VIEW_INTERVAL),
            (false, None) => Refresh::Now,
        }
    }

    fn next_poll(&self) -> Option<Duration> {
        let scan = self.scan.is_some().then_some(SCAN_INTERVAL);
        let what_if = self.what_if.is_running().then_some(WHAT_IF_INTERVAL);
        let journal = self.journal.as_ref().and_then(Journaling::next_poll);
        [self.playback.next_tick(&self.debugger), scan, what_if, journal].into_iter().flatten().min()
    }

    fn view(&mut self, n_processed: u64) -> SessionView {
        self.update_watches();
        let timeline = self.timeline();
        let inspected = self.inspected();
        let what_if = self.what_if();

        if !Arc::ptr_eq(&self.input.inventory, self.target().inventory()) {
            self.input = Arc::new(InputView::of_target(self.target()));
        }

        let position = (!self.playback.is_running()).then(|| self.position());
        let target = self.debugger.target();
        let scenario = target.sandbox().and_then(Sandbox::scenario);

        let view = SessionView {
            diagnoser: Some(self.diagnosers.of_target(target, position)),
            now: target.now(),
            input: Arc::clone(&self.input),
            loaded: self.loaded.clone(),
            running_controllers: target
                .sandbox()
                .map_or(RunningControllers::None, Sandbox::running_controllers),
            finished_scenario: scenario.filter(|it| it.is_over()).cloned().map(Arc::new),
            n_processed,
            run_state: self.run_state(),
            speed: self.speed(),
            elapsed: target.elapsed(),
            next_timeout: target.next_timeout_reason().map(|(at, timer)| (at - target.now(), timer)),
            position: self.position(),
            is_rewound: self.debugger.is_rewound(),
            can_undo: self.debugger.can_undo(),
            can_redo: self.debugger.can_redo(),
            timeline,
            branches: self.debugger.branch_views(),
            changes: self.debugger.change_views(),
            debug: self.debug_view(),
            replay: self.replay_view().map(Arc::new),
            explained: self.explained.clone(),
            recorder: self.recorder_view(),
            unsaved: self.unsaved,
            redacts_files: self.recording.is_redacted(),
            controllers: target.sandbox().and_then(Sandbox::controllers_view).map(Arc::new),
            controller_log: target.sandbox().and_then(Sandbox::controllers).cloned().unwrap_or_default(),
            rules: target.scheduler().rules(),
            faults: target.sandbox().map(Sandbox::faults).unwrap_or_default(),
            latency: self.latencies.as_ref().map(|latencies| Arc::new(latencies.view())),
            inspected,
            internals: self.inspector.needs_internals().then(|| Arc::new(target.scheduler().internals())),
            comparison: self.comparison().cloned(),
            analysis: self.analysis().cloned(),
            what_if,
            note_view: self.note_view.clone(),
            notice: self.notice().cloned(),
            ..SessionView::new(self.source.clone(), Arc::new(target.scheduler().view()))
        };
        if self.shows_explained_cycle { view.with_explained_cycle() } else { view }
    }

    fn preview(&self, last: &SessionView) -> Option<SessionView> {
        let run_state = self.run_state();
        (run_state != last.run_state).then(|| SessionView { run_state, ..last.clone() })
    }
}

/// Returns the view of the note to which a command has gone.
fn saved_view(reply: &Reply) -> Option<Arc<SavedView>> {
    let Reply::AtMarks(group) = reply else { return None };
    group.view.clone().map(Arc::new)
}

/// Makes `scheduler` report its plugin latencies to `latencies`.
pub(crate) fn attach_meter(scheduler: &mut Scheduler, latencies: &Arc<Latencies>) {
    let meter: Arc<dyn Meter> = Arc::<Latencies>::clone(latencies);
    scheduler.measure(&meter);
}

pub(crate) fn log_internal_errors(scheduler: &mut Scheduler) {
    for error in scheduler.take_internal_errors() {
        tracing::warn!(target: "scheduler", in_history = Empty, "{error}");
    }
}

/// Returns the progress label of a command that may take long, or `None` for other commands.
fn job_label(command: &SessionCommand) -> Option<String> {
    Some(match command {
        SessionCommand::Navigate(command) => return navigation::job_label(command),
        SessionCommand::Analyze(AnalysisCommand::Fix(subject)) => {
            format!("searching for fixes for {subject}")
        }
        SessionCommand::Analyze(AnalysisCommand::Capacity { subject, .. }) => {
            format!("computing the capacity for {subject}")
        }
        SessionCommand::StepPod(pod, _)
        | SessionCommand::Analyze(
            AnalysisCommand::OpenComparedCycle(pod, _) | AnalysisCommand::TryOnCycle(pod, _),
        ) => {
            format!("opening the cycle of {pod}")
        }
        SessionCommand::Analyze(AnalysisCommand::Explain(_)) => "searching the history".to_owned(),
        SessionCommand::Analyze(AnalysisCommand::Compare(a, b)) => format!("comparing branches {a} and {b}"),
        SessionCommand::Analyze(AnalysisCommand::CompareWithBaseline) => "comparing".to_owned(),
        SessionCommand::Debug(DebugCommand::RunBackTo(condition)) => format!("rewinding to {condition}"),
        SessionCommand::Run(RunCommand::Advance(_)) => "advancing time".to_owned(),
        SessionCommand::Record(RecordCommand::Save(request)) => match request.content {
            SaveContent::Recording | SaveContent::Cluster => "saving".to_owned(),
            SaveContent::Export(_) => "exporting".to_owned(),
        },
        _ => return None,
    })
}
