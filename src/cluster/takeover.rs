//! What a new leader knows of the writes of the previous one.
//!
//! Its watch can be behind them, and some can still be on their way. A list of the Pending pods, which has every write
//! that has completed, separates both from what happens after the takeover.

use std::collections::BTreeSet;
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{Duration, Time, Uid};

/// The time for which the last bindings of the previous leader can still arrive.
const LATE_WRITES: Duration = Duration::from_secs(10);

/// The Pending pods, as listed after the Lease was acquired.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Backlog {
    /// The `resourceVersion` of the list, if it is a number.
    pub version: Option<u64>,
    /// All of the pods.
    pub pending: BTreeSet<Uid>,
    /// The pods whose condition reports a hold.
    pub held: Vec<Arc<Pod>>,
}

/// The start of this scheduler's term as the leader.
#[derive(Debug, Default)]
pub(crate) struct Takeover {
    version: Option<u64>,
    /// The pods that the previous leader may have been binding.
    inherited: BTreeSet<Uid>,
    at: Time,
    /// Whether the watch of the pods may lack writes of the previous leader.
    is_watch_behind: bool,
}

impl Takeover {
    /// `has_predecessor` is whether another scheduler has been active until now.
    pub fn new(backlog: Backlog, has_predecessor: bool, now: Time) -> Self {
        let inherited = if has_predecessor { backlog.pending } else { BTreeSet::new() };
        let is_watch_behind = has_predecessor && backlog.version.is_some();
        Self { version: backlog.version, inherited, at: now, is_watch_behind }
    }

    pub const fn is_watch_behind(&self) -> bool {
        self.is_watch_behind
    }

    /// Notes a pod that the watch has delivered. Its events are in the order of their versions.
    pub fn observe(&mut self, pod: &Pod) {
        self.is_watch_behind = self.is_watch_behind && self.precedes(pod);
    }

    /// Returns whether the previous leader can have made the binding that this version of a pod is the first to show.
    pub fn explains_binding(&self, pod: &Pod, now: Time) -> bool {
        self.precedes(pod) || self.inherited.contains(pod.uid()) && now < self.at + LATE_WRITES
    }

    /// Returns whether this version of a pod is from before the takeover.
    fn precedes(&self, pod: &Pod) -> bool {
        let version = pod.metadata.resource_version.parse::<u64>().ok();
        version.zip(self.version).is_some_and(|(version, listed)| version <= listed)
    }
}
