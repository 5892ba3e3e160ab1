//! unschedulablePods: pods that were turned down, or are held by a PreEnqueue plugin, and wait for an event.
//!
//! Mirrors `pkg/scheduler/backend/queue/unschedulable_pods.go`.

use std::sync::{Arc, OnceLock};

use crate::api::{Duration, NamespacedName, SharedMap, SharedSet, Time};
use crate::framework::{ClusterEvent, QueuedPodInfo};

use super::digest;

/// A pod with its digest, once that was asked for.
#[derive(Clone, Debug)]
struct Entry {
    info: Arc<QueuedPodInfo>,
    digest: OnceLock<u64>,
}

/// The pods by name.
#[derive(Clone, Debug, Default)]
pub(super) struct UnschedulablePods {
    by_key: SharedMap<NamespacedName, Entry>,
    /// Those that the flush can move, the one that waits longest first.
    movable_by_age: SharedSet<(Time, NamespacedName)>,
    /// The others.
    held_by_age: SharedSet<(Time, NamespacedName)>,
}

impl UnschedulablePods {
    fn by_age(&mut self, info: &QueuedPodInfo) -> &mut SharedSet<(Time, NamespacedName)> {
        if Self::can_be_flushed(info) { &mut self.movable_by_age } else { &mut self.held_by_age }
    }

    /// Whether the flush moves the pod when its time has come: a plugin that holds it has to listen to that.
    pub(super) fn can_be_flushed(info: &QueuedPodInfo) -> bool {
        let timeout = ClusterEvent::UNSCHEDULABLE_TIMEOUT;
        !info.is_gated() || info.gating_plugin_events.iter().any(|event| event.matches(&timeout))
    }

    pub(super) fn get(&self, key: &NamespacedName) -> Option<&Arc<QueuedPodInfo>> {
        self.by_key.get(key).map(|entry| &entry.info)
    }

    pub(super) fn has(&self, key: &NamespacedName) -> bool {
        self.get(key).is_some()
    }

    pub(super) fn len(&self) -> usize {
        self.by_key.len()
    }

    /// The pods in the order of their names.
    pub(super) fn iter(&self) -> impl Iterator<Item = (&NamespacedName, &Arc<QueuedPodInfo>)> {
        self.by_key.iter().map(|(key, entry)| (key, &entry.info))
    }

    /// The digests of all pods, in the order of their names.
    pub(super) fn digests(&self) -> impl Iterator<Item = u64> {
        self.by_key.values().map(|entry| *entry.digest.get_or_init(|| digest::of_pod(&entry.info)))
    }

    /// Puts a pod in, or a newer version of it, and returns the one of the same name that was there.
    pub(super) fn insert(
        &mut self,
        key: NamespacedName,
        info: Arc<QueuedPodInfo>,
    ) -> Option<Arc<QueuedPodInfo>> {
        let replaced = self.remove(&key);
        self.by_age(&info).insert((info.timestamp, key.clone()));
        self.by_key.insert(key, Entry { info, digest: OnceLock::new() });
        replaced
    }

    pub(super) fn remove(&mut self, key: &NamespacedName) -> Option<Arc<QueuedPodInfo>> {
        if !self.has(key) {
            return None;
        }
        let (key, Entry { info, .. }) = self.by_key.remove_with_key(key)?;
        self.by_age(&info).remove(&(info.timestamp, key));
        Some(info)
    }

    /// The pods that have been here for more than `limit`, in the order of their names.
    pub(super) fn older_than(&self, limit: Duration, now: Time) -> Vec<NamespacedName> {
        let mut keys: Vec<_> = [&self.movable_by_age, &self.held_by_age]
            .into_iter()
            .flat_map(|by_age| by_age.iter().take_while(|(timestamp, _)| now - *timestamp > limit))
            .map(|(_, key)| key.clone())
            .collect();
        keys.sort_unstable();
        keys
    }

    /// Takes note that the flush has looked at the pod.
    pub(super) fn mark_flushed(&mut self, key: &NamespacedName) {
        if self.get(key).is_some_and(|info| !info.was_flushed_from_unschedulable)
            && let Some(entry) = self.by_key.get_mut(key)
        {
            Arc::make_mut(&mut entry.info).was_flushed_from_unschedulable = true;
            entry.digest = OnceLock::new();
        }
    }

    /// The time of the pod that waits longest among those that the flush can move.
    pub(super) fn oldest_movable(&self) -> Option<Time> {
        self.movable_by_age.get_min().map(|(timestamp, _)| *timestamp)
    }

    /// The time of the pod that waits longest.
    pub(super) fn oldest(&self) -> Option<Time> {
        let held = self.held_by_age.get_min().map(|(timestamp, _)| *timestamp);
        self.oldest_movable().into_iter().chain(held).min()
    }
}
