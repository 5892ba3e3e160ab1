//! The cluster states on which the cluster's scheduler can have made a decision.
//!
//! A watch shows when a pod was bound, but not when its node was selected, nor what the scheduler's cache held at
//! that time. The state just before the binding is often wrong: it has changes that the scheduler had not received,
//! and lacks the pods that it had assumed. A dry run on that state would report a correct decision as a difference.
//!
//! The decision was made after the pod's creation or last failure, and before its first visible consequence. The
//! scheduler had received a prefix of the changes in that period, and had assumed the pods that it attempted
//! earlier, whether or not their bindings were visible yet. A state is thus a number of changes, and an order of
//! the nearby bindings. There are too many combinations to try, so both are ranked by likelihood, and the caller
//! tests the states with the lowest product of the two ranks first.
//!
//! # Example
//!
//! ```text
//! 1  pod a is created
//! 2  pod b is created
//! 3  node-3 is added
//! 4  b is bound to node-2     <- the decision to explain
//! 5  a is bound to node-1
//! ```
//!
//! Before event 4, `node-1` and `node-3` are empty, and either would score higher than `node-2`. But a new pod is
//! attempted at once, so the most likely state lacks `node-3`. And `a` was ahead in the queue, so the state has it
//! on `node-1`, although its binding arrived later.
//!
//! # Invariants
//!
//! - A state contradicts no known order of events. Otherwise almost any decision could be reproduced, and a wrong
//!   configuration would go unnoticed.
//! - The list is limited, so it can lack the real state. A decision that no state reproduces is not proof of a
//!   difference.

use std::fmt;
use std::sync::Arc;

use schedscope_api::objects::{ObjectReference, Pod};
use schedscope_api::summary::counted;
use schedscope_api::{Duration, Kind, NamespacedName, Object, ObjectStore, Str, Time, Uid};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::input::Input;
use schedscope_scheduler::plugins::helper::volumes::claim_keys;
use schedscope_scheduler::plugins::volume_binding::SELECTED_NODE;
use schedscope_scheduler::trace::CycleOutcome;

use crate::pod_event::Decision;
use crate::timeline::{Attempt, Event, EventTimeline, Order};

/// How far one watch of the cluster's scheduler may lag behind another.
const MAX_WATCH_LAG: Duration = Duration::from_millis(250);
/// Maximum number of changes that a state may lack.
const MAX_CHANGES: usize = 256;
/// Number of bindings of unknown order, on each side of the decision, that may be reordered with it.
const MAX_REORDERED: usize = 12;
/// Maximum number of pods that a description names in one list.
const MAX_NAMED: usize = 3;

/// The events around a decision that the cluster's scheduler may or may not have accounted for.
pub struct Window<'a> {
    /// The UID of the decision's pod.
    pod: Uid,
    attempt: &'a Attempt,
    outcome: Outcome,
    /// The number of the event that revealed the decision.
    observed: u64,
    /// The number of the first event that is known to follow the decision.
    end: u64,
    /// The number of the last event that every state contains.
    start: u64,
    /// The changes before `observed`, other than bindings, oldest first.
    changes: Vec<&'a Event>,
    /// The bindings of other pods since the attempt became possible, oldest first.
    bindings: Vec<Binding<'a>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Outcome {
    Binding,
    Rejection,
    Preemption,
}

struct Binding<'a> {
    event: &'a Event,
    /// The number of the event that created the pod.
    created: u64,
    order: Order,
}

/// One state of a [`Window`].
#[derive(Clone, Copy, Debug)]
pub struct State {
    /// Number of changes that the scheduler had received.
    n_changes: usize,
    /// Bindings of unknown order with a lower event number than this are assumed to have preceded the decision.
    bound_before: u64,
    /// The event number of one binding that is assumed to be on the other side of the decision than `bound_before`
    /// implies.
    exception: Option<u64>,
}

impl<'a> Window<'a> {
    /// Collects the events around the decision for `pod` that the event with the number `observed` revealed.
    pub fn new(
        timeline: &'a EventTimeline,
        pod: &Pod,
        decision: &Decision,
        attempt: &'a Attempt,
        observed: u64,
        objects: &ObjectStore,
    ) -> Self {
        let outcome = match decision {
            Decision::Node(_) => Outcome::Binding,
            Decision::Unschedulable(_) => Outcome::Rejection,
        };
        Self::collect(timeline, pod, outcome, attempt, observed, objects)
    }

    /// Like [`Self::new`], for a cycle that selected victims.
    pub(crate) fn of_preemption(
        timeline: &'a EventTimeline,
        pod: &Pod,
        attempt: &'a Attempt,
        observed: u64,
        objects: &ObjectStore,
    ) -> Self {
        Self::collect(timeline, pod, Outcome::Preemption, attempt, observed, objects)
    }

    fn collect(
        timeline: &'a EventTimeline,
        pod: &Pod,
        outcome: Outcome,
        attempt: &'a Attempt,
        observed: u64,
        objects: &ObjectStore,
    ) -> Self {
        let mut changes = Vec::new();
        let mut bindings = Vec::new();
        let mut end = observed;

        for event in timeline.events_around(observed) {
            let is_after = event.number > attempt.after;
            if is_after && is_write_of_binding_cycle(event, pod, objects) {
                end = end.min(event.number);
            }

            if event.object.kind() == Kind::Pod && event.object.metadata().uid == *pod.uid() {
                continue;
            }
            // A scheduler reports a rejection before its next cycle, so rejections are observed in their order, and
            // it has the nominations of the earlier ones in memory.
            if (event.is_rejection && outcome != Outcome::Binding)
                || (event.is_for_preemption && outcome != Outcome::Preemption)
            {
                continue;
            }

            match &event.binding {
                Some(other) if is_after => {
                    // A pod that was created or failed after the decision was also attempted after it.
                    let order = if other.after > end { Order::Later } else { other.order(attempt) };
                    if order == Order::Later {
                        end = end.min(event.number);
                    }
                    bindings.push(Binding { event, created: other.created, order });
                }
                None if event.number < observed && (is_after || can_lag(event, attempt)) => {
                    changes.push(event)
                }
                _ => {}
            }
        }

        let dropped = changes.drain(..changes.len().saturating_sub(MAX_CHANGES)).next_back();
        let start = dropped.map_or(attempt.after, |event| event.number.max(attempt.after));
        Self { pod: pod.uid().clone(), attempt, outcome, observed, end, start, changes, bindings }
    }

    /// Returns at most `limit` states, most likely first.
    pub fn states(&self, limit: usize) -> Vec<State> {
        let orders = self.binding_orders();
        let mut ranked = Vec::new();
        for (i, n_changes) in self.change_counts(limit).into_iter().enumerate() {
            for (j, &(bound_before, exception)) in orders.iter().enumerate() {
                ranked.push(((i + 1) * (j + 1), State { n_changes, bound_before, exception }));
            }
        }
        ranked.sort_by_key(|(rank, _)| *rank);
        ranked.into_iter().take(limit).map(|(_, state)| state).collect()
    }

    /// Returns how many changes the scheduler may have received, most likely first.
    fn change_counts(&self, limit: usize) -> Vec<usize> {
        let count_before = |number| self.changes.partition_point(|event| event.number < number);
        let first = count_before(self.attempt.after);
        let last = count_before(self.end);
        if !self.attempt.is_first || self.outcome == Outcome::Preemption {
            // A retry follows the change that caused it. An early state would still have the victims of other pods.
            return (0..=last).rev().take(limit).collect();
        }
        // A new pod is attempted at once, unless the queue is long. Its binding may then wait for the rate limiter.
        let half = limit.div_ceil(2);
        let stride = (last - first).saturating_sub(half) / half + 1;
        let spread = (first + half..=last).rev().step_by(stride);
        (first..=last).take(half).chain(spread).chain((0..first).rev()).take(limit).collect()
    }

    /// Returns the values of [`State::bound_before`] and [`State::exception`], most likely first.
    fn binding_orders(&self) -> Vec<(u64, Option<u64>)> {
        let unknown = self.bindings.iter().filter(|binding| binding.order == Order::Unknown);
        let numbers = unknown.map(|binding| binding.event.number);
        let (mut before, after): (Vec<u64>, Vec<u64>) = numbers.partition(|number| *number < self.observed);
        before.reverse();

        let mut orders = vec![(self.observed, None)];
        for distance in 0..MAX_REORDERED {
            let earlier = before.get(distance).copied();
            let later = after.get(distance).copied();
            let boundaries = earlier.into_iter().chain(later.map(|number| number + 1));
            orders.extend(boundaries.map(|boundary| (boundary, None)));

            // For the nearest bindings, an exception is the same as a boundary.
            if distance > 0 {
                let exceptions = earlier.into_iter().chain(later);
                orders.extend(exceptions.map(|number| (self.observed, Some(number))));
            }
        }
        orders
    }

    /// Returns the events that `state` lacks although they were observed before the decision, oldest first, and
    /// the bindings that it has although they were observed after it.
    fn deviations(&self, state: State) -> (Vec<&'a Event>, Vec<&'a Event>) {
        let (received, unreceived) = self.changes.split_at(state.n_changes);
        // The decision was made between these two events.
        let from = received.last().map_or(self.start, |event| event.number.max(self.start));
        let to = unreceived.iter().map(|event| event.number).find(|number| *number > self.start);
        let to = to.map_or(self.end, |number| number.min(self.end));

        let mut lacking = unreceived.to_vec();
        let mut added = Vec::new();
        for Binding { event, created, order } in &self.bindings {
            let is_assumed = match order {
                Order::Earlier => true,
                Order::Later => false,
                Order::Unknown => {
                    *created < to
                        && (event.number < state.bound_before) != (state.exception == Some(event.number))
                }
            };
            match (is_assumed || event.number < from, event.number < self.observed) {
                (true, false) => added.push(*event),
                (false, true) => lacking.push(*event),
                (true, true) | (false, false) => {}
            }
        }

        lacking.sort_by_key(|event| event.number);
        (lacking, added)
    }

    /// Returns a scheduler in `state`. `observed` has every event before the one that revealed the decision.
    pub fn scheduler_in(&self, state: State, observed: &Scheduler, now: Time) -> Scheduler {
        let mut scheduler = observed.clone();
        let (lacking, added) = self.deviations(state);

        for event in lacking.into_iter().rev() {
            let current = scheduler.objects().get(event.object.kind(), &event.object.key());
            // An assumed pod stays on its node, even if its nomination had not been received.
            let is_assumed = matches!(
                (&current, &event.object),
                (Some(Object::Pod(current)), Object::Pod(pod)) if current.is_assigned() && !pod.is_assigned()
            );
            if !is_assumed {
                replace(&mut scheduler, current, event.old.clone(), now);
            }
        }

        for event in added {
            let current = scheduler.objects().get(Kind::Pod, &event.object.key());
            replace(&mut scheduler, current, Some(event.object.clone()), now);
        }

        self.assume_provisioning(&mut scheduler, now);
        scheduler.update_snapshot();
        scheduler
    }

    /// Puts the pods that wait for a volume on its node. They are assumed there, although no binding may ever show it.
    fn assume_provisioning(&self, scheduler: &mut Scheduler, now: Time) {
        let objects = scheduler.objects();
        let has_own_order = |pod: &Pod| {
            *pod.uid() == self.pod
                || self.bindings.iter().any(|binding| {
                    binding.order == Order::Later && binding.event.object.metadata().uid == *pod.uid()
                })
        };
        let waiting: Vec<Arc<Pod>> = objects
            .pods
            .unassigned()
            .values()
            .filter(|pod| awaits_provisioning(pod, objects) && !has_own_order(pod))
            .cloned()
            .collect();

        for pod in waiting {
            // Only the claim's node is feasible. A pod that no longer fits there is unschedulable instead.
            if let Some(CycleOutcome::Tried { node }) = scheduler.evaluate(&pod).map(|trace| trace.outcome) {
                let mut assumed = Pod::clone(&pod);
                assumed.spec.node_name = node;
                replace(scheduler, Some(Object::Pod(pod)), Some(assumed.into()), now);
            }
        }
    }

    /// Returns how `state` differs from the state in which the decision was observed.
    pub fn describe(&self, state: State) -> Deviations {
        let (lacking, added) = self.deviations(state);
        let (unbound, changes): (Vec<&Event>, Vec<&Event>) =
            lacking.into_iter().partition(|event| event.binding.is_some());
        let placement = |event: &Event| match &event.object {
            Object::Pod(pod) => Some((pod.key(), pod.spec.node_name.clone())),
            _ => None,
        };
        Deviations {
            assumed: added.into_iter().filter_map(placement).collect(),
            unbound: unbound.into_iter().filter_map(placement).collect(),
            first_change: changes.first().map(|event| Event::clone(event)),
            n_changes: changes.len(),
        }
    }
}

/// Returns whether a scheduler has selected a node for an unbound claim of the pod.
fn awaits_provisioning(pod: &Pod, objects: &ObjectStore) -> bool {
    claim_keys(pod).filter_map(|key| objects.persistent_volume_claims.get(&key)).any(|claim| {
        claim.spec.volume_name.is_empty() && claim.metadata.annotations.contains_key(SELECTED_NODE)
    })
}

/// Returns whether the scheduler may have attempted the pod without having received this earlier event.
fn can_lag(event: &Event, attempt: &Attempt) -> bool {
    // One watch delivers all pods in order, so the scheduler has every pod event up to the pod's creation.
    let is_delivered = event.object.kind() == Kind::Pod && event.number < attempt.created;
    !is_delivered && attempt.after_time.saturating_since(event.received) <= MAX_WATCH_LAG
}

/// Returns whether the binding cycle of `pod` caused the event, which therefore follows the decision.
fn is_write_of_binding_cycle(event: &Event, pod: &Pod, objects: &ObjectStore) -> bool {
    let is_own_claim = |key: &NamespacedName| {
        let is_generated = || {
            let claim = objects.get(Kind::PersistentVolumeClaim, key);
            claim.is_some_and(|it| it.metadata().controller().is_some_and(|owner| *owner.uid == **pod.uid()))
        };
        key.namespace == pod.metadata.namespace
            && (pod.claim_names().any(|name| name == &*key.name) || is_generated())
    };
    let waits_for_consumer = |class: &Str| {
        let class = objects.get(Kind::StorageClass, &NamespacedName::cluster(class.clone()));
        matches!(class, Some(Object::StorageClass(it)) if it.volume_binding_mode.as_deref() == Some("WaitForFirstConsumer"))
    };

    let is_reserved = |object: &Object| match object {
        Object::Pod(it) => it.uid() == pod.uid() && !it.status.nominated_node_name.is_empty(),
        Object::ResourceClaim(it) => it.status.reserved_for.iter().any(|user| user.uid == *pod.uid()),
        Object::PersistentVolumeClaim(it) => {
            it.metadata.annotations.contains_key(SELECTED_NODE) && is_own_claim(&object.key())
        }
        Object::PersistentVolume(it) => {
            it.spec.claim_ref.as_ref().is_some_and(|ObjectReference { namespace, name, .. }| {
                is_own_claim(&NamespacedName::new(namespace.clone(), name.clone()))
                    && waits_for_consumer(&it.spec.storage_class_name)
            })
        }
        _ => false,
    };

    is_reserved(&event.object) && event.old.as_ref().is_some_and(|old| !is_reserved(old))
}

/// Replaces one version of an object with another. `None` stands for an object that does not exist.
fn replace(scheduler: &mut Scheduler, current: Option<Object>, target: Option<Object>, now: Time) {
    match (current, target) {
        // No update can unbind a pod.
        (Some(old), Some(new)) if old.kind() != Kind::Pod => {
            scheduler.handle(now, Input::Updated { old, new })
        }
        (current, target) => {
            for input in current.map(Input::Deleted).into_iter().chain(target.map(Input::Added)) {
                scheduler.handle(now, input);
            }
        }
    }
}

/// How a state differs from the one in which the decision was observed.
#[derive(Clone, Debug)]
pub struct Deviations {
    /// The pods that were decided earlier and bound later, with their nodes.
    assumed: Vec<(NamespacedName, Str)>,
    /// The pods that were decided later and bound earlier, with their nodes.
    unbound: Vec<(NamespacedName, Str)>,
    /// The first of the changes that had not been received.
    first_change: Option<Event>,
    n_changes: usize,
}

impl Deviations {
    /// Returns whether the state is the observed one.
    pub fn is_empty(&self) -> bool {
        self.assumed.is_empty() && self.unbound.is_empty() && self.n_changes == 0
    }
}

impl fmt::Display for Deviations {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let list = |pods: &[(NamespacedName, Str)]| {
            let mut parts: Vec<String> =
                pods.iter().take(MAX_NAMED).map(|(pod, node)| format!("{pod} on {node}")).collect();
            if pods.len() > MAX_NAMED {
                parts.push(format!("{} more", pods.len() - MAX_NAMED));
            }
            parts.join(", ")
        };

        let mut parts = Vec::new();
        if !self.assumed.is_empty() {
            parts.push(format!("with {} (assumed, bound later)", list(&self.assumed)));
        }
        if !self.unbound.is_empty() {
            parts.push(format!("without {} (decided later, bound first)", list(&self.unbound)));
        }

        if let Some(Event { object, old, is_deletion, .. }) = &self.first_change {
            let starts_deletion = |old: &Object| {
                old.metadata().deletion_timestamp.is_none() && object.metadata().deletion_timestamp.is_some()
            };
            let verb = match (old, is_deletion) {
                (None, _) => "created",
                (Some(old), false) if !starts_deletion(old) => "updated",
                (Some(_), _) => "deleted",
            };
            let mut part = format!("before {} {} was {verb}", object.kind(), object.key());
            if self.n_changes > 1 {
                part += &format!(" (and {})", counted(self.n_changes - 1, "later change"));
            }
            parts.push(part);
        }

        if parts.is_empty() {
            f.write_str("on the observed state")
        } else {
            f.write_str(&parts.join(" and "))
        }
    }
}
