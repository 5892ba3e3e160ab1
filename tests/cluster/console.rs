//! Tests the console against a real cluster in a pseudo-terminal: prediction, arming, confirmation, stepping
//! and disarming.

use std::path::Path;

use serde_json::{Value, json};

use super::harness::{ControlPlane, Options, wait_for_withheld_binding};
use super::proxy::{Fault, Proxy, binding};
use crate::support::pty::{PtyCommand, Terminal};
use crate::support::wait::wait_for;

fn config() -> tempfile::NamedTempFile {
    let file = tempfile::NamedTempFile::new().unwrap();
    let text = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n\
                profiles:\n- schedulerName: ours\n";
    std::fs::write(file.path(), text).unwrap();
    file
}

pub fn node_of(cluster: &ControlPlane, pod: &str) -> Option<String> {
    cluster.pod(pod)?["spec"]["nodeName"].as_str().map(ToOwned::to_owned)
}

pub fn bound(cluster: &ControlPlane) -> usize {
    cluster.pods().iter().filter(|pod| pod["spec"].get("nodeName").is_some()).count()
}

fn console(cluster: &ControlPlane, config: &Path, audit: &Path) -> Terminal {
    let kubeconfig = cluster.kubeconfig();
    let text = |path: &Path| path.to_str().unwrap().to_owned();
    let (kubeconfig, config, audit) = (text(&kubeconfig), text(config), text(audit));
    let arguments = ["live", "--paused", "--kubeconfig", &kubeconfig, "--config", &config, "--audit", &audit];
    PtyCommand::new(&arguments).size(159, 36).start()
}

/// Opens a console whose status bar has room for every segment, and waits until it has listed the cluster.
pub fn open(cluster: &ControlPlane, flags: &[&str]) -> Terminal {
    let kubeconfig = cluster.kubeconfig();
    let arguments = [&["live", "--kubeconfig", kubeconfig.to_str().unwrap()], flags].concat();
    let terminal = PtyCommand::new(&arguments).size(240, 40).start();
    terminal.wait_text("LIVE test").wait_gone("nodes ?").wait_gone("not synced");
    terminal
}

pub fn arm(terminal: &mut Terminal) {
    terminal.send(":arm\r").wait_text("starts paused");
    terminal.send("test\r").wait_text("holds Lease");
}

/// Creates the node `n0` with the pods `bare` and `owned`, and the pod `urgent`, which fits only without both.
pub fn create_preemptor(cluster: &ControlPlane) {
    cluster.create_node("n0", "z0");
    for victim in ["bare", "owned"] {
        cluster.create_pod_with(victim, "default-scheduler", "1500m", json!({"nodeName": "n0"}));
    }
    let owner =
        json!({"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web", "uid": "1", "controller": true});
    cluster.patch(
        "v1",
        "Pod",
        "pods",
        ("default", "owned"),
        json!({"metadata": {"ownerReferences": [owner]}}),
    );
    create_priority_class(cluster);
    cluster.create_pod_with("urgent", "default-scheduler", "3", json!({"priorityClassName": "high"}));
}

/// Creates the PriorityClass `high`, and waits until pods can use it.
pub fn create_priority_class(cluster: &ControlPlane) {
    let class = json!({"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": {"name": "high"}, "value": 100});
    cluster.create("priorityclasses", class);

    let spec = json!({"priorityClassName": "high", "containers": [{"name": "c", "image": "x"}]});
    let pod = json!({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "dry-run"}, "spec": spec});
    wait_for("the cache of admission has the class", || {
        cluster.send("POST", "/api/v1/namespaces/default/pods?dryRun=All", "application/json", &pod).is_ok()
    });
}

pub fn audit_lines(path: &Path) -> Vec<Value> {
    let text = std::fs::read_to_string(path).unwrap();
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

/// Waits until activeQ is not empty, then runs one scheduling cycle.
fn one_cycle(terminal: &mut Terminal) {
    terminal.wait_gone("activeQ ?").wait_gone("activeQ 0");
    terminal.send("n");
}

/// Creates the `n`th node, which has no capacity, and waits until the console shows it. By then the session has
/// finished whatever it started before.
pub fn sentinel_node(cluster: &ControlPlane, terminal: &Terminal, n: usize) {
    let name = format!("sentinel-{n}");
    cluster.create("nodes", json!({"apiVersion": "v1", "kind": "Node", "metadata": {"name": name}}));
    terminal.wait_text(&format!("nodes {n}"));
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn console_predicts_arms_steps_confirms_declines_pauses_and_disarms() {
    let cluster = ControlPlane::start(Options::default());
    cluster.create_node("n0", "z0");
    let (config, directory) = (config(), tempfile::tempdir().unwrap());
    let audit = directory.path().join("audit.jsonl");
    let mut terminal = console(&cluster, config.path(), &audit);
    terminal.wait_text("observes only");

    // In observe mode, a cycle is a prediction and is labeled as one.
    cluster.create_pod("one", "ours", "10m");
    one_cycle(&mut terminal);
    terminal.wait_text("would bind to n0").wait_text("predicted 1");
    wait_for_withheld_binding(&audit, "one");
    assert_eq!(node_of(&cluster, "one"), None);
    terminal.send(":show agreement\r").wait_text("agree").wait_text("open 1");

    // The arming dialog shows the target and requires the context name.
    terminal.send(":arm\r").wait_text("Type test to arm.").wait_text("admin (reported by the API server)");
    terminal.wait_text("no other scheduler holds a lease for these names");
    let text = terminal.text();
    for expected in ["context  test", "serves   ours", "kube-system/ours"] {
        assert!(text.contains(expected), "{expected} is missing:\n{text}");
    }
    terminal.send("yes\r").wait_text("does not match test");
    terminal.send("\x15test\r").wait_text("\u{2500} ARMED \u{2500}");

    // Stepping runs one cycle, including its binding.
    cluster.create_pod("two", "ours", "10m");
    one_cycle(&mut terminal);
    wait_for("one pod is bound", || bound(&cluster) == 1);
    terminal.wait_text("to revert: (umask 077; kubectl get pod");
    sentinel_node(&cluster, &terminal, 2);
    assert!(terminal.text().contains("pending 1"), "{}", terminal.text());
    assert_eq!(bound(&cluster), 1, "one cycle binds one pod");

    // Each binding requires confirmation.
    terminal.send(":confirm on\r").wait_text("confirm on");
    one_cycle(&mut terminal);
    terminal.wait_text("n decline").wait_text("matrix");
    assert_eq!(bound(&cluster), 1, "nothing is bound before the confirmation");
    terminal.send("n").wait_gone("n decline");
    let last = ["one", "two"].into_iter().find(|pod| node_of(&cluster, pod).is_none()).unwrap();
    wait_for("the pod condition reports the rejection", || {
        cluster.pod(last).unwrap()["status"]["conditions"].to_string().contains("declined its plan")
    });
    // Writes to one pod are ordered, so a binding would have preceded the status patch.
    assert_eq!(bound(&cluster), 1, "a declined binding is not sent");
    terminal.send(format!(":confirm release {last}\r"));
    one_cycle(&mut terminal);
    terminal.wait_text("n decline");
    terminal.send("y").wait_gone("n decline");
    wait_for("the confirmed pod is bound", || node_of(&cluster, last).is_some());

    // Pods are bound only while the session is running.
    terminal.send(":confirm off\r").wait_gone("confirm on");
    cluster.create_pod("three", "ours", "10m");
    terminal.wait_text("activeQ 1");
    sentinel_node(&cluster, &terminal, 3);
    assert!(terminal.text().contains("activeQ 1"), "{}", terminal.text());
    assert_eq!(node_of(&cluster, "three"), None);
    terminal.send(":run\r").wait_text("\u{25b6} running");
    wait_for("it runs", || node_of(&cluster, "three").is_some());
    terminal.send(":pause\r").wait_text("\u{2016} paused");
    cluster.create_pod("four", "ours", "10m");
    terminal.wait_text("activeQ 1");

    // After disarming, cycles are predictions again.
    terminal.send(":disarm\r").wait_text("observes only").wait_gone(" ARMED ");
    one_cycle(&mut terminal);
    wait_for_withheld_binding(&audit, "four");
    assert_eq!(node_of(&cluster, "four"), None);
    terminal.send("q");
    assert_eq!(terminal.wait_exit(), 0);
    terminal.assert_restored();

    let lines = audit_lines(&audit);
    let n_of = |verb: &str, resource: &str, outcome: &str| {
        lines
            .iter()
            .filter(|line| line["verb"] == verb && line["resource"] == resource && line["outcome"] == outcome)
            .count()
    };
    assert_eq!((n_of("arm", "session", "done"), n_of("disarm", "session", "done")), (1, 1));
    assert_eq!(n_of("create", "pods/binding", "done"), 3);
    assert_eq!(n_of("create", "pods/binding", "declined"), 1);
    assert!(n_of("create", "pods/binding", "withheld") >= 2, "{lines:#?}");
    let confirmed: Vec<&Value> = lines.iter().filter(|line| line["resource"] == "pods/binding").collect();
    let n_confirmed = confirmed.iter().filter(|line| line["confirmedBy"].is_string()).count();
    assert_eq!(n_confirmed, 2, "the declined and the confirmed binding record the user");
    assert!(lines.iter().all(|line| line["context"] == "test"));
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn pods_of_a_preset_are_predicted_but_the_session_cannot_be_armed() {
    let cluster = ControlPlane::start(Options::default());
    cluster.create_node("n0", "z0");
    cluster.create_pod("one", "gke.io/optimize-utilization-scheduler", "10m");
    let kubeconfig = cluster.kubeconfig();
    let mut terminal =
        PtyCommand::new(&["live", "--paused", "--kubeconfig", kubeconfig.to_str().unwrap()]).start();
    terminal.wait_text("observes only").wait_text("pending 1");
    one_cycle(&mut terminal);
    terminal.wait_text("would bind to n0");
    terminal.send(":arm\r").wait_text("cannot arm: this session uses a preset");
    assert_eq!(node_of(&cluster, "one"), None);
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn plain_mode_prints_each_write_once_in_whatever_order_they_finish() {
    // More than the list of writes in a view has.
    const N_PODS: usize = 210;

    let cluster = ControlPlane::start(Options::default());
    ["n0", "n1"].iter().for_each(|node| cluster.create_node(node, "z0"));
    let pods: Vec<String> = (0..N_PODS).map(|i| format!("p{i}")).collect();
    pods.iter().for_each(|pod| cluster.create_pod(pod, "default-scheduler", "1m"));
    cluster.create_pod("huge", "default-scheduler", "64");

    let proxy = Proxy::start(&cluster);
    proxy.fault("POST", &[&binding("p0")], Fault::Held, 1);
    let arguments = ["live", "--plain", "--operate", "--kubeconfig", proxy.kubeconfig().to_str().unwrap()];
    let mut terminal = PtyCommand::new(&arguments).start();
    wait_for("all but the first pod are bound", || bound(&cluster) == N_PODS - 1);

    proxy.release();
    terminal.send("quit\r");
    assert_eq!(terminal.wait_exit(), 0);

    let output = String::from_utf8(terminal.bytes()).unwrap();
    for pod in &pods {
        let line = format!("done: bind default/{pod} to {};", node_of(&cluster, pod).unwrap());
        assert_eq!(output.matches(&line).count(), 1, "{line}");
    }
    assert!(output.contains("done: set PodScheduled=False (Unschedulable) on default/huge"));
}
