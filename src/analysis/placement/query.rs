//! Compares the placement of a workload with its goals.

use std::sync::Arc;

use schedscope_api::objects::{Node, Pod};
use schedscope_sandbox::job::{Canceled, JobHandle};

use super::experiment::Experiment;
use super::goal::Goal;
use super::replicas::{Replicas, nodes_of};
use super::rules::{RuleResolver, profile_goals};
use super::search::{Attribution, CauseSearch};
use super::trials::Trials;
use crate::analysis::AnalysisError;
use crate::cluster::ClusterState;
use crate::past::Past;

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
    pub attribution: Option<Attribution>,
    experiment: Experiment,
}

impl<'a> Placement<'a> {
    /// Examines the workload of `pod`. Returns `None` unless all its pods have nodes that a scheduler has chosen.
    pub fn of(
        cluster: ClusterState<'a>,
        pod: &Pod,
        past: &Past<'_>,
        job: &JobHandle,
    ) -> Result<Option<Self>, AnalysisError> {
        let Some(replicas) = Replicas::of(cluster, pod) else { return Ok(None) };
        let nodes = nodes_of(&replicas.pods, cluster.objects());
        if nodes.len() < replicas.pods.len() {
            return Ok(None);
        }

        let experiment = Experiment::new(cluster.scheduler, &replicas.pods);
        let mut resolver = RuleResolver::new(cluster.scheduler);
        let usable = resolver.usable_nodes(&replicas.newest);
        let mut goals = resolver.goals(&replicas);
        if goals.is_empty()
            && nodes.len() > 1
            && let Some(first) = experiment.first_cycle()
        {
            goals = profile_goals(&first, &usable, nodes.len());
        }
        goals.sort_by_cached_key(|goal| (goal.n_misplaced(&nodes) == 0, goal.lacks_domains()));

        let mut placement = Self { cluster, replicas, nodes, goals, attribution: None, experiment };
        if let Some(goal) = placement.unmet() {
            let Self { replicas, nodes, goals, experiment, .. } = &placement;
            let other_goals = &goals[1..];
            let search =
                CauseSearch { cluster, replicas, nodes, usable: &usable, goal, other_goals, experiment, job };
            placement.attribution = Some(search.find(past)?);
        }
        Ok(Some(placement))
    }

    /// Returns the goal that the cause is about.
    pub fn unmet(&self) -> Option<&Goal> {
        self.goals.first().filter(|goal| goal.n_misplaced(&self.nodes) > 0)
    }

    /// Returns the goal that a fix must meet: the unmet rule or, if its topology key puts all nodes in the same domain,
    /// the same rule by hostname.
    pub fn target(&self) -> Option<&Goal> {
        let unmet = self.unmet()?;
        let by_hostname = unmet.by_hostname.as_deref().filter(|goal| goal.n_misplaced(&self.nodes) > 0);
        Some(by_hostname.unwrap_or(unmet))
    }

    /// Returns the pods' own rules that can have an effect, apart from the unmet one.
    pub fn other_rules(&self) -> impl Iterator<Item = &Goal> {
        let others = self.goals.iter().skip(usize::from(self.unmet().is_some()));
        others.filter(|goal| goal.is_own() && !goal.lacks_domains())
    }

    /// Returns the goal that rules out placing the replicas on `nodes`: the target if that placement misses it, or else
    /// another rule for which it misplaces more replicas than the current one.
    pub fn missed_by(&self, nodes: &[Arc<Node>]) -> Option<&Goal> {
        let missed = self.target().filter(|goal| goal.n_misplaced(nodes) > 0);
        missed.or_else(|| {
            self.other_rules().find(|goal| goal.n_misplaced(nodes) > goal.n_misplaced(&self.nodes))
        })
    }

    /// Returns the weights of the unmet goal's plugin with which new replicas meet it, lowest first.
    pub fn sufficient_weights(&self, job: &JobHandle) -> Result<&'static [i64], Canceled> {
        let Some(goal) = self.unmet() else { return Ok(&[]) };
        let trials = Trials { n_misplaced: &|nodes| goal.n_misplaced(nodes), job };

        for (position, weight) in WEIGHTS.into_iter().enumerate() {
            let experiment = self.experiment.with_weight(goal.plugin(), weight);
            if trials.always_below(&experiment, 1)?.is_some() {
                return Ok(&WEIGHTS[position..]);
            }
        }
        Ok(&[])
    }
}
