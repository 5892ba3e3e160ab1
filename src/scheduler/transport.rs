//! The interface through which a backend executes extender calls.

use crate::framework::extender::{ExtenderCall, ExtenderResponse};

/// A transport for extender calls.
pub trait ExtenderTransport: std::fmt::Debug + Send + Sync {
    /// Makes the call and blocks until it completes.
    fn call(&self, call: &ExtenderCall) -> ExtenderResponse;
}
