//! Serves the extender responses of one run to matching requests in another run.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, PoisonError};

use schedscope_sandbox::extender::{RequestKey, StoredResponse};
use schedscope_scheduler::framework::extender::{ExtenderCall, ExtenderResponse};
use schedscope_scheduler::transport::ExtenderTransport;

/// An extender transport that serves stored responses and makes no network calls.
#[derive(Debug, Default)]
pub(crate) struct ExtenderCache {
    state: Mutex<CacheState>,
}

#[derive(Debug, Default)]
struct CacheState {
    /// The latest response to each request before the current operation.
    by_digest: BTreeMap<u64, ExtenderResponse>,
    /// The latest response for each URL and pod.
    by_pod: BTreeMap<Arc<str>, ExtenderResponse>,
    /// Responses of the current operation that have not been requested yet.
    current: VecDeque<StoredResponse>,
    counts: MatchCounts,
}

/// Number of requests by how they were matched.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub(crate) struct MatchCounts {
    /// Served with the response to an identical request.
    pub exact: u64,
    /// Served with the latest response from the same extender for the same pod.
    pub same_pod: u64,
    /// Failed, because the original run had no similar request.
    pub unmatched: u64,
}

impl ExtenderCache {
    /// Loads the responses of the next operation to re-execute. Unused responses of the previous operation
    /// become past responses.
    pub fn load_responses(&self, responses: &[StoredResponse]) {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        while let Some(unused) = state.current.pop_front() {
            state.remember(unused);
        }
        state.current.extend(responses.iter().cloned());
    }

    /// Returns the match counts so far.
    pub fn counts(&self) -> MatchCounts {
        self.state.lock().unwrap_or_else(PoisonError::into_inner).counts
    }
}

impl CacheState {
    fn remember(&mut self, StoredResponse { request, response }: StoredResponse) {
        self.by_digest.insert(request.digest, response.clone());
        self.by_pod.insert(request.url_and_pod, response);
    }

    /// Returns the best response to a request, and whether it belongs to an identical request.
    fn find(&mut self, request: &RequestKey) -> Option<(ExtenderResponse, bool)> {
        let exact = self.current.iter().position(|stored| stored.request.digest == request.digest);
        let index = exact.or_else(|| {
            self.current.iter().position(|stored| stored.request.url_and_pod == request.url_and_pod)
        });
        if let Some(stored) = index.and_then(|index| self.current.remove(index)) {
            let response = stored.response.clone();
            self.remember(stored);
            return Some((response, exact.is_some()));
        }
        let exact = self.by_digest.get(&request.digest);
        Some((exact.or_else(|| self.by_pod.get(&request.url_and_pod))?.clone(), exact.is_some()))
    }
}

impl ExtenderTransport for ExtenderCache {
    fn call(&self, call: &ExtenderCall) -> ExtenderResponse {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        let Some((response, is_exact)) = state.find(&RequestKey::new(call)) else {
            state.counts.unmatched += 1;
            let message = format!("Post {:?}: the original run made no such call", call.url);
            return ExtenderResponse::Failed(message);
        };
        *(if is_exact { &mut state.counts.exact } else { &mut state.counts.same_pod }) += 1;
        response
    }
}
