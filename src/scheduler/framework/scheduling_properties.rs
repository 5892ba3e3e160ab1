//! Derives cluster events from pod and node updates.
//!
//! Mirrors `PodSchedulingPropertiesChange` and `NodeSchedulingPropertiesChange` of
//! `pkg/scheduler/framework/events.go`.

use std::collections::BTreeMap;

use schedscope_api::objects::{Node, Pod, ResourceList};

use super::events::{ActionType, ClusterEvent, EventResource};
use super::pod_resources::{RequestOptions, have_same_requests, pod_requests};
use crate::config::{Behavior, FeatureGates};

/// Returns the cluster events for a pod update, in upstream's order. An update that changes no scheduling
/// property yields a single generic Update event, which only matches plugins registered for all updates.
/// The events of an unscheduled pod are those that its own queueing hints receive.
pub fn pod_scheduling_properties_change(new: &Pod, old: &Pod, gates: &FeatureGates) -> Vec<ClusterEvent> {
    let has_target_pod_events = gates.has(Behavior::TargetPodEvents);
    let resource = match (new.is_assigned(), has_target_pod_events) {
        (true, _) => EventResource::AssignedPod,
        (false, true) => EventResource::TargetPod,
        (false, false) => EventResource::UnschedulablePod,
    };

    // Pod-level requests count here regardless of their feature gate, and those of devices do not.
    let options =
        RequestOptions { pod_level: true, device_claims: false, ..RequestOptions::from_gates(gates) };
    let (is_scaled_down, is_scaled_up) = if have_same_requests(new, old, options) {
        (false, false)
    } else {
        let [after, before] = [new, old].map(|pod| pod_requests(pod, options, None));
        (is_less(&after, &before), is_less(&before, &after))
    };

    let changes = [
        (new.metadata.labels != old.metadata.labels, ActionType::UPDATE_POD_LABEL),
        (is_scaled_down, ActionType::UPDATE_POD_SCALE_DOWN),
        (gates.has(Behavior::ScaleUpEvent) && is_scaled_up, ActionType::UPDATE_POD_SCALE_UP),
        (
            new.spec.scheduling_gates.is_empty() && !old.spec.scheduling_gates.is_empty(),
            ActionType::UPDATE_POD_SCHEDULING_GATES_ELIMINATED,
        ),
        // Tolerations can only be added, so counting them is enough.
        (new.spec.tolerations.len() != old.spec.tolerations.len(), ActionType::UPDATE_POD_TOLERATION),
        (
            new.status.resource_claim_statuses != old.status.resource_claim_statuses
                || new.status.extended_resource_claim_status != old.status.extended_resource_claim_status,
            ActionType::UPDATE_POD_GENERATED_RESOURCE_CLAIM,
        ),
    ];

    let events = events_for_changes(resource, changes);
    if events.is_empty() { vec![ClusterEvent::new(resource, ActionType::UPDATE)] } else { events }
}

/// Returns the cluster events for a node update, in upstream's order. Empty if no scheduling property
/// changed.
pub fn node_scheduling_properties_change(new: &Node, old: &Node) -> Vec<ClusterEvent> {
    let changes = [
        // Only uncordoning can make a pod schedulable.
        (old.spec.unschedulable && !new.spec.unschedulable, ActionType::UPDATE_NODE_TAINT),
        (old.status.allocatable != new.status.allocatable, ActionType::UPDATE_NODE_ALLOCATABLE),
        (old.metadata.labels != new.metadata.labels, ActionType::UPDATE_NODE_LABEL),
        (old.spec.taints != new.spec.taints, ActionType::UPDATE_NODE_TAINT),
        (condition_statuses(old) != condition_statuses(new), ActionType::UPDATE_NODE_CONDITION),
        (old.metadata.annotations != new.metadata.annotations, ActionType::UPDATE_NODE_ANNOTATION),
        (
            old.status.declared_features != new.status.declared_features,
            ActionType::UPDATE_NODE_DECLARED_FEATURE,
        ),
        (
            old.spec.pod_preemption_policy != new.spec.pod_preemption_policy,
            ActionType::UPDATE_NODE_PREEMPTION_POLICY,
        ),
    ];
    events_for_changes(EventResource::Node, changes)
}

fn events_for_changes<const N: usize>(
    resource: EventResource,
    changes: [(bool, ActionType); N],
) -> Vec<ClusterEvent> {
    changes
        .into_iter()
        .filter(|(has_changed, _)| *has_changed)
        .map(|(_, action)| ClusterEvent::new(resource, action))
        .collect()
}

fn condition_statuses(node: &Node) -> BTreeMap<&str, &str> {
    node.status.conditions.iter().map(|c| (c.type_.as_str(), c.status.as_str())).collect()
}

/// Returns whether any request decreased or was removed. Removing a request of 0 counts too.
fn is_less(new: &ResourceList, old: &ResourceList) -> bool {
    old.iter().any(|(name, before)| new.get(name).is_none_or(|after| after < before))
}

#[cfg(test)]
mod tests {
    use super::*;
    use schedscope_api::Quantity;
    use schedscope_api::objects::{
        ContainerExtendedResourceRequest, NodeCondition, PodExtendedResourceClaimStatus,
        PodResourceClaimStatus, PodSchedulingGate, Taint, TaintEffect, Toleration,
    };

    fn labels(events: &[ClusterEvent]) -> Vec<String> {
        events.iter().map(ClusterEvent::label).collect()
    }

    fn pod_events(change: impl FnOnce(&mut Pod)) -> Vec<String> {
        let mut old = Pod::default();
        *old.spec.scheduling_gates = vec![PodSchedulingGate::default(); 2];
        let mut new = old.clone();
        change(&mut new);
        labels(&pod_scheduling_properties_change(&new, &old, &FeatureGates::default()))
    }

    fn node_events(old: &Node, change: impl FnOnce(&mut Node)) -> Vec<String> {
        let mut new = old.clone();
        change(&mut new);
        labels(&node_scheduling_properties_change(&new, old))
    }

    #[test]
    fn each_changed_pod_property_emits_its_own_event() {
        let events = pod_events(|pod| {
            pod.metadata.labels.insert("a".into(), "b".into());
            pod.spec.scheduling_gates.clear();
            pod.spec.tolerations.push(Toleration::default());
            pod.status.resource_claim_statuses.push(PodResourceClaimStatus::default());
        });
        assert_eq!(
            events,
            [
                "UnschedulablePodUpdatePodLabel",
                "UnschedulablePodUpdatePodSchedulingGatesEliminated",
                "UnschedulablePodUpdatePodToleration",
                "UnschedulablePodUpdatePodGeneratedResourceClaim"
            ]
        );
    }

    /// kube-scheduler v1.36.3 emits this event for each of these updates.
    #[test]
    fn extended_resource_claim_status_change_emits_a_generated_claim_event() {
        let pod = |claim: &str, request: &str| {
            let mut pod = Pod::default();
            pod.status.extended_resource_claim_status = Some(PodExtendedResourceClaimStatus {
                resource_claim_name: claim.into(),
                request_mappings: vec![ContainerExtendedResourceRequest {
                    container_name: "c".into(),
                    resource_name: "example.com/gpu".into(),
                    request_name: request.into(),
                }],
            });
            pod
        };
        let versions = [Pod::default(), pod("a", "r"), pod("a", "q"), pod("b", "q")];
        for (old, new) in versions.iter().zip(versions.iter().skip(1)) {
            let events = labels(&pod_scheduling_properties_change(new, old, &FeatureGates::default()));
            assert_eq!(events, ["UnschedulablePodUpdatePodGeneratedResourceClaim"]);
        }
    }

    #[test]
    fn other_pod_changes_emit_the_generic_update_event() {
        assert_eq!(pod_events(|pod| pod.status.phase = "Pending".into()), ["UnschedulablePodUpdate"]);
        // Removing a gate has no effect on schedulability unless it is the last one.
        let one_gate_less = pod_events(|pod| {
            pod.spec.scheduling_gates.pop();
        });
        assert_eq!(one_gate_less, ["UnschedulablePodUpdate"]);
        assert_eq!(pod_events(|pod| pod.spec.node_name = "n".into()), ["AssignedPodUpdate"]);
    }

    #[test]
    fn reducing_or_removing_a_resource_is_a_scale_down() {
        let requests = |milli_cpu, gpus: Option<i64>| {
            let mut requests = ResourceList::from([("cpu".into(), Quantity::from_milli(milli_cpu))]);
            requests.extend(gpus.map(|gpus| ("example.com/gpu".into(), Quantity::from_value(gpus))));
            requests
        };
        let old = requests(100, Some(1));
        assert!(is_less(&requests(50, Some(2)), &old));
        assert!(is_less(&requests(100, None), &old));
        assert!(is_less(&ResourceList::new(), &requests(0, None)));
        assert!(!is_less(&requests(100, Some(1)), &old));
        assert!(!is_less(&requests(200, Some(1)), &old));
    }

    #[test]
    fn node_update_events_have_a_fixed_order() {
        let mut old = Node::default();
        old.spec.unschedulable = true;
        let events = node_events(&old, |node| {
            node.spec.unschedulable = false;
            node.spec.taints.push(Taint {
                key: "k".into(),
                value: "".into(),
                effect: TaintEffect::NoSchedule,
            });
            node.status.allocatable.insert("cpu".into(), Quantity::from_value(1));
            node.metadata.labels.insert("l".into(), "".into());
            node.metadata.annotations.insert("a".into(), "".into());
            node.status.conditions.push(NodeCondition { type_: "Ready".into(), ..NodeCondition::default() });
            node.status.declared_features.push("Feature".into());
        });
        assert_eq!(
            events,
            [
                "NodeUpdateNodeTaint",
                "NodeUpdateNodeAllocatable",
                "NodeUpdateNodeLabel",
                "NodeUpdateNodeTaint",
                "NodeUpdateNodeCondition",
                "NodeUpdateNodeAnnotation",
                "NodeUpdateNodeDeclaredFeature"
            ]
        );
    }

    #[test]
    fn cordoning_and_heartbeats_emit_no_events() {
        let mut old = Node::default();
        old.status.conditions.push(NodeCondition { type_: "Ready".into(), ..NodeCondition::default() });
        assert!(node_events(&old, |node| node.spec.unschedulable = true).is_empty());
        assert!(node_events(&old, |node| node.status.conditions[0].message = "fine".into()).is_empty());
        let not_ready = node_events(&old, |node| node.status.conditions[0].status = "False".into());
        assert_eq!(not_ready, ["NodeUpdateNodeCondition"]);
    }
}
