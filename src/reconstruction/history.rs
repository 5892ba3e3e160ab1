//! Finds what happened to pods in a log of watch events, and reconstructs the decisions.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::error::Error;
use std::ops::RangeInclusive;
use std::sync::Arc;

use schedscope_api::fact::{Fact, LastStatus, Outage};
use schedscope_api::inventory::Inventory;
use schedscope_api::objects::{Node, Pod};
use schedscope_api::{Duration, Object, ObjectStore, Str, Time, Uid};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::config::v1::DEFAULT_SCHEDULER_NAME;
use schedscope_scheduler::input::{Command, Input};

use crate::attribution::{MAX_WRITE_DELAY, Preemptor};
use crate::delays::is_late;
use crate::node_event::NodeEvent;
use crate::outages::{OutageReports, Outages};
use crate::period::Period;
use crate::pod_event::{PodEvent, PodEventKind};
use crate::profile_match::{ProfileMatch, ProfileSearch};
use crate::reconstruction::{MissingInput, Reconstruction};

/// How long after its start an outage is first reported at the latest, unless the process is suspended.
const MAX_REPORT_DELAY: Duration = Duration::from_secs(75);

/// Maximum number of further segments that are read to compare profiles.
const MAX_TRIAL_SEGMENTS: usize = 6;

/// A part of a [`WatchLog`] that can be read alone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Segment {
    /// The time of its initial state.
    pub start: Time,
    /// The time of its last event.
    pub end: Time,
    /// Whether events are missing before it.
    pub follows_gap: bool,
    /// Whether it was received from a real cluster, whose timestamps are on about the same clock.
    pub is_watched: bool,
}

/// A part of a [`WatchLog`] cannot be read.
#[derive(Debug, thiserror::Error)]
#[error(transparent)]
pub struct LogError(pub Box<dyn Error + Send + Sync>);

/// The watch events of a cluster, in a recording or in memory. Segments are identified by their index.
pub trait WatchLog {
    /// Returns the segments, oldest first.
    fn segments(&self) -> Vec<Segment>;

    /// Returns the inputs of a range of segments. An implementation may omit inputs other than watch events and facts.
    /// If `name` is set, it may also omit those that concern neither an object with that name nor a pod whose workload
    /// or node has that name.
    ///
    /// # Errors
    /// Returns an error if a segment cannot be read, or the inputs together exceed the log's limit on memory.
    fn events(
        &self,
        segments: RangeInclusive<usize>,
        name: Option<&str>,
    ) -> Result<Vec<(Time, Input)>, LogError>;

    /// Returns a scheduler that has received the objects at the start of a segment, and has made no decision.
    ///
    /// # Errors
    /// Returns an error if the segment cannot be read.
    fn initial_state(&self, segment: usize) -> Result<Scheduler, LogError>;

    /// Returns what the watches covered at a time.
    fn inventory(&self, at: Time) -> Inventory;
}

/// What happened to one pod. A pod that reuses the name has its own history.
#[derive(Clone, Debug)]
pub struct PodHistory {
    /// The last version of the pod.
    pub pod: Arc<Pod>,
    /// The events, oldest first. Never empty.
    pub events: Vec<PodEvent>,
}

impl PodHistory {
    /// Returns the last decision at or before `at`, or else the first one after it.
    pub fn decision_at(&self, at: Time) -> Option<&PodEvent> {
        self.nearest(at, |event| event.decision().is_some())
    }

    /// Like [`Self::decision_at`], but includes the attempts that ended with an error.
    pub fn attempt_at(&self, at: Time) -> Option<&PodEvent> {
        self.nearest(at, |event| {
            event.decision().is_some() || matches!(event.kind, PodEventKind::SchedulerError(_))
        })
    }

    fn nearest(&self, at: Time, is_selected: fn(&&PodEvent) -> bool) -> Option<&PodEvent> {
        let mut selected = self.events.iter().filter(is_selected);
        selected.clone().rfind(|event| event.at <= at).or_else(|| selected.next())
    }

    /// Returns the first event of a kind.
    pub fn find(&self, kind: &PodEventKind) -> Option<&PodEvent> {
        self.events.iter().find(|event| event.kind == *kind)
    }

    /// Returns the event after which the pod no longer exists.
    pub fn end(&self) -> Option<&PodEvent> {
        self.events.iter().find(|event| event.is_end())
    }

    /// Returns the event after which the pod no longer waits for a node, because it has one or is gone.
    pub fn settled(&self) -> Option<&PodEvent> {
        self.events.iter().find(|event| event.is_end() || event.pod.is_assigned())
    }

    /// Returns whether the pod exists at the end of the log, and has no node.
    pub fn is_pending(&self) -> bool {
        !self.pod.is_assigned() && self.end().is_none()
    }

    /// Returns whether the pod is known to have been created after `at`.
    pub fn starts_after(&self, at: Time) -> bool {
        self.events.first().is_some_and(|first| first.kind == PodEventKind::Created && first.at > at)
    }
}

type PodsByUid = BTreeMap<Uid, Arc<Pod>>;

/// The histories of pods, while a log is read.
#[derive(Default)]
struct Histories {
    pods: Vec<PodHistory>,
    positions: BTreeMap<Uid, usize>,
    /// The last version of each selected pod that exists.
    existing: PodsByUid,
    /// The status of the pod whose deletion is the next input.
    last_status: Option<LastStatus>,
}

impl Histories {
    fn record(&mut self, at: Time, input: &Input, is_selected: impl Fn(&Pod) -> bool) {
        if let Input::Fact(fact) = input
            && let Fact::Finished(status) = &**fact
        {
            let history = self.positions.get(&status.pod.uid).map(|index| &mut self.pods[*index]);
            match history.and_then(|history| history.events.last_mut()) {
                Some(end) if end.kind == PodEventKind::Deleted => end.set_last_status(status.clone()),
                _ => self.last_status = Some(status.clone()),
            }
        }

        if let Input::Updated { old: Object::Pod(pod), .. } | Input::Deleted(Object::Pod(pod)) = input {
            self.existing.remove(pod.uid());
        }
        if let Input::Added(Object::Pod(pod)) | Input::Updated { new: Object::Pod(pod), .. } = input
            && is_selected(pod)
            && self.existing.insert(pod.uid().clone(), Arc::clone(pod)).is_some()
        {
            // A list repeats the pods that are known.
            return;
        }
        self.extend(PodEvent::of_input(at, input).into_iter().filter(|event| is_selected(&event.pod)));
    }

    /// Records what happened in a gap, given the pods after it. Deletions come first, because names are reused.
    fn record_gap(&mut self, end: Time, after: PodsByUid) {
        let before = std::mem::take(&mut self.existing);
        let deleted = before.keys().filter(|uid| !after.contains_key(*uid));
        for uid in deleted.chain(after.keys()) {
            self.extend(PodEvent::of_gap(end, before.get(uid), after.get(uid)));
        }
        self.existing = after;
    }

    fn extend(&mut self, events: impl IntoIterator<Item = PodEvent>) {
        for mut event in events {
            if let Some(status) =
                self.last_status.take_if(|status| event.is_end() && status.pod.uid == *event.pod.uid())
            {
                event.set_last_status(status);
            }

            let index = *self.positions.entry(event.pod.uid().clone()).or_insert(self.pods.len());
            match self.pods.get_mut(index) {
                Some(history) if history.end().is_some() => {}
                Some(history) => {
                    history.pod = Arc::clone(&event.pod);
                    history.events.push(event);
                }
                None => self.pods.push(PodHistory { pod: Arc::clone(&event.pod), events: vec![event] }),
            }
        }
    }

    fn finish(mut self, outages: &Outages) -> Vec<PodHistory> {
        for history in &mut self.pods {
            if let Some(last) = self.existing.remove(history.pod.uid()) {
                history.pod = last;
            }

            // A pod that was created in an outage is old by the time it is received.
            if let Some(first) = history.events.first().filter(|first| first.kind == PodEventKind::Listed)
                && outages
                    .delaying(first.received)
                    .is_some_and(|outage| first.timestamp >= Some(outage.start.truncate_to_second()))
            {
                history.events.splice(..1, PodEvent::of_gap(first.received, None, Some(&first.pod)));
            }
            outages.set_times(history.events.iter_mut().collect());
        }
        self.pods
    }
}

fn selected_pods(objects: &ObjectStore, is_selected: impl Fn(&Pod) -> bool) -> PodsByUid {
    let pods = objects.pods.values().filter(|pod| is_selected(pod));
    pods.map(|pod| (pod.uid().clone(), Arc::clone(pod))).collect()
}

fn has_late_event(inputs: &[(Time, Input)]) -> bool {
    let events = inputs.iter().flat_map(|(at, input)| PodEvent::of_input(*at, input));
    let mut changes = events.filter(|event| event.kind != PodEventKind::Listed);
    changes.any(|event| event.timestamp.is_some_and(|happened| is_late(happened, event.received)))
}

/// The configuration with which decisions are reconstructed.
enum Configuration {
    /// The recorded one, until it is compared with the bindings.
    Untested,
    /// The recorded one, unless another profile is convincing.
    Tested(Option<ProfileMatch>),
    Given(String),
}

impl Configuration {
    /// Returns the JSON text that replaces the recorded configuration.
    fn replacement(&self) -> Option<&str> {
        match self {
            Self::Given(text) => Some(text),
            Self::Tested(Some(best)) if best.is_convincing() => Some(&best.configuration),
            Self::Untested | Self::Tested(_) => None,
        }
    }
}

/// Answers queries about a log. Queries about the same time share the decoded events.
pub struct ClusterHistory<'a> {
    log: &'a dyn WatchLog,
    segments: Vec<Segment>,
    loaded: Option<(RangeInclusive<usize>, Period)>,
    outages: RefCell<OutageReports>,
    configuration: Configuration,
}

impl<'a> ClusterHistory<'a> {
    /// Creates the history of a log, without reading its events.
    pub fn new(log: &'a dyn WatchLog) -> Self {
        let segments = log.segments();

        let mut outages = OutageReports::default();
        for (before, after) in segments.iter().zip(segments.iter().skip(1)) {
            if after.follows_gap {
                outages.add_gap(before.end, after.start);
            }
        }
        Self { log, segments, loaded: None, outages: outages.into(), configuration: Configuration::Untested }
    }

    /// Uses a `KubeSchedulerConfiguration` without extenders, as JSON, instead of the one that matches best.
    #[must_use]
    pub fn with_configuration(self, configuration: String) -> Self {
        Self { configuration: Configuration::Given(configuration), loaded: None, ..self }
    }

    /// Returns the profile that has matched better than the recorded one, around the first binding that was reconstructed.
    pub const fn profile_match(&self) -> Option<&ProfileMatch> {
        match &self.configuration {
            Configuration::Tested(best) => best.as_ref(),
            Configuration::Untested | Configuration::Given(_) => None,
        }
    }

    /// Returns the times of the first and the last event.
    pub fn time_span(&self) -> (Time, Time) {
        let start = self.segments.first().map_or(Time::ZERO, |first| first.start);
        (start, self.segments.last().map_or(start, |last| last.end))
    }

    /// Returns the gaps between segments, and the outages that the queries so far have met, oldest first.
    pub fn outages(&self) -> Vec<Outage> {
        self.outages.borrow().merged().iter().collect()
    }

    /// Returns the gap or the outage because of which the state at a time is unknown.
    ///
    /// # Errors
    /// Returns an error if the log cannot be read.
    pub fn outage_at(&self, at: Time) -> Result<Option<Outage>, LogError> {
        let own = self.segments.iter().rposition(|segment| segment.start <= at).unwrap_or(0);
        for (index, segment) in self.segments.iter().enumerate().skip(own) {
            if segment.is_watched {
                self.read(index..=index, None)?;
            }
            if segment.end.saturating_since(at) > MAX_REPORT_DELAY {
                break;
            }
        }
        Ok(self.outages.borrow().merged().at(at))
    }

    /// Reads segments that no gap separates, and notes their outages. See [`WatchLog::events`].
    fn read(&self, range: RangeInclusive<usize>, name: Option<&str>) -> Result<Vec<(Time, Input)>, LogError> {
        let own = *range.start();
        let inputs = self.log.events(range, name)?;

        let segments = &self.segments;
        if segments[own].is_watched {
            let first = (0..=own).rfind(|index| segments[*index].follows_gap).unwrap_or(0);
            let next = (own + 1..segments.len())
                .find(|index| segments[*index].follows_gap)
                .unwrap_or(segments.len());

            let mut outages = self.outages.borrow_mut();
            outages.add_facts(&inputs, segments[next - 1].end);
            if name.is_none() {
                outages.add_delays(&inputs, segments[first].start);
            }
        }
        Ok(inputs)
    }

    /// Returns what the watches covered at a time.
    pub fn inventory(&self, at: Time) -> Inventory {
        // The position of a console may be in an outage, whatever time a query is about.
        Inventory { outage: None, ..self.log.inventory(at) }
    }

    /// Returns the history of each selected pod that has an event, in the order of their first events. `name` is the
    /// name of the pods, their workload or their node, and only limits what is read. So does `since`, approximately.
    ///
    /// # Errors
    /// Returns an error if the log cannot be read.
    pub fn pods(
        &self,
        name: Option<&str>,
        since: Time,
        is_selected: impl Fn(&Pod) -> bool,
    ) -> Result<Vec<PodHistory>, LogError> {
        let mut histories = Histories::default();
        let first = self.segments.iter().rposition(|segment| segment.start < since).unwrap_or(0);

        // A pod without any event can change in a gap.
        if self.segments.iter().skip(first + 1).any(|segment| segment.follows_gap) {
            histories.existing = selected_pods(self.log.initial_state(first)?.objects(), &is_selected);
        }

        for (index, segment) in self.segments.iter().enumerate().skip(first) {
            let inputs = self.read(index..=index, name)?;
            // Unless the log states an outage, only the events of other pods may prove it.
            if segment.is_watched && name.is_some() && has_late_event(&inputs) {
                self.read(index..=index, None)?;
            }

            if index > first && segment.follows_gap {
                let (objects, _) = self.initial_objects(index, &inputs)?;
                histories.record_gap(segment.start, selected_pods(&objects, &is_selected));
            }

            for (at, input) in &inputs {
                histories.record(*at, input, &is_selected);
            }
        }

        Ok(histories.finish(&self.outages.borrow().merged()))
    }

    /// Returns the changes of a node from about `since` on, oldest first. `None` if no node had that name since then.
    ///
    /// # Errors
    /// Returns an error if the log cannot be read.
    pub fn node_events(&self, name: &str, since: Time) -> Result<Option<Vec<NodeEvent>>, LogError> {
        let first = self.segments.iter().rposition(|segment| segment.start < since).unwrap_or(0);
        let mut node: Option<Arc<Node>> = None;
        let mut events = Vec::new();

        for (index, segment) in self.segments.iter().enumerate().skip(first) {
            let mut inputs = self.read(index..=index, Some(name))?;
            if index == first || segment.follows_gap {
                let (objects, n_listed) = self.initial_objects(index, &inputs)?;
                inputs.drain(..n_listed);

                let before = std::mem::replace(&mut node, objects.node(&name.into()).cloned());
                if index > first {
                    events.extend(NodeEvent::between(segment.start, before.as_deref(), node.as_deref()));
                }
            }

            for (at, input) in inputs {
                let next = match input {
                    Input::Added(Object::Node(new)) | Input::Updated { new: Object::Node(new), .. }
                        if **new.name() == *name =>
                    {
                        Some(new)
                    }
                    Input::Deleted(Object::Node(old)) if **old.name() == *name => None,
                    _ => continue,
                };
                events.extend(NodeEvent::between(at, node.as_deref(), next.as_deref()));
                node = next;
            }
        }

        let outages = self.outages.borrow().merged();
        events.iter_mut().for_each(|event| outages.set_node_time(event));
        Ok((node.is_some() || !events.is_empty()).then_some(events))
    }

    /// Returns the objects at the start of a segment, and how many of its `inputs` they include.
    fn initial_objects(
        &self,
        segment: usize,
        inputs: &[(Time, Input)],
    ) -> Result<(ObjectStore, usize), LogError> {
        let mut objects = self.log.initial_state(segment)?.objects().clone();

        // A session starts without objects, and receives those of its lists at one time.
        let is_listed = |(at, input): &&(Time, Input)| {
            *at == self.segments[segment].start && matches!(input, Input::Added(_) | Input::Timeout)
        };
        let n_listed = if objects.is_empty() { inputs.iter().take_while(is_listed).count() } else { 0 };
        for (_, input) in &inputs[..n_listed] {
            if let Input::Added(object) = input {
                objects.insert(object.clone());
            }
        }
        Ok((objects, n_listed))
    }

    /// Reconstructs the decision of an event that has [one](PodEvent::decision), or returns what the log lacks for that.
    ///
    /// # Errors
    /// Returns an error if the log cannot be read.
    pub fn reconstruct(
        &mut self,
        event: &PodEvent,
    ) -> Result<Result<Reconstruction, MissingInput>, LogError> {
        if event.is_derived {
            return Ok(Err(MissingInput::State));
        }

        // The presets differ only in how default-scheduler scores.
        if matches!(self.configuration, Configuration::Untested)
            && event.kind == PodEventKind::Bound
            && *event.pod.spec.scheduler_name == *DEFAULT_SCHEDULER_NAME
            && self.segments.iter().all(|segment| segment.is_watched)
        {
            self.configuration = Configuration::Tested(self.match_profile(event.received)?);
            if self.configuration.replacement().is_some() {
                self.loaded = None;
            }
        }

        Ok(self
            .period_around(event.received)?
            .ok_or(MissingInput::State)
            .and_then(|period| period.reconstruct(event)))
    }

    /// Reconstructs every observed preemption by a pod, with its node, oldest first.
    ///
    /// # Errors
    /// Returns an error if the log cannot be read.
    pub fn preemptions(&mut self, pod: &PodHistory) -> Result<Vec<(Str, Reconstruction)>, LogError> {
        let is_nominated =
            |it: &&PodEvent| !it.pod.is_assigned() && !it.pod.status.nominated_node_name.is_empty();
        let mut found = BTreeMap::new();
        let mut searched = None;
        for event in pod.events.iter().filter(is_nominated) {
            self.period_around(event.received)?;
            if let Some((range, period)) = &mut self.loaded
                && searched.replace(range.clone()).as_ref() != Some(&*range)
            {
                found.extend(period.preemptions_by(pod.pod.uid()).into_iter().map(|it| (it.1.received, it)));
            }
        }
        Ok(found.into_values().collect())
    }

    /// Finds the pod for which a victim was preempted. `event` is the victim's [`PodEventKind::Preempted`].
    ///
    /// # Errors
    /// Returns an error if the log cannot be read.
    pub fn preemptor(&mut self, event: &PodEvent) -> Result<Preemptor, LogError> {
        let period = self.period_around(event.received)?;
        Ok(period.map(|period| period.preemptor(event)).unwrap_or_default())
    }

    fn match_profile(&mut self, at: Time) -> Result<Option<ProfileMatch>, LogError> {
        let Some(period) = self.period_around(at)? else { return Ok(None) };
        let Some(mut search) = period.scheduler().and_then(ProfileSearch::new) else { return Ok(None) };
        period.test_profiles(&mut search, at);

        // A quiet cluster has few bindings in one segment.
        let own = self.loaded.as_ref().map_or(0..=0, |(range, _)| range.clone());
        let mut others: Vec<usize> = (0..self.segments.len()).filter(|index| !own.contains(index)).collect();
        others.sort_by_key(|index| index.abs_diff(*own.start()));
        for index in others.into_iter().take(MAX_TRIAL_SEGMENTS) {
            if search.has_differences() && search.needs_more() {
                self.load(index..=index)?.test_profiles(&mut search, at);
            }
        }
        Ok(search.finish())
    }

    fn load(&mut self, range: RangeInclusive<usize>) -> Result<&mut Period, LogError> {
        // The previous period must not add to the memory that this one may use.
        self.loaded = None;
        let inputs = self.read(range.clone(), None)?;

        let start = self.segments[*range.start()].start;
        let mut initial = self.log.initial_state(*range.start())?;
        if let Some(text) = self.configuration.replacement() {
            initial.read_configuration(text).map_err(|error| LogError(Box::new(error)))?;
            initial.handle(start, Input::Command(Command::Configure { configuration: text.to_owned() }));
        }

        let period = Period::new(initial, start, inputs, &self.outages.borrow().merged());
        Ok(&mut self.loaded.insert((range, period)).1)
    }

    /// Loads the segments around a time, as far as no gap separates them.
    fn period_around(&mut self, at: Time) -> Result<Option<&mut Period>, LogError> {
        let segments = &self.segments;
        let Some(own) = segments.iter().rposition(|segment| segment.start <= at) else { return Ok(None) };

        let is_continuous = |index: usize| {
            let Some(segment) = segments.get(index) else { return false };
            let distance = at.saturating_since(segment.start).max(segment.start.saturating_since(at));
            index > 0 && !segment.follows_gap && distance <= MAX_WRITE_DELAY
        };
        let first = (0..=own).rfind(|index| !is_continuous(*index)).unwrap_or(0);
        let last = (own..segments.len()).find(|index| !is_continuous(index + 1)).unwrap_or(own);

        if !self.loaded.as_ref().is_some_and(|(range, _)| range.contains(&first) && range.contains(&last)) {
            self.load(first..=last)?;
        }
        Ok(self.loaded.as_mut().map(|(_, period)| period))
    }
}
