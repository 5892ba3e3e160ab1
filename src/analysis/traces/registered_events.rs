//! Describes which events would requeue a rejected pod, and why a plugin returned a given queueing hint.
//!
//! The texts come from each plugin's [`About`]. A plugin without them is described by its registered events.

use std::collections::BTreeMap;

use schedscope_api::Str;
use schedscope_api::node_selector::required_terms;
use schedscope_api::objects::Pod;
use schedscope_scheduler::HintResult;
use schedscope_scheduler::framework::{About, ActionType, ClusterEvent, EventResource};
use schedscope_scheduler::plugins::names;
use schedscope_scheduler::view::{QueueRow, View};

use super::glossary::about;
use crate::wording::selectors::describe_term;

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
            _ => describe_events(plugin, &about(view, plugin), &events),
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

fn describe_events(plugin: &str, about: &About, events: &[String]) -> Option<String> {
    match (plugin, about.requeued_by) {
        ("", _) => None,
        (_, Some(text)) => Some(text.to_owned()),
        ("Extender", None) => Some("any change".to_owned()),
        _ if events.is_empty() => Some(format!("an event registered by {plugin}")),
        _ => Some(format!("{} (for {plugin})", events.join(", "))),
    }
}

/// Explains a plugin's queueing hint for an event, as far as it can be inferred from the result.
pub(super) fn hint_reason(view: &View, plugin: &str, event: ClusterEvent, result: &HintResult) -> String {
    let is_taint_update =
        event.resource == EventResource::Node && event.action_type.intersects(ActionType::UPDATE_NODE_TAINT);
    let reason = match (result, about(view, plugin).hint_for(event)) {
        (HintResult::Error(error), _) => return format!("the hint failed, which counts as Queue: {error}"),
        (HintResult::Queue, Some(meaning)) => meaning.queue,
        (HintResult::Skip, Some(meaning)) => meaning.skip,
        // An in-tree plugin that registers taint updates itself describes them.
        (HintResult::Queue, None) if is_taint_update && names::is_in_tree(plugin) => {
            "a plugin registered for Node Add also receives taint updates, and the pod is requeued"
        }
        (HintResult::Queue, None) => "the plugin requeues on every such event",
        (HintResult::Skip, None) => "the event cannot make the pod schedulable",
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
            assert_eq!(hint_reason(&View::default(), plugin, event, &result), expected);
        }
    }

    #[test]
    fn failed_hint_is_reported_with_its_error() {
        let error = HintResult::Error("expected a Pod, but got nothing".to_owned());
        let event = ClusterEvent::new(EventResource::AssignedPod, ActionType::DELETE);
        let text = hint_reason(&View::default(), "NodePorts", event, &error);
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
