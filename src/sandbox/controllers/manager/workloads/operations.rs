//! Creates, updates and deletes workloads and their pods, for all kinds.

use std::sync::Arc;

use serde_json::Value;

use schedscope_api::namespace_selector::{self, NamespaceSelector};
use schedscope_api::objects::{
    LabelSelectorSpec, MapSelectorSpec, Pod, ReplicaSet, ReplicationController, ScaledSelectorSpec,
    StatefulSet,
};
use schedscope_api::template_digest::{RESTARTED_AT, have_same_template};
use schedscope_api::workloads::{Workload, WorkloadKind, WorkloadSpec};
use schedscope_api::{Duration, Kind, NamespacedName, Object, Str};

use super::ownership::{REVISION_HASH, ROLLOUT_HASH, TEMPLATE_GENERATION, TEMPLATE_HASH, WorkloadKey};
use super::progress_clock::ProgressClock;
use super::store::{Managed, WorkloadOrigin, WorkloadStore};
use super::{object_counts, ownership, stateful_sets, templates};
use crate::controllers::context::{ControllerContext, Item};
use crate::controllers::event_log::EventMessage;
use crate::controllers::manager::pods::is_active;
use crate::controllers::timers::Timer;
use crate::edit::{EditError, EditOutcome};
use crate::store::resources::ResourceId;
use crate::store::{ApiError, CreateRejection, SandboxApi, unstructured};

/// Delay before a pod creation is retried that failed for another reason than admission.
const CREATE_RETRY_DELAY: Duration = Duration::from_secs(15);

/// Stores an updated workload. A changed template creates a new revision.
pub(crate) fn update(cx: &mut ControllerContext<'_>, key: &WorkloadKey, mut workload: Workload) {
    let Some(old) = cx.workloads.get(key) else { return };
    workload.metadata.generation += 1;
    let has_new_template = old.workload.template() != workload.template()
        || old.workload.template_digest != workload.template_digest;
    let revision = has_new_template.then(|| next_revision(cx.workloads, old, &workload));

    let now = cx.now;
    cx.workloads.edit(key, |managed| {
        managed.workload = Arc::new(workload);
        managed.is_held = false;
        managed.daemon_nodes = None;
        if let Some(revision) = revision {
            managed.revision = revision;
            managed.progress = ProgressClock::started(now);
        }
    });
    cx.queue.insert(Item::Workload(key.clone()));
}

/// Returns the revision for a new template: that of an earlier ReplicaSet with the same template, or an unused one.
fn next_revision(store: &WorkloadStore, old: &Managed, new: &Workload) -> Str {
    let sets = store.owned_by(WorkloadKind::ReplicaSet, old);
    let is_same = |set: &&Arc<Managed>| {
        [TEMPLATE_HASH, ROLLOUT_HASH].iter().any(|label| have_same_template(&set.workload, new, label))
    };
    if let Some(set) = sets.iter().filter(is_same).max_by_key(|set| (set.replicas(), set.created())) {
        return set.revision.clone();
    }
    // The hash covers neither hidden values nor the fields that only the template's digest does.
    let mut revision = templates::revision(new).to_string();
    while *old.revision == revision || sets.iter().any(|set| *set.revision == revision) {
        revision.push('x');
    }
    revision.into()
}

/// Stores a new workload and starts reconciling it.
pub(super) fn add(cx: &mut ControllerContext<'_>, mut workload: Workload, revision: Option<Str>) {
    let key = (workload.kind(), workload.key());
    // A client's write has already created the projection.
    if let Some(existing) = projection_kind(&workload).and_then(|kind| cx.api.objects().get(kind, &key.1)) {
        workload.metadata.uid = existing.metadata().uid.clone();
    }
    store(cx, workload.clone(), revision, WorkloadOrigin::Manifest);
    object_counts::charge(cx, &workload, 1);
    adopt_revision(cx, &key);
    simulate(cx, &key);
}

/// Stores a workload as data, with the metadata that an API server sets.
pub(super) fn store(
    cx: &mut ControllerContext<'_>,
    mut workload: Workload,
    revision: Option<Str>,
    origin: WorkloadOrigin,
) {
    let created = workload.metadata.creation_timestamp.filter(|created| *created <= cx.now);
    workload.metadata.creation_timestamp = Some(created.unwrap_or_else(|| cx.now.truncate_to_second()));
    workload.metadata.generation = workload.metadata.generation.max(1);
    if workload.metadata.uid.is_empty() {
        workload.metadata.uid = cx.workloads.next_uid(&(workload.kind(), workload.key()));
    }
    let revision = revision.unwrap_or_else(|| templates::revision(&workload));

    let mut managed = Managed::new(workload, revision, origin, cx.now);
    if managed.kind() == WorkloadKind::DaemonSet
        && let Some(selector) = NamespaceSelector::of(cx.api.objects(), &managed.workload.metadata.namespace)
        && selector.annotation != namespace_selector::ANNOTATION
    {
        managed.project_selector = selector.labels;
    }
    cx.workloads.insert(managed);
}

/// Starts reconciling a stored workload and its ReplicaSets or Jobs.
pub(crate) fn simulate(cx: &mut ControllerContext<'_>, key: &WorkloadKey) {
    let Some(managed) = cx.workloads.get(key).filter(|it| !it.is_simulated).cloned() else { return };

    let now = cx.now;
    let neighbors = cx.workloads.neighbors.clone();
    cx.workloads.edit(key, |managed| {
        neighbors.presume(cx.api, managed);
        managed.is_simulated = true;
        managed.daemon_nodes = None;
        // A dump has its own clock, so a CronJob has not missed the time since then.
        if key.0 == WorkloadKind::CronJob && managed.origin == WorkloadOrigin::Cluster {
            managed.last_schedule = Some(now);
        }
    });

    create_projection(cx, &managed);
    // An inferred selector may be wider than the real one.
    if managed.origin != WorkloadOrigin::Inferred {
        adopt_orphans(cx, key);
    }

    cx.queue.insert(Item::Workload(key.clone()));
    if managed.has_replica_sets() || key.0 == WorkloadKind::CronJob {
        cx.workloads.children(&managed).iter().for_each(|child| simulate(cx, &child.key()));
    }
}

/// Starts reconciling all workloads.
pub(crate) fn simulate_all(cx: &mut ControllerContext<'_>) {
    let keys: Vec<WorkloadKey> = cx.workloads.iter().map(|managed| managed.key()).collect();
    keys.iter().for_each(|key| simulate(cx, key));
}

/// Creates the projection that the scheduler reads for default topology spreading, unless it exists.
pub(super) fn create_projection(cx: &mut ControllerContext<'_>, managed: &Managed) {
    let workload = &managed.workload;
    let kind =
        projection_kind(workload).filter(|kind| cx.api.objects().get(*kind, &workload.key()).is_none());
    let Some(kind) = kind else { return };

    let metadata = workload.metadata.clone();
    let selector = workload.label_selector().cloned();
    let object: Object = match kind {
        Kind::ReplicaSet => ReplicaSet { metadata, spec: LabelSelectorSpec { selector } }.into(),
        Kind::StatefulSet => {
            let spec = ScaledSelectorSpec { replicas: workload.replicas(), selector };
            StatefulSet { metadata, spec }.into()
        }
        _ => {
            let spec = MapSelectorSpec { selector: selector.unwrap_or_default().match_labels };
            ReplicationController { metadata, spec }.into()
        }
    };

    if let Err(error) = cx.api.create(object, cx.now) {
        log_event(cx, managed, EventMessage::warning("FailedCreate", format!("Error creating: {error}")));
    }
}

/// Adopts the pods that match the selector and have no controller (`ControllerRefManager`).
fn adopt_orphans(cx: &mut ControllerContext<'_>, key: &WorkloadKey) {
    let Some(managed) = cx.workloads.get(key).cloned() else { return };
    if !matches!(key.0, WorkloadKind::ReplicaSet | WorkloadKind::StatefulSet | WorkloadKind::DaemonSet) {
        return;
    }

    let selector = managed.workload.selector();
    let is_orphan = |pod: &&Arc<Pod>| {
        pod.metadata.controller().is_none()
            && is_active(pod)
            && (key.0 != WorkloadKind::StatefulSet
                || ownership::ordinal(&key.1.name, &pod.metadata.name).is_some())
    };
    let orphans: Vec<Arc<Pod>> = cx
        .api
        .objects()
        .pods
        .matching(&key.1.namespace, &selector)
        .into_iter()
        .filter(is_orphan)
        .cloned()
        .collect();
    if orphans.is_empty() {
        return;
    }

    for pod in orphans {
        let mut adopted = Pod::clone(&pod);
        adopted.metadata.owner_references.push(templates::owner_reference(&managed.workload));
        cx.workloads.pods.update(managed.uid(), pod.key(), false);
        cx.update_pod(&pod, adopted);
    }
    adopt_revision(cx, key);
}

/// Takes the current revision from the labels of existing pods, so that loading a workload does not
/// trigger a rollout.
pub(super) fn adopt_revision(cx: &mut ControllerContext<'_>, key: &WorkloadKey) {
    let Some(managed) = cx.workloads.get(key).cloned() else { return };
    if !matches!(key.0, WorkloadKind::StatefulSet | WorkloadKind::DaemonSet) {
        return;
    }

    let mut pods = cx.workloads.active_pods_of(cx.api, managed.uid());
    if pods.is_empty() {
        // A pod that is stuck terminating has the revision with which it returns.
        pods = cx.workloads.pods_of(cx.api, managed.uid());
    }

    // A DaemonSet's pods show the generation of their template, and a StatefulSet updates its last pod first.
    let newest = pods.iter().max_by_key(|pod| {
        let generation = pod.metadata.labels.get(TEMPLATE_GENERATION).and_then(|it| it.parse::<i64>().ok());
        let ordinal = ownership::ordinal(&key.1.name, &pod.metadata.name);
        let ordinal = if key.0 == WorkloadKind::StatefulSet { ordinal } else { None };
        (generation, ordinal, pod.metadata.creation_timestamp)
    });
    let Some(newest) = newest else { return };

    let revision =
        match (newest.metadata.labels.get(REVISION_HASH), &*managed.workload.status.update_revision) {
            // The empty revision matches pods without the label, so they all count as current.
            (None, _) => Str::from(""),
            (Some(label), "") => label.clone(),
            (Some(_), recorded) => Str::from(recorded),
        };
    cx.workloads.edit(key, |managed| managed.revision = revision);
}

/// Stops managing a workload.
fn forget(cx: &mut ControllerContext<'_>, key: &WorkloadKey) -> Option<Arc<Managed>> {
    let managed = cx.workloads.remove(key)?;
    cx.timers.cancel(&Timer::Workload(key.clone()));
    cx.timers.cancel(&Timer::CreateRetry(key.clone()));
    cx.api.rejections.remove(&managed.reference());
    object_counts::charge(cx, &managed.workload, -1);
    if cx.api.is_served() {
        cx.workloads.touch(key.clone());
    }
    Some(managed)
}

/// Deletes a workload with orphan propagation: removes the owner reference from its dependent workloads. The
/// pods lost theirs when the unstructured object was deleted.
pub(crate) fn orphan(cx: &mut ControllerContext<'_>, key: &WorkloadKey) {
    let Some(managed) = forget(cx, key) else { return };
    for child in cx.workloads.children(&managed) {
        cx.workloads.edit(&child.key(), |child| {
            let metadata = &mut Arc::make_mut(&mut child.workload).metadata;
            metadata.owner_references.retain(|it| *it.uid != **managed.uid());
        });
    }
}

/// Deletes a workload, if it exists, with background deletion of its dependents.
pub(crate) fn remove(cx: &mut ControllerContext<'_>, key: &WorkloadKey) {
    let Some(managed) = forget(cx, key) else { return };
    for child in cx.workloads.children(&managed) {
        remove(cx, &child.key());
    }
    for pod in cx.workloads.active_pods_of(cx.api, managed.uid()) {
        delete_pod(cx, &managed, &pod);
    }
    log_event(cx, &managed, EventMessage::progress("Deleted", "is deleted"));
    cx.api.remove_terminal_pods(|pod| unstructured::is_owned_by(pod, managed.uid()));
    stateful_sets::release_claims(cx, &managed);
    if let Some(kind) = projection_kind(&managed.workload) {
        cx.api.remove(kind, &key.1);
    }
}

/// Returns the kind of a workload's projection, if the scheduler reads one.
pub(super) fn projection_kind(workload: &Workload) -> Option<Kind> {
    match workload.kind() {
        WorkloadKind::Custom if workload.api_version() == "v1" => Some(Kind::ReplicationController),
        WorkloadKind::ReplicaSet => Some(Kind::ReplicaSet),
        WorkloadKind::StatefulSet => Some(Kind::StatefulSet),
        _ => None,
    }
}

/// Returns a copy of a workload, or `NotFound`.
fn get(cx: &ControllerContext<'_>, key: &WorkloadKey) -> Result<Workload, ApiError> {
    let resource = format!("{}s", key.0.as_str().to_lowercase());
    let managed = cx.workloads.get(key).ok_or(ApiError::NotFound { resource, name: key.1.name.clone() })?;
    Ok(Workload::clone(&managed.workload))
}

/// Deletes a workload, like `kubectl delete`.
pub(crate) fn delete(cx: &mut ControllerContext<'_>, key: &WorkloadKey) -> Result<EditOutcome, EditError> {
    get(cx, key)?;
    remove(cx, key);
    Ok(EditOutcome::Deleted(key.0.as_str(), key.1.name.clone()))
}

/// Scales a workload, like `kubectl scale`.
pub(crate) fn scale(
    cx: &mut ControllerContext<'_>,
    key: &WorkloadKey,
    replicas: i32,
) -> Result<EditOutcome, EditError> {
    let mut workload = get(cx, key)?;
    let is_changed = workload.replicas() != Some(replicas);
    match &mut workload.spec {
        WorkloadSpec::Deployment(spec) => spec.replicas = Some(replicas),
        WorkloadSpec::ReplicaSet(spec) => spec.replicas = Some(replicas),
        WorkloadSpec::StatefulSet(spec) => spec.replicas = Some(replicas),
        WorkloadSpec::Job(spec) => spec.parallelism = Some(replicas),
        WorkloadSpec::CronJob(_) | WorkloadSpec::DaemonSet(_) => return Err(EditError::NotScalable(key.0)),
    }

    let label = workload.label();
    if is_changed {
        simulate(cx, key);
        update(cx, key, workload);
    }
    Ok(EditOutcome::WorkloadUpdated(label, "scaled"))
}

/// Restarts a workload, like `kubectl rollout restart`.
pub(crate) fn restart(cx: &mut ControllerContext<'_>, key: &WorkloadKey) -> Result<EditOutcome, EditError> {
    let mut workload = get(cx, key)?;
    if matches!(workload.spec, WorkloadSpec::ReplicaSet(_) | WorkloadSpec::Job(_) | WorkloadSpec::CronJob(_))
    {
        return Err(EditError::NoRollouts(key.0));
    }
    let annotations = &mut workload.template_mut().metadata.annotations;
    annotations.insert(RESTARTED_AT.into(), cx.now.to_rfc3339_nanos().into());
    let label = workload.label();
    simulate(cx, key);
    update(cx, key, workload);
    Ok(EditOutcome::WorkloadUpdated(label, "restarted"))
}

/// Gives a Deployment the template of one of its ReplicaSets, like `kubectl rollout undo`.
pub(crate) fn undo(
    cx: &mut ControllerContext<'_>,
    deployment: &NamespacedName,
    replica_set: &Str,
) -> Result<EditOutcome, EditError> {
    let key = &(WorkloadKind::Deployment, deployment.clone());
    let set = get(
        cx,
        &(WorkloadKind::ReplicaSet, NamespacedName::new(deployment.namespace.clone(), replica_set.clone())),
    )?;

    let mut workload = get(cx, key)?;
    workload.template_mut().clone_from(set.template());
    workload.template_mut().metadata.labels.remove(TEMPLATE_HASH);
    workload.template_digest = set.template_digest;

    let label = workload.label();
    simulate(cx, key);
    update(cx, key, workload);
    Ok(EditOutcome::WorkloadUpdated(label, "rolled back"))
}

/// Adds a ReplicaSet or Job that `owner` controls, unless a quota forbids that.
pub(super) fn add_owned(
    cx: &mut ControllerContext<'_>,
    owner: &Managed,
    mut workload: Workload,
    revision: Option<Str>,
) {
    if object_counts::admit(cx, &workload, &owner.reference()).is_err() {
        return;
    }

    workload.metadata.owner_references = vec![templates::owner_reference(&owner.workload)].into();
    workload.template_digest = owner.workload.template_digest;
    let note = format!("created {} {}", workload.kind().as_str().to_lowercase(), workload.metadata.name);
    let key = (workload.kind(), workload.key());
    add(cx, workload, revision);
    cx.workloads.edit(&key, |child| child.injected.clone_from(&owner.injected));
    log_event(cx, owner, EventMessage::progress("SuccessfulCreate", note));
}

/// Generates an unused pod name from the workload's name, `infix` and five random characters.
pub(super) fn free_name(cx: &mut ControllerContext<'_>, managed: &Managed, infix: &str) -> Str {
    let metadata = &managed.workload.metadata;
    loop {
        let name = templates::generated_name(cx.rng, &format!("{}-{infix}", metadata.name));
        if cx.pod(&NamespacedName::new(metadata.namespace.clone(), name.clone())).is_none() {
            return name;
        }
    }
}

/// Creates a pod for a workload. Returns false if that fails.
pub(super) fn create_pod(cx: &mut ControllerContext<'_>, managed: &Managed, pod: Pod) -> bool {
    let key = pod.key();
    if let Err(error) = cx.api.create(pod.into(), cx.now) {
        on_create_failed(cx, managed, error);
        return false;
    }
    if cx.api.is_served()
        && let Some(template) = unstructured_template(cx.api, &managed.key())
            .or_else(|| unstructured_template(cx.api, &cx.workloads.parent(managed)?.key()))
    {
        unstructured::store_pod_from_template(cx.api, &key, &template);
    }
    log_event(cx, managed, EventMessage::progress("SuccessfulCreate", format!("created pod {}", key.name)));
    cx.workloads.pods.update(managed.uid(), key, false);
    true
}

/// Records that a pod of a workload, or its claim, was not created, and arranges a retry.
pub(super) fn on_create_failed(cx: &mut ControllerContext<'_>, managed: &Managed, error: ApiError) {
    if !error.is_rejection() {
        log_event(cx, managed, failed_create(&error));
        return cx.timers.set_at_latest(Timer::CreateRetry(managed.key()), cx.now + CREATE_RETRY_DELAY);
    }
    // The workload is queued again by the watch event that may lift the rejection.
    let workload = cx.workloads.parent(managed).map_or_else(|| managed.reference(), |it| it.reference());
    cx.api.rejections.insert(CreateRejection { object: managed.reference(), workload, count: 1, error });
}

/// Returns the event for a pod that was not created.
pub(super) fn failed_create(error: &ApiError) -> EventMessage {
    EventMessage::warning("FailedCreate", format!("Error creating: {error}"))
}

pub(super) fn delete_pod(cx: &mut ControllerContext<'_>, managed: &Managed, pod: &Pod) {
    let event = match cx.api.delete_pod(&pod.key(), cx.now) {
        Ok(()) => EventMessage::progress("SuccessfulDelete", format!("deleted pod {}", pod.metadata.name)),
        Err(error) => EventMessage::warning("FailedDelete", format!("Error deleting: {error}")),
    };
    log_event(cx, managed, event);
}

/// Logs an event about a workload, under the name of its kind's controller.
pub(super) fn log_event(cx: &mut ControllerContext<'_>, managed: &Managed, event: EventMessage) {
    let controller = match managed.kind() {
        WorkloadKind::Custom => "workload-controller",
        WorkloadKind::CronJob => "cronjob-controller",
        WorkloadKind::Job => "job-controller",
        WorkloadKind::Deployment => "deployment-controller",
        WorkloadKind::ReplicaSet => "replicaset-controller",
        WorkloadKind::StatefulSet => "statefulset-controller",
        WorkloadKind::DaemonSet => "daemonset-controller",
    };
    cx.log_event(controller, managed.kind().as_str(), &managed.workload.key(), event);
}

pub(crate) fn resource_of(kind: WorkloadKind) -> Option<ResourceId> {
    ResourceId::of_kind(kind.api_version(), kind.as_str())
}

/// Returns the pod template from a workload's unstructured object.
pub(crate) fn unstructured_template(api: &SandboxApi, (kind, key): &WorkloadKey) -> Option<Value> {
    let pointer =
        if *kind == WorkloadKind::CronJob { "/spec/jobTemplate/spec/template" } else { "/spec/template" };
    unstructured::last_written(api, resource_of(*kind)?, key)?.pointer(pointer).cloned()
}
