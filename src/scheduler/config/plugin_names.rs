//! The names and extension points of the in-tree plugins of kube-scheduler v1.36. Configurations, messages
//! and events use these names.
//!
//! Follows `pkg/scheduler/framework/plugins/names` and the interfaces that each plugin implements. The plugin
//! registry determines which of them are implemented here.

use super::plugins::ExtensionPoint;

macro_rules! names {
    ($($constant:ident = $name:literal: $($point:ident)+;)+) => {
        $(#[doc = concat!("`", $name, "`.")] pub const $constant: &str = $name;)+

        /// The names of all in-tree plugins.
        pub const ALL: &[&str] = &[$($constant),+];

        /// Returns the extension points of an in-tree plugin, or `None` if there is no such plugin.
        pub fn in_tree_points(name: &str) -> Option<&'static [ExtensionPoint]> {
            match name {
                $($constant => Some(&[$(ExtensionPoint::$point),+]),)+
                _ => None,
            }
        }
    };
}

names! {
    PRIORITY_SORT = "PrioritySort": QueueSort;
    DEFAULT_BINDER = "DefaultBinder": Bind;
    DEFAULT_PREEMPTION = "DefaultPreemption": PreEnqueue PostFilter;
    DYNAMIC_RESOURCES = "DynamicResources": PreEnqueue PreFilter Filter PostFilter Score Reserve PreBind;
    GANG_SCHEDULING = "GangScheduling": PreEnqueue Permit;
    IMAGE_LOCALITY = "ImageLocality": Score;
    INTER_POD_AFFINITY = "InterPodAffinity": PreFilter Filter PreScore Score;
    NODE_AFFINITY = "NodeAffinity": PreFilter Filter PreScore Score;
    NODE_DECLARED_FEATURES = "NodeDeclaredFeatures": PreFilter Filter;
    NODE_NAME = "NodeName": Filter;
    NODE_PORTS = "NodePorts": PreFilter Filter;
    NODE_RESOURCES_BALANCED_ALLOCATION = "NodeResourcesBalancedAllocation": PreScore Score;
    NODE_RESOURCES_FIT = "NodeResourcesFit": PreFilter Filter PreScore Score PlacementScore;
    NODE_UNSCHEDULABLE = "NodeUnschedulable": Filter;
    NODE_VOLUME_LIMITS = "NodeVolumeLimits": PreFilter Filter;
    POD_TOPOLOGY_SPREAD = "PodTopologySpread": PreFilter Filter PreScore Score;
    SCHEDULING_GATES = "SchedulingGates": PreEnqueue;
    TAINT_TOLERATION = "TaintToleration": Filter PreScore Score;
    VOLUME_BINDING = "VolumeBinding": PreFilter Filter PreScore Score Reserve PreBind;
    VOLUME_RESTRICTIONS = "VolumeRestrictions": PreFilter Filter;
    VOLUME_ZONE = "VolumeZone": PreFilter Filter;
    TOPOLOGY_PLACEMENT_GENERATOR = "TopologyPlacementGenerator": PlacementGenerate;
    POD_GROUP_PODS_COUNT = "PodGroupPodsCount": PlacementScore;
}

/// Returns whether `name` is an in-tree plugin of kube-scheduler v1.36.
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

    /// Returns the extension points of a plugin, or `None` if it is not in the catalog.
    pub fn points(&self, name: &str) -> Option<&[ExtensionPoint]> {
        in_tree_points(name).or_else(|| {
            self.out_of_tree.iter().find(|(other, _)| other == name).map(|(_, points)| points.as_slice())
        })
    }

    /// Returns whether the plugin is in the catalog.
    pub fn contains(&self, name: &str) -> bool {
        self.points(name).is_some()
    }

    /// Returns whether the catalog has out-of-tree plugins.
    pub fn has_out_of_tree_plugins(&self) -> bool {
        !self.out_of_tree.is_empty()
    }

    /// Returns whether the plugin implements the extension point.
    pub fn extends(&self, name: &str, point: ExtensionPoint) -> bool {
        self.points(name).is_some_and(|points| points.contains(&point))
    }
}
