//! Tests that a verdict is unknown if the input has evidence against what it assumes, and that partial input gets a
//! partial answer.

use serde_json::{Value, json};

use super::{RunOutput, TestDir};

const RESTRICTED: &str = include_str!("../data/verdicts/pod-security-rejects-new-pods/cluster.yaml");
const RELEASE: &str = include_str!("../data/verdicts/pod-security-rejects-new-pods/release.yaml");
const SWITCHOVER: &str = include_str!("../data/verdicts/drain-operator-switchover/cluster.yaml");
const NOW: &str = "2026-03-01T12:00:00Z";
const HOUR_AGO: &str = "2026-03-01T11:00:00Z";

/// Runs a command on a file in `tests/data/verdicts`.
fn run(command: &str, file: &str) -> RunOutput {
    let path = format!("{}/tests/data/verdicts/{file}", env!("CARGO_MANIFEST_DIR"));
    TestDir::new().run(&command.split(' ').chain(["-f", path.as_str()]).collect::<Vec<_>>())
}

fn what_if(change: &str, cluster: &str) -> (i32, Value) {
    let dir = TestDir::with(&[("cluster.yaml", cluster), ("release.yaml", RELEASE)]);
    let command = format!("whatif {change} -f cluster.yaml -o json");
    let done = dir.run(&command.split(' ').collect::<Vec<_>>());
    (done.code, serde_json::from_str(&done.stdout).unwrap_or_else(|_| panic!("{done:?}")))
}

#[track_caller]
fn assert_unknown(change: &str, cluster: &str, evidence: &str) {
    let (code, report) = what_if(change, cluster);
    assert_eq!((code, &report["verdict"]), (3, &json!("unknown")), "{report}");
    assert!(report["warnings"][0]["message"].as_str().unwrap().contains(evidence), "{report}");
}

fn unrestricted() -> String {
    RESTRICTED.replace("enforce: restricted", "enforce: privileged")
}

#[test]
fn assumptions_without_evidence_are_listed_and_are_no_warnings() {
    let (code, report) = what_if("drain n1", &unrestricted());
    assert_eq!((code, &report["verdict"]), (0, &json!("safe")), "{report}");
    let scheduler = json!({"code": "scheduler-runs", "object": "default-scheduler"});
    assert!(report["assumptions"].as_array().unwrap().contains(&scheduler), "{report}");
    assert!(report["warnings"].as_array().unwrap().iter().all(|it| it["severity"] == "note"), "{report}");
}

#[test]
fn pod_security_rejects_only_the_pods_that_violate_its_level() {
    for change in ["drain n1", "add release.yaml"] {
        let (code, report) = what_if(change, RESTRICTED);
        assert!(code == 1 && report["rejected"][0].to_string().contains("violates PodSecurity"), "{report}");
        assert_eq!(what_if(change, &RESTRICTED.replace("enforce: restricted", "enforce: baseline")).0, 0);
    }
}

#[test]
fn new_pods_get_the_security_context_that_admission_gave_the_old_ones() {
    let mutate = |text: &str| {
        let mut object: Value = serde_saphyr::from_str(text).unwrap();
        if object["kind"] == "Pod" {
            object["spec"]["securityContext"] =
                json!({"runAsNonRoot": true, "seccompProfile": {"type": "RuntimeDefault"}});
            object["spec"]["containers"][0]["securityContext"] =
                json!({"allowPrivilegeEscalation": false, "capabilities": {"drop": ["ALL"]}});
        }
        format!("---\n{object}\n")
    };
    let (code, report) =
        what_if("add release.yaml", &RESTRICTED.split("\n---\n").map(mutate).collect::<String>());
    assert_eq!(code, 0, "{report}");
}

#[test]
fn budget_over_the_pod_of_an_operator_is_no_certain_block() {
    let cluster = include_str!("../data/verdicts/drain-budget-of-operator-pod/cluster.yaml");
    assert_unknown("drain n1", cluster, "owns PodDisruptionBudget storage/engine-n1 or its pods");
}

#[test]
fn cluster_info_dump_has_all_pods_only_with_all_namespaces() {
    let dump = include_str!("../data/verdicts/drain-default-cluster-info-dump/dump.txt");
    assert_unknown("drain n2", dump, "it has only those of the namespace kube-system");
    let empty = format!("{:#}\n", json!({"kind": "PodList", "apiVersion": "v1", "items": []}));
    assert_eq!(what_if("drain n2", &format!("{dump}{empty}{empty}")).0, 0);
}

#[test]
fn gate_that_is_not_simulated_matters_only_for_the_pods_that_use_its_feature() {
    let cluster = include_str!("../data/input/pod-group-v1beta1/cluster.yaml");
    let dir = TestDir::with(&[("c.yaml", &format!("{cluster}\n---\n{}", pod(NOW, "Pending")))]);
    for gates in ["--feature-gates=GenericWorkload=true", "--feature-gates="] {
        let member = dir.run(&["explain", "default/w0", "-f", "c.yaml", gates]);
        assert!(member.code == 3 && member.stdout.contains("pod groups not simulated"), "{member:?}");
        assert_eq!(dir.run(&["explain", "shop/other", "-f", "c.yaml", gates]).code, 0);
    }
}

#[test]
fn object_that_a_cluster_serves_in_an_unknown_version_matters_only_for_its_pods() {
    let claim = json!({
        "apiVersion": "resource.k8s.io/v9", "kind": "ResourceClaim", "metadata": {"name": "gpu", "namespace": "shop", "uid": "g"},
    });
    let cluster = later_with(&[claim]);
    assert_safe(&cluster);
    assert_new_pod_is_unknown(&cluster, "resourceClaims: [{name: a, resourceClaimName: gpu}]", "was skipped");
}

/// Returns a healthy cluster with more objects, four hours after its own were created.
fn later_with(objects: &[Value]) -> String {
    let lease = json!({
        "apiVersion": "coordination.k8s.io/v1", "kind": "Lease",
        "metadata": {"name": "n1", "namespace": "kube-node-lease"}, "spec": {"renewTime": NOW},
    });
    let documents: Vec<String> = objects.iter().chain([&lease]).map(Value::to_string).collect();
    unrestricted() + "\n---\n" + &documents.join("\n---\n")
}

fn pod(created: &str, phase: &str) -> Value {
    json!({
        "apiVersion": "v1", "kind": "Pod",
        "metadata": {"name": "other", "namespace": "shop", "uid": "other", "creationTimestamp": created},
        "spec": {"containers": [{"name": "main", "image": "app"}]}, "status": {"phase": phase},
    })
}

#[track_caller]
fn assert_safe(cluster: &str) {
    let (code, report) = what_if("drain n1", cluster);
    assert_eq!((code, &report["verdict"]), (0, &json!("safe")), "{report}");
}

#[test]
fn lagging_generation_makes_a_drain_unknown_only_if_controllers_are_silent() {
    let template = json!({"metadata": {"labels": {"app": "late"}}, "spec": pod(NOW, "Pending")["spec"]});
    let lagging = json!({
        "apiVersion": "apps/v1", "kind": "Deployment",
        "metadata": {"name": "late", "namespace": "shop", "uid": "late", "generation": 3},
        "spec": {"replicas": 0, "selector": {"matchLabels": {"app": "late"}}, "template": template},
        "status": {"observedGeneration": 2},
    });
    let silent = later_with(std::slice::from_ref(&lagging));
    assert_unknown("drain n1", &silent, "Deployment shop/late is older than its spec");

    let mut recent = pod(NOW, "Running");
    recent["spec"]["nodeName"] = json!("n3");
    recent["metadata"]["ownerReferences"] =
        json!([{"apiVersion": "batch/v1", "kind": "Job", "name": "job", "uid": "job", "controller": true}]);
    assert_safe(&later_with(&[lagging, recent]));
}

#[test]
fn pod_without_an_attempt_makes_a_drain_unknown_once_it_is_old() {
    let old = later_with(&[pod(HOUR_AGO, "Pending")]);
    assert_unknown("drain n1", &old, "pod shop/other fits and has had no scheduling attempt");
    assert_safe(&later_with(&[pod(NOW, "Pending")]));
}

#[test]
fn failed_create_makes_a_drain_unknown_unless_a_pod_was_created_since() {
    let event = |at: &str| {
        json!({
            "apiVersion": "v1", "kind": "Event", "metadata": {"name": "e", "namespace": "shop"},
            "involvedObject": {"kind": "ReplicaSet", "namespace": "shop", "name": "api-6d5f8c7b9"},
            "type": "Warning", "reason": "FailedCreate", "message": "failed calling webhook", "lastTimestamp": at,
        })
    };
    assert_unknown("drain n1", &later_with(&[event(NOW)]), "shop/api-6d5f8c7b9 has a FailedCreate Event");
    assert_safe(&later_with(&[event("2026-03-01T07:00:00Z")]));
}

/// Checks that it is unknown whether a new pod with these fields in its spec can run.
#[track_caller]
fn assert_new_pod_is_unknown(cluster: &str, spec: &str, evidence: &str) {
    let pod = format!(
        "apiVersion: v1\nkind: Pod\nmetadata: {{name: new, namespace: shop}}\n\
         spec: {{containers: [{{name: main, image: app}}], {spec}}}\n"
    );
    let dir = TestDir::with(&[("cluster.yaml", cluster), ("pod.yaml", pod.as_str())]);
    let done = dir.run(&["whatif", "add", "pod.yaml", "-f", "cluster.yaml"]);
    assert!(done.code == 3 && done.stderr.contains(evidence), "{done:?}");
}

#[test]
fn pod_on_a_node_that_is_not_ready_is_unknown() {
    let node = json!({
        "apiVersion": "v1", "kind": "Node", "metadata": {"name": "n4", "uid": "n4", "labels": {"pool": "edge"}},
        "status": {"allocatable": {"cpu": "4", "pods": "110"}, "conditions": [{"type": "Ready", "status": "False"}]},
    });
    let spec = "nodeSelector: {pool: edge}, tolerations: [{operator: Exists}]";
    assert_new_pod_is_unknown(&later_with(&[node]), spec, "node n4 is not ready");
}

#[test]
fn pod_with_a_volume_of_an_unregistered_driver_is_unknown() {
    let cluster = later_with(&[
        json!({
            "apiVersion": "storage.k8s.io/v1", "kind": "CSINode", "metadata": {"name": "n1"},
            "spec": {"drivers": [{"name": "files.example.com", "nodeID": "n1"}]},
        }),
        json!({
            "apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": "disk"},
            "provisioner": "disk.example.com", "volumeBindingMode": "WaitForFirstConsumer",
        }),
        json!({
            "apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data", "namespace": "shop"},
            "spec": {
                "storageClassName": "disk", "accessModes": ["ReadWriteOnce"],
                "resources": {"requests": {"storage": "1Gi"}},
            },
        }),
    ]);
    let spec = "volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]";
    assert_new_pod_is_unknown(&cluster, spec, "no CSINode lists the driver disk.example.com");
}

#[test]
fn more_replicas_of_pods_that_are_never_ready_are_unknown() {
    let unready = unrestricted().replace(
        "Running\n  conditions:\n  - {type: Ready, status: 'True'}",
        "Running\n  conditions:\n  - {type: Ready, status: 'False'}",
    );
    let evidence = "no running pod of ReplicaSet shop/api-6d5f8c7b9 is ready";
    // The unready pods would stall the rollout, so their nodes are removed.
    assert_unknown("remove n1 remove n2 scale deployment/shop/api 3", &unready, evidence);
}

#[test]
fn pod_that_stays_pending_is_unknown_if_an_autoscaler_manages_the_nodes() {
    let managed = unrestricted().replace("hostname: n3,", "hostname: n3, karpenter.sh/nodepool: default,");
    assert_new_pod_is_unknown(&managed, "nodeSelector: {pool: batch}", "an autoscaler manages the nodes");
}

#[test]
fn budget_blocks_a_drain_for_certain_only_if_no_operator_owns_it() {
    assert_unknown("drain n1", SWITCHOVER, "Cluster pg owns PodDisruptionBudget db/pg-primary");
    let text = run("whatif drain n1", "drain-operator-switchover/cluster.yaml");
    assert!(!text.stdout.contains("at least 2 replicas"), "{text:?}");

    let (code, report) = what_if("drain n1", &SWITCHOVER.replace("postgresql.cnpg.io/v1", "v1"));
    assert_eq!((code, &report["verdict"]), (1, &json!("blocked")), "{report}");
}

#[test]
fn volumes_in_use_without_a_pod_show_that_pods_are_missing() {
    for command in ["whatif drain n2", "capacity deploy/dns -n kube-system"] {
        let done = run(command, "drain-safe-without-its-pods/dump.json");
        assert_eq!(done.code, 3, "{done:?}");
        assert!(done.stderr.contains("node n2 has 2 volumes in use, but no pod with a volume"), "{done:?}");
    }
}

#[test]
fn drain_that_fails_only_for_a_missing_claim_is_unknown() {
    let cluster = include_str!("../data/verdicts/unsafe-only-because-claims-are-missing/cluster.yaml");
    assert_unknown("drain n1", cluster, "it has no PersistentVolumeClaims");
}

#[test]
fn node_that_joined_after_the_last_attempt_is_no_disagreement() {
    let done = run("explain shop/web -o json", "node-joined-after-verdict/cluster.yaml");
    let report: Value = serde_json::from_str(&done.stdout).unwrap();
    assert_eq!((done.code, &report["clusterVerdicts"][0]["agreement"]), (1, &json!("agrees")), "{done:?}");
}

#[test]
fn forbidden_nodes_are_not_a_cluster_without_nodes() {
    for command in ["explain shop/web", "fix shop/web"] {
        let done = run(command, "nodes-forbidden-is-not-no-nodes/dump.yaml");
        assert_eq!(done.code, 3, "{done:?}");
        assert!(done.stdout.contains("didn't match Pod's node affinity"), "{done:?}");
        assert!(
            !done.stdout.contains("cluster has no nodes") && !done.stdout.contains("register"),
            "{done:?}"
        );
    }
}

#[test]
fn pods_without_nodes_are_listed_with_the_message_of_the_cluster() {
    let done = run("pending", "pending-with-pods-only/pods.yaml");
    assert_eq!(done.code, 3, "{done:?}");
    assert!(done.stdout.contains("Insufficient memory"), "{done:?}");
}

#[test]
fn complete_dump_without_nodes_is_a_cluster_that_no_node_has_joined() {
    let done = run("fix kube-system/coredns-f6r59pnrmh-p5sxm", "no-node-has-joined/cluster.yaml");
    assert_eq!(done.code, 1, "{done:?}");
    assert!(
        done.stdout.contains("cluster has no nodes") && !done.stderr.contains("complete dump"),
        "{done:?}"
    );
}

#[test]
fn objects_with_the_same_uid_are_identified_by_name() {
    let done = run("whatif drain n1", "scrubbed-uids/cluster.yaml");
    assert_eq!(done.code, 0, "{done:?}");
    assert!(done.stdout.contains("has started. 3 pods are rescheduled."), "{done:?}");
}

#[test]
fn unready_control_plane_makes_a_drain_unsafe_unless_a_tenant_could_have_created_it() {
    for component in ["kube-scheduler", "kube-controller-manager"] {
        let instance = |namespace: &str, node: &str, ready: &str| {
            let mut instance = pod(HOUR_AGO, "Running");
            let name = format!("{component}-{node}");
            instance["metadata"] = json!({
                "name": name, "namespace": namespace, "uid": name,
                "ownerReferences": [{"apiVersion": "v1", "kind": "Node", "name": node, "uid": node, "controller": true}],
            });
            instance["spec"]["nodeName"] = json!(node);
            instance["status"]["conditions"] = json!([{"type": "Ready", "status": ready}]);
            instance
        };
        let down = later_with(&[instance("kube-system", "n3", "False")]);
        let (code, report) = what_if("drain n1", &down);
        let start = format!("UNSAFE: {component} is down");
        assert!(code == 1 && report["summary"].as_str().unwrap().starts_with(&start), "{report}");
        assert_safe(&later_with(&[
            instance("kube-system", "n3", "False"),
            instance("kube-system", "n2", "True"),
        ]));
        assert_safe(&later_with(&[instance("shop", "n3", "False")]));
    }
}

#[test]
fn drain_is_unknown_if_the_kubelet_may_not_stop_pods() {
    let deleted_at = |at: &str| {
        let mut deleted = pod(HOUR_AGO, "Running");
        deleted["spec"]["nodeName"] = json!("n1");
        deleted["metadata"]["deletionTimestamp"] = json!(at);
        later_with(&[deleted])
    };
    assert_unknown("drain n1", &deleted_at(HOUR_AGO), "pod shop/other is stuck");
    assert_safe(&deleted_at(NOW));

    let unready =
        unrestricted().replacen("{type: Ready, status: 'True'}", "{type: Ready, status: 'False'}", 1);
    assert_unknown("drain n1", &unready, "node n1 is not ready");
}

#[test]
fn pod_on_a_node_that_cannot_create_sandboxes_is_unknown() {
    let mut stuck = pod(HOUR_AGO, "Pending");
    stuck["spec"]["nodeName"] = json!("n3");
    let event = json!({
        "apiVersion": "v1", "kind": "Event", "metadata": {"name": "e", "namespace": "shop"},
        "involvedObject": {"kind": "Pod", "namespace": "shop", "name": "other", "uid": "other"},
        "type": "Warning", "reason": "FailedCreatePodSandBox", "message": "no network", "lastTimestamp": NOW,
    });
    let spec = "nodeSelector: {kubernetes.io/hostname: n3}";
    assert_new_pod_is_unknown(&later_with(&[stuck, event]), spec, "pod shop/other is stuck");
}

#[test]
fn status_that_counts_more_ready_pods_than_the_input_has_shows_that_pods_are_missing() {
    let cluster = unrestricted();
    let others: Vec<&str> = cluster.split("---\n").filter(|it| !it.contains("nodeName: n1")).collect();
    assert_unknown(
        "drain n1",
        &others.join("---\n"),
        "kube-system/proxy counts 3 ready pods, but the input has 2",
    );
}

#[test]
fn rollout_is_unknown_if_the_cluster_rejects_a_pod_of_the_workload_that_fits() {
    let mut rejected = pod(HOUR_AGO, "Pending");
    rejected["metadata"]["labels"] = json!({"app": "api", "pod-template-hash": "6d5f8c7b9"});
    rejected["metadata"]["ownerReferences"] = json!([{
        "apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "api-6d5f8c7b9",
        "uid": "feb7422a-98d2-ec61-698d-43f37445a3e7", "controller": true,
    }]);
    rejected["status"]["conditions"] = json!([{
        "type": "PodScheduled", "status": "False", "reason": "Unschedulable",
        "message": "0/3 nodes are available: 3 Insufficient cpu.",
    }]);
    assert_unknown(
        "add release.yaml",
        &later_with(&[rejected]),
        "scheduler rejects pod shop/other, which fits",
    );
}

#[test]
fn volume_on_an_unreachable_node_needs_the_out_of_service_taint_and_not_another_strategy() {
    let cluster = include_str!("../data/verdicts/rollout-read-write-once-volume/cluster.yaml")
        .replacen("{type: Ready, status: 'True'}", "{type: Ready, status: Unknown}", 1)
        .replacen("spec: {}", "spec: {unschedulable: true}", 1);
    let release = include_str!("../data/verdicts/rollout-read-write-once-volume/release.yaml");
    let dir = TestDir::with(&[("cluster.yaml", cluster.as_str()), ("release.yaml", release)]);
    let done = dir.run(&["whatif", "add", "release.yaml", "-f", "cluster.yaml"]);
    assert!(done.stdout.contains("out-of-service") && !done.stdout.contains("Recreate"), "{done:?}");
}

/// Returns a pod that has run on n3 since `created`.
fn running_pod(namespace: &str, owner_kind: &str, created: &str) -> Value {
    let mut running = pod(created, "Running");
    running["metadata"]["namespace"] = json!(namespace);
    running["metadata"]["ownerReferences"] =
        json!([{"apiVersion": "v1", "kind": owner_kind, "name": "n3", "uid": "owner", "controller": true}]);
    running["spec"]["nodeName"] = json!("n3");
    running
}

#[test]
fn drain_is_unknown_if_only_kube_system_may_have_been_listed() {
    let cluster = unrestricted();
    let nodes: Vec<&str> = cluster.split("---\n").filter(|it| it.contains("\nkind: Node\n")).collect();
    let system = format!("{}---\n{}", nodes.join("---\n"), running_pod("kube-system", "Node", NOW));
    assert_unknown("drain n1", &system, "only those of the namespace kube-system");
    let service = json!({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "kubernetes", "namespace": "default"}});
    assert_safe(&format!("{system}\n---\n{service}"));
}

#[test]
fn unprocessed_workload_does_not_affect_others_once_a_controller_has_acted() {
    let template = json!({"metadata": {"labels": {"app": "late"}}, "spec": pod(NOW, "Pending")["spec"]});
    let unprocessed = json!({
        "apiVersion": "apps/v1", "kind": "Deployment",
        "metadata": {"name": "late", "namespace": "shop", "uid": "late", "creationTimestamp": HOUR_AGO},
        "spec": {"selector": {"matchLabels": {"app": "late"}}, "template": template},
    });
    assert_unknown("drain n1", &later_with(std::slice::from_ref(&unprocessed)), "Deployment shop/late");
    assert_safe(&later_with(&[unprocessed, running_pod("shop", "ReplicationController", NOW)]));
}

#[test]
fn new_pod_that_fits_is_unknown_in_every_command_while_no_scheduler_is_ready() {
    let mut scheduler = running_pod("kube-system", "Node", HOUR_AGO);
    scheduler["metadata"]["name"] = json!("kube-scheduler-n3");
    scheduler["metadata"]["uid"] = json!("scheduler");
    scheduler["status"]["conditions"] = json!([{"type": "Ready", "status": "False"}]);
    let cluster = later_with(&[scheduler, pod(NOW, "Pending")]);
    let dir = TestDir::with(&[("cluster.yaml", cluster.as_str())]);
    for command in ["pending", "explain shop/other", "fix shop/other"] {
        let done = dir.run(&command.split(' ').chain(["-f", "cluster.yaml"]).collect::<Vec<_>>());
        assert!(done.code == 3 && done.stderr.contains("no kube-scheduler pod is ready"), "{done:?}");
    }
    let done = dir.run(&["fix", "shop/other", "-f", "cluster.yaml", "-o", "json"]);
    assert_eq!(serde_json::from_str::<Value>(&done.stdout).unwrap()["outcome"], "unknown");
}

#[test]
fn limit_ranges_matter_only_for_a_release_that_changes_resources() {
    let cluster = unrestricted();
    let has_note = |release: &str| {
        let dir = TestDir::with(&[("cluster.yaml", cluster.as_str()), ("release.yaml", release)]);
        dir.run(&["whatif", "add", "release.yaml", "-f", "cluster.yaml"]).stderr.contains("LimitRanges")
    };
    assert!(!has_note(RELEASE));
    assert!(has_note(&RELEASE.replace("requests:", "limits:")));
}

#[test]
fn running_pods_without_nodes_get_an_answer() {
    let pods = running_pod("shop", "ReplicationController", NOW).to_string();
    let done = TestDir::with(&[("pods.json", pods.as_str())]).run(&["pending", "-f", "pods.json"]);
    assert!(done.code == 0 && done.stdout.contains("No Pending pods"), "{done:?}");
}

fn lease(name: &str, namespace: &str, renewed: &str) -> Value {
    json!({
        "apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"name": name, "namespace": namespace},
        "spec": {"leaseDurationSeconds": 15, "renewTime": renewed},
    })
}

#[test]
fn expired_lease_stops_replacements_and_rollouts() {
    for (name, outcome) in [("kube-scheduler", "pending"), ("kube-controller-manager", "lost")] {
        let expired = later_with(&[lease(name, "kube-system", HOUR_AGO)]);
        let (code, report) = what_if("drain n1", &expired);
        assert_eq!((code, &report["pods"][0]["outcome"]), (1, &json!(outcome)), "{report}");
        assert!(report["components"][0]["message"].as_str().unwrap().contains("renewed 60m ago"), "{report}");
        assert_eq!(what_if("add release.yaml", &expired).1["rollouts"][0]["reason"], "control-plane");
        assert_safe(&later_with(&[lease(name, "kube-system", NOW), lease(name, "shop", HOUR_AGO)]));
    }
}

#[test]
fn expired_lease_proves_nothing_if_its_component_has_acted_since_or_all_leases_are_as_old() {
    let [manager, scheduler] =
        ["kube-controller-manager", "kube-scheduler"].map(|it| lease(it, "kube-system", HOUR_AGO));
    assert_safe(&later_with(&[manager.clone(), running_pod("shop", "ReplicationController", NOW)]));
    assert_unknown("drain n1", &later_with(&[manager, scheduler]), "Lease was last renewed 60m ago");
}

#[test]
fn new_pod_is_stuck_at_once_if_the_lease_of_the_scheduler_has_expired() {
    let cluster = later_with(&[lease("kube-scheduler", "kube-system", HOUR_AGO), pod(NOW, "Pending")]);
    let report =
        TestDir::with(&[("c.yaml", cluster.as_str())]).json_of(&["fix", "shop/other", "-f", "c.yaml"]);
    assert_eq!(report["cause"]["code"], "scheduler-down", "{report}");
}

#[test]
fn status_that_counts_a_deleted_pod_shows_that_the_controller_does_not_act() {
    let cluster = include_str!("../data/verdicts/evicted-pod-never-replaced/cluster.yaml");
    assert_unknown("drain node-a", cluster, "counts a pod that no longer exists");
    let done = run("pending", "evicted-pod-never-replaced/cluster.yaml");
    assert!(done.code == 1 && done.stdout.contains("has not processed the deletion of a pod"), "{done:?}");
}
