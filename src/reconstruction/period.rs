//! An uninterrupted run of watch events, and the decisions that they reveal.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::fact::{Fact, PreemptedEvent};
use schedscope_api::objects::Pod;
use schedscope_api::{Object, Str, Time, Uid};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::config::Gate;
use schedscope_scheduler::input::Input;

use crate::attribution::{
    Attribution, Entry, MAX_WRITE_DELAY, Preemptor, attribute, preempted_event, resizing_preemptors,
};
use crate::outages::Outages;
use crate::pod_event::{PodEvent, PodEventKind};
use crate::preemption::Evictions;
use crate::profile_match::{MAX_TESTED, ProfileSearch};
use crate::reconstruction::{MissingInput, Observed, Reconstruction};
use crate::states::Window;
use crate::timeline::{Attempt, Delivery, EventTimeline};
use crate::verdict::DecisionVerdict;

/// Number of states on which a binding is tested against each profile.
const N_TRIAL_STATES: usize = 3;

/// A nomination and an eviction that may belong to the same preemption, as positions in a period's entries.
#[derive(Clone, Copy)]
struct Pairing {
    nomination: usize,
    victim: usize,
}

pub(crate) struct Period {
    timeline: EventTimeline,
    entries: Vec<Entry>,
    /// By the position of the eviction in `entries`.
    attributions: BTreeMap<usize, Attribution>,
    preempted_events: BTreeSet<PreemptedEvent>,
    /// The watch events, of which the first has the number `first_number`.
    inputs: Vec<(Time, Input)>,
    first_number: u64,
    /// The states that have been computed, by the number of inputs that they contain.
    states: BTreeMap<usize, Scheduler>,
    /// The nominations that have been reconstructed, by entry.
    nominations: BTreeMap<usize, Option<Reconstruction>>,
}

impl Period {
    pub fn new(initial: Scheduler, start: Time, mut inputs: Vec<(Time, Input)>, outages: &Outages) -> Self {
        let mut preempted_events = BTreeSet::new();
        for (_, input) in &inputs {
            if let Input::Fact(fact) = input
                && let Fact::Preempted(event) = &**fact
            {
                preempted_events.insert(event.clone());
            }
        }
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
                entries.push(Entry { number, event, attempt: attempt.clone() });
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

        let mut by_pod: BTreeMap<Uid, Vec<&mut PodEvent>> = BTreeMap::new();
        for Entry { event, .. } in &mut entries {
            by_pod.entry(event.pod.uid().clone()).or_default().push(event);
        }
        by_pod.into_values().for_each(|events| outages.set_times(events));

        let attributions = attribute(&entries, preempted_events.clone());
        let first_number = pending.len() as u64;
        let states = BTreeMap::from([(0, initial)]);
        Self {
            timeline,
            entries,
            attributions,
            preempted_events,
            inputs,
            first_number,
            states,
            nominations: BTreeMap::new(),
        }
    }

    /// Reconstructs the decision that an event reveals.
    pub fn reconstruct(&mut self, event: &PodEvent) -> Result<Reconstruction, MissingInput> {
        if !self.states.values().any(|state| state.has_profile(&event.pod.spec.scheduler_name)) {
            return Err(MissingInput::Profile);
        }
        let position = self.position(event).ok_or(MissingInput::State)?;
        self.reconstruct_entry(position).ok_or(MissingInput::PendingPod)
    }

    /// Returns a scheduler with the configuration of the period.
    pub fn scheduler(&self) -> Option<&Scheduler> {
        self.states.values().next()
    }

    /// Tests profiles on the bindings whose nodes default-scheduler has scored, those nearest to a time first.
    pub fn test_profiles(&mut self, search: &mut ProfileSearch, at: Time) {
        let mut bindings: Vec<usize> =
            (0..self.entries.len()).filter(|position| self.entries[*position].is_scored_binding()).collect();
        bindings.sort_by_key(|position| {
            self.entries[*position].event.received.as_nanos().abs_diff(at.as_nanos())
        });

        // Each state is computed from an earlier one.
        if let Some(first) = bindings.iter().take(MAX_TESTED).min() {
            self.state_before(self.entries[*first].number);
        }
        for position in bindings {
            if !search.needs_more() {
                break;
            }
            self.test_binding(search, position);
        }
    }

    fn test_binding(&mut self, search: &mut ProfileSearch, position: usize) -> Option<()> {
        let latest = self.state_before(self.entries[position].number)?;
        let Entry { number, event, attempt } = &self.entries[position];
        let attempt = attempt.as_ref()?;
        let pod = evaluated_pod(&latest, &event.pod, attempt)?;
        let decision = event.decision()?;

        let window = Window::new(&self.timeline, &pod, &decision, attempt, *number, latest.objects());
        let states: Vec<Scheduler> = window
            .states(N_TRIAL_STATES)
            .into_iter()
            .map(|state| window.scheduler_in(state, &latest, event.at))
            .collect();
        search.add(|profile| {
            states.iter().any(|state| DecisionVerdict::new(state, profile, &pod, &decision).is_possible())
        });
        Some(())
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

        let victims: Vec<PodEvent> = self
            .attributions
            .iter()
            .filter(|(_, attribution)| attribution.pods.iter().any(|pod| pod.uid() == uid))
            .map(|(victim, _)| self.entries[*victim].event.clone())
            .collect();
        for victim in &victims {
            let mut explained = found.iter().flat_map(|(_, preemption)| &preemption.victims);
            if explained.any(|other| other.pod.uid() == victim.pod.uid()) {
                continue;
            }
            if let Some(preemption) = self.preemptor(victim).preemption
                && preemption.pod().uid() == uid
            {
                found.push((victim.pod.spec.node_name.clone(), preemption));
            }
        }
        found
    }

    /// Finds the preemption that has the pod of `event` as a victim.
    pub fn preemptor(&mut self, event: &PodEvent) -> Preemptor {
        let Some(victim) = self.position(event) else {
            // The eviction was in a gap, so only the nominations that outlasted it are known.
            let candidates = self.entries.iter().filter(|it| {
                (it.event.is_derived || it.event.received == event.received)
                    && it.nominated_node() == Some(&event.pod.spec.node_name)
                    && it.event.pod.priority() > event.pod.priority()
            });
            let pods = candidates.map(|it| Arc::clone(&it.event.pod)).collect();
            return Preemptor { pods, ..Preemptor::default() };
        };

        let attribution = self.attributions.get(&victim).cloned().unwrap_or_default();
        if !attribution.is_named_by_events
            && let Some(preemptor) = self.preemptor_among_resizes(victim, &attribution)
        {
            return preemptor;
        }
        if attribution.is_named_by_events
            && attribution.pods.len() > 1
            && let Some(confirmed) = self.confirm_shared(event, &attribution)
        {
            return confirmed;
        }

        let preemption = if attribution.is_ambiguous() {
            None
        } else {
            self.preemption_of(victim, &attribution.nominations)
        };
        Preemptor { pods: attribution.pods, is_named_by_events: attribution.is_named_by_events, preemption }
    }

    /// Returns the possible preemptors of a victim if a resize is among them. Only an Event can then tell them apart.
    fn preemptor_among_resizes(&mut self, victim: usize, nominated: &Attribution) -> Option<Preemptor> {
        if !self.scheduler()?.gates().is_enabled(Gate::InPlacePodVerticalScalingSchedulerPreemption) {
            return None;
        }

        let state = self.state_before(self.entries[victim].number)?;
        let evicted = &self.entries[victim].event.pod;
        let resizing = resizing_preemptors(&state, evicted);
        if resizing.is_empty() {
            return None;
        }

        let named =
            resizing.iter().find(|pod| self.preempted_events.contains(&preempted_event(evicted, pod)));
        let pods = match named {
            Some(pod) => vec![Arc::clone(pod)],
            None => nominated.pods.iter().chain(&resizing).cloned().collect(),
        };
        Some(Preemptor { pods, is_named_by_events: named.is_some(), preemption: None })
    }

    /// If Events name several preemptors for a victim, keeps those whose reconstructed cycle selects it. Returns `None`
    /// if none does. The other Events may have been forged by a tenant.
    fn confirm_shared(&mut self, eviction: &PodEvent, attribution: &Attribution) -> Option<Preemptor> {
        let cycles =
            attribution.nominations.iter().filter_map(|nomination| self.reconstruct_entry(*nomination));
        let confirmed: Vec<Reconstruction> =
            cycles.filter(|it| it.verdict.is_possible() && it.has_victim(eviction.pod.uid())).collect();

        let mut pods = attribution.pods.clone();
        pods.retain(|pod| confirmed.iter().any(|cycle| cycle.pod().uid() == pod.uid()));
        Some(Preemptor { pods, is_named_by_events: true, preemption: Some(confirmed.into_iter().next()?) })
    }

    /// Returns the cycle of one of these nominated pods that has the victim, preferably one that is reproduced.
    fn preemption_of(&mut self, victim: usize, nominations: &[usize]) -> Option<Reconstruction> {
        let uid = self.entries[victim].event.pod.uid().clone();

        let mut unconfirmed = None;
        // A pod that preempts again on its nominated node keeps its status, so that only the victim shows the cycle.
        for is_repeated in [false, true] {
            for &nomination in nominations {
                let found = if is_repeated {
                    self.reconstruct_repeated(Pairing { nomination, victim })
                } else {
                    self.reconstruct_entry(nomination)
                };
                match found.filter(|it| it.has_victim(&uid)) {
                    Some(found) if found.verdict.is_possible() => return Some(found),
                    found => unconfirmed = unconfirmed.or(found),
                }
            }
        }
        unconfirmed
    }

    fn position(&self, event: &PodEvent) -> Option<usize> {
        self.entries.iter().rposition(|Entry { event: other, .. }| {
            !other.is_derived
                && other.received == event.received
                && other.kind == event.kind
                && other.pod.uid() == event.pod.uid()
        })
    }

    /// Reconstructs the decision of an entry.
    fn reconstruct_entry(&mut self, position: usize) -> Option<Reconstruction> {
        if let Some(known) = self.nominations.get(&position) {
            return known.clone();
        }

        let decision = self.entries[position].event.decision()?;
        let attempt = self.entries[position].attempt.clone()?;
        let observed =
            self.evictions(position, None).map_or(Observed::Decision(decision), Observed::Preemption);

        let found = self.search(position, &attempt, position, &observed);
        if self.entries[position].nominated_node().is_some() {
            self.nominations.insert(position, found.clone());
        }
        found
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
        let PodEvent { at, gap_start, received, is_derived, .. } = self.entries[revealed].event;
        if is_derived {
            return None;
        }
        let state = self.state_before(number)?;

        let pod = evaluated_pod(&state, &self.entries[subject].event.pod, attempt)?;

        let window = match observed {
            Observed::Decision(decision) => {
                Window::new(&self.timeline, &pod, decision, attempt, number, state.objects())
            }
            Observed::Preemption(_) => {
                Window::of_preemption(&self.timeline, &pod, attempt, number, state.objects())
            }
        };
        let found = Reconstruction::search(&window, &state, &pod, observed, at)?;
        Some(Reconstruction { gap_start, received, ..found })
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
            if event.pod.spec.node_name != *node
                || event.distance_to(&self.entries[revealed].event) > MAX_WRITE_DELAY
            {
                continue;
            }

            if let Some(attribution) = self.attributions.get(&position)
                && attribution.nominations.contains(&nomination)
            {
                let is_of_this_cycle =
                    position <= revealed + n_until_repeat && attribution.nominations.len() == 1;
                if attribution.is_ambiguous() {
                    evictions.ambiguous.insert(event.pod.uid().clone());
                } else if is_of_this_cycle || first == Some(position) {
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

/// Returns a pod as an attempt evaluated it, if it is pending in `state`.
fn evaluated_pod(state: &Scheduler, pod: &Pod, attempt: &Attempt) -> Option<Arc<Pod>> {
    let pending = state.objects().pods.unassigned().get(&pod.key())?;
    (pending.uid() == pod.uid()).then(|| attempt.evaluated_pod(pending))
}
