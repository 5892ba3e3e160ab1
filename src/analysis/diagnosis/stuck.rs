//! Pods that are stuck in the cluster, whatever a simulation does with them.

use std::sync::Arc;

use schedscope_api::objects::Pod;
use schedscope_api::workloads::WorkloadSpec;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::workloads::Owner;

use crate::causes::{Cause, OutsideCause, outside};
use crate::cluster::ClusterState;
use crate::diagnosis::{Diagnosis, diagnose};

/// A pod that makes no progress in a real cluster, or has a wait that a simulation would skip.
pub(crate) struct Stuck {
    pub pod: Arc<Pod>,
    /// The diagnosis in the observed state, which always has a cause.
    pub diagnosis: Diagnosis,
}

impl Stuck {
    /// Diagnoses a pod of `observed`. Returns `None` if it is not stuck.
    pub fn find(observed: &Sandbox, pod: &Arc<Pod>) -> Option<Self> {
        let cluster = ClusterState::of(observed);
        let is_reported = observed.inventory().pending_pod(pod).is_some()
            || pod.is_terminating()
            || is_stuck_running(cluster, pod);

        let diagnosis = diagnose(cluster, pod);
        let is_delayed = matches!(
            diagnosis.cause()?,
            Cause::AwaitsTermination { .. }
                | Cause::Outside(OutsideCause::RequeueSkipped(_) | OutsideCause::Starved(_))
        );
        (is_reported || is_delayed).then(|| Self { pod: Arc::clone(pod), diagnosis })
    }

    /// Returns whether the pod is also stuck after a simulation without changes. If it is not, the model lacks
    /// the cause, and any change would appear to be a fix.
    pub(crate) fn is_reproduced_in(&self, simulated: &Sandbox) -> bool {
        simulated.api().objects().pods.get(&self.pod.key()).is_some_and(|pod| {
            pod.uid() == self.pod.uid()
                && !pod.is_terminating()
                // The simulation only keeps the readiness of a Running pod, and does not model its cause.
                && pod.status.phase != "Running"
                && diagnose(ClusterState::of(simulated), pod).cause().is_some()
        })
    }
}

/// Returns whether a pod of a real cluster is in the phase Running, and is not ready or cannot be updated or resized.
pub fn is_stuck_running(cluster: ClusterState<'_>, pod: &Pod) -> bool {
    pod.status.phase == "Running"
        && pod.is_assigned()
        && matches!(
            outside::find(cluster, pod),
            Some(
                OutsideCause::NotReady { .. }
                    | OutsideCause::UpdateFailed { .. }
                    | OutsideCause::ResizePending(_)
            )
        )
}

/// Returns whether a pod of a real cluster is deleted and does not go away.
pub(crate) fn is_stuck_terminating(cluster: ClusterState<'_>, pod: &Pod) -> bool {
    pod.is_terminating()
        && pod.is_assigned()
        && matches!(outside::find(cluster, pod), Some(OutsideCause::Terminating { .. }))
}

/// Returns whether a pod is stuck terminating, and its workload creates no replacement until it is gone.
pub fn delays_replacement(cluster: ClusterState<'_>, pod: &Pod) -> bool {
    is_stuck_terminating(cluster, pod) && is_awaited(cluster, pod)
}

/// Returns whether the controller of a terminating pod waits for its removal.
fn is_awaited(cluster: ClusterState<'_>, pod: &Pod) -> bool {
    if pod.metadata.controller().is_some_and(|owner| owner.kind == "StatefulSet") {
        return true;
    }
    let workloads = cluster.workloads;
    let Some(Owner::Workload(top)) = workloads.owners(pod).pop() else { return false };
    matches!(&top.workload.spec, WorkloadSpec::Deployment(spec) if spec.strategy.is_recreate())
        && top.workload.replicas() != Some(0)
        && workloads.pods(top.workload).iter().all(|it| it.is_terminating())
}
