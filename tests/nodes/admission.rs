//! Predicts whether new pods start, makes the change, and compares.

use serde_json::Value;

use super::manifests::App;
use super::real_cluster::RealCluster;
use crate::support::wait::wait_for;

#[track_caller]
fn assert_verdict(report: &Value, verdict: &str, is_certain: bool, text: &str) {
    assert!(
        report["verdict"] == verdict && report["certain"] == is_certain && report.to_string().contains(text),
        "{report:#}"
    );
}

#[test]
#[ignore = "requires real nodes"]
fn on_real_nodes_pods_with_a_node_name_are_rejected_for_the_predicted_reason() {
    let cluster = RealCluster::start();
    let port = "ports: [{containerPort: 80, hostPort: 8080}]";
    let selector = "nodeSelector: {disk: ssd}";
    let pinned = |name| App::new(name).spec("nodeName: n1");
    cluster.apply(&pinned("holder").container(port).cpu(cluster.cpu() - 500).pod());
    cluster.wait_for_output("pod holder", "Running");
    cluster.kubectl("taint node n2 reserved:NoExecute");

    for (name, app, status) in [
        ("memory", pinned("memory").container("resources: {requests: {memory: 100Ti}}"), "OutOfmemory"),
        ("all", pinned("all").cpu(501).spec(selector).container(port), "OutOfcpu"),
        ("selector", pinned("selector").spec(selector).container(port), "NodeAffinity"),
        ("port", pinned("port").container(port), "NodePorts"),
        ("exact", pinned("exact").cpu(500), "Running"),
        ("device", pinned("device").container("resources: {limits: {example.com/gpu: 1}}"), "Running"),
    ] {
        let report = cluster.release(&app.pod());
        cluster.wait_for_output(&format!("pod {name}"), status);
        match status {
            "Running" => assert_verdict(&report, "safe", true, "1 pod is added"),
            reason => assert_verdict(&report, "unsafe", true, reason),
        }
    }

    // The taint eviction controller deletes these pods, so only their Events remain.
    let report = cluster.release(&App::new("taint").spec("nodeName: n2").deployment(1));
    cluster.wait_for_output("events", "TaintToleration");
    assert_verdict(&report, "stalls", true, "TaintToleration");
}

#[test]
#[ignore = "requires real nodes"]
fn on_real_nodes_a_pinned_rollout_stalls_unless_the_old_pod_stops_first() {
    let cluster = RealCluster::start();
    let app = App::new("pinned").spec("nodeName: n2");
    cluster.run_on_n2(&app.clone().cpu(cluster.cpu() - 500).deployment(1));

    let next = app.cpu(cluster.cpu() - 400);
    assert_verdict(&cluster.release(&next.deployment(1)), "stalls", true, "OutOfcpu");
    cluster.wait_for_output("pods", "OutOfcpu");

    let report = cluster
        .release(&next.workload("Deployment", "strategy: {rollingUpdate: {maxSurge: 0, maxUnavailable: 1}}"));
    cluster.kubectl("rollout status deploy/pinned --timeout=2m");
    assert_eq!(report["rollouts"][0]["state"], "finished", "{report:#}");
}

#[test]
#[ignore = "requires real nodes"]
fn on_real_nodes_only_a_critical_pod_is_admitted_under_disk_pressure() {
    let cluster = RealCluster::start();
    cluster.on_node("n2", "fallocate -l 1900M /var/lib/fill");
    cluster.wait_for_output("node n2 -o yaml", "node.kubernetes.io/disk-pressure");

    let critical = App::new("critical").spec("nodeName: n2, priorityClassName: system-node-critical");
    assert_eq!(cluster.release(&critical.pod())["pods"][0]["outcome"], "added");
    cluster.wait_for_output("pod critical -o yaml", "containerStatuses");

    let report = cluster.release(&App::new("logs").workload("DaemonSet", ""));
    cluster.wait_for_output("pods -l app=logs", "Evicted");
    assert_verdict(&report, "stalls", true, "DiskPressure");
}

#[test]
#[ignore = "requires real nodes"]
fn on_real_nodes_a_drain_strands_the_pod_whose_image_only_its_node_has() {
    let cluster = RealCluster::start();
    cluster.on_node("n2", "ctr -n k8s.io images tag docker.io/library/busybox:1 docker.io/library/local:1");
    let local = App::new("local").container("image: 'local:1', imagePullPolicy: Never");
    let shared = App::new("shared").container("imagePullPolicy: Never");
    cluster.run_on_n2(&(local.deployment(1) + &shared.deployment(1)));
    cluster.wait_for_output("node n1 -o yaml", "busybox");

    let report = cluster.schedscope("whatif drain n2");
    cluster.kubectl("drain n2");
    cluster.wait_for_output("pods -l app=local", "ErrImageNeverPull");
    cluster.wait_for_output("pods -l app=shared", "Running");

    assert_verdict(&report, "unsafe", true, "lacks its image local:1");
    assert_eq!([0, 1].map(|index| &report["workloads"][index]["impact"]), ["down", "brief-downtime"]);
}

#[test]
#[ignore = "requires real nodes"]
fn on_real_nodes_a_drain_is_not_called_safe_after_a_mounted_config_map_is_deleted() {
    let cluster = RealCluster::start();
    cluster.kubectl("create configmap settings");
    let app = App::new("stale")
        .spec("volumes: [{name: settings, configMap: {name: settings}}]")
        .container("volumeMounts: [{name: settings, mountPath: /settings}]");
    cluster.run_on_n2(&(app.deployment(2) + &app.budget()));
    assert_verdict(&cluster.schedscope("whatif drain n2"), "safe", true, "2 pods are rescheduled");

    cluster.kubectl("delete configmap settings");
    wait_for("a kubelet to repeat the failure", || {
        cluster.get("events --field-selector reason=FailedMount")["items"][0]["count"].as_u64() > Some(2)
    });
    let report = cluster.schedscope("whatif drain n2");

    assert!(!cluster.command("kubectl", "drain n2 --timeout=20s").output().unwrap().status.success());
    cluster.wait_for_output("pods", "ContainerCreating");
    assert_verdict(&report, "unknown", false, "ConfigMap settings is gone");
}

#[test]
#[ignore = "requires real nodes"]
fn on_real_nodes_deleting_a_mirror_pod_frees_nothing() {
    let cluster = RealCluster::start();
    let large = |name| App::new(name).cpu(cluster.cpu() - 500);
    std::fs::write(cluster.path("cluster/n2/manifests/agent.yaml"), large("agent").pod()).unwrap();
    cluster.wait_for_output("pods", "Running");
    cluster.kubectl("cordon n1");
    cluster.apply(&large("worker").pod());
    cluster.wait_for_output("pod worker -o yaml", "Insufficient cpu");

    let report = cluster.schedscope("whatif delete pod agent-n2");
    cluster.kubectl("delete pod agent-n2");
    cluster.wait_for_output("pods -l app=agent", "Running");

    assert_ne!(cluster.get("pod worker")["status"]["phase"], "Running");
    assert_verdict(&report, "no-effect", true, "deleted and recreated");
    assert_eq!(report["staticPods"][0], "default/agent-n2");
}

#[test]
#[ignore = "requires real nodes"]
fn on_real_nodes_an_untried_revision_and_an_unsafe_sysctl_make_a_verdict_uncertain() {
    let cluster = RealCluster::start();
    let broker = |app: App| app.workload("StatefulSet", "updateStrategy: {type: OnDelete}");
    cluster.kubectl("cordon n1");
    cluster.apply(&broker(App::new("broker")));
    cluster.wait_for_output("sts", "1/1");
    cluster.kubectl("uncordon n1");
    cluster.apply(&broker(App::new("broker").running("exit 1")));
    cluster.kubectl("wait sts/broker --for=jsonpath={.status.observedGeneration}=2");

    let report = cluster.schedscope("whatif drain n2");
    cluster.kubectl("drain n2");
    cluster.wait_for_output("pods", "CrashLoopBackOff");
    assert_verdict(&report, "unknown", false, "untried-revision");

    let tuned =
        App::new("tuned").spec("securityContext: {sysctls: [{name: net.core.somaxconn, value: '9'}]}");
    let report = cluster.release(&tuned.deployment(1));
    cluster.wait_for_output("pods", "SysctlForbidden");
    assert_verdict(&report, "unknown", false, "unsafe-sysctl");
}
