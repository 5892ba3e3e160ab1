//! The node lifecycle controller and taint-based eviction.
//!
//! Follows `pkg/controller/nodelifecycle/node_lifecycle_controller.go` and
//! `pkg/controller/tainteviction/taint_eviction.go`: taints follow node conditions, and pods are evicted from
//! nodes whose taints they do not tolerate. A node that sends no heartbeat for the grace period (50 s) gets
//! the status Unknown, and its pods become not ready. A node without a Ready condition is assumed to be
//! healthy. Not implemented: zones with their reduced rates during disruptions, and the rate limit for
//! NoExecute taints (one node per 10 s).

use std::collections::BTreeMap;

use schedscope_api::objects::{Node, NodeCondition, Pod, PodCondition, Taint, TaintEffect};
use schedscope_api::{Duration, Kind, NamespacedName, Str, Time};
use schedscope_scheduler::plugins::helper::taints::tolerates;

use super::pods::{is_active, set_condition};
use super::settings::ControllerKind;
use super::timers::Timer;
use super::{ControllerContext, Item};
use crate::controllers::EventMessage;
use crate::store::set_condition as set_pod_condition;

pub(super) const NAME: &str = "node-lifecycle-controller";
const EVICTION: &str = "taint-eviction-controller";

pub(super) const NOT_READY: &str = "node.kubernetes.io/not-ready";
pub(super) const UNREACHABLE: &str = "node.kubernetes.io/unreachable";
pub(super) const UNSCHEDULABLE: &str = "node.kubernetes.io/unschedulable";

/// Condition type, condition status and the resulting taint key.
const BY_CONDITION: &[(&str, &str, &str)] = &[
    ("Ready", "False", NOT_READY),
    ("Ready", "Unknown", UNREACHABLE),
    ("MemoryPressure", "True", "node.kubernetes.io/memory-pressure"),
    ("DiskPressure", "True", "node.kubernetes.io/disk-pressure"),
    ("NetworkUnavailable", "True", "node.kubernetes.io/network-unavailable"),
    ("PIDPressure", "True", "node.kubernetes.io/pid-pressure"),
];

/// Conditions that become Unknown when a node's kubelet stops posting status.
const REPORTED_BY_KUBELET: &[&str] = &["Ready", "MemoryPressure", "DiskPressure", "PIDPressure"];

/// Scheduled taint-based evictions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Evictions {
    /// Time at which each pod's `tolerationSeconds` started to count.
    since: BTreeMap<NamespacedName, Time>,
}

fn status_of<'a>(node: &'a Node, type_: &str) -> Option<&'a str> {
    let condition = node.status.conditions.iter().find(|condition| condition.type_ == type_);
    condition.map(|condition| condition.status.as_str())
}

/// Updates a node's taints to match its conditions.
pub(super) fn sync_taints(cx: &mut ControllerContext<'_>, name: &Str) {
    let Some(old) = cx.api.objects().node(name).cloned() else { return };
    let mut wanted: Vec<(&str, TaintEffect)> = Vec::new();
    for (type_, status, key) in BY_CONDITION {
        if status_of(&old, type_) == Some(status) {
            wanted.push((key, TaintEffect::NoSchedule));
            if *type_ == "Ready" {
                wanted.push((key, TaintEffect::NoExecute));
            }
        }
    }
    if old.spec.unschedulable {
        wanted.push((UNSCHEDULABLE, TaintEffect::NoSchedule));
    }
    let is_ours = |taint: &Taint| match taint.effect {
        TaintEffect::NoSchedule => {
            &*taint.key == UNSCHEDULABLE || BY_CONDITION.iter().any(|(_, _, key)| **key == *taint.key)
        }
        TaintEffect::NoExecute => matches!(&*taint.key, NOT_READY | UNREACHABLE),
        _ => false,
    };
    let is_wanted =
        |taint: &Taint| wanted.iter().any(|(key, effect)| **key == *taint.key && *effect == taint.effect);
    let mut node = Node::clone(&old);
    let taken: Vec<String> = node
        .spec
        .taints
        .iter()
        .filter(|taint| is_ours(taint) && !is_wanted(taint))
        .map(ToString::to_string)
        .collect();
    node.spec.taints.retain(|taint| !is_ours(taint) || is_wanted(taint));
    let mut given = Vec::new();
    for (key, effect) in wanted {
        if !node.spec.taints.iter().any(|taint| *taint.key == *key && taint.effect == effect) {
            let taint = Taint { key: Str::from(key), value: Str::from(""), effect };
            given.push(taint.to_string());
            node.spec.taints.push(taint);
        }
    }
    if node == *old {
        return;
    }
    cx.api.write(node.into());
    let key = NamespacedName::cluster(name.clone());
    for (texts, reason, verb) in
        [(given, "Tainted", "is tainted"), (taken, "Untainted", "has lost the taint")]
    {
        if !texts.is_empty() {
            cx.log_event(
                NAME,
                "Node",
                &key,
                EventMessage::done(reason, format!("{verb} {}", texts.join(", "))),
            );
        }
    }
}

/// Marks a node as unreachable after its grace period expired without a heartbeat.
pub(super) fn mark_unreachable(cx: &mut ControllerContext<'_>, name: &Str) {
    let Some(old) = cx.api.objects().node(name).cloned() else { return };
    let mut node = Node::clone(&old);
    for type_ in REPORTED_BY_KUBELET {
        let known = node.status.conditions.iter_mut().find(|condition| condition.type_ == *type_);
        match known {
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
    let key = NamespacedName::cluster(name.clone());
    cx.log_event(
        NAME,
        "Node",
        &key,
        EventMessage::failed("NodeNotReady", "its kubelet has stopped posting node status").again(),
    );
    for pod in cx.pods_on(name) {
        let mut lost = Pod::clone(&pod);
        set_condition(&mut lost, "Ready", false, "NodeNotReady", cx.now);
        cx.update(&pod, lost);
    }
}

/// Marks a node as ready after its heartbeats resume.
pub(super) fn mark_ready(cx: &mut ControllerContext<'_>, name: &Str) {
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
        let key = NamespacedName::cluster(name.clone());
        cx.log_event(NAME, "Node", &key, EventMessage::done("NodeReady", "is ready again"));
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

impl Evictions {
    /// Evicts a pod, or schedules or cancels its eviction, based on its node's NoExecute taints.
    pub(super) fn sync_pod(&mut self, cx: &mut ControllerContext<'_>, key: &NamespacedName) {
        let pod = cx.pod(key).filter(|pod| pod.is_assigned() && is_active(pod));
        let node = pod.as_ref().and_then(|pod| cx.api.objects().node(&pod.spec.node_name).cloned());
        let (Some(pod), Some(node)) = (pod, node) else { return self.cancel(cx, key) };
        let mut least: Option<i64> = None;
        for taint in node.spec.taints.iter().filter(|taint| taint.effect == TaintEffect::NoExecute) {
            // The first matching toleration applies.
            let mut own = pod.spec.tolerations.iter();
            let Some(own) = own.find(|own| tolerates(own, &taint.key, &taint.value, &taint.effect, false))
            else {
                self.cancel(cx, key);
                return evict(cx, &pod, &node, 0);
            };
            least = [least, own.toleration_seconds].into_iter().flatten().min();
        }
        let Some(seconds) = least else { return self.cancel(cx, key) };
        if seconds <= 0 {
            self.cancel(cx, key);
            return evict(cx, &pod, &node, 0);
        }
        if self.since.contains_key(key) {
            return;
        }
        self.since.insert(key.clone(), cx.now);
        let at = cx.now + Duration::from_secs(seconds.unsigned_abs());
        cx.timer_queue.set(Timer::Evict(key.clone()), at);
    }

    fn cancel(&mut self, cx: &mut ControllerContext<'_>, key: &NamespacedName) {
        if self.since.remove(key).is_some() {
            cx.timer_queue.cancel(&Timer::Evict(key.clone()));
        }
    }

    /// Evicts a pod whose `tolerationSeconds` have expired.
    pub(super) fn time_out(&mut self, cx: &mut ControllerContext<'_>, key: &NamespacedName) {
        let since = self.since.remove(key);
        let Some(pod) = cx.pod(key).filter(|pod| is_active(pod)) else { return };
        let Some(node) = cx.api.objects().node(&pod.spec.node_name).cloned() else { return };
        let waited = since.map_or(0, |since| cx.now.saturating_since(since).as_secs());
        evict(cx, &pod, &node, waited);
    }
}

fn evict(cx: &mut ControllerContext<'_>, pod: &Pod, node: &Node, waited: u64) {
    let key = pod.key();
    let mut marked = Pod::clone(pod);
    let condition = PodCondition {
        type_: "DisruptionTarget".to_owned(),
        status: "True".to_owned(),
        reason: "DeletionByTaintManager".to_owned(),
        message: "Taint manager: deleting due to NoExecute taint".to_owned(),
        ..PodCondition::default()
    };
    set_pod_condition(&mut marked.status, condition, cx.now);
    cx.update(pod, marked);
    if cx.api.delete_pod(&key, cx.now).is_ok() {
        let after = if waited == 0 { String::new() } else { format!(" after {waited} s") };
        let note = format!("is deleted{after}: it does not tolerate a taint of {}", node.name());
        cx.log_event(EVICTION, Kind::Pod.as_str(), &key, EventMessage::done("TaintManagerEviction", note));
    }
}

/// Syncs a changed node's taints and queues its pods for an eviction check.
pub(super) fn sync_node(cx: &mut ControllerContext<'_>, name: &Str) {
    if !cx.settings.has(ControllerKind::Nodes) {
        return;
    }
    sync_taints(cx, name);
    let pods: Vec<NamespacedName> = cx.pods_on(name).iter().map(|pod| pod.key()).collect();
    cx.due.extend(pods.into_iter().map(Item::Eviction));
}
