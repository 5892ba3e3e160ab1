//! Gives a new UID to a pod whose manifest repeats one, as the output of `kubectl get` does when it is applied after a
//! deletion, or under another name. The scheduler identifies a pod by its UID.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::{NamespacedName, Object, Uid};

use crate::store::SandboxApi;

/// Replaces the used UIDs of new pods, also in the references of the other objects.
pub(super) fn renew(api: &SandboxApi, objects: &mut [Object]) {
    let stored = &api.objects().pods;
    let mut used: Option<BTreeSet<Uid>> = None;
    let mut renewed = BTreeMap::new();

    for object in objects.iter_mut() {
        let Object::Pod(pod) = object else { continue };
        if pod.uid().is_empty() || stored.get(&pod.key()).is_some() {
            continue;
        }

        let used = used.get_or_insert_with(|| stored.values().map(|pod| pod.uid().clone()).collect());
        let is_copy = !used.insert(pod.uid().clone());
        if let Some(uid) = api.renewed_pod_uid(&pod.key(), is_copy) {
            renewed.insert((pod.key(), pod.uid().clone()), uid.clone());
            Arc::make_mut(pod).metadata.uid = uid;
        }
    }

    if !renewed.is_empty() {
        objects.iter_mut().for_each(|object| update_references(object, &renewed));
    }
}

/// `renewed` has the new UID for the key and the old UID of a pod.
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
