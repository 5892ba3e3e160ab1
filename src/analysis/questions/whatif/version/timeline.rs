//! The changes to a cluster during one session, and the decisions between them, which any scheduler can repeat.

use std::collections::BTreeSet;
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::watch::WatchEvent;
use schedscope_api::{Object, ObjectStore, Time};
use schedscope_sandbox::controllers::pod_replacement::{
    EvictionOutcome, controller_reference, eviction_outcome, is_controlled_by, recreated_pod,
};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::input::Input;

use super::decision::ReleaseDecision;
use super::report::PodRole;

/// The number of pairs of a running pod and a node above which further replicas of a workload are not evaluated.
const MAX_REPLICA_EVALUATIONS: usize = 500_000;

/// A pod that is evaluated at one point of the session.
#[derive(Debug)]
pub(super) struct Sample {
    pub pod: Arc<Pod>,
    pub role: PodRole,
    /// Number of changes that precede the evaluation.
    n_changes: usize,
    /// The pods that were assumed on a node and not yet bound.
    assumed: Arc<[Arc<Pod>]>,
}

/// The watch events of a session, and the pods to evaluate between them.
#[derive(Debug, Default)]
pub(super) struct Timeline {
    changes: Vec<(Time, Input)>,
    pub samples: Vec<Sample>,
    /// Number of running pods that are not evaluated because another replica is.
    pub n_skipped_replicas: usize,
    has_running_pods: bool,
    /// The observed scheduler's number of cycles and assumed pods after the last step.
    n_cycles: u64,
    assumed: Arc<[Arc<Pod>]>,
}

impl Timeline {
    /// Appends an input if it is a change to an object, and the resize that it defers.
    pub fn push_input(&mut self, at: Time, input: &Input) {
        if matches!(input, Input::Added(_) | Input::Updated { .. } | Input::Deleted(_)) {
            self.changes.push((at, input.clone()));
        }

        if let Input::Updated { old: Object::Pod(old), new: Object::Pod(new) } = input
            && new.has_deferred_resize()
            && (!old.has_deferred_resize() || old.spec != new.spec)
        {
            self.push_sample(Arc::clone(new), PodRole::Resized);
        }
    }

    /// Appends a change to an object.
    pub(crate) fn push_event(&mut self, at: Time, event: WatchEvent) {
        self.changes.push((at, event.into()));
    }

    /// Appends the pod of the cycle that a tracing scheduler has started since the last call, if any.
    pub(crate) fn push_cycle(&mut self, scheduler: &Scheduler) {
        let n_cycles = std::mem::replace(&mut self.n_cycles, scheduler.counts().cycles);
        let trace =
            scheduler.newest_trace().filter(|trace| self.n_cycles > n_cycles && trace.number > n_cycles);
        let pod = trace.map(|trace| &trace.pod_info.pod);
        if let Some(pod) = pod.filter(|pod| !pod.is_terminating() && !pod.is_assigned()) {
            self.push_sample(Arc::clone(pod), PodRole::Pending);
        }
        self.assumed = scheduler.assumed_pods().cloned().collect();
    }

    /// Continues with a scheduler whose earlier cycles are not part of the session.
    pub fn skip_to(&mut self, scheduler: &Scheduler) {
        (self.n_cycles, self.assumed) =
            (scheduler.counts().cycles, scheduler.assumed_pods().cloned().collect());
    }

    /// Appends the running pods that a scheduler could place again or resize. Only the first call has an effect.
    pub(crate) fn push_running_pods(&mut self, objects: &ObjectStore) {
        if std::mem::replace(&mut self.has_running_pods, true) {
            return;
        }

        for pod in objects.pods.values().filter(|pod| pod.has_deferred_resize() && !pod.is_terminal()) {
            self.push_sample(Arc::clone(pod), PodRole::Resized);
        }

        let is_movable = |pod: &&Arc<Pod>| {
            pod.is_assigned()
                && !pod.is_terminal()
                && !pod.is_terminating()
                && eviction_outcome(pod) != EvictionOutcome::NodeBound
        };
        let mut controllers = BTreeSet::new();
        // Each pod of a StatefulSet has its own volumes.
        let (first, replicas): (Vec<_>, Vec<_>) =
            (objects.pods.values().filter(is_movable)).partition(|pod| {
                is_controlled_by(pod, "StatefulSet") || controllers.insert(controller_reference(pod))
            });

        let n_replicas = (MAX_REPLICA_EVALUATIONS / objects.nodes.len().max(1)).saturating_sub(first.len());
        self.n_skipped_replicas = replicas.len().saturating_sub(n_replicas);
        for pod in first.into_iter().chain(replicas.into_iter().take(n_replicas)) {
            self.push_sample(Arc::clone(pod), PodRole::Recreated);
        }
    }

    fn push_sample(&mut self, pod: Arc<Pod>, role: PodRole) {
        self.samples.push(Sample {
            pod,
            role,
            n_changes: self.changes.len(),
            assumed: Arc::clone(&self.assumed),
        });
    }

    /// Passes the changes to a new scheduler, and returns its decisions for the samples with the given ascending
    /// indexes. A pod of another scheduler has none.
    pub fn decisions(
        &self,
        mut scheduler: Scheduler,
        indexes: impl Iterator<Item = usize>,
    ) -> Vec<Option<ReleaseDecision>> {
        let mut changes = self.changes.iter();
        let mut n_applied = 0;

        let decide = |sample: &Sample| {
            for (at, input) in changes.by_ref().take(sample.n_changes - n_applied) {
                scheduler.handle(*at, input.clone());
                while scheduler.poll_effect().is_some() {}
            }
            n_applied = sample.n_changes;
            scheduler.prepare_snapshot();
            sample.decide(scheduler.clone())
        };
        indexes.filter_map(|index| self.samples.get(index)).map(decide).collect()
    }
}

impl Sample {
    fn decide(&self, mut scheduler: Scheduler) -> Option<ReleaseDecision> {
        let now = scheduler.now();
        for new in self.assumed.iter().filter(|assumed| assumed.uid() != self.pod.uid()) {
            if let Some(old) =
                scheduler.objects().pods.get(&new.key()).filter(|old| !old.is_assigned()).cloned()
            {
                scheduler.handle(now, Input::Updated { old: old.into(), new: Arc::clone(new).into() });
            }
        }

        if self.role == PodRole::Resized {
            return Some(ReleaseDecision::of_resize(&scheduler, &self.pod));
        }

        let mut pod = Arc::clone(&self.pod);
        if pod.is_assigned() {
            scheduler.handle(now, Input::Deleted(Arc::clone(&pod).into()));
            let mut new = recreated_pod(&pod, pod.metadata.name.clone());
            // No controller runs that would create new claims, so the pod must still own its old ones.
            new.metadata.uid = pod.uid().clone();
            new.status.resource_claim_statuses.clone_from(&pod.status.resource_claim_statuses);
            new.status.extended_resource_claim_status.clone_from(&pod.status.extended_resource_claim_status);
            pod = Arc::new(new);
        }

        ReleaseDecision::of(&scheduler.evaluate_with_post_filter(&pod)?)
    }
}
