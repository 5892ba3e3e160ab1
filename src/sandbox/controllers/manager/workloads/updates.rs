//! Applies a new version of a workload over the stored one, as `kubectl apply` and `helm upgrade` do.

use std::sync::Arc;

use schedscope_api::dump::removed_facts::{forget_applied_manifest, has_applied_replicas};
use schedscope_api::objects::{PersistentVolumeClaim, PodSpec};
use schedscope_api::template_digest::{RESTARTED_AT, TemplateDigest, have_same_template};
use schedscope_api::workloads::{Workload, WorkloadKind, WorkloadSpec};

use super::injected::Injected;
use super::job_state::HookPhase;
use super::operations::{add, remove, simulate, update};
use super::store::{Managed, WorkloadOrigin, WorkloadStore};
use super::templates;
use crate::controllers::context::{ControllerContext, Item};
use crate::store::{ApiError, Applied};

/// The annotation that makes an object a Helm hook. Its value lists the events on which Helm creates the object.
pub(crate) const HELM_HOOK: &str = "helm.sh/hook";

/// The labels that an API server adds to the template of a Job.
const JOB_LABELS: [&str; 4] =
    ["batch.kubernetes.io/controller-uid", "batch.kubernetes.io/job-name", "controller-uid", "job-name"];

const STATEFUL_SET_UPDATE: &str = "Forbidden: updates to statefulset spec for fields other than 'replicas', \
    'ordinals', 'template', 'updateStrategy', 'revisionHistoryLimit', 'persistentVolumeClaimRetentionPolicy' and \
    'minReadySeconds' are forbidden";

/// Whether Helm deletes the previous Job before it creates this one, and waits for it to complete.
fn is_hook(workload: &Workload) -> bool {
    workload.kind() == WorkloadKind::Job && workload.metadata.annotations.contains_key(HELM_HOOK)
}

/// Checks that applying a workload changes no immutable field. Those of an inferred workload are unknown.
pub(crate) fn validate(store: &WorkloadStore, new: &Workload) -> Result<(), ApiError> {
    let old = store.get(&(new.kind(), new.key()));
    let old =
        old.filter(|old| old.origin != WorkloadOrigin::Inferred && new.custom.is_none() && !is_hook(new));
    let Some(old) = old.map(|old| &*old.workload) else { return Ok(()) };

    let immutable = |value: &str| format!("Invalid value: {value}: field is immutable");
    let (field, reason) = match (&old.spec, &new.spec) {
        (WorkloadSpec::Job(spec), _)
            if !spec.suspend && !have_same_template(old, &merged(old, new.clone()), "") =>
        {
            ("spec.template", immutable("{...}"))
        }
        (WorkloadSpec::Job(_), _) => return Ok(()),
        (WorkloadSpec::StatefulSet(a), WorkloadSpec::StatefulSet(b))
            if a.selector != b.selector
                || (a.pod_management_policy == "Parallel") != (b.pod_management_policy == "Parallel")
                || !have_same_claims(&a.volume_claim_templates, &b.volume_claim_templates) =>
        {
            ("spec", STATEFUL_SET_UPDATE.to_owned())
        }
        _ if old.label_selector() != new.label_selector() => {
            ("spec.selector", immutable(&serde_json::json!(new.label_selector()).to_string()))
        }
        _ => return Ok(()),
    };

    let kind = new.kind_name().to_owned();
    let name = new.metadata.name.clone();
    Err(ApiError::Invalid { kind, name, field: field.to_owned(), reason })
}

fn have_same_claims(old: &[PersistentVolumeClaim], new: &[PersistentVolumeClaim]) -> bool {
    let is_same = |(a, b): (&PersistentVolumeClaim, &PersistentVolumeClaim)| {
        (&a.metadata.name, &a.metadata.labels) == (&b.metadata.name, &b.metadata.labels)
            && a.spec.access_modes == b.spec.access_modes
            && a.spec.resources == b.spec.resources
            && a.spec.storage_class_name == b.spec.storage_class_name
    };
    old.len() == new.len() && old.iter().zip(new).all(is_same)
}

/// Whether a workload would be taken as unchanged although a dump lacks some fields of its template.
pub(crate) fn may_hide_change(store: &WorkloadStore, new: &Workload) -> bool {
    let old = store.get(&(new.kind(), new.key())).map(|old| &*old.workload);
    old.filter(|old| old.template_digest == TemplateDigest::Removed && !is_hook(new))
        .is_some_and(|old| have_same_template(old, &merged(old, new.clone()), ""))
}

/// Creates or updates a workload from its manifest.
pub(crate) fn apply(cx: &mut ControllerContext<'_>, mut workload: Workload) -> Applied {
    let key = (workload.kind(), workload.key());
    // Helm itself handles the hooks that it sends to a served API.
    let is_hook = is_hook(&workload) && !cx.api.is_served();
    if is_hook {
        remove(cx, &key);
    }

    let Some(old) = cx.workloads.get(&key).cloned() else {
        templates::default_template(workload.template_mut());
        let events = if is_hook { workload.metadata.annotations.get(HELM_HOOK) } else { None };
        let hook =
            events.map(|events| if events.contains("pre-") { HookPhase::Before } else { HookPhase::After });
        add(cx, workload, None);
        cx.workloads.edit(&key, |managed| managed.job.hook = hook);
        return Applied::Created;
    };

    simulate(cx, &key);
    cx.workloads.edit(&key, |managed| {
        // A template that was inferred from a ReplicaSet has a digest, and no injected containers.
        if managed.origin == WorkloadOrigin::Inferred
            && old.workload.template_digest == TemplateDigest::Unknown
        {
            managed.injected =
                Some(Arc::new(injected_into(&old.workload.template().spec, &workload.template().spec)));
        }
        managed.origin = WorkloadOrigin::Manifest;
        managed.observed_nodes = None;
        managed.daemon_nodes = None;
    });
    replace(cx, &old, workload)
}

/// Like [`apply`] for a modified copy of a stored workload. What was inferred about the workload stays valid.
pub(crate) fn patch(cx: &mut ControllerContext<'_>, mut workload: Workload) -> Applied {
    let key = (workload.kind(), workload.key());
    let Some(old) = cx.workloads.get(&key).cloned() else { return apply(cx, workload) };
    let spec = &mut workload.template_mut().spec;
    // An inferred template has the values that admission derived from the previous class.
    if spec.priority_class_name != old.workload.template().spec.priority_class_name {
        spec.priority = None;
        spec.preemption_policy = None.into();
    }
    // A stored template does not have all of its probes.
    workload.lacks_readiness_probe = old.workload.lacks_readiness_probe;

    simulate(cx, &key);
    replace(cx, &old, workload)
}

/// Returns the containers of an inferred template that the real one lacks. If the two have none in common, they
/// are not comparable.
fn injected_into(inferred: &PodSpec, real: &PodSpec) -> Injected {
    let is_declared = |name: &_| real.containers.iter().any(|it| it.name == *name);
    if inferred.containers.iter().any(|it| is_declared(&it.name)) {
        Injected::containers(real, inferred)
    } else {
        Injected::default()
    }
}

fn replace(cx: &mut ControllerContext<'_>, old: &Managed, workload: Workload) -> Applied {
    let mut workload = merged(&old.workload, workload);
    if have_same_template(&old.workload, &workload, "") {
        workload.template_mut().clone_from(old.workload.template());
        workload.template_digest = old.workload.template_digest;
        workload.lacks_readiness_probe = old.workload.lacks_readiness_probe;
    }
    if workload != *old.workload {
        update(cx, &old.key(), workload);
        return Applied::Configured;
    }
    // The new allocation marks the workload as applied.
    cx.workloads.edit(&old.key(), |managed| managed.workload = Arc::new(workload));
    cx.queue.insert(Item::Workload(old.key()));
    Applied::Unchanged
}

/// Returns `new` with the fields of `old` that others than the author of the manifest have set.
fn merged(old: &Workload, mut new: Workload) -> Workload {
    templates::default_template(new.template_mut());

    // A manifest without `replicas` leaves the scale to an autoscaler, unless the previous one had the field.
    let is_reset = has_applied_replicas(&old.metadata);
    let mut has_dropped_replicas = false;
    let mut merge_replicas = |new: &mut Option<i32>, old| {
        has_dropped_replicas = new.is_none();
        *new = new.or(if is_reset { Some(1) } else { old });
    };

    match (&mut new.spec, &old.spec) {
        (WorkloadSpec::Deployment(new), WorkloadSpec::Deployment(old)) => {
            merge_replicas(&mut new.replicas, old.replicas);
        }
        (WorkloadSpec::ReplicaSet(new), WorkloadSpec::ReplicaSet(old)) => {
            merge_replicas(&mut new.replicas, old.replicas);
        }
        (WorkloadSpec::StatefulSet(new), WorkloadSpec::StatefulSet(old)) => {
            merge_replicas(&mut new.replicas, old.replicas);
        }
        (WorkloadSpec::Job(new), WorkloadSpec::Job(old)) => {
            new.selector.clone_from(&old.selector);
            let generated =
                old.template.metadata.labels.iter().filter(|(name, _)| JOB_LABELS.contains(&&***name));
            new.template.metadata.labels.extend(generated.map(|(name, value)| (name.clone(), value.clone())));
        }
        _ => {}
    }

    if let Some(time) = old.template().metadata.annotations.get(RESTARTED_AT) {
        new.template_mut().metadata.annotations.entry(RESTARTED_AT.into()).or_insert_with(|| time.clone());
    }

    let metadata = &mut new.metadata;
    metadata.uid = old.metadata.uid.clone();
    metadata.resource_version.clone_from(&old.metadata.resource_version);
    metadata.creation_timestamp = old.metadata.creation_timestamp;
    metadata.generation = old.metadata.generation;
    metadata.owner_references.clone_from(&old.metadata.owner_references);
    for (name, value) in &old.metadata.annotations {
        metadata.annotations.entry(name.clone()).or_insert_with(|| value.clone());
    }
    if is_reset && has_dropped_replicas {
        forget_applied_manifest(&mut metadata.annotations);
    }
    new.status.clone_from(&old.status);
    new
}
