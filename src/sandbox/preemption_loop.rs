//! Detects a pod that keeps preempting without being scheduled, so that a run would never become idle.
//!
//! This happens in real clusters too. A nomination reserves only its own node, so the replacement of a victim may
//! be scheduled next to it and again violate the preemptor's anti-affinity for the zone.

use std::collections::BTreeMap;

use schedscope_api::NamespacedName;
use schedscope_scheduler::Scheduler;

/// The number of preemptions by one pod at which a run is abandoned.
const MAX_PREEMPTIONS: u32 = 50;

/// The error of a run that was abandoned because a pod keeps preempting.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the simulation does not end: pod {pod} preempted other pods {MAX_PREEMPTIONS} times and is still Pending; \
     check whether the replacements of its victims violate its affinity or topology spread rules"
)]
pub struct PreemptionLoop {
    /// The preemptor.
    pub pod: NamespacedName,
}

#[derive(Debug, Default)]
struct Preemptions {
    count: u32,
    /// The scheduler's total of victims at the latest of them.
    n_victims: u64,
}

#[derive(Debug)]
pub(crate) struct PreemptionCounter {
    n_seen: u64,
    by_pod: BTreeMap<NamespacedName, Preemptions>,
}

impl PreemptionCounter {
    pub fn new(scheduler: &Scheduler) -> Self {
        Self { n_seen: scheduler.n_preemptions(), by_pod: BTreeMap::new() }
    }

    /// Counts a new preemption. One that follows no eviction, as after a failed call, does
    /// not count.
    pub fn observe(&mut self, scheduler: &Scheduler) -> Result<(), PreemptionLoop> {
        if std::mem::replace(&mut self.n_seen, scheduler.n_preemptions()) == self.n_seen {
            return Ok(());
        }
        let Some(pod) = scheduler.last_preemptor() else { return Ok(()) };
        let preemptions = self.by_pod.entry(pod.clone()).or_default();
        let n_victims = scheduler.counts().preempted;
        preemptions.count += u32::from(n_victims != preemptions.n_victims);
        preemptions.n_victims = n_victims;
        if preemptions.count < MAX_PREEMPTIONS { Ok(()) } else { Err(PreemptionLoop { pod: pod.clone() }) }
    }
}
