//! The implemented in-tree plugins of kube-scheduler v1.36.
//!
//! Each file or directory holds one plugin and starts with a description of its behavior. Plugins do not
//! import each other; shared code is in [`helper`]. `IN_TREE` lists the available plugins.

/// Implements the `as_*` methods of [`Plugin`](crate::framework::Plugin) for the listed extension points.
macro_rules! implements {
    ($($method:ident: $point:ident),+ $(,)?) => {
        $(fn $method(&self) -> Option<&dyn $point> {
            Some(self)
        })+
    };
}

mod default_binder;
pub mod default_preemption;
mod deferred_pod_scheduling;
pub mod dynamic_resources;
#[cfg(test)]
mod fixtures;
mod gang_scheduling;
pub mod helper;
mod image_locality;
pub mod inter_pod_affinity;
mod node_affinity;
mod node_declared_features;
mod node_name;
mod node_ports;
mod node_resources;
mod node_unschedulable;
pub mod node_volume_limits;
mod pod_group_pods_count;
pub mod pod_topology_spread;
mod queue_sort;
pub mod registry;
mod scheduling_gates;
mod taint_toleration;
mod topology_placement;
pub mod volume_binding;
pub mod volume_restrictions;
pub mod volume_zone;

use std::sync::Arc;

use crate::config::plugin_args::{
    DefaultPreemptionArgs, DynamicResourcesArgs, InterPodAffinityArgs, NodeAffinityArgs,
    NodeResourcesBalancedAllocationArgs, NodeResourcesFitArgs, PodTopologySpreadArgs, VolumeBindingArgs,
};
pub use crate::config::plugin_names as names;
use crate::framework::runtime::FactoryContext;
use crate::framework::{Plugin, PluginError};
pub use image_locality::has_unlisted_image;

type Args<'a> = Option<&'a serde_json::Value>;
type FactoryResult = Result<Arc<dyn Plugin>, PluginError>;

type Factory = fn(Args<'_>, &FactoryContext<'_>) -> FactoryResult;

/// Every implemented in-tree plugin, with its factory, in the order of the glossary.
const IN_TREE: &[(&str, Factory)] = &[
    (names::PRIORITY_SORT, |_, _| shared(queue_sort::PrioritySort)),
    (names::SCHEDULING_GATES, |_, _| shared(scheduling_gates::SchedulingGates)),
    (names::NODE_UNSCHEDULABLE, |_, context| {
        shared(node_unschedulable::NodeUnschedulable::new(context.gates))
    }),
    (names::NODE_NAME, |_, context| shared(node_name::NodeName::new(context.gates))),
    (names::TAINT_TOLERATION, |_, context| shared(taint_toleration::TaintToleration::new(context.gates))),
    (names::NODE_AFFINITY, |args, _| {
        shared(node_affinity::NodeAffinity::new(NodeAffinityArgs::from_value(args, "")?))
    }),
    (names::NODE_PORTS, |_, _| shared(node_ports::NodePorts)),
    (names::NODE_RESOURCES_FIT, |args, context| {
        let args = NodeResourcesFitArgs::from_value(args, "", context.gates)?;
        shared(node_resources::Fit::new(args, context.gates))
    }),
    (names::NODE_RESOURCES_BALANCED_ALLOCATION, |args, context| {
        let args = NodeResourcesBalancedAllocationArgs::from_value(args, "")?;
        shared(node_resources::BalancedAllocation::new(&args, context.gates))
    }),
    (names::IMAGE_LOCALITY, |_, context| shared(image_locality::ImageLocality::new(context.gates))),
    (names::INTER_POD_AFFINITY, |args, context| {
        let args = InterPodAffinityArgs::from_value(args, "")?;
        shared(inter_pod_affinity::InterPodAffinity::new(args, context.gates))
    }),
    (names::POD_TOPOLOGY_SPREAD, |args, context| {
        let args = PodTopologySpreadArgs::from_value(args, "")?;
        shared(pod_topology_spread::PodTopologySpread::new(args, context.gates))
    }),
    (names::VOLUME_RESTRICTIONS, |_, context| {
        shared(volume_restrictions::VolumeRestrictions::new(context.gates))
    }),
    (names::NODE_VOLUME_LIMITS, |_, context| {
        shared(node_volume_limits::NodeVolumeLimits::new(context.gates))
    }),
    (names::VOLUME_BINDING, |args, context| {
        let args = VolumeBindingArgs::from_value(args, "", context.gates)?;
        shared(volume_binding::VolumeBinding::new(&args, context.gates))
    }),
    (names::VOLUME_ZONE, |_, _| shared(volume_zone::VolumeZone)),
    (names::DYNAMIC_RESOURCES, |args, context| {
        let args = DynamicResourcesArgs::from_value(args, "", context.gates)?;
        shared(dynamic_resources::DynamicResources::new(args, context.gates))
    }),
    (names::DEFAULT_PREEMPTION, |args, context| {
        let args = DefaultPreemptionArgs::from_value(args, "")?;
        shared(default_preemption::DefaultPreemption::new(args, context.gates))
    }),
    (names::DEFAULT_BINDER, |_, _| shared(default_binder::DefaultBinder)),
    (names::NODE_DECLARED_FEATURES, |_, context| {
        shared(node_declared_features::NodeDeclaredFeatures::new(context.gates))
    }),
    (names::DEFERRED_POD_SCHEDULING, |_, _| shared(deferred_pod_scheduling::DeferredPodScheduling)),
    (names::GANG_SCHEDULING, |_, _| shared(gang_scheduling::GangScheduling)),
    (names::TOPOLOGY_PLACEMENT_GENERATOR, |_, _| shared(topology_placement::TopologyPlacement)),
    (names::POD_GROUP_PODS_COUNT, |_, _| shared(pod_group_pods_count::PodGroupPodsCount)),
];

fn shared(plugin: impl Plugin + 'static) -> FactoryResult {
    Ok(Arc::new(plugin))
}
