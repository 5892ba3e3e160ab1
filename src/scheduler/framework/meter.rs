//! The interface through which the scheduler reports metrics.
//!
//! The scheduler reads no clock. It obtains opaque timestamps from a [`Meter`] and passes them back when the
//! measured operation ends. Nothing that a meter returns affects scheduling, so decisions are the same with
//! or without one. The measurements follow `pkg/scheduler/metrics`.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use super::events::{ActionType, ClusterEvent, EventResource};
use super::status::Code;
use schedscope_api::{Duration, NamespacedName, Str};

/// The event with which a pod that is popped from backoffQ enters activeQ (`framework.PopFromBackoffQ`).
const POP_FROM_BACKOFF_Q: ClusterEvent = ClusterEvent {
    resource: EventResource::WildCard,
    action_type: ActionType::ALL,
    custom_label: Some("PopFromBackoffQ"),
};

/// An opaque timestamp from the meter's clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub struct Stamp(pub u64);

/// A measurement reported by the scheduler.
#[derive(Clone, Copy, Debug)]
#[expect(
    missing_docs,
    reason = "the fields are the labels of the metrics, or are described by their variant"
)]
pub enum Measurement<'a> {
    /// All plugins of an extension point have run.
    Point { profile: &'a str, point: &'static str, code: Code, since: Stamp },
    /// A plugin has run in a sampled cycle. `calls` has the number of calls with each result, and each call counts
    /// with the mean duration.
    Plugin { plugin: &'static str, point: &'static str, since: Stamp, calls: &'a [(Code, usize)] },
    /// A plugin was evaluated `n` times.
    Evaluated { profile: &'a str, plugin: &'static str, point: &'static str, n: u64 },
    /// The scheduling algorithm has selected a node.
    Algorithm { since: Stamp },
    /// A scheduling cycle has failed with a rejection or an error.
    Failed {
        profile: &'a str,
        pod: &'a NamespacedName,
        is_rejection: bool,
        message: &'a str,
        since: Option<Stamp>,
    },
    /// A pod was bound. `evaluated` and `feasible` count nodes. `since_first_attempt` is the time since the pod first
    /// entered activeQ, and `was_flushed` is whether the flush of unschedulable pods triggered the attempt.
    Bound {
        profile: &'a str,
        pod: &'a NamespacedName,
        node: &'a Str,
        evaluated: usize,
        feasible: usize,
        attempts: u32,
        since_first_attempt: Option<Duration>,
        was_flushed: bool,
        since: Option<Stamp>,
    },
    /// A pod has waited at Permit.
    PermitWait { code: Code, since: Stamp },
    /// DefaultPreemption's PostFilter was called.
    PreemptionAttempted,
    /// `n` victims were selected for preemption.
    PreemptionVictims { preemptor: &'a str, node: &'a str, n: usize },
    /// An asynchronous preemption has ended.
    PreemptionEnded { is_success: bool, since: Option<Stamp> },
    /// A pod entered a queue because of an event.
    Entered { queue: &'static str, event: &'a ClusterEvent },
    /// A plugin returned a queueing hint: `Queue`, `QueueSkip` or `Error`.
    Hint { plugin: &'static str, event: &'a ClusterEvent, hint: &'static str, since: Stamp },
    /// An event was handled.
    EventHandled { event: &'a ClusterEvent, since: Stamp },
    /// The previous cycle's ranking was queried for a node hint.
    NodeHint { profile: &'a str, is_hinted: bool, since: Stamp },
    /// A cycle's ranking was stored. `hint` is `hint_used` or `hint_not_used` if there was a node hint.
    ResultsStored { profile: &'a str, hint: Option<&'static str>, since: Stamp },
    /// The last selected node was scored again for a stored ranking.
    BatchRescored { profile: &'a str, since: Stamp },
    /// A stored ranking was discarded.
    BatchFlushed { profile: &'a str, reason: &'static str },
}

/// A receiver of the scheduler's measurements.
pub trait Meter: fmt::Debug + Send + Sync {
    /// Returns the current time.
    fn stamp(&self) -> Stamp;

    /// Returns whether the cycle that is starting is sampled, in which case each plugin is timed.
    fn is_sample(&self) -> bool;

    /// Records a measurement.
    fn take(&self, measurement: Measurement<'_>);
}

/// Filter evaluations since the last report. Entry `i` counts the nodes for which plugin `i` was the last to
/// run, so counting costs one addition per call.
#[derive(Debug)]
struct FilterTally(Vec<AtomicU64>);

/// The meter of a profile, if there is one.
#[derive(Clone, Debug, Default)]
pub struct Metering(Option<(Arc<dyn Meter>, Arc<FilterTally>)>);

impl Metering {
    /// Creates the metering for a profile with `n_filters` Filter plugins.
    pub fn new(meter: Arc<dyn Meter>, n_filters: usize) -> Self {
        let tally = FilterTally((0..n_filters).map(|_| AtomicU64::new(0)).collect());
        Self(Some((meter, Arc::new(tally))))
    }

    /// Returns the meter, if any.
    pub fn meter(&self) -> Option<Arc<dyn Meter>> {
        self.0.as_ref().map(|(meter, _)| Arc::clone(meter))
    }

    /// Returns whether a meter is set.
    pub fn is_enabled(&self) -> bool {
        self.0.is_some()
    }

    /// Returns the current time if a meter is set.
    pub fn stamp(&self) -> Option<Stamp> {
        self.0.as_ref().map(|(meter, _)| meter.stamp())
    }

    /// Returns the current time if a meter is set and the cycle is sampled.
    pub fn stamp_if(&self, is_sample: bool) -> Option<Stamp> {
        if is_sample { self.stamp() } else { None }
    }

    /// Returns whether the cycle that is starting is sampled.
    pub fn is_sample(&self) -> bool {
        self.0.as_ref().is_some_and(|(meter, _)| meter.is_sample())
    }

    /// Records a measurement if a meter is set.
    pub fn take(&self, measurement: Measurement<'_>) {
        if let Some((meter, _)) = &self.0 {
            meter.take(measurement);
        }
    }

    /// Runs the closure only if a meter is set, for measurements that are expensive to build.
    pub fn record_with(&self, record: impl FnOnce(&dyn Meter)) {
        if let Some((meter, _)) = &self.0 {
            record(meter.as_ref());
        }
    }

    /// Records the duration of an extension point that started at `since`.
    pub fn point(&self, profile: &str, point: &'static str, code: Code, since: Option<Stamp>) {
        if let Some(since) = since {
            self.take(Measurement::Point { profile, point, code, since });
        }
    }

    /// Records the duration of a plugin call that started at `since`.
    pub fn plugin(&self, plugin: &'static str, point: &'static str, code: Code, since: Option<Stamp>) {
        self.plugin_calls(plugin, point, since, &[(code, 1)]);
    }

    /// Records calls of a plugin that together started at `since`, given their number for each result.
    pub fn plugin_calls(
        &self,
        plugin: &'static str,
        point: &'static str,
        since: Option<Stamp>,
        calls: &[(Code, usize)],
    ) {
        if let Some(since) = since {
            self.take(Measurement::Plugin { plugin, point, since, calls });
        }
    }

    /// Records a query for a node hint from the previous cycle's ranking, and the flush reason if there is
    /// one.
    pub fn record_node_hint(
        &self,
        profile: &str,
        hint: &Result<Str, Option<&'static str>>,
        since: Option<Stamp>,
    ) {
        let Some(since) = since else { return };
        if let Err(Some(reason)) = hint {
            self.take(Measurement::BatchFlushed { profile, reason });
        }
        self.take(Measurement::NodeHint { profile, is_hinted: hint.is_ok(), since });
    }

    /// Records that a cycle's ranking was stored. Also records a flush unless the hint was used, or the pod
    /// has a signature and other feasible nodes remain.
    pub fn record_ranking_stored(
        &self,
        profile: &str,
        is_hint_used: Option<bool>,
        is_signed: bool,
        n_others: usize,
        since: Option<Stamp>,
    ) {
        let Some(since) = since else { return };
        let hint = is_hint_used.map(|is_used| if is_used { "hint_used" } else { "hint_not_used" });
        if is_hint_used != Some(true) && !(is_signed && n_others > 0) {
            let reason = if n_others == 0 { "empty_list" } else { "pod_not_batchable" };
            self.take(Measurement::BatchFlushed { profile, reason });
        }
        self.take(Measurement::ResultsStored { profile, hint, since });
    }

    /// Records a pop. A pod popped from backoffQ is counted as having entered activeQ.
    pub fn record_pop(&self, is_from_backoff: bool) {
        if is_from_backoff {
            self.take(Measurement::Entered { queue: "Active", event: &POP_FROM_BACKOFF_Q });
        }
    }

    /// Records the duration of the scheduling algorithm for a cycle that started at `since`.
    pub fn record_algorithm(&self, since: Option<Stamp>) {
        if let Some(since) = since {
            self.take(Measurement::Algorithm { since });
        }
    }

    /// Counts `n_nodes` nodes for which the Filter plugin at `position` was the last to run.
    pub(super) fn filtered(&self, position: usize, n_nodes: usize) {
        if let Some((_, tally)) = &self.0
            && let Some(count) = tally.0.get(position)
        {
            // There is only one writer, so a separate load and store lose no updates.
            count.store(count.load(Ordering::Relaxed).wrapping_add(n_nodes as u64), Ordering::Relaxed);
        }
    }

    /// Reports how often each Filter plugin ran since the last report. A skipped plugin has no name in `plugins`.
    pub(super) fn record_filter_evaluations(
        &self,
        profile: &str,
        plugins: impl DoubleEndedIterator<Item = Option<&'static str>> + ExactSizeIterator,
    ) {
        let Some((meter, tally)) = &self.0 else { return };

        // A plugin has evaluated every node that got at least as far, so the counts add up from the last plugin.
        let mut n = 0;
        for (plugin, count) in plugins.zip(&tally.0).rev() {
            n += count.load(Ordering::Relaxed);
            count.store(0, Ordering::Relaxed);
            if let Some(plugin) = plugin
                && n > 0
            {
                meter.take(Measurement::Evaluated { profile, plugin, point: "Filter", n });
            }
        }
    }
}
