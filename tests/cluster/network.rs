//! Runs one table of network faults against kubectl, kube-scheduler and schedscope.
//!
//! Each program has a proxy of its own. Where those of Kubernetes survive a fault, schedscope must too, with the same answer
//! as without it.

use std::path::Path;
use std::thread;
use std::time::Duration;

use k8s_openapi::jiff::{SignedDuration, Timestamp};
use serde_json::json;

use super::harness::{ControlPlane, Options, controlplane, is_bound, kubectl};
use super::proxy::{Fault, Proxy};
use super::serve_process::ServeProcess;
use crate::support::process::{Command, program};
use crate::support::wait::{wait_for, wait_for_with};

/// The name of a fault, and what injects it.
type Row = (&'static str, fn(&Proxy));

const FAULTS: [Row; 8] = [
    ("idle-timeout", |proxy| proxy.set_idle_timeout(Duration::from_secs(2))),
    ("resets", |proxy| fail_each_kind_of_request(proxy, &Fault::Broken)),
    ("hung-lease-request", |proxy| proxy.fault("PUT", &["/leases/"], Fault::Held, 1)),
    ("throttled", |proxy| fail_each_kind_of_request(proxy, &Fault::Respond(429, Some(1)))),
    ("throttled-for-long", |proxy| proxy.fault("GET", &["/api/v1/pods?limit"], LONG_THROTTLE, 1)),
    ("unavailable", |proxy| fail_each_kind_of_request(proxy, &Fault::Respond(503, Some(1)))),
    ("server-is-ahead", |proxy| proxy.shift_clock(300)),
    ("server-is-behind", |proxy| proxy.shift_clock(-300)),
];
const LONG_THROTTLE: Fault = Fault::Respond(429, Some(4));

fn fail_each_kind_of_request(proxy: &Proxy, fault: &Fault) {
    for path in ["/version", "/api/v1/pods?", "/api/v1/nodes?", "/leases/"] {
        proxy.fault("GET", &[path], fault.clone(), 1);
    }
    proxy.fault("PUT", &["/leases/"], fault.clone(), 1);
    proxy.fault("POST", &["/binding"], fault.clone(), 1);
}

/// Runs `check` for all rows at once, and fails with the names of those for which it panics.
fn for_each_fault(check: impl Fn(Row) + Sync) {
    let failed: Vec<&str> = thread::scope(|scope| {
        let check = &check;
        let threads = FAULTS.map(|row| (row.0, scope.spawn(move || check(row))));
        // Bounded: each wait in `check` has a deadline.
        threads.into_iter().filter_map(|(name, thread)| thread.join().is_err().then_some(name)).collect()
    });
    assert!(failed.is_empty(), "{failed:?}");
}

/// Checks that no request was repeated sooner than the server had asked.
fn assert_obeys_retry_after(proxy: &Proxy, name: &str) {
    let delay = Duration::from_secs(if name == "throttled-for-long" { 4 } else { 1 });
    for path in ["/api/v1/pods?", "/api/v1/nodes?"] {
        let requests = proxy.exchanges("GET", path);
        for refused in requests.iter().filter(|it| matches!(it.status, 429 | 503)) {
            let next = requests.iter().find(|it| it.path == refused.path && it.received > refused.received);
            let waited = next.map(|next| next.received - refused.received);
            assert!(waited.is_none_or(|waited| waited >= delay), "{name}: {refused:?} after {waited:?}");
        }
    }
}

/// Returns the exit code and the output of a command that reads the cluster through a new proxy.
fn answer(
    cluster: &ControlPlane,
    (name, inject): Row,
    program: &Path,
    arguments: &str,
) -> (Option<i32>, String) {
    let proxy = Proxy::start(cluster);
    inject(&proxy);
    let home = tempfile::tempdir().unwrap();
    let mut command = Command::new(program);
    command.args(arguments.split(' ')).env("KUBECONFIG", proxy.kubeconfig()).env("HOME", home.path());
    let output = command.output().unwrap();

    assert_obeys_retry_after(&proxy, name);
    (output.status.code(), String::from_utf8(output.stdout).unwrap())
}

/// Creates a Lease of the control plane that was renewed this many seconds ago.
fn create_lease(cluster: &ControlPlane, name: &str, age: i64) {
    // Real time: the age of a Lease is compared with the server's clock.
    let renewed = format!("{:.6}", Timestamp::now() - SignedDuration::from_secs(age));
    let spec = json!({"holderIdentity": "cp", "leaseDurationSeconds": 15, "renewTime": renewed});
    let metadata = json!({"name": name, "namespace": "kube-system"});
    cluster.create(
        "leases",
        json!({"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": metadata, "spec": spec}),
    );
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn where_kubectl_survives_a_fault_an_analysis_gives_the_same_answer() {
    let cluster = ControlPlane::start(Options::default());
    cluster.create_node("n0", "z0");
    cluster.create_node("n1", "z0");
    cluster.create_pod_with("web", "default-scheduler", "1", json!({"nodeName": "n0"}));
    let owner =
        json!({"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web", "uid": "1", "controller": true});
    cluster.patch("v1", "Pod", "pods", ("default", "web"), json!({"metadata": {"ownerReferences": [owner]}}));
    let status = json!({"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}});
    let path = "/api/v1/namespaces/default/pods/web/status";
    cluster.send("PATCH", path, "application/merge-patch+json", &status).unwrap();
    // A clock that is behind hides that this scheduler is down, and one that is ahead doubts the controller manager.
    create_lease(&cluster, "kube-scheduler", 240);
    create_lease(&cluster, "kube-controller-manager", -120);

    let kubectl = kubectl();
    let commands =
        [(&*kubectl, "get pods -A -o name"), (program(), "pending"), (program(), "whatif drain n0")];
    // Ages grow during the test.
    let is_age = |word: &&str| word.starts_with(|c: char| c.is_ascii_digit()) && word.ends_with(['m', 's']);
    let without_ages = |(code, text): (_, String)| {
        (code, Vec::from_iter(text.split(' ').filter(|it| !is_age(it))).join(" "))
    };
    let answers = |row| commands.map(|(program, line)| without_ages(answer(&cluster, row, program, line)));

    let expected = answers(("none", |_| {}));
    assert_eq!(expected[0], (Some(0), "pod/web\n".to_owned()));
    assert!(expected[2].1.starts_with("UNSAFE"), "{expected:?}");
    for_each_fault(|row| assert_eq!(answers(row), expected, "{}", row.0));
}

/// Starts a scheduler for the profile `name` behind a fault, injects the fault again once it runs, and checks that it stays
/// the leader and binds pods.
fn assert_scheduler_survives(cluster: &ControlPlane, (fault, inject): Row, program: &Path, subcommand: &str) {
    let name = format!("{subcommand}-{fault}");
    let proxy = Proxy::start(cluster);
    let config = tempfile::NamedTempFile::new().unwrap();
    let document = json!({
        "apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration",
        "clientConnection": {"kubeconfig": proxy.kubeconfig(), "contentType": "application/json"},
        "leaderElection": {"resourceName": name}, "profiles": [{"schedulerName": name}],
    });
    std::fs::write(config.path(), document.to_string()).unwrap();

    inject(&proxy);
    let flags = ["--config", config.path().to_str().unwrap()];
    let mut process = ServeProcess::spawn(program, &[subcommand], proxy.kubeconfig(), &flags);
    let mut wait_until = |what: &str, condition: &dyn Fn() -> bool| {
        wait_for(&format!("{name}: {what}"), || {
            assert!(process.is_running(), "{name} has exited: {}", process.log());
            condition()
        });
    };
    let n_renewals = || proxy.exchanges("PUT", "/leases/").iter().filter(|it| it.status == 200).count();

    cluster.create_pod(&format!("{name}-first"), &name, "1m");
    wait_until("the first pod is bound", &|| is_bound(cluster, &format!("{name}-first")) && n_renewals() > 0);

    inject(&proxy);
    proxy.cut();
    let n_before = n_renewals();
    wait_until("the Lease is renewed", &|| n_renewals() > n_before + 1);
    cluster.create_pod(&format!("{name}-second"), &name, "1m");
    wait_until("the second pod is bound", &|| is_bound(cluster, &format!("{name}-second")));
    assert_obeys_retry_after(&proxy, fault);
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn where_kube_scheduler_survives_a_fault_serve_does() {
    let cluster = ControlPlane::start(Options::default());
    cluster.create_node("n0", "z0");

    for_each_fault(|row| assert_scheduler_survives(&cluster, row, controlplane(), "kube-scheduler"));
    for_each_fault(|row| assert_scheduler_survives(&cluster, row, program(), "serve"));
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn a_watch_that_is_reopened_is_not_stale_and_one_that_cannot_be_is() {
    let cluster = ControlPlane::start(Options::default());
    cluster.create_node("n0", "z0");

    for_each_fault(|(name, inject)| {
        let proxy = Proxy::start(&cluster);
        inject(&proxy);
        let observer = ServeProcess::spawn(program(), &["serve", "--observe"], proxy.kubeconfig(), &[]);
        wait_for("the observer is ready", || observer.status(&cluster, "", "/readyz") == Some(200));

        let watches = || proxy.exchanges("GET", "/api/v1/nodes?").into_iter().filter(|it| it.status == 200);
        for _ in 0..3 {
            let n_before = watches().count();
            if name != "idle-timeout" {
                // Real time: a watch that ends within a second counts as a failure, as in client-go.
                crate::support::wait::pause(Duration::from_secs(2));
                inject(&proxy);
                proxy.cut();
            }
            wait_for("the watch is reopened", || watches().count() > n_before);
        }
        assert!(!observer.log().contains("stale"), "{name}: {}", observer.log());
        let n_lists = watches().filter(|it| it.path.contains("sendInitialEvents=true")).count();
        assert_eq!(n_lists, 1, "{name}: a reopened watch continues where it ended");

        proxy.set_offline(true);
        wait_for_with("the outage is reported", || observer.log().contains("stale"), || observer.log());
    });
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn a_watch_without_headers_is_not_stale_if_the_server_only_throttles() {
    let cluster = ControlPlane::start(Options::default());
    let proxy = Proxy::start(&cluster);
    let observer = ServeProcess::spawn(program(), &["serve", "--observe"], proxy.kubeconfig(), &[]);
    wait_for("the observer is ready", || observer.status(&cluster, "", "/readyz") == Some(200));

    let statuses = || Vec::from_iter(proxy.exchanges("GET", "/version").iter().map(|it| it.status));
    proxy.fault("GET", &["/version"], LONG_THROTTLE, 1);
    proxy.fault("GET", &["/api/v1/services?"], Fault::Held, 1);
    proxy.cut();

    wait_for("the server is asked again", || statuses().ends_with(&[200]) && statuses().contains(&429));
    assert!(!observer.log().contains("stale"), "{}", observer.log());
}
