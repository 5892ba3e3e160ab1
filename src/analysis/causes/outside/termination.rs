//! Pods that are deleted and do not go away.

use schedscope_api::objects::Pod;

use super::cause::{OutsideCause, TerminationBlock};
use crate::cluster::ClusterState;
use crate::cluster::control_plane::MAX_SILENCE;
use crate::cluster::node_outage::unready_condition;

/// Returns the cause for a bound pod of a real cluster that stays Terminating.
pub(super) fn find(cluster: ClusterState<'_>, pod: &Pod) -> Option<OutsideCause> {
    if !cluster.inventory.is_snapshot || !pod.is_terminating() {
        return None;
    }

    let inventory = cluster.inventory;
    let node = pod.spec.node_name.clone();
    // A kubelet that reports Ready=False is alive, and still stops pods.
    if unready_condition(cluster.objects(), &node).is_some_and(|it| it.status == "Unknown") {
        return Some(OutsideCause::Terminating { node, block: TerminationBlock::NodeUnreachable });
    }
    let grace_end = *inventory.terminating_pods.get(&pod.key())?;
    if inventory.captured_at?.saturating_since(grace_end) < MAX_SILENCE {
        return None;
    }
    let finalizer = pod.metadata.finalizers.first().cloned();
    let block = finalizer.map_or(TerminationBlock::Kubelet, TerminationBlock::Finalizer);
    Some(OutsideCause::Terminating { node, block })
}
