//! Tests of scoring in VolumeBinding, which requires the StorageCapacityScoring feature gate.

use super::*;
use crate::framework::NodeList;

fn scores(cluster: &Cluster, pod: &PodInfo) -> Vec<i64> {
    let handle = cluster.fixture.handle();
    let mut state = cluster.pre_filter(pod).unwrap();
    assert!(cluster.plugin.pre_score(&handle, &mut state, pod, NodeList::of(&[])).is_success());
    let score = |node: &Arc<NodeInfo>| cluster.plugin.score(&handle, &state, pod, node).unwrap();
    cluster.fixture.snapshot.list().iter().map(score).collect()
}

const GATE: &str = "StorageCapacityScoring=true";

/// The default shape prefers the nodes with the lowest storage utilization.
#[test]
fn static_volumes_are_scored_by_requested_share_of_capacity() {
    let cluster = Cluster::with_gates(
        &[
            volume("east", "10Gi", "east", ""),
            volume("west", "5Gi", "west", ""),
            claim("data", "local", "4Gi", ""),
        ]
        .concat(),
        GATE,
    );
    assert_eq!(scores(&cluster, &pod(&["data"])), [60, 20]);
    assert_eq!(scores(&cluster, &pod(&[])), [0, 0]);
}

#[test]
fn provisioned_volumes_are_scored_by_free_storage_capacity() {
    let capacities = zone_capacity("e", "east", "100Gi") + &zone_capacity("w", "west", "20Gi");
    let claims = claim("one", "fast", "10Gi", "") + &claim("two", "fast", "5Gi", "");
    let cluster = Cluster::with_gates(&[CSI_DRIVER, &capacities, &claims].concat(), GATE);
    assert_eq!(scores(&cluster, &pod(&["one", "two"])), [85, 25]);
}

#[test]
fn score_is_zero_without_storage_capacity_tracking() {
    let cluster = Cluster::with_gates(&claim("data", "fast", "1Gi", ""), GATE);
    assert_eq!(scores(&cluster, &pod(&["data"])), [0, 0]);
}
