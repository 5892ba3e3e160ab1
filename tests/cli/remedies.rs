//! The fixes and the advice of `schedscope fix` for situations from public bug reports.

use serde_json::{Value, json};

use super::{RunOutput, TestDir};

macro_rules! fix {
    ($pod:literal, $path:literal) => {
        TestDir::with(&[("cluster.yaml", include_str!(concat!("../data/advice/", $path)))]).json_of(&[
            "fix",
            $pod,
            "-f",
            "cluster.yaml",
        ])
    };
}

/// Returns a dump in `tests/data/advice`.
pub(super) fn dump(case: &str) -> String {
    std::fs::read_to_string(format!("{}/tests/data/advice/{case}/cluster.yaml", env!("CARGO_MANIFEST_DIR")))
        .unwrap()
}

/// Returns a dump in which `edit` has changed the objects of one kind, or has removed them with `take`.
pub(super) fn edited(cluster: &str, kind: &str, edit: impl Fn(&mut Value)) -> String {
    let documents: Vec<Value> = serde_saphyr::from_multiple(cluster).unwrap();
    let items = |it: Value| it["items"].as_array().cloned().unwrap_or_else(|| vec![it]);
    let mut objects: Vec<Value> = documents.into_iter().flat_map(items).collect();
    objects.iter_mut().filter(|it| it["kind"] == kind).for_each(edit);
    objects.iter().filter(|it| !it.is_null()).map(Value::to_string).collect::<Vec<_>>().join("\n---\n")
}

pub(super) fn run(command: &str, cluster: &str) -> RunOutput {
    let args: Vec<&str> = command.split(' ').chain(["-f", "cluster.yaml"]).collect();
    TestDir::with(&[("cluster.yaml", cluster)]).run(&args)
}

pub(super) fn fixes(subject: &str, cluster: &str) -> Value {
    let done = run(&format!("fix {subject} -o json"), cluster);
    serde_json::from_str(&done.stdout).unwrap_or_else(|_| panic!("{done:?}"))
}

pub(super) fn strings<'a>(list: &'a Value, field: &str) -> Vec<&'a str> {
    list.as_array().unwrap().iter().map(|item| item[field].as_str().unwrap()).collect()
}

/// Returns the kinds of change of each fix, joined by `+`.
pub(super) fn kinds(report: &Value) -> Vec<String> {
    report["fixes"].as_array().unwrap().iter().map(|fix| strings(&fix["changes"], "kind").join("+")).collect()
}

fn advice(report: &Value) -> Vec<&str> {
    strings(&report["advice"], "message")
}

#[test]
fn a_daemon_set_is_kept_off_fargate_nodes() {
    let report = fix!("agent-fargate-1", "fargate-daemonset/cluster.yaml");
    assert_eq!(kinds(&report), ["restrict-nodes"]);
    let command = report["fixes"][0]["commands"][0].as_str().unwrap();
    let expression = r#"{"key":"eks.amazonaws.com/compute-type","operator":"NotIn","values":["fargate"]}"#;
    assert!(command.contains(expression), "{command}");
}

#[test]
fn a_daemon_set_on_a_full_node_gets_a_priority_class() {
    let report = fix!("agent-n1", "fix-daemonset-drop-affinity/cluster.yaml");
    assert_eq!(kinds(&report)[0], "create-priority-class+set-priority-class");
}

#[test]
fn the_annotation_of_an_injected_sidecar_is_named() {
    let report = fix!("web-6d5f8c7b9-aaaaa", "fix-injected-sidecar-wrong-container/cluster.yaml");
    assert_eq!(report["outcome"], "no-safe-fix");
    assert_eq!(
        advice(&report)[0],
        "The container mesh-proxy is an injected sidecar and is not in the template. Lower its cpu request with \
         the annotation sidecar.istio.io/proxyCPU on the pod template."
    );
}

#[test]
fn nodes_that_an_autoscaler_removes_are_replaced() {
    let report = fix!("web-6d5f8c7b9-aaaaa", "fix-tolerates-lifecycle-taints/cluster.yaml");
    assert_eq!(kinds(&report), ["add-nodes"]);
    assert_eq!(strings(&report["advice"], "code"), ["taint", "taint"]);
}

#[test]
fn nodes_that_have_not_started_have_no_safe_fix() {
    let not_ready = fix!("dns-6d5f8c7b9-aaaaa", "not-ready-reason-hidden/cluster.yaml");
    assert_eq!(not_ready["outcome"], "no-safe-fix");
    let report = fix!("kube-system/dns-6d5f8c7b9-aaaaa", "fix-tolerates-lifecycle-taints/uninitialized.yaml");
    assert_eq!(report["outcome"], "no-safe-fix");
    let cause = report["cause"]["message"].as_str().unwrap();
    assert!(cause.contains("the cloud-controller-manager removes the taint"), "{report}");
    assert!(advice(&report)[0].contains("uninitialized is not a fix"), "{report}");
}

#[test]
fn the_size_of_a_new_node_includes_its_daemon_set_pods() {
    let report = fix!("big-6d5f8c7b9-aaaaa", "new-node-without-daemonsets/cluster.yaml");
    assert_eq!(kinds(&report), ["set-request"]);
    assert_eq!(
        advice(&report),
        ["To keep the request, add a larger node with at least 4.5 allocatable cpu (3.5 for the pod, 1 for \
          DaemonSet and static pods). More nodes of the existing sizes do not help."]
    );
}

#[test]
fn a_rollout_that_its_old_revision_blocks_loses_its_surge() {
    let report = fix!("web-7c9b4d6f8-ddddd", "rollout-deadlock-not-seen/cluster.yaml");
    assert_eq!(kinds(&report)[0], "no-surge");
    let report = fix!("edge-7c9b4d6f8-bbbbb", "rollout-deadlock-not-seen/hostport.yaml");
    assert!(kinds(&report).contains(&"no-surge".to_owned()), "{report}");
}

#[test]
fn a_misspelled_selector_is_only_corrected() {
    assert_eq!(kinds(&fix!("indexer-5f6d7-aaaaa", "selector-typo/cluster.yaml")), ["correct-node-selector"]);
}

#[test]
fn a_zonal_volume_gets_a_node_in_its_zone() {
    let report = fix!("db-0", "volume-zone-never-named/cluster.yaml");
    assert_eq!(kinds(&report), ["add-nodes"]);
    assert_eq!(report["fixes"][0]["changes"][0]["labels"]["topology.kubernetes.io/zone"], "zone-c");
}

#[test]
fn the_daemon_pod_of_a_removed_node_is_deleted_and_not_edited() {
    let report = fix!("ops/agent-46rlc", "daemon-pod-of-removed-node/cluster.yaml");
    assert_eq!(
        strings(&report["nextSteps"], "message"),
        [
            "The DaemonSet controller created the pod for that node. If the node is gone for good, delete the pod, and \
          check that kube-controller-manager runs, which should have deleted it."
        ]
    );
    assert!(advice(&report).is_empty(), "{report}");
}

#[test]
fn a_selector_from_admission_is_named_as_such_and_only_a_worker_is_labeled() {
    let by_default = fix!("dashboard/viewer-5pfhb5qjpc-zszm7", "default-selector-labels-master/cluster.yaml");
    let by_namespace =
        fix!("dashboard/viewer-5pfhb5qjpc-zszm7", "default-selector-labels-master/project.yaml");
    for (report, origin) in [
        (by_default, "; it is not in the pod template, so admission added it"),
        (by_namespace, "; admission adds it from the namespace's annotation openshift.io/node-selector"),
    ] {
        assert!(report["cause"]["message"].as_str().unwrap().ends_with(origin), "{report}");
        assert_eq!(kinds(&report), ["label-node"]);
        assert_eq!(
            report["fixes"][0]["commands"][0],
            "kubectl label node node-1 node-role.kubernetes.io/compute=true"
        );
    }
}

#[test]
fn disk_pressure_has_an_actor_an_action_and_a_command() {
    let report = fix!("kube-system/coredns-f6r59pnrmh-p5sxm", "disk-pressure-no-next-step/cluster.yaml");
    let step = &report["nextSteps"][0];
    assert_eq!([&step["actor"], &step["command"]], ["administrator", "kubectl describe node worker-1"]);
    assert!(step["message"].as_str().unwrap().starts_with("Free disk space on the nodes"), "{step}");
}

#[test]
fn a_renamed_device_is_named_and_requested() {
    let report = fix!("infer-6d5f8c7b9-aaaaa", "gpu-resource-renamed/cluster.yaml");
    assert!(
        report["cause"]["message"].as_str().unwrap().contains("nvidia.com/gpu.shared is advertised"),
        "{report}"
    );
    assert_eq!(
        report["fixes"][0]["title"],
        "Correct the resource name: nvidia.com/gpu -> nvidia.com/gpu.shared"
    );
}

#[test]
fn a_class_with_a_similar_name_comes_before_an_unrelated_one() {
    let report = fix!("shop/db", "misspelled-class-of-local-volumes/cluster.yaml");
    assert_eq!(strings(&report["fixes"], "title"), ["Use the StorageClass fast-ssd for claim data"]);
}

#[test]
fn a_new_priority_is_the_lowest_that_works_and_its_effect_is_stated() {
    let report = fix!("hub/image-puller-25g79", "priority-above-everything/cluster.yaml");
    let fix = &report["fixes"][0];
    assert_eq!(fix["commands"][0], "kubectl create priorityclass daemonset-priority --value=-9");
    assert_eq!(
        strings(&fix["notes"], "message"),
        ["From then on, these pods can preempt any pod with a priority below -9, on every node."]
    );
}

/// Returns the report for a Deployment with this pod spec on two amd64 nodes. `node_spec` is that of both.
fn fix_deployment(replicas: usize, pod_spec: &str, node_spec: &str) -> Value {
    let node = |name: &str| {
        format!(
            "apiVersion: v1\nkind: Node\nmetadata: {{name: {name}, labels: {{kubernetes.io/hostname: {name}, \
             kubernetes.io/arch: amd64, pool: batch}}}}\nspec: {{{node_spec}}}\n\
             status: {{allocatable: {{cpu: '4', memory: 16Gi, pods: '110'}}}}\n---\n"
        )
    };
    let deployment = format!(
        "apiVersion: apps/v1\nkind: Deployment\nmetadata: {{name: web}}\nspec:\n  replicas: {replicas}\n  \
         selector: {{matchLabels: {{app: web}}}}\n  template:\n    metadata: {{labels: {{app: web}}}}\n    \
         spec: {{containers: [{{name: main, image: app}}], {pod_spec}}}\n"
    );
    let cluster = node("n1") + &node("n2") + &deployment;
    TestDir::with(&[("cluster.yaml", &cluster)]).json_of(&["fix", "deploy/web", "-f", "cluster.yaml"])
}

#[test]
fn relaxed_anti_affinity_comes_with_a_strategy_that_removes_an_old_pod() {
    let rule = "affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: \
                [{labelSelector: {matchLabels: {app: web}}, topologyKey: kubernetes.io/hostname}]}}";
    let report = fix_deployment(3, rule, "");
    assert_eq!(kinds(&report), ["add-nodes", "prefer-anti-affinity+no-surge", "scale-down"]);
    assert_eq!(
        report["fixes"][1]["changes"][1]["description"],
        "roll out with maxSurge 0 and maxUnavailable 2"
    );
}

#[test]
fn a_corrected_selector_comes_with_the_toleration_for_its_pool() {
    let report =
        fix_deployment(1, "nodeSelector: {pool: bacth}", "taints: [{key: batch, effect: NoSchedule}]");
    assert_eq!(kinds(&report), ["correct-node-selector+add-toleration"]);
}

#[test]
fn the_uname_of_an_architecture_is_corrected() {
    let report = fix_deployment(1, "nodeSelector: {kubernetes.io/arch: x86_64}", "");
    assert_eq!(kinds(&report), ["correct-node-selector"]);
}

#[test]
fn a_fix_has_no_needless_part_and_the_downtime_of_a_critical_pod_is_a_high_risk() {
    let report = fixes("deploy/coredns -n kube-system", &dump("fix-adds-needless-downtime"));
    assert_eq!(kinds(&report), ["add-nodes", "prefer-anti-affinity", "scale-down"]);
    assert_eq!(strings(&report["fixes"], "risk"), ["low", "medium", "high"]);
    assert!(!strings(&report["fixes"][1]["consequences"], "code").contains(&"downtime"), "{report}");
}

#[test]
#[ignore = "slow"]
fn a_node_that_cannot_attach_the_volume_is_no_fix_and_an_evicted_workload_states_its_downtime() {
    let cluster = dump("fix-moves-pod-from-its-volume");
    let report = fixes("ci/build-1-compile-pod", &cluster);
    assert_eq!(kinds(&report), ["set-request", "evict"]);
    assert!(strings(&report["fixes"][1]["consequences"], "message")[0].contains("downtime: deploy/web"));
    let shared = fixes("ci/build-1-compile-pod", &cluster.replace("ReadWriteOnce", "ReadWriteMany"));
    assert_eq!(kinds(&shared)[0], "prefer-affinity");
}

#[test]
fn no_fix_is_verified_without_the_quotas_that_it_depends_on() {
    assert_eq!(
        fixes("deploy/web -n shop", &dump("fix-verified-without-the-quota"))["outcome"],
        "no-safe-fix"
    );
    let cluster = dump("pod-selects-control-plane-by-other-label");
    let report = fixes("deploy/manager -n edge", &cluster);
    assert!(report["outcome"] == "fixable" && kinds(&report) == ["add-toleration"], "{report}");
    let forbidden = cluster.replace("ResourceQuota, outcome: Listed", "ResourceQuota, outcome: Forbidden");
    let report = fixes("deploy/manager -n edge", &forbidden);
    assert_eq!(report["outcome"], "unknown");
    assert_eq!(strings(&report["fixes"][0]["consequences"], "code"), ["inconclusive"]);
}

#[test]
fn a_device_request_is_removed_only_if_nothing_suggests_the_device() {
    const CASE: &str = "gpu-request-on-cluster-without-gpus";
    assert_eq!(kinds(&fixes("deploy/mock-model -n models", &dump(CASE))), ["remove-resource"]);
    let labeled = edited(&dump(CASE), "Node", |node| node["metadata"]["labels"]["pool"] = json!("gpu-large"));
    assert_eq!(fixes("deploy/mock-model -n models", &labeled)["outcome"], "no-safe-fix");
}

#[test]
fn a_bound_claim_is_recreated_only_if_no_pod_can_have_used_it_and_its_volume_is_retained() {
    const CASE: &str = "two-local-volumes-on-one-node";
    let report = fixes("data/queue-2", &dump(CASE));
    assert_eq!(kinds(&report), ["recreate-claim", "schedule-anyway"]);
    assert_eq!(report["fixes"][0]["risk"], "medium");
    let command = report["fixes"][0]["commands"][0].as_str().unwrap();
    assert!(command.split_once("kubectl delete").unwrap().0.contains("Retain"), "{command}");
    assert!(command.split_once("kubectl delete").unwrap().0.contains(".saved.json"), "{command}");
    for kind in ["PersistentVolumeClaim", "PersistentVolume"] {
        let older = edited(&dump(CASE), kind, |it| {
            it["metadata"]["creationTimestamp"] = json!("2026-12-01T00:00:00Z")
        });
        assert_eq!(kinds(&fixes("data/queue-2", &older)), ["schedule-anyway"]);
    }
}

#[test]
fn another_deployment_of_an_operator_is_no_old_revision_and_is_stopped_only_if_it_is_a_copy() {
    const CASE: &str = "sibling-deployment-is-no-old-revision";
    let report = fixes("deploy/monitor-a -n storage", &dump(CASE));
    assert_eq!(report["cause"]["code"], "anti-affinity");
    assert_eq!(strings(&report["fixes"], "title"), ["Scale deploy/monitor-a-probe down to 0 replicas"]);
    assert_eq!(report["fixes"][0]["risk"], "high");
    let distinct = edited(&dump(CASE), "Pod", |pod| {
        pod["spec"]["containers"][0]["image"] = pod["metadata"]["name"].clone()
    });
    assert_eq!(fixes("deploy/monitor-a -n storage", &distinct)["outcome"], "no-safe-fix");
}

/// Returns a dump in which `edit` has changed the objects of one kind whose names start with `prefix`.
fn edited_named(cluster: &str, kind: &str, prefix: &str, edit: impl Fn(&mut Value)) -> String {
    edited(cluster, kind, |it| {
        if it["metadata"]["name"].as_str().unwrap().starts_with(prefix) {
            edit(it);
        }
    })
}

/// Checks that `explain` and `fix` both have a phrase.
#[track_caller]
fn assert_states(subject: &str, cluster: &str, phrase: &str) {
    for command in ["explain", "fix"] {
        let done = run(&format!("{command} {subject}"), cluster);
        assert!(done.stdout.contains(phrase), "{done:?}");
    }
}

const DNS: &str = "deploy/coredns -n kube-system";

#[test]
fn the_network_plugin_of_an_unready_node_is_ready_kept_off_the_node_or_absent() {
    let running = dump("network-plugin-not-initialized");
    assert_states(DNS, &running, "kube-flannel-ds-9dlt5 probably provides the pod network, and is ready");
    let no_pod = edited_named(&running, "Pod", "kube-flannel", |pod| drop(pod.take()));
    let intolerant = edited_named(&no_pod, "DaemonSet", "kube-flannel", |set| {
        set["spec"]["template"]["spec"]["tolerations"] = json!([]);
    });
    assert_states(DNS, &intolerant, "has no pod on control-1: it does not tolerate");
    let absent = edited_named(&no_pod, "DaemonSet", "kube-flannel", |set| drop(set.take()));
    assert_states(DNS, &absent, "No pod in the input is named like one that provides the pod network");
}

#[test]
fn a_provider_that_does_not_start_is_diagnosed_and_listed_before_what_waits_for_it() {
    let waiting = json!({"name": "kube-flannel", "state": {"waiting": {"reason": "ImagePullBackOff"}}});
    let cluster = edited_named(&dump("network-plugin-not-initialized"), "Pod", "kube-flannel", |pod| {
        pod["status"] = json!({"phase": "Pending", "containerStatuses": [waiting]});
    });
    assert_states(DNS, &cluster, "the pod network, and is Pending: scheduled, but the image");
    let first_row = |cluster: &str| run("pending", cluster).stdout.lines().nth(1).unwrap().to_owned();
    assert!(first_row(&cluster).starts_with("kube-flannel"));
    assert!(first_row(&dump("pending-leads-to-a-symptom")).contains("StorageClass"));
}

#[test]
fn the_crashing_pod_that_should_remove_a_taint_is_named() {
    let phrase =
        "cloud-controller-manager-server-1 probably removes that taint, and is not ready (CrashLoopBackOff)";
    assert_states(DNS, &dump("cloud-controller-crashes"), phrase);
}

#[test]
fn a_sandbox_error_is_reported_as_omitted_or_traced_to_its_plugin() {
    let cluster = dump("sandbox-error-dropped-silently");
    assert_states(DNS, &cluster, "dump --all-messages");
    let failing = |plugin: &str| {
        edited(&cluster, "Event", |it| {
            it["message"] = json!(format!("plugin type={plugin:?} failed (add): EOF"))
        })
    };
    assert_states(DNS, &failing("cilium-cni"), "calls the network plugin cilium-cni, which has no pod");
    assert_states(DNS, &failing("flannel"), "provides the pod network, and is ready");
}

#[test]
fn a_pod_behind_a_terminating_pod_waits_unless_that_is_stuck() {
    let cluster = dump("pending-waits-for-terminating-pod");
    let report = fixes("deploy/login -n lab", &cluster);
    assert_eq!(report["cause"]["code"], "awaits-termination");
    assert_eq!(strings(&report["nextSteps"], "actor"), ["controller"]);
    let stuck = edited_named(&cluster, "Pod", "login-6d5f8c7b9", |pod| {
        pod["metadata"]["deletionTimestamp"] = json!("2026-03-09T09:00:00Z");
        pod["metadata"]["finalizers"] = json!(["example.com/backup"]);
    });
    assert_states("lab/login-7c9b5d4f8-fffff", &stuck, "stuck Terminating: finalizer example.com/backup");
}

#[test]
fn a_pod_counts_as_lost_by_the_scheduler_only_after_the_periodic_retry() {
    let cluster = dump("rejected-pod-never-retried");
    assert_eq!(fixes("deploy/tunnel -n shop", &cluster)["cause"]["code"], "not-retried");
    let just_ready = cluster.replace("2026-12-28T20:24:42Z", "2026-12-28T20:44:42Z");
    assert_eq!(fixes("deploy/tunnel -n shop", &just_ready)["outcome"], "unknown");
}

#[test]
fn a_pod_is_compared_with_its_template_and_its_ready_siblings() {
    for phrase in ["has an old revision", "The template of sts/db has the memory request 1Gi"] {
        assert_states("default/db-0", &dump("statefulset-pod-outdated"), phrase);
    }
    let selector = json!({"disk": "ssd"});
    let cluster = edited_named(&dump("fix-adds-needless-downtime"), "Pod", "coredns-x2jpfw5dx", |pod| {
        pod["spec"]["nodeSelector"] = selector.clone();
    });
    let select = |it: &mut Value| it["spec"]["template"]["spec"]["nodeSelector"] = selector.clone();
    let cluster =
        edited_named(&edited(&cluster, "Deployment", select), "ReplicaSet", "coredns-x2jpfw5dx", select);
    assert_states(DNS, &cluster, "has no such nodeSelector");
}

#[test]
fn what_generates_or_scales_a_workload_is_named() {
    let text =
        run("explain deploy/mock-model -n models", &dump("gpu-request-on-cluster-without-gpus")).stdout;
    assert!(text.contains("deploy/mock-model is generated for model/mock"), "{text}");
    let autoscaler = json!({
        "apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler",
        "metadata": {"name": "dns", "namespace": "kube-system", "uid": "dns"},
        "spec": {"scaleTargetRef": {"kind": "Deployment", "name": "coredns"}, "minReplicas": 2, "maxReplicas": 4},
    });
    let cluster = format!("{}\n---\n{autoscaler}", dump("fix-adds-needless-downtime"));
    assert_states(
        DNS,
        &cluster,
        "HorizontalPodAutoscaler dns scales deploy/coredns to between 2 and 4 replicas",
    );
    assert_eq!(kinds(&fixes(DNS, &cluster)), ["add-nodes", "prefer-anti-affinity"]);
}

#[test]
fn the_action_follows_the_cause_and_no_clause_is_repeated() {
    let running = dump("network-plugin-not-initialized");
    let remove = |cluster: &str, kind| edited_named(cluster, kind, "kube-flannel", |it| drop(it.take()));
    for (cluster, action) in [
        (remove(&remove(&running, "Pod"), "DaemonSet"), "Install a network plugin"),
        (running, "Read the log of kube-flannel/"),
        (dump("cloud-controller-crashes"), "Fix kube-system/cloud-controller-manager-server-1 first"),
    ] {
        let text = run(&format!("fix {DNS}"), &cluster).stdout;
        assert!(
            text.lines().filter(|line| !line.is_empty()).take(4).any(|line| line.contains(action)),
            "{text}"
        );
        assert!(!text.contains("the machine runs"), "{text}");
        let mut clauses =
            text.split(['\n', ':', ';']).map(|it| it.trim_matches([' ', '.'])).filter(|it| it.len() > 40);
        assert!(clauses.all(|clause| text.matches(clause).count() == 1), "{text}");
    }
}

#[test]
fn a_next_step_omits_what_the_pod_cannot_use_and_what_was_tried_in_vain() {
    // The pod selects one node, and the other pod has the same anti-affinity.
    let cluster = edited(&dump("sibling-deployment-is-no-old-revision"), "Pod", |pod| {
        pod["spec"]["containers"][0]["image"] = pod["metadata"]["name"].clone();
    });
    let report = fixes("deploy/monitor-a -n storage", &cluster);
    let messages = strings(&report["nextSteps"], "message");
    assert!(
        matches!(&messages[..], [it] if it.starts_with("Move or remove deploy/monitor-a-probe,")),
        "{report}"
    );
}

#[test]
fn the_next_step_for_a_claim_names_the_attribute_that_its_volume_lacks() {
    let cluster = "apiVersion: v1\nkind: Node\nmetadata: {name: n1}\nstatus: {allocatable: {pods: 9}}\n---\n\
        apiVersion: v1\nkind: PersistentVolume\nmetadata: {name: disk}\n\
        spec: {capacity: {storage: 5Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /d}}\n---\n\
        apiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: {name: data}\n\
        spec: {resources: {requests: {storage: 5Gi}}, accessModes: [ReadWriteOnce]}\n---\n\
        apiVersion: v1\nkind: Pod\nmetadata: {name: p}\n\
        spec: {containers: [{name: c, image: i}], volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}";
    for (field, value, action) in [
        ("capacity", json!({"storage": "2Gi"}), "a request of at most 2Gi"),
        ("volumeMode", json!("Block"), "with volumeMode: Block"),
        ("accessModes", json!(["ReadOnlyMany"]), "add ReadWriteOnce to it"),
    ] {
        let report = fixes("p", &edited(cluster, "PersistentVolume", |it| it["spec"][field] = value.clone()));
        assert!(strings(&report["nextSteps"], "message")[0].contains(action), "{report}");
    }
}

#[test]
fn a_stateful_set_needs_only_a_new_pod_for_a_corrected_template_or_a_deleted_claim() {
    let outdated = dump("statefulset-pod-outdated").replace("100000Gi", "100Gi");
    assert_eq!(kinds(&fixes("default/db-0", &outdated)), ["replace-pending-pods"]);
    let cluster = dump("two-local-volumes-on-one-node");
    let no_claim = edited_named(&cluster, "PersistentVolumeClaim", "data-queue-2", |it| drop(it.take()));
    let report = fixes("data/queue-2", &no_claim);
    assert!(strings(&report["nextSteps"], "message")[0].starts_with("Delete the pod queue-2"), "{report}");
}

#[test]
fn a_class_is_tried_only_if_it_creates_volumes() {
    let cluster = dump("default-class-would-not-help");
    let report = fixes("files/metrics-0", &cluster);
    assert!(strings(&report["nextSteps"], "message")[0].contains("Create a PersistentVolume"), "{report}");

    let provisioned =
        edited(&cluster, "StorageClass", |class| class["provisioner"] = json!("example.com/disks"));
    let report = fixes("files/metrics-0", &provisioned);
    assert_eq!((kinds(&report), &report["nextSteps"]), (vec!["set-storage-class".to_owned()], &json!([])));
}

#[test]
fn missing_storage_capacity_is_traced_to_the_driver_that_runs_nowhere() {
    let text = run("fix shop/db-0", &dump("csi-driver-on-no-node")).stdout;

    assert!(text.contains("is not registered on any node"), "{text}");
    assert!(text.contains("or what ds/hypervisor-csi-node selects"), "{text}");
    assert!(!text.contains("Add storage"), "{text}");
}

#[test]
fn a_daemon_set_with_an_injected_selector_is_exempted_or_restricted() {
    let report = fixes("team/agent-hxqdw", &dump("daemonset-selector-injected"));

    assert_eq!(kinds(&report), ["restrict-nodes"]);
    assert!(strings(&report["nextSteps"], "message")[0].contains("exempt the DaemonSet"), "{report}");
    assert!(advice(&report).is_empty(), "{report}");
}

#[test]
fn no_template_of_cluster_autoscaler_has_a_selected_hostname() {
    let report = fixes("deploy/web -n shop", &dump("hostname-selector-blocks-scale-up"));

    assert_eq!(strings(&report["pools"], "reason"), ["selects-by-name"]);
    assert!(strings(&report["nextSteps"], "message")[0].contains("kubernetes.io/hostname"), "{report}");
}

#[test]
fn without_evidence_or_a_fix_the_report_has_only_a_command() {
    let cluster = "apiVersion: v1\nkind: Node\nmetadata: {name: n1}\n\
        status: {allocatable: {pods: 9, cpu: 1}}\n---\n\
        apiVersion: v1\nkind: Pod\nmetadata: {name: p}\n\
        spec: {containers: [{name: c, image: i, resources: {requests: {cpu: 9}}}]}";

    let steps = &fixes("p", cluster)["nextSteps"];
    assert_eq!(strings(steps, "command"), ["kubectl describe node n1"]);
    assert!(steps[0]["message"].is_null(), "{steps}");

    let text = run("fix p", cluster).stdout;
    assert!(text.contains("Details: kubectl describe node n1") && !text.contains("What to do"), "{text}");
}
