//! Executes write requests from clients of the sandbox's API, with kube-apiserver semantics.
//!
//! A request is a value, so it can be stored as a sandbox operation, rewound and re-executed. Besides plain
//! writes this module supports patches, server-side apply, bindings, evictions that respect
//! PodDisruptionBudgets, namespace deletion and cascading deletion. Any propagation policy other than orphaning
//! is treated as background deletion.

pub mod patch;
mod pod_validation;
mod status;

use std::cell::LazyCell;
use std::sync::Arc;

use serde_json::{Value, json};

use schedscope_api::manifest::validation::{self, InvalidField};
use schedscope_api::{Kind, NamespacedName, Object, Str, Time, Uid};

use super::api::SandboxApi;
use super::error::{ApiError, FieldError, deletion_conflict};
use super::eviction::evict;
use super::field_manager::{FieldManager, ManagedWrite};
use super::resources::ResourceId;
use super::unstructured::fields::{set_field, strip_server_metadata};
use super::unstructured::{self, UpdateScope, array_at, is_owned_by, require, set_metadata, string_at};
use patch::{MAX_DEPTH, PatchKind, depth, patched};
pub(crate) use pod_validation::is_valid_pod_update;
pub use status::StatusError;

/// A write request from a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientRequest {
    /// The target resource.
    pub resource: ResourceId,
    /// Namespace and name of the target object.
    pub key: NamespacedName,
    /// The operation to perform.
    pub verb: ClientVerb,
    /// The owner of the fields that the request writes.
    pub manager: FieldManager,
}

impl ClientRequest {
    /// Returns the object that a create, update, patch or apply makes of `live`, with its `managedFields` but before
    /// validation and defaulting.
    ///
    /// # Errors
    /// Returns an error if `live` is required and missing, a patch fails, fields conflict, or the verb is another one.
    pub fn written_object(&self, live: Option<&Value>, now: Time) -> Result<Value, StatusError> {
        let resource = self.resource;
        let key = &self.key;
        let manager = &self.manager;
        let scope = self.verb.scope().ok_or_else(|| StatusError::bad_request("the request has no object"))?;
        let write = ManagedWrite { resource, manager, scope, live, now };

        let is_main = manager.subresource.is_empty();
        let object = match (&self.verb, live) {
            (ClientVerb::Create(object), _) => {
                ManagedWrite { live: None, ..write }.update(Value::clone(object))
            }
            (ClientVerb::Update(object, _), Some(_)) => write.update(Value::clone(object)),
            (ClientVerb::Patch { kind, patch, .. }, Some(live)) => write.update(patched(live, *kind, patch)?),
            (ClientVerb::Apply { config, is_forced, .. }, _) if live.is_some() || is_main => {
                write.apply(config, *is_forced)?
            }
            _ => return Err(StatusError::not_found(resource, &key.name)),
        };

        // The entries of `managedFields` repeat the nesting of the object five levels further down.
        if depth(&object) > MAX_DEPTH + 5 {
            return Err(StatusError::bad_request(format!(
                "the object is nested more than {MAX_DEPTH} levels deep"
            )));
        }
        Ok(object)
    }

    /// Returns a short description of the request.
    pub fn text(&self) -> String {
        let object = format!("{} {}", self.resource.get().kind.to_lowercase(), self.key);
        match &self.verb {
            ClientVerb::Create(_) => format!("created {object}"),
            ClientVerb::Update(..) | ClientVerb::Patch { .. } => format!("changed {object}"),
            ClientVerb::Apply { .. } => format!("applied {object}"),
            ClientVerb::Delete(_) => format!("deleted {object}"),
            ClientVerb::DeleteMany(keys, _) => {
                format!("deleted {} {}", keys.len(), self.resource.get().plural)
            }
            ClientVerb::Bind { node, .. } => format!("bound {} to {node}", self.key),
            ClientVerb::Evict(_) => format!("evicted {}", self.key),
        }
    }
}

/// The operation of a write request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ClientVerb {
    /// POST.
    Create(Arc<Value>),
    /// PUT.
    Update(Arc<Value>, UpdateScope),
    /// PATCH.
    Patch {
        /// The patch format.
        kind: PatchKind,
        /// The patch body.
        patch: Arc<Value>,
        /// The part of the object to patch.
        scope: UpdateScope,
    },
    /// PATCH with server-side apply. A missing object is created.
    Apply {
        /// The fields that the manager specifies.
        config: Arc<Value>,
        /// The part of the object to apply them to.
        scope: UpdateScope,
        /// Whether conflicting fields are taken over from their managers.
        is_forced: bool,
    },
    /// DELETE.
    Delete(DeleteOptions),
    /// DELETE of several objects of the resource in one namespace, or in the cluster.
    DeleteMany(Arc<[NamespacedName]>, DeleteOptions),
    /// POST of a Binding.
    Bind {
        /// The target node.
        node: Str,
        /// Optional precondition on the pod's UID.
        uid: Option<Uid>,
    },
    /// POST of an Eviction.
    Evict(DeleteOptions),
}

impl ClientVerb {
    /// Returns the part of the object that the request sends, or `None` if it sends no object.
    pub const fn scope(&self) -> Option<UpdateScope> {
        match self {
            Self::Create(_) => Some(UpdateScope::Main),
            Self::Update(_, scope) | Self::Patch { scope, .. } | Self::Apply { scope, .. } => Some(*scope),
            Self::Delete(_) | Self::DeleteMany(..) | Self::Bind { .. } | Self::Evict(_) => None,
        }
    }
}

/// Options for a deletion.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct DeleteOptions {
    /// `gracePeriodSeconds`.
    pub grace_seconds: Option<u64>,
    /// Whether dependents are orphaned instead of deleted.
    pub is_orphaning: bool,
    /// Precondition on the object's UID.
    pub uid: Option<String>,
    /// Precondition on the object's resourceVersion.
    pub resource_version: Option<String>,
}

/// The result of a request: the object's current or last state, or `None` for a request on several objects.
pub type RequestResult = Result<Option<Arc<Value>>, StatusError>;

/// Executes a request.
///
/// # Errors
/// Returns the error status if the request is rejected. Nothing is changed in that case.
pub fn execute(api: &mut SandboxApi, request: &ClientRequest, now: Time) -> RequestResult {
    let id = request.resource;
    let key = &request.key;
    match &request.verb {
        ClientVerb::Create(_) => create(api, id, key, request.written_object(None, now)?, now).map(Some),
        ClientVerb::Update(_, scope) | ClientVerb::Patch { scope, .. } | ClientVerb::Apply { scope, .. } => {
            let old = unstructured::get(api, id, key);
            let new = request.written_object(old.as_deref(), now)?;
            let new = with_key(id, key, new)?;
            match old {
                Some(old) => update(api, request, &old, new, *scope, now).map(Some),
                None => create(api, id, key, new, now).map(Some),
            }
        }
        ClientVerb::Delete(options) => delete(api, id, key, options, now).map(Some),
        ClientVerb::DeleteMany(keys, options) => {
            keys.iter().try_for_each(|key| delete_if_exists(api, id, key, options, now))?;
            Ok(None)
        }
        ClientVerb::Bind { node, uid } => {
            let pod = api.pod(key)?;
            api.bind(key, uid.as_ref().unwrap_or(pod.uid()), node, now)?;
            Ok(unstructured::get(api, id, key))
        }
        ClientVerb::Evict(options) => {
            let old = object_to_delete(api, ResourceId::PODS, key, options)?;
            if api.objects().pods.contains_key(key) {
                evict(api, key, options.grace_seconds, now)?;
            } else {
                // Evicting a terminal pod is not a disruption.
                unstructured::delete(api, ResourceId::PODS, key, None, now)?;
            }
            Ok(Some(old))
        }
    }
}

fn create(
    api: &mut SandboxApi,
    id: ResourceId,
    key: &NamespacedName,
    mut value: Value,
    now: Time,
) -> Result<Arc<Value>, StatusError> {
    // Only a Node, registered by its kubelet, keeps its status on creation.
    if id.get().has_status && id.get().projection != Some(Kind::Node) {
        set_field(&mut value, "status", None);
    }

    strip_server_metadata(&mut value);
    set_metadata(&mut value, "name", &*key.name);
    if id.get().is_namespaced {
        check_namespace(api, id, key)?;
        set_metadata(&mut value, "namespace", &*key.namespace);
    }

    validate(id, &key.name, None, &value)?;
    Ok(unstructured::create(api, id, value, now)?)
}

/// Returns the invalid and unknown fields of an object of a resource.
pub fn invalid_fields(id: ResourceId, object: &Value) -> Vec<InvalidField> {
    validation::validate(&id.get().api_version(), id.get().kind, object, schedscope_cel::selector_error)
}

/// Returns whether the object of an executed request still has an invalid field that can change where pods run.
pub(crate) fn leaves_decisive_error(api: &SandboxApi, request: &ClientRequest) -> bool {
    let stored = unstructured::get(api, request.resource, &request.key);
    stored.is_some_and(|object| invalid_fields(request.resource, &object).iter().any(|it| it.is_decisive))
}

/// Rejects the invalid values that `old` does not have. Whether unknown fields are an error is the client's choice.
pub(crate) fn validate(id: ResourceId, name: &Str, old: Option<&Value>, new: &Value) -> Result<(), ApiError> {
    let known = LazyCell::new(|| old.map(|old| invalid_fields(id, old)).unwrap_or_default());
    let added = invalid_fields(id, new).into_iter().filter(|it| !it.is_unknown && !known.contains(it));

    let errors = added.map(|it| FieldError { reason: it.message(), field: it.path }).collect();
    ApiError::check_fields(&id.get().qualified_kind(), name, errors)
}

/// Checks that a new object's namespace exists and is not terminating.
fn check_namespace(api: &SandboxApi, id: ResourceId, key: &NamespacedName) -> Result<(), StatusError> {
    let namespace = api.get(Kind::Namespace, &NamespacedName::cluster(key.namespace.clone()))?;
    if namespace.metadata().deletion_timestamp.is_some() {
        let message = format!(
            "{} {:?} is forbidden: unable to create new content in namespace {} because it is being terminated",
            id.get().qualified(),
            key.name,
            key.namespace
        );
        return Err(StatusError::new(403, "Forbidden", message));
    }
    Ok(())
}

fn update(
    api: &mut SandboxApi,
    request: &ClientRequest,
    old: &Value,
    mut new: Value,
    scope: UpdateScope,
    now: Time,
) -> Result<Arc<Value>, StatusError> {
    validate(request.resource, &request.key.name, Some(old), &new)?;
    if request.resource == ResourceId::PODS && scope == UpdateScope::Main {
        pod_validation::check_update(&request.key.name, old, &mut new)?;
    }
    Ok(unstructured::update(api, request.resource, new, scope, now)?)
}

/// Gives an object the name and namespace of the request, unless it has others.
fn with_key(id: ResourceId, key: &NamespacedName, mut new: Value) -> Result<Value, StatusError> {
    let name = new.pointer("/metadata/name").and_then(Value::as_str).unwrap_or(&key.name);
    if name != &*key.name {
        return Err(StatusError::bad_request(format!(
            "the name of the object ({name}) does not match the name on the URL ({})",
            key.name
        )));
    }
    set_metadata(&mut new, "name", &*key.name);

    if id.get().is_namespaced {
        let namespace = string_at(&new, "/metadata/namespace");
        if !namespace.is_empty() && namespace != &*key.namespace {
            return Err(StatusError::bad_request(
                "the namespace of the provided object does not match the namespace sent on the request",
            ));
        }
        set_metadata(&mut new, "namespace", &*key.namespace);
    }
    Ok(new)
}

/// Returns an object if it meets the preconditions of a deletion.
fn object_to_delete(
    api: &SandboxApi,
    id: ResourceId,
    key: &NamespacedName,
    options: &DeleteOptions,
) -> Result<Arc<Value>, ApiError> {
    let object = require(api, id, key)?;
    for (field, expected, pointer) in [
        ("UID", &options.uid, "/metadata/uid"),
        ("ResourceVersion", &options.resource_version, "/metadata/resourceVersion"),
    ] {
        let found = string_at(&object, pointer);
        if let Some(expected) = expected.as_deref().filter(|expected| *expected != found) {
            return Err(deletion_conflict(id.get().qualified(), &key.name, field, expected, found));
        }
    }
    Ok(object)
}

fn delete(
    api: &mut SandboxApi,
    id: ResourceId,
    key: &NamespacedName,
    options: &DeleteOptions,
    now: Time,
) -> Result<Arc<Value>, StatusError> {
    let old = object_to_delete(api, id, key, options)?;

    if id.get().projection == Some(Kind::Namespace) {
        delete_namespace(api, id, key, now)?;
        return Ok(unstructured::get(api, id, key).unwrap_or(old));
    }

    unstructured::delete(api, id, key, options.grace_seconds, now)?;
    if id != ResourceId::PODS && !unstructured::exists(api, id, key) {
        let uid = string_at(&old, "/metadata/uid");
        for (id, key) in dependents(api, uid) {
            if options.is_orphaning {
                remove_owner(api, id, &key, uid, now)?;
            } else {
                delete_if_exists(api, id, &key, &DeleteOptions::default(), now)?;
            }
        }
    }
    Ok(unstructured::get(api, id, key).unwrap_or(old))
}

/// Deletes an object, unless it was already deleted as a dependent of another.
fn delete_if_exists(
    api: &mut SandboxApi,
    id: ResourceId,
    key: &NamespacedName,
    options: &DeleteOptions,
    now: Time,
) -> Result<(), StatusError> {
    match delete(api, id, key, options, now) {
        Ok(_) | Err(StatusError { code: 404, .. }) => Ok(()),
        Err(error) => Err(error),
    }
}

fn dependents(api: &SandboxApi, uid: &str) -> Vec<(ResourceId, NamespacedName)> {
    let is_owned = |object: &Object| object.metadata().owner_references.iter().any(|owner| owner.uid == uid);
    let mut dependents = Vec::new();
    for id in ResourceId::all() {
        let projections = id.get().projection.into_iter().flat_map(|kind| api.objects().of_kind(kind));
        dependents.extend(projections.filter(is_owned).map(|object| (id, object.key())));
        let others = api.unstructured.without_projection(id).filter(|(_, value)| is_owned_by(value, uid));
        dependents.extend(others.map(|(key, _)| (id, key.clone())));
    }
    dependents
}

fn remove_owner(
    api: &mut SandboxApi,
    id: ResourceId,
    key: &NamespacedName,
    uid: &str,
    now: Time,
) -> Result<(), ApiError> {
    let mut value = Arc::unwrap_or_clone(require(api, id, key)?);
    let mut owners = array_at(&value, "/metadata/ownerReferences").to_vec();
    owners.retain(|owner| owner["uid"] != uid);
    if let Some(metadata) = value.get_mut("metadata") {
        set_field(metadata, "ownerReferences", (!owners.is_empty()).then(|| owners.into()));
    }
    unstructured::update(api, id, value, UpdateScope::Whole, now).map(drop)
}

/// Deletes the contents of a namespace, and the namespace once it is empty.
fn delete_namespace(
    api: &mut SandboxApi,
    id: ResourceId,
    key: &NamespacedName,
    now: Time,
) -> Result<(), StatusError> {
    if matches!(&*key.name, "default" | "kube-system" | "kube-public") {
        let message = format!("namespaces {:?} is forbidden: this namespace may not be deleted", key.name);
        return Err(StatusError::new(403, "Forbidden", message));
    }

    for id in ResourceId::namespaced() {
        for key in api.keys_in(id, &key.name) {
            unstructured::delete(api, id, &key, None, now)?;
        }
    }

    if api.is_namespace_empty(&key.name) {
        api.remove(Kind::Namespace, key);
    } else if let Some(mut namespace) = api.objects().get(Kind::Namespace, key)
        && namespace.metadata().deletion_timestamp.is_none()
    {
        namespace.metadata_mut().deletion_timestamp = Some(now.truncate_to_second());
        api.write(namespace);
        let mut value = Arc::unwrap_or_clone(require(api, id, key)?);
        set_field(&mut value, "status", Some(json!({"phase": "Terminating"})));
        unstructured::update(api, id, value, UpdateScope::Status, now)?;
        api.terminating_namespaces.insert(key.name.clone());
    }
    Ok(())
}

#[cfg(test)]
mod tests;
