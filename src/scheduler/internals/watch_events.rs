//! What the event handlers did with the last watch events.

use crate::named_enum::named_enum;
use crate::queue::QueueName;
use schedscope_api::{Kind, NamespacedName};

named_enum! {
    /// The type of a watch event.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum WatchAction {
        /// The object was created or listed.
        Added => "ADDED",
        /// The object was changed.
        Modified => "MODIFIED",
        /// The object was deleted.
        Deleted => "DELETED",
    }
}

/// The sizes of the parts of the queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct QueueSizes {
    /// Pods, in the order of [`QueueName::ALL`].
    pub pods: [usize; QueueName::ALL.len()],
    /// In-flight events.
    pub in_flight_events: usize,
}

/// A watch event with the effects of its handlers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HandledEvent {
    /// The position among all recorded events, starting at 1.
    pub number: u64,
    /// The type of the event.
    pub action: WatchAction,
    /// The kind of the object.
    pub kind: Kind,
    /// The object.
    pub object: NamespacedName,
    /// The new generation of the cache, if the handlers changed it.
    pub generation: Option<u64>,
    /// The queue before the handlers ran.
    pub queue_before: QueueSizes,
    /// The queue after the handlers ran.
    pub queue_after: QueueSizes,
    /// Whether the object is a pod in the queue, whose entry the handlers wrote.
    pub is_queued_pod: bool,
}
