//! Reads the field manager of a write request, and validates the parameters and body of a server-side apply.

use serde_json::Value;

use schedscope_sandbox::store::field_manager::FieldManager;
use schedscope_sandbox::store::requests::StatusError;
use schedscope_sandbox::store::unstructured::string_at;

use crate::body::media_type;
use crate::route::{Query, Target};

const MAX_NAME_BYTES: usize = 128;

/// Returns whether a PATCH with this content type is a server-side apply.
pub(super) fn is_apply(content_type: &str) -> bool {
    matches!(media_type(content_type), "application/apply-patch+yaml" | "application/apply-patch+json")
}

/// Returns the manager of a request: its `fieldManager` parameter, or the program name in its `User-Agent`.
///
/// # Errors
/// Returns 422 if the parameter is invalid.
pub(super) fn manager_of(
    target: &Target,
    query: &Query,
    user_agent: &str,
) -> Result<FieldManager, StatusError> {
    let name = match query.get("fieldManager") {
        "" => {
            let program = user_agent.split('/').next().filter(|name| !name.is_empty()).unwrap_or("unknown");
            let mut name: String = program.chars().filter(|it| !it.is_control()).collect();
            name.truncate(name.floor_char_boundary(MAX_NAME_BYTES));
            name
        }
        name if name.len() > MAX_NAME_BYTES => {
            let reason = format!("Too long: may not be more than {MAX_NAME_BYTES} bytes");
            return Err(invalid_option("fieldManager", &reason));
        }
        name if name.contains(char::is_control) => {
            let reason = format!("Invalid value: {name:?}: must be printable");
            return Err(invalid_option("fieldManager", &reason));
        }
        name => name.to_owned(),
    };

    Ok(FieldManager { name, subresource: target.subresource.clone().unwrap_or_default() })
}

/// Checks that a server-side apply names its manager, and that its body has the expected `apiVersion` and `kind`.
///
/// # Errors
/// Returns 422 or 400 otherwise.
pub(super) fn check_apply(
    query: &Query,
    config: &Value,
    api_version: &str,
    kind: &str,
) -> Result<(), StatusError> {
    if query.get("fieldManager").is_empty() {
        return Err(invalid_option("fieldManager", "Required value: is required for apply patch"));
    }
    let sent = (string_at(config, "/apiVersion"), string_at(config, "/kind"));
    if sent == (api_version, kind) {
        return Ok(());
    }
    let (group, version) = sent.0.rsplit_once('/').unwrap_or(("", sent.0));
    Err(StatusError::bad_request(format!("invalid object type: {group}/{version}, Kind={}", sent.1)))
}

/// Checks that another kind of patch does not set `force`.
///
/// # Errors
/// Returns 422 otherwise.
pub(super) fn check_patch(query: &Query) -> Result<(), StatusError> {
    match query.get("force") {
        "" => Ok(()),
        _ => Err(invalid_option("force", "Forbidden: may not be specified for non-apply patch")),
    }
}

fn invalid_option(field: &str, reason: &str) -> StatusError {
    StatusError::with_field(
        format!("PatchOptions.meta.k8s.io \"\" is invalid: {field}: {reason}"),
        field,
        reason,
    )
}
