//! The default plugins, and the merging of a profile's custom plugins into them.
//!
//! Follows `pkg/scheduler/apis/config/v1/default_plugins.go`.

use super::gates::{FeatureGates, Gate};
use super::plugin_names as names;
use super::plugins::{ExtensionPoint, PluginRef, PluginSet, Plugins};
use super::release::Behavior;

/// Returns the default plugins for the release and feature gates. All are enabled at MultiPoint.
pub(crate) fn default_plugins(gates: &FeatureGates) -> Plugins {
    let is_name_first = gates.has(Behavior::NodeNamePreFilter);
    let device_weight = if gates.has(Behavior::DynamicResourcesScore) { 2 } else { 0 };
    let gang_gate =
        if gates.has(Behavior::PodGroupPostFilter) { Gate::GenericWorkload } else { Gate::GangScheduling };
    let has_placements = gates.is_enabled(Gate::TopologyAwareWorkloadScheduling);

    // Each plugin with its weight, and whether it is included.
    let candidates = [
        (names::SCHEDULING_GATES, 0, true),
        (names::PRIORITY_SORT, 0, true),
        (names::NODE_NAME, 0, is_name_first),
        (names::NODE_UNSCHEDULABLE, 0, true),
        (names::NODE_NAME, 0, !is_name_first),
        (names::TAINT_TOLERATION, 3, true),
        (names::NODE_AFFINITY, 2, true),
        (names::NODE_PORTS, 0, true),
        (
            names::DEFERRED_POD_SCHEDULING,
            0,
            gates.is_enabled(Gate::InPlacePodVerticalScalingSchedulerPreemption),
        ),
        (names::NODE_RESOURCES_FIT, 1, true),
        (names::VOLUME_RESTRICTIONS, 0, true),
        (names::NODE_VOLUME_LIMITS, 0, true),
        (names::VOLUME_BINDING, 0, true),
        (names::VOLUME_ZONE, 0, true),
        (names::POD_TOPOLOGY_SPREAD, 2, true),
        (names::INTER_POD_AFFINITY, 2, true),
        // Ahead of DefaultPreemption: it is better to free an idle claim than to evict a pod.
        (names::DYNAMIC_RESOURCES, device_weight, gates.is_enabled(Gate::DynamicResourceAllocation)),
        (names::DEFAULT_PREEMPTION, 0, true),
        (names::NODE_RESOURCES_BALANCED_ALLOCATION, 1, true),
        (names::IMAGE_LOCALITY, 1, true),
        (names::DEFAULT_BINDER, 0, true),
        (names::NODE_DECLARED_FEATURES, 0, gates.is_enabled(Gate::NodeDeclaredFeatures)),
        (names::GANG_SCHEDULING, 0, gates.is_enabled(gang_gate)),
        (names::TOPOLOGY_PLACEMENT_GENERATOR, 0, has_placements),
        (names::POD_GROUP_PODS_COUNT, 1, has_placements),
    ];

    let included = candidates.into_iter().filter(|(_, _, is_included)| *is_included);
    let mut plugins = Plugins::for_release(gates);
    plugins.multi_point.enabled =
        included.map(|(name, weight, _)| PluginRef { name: name.to_owned(), weight }).collect();

    if gates.has(Behavior::PlacementFeasible) && !gates.is_enabled(Gate::GenericWorkload) {
        plugins.at_mut(ExtensionPoint::Reserve).disabled.push(names::DEFAULT_PREEMPTION.to_owned());
    }
    plugins
}

/// Merges a profile's custom plugins into the defaults (`mergePlugins`).
pub(crate) fn merge_plugins(mut defaults: Plugins, custom: &Plugins) -> Plugins {
    defaults.multi_point = merge_plugin_set(&defaults.multi_point, &custom.multi_point);
    for point in ExtensionPoint::ALL {
        *defaults.at_mut(point) = merge_plugin_set(defaults.at(point), custom.at(point));
    }
    defaults
}

/// Merges one plugin set. A reconfigured default plugin is replaced in place, and other plugins are appended
/// in order. Duplicates are kept, and are rejected when the profile is built.
fn merge_plugin_set(defaults: &PluginSet, custom: &PluginSet) -> PluginSet {
    let disabled: Vec<String> = custom.disabled.iter().chain(&defaults.disabled).cloned().collect();
    let is_disabled = |name: &str| disabled.iter().any(|disabled| disabled == name);

    let mut enabled = Vec::new();
    let mut replacing = vec![false; custom.enabled.len()];
    if !is_disabled("*") {
        for plugin in defaults.enabled.iter().filter(|plugin| !is_disabled(&plugin.name)) {
            // If a plugin is listed twice, the last entry wins.
            match custom.enabled.iter().rposition(|entry| entry.name == plugin.name) {
                Some(i) => {
                    replacing[i] = true;
                    enabled.push(custom.enabled[i].clone());
                }
                None => enabled.push(plugin.clone()),
            }
        }
    }

    let appended = custom.enabled.iter().zip(&replacing).filter(|(_, replaces)| !**replaces);
    enabled.extend(appended.map(|(plugin, _)| plugin.clone()));
    PluginSet { enabled, disabled }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(enabled: &[(&str, i32)], disabled: &[&str]) -> PluginSet {
        PluginSet {
            enabled: enabled
                .iter()
                .map(|(name, weight)| PluginRef { name: (*name).to_owned(), weight: *weight })
                .collect(),
            disabled: disabled.iter().map(|name| (*name).to_owned()).collect(),
        }
    }

    /// Returns the MultiPoint plugins of a profile that configures `custom` there.
    fn merged(custom: PluginSet) -> PluginSet {
        let mut profile = Plugins::default();
        profile.multi_point = custom;
        merge_plugins(default_plugins(&FeatureGates::default()), &profile).multi_point
    }

    /// Returns the index and weight of a plugin. The expected values come from kube-scheduler v1.36.3's
    /// defaulted configuration.
    fn find(plugins: &PluginSet, name: &str) -> Option<(usize, i32)> {
        let position = plugins.enabled.iter().position(|plugin| plugin.name == name)?;
        Some((position, plugins.enabled[position].weight))
    }

    #[test]
    fn an_empty_profile_has_the_default_plugins() {
        assert_eq!(merged(set(&[], &[])), default_plugins(&FeatureGates::default()).multi_point);
    }

    #[test]
    fn disabled_plugins_are_removed() {
        let plugins = merged(set(&[], &["NodePorts", "VolumeZone"]));
        assert_eq!((find(&plugins, "NodePorts"), find(&plugins, "VolumeZone")), (None, None));
        assert_eq!(plugins.enabled.len(), 18);
        assert_eq!(plugins.disabled, ["NodePorts", "VolumeZone"]);
    }

    #[test]
    fn a_reconfigured_default_plugin_keeps_its_position() {
        let plugins = merged(set(&[("ImageLocality", 6), ("TaintToleration", 8)], &[]));
        assert_eq!(find(&plugins, "TaintToleration"), Some((4, 8)));
        assert_eq!(find(&plugins, "ImageLocality"), Some((17, 6)));
        assert_eq!(plugins.enabled.len(), 20);
    }

    #[test]
    fn other_plugins_follow_the_default_ones() {
        let plugins = merged(set(&[("TestPermitA", 0), ("ImageLocality", 4)], &[]));
        assert_eq!(find(&plugins, "ImageLocality"), Some((17, 4)));
        assert_eq!(find(&plugins, "TestPermitA"), Some((20, 0)));
    }

    #[test]
    fn a_plugin_that_is_disabled_and_enabled_moves_to_the_end() {
        let plugins = merged(set(&[("NodeAffinity", 5)], &["NodeAffinity"]));
        assert_eq!(find(&plugins, "NodeAffinity"), Some((19, 5)));
    }

    #[test]
    fn the_wildcard_disables_all_default_plugins() {
        let custom = set(&[("DefaultBinder", 0), ("NodeName", 0), ("PrioritySort", 0)], &["*"]);
        assert_eq!(merged(custom.clone()), custom);
    }

    #[test]
    fn gates_add_default_plugins() {
        let last = |gates: &FeatureGates| {
            default_plugins(gates).multi_point.enabled.last().map(|plugin| plugin.name.clone())
        };
        assert_eq!(last(&FeatureGates::default()).as_deref(), Some(names::NODE_DECLARED_FEATURES));
        let gang = FeatureGates::parse("GenericWorkload=true,GangScheduling=true").unwrap_or_default();
        assert_eq!(last(&gang).as_deref(), Some(names::GANG_SCHEDULING));
    }
}
