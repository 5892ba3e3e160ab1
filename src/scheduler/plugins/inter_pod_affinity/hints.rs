//! Registered events and queueing hints of InterPodAffinity.
//!
//! Follows the queueing hints of `interpodaffinity/plugin.go`.

use super::InterPodAffinity;
use crate::framework::{
    ActionType, AffinityTerm, ClusterEventWithHint, EnqueueExtensions, EventResource, PodAffinityTerms,
    QueueingHint,
};
use crate::plugins::helper::hints::{Event, Hint, PlacedPods, hinted, queue_if};
use schedscope_api::objects::{Labels, Node, Pod};
use schedscope_api::{NamespacedName, ObjectStore};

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

/// Matches required terms with a pod. A result is `None` if it depends on the labels of an unknown namespace.
struct Matcher<'a> {
    plugin: &'a InterPodAffinity,
    objects: &'a ObjectStore,
}

impl Matcher<'_> {
    fn count_matches(&self, terms: &[AffinityTerm], pod: &Pod) -> Option<usize> {
        let namespace = &pod.metadata.namespace;
        let needs_labels =
            self.plugin.hints_with_namespaces && terms.iter().any(|it| it.depends_on_namespace_labels(pod));
        let namespace_labels = if needs_labels {
            &self.objects.namespaces.get(&NamespacedName::cluster(namespace.clone()))?.metadata.labels
        } else {
            &Labels::default()
        };

        Some(
            terms
                .iter()
                .filter(|term| term.matches(namespace, &pod.metadata.labels, namespace_labels))
                .count(),
        )
    }

    fn matches_all(&self, terms: &[AffinityTerm], pod: &Pod) -> Option<bool> {
        Some(!terms.is_empty() && self.count_matches(terms, pod)? == terms.len())
    }

    fn conflicts(&self, anti_affinity: &[AffinityTerm], pod: &Pod) -> Option<bool> {
        if self.plugin.hints_on_any_term {
            Some(self.count_matches(anti_affinity, pod)? > 0)
        } else {
            self.matches_all(anti_affinity, pod)
        }
    }
}

/// Whether a result changes from false to true, or is unknown.
fn may_become_true(before: Option<bool>, after: Option<bool>) -> bool {
    before.zip(after).is_none_or(|(before, after)| !before && after)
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
    let matcher = Matcher { plugin, objects: event.handle.objects };

    match (old, new) {
        (Some(old), Some(new)) => {
            let attracts = |other| matcher.matches_all(&affinity, other);
            let tolerates = |other| matcher.conflicts(&anti_affinity, other).map(|it| !it);
            queue_if(
                may_become_true(attracts(old), attracts(new))
                    || may_become_true(tolerates(old), tolerates(new)),
            )
        }
        (None, Some(added)) => queue_if(matcher.matches_all(&affinity, added).unwrap_or(true)),
        (Some(deleted), None) => {
            let may_have_conflicted = matcher.conflicts(&anti_affinity, deleted).unwrap_or(true);
            if may_have_conflicted || !is_symmetric {
                return queue_if(may_have_conflicted);
            }

            let (_, their_anti_affinity) = PodAffinityTerms::required_of(deleted)?;
            queue_if(matcher.conflicts(&their_anti_affinity, pod).unwrap_or(true))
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
