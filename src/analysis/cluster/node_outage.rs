//! The states in which a node takes no new pod for a while, as opposed to being reserved for other pods.

use schedscope_api::lifecycle::NodeOutage;
use schedscope_api::objects::{Node, NodeCondition, Pod, Taint, TaintEffect};
use schedscope_api::{ObjectStore, Str, Time};

const UNSCHEDULABLE: &str = "node.kubernetes.io/unschedulable";
const NOT_READY: &str = "node.kubernetes.io/not-ready";
const UNREACHABLE: &str = "node.kubernetes.io/unreachable";
/// The other taints with which the node lifecycle controller follows a condition.
const PRESSURES: [&str; 4] = [
    "node.kubernetes.io/disk-pressure",
    "node.kubernetes.io/memory-pressure",
    "node.kubernetes.io/network-unavailable",
    "node.kubernetes.io/pid-pressure",
];

/// Returns whether a taint ends by itself once its node has recovered or is uncordoned.
pub(crate) fn is_temporary(taint: &Taint) -> bool {
    outage_of(taint).is_some() || PRESSURES.contains(&&*taint.key)
}

fn outage_of(taint: &Taint) -> Option<NodeOutage> {
    match &*taint.key {
        UNSCHEDULABLE => Some(NodeOutage::Cordon),
        NOT_READY | UNREACHABLE => Some(NodeOutage::NotReady),
        _ => None,
    }
}

/// Returns whether a scheduler sees an outage of the node. It follows the taints, and not the conditions.
pub(crate) fn has_outage(node: &Node, outage: NodeOutage) -> bool {
    outage == NodeOutage::Cordon && node.spec.unschedulable
        || node.spec.taints.iter().any(|taint| outage_of(taint) == Some(outage))
}

pub(crate) fn ready_condition(node: &Node) -> Option<&NodeCondition> {
    node.status.conditions.iter().find(|condition| condition.type_ == "Ready")
}

/// Begins or ends an outage, as the node lifecycle controller would show it.
pub(crate) fn set_outage(node: &mut Node, outage: NodeOutage, is_out: bool) {
    if has_outage(node, outage) == is_out {
        return;
    }

    let key = match outage {
        NodeOutage::Cordon => {
            node.spec.unschedulable = is_out;
            UNSCHEDULABLE
        }
        NodeOutage::NotReady => {
            for condition in node.status.conditions.iter_mut().filter(|it| it.type_ == "Ready") {
                condition.status = if is_out { "False" } else { "True" }.to_owned();
            }
            NOT_READY
        }
    };

    node.spec.taints.retain(|taint| outage_of(taint) != Some(outage));
    if is_out {
        node.spec.taints.push(Taint { key: key.into(), value: "".into(), effect: TaintEffect::NoSchedule });
    }
}

/// Returns the Ready condition of a node that is not ready.
pub(crate) fn unready_condition<'a>(objects: &'a ObjectStore, node: &Str) -> Option<&'a NodeCondition> {
    objects.node(node)?.status.conditions.iter().find(|it| it.type_ == "Ready" && it.status != "True")
}

/// Returns when a pod was bound to `node`, if that is known and can be compared with the creation of nodes.
pub(crate) fn binding_time(pod: &Pod, node: &Node) -> Option<Time> {
    let condition = pod.condition("PodScheduled").filter(|condition| condition.status == "True")?;
    let bound = condition.last_transition_time?;

    // A binding before its node existed was simulated on another clock, or the node has registered again since.
    (node.metadata.creation_timestamp? <= bound).then_some(bound)
}
