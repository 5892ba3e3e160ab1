//! An uninterrupted run of watch events: the state before each, and which evictions belong to which nomination.
//!
//! A victim's condition does not name its preemptor. Evictions run concurrently with scheduling cycles, so they are
//! observed before or after the nomination, and several pods can be nominated to one node.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{Duration, Object, Str, Time, Uid};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::input::Input;

use crate::pod_event::{PodEvent, PodEventKind};
use crate::preemption::Evictions;
use crate::reconstruction::{MissingInput, Observed, Reconstruction};
use crate::states::Window;
use crate::timeline::{Attempt, Delivery, EventTimeline};

/// How long a scheduler's write may wait for its rate limiter.
pub(crate) const MAX_WRITE_DELAY: Duration = Duration::from_secs(10);
/// Maximum number of earlier preemptions on the same node that are reconstructed to exclude their victims.
const MAX_COMPETING: usize = 6;

/// The pod for which a victim was preempted.
#[derive(Clone, Debug)]
pub enum Preemptor {
    /// This preemption has the victim. It may not be reproduced, if no other can have it.
    Known(Box<Reconstruction>),
    /// These pods of higher priority were nominated to the victim's node, and no dry run selects the victim. May be
    /// empty.
    OneOf(Vec<Arc<Pod>>),
}

#[derive(Debug)]
struct Entry {
    /// The number of the watch event in the timeline.
    number: u64,
    event: PodEvent,
    /// The pod's attempt before the event, or after it for a pod that is new.
    attempt: Option<Attempt>,
    /// The position of the pod's next entry that ends or changes its nomination, if there is one.
    nomination_end: Option<usize>,
}

impl Entry {
    /// Returns the nominated node of a pod that is still pending after the event.
    fn reserved_node(&self) -> Option<&Str> {
        let pod = &self.event.pod;
        (!self.event.is_end() && !pod.is_assigned()).then_some(&pod.status.nominated_node_name)
    }

    /// Returns the node for which the event shows a preemption.
    fn nominated_node(&self) -> Option<&Str> {
        let pod = &self.event.pod;
        match &self.event.kind {
            PodEventKind::Rejected { nominated, .. } => nominated.as_ref(),
            PodEventKind::Listed if !pod.is_assigned() => {
                Some(&pod.status.nominated_node_name).filter(|node| !node.is_empty())
            }
            _ => None,
        }
    }
}

/// A nomination and an eviction that may belong to the same preemption, as positions in a period's entries.
#[derive(Clone, Copy)]
struct Pairing {
    nomination: usize,
    victim: usize,
}

pub(crate) struct Period {
    timeline: EventTimeline,
    entries: Vec<Entry>,
    /// The watch events, of which the first has the number `first_number`.
    inputs: Vec<(Time, Input)>,
    first_number: u64,
    /// The states that have been computed, by the number of inputs that they contain.
    states: BTreeMap<usize, Scheduler>,
    /// The nominations that have been reconstructed, by entry. Each victim on a node requires all of them.
    nominations: BTreeMap<usize, Option<Reconstruction>>,
}

impl Period {
    pub fn new(initial: Scheduler, start: Time, mut inputs: Vec<(Time, Input)>) -> Self {
        inputs.retain(|(_, input)| {
            matches!(input, Input::Added(_) | Input::Updated { .. } | Input::Deleted(_))
        });

        let mut timeline = EventTimeline::complete();
        let mut entries = Vec::new();
        let mut record = |at: Time, input: &Input, delivery: Delivery| {
            let number = timeline.next_number();
            let events = PodEvent::of_input(at, input);
            let attempt_in =
                |timeline: &EventTimeline| timeline.pending().get(events.last()?.pod.uid()).cloned();
            let before = attempt_in(&timeline);
            timeline.record(input, delivery, &initial, at);
            let attempt = before.or_else(|| attempt_in(&timeline));
            for event in events {
                entries.push(Entry { number, event, attempt: attempt.clone(), nomination_end: None });
            }
        };

        let pending = initial.objects().pods.unassigned();
        for pod in pending.values() {
            record(start, &Input::Added(Object::Pod(Arc::clone(pod))), Delivery::List);
        }

        // A session starts without objects, and receives those of its lists at one time.
        let list_time = if initial.objects().is_empty() { inputs.first().map(|(at, _)| *at) } else { None };
        for (at, input) in &inputs {
            let is_listed = list_time == Some(*at) && matches!(input, Input::Added(_));
            record(*at, input, if is_listed { Delivery::List } else { Delivery::Watch });
        }

        set_nomination_ends(&mut entries);
        let first_number = pending.len() as u64;
        let states = BTreeMap::from([(0, initial)]);
        Self { timeline, entries, inputs, first_number, states, nominations: BTreeMap::new() }
    }

    /// Reconstructs the decision that an event reveals.
    pub fn reconstruct(&mut self, event: &PodEvent) -> Result<Reconstruction, MissingInput> {
        if !self.states.values().any(|state| state.has_profile(&event.pod.spec.scheduler_name)) {
            return Err(MissingInput::Profile);
        }
        let position = self.position(event).ok_or(MissingInput::State)?;
        self.reconstruct_entry(position).ok_or(MissingInput::PendingPod)
    }

    /// Reconstructs the nominations of a pod, and its later preemptions that only their victims reveal.
    pub fn preemptions_by(&mut self, uid: &Uid) -> Vec<(Str, Reconstruction)> {
        let is_own = |entry: &Entry| entry.event.pod.uid() == uid && entry.nominated_node().is_some();
        let nominations: Vec<usize> =
            (0..self.entries.len()).filter(|position| is_own(&self.entries[*position])).collect();

        let mut found = Vec::new();
        for &nomination in &nominations {
            if let Some(node) = self.entries[nomination].nominated_node().cloned()
                && let Some(preemption) = self.reconstruct_entry(nomination)
            {
                found.push((node, preemption));
            }
        }

        let victims: Vec<PodEvent> = (0..self.entries.len())
            .filter(|&victim| {
                nominations
                    .iter()
                    .any(|&nomination| self.can_be_one_preemption(Pairing { nomination, victim }))
            })
            .map(|victim| self.entries[victim].event.clone())
            .collect();
        for victim in &victims {
            let mut explained = found.iter().flat_map(|(_, preemption)| &preemption.victims);
            if explained.any(|other| other.pod.uid() == victim.pod.uid()) {
                continue;
            }
            if let Preemptor::Known(preemption) = self.preemptor(victim)
                && preemption.pod().uid() == uid
            {
                found.push((victim.pod.spec.node_name.clone(), *preemption));
            }
        }
        found
    }

    /// Finds the preemption that has the pod of `event` as a victim.
    pub fn preemptor(&mut self, event: &PodEvent) -> Preemptor {
        let Some(victim) = self.position(event) else {
            // The eviction was in the gap before this period, so only the nominations that outlasted it are known.
            let candidates = self.entries.iter().take_while(|it| it.event.at <= event.at).filter(|it| {
                it.nominated_node() == Some(&event.pod.spec.node_name)
                    && it.event.pod.priority() > event.pod.priority()
            });
            return Preemptor::OneOf(candidates.map(|it| Arc::clone(&it.event.pod)).collect());
        };

        let nominations = self.nominations_for(victim);
        let has_victim =
            |it: &Reconstruction| it.victims.iter().any(|victim| victim.pod.uid() == event.pod.uid());
        let mut unconfirmed = None;
        // A pod that preempts again on its nominated node keeps its status, so that only the victim shows the cycle.
        for is_repeated in [false, true] {
            for &nomination in &nominations {
                let found = if is_repeated {
                    self.reconstruct_repeated(Pairing { nomination, victim })
                } else {
                    self.reconstruct_entry(nomination)
                };
                match found.filter(has_victim) {
                    Some(found) if found.verdict.is_possible() => return Preemptor::Known(Box::new(found)),
                    found => unconfirmed = unconfirmed.or(found),
                }
            }
        }

        let mut pods: Vec<_> =
            nominations.iter().map(|it| Arc::clone(&self.entries[*it].event.pod)).collect();
        pods.sort_by(|a, b| a.uid().cmp(b.uid()));
        pods.dedup_by(|a, b| a.uid() == b.uid());
        match unconfirmed {
            Some(only) if pods.len() == 1 => Preemptor::Known(Box::new(only)),
            _ => Preemptor::OneOf(pods),
        }
    }

    fn position(&self, event: &PodEvent) -> Option<usize> {
        self.entries.iter().rposition(|Entry { event: other, .. }| {
            other.at == event.at && other.kind == event.kind && other.pod.uid() == event.pod.uid()
        })
    }

    /// Reconstructs the decision of an entry. A victim of several preemptions belongs to the first.
    fn reconstruct_entry(&mut self, position: usize) -> Option<Reconstruction> {
        if let Some(known) = self.nominations.get(&position) {
            return known.clone();
        }

        let entry = &self.entries[position];
        let competes = |other: &usize| {
            let other = &self.entries[*other];
            entry.nominated_node().is_some_and(|node| other.nominated_node() == Some(node))
                && is_near(&other.event, &entry.event)
        };
        let earlier: Vec<usize> = (0..position).rev().filter(competes).take(MAX_COMPETING).collect();

        let mut claimed = BTreeSet::new();
        for other in earlier.into_iter().rev() {
            if let Some(preemption) = self.reconstruct_without(other, &claimed)
                && preemption.verdict.is_possible()
            {
                claimed.extend(preemption.victims.iter().map(|victim| victim.pod.uid().clone()));
            }
        }

        let found = self.reconstruct_without(position, &claimed);
        if self.entries[position].nominated_node().is_some() {
            self.nominations.insert(position, found.clone());
        }
        found
    }

    /// Reconstructs the decision of an entry, given the victims of earlier preemptions.
    fn reconstruct_without(&mut self, position: usize, claimed: &BTreeSet<Uid>) -> Option<Reconstruction> {
        let decision = self.entries[position].event.decision()?;
        let evictions = self.evictions(position, None).and_then(|evictions| evictions.without(claimed));
        let observed = evictions.map_or(Observed::Decision(decision), Observed::Preemption);
        let attempt = self.entries[position].attempt.clone()?;
        self.search(position, &attempt, position, &observed)
    }

    /// Reconstructs a later preemption by the pod of `nomination`, which the eviction of `victim` revealed.
    fn reconstruct_repeated(&mut self, Pairing { nomination, victim }: Pairing) -> Option<Reconstruction> {
        if nomination >= victim {
            return None;
        }

        let entry = self.entries.get(nomination)?;
        let mut attempt = entry.attempt.clone()?;
        attempt.after = entry.number;
        attempt.nominated_node = entry.nominated_node()?.clone();

        let observed = Observed::Preemption(self.evictions(nomination, Some(victim))?);
        self.search(nomination, &attempt, victim, &observed)
    }

    /// Reconstructs an attempt for the pod of the entry `subject`, which the entry `revealed` follows.
    fn search(
        &mut self,
        subject: usize,
        attempt: &Attempt,
        revealed: usize,
        observed: &Observed,
    ) -> Option<Reconstruction> {
        let number = self.entries[revealed].number;
        let at = self.entries[revealed].event.at;
        let state = self.state_before(number)?;

        let subject = &self.entries[subject].event.pod;
        let pending = state.objects().pods.unassigned().get(&subject.key());
        let pod = attempt.evaluated_pod(pending.filter(|pod| pod.uid() == subject.uid())?);

        let window = match observed {
            Observed::Decision(decision) => {
                Window::new(&self.timeline, &pod, decision, attempt, number, state.objects())
            }
            Observed::Preemption(_) => {
                Window::of_preemption(&self.timeline, &pod, attempt, number, state.objects())
            }
        };
        Reconstruction::search(&window, &state, &pod, observed, at)
    }

    /// Returns a scheduler that has received the events before the one with this number.
    fn state_before(&mut self, number: u64) -> Option<Scheduler> {
        let end = usize::try_from(number.checked_sub(self.first_number)?).ok()?;
        let (start, state) = self.states.range(..=end).next_back()?;
        let mut state = state.clone();
        for (at, input) in self.inputs.get(*start..end)? {
            state.handle(*at, input.clone());
        }
        while state.poll_effect().is_some() {}
        state.update_snapshot();
        self.states.insert(end, state.clone());
        Some(state)
    }

    /// Returns the entries of the nominations that can have caused the eviction at the entry `victim`.
    fn nominations_for(&self, victim: usize) -> Vec<usize> {
        (0..self.entries.len())
            .filter(|&nomination| self.can_be_one_preemption(Pairing { nomination, victim }))
            .collect()
    }

    /// Returns whether the nominated pod can have caused the eviction.
    fn can_be_one_preemption(&self, Pairing { nomination, victim }: Pairing) -> bool {
        let entry = &self.entries[nomination];
        let eviction = &self.entries[victim];
        let preemptor = &entry.event.pod;
        let evicted = &eviction.event.pod;

        if eviction.event.kind != PodEventKind::Preempted
            || entry.nominated_node() != Some(&evicted.spec.node_name)
            || preemptor.priority() <= evicted.priority()
        {
            return false;
        }

        let is_near = is_near(&entry.event, &eviction.event);
        if victim < nomination {
            return is_near && entry.attempt.as_ref().is_none_or(|attempt| attempt.after < eviction.number);
        }
        // An eviction can be written late, but not after the preemptor has taken its place on the node.
        let end = entry.nomination_end.filter(|end| *end < victim).map(|end| &self.entries[end].event.pod);
        end.is_none_or(|ended| is_near && ended.spec.node_name != evicted.spec.node_name)
    }

    /// Returns the evictions that the entry `nomination` can have caused, or `None` if there is none. With `first`,
    /// returns those of a later cycle, which starts with that eviction.
    fn evictions(&self, nomination: usize, first: Option<usize>) -> Option<Evictions> {
        let entry = &self.entries[nomination];
        let node = entry.nominated_node()?;
        let revealed = first.unwrap_or(nomination);

        // The pod may preempt again after its next failure, or after another pod has taken its capacity.
        let may_repeat = |Entry { event, .. }: &Entry| match event.kind {
            PodEventKind::Bound => event.pod.spec.node_name == *node,
            _ => event.pod.uid() == entry.event.pod.uid(),
        };
        let n_until_repeat = self.entries[revealed + 1..].iter().take_while(|it| !may_repeat(it)).count();

        let message = entry.event.pod.condition("PodScheduled").map_or("", |it| it.message.as_str()).into();
        let mut evictions = Evictions { node: node.clone(), message, ..Evictions::default() };

        for (position, Entry { event, .. }) in self.entries.iter().enumerate().skip(first.unwrap_or(0)) {
            if event.pod.spec.node_name != *node || !is_near(event, &self.entries[revealed].event) {
                continue;
            }
            if self.can_be_one_preemption(Pairing { nomination, victim: position }) {
                let is_exclusive =
                    position <= revealed + n_until_repeat && self.nominations_for(position).len() == 1;
                if is_exclusive || first == Some(position) {
                    evictions.certain.insert(event.pod.uid().clone());
                }
                evictions.possible.push(event.clone());
            } else if event.is_end() || event.kind == PodEventKind::Terminating {
                evictions.leaving.insert(event.pod.uid().clone());
            }
        }

        (!evictions.possible.is_empty()).then_some(evictions)
    }
}

fn set_nomination_ends(entries: &mut [Entry]) {
    let mut next_of_pod: BTreeMap<Uid, usize> = BTreeMap::new();
    for position in (0..entries.len()).rev() {
        let entry = &entries[position];
        let end = match next_of_pod.insert(entry.event.pod.uid().clone(), position) {
            Some(next) if entries[next].reserved_node() == entry.reserved_node() => {
                entries[next].nomination_end
            }
            next => next,
        };
        entries[position].nomination_end = end;
    }
}

fn is_near(a: &PodEvent, b: &PodEvent) -> bool {
    a.at.max(b.at).saturating_since(a.at.min(b.at)) <= MAX_WRITE_DELAY
}
