//! Tests that `whatif` predicts what a cluster's own components do, and reports what depends on chance.

use std::path::Path;

use serde_json::{Value, json};

use super::TestDir;

/// Returns the JSON report for the files of a case.
fn what_if(case: &str, arguments: &str) -> Value {
    let dir = TestDir::new();
    let data = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/verdicts").join(case);
    for entry in data.read_dir().unwrap() {
        let entry = entry.unwrap();
        dir.write(entry.file_name().to_str().unwrap(), std::fs::read(entry.path()).unwrap());
    }
    dir.json_of(&format!("whatif {arguments}").split(' ').collect::<Vec<_>>())
}

fn outcome<'a>(report: &'a Value, pod: &str) -> Option<&'a str> {
    report["pods"].as_array()?.iter().find(|effect| effect["pod"] == pod)?["outcome"].as_str()
}

#[test]
fn drain_that_depends_on_the_order_of_evictions_is_unsafe_under_any_names() {
    for file in ["cluster.yaml", "renamed.yaml"] {
        let run = || what_if("drain-depends-on-eviction-order", &format!("drain node-a -f {file}"));
        let report = run();
        assert_eq!((&report["verdict"], &report["certain"]), (&json!("unsafe"), &json!(false)), "{report}");
        let start = format!("UNSAFE in {} of 8 runs: it depends on the order", report["runs"]["unsafe"]);
        assert!(report["summary"].as_str().unwrap().starts_with(&start), "{report}");
        assert_eq!(run(), report);
    }
}

/// kube-scheduler v1.36.3 puts nearly all pods with requests of 0 on one node: see docs/reference/conformance.md.
#[test]
fn one_run_piles_up_tied_pods_so_that_a_daemon_set_finds_a_node_full() {
    let dir = TestDir::new();
    let spec = json!({"containers": [{"name": "c", "image": "x", "resources": {"requests": {"cpu": "0", "memory": "0"}}}]});
    let status = json!({"allocatable": {"cpu": "4", "memory": "8Gi", "pods": "6"}});
    let list = |kind: &str, field: &str, value: &Value| {
        let item = |i| json!({"apiVersion": "v1", "kind": kind, "metadata": {"name": format!("n{i}")}, field: value});
        json!({"apiVersion": "v1", "kind": "List", "items": (0..6).map(item).collect::<Vec<_>>()}).to_string()
    };
    dir.write("nodes.json", list("Node", "status", &status));
    dir.write("pods.json", list("Pod", "spec", &spec));
    let labels = json!({"app": "agent"});
    let agent = json!({
        "apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": {"name": "agent"},
        "spec": {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": spec}},
    });
    dir.write("agent.json", agent.to_string());
    let report = dir.json_of(&["whatif", "add", "pods.json", "add", "agent.json", "-f", "nodes.json"]);
    assert_eq!(report["runs"], json!({"total": 8, "unsafe": 1, "dependsOn": "order"}), "{report}");
}

#[test]
fn drain_can_take_as_long_as_the_longest_grace_period() {
    let report = what_if("drain-long-grace-period", "drain n1 -f cluster.yaml");
    let notes = report["drain"]["notes"].as_array().unwrap();
    let note = notes.iter().find(|note| note["code"] == "grace-period").unwrap();
    assert!(note["message"].as_str().unwrap().starts_with("The drain can take 24h if"), "{note}");
}

#[test]
fn spread_constraint_that_honors_taints_ignores_a_cordoned_node() {
    for (arguments, verdict) in [
        ("drain node-b -f cluster.yaml", "safe"),
        ("drain node-b -f budget.yaml", "safe"),
        ("cordon node-b scale deployment/shop/web 6 -f cluster.yaml", "rolls-out"),
    ] {
        let report = what_if("drain-spread-honors-cordon", arguments);
        assert_eq!((&report["verdict"], &report["certain"]), (&json!(verdict), &json!(true)), "{report}");
    }
}

#[test]
fn stateful_set_creates_its_next_pod_once_a_new_node_runs_the_pending_one() {
    let report = what_if("new-node-unblocks-later-ordinals", "add 1 like node-a -f cluster.yaml");
    let outcomes = ["shop/db-2", "shop/db-3", "shop/db-4"].map(|pod| outcome(&report, pod));
    assert_eq!(outcomes, [Some("scheduled"), Some("still-pending"), None], "{report}");
}

#[test]
fn pod_on_a_dead_node_is_recreated_only_with_the_out_of_service_taint() {
    for (key, expected) in [("node.kubernetes.io/out-of-service", Some("added")), ("example.com/other", None)]
    {
        let arguments = format!("taint n1 {key}=nodeshutdown:NoExecute -f cluster.yaml");
        let report = what_if("out-of-service-taint-has-no-effect", &arguments);
        assert_eq!(outcome(&report, "shop/db-0"), expected, "{report}");
    }
}

#[test]
fn pending_pod_that_takes_the_capacity_of_a_restarting_pod_is_preempted() {
    let report = what_if("pending-pod-takes-freed-room", "add release.yaml -f cluster.yaml");
    assert_eq!(outcome(&report, "shop/report-5c7d9f6b4-bbbbb"), Some("preempted"), "{report}");
    assert_eq!(report["runs"], json!({"total": 8, "unsafe": 3, "dependsOn": "controller-delay"}));
    assert_eq!(report["workloads"][0]["certain"], false, "{report}");
}

#[test]
fn read_write_once_volume_stalls_a_rolling_update_but_not_a_recreation() {
    let release = |file| what_if("rollout-read-write-once-volume", &format!("add {file} -f cluster.yaml"));
    let report = release("release.yaml");
    assert_eq!(report["verdict"], "stalls", "{report}");
    assert!(report["rollouts"][0]["messages"].to_string().contains("ReadWriteOnce"), "{report}");
    assert_eq!(release("recreate.yaml")["verdict"], "brief-downtime");
}
