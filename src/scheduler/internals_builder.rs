//! Collects [`Internals`].

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::framework::{QueuedPodInfo, Snapshot};
use crate::queue::{PendingPods, QueueMove, QueueName};
use schedscope_api::{NamespacedName, Object, Time};

use super::Scheduler;
use super::internals::{
    HandledEvent, Heap, HeapName, InFlightEntry, Internals, LISTED_MAX, NodeStores, QueueEntry,
    QueueInternals, QueueSizes, StepStart, WatchAction,
};

/// Number of watch events that are kept.
pub(crate) const EVENTS_MAX: usize = 4;

impl Scheduler {
    /// Starts a step, from which [`Internals`] counts changes.
    pub(super) fn mark_step_start(&mut self) {
        self.log.step_start = StepStart {
            generation: self.cache.generation(),
            snapshot_generation: self.used_snapshot().map_or(0, Snapshot::generation),
            n_watch_events: self.log.n_watch_events,
            n_moves: self.log.n_moves,
        };
    }

    /// Returns the internal state. While the result exists, the scheduler must copy the parts of its cache and snapshot
    /// that it changes, so request it only to show it.
    pub fn internals(&self) -> Internals {
        let snapshot = self.used_snapshot().cloned().unwrap_or_default();
        let nodes = NodeStores::new(&self.shared.objects, &self.cache, snapshot);
        let profile = self.newest_trace().and_then(|trace| self.shared.profile(&trace.profile));
        let framework = profile.map_or_else(|| self.shared.any_framework(), |profile| &profile.framework);
        // The next cycle searches the nodes of the cache.
        let n_nodes = if self.is_in_cycle() { nodes.snapshot().num_nodes() } else { nodes.n_cached() };
        Internals {
            sampling: self.node_sampling(framework, n_nodes),
            nodes,
            queue: self.queue_internals(&self.queue.pending_pods(self.shared.now)),
            next_start_index: self.next_start_node_index,
            watch_events: self.log.watch_events.iter().cloned().collect(),
            step_start: self.log.step_start,
            n_pending_effects: self.pending_effects.len(),
        }
    }

    /// Returns the snapshot of the last cycle, or `None` if it was only built in advance and no cycle has used it yet.
    /// A replay has no such snapshot, and must show the same state.
    fn used_snapshot(&self) -> Option<&Snapshot> {
        (!self.cache.is_snapshot_only_prepared()).then_some(&self.shared.snapshot)
    }

    fn queue_internals(&self, pending: &PendingPods) -> QueueInternals {
        let moves = self.moves_after(self.log.step_start.n_moves);
        let entered = moves.filter(|it| matches!(it.entry, QueueMove::Entered { .. }));
        let moved: BTreeSet<&NamespacedName> = entered.map(|it| &it.pod).collect();
        let entry = |info: &Arc<QueuedPodInfo>, flush_at: Option<Time>| QueueEntry {
            info: Arc::clone(info),
            backoff: self.queue.backoff_of(info),
            flush_at,
            has_moved: moved.contains(&info.pod().key()),
        };

        let heap = |name| {
            let (len, first) = match name {
                HeapName::Active => listed(pending.active.iter(), |info| entry(info, None)),
                HeapName::Backoff | HeapName::ErrorBackoff => {
                    let is_error = name == HeapName::ErrorBackoff;
                    let pods = pending.backoff.iter().filter(|pod| pod.is_error == is_error);
                    listed(pods, |pod| entry(&pod.info, None))
                }
                HeapName::Unschedulable => {
                    listed(pending.unschedulable.iter(), |pod| entry(&pod.info, pod.flush_at))
                }
            };
            Heap { name, len, first }
        };

        let pops = self.queue.in_flight_pops().map(|(at, pod)| (at, InFlightEntry::Pod(pod.key())));
        let events = self.queue.in_flight_events().rev().take(LISTED_MAX);
        let events =
            events.map(|(at, event, object)| (at, InFlightEntry::Event(event, object.map(Object::key))));
        let mut in_flight: Vec<_> = pops.chain(events).collect();
        in_flight.sort_by_key(|(at, _)| *at);
        let n_older = in_flight.len().saturating_sub(LISTED_MAX);

        QueueInternals {
            heaps: HeapName::ALL.into_iter().map(heap).collect(),
            pops_from_backoff: self.options.queue.pop_from_backoff_q,
            in_flight: in_flight.into_iter().skip(n_older).map(|(_, entry)| entry).collect(),
            n_in_flight: pending.in_flight.len() + self.queue.n_in_flight_events(),
        }
    }

    /// Runs `handlers` for a watch event, and records their effects if the diagnostic log is kept.
    pub(super) fn handle_watch_event(
        &mut self,
        action: WatchAction,
        object: Object,
        handlers: impl FnOnce(&mut Self, Object),
    ) {
        self.log.n_watch_events += 1;
        if !self.options.is_tracing && !self.log.is_lean {
            return handlers(self, object);
        }

        let generation = self.cache.generation();
        let queue_before = self.queue_sizes();
        handlers(self, object.clone());

        let event = HandledEvent {
            number: self.log.n_watch_events,
            action,
            kind: object.kind(),
            object: object.key(),
            generation: Some(self.cache.generation()).filter(|new| *new != generation),
            queue_before,
            queue_after: self.queue_sizes(),
            is_queued_pod: matches!(&object, Object::Pod(pod) if self.is_queued(pod.uid())),
        };

        if self.log.watch_events.len() == EVENTS_MAX {
            self.log.watch_events.pop_front();
        }
        self.log.watch_events.push_back(event);
    }

    fn queue_sizes(&self) -> QueueSizes {
        QueueSizes {
            pods: QueueName::ALL.map(|queue| self.queue.len(queue)),
            in_flight_events: self.queue.n_in_flight_events(),
        }
    }
}

/// Returns the number of pods, and the entries of the first ones.
fn listed<T>(mut pods: impl Iterator<Item = T>, entry: impl Fn(T) -> QueueEntry) -> (usize, Vec<QueueEntry>) {
    let first: Vec<QueueEntry> = pods.by_ref().take(LISTED_MAX).map(entry).collect();
    (first.len() + pods.count(), first)
}
