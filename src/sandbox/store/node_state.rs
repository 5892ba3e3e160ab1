//! What the taints and conditions of a node mean for its pods.

use schedscope_api::ObjectStore;
use schedscope_api::objects::{Node, Pod, PodReadiness};

use super::admission::UNREACHABLE_TAINT;

/// The reason of the Ready condition of a pod whose node the simulation has lost.
pub(crate) const NODE_NOT_READY: &str = "NodeNotReady";
const OUT_OF_SERVICE_TAINT: &str = "node.kubernetes.io/out-of-service";

pub(crate) fn has_taint(node: &Node, key: &str) -> bool {
    node.spec.taints.iter().any(|taint| *taint.key == *key)
}

pub(crate) fn is_unreachable(node: &Node) -> bool {
    has_taint(node, UNREACHABLE_TAINT)
}

/// Whether a node is declared to be shut down, so that its terminating pods are deleted by force.
pub fn is_out_of_service(node: &Node) -> bool {
    has_taint(node, OUT_OF_SERVICE_TAINT)
}

/// Whether neither a kubelet nor pod garbage collection completes the deletion of a node's pods.
pub(crate) fn keeps_terminating_pods(node: &Node) -> bool {
    is_unreachable(node) && !is_out_of_service(node)
}

/// Whether a node is unreachable or not ready. Its pods do not serve, whatever their last reported status is.
pub fn is_down(node: &Node) -> bool {
    match node.status.conditions.iter().find(|condition| condition.type_ == "Ready") {
        Some(ready) => ready.status != "True",
        None => is_unreachable(node),
    }
}

/// Whether a pod stopped being ready because the simulation lost its node.
pub fn has_lost_node(pod: &Pod) -> bool {
    pod.condition("Ready").is_some_and(|condition| condition.reason == NODE_NOT_READY)
}

/// Whether a pod serves: it is on a node that is not down, is not terminating, and is not reported as not ready.
pub fn is_serving(objects: &ObjectStore, pod: &Pod) -> bool {
    pod.is_assigned()
        && !pod.is_terminating()
        && pod.readiness() != PodReadiness::NotReady
        && !objects.node(&pod.spec.node_name).is_some_and(|node| is_down(node))
}
