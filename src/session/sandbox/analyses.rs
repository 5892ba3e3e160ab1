//! Fix and capacity analyses and branch comparisons, which run on copies as cancelable jobs.

use std::sync::Arc;

use schedscope_analysis::Past;
use schedscope_analysis::capacity::{DEFAULT_MAX_REPLICAS, capacity};
use schedscope_analysis::causes::WorkloadName;
use schedscope_analysis::cluster::ClusterState;
use schedscope_analysis::fix::{DEFAULT_MAX_FIXES, Fix, FixAnswer, fix};
use schedscope_analysis::subject::{Question, SubjectName};
use schedscope_api::{Duration, NamespacedName};
use schedscope_debugger::comparison::{BranchComparison, ComparedCycles};
use schedscope_debugger::watch_log::HistoryLog;
use schedscope_debugger::{Debugger, Operation, StepSize};
use schedscope_sandbox::job::JobHandle;

use crate::error::CommandError;
use crate::reply::Reply;
use crate::view::{AnalysisResult, Numbered};

/// Maximum number of cycles or timeouts to run after applying a fix, while waiting for the pod to be bound.
const MAX_FIX_CYCLES: usize = 500;
/// Maximum simulated time to wait for the pod to be bound after applying a fix.
const FIX_BIND_TIMEOUT: Duration = Duration::from_secs(120);

#[derive(Debug, Default)]
pub(super) struct Analyses {
    pub result: Option<Numbered<AnalysisResult>>,
    pub comparison: Option<Numbered<BranchComparison>>,
    compared_cycles: Option<ComparedCycles>,
}

impl Analyses {
    pub(crate) fn find_fixes(
        &mut self,
        debugger: &Debugger,
        name: &SubjectName,
        job: &JobHandle,
    ) -> Result<Reply, CommandError> {
        let mut sandbox = debugger.target().as_reported().to_sandbox();
        let subject = name.resolve(Question::Fix, &mut sandbox)?.subject;

        let log = HistoryLog::new(debugger.history());
        let past = Past::of(ClusterState::of(&sandbox)).with_log(&log);
        let result = match fix(&sandbox, &past, &subject, DEFAULT_MAX_FIXES, job)? {
            // A canceled search still reports the fixes verified so far, but not an empty result.
            FixAnswer::Searched(report) if report.fixes.is_empty() && job.has_stopped() => {
                return Err(CommandError::Canceled);
            }
            FixAnswer::Searched(report) => AnalysisResult::Fix(report),
            FixAnswer::MissingPods(report) => AnalysisResult::MissingPods(report),
        };
        Ok(Reply::Analyzed(store(&mut self.result, result)))
    }

    pub fn capacity(
        &mut self,
        debugger: &Debugger,
        name: &SubjectName,
        may_preempt: bool,
        job: &JobHandle,
    ) -> Result<Reply, CommandError> {
        let mut sandbox = debugger.target().as_reported().to_sandbox();
        let subject = name.resolve(Question::Capacity, &mut sandbox).map(|it| it.subject);

        let report = capacity::<CommandError>(sandbox, subject, may_preempt, DEFAULT_MAX_REPLICAS, job)?;
        Ok(Reply::Analyzed(store(&mut self.result, AnalysisResult::Capacity(Box::new(report)))))
    }

    pub fn compare(&mut self, debugger: &Debugger, a: usize, b: usize) -> Result<Reply, CommandError> {
        let last = debugger.position().n_branches.saturating_sub(1);
        let comparison = debugger.compare_branches([a, b]).ok_or(CommandError::BranchesNotFound { last })?;
        Ok(self.store_comparison(comparison))
    }

    pub fn compare_with_baseline(&mut self, debugger: &Debugger) -> Result<Reply, CommandError> {
        let comparison = debugger.compare_with_baseline().ok_or(CommandError::NothingToCompare)?;
        Ok(self.store_comparison(comparison))
    }

    fn store_comparison(&mut self, (comparison, cycles): (BranchComparison, ComparedCycles)) -> Reply {
        store(&mut self.comparison, comparison);
        self.compared_cycles = Some(cycles);
        Reply::Done
    }

    pub fn open_compared_cycle(
        &mut self,
        debugger: &mut Debugger,
        pod: NamespacedName,
        side: usize,
    ) -> Result<Reply, CommandError> {
        let cycles = self.compared_cycles.as_mut().ok_or(CommandError::NothingToCompare)?;
        if cycles.open(debugger, &pod, side) {
            Ok(Reply::Done)
        } else {
            Err(CommandError::NoComparedCycle(pod))
        }
    }

    pub fn leave_compared_cycle(&mut self, debugger: &mut Debugger) {
        if let Some(cycles) = &mut self.compared_cycles {
            cycles.leave(debugger);
        }
    }

    /// Returns a fix from the latest result, and the workload that it is for.
    pub fn fix(&self, index: usize) -> Result<(Fix, WorkloadName), CommandError> {
        let Some(AnalysisResult::Fix(report)) = self.result.as_ref().map(|(_, result)| &**result) else {
            return Err(CommandError::NoFixes);
        };
        let fix = report.fixes.get(index).ok_or(CommandError::FixNotFound { index })?;
        Ok((fix.clone(), report.workload.clone()))
    }
}

fn store<T>(latest: &mut Option<Numbered<T>>, result: T) -> Arc<T> {
    let number = latest.as_ref().map_or(0, |(number, _)| *number) + 1;
    Arc::clone(&latest.insert((number, Arc::new(result))).1)
}

/// Runs scheduling cycles, ignoring breakpoints, until the pods of `workload` are bound. Returns `false` if one
/// remains pending.
pub(super) fn run_until_bound(debugger: &mut Debugger, workload: &WorkloadName) -> bool {
    let is_bound = |debugger: &Debugger| {
        debugger.target().sandbox().is_some_and(|sandbox| {
            let pods = sandbox.api().objects().pods_in(&workload.key.namespace);
            let mut pending = pods.filter(|pod| !pod.is_assigned());
            pending.all(|pod| ClusterState::of(sandbox).workload_of(pod) != *workload)
        })
    };

    let deadline = debugger.target().now() + FIX_BIND_TIMEOUT;
    for _ in 0..MAX_FIX_CYCLES {
        if is_bound(debugger) {
            break;
        }

        let has_timer = debugger.target().next_timeout().is_some_and(|at| at <= deadline);
        if !debugger.step_unchecked(StepSize::Cycle) {
            if !has_timer {
                break;
            }
            debugger.apply(Operation::NextTimeout);
        }
    }

    is_bound(debugger)
}
