//! What a pod is queued for: a node, or room for a resize on the node that it has (KEP-5836).

use schedscope_api::objects::{Pod, PodCondition};

const EVALUATION_COMPLETED: &str = "SchedulerEvaluationCompleted";
const DEFERRED_POD_RESIZE: &str = "DeferredPodResize";

/// The purpose of a queue entry and of its cycles. The names are those of kube-scheduler's metric label `operation`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum SchedulingOperation {
    /// The pod has no node, and is bound to one.
    #[default]
    InitialPlacement,
    /// The pod stays on its node, and may preempt there so that its kubelet can resize it.
    PodResize,
}

impl SchedulingOperation {
    /// Returns the operation of a pod as it is in the queue, which is before it is assumed.
    pub fn of(pod: &Pod) -> Self {
        if pod.has_deferred_resize() { Self::PodResize } else { Self::InitialPlacement }
    }

    /// Returns whether this is [`Self::PodResize`].
    pub const fn is_resize(self) -> bool {
        matches!(self, Self::PodResize)
    }

    /// Returns whether the operation is still to be done for this version of a pod.
    pub fn is_needed_by(self, pod: &Pod) -> bool {
        match self {
            Self::InitialPlacement => !pod.is_assigned(),
            Self::PodResize => pod.has_deferred_resize() && !is_evaluated(pod),
        }
    }
}

/// Returns the condition which reports that the resize in the pod's current spec needs no further preemption.
pub(crate) fn evaluation_completed(pod: &Pod) -> PodCondition {
    PodCondition {
        type_: EVALUATION_COMPLETED.to_owned(),
        status: "True".to_owned(),
        reason: DEFERRED_POD_RESIZE.to_owned(),
        observed_generation: pod.metadata.generation,
        ..PodCondition::default()
    }
}

fn is_evaluated(pod: &Pod) -> bool {
    pod.condition(EVALUATION_COMPLETED).is_some_and(|condition| {
        condition.status == "True"
            && condition.reason == DEFERRED_POD_RESIZE
            && condition.observed_generation == pod.metadata.generation
    })
}
