//! Runs the shell's jobs on worker threads.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use tokio::task::{Id, JoinSet};

use super::wait::until;
use crate::prepared::{Job, JobPriority};

/// The time after which a job is late, leaving its pane noticeably stale.
const LATE_AFTER: Duration = Duration::from_millis(200);

/// The running and queued jobs. Interactive jobs start immediately. Background jobs run one at a time, to
/// leave a CPU free for responding to keys.
#[derive(Default)]
pub(crate) struct Workers {
    /// The running jobs. Each returns its priority if it produced a result.
    running: JoinSet<Option<JobPriority>>,
    background: VecDeque<Job>,
    /// The time at which each running job becomes late, oldest first.
    due: Vec<(Id, Instant)>,
}

impl Workers {
    /// Starts or queues jobs. Requires a Tokio runtime.
    pub(crate) fn start(&mut self, jobs: Vec<Job>) {
        for job in jobs {
            match job.priority {
                JobPriority::Interactive => self.spawn(job),
                JobPriority::Background => self.background.push_back(job),
            }
        }
        self.start_background_job();
    }

    /// Starts the next background job unless a running job is not yet late, so that a slow page does not
    /// block a list for long.
    fn start_background_job(&mut self) {
        if self.due.last().is_none_or(|(_, due)| *due <= Instant::now())
            && let Some(job) = self.background.pop_front()
        {
            self.spawn(job);
        }
    }

    fn spawn(&mut self, job: Job) {
        let priority = job.priority;
        let task = self.running.spawn_blocking(move || job.run().then_some(priority));
        self.due.push((task.id(), Instant::now() + LATE_AFTER));
    }

    pub(crate) fn has_late_job(&self) -> bool {
        self.due.first().is_some_and(|(_, due)| *due <= Instant::now())
    }

    /// Waits until a redraw is needed: a job produced a result, became late or is no longer late. Returns the
    /// priority of the redraw.
    pub(crate) async fn changed(&mut self) -> JobPriority {
        loop {
            let were_late = self.has_late_job();
            let due = if were_late { None } else { self.due.first().map(|(_, due)| *due) };
            let (id, result) = tokio::select! {
                Some(done) = self.running.join_next_with_id() => {
                    done.unwrap_or_else(|panic| (panic.id(), Some(JobPriority::Interactive)))
                }
                () = until(due) => return JobPriority::Background,
            };

            self.due.retain(|(other, _)| *other != id);
            self.start_background_job();
            if result.is_some() || were_late {
                return result.unwrap_or(JobPriority::Background);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::prepared::Jobs;

    #[tokio::test]
    async fn interactive_job_runs_first_and_background_job_runs_even_if_it_hangs() {
        let jobs = Jobs::default();
        let mut workers = Workers::default();
        let (_hold, held) = std::sync::mpsc::channel::<()>();
        jobs.discard(());
        // Real time: the delay is only checked against a lower bound, which a slow machine cannot fail.
        let mut rows = jobs.submit(JobPriority::Background, Instant::now);
        let _page = jobs.submit(JobPriority::Interactive, move || held.recv()); // Bounded: by `_hold`.
        let submitted = Instant::now();
        let result = loop {
            workers.start(jobs.take());
            assert!(tokio::time::timeout(Duration::from_secs(60), workers.changed()).await.is_ok());
            if let Ok(Some(result)) = rows.try_recv() {
                break result;
            }
        };
        assert!(result >= submitted + LATE_AFTER);
    }
}
