//! The scheduling queue's operations, which move pods between activeQ, backoffQ and unschedulablePods.
//!
//! Mirrors `pkg/scheduler/backend/queue/scheduling_queue.go` with queueing hints, which have been locked on
//! since v1.34. Omits metrics and blocking on an empty queue.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;

use crate::config::{Behavior, FeatureGates, plugin_names as names};
use crate::framework::saved::{
    RestoreError, StateReader, StateWriter, Value, save_all, save_fields, with_field,
};
use crate::framework::{
    ActionType, ClusterEvent, Code, EventResource, Handle, Plugin, PodInfo, QueuedPodInfo,
    SchedulingOperation, pod_scheduling_properties_change,
};
use schedscope_api::objects::Pod;
use schedscope_api::{
    Digest, Digestible, Duration, NamespacedName, Object, SharedHashMap, SharedMap, Str, Time, Uid,
};

use super::active_queue::ActiveQueue;
use super::backoff_policy::{Backoff, BackoffPolicy};
use super::backoff_queue::BackoffQueue;
use super::digest::{add_event, add_object};
use super::hints::{HintEvaluator, has_rejectors};
use super::move_log::{MoveLog, MoveLogLevel};
use super::nominator::{NominationChange, NominationChanges};
use super::unschedulable_pods::{UnschedulablePods, can_be_moved_by};
use super::{
    BackoffPod, InFlightPod, PendingPods, Popped, PoppedFrom, QueueEnv, QueueError, QueueMove, QueueName,
    QueueOptions, QueueingStrategy, UnschedulablePod,
};

/// Interval between flushes of pods that have been unschedulable for too long.
const FLUSH_INTERVAL: Duration = Duration::from_secs(30);

/// The scheduling queue. Cloning is cheap: the contents are copy-on-write.
#[derive(Clone, Debug)]
pub struct SchedulingQueue {
    pub(super) options: QueueOptions,
    start: Time,
    /// The tick of the last leftover flush of unschedulablePods.
    flushed_at: Time,
    pub(super) active: ActiveQueue,
    backoff: BackoffQueue,
    backoff_policy: BackoffPolicy,
    unschedulable: UnschedulablePods,
    /// The keys of the pods in the three queues, by UID.
    keys: SharedHashMap<Uid, NamespacedName>,
    log: MoveLog,
}

impl SchedulingQueue {
    /// Creates an empty queue that is ordered by the `queue_sort` plugin.
    pub fn new(options: QueueOptions, queue_sort: Arc<dyn Plugin>) -> Self {
        Self {
            start: Time::ZERO,
            flushed_at: Time::ZERO,
            backoff: BackoffQueue::new(&queue_sort),
            backoff_policy: BackoffPolicy::new(&options),
            active: ActiveQueue::new(queue_sort),
            unschedulable: UnschedulablePods::new(&options.gates),
            keys: SharedHashMap::default(),
            log: MoveLog::default(),
            options,
        }
    }

    /// Sets the time from which the intervals of the leftover flush are counted. Defaults to the epoch.
    pub(crate) fn set_start(&mut self, start: Time) {
        self.start = start;
        self.flushed_at = start;
    }

    /// Saves the queued pods, the in-flight pods and events, and the flush timer.
    pub(crate) fn save(&self, writer: &mut StateWriter) -> Value {
        let mut saved = save_fields!(writer; start: self.start, flushed_at: self.flushed_at);
        saved["active"] = save_all(self.active.pods().iter().map(Arc::as_ref), writer);
        saved["backoff"] = save_all(self.backoff.pods().iter().map(Arc::as_ref), writer);
        saved["error_backoff"] = save_all(self.backoff.error_pods().iter().map(Arc::as_ref), writer);
        saved["unschedulable"] = save_all(self.unschedulable.iter().map(|(_, info)| &**info), writer);
        saved["in_flight"] = self.active.save_in_flight(writer);
        saved
    }

    /// Fills an empty queue with what [`Self::save`] returned.
    pub(crate) fn restore(&mut self, saved: &Value, reader: &StateReader<'_>) -> Result<(), RestoreError> {
        self.start = reader.field(saved, "start")?;
        self.flushed_at = reader.field(saved, "flushed_at")?;

        for part in ["active", "backoff", "error_backoff", "unschedulable"] {
            for info in reader.field::<Vec<QueuedPodInfo>>(saved, part)? {
                let key = info.pod().key();
                if self.locate(&key).is_some() {
                    return Err(RestoreError::expected("a pod that is in no other queue").within(part));
                }

                self.keys.insert(info.uid().clone(), key.clone());
                match part {
                    "active" => self.active.insert(key, Arc::new(info)),
                    "unschedulable" => self.unschedulable.insert(key, Arc::new(info)),
                    _ => self.backoff.insert_into(part == "error_backoff", key, Arc::new(info)),
                };
            }
        }

        with_field(saved, "in_flight", |saved| self.active.restore_in_flight(saved, reader))
    }

    /// Sets the verbosity of [`SchedulingQueue::take_moves`]. Does not affect scheduling.
    pub(crate) fn set_move_log_level(&mut self, level: MoveLogLevel) {
        self.log.level = level;
    }

    /// Returns what the move log records.
    pub(crate) const fn move_log_level(&self) -> MoveLogLevel {
        self.log.level
    }

    /// Adds a pod (`Add`) to activeQ, or to unschedulablePods if PreEnqueue gates it.
    pub fn add(&mut self, env: &QueueEnv<'_>, pod_info: Arc<PodInfo>) -> NominationChanges {
        self.add_with_event(env, pod_info, ActionType::ADD)
    }

    fn add_with_event(
        &mut self,
        env: &QueueEnv<'_>,
        pod_info: Arc<PodInfo>,
        action: ActionType,
    ) -> NominationChanges {
        let event = match SchedulingOperation::of(&pod_info.pod) {
            SchedulingOperation::InitialPlacement => {
                ClusterEvent::unscheduled_pod(&self.options.gates, action)
            }
            SchedulingOperation::PodResize => ClusterEvent::ASSIGNED_POD_RESIZE,
        };

        let mut changes = NominationChanges::default();
        let info = QueuedPodInfo::new(Arc::clone(&pod_info), env.handle.now);
        let queue = self.transfer(env, info, None, QueueName::Active, event);
        if queue == QueueName::Active || self.options.gates.has(Behavior::NominateOnAdd) {
            changes.0.push(NominationChange::Add(pod_info));
        }
        changes
    }

    /// Updates a pod (`Update`).
    ///
    /// In activeQ and backoffQ, the new version replaces the old one. In unschedulablePods, the changes may
    /// also requeue the pod. For a pod in flight, they are evaluated if the attempt fails. A pod that is not
    /// in the queue is added.
    pub fn update(
        &mut self,
        env: &QueueEnv<'_>,
        old: Option<&Arc<Pod>>,
        new: Arc<PodInfo>,
    ) -> NominationChanges {
        let key = new.pod.key();
        let gates = self.options.gates;
        let events = old.map_or_else(Vec::new, |old| own_events(&new.pod, old, &gates));
        let old_object = old.map(|old| Object::Pod(Arc::clone(old)));
        let new_object = Object::Pod(Arc::clone(&new.pod));
        let mut changes = NominationChanges::default();

        if self.active.is_in_flight(new.uid()) {
            for event in events {
                self.active.add_event_if_any_in_flight(event, old_object.as_ref(), Some(&new_object));
            }
            return changes;
        }
        let (in_place, queue) = match self.locate(&key) {
            Some((info, queue)) => {
                let signed_pod = Arc::clone(&new.pod);
                (QueuedPodInfo { pod_info: Arc::clone(&new), signed_pod, ..info.clone() }, queue)
            }
            None if gates.has(Behavior::TargetPodEvents) => return self.add(env, new),
            None => return self.add_with_event(env, new, ActionType::UPDATE),
        };
        self.replace(&key, in_place, queue);
        let old_pod = old.unwrap_or(&new.pod);
        changes.0.push(NominationChange::Update { old: Arc::clone(old_pod), new: Arc::clone(&new) });
        if queue != QueueName::Unschedulable {
            return changes;
        }

        let mut evaluators: Vec<HintEvaluator<'_>> = events
            .iter()
            .map(|event| HintEvaluator::new(env, *event, old_object.as_ref(), Some(&new_object)))
            .collect();
        if self.log.level == MoveLogLevel::HintEvaluations
            && let Some(info) = self.unschedulable.get(&key).cloned()
        {
            for hints in &evaluators {
                self.log.extend(hint_evaluation(hints, &info, false));
            }
        }
        if gates.has(Behavior::StrongestUpdateHint)
            && let Some(info) = self.unschedulable.get(&key)
        {
            evaluators.sort_by_cached_key(|hints| Reverse(hints.strategy(info)));
            evaluators.truncate(1);
        }

        for hints in &evaluators {
            let Some(info) = self.unschedulable.get(&key).cloned() else { break };
            let strategy = hints.strategy(&info);
            if strategy == QueueingStrategy::Skip {
                continue;
            }

            if self.log.level == MoveLogLevel::Moves {
                self.log.extend(hint_evaluation(hints, &info, false));
            }
            let queue = self.requeue(env, Arc::unwrap_or_clone(info), strategy, hints.event());
            if self.renominates(queue, hints.event(), ActionType::UPDATE) {
                changes.0.push(NominationChange::Add(Arc::clone(&new)));
            }
            // DIVERGES: kube-scheduler keeps processing a pod update after moving the pod to backoffQ, so a second
            // changed property that does not requeue the pod also leaves it in unschedulablePods.
            if queue != QueueName::Unschedulable {
                break;
            }
        }
        changes
    }

    /// Returns whether a pod that an event moved to `queue` is nominated again according to its status. Without
    /// [`Behavior::NominateOnAdd`], that happens when `action` on an unscheduled pod moves it to activeQ.
    fn renominates(&self, queue: QueueName, event: ClusterEvent, action: ActionType) -> bool {
        let gates = &self.options.gates;
        queue == QueueName::Active
            && event == ClusterEvent::unscheduled_pod(gates, action)
            && !gates.has(Behavior::NominateOnAdd)
    }

    /// Removes a pod that was deleted or bound by another component (`Delete`). A pod in flight stays in
    /// flight.
    pub fn delete(&mut self, pod: &Pod) -> NominationChanges {
        let key = pod.key();
        let removed = self
            .active
            .remove(&key)
            .or_else(|| self.backoff.remove(&key))
            .or_else(|| self.unschedulable.remove(&key));
        if let Some(info) = removed {
            self.keys.remove(info.uid());
        }
        NominationChanges(vec![NominationChange::Delete(pod.uid().clone())])
    }

    /// Moves pods to activeQ immediately (`Activate`). For a pod in flight, the activation is stored as an
    /// in-flight event. Ignores pods that are not in the queue.
    pub fn activate(&mut self, env: &QueueEnv<'_>, pods: &[Arc<Pod>]) {
        for pod in pods {
            if !self.activate_one(env, &pod.key()) && self.active.is_in_flight(pod.uid()) {
                let object = Object::Pod(Arc::clone(pod));
                self.active.add_event_if_any_in_flight(ClusterEvent::FORCE_ACTIVATE, None, Some(&object));
            }
        }
    }

    fn activate_one(&mut self, env: &QueueEnv<'_>, key: &NamespacedName) -> bool {
        let unschedulable =
            self.unschedulable.get(key).map(|info| (Arc::clone(info), QueueName::Unschedulable));
        let waiting = unschedulable.or_else(|| Some((self.backoff.remove(key)?, QueueName::Backoff)));
        waiting.is_some_and(|(info, origin)| {
            let info = Arc::unwrap_or_clone(info);
            let event = ClusterEvent::FORCE_ACTIVATE;
            let origin = self.options.gates.has(Behavior::ActivationSkipsPreEnqueue).then_some(origin);
            self.transfer(env, info, origin, QueueName::Active, event) == QueueName::Active
        })
    }

    /// Moves a pod to unschedulablePods, where no event, flush or activation moves it. Returns the pod, unless it is
    /// in no queue.
    pub(crate) fn hold(&mut self, uid: &Uid) -> Option<Arc<Pod>> {
        let mut info = self.get(uid)?.0.clone();
        info.gating_plugin = QueuedPodInfo::HELD.into();
        info.gating_plugin_events.clear();

        let pod = Arc::clone(info.pod());
        let key = pod.key();
        self.active.remove(&key);
        self.backoff.remove(&key);
        self.store_gated(&key, info, ClusterEvent::SCHEDULE_ATTEMPT_FAILURE);
        Some(pod)
    }

    /// Returns the held pods, sorted by name.
    pub(crate) fn held(&self) -> impl Iterator<Item = &NamespacedName> {
        self.unschedulable.iter().filter(|(_, info)| info.is_held()).map(|(key, _)| key)
    }

    /// Returns the pods in unschedulablePods that are not held, sorted by name.
    pub(crate) fn unschedulable_pods(&self) -> impl Iterator<Item = &Arc<Pod>> {
        self.unschedulable.iter().filter(|(_, info)| !info.is_held()).map(|(_, info)| info.pod())
    }

    /// Activates a held pod. Returns the pod, unless it is not held.
    pub(crate) fn release(&mut self, env: &QueueEnv<'_>, uid: &Uid) -> Option<Arc<Pod>> {
        let (held, _) = self.get(uid).filter(|(info, _)| info.is_held())?;
        let info = QueuedPodInfo { gating_plugin: "".into(), ..held.clone() };

        let pod = Arc::clone(info.pod());
        self.transfer(env, info, None, QueueName::Active, ClusterEvent::FORCE_ACTIVATE);
        Some(pod)
    }

    /// Pops the next pod to schedule (`Pop`): the head of activeQ or, if activeQ is empty, the head of
    /// backoffQ, excluding pods that failed with an error. The pod is in flight until
    /// [`SchedulingQueue::done`] or [`SchedulingQueue::add_unschedulable_pod_if_not_present`].
    pub fn pop(&mut self, now: Time) -> Option<Popped> {
        loop {
            let (info, from) = match self.active.pop_first() {
                Some(info) => (info, PoppedFrom::ActiveQ),
                None if self.options.pop_from_backoff_q => (self.backoff.pop_first()?, PoppedFrom::BackoffQ),
                None => return None,
            };
            if let Some(info) = self.begin_attempt(info, now) {
                return Some(Popped { info, from });
            }
        }
    }

    /// Counts the attempt of a popped pod and marks it as in flight. Drops a pod that is already in flight, so
    /// that it is not scheduled twice.
    fn begin_attempt(&mut self, info: Arc<QueuedPodInfo>, now: Time) -> Option<QueuedPodInfo> {
        self.keys.remove(info.uid());
        let mut info = Arc::unwrap_or_clone(info);
        info.attempts += 1;
        self.active.mark_in_flight(Arc::clone(info.pod()), now).then_some(info)
    }

    /// Returns the number of in-flight events.
    pub fn n_in_flight_events(&self) -> usize {
        self.active.in_flight_events().len()
    }

    /// Returns the in-flight events, oldest first, each with its position among all pops and events and its object.
    pub(crate) fn in_flight_events(
        &self,
    ) -> impl DoubleEndedIterator<Item = (u64, ClusterEvent, Option<&Object>)> {
        let events = self.active.in_flight_events().iter();
        events.map(|stored| (stored.sequence, stored.event, stored.new.as_ref().or(stored.old.as_ref())))
    }

    /// Returns the in-flight pods, each with its position among all pops and events.
    pub(crate) fn in_flight_pops(&self) -> impl Iterator<Item = (u64, &Arc<Pod>)> {
        self.active.in_flight_pods().values().map(|stored| (stored.sequence, &stored.pod))
    }

    /// Returns the backoff after the pod's last failure.
    pub(crate) const fn backoff_of(&self, info: &QueuedPodInfo) -> Backoff {
        self.backoff_policy.backoff(info)
    }

    /// Returns whether [`SchedulingQueue::pop`] has a candidate pod.
    pub(crate) fn can_pop(&self) -> bool {
        !self.active.pods().is_empty() || self.options.pop_from_backoff_q && !self.backoff.pods().is_empty()
    }

    /// Finishes the attempt of a pod that does not return to the queue (`Done`). Idempotent.
    pub fn done(&mut self, uid: &Uid) {
        self.active.done(uid);
    }

    /// Returns a pod to the queue after a failed attempt (`AddUnschedulableIfNotPresent`). `info` lists the
    /// plugins that rejected the pod; an empty list means that the attempt failed with an error. The target
    /// queue depends on the in-flight events.
    ///
    /// # Errors
    /// Returns an error if a pod with the same name is already queued. The pod is no longer in flight in
    /// either case.
    pub fn add_unschedulable_pod_if_not_present(
        &mut self,
        env: &QueueEnv<'_>,
        info: QueuedPodInfo,
    ) -> Result<(), QueueError> {
        let uid = info.uid().clone();
        let result = self.put_back(env, info);
        self.active.done(&uid);
        result
    }

    fn put_back(&mut self, env: &QueueEnv<'_>, mut info: QueuedPodInfo) -> Result<(), QueueError> {
        let key = info.pod().key();
        if let Some((_, queue)) = self.locate(&key) {
            return Err(QueueError::AlreadyPresent { pod: key, queue });
        }
        self.backoff_policy.record_failure(&mut info, env.handle.now);
        info.was_flushed_from_unschedulable = false;
        info.flush_timestamp = None;
        if self.options.gates.has(Behavior::SignatureOnRequeue) {
            info.signed_pod = Arc::clone(info.pod());
        }

        let strategy = self.strategy_for_in_flight(env, &info);
        let event = ClusterEvent::SCHEDULE_ATTEMPT_FAILURE;
        if self.requeue(env, info, strategy, event) == QueueName::Unschedulable {
            self.log.entered(&key, QueueName::Unschedulable, event);
        }
        Ok(())
    }

    /// Returns the queueing strategy for the events that arrived while the pod was in flight.
    fn strategy_for_in_flight(&mut self, env: &QueueEnv<'_>, info: &QueuedPodInfo) -> QueueingStrategy {
        if !has_rejectors(info) || self.requeues_without_hints(info) {
            return QueueingStrategy::AfterBackoff;
        }
        let Some(events) = self.active.cluster_events_for_pod(info.uid()) else {
            return QueueingStrategy::AfterBackoff;
        };

        let is_final = |strategy| match strategy {
            QueueingStrategy::Skip => false,
            QueueingStrategy::AfterBackoff => info.pending_plugins.is_empty(),
            QueueingStrategy::Immediately => true,
        };

        let mut result = QueueingStrategy::Skip;
        for event in &events {
            let hints = HintEvaluator::new(env, event.event, event.old.as_ref(), event.new.as_ref());
            let is_decided = is_final(result);
            let strategy = if is_decided { QueueingStrategy::Skip } else { hints.strategy(info) };
            result = result.max(strategy);

            if self.log.level == MoveLogLevel::HintEvaluations
                || self.log.level == MoveLogLevel::Moves && strategy != QueueingStrategy::Skip
            {
                self.log.extend(hint_evaluation(&hints, info, true));
            } else if is_decided {
                break;
            }
        }
        result
    }

    /// Handles a cluster event (`MoveAllToActiveOrBackoffQueue`): requeues the pods that it may make
    /// schedulable and stores it for the pods in flight.
    ///
    /// Considers only pods that pass `pre_check`.
    pub(crate) fn move_all_to_active_or_backoff_queue(
        &mut self,
        env: &QueueEnv<'_>,
        event: ClusterEvent,
        old: Option<&Object>,
        new: Option<&Object>,
        pre_check: Option<&dyn Fn(&Pod) -> bool>,
    ) -> NominationChanges {
        if !is_registered_event(env, &event) {
            return NominationChanges::default();
        }

        let mut changes = NominationChanges::default();
        if self.unschedulable.len() > 0 {
            let hints = HintEvaluator::new(env, event, old, new);
            let logs_skips = self.log.level == MoveLogLevel::HintEvaluations;
            let groups = self.unschedulable.by_rejectors().filter_map(|(rejectors, pods)| {
                let strategy = hints.for_group(rejectors)?;
                let namespace = if logs_skips { None } else { hints.only_namespace(rejectors) };
                Some((strategy, in_namespace(pods, namespace)))
            });

            let strategies = groups.flat_map(|(strategy, pods)| {
                let candidates = pods.filter(|(_, info)| {
                    can_be_moved_by(info, &event) && pre_check.is_none_or(|check| check(info.pod()))
                });
                candidates.map(move |(key, info)| (key, info, strategy(info)))
            });
            let moves = moves_for(strategies, &hints, &mut self.log);
            changes = self.move_pods(env, moves, event);
        }

        self.active.add_event_if_any_in_flight(event, old, new);
        changes
    }

    /// Moves to activeQ all pods whose backoff had expired at `tick` (`flushBackoffQCompleted`). Must be called for every
    /// whole second that [`SchedulingQueue::next_timeout`] returns.
    pub(crate) fn flush_backoff_q_completed(&mut self, env: &QueueEnv<'_>, tick: Time) {
        for info in self.backoff.pop_all_completed(self.backoff_policy.round(tick)) {
            let info = Arc::unwrap_or_clone(info);
            let event = ClusterEvent::BACKOFF_COMPLETE;
            self.transfer(env, info, Some(QueueName::Backoff), QueueName::Active, event);
        }
    }

    /// Requeues all pods that had been unschedulable for too long at the last tick
    /// (`flushUnschedulablePodsLeftover`). Ticks occur every 30 seconds from the start. May be called at any
    /// time; runs at most once per tick.
    pub(crate) fn flush_unschedulable_pods_leftover(&mut self, env: &QueueEnv<'_>) {
        let tick = self.tick(self.ticks_until(env.handle.now));
        if tick <= self.flushed_at {
            return;
        }
        self.flushed_at = tick;

        let limit = self.options.pod_max_in_unschedulable_pods_duration;
        let keys = self.unschedulable.older_than(limit, tick);
        if keys.is_empty() {
            return;
        }

        let event = ClusterEvent::UNSCHEDULABLE_TIMEOUT;
        let hints = HintEvaluator::new(env, event, None, None);
        let candidates = keys.iter().filter_map(|key| Some((key, self.unschedulable.get(key)?)));
        let candidates = candidates.filter(|(_, info)| self.unschedulable.can_be_flushed(info));
        let strategies = candidates.map(|(key, info)| (key, info, hints.strategy(info)));
        let moves = moves_for(strategies, &hints, &mut self.log);

        for key in keys.iter().filter(|key| moves.binary_search_by(|it| it.key.cmp(key)).is_err()) {
            self.unschedulable.mark_flushed(key, tick);
        }
        for Move { key, strategy, hint_evaluation } in moves {
            let Some(info) = self.unschedulable.take_flushed(&key, tick) else { continue };
            self.log.extend(hint_evaluation);
            self.requeue(env, info, strategy, event);
        }
        self.active.add_event_if_any_in_flight(event, None, None);
    }

    /// Returns when the next flush is due: the first whole second at which a backoff has expired, or the
    /// first 30-second tick at which a pod has been unschedulable for too long. Returns `now` if that time
    /// has passed.
    pub fn next_timeout(&self, now: Time) -> Option<Time> {
        let backoff = self.backoff.next_release();
        let waiting_since = if self.active.in_flight_pods().is_empty() {
            self.unschedulable.oldest_movable()
        } else {
            // The flush is an in-flight event even if all overdue pods are gated and do not move.
            self.unschedulable.oldest()
        };
        let leftover = waiting_since.map(|since| self.leftover_flush(since));
        backoff.into_iter().chain(leftover).min().map(|due| due.max(now))
    }

    /// Returns the tick at which the flush moves a pod that became unschedulable at `since`.
    fn leftover_flush(&self, since: Time) -> Time {
        let limit = since + self.options.pod_max_in_unschedulable_pods_duration;
        self.tick(self.ticks_until(limit.max(self.flushed_at)) + 1)
    }

    /// Returns the number of ticks between the start and `time`.
    fn ticks_until(&self, time: Time) -> u128 {
        (time - self.start).as_nanos().div_euclid(FLUSH_INTERVAL.as_nanos())
    }

    fn tick(&self, number: u128) -> Time {
        let nanos = number.saturating_mul(FLUSH_INTERVAL.as_nanos());
        self.start + Duration::from_nanos(u64::try_from(nanos).unwrap_or(u64::MAX))
    }

    /// Returns a snapshot of all pods in the queue, for display. Clones one `Arc` per pod.
    pub fn pending_pods(&self, now: Time) -> PendingPods {
        let backoff_pod = |info: &Arc<QueuedPodInfo>, is_error| BackoffPod {
            remaining: info.backoff_expiration - now,
            duration: self.backoff_of(info).delay(),
            info: Arc::clone(info),
            is_error,
        };
        let rejected = self.backoff.pods().iter().map(|info| backoff_pod(info, false));
        let errors = self.backoff.error_pods().iter().map(|info| backoff_pod(info, true));

        let unschedulable = self.unschedulable.iter().map(|(_, info)| UnschedulablePod {
            flush_at: self
                .unschedulable
                .can_be_flushed(info)
                .then(|| self.leftover_flush(info.waiting_since())),
            info: Arc::clone(info),
        });

        let mut in_flight: Vec<_> = self.active.in_flight_pods().values().collect();
        in_flight.sort_unstable_by_key(|pod| pod.sequence);
        PendingPods {
            active: self.active.pods().iter().cloned().collect(),
            backoff: rejected.chain(errors).collect(),
            unschedulable: unschedulable.collect(),
            in_flight: in_flight
                .into_iter()
                .map(|pod| InFlightPod { pod: Arc::clone(&pod.pod), since: pod.since })
                .collect(),
        }
    }

    /// Returns the number of pods in `queue`.
    pub fn len(&self, queue: QueueName) -> usize {
        match queue {
            QueueName::Active => self.active.pods().len(),
            QueueName::Backoff => self.backoff.pods().len() + self.backoff.error_pods().len(),
            QueueName::Unschedulable => self.unschedulable.len(),
        }
    }

    /// Returns whether all queues are empty, ignoring pods in flight.
    pub fn is_empty(&self) -> bool {
        QueueName::ALL.into_iter().all(|queue| self.len(queue) == 0)
    }

    /// Returns the pod with this UID and its queue, or `None` if the pod is in flight or unknown.
    pub fn get(&self, uid: &Uid) -> Option<(&QueuedPodInfo, QueueName)> {
        self.locate(self.keys.get(uid)?).filter(|(info, _)| info.uid() == uid)
    }

    /// Returns whether the pod is in flight.
    pub(crate) fn is_in_flight(&self, uid: &Uid) -> bool {
        self.active.is_in_flight(uid)
    }

    /// Drains the move log, oldest entry first. The oldest entries are lost if the log overflowed.
    pub fn take_moves(&mut self) -> Vec<QueueMove> {
        self.log.take()
    }

    fn locate(&self, key: &NamespacedName) -> Option<(&QueuedPodInfo, QueueName)> {
        let unschedulable = self.unschedulable.get(key).map(|info| (info, QueueName::Unschedulable));
        unschedulable
            .or_else(|| self.active.pods().get(key).map(|info| (info, QueueName::Active)))
            .or_else(|| self.backoff.get(key).map(|info| (info, QueueName::Backoff)))
            .map(|(info, queue)| (info.as_ref(), queue))
    }

    /// Replaces a pod in `queue` with a newer version.
    fn replace(&mut self, key: &NamespacedName, info: QueuedPodInfo, queue: QueueName) {
        let info = Arc::new(info);
        let uid = info.uid().clone();
        let replaced = match queue {
            QueueName::Active => self.active.insert(key.clone(), info),
            QueueName::Backoff => self.backoff.replace(key, info),
            QueueName::Unschedulable => self.unschedulable.insert(key.clone(), info),
        };
        self.index_key(uid, key, replaced.as_deref());
    }

    fn index_key(&mut self, uid: Uid, key: &NamespacedName, replaced: Option<&QueuedPodInfo>) {
        if let Some(replaced) = replaced.filter(|replaced| *replaced.uid() != uid) {
            self.keys.remove(replaced.uid());
        }
        if !self.keys.contains_key(&uid) {
            self.keys.insert(uid, key.clone());
        }
    }

    fn move_pods(&mut self, env: &QueueEnv<'_>, moves: Vec<Move>, event: ClusterEvent) -> NominationChanges {
        let mut changes = NominationChanges::default();
        for Move { key, strategy, hint_evaluation } in moves {
            let Some(info) = self.unschedulable.remove(&key) else { continue };
            self.log.extend(hint_evaluation);
            let pod_info = Arc::clone(&info.pod_info);
            let queue = self.requeue(env, Arc::unwrap_or_clone(info), strategy, event);
            if self.renominates(queue, event, ActionType::ADD) {
                changes.0.push(NominationChange::Add(pod_info));
            }
        }
        changes
    }

    /// Applies a queueing strategy to a pod that is unschedulable or returns from an attempt. Returns its new queue.
    fn requeue(
        &mut self,
        env: &QueueEnv<'_>,
        info: QueuedPodInfo,
        strategy: QueueingStrategy,
        event: ClusterEvent,
    ) -> QueueName {
        let target = match (strategy, self.backoff_policy.has_expired(&info, env.handle.now)) {
            (QueueingStrategy::Skip, _) => QueueName::Unschedulable,
            (QueueingStrategy::AfterBackoff, false) => QueueName::Backoff,
            (QueueingStrategy::AfterBackoff, true) | (QueueingStrategy::Immediately, _) => QueueName::Active,
        };
        self.transfer(env, info, None, target, event)
    }

    /// Returns whether [`SchedulingQueue::pop`] takes pods from `queue`.
    const fn is_poppable(&self, queue: QueueName) -> bool {
        match queue {
            QueueName::Active => true,
            QueueName::Backoff => self.options.pop_from_backoff_q,
            QueueName::Unschedulable => false,
        }
    }

    /// Moves a pod to `target` and returns that queue, or `Unschedulable` if the pod is gated or held.
    ///
    /// PreEnqueue runs exactly when a pod becomes poppable (KEP-5142), so `origin` matters only if it is a poppable
    /// queue.
    fn transfer(
        &mut self,
        env: &QueueEnv<'_>,
        mut info: QueuedPodInfo,
        origin: Option<QueueName>,
        target: QueueName,
        event: ClusterEvent,
    ) -> QueueName {
        let key = info.pod().key();
        let target = if info.is_held() { QueueName::Unschedulable } else { target };

        if self.is_poppable(target) && !origin.is_some_and(|origin| self.is_poppable(origin)) {
            run_pre_enqueue_plugins(env, &mut info, &self.options.gates);
            if info.is_gated() {
                self.store_gated(&key, info, event);
                return QueueName::Unschedulable;
            }
        }

        let uid = info.uid().clone();
        let replaced = match target {
            QueueName::Active => {
                info.initial_attempt_timestamp.get_or_insert(env.handle.now);
                self.active.insert(key.clone(), Arc::new(info)).or(self.backoff.remove(&key))
            }
            QueueName::Backoff => self.backoff.insert(key.clone(), Arc::new(info)),
            QueueName::Unschedulable => {
                self.replace(&key, info, target);
                return target;
            }
        };

        let replaced = replaced.or(self.unschedulable.remove(&key));
        self.index_key(uid, &key, replaced.as_deref());
        self.log.entered(&key, target, event);
        target
    }

    /// Stores a gated pod in unschedulablePods, unless a pod of that name is in another queue.
    fn store_gated(&mut self, key: &NamespacedName, mut info: QueuedPodInfo, event: ClusterEvent) {
        if self.active.has(key) || self.backoff.has(key) {
            return;
        }
        if self.options.gates.has(Behavior::GatedPodFlushInterval) {
            info.was_flushed_from_unschedulable = false;
        }
        if !self.unschedulable.has(key) {
            self.log.entered(key, QueueName::Unschedulable, event);
        }
        self.replace(key, info, QueueName::Unschedulable);
    }

    /// Activates and pops the given pod from whichever queue contains it. Returns `None` if the pod is not
    /// queued or PreEnqueue gates it (`PopSpecificPod`).
    pub(crate) fn pop_specific_pod(&mut self, env: &QueueEnv<'_>, pod: &Arc<Pod>) -> Option<QueuedPodInfo> {
        let key = pod.key();
        self.activate_one(env, &key);
        let info = self.active.remove(&key)?;
        self.begin_attempt(info, env.handle.now)
    }

    /// Returns whether the pod is requeued regardless of in-flight events. Pod groups do not support queueing
    /// hints yet.
    fn requeues_without_hints(&self, info: &QueuedPodInfo) -> bool {
        self.options.has_pod_groups && info.pod().pod_group_name().is_some()
    }
}

/// Converts the update of a queued pod to the cluster events that its own queueing hints receive.
fn own_events(new: &Pod, old: &Pod, gates: &FeatureGates) -> Vec<ClusterEvent> {
    let mut events = pod_scheduling_properties_change(new, old, gates);
    if SchedulingOperation::of(new).is_resize() {
        for event in &mut events {
            event.resource = EventResource::TargetPod;
        }
    }
    events
}

/// A pod that an event moves.
struct Move {
    key: NamespacedName,
    strategy: QueueingStrategy,
    /// The hint evaluation behind the move, for the log.
    hint_evaluation: Option<QueueMove>,
}

/// Returns the pods of one namespace, or of all.
fn in_namespace<'a>(
    pods: &'a SharedMap<NamespacedName, Arc<QueuedPodInfo>>,
    namespace: Option<&'a Str>,
) -> impl Iterator<Item = (&'a NamespacedName, &'a Arc<QueuedPodInfo>)> {
    let first = NamespacedName::new(namespace.cloned().unwrap_or_default(), Str::default());
    pods.range(first..).take_while(move |(key, _)| namespace.is_none_or(|it| key.namespace == *it))
}

/// Logs the strategies of pods in unschedulablePods, and returns the pods that the event moves, sorted by name.
fn moves_for<'a>(
    strategies: impl Iterator<Item = (&'a NamespacedName, &'a Arc<QueuedPodInfo>, QueueingStrategy)>,
    hints: &HintEvaluator<'_>,
    log: &mut MoveLog,
) -> Vec<Move> {
    let logs_skips = log.level == MoveLogLevel::HintEvaluations;
    let mut results: Vec<_> =
        strategies.filter(|(.., strategy)| logs_skips || *strategy != QueueingStrategy::Skip).collect();
    results.sort_unstable_by_key(|&(key, ..)| key);

    let mut moves = Vec::new();
    for (key, info, strategy) in results {
        if strategy == QueueingStrategy::Skip {
            log.extend(hint_evaluation(hints, info, false));
        } else {
            let is_logged = log.level >= MoveLogLevel::Moves;
            let hint_evaluation = if is_logged { hint_evaluation(hints, info, false) } else { None };
            moves.push(Move { key: key.clone(), strategy, hint_evaluation });
        }
    }
    moves
}

/// Returns the log entry for a hint evaluation, or `None` if the event is irrelevant to the pod.
fn hint_evaluation(hints: &HintEvaluator<'_>, info: &QueuedPodInfo, in_flight: bool) -> Option<QueueMove> {
    if in_flight && hints.is_other_pod_update(info) {
        return None;
    }
    Some(QueueMove::HintsEvaluated {
        pod: info.pod().key(),
        event: hints.event(),
        object: hints.object(),
        in_flight,
        answers: hints.results(info)?,
        strategy: hints.strategy(info),
    })
}

/// Returns whether any plugin of any profile registered the event.
fn is_registered_event(env: &QueueEnv<'_>, event: &ClusterEvent) -> bool {
    event.is_wildcard() || env.profiles.values().any(|profile| profile.hints.is_registered_event(event))
}

/// Runs the PreEnqueue plugins (`runPreEnqueuePlugins`), starting with the current gating plugin. The first
/// plugin that rejects the pod gates it.
fn run_pre_enqueue_plugins(env: &QueueEnv<'_>, info: &mut QueuedPodInfo, gates: &FeatureGates) {
    let first = if gates.has(Behavior::GatingPluginEvents) { info.gating_plugin.clone() } else { "".into() };
    let pod = Arc::clone(info.pod());
    if let Some(profile) = env.profiles.get(&pod.spec.scheduler_name) {
        let framework = profile.framework_for(&pod);
        let handle = Handle { framework, ..env.handle };
        let metering = &framework.metering;
        let since = metering.stamp();
        let is_sample = metering.is_sample();

        let plugins = &framework.plugins.pre_enqueue;
        let current_gate = plugins.iter().filter(|plugin| plugin.name() == first.as_ref());
        let others = plugins.iter().filter(|plugin| plugin.name() != first.as_ref());
        let gate = current_gate.chain(others).filter_map(|plugin| plugin.as_pre_enqueue()).find(|plugin| {
            let since = metering.stamp_if(is_sample);
            let status = plugin.pre_enqueue(&handle, &pod);
            metering.plugin(plugin.name(), "PreEnqueue", status.code(), since);
            !status.is_success()
        });

        // Upstream records a success even if the pod is gated.
        metering.point(&framework.profile_name, "PreEnqueue", Code::Success, since);
        if let Some(plugin) = gate {
            info.gating_plugin_events = ungating_events(env, plugin.name(), gates);
            info.gating_plugin = plugin.name().into();
            info.unschedulable_plugins.insert(plugin.name().into());
            return;
        }
    }

    if info.is_gated() {
        info.gating_plugin = "".into();
    }
}

/// Returns the cluster events on which a pod that `plugin` gates is reconsidered. An update of the pod itself always
/// is.
fn ungating_events(env: &QueueEnv<'_>, plugin: &str, gates: &FeatureGates) -> Vec<ClusterEvent> {
    if gates.has(Behavior::GatingPluginEvents) {
        let events = env.profiles.values().flat_map(|profile| profile.hints.events_of(plugin));
        events.collect::<BTreeSet<_>>().into_iter().collect()
    } else if plugin == names::SCHEDULING_GATES {
        Vec::new()
    } else {
        vec![ClusterEvent::new(EventResource::WildCard, ActionType::ALL)]
    }
}

/// Covers all state that affects behavior and excludes state that is only displayed.
impl Digestible for SchedulingQueue {
    fn digest(&self, digest: &mut Digest) {
        digest.u64(self.start.as_nanos()).u64(self.flushed_at.as_nanos());
        for queue in [self.active.pods(), self.backoff.pods(), self.backoff.error_pods()] {
            digest.len(queue.len());
            for pod in queue.digests() {
                digest.u64(pod);
            }
        }
        digest.len(self.unschedulable.len());
        for pod in self.unschedulable.digests() {
            digest.u64(pod);
        }

        digest.len(self.active.in_flight_pods().len());
        for (uid, in_flight) in self.active.in_flight_pods() {
            digest.str(uid).u64(in_flight.sequence);
        }
        digest.len(self.active.in_flight_events().len());
        for in_flight in self.active.in_flight_events() {
            digest.u64(in_flight.sequence);
            add_event(digest, &in_flight.event);
            add_object(digest, in_flight.old.as_ref());
            add_object(digest, in_flight.new.as_ref());
        }
    }
}
