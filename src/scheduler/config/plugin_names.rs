//! The names and extension points of the in-tree plugins of kube-scheduler. Configurations, messages
//! and events use these names.
//!
//! Follows `pkg/scheduler/framework/plugins/names` and the interfaces that each plugin implements. The plugin
//! registry determines which of them are implemented here.

use super::gates::{FeatureGates, Gate};
use super::plugins::ExtensionPoint;
use super::release::Behavior;

/// An in-tree plugin. The conditions select the releases that have it.
struct InTreePlugin {
    name: &'static str,
    /// The gate that was introduced with the plugin, unless every release has the plugin.
    feature: Option<Gate>,
    /// Each extension point, and the behavior that must be present or absent for it.
    points: &'static [(ExtensionPoint, Option<(Behavior, bool)>)],
}

macro_rules! names {
    ($($constant:ident = $name:literal $(since $gate:ident)?: $($point:ident $(($when:tt $behavior:ident))?)+;)+) => {
        $(#[doc = concat!("`", $name, "`.")] pub const $constant: &str = $name;)+

        /// The names of the in-tree plugins of all releases.
        pub const ALL: &[&str] = &[$($constant),+];

        const IN_TREE: &[InTreePlugin] = &[$(InTreePlugin {
            name: $name,
            feature: names!(@ $(since $gate)?),
            points: &[$((ExtensionPoint::$point, names!(@ $($when $behavior)?))),+],
        }),+];
    };
    (@) => { None };
    (@ since $gate:ident) => { Some(Gate::$gate) };
    (@ with $behavior:ident) => { Some((Behavior::$behavior, true)) };
    (@ without $behavior:ident) => { Some((Behavior::$behavior, false)) };
}

names! {
    PRIORITY_SORT = "PrioritySort": QueueSort;
    DEFAULT_BINDER = "DefaultBinder": Bind;
    DEFAULT_PREEMPTION = "DefaultPreemption": PreEnqueue PostFilter Reserve(with PlacementFeasible) PodGroupPostFilter;
    DEFERRED_POD_SCHEDULING = "DeferredPodScheduling" since InPlacePodVerticalScalingSchedulerPreemption:
        PreFilter Filter Permit(without ResizeEndsAtBind) Bind(with ResizeEndsAtBind);
    DYNAMIC_RESOURCES = "DynamicResources":
        PreEnqueue PreFilter Filter PostFilter Score(with DynamicResourcesScore) Reserve PreBind PodGroupPostFilter;
    GANG_SCHEDULING = "GangScheduling" since GenericWorkload:
        PreEnqueue Reserve(without PlacementExtensionPoints) Permit(without PlacementFeasible) PlacementFeasible;
    IMAGE_LOCALITY = "ImageLocality": Score;
    INTER_POD_AFFINITY = "InterPodAffinity": PreFilter Filter PreScore Score;
    NODE_AFFINITY = "NodeAffinity": PreFilter Filter PreScore Score;
    NODE_DECLARED_FEATURES = "NodeDeclaredFeatures" since NodeDeclaredFeatures: PreFilter Filter;
    NODE_NAME = "NodeName": PreFilter(with NodeNamePreFilter) Filter;
    NODE_PORTS = "NodePorts": PreFilter Filter;
    NODE_RESOURCES_BALANCED_ALLOCATION = "NodeResourcesBalancedAllocation": PreScore Score;
    NODE_RESOURCES_FIT = "NodeResourcesFit": PreFilter Filter PreScore Score PlacementScore;
    NODE_UNSCHEDULABLE = "NodeUnschedulable": PreFilter(with TaintPreFilter) Filter;
    NODE_VOLUME_LIMITS = "NodeVolumeLimits": PreFilter Filter;
    POD_TOPOLOGY_SPREAD = "PodTopologySpread": PreFilter Filter PreScore Score;
    SCHEDULING_GATES = "SchedulingGates": PreEnqueue;
    TAINT_TOLERATION = "TaintToleration": PreFilter(with TaintPreFilter) Filter PreScore Score;
    VOLUME_BINDING = "VolumeBinding": PreFilter Filter PreScore Score Reserve PreBind;
    VOLUME_RESTRICTIONS = "VolumeRestrictions": PreFilter Filter;
    VOLUME_ZONE = "VolumeZone": PreFilter Filter;
    TOPOLOGY_PLACEMENT_GENERATOR = "TopologyPlacementGenerator" since TopologyAwareWorkloadScheduling:
        PlacementGenerate;
    POD_GROUP_PODS_COUNT = "PodGroupPodsCount" since TopologyAwareWorkloadScheduling: PlacementScore;
}

fn in_tree(name: &str) -> Option<&'static InTreePlugin> {
    IN_TREE.iter().find(|plugin| plugin.name == name)
}

/// Iterates over the extension points that an in-tree plugin has in any release.
pub fn in_tree_points(name: &str) -> impl Iterator<Item = ExtensionPoint> + use<> {
    in_tree(name).into_iter().flat_map(|plugin| plugin.points).map(|(point, _)| *point)
}

/// Returns whether `name` is an in-tree plugin in any release.
pub fn is_in_tree(name: &str) -> bool {
    ALL.contains(&name)
}

/// The in-tree and out-of-tree plugins that a configuration may enable, with their extension points.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PluginCatalog {
    out_of_tree: Vec<(String, Vec<ExtensionPoint>)>,
}

impl PluginCatalog {
    /// Adds an out-of-tree plugin to the catalog.
    #[must_use]
    pub fn with(mut self, name: impl Into<String>, points: impl Into<Vec<ExtensionPoint>>) -> Self {
        self.out_of_tree.push((name.into(), points.into()));
        self
    }

    /// Returns whether the plugin is in the catalog, for the release of `gates`.
    pub fn contains(&self, name: &str, gates: &FeatureGates) -> bool {
        self.extends(name, ExtensionPoint::Filter, gates).is_some()
    }

    /// Returns whether the catalog has out-of-tree plugins.
    pub fn has_out_of_tree_plugins(&self) -> bool {
        !self.out_of_tree.is_empty()
    }

    /// Returns whether the plugin implements the extension point in the release of `gates`, or `None` if the plugin
    /// does not exist.
    pub fn extends(&self, name: &str, point: ExtensionPoint, gates: &FeatureGates) -> Option<bool> {
        let Some(plugin) = in_tree(name) else {
            let (_, points) = self.out_of_tree.iter().find(|(other, _)| other == name)?;
            return Some(points.contains(&point));
        };
        let holds = |(behavior, is_present)| gates.has(behavior) == is_present;
        let extends = plugin.points.iter().any(|(it, condition)| *it == point && condition.is_none_or(holds));
        plugin.feature.is_none_or(|gate| gates.has_feature(gate)).then_some(extends)
    }
}
