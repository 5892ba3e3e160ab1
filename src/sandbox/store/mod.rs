//! The sandbox's API: an in-memory object store with API server write semantics.
//!
//! [`SandboxApi`] stores the objects and emits watch events. The other modules are functions over it:
//! [`writes`] for the scheduler's plugins, [`requests`] for HTTP clients, [`field_manager`] for server-side apply,
//! [`eviction`] for the eviction subresource, and [`unstructured`] for objects as JSON.
//!
//! Responses and errors follow kube-apiserver v1.36,
//! verbatim where the scheduler passes them on. The store reads no clock and does not depend on the
//! controllers or the sandbox.

pub mod admission;
mod api;
pub mod denial;
mod error;
pub mod eviction;
pub mod field_manager;
pub mod node_state;
pub mod object_limit;
mod preserved_fields;
mod rejections;
pub mod requests;
pub mod resources;
mod stuck_pods;
#[cfg(test)]
mod tests;
pub mod unstructured;
pub mod writes;

pub use api::{Applied, SandboxApi, grace_period};
pub(crate) use api::{pod_condition, set_condition};
pub(crate) use error::resource_name;
pub use error::{AdmissionError, AdmissionErrors, ApiError, DecodeError, FieldError, not_found};
pub use preserved_fields::keep_status;
pub use rejections::{CreateRejection, CreateRejections, ObjectRef};
