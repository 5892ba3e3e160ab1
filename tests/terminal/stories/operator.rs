//! The operator: "what is Pending, why, and what can I safely do?"

use std::path::Path;

use serde_json::{Value, json};

use super::Story;
use crate::support::process::Command;
use crate::support::pty::PtyCommand;

const CREATED: &str = "2026-11-29T17:00:00Z";
/// The newest time in the dump, 15 hours after [`CREATED`].
const DUMPED: &str = "2026-11-30T08:00:00Z";

fn node(n: usize) -> Value {
    let (name, has_gpu) = (format!("node-{n:03}"), n < 25);
    let pool = if has_gpu { "gpu" } else { ["general", "memory"][n % 2] };
    let taints = if has_gpu { json!([{"key": "gpu", "effect": "NoSchedule"}]) } else { json!([]) };
    let gpus = if has_gpu { "4" } else { "0" };
    json!({
        "apiVersion": "v1", "kind": "Node",
        "metadata": {"name": name, "uid": name, "creationTimestamp": CREATED, "labels": {"pool": pool}},
        "spec": {"taints": taints},
        "status": {
            "allocatable": {"cpu": "32", "memory": "128Gi", "pods": "110", "example.com/gpu": gpus},
            "conditions": [{"type": "Ready", "status": "True"}],
        },
    })
}

fn pod(namespace: &str, name: &str, created: &str, requests: &Value) -> Value {
    let resources = json!({"requests": requests, "limits": requests});
    json!({
        "apiVersion": "v1", "kind": "Pod",
        "metadata": {"namespace": namespace, "name": name, "uid": name, "creationTimestamp": created},
        "spec": {"containers": [{"name": "app", "image": "app", "resources": resources}]},
        "status": {"phase": "Pending", "conditions": [
            {"type": "PodScheduled", "status": "False", "reason": "Unschedulable", "lastTransitionTime": created},
        ]},
    })
}

/// Returns the Pending pods of a Deployment.
fn replicas(namespace: &str, name: &str, n: usize, requests: &Value) -> Vec<Value> {
    let set = format!("{name}-5d8f7c");
    let replica = |i| {
        let mut pod = pod(namespace, &format!("{set}-{i}"), CREATED, requests);
        pod["metadata"]["labels"] = json!({"app": name, "pod-template-hash": "5d8f7c"});
        pod["metadata"]["ownerReferences"] = json!([{"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": set, "uid": set, "controller": true}]);
        pod
    };
    (0..n).map(replica).collect()
}

/// Writes a dump of 500 nodes with a running pod each, and 13 Pending pods of three workloads.
fn write_dump(path: &Path) {
    let mut items: Vec<Value> = (0..500).map(node).collect();
    for n in 0..500 {
        let mut running = pod("system", &format!("agent-{n}"), DUMPED, &json!({"cpu": "1"}));
        running["spec"]["nodeName"] = json!(format!("node-{n:03}"));
        running["status"] = json!({"phase": "Running"});
        items.push(running);
    }
    items.extend(replicas("payments", "checkout", 6, &json!({"cpu": "40"})));
    items.extend(replicas("ml", "trainer", 4, &json!({"example.com/gpu": "1"})));
    for mut pod in replicas("search", "indexer", 3, &json!({"cpu": "1"})) {
        pod["spec"]["nodeSelector"] = json!({"pool": "memroy"});
        items.push(pod);
    }
    std::fs::write(path, json!({"apiVersion": "v1", "kind": "List", "items": items}).to_string()).unwrap();
}

/// Opens the dump at 80x24, and waits for the first screen.
fn open_dump(directory: &Path) -> Story {
    let path = directory.join("dump.json");
    write_dump(&path);
    let story = Story::start(PtyCommand::new(&["-f", &path.display().to_string()]).size(80, 24));
    story.sees(&["13 pods are Pending"]);
    story
}

/// Returns the console of a served sandbox with one node, and a live console that is connected to it.
fn open_live(directory: &Path, flags: &[&str]) -> (Story, Story) {
    let path = |name: &str| directory.join(name).display().to_string();
    std::fs::write(path("node.json"), node(100).to_string()).unwrap();
    let (cluster, kubeconfig) = (path("node.json"), path("kubeconfig"));
    let serve = ["sandbox", "-f", &cluster, "--serve-api", "--kubeconfig-out", &kubeconfig];
    let server = Story::start(PtyCommand::new(&[&serve[..], flags].concat()));
    let story = Story::start(PtyCommand::new(&["live", "--kubeconfig", &kubeconfig]).size(80, 24));
    story.sees(&["No pod is Pending."]);
    (server, story)
}

#[test]
fn every_cause_is_on_the_first_screen_and_its_evidence_is_three_keys_away() {
    let directory = tempfile::tempdir().unwrap();
    let mut story = open_dump(directory.path());
    story.sees(&["deploy/checkout", "6 of 6", "15h", "Insufficient cpu: requests 40"]);
    story.sees(&[
        "deploy/trainer",
        "4 of 4",
        "untolerated taint gpu",
        "deploy/indexer",
        "3 of 3",
        "pool=memroy",
    ]);
    story.press("j").press("\r").sees(&["ml/trainer-5d8f7c-0", "500 nodes", "475", "TaintToleration"]);
    assert_eq!(story.n_inputs, 2);
    story.terminal.escape();
    story.sees(&["13 pods are Pending"]);
    assert!(story.finish() <= 3);
}

#[test]
fn a_fix_is_two_keys_away_and_trying_it_updates_the_table() {
    let directory = tempfile::tempdir().unwrap();
    let mut story = open_dump(directory.path());
    story.press("G").press("f").sees(&["pool=memory", "kubectl patch deployment indexer"]);
    assert_eq!(story.n_inputs, 2);
    story.press("\r").sees(&["10 pods are Pending"]);
    assert_eq!(story.finish(), 3);
}

#[test]
fn one_key_runs_the_cycle_of_the_selected_pod_and_one_undoes_it() {
    let directory = tempfile::tempdir().unwrap();
    let mut story = open_dump(directory.path());
    // Ten pods are ahead of this one in activeQ.
    story.press("G").press("n").sees(&["cycle 1", "indexer-5d8f7c-0", "NodeAffinity"]);
    assert_eq!(story.n_inputs, 2);
    story.press("b").sees(&["cycle 0"]);
    story.press("1").sees(&["13 pods are Pending"]);
    assert_eq!(story.finish(), 4);
}

#[test]
fn the_table_of_a_live_cluster_follows_it_and_a_step_does_not_change_it() {
    let directory = tempfile::tempdir().unwrap();
    let (mut server, mut story) = open_live(directory.path(), &[]);
    server.enter(":create pod shop/huge cpu=40");
    story.sees(&["1 pod is Pending.", "pod/huge", "Insufficient cpu: requests 40"]);
    story.press("n").sees(&["forked", "shop/huge"]);
    story.press("1").sees(&["1 pod is Pending in this fork"]);
    story.enter(":create pod shop/local cpu=50").sees(&["2 pods are Pending in this fork"]);
    story.enter(":branch 0").sees(&["1 pod is Pending."]);

    server.sees(&["1 pod is Pending."]);
    server.press("\x04").sees(&["shop/huge?"]);
    server.press("y");
    story.sees(&["No pod is Pending."]);
    story.finish();
    server.finish();
}

#[test]
fn a_live_pod_that_fits_is_stepped_through_the_cycle_of_its_prediction() {
    let directory = tempfile::tempdir().unwrap();
    let (mut server, mut story) = open_live(directory.path(), &["--no-scheduler"]);
    server.enter(":create pod shop/first cpu=1").enter(":create pod shop/second cpu=1");
    story.sees(&["2 pods are Pending; 2 fit", "cycle 2"]);
    story.enter("/first").press("s").sees(&["cycle 1", "shop/first", "[Pop]"]);
    story.press("s").sees(&["shop/first", "[PreFilter]"]);
    story.finish();
    server.finish();
}

#[test]
fn the_log_of_a_served_sandbox_has_the_bindings_of_another_scheduler() {
    let directory = tempfile::tempdir().unwrap();
    let (mut server, _live) = open_live(directory.path(), &["--no-scheduler"]);
    let mut serve = Command::schedscope();
    serve.args(["serve", "--secure-port=0", "--kubeconfig"]).arg(directory.path().join("kubeconfig"));
    let _scheduler = serve.spawn().unwrap();

    server.enter(":create pod shop/web cpu=1");
    server.enter(":show log").sees(&["a client bound shop/web to node-100"]);
}
