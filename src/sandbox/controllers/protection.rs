//! Blocks the deletion of a PersistentVolumeClaim while bound pods use it.
//!
//! Follows `pkg/controller/volume/pvcprotection`.

use schedscope_api::objects::{PersistentVolumeClaim, Pod};
use schedscope_api::{Kind, NamespacedName};
use schedscope_scheduler::plugins::helper::ephemeral;
use schedscope_scheduler::plugins::helper::volumes::{EPHEMERAL, has};

use super::Cx;
use super::event_log::EventMessage;
use super::pod_claims::volume_name;
use crate::store::admission::CLAIM_PROTECTION;

const NAME: &str = "pvc-protection-controller";

/// Returns the claims that a pod's volumes refer to, including ephemeral ones.
pub(super) fn claims_of(pod: &Pod) -> impl Iterator<Item = NamespacedName> {
    let namespace = &pod.metadata.namespace;
    let own = pod.spec.volumes.iter().filter(|volume| has(volume, EPHEMERAL));
    let own = own.map(|volume| ephemeral::claim_name(pod, volume_name(volume)));
    let named = pod.claim_names().map(str::to_owned);
    named.chain(own).map(|name| NamespacedName::new(namespace.clone(), name))
}

/// Removes the protection finalizer from a terminating claim once no bound pod uses it.
pub(super) fn sync_claim(cx: &mut Cx<'_>, key: &NamespacedName) {
    let Some(claim) = cx.api.objects().persistent_volume_claims.get(key) else { return };
    let is_protected = claim.metadata.finalizers.iter().any(|finalizer| **finalizer == *CLAIM_PROTECTION);
    if claim.metadata.deletion_timestamp.is_none() || !is_protected {
        return;
    }
    let user = cx
        .api
        .objects()
        .pods_in(&key.namespace)
        .find(|pod| pod.is_assigned() && uses(pod, claim))
        .map(|pod| pod.metadata.name.clone());
    let mut claim = PersistentVolumeClaim::clone(claim);
    if let Some(user) = user {
        let note = format!("is being deleted, and stays as long as pod {user} uses it");
        cx.log_event(NAME, Kind::PersistentVolumeClaim, key, EventMessage::begun("Terminating", note));
        return;
    }
    claim.metadata.finalizers.retain(|finalizer| **finalizer != *CLAIM_PROTECTION);
    cx.api.store(claim.into());
    let said = EventMessage::done("Deleted", "is deleted: no pod on a node uses it");
    cx.log_event(NAME, Kind::PersistentVolumeClaim, key, said);
}

fn uses(pod: &Pod, claim: &PersistentVolumeClaim) -> bool {
    let name = &*claim.metadata.name;
    pod.claim_names().any(|used| used == name)
        || pod.spec.volumes.iter().any(|volume| {
            has(volume, EPHEMERAL)
                && ephemeral::claim_name(pod, volume_name(volume)) == name
                && ephemeral::check_is_for_pod(pod, claim).is_ok()
        })
}
