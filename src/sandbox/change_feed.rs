//! An ordered log of sandbox changes for the component that serves its API. Disabled by default.

use schedscope_api::watch::WatchEvent;
use schedscope_scheduler::view::ObjectEvent;

use crate::controllers::Controllers;
use crate::simulator::{Simulator, TICK};
use crate::store::requests::{ClientRequest, RequestResult};
use crate::store::unstructured::UnstructuredChange;

/// An entry in the change log.
#[derive(Clone, Debug, PartialEq)]
pub enum FeedEntry {
    /// A change to an object that the scheduler reads.
    Object(WatchEvent),
    /// A change to any other object.
    Document(UnstructuredChange),
    /// An Event that the scheduler emitted for a pod.
    Event(ObjectEvent),
}

/// Log entries that have not been drained yet.
#[derive(Clone, Debug, Default)]
pub(super) struct ChangeFeed {
    pub(super) log: Vec<FeedEntry>,
}

impl Simulator {
    /// Enables the change log and marks the API as served.
    pub fn enable_change_feed(&mut self) {
        self.change_feed.get_or_insert_default();
        self.api.set_served();
        if let Some(world) = self.controllers.as_mut().and_then(Controllers::manager_mut) {
            world.touch_all();
        }
        self.settle();
    }

    /// Drains the change log.
    pub fn drain_change_feed(&mut self) -> Vec<FeedEntry> {
        self.change_feed.as_mut().map(|change_feed| std::mem::take(&mut change_feed.log)).unwrap_or_default()
    }

    /// Executes a client request at the current time.
    ///
    /// # Errors
    /// Returns the error status if the request is rejected. The cluster is unchanged in that case.
    pub fn execute_request(&mut self, request: &ClientRequest) -> RequestResult {
        self.now += TICK;
        let answer = self
            .check_workload(request)
            .and_then(|()| crate::store::requests::execute(&mut self.api, request, self.now));
        if answer.is_ok() {
            self.notify_controllers(request);
        }
        self.settle();
        answer
    }

    pub(super) fn report_documents(&mut self) {
        for change in self.api.take_unstructured_changes() {
            if let Some(change_feed) = &mut self.change_feed {
                change_feed.log.push(FeedEntry::Document(change));
            }
        }
    }

    pub(super) fn report_event(&mut self, event: ObjectEvent) {
        if let Some(change_feed) = &mut self.change_feed {
            change_feed.log.push(FeedEntry::Event(event));
        }
    }
}
