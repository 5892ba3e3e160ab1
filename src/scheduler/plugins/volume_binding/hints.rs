//! Registered events and queueing hints of VolumeBinding.
//!
//! Follows `EventsToRegister` and the hints of `plugins/volumebinding/volume_binding.go`. PersistentVolume
//! and Node events have no hint function and always requeue. As upstream, the CSIDriver hint checks inline
//! CSI volumes only.

use crate::framework::{ActionType, ClusterEventWithHint, EventResource, QueueingHint};
use crate::plugins::helper::hints::{Event, Hint, after_used_claim_change, always, hinted, queue_if};
use crate::plugins::helper::volumes::{source, text};
use schedscope_api::objects::{
    CSIDriver, CSINode, CSIStorageCapacity, MIGRATED_PLUGINS_ANNOTATION, Pod, StorageClass,
};

use super::provisioning::{volume_limit, whole_bytes};

/// Returns the registered events with their hint functions.
pub fn events() -> Vec<ClusterEventWithHint> {
    let add = ActionType::ADD;
    let update = ActionType::UPDATE;
    vec![
        hinted(EventResource::StorageClass, add | update, after_storage_class_change),
        hinted(EventResource::PersistentVolumeClaim, add | update, after_used_claim_change),
        always(EventResource::PersistentVolume, add | update),
        always(EventResource::Node, add | ActionType::UPDATE_NODE_LABEL),
        hinted(EventResource::CsiNode, add | update, after_csi_node_change),
        hinted(EventResource::CsiDriver, update, after_csi_driver_change),
        hinted(EventResource::CsiStorageCapacity, add | update, after_capacity_change),
    ]
}

fn after_csi_node_change(_: &Pod, event: Event<'_>) -> Hint {
    let (old, new) = event.changed::<CSINode>()?;
    let migrated = |node: &CSINode| {
        node.metadata.annotations.get(MIGRATED_PLUGINS_ANNOTATION).cloned().unwrap_or_else(|| "".into())
    };
    queue_if(old.map(|old| migrated(old)) != Some(migrated(new)))
}

fn after_storage_class_change(_: &Pod, event: Event<'_>) -> Hint {
    let (old, new) = event.changed::<StorageClass>()?;
    queue_if(old.is_none_or(|old| old.allowed_topologies != new.allowed_topologies))
}

fn after_capacity_change(_: &Pod, event: Event<'_>) -> Hint {
    let (old, new) = event.changed::<CSIStorageCapacity>()?;
    let Some(old) = old else { return Ok(QueueingHint::Queue) };
    let limit = |capacity| volume_limit(capacity).map(whole_bytes);
    queue_if(match (limit(old), limit(new)) {
        (_, None) => false,
        (None, Some(_)) => true,
        (Some(old), Some(new)) => new > old,
    })
}

fn after_csi_driver_change(pod: &Pod, event: Event<'_>) -> Hint {
    let (old, new) = event.changed::<CSIDriver>()?;
    let has_capacity = |driver: &CSIDriver| driver.spec.storage_capacity == Some(true);
    let is_capacity_disabled = old.is_some_and(|old| has_capacity(old)) && !has_capacity(new);
    let mut inline = pod.spec.volumes.iter().filter_map(|volume| source(volume, "csi"));
    queue_if(is_capacity_disabled && inline.any(|csi| text(csi, "driver") == &*new.metadata.name))
}
