//! Runs the what-ifs of an audit.

use std::sync::Mutex;

use schedscope_api::Duration;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::job::{Canceled, JobHandle};

use super::check::{Check, inconclusive};
use super::disruption::{Disruption, DisruptionKind};
use super::finding::AuditFinding;
use super::removal::RemovalPlan;
use super::report::AuditReport;
use super::scope::AuditScope;
use super::workers::{self, Workers, lock};
use crate::analysis::{Analysis, AnalysisError, scratch_copy};
use crate::causes::ClusterState;
use crate::placement::UnmetRule;
use crate::warnings::Warnings;
use crate::whatif::{MAX_BACKLOG, Problem, Run, Sampling, Verdict, Weakness, WhatIfReport, simulate};

/// Simulates every [`Disruption`] from the same state. Progress is in percent.
#[derive(Clone, Debug)]
pub struct AuditQuery {
    /// The threads. The report does not depend on their number.
    pub workers: Workers,
    /// Whether a what-if runs all variations even if the first one finds nothing.
    pub is_exhaustive: bool,
    /// The number of nodes that the search for removable nodes tries.
    pub max_candidates: usize,
    /// The problems that count.
    pub scope: AuditScope,
}

impl AuditQuery {
    /// Creates a query with the default settings.
    pub const fn new(workers: Workers) -> Self {
        Self { workers, is_exhaustive: false, max_candidates: 100, scope: AuditScope::ALL }
    }

    fn checks(&self, cluster: &Sandbox, progress: &Progress) -> Result<(Vec<Check>, Warnings), Canceled> {
        let [failures, drains, zones] =
            DisruptionKind::ALL.map(|kind| Disruption::all(kind, cluster.api().objects()));
        // An outage copies a large part of the cluster, so the zones take turns on one thread. They take longest.
        let tasks: Vec<&[Disruption]> =
            [&*zones].into_iter().chain(failures.chunks(1)).chain(drains.chunks(1)).collect();

        let sampling = if self.is_exhaustive { Sampling::All } else { Sampling::Screening };
        let assumed = Mutex::new(Warnings::default());
        let results = workers::map(self.workers, cluster, &tasks, |cluster, task| {
            let mut results = Vec::new();
            for disruption in *task {
                let (check, mut warnings) = check(cluster, disruption, sampling, progress)?;
                warnings.move_assumptions_to(&mut lock(&assumed));
                let is_zone = disruption.kind == DisruptionKind::ZoneOutage;
                progress.advance(if is_zone { drains.len() / zones.len() } else { 1 })?;
                results.push((check, warnings));
            }
            Ok(results)
        })?;

        let mut checks = Vec::new();
        let mut all = std::mem::take(&mut *lock(&assumed));
        for (check, warnings) in results.into_iter().flatten() {
            checks.push(check);
            all.merge(warnings);
        }
        checks.sort_by(|a, b| a.disruption.cmp(&b.disruption));
        Ok((checks, all))
    }
}

impl Analysis for AuditQuery {
    type Report = AuditReport;

    fn run(self, base: &Sandbox, job: &JobHandle) -> Result<AuditReport, AnalysisError> {
        let objects = base.api().objects();
        self.scope.validate(objects)?;

        // The search for removable nodes and its verification each count as one more check.
        let total = DisruptionKind::ALL.len() * objects.nodes.len()
            + 2 * self.max_candidates.min(objects.nodes.len());
        let progress = Progress { job: job.clone(), done: Mutex::new(0), total };

        let has_run_first = objects.pods.unassigned().len() > MAX_BACKLOG && base.can_step();
        let mut start = Run::new(scratch_copy(base));
        if has_run_first {
            start.settle(Duration::ZERO, &progress.subtask())?;
        }

        let (mut checks, warnings) = self.checks(&start.sandbox, &progress)?;
        let unmet_rules = UnmetRule::all(ClusterState::of(base), |workload| self.scope.includes(workload));
        for problem in checks.iter_mut().flat_map(|check| &mut check.problems) {
            if let Weakness::Colocated { has_unmet_rule, .. } = &mut problem.weakness {
                *has_unmet_rule =
                    unmet_rules.iter().any(|rule| problem.workload.as_ref() == Some(&rule.workload));
            }
        }

        let search = || RemovalPlan::search(&self, &start.sandbox, &checks, &progress);
        let removal = self.scope.namespaces.is_empty().then(search).transpose()?;

        let acceptance = self.scope.apply(&mut checks);
        let mut report = AuditReport {
            findings: AuditFinding::ranked(&checks),
            checks,
            unmet_rules,
            namespaces: self.scope.namespaces,
            acceptance,
            removal,
            has_run_first,
            warnings,
        };
        if report.verdict() != Verdict::Unknown {
            report.warnings.set_conclusive();
        }
        Ok(report)
    }
}

/// The work of all threads, in simulated nodes.
pub(super) struct Progress {
    job: JobHandle,
    done: Mutex<usize>,
    total: usize,
}

impl Progress {
    pub fn advance(&self, n_nodes: usize) -> Result<(), Canceled> {
        let mut done = lock(&self.done);
        *done += n_nodes;
        self.job.report((100 * *done / self.total.max(1)).min(100), 100)
    }

    /// Returns a handle that is canceled with the audit, and has its own progress.
    fn subtask(&self) -> JobHandle {
        let job = self.job.clone();
        JobHandle::cancel_when(move |_| job.check().is_err())
    }
}

/// Runs one what-if. Its failure, such as a loop of preemptions, is a problem and does not end the audit.
pub(super) fn what_if(
    cluster: &Sandbox,
    edit: Edit,
    sampling: Sampling,
    progress: &Progress,
) -> Result<Result<(WhatIfReport, Sandbox), Problem>, Canceled> {
    match simulate(cluster, vec![edit], sampling, &progress.subtask()) {
        Ok(result) => Ok(Ok(result)),
        Err(AnalysisError::Canceled(canceled)) => Err(canceled),
        Err(error) => Ok(Err(inconclusive(error.to_string()))),
    }
}

fn check(
    cluster: &Sandbox,
    disruption: &Disruption,
    sampling: Sampling,
    progress: &Progress,
) -> Result<(Check, Warnings), Canceled> {
    let report = match what_if(cluster, disruption.edit(), sampling, progress)? {
        Ok((report, _)) => report,
        Err(problem) => WhatIfReport { problems: vec![problem], ..WhatIfReport::default() },
    };
    Ok((Check::new(disruption.clone(), &report, cluster), report.warnings))
}
