//! Runs a sandbox until it is idle and collects the outcome.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::watch::WatchEvent;
use schedscope_api::{Duration, NamespacedName, Object, Str, Time};
use schedscope_recording::comparison::RunOutcome;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::{Edit, NodeSelection};
use schedscope_sandbox::job::JobHandle;
use schedscope_sandbox::missed_requeue::{FlushObserver, MissedRequeue};
use schedscope_sandbox::run::{RunStep, run_with_observer};
use schedscope_sandbox::scenario::Scenario;
use schedscope_scheduler::view::Counts;

use super::measures::{LazyMeasures, Totals};
use super::readiness::ReadinessLog;
use crate::analysis::{AnalysisError, scratch_copy};

/// What was observed during a run.
#[derive(Default)]
pub(super) struct Observations {
    /// Preemption victims, in order.
    pub victims: Vec<Arc<Pod>>,
    /// The pods that were nominated for each node, which are those that preempted there.
    pub nominations: BTreeMap<Str, BTreeSet<NamespacedName>>,
    /// The pods whose graceful deletion began, in order, each with that time.
    pub terminations: Vec<(Time, Arc<Pod>)>,
    pub readiness: ReadinessLog,
    /// Result message of each change.
    pub messages: Vec<String>,
    flushes: FlushObserver,
    outcome: RunOutcome,
}

impl Observations {
    /// Processes the sandbox's latest watch events.
    fn observe(&mut self, sandbox: &Sandbox) {
        let now = sandbox.now();
        self.flushes.observe(sandbox.scheduler(), sandbox.last_events());

        for event in sandbox.last_events() {
            self.readiness.observe(sandbox, event);
            match event {
                WatchEvent::Added(Object::Pod(pod)) => self.outcome.on_pod_changed(now, pod),
                WatchEvent::Modified { old: Object::Pod(old), new: Object::Pod(new) } => {
                    self.outcome.on_pod_changed(now, new);
                    if !new.status.nominated_node_name.is_empty() {
                        let node = new.status.nominated_node_name.clone();
                        self.nominations.entry(node).or_default().insert(new.key());
                    }
                    if new.is_terminating() && !old.is_terminating() {
                        self.terminations.push((now, Arc::clone(new)));
                        self.on_pod_removed(new);
                    }
                }
                WatchEvent::Deleted(Object::Pod(pod)) => {
                    self.outcome.on_pod_deleted(now, pod);
                    if !pod.is_terminating() {
                        self.on_pod_removed(pod);
                    }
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
pub(super) fn apply_edit(sandbox: &mut Sandbox, edit: &Edit) -> Result<String, AnalysisError> {
    match sandbox.edit(edit) {
        Ok(outcome) => Ok(outcome.to_string()),
        Err(error) => Err(AnalysisError::Edit { edit: edit.to_string(), error: error.into() }),
    }
}

/// Moves all queued pods to activeQ, as kube-scheduler's periodic flush does within minutes. Adding a node does not
/// requeue every pod that fits on it.
pub(super) fn activate_all(sandbox: &mut Sandbox) -> Result<(), AnalysisError> {
    let scheduler = sandbox.scheduler();
    let queued = scheduler.objects().pods.unassigned().values().filter(|pod| scheduler.is_queued(pod.uid()));
    for pod in queued.map(|pod| pod.key()).collect::<Vec<_>>() {
        apply_edit(sandbox, &Edit::Activate(pod))?;
    }
    Ok(())
}

/// Returns the names of the nodes that `edit` selects.
pub(super) fn resolve(
    nodes: &NodeSelection,
    sandbox: &Sandbox,
    edit: &Edit,
) -> Result<Vec<Str>, AnalysisError> {
    nodes
        .resolve(sandbox.api())
        .map_err(|error| AnalysisError::Edit { edit: edit.to_string(), error: error.into() })
}

/// A sandbox, with what has been observed in it since the start of a simulation.
pub(crate) struct Run {
    pub sandbox: Sandbox,
    pub(super) observed: Observations,
    started: Time,
    counts_at_start: Counts,
}

impl Run {
    pub fn new(sandbox: Sandbox) -> Self {
        let mut observed =
            Observations { flushes: FlushObserver::new(sandbox.scheduler()), ..Observations::default() };
        for pod in sandbox.api().objects().pods.unassigned().values() {
            observed.outcome.on_pod_changed(sandbox.now(), pod);
        }
        Self { observed, started: sandbox.now(), counts_at_start: sandbox.scheduler().counts(), sandbox }
    }

    /// Returns a copy of `base` that has run until it is idle.
    pub fn settled(base: &Sandbox, job: &JobHandle) -> Result<Sandbox, AnalysisError> {
        let mut run = Self::new(scratch_copy(base));
        run.settle(Duration::ZERO, job)?;
        Ok(run.sandbox)
    }

    /// Changes the sandbox, and observes the immediate effects.
    pub fn change<R>(&mut self, operation: impl FnOnce(&mut Sandbox) -> R) -> R {
        let result = self.sandbox.capture_events(operation);
        self.observed.observe(&self.sandbox);
        result
    }

    pub(super) fn apply(&mut self, edit: &Edit) -> Result<(), AnalysisError> {
        let message = self.change(|sandbox| apply_edit(sandbox, edit))?;
        self.observed.messages.push(message);
        match edit {
            Edit::NodeDown(nodes) => {
                for node in resolve(nodes, &self.sandbox, edit)? {
                    self.observed.readiness.observe_node(&self.sandbox, &node, false);
                }
            }
            Edit::NodeUp(node) => self.observed.readiness.observe_node(&self.sandbox, node, true),
            _ => {}
        }
        Ok(())
    }

    /// Runs the sandbox until it is idle or its scenario ends.
    pub fn settle(&mut self, cycle_time: Duration, job: &JobHandle) -> Result<(), AnalysisError> {
        let is_complete = run_with_observer(&mut self.sandbox, cycle_time, &mut |sandbox, step| {
            self.observed.observe(sandbox);
            job.report(job.done() + usize::from(step == RunStep::Cycle), 0).is_ok()
                && !sandbox.scenario().is_some_and(Scenario::is_over)
        })?;
        self.sandbox.api().quota.check()?;
        if !is_complete {
            job.check()?;
        }
        Ok(())
    }

    /// Returns the pods that only the periodic flush got scheduled.
    pub fn missed_requeue(&self) -> Option<MissedRequeue> {
        self.observed.flushes.missed_requeue()
    }

    /// Sums up the run so far.
    pub(super) fn totals(&self) -> Totals {
        let Self { sandbox, observed, counts_at_start: before, .. } = self;
        let counts = sandbox.scheduler().counts();
        let pods = &sandbox.api().objects().pods;
        let placed = pods.len() - pods.unassigned().len();
        let is_foreign = |pod: &&Arc<Pod>| !sandbox.scheduler().has_profile(&pod.spec.scheduler_name);
        let not_evaluated = pods.unassigned().values().filter(is_foreign).count();

        Totals {
            placed,
            pending: pods.len() - placed - not_evaluated,
            not_evaluated,
            preempted: observed.victims.len(),
            attempts: (counts.cycles - before.cycles, counts.failed - before.failed),
            waits: observed.outcome.waits(),
            measures: LazyMeasures::of(sandbox.scheduler()),
            simulated: sandbox.now() - self.started,
        }
    }
}
