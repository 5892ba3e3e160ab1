//! The fields that an object keeps when a manifest replaces it.

use std::sync::Arc;

use schedscope_api::Object;
use schedscope_api::objects::{Pod, PodStatus};

/// Copies a field from `old` if the manifest leaves it empty.
fn keep<T: Clone + Default + PartialEq>(field: &mut T, old: &T) {
    if *field == T::default() {
        field.clone_from(old);
    }
}

/// Copies the fields that a manifest's pod status omits from `old`.
pub fn keep_status(status: &mut PodStatus, old: &PodStatus) {
    keep(&mut status.phase, &old.phase);
    keep(&mut status.conditions, &old.conditions);
    keep(&mut status.nominated_node_name, &old.nominated_node_name);
    keep(&mut status.start_time, &old.start_time);
    keep(&mut status.container_statuses, &old.container_statuses);
    keep(&mut status.init_container_statuses, &old.init_container_statuses);
    keep(&mut status.allocated_resources, &old.allocated_resources);
    keep(&mut status.resources, &old.resources);
    keep(&mut status.resource_claim_statuses, &old.resource_claim_statuses);
    keep(&mut status.extended_resource_claim_status, &old.extended_resource_claim_status);
    keep(&mut status.node_allocatable_resource_claim_statuses, &old.node_allocatable_resource_claim_statuses);
}

/// Returns `new` with the fields of `old` that a manifest cannot change.
pub(super) fn keep_server_fields(old: &Object, new: Object) -> Object {
    let Object::Pod(old_pod) = old else { return keep_bindings(old, new) };
    let Object::Pod(new_pod) = &new else { return keep_bindings(old, new) };

    let mut pod = Pod::clone(new_pod);
    keep(&mut pod.spec.node_name, &old_pod.spec.node_name);
    if pod.spec.priority.is_none() && pod.spec.priority_class_name == old_pod.spec.priority_class_name {
        pod.spec.priority = old_pod.spec.priority;
    }
    pod.metadata.deletion_timestamp = old_pod.metadata.deletion_timestamp;
    keep_status(&mut pod.status, &old_pod.status);
    pod.into()
}

/// Returns the object from a manifest with the fields that controllers set on the old one.
fn keep_bindings(old: &Object, mut new: Object) -> Object {
    match (old, &mut new) {
        (Object::PersistentVolumeClaim(old), Object::PersistentVolumeClaim(new)) => {
            let new = Arc::make_mut(new);
            keep(&mut new.spec.volume_name, &old.spec.volume_name);
            keep(&mut new.spec.storage_class_name, &old.spec.storage_class_name);
            if new.status.phase.is_empty() {
                new.status = old.status.clone();
            }
        }
        (Object::PersistentVolume(old), Object::PersistentVolume(new)) => {
            let new = Arc::make_mut(new);
            keep(&mut new.spec.claim_ref, &old.spec.claim_ref);
            if new.status.phase.is_empty() {
                new.status = old.status.clone();
            }
        }
        (Object::ResourceClaim(old), Object::ResourceClaim(new)) if new.status == Default::default() => {
            Arc::make_mut(new).status = old.status.clone();
        }
        (Object::ResourceQuota(old), Object::ResourceQuota(new))
            if (&old.spec.scopes, &old.spec.scope_selector)
                == (&new.spec.scopes, &new.spec.scope_selector) =>
        {
            keep(&mut Arc::make_mut(new).status, &old.status);
        }
        (Object::PodDisruptionBudget(old), Object::PodDisruptionBudget(budget)) => {
            if old.spec == budget.spec {
                keep(&mut Arc::make_mut(budget).status, &old.status);
            }
            return new;
        }
        _ => return new,
    }

    let old = old.metadata();
    let metadata = new.metadata_mut();
    for (key, value) in &old.annotations {
        metadata.annotations.entry(key.clone()).or_insert_with(|| value.clone());
    }
    keep(&mut metadata.finalizers, &old.finalizers);
    metadata.deletion_timestamp = old.deletion_timestamp;
    new
}
