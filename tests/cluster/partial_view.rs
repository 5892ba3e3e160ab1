//! Tests `live` for users who may not read the whole cluster.

use serde_json::{Value, json};

use super::harness::{ControlPlane, Options};
use crate::support::process::Command;
use crate::support::wait::wait_for;

const RBAC: &str = "rbac.authorization.k8s.io";

/// Grants `user` read access to core resources, in a namespace or cluster-wide.
pub fn grant(cluster: &ControlPlane, user: &str, resource: &str, namespace: Option<&str>) {
    let (version, name) = (format!("{RBAC}/v1"), format!("{user}-{resource}"));
    let rule = json!({"apiGroups": [""], "resources": [resource], "verbs": ["get", "list", "watch"]});
    let role =
        json!({"apiVersion": version, "kind": "ClusterRole", "metadata": {"name": name}, "rules": [rule]});
    cluster.create("clusterroles", role);
    let kind = if namespace.is_some() { "RoleBinding" } else { "ClusterRoleBinding" };
    let binding = json!({
        "apiVersion": version, "kind": kind, "metadata": {"name": name, "namespace": namespace},
        "roleRef": {"apiGroup": RBAC, "kind": "ClusterRole", "name": name},
        "subjects": [{"kind": "User", "name": user}],
    });
    cluster.create(&format!("{}s", kind.to_lowercase()), binding);
    let review = json!({
        "apiVersion": "authorization.k8s.io/v1", "kind": "SubjectAccessReview",
        "spec": {"user": user, "resourceAttributes": {"verb": "watch", "resource": resource, "namespace": namespace}},
    });
    wait_for("the role takes effect", || {
        let path = "/apis/authorization.k8s.io/v1/subjectaccessreviews";
        cluster.send("POST", path, "application/json", &review).unwrap()["status"]["allowed"]
            == Value::Bool(true)
    });
}

/// Starts a cluster with a node of 4 CPUs and a pod `big` that kube-scheduler has rejected.
fn cluster() -> ControlPlane {
    let options = Options { has_scheduler: true, tokens: "dev,dev,dev,\"\"\n", ..Options::default() };
    let cluster = ControlPlane::start(options);
    cluster.create_node("n0", "z0");
    cluster.create_pod("big", "default-scheduler", "8");
    wait_for("the pod is rejected", || cluster.pod("big").unwrap().to_string().contains("Insufficient cpu"));
    grant(&cluster, "dev", "pods", Some("default"));
    cluster
}

/// Runs a paused session in plain mode as `dev`, checks its exit code, and returns its output.
fn plain(cluster: &ControlPlane, flags: &[&str], commands: &str, code: i32) -> String {
    let output = Command::schedscope()
        .args(["live", "--plain", "--paused", "--kubeconfig"])
        .arg(cluster.kubeconfig_of("dev"))
        .args(flags)
        .input(commands)
        .output()
        .unwrap();
    assert_eq!(output.status.code(), Some(code), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

#[track_caller]
fn assert_contains(output: &str, parts: &[&str]) {
    for part in parts {
        assert!(output.contains(part), "{part:?} is missing:\n{output}");
    }
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn forbidden_pods_and_nodes_are_reported_instead_of_counted_as_zero() {
    let cluster = cluster();
    let output = plain(&cluster, &["-n", "other"], "", 0);
    assert_contains(&output, &["Warning: forbidden: pods, nodes +", "? in activeQ", "? nodes."]);

    let output = plain(&cluster, &[], "cycle\nselect pod default/big\n", 2);
    assert_contains(
        &output,
        &[
            "Warning: partial view: namespace default only; forbidden: nodes, ",
            "1 in activeQ",
            "? nodes.",
            "pods cannot be evaluated without nodes",
            "not compared): 0/1 nodes are available: 1 Insufficient cpu.",
            "Not evaluated. The nodes are unknown: reading them is forbidden.",
        ],
    );
    assert!(!output.contains("no nodes available"), "{output}");
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn pods_of_one_namespace_are_evaluated_on_the_nodes_and_arming_is_refused() {
    let cluster = cluster();
    grant(&cluster, "dev", "nodes", None);
    let output = plain(&cluster, &["-n", "default"], "cycle\nexplain default/big\narm anyway\n", 2);
    assert_contains(
        &output,
        &[
            "Warning: partial view: namespace default only; forbidden: ",
            "0 predicted, 1 in activeQ, 0 in backoffQ, 0 unschedulable, 0 waiting, 1 node.",
            "Insufficient cpu: requests 8, node n0 has 4.",
            "The cluster's scheduler agrees",
            "cannot arm on a partial view: pods are visible only in namespace default",
        ],
    );
    assert!(!output.contains("disagrees"), "{output}");

    cluster.create_pod_with("small", "default-scheduler", "1", json!({"nodeName": "n0"}));
    let output = plain(&cluster, &["-n", "default"], "capacity default/small\nfork\nwhatif cordon n0\n", 0);
    assert_contains(&output, &["Pods were listed in namespace default only", "what if: cordon n0"]);
}
