//! The findings of a what-if: the workloads that a change harms, each with one cause and its own certainty.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::autoscaling::GroupId;

use super::availability::{Availability, Impact};
use super::budgets::Blocker;
use super::effect::{PodEffect, PodOutcome, Setback};
use super::limits::{Bearing, Limit};
use super::report::{Verdict, WhatIfReport, unavailable_webhook};
use crate::causes::{Cause, WorkloadName};
use crate::cluster::control_plane::ComponentState;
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

/// Why a change does harm.
#[derive(Clone, Debug, PartialEq, strum::IntoStaticStr, strum::VariantNames)]
#[strum(serialize_all = "kebab-case")]
pub enum Weakness {
    /// The drain cannot remove a pod.
    Blocker(Blocker),
    /// A component of the control plane is down.
    ControlPlane(ComponentState),
    /// The workload has one ready pod.
    SingleReplica,
    /// All of its ready pods are on the node or in the zone.
    Colocated {
        /// Their number.
        n_pods: usize,
        /// Whether they are there against a rule of their own.
        has_unmet_rule: bool,
    },
    /// Nothing recreates the pod.
    NotReplaced,
    /// A pod fits on no node. A large report has the cause of only the first pods.
    Unschedulable(Option<Box<Cause>>),
    /// A pod waits for a new node of this pool.
    NewNode(GroupId),
    /// Something else keeps a pod from running again.
    Setback(Setback),
    /// Admission rejects a pod, with this error.
    Rejected(String),
    /// A pod of higher priority takes a pod's place.
    Preempted,
    /// A replacement goes to the drained node.
    Returns,
    /// Its rollout does not finish.
    RolloutStalls,
    /// The pod's controller or scheduler is not simulated.
    NotSimulated,
    /// Something that is not simulated can turn a pass into a failure.
    Limit(Limit),
    /// The what-if has no verdict, with the headline of its warnings or with its error.
    Inconclusive(String),
}

impl Weakness {
    /// Returns the stable name in JSON output, by which findings are grouped.
    pub fn code(&self) -> &'static str {
        match self {
            Self::Blocker(blocker) => blocker.code(),
            Self::Unschedulable(cause) => cause.as_deref().map_or("unschedulable", Cause::code),
            Self::Setback(setback) => setback.code(),
            Self::Limit(limit) => limit.code(),
            _ => self.into(),
        }
    }

    /// Whether it only follows from [`Self::ControlPlane`], which is then the finding.
    pub(crate) const fn is_due_to_control_plane(&self) -> bool {
        matches!(self, Self::Setback(Setback::NoControllers | Setback::NoScheduler))
    }

    /// Returns why a pod does not simply run again. A rejection is about its workload, and is not included.
    fn of(effect: &PodEffect) -> Option<Self> {
        Some(match (effect.outcome, effect.setback.clone()) {
            (PodOutcome::Preempted, _) => Self::Preempted,
            (PodOutcome::Returns, _) => Self::Returns,
            _ if !effect.is_harmful() && effect.outcome != PodOutcome::Displaced => return None,
            (PodOutcome::Rejected, _) => return None,
            (_, Some(setback)) => Self::Setback(setback),
            (PodOutcome::Lost, None) => Self::NotReplaced,
            (_, None) => Self::Unschedulable(effect.cause.clone().map(Box::new)),
        })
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
    pub weakness: Weakness,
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
    pub(crate) fn new(harm: Harm, workload: Option<&WorkloadName>, weakness: Weakness) -> Self {
        Self {
            harm,
            workload: workload.cloned(),
            weakness,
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
            Vec::from_iter(down.map(|state| Self::new(Harm::Down, None, Weakness::ControlPlane(*state))));

        problems.extend(of_drain(report));
        problems.extend(of_rollouts(report));
        problems.extend(of_workloads(report));
        problems.extend(of_limits(report));
        problems.sort_by_key(|problem| (problem.verdict, problem.harm));
        problems
    }

    /// Returns the warning that puts the problem in doubt.
    pub fn doubt(&self) -> Option<&Warning> {
        match &self.certainty {
            Certainty::Doubted(warning) => Some(warning),
            Certainty::Certain | Certainty::InSomeRuns => None,
        }
    }

    /// Whether `other` does the same to the workload, or worse. A blocked drain and a loss of pods do not compare.
    pub(crate) fn is_implied_by(&self, other: &Self) -> bool {
        let is_comparable = (self.harm == Harm::Blocked) == (other.harm == Harm::Blocked);
        let severity = |it: &Self| (it.harm, !it.loses_majority);
        is_comparable && severity(other) <= severity(self) && other.workload == self.workload
    }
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
        problems.push(Problem::new(harm, Some(&effect.workload), Weakness::Blocker(group.blocker.clone())));
    }
    problems.dedup();
    problems
}

fn of_rollouts(report: &WhatIfReport) -> Vec<Problem> {
    let mut problems = Vec::new();
    for rollout in &report.rollouts {
        let workload = Some(&rollout.workload);
        if rollout.fails() {
            let problem = Problem::new(Harm::Disrupted, workload, Weakness::RolloutStalls);
            problems.push(Problem { verdict: Verdict::Stalls, ..problem });
        } else if rollout.state == RolloutState::Unknown {
            problems.push(Problem::new(Harm::Unknown, workload, Weakness::NotSimulated));
        }
    }
    problems
}

fn of_limits(report: &WhatIfReport) -> impl Iterator<Item = Problem> {
    let decisive = report.limits.iter().filter(|limit| limit.row().bearing == Bearing::Worse);
    decisive.map(|limit| Problem::new(Harm::Unknown, limit.workload(), Weakness::Limit(limit.clone())))
}

/// Returns one problem for each harmed workload: its measured impact, with the weakness of its worst pod.
fn of_workloads(report: &WhatIfReport) -> impl Iterator<Item = Problem> {
    let mut found = of_pods(report);
    for availability in &report.workloads {
        let Some((harm, weakness)) = measured_harm(availability, report) else { continue };

        let workload = &availability.workload;
        let problem =
            found.entry(workload.clone()).or_insert_with(|| Problem::new(harm, Some(workload), weakness));
        problem.harm = harm;
        problem.verdict = problem.verdict.min(harm.verdict());
        problem.loses_majority = availability.loses_majority();

        // A replica on another node would have kept serving without the control plane.
        let n_pods = availability.ready.before;
        if harm == Harm::Down
            && n_pods > 1
            && problem.weakness.is_due_to_control_plane()
            && report.totals[0].measures.nodes > 1
        {
            problem.weakness = Weakness::Colocated { n_pods, has_unmet_rule: false };
        }
    }

    for workload in report.repair.iter().flat_map(|repair| &repair.recovered) {
        if let Some(problem) = found.get_mut(workload) {
            problem.ends_with_repair = true;
        }
    }
    found.into_values()
}

/// Returns the problems that single pods show. Where a lack of ready replicas accounts for a pod, the harm is left
/// to that measurement.
fn of_pods(report: &WhatIfReport) -> BTreeMap<WorkloadName, Problem> {
    let short = report.workloads.iter().filter(|it| it.ready.after() < it.required);
    let short: BTreeSet<&WorkloadName> = short.map(|it| &it.workload).collect();

    let units = report.units();
    let mut found = BTreeMap::new();
    let mut add = |workload: &WorkloadName, weakness, is_unsafe| {
        let workload = units.of(workload);
        let problem = found
            .entry(workload.clone())
            .or_insert_with(|| Problem::new(Harm::Unknown, Some(workload), weakness));
        if is_unsafe {
            problem.harm = Harm::Disrupted;
            problem.verdict = Verdict::Unsafe;
        }
    };

    for rejection in report.other_rejections() {
        let workload =
            WorkloadName { kind: rejection.workload.kind.clone(), key: rejection.workload.key.clone() };
        let is_unsafe = !short.contains(units.of(&workload)) || unavailable_webhook(rejection).is_some();
        add(&workload, Weakness::Rejected(rejection.error.cause().to_string()), is_unsafe);
    }

    let displaces_pods = report.displaces_pods();
    for effect in report.pods.iter().filter(|it| !it.is_in_rollout) {
        let is_unsafe = match effect.outcome {
            PodOutcome::Displaced if !displaces_pods => continue,
            PodOutcome::Displaced | PodOutcome::Preempted | PodOutcome::Returns => true,
            _ => !short.contains(units.of(&effect.workload)),
        };

        if let Some(weakness) = Weakness::of(effect) {
            add(&effect.workload, weakness, is_unsafe);
        } else if matches!(effect.outcome, PodOutcome::ReplacementUnknown | PodOutcome::NotEvaluated) {
            add(&effect.workload, Weakness::NotSimulated, false);
        }
    }
    found
}

/// Returns the harm that a workload's ready replicas show, with the weakness that applies if no pod has one.
fn measured_harm(availability: &Availability, report: &WhatIfReport) -> Option<(Harm, Weakness)> {
    let ready = &availability.ready;
    let mut owners = availability.members.iter().chain([&availability.workload]);

    Some(match availability.impact() {
        Impact::Down => (Harm::Down, Weakness::NotReplaced),
        Impact::Downtime
            if ready.is_lowest_until_new_node()
                && let Some(pool) = owners.find_map(|it| report.growth.waiting.get(it)) =>
        {
            (Harm::Downtime, Weakness::NewNode(pool.clone()))
        }
        Impact::Downtime if ready.before == 1 => (Harm::Downtime, Weakness::SingleReplica),
        Impact::Downtime => {
            (Harm::Downtime, Weakness::Colocated { n_pods: ready.before, has_unmet_rule: false })
        }
        Impact::Degraded => (Harm::Degraded, Weakness::NotReplaced),
        Impact::Unknown | Impact::BriefDowntime | Impact::AlreadyDown | Impact::Serving => return None,
    })
}
