//! The state of a preemption whose victims are being evicted.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use crate::framework::meter::Stamp;
use crate::framework::saved::saved_struct;
use schedscope_api::objects::Pod;
use schedscope_api::{Str, Time, Uid};

use super::effect::{ApiFailure, EffectId};
use super::preemptor::Preemptor;

/// A running preemption. A preemptor may have several: it is ungated once the last victim is terminating, and
/// its next attempt may select other victims before that deletion call returns.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct PreemptionRun {
    pub number: u64,
    pub preemptor: Preemptor,
    pub node: Str,
    pub plugin: Str,
    /// Whether the cycle continues without waiting for the evictions.
    pub is_async: bool,
    /// The victims, except `last`, whose eviction has not started.
    pub queued_victims: VecDeque<Arc<Pod>>,
    /// The victim that is evicted after all others.
    pub last: Option<Arc<Pod>>,
    /// The victims whose eviction is in progress.
    pub evicting: BTreeMap<Uid, Victim>,
    /// The in-flight patches that clear nominations.
    pub clearing: Vec<EffectId>,
    /// The lower-priority pods whose nominations are cleared next.
    pub to_clear: VecDeque<Arc<Pod>>,
    /// Whether clearing the nominations has started.
    pub has_started_clearing: bool,
    /// The error from the first failed eviction.
    pub failure: Option<ApiFailure>,
    /// Whether to activate the preemptor at the end, because no event may arrive that requeues it.
    pub should_activate_preemptor: bool,
    pub is_started: bool,
    /// The time at which the next eviction became ready to start.
    pub ready_since: Option<Time>,
    /// The start time on the metrics clock, if metrics are enabled.
    pub stamp: Option<Stamp>,
}

/// A victim whose eviction is in progress.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Victim {
    pub pod: Arc<Pod>,
    /// Whether the deletion has been requested. The `DisruptionTarget` condition is patched first.
    pub is_deleting: bool,
}

impl PreemptionRun {
    /// Returns the victims that are not evicted yet.
    pub fn victims(&self) -> impl Iterator<Item = &Arc<Pod>> {
        self.evicting.values().map(|victim| &victim.pod).chain(&self.queued_victims).chain(&self.last)
    }

    fn is_blocked(&self, parallelism: usize) -> bool {
        !self.clearing.is_empty() || self.evicting.len() >= parallelism.max(1)
    }

    /// Records a failed eviction and drops the victims that wait for a worker. The evictions of the other workers
    /// are concurrent with the failed one, even if they are resumed one at a time.
    pub fn fail(&mut self, failure: ApiFailure, parallelism: usize) {
        self.failure.get_or_insert(failure);
        self.queued_victims.truncate(parallelism.saturating_sub(self.evicting.len() + 1));
    }

    /// Returns whether the next eviction can start now.
    pub(crate) fn can_evict_next(&self, parallelism: usize) -> bool {
        self.is_started
            && !self.is_blocked(parallelism)
            && (!self.queued_victims.is_empty() || self.evicting.is_empty() && self.last.is_some())
    }
}

saved_struct!(PreemptionRun {
    number, preemptor, node, plugin => Keyword, is_async, queued_victims, last, evicting => Uid, clearing, to_clear,
    has_started_clearing, failure, should_activate_preemptor, is_started, ready_since;
    stamp: None
});
saved_struct!(Victim { pod, is_deleting });
