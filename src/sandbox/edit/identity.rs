//! Assigns fresh UIDs to the new objects of a manifest, as an API server does. The output of `kubectl get` carries the
//! UID of another object when it is applied after a deletion, or under another name.
//!
//! A pod always gets a new UID. Any other object keeps its UID unless that is in use: it may be an object that a dump
//! lacks, and to which the dump's objects refer.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::manifest::Loaded;
use schedscope_api::objects::{ObjectMeta, PodStatus};
use schedscope_api::workloads::{ControllerObject, WorkloadStatus};
use schedscope_api::{Kind, NamespacedName, Object, Uid};

use crate::controllers::manager::workloads::store::WorkloadStore;
use crate::store::SandboxApi;

/// Removes the fields that the store assigns, and updates the references between the objects.
pub(super) fn assign(api: &SandboxApi, workloads: &WorkloadStore, loaded: &mut Loaded) {
    let used = LazyCell::new(|| {
        let objects = api.objects().iter().map(|object| object.metadata().uid.clone());
        objects.chain(workloads.iter().map(|it| it.workload.metadata.uid.clone())).collect::<BTreeSet<Uid>>()
    });
    let is_copy = |metadata: &ObjectMeta| !metadata.uid.is_empty() && used.contains(&metadata.uid);

    let mut renewed = BTreeMap::new();
    for object in &mut loaded.objects {
        let key = object.key();
        let is_new = api.objects().get(object.kind(), &key).is_none();
        if !is_new || object.kind() != Kind::Pod && !is_copy(object.metadata()) {
            continue;
        }

        let old = reset(object.metadata_mut());
        if old.is_empty() {
            continue;
        }
        renewed.insert((key.clone(), old), api.next_uid(object.kind(), &key));
        if let Object::Pod(pod) = object
            && !pod.is_assigned()
        {
            Arc::make_mut(pod).status = PodStatus::default().into();
        }
    }

    for object in &mut loaded.controller_objects {
        if let ControllerObject::Workload(workload) = object
            && workloads.get(&(workload.kind(), workload.key())).is_none()
            && is_copy(&workload.metadata)
        {
            reset(&mut workload.metadata);
            workload.status = WorkloadStatus::default();
        }
    }

    if !renewed.is_empty() {
        loaded.objects.iter_mut().for_each(|object| update_references(object, &renewed));
    }
}

/// Removes what only an API server sets, and returns the UID.
pub(super) fn reset(metadata: &mut ObjectMeta) -> Uid {
    metadata.resource_version.clear();
    metadata.creation_timestamp = None;
    std::mem::take(&mut metadata.uid)
}

/// `renewed` has the new UID for the key and the old UID of an object.
fn update_references(object: &mut Object, renewed: &BTreeMap<(NamespacedName, Uid), Uid>) {
    let namespace = object.metadata().namespace.clone();
    let new_uid = |name: &str, uid: &str| renewed.get(&(NamespacedName::new(&*namespace, name), uid.into()));

    for owner in object.metadata_mut().owner_references.iter_mut() {
        if let Some(uid) = new_uid(&owner.name, &owner.uid) {
            owner.uid = uid.to_string();
        }
    }

    let Object::ResourceClaim(claim) = object else { return };
    for consumer in &mut Arc::make_mut(claim).status.reserved_for {
        if let Some(uid) = new_uid(&consumer.name, &consumer.uid) {
            consumer.uid = uid.clone();
        }
    }
}
