//! The simulated cluster: API, controllers, watches, in-flight calls and scheduler.
//!
//! Time jumps from one event to the next. All randomness comes from the plan.

use std::collections::{BTreeMap, BTreeSet};

use schedscope_api::manifest::{Source, load};
use schedscope_api::objects::Pod;
use schedscope_api::watch::WatchEvent;
use schedscope_api::{Duration, Kind, NamespacedName, Object, Str, Time, Uid};
use schedscope_sandbox::controllers::Controllers;
use schedscope_sandbox::store::{SandboxApi, writes};
use schedscope_sandbox::testkit::plugins::Calls as PluginCalls;
use schedscope_sandbox::testkit::sandboxes::{START, frameworks_with_test_plugins};
use schedscope_scheduler::config::{FeatureGates, Gate};
use schedscope_scheduler::effect::{ApiFailure, EffectKind};
use schedscope_scheduler::framework::extender::{Extender, ExtenderResponse};
use schedscope_scheduler::input::{Command, Input};
use schedscope_scheduler::{QueueOptions, Scheduler, SchedulerOptions};

use super::calls::{Call, Calls, failure, verb_of};
use super::checks::{Checks, Violation};
use super::plan::{FailureKind, Plan, StepAction};
use super::repeated_uids;
use super::restarts::Restarts;
use super::watch::Watches;

/// How long pods outlive their deleted node.
const ORPHAN_LIFETIME: Duration = Duration::from_secs(40);
/// Number of cycles between two plan steps after which the scheduler is throttled, because some pods are
/// retried forever.
const ATTEMPTS_AT_ONCE: usize = 150;
/// A settling period longer than both the unschedulablePods flush and the wait for claims.
const QUIET: Duration = Duration::from_secs(12 * 60);
/// Maximum number of simulation steps between two plan steps. More indicates a livelock.
const STEPS_MAX: usize = 60_000;

/// Statistics of a simulation run.
#[derive(Clone, Copy, Debug, Default)]
pub struct Stats {
    pub simulated: Duration,
    pub steps: u64,
    pub attempts: u64,
    pub binds: u64,
    pub evictions: u64,
    pub calls: u64,
    pub failed_calls: u64,
    pub faults: u64,
    pub inputs: u64,
    pub restarts: u64,
    pub pods: u64,
}

impl Stats {
    pub fn add(&mut self, other: &Self) {
        self.simulated += other.simulated;
        self.steps += other.steps;
        self.attempts += other.attempts;
        self.binds += other.binds;
        self.evictions += other.evictions;
        self.calls += other.calls;
        self.failed_calls += other.failed_calls;
        self.faults += other.faults;
        self.inputs += other.inputs;
        self.restarts += other.restarts;
        self.pods += other.pods;
    }
}

/// Builds a scheduler with the plan's settings.
pub fn scheduler(plan: &Plan, plugin_calls: &PluginCalls) -> Scheduler {
    let gates = FeatureGates::parse_for(plan.release, plan.gates).expect("gates");
    let extender = Extender {
        url_prefix: "http://absent.example.com".into(),
        filter_verb: "filter".into(),
        prioritize_verb: "prioritize".into(),
        preempt_verb: "preempt".into(),
        weight: 1,
        node_cache_capable: true,
        ignorable: true,
        ..Extender::default()
    };
    let options = SchedulerOptions {
        seed: plan.seed,
        queue: QueueOptions {
            pop_from_backoff_q: gates.is_enabled(Gate::SchedulerPopFromBackoffQ),
            ..QueueOptions::default()
        },
        extenders: if plan.has_extender { vec![extender] } else { Vec::new() },
        is_batching: gates.is_enabled(Gate::OpportunisticBatching),
        gates,
        is_tracing: false,
        ..SchedulerOptions::default()
    };
    Scheduler::new(frameworks_with_test_plugins(plugin_calls, &options.gates), options).expect("a scheduler")
}

/// Returns the next command for a scheduler that has work.
pub type Operator = Box<dyn FnMut(&Scheduler) -> Command>;

/// A simulated cluster that runs a plan.
pub struct SimulatedCluster<'a> {
    plan: &'a Plan,
    pub core: Scheduler,
    restarts: Restarts,
    pub api: SandboxApi,
    controllers: Controllers,
    plugin_calls: PluginCalls,
    watches: Watches,
    calls: Calls,
    checks: Checks,
    pub now: Time,
    /// The earliest time of the next scheduling cycle.
    next_attempt: Time,
    n_attempts: usize,
    n_steps: usize,
    orphan_deadline: Option<Time>,
    is_healed: bool,
    /// Returns the UID for the name of a new pod. Without it, no UID is repeated.
    pub repeated_uids: Option<fn(&str) -> String>,
    /// Selects each command in place of `ScheduleOne`. The invariants of [`Checks`] do not hold under an operator.
    pub operator: Option<Operator>,
    pub stats: Stats,
    /// Each input with its time and the digest after it. `None` disables recording.
    pub recorded: Option<Vec<(Time, Input, u64)>>,
}

impl<'a> SimulatedCluster<'a> {
    pub fn new(plan: &'a Plan) -> Self {
        let plugin_calls = PluginCalls::default();
        let mut api = SandboxApi::default();
        let mut controllers = Controllers::new(plan.seed);
        controllers.start(&mut api, START);
        Self::with(plan, api, controllers, plugin_calls, START)
    }

    /// Replaces the scheduler, which has handled no input, by one without test plugins.
    pub fn with_scheduler(self, core: Scheduler) -> Self {
        Self { restarts: Restarts::new(core.clone(), &self.plugin_calls), core, ..self }
    }

    fn with(
        plan: &'a Plan,
        api: SandboxApi,
        controllers: Controllers,
        plugin_calls: PluginCalls,
        now: Time,
    ) -> Self {
        let core = scheduler(plan, &plugin_calls);
        Self {
            restarts: Restarts::new(core.clone(), &plugin_calls),
            core,
            plan,
            api,
            controllers,
            plugin_calls,
            watches: Watches::default(),
            calls: Calls::default(),
            checks: Checks::default(),
            now,
            next_attempt: now,
            n_attempts: 0,
            n_steps: 0,
            orphan_deadline: None,
            is_healed: false,
            repeated_uids: None,
            operator: None,
            stats: Stats::default(),
            recorded: None,
        }
    }

    /// Runs the whole plan, including the final checks.
    pub fn play(&mut self) -> Result<(), Violation> {
        self.run_steps()?;
        self.end()
    }

    /// Runs the plan's steps, without the final checks.
    pub fn run_steps(&mut self) -> Result<(), Violation> {
        let plan = self.plan;
        for op in &plan.ops {
            self.advance_to(self.now + op.after)?;
            self.run_action(&op.action)?;
        }
        Ok(())
    }

    /// Ends all faults, runs until the cluster settles, and compares the result with a fresh scheduler.
    pub fn end(&mut self) -> Result<(), Violation> {
        self.settle()?;
        self.compare_with_a_fresh_scheduler()
    }

    /// Ends all faults, and runs until the cluster settles.
    pub fn settle(&mut self) -> Result<(), Violation> {
        self.is_healed = true;
        self.calls.heal();
        self.watches.heal(self.now);
        for pod in self.api.objects().pods.values().cloned().collect::<Vec<_>>() {
            if is_blocked_forever(&pod) {
                self.end_pod(&pod.metadata.name);
            }
        }
        for _ in 0..20 {
            let before = self.outcome();
            self.n_attempts = 0;
            self.advance_to(self.now + QUIET)?;
            if !self.activate_stuck_preemptors()? && self.outcome() == before {
                break;
            }
        }
        self.stats.simulated = self.now - START;
        let counts = self.core.counts();
        self.stats.attempts = counts.cycles;
        self.stats.evictions = counts.preempted;
        Ok(())
    }

    /// Activates the preemptors that kube-scheduler leaves gated, and returns whether there were any.
    /// `Checks::stuck_preemptors` lists the situations and their regression cases. The members of a retried pod
    /// group are left to the group's cycle.
    fn activate_stuck_preemptors(&mut self) -> Result<bool, Violation> {
        let uids = self.checks.stuck_preemptors().clone();
        let pods = self.api.objects().pods.values().filter(|pod| uids.contains(pod.uid()));
        let retried = self.retried_groups();
        let pods = pods.filter(|pod| pod.pod_group_name().is_none_or(|group| !retried.contains_key(group)));
        let pods: Vec<_> = pods.cloned().collect();
        let is_any = !pods.is_empty();
        if is_any {
            self.handle(Input::Command(Command::Activate(pods)))?;
        }
        Ok(is_any)
    }

    fn outcome(&self) -> Vec<(Str, Str)> {
        let pods = self.api.objects().pods.values();
        pods.map(|pod| (pod.uid().clone(), pod.spec.node_name.clone())).collect()
    }

    /// Checks that a new scheduler started on the current cluster state finds nothing to do.
    ///
    /// Two things that kube-scheduler keeps only in memory affect its decisions, so the new scheduler receives them too:
    /// the order of the members of a pod group, and the nominations of gated pods.
    fn compare_with_a_fresh_scheduler(&self) -> Result<(), Violation> {
        let plugin_calls = self.plugin_calls.copy();
        let mut other = SimulatedCluster::with(
            self.plan,
            self.api.clone(),
            self.controllers.clone(),
            plugin_calls,
            self.now,
        );
        other.is_healed = true;
        let members = self.retried_members_in_cycle_order();
        let mut objects: Vec<Object> = self.api.objects().iter().collect();
        objects.sort_by_key(|object| members.iter().position(|uid| *uid == object.metadata().uid));
        for object in objects {
            other.watches.push(WatchEvent::Added(object), self.now);
        }
        for event in self.updates_that_nominate_gated_pods() {
            other.watches.push(event, self.now);
        }
        other.advance_to(self.now + QUIET)?;
        let (mine, others) = (self.outcome(), other.outcome());
        if mine == others {
            return Ok(());
        }
        let changed: Vec<String> = others
            .iter()
            .filter(|pod| !mine.contains(pod))
            .map(|(uid, node)| format!("{uid} on {node:?}"))
            .chain(mine.iter().filter(|pod| !others.contains(pod)).map(|(uid, _)| format!("without {uid}")))
            .collect();
        let text = format!(
            "a restarted scheduler gets: {}; here {}",
            changed.join(", "),
            self.describe_pending_pods()
        );
        Err(Violation { check: "stuck", text, at: self.now })
    }

    /// Returns one member of each pod group that is being retried, by the name of the group.
    pub fn retried_groups(&self) -> BTreeMap<Str, Uid> {
        let view = self.core.view();
        let pods = view.active_q.iter().chain(&view.backoff_q).map(|row| &row.pod);
        pods.filter_map(|pod| Some((pod.pod_group_name()?.clone(), pod.uid().clone()))).collect()
    }

    /// Returns the members of the retried pod groups, in the order in which each group's next cycle tries them.
    fn retried_members_in_cycle_order(&self) -> Vec<Uid> {
        let mut members = Vec::new();
        for uid in self.retried_groups().into_values() {
            let mut copy = self.core.clone();
            copy.set_tracing(true);
            copy.handle(self.now, Input::Command(Command::Pop(uid)));
            if let Some(cycle) = &copy.view().group {
                members.extend(cycle.members.iter().map(|member| member.uid.clone()));
            }
        }
        members
    }

    /// Returns an update that changes nothing for each gated pod that reserves a node. Before v1.37, the
    /// `nominatedNodeName` of a pod that is gated on arrival takes effect only when the pod is updated.
    fn updates_that_nominate_gated_pods(&self) -> Vec<WatchEvent> {
        let view = self.core.view();
        let is_gated = |pod: &Pod| {
            view.unschedulable_pods.iter().any(|row| row.gated_by.is_some() && row.pod.uid() == pod.uid())
        };
        let gated = self.core.nominations().filter(|(_, pod)| is_gated(pod));
        let stored = gated.filter_map(|(_, pod)| self.api.objects().pods.get(&pod.key()));
        let updates = stored.map(|pod| {
            let mut old = Pod::clone(pod);
            // The scheduler ignores an update with an unchanged resourceVersion.
            old.metadata.resource_version.clear();
            WatchEvent::Modified { old: old.into(), new: Pod::clone(pod).into() }
        });
        updates.collect()
    }

    /// Describes the state of each unassigned pod and what it is waiting for.
    fn describe_pending_pods(&self) -> String {
        let view = self.core.view();
        let row = |queue: &str, row: &schedscope_scheduler::view::QueueRow| {
            format!(
                "{} in {queue}: gated by {:?}, rejected by {:?}, flush at {:?}, {:?}",
                row.pod.key(),
                row.gated_by,
                row.unschedulable_plugins,
                row.flush_at,
                row.message
            )
        };
        let active = view.active_q.iter().map(|pod| row("activeQ", pod));
        let backoff = view.backoff_q.iter().map(|pod| row("backoffQ", pod));
        let unschedulable = view.unschedulable_pods.iter().map(|pod| row("unschedulablePods", pod));
        let waiting = view.waiting.iter().map(|pod| format!("{} waits", pod.pod.key()));
        let binding = view.binding.iter().map(|pod| format!("{} in {}", pod.pod.key(), pod.phase));
        let all: Vec<String> =
            active.chain(backoff).chain(unschedulable).chain(waiting).chain(binding).collect();
        all.join("; ")
    }

    fn run_action(&mut self, action: &StepAction) -> Result<(), Violation> {
        self.now += Duration::from_micros(1);
        self.n_attempts = 0;
        self.n_steps = 0;
        self.stats.faults += u64::from(action.is_fault());
        match action {
            StepAction::Node(plan) => {
                self.checks.allow_overcommit(&Str::from(plan.name.as_str()));
                self.apply(&plan.yaml());
            }
            StepAction::Pod(plan) => self.apply_pod(&plan.name, &plan.yaml()),
            StepAction::Object { yaml, .. } => self.apply(yaml),
            StepAction::Delete { kind, name } => {
                // Ignore objects that do not exist.
                let _ = self.api.delete(*kind, &key(*kind, name), self.now);
            }
            StepAction::End { pod } => self.end_pod(pod),
            StepAction::BindElsewhere { pod, node } => {
                let key = key(Kind::Pod, pod);
                if let Some(uid) = self.api.objects().pods.get(&key).map(|pod| pod.uid().clone()) {
                    let node = Str::from(node.as_str());
                    if self.api.bind(&key, &uid, &node, self.now).is_ok() {
                        self.checks.allow_overcommit(&node);
                    }
                }
            }
            StepAction::Fail { verb, name, times, failure_kind } => {
                self.calls.fail(*verb, name, *times, *failure_kind)
            }
            StepAction::Slow { verb, name, takes } => self.calls.slow(*verb, name, *takes),
            StepAction::Lag { kind, by } => self.watches.set_lag(*kind, *by),
            StepAction::Lose { kind, time } => self.watches.lose(*kind, self.now + *time),
            StepAction::Repeat { kind } => self.watches.repeat(*kind, self.now),
            StepAction::Allow { pod, plugin } => {
                if let Some(uid) = self.uid(pod) {
                    let plugin = (*plugin).to_owned();
                    self.handle(Input::Command(Command::AllowWaitingPod { uid, plugin }))?;
                }
            }
            StepAction::Reject { pod, plugin } => {
                if let Some(uid) = self.uid(pod) {
                    let message = if plugin.is_some() { "the script rejects it" } else { "removed" };
                    let (plugin, message) = (plugin.unwrap_or_default().to_owned(), message.to_owned());
                    self.handle(Input::Command(Command::RejectWaitingPod { uid, plugin, message }))?;
                }
            }
            StepAction::Activate { pod } => {
                let pod = self.core.objects().pods.get(&key(Kind::Pod, pod)).cloned();
                if let Some(pod) = pod.filter(|pod| !pod.is_assigned()) {
                    self.handle(Input::Command(Command::Activate(vec![pod])))?;
                }
            }
        }
        self.pump();
        Ok(())
    }

    fn uid(&self, pod: &str) -> Option<Str> {
        self.api.objects().pods.get(&key(Kind::Pod, pod)).map(|pod| pod.uid().clone())
    }

    fn apply(&mut self, yaml: &str) {
        for mut object in objects_of(yaml) {
            if let Some(uid_of) = self.repeated_uids
                && object.kind() == Kind::Pod
            {
                object.metadata_mut().uid = uid_of(&object.metadata().name).into();
            }
            self.api.apply(object, self.now).expect("a valid object");
        }
    }

    /// Creates a pod, or updates its mutable fields.
    fn apply_pod(&mut self, name: &str, yaml: &str) {
        let stored = self.api.objects().pods.get(&key(Kind::Pod, name)).cloned();
        let Some(stored) = stored else {
            self.stats.pods += 1;
            return self.apply(yaml);
        };
        for object in objects_of(yaml) {
            let Object::Pod(new) = object else { continue };
            let mut pod = Pod::clone(&stored);
            pod.metadata.labels.clone_from(&new.metadata.labels);
            pod.spec.tolerations.clone_from(&new.spec.tolerations);
            if new.spec.scheduling_gates.is_empty() {
                pod.spec.scheduling_gates.clear();
            }
            self.api.apply(pod.into(), self.now).expect("a valid pod");
        }
    }

    fn end_pod(&mut self, name: &str) {
        let Some(pod) = self.api.objects().pods.get(&key(Kind::Pod, name)) else { return };
        let mut pod = Pod::clone(pod);
        "Succeeded".clone_into(&mut pod.status.phase);
        self.api.apply(pod.into(), self.now).expect("a pod that has ended");
    }

    /// Advances time to `end`, processing every event on the way.
    fn advance_to(&mut self, end: Time) -> Result<(), Violation> {
        self.pump();
        loop {
            let has_work =
                self.core.can_schedule() || self.core.has_stepped_binding_cycle() && !self.core.is_in_cycle();
            let attempt = has_work.then_some(self.next_attempt);
            let next = [
                self.watches.next(),
                self.calls.next(),
                self.api.next_timeout(),
                self.controllers.next_timeout(),
                self.orphan_deadline,
                self.core.poll_timeout(),
                attempt,
            ];
            let Some(at) = next.into_iter().flatten().min().filter(|at| *at <= end) else { break };
            self.now = self.now.max(at);
            self.n_steps += 1;
            if self.n_steps > STEPS_MAX {
                let text =
                    format!("{STEPS_MAX} steps, and no end; next {next:?}, {:?}", self.core.view().counts);
                return Err(Violation { check: "circle", text, at: self.now });
            }
            self.step()?;
            self.pump();
        }
        self.now = self.now.max(end);
        Ok(())
    }

    /// Processes the first event that is due.
    fn step(&mut self) -> Result<(), Violation> {
        self.stats.steps += 1;
        if let Some(input) = self.watches.take(self.api.objects(), self.now) {
            return self.handle(input);
        }
        if let Some(answer) = self.calls.take_response(self.now) {
            return self.handle(answer);
        }
        if let Some(call) = self.calls.take_call(self.now) {
            return self.execute(call);
        }
        if self.api.next_timeout().is_some_and(|at| at <= self.now) {
            self.api.advance(self.now);
            return Ok(());
        }
        if self.controllers.next_timeout().is_some_and(|at| at <= self.now) {
            self.controllers.advance(&mut self.api, self.now);
            return Ok(());
        }
        if self.orphan_deadline.is_some_and(|at| at <= self.now) {
            self.orphan_deadline = None;
            for name in self.orphans() {
                self.end_pod(&name);
            }
            return Ok(());
        }
        if self.core.poll_timeout().is_some_and(|at| at <= self.now) {
            return self.handle(Input::Timeout);
        }
        self.n_attempts += 1;
        let spacing = match (self.n_attempts, self.is_healed) {
            (0..ATTEMPTS_AT_ONCE, _) => Duration::from_millis(1 + (self.n_attempts as u64 % 7) * 13),
            (_, true) => Duration::from_secs(1),
            (_, false) => Duration::from_secs(60),
        };
        self.next_attempt = self.now + spacing;
        let command = self.operator.as_mut().map_or(Command::ScheduleOne, |operator| operator(&self.core));
        self.handle(Input::Command(command))
    }

    /// Returns the pods bound to nodes that do not exist.
    fn orphans(&self) -> BTreeSet<Str> {
        let objects = self.api.objects();
        let pods = objects.pods.values().filter(|pod| pod.is_assigned());
        let orphans = pods.filter(|pod| objects.node(&pod.spec.node_name).is_none());
        orphans.map(|pod| pod.metadata.name.clone()).collect()
    }

    /// Runs the controllers and forwards all changes to the watches.
    fn pump(&mut self) {
        loop {
            let events = self.api.take_events();
            if events.is_empty() {
                break;
            }
            for event in events {
                let is_of_orphans = matches!(event.object().kind(), Kind::Pod | Kind::Node);
                self.controllers.observe(&event, &mut self.api, self.now);
                self.watches.push(event, self.now);
                if is_of_orphans && self.orphan_deadline.is_none() && !self.orphans().is_empty() {
                    self.orphan_deadline = Some(self.now + ORPHAN_LIFETIME);
                }
            }
            self.controllers.reconcile(&mut self.api, self.now);
        }
    }

    /// Passes an input to the scheduler, starts the resulting calls and checks the invariants.
    fn handle(&mut self, input: Input) -> Result<(), Violation> {
        self.checks.before(&self.core, &input);
        let recorded = self.recorded.is_some().then(|| input.clone());
        let effects = self.restarts.handle(&mut self.core, self.now, input);
        self.stats.inputs += 1;
        if self.plan.restart_interval.is_some_and(|interval| self.stats.inputs.is_multiple_of(interval)) {
            self.restarts.restart(&mut self.core);
            self.stats.restarts += 1;
        }
        for effect in effects {
            if matches!(effect.kind, EffectKind::Event(_)) {
                continue;
            }
            self.stats.calls += 1;
            if self.checks_calls() {
                self.checks.called(&effect, self.now)?;
            }
            let latency = (self.plan.has_latency && !self.is_healed).then_some(self.plan.seed);
            self.calls.make(effect, self.now, latency);
        }
        if let (Some(list), Some(input)) = (&mut self.recorded, recorded) {
            list.push((self.now, input, self.core.digest()));
        }
        if self.repeated_uids.is_some() {
            return repeated_uids::check(&self.core, self.now);
        }
        if self.operator.is_some() {
            return Ok(());
        }
        self.checks.after(&self.core, &self.api, self.now)
    }

    const fn checks_calls(&self) -> bool {
        self.repeated_uids.is_none() && self.operator.is_none()
    }

    /// Executes a call and schedules its response.
    fn execute(&mut self, call: Call) -> Result<(), Violation> {
        let Call { effect, response_delay, is_response_first, .. } = call;
        let (id, kind) = (effect.id, effect.kind);
        let fault = verb_of(&kind).and_then(|(verb, key)| self.calls.fault(verb, &key.name));
        self.stats.failed_calls += u64::from(fault.is_some());
        let is_done = fault.is_none_or(|failure_kind| failure_kind == FailureKind::ResponseLost);
        let lost = |name: &Str| fault.map(|failure_kind| failure(failure_kind, name));
        let checks_calls = self.checks_calls();
        let (api, now) = (&mut self.api, self.now);
        let answer = match kind {
            EffectKind::Event(_) => return Ok(()),
            EffectKind::CallExtender(call) => {
                let text = format!("Post {:?}: dial tcp: connection refused", call.url);
                Input::ExtenderResponded { id, answer: ExtenderResponse::Failed(text) }
            }
            EffectKind::Write(write) => {
                let name = write.object.metadata().name.clone();
                let result = if is_done {
                    writes::execute(api, &write, now).map_err(ApiFailure::from)
                } else {
                    Ok(write.object)
                };
                if is_done && fault.is_some() {
                    self.checks.write_response_lost();
                }
                let result = match lost(&name) {
                    Some(failure) => Err(failure),
                    None => result,
                };
                Input::Written { id, result }
            }
            kind => {
                let name = verb_of(&kind).map(|(_, key)| key.name).unwrap_or_default();
                let result = if is_done { execute_call(api, &kind, now) } else { Ok(()) };
                if let (EffectKind::Bind { uid, node, .. }, true) = (&kind, is_done && result.is_ok()) {
                    self.stats.binds += 1;
                    if fault.is_some() {
                        self.checks.allow_overcommit(node);
                    }
                    if checks_calls {
                        self.checks.bound(api, uid, node, now)?;
                    }
                }
                let result = lost(&name).map_or(result, Err);
                Input::EffectDone { id, result }
            }
        };
        if is_response_first && response_delay.is_zero() {
            return self.handle(answer);
        }
        self.calls.respond_at(self.now + response_delay, answer);
        Ok(())
    }
}

pub fn execute_call(api: &mut SandboxApi, kind: &EffectKind, now: Time) -> Result<(), ApiFailure> {
    let result = match kind {
        EffectKind::Bind { pod, uid, node } => api.bind(pod, uid, node, now),
        EffectKind::PatchPodStatus { pod, uid, condition, nominated_node_name, .. } => {
            api.patch_pod_status(pod, uid, condition.clone(), nominated_node_name.clone(), now)
        }
        EffectKind::PatchPodGroupStatus { pod_group, condition, .. } => {
            api.patch_pod_group_status(pod_group, condition.clone(), now)
        }
        EffectKind::DeletePod { pod, uid } => api.evict_pod(pod, uid, now),
        EffectKind::CallExtender(_) | EffectKind::Write(_) | EffectKind::Event(_) => Ok(()),
    };
    result.map_err(ApiFailure::from)
}

/// Returns whether a test plugin blocks the pod forever.
fn is_blocked_forever(pod: &Pod) -> bool {
    let mut values =
        pod.metadata.annotations.iter().filter(|(key, _)| key.starts_with("test.schedscope.dev/"));
    values.any(|(_, value)| value.starts_with("wait=") || &**value == "unschedulable")
}

/// Parses the objects of a manifest.
pub fn objects_of(yaml: &str) -> Vec<Object> {
    let sources = [Source { name: "plan".to_owned(), text: yaml.to_owned() }];
    load(&sources).expect("a manifest").objects
}

/// Returns the key of an object in a plan.
pub fn key(kind: Kind, name: &str) -> NamespacedName {
    if kind.is_namespaced() { NamespacedName::new("default", name) } else { NamespacedName::cluster(name) }
}
