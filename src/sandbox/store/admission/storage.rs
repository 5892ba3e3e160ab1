//! API server defaults for storage objects.
//!
//! Follows `pkg/apis/core/v1/defaults.go` and `pkg/apis/storage/v1/defaults.go` for the fields that the
//! scheduler reads. Claims are subject to the admission plugins StorageObjectInUseProtection and
//! DefaultStorageClass.

use std::sync::Arc;

use serde_json::Value;

use schedscope_api::objects::{
    BETA_STORAGE_CLASS_ANNOTATION, CSIDriver, PersistentVolume, PersistentVolumeClaim, Pod, StorageClass,
};
use schedscope_api::{Object, ObjectStore, Str};

use super::amounts::round_up;

/// The default volume mode.
const FILESYSTEM: &str = "Filesystem";
/// Finalizer that blocks the deletion of a claim while pods use it.
pub const CLAIM_PROTECTION: &str = "kubernetes.io/pvc-protection";

/// The annotations that mark a default StorageClass.
const IS_DEFAULT_CLASS: [&str; 2] =
    ["storageclass.kubernetes.io/is-default-class", "storageclass.beta.kubernetes.io/is-default-class"];

pub(super) fn is_default_class(class: &StorageClass) -> bool {
    IS_DEFAULT_CLASS
        .iter()
        .any(|key| class.metadata.annotations.get(*key).is_some_and(|value| **value == *"true"))
}

/// Returns the newest default StorageClass, if the claim specifies no class.
pub(crate) fn default_class_for(objects: &ObjectStore, claim: &PersistentVolumeClaim) -> Option<Str> {
    if claim.spec.storage_class_name.is_some()
        || claim.metadata.annotations.contains_key(BETA_STORAGE_CLASS_ANNOTATION)
    {
        return None;
    }
    let classes = objects.storage_classes.values().filter(|class| is_default_class(class));
    // Ties are broken by name.
    let newest = classes.rev().max_by_key(|class| class.metadata.creation_timestamp);
    newest.map(|class| class.metadata.name.clone())
}

/// Applies defaults to a storage object. Leaves other objects unchanged.
pub(super) fn default_storage(object: &mut Object) {
    match object {
        Object::PersistentVolume(volume) => default_volume(Arc::make_mut(volume)),
        Object::PersistentVolumeClaim(claim) => default_claim(Arc::make_mut(claim)),
        Object::StorageClass(class) => default_class(Arc::make_mut(class)),
        Object::CSIDriver(driver) => default_driver(Arc::make_mut(driver)),
        _ => {}
    }
}

/// Applies defaults to a pod's inline disk volumes.
pub(super) fn default_pod_disks(pod: &mut Pod) {
    for volume in &mut pod.spec.volumes {
        if let Some(disk) = volume.get_mut("azureDisk") {
            default_disk_field(disk, "kind", "Shared");
        }
        if let Some(disk) = volume.get_mut("rbd") {
            default_disk_field(disk, "pool", "rbd");
        }
    }
}

fn default_volume(volume: &mut PersistentVolume) {
    set_if_empty(&mut volume.status.phase, "Pending");
    set_if_empty(&mut volume.spec.persistent_volume_reclaim_policy, "Retain");
    volume.spec.volume_mode.get_or_insert_with(|| FILESYSTEM.to_owned());
    if let Some(disk) = &mut volume.spec.azure_disk {
        default_disk_field(disk, "kind", "Shared");
    }
    round_up(&mut volume.spec.capacity);
}

fn default_claim(claim: &mut PersistentVolumeClaim) {
    set_if_empty(&mut claim.status.phase, "Pending");
    claim.spec.volume_mode.get_or_insert_with(|| FILESYSTEM.to_owned());
    if claim.metadata.finalizers.iter().all(|finalizer| **finalizer != *CLAIM_PROTECTION) {
        claim.metadata.finalizers.push(Str::from(CLAIM_PROTECTION));
    }
    round_up(&mut claim.spec.resources.requests);
    round_up(&mut claim.spec.resources.limits);
    round_up(&mut claim.status.capacity);
}

fn default_class(class: &mut StorageClass) {
    class.reclaim_policy.get_or_insert_with(|| "Delete".to_owned());
    class.volume_binding_mode.get_or_insert_with(|| "Immediate".to_owned());
}

fn default_driver(driver: &mut CSIDriver) {
    driver.spec.attach_required.get_or_insert(true);
    driver.spec.storage_capacity.get_or_insert(false);
}

/// Sets a field if it is missing or `null`.
fn default_disk_field(disk: &mut Value, field: &str, default: &str) {
    if let Value::Object(fields) = disk
        && fields.get(field).is_none_or(Value::is_null)
    {
        fields.insert(field.to_owned(), Value::from(default));
    }
}

fn set_if_empty(field: &mut String, default: &str) {
    if field.is_empty() {
        field.push_str(default);
    }
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::store::tests::objects;

    fn defaulted(text: &str) -> Vec<Object> {
        let mut objects = objects(text);
        objects.iter_mut().for_each(default_storage);
        objects
    }

    #[test]
    fn storage_objects_get_the_defaults_of_the_api() {
        let all = defaulted(
            "{kind: PersistentVolume, apiVersion: v1, metadata: {name: v}, spec: {capacity: {storage: 1.1Ki}}}\n---\n\
             {kind: PersistentVolumeClaim, apiVersion: v1, metadata: {name: c}, spec: {storageClassName: ''}}\n---\n\
             {kind: StorageClass, apiVersion: storage.k8s.io/v1, metadata: {name: s}, provisioner: p}\n---\n\
             {kind: CSIDriver, apiVersion: storage.k8s.io/v1, metadata: {name: d}}\n",
        );
        let [
            Object::PersistentVolume(volume),
            Object::PersistentVolumeClaim(claim),
            Object::StorageClass(class),
            Object::CSIDriver(driver),
        ] = all.as_slice()
        else {
            unreachable!("four objects")
        };
        assert_eq!(volume.size().unwrap().to_string(), "1126400m");
        assert_eq!(
            (volume.status.phase.as_str(), volume.spec.volume_mode.as_deref()),
            ("Pending", Some("Filesystem"))
        );
        assert_eq!((claim.status.phase.as_str(), claim.class()), ("Pending", ""));
        assert_eq!(class.volume_binding_mode.as_deref(), Some("Immediate"));
        assert_eq!(driver.spec.storage_capacity, Some(false));
    }

    #[test]
    fn explicit_values_are_not_overwritten() {
        let all = defaulted(
            "{kind: StorageClass, apiVersion: storage.k8s.io/v1, metadata: {name: s}, volumeBindingMode: WaitForFirstConsumer}\n---\n\
             {kind: PersistentVolume, apiVersion: v1, metadata: {name: v}, spec: {volumeMode: Block}, status: {phase: Available}}\n",
        );
        let [Object::StorageClass(class), Object::PersistentVolume(volume)] = all.as_slice() else {
            unreachable!("two objects")
        };
        assert_eq!(class.volume_binding_mode.as_deref(), Some("WaitForFirstConsumer"));
        assert_eq!(
            (volume.status.phase.as_str(), volume.spec.volume_mode.as_deref()),
            ("Available", Some("Block"))
        );
    }
}
