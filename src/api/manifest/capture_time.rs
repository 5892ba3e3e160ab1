//! Estimates when a snapshot was taken from the times in its objects.

use std::time::Duration;

use crate::{Time, control_plane};

/// The namespace of the kubelets' Leases.
const NODE_LEASE_NAMESPACE: &str = "kube-node-lease";
/// How far a time that a tenant can write may be ahead of all others. A kubelet renews the conditions of its node
/// every five minutes.
const MAX_TENANT_LEAD: Duration = Duration::from_secs(600);
/// The same for an input with only creation times, in which Events are the only sign of how long a pod has waited.
const MAX_LEAD_WITHOUT_HEARTBEAT: Duration = Duration::from_secs(30 * 24 * 3600);

/// Estimates when an input was captured from its timestamps, separating those that a tenant can write.
#[derive(Default)]
pub(super) struct CaptureTime {
    /// The newest time that no tenant can write.
    trusted: Option<Time>,
    /// Whether a node or a component of the control plane has written a time.
    has_heartbeat: bool,
    /// The timestamps that a tenant can write, and that may be newer than `trusted`.
    claimed: Vec<Time>,
}

impl CaptureTime {
    /// Adds a creation time, which only the API server sets.
    pub(super) fn add_creation(&mut self, time: Option<Time>) {
        self.trusted = self.trusted.max(time);
    }

    /// Adds a time that a client wrote in an object of `namespace`, which is empty if the object has none.
    pub(super) fn add_written(&mut self, time: Option<Time>, namespace: &str) {
        if namespace.is_empty() || namespace == NODE_LEASE_NAMESPACE || control_plane::is_trusted(namespace) {
            self.trusted = self.trusted.max(time);
            self.has_heartbeat |= time.is_some();
        } else if time > self.trusted {
            self.claimed.extend(time);
        }
    }

    /// Returns the newest plausible time. An input without any trusted time is not a cluster's own output, so all
    /// of its times count.
    pub(super) fn finish(self) -> Option<Time> {
        let lead = if self.has_heartbeat { MAX_TENANT_LEAD } else { MAX_LEAD_WITHOUT_HEARTBEAT };
        let limit = self.trusted.map(|time| time.saturating_add(lead));
        let plausible = self.claimed.into_iter().filter(|time| limit.is_none_or(|limit| *time <= limit));
        plausible.max().max(self.trusted)
    }
}
