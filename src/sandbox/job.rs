//! Progress reporting and cancellation for long-running jobs, such as seeks, saves and analyses.
//!
//! A job calls [`JobHandle::report`] periodically and stops when that returns [`Canceled`]. Its owner keeps a
//! clone of the handle to observe and cancel it. No scheduling decision depends on this module.

#![expect(clippy::disallowed_methods, reason = "progress intervals and time limits are wall-clock time")]

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use schedscope_api::Str;

/// Delay before the first progress report. A shorter job ends before the user could read its label.
const FIRST_REPORT_DELAY: Duration = Duration::from_millis(120);
const REPORT_INTERVAL: Duration = Duration::from_millis(60);

/// The error of a job that stopped because it was canceled or reached its time limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("canceled")]
pub struct Canceled;

/// The progress of a running job.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JobProgress {
    /// The job's number, used to cancel it.
    pub number: u64,
    /// The job's label, such as `going to 62 %`.
    pub label: Str,
    /// Units of work completed.
    pub done: u64,
    /// Total units of work, or 0 if unknown.
    pub total: u64,
}

impl JobProgress {
    /// Returns the percentage completed, or `None` if the total is unknown.
    pub fn percent(&self) -> Option<u8> {
        let percent = u128::from(self.done.min(self.total)) * 100 / u128::from(self.total.max(1));
        (self.total > 0).then(|| u8::try_from(percent).unwrap_or(100))
    }
}

/// Connects jobs, which run one at a time, to their owner. Clones share their state.
///
/// An owner that runs many jobs numbers each with [`begin`](Self::begin). A handle for a single job does not
/// need that. The default handle cancels nothing by itself.
#[derive(Clone, Default)]
pub struct JobHandle(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    /// Number of the most recently started job.
    last_started: u64,
    /// Number of the job whose cancellation was last requested.
    last_canceled: u64,
    current: Option<CurrentJob>,
    /// Units of work completed at the latest report.
    done: usize,
    /// Cancels every job once it returns true for `done`.
    cancel_condition: Option<Box<dyn Fn(usize) -> bool + Send>>,
    listeners: Vec<Listener>,
}

type Listener = Box<dyn Fn(Option<JobProgress>) + Send>;

struct CurrentJob {
    number: u64,
    label: Str,
    next_report: Instant,
    is_reported: bool,
    /// Whether the job has observed its cancellation.
    has_stopped: bool,
}

impl State {
    fn check(&mut self) -> Result<(), Canceled> {
        let is_canceled = self.current.as_ref().is_some_and(|job| job.number == self.last_canceled)
            || self.cancel_condition.as_ref().is_some_and(|condition| condition(self.done));
        if let Some(job) = &mut self.current {
            job.has_stopped |= is_canceled;
        }
        if is_canceled { Err(Canceled) } else { Ok(()) }
    }

    fn replace_current(&mut self, job: Option<CurrentJob>) {
        if std::mem::replace(&mut self.current, job).is_some_and(|ended| ended.is_reported) {
            self.listeners.iter().for_each(|listener| listener(None));
        }
    }
}

impl JobHandle {
    /// Creates a handle that cancels its jobs when `condition` returns true for the units of work completed.
    pub fn cancel_when(condition: impl Fn(usize) -> bool + Send + 'static) -> Self {
        Self(Arc::new(Mutex::new(State { cancel_condition: Some(Box::new(condition)), ..State::default() })))
    }

    /// Creates a handle that cancels its jobs after `limit` of wall-clock time. `None` is unlimited.
    pub fn with_time_limit(limit: Option<Duration>) -> Self {
        let deadline = limit.and_then(|limit| Instant::now().checked_add(limit));
        Self::cancel_when(move |_| deadline.is_some_and(|deadline| Instant::now() >= deadline))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Calls `listener` with the progress of numbered jobs, and with `None` when a reported job ends. Short
    /// jobs are not reported. The listener runs on the job's thread and must not call back into this handle.
    pub fn on_progress(&self, listener: impl Fn(Option<JobProgress>) + Send + 'static) {
        self.state().listeners.push(Box::new(listener));
    }

    /// Starts the next numbered job, which ends when the returned guard is dropped. The first is number 1.
    pub fn begin(&self, label: impl Into<Str>) -> JobGuard {
        let mut state = self.state();
        state.last_started += 1;
        state.done = 0;
        let job = CurrentJob {
            number: state.last_started,
            label: label.into(),
            next_report: Instant::now() + FIRST_REPORT_DELAY,
            is_reported: false,
            has_stopped: false,
        };
        state.replace_current(Some(job));
        JobGuard(self.clone())
    }

    /// Cancels the job with this number. Does nothing if the job has finished.
    pub fn cancel(&self, number: u64) {
        self.state().last_canceled = number;
    }

    /// Cancels the running job and every later one.
    pub fn cancel_all(&self) {
        self.state().cancel_condition = Some(Box::new(|_| true));
    }

    /// Returns whether a numbered job is running.
    pub fn is_running(&self) -> bool {
        self.state().current.is_some()
    }

    /// Returns whether a numbered job is running and has observed its cancellation.
    pub fn has_stopped(&self) -> bool {
        self.state().current.as_ref().is_some_and(|job| job.has_stopped)
    }

    /// Returns the units of work completed at the latest report.
    pub fn done(&self) -> usize {
        self.state().done
    }

    /// Checks for cancellation without reporting progress.
    ///
    /// # Errors
    /// Returns [`Canceled`] if the job must stop.
    pub fn check(&self) -> Result<(), Canceled> {
        self.state().check()
    }

    /// Reports that `done` of `total` units of work are completed. A `total` of 0 means unknown.
    ///
    /// # Errors
    /// Returns [`Canceled`] if the job must stop.
    pub fn report(&self, done: usize, total: usize) -> Result<(), Canceled> {
        let state = &mut *self.state();
        state.done = done;
        if let Some(job) = state.current.as_mut().filter(|job| Instant::now() >= job.next_report) {
            job.next_report = Instant::now() + REPORT_INTERVAL;
            job.is_reported = true;
            let done = done as u64;
            let total = total as u64;
            let progress = JobProgress { number: job.number, label: job.label.clone(), done, total };
            state.listeners.iter().for_each(|listener| listener(Some(progress.clone())));
        }
        state.check()
    }
}

impl std::fmt::Debug for JobHandle {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("JobHandle").finish_non_exhaustive()
    }
}

/// A guard that ends a numbered job when dropped.
#[derive(Debug)]
pub struct JobGuard(JobHandle);

impl JobGuard {
    /// Returns whether the job stopped because it was canceled. A cancellation after its last check does not
    /// count.
    pub fn is_canceled(&self) -> bool {
        self.0.has_stopped()
    }
}

impl Drop for JobGuard {
    fn drop(&mut self) {
        self.0.state().replace_current(None);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Sets when progress is next reported, and returns the previous value.
    fn replace_next_report(job: &JobHandle, at: Instant) -> Instant {
        std::mem::replace(&mut job.state().current.as_mut().unwrap().next_report, at)
    }

    #[test]
    fn progress_is_reported_only_after_the_initial_delay() {
        let job = JobHandle::default();
        let (sender, reports) = std::sync::mpsc::channel();
        job.on_progress(move |progress| sender.send(progress).unwrap());
        // Real time: only a lower bound, which a slow machine cannot fail.
        let start = Instant::now();
        {
            let _guard = job.begin("short");
            assert!(
                replace_next_report(&job, start + Duration::from_secs(3600)) >= start + FIRST_REPORT_DELAY
            );
            assert!(job.report(1, 2).is_ok());
        }
        assert!(reports.try_recv().is_err(), "it was never reported");
        let guard = job.begin("long");
        replace_next_report(&job, start);
        assert!(job.report(1, 4).is_ok());
        let progress = reports.try_recv().unwrap();
        let expected = JobProgress { number: 2, label: "long".into(), done: 1, total: 4 };
        assert_eq!(progress.as_ref().and_then(JobProgress::percent), Some(25));
        assert_eq!(progress, Some(expected));
        drop(guard);
        assert_eq!(reports.try_recv(), Ok(None));
    }

    #[test]
    fn canceling_a_job_does_not_cancel_later_jobs() {
        let job = JobHandle::default();
        let guard = job.begin("one");
        job.cancel(1);
        assert!(job.report(0, 0).is_err());
        assert!(guard.is_canceled());
        drop(guard);
        let guard = job.begin("two");
        job.cancel(1);
        assert!(job.report(0, 0).is_ok(), "a late cancellation does not cancel another job");
        assert!(!guard.is_canceled());
    }

    #[test]
    fn cancel_without_a_running_job_has_no_effect() {
        let job = JobHandle::default();
        job.cancel(0);
        assert!(job.report(3, 4).is_ok() && !job.is_running());
    }

    #[test]
    fn an_unnumbered_job_is_observed_and_canceled_through_a_clone() {
        let job = JobHandle::with_time_limit(None);
        let owner = job.clone();
        assert_eq!((job.report(3, 0), owner.done()), (Ok(()), 3));
        owner.cancel_all();
        assert_eq!(job.check(), Err(Canceled));
        assert_eq!(JobHandle::with_time_limit(Some(Duration::ZERO)).check(), Err(Canceled));
    }
}
