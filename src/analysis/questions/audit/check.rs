//! The what-if for one disruption, reduced to what an audit reports.

use std::collections::{BTreeMap, BTreeSet};

use schedscope_sandbox::Sandbox;

use super::disruption::Disruption;
use super::importance::Importance;
use crate::causes::WorkloadName;
use crate::limits::{Bearing, Limit};
use crate::whatif::{Harm, Impact, Problem, ProblemCause, Runs, Verdict, WhatIfReport, text};

/// The result of the what-if for one disruption.
#[derive(Clone, Debug, PartialEq)]
pub struct Check {
    /// What was simulated.
    pub disruption: Disruption,
    /// The verdict of the what-if, for all namespaces and with the accepted problems.
    pub verdict: Verdict,
    /// How often it was run, and whether the runs agree.
    pub runs: Runs,
    /// What keeps the check from passing, worst first.
    pub problems: Vec<Problem>,
    /// The problems that only other runs than the worst one have.
    pub(super) problems_of_other_runs: Vec<Problem>,
    /// The workloads with a pod that waits for a new node.
    pub waiting: Vec<WorkloadName>,
    /// The workloads that have a brief downtime.
    pub(super) restarting: Vec<WorkloadName>,
    /// The limits that qualify the verdict, and are no problem.
    pub(super) limits: Vec<Limit>,
    /// Why the result is unknown even if no problem counts.
    pub(super) warning: Option<String>,
    /// The importance of the workloads that have a problem.
    pub(super) importance: BTreeMap<WorkloadName, Importance>,
}

impl Check {
    /// Reduces the report of a what-if that began in `cluster`.
    pub(super) fn new(disruption: Disruption, report: &WhatIfReport, cluster: &Sandbox) -> Self {
        let restarting = report.workloads.iter().filter(|it| it.impact() == Impact::BriefDowntime);
        let limits = report.qualifications().filter(|it| report.bearing(it) != Bearing::Worse);
        Self {
            disruption,
            verdict: report.verdict(),
            runs: report.runs,
            problems: problems_of(report),
            problems_of_other_runs: report.problems_of_other_runs.clone(),
            waiting: report.growth.waiting.keys().cloned().collect(),
            restarting: restarting.map(|it| it.workload.clone()).collect(),
            limits: limits.cloned().collect(),
            warning: report.other_warning.as_ref().map(|warning| warning.summary()),
            importance: importance_of_harmed(report, cluster),
        }
    }

    /// Returns the worst harm that is not in doubt, or `None` if the check passes.
    pub fn harm(&self) -> Option<Harm> {
        self.problems.iter().map(|it| if it.warning().is_some() { Harm::Unknown } else { it.harm }).min()
    }

    /// Returns the verdict that follows from the problems that count.
    pub(super) fn verdict_in_scope(&self) -> Verdict {
        let verdicts =
            self.problems.iter().map(|it| if it.warning().is_some() { Verdict::Unknown } else { it.verdict });
        let without_problems =
            if self.restarting.is_empty() { Verdict::Safe } else { Verdict::BriefDowntime };
        verdicts.min().unwrap_or(without_problems)
    }
}

/// Returns the problem of a what-if that has no verdict for this reason.
pub(super) fn inconclusive(reason: String) -> Problem {
    Problem::new(Harm::Unknown, None, ProblemCause::Inconclusive(reason))
}

/// Returns the problems in a report, worst first. There are some unless its answer is yes.
pub(super) fn problems_of(report: &WhatIfReport) -> Vec<Problem> {
    if report.verdict().is_positive() || !report.problems.is_empty() {
        return report.problems.clone();
    }
    vec![inconclusive(report.warnings.headline().unwrap_or_else(|| text::summary(report)))]
}

fn importance_of_harmed(report: &WhatIfReport, cluster: &Sandbox) -> BTreeMap<WorkloadName, Importance> {
    let harmed: BTreeSet<_> = report.problems.iter().filter_map(|it| it.workload.as_ref()).collect();
    let units = report.units();

    let mut found = BTreeMap::new();
    for effect in &report.pods {
        for workload in [&effect.workload, units.of(&effect.workload)] {
            if harmed.contains(workload)
                && !found.contains_key(workload)
                && let Some(pod) = cluster.api().objects().pods.get(&effect.pod)
            {
                found.insert(workload.clone(), Importance::of(pod, cluster));
            }
        }
    }
    found
}
