//! Reads and writes unstructured (JSON) objects, which are stored next to the projections that the scheduler reads.
//!
//! For kinds that the scheduler reads, the projection is the source of truth. An unstructured object is
//! stored only if it was written through this module, and later changes by the sandbox (a binding, a
//! condition, a taint, a claim's volume) are merged into it on read. An object without an unstructured form
//! is served from its projection. Other kinds exist only in unstructured form. Resource versions share the
//! API's counter; UIDs, generations and creation timestamps are assigned as in kube-apiserver. Fields that
//! the scheduler does not read are defaulted only if clients rely on them.

mod defaults;
pub(super) mod fields;
mod merge;
pub(crate) mod storage;

use std::sync::Arc;

use serde_json::{Map, Value, json};

use schedscope_api::label::{name_errors, path_segment_errors};
use schedscope_api::manifest::decode_json;
use schedscope_api::{Duration, Kind, NamespacedName, Object, Time};

use super::admission::{PodLevelDefaulting, PriorityClasses, admit};
use super::api::{SandboxApi, keep_identity};
use super::error::{ApiError, DecodeError, check_preconditions};
use super::field_manager::is_equal_except_times;
use super::resources::ResourceId;
pub(crate) use defaults::apply_defaults;
pub(super) use defaults::default_pod;
pub(crate) use fields::is_owned_by;
pub use fields::{array_at, key_of, set_metadata, string_at};
use fields::{set_field, set_managed_fields, strip_server_metadata};
pub use storage::UnstructuredChange;

/// The part of an object that a write updates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UpdateScope {
    /// The entire object, as written by a simulated controller.
    Whole,
    /// Everything except the status, if the kind has a status subresource.
    Main,
    /// Only the status.
    Status,
}

/// Returns an object.
pub fn get(api: &SandboxApi, id: ResourceId, key: &NamespacedName) -> Option<Arc<Value>> {
    match api.unstructured.projection_kind(id, key) {
        None => api.unstructured.get(id, key).cloned(),
        Some(kind) => api.objects().get(kind, key).map(|object| Arc::new(from_projection(api, &object))),
    }
}

/// Returns an object, or `NotFound`.
pub(super) fn require(
    api: &SandboxApi,
    id: ResourceId,
    key: &NamespacedName,
) -> Result<Arc<Value>, ApiError> {
    get(api, id, key)
        .ok_or_else(|| ApiError::NotFound { resource: id.get().qualified(), name: key.name.clone() })
}

pub(crate) fn exists(api: &SandboxApi, id: ResourceId, key: &NamespacedName) -> bool {
    match api.unstructured.projection_kind(id, key) {
        None => api.unstructured.get(id, key).is_some(),
        Some(kind) => api.objects().get(kind, key).is_some(),
    }
}

/// Returns all objects of a resource, sorted by key.
pub fn list(api: &SandboxApi, id: ResourceId) -> Vec<(NamespacedName, Arc<Value>)> {
    let projections = id.get().projection.into_iter().flat_map(|kind| api.objects().of_kind(kind));
    let mut all: Vec<_> =
        projections.map(|object| (object.key(), Arc::new(from_projection(api, &object)))).collect();
    all.extend(api.unstructured.without_projection(id).map(|(key, value)| (key.clone(), Arc::clone(value))));
    all.sort_by(|(a, _), (b, _)| a.cmp(b));
    all
}

/// Returns the unstructured form of a projection: the stored object with later changes merged in.
pub fn from_projection(api: &SandboxApi, object: &Object) -> Value {
    api.unstructured.merge_projection(object)
}

/// Returns an object as it was last written, without later changes by the sandbox.
pub(crate) fn last_written<'a>(
    api: &'a SandboxApi,
    id: ResourceId,
    key: &NamespacedName,
) -> Option<&'a Value> {
    api.unstructured.get(id, key).map(AsRef::as_ref)
}

/// Whether this object, matched by UID, is a terminal pod that only clients still see.
pub fn is_terminal_pod(api: &SandboxApi, object: &Object) -> bool {
    let key = object.key();
    object.kind() == Kind::Pod
        && api.unstructured.terminal_pods.contains(&key)
        && last_written(api, ResourceId::PODS, &key)
            .is_some_and(|pod| string_at(pod, "/metadata/uid") == &*object.metadata().uid)
}

/// Creates an object. A kind that the scheduler does not read keeps a supplied UID and creation timestamp.
///
/// # Errors
/// Returns an error if the object cannot be decoded, already exists, or is rejected by admission.
pub fn create(
    api: &mut SandboxApi,
    id: ResourceId,
    mut value: Value,
    now: Time,
) -> Result<Arc<Value>, ApiError> {
    let key = normalize(id, &mut value)?;
    check_names(id, &key)?;
    apply_defaults(id.get(), &mut value);

    if let Some(kind) = api.unstructured.projection_kind(id, &key) {
        strip_server_metadata(&mut value);
        let mut object = decode_projection(id, kind, &value)?;
        if object.metadata().generation == 0 && id.get().has_status {
            object.metadata_mut().generation = 1;
        }
        api.create(object, now)?;

        // Terminal pods are not stored.
        if api.objects().get(kind, &key).is_none() {
            return Ok(Arc::new(value));
        }
        api.unstructured.insert(id, key.clone(), Arc::new(value));
        return require(api, id, &key);
    }

    if exists(api, id, &key) {
        return Err(ApiError::AlreadyExists { resource: id.get().qualified(), name: key.name });
    }

    let supplied = |pointer| Some(string_at(&value, pointer).to_owned()).filter(|text| !text.is_empty());
    let uid = supplied("/metadata/uid").unwrap_or_else(|| api.unstructured.next_uid(id, &key));
    let created =
        supplied("/metadata/creationTimestamp").unwrap_or_else(|| now.truncate_to_second().to_rfc3339());

    strip_server_metadata(&mut value);
    set_metadata(&mut value, "uid", uid);
    set_metadata(&mut value, "creationTimestamp", created);
    if id.get().has_status {
        set_metadata(&mut value, "generation", 1);
    }
    Ok(api.write_unstructured(id, key, value))
}

/// Updates an object or its status. A UID or resourceVersion in `value` is a precondition.
///
/// # Errors
/// Returns an error if the object cannot be decoded or does not exist, or if a precondition fails.
pub fn update(
    api: &mut SandboxApi,
    id: ResourceId,
    mut value: Value,
    scope: UpdateScope,
    now: Time,
) -> Result<Arc<Value>, ApiError> {
    let key = normalize(id, &mut value)?;
    let old = require(api, id, &key)?;
    let [uids, versions] = ["/metadata/uid", "/metadata/resourceVersion"]
        .map(|pointer| [string_at(&old, pointer), string_at(&value, pointer)]);
    check_preconditions(id.get().qualified(), &key.name, uids, versions)?;

    let mut new = merged(id, &old, value, scope);
    apply_defaults(id.get(), &mut new);
    if is_equal_except_times(&new, &old) {
        return Ok(old);
    }

    let Some(kind) = api.unstructured.projection_kind(id, &key) else {
        if is_terminating(&new) && !has_finalizers(&new) {
            api.remove_unstructured(id, &key);
            return Ok(Arc::new(new));
        }
        return Ok(api.write_unstructured(id, key, new));
    };

    update_projection(api, decode_projection(id, kind, &new)?, now)?;
    if api.objects().get(kind, &key).is_none() {
        if kind == Kind::Pod {
            api.store_terminal_pod(key, new.clone());
        }
        return Ok(Arc::new(new));
    }

    strip_server_metadata(&mut new);
    api.unstructured.insert(id, key.clone(), Arc::new(new));
    require(api, id, &key)
}

fn update_projection(api: &mut SandboxApi, object: Object, now: Time) -> Result<(), ApiError> {
    let kind = object.kind();
    let key = object.key();
    let old = api.get(kind, &key)?;
    let classes = PriorityClasses::new(&api.objects().priority_classes);
    let mut object = admit(object, &classes, PodLevelDefaulting::OnDecode, now)?;
    keep_identity(&old, &mut object);
    if matches!(&object, Object::Pod(pod) if pod.is_terminal()) {
        api.remove(kind, &key);
    } else {
        api.store(object);
    }
    Ok(())
}

/// Deletes an object: a pod after its grace period, or `grace_seconds` if given; anything else once its
/// finalizers are removed. Dependents are not deleted.
///
/// # Errors
/// Returns `NotFound` if the object does not exist.
pub fn delete(
    api: &mut SandboxApi,
    id: ResourceId,
    key: &NamespacedName,
    grace_seconds: Option<u64>,
    now: Time,
) -> Result<(), ApiError> {
    match (api.unstructured.projection_kind(id, key), grace_seconds) {
        (Some(Kind::Pod), Some(0)) => {
            api.pod(key)?;
            api.remove(Kind::Pod, key);
        }
        (Some(Kind::Pod), Some(seconds)) => api.delete_pod_within(key, Duration::from_secs(seconds), now)?,
        (Some(kind), _) => {
            api.delete(kind, key, now)?;
            if kind == Kind::Node && api.objects().node(&key.name).is_none() {
                api.remove_pods_on_node(&key.name);
            }
        }
        (None, _) => {
            let old = require(api, id, key)?;
            if id == ResourceId::PODS || !has_finalizers(&old) {
                api.remove_unstructured(id, key);
            } else if !is_terminating(&old) {
                let mut value = Value::clone(&old);
                set_metadata(&mut value, "deletionTimestamp", now.truncate_to_second().to_rfc3339());
                api.write_unstructured(id, key.clone(), value);
            }
        }
    }
    Ok(())
}

/// Marks the API as served and stores the manifests' objects in unstructured form. This includes terminal
/// pods and supported kinds that the scheduler does not read. Returns an error for each rejected object.
pub fn serve_manifests(
    api: &mut SandboxApi,
    values: impl IntoIterator<Item = Value>,
    now: Time,
) -> Vec<ApiError> {
    api.set_served();

    let mut errors = Vec::new();
    for mut value in values {
        let id = ResourceId::of_kind(string_at(&value, "/apiVersion"), string_at(&value, "/kind"));
        // The server manages Events and Leases itself.
        let Some(id) = id.filter(|id| !matches!(id.get().kind, "Event" | "Lease")) else { continue };

        // In a dump, these entries are often as large as the rest of the object.
        set_managed_fields(&mut value, None);
        let Some(kind) = id.get().projection else {
            errors.extend(create(api, id, value, now).err());
            continue;
        };

        let Ok(key) = normalize(id, &mut value) else { continue };
        apply_defaults(id.get(), &mut value);
        if api.objects().get(kind, &key).is_some() {
            strip_server_metadata(&mut value);
            api.unstructured.insert(id, key, value.into());
        } else if kind == Kind::Pod && matches!(string_at(&value, "/status/phase"), "Succeeded" | "Failed") {
            if string_at(&value, "/metadata/uid").is_empty() {
                set_metadata(&mut value, "uid", format!("pod/{key}"));
            }
            api.store_terminal_pod(key, value);
        }
    }
    errors
}

/// Stores the unstructured form of a pod created from `template`, with all of the template's fields.
pub(crate) fn store_pod_from_template(api: &mut SandboxApi, pod: &NamespacedName, template: &Value) {
    let field = |name: &str| template.get(name).cloned().unwrap_or_else(|| json!({}));
    let mut value =
        json!({"apiVersion": "v1", "kind": "Pod", "metadata": field("metadata"), "spec": field("spec")});
    strip_server_metadata(&mut value);
    set_managed_fields(&mut value, None);
    apply_defaults(ResourceId::PODS.get(), &mut value);
    if api.objects().pods.contains_key(pod) {
        api.unstructured.insert(ResourceId::PODS, pod.clone(), value.into());
    }
}

/// Sets `apiVersion` and `kind`, defaults or removes the namespace, and returns the object's key.
fn normalize(id: ResourceId, value: &mut Value) -> Result<NamespacedName, DecodeError> {
    let resource = id.get();
    let fields = value.as_object_mut().ok_or(DecodeError::NotAnObject(resource.kind))?;
    fields.insert("apiVersion".to_owned(), resource.api_version().into());
    fields.insert("kind".to_owned(), resource.kind.into());
    let metadata = fields.entry("metadata").or_insert_with(|| json!({}));
    let metadata = metadata.as_object_mut().ok_or(DecodeError::Metadata(resource.kind))?;
    if !resource.is_namespaced {
        metadata.shift_remove("namespace");
    } else if metadata.get("namespace").and_then(Value::as_str).is_none_or(str::is_empty) {
        metadata.insert("namespace".to_owned(), "default".into());
    }
    Ok(key_of(value))
}

fn check_names(id: ResourceId, key: &NamespacedName) -> Result<(), ApiError> {
    let resource = id.get();
    let kind = id.get().qualified_kind();
    if key.name.is_empty() {
        let reason = "Required value: name or generateName is required";
        return Err(ApiError::invalid(&kind, &key.name, "metadata.name", reason));
    }
    let errors = match resource.group {
        "rbac.authorization.k8s.io" | "policy" => path_segment_errors(&key.name),
        _ => name_errors(&key.name),
    };
    let Some(error) = errors.first() else { return Ok(()) };
    Err(ApiError::invalid(
        &kind,
        &key.name,
        "metadata.name",
        format!("Invalid value: {:?}: {error}", key.name),
    ))
}

/// Returns the object to store after updating `scope` of `old`.
fn merged(id: ResourceId, old: &Value, mut new: Value, scope: UpdateScope) -> Value {
    let has_status = id.get().has_status;
    if scope == UpdateScope::Status {
        let written = std::mem::replace(&mut new, old.clone());
        set_field(&mut new, "status", written.get("status").cloned());
        set_managed_fields(&mut new, written.pointer("/metadata/managedFields").cloned());
    } else if scope == UpdateScope::Main && has_status {
        set_field(&mut new, "status", old.get("status").cloned());
    }

    strip_server_metadata(&mut new);
    for field in ["uid", "resourceVersion", "generation", "creationTimestamp", "deletionTimestamp"] {
        if let Some(value) = old.get("metadata").and_then(|metadata| metadata.get(field)) {
            set_metadata(&mut new, field, value.clone());
        }
    }

    if has_status && scope != UpdateScope::Status && differs_outside_status(old, &new) {
        let generation = old.pointer("/metadata/generation").and_then(Value::as_i64).unwrap_or_default();
        set_metadata(&mut new, "generation", generation + 1);
    }
    new
}

/// Whether two objects differ outside of metadata and status.
fn differs_outside_status(a: &Value, b: &Value) -> bool {
    let rest = |value: &Value| {
        let fields = value.as_object().into_iter().flatten();
        let fields = fields.filter(|(field, _)| !matches!(field.as_str(), "metadata" | "status"));
        fields.map(|(field, value)| (field.clone(), value.clone())).collect::<Map<String, Value>>()
    };
    rest(a) != rest(b)
}

fn is_terminating(value: &Value) -> bool {
    value.pointer("/metadata/deletionTimestamp").is_some()
}

fn has_finalizers(value: &Value) -> bool {
    !array_at(value, "/metadata/finalizers").is_empty()
}

fn decode_projection(id: ResourceId, kind: Kind, value: &Value) -> Result<Object, DecodeError> {
    decode_json(kind, value).map_err(|error| DecodeError::Schema {
        kind: id.get().kind,
        version: id.get().version,
        reason: error.to_string(),
    })
}

#[cfg(test)]
mod tests;
