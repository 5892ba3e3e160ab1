//! unschedulablePods: rejected and gated pods that wait for an event.
//!
//! Mirrors `pkg/scheduler/backend/queue/unschedulable_pods.go`.

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};

use crate::config::{Behavior, FeatureGates};
use crate::framework::{ClusterEvent, QueuedPodInfo};
use schedscope_api::{Duration, NamespacedName, SharedMap, SharedSet, Str, Time};

use super::digest;

/// A pod with its lazily computed digest.
#[derive(Clone, Debug)]
struct DigestedPod {
    info: Arc<QueuedPodInfo>,
    digest: OnceLock<u64>,
}

/// The profile and the plugins that rejected a pod. They determine which events can requeue it.
#[derive(Clone, Debug)]
pub(super) struct Rejectors {
    pub(super) scheduler_name: Str,
    pub(super) unschedulable: BTreeSet<Str>,
    pub(super) pending: BTreeSet<Str>,
}

impl Rejectors {
    fn of(info: &QueuedPodInfo) -> Self {
        Self {
            scheduler_name: info.pod().spec.scheduler_name.clone(),
            unschedulable: info.unschedulable_plugins.clone(),
            pending: info.pending_plugins.clone(),
        }
    }
}

/// The unschedulable pods, indexed by name, by rejectors and by age.
#[derive(Clone, Debug)]
pub(super) struct UnschedulablePods {
    flushes_gated_pods: bool,
    has_flush_timestamps: bool,
    by_key: SharedMap<NamespacedName, DigestedPod>,
    /// Sorted by rejectors. Unlike a map, it can be searched without a copy of a pod's plugin names.
    by_rejectors: Vec<(Rejectors, SharedMap<NamespacedName, Arc<QueuedPodInfo>>)>,
    /// The pods that the flush can move, oldest first.
    movable_by_age: SharedSet<(Time, NamespacedName)>,
    /// The gated pods that the flush cannot move, oldest first.
    gated_by_age: SharedSet<(Time, NamespacedName)>,
}

impl UnschedulablePods {
    pub(super) fn new(gates: &FeatureGates) -> Self {
        Self {
            flushes_gated_pods: gates.has(Behavior::GatedPodFlush),
            has_flush_timestamps: gates.has(Behavior::GatedPodFlushInterval),
            by_key: SharedMap::default(),
            by_rejectors: Vec::new(),
            movable_by_age: SharedSet::default(),
            gated_by_age: SharedSet::default(),
        }
    }

    fn by_age(&mut self, info: &QueuedPodInfo) -> &mut SharedSet<(Time, NamespacedName)> {
        if self.can_be_flushed(info) { &mut self.movable_by_age } else { &mut self.gated_by_age }
    }

    /// Returns the position of the pod's group in `by_rejectors`, or the position at which to insert it.
    fn group_of(&self, info: &QueuedPodInfo) -> Result<usize, usize> {
        let wanted = (&info.pod().spec.scheduler_name, &info.unschedulable_plugins, &info.pending_plugins);
        self.by_rejectors
            .binary_search_by(|(it, _)| (&it.scheduler_name, &it.unschedulable, &it.pending).cmp(&wanted))
    }

    /// Returns whether the leftover flush can move the pod.
    pub(super) fn can_be_flushed(&self, info: &QueuedPodInfo) -> bool {
        self.flushes_gated_pods || can_be_moved_by(info, &ClusterEvent::UNSCHEDULABLE_TIMEOUT)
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

    /// Returns the pods, sorted by name.
    pub(super) fn iter(&self) -> impl Iterator<Item = (&NamespacedName, &Arc<QueuedPodInfo>)> {
        self.by_key.iter().map(|(key, entry)| (key, &entry.info))
    }

    /// Returns the pods in groups that have the same rejectors.
    pub(super) fn by_rejectors(
        &self,
    ) -> impl Iterator<Item = (&Rejectors, &SharedMap<NamespacedName, Arc<QueuedPodInfo>>)> {
        self.by_rejectors.iter().map(|(rejectors, pods)| (rejectors, pods))
    }

    /// Returns the digests of all pods, sorted by pod name.
    pub(super) fn digests(&self) -> impl Iterator<Item = u64> {
        self.by_key.values().map(|entry| *entry.digest.get_or_init(|| digest::pod_digest(&entry.info)))
    }

    /// Inserts or updates a pod and returns the pod of the same name that it replaces.
    pub(super) fn insert(
        &mut self,
        key: NamespacedName,
        info: Arc<QueuedPodInfo>,
    ) -> Option<Arc<QueuedPodInfo>> {
        let entry = DigestedPod { info: Arc::clone(&info), digest: OnceLock::new() };
        let replaced = self.by_key.insert(key.clone(), entry).map(|it| it.info);

        // After each failed attempt, the update of the pod's condition replaces the pod with one in the same place.
        if let Some(old) = &replaced
            && (old.waiting_since(), self.can_be_flushed(old), self.group_of(old))
                != (info.waiting_since(), self.can_be_flushed(&info), self.group_of(&info))
        {
            self.remove_from_indexes(key.clone(), old);
        }

        self.by_age(&info).insert((info.waiting_since(), key.clone()));
        let group = self.group_of(&info).unwrap_or_else(|position| {
            self.by_rejectors.insert(position, (Rejectors::of(&info), SharedMap::default()));
            position
        });
        self.by_rejectors[group].1.insert(key, info);
        replaced
    }

    pub(super) fn remove(&mut self, key: &NamespacedName) -> Option<Arc<QueuedPodInfo>> {
        // A removal copies the path to the key in a shared map, even if the key is absent.
        if !self.has(key) {
            return None;
        }
        let (key, DigestedPod { info, .. }) = self.by_key.remove_with_key(key)?;
        self.remove_from_indexes(key, &info);
        Some(info)
    }

    fn remove_from_indexes(&mut self, key: NamespacedName, info: &QueuedPodInfo) {
        if let Ok(group) = self.group_of(info) {
            let (_, pods) = &mut self.by_rejectors[group];
            pods.remove(&key);
            if pods.is_empty() {
                self.by_rejectors.remove(group);
            }
        }
        self.by_age(info).remove(&(info.waiting_since(), key));
    }

    /// Returns the sorted keys of the pods that have waited longer than `limit`.
    pub(super) fn older_than(&self, limit: Duration, now: Time) -> Vec<NamespacedName> {
        let mut keys: Vec<_> = [&self.movable_by_age, &self.gated_by_age]
            .into_iter()
            .flat_map(|by_age| by_age.iter().take_while(|(timestamp, _)| now - *timestamp > limit))
            .map(|(_, key)| key.clone())
            .collect();
        keys.sort_unstable();
        keys
    }

    /// Removes a pod, and returns it with the record that it is flushed at `now`.
    pub(super) fn take_flushed(&mut self, key: &NamespacedName, now: Time) -> Option<QueuedPodInfo> {
        let info = Arc::unwrap_or_clone(self.remove(key)?);
        let flush_timestamp = self.has_flush_timestamps.then_some(now);
        Some(QueuedPodInfo { was_flushed_from_unschedulable: true, flush_timestamp, ..info })
    }

    /// Records that a pod which stays is flushed at `now`.
    pub(super) fn mark_flushed(&mut self, key: &NamespacedName, now: Time) {
        if self.get(key).is_some_and(|info| !info.was_flushed_from_unschedulable || self.has_flush_timestamps)
            && let Some(info) = self.take_flushed(key, now)
        {
            self.insert(key.clone(), Arc::new(info));
        }
    }

    /// Returns the timestamp of the oldest pod that the flush can move.
    pub(super) fn oldest_movable(&self) -> Option<Time> {
        self.movable_by_age.get_min().map(|(timestamp, _)| *timestamp)
    }

    /// Returns the timestamp of the oldest pod.
    pub(super) fn oldest(&self) -> Option<Time> {
        let gated = self.gated_by_age.get_min().map(|(timestamp, _)| *timestamp);
        self.oldest_movable().into_iter().chain(gated).min()
    }
}

/// Returns whether the event can move the pod: it is not gated, or its gating plugin registered the event.
pub(super) fn can_be_moved_by(info: &QueuedPodInfo, event: &ClusterEvent) -> bool {
    !info.is_gated() || info.gating_plugin_events.iter().any(|gating| gating.matches(event))
}
