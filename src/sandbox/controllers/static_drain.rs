//! Node drains that respect PodDisruptionBudgets in a sandbox without simulated controllers.
//!
//! Stands in for `kubectl drain` and the disruption controller (`pkg/controller/disruption`), which
//! recomputes a budget when its pods change: the allowed disruptions follow the number of healthy pods. A
//! budget starts from its status. If the status is empty, as in manifests that no controller has processed,
//! it is computed with the existing pods as the expected pods. There are no retry timers: a rejected eviction
//! is retried as soon as a pod changes.

use std::collections::BTreeMap;
use std::sync::Arc;

use schedscope_api::objects::{Pod, PodDisruptionBudget, PodDisruptionBudgetSpec, PodDisruptionBudgetStatus};
use schedscope_api::watch::WatchEvent;
use schedscope_api::{NamespacedName, Object, Str, Time, Uid};

use super::manager::disruption::{counted_status, healthy_pods};
use super::pod_replacement::{EvictionOutcome, PodReplacement, eviction_outcome};
use crate::edit::kubectl::EditError;
use crate::store::SandboxApi;
use crate::store::eviction::evict;

/// Drains in progress.
#[derive(Clone, Debug, Default)]
pub(crate) struct Draining {
    /// Pods still to be evicted, by node. As in kubectl, pods that arrive later are not evicted.
    left: BTreeMap<Str, BTreeMap<NamespacedName, Uid>>,
    counted: BTreeMap<NamespacedName, Counted>,
    is_due: bool,
}

/// The state of a budget when it was first observed.
#[derive(Clone, Debug)]
struct Counted {
    spec: PodDisruptionBudgetSpec,
    /// Number of healthy pods at that time.
    healthy: i32,
    status: PodDisruptionBudgetStatus,
}

impl Draining {
    /// Cordons a node and evicts the pods that can be evicted immediately.
    ///
    /// # Errors
    /// Returns an error if the node does not exist.
    pub(crate) fn begin(
        &mut self,
        api: &mut SandboxApi,
        replacements: &mut PodReplacement,
        node: &Str,
        now: Time,
    ) -> Result<String, EditError> {
        api.cordon(node)?;
        let pods: Vec<Arc<Pod>> =
            api.objects().pods.values().filter(|pod| is_evictable(pod, node)).cloned().collect();
        let left = pods.iter().map(|pod| (pod.key(), pod.uid().clone())).collect();
        self.left.insert(node.clone(), left);
        self.evict_remaining(api, replacements, now);
        let left = self.left.get(node);
        let gone = pods.iter().filter(|pod| left.is_none_or(|left| !left.contains_key(&pod.key())));
        let (n_gone, n_lost) = gone.fold((0, 0), |(n_gone, n_lost), pod| {
            (n_gone + 1, n_lost + usize::from(eviction_outcome(pod) == EvictionOutcome::Lost))
        });
        let (n_back, n_left) = (n_gone - n_lost, pods.len() - n_gone);
        let lost = match n_lost {
            0 => String::new(),
            n => format!(", {n} without a controller lost"),
        };
        Ok(match n_left {
            0 => format!("node/{node} drained: {n_back} pods are recreated{lost}"),
            n => format!(
                "node/{node} cordoned: {n_back} pods are recreated{lost}, {n} wait for disruption budgets"
            ),
        })
    }

    /// Schedules a retry if the watch event may unblock a drain.
    pub(crate) fn observe(&mut self, event: &WatchEvent) {
        self.is_due |= !self.left.is_empty()
            && matches!(event.object(), Object::Pod(_) | Object::Node(_) | Object::PodDisruptionBudget(_));
    }

    /// Retries blocked evictions if anything relevant has changed.
    pub(crate) fn work(&mut self, api: &mut SandboxApi, replacements: &mut PodReplacement, now: Time) {
        if std::mem::take(&mut self.is_due) {
            self.evict_remaining(api, replacements, now);
        }
    }

    fn evict_remaining(&mut self, api: &mut SandboxApi, replacements: &mut PodReplacement, now: Time) {
        self.count(api);
        let mut drains = std::mem::take(&mut self.left);
        // Stop draining nodes that were uncordoned.
        drains.retain(|node, _| api.objects().node(node).is_some_and(|node| node.spec.unschedulable));
        for (node, left) in &mut drains {
            left.retain(|key, uid| {
                let pod = api.objects().pods.get(key).filter(|pod| pod.uid() == &*uid).cloned();
                let Some(pod) = pod.filter(|pod| is_evictable(pod, node)) else { return false };
                let is_refused = evict(api, key, None, now).is_err();
                if !is_refused {
                    replacements.expect(&pod, None);
                }
                is_refused
            });
        }
        drains.retain(|_, left| !left.is_empty());
        self.left = drains;
        if self.left.is_empty() {
            self.counted.clear();
        }
    }

    /// Recomputes the status of every budget.
    fn count(&mut self, api: &mut SandboxApi) {
        let budgets: Vec<Arc<PodDisruptionBudget>> =
            api.objects().pod_disruption_budgets.values().cloned().collect();
        self.counted.retain(|key, _| api.objects().pod_disruption_budgets.contains_key(key));
        for budget in budgets {
            let healthy = healthy_pods(api, &budget);
            let first = self.counted.get(&budget.metadata.key()).filter(|it| it.spec == budget.spec);
            let status = match first {
                Some(first) => first.status_with(healthy),
                None => {
                    let status = counted_status(api, &budget);
                    let spec = budget.spec.clone();
                    let first = Counted { spec, healthy, status: status.clone() };
                    self.counted.insert(budget.metadata.key(), first);
                    status
                }
            };
            if status != budget.status {
                let mut budget = PodDisruptionBudget::clone(&budget);
                budget.status = status;
                api.write(budget.into());
            }
        }
    }
}

impl Counted {
    /// Returns the status for `healthy` healthy pods.
    fn status_with(&self, healthy: i32) -> PodDisruptionBudgetStatus {
        let more = healthy - self.healthy;
        let allowed = match self.status.disruptions_allowed {
            // The budget may already be below its desired number of healthy pods.
            0 => (self.status.current_healthy - self.status.desired_healthy).min(0),
            allowed => allowed,
        };
        PodDisruptionBudgetStatus {
            disruptions_allowed: (allowed + more).max(0),
            current_healthy: self.status.current_healthy + more,
            disrupted_pods: BTreeMap::new(),
            ..self.status.clone()
        }
    }
}

/// Whether draining `node` evicts the pod.
fn is_evictable(pod: &Pod, node: &Str) -> bool {
    pod.spec.node_name == *node
        && !pod.is_terminating()
        && eviction_outcome(pod) != EvictionOutcome::NodeBound
}
