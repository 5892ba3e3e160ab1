//! Compares what the console shows of a real cluster, live and in a dump, with kubectl.

use std::process::Stdio;

use serde_json::{Value, json};

use super::console::open;
use super::harness::{ControlPlane, Options, controller_manager, kubectl};
use super::proxy::Proxy;
use crate::support::process::Command;
use crate::support::pty::{PtyCommand, Terminal};
use crate::support::wait::{wait_for, wait_for_with};

/// Returns the words of each row of `kubectl get`.
fn get(cluster: &ControlPlane, resource: &str) -> Vec<Vec<String>> {
    let mut command = Command::new(kubectl());
    command.args(["get", resource, "--no-headers", "--kubeconfig"]).arg(cluster.kubeconfig());
    let text = String::from_utf8(command.output().unwrap().stdout).unwrap();
    text.lines().map(|line| line.split_whitespace().map(str::to_owned).collect()).collect()
}

/// Opens a list, and waits until these columns of its rows are the expected ones, in any order.
fn assert_list(terminal: &mut Terminal, command: &str, columns: &[usize], mut expected: Vec<String>) {
    assert!(!expected.is_empty());
    expected.sort();
    terminal.send(format!(":{command}\r"));
    let shown = || {
        let text = terminal.text();
        let rows = text.lines().filter_map(|line| {
            let words: Vec<&str> = line.strip_prefix("│ default ")?.split_whitespace().collect();
            Some(columns.iter().filter_map(|at| words.get(*at).copied()).collect::<Vec<_>>().join(" "))
        });
        let mut rows: Vec<String> = rows.collect();
        rows.sort();
        rows
    };
    wait_for_with(command, || shown() == expected, || format!("{expected:#?}\n{}", terminal.text()));
}

/// Opens a console on a dump of the cluster.
fn open_dump(cluster: &ControlPlane) -> Terminal {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("dump.tar.gz");
    let mut command = Command::schedscope();
    command.args(["dump", "--kubeconfig"]).arg(cluster.kubeconfig()).arg("-o").arg(&file);
    assert!(command.output().unwrap().status.success());
    let terminal = PtyCommand::new(&["-f", file.to_str().unwrap()]).size(240, 100).start();
    terminal.wait_console();
    terminal
}

fn container_states() -> [Value; 6] {
    [
        json!({"ready": true, "started": true, "restartCount": 0, "state": {"running": {}}}),
        json!({"ready": false, "started": false, "restartCount": 1, "state": {"running": {}}}),
        json!({"ready": false, "restartCount": 7, "state": {"waiting": {"reason": "CrashLoopBackOff"}}}),
        json!({"ready": false, "restartCount": 0, "state": {"waiting": {"reason": "PodInitializing"}}}),
        json!({"ready": false, "restartCount": 2, "state": {"terminated": {"exitCode": 0, "reason": "Completed"}}}),
        json!({"ready": false, "restartCount": 0, "state": {"terminated": {"exitCode": 3}}}),
    ]
}

fn set_status(cluster: &ControlPlane, pod: &str, status: &Value) {
    let path = format!("/api/v1/namespaces/default/pods/{pod}/status");
    cluster.send("PATCH", &path, "application/merge-patch+json", &json!({"status": status})).unwrap();
}

/// Creates a pod for each pair of states of two containers, and for each state of an init container and a sidecar.
fn create_pods_in_all_states(cluster: &ControlPlane) {
    let container = |name: &str| json!({"name": name, "image": "x"});
    let status = |name: &str, state: usize| {
        let mut status = container_states()[state].clone();
        status["name"] = json!(name);
        status
    };
    let condition =
        |name: &str, holds: bool| json!({"type": name, "status": if holds { "True" } else { "False" }});
    for first in 0..container_states().len() {
        for second in 0..container_states().len() {
            let name = format!("pair-{first}-{second}");
            cluster.create_pod_with(
                &name,
                "none",
                "0",
                json!({"nodeName": "n0", "containers": [container("a"), container("b")]}),
            );
            let (states, ready) =
                ([status("a", first), status("b", second)], condition("Ready", first + second == 0));
            set_status(
                cluster,
                &name,
                &json!({"phase": "Running", "containerStatuses": states, "conditions": [ready]}),
            );
        }
        for (kind, policy, is_initialized) in
            [("init", None, false), ("sidecar", Some("Always"), false), ("late", Some("Always"), true)]
        {
            let (name, init) =
                (format!("{kind}-{first}"), json!({"name": "i", "image": "x", "restartPolicy": policy}));
            cluster.create_pod_with(&name, "none", "0", json!({"nodeName": "n0", "initContainers": [init]}));
            let (phase, main) = if is_initialized { ("Running", 0) } else { ("Pending", 3) };
            let status = json!({
                "phase": phase, "conditions": [condition("Initialized", is_initialized)],
                "initContainerStatuses": [status("i", first)], "containerStatuses": [status("c", main)],
            });
            set_status(cluster, &name, &status);
        }
    }
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn pods_have_the_columns_of_kubectl() {
    let cluster = ControlPlane::start(Options::default());
    cluster.create_node("n0", "z0");
    create_pods_in_all_states(&cluster);
    cluster.create_pod("unscheduled", "default-scheduler", "1");
    for name in ["bound", "evicted"] {
        cluster.create_pod_with(name, "none", "0", json!({"nodeName": "n0"}));
    }
    set_status(&cluster, "evicted", &json!({"phase": "Failed", "reason": "Evicted"}));
    let expected = || get(&cluster, "pods").iter().map(|row| row[..4].join(" ")).collect();
    let mut live = open(&cluster, &[]);
    live.resize(240, 100);
    assert_list(&mut live, "pods", &[0, 1, 2, 3], expected());
    assert_list(&mut open_dump(&cluster), "pods", &[0, 1, 2, 3], expected());
    set_status(&cluster, "bound", &json!({"phase": "Succeeded"}));
    assert_list(&mut live, "pods", &[0, 1, 2, 3], expected());
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn deployments_that_a_quota_holds_back_have_their_replicas_events_and_cause() {
    let cluster = ControlPlane::start(Options::default());
    cluster.create_node("n0", "z0");
    let mut command = Command::new(controller_manager());
    command.args([
        "--leader-elect=false",
        "--secure-port=0",
        "--controllers=deployment,replicaset,resourcequota",
    ]);
    let controllers =
        command.arg("--kubeconfig").arg(cluster.kubeconfig()).stderr(Stdio::null()).spawn().unwrap();
    let metadata = |name: &str| json!({"name": name, "namespace": "default"});
    let quota = json!({"apiVersion": "v1", "kind": "ResourceQuota", "metadata": metadata("small"), "spec": {"hard": {"pods": "2"}}});
    cluster.create("resourcequotas", quota);
    wait_for("the quota has a status", || get(&cluster, "quota").concat().contains(&"0/2".to_owned()));
    for (name, replicas) in [("web", 5), ("api", 3)] {
        let container = json!({"name": "c", "image": "x", "resources": {"requests": {"cpu": "64"}}});
        let template = json!({"metadata": {"labels": {"app": name}}, "spec": {"containers": [container]}});
        let spec =
            json!({"replicas": replicas, "selector": {"matchLabels": {"app": name}}, "template": template});
        cluster.create(
            "deployments",
            json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": metadata(name), "spec": spec}),
        );
        let is_refusal = |row: &Vec<String>| row[2] == "FailedCreate" && row[3].contains(name);
        wait_for("the quota refuses a pod", || {
            get(&cluster, "events").iter().any(is_refusal) && cluster.pods().len() == 2
        });
    }
    controllers.terminate();
    for pod in cluster.pods() {
        let name = pod["metadata"]["name"].as_str().unwrap();
        let event = json!({
            "apiVersion": "v1", "kind": "Event", "metadata": metadata(name), "type": "Normal", "reason": "NotTriggerScaleUp",
            "message": "pod didn't trigger scale-up: see https://ann:hunter2@example.com",
            "source": {"component": "cluster-autoscaler"},
            "involvedObject": {"apiVersion": "v1", "kind": "Pod", "namespace": "default", "name": name, "uid": pod["metadata"]["uid"]},
        });
        cluster.create("events", event);
    }
    // The API server sometimes emits an Event about an object without a name.
    let unnamed = json!({
        "apiVersion": "v1", "kind": "Event", "metadata": metadata("unnamed"), "type": "Warning", "reason": "Inconsistent",
        "involvedObject": {"kind": "ServiceCIDR"},
    });
    cluster.create("events", unnamed);

    let mut live = open(&cluster, &[]);
    live.resize(240, 100);
    live.wait_text("2 pods are Pending; 6 are not created.");
    live.send("/cluster-autoscaler\r\r")
        .wait_text("On the existing nodes: Insufficient")
        .wait_text("NotTriggerScaleUp: see ");
    // kubectl prints READY/DESIRED.
    let deployments =
        || get(&cluster, "deploy").iter().map(|row| row[..2].join(" ").replace('/', " ")).collect();
    assert_list(&mut live, "deploy", &[0, 3, 1], deployments());
    assert_list(&mut open_dump(&cluster), "deploy", &[0, 3, 1], deployments());
    let events = get(&cluster, "events").iter().map(|row| row[1..4].join(" ")).collect();
    assert_list(&mut live, "events default", &[1, 2, 3], events);
    assert!(!String::from_utf8_lossy(&live.bytes()).contains("hunter2"));
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn drain_and_cordon_of_a_live_node_are_what_ifs() {
    let cluster = ControlPlane::start(Options::default());
    cluster.create_node("n0", "z0");
    cluster.create_pod_with("bare", "default-scheduler", "1", json!({"nodeName": "n0"}));
    let objects = || (cluster.list("v1", "Node", "nodes", None), cluster.pods());
    let before = objects();
    let mut live = open(&cluster, &[]);
    live.send(":show nodes\r").wait_text("r drain");
    live.send("u").wait_text("what if: cordon n0").wait_text("go to that branch");
    live.escape().wait_gone("what if:");
    live.send("r").wait_text("what if: drain n0").wait_text("default/bare: lost");
    live.send("\r").wait_text("sandbox").wait_text("cordoned");
    assert_eq!(objects(), before);
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn lists_that_are_forbidden_say_so() {
    let cluster = ControlPlane::start(Options { tokens: "dev,dev,dev,\"\"\n", ..Options::default() });
    for resource in ["pods", "nodes"] {
        super::partial_view::grant(&cluster, "dev", resource, None);
    }
    let kubeconfig = cluster.kubeconfig_of("dev");
    let mut live =
        PtyCommand::new(&["live", "--kubeconfig", kubeconfig.to_str().unwrap()]).size(240, 40).start();
    live.wait_text("Cannot list all");
    live.send(":events\r").wait_text("Events cannot be read: forbidden").wait_text("No events known");
    live.send(":deploy\r").wait_text("deployments, daemonsets").wait_text("No deployments known");
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn an_idle_console_sends_no_list_and_still_shows_changes() {
    let cluster = ControlPlane::start(Options::default());
    cluster.create_node("n0", "z0");
    cluster.create_pod("big", "default-scheduler", "64");
    let proxy = Proxy::start(&cluster);
    // The watches end all the time, too.
    proxy.set_idle_timeout(std::time::Duration::from_secs(3));
    let mut live = PtyCommand::new(&["live", "--kubeconfig", proxy.kubeconfig().to_str().unwrap()])
        .size(240, 60)
        .start();

    let lists = || Vec::from_iter(proxy.exchanges("GET", "limit=").into_iter().map(|it| it.path));
    // The console reads this Lease for each diagnosis of the cluster.
    let n_rounds = || proxy.exchanges("GET", "/leases/kube-controller-manager").len();
    let assert_idle = |live: &Terminal| {
        live.wait_gone("being read");
        let rounds_before = n_rounds();
        wait_for("a round has ended", || n_rounds() > rounds_before);
        let before = lists();
        wait_for("another round has ended", || n_rounds() > rounds_before + 1);
        assert_eq!(lists()[before.len()..], [""; 0]);
    };

    live.wait_text("1 pod is Pending");
    assert_idle(&live);
    live.send(":pods\r").wait_text("RESTARTS");
    assert_idle(&live);
    cluster.create_pod_with("later", "default-scheduler", "1m", json!({"nodeName": "n0"}));
    set_status(&cluster, "later", &crashing_status());
    live.wait_text("CrashLoopBackOff");

    let template =
        json!({"metadata": {"labels": {"app": "a"}}, "spec": {"containers": [{"name": "c", "image": "x"}]}});
    let spec = json!({"selector": {"matchLabels": {"app": "a"}}, "template": template});
    let metadata = json!({"name": "arrival", "namespace": "default"});
    cluster.create(
        "deployments",
        json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": metadata, "spec": spec}),
    );
    live.send(":deploy\r").wait_text("arrival");
    assert_eq!(lists().iter().filter(|path| path.contains("/deployments")).count(), 1);
}

fn crashing_status() -> Value {
    let container = json!({
        "name": "c", "ready": false, "restartCount": 7,
        "state": {"waiting": {"reason": "CrashLoopBackOff", "message": "back-off 5m0s restarting failed container"}},
        "lastState": {"terminated": {"reason": "OOMKilled", "exitCode": 137, "message": "password=hunter2"}},
    });
    json!({"phase": "Running", "conditions": [{"type": "Ready", "status": "False"}], "containerStatuses": [container]})
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn the_details_of_a_pod_have_the_states_and_events_of_kubectl_describe() {
    let cluster = ControlPlane::start(Options::default());
    cluster.create_node("n0", "z0");
    cluster.create_pod_with("web", "default-scheduler", "1", json!({"nodeName": "n0"}));
    set_status(&cluster, "web", &crashing_status());
    let report = |reason: &str, uid: &Value| {
        let pod =
            json!({"apiVersion": "v1", "kind": "Pod", "namespace": "default", "name": "web", "uid": uid});
        let event = json!({
            "apiVersion": "v1", "kind": "Event", "metadata": {"name": reason.to_lowercase(), "namespace": "default"},
            "type": "Warning", "reason": reason, "message": "on purpose", "involvedObject": pod,
        });
        cluster.create("events", event);
    };
    let uid = cluster.pod("web").unwrap()["metadata"]["uid"].clone();
    report("Unhealthy", &uid);
    report("OfAnEarlierPod", &json!("other"));

    let mut live = open(&cluster, &[]);
    live.send(":describe pod/web\r").wait_text("events in the cluster");
    report("ArrivesLater", &uid);
    live.wait_text("ArrivesLater: on purpose");

    let mut command = Command::new(kubectl());
    command.args(["describe", "pod", "web", "--kubeconfig"]).arg(cluster.kubeconfig());
    let described = String::from_utf8(command.output().unwrap().stdout).unwrap();
    let shown = live.text();
    for word in ["CrashLoopBackOff", "OOMKilled", "137", "Unhealthy", "ArrivesLater"] {
        assert!(described.contains(word) && shown.contains(word), "{word}\n{described}\n{shown}");
    }
    assert!(shown.contains("7 restarts") && !shown.contains("hunter2"), "{shown}");
    assert!(
        !described.contains("OfAnEarlierPod") && !shown.contains("OfAnEarlierPod"),
        "{described}\n{shown}"
    );

    // Printed text is not redrawn, so plain mode has to wait for the reads.
    let mut plain = Command::schedscope();
    plain.args(["live", "--plain", "--kubeconfig"]).arg(cluster.kubeconfig());
    let printed =
        String::from_utf8(plain.input("describe pod/web\nevents\nquit\n").output().unwrap().stdout).unwrap();
    assert!(printed.contains("7 restarts") && printed.contains("OfAnEarlierPod"), "{printed}");
}
