//! The queue as it is built: three heaps, the unschedulable pods, and the list of in-flight pods and events.

use std::sync::Arc;

use crate::framework::{ClusterEvent, QueuedPodInfo};
use crate::named_enum::named_enum;
use crate::queue::Backoff;
use schedscope_api::{NamespacedName, Time};

named_enum! {
    /// A structure in which the queue stores pods.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum HeapName {
        /// Ordered by the QueueSort plugin.
        Active => "activeQ",
        /// Rejected pods, ordered by the end of their backoff and then by the QueueSort plugin.
        Backoff => "podBackoffQ",
        /// Pods whose attempt ended with an error, ordered by the end of their backoff.
        ErrorBackoff => "podErrorBackoffQ",
        /// A map without an order, listed by name.
        Unschedulable => "unschedulablePods",
    }
}

/// A queued pod.
#[derive(Clone, Debug)]
pub struct QueueEntry {
    /// The pod with its timestamps and counts.
    pub info: Arc<QueuedPodInfo>,
    /// The backoff after its last failure.
    pub backoff: Backoff,
    /// When the leftover flush will move the pod out of unschedulablePods.
    pub flush_at: Option<Time>,
    /// Whether the pod has moved since the last step started.
    pub has_moved: bool,
}

/// The contents of one structure.
#[derive(Clone, Debug)]
pub struct Heap {
    /// The structure.
    pub name: HeapName,
    /// Number of pods.
    pub len: usize,
    /// The first pods, in order.
    pub first: Vec<QueueEntry>,
}

/// An entry of the list in which the queue orders pops and events (`inFlightEvents`).
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum InFlightEntry {
    /// A pod was popped. The later events are replayed if its attempt fails.
    Pod(NamespacedName),
    /// An event arrived, for an object if it has one.
    Event(ClusterEvent, Option<NamespacedName>),
}

/// The contents of the queue.
#[derive(Clone, Debug, Default)]
pub struct QueueInternals {
    /// The structures, in the order of [`HeapName::ALL`].
    pub heaps: Vec<Heap>,
    /// Whether podBackoffQ is popped when activeQ is empty (`SchedulerPopFromBackoffQ`).
    pub pops_from_backoff: bool,
    /// The newest in-flight pods and events, oldest first.
    pub in_flight: Vec<InFlightEntry>,
    /// Number of in-flight pods and events.
    pub n_in_flight: usize,
}

impl QueueInternals {
    /// Returns the pod that the next pop takes, and where it is.
    pub fn next_pop(&self) -> Option<(HeapName, &QueueEntry)> {
        let is_popped =
            |name| name == HeapName::Active || name == HeapName::Backoff && self.pops_from_backoff;
        let mut heaps = self.heaps.iter().filter(|heap| is_popped(heap.name));
        heaps.find_map(|heap| Some((heap.name, heap.first.first()?)))
    }
}
