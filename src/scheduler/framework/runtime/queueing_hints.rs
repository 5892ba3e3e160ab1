//! Maps cluster events to the plugins that registered them and to their queueing hint functions.
//!
//! Mirrors `buildQueueingHintMap` of `pkg/scheduler/scheduler.go` and `fillEnqueueExtensions` of
//! `pkg/scheduler/framework/runtime/framework.go`. The scheduling queue decides how a hint affects a pod.

use std::fmt;

use crate::config::{Behavior, FeatureGates};
use crate::framework::events::{
    ActionType, ClusterEvent, ClusterEventWithHint, EventResource, QueueingHintFn,
};
use crate::framework::plugin::Plugin;

use super::Framework;

/// A plugin's queueing hint function for one registered event (`QueueingHintFunction`).
#[derive(Clone)]
pub struct QueueingHintFunction {
    /// The plugin name.
    pub plugin: &'static str,
    /// The hint function. `None` means that the hint is always Queue.
    pub hint: Option<QueueingHintFn>,
    /// See [`ClusterEventWithHint::namespace_local`].
    pub is_namespace_local: bool,
}

impl fmt::Debug for QueueingHintFunction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.plugin, if self.hint.is_some() { " (hinted)" } else { "" })
    }
}

/// The events registered by a profile's plugins, each with its hint functions, in registration order.
#[derive(Clone, Debug, Default)]
pub struct QueueingHintMap {
    entries: Vec<(ClusterEvent, Vec<QueueingHintFunction>)>,
}

/// The resources registered by default for a plugin that declares no events (`UnrollWildCardResource`).
/// `PodGroup` events only occur if pod groups are enabled.
const UNROLLED_RESOURCES: [EventResource; 11] = [
    EventResource::Pod,
    EventResource::Node,
    EventResource::PersistentVolume,
    EventResource::PersistentVolumeClaim,
    EventResource::CsiNode,
    EventResource::CsiDriver,
    EventResource::CsiStorageCapacity,
    EventResource::StorageClass,
    EventResource::ResourceClaim,
    EventResource::DeviceClass,
    EventResource::PodGroup,
];

const NODE_TAINT_UPDATE: ClusterEvent = ClusterEvent::new(EventResource::Node, ActionType::UPDATE_NODE_TAINT);

impl QueueingHintMap {
    /// Collects the registered events of every plugin in the profile that can reject a pod.
    pub fn new(framework: &Framework, gates: &FeatureGates) -> Self {
        let mut map = Self::default();
        for plugin in framework.all.iter().filter(|plugin| can_reject(plugin.as_ref())) {
            match plugin.as_enqueue_extensions() {
                Some(extensions) => map.register(plugin.name(), extensions.events_to_register(), gates),
                None => map.register_every_event(plugin.name()),
            }
        }
        map
    }

    /// Registers all events with the hint Queue. Used for plugins that declare no events, and for the
    /// extenders under their shared name.
    pub fn register_every_event(&mut self, plugin: &'static str) {
        for resource in UNROLLED_RESOURCES {
            self.insert(
                ClusterEvent::new(resource, ActionType::ALL),
                QueueingHintFunction { plugin, hint: None, is_namespace_local: false },
            );
        }
    }

    fn register(&mut self, plugin: &'static str, events: Vec<ClusterEventWithHint>, gates: &FeatureGates) {
        let mut node_actions = ActionType::NONE;
        for ClusterEventWithHint { event, queueing_hint_fn: hint, narrowed, is_namespace_local } in events {
            if event.resource == EventResource::Node {
                node_actions = node_actions | event.action_type;
            }

            let is_narrowed = gates.has(Behavior::TargetPodEvents) && !narrowed.is_empty();
            for event in if is_narrowed { narrowed } else { vec![event] } {
                self.insert(event, QueueingHintFunction { plugin, hint: hint.clone(), is_namespace_local });
            }
        }

        // The queue's pre-check drops the Add event of a node with an untolerated taint. The taint may be
        // removed later, so plugins that register Node Add are also registered for taint updates.
        if !gates.has(Behavior::ExplicitTaintEvents)
            && node_actions.intersects(ActionType::ADD)
            && !node_actions.intersects(ActionType::UPDATE_NODE_TAINT)
        {
            self.insert(
                NODE_TAINT_UPDATE,
                QueueingHintFunction { plugin, hint: None, is_namespace_local: false },
            );
        }
    }

    fn insert(&mut self, event: ClusterEvent, function: QueueingHintFunction) {
        match self.entries.iter_mut().find(|(registered, _)| *registered == event) {
            Some((_, functions)) => functions.push(function),
            None => self.entries.push((event, vec![function])),
        }
    }

    /// Returns whether any plugin registered the event.
    pub fn is_registered_event(&self, event: &ClusterEvent) -> bool {
        self.entries.iter().any(|(registered, _)| registered.matches(event))
    }

    /// Returns the hint functions registered for the event.
    pub fn matching(&self, event: ClusterEvent) -> impl Iterator<Item = &QueueingHintFunction> {
        self.entries
            .iter()
            .filter(move |(registered, _)| registered.matches(&event))
            .flat_map(|(_, functions)| functions)
    }

    /// Returns the events that a plugin registered.
    pub fn events_of<'a>(&'a self, plugin: &'a str) -> impl Iterator<Item = ClusterEvent> + 'a {
        self.entries
            .iter()
            .filter(move |(_, functions)| functions.iter().any(|function| function.plugin == plugin))
            .map(|(event, _)| *event)
    }

    /// Returns all registered events.
    pub fn events(&self) -> impl Iterator<Item = &ClusterEvent> {
        self.entries.iter().map(|(event, _)| event)
    }
}

/// Returns whether the plugin can reject a pod. Only the events of such plugins are relevant.
fn can_reject(plugin: &dyn Plugin) -> bool {
    plugin.as_pre_enqueue().is_some()
        || plugin.as_pre_filter().is_some()
        || plugin.as_filter().is_some()
        || plugin.as_reserve().is_some()
        || plugin.as_permit().is_some()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::config::ExtensionPoint::{PreEnqueue, Score};
    use crate::framework::fake_plugin::FakePlugin;

    fn hint_map(plugins: Vec<FakePlugin>) -> QueueingHintMap {
        let all = plugins.into_iter().map(|plugin| Arc::new(plugin) as Arc<dyn Plugin>).collect();
        QueueingHintMap::new(&Framework { all, ..Framework::default() }, &FeatureGates::default())
    }

    fn fake(name: &'static str, events: &[ClusterEvent]) -> FakePlugin {
        FakePlugin::new(name, &[PreEnqueue])
            .with_events(events.iter().copied().map(ClusterEventWithHint::always))
    }

    fn listeners(map: &QueueingHintMap, resource: EventResource, action: ActionType) -> Vec<&'static str> {
        map.matching(ClusterEvent::new(resource, action)).map(|function| function.plugin).collect()
    }

    #[test]
    fn registering_node_add_also_registers_taint_updates() {
        let relabelled = ClusterEvent::new(EventResource::Node, ActionType::UPDATE_NODE_LABEL);
        let map = hint_map(vec![
            fake("Adds", &[ClusterEvent::NODE_ADD]),
            fake("Labels", &[relabelled]),
            fake("Both", &[ClusterEvent::NODE_ADD, NODE_TAINT_UPDATE]),
        ]);
        assert_eq!(listeners(&map, EventResource::Node, ActionType::UPDATE_NODE_TAINT), ["Adds", "Both"]);
        assert_eq!(map.events_of("Adds").collect::<Vec<_>>(), [ClusterEvent::NODE_ADD, NODE_TAINT_UPDATE]);
    }

    #[test]
    fn plugin_without_enqueue_extensions_gets_all_unrolled_resources() {
        let map = hint_map(vec![FakePlugin::new("Legacy", &[PreEnqueue])]);
        assert_eq!(listeners(&map, EventResource::AssignedPod, ActionType::DELETE), ["Legacy"]);
        assert_eq!(listeners(&map, EventResource::CsiDriver, ActionType::UPDATE), ["Legacy"]);
        assert!(listeners(&map, EventResource::VolumeAttachment, ActionType::DELETE).is_empty());
        assert!(listeners(&map, EventResource::ResourceSlice, ActionType::ADD).is_empty());
    }

    #[test]
    fn plugin_with_an_empty_event_list_gets_no_events() {
        let map = hint_map(vec![fake("NoEvents", &[])]);
        assert_eq!(map.events().count(), 0);
        assert!(!map.is_registered_event(&ClusterEvent::NODE_ADD));
    }

    #[test]
    fn score_only_plugin_registers_no_events() {
        let map = hint_map(vec![FakePlugin::new("Scorer", &[Score])]);
        assert_eq!(map.events().count(), 0);
    }

    #[test]
    fn specific_update_registration_does_not_match_a_generic_update() {
        let labels = ClusterEvent::new(EventResource::Pod, ActionType::UPDATE_POD_LABEL);
        let updates = ClusterEvent::new(EventResource::Pod, ActionType::UPDATE);
        let map = hint_map(vec![fake("Labels", &[labels]), fake("Updates", &[updates])]);
        assert_eq!(listeners(&map, EventResource::UnschedulablePod, ActionType::UPDATE), ["Updates"]);
        assert_eq!(
            listeners(&map, EventResource::UnschedulablePod, ActionType::UPDATE_POD_LABEL),
            ["Labels", "Updates"]
        );
    }

    #[test]
    fn extenders_register_all_events_under_one_name() {
        let mut map = QueueingHintMap::default();
        map.register_every_event("Extender");
        assert_eq!(listeners(&map, EventResource::Node, ActionType::ADD), ["Extender"]);
    }
}
