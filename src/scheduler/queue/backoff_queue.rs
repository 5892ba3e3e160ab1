//! backoffQ: pods that wait after a failed attempt.
//!
//! It has two parts (KEP-5142). Pods that a plugin rejected can be popped early when activeQ is empty. Pods whose
//! attempt ended with an error cannot, which limits the load on an API server that is failing.

use std::sync::Arc;

use crate::framework::{Plugin, QueuedPodInfo};
use schedscope_api::{Duration, NamespacedName, Time};

use super::hints::has_rejectors;
use super::sorted_pods::SortedPods;

const WINDOW: Duration = Duration::from_secs(1);

/// Both backoff queues.
#[derive(Clone, Debug)]
pub(super) struct BackoffQueue {
    pods: Arc<SortedPods>,
    error_pods: Arc<SortedPods>,
}

impl BackoffQueue {
    pub(super) fn new(queue_sort: &Arc<dyn Plugin>) -> Self {
        Self {
            pods: Arc::new(SortedPods::new(Arc::clone(queue_sort))),
            error_pods: Arc::new(SortedPods::new(Arc::clone(queue_sort))),
        }
    }

    /// Returns the rejected pods, ordered by expiry and then as in activeQ.
    pub(super) fn pods(&self) -> &SortedPods {
        &self.pods
    }

    /// Returns the pods whose attempt ended with an error, ordered by expiry.
    pub(super) fn error_pods(&self) -> &SortedPods {
        &self.error_pods
    }

    pub(super) fn get(&self, key: &NamespacedName) -> Option<&Arc<QueuedPodInfo>> {
        self.pods.get(key).or_else(|| self.error_pods.get(key))
    }

    pub(super) fn has(&self, key: &NamespacedName) -> bool {
        self.get(key).is_some()
    }

    /// Inserts a pod and returns the pod of the same name that it replaces.
    pub(super) fn insert(
        &mut self,
        key: NamespacedName,
        info: Arc<QueuedPodInfo>,
    ) -> Option<Arc<QueuedPodInfo>> {
        let is_error = !has_rejectors(&info);
        self.insert_into(is_error, key, info)
    }

    /// Like [`Self::insert`], given whether the pod belongs in the part for errors.
    pub(super) fn insert_into(
        &mut self,
        is_error: bool,
        key: NamespacedName,
        info: Arc<QueuedPodInfo>,
    ) -> Option<Arc<QueuedPodInfo>> {
        let replaced = self.remove(&key);
        let queue = if is_error { &mut self.error_pods } else { &mut self.pods };
        let at = info.backoff_expiration;
        Arc::make_mut(queue).insert(key, at, info).or(replaced)
    }

    /// Updates a pod in the part that holds it, and returns the previous version.
    pub(super) fn replace(
        &mut self,
        key: &NamespacedName,
        info: Arc<QueuedPodInfo>,
    ) -> Option<Arc<QueuedPodInfo>> {
        let mut queues = [&mut self.pods, &mut self.error_pods].into_iter();
        let queue = queues.find(|queue| queue.get(key).is_some())?;
        let at = info.backoff_expiration;
        Arc::make_mut(queue).insert(key.clone(), at, info)
    }

    pub(super) fn remove(&mut self, key: &NamespacedName) -> Option<Arc<QueuedPodInfo>> {
        for queue in [&mut self.pods, &mut self.error_pods] {
            if queue.get(key).is_some() {
                return Arc::make_mut(queue).remove(key);
            }
        }
        None
    }

    /// Removes and returns the first rejected pod.
    pub(super) fn pop_first(&mut self) -> Option<Arc<QueuedPodInfo>> {
        if self.pods.is_empty() {
            return None;
        }
        Arc::make_mut(&mut self.pods).pop_first()
    }

    /// Removes and returns every pod whose backoff ended before `now`.
    pub(super) fn pop_all_completed(&mut self, now: Time) -> Vec<Arc<QueuedPodInfo>> {
        let mut completed = Vec::new();
        for queue in [&mut self.pods, &mut self.error_pods] {
            while queue.first().is_some_and(|(expiration, _)| expiration < now) {
                completed.extend(Arc::make_mut(queue).pop_first());
            }
        }
        completed
    }

    /// Returns the first whole second at which a backoff has expired, or `None` if both queues are empty.
    pub(super) fn next_release(&self) -> Option<Time> {
        let first = [&self.pods, &self.error_pods].into_iter().filter_map(|queue| queue.first());
        first.map(|(expiration, _)| expiration.truncate_to_second() + WINDOW).min()
    }
}
