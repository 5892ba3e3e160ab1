//! PodGroupPodsCount: prefers the placement that fits more pods of a group (KEP-5732). Requires the
//! TopologyAwareWorkloadScheduling feature gate, off by default.
//!
//! Follows `plugins/podgrouppodscount/podgroup_pods_count.go`.

use super::names;
use crate::framework::pod_group::{PlacementScore, PodGroupAssignments, PodGroupInfo};
use crate::framework::{
    About, ExplainPlugin, Handle, MAX_NODE_SCORE, MIN_NODE_SCORE, PlacementScoreExtensions,
    PlacementScorePlugin, Plugin, Status,
};

#[derive(Clone, Copy, Debug, Default)]
pub struct PodGroupPodsCount;

impl Plugin for PodGroupPodsCount {
    fn name(&self) -> &'static str {
        names::POD_GROUP_PODS_COUNT
    }
    implements! { as_placement_score: PlacementScorePlugin, as_explain: ExplainPlugin }
}

impl PlacementScorePlugin for PodGroupPodsCount {
    /// Counts the proposed pods and those already scheduled, so that one additional pod makes only a small
    /// difference.
    fn score_placement(
        &self,
        handle: &Handle<'_>,
        group: &PodGroupInfo,
        assignments: &PodGroupAssignments,
    ) -> Result<i64, Status> {
        let state = handle.snapshot_pod_groups.get(&group.namespace, &group.name).map_err(Status::error)?;
        let count = state.scheduled_pods_count() + assignments.proposed.len();
        Ok(i64::try_from(count).unwrap_or(i64::MAX))
    }

    fn placement_score_extensions(&self) -> Option<&dyn PlacementScoreExtensions> {
        Some(self)
    }
}

impl PlacementScoreExtensions for PodGroupPodsCount {
    fn normalize_placement_score(
        &self,
        _: &Handle<'_>,
        _: &PodGroupInfo,
        scores: &mut [PlacementScore],
    ) -> Status {
        let highest = scores.iter().map(|score| score.score).max().unwrap_or(0).max(0);
        if highest == 0 {
            let text = "no pods from pod group are assigned to any of the candidate placements";
            return Status::error(text);
        }
        for score in scores {
            let range = MAX_NODE_SCORE - MIN_NODE_SCORE;
            score.score = MIN_NODE_SCORE + score.score.saturating_mul(range) / highest;
        }
        Status::SUCCESS
    }
}

impl ExplainPlugin for PodGroupPodsCount {
    fn about(&self) -> About {
        About {
            text: "Prefers the placement in which more of the group's pods fit. It scores placements, not \
                   nodes.",
            see: "Scheduling, Preemption and Eviction / Topology-Aware Workload Scheduling; KEP-5732",
            ..About::default()
        }
    }
}

#[cfg(test)]
mod tests {

    use std::sync::Arc;

    use super::*;
    use crate::framework::testing::HandleFixture;
    use crate::plugins::fixtures::{group_info, group_member, pod};

    #[test]
    fn scheduled_and_proposed_pods_count_equally() {
        let member = |name: &str, node: &str| pod(&group_member(name, "train", node));
        let group = group_info("train");
        let mut fixture = HandleFixture::default();
        fixture.pod_groups.put(&member("a", "n1"));
        fixture.pod_groups.put(&member("b", ""));
        let proposed = vec![(member("b", ""), "n2".into())];
        let assignments = PodGroupAssignments { proposed, ..PodGroupAssignments::default() };
        assert_eq!(PodGroupPodsCount.score_placement(&fixture.handle(), &group, &assignments).unwrap(), 2);
        let no_pods = group_info("none");
        let status =
            PodGroupPodsCount.score_placement(&fixture.handle(), &no_pods, &assignments).unwrap_err();
        assert_eq!(status.message(), "pod group state not found for pod group default/none");
        assert_eq!(Arc::strong_count(&assignments.proposed[0].0), 1);
    }

    fn normalized(counts: &[i64]) -> Result<Vec<i64>, String> {
        let mut scores: Vec<PlacementScore> =
            counts.iter().map(|count| PlacementScore { name: "rack".into(), score: *count }).collect();
        let fixture = HandleFixture::default();
        let group = group_info("train");
        let status = PodGroupPodsCount.normalize_placement_score(&fixture.handle(), &group, &mut scores);
        if status.is_error() {
            Err(status.message())
        } else {
            Ok(scores.iter().map(|score| score.score).collect())
        }
    }

    /// The expected scores are those of kube-scheduler v1.36.3 for racks that fit that many pods.
    #[test]
    fn the_highest_count_becomes_100() {
        assert_eq!(normalized(&[3, 7, 2, 6]).unwrap(), [42, 100, 28, 85]);
        assert_eq!(normalized(&[4, 4]).unwrap(), [100, 100]);
    }

    #[test]
    fn normalization_fails_if_no_placement_has_a_pod() {
        let message = "no pods from pod group are assigned to any of the candidate placements";
        assert_eq!(normalized(&[0, 0, 0]).unwrap_err(), message);
    }
}
