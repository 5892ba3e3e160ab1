//! Registered events and queueing hints of InterPodAffinity.
//!
//! Follows the queueing hints of `interpodaffinity/plugin.go`. Terms are matched without resolving their
//! namespace selectors.

use super::{InterPodAffinity, matches_all_terms};
use crate::framework::{
    ActionType, AffinityTerm, ClusterEventWithHint, EnqueueExtensions, EventResource, PodAffinityTerms,
    QueueingHint,
};
use crate::plugins::helper::hints::{Event, Hint, PlacedPods, hinted, queue_if};
use schedscope_api::objects::{Node, Pod};

impl EnqueueExtensions for InterPodAffinity {
    fn events_to_register(&self) -> Vec<ClusterEventWithHint> {
        let pods = ActionType::ADD | ActionType::UPDATE_POD_LABEL | ActionType::DELETE;
        let nodes = ActionType::ADD | ActionType::UPDATE_NODE_LABEL;
        let plugin = self.clone();
        vec![
            hinted(EventResource::Pod, pods, move |pod, event| after_pod_change(&plugin, pod, event))
                .for_assigned_pods()
                .narrowed_to(EventResource::TargetPod, ActionType::UPDATE_POD_LABEL),
            hinted(EventResource::Node, nodes, after_node_change),
        ]
    }
}

fn matches_all(terms: &[AffinityTerm], pod: &Pod) -> bool {
    matches_all_terms(terms, &pod.metadata.namespace, &pod.metadata.labels)
}

fn after_pod_change(plugin: &InterPodAffinity, pod: &Pod, event: Event<'_>) -> Hint {
    let (old, new) = event.objects::<Pod>()?;
    // The releases that consider nominated pods also consider the anti-affinity of other pods.
    let is_symmetric = plugin.placed_pods == PlacedPods::AssignedOrNominated;
    // The pod's own labels changed; its old labels may have matched the anti-affinity of existing pods.
    if is_symmetric && old.is_some() && new.is_some_and(|new| new.uid() == pod.uid()) {
        return Ok(QueueingHint::Queue);
    }
    if [old, new].into_iter().flatten().any(|other| !plugin.placed_pods.contains(other)) {
        return Ok(QueueingHint::QueueSkip);
    }

    let (affinity, anti_affinity) = PodAffinityTerms::required_of(pod)?;
    let conflicts = |terms: &[AffinityTerm], other: &Pod| {
        if plugin.hints_on_any_term {
            terms.chunks(1).any(|term| matches_all(term, other))
        } else {
            matches_all(terms, other)
        }
    };

    match (old, new) {
        (Some(old), Some(new)) => queue_if(
            !matches_all(&affinity, old) && matches_all(&affinity, new)
                || conflicts(&anti_affinity, old) && !conflicts(&anti_affinity, new),
        ),
        (None, Some(added)) => queue_if(matches_all(&affinity, added)),
        (Some(deleted), None) if !is_symmetric => queue_if(conflicts(&anti_affinity, deleted)),
        (Some(deleted), None) => {
            if conflicts(&anti_affinity, deleted) {
                return Ok(QueueingHint::Queue);
            }
            let (_, their_anti_affinity) = PodAffinityTerms::required_of(deleted)?;
            queue_if(conflicts(&their_anti_affinity, pod))
        }
        (None, None) => Ok(QueueingHint::QueueSkip),
    }
}

fn after_node_change(pod: &Pod, event: Event<'_>) -> Hint {
    let (old, new) = event.changed::<Node>()?;
    let (affinity, anti_affinity) = PodAffinityTerms::required_of(pod)?;

    let Some(old) = old else {
        // For anti-affinity, a node without the key always passes, and a node with it may be in a new domain.
        let has_key = |term: &AffinityTerm| new.label(term.topology_key()).is_some();
        return queue_if(affinity.iter().any(has_key) || !anti_affinity.is_empty());
    };

    let values = |term: &AffinityTerm| {
        let label = |node: &Node| node.label(term.topology_key()).map(str::to_owned);
        (label(old), label(new))
    };
    let helps_affinity = |term: &AffinityTerm| match values(term) {
        (before, Some(after)) => before.is_none_or(|before| before != after),
        (_, None) => false,
    };
    let helps_anti_affinity = |term: &AffinityTerm| match values(term) {
        (Some(before), after) => after.is_none_or(|after| before != after),
        (None, _) => false,
    };
    queue_if(affinity.iter().any(helps_affinity) || anti_affinity.iter().any(helps_anti_affinity))
}
