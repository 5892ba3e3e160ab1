//! The node lifecycle controller and taint-based eviction.
//!
//! Follows `pkg/controller/nodelifecycle/node_lifecycle_controller.go` and
//! `pkg/controller/tainteviction/taint_eviction.go`: taints follow node conditions, and pods are evicted from
//! nodes whose taints they do not tolerate. A node that sends no heartbeat for the grace period (50 s) gets
//! the status Unknown, and its pods become not ready. A node without a Ready condition is assumed to be
//! healthy. Not implemented: zones with their reduced rates during disruptions, and the rate limit for
//! NoExecute taints (one node per 10 s).

use std::collections::BTreeMap;

use schedscope_api::objects::{Node, NodeCondition, Pod, Taint, TaintEffect};
use schedscope_api::watch::WatchEvent;
use schedscope_api::{Duration, NamespacedName, Str, Time};
use schedscope_scheduler::plugins::helper::taints::tolerates;

use super::pods::{changed_pod, is_active, set_condition, set_disruption_target};
use super::settings::ControllerKind;
use crate::controllers::context::{Controller, ControllerContext, Item};
use crate::controllers::event_log::EventMessage;
use crate::controllers::timers::Timer;
use crate::edit::cluster::pods_on;
use crate::edit::kubectl::UNSCHEDULABLE_TAINT;
use crate::store::admission::{DEFAULT_TOLERATION_SECONDS, NOT_READY_TAINT, UNREACHABLE_TAINT};
use crate::store::eviction::counts_as_ready;
use crate::store::node_state::NODE_NOT_READY;

const NAME: &str = "node-lifecycle-controller";
const EVICTION: &str = "taint-eviction-controller";

/// Condition type, condition status and the resulting taint key.
const BY_CONDITION: &[(&str, &str, &str)] = &[
    ("Ready", "False", NOT_READY_TAINT),
    ("Ready", "Unknown", UNREACHABLE_TAINT),
    ("MemoryPressure", "True", "node.kubernetes.io/memory-pressure"),
    ("DiskPressure", "True", "node.kubernetes.io/disk-pressure"),
    ("NetworkUnavailable", "True", "node.kubernetes.io/network-unavailable"),
    ("PIDPressure", "True", "node.kubernetes.io/pid-pressure"),
];

/// Conditions that become Unknown when a node's kubelet stops posting status.
const REPORTED_BY_KUBELET: &[&str] = &["Ready", "MemoryPressure", "DiskPressure", "PIDPressure"];

#[derive(Clone, Debug, Default)]
pub(super) struct NodeLifecycleController {
    /// Time at which each pod's `tolerationSeconds` started to count.
    since: BTreeMap<NamespacedName, Time>,
}

impl Controller for NodeLifecycleController {
    fn observe(&mut self, cx: &mut ControllerContext<'_>, event: &WatchEvent) {
        cx.queue.extend(changed_pod(event).map(|pod| Item::Eviction(pod.key())));
    }

    fn reconcile(&mut self, cx: &mut ControllerContext<'_>, item: &Item) {
        match item {
            _ if !cx.settings.is_enabled(ControllerKind::Nodes) => {}
            Item::Node(name) => {
                sync_taints(cx, name);
                let pods = cx.pods_on(name);
                cx.queue.extend(pods.iter().map(|pod| Item::Eviction(pod.key())));
            }
            Item::Eviction(key) => self.sync_pod(cx, key),
            _ => {}
        }
    }

    fn on_timer(&mut self, cx: &mut ControllerContext<'_>, timer: &Timer) {
        match timer {
            _ if !cx.settings.is_enabled(ControllerKind::Nodes) => {}
            Timer::NodeMonitorGrace(node) => mark_unreachable(cx, node),
            Timer::Evict(key) => self.evict_expired(cx, key),
            _ => {}
        }
    }
}

/// Updates a node's taints to match its conditions.
fn sync_taints(cx: &mut ControllerContext<'_>, name: &Str) {
    let Some(old) = cx.api.objects().node(name).cloned() else { return };

    let mut desired: Vec<(&str, TaintEffect)> = Vec::new();
    for (type_, status, key) in BY_CONDITION {
        let condition = old.status.conditions.iter().find(|condition| condition.type_ == *type_);
        if condition.is_some_and(|condition| condition.status == *status) {
            desired.push((key, TaintEffect::NoSchedule));
            if *type_ == "Ready" {
                desired.push((key, TaintEffect::NoExecute));
            }
        }
    }
    if old.spec.unschedulable {
        desired.push((UNSCHEDULABLE_TAINT, TaintEffect::NoSchedule));
    }

    let is_managed = |taint: &Taint| match taint.effect {
        TaintEffect::NoSchedule => {
            &*taint.key == UNSCHEDULABLE_TAINT || BY_CONDITION.iter().any(|(_, _, key)| **key == *taint.key)
        }
        TaintEffect::NoExecute => matches!(&*taint.key, NOT_READY_TAINT | UNREACHABLE_TAINT),
        _ => false,
    };
    let is_desired =
        |taint: &Taint| desired.iter().any(|(key, effect)| **key == *taint.key && *effect == taint.effect);

    let mut node = Node::clone(&old);
    let removed = old.spec.taints.iter().filter(|taint| is_managed(taint) && !is_desired(taint));
    let removed: Vec<String> = removed.map(ToString::to_string).collect();
    node.spec.taints.retain(|taint| !is_managed(taint) || is_desired(taint));

    let mut added = Vec::new();
    for (key, effect) in desired {
        if !node.spec.taints.iter().any(|taint| *taint.key == *key && taint.effect == effect) {
            let taint = Taint { key: Str::from(key), value: Str::from(""), effect };
            added.push(taint.to_string());
            node.spec.taints.push(taint);
        }
    }

    if node == *old {
        return;
    }
    cx.api.write(node.into());

    for (taints, reason, verb) in
        [(added, "Tainted", "is tainted"), (removed, "Untainted", "has lost the taint")]
    {
        if !taints.is_empty() {
            let event = EventMessage::progress(reason, format!("{verb} {}", taints.join(", ")));
            cx.log_node_event(NAME, name, event);
        }
    }
}

/// Marks a node as unreachable after its grace period expired without a heartbeat.
pub(crate) fn mark_unreachable(cx: &mut ControllerContext<'_>, name: &Str) {
    let Some(old) = cx.api.objects().node(name).cloned() else { return };

    let mut node = Node::clone(&old);
    for type_ in REPORTED_BY_KUBELET {
        match node.status.conditions.iter_mut().find(|condition| condition.type_ == *type_) {
            Some(condition) => set_status(condition, "Unknown", cx.now),
            None if *type_ == "Ready" => {
                let mut condition = NodeCondition { type_: (*type_).to_owned(), ..NodeCondition::default() };
                set_status(&mut condition, "Unknown", cx.now);
                node.status.conditions.push(condition);
            }
            None => {}
        }
    }
    cx.api.write(node.into());

    let event =
        EventMessage::warning("NodeNotReady", "its kubelet has stopped posting node status").repeatable();
    cx.log_node_event(NAME, name, event);

    for pod in pods_on(cx.api, name) {
        // A prediction needs the reason to tell which pods are ready again when the node returns.
        if !cx.has_manager && !counts_as_ready(cx.api, &pod) {
            continue;
        }
        let mut not_ready = Pod::clone(&pod);
        set_condition(&mut not_ready, "Ready", false, NODE_NOT_READY, cx.now);
        cx.update_pod(&pod, not_ready);
    }
}

/// Marks a node as ready after its heartbeats resume.
pub(crate) fn mark_ready(cx: &mut ControllerContext<'_>, name: &Str) {
    let Some(old) = cx.api.objects().node(name).cloned() else { return };
    let mut node = Node::clone(&old);
    for condition in &mut node.status.conditions {
        if condition.status == "Unknown" && REPORTED_BY_KUBELET.contains(&condition.type_.as_str()) {
            let status = if condition.type_ == "Ready" { "True" } else { "False" };
            set_status(condition, status, cx.now);
        }
    }
    if node != *old {
        cx.api.write(node.into());
        cx.log_node_event(NAME, name, EventMessage::progress("NodeReady", "is ready again"));
    }
}

fn set_status(condition: &mut NodeCondition, status: &str, now: Time) {
    status.clone_into(&mut condition.status);
    let (reason, message) = match status {
        "Unknown" => ("NodeStatusUnknown", "Kubelet stopped posting node status."),
        "True" => ("KubeletReady", "kubelet is posting ready status"),
        _ => ("KubeletHasSufficientMemory", ""),
    };
    reason.clone_into(&mut condition.reason);
    message.clone_into(&mut condition.message);
    condition.last_transition_time = Some(now);
}

impl NodeLifecycleController {
    /// Evicts a pod, or schedules or cancels its eviction, based on its node's NoExecute taints.
    fn sync_pod(&mut self, cx: &mut ControllerContext<'_>, key: &NamespacedName) {
        let pod = cx.pod(key).filter(|pod| pod.is_assigned() && is_active(pod));
        let node = pod.as_ref().and_then(|pod| cx.api.objects().node(&pod.spec.node_name).cloned());
        let Some(pod) = pod else { return self.cancel(cx, key) };
        let Some(node) = node else { return self.cancel(cx, key) };
        let Some(time) = toleration_time(&pod, &node) else { return self.cancel(cx, key) };
        if time.is_zero() {
            self.cancel(cx, key);
            evict(cx, &pod, &node, 0);
        } else if !self.since.contains_key(key) {
            self.since.insert(key.clone(), cx.now);
            cx.timers.set(Timer::Evict(key.clone()), cx.now + time);
        }
    }

    fn cancel(&mut self, cx: &mut ControllerContext<'_>, key: &NamespacedName) {
        if self.since.remove(key).is_some() {
            cx.timers.cancel(&Timer::Evict(key.clone()));
        }
    }

    /// Evicts a pod whose `tolerationSeconds` have expired.
    fn evict_expired(&mut self, cx: &mut ControllerContext<'_>, key: &NamespacedName) {
        let since = self.since.remove(key);
        let Some(pod) = cx.pod(key).filter(|pod| is_active(pod)) else { return };
        let Some(node) = cx.api.objects().node(&pod.spec.node_name).cloned() else { return };
        let waited = since.map_or(0, |since| cx.now.saturating_since(since).as_secs());
        evict(cx, &pod, &node, waited);
    }
}

/// Returns how long a pod tolerates the NoExecute taints of a node, or `None` if it does so indefinitely.
pub(crate) fn toleration_time(pod: &Pod, node: &Node) -> Option<Duration> {
    let seconds = |taint: &Taint| {
        let mut tolerations = pod.spec.tolerations.iter();
        match tolerations.find(|it| tolerates(it, &taint.key, &taint.value, &taint.effect, false)) {
            Some(toleration) => toleration.toleration_seconds,
            // A loaded pod may lack the tolerations that admission gives every pod.
            None if matches!(&*taint.key, NOT_READY_TAINT | UNREACHABLE_TAINT) => {
                Some(DEFAULT_TOLERATION_SECONDS)
            }
            None => Some(0),
        }
    };
    let taints = node.spec.taints.iter().filter(|taint| taint.effect == TaintEffect::NoExecute);
    taints.filter_map(seconds).min().map(|seconds| Duration::from_secs(seconds.max(0).unsigned_abs()))
}

pub(crate) fn evict(cx: &mut ControllerContext<'_>, pod: &Pod, node: &Node, waited: u64) {
    if cx.api.halted.controllers {
        return;
    }
    let key = pod.key();
    let mut marked = Pod::clone(pod);
    let message = "Taint manager: deleting due to NoExecute taint";
    set_disruption_target(&mut marked, "DeletionByTaintManager", message, cx.now);
    cx.update_pod(pod, marked);
    cx.replace_on_deletion(pod);
    if cx.api.delete_pod(&key, cx.now).is_ok() {
        let after = if waited == 0 { String::new() } else { format!(" after {waited} s") };
        let note = format!("is deleted{after}: it does not tolerate a taint of {}", node.name());
        cx.log_event(EVICTION, "Pod", &key, EventMessage::progress("TaintManagerEviction", note));
    }
}
