//! Pods that have started and are not ready.

use schedscope_api::inventory::PodColumns;
use schedscope_api::objects::{Condition, Pod, PodReadiness};

use super::cause::{OutsideCause, Unreadiness};
use crate::cluster::ClusterState;
use crate::cluster::node_outage::unready_condition;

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

    // The states of the containers are stale if their kubelet does not report.
    let columns = if is_node_ready { cluster.inventory.pod_columns.get(&pod.key()) } else { None };
    let evidence = match columns {
        Some(PodColumns { unstarted_container: Some(name), .. }) => Unreadiness::StartError(name.clone()),
        Some(PodColumns { failing_container: Some(container), .. }) => {
            Unreadiness::Container(container.clone())
        }
        _ => {
            let Condition { reason, message, .. } = pod.condition("Ready").cloned().unwrap_or_default();
            Unreadiness::Condition { reason, message }
        }
    };
    Some(OutsideCause::NotReady { node: node.clone(), is_node_ready, evidence })
}
