//! An ordered log of sandbox changes for the component that serves its API. Disabled by default.

use schedscope_api::watch::WatchEvent;
use schedscope_scheduler::view::ObjectEvent;

use crate::store::unstructured::UnstructuredChange;

/// An entry in the change feed.
#[derive(Clone, Debug, PartialEq)]
pub enum FeedEntry {
    /// A change to an object that the scheduler reads.
    Object(WatchEvent),
    /// A change to any other object.
    Document(UnstructuredChange),
    /// An Event that the scheduler emitted for a pod.
    Event(ObjectEvent),
}

/// The entries that have not been drained yet.
#[derive(Clone, Debug, Default)]
pub(crate) struct ChangeFeed {
    pub is_enabled: bool,
    entries: Vec<FeedEntry>,
}

impl ChangeFeed {
    /// Appends an entry if the feed is enabled.
    pub fn push(&mut self, entry: impl FnOnce() -> FeedEntry) {
        if self.is_enabled {
            self.entries.push(entry());
        }
    }

    pub fn drain(&mut self) -> Vec<FeedEntry> {
        std::mem::take(&mut self.entries)
    }
}
