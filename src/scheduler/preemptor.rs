//! The preemptor of a preemption: a pod or a whole pod group.
//!
//! Mirrors `ExecutorPreemptor` of `pkg/scheduler/framework/preemption/executor.go`.

use std::sync::Arc;

use crate::framework::saved::saved_struct;
use schedscope_api::objects::{Pod, PodGroup};
use schedscope_api::{NamespacedName, Str, Uid};

/// The values of [`Preemptor::kind`].
pub(super) const KINDS: [&str; 2] = ["pod", "podgroup"];

/// A pod or a pod group that preempts.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Preemptor {
    pub uid: Uid,
    pub priority: i32,
    /// The `schedulerName` of the pods.
    pub scheduler_name: Str,
    /// The kind as it appears in Events and conditions: `pod` or `podgroup`.
    pub kind: &'static str,
    /// The pods that are to be scheduled.
    pub pods: Vec<Arc<Pod>>,
}

impl Preemptor {
    /// Returns the pod's key, or `None` for a group.
    pub fn pod_key(&self) -> Option<NamespacedName> {
        match self.pods.as_slice() {
            [pod] if self.kind == "pod" => Some(pod.key()),
            _ => None,
        }
    }

    /// Creates the preemptor for a single pod.
    pub fn pod(pod: Arc<Pod>) -> Self {
        Self {
            uid: pod.uid().clone(),
            priority: pod.priority(),
            scheduler_name: pod.spec.scheduler_name.clone(),
            kind: "pod",
            pods: vec![pod],
        }
    }

    /// Creates the preemptor for a group and its unscheduled pods.
    pub fn pod_group(group: &PodGroup, pods: Vec<Arc<Pod>>) -> Self {
        Self {
            uid: group.metadata.uid.clone(),
            priority: group.priority(),
            scheduler_name: pods.first().map(|pod| pod.spec.scheduler_name.clone()).unwrap_or_default(),
            kind: "podgroup",
            pods,
        }
    }
}

saved_struct!(Preemptor { uid => Uid, priority, scheduler_name, kind, pods });
