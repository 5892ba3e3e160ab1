//! Applies a [`Patch`] to a sandbox.

use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use schedscope_api::objects::{PersistentVolumeClaim, Pod};
use schedscope_api::workloads::{Workload, WorkloadSpec, WorkloadStatus};
use schedscope_api::{Kind, Object, Time};

use super::identity;
use super::outcome::{EditError, EditOutcome};
use super::patch::{Patch, PatchMode, PatchTarget};
use crate::controllers::Controllers;
use crate::controllers::manager::workloads;
use crate::controllers::pod_replacement::recreated_pod;
use crate::declared_spec::declared_spec;
use crate::store::requests::patch::patched;
use crate::store::{ApiError, SandboxApi};
use crate::workloads::WorkloadRef;

pub(super) fn apply(
    controllers: &mut Controllers,
    api: &mut SandboxApi,
    patch: &Patch,
    now: Time,
) -> Result<EditOutcome, EditError> {
    let not_found = || ApiError::NotFound {
        resource: format!("{}s", patch.target.as_str().to_lowercase()),
        name: patch.key.name.clone(),
    };
    let is_update = patch.mode == PatchMode::Update;

    match patch.target {
        PatchTarget::Workload(kind) => {
            let key = (kind, patch.key.clone());
            let old = controllers.workloads().get(&key).cloned().ok_or_else(not_found)?;
            let mut new = patched_workload(WorkloadRef::from(&old), patch)?;
            let cx = &mut controllers.workload_context(api, now)?;
            if patch.mode == PatchMode::Recreate {
                identity::reset(&mut new.metadata);
                new.status = WorkloadStatus::default();
                workloads::remove(cx, &key);
            } else if is_update {
                workloads::updates::validate(cx.workloads, &new)?;
            }
            workloads::updates::patch(cx, new);
        }
        PatchTarget::Pod => {
            let old = api.objects().pods.get(&patch.key).ok_or_else(not_found)?;
            let new: Pod = decode(patch, &json!(**old))?;
            let new = if is_update { new } else { recreated_pod(&new, patch.key.name.clone()) };
            store(api, Kind::Pod, new.into(), patch, now)?;
        }
        PatchTarget::Claim => {
            let old = api.objects().persistent_volume_claims.get(&patch.key).ok_or_else(not_found)?;
            let mut new: PersistentVolumeClaim = decode(patch, &json!(**old))?;
            if !is_update {
                identity::reset(&mut new.metadata);
            }
            let annotations = new.metadata.annotations.clone();
            store(api, Kind::PersistentVolumeClaim, new.into(), patch, now)?;

            // An update keeps the annotations that the new object lacks, but a patch can remove them.
            let stored = api.objects().persistent_volume_claims.get(&patch.key);
            if let Some(stored) = stored.filter(|it| is_update && it.metadata.annotations != annotations) {
                let mut claim = PersistentVolumeClaim::clone(stored);
                claim.metadata.annotations = annotations;
                api.write(claim.into());
            }
        }
    }

    let operation = if is_update { "patched" } else { "replaced" };
    Ok(EditOutcome::Updated(patch.target.as_str(), patch.key.name.clone(), operation))
}

fn store(api: &mut SandboxApi, kind: Kind, object: Object, patch: &Patch, now: Time) -> Result<(), ApiError> {
    // A failed edit must leave the old object in place.
    let mut changed = api.clone();
    if patch.mode != PatchMode::Update {
        changed.remove(kind, &patch.key);
    }
    changed.apply(object, now)?;
    *api = changed;
    Ok(())
}

fn decode<T: DeserializeOwned>(patch: &Patch, old: &Value) -> Result<T, EditError> {
    let invalid = |error: &dyn std::error::Error| EditError::InvalidPatch(error.to_string());
    let new = patched(old, patch.kind, &patch.document).map_err(|error| invalid(&error))?;
    T::deserialize(&new).map_err(|error| invalid(&error))
}

fn patched_workload(old: WorkloadRef<'_>, patch: &Patch) -> Result<Workload, EditError> {
    fn spec<S: serde::Serialize + DeserializeOwned>(spec: &mut S, patch: &Patch) -> Result<(), EditError> {
        #[derive(serde::Deserialize)]
        struct Document<S> {
            spec: S,
        }
        *spec = decode::<Document<S>>(patch, &json!({"spec": spec}))?.spec;
        Ok(())
    }

    let mut new = old.workload.clone();
    new.template_mut().spec = declared_spec(old);
    let declared = json!(new.template());
    match &mut new.spec {
        WorkloadSpec::CronJob(it) => spec(it, patch)?,
        WorkloadSpec::Job(it) => spec(it, patch)?,
        WorkloadSpec::Deployment(it) => spec(it, patch)?,
        WorkloadSpec::ReplicaSet(it) => spec(it, patch)?,
        WorkloadSpec::StatefulSet(it) => spec(it, patch)?,
        WorkloadSpec::DaemonSet(it) => spec(it, patch)?,
    }

    // Only a patch of the template starts a new revision.
    if json!(new.template()) == declared {
        new.template_mut().clone_from(old.workload.template());
    }
    Ok(new)
}
