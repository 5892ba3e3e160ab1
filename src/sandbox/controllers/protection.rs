//! Blocks the deletion of a PersistentVolumeClaim while bound pods use it.
//!
//! Follows `pkg/controller/volume/pvcprotection`.

use schedscope_api::objects::{PersistentVolumeClaim, Pod};
use schedscope_api::watch::WatchEvent;
use schedscope_api::{Kind, NamespacedName, Object};
use schedscope_scheduler::plugins::helper::ephemeral;
use schedscope_scheduler::plugins::helper::volumes::{EPHEMERAL, has, name as volume_name};

use super::context::{Controller, ControllerContext, Item};
use super::event_log::EventMessage;
use crate::store::admission::CLAIM_PROTECTION;

const NAME: &str = "pvc-protection-controller";

#[derive(Clone, Debug)]
pub(super) struct ProtectionController;

impl Controller for ProtectionController {
    fn observe(&mut self, cx: &mut ControllerContext<'_>, event: &WatchEvent) {
        if let WatchEvent::Deleted(Object::Pod(pod)) = event {
            for key in claims_of(pod) {
                let claim = cx.api.objects().persistent_volume_claims.get(&key);
                if claim.is_some_and(|claim| claim.metadata.deletion_timestamp.is_some()) {
                    cx.settled.release(Kind::PersistentVolumeClaim, &key);
                }
                cx.queue.insert(Item::VolumeClaim(key));
            }
        }
    }

    fn reconcile(&mut self, cx: &mut ControllerContext<'_>, item: &Item) {
        if let Item::VolumeClaim(key) = item
            && !cx.settled.contains(Kind::PersistentVolumeClaim, key)
        {
            sync_claim(cx, key);
        }
    }
}

/// Returns the claims that a pod's volumes refer to, including ephemeral ones.
fn claims_of(pod: &Pod) -> impl Iterator<Item = NamespacedName> {
    let namespace = &pod.metadata.namespace;
    let generated = pod.spec.volumes.iter().filter(|volume| has(volume, EPHEMERAL));
    let generated = generated.map(|volume| ephemeral::claim_name(pod, volume_name(volume)));
    let named = pod.claim_names().map(str::to_owned);
    named.chain(generated).map(|name| NamespacedName::new(namespace.clone(), name))
}

/// Removes the protection finalizer from a terminating claim once no bound pod uses it.
fn sync_claim(cx: &mut ControllerContext<'_>, key: &NamespacedName) {
    let Some(claim) = cx.api.objects().persistent_volume_claims.get(key) else { return };
    let is_protected = claim.metadata.finalizers.iter().any(|finalizer| **finalizer == *CLAIM_PROTECTION);
    if claim.metadata.deletion_timestamp.is_none() || !is_protected {
        return;
    }

    let user = cx.api.objects().pods_in(&key.namespace).find(|pod| pod.is_assigned() && uses(pod, claim));
    let user = user.map(|pod| pod.metadata.name.clone());
    let mut claim = PersistentVolumeClaim::clone(claim);
    if let Some(user) = user {
        let note = format!("is being deleted, and stays as long as pod {user} uses it");
        cx.log_event(NAME, "PersistentVolumeClaim", key, EventMessage::normal("Terminating", note));
        return;
    }

    claim.metadata.finalizers.retain(|finalizer| **finalizer != *CLAIM_PROTECTION);
    cx.api.store(claim.into());
    let event = EventMessage::progress("Deleted", "is deleted: no pod on a node uses it");
    cx.log_event(NAME, "PersistentVolumeClaim", key, event);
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
