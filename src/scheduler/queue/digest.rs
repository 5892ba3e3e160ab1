//! Digests of the pods and events in the queue.

use crate::framework::{ClusterEvent, QueuedPodInfo};
use schedscope_api::{Digest, Object};

/// Computes the digest of a queued pod. The queues cache it until the pod changes.
pub(super) fn pod_digest(info: &QueuedPodInfo) -> u64 {
    let mut digest = Digest::new();
    let metadata = &info.pod().metadata;
    digest
        .str(&metadata.uid)
        .str(&metadata.resource_version)
        .u64(info.timestamp.as_nanos())
        .u64(info.attempts.into())
        .u64(info.backoff_expiration.as_nanos())
        .u64(info.unschedulable_count.into())
        .u64(info.consecutive_errors_count.into())
        .bool(info.was_flushed_from_unschedulable)
        .u64(info.initial_attempt_timestamp.map_or(0, |time| time.as_nanos()));

    for plugins in [&info.unschedulable_plugins, &info.pending_plugins] {
        digest.len(plugins.len());
        for plugin in plugins {
            digest.str(plugin);
        }
    }

    digest.str(&info.gating_plugin).len(info.gating_plugin_events.len());
    for gating in &info.gating_plugin_events {
        add_event(&mut digest, gating);
    }
    if let Some(time) = info.flush_timestamp {
        digest.u64(time.as_nanos());
    }
    digest.finish()
}

pub(super) fn add_event(digest: &mut Digest, event: &ClusterEvent) {
    digest
        .str(event.resource.as_str())
        .u64(event.action_type.bits().into())
        .str(event.custom_label.unwrap_or(""));
}

pub(super) fn add_object(digest: &mut Digest, object: Option<&Object>) {
    let Some(object) = object else {
        digest.bool(false);
        return;
    };
    let metadata = object.metadata();
    digest
        .bool(true)
        .str(object.kind().as_str())
        .str(&metadata.name)
        .str(&metadata.uid)
        .str(&metadata.resource_version);
}
