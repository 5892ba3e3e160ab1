//! Queueing hints of NodeResourcesFit: a pod is deleted or scaled down, or a node is added or its allocatable
//! grows.
//!
//! Follows the second half of `plugins/noderesources/fit.go`. Node events are evaluated against allocatable
//! resources only, ignoring the pods on the node.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::fit::{Fit, backed_by_devices, is_delegated_to_dra};
use super::shortage::Shortage;
use super::usage::Usage;
use crate::config::Behavior;
use crate::framework::pod_resources::pod_requests;
use crate::framework::{
    ActionType, ClusterEventWithHint, EnqueueExtensions, EventResource, NodeInfo, QueueingHint,
    RequestOptions, Resource,
};
use crate::plugins::helper::hints::{Event, Hint, has_node, hinted, queue_if};
use schedscope_api::Str;
use schedscope_api::objects::{DeviceClass, Node, Pod, RESOURCE_DEVICE_CLASS_PREFIX};

impl EnqueueExtensions for Fit {
    fn events_to_register(&self) -> Vec<ClusterEventWithHint> {
        let pods = ActionType::DELETE | ActionType::UPDATE_POD_SCALE_DOWN;
        let nodes = ActionType::ADD | ActionType::UPDATE_NODE_ALLOCATABLE;
        let fit = self.clone();
        let options = self.assigned_options;
        let mut events = vec![
            hinted(EventResource::Pod, pods, move |pod, event| after_pod_change(options, pod, event))
                .for_assigned_pods()
                .narrowed_to(EventResource::TargetPod, ActionType::UPDATE_POD_SCALE_DOWN),
            hinted(EventResource::Node, nodes, move |pod, event| after_node_change(&fit, pod, event)),
        ];
        if self.watches_device_classes() {
            let classes = ActionType::ADD | ActionType::UPDATE;
            events.push(hinted(EventResource::DeviceClass, classes, after_class_change));
        }
        events
    }
}

/// A pod that is queued for a resize can use only the node that it has.
fn can_use(pod: &Pod, node: &Str) -> bool {
    !pod.is_assigned() || pod.spec.node_name == *node
}

fn scalar(amounts: &Resource, name: &str) -> i64 {
    amounts.scalar_resources.get(name).copied().unwrap_or(0)
}

/// Returns Queue if a pod with a node was deleted, the pod itself was scaled down, or an assigned pod reduced a
/// resource that this pod requests.
fn after_pod_change(options: RequestOptions, pod: &Pod, event: Event<'_>) -> Hint {
    let old = event.old::<Pod>()?;
    let node = if old.is_assigned() { &old.spec.node_name } else { &old.status.nominated_node_name };
    if !can_use(pod, node) {
        return Ok(QueueingHint::QueueSkip);
    }

    let (_, Some(new)) = event.objects::<Pod>()? else { return queue_if(has_node(old)) };
    if new.uid() == pod.uid() || !new.is_assigned() {
        return queue_if(new.uid() == pod.uid());
    }

    // Pod-level requests count here regardless of their feature gate.
    let options = RequestOptions { pod_level: true, ..options };
    let requests = |pod: &Pod| Resource::from_list(&pod_requests(pod, options, None));
    let requested = requests(pod);
    let before = requests(old);
    let after = requests(new);

    let shrank = |requested: i64, before: i64, after: i64| requested != 0 && before.max(0) > after.max(0);
    let mut scalars = requested.scalar_resources.iter();
    queue_if(
        shrank(requested.milli_cpu, before.milli_cpu, after.milli_cpu)
            || shrank(requested.memory, before.memory, after.memory)
            || shrank(requested.ephemeral_storage, before.ephemeral_storage, after.ephemeral_storage)
            || scalars
                .any(|(name, requested)| shrank(*requested, scalar(&before, name), scalar(&after, name))),
    )
}

fn after_node_change(fit: &Fit, pod: &Pod, event: Event<'_>) -> Hint {
    let (old, new) = event.changed::<Node>()?;
    if !can_use(pod, new.name()) {
        return Ok(QueueingHint::QueueSkip);
    }

    let requests = fit.requests_of(pod);
    let devices = backed_by_devices(event.handle, &requests);
    if fit.gates.has(Behavior::NominatedNodeShrinkHint)
        && pod.status.nominated_node_name == *new.name()
        && pod.spec.scheduling_group.is_none()
        && exceeds_compute_resources(&requests, new)
        && old.is_some_and(|old| fits_when_empty(&requests, &devices, old))
    {
        return Ok(QueueingHint::Queue);
    }

    let empty = NodeInfo::with_node(new.clone());
    let is_delegated = |name: &str| is_delegated_to_dra(&devices, &empty, name);
    let may_have_grown =
        |old: &Node| has_grown(&requests, old, new) || devices.iter().any(|name| is_delegated(name));
    queue_if(fits_when_empty(&requests, &devices, new) && old.is_none_or(|old| may_have_grown(old)))
}

/// `ignoredResources` and `ignoredResourceGroups` do not apply here.
fn fits_when_empty(requests: &Resource, devices: &BTreeSet<Str>, node: &Arc<Node>) -> bool {
    let empty = NodeInfo::with_node(Arc::clone(node));
    Shortage::of(requests, &empty, &Usage::of(&empty), |name| is_delegated_to_dra(devices, &empty, name))
        .is_empty()
}

fn exceeds_compute_resources(requests: &Resource, node: &Node) -> bool {
    let allocatable = Resource::from_list(&node.status.allocatable);
    requests.milli_cpu > allocatable.milli_cpu
        || requests.memory > allocatable.memory
        || requests.ephemeral_storage > allocatable.ephemeral_storage
}

/// Returns Queue if the DeviceClass now backs a resource that the pod requests (KEP-5004).
fn after_class_change(pod: &Pod, event: Event<'_>) -> Hint {
    let (old, new) = event.changed::<DeviceClass>()?;
    let requests = pod_requests(pod, RequestOptions::CONTAINERS_ONLY, None);
    let resource_name = |class: &DeviceClass| class.spec.extended_resource_name.clone().unwrap_or_default();
    let name = &*resource_name(new);
    queue_if(match old {
        Some(old) => *resource_name(old) != *name && requests.contains_key(name),
        None => {
            let implicit = format!("{RESOURCE_DEVICE_CLASS_PREFIX}{}", new.metadata.name);
            requests.contains_key(implicit.as_str()) || requests.contains_key(name)
        }
    })
}

/// Whether the node's allocatable increased for a requested resource or for the pod count.
fn has_grown(requests: &Resource, old: &Node, new: &Node) -> bool {
    let before = Resource::from_list(&old.status.allocatable);
    let after = Resource::from_list(&new.status.allocatable);

    after.allowed_pod_number > before.allowed_pod_number
        || requests.milli_cpu > 0 && after.milli_cpu > before.milli_cpu
        || requests.memory > 0 && after.memory > before.memory
        || requests.ephemeral_storage > 0 && after.ephemeral_storage > before.ephemeral_storage
        || requests
            .scalar_resources
            .iter()
            .any(|(name, amount)| *amount != 0 && scalar(&after, name) > scalar(&before, name))
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::config::FeatureGates;
    use crate::config::plugin_args::NodeResourcesFitArgs;
    use crate::framework::QueueingHint;
    use crate::plugins::fixtures::{
        hint, node_object, node_with_allocatable, pod, pod_object, pod_requesting,
    };
    use QueueingHint::{Queue, QueueSkip};

    fn fit() -> Fit {
        Fit::new(
            NodeResourcesFitArgs::from_value(None, "", &FeatureGates::default()).unwrap(),
            &FeatureGates::default(),
        )
    }

    #[test]
    fn deleting_any_assigned_or_nominated_pod_requeues_the_pod() {
        let waiting = pod(&pod_requesting("a", "", "cpu: 1"));
        let run = |deleted: &str| hint(&fit(), 0, &waiting, Some(&pod_object(deleted)), None);
        assert_eq!(run(&pod_requesting("b", "n", "memory: 1")), Ok(Queue));
        assert_eq!(run(&pod_requesting("b", "", "cpu: 1")), Ok(QueueSkip));
        assert_eq!(run("{metadata: {uid: b}, status: {nominatedNodeName: n}}"), Ok(Queue));
    }

    #[test]
    fn scale_down_of_a_requested_resource_requeues_the_pod() {
        let waiting = pod(&pod_requesting("a", "", "cpu: 1"));
        let run = |uid: &str, node: &str, before: &str, after: &str| {
            let old = pod_requesting(uid, node, before);
            let new = pod_requesting(uid, node, after);
            hint(&fit(), 0, &waiting, Some(&pod_object(&old)), Some(&pod_object(&new)))
        };
        assert_eq!(run("b", "n", "cpu: 2", "cpu: 1"), Ok(Queue));
        assert_eq!(run("b", "n", "cpu: 1, memory: 2", "cpu: 1, memory: 1"), Ok(QueueSkip));
        assert_eq!(run("b", "", "cpu: 2", "cpu: 1"), Ok(QueueSkip));
        assert_eq!(run("a", "", "memory: 2", "memory: 1"), Ok(Queue));
    }

    #[test]
    fn added_or_grown_node_requeues_the_pod_if_it_could_fit() {
        let waiting = pod(&pod_requesting("a", "", "cpu: 1"));
        let node = |allocatable: &str| node_object(&node_with_allocatable("n", allocatable));
        let run = |old: Option<&str>, new: &str| {
            let old = old.map(node);
            hint(&fit(), 1, &waiting, old.as_ref(), Some(&node(new)))
        };
        assert_eq!(run(None, "cpu: 1, pods: 1"), Ok(Queue));
        assert_eq!(run(None, "cpu: 500m, pods: 1"), Ok(QueueSkip));
        assert_eq!(run(Some("cpu: 1, pods: 1"), "cpu: 2, pods: 1"), Ok(Queue));
        assert_eq!(run(Some("cpu: 2, pods: 1"), "cpu: 1, pods: 1"), Ok(QueueSkip));
        assert_eq!(run(Some("cpu: 1, pods: 1"), "cpu: 1, pods: 1, memory: 1"), Ok(QueueSkip));
        assert_eq!(run(Some("cpu: 1, pods: 1"), "cpu: 1, pods: 2"), Ok(Queue));
        assert!(hint(&fit(), 1, &waiting, None, Some(&pod_object("{}"))).is_err());
    }
}
