//! Pods that have started and are not ready.

use schedscope_api::objects::{Pod, PodReadiness};

use super::cause::OutsideCause;
use super::volumes::unready_condition;
use crate::causes::state::ClusterState;

/// Returns the cause for a pod of a real cluster that is in the phase Running, which a pod keeps while its
/// containers crash or its node is lost.
pub(super) fn find(cluster: ClusterState<'_>, pod: &Pod) -> Option<OutsideCause> {
    if pod.status.phase != "Running" || pod.is_terminating() || !cluster.inventory.is_snapshot {
        return None;
    }
    let node = &pod.spec.node_name;
    let is_node_ready = unready_condition(cluster.objects(), node).is_none();
    let is_pod_ready = pod.readiness() != PodReadiness::NotReady;
    if is_node_ready && is_pod_ready {
        return None;
    }

    let columns = cluster.inventory.pod_columns.get(&pod.key());
    let unstarted_container =
        if is_node_ready { columns.and_then(|it| it.unstarted_container.clone()) } else { None };
    Some(OutsideCause::NotReady { node: node.clone(), is_node_ready, unstarted_container })
}
