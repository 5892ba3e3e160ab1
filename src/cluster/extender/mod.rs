//! The HTTP client for scheduler extenders.

mod http;
mod http_errors;
#[cfg(test)]
mod tests;
mod tls;
mod whole_objects;

pub use http::HttpTransport;

pub use tls::{TlsError, TlsProblem};
pub use whole_objects::WholeObjects;
