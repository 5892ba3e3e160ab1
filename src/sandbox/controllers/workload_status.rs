//! Keeps the workload controllers' state and the workloads' unstructured objects in sync.
//!
//! Client writes to a workload are passed to the controllers, which create its pods. The controllers' state
//! is written back to the unstructured objects: replica counts, ready counts and Job completion. This
//! includes workloads loaded from files or created by a controller. These objects exist only in a sandbox
//! whose API is served.

use serde_json::{Map, Value, json};

use schedscope_api::workloads::{
    ControllerObject, ControllerObjectKind, Workload, WorkloadKind, WorkloadSpec, WorkloadValidationError,
};
use schedscope_api::{Kind, NamespacedName, Time};

use super::Controllers;
use super::event_log::EventMessage;
use super::manager::workloads::status::{self, WorkloadState};
use super::manager::workloads::templates::default_template;
use super::manager::workloads::{self, resource_of, unstructured_template};
use crate::store::requests::{self, ClientRequest, ClientVerb, StatusError};
use crate::store::resources::ResourceId;
use crate::store::unstructured::{self, UpdateScope, apply_defaults};
use crate::store::{ApiError, SandboxApi};

/// Returns the workload kind of a resource, if the controllers manage it.
fn workload_kind(id: ResourceId) -> Option<WorkloadKind> {
    WorkloadKind::find(&id.get().api_version(), id.get().kind)
}

fn read(kind: WorkloadKind, document: &Value) -> Result<ControllerObject, serde_json::Error> {
    ControllerObject::deserialize_kind(ControllerObjectKind::Workload(kind), document)
}

fn writes_spec(request: &ClientRequest) -> bool {
    request.verb.scope().is_some_and(|scope| scope != UpdateScope::Status)
}

/// Validates the workload that would result from a request.
pub(crate) fn validate(
    controllers: &Controllers,
    api: &SandboxApi,
    now: Time,
    request: &ClientRequest,
) -> Result<(), StatusError> {
    let Some(kind) = workload_kind(request.resource) else { return Ok(()) };
    if !controllers.is_running() || !writes_spec(request) {
        return Ok(());
    }

    let live = unstructured::get(api, request.resource, &request.key);
    let document = request.written_object(live.as_deref(), now)?;
    let object = read(kind, &document)
        .map_err(|error| StatusError::bad_request(format!("{kind} {:?}: {error}", &*request.key.name)))?;

    // The API server's words take precedence over the limits of the simulation.
    requests::validate(request.resource, &request.key.name, live.as_deref(), &document)?;
    if let ControllerObject::Workload(workload) = &object
        && !matches!(request.verb, ClientVerb::Create(_))
    {
        workloads::updates::validate(controllers.workloads(), workload)?;
    }

    object.check().map_err(|problem| {
        let name = &*request.key.name;
        let WorkloadValidationError { path, reason } = &problem;
        let message =
            format!("{} {name:?} is invalid: {path}: {reason}", request.resource.get().qualified_kind());
        StatusError::with_field(message, path, reason)
    })?;

    // The controller would create no pod, and the client would not learn why.
    Ok(api.quota.limit.check_all(&[object]).map_err(ApiError::from)?)
}

/// Passes a client's write to a workload on to the controllers.
pub(crate) fn notify(
    controllers: &mut Controllers,
    api: &mut SandboxApi,
    now: Time,
    request: &ClientRequest,
) {
    let kind = workload_kind(request.resource);
    match &request.verb {
        _ if writes_spec(request) => {
            if !controllers.is_running() {
                return;
            }
            let Some(kind) = kind else { return };
            let Some(document) = unstructured::get(api, request.resource, &request.key) else { return };
            if let Ok(object) = read(kind, &document) {
                controllers.apply(api, now, object);
                // Update `observedGeneration` even if nothing changed for the controller.
                controllers.context(api, now).workloads.touch((kind, request.key.clone()));
            }
        }
        ClientVerb::Delete(options) | ClientVerb::DeleteMany(_, options)
            if kind.is_some() || request.resource.get().projection == Some(Kind::Namespace) =>
        {
            let deleted =
                controllers.workloads().iter().filter(|it| it.is_listed()).map(|managed| managed.key());
            let deleted: Vec<_> = deleted
                .filter(|(kind, key)| {
                    resource_of(*kind).is_some_and(|id| !unstructured::exists(api, id, key))
                })
                .collect();
            let remove = if options.is_orphaning { workloads::orphan } else { workloads::remove };
            deleted.iter().for_each(|key| remove(&mut controllers.context(api, now), key));
        }
        _ => {}
    }
}

/// Updates the unstructured objects of changed workloads. Returns whether any workload was marked as changed.
pub(crate) fn publish(controllers: &mut Controllers, api: &mut SandboxApi, now: Time) -> bool {
    let touched = controllers.context(api, now).workloads.take_touched();
    let states: Vec<_> = touched.iter().map(|key| status::state(controllers.workloads(), api, key)).collect();

    for ((kind, key), state) in touched.iter().zip(states) {
        let Some(id) = resource_of(*kind) else { continue };
        let old = unstructured::get(api, id, key);
        let written = match state {
            Some(state) => {
                let new = document_of(&state, old.as_deref(), template_of_owner(api, &state));
                match old {
                    None => unstructured::create(api, id, new, now).map(drop),
                    Some(old) if *old != new => {
                        unstructured::update(api, id, new, UpdateScope::Whole, now).map(drop)
                    }
                    Some(_) => Ok(()),
                }
            }
            // The controllers delete the kinds that have a projection themselves.
            None if id.get().projection.is_none() && old.is_some() => {
                unstructured::delete(api, id, key, None, now)
            }
            None => Ok(()),
        };

        if let Err(error) = written {
            let event =
                EventMessage::warning("FailedUpdate", format!("its status is not published: {error}"));
            controllers.context(api, now).log_event("api-server", kind.as_str(), key, event);
        }
    }

    !touched.is_empty()
}

/// Returns the unstructured pod template of a workload's owner.
fn template_of_owner(api: &SandboxApi, state: &WorkloadState) -> Option<Value> {
    let owner = state.workload.metadata.controller()?;
    let kind = WorkloadKind::find(&owner.api_version, &owner.kind)?;
    let key = NamespacedName::new(state.row.key.namespace.clone(), owner.name.as_str());
    unstructured_template(api, &(kind, key))
}

/// Builds a workload's unstructured object from the controller's state. Fields that the controller does not
/// read keep their old values; for a new object they come from the owner's template.
fn document_of(state: &WorkloadState, old: Option<&Value>, template: Option<Value>) -> Value {
    let workload = &state.workload;
    let mut document = old.cloned().unwrap_or_else(|| {
        json!({
            "apiVersion": state.row.kind.api_version(), "kind": state.row.kind.as_str(),
            "metadata": omit_empty(serde_json::to_value(&workload.metadata)),
        })
    });

    let with_defaults = defaulted(workload);
    if !spec_matches(&document, workload, with_defaults.as_ref()) {
        let spec = spec_of(workload);
        // Usually only the scale has changed.
        let mut scaled = document.clone();
        for field in ["replicas", "parallelism"] {
            if let Some(number) = spec.get(field) {
                set_field(&mut scaled, "spec", field, number.clone());
            }
        }

        let mut replaced = document;
        if let Some(fields) = replaced.as_object_mut() {
            fields.insert("spec".to_owned(), spec);
        }
        let with_owner_template = template.map(|template| with_template(replaced.clone(), template));
        let mut candidates = [Some(scaled), with_owner_template].into_iter().flatten();
        document =
            candidates.find(|it| spec_matches(it, workload, with_defaults.as_ref())).unwrap_or(replaced);
    }

    for (name, value) in &workload.metadata.annotations {
        set_field(&mut document["metadata"], "annotations", name, value.to_string().into());
    }

    let generation = old.map_or(1, |old| {
        let has_changed = old.get("spec") != document.get("spec");
        old["metadata"]["generation"].as_i64().unwrap_or(1) + i64::from(has_changed)
    });
    for (field, value) in status_of(state, generation) {
        set_field(&mut document, "status", field, value);
    }
    document
}

/// Replaces the pod template of an unstructured workload, keeping the existing template labels.
fn with_template(mut document: Value, mut template: Value) -> Value {
    let labels = document.pointer("/spec/template/metadata/labels").cloned().unwrap_or_else(|| json!({}));
    set_field(&mut template, "metadata", "labels", labels);
    set_field(&mut document, "spec", "template", template);
    document
}

/// Whether an unstructured object's spec matches `workload`, with or without API server defaults.
fn spec_matches(document: &Value, workload: &Workload, defaulted: Option<&Workload>) -> bool {
    let Ok(ControllerObject::Workload(mut written)) = read(workload.kind(), document) else { return false };
    default_template(written.template_mut());
    written.spec == workload.spec || defaulted.is_some_and(|defaulted| written.spec == defaulted.spec)
}

fn spec_of(workload: &Workload) -> Value {
    omit_empty(match &workload.spec {
        WorkloadSpec::CronJob(spec) => serde_json::to_value(spec),
        WorkloadSpec::Job(spec) => serde_json::to_value(spec),
        WorkloadSpec::Deployment(spec) => serde_json::to_value(spec),
        WorkloadSpec::ReplicaSet(spec) => serde_json::to_value(spec),
        WorkloadSpec::StatefulSet(spec) => serde_json::to_value(spec),
        WorkloadSpec::DaemonSet(spec) => serde_json::to_value(spec),
    })
}

/// Returns the workload with API server defaults applied.
fn defaulted(workload: &Workload) -> Option<Workload> {
    let mut document = json!({"spec": spec_of(workload)});
    apply_defaults(resource_of(workload.kind())?.get(), &mut document);
    match read(workload.kind(), &document) {
        Ok(ControllerObject::Workload(workload)) => Some(*workload),
        _ => None,
    }
}

fn set_field(document: &mut Value, section: &str, field: &str, value: Value) {
    let section = document.as_object_mut().map(|fields| fields.entry(section));
    if let Some(section) = section.and_then(|section| section.or_insert_with(|| json!({})).as_object_mut()) {
        section.insert(field.to_owned(), value);
    }
}

/// Recursively removes null and empty fields, which a manifest would omit.
fn omit_empty(value: Result<Value, serde_json::Error>) -> Value {
    fn without_empty(value: Value) -> Value {
        match value {
            Value::Object(fields) => {
                let is_set = |value: &Value| match value {
                    Value::Null => false,
                    Value::String(text) => !text.is_empty(),
                    Value::Array(elements) => !elements.is_empty(),
                    Value::Object(fields) => !fields.is_empty(),
                    _ => true,
                };
                let fields = fields.into_iter().map(|(field, value)| (field, without_empty(value)));
                Value::Object(fields.filter(|(_, value)| is_set(value)).collect::<Map<_, _>>())
            }
            Value::Array(elements) => Value::Array(elements.into_iter().map(without_empty).collect()),
            other => other,
        }
    }

    without_empty(value.unwrap_or_default())
}

/// Returns the status fields that the controllers maintain.
fn status_of(state: &WorkloadState, generation: i64) -> Vec<(&'static str, Value)> {
    let row = &state.row;
    let condition = |type_: &str, is_true: bool, reason: &str| json!({"type": type_, "status": if is_true { "True" } else { "False" }, "reason": reason});
    let observed = ("observedGeneration", json!(generation));

    let is_complete = [state.updated, row.current, row.ready].iter().all(|count| *count == row.desired);
    let progress = if is_complete { "NewReplicaSetAvailable" } else { "ReplicaSetUpdated" };
    let progressing = condition("Progressing", true, progress);
    let is_available = row.ready >= row.desired;
    let availability = if is_available { "MinimumReplicasAvailable" } else { "MinimumReplicasUnavailable" };
    let available = condition("Available", is_available, availability);

    let failure = state.failure.iter().map(|error| {
        let mut failure = condition("ReplicaFailure", true, "FailedCreate");
        failure["message"] = error.to_string().into();
        failure
    });

    match row.kind {
        WorkloadKind::Deployment => vec![
            observed,
            ("replicas", json!(row.current)),
            ("updatedReplicas", json!(state.updated)),
            ("readyReplicas", json!(row.ready)),
            ("availableReplicas", json!(row.ready)),
            ("unavailableReplicas", json!((row.desired - row.ready).max(0))),
            ("conditions", [available, progressing].into_iter().chain(failure).collect()),
        ],
        WorkloadKind::ReplicaSet | WorkloadKind::Custom => vec![
            observed,
            ("replicas", json!(row.current)),
            ("fullyLabeledReplicas", json!(row.current)),
            ("conditions", failure.collect()),
            ("readyReplicas", json!(row.ready)),
            ("availableReplicas", json!(row.ready)),
        ],
        WorkloadKind::StatefulSet => vec![
            observed,
            ("replicas", json!(row.current)),
            ("currentReplicas", json!(row.current)),
            ("updatedReplicas", json!(state.updated)),
            ("readyReplicas", json!(row.ready)),
            ("availableReplicas", json!(row.ready)),
        ],
        WorkloadKind::DaemonSet => vec![
            observed,
            ("desiredNumberScheduled", json!(row.desired)),
            ("currentNumberScheduled", json!(row.current)),
            ("updatedNumberScheduled", json!(state.updated)),
            ("numberReady", json!(row.ready)),
            ("numberAvailable", json!(row.ready)),
            ("numberMisscheduled", json!(0)),
        ],
        WorkloadKind::Job => {
            let time = |at: Time| json!(at.truncate_to_second().to_rfc3339());
            let mut status = vec![
                ("active", json!(row.current)),
                ("ready", json!(row.ready)),
                ("succeeded", json!(state.job.succeeded)),
                ("failed", json!(state.job.failed)),
            ];
            if let Some(at) = state.job.started {
                status.push(("startTime", time(at)));
            }
            if let Some(result) = &state.job.finished {
                let type_ = if result.is_success { "Complete" } else { "Failed" };
                let mut finished = condition(type_, true, &result.reason);
                finished["lastTransitionTime"] = time(result.at);
                status.push(("conditions", json!([finished])));
                if result.is_success {
                    status.push(("completionTime", time(result.at)));
                }
            }
            status
        }
        WorkloadKind::CronJob => {
            let last = state.last_schedule.map(|at| json!(at.truncate_to_second().to_rfc3339()));
            last.map(|last| ("lastScheduleTime", last)).into_iter().collect()
        }
    }
}
