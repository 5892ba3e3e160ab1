//! Moves work that scales with the cluster size off the render path, so that a frame costs only what is
//! visible.
//!
//! Building rows for 5,000 nodes, filtering 100,000 pods or even dropping an old view exceeds the frame
//! budget. A pane requests such a value from a [`Prepared`] and draws the last completed one. The computation
//! is a [`Job`], which the shell passes to the owner of the worker threads. Without a job runner, and in
//! small clusters, everything is computed inline.

use std::cell::RefCell;
use std::fmt;
use std::rc::Rc;
use std::sync::{Arc, Weak};

use futures::channel::oneshot;
use futures::channel::oneshot::Receiver;

use schedscope_api::Duration;
use schedscope_cluster::view::LiveView;
use schedscope_debugger::inspect::Inspected;
use schedscope_scheduler::view::View;
use schedscope_session::{Diagnoser, SessionView};

/// Maximum node count (and, below, pod count) at which everything can be computed within a frame.
const MAX_INLINE_NODES: usize = 300;
const MAX_INLINE_PODS: usize = 3_000;
/// Maximum number of pairs of a Pending pod and a node that can be diagnosed within a frame.
const MAX_INLINE_PAIRS: usize = 2_000;

/// A unit of work that can run on any thread.
pub struct Job {
    /// Whether the user is waiting for the result.
    pub priority: JobPriority,
    task: Box<dyn FnOnce() -> bool + Send>,
}

impl Job {
    /// Runs the job. Returns whether there is something new to draw.
    pub fn run(self) -> bool {
        (self.task)()
    }
}

/// The priority of a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JobPriority {
    /// The user requested something other than what is shown and is waiting for it.
    Interactive,
    /// Background work that refreshes what is shown or frees memory.
    Background,
}

/// A queue of pending jobs. Clones share the queue.
#[derive(Clone, Default)]
pub struct Jobs(Rc<RefCell<Vec<Job>>>);

impl Jobs {
    /// Returns whether the cluster is large enough for jobs to be worth the extra frame that they cost.
    pub(crate) fn are_needed_for(view: &View) -> bool {
        let n_pending = view.active_q.len() + view.backoff_q.len() + view.unschedulable_pods.len();
        view.nodes.len() > MAX_INLINE_NODES
            // A pod with a predicted node is in its binding cycle, and still Pending in the cluster.
            || (n_pending + view.counts.binding) * view.nodes.len() > MAX_INLINE_PAIRS
            || n_pending + view.counts.assigned > MAX_INLINE_PODS
    }

    /// Queues a computation. It is skipped if the receiver is dropped before it starts.
    pub fn submit<T: Send + 'static>(
        &self,
        priority: JobPriority,
        compute: impl FnOnce() -> T + Send + 'static,
    ) -> Receiver<T> {
        let (sender, receiver) = oneshot::channel();
        self.add(priority, move || !sender.is_canceled() && sender.send(compute()).is_ok());
        receiver
    }

    /// Queues a job that drops a large value on another thread.
    pub fn discard(&self, value: impl Send + 'static) {
        self.add(JobPriority::Background, move || {
            drop(value);
            false
        });
    }

    /// Takes all pending jobs. They may run in any order or in parallel.
    pub fn take(&self) -> Vec<Job> {
        self.0.take()
    }

    fn add(&self, priority: JobPriority, task: impl FnOnce() -> bool + Send + 'static) {
        self.0.borrow_mut().push(Job { priority, task: Box::new(task) });
    }
}

/// Identifies the view that a value was computed from, without keeping it alive. Use the default for values
/// that do not track views.
#[derive(Clone, Debug, Default)]
pub struct ViewStamp {
    scheduler: Weak<View>,
    inspected: Weak<Inspected>,
    live: Weak<LiveView>,
    diagnoser: Weak<Diagnoser>,
    n_processed: u64,
    elapsed: Duration,
}

impl ViewStamp {
    /// Returns the stamp of a view.
    pub fn of(view: &SessionView) -> Self {
        Self {
            scheduler: Arc::downgrade(&view.scheduler),
            inspected: view.inspected.as_ref().map(Arc::downgrade).unwrap_or_default(),
            live: view.live.as_ref().map(Arc::downgrade).unwrap_or_default(),
            diagnoser: view.diagnoser.as_ref().map(Arc::downgrade).unwrap_or_default(),
            n_processed: view.n_processed,
            elapsed: view.elapsed,
        }
    }

    /// Returns the stamp of a value that depends only on a diagnoser, which outlasts many views.
    pub(crate) fn of_diagnoser(diagnoser: &Arc<Diagnoser>) -> Self {
        Self { diagnoser: Arc::downgrade(diagnoser), ..Self::default() }
    }
}

impl PartialEq for ViewStamp {
    fn eq(&self, other: &Self) -> bool {
        self.scheduler.ptr_eq(&other.scheduler)
            && self.inspected.ptr_eq(&other.inspected)
            && self.live.ptr_eq(&other.live)
            && self.diagnoser.ptr_eq(&other.diagnoser)
            && (self.n_processed, self.elapsed) == (other.n_processed, other.elapsed)
    }
}

/// How fresh a result must be. If the cached result is not fresh enough, it is computed inline.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Freshness {
    /// Any result, or none. Used for drawing.
    Any,
    /// A result for this query, possibly from an older view, so that a key acts on the effects of earlier
    /// keys.
    SameQuery,
    /// A result for this query and this view.
    Newest,
}

/// The parameters of a request: required freshness, view and job queue.
pub struct JobRequest<'a> {
    /// The required freshness.
    pub freshness: Freshness,
    /// The view to compute the result from.
    pub stamp: ViewStamp,
    /// The job queue, or `None` to compute inline.
    pub jobs: Option<&'a Jobs>,
}

/// The last result `T` for a query `Q`, such as the rows for a filter, and the computation in progress.
pub struct Prepared<Q, T: Send + Sync + 'static> {
    result: Option<(Q, ViewStamp, Arc<T>)>,
    in_progress: Option<(Q, ViewStamp, Receiver<T>)>,
    /// The job queue that drops stale results.
    jobs: Option<Jobs>,
}

impl<Q, T: Send + Sync> Prepared<Q, T> {
    /// Returns the last received result.
    pub fn get(&self) -> Option<&Arc<T>> {
        self.result.as_ref().map(|(_, _, value)| value)
    }

    /// Returns the query of the last received result.
    pub fn query(&self) -> Option<&Q> {
        self.result.as_ref().map(|(query, ..)| query)
    }

    /// Collects a finished job, ensures that the result for `query` is available or being computed, and
    /// returns the last result. `capture` is called only if a computation is needed; it receives the last result
    /// and returns the computation.
    ///
    /// A different query replaces the job in progress. A newer view waits for that job, so results keep
    /// arriving however fast views change.
    pub fn update<F>(
        &mut self,
        query: &Q,
        request: JobRequest<'_>,
        capture: impl FnOnce(Option<Arc<T>>) -> F,
    ) -> Option<Arc<T>>
    where
        Q: Clone + PartialEq,
        F: FnOnce() -> T + Send + 'static,
    {
        self.advance(query, request, false, |before, _| capture(before))
    }

    /// Like `update`, for queries that are faster to compute from the last result's view than from a newer
    /// one. The second argument of `capture` is true when it should use that older view; the result for the
    /// latest view follows.
    pub(crate) fn update_quickly<F>(
        &mut self,
        query: &Q,
        request: JobRequest<'_>,
        capture: impl FnOnce(Option<Arc<T>>, bool) -> F,
    ) -> Option<Arc<T>>
    where
        Q: Clone + PartialEq,
        F: FnOnce() -> T + Send + 'static,
    {
        self.advance(query, request, true, capture)
    }

    fn advance<F>(
        &mut self,
        query: &Q,
        request: JobRequest<'_>,
        is_quick: bool,
        capture: impl FnOnce(Option<Arc<T>>, bool) -> F,
    ) -> Option<Arc<T>>
    where
        Q: Clone + PartialEq,
        F: FnOnce() -> T + Send + 'static,
    {
        let JobRequest { mut freshness, stamp, jobs } = request;
        self.jobs = jobs.cloned();

        if let Some((requested, requested_stamp, mut receiver)) = self.in_progress.take() {
            match receiver.try_recv() {
                Ok(Some(value)) => self.replace(Some((requested, requested_stamp, Arc::new(value)))),
                Ok(None) if requested == *query => {
                    self.in_progress = Some((requested, requested_stamp, receiver))
                }
                // The job is for an earlier query.
                Ok(None) => {}
                // The job's thread panicked. Recompute inline so that the panic surfaces here.
                Err(oneshot::Canceled) => freshness = Freshness::Newest,
            }
        }

        let current = self.result.as_ref().filter(|(requested, ..)| requested == query);
        if current.is_none_or(|(_, its_stamp, _)| *its_stamp != stamp) {
            let can_wait =
                freshness == Freshness::Any || freshness == Freshness::SameQuery && current.is_some();
            match jobs {
                Some(_) if can_wait && self.in_progress.is_some() => {}
                Some(jobs) if can_wait => {
                    let older = if is_quick && current.is_none() { self.result.as_ref() } else { None };
                    let priority =
                        if current.is_some() { JobPriority::Background } else { JobPriority::Interactive };
                    let receiver = jobs.submit(priority, capture(self.get().cloned(), older.is_some()));
                    let stamp = older.map_or(stamp, |(_, its_stamp, _)| its_stamp.clone());
                    self.in_progress = Some((query.clone(), stamp, receiver));
                }
                _ => {
                    self.in_progress = None;
                    let value = capture(self.get().cloned(), false)();
                    self.replace(Some((query.clone(), stamp, Arc::new(value))));
                }
            }
        }

        self.get().cloned()
    }

    fn replace(&mut self, result: Option<(Q, ViewStamp, Arc<T>)>) {
        if let Some((_, _, old)) = std::mem::replace(&mut self.result, result)
            && let Some(jobs) = &self.jobs
        {
            jobs.discard(old);
        }
    }
}

impl<Q, T: Send + Sync> Default for Prepared<Q, T> {
    fn default() -> Self {
        Self { result: None, in_progress: None, jobs: None }
    }
}

impl<Q, T: Send + Sync> Drop for Prepared<Q, T> {
    fn drop(&mut self) {
        self.replace(None);
    }
}

impl<Q: fmt::Debug, T: Send + Sync> fmt::Debug for Prepared<Q, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Prepared").field("query", &self.query()).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A test fixture whose result is the query and the view number.
    #[derive(Default)]
    struct Echo {
        prepared: Prepared<char, (char, u64)>,
        jobs: Jobs,
    }

    impl Echo {
        fn request(&mut self, query: char, view: u64, freshness: Freshness) -> Option<(char, u64)> {
            let stamp = ViewStamp { n_processed: view, ..ViewStamp::default() };
            let request = JobRequest { freshness, stamp, jobs: Some(&self.jobs) };
            self.prepared.update(&query, request, |_| move || (query, view)).map(|value| *value)
        }

        /// Runs the pending jobs and returns how many produced a result.
        fn run_jobs(&self) -> usize {
            self.jobs.take().into_iter().map(|job| usize::from(job.run())).sum()
        }
    }

    #[test]
    fn results_keep_arriving_while_views_change() {
        let mut echo = Echo::default();
        assert_eq!([1, 2, 3].map(|view| echo.request('a', view, Freshness::Any)), [None; 3]);
        assert_eq!(echo.run_jobs(), 1);
        assert_eq!(echo.request('a', 4, Freshness::Any), Some(('a', 1)));
        assert_eq!(echo.run_jobs(), 1);
        assert_eq!(echo.request('a', 4, Freshness::Any), Some(('a', 4)));
        assert_eq!(echo.run_jobs(), 0);
    }

    #[test]
    fn new_query_cancels_the_pending_one() {
        let mut echo = Echo::default();
        echo.request('a', 1, Freshness::Any);
        echo.request('b', 1, Freshness::Any);
        assert_eq!(echo.run_jobs(), 1);
        assert_eq!(echo.request('b', 1, Freshness::Any), Some(('b', 1)));
    }

    #[test]
    fn inline_result_is_not_overwritten_by_a_late_job() {
        let mut echo = Echo::default();
        assert_eq!(echo.request('a', 1, Freshness::SameQuery), Some(('a', 1)));
        assert_eq!(echo.request('a', 2, Freshness::SameQuery), Some(('a', 1)));
        assert_eq!(echo.request('a', 3, Freshness::Newest), Some(('a', 3)));
        assert_eq!(echo.run_jobs(), 0);
        assert_eq!(echo.request('a', 3, Freshness::Any), Some(('a', 3)));
    }

    #[test]
    fn dropped_job_is_computed_inline() {
        let mut echo = Echo::default();
        echo.request('a', 1, Freshness::Any);
        drop(echo.jobs.take());
        assert_eq!(echo.request('a', 1, Freshness::Any), Some(('a', 1)));
    }
}
