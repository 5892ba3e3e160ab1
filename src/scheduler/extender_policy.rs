//! How a simulation responds to the calls that its scheduler makes to extenders.
//!
//! An extender runs in a real cluster, with its own credentials. Its bind verb creates a real Binding, and some
//! extenders patch a pod while they filter. Only a scheduler that may write to the cluster calls them by default.

use std::sync::Arc;

use crate::framework::extender::{ExtenderCall, ExtenderResponse, ExtenderVerb};

/// A filter, prioritize or preempt call. It cannot hold a bind call.
#[derive(Clone, Copy, Debug)]
pub struct ExtenderQuery<'a>(&'a ExtenderCall);

impl<'a> ExtenderQuery<'a> {
    fn new(call: &'a ExtenderCall) -> Option<Self> {
        (call.verb != ExtenderVerb::Bind).then_some(Self(call))
    }

    /// Returns the request to send.
    pub const fn call(self) -> &'a ExtenderCall {
        self.0
    }
}

/// A simulation's connection to extenders, which has no way to send a bind call.
pub trait ExtenderTransport: std::fmt::Debug + Send + Sync {
    /// Sends the query and blocks until it completes.
    fn query(&self, query: ExtenderQuery<'_>) -> ExtenderResponse;
}

/// Whether a simulation calls extenders. With every policy, a Bind plugin binds the pod instead of an extender.
#[derive(Clone, Debug, Default)]
pub enum ExtenderPolicy {
    /// The scheduler continues without them.
    #[default]
    Omit,
    /// Like `Omit`, but each filter returns the nodes that it was sent. Without `nodeCacheCapable`, those are then
    /// scored without their pods, as in the cluster.
    AcceptAll,
    /// They filter, prioritize and take part in preemption, because the user has allowed it.
    Query(Arc<dyn ExtenderTransport>),
}

impl ExtenderPolicy {
    /// Returns the response to a call. Blocks if the call is sent.
    pub fn respond(&self, call: &ExtenderCall) -> ExtenderResponse {
        match (self, ExtenderQuery::new(call)) {
            (Self::Query(transport), Some(query)) => transport.query(query),
            // The result lists its nodes in the same fields as the request.
            (Self::AcceptAll, _) if call.verb == ExtenderVerb::Filter => {
                ExtenderResponse::Http { status: 200, body: call.body.clone() }
            }
            _ => ExtenderResponse::Omitted,
        }
    }
}
