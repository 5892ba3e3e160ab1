//! Looks up objects by name, with the "not found" messages of an informer's lister.
//!
//! Follows the listers of client-go (`listers/generic_helpers.go`).

use std::sync::Arc;

use schedscope_api::objects::{PersistentVolume, PersistentVolumeClaim, Pod, PodGroup, StorageClass};
use schedscope_api::{NamespacedName, ObjectStore, Str};

/// The error for an object that does not exist.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{resource} {name:?} not found")]
pub struct NotFound {
    resource: &'static str,
    name: Str,
}

/// Returns the named PersistentVolumeClaim in a namespace.
///
/// # Errors
/// Returns an error if the claim does not exist.
pub fn claim<'a>(
    objects: &'a ObjectStore,
    namespace: &Str,
    name: &str,
) -> Result<&'a Arc<PersistentVolumeClaim>, NotFound> {
    let key = NamespacedName::new(namespace.clone(), name);
    objects
        .persistent_volume_claims
        .get(&key)
        .ok_or(NotFound { resource: "persistentvolumeclaim", name: key.name })
}

/// Returns the named PersistentVolume.
///
/// # Errors
/// Returns an error if the volume does not exist.
pub fn volume<'a>(objects: &'a ObjectStore, name: &Str) -> Result<&'a Arc<PersistentVolume>, NotFound> {
    let key = NamespacedName::cluster(name.clone());
    objects.persistent_volumes.get(&key).ok_or(NotFound { resource: "persistentvolume", name: key.name })
}

/// Returns the named StorageClass.
///
/// # Errors
/// Returns an error if the class does not exist.
pub fn class<'a>(objects: &'a ObjectStore, name: &str) -> Result<&'a Arc<StorageClass>, NotFound> {
    let key = NamespacedName::cluster(name);
    objects
        .storage_classes
        .get(&key)
        .ok_or(NotFound { resource: "storageclass.storage.k8s.io", name: key.name })
}

/// Returns the PodGroup that the pod belongs to, or `None` if it names none or the group does not exist.
pub fn pod_group<'a>(objects: &'a ObjectStore, pod: &Pod) -> Option<&'a Arc<PodGroup>> {
    let name = pod.pod_group_name()?.clone();
    objects.pod_groups.get(&NamespacedName { namespace: pod.metadata.namespace.clone(), name })
}
