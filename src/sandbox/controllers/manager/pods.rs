//! Pod predicates and condition helpers for the simulated controllers.

use schedscope_api::objects::Pod;
use schedscope_api::watch::WatchEvent;
use schedscope_api::{Object, Time};

use crate::store::{self, pod_condition};

/// The reason of the `DisruptionTarget` condition of a collected pod.
pub(super) const COLLECTED: &str = "DeletionByPodGC";

/// Prefix of the annotations that configure a pod's simulated behavior.
const PREFIX: &str = "sandbox.schedscope.dev/";

/// Returns the value of a sandbox annotation.
pub(super) fn annotation<'a>(pod: &'a Pod, name: &str) -> Option<&'a str> {
    let mut annotations = pod.metadata.annotations.iter();
    annotations.find(|(key, _)| key.strip_prefix(PREFIX) == Some(name)).map(|(_, value)| &**value)
}

/// Whether the pod is neither terminal nor terminating.
pub(super) fn is_active(pod: &Pod) -> bool {
    !pod.is_terminal() && !pod.is_terminating()
}

/// Returns the last transition time of the Ready condition, or `None` if it is unknown.
pub(super) fn ready_since(pod: &Pod) -> Option<Time> {
    pod.condition("Ready").and_then(|condition| condition.last_transition_time)
}

/// Returns the pod of a watch event, unless it is an update that concerns no controller, such as the scheduler's
/// update for a repeated attempt.
pub(super) fn changed_pod(event: &WatchEvent) -> Option<&Pod> {
    let Object::Pod(new) = event.object() else { return None };
    let WatchEvent::Modified { old: Object::Pod(old), .. } = event else { return Some(new) };
    let is_relevant = old.spec.node_name != new.spec.node_name
        || old.status.phase != new.status.phase
        || old.metadata.deletion_timestamp != new.metadata.deletion_timestamp
        || old.metadata.labels != new.metadata.labels
        || old.metadata.owner_references != new.metadata.owner_references
        || old.spec.tolerations != new.spec.tolerations
        || old.condition("Ready") != new.condition("Ready")
        || old.condition("PodScheduled").map(|condition| &condition.reason)
            != new.condition("PodScheduled").map(|condition| &condition.reason);
    is_relevant.then_some(&**new)
}

/// Sets the DisruptionTarget condition of a pod that a controller is about to delete.
pub(super) fn set_disruption_target(pod: &mut Pod, reason: &str, message: &str, now: Time) {
    store::set_condition(&mut pod.status, pod_condition("DisruptionTarget", "True", reason, message), now);
}

/// Sets a condition as a kubelet does.
pub(super) fn set_condition(pod: &mut Pod, type_: &str, is_true: bool, reason: &str, now: Time) {
    let status = if is_true { "True" } else { "False" };
    store::set_condition(&mut pod.status, pod_condition(type_, status, reason, ""), now);
}

/// Returns a pod as the garbage collector leaves it when its node no longer exists.
pub(super) fn collected(pod: &Pod, now: Time) -> Pod {
    let mut failed = pod.clone();
    "Failed".clone_into(&mut failed.status.phase);
    set_disruption_target(&mut failed, COLLECTED, "PodGC: node no longer exists", now);
    failed
}

/// Whether the pod is the result of [`collected`].
pub(super) fn is_collected(pod: &Pod) -> bool {
    pod.condition("DisruptionTarget").is_some_and(|condition| condition.reason == COLLECTED)
}
