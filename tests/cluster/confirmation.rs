//! Tests that the console shows a whole decision before its first irreversible write, and lets the operator change it.

use std::time::Duration;

use serde_json::{Value, json};

use super::console::{
    arm, audit_lines, bound, create_preemptor, create_priority_class, node_of, open, sentinel_node,
};
use super::harness::{ControlPlane, Options, is_bound};
use super::serve_process::ServeProcess;
use crate::support::process::Command;
use crate::support::pty::{PtyCommand, Terminal};
use crate::support::wait::{holds_within, pause, wait_for};

pub const GANG_GATES: &str = "GenericWorkload=true,GangScheduling=true";

/// Creates a gang with the members `NAME-0` to `NAME-2`.
pub fn create_gang(cluster: &ControlPlane, name: &str) {
    cluster.create(
        "podgroups",
        json!({
            "apiVersion": "scheduling.k8s.io/v1alpha2", "kind": "PodGroup",
            "metadata": {"namespace": "default", "name": name},
            "spec": {"schedulingPolicy": {"gang": {"minCount": 3}}},
        }),
    );
    for i in 0..3 {
        cluster.create_pod_with(
            &format!("{name}-{i}"),
            "default-scheduler",
            "10m",
            json!({"schedulingGroup": {"podGroupName": name}}),
        );
    }
}

/// Creates a pod with an unbound claim, and the local volume `NAME-NODE` for it on each node.
pub fn create_pod_with_volume(cluster: &ControlPlane, name: &str, nodes: &[&str]) {
    cluster.create(
        "storageclasses",
        json!({
            "apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": name},
            "provisioner": "kubernetes.io/no-provisioner", "volumeBindingMode": "WaitForFirstConsumer",
        }),
    );
    let (modes, size) = (json!(["ReadWriteOnce"]), json!({"storage": "1Gi"}));
    for node in nodes {
        let term = json!({"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [node]}]});
        let spec = json!({
            "storageClassName": name, "accessModes": modes, "capacity": size, "local": {"path": "/data"},
            "nodeAffinity": {"required": {"nodeSelectorTerms": [term]}},
        });
        let volume = format!("{name}-{node}");
        cluster.create("persistentvolumes", json!({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": volume}, "spec": spec}));
        cluster.make_available(&volume);
    }
    cluster.create(
        "persistentvolumeclaims",
        json!({
            "apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"namespace": "default", "name": name},
            "spec": {"storageClassName": name, "accessModes": modes, "resources": {"requests": size}},
        }),
    );
    let volumes = json!([{"name": "v", "persistentVolumeClaim": {"claimName": name}}]);
    cluster.create_pod_with(name, "default-scheduler", "10m", json!({"volumes": volumes}));
}

pub fn set_cordoned(cluster: &ControlPlane, node: &str, is_cordoned: bool) {
    let patch = json!({"spec": {"unschedulable": is_cordoned}});
    cluster.send("PATCH", &format!("/api/v1/nodes/{node}"), "application/merge-patch+json", &patch).unwrap();
}

fn run_with_confirmation(terminal: &mut Terminal) {
    arm(terminal);
    terminal.send(":confirm on\r:run\r");
}

/// Waits for a plan with this summary, and opens a prompt that can be answered at once.
pub fn review(terminal: &mut Terminal, summary: &str) {
    // Any command closes the prompt that has opened by itself.
    wait_for(&format!("the plan to {summary}"), || {
        terminal.send(":redraw\r");
        holds_within(Duration::from_secs(1), || terminal.text().contains(&format!("to review: {summary}")))
    });
    terminal.send(":confirm\r").wait_text("n decline");
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn victims_are_shown_before_they_are_touched_and_are_counted_once() {
    let cluster = ControlPlane::start(Options::default());
    create_preemptor(&cluster);
    let before = cluster.pods();
    let mut terminal = open(&cluster, &[]);
    terminal.wait_text("would preempt 2");
    run_with_confirmation(&mut terminal);
    review(&mut terminal, "evict 2 pods for default/urgent");
    terminal.wait_text("evict default/bare from n0 (NOTHING RECREATES IT)");
    terminal.wait_text("evict default/owned from n0 (controlled by ReplicaSet web)");
    assert_eq!(cluster.pods(), before);
    terminal.send("E").wait_text("bind default/urgent to n0").wait_text("preempted 2");
    assert_eq!((cluster.pods().len(), bound(&cluster)), (1, 0));
    terminal
        .escape()
        .send(":show timeline\r")
        .wait_text("2 in total")
        .wait_text("would preempt")
        .wait_text("2 predicted");
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn a_gang_is_declined_and_accepted_as_one() {
    let cluster = ControlPlane::start(Options { gates: GANG_GATES, ..Options::default() });
    cluster.create_node("n0", "z0");
    create_gang(&cluster, "train");
    let mut terminal = open(&cluster, &["--feature-gates", GANG_GATES]);
    arm(&mut terminal);
    terminal.send(":confirm on\r2").wait_text("n schedule default/train-");
    terminal.send("n");
    review(&mut terminal, "bind 3 pods of pod group default/train");
    terminal.send("n").wait_gone("n decline");
    wait_for("each member reports the rejection", || {
        cluster.pods().iter().all(|pod| pod["status"].to_string().contains("declined its plan"))
    });
    assert_eq!(bound(&cluster), 0);
    terminal.send(":confirm release train-1\r:run\r");
    review(&mut terminal, "bind 3 pods");
    terminal.send("y");
    wait_for("all members are bound", || bound(&cluster) == 3);
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn a_plan_for_a_node_that_was_cordoned_meanwhile_is_replaced() {
    let cluster = ControlPlane::start(Options::default());
    cluster.create_node("n0", "z0");
    cluster.create_pod("web", "default-scheduler", "10m");
    let mut terminal = open(&cluster, &[]);
    run_with_confirmation(&mut terminal);
    review(&mut terminal, "bind default/web to n0");
    set_cordoned(&cluster, "n0", true);
    cluster.create_node("n1", "z0");
    sentinel_node(&cluster, &terminal, 3);
    terminal
        .send("y")
        .wait_text("NodeUnschedulable rejects node n0")
        .wait_text("bind default/web to n1?")
        .wait_text("y accept");
    assert_eq!(bound(&cluster), 0);
    terminal.send("y");
    wait_for("the pod is bound", || node_of(&cluster, "web").as_deref() == Some("n1"));
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn a_volume_is_claimed_only_after_the_answer_and_on_the_picked_node() {
    let cluster = ControlPlane::start(Options::default());
    ["n0", "n1", "n2"].iter().for_each(|node| cluster.create_node(node, "z0"));
    cluster.create_pod_with("load", "default-scheduler", "3", json!({"nodeName": "n1"}));
    create_pod_with_volume(&cluster, "db", &["n0", "n1"]);
    let claimed = || -> Vec<Value> {
        let volumes = cluster.list("v1", "PersistentVolume", "persistentvolumes", None).into_iter();
        volumes
            .filter(|it| it["spec"]["claimRef"].is_object())
            .map(|it| it["metadata"]["name"].clone())
            .collect()
    };
    let directory = tempfile::tempdir().unwrap();
    let (audit, recording) = (directory.path().join("audit.jsonl"), directory.path().join("live.rec"));
    let mut terminal =
        open(&cluster, &["--audit", audit.to_str().unwrap(), "--record", recording.to_str().unwrap()]);
    terminal.wait_text("predicted 1");
    run_with_confirmation(&mut terminal);
    review(&mut terminal, "bind default/db to n0");
    terminal.wait_text("bind claim default/db to volume db-n0");
    terminal.send("n").wait_text("is held until").wait_gone("esc later");
    terminal.send(":confirm release db\r");
    review(&mut terminal, "bind default/db to n0");
    terminal.send(":cycle pick n2\r").wait_text("VolumeBinding rejects node n2");
    review(&mut terminal, "bind default/db to n0");
    terminal.wait_text("1 other feasible node");
    terminal
        .send("jp")
        .wait_text("bind claim default/db to volume db-n1")
        .wait_text("picked by the operator")
        .wait_text("y accept");
    assert_eq!(claimed(), [""; 0]);
    terminal.send("y").wait_gone("n decline");
    wait_for("the volume is claimed", || claimed() == ["db-n1"]);
    terminal.send("q");
    assert_eq!(terminal.wait_exit(), 0);

    let lines = audit_lines(&audit);
    let done =
        |verb: &str| lines.iter().find(|line| line["verb"] == verb && line["outcome"] == "done").unwrap();
    assert!(done("override").to_string().contains("default/db continues with node n1"));
    assert!(done("confirm").to_string().contains("to volume db-n1"));
    assert!(done("update")["confirmedBy"].is_string());
    let text = std::fs::read_to_string(&recording).unwrap();
    assert!(
        ["operate", "abort", "hold", "release", "selectNode"]
            .iter()
            .all(|input| text.contains(&format!("\"in\":\"{input}\"")))
    );
    let checked = Command::schedscope().args(["replay", "--check"]).arg(&recording).output().unwrap();
    assert!(checked.status.success(), "{checked:?}");
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn a_step_acts_on_the_selected_pod_and_an_eviction_is_shown_with_the_other_candidates() {
    let cluster = ControlPlane::start(Options::default());
    create_preemptor(&cluster);
    cluster.create_node("n1", "z0");
    cluster.create_pod_with("single", "default-scheduler", "3", json!({"nodeName": "n1"}));
    cluster.create_pod("small", "default-scheduler", "100m");
    let directory = tempfile::tempdir().unwrap();
    let recording = directory.path().join("live.rec");
    let mut terminal = open(&cluster, &["--record", recording.to_str().unwrap()]);

    terminal.wait_text("2 fit in the simulation");
    terminal.send("/small\r").wait_text("n try default/small in a fork");
    arm(&mut terminal);
    terminal.wait_text("n schedule default/small");
    terminal.send("n").wait_text("n schedule default/urgent");
    wait_for("the selected pod is bound", || is_bound(&cluster, "small"));

    terminal.send("n").wait_text("evict default/single from n1").wait_text("E evict");
    terminal.wait_text("n0: evict 2 pods: default/bare (no controller), default/owned");
    terminal.send("jp").wait_text("evict default/bare from n0").wait_text("E evict");
    assert_eq!(cluster.pods().len(), 5);
    terminal.send("E");
    wait_for("the picked victims are gone", || cluster.pods().len() == 3);
    assert!(cluster.pod("single").is_some());

    terminal.wait_gone("E evict");
    assert_eq!(terminal.quit_without_saving(), 0);
    let checked = Command::schedscope().args(["replay", "--check"]).arg(&recording).output().unwrap();
    assert!(checked.status.success(), "{checked:?}");
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn a_stepped_binding_has_the_time_of_its_last_step() {
    let cluster = ControlPlane::start(Options::default());
    cluster.create_node("n0", "z0");
    cluster.create_pod("web", "default-scheduler", "10m");
    let directory = tempfile::tempdir().unwrap();
    let recording = directory.path().join("live.rec");
    let mut terminal = open(&cluster, &["--record", recording.to_str().unwrap()]);
    arm(&mut terminal);

    terminal.send("2s").wait_text("[Pop]");
    // Real time: the report has whole seconds.
    pause(Duration::from_secs(2));
    terminal.send("n").wait_text("newly bound 1");
    sentinel_node(&cluster, &terminal, 2);
    terminal.send(":show pending\r").wait_text("Scheduled on n0");
    assert_eq!(terminal.quit_without_saving(), 0);

    let output = Command::schedscope().args(["explain", "web", "--rec"]).arg(&recording).output().unwrap();
    let report = String::from_utf8(output.stdout).unwrap();
    let event = report.lines().find(|line| line.ends_with("Bound to n0")).unwrap();
    assert!(report.lines().next().unwrap().contains(event.split_whitespace().next().unwrap()), "{report}");
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn plain_mode_announces_a_plan_and_asks_for_it() {
    let cluster = ControlPlane::start(Options::default());
    cluster.create_node("n0", "z0");
    cluster.create_pod("web", "default-scheduler", "10m");
    let kubeconfig = cluster.kubeconfig();
    let mut terminal =
        PtyCommand::new(&["live", "--plain", "--kubeconfig", kubeconfig.to_str().unwrap()]).start();
    terminal.wait_text("observes only");
    wait_for("the cluster is listed", || {
        terminal.send("where\r");
        holds_within(Duration::from_secs(1), || terminal.text().contains(" 1 node."))
    });

    terminal.send("arm\r").wait_text("no other scheduler holds a lease");
    terminal.send("test\r").wait_text("ARMED and paused");
    terminal.send("confirm on\rcycle\r").wait_text("A plan waits: bind default/web to n0.");
    terminal.send("confirm\r").wait_text("yes or no?");
    assert_eq!(bound(&cluster), 0);
    terminal.send("yes\r");
    wait_for("the pod is bound", || bound(&cluster) == 1);
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn plain_mode_needs_another_word_for_an_eviction_and_answers_one_plan_at_a_time() {
    let cluster = ControlPlane::start(Options::default());
    create_preemptor(&cluster);
    let kubeconfig = cluster.kubeconfig();
    let arguments =
        ["live", "--plain", "--operate", "--paused", "--kubeconfig", kubeconfig.to_str().unwrap()];
    let mut terminal = PtyCommand::new(&arguments).size(200, 100).start();
    terminal.wait_text("ARMED");

    terminal.send("confirm on\rrun\r").wait_text("A plan waits: evict 2 pods");
    terminal.send("confirm\ryes\r").wait_text("Answer evict or no.");
    assert_eq!(cluster.pods().len(), 3);

    terminal.send("evict\r").wait_text("A plan waits: bind default/urgent");
    terminal.send("yes\rwhere\r").wait_text("confirm on, asking");
    assert_eq!(bound(&cluster), 0);
}

/// Attaches a console of the user `ann` to `serve`, and opens the plan that evicts `bare` for `urgent`.
pub fn attach_and_review_eviction(cluster: &ControlPlane, served: &ServeProcess) -> Terminal {
    cluster.create_node("n0", "z0");
    cluster.create_pod_with("bare", "ours", "3", json!({"nodeName": "n0"}));
    create_priority_class(cluster);

    let mut terminal = attach(served);
    terminal.send(":confirm on\r").wait_text("until the last console detaches");
    cluster.create_pod_with("urgent", "ours", "3", json!({"priorityClassName": "high"}));
    review(&mut terminal, "evict 1 pod for default/urgent");
    terminal
}

fn attach(served: &ServeProcess) -> Terminal {
    let socket = served.socket();
    let arguments = ["attach", "--operate", "--socket", socket.to_str().unwrap()];
    let terminal = PtyCommand::new(&arguments).env("USER", "ann").size(240, 40).start();
    terminal.wait_text("ARMED").wait_text("nodes 1");
    terminal
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn an_attached_console_is_resized_although_serve_has_no_terminal() {
    let cluster = ControlPlane::start(Options::default());
    cluster.create_node("n0", "z0");
    let served = ServeProcess::start(&cluster, &[]);
    let mut terminal = attach(&served);

    terminal.resize(100, 30);
    terminal.wait("a frame of the new width", |screen| {
        screen.cell(2, 99).is_some_and(|cell| cell.contents() == "\u{256e}")
    });
    terminal.redraw().wait_text("ARMED");
}

/// Returns the output of `schedscope pending`, on one line.
pub fn pending(cluster: &ControlPlane) -> String {
    let output =
        Command::schedscope().args(["pending", "--kubeconfig"]).arg(cluster.kubeconfig()).output().unwrap();
    String::from_utf8_lossy(&output.stdout).split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn a_declined_victim_stays_protected_after_the_console_is_lost_and_the_scheduler_restarts() {
    let cluster = ControlPlane::start(Options::default());
    let mut served = ServeProcess::start(&cluster, &[]);
    let mut terminal = attach_and_review_eviction(&cluster, &served);
    terminal.send("n").wait_text("is held, because it would evict default/bare");
    wait_for("pending names the victim", || {
        pending(&cluster).contains("the operator has protected default/bare")
    });

    terminal.signal("KILL");
    cluster.create_pod_with("replica-1", "ours", "3", json!({"priorityClassName": "high"}));
    cluster.create_pod("first", "ours", "10m");
    wait_for("other pods go on", || is_bound(&cluster, "first"));

    served.end();
    let served = ServeProcess::start(&cluster, &[]);
    cluster.create_pod_with("replica-2", "ours", "3", json!({"priorityClassName": "high"}));
    cluster.create_pod("second", "ours", "10m");
    wait_for("other pods go on", || is_bound(&cluster, "second"));

    let mut terminal = attach(&served);
    terminal.send(":confirm\r").wait_text("default/bare is protected: ann@");
    terminal.escape();
    assert!(cluster.pod("bare").is_some());

    terminal.send(":confirm release urgent\r");
    wait_for("a released pod preempts", || cluster.pod("bare").is_none());
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn a_leader_that_ends_at_the_prompt_leaves_a_hold_to_its_standby() {
    let cluster = ControlPlane::start(Options::default());
    let mut leader = ServeProcess::start(&cluster, &[]);
    let _terminal = attach_and_review_eviction(&cluster, &leader);
    let _standby = ServeProcess::start(&cluster, &[]);

    leader.end();
    cluster.create_pod_with("replica", "ours", "3", json!({"priorityClassName": "high"}));
    wait_for("the new leader holds the replica", || {
        cluster.pod("replica").unwrap().to_string().contains("the operator has protected default/bare")
    });
    assert!(cluster.pod("bare").is_some());
}
