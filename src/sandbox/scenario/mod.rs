//! Scenarios: scripted changes to a sandbox over simulated time.
//!
//! A [`Plan`] has steps (at time T, do or expect X), arrivals (objects created at random or at fixed times)
//! and final expectations. A [`Scenario`] is a running plan. Like the controllers, it is part of the
//! [`Simulator`]: it exposes its next deadline, acts when that is reached, and is cloned with the simulator,
//! so a sandbox with a scenario can be rewound and re-executed deterministically. It reads no clocks or
//! files.
//!
//! - [`plan`]: steps and expectations
//! - [`arrivals`]: arrival processes
//! - [`mod@file`]: scenario files in TOML or YAML
//! - [`bundled`]: scenarios embedded in the binary

pub mod arrivals;
pub mod bundled;
mod check;
pub mod file;
pub mod plan;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::watch::WatchEvent;
use schedscope_api::{Duration, NamespacedName, Object, Rng, Str, Time, Uid};

use crate::edit::Edit;
use crate::simulator::Simulator;
use arrivals::{Arrival, Arrivals};
use plan::{Expectation, Plan, StepAction};

/// Maximum number of log entries retained.
const MAX_LOG_ENTRIES: usize = 1_000;

/// The result of evaluating an expectation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExpectationResult {
    /// Simulated time since the start.
    pub at: Duration,
    /// Line number in the scenario file, starting at 1.
    pub line: usize,
    /// The expected and the actual state, if the expectation failed.
    pub differs: Option<(String, String)>,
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
#[derive(Clone, Debug)]
pub struct Scenario {
    plan: Arc<Plan>,
    start: Time,
    next_step: usize,
    arrivals: Vec<Arrivals>,
    /// Lifetimes of the pods that are not bound yet.
    waiting: BTreeMap<Uid, Duration>,
    /// Bound pods, ordered by the time at which their lifetime ends.
    leaving: BTreeSet<(Time, NamespacedName, Uid)>,
    findings: Arc<Vec<ExpectationResult>>,
    n_failed: usize,
    said: VecDeque<ScenarioLogEntry>,
    /// Whether the final expectations have been evaluated.
    is_evaluated: bool,
}

/// An action that is due.
enum Due {
    StepAction(StepAction, usize),
    Arrival { name: Str, came: Arrival, lifetimes: Vec<Duration> },
    Leaves(NamespacedName, Uid),
}

impl Scenario {
    /// Starts a plan at `start`.
    pub fn new(plan: Arc<Plan>, start: Time) -> Self {
        let mut seeds = Rng::new(plan.seed);
        let arrivals =
            plan.arrivals.iter().map(|plan| Arrivals::new(Arc::clone(plan), seeds.next_u64(), start));
        let arrivals = arrivals.collect();
        Self {
            plan,
            start,
            next_step: 0,
            arrivals,
            waiting: BTreeMap::new(),
            leaving: BTreeSet::new(),
            findings: Arc::default(),
            n_failed: 0,
            said: VecDeque::new(),
            is_evaluated: false,
        }
    }

    /// Returns the plan.
    pub fn plan(&self) -> &Plan {
        &self.plan
    }

    /// Returns the results of the expectations evaluated so far.
    pub fn findings(&self) -> &[ExpectationResult] {
        &self.findings
    }

    /// Returns the number of failed expectations.
    pub const fn n_failed(&self) -> usize {
        self.n_failed
    }

    /// Returns the recent log entries.
    pub fn said(&self) -> impl Iterator<Item = &ScenarioLogEntry> {
        self.said.iter()
    }

    /// Returns the number of arrivals of each process.
    pub fn arrived(&self) -> impl Iterator<Item = (&Str, u64)> {
        self.arrivals.iter().map(|arrivals| (&arrivals.plan.name, arrivals.n()))
    }

    /// Returns the time and description of the next action.
    pub fn next_timeout(&self) -> Option<(Time, Str)> {
        let step = self.plan.steps.get(self.next_step);
        let step = step.map(|step| (self.start + step.at, Str::from("a step of the scenario")));
        let comes = self.arrivals.iter().filter_map(|arrivals| {
            Some((arrivals.next()?, Str::from(format!("{} arrives", arrivals.plan.name))))
        });
        let leaves = self.leaving.first().map(|(at, pod, _)| (*at, Str::from(format!("{pod} ends"))));
        let end = self.start + self.plan.lasts;
        let ends = (!self.is_evaluated).then(|| (end, Str::from("the scenario ends")));
        // On a tie, a step is reported first and the end last.
        step.into_iter().chain(comes).chain(leaves).chain(ends).min_by_key(|(at, _)| *at)
    }

    /// Whether any step, arrival, pod completion or the scenario's end is still to come.
    pub fn has_pending_work(&self) -> bool {
        self.next_step < self.plan.steps.len()
            || !self.is_evaluated
            || !self.leaving.is_empty()
            || self.arrivals.iter().any(|arrivals| arrivals.next().is_some())
    }

    /// Whether the scenario has ended.
    pub const fn is_over(&self) -> bool {
        self.is_evaluated
    }

    /// Starts or drops a pod's lifetime in response to a watch event.
    pub(super) fn observe(&mut self, event: &WatchEvent, now: Time) {
        if self.waiting.is_empty() {
            return;
        }
        match event {
            WatchEvent::Added(Object::Pod(pod)) | WatchEvent::Modified { new: Object::Pod(pod), .. } => {
                self.has_node(pod, now);
            }
            WatchEvent::Deleted(Object::Pod(pod)) => _ = self.waiting.remove(&pod.metadata.uid),
            _ => {}
        }
    }

    fn has_node(&mut self, pod: &Pod, now: Time) {
        if pod.is_assigned()
            && let Some(lifetime) = self.waiting.remove(&pod.metadata.uid)
        {
            self.leaving.insert((now + lifetime, pod.key(), pod.metadata.uid.clone()));
        }
    }

    /// Pops the next action that is due. Steps come before arrivals, in file order.
    fn next_due(&mut self, now: Time) -> Option<Due> {
        if let Some(step) = self.plan.steps.get(self.next_step).filter(|step| self.start + step.at <= now) {
            let due = Due::StepAction(step.action.clone(), step.line);
            self.next_step += 1;
            return Some(due);
        }
        if self.leaving.first().is_some_and(|(at, ..)| *at <= now) {
            let (_, pod, uid) = self.leaving.pop_first()?;
            return Some(Due::Leaves(pod, uid));
        }
        let next = self.arrivals.iter().enumerate().filter_map(|(index, it)| Some((it.next()?, index))).min();
        let (at, index) = next?;
        let arrivals = self.arrivals.get_mut(index).filter(|_| at <= now)?;
        let came = arrivals.arrive();
        let n = match &came {
            Arrival::Objects(objects) => objects.len(),
            Arrival::Manifest(_) => usize::try_from(arrivals.plan.copies).unwrap_or(1),
        };
        let lifetimes = (0..n).map_while(|_| arrivals.lifetime()).collect();
        Some(Due::Arrival { name: arrivals.plan.name.clone(), came, lifetimes })
    }

    fn say(&mut self, at: Duration, text: impl Into<Str>, is_error: bool) {
        if self.said.len() >= MAX_LOG_ENTRIES {
            self.said.pop_front();
        }
        self.said.push_back(ScenarioLogEntry { at, text: text.into(), is_error });
    }

    fn found(&mut self, at: Duration, line: usize, differs: Option<(String, String)>) {
        if let Some((wanted, found)) = &differs {
            self.n_failed += 1;
            let text = format!("line {line}: expected {wanted}, but {found}");
            self.say(at, text, true);
        }
        Arc::make_mut(&mut self.findings).push(ExpectationResult { at, line, differs });
    }
}

impl Simulator {
    /// Attaches a scenario that starts at the current time.
    #[must_use]
    pub fn with_scenario(mut self, plan: Arc<Plan>) -> Self {
        self.scenario = Some(Scenario::new(plan, self.now()));
        self.play_scenario();
        self
    }

    /// Returns the scenario, if any.
    pub fn scenario(&self) -> Option<&Scenario> {
        self.scenario.as_ref()
    }

    /// Runs the scenario actions that are due.
    pub(super) fn play_scenario(&mut self) {
        while let Some(due) = self.scenario.as_mut().and_then(|scenario| scenario.next_due(self.now)) {
            self.run_due(due);
        }
        self.evaluate_final_expectations();
    }

    fn run_due(&mut self, due: Due) {
        let at = self.elapsed();
        match due {
            Due::StepAction(StepAction::Edit(edit), line) => {
                let said = self.edit(&edit);
                self.log_scenario_result(at, said.map_err(|error| format!("line {line}: {error}")));
            }
            Due::StepAction(StepAction::Mark(name), _) => {
                // Copies and re-executions do not record markers.
                if self.is_recording() {
                    self.mark(&name);
                }
                self.log_scenario_result(at, Ok(name.to_string()));
            }
            Due::StepAction(StepAction::Note(text), _) => {
                if self.is_recording() {
                    self.note(&text);
                }
                self.log_scenario_result(at, Ok(text.to_string()));
            }
            Due::StepAction(StepAction::Expect(expectation), _) => self.judge(&expectation),
            Due::Arrival { name, came, lifetimes } => self.apply_arrival(&name, came, &lifetimes),
            Due::Leaves(pod, uid) => {
                let is_it =
                    self.api().objects().pods.get(&pod).is_some_and(|found| found.metadata.uid == uid);
                if is_it {
                    // The pod's lifetime is over, so remove it as if it had succeeded.
                    self.change(|api, _| api.remove(schedscope_api::Kind::Pod, &pod));
                }
            }
        }
    }

    fn apply_arrival(&mut self, name: &Str, came: Arrival, lifetimes: &[Duration]) {
        let at = self.elapsed();
        let before: BTreeSet<Uid> = match (&came, lifetimes) {
            (Arrival::Manifest(_), [_, ..]) => {
                self.api().objects().pods.values().map(|pod| pod.metadata.uid.clone()).collect()
            }
            _ => BTreeSet::new(),
        };
        let mut keys = Vec::new();
        let outcome = match came {
            Arrival::Manifest(text) => self.edit(&Edit::Apply { source: name.to_string(), text }),
            Arrival::Objects(objects) => {
                let mut outcome = Ok(String::new());
                for object in objects {
                    keys.push(object.key());
                    if let Err(error) = self.change(|api, now| api.apply(object, now)) {
                        outcome = Err(error.to_string());
                    }
                }
                outcome
            }
        };
        if let Err(error) = outcome {
            self.log_scenario_result(at, Err(format!("{name}: {error}")));
        }
        if lifetimes.is_empty() {
            return;
        }
        let pods = &self.api().objects().pods;
        let came: Vec<Arc<Pod>> = if keys.is_empty() {
            pods.values().filter(|pod| !before.contains(&pod.metadata.uid)).cloned().collect()
        } else {
            keys.iter().filter_map(|key| pods.get(key)).cloned().collect()
        };
        let now = self.now;
        let Some(scenario) = &mut self.scenario else { return };
        for (pod, lifetime) in came.iter().zip(lifetimes.iter().cycle()) {
            scenario.waiting.insert(pod.metadata.uid.clone(), *lifetime);
            scenario.has_node(pod, now);
        }
    }

    fn judge(&mut self, expectation: &Expectation) {
        let (at, line) = (self.elapsed(), expectation.line);
        let differs = check::check(self, &expectation.what).err();
        if let Some(scenario) = &mut self.scenario {
            scenario.found(at, line, differs);
        }
    }

    /// Evaluates the final expectations once the scenario's duration has elapsed and no action is due.
    fn evaluate_final_expectations(&mut self) {
        let Some(scenario) = &mut self.scenario else { return };
        if scenario.is_evaluated || self.now < scenario.start + scenario.plan.lasts {
            return;
        }
        scenario.is_evaluated = true;
        let plan = Arc::clone(&scenario.plan);
        for expectation in &plan.finally {
            self.judge(expectation);
        }
    }

    fn log_scenario_result(&mut self, at: Duration, said: Result<String, String>) {
        let Some(scenario) = &mut self.scenario else { return };
        match said {
            Ok(text) => scenario.say(at, text, false),
            Err(text) => scenario.say(at, text, true),
        }
    }
}
