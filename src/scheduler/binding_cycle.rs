//! The binding cycle: from Permit to PostBind.
//!
//! Mirrors `bindingCycle` and `handleBindingCycleError` of `pkg/scheduler/schedule_one.go`. Upstream runs
//! each binding cycle in a goroutine. Here each is a state machine that resumes when a Permit plugin, a
//! PreBind plugin or an API call completes.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::config::{Behavior, Gate};
use crate::framework::call_observer::{Call, Method, Returned};
use crate::framework::extender::{EXTENDER_NAME, ExtenderResponse};
use crate::framework::meter::Measurement;
use crate::framework::runtime::PluginVerdict;
use crate::framework::runtime::waiting_pods::WaitingPod;
use crate::framework::{BindAction, ClusterEvent, Code, Framework, NominatingInfo, PodInfo, Status};
use schedscope_api::objects::Pod;
use schedscope_api::{Duration, Object, Str, Time, Uid};

use super::binding_cycles::BindingNumber;
use super::cycle::{BindingCycle, BindingStage, Cycle, Failure, framework_of};
use super::effect::{ApiFailure, EffectKind};
use super::pending_effect::PendingEffect;
use super::pod_stages::PodStage;
use super::schedule_one::rejection_while_waiting;
use super::tasks::TaskMode;
use super::trace::{Bypass, CycleOutcome, Phase, PhaseResult, WaitsFor};
use super::view::ObjectEvent;
use super::{Scheduler, deferred_resize};

/// The result of running one stage of a binding cycle.
pub(super) enum Progress {
    /// The next stage may begin.
    Advanced,
    /// The cycle is waiting for an external event.
    Blocked,
    /// The cycle succeeded.
    Bound,
    /// The cycle failed in this phase.
    Failed(Phase, Failure),
}

impl Scheduler {
    /// Starts the binding cycle of a pod whose scheduling cycle succeeded.
    pub(super) fn begin_binding_cycle(&mut self, mut cycle: Cycle) {
        let host = cycle.host.clone().unwrap_or_default();
        let uid = cycle.queued.uid().clone();

        let stage = if cycle.is_resize() { BindingStage::Bind } else { BindingStage::Begin };
        if cycle.is_resize() {
            cycle.bypass_until(Phase::Bind, Bypass::NotApplicable);
        } else if let Some(waiting) = self.shared.waiting_pods.get(&uid) {
            trace_permit_wait(&mut cycle, Some(waiting));
            cycle.update_trace(|trace| trace.outcome = CycleOutcome::Waiting { node: host.clone() });
            self.record_attempt_stage(&cycle, PodStage::Permit);
        } else {
            cycle.update_trace(|trace| trace.outcome = CycleOutcome::Binding { node: host.clone() });
            self.record_attempt_stage(&cycle, PodStage::Binding);
        }

        // Nothing reads the scores any more, and each clone of the scheduler would copy those of every waiting pod.
        cycle.scores = None;
        let binding = BindingCycle {
            host,
            since: self.shared.now,
            stage,
            stage_stamp: None,
            next_binder: 0,
            has_pre_bind_work: false,
            ready_since: Some(self.wait_clock_now()),
            has_waited: false,
            waited_in: None,
            has_priority: false,
            pre_bind_started: Vec::new(),
            pre_bind_failure: None,
            pre_bind_outcome: None,
            cancelled: None,
            wake_at: None,
            watched: Vec::new(),
            cycle,
        };

        let is_stepped = binding.cycle.is_stepped;
        self.binding_cycles.push(binding);
        if is_stepped && stage == BindingStage::Begin {
            // When stepping, PreBindPreFlight and the nomination are part of the Permit phase.
            self.advance_binding_cycle(&uid);
        }
    }

    /// Runs a binding cycle until it blocks or finishes.
    pub(super) fn resume_binding_cycle(&mut self, uid: &Uid) {
        while self.advance_binding_cycle(uid) {}
    }

    /// Runs every ready binding cycle that is not being stepped until it blocks or finishes.
    pub(super) fn run_binding_cycles(&mut self) {
        if self.group.is_some() {
            return;
        }

        self.binding_cycles.wake_expired(self.shared.now);
        let mut from = 0;
        loop {
            self.mark_signalled_ready();
            match self.binding_cycles.take_next_ready(from) {
                Some((number, uid)) => {
                    self.resume_binding_cycle(&uid);
                    from = number + 1;
                }
                // A later cycle may have unblocked earlier ones.
                None if from > 0 => from = 0,
                None => return,
            }
        }
    }

    /// Marks the binding cycles whose wait at Permit has ended as ready.
    pub(super) fn mark_signalled_ready(&mut self) {
        for uid in self.shared.waiting_pods.take_signalled() {
            self.binding_cycles.wake(&uid);
            self.update_permit_wait(&uid);
        }
    }

    /// Lets a waiting pod proceed as far as one Permit plugin is concerned.
    pub(super) fn allow_waiting_pod(&mut self, uid: &Uid, plugin: &str) {
        self.shared.waiting_pods.allow(uid, plugin);
        self.update_permit_wait(uid);
    }

    fn update_permit_wait(&mut self, uid: &Uid) {
        if let Some((binding, waiting)) =
            self.binding_cycles.get_mut(uid).zip(self.shared.waiting_pods.get(uid))
            && binding.stage <= BindingStage::WaitOnPermit
        {
            trace_permit_wait(&mut binding.cycle, Some(waiting));
        }
    }

    /// Runs one phase of the binding cycle that is being stepped. Returns `false` if there is none or it is
    /// blocked.
    pub(super) fn step_binding_cycle(&mut self) -> bool {
        let stepped = self.binding_cycles.iter().rfind(|binding| binding.cycle.is_stepped);
        let Some(uid) = stepped.map(|binding| binding.cycle.queued.uid().clone()) else { return false };
        self.advance_binding_cycle(&uid)
    }

    /// Runs one stage. Returns `false` if the cycle made no progress.
    pub(super) fn advance_binding_cycle(&mut self, uid: &Uid) -> bool {
        let Some((number, mut binding)) = self.binding_cycles.take(uid) else { return false };
        let profiles = Arc::clone(&self.shared.profiles);
        let Some(framework) = framework_of(&profiles, binding.cycle.queued.pod()) else { return false };
        let stage = binding.stage;
        // PreBindPreFlight is reported with the PreBind calls that it decides on.
        self.report_phase(
            &binding.cycle,
            if stage == BindingStage::Begin { Phase::PreBind } else { stage.phase() },
        );
        let progress = match stage {
            BindingStage::Begin => self.begin_binding(&mut binding, framework),
            BindingStage::NominationCalled | BindingStage::BindCalled => Progress::Blocked,
            BindingStage::WaitOnPermit => self.wait_on_permit(&mut binding),
            BindingStage::PreBind => self.pre_bind(&mut binding, framework),
            BindingStage::Bind => self.bind(&mut binding, framework),
            BindingStage::PostBind => self.post_bind(&mut binding, framework),
        };

        match progress {
            Progress::Advanced => {
                self.binding_cycles.put_back(number, binding);
                true
            }
            Progress::Blocked => {
                let has_moved = binding.stage != stage;
                binding.has_waited |= !has_moved;
                self.binding_cycles.put_back(number, binding);
                has_moved
            }
            Progress::Bound if binding.cycle.is_resize() => {
                deferred_resize::complete(self, binding.cycle);
                true
            }
            Progress::Bound => {
                self.counts.bound += 1;
                let since = binding.cycle.queued.initial_attempt_timestamp.unwrap_or(self.shared.now);
                let wait = self.shared.now.saturating_since(since);
                self.record_attempt_stage(&binding.cycle, PodStage::Bound(wait));

                if !self.options.gates.has(Behavior::SinglePodEventHandler) {
                    // DIVERGES: kube-scheduler v1.34 and older keep a deleted pod assumed if its binding succeeds.
                    self.release_orphaned_assumption(binding.cycle.queued.pod());
                }

                let node = binding.host;
                self.finish_attempt(binding.cycle, CycleOutcome::Bound { node });
                true
            }
            Progress::Failed(phase, failure) => {
                self.fail_binding_at(*binding, phase, failure);
                true
            }
        }
    }

    /// Runs PreBindPreFlight and, if the binding may take a while, sets `nominatedNodeName` to publish the
    /// expected node (KEP-5278).
    fn begin_binding(&mut self, binding: &mut BindingCycle, framework: &Framework) -> Progress {
        let assumed = binding.cycle.assumed_pod();
        let will_wait = self.shared.waiting_pods.get(assumed.uid()).is_some();
        if !self.options.gates.is_enabled(Gate::NominatedNodeNameForExpectation) {
            // Without PreBindPreFlight, all PreBind plugins run.
            binding.has_pre_bind_work = true;
            binding.stage = BindingStage::WaitOnPermit;
            return if will_wait { Progress::Advanced } else { self.wait_on_permit(binding) };
        }

        let handle = self.shared.handle(framework);
        let (status, verdicts) =
            framework.run_pre_bind_pre_flights(&handle, &mut binding.cycle.state, &assumed, &binding.host);
        binding.cycle.update_trace(|trace| trace.pre_bind_pre_flight = Some(verdicts));
        if !status.is_success() && !status.is_skip() {
            let why = if will_wait { Bypass::PreFlightFailed } else { Bypass::NotApplicable };
            binding.cycle.bypass_until(Phase::PreBind, why);
            return Progress::Failed(Phase::PreBind, Failure::Status(status));
        }

        binding.has_pre_bind_work = status.is_success();

        // The pod will not be bound at once, so its node is published for other components to account for.
        if binding.has_pre_bind_work || will_wait {
            let nomination = NominatingInfo::Override(binding.host.clone());
            if let Some(id) = self.patch_pod(&assumed.pod, None, &nomination) {
                // The cycle resumes when the patch completes.
                let uid = assumed.uid().clone();
                self.pending_effects.insert(id, PendingEffect::Nomination { uid });
                binding.stage = BindingStage::NominationCalled;
                if !will_wait {
                    binding
                        .cycle
                        .set_result(Phase::WaitOnPermit, || PhaseResult::Running(WaitsFor::Nomination));
                }
                return Progress::Blocked;
            }
        }

        binding.stage = BindingStage::WaitOnPermit;
        if will_wait { Progress::Advanced } else { self.wait_on_permit(binding) }
    }

    /// Handles the result of the `nominatedNodeName` patch. The binding cycle continues even if the patch
    /// failed.
    pub(super) fn handle_nomination_result(&mut self, uid: &Uid, result: Result<(), ApiFailure>) {
        if let Err(failure) = result {
            self.record_internal_error(&format!("setting nominatedNodeName before binding: {failure}"));
        }
        let now = self.wait_clock_now();
        let Some(binding) = self.binding_cycles.get_mut(uid) else { return };
        binding.stage = BindingStage::WaitOnPermit;
        trace_permit_wait(&mut binding.cycle, self.shared.waiting_pods.get(uid));

        // The watch event usually arrives first. The cycle resumes ahead of other background tasks.
        binding.has_priority = true;
        binding.ready_since = Some(now);
        if !binding.cycle.is_stepped && self.options.task_mode == TaskMode::AtOnce {
            self.resume_binding_cycle(uid);
        }
    }

    fn wait_on_permit(&mut self, binding: &mut BindingCycle) -> Progress {
        let uid = binding.cycle.queued.uid().clone();
        let signal = match self.shared.waiting_pods.get(&uid) {
            None => None,
            Some(WaitingPod { signal: None, .. }) => {
                binding.stage_stamp = binding.stage_stamp.or_else(|| self.shared.metering().stamp());
                return Progress::Blocked;
            }
            Some(WaitingPod { signal: Some(signal), .. }) => Some(signal.clone()),
        };
        let has_waited = signal.is_some();
        let status = signal.unwrap_or(Status::SUCCESS);

        if let Some(since) = binding.stage_stamp.take() {
            self.shared.metering().take(Measurement::PermitWait { code: status.code(), since });
        }
        self.shared.waiting_pods.remove(&uid);

        if status.is_rejected() {
            return Progress::Failed(Phase::WaitOnPermit, rejection_while_waiting(&binding.host, status));
        }
        if !status.is_success() {
            let text = format!("waiting on permit for pod: {}", status.message());
            return Progress::Failed(Phase::WaitOnPermit, Failure::Status(Status::error(text)));
        }

        // No later stage can make the pod unschedulable, so its in-flight events are no longer needed.
        self.queue.done(&uid);
        if has_waited {
            self.record_attempt_stage(&binding.cycle, PodStage::Binding);
            binding.cycle.update_trace(|trace| {
                trace.phases.set(Phase::WaitOnPermit, PhaseResult::Ended(status));
                trace.outcome = CycleOutcome::Binding { node: binding.host.clone() };
            });
        }
        binding.cycle.bypass_until(Phase::PreBind, Bypass::NotApplicable);

        binding.stage = BindingStage::PreBind;
        binding.stage_stamp = self.shared.metering().stamp();
        Progress::Advanced
    }

    fn bind(&mut self, binding: &mut BindingCycle, framework: &Framework) -> Progress {
        let assumed = binding.cycle.assumed_pod();
        binding.stage_stamp = framework.metering.stamp();
        if !binding.cycle.is_resize() && self.call_binder(binding, &assumed) {
            return Progress::Blocked;
        }

        for plugin in &framework.plugins.bind {
            let Some(bind) = plugin.as_bind() else { continue };
            let name = plugin.name();

            binding.cycle.state.begin_call();
            let action =
                bind.bind(&self.shared.handle(framework), &mut binding.cycle.state, &assumed, &binding.host);
            let status = match &action {
                BindAction::Skip => Status::skip(),
                BindAction::PostBinding | BindAction::SetCondition(_) => Status::SUCCESS,
                BindAction::Done(status) => status.clone(),
            };

            let call = bind_call(&action, &assumed.pod, &binding.host);
            let returned = if call.is_some() { Returned::Blocked } else { Returned::Status(&status) };
            binding.cycle.state.end_call(|| Call::new(Method::Bind, name, returned));

            if let Some(call) = call {
                binding.cycle.set_result(Phase::Bind, || PhaseResult::Running(WaitsFor::Binding(name)));
                let id = self.emit(call);
                self.pending_effects
                    .insert(id, PendingEffect::Bind { uid: assumed.uid().clone(), plugin: name });
                binding.stage = BindingStage::BindCalled;
                return Progress::Blocked;
            }

            trace_bind_result(&mut binding.cycle, name, &status);
            if action == BindAction::Skip {
                continue;
            }

            return match bind_failure(name, status) {
                None if binding.cycle.is_resize() => Progress::Bound,
                None => self.binding_done(binding),
                Some(failure) => Progress::Failed(Phase::Bind, failure),
            };
        }

        Progress::Failed(Phase::Bind, Failure::Status(Status::skip()))
    }

    /// Handles the result of the Bind call.
    pub(super) fn handle_bind_result(
        &mut self,
        uid: &Uid,
        plugin: &'static str,
        result: Result<(), ApiFailure>,
    ) {
        let Some((number, mut binding)) = self.binding_cycles.take(uid) else { return };

        let status = result.map_or_else(Status::error, |()| Status::SUCCESS);
        binding.cycle.state.report(|| Call::new(Method::Bind, plugin, Returned::Status(&status)));
        trace_bind_result(&mut binding.cycle, plugin, &status);

        match bind_failure(plugin, status) {
            None if binding.cycle.is_resize() => deferred_resize::complete(self, binding.cycle),
            None => {
                self.binding_done(&mut binding);
                self.resume_after_bind(number, binding);
            }
            Some(failure) => {
                let profile = &binding.cycle.profile_name;
                let since = binding.stage_stamp;
                self.shared.metering().point(profile, "Bind", Code::Error, since);
                self.fail_binding_at(*binding, Phase::Bind, failure);
            }
        }
    }

    /// Handles the response of a binder extender.
    pub(super) fn handle_extender_bind_result(
        &mut self,
        uid: &Uid,
        index: usize,
        response: &ExtenderResponse,
    ) {
        let extenders = Arc::clone(&self.shared.extenders);
        let Some(extender) = extenders.get(index) else { return };
        let Some((number, mut binding)) = self.binding_cycles.take(uid) else { return };

        let result = extender.bind_response(response);
        let status = result.as_ref().map_or_else(Status::error, |()| Status::SUCCESS);
        trace_bind_result(&mut binding.cycle, EXTENDER_NAME, &status);

        match result {
            Ok(()) => {
                self.binding_done(&mut binding);
                self.resume_after_bind(number, binding);
            }
            Err(error) if extender.is_skipped_after(&error) => {
                binding.stage = BindingStage::Bind;
                binding.cycle.set_result(Phase::Bind, || PhaseResult::NotReached);
                self.resume_after_bind(number, binding);
            }
            Err(_) => self.fail_binding_at(*binding, Phase::Bind, Failure::Status(status)),
        }
    }

    fn fail_binding_at(&mut self, mut binding: BindingCycle, phase: Phase, failure: Failure) {
        binding.cycle.set_result(phase, || PhaseResult::Ended(failure.status()));
        self.end_failed_binding(binding, failure);
    }

    /// Ends a binding cycle whose trace has the failure.
    pub(super) fn end_failed_binding(&mut self, binding: BindingCycle, failure: Failure) {
        let profiles = Arc::clone(&self.shared.profiles);
        if let Some(framework) = framework_of(&profiles, binding.cycle.queued.pod()) {
            self.handle_binding_cycle_error(binding, framework, failure);
        }
    }

    fn resume_after_bind(&mut self, number: BindingNumber, binding: Box<BindingCycle>) {
        let uid = binding.cycle.queued.uid().clone();
        let is_stepped = binding.cycle.is_stepped;
        self.binding_cycles.put_back(number, binding);
        if !is_stepped {
            self.resume_binding_cycle(&uid);
        }
    }

    fn binding_done(&mut self, binding: &mut BindingCycle) -> Progress {
        let pod = &binding.cycle.assumed_pod().pod;
        let note = format!("Successfully assigned {} to {}", pod.key(), binding.host);
        self.record_event(ObjectEvent::normal(self.shared.now, "Scheduled", "Binding", pod.key(), note));
        self.last_messages.remove(pod.uid());
        self.record_bound_metrics(binding);
        let node = binding.host.clone();
        binding.cycle.update_trace(|trace| {
            trace.outcome = CycleOutcome::Bound { node };
            trace.phases.set(Phase::Bind, PhaseResult::Ended(Status::SUCCESS));
        });
        binding.stage = BindingStage::PostBind;
        Progress::Advanced
    }

    fn record_bound_metrics(&self, binding: &BindingCycle) {
        let metering = self.shared.metering();
        metering.point(&binding.cycle.profile_name, "Bind", Code::Success, binding.stage_stamp);

        metering.record_with(|meter| {
            let cycle = &binding.cycle;
            let queued = &cycle.queued;
            meter.take(Measurement::Bound {
                profile: &cycle.profile_name,
                pod: &queued.pod().key(),
                node: &binding.host,
                evaluated: cycle.feasible.len() + cycle.diagnosis.node_to_status.len(),
                feasible: cycle.feasible.len(),
                attempts: queued.attempts,
                since_first_attempt: queued.initial_attempt_timestamp.map(|first| self.shared.now - first),
                was_flushed: queued.was_flushed_from_unschedulable,
                since: cycle.stamp,
            });
        });
    }

    fn post_bind(&mut self, binding: &mut BindingCycle, framework: &Framework) -> Progress {
        let assumed = binding.cycle.assumed_pod();
        let handle = self.shared.handle(framework);
        framework.run_post_bind_plugins(&handle, &mut binding.cycle.state, &assumed, &binding.host);
        self.execute_requests();
        self.activate_after_cycle();
        let plugins = framework.plugins.post_bind.iter().map(|plugin| plugin.name()).collect();
        binding.cycle.update_trace(|trace| {
            trace.post_bind = Some(plugins);
            trace.phases.set(Phase::PostBind, PhaseResult::Ended(Status::SUCCESS));
        });
        Progress::Bound
    }

    /// Unreserves and forgets the pod, then returns it to the queue (`handleBindingCycleError`).
    fn handle_binding_cycle_error(
        &mut self,
        mut binding: BindingCycle,
        framework: &Framework,
        failure: Failure,
    ) {
        if binding.cycle.is_resize() {
            return deferred_resize::fail_at_bind(self, binding.cycle, failure);
        }

        let assumed_pod = Arc::clone(&binding.cycle.assumed_pod().pod);
        // With two pod handlers, forgetting a pod that is no longer cached is an error.
        let can_forget = self.options.gates.has(Behavior::SinglePodEventHandler)
            || self.cache.is_assumed_pod(&assumed_pod);
        let is_forgotten = self.unreserve_and_forget(&mut binding.cycle, framework) && can_forget;

        let object = Object::Pod(Arc::clone(&assumed_pod));
        let is_rejection = failure.is_rejection();
        if is_forgotten && !is_rejection {
            self.move_all(ClusterEvent::ASSIGNED_POD_DELETE, Some(&object), None, None);
        }

        let nominating_info = self.nomination_after_failure();
        let report = self.handle_scheduling_failure(binding.cycle, failure, &nominating_info);
        if !is_forgotten || !is_rejection {
            return;
        }

        match report {
            // Requeue other pods only after the failure has been reported.
            Some(id) => {
                self.pending_effects.insert(id, PendingEffect::RejectionReport { pod: assumed_pod });
            }
            None => self.requeue_for_released_capacity(&assumed_pod),
        }
    }

    /// Requeues pods that may fit in the capacity that a rejected pod released, excluding the rejected pod
    /// itself.
    pub(super) fn requeue_for_released_capacity(&mut self, rejected: &Arc<Pod>) {
        let object = Object::Pod(Arc::clone(rejected));
        let is_other_pod = |pod: &Pod| pod.uid() != rejected.uid();
        self.move_all(ClusterEvent::ASSIGNED_POD_DELETE, Some(&object), None, Some(&is_other_pod));
    }

    /// Registers a pod that Permit plugins are delaying.
    pub(super) fn add_waiting_pod(
        &mut self,
        pod_info: Arc<PodInfo>,
        node: Str,
        waits: BTreeMap<Str, Duration>,
    ) {
        let since = self.wait_clock_now();
        self.shared.waiting_pods.add(WaitingPod {
            pod_info,
            node_name: node,
            since,
            pending_plugins: waits,
            signal: None,
        });
    }

    /// Rejects waiting pods whose Permit timeout has expired.
    pub(super) fn time_out_waiting_pods(&mut self, now: Time) {
        let mut expired = Vec::new();
        for waiting in self.shared.waiting_pods.late(now) {
            if let Some((deadline, plugin)) = waiting.deadline()
                && let Some(timeout) = waiting.pending_plugins.get(plugin)
            {
                expired.push((deadline, waiting.pod_info.uid().clone(), plugin.clone(), *timeout));
            }
        }

        for (deadline, uid, plugin, timeout) in expired {
            let message = format!(
                "rejected due to timeout after waiting {} at plugin {plugin}",
                schedscope_api::time::go_duration(timeout)
            );
            self.shared.waiting_pods.reject(&uid, &plugin, &message);

            if let Some(binding) = self.binding_cycles.get_mut(&uid) {
                binding.ready_since.get_or_insert(deadline);
            }
        }
    }
}

/// Writes the result of WaitOnPermit before the binding cycle resumes. Without a pending plugin, that is its next step.
fn trace_permit_wait(cycle: &mut Cycle, waiting: Option<&WaitingPod>) {
    let waiting = waiting.filter(|waiting| waiting.signal.is_none());
    cycle.update_trace(|trace| {
        let result = waiting.map_or(PhaseResult::NotReached, |waiting| {
            let plugins = trace.verdicts(Phase::Permit).iter().map(|verdict| verdict.plugin);
            PhaseResult::Running(WaitsFor::Plugins(
                plugins.filter(|it| waiting.pending_plugins.contains_key(*it)).collect(),
            ))
        });
        trace.phases.set(Phase::WaitOnPermit, result);
    });
}

fn trace_bind_result(cycle: &mut Cycle, plugin: &'static str, status: &Status) {
    cycle.update_trace(|trace| {
        // Binder extenders share a name.
        let verdicts = trace.bind.get_or_insert_default();
        verdicts.retain(|verdict| verdict.plugin != plugin);
        verdicts.push(PluginVerdict::new(plugin, status));
    });
}

/// Returns the API call that a Bind plugin has asked for, if any.
fn bind_call(action: &BindAction, pod: &Arc<Pod>, node: &Str) -> Option<EffectKind> {
    match action {
        BindAction::Skip | BindAction::Done(_) => None,
        BindAction::PostBinding => {
            Some(EffectKind::Bind { pod: pod.key(), uid: pod.uid().clone(), node: node.clone() })
        }
        BindAction::SetCondition(condition) => Some(EffectKind::PatchPodStatus {
            pod: pod.key(),
            uid: pod.uid().clone(),
            condition: Some(condition.clone()),
            nominated_node_name: None,
            base: Arc::clone(pod),
        }),
    }
}

/// Converts the status of a Bind plugin to a failure, or `None` on success.
fn bind_failure(plugin: &'static str, status: Status) -> Option<Failure> {
    (!status.is_success()).then(|| Failure::Status(status.into_failure("Bind", plugin)))
}
