//! The fields that an object keeps when a manifest replaces it.

use std::sync::Arc;

use schedscope_api::Object;
use schedscope_api::objects::{Pod, PodStatus};

/// Copies the fields that a manifest's pod status omits from `old`.
pub fn keep_status(status: &mut PodStatus, old: &PodStatus) {
    if status.phase.is_empty() {
        status.phase.clone_from(&old.phase);
    }
    if status.conditions.is_empty() {
        status.conditions.clone_from(&old.conditions);
    }
    if status.nominated_node_name.is_empty() {
        status.nominated_node_name = old.nominated_node_name.clone();
    }
    status.start_time = status.start_time.or(old.start_time);
    if status.container_statuses.is_empty() {
        status.container_statuses.clone_from(&old.container_statuses);
    }
    if status.init_container_statuses.is_empty() {
        status.init_container_statuses.clone_from(&old.init_container_statuses);
    }
    if status.allocated_resources.is_empty() {
        status.allocated_resources.clone_from(&old.allocated_resources);
    }
    if status.resources.is_none() {
        status.resources.clone_from(&old.resources);
    }
    if status.resource_claim_statuses.is_empty() {
        status.resource_claim_statuses.clone_from(&old.resource_claim_statuses);
    }
    if status.extended_resource_claim_status.is_none() {
        status.extended_resource_claim_status.clone_from(&old.extended_resource_claim_status);
    }
    if status.node_allocatable_resource_claim_statuses.is_empty() {
        let statuses = &old.node_allocatable_resource_claim_statuses;
        status.node_allocatable_resource_claim_statuses.clone_from(statuses);
    }
}

/// Returns `new` with the fields of `old` that a manifest cannot change.
pub(super) fn keep_server_fields(old: &Object, new: Object) -> Object {
    let (Object::Pod(old), Object::Pod(new)) = (old, &new) else { return keep_bindings(old, new) };
    let mut pod = Pod::clone(new);
    if pod.spec.node_name.is_empty() {
        pod.spec.node_name = old.spec.node_name.clone();
    }
    if pod.spec.priority.is_none() && pod.spec.priority_class_name == old.spec.priority_class_name {
        pod.spec.priority = old.spec.priority;
    }
    pod.metadata.deletion_timestamp = old.metadata.deletion_timestamp;
    keep_status(&mut pod.status, &old.status);
    pod.into()
}

/// Returns the object from a manifest with the fields that controllers set on the old one.
fn keep_bindings(old: &Object, mut new: Object) -> Object {
    match (old, &mut new) {
        (Object::PersistentVolumeClaim(old), Object::PersistentVolumeClaim(new)) => {
            let new = Arc::make_mut(new);
            if new.spec.volume_name.is_empty() {
                new.spec.volume_name = old.spec.volume_name.clone();
            }
            if new.status.phase.is_empty() {
                new.status = old.status.clone();
            }
        }
        (Object::PersistentVolume(old), Object::PersistentVolume(new)) => {
            let new = Arc::make_mut(new);
            if new.spec.claim_ref.is_none() {
                new.spec.claim_ref.clone_from(&old.spec.claim_ref);
            }
            if new.status.phase.is_empty() {
                new.status = old.status.clone();
            }
        }
        (Object::ResourceClaim(old), Object::ResourceClaim(new)) if new.status == Default::default() => {
            Arc::make_mut(new).status = old.status.clone();
        }
        _ => return new,
    }
    let (old, metadata) = (old.metadata(), new.metadata_mut());
    for (key, value) in &old.annotations {
        metadata.annotations.entry(key.clone()).or_insert_with(|| value.clone());
    }
    if metadata.finalizers.is_empty() {
        metadata.finalizers.clone_from(&old.finalizers);
    }
    metadata.deletion_timestamp = old.deletion_timestamp;
    new
}
