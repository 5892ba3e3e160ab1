//! Lets the console diagnose the Pending pods on one of its own threads, without a command to the session.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use schedscope_analysis::causes::{ClusterState, Diagnosis, diagnose};
use schedscope_analysis::pending::{PendingQuery, PendingReport, Reason};
use schedscope_analysis::{Analysis as _, AnalysisError};
use schedscope_api::inventory::Inventory;
use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, Time};
use schedscope_cluster::metrics::plugin_latency::Latencies;
use schedscope_debugger::{Position, Target};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::{ClusterInput, Controllers};
use schedscope_sandbox::job::JobHandle;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::framework::meter::Meter;

use crate::supplement::Supplement;

/// The interval between copies while the cluster changes, unless their diagnoses exceed the [`Budget`].
const REFRESH_INTERVAL: Duration = Duration::from_secs(1);
/// Maximum age of the copy of an idle live cluster with Pending pods, whose ages keep growing.
const AGE_INTERVAL: Duration = Duration::from_secs(10);
/// Minimum ratio of the pause after a diagnosis to the time that it took.
const PAUSE_RATIO: u32 = 4;
/// Number of diagnoses that are cached for one copy.
const CACHE_SIZE: usize = 16;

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

/// A copy of a session's cluster, which shares its objects.
#[derive(Clone, Debug)]
enum Cluster {
    Sandbox(Box<Sandbox>),
    Scheduler(Box<Scheduler>, Arc<Inventory>, Time),
}

impl Cluster {
    fn of_target(target: &Target) -> Self {
        let of_replay = || {
            let scheduler = Box::new(target.scheduler().clone());
            Self::Scheduler(scheduler, Arc::clone(target.inventory()), target.now())
        };
        target.sandbox().map_or_else(of_replay, |it| Self::Sandbox(Box::new(it.clone())))
    }

    /// Adds to the inventory of a watched cluster what a dump would state about its pods, unless that is done.
    fn complete_inventory(&mut self, supplement: Option<&Supplement>) {
        let Self::Scheduler(scheduler, inventory, now) = self else { return };
        if !inventory.is_snapshot || inventory.captured_at == Some(*now) {
            return;
        }
        let inventory = Arc::make_mut(inventory);
        inventory.capture(scheduler.objects(), *now);
        if let Some(supplement) = supplement {
            supplement.add_to(inventory, scheduler.objects(), *now);
        }
    }

    /// Returns a sandbox with this state, and the time to which ages refer unless it is that of a snapshot.
    fn into_sandbox(self) -> (Sandbox, Option<Time>) {
        match self {
            Self::Sandbox(sandbox) => {
                let inventory = sandbox.inventory();
                let now =
                    (inventory.has_session_clock || inventory.pending_pods.is_empty()).then(|| sandbox.now());
                (*sandbox, now)
            }
            Self::Scheduler(scheduler, inventory, now) => {
                let inventory = Arc::unwrap_or_clone(inventory);
                (Sandbox::resume(*scheduler, now, now, []).with_inventory(inventory), Some(now))
            }
        }
    }
}

type Displaced = Mutex<BTreeMap<NamespacedName, Arc<Reason>>>;

/// Finds the root causes of the Pending pods in one state of a cluster.
#[derive(Debug)]
pub struct Diagnoser {
    cluster: Mutex<Cluster>,
    /// A target whose reported state replaces `cluster` on first use, because that takes time.
    predictor: Mutex<Option<Target>>,
    /// The latest results, newest first, because a page is built again for every view.
    recent: Mutex<VecDeque<(NamespacedName, Arc<Diagnosis>)>>,
    /// The pods that [`Self::pending`] has found to fit only alone.
    displaced: Arc<Displaced>,
    supplement: Option<Arc<Supplement>>,
    budget: Arc<Budget>,
}

impl Diagnoser {
    fn new(cluster: Cluster, budget: Arc<Budget>) -> Self {
        Self {
            cluster: Mutex::new(cluster),
            predictor: Mutex::default(),
            recent: Mutex::default(),
            displaced: Arc::default(),
            supplement: None,
            budget,
        }
    }

    /// Adds the workloads to a watched cluster as data. Those that were not read are inferred from their pods.
    fn with_workloads(&self, sandbox: Sandbox) -> Sandbox {
        let current = |it: &Supplement| it.current_workloads(sandbox.api().objects(), sandbox.inventory());
        let workloads = self.supplement.as_deref().map(current).unwrap_or_default();
        sandbox.with_controllers(Controllers::default().with_input(ClusterInput::new(&[], workloads, false)))
    }

    fn lock_cluster(&self) -> MutexGuard<'_, Cluster> {
        let mut cluster = lock(&self.cluster);
        if let Some(predictor) = lock(&self.predictor).take() {
            *cluster = Cluster::of_target(&self.budget.spend(|| predictor.as_reported()));
        }
        cluster.complete_inventory(self.supplement.as_deref());
        cluster
    }

    /// Creates a diagnoser for a replayed scheduler at the time `now`.
    pub fn of_scheduler(scheduler: &Scheduler, now: Time) -> Arc<Self> {
        Self::of_cluster(scheduler, Inventory::default(), now)
    }

    /// Creates a diagnoser for a watched cluster at the time `now`.
    pub(crate) fn of_cluster(scheduler: &Scheduler, inventory: Inventory, now: Time) -> Arc<Self> {
        let cluster = Cluster::Scheduler(Box::new(scheduler.clone()), Arc::new(inventory), now);
        Arc::new(Self::new(cluster, Arc::default()))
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
        let cluster = self.lock_cluster();
        let state = match &*cluster {
            Cluster::Sandbox(sandbox) => ClusterState::of(sandbox),
            Cluster::Scheduler(scheduler, inventory, _) => {
                ClusterState { inventory: Some(inventory), ..ClusterState::of_scheduler(scheduler) }
            }
        };
        let key = pod.key();
        let copy = state.objects().pods.get(&key);
        let copy = copy.filter(|it| it.uid() == pod.uid() && it.spec.node_name == pod.spec.node_name)?;
        let mut recent = lock(&self.recent);
        if let Some((_, diagnosis)) = recent.iter().find(|(cached, _)| *cached == key) {
            return Some(Arc::clone(diagnosis));
        }
        let diagnosis = Arc::new(self.budget.spend(|| match &*cluster {
            // A new node runs the DaemonSets, which a scheduler does not watch.
            Cluster::Scheduler(_, inventory, _)
                if !inventory.autoscaling.groups.is_empty() && !copy.is_assigned() =>
            {
                diagnose(ClusterState::of(&self.with_workloads(cluster.clone().into_sandbox().0)), copy)
            }
            _ => diagnose(state, copy),
        }));
        recent.push_front((key, Arc::clone(&diagnosis)));
        recent.truncate(CACHE_SIZE);
        Some(diagnosis)
    }

    /// Returns the report of `schedscope pending`. It can take seconds, during which [`Self::diagnose`] is not blocked.
    ///
    /// # Errors
    /// Returns the error of the analysis.
    pub fn pending(&self) -> Result<PendingReport, AnalysisError> {
        self.pending_in(&JobHandle::default())
    }

    /// Like [`Self::pending`], in a job that can be canceled.
    pub(crate) fn pending_in(&self, job: &JobHandle) -> Result<PendingReport, AnalysisError> {
        let cluster = self.lock_cluster().clone();
        let (mut sandbox, now) = cluster.into_sandbox();
        if self.supplement.is_some() {
            sandbox = self.budget.spend(|| self.with_workloads(sandbox));
        }
        // The cycles of the analysis must not count toward the session's plugin latencies.
        let discarded: Arc<dyn Meter> = Latencies::new();
        sandbox.scheduler_mut().measure(&discarded);
        let query = PendingQuery { now, ..PendingQuery::default() };
        let report = self.budget.spend(|| query.run(&sandbox, job))?;
        let pods = report.groups.iter().flat_map(|group| &group.pods);
        let displaced = pods.filter(|pod| matches!(*pod.reason, Reason::Displaced(_)));
        *lock(&self.displaced) = displaced.map(|pod| (pod.key.clone(), Arc::clone(&pod.reason))).collect();
        Ok(report)
    }

    /// Returns a copy of the cluster without predictions.
    pub fn cluster(&self) -> Sandbox {
        let cluster = self.lock_cluster().clone();
        if let Cluster::Sandbox(sandbox) = cluster {
            return *sandbox;
        }
        self.budget.spend(|| self.with_workloads(cluster.into_sandbox().0))
    }

    /// Returns the reason for a pod that fits alone, but not after the Pending pods ahead of it.
    ///
    /// Finding it takes a simulation of all of them, so the result is `None` until [`Self::pending`] has run.
    pub fn displacement(&self, pod: &NamespacedName) -> Option<Arc<Reason>> {
        lock(&self.displaced).get(pod).cloned()
    }
}

#[derive(Debug, Default)]
pub(crate) struct Diagnosers {
    current: Option<Current>,
    /// Shared by the copies of a live cluster, because the last report stays on the screen until the next is done.
    displaced: Arc<Displaced>,
    budget: Arc<Budget>,
}

#[derive(Debug)]
struct Current {
    diagnoser: Arc<Diagnoser>,
    /// The position of a paused sandbox or replay.
    position: Option<Position>,
    made: Instant,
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
            let diagnoser = Arc::new(Diagnoser::new(Cluster::of_target(target), Arc::clone(&self.budget)));
            let is_observing = target.scheduler().observed_periods().is_observing();
            *lock(&diagnoser.predictor) = is_observing.then(|| target.clone());
            Current { diagnoser, position, made: Instant::now(), lifetime }
        });
        Arc::clone(&current.diagnoser)
    }

    /// Returns the diagnoser for a live cluster. `scheduler` has its actual state, without predictions.
    pub(crate) fn of_live(
        &mut self,
        scheduler: &Scheduler,
        inventory: &Arc<Inventory>,
        supplement: Option<Arc<Supplement>>,
        now: Time,
    ) -> Arc<Diagnoser> {
        self.current.take_if(|current| current.diagnoser.supplement.is_none() && supplement.is_some());
        let current = self.current.get_or_insert_with(|| {
            let cluster = Cluster::Scheduler(Box::new(scheduler.clone()), Arc::clone(inventory), now);
            let lifetime = (scheduler.n_pending() > 0).then_some(AGE_INTERVAL);
            let diagnoser = Arc::new(Diagnoser {
                supplement,
                displaced: Arc::clone(&self.displaced),
                ..Diagnoser::new(cluster, Arc::clone(&self.budget))
            });
            Current { diagnoser, position: None, made: Instant::now(), lifetime }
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
        let (budget, origin) = (Budget::default(), Instant::now());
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
