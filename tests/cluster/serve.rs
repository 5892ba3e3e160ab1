//! Tests for the headless scheduler: health checks, metrics, authorization, shutdown and attached consoles.

use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use serde_json::{Value, json};

use super::harness::{ControlPlane, Options, is_bound};
use super::serve_process::ServeProcess;
use crate::support::pty::{PtyCommand, kill};
use crate::support::wait::wait_for;

const ADMIN: &str = "schedscope-test-admin";

pub(super) fn mode_of(path: &Path) -> u32 {
    std::fs::metadata(path).unwrap().permissions().mode() & 0o777
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn serve_schedules_authorizes_requests_and_releases_the_lease() {
    let cluster = ControlPlane::start(Options {
        tokens: "unprivileged,unprivileged,unprivileged,\"\"\n",
        ..Options::default()
    });
    cluster.create_node("n0", "z0");
    let mut served = ServeProcess::start(&cluster, &[]);
    cluster.create_pod("fits", "ours", "100m");
    cluster.create_pod("big", "ours", "64");
    let is_bound = || cluster.pod("fits").is_some_and(|pod| pod["spec"].get("nodeName").is_some());
    wait_for("it binds", is_bound);

    let ready = "[+]leaderElection ok\n[+]shutdown ok\n[+]sched-handler-sync ok\nreadyz check passed\n";
    assert_eq!(served.get(&cluster, ADMIN, "/readyz?verbose"), Some((200, ready.to_owned())));
    assert_eq!(served.get(&cluster, "", "/livez"), Some((200, "ok".to_owned())));
    assert_eq!(served.status(&cluster, ADMIN, "/debug/pprof/"), Some(404));
    assert_eq!(served.status(&cluster, "wrong", "/livez"), Some(401));
    let (status, text) = served.get(&cluster, "", "/metrics").unwrap();
    let denial: Value = serde_json::from_str(&text).unwrap();
    let message = "forbidden: User \"system:anonymous\" cannot get path \"/metrics\"";
    assert_eq!((status, denial["message"].as_str()), (403, Some(message)));
    assert_eq!(served.status(&cluster, "unprivileged", "/metrics"), Some(403));

    let metric = |line: &str| {
        let (_, text) = served.get(&cluster, ADMIN, "/metrics").unwrap();
        text.lines().any(|known| known == line)
    };
    wait_for("the attempts are counted", || {
        metric("scheduler_schedule_attempts_total{profile=\"ours\",result=\"scheduled\"} 1")
            && metric("scheduler_pending_pods{queue=\"unschedulable\"} 1")
            && metric("scheduler_unschedulable_pods{plugin=\"NodeResourcesFit\",profile=\"ours\"} 1")
            && metric("leader_election_master_status{name=\"ours\"} 1")
    });
    let (_, resources) = served.get(&cluster, ADMIN, "/metrics/resources").unwrap();
    assert!(resources.contains("kube_pod_resource_request{namespace=\"default\",node=\"n0\",pod=\"fits\""));
    let (_, configz) = served.get(&cluster, ADMIN, "/configz").unwrap();
    let configz: Value = serde_json::from_str(&configz).unwrap();
    assert_eq!(configz["componentconfig"]["profiles"][0]["schedulerName"], "ours");

    assert_eq!(served.end(), Some(0), "{}", served.log());
    let leases = cluster.list("coordination.k8s.io/v1", "Lease", "leases", Some("kube-system"));
    let lease = leases.iter().find(|lease| lease["metadata"]["name"] == "ours").unwrap();
    assert_eq!(lease["spec"]["holderIdentity"].as_str().unwrap_or_default(), "");
    let log = served.log();
    assert!(log.contains("\"Successfully bound pod to node\" pod=\"default/fits\" node=\"n0\""), "{log}");
    assert!(!log.contains(ADMIN), "a token is in the log");
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn serve_exits_when_the_lease_is_lost() {
    let mut cluster = ControlPlane::start(Options::default());
    let flags = [
        "--leader-elect-lease-duration=4s",
        "--leader-elect-renew-deadline=3s",
        "--leader-elect-retry-period=1s",
    ];
    let mut served = ServeProcess::start(&cluster, &flags);
    wait_for("the lease is acquired", || served.log().contains("Successfully acquired lease"));
    cluster.stop();
    assert_eq!(served.wait(), Some(1));
    assert!(served.log().contains("\"Leaderelection lost\""), "{}", served.log());
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn scheduling_resumes_when_the_last_console_detaches() {
    let cluster = ControlPlane::start(Options::default());
    cluster.create_node("n0", "z0");
    let served = ServeProcess::start(&cluster, &["--leader-elect=false"]);
    let socket = served.socket();
    let arguments = ["attach", "--operate", "--socket", socket.to_str().unwrap()];
    let mut console = PtyCommand::new(&arguments).size(120, 36).start();
    console.wait_text("in control");
    console.send(":confirm on\r:break outcome == Unschedulable\r");
    console.wait_text("breakpoint 1: outcome");
    cluster.create_pod("big", "ours", "64");
    console.wait_text("\u{2016} ");
    cluster.create_pod("unconfirmed", "ours", "1m");
    console.send(":run\r").wait_text("asking");
    console.send(":pause\r").wait_text("\u{2016} ");
    cluster.create_pod("queued", "ours", "1m");
    assert!(!is_bound(&cluster, "unconfirmed"));

    kill("KILL", console.pid());
    wait_for("the waiting pods are bound", || {
        is_bound(&cluster, "unconfirmed") && is_bound(&cluster, "queued")
    });
    cluster.create_pod("also-big", "ours", "64");
    cluster.create_pod("later", "ours", "1m");
    wait_for("the breakpoint is gone", || is_bound(&cluster, "later"));
    assert!(served.log().contains("The last console detached"), "{}", served.log());
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn consoles_attach_and_only_one_has_control() {
    let cluster = ControlPlane::start(Options::default());
    cluster.create_node("n0", "z0");
    let mut served = ServeProcess::start(&cluster, &["--leader-elect=false"]);
    cluster.create_pod("big", "ours", "64");
    let socket = served.socket();
    assert_eq!((mode_of(&socket), mode_of(socket.parent().unwrap())), (0o600, 0o700));
    let path = socket.to_str().unwrap();
    let mut operator = PtyCommand::new(&["attach", "--operate", "--socket", path]).size(120, 36).start();
    operator.wait_text("pod/big").wait_text("in control");
    let mut viewer = PtyCommand::new(&["attach", "--socket", path]).size(120, 36).start();
    viewer.wait_text("pod/big");
    viewer.wait_text("view only");
    viewer.send(":control take\r").wait_text("has control");
    operator.send(":control release\r").wait_text("view only");
    viewer.send(":control take\r").wait_text("in control");
    // Killing a console releases control.
    kill("KILL", viewer.pid());
    wait_for("the disconnect is logged", || served.log().matches("Console d").count() == 1);
    operator.send(":control take\r").wait_text("in control");
    assert_eq!(served.end(), Some(0), "{}", served.log());
    assert!(!socket.exists());
    operator.wait_exit();
    operator.assert_restored();
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn serve_preempts_for_a_deferred_resize_with_the_role_of_kube_scheduler() {
    let cluster = ControlPlane::start(Options {
        tokens: "scheduler,system:kube-scheduler,scheduler,\"\"\n",
        ..Options::default()
    });
    cluster.create_node("n0", "z0");
    cluster.create_pod_with("batch", "ours", "2", json!({"nodeName": "n0"}));
    cluster.create_pod_with(
        "db",
        "ours",
        "3",
        json!({"nodeName": "n0", "priorityClassName": "system-cluster-critical"}),
    );
    let flags = ["--leader-elect=false", "--kubernetes-version=1.38"];
    let served = ServeProcess::start_as(&cluster, &cluster.kubeconfig_of("scheduler"), &flags);

    let status = json!({"status": {
        "conditions": [{"type": "PodResizePending", "status": "True", "reason": "Deferred"}],
        "containerStatuses": [{"name": "c", "allocatedResources": {"cpu": "1", "memory": "64Mi"}}],
    }});
    let path = "/api/v1/namespaces/default/pods/db/status";
    cluster.send("PATCH", path, "application/merge-patch+json", &status).unwrap();

    let condition = |type_: &str| {
        let pod = cluster.pod("db")?;
        pod["status"]["conditions"].as_array()?.iter().find(|it| it["type"] == type_).cloned()
    };
    wait_for("the resize is evaluated", || condition("SchedulerEvaluationCompleted").is_some());

    assert_eq!(condition("SchedulerEvaluationCompleted").unwrap()["observedGeneration"], 1);
    assert_eq!(condition("PodScheduled"), None);
    assert_eq!(cluster.pod("batch"), None, "{}", served.log());
}
