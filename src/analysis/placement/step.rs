//! Finds the binding or the deletion since which a goal is unmet.
//!
//! The history of the current replicas is reversed, one step at a time, until they meet the goal. Take three
//! zones and a `maxSkew` of 1:
//!
//! ```text
//! 2/2/2   c1 is evicted   2/2/1   its replacement is bound to a   3/2/1   a1 is deleted   2/2/1   c2 is deleted   2/2/0
//! ```
//!
//! The step is the deletion of c2, because the state before it is the last one that met the goal. Without the two
//! deletions, it would be the binding. A binding after that state takes precedence if it could have repaired the placement
//! and did not: a drain first deletes pods, but the skew stays only because their replacements avoid the node.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::objects::{Node, Pod};
use schedscope_api::{Duration, ObjectStore, Str, Time, Uid};
use schedscope_reconstruction::{PodEvent, PodEventKind, PodHistory};

use super::goal::Goal;

/// How long before its replacement is created a pod can have begun to terminate. A controller reacts at once.
const MAX_REPLACEMENT_DELAY: Duration = Duration::from_secs(10);
/// How far apart two reports of one moment can be.
const MAX_SKEW: Duration = Duration::from_secs(2);

/// A binding or a deletion of a replica.
#[derive(Clone, Debug)]
pub(crate) struct Step {
    pub event: PodEvent,
    /// The nodes of the replicas that the goal counted after it.
    pub nodes: Vec<Arc<Node>>,
    pub kind: StepKind,
}

#[derive(Clone, Debug)]
pub(crate) enum StepKind {
    Binding {
        /// The domains that would have been better.
        targets: BTreeSet<Str>,
        /// The departure of the replica that the pod replaced, if that was in one of those domains.
        replaced: Option<PodEvent>,
    },
    Departure {
        /// Whether a newer revision existed.
        is_of_old_revision: bool,
        /// The last earlier binding of a replica to a domain that now has too many replicas.
        last_binding: Option<PodEvent>,
    },
}

/// The bindings and departures of the replicas of one workload.
pub(super) struct Walk<'a> {
    goal: &'a Goal,
    histories: &'a [PodHistory],
    /// Oldest first.
    moves: Vec<Move<'a>>,
    /// The node of each replica of today.
    present: BTreeMap<Uid, Arc<Node>>,
    /// The domains that have too many of them.
    crowded: BTreeSet<Str>,
    /// The domains that should have more.
    short: BTreeSet<Str>,
}

struct Move<'a> {
    event: &'a PodEvent,
    node: Arc<Node>,
    is_arrival: bool,
}

impl<'a> Walk<'a> {
    /// `replicas` are those of today in `objects`, and `has_happened` selects the events up to then.
    pub fn new(
        goal: &'a Goal,
        replicas: &[Arc<Pod>],
        objects: &ObjectStore,
        histories: &'a [PodHistory],
        has_happened: impl Fn(&PodEvent) -> bool,
    ) -> Self {
        let node_of = |pod: &Pod| objects.node(&pod.spec.node_name).cloned();
        let present: BTreeMap<Uid, Arc<Node>> =
            replicas.iter().filter_map(|pod| Some((pod.uid().clone(), node_of(pod)?))).collect();

        let mut moves = Vec::new();
        for history in
            histories.iter().filter(|it| present.contains_key(it.pod.uid()) || goal.counts(&it.pod))
        {
            let Some(node) = node_of(&history.pod) else { continue };
            let arrival = history.find(&PodEventKind::Bound).map(|event| (event, true));
            let events = arrival.into_iter().chain(departure(history).map(|event| (event, false)));

            let happened = events.filter(|(event, _)| has_happened(event));
            moves.extend(happened.map(|(event, is_arrival)| Move {
                event,
                node: Arc::clone(&node),
                is_arrival,
            }));
        }

        // The clock of a simulation stands still for many steps.
        let version = |it: &Move<'_>| it.event.pod.metadata.resource_version.parse::<u64>().ok();
        moves.sort_by_key(|it| (it.event.at, version(it)));

        let nodes = Vec::from_iter(present.values().cloned());
        let crowded = goal.misplaced(&nodes).into_keys().collect();
        Self { goal, histories, moves, present, crowded, short: goal.targets(&nodes) }
    }

    /// Returns the step, or `None` if the goal is unmet for longer than the history lasts, and no binding made it worse.
    pub fn step(&self) -> Option<Step> {
        let mut replicas = self.present.clone();
        let mut binding = None;
        let mut departure = None;

        for (position, step) in self.moves.iter().enumerate().rev() {
            let uid = step.event.pod.uid();
            let after = Vec::from_iter(replicas.values().cloned());
            let is_undone = if step.is_arrival {
                replicas.remove(uid).is_some()
            } else {
                replicas.insert(uid.clone(), Arc::clone(&step.node)).is_none()
            };
            if !is_undone {
                continue;
            }

            let before = Vec::from_iter(replicas.values().cloned());
            let n_misplaced = self.goal.n_misplaced(&before);
            if step.is_arrival {
                binding = self.missed_binding(step, &replicas, after).or(binding);
            } else if departure.is_none() || self.goal.n_misplaced(&after) > n_misplaced {
                departure = Some((position, after));
            }

            if n_misplaced == 0 {
                return binding
                    .or_else(|| departure.map(|(position, after)| self.departure_step(position, after)));
            }
        }
        binding
    }

    /// Returns the binding of a current replica if it went to none of the best domains at the time, both with and
    /// without the replicas that have been deleted since. `before` has the nodes of the replicas before the binding.
    fn missed_binding(
        &self,
        step: &Move<'_>,
        before: &BTreeMap<Uid, Arc<Node>>,
        after: Vec<Arc<Node>>,
    ) -> Option<Step> {
        if !self.is_misplaced_today(step) {
            return None;
        }

        let survivors = before.iter().filter(|(uid, _)| self.present.contains_key(*uid));
        let of_survivors = self.goal.targets(&Vec::from_iter(survivors.map(|(_, node)| Arc::clone(node))));
        let of_all = self.goal.targets(&Vec::from_iter(before.values().cloned()));
        if [&of_all, &of_survivors].iter().any(|it| it.is_empty() || self.goal.is_in(&step.node, it)) {
            return None;
        }

        // Of the domains that would have been better, those that are still short explain the state of today.
        let narrowed =
            |all: BTreeSet<Str>, some: &BTreeSet<Str>| if all.is_disjoint(some) { all } else { &all & some };
        let targets = narrowed(narrowed(of_all, &of_survivors), &self.short);
        let replaced = self.replaced_by(step.event, &targets).cloned();
        Some(Step { event: step.event.clone(), nodes: after, kind: StepKind::Binding { targets, replaced } })
    }

    fn is_misplaced_today(&self, step: &Move<'_>) -> bool {
        self.present.contains_key(step.event.pod.uid()) && self.goal.is_in(&step.node, &self.crowded)
    }

    fn replaced_by(&self, binding: &PodEvent, targets: &BTreeSet<Str>) -> Option<&'a PodEvent> {
        let pod = &binding.pod;
        let created = self.histories.iter().find(|it| it.pod.uid() == pod.uid()).and_then(first_seen)?;

        // A StatefulSet waits until the name is free.
        let is_replaced = |gone: &PodEvent| {
            let is_recent = created.saturating_since(gone.at) <= MAX_REPLACEMENT_DELAY;
            gone.at.saturating_since(created) <= MAX_SKEW
                && (gone.pod.metadata.name == pod.metadata.name
                    || is_recent && has_same_revision(&gone.pod, pod))
        };
        let mut departures =
            self.moves.iter().filter(|it| !it.is_arrival && self.goal.is_in(&it.node, targets));
        departures.rfind(|it| is_replaced(it.event)).map(|it| it.event)
    }

    fn departure_step(&self, position: usize, nodes: Vec<Arc<Node>>) -> Step {
        let event = self.moves[position].event;

        // With a maxSurge of 0, the first pod of a new revision follows the first deletion.
        let is_successor = |other: &&PodHistory| !has_same_revision(&other.pod, &event.pod);
        let mut successors =
            self.histories.iter().filter(is_successor).filter(|it| self.present.contains_key(it.pod.uid()));
        let is_of_old_revision =
            successors.any(|it| first_seen(it).is_some_and(|at| at.saturating_since(event.at) <= MAX_SKEW));

        let mut earlier = self.moves[..position].iter().filter(|it| it.is_arrival);
        let last_binding = earlier.rfind(|it| self.is_misplaced_today(it)).map(|it| it.event.clone());
        Step { event: event.clone(), nodes, kind: StepKind::Departure { is_of_old_revision, last_binding } }
    }
}

impl Step {
    /// Returns the binding whose scheduling cycle shows the most about the step.
    pub fn binding(&self) -> Option<&PodEvent> {
        match &self.kind {
            StepKind::Binding { .. } => Some(&self.event),
            StepKind::Departure { last_binding, .. } => last_binding.as_ref(),
        }
    }
}

/// Returns the event from which a bound pod no longer counts for a rule.
fn departure(history: &PodHistory) -> Option<&PodEvent> {
    let leaves = |event: &&PodEvent| {
        event.is_end() || matches!(event.kind, PodEventKind::Preempted | PodEventKind::Terminating)
    };
    history.events.iter().find(leaves)
}

fn first_seen(history: &PodHistory) -> Option<Time> {
    history.events.first().map(|event| event.at)
}

/// Returns whether two replicas are from one template.
pub(super) fn has_same_revision(a: &Pod, b: &Pod) -> bool {
    let revision = |pod: &Pod| {
        let controller = pod.metadata.controller().map(|owner| owner.name.clone());
        (controller, pod.metadata.labels.get("controller-revision-hash").cloned())
    };
    revision(a) == revision(b)
}
