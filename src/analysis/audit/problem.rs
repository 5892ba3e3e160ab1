//! Reduces a what-if report to the workloads that it harms, each with one cause.

use std::collections::BTreeMap;

use schedscope_api::autoscaling::GroupId;

use crate::causes::{Cause, WorkloadName};
use crate::findings::ComponentState;
use crate::whatif::{Blocker, Impact, PodEffect, PodOutcome, Setback, WhatIfReport};

/// What a disruption does to a workload. The variants are ordered like the verdicts, worst first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr, strum::VariantNames)]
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
}

/// Why a disruption does harm.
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
    /// The pod's controller or scheduler is not simulated.
    NotSimulated,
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
            _ => self.into(),
        }
    }

    /// Whether it only follows from [`Self::ControlPlane`], which is then the finding.
    pub(super) const fn is_due_to_control_plane(&self) -> bool {
        matches!(self, Self::Setback(Setback::NoControllers | Setback::NoScheduler))
    }

    /// Returns why a pod does not simply run again. A rejection is about its workload, and is not included.
    pub(super) fn of(effect: &PodEffect) -> Option<Self> {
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

/// One harm that a disruption does.
#[derive(Clone, Debug, PartialEq)]
pub struct Problem {
    /// What happens.
    pub harm: Harm,
    /// The workload, or `None` for the whole cluster.
    pub workload: Option<WorkloadName>,
    /// Why it happens.
    pub weakness: Weakness,
    /// Whether the workload is a StatefulSet that loses the majority of its ready pods.
    pub loses_majority: bool,
}

impl Problem {
    pub(super) fn new(harm: Harm, workload: Option<&WorkloadName>, weakness: Weakness) -> Self {
        Self { harm, workload: workload.cloned(), weakness, loses_majority: false }
    }

    /// Returns the problems in a report, worst first. There are some unless its answer is yes.
    pub(super) fn all(report: &WhatIfReport) -> Vec<Self> {
        if report.verdict().is_positive() {
            return Vec::new();
        }

        let down = report.components.iter().find(|state| state.outage.is_some() && report.cannot_recover());
        let mut problems =
            Vec::from_iter(down.map(|state| Self::new(Harm::Down, None, Weakness::ControlPlane(*state))));

        for effect in report.with_outcome(PodOutcome::Blocked) {
            let mut groups = report.drain.iter().flat_map(|drain| &drain.blocked);
            if let Some(group) = groups.find(|group| group.pods.contains(&effect.pod)) {
                let blocker = Weakness::Blocker(group.blocker.clone());
                problems.push(Self::new(Harm::Blocked, Some(&effect.workload), blocker));
            }
        }
        problems.dedup();

        problems.extend(of_workloads(report));
        if report.checked_verdict().is_none() || problems.is_empty() {
            let reason = report.warnings.headline().unwrap_or_else(|| crate::whatif::text::summary(report));
            problems.push(Self::new(Harm::Unknown, None, Weakness::Inconclusive(reason)));
        }

        problems.sort_by_key(|problem| problem.harm);
        problems
    }
}

/// Returns one problem for each harmed workload: its measured impact, with the weakness of its worst pod.
fn of_workloads(report: &WhatIfReport) -> impl Iterator<Item = Problem> {
    let mut found: BTreeMap<WorkloadName, Problem> = BTreeMap::new();
    let mut add = |harm, workload: &WorkloadName, weakness| {
        found.entry(workload.clone()).or_insert_with(|| Problem::new(harm, Some(workload), weakness));
    };

    for rejection in report.other_rejections() {
        let workload =
            WorkloadName { kind: rejection.workload.kind.clone(), key: rejection.workload.key.clone() };
        add(Harm::Disrupted, &workload, Weakness::Rejected(rejection.error.cause().to_string()));
    }

    let displaces_pods = report.displaces_pods();
    for effect in report.pods.iter().filter(|it| displaces_pods || it.outcome != PodOutcome::Displaced) {
        if let Some(weakness) = Weakness::of(effect) {
            add(Harm::Disrupted, &effect.workload, weakness);
        } else if matches!(effect.outcome, PodOutcome::ReplacementUnknown | PodOutcome::NotEvaluated) {
            add(Harm::Unknown, &effect.workload, Weakness::NotSimulated);
        }
    }

    for it in &report.workloads {
        let (harm, otherwise) = match it.impact() {
            Impact::Down => (Harm::Down, Weakness::NotReplaced),
            Impact::Downtime
                if it.ready.is_lowest_until_new_node()
                    && let Some(pool) = report.growth.waiting.get(&it.workload) =>
            {
                (Harm::Downtime, Weakness::NewNode(pool.clone()))
            }
            Impact::Downtime if it.ready.before == 1 => (Harm::Downtime, Weakness::SingleReplica),
            Impact::Downtime => {
                (Harm::Downtime, Weakness::Colocated { n_pods: it.ready.before, has_unmet_rule: false })
            }
            Impact::Degraded => (Harm::Degraded, Weakness::NotReplaced),
            Impact::Unknown | Impact::BriefDowntime | Impact::AlreadyDown | Impact::Serving => continue,
        };

        let problem = found
            .entry(it.workload.clone())
            .or_insert_with(|| Problem::new(harm, Some(&it.workload), otherwise));
        problem.harm = harm;
        problem.loses_majority = it.loses_majority();
    }
    found.into_values()
}
