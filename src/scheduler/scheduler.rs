//! The scheduler's state and its entry points: inputs, effects and timeouts.
//!
//! Mirrors `pkg/scheduler/scheduler.go`. The cycles and the event handlers extend [`Scheduler`] in the modules
//! that correspond to upstream's files.

use std::collections::{BTreeMap, VecDeque};
use std::fmt::Display;
use std::sync::Arc;

use crate::cache::Cache;
use crate::config::Gate;
use crate::framework::extender::EXTENDER_NAME;
use crate::framework::meter::Measurement;
use crate::framework::runtime::{QueueingHintMap, Registry};
use crate::framework::{
    CallResult, ExternalCall, Framework, HandleRequest, NominatingInfo, Snapshot, TieBreak,
};
use crate::prior_binding::PriorBinding;
use crate::queue::{
    HintResult, MoveLogLevel, PluginHint, QueueMove, QueueOptions, QueueProfile, QueueingStrategy,
    SchedulingQueue,
};
use schedscope_api::objects::Pod;
use schedscope_api::{ObjectStore, Permutation, Rng, SharedHashMap, Str, Time, Uid};

use super::batch::Batch;
use super::binding_cycles::BindingCycles;
use super::cycle::{Cycle, Suspended};
use super::cycle_observer::CycleObserver;
use super::diagnostic_log::DiagnosticLog;
use super::effect::{ApiFailure, Effect, EffectId, EffectKind};
use super::input::{Command, Input};
use super::internals::WatchAction;
use super::observed_periods::ObservedPeriods;
use super::options::SchedulerOptions;
use super::pending_effect::PendingEffect;
use super::pod_group_cycle::GroupCycle;
use super::pod_stages::PodStage;
use super::preemption_run::PreemptionRun;
use super::preemptor::Preemptor;
use super::shared_state::SharedState;
use super::state::CycleOrigin;
use super::tasks::{BackgroundTask, TaskMode};
use super::trace::Phase;
use super::view::{Counts, ObjectEvent, QueueMoveRecord};

/// An error from creating a scheduler.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SchedulerError {
    /// There is no profile.
    #[error("at least one profile is required")]
    NoProfile,
    /// Two profiles have the same name.
    #[error("duplicate profile with scheduler name {0:?}")]
    DuplicateProfile(String),
    /// A profile has no QueueSort plugin.
    #[error("profile {0:?} has no queue sort plugin")]
    NoQueueSort(String),
}

/// A complete scheduler. See the crate documentation for how to drive it.
#[derive(Clone, Debug)]
pub struct Scheduler {
    pub(crate) shared: SharedState,
    pub(crate) queue: SchedulingQueue,
    pub(crate) cache: Cache,
    pub(crate) options: SchedulerOptions,
    pub(crate) next_start_node_index: usize,
    /// Whether Filter evaluates all nodes instead of stopping early. Set for dry runs.
    pub(crate) evaluates_all_nodes: bool,
    pub(crate) batches: BTreeMap<Str, Batch>,
    pub(crate) cycle: Option<Cycle>,
    /// Set while the current cycle evaluates a pod that was already bound.
    pub(crate) prior_binding: Option<PriorBinding>,
    /// The state at the start of the current cycle and the inputs since then. Set if the cycle may span several inputs.
    pub(crate) cycle_origin: Option<CycleOrigin>,
    /// The commands that lead from the initial configuration to the current one.
    pub(crate) reconfigurations: Arc<Vec<Command>>,
    /// The running pod group cycle. While a member is being evaluated, its cycle is in `cycle`.
    pub(crate) group: Option<Box<GroupCycle>>,
    /// The current cycle, if it is waiting for preemption victims to be evicted.
    pub(crate) suspended: Option<Suspended>,
    /// The external calls that the current cycle is waiting for, each with its response once received.
    pub(crate) external_calls: BTreeMap<EffectId, (ExternalCall, Option<CallResult>)>,
    /// Whether the current cycle resumes automatically when its external calls complete.
    pub(crate) runs_automatically: bool,
    pub(crate) binding_cycles: BindingCycles,
    pub(crate) preemption_runs: Vec<PreemptionRun>,
    pub(crate) n_preemption_runs: u64,
    pub(crate) pods_to_activate: Vec<Arc<Pod>>,
    /// The time at which waits were last checked for timeouts.
    pub(crate) wait_clock: Time,
    pub(crate) effects: VecDeque<Effect>,
    pub(crate) next_effect_id: u64,
    pub(crate) pending_effects: BTreeMap<EffectId, PendingEffect>,
    /// The pods that stay in flight until the status patch of their last failure completes.
    pub(crate) done_after_patch: BTreeMap<EffectId, schedscope_api::Uid>,
    /// The message from the last failed attempt of each pending pod.
    pub(crate) last_messages: SharedHashMap<Uid, Str>,
    pub(crate) counts: Counts,
    pub(crate) n_outcomes: u64,
    pub(crate) observed_periods: ObservedPeriods,
    pub(crate) log: DiagnosticLog,
    pub(crate) internal_errors: VecDeque<String>,
    pub(crate) observer: Option<Arc<dyn CycleObserver>>,
}

impl Scheduler {
    /// Creates a scheduler with an empty cluster state. Objects arrive as inputs.
    ///
    /// # Errors
    /// Returns an error if there is no profile, two profiles have the same name, or a profile has no
    /// QueueSort plugin.
    pub fn new(profiles: Vec<Framework>, options: SchedulerOptions) -> Result<Self, SchedulerError> {
        let mut by_name = BTreeMap::new();
        let mut queue_sort = None;
        for framework in profiles {
            let name = framework.profile_name.clone();
            let sort = framework.plugins.queue_sort.first().cloned();
            queue_sort = Some(sort.ok_or_else(|| SchedulerError::NoQueueSort(name.to_string()))?);

            let mut hints = QueueingHintMap::new(&framework, &options.gates);
            if !options.extenders.is_empty() {
                hints.register_every_event(EXTENDER_NAME);
            }
            if by_name.insert(name.clone(), QueueProfile::new(framework, hints)).is_some() {
                return Err(SchedulerError::DuplicateProfile(name.to_string()));
            }
        }

        let queue_sort = queue_sort.ok_or(SchedulerError::NoProfile)?;
        let has_pod_groups = options.is_grouping && options.gates.is_enabled(Gate::GenericWorkload);
        let queue_options = QueueOptions { has_pod_groups, gates: options.gates, ..options.queue };
        let mut queue = SchedulingQueue::new(queue_options, queue_sort);
        let has_metrics =
            by_name.values().any(|profile: &QueueProfile| profile.framework.metering.is_enabled());
        queue.set_move_log_level(move_log_level(options.is_tracing, has_metrics));

        Ok(Self {
            shared: SharedState::new(by_name, &options),
            queue,
            cache: Cache::default(),
            options,
            next_start_node_index: 0,
            evaluates_all_nodes: false,
            batches: BTreeMap::new(),
            cycle: None,
            prior_binding: None,
            cycle_origin: None,
            reconfigurations: Arc::default(),
            group: None,
            suspended: None,
            external_calls: BTreeMap::new(),
            runs_automatically: false,
            binding_cycles: BindingCycles::default(),
            preemption_runs: Vec::new(),
            n_preemption_runs: 0,
            pods_to_activate: Vec::new(),
            wait_clock: Time::ZERO,
            effects: VecDeque::new(),
            next_effect_id: 1,
            pending_effects: BTreeMap::new(),
            done_after_patch: BTreeMap::new(),
            last_messages: SharedHashMap::default(),
            counts: Counts::default(),
            n_outcomes: 0,
            observed_periods: ObservedPeriods::default(),
            log: DiagnosticLog::default(),
            internal_errors: VecDeque::new(),
            observer: None,
        })
    }

    /// Returns the seed that the scheduler was created with.
    pub const fn seed(&self) -> u64 {
        self.options.seed
    }

    /// Restarts the random numbers that break ties, to sample another outcome. Not for a scheduler that is recorded.
    pub fn reseed(&mut self, seed: u64) {
        *self.shared.rng.get_mut() = Rng::new(seed);
    }

    /// Changes how ties are broken, to sample another outcome. Not for a scheduler that is recorded.
    pub const fn set_tie_break(&mut self, tie_break: TieBreak) {
        self.options.tie_break = tie_break;
        self.shared.tie_break = tie_break;
    }

    /// Changes which of equally important pods are preempted, to sample another outcome. kube-scheduler goes by the
    /// order of their watch events, which a snapshot does not have. Not for a scheduler that is recorded.
    pub const fn set_victim_order(&mut self, order: Permutation) {
        self.shared.victim_order = order;
    }

    /// Handles one input. A `now` that precedes an earlier input is clamped to that input's time.
    pub fn handle(&mut self, now: Time, input: Input) {
        if let Some(origin) = &mut self.cycle_origin {
            origin.push(now, input.clone());
        }

        if self.shared.now == Time::ZERO {
            self.queue.set_start(now);
            self.wait_clock = now;
        }
        if self.options.task_mode == TaskMode::OnCommand && input == Input::Timeout {
            self.wait_clock = self.wait_clock.max(now);
        } else {
            self.shared.now = self.shared.now.max(now);
        }

        if let Input::Added(object) | Input::Updated { new: object, .. } | Input::Deleted(object) = &input {
            self.binding_cycles.wake_watchers(object.kind());
        }

        match input {
            Input::Added(object) => self.handle_watch_event(WatchAction::Added, object, Self::object_added),
            Input::Updated { old, new } => {
                self.handle_watch_event(WatchAction::Modified, new, |this, new| {
                    this.object_updated(old, new)
                });
            }
            Input::Deleted(object) => {
                self.handle_watch_event(WatchAction::Deleted, object, Self::object_deleted)
            }
            Input::EffectDone { id, result } => self.effect_done(id, result),
            Input::ExtenderResponded { id, answer } => self.handle_extender_response(id, answer),
            Input::Written { id, result } => self.handle_write_result(id, result),
            Input::Timeout | Input::Fact(_) => {}
            Input::Command(command) => self.command(command),
        }

        self.resume_group_cycle();
        match self.options.task_mode {
            TaskMode::AtOnce => {
                self.resume_task(&BackgroundTask::BackoffFlush);
                self.resume_task(&BackgroundTask::LeftoverFlush);
                self.time_out_waiting_pods(self.shared.now);
                self.run_binding_cycles();
            }
            TaskMode::OnCommand => {
                self.time_out_waiting_pods(self.wait_clock);
                self.record_ready_times();
            }
        }

        self.collect_moves();
        if !self.is_in_cycle() {
            self.cycle_origin = None;
            self.prior_binding = None;
        }
    }

    /// Returns the time of the last input.
    pub fn now(&self) -> Time {
        self.shared.now
    }

    /// Returns the periods in which the cycles were only predictions.
    pub const fn observed_periods(&self) -> &ObservedPeriods {
        &self.observed_periods
    }

    /// Returns the next effect to execute.
    pub fn poll_effect(&mut self) -> Option<Effect> {
        self.effects.pop_front()
    }

    /// Returns the next timer deadline: a backoff expiry, a leftover flush, or a Permit or PreBind timeout.
    pub fn poll_timeout(&self) -> Option<Time> {
        [self.queue.next_timeout(self.shared.now), self.next_wait_deadline()].into_iter().flatten().min()
    }

    /// Returns whether a backoff, a Permit wait or a PreBind plugin ends or continues when time advances.
    pub fn has_timed_work(&self) -> bool {
        self.queue.len(crate::queue::QueueName::Backoff) > 0 || self.next_wait_deadline().is_some()
    }

    /// Returns whether scheduling can proceed: a cycle is in progress and not blocked, or a pod can be
    /// popped.
    pub fn can_schedule(&self) -> bool {
        !self.is_waiting_in_cycle() && (self.is_in_cycle() || self.queue.can_pop())
    }

    /// Returns whether a scheduling cycle is in progress.
    pub fn is_in_cycle(&self) -> bool {
        self.cycle.is_some() || self.suspended.is_some() || self.group.is_some()
    }

    /// Returns whether a pod group cycle is in progress.
    pub fn is_in_group_cycle(&self) -> bool {
        self.group.is_some()
    }

    /// Returns whether the current cycle is blocked on an external result.
    pub(crate) fn is_waiting_in_cycle(&self) -> bool {
        !self.external_calls.is_empty() || self.suspended.is_some() || self.is_group_blocked()
    }

    /// Returns whether the user is stepping through an unfinished binding cycle.
    pub fn has_stepped_binding_cycle(&self) -> bool {
        self.binding_cycles.iter().any(|binding| binding.cycle.is_stepped)
    }

    /// Returns whether any effect is in flight, so that the state may change without time advancing.
    pub fn has_pending_effects(&self) -> bool {
        !self.pending_effects.is_empty()
    }

    /// Returns the objects as of the latest watch events.
    pub fn objects(&self) -> &ObjectStore {
        &self.shared.objects
    }

    /// Indexes the cluster now instead of in the first cycle, so that clones do not each repeat it. Does not affect
    /// any decision.
    pub fn prepare_snapshot(&mut self) {
        self.cache.prepare_snapshot(&mut self.shared.snapshot);
    }

    /// Returns the node snapshot of the last cycle.
    pub fn snapshot(&self) -> &Snapshot {
        &self.shared.snapshot
    }

    /// Returns the profiles, sorted by `schedulerName`.
    pub fn profiles(&self) -> impl Iterator<Item = &Framework> {
        self.shared.profiles.values().map(|profile| &profile.framework)
    }

    /// Returns the registry from which the plugins of this and any later configuration are built.
    pub fn registry(&self) -> &Registry {
        &self.shared.any_framework().registry
    }

    /// Returns whether cycles are traced.
    pub const fn is_tracing(&self) -> bool {
        self.options.is_tracing
    }

    /// Enables or disables the tracing of cycles. Does not affect any decision.
    pub fn set_tracing(&mut self, is_tracing: bool) {
        self.options.is_tracing = is_tracing;
        self.queue.set_move_log_level(move_log_level(is_tracing, self.shared.metering().is_enabled()));
    }

    /// Drops the logged Events and watch events, which every clone would copy. Does not affect any decision.
    pub fn clear_event_logs(&mut self) {
        (self.log.events, self.log.watch_events, self.log.n_watch_events) = Default::default();
    }

    /// Enables or disables lean mode, which keeps cycle summaries but no traces and suits bulk runs. Does not
    /// affect any decision.
    pub fn set_lean(&mut self, is_lean: bool) {
        self.options.is_tracing = !is_lean;
        self.log.is_lean = is_lean;
    }

    /// Reports the cycles that begin from now on to `observer`. Meant for a copy, because observed cycles are slow.
    pub fn observe(&mut self, observer: Arc<dyn CycleObserver>) {
        self.observer = Some(observer);
    }

    pub(crate) fn report_phase(&self, cycle: &Cycle, phase: Phase) {
        if let Some(observer) = &self.observer
            && cycle.state.is_observed()
        {
            observer.begin_phase(phase);
        }
    }

    /// Drains the internal errors that are not reported elsewhere, such as a failed status patch or an object
    /// that is inconsistent with the cache.
    pub fn take_internal_errors(&mut self) -> Vec<String> {
        self.internal_errors.drain(..).collect()
    }

    /// Runs phases until the scheduling cycle finishes or blocks, for example on an extender.
    pub(crate) fn drive(&mut self) {
        let is_on_command = self.options.task_mode == TaskMode::OnCommand;
        let mut is_at_member = false;
        while !is_at_member && self.is_in_cycle() && !self.is_waiting_in_cycle() {
            self.next_phase(false);
            is_at_member = is_on_command && self.next_member_action().is_some();
        }
        self.runs_automatically = self.is_in_cycle() && !is_at_member;
    }

    fn effect_done(&mut self, id: EffectId, result: Result<(), ApiFailure>) {
        if let Some(uid) = self.done_after_patch.remove(&id) {
            self.queue.done(&uid);
        }

        match self.pending_effects.remove(&id) {
            Some(PendingEffect::Bind { uid, plugin }) => self.handle_bind_result(&uid, plugin, result),
            Some(PendingEffect::Preemption { run, victim }) => {
                self.handle_eviction_result(run, &victim, result);
            }
            Some(PendingEffect::ExternalCall | PendingEffect::ExtenderBind { .. }) => {
                self.record_internal_error("an external call completed without a response");
            }
            Some(PendingEffect::Write { .. }) => {
                self.record_internal_error("a write completed without the written object");
            }
            Some(PendingEffect::ClearNomination { run }) => self.nomination_cleared(id, run, result),
            Some(PendingEffect::Nomination { uid }) => self.handle_nomination_result(&uid, result),
            Some(PendingEffect::RejectionReport { pod }) => {
                if let Err(failure) = result {
                    self.record_internal_error(&format!(
                        "updating the status of pod {}: {failure}",
                        pod.key()
                    ));
                }
                self.requeue_for_released_capacity(&pod);
            }
            Some(PendingEffect::Report { context }) => {
                if let Err(failure) = result {
                    self.record_internal_error(&format!("{context}: {failure}"));
                }
            }
            None => {}
        }
    }

    /// Executes the requests that plugins made through their handle.
    pub(crate) fn execute_requests(&mut self) {
        // An abandoned phase must have no side effects.
        if self.shared.call_results.borrow().has_missing() {
            return;
        }

        for request in self.shared.take_requests() {
            if let Some(observer) = &self.observer {
                observer.request(&request);
            }
            match request {
                HandleRequest::AllowWaitingPod { uid, plugin } => self.allow_waiting_pod(&uid, &plugin),
                HandleRequest::RejectWaitingPod { uid, plugin, message } => {
                    self.shared.waiting_pods.reject(&uid, &plugin, &message);
                }
                HandleRequest::Activate(pods) => self.queue.activate(&self.shared.queue_env(), &pods),
                HandleRequest::ActivateAfterCycle(pods) => self.pods_to_activate.extend(pods),
                // An out-of-tree plugin need not know of protections. A failed eviction would make it try again at once.
                HandleRequest::Preempt { candidate, .. } if !self.shared.preemption.allows(&candidate) => {}
                HandleRequest::Preempt { preemptor, candidate, plugin, is_async } => {
                    self.prepare_candidate(Preemptor::pod(preemptor), candidate, plugin, is_async);
                }
                HandleRequest::ClearNomination(pod) => {
                    self.patch_pod(&pod, None, &NominatingInfo::clear());
                }
                HandleRequest::Write { pod, plugin, write } => {
                    let id = self.emit(EffectKind::Write(write.clone()));
                    self.pending_effects.insert(id, PendingEffect::Write { uid: pod, plugin, write });
                }
                HandleRequest::Event { pod, reason, action, note } => {
                    self.record_event(ObjectEvent::normal(self.shared.now, reason, action, pod, note));
                }
                HandleRequest::NotifyQueue((old, new)) => {
                    self.notify_queue_of_change(old.as_ref(), new.as_ref())
                }
            }
        }
    }

    /// Activates the pods that plugins requested to activate after a successful cycle.
    pub(crate) fn activate_after_cycle(&mut self) {
        let pods = std::mem::take(&mut self.pods_to_activate);
        if !pods.is_empty() {
            self.queue.activate(&self.shared.queue_env(), &pods);
        }
    }

    pub(crate) fn emit(&mut self, kind: EffectKind) -> EffectId {
        if let Some(observer) = &self.observer {
            observer.effect(&kind);
        }
        let id = EffectId(self.next_effect_id);
        self.next_effect_id += 1;
        self.effects.push_back(Effect { id, kind });
        id
    }

    pub(crate) fn record_event(&mut self, event: ObjectEvent) {
        self.log.add_event(event.clone());
        self.emit(EffectKind::Event(event));
    }

    pub(crate) fn record_internal_error(&mut self, text: &str) {
        const INTERNAL_ERRORS_MAX: usize = 100;
        self.log.add_error(self.shared.now, text);
        if self.internal_errors.len() < INTERNAL_ERRORS_MAX {
            self.internal_errors.push_back(text.to_owned());
        }
    }

    pub(crate) fn record_cache_error<E: Display>(&mut self, result: Result<(), E>) {
        if let Err(error) = result {
            self.record_internal_error(&error.to_string());
        }
    }

    pub(crate) fn collect_moves(&mut self) {
        let at = self.shared.now;
        for entry in self.queue.take_moves() {
            if let QueueMove::Entered { pod, queue, event } = &entry {
                self.shared.metering().take(Measurement::Entered { queue: queue.as_str(), event });
                self.record_stage(pod, PodStage::Queued(*queue));
            }

            // The queue also reports moves if only the metrics require them.
            if !self.options.is_tracing && !self.log.is_lean {
                continue;
            }
            let (pod, text) = match &entry {
                QueueMove::Entered { pod, queue, event } => {
                    (pod.clone(), format!("to {} by {}", queue.label(), event.label()))
                }
                QueueMove::HintsEvaluated { pod, event, object, answers, strategy, .. } => {
                    let object = object.as_ref().map(|object| format!(" {object}")).unwrap_or_default();
                    let format_hint = |hint: &PluginHint| match &hint.result {
                        HintResult::Skip => format!("{} Skip", hint.plugin),
                        HintResult::Queue => format!("{} Queue", hint.plugin),
                        HintResult::Error(error) => format!("{} Queue ({error})", hint.plugin),
                    };
                    let hints = answers.iter().map(format_hint).collect::<Vec<_>>().join(", ");
                    let result = match strategy {
                        QueueingStrategy::Skip => "ignored",
                        QueueingStrategy::AfterBackoff | QueueingStrategy::Immediately => strategy.as_str(),
                    };
                    (pod.clone(), format!("{}{object}: {hints} => {result}", event.label()))
                }
            };

            if self.shared.objects.pods.contains_key(&pod) && self.options.is_tracing {
                self.log.pods.add_move(at, &pod, &entry);
            }
            self.log.add_move(QueueMoveRecord { at, pod, text, entry });
        }
    }
}

/// Returns the move log level. Hint evaluations are logged only for tracing; otherwise the queue stops
/// evaluating hints early.
const fn move_log_level(is_tracing: bool, has_metrics: bool) -> MoveLogLevel {
    match (is_tracing, has_metrics) {
        (true, _) => MoveLogLevel::HintEvaluations,
        // Metrics count the pods that enter each queue.
        (false, true) => MoveLogLevel::Moves,
        (false, false) => MoveLogLevel::Off,
    }
}
