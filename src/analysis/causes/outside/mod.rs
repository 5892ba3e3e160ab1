//! The causes for which a pod is Pending, or is not created, although no Filter plugin rejects it.

pub(super) mod cause;
mod creation;
mod finished;
mod gates;
mod preemption_loop;
pub(crate) mod provisioner;
mod queue;
mod readiness;
pub(crate) mod resize;
mod schedulers;
mod startup;
mod termination;
mod text;
mod update;
mod volume_in_use;

use schedscope_api::objects::Pod;

use crate::cluster::ClusterState;
use crate::cluster::recorded::RecordedVerdict;
use preemption_loop::PreemptionLoop;
use queue::Starvation;

pub(crate) use self::schedulers::protected_victim;
pub(crate) use cause::CreateFailureKind;
pub(crate) use cause::PERIODIC_RETRY;
pub use cause::{CreateFailure, Gate, GateOwner, KnownGate, OutsideCause, TerminationBlock, Unreadiness};
pub use creation::{MissingPods, missing_pods, top_controller, unexplained_missing_pods};
pub(crate) use creation::{inactive_controller, reported_rejection};
pub use finished::last_pod_of_job;
pub(crate) use queue::SkippedRequeue;
pub use resize::{PendingResize, ResizePreemption};
pub(crate) use schedulers::{MAX_EVALUATIONS, is_overdue, unattempted_pod};
pub use volume_in_use::{VolumeHolder, VolumeInUse};

/// Returns the cause for a pod that no scheduler attempts, that has a node and does not start, work or stop, or
/// that has ended without success.
pub(crate) fn find(cluster: ClusterState<'_>, pod: &Pod) -> Option<OutsideCause> {
    if pod.is_terminal() {
        finished::find(cluster, pod)
    } else if pod.is_assigned() {
        termination::find(cluster, pod)
            .or_else(|| startup::find(cluster, pod))
            .or_else(|| readiness::find(cluster, pod))
            .or_else(|| update::find(cluster, pod))
            .or_else(|| PendingResize::of(cluster.scheduler, pod).map(OutsideCause::ResizePending))
    } else {
        gates::find(pod).or_else(|| schedulers::find(cluster, pod))
    }
}

/// Returns why a pod without a node does not get what its next cycle would give it. `fits` is whether that is a node.
pub(crate) fn find_delay(cluster: ClusterState<'_>, pod: &Pod, fits: bool) -> Option<OutsideCause> {
    let ClusterState { scheduler, inventory, sandbox, .. } = cluster;
    if !pod.is_assigned()
        && !pod.status.nominated_node_name.is_empty()
        && let Some(found) = PreemptionLoop::find(inventory, pod)
    {
        return Some(OutsideCause::PreemptionLoop(found));
    }

    // A member of a group can fit alone, and still be rejected for a reason.
    if !fits || pod.pod_group_name().is_some() {
        return None;
    }

    let in_cluster = || {
        RecordedVerdict::of(pod, inventory)?;
        SkippedRequeue::in_cluster(&sandbox.as_loaded()?.scheduler, inventory, &pod.key())
    };
    match SkippedRequeue::in_queue(scheduler, pod).or_else(in_cluster) {
        Some(skipped) => Some(OutsideCause::RequeueSkipped(skipped)),
        None => Starvation::in_queue(scheduler, pod).map(OutsideCause::Starved),
    }
}
