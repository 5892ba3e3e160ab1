//! Values for gauge metrics, such as `pending_pods`, `cache_size` and `unschedulable_pods`.

use std::collections::BTreeMap;

use schedscope_api::Str;

use super::Scheduler;

/// The current sizes of the queue and the cache.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Gauges {
    /// Pods in activeQ.
    pub active: usize,
    /// Pods in backoffQ.
    pub backoff: usize,
    /// Pods in unschedulablePods that are not gated.
    pub unschedulable: usize,
    /// Gated pods.
    pub gated: usize,
    /// Pods in flight.
    pub in_flight: usize,
    /// Running binding cycles.
    pub binding: usize,
    /// Nodes in the cache.
    pub nodes: usize,
    /// Pods in the cache, assumed ones included.
    pub pods: usize,
    /// The number of pods that the cache counts on a node before their binding is confirmed.
    pub assumed_pods: usize,
    /// Queued pods that a plugin rejected, by plugin and profile.
    pub unschedulable_by: BTreeMap<(Str, Str), u64>,
}

impl Scheduler {
    /// Returns the current values. Takes time linear in the number of pending pods and nodes.
    pub fn gauges(&self) -> Gauges {
        // A pod that is queued for a resize is not pending.
        let mut pending = self.queue.pending_pods(self.shared.now);
        pending.active.retain(|info| !info.operation().is_resize());
        pending.backoff.retain(|pod| !pod.info.operation().is_resize());
        pending.unschedulable.retain(|pod| !pod.info.operation().is_resize());

        let gated = pending.unschedulable.iter().filter(|pod| pod.info.is_gated()).count();

        let mut unschedulable_by: BTreeMap<(Str, Str), u64> = BTreeMap::new();
        let backoff = pending.backoff.iter().map(|pod| &pod.info);
        let unschedulable = pending.unschedulable.iter().map(|pod| &pod.info);
        for info in pending.active.iter().chain(backoff).chain(unschedulable) {
            for plugin in info.rejector_plugins() {
                let key = (plugin.clone(), info.pod().spec.scheduler_name.clone());
                *unschedulable_by.entry(key).or_default() += 1;
            }
        }

        let nodes = self.cache.nodes().filter(|node| node.node().is_some()).count();
        Gauges {
            active: pending.active.len(),
            backoff: pending.backoff.len(),
            unschedulable: pending.unschedulable.len() - gated,
            gated,
            in_flight: pending.in_flight.len(),
            binding: self.binding_cycles.len(),
            nodes,
            pods: self.cache.nodes().map(|node| node.pods().len()).sum(),
            assumed_pods: self.cache.n_assumed(),
            unschedulable_by,
        }
    }
}
