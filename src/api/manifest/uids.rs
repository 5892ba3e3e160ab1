//! Repairs an input in which different objects have the same UID, as after anonymization.

use std::collections::BTreeSet;
use std::sync::Arc;

use rustc_hash::FxHashSet;

use super::loaded::Loaded;
use crate::objects::ObjectMeta;
use crate::workloads::ControllerObject;
use crate::{Object, Uid};

/// Replaces each UID that several objects share, and the references to it, with one made from the object's name.
pub(super) fn make_unique(loaded: &mut Loaded) {
    // A ReplicaSet is in both lists, so each list is searched by itself.
    let mut shared = repeated(loaded.objects.iter().map(Object::metadata));
    shared.extend(repeated(loaded.controller_objects.iter().map(ControllerObject::metadata)));
    if shared.is_empty() {
        return;
    }

    for object in &mut loaded.objects {
        let kind = object.kind();
        replace(object.metadata_mut(), kind.as_str(), &shared);
        if let Object::PersistentVolume(volume) = object
            && let Some(claim) = &mut Arc::make_mut(volume).spec.claim_ref
            && shared.contains(&*claim.uid)
        {
            claim.uid = derived("PersistentVolumeClaim", &claim.namespace, &claim.name).as_str().into();
        }
    }

    for object in &mut loaded.controller_objects {
        let type_name = object.type_name();
        replace(object.metadata_mut(), type_name.rsplit('/').next().unwrap_or_default(), &shared);
    }

    // Without a UID, these belong to the object with their name.
    let inventory = &mut loaded.inventory;
    let pods = inventory.pending_pods.values_mut().map(|pod| &mut pod.uid);
    let attempts = inventory.scheduling_events.values_mut().map(|event| &mut event.pod_uid);
    let failures = inventory.failure_events.values_mut().flatten().map(|event| &mut event.uid);
    let columns = inventory.pod_columns.values_mut().map(|pod| &mut pod.uid);
    for uid in pods.chain(columns).chain(attempts).chain(failures).chain(inventory.reported.uids_mut()) {
        if shared.contains(&**uid) {
            *uid = "".into();
        }
    }
}

fn repeated<'a>(objects: impl Iterator<Item = &'a ObjectMeta>) -> BTreeSet<Uid> {
    let mut seen: FxHashSet<&str> = FxHashSet::default();
    let mut repeated = BTreeSet::new();
    for metadata in objects {
        if !metadata.uid.is_empty() && !seen.insert(&metadata.uid) {
            repeated.insert(metadata.uid.clone());
        }
    }
    repeated
}

fn replace(metadata: &mut ObjectMeta, kind: &str, shared: &BTreeSet<Uid>) {
    if shared.contains(&*metadata.uid) {
        metadata.uid = derived(kind, &metadata.namespace, &metadata.name).into();
    }
    let mut owners = metadata.owner_references.to_vec();
    for owner in &mut owners {
        if shared.contains(owner.uid.as_str()) {
            let namespace = if owner.kind == "Node" { "" } else { &*metadata.namespace };
            owner.uid = derived(&owner.kind, namespace, &owner.name);
        }
    }
    metadata.owner_references = owners.into();
}

fn derived(kind: &str, namespace: &str, name: &str) -> String {
    format!("{kind}.{namespace}.{name}")
}
