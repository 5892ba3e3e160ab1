//! Drives the scheduler, API and clock of a scripted run in a deterministic order.
//!
//! Work that upstream runs in goroutines is serialized here: preemptions run before binding cycles, and each task runs
//! until it finishes or blocks. During a scheduling cycle, only a wait in an in-tree plugin can end, and its task blocks
//! at its next write to a pod. Every write reaches the scheduler before the next one is made.

use std::collections::{BTreeMap, VecDeque};

use schedscope_api::watch::WatchEvent;
use schedscope_api::{Duration, Kind, NamespacedName, Object, Str, Time};
use schedscope_recording::handle_input;
use schedscope_recording::recorder::InputLog;
use schedscope_sandbox::faults::InjectedError;
use schedscope_sandbox::store::ApiError;
use schedscope_sandbox::store::admission::{PodLevelDefaulting, PriorityClasses};
use schedscope_sandbox::testkit::plugins::Calls;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::config::Behavior;
use schedscope_scheduler::effect::{ApiFailure, Effect, EffectId, EffectKind, RETRY_DELAYS};
use schedscope_scheduler::framework::ApiWrite;
use schedscope_scheduler::framework::extender::{Extender, ExtenderCall, ExtenderVerb};
use schedscope_scheduler::input::{Command, Input};
use schedscope_scheduler::plugins::names;
use schedscope_scheduler::tasks::{BackgroundTask, ReadyTask};

use super::api::{ConditionPatch, RunApi, truncate_to_millis};
use super::lines::Lines;
use super::script::{Fault, Graceful};
use super::{groups, lines};
use crate::fake_extenders::{FakeExtenderError, FakeExtenders, FakeResponse};

/// The amount by which the clock advances before each action.
const TICK: Duration = Duration::from_micros(1);
/// The duration of a pod write on the timer clock, unless the current cycle makes the write. Also how far the
/// timer clock moves past the main clock whenever that advances.
const CALL: Duration = Duration::from_nanos(1);

/// A delayed call in flight.
#[derive(Clone, Debug)]
struct DelayedCall {
    due: Time,
    id: EffectId,
    call: CallKind,
}

#[derive(Clone, Debug)]
enum CallKind {
    /// A slow Binding, which completes when it is due.
    Bind(Binding),
    /// A Binding that is sent again when it is due.
    BindRetry(Binding),
    Delete {
        pod: NamespacedName,
    },
    Extender(Box<FakeResponse>),
    Patch(Box<Patch>),
}

/// A pending Binding.
#[derive(Clone, Debug)]
struct Binding {
    pod: NamespacedName,
    node: Str,
    n_retries: usize,
}

/// A pending status patch.
#[derive(Clone, Debug)]
struct Patch {
    pod: NamespacedName,
    condition: Option<ConditionPatch>,
    nominated_node_name: Option<Str>,
    n_retries: usize,
}

/// The configured extenders and their simulator.
#[derive(Debug)]
pub(super) struct Extenders {
    pub list: Vec<Extender>,
    pub rules: FakeExtenders,
}

/// The state of a scripted run.
#[derive(Debug)]
pub(super) struct Driver {
    pub scheduler: Scheduler,
    pub api: RunApi,
    pub now: Time,
    pub lines: Lines,
    pub graceful: Graceful,
    /// Injected failures, by verb and pod.
    pub faults: BTreeMap<(String, NamespacedName), Fault>,
    /// Injected delays, by verb and pod.
    pub slow: BTreeMap<(String, NamespacedName), Duration>,
    pub extenders: Option<Extenders>,
    calls: Calls,
    effects: VecDeque<Effect>,
    /// The writes of background tasks that wait for the end of the scheduling cycle.
    blocked_writes: Vec<Effect>,
    /// PersistentVolume events from one PreBind's writes, which the reference delivers after the claim
    /// events.
    deferred_events: Vec<WatchEvent>,
    delayed_calls: Vec<DelayedCall>,
    /// Whether watch events wait for another delayed call that is due.
    holds_events: bool,
    /// The timer clock, which times calls and waits. It lags behind `now` between two stops.
    timer_clock: Time,
    /// The timer clock value last passed to the scheduler.
    reported_time: Time,
    /// Whether the effects being executed belong to the cycle that just ended.
    is_after_attempt: bool,
    /// The timestamp of the last pod that was applied, or requeued after a failure.
    entered_at: Time,
    n_moves: u64,
    /// An error that cannot be attributed to a command.
    error: Option<FakeExtenderError>,
    /// The recording, if any.
    recording: Option<InputLog>,
}

impl Driver {
    pub fn new(scheduler: Scheduler, calls: Calls, extenders: Option<Extenders>, now: Time) -> Self {
        Self {
            api: RunApi::new(PodLevelDefaulting::of(scheduler.gates())),
            scheduler,
            now,
            lines: Lines::default(),
            graceful: Graceful::Off,
            faults: BTreeMap::new(),
            slow: BTreeMap::new(),
            extenders,
            calls,
            effects: VecDeque::new(),
            blocked_writes: Vec::new(),
            deferred_events: Vec::new(),
            delayed_calls: Vec::new(),
            holds_events: false,
            timer_clock: now,
            reported_time: now,
            is_after_attempt: false,
            entered_at: Time::ZERO,
            n_moves: 0,
            error: None,
            recording: None,
        }
    }

    /// Records every input from now on.
    pub fn record(&mut self, input_log: Option<InputLog>) {
        self.recording = input_log;
    }

    /// Ends the recording.
    pub fn finish_recording(&mut self) {
        if let Some(mut input_log) = self.recording.take() {
            input_log.finish(&self.scheduler, "the script is over");
        }
    }

    /// Takes the error that cannot be attributed to a command, if any.
    pub fn take_error(&mut self) -> Option<FakeExtenderError> {
        self.error.take()
    }

    /// Advances the clock by one tick and runs everything that becomes due.
    pub fn tick(&mut self) {
        self.now += TICK;
        self.advance_timer_clock();
        self.settle();
    }

    /// Advances the clock by one tick without running anything.
    pub fn advance_one_tick(&mut self) {
        self.now += TICK;
    }

    /// Creates or replaces an object and processes the consequences.
    pub fn apply(
        &mut self,
        object: Object,
        has_status: bool,
        classes: &PriorityClasses<'_>,
    ) -> Result<(), ApiError> {
        self.tick();
        self.entered_at = self.next_entry();
        self.api.apply(object, has_status, classes, self.now)?;
        self.settle();
        Ok(())
    }

    /// Passes an input to the scheduler at the current time.
    pub fn handle(&mut self, input: Input) {
        if self.ends_binding_of_member(&input) {
            self.advance_one_tick();
        }

        let n_failed = self.scheduler.counts().failed;
        let is_tied = self.now <= self.entered_at && self.trial(&input).counts().failed > n_failed;
        let now = if is_tied { self.next_entry() } else { self.now.max(self.entered_at) };
        self.handle_at(now, input);
        if self.scheduler.counts().failed > n_failed {
            self.entered_at = now;
        }
    }

    /// Returns the timestamp of the next pod that enters the queue. No two pods get the same, as with a real clock.
    fn next_entry(&self) -> Time {
        self.now.max(self.entered_at + CALL)
    }

    /// Returns a copy of the scheduler that has handled `input`.
    fn trial(&self, input: &Input) -> Scheduler {
        let before = self.calls.copy();
        let mut trial = self.scheduler.clone();
        trial.handle(self.now, input.clone());
        self.calls.restore(&before);
        trial
    }

    fn handle_at(&mut self, now: Time, input: Input) {
        self.effects.extend(handle_input(
            &mut self.scheduler,
            now,
            input,
            self.recording.as_mut().as_mut_slice(),
        ));
        for line in self.scheduler.moves_after(self.n_moves) {
            self.lines.add(lines::queue_move(&line.entry));
        }
        self.n_moves = self.scheduler.n_moves();
        for line in self.calls.take() {
            self.lines.add(line);
        }
    }

    /// Returns whether `input` requeues a pod group member because its binding cycle fails. The clock must
    /// advance before such an input.
    fn ends_binding_of_member(&self, input: &Input) -> bool {
        if self.scheduler.is_in_cycle() || !self.scheduler.is_any_member_binding() {
            return false;
        }
        self.requeues_member(input)
    }

    /// Returns whether `input` requeues a pod group member.
    pub fn requeues_member(&self, input: &Input) -> bool {
        let trial = self.trial(input);
        let mut moves = trial.moves_after(self.n_moves);
        moves.any(|line| groups::is_member_requeue(&line.entry, self.api.objects()))
    }

    /// Runs everything that can run at the current time.
    pub fn settle(&mut self) {
        loop {
            self.run_background_tasks();
            if self.scheduler.is_in_cycle() {
                return;
            }

            let Some(ready) = self.scheduler.ready_tasks().into_iter().next() else { return };
            if ready.has_waited || groups::starts_member_binding(&self.scheduler, &ready.task) {
                self.now += TICK;
            }
            self.handle(Input::Command(Command::ResumeTask(ready.task)));
        }
    }

    /// Runs everything that need not be resumed explicitly: API calls, and tasks that were waiting in an in-tree plugin.
    fn run_background_tasks(&mut self) {
        loop {
            self.execute_effects();
            if self.reported_time < self.timer_clock {
                self.sync_clock();
                continue;
            }
            let is_in_tree = |ready: &ReadyTask| {
                ready.has_waited && ready.waited_in.is_some_and(|plugin| names::ALL.contains(&plugin))
            };
            let Some(ready) = self.scheduler.ready_tasks().into_iter().find(is_in_tree) else { return };
            self.handle(Input::Command(Command::ResumeTask(ready.task)));
            if self.scheduler.is_in_cycle() {
                self.blocked_writes.extend(self.effects.drain(..));
            }
        }
    }

    fn sync_clock(&mut self) {
        self.reported_time = self.timer_clock;
        self.handle_at(self.timer_clock, Input::Timeout);
    }

    /// Advances the timer clock to the main clock, completing each call and wait at its own due time.
    fn advance_timer_clock(&mut self) {
        loop {
            let call = self.delayed_calls.iter().map(|slow| slow.due).min();
            let wait = self.scheduler.next_wait_deadline().filter(|at| *at > self.reported_time);
            let next = call.into_iter().chain(wait).min().filter(|at| *at <= self.now);
            let Some(next) = next else { break };
            self.timer_clock = self.timer_clock.max(next);
            match self.next_due() {
                Some(index) => {
                    let slow = self.delayed_calls.remove(index);
                    // In the reference, calls that return at the same instant do so before any of their watch events.
                    self.holds_events = self.delayed_calls.iter().any(|other| other.due == slow.due);
                    self.complete_delayed_call(slow);
                }
                None => self.sync_clock(),
            }
            self.run_background_tasks();
        }
        self.timer_clock = self.timer_clock.max(self.now) + CALL;
        self.sync_clock();
    }

    /// Returns whether the scheduler has outstanding effects.
    pub fn has_pending_effects(&self) -> bool {
        !self.effects.is_empty()
    }

    /// Executes the next outstanding effect.
    pub fn execute_effect(&mut self) {
        if let Some(effect) = self.effects.pop_front() {
            self.execute(effect);
        }
    }

    /// Executes all outstanding effects and delivers the resulting watch events.
    pub fn execute_effects(&mut self) {
        let is_claim_write = |effect: &Effect| matches!(&effect.kind, EffectKind::Write(write) if write.object.kind() == Kind::ResourceClaim);
        loop {
            // Consecutive writes of a claim all complete before their watch events are delivered.
            let is_empty_patch = |effect: &Effect| matches!(&effect.kind, EffectKind::Write(write) if self.api.is_empty_patch(write));
            if !self.effects.front().is_some_and(|effect| is_claim_write(effect) || is_empty_patch(effect)) {
                self.deliver();
            }
            if let Some(effect) = self.effects.pop_front() {
                self.execute(effect);
            } else if self.deferred_events.is_empty() {
                return;
            } else {
                let events = std::mem::take(&mut self.deferred_events);
                self.deliver_all(events);
            }
        }
    }

    fn deliver(&mut self) {
        if self.holds_events {
            return;
        }
        let events = self.api.take_events();
        self.deliver_all(events);
    }

    fn deliver_all(&mut self, events: Vec<WatchEvent>) {
        for event in events {
            self.handle(match event {
                WatchEvent::Added(object) => Input::Added(object),
                WatchEvent::Modified { old, new } => Input::Updated { old, new },
                WatchEvent::Deleted(object) => Input::Deleted(object),
            });
        }
    }

    /// Advances the clock to `time` and runs the timers that are due.
    pub fn advance_to(&mut self, time: Time) {
        self.now = time;
        self.advance_timer_clock();
        self.settle();
        for pod in self.api.expired_pods(self.graceful, self.now) {
            if self.api.delete(Kind::Pod, &pod).is_ok() {
                self.settle();
            }
        }
        if time == time.truncate_to_second() {
            self.handle(Input::Command(Command::ResumeTask(BackgroundTask::BackoffFlush)));
        }
        if (time - super::super::EPOCH).as_nanos().is_multiple_of(30_000_000_000) {
            self.handle(Input::Command(Command::ResumeTask(BackgroundTask::LeftoverFlush)));
        }
        self.settle();
    }

    /// Returns the index of the earliest call that is due, if any.
    fn next_due(&self) -> Option<usize> {
        let due = self.delayed_calls.iter().enumerate().filter(|(_, slow)| slow.due <= self.timer_clock);
        due.min_by_key(|(_, slow)| slow.due).map(|(index, _)| index)
    }

    fn execute(&mut self, Effect { id, kind }: Effect) {
        match kind {
            EffectKind::Event(event) => self.lines.add(lines::event(&event)),
            EffectKind::CallExtender(call) => self.call_extender(id, &call),
            // kube-scheduler does not send a patch that changes nothing.
            EffectKind::Write(write) if self.api.is_empty_patch(&write) => {
                self.handle(Input::Written { id, result: Ok(write.object) });
            }
            EffectKind::Write(write) => self.write(id, &write),
            EffectKind::Bind { pod, node, .. } => self.send_binding(id, Binding { pod, node, n_retries: 0 }),
            EffectKind::DeletePod { pod, .. } => {
                self.advance_for_write();
                let description = format!("delete {pod}");
                if !self.try_delay("delete", &pod, &description, id, || CallKind::Delete { pod: pod.clone() })
                {
                    self.evict(id, &pod);
                }
            }
            EffectKind::PatchPodGroupStatus { pod_group, condition, base } => {
                self.lines.add(groups::patch(&pod_group, base.condition(&condition.type_), &condition));
                let result = self.api.patch_group_status(&pod_group, condition, self.now);
                self.deliver();
                let result = result.map_err(ApiFailure::from);
                self.handle(Input::EffectDone { id, result });
            }
            EffectKind::PatchPodStatus { pod, condition, nominated_node_name, base, .. } => {
                let condition = condition.map(|condition| ConditionPatch::between(&base, &condition));
                self.patch(id, Patch { pod, condition, nominated_node_name, n_retries: 0 });
            }
        }
    }

    fn write(&mut self, id: EffectId, write: &ApiWrite) {
        let key = write.object.key();
        if write.object.kind() == Kind::Pod
            && let Some(failure) = self.lasting_patch_fault(&key)
        {
            return self.handle(Input::Written { id, result: Err(failure) });
        }

        let old = self.api.objects().get(write.object.kind(), &key);
        if let Some(line) = lines::write(write, old.as_ref()) {
            self.lines.add(line);
        }

        let result = self.api.execute_write(write, self.now);
        if write.object.kind() == Kind::PersistentVolume {
            self.deferred_events.extend(self.api.take_events());
        }
        self.handle(Input::Written { id, result: result.map_err(ApiFailure::from) });
    }

    /// Returns the injected failure of a plugin's status patch, unless a retry succeeds. The retries take no time.
    fn lasting_patch_fault(&mut self, pod: &NamespacedName) -> Option<ApiFailure> {
        let mut retries = RETRY_DELAYS.iter();
        loop {
            let (failure, error) = self.fault("patch", pod)?;
            self.lines.add(format!("patch {pod} fails: {failure}"));
            if !self.retries_patch(error) || retries.next().is_none() {
                return Some(failure);
            }
        }
    }

    fn retries_patch(&self, error: InjectedError) -> bool {
        let retries_conflicts = self.scheduler.gates().has(Behavior::StatusPatchFromLatestPod);
        error == InjectedError::Internal || retries_conflicts && error == InjectedError::Conflict
    }

    /// Advances the timer clock for a pod write, unless the cycle itself makes the write.
    fn advance_for_write(&mut self) {
        if !self.is_within_attempt() {
            self.timer_clock += CALL;
        }
    }

    fn is_within_attempt(&self) -> bool {
        self.is_after_attempt || self.scheduler.is_in_cycle()
    }

    /// Returns whether the scheduling cycle waits for the patch. An asynchronous preemption starts when the cycle
    /// ends, but clears the nominations of other pods in a goroutine of its own.
    fn blocks_cycle(&self, patch: &Patch) -> bool {
        if self.scheduler.is_in_cycle() {
            return true;
        }

        let is_own_pod = self.scheduler.view().cycle.is_some_and(|cycle| cycle.pod_key() == patch.pod);
        self.is_after_attempt && (is_own_pod || patch.condition.is_some())
    }

    /// Executes the effects of the cycle that just ended, and then the calls that had to wait for it.
    pub fn end_attempt(&mut self) {
        self.is_after_attempt = true;
        self.execute_effects();
        self.is_after_attempt = false;

        self.effects.extend(self.blocked_writes.drain(..));
        self.execute_effects();

        // Time has passed if the cycle has retried a call of its own.
        while let Some(index) = self.next_due() {
            let call = self.delayed_calls.remove(index);
            self.complete_delayed_call(call);
            self.execute_effects();
        }
    }

    /// Applies an injected delay, if any. Returns whether the call is now in flight and completes later.
    fn try_delay(
        &mut self,
        verb: &str,
        pod: &NamespacedName,
        description: &str,
        id: EffectId,
        call: impl FnOnce() -> CallKind,
    ) -> bool {
        let delay = self.slow.remove(&(verb.to_owned(), pod.clone())).filter(|delay| !delay.is_zero());
        let Some(delay) = delay else { return false };
        self.lines.add(format!("{description} begins"));
        if self.scheduler.is_in_cycle() {
            // The cycle blocks on the call, so the timer clock advances.
            self.timer_clock = truncate_to_millis(self.timer_clock) + delay;
            return false;
        }
        self.delayed_calls.push(DelayedCall {
            due: truncate_to_millis(self.timer_clock) + delay,
            id,
            call: call(),
        });
        true
    }

    fn complete_delayed_call(&mut self, DelayedCall { id, call, .. }: DelayedCall) {
        match call {
            CallKind::Bind(binding) => self.bind(id, binding),
            CallKind::BindRetry(binding) => self.send_binding(id, binding),
            CallKind::Delete { pod } => self.evict(id, &pod),
            CallKind::Patch(patch) => self.patch(id, *patch),
            CallKind::Extender(response) => self.end_extender_bind(id, *response),
        }
    }

    /// Consumes the next injected failure for this call, if any. Returns the response and its class.
    fn fault(&mut self, verb: &str, pod: &NamespacedName) -> Option<(ApiFailure, InjectedError)> {
        let fault = self.faults.get_mut(&(verb.to_owned(), pod.clone())).filter(|fault| fault.times > 0)?;
        fault.times -= 1;
        Some((fault.error.response("pods", &fault.name), fault.error))
    }

    fn send_binding(&mut self, id: EffectId, binding: Binding) {
        self.advance_for_write();
        let description = format!("bind {} -> {}", binding.pod, binding.node);
        if !self.try_delay("bind", &binding.pod, &description, id, || CallKind::Bind(binding.clone())) {
            self.bind(id, binding);
        }
    }

    fn bind(&mut self, id: EffectId, binding: Binding) {
        let Binding { pod, node, n_retries } = &binding;
        let result = match self.api.pod(pod) {
            Err(error) => Err(error.into()),
            Ok(_) => match self.fault("bind", pod) {
                Some((failure, error)) => {
                    self.lines.add(format!("bind {pod} -> {node} fails: {failure}"));
                    let is_retried =
                        error == InjectedError::Internal && self.scheduler.gates().has(Behavior::BindRetry);
                    if let Some(delay) = RETRY_DELAYS.get(*n_retries).filter(|_| is_retried) {
                        let call = CallKind::BindRetry(Binding { n_retries: n_retries + 1, ..binding });
                        return self.delayed_calls.push(DelayedCall {
                            due: self.timer_clock + *delay,
                            id,
                            call,
                        });
                    }
                    Err(failure)
                }
                None => {
                    self.lines.add(format!("bind {pod} -> {node}"));
                    self.api.bind(pod, node, self.now).map_err(ApiFailure::from)
                }
            },
        };
        self.end_call(Input::EffectDone { id, result });
    }

    fn evict(&mut self, id: EffectId, pod: &NamespacedName) {
        let result = match self.fault("delete", pod) {
            Some((failure, _)) => {
                self.lines.add(format!("delete {pod} fails: {failure}"));
                Err(failure)
            }
            None => {
                self.lines.add(format!("delete {pod}"));
                self.api.evict(pod, self.graceful, self.now).map_err(ApiFailure::from)
            }
        };
        if !self.scheduler.gates().has(Behavior::PreemptionCancelsBinding) {
            // The reference for these releases continues a preemption only after the handlers have run.
            self.deliver();
        }
        self.end_call(Input::EffectDone { id, result });
    }

    /// Sends a status patch. A cycle blocks until the retries of its own patch have ended, so their delays only
    /// advance the timer clock.
    fn patch(&mut self, id: EffectId, mut patch: Patch) {
        self.advance_for_write();
        let Patch { pod, condition, nominated_node_name, .. } = &patch;
        let (pod, condition) = (pod.clone(), condition.clone());
        let result = match self.fault("patch", &pod) {
            None => {
                self.lines.add(lines::patch(&pod, condition.as_ref(), nominated_node_name.as_ref()));
                let patched = self.api.patch_status(&pod, condition.as_ref(), nominated_node_name.as_ref());
                patched.map_err(ApiFailure::from)
            }
            Some((failure, error)) => {
                self.lines.add(format!("patch {pod} fails: {failure}"));
                if let Some(&delay) = RETRY_DELAYS.get(patch.n_retries).filter(|_| self.retries_patch(error))
                {
                    patch.n_retries += 1;
                    if self.blocks_cycle(&patch) {
                        self.timer_clock += delay;
                        return self.patch(id, patch);
                    }
                    let call = CallKind::Patch(Box::new(patch));
                    self.delayed_calls.push(DelayedCall { due: self.timer_clock + delay, id, call });
                    return;
                }
                Err(failure)
            }
        };
        self.end_call(Input::EffectDone { id, result });
    }

    /// Delivers a call's result before its watch event. If a cycle is blocked on the call, the event handlers
    /// see the watch event first.
    fn end_call(&mut self, answer: Input) {
        if self.scheduler.is_in_cycle() {
            self.deliver();
        }
        self.handle(answer);
    }

    fn call_extender(&mut self, id: EffectId, call: &ExtenderCall) {
        match self.simulate_call(call) {
            Ok(response) if call.verb == ExtenderVerb::Bind => self.begin_extender_bind(id, response),
            Ok(response) => {
                self.lines.add(response.line());
                self.handle(Input::ExtenderResponded { id, answer: response.answer });
            }
            Err(error) => self.error = Some(error),
        }
    }

    fn simulate_call(&mut self, call: &ExtenderCall) -> Result<FakeResponse, FakeExtenderError> {
        let missing = || FakeExtenderError::Missing(call.url.to_string());
        let Extenders { list, rules } = self.extenders.as_mut().ok_or_else(missing)?;
        let extender = list.get(call.extender).ok_or_else(missing)?;
        rules.answer(extender, call, self.api.objects())
    }

    fn begin_extender_bind(&mut self, id: EffectId, mut response: FakeResponse) {
        let Some(bind) = response.bind.clone() else { return };
        if bind.is_timeout {
            self.apply_simulated_bind(&mut response);
        }
        for line in response.first_lines() {
            self.lines.add(line);
        }
        self.deliver();
        if bind.duration.is_zero() {
            return self.end_extender_bind(id, response);
        }
        let due = truncate_to_millis(self.timer_clock) + bind.duration;
        self.delayed_calls.push(DelayedCall { due, id, call: CallKind::Extender(Box::new(response)) });
    }

    fn end_extender_bind(&mut self, id: EffectId, mut response: FakeResponse) {
        if response.bind.as_ref().is_some_and(|bind| !bind.is_timeout) {
            self.apply_simulated_bind(&mut response);
        }
        self.lines.add(response.line());
        self.handle(Input::ExtenderResponded { id, answer: response.answer });
    }

    /// Binds the pod in the API if the simulated extender's response calls for it.
    fn apply_simulated_bind(&mut self, response: &mut FakeResponse) {
        let Some(node) = response.bind.as_ref().and_then(|bind| bind.binds_to.clone()) else { return };
        match self.api.pod(&response.pod) {
            Err(_) => response.mark_bind_failed(true),
            Ok(pod) if pod.is_assigned() => response.mark_bind_failed(false),
            Ok(_) => {
                // Cannot fail: the pod exists and is unassigned.
                let _ = self.api.bind(&response.pod, &node, self.now);
            }
        }
    }
}
