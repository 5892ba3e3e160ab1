//! Finds out why a goal is not met.
//!
//! If the replicas miss the goal again when they are scheduled now, the cause is in the present: a filter, or a factor
//! without which they do better. Otherwise it is in the past, and the experiments restore what is known of that.

use std::sync::Arc;

use schedscope_api::distribution::Distribution;
use schedscope_api::objects::{Node, Pod};
use schedscope_api::workload_name::apparent_owner;
use schedscope_api::workloads::WorkloadKind;
use schedscope_api::{Kind, Str};
use schedscope_sandbox::edit::{Edit, WorkloadSelector};
use schedscope_sandbox::job::{Canceled, JobHandle};
use schedscope_sandbox::variation::Variation;
use schedscope_sandbox::with_default_controllers;
use schedscope_scheduler::extender_policy::ExtenderPolicy;
use schedscope_scheduler::framework::ScoreOrigin;
use schedscope_scheduler::full_evaluation::{PodEvaluation, Rejection};
use schedscope_scheduler::plugins::names;
use schedscope_scheduler::sampling::NodeSampling;
use schedscope_scheduler::trace::CycleTrace;

use super::experiment::{Experiment, Factor};
use super::goal::{Defect, Goal};
use super::replicas::{Replicas, nodes_of};
use crate::analysis::{AnalysisError, scratch_copy};
use crate::causes::ClusterState;
use crate::explain::binding_time;
use crate::rollout::roll_out;

/// The number of runs of an experiment, which differ in their ties.
const N_RUNS: u64 = 3;
/// Maximum number of replicas for which experiments are run.
pub(super) const MAX_REPLICAS: usize = 1_000;
/// Maximum number of terms of other workloads that are left out in turn.
const MAX_FOREIGN_TERMS: usize = 8;

/// Why the replicas miss a goal.
#[derive(Clone, Debug, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub(crate) enum PlacementCause {
    IneffectiveRule(Defect),
    /// A filter rejects every node that would be better: the most frequent rejection, with its nodes.
    Filtered(Rejection, Vec<Str>),
    /// The replicas do better without any one of these factors. The most effective is first.
    Outweighed(Vec<(Factor, Distribution)>),
    /// They do better only without all of these factors.
    OutweighedTogether(Vec<Factor>, Distribution),
    /// These nodes were created after the pods were bound.
    NodesJoinedLater(Vec<Str>),
    /// A rolling update from a placement that meets the goal can end with this one.
    Rollout(Distribution),
    /// Whether the goal is met depends on how ties are broken.
    Ties,
    /// The replicas do better now, and nothing in the input shows what was different.
    ClusterChanged,
    /// No experiment gives a better placement.
    Unavoidable,
    TooManyReplicas,
}

/// The search for the cause of one unmet goal.
pub(super) struct CauseSearch<'a> {
    pub cluster: ClusterState<'a>,
    pub replicas: &'a Replicas,
    /// The node of each replica.
    pub nodes: &'a [Arc<Node>],
    pub goal: &'a Goal,
    pub experiment: &'a Experiment,
    pub job: &'a JobHandle,
}

/// The result of one run of an experiment.
pub(super) struct Run {
    nodes: Vec<Arc<Node>>,
    /// Includes the replicas that got no node.
    n_misplaced: usize,
}

impl CauseSearch<'_> {
    /// Returns the cause and, if it took experiments, the result of scheduling the replicas again without a change.
    pub fn find(&self) -> Result<(PlacementCause, Option<Distribution>), AnalysisError> {
        if let Some(defect) = &self.goal.defect {
            return Ok((PlacementCause::IneffectiveRule(defect.clone()), None));
        }
        if self.replicas.pods.len() > MAX_REPLICAS {
            return Ok((PlacementCause::TooManyReplicas, None));
        }

        let mut best = self.run(self.experiment, 0)?;
        let mut is_ever_missed = best.n_misplaced > 0;
        for number in 1..N_RUNS {
            let run = self.run(self.experiment, number)?;
            is_ever_missed |= run.n_misplaced > 0;
            if run.n_misplaced < best.n_misplaced {
                best = run;
            }
        }

        let is_better_now = best.n_misplaced < self.goal.n_misplaced(self.nodes);
        let mut cause = if is_better_now { self.later_nodes(&best)? } else { None };
        if cause.is_none() {
            cause = if best.n_misplaced == 0 { self.rollout(&best)? } else { self.in_present(&best)? };
        }

        let otherwise = match best.n_misplaced {
            0 if is_ever_missed => PlacementCause::Ties,
            _ if is_better_now => PlacementCause::ClusterChanged,
            _ => PlacementCause::Unavoidable,
        };
        Ok((cause.unwrap_or(otherwise), Some(self.goal.distribution(&best.nodes))))
    }

    fn run(&self, experiment: &Experiment, number: u64) -> Result<Run, Canceled> {
        self.job.check()?;
        let nodes = experiment.run(number);
        let n_pending = self.replicas.pods.len() - nodes.len();
        Ok(Run { n_misplaced: self.goal.n_misplaced(&nodes) + n_pending, nodes })
    }

    /// Returns the worst run of an experiment if all of them misplace fewer than `limit` replicas.
    pub fn always_below(&self, experiment: &Experiment, limit: usize) -> Result<Option<Run>, Canceled> {
        let mut runs = Vec::new();
        for number in 0..N_RUNS {
            let run = self.run(experiment, number)?;
            if run.n_misplaced >= limit {
                return Ok(None);
            }
            runs.push(run);
        }
        Ok(runs.into_iter().rev().max_by_key(|run| run.n_misplaced))
    }

    /// Returns the newest replica in a domain that has too many, with its node.
    fn misplaced_pod(&self) -> Option<(&Arc<Pod>, &Arc<Node>)> {
        let crowded = self.goal.misplaced(self.nodes);
        self.replicas.pods.iter().rev().find_map(|pod| {
            let node = self.cluster.objects().node(&pod.spec.node_name)?;
            crowded.contains_key(self.goal.topology.domain_of(node)?).then_some((pod, node))
        })
    }

    fn in_present(&self, unchanged: &Run) -> Result<Option<PlacementCause>, Canceled> {
        let evaluation =
            self.misplaced_pod().and_then(|(pod, _)| self.cluster.scheduler.evaluate_fully(pod, None));
        let Some(evaluation) = evaluation else { return Ok(None) };
        if let Some(cause) = self.filtered(&evaluation) {
            return Ok(Some(cause));
        }

        let mut factors = self.factors(&evaluation.trace);
        let mut effective = Vec::new();
        for factor in &factors {
            let experiment = self.experiment.without(std::slice::from_ref(factor));
            effective.extend(
                self.always_below(&experiment, unchanged.n_misplaced)?.map(|run| (factor.clone(), run)),
            );
        }
        if !effective.is_empty() {
            effective.sort_by_key(|(_, run)| run.n_misplaced);
            let results =
                effective.into_iter().map(|(factor, run)| (factor, self.goal.distribution(&run.nodes)));
            return Ok(Some(PlacementCause::Outweighed(results.collect())));
        }

        // Each of several factors may be enough alone. Leave out all, and put back those that make no difference.
        let Some(mut result) =
            self.always_below(&self.experiment.without(&factors), unchanged.n_misplaced)?
        else {
            return Ok(None);
        };
        for position in (0..factors.len()).rev() {
            let fewer = [&factors[..position], &factors[position + 1..]].concat();
            if let Some(run) = self.always_below(&self.experiment.without(&fewer), result.n_misplaced + 1)? {
                factors = fewer;
                result = run;
            }
        }
        Ok(Some(PlacementCause::OutweighedTogether(factors, self.goal.distribution(&result.nodes))))
    }

    fn filtered(&self, evaluation: &PodEvaluation) -> Option<PlacementCause> {
        let targets = self.goal.targets(self.nodes);
        let is_target = |name: &Str| {
            let domain =
                self.cluster.objects().node(name).and_then(|node| self.goal.topology.domain_of(node));
            domain.is_some_and(|domain| targets.contains(domain))
        };

        let mut groups: Vec<(&Rejection, Vec<Str>)> = Vec::new();
        for node in evaluation.nodes.iter().filter(|node| is_target(&node.node)) {
            // A feasible node shows that no filter is the cause.
            let rejection = node.rejections.first()?;
            match groups.iter_mut().find(|(other, _)| *other == rejection) {
                Some((_, nodes)) => nodes.push(node.node.clone()),
                None => groups.push((rejection, vec![node.node.clone()])),
            }
        }

        // A zone also has nodes that the pods are not meant for.
        let is_meant = |rejection: &Rejection| {
            ![names::NODE_AFFINITY, names::TAINT_TOLERATION].contains(&rejection.plugin)
        };
        let (rejection, nodes) =
            groups.into_iter().max_by_key(|(rejection, nodes)| (is_meant(rejection), nodes.len()))?;
        Some(PlacementCause::Filtered(rejection.clone(), nodes))
    }

    /// Returns what competes with the goal in the cycle of a misplaced replica, the heaviest plugins first.
    fn factors(&self, trace: &CycleTrace) -> Vec<Factor> {
        let mut factors = Vec::from_iter(self.cluster.scheduler.has_extenders().then_some(Factor::Extenders));

        let mut plugins: Vec<_> = trace.score.iter().flat_map(|score| &score.scores.plugins).collect();
        plugins.retain(|scores| scores.weight > 0 && scores.raw.iter().any(|raw| *raw != 0));
        plugins.sort_by_key(|scores| std::cmp::Reverse(scores.weight));

        let mut workloads = vec![self.replicas.workload.clone()];
        for plugin in plugins.iter().map(|scores| scores.plugin) {
            for term in trace.score_terms(plugin) {
                let competes = match &term.origin {
                    ScoreOrigin::Pod(entry) => !self.goal.terms.contains(entry),
                    ScoreOrigin::Default | ScoreOrigin::Profile => plugin != self.goal.plugin(),
                    ScoreOrigin::OtherPod(pod) => {
                        let owner = apparent_owner(pod);
                        let is_new = !workloads.contains(&owner) && workloads.len() <= MAX_FOREIGN_TERMS;
                        workloads.extend(is_new.then_some(owner));
                        is_new
                    }
                };
                factors.extend(competes.then_some(Factor::Score(plugin, term)));
            }
        }

        factors.extend((trace.nodes().len() > NodeSampling::MIN_NODES).then_some(Factor::Sampling));
        factors
    }

    /// Tries the cluster without the nodes that are younger than the binding of a misplaced replica.
    fn later_nodes(&self, unchanged: &Run) -> Result<Option<PlacementCause>, Canceled> {
        let Some(bound) = self.misplaced_pod().and_then(|(pod, node)| binding_time(pod, node)) else {
            return Ok(None);
        };
        let nodes = self.cluster.objects().nodes.values();
        let mut later: Vec<Arc<Node>> =
            nodes.filter(|node| node.metadata.creation_timestamp > Some(bound)).cloned().collect();
        if later.is_empty() {
            return Ok(None);
        }

        let is_worse =
            self.run(&self.experiment.without_nodes(&later), 0)?.n_misplaced > unchanged.n_misplaced;
        later.retain(|node| unchanged.nodes.iter().any(|used| used.name() == node.name()));
        let names = later.iter().map(|node| node.name().clone()).collect();
        Ok((is_worse && !later.is_empty()).then_some(PlacementCause::NodesJoinedLater(names)))
    }

    /// Tries a rolling update from a placement that meets the goal, if the workload is a Deployment that has had one.
    fn rollout(&self, good: &Run) -> Result<Option<PlacementCause>, AnalysisError> {
        let workload = &self.replicas.workload;
        let sets = self.cluster.objects().replica_sets.in_namespace(&workload.key.namespace);
        let owners = sets.filter_map(|set| set.metadata.controller());
        if owners.filter(|owner| owner.kind == "Deployment" && *owner.name == *workload.key.name).count() < 2
        {
            return Ok(None);
        }

        let mut start = with_default_controllers(scratch_copy(self.cluster.sandbox))
            .with_extenders(ExtenderPolicy::AcceptAll);
        let moved = start.apply_external_change(|api, now| {
            self.replicas.pods.iter().zip(&good.nodes).try_for_each(|(pod, node)| {
                let mut moved = Pod::clone(pod);
                moved.spec.node_name = node.name().clone();
                api.remove(Kind::Pod, &pod.key());
                api.create(moved.into(), now).map(drop)
            })
        });
        moved.map_err(|error| AnalysisError::CreatePod(Box::new(error)))?;

        let restart = Edit::RestartWorkload(WorkloadSelector::Simulated(
            WorkloadKind::Deployment,
            workload.key.clone(),
        ));
        for variation in
            std::iter::once(Variation::default()).chain(Variation::repeats(good.nodes.len() as u64))
        {
            let mut copy = start.clone().with_prediction(variation);
            // A Deployment that cannot be restarted, such as a paused one, gives no evidence.
            if copy.edit(&restart).is_err() {
                break;
            }
            roll_out(&start, &mut copy, self.job)?;

            let nodes = nodes_of(&ClusterState::of(&copy).pods_of(workload), copy.api().objects());
            if nodes.len() == good.nodes.len() && self.goal.n_misplaced(&nodes) > 0 {
                return Ok(Some(PlacementCause::Rollout(self.goal.distribution(&nodes))));
            }
        }
        Ok(None)
    }
}
