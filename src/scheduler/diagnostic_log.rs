//! The scheduler's diagnostic log: past cycles, Events and moves between queues. The log is bounded, counts
//! the entries that it drops, and is not part of the digest.

use std::collections::VecDeque;
use std::sync::Arc;

use schedscope_api::{NamespacedName, Time};

use super::internals::{HandledEvent, StepStart};
use super::pod_group_trace::GroupTrace;
use super::pod_log::PodLogs;
use super::pod_names::PodNames;
use super::pod_stages::StageChange;
use super::recent_attempts::RecentAttempts;
use super::view::{CycleSummary, ObjectEvent, Pods, QueueMoveRecord};

/// Maximum number of entries of each kind.
const ENTRIES_MAX: usize = 2_000;

#[derive(Clone, Debug, Default)]
pub(super) struct DiagnosticLog {
    pub history: Arc<VecDeque<CycleSummary>>,
    pub events: Arc<VecDeque<ObjectEvent>>,
    pub moves: Arc<VecDeque<QueueMoveRecord>>,
    pub stage_changes: Arc<VecDeque<StageChange>>,
    /// Total number of stage changes logged.
    pub n_stage_changes: u64,
    /// The errors that no Event reports, such as a failed status patch.
    pub errors: Arc<VecDeque<(Time, String)>>,
    /// Total number of entries added to `history`.
    pub n_summaries: u64,
    /// Total number of entries added to `events`.
    pub n_events: u64,
    pub attempts: RecentAttempts,
    /// The trace of the most recent finished pod group cycle.
    pub last_group: Option<Arc<GroupTrace>>,
    /// The number of cycles that had started when the scheduler last restarted.
    pub n_cycles_at_restart: Option<u64>,
    /// The pod that started the most recent preemption.
    pub last_preemptor: Option<NamespacedName>,
    /// The history of each pod.
    pub pods: PodLogs,
    /// The names of all pods.
    pub pod_names: PodNames,
    /// Number of watch events that were handled.
    pub n_watch_events: u64,
    /// Unscheduled pods whose `schedulerName` matches no profile.
    pub foreign_pods: Pods,
    /// Total number of moves logged.
    pub n_moves: u64,
    /// The last watch events, oldest first.
    pub watch_events: VecDeque<HandledEvent>,
    /// The counters before the last phase or cycle ran.
    pub step_start: StepStart,
    /// Whether cycles are added to the history even though tracing is disabled.
    pub is_lean: bool,
    /// Number of entries dropped.
    pub n_dropped: u64,
}

impl DiagnosticLog {
    /// Returns the approximate size of a copy. The next entry of each kind copies all entries of that kind.
    pub fn estimated_bytes(&self) -> usize {
        /// Bytes regardless of the entries.
        const BASE: usize = 400_000;
        /// Bytes per entry, with its text, the spare capacity of its list and its share of the pod logs.
        const ENTRY: usize = 550;
        BASE + (self.history.len() + self.events.len() + self.moves.len()) * ENTRY
            + self.stage_changes.len() * size_of::<StageChange>()
    }

    pub(crate) fn add_history(&mut self, entry: CycleSummary) {
        self.n_summaries += 1;
        self.n_dropped += push_bounded(&mut self.history, entry);
    }

    pub(crate) fn add_event(&mut self, event: ObjectEvent) {
        self.n_events += 1;
        self.n_dropped += push_bounded(&mut self.events, event);
    }

    pub(crate) fn add_error(&mut self, at: Time, text: &str) {
        self.n_dropped += push_bounded(&mut self.errors, (at, text.to_owned()));
    }

    pub(crate) fn add_stage_change(&mut self, change: StageChange) {
        self.n_stage_changes += 1;
        push_bounded(&mut self.stage_changes, change);
    }

    pub(crate) fn add_move(&mut self, entry: QueueMoveRecord) {
        self.n_moves += 1;
        self.n_dropped += push_bounded(&mut self.moves, entry);
    }
}

/// Appends an entry and returns the number of old entries dropped.
fn push_bounded<T: Clone>(entries: &mut Arc<VecDeque<T>>, entry: T) -> u64 {
    let entries = Arc::make_mut(entries);
    // A copy has no spare capacity, so pushing first would double it.
    let is_full = entries.len() == ENTRIES_MAX;
    if is_full {
        entries.pop_front();
    }
    entries.push_back(entry);
    is_full.into()
}
