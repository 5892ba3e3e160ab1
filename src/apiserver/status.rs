//! Builds `Status` responses for failures and successes.

use http::StatusCode;
use serde_json::{Value, json};

use schedscope_sandbox::store::requests::StatusError;
use schedscope_sandbox::store::resources::ResourceId;
use schedscope_sandbox::store::unstructured::string_at;

use crate::body::{ApiResponse, json_response};
use crate::watch_cache::CachedObject;

/// The object that a `Status` refers to.
#[derive(Clone, Debug, Default)]
pub(super) struct StatusDetails {
    pub(super) name: String,
    pub(super) resource: Option<ResourceId>,
}

pub(super) fn failure(error: &StatusError, subject: &StatusDetails) -> Value {
    let mut details = json!({});
    let name = if subject.name.is_empty() { &error.name } else { &subject.name };
    // kubectl prints the message of an Invalid error only if the details are empty.
    let is_bare = error.reason == "Invalid" && error.causes.is_empty();

    if !name.is_empty() && !is_bare {
        details["name"] = name.clone().into();
    }
    if !is_bare && let Some(resource) = subject.resource {
        if !resource.get().group.is_empty() {
            details["group"] = resource.get().group.into();
        }
        // kube-apiserver sets `details.kind` to the resource for some reasons and to the kind for others.
        let uses_kind = error.reason == "Invalid";
        details["kind"] = if uses_kind { resource.get().kind } else { resource.get().plural }.into();
    }
    if !error.causes.is_empty() {
        details["causes"] = error.causes.clone().into();
    }

    json!({
        "kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Failure", "message": error.message,
        "reason": error.reason, "details": details, "code": error.code,
    })
}

pub(super) fn error_response(error: &StatusError, subject: &StatusDetails) -> ApiResponse {
    let code = StatusCode::from_u16(error.code).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
    json_response(code, &failure(error, subject))
}

/// Returns the success `Status` response for a deletion or a binding.
pub(super) fn success(code: StatusCode, subject: &StatusDetails, uid: &str) -> ApiResponse {
    let mut status = json!({"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Success"});
    if let Some(resource) = subject.resource {
        let mut details = json!({"name": subject.name, "kind": resource.get().plural});
        if !resource.get().group.is_empty() {
            details["group"] = resource.get().group.into();
        }
        if !uid.is_empty() {
            details["uid"] = uid.into();
        }
        status["details"] = details;
    }
    if code == StatusCode::CREATED {
        status["code"] = 201.into();
    }
    json_response(code, &status)
}

/// Returns the 409 Conflict error for a stale resourceVersion.
pub(super) fn stale_version(id: ResourceId, name: &str) -> StatusError {
    let message = format!(
        "Operation cannot be fulfilled on {} {name:?}: the object has been modified; please apply your changes to the \
         latest version and try again",
        id.get().qualified()
    );
    StatusError::new(409, "Conflict", message)
}

/// Checks a client's resourceVersion, if it is set, against the cached object.
pub(super) fn check_version(
    id: ResourceId,
    cached: &CachedObject,
    object: &Value,
) -> Result<(), StatusError> {
    let version = string_at(object, "/metadata/resourceVersion");
    let is_current = version.is_empty() || version == cached.version.to_string();
    if is_current { Ok(()) } else { Err(stale_version(id, &cached.key.name)) }
}

pub(super) fn unknown_resource() -> StatusError {
    StatusError::new(404, "NotFound", "the server could not find the requested resource")
}

pub(super) fn method_not_allowed() -> StatusError {
    let message = "the server does not allow this method on the requested resource";
    StatusError::new(405, "MethodNotAllowed", message)
}
