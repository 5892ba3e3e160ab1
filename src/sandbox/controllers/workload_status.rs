//! Keeps the workload controllers' state and the workloads' unstructured objects in sync.
//!
//! Client writes to a workload are passed to the controllers, which create its pods. The controllers' state
//! is written back to the unstructured objects: replica counts, ready counts and Job completion. This
//! includes workloads loaded from files or created by a controller. These objects exist only in a sandbox
//! whose API is served.

use std::sync::Arc;

use serde_json::{Map, Value, json};

use schedscope_api::workloads::{
    ControllerObjectKind, Living, Workload, WorkloadKind, WorkloadSpec, WorkloadValidationError,
};
use schedscope_api::{Kind, NamespacedName, Time};

use super::Controllers;
use super::manager::{ControllerCommand, WorkloadState, has_same_spec, template_pointer};
use crate::simulator::Simulator;
use crate::store::requests::patch::patched;
use crate::store::requests::{ClientRequest, ClientVerb, StatusError};
use crate::store::resources::ResourceId;
use crate::store::unstructured::{self, UpdateScope, apply_defaults};

/// Returns the workload kind of a resource, if the controllers manage it.
fn workload_kind(id: ResourceId) -> Option<WorkloadKind> {
    WorkloadKind::find(&id.get().api_version(), id.get().kind)
}

fn resource_of(kind: WorkloadKind) -> Option<ResourceId> {
    ResourceId::of_kind(kind.api_version(), kind.as_str())
}

fn read(kind: WorkloadKind, document: &Value) -> Result<Living, serde_json::Error> {
    Living::deserialize_kind(ControllerObjectKind::Workload(kind), document)
}

impl Simulator {
    /// Validates the workload that would result from a request.
    pub(crate) fn check_workload(&self, request: &ClientRequest) -> Result<(), StatusError> {
        let Some(kind) = workload_kind(request.resource).filter(|_| self.controllers.is_some()) else {
            return Ok(());
        };
        let document = match &request.verb {
            ClientVerb::Create(document)
            | ClientVerb::Update(document, UpdateScope::Main | UpdateScope::Whole) => Arc::clone(document),
            ClientVerb::Patch { kind, patch, scope: UpdateScope::Main | UpdateScope::Whole } => {
                match unstructured::get(&self.api, request.resource, &request.key) {
                    None => Arc::clone(patch),
                    Some(old) => match patched(&old, *kind, patch) {
                        Ok(new) => Arc::new(new),
                        // Let the API report the patch error.
                        Err(_) => return Ok(()),
                    },
                }
            }
            _ => return Ok(()),
        };
        let living = read(kind, &document)
            .map_err(|error| StatusError::bad_request(format!("{kind} {:?}: {error}", &*request.key.name)))?;
        living.check().map_err(|problem| {
            let name = &*request.key.name;
            let WorkloadValidationError { path, reason } = &problem;
            let message =
                format!("{} {name:?} is invalid: {path}: {reason}", request.resource.get().qualified_kind());
            StatusError::with_field(message, path, reason)
        })
    }

    /// Passes a client's write to a workload on to the controllers.
    pub(crate) fn notify_controllers(&mut self, request: &ClientRequest) {
        let Some(controllers) = &mut self.controllers else { return };
        match &request.verb {
            ClientVerb::Create(_)
            | ClientVerb::Update(_, UpdateScope::Main | UpdateScope::Whole)
            | ClientVerb::Patch { scope: UpdateScope::Main | UpdateScope::Whole, .. } => {
                let Some(kind) = workload_kind(request.resource) else { return };
                let Some(document) = unstructured::get(&self.api, request.resource, &request.key) else {
                    return;
                };
                if let Ok(living) = read(kind, &document) {
                    controllers.apply_controller_objects(&mut self.api, self.now, vec![living]);
                    // Update `observedGeneration` even if nothing changed for the controller.
                    if let Some(world) = controllers.manager_mut() {
                        world.touch(kind, request.key.clone());
                    }
                }
            }
            ClientVerb::Delete(deletion) | ClientVerb::DeleteMany(_, deletion) => {
                let is_workload = workload_kind(request.resource).is_some();
                if is_workload || request.resource.get().projection == Some(Kind::Namespace) {
                    self.remove_deleted_workloads(deletion.is_orphaning);
                }
            }
            _ => {}
        }
    }

    /// Removes the workloads whose objects were deleted from the controllers, and deletes or orphans their
    /// dependents.
    fn remove_deleted_workloads(&mut self, is_orphaning: bool) {
        let Some(controllers) = &mut self.controllers else { return };
        let Some(world) = controllers.world() else { return };
        let is_there = |kind: WorkloadKind, key: &NamespacedName| {
            resource_of(kind).is_none_or(|id| unstructured::exists(&self.api, id, key))
        };
        let all = world.workloads().cloned();
        let gone: Vec<(WorkloadKind, NamespacedName)> =
            all.filter(|(kind, key)| !is_there(*kind, key)).collect();
        for (kind, key) in gone {
            if is_orphaning {
                controllers.orphan(&mut self.api, self.now, (kind, key));
            } else {
                // The workload may already have been deleted as a dependent of another.
                let _ = controllers.order(&mut self.api, self.now, &ControllerCommand::Delete { kind, key });
            }
        }
    }

    /// Updates the unstructured objects of changed workloads, if the API is served. Returns whether any
    /// workload was marked as changed.
    pub(crate) fn report_workloads(&mut self) -> bool {
        if self.change_feed.is_none() {
            return false;
        }
        let world = self.controllers.as_mut().and_then(Controllers::manager_mut);
        let touched = world.map(|world| world.take_touched(&self.api)).unwrap_or_default();
        for (kind, key, state) in &touched {
            let Some(id) = resource_of(*kind) else { continue };
            let old = unstructured::get(&self.api, id, key);
            // These writes should not fail. If one does, the object stays unchanged.
            let _ = match state {
                Some(state) => {
                    let new = document_of(state, old.as_deref(), self.template_of_owner(state));
                    match old {
                        None => unstructured::create(&mut self.api, id, new, self.now).map(drop),
                        Some(old) if *old != new => {
                            unstructured::update(&mut self.api, id, new, UpdateScope::Whole, self.now)
                                .map(drop)
                        }
                        Some(_) => Ok(()),
                    }
                }
                // The controllers delete the kinds that have a projection themselves.
                None if id.get().projection.is_none() && old.is_some() => {
                    unstructured::delete(&mut self.api, id, key, None, self.now)
                }
                None => Ok(()),
            };
        }
        !touched.is_empty()
    }

    /// Returns the unstructured pod template of a workload's owner.
    fn template_of_owner(&self, state: &WorkloadState) -> Option<Value> {
        let owner = state.workload.metadata.controller()?;
        let kind = WorkloadKind::find(&owner.api_version, &owner.kind)?;
        let key = NamespacedName::new(state.row.key.namespace.clone(), owner.name.as_str());
        unstructured::last_written(&self.api, resource_of(kind)?, &key)?
            .pointer(template_pointer(kind))
            .cloned()
    }
}

/// Builds a workload's unstructured object from the controller's state. Fields that the controller does not
/// read keep their old values; for a new object they come from the owner's template.
fn document_of(state: &WorkloadState, old: Option<&Value>, template: Option<Value>) -> Value {
    let workload = &state.workload;
    let mut document = old.cloned().unwrap_or_else(|| {
        json!({
            "apiVersion": state.row.kind.api_version(), "kind": state.row.kind.as_str(),
            "metadata": plain(serde_json::to_value(&workload.metadata)),
        })
    });
    let own = defaulted(workload);
    if !spec_matches(&document, workload, own.as_ref()) {
        let spec = spec_of(workload);
        // Usually only the scale has changed.
        let mut scaled = document.clone();
        for field in ["replicas", "parallelism"] {
            if let Some(number) = spec.get(field) {
                put(&mut scaled, "spec", field, number.clone());
            }
        }
        let mut plain = document;
        if let Some(fields) = plain.as_object_mut() {
            fields.insert("spec".to_owned(), spec);
        }
        let whole = template.map(|template| with_template(plain.clone(), template));
        let fits =
            [Some(scaled), whole].into_iter().flatten().find(|it| spec_matches(it, workload, own.as_ref()));
        document = fits.unwrap_or(plain);
    }
    for (name, value) in &workload.metadata.annotations {
        let annotations = document["metadata"].as_object_mut().map(|metadata| metadata.entry("annotations"));
        let annotations = annotations.and_then(|it| it.or_insert_with(|| json!({})).as_object_mut());
        if let Some(annotations) = annotations {
            annotations.insert(name.to_string(), value.to_string().into());
        }
    }
    let generation = match old {
        None => 1,
        Some(old) => {
            let has_changed = old.get("spec") != document.get("spec");
            old["metadata"]["generation"].as_i64().unwrap_or(1) + i64::from(has_changed)
        }
    };
    for (field, value) in status_of(state, generation) {
        put(&mut document, "status", field, value);
    }
    document
}

/// Replaces the pod template of an unstructured workload, keeping the existing template labels.
fn with_template(mut document: Value, mut template: Value) -> Value {
    let labels = document.pointer("/spec/template/metadata/labels").cloned().unwrap_or_else(|| json!({}));
    put(&mut template, "metadata", "labels", labels);
    put(&mut document, "spec", "template", template);
    document
}

/// Whether an unstructured object's spec matches `workload`, with or without API server defaults.
fn spec_matches(document: &Value, workload: &Workload, defaulted: Option<&Workload>) -> bool {
    let Ok(Living::Workload(written)) = read(workload.kind(), document) else { return false };
    let is_as = |own: &Workload| has_same_spec(own, Workload::clone(&written));
    is_as(workload) || defaulted.is_some_and(is_as)
}

fn spec_of(workload: &Workload) -> Value {
    plain(match &workload.spec {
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
        Ok(Living::Workload(workload)) => Some(*workload),
        _ => None,
    }
}

fn put(document: &mut Value, part: &str, field: &str, value: Value) {
    let part = document.as_object_mut().map(|fields| fields.entry(part));
    if let Some(part) = part.and_then(|part| part.or_insert_with(|| json!({})).as_object_mut()) {
        part.insert(field.to_owned(), value);
    }
}

/// Recursively removes null and empty fields, which a manifest would omit.
fn plain(value: Result<Value, serde_json::Error>) -> Value {
    fn without_empty(value: Value) -> Value {
        match value {
            Value::Object(fields) => {
                let is_kept = |value: &Value| match value {
                    Value::Null => false,
                    Value::String(text) => !text.is_empty(),
                    Value::Array(elements) => !elements.is_empty(),
                    Value::Object(fields) => !fields.is_empty(),
                    _ => true,
                };
                let fields = fields.into_iter().map(|(field, value)| (field, without_empty(value)));
                Value::Object(fields.filter(|(_, value)| is_kept(value)).collect::<Map<_, _>>())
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
    let condition = |type_: &str, is_so: bool, reason: &str| json!({"type": type_, "status": if is_so { "True" } else { "False" }, "reason": reason});
    let seen = ("observedGeneration", json!(generation));
    let is_complete = [state.updated, row.current, row.ready].iter().all(|count| *count == row.desired);
    match row.kind {
        WorkloadKind::Deployment => vec![
            seen,
            ("replicas", json!(row.current)),
            ("updatedReplicas", json!(state.updated)),
            ("readyReplicas", json!(row.ready)),
            ("availableReplicas", json!(row.ready)),
            ("unavailableReplicas", json!((row.desired - row.ready).max(0))),
            (
                "conditions",
                json!([
                    if row.ready >= row.desired {
                        condition("Available", true, "MinimumReplicasAvailable")
                    } else {
                        condition("Available", false, "MinimumReplicasUnavailable")
                    },
                    if is_complete {
                        condition("Progressing", true, "NewReplicaSetAvailable")
                    } else {
                        condition("Progressing", true, "ReplicaSetUpdated")
                    },
                ]),
            ),
        ],
        WorkloadKind::ReplicaSet => vec![
            seen,
            ("replicas", json!(row.current)),
            ("fullyLabeledReplicas", json!(row.current)),
            ("readyReplicas", json!(row.ready)),
            ("availableReplicas", json!(row.ready)),
        ],
        WorkloadKind::StatefulSet => vec![
            seen,
            ("replicas", json!(row.current)),
            ("currentReplicas", json!(row.current)),
            ("updatedReplicas", json!(state.updated)),
            ("readyReplicas", json!(row.ready)),
            ("availableReplicas", json!(row.ready)),
        ],
        WorkloadKind::DaemonSet => vec![
            seen,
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
                ("succeeded", json!(state.ended.0)),
                ("failed", json!(state.ended.1)),
            ];
            status.extend(state.started.map(|at| ("startTime", time(at))));
            if let Some((at, is_success, reason)) = &state.finished {
                let mut over = condition(if *is_success { "Complete" } else { "Failed" }, true, reason);
                over["lastTransitionTime"] = time(*at);
                status.push(("conditions", json!([over])));
                if *is_success {
                    status.push(("completionTime", time(*at)));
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
