//! Simulates the scale-up of autoscaled pools during a what-if run.
//!
//! Nodes are added only once the run is idle, because a node takes longer to start than a pod, by an unknown time.

use std::collections::{BTreeMap, BTreeSet};

use schedscope_api::autoscaling::GroupId;
use schedscope_api::control_plane::Halted;
use schedscope_api::objects::Pod;
use schedscope_api::{Duration, Str};
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::job::JobHandle;

use super::simulation::{Run, activate_all, apply_edit};
use crate::analysis::AnalysisError;
use crate::autoscaling::{
    Arrival, Estimator, MAX_PODS, NewNode, PoolAnswer, PoolReason, Review, ScaleUp, unschedulable_pods,
};
use crate::causes::WorkloadName;
use crate::cluster::ClusterState;

/// What the pools have done in a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Growth {
    /// The workloads with a pod that waits for a new node, each with the pool that can add it.
    pub waiting: BTreeMap<WorkloadName, GroupId>,
    /// The workloads with a pod for which no node is added, each with the best answer of any pool.
    pub refused: BTreeMap<WorkloadName, PoolAnswer>,
    pub(crate) nodes: Vec<NewNode>,
}

/// Where and for whom the pools may grow.
pub(crate) struct GrowthScope<'a> {
    /// Selects the pods for which nodes are added. Other Pending pods may still be scheduled on the new nodes.
    pub is_served: &'a dyn Fn(&Pod) -> bool,
    pub review: Review<'a>,
    /// The zones in which no node starts.
    pub failed_zones: &'a BTreeSet<Str>,
}

impl Growth {
    /// Returns the edits that add the new nodes to a sandbox, which has no cloud to do that.
    pub fn edits(&self) -> impl Iterator<Item = Edit> {
        self.nodes.iter().map(NewNode::edit)
    }

    /// Adds nodes to an idle run and continues it, until no pool adds another.
    pub(crate) fn simulate(
        run: &mut Run,
        scope: &GrowthScope<'_>,
        job: &JobHandle,
    ) -> Result<Self, AnalysisError> {
        let mut growth = Self::default();
        let mut n_left = MAX_PODS;
        loop {
            let mut pods = unschedulable_pods(run.sandbox.scheduler());
            pods.retain(|pod| (scope.is_served)(pod));
            if pods.is_empty() || run.sandbox.halted() != Halted::default() {
                return Ok(growth);
            }

            let cluster = ClusterState::of(&run.sandbox);
            let mut estimator = Estimator::new(cluster).without_zones(scope.failed_zones);
            let Some(any_pool) = estimator.pools().first().map(|pool| pool.group.id()) else {
                return Ok(growth);
            };

            let skipped = pods.split_off(n_left.min(pods.len()));
            let ScaleUp { nodes, served, refused } = ScaleUp::plan(&mut estimator, &pods, scope.review, job)?;
            if nodes.is_empty() {
                let pool = GroupId { name: "".into(), ..any_pool };
                let unknown =
                    PoolAnswer { pool, arrival: Arrival::Unknown, reason: PoolReason::NotSimulated };
                let all = skipped.into_iter().map(|pod| (pod, unknown.clone())).chain(refused);
                growth.refused = all.map(|(pod, answer)| (cluster.replica_owner(&pod), answer)).collect();
                return Ok(growth);
            }

            n_left -= served.len();
            for (pod, pool) in served {
                let workload = cluster.replica_owner(&pod);
                run.observed.readiness.observe_wait(&workload);
                growth.waiting.entry(workload).or_insert(pool);
            }

            let n_bound = run.sandbox.scheduler().counts().bound;
            for node in &nodes {
                run.change(|sandbox| apply_edit(sandbox, &node.edit()))?;
            }
            growth.nodes.extend(nodes);
            run.change(activate_all)?;
            run.settle(Duration::ZERO, job)?;

            // Something other than a filter holds the pods, such as a gang or an extender.
            if run.sandbox.scheduler().counts().bound == n_bound {
                n_left = 0;
            }
        }
    }
}
