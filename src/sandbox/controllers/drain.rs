//! Simulates `kubectl drain`: cordons nodes and evicts their pods as their PodDisruptionBudgets allow.
//!
//! As with `--ignore-daemonsets --delete-emptydir-data`, DaemonSet pods and mirror pods stay. As in kubectl,
//! pods that arrive during the drain are not evicted, and several nodes are cordoned together and drained in turn.
//! Uncordoning the node ends the drain.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::watch::WatchEvent;
use schedscope_api::{Duration, NamespacedName, Object, ObjectStore, Str, Uid};

use super::context::{Controller, ControllerContext, Item};
use super::event_log::EventMessage;
use super::manager::budget_estimator::BudgetEstimator;
use super::manager::disruption;
use super::pod_replacement::{EvictionOutcome, eviction_outcome};
use super::timers::Timer;
use crate::edit::cluster::pods_on;
use crate::edit::{EditError, EditOutcome, kubectl};
use crate::store::eviction::evict;

const NAME: &str = "drain";

/// Delay before a rejected eviction is retried.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// When a drain retries rejected evictions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Retry {
    /// Every 5 s, like kubectl. The drain logs events.
    Timer,
    /// As soon as a pod, node or budget changes. For a sandbox without the optional controllers, where the
    /// drain also stands in for them and estimates the status of budgets.
    WatchEvent,
}

/// The drains in progress.
#[derive(Clone, Debug, Default)]
pub(super) struct Drainer {
    drains: BTreeMap<Str, Drain>,
    budgets: BudgetEstimator,
}

#[derive(Clone, Debug)]
struct Drain {
    /// The pods to evict and to wait for: those that the node had at the start of the drain, until they are deleted.
    pods: BTreeMap<NamespacedName, Uid>,
    retry: Retry,
    /// Whether budgets blocked all remaining evictions and no pod or budget has changed since.
    is_blocked: bool,
    /// The nodes that are drained after this one.
    next: VecDeque<Str>,
}

impl Controller for Drainer {
    fn observe(&mut self, cx: &mut ControllerContext<'_>, event: &WatchEvent) {
        if self.budgets.observe(cx, event) {
            cx.queue.insert(Item::Drains);
        }

        let may_unblock = matches!(event.object(), Object::Pod(_) | Object::PodDisruptionBudget(_));
        for drain in self.drains.values_mut() {
            drain.is_blocked &= !may_unblock;
            if drain.retry == Retry::WatchEvent && (may_unblock || matches!(event.object(), Object::Node(_)))
            {
                cx.queue.insert(Item::Drains);
            }
        }

        let WatchEvent::Deleted(Object::Pod(pod)) = event else { return };
        let Some(drain) = self.drains.get_mut(&pod.spec.node_name) else { return };
        if cx.pod(&pod.key()).is_none() {
            drain.pods.remove(&pod.key());
        }

        // kubectl goes on to the next node when it notices that the last pod is gone.
        if !drain.next.is_empty() && drain.remaining(cx, &pod.spec.node_name).is_empty() {
            let node = pod.spec.node_name.clone();
            let delay = cx.api.variation().drain_delay();
            match drain.retry {
                Retry::Timer => cx.timers.set(Timer::Drain(node), cx.now + delay),
                Retry::WatchEvent if delay.is_zero() => {}
                Retry::WatchEvent => cx.timers.set(Timer::DrainPoll(node), cx.now + delay),
            }
        }
    }

    fn reconcile(&mut self, cx: &mut ControllerContext<'_>, item: &Item) {
        if !matches!(item, Item::Drains) {
            return;
        }
        let is_untimed = |drain: &Drain| drain.retry == Retry::WatchEvent;
        let drains = self.drains.iter().filter(|(_, drain)| is_untimed(drain));
        let nodes: Vec<Str> = drains.clone().map(|(node, _)| node.clone()).collect();
        let pods: Vec<Arc<Pod>> = drains.flat_map(|(node, drain)| drain.remaining(cx, node)).collect();
        self.budgets.refresh(cx, &pods);
        nodes.iter().for_each(|node| self.advance(cx, node));
        if !self.drains.values().any(is_untimed) {
            // The status that remains must reflect the last evictions.
            self.budgets.update(cx, &pods);
        }
    }

    fn on_timer(&mut self, cx: &mut ControllerContext<'_>, timer: &Timer) {
        if let Timer::Drain(node) = timer {
            // Sync the budgets first, so that changes at this same instant count.
            disruption::sync_all(cx);
            self.advance(cx, node);
        } else if let Timer::DrainPoll(_) = timer {
            cx.queue.insert(Item::Drains);
        }
    }
}

impl Drainer {
    /// Creates a drainer for a cluster as it was loaded.
    pub(super) fn new(loaded: &ObjectStore) -> Self {
        Self { drains: BTreeMap::new(), budgets: BudgetEstimator::new(loaded) }
    }

    /// Whether a drain with a retry timer can still make progress.
    pub(super) fn has_pending_work(&self) -> bool {
        self.drains.values().any(|drain| drain.retry == Retry::Timer && !drain.is_blocked)
    }

    pub(super) fn is_draining(&self, node: &Str) -> bool {
        self.drains.contains_key(node)
    }

    pub(super) fn is_idle(&self) -> bool {
        self.drains.is_empty()
    }

    /// Cordons all nodes, then evicts the pods that can be evicted immediately.
    pub(super) fn start(
        &mut self,
        cx: &mut ControllerContext<'_>,
        nodes: &[Str],
        is_forced: bool,
    ) -> Result<EditOutcome, EditError> {
        let retry = if cx.has_manager { Retry::Timer } else { Retry::WatchEvent };

        let mut selected = Vec::new();
        for node in nodes {
            let mut pods = pods_on(cx.api, node);
            pods.retain(|pod| is_evicted(pod) && (retry == Retry::Timer || !pod.is_terminating()));
            if !is_forced && unmanaged(&pods).next().is_some() {
                return Err(EditError::UnmanagedPods(node.clone(), unmanaged(&pods).collect()));
            }
            selected.push((node, pods));
        }

        for node in nodes {
            kubectl::cordon(cx.api, node)?;
        }

        // A prediction makes all of its edits at the start.
        if self.is_idle() && cx.api.prediction.is_none() {
            self.budgets.forget_edited(cx);
        }

        // The drains of a prediction stand for one command.
        match self.drains.values_mut().next() {
            Some(running) if cx.api.prediction.is_some() => running.next.extend(nodes.iter().cloned()),
            _ => self.start_in_turn(cx, nodes.iter().cloned().collect(), retry),
        }

        let outcome = |(node, pods): &(&Str, Vec<Arc<Pod>>)| {
            let is_waiting = self.drains.values().any(|drain| drain.next.contains(node));
            if retry == Retry::Timer || is_waiting {
                return EditOutcome::DrainStarted((*node).clone(), pods.len());
            }

            let mut blocked = self.drains.get(*node).map(|it| it.remaining(cx, node)).unwrap_or_default();
            blocked.retain(|pod| !pod.is_terminating());
            let lost = unmanaged(pods).count() - unmanaged(&blocked).count();
            let node = (*node).clone();
            let blocked = blocked.len();
            EditOutcome::Drained { node, recreated: pods.len() - blocked - lost, lost, blocked }
        };

        let mut outcomes: Vec<EditOutcome> = selected.iter().map(outcome).collect();
        Ok(match outcomes.len() {
            1 => outcomes.remove(0),
            _ => EditOutcome::Batch(outcomes.iter().map(ToString::to_string).collect::<Vec<_>>().join("; ")),
        })
    }

    /// Starts to drain the first of the nodes that has pods to wait for.
    fn start_in_turn(&mut self, cx: &mut ControllerContext<'_>, mut nodes: VecDeque<Str>, retry: Retry) {
        while let Some(node) = nodes.pop_front() {
            let mut drain = Drain::new(&pods_on(cx.api, &node), retry);
            if retry == Retry::WatchEvent {
                let pods = drain.remaining(cx, &node);
                self.budgets.update(cx, &pods);
            }
            if drain.evict_remaining(cx, &node) {
                nodes.extend(self.drains.remove(&node).into_iter().flat_map(|replaced| replaced.next));
                self.drains.insert(node, Drain { next: nodes, ..drain });
                return;
            }
        }
    }

    fn advance(&mut self, cx: &mut ControllerContext<'_>, node: &Str) {
        if !cx.timers.is_set(&Timer::DrainPoll(node.clone()))
            && self.drains.get_mut(node).is_some_and(|drain| !drain.evict_remaining(cx, node))
            && let Some(ended) = self.drains.remove(node)
        {
            self.start_in_turn(cx, ended.next, ended.retry);
        }
    }
}

fn is_evicted(pod: &Pod) -> bool {
    eviction_outcome(pod) != EvictionOutcome::NodeBound
}

/// Returns the pods that have no controller.
fn unmanaged(pods: &[Arc<Pod>]) -> impl Iterator<Item = NamespacedName> {
    pods.iter().filter(|pod| pod.metadata.controller().is_none()).map(|pod| pod.key())
}

impl Drain {
    fn new(pods: &[Arc<Pod>], retry: Retry) -> Self {
        let pods = pods.iter().map(|pod| (pod.key(), pod.uid().clone())).collect();
        Self { pods, retry, is_blocked: false, next: VecDeque::new() }
    }

    fn remaining(&self, cx: &ControllerContext<'_>, node: &Str) -> Vec<Arc<Pod>> {
        let pods = self.pods.iter().filter_map(|(key, uid)| cx.pod(key).filter(|pod| pod.uid() == uid));
        pods.filter(|pod| pod.spec.node_name == *node && is_evicted(pod)).collect()
    }

    /// Tries to evict the remaining pods. Returns whether the drain continues.
    fn evict_remaining(&mut self, cx: &mut ControllerContext<'_>, node: &Str) -> bool {
        let is_cordoned = cx.api.objects().node(node).is_some_and(|node| node.spec.unschedulable);
        let mut pods = self.remaining(cx, node);
        // kubectl evicts all pods at once, so any of them may get a budget's last disruption.
        cx.api.variation().order.apply(&mut pods);

        if !is_cordoned || pods.is_empty() {
            if self.retry == Retry::Timer {
                let (reason, note) = if is_cordoned {
                    ("Drained", "is drained")
                } else {
                    ("DrainEnded", "drain stopped: the node is not cordoned")
                };
                cx.log_node_event(NAME, node, EventMessage::progress(reason, note));
            }
            return false;
        }

        self.is_blocked = pods.iter().all(|pod| !pod.is_terminating());
        for pod in pods.iter().filter(|pod| !pod.is_terminating()) {
            let result = evict(cx.api, &pod.key(), None, cx.now);
            self.is_blocked &= result.is_err();
            if result.is_ok() {
                cx.replace_on_deletion(pod);
            }

            let event = match (self.retry, result) {
                (Retry::Timer, Ok(())) => {
                    EventMessage::progress("Evicted", format!("is evicted from {node}"))
                }
                (Retry::Timer, Err(error)) => EventMessage::warning("EvictionRefused", error.to_string()),
                (Retry::WatchEvent, _) => continue,
            };
            cx.log_event(NAME, "Pod", &pod.key(), event);
            cx.queue.insert(Item::Owner(pod.key()));
        }

        if self.retry == Retry::Timer {
            cx.timers.set(Timer::Drain(node.clone()), cx.now + RETRY_INTERVAL);
        }
        // An eviction removes a pod at once if it has no grace period.
        let exists = |pod: &Arc<Pod>| cx.pod(&pod.key()).is_some_and(|it| it.uid() == pod.uid());
        self.retry == Retry::Timer || pods.iter().any(exists)
    }
}
