//! Makes kubelets reject, evict and hold up pods, and checks the causes and the advice.

use super::manifests::App;
use super::real_cluster::{RealCluster, stdout_of};
use crate::support::process::program;
use crate::support::wait::wait_for_with;

/// Asserts that `explain` and `fix` give a cause with this code, whose message has a text.
#[track_caller]
fn assert_cause(cluster: &RealCluster, subject: &str, code: &str, text: &str) {
    let explanation = cluster.schedscope(&format!("explain {subject}"));
    let fixes = cluster.schedscope(&format!("fix {subject}"));
    for report in [&explanation["diagnosis"], &fixes] {
        assert_eq!(report["cause"]["code"], code, "{subject}: {report:#}");
        assert!(report["cause"]["message"].as_str().unwrap().contains(text), "{subject}: {report:#}");
    }
}

#[test]
#[ignore = "requires real nodes"]
fn on_real_nodes_a_workload_that_its_kubelet_rejects_runs_after_the_advice() {
    let cluster = RealCluster::start();
    let large = |name| App::new(name).cpu(cluster.cpu() * 3 / 4);
    cluster.apply(&large("holder").spec("nodeName: n1").pod());
    cluster.wait_for_output("pod holder", "Running");
    cluster.apply(&large("pinned").spec("nodeName: n1").deployment(1));
    cluster.wait_for_output("pods -l app=pinned", "OutOfcpu");

    assert_cause(&cluster, "deploy/pinned", "kubelet-rejected", "OutOfcpu");
    assert_eq!(cluster.schedscope("pending")["groups"][0]["cause"]["code"], "kubelet-rejected");
    let advice = &cluster.schedscope("fix deploy/pinned")["nextSteps"][0]["message"];
    assert!(advice.as_str().unwrap().starts_with("Remove nodeName"), "{advice}");

    cluster.apply(&large("pinned").deployment(1));
    cluster.kubectl("rollout status deploy/pinned --timeout=2m");
    assert_eq!(cluster.schedscope("fix deploy/pinned")["outcome"], "scheduled");
}

#[test]
#[ignore = "requires real nodes"]
fn on_real_nodes_disk_pressure_explains_a_pod_and_a_daemon_set() {
    let cluster = RealCluster::start();
    cluster.apply(
        &(App::new("victim").spec("nodeName: n2").pod() + &App::new("logs").workload("DaemonSet", "")),
    );
    cluster.kubectl("rollout status ds/logs --timeout=2m");
    cluster.wait_for_output("pod victim", "Running");

    cluster.on_node("n2", "fallocate -l 1900M /var/lib/fill");
    cluster.wait_for_output("pod victim", "Completed");
    cluster.wait_for_output("pods -l app=logs", "Evicted");

    assert_cause(&cluster, "victim", "kubelet-evicted", "low on ephemeral-storage");
    // The controller deletes each rejected pod before it creates the next, which the kubelet has yet to see.
    let pending = || cluster.schedscope("pending")["groups"].to_string();
    wait_for_with("the rejection", || pending().contains("the node has DiskPressure"), pending);
}

#[test]
#[ignore = "requires real nodes"]
fn on_real_nodes_each_end_of_a_pod_is_explained() {
    let cluster = RealCluster::start();
    let app = |name| App::new(name).spec("nodeName: n1, restartPolicy: Never");
    let fill = "dd if=/dev/zero of=/tmp/fill bs=1M count=20; httpd -f";
    let ends = [
        ("exits", app("exits").running("exit 3"), "pod-failed", "exited with code 3"),
        ("overdue", app("overdue").spec("activeDeadlineSeconds: 5"), "pod-failed", "activeDeadlineSeconds"),
        ("windows", app("windows").spec("os: {name: windows}"), "kubelet-rejected", "operating system"),
        (
            "sysctl",
            app("sysctl").spec("securityContext: {sysctls: [{name: net.core.somaxconn, value: '9'}]}"),
            "kubelet-rejected",
            "unsafe sysctl",
        ),
        (
            "writes",
            app("writes").running(fill).container("resources: {limits: {ephemeral-storage: 5Mi}}"),
            "kubelet-evicted",
            "ephemeral-storage limit",
        ),
    ];
    cluster.apply(&ends.iter().map(|(_, app, ..)| app.pod()).collect::<String>());
    cluster.apply(&app("done").running("true").spec("schedulerName: other").workload("Job", ""));

    for (name, _, code, text) in ends {
        cluster.kubectl(&format!("wait pod/{name} --for=jsonpath={{.status.phase}}=Failed --timeout=3m"));
        assert_cause(&cluster, name, code, text);
    }

    for command in ["explain writes\n", "fix default/writes\n"] {
        let console = stdout_of(cluster.command(program(), "live --plain").input(command));
        assert!(console.contains("ephemeral-storage limit"), "{command}{console}");
    }

    cluster.wait_for_output("job done", "Complete");
    let headline = &cluster.schedscope("explain job/done")["headline"];
    assert!(headline.as_str().unwrap().ends_with("has succeeded on n1."), "{headline}");
}

#[test]
#[ignore = "requires real nodes"]
fn on_real_nodes_a_hook_a_sidecar_and_a_missing_command_have_different_causes() {
    let cluster = RealCluster::start();
    let sidecar = "initContainers: [{name: proxy, image: 'busybox:1', command: [httpd, -f], restartPolicy: Always, \
                   startupProbe: {tcpSocket: {port: 81}, failureThreshold: 99}}]";
    cluster.apply(
        &App::new("hook").container("lifecycle: {postStart: {exec: {command: [nc, -lp, '81']}}}").pod(),
    );
    cluster.apply(&App::new("sidecar").spec(sidecar).pod());
    cluster.apply(&App::new("command").container("command: [/nope]").pod());
    cluster.kubectl(
        "wait pod/command --for=jsonpath={.status.containerStatuses[0].restartCount}=3 --timeout=3m",
    );

    assert_cause(&cluster, "hook", "post-start-hook", "postStart");
    assert_cause(&cluster, "sidecar", "init-container", "sidecar proxy has not passed its startup probe");
    assert_cause(&cluster, "command", "not-ready", "cannot start the process of container app");
}

#[test]
#[ignore = "requires real nodes"]
fn on_real_nodes_the_printed_command_reverts_a_resize_that_keeps_a_pod_out() {
    let cluster = RealCluster::start();
    let cpu = cluster.cpu();
    cluster.kubectl("cordon n2");
    cluster.apply(&(App::new("grow").cpu(300).pod() + &App::new("filler").cpu(cpu - 800).pod()));
    cluster.kubectl("wait --for=condition=Ready pods --all --timeout=2m");

    for (millicores, reason, text) in
        [(cpu + 500, "Infeasible", "lacks 0.5 cpu even"), (1000, "Deferred", "lacks 0.2 cpu")]
    {
        let container = format!(r#"{{"name":"app","resources":{{"requests":{{"cpu":"{millicores}m"}}}}}}"#);
        cluster.kubectl(&format!(
            r#"patch pod grow --subresource resize -p {{"spec":{{"containers":[{container}]}}}}"#
        ));
        cluster.wait_for_output("pod grow -o yaml", reason);
        assert_cause(&cluster, "grow", "resize-pending", text);
    }

    cluster.apply(&App::new("small").cpu(400).spec("nodeSelector: {kubernetes.io/hostname: n1}").pod());
    cluster.wait_for_output("pod small -o yaml", "Insufficient cpu");
    let fixes = cluster.schedscope("fix small");
    stdout_of(cluster.command("sh", "-c").arg(fixes["nextSteps"][0]["change"].as_str().unwrap()));

    cluster.kubectl("wait --for=condition=Ready pod/small --timeout=2m");
    assert_eq!(cluster.schedscope("fix grow")["outcome"], "scheduled");
}
