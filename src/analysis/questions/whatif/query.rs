//! Runs a what-if query.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::node_selector::RequiredNodeAffinity;
use schedscope_api::objects::Pod;
use schedscope_api::webhooks::PodRequest;
use schedscope_api::{Duration, NamespacedName, Str};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::backlog::schedule_ahead;
use schedscope_sandbox::controllers::pod_replacement::{controller_reference, is_controlled_by};
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::job::{Canceled, JobHandle};
use schedscope_sandbox::store::denial::Denial;
use schedscope_sandbox::store::eviction::budgets_of;
use schedscope_sandbox::store::node_state::has_lost_node;
use schedscope_sandbox::store::{CreateRejection, ObjectRef};
use schedscope_sandbox::unstarted_pods::lacks_recorded_replicas;
use schedscope_sandbox::variation::Variation;

use super::actions::{actions, successes};
use super::availability::compare_runs;
use super::budgets::violations;
use super::certainty;
use super::changes::Changes;
use super::comparison::Comparison;
use super::drain::{DrainNote, upgrade_report};
use super::effect::{PodEffect, PodOutcome};
use super::growth::{Growth, GrowthScope};
use super::limits::{FinishedRun, limits_of};
use super::order;
use super::other_cases::{Condition, OtherCase, Release, with_limits};
use super::problem::Problem;
use super::problem_cause::ProblemCause;
use super::readiness::ServingPods;
use super::repair::Repair;
use super::report::{Verdict, WhatIfReport};
use super::runs::Runs;
use super::simulation::{Run, apply_edit};
use super::start::StartedCluster;
use crate::analysis::{Analysis, AnalysisError};
use crate::autoscaling::{Estimator, ScaleDownBlocker, doubted};
use crate::causes::{Cause, Causes, WorkloadName, find_causes};
use crate::cluster::ClusterState;
use crate::cluster::control_plane::ComponentState;
use crate::limits::{Bearing, Limit};
use crate::placement::UnmetRule;
use crate::rollout::{Rollout, rollouts, working_copy};
use crate::warnings::{Answer, Aspect, StatedOutcome, Warnings};

/// Maximum number of different pods whose cause is determined. Each takes a full evaluation.
const MAX_DIAGNOSES: usize = 100;
/// Up to this many Pending pods cost no more than the pods of a few nodes, and take part in every run.
pub(crate) const MAX_BACKLOG: usize = 32;

/// Runs two copies of a sandbox until they are idle, one with edits and one without, and compares them.
/// It repeats that with each [`Variation`]. Progress is the number of scheduling cycles.
#[derive(Clone, Debug)]
pub struct WhatIfQuery {
    /// The changes, in the order in which they are applied.
    pub edits: Vec<Edit>,
}

impl Analysis for WhatIfQuery {
    type Report = WhatIfReport;

    fn run(self, base: &Sandbox, job: &JobHandle) -> Result<WhatIfReport, AnalysisError> {
        let started = StartedCluster::before(&self.edits, base, job)?;
        let base = started.as_ref().map_or(base, |it| &it.sandbox);

        let (mut report, _) = simulate(base, self.edits, Sampling::All, job)?;
        report.startup = started.as_ref().map(|it| it.startup.clone()).unwrap_or_default();

        // A node is also drained to find out why it is not scaled down. If its pods need another, that is the reason.
        let is_unneeded = report.verdict().is_positive() && report.growth.waiting.is_empty();
        if let Some(drain) = report.drain.as_mut().filter(|drain| is_unneeded && drain.upgrade.is_none()) {
            let estimator = Estimator::new(ClusterState::of(base));
            for node in &drain.nodes {
                let blockers = ScaleDownBlocker::of(&estimator, node).into_iter();
                drain.notes.extend(blockers.map(|it| (DrainNote::Kept(node.clone(), it), Vec::new())));
            }
        }
        Ok(report)
    }
}

/// Which variations a query runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Sampling {
    All,
    /// Only the first, if its answer is yes and a bound shows that the others agree. The verdict is the same as with all.
    Screening,
    /// Only the first.
    Once,
}

/// Returns the report of a [`WhatIfQuery`], and the cluster at the end of the run that it describes.
pub(crate) fn simulate(
    base: &Sandbox,
    edits: Vec<Edit>,
    sampling: Sampling,
    job: &JobHandle,
) -> Result<(WhatIfReport, Sandbox), AnalysisError> {
    let start = working_copy(base);
    let changes = Changes::new(&start, edits)?;
    let (mut report, end) = simulate_case(base, &start, &changes, sampling, job)?;

    let simulate_other = |base: &Sandbox, edits: Vec<Edit>| {
        let start = working_copy(base);
        simulate_case(base, &start, &Changes::new(&start, edits)?, sampling, job)
    };

    if let Some(release) = Release::of(&report, &start, &changes.vacated) {
        let (mut released, released_end) = simulate_other(&release.apply(base), changes.edits.to_vec())?;
        let case = release.case(&released);

        // What goes wrong even then does not depend on the operator.
        if case.verdict < report.verdict().min(Verdict::Unknown) {
            released.assumed = Some(case.condition);
            return Ok((released, released_end));
        }
        report.other_cases.push(case);
    }

    let limits = Vec::from_iter(report.limits.iter().filter(|it| it.row().bearing == Bearing::Both).cloned());
    if !limits.is_empty() && report.verdict().is_positive() {
        let (cluster, edits) = with_limits(base, &changes.edits, &limits);
        let (other, _) = simulate_other(&cluster, edits)?;
        report.other_cases.push(OtherCase { condition: Condition::Limits(limits), verdict: other.verdict() });
        report.problems = Problem::all(&report);
    }
    Ok((report, end))
}

/// Like [`simulate`], without the other cases. `start` is the working copy of `base`.
fn simulate_case(
    base: &Sandbox,
    start: &Sandbox,
    changes: &Changes,
    sampling: Sampling,
    job: &JobHandle,
) -> Result<(WhatIfReport, Sandbox), AnalysisError> {
    let components = &[&BTreeMap::new(), &changes.node_states]
        .map(|states| ComponentState::affected(base.api().objects(), base.inventory(), states));

    let is_scheduling = components.iter().all(|it| !ComponentState::halted(it).scheduling);
    let ahead = match changes.closed_nodes() {
        Some(closed) if is_scheduling => without_backlog(start, &closed, job)?,
        _ => None,
    };

    let sample = |start: &Sandbox| {
        Experiment { base, components, start, serving: &ServingPods::default(), changes, job }
            .worst_sample(sampling)
    };
    let mut worst = sample(ahead.as_ref().unwrap_or(start))?;
    // A pod that preempts may have been ahead of the backlog in the queue, and have found room.
    if ahead.is_some() && worst.report.totals[1].preempted > 0 {
        worst = sample(start)?;
    }

    let WorstRun { mut report, end, problems_by_run } = worst;
    add_causes(start, &end, &mut report.pods, job)?;
    let evidence = answer(&report, start, &end).evidence(&actions(&report, start, &end));
    certainty::assess(&mut report, &problems_by_run, evidence, &end);
    use_known_names(&mut report.warnings, &report.pods);

    if sampling == Sampling::Screening
        && report.runs.total == 1
        && report.simulated_verdict().is_positive()
        && !report.verdict().is_positive()
    {
        return simulate_case(base, start, changes, Sampling::All, job);
    }
    Ok((report, end))
}

/// The first run with the worst verdict.
struct WorstRun {
    report: WhatIfReport,
    end: Sandbox,
    /// The problems of this run and of all others.
    problems_by_run: Vec<Vec<Problem>>,
}

/// A validated query, which can be run with different variations.
struct Experiment<'a> {
    base: &'a Sandbox,
    /// The control plane without and with the changes.
    components: &'a [Vec<ComponentState>; 2],
    start: &'a Sandbox,
    serving: &'a ServingPods,
    changes: &'a Changes,
    job: &'a JobHandle,
}

impl Experiment<'_> {
    /// Runs the variations, and returns the first sample with the worst verdict.
    fn worst_sample(&self, sampling: Sampling) -> Result<WorstRun, AnalysisError> {
        let (mut worst, mut end) = self.sample(Variation::default(), None)?;
        // In the first run, pods use their whole grace periods.
        let max_duration = self.changes.drain.max_duration(self.start.now(), &end.observed.terminations);
        let n_cycles: u64 = worst.totals.iter().map(|totals| totals.attempts.0).sum();

        let mut verdicts = vec![(Variation::default(), worst.simulated_verdict())];
        let mut workloads = vec![(Variation::default(), worst.workloads.clone())];
        let mut problems_by_run = vec![worst.problems.clone()];
        let mut unmet_rules = Vec::new();
        count_unmet_rules(&mut unmet_rules, &worst.rollouts, &end.sandbox);

        let mut worst_variation = Variation::default();
        let is_screened = sampling == Sampling::Screening
            && worst.simulated_verdict().is_positive()
            && order::cannot_matter(&worst, self.start, &end.sandbox);
        if !is_screened && sampling != Sampling::Once {
            for variation in Variation::repeats(n_cycles) {
                let (report, run) = self.sample(variation, None)?;
                verdicts.push((variation, report.simulated_verdict()));
                workloads.push((variation, report.workloads.clone()));
                problems_by_run.push(report.problems.clone());
                count_unmet_rules(&mut unmet_rules, &report.rollouts, &run.sandbox);
                if report.simulated_verdict() < worst.simulated_verdict() {
                    worst = report;
                    end = run;
                    worst_variation = variation;
                }
            }
        }

        if let Some(repair) = Repair::after(self.changes, &worst, self.start) {
            let (repaired, _) = self.sample(worst_variation, Some(&repair))?;
            worst.repair = Some(repair.outcome(&worst, &repaired));
        }

        compare_runs(&mut worst.workloads, &workloads);
        worst.unmet_rules = unmet_rules;
        worst.runs = Runs::new(&verdicts);
        worst.missed_requeue = end.missed_requeue();
        if let Some(drain) =
            worst.drain.as_mut().filter(|drain| drain.blocked.is_empty() && drain.upgrade.is_none())
        {
            self.changes.drain.add_duration(drain, max_duration);
        }
        Ok(WorstRun { report: worst, end: end.sandbox, problems_by_run })
    }

    /// Returns the report of one variation, without causes and warnings, and the run with the changes.
    fn sample(
        &self,
        variation: Variation,
        repair: Option<&Repair>,
    ) -> Result<(WhatIfReport, Run), AnalysisError> {
        let Self { base, components: [before, after], start, serving, changes, job } = *self;
        let Changes { edits, drain: plan, .. } = changes;
        let run = |sandbox: Sandbox, edits: &[Edit]| -> Result<Run, AnalysisError> {
            let mut run = Run::new(sandbox);
            edits.iter().try_for_each(|edit| run.apply(edit))?;
            run.settle(Duration::ZERO, job)?;
            Ok(run)
        };

        let mut baseline =
            start.clone().with_prediction(variation).with_halted(ComponentState::halted(before));
        let mut changed = run(baseline.clone().with_halted(ComponentState::halted(after)), edits)?;
        if let Some(repair) = repair {
            repair.apply(&mut changed, job)?;
        }

        // A node for a pod that is Pending anyway is not an effect of the changes, unless they edit a pool.
        let [old_pools, new_pools] = [base, &changed.sandbox]
            .map(|it| it.inventory().autoscaling.groups.values().map(|group| &group.spec));
        let edits_pools = old_pools.ne(new_pools);
        let scope = GrowthScope {
            is_served: &|pod| {
                edits_pools
                    || base.api().objects().pods.get(&pod.key()).is_none_or(|old| old.uid() != pod.uid())
            },
            review: &|pod, answer| {
                if edits_pools { answer } else { doubted(ClusterState::of(base), pod, answer) }
            },
            failed_zones: &changes.failed_zones,
        };
        let mut growth = Growth::simulate(&mut changed, &scope, job)?;

        let end = &changed.sandbox;
        // What a controller would also do without the changes is not their effect.
        baseline.resume_controllers_of(end);
        let unchanged = run(baseline, &[])?;

        let rollouts = rollouts(base, end);
        let comparison =
            Comparison { start, unchanged: &unchanged, changed: &changed, changes, rollouts: &rollouts };
        let mut pods = comparison.effects();
        comparison.mark_expendable(&mut pods);
        for agent in pods.iter().filter(|effect| effect.outcome == PodOutcome::StopsWithNode) {
            growth.refused.remove(&agent.workload);
        }
        let workloads = comparison.availability(&pods, serving);

        // The DaemonSet and static pods of a failed node stop serving, but stay.
        let stays = |pod: &NamespacedName| {
            end.api().objects().pods.get(pod).is_some_and(|it| has_lost_node(it) && !it.is_terminating())
        };
        pods.retain(|effect| effect.outcome != PodOutcome::Removed || !stays(&effect.pod));
        let drain = match changes.upgraded.as_slice() {
            [] => plan.report(start, end, &mut pods),
            nodes => upgrade_report(nodes, changes.is_in_place, start, end, &mut pods),
        };
        pods.sort_by(|a, b| (a.outcome, &a.workload, &a.pod).cmp(&(b.outcome, &b.workload, &b.pod)));

        let victims = pods.iter().filter(|effect| effect.outcome == PodOutcome::Preempted);
        let victims = victims.filter_map(|effect| start.api().objects().pods.get(&effect.pod));
        let victims: Vec<Arc<Pod>> = victims.filter(|pod| pod.is_assigned()).cloned().collect();
        let is_worse = |new: &&CreateRejection| {
            unchanged.sandbox.api().rejections().get(&new.object).is_none_or(|old| old.count < new.count)
        };

        let messages = edits.iter().zip(&changed.observed.messages);
        let messages = messages.filter(|(edit, _)| !matches!(edit, Edit::Drain { .. }));
        let mut report = WhatIfReport {
            messages: messages.map(|(_, message)| message.clone()).collect(),
            components: after.clone(),
            static_pods: changes.deleted_static_pods(start),
            workloads,
            pods,
            drain,
            growth,
            rollouts,
            rejected: end.api().rejections().iter().filter(is_worse).cloned().collect(),
            violated_budgets: violations(start.api(), &victims),
            totals: [&unchanged, &changed].map(Run::totals),
            edits: Arc::clone(edits),
            ..WhatIfReport::default()
        };
        report.limits = limits_of(FinishedRun { start, end, changes, report: &report });
        report.problems = Problem::all(&report);
        Ok((report, changed))
    }
}

/// Adds the rules that the finished rollouts of one run leave unmet. The first run is the example for a workload.
fn count_unmet_rules(counts: &mut Vec<(UnmetRule, usize)>, rollouts: &[Rollout], end: &Sandbox) {
    let finished: BTreeSet<_> =
        rollouts.iter().filter(|it| it.is_finished()).map(|it| &it.workload).collect();
    for rule in UnmetRule::of(ClusterState::of(end), &finished) {
        match counts.iter_mut().find(|(known, _)| known.workload == rule.workload) {
            Some((_, n_runs)) => *n_runs += 1,
            None => counts.push((rule, 1)),
        }
    }
}

/// Returns the affected pods and workloads of a run that began in `start`, which was idle, and vacated no node.
pub(crate) fn effects_since(start: &Sandbox, changed: &Run, edits: Arc<[Edit]>) -> WhatIfReport {
    let unchanged = &Run::new(start.clone());
    let rollouts = rollouts(start, &changed.sandbox);
    let changes = &Changes { edits: Arc::clone(&edits), ..Changes::default() };
    let comparison = Comparison { start, unchanged, changed, changes, rollouts: &rollouts };
    let pods = comparison.effects();
    WhatIfReport {
        workloads: comparison.availability(&pods, &ServingPods::default()),
        pods,
        rollouts,
        edits,
        ..WhatIfReport::default()
    }
}

/// Returns the limits of adding these bound pods of one workload to `start`, which has given `end`.
pub(crate) fn limits_of_copies<'a>(
    start: &Sandbox,
    end: &Sandbox,
    workload: &WorkloadName,
    copies: impl Iterator<Item = &'a Arc<Pod>>,
) -> BTreeSet<Limit> {
    let added = |pod: &Arc<Pod>| PodEffect {
        to: Some(pod.spec.node_name.clone()),
        ..PodEffect::new(pod.key(), workload.clone(), PodOutcome::Added)
    };
    let report = &WhatIfReport { pods: copies.map(added).collect(), ..WhatIfReport::default() };
    limits_of(FinishedRun { start, end, changes: &Changes::default(), report })
}

/// Returns why the pods that a run has started may not start in the cluster.
pub(crate) fn warnings_on_success(report: &WhatIfReport, start: &Sandbox, end: &Sandbox) -> Warnings {
    let mut answer = answer(report, start, end);
    answer.pods.retain(|(_, outcome)| *outcome == StatedOutcome::Scheduled);
    answer.aspects.retain(|aspect| matches!(aspect, Aspect::Evictions | Aspect::Replicas));

    let mut warnings = answer.warnings_after(&successes(report, start, end));
    let changes = &Changes { edits: Arc::clone(&report.edits), ..Changes::default() };
    warnings.add_limits(limits_of(FinishedRun { start, end, changes, report }), end.inventory());
    use_known_names(&mut warnings, &report.pods);
    warnings
}

/// Replaces the names that only the simulation has.
fn use_known_names(warnings: &mut Warnings, effects: &[PodEffect]) {
    let effects: BTreeMap<_, _> = effects.iter().map(|effect| (effect.current(), effect)).collect();
    warnings.rename_pods(|pod| effects.get(pod).map_or_else(|| pod.clone(), |it| it.known_name()));
}

/// Schedules a large backlog once for all runs, except the pods that share a workload or a budget with a pod of the
/// `closed` nodes. Returns `None` if all runs have to schedule it.
fn without_backlog(
    start: &Sandbox,
    closed: &BTreeSet<Str>,
    job: &JobHandle,
) -> Result<Option<Sandbox>, Canceled> {
    let pods = &start.api().objects().pods;
    let cluster = ClusterState::of(start);
    if pods.unassigned().len() <= MAX_BACKLOG {
        return Ok(None);
    }

    let leaving = || closed.iter().flat_map(|node| pods.on_node(node));
    let workloads: BTreeSet<_> = leaving().map(|pod| cluster.replica_owner(pod)).collect();
    let budgets = leaving().flat_map(|pod| budgets_of(start.api(), pod));
    let budgets: BTreeSet<_> = budgets.map(|budget| budget.metadata.key()).collect();
    let is_related = |pod: &Pod| {
        workloads.contains(&cluster.replica_owner(pod))
            || budgets_of(start.api(), pod).iter().any(|budget| budgets.contains(&budget.metadata.key()))
    };
    schedule_ahead(start, closed, is_related, job)
}

/// Determines why the pods without a node are Pending. Identical replicas are evaluated once.
fn add_causes(
    start: &Sandbox,
    end: &Sandbox,
    effects: &mut [PodEffect],
    job: &JobHandle,
) -> Result<(), AnalysisError> {
    let mut known = BTreeMap::new();
    for effect in effects.iter_mut().filter(|it| it.to.is_none() && it.outcome != PodOutcome::NotEvaluated) {
        let pod = end.api().objects().pods.get(effect.current());
        let Some(pod) = pod.filter(|pod| !pod.is_assigned()) else { continue };
        if end.halted().scheduling {
            effect.other_cause = Some(ProblemCause::NoScheduler);
            effect.message = None;
            continue;
        }
        if let Err(Denial::WebhookUnavailable { webhook, .. }) =
            end.api().check_webhooks(PodRequest::Binding, pod)
        {
            effect.other_cause = Some(ProblemCause::BindingWebhook(webhook));
            continue;
        }

        let is_replica =
            ["ReplicaSet", "ReplicationController", "Job"].iter().any(|it| is_controlled_by(pod, it));
        let key = if is_replica { controller_reference(pod) } else { ObjectRef::new("Pod", pod.key()) };
        if !known.contains_key(&key) && known.len() < MAX_DIAGNOSES {
            job.check()?;
            let causes = find_causes(ClusterState::of(end), pod);
            known.insert(key.clone(), (relevant_cause(start, end, pod, &causes)?, causes.message));
        }

        if let Some(((cause, other_cause), message)) = known.get(&key) {
            effect.cause.clone_from(cause);
            effect.other_cause.clone_from(other_cause);
            if cause.as_ref().is_some_and(Cause::is_unknown) {
                effect.message = None;
            }
            effect.message = message.clone().or_else(|| effect.message.take());
        }
    }
    Ok(())
}

/// Returns the root cause. If that is just the simulated change, returns what excludes the other nodes.
fn relevant_cause(
    start: &Sandbox,
    end: &Sandbox,
    pod: &Arc<Pod>,
    causes: &Causes,
) -> Result<(Option<Cause>, Option<ProblemCause>), AnalysisError> {
    let root = causes.cause().cloned();
    let before = start.api().objects();
    let after = end.api().objects();

    if let Some(Cause::Claim { claim, .. }) = &root
        && before
            .persistent_volume_claims
            .get(claim)
            .is_some_and(|it| it.metadata.deletion_timestamp.is_some())
    {
        let other_cause = ProblemCause::ClaimDeleted(claim.clone());
        return Ok((root, Some(other_cause)));
    }

    let is_changed =
        |name: &Str| before.node(name).zip(after.node(name)).is_some_and(|(old, new)| old.spec != new.spec);
    let was_selected = || {
        before
            .nodes
            .values()
            .any(|node| after.node(node.name()).is_none() && RequiredNodeAffinity::of(pod).matches(node))
    };
    let is_the_change = match root {
        Some(Cause::Cordoned { .. } | Cause::NodeCondition { .. } | Cause::Taint { .. }) => {
            causes.nodes.iter().any(is_changed)
        }
        Some(Cause::NodeSelector(_) | Cause::NoNodes) => was_selected(),
        _ => false,
    };
    if !is_the_change {
        return Ok((root, None));
    }

    let is_of_node = |cause: &&Cause| matches!(cause, Cause::Cordoned { .. } | Cause::NodeCondition { .. });
    if let Some(cause) = causes.elsewhere.iter().find(|cause| !is_of_node(cause)) {
        return Ok((Some(cause.clone()), None));
    }

    // Nodes that are too small or dedicated to other pods count only if there is no better one.
    let mut rest = end.clone();
    for node in causes.intended_nodes.iter().filter(|node| is_changed(node)) {
        apply_edit(&mut rest, &Edit::DeleteNode(node.clone()))?;
    }
    Ok(match find_causes(ClusterState::of(&rest), pod).cause() {
        Some(Cause::NoNodes) => (root, Some(ProblemCause::NoNode)),
        Some(Cause::NodeSelector(_)) => (root, Some(ProblemCause::NoSelectedNode)),
        Some(Cause::ResourceNotAdvertised { .. }) => (root, Some(ProblemCause::NoNodeWithResource)),
        other => (other.cloned().or(root), None),
    })
}

/// Describes a report for its warnings. `start` and `end` are the sandbox before and after the run with the changes.
fn answer<'a>(report: &WhatIfReport, start: &Sandbox, end: &'a Sandbox) -> Answer<'a> {
    let has_no_effect = report.verdict() == Verdict::NoEffect;
    let displaces_pods = report.displaces_pods();
    let outcome = |effect: &PodEffect| match effect.outcome {
        PodOutcome::Blocked | PodOutcome::Rejected | PodOutcome::Lost | PodOutcome::Removed => None,
        PodOutcome::Yields | PodOutcome::StopsWithNode => None,
        PodOutcome::StillPending if !has_no_effect => None,
        PodOutcome::Displaced if !displaces_pods => None,
        _ if effect.to.is_some() => Some(StatedOutcome::Scheduled),
        _ => Some(StatedOutcome::Unschedulable),
    };

    let all = &end.api().objects().pods;
    let pending = all.unassigned().iter().filter(|(_, pod)| !pod.is_terminal());
    let mut outcomes: BTreeMap<&NamespacedName, StatedOutcome> =
        pending.map(|(key, _)| (key, StatedOutcome::Unchanged)).collect();
    outcomes.extend(report.pods.iter().filter_map(|effect| Some((effect.current(), outcome(effect)?))));
    let pods = outcomes.into_iter().filter_map(|(key, outcome)| Some((Arc::clone(all.get(key)?), outcome)));

    let mut aspects = vec![Aspect::AllPods, Aspect::ControlPlane];
    let lacks_job = report.limits.iter().any(|limit| matches!(limit, Limit::JobSpec(_)));
    if !report.rollouts.is_empty() || lacks_recorded_replicas(start) || lacks_job {
        aspects.push(Aspect::Workloads);
    }
    aspects.extend(report.edits.iter().filter_map(|edit| match edit {
        Edit::Drain { .. } | Edit::Upgrade { .. } | Edit::Evict(_) => Some(Aspect::Evictions),
        Edit::Apply { .. }
        | Edit::Scale { .. }
        | Edit::RestartWorkload(_)
        | Edit::UndoRollout { .. }
        | Edit::Patch(_) => Some(Aspect::Replicas),
        _ => None,
    }));

    if report.problems.first().is_some_and(|worst| is_independent_of_scheduling(worst, report)) {
        aspects.push(Aspect::Certain);
    }
    Answer { sandbox: end, pods: pods.collect(), aspects }
}

fn is_independent_of_scheduling(problem: &Problem, report: &WhatIfReport) -> bool {
    match &problem.cause {
        ProblemCause::Blocker(blocker) => blocker.is_independent_of_scheduling(),
        ProblemCause::ControlPlane(_) | ProblemCause::Rejected(_) | ProblemCause::Preempted => true,
        ProblemCause::RolloutStalls => !report.rejected.is_empty(),
        _ => report.with_outcome(PodOutcome::Lost).any(|it| problem.workload.as_ref() == Some(&it.workload)),
    }
}
