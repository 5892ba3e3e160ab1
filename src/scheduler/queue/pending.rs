//! Read-only snapshots of the queue's contents, for display.

use std::sync::Arc;

use crate::framework::QueuedPodInfo;
use schedscope_api::objects::Pod;
use schedscope_api::{Duration, Time};

/// A pod in backoffQ.
#[derive(Clone, Debug, PartialEq)]
pub struct BackoffPod {
    /// The pod. Its `backoff_expiration` is the end of the backoff.
    pub info: Arc<QueuedPodInfo>,
    /// Remaining backoff. Zero during the second in which the backoff expires.
    pub remaining: Duration,
    /// Total backoff, before the deadline is truncated to a whole second.
    pub duration: Duration,
    /// Whether the pod is in the error backoff queue, which is never popped early.
    pub is_error: bool,
}

/// A pod in unschedulablePods; a gated one has a `gating_plugin`.
#[derive(Clone, Debug, PartialEq)]
pub struct UnschedulablePod {
    /// The pod.
    pub info: Arc<QueuedPodInfo>,
    /// When the leftover flush will move the pod, or `None` if the flush cannot move it.
    pub flush_at: Option<Time>,
}

/// A pod whose attempt has not finished.
#[derive(Clone, Debug, PartialEq)]
pub struct InFlightPod {
    /// The pod when it was popped.
    pub pod: Arc<Pod>,
    /// Time of the pop.
    pub since: Time,
}

/// All pods in the queue.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct PendingPods {
    /// activeQ, in pop order.
    pub active: Vec<Arc<QueuedPodInfo>>,
    /// podBackoffQ and then podErrorBackoffQ, each in pop order.
    pub backoff: Vec<BackoffPod>,
    /// unschedulablePods, sorted by name.
    pub unschedulable: Vec<UnschedulablePod>,
    /// The pods in flight, in the order in which they were popped.
    pub in_flight: Vec<InFlightPod>,
}
