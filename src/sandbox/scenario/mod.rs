//! Scenarios: scripted changes to a sandbox over simulated time.
//!
//! A [`Plan`] has steps (at time T, do or expect X), arrivals (objects created at random or at fixed times)
//! and final expectations. A [`Scenario`] is a running plan. Like the controllers, it is part of the
//! sandbox: it exposes its next deadline, acts when that is reached, and is cloned with it,
//! so a sandbox with a scenario can be rewound and re-executed deterministically. It reads no clocks or
//! files.
//!
//! - [`plan`]: steps and expectations
//! - [`arrivals`]: arrival processes
//! - [`mod@file`]: scenario files in TOML or YAML

pub mod arrivals;
mod check;
pub mod file;
pub mod plan;
mod references;
pub(crate) mod run;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::watch::WatchEvent;
use schedscope_api::{Duration, NamespacedName, Object, ObjectStore, Rng, Str, Time, Uid};

use arrivals::{Arrival, Arrivals};
pub use check::Mismatch;
use plan::{Plan, StepAction};
use references::OpenReferences;

const MAX_LOG_ENTRIES: usize = 1_000;

/// The result of evaluating an expectation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExpectationResult {
    /// Simulated time since the start.
    pub at: Duration,
    /// Line number in the scenario file, starting at 1.
    pub line: usize,
    /// The expected and the actual state, if the expectation failed.
    pub mismatch: Option<Mismatch>,
}

/// A log entry for a scenario action or failure.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScenarioLogEntry {
    /// Simulated time since the start.
    pub at: Duration,
    /// The message.
    pub text: Str,
    /// Whether the entry reports an error.
    pub is_error: bool,
}

/// A running plan.
#[derive(Clone, Debug, Default)]
pub struct Scenario {
    plan: Arc<Plan>,
    start: Time,
    next_step: usize,
    arrivals: Vec<Arrivals>,
    /// Lifetimes of the pods that are not bound yet.
    waiting: BTreeMap<Uid, Duration>,
    /// Bound pods, ordered by the time at which their lifetime ends.
    running: BTreeSet<(Time, NamespacedName, Uid)>,
    results: Arc<Vec<ExpectationResult>>,
    n_failed: usize,
    n_failed_steps: usize,
    open_references: OpenReferences,
    grouped_pod: Option<Arc<Pod>>,
    log: VecDeque<ScenarioLogEntry>,
    /// Whether the final expectations have been evaluated.
    is_evaluated: bool,
}

enum Due {
    Step(StepAction, usize),
    Arrival { name: Str, arrival: Arrival, lifetimes: Vec<Duration> },
    LifetimeEnds(NamespacedName, Uid),
}

/// What a scenario does next. `Display` gives a phrase such as `shop/web-0 ends`.
#[derive(Clone, Copy, Debug, strum::Display)]
pub(crate) enum NextAction<'a> {
    #[strum(to_string = "a step of the scenario")]
    Step,
    #[strum(to_string = "{0} arrives")]
    Arrival(&'a Str),
    #[strum(to_string = "{0} ends")]
    LifetimeEnds(&'a NamespacedName),
    #[strum(to_string = "the scenario ends")]
    End,
}

impl Scenario {
    /// Starts a plan at `start`, in a cluster that has `objects`.
    pub(crate) fn new(plan: Arc<Plan>, objects: &ObjectStore, start: Time) -> Self {
        let mut open_references = OpenReferences::new(&plan);
        objects.iter().for_each(|object| open_references.observe(&object));

        let mut seeds = Rng::new(plan.seed);
        let arrivals =
            plan.arrivals.iter().map(|plan| Arrivals::new(Arc::clone(plan), seeds.next_u64(), start));
        let arrivals = arrivals.collect();
        let grouped_pod = objects.pods.unassigned().values().find(|pod| is_grouped(pod)).cloned();
        Self { plan, start, arrivals, open_references, grouped_pod, ..Self::default() }
    }

    /// Returns the plan.
    pub fn plan(&self) -> &Plan {
        &self.plan
    }

    /// Returns the results of the expectations evaluated so far.
    pub fn results(&self) -> &[ExpectationResult] {
        &self.results
    }

    /// Returns the number of failed expectations.
    pub const fn n_failed(&self) -> usize {
        self.n_failed
    }

    /// Returns the number of steps and arrivals that have failed, or were skipped in part.
    pub const fn n_failed_steps(&self) -> usize {
        self.n_failed_steps
    }

    /// Returns the first pod that belonged to a group. Even if it is gone, the results depend on whether groups are simulated.
    pub const fn grouped_pod(&self) -> Option<&Arc<Pod>> {
        self.grouped_pod.as_ref()
    }

    /// Returns the recent log entries.
    pub fn log(&self) -> impl Iterator<Item = &ScenarioLogEntry> {
        self.log.iter()
    }

    /// Returns the number of arrivals of each process.
    pub fn arrival_counts(&self) -> impl Iterator<Item = (&Str, u64)> {
        self.arrivals.iter().map(|arrivals| (&arrivals.plan.name, arrivals.n()))
    }

    /// Returns the next action and its time.
    pub(crate) fn next_timeout(&self) -> Option<(Time, NextAction<'_>)> {
        let step = self.plan.steps.get(self.next_step).map(|step| (self.start + step.at, NextAction::Step));
        let next_arrivals =
            self.arrivals.iter().filter_map(|it| Some((it.next()?, NextAction::Arrival(&it.plan.name))));
        let lifetime_ends = self.running.first().map(|(at, pod, _)| (*at, NextAction::LifetimeEnds(pod)));
        let ends = (!self.is_evaluated).then(|| (self.start + self.plan.lasts, NextAction::End));
        // On a tie, a step is reported first and the end last.
        step.into_iter().chain(next_arrivals).chain(lifetime_ends).chain(ends).min_by_key(|(at, _)| *at)
    }

    /// Whether any step, arrival, pod completion or the scenario's end is still to come.
    pub fn has_pending_work(&self) -> bool {
        self.next_step < self.plan.steps.len()
            || !self.is_evaluated
            || !self.running.is_empty()
            || self.arrivals.iter().any(|arrivals| arrivals.next().is_some())
    }

    /// Whether the scenario has ended.
    pub const fn is_over(&self) -> bool {
        self.is_evaluated
    }

    /// Notes what exists, and starts or drops a pod's lifetime, in response to a watch event.
    pub(super) fn observe(&mut self, event: &WatchEvent, now: Time) {
        self.open_references.observe(event.object());
        if let WatchEvent::Added(Object::Pod(pod)) = event
            && is_grouped(pod)
        {
            self.grouped_pod.get_or_insert_with(|| Arc::clone(pod));
        }

        if self.waiting.is_empty() {
            return;
        }
        match event {
            WatchEvent::Added(Object::Pod(pod)) | WatchEvent::Modified { new: Object::Pod(pod), .. } => {
                self.start_lifetime(pod, now);
            }
            WatchEvent::Deleted(Object::Pod(pod)) => _ = self.waiting.remove(&pod.metadata.uid),
            _ => {}
        }
    }

    fn start_lifetime(&mut self, pod: &Pod, now: Time) {
        if pod.is_assigned()
            && let Some(lifetime) = self.waiting.remove(&pod.metadata.uid)
        {
            self.running.insert((now + lifetime, pod.key(), pod.metadata.uid.clone()));
        }
    }

    /// Pops the next action that is due. Steps come before arrivals, in file order.
    fn next_due(&mut self, now: Time) -> Option<Due> {
        if let Some(step) = self.plan.steps.get(self.next_step).filter(|step| self.start + step.at <= now) {
            let due = Due::Step(step.action.clone(), step.line);
            self.next_step += 1;
            return Some(due);
        }

        if self.running.first().is_some_and(|(at, ..)| *at <= now) {
            let (_, pod, uid) = self.running.pop_first()?;
            return Some(Due::LifetimeEnds(pod, uid));
        }

        let next = self.arrivals.iter().enumerate().filter_map(|(index, it)| Some((it.next()?, index))).min();
        let (at, index) = next?;
        if at > now {
            return None;
        }

        let arrivals = self.arrivals.get_mut(index)?;
        let arrival = arrivals.arrive();
        let n_lifetimes = match &arrival {
            Arrival::Objects(objects) => objects.len(),
            Arrival::Manifest(_) => usize::try_from(arrivals.plan.copies).unwrap_or(1),
        };
        let lifetimes = (0..n_lifetimes).map_while(|_| arrivals.lifetime()).collect();
        Some(Due::Arrival { name: arrivals.plan.name.clone(), arrival, lifetimes })
    }

    fn append_log(&mut self, at: Duration, text: impl Into<Str>, is_error: bool) {
        if self.log.len() >= MAX_LOG_ENTRIES {
            self.log.pop_front();
        }
        self.log.push_back(ScenarioLogEntry { at, text: text.into(), is_error });
    }

    /// Fails the expectations that were met only because what they name never existed.
    fn fail_open_references(&mut self) {
        for (line, mismatch) in self.open_references.take_failures() {
            let is_in_line = |result: &ExpectationResult| result.line == line;
            if self.results.iter().any(|result| is_in_line(result) && result.mismatch.is_some()) {
                continue;
            }
            if let Some(index) = self.results.iter().position(is_in_line) {
                let met = Arc::make_mut(&mut self.results).remove(index);
                self.record_result(met.at, line, Some(mismatch));
            }
        }
    }

    fn record_result(&mut self, at: Duration, line: usize, mismatch: Option<Mismatch>) {
        if let Some(mismatch) = &mismatch {
            self.n_failed += 1;
            self.append_log(at, format!("line {line}: {mismatch}"), true);
        }
        Arc::make_mut(&mut self.results).push(ExpectationResult { at, line, mismatch });
    }
}

fn is_grouped(pod: &Pod) -> bool {
    pod.spec.scheduling_group.is_some()
}
