//! Finds out why a workload's placement goal, such as spreading across zones, is not met.
//!
//! If the history contains the binding or deletion since which the goal is unmet, that event is the cause. A deletion
//! needs no further analysis. A binding is simulated again on the state before it, with one factor removed at a time.
//! Without such an event, the same experiments run on the current state, which shows only what would go wrong again.

use std::collections::BTreeSet;
use std::sync::Arc;

use schedscope_api::distribution::Distribution;
use schedscope_api::lifecycle::NodeOutage;
use schedscope_api::objects::{Node, Pod};
use schedscope_api::workload_name::controller_of;
use schedscope_api::{Object, Str};
use schedscope_reconstruction::{Certainty, ClusterHistory, PodEvent, PodEventKind, Reconstruction};
use schedscope_sandbox::job::{Canceled, JobHandle};
use schedscope_scheduler::full_evaluation::PodEvaluation;
use schedscope_scheduler::plugins::names;
use schedscope_scheduler::trace::SelectionReason;

use super::cause::{MAX_REPLICAS, PlacementCause};
use super::conflict::is_conflict;
use super::experiment::{Experiment, Factor};
use super::goal::{Aim, Domains, Goal};
use super::replicas::{Replicas, nodes_of};
use super::rules::RuleResolver;
use super::step::{Step, StepKind, Walk, has_same_revision};
use super::trials::{Competitors, Run, Trials, factors};
use crate::analysis::AnalysisError;
use crate::cluster::ClusterState;
use crate::cluster::node_outage::{binding_time, has_outage, ready_condition};
use crate::past::{Basis, Lookup, Past};

/// The kinds of controllers that replace a pod unless they have deleted it themselves.
const SCALED_KINDS: [&str; 3] = ["ReplicaSet", "ReplicationController", "StatefulSet"];

/// A cause, and what it rests on.
#[derive(Clone, Debug)]
pub(crate) struct Attribution {
    pub cause: PlacementCause,
    /// Whether the input shows the cause, and does not only agree with it.
    pub is_certain: bool,
    /// Whether the simulated scheduler is known or can be assumed to decide as the real one. Otherwise no trial verifies a fix.
    pub is_reproduced: bool,
    /// The step since which the goal is unmet, if a history has it.
    pub step: Option<Step>,
    /// The best result of scheduling the replicas again now, or `None` if no experiment was run.
    pub repeated: Option<Repetition>,
}

#[derive(Clone, Debug)]
pub(crate) struct Repetition {
    pub distribution: Distribution,
    /// The number of replicas that got no node.
    pub n_pending: usize,
    /// Whether fewer replicas are misplaced than now.
    pub is_better: bool,
}

impl Attribution {
    pub(super) const fn certain(cause: PlacementCause) -> Self {
        Self { cause, is_certain: true, is_reproduced: true, step: None, repeated: None }
    }

    fn probable(cause: PlacementCause) -> Self {
        Self { is_certain: false, ..Self::certain(cause) }
    }
}

/// The search for the cause of one unmet goal.
pub(super) struct CauseSearch<'a> {
    pub cluster: ClusterState<'a>,
    pub replicas: &'a Replicas,
    /// The node of each replica.
    pub nodes: &'a [Arc<Node>],
    /// The nodes that the replicas select and tolerate.
    pub usable: &'a Domains,
    pub goal: &'a Goal,
    pub other_goals: &'a [Goal],
    /// Schedules all replicas again on the present state.
    pub experiment: &'a Experiment,
    pub job: &'a JobHandle,
}

/// A binding that avoided the better domains, on the state before it.
struct MissedBinding<'a> {
    decision: &'a Reconstruction,
    evaluation: PodEvaluation,
    targets: &'a BTreeSet<Str>,
    /// The usable nodes of today in those domains.
    better: Vec<&'a Arc<Node>>,
    replaced: Option<&'a PodEvent>,
    basis: Basis,
}

impl CauseSearch<'_> {
    pub fn find(&self, past: &Past<'_>) -> Result<Attribution, AnalysisError> {
        if let Some(defect) = &self.goal.defect {
            return Ok(Attribution::certain(PlacementCause::IneffectiveRule(defect.clone())));
        }
        let scheduler = &self.replicas.newest.spec.scheduler_name;
        if !self.cluster.scheduler.has_profile(scheduler) {
            let cause = PlacementCause::OtherScheduler(scheduler.clone());
            return Ok(Attribution { is_reproduced: false, ..Attribution::probable(cause) });
        }
        if self.replicas.pods.len() > MAX_REPLICAS {
            return Ok(Attribution::probable(PlacementCause::TooManyReplicas));
        }

        let n_misplaced = |nodes: &[Arc<Node>]| self.goal.n_misplaced(nodes);
        let trials = Trials { n_misplaced: &n_misplaced, job: self.job };
        let runs = trials.runs(self.experiment)?;
        let is_better_now = runs[0].n_misplaced < n_misplaced(self.nodes);

        let attribution = match self.in_history(past)? {
            // What the reconstruction lacks, such as an extender's view of the nodes, can show in the present too.
            Some(found)
                if matches!(found.cause, PlacementCause::NotReproduced | PlacementCause::Unavoidable)
                    && !is_better_now =>
            {
                Attribution { cause: self.in_present(&trials, &runs)?, ..found }
            }
            Some(found) => found,
            None => Attribution {
                is_reproduced: !(is_better_now && self.cluster.scheduler.has_extenders()),
                ..Attribution::probable(self.in_present(&trials, &runs)?)
            },
        };

        let repeated = Some(Repetition {
            distribution: self.goal.distribution(&runs[0].nodes),
            n_pending: self.nodes.len() - runs[0].nodes.len(),
            is_better: is_better_now,
        });
        Ok(self.with_conflict(Attribution { repeated, ..attribution }))
    }

    /// Replaces a cause that blames the scores with a conflict, if the goal and another rule of the pods cannot both be
    /// met, whatever the weights of the plugins.
    fn with_conflict(&self, attribution: Attribution) -> Attribution {
        let is_among_scores = matches!(
            attribution.cause,
            PlacementCause::Outweighed(_)
                | PlacementCause::OutweighedTogether(..)
                | PlacementCause::Ties
                | PlacementCause::Unavoidable
        );
        if !is_among_scores || !self.goal.is_own() {
            return attribution;
        }

        let usable: Vec<Arc<Node>> =
            self.usable.iter().filter_map(|name| self.cluster.objects().node(name)).cloned().collect();
        let mut others = self.other_goals.iter().filter(|other| other.defect.is_none());
        match others.find(|other| is_conflict(self.goal, other, &usable, self.nodes.len())) {
            Some(other) => Attribution {
                cause: PlacementCause::Conflict(Box::new(other.clone())),
                is_certain: true,
                ..attribution
            },
            None => attribution,
        }
    }

    fn in_history(&self, past: &Past<'_>) -> Result<Option<Attribution>, AnalysisError> {
        // Filter enforces a required node affinity, so no binding can have missed it.
        if self.goal.is_required && matches!(self.goal.aim, Aim::Nodes(..)) {
            return Ok(Some(Attribution::probable(PlacementCause::Relabeled)));
        }

        past.search(&self.replicas.newest, |pods, history, basis| {
            let has_happened = |event: &PodEvent| past.has_happened(event, basis);
            let walk = Walk::new(self.goal, &self.replicas.pods, self.cluster.objects(), pods, has_happened);
            let Some(step) = walk.step() else { return Ok(Lookup::Nothing) };
            let Some(found) = self.of_step(&step, history, basis)? else { return Ok(Lookup::Nothing) };

            let found = Attribution { step: Some(step), ..found };
            Ok(if found.is_reproduced { Lookup::Found(found) } else { Lookup::Doubtful(found) })
        })
    }

    fn of_step(
        &self,
        step: &Step,
        history: &mut ClusterHistory<'_>,
        basis: Basis,
    ) -> Result<Option<Attribution>, AnalysisError> {
        let (targets, replaced) = match &step.kind {
            StepKind::Binding { targets, replaced } => (targets, replaced.as_ref()),
            StepKind::Departure { is_of_old_revision, .. } => {
                return Ok(Some(Attribution::certain(of_departure(&step.event, *is_of_old_revision))));
            }
        };

        let Ok(decision) = history.reconstruct(&step.event)? else { return Ok(None) };
        let Some(evaluation) = decision.before.evaluate_fully(decision.pod(), None) else { return Ok(None) };
        let better = self.nodes_in(targets);
        let binding = MissedBinding { decision: &decision, evaluation, targets, better, replaced, basis };
        Ok(Some(self.of_binding(&binding, &step.event.pod.spec.node_name)?))
    }

    fn nodes_in(&self, domains: &BTreeSet<Str>) -> Vec<&Arc<Node>> {
        let usable = self.usable.iter().filter_map(|name| self.cluster.objects().node(name));
        usable.filter(|node| self.goal.is_in(node, domains)).collect()
    }

    fn of_binding(&self, binding: &MissedBinding<'_>, real: &Str) -> Result<Attribution, Canceled> {
        let MissedBinding { decision, targets, better, .. } = binding;
        let before = &decision.before;

        if !better.is_empty() && better.iter().all(|node| before.objects().node(node.name()).is_none()) {
            let names = better.iter().map(|node| node.name().clone());
            return Ok(Attribution::certain(PlacementCause::NodesJoinedLater(names.collect())));
        }
        if self.met_rule_then(decision, real) {
            return Ok(Attribution::certain(PlacementCause::OtherPodsMoved));
        }

        let n_misplaced =
            |nodes: &[Arc<Node>]| nodes.iter().filter(|it| !self.goal.is_in(it, targets)).count();
        let trials = Trials { n_misplaced: &n_misplaced, job: self.job };
        let experiment = Experiment::new(before, std::slice::from_ref(decision.pod()));
        let runs = trials.runs(&experiment)?;

        let is_repeated = runs.iter().flat_map(|run| &run.nodes).any(|node| node.name() == real);
        if decision.certainty() == Certainty::NotReproduced && !is_repeated {
            let cause = self.without_reproduction(binding);
            return Ok(Attribution { is_reproduced: false, ..Attribution::probable(cause) });
        }

        if decision.trace.selection.as_ref().is_some_and(|it| it.reason == SelectionReason::Nominated) {
            return Ok(Attribution::certain(PlacementCause::Preemptor(real.clone())));
        }
        if let Some(victim) = binding.replaced.filter(|gone| gone.kind == PodEventKind::Preempted) {
            return Ok(Attribution::certain(of_departure(victim, false)));
        }

        // The replicas that were about to leave can have taken the room, or counted for the rule.
        let (current, old): (Vec<_>, Vec<_>) =
            self.pods_then(decision).into_iter().partition(|pod| has_same_revision(pod, decision.pod()));
        let terminating = current.into_iter().filter(|pod| pod.is_terminating()).collect();
        for (pods, cause) in [(old, PlacementCause::Rollout), (terminating, PlacementCause::Terminating)] {
            if !pods.is_empty()
                && trials
                    .always_below(&experiment.without_objects(pods.into_iter().map(Object::Pod)), 1)?
                    .is_some()
            {
                return Ok(Attribution::certain(cause));
            }
        }

        match self.of_filters(binding) {
            Some(found) => Ok(found),
            None => self.of_scores(binding, &trials, &experiment),
        }
    }

    /// Returns the replicas that had a node before a binding.
    fn pods_then(&self, decision: &Reconstruction) -> Vec<Arc<Pod>> {
        let pods = decision.before.objects().pods_in(&self.replicas.workload.key.namespace);
        pods.filter(|pod| pod.is_assigned() && self.replicas.includes(self.cluster, pod)).cloned().collect()
    }

    /// Returns whether the binding was right for the other pods that the rule selected at that time.
    fn met_rule_then(&self, decision: &Reconstruction, real: &Str) -> bool {
        if self.goal.others.is_empty() {
            return false;
        }

        let mut pods = self.pods_then(decision);
        pods.retain(|pod| !pod.is_terminating());
        let objects = decision.before.objects();
        let nodes = nodes_of(&pods, objects);
        let replicas =
            Replicas { workload: self.replicas.workload.clone(), pods, newest: Arc::clone(decision.pod()) };

        let goals = RuleResolver::new(&decision.before).goals(&replicas);
        let Some(then) = goals.iter().find(|goal| goal.has_rule_of(self.goal) && goal.defect.is_none())
        else {
            return true;
        };
        then.others != self.goal.others
            && objects.node(real).is_some_and(|it| then.is_in(it, &then.targets(&nodes)))
    }

    /// Returns the cause if the filters rejected every better node.
    fn of_filters(&self, binding: &MissedBinding<'_>) -> Option<Attribution> {
        let is_better = |name: &Str| binding.better.iter().any(|node| node.name() == name);
        let cause = PlacementCause::of_rejections(&binding.evaluation, is_better)?;

        let vacated = binding
            .replaced
            .and_then(|gone| binding.decision.before.objects().node(&gone.pod.spec.node_name));
        if let Some(node) = vacated
            && has_outage(node, NodeOutage::Cordon)
            && !has_outage(node, NodeOutage::NotReady)
        {
            return Some(Attribution::certain(PlacementCause::Drain(node.name().clone())));
        }

        // Without an Event, a cordon or a taint can be younger than the binding.
        let is_dated = |name: &Str| self.cluster.inventory.node_transitions.iter().any(|it| it.node == *name);
        let is_certain = match &cause {
            _ if binding.basis == Basis::Log => true,
            PlacementCause::Cordoned(nodes) => nodes.iter().all(is_dated),
            PlacementCause::Filtered(rejection, _) => rejection.plugin != names::TAINT_TOLERATION,
            _ => true,
        };
        Some(Attribution { is_certain, ..Attribution::certain(cause) })
    }

    /// Returns the cause of a binding for which a better node was feasible.
    fn of_scores(
        &self,
        binding: &MissedBinding<'_>,
        trials: &Trials<'_>,
        experiment: &Experiment,
    ) -> Result<Attribution, Canceled> {
        let MissedBinding { decision, evaluation, better, .. } = binding;
        let is_better = |name: &Str| better.iter().any(|node| node.name() == name);

        let scored = decision.trace.score.iter().flat_map(|score| &score.nodes);
        if matches!(decision.certainty(), Certainty::Sampled(_)) && !scored.clone().any(is_better) {
            return Ok(Attribution::probable(self.outweighed_by(vec![Factor::Sampling])?));
        }
        let is_tied = decision.trace.selection.iter().flat_map(|selection| &selection.ties).any(is_better);

        let factors = factors(&decision.before, &evaluation.trace, self.goal);
        Ok(match trials.competitors(experiment, factors, 1)? {
            Some(Competitors::Each(each)) => Attribution::certain(
                self.outweighed_by(each.into_iter().map(|(factor, _)| factor).collect())?,
            ),
            _ if is_tied => Attribution::certain(PlacementCause::Ties),
            Some(Competitors::Together(factors, _)) => {
                let result = self.today_without(&factors)?;
                Attribution::certain(PlacementCause::OutweighedTogether(
                    factors,
                    self.goal.distribution(&result.nodes),
                ))
            }
            None => Attribution::probable(PlacementCause::Unavoidable),
        })
    }

    /// Ranks the factors that were each enough to decide a binding, by how few replicas are misplaced when all are
    /// scheduled again on the current state without that factor.
    fn outweighed_by(&self, factors: Vec<Factor>) -> Result<PlacementCause, Canceled> {
        let mut results = Vec::new();
        for factor in factors {
            let run = self.today_without(std::slice::from_ref(&factor))?;
            results.push((factor, run));
        }

        results.sort_by_key(|(_, run)| run.n_misplaced);
        Ok(self.of_competitors(Competitors::Each(results)))
    }

    /// Returns the worst run of all replicas on the present state without some factors.
    fn today_without(&self, factors: &[Factor]) -> Result<Run, Canceled> {
        let n_misplaced = |nodes: &[Arc<Node>]| self.goal.n_misplaced(nodes);
        let mut runs =
            Trials { n_misplaced: &n_misplaced, job: self.job }.runs(&self.experiment.without(factors))?;
        Ok(runs.swap_remove(runs.len() - 1))
    }

    fn of_competitors(&self, competitors: Competitors) -> PlacementCause {
        match competitors {
            Competitors::Each(results) => {
                let results =
                    results.into_iter().map(|(factor, run)| (factor, self.goal.distribution(&run.nodes)));
                PlacementCause::Outweighed(results.collect())
            }
            Competitors::Together(factors, run) => {
                PlacementCause::OutweighedTogether(factors, self.goal.distribution(&run.nodes))
            }
        }
    }

    /// Returns the likely cause of a binding that the simulation does not reproduce. Looks for signs that the better
    /// nodes were unavailable at the time, although they are available in the reconstructed state.
    fn without_reproduction(&self, binding: &MissedBinding<'_>) -> PlacementCause {
        let recovered = binding.better.iter().filter(|node| {
            ready_condition(node).and_then(|it| it.last_transition_time)
                >= Some(binding.decision.at.truncate_to_second())
        });
        let recovered: Vec<Str> = recovered.map(|node| node.name().clone()).collect();

        match binding.replaced {
            _ if binding.basis == Basis::Log || self.cluster.scheduler.has_extenders() => {
                PlacementCause::NotReproduced
            }
            Some(gone) if gone.kind == PodEventKind::Preempted => of_departure(gone, false),
            _ if !recovered.is_empty() => PlacementCause::NodeDown(recovered),
            Some(gone) => PlacementCause::Drain(gone.pod.spec.node_name.clone()),
            None => PlacementCause::NotReproduced,
        }
    }

    /// Returns what the present state shows. `runs` schedule the replicas again, the best first.
    fn in_present(&self, trials: &Trials<'_>, runs: &[Run]) -> Result<PlacementCause, Canceled> {
        let best = &runs[0];
        let is_better_now = best.n_misplaced < self.goal.n_misplaced(self.nodes);
        if is_better_now && let Some(cause) = self.later_nodes(trials, best)? {
            return Ok(cause);
        }
        if best.n_misplaced == 0 {
            let is_ever_missed = runs.iter().any(|run| run.n_misplaced > 0);
            return Ok(if is_ever_missed { PlacementCause::Ties } else { PlacementCause::Unknown });
        }

        let otherwise = if is_better_now { PlacementCause::Unknown } else { PlacementCause::Unavoidable };
        let evaluation =
            self.misplaced_pod().and_then(|(pod, _)| self.cluster.scheduler.evaluate_fully(pod, None));
        let Some(evaluation) = evaluation else { return Ok(otherwise) };

        let better: BTreeSet<&Str> =
            self.nodes_in(&self.goal.targets(self.nodes)).into_iter().map(|it| it.name()).collect();
        if let Some(cause) = PlacementCause::of_rejections(&evaluation, |name| better.contains(name)) {
            return Ok(cause);
        }

        let factors = factors(self.cluster.scheduler, &evaluation.trace, self.goal);
        let competitors = trials.competitors(self.experiment, factors, best.n_misplaced)?;
        Ok(competitors.map_or(otherwise, |competitors| self.of_competitors(competitors)))
    }

    /// Returns the newest replica in a domain that has too many, with its node.
    fn misplaced_pod(&self) -> Option<(&Arc<Pod>, &Arc<Node>)> {
        let crowded = self.goal.misplaced(self.nodes);
        self.replicas.pods.iter().rev().find_map(|pod| {
            let node = self.cluster.objects().node(&pod.spec.node_name)?;
            crowded.contains_key(self.goal.topology.domain_of(node)?).then_some((pod, node))
        })
    }

    /// Tries the cluster without the nodes that are younger than the binding of a misplaced replica.
    fn later_nodes(&self, trials: &Trials<'_>, unchanged: &Run) -> Result<Option<PlacementCause>, Canceled> {
        let Some(bound) = self.misplaced_pod().and_then(|(pod, node)| binding_time(pod, node)) else {
            return Ok(None);
        };
        let nodes = self.cluster.objects().nodes.values();
        let mut later: Vec<Arc<Node>> =
            nodes.filter(|node| node.metadata.creation_timestamp > Some(bound)).cloned().collect();
        if later.is_empty() {
            return Ok(None);
        }

        let without = self.experiment.without_objects(later.iter().cloned().map(Object::Node));
        let is_worse = trials.run(&without, 0)?.n_misplaced > unchanged.n_misplaced;

        later.retain(|node| unchanged.nodes.iter().any(|used| used.name() == node.name()));
        let names = later.iter().map(|node| node.name().clone()).collect();
        Ok((is_worse && !later.is_empty()).then_some(PlacementCause::NodesJoinedLater(names)))
    }
}

/// Returns the cause of a placement that became unbalanced because a replica was deleted or preempted.
fn of_departure(event: &PodEvent, is_of_old_revision: bool) -> PlacementCause {
    if event.kind == PodEventKind::Preempted {
        PlacementCause::Preemption(event.pod.key(), event.pod.spec.node_name.clone())
    } else if is_of_old_revision {
        PlacementCause::Rollout
    } else if SCALED_KINDS.contains(&controller_of(&event.pod).0) {
        PlacementCause::ScaleDown
    } else {
        PlacementCause::Deletion
    }
}
