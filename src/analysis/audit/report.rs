//! The result of an audit, and its findings.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use schedscope_api::Str;

use super::disruption::{Disruption, DisruptionKind};
use super::removal::RemovalPlan;
use crate::causes::WorkloadName;
use crate::placement::UnmetRule;
use crate::warnings::Warnings;
use crate::whatif::{Harm, Problem, Runs, Verdict};

/// The result of the what-if for one disruption.
#[derive(Clone, Debug, PartialEq)]
pub struct Check {
    /// What was simulated.
    pub disruption: Disruption,
    /// The verdict of the what-if.
    pub verdict: Verdict,
    /// How often it was run, and whether the runs agree.
    pub runs: Runs,
    /// What keeps the answer from being yes, worst first.
    pub problems: Vec<Problem>,
    /// The workloads with a pod that waits for a new node.
    pub waiting: Vec<WorkloadName>,
    /// The webhooks that are assumed to allow the evictions.
    pub webhooks: Vec<Str>,
}

impl Check {
    /// Returns the worst harm that is not in doubt, or `None` if the check passes.
    pub fn harm(&self) -> Option<Harm> {
        self.problems.iter().map(|it| if it.doubt().is_some() { Harm::Unknown } else { it.harm }).min()
    }
}

/// The disruptions that harm one workload in the same way.
#[derive(Clone, Debug, PartialEq)]
pub struct Exposure {
    /// The problem in the first disruption, with its highest certainty in any.
    pub problem: Problem,
    /// The disruptions, sorted. There is at least one.
    pub disruptions: Vec<Disruption>,
}

/// The workloads that suffer the same harm for the same kind of weakness.
#[derive(Clone, Debug, PartialEq)]
pub struct AuditFinding {
    /// The workloads, first those that a single node can harm. There is at least one.
    pub exposures: Vec<Exposure>,
}

impl AuditFinding {
    /// Groups the problems of checks, and ranks the groups: by harm, a node before a zone, then by size.
    pub(super) fn ranked(checks: &[Check]) -> Vec<Self> {
        let mut groups: BTreeMap<_, BTreeMap<_, Exposure>> = BTreeMap::new();
        for check in checks {
            for problem in check.problems.iter().filter(|it| !it.weakness.is_due_to_control_plane()) {
                let group = groups.entry((problem.harm, problem.weakness.code())).or_default();
                let namespace = problem.workload.as_ref().map(|it| &it.key.namespace);
                let exposure = group
                    .entry((namespace, &problem.workload))
                    .or_insert_with(|| Exposure { problem: problem.clone(), disruptions: Vec::new() });
                if exposure.disruptions.last() != Some(&check.disruption) {
                    exposure.disruptions.push(check.disruption.clone());
                }
                if problem.certainty < exposure.problem.certainty {
                    exposure.problem.certainty = problem.certainty.clone();
                }
            }
        }

        let needs_zone = |it: &Exposure| it.disruptions[0].kind == DisruptionKind::ZoneOutage;
        let mut findings: Vec<Self> =
            groups.into_values().map(|group| Self { exposures: group.into_values().collect() }).collect();
        for finding in &mut findings {
            finding.exposures.sort_by_key(needs_zone);
        }
        findings.sort_by_key(|it| {
            (
                it.example().problem.harm,
                needs_zone(it.example()),
                it.example().problem.workload.is_some(),
                Reverse(it.exposures.len()),
            )
        });
        findings
    }

    /// Returns the first workload.
    pub fn example(&self) -> &Exposure {
        &self.exposures[0]
    }
}

/// The result of an audit.
#[derive(Clone, Debug, PartialEq)]
pub struct AuditReport {
    /// One entry for each disruption, sorted by it.
    pub checks: Vec<Check>,
    /// The problems of all checks by cause, worst first.
    pub findings: Vec<AuditFinding>,
    /// The placement rules that are not met without any disruption. They do not affect the verdict.
    pub unmet_rules: Vec<UnmetRule>,
    /// The nodes that can be removed.
    pub removal: RemovalPlan,
    /// Whether the scheduler ran until it was idle before the checks, as it does with `--run`.
    pub has_run_first: bool,
    /// The warnings of all checks.
    pub warnings: Warnings,
}

impl AuditReport {
    /// Returns the worst verdict of any check.
    pub fn verdict(&self) -> Verdict {
        self.checks.iter().map(|check| check.verdict).min().unwrap_or(Verdict::Unknown)
    }

    /// Returns the checks of one kind, sorted by node or zone.
    pub fn checks_of(&self, kind: DisruptionKind) -> impl Iterator<Item = &Check> {
        self.checks.iter().filter(move |check| check.disruption.kind == kind)
    }
}
