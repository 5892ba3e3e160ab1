//! Responses to the external requests of the current phase.
//!
//! A phase that needs a response that is not available yet is aborted. The request is sent, and the phase is
//! rerun with the responses received so far. Requests are identified by both position and content, because
//! the same request may get a different response the second time.

use super::api_write::{ApiWrite, WriteResult};
use super::extender::{ExtenderCall, ExtenderResponse};

/// An external request made by a phase.
#[derive(Clone, Debug, PartialEq)]
pub enum ExternalCall {
    /// A call to an extender.
    Extender(ExtenderCall),
    /// A write to the API server.
    Write(ApiWrite),
}

/// The response to an external request.
#[derive(Clone, Debug, PartialEq)]
pub enum CallResult {
    /// The extender's response, or the failure to reach it.
    Extender(ExtenderResponse),
    /// The result of a write to the API server.
    Write(WriteResult),
}

/// Responses in the order of their requests.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct CallResults {
    completed: Vec<(ExternalCall, CallResult)>,
    n_used: usize,
    missing: Vec<ExternalCall>,
}

impl CallResults {
    /// Resets the cursor before the phase is run or rerun.
    pub fn rewind(&mut self) {
        self.n_used = 0;
        self.missing.clear();
    }

    /// Returns the response to the next request, or records the request as missing and returns `None`.
    pub fn next_result(&mut self, call: ExternalCall) -> Option<CallResult> {
        let index = self.n_used + self.missing.len();
        match self.completed.get(index) {
            Some((completed_call, result)) if *completed_call == call && self.missing.is_empty() => {
                self.n_used += 1;
                Some(result.clone())
            }
            // If the state changed between two runs, the responses from this position on are stale.
            Some(_) | None => {
                self.completed.truncate(index);
                self.missing.push(call);
                None
            }
        }
    }

    /// Returns whether a request must be sent before the phase can continue.
    pub fn has_missing(&self) -> bool {
        !self.missing.is_empty()
    }

    /// Removes and returns the requests to send, in order.
    pub fn take_missing(&mut self) -> Vec<ExternalCall> {
        std::mem::take(&mut self.missing)
    }

    /// Adds responses, in the order of their requests.
    pub fn add(&mut self, results: impl IntoIterator<Item = (ExternalCall, CallResult)>) {
        self.completed.extend(results);
    }

    /// Discards all state at the end of the phase.
    pub fn clear(&mut self) {
        *self = Self::default();
    }
}
