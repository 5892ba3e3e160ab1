//! Replaces a pod, a workload or a node with its edited [`EditableManifest`](super::EditableManifest).
//!
//! Validation is strict, as in `kubectl edit`. Unlike there, a change to an immutable field of a pod or to the
//! template of a Job recreates the object.

use schedscope_api::manifest::{Loaded, ManifestError, ManifestErrors};
use schedscope_api::objects::{Node, ObjectMeta, Pod};
use schedscope_api::workloads::{ControllerObject, Workload, WorkloadKind};
use schedscope_api::{NamespacedName, Object, Time};

use super::editable::{
    LAST_APPLIED, Original, editable_node, editable_pod, editable_workload, has_immutable_template,
};
use super::outcome::{EditError, EditOutcome};
use super::recreate;
use super::target::EditTarget;
use crate::controllers::Controllers;
use crate::controllers::manager::workloads;
use crate::store::admission::default_pod;
use crate::store::requests::is_valid_pod_update;
use crate::store::{ApiError, Applied, SandboxApi};
use crate::workloads::{WorkloadRef, Workloads};

/// The name of the edited text in messages.
pub(super) const SOURCE: &str = "the edited file";

/// Replaces the target with the only object in `loaded`.
pub(super) fn apply(
    controllers: &mut Controllers,
    api: &mut SandboxApi,
    target: &EditTarget,
    loaded: &Loaded,
    now: Time,
) -> Result<EditOutcome, EditError> {
    // A failed edit must leave the old object in place.
    let mut new_controllers = controllers.clone();
    let mut new_api = api.clone();
    let workloads = Workloads::new(controllers.workloads(), api);
    let original = Original::find(target, api, workloads)?;
    if loaded.report.documents != 1 {
        return Err(EditError::IdentityChanged(target.clone()));
    }

    let outcome = match (original, loaded.objects.as_slice(), loaded.controller_objects.as_slice()) {
        (Some(Original::Pod(old)), [Object::Pod(new)], []) if new.key() == old.key() => {
            replace_pod(&mut new_api, old, Pod::clone(new), now)?
        }
        (Some(Original::Node(old)), [Object::Node(new)], []) if new.name() == old.name() => {
            replace_node(&mut new_api, old, Node::clone(new), now)?
        }
        // A ReplicaSet or StatefulSet is also decoded as an object that the scheduler reads.
        (
            Some(Original::Workload(old)),
            [] | [Object::ReplicaSet(_) | Object::StatefulSet(_)],
            [ControllerObject::Workload(new)],
        ) if (new.kind(), new.key()) == (old.workload.kind(), old.workload.key()) => {
            let pods = workloads.pods(old.workload);
            let pending = pods.iter().filter(|pod| !pod.is_assigned()).map(|pod| pod.key()).collect();
            replace_workload(&mut new_controllers, &mut new_api, old, Workload::clone(new), pending, now)?
        }
        _ => return Err(EditError::IdentityChanged(target.clone())),
    };

    *controllers = new_controllers;
    *api = new_api;
    Ok(outcome)
}

/// Rejects the errors that the user has added. The text that was opened can have others, if a dump has reduced the object.
pub(super) fn check_new_errors(opened: &Loaded, edited: &Loaded) -> Result<(), ManifestErrors> {
    let errors = |loaded: &Loaded| -> Vec<ManifestError> {
        loaded.inventory.invalid_objects.values().flat_map(|it| it.errors.clone()).collect()
    };
    let known = errors(opened);
    let is_new =
        |new: &ManifestError| !known.iter().any(|old| old.path == new.path && old.reason == new.reason);

    let added: ManifestErrors = errors(edited).into_iter().filter(is_new).collect();
    [added, edited.controller_object_errors.clone()].into_iter().find(|it| it.total > 0).map_or(Ok(()), Err)
}

/// Adds the metadata that the edited text omits.
fn complete_metadata(new: &mut ObjectMeta, old: &ObjectMeta) {
    let ObjectMeta { labels, mut annotations, owner_references, finalizers, .. } = std::mem::take(new);
    if let Some(value) = old.annotations.get(LAST_APPLIED) {
        annotations.insert(LAST_APPLIED.into(), value.clone());
    }
    *new = ObjectMeta { labels, annotations, ..old.clone() };
    if !owner_references.is_empty() {
        new.owner_references = owner_references;
    }
    if !finalizers.is_empty() {
        new.finalizers = finalizers;
    }
}

fn replace_pod(api: &mut SandboxApi, old: &Pod, mut new: Pod, now: Time) -> Result<EditOutcome, EditError> {
    let name = old.metadata.name.clone();
    let shown = editable_pod(old);
    if new == shown {
        return Ok(EditOutcome::Unchanged);
    }

    complete_metadata(&mut new.metadata, &old.metadata);
    // Admission derived these values from the previous class.
    if new.spec.priority_class_name != old.spec.priority_class_name {
        new.spec.priority.take_if(|priority| Some(*priority) == old.spec.priority);
        new.spec.preemption_policy.take_if(|policy| Some(&*policy) == old.spec.preemption_policy.as_ref());
    }

    let is_spec_unchanged = new.spec == shown.spec;
    default_pod(&mut new);
    let applied = if is_spec_unchanged || is_valid_pod_update(&shown, &new) {
        api.apply(new.into(), now)?
    } else {
        recreate::pod(api, &new, now)?
    };

    Ok(match applied {
        Applied::Unchanged => EditOutcome::Unchanged,
        Applied::Replaced => EditOutcome::Updated("Pod", name, "recreated"),
        Applied::Created | Applied::Configured | Applied::Ended => {
            EditOutcome::Updated("Pod", name, "edited")
        }
    })
}

fn replace_node(
    api: &mut SandboxApi,
    old: &Node,
    mut new: Node,
    now: Time,
) -> Result<EditOutcome, EditError> {
    if new == editable_node(old) {
        return Ok(EditOutcome::Unchanged);
    }
    complete_metadata(&mut new.metadata, &old.metadata);
    api.apply(new.into(), now)?;
    Ok(EditOutcome::Updated("Node", old.name().clone(), "edited"))
}

/// Updates a workload. `pending` are its pods that are not bound.
fn replace_workload(
    controllers: &mut Controllers,
    api: &mut SandboxApi,
    old: WorkloadRef<'_>,
    mut new: Workload,
    pending: Vec<NamespacedName>,
    now: Time,
) -> Result<EditOutcome, EditError> {
    let shown = editable_workload(old);
    if (&new.metadata, &new.spec) == (&shown.metadata, &shown.spec) {
        return Ok(EditOutcome::Unchanged);
    }

    let old = old.workload;
    let label = new.label();
    complete_metadata(&mut new.metadata, &old.metadata);
    // The text lacks the fields that the digest covers, so they are unchanged.
    new.template_digest = old.template_digest;
    let has_new_template = new.template() != shown.template();
    if !has_new_template {
        new.template_mut().clone_from(old.template());
    }

    api.quota.limit.check_workload(&new).map_err(ApiError::from)?;
    let cx = &mut controllers.workload_context(api, now)?;
    if has_new_template && has_immutable_template(old) {
        let spec = &mut new.template_mut().spec;
        if spec.priority_class_name != old.template().spec.priority_class_name {
            spec.priority = None;
            spec.preemption_policy = None.into();
        }
        new.metadata = ObjectMeta { uid: "".into(), creation_timestamp: None, ..new.metadata };
        workloads::remove(cx, &(old.kind(), old.key()));
        workloads::updates::patch(cx, new);
        return Ok(EditOutcome::WorkloadUpdated(label, "recreated"));
    }

    workloads::updates::validate(cx.workloads, &new)?;
    workloads::updates::patch(cx, new);

    // These controllers may never replace a Pending pod that has the old template.
    let keeps_pods =
        matches!(old.kind(), WorkloadKind::StatefulSet | WorkloadKind::ReplicaSet | WorkloadKind::DaemonSet);
    if !has_new_template || !keeps_pods || pending.is_empty() {
        return Ok(EditOutcome::WorkloadUpdated(label, "edited"));
    }
    pending.into_iter().try_for_each(|pod| api.delete_pod(&pod, now))?;
    Ok(EditOutcome::WorkloadUpdated(label, "edited and its Pending pods deleted"))
}
