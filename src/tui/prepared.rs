//! What takes time in proportion to the cluster is prepared beside the frames, so that a frame costs what is visible.
//!
//! Rows of 5,000 nodes, a filter over 100,000 pods, even letting go of an old view take longer than a frame may. A pane
//! asks a [`Prepared`] for such a thing and draws the last one that was finished. The making is a [`Job`], which the shell
//! hands to whoever owns threads. Where nobody takes jobs, and in small clusters, everything is made on the spot.

use std::cell::RefCell;
use std::fmt;
use std::rc::Rc;
use std::sync::{Arc, Weak};

use futures::channel::oneshot::{self, Receiver};

use crate::api::Duration;
use crate::driver::inspect::Inspected;
use crate::driver::live::view::LiveView;
use crate::driver::session::SessionView;
use crate::scheduler::view::View;

/// Up to so many nodes, and pods, everything is made within a frame's time.
const FEW_NODES: usize = 300;
const FEW_PODS: usize = 3_000;

/// Work for any thread.
pub struct Job {
    /// Who waits for it.
    pub urgency: Urgency,
    work: Box<dyn FnOnce() -> bool + Send>,
}

impl Job {
    /// Does it. The answer is whether there is something new to draw.
    pub fn run(self) -> bool {
        (self.work)()
    }
}

/// Who waits for a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Urgency {
    /// A person, who has asked for something else than is shown.
    Awaited,
    /// Nobody: it brings what is shown up to date, or frees memory.
    Upkeep,
}

/// The jobs that nobody has taken yet. Clones share them.
#[derive(Clone, Default)]
pub struct Jobs(Rc<RefCell<Vec<Job>>>);

impl Jobs {
    /// Whether the cluster of a view is so large that jobs are worth the second frame that they cost.
    pub fn are_needed_for(view: &View) -> bool {
        let n_pending = view.active_q.len() + view.backoff_q.len() + view.unschedulable_pods.len();
        view.nodes.len() > FEW_NODES || n_pending + view.counts.assigned > FEW_PODS
    }

    /// Has something made elsewhere, unless the receiver is dropped before that has begun.
    pub fn make<T: Send + 'static>(
        &self,
        urgency: Urgency,
        make: impl FnOnce() -> T + Send + 'static,
    ) -> Receiver<T> {
        let (sender, receiver) = oneshot::channel();
        self.add(urgency, move || !sender.is_canceled() && sender.send(make()).is_ok());
        receiver
    }

    /// Has something large freed elsewhere.
    pub fn discard(&self, value: impl Send + 'static) {
        self.add(Urgency::Upkeep, move || {
            drop(value);
            false
        });
    }

    /// Takes all of them; they may be done in any order, or side by side.
    pub fn take(&self) -> Vec<Job> {
        self.0.take()
    }

    fn add(&self, urgency: Urgency, work: impl FnOnce() -> bool + Send + 'static) {
        self.0.borrow_mut().push(Job { urgency, work: Box::new(work) });
    }
}

/// Which view something was made of. It keeps none alive. The default is for what does not follow the views.
#[derive(Clone, Debug, Default)]
pub struct Basis {
    scheduler: Weak<View>,
    inspected: Weak<Inspected>,
    live: Weak<LiveView>,
    n_answered: u64,
    elapsed: Duration,
}

impl Basis {
    /// That of a view.
    pub fn of(view: &SessionView) -> Self {
        Self {
            scheduler: Arc::downgrade(&view.scheduler),
            inspected: view.known.inspected.as_ref().map(Arc::downgrade).unwrap_or_default(),
            live: view.live.as_ref().map(Arc::downgrade).unwrap_or_default(),
            n_answered: view.known.n_answered,
            elapsed: view.elapsed,
        }
    }
}

impl PartialEq for Basis {
    fn eq(&self, other: &Self) -> bool {
        self.scheduler.ptr_eq(&other.scheduler)
            && self.inspected.ptr_eq(&other.inspected)
            && self.live.ptr_eq(&other.live)
            && (self.n_answered, self.elapsed) == (other.n_answered, other.elapsed)
    }
}

/// What will do for the one who asks; what will not is made on the spot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Need {
    /// Whatever is there, or nothing: for drawing.
    Any,
    /// The answer to this question, also of an older view: a key acts on what the keys before it have asked for.
    Answer,
    /// The answer to this question of this view.
    Newest,
}

/// How urgently something is wanted, of which view, and who would make it.
pub struct Wanted<'a> {
    /// What will do.
    pub need: Need,
    /// The view that it is to be made of.
    pub basis: Basis,
    /// Where jobs go; absent if everything is made on the spot.
    pub jobs: Option<&'a Jobs>,
}

/// The last answer `T` to a question `Q`, such as the rows for a filter, and the next one in the making.
pub struct Prepared<Q, T: Send + Sync + 'static> {
    made: Option<(Q, Basis, Arc<T>)>,
    under_way: Option<(Q, Basis, Receiver<T>)>,
    /// Who frees what is not needed any more.
    jobs: Option<Jobs>,
}

impl<Q, T: Send + Sync> Prepared<Q, T> {
    /// The last answer that was taken in.
    pub fn get(&self) -> Option<&Arc<T>> {
        self.made.as_ref().map(|(_, _, answer)| answer)
    }

    /// The question that it answers.
    pub fn question(&self) -> Option<&Q> {
        self.made.as_ref().map(|(question, ..)| question)
    }

    /// Takes in what was finished, sees to it that the answer to `question` is there or will be, and gives the last one.
    /// `plan` is shown that, gathers what the making needs, and is called only if something has to be made.
    ///
    /// Another question overtakes what is under way. A newer view waits for it, so that answers keep coming however fast
    /// views do.
    pub fn update<F>(
        &mut self,
        question: &Q,
        wanted: Wanted<'_>,
        plan: impl FnOnce(Option<Arc<T>>) -> F,
    ) -> Option<Arc<T>>
    where
        Q: Clone + PartialEq,
        F: FnOnce() -> T + Send + 'static,
    {
        self.advance(question, wanted, false, |before, _| plan(before))
    }

    /// The same where another question is answered sooner of the view of the last answer than of a newer one. `plan` is told
    /// when it shall do that; the answer of the newest view follows.
    pub fn update_quickly<F>(
        &mut self,
        question: &Q,
        wanted: Wanted<'_>,
        plan: impl FnOnce(Option<Arc<T>>, bool) -> F,
    ) -> Option<Arc<T>>
    where
        Q: Clone + PartialEq,
        F: FnOnce() -> T + Send + 'static,
    {
        self.advance(question, wanted, true, plan)
    }

    fn advance<F>(
        &mut self,
        question: &Q,
        wanted: Wanted<'_>,
        is_quick: bool,
        plan: impl FnOnce(Option<Arc<T>>, bool) -> F,
    ) -> Option<Arc<T>>
    where
        Q: Clone + PartialEq,
        F: FnOnce() -> T + Send + 'static,
    {
        let Wanted { mut need, basis, jobs } = wanted;
        self.jobs = jobs.cloned();
        if let Some((asked, of, mut receiver)) = self.under_way.take() {
            match receiver.try_recv() {
                Ok(Some(answer)) => self.replace(Some((asked, of, Arc::new(answer)))),
                Ok(None) => self.under_way = (asked == *question).then_some((asked, of, receiver)),
                // Its thread has panicked. Here the panic is seen.
                Err(oneshot::Canceled) => need = Need::Newest,
            }
        }
        let answered = self.made.as_ref().filter(|(asked, ..)| asked == question);
        if answered.is_none_or(|(_, of, _)| *of != basis) {
            let can_wait = need == Need::Any || need == Need::Answer && answered.is_some();
            match jobs.filter(|_| can_wait) {
                Some(_) if self.under_way.is_some() => {}
                Some(jobs) => {
                    let older = self.made.as_ref().filter(|_| is_quick && answered.is_none());
                    let urgency = if answered.is_some() { Urgency::Upkeep } else { Urgency::Awaited };
                    let receiver = jobs.make(urgency, plan(self.get().cloned(), older.is_some()));
                    let basis = older.map_or(basis, |(_, of, _)| of.clone());
                    self.under_way = Some((question.clone(), basis, receiver));
                }
                None => {
                    self.under_way = None;
                    let answer = plan(self.get().cloned(), false)();
                    self.replace(Some((question.clone(), basis, Arc::new(answer))));
                }
            }
        }
        self.get().cloned()
    }

    fn replace(&mut self, made: Option<(Q, Basis, Arc<T>)>) {
        if let (Some((_, _, old)), Some(jobs)) = (std::mem::replace(&mut self.made, made), &self.jobs) {
            jobs.discard(old);
        }
    }
}

impl<Q, T: Send + Sync> Default for Prepared<Q, T> {
    fn default() -> Self {
        Self { made: None, under_way: None, jobs: None }
    }
}

impl<Q, T: Send + Sync> Drop for Prepared<Q, T> {
    fn drop(&mut self) {
        self.replace(None);
    }
}

impl<Q: fmt::Debug, T: Send + Sync> fmt::Debug for Prepared<Q, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Prepared").field("question", &self.question()).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Answers a question of a view with both.
    #[derive(Default)]
    struct Echo {
        prepared: Prepared<char, (char, u64)>,
        jobs: Jobs,
    }

    impl Echo {
        fn ask(&mut self, question: char, view: u64, need: Need) -> Option<(char, u64)> {
            let basis = Basis { n_answered: view, ..Basis::default() };
            let wanted = Wanted { need, basis, jobs: Some(&self.jobs) };
            self.prepared.update(&question, wanted, |_| move || (question, view)).map(|answer| *answer)
        }

        /// Does the jobs; so many made something.
        fn work(&self) -> usize {
            self.jobs.take().into_iter().map(|job| usize::from(job.run())).sum()
        }
    }

    #[test]
    fn answers_keep_coming_however_fast_views_do() {
        let mut echo = Echo::default();
        assert_eq!([1, 2, 3].map(|view| echo.ask('a', view, Need::Any)), [None; 3]);
        assert_eq!(echo.work(), 1);
        assert_eq!(echo.ask('a', 4, Need::Any), Some(('a', 1)));
        assert_eq!(echo.work(), 1);
        assert_eq!(echo.ask('a', 4, Need::Any), Some(('a', 4)));
        assert_eq!(echo.work(), 0);
    }

    #[test]
    fn another_question_overtakes_and_the_one_before_is_not_made() {
        let mut echo = Echo::default();
        echo.ask('a', 1, Need::Any);
        echo.ask('b', 1, Need::Any);
        assert_eq!(echo.work(), 1);
        assert_eq!(echo.ask('b', 1, Need::Any), Some(('b', 1)));
    }

    #[test]
    fn what_cannot_wait_is_made_at_once_and_no_late_job_takes_it_back() {
        let mut echo = Echo::default();
        assert_eq!(echo.ask('a', 1, Need::Answer), Some(('a', 1)));
        assert_eq!(echo.ask('a', 2, Need::Answer), Some(('a', 1)));
        assert_eq!(echo.ask('a', 3, Need::Newest), Some(('a', 3)));
        assert_eq!(echo.work(), 0);
        assert_eq!(echo.ask('a', 3, Need::Any), Some(('a', 3)));
    }

    #[test]
    fn a_job_that_is_lost_is_done_on_the_spot() {
        let mut echo = Echo::default();
        echo.ask('a', 1, Need::Any);
        drop(echo.jobs.take());
        assert_eq!(echo.ask('a', 1, Need::Any), Some(('a', 1)));
    }
}
