//! Pod predicates and condition helpers for the simulated controllers.

use std::sync::Arc;

use schedscope_api::objects::{Pod, PodCondition};
use schedscope_api::{Duration, NamespacedName, Time};

use super::ControllerContext;
pub(super) use crate::store::eviction::{counts_as_ready, is_ready};

/// Prefix of the annotations that configure a pod's simulated behavior.
const PREFIX: &str = "sandbox.schedscope.dev/";

/// Returns the value of a sandbox annotation.
pub(super) fn annotation<'a>(pod: &'a Pod, name: &str) -> Option<&'a str> {
    pod.metadata.annotations.get(format!("{PREFIX}{name}").as_str()).map(AsRef::as_ref)
}

/// Whether the pod is neither terminal nor terminating.
pub(super) fn is_active(pod: &Pod) -> bool {
    !pod.is_terminal() && !pod.is_terminating()
}

/// Returns the last transition time of the Ready condition, or `None` if it is unknown.
pub(super) fn ready_since(pod: &Pod) -> Option<Time> {
    pod.condition("Ready").and_then(|condition| condition.last_transition_time)
}

impl ControllerContext<'_> {
    /// Whether a pod counts as ready.
    pub(super) fn is_ready(&self, pod: &Pod) -> bool {
        counts_as_ready(self.api, pod)
    }

    /// Checks that a pod has been ready for `seconds`. The error holds the time at which it will have been,
    /// or `None` if it is not ready.
    pub(super) fn is_available(&self, pod: &Pod, seconds: u64) -> Result<(), Option<Time>> {
        if !self.is_ready(pod) {
            return Err(None);
        }
        let Some(since) = ready_since(pod).filter(|_| seconds > 0) else { return Ok(()) };
        let at = since + Duration::from_secs(seconds);
        if at <= self.now { Ok(()) } else { Err(Some(at)) }
    }

    /// Returns the pod, if it exists.
    pub(super) fn pod(&self, key: &NamespacedName) -> Option<Arc<Pod>> {
        self.api.objects().pods.get(key).cloned()
    }

    /// Writes a pod if it has changed.
    pub(super) fn update(&mut self, old: &Pod, new: Pod) {
        if *old != new {
            self.api.write(new.into());
        }
    }
}

/// Sets a condition as a kubelet does.
pub(super) fn set_condition(pod: &mut Pod, type_: &str, is_true: bool, reason: &str, now: Time) {
    let status = if is_true { "True" } else { "False" };
    let condition = PodCondition {
        type_: type_.to_owned(),
        status: status.to_owned(),
        reason: reason.to_owned(),
        ..PodCondition::default()
    };
    crate::store::set_condition(&mut pod.status, condition, now);
}
