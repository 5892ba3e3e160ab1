//! The cases between which the input does not decide, and that can be simulated too.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display, Formatter};

use schedscope_api::workloads::WorkloadKind;
use schedscope_api::{Kind, NamespacedName, Str};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::{Edit, WorkloadSelector};

use super::availability::Impact;
use super::budgets::{Blocker, refusal};
use super::problem_cause::ProblemCause;
use super::report::{Verdict, WhatIfReport};
use super::text::MAX_NAMES;
use crate::causes::WorkloadName;
use crate::cluster::ClusterState;
use crate::limits::Limit;
use crate::wording::first_and_more;

/// The verdict that applies if the cluster differs from the simulation in one respect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OtherCase {
    /// How it differs.
    pub condition: Condition,
    /// The verdict then.
    pub verdict: Verdict,
}

/// How a cluster may differ from its simulation. `Display` gives a clause, which is not sanitized.
#[derive(Clone, Debug, PartialEq, Eq, strum::IntoStaticStr, strum::VariantNames)]
#[strum(serialize_all = "kebab-case")]
pub enum Condition {
    /// The limits with the bearing `both` apply: templates have changed, and new pods get sidecars.
    Limits(Vec<Limit>),
    /// Operators let these pods be evicted when their nodes are cordoned.
    Released(Vec<NamespacedName>),
}

impl Condition {
    /// Returns the stable name in JSON output.
    pub fn code(&self) -> &'static str {
        self.into()
    }
}

impl Display for Condition {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let limits = match self {
            Self::Released(pods) => {
                return write!(f, "the operator releases {}", first_and_more(pods.iter(), MAX_NAMES));
            }
            Self::Limits(limits) => limits,
        };

        let clauses = limits.iter().filter_map(|limit| match limit {
            Limit::PossibleSidecar(workload, name) => Some(format!("{workload} gets the container {name}")),
            other => Some(format!("the template of {} has changed", other.workload()?)),
        });
        f.write_str(&first_and_more(Vec::from_iter(clauses).iter(), 1))
    }
}

/// Returns the cluster and the edits of the case in which `limits` apply.
pub(super) fn with_limits(base: &Sandbox, edits: &[Edit], limits: &[Limit]) -> (Sandbox, Vec<Edit>) {
    let mut cluster = base.clone();
    let mut edits = edits.to_vec();

    for limit in limits {
        match limit {
            Limit::PossibleSidecar(..) => cluster.presume_all_sidecars(),
            // A change that the scheduler does not see replaces the pods as a restart does.
            Limit::HiddenChange(workload) => edits.extend(restart(workload)),
            _ => {}
        }
    }
    (cluster, edits)
}

fn restart(workload: &WorkloadName) -> Option<Edit> {
    let kind = WorkloadKind::from_name(&workload.kind)?;
    let has_rollouts =
        matches!(kind, WorkloadKind::Deployment | WorkloadKind::StatefulSet | WorkloadKind::DaemonSet);
    has_rollouts.then(|| Edit::RestartWorkload(WorkloadSelector::Simulated(kind, workload.key.clone())))
}

/// The pods on the nodes of a drain that only an operator's budget protects.
pub(super) struct Release {
    /// Each pod with its budget.
    budgets: BTreeMap<NamespacedName, NamespacedName>,
    workloads: BTreeSet<WorkloadName>,
}

impl Release {
    /// Returns `None` unless such a budget blocks the drain of `report`.
    pub fn of(report: &WhatIfReport, start: &Sandbox, nodes: &BTreeSet<Str>) -> Option<Self> {
        let blocked = &report.drain.as_ref()?.blocked;
        let mut held: Vec<(NamespacedName, Blocker)> = Vec::new();
        for group in blocked.iter().filter(|it| it.blocker.may_yield_to_cordon()) {
            held.extend(group.pods.iter().map(|pod| (pod.clone(), group.blocker.clone())));
        }
        held.first()?;

        // The drain has not reached the later nodes.
        let pods = &start.api().objects().pods;
        for pod in nodes.iter().flat_map(|node| pods.on_node(node)) {
            held.extend(
                refusal(start, pod, &[]).filter(Blocker::may_yield_to_cordon).map(|it| (pod.key(), it)),
            );
        }

        let cluster = ClusterState::of(start);
        Some(Self {
            workloads: held
                .iter()
                .filter_map(|(pod, _)| Some(cluster.replica_owner(pods.get(pod)?)))
                .collect(),
            budgets: held
                .into_iter()
                .filter_map(|(pod, blocker)| Some((pod, blocker.budgets().pop()?)))
                .collect(),
        })
    }

    /// Returns a copy of a cluster without the budgets.
    pub fn apply(&self, base: &Sandbox) -> Sandbox {
        let mut cluster = base.clone();
        cluster.apply_external_change(|api, _| {
            for budget in self.budgets.values() {
                api.remove(Kind::PodDisruptionBudget, budget);
            }
        });
        cluster
    }

    /// Returns the case that `report` describes. An operator that releases a pod is taken to replace it too.
    pub fn case(&self, report: &WhatIfReport) -> OtherCase {
        let is_up_to_operator = |cause: &ProblemCause, workload: Option<&WorkloadName>| {
            let mut units = self.workloads.iter().map(|it| report.units().of(it).clone());
            *cause == ProblemCause::NotSimulated && units.any(|it| Some(&it) == workload)
        };
        let is_only_doubt = report.checked_verdict() == Some(Verdict::Unknown)
            && !report.problems.is_empty()
            && report.problems.iter().all(|it| is_up_to_operator(&it.cause, it.workload.as_ref()));

        let verdict = if !is_only_doubt {
            report.verdict()
        } else if report
            .workloads
            .iter()
            .any(|it| it.ready.drops_to_zero() || it.impact() == Impact::BriefDowntime)
        {
            Verdict::BriefDowntime
        } else {
            Verdict::Safe
        };
        OtherCase { condition: Condition::Released(self.budgets.keys().cloned().collect()), verdict }
    }
}
