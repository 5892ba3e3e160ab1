//! Deallocates ResourceClaims once the pods that reserved them are gone.
//!
//! Follows `syncClaim` in `pkg/controller/resourceclaim/controller.go`. Reservations for consumers other than
//! pods are kept.

use schedscope_api::objects::{Pod, ResourceClaim};
use schedscope_api::watch::WatchEvent;
use schedscope_api::{Kind, NamespacedName, Object, Str};

use super::context::{Controller, ControllerContext, Item};
use super::event_log::EventMessage;

const NAME: &str = "resourceclaim";
/// Finalizer that protects an allocated claim from deletion.
const FINALIZER: &str = "resource.kubernetes.io/delete-protection";

#[derive(Clone, Debug)]
pub(super) struct ResourceClaimController;

impl Controller for ResourceClaimController {
    fn observe(&mut self, cx: &mut ControllerContext<'_>, event: &WatchEvent) {
        match (event.object(), matches!(event, WatchEvent::Deleted(_))) {
            (Object::ResourceClaim(claim), is_deleted) => {
                let key = claim.metadata.key();
                if !matches!(event, WatchEvent::Added(_)) {
                    cx.settled.release(Kind::ResourceClaim, &key);
                }
                if !is_deleted && !cx.settled.contains(Kind::ResourceClaim, &key) {
                    cx.queue.insert(Item::ResourceClaim(key));
                }
            }
            (Object::Pod(pod), true) => cx.queue.extend(claims_of(pod).map(Item::ResourceClaim)),
            _ => {}
        }
    }

    fn reconcile(&mut self, cx: &mut ControllerContext<'_>, item: &Item) {
        if let Item::ResourceClaim(key) = item {
            sync_claim(cx, key);
        }
    }
}

/// Returns the ResourceClaims that a pod uses.
pub(super) fn claims_of(pod: &Pod) -> impl Iterator<Item = NamespacedName> {
    let statuses = pod.status.resource_claim_statuses.iter();
    let generated = statuses.filter_map(|status| status.resource_claim_name.as_deref());
    let named = pod.spec.resource_claims.iter().filter_map(|claim| claim.resource_claim_name.as_deref());
    let extended = pod.status.extended_resource_claim_status.as_ref();
    let extended = extended.map(|status| &*status.resource_claim_name);
    let namespace = pod.metadata.namespace.clone();
    named.chain(generated).chain(extended).map(move |name| NamespacedName::new(namespace.clone(), name))
}

/// Removes the reservations of deleted pods, and deallocates the claim when none remain.
fn sync_claim(cx: &mut ControllerContext<'_>, key: &NamespacedName) {
    let Some(old) = cx.api.objects().resource_claims.get(key) else { return };
    let mut claim = ResourceClaim::clone(old);

    let pods = &cx.api.objects().pods;
    let exists = |name: &Str, uid: &Str| {
        let pod = pods.get(&NamespacedName::new(key.namespace.clone(), name.clone()));
        pod.is_some_and(|pod| pod.uid() == uid)
    };
    claim.status.reserved_for.retain(|consumer| {
        !consumer.api_group.is_empty()
            || *consumer.resource != *"pods"
            || exists(&consumer.name, &consumer.uid)
    });

    let n_removed = old.status.reserved_for.len() - claim.status.reserved_for.len();
    let is_unused = claim.status.reserved_for.is_empty();
    let is_protected = claim.metadata.finalizers.iter().any(|finalizer| **finalizer == *FINALIZER);
    let is_deleting = claim.metadata.deletion_timestamp.is_some();
    if n_removed == 0 && !(is_deleting && is_unused && is_protected) {
        return;
    }

    let was_allocated = claim.status.allocation.is_some();
    if is_unused && is_protected {
        claim.status.allocation = None;
        claim.metadata.finalizers.retain(|finalizer| **finalizer != *FINALIZER);
    }
    let is_deallocated = was_allocated && claim.status.allocation.is_none();
    cx.api.store(claim.into());

    let event = match (is_deallocated, is_deleting && is_unused) {
        (true, _) => EventMessage::progress(
            "Deallocated",
            "is deallocated: the pods it was reserved for no longer exist",
        ),
        (false, true) => EventMessage::progress("Deleted", "is deleted: it is not in use"),
        (false, false) => EventMessage::progress("Unreserved", "is no longer reserved for deleted pods"),
    };
    cx.log_event(NAME, "ResourceClaim", key, event);
}
