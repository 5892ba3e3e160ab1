//! Runs the what-ifs of an audit on the caller's threads, and reports their progress.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::job::{Canceled, JobHandle};

use super::check::{Check, inconclusive};
use super::disruption::{Disruption, DisruptionKind};
use crate::analysis::AnalysisError;
use crate::rollout::working_copy;
use crate::warnings::Warnings;
use crate::whatif::{Sampling, WhatIfReport, simulate};

/// Calls a function once on each of one or more threads, and returns when all calls have returned.
pub type Workers = fn(&(dyn Fn() + Sync));

pub(super) struct Runner {
    workers: Workers,
    /// How a check of the audit is run.
    pub sampling: Sampling,
    job: JobHandle,
    /// The work of all threads, in simulated nodes.
    done: Mutex<usize>,
    total: usize,
}

impl Runner {
    pub fn new(workers: Workers, sampling: Sampling, job: &JobHandle, total: usize) -> Self {
        Self { workers, sampling, job: job.clone(), done: Mutex::new(0), total }
    }

    pub fn advance(&self, n_nodes: usize) -> Result<(), Canceled> {
        let mut done = lock(&self.done);
        *done += n_nodes;
        self.job.report((100 * *done / self.total.max(1)).min(100), 100)
    }

    /// Returns a handle that is canceled with the audit, and has its own progress.
    pub fn subtask(&self) -> JobHandle {
        let job = self.job.clone();
        JobHandle::cancel_when(move |_| job.check().is_err())
    }

    /// Runs one what-if. Its failure, such as a loop of preemptions, is a problem and does not end the audit.
    pub fn what_if(
        &self,
        cluster: &Sandbox,
        edit: Edit,
        sampling: Sampling,
    ) -> Result<(WhatIfReport, Sandbox), Canceled> {
        match simulate(cluster, vec![edit], sampling, &self.subtask()) {
            Ok(result) => Ok(result),
            Err(AnalysisError::Canceled(canceled)) => Err(canceled),
            Err(error) => {
                let problems = vec![inconclusive(error.to_string())];
                Ok((WhatIfReport { problems, ..WhatIfReport::default() }, cluster.clone()))
            }
        }
    }

    pub fn check(
        &self,
        cluster: &Sandbox,
        disruption: &Disruption,
        sampling: Sampling,
    ) -> Result<(Check, Warnings), Canceled> {
        let (report, _) = self.what_if(cluster, disruption.edit(), sampling)?;
        Ok((Check::new(disruption.clone(), &report, cluster), report.warnings))
    }

    /// Calls `run` with a copy of `cluster` and the index of each disruption, and returns the results in their order.
    pub fn for_each<R: Send>(
        &self,
        cluster: &Sandbox,
        disruptions: &[&Disruption],
        run: impl Fn(&Sandbox, usize) -> Result<R, Canceled> + Sync,
    ) -> Result<Vec<R>, Canceled> {
        // An outage copies a large part of the cluster, so the zones take turns on one thread. They take longest.
        let (zones, nodes): (Vec<usize>, Vec<usize>) =
            (0..disruptions.len()).partition(|at| disruptions[*at].kind == DisruptionKind::ZoneOutage);
        let tasks: Vec<&[usize]> = [&*zones].into_iter().chain(nodes.chunks(1)).collect();

        let cluster = Mutex::new(prepared(cluster));
        let next = AtomicUsize::new(0);
        let results = Mutex::new(Vec::from_iter(disruptions.iter().map(|_| Err(Canceled))));

        (self.workers)(&|| {
            let cluster = lock(&cluster).clone();
            while let Some(task) = tasks.get(next.fetch_add(1, Ordering::Relaxed)) {
                for &at in *task {
                    let Ok(result) = run(&cluster, at) else { return };
                    lock(&results)[at] = Ok(result);
                }
            }
        });

        lock(&results).drain(..).collect()
    }
}

/// Returns a copy in which the work is done that every what-if would repeat.
pub(super) fn prepared(cluster: &Sandbox) -> Sandbox {
    let mut copy = working_copy(cluster);
    // A cycle that is under way has to keep its snapshot.
    if !copy.scheduler().is_in_cycle() {
        copy.scheduler_mut().update_snapshot();
    }
    copy
}

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
