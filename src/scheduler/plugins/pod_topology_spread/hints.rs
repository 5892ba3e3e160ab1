//! Registered events and queueing hints of PodTopologySpread.
//!
//! Follows the queueing hints of `podtopologyspread/plugin.go`.

use super::PodTopologySpread;
use super::constraints::{Constraint, ConstraintParser, DO_NOT_SCHEDULE, has_all_keys};
use crate::framework::{ActionType, ClusterEventWithHint, EnqueueExtensions, EventResource, QueueingHint};
use crate::plugins::helper::hints::{Event, Hint, PlacedPods, hinted, queue_if};

use schedscope_api::objects::{Labels, Node, Pod};

impl EnqueueExtensions for PodTopologySpread {
    fn events_to_register(&self) -> Vec<ClusterEventWithHint> {
        let assigned = ActionType::ADD | ActionType::UPDATE_POD_LABEL | ActionType::DELETE;
        let own = ActionType::UPDATE_POD_LABEL | ActionType::UPDATE_POD_TOLERATION;
        let nodes = ActionType::ADD
            | ActionType::DELETE
            | ActionType::UPDATE_NODE_LABEL
            | ActionType::UPDATE_NODE_TAINT;

        let placed = self.placed_pods;
        let on_pod = self.parser.clone();
        let on_node = self.parser.clone();
        vec![
            hinted(EventResource::Pod, assigned | own, move |pod, event| {
                after_pod_change(&on_pod, placed, pod, event)
            })
            .namespace_local()
            .narrowed_to(EventResource::AssignedPod, assigned)
            .narrowed_to(EventResource::TargetPod, own),
            hinted(EventResource::Node, nodes, move |pod, event| after_node_change(&on_node, pod, event)),
        ]
    }
}

/// Whether `other` is the pod itself, or a placed pod in the same namespace.
fn is_involved(placed: PlacedPods, other: &Pod, pod: &Pod) -> bool {
    other.uid() == pod.uid() || placed.contains(other) && other.metadata.namespace == pod.metadata.namespace
}

fn matches_any(constraints: &[Constraint], labels: &Labels) -> bool {
    constraints.iter().any(|constraint| constraint.selector.matches(labels))
}

fn after_pod_change(parser: &ConstraintParser, placed: PlacedPods, pod: &Pod, event: Event<'_>) -> Hint {
    let (old, new) = event.objects::<Pod>()?;
    if [old, new].into_iter().flatten().any(|other| !is_involved(placed, other, pod)) {
        return Ok(QueueingHint::QueueSkip);
    }

    let constraints = parser.constraints(pod, event.handle.objects, DO_NOT_SCHEDULE)?;
    match (old, new) {
        (Some(old), Some(new)) => {
            let has_new_tolerations = pod.uid() == new.uid()
                && old.spec.tolerations != new.spec.tolerations
                && constraints.iter().any(|constraint| constraint.honors_taints);

            let before = &old.metadata.labels;
            let after = &new.metadata.labels;
            let joins_or_leaves = |constraint: &Constraint| {
                constraint.selector.matches(before) != constraint.selector.matches(after)
            };
            queue_if(has_new_tolerations || constraints.iter().any(joins_or_leaves))
        }
        (None, Some(pod)) | (Some(pod), None) => queue_if(matches_any(&constraints, &pod.metadata.labels)),
        (None, None) => Ok(QueueingHint::QueueSkip),
    }
}

fn after_node_change(parser: &ConstraintParser, pod: &Pod, event: Event<'_>) -> Hint {
    let (old, new) = event.objects::<Node>()?;
    let constraints = parser.constraints(pod, event.handle.objects, DO_NOT_SCHEDULE)?;
    let is_eligible = |node: &Node| has_all_keys(&node.metadata.labels, &constraints);

    match (old, new) {
        (Some(old), Some(new)) => {
            if is_eligible(old) != is_eligible(new) {
                return Ok(QueueingHint::Queue);
            }
            let has_moved = |constraint: &Constraint| {
                old.label(&constraint.topology_key) != new.label(&constraint.topology_key)
            };
            queue_if(
                is_eligible(new) && (constraints.iter().any(has_moved) || old.spec.taints != new.spec.taints),
            )
        }
        (None, Some(node)) | (Some(node), None) => queue_if(is_eligible(node)),
        (None, None) => Ok(QueueingHint::QueueSkip),
    }
}
