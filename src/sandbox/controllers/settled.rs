//! The objects that a real cluster's controllers have already processed.
//!
//! A dump may lack the objects that such an object refers to, and a claim that a cluster has left unbound is often
//! the answer that the user is looking for. The volume and device controllers therefore ignore these objects until
//! something changes them: the scheduler, an edit, or a new object that they were waiting for.

use schedscope_api::{Kind, NamespacedName, Object, SharedSet, is_generated_uid};
use schedscope_scheduler::plugins::volume_binding::BIND_COMPLETED;

/// A set of volumes, claims and pods with claims.
#[derive(Clone, Debug, Default)]
pub(crate) struct SettledObjects(SharedSet<(Kind, NamespacedName)>);

impl SettledObjects {
    /// Selects the objects that come from a cluster. Those without a UID must not have been admitted yet.
    pub(super) fn new(objects: &[Object]) -> Self {
        let settled = objects.iter().filter(|object| is_settled(object));
        Self(settled.map(|object| (object.kind(), object.key())).collect())
    }

    pub(super) fn contains(&self, kind: Kind, key: &NamespacedName) -> bool {
        self.0.contains(&(kind, key.clone()))
    }

    /// Lets the controllers reconcile an object from now on.
    pub(super) fn release(&mut self, kind: Kind, key: &NamespacedName) {
        self.0.remove(&(kind, key.clone()));
    }
}

fn is_settled(object: &Object) -> bool {
    let has_status = match object {
        Object::PersistentVolume(volume) => !volume.status.phase.is_empty(),
        // For the scheduler, only the annotation completes a binding. A handwritten bound claim usually lacks it.
        Object::PersistentVolumeClaim(claim) => {
            claim.metadata.annotations.contains_key(BIND_COMPLETED)
                || !matches!(claim.status.phase.as_str(), "" | "Bound")
        }
        Object::ResourceClaim(claim) => claim.status.allocation.is_some(),
        Object::Pod(pod) if !pod.spec.resource_claims.is_empty() || !pod.spec.volumes.is_empty() => {
            !pod.status.conditions.is_empty()
                || !pod.status.resource_claim_statuses.is_empty()
                || (pod.is_assigned() && !pod.status.phase.is_empty())
        }
        _ => return false,
    };

    let metadata = object.metadata();
    !is_generated_uid(&metadata.uid) && (has_status || metadata.creation_timestamp.is_some())
}
