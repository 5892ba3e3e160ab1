//! Compares the placement of a workload with its goals.

use std::sync::Arc;

use schedscope_api::distribution::Distribution;
use schedscope_api::objects::{Node, Pod};
use schedscope_sandbox::job::{Canceled, JobHandle};

use super::cause::{CauseSearch, PlacementCause};
use super::experiment::Experiment;
use super::goal::Goal;
use super::replicas::{Replicas, nodes_of};
use super::rules::{RuleResolver, profile_goals};
use crate::analysis::AnalysisError;
use crate::causes::ClusterState;

/// The weights that are tried for the plugin of a goal, in order.
const WEIGHTS: [i64; 8] = [2, 3, 4, 5, 10, 20, 50, 100];

/// Where the replicas of a workload are, and where they should be.
pub(crate) struct Placement<'a> {
    pub cluster: ClusterState<'a>,
    pub replicas: Replicas,
    /// The node of each replica.
    pub nodes: Vec<Arc<Node>>,
    /// The unmet goals come first.
    pub goals: Vec<Goal>,
    /// Why the first goal is not met, unless it is.
    pub cause: Option<PlacementCause>,
    /// The result of scheduling the replicas again without any change.
    pub(super) repeated: Option<Distribution>,
    experiment: Experiment,
}

impl<'a> Placement<'a> {
    /// Examines the workload of `pod`. Returns `None` unless all its pods have nodes that one of the profiles can choose.
    pub fn of(cluster: ClusterState<'a>, pod: &Pod, job: &JobHandle) -> Result<Option<Self>, AnalysisError> {
        let Some(replicas) = Replicas::of(cluster, pod) else { return Ok(None) };
        let nodes = nodes_of(&replicas.pods, cluster.objects());
        if nodes.len() < replicas.pods.len()
            || !cluster.scheduler.has_profile(&replicas.newest.spec.scheduler_name)
        {
            return Ok(None);
        }

        let experiment = Experiment::new(cluster.scheduler, &replicas);
        let mut goals = RuleResolver::new(cluster.scheduler).goals(&replicas);
        if goals.is_empty()
            && nodes.len() > 1
            && let Some(first) = experiment.first_cycle()
        {
            goals = profile_goals(&first, nodes.len());
        }
        goals.sort_by_cached_key(|goal| goal.n_misplaced(&nodes) == 0);

        let mut placement = Self { cluster, replicas, nodes, goals, cause: None, repeated: None, experiment };
        if let Some(search) = placement.search(job) {
            let (cause, repeated) = search.find()?;
            placement.cause = Some(cause);
            placement.repeated = repeated;
        }
        Ok(Some(placement))
    }

    /// Returns the goal that the cause is about.
    pub fn unmet(&self) -> Option<&Goal> {
        self.goals.first().filter(|goal| goal.n_misplaced(&self.nodes) > 0)
    }

    fn search<'s>(&'s self, job: &'s JobHandle) -> Option<CauseSearch<'s>> {
        let Self { cluster, replicas, nodes, experiment, .. } = self;
        Some(CauseSearch { cluster: *cluster, replicas, nodes, goal: self.unmet()?, experiment, job })
    }

    /// Returns a goal that another placement must meet and does not: the unmet one, or a rule of the pods that holds now.
    pub fn missed_by(&self, nodes: &[Arc<Node>]) -> Option<&Goal> {
        let held = self.goals.iter().filter(|goal| goal.is_own() && goal.n_misplaced(&self.nodes) == 0);
        self.unmet().into_iter().chain(held).find(|goal| goal.n_misplaced(nodes) > 0)
    }

    /// Returns the weights of the unmet goal's plugin with which new replicas meet it, lowest first.
    pub fn sufficient_weights(&self, job: &JobHandle) -> Result<&'static [i64], Canceled> {
        let Some(search) = self.search(job) else { return Ok(&[]) };

        for (position, weight) in WEIGHTS.into_iter().enumerate() {
            let experiment = self.experiment.with_weight(search.goal.plugin(), weight);
            if search.always_below(&experiment, 1)?.is_some() {
                return Ok(&WEIGHTS[position..]);
            }
        }
        Ok(&[])
    }
}
