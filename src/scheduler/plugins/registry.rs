//! The registry of in-tree plugins.
//!
//! Follows `pkg/scheduler/framework/plugins/registry.go`.

use std::sync::Arc;

use super::default_binder::DefaultBinder;
use super::default_preemption::DefaultPreemption;
use super::dynamic_resources::DynamicResources;
use super::gang_scheduling::GangScheduling;
use super::image_locality::ImageLocality;
use super::inter_pod_affinity::InterPodAffinity;
use super::names;
use super::node_affinity::NodeAffinity;
use super::node_declared_features::NodeDeclaredFeatures;
use super::node_name::NodeName;
use super::node_ports::NodePorts;
use super::node_resources::{BalancedAllocation, Fit};
use super::node_unschedulable::NodeUnschedulable;
use super::node_volume_limits::NodeVolumeLimits;
use super::pod_group_pods_count::PodGroupPodsCount;
use super::pod_topology_spread::PodTopologySpread;
use super::queue_sort::PrioritySort;
use super::scheduling_gates::SchedulingGates;
use super::taint_toleration::TaintToleration;
use super::topology_placement::TopologyPlacement;
use super::volume_binding::VolumeBinding;
use super::volume_restrictions::VolumeRestrictions;
use super::volume_zone::VolumeZone;
use crate::config::plugin_args::{
    DefaultPreemptionArgs, DynamicResourcesArgs, InterPodAffinityArgs, NodeAffinityArgs,
    NodeResourcesBalancedAllocationArgs, NodeResourcesFitArgs, PodTopologySpreadArgs, VolumeBindingArgs,
};
use crate::framework::runtime::{FactoryContext, Registry};
use crate::framework::{Plugin, PluginError};

type Args<'a> = Option<&'a serde_json::Value>;
type FactoryResult = Result<Arc<dyn Plugin>, PluginError>;

/// A plugin factory.
type Factory = fn(Args<'_>, &FactoryContext<'_>) -> FactoryResult;

/// Every implemented in-tree plugin, with its factory.
const IN_TREE: &[(&str, Factory)] = &[
    (names::PRIORITY_SORT, |_, _| shared(PrioritySort)),
    (names::SCHEDULING_GATES, |_, _| shared(SchedulingGates)),
    (names::NODE_UNSCHEDULABLE, |_, context| shared(NodeUnschedulable::new(context.gates))),
    (names::NODE_NAME, |_, context| shared(NodeName::new(context.gates))),
    (names::TAINT_TOLERATION, |_, context| shared(TaintToleration::new(context.gates))),
    (names::NODE_AFFINITY, |args, _| shared(NodeAffinity::new(NodeAffinityArgs::from_value(args, "")?))),
    (names::NODE_PORTS, |_, _| shared(NodePorts)),
    (names::NODE_RESOURCES_FIT, |args, context| {
        shared(Fit::new(NodeResourcesFitArgs::from_value(args, "", context.gates)?, context.gates))
    }),
    (names::DEFAULT_PREEMPTION, |args, context| {
        let args = DefaultPreemptionArgs::from_value(args, "")?;
        shared(DefaultPreemption::new(args, context.gates))
    }),
    (names::VOLUME_RESTRICTIONS, |_, context| shared(VolumeRestrictions::new(context.gates))),
    (names::NODE_VOLUME_LIMITS, |_, context| shared(NodeVolumeLimits::new(context.gates))),
    (names::VOLUME_BINDING, |args, context| {
        let args = VolumeBindingArgs::from_value(args, "", context.gates)?;
        shared(VolumeBinding::new(&args, context.gates))
    }),
    (names::VOLUME_ZONE, |_, _| shared(VolumeZone)),
    (names::DYNAMIC_RESOURCES, |args, context| {
        let args = DynamicResourcesArgs::from_value(args, "", context.gates)?;
        shared(DynamicResources::new(args, context.gates))
    }),
    (names::POD_TOPOLOGY_SPREAD, |args, context| {
        let args = PodTopologySpreadArgs::from_value(args, "")?;
        shared(PodTopologySpread::new(args, context.gates))
    }),
    (names::INTER_POD_AFFINITY, |args, context| {
        shared(InterPodAffinity::new(InterPodAffinityArgs::from_value(args, "")?, context.gates))
    }),
    (names::NODE_RESOURCES_BALANCED_ALLOCATION, |args, context| {
        let args = NodeResourcesBalancedAllocationArgs::from_value(args, "")?;
        shared(BalancedAllocation::new(&args, context.gates))
    }),
    (names::IMAGE_LOCALITY, |_, context| shared(ImageLocality::new(context.gates))),
    (names::NODE_DECLARED_FEATURES, |_, context| shared(NodeDeclaredFeatures::new(context.gates))),
    (names::GANG_SCHEDULING, |_, _| shared(GangScheduling)),
    (names::TOPOLOGY_PLACEMENT_GENERATOR, |_, _| shared(TopologyPlacement)),
    (names::POD_GROUP_PODS_COUNT, |_, _| shared(PodGroupPodsCount)),
    (names::DEFAULT_BINDER, |_, _| shared(DefaultBinder)),
];

fn shared(plugin: impl Plugin + 'static) -> FactoryResult {
    Ok(Arc::new(plugin))
}

/// Returns a registry with every implemented in-tree plugin.
pub fn in_tree_registry() -> Registry {
    let mut registry = Registry::default();
    for (name, factory) in IN_TREE {
        // This cannot fail: a test ensures that the names are unique.
        let _ = registry.register(name, factory);
    }
    registry
}

#[cfg(test)]
mod tests {
    #![expect(clippy::unwrap_used, reason = "tests")]

    use super::*;
    use crate::config::FeatureGates;
    use crate::plugins::fixtures::default_framework;

    #[test]
    fn every_plugin_is_registered_under_its_own_name() {
        let registry = in_tree_registry();
        assert_eq!(registry.names().count(), IN_TREE.len());
        let context = FactoryContext { gates: &FeatureGates::default(), profile_name: "p" };
        for name in registry.names() {
            assert_eq!(registry.build(name, None, &context).unwrap().name(), name);
        }
    }

    #[test]
    fn every_kube_scheduler_plugin_is_registered() {
        let registry = in_tree_registry();
        let missing: Vec<_> = names::ALL.iter().filter(|name| !registry.contains(name)).collect();
        // Its feature gate is not supported.
        assert_eq!(missing, [&names::DEFERRED_POD_SCHEDULING]);
    }

    #[test]
    fn the_default_profile_runs_the_plugins_in_upstreams_order() {
        let framework = default_framework();
        let names =
            |plugins: &[Arc<dyn Plugin>]| plugins.iter().map(|plugin| plugin.name()).collect::<Vec<_>>();
        let points = &framework.plugins;
        assert_eq!(names(&points.pre_enqueue), ["SchedulingGates", "DynamicResources", "DefaultPreemption"]);
        assert_eq!(names(&points.queue_sort), ["PrioritySort"]);
        assert_eq!(
            names(&points.pre_filter),
            [
                "NodeAffinity",
                "NodePorts",
                "NodeResourcesFit",
                "VolumeRestrictions",
                "NodeVolumeLimits",
                "VolumeBinding",
                "VolumeZone",
                "PodTopologySpread",
                "InterPodAffinity",
                "DynamicResources",
                "NodeDeclaredFeatures"
            ]
        );
        let filter_only = vec!["NodeUnschedulable", "NodeName", "TaintToleration"];
        assert_eq!(names(&points.filter), [filter_only, names(&points.pre_filter)].concat());
        assert_eq!(names(&points.post_filter), ["DynamicResources", "DefaultPreemption"]);
        assert_eq!(
            names(&points.pre_score),
            [
                "TaintToleration",
                "NodeAffinity",
                "NodeResourcesFit",
                "VolumeBinding",
                "PodTopologySpread",
                "InterPodAffinity",
                "NodeResourcesBalancedAllocation"
            ]
        );
        let score: Vec<_> = points.score.iter().map(|score| (score.plugin.name(), score.weight)).collect();
        assert_eq!(
            score,
            [
                ("TaintToleration", 3),
                ("NodeAffinity", 2),
                ("NodeResourcesFit", 1),
                ("VolumeBinding", 1),
                ("PodTopologySpread", 2),
                ("InterPodAffinity", 2),
                ("DynamicResources", 2),
                ("NodeResourcesBalancedAllocation", 1),
                ("ImageLocality", 1)
            ]
        );
        assert_eq!(names(&points.bind), ["DefaultBinder"]);
        assert_eq!(names(&points.reserve), ["VolumeBinding", "DynamicResources"]);
        assert_eq!(names(&points.pre_bind), ["VolumeBinding", "DynamicResources"]);
        assert!(points.permit.is_empty() && points.post_bind.is_empty());
    }
}
