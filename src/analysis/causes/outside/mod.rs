//! The causes for which a pod is Pending, or is not created, although no Filter plugin rejects it.

pub(super) mod cause;
mod creation;
mod gates;
pub(crate) mod provisioner;
mod readiness;
mod schedulers;
mod startup;
mod termination;
mod text;
mod update;
mod volumes;

use schedscope_api::objects::Pod;

use super::state::ClusterState;

pub(crate) use cause::CreateFailureKind;
pub(crate) use cause::MAX_SILENCE;
pub use cause::{
    CreateFailure, Gate, GateOwner, HolderRole, KnownGate, OutsideCause, TerminationBlock, VolumeInUse,
};
pub use creation::{MissingPods, missing_pods, top_controller, unexplained_missing_pods};
pub(crate) use creation::{inactive_controller, reported_rejection};
pub(crate) use schedulers::{MAX_EVALUATIONS, is_overdue, last_attempts, unattempted_pod};
pub(crate) use volumes::unready_condition;

/// Returns the cause for a pod that no scheduler attempts, or that has a node and does not start, work or stop.
pub(crate) fn find(cluster: ClusterState<'_>, pod: &Pod) -> Option<OutsideCause> {
    if pod.is_assigned() {
        termination::find(cluster, pod)
            .or_else(|| startup::find(cluster, pod))
            .or_else(|| readiness::find(cluster, pod))
            .or_else(|| update::find(cluster, pod))
    } else {
        gates::find(pod).or_else(|| schedulers::find(cluster, pod))
    }
}
