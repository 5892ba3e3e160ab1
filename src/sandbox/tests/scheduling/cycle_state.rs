//! Tests how the in-tree plugins describe their CycleState entries.

use serde_json::{Value, json};

use schedscope_sandbox::testkit::{Rig, node, pod};
use schedscope_scheduler::trace::Phase;

/// Steps until a phase has run, and returns the rows of the entry with this key.
fn rows_after(rig: &mut Rig, phase: Phase, key: &str) -> Vec<String> {
    while rig.view().cycle.is_none_or(|trace| trace.phases.last() < phase) {
        assert!(rig.sandbox().step_phase(), "the cycle ends before {phase}");
    }
    let trace = rig.view().cycle.expect("a cycle");
    let entry = trace.cycle_state.entries().map(|entry| trace.describe(&entry)).find(|it| it.key == key);
    let rows = entry.expect("an entry with the key").rows.into_iter().map(|row| {
        let count = row.count.map(|count| format!("{count} ")).unwrap_or_default();
        format!("{}{}: {count}{}", "  ".repeat(row.depth), row.label, row.value).trim_end().to_owned()
    });
    rows.collect()
}

/// Returns a cluster with the nodes `a1`, `b1` and `c1` in three zones, which run 2, 1 and 0 pods with `app=web`.
fn zones() -> Rig {
    let mut rig = Rig::new();
    for zone in ["a", "b", "c"] {
        rig.add_node(node(&format!("{zone}1")).label("zone", zone));
    }
    for (name, node) in [("web-1", "a1"), ("web-2", "a1"), ("web-3", "b1")] {
        rig.add_pod(pod(name).label("app", "web").on(node));
    }
    rig
}

fn spread(when_unsatisfiable: &str) -> Value {
    json!([{
        "maxSkew": 1, "topologyKey": "zone", "whenUnsatisfiable": when_unsatisfiable,
        "labelSelector": {"matchLabels": {"app": "web"}},
    }])
}

#[test]
fn an_init_container_is_added_to_the_sidecars_that_start_before_it() {
    let init = json!([
        {"name": "log", "image": "i", "restartPolicy": "Always", "resources": {"requests": {"cpu": "500m"}}},
        {"name": "setup", "image": "i", "resources": {"requests": {"cpu": "2"}}},
    ]);
    let web = pod("web").requests("1", "1Gi").with("spec.initContainers", init);
    let mut rig = zones();
    rig.add_pod(web);
    let expected = [
        "cpu: 2500m",
        "  sidecar log: 500m",
        "  init container setup: 2 + 500m = 2500m (with sidecars)",
        "  container main: 1",
        "  running together: 500m + 1 = 1500m",
        "  peak: max(2500m, 1500m) = 2500m",
        "memory: 1Gi",
    ];
    assert_eq!(rows_after(&mut rig, Phase::PreFilter, "PreFilterNodeResourcesFit"), expected);
}

#[test]
fn spread_counts_include_empty_domains_and_the_critical_paths_are_the_two_smallest() {
    let mut rig = zones();
    rig.add_pod(
        pod("new").label("app", "web").with("spec.topologySpreadConstraints", spread("DoNotSchedule")),
    );
    let expected = [
        "Constraints[0]: zone, maxSkew 1, app=web",
        "TpValueToMatchNum[0]: 3 domains",
        "  a: 2",
        "  b: 1",
        "  c: 0 minimum",
        "CriticalPaths[0]: c: 0, b: 1",
    ];
    assert_eq!(rows_after(&mut rig, Phase::PreFilter, "PreFilterPodTopologySpread"), expected);
}

#[test]
fn pre_score_counts_only_the_domains_of_feasible_nodes() {
    let mut rig = zones();
    rig.add_node(node("d1").label("zone", "d").cordoned());
    rig.add_pod(
        pod("new").label("app", "web").with("spec.topologySpreadConstraints", spread("ScheduleAnyway")),
    );
    let expected = [
        "Constraints[0]: zone, maxSkew 1, app=web",
        "TopologyValueToPodCounts[0]: 3 domains",
        "  a: 2",
        "  b: 1",
        "  c: 0",
        "TopologyNormalizingWeight[0]: ln(3 + 2) = 1.609",
        "IgnoredNodes: none",
    ];
    assert_eq!(rows_after(&mut rig, Phase::PreScore, "PreScorePodTopologySpread"), expected);
}

#[test]
fn anti_affinity_counts_the_matching_pods_of_each_topology_pair() {
    let terms = json!([{"topologyKey": "zone", "labelSelector": {"matchLabels": {"app": "web"}}}]);
    let affinity = json!({"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": terms}});
    let mut rig = zones();
    rig.add_pod(pod("new").with("spec.affinity", affinity));
    let expected = [
        "affinityCounts: none",
        "antiAffinityCounts: pods that match an anti-affinity term",
        "  zone=a: 2",
        "  zone=b: 1",
        "existingAntiAffinityCounts: none",
        "RequiredAntiAffinityTerms:",
        "  zone: app=web",
    ];
    assert_eq!(rows_after(&mut rig, Phase::PreFilter, "PreFilterInterPodAffinity"), expected);
}

#[test]
fn filter_stores_a_volume_for_each_node_and_reserve_takes_one() {
    let mut rig = zones();
    let class = json!({
        "apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": "local"},
        "provisioner": "kubernetes.io/no-provisioner", "volumeBindingMode": "WaitForFirstConsumer",
    });
    let volume = |zone: &str| {
        let term = json!({"matchExpressions": [{"key": "zone", "operator": "In", "values": [zone]}]});
        json!({
            "apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": format!("pv-{zone}")},
            "spec": {
                "storageClassName": "local", "capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"],
                "local": {"path": "/data"}, "nodeAffinity": {"required": {"nodeSelectorTerms": [term]}},
            },
            "status": {"phase": "Available"},
        })
    };
    let claim = json!({
        "apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data", "namespace": "default"},
        "spec": {
            "storageClassName": "local", "accessModes": ["ReadWriteOnce"],
            "resources": {"requests": {"storage": "1Gi"}},
        },
    });
    for object in [class, volume("a"), volume("c"), claim] {
        rig.apply(&object.to_string());
    }
    rig.add_pod(
        pod("db")
            .with("spec.volumes", json!([{"name": "v", "persistentVolumeClaim": {"claimName": "data"}}])),
    );
    let mut rows = |phase| rows_after(&mut rig, phase, "VolumeBinding").join("\n");
    assert!(
        rows(Phase::PreFilter).ends_with("data: 2 matching volumes\npodVolumesByNode: none\nallBound: false")
    );
    assert!(
        rows(Phase::Filter).ends_with("  a1: bind data to pv-a\n  c1: bind data to pv-c\nallBound: false")
    );
    // LeastAllocated prefers the empty node.
    assert!(rows(Phase::Reserve).ends_with("reserved on c1: bind data to pv-c"));
}
