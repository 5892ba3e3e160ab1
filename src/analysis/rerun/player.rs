//! Plays a script in a sandbox, on the clock of that sandbox.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use schedscope_api::objects::{ContainerImage, Node, Pod};
use schedscope_api::watch::WatchEvent;
use schedscope_api::{Duration, Kind, NamespacedName, Object, Str, Time, Uid};
use schedscope_recording::comparison::{RunLog, RunResult};
use schedscope_sandbox::controllers::pod_replacement::{
    EvictionOutcome, eviction_outcome, free_name, is_stateful, recreated_pod,
};
use schedscope_sandbox::store::SandboxApi;
use schedscope_sandbox::{Sandbox, TICK};
use schedscope_scheduler::input::Input;

use super::images::ImageChange;
use super::limits::{Omission, RerunLimits};
use super::moment::Moment;
use super::pods::{Binder, Departure, PodId};
use super::scan::{SCHEDULER_CONDITIONS, reported_status};
use super::script::{Entry, Script, Step};

/// A pod can run this much longer than the recording shows before its unknown run time is reported.
const MAX_OVERRUN: Duration = Duration::from_secs(60);
/// The time within which the cycles of a rerun are limited, because a pod may be retried for ever.
const BURST_TIME: Duration = Duration::from_secs(1);
/// Maximum number of cycles for each pod in that time.
const MAX_BURST_CYCLES: usize = 10;

/// Something that follows from an event of the rerun.
enum FollowUp<'s> {
    Create(NewPod),
    Edit(Uid, &'s Pod),
    /// A binding by someone other than the scheduler of the rerun.
    Bind(Uid, &'s Str),
    ReportStatus(Uid, &'s Pod),
    ReportImage(Str, &'s ContainerImage),
    Complete(Uid),
    Remove(Uid),
}

struct NewPod {
    id: PodId,
    pod: Arc<Pod>,
}

/// A pod of the rerun.
struct PlayedPod {
    /// The recorded pod whose timings this pod follows. A replacement that exists only in the rerun uses those of the
    /// pod that it replaces.
    id: PodId,
    key: NamespacedName,
    bound_at: Option<Time>,
    departure: Option<Departure>,
}

/// The result of a rerun.
#[derive(Debug)]
pub struct FinishedRerun {
    /// The cluster at the end.
    pub sandbox: Sandbox,
    /// What happened until then.
    pub result: RunResult,
    /// What the rerun could not take from the recording.
    pub limits: RerunLimits,
}

pub(super) struct Player<'s> {
    script: &'s Script,
    sandbox: Sandbox,
    /// The number distinguishes follow-ups of the same moment.
    agenda: BTreeMap<(Moment, u64), FollowUp<'s>>,
    n_follow_ups: u64,
    /// The order of the latest entry or follow-up.
    order: u64,
    pods: BTreeMap<Uid, PlayedPod>,
    /// The pod that currently stands for each replica.
    replicas: BTreeMap<PodId, Uid>,
    /// The replicas that a user has deleted, which includes those that the rerun has not created yet.
    deleted: BTreeSet<PodId>,
    /// The pods whose names are still in use.
    waiting: BTreeMap<NamespacedName, VecDeque<NewPod>>,
    throttle: Throttle,
    limits: RerunLimits,
    log: RunLog,
}

/// Decides when the scheduler can run a cycle that the recording does not have.
#[derive(Default)]
struct Throttle {
    is_recorded_idle: bool,
    not_before: Time,
    burst_start: Time,
    n_burst_cycles: usize,
}

impl Throttle {
    fn on_cycle(&mut self, now: Time, cycle_time: Duration, n_pods: usize) {
        if now.saturating_since(self.burst_start) >= BURST_TIME {
            self.burst_start = now;
            self.n_burst_cycles = 0;
        }
        self.n_burst_cycles += 1;

        let is_exhausted = self.n_burst_cycles > n_pods * MAX_BURST_CYCLES;
        self.not_before =
            now.saturating_add(if is_exhausted { BURST_TIME } else { cycle_time.saturating_sub(TICK) });
    }
}

impl<'s> Player<'s> {
    /// Plays a script in an empty sandbox, and returns that at the end of the recorded time.
    pub fn play(script: &'s Script, sandbox: Sandbox) -> FinishedRerun {
        let mut player = Self {
            log: RunLog::new(sandbox.scheduler(), sandbox.now()),
            script,
            sandbox,
            agenda: BTreeMap::new(),
            n_follow_ups: 0,
            order: 0,
            pods: BTreeMap::new(),
            replicas: BTreeMap::new(),
            deleted: BTreeSet::new(),
            waiting: BTreeMap::new(),
            throttle: Throttle::default(),
            limits: script.limits.clone(),
        };
        player.change(|api, _| api.set_has_kubelets(true));

        for (moment, entry) in &script.entries {
            // A step advances the clock by one tick itself.
            let lead = if matches!(entry, Entry::Step(_) | Entry::Listed) { TICK } else { Duration::ZERO };
            let at = Time::ZERO.saturating_add(moment.at.saturating_since(Time::ZERO + lead));
            player.run_until(Moment { at, ..*moment });
            player.order = moment.order;
            player.entry(entry);
        }
        player.run_until(Moment { at: script.end, order: u64::MAX });
        player.finish()
    }

    /// Runs the follow-ups, timers and cycles that come before `moment`, and advances the clock to it.
    fn run_until(&mut self, moment: Moment) {
        loop {
            let follow_up =
                self.agenda.first_key_value().map(|((due, _), _)| *due).filter(|due| *due < moment);
            let limit = follow_up.unwrap_or(moment).at;

            let now = self.sandbox.now();
            let can_run_cycle = self.throttle.is_recorded_idle && self.sandbox.can_step();
            let cycle = can_run_cycle.then(|| self.throttle.not_before.max(now));
            let timer = self.sandbox.next_timeout();

            // What else happens at the same time comes first, as it does in a scenario.
            if now < limit && timer.is_some_and(|at| at < limit && cycle.is_none_or(|cycle| at <= cycle)) {
                self.observe(Sandbox::advance_to_next_timeout);
            } else if let Some(at) = cycle
                && at < limit
            {
                self.sandbox.advance_clock_to(at);
                self.step(&Step::Cycle);
            } else {
                self.sandbox.advance_clock_to(limit);
                if follow_up.is_none() {
                    return;
                }
                if let Some(((due, _), follow_up)) = self.agenda.pop_first() {
                    self.order = due.order;
                    self.follow_up(follow_up);
                }
            }
        }
    }

    fn finish(mut self) -> FinishedRerun {
        // A recording can end with its last cycle, where another scheduler needs more of them.
        if self.throttle.is_recorded_idle {
            for _ in 0..self.sandbox.scheduler().n_pending() {
                self.observe(Sandbox::step_cycle);
            }
        }

        let recorded = &self.script.pods;
        for played in std::mem::take(&mut self.pods).values().filter(|played| played.departure.is_none()) {
            self.check_run_time(played);
            self.limits.leaves_pods_pending |=
                played.bound_at.is_none() && recorded.last_replacement(played.id).binding.is_some();

            let mut last = recorded.last_replacement(played.id);
            while let Some(successor) = last.next {
                self.limits.omit(Omission::Successor);
                last = recorded.last_replacement(successor);
            }
        }
        self.limits.unknown_run_times.sort();

        self.change(|api, _| api.set_has_kubelets(false));
        let result = self.log.finish(self.sandbox.scheduler(), self.script.end);
        FinishedRerun { sandbox: self.sandbox, result, limits: self.limits }
    }

    fn entry(&mut self, entry: &'s Entry) {
        let recorded = &self.script.pods;
        match entry {
            Entry::Apply(object) => self.apply(object.clone()),
            Entry::UpdateNode(node, images) => self.update_node(node, images),
            Entry::Remove(kind, key) => self.remove(*kind, key),
            Entry::CreatePod(id) => self.create(NewPod { id: *id, pod: Arc::clone(&recorded[*id].initial) }),
            Entry::DeletePod(id) => self.delete_replica(*id),
            Entry::EvictPod(id) => self.evict_replica(*id),
            Entry::Vacate(node) => self.vacate(node),
            Entry::Listed => {
                let start = self.script.header.start;
                self.change(|api, _| api.start_pods_after_existing(start));
            }
            Entry::Step(step) => self.step(step),
            Entry::Idle(is_idle) => self.throttle.is_recorded_idle = *is_idle,
            Entry::Timeout => self.observe(Sandbox::fire_timers),
            Entry::Command(command) => self.observe(|sandbox| sandbox.input(Input::Command(command.clone()))),
        }
    }

    fn follow_up(&mut self, follow_up: FollowUp<'s>) {
        match follow_up {
            FollowUp::Create(new) => self.create(new),
            FollowUp::Edit(uid, edited) => self.edit(&uid, edited),
            FollowUp::Bind(uid, node) => {
                if let Some(pod) = self.running_pod(&uid).filter(|pod| !pod.is_assigned())
                    && self.change(|api, now| api.bind(&pod.key(), &uid, node, now)).is_err()
                {
                    self.limits.omit(Omission::Rejected);
                }
            }
            FollowUp::ReportStatus(uid, reported) => self.report_status(&uid, reported),
            FollowUp::ReportImage(node, image) => {
                if let Some(node) = self.sandbox.api().objects().node(&node).cloned() {
                    self.update_node(&node, &ImageChange { added: vec![image.clone()], removed: Vec::new() });
                }
            }
            FollowUp::Complete(uid) => self.delete(&uid, Departure::Completed, true),
            FollowUp::Remove(uid) => {
                if let Some(key) = self.pods.get(&uid).map(|played| played.key.clone()) {
                    self.change(|api, _| api.remove(Kind::Pod, &key));
                }
            }
        }
    }

    fn step(&mut self, step: &Step) {
        let n_cycles = self.sandbox.scheduler().counts().cycles;
        self.observe(|sandbox| run_step(sandbox, step));

        if self.sandbox.scheduler().counts().cycles > n_cycles {
            self.throttle.on_cycle(self.sandbox.now(), self.script.cycle_time, self.pods.len());
        }
    }

    fn change<R>(&mut self, change: impl FnOnce(&mut SandboxApi, Time) -> R) -> R {
        self.observe(|sandbox| sandbox.apply_external_change(change))
    }

    /// Runs an operation, and plans what follows from its events.
    fn observe<R>(&mut self, operation: impl FnOnce(&mut Sandbox) -> R) -> R {
        let result = self.sandbox.capture_events(operation);
        self.log.on_events(self.sandbox.now(), self.sandbox.last_events());

        for event in self.sandbox.last_events().to_vec() {
            match event {
                WatchEvent::Added(Object::Pod(pod)) | WatchEvent::Modified { new: Object::Pod(pod), .. } => {
                    if pod.is_assigned() {
                        self.on_bound(&pod);
                    }
                    if pod.is_terminating() {
                        self.on_terminating(&pod);
                    }
                }
                WatchEvent::Deleted(Object::Pod(pod)) => self.on_removed(&pod),
                _ => {}
            }
        }
        result
    }

    fn now(&self) -> Moment {
        Moment { at: self.sandbox.now(), order: self.order }
    }

    fn plan(&mut self, due: Moment, follow_up: FollowUp<'s>) {
        self.n_follow_ups += 1;
        self.agenda.insert((due, self.n_follow_ups), follow_up);
    }

    fn apply(&mut self, object: Object) {
        if self.change(|api, now| api.apply(object, now)).is_err() {
            self.limits.omit(Omission::Rejected);
        }
    }

    fn remove(&mut self, kind: Kind, key: &NamespacedName) {
        let claims = &self.sandbox.api().objects().resource_claims;
        let is_in_use = kind == Kind::ResourceClaim
            && claims.get(key).is_some_and(|it| !it.status.reserved_for.is_empty());

        // Its finalizer keeps the devices allocated for a pod that runs later than it did.
        if !is_in_use || self.change(|api, now| api.delete_object(kind, key, now)).is_err() {
            self.change(|api, _| api.remove(kind, key));
        }
    }

    fn update_node(&mut self, node: &Node, images: &ImageChange) {
        let current = self.sandbox.api().objects().node(node.name());
        let mut node = node.clone();
        node.status.images = images.apply_to(current.map_or(&[], |current| &current.status.images));
        self.apply(node.into());
    }

    /// Returns a pod that exists and is not terminating.
    fn running_pod(&self, uid: &Uid) -> Option<Arc<Pod>> {
        let played = self.pods.get(uid).filter(|played| played.departure.is_none())?;
        self.sandbox.api().objects().pods.get(&played.key).cloned()
    }

    fn create(&mut self, NewPod { id, pod }: NewPod) {
        let recorded = &self.script.pods[id];
        let key = pod.key();
        if self.deleted.contains(&recorded.replica) {
            return;
        }
        if self.sandbox.api().objects().pods.contains_key(&key) {
            return self.waiting.entry(key).or_default().push_back(NewPod { id, pod });
        }

        let uid = if pod.uid().is_empty() {
            self.sandbox.api().next_uid(Kind::Pod, &key)
        } else {
            pod.uid().clone()
        };
        self.pods.insert(uid.clone(), PlayedPod { id, key, bound_at: None, departure: None });
        if self.change(|api, now| api.create(Object::Pod(Arc::clone(&pod)), now)).is_err() {
            self.pods.remove(&uid);
            return self.limits.omit(Omission::Rejected);
        }
        self.replicas.insert(recorded.replica, uid.clone());

        let now = self.sandbox.now();
        for (moment, edited) in &recorded.edits {
            self.plan(moment.after(recorded.created, now), FollowUp::Edit(uid.clone(), edited));
        }
        if let Some(binding) = &recorded.binding
            && !pod.is_assigned()
        {
            let has_profile = self.sandbox.scheduler().has_profile(&pod.spec.scheduler_name);
            if binding.by == Binder::Client || binding.by == Binder::OtherScheduler && !has_profile {
                self.plan(binding.moment.after(recorded.created, now), FollowUp::Bind(uid, &binding.node));
            }
        }
    }

    fn edit(&mut self, uid: &Uid, edited: &Pod) {
        let Some(current) = self.running_pod(uid) else { return };

        let mut pod = Pod { spec: edited.spec.clone(), ..Pod::clone(&current) };
        pod.spec.node_name = current.spec.node_name.clone();
        pod.metadata.generation = edited.metadata.generation;
        pod.metadata.labels = edited.metadata.labels.clone();
        pod.metadata.annotations = edited.metadata.annotations.clone();
        pod.metadata.owner_references = edited.metadata.owner_references.clone();

        // Without their templates, the sandbox cannot create the claims, and has the recorded ones.
        if pod.status.resource_claim_statuses.is_empty() && uid == edited.uid() {
            pod.status.resource_claim_statuses.clone_from(&edited.status.resource_claim_statuses);
        }
        self.apply(pod.into());
    }

    fn report_status(&mut self, uid: &Uid, reported: &Pod) {
        let Some(current) = self.running_pod(uid) else { return };

        let mut status = reported_status(reported);
        let own =
            current.status.conditions.iter().filter(|it| SCHEDULER_CONDITIONS.contains(&it.type_.as_str()));
        status.conditions.splice(..0, own.cloned());

        // The API keeps the fields that are empty.
        self.apply(Pod { status: status.into(), ..Pod::clone(&current) }.into());
    }

    fn delete(&mut self, uid: &Uid, departure: Departure, is_immediate: bool) {
        let Some(pod) = self.running_pod(uid) else { return };
        self.depart(&pod, departure);

        let key = pod.key();
        if is_immediate || self.change(|api, now| api.delete_pod(&key, now)).is_err() {
            self.change(|api, _| api.remove(Kind::Pod, &key));
        }
    }

    fn delete_replica(&mut self, id: PodId) {
        let recorded = &self.script.pods[id];
        self.deleted.insert(recorded.replica);

        if let Some(uid) = self.replicas.get(&recorded.replica).cloned() {
            self.delete(&uid, Departure::Deleted, recorded.was_removed_at_once());
        }
    }

    fn evict_replica(&mut self, id: PodId) {
        let recorded = &self.script.pods[id];
        let Some(pod) = self.replicas.get(&recorded.replica).and_then(|uid| self.running_pod(uid)) else {
            return;
        };

        // On another node, the drain does not affect it.
        if recorded.binding.as_ref().is_some_and(|binding| binding.node == pod.spec.node_name) {
            self.delete(pod.uid(), Departure::Evicted, recorded.was_removed_at_once());
        }
    }

    fn vacate(&mut self, node: &Str) {
        let objects = self.sandbox.api().objects();
        let is_lost = objects.node(node).is_none();

        // The recording has its own entries for these.
        let is_there_as_recorded = |pod: &Pod| {
            self.pods.get(pod.uid()).map(|played| &self.script.pods[played.id]).is_some_and(|recorded| {
                recorded.binding.as_ref().is_some_and(|binding| binding.node == *node)
                    && recorded.departure.is_none_or(|(moment, _)| moment >= self.now())
            })
        };
        let others = objects.pods.on_node(node).into_iter().filter(|pod| !is_there_as_recorded(pod));
        let evicted = others.filter(|pod| is_lost || eviction_outcome(pod) != EvictionOutcome::NodeBound);

        for uid in evicted.map(|pod| pod.uid().clone()).collect::<Vec<_>>() {
            self.delete(&uid, Departure::Evicted, is_lost);
        }
    }

    fn on_bound(&mut self, pod: &Pod) {
        let now = self.sandbox.now();
        let uid = pod.uid();
        let Some(played) = self.pods.get_mut(uid).filter(|played| played.bound_at.is_none()) else { return };
        played.bound_at = Some(now);

        let id = played.id;
        let Script { pods, images, .. } = self.script;
        let start = pods[id].start();
        for (moment, reported) in &pods[id].statuses {
            self.plan(moment.after(start, now), FollowUp::ReportStatus(uid.clone(), reported));
        }
        if let Some(completion) = pods.completion(id) {
            self.plan(completion.after(start, now), FollowUp::Complete(uid.clone()));
        }

        if let Some(node) = self.sandbox.api().objects().node(&pod.spec.node_name).cloned()
            && pod.status.phase != "Running"
        {
            for (report, image) in images.pulls(id, pod, &node, start) {
                self.plan(report.after(start, now), FollowUp::ReportImage(node.name().clone(), image));
            }
        }
    }

    fn on_terminating(&mut self, pod: &Pod) {
        self.depart(pod, if pod.is_preempted() { Departure::Preempted } else { Departure::Deleted });

        let id = self.pods.get(pod.uid()).map(|played| played.id);
        if let Some(removal) = id.and_then(|id| self.script.pods.removal(id, pod, self.now())) {
            self.plan(removal, FollowUp::Remove(pod.uid().clone()));
        }
    }

    fn on_removed(&mut self, pod: &Pod) {
        self.depart(pod, if pod.is_preempted() { Departure::Preempted } else { Departure::Deleted });

        if let Some(PlayedPod { id, departure: Some(departure), .. }) = self.pods.remove(pod.uid())
            && is_stateful(pod)
        {
            self.fill_vacancy(id, pod, departure);
        }
        for new in self.waiting.remove(&pod.key()).into_iter().flatten() {
            self.plan(self.now(), FollowUp::Create(new));
        }
    }

    /// Notes that a pod stops running or waiting, unless it already has.
    fn depart(&mut self, pod: &Pod, departure: Departure) {
        let Some(mut played) = self.pods.remove(pod.uid()) else { return };

        if played.departure.is_none() {
            played.departure = Some(departure);
            self.check_run_time(&played);
            if !is_stateful(pod) {
                self.fill_vacancy(played.id, pod, departure);
            }
        }
        self.pods.insert(pod.uid().clone(), played);
    }

    /// Plans the pod that the controller of a departed pod creates.
    fn fill_vacancy(&mut self, id: PodId, pod: &Pod, departure: Departure) {
        let pods = &self.script.pods;
        let predecessor = match departure {
            Departure::Deleted => return,
            Departure::Completed => pods.last_replacement(id),
            // The recording shows whether the controller reacts.
            Departure::Preempted | Departure::Evicted if pods[id].is_disrupted() => &pods[id],
            Departure::Preempted | Departure::Evicted => return self.replace_with_copy(id, pod),
        };

        if let Some((id, vacancy)) = predecessor.next.zip(predecessor.vacancy()) {
            let due = pods[id].created.after(vacancy, self.sandbox.now());
            self.plan(due, FollowUp::Create(NewPod { id, pod: Arc::clone(&pods[id].initial) }));
        }
    }

    fn replace_with_copy(&mut self, id: PodId, pod: &Pod) {
        if eviction_outcome(pod) == EvictionOutcome::Recreated {
            let name =
                if is_stateful(pod) { pod.metadata.name.clone() } else { free_name(self.sandbox.api(), pod) };
            let pod = Arc::new(recreated_pod(&self.script.pods[id].initial, name));
            self.plan(self.now(), FollowUp::Create(NewPod { id, pod }));
        }
    }

    fn check_run_time(&mut self, played: &PlayedPod) {
        let pods = &self.script.pods;
        let Some(bound_at) = played.bound_at else { return };

        let has_overrun =
            self.sandbox.now().saturating_since(bound_at) > pods.time_shown(played.id) + MAX_OVERRUN;
        if has_overrun && pods.can_complete(played.id) && pods.completion(played.id).is_none() {
            self.limits.unknown_run_times.push(played.key.clone());
        }
    }
}

fn run_step(sandbox: &mut Sandbox, step: &Step) {
    let scheduler = sandbox.scheduler();
    let is_in_cycle = scheduler.is_in_cycle();
    let is_stepping = is_in_cycle || scheduler.has_stepped_binding_cycle();

    match step {
        Step::Cycle => _ = sandbox.step_cycle(),
        Step::Phase { starts_cycle } => {
            // The cycle of the rerun may have more phases than the recorded one had.
            if *starts_cycle && is_stepping {
                sandbox.step_cycle();
            }
            if *starts_cycle || is_stepping {
                sandbox.step_phase();
            }
        }
        Step::Pop(pod) => {
            if is_in_cycle {
                sandbox.step_cycle();
            }
            sandbox.pop(pod);
        }
    }
}
