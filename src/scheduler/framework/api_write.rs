//! API writes requested by plugins.
//!
//! Upstream plugins call the client directly, in PreBind and PostFilter. Here a write is an effect of the
//! core. The driver performs it and passes the result back as an input.

use crate::framework::saved::{saved_enum, saved_struct};
use schedscope_api::Object;

/// How an object is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum WriteVerb {
    /// POST of a new object. A name that ends with `-` is a prefix (`generateName`).
    Create,
    /// PUT of the whole object. Its resourceVersion, if set, is a precondition.
    Update,
    /// PUT of the status. The object's resourceVersion, if set, is a precondition.
    UpdateStatus,
    /// PATCH of the status fields that are set in the object.
    PatchStatus,
    /// PATCH of a ResourceClaim's status that deletes the consumers in the object's `reservedFor`. The other consumers
    /// stay, because other binding cycles add and remove theirs concurrently.
    RemoveReservation,
    /// DELETE of the object. Its UID, if set, is a precondition.
    Delete,
}

impl WriteVerb {
    /// Returns the verb as spelled in audit logs and RBAC rules.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Create => "create",
            Self::Update | Self::UpdateStatus => "update",
            Self::PatchStatus | Self::RemoveReservation => "patch",
            Self::Delete => "delete",
        }
    }
}

/// A change to one object.
#[derive(Clone, Debug, PartialEq)]
pub struct ApiWrite {
    /// The API verb.
    pub verb: WriteVerb,
    /// The desired state of the object.
    pub object: Object,
}

/// The classes of API errors that the scheduler distinguishes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ApiFailureReason {
    /// The object does not exist.
    NotFound,
    /// The object has been modified or is already bound.
    Conflict,
    /// Any other error.
    Other,
}

/// The API server's error for a failed effect.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct ApiFailure {
    /// The class of the error.
    pub reason: ApiFailureReason,
    /// The server's message.
    pub message: String,
}

/// The result of a write: the object as now stored, or its last state if it was deleted.
pub type WriteResult = Result<Object, ApiFailure>;

saved_enum!(WriteVerb { Create, Update, UpdateStatus, PatchStatus, Delete, RemoveReservation });
saved_struct!(ApiWrite { verb, object });
saved_enum!(ApiFailureReason { NotFound, Conflict, Other });
saved_struct!(ApiFailure { reason, message => Message });
