//! Lets the console diagnose the Pending pods on one of its own threads, without a command to the session.

use std::cell::LazyCell;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use schedscope_analysis::cluster::ClusterState;
use schedscope_analysis::diagnosis::{Diagnosis, diagnose};
use schedscope_analysis::explain::{ExplainQuery, ExplainReport, HistoryError, Summary, explain_finished};
use schedscope_analysis::pending::{PendingGroup, PendingQuery, PendingReason, PendingReport};
use schedscope_analysis::placement::UnmetRule;
use schedscope_analysis::subject::Subject;
use schedscope_analysis::{Analysis as _, AnalysisError, Past};
use schedscope_api::inventory::Inventory;
use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, Time};
use schedscope_cluster::engine::Engine;
use schedscope_cluster::metrics::plugin_latency::Latencies;
use schedscope_debugger::{Position, Target};
use schedscope_sandbox::job::JobHandle;
use schedscope_sandbox::{ClusterSnapshot, Sandbox, Supplement};
use schedscope_scheduler::framework::meter::Meter;

/// The interval between copies while the cluster changes, unless their diagnoses exceed the [`Budget`].
const REFRESH_INTERVAL: Duration = Duration::from_secs(1);
/// Maximum age of the copy of an idle live cluster with Pending pods, whose ages keep growing.
const AGE_INTERVAL: Duration = Duration::from_secs(10);
/// Minimum ratio of the pause after a diagnosis to the time that it took.
const PAUSE_RATIO: u32 = 4;
/// Number of diagnoses that are cached for one copy.
const CACHE_SIZE: usize = 16;
/// Number of workloads that are diagnosed ahead of the others. They fill a screen.
const FIRST_WORKLOADS: usize = 20;

/// Limits the share of a CPU that a session's diagnoses take from its scheduler and its console.
#[derive(Debug, Default)]
struct Budget {
    paused_until: Mutex<Option<Instant>>,
}

impl Budget {
    /// Records work that has run from `start` until `end`.
    fn charge(&self, start: Instant, end: Instant) {
        let mut until = lock(&self.paused_until);
        let from = until.map_or(end, |until| until.max(end));
        *until = Some((from + (end - start) * PAUSE_RATIO).min(end + AGE_INTERVAL));
    }

    fn spend<T>(&self, work: impl FnOnce() -> T) -> T {
        let start = Instant::now();
        let result = work();
        self.charge(start, Instant::now());
        result
    }

    /// Returns the time from `at` until the pause ends.
    fn pause_after(&self, at: Instant) -> Duration {
        lock(&self.paused_until).map_or(Duration::ZERO, |until| until.saturating_duration_since(at))
    }
}

pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A copy of a session's cluster. Making it reads every pod, so that is left to the first thread that needs it.
type Cluster = LazyCell<Sandbox, Box<dyn FnOnce() -> Sandbox + Send>>;
type LastReport = Mutex<Arc<PendingReport>>;

/// Finds the root causes of the Pending pods in one state of a cluster.
#[derive(Debug)]
pub struct Diagnoser {
    cluster: Mutex<Cluster>,
    /// The latest results, newest first, because a page is built again for every view.
    recent: Mutex<VecDeque<(NamespacedName, Arc<Diagnosis>)>>,
    /// The latest result of [`Self::explain`], with its pod.
    explained: Mutex<Option<(NamespacedName, Arc<ExplainReport>)>>,
    /// The result of [`Self::pending`] for this copy.
    pending: Mutex<Option<Arc<PendingReport>>>,
    /// The groups whose pods [`Self::pending`] has found to be displaced, in this copy or an earlier one.
    displaced: Arc<LastReport>,
    budget: Arc<Budget>,
}

impl Diagnoser {
    /// Creates a diagnoser that belongs to no session.
    pub fn new(snapshot: ClusterSnapshot) -> Arc<Self> {
        Arc::new(Self::with_budget(|| snapshot.into_reported(), &Arc::default()))
    }

    fn with_budget(cluster: impl FnOnce() -> Sandbox + Send + 'static, budget: &Arc<Budget>) -> Self {
        let charged = Arc::clone(budget);
        Self {
            cluster: Mutex::new(LazyCell::new(Box::new(move || charged.spend(cluster)))),
            recent: Mutex::default(),
            explained: Mutex::default(),
            pending: Mutex::default(),
            displaced: Arc::default(),
            budget: Arc::clone(budget),
        }
    }

    /// Returns whether a diagnosis is in progress, or recent ones have used the session's share of a CPU for them.
    /// Diagnoses that the user has not requested should then wait.
    pub fn is_busy(&self) -> bool {
        self.cluster.try_lock().is_err() || !self.budget.pause_after(Instant::now()).is_zero()
    }

    /// Returns the diagnosis of a pod, or `None` if it has changed nodes since the copy was made.
    ///
    /// Costs one full evaluation, unless the pod was diagnosed recently.
    pub fn diagnose(&self, pod: &Pod) -> Option<Arc<Diagnosis>> {
        let cluster = lock(&self.cluster);
        let state = ClusterState::of(&cluster);
        let key = pod.key();
        let copy = state.objects().pods.get(&key);
        let copy = copy.filter(|it| it.uid() == pod.uid() && it.spec.node_name == pod.spec.node_name)?;

        let mut recent = lock(&self.recent);
        if let Some((_, diagnosis)) = recent.iter().find(|(cached, _)| *cached == key) {
            return Some(Arc::clone(diagnosis));
        }

        let diagnosis = Arc::new(self.budget.spend(|| diagnose(state, copy)));
        recent.push_front((key, Arc::clone(&diagnosis)));
        recent.truncate(CACHE_SIZE);
        Some(diagnosis)
    }

    /// Returns how a pod has ended, if the cluster's last read has its status.
    pub fn explain_finished(&self, pod: &NamespacedName) -> Option<Summary> {
        explain_finished(&lock(&self.cluster), pod).map(|report| report.explanation.diagnosis)
    }

    /// Returns the report of `schedscope pending`. It can take seconds, during which [`Self::diagnose`] is not blocked.
    ///
    /// # Errors
    /// Returns the error of the analysis.
    pub fn pending(&self) -> Result<Arc<PendingReport>, AnalysisError> {
        self.pending_in(&JobHandle::default())
    }

    /// Like [`Self::pending`], in a job that can be canceled.
    pub(crate) fn pending_in(&self, job: &JobHandle) -> Result<Arc<PendingReport>, AnalysisError> {
        let mut sandbox = self.cluster();
        // The cycles of the analysis must not count toward the session's plugin latencies.
        let discarded: Arc<dyn Meter> = Latencies::new();
        sandbox.scheduler_mut().measure(&discarded);

        let query = PendingQuery::default().at_time_of(&sandbox);
        let report = self.budget.spend(|| query.run(&sandbox, job))?;

        let groups = report.groups.iter().filter(|it| is_displaced(it)).cloned().collect();
        *lock(&self.displaced) = Arc::new(PendingReport { groups, ..PendingReport::default() });

        let report = Arc::new(report);
        *lock(&self.pending) = Some(Arc::clone(&report));
        Ok(report)
    }

    /// Returns the groups of a few workloads, to show until [`Self::pending`] is done.
    ///
    /// # Errors
    /// Returns the error of the analysis.
    pub fn first_pending(&self) -> Result<PendingReport, AnalysisError> {
        let mut sandbox = self.cluster();
        sandbox.scheduler_mut().disable_metrics();

        let query = PendingQuery::default().at_time_of(&sandbox);
        let groups =
            self.budget.spend(|| query.first_groups(&sandbox, FIRST_WORKLOADS, &JobHandle::default()))?;
        Ok(PendingReport { groups, ..PendingReport::default() })
    }

    /// Returns a copy of the cluster without predictions.
    pub fn cluster(&self) -> Sandbox {
        Sandbox::clone(&lock(&self.cluster))
    }

    /// Returns the answer of `schedscope explain` for a pod, or `None` if it has changed nodes since the copy was made.
    ///
    /// If the pod would get a node alone, this runs [`Self::pending`], unless that has run.
    ///
    /// # Errors
    /// Returns the error of that analysis.
    pub fn explain(&self, pod: &Pod) -> Result<Option<Arc<ExplainReport>>, HistoryError> {
        let Some(diagnosis) = self.diagnose(pod) else { return Ok(None) };
        if let Some((cached, report)) = &*lock(&self.explained)
            && *cached == pod.key()
        {
            return Ok(Some(Arc::clone(report)));
        }

        if diagnosis.causes.expects_node() && lock(&self.pending).is_none() {
            self.pending()?;
        }
        let competition = lock(&self.pending).clone();
        let query = ExplainQuery { competition, ..ExplainQuery::new(Subject::Pod(pod.key())) };

        let mut sandbox = self.cluster();
        sandbox.scheduler_mut().disable_metrics();
        let cluster = ClusterState::of(&sandbox);
        let report =
            Arc::new(self.budget.spend(|| query.run(cluster, &Past::of(cluster), &JobHandle::default()))?);
        *lock(&self.explained) = Some((pod.key(), Arc::clone(&report)));
        Ok(Some(report))
    }

    /// Returns the placement rules that bound pods do not meet. It reads every pod, and runs no experiment.
    pub fn unmet_rules(&self) -> Vec<UnmetRule> {
        let sandbox = self.cluster();
        self.budget.spend(|| UnmetRule::all(ClusterState::of(&sandbox), |_| true))
    }

    /// Returns the reason for a pod that would get a node alone, but not after the Pending pods ahead of it.
    ///
    /// Finding it takes a simulation of all of them, so the result is `None` until [`Self::pending`] has run.
    pub fn displacement(&self, pod: &NamespacedName) -> Option<Arc<PendingReason>> {
        let report = lock(&self.displaced);
        let listed = report.groups.iter().flat_map(|it| &it.pods).find(|it| it.key == *pod)?;
        Some(Arc::clone(&listed.reason))
    }
}

fn is_displaced(group: &PendingGroup) -> bool {
    matches!(*group.reason, PendingReason::Displaced(_))
}

#[derive(Debug, Default)]
pub(crate) struct Diagnosers {
    current: Option<Current>,
    /// Shared by the copies of a live cluster, because the last report stays on the screen until the next is done.
    displaced: Arc<LastReport>,
    budget: Arc<Budget>,
}

#[derive(Debug)]
struct Current {
    diagnoser: Arc<Diagnoser>,
    /// The position of a paused sandbox or replay.
    position: Option<Position>,
    made: Instant,
    has_supplement: bool,
    /// How long the diagnoser is used, or `None` if it stays valid.
    lifetime: Option<Duration>,
}

impl Diagnosers {
    /// Returns the diagnoser for a sandbox or a replay. `position` is `None` while the session runs.
    pub(crate) fn of_target(&mut self, target: &Target, position: Option<Position>) -> Arc<Diagnoser> {
        self.expire();
        self.current.take_if(|current| current.position != position);
        let current = self.current.get_or_insert_with(|| {
            let lifetime = position.is_none().then_some(REFRESH_INTERVAL);
            let target = target.clone();
            let diagnoser = Arc::new(Diagnoser::with_budget(|| target.into_reported(), &self.budget));
            Current { diagnoser, position, made: Instant::now(), has_supplement: false, lifetime }
        });
        Arc::clone(&current.diagnoser)
    }

    /// Returns the diagnoser for a live cluster. `scheduler` has its actual state, without predictions.
    pub(crate) fn of_live(
        &mut self,
        engine: &Engine,
        inventory: &Arc<Inventory>,
        supplement: Option<Arc<Supplement>>,
        now: Time,
    ) -> Arc<Diagnoser> {
        let has_supplement = supplement.is_some();
        self.current.take_if(|current| has_supplement && !current.has_supplement);

        let current = self.current.get_or_insert_with(|| {
            let scheduler = engine.verifier();
            let snapshot =
                ClusterSnapshot::new(scheduler, Arc::clone(inventory), now).with_supplement(supplement);

            let assumed =
                engine.scheduler().assumed_pods().map(|pod| (pod.uid().clone(), pod.spec.node_name.clone()));
            let own_bindings = engine.control().is_armed().then(|| assumed.collect());
            let cluster = || {
                let mut cluster = snapshot.into_reported();
                cluster.inventory_mut().own_bindings = own_bindings;
                cluster
            };

            let lifetime = (scheduler.n_pending() > 0).then_some(AGE_INTERVAL);
            let diagnoser = Arc::new(Diagnoser {
                displaced: Arc::clone(&self.displaced),
                ..Diagnoser::with_budget(cluster, &self.budget)
            });
            Current { diagnoser, position: None, made: Instant::now(), has_supplement, lifetime }
        });
        Arc::clone(&current.diagnoser)
    }

    /// Notes that the live cluster has changed.
    pub(crate) const fn invalidate(&mut self) {
        if let Some(current) = &mut self.current {
            current.lifetime = Some(REFRESH_INTERVAL);
        }
    }

    /// Returns the time until the diagnoser expires. Each new one makes the console repeat its diagnoses, so expensive
    /// ones extend the lifetime.
    pub(crate) fn due_in(&self) -> Option<Duration> {
        let current = self.current.as_ref()?;
        let lifetime = current.lifetime?.max(self.budget.pause_after(current.made).min(AGE_INTERVAL));
        Some(lifetime.saturating_sub(current.made.elapsed()))
    }

    /// Drops the diagnoser if it has expired, and returns whether it has.
    pub(crate) fn expire(&mut self) -> bool {
        self.due_in() == Some(Duration::ZERO) && self.current.take().is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pause_grows_with_the_work_up_to_a_limit() {
        // Real time: only an origin, because an `Instant` cannot be constructed otherwise.
        let budget = Budget::default();
        let origin = Instant::now();
        let at = |millis| origin + Duration::from_millis(millis);
        assert_eq!(budget.pause_after(origin), Duration::ZERO);
        budget.charge(at(0), at(100));
        assert_eq!(budget.pause_after(at(100)), Duration::from_millis(400));
        budget.charge(at(100), at(200));
        assert_eq!(budget.pause_after(at(200)), Duration::from_millis(700));
        assert_eq!(budget.pause_after(at(900)), Duration::ZERO);
        budget.charge(at(1_000), at(60_000));
        assert_eq!(budget.pause_after(at(60_000)), AGE_INTERVAL);
    }
}
