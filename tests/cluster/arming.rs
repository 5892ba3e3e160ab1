//! Tests that the console shows the mode of the live scheduler, and that it holds a Lease only to schedule.

use std::time::Duration;

use serde_json::json;

use super::console::{arm, bound, create_preemptor, open, sentinel_node};
use super::harness::{ControlPlane, Live, Options, configuration, controlplane, is_bound};
use super::serve_process::ServeProcess;
use crate::support::pty::{PtyCommand, Terminal, state};
use crate::support::wait::{holds_within, wait_for};

fn header(terminal: &Terminal) -> String {
    terminal.text().lines().next().unwrap().to_owned()
}

/// Returns the holder of a Lease in `kube-system`, if it has one.
pub fn holder(cluster: &ControlPlane, name: &str) -> Option<String> {
    let leases = cluster.list("coordination.k8s.io/v1", "Lease", "leases", Some("kube-system"));
    let lease = leases.iter().find(|lease| lease["metadata"]["name"] == name)?;
    lease["spec"]["holderIdentity"].as_str().filter(|holder| !holder.is_empty()).map(ToOwned::to_owned)
}

pub fn kube_scheduler(cluster: &ControlPlane) -> ServeProcess {
    ServeProcess::spawn(controlplane(), &["kube-scheduler"], &cluster.kubeconfig(), &[])
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn arming_in_the_history_or_a_fork_returns_to_the_present_and_writes_nothing() {
    let cluster = ControlPlane::start(Options::default());
    create_preemptor(&cluster);
    cluster.create_pod("small", "default-scheduler", "10m");
    let before = cluster.pods();
    let mut terminal = open(&cluster, &[]);
    terminal.wait_text("would preempt 2");
    for (n_nodes, keys, place) in [(2, "b", "PAST of"), (3, ":fork\r", "FORK of")] {
        terminal.send(":run\r").wait_text("\u{25b6} running");
        terminal.send(keys).wait_text(place).wait_text("live observes only");
        arm(&mut terminal);
        terminal.wait_text("LIVE test").wait_text("\u{2016} paused").wait_text("holds Lease, 2 pods wait");
        sentinel_node(&cluster, &terminal, n_nodes);
        assert_eq!(cluster.pods(), before, "after {place}");
        terminal.send(":disarm\r").wait_text("observes only");
    }
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn the_history_shows_and_pauses_the_live_scheduler_and_never_steps_it() {
    let cluster = ControlPlane::start(Options::default());
    cluster.create_node("n0", "z0");
    cluster.create_pod("one", "default-scheduler", "10m");
    let mut terminal = open(&cluster, &["--operate"]);
    terminal.wait_text("newly bound 1");
    terminal.send(":show cycle\rb").wait_text("PAST of").wait_text("live ARMED").wait_text("live running");
    assert!(!header(&terminal).contains("paused"), "{}", header(&terminal));

    terminal.send(":pause\r").wait_text("live paused");
    cluster.create_pod("two", "default-scheduler", "10m");
    terminal.wait_text("holds Lease, 1 pod waits");
    terminal.send("nnnn").wait_text("this is the end of the history");
    terminal.send("nsn").redraw();
    assert!(header(&terminal).contains("PAST of"));
    terminal.send(":goto end\r").wait_text("LIVE test");
    sentinel_node(&cluster, &terminal, 2);
    assert_eq!(bound(&cluster), 1);

    // The footer names the pod before the table does, whose report can be a second old.
    terminal.send(":show pending\r/two\r").wait_text("/two \u{2500}").wait_text("pod/two");
    terminal.wait_text("n schedule default/two");
    terminal.send("n");
    wait_for("the step on the overview binds the pod", || is_bound(&cluster, "two"));

    terminal.send(":pods\r").wait_text("READY");
    terminal.send("s").wait_text("PAST of").wait_text("default/one \u{b7} prio 0");
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn disarming_hands_the_lease_to_kube_scheduler_and_arming_again_names_it() {
    let cluster = ControlPlane::start(Options::default());
    cluster.create_node("n0", "z0");
    cluster.create_pod("one", "default-scheduler", "10m");
    let mut terminal = open(&cluster, &[]);
    arm(&mut terminal);
    terminal.send(":disarm\r").wait_text("observes only");
    wait_for("the Lease is released", || holder(&cluster, "kube-scheduler").is_none());
    let _theirs = kube_scheduler(&cluster);
    wait_for("kube-scheduler binds the pod", || is_bound(&cluster, "one"));

    let theirs = holder(&cluster, "kube-scheduler").unwrap();
    terminal.send(":arm\r").wait_text(&format!("others   {theirs:.60}"));
    terminal.send("test\r").wait_text(&format!("standing by: {theirs}"));
    assert!(header(&terminal).contains("standby"));
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn a_scheduler_without_a_lease_needs_arm_anyway_and_its_next_binding_disarms() {
    let cluster = ControlPlane::start(Options { has_scheduler: true, ..Options::default() });
    cluster.create_node("n0", "z0");
    let mut terminal = open(&cluster, &[]);
    cluster.create_pod("one", "default-scheduler", "10m");
    terminal.wait_text("agreement 100");

    terminal
        .send(":arm\r")
        .wait_text("another scheduler bound default/one to n0")
        .wait_text("will be refused");
    terminal.send("test\r").wait_text("Not armed, because another scheduler");
    terminal.send(":arm anyway\r").wait_text("Overridden by :arm anyway");
    terminal.send("test\r").wait_text("holds Lease");

    let mut n_pods = 0;
    wait_for("a binding after the handover disarms the session", || {
        n_pods += 1;
        cluster.create_pod(&format!("p{n_pods}"), "default-scheduler", "10m");
        holds_within(Duration::from_secs(1), || header(&terminal).contains("observes only"))
    });
    wait_for("the Lease is released", || holder(&cluster, "kube-scheduler").is_none());

    // A key removes the notice.
    terminal
        .press("2")
        .wait_gone("disarmed, because")
        .wait_text("Disarmed, because another scheduler bound default/p");
    terminal.send(":arm\r").wait_text("will be refused");
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn the_pod_of_a_scheduler_without_election_prevents_arming() {
    let cluster = ControlPlane::start(Options::default());
    let container = json!({"name": "c", "image": "x", "command": ["kube-scheduler", "--leader-elect=false"]});
    let metadata = json!({"namespace": "kube-system", "name": "kube-scheduler-minikube"});
    let spec = json!({"nodeName": "minikube", "containers": [container]});
    cluster.create("pods", json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}));
    let path = "/api/v1/namespaces/kube-system/pods/kube-scheduler-minikube/status";
    cluster
        .send("PATCH", path, "application/merge-patch+json", &json!({"status": {"phase": "Running"}}))
        .unwrap();

    let live = Live::start_raw(&cluster.kubeconfig(), &["--operate"]);
    live.notice("kube-system/kube-scheduler-minikube runs with --leader-elect=false");
    assert_eq!(holder(&cluster, "kube-scheduler"), None);
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn a_second_scheduler_takes_the_lease_of_kube_scheduler_only_if_its_configuration_names_it() {
    let cluster = ControlPlane::start(Options::default());
    let config = configuration("mine", "");
    let arguments = ["--operate", "--config", config.path().to_str().unwrap()];
    let held = || {
        let live = Live::start_raw(&cluster.kubeconfig(), &arguments);
        live.notice("ARMED");
        let held = ["mine", "kube-scheduler"].map(|lease| holder(&cluster, lease).is_some());
        assert_eq!(live.end(), Some(0));
        held
    };
    assert_eq!(held(), [true, false]);
    let text = std::fs::read_to_string(config.path()).unwrap();
    std::fs::write(
        config.path(),
        text.replace("leaderElection:", "leaderElection:\n  resourceName: kube-scheduler"),
    )
    .unwrap();
    assert_eq!(held(), [false, true]);
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn a_forbidden_lease_is_reported_with_a_rule_that_grants_it() {
    let cluster = ControlPlane::start(Options { tokens: "ann,ann,ann,\"users\"\n", ..Options::default() });
    let live = Live::start_raw(&cluster.kubeconfig_of("ann"), &["--operate"]);
    let notice = live.notice("is forbidden; add to a Role in kube-system: ");
    let rule: serde_json::Value =
        serde_saphyr::from_str(notice.split_once("kube-system: ").unwrap().1).unwrap();
    let (version, metadata) =
        ("rbac.authorization.k8s.io/v1", json!({"namespace": "kube-system", "name": "lease"}));
    cluster.create(
        "roles",
        json!({"apiVersion": version, "kind": "Role", "metadata": metadata, "rules": [rule]}),
    );
    cluster.create(
        "rolebindings",
        json!({
            "apiVersion": version, "kind": "RoleBinding", "metadata": metadata,
            "roleRef": {"kind": "Role", "name": "lease"}, "subjects": [{"kind": "User", "name": "ann"}],
        }),
    );
    wait_for("the Lease is acquired", || holder(&cluster, "kube-scheduler").is_some());
    live.end();
    assert_eq!(holder(&cluster, "kube-scheduler"), None, "the rule also allows the release");
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn ctrl_z_disarms_and_releases_the_lease_before_the_process_stops() {
    let cluster = ControlPlane::start(Options::default());
    let kubeconfig = cluster.kubeconfig();
    let suspensions: [(_, fn(&mut Terminal)); 3] = [
        (None, |terminal| _ = terminal.send("\x1a")),
        (None, |terminal| _ = terminal.send(":edit config\r")),
        (Some("--plain"), |terminal| terminal.signal("TSTP")),
    ];

    for (flag, suspend) in suspensions {
        let arguments =
            [&["live", "--operate", "--kubeconfig", kubeconfig.to_str().unwrap()], flag.as_slice()].concat();
        let mut terminal =
            PtyCommand::new(&arguments).env("EDITOR", "sh -c 'kill -TSTP $PPID; read line'").start();
        terminal.wait_text("ARMED").wait_gone("nodes ?");

        suspend(&mut terminal);
        terminal.wait_until("the process to stop", || state(terminal.pid()) == Some('T'));
        assert_eq!(holder(&cluster, "kube-scheduler"), None);

        terminal.signal("CONT");
        terminal.send("\r:where\r").wait_text("observes only");
    }
}
