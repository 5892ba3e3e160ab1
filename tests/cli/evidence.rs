//! A report says no less than `kubectl describe`, and each figure belongs to the object that it names.

use serde_json::{Value, json};

use super::limits::dump;
use super::remedies::{edited, run};

#[track_caller]
fn assert_prints(command: &str, cluster: &str, expected: &str) {
    let done = run(command, cluster);
    assert!(done.stdout.contains(expected), "{command}: {}{}", done.stdout, done.stderr);
}

fn cluster(objects: impl IntoIterator<Item = Value>) -> String {
    objects.into_iter().map(|it| format!("---\n{it}\n")).collect()
}

fn node(name: &str, cpu: u8) -> Value {
    let ready = json!({"type": "Ready", "status": "True", "lastHeartbeatTime": "2026-03-01T12:00:00Z"});
    json!({"apiVersion": "v1", "kind": "Node",
        "metadata": {"name": name, "uid": name, "labels": {"kubernetes.io/hostname": name}},
        "status": {"allocatable": {"cpu": cpu, "memory": "8Gi", "pods": 20}, "conditions": [ready]}})
}

/// Returns a ready pod of the controller `owner`, which is spelled `Kind/name`.
fn pod(namespace: &str, name: &str, owner: &str, node: &str, cpu: u8) -> Value {
    let (kind, owner) = owner.split_once('/').unwrap();
    let reference =
        json!({"apiVersion": "apps/v1", "kind": kind, "name": owner, "uid": owner, "controller": true});
    json!({"apiVersion": "v1", "kind": "Pod",
        "metadata": {"namespace": namespace, "name": name, "uid": name, "labels": {"app": owner},
            "creationTimestamp": "2026-03-01T10:00:00Z", "ownerReferences": [reference]},
        "spec": {"nodeName": node, "containers": [{"name": "c", "image": "c", "resources": {"requests": {"cpu": cpu}}}]},
        "status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}})
}

#[test]
fn an_unready_pod_has_its_last_termination_or_the_reason_of_its_condition() {
    let cluster = dump("running-but-not-ready");

    assert_prints(
        "explain deploy/oom",
        &cluster,
        "app is not running (last termination: OOMKilled, exit code 137)",
    );
    assert_prints("explain deploy/exit0", &cluster, "(last termination: Completed, exit code 0)");
    assert_prints(
        "explain deploy/gate",
        &cluster,
        "(ReadinessGatesNotReady): corresponding condition of pod",
    );
    assert_prints("fix deploy/oom", &cluster, "kubectl logs oom-569cf8845b-jn6cx");
}

#[test]
fn a_running_container_is_named_with_the_probe_that_it_has_not_passed() {
    for (has_started, probe) in [(false, "startup"), (true, "readiness")] {
        let cluster = edited(&dump("running-but-not-ready"), "Pod", |pod| {
            pod["status"]["containerStatuses"] =
                json!([{"name": "app", "ready": false, "started": has_started, "state": {"running": {}}}]);
        });
        assert_prints(
            "explain deploy/oom",
            &cluster,
            &format!("container app has not passed its {probe} probe."),
        );
    }
}

#[test]
fn an_init_container_has_the_reason_of_its_last_termination() {
    let mut pod = pod("default", "web-1", "ReplicaSet/web", "one", 1);
    pod["spec"]["initContainers"] = json!([{"name": "load", "image": "c"}]);
    pod["status"] = json!({"phase": "Pending", "initContainerStatuses": [{"name": "load", "ready": false,
        "state": {"waiting": {"reason": "CrashLoopBackOff"}},
        "lastState": {"terminated": {"reason": "OOMKilled", "exitCode": 137}}}]});

    assert_prints("pending", &cluster([node("one", 4), pod]), "exit code 137 (OOMKilled, CrashLoopBackOff)");
}

#[test]
fn the_longest_downtime_belongs_to_a_workload_that_the_verdict_names() {
    let quick =
        (1..=5).map(|n| pod("default", &format!("app{n}-1"), &format!("ReplicaSet/app{n}"), "one", 0));
    let mut slow = pod("default", "zoo-0", "StatefulSet/zoo", "one", 0);
    slow["spec"]["terminationGracePeriodSeconds"] = json!(45);

    let done = run("whatif drain one", &cluster(quick.chain([slow, node("one", 4), node("two", 4)])));
    assert!(done.stdout.lines().next().unwrap().contains(": sts/zoo in default, "), "{}", done.stdout);
}

#[test]
fn an_audit_of_one_namespace_has_the_problems_of_every_run() {
    // Node two has room for one more pod, and either workload can get it.
    let replicas = |name: &'static str| {
        let owner = format!("ReplicaSet/{name}");
        ["one", "two"].map(|node| pod(name, &format!("{name}-{node}"), &owner, node, 1))
    };
    let cluster =
        cluster([node("one", 3), node("two", 3)].into_iter().chain(replicas("a")).chain(replicas("b")));

    for namespace in ["a", "b"] {
        let done = run(&format!("audit -n {namespace}"), &cluster);
        assert_eq!(done.code, 1, "{namespace}: {}", done.stdout);
    }
}

#[test]
fn an_audit_without_nodes_says_how_to_add_them() {
    let done = run("audit", &cluster([pod("default", "web-1", "ReplicaSet/web", "one", 1)]));

    assert!(done.stdout.contains("add the output of: kubectl get nodes -o yaml"), "{}", done.stdout);
    assert!(!done.stdout.contains("0 of 0") && !done.stdout.contains("zone"), "{}", done.stdout);
}

#[test]
fn the_spare_replica_of_a_network_operator_does_not_lead_the_pending_pods() {
    let mut spare = pod("kube-system", "cilium-operator-2", "ReplicaSet/cilium-operator", "", 9);
    spare["status"] = json!({"phase": "Pending"});
    let mut dns = pod("kube-system", "coredns-1", "ReplicaSet/coredns", "one", 0);
    dns["status"] = json!({"phase": "Pending",
        "containerStatuses": [{"name": "c", "ready": false, "state": {"waiting": {"reason": "ContainerCreating"}}}]});
    let event = json!({"apiVersion": "v1", "kind": "Event", "metadata": {"namespace": "kube-system", "name": "e"},
        "involvedObject": {"apiVersion": "v1", "kind": "Pod", "namespace": "kube-system", "name": "coredns-1"},
        "type": "Warning", "reason": "FailedCreatePodSandBox", "lastTimestamp": "2026-03-01T11:59:00Z",
        "message": "Failed to create pod sandbox: failed to setup network for sandbox \"1\": plugin type=\"cilium-cni\" failed (add): unable to connect to Cilium daemon"});
    let operator = pod("kube-system", "cilium-operator-1", "ReplicaSet/cilium-operator", "one", 1);

    let done = run("pending", &cluster([node("one", 4), operator, spare, dns, event]));
    assert!(done.stdout.lines().nth(1).unwrap().contains("coredns"), "{}", done.stdout);
}

#[test]
fn a_run_that_binds_a_held_pod_is_inconclusive() {
    let mut held = pod("default", "web-2", "ReplicaSet/web", "", 1);
    held["status"] = json!({"phase": "Pending", "conditions": [
        {"type": "PodScheduled", "status": "False", "reason": "HeldByOperator", "message": "held by ann"}]});

    let done =
        run("run", &cluster([node("one", 4), pod("default", "web-1", "ReplicaSet/web", "one", 1), held]));
    assert_eq!(done.code, 3, "{}", done.stdout);
    assert!(done.stderr.contains("held by ann"), "{}", done.stderr);
}

#[test]
fn a_wait_for_a_terminating_pod_needs_no_fix() {
    let mut old = pod("default", "web-1", "ReplicaSet/web", "one", 3);
    old["metadata"]["deletionTimestamp"] = json!("2026-03-01T12:00:20Z");
    let mut new = pod("default", "web-2", "ReplicaSet/web", "", 3);
    new["status"] = json!({"phase": "Pending"});

    let done = run("fix web-2", &cluster([node("one", 4), old, new]));
    assert!(done.stdout.contains("to terminate") && done.code == 0, "{}", done.stdout);
}
