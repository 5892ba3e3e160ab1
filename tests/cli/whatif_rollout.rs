//! Tests `whatif add` for releases and for new nodes.

use serde_json::{Value, json};

use super::TestDir;

const CLUSTER: &str = "
{apiVersion: v1, kind: Node, metadata: {name: n1}, status: {allocatable: {cpu: '4', pods: '10'}}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: web, namespace: shop}, spec: {replicas: 2, selector:
  {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, image: 'web:1',
  resources: {requests: {cpu: '2'}}}]}}}}
";

/// Returns a new version of the Deployment, without a namespace or replicas.
fn release(spec: &str) -> String {
    format!(
        "---\n{{apiVersion: apps/v1, kind: Deployment, metadata: {{name: web}}, spec: {{{spec} selector: {{matchLabels: \
         {{app: web}}}}, template: {{metadata: {{labels: {{app: web}}}}, spec: {{containers: [{{name: c, image: 'web:2', \
         resources: {{requests: {{cpu: '2'}}}}}}]}}}}}}}}\n"
    )
}

fn add(manifest: &str, format: &str) -> (i32, String) {
    let args = ["whatif", "add", "-", "-f", "cluster.yaml", "--run", "-n", "shop", "-o", format];
    let output = TestDir::with(&[("cluster.yaml", CLUSTER)]).run_with(&args, manifest);
    (output.code, output.stdout)
}

#[test]
fn release_without_room_for_its_surge_pod_stalls() {
    let (code, out) = add(&release(""), "text");
    assert_eq!(code, 1, "{out}");
    assert!(out.starts_with("STALLS: deploy/web stops at 0 of 2 pods updated and available.\n"), "{out}");
    for part in [
        "shop       deploy/web  stalled        2        1          2    2        0\n",
        "  1 pod stays Pending. The rollout of deploy/web is blocked by its old revision: ",
        "  The Deployment reports ProgressDeadlineExceeded after 600s without progress.\n",
        "  To find fixes for a release, run: schedscope fix WORKLOAD --apply FILE\n",
    ] {
        assert!(out.contains(part), "{part} is not in {out}");
    }
    let report: Value = serde_json::from_str(&add(&release(""), "json").1).unwrap();
    let rollout = &report["rollouts"][0];
    assert_eq!([&rollout["state"], &rollout["reason"]], ["stalled", "pending"]);
    let replicas =
        json!({"desired": 2, "updated": 1, "available": 2, "updatedAvailable": 0, "old": 2, "deleted": 0});
    assert_eq!(rollout["replicas"], replicas);
}

#[test]
fn release_that_stalls_gets_fixes() {
    let dir = TestDir::with(&[("cluster.yaml", CLUSTER), ("release.yaml", &release(""))]);
    let report = dir.json_of(&[
        "fix",
        "deploy/web",
        "--apply",
        "release.yaml",
        "-f",
        "cluster.yaml",
        "--run",
        "-n",
        "shop",
    ]);
    assert_eq!(report["cause"]["code"], "old-revision", "{report}");
    assert_eq!(report["fixes"][0]["changes"][0]["kind"], "no-surge", "{report}");
}

#[test]
fn release_without_surge_rolls_out() {
    let (code, out) = add(&release("strategy: {rollingUpdate: {maxSurge: 0, maxUnavailable: 1}},"), "text");
    assert_eq!((code, out.lines().next()), (0, Some("ROLLS OUT: deploy/web finishes.")), "{out}");
}

#[test]
fn release_that_is_invalid_or_not_simulated_is_neither_a_success_nor_a_stall() {
    assert_eq!(add(&release("").replace("app: web", "app: shop"), "text").0, 2);
    assert_eq!(add("", "text").0, 2);
    assert_eq!(add(&release("").replace("containers:", "schedulerName: other, containers:"), "text").0, 3);
}

#[test]
fn new_node_does_not_help_a_pod_that_fits_only_without_the_daemon_set_pod() {
    let cluster = include_str!("../data/advice/new-node-without-daemonsets/cluster.yaml");
    let output = TestDir::with(&[("c.yaml", cluster)])
        .run(&["whatif", "add", "1", "like", "n1", "-f", "c.yaml", "-v"]);
    let out = output.stdout;
    assert!(output.code == 1 && out.contains("0/2 nodes are available: 2 Insufficient cpu."), "{out}");
}
