//! The history thread of a live session, which also runs its forks.
//!
//! The thread shares the inputs in the flight recorder's ring. Rewinding replays them on clones of the
//! scheduler. Nothing here writes to the cluster: a clone's effects are completed with the recorded results,
//! and a fork is a sandbox with its own API. The live session keeps running, however long a seek takes.

use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Instant;

use tokio::sync::watch;

use schedscope_api::{Duration, Str};
use schedscope_debugger::branches::BranchView;
use schedscope_debugger::breakpoints::{Breakpoints, DebugCommand};
use schedscope_debugger::comparison::BranchComparison;
use schedscope_debugger::live::LiveUpdate;
use schedscope_debugger::timeline::Timeline;
use schedscope_debugger::{Debugger, Position};
use schedscope_sandbox::job::JobHandle;

use super::cluster_reads::ClusterReads;
use crate::backend::{Backend, Message, Notices, Refresh, Sender, SessionLoop};
use crate::command::{RecordCommand, RunCommand, SessionCommand};
use crate::error::CommandError;
use crate::fetcher::ClusterAccess;
use crate::flight::{self, FlightRecorder, Reader};
use crate::journal::Journal;
use crate::recording::{RecordingControl, SESSION_CLOSED};
use crate::reply::Reply;
use crate::sandbox::explained::Explained;
use crate::sandbox::{SandboxBackend, VIEW_INTERVAL};
use crate::save_request::{RecordTo, SaveRequest};
use crate::view::{AnalysisResult, ForkView, Notice, Numbered, SessionView, Unsaved, WhatIfView};

/// Interval at which the ring is read. Each read that finds new inputs adds a checkpoint, so a seek near the live
/// cluster replays at most this much.
const READ_INTERVAL: Duration = Duration::from_millis(500);
/// Maximum time to wait for that checkpoint.
const CHECKPOINT_TIMEOUT: Duration = Duration::from_millis(50);

/// A command for the history thread.
#[derive(Debug)]
pub enum HistoryCommand {
    /// A command for the past position or fork being shown, or for the live tail if there is none.
    Session(SessionCommand),
    /// Returns the display to the live cluster.
    ShowLive,
    /// Starts recording the live scheduler, from the start of the current segment.
    StartRecording(RecordTo),
    /// Stops that recording.
    StopRecording,
    /// Saves the retained history of the live scheduler, with its forks.
    Save(SaveRequest),
    /// Keeps unsaved notes and forks in this journal.
    StartJournal(Journal),
    /// Counts a note or a marker that only the ring in memory has.
    CountUnsavedNote,
}

/// The state that the history thread publishes.
#[derive(Clone, Debug)]
pub struct HistoryView {
    /// Number of commands that have been executed.
    pub n_processed: u64,
    /// The past position or fork being shown, or `None` if the live cluster is.
    pub shown: Option<Arc<SessionView>>,
    /// Whether a fork is shown.
    pub is_fork: bool,
    /// The timeline and the position of the live tail, if the live cluster is shown.
    pub live_tail: Option<(Arc<Timeline>, Position)>,
    /// The branches.
    pub branches: Arc<[BranchView]>,
    /// The latest branch comparison.
    pub comparison: Option<Numbered<BranchComparison>>,
    /// The latest analysis result.
    pub analysis: Option<Numbered<AnalysisResult>>,
    /// The current what-if query.
    pub what_if: Option<Arc<WhatIfView>>,
    /// The latest explanation of what the cluster did.
    pub explained: Option<Arc<Explained>>,
    /// The counts of the user's changes, notes and markers that are not saved.
    pub unsaved: Unsaved,
    /// The latest notice.
    pub notice: Option<Notice>,
    /// The number of checkpoints and their estimated size in bytes.
    pub checkpoints: (usize, usize),
}

impl HistoryView {
    /// Adds the history to a view of the live cluster, or substitutes the past position or fork being shown.
    pub(super) fn merge_into(&self, live: SessionView) -> SessionView {
        let mut view = match self.shown.as_deref().cloned() {
            Some(shown) => {
                let (fork_view, recorder) = if self.is_fork {
                    (ForkView::Fork, shown.recorder)
                } else {
                    (ForkView::Past { ahead: live.elapsed.saturating_sub(shown.elapsed) }, live.recorder)
                };
                let SessionView { live, loaded, notice, n_processed, outputs, .. } = live;
                SessionView {
                    live,
                    loaded,
                    notice,
                    n_processed,
                    fork_view: Some(fork_view),
                    recorder,
                    outputs,
                    ..shown
                }
            }
            None => live,
        };

        if let Some(live_tail) = self.live_tail.clone() {
            (view.timeline, view.position) = live_tail;
        }
        view.explained.clone_from(&self.explained);
        SessionView {
            branches: Arc::clone(&self.branches),
            comparison: self.comparison.clone(),
            analysis: self.analysis.clone(),
            what_if: self.what_if.clone(),
            unsaved: self.unsaved,
            ..view
        }
    }
}

/// A handle to the history thread. Dropping it ends the thread, and only `shut_down` waits for that.
#[derive(Debug)]
pub struct HistoryHandle {
    /// Sending fails only if the thread has panicked, which it has logged.
    sender: Sender<HistoryBackend>,
    pub(super) views: watch::Receiver<Arc<HistoryView>>,
    n_sent: u64,
    /// The number of the last command that may change what is shown.
    last_move: u64,
    thread: JoinHandle<()>,
}

impl HistoryHandle {
    /// Starts the thread, at the oldest segment of `flight`.
    ///
    /// # Errors
    /// Returns an error if the thread cannot be spawned.
    pub fn start(
        flight: &FlightRecorder,
        source: Str,
        breakpoints: Breakpoints,
        cluster: Option<ClusterAccess>,
        job: &JobHandle,
    ) -> std::io::Result<Self> {
        let format = flight.format();
        let recording = RecordingControl::new(format.header.clone(), format.masking.clone(), None)
            .with_redaction(format.redact_with.is_some());

        let mut debugger =
            Debugger::of_live(&flight.oldest_checkpoint(), &format.header, flight.history_limits());
        *debugger.breakpoints_mut() = breakpoints;
        let mut sandbox = SandboxBackend::with_debugger(debugger);
        sandbox.set_source(source);
        sandbox.set_job(job);
        sandbox.set_recording_control(recording);

        let mut backend = HistoryBackend {
            sandbox,
            reads: ClusterReads::new(cluster),
            is_at_live: true,
            shown: None,
            flight: flight.clone(),
            reader: flight.reader(),
            next_read: Instant::now(),
            checkpoint_at: None,
            has_past_marks: false,
            job: job.clone(),
        };

        let (mut session, sender) = SessionLoop::new(&mut backend)?;
        let views = session.views.subscribe();
        let thread = std::thread::Builder::new().name("history".to_owned()).spawn(move || {
            let close = |backend: &mut HistoryBackend| backend.sandbox.finish_recording(SESSION_CLOSED);
            if let Some(message) = session.run_catching_panic(&mut backend, close) {
                tracing::error!(target: "live", "the history cannot be shown because its thread panicked: {message}");
            }
        })?;
        Ok(Self { sender, views, n_sent: 0, last_move: 0, thread })
    }

    /// Sends a command. Returns `false` if the thread has exited.
    pub fn send(&mut self, command: HistoryCommand) -> bool {
        self.n_sent += 1;
        if matches!(command, HistoryCommand::Session(_) | HistoryCommand::ShowLive) {
            self.last_move = self.n_sent;
        }
        self.sender.send(Message::Command(command)).is_ok()
    }

    /// Forwards a change to the breakpoints or watches, which the live backend has already applied and reported.
    pub(super) fn change_breakpoints(&self, command: DebugCommand) {
        let _ = self.sender.send(Message::Event(command));
    }

    /// Returns the latest view, or `None` if the thread has exited.
    pub fn view(&self) -> Option<Arc<HistoryView>> {
        self.views.has_changed().is_ok().then(|| Arc::clone(&self.views.borrow()))
    }

    /// Returns whether `view` reflects all commands that have been sent.
    pub const fn is_current(&self, view: &HistoryView) -> bool {
        view.n_processed >= self.n_sent
    }

    /// Returns whether a command that `view` does not reflect may change what is shown.
    pub(super) const fn may_move(&self, view: &HistoryView) -> bool {
        view.n_processed < self.last_move
    }

    pub(super) const fn n_sent(&self) -> u64 {
        self.n_sent
    }

    /// Stops the thread and waits until it has finished its recordings.
    pub(super) fn shut_down(self) {
        let _ = self.sender.send(Message::Quit);
        let _ = self.thread.join();
    }
}

struct HistoryBackend {
    sandbox: SandboxBackend,
    reads: ClusterReads,
    /// Whether the live cluster is shown. If so, `sandbox` is paused.
    is_at_live: bool,
    /// The cached view of `sandbox`, which new live inputs do not change.
    shown: Option<Arc<SessionView>>,
    flight: FlightRecorder,
    reader: Reader,
    next_read: Instant,
    /// The position of the latest checkpoint.
    checkpoint_at: Option<flight::Position>,
    /// Whether the user has added a mark at a past position, which the ring cannot hold.
    has_past_marks: bool,
    job: JobHandle,
}

impl HistoryBackend {
    /// Returns whether the screen depends on the sandbox: a what-if also runs while the live cluster is shown.
    const fn is_sandbox_shown(&self) -> bool {
        !self.is_at_live || self.sandbox.is_what_if_running()
    }

    fn show_live(&mut self) {
        self.sandbox.command(RunCommand::Pause);
        self.sandbox.debugger.go_to_live();
        self.is_at_live = true;
    }

    /// Executes a command on the current state of the cluster, including what the scheduler does not watch.
    fn execute_at_live(&mut self, command: SessionCommand) -> Result<Reply, CommandError> {
        let supplement = self.reads.before(&command, &self.job)?;
        self.read_ring(false);
        self.sandbox.debugger.go_to_live();
        self.sandbox.debugger.target_mut().set_supplement(supplement);

        self.is_at_live = false;
        let result = self.sandbox.execute(command);
        if self.sandbox.debugger.is_at_live() {
            self.sandbox.debugger.target_mut().set_supplement(None);
            self.show_live();
        }
        result
    }

    /// Saves a recording of the live scheduler.
    fn save(&mut self, request: &SaveRequest) -> Result<Reply, CommandError> {
        let _job = self.job.begin("saving");

        // The ring has neither forks nor marks in the past, and it has the session's own redaction.
        if self.has_past_marks || self.sandbox.position().n_branches > 1 || request.redacts {
            return self.sandbox.save_with(request, |save, debugger| save.run(&request.content, debugger));
        }

        self.sandbox.save_with(request, |mut save, _| {
            let n_inputs = save.write(|output| Ok(self.flight.save(output, &self.job)?))?;
            Ok(save.saved(n_inputs, 1, 0))
        })
    }

    /// Brings the live branch up to date with the ring. Returns whether it has changed.
    fn read_ring(&mut self, adds_checkpoint: bool) -> bool {
        let ring = self.reader.ring();
        let debugger = &mut self.sandbox.debugger;
        let is_due = adds_checkpoint && self.checkpoint_at != Some(ring.end());
        let state = if is_due { ring.state(CHECKPOINT_TIMEOUT) } else { None };
        let end = state.as_ref().map_or_else(|| ring.end(), |state| state.position);

        let before = debugger.position();
        let mut is_discarded = false;
        while let Some(batch) = self.reader.read(end) {
            if let Some(start) = &batch.start {
                let number = start.number;
                let is_after_gap = start.n_lost > 0;
                is_discarded |= debugger.update_live(LiveUpdate::Segment {
                    number,
                    checkpoint: &start.checkpoint,
                    is_after_gap,
                });
            }
            for entry in &batch.entries {
                debugger.update_live(LiveUpdate::Entry(entry));
            }
            self.checkpoint_at = None;
        }

        let has_read = self.checkpoint_at.is_none();
        if let Some(state) = state.filter(|state| state.position == self.reader.position()) {
            debugger.update_live(LiveUpdate::Checkpoint(&state.checkpoint));
            self.checkpoint_at = Some(state.position);
        }

        is_discarded |= debugger.update_live(LiveUpdate::Trim(ring.oldest_segment()));
        let has_changed = has_read || debugger.position() != before;
        if is_discarded && !self.is_at_live {
            self.shown = None;
            self.notices().reply(&Reply::PositionDiscarded);
        }
        has_changed
    }
}

impl Backend for HistoryBackend {
    type Command = HistoryCommand;
    type Event = DebugCommand;
    type View = HistoryView;

    fn execute(&mut self, command: HistoryCommand) -> Result<Reply, CommandError> {
        self.shown = None;
        self.read_ring(false);

        match command {
            HistoryCommand::Session(command) if self.is_at_live => self.execute_at_live(command),
            // Reaching the end of the history does not leave it: the next step would be a real one.
            HistoryCommand::Session(command) => {
                let reply = self.sandbox.execute(command)?;
                self.has_past_marks |=
                    matches!(reply, Reply::Marked(..)) && self.sandbox.debugger.is_on_live_branch();
                Ok(reply)
            }
            HistoryCommand::ShowLive => {
                self.show_live();
                Ok(Reply::Done)
            }
            HistoryCommand::StartRecording(_) if self.flight.recording().is_some() => {
                Err(CommandError::AlreadyRecording)
            }
            HistoryCommand::StartRecording(to) => {
                let path = self.sandbox.recording.format(false)?.path(&to);
                self.flight.record(&path)?;
                Ok(Reply::Recording { file: path.to_string_lossy().as_ref().into() })
            }
            HistoryCommand::StopRecording => {
                let status = self.flight.stop_recording().ok_or(CommandError::NotRecording)??;
                Ok(Reply::RecordingStopped { file: status.name, n_inputs: Some(status.stats.inputs) })
            }
            HistoryCommand::Save(request) => self.save(&request),
            HistoryCommand::StartJournal(journal) => {
                self.sandbox.execute(RecordCommand::StartJournal(journal).into())
            }
            HistoryCommand::CountUnsavedNote => {
                self.sandbox.unsaved.n_notes += 1;
                Ok(Reply::Done)
            }
        }
    }

    fn notices(&mut self) -> &mut Notices {
        self.sandbox.notices()
    }

    fn handle_event(&mut self, command: DebugCommand) -> Refresh {
        _ = self.sandbox.debugger.change_breakpoints(command);
        self.shown = None;
        Refresh::Now
    }

    fn poll(&mut self, elapsed: Duration, _has_message: impl FnMut() -> bool) -> Refresh {
        let mut refresh = Refresh::Never;
        if Instant::now() >= self.next_read {
            refresh = if self.read_ring(true) { Refresh::Now } else { refresh };
            self.next_read = Instant::now() + READ_INTERVAL;
        }
        let is_active = self.is_sandbox_shown() && self.sandbox.next_poll().is_some();
        self.sandbox.poll(elapsed, || false);
        if is_active {
            self.shown = None;
            refresh = refresh.min(Refresh::After(VIEW_INTERVAL));
        }
        refresh
    }

    fn next_poll(&self) -> Option<Duration> {
        let read = self.next_read.saturating_duration_since(Instant::now());
        let poll = if self.is_sandbox_shown() { self.sandbox.next_poll() } else { None };
        Some(poll.map_or(read, |poll| poll.min(read)))
    }

    fn view(&mut self, n_processed: u64) -> HistoryView {
        if self.is_at_live {
            self.shown = None;
        } else if self.shown.is_none() {
            self.shown = Some(Arc::new(self.sandbox.view(0)));
        }

        let position = self.sandbox.position();
        let live_tail =
            self.is_at_live.then(|| (self.sandbox.timeline(), Position { index: position.end, ..position }));
        let what_if = self.sandbox.what_if();
        let debugger = &self.sandbox.debugger;

        HistoryView {
            what_if,
            n_processed,
            shown: self.shown.clone(),
            is_fork: !self.is_at_live && !debugger.is_on_live_branch(),
            live_tail,
            branches: debugger.branch_views(),
            comparison: self.sandbox.comparison().cloned(),
            analysis: self.sandbox.analysis().cloned(),
            explained: self.sandbox.explained.clone(),
            unsaved: self.sandbox.unsaved,
            notice: self.sandbox.notice().cloned(),
            checkpoints: (debugger.history().n_checkpoints(), debugger.history().checkpoint_bytes()),
        }
    }
}
