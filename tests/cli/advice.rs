//! Advice is tried in the simulation or follows from the input, and an autoscaler leads only if a node would help.

use serde_json::{Value, json};

use super::limits::dump;
use super::remedies::{edited, fixes, kinds, run, strings};
use super::text;

fn instructions(report: &Value) -> Vec<&str> {
    report["nextSteps"].as_array().unwrap().iter().filter_map(|step| step["message"].as_str()).collect()
}

#[track_caller]
fn assert_prints(command: &str, cluster: &str, expected: &str) {
    let done = run(command, cluster);
    assert!(done.stdout.contains(expected), "{command}: {}", done.stdout);
}

#[test]
fn a_request_that_has_worked_replaces_the_guess_at_a_unit() {
    let cluster = dump("unit-guess-beats-rollback");
    let titles = |cluster: &str| strings(&fixes("deploy/web -n app", cluster)["fixes"], "title").join("; ");
    assert_eq!(
        titles(&cluster),
        "Lower the memory request of container web: 100Gi -> 1Gi; Roll back to revision 1"
    );

    let without_ready_pods = edited(&cluster, "Pod", |pod| {
        if pod["status"]["phase"] == "Running" {
            pod["status"]["conditions"] = json!([{"type": "Ready", "status": "False"}]);
        }
    });
    assert!(titles(&without_ready_pods).contains("100Gi -> 100Mi"));
}

#[test]
fn a_relaxed_pod_affinity_states_that_the_pods_may_run_apart() {
    let node = |name: &str, n_pods: u8| {
        format!(
            "{{apiVersion: v1, kind: Node, metadata: {{name: {name}, labels: {{kubernetes.io/hostname: {name}}}}},
              status: {{allocatable: {{cpu: 4, pods: {n_pods}}}}}}}\n---\n"
        )
    };
    let pods = "{apiVersion: v1, kind: Pod, metadata: {name: client, labels: {app: client}},
                 spec: {nodeName: a, containers: [{name: c, image: c}]}}\n---
                {apiVersion: v1, kind: Pod, metadata: {name: backend}, spec: {containers: [{name: c, image: c}],
                 affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
                   {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: client}}}]}}}}";
    let cluster = node("a", 1) + &node("b", 9) + pods;

    let report = fixes("backend", &cluster);
    assert_eq!(kinds(&report)[0], "prefer-affinity");
    assert!(strings(&report["fixes"][0]["consequences"], "code").contains(&"runs-apart"), "{report:#}");
    assert!(text(&report["cause"]["message"]).contains("to node a, which has reached"), "{report:#}");
    assert_prints("fix backend", &cluster, "maxPods");
}

#[test]
fn an_autoscaler_is_not_blamed_for_its_own_pending_pod() {
    let cluster = dump("autoscaler-blames-itself");
    assert_prints("pending", &cluster, "30m  Node k8s-master-1234-0 has the untolerated taint");

    let report = fixes("deploy/cluster-autoscaler -n kube-system", &cluster);
    assert_eq!((kinds(&report), instructions(&report)), (vec!["add-toleration".to_owned()], vec![]));
}

#[test]
fn a_zone_without_a_node_group_gets_a_node_although_an_autoscaler_runs() {
    let report = fixes("deploy/prometheus -n monitoring", &dump("autoscaler-removes-zone-fix"));
    assert_eq!(
        report["fixes"][0]["title"],
        "Add 1 node like i-0aaa with topology.kubernetes.io/zone=ap-south-1b"
    );
}

#[test]
fn a_pool_does_not_lead_if_its_new_node_would_lack_the_device_too() {
    let cluster = edited(&dump("autoscaler-removes-zone-fix"), "Node", |node| {
        node["metadata"]["labels"]["nvidia.com/gpu.present"] = "true".into();
    });
    let cluster = edited(&cluster, "Event", |event| _ = event.take());
    let cluster = edited(&cluster, "Pod", |pod| {
        if pod["spec"]["nodeName"].is_null() {
            pod["spec"]["volumes"] = json!([]);
            pod["spec"]["containers"][0]["resources"] = json!({"limits": {"nvidia.com/gpu": 1}});
        }
    });

    let subject = "deploy/prometheus -n monitoring";
    assert_prints(&format!("explain {subject}"), &cluster, "is Pending: no node advertises nvidia.com/gpu");
    let advice = instructions(&fixes(subject, &cluster)).join(" ");
    assert!(advice.contains("device plugin") && !advice.contains("pool"), "{advice}");
}

#[test]
fn the_capacity_is_that_of_the_named_node_and_an_ephemeral_claim_goes_with_its_pod() {
    let report = fixes("ns/search-0", &dump("capacity-of-another-node"));

    assert!(text(&report["cause"]["message"]).ends_with("reports at most 4Gi"), "{report:#}");
    assert_eq!(report["fixes"][0]["commands"], json!(["kubectl delete pod search-0 -n ns"]), "{report:#}");
    assert_eq!(report["fixes"][0]["result"], "search-0 is scheduled on node-2.", "{report:#}");
}

#[test]
fn a_selected_node_that_cannot_run_the_pod_is_cleared_in_a_trial() {
    let cluster = edited(&dump("capacity-of-another-node"), "Pod", |pod| {
        if pod["metadata"]["name"] == "search-0" {
            pod["spec"]["volumes"].as_array_mut().unwrap().truncate(1);
        }
    });
    let cluster = edited(&cluster, "PersistentVolumeClaim", |claim| {
        claim["metadata"]["annotations"]["volume.kubernetes.io/selected-node"] = "gone".into();
    });

    assert_eq!(kinds(&fixes("ns/search-0", &cluster)), ["clear-selected-node"]);
}

#[test]
fn a_class_for_another_zone_gets_a_node_there_in_a_trial() {
    let without_autoscaler = dump("autoscaler-removes-zone-fix").replace("cluster-autoscaler", "other");
    let cluster = edited(&without_autoscaler, "ConfigMap", |it| _ = it.take());
    let cluster = edited(&cluster, "Event", |it| _ = it.take());
    let cluster = edited(&cluster, "PersistentVolume", |it| _ = it.take());
    let cluster = edited(&cluster, "PersistentVolumeClaim", |claim| {
        claim["spec"]["volumeName"].take();
        claim["metadata"]["annotations"].take();
        claim["status"] = json!({"phase": "Pending"});
    });
    let cluster = edited(&cluster, "StorageClass", |class| {
        let zones = json!([{"key": "topology.kubernetes.io/zone", "values": ["ap-south-1c"]}]);
        class["allowedTopologies"] = json!([{"matchLabelExpressions": zones}]);
        class["volumeBindingMode"] = "WaitForFirstConsumer".into();
    });

    let report = fixes("deploy/prometheus -n monitoring", &cluster);
    assert!(text(&report["fixes"][0]["title"]).ends_with("zone=ap-south-1c"), "{report:#}");
}

#[test]
fn the_only_matching_volume_is_named_and_another_worker_is_not_advised() {
    let report = fixes("deploy/ad-content", &dump("only-volume-is-on-control-plane"));

    let cause = text(&report["cause"]["message"]);
    assert!(
        cause.starts_with(
            "The volume that matches claim ad-archive (ad-archive) is on node master, which has"
        ),
        "{cause}"
    );
    assert!(instructions(&report)[0].starts_with("Create a PersistentVolume"), "{report:#}");
    assert!(!report.to_string().contains("worker node"), "{report:#}");
}

#[test]
fn the_claims_of_a_pod_that_bypassed_the_scheduler_are_examined() {
    let cluster = dump("node-name-skips-volume-binding");
    assert!(instructions(&fixes("fio", &cluster))[0].starts_with("Replace nodeName with a nodeSelector"));

    let immediate = edited(&cluster, "StorageClass", |class| class["volumeBindingMode"] = "Immediate".into());
    assert_eq!(instructions(&fixes("fio", &immediate)), [""; 0]);
}

#[test]
fn a_failing_pod_beside_a_waiting_init_container_is_named() {
    let cluster = dump("driver-crashes-beside-device-plugin");
    let fact = "On the same node, pod gpu-operator/nvidia-driver-daemonset-vjs5b is in CrashLoopBackOff.";

    assert_prints("fix nvidia-smi", &cluster, fact);
    assert_prints("explain ds/nvidia-operator-validator -n gpu-operator", &cluster, fact);
}

#[test]
fn a_generated_workload_is_changed_at_its_source() {
    let cluster = dump("servicelb-port-taken");
    let output = run("fix -v kube-system/svclb-gateway-3e21ab62-lnxqm", &cluster).stdout;

    assert!(output.contains("ds/svclb-gateway-3e21ab62 is generated for svc/gateway in mesh"), "{output}");
    assert!(output.contains("ds/svclb-traefik-3f624a80 is generated for svc/traefik,"), "{output}");
    assert!(!output.contains("Remove ds/") && !output.contains("kubectl patch"), "{output}");
}

#[test]
fn a_setting_that_an_operator_gave_to_one_replica_is_not_accommodated() {
    let report = fixes("data/ledger-storage-3", &dump("pod-differs-from-its-siblings"));

    assert!(instructions(&report)[0].contains("delete the pod ledger-storage-3"), "{report:#}");
    assert_eq!(strings(&report["fixes"], "risk"), ["high", "high"]);
}

#[test]
fn a_memory_limit_in_millibytes_is_not_taken_for_a_full_disk() {
    let cluster = dump("millibytes-are-no-full-disk");
    assert_eq!(
        instructions(&fixes("deploy/milli", &cluster)),
        ["Correct the memory request and limit of the container app to 128Mi."]
    );
    assert!(
        instructions(&fixes("deploy/milli", &cluster.replace("128m", "128Mi")))[0]
            .starts_with("Free disk space")
    );
}

#[test]
fn an_unknown_error_of_a_provisioner_leads_to_its_log() {
    let cluster = edited(&dump("capacity-of-another-node"), "StorageClass", |class| {
        class["volumeBindingMode"] = "Immediate".into();
    });
    let cluster = cluster.replace("ResourceExhausted desc = not enough space", "DeadlineExceeded");

    let report = fixes("ns/search-0", &cluster);
    assert!(text(&report["nextSteps"][0]["command"]).starts_with("kubectl logs localcsi"), "{report:#}");
}

#[test]
fn a_shortened_report_keeps_the_error_and_omits_its_repetition() {
    let done = run("fix deploy/deepseek-vllm -n deepseek", &dump("short-report-drops-the-error"));

    assert!(
        done.stdout.contains("VcpuLimitExceeded") && done.stdout.contains("-v shows more"),
        "{}",
        done.stdout
    );
    assert!(!done.stdout.contains("gpu-nodepool-b7k2p"), "{}", done.stdout);
}

#[test]
fn claims_that_wait_for_one_driver_share_a_row() {
    let workload = |name: &str| {
        format!(
            "---\n{{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {{name: data-{name}}}, spec: {{
               storageClassName: fast, accessModes: [ReadWriteOnce], resources: {{requests: {{storage: 1Gi}}}}}}}}
             \n---\n{{apiVersion: v1, kind: Pod, metadata: {{name: {name}}}, spec: {{containers: [{{name: c, image: c}}],
               volumes: [{{name: v, persistentVolumeClaim: {{claimName: data-{name}}}}}]}}}}\n"
        )
    };
    let cluster = "{apiVersion: v1, kind: Node, metadata: {name: one}, status: {allocatable: {cpu: 4, pods: 9}}}\n---
        {apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: fast}, provisioner: csi.example.com}\n";

    let done = run("pending", &(cluster.to_owned() + &["a", "b", "c"].map(workload).concat()));
    assert_eq!(done.stdout.matches("provisioner csi.example.com").count(), 1, "{}", done.stdout);
    assert!(done.stdout.contains("(the same for 2 other claims)"), "{}", done.stdout);
}
