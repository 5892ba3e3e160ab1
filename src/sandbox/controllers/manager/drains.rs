//! Simulates `kubectl drain`: cordons a node and evicts its pods as their budgets allow, retrying every 5 s.
//!
//! As with `--ignore-daemonsets --delete-emptydir-data`, DaemonSet pods stay. A drain fails if the node has
//! pods without a controller, unless it is forced.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::{Duration, NamespacedName, Str, Uid};

use super::timers::Timer;
use super::{ControllerContext, Item};
use crate::controllers::EventMessage;
use crate::store::eviction::evict;

const NAME: &str = "drain";

/// Delay before a rejected eviction is retried.
const INTERVAL: Duration = Duration::from_secs(5);

/// The nodes that are being drained.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Drains {
    nodes: BTreeMap<Str, Drain>,
}

/// A node that is being drained.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Drain {
    /// Pods on the node when the drain started. Pods that arrive later are not evicted.
    pods: BTreeSet<Uid>,
    /// Whether budgets blocked all remaining evictions and no pod or budget has changed since.
    is_blocked: bool,
}

/// Returns the pods of a node that a drain evicts.
fn evictable(cx: &ControllerContext<'_>, node: &Str) -> Vec<Arc<Pod>> {
    let is_of_daemon_set =
        |pod: &Pod| pod.metadata.controller().is_some_and(|owner| owner.kind == "DaemonSet");
    let is_mirror = |pod: &Pod| pod.metadata.annotations.contains_key("kubernetes.io/config.mirror");
    let pods = cx.pods_on(node).into_iter();
    pods.filter(|pod| !is_of_daemon_set(pod) && !is_mirror(pod) && !pod.is_terminal()).collect()
}

impl Drains {
    /// Whether any drain can still make progress.
    pub(super) fn has_pending_work(&self) -> bool {
        self.nodes.values().any(|drain| !drain.is_blocked)
    }

    /// Unblocks all drains after a pod or budget change, which may allow more evictions.
    pub(super) fn unblock_all(&mut self) {
        self.nodes.values_mut().for_each(|drain| drain.is_blocked = false);
    }

    /// Starts draining a node.
    ///
    /// # Errors
    /// Returns an error if the node does not exist, or has pods without a controller and `is_forced` is
    /// false.
    pub(super) fn begin(
        &mut self,
        cx: &mut ControllerContext<'_>,
        node: &Str,
        is_forced: bool,
    ) -> Result<String, String> {
        if cx.api.objects().node(node).is_none() {
            return Err(format!("nodes {:?} not found", &**node));
        }
        let pods = evictable(cx, node);
        let lost = pods.iter().filter(|pod| pod.metadata.controller().is_none());
        let lost: Vec<String> = lost.map(|pod| pod.key().to_string()).collect();
        if !is_forced && !lost.is_empty() {
            let named: Vec<&str> = lost.iter().take(3).map(String::as_str).collect();
            let more = lost.len().saturating_sub(named.len());
            let more = if more > 0 { format!(" and {more} more") } else { String::new() };
            return Err(format!(
                "cannot drain {node}: these pods have no controller: {}{more}; `:drain {node} --force` deletes them",
                named.join(", ")
            ));
        }
        cx.api.cordon(node).map_err(|error| error.to_string())?;
        let uids = pods.iter().map(|pod| pod.uid().clone()).collect();
        self.nodes.insert(node.clone(), Drain { pods: uids, is_blocked: false });
        let n = pods.len();
        self.evict_remaining(cx, node);
        Ok(match n {
            0 => format!("node/{node} cordoned and drained: it has no pods to evict"),
            n => format!("node/{node} cordoned; evicting {n} pods as their budgets allow"),
        })
    }

    /// Tries to evict the remaining pods of a node.
    pub(super) fn evict_remaining(&mut self, cx: &mut ControllerContext<'_>, node: &Str) {
        let Some(drain) = self.nodes.get_mut(node) else { return };
        let key = NamespacedName::cluster(node.clone());
        let is_cordoned = cx.api.objects().node(node).is_some_and(|node| node.spec.unschedulable);
        if !is_cordoned {
            self.nodes.remove(node);
            return cx.log_event(
                NAME,
                "Node",
                &key,
                EventMessage::done("DrainEnded", "drain stopped: the node is not cordoned"),
            );
        }
        let mut pods = evictable(cx, node);
        pods.retain(|pod| drain.pods.contains(pod.uid()));
        if pods.is_empty() {
            self.nodes.remove(node);
            return cx.log_event(NAME, "Node", &key, EventMessage::done("Drained", "is drained"));
        }
        drain.is_blocked = pods.iter().all(|pod| !pod.is_terminating());
        for pod in pods.iter().filter(|pod| !pod.is_terminating()) {
            let pod_key = pod.key();
            match evict(cx.api, &pod_key, None, cx.now) {
                Ok(()) => {
                    drain.is_blocked = false;
                    let said = EventMessage::done("Evicted", format!("is evicted from {node}"));
                    cx.log_event(NAME, "Pod", &pod_key, said);
                }
                Err(error) => cx.log_event(
                    NAME,
                    "Pod",
                    &pod_key,
                    EventMessage::failed("EvictionRefused", error.to_string()),
                ),
            }
            cx.due.insert(Item::Owner(pod_key));
        }
        cx.timer_queue.set(Timer::Drain(node.clone()), cx.now + INTERVAL);
    }
}
