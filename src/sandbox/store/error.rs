//! Errors of the sandbox's API.

use std::fmt;

use schedscope_api::{Kind, NamespacedName, Str};
use schedscope_scheduler::effect::{ApiFailure, ApiFailureReason};

use super::denial::{Denial, error_list};
use super::object_limit::TooManyObjects;

const MAX_LISTED_ERRORS: usize = 20;

/// An error from a write. The messages match the API server's.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ApiError {
    /// The object does not exist.
    #[error("{resource} {name:?} not found")]
    NotFound {
        /// The resource with its group, such as `pods`.
        resource: String,
        /// The object's name.
        name: Str,
    },
    /// The write conflicts with the object's current state.
    #[error("Operation cannot be fulfilled on {resource} {name:?}: {reason}")]
    Conflict {
        /// The resource, such as `pods/binding`.
        resource: String,
        /// The object's name.
        name: Str,
        /// Description of the conflict.
        reason: String,
    },
    /// The object already exists.
    #[error("{resource} {name:?} already exists")]
    AlreadyExists {
        /// The resource with its group.
        resource: String,
        /// The object's name.
        name: Str,
    },
    /// A field has an invalid value.
    #[error("{kind} {name:?} is invalid: {field}: {reason}")]
    Invalid {
        /// The object's kind with its group.
        kind: String,
        /// The object's name.
        name: Str,
        /// The field's path.
        field: String,
        /// Why the value is invalid.
        reason: String,
    },
    /// Several fields have invalid values.
    #[error("{kind} {name:?} is invalid: {}", error_list(.errors))]
    InvalidFields {
        /// The object's kind with its group.
        kind: String,
        /// The object's name.
        name: Str,
        /// The errors; at least two.
        errors: Vec<FieldError>,
    },
    /// An admission plugin denies the object.
    #[error("{resource} {name:?} is forbidden: {denial}")]
    Forbidden {
        /// The resource, such as `pods`.
        resource: String,
        /// The object's name.
        name: Str,
        /// Why the object is denied.
        denial: Box<Denial>,
    },
    /// An unstructured object cannot be decoded.
    #[error(transparent)]
    Malformed(#[from] DecodeError),
    /// The sandbox has reached its object limit.
    #[error(transparent)]
    TooManyObjects(#[from] TooManyObjects),
}

/// An invalid value of a field.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{field}: {reason}")]
pub struct FieldError {
    /// The field's path.
    pub field: String,
    /// Why the value is invalid.
    pub reason: String,
}

impl ApiError {
    /// Returns the reason of an admission plugin, if one denied the object.
    pub fn denial(&self) -> Option<&Denial> {
        match self {
            Self::Forbidden { denial, .. } => Some(denial),
            _ => None,
        }
    }

    /// Returns the message without the object's name, which differs between the attempts of a controller.
    pub fn cause(&self) -> String {
        match self {
            Self::Forbidden { denial, .. } => denial.to_string(),
            Self::Invalid { field, reason, .. } => format!("{field}: {reason}"),
            Self::InvalidFields { errors, .. } => error_list(errors),
            other => other.to_string(),
        }
    }

    /// Whether admission or validation rejected the object, so that a retry fails until a policy or a quota's usage
    /// changes.
    pub const fn is_rejection(&self) -> bool {
        matches!(self, Self::Forbidden { .. } | Self::Invalid { .. } | Self::InvalidFields { .. })
    }

    /// Returns the path of the first invalid field, and the reason.
    pub(super) fn invalid_field(&self) -> Option<(&str, &str)> {
        match self {
            Self::Invalid { field, reason, .. } => Some((field.as_str(), reason.as_str())),
            Self::InvalidFields { errors, .. } => {
                errors.first().map(|it| (it.field.as_str(), it.reason.as_str()))
            }
            _ => None,
        }
    }

    pub(super) fn check_fields(kind: &str, name: &Str, errors: Vec<FieldError>) -> Result<(), Self> {
        match errors.as_slice() {
            [] => Ok(()),
            [only] => Err(Self::invalid(kind, name, &only.field, only.reason.as_str())),
            _ => Err(Self::InvalidFields { kind: kind.to_owned(), name: name.clone(), errors }),
        }
    }

    pub(super) fn forbidden(kind: Kind, name: &Str, denial: Denial) -> Self {
        Self::Forbidden { resource: resource_name(kind), name: name.clone(), denial: Box::new(denial) }
    }

    pub(super) fn invalid(kind: &str, name: &Str, field: &str, reason: impl Into<String>) -> Self {
        let kind = kind.to_owned();
        let field = field.to_owned();
        Self::Invalid { kind, name: name.clone(), field, reason: reason.into() }
    }

    pub(super) fn conflict(resource: impl Into<String>, name: &Str, reason: String) -> Self {
        Self::Conflict { resource: resource.into(), name: name.clone(), reason }
    }
}

impl From<ApiError> for ApiFailure {
    fn from(error: ApiError) -> Self {
        let reason = match error {
            ApiError::NotFound { .. } => ApiFailureReason::NotFound,
            ApiError::Conflict { .. } => ApiFailureReason::Conflict,
            _ => ApiFailureReason::Other,
        };
        Self { reason, message: error.to_string() }
    }
}

/// The reason why an unstructured object cannot be decoded.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DecodeError {
    /// The value, which should be of the given kind, is not a JSON object.
    #[error("a {0} must be a JSON object")]
    NotAnObject(&'static str),
    /// The `metadata` of an object of the given kind is not a JSON object.
    #[error("{0}: metadata must be an object")]
    Metadata(&'static str),
    /// A field does not match the schema of the kind.
    #[error("{kind} in version {version:?} cannot be handled as a {kind}: {reason}")]
    Schema {
        /// The object's kind.
        kind: &'static str,
        /// The API version within the group.
        version: &'static str,
        /// The deserializer's message.
        reason: String,
    },
}

/// An initial object that admission rejected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AdmissionError {
    /// Index of the object in the input.
    pub index: usize,
    /// The object's kind.
    pub kind: Kind,
    /// The object's namespace and name.
    pub key: NamespacedName,
    /// Why the object was rejected.
    pub error: ApiError,
}

/// All initial objects that admission rejected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AdmissionErrors {
    /// The errors, in input order.
    pub errors: Vec<AdmissionError>,
}

impl std::error::Error for AdmissionErrors {}

impl fmt::Display for AdmissionErrors {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (position, AdmissionError { error, .. }) in self.errors.iter().take(MAX_LISTED_ERRORS).enumerate()
        {
            write!(f, "{}{error}", if position > 0 { "\n" } else { "" })?;
        }
        if self.errors.len() > MAX_LISTED_ERRORS {
            write!(f, "\nand {} more errors", self.errors.len() - MAX_LISTED_ERRORS)?;
        }
        Ok(())
    }
}

/// Returns the group-qualified resource name used in API server errors.
pub(crate) fn resource_name(kind: Kind) -> String {
    match kind.api_version().rsplit_once('/') {
        Some((group, _)) => format!("{}.{group}", kind.resource()),
        None => kind.resource().to_owned(),
    }
}

/// Returns the API server's NotFound error for an object.
pub fn not_found(kind: Kind, key: &NamespacedName) -> ApiError {
    ApiError::NotFound { resource: resource_name(kind), name: key.name.clone() }
}

/// Checks the UID and resourceVersion of a written object against the stored ones. Each pair is
/// `[stored, written]`; an empty written value is not a precondition.
pub(super) fn check_preconditions(
    resource: String,
    name: &Str,
    [stored_uid, uid]: [&str; 2],
    [stored_version, version]: [&str; 2],
) -> Result<(), ApiError> {
    let reason = if !uid.is_empty() && uid != stored_uid {
        format!("Precondition failed: UID in precondition: {uid}, UID in object meta: {stored_uid}")
    } else if !version.is_empty() && version != stored_version {
        "the object has been modified; please apply your changes to the latest version and try again"
            .to_owned()
    } else {
        return Ok(());
    };
    Err(ApiError::conflict(resource, name, reason))
}

/// Returns the conflict of a deletion whose precondition on `field` does not hold.
pub(super) fn deletion_conflict(
    resource: String,
    name: &Str,
    field: &str,
    expected: &str,
    found: &str,
) -> ApiError {
    let reason = format!(
        "the {field} in the precondition ({expected}) does not match the {field} in record ({found}). The object \
         might have been deleted and then recreated"
    );
    ApiError::conflict(resource, name, reason)
}
