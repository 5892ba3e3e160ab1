//! The query parameter `fieldValidation`, with which a client chooses how unknown fields are handled (KEP-2885).

use http::HeaderValue;
use serde_json::Value;

use schedscope_sandbox::store::requests::{StatusError, invalid_fields};

use crate::route::{Query, Target};

/// Returns a `Warning` header for each unknown field of an object or a merge patch.
///
/// # Errors
/// Returns the fields as an error instead if the client has asked for strict validation, as kubectl does.
pub(super) fn check(target: &Target, query: &Query, body: &Value) -> Result<Vec<HeaderValue>, StatusError> {
    let directive = query.get("fieldValidation");
    if directive == "Ignore" || !matches!(target.subresource.as_deref(), None | Some("status")) {
        return Ok(Vec::new());
    }

    // The directives of a strategic merge patch start with a dollar sign.
    let unknown =
        invalid_fields(target.id, body).into_iter().filter(|it| it.is_unknown && !it.path.contains('$'));
    let messages: Vec<String> = unknown
        .map(|field| match field.suggestion {
            Some(meant) => format!("unknown field {:?} (did you mean {meant}?)", field.path),
            None => format!("unknown field {:?}", field.path),
        })
        .collect();

    if directive == "Strict" && !messages.is_empty() {
        let kind = target.id.get().kind;
        return Err(StatusError::bad_request(format!(
            "{kind} in version {:?} cannot be handled as a {kind}: strict decoding error: {}",
            target.id.get().version,
            messages.join(", ")
        )));
    }
    Ok(messages.iter().filter_map(|message| format!("299 - {message:?}").parse().ok()).collect())
}
