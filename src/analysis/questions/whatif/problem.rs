//! The problems of a what-if: the workloads that a change harms, each with one cause and its own certainty.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::availability::{Availability, Impact};
use super::effect::{PodEffect, PodOutcome};
use super::problem_cause::ProblemCause;
use super::report::{Verdict, WhatIfReport, unavailable_webhook};
use crate::causes::WorkloadName;
use crate::limits::Bearing;
use crate::rollout::RolloutState;
use crate::warnings::Warning;

/// What a change does to a workload. The variants are ordered like the verdicts, worst first.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    strum::IntoStaticStr,
    strum::VariantNames,
    serde::Deserialize,
    serde::Serialize,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum Harm {
    /// One of its pods blocks the drain.
    Blocked,
    /// See [`Impact::Down`].
    Down,
    /// A pod is preempted, returns to the drained node or does not run, and no lack of ready replicas shows that.
    Disrupted,
    /// See [`Impact::Downtime`].
    Downtime,
    /// See [`Impact::Degraded`].
    Degraded,
    /// The simulation cannot tell.
    Unknown,
}

impl Harm {
    /// All variants.
    pub const ALL: [Self; 6] =
        [Self::Blocked, Self::Down, Self::Disrupted, Self::Downtime, Self::Degraded, Self::Unknown];

    /// Returns the stable name in JSON output.
    pub fn code(self) -> &'static str {
        self.into()
    }

    const fn verdict(self) -> Verdict {
        match self {
            Self::Blocked => Verdict::Blocked,
            Self::Down | Self::Disrupted => Verdict::Unsafe,
            Self::Downtime => Verdict::Downtime,
            Self::Degraded => Verdict::Degraded,
            Self::Unknown => Verdict::Unknown,
        }
    }
}

/// Whether a problem of the simulation also occurs in the cluster. The most certain variant is first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Certainty {
    /// It occurs in all of several runs, and the input has no evidence against it.
    Certain,
    /// Another run does not have it, or there is no other run.
    InSomeRuns,
    /// It depends on something that this warning puts in doubt.
    Doubted(Arc<Warning>),
}

/// One harm that a change does.
#[derive(Clone, Debug, PartialEq)]
pub struct Problem {
    /// What happens.
    pub harm: Harm,
    /// The workload as its [`Availability`] names it, or `None` for the whole cluster.
    pub workload: Option<WorkloadName>,
    /// Why it happens.
    pub cause: ProblemCause,
    /// Whether the workload [loses the majority](Availability::loses_majority) of its ready pods.
    pub loses_majority: bool,
    /// Whether the workload recovers if a managed group replaces the failed node.
    pub ends_with_repair: bool,
    /// The verdict on a change that has only this problem.
    pub verdict: Verdict,
    /// Whether at least this harm is done in the cluster.
    pub certainty: Certainty,
}

impl Problem {
    pub(crate) fn new(harm: Harm, workload: Option<&WorkloadName>, cause: ProblemCause) -> Self {
        Self {
            harm,
            workload: workload.cloned(),
            cause,
            loses_majority: false,
            ends_with_repair: false,
            verdict: harm.verdict(),
            certainty: Certainty::InSomeRuns,
        }
    }

    /// Returns the problems of the run that a report describes, worst first.
    pub fn all(report: &WhatIfReport) -> Vec<Self> {
        let down = report.components.iter().find(|state| state.outage.is_some() && report.cannot_recover());
        let mut problems =
            Vec::from_iter(down.map(|state| Self::new(Harm::Down, None, ProblemCause::ControlPlane(*state))));

        problems.extend(of_drain(report));
        problems.extend(of_rollouts(report));
        problems.extend(of_workloads(report));
        problems.extend(of_limits(report));
        problems.sort_by_key(|problem| (problem.verdict, problem.harm));
        problems
    }

    /// Returns the warning that puts the problem in doubt.
    pub fn warning(&self) -> Option<&Warning> {
        match &self.certainty {
            Certainty::Doubted(warning) => Some(warning),
            Certainty::Certain | Certainty::InSomeRuns => None,
        }
    }

    /// Whether `other` is an equal or worse problem of the same workload. A blocked drain is only compared with another
    /// blocked drain.
    pub(crate) fn is_implied_by(&self, other: &Self) -> bool {
        let is_comparable = (self.harm == Harm::Blocked) == (other.harm == Harm::Blocked);
        let severity = |it: &Self| (it.harm, !it.loses_majority);
        is_comparable && severity(other) <= severity(self) && other.workload == self.workload
    }
}

/// Returns why a pod does not simply run again. A rejection is about its workload, and is not included.
fn cause_of(effect: &PodEffect) -> Option<ProblemCause> {
    Some(match (effect.outcome, effect.other_cause.clone()) {
        (PodOutcome::Preempted, _) => ProblemCause::Preempted,
        (PodOutcome::Returns, _) => ProblemCause::Returns,
        _ if !effect.is_harmful() && effect.outcome != PodOutcome::Displaced => return None,
        (PodOutcome::Rejected, _) => return None,
        (_, Some(other_cause)) => other_cause,
        (PodOutcome::Lost, None) => ProblemCause::NotReplaced,
        (_, None) => ProblemCause::Unschedulable(effect.cause.clone().map(Box::new)),
    })
}

fn of_drain(report: &WhatIfReport) -> Vec<Problem> {
    let Some(drain) = &report.drain else { return Vec::new() };
    let has_foreign_pods = report.count(PodOutcome::NotEvaluated) > 0;

    let mut problems = Vec::new();
    for effect in report.with_outcome(PodOutcome::Blocked) {
        let Some(group) = drain.blocked.iter().find(|group| group.pods.contains(&effect.pod)) else {
            continue;
        };

        // Another scheduler may find a node for the replacement that the budget waits for.
        let is_open = has_foreign_pods && !group.blocker.is_independent_of_scheduling();
        let harm = if is_open { Harm::Unknown } else { Harm::Blocked };
        problems.push(Problem::new(
            harm,
            Some(&effect.workload),
            ProblemCause::Blocker(group.blocker.clone()),
        ));
    }
    problems.dedup();
    problems
}

fn of_rollouts(report: &WhatIfReport) -> Vec<Problem> {
    let mut problems = Vec::new();
    for rollout in &report.rollouts {
        let workload = Some(&rollout.workload);
        if rollout.fails() {
            let problem = Problem::new(Harm::Disrupted, workload, ProblemCause::RolloutStalls);
            problems.push(Problem { verdict: Verdict::Stalls, ..problem });
        } else if rollout.state == RolloutState::Unknown {
            problems.push(Problem::new(Harm::Unknown, workload, ProblemCause::NotSimulated));
        }
    }
    problems
}

fn of_limits(report: &WhatIfReport) -> impl Iterator<Item = Problem> {
    let decisive = report.limits.iter().filter(|limit| report.bearing(limit) == Bearing::Worse);
    decisive.map(|limit| Problem::new(Harm::Unknown, limit.workload(), ProblemCause::Limit(limit.clone())))
}

/// Returns one problem for each harmed workload: its measured impact, with the cause of its worst pod.
fn of_workloads(report: &WhatIfReport) -> impl Iterator<Item = Problem> {
    let mut found = of_pods(report);
    for availability in &report.workloads {
        let Some((harm, cause)) = measured_harm(availability, report) else { continue };

        let workload = &availability.workload;
        let problem =
            found.entry(workload.clone()).or_insert_with(|| Problem::new(harm, Some(workload), cause));
        problem.harm = harm;
        problem.verdict = problem.verdict.min(harm.verdict());
        problem.loses_majority = availability.loses_majority();

        // A replica on another node would have kept serving without the control plane.
        let n_pods = availability.ready.before;
        if harm == Harm::Down
            && n_pods > 1
            && problem.cause.is_due_to_control_plane()
            && report.totals[0].measures.nodes > 1
        {
            problem.cause = ProblemCause::Colocated { n_pods, has_unmet_rule: false };
        }
    }

    for workload in report.repair.iter().flat_map(|repair| &repair.recovered) {
        if let Some(problem) = found.get_mut(workload) {
            problem.ends_with_repair = true;
        }
    }
    found.into_values()
}

/// Returns one problem per workload from the outcomes of its individual pods. If the workload also ends with too few
/// ready replicas, the harm is usually left `Unknown`, because its measured availability determines it.
fn of_pods(report: &WhatIfReport) -> BTreeMap<WorkloadName, Problem> {
    let short = report.workloads.iter().filter(|it| it.ready.after() < it.required);
    let short: BTreeSet<&WorkloadName> = short.map(|it| &it.workload).collect();

    let units = report.units();
    let mut found = BTreeMap::new();
    let mut add = |workload: &WorkloadName, cause, is_unsafe| {
        let workload = units.of(workload);
        let problem = found
            .entry(workload.clone())
            .or_insert_with(|| Problem::new(Harm::Unknown, Some(workload), cause));
        if is_unsafe {
            problem.harm = Harm::Disrupted;
            problem.verdict = Verdict::Unsafe;
        }
    };

    for rejection in report.other_rejections() {
        let workload =
            WorkloadName { kind: rejection.workload.kind.clone(), key: rejection.workload.key.clone() };
        let is_unsafe = !short.contains(units.of(&workload)) || unavailable_webhook(rejection).is_some();
        add(&workload, ProblemCause::Rejected(rejection.error.cause()), is_unsafe);
    }

    let displaces_pods = report.displaces_pods();
    for effect in report.pods.iter().filter(|it| !it.is_in_rollout) {
        let is_unsafe = match effect.outcome {
            PodOutcome::Displaced if !displaces_pods => continue,
            PodOutcome::Displaced | PodOutcome::Preempted | PodOutcome::Returns => true,
            _ => !short.contains(units.of(&effect.workload)),
        };

        if let Some(cause) = cause_of(effect) {
            add(&effect.workload, cause, is_unsafe);
        } else if matches!(effect.outcome, PodOutcome::ReplacementUnknown | PodOutcome::NotEvaluated) {
            add(&effect.workload, ProblemCause::NotSimulated, false);
        }
    }
    found
}

/// Returns the harm that a workload's ready replicas show, with the cause that applies if no pod has one.
fn measured_harm(availability: &Availability, report: &WhatIfReport) -> Option<(Harm, ProblemCause)> {
    let ready = &availability.ready;
    let mut owners = availability.members.iter().chain([&availability.workload]);

    Some(match availability.impact() {
        Impact::Down => (Harm::Down, ProblemCause::NotReplaced),
        Impact::Downtime
            if ready.is_lowest_until_new_node()
                && let Some(pool) = owners.find_map(|it| report.growth.waiting.get(it)) =>
        {
            (Harm::Downtime, ProblemCause::NewNode(pool.clone()))
        }
        Impact::Downtime if ready.before == 1 => (Harm::Downtime, ProblemCause::SingleReplica),
        Impact::Downtime => {
            (Harm::Downtime, ProblemCause::Colocated { n_pods: ready.before, has_unmet_rule: false })
        }
        Impact::Degraded => (Harm::Degraded, ProblemCause::NotReplaced),
        Impact::Unknown | Impact::BriefDowntime | Impact::AlreadyDown | Impact::Serving => return None,
    })
}
