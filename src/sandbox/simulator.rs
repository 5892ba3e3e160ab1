//! The sandbox driver, which connects the scheduler core, the in-memory API and simulated time.
//!
//! Effects are executed immediately, and their changes return to the core as watch events, so the scheduler
//! observes its own writes no earlier than in a real cluster. This module reads no clock; the caller advances
//! time.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use schedscope_api::watch::WatchEvent;
use schedscope_api::{Duration, Kind, NamespacedName, Object, Str, Time};
use schedscope_recording::Header;
use schedscope_recording::recorder::input_log::TooLong;
use schedscope_recording::recorder::{InputLog, RecorderStats};
use schedscope_scheduler::effect::{ApiFailure, Effect, EffectKind};
use schedscope_scheduler::framework::Framework;
use schedscope_scheduler::framework::extender::{ExtenderAnswer, ExtenderCall};
use schedscope_scheduler::input::{Command, Input};
use schedscope_scheduler::transport::ExtenderTransport;
use schedscope_scheduler::{Scheduler, SchedulerError, SchedulerOptions};

use crate::change_feed::{ChangeFeed, FeedEntry};
use crate::controllers::manager::ControllersView;
use crate::controllers::pod_replacement::PodReplacement;
use crate::controllers::static_drain::Draining;
use crate::controllers::{ControllerEventLog, Controllers};
use crate::edit::{Edit, permit};
use crate::extender_cache::Answered;
use crate::replay::ReplayState;
use crate::scenario::Scenario;
use crate::store::object_limit::ObjectLimit;
use crate::store::SandboxApi;
use crate::workload_manifests;

/// Minimum time between scheduling cycles, so that no two pods have the same queue timestamp.
pub const TICK: Duration = Duration::from_micros(1);

/// A transport that fails every call.
#[derive(Clone, Copy, Debug, Default)]
struct NoTransport;

impl ExtenderTransport for NoTransport {
    fn call(&self, call: &ExtenderCall) -> ExtenderAnswer {
        ExtenderAnswer::Failed(format!("Post {:?}: extenders are not called here", call.url))
    }
}

/// A simulated cluster with its scheduler.
#[derive(Clone, Debug)]
pub struct Simulator {
    pub(super) scheduler: Scheduler,
    pub(super) api: SandboxApi,
    pub(super) now: Time,
    pub(super) start: Time,
    /// Effects from the core that have not been executed yet.
    pub(super) effects: VecDeque<Effect>,
    transport: Arc<dyn ExtenderTransport>,
    /// The controllers; `None` if only the scheduler runs.
    pub(super) controllers: Option<Controllers>,
    /// Pod replacement state.
    pub(super) replacements: PodReplacement,
    /// Drains in progress, if the workload and node controllers are not running.
    pub(super) draining: Draining,
    /// The running scenario, if any.
    pub(super) scenario: Option<Scenario>,
    /// Set while a recording is being replayed.
    pub(super) following: Option<ReplayState>,
    /// Data captured during the current operation, if capturing is enabled.
    pub(super) notes: Option<OperationCapture>,
    /// Watch events of the last operation.
    pub(super) last_events: Vec<WatchEvent>,
    recording: InputLogHandle,
    /// The configuration of the scheduler's latest restart, if any.
    pub(super) configuration: Option<Arc<str>>,
    /// Changes not yet drained by the API server, if the API is served.
    pub(super) change_feed: Option<ChangeFeed>,
}

/// An input log shared by a simulator and its clones.
pub type SharedInputLog = Arc<Mutex<InputLog>>;

/// A simulator's handle to the input log. A clone shares the log but does not record until it is activated,
/// because it may be a checkpoint being re-executed or a what-if copy.
#[derive(Debug, Default)]
struct InputLogHandle {
    shared: Option<SharedInputLog>,
    is_active: bool,
    /// Number, in the recording, of the last input that the scheduler handled.
    behind: u64,
}

impl Clone for InputLogHandle {
    fn clone(&self) -> Self {
        Self { shared: self.shared.clone(), is_active: false, behind: self.behind }
    }
}

impl InputLogHandle {
    fn lock(&self) -> Option<MutexGuard<'_, InputLog>> {
        self.shared.as_ref().map(|tap| tap.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

/// Data captured during an operation.
#[derive(Clone, Debug, Default)]
pub struct OperationCapture {
    /// Extender responses received.
    pub answers: Vec<Answered>,
    /// Stored responses to use instead of calling the extenders.
    pub queued_responses: VecDeque<ExtenderAnswer>,
    /// Objects that changed.
    pub changed: Vec<(Kind, NamespacedName)>,
    /// Watch events for those changes.
    pub events: Vec<WatchEvent>,
}

impl Simulator {
    /// Creates a scheduler for a cluster and delivers every object to it like a watch's initial list, pending
    /// pods last.
    ///
    /// # Errors
    /// Returns an error if no scheduler can be built from the profiles.
    pub fn new(
        profiles: Vec<Framework>,
        options: SchedulerOptions,
        api: SandboxApi,
        start: Time,
    ) -> Result<Self, SchedulerError> {
        Self::recorded(profiles, options, api, start, None)
    }

    /// Like `new`, but records every input from the start.
    ///
    /// # Errors
    /// Returns an error if no scheduler can be built from the profiles.
    pub fn recorded(
        profiles: Vec<Framework>,
        options: SchedulerOptions,
        mut api: SandboxApi,
        start: Time,
        recording: Option<InputLog>,
    ) -> Result<Self, SchedulerError> {
        let scheduler = Scheduler::new(profiles, options)?;
        api.take_events();
        let is_pending =
            |object: &Object| matches!(object, Object::Pod(pod) if !pod.is_assigned() && !pod.is_terminal());
        let (pending, settled): (Vec<_>, Vec<_>) = api.objects().iter().partition(is_pending);
        let mut simulator = Self::fresh(scheduler, api, start, recording);
        for object in settled {
            simulator.handle(Input::Added(object));
        }
        for object in pending {
            simulator.now += TICK;
            simulator.handle(Input::Added(object));
        }
        simulator.settle();
        Ok(simulator)
    }

    /// Wraps a scheduler that has not received any input.
    fn fresh(scheduler: Scheduler, api: SandboxApi, start: Time, recording: Option<InputLog>) -> Self {
        let shared = recording.map(|tap| Arc::new(Mutex::new(tap)));
        Self {
            scheduler,
            api,
            now: start,
            start,
            effects: VecDeque::new(),
            transport: Arc::new(NoTransport),
            controllers: None,
            replacements: PodReplacement::default(),
            draining: Draining::default(),
            scenario: None,
            following: None,
            notes: None,
            last_events: Vec::new(),
            recording: InputLogHandle { shared, is_active: true, behind: 0 },
            configuration: None,
            change_feed: None,
        }
    }

    /// Starts a new, recorded scheduler on the cluster of `other`, at the same simulated time.
    ///
    /// Pending pods are added in an order that reproduces the queues of `other`: unschedulable pods are tried
    /// and rejected again first, then the pods from activeQ and backoffQ are added. Other in-memory state is
    /// lost: backoffs, attempt counts, pods waiting at Permit, and the random number generator.
    pub fn restarted_with(
        scheduler: Scheduler,
        other: &Self,
        (tap, is_active): (SharedInputLog, bool),
        transport: Arc<dyn ExtenderTransport>,
        notes: Option<OperationCapture>,
    ) -> Self {
        let mut api = other.api.clone();
        api.take_events();
        let view = other.scheduler.view();
        let rows = view.unschedulable_pods.iter().chain(&view.active_q).chain(&view.backoff_q);
        let waiting: Vec<NamespacedName> = rows.map(|row| row.pod.key()).collect();
        let n_rejected = view.unschedulable_pods.len();
        let objects: Vec<Object> = api.objects().iter().collect();
        let pods = api.objects().pods.clone();
        let mut simulator = Self::fresh(scheduler, api, other.now, None).with_transport(transport);
        simulator.recording = InputLogHandle { shared: Some(tap), is_active, behind: 0 };
        simulator.notes = notes;
        simulator.controllers.clone_from(&other.controllers);
        simulator.replacements.clone_from(&other.replacements);
        simulator.draining.clone_from(&other.draining);
        simulator.scenario.clone_from(&other.scenario);
        simulator.configuration.clone_from(&other.configuration);
        simulator.change_feed.clone_from(&other.change_feed);
        for object in objects {
            if object.kind() != Kind::Pod || !waiting.contains(&object.key()) {
                simulator.handle(Input::Added(object));
            }
        }
        if let Some(configuration) = &simulator.configuration {
            let configuration = configuration.to_string();
            simulator.handle(Input::Command(Command::Configure { configuration }));
        }
        simulator.copy_weights_from(&other.scheduler);
        for (n, key) in waiting.iter().enumerate() {
            if n == n_rejected {
                simulator.settle();
                for _ in 0..2 * n_rejected {
                    if !simulator.step_cycle() {
                        break;
                    }
                }
            }
            simulator.now += TICK;
            if let Some(pod) = pods.get(key) {
                simulator.handle(Input::Added(Arc::clone(pod).into()));
            }
        }
        simulator.settle();
        simulator
    }

    /// Like `restarted_with`, but in place, keeping the start time.
    pub(super) fn restart_in_place(&mut self, scheduler: Scheduler, tap: SharedInputLog, is_active: bool) {
        let (notes, transport) = (self.notes.take(), Arc::clone(&self.transport));
        let start = self.start;
        *self = Self::restarted_with(scheduler, self, (tap, is_active), transport, notes);
        self.start = start;
    }

    /// Attaches an input log and continues recording after input number `behind`.
    pub(super) fn attach_input_log(&mut self, tap: SharedInputLog, is_active: bool, behind: u64) {
        self.recording = InputLogHandle { shared: Some(tap), is_active, behind };
    }

    /// Whether nothing is in flight: no cycle, binding, eviction or pod waiting at Permit.
    pub fn is_quiescent(&self) -> bool {
        !self.scheduler.is_in_cycle()
            && !self.scheduler.has_background_work()
            && self.effects.is_empty()
            && self.api.next_timeout().is_none()
    }

    /// Creates a simulator without a cluster, whose inputs come from a recording.
    pub(super) fn without_cluster(scheduler: Scheduler, start: Time, following: ReplayState) -> Self {
        Self {
            scheduler,
            api: SandboxApi::default(),
            now: start,
            start,
            effects: VecDeque::new(),
            transport: Arc::new(NoTransport),
            controllers: None,
            replacements: PodReplacement::default(),
            draining: Draining::default(),
            scenario: None,
            following: Some(following),
            notes: None,
            last_events: Vec::new(),
            recording: InputLogHandle::default(),
            configuration: None,
            change_feed: None,
        }
    }

    /// Returns the header for recordings of the retained inputs, if it differs from the session's.
    pub fn input_log_header(&self) -> Option<Header> {
        self.with_input_log(|tap| tap.header().cloned()).flatten()
    }

    /// Sets the transport for extender calls.
    #[must_use]
    pub fn with_transport(mut self, transport: Arc<dyn ExtenderTransport>) -> Self {
        self.transport = transport;
        self
    }

    /// Adds controllers and lets them reconcile the cluster immediately.
    #[must_use]
    pub fn with_controllers(mut self, mut controllers: Controllers) -> Self {
        controllers.start(&mut self.api, self.now);
        self.controllers = Some(controllers);
        self.settle();
        self
    }

    /// Sets the limit on the number of objects that the simulation creates.
    pub const fn set_object_limit(&mut self, limit: ObjectLimit) {
        self.api.quota.limit = limit;
    }

    /// Returns the controllers' event log, if there are controllers.
    pub fn controllers(&self) -> Option<&ControllerEventLog> {
        self.controllers.as_ref().map(Controllers::controller_log)
    }

    /// Returns the scheduler.
    pub fn scheduler(&self) -> &Scheduler {
        &self.scheduler
    }

    /// Returns the scheduler mutably, to drain its problems or toggle tracing.
    pub fn scheduler_mut(&mut self) -> &mut Scheduler {
        &mut self.scheduler
    }

    /// Returns the in-memory API.
    pub fn api(&self) -> &SandboxApi {
        &self.api
    }

    /// Returns the current simulated time.
    pub fn now(&self) -> Time {
        self.now
    }

    /// Returns the watch events of the last operation.
    pub fn last_events(&self) -> &[WatchEvent] {
        &self.last_events
    }

    /// Clears the watch events of the last operation.
    pub fn forget_events(&mut self) {
        self.last_events.clear();
    }

    /// Returns the time at which the simulation started.
    pub fn start(&self) -> Time {
        self.start
    }

    /// Returns the simulated time since the start.
    pub fn elapsed(&self) -> Duration {
        self.now - self.start
    }

    /// Finishes the current scheduling cycle or runs a whole one. Returns false if no pod can be tried.
    pub fn step_cycle(&mut self) -> bool {
        self.step(Command::ScheduleOne)
    }

    /// Runs one phase, starting a cycle if necessary. Returns false if there is nothing to do.
    pub fn step_phase(&mut self) -> bool {
        self.step(Command::NextPhase)
    }

    /// Whether a step would do anything.
    pub fn can_step(&self) -> bool {
        self.scheduler.can_schedule() || self.scheduler.has_stepped_binding_cycle()
    }

    fn step(&mut self, command: Command) -> bool {
        let can_step = self.can_step();
        if can_step {
            self.now += TICK;
            self.input(Input::Command(command));
        }
        can_step
    }

    /// Passes one input to the core at the current time, then executes all resulting work.
    pub fn input(&mut self, input: Input) {
        self.handle(input);
        self.settle();
    }

    fn handle(&mut self, input: Input) {
        let recorded = (self.recording.is_active && self.recording.shared.is_some()).then(|| input.clone());
        self.scheduler.handle(self.now, input);
        let n_before = self.effects.len();
        self.effects.extend(std::iter::from_fn(|| self.scheduler.poll_effect()));
        let Some(input) = recorded else { return };
        let (behind, effects) = (self.recording.behind, self.effects.range(n_before..));
        let number =
            self.recording.lock().map(|mut tap| tap.took(behind, self.now, input, effects, &self.scheduler));
        self.recording.behind = number.unwrap_or(behind);
    }

    /// Calls a function with the input log, if there is one.
    pub(crate) fn with_input_log<R>(&self, ask: impl FnOnce(&InputLog) -> R) -> Option<R> {
        self.recording.lock().map(|tap| ask(&tap))
    }

    /// Returns the number of inputs recorded by this simulator and its clones.
    pub fn n_recorded(&self) -> u64 {
        self.recording.lock().map_or(0, |tap| tap.inputs())
    }

    /// Returns the number, in the recording, of the last input that the scheduler handled.
    pub(super) fn last_recorded_input(&self) -> u64 {
        self.recording.behind
    }

    /// Whether inputs are written to the input log, if there is one. False on a clone used for inspection.
    pub(super) const fn is_recording(&self) -> bool {
        self.recording.is_active
    }

    /// Runs a closure and captures the resulting watch events ([`Self::last_events`]). Does not change
    /// whether inputs are recorded.
    pub fn capture_events<R>(&mut self, operation: impl FnOnce(&mut Self) -> R) -> R {
        self.notes = Some(OperationCapture::default());
        let outcome = operation(self);
        self.last_events = self.notes.take().unwrap_or_default().events;
        outcome
    }

    /// Enables recording for a new operation, or disables it for one that is already recorded.
    pub(super) fn set_recording(&mut self, is_active: bool) {
        self.recording.is_active = is_active;
    }

    /// Sets the position in the recording after re-executing up to input number `input`.
    pub(super) fn set_last_recorded_input(&mut self, input: u64) {
        self.recording.behind = input;
    }

    /// Adds a marker to the recording, if there is one.
    pub fn mark(&mut self, name: &str) {
        if let Some(mut tap) = self.recording.lock() {
            tap.marker(self.recording.behind, self.now, name, &self.scheduler);
        }
    }

    /// Adds a note to the recording, if there is one.
    pub fn note(&mut self, text: &str) {
        if let Some(mut tap) = self.recording.lock() {
            tap.note(self.recording.behind, self.now, text);
        }
    }

    /// Returns the recorder's statistics and error, if a recording is being written.
    pub fn recording_state(&self) -> Option<(RecorderStats, Option<String>)> {
        let tap = self.recording.lock().filter(|tap| tap.is_writing())?;
        Some((tap.stats(), tap.failure()))
    }

    /// Whether the input log contains every input since the start.
    pub fn is_input_log_complete(&self) -> bool {
        self.recording.lock().is_some_and(|tap| tap.is_whole())
    }

    /// Whether there is an input log from which a recording can be made later.
    pub fn has_input_log(&self) -> bool {
        self.recording.shared.is_some()
    }

    /// Starts a recording that contains all inputs since the session's start and all future ones.
    ///
    /// # Errors
    /// Returns an error if the past inputs are no longer retained.
    pub fn begin_recording(&mut self, to: InputLog) -> Result<(), TooLong> {
        self.recording.lock().ok_or(TooLong)?.begin(to)
    }

    /// Stops the recording. Another one can be started later.
    pub fn stop_recording(&mut self, reason: &str) {
        if let Some(mut tap) = self.recording.lock() {
            tap.stop(self.recording.behind, &self.scheduler, reason);
        }
    }

    /// Saves the inputs since the session's start, without recording future ones.
    ///
    /// # Errors
    /// Returns an error if the past inputs are no longer retained.
    pub fn save_recording(&self, to: InputLog, reason: &str) -> Result<(), TooLong> {
        let tap = self.recording.lock().ok_or(TooLong)?;
        tap.save(to, self.recording.behind, &self.scheduler, reason)
    }

    /// Ends the recording, if there is one, with a final digest of the scheduler.
    pub fn finish_recording(&mut self, reason: &str) {
        if let Some(mut tap) = self.recording.lock() {
            tap.finish(self.recording.behind, &self.scheduler, reason);
        }
        self.recording.shared = None;
    }

    /// Returns the time and description of the next timer.
    pub fn next_timeout(&self) -> Option<(Time, Str)> {
        let scheduler = self.scheduler.next_timeout_reason();
        let api = self.api.next_timeout().map(|at| (at, Str::from("a terminating pod is removed")));
        let controllers = self.controllers.as_ref().and_then(Controllers::next_timeout);
        let scenario = self.scenario.as_ref().and_then(Scenario::next_timeout);
        // On a tie, the scheduler's timer is reported last.
        [scenario, controllers, api, scheduler].into_iter().flatten().min_by_key(|(at, _)| *at)
    }

    /// Whether the sandbox is idle, apart from the periodic flush of unschedulable pods.
    pub fn is_settled(&self) -> bool {
        !self.scheduler.can_schedule()
            && !self.scheduler.has_pending_work()
            && self.api.next_timeout().is_none()
            && !self.controllers.as_ref().is_some_and(Controllers::has_pending_work)
            && !self.scenario.as_ref().is_some_and(Scenario::has_pending_work)
    }

    /// Advances time to `to`, stopping at each timer. Calls `at_stop` at every stop and returns early if it
    /// returns false.
    pub fn advance_to(&mut self, to: Time, mut at_stop: impl FnMut(&mut Self) -> bool) {
        while self.next_timeout().is_some_and(|(at, _)| at <= to) {
            self.go_to_next_timeout();
            if !at_stop(self) {
                return;
            }
        }
        self.advance_time_to(to);
    }

    /// Advances time to the next timer. Returns false if there is none.
    pub fn go_to_next_timeout(&mut self) -> bool {
        let Some((at, _)) = self.next_timeout() else { return false };
        // Always advance, even if the timer is not in the future.
        self.now = at.max(self.now + TICK);
        self.process_timers();
        true
    }

    /// Advances time to `to` without stopping at timers.
    pub fn advance_time_to(&mut self, to: Time) {
        if to > self.now {
            self.now = to;
            self.process_timers();
        }
    }

    /// Advances the clock to `to` in preparation for an input at that time, firing only the timers that are
    /// due earlier.
    pub fn advance_clock_to(&mut self, to: Time) {
        while self.next_timeout().is_some_and(|(at, _)| at < to) && self.now < to {
            self.go_to_next_timeout();
        }
        self.now = self.now.max(to);
    }

    /// Fires the timers that are due at the current time.
    pub fn time_out(&mut self) {
        self.process_timers();
    }

    /// Applies an external change to the cluster without advancing time.
    pub fn apply_external_change<R>(&mut self, change: impl FnOnce(&mut SandboxApi, Time) -> R) -> R {
        let changed = change(&mut self.api, self.now);
        self.settle();
        changed
    }

    fn process_timers(&mut self) {
        self.api.advance(self.now);
        if let Some(controllers) = &mut self.controllers {
            controllers.advance(&mut self.api, self.now);
        }
        self.settle();
        self.scan();
        self.input(Input::Timeout);
        self.play_scenario();
    }

    /// Runs an autoscaler scan if one is due.
    fn scan(&mut self) {
        if let Some(controllers) = self.controllers.as_mut().filter(|controllers| controllers.is_scan_due()) {
            controllers.scan(&self.scheduler, &mut self.api, self.now);
            self.settle();
        }
    }

    /// Returns a view of the workload and node controllers, if they are running.
    pub fn controllers_view(&self) -> Option<ControllersView> {
        self.controllers.as_ref()?.controllers_view(&self.api)
    }

    /// Applies a user edit and returns its result message.
    ///
    /// # Errors
    /// Returns a message if the edit fails. The cluster is unchanged in that case.
    pub fn edit(&mut self, edit: &Edit) -> Result<String, String> {
        self.now += TICK;
        let (api, now) = (&mut self.api, self.now);
        let said = match edit {
            Edit::Apply { source, text } => match &mut self.controllers {
                Some(controllers) => workload_manifests::apply_text(controllers, api, source, text, now),
                None => api.apply_text(source, text, now),
            },
            Edit::World(order) => {
                let controllers = self.controllers.as_mut().ok_or(workload_manifests::NO_CONTROLLERS)?;
                let said = controllers.order(api, now, order);
                self.settle();
                return said;
            }
            Edit::DeletePod(key) => api.delete_pod_by_name(key, now),
            Edit::Delete { kind, key } => {
                let deleted = api.delete(*kind, key, now);
                self.settle();
                // By now the controllers have removed the finalizers of unused objects.
                return match deleted {
                    Ok(()) => Ok(self.api.deletion_message(*kind, key)),
                    Err(error) => Err(error.to_string()),
                };
            }
            Edit::Change(change) => {
                return self.change_cluster(change);
            }
            Edit::Weight { plugin, weight } => return self.set_weight(plugin, *weight),
            Edit::Configure { source, text } => return self.configure(source, text),
            Edit::DeleteNode(node) => api.delete_node(node),
            Edit::Cordon(node) => api.cordon(node),
            Edit::Uncordon(node) => api.uncordon(node),
            Edit::Taint { node, taint } => api.taint(node, taint),
            Edit::Label { node, label } => {
                api.label(Kind::Node, &NamespacedName::cluster(node.clone()), label)
            }
            Edit::Activate(pod) => return self.activate(pod),
            Edit::Several { what, edits } => return self.edit_all(what, edits),
            Edit::Allow(_) | Edit::Reject(_) => {
                let (inputs, said) = permit::signals(&self.scheduler, edit)?;
                inputs.into_iter().for_each(|input| self.input(input));
                return Ok(said);
            }
        };
        self.settle();
        said.map_err(|error| error.to_string())
    }

    /// Changes the cluster, then executes all resulting work.
    pub(super) fn change<T>(&mut self, change: impl FnOnce(&mut SandboxApi, Time) -> T) -> T {
        self.now += TICK;
        let outcome = change(&mut self.api, self.now);
        self.settle();
        outcome
    }

    /// Delivers watch events to the core and executes its effects until neither remain.
    pub(super) fn settle(&mut self) {
        loop {
            self.deliver_events();
            if let Some(controllers) = &mut self.controllers {
                controllers.work(&mut self.api, self.now);
            }
            self.replacements.work(&mut self.api, self.now);
            self.draining.work(&mut self.api, &mut self.replacements, self.now);
            if self.api.has_events() {
                continue;
            }
            match self.effects.pop_front() {
                Some(effect) => self.carry_out(effect),
                None if self.report_workloads() => {}
                None => return,
            }
        }
    }

    fn call_extender(&mut self, call: &ExtenderCall) -> ExtenderAnswer {
        let Some(notes) = &mut self.notes else { return self.transport.call(call) };
        let answer = notes.queued_responses.pop_front().unwrap_or_else(|| self.transport.call(call));
        notes.answers.push(Answered::new(call, answer.clone()));
        answer
    }

    fn deliver_events(&mut self) {
        for event in self.api.take_events() {
            if let Some(notes) = &mut self.notes {
                notes.changed.push((event.object().kind(), event.object().key()));
                notes.events.push(event.clone());
            }
            if let Some(controllers) = &mut self.controllers {
                controllers.observe(&event);
            }
            self.replacements.observe(&event);
            self.draining.observe(&event);
            if let Some(scenario) = &mut self.scenario {
                scenario.observe(&event, self.now);
            }
            if let Some(change_feed) = &mut self.change_feed {
                change_feed.log.push(FeedEntry::Object(event.clone()));
            }
            self.handle(watch_input(event));
        }
        self.report_documents();
    }

    fn carry_out(&mut self, Effect { id, kind }: Effect) {
        let result = match kind {
            EffectKind::Event(event) => return self.report_event(event),
            EffectKind::CallExtender(call) => {
                let answer = self.call_extender(&call);
                self.handle(Input::ExtenderAnswered { id, answer });
                return;
            }
            EffectKind::Write(write) => {
                let result = crate::store::writes::execute(&mut self.api, &write, self.now);
                self.deliver_events();
                let result = result.map_err(ApiFailure::from);
                self.handle(Input::Written { id, result });
                return;
            }
            EffectKind::Bind { pod, uid, node } => self.api.bind(&pod, &uid, &node, self.now),
            EffectKind::PatchPodStatus { pod, uid, condition, nominated_node_name, .. } => {
                self.api.patch_pod_status(&pod, &uid, condition, nominated_node_name, self.now)
            }
            EffectKind::PatchPodGroupStatus { pod_group, condition, .. } => {
                self.api.patch_pod_group_status(&pod_group, condition, self.now)
            }
            EffectKind::DeletePod { pod, uid } => {
                if let Some(victim) = self.api.objects().pods.get(&pod) {
                    let world = self.controllers.as_ref().and_then(Controllers::world);
                    self.replacements.evicted(victim, world);
                }
                self.api.evict_pod(&pod, &uid, self.now)
            }
        };
        // Deliver the watch event before the call's response, as often happens in a real cluster.
        self.deliver_events();
        let result = result.map_err(ApiFailure::from);
        self.handle(Input::EffectDone { id, result });
    }
}

fn watch_input(event: WatchEvent) -> Input {
    match event {
        WatchEvent::Added(object) => Input::Added(object),
        WatchEvent::Modified { old, new } => Input::Updated { old, new },
        WatchEvent::Deleted(object) => Input::Deleted(object),
    }
}
