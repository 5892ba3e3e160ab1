//! Tests `serve --observe` with the roles of `deploy/observer`, beside a real kube-scheduler.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::json;

use super::harness::{ControlPlane, Options, is_bound, kubectl};
use super::serve_process::ServeProcess;
use crate::support::process::{Command, program};
use crate::support::wait::{wait_for, wait_for_with};

const ADMIN: &str = "schedscope-test-admin";
const OBSERVER: &str = "system:serviceaccount:schedscope:schedscope-observe";

/// Applies the manifests, and starts an observer as their ServiceAccount.
fn deploy(cluster: &ControlPlane) -> ServeProcess {
    let cache = tempfile::tempdir().unwrap();
    let mut apply = Command::new(kubectl());
    apply.arg("--kubeconfig").arg(cluster.kubeconfig()).arg("--cache-dir").arg(cache.path());
    apply
        .args(["apply", "--server-side", "-k"])
        .arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("deploy/observer"));
    let output = apply.output().unwrap();
    assert!(output.status.success(), "{output:?}");
    let path = "/api/v1/namespaces/schedscope/serviceaccounts/schedscope-observe/token";
    let request = json!({"apiVersion": "authentication.k8s.io/v1", "kind": "TokenRequest", "spec": {}});
    let response = cluster.send("POST", path, "application/json", &request).unwrap();
    let kubeconfig = cluster.kubeconfig_named("observer", response["status"]["token"].as_str().unwrap());
    let observer = ServeProcess::spawn(program(), &["serve"], &kubeconfig, &["--observe"]);
    wait_for_with(
        "the observer is ready",
        || observer.status(cluster, "", "/readyz") == Some(200),
        || observer.log(),
    );
    observer
}

/// Returns the sum of the samples whose lines start with `prefix`.
fn sum(metrics: &str, prefix: &str) -> u64 {
    let samples = metrics.lines().filter(|line| line.starts_with(prefix));
    samples.map(|line| line.rsplit(' ').next().unwrap().parse::<u64>().unwrap()).sum()
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn deployed_observer_writes_nothing_serves_metrics_and_logs_downloads() {
    let tokens = "guest,guest,guest,\"\"\n";
    let cluster =
        ControlPlane::start(Options { has_scheduler: true, has_audit: true, tokens, ..Options::default() });
    let mut observer = deploy(&cluster);
    let class = json!({"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": {"name": "high"}, "value": 1000});
    cluster.create("priorityclasses", class);
    (0..2).for_each(|i| cluster.create_node(&format!("n{i}"), "z0"));
    (0..8).for_each(|i| cluster.create_pod(&format!("low-{i}"), "default-scheduler", "1"));
    wait_for("the nodes are full", || (0..8).all(|i| is_bound(&cluster, &format!("low-{i}"))));
    cluster.create_pod_with("high", "default-scheduler", "2", json!({"priorityClassName": "high"}));
    wait_for("the preemptor is bound", || is_bound(&cluster, "high"));
    cluster.create_pod("huge", "default-scheduler", "64");

    let scrape = || observer.get(&cluster, ADMIN, "/metrics").unwrap().1;
    let is_current = || {
        let metrics = scrape();
        sum(&metrics, r#"schedscope_pending_pods{cause="too-large",namespace="default"}"#) == 1
            // The cluster has no kubelets, so the seven bound pods stay Pending.
            && sum(&metrics, r#"schedscope_pending_pods{cause="not-started",namespace="default"}"#) == 7
            && sum(&metrics, "schedscope_pending_pods{") == 8
            // Nine bindings, and a rejection each for the preemptor and the huge pod.
            && sum(&metrics, "schedscope_decisions_total") >= 11
    };
    wait_for_with("the metrics are current", is_current, scrape);
    let metrics = scrape();
    assert_eq!(sum(&metrics, "schedscope_view_"), 0, "{metrics}");

    assert_eq!(observer.status(&cluster, "guest", "/debug/recording"), Some(403));
    let mut save = Command::schedscope();
    save.args([
        "recording",
        "save",
        "--since",
        "1h",
        "-o",
        "-",
        "--insecure-skip-tls-verify",
        "--kubeconfig",
    ]);
    save.arg(cluster.kubeconfig()).arg(format!("--server=https://127.0.0.1:{}", observer.port));
    let saved = save.output().unwrap();
    assert!(saved.status.success(), "{}", String::from_utf8_lossy(&saved.stderr));
    let has_line =
        |parts: &[&str]| observer.log().lines().any(|line| parts.iter().all(|it| line.contains(it)));
    let is_logged = || {
        has_line(&["Refused a recording", "guest", "address=\"127.0.0.1:"])
            && has_line(&[
                "Sent a recording",
                "admin",
                "address=\"127.0.0.1:",
                "since=\"1h0m0s\"",
                "complete",
            ])
    };
    wait_for_with("both requests are logged", is_logged, || observer.log());
    assert_eq!(observer.end(), Some(0), "{}", observer.log());

    // The audit log also has the requests that RBAC denies.
    let requests: Vec<_> =
        cluster.audit().into_iter().filter(|line| line["user"]["username"] == OBSERVER).collect();
    assert!(requests.iter().any(|line| line["verb"] == "watch"));
    let writes =
        requests.iter().filter(|line| !["get", "list", "watch"].contains(&line["verb"].as_str().unwrap()));
    let written: BTreeSet<&str> =
        writes.map(|line| line["objectRef"]["resource"].as_str().unwrap()).collect();
    assert_eq!(written, BTreeSet::from(["subjectaccessreviews", "tokenreviews"]));
}
