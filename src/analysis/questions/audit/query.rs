//! The query that audits a cluster.

use std::collections::BTreeMap;
use std::sync::Mutex;

use schedscope_sandbox::Sandbox;
use schedscope_sandbox::job::{Canceled, JobHandle};

use super::check::Check;
use super::disruption::{Disruption, DisruptionKind};
use super::finding::AuditFinding;
use super::removal::RemovalPlan;
use super::report::AuditReport;
use super::runner::{Runner, Workers, lock};
use super::scope::AuditScope;
use crate::analysis::{Analysis, AnalysisError, scratch_copy};
use crate::cluster::ClusterState;
use crate::placement::UnmetRule;
use crate::warnings::Warnings;
use crate::whatif::{MAX_BACKLOG, ProblemCause, Run, Sampling, StartedCluster, Verdict};

/// Simulates every [`Disruption`] from the same state. Progress is in percent, of the checks and then of the search.
#[derive(Clone, Debug)]
pub struct AuditQuery {
    /// The threads. The report does not depend on their number.
    pub workers: Workers,
    /// Whether a what-if runs all variations even if a bound shows that they agree with the first.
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

    /// Runs the audit's checks. Returns the report with `removal` unset, and the search for removable nodes that
    /// computes that field. There is no search if the audit is limited to namespaces or the cluster has no nodes.
    ///
    /// # Errors
    /// Returns an error if the scope is invalid or the job is canceled.
    pub fn check(
        self,
        base: &Sandbox,
        job: &JobHandle,
    ) -> Result<(AuditReport, Option<RemovalSearch>), AnalysisError> {
        let objects = base.api().objects();
        self.scope.validate(objects)?;

        let sampling = if self.is_exhaustive { Sampling::All } else { Sampling::Screening };
        let runner = Runner::new(self.workers, sampling, job, total_work(base));

        let started = StartedCluster::of(base, &runner.subtask())?;
        let current = started.as_ref().map_or(base, |it| &it.sandbox);
        // Each check would otherwise attempt all of these pods again.
        let has_run_first =
            current.api().objects().pods.unassigned().len() > MAX_BACKLOG && current.can_step();
        let start =
            if has_run_first { Run::settled(current, &runner.subtask())? } else { scratch_copy(current) };

        let (mut checks, warnings) = run_checks(&start, &runner)?;
        let unmet_rules = UnmetRule::all(ClusterState::of(current), |workload| self.scope.includes(workload));
        for problem in checks.iter_mut().flat_map(|check| &mut check.problems) {
            if let ProblemCause::Colocated { has_unmet_rule, .. } = &mut problem.cause {
                *has_unmet_rule =
                    unmet_rules.iter().any(|rule| problem.workload.as_ref() == Some(&rule.workload));
            }
        }

        let has_search = self.scope.namespaces.is_empty() && !objects.nodes.is_empty();
        let search = has_search.then(|| RemovalSearch {
            cluster: start,
            checks: checks.clone(),
            workers: self.workers,
            sampling,
            max_candidates: self.max_candidates,
        });

        let acceptance = self.scope.apply(&mut checks);
        let mut report = AuditReport {
            findings: AuditFinding::ranked(&checks),
            checks,
            unmet_rules,
            namespaces: self.scope.namespaces,
            acceptance,
            removal: None,
            has_run_first,
            startup: started.map(|it| it.startup).unwrap_or_default(),
            warnings,
        };
        if report.verdict() != Verdict::Unknown {
            report.warnings.set_conclusive();
        }
        Ok((report, search))
    }
}

impl Analysis for AuditQuery {
    type Report = AuditReport;

    fn run(self, base: &Sandbox, job: &JobHandle) -> Result<AuditReport, AnalysisError> {
        let (report, search) = self.check(base, job)?;
        Ok(AuditReport { removal: search.map(|search| search.run(job)).transpose()?, ..report })
    }
}

/// The search for removable nodes. It repeats the checks, so it takes as long as they did.
#[derive(Debug)]
pub struct RemovalSearch {
    cluster: Sandbox,
    checks: Vec<Check>,
    workers: Workers,
    sampling: Sampling,
    max_candidates: usize,
}

impl RemovalSearch {
    /// Runs the search. Progress is in percent.
    ///
    /// # Errors
    /// Returns an error if the job is canceled.
    pub fn run(self, job: &JobHandle) -> Result<RemovalPlan, Canceled> {
        let runner = Runner::new(self.workers, self.sampling, job, total_work(&self.cluster));
        RemovalPlan::search(&self.cluster, &self.checks, self.max_candidates, &runner)
    }
}

fn total_work(cluster: &Sandbox) -> usize {
    DisruptionKind::ALL.len() * cluster.api().objects().nodes.len()
}

/// Returns the checks, sorted by disruption, and their merged warnings.
fn run_checks(cluster: &Sandbox, runner: &Runner) -> Result<(Vec<Check>, Warnings), Canceled> {
    let [failures, drains, zones] =
        DisruptionKind::ALL.map(|kind| Disruption::all(kind, cluster.api().objects()));
    let disruptions: Vec<&Disruption> = failures.iter().chain(&drains).chain(&zones).collect();

    let merger = Mutex::new(WarningsMerger::default());
    let checks = runner.for_each(cluster, &disruptions, |cluster, at| {
        let (check, warnings) = runner.check(cluster, disruptions[at], runner.sampling)?;
        lock(&merger).add(at, warnings);

        let is_zone = check.disruption.kind == DisruptionKind::ZoneOutage;
        runner.advance(if is_zone { drains.len() / zones.len() } else { 1 })?;
        Ok(check)
    })?;

    Ok((checks, std::mem::take(&mut lock(&merger).merged)))
}

/// Merges the warnings of checks in their order, whichever finishes first, and without keeping them all.
#[derive(Default)]
struct WarningsMerger {
    merged: Warnings,
    n_merged: usize,
    waiting: BTreeMap<usize, Warnings>,
}

impl WarningsMerger {
    fn add(&mut self, index: usize, warnings: Warnings) {
        self.waiting.insert(index, warnings);
        while let Some(next) = self.waiting.remove(&self.n_merged) {
            self.merged.merge(next);
            self.n_merged += 1;
        }
    }
}
