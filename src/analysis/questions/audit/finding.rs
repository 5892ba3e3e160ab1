//! Groups the problems of all checks into findings, and ranks those.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::check::Check;
use super::disruption::{Disruption, DisruptionKind};
use super::importance::Importance;
use crate::whatif::{Harm, Problem, ProblemCause};

/// The number of tiers by which each problem of a workload other than its worst is demoted, so that one workload does
/// not fill the top of the list.
const REPETITION: usize = 2;

/// The disruptions that harm one workload in the same way.
#[derive(Clone, Debug, PartialEq)]
pub struct Exposure {
    /// The problem in the first disruption.
    pub problem: Problem,
    /// The disruptions, of which the first is one where the problem is most certain. There is at least one.
    pub disruptions: Vec<Disruption>,
    /// Whether the details of the cause, such as its counts, are different in another disruption.
    pub details_vary: bool,
    /// How much the workload matters.
    pub importance: Importance,
}

impl Exposure {
    fn all(checks: &[Check]) -> Vec<Self> {
        let mut exposures = BTreeMap::new();
        for check in checks {
            for problem in check.problems.iter().filter(|it| !it.cause.is_due_to_control_plane()) {
                let workload = problem.workload.as_ref();
                let key = (
                    workload.map(|it| &it.key.namespace),
                    workload,
                    problem.harm,
                    problem.cause.code(),
                    problem.loses_majority,
                );
                let exposure = exposures.entry(key).or_insert_with(|| Self {
                    problem: problem.clone(),
                    disruptions: Vec::new(),
                    details_vary: false,
                    importance: workload.and_then(|it| check.importance.get(it)).cloned().unwrap_or_default(),
                });
                exposure.add(problem, &check.disruption);
            }
        }
        exposures.into_values().collect()
    }

    fn add(&mut self, problem: &Problem, disruption: &Disruption) {
        self.details_vary |= problem.cause != self.problem.cause;
        if [self.disruptions.first(), self.disruptions.last()].contains(&Some(disruption)) {
            return;
        }

        // What one node can cause is the better example.
        let order = |it: &Problem, of: &Disruption| {
            (it.certainty.clone(), of.kind == DisruptionKind::ZoneOutage, it.ends_with_repair)
        };
        if self
            .disruptions
            .first()
            .is_some_and(|first| order(problem, disruption) < order(&self.problem, first))
        {
            self.problem = problem.clone();
            self.disruptions.insert(0, disruption.clone());
        } else {
            self.disruptions.push(disruption.clone());
        }
    }

    /// Returns the tier of the workload, plus the tiers by which the problem is less urgent than an outage.
    fn tier(&self) -> usize {
        let problem = &self.problem;
        let of_workload = match problem.harm {
            _ if problem.workload.is_none() => 0,
            // Any pod that blocks a drain stops the maintenance of the cluster.
            Harm::Blocked => self.importance.tier().min(1),
            _ => self.importance.tier(),
        };

        let of_harm = match problem.harm {
            Harm::Unknown => return usize::MAX,
            // One replica is often a choice. Several in one place are an accident.
            Harm::Downtime if problem.cause == ProblemCause::SingleReplica => 1,
            Harm::Down if problem.ends_with_repair => 1,
            Harm::Blocked | Harm::Down | Harm::Downtime => 0,
            Harm::Degraded if problem.loses_majority => 0,
            Harm::Disrupted => 2,
            Harm::Degraded => 3,
        };
        of_workload + of_harm + usize::from(self.needs_zone()) + usize::from(problem.warning().is_some())
    }

    fn needs_zone(&self) -> bool {
        self.disruptions.iter().all(|it| it.kind == DisruptionKind::ZoneOutage)
    }
}

/// The workloads of similar importance that suffer the same harm for the same kind of cause.
#[derive(Clone, Debug, PartialEq)]
pub struct AuditFinding {
    /// The workloads, the most important first. There is at least one.
    pub exposures: Vec<Exposure>,
}

impl AuditFinding {
    /// Returns the findings of the checks, the most urgent first.
    pub(super) fn ranked(checks: &[Check]) -> Vec<Self> {
        let mut exposures = Exposure::all(checks);
        exposures.sort_by_cached_key(|it| {
            let signals = &it.importance.signals;
            (
                it.tier(),
                it.importance.tier(),
                signals.first().copied(),
                Reverse(signals.len()),
                it.problem.harm,
            )
        });

        let mut seen = BTreeSet::new();
        let mut groups: BTreeMap<_, Vec<Exposure>> = BTreeMap::new();
        for exposure in exposures {
            let problem = &exposure.problem;
            let is_first = seen.insert((problem.workload.clone(), problem.harm == Harm::Blocked));
            let tier = exposure.tier().saturating_add(if is_first { 0 } else { REPETITION });

            let is_single = problem.cause == ProblemCause::SingleReplica;
            let key = (
                tier,
                exposure.needs_zone(),
                problem.harm,
                is_single,
                problem.ends_with_repair,
                problem.cause.code(),
            );
            groups.entry(key).or_default().push(exposure);
        }
        groups.into_values().map(|exposures| Self { exposures }).collect()
    }

    /// Returns the first workload.
    pub fn example(&self) -> &Exposure {
        &self.exposures[0]
    }
}
