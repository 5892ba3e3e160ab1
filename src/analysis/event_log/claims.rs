//! Reconstructs claims and volumes as they were before their pod was scheduled. A `WaitForFirstConsumer` volume is
//! bound as a result of the node selection, so it must not appear to have constrained it.

use std::collections::BTreeMap;
use std::sync::Arc;

use schedscope_api::objects::{PersistentVolume, PersistentVolumeClaim};
use schedscope_api::{Duration, NamespacedName, Object, ObjectStore, Str, Time};
use schedscope_scheduler::plugins::volume_binding::{BIND_COMPLETED, BOUND_BY_CONTROLLER, SELECTED_NODE};

use super::life::{PodLife, Versions};
use super::lives::MAX_SKEW;

/// Returns the versions of each claim that waited for its first consumer after `start`, and those of its volume.
pub(super) fn versions(objects: &ObjectStore, lives: &[PodLife], start: Time) -> Vec<Versions> {
    let mut first_uses: BTreeMap<NamespacedName, Time> = BTreeMap::new();
    for (pod, bound) in lives.iter().filter_map(|life| life.pod.as_ref().zip(life.bound)) {
        for name in pod.claim_names() {
            let first = first_uses.entry(NamespacedName::new(pod.metadata.namespace.clone(), name));
            first.and_modify(|first| *first = bound.min(*first)).or_insert(bound);
        }
    }

    let mut all = Vec::new();
    for (key, bound) in first_uses {
        let Some(claim) = objects.persistent_volume_claims.get(&key) else { continue };
        let volume = objects.persistent_volumes.get(&NamespacedName::cluster(claim.spec.volume_name.clone()));
        let Some(volume) = volume.filter(|volume| has_waited(claim, volume, objects, start)) else {
            continue;
        };

        let is_provisioned = volume.metadata.creation_timestamp >= claim.metadata.creation_timestamp;
        let before = (!is_provisioned).then(|| available(volume));
        let after = bound.saturating_add(Duration::from_nanos(1));
        all.push(vec![(Time::ZERO, before), (after, Some(Object::PersistentVolume(Arc::clone(volume))))]);
        all.push(vec![
            (Time::ZERO, Some(unbound(claim))),
            (after, Some(Object::PersistentVolumeClaim(Arc::clone(claim)))),
        ]);
    }
    all
}

/// Returns whether a `WaitForFirstConsumer` claim was bound for a pod after `start`. This is inferred from the creation
/// times: after an earlier binding, both the claim and its volume would be older than `start`.
fn has_waited(
    claim: &PersistentVolumeClaim,
    volume: &PersistentVolume,
    objects: &ObjectStore,
    start: Time,
) -> bool {
    let class = objects.storage_classes.get(&NamespacedName::cluster(claim.class()));
    let waits =
        class.is_some_and(|class| class.volume_binding_mode.as_deref() == Some("WaitForFirstConsumer"));

    let annotations = &claim.metadata.annotations;
    let was_selected =
        annotations.contains_key(BOUND_BY_CONTROLLER) || annotations.contains_key(SELECTED_NODE);
    let created = claim.metadata.creation_timestamp.max(volume.metadata.creation_timestamp);
    waits && was_selected && created.is_some_and(|created| created.saturating_add(MAX_SKEW) >= start)
}

fn unbound(claim: &PersistentVolumeClaim) -> Object {
    let mut claim = claim.clone();
    claim.spec.volume_name = Str::default();
    "Pending".clone_into(&mut claim.status.phase);

    for annotation in [BIND_COMPLETED, BOUND_BY_CONTROLLER, SELECTED_NODE] {
        claim.metadata.annotations.remove(annotation);
    }
    Object::PersistentVolumeClaim(Arc::new(claim))
}

fn available(volume: &PersistentVolume) -> Object {
    let mut volume = volume.clone();
    volume.spec.claim_ref = None;
    "Available".clone_into(&mut volume.status.phase);
    Object::PersistentVolume(Arc::new(volume))
}
