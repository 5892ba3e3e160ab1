//! Clusters whose scheduler has an unknown configuration, and scores only some nodes.

use schedscope_api::Kind;
use schedscope_scheduler::input::Input;
use serde_json::json;

use super::{Cluster, Recording, object};

/// Returns the history of a scheduler that packs `n_pods` onto n0, in segments that are a minute apart.
fn packed(n_pods: usize) -> Recording {
    let mut cluster = Cluster::new();
    cluster.create_with("base", 3, 0, |pod| pod["spec"]["nodeName"] = "n0".into());
    for i in 0..n_pods {
        cluster.now += std::time::Duration::from_secs(30);
        cluster.snapshot(None);
        cluster.now += std::time::Duration::from_secs(30);
        cluster.place(&format!("web-{i}"), 1, 0, "n0");
    }
    cluster.finish()
}

#[test]
fn the_profile_that_matches_the_nearby_bindings_is_used_and_named() {
    let recording = packed(4);

    let named = "explained with MostAllocated scoring (--preset eks-most-allocated), which reproduces 4 of 4";
    recording.assert_reports("web-1", "", 0, &["The decision is reproduced", named, "Why n0"]);
    assert_eq!(recording.json("web-1")["schedulerConfiguration"]["name"], "eks-most-allocated");
}

#[test]
fn one_binding_only_suggests_a_profile_which_a_flag_then_selects() {
    let recording = packed(1);

    recording.assert_reports("web-0", "", 3, &["not reproduced", "may have MostAllocated scoring"]);
    recording.assert_reports("web-0 --preset eks-most-allocated", "", 0, &["The decision is reproduced"]);
}

#[test]
fn a_configuration_that_is_given_is_not_replaced_by_a_better_one() {
    let recording = packed(4);
    recording
        .0
        .write("c.yaml", "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n");

    recording.assert_reports(
        "web-1 --config c.yaml",
        "",
        3,
        &["n1 leads n0", "scheduler configuration c.yaml"],
    );
}

#[test]
fn a_preset_also_applies_to_a_prediction() {
    let mut cluster = Cluster::new();
    cluster.place("base", 3, 0, "n0");
    cluster.create("web", 1, 0);
    let recording = cluster.finish();

    recording.assert_reports("web", "", 0, &["would be placed on n1"]);
    recording.assert_reports("web --preset eks-most-allocated", "", 0, &["would be placed on n0"]);
}

/// Returns a history in which `web` is bound to w100, one of 200 nodes of which 100 are scored. Only the nodes in `larger` have
/// a higher score. Node 0 is created last if `has_late_node`.
fn bound_beside(larger: impl IntoIterator<Item = usize>, has_late_node: bool) -> Recording {
    let larger: Vec<usize> = larger.into_iter().collect();
    let mut cluster = Cluster::new();
    for i in 0..198 {
        let size = if larger.contains(&i) { 40 } else { 10 + 10 * usize::from(i == 100) };
        let created = format!("2025-01-0{}T00:00:00Z", 1 + usize::from(has_late_node && i == 0));
        let node = json!({
            "metadata": {"name": format!("w{i:03}"), "creationTimestamp": created},
            "status": {"allocatable": {"cpu": size.to_string(), "memory": format!("{size}Gi"), "pods": "50"}},
        });
        cluster.input(Input::Added(object(Kind::Node, &node)));
    }

    cluster.place("web", 8, 0, "w100");
    cluster.finish()
}

#[test]
fn a_sampled_decision_is_explained_within_a_run_of_consecutive_nodes() {
    let recording = bound_beside((0..30).chain(130..160), false);

    let parts = ["only 100 of 200 feasible", "the run from w030 to w129 (rank 61 of all)", "w100 wins"];
    let text = recording.assert_reports("web", "", 0, &parts);
    assert!(!text.contains("cannot be known"), "{text}");
    assert_eq!(recording.json("web --against w130")["against"]["verdict"], "not-scored");
}

#[test]
fn a_node_in_the_upper_half_is_not_sampled_if_every_run_has_a_better_one() {
    bound_beside((5..198).step_by(10), false).assert_reports("web", "", 3, &["not reproduced"]);
}

#[test]
fn an_order_of_nodes_that_cannot_be_known_is_stated() {
    let unknown = "The order of nodes cannot be known";
    bound_beside(1..30, true).assert_reports("web", "", 0, &["the best of the run", unknown]);
    bound_beside([99, 101], true).assert_reports("web", "", 0, &["has rank 3 of all", unknown, "Why w100"]);
}

#[test]
fn the_console_steps_through_a_decision_with_its_profile_and_its_sample() {
    let step = |recording: Recording, pod: &str| {
        let input = format!("goto end\nexplain shop/{pod}\ncycle\n");
        recording.0.run_with(&["replay", "a.rec.zst", "--plain"], &input).stdout
    };

    let text = step(packed(4), "web-1");
    assert!(text.contains("with MostAllocated scoring") && text.contains("would bind to n0"), "{text}");
    let text = step(bound_beside(0..30, false), "web");
    assert!(text.contains("would bind to w100"), "{text}");
}
