//! Tests that an absent operator cannot stop a cluster, and that other users can find out who has paused it.

use std::time::Duration;

use serde_json::json;

use super::arming::{holder, kube_scheduler};
use super::confirmation::{attach_and_review_eviction, pending};
use super::console::open;
use super::harness::{ControlPlane, Options, is_bound};
use super::serve_process::ServeProcess;
use crate::support::pty::PtyCommand;
use crate::support::wait::{holds_within, wait_for};

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn keys_keep_a_paused_console_armed_and_without_them_it_counts_down_and_disarms() {
    let cluster = ControlPlane::start(Options::default());
    cluster.create_node("n0", "z0");
    let mut terminal = open(&cluster, &["--operate", "--paused", "--operator-timeout=8s"]);
    terminal.wait_text("holds Lease");
    cluster.create_pod("web", "default-scheduler", "10m");

    let has_given_way = holds_within(Duration::from_secs(10), || {
        terminal.press("j");
        holder(&cluster, "kube-scheduler").is_none()
    });
    assert!(!has_given_way);

    terminal.wait_text("Pods wait: disarming in").wait_text("Disarmed, because pods waited");
    wait_for("the Lease is released", || holder(&cluster, "kube-scheduler").is_none());
    assert!(!is_bound(&cluster, "web"));
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn serve_resumes_and_holds_the_pod_of_an_unanswered_eviction() {
    let cluster = ControlPlane::start(Options::default());
    let served = ServeProcess::start(&cluster, &["--operator-timeout=8s"]);
    let terminal = attach_and_review_eviction(&cluster, &served);
    cluster.create_pod("web", "ours", "10m");

    terminal.wait_text("Pods wait: resuming").wait_text("Resumed without confirmation");
    wait_for("other pods go on", || is_bound(&cluster, "web"));
    wait_for("the preemptor is held", || pending(&cluster).contains("did not confirm the eviction of"));
    assert!(cluster.pod("bare").is_some());

    // The documentation has this patch, for a scheduler without a console.
    let patch = json!({"status": {"conditions": [{"type": "PodScheduled", "$patch": "delete"}]}});
    let path = "/api/v1/namespaces/default/pods/urgent/status";
    cluster.send("PATCH", path, "application/strategic-merge-patch+json", &patch).unwrap();
    wait_for("the released pod preempts", || is_bound(&cluster, "urgent"));
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn pending_names_the_user_of_a_paused_leader() {
    let cluster = ControlPlane::start(Options::default());
    cluster.create_node("n0", "z0");
    let kubeconfig = cluster.kubeconfig();
    let config = tempfile::NamedTempFile::new().unwrap();

    for scheduler in ["default-scheduler", "mine"] {
        let text = format!(
            "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n\
             profiles:\n- schedulerName: {scheduler}\n"
        );
        std::fs::write(&config, text).unwrap();
        let arguments = ["live", "--operate", "--paused", "--config", config.path().to_str().unwrap()];
        let _terminal = PtyCommand::new(&arguments)
            .env("USER", "ann")
            .env("KUBECONFIG", kubeconfig.to_str().unwrap())
            .start();
        cluster.create_pod("web", scheduler, "10m");

        wait_for("pending names the holder", || {
            let report = pending(&cluster);
            report.contains("schedscope_ann@") && report.contains(&format!("holds the Lease of {scheduler}"))
        });
        cluster.delete_pod("web");
    }
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn a_leader_that_stops_while_the_arming_prompt_names_it_is_not_replaced() {
    let cluster = ControlPlane::start(Options::default());
    let mut rival = kube_scheduler(&cluster);
    wait_for("the rival leads", || holder(&cluster, "kube-scheduler").is_some());
    let mut terminal = open(&cluster, &[]);
    terminal.send(":arm\r").wait_text("kube-system/kube-scheduler.");

    rival.end();
    terminal.send("test\r").wait_text("standby, Lease free");
}
