//! Runs a sandbox until it is idle and collects the outcome.

use std::collections::BTreeMap;
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::watch::WatchEvent;
use schedscope_api::{Duration, NamespacedName, Object, Time, Uid};
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::job::JobHandle;
use schedscope_sandbox::run::{PodResult, pod_result, run_with_observer};
use schedscope_sandbox::scenario::Scenario;
use schedscope_sandbox::simulator::Simulator;

use super::measures::{Totals, Waits, measure};
use crate::analysis::{Analysis, AnalysisError, scratch_copy};

/// Runs a copy of a sandbox until it is idle or its scenario ends. Progress is the number of scheduling cycles.
#[derive(Clone, Copy, Debug, Default)]
pub struct Simulation {
    /// The simulated duration of one scheduling cycle.
    pub cycle_time: Duration,
}

impl Analysis for Simulation {
    type Report = Totals;

    fn run(self, base: &Simulator, job: &JobHandle) -> Result<Totals, AnalysisError> {
        Ok(simulate(&mut scratch_copy(base), &[], self.cycle_time, job)?.totals)
    }
}

/// The result of a run.
pub(super) struct Outcome {
    /// Pods that exist at the end of the run.
    pub pods: BTreeMap<NamespacedName, PodResult>,
    /// Last state of each deleted pod.
    pub deleted: BTreeMap<NamespacedName, Arc<Pod>>,
    /// Preemption victims, in order.
    pub victims: Vec<Arc<Pod>>,
    /// Maps each replacement pod to the pod that it replaces.
    pub replacements: BTreeMap<NamespacedName, NamespacedName>,
    /// Result message of each change.
    pub messages: Vec<String>,
    pub totals: Totals,
}

/// Collects wait times, deletions and preemption victims from the watch events of a run.
struct Watcher {
    /// Pending pods and the time at which each started to wait.
    waiting: BTreeMap<Uid, Time>,
    waits: Vec<Duration>,
    deleted: BTreeMap<NamespacedName, Arc<Pod>>,
    victims: Vec<Arc<Pod>>,
}

impl Watcher {
    fn new(simulator: &Simulator) -> Self {
        let now = simulator.now();
        let pods = simulator.api().objects().pods.values();
        let waiting = pods
            .filter(|pod| !pod.is_assigned() && !pod.is_terminal())
            .map(|pod| (pod.metadata.uid.clone(), now));
        Self { waiting: waiting.collect(), waits: Vec::new(), deleted: BTreeMap::new(), victims: Vec::new() }
    }

    /// Processes the simulator's latest watch events.
    fn observe(&mut self, simulator: &Simulator) {
        let now = simulator.now();
        for event in simulator.last_events() {
            match event {
                WatchEvent::Added(Object::Pod(pod)) => {
                    self.deleted.remove(&pod.key());
                    if !pod.is_assigned() {
                        self.waiting.insert(pod.metadata.uid.clone(), now);
                    }
                }
                WatchEvent::Modified { old: Object::Pod(old), new: Object::Pod(new) } => {
                    if new.is_assigned()
                        && let Some(since) = self.waiting.remove(&new.metadata.uid)
                    {
                        self.waits.push(now - since);
                    }
                    if new.is_terminating() && !old.is_terminating() {
                        self.on_pod_removed(new);
                    }
                }
                WatchEvent::Deleted(Object::Pod(pod)) => {
                    self.waiting.remove(&pod.metadata.uid);
                    if !pod.is_terminating() {
                        self.on_pod_removed(pod);
                    }
                    self.deleted.insert(pod.key(), Arc::clone(pod));
                }
                _ => {}
            }
        }
    }

    fn on_pod_removed(&mut self, pod: &Arc<Pod>) {
        if pod.is_preempted() {
            self.victims.push(Arc::clone(pod));
        }
    }
}

/// Applies an edit and returns its result message.
pub(super) fn apply_edit(simulator: &mut Simulator, edit: &Edit) -> Result<String, AnalysisError> {
    match simulator.edit(edit) {
        Ok(outcome) => Ok(outcome.to_string()),
        Err(error) => Err(AnalysisError::Edit { edit: edit.to_string(), error: error.into() }),
    }
}

/// Applies `edits` and runs the sandbox until it is idle or its scenario ends.
pub(super) fn simulate(
    simulator: &mut Simulator,
    edits: &[Edit],
    cycle_time: Duration,
    job: &JobHandle,
) -> Result<Outcome, AnalysisError> {
    let start = simulator.now();
    let before = simulator.scheduler().counts();
    let mut watcher = Watcher::new(simulator);
    let mut messages = Vec::new();
    for edit in edits {
        messages.push(simulator.capture_events(|simulator| apply_edit(simulator, edit))?);
        watcher.observe(simulator);
    }
    let is_complete = run_with_observer(simulator, cycle_time, &mut |simulator, op| {
        watcher.observe(simulator);
        job.report(job.done() + usize::from(op.is_step()), 0).is_ok()
            && !simulator.scenario().is_some_and(Scenario::is_over)
    });
    simulator.api().quota.check()?;
    if !is_complete {
        job.check()?;
    }
    let counts = simulator.scheduler().counts();
    let pods = &simulator.api().objects().pods;
    let placed = pods.values().filter(|pod| pod.is_assigned()).count();
    Ok(Outcome {
        totals: Totals {
            placed,
            pending: pods.len() - placed,
            preempted: watcher.victims.len(),
            attempts: (counts.cycles - before.cycles, counts.failed - before.failed),
            waits: Waits::new(watcher.waits),
            measures: measure(&simulator.scheduler().view().nodes),
            simulated: simulator.now() - start,
        },
        pods: pods.iter().map(|(key, pod)| (key.clone(), pod_result(simulator, key, pod.uid()))).collect(),
        deleted: watcher.deleted,
        victims: watcher.victims,
        replacements: simulator.replacements().clone(),
        messages,
    })
}
