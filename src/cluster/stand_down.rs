//! Decides when a scheduler without an operator stops writing beside another one, and when it continues.
//!
//! It keeps its Lease meanwhile, because a standby would meet the same rival. It predicts as an observer does, which
//! tells the pods that wait for a scheduler from those that fit nowhere.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{Duration, NamespacedName, Time, Uid};
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::framework::meter::Meter;

use crate::engine::Engine;

/// The number of foreign bindings that show a rival. Fewer can be an operator's.
pub const RIVAL_BINDINGS: usize = 3;
/// The time for which a pod waits, and no other is bound, before writing resumes. It is kube-scheduler's longest backoff.
pub const RESUME_AFTER: Duration = Duration::from_secs(10);
/// The interval between two checks, each of which visits every pod.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// A period in which the scheduler leaves its pods to a rival.
#[derive(Debug)]
pub struct StandDown {
    /// Since when each pod has waited for a scheduler.
    waiting: BTreeMap<Uid, Time>,
    next_check: Time,
    /// Detached from the scheduler, whose predictions would be logged and counted as its work.
    meter: Option<Arc<dyn Meter>>,
}

impl StandDown {
    /// Starts the period, for an engine that has stopped writing.
    pub fn start(engine: &mut Engine, now: Time) -> Self {
        let meter = engine.scheduler().meter();
        engine.scheduler_mut().disable_metrics();
        Self { waiting: BTreeMap::new(), next_check: now, meter }
    }

    /// Ends the period.
    pub fn end(self, engine: &mut Engine) {
        if let Some(meter) = self.meter {
            engine.scheduler_mut().measure(&meter);
        }
    }

    /// Returns when [`Self::abandoned_pod`] next has work to do.
    pub const fn next_check(&self) -> Time {
        self.next_check
    }

    /// Returns a pod that shows that the rival has stopped, if there is one.
    pub fn abandoned_pod(&mut self, engine: &Engine, now: Time) -> Option<NamespacedName> {
        if now < self.next_check {
            return None;
        }
        self.next_check = now + CHECK_INTERVAL;

        // A watch that fails shows neither the rival's bindings nor its conditions.
        let is_current = engine.informers().stale_kind().is_none();
        let pods = if is_current { waiting_pods(engine.scheduler()) } else { Vec::new() };
        let since = |pod: &Pod| self.waiting.get(pod.uid()).copied().unwrap_or(now);
        let longest = pods.iter().min_by_key(|pod| since(pod)).map(|pod| (pod.key(), since(pod)));
        self.waiting = pods.iter().map(|pod| (pod.uid().clone(), since(pod))).collect();

        let (pod, since) = longest?;
        let quiet_since = engine.foreign_bindings().back().map_or(since, |latest| latest.at.max(since));
        (quiet_since + RESUME_AFTER <= now).then_some(pod)
    }
}

/// Returns the pods that a running scheduler would have attempted, bound or nominated.
fn waiting_pods(scheduler: &Scheduler) -> Vec<&Arc<Pod>> {
    let assumed: BTreeSet<&Uid> = scheduler.assumed_pods().map(|pod| pod.uid()).collect();
    let nominated: BTreeSet<&Uid> = scheduler.nominations().map(|(_, pod)| pod.uid()).collect();

    let is_waiting = |pod: &&Arc<Pod>| {
        // A gated pod has no condition either, but has no attempt.
        let is_unreported = pod.condition("PodScheduled").is_none() && scheduler.has_attempted(pod.uid());
        let awaits_nomination = nominated.contains(pod.uid()) && pod.status.nominated_node_name.is_empty();
        assumed.contains(pod.uid()) || is_unreported || awaits_nomination
    };
    scheduler.objects().pods.unassigned().values().filter(is_waiting).collect()
}
