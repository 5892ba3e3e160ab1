//! Schedules the pods that would get a node alone, to find out whether they also get one together.

use std::collections::BTreeSet;
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{Kind, NamespacedName, PodTable, Str};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::job::{Canceled, JobHandle};

use super::report::{Displacement, Turnover};
use crate::analysis::scratch_copy;
use crate::causes::{find_causes, leaving_pods};
use crate::cluster::ClusterState;
use crate::diagnosis::is_stuck_terminating;

/// Maximum number of times that terminating pods are removed. Each round can start further preemptions.
const MAX_TERMINATION_ROUNDS: usize = 4;

/// A copy of a cluster in which the scheduler has attempted some of the Pending pods, and no others.
pub(super) struct JointRun {
    sandbox: Sandbox,
    /// The pods before the run.
    original: PodTable,
    attempted: BTreeSet<NamespacedName>,
}

impl JointRun {
    /// Attempts each of `pods` once, in the order of the queue.
    ///
    /// # Errors
    /// Returns an error if the job is canceled.
    pub fn new(base: &Sandbox, pods: &[&Arc<Pod>], job: &JobHandle) -> Result<Self, Canceled> {
        let attempted: BTreeSet<NamespacedName> = pods.iter().map(|pod| pod.key()).collect();

        // A nominated pod keeps its reservation, and the members of a group count toward its minimum.
        let is_needed = |pod: &Pod| {
            !pod.status.nominated_node_name.is_empty()
                || pod.pod_group_name().is_some()
                || attempted.contains(&pod.key())
        };
        let pending = base.api().objects().pods.unassigned().values();
        let others: Vec<Arc<Pod>> = pending.filter(|pod| !is_needed(pod)).cloned().collect();

        let original = base.scheduler().objects().pods.clone();
        // With an injected fault, a pod that fits might not be bound.
        let mut run = Self { sandbox: scratch_copy(base).without_faults(), original, attempted };
        run.attempt_without(&others, job)?;
        Ok(run)
    }

    /// Removes the terminating pods that are not stuck, and attempts the remaining Pending pods again. Victims that
    /// these attempts preempt are removed in the next round. Returns all removed pods.
    ///
    /// # Errors
    /// Returns an error if the job is canceled.
    pub fn finish_terminations(&mut self, job: &JobHandle) -> Result<Vec<Arc<Pod>>, Canceled> {
        let mut gone = Vec::new();
        for _ in 0..MAX_TERMINATION_ROUNDS {
            let cluster = ClusterState::of(&self.sandbox);
            let mut leaving = leaving_pods(cluster);
            leaving.retain(|pod| !is_stuck_terminating(cluster, pod));
            if leaving.is_empty() {
                break;
            }

            self.attempt_without(&leaving, job)?;
            gone.append(&mut leaving);
        }
        Ok(gone)
    }

    /// Returns the number of pods that have been preempted, including those before the run.
    pub fn n_preempted(&self) -> u64 {
        self.sandbox.scheduler().counts().preempted
    }

    /// Returns the node that a pod is bound to.
    pub fn node_of(&self, pod: &Pod) -> Option<&Str> {
        let pod = self.sandbox.api().objects().pods.get(&pod.key())?;
        pod.is_assigned().then_some(&pod.spec.node_name)
    }

    /// Returns a pod in its present state, if it has no node and none is reserved for it.
    pub fn left_over(&self, pod: &Pod) -> Option<&Arc<Pod>> {
        // A pod with a nominated node has preempted, or is in its binding cycle.
        let pod = self.sandbox.scheduler().objects().pods.get(&pod.key());
        pod.filter(|pod| !pod.is_assigned() && pod.status.nominated_node_name.is_empty())
    }

    /// Returns what the run has changed on the nodes. Assumed pods count as placed. It reads every pod.
    pub fn turnover(&self) -> Turnover {
        let scheduler = self.sandbox.scheduler();
        let pods = &scheduler.objects().pods;

        let bound = self.attempted.iter().filter_map(|key| pods.get(key)).filter(|pod| pod.is_assigned());
        let gone = self.original.iter().filter(|(key, pod)| pod.is_assigned() && !pods.contains_key(*key));

        Turnover {
            placed: bound.chain(scheduler.assumed_pods()).cloned().collect(),
            gone: gone.map(|(key, _)| key.clone()).collect(),
        }
    }

    /// Returns what blocks a pod that is left over, or `None` if it still fits. `turnover` is [`Self::turnover`].
    pub fn displacement(&self, pod: &Arc<Pod>, turnover: &Arc<Turnover>) -> Option<Displacement> {
        let diagnosis = find_causes(ClusterState::of(&self.sandbox), pod);
        let cause = diagnosis.cause()?.clone();

        let mut rivals: Vec<&Arc<Pod>> = turnover
            .placed
            .iter()
            .filter(|it| diagnosis.nodes.binary_search(&it.spec.node_name).is_ok())
            .collect();
        // A pod of lower priority usually gets only what this one could not use.
        if rivals.iter().any(|it| it.priority() >= pod.priority()) {
            rivals.retain(|it| it.priority() >= pod.priority());
        }

        let rivals = rivals.into_iter().map(|it| it.key()).collect();
        Some(Displacement { cause, funnel: diagnosis.funnel, turnover: Arc::clone(turnover), rivals })
    }

    /// Removes pods without replacing them, and runs one cycle for each Pending pod.
    fn attempt_without(&mut self, removed: &[Arc<Pod>], job: &JobHandle) -> Result<(), Canceled> {
        removed.iter().for_each(|pod| self.sandbox.suspend_owners(pod));
        self.sandbox.apply_external_change(|api, _| {
            for pod in removed {
                api.remove(Kind::Pod, &pod.key());
            }
        });

        let n_cycles = self.sandbox.scheduler().n_pending();
        for cycle in 0..n_cycles {
            job.report(cycle, n_cycles)?;
            if !self.sandbox.step_cycle() {
                break;
            }
        }
        Ok(())
    }
}
