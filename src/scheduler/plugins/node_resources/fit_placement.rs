//! NodeResourcesFit scoring of pod group placements: prefers higher utilization, summed over all nodes of the
//! placement and including the group's pods (KEP-5732). Only called if TopologyAwareWorkloadScheduling is
//! enabled.
//!
//! Follows `ScorePlacement` of `plugins/noderesources/fit.go` and `resource_allocation.go`.

use super::fit::Fit;
use super::strategies::Strategy;
use crate::framework::pod_group::{PodGroupAssignments, PodGroupInfo};
use crate::framework::{Handle, PlacementScorePlugin, Status};

impl PlacementScorePlugin for Fit {
    fn score_placement(
        &self,
        _: &Handle<'_>,
        _: &PodGroupInfo,
        assignments: &PodGroupAssignments,
    ) -> Result<i64, Status> {
        let pods = assignments.proposed.iter().map(|(pod, _)| pod.as_ref());
        let amounts = self.scorer.amounts_of_all(pods, &assignments.placement.nodes);
        Ok(Strategy::MostAllocated.score(amounts.into_iter()))
    }
}

#[cfg(test)]
mod tests {

    use std::sync::Arc;

    use serde_json::{Value, json};

    use super::*;
    use crate::config::FeatureGates;
    use crate::config::plugin_args::NodeResourcesFitArgs;
    use crate::framework::pod_group::Placement;
    use crate::framework::testing::HandleFixture;
    use crate::plugins::fixtures::{group_info, node_info, node_with_allocatable, pod, pod_requesting};

    /// Returns the score of two nodes with 8 CPUs, 24Gi and 4 GPUs each. The first runs a pod that requests
    /// `existing`.
    fn score(resources: &Value, pods: &[&str], existing: &str) -> i64 {
        let args = json!({"scoringStrategy": {"type": "LeastAllocated", "resources": resources}});
        let args = NodeResourcesFitArgs::from_value(Some(&args), "", &FeatureGates::default()).unwrap();
        let gates = FeatureGates::parse("GenericWorkload=true,TopologyAwareWorkloadScheduling=true").unwrap();
        let allocatable = "cpu: 8, memory: 24Gi, example.com/gpu: 4, pods: 10";
        let node = |name, pods: &[&str]| Arc::new(node_info(&node_with_allocatable(name, allocatable), pods));
        let existing = pod_requesting("p", "", existing);
        let placement =
            Placement { name: "rack".into(), nodes: vec![node("a", &[&existing]), node("b", &[])] };
        let proposed = pods.iter().map(|list| (pod(&pod_requesting("p", "", list)), "b".into())).collect();
        let group = group_info("g");
        let assignments = PodGroupAssignments { placement, proposed };
        Fit::new(args, &gates)
            .score_placement(&HandleFixture::default().handle(), &group, &assignments)
            .unwrap()
    }

    /// The expected scores are those of kube-scheduler v1.36.3.
    #[test]
    fn score_is_the_allocated_fraction_of_all_nodes_for_any_strategy() {
        let weights = |cpu: i64, other: &str, weight: i64| json!([{"name": "cpu", "weight": cpu}, {"name": other, "weight": weight}]);
        let even = weights(1, "memory", 1);
        let group = ["cpu: 3, memory: 2Gi", "cpu: 1500m, memory: 7Gi"];
        assert_eq!(score(&even, &group, "cpu: 0, memory: 0"), 23);
        assert_eq!(score(&even, &group, "cpu: 6, memory: 1Gi"), 42);
        assert_eq!(score(&even, &[""], "cpu: 5, memory: 9Gi"), 25);
        assert_eq!(score(&weights(4, "memory", 1), &["cpu: 7, memory: 3Gi"], "cpu: 2, memory: 1Gi"), 46);

        // An extended resource counts only if the group requests it.
        let with_gpu = weights(1, "example.com/gpu", 3);
        let existing = "cpu: 1, example.com/gpu: 2";
        assert_eq!(score(&with_gpu, &["cpu: 1, example.com/gpu: 3"], existing), 49);
        assert_eq!(score(&with_gpu, &["cpu: 1"], existing), 12);
    }
}
