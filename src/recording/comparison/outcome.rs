//! The outcome of one run: where its pods were placed, how long they waited, and the load of the nodes.

use std::collections::BTreeMap;

use schedscope_api::objects::Pod;
use schedscope_api::workload_name::{WorkloadName, apparent_owner};
use schedscope_api::{Duration, NamespacedName, ObjectStore, Str, Time, Uid};
use schedscope_scheduler::framework::{PodResources, RequestOptions};

/// The state of a pod at the end of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PodFinalState {
    /// The node that the pod was bound to, if any.
    pub node: Option<Str>,
    /// Whether the pod was deleted.
    pub is_deleted: bool,
    /// Time spent pending, until the pod was bound or deleted or the run ended.
    pub waited: Duration,
    /// The last message of the `PodScheduled` condition. Empty if the pod was bound.
    pub message: String,
}

/// The load of a node at the end of a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NodeLoad {
    /// Number of pods.
    pub pods: u64,
    /// Requested CPU in millicores.
    pub milli_cpu: i64,
    /// Requested memory in bytes.
    pub memory: i64,
}

/// The distribution of the time that pods waited to be bound.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Waits {
    /// Number of pods that were bound.
    pub n: usize,
    /// Number of pods that are still pending. They are not part of the distribution.
    pub n_pending: usize,
    /// Number of pods that were deleted while they were pending. They are not part of it either.
    pub n_deleted: usize,
    /// The longest time that a pod of these two kinds has waited.
    pub longest_unbound: Duration,
    /// The median.
    pub p50: Duration,
    /// The 90th percentile.
    pub p90: Duration,
    /// The 99th percentile.
    pub p99: Duration,
    /// The longest wait.
    pub max: Duration,
}

impl Waits {
    fn new(mut waits: Vec<Duration>) -> Self {
        waits.sort_unstable();
        let at = |percent: usize| {
            let rank = (waits.len() * percent).div_ceil(100).saturating_sub(1);
            waits.get(rank).copied().unwrap_or_default()
        };
        Self { n: waits.len(), p50: at(50), p90: at(90), p99: at(99), max: at(100), ..Self::default() }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct TrackedPod {
    uid: Uid,
    workload: WorkloadName,
    since: Time,
    state: PodFinalState,
}

impl TrackedPod {
    fn new(pod: &Pod, since: Time) -> Self {
        let node = pod.is_assigned().then(|| pod.spec.node_name.clone());
        Self {
            uid: pod.uid().clone(),
            workload: apparent_owner(pod),
            since,
            state: PodFinalState { node, ..PodFinalState::default() },
        }
    }

    const fn is_pending(&self) -> bool {
        self.state.node.is_none() && !self.state.is_deleted
    }
}

/// The outcome of a run, collected from its pod events. It covers the pods that were pending at some time.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RunOutcome {
    /// The latest pod of each name.
    pods: BTreeMap<NamespacedName, TrackedPod>,
    /// One for each binding, also of a pod whose name was reused.
    waits: Vec<Duration>,
    /// One for each pod that was deleted while it was pending.
    abandoned_waits: Vec<Duration>,
    /// Empty unless measured, which takes a pass over all pods of the cluster.
    pub(super) loads: BTreeMap<Str, NodeLoad>,
    end: Time,
}

impl RunOutcome {
    /// Returns the outcome of a run of which only the end is known. It covers all pods that exist then.
    pub fn from_final_state(objects: &ObjectStore) -> Self {
        let pods = objects.pods.values().map(|pod| (pod.key(), TrackedPod::new(pod, Time::default())));
        Self { pods: pods.collect(), ..Self::default() }
    }

    /// Processes a pod that was added or updated.
    pub fn on_pod_changed(&mut self, at: Time, pod: &Pod) {
        self.end = at;

        if pod.is_assigned() {
            if let Some(tracked) = self.pods.get_mut(&pod.key())
                && tracked.uid == *pod.uid()
                && tracked.is_pending()
            {
                tracked.state.node = Some(pod.spec.node_name.clone());
                tracked.state.waited = at - tracked.since;
                tracked.state.message.clear();
                self.waits.push(tracked.state.waited);
            }
        } else if !pod.is_terminal() {
            let tracked = self.pods.entry(pod.key()).or_insert_with(|| TrackedPod::new(pod, at));
            if tracked.state.is_deleted || tracked.uid != *pod.uid() {
                *tracked = TrackedPod::new(pod, at);
            }
            if let Some(condition) = pod.condition("PodScheduled") {
                tracked.state.message.clone_from(&condition.message);
            }
        }
    }

    /// Processes a pod that was deleted.
    pub fn on_pod_deleted(&mut self, at: Time, pod: &Pod) {
        self.end = at;
        if let Some(tracked) = self.pods.get_mut(&pod.key())
            && tracked.uid == *pod.uid()
        {
            if tracked.is_pending() {
                tracked.state.waited = at - tracked.since;
                self.abandoned_waits.push(tracked.state.waited);
            }
            tracked.state.is_deleted = true;
        }
    }

    /// Ends the run, whose cluster has `objects` then.
    pub(super) fn finish(&mut self, end: Time, objects: &ObjectStore, options: RequestOptions) {
        self.end = end;
        for pod in objects.pods.values().filter(|pod| pod.is_assigned() && !pod.is_terminal()) {
            let load = self.loads.entry(pod.spec.node_name.clone()).or_default();
            let requests = PodResources::with_options(pod, options).requests;
            load.pods += 1;
            load.milli_cpu = load.milli_cpu.saturating_add(requests.milli_cpu);
            load.memory = load.memory.saturating_add(requests.memory);
        }
    }

    /// Returns the pods that the outcome covers, sorted by name.
    pub fn pods(&self) -> impl Iterator<Item = &NamespacedName> {
        self.pods.keys()
    }

    /// Returns whether the outcome covers a pod.
    pub fn contains(&self, pod: &NamespacedName) -> bool {
        self.pods.contains_key(pod)
    }

    /// Returns the node that a pod was bound to.
    pub fn node(&self, pod: &NamespacedName) -> Option<&Str> {
        self.pods.get(pod)?.state.node.as_ref()
    }

    /// Returns the pods that have a node at the end, each with its workload and its node.
    pub(super) fn placements(&self) -> impl Iterator<Item = (&NamespacedName, &WorkloadName, &Str)> {
        let remaining = self.pods.iter().filter(|(_, pod)| !pod.state.is_deleted);
        remaining.filter_map(|(key, pod)| Some((key, &pod.workload, pod.state.node.as_ref()?)))
    }

    pub(super) fn final_state(&self, pod: &NamespacedName) -> Option<PodFinalState> {
        let tracked = self.pods.get(pod)?;
        let waited = if tracked.is_pending() { self.end - tracked.since } else { tracked.state.waited };
        Some(PodFinalState { waited, ..tracked.state.clone() })
    }

    /// Returns the distribution of the wait times.
    pub fn waits(&self) -> Waits {
        let pending = self.pods.values().filter(|pod| pod.is_pending()).map(|pod| self.end - pod.since);
        Waits {
            n_pending: pending.clone().count(),
            n_deleted: self.abandoned_waits.len(),
            longest_unbound: pending.chain(self.abandoned_waits.iter().copied()).max().unwrap_or_default(),
            ..Waits::new(self.waits.clone())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_use_nearest_rank() {
        let waits = Waits::new((1..=200).map(Duration::from_secs).collect());
        assert_eq!((waits.n, waits.p50.as_secs(), waits.p90.as_secs()), (200, 100, 180));
        assert_eq!((waits.p99.as_secs(), waits.max.as_secs()), (198, 200));
        assert_eq!(Waits::new(Vec::new()), Waits::default());
    }

    #[test]
    fn recreated_pod_has_its_own_wait_and_the_last_placement_counts() {
        let at = |seconds| Time::default() + Duration::from_secs(seconds);
        let pod = |uid: &str, node: &str| {
            let mut pod = Pod::default();
            pod.metadata.uid = uid.into();
            pod.spec.node_name = node.into();
            pod
        };
        let mut outcome = RunOutcome::default();
        outcome.on_pod_changed(at(0), &pod("first", ""));
        outcome.on_pod_changed(at(7), &pod("first", "a"));
        outcome.on_pod_deleted(at(10), &pod("first", "a"));
        outcome.on_pod_changed(at(10), &pod("second", ""));
        assert_eq!((outcome.waits().n, outcome.waits().n_pending), (1, 1));
        outcome.on_pod_changed(at(12), &pod("second", "b"));
        let waits = outcome.waits();
        assert_eq!((waits.n, waits.p50.as_secs(), waits.max.as_secs()), (2, 2, 7));
        assert_eq!(outcome.node(&Pod::default().key()), Some(&Str::from("b")));
    }
}
