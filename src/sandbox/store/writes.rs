//! Executes plugin writes to claims, volumes and pod status with API server semantics.
//!
//! A resourceVersion or UID in the written object is a precondition. Only objects that the scheduler created
//! are deleted here, so no deletion is graceful; finalizers are honored.

use schedscope_api::objects::{PersistentVolume, PersistentVolumeClaim, Pod, ResourceClaim};
use schedscope_api::{Object, Time};
use schedscope_scheduler::framework::{ApiWrite, WriteVerb};

use super::api::{SandboxApi, keep_identity};
use super::error::{ApiError, check_preconditions, resource_name};

/// Executes a plugin's write. Returns the object's current state, or its last state if it was deleted.
///
/// # Errors
/// Returns an error if the object does not exist or already exists, or if a precondition fails.
pub fn execute(api: &mut SandboxApi, write: &ApiWrite, now: Time) -> Result<Object, ApiError> {
    let kind = write.object.kind();
    let key = write.object.key();
    if write.verb == WriteVerb::Create {
        let mut object = write.object.clone();
        if object.metadata().name.ends_with('-') {
            // An API server appends five random characters to a prefix; a unique number works as well.
            let name = format!("{}{}", object.metadata().name, api.next_version());
            object.metadata_mut().name = name.into();
        }
        let key = object.key();
        api.create(object, now)?;
        return api.get(kind, &key);
    }

    let old = api.get(kind, &key)?;
    let stored = old.metadata();
    let written = write.object.metadata();
    let is_update = matches!(write.verb, WriteVerb::Update | WriteVerb::UpdateStatus);
    let version = if is_update { written.resource_version.as_str() } else { "" };
    let uids = [&*stored.uid, &*written.uid];
    check_preconditions(resource_name(kind), &key.name, uids, [&stored.resource_version, version])?;

    if write.verb == WriteVerb::Delete {
        api.delete_object(kind, &key, now)?;
        return Ok(old);
    }
    let new = merged(&old, write);
    api.store(new.clone());
    Ok(api.objects().get(kind, &key).unwrap_or(new))
}

/// Returns the object to store: an update keeps the old status, and a status update keeps everything else.
fn merged(old: &Object, write: &ApiWrite) -> Object {
    let is_status = matches!(write.verb, WriteVerb::UpdateStatus | WriteVerb::PatchStatus);
    let mut new = match (old, &write.object) {
        (Object::Pod(old), Object::Pod(new)) if is_status => {
            // Plugins write only a pod's device-related status; other fields may have changed concurrently.
            let mut pod = Pod::clone(old);
            pod.status.extended_resource_claim_status.clone_from(&new.status.extended_resource_claim_status);
            pod.status
                .node_allocatable_resource_claim_statuses
                .clone_from(&new.status.node_allocatable_resource_claim_statuses);
            pod.into()
        }
        (Object::ResourceClaim(old), Object::ResourceClaim(removed))
            if write.verb == WriteVerb::RemoveReservation =>
        {
            let mut claim = ResourceClaim::clone(old);
            claim.status.reserved_for.retain(|it| !removed.status.reserved_for.contains(it));
            claim.into()
        }
        (Object::ResourceClaim(old), Object::ResourceClaim(new)) => {
            let (rest, status) = if is_status { (old, new) } else { (new, old) };
            let mut status = status.status.clone();
            if let Some(allocation) = &mut status.allocation {
                // API servers store timestamps in whole seconds.
                allocation.allocation_timestamp =
                    allocation.allocation_timestamp.map(Time::truncate_to_second);
            }
            ResourceClaim { status, ..ResourceClaim::clone(rest) }.into()
        }
        (Object::PersistentVolumeClaim(old), Object::PersistentVolumeClaim(new)) => {
            let (rest, status) = if is_status { (old, new) } else { (new, old) };
            PersistentVolumeClaim { status: status.status.clone(), ..PersistentVolumeClaim::clone(rest) }
                .into()
        }
        (Object::PersistentVolume(old), Object::PersistentVolume(new)) => {
            let (rest, status) = if is_status { (old, new) } else { (new, old) };
            PersistentVolume { status: status.status.clone(), ..PersistentVolume::clone(rest) }.into()
        }
        (_, new) => new.clone(),
    };

    keep_identity(old, &mut new);
    new
}
