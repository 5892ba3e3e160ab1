//! Tests `whatif` and `compare` on a snapshot of a live cluster. Neither writes to the cluster.

use std::collections::BTreeSet;
use std::process::Output;

use serde_json::{Value, json};

use super::harness::{ControlPlane, Options};
use crate::support::process::Command;

const TOKENS: &str = "asks,asker,asker,\"system:masters\"\n";

const PACKING: &str = "apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
profiles:
- schedulerName: default-scheduler
  pluginConfig:
  - name: NodeResourcesFit
    args:
      scoringStrategy: {type: MostAllocated, resources: [{name: cpu, weight: 1}]}
";

fn run_json(cluster: &ControlPlane, args: &[&str]) -> (Output, Value) {
    let output = Command::schedscope()
        .args(args)
        .args(["--live", "-o", "json", "--kubeconfig"])
        .arg(cluster.kubeconfig_of("asks"))
        .output()
        .unwrap();
    let report = serde_json::from_slice(&output.stdout).unwrap_or_default();
    (output, report)
}

/// Creates a pod that is owned by a ReplicaSet and bound to `node`.
fn create_owned(cluster: &ControlPlane, name: &str, node: &str) {
    cluster.create(
        "pods",
        json!({
            "apiVersion": "v1", "kind": "Pod",
            "metadata": {
                "name": name, "namespace": "default", "labels": {"app": "web"},
                "ownerReferences": [{
                    "apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web-1", "uid": "u", "controller": true,
                }],
            },
            "spec": {
                "nodeName": node,
                "containers": [{"name": "c", "image": "x", "resources": {"requests": {"cpu": "1"}}}],
            },
        }),
    );
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn analyses_identify_themselves_and_read_a_live_cluster_without_writing() {
    let cluster = ControlPlane::start(Options { has_audit: true, tokens: TOKENS, ..Options::default() });
    cluster.create_node("a", "z1");
    cluster.create_node("b", "z2");
    for name in ["web-1-x", "web-1-y"] {
        create_owned(&cluster, name, "a");
    }
    cluster.create_pod("waits-1", "default-scheduler", "1");
    let (output, report) = run_json(&cluster, &["whatif", "drain", "a"]);
    assert_eq!(output.status.code(), Some(0), "{output:?}");
    assert_eq!(report["schema"], "schedscope.dev/whatif/v3");
    let moved: Vec<&Value> = report["pods"].as_array().unwrap().iter().map(|it| &it["to"]).collect();
    assert!(moved.len() == 2 && moved.iter().all(|node| *node == "b"), "{report}");
    assert_eq!((&report["after"]["placed"], &report["after"]["pending"]), (&json!(3), &json!(0)));
    // No controller is running, so the PodDisruptionBudget has no status.
    cluster.create(
        "poddisruptionbudgets",
        json!({
            "apiVersion": "policy/v1", "kind": "PodDisruptionBudget",
            "metadata": {"name": "web", "namespace": "default"},
            "spec": {"maxUnavailable": 0, "selector": {"matchLabels": {"app": "web"}}},
        }),
    );
    let (output, report) = run_json(&cluster, &["whatif", "drain", "a"]);
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    assert_eq!(
        report["drain"]["blocked"][0]["pods"],
        json!(["default/web-1-x", "default/web-1-y"]),
        "{report}"
    );
    let packing = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(packing.path(), PACKING).unwrap();
    let configs = format!("default,{}", packing.path().display());
    let (output, report) = run_json(&cluster, &["compare", "--configs", &configs, "--reschedule"]);
    assert_eq!(output.status.code(), Some(0), "{output:?}");
    let placed: Vec<&Value> =
        report["configurations"].as_array().unwrap().iter().map(|it| &it["placed"]).collect();
    assert_eq!(placed, [&json!(3), &json!(3)], "{report}");
    let empty = |at: usize| report["configurations"][at]["emptyNodes"].as_u64().unwrap();
    assert!(empty(1) >= empty(0), "{report}");
    let is_write = |line: &Value| !["get", "list", "watch"].contains(&line["verb"].as_str().unwrap());
    for question in
        [&["pending"][..], &["explain", "web-1-x"], &["fix", "web-1-x"], &["capacity", "web-1-x"], &["audit"]]
    {
        let (output, _) = run_json(&cluster, question);
        assert_ne!(output.status.code(), Some(2), "{output:?}");
    }

    let audit = cluster.audit();
    let own = audit.iter().filter(|line| line["user"]["username"] == "asker");
    let agents: BTreeSet<_> = own.clone().map(|line| line["userAgent"].as_str()).collect();
    assert_eq!(agents, [Some(concat!("schedscope/", env!("CARGO_PKG_VERSION")))].into());
    assert_eq!(own.filter(|line| is_write(line)).count(), 0);
    assert_eq!(cluster.pods().len(), 3);
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn whatif_in_a_live_console_reads_leases_and_webhooks() {
    let cluster = ControlPlane::start(Options::default());
    for (node, pod) in [("a", "web-1-x"), ("b", "web-1-y")] {
        cluster.create_node(node, "z1");
        create_owned(&cluster, pod, node);
    }
    let assert_answer = |commands: &str, expected: &str| {
        let output = Command::schedscope()
            .args(["live", "--plain", "--paused", "--kubeconfig"])
            .arg(cluster.kubeconfig())
            .input(commands)
            .output()
            .unwrap();
        let text = String::from_utf8(output.stdout).unwrap();
        assert!(text.contains(expected), "{text}");
    };
    assert_answer(
        "whatif drain a\n",
        "\nSAFE: rs/web-1 in default has no ready pod before the change. 1 pod is rescheduled",
    );
    cluster.create(
        "leases",
        json!({
            "apiVersion": "coordination.k8s.io/v1", "kind": "Lease",
            "metadata": {"name": "kube-scheduler", "namespace": "kube-system"},
            "spec": {"holderIdentity": "x", "leaseDurationSeconds": 15, "renewTime": "2025-01-01T00:00:00.000000Z"},
        }),
    );
    assert_answer("whatif drain a\n", "UNSAFE: kube-scheduler");
    cluster.create(
        "validatingwebhookconfigurations",
        json!({
            "apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration",
            "metadata": {"name": "policy"},
            "webhooks": [{
                "name": "pods.example.com", "admissionReviewVersions": ["v1"], "sideEffects": "None",
                "clientConfig": {"service": {"namespace": "default", "name": "absent"}},
                "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}],
            }],
        }),
    );
    assert_answer("whatif drain a\n", "pods.example.com");
    assert_answer("fork\nwhatif drain a\n", "UNSAFE: kube-scheduler is down. webhook pods.example.com");
}
