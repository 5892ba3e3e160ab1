//! Decides which problems of a simulation also occur in the cluster.
//!
//! A simulation can be wrong because ties and timings are random, and because it rests on assumptions: the
//! input can lack objects or contradict what is simulated. Calling the whole answer unknown for any such warning
//! would hide problems that hold whatever the warning is about.
//!
//! Each problem is therefore checked by itself. It is certain if it occurs in every one of several runs, and no
//! warning contradicts a [`Premise`] that it depends on.
//!
//! # Example
//!
//! A drain evicts the only replica of `web`, and leaves a replica of `batch` without a node. The input does not
//! show whether an autoscaler would add a node. That puts the problem of `batch` in doubt. The downtime of `web`
//! depends only on its number of replicas, so it is certain, and the answer is still no.
//!
//! # Invariants
//!
//! - One known problem that is not in doubt makes the report conclusive. A report that a change is safe has no such
//!   problem, so every inconclusive warning applies to it.
//! - A workload is down only if all of its pods fail, so a warning about any of them puts that in doubt. A lesser
//!   harm needs only one failure, and is in doubt only if all of them are.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_sandbox::Sandbox;
use schedscope_sandbox::store::eviction::covers;

use super::actions::{left_pending, refused_eviction};
use super::budgets::Blocker;
use super::effect::{PodEffect, PodOutcome};
use super::problem::{Certainty, Harm, Problem};
use super::problem_cause::ProblemCause;
use super::report::{Units, Verdict, WhatIfReport, unavailable_webhook};
use crate::causes::WorkloadName;
use crate::warnings::{Action, Premise, PremiseCheck, Warning};

/// Sets the certainty of each problem and the warnings of a report. `runs` are the problems of all runs, and `end` is
/// the cluster after the one that the report describes.
pub(super) fn assess(
    report: &mut WhatIfReport,
    runs: &[Vec<Problem>],
    premises: PremiseCheck<'_>,
    end: &Sandbox,
) {
    let search = WarningSearch::new(report, &premises, end);

    let mut problems = Problem::all(report);
    for problem in &mut problems {
        let occurs_in = |run: &Vec<Problem>| run.iter().any(|other| problem.is_implied_by(other));
        problem.certainty = match search.about_problem(problem) {
            Some(warning) => Certainty::Doubted(Arc::new(warning.clone())),
            None if runs.len() > 1 && runs.iter().all(occurs_in) => Certainty::Certain,
            None => Certainty::InSomeRuns,
        };
    }

    let known = || problems.iter().filter(|it| it.harm != Harm::Unknown);
    let is_conclusive = known().any(|it| it.warning().is_none()) || search.has_certainly_no_effect();
    let other_warning =
        premises.warnings.inconclusive().find(|warning| known().all(|it| it.warning() != Some(warning)));

    let mut others: Vec<Problem> = Vec::new();
    for problem in runs.iter().flatten() {
        let is_same = |it: &Problem| {
            (&it.workload, it.harm, it.loses_majority, it.cause.code())
                == (&problem.workload, problem.harm, problem.loses_majority, problem.cause.code())
        };
        if problem.harm != Harm::Unknown && !problems.iter().chain(&others).any(is_same) {
            others.push(problem.clone());
        }
    }
    others.sort_by_key(|it| it.harm);

    report.problems_of_other_runs = others;
    report.other_warning = other_warning.cloned();
    report.problems = problems;
    report.warnings = premises.warnings;
    if is_conclusive {
        report.warnings.set_conclusive();
    }
}

/// Finds the evidence against the parts of one report.
struct WarningSearch<'a> {
    report: &'a WhatIfReport,
    premises: &'a PremiseCheck<'a>,
    end: &'a Sandbox,
    units: Units<'a>,
    /// The effects on the pods that fail to run again, by workload. The members of a peer group share one entry.
    failures: BTreeMap<&'a WorkloadName, Vec<&'a PodEffect>>,
}

impl<'a> WarningSearch<'a> {
    fn new(report: &'a WhatIfReport, premises: &'a PremiseCheck<'a>, end: &'a Sandbox) -> Self {
        let units = report.units();
        let mut failures: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for effect in &report.pods {
            let is_failure = match effect.outcome {
                PodOutcome::Pending | PodOutcome::Displaced => true,
                // The rejection itself counts.
                PodOutcome::Rejected => false,
                _ => effect.is_harmful(),
            };
            if is_failure {
                failures.entry(units.of(&effect.workload)).or_default().push(effect);
            }
        }
        Self { report, premises, end, units, failures }
    }

    fn about_problem(&self, problem: &Problem) -> Option<&'a Warning> {
        let Some(workload) = &problem.workload else { return self.premises.against(Premise::Objects) };

        match &problem.cause {
            _ if problem.harm == Harm::Unknown => self.premises.against(Premise::Simulation),
            ProblemCause::Blocker(blocker) => self.about_blocker(blocker),
            // Whatever else goes wrong only makes the downtime longer. A rollout, however, may not even begin.
            ProblemCause::SingleReplica | ProblemCause::Colocated { .. }
                if self.report.rollouts.is_empty() =>
            {
                self.premises.against(Premise::Replicas(&workload.key.namespace))
            }
            _ if problem.harm == Harm::Down => self.about_all(&self.about_failures_of(workload)),
            _ => self.about_any(&self.about_failures_of(workload)),
        }
    }

    fn about_blocker(&self, blocker: &Blocker) -> Option<&'a Warning> {
        if let Blocker::Budget(refusal) = blocker
            && !blocker.is_independent_of_scheduling()
        {
            let is_covered = covers(&refusal.budget);
            let blocked = self.report.with_outcome(PodOutcome::Blocked);
            let members = blocked.chain(self.failures.values().flatten().copied()).filter(|effect| {
                self.end.api().objects().pods.get(effect.current()).is_some_and(|pod| is_covered(pod))
            });

            let workloads: BTreeSet<_> = members.map(|effect| self.units.of(&effect.workload)).collect();
            let warnings: Vec<_> = workloads.into_iter().flat_map(|it| self.about_failures_of(it)).collect();
            return self.about_any(&warnings);
        }

        self.premises.against(refused_eviction(blocker).map_or(Premise::Objects, Premise::Action))
    }

    /// Returns the warning, if any, about each rejection and each failed pod of a workload.
    fn about_failures_of(&self, workload: &WorkloadName) -> Vec<Option<&'a Warning>> {
        let pods = self.failures.get(workload).into_iter().flatten();
        let mut warnings: Vec<_> = pods.map(|effect| self.about_pod(effect)).collect();

        for rejection in self.report.rejected.iter().filter(|it| it.workload.key == workload.key) {
            let call = unavailable_webhook(rejection).map(Action::FailsToCall);
            warnings.push(self.premises.against(call.map_or(Premise::Objects, Premise::Action)));
        }
        warnings
    }

    fn about_pod(&self, effect: &PodEffect) -> Option<&'a Warning> {
        let premise = match effect.outcome {
            PodOutcome::Lost | PodOutcome::Preempted => Premise::Objects,
            _ if effect.to.is_none() => Premise::Unschedulable(effect.current()),
            _ => Premise::Simulation,
        };
        let about_new_node =
            || self.premises.against(Premise::Action(left_pending(effect, self.report, self.end)?));

        self.premises.against(premise).or_else(about_new_node)
    }

    /// Returns a warning that puts in doubt that any of several failures occurs, which requires a warning for each of
    /// them. `warnings` has one entry per failure.
    fn about_any(&self, warnings: &[Option<&'a Warning>]) -> Option<&'a Warning> {
        if warnings.contains(&None) { None } else { self.about_all(warnings) }
    }

    /// Returns the first warning that puts one of several failures in doubt. If there is no failure to explain a harm,
    /// any warning about the simulation does.
    fn about_all(&self, warnings: &[Option<&'a Warning>]) -> Option<&'a Warning> {
        if warnings.is_empty() {
            return self.premises.against(Premise::Simulation);
        }
        warnings.iter().find_map(|warning| *warning)
    }

    fn has_certainly_no_effect(&self) -> bool {
        if self.report.simulated_verdict() != Verdict::NoEffect {
            return false;
        }
        let warnings: Vec<_> =
            self.report.with_outcome(PodOutcome::StillPending).map(|it| self.about_pod(it)).collect();
        self.about_all(&warnings).is_none()
    }
}
