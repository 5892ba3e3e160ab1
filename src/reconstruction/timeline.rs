//! The recent watch events that can affect a decision, and what they reveal about the scheduling queue.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{Kind, Object, Str, Time, Uid};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::config::plugin_names::PRIORITY_SORT;
use schedscope_scheduler::framework::{PodResources, RequestOptions};
use schedscope_scheduler::input::Input;

use crate::pod_event::Decision;

const MAX_EVENTS: usize = 4_096;

/// How an event was received.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Delivery {
    /// In a list, which reveals neither the order nor the time of changes.
    List,
    /// In a watch, in the order in which the cluster's scheduler receives it too.
    Watch,
}

/// When the cluster's scheduler attempted one pod, relative to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    /// Before the other pod.
    Earlier,
    /// After the other pod.
    Later,
    /// Either is possible.
    Unknown,
}

/// What is known about the next attempt of the cluster's scheduler for a pending pod.
#[derive(Clone, Debug)]
pub struct Attempt {
    /// The number of the event that created the pod.
    pub created: u64,
    /// The number of the last event that is known to precede the attempt: the creation or the last failure.
    pub after: u64,
    /// When that event was received.
    pub after_time: Time,
    /// Whether the pod entered activeQ at its creation and has not failed since.
    pub is_first: bool,
    /// The node that preemption nominated. A binding cycle also nominates a node, but after the decision.
    pub nominated_node: Str,
    priority: i32,
    scheduler_name: Str,
}

impl Attempt {
    /// Returns the pod as the attempt evaluated it, given its last version before the outcome.
    pub fn evaluated_pod(&self, pod: &Arc<Pod>) -> Arc<Pod> {
        let mut pod = Arc::clone(pod);
        if pod.status.nominated_node_name != self.nominated_node {
            Arc::make_mut(&mut pod).status.nominated_node_name = self.nominated_node.clone();
        }
        pod
    }

    /// Returns when this attempt was made relative to `other`. activeQ sorts by priority, then by arrival.
    pub fn order(&self, other: &Self) -> Order {
        if !self.is_first || !other.is_first || self.scheduler_name != other.scheduler_name {
            Order::Unknown
        } else if self.created < other.created && self.priority >= other.priority {
            Order::Earlier
        } else if self.created > other.created && self.priority <= other.priority {
            Order::Later
        } else {
            Order::Unknown
        }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Event {
    /// The position among all inputs.
    pub number: u64,
    pub received: Time,
    /// The object after the change, or its last state if it was deleted.
    pub object: Object,
    /// The object before the change, unless it was created.
    pub old: Option<Object>,
    pub is_deletion: bool,
    /// The attempt that resulted in this event, if it is a binding for one of the profiles.
    pub binding: Option<Attempt>,
    /// Whether a scheduler wrote the event to report a rejection.
    pub is_rejection: bool,
    /// Whether only preemption reads what has changed.
    pub is_for_preemption: bool,
}

/// The watch events of a cluster, and the attempts that they imply. By default, only the recent ones are retained.
#[derive(Clone, Debug, Default)]
pub struct EventTimeline {
    events: VecDeque<Event>,
    pending: BTreeMap<Uid, Attempt>,
    next_number: u64,
    is_complete: bool,
}

impl EventTimeline {
    /// Creates a timeline that retains all events, including those that affect only preemption.
    pub(crate) fn complete() -> Self {
        Self { is_complete: true, ..Self::default() }
    }

    /// Returns the number that the next input gets.
    pub const fn next_number(&self) -> u64 {
        self.next_number
    }

    /// Iterates over the retained events near the one with this number, oldest first.
    pub(crate) fn events_around(&self, number: u64) -> impl Iterator<Item = &Event> {
        let position = self.events.partition_point(|event| event.number < number);
        self.events.range(position.saturating_sub(MAX_EVENTS)..self.events.len().min(position + MAX_EVENTS))
    }

    /// Returns the next attempt of each pending pod.
    pub const fn pending(&self) -> &BTreeMap<Uid, Attempt> {
        &self.pending
    }

    /// Records an input. `scheduler` provides the profiles.
    pub fn record(&mut self, input: &Input, delivery: Delivery, scheduler: &Scheduler, now: Time) {
        let (old, object, is_deletion) = match input {
            Input::Added(new) => (None, new, false),
            Input::Updated { old, new } => (Some(old), new, false),
            Input::Deleted(old) => (Some(old), old, true),
            _ => return,
        };

        let is_rejection = matches!(input, Input::Updated { old: Object::Pod(old), new: Object::Pod(new) }
            if matches!(Decision::between(old, new), Some(Decision::Unschedulable(_))));
        let mut event = Event {
            number: self.next_number,
            received: now,
            object: object.clone(),
            old: old.cloned(),
            is_deletion,
            binding: None,
            is_rejection,
            is_for_preemption: false,
        };
        self.next_number += 1;

        event.binding = self.update_pending(&event, delivery, scheduler);
        if delivery == Delivery::List {
            return;
        }

        event.is_for_preemption = !can_affect_decisions(&event, scheduler);
        if !event.is_for_preemption || (self.is_complete && can_affect_victims(&event)) {
            if self.events.len() == MAX_EVENTS && !self.is_complete {
                self.events.pop_front();
            }
            self.events.push_back(event);
        }
    }

    /// Updates the attempt of the event's pod. Returns the attempt if the event is its binding.
    fn update_pending(
        &mut self,
        event: &Event,
        delivery: Delivery,
        scheduler: &Scheduler,
    ) -> Option<Attempt> {
        let Object::Pod(pod) = &event.object else { return None };
        let old = match &event.old {
            Some(Object::Pod(old)) => Some(old),
            _ => None,
        };
        let removed = old.and_then(|old| self.pending.remove(old.uid()));
        // An update may also replace a pod by another one with its name.
        let is_same_pod = old.is_some_and(|old| old.uid() == pod.uid());
        let previous = if is_same_pod { removed } else { None };

        if event.is_deletion || pod.is_terminal() {
            return None;
        }
        if pod.is_assigned() {
            return previous;
        }

        let profile = scheduler.profiles().find(|profile| profile.profile_name == pod.spec.scheduler_name)?;
        let next = |created, is_first| Attempt {
            created,
            after: event.number,
            after_time: event.received,
            is_first,
            nominated_node: pod.status.nominated_node_name.clone(),
            priority: pod.priority(),
            scheduler_name: pod.spec.scheduler_name.clone(),
        };

        let attempt = match previous {
            Some(mut previous)
                if !event.is_rejection && old.is_some_and(|old| failure(old) == failure(pod)) =>
            {
                // A preemptor of higher priority clears the nomination.
                if pod.status.nominated_node_name.is_empty() {
                    previous.nominated_node = Str::default();
                }
                previous
            }
            Some(previous) => next(previous.created, false),
            None => {
                let is_sorted = profile.plugins.queue_sort.iter().all(|it| it.name() == PRIORITY_SORT);
                // PreEnqueue plugins can hold back a pod with any of these.
                let can_be_gated = !pod.spec.scheduling_gates.is_empty()
                    || !pod.spec.resource_claims.is_empty()
                    || pod.pod_group_name().is_some();
                next(event.number, delivery == Delivery::Watch && is_sorted && !can_be_gated)
            }
        };

        self.pending.insert(pod.uid().clone(), attempt);
        None
    }
}

fn failure(pod: &Pod) -> Option<(&str, &str)> {
    pod.condition("PodScheduled").map(|condition| (&*condition.reason, &*condition.message))
}

/// Returns whether an update changes the order in which preemption selects victims.
fn can_affect_victims(event: &Event) -> bool {
    match (&event.old, &event.object) {
        (Some(Object::Pod(old)), Object::Pod(new)) => old.status.start_time != new.status.start_time,
        (_, object) => object.kind() == Kind::PodDisruptionBudget,
    }
}

/// Returns whether an event changes anything that a scheduling cycle of another pod reads.
fn can_affect_decisions(event: &Event, scheduler: &Scheduler) -> bool {
    let occupies_node =
        |pod: &Pod| !pod.is_terminal() && (pod.is_assigned() || !pod.status.nominated_node_name.is_empty());
    let old = if event.is_deletion { None } else { event.old.as_ref() };

    match (old, &event.object) {
        (None, Object::Pod(pod)) => occupies_node(pod),
        (None, _) => true,
        (Some(Object::Pod(old)), Object::Pod(new)) if old.is_assigned() => {
            let options = RequestOptions::from_gates(scheduler.gates());
            let requests = |pod| PodResources::with_options(pod, options).requests;
            old.is_terminal() != new.is_terminal()
                || old.is_terminating() != new.is_terminating()
                || old.metadata.labels != new.metadata.labels
                || requests(old) != requests(new)
        }
        (Some(Object::Pod(old)), Object::Pod(new)) => {
            new.is_assigned() || old.status.nominated_node_name != new.status.nominated_node_name
        }
        (Some(Object::Node(old)), Object::Node(new)) => {
            old.spec != new.spec
                || old.metadata.labels != new.metadata.labels
                || old.status.allocatable != new.status.allocatable
                || old.status.images != new.status.images
                || old.status.declared_features != new.status.declared_features
        }
        // These are updated with every pod. Plugins read only their selectors, or read them only for preemption.
        (Some(_), object) => !matches!(
            object.kind(),
            Kind::ReplicaSet
                | Kind::ReplicationController
                | Kind::StatefulSet
                | Kind::PodDisruptionBudget
                | Kind::ResourceQuota
        ),
    }
}
