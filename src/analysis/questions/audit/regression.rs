//! Repeats checks on a cluster with fewer nodes, to find one that has got worse.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};

use schedscope_sandbox::Sandbox;
use schedscope_sandbox::job::Canceled;

use super::check::Check;
use super::disruption::{Disruption, DisruptionKind};
use super::runner::Runner;
use crate::causes::WorkloadName;
use crate::whatif::{Harm, Problem, Sampling};

/// A check with problems that the audited cluster does not have.
pub(super) struct Regression {
    pub disruption: Disruption,
    /// The new problems, worst first. There is at least one.
    pub problems: Vec<Problem>,
}

/// The problems of the audited cluster.
pub(super) struct KnownProblems<'a>(BTreeMap<(DisruptionKind, Option<&'a WorkloadName>), Vec<&'a Problem>>);

impl<'a> KnownProblems<'a> {
    pub fn new(checks: &'a [Check]) -> Self {
        let mut known: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for check in checks {
            for problem in &check.problems {
                known.entry((check.disruption.kind, problem.workload.as_ref())).or_default().push(problem);
            }
        }
        Self(known)
    }

    /// Returns the first of the `checks` that is worse in `cluster`. It does not depend on the number of threads.
    pub fn first_regression(
        &self,
        checks: &[&Check],
        cluster: &Sandbox,
        runner: &Runner,
    ) -> Result<Option<Regression>, Canceled> {
        let first_found = AtomicUsize::new(usize::MAX);
        let disruptions: Vec<&Disruption> = checks.iter().map(|check| &check.disruption).collect();

        let results = runner.for_each(cluster, &disruptions, |cluster, at| {
            if at > first_found.load(Ordering::Relaxed) {
                return Ok(None);
            }

            let regression = self.repeat(checks[at], cluster, runner)?;
            if regression.is_some() {
                first_found.fetch_min(at, Ordering::Relaxed);
            }
            Ok(regression)
        })?;
        Ok(results.into_iter().flatten().next())
    }

    fn repeat(
        &self,
        before: &Check,
        cluster: &Sandbox,
        runner: &Runner,
    ) -> Result<Option<Regression>, Canceled> {
        let has_passed = before.problems.is_empty();
        let sampling = if has_passed { runner.sampling } else { Sampling::Once };
        let (Check { disruption, mut problems, .. }, _) =
            runner.check(cluster, &before.disruption, sampling)?;

        // A workload takes its cause along to its new node.
        if !has_passed {
            problems
                .retain(|problem| problem.harm != Harm::Unknown && !self.contains(disruption.kind, problem));
        }
        Ok((!problems.is_empty()).then_some(Regression { disruption, problems }))
    }

    fn contains(&self, kind: DisruptionKind, problem: &Problem) -> bool {
        let known = self.0.get(&(kind, problem.workload.as_ref()));
        known.is_some_and(|known| known.iter().any(|other| problem.is_implied_by(other)))
    }
}
