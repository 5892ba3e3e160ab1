//! The backend of a live cluster.
//!
//! Commands that rewind, search or address a branch are forwarded to the history thread. While a past position
//! or a fork is shown, steps and edits are forwarded too, and none of them reaches the live scheduler. A
//! [`LiveCommand`] always does.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::runtime::Handle;
use tokio::sync::mpsc;

use schedscope_api::fact::Fact;
use schedscope_api::{Kind, NamespacedName, Str, Time};
use schedscope_cluster::absence::{AbsenceTimer, GiveWay};
use schedscope_cluster::agreement::Decision;
use schedscope_cluster::cache_dump::{self, DumpSignal};
use schedscope_cluster::clock::now;
use schedscope_cluster::confirmation::{Refusal, Resolution};
use schedscope_cluster::connect::ConnectionInfo;
use schedscope_cluster::control::DisarmReason;
use schedscope_cluster::engine::Engine;
use schedscope_cluster::informers::Report;
use schedscope_cluster::login::Login;
use schedscope_cluster::metrics::plugin_latency::Latencies;
use schedscope_cluster::mutation_log::{MutationLog, OperatorView};
use schedscope_cluster::preempted_events::{EventReport, watch_preempted_events};
use schedscope_cluster::read_only::ReadOnly;
use schedscope_cluster::reflector::{WatchScope, reflect};
use schedscope_cluster::supervision::Pace;
use schedscope_cluster::view::LiveView;
use schedscope_cluster::write_gate::WriteGate;
use schedscope_cluster::writer::Writer;
use schedscope_debugger::breakpoints::{BreakpointChange, DebugCommand, DebugView};
use schedscope_debugger::inspect::Inspector;
use schedscope_recording::{MarkKind, SavedView};
use schedscope_sandbox::Supplement;
use schedscope_sandbox::edit::{self, Edit};
use schedscope_sandbox::job::JobHandle;
use schedscope_scheduler::input::Input;
use schedscope_scheduler::view::View;

use super::arming::{Arming, ArmingEvent, ElectionTasks, Purpose};
use super::effects::{EVENT_REFRESH, EffectExecutor};
use super::headless::{Headless, Inspection};
use super::history::{HistoryCommand, HistoryHandle, HistoryView};
use super::review::Review;
use super::setup::LiveSetup;
use super::stepping::{Stepping, TIME_SLICE};
use crate::backend::{Backend, Notices, Refresh};
use crate::causes::Diagnosers;
use crate::command::{AnalysisCommand, BackTo, LiveCommand, NavigateCommand, RecordCommand, SessionCommand};
use crate::error::CommandError;
use crate::fetcher::{ClusterAccess, Fetcher};
use crate::flight::FlightRecorder;
use crate::handle::LiveLink;
use crate::reads::Need;
use crate::reply::Reply;
use crate::sandbox::{attach_meter, log_internal_errors};
use crate::save_request::SaveContent;
use crate::view::{NoticeLevel, RecorderView, SessionView};

/// Capacity of the report channel. The reflectors block when it is full.
const REPORT_CHANNEL_CAPACITY: usize = 4_096;
/// The refresh after the scheduler's state has changed.
const CHANGED: Refresh = Refresh::After(Duration::from_millis(100));
/// The time between two views while only the clock changes.
const TICK: Duration = Duration::from_secs(1);
/// The interval at which a leader whose renewal is late checks whether it may schedule again.
const RENEWAL_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The events of a live session, in order of priority.
pub(super) enum LiveEvent {
    EffectResult(Input),
    Arming(ArmingEvent),
    HistoryChanged,
    Fetched(Need),
    PollRequested,
    Inspection(Inspection),
    Dump,
    Report(Kind, Report),
    Preempted(EventReport),
}

/// What the user sees, or has requested to see.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Displayed {
    Cluster,
    Past,
    Fork,
}

pub(super) struct LiveBackend {
    engine: Engine,
    target: ConnectionInfo,
    login: Login,
    started: Time,
    stepping: Stepping,
    absence_timer: AbsenceTimer,
    arming: Result<Arming, ReadOnly>,
    effects: EffectExecutor,
    dump_signal: DumpSignal,
    /// Starts the reflectors. `None` once they are running.
    start_reflectors: Option<Box<dyn FnOnce() + Send>>,
    reports: mpsc::Receiver<(Kind, Report)>,
    preempted_events: mpsc::Receiver<EventReport>,
    /// Whether a reflector may fall back to one namespace, which is known only after the initial lists.
    may_be_partial: bool,
    flight: Option<FlightRecorder>,
    /// Set while there is a console and a flight recorder.
    history: Option<HistoryHandle>,
    /// The number of the last notice taken over from the history thread.
    last_history_notice: u64,
    /// The number of forwarded commands whose results have been taken over from the history thread.
    n_history_replies: u64,
    /// The last cycle that was reported as held by a protection.
    last_held_cycle: Option<u64>,
    review: Review,
    notices: Notices,
    inspector: Inspector,
    /// Whether views have the cycle of the latest explanation.
    shows_explained_cycle: bool,
    diagnosers: Diagnosers,
    fetcher: Option<Fetcher>,
    job: JobHandle,
    /// `None` if the scheduler collects metrics instead.
    latencies: Option<Arc<Latencies>>,
    headless: Option<Headless>,
}

impl LiveBackend {
    /// Starts the reflectors, the history if there is a console, and arming if requested.
    pub fn start(setup: LiveSetup, runtime: &Handle, job: JobHandle) -> std::io::Result<Self> {
        let LiveSetup {
            mut engine, client, writes, target, kinds, fallback_namespace, flight, headless, ..
        } = setup;

        let started = flight.as_ref().map_or_else(now, |flight| flight.format().header.start);
        if let Some(flight) = &flight {
            engine = engine.with_capture(flight.sink());
        }

        let latencies = (!engine.scheduler().has_metrics()).then(Latencies::new);
        if let Some(latencies) = &latencies {
            attach_meter(engine.scheduler_mut(), latencies);
        }

        let access = writes.as_ref().ok();
        let writer = access.map(|access| {
            let _context = runtime.enter();
            let writer = Writer::new(access.client.clone(), setup.qps, setup.burst, &setup.host)
                .with_gates(*engine.scheduler().gates());
            match &access.registry {
                Some(registry) => writer.with_metrics(Arc::clone(registry), &target.server),
                None => writer,
            }
        });

        let is_armed = access.is_some_and(|access| access.is_armed);
        let election = access.and_then(|access| access.election.as_ref());
        let gate =
            WriteGate::new(election.map(|(_, options)| options.renew_deadline), engine.heartbeat().clone());
        // A standby instance may delay its caches if configured to; an observing session always needs them.
        let delays_caches = is_armed && election.is_some() && setup.operator.delays_caches;
        let monitor = headless.as_ref().map(|headless| headless.events.clone());

        let log = MutationLog::new(setup.operator, &target);
        if log.logs_withheld() {
            engine.retain_withheld();
        }

        let may_be_partial = fallback_namespace.is_some();
        let fetcher = headless.is_none().then(|| {
            let fallback_namespace = fallback_namespace.clone();
            Fetcher::new(ClusterAccess {
                client: client.clone(),
                runtime: runtime.clone(),
                fallback_namespace,
            })
        });

        // A session that starts as the scheduler requests no more than kube-scheduler does.
        let records_facts = flight.is_some() && !is_armed;
        let (event_sender, preempted_events) = mpsc::channel(REPORT_CHANNEL_CAPACITY);
        if records_facts {
            runtime.spawn(watch_preempted_events(client.as_client().clone(), event_sender));
        }

        let whole_objects = setup.transport.whole_objects().clone();
        let scope = WatchScope { fallback_namespace, includes_finished_pods: records_facts, whole_objects };
        let (report_sender, reports) = mpsc::channel(REPORT_CHANNEL_CAPACITY);
        let start = {
            let client = client.as_client().clone();
            let runtime = runtime.clone();
            move || {
                for kind in kinds {
                    runtime.spawn(reflect(client.clone(), kind, scope.clone(), report_sender.clone()));
                }
            }
        };
        let start_reflectors: Option<Box<dyn FnOnce() + Send>> = if delays_caches {
            Some(Box::new(start))
        } else {
            start();
            None
        };

        let stepping = Stepping::default();
        engine = engine.with_stop_conditions(stepping.breakpoints.clone());
        engine.set_pace(if setup.is_running { Pace::Free } else { Pace::Paused });
        let review = Review::new(&engine);
        let mut backend = Self {
            engine,
            target,
            login: setup.login,
            started,
            stepping,
            absence_timer: AbsenceTimer::new(log.settings().absence),
            arming: writes.map(|access| Arming::new(access, runtime.clone(), monitor)),
            effects: EffectExecutor::new(log, writer, gate, setup.transport, runtime.clone()),
            dump_signal: DumpSignal::listen(runtime)?,
            start_reflectors,
            reports,
            preempted_events,
            may_be_partial,
            flight,
            history: None,
            last_history_notice: 0,
            n_history_replies: 0,
            last_held_cycle: None,
            review,
            notices: Notices::default(),
            inspector: Inspector::default(),
            shows_explained_cycle: false,
            diagnosers: Diagnosers::default(),
            fetcher,
            job,
            latencies,
            headless,
        };

        if backend.has_viewers() {
            backend.start_history()?;
        } else {
            backend.update_tracing();
        }
        if is_armed {
            let result = backend.arm(false);
            backend.notices.report(result);
        }

        Ok(backend)
    }

    pub(crate) fn link(&mut self) -> LiveLink {
        let writes = self.headless.is_none().then(|| self.effects.log.subscribe());
        let needs = self.fetcher.as_ref().map(|fetcher| fetcher.needs.clone()).unwrap_or_default();
        LiveLink { presence: self.absence_timer.presence(), writes, login: self.login.clone(), needs }
    }

    pub(crate) fn election_tasks(&self) -> ElectionTasks {
        self.arming.as_ref().map(|arming| arming.tasks.clone()).unwrap_or_default()
    }

    /// Waits for in-flight writes, closes the flight recorder and releases the Lease.
    pub(crate) fn shut_down(mut self, runtime: &Handle) {
        if self.engine.has_deferred_writes() {
            // The operator has stopped before them, and has not continued.
            self.effects.hand_over_holds(&mut self.engine);
        }
        self.engine.prepare_handover(&self.effects.log.settings().operator, now());
        self.dispatch();

        runtime.block_on(self.effects.drain(self.engine.control().is_armed()));
        if let Some(flight) = &self.flight {
            flight.close(now(), self.engine.scheduler());
        }
        if let Ok(arming) = &mut self.arming {
            runtime.block_on(arming.resign());
        }
        if let Some(history) = self.history {
            history.shut_down();
        }
    }

    /// Stops all writes, and saves the inputs that led to the panic.
    pub(crate) fn shut_down_after_panic(self, runtime: &Handle) {
        let Self { engine, flight, effects, arming, headless, .. } = self;
        effects.abort();
        // The Lease is released first, so that another instance takes over during the save.
        if let Ok(mut arming) = arming {
            runtime.block_on(arming.resign());
        }
        drop(headless);
        if let Some(flight) = flight {
            flight.close_after_panic(now(), engine.scheduler());
        }
    }

    fn start_history(&mut self) -> std::io::Result<()> {
        let Some(flight) = &self.flight else { return Ok(()) };
        let source = self.target.context.as_str().into();
        let breakpoints = self.stepping.breakpoints.lock().list.clone();
        let cluster = self.fetcher.as_ref().map(|fetcher| fetcher.cluster.clone());
        self.history = Some(HistoryHandle::start(flight, source, breakpoints, cluster, &self.job)?);
        self.last_history_notice = 0;
        self.n_history_replies = 0;
        Ok(())
    }

    /// Disarms the session or resumes scheduling if pods have waited too long without a key press from the operator.
    fn poll_absence(&mut self) {
        match self.absence_timer.poll(self.engine.waits_for_operator(), Instant::now()) {
            Some(GiveWay::Resume) => self.resume_unattended("Pods waited and no key was pressed"),
            Some(GiveWay::Disarm) => {
                let reply = self.disarm(DisarmReason::Absence);
                // A console shows the absence instead, until the operator returns.
                if !self.has_viewers() {
                    self.notices.reply(&reply);
                }
            }
            None => {}
        }
    }

    /// Ends everything that waits for a user. A paused leader would hold its Lease and schedule nothing.
    fn resume_unattended(&mut self, reason: &str) {
        let is_confirming = self.engine.control().is_confirming || self.engine.proposal().is_some();
        if is_confirming || self.stepping.is_active(&self.engine) {
            tracing::warn!(target: "live", "{reason}; scheduling continues without breakpoints and confirmations");
        }

        if let Err(error) = self.change_breakpoints(DebugCommand::DeleteAll) {
            tracing::error!(target: "live", "deleting the breakpoints: {error}");
        }
        self.stepping.enter(&mut self.engine, Pace::Free);

        self.engine.set_confirming(false);
        self.engine.abandon_proposal(&self.effects.log.settings().operator, now());
        self.dispatch();
    }

    /// Changes the breakpoints and watches, which the history and the forks share. A breakpoint that is set or enabled
    /// there is not enabled for the live scheduler.
    fn change_breakpoints(&mut self, command: DebugCommand) -> Result<Reply, CommandError> {
        let is_at_cluster = self.displayed() == Displayed::Cluster;
        let shown = self.history_view().and_then(|view| view.shown.clone());
        let list = &mut self.stepping.breakpoints.lock().list;
        let live = list.view(None);
        let is_enabled =
            |view: &DebugView, number| view.breakpoints.iter().any(|it| it.number == number && it.is_enabled);

        let command = match command {
            DebugCommand::Toggle(number) => {
                let displayed = shown.as_ref().map_or(&live, |shown| &shown.debug);
                DebugCommand::Enable(number, !is_enabled(displayed, number))
            }
            command => command,
        };
        if let Some(history) = &self.history {
            history.change_breakpoints(command.clone());
        }

        let scheduler = self.engine.scheduler();
        let change = list.change(command, scheduler)?;
        match change {
            BreakpointChange::Added { number, is_watch: false, .. }
            | BreakpointChange::Switched { number, is_enabled: true }
                if !is_at_cluster && !is_enabled(&live, number) =>
            {
                list.change(DebugCommand::Enable(number, false), scheduler)?;
                Ok(Reply::BreakpointInHistory(change))
            }
            change => Ok(Reply::BreakpointsChanged(change)),
        }
    }

    /// Reports a stop and the resolved plans, starts the pending writes, and passes the run state to the election.
    fn dispatch(&mut self) {
        self.notices.reply(&self.stepping.take_stop());
        for (plan, resolution) in self.engine.take_resolved() {
            self.effects.log.record_resolution(&plan, &resolution, self.engine.informers().objects(), now());
            if let Resolution::Outdated(reason) = resolution {
                self.notices.reply(&Reply::PlanOutdated(reason));
            }
        }
        self.report_protected_victim();

        self.effects.dispatch(&mut self.engine);
        if let Ok(arming) = &self.arming {
            arming.set_paused(self.engine.control().is_paused);
        }
    }

    /// Reports a cycle that has found no candidate because its victims are protected. Only a console has traces.
    fn report_protected_victim(&mut self) {
        let Some(trace) = self.engine.scheduler().newest_trace() else { return };
        if let Some(victim) = trace.preemption().and_then(|evidence| evidence.protected.first())
            && self.engine.control().is_armed()
            && self.last_held_cycle.replace(trace.number) != Some(trace.number)
        {
            self.notices.reply(&Reply::HeldForVictim { pod: trace.pod_key(), victim: victim.clone() });
        }
    }

    fn history_view(&self) -> Option<Arc<HistoryView>> {
        self.history.as_ref()?.view()
    }

    fn displayed(&self) -> Displayed {
        match (&self.history, self.history_view()) {
            (_, Some(view)) if view.is_fork => Displayed::Fork,
            (Some(history), Some(view)) if view.shown.is_some() || history.may_move(&view) => Displayed::Past,
            _ => Displayed::Cluster,
        }
    }

    /// Returns the node that is predicted for a pod which the cluster has not bound yet.
    fn predicted_node(&self, key: &NamespacedName) -> Option<Str> {
        match self.engine.agreement().open(now()).find(|(pod, ..)| *pod == key) {
            Some((_, Decision::Node(node), _)) => Some(node.clone()),
            _ => None,
        }
    }

    /// Returns whether a step for this pod runs the armed scheduler, and not a fork.
    fn steps_in_cluster(&self, key: &NamespacedName) -> bool {
        let control = self.engine.control();
        let scheduler = self.engine.scheduler();
        let pod = scheduler.objects().pods.get(key);

        let needs_cycle = pod.is_some_and(|pod| !pod.is_assigned() || pod.has_deferred_resize());
        control.is_armed() && control.is_paused && needs_cycle
    }

    /// Sends a command to the history thread, whose reply arrives with its next view.
    fn forward(&mut self, command: HistoryCommand) -> Result<Reply, CommandError> {
        let is_sent = self.history.as_mut().is_some_and(|history| history.send(command));
        is_sent.then_some(Reply::Done).ok_or(CommandError::NoHistory)
    }

    fn arm(&mut self, is_forced: bool) -> Result<Reply, CommandError> {
        let completeness = self.check_view_is_complete();
        let arming = self.arming.as_mut().map_err(|reason| *reason)?;
        completeness?;
        arming.arm(&mut self.engine, &mut self.effects, is_forced)?;
        Ok(Reply::Done)
    }

    fn disarm(&mut self, reason: DisarmReason) -> Reply {
        match &mut self.arming {
            Ok(arming) => arming.disarm(reason, &mut self.engine, &mut self.effects),
            Err(_) => Reply::Disarmed { reason, held: None, released: None },
        }
    }

    /// Handles the watch events that are already queued. Commands and election events have a higher priority, and would
    /// otherwise act on an outdated cache.
    fn handle_queued_reports(&mut self) {
        for _ in 0..self.reports.len() {
            let Ok((kind, report)) = self.reports.try_recv() else { break };
            self.handle_report(kind, report);
        }
        self.invalidate_analyses();
    }

    /// Brings the view up to date before a command that can cause a write. An error leaves the cycle or the plan
    /// waiting, so that the operator can try again.
    fn prepare_write(&mut self) -> Result<(), CommandError> {
        if !self.engine.control().is_armed() {
            return Ok(());
        }

        self.handle_queued_reports();
        if let Some(kind) = self.engine.informers().stale_kind() {
            return Err(CommandError::StaleView(kind));
        }
        Ok(self.effects.gate.check()?)
    }

    fn control(&mut self, command: LiveCommand) -> Result<Reply, CommandError> {
        let Self { engine, arming, effects, .. } = self;
        let arming = arming.as_mut().map_err(|reason| *reason);
        match command {
            LiveCommand::Arm | LiveCommand::ForceArm => {
                self.arm(command == LiveCommand::ForceArm)?;
                self.stepping.enter(&mut self.engine, Pace::Paused);
                match self.displayed() {
                    Displayed::Cluster => Ok(Reply::Done),
                    Displayed::Past | Displayed::Fork => self.forward(HistoryCommand::ShowLive),
                }
            }
            LiveCommand::Pause => {
                engine.set_pace(Pace::Paused);
                Ok(Reply::Done)
            }
            LiveCommand::Disarm => Ok(self.disarm(DisarmReason::Command)),
            LiveCommand::PrepareSuspension(responder) => {
                let reply = if engine.control().may_write() {
                    self.disarm(DisarmReason::Suspended)
                } else {
                    Reply::Done
                };
                match &self.arming {
                    Ok(arming) => arming.respond_after_release(responder),
                    Err(_) => responder.respond(Ok(())),
                }
                Ok(reply)
            }
            LiveCommand::PreflightCheck => {
                arming?.start_preflight(engine, Purpose::Display);
                effects.log.clear_preflight();
                Ok(Reply::Done)
            }
            LiveCommand::SetConfirming(is_confirming) => {
                engine.set_confirming(is_confirming);
                let ends_on_detach = self.headless.is_some();
                Ok(if is_confirming { Reply::Confirming { ends_on_detach } } else { Reply::NotConfirming })
            }
            LiveCommand::Accept(number) => {
                self.prepare_write()?;
                self.engine.accept(number, now()).then_some(Reply::Done).ok_or(CommandError::PlanNotWaiting)
            }
            LiveCommand::Refuse(number, refusal) => self.refuse(number, &refusal),
            LiveCommand::AbortCycle => {
                engine.abort_cycle(now()).then_some(Reply::CycleAborted).ok_or(CommandError::NoCycleToAbort)
            }
            LiveCommand::ReleasePod(pod) => self.release(pod),
            LiveCommand::SetOperator(operator) => {
                effects.log.set_operator(operator);
                Ok(Reply::Done)
            }
            // Every command is followed by a view.
            LiveCommand::Refresh => Ok(Reply::Done),
            LiveCommand::TakeControl | LiveCommand::ReleaseControl => Ok(Reply::HasControl),
        }
    }

    fn refuse(&mut self, number: u64, refusal: &Refusal) -> Result<Reply, CommandError> {
        let proposal = self.engine.proposal().filter(|proposal| proposal.number == number);
        let plan = &proposal.ok_or(CommandError::PlanNotWaiting)?.plan;
        let (preemptor, _) = plan.pods.first().cloned().ok_or(CommandError::PlanNotWaiting)?;
        let victims: Vec<NamespacedName> = plan.victims().map(|(victim, _)| victim.clone()).collect();

        let reply = match refusal.clone() {
            Refusal::Spare(pod) if !victims.contains(&pod) => return Err(CommandError::NotAVictim(pod)),
            Refusal::Spare(pod) => Reply::Protected { victims: vec![pod], preemptor },
            Refusal::Decline if !victims.is_empty() => Reply::Protected { victims, preemptor },
            Refusal::Decline | Refusal::Hold => Reply::Held(preemptor),
        };
        self.engine.refuse(number, refusal, &self.effects.log.settings().operator, now());
        Ok(reply)
    }

    fn release(&mut self, pod: NamespacedName) -> Result<Reply, CommandError> {
        // It would return with the next leader unless the pod's condition is written.
        self.effects.gate.check()?;

        let Some(unprotected) = self.engine.release(&pod, now()) else {
            return Err(CommandError::NotHeld(pod));
        };
        let reply = Reply::Released { pod, unprotected };
        self.effects.log.record_session_event("release", "done", &reply.to_string(), now());
        Ok(reply)
    }

    fn check_view_is_complete(&self) -> Result<(), CommandError> {
        let informers = self.engine.informers();
        match informers.partial_view() {
            Some(partial) => Err(partial.into()),
            None if self.may_be_partial && !informers.has_started() => Err(CommandError::NotSynced),
            None => Ok(()),
        }
    }

    /// Intervenes in a cycle. These are the only edits of a live cluster.
    fn edit(&mut self, edit: &Edit) -> Result<Reply, CommandError> {
        let (inputs, outcome) = match edit {
            Edit::Allow(pod) => {
                self.prepare_write()?;
                edit::scheduler::allow(self.engine.scheduler(), pod)?
            }
            Edit::Reject(pod) => edit::scheduler::reject(self.engine.scheduler(), pod)?,
            Edit::SelectNode(pod, node) => edit::scheduler::select_node(self.engine.scheduler(), pod, node)?,
            Edit::Weight { .. } | Edit::Configure { .. } | Edit::Preset(_) | Edit::Rule(_) => {
                return Err(CommandError::LiveConfiguration);
            }
            _ => return Err(CommandError::LiveEdit),
        };
        let result = if self.engine.control().is_armed() { "done" } else { "withheld" };
        self.effects.log.record_session_event("override", result, &outcome.to_string(), now());
        for input in inputs {
            self.engine.input(input, now());
        }
        self.engine.mark(MarkKind::Change, &edit.past_tense(), None);
        Ok(Reply::Edited { outcome, new_branch: None })
    }

    fn record(&mut self, command: RecordCommand) -> Result<Reply, CommandError> {
        // Files are accessed on the history thread, because a disk may block.
        match command {
            RecordCommand::Start(_) if self.recorder_view().is_some() => Err(CommandError::AlreadyRecording),
            RecordCommand::Start(to) => {
                self.flight
                    .as_ref()
                    .ok_or(CommandError::NoHistory)?
                    .start_segment(now(), self.engine.scheduler());
                self.forward(HistoryCommand::StartRecording(to))
            }
            RecordCommand::Save(request) if request.content == SaveContent::Recording => {
                self.forward(HistoryCommand::Save(request))
            }
            RecordCommand::Save(_) => self.forward(HistoryCommand::Session(command.into())),
            // Without a history, there is nothing to keep.
            RecordCommand::StartJournal(journal) => {
                self.forward(HistoryCommand::StartJournal(journal)).or(Ok(Reply::Done))
            }
            RecordCommand::SetOpenedFile(_) => Err(CommandError::Unsupported),
            RecordCommand::Stop => self.forward(HistoryCommand::StopRecording),
            RecordCommand::Mark(name) => Ok(self.mark(MarkKind::Marker, name, None)),
            RecordCommand::Note(text, view) => Ok(self.mark(MarkKind::Note, text, view)),
        }
    }

    fn mark(&mut self, kind: MarkKind, text: String, view: Option<Box<SavedView>>) -> Reply {
        self.engine.mark(kind, &text, view);

        let is_on_disk =
            self.flight.as_ref().is_some_and(|it| it.recording().or_else(|| it.disk()).is_some());
        if !is_on_disk && let Some(history) = &mut self.history {
            history.send(HistoryCommand::CountUnsavedNote);
        }
        Reply::Marked(kind, text)
    }

    fn recorder_view(&self) -> Option<RecorderView> {
        let status = self.flight.as_ref()?.recording()?;
        Some(RecorderView { file: status.name, stats: status.stats, failure: status.failure })
    }

    fn handle_report(&mut self, kind: Kind, report: Report) {
        match &report {
            Report::Forbidden { message } => {
                tracing::warn!(target: "live", "{}: forbidden: {message}", kind.resource());
            }
            Report::Failing { error } => tracing::warn!(target: "live", "{}: {error}", kind.resource()),
            Report::Unreadable { key, error } => {
                tracing::warn!(target: "live", "{kind} {key} cannot be read: {error}");
            }
            _ => {}
        }

        self.engine.report(kind, report, now());
        self.yield_to_rival();
        if let Some(headless) = &mut self.headless {
            headless.send_comparisons(&self.engine);
        }
    }

    fn yield_to_rival(&mut self) {
        if let Ok(arming) = &mut self.arming {
            self.notices.reply(&arming.yield_to_rival(&mut self.engine, &mut self.effects));
        }
    }

    fn next_rival_check(&self) -> Option<Time> {
        self.arming.as_ref().ok()?.next_rival_check()
    }

    /// Marks what is derived from the informers' cache as outdated.
    fn invalidate_analyses(&mut self) {
        self.diagnosers.invalidate();
        if self.review.invalidate(&self.engine) {
            // A copy from before the initial lists would present an empty cluster as complete.
            self.diagnosers = Diagnosers::default();
            if let Some(flight) = &self.flight {
                flight.set_inventory(Arc::clone(&self.review.inventory));
            }
        }
    }

    fn supplement(&self) -> Option<Arc<Supplement>> {
        self.fetcher.as_ref()?.reads().supplement.as_ref()?.result.clone().ok()
    }

    fn can_run(&self) -> bool {
        // A headless scheduler on standby has no use for predictions.
        let is_needed =
            self.engine.control().is_armed() || self.is_observing() || self.next_rival_check().is_some();
        is_needed && self.engine.can_run() && !self.effects.is_saturated() && !self.awaits_renewal()
    }

    /// Returns whether the gate of an armed session is closed, until the election renews the Lease or reports its loss.
    fn awaits_renewal(&self) -> bool {
        self.engine.control().is_armed() && self.effects.gate.check().is_err()
    }

    /// Returns whether views are built.
    fn has_viewers(&self) -> bool {
        self.headless.as_ref().is_none_or(|headless| headless.has_console)
    }

    /// Returns whether anything shows the predictions and the review.
    fn is_observing(&self) -> bool {
        self.headless.as_ref().is_none_or(|headless| headless.has_console || headless.is_observing)
    }

    /// Makes a headless scheduler keep only as much of each cycle as something reads.
    fn update_tracing(&mut self) {
        let is_tracing = self.has_viewers() || self.flight.as_ref().is_some_and(FlightRecorder::has_triggers);
        // Searches of the history and predictions use the cycle summaries that lean mode keeps.
        let is_lean = !is_tracing && (self.flight.is_some() || self.is_observing());
        self.engine.scheduler_mut().set_lean(is_lean);
        self.engine.scheduler_mut().set_tracing(is_tracing);
    }

    fn operator_view(&self) -> OperatorView {
        let log = &self.effects.log;
        match &self.arming {
            Ok(arming) => arming.view(log),
            Err(reason) => OperatorView { read_only: Some(*reason), ..log.view(None) },
        }
    }

    fn scheduler_view(&self) -> View {
        let mut view = self.engine.scheduler().view();
        // Ages grow between inputs too.
        view.now = view.now.max(now());
        view
    }
}

impl Backend for LiveBackend {
    type Command = SessionCommand;
    type Event = LiveEvent;
    type View = SessionView;

    /// The effects of one message are dispatched before the next can arm or disarm the session.
    const BATCH_SIZE: usize = 1;

    fn execute(&mut self, command: SessionCommand) -> Result<Reply, CommandError> {
        use NavigateCommand::{ToBranch, ToEnd};
        // A query outlasts the history or fork in which it was made, because its pane stays open.
        match &command {
            SessionCommand::Analyze(AnalysisCommand::Inspect(query)) => {
                self.inspector.set_query(query.clone())
            }
            SessionCommand::Analyze(AnalysisCommand::StopInspecting) => self.inspector.clear(),
            _ => {}
        }

        self.shows_explained_cycle = matches!(command, SessionCommand::Analyze(AnalysisCommand::Explain(_)));

        match (command, self.displayed()) {
            (SessionCommand::Live(command), _) => self.control(command),
            (SessionCommand::LoadPreset(_) | SessionCommand::CancelJob(_) | SessionCommand::Quit, _) => {
                Err(CommandError::Unsupported)
            }

            (SessionCommand::Navigate(ToEnd | ToBranch(0)), Displayed::Cluster) => Ok(Reply::AtLiveCluster),
            (SessionCommand::Navigate(ToEnd), Displayed::Past)
            | (SessionCommand::Navigate(ToBranch(0)), _) => self.forward(HistoryCommand::ShowLive),

            (SessionCommand::Debug(DebugCommand::RunTo(condition)), Displayed::Cluster) => {
                self.stepping.run_to(&mut self.engine, condition);
                Ok(Reply::Done)
            }
            (command @ SessionCommand::Debug(DebugCommand::RunTo(_) | DebugCommand::RunBackTo(_)), _) => {
                self.forward(HistoryCommand::Session(command))
            }
            (SessionCommand::Debug(command), _) => self.change_breakpoints(command),

            (SessionCommand::Record(command), Displayed::Cluster)
            | (
                SessionCommand::Record(
                    command @ (RecordCommand::Start(_) | RecordCommand::Stop | RecordCommand::Save(_)),
                ),
                Displayed::Past,
            ) => self.record(command),
            (SessionCommand::Run(command), Displayed::Cluster) => {
                if command.is_step() {
                    self.stepping.enter(&mut self.engine, Pace::Paused);
                    self.prepare_write()?;
                }
                self.stepping.execute(&mut self.engine, command)
            }
            (SessionCommand::Edit(edit), Displayed::Cluster) => self.edit(&edit),
            (
                SessionCommand::Analyze(AnalysisCommand::Inspect(_) | AnalysisCommand::StopInspecting),
                Displayed::Cluster,
            ) => Ok(Reply::Done),

            (SessionCommand::StepPod(pod, step), Displayed::Cluster) if self.steps_in_cluster(&pod) => {
                self.prepare_write()?;
                self.stepping.step_pod(&mut self.engine, &pod, step)
            }
            (SessionCommand::StepPod(pod, step), Displayed::Cluster) => {
                // A pod with a predicted node has no next cycle, so the one that made the prediction is stepped.
                // Arming requeues such pods.
                let scheduler = self.engine.scheduler();
                let is_queued =
                    scheduler.objects().pods.get(&pod).is_some_and(|it| scheduler.is_queued(it.uid()));
                let is_predicted =
                    !self.engine.control().is_armed() && !is_queued && self.predicted_node(&pod).is_some();
                let trace = if is_predicted { scheduler.trace_of(&pod) } else { None };

                let command = match trace {
                    Some(trace) => NavigateCommand::Back(BackTo::Pop(trace.number)).into(),
                    None => SessionCommand::StepPod(pod, step),
                };
                self.forward(HistoryCommand::Session(command))
            }

            (
                command @ (SessionCommand::Navigate(_)
                | SessionCommand::Editor(_)
                | SessionCommand::Analyze(_)
                | SessionCommand::StepPod(..)),
                _,
            )
            | (command, Displayed::Past | Displayed::Fork) => self.forward(HistoryCommand::Session(command)),
        }
    }

    fn notices(&mut self) -> &mut Notices {
        &mut self.notices
    }

    async fn next_event(&mut self) -> Option<LiveEvent> {
        if self.engine.heartbeat().has_stalled() {
            return None;
        }

        // A source that is absent or closed yields `None`, which disables its branch.
        tokio::select! {
            biased;
            Some(result) = self.effects.results.recv() => Some(LiveEvent::EffectResult(result)),
            Some(event) = async { self.arming.as_mut().ok()?.next_event().await } => Some(LiveEvent::Arming(event)),
            Some(()) = async { self.history.as_mut()?.views.changed().await.ok() } => Some(LiveEvent::HistoryChanged),
            Some(()) = async { self.flight.as_ref()?.poll_requested().await; Some(()) } => Some(LiveEvent::PollRequested),
            Some(inspection) = async { self.headless.as_mut()?.inspections.recv().await } => {
                Some(LiveEvent::Inspection(inspection))
            }
            Some(need) = async { Some(self.fetcher.as_mut()?.next().await) } => Some(LiveEvent::Fetched(need)),
            Some(()) = self.dump_signal.next() => Some(LiveEvent::Dump),
            report = self.reports.recv() => report.map(|(kind, report)| LiveEvent::Report(kind, report)),
            Some(report) = self.preempted_events.recv() => Some(LiveEvent::Preempted(report)),
        }
    }

    fn handle_event(&mut self, event: LiveEvent) -> Refresh {
        match event {
            LiveEvent::EffectResult(result) => {
                if let Some(report) = self.effects.log.record_outcome(&result, now())
                    && (self.engine.control().is_paused || self.engine.control().is_confirming)
                {
                    self.notices.push(NoticeLevel::Info, report.to_string());
                }
                self.engine.input(result, now());
                self.yield_to_rival();
                CHANGED
            }
            LiveEvent::Arming(event) => {
                // The last write of the previous leader can be a release, which only a standby follows.
                if !self.engine.control().is_armed() {
                    self.handle_queued_reports();
                }

                if let Ok(arming) = &mut self.arming {
                    self.notices.reply(&arming.handle_event(event, &mut self.engine, &mut self.effects));
                }
                if self.engine.control().is_armed()
                    && let Some(start) = self.start_reflectors.take()
                {
                    start();
                }
                Refresh::Now
            }
            LiveEvent::HistoryChanged => {
                let Some(history) = self.history_view() else { return Refresh::Now };
                self.n_history_replies = history.n_processed;
                let notice = history.notice.clone();
                if let Some(notice) = notice.filter(|notice| notice.number > self.last_history_notice) {
                    self.last_history_notice = notice.number;
                    self.notices.push(notice.level, notice.text);
                }
                Refresh::Now
            }
            // No analysis depends on it, and it changes with the selection.
            LiveEvent::Fetched(Need::Pod(_)) => Refresh::Now,
            LiveEvent::Fetched(_) => {
                self.invalidate_analyses();
                Refresh::Now
            }
            // Every event is followed by a poll.
            LiveEvent::PollRequested => Refresh::Never,
            LiveEvent::Inspection(inspect) => {
                inspect(&self.engine);
                Refresh::Never
            }
            LiveEvent::Dump => {
                cache_dump::log(&self.engine.scheduler().view());
                Refresh::Never
            }
            LiveEvent::Preempted(Ok(event)) => {
                self.engine.record_fact(Fact::Preempted(event), now());
                CHANGED
            }
            LiveEvent::Preempted(Err(forbidden)) => {
                tracing::warn!(target: "live", "{forbidden}");
                Refresh::Never
            }
            LiveEvent::Report(kind, report) => {
                self.handle_report(kind, report);
                let start = Instant::now();
                while start.elapsed() < TIME_SLICE
                    && let Ok((kind, report)) = self.reports.try_recv()
                {
                    self.handle_report(kind, report);
                }
                self.invalidate_analyses();
                CHANGED
            }
        }
    }

    fn poll(&mut self, _elapsed: Duration, _has_message: impl FnMut() -> bool) -> Refresh {
        self.engine.heartbeat().beat();
        let mut refresh = if self.has_viewers() { Refresh::After(TICK) } else { Refresh::Never };

        if self.engine.next_timeout().is_some_and(|at| at <= now()) {
            self.engine.input(Input::Timeout, now());
            refresh = CHANGED;
        }
        if self.engine.next_analysis_at().is_some_and(|at| at <= now()) {
            self.engine.analyze_disagreements(now());
            refresh = CHANGED;
        }
        if let Ok(arming) = &mut self.arming {
            self.notices.reply(&arming.resume_without_rival(&mut self.engine, &mut self.effects));
        }
        self.yield_to_rival();
        if self.can_run() {
            self.stepping.run(&mut self.engine);
            refresh = CHANGED;
        }

        self.poll_absence();
        let has_console = self.has_viewers();
        let is_reviewed = self.is_observing()
            && self.review.update(&self.engine, self.supplement(), &self.target.context, has_console);
        if is_reviewed {
            refresh = CHANGED;
        }
        if self.diagnosers.expire() {
            refresh = CHANGED;
        }

        self.dispatch();
        if let Some(event) =
            self.flight.as_ref().and_then(|flight| flight.poll(now(), self.engine.scheduler()))
        {
            let level = match event.level() {
                tracing::Level::INFO => NoticeLevel::Info,
                tracing::Level::WARN => NoticeLevel::Warning,
                _ => NoticeLevel::Error,
            };
            self.notices.push(level, event.to_string());
            refresh = refresh.min(CHANGED);
        }

        log_internal_errors(self.engine.scheduler_mut());
        if let Some(headless) = &mut self.headless {
            headless.send_changes(
                &self.engine,
                is_reviewed.then_some(&self.review.input),
                self.notices.latest(),
            );
        }

        refresh
    }

    fn next_poll(&self) -> Option<Duration> {
        if self.can_run() {
            return Some(Duration::ZERO);
        }

        let timers = self.engine.next_timeout().into_iter().chain(self.engine.next_analysis_at());
        let review = if self.is_observing() { self.review.due_in() } else { None };
        timers
            .chain(self.next_rival_check())
            .map(|at| at.saturating_since(now()))
            .chain(review)
            .chain(self.has_viewers().then_some(TICK))
            .chain(self.awaits_renewal().then_some(RENEWAL_POLL_INTERVAL))
            .chain(self.absence_timer.time_left(Instant::now()))
            .chain(self.diagnosers.due_in())
            .chain(self.flight.as_ref().map(|flight| flight.next_poll(now())))
            .chain([EVENT_REFRESH, self.engine.heartbeat().idle_interval()])
            .min()
    }

    fn update_viewers(&mut self, n_receivers: usize) -> bool {
        let Some(headless) = &mut self.headless else { return true };

        // The session handle holds one receiver.
        let has_console = n_receivers > 1;
        if std::mem::replace(&mut headless.has_console, has_console) == has_console {
            return has_console;
        }

        self.update_tracing();
        // The last review may lack the verdicts.
        self.review.invalidate(&self.engine);
        // Dropping the handle ends the thread and frees its forks.
        self.history = None;

        if !has_console {
            self.resume_unattended("The last console detached");
        } else if let Err(error) = self.start_history() {
            tracing::error!(target: "live", "the console has no history: starting a thread: {error}");
        }

        has_console
    }

    fn view(&mut self, n_processed: u64) -> SessionView {
        let scheduler = self.engine.scheduler();
        let debug = {
            let mut breakpoints = self.stepping.breakpoints.lock();
            breakpoints.list.update_watches(scheduler);
            breakpoints.list.view(breakpoints.stop.as_ref())
        };

        let history_view = self.history_view();
        let is_shown = history_view.as_ref().is_none_or(|history| history.shown.is_none());
        let reported = if self.engine.control().is_armed() { scheduler } else { self.engine.verifier() };
        let inspected = if is_shown { self.inspector.view(reported, None, None, &self.job) } else { None };
        // An attached console without control can open the inspector, but cannot send a query.
        let needs_internals = is_shown && (self.inspector.needs_internals() || self.headless.is_some());

        let now = now();
        let supplement = self.supplement();
        let diagnoser = Some(self.diagnosers.of_live(&self.engine, &self.review.inventory, supplement, now));

        // A forwarded command is complete when the history thread has replied.
        let history = self.history.as_ref().filter(|history| history.view().is_some());
        let n_waiting = history.map_or(0, |history| history.n_sent().saturating_sub(self.n_history_replies));
        let absence = self.absence_timer.absence(Instant::now());

        let view = SessionView {
            input: Arc::clone(&self.review.input),
            loaded: self.review.loaded.clone(),
            rules: scheduler.rules(),
            n_processed: n_processed.saturating_sub(n_waiting),
            run_state: Stepping::run_state(&self.engine),
            now,
            elapsed: now - self.started,
            next_timeout: scheduler.next_timeout_reason().map(|(at, timer)| (at - now, timer)),
            debug,
            live: Some(Arc::new(LiveView::new(
                &self.engine,
                &self.target,
                self.operator_view(),
                absence,
                self.login.problem(),
            ))),
            recorder: self.recorder_view(),
            redacts_files: self.flight.as_ref().is_some_and(|flight| flight.format().redact_with.is_some()),
            outputs: self
                .flight
                .iter()
                .flat_map(|flight| [flight.recording(), flight.disk()])
                .flatten()
                .collect(),
            latency: self.latencies.as_ref().map(|latencies| Arc::new(latencies.view())),
            inspected,
            internals: needs_internals.then(|| Arc::new(scheduler.internals())),
            diagnoser,
            reads: self.fetcher.as_ref().map(|fetcher| Arc::clone(fetcher.reads())),
            notice: self.notices.latest().cloned(),
            ..SessionView::new(self.target.context.as_str().into(), Arc::new(self.scheduler_view()))
        };

        let Some(history) = history_view else { return view };
        let view = history.merge_into(view);

        // The operator confirms a plan by its own cycle.
        let has_plan = view.live.as_ref().is_some_and(|live| live.proposal.is_some());
        let is_answered = self.history.as_ref().is_some_and(|handle| handle.is_current(&history));
        if self.shows_explained_cycle && is_answered && !has_plan {
            view.with_explained_cycle()
        } else {
            view
        }
    }
}
