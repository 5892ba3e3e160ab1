//! The registry of in-tree plugins.
//!
//! Follows `pkg/scheduler/framework/plugins/registry.go`.

use std::sync::{Arc, LazyLock};

use super::IN_TREE;
use crate::config::FeatureGates;
use crate::framework::Plugin;
use crate::framework::explain::Explainers;
use crate::framework::runtime::{FactoryContext, Registry};

/// Returns a registry with every implemented in-tree plugin.
pub fn in_tree_registry() -> Registry {
    let mut registry = Registry::default();
    for (name, factory) in IN_TREE {
        // This cannot fail: a test ensures that the names are unique.
        let _ = registry.register(name, factory);
    }
    registry
}

/// Returns every implemented in-tree plugin with its default arguments, to describe plugins outside of a profile.
pub fn in_tree_explainers() -> &'static Explainers {
    static EXPLAINERS: LazyLock<Explainers> = LazyLock::new(|| {
        let context = FactoryContext { gates: &FeatureGates::default(), profile_name: "" };
        // No factory fails: a test ensures that each one accepts the default arguments.
        let plugins: Vec<Arc<dyn Plugin>> =
            IN_TREE.iter().filter_map(|(_, factory)| factory(None, &context).ok()).collect();
        Explainers::of(&plugins)
    });
    &EXPLAINERS
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::plugins::fixtures::default_framework;
    use crate::plugins::names;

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
        assert!(missing.is_empty(), "{missing:?}");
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
