//! Finds the nomination to which an eviction belongs.
//!
//! A victim's condition does not name its preemptor. Evictions run concurrently with scheduling cycles, so they are
//! observed before or after the nomination, and several pods can be nominated to one node. A dry run cannot tell
//! them apart, because the order of equal pods is not observable. The scheduler's Event can, but a tenant may have
//! written it.
//!
//! The attribution starts with the nominations to the victim's node, and removes those that are impossible by
//! priority or by time. Three preferences then narrow the rest: that an Event names the pod, that the pod was not
//! just waiting for earlier victims, and that both writes have the same time, as in a simulation.
//!
//! # Example
//!
//! `p` is nominated to a node, and its victim `v` begins to terminate. Twenty seconds later, `q` is nominated to
//! the same node and `w` is evicted. Both pods have a higher priority than `w`, and there is no Event. A pod does
//! not preempt again while its victim terminates, so `w` is attributed to `q`.
//!
//! # Invariants
//!
//! - A preference that would leave no nomination is skipped.
//! - An Event only selects among the nominations that the watch allows, so a forged one cannot name an unrelated
//!   pod.
//! - If several pods remain, all are reported. None is selected by a guess.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::fact::{PodReference, PreemptedEvent};
use schedscope_api::objects::Pod;
use schedscope_api::{Duration, Str};
use schedscope_scheduler::config::v1::DEFAULT_SCHEDULER_NAME;
use schedscope_scheduler::{Scheduler, deferred_resize};

use crate::pod_event::{PodEvent, PodEventKind};
use crate::reconstruction::Reconstruction;
use crate::timeline::Attempt;

/// How long a scheduler's write may wait for its rate limiter.
pub(crate) const MAX_WRITE_DELAY: Duration = Duration::from_secs(10);
/// The time without any write after which a scheduler is taken to have none outstanding.
const PAUSE: Duration = Duration::from_secs(1);

/// The pod for which a victim was preempted.
#[derive(Clone, Debug, Default)]
pub struct Preemptor {
    /// The pods of higher priority whose nomination fits the eviction, in the order of their nominations, and then those
    /// that needed room for a resize on the node. May be empty.
    pub pods: Vec<Arc<Pod>>,
    /// Whether Events name all of `pods`. A pod can be selected as a victim again before it has terminated.
    pub is_named_by_events: bool,
    /// The cycle in which one of `pods` selected the victim, unless it is unknown which did. It may not be reproduced.
    pub preemption: Option<Reconstruction>,
}

impl Preemptor {
    /// Returns whether each of [`Self::pods`] has selected the victim. Otherwise, one of them may have.
    pub const fn is_known(&self) -> bool {
        self.is_named_by_events || self.preemption.is_some()
    }

    /// Returns whether a dry run yields the preemption.
    pub fn is_reproduced(&self) -> bool {
        self.preemption.as_ref().is_some_and(|preemption| preemption.verdict.is_possible())
    }
}

/// Returns the pods on a victim's node that may preempt it for their resize. They are never nominated.
pub(crate) fn resizing_preemptors(state: &Scheduler, victim: &Pod) -> Vec<Arc<Pod>> {
    let may_preempt = |pod: &&Arc<Pod>| {
        let Some(trace) = deferred_resize::evaluate(state, pod) else { return false };
        // Once the first victim terminates, a dry run no longer selects the others.
        let is_waiting = trace.post_filter.is_some()
            && trace.preemption().is_none()
            && pod.spec.preemption_policy.as_deref() != Some("Never");
        is_waiting || trace.victims().next().is_some()
    };

    let on_node = state.objects().pods.on_node(&victim.spec.node_name).into_iter();
    on_node.filter(|pod| pod.priority() > victim.priority()).filter(may_preempt).cloned().collect()
}

/// Returns the Event that names the preemptor of a victim.
pub(crate) fn preempted_event(victim: &Pod, preemptor: &Pod) -> PreemptedEvent {
    PreemptedEvent {
        victim: PodReference::from(victim),
        node: victim.spec.node_name.clone(),
        preemptor: preemptor.uid().clone(),
    }
}

/// An event of a pod, with its place among the watch events.
#[derive(Debug)]
pub(crate) struct Entry {
    /// The number of the watch event in the timeline.
    pub number: u64,
    pub event: PodEvent,
    /// The pod's attempt before the event, or after it for a pod that is new.
    pub attempt: Option<Attempt>,
}

impl Entry {
    /// Returns the nominated node of a pod that is still pending after the event.
    fn reserved_node(&self) -> Option<&Str> {
        let pod = &self.event.pod;
        (!self.event.is_end() && !pod.is_assigned()).then_some(&pod.status.nominated_node_name)
    }

    /// Returns the node for which the event shows a preemption.
    pub fn nominated_node(&self) -> Option<&Str> {
        let pod = &self.event.pod;
        match &self.event.kind {
            PodEventKind::Rejected { nominated, .. } => nominated.as_ref(),
            PodEventKind::Listed if !pod.is_assigned() => {
                Some(&pod.status.nominated_node_name).filter(|node| !node.is_empty())
            }
            _ => None,
        }
    }

    /// Returns whether the event is a binding for which default-scheduler had a choice of nodes.
    pub fn is_scored_binding(&self) -> bool {
        let PodEvent { pod, kind, is_derived, .. } = &self.event;
        let is_pinned = pod.metadata.controller().is_some_and(|owner| owner.kind == "DaemonSet")
            || self.attempt.as_ref().is_some_and(|attempt| !attempt.nominated_node.is_empty());

        *kind == PodEventKind::Bound
            && *pod.spec.scheduler_name == *DEFAULT_SCHEDULER_NAME
            && !is_derived
            && !is_pinned
    }

    fn is_write_of_scheduler(&self) -> bool {
        match self.event.kind {
            PodEventKind::Bound
            | PodEventKind::Rejected { .. }
            | PodEventKind::SchedulerError(_)
            | PodEventKind::Preempted => true,
            PodEventKind::Terminating => self.event.pod.is_preempted(),
            _ => false,
        }
    }
}

/// The nominations that can have caused one eviction.
#[derive(Clone, Debug, Default)]
pub(crate) struct Attribution {
    /// Their positions in the entries, oldest first.
    pub nominations: Vec<usize>,
    /// Their pods, each once.
    pub pods: Vec<Arc<Pod>>,
    pub is_named_by_events: bool,
}

impl Attribution {
    /// Returns whether only one of several pods is the preemptor.
    pub const fn is_ambiguous(&self) -> bool {
        !self.is_named_by_events && self.pods.len() > 1
    }
}

/// Returns the attribution of each eviction, by its position in `entries`.
pub(crate) fn attribute(entries: &[Entry], events: BTreeSet<PreemptedEvent>) -> BTreeMap<usize, Attribution> {
    let evidence = Evidence::new(entries, events);
    let victims = evidence.victims.values().flatten();
    victims.map(|&victim| (victim, evidence.attribution(victim))).collect()
}

/// Indexes over the entries. Every `usize` is a position in them.
#[derive(Default)]
struct Evidence<'a> {
    entries: &'a [Entry],
    events: BTreeSet<PreemptedEvent>,
    /// By node.
    nominations: BTreeMap<&'a Str, Vec<usize>>,
    /// By node.
    victims: BTreeMap<&'a Str, Vec<usize>>,
    /// By UID.
    of_pod: BTreeMap<&'a Str, Vec<usize>>,
    /// For each entry, the first write since the last [`PAUSE`].
    burst_starts: Vec<usize>,
}

impl<'a> Evidence<'a> {
    fn new(entries: &'a [Entry], events: BTreeSet<PreemptedEvent>) -> Self {
        let mut evidence = Self { entries, events, ..Self::default() };
        let mut last_write = 0;
        let mut burst_start = 0;

        for (position, entry) in entries.iter().enumerate() {
            let PodEvent { pod, kind, .. } = &entry.event;
            evidence.of_pod.entry(pod.uid()).or_default().push(position);
            if let Some(node) = entry.nominated_node() {
                evidence.nominations.entry(node).or_default().push(position);
            }
            if *kind == PodEventKind::Preempted {
                evidence.victims.entry(&pod.spec.node_name).or_default().push(position);
            }

            if entry.is_write_of_scheduler() {
                if entry.event.distance_to(&entries[last_write].event) >= PAUSE {
                    burst_start = position;
                }
                last_write = position;
            }
            evidence.burst_starts.push(burst_start);
        }
        evidence
    }

    fn event(&self, position: usize) -> &'a PodEvent {
        &self.entries[position].event
    }

    /// Returns the entries of the same pod between two positions.
    fn changes_between(&self, first: usize, end: usize) -> impl Iterator<Item = &Entry> {
        let own = self.of_pod.get(self.event(first).pod.uid()).into_iter().flatten();
        own.filter(move |position| (first + 1..end).contains(position))
            .map(|position| &self.entries[*position])
    }

    fn attribution(&self, victim: usize) -> Attribution {
        let eviction = self.event(victim);
        let mut nominations = self.nominations.get(&eviction.pod.spec.node_name).cloned().unwrap_or_default();
        nominations.retain(|&nomination| self.is_consistent(nomination, victim));

        let is_named_by_events = prefer(&mut nominations, |nomination| self.is_named(nomination, victim));
        let earliest = self.earliest_selection(victim);
        prefer(&mut nominations, |nomination| !self.is_waiting(nomination, victim, earliest));
        // Only a simulation writes both at one time.
        prefer(&mut nominations, |nomination| {
            !is_named_by_events && self.event(nomination).received == eviction.received
        });

        let mut seen = BTreeSet::new();
        let pods = nominations.iter().map(|nomination| &self.event(*nomination).pod);
        let pods = pods.filter(|pod| seen.insert(pod.uid())).cloned().collect();
        Attribution { nominations, pods, is_named_by_events }
    }

    /// Returns whether the changes of the two pods allow that one has evicted the other.
    fn is_consistent(&self, nomination: usize, victim: usize) -> bool {
        let entry = &self.entries[nomination];
        let eviction = &self.entries[victim];
        if entry.event.pod.priority() <= eviction.event.pod.priority() {
            return false;
        }

        let is_near = entry.event.distance_to(&eviction.event) <= MAX_WRITE_DELAY;
        if victim < nomination {
            return is_near && entry.attempt.as_ref().is_none_or(|attempt| attempt.after < eviction.number);
        }

        // An eviction can be written late, but not after the preemptor has taken its place on the node.
        let end = self
            .changes_between(nomination, victim)
            .find(|later| later.reserved_node() != entry.reserved_node());
        end.is_none_or(|end| is_near && end.event.pod.spec.node_name != eviction.event.pod.spec.node_name)
    }

    fn is_named(&self, nomination: usize, victim: usize) -> bool {
        self.events.contains(&preempted_event(&self.event(victim).pod, &self.event(nomination).pod))
    }

    /// Returns the first entry after which the scheduler can have selected this victim. Its write can be late, and later
    /// still while the scheduler has a backlog of writes.
    fn earliest_selection(&self, victim: usize) -> usize {
        let eviction = self.event(victim);
        let is_near = |position: &usize| self.event(*position).distance_to(eviction) <= MAX_WRITE_DELAY;
        let first_near = (0..victim).rev().take_while(is_near).last().unwrap_or(victim);
        first_near.min(self.burst_starts[victim])
    }

    /// Returns whether the nominated pod can be ruled out as the preemptor of `victim`: ever since `earliest`, it has
    /// been without its nomination, or has waited for an earlier victim to terminate.
    fn is_waiting(&self, nomination: usize, victim: usize, earliest: usize) -> bool {
        if nomination >= earliest {
            return false;
        }

        let entry = &self.entries[nomination];
        if self
            .changes_between(nomination, earliest)
            .any(|later| later.reserved_node() != entry.reserved_node())
        {
            return true;
        }

        // A pod does not preempt again while a victim of lower priority terminates on its nominated node.
        let on_node = self.victims.get(&self.event(victim).pod.spec.node_name).into_iter().flatten();
        on_node.take_while(|earlier| **earlier < earliest).any(|&earlier| {
            self.event(earlier).pod.priority() < entry.event.pod.priority()
                && !self.changes_between(earlier, victim).any(|later| later.event.is_end())
        })
    }
}

/// Keeps only the preferred positions if there are any, and returns whether there are.
fn prefer(positions: &mut Vec<usize>, is_preferred: impl Fn(usize) -> bool) -> bool {
    let has_preferred = positions.iter().any(|position| is_preferred(*position));
    if has_preferred {
        positions.retain(|position| is_preferred(*position));
    }
    has_preferred
}
