//! Rule-based fake extenders, and stored extender responses.

mod fake;
mod responses;
mod rules;
mod stored_response;
#[cfg(test)]
mod tests;

pub use crate::extender::fake::{FakeBind, FakeExtenderError, FakeExtenders, FakeResponse};
pub use crate::extender::stored_response::{RequestKey, StoredResponse};
