//! activeQ, the in-flight pods and the in-flight events.
//!
//! A pod is *in flight* from its pop until its attempt has a result. During that time it is in no queue, so a
//! cluster event cannot requeue it, and its cycle works on a snapshot from before the event. If the event were
//! lost, a rejected pod would wait in unschedulablePods for a change that has already happened.
//!
//! Events are therefore stored while any pod is in flight. When an attempt fails, the queueing hints run on the
//! events since that pod's pop, as if they arrived now. Pops and events draw their numbers from one counter, so all
//! pods share one list.
//!
//! # Example
//!
//! ```text
//! 1  pop web
//! 2  event: node-3 is added
//! 3  pop db
//! 4  event: a pod is deleted
//! ```
//!
//! If `web` is rejected, events 2 and 4 can requeue it. For `db` only event 4 can, because its snapshot has
//! `node-3`. Once `web` is done, no pod needs event 2, and it is dropped.
//!
//! # Invariants
//!
//! - The events are sorted by their numbers, and none is older than the oldest pod in flight.
//! - Every pop ends with a call of `done`. Otherwise the list grows for as long as the scheduler runs.
//!
//! Mirrors `pkg/scheduler/backend/queue/active_queue.go`. The caller decides which pods to move to activeQ.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use crate::framework::saved::{RestoreError, StateReader, StateWriter, Value, save_fields, saved_struct};
use crate::framework::{ClusterEvent, Plugin, QueuedPodInfo};
use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, Object, Time, Uid};

use super::sorted_pods::SortedPods;

/// A cluster event that arrived while pods were in flight.
#[derive(Clone, Debug)]
pub(super) struct InFlightEvent {
    /// Position in the sequence of all pops and events.
    pub(super) sequence: u64,
    pub(super) event: ClusterEvent,
    pub(super) old: Option<Object>,
    pub(super) new: Option<Object>,
}

/// A pod in flight.
#[derive(Clone, Debug)]
pub(super) struct InFlight {
    /// Position of the pop in the sequence of all pops and events. Only later events apply to the pod.
    pub(super) sequence: u64,
    /// The pod when it was popped.
    pub(super) pod: Arc<Pod>,
    /// Time of the pop.
    pub(super) since: Time,
}

/// activeQ with the in-flight pods and events.
#[derive(Clone, Debug)]
pub(super) struct ActiveQueue {
    queue: Arc<SortedPods>,
    in_flight_pods: BTreeMap<Uid, InFlight>,
    in_flight_events: Arc<VecDeque<InFlightEvent>>,
    sequence: u64,
}

impl ActiveQueue {
    pub(super) fn new(queue_sort: Arc<dyn Plugin>) -> Self {
        Self {
            queue: Arc::new(SortedPods::new(queue_sort)),
            in_flight_pods: BTreeMap::new(),
            in_flight_events: Arc::default(),
            sequence: 0,
        }
    }

    /// Saves the in-flight pods and events.
    pub(super) fn save_in_flight(&self, writer: &mut StateWriter) -> Value {
        save_fields!(writer; pods: self.in_flight_pods => Uid, events: *self.in_flight_events, sequence: self.sequence)
    }

    pub(super) fn restore_in_flight(
        &mut self,
        saved: &Value,
        reader: &StateReader<'_>,
    ) -> Result<(), RestoreError> {
        self.in_flight_pods = reader.field(saved, "pods")?;
        self.in_flight_events = Arc::new(reader.field(saved, "events")?);
        self.sequence = reader.field(saved, "sequence")?;
        Ok(())
    }

    pub(super) fn pods(&self) -> &SortedPods {
        &self.queue
    }

    pub(super) fn has(&self, key: &NamespacedName) -> bool {
        self.queue.get(key).is_some()
    }

    pub(super) fn insert(
        &mut self,
        key: NamespacedName,
        info: Arc<QueuedPodInfo>,
    ) -> Option<Arc<QueuedPodInfo>> {
        // A constant time key leaves the order entirely to QueueSort.
        Arc::make_mut(&mut self.queue).insert(key, Time::ZERO, info)
    }

    pub(super) fn remove(&mut self, key: &NamespacedName) -> Option<Arc<QueuedPodInfo>> {
        if !self.has(key) {
            return None;
        }
        Arc::make_mut(&mut self.queue).remove(key)
    }

    pub(super) fn pop_first(&mut self) -> Option<Arc<QueuedPodInfo>> {
        if self.queue.is_empty() {
            return None;
        }
        Arc::make_mut(&mut self.queue).pop_first()
    }

    pub(super) fn is_in_flight(&self, uid: &str) -> bool {
        self.in_flight_pods.contains_key(uid)
    }

    pub(super) fn in_flight_pods(&self) -> &BTreeMap<Uid, InFlight> {
        &self.in_flight_pods
    }

    pub(super) fn in_flight_events(&self) -> &VecDeque<InFlightEvent> {
        &self.in_flight_events
    }

    /// Marks a pod as in flight. Returns `false` if it already is.
    pub(super) fn mark_in_flight(&mut self, pod: Arc<Pod>, now: Time) -> bool {
        if self.is_in_flight(pod.uid()) {
            return false;
        }
        self.sequence += 1;
        let uid = pod.uid().clone();
        self.in_flight_pods.insert(uid, InFlight { sequence: self.sequence, pod, since: now });
        true
    }

    /// Stores an event for the in-flight pods. Does nothing if no pod is in flight.
    pub(super) fn add_event_if_any_in_flight(
        &mut self,
        event: ClusterEvent,
        old: Option<&Object>,
        new: Option<&Object>,
    ) {
        if self.in_flight_pods.is_empty() {
            return;
        }
        self.sequence += 1;
        Arc::make_mut(&mut self.in_flight_events).push_back(InFlightEvent {
            sequence: self.sequence,
            event,
            old: old.cloned(),
            new: new.cloned(),
        });
    }

    /// Returns the events since the pod was popped, or `None` if it is not in flight.
    pub(super) fn cluster_events_for_pod(&self, uid: &str) -> Option<Vec<InFlightEvent>> {
        let popped_at = self.in_flight_pods.get(uid)?.sequence;
        let first = self.in_flight_events.partition_point(|event| event.sequence < popped_at);
        Some(self.in_flight_events.range(first..).cloned().collect())
    }

    /// Removes a pod from the in-flight set and drops the events that no other in-flight pod needs.
    pub(super) fn done(&mut self, uid: &str) {
        if self.in_flight_pods.remove(uid).is_none() || self.in_flight_events.is_empty() {
            return;
        }
        let oldest = self.in_flight_pods.values().map(|pod| pod.sequence).min();
        let unneeded = match oldest {
            Some(oldest) => self.in_flight_events.partition_point(|event| event.sequence < oldest),
            None => self.in_flight_events.len(),
        };
        if unneeded > 0 {
            Arc::make_mut(&mut self.in_flight_events).drain(..unneeded);
        }
    }
}

saved_struct!(InFlightEvent { sequence, event, old, new });
saved_struct!(InFlight { sequence, pod, since });
