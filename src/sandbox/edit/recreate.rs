//! Replaces a pod whose immutable fields have changed, like `kubectl replace --force`.
//!
//! An API server rejects such an update, so no queueing hint requeues a pod for it.

use schedscope_api::objects::Pod;
use schedscope_api::{Kind, Object, Time};

use crate::controllers::pod_replacement::recreated_pod;
use crate::declared_spec::unmerge_label_keys;
use crate::store::requests::is_valid_pod_update;
use crate::store::{ApiError, Applied, SandboxApi};

/// Creates or updates an object. A Pending pod is recreated if the update changes an immutable field.
pub(super) fn apply(api: &mut SandboxApi, object: Object, now: Time) -> Result<Applied, ApiError> {
    let kind = object.kind();
    let key = object.key();
    let old = api.objects().get(kind, &key);
    // The update adds the defaults, without which the two versions are not comparable.
    let applied = api.apply(object, now)?;
    match (old, api.objects().get(kind, &key)) {
        (Some(Object::Pod(old)), Some(Object::Pod(new)))
            if !new.is_assigned() && old.spec != new.spec && !is_valid_pod_update(&old, &new) =>
        {
            pod(api, &new, now)
        }
        _ => Ok(applied),
    }
}

/// Deletes a pod without a grace period and creates `new` in its place. The pod stays deleted on error.
pub(super) fn pod(api: &mut SandboxApi, new: &Pod, now: Time) -> Result<Applied, ApiError> {
    let mut pod = recreated_pod(new, new.metadata.name.clone());
    pod.spec.node_name = new.spec.node_name.clone();
    // Admission merges the keys again, with the new labels.
    unmerge_label_keys(&mut pod.spec);
    api.remove(Kind::Pod, &pod.key());
    api.create(pod.into(), now)?;
    Ok(Applied::Replaced)
}
