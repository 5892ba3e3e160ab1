//! Describes which events would requeue a rejected pod, and why a plugin returned a given queueing hint.
//!
//! The texts follow `EventsToRegister` and the hint functions of each plugin in kube-scheduler. Other
//! plugins are described by their registered events.

use std::collections::BTreeMap;

use schedscope_api::Str;
use schedscope_api::objects::Pod;
use schedscope_scheduler::HintResult;
use schedscope_scheduler::framework::{ActionType, ClusterEvent, EventResource};
use schedscope_scheduler::plugins::names;
use schedscope_scheduler::view::{QueueRow, View};

use super::selectors::{describe_term, required_terms};

/// The registered events of a plugin that rejected a pod.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegisteredEvents {
    /// The plugin.
    pub plugin: Str,
    /// A short description, or `None` if none of the plugin's events can occur.
    pub description: Option<String>,
    /// The registered events as spelled upstream, one entry per resource.
    pub events: Vec<String>,
}

/// Returns the events that could requeue a pod, for each plugin that rejected or gates it.
pub fn registered_events(view: &View, row: &QueueRow) -> Vec<RegisteredEvents> {
    let no_plugins = BTreeMap::new();
    let events_by_plugin = view.listeners.get(&row.pod.spec.scheduler_name).unwrap_or(&no_plugins);
    // Where DefaultPreemption registers no events, those of the rejecting plugins ungate a preemptor.
    let defers_to_rejectors = |gate: &Str| {
        **gate == *names::DEFAULT_PREEMPTION && events_by_plugin.get(gate).is_some_and(Vec::is_empty)
    };
    let rejectors: Vec<&Str> = match &row.gated_by {
        Some(gate) if !defers_to_rejectors(gate) => vec![gate],
        Some(_) | None => row.unschedulable_plugins.iter().chain(&row.pending_plugins).collect(),
    };
    let registration = |plugin: &Str| {
        let events = events_by_plugin.get(plugin).map_or(&[][..], Vec::as_slice);
        // A manually constructed view has no registered events.
        let has_registrations = !view.listeners.is_empty();
        let events = by_resource(events);
        let description = match &**plugin {
            _ if has_registrations && events.is_empty() => None,
            names::NODE_AFFINITY => Some(describe_required_labels(&row.pod)),
            _ => describe_events(plugin, &events),
        };
        RegisteredEvents { plugin: plugin.clone(), description, events }
    };
    rejectors.into_iter().map(registration).collect()
}

/// Formats events with one entry per resource.
pub(super) fn by_resource(events: &[ClusterEvent]) -> Vec<String> {
    let mut all: Vec<(EventResource, ActionType)> = Vec::new();
    for event in events {
        match all.iter_mut().find(|(resource, _)| *resource == event.resource) {
            Some((_, actions)) => *actions = *actions | event.action_type,
            None => all.push((event.resource, event.action_type)),
        }
    }
    all.into_iter()
        .map(|(resource, actions)| format!("{} {}", kind_name(resource), action_names(actions)))
        .collect()
}

/// Returns the kind without its API group.
fn kind_name(resource: EventResource) -> &'static str {
    let name = resource.as_str();
    name.rsplit_once('/').map_or(name, |(_, kind)| kind)
}

/// Formats action types, collapsing the full set of updates into `Update`.
fn action_names(actions: ActionType) -> String {
    if actions == ActionType::ALL || !actions.contains(ActionType::UPDATE) {
        return actions.to_string();
    }
    let others = [ActionType::ADD, ActionType::DELETE].into_iter().filter(|action| actions.contains(*action));
    let parts: Vec<String> = others.chain([ActionType::UPDATE]).map(|action| action.to_string()).collect();
    parts.join("|")
}

/// Describes the node labels that a pod requires, listing them if they are short enough.
fn describe_required_labels(pod: &Pod) -> String {
    const MAX_LABELS_LEN: usize = 60;
    let mut required: Vec<String> =
        pod.spec.node_selector.iter().map(|(key, value)| format!("{key}={value}")).collect();
    let terms: Vec<String> = required_terms(pod).iter().map(describe_term).collect();
    if !terms.is_empty() {
        required.push(terms.join(" or "));
    }
    let all = required.join(" and ");
    if all.is_empty() || all.len() > MAX_LABELS_LEN {
        return "a node with the required labels".to_owned();
    }
    format!("a node with {all}")
}

fn describe_events(plugin: &str, events: &[String]) -> Option<String> {
    let text = match plugin {
        "" => return None,
        names::NODE_RESOURCES_FIT => "deletion of a scheduled pod, a new or larger node, a smaller request",
        names::TAINT_TOLERATION => "a node without the taint, a new toleration",
        names::NODE_NAME => "the node in spec.nodeName",
        names::NODE_PORTS => "a pod that releases the port, a new node",
        names::NODE_UNSCHEDULABLE => "a new or uncordoned node, a new toleration",
        names::POD_TOPOLOGY_SPREAD => "a pod or node change that reduces the skew",
        names::INTER_POD_AFFINITY => "a pod or node change that affects its (anti-)affinity",
        names::SCHEDULING_GATES => "removal of its scheduling gates",
        names::DEFAULT_PREEMPTION => "deletion of its victims",
        names::VOLUME_BINDING => "any PersistentVolume, its own claim, a new or relabeled node",
        names::VOLUME_ZONE => "a PersistentVolume in another zone, its own claim, a new or relabeled node",
        names::VOLUME_RESTRICTIONS => "a pod that releases its volume, its own claim, a new node",
        names::NODE_VOLUME_LIMITS => "a deleted pod with volumes, a detached volume, a higher limit",
        names::DYNAMIC_RESOURCES => "a deallocated claim, its own claim, a new ResourceSlice or DeviceClass",
        names::NODE_DECLARED_FEATURES => "a new node, a newly declared feature, fewer required features",
        "Extender" => "any change",
        _ if events.is_empty() => return Some(format!("an event registered by {plugin}")),
        _ => return Some(format!("{} (for {plugin})", events.join(", "))),
    };
    Some(text.to_owned())
}

/// Explains a plugin's queueing hint for an event, as far as it can be inferred from the result.
pub(super) fn hint_reason(plugin: &str, event: ClusterEvent, result: &HintResult) -> String {
    let requeues = match result {
        HintResult::Queue => true,
        HintResult::Skip => false,
        HintResult::Error(error) => return format!("the hint failed, which counts as Queue: {error}"),
    };
    let is = |resource: EventResource| event.resource == resource;
    let has = |action: ActionType| event.action_type.intersects(action);
    let is_pod = event.resource.is_pod();
    let either = |queue: &'static str, skip: &'static str| if requeues { queue } else { skip };
    let reason = match plugin {
        names::NODE_RESOURCES_FIT if is(EventResource::Node) && has(ActionType::ADD) => {
            either("the node's allocatable covers the requests", "the requests exceed the node's allocatable")
        }
        names::NODE_RESOURCES_FIT if is(EventResource::Node) && has(ActionType::UPDATE_NODE_ALLOCATABLE) => {
            either(
                "the node's allocatable increased for a requested resource and covers the requests",
                "the requests exceed the node's allocatable, or no requested resource increased",
            )
        }
        names::NODE_RESOURCES_FIT if is_pod && has(ActionType::DELETE) => {
            either("a scheduled pod was deleted, freeing its resources", "the deleted pod was not scheduled")
        }
        names::NODE_RESOURCES_FIT if is_pod => either(
            "the pod's requests decreased, or a scheduled pod released a requested resource",
            "no requested resource was released",
        ),
        names::NODE_RESOURCES_FIT if is(EventResource::DeviceClass) => either(
            "the class provides a resource that the pod requests",
            "the class provides no resource that the pod requests",
        ),
        names::TAINT_TOLERATION if is(EventResource::Node) && has(ActionType::ADD) => {
            either("the pod tolerates the taints of the node", "the node has an untolerated taint")
        }
        names::TAINT_TOLERATION if is(EventResource::Node) => either(
            "the node no longer has an untolerated taint",
            "the node still has an untolerated taint, or had none",
        ),
        names::NODE_UNSCHEDULABLE if is(EventResource::Node) && has(ActionType::ADD) => {
            either("the node is schedulable", "the node is cordoned")
        }
        names::NODE_UNSCHEDULABLE if is(EventResource::Node) => {
            either("the node was uncordoned", "the node is cordoned, or was already schedulable")
        }
        names::NODE_UNSCHEDULABLE if is(EventResource::TargetPod) => {
            either("the pod tolerates cordoned nodes now", "the pod does not tolerate cordoned nodes")
        }
        names::NODE_UNSCHEDULABLE => either(
            "the pod tolerates cordoned nodes now",
            "it is another pod, or it does not tolerate cordoned nodes",
        ),
        names::TAINT_TOLERATION | names::SCHEDULING_GATES => {
            either("it is the pod itself", "it is another pod")
        }
        names::NODE_AFFINITY if has(ActionType::ADD) => {
            either("the node has the required labels", "the node lacks the required labels")
        }
        names::NODE_AFFINITY if !has(ActionType::UPDATE_NODE_TAINT) => either(
            "the node has the required labels",
            "the node lacks the required labels, or already had them",
        ),
        names::NODE_PORTS if is_pod => either(
            "the deleted pod used a requested host port",
            "the deleted pod used no requested host port",
        ),
        names::VOLUME_RESTRICTIONS if is_pod => {
            either("the deleted pod used a required volume", "the deleted pod used no required volume")
        }
        names::VOLUME_BINDING
        | names::VOLUME_ZONE
        | names::VOLUME_RESTRICTIONS
        | names::NODE_VOLUME_LIMITS
            if is(EventResource::PersistentVolumeClaim) =>
        {
            either("the pod uses the claim", "the pod does not use the claim")
        }
        names::VOLUME_ZONE if is(EventResource::PersistentVolume) => {
            either("the volume is new, or its zone changed", "the volume's zone is unchanged")
        }
        names::VOLUME_ZONE if is(EventResource::StorageClass) => {
            either("the class waits for the first consumer", "the class does not wait for the first consumer")
        }
        names::VOLUME_BINDING if is(EventResource::StorageClass) => either(
            "the class is new, or its allowedTopologies changed",
            "the class's allowedTopologies are unchanged",
        ),
        names::VOLUME_BINDING if is(EventResource::CsiNode) => either(
            "the CSINode is new, or its migrated plugins changed",
            "the CSINode's migrated plugins are unchanged",
        ),
        names::VOLUME_BINDING if is(EventResource::CsiStorageCapacity) => {
            either("storage capacity increased", "storage capacity did not increase")
        }
        names::VOLUME_BINDING if is(EventResource::CsiDriver) => either(
            "the pod's driver no longer tracks storage capacity",
            "the driver still tracks storage capacity, or the pod does not use it",
        ),
        names::NODE_VOLUME_LIMITS if is_pod => either(
            "a scheduled pod with volumes was deleted",
            "the deleted pod was not scheduled, or had no attachable volumes",
        ),
        names::NODE_VOLUME_LIMITS if is(EventResource::VolumeAttachment) => either(
            "a volume was detached, and the pod has attachable volumes",
            "the detached volume has a driver that the pod does not use",
        ),
        names::NODE_VOLUME_LIMITS if is(EventResource::CsiNode) => either(
            "the limit of a driver is higher, or the CSINode is new",
            "no driver's limit is higher than before",
        ),
        names::POD_TOPOLOGY_SPREAD if is_pod => either(
            "the pod matches a constraint, or no longer does",
            "the pod is not scheduled, or still matches no constraint",
        ),
        names::POD_TOPOLOGY_SPREAD if is(EventResource::Node) => either(
            "the node changes the domains of a constraint",
            "the node changes no domain of a constraint",
        ),
        names::INTER_POD_AFFINITY if is(EventResource::TargetPod) => "the pod's own labels changed",
        names::INTER_POD_AFFINITY if is_pod => either(
            "the pod matches the affinity, or no longer matches the anti-affinity",
            "the pod is not scheduled, or matches no (anti-)affinity term",
        ),
        names::INTER_POD_AFFINITY if is(EventResource::Node) && !has(ActionType::UPDATE_NODE_TAINT) => {
            either(
                "the node changes the domains of an (anti-)affinity",
                "the node changes no domain of an (anti-)affinity",
            )
        }
        names::DEFAULT_PREEMPTION => either(
            "the event ungates the pod",
            "the event may ungate the pod; the other plugins determine whether it is requeued",
        ),
        names::DYNAMIC_RESOURCES if is(EventResource::ResourceClaim) => either(
            "a claim was deallocated, or the pod's own claim changed",
            "the claim is unrelated or unchanged, or another claim of the pod is missing",
        ),
        names::DYNAMIC_RESOURCES if is_pod => {
            either("the pod's claims now exist", "it is another pod, or one of its claims is still missing")
        }
        names::NODE_DECLARED_FEATURES => either(
            "the declared or required features changed",
            "the declared and required features are unchanged",
        ),
        // In-tree plugins that register taint updates themselves are described above.
        _ if requeues
            && names::ALL.contains(&plugin)
            && is(EventResource::Node)
            && has(ActionType::UPDATE_NODE_TAINT) =>
        {
            "a plugin registered for Node Add also receives taint updates, and the pod is requeued"
        }
        _ => either("the plugin requeues on every such event", "the event cannot make the pod schedulable"),
    };
    reason.to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hint_reason_depends_on_the_plugin_the_event_and_the_result() {
        use HintResult::{Queue, Skip};
        let node_add = ClusterEvent::new(EventResource::Node, ActionType::ADD);
        let taint = ClusterEvent::new(EventResource::Node, ActionType::UPDATE_NODE_TAINT);
        let volume_add = ClusterEvent::new(EventResource::PersistentVolume, ActionType::ADD);
        let implied = "a plugin registered for Node Add also receives taint updates, and the pod is requeued";
        for (plugin, event, result, expected) in [
            // An added node is evaluated as if it were empty.
            ("NodeResourcesFit", node_add, Skip, "the requests exceed the node's allocatable"),
            ("NodeResourcesFit", node_add, Queue, "the node's allocatable covers the requests"),
            ("NodeResourcesFit", taint, Queue, implied),
            // TaintToleration evaluates the taints itself.
            ("TaintToleration", taint, Skip, "the node still has an untolerated taint, or had none"),
            ("VolumeBinding", volume_add, Queue, "the plugin requeues on every such event"),
        ] {
            assert_eq!(hint_reason(plugin, event, &result), expected);
        }
    }

    #[test]
    fn failed_hint_is_reported_with_its_error() {
        let error = HintResult::Error("expected a Pod, but got nothing".to_owned());
        let event = ClusterEvent::new(EventResource::AssignedPod, ActionType::DELETE);
        let text = hint_reason("NodePorts", event, &error);
        assert!(text.ends_with("counts as Queue: expected a Pod, but got nothing"), "{text}");
    }

    #[test]
    fn events_are_grouped_by_resource() {
        let node = |action| ClusterEvent::new(EventResource::Node, action);
        let events = [
            ClusterEvent::new(EventResource::Pod, ActionType::DELETE | ActionType::UPDATE_POD_SCALE_DOWN),
            node(ActionType::ADD | ActionType::UPDATE_NODE_ALLOCATABLE),
            node(ActionType::UPDATE_NODE_TAINT),
        ];
        assert_eq!(
            by_resource(&events),
            ["Pod Delete|UpdatePodScaleDown", "Node Add|UpdateNodeAllocatable|UpdateNodeTaint"]
        );
        let class = ClusterEvent::new(EventResource::DeviceClass, ActionType::ADD | ActionType::UPDATE);
        assert_eq!(by_resource(&[class]), ["DeviceClass Add|Update"]);
    }
}
