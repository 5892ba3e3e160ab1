//! The `Status` of a failed request.

use serde_json::{Value, json};

use super::patch::PatchError;
use crate::store::error::ApiError;
use crate::store::eviction::EvictionError;
use crate::store::resources::ResourceId;

/// A failed request, with the fields of a `Status`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StatusError {
    /// HTTP status code.
    pub code: u16,
    /// Machine-readable reason.
    pub reason: &'static str,
    /// Human-readable message.
    pub message: String,
    /// `details.causes`.
    pub causes: Vec<Value>,
    /// `details.name`, if the request path does not contain the name.
    pub name: String,
}

impl StatusError {
    /// Creates an error without causes.
    pub fn new(code: u16, reason: &'static str, message: impl Into<String>) -> Self {
        Self { code, reason, message: message.into(), causes: Vec::new(), name: String::new() }
    }

    /// Creates a 400 Bad Request error.
    pub fn bad_request(message: impl Into<String>) -> Self {
        Self::new(400, "BadRequest", message)
    }

    /// Creates a 404 Not Found error for an object.
    pub fn not_found(resource: ResourceId, name: &str) -> Self {
        Self::new(404, "NotFound", format!("{} {name:?} not found", resource.get().qualified()))
    }

    /// Sets `details.name`.
    pub fn named(self, name: &str) -> Self {
        Self { name: name.to_owned(), ..self }
    }

    /// Creates a 422 Invalid error with a cause for `field`.
    pub fn with_field(message: impl Into<String>, field: &str, reason: &str) -> Self {
        // Map the `field.ErrorType` message to the cause type used in a Status.
        let cause = match reason.split(':').next().unwrap_or_default() {
            "Required value" => "FieldValueRequired",
            "Duplicate value" => "FieldValueDuplicate",
            "Not found" => "FieldValueNotFound",
            "Unsupported value" => "FieldValueNotSupported",
            "Forbidden" => "FieldValueForbidden",
            "Too long" => "FieldValueTooLong",
            "Too many" => "FieldValueTooMany",
            _ => "FieldValueInvalid",
        };
        let causes = vec![json!({"reason": cause, "message": reason, "field": field})];
        Self { causes, ..Self::new(422, "Invalid", message) }
    }
}

impl From<ApiError> for StatusError {
    fn from(error: ApiError) -> Self {
        let message = error.to_string();
        match error {
            ApiError::NotFound { .. } => Self::new(404, "NotFound", message),
            ApiError::Malformed(_) => Self::bad_request(message),
            ApiError::TooManyObjects(_) | ApiError::Forbidden { .. } => Self::new(403, "Forbidden", message),
            ApiError::Conflict { .. } => Self::new(409, "Conflict", message),
            ApiError::AlreadyExists { .. } => Self::new(409, "AlreadyExists", message),
            ApiError::Invalid { field, reason, name, .. } if field == "spec.priorityClassName" => {
                Self::new(403, "Forbidden", format!("pods {name:?} is forbidden: {reason}"))
            }
            ApiError::Invalid { field, reason, .. } => Self::with_field(message, &field, &reason),
            ApiError::InvalidFields { errors, .. } => {
                let causes = errors.iter().flat_map(|it| Self::with_field("", &it.field, &it.reason).causes);
                Self { causes: causes.collect(), ..Self::new(422, "Invalid", message) }
            }
        }
    }
}

impl From<PatchError> for StatusError {
    fn from(error: PatchError) -> Self {
        let (code, reason) = match error {
            PatchError::WrongType(_)
            | PatchError::UnknownDirective(_)
            | PatchError::MissingMergeKey { .. } => (400, "BadRequest"),
            PatchError::TooManyOperations(_) => (413, "RequestEntityTooLarge"),
            PatchError::InvalidOperation(_)
            | PatchError::OperationFailed { .. }
            | PatchError::CopyLimit
            | PatchError::TooDeep => (422, "Invalid"),
        };
        Self::new(code, reason, format!("the patch cannot be applied: {error}"))
    }
}

impl From<EvictionError> for StatusError {
    fn from(error: EvictionError) -> Self {
        let message = error.to_string();
        match error {
            EvictionError::NotFound(_) => Self::new(404, "NotFound", message),
            EvictionError::MultipleBudgets | EvictionError::Webhook(_) => {
                Self::new(500, "InternalError", message)
            }
            EvictionError::Budget { .. } => {
                let message = "Cannot evict pod as it would violate the pod's disruption budget.";
                let causes = vec![json!({"reason": "DisruptionBudget", "message": error.cause()})];
                Self { causes, ..Self::new(429, "TooManyRequests", message) }
            }
        }
    }
}
