//! The scheduler's internal structures as data for display: the cache beside the snapshot and the watched
//! objects, the heaps of the queue, and the plugins of each profile. The scheduler never reads them.

mod nodes;
mod profiles;
mod queue;
mod watch_events;

pub use crate::cache::SnapshotUpdate;
pub use crate::queue::Backoff;
pub use nodes::{NodeStores, NodeVersions, SnapshotCopy, Zone};
pub use profiles::{EnabledBy, PluginInstance, PluginNames, ProfileView, Profiles};
pub use queue::{Heap, HeapName, InFlightEntry, QueueEntry, QueueInternals};
pub use watch_events::{HandledEvent, QueueSizes, WatchAction};

use crate::sampling::NodeSampling;

/// Maximum number of entries in each list of pods, nodes or events.
pub(crate) const LISTED_MAX: usize = 50;

/// The scheduler's internal state at one point in time. It shares its data with the scheduler.
#[derive(Clone, Debug, Default)]
pub struct Internals {
    /// The nodes according to the watches, the cache and the snapshot.
    pub nodes: NodeStores,
    /// The heaps of the queue, and the in-flight pods and events.
    pub queue: QueueInternals,
    /// The index in the snapshot at which the next search starts (`nextStartNodeIndex`).
    pub next_start_index: usize,
    /// The size of a search of all nodes, with the profile of the newest cycle.
    pub sampling: NodeSampling,
    /// The last watch events, oldest first. Recorded only with tracing or in lean mode.
    pub watch_events: Vec<HandledEvent>,
    /// The counters before the last phase or cycle ran. Whatever is numbered higher has changed since.
    pub step_start: StepStart,
    /// Number of effects whose result is pending.
    pub n_pending_effects: usize,
}

/// The scheduler's counters when it was last commanded to run a phase or a cycle.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StepStart {
    /// The generation of the cache.
    pub generation: u64,
    /// The generation of the snapshot.
    pub snapshot_generation: u64,
    /// Number of watch events recorded.
    pub n_watch_events: u64,
    /// Number of queue moves logged.
    pub(crate) n_moves: u64,
}
