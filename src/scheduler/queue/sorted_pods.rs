//! A collection of pods in pop order, used for activeQ and both backoff queues.
//!
//! Replaces upstream's `pkg/scheduler/backend/heap`. Unlike a heap, an ordered set can be iterated in order
//! without sorting. The order is total, so it is the same on every run.

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::fmt;
use std::sync::{Arc, OnceLock};

use crate::framework::{Plugin, QueuedPodInfo};
use schedscope_api::{NamespacedName, SharedHashMap, Time};

use super::digest;

/// A pod with its sort key: `at`, then the QueueSort order, then the timestamp, then the name.
// DIVERGES: In kube-scheduler, the order of queued pods with equal priority and equal timestamps depends on the
// layout of a heap.
#[derive(Clone)]
struct Ranked {
    at: Time,
    info: Arc<QueuedPodInfo>,
    queue_sort: Arc<dyn Plugin>,
    /// The digest of `info`, computed lazily.
    digest: OnceLock<u64>,
}

impl Ranked {
    fn new(at: Time, info: Arc<QueuedPodInfo>, queue_sort: &Arc<dyn Plugin>) -> Self {
        Self { at, info, queue_sort: Arc::clone(queue_sort), digest: OnceLock::new() }
    }
}

fn compare(queue_sort: &dyn Plugin, a: (Time, &QueuedPodInfo), b: (Time, &QueuedPodInfo)) -> Ordering {
    let (at_a, a) = a;
    let (at_b, b) = b;
    at_a.cmp(&at_b)
        .then_with(|| match queue_sort.as_queue_sort() {
            Some(sort) if sort.less(a, b) => Ordering::Less,
            Some(sort) if sort.less(b, a) => Ordering::Greater,
            _ => Ordering::Equal,
        })
        .then_with(|| a.timestamp.cmp(&b.timestamp))
        .then_with(|| {
            let a = &a.pod().metadata;
            let b = &b.pod().metadata;
            (&a.namespace, &a.name).cmp(&(&b.namespace, &b.name))
        })
}

impl Ord for Ranked {
    fn cmp(&self, other: &Self) -> Ordering {
        compare(self.queue_sort.as_ref(), (self.at, &self.info), (other.at, &other.info))
    }
}

impl PartialOrd for Ranked {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Ranked {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}

impl Eq for Ranked {}

/// An ordered set of pods, indexed by name. Every operation on one pod is O(log n).
#[derive(Clone)]
pub(super) struct SortedPods {
    queue_sort: Arc<dyn Plugin>,
    by_key: SharedHashMap<NamespacedName, (Time, Arc<QueuedPodInfo>)>,
    order: BTreeSet<Ranked>,
}

impl fmt::Debug for SortedPods {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter().map(|info| info.pod().key())).finish()
    }
}

impl SortedPods {
    /// Creates an empty queue.
    pub(super) fn new(queue_sort: Arc<dyn Plugin>) -> Self {
        Self { queue_sort, by_key: SharedHashMap::default(), order: BTreeSet::new() }
    }

    /// Returns the number of pods.
    pub(super) fn len(&self) -> usize {
        self.by_key.len()
    }

    /// Returns whether there are no pods.
    pub(super) fn is_empty(&self) -> bool {
        self.by_key.is_empty()
    }

    /// Returns the pod with the given key.
    pub(super) fn get(&self, key: &NamespacedName) -> Option<&Arc<QueuedPodInfo>> {
        self.by_key.get(key).map(|(_, info)| info)
    }

    /// Returns the first pod and its time key.
    pub(super) fn first(&self) -> Option<(Time, &Arc<QueuedPodInfo>)> {
        self.order.first().map(|ranked| (ranked.at, &ranked.info))
    }

    /// Returns all pods in order.
    pub(super) fn iter(&self) -> impl Iterator<Item = &Arc<QueuedPodInfo>> {
        self.order.iter().map(|ranked| &ranked.info)
    }

    /// Returns the digests of all pods in order.
    pub(super) fn digests(&self) -> impl Iterator<Item = u64> {
        self.order.iter().map(|ranked| *ranked.digest.get_or_init(|| digest::pod_digest(&ranked.info)))
    }

    /// Inserts a pod and returns the pod of the same name that it replaces. `at` is the primary sort key.
    pub(super) fn insert(
        &mut self,
        key: NamespacedName,
        at: Time,
        info: Arc<QueuedPodInfo>,
    ) -> Option<Arc<QueuedPodInfo>> {
        let replaced = self.remove(&key);
        self.order.insert(Ranked::new(at, Arc::clone(&info), &self.queue_sort));
        self.by_key.insert(key, (at, info));
        replaced
    }

    /// Removes a pod and returns it.
    pub(super) fn remove(&mut self, key: &NamespacedName) -> Option<Arc<QueuedPodInfo>> {
        let (at, info) = self.by_key.remove(key)?;
        let ranked = Ranked::new(at, info, &self.queue_sort);
        if !self.order.remove(&ranked) {
            // Reached only if the order of the QueueSort plugin is inconsistent.
            self.order.retain(|other| !Arc::ptr_eq(&other.info, &ranked.info));
        }
        Some(ranked.info)
    }

    /// Removes and returns the first pod.
    pub(super) fn pop_first(&mut self) -> Option<Arc<QueuedPodInfo>> {
        let info = self.order.pop_first()?.info;
        self.by_key.remove(&info.pod().key());
        Some(info)
    }
}
