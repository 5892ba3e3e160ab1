//! Tests that `serve` writes nothing beside another scheduler, and keeps writing if there is none.

use std::time::{Duration, Instant};

use serde_json::json;

use super::harness::{ControlPlane, Options, controlplane, is_bound};
use super::proxy::{Fault, Proxy, bind, binding};
use super::serve_process::ServeProcess;
use crate::support::pty::program;
use crate::support::wait::{holds_within, wait_for, wait_for_with};

/// The start of the log message of a scheduler that stops writing.
pub const STANDING_DOWN: &str = "Standing down";
const FAST_ELECTION: [&str; 3] = [
    "--leader-elect-lease-duration=4s",
    "--leader-elect-renew-deadline=3s",
    "--leader-elect-retry-period=500ms",
];

fn start_cluster() -> ControlPlane {
    let cluster = ControlPlane::start(Options::default());
    (0..4).for_each(|i| cluster.create_node(&format!("n{i}"), "z0"));
    cluster
}

fn serve(proxy: &Proxy, flags: &[&str]) -> ServeProcess {
    let flags = [&["--authorization-always-allow-paths=/metrics"], flags].concat();
    ServeProcess::spawn(program(), &["serve"], proxy.kubeconfig(), &flags)
}

fn schedule(cluster: &ControlPlane, pod: &str) {
    cluster.create_pod(pod, "default-scheduler", "10m");
    wait_for(&format!("{pod} is bound"), || is_bound(cluster, pod));
}

fn is_standing_down(served: &ServeProcess, cluster: &ControlPlane) -> bool {
    let (_, metrics) = served.get(cluster, "", "/metrics").unwrap();
    metrics.lines().any(|line| line == "schedscope_standing_down 1")
}

/// Checks that the scheduler binds a new pod, and has never stopped writing.
#[track_caller]
fn assert_never_stood_down(served: &ServeProcess, cluster: &ControlPlane) {
    schedule(cluster, "last");
    assert!(!served.log().contains(STANDING_DOWN), "{}", served.log());
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn serve_writes_nothing_beside_kube_scheduler_and_resumes_without_it() {
    let cluster = start_cluster();
    let proxy = Proxy::start(&cluster);
    let served = serve(&proxy, &[]);
    schedule(&cluster, "alone");

    // The rival wins every race, and often with the same node.
    proxy.fault("POST", &["/pods/contested-"], Fault::Held, usize::MAX);
    let flags = ["--leader-elect=false"];
    let mut rival = ServeProcess::spawn(controlplane(), &["kube-scheduler"], &cluster.kubeconfig(), &flags);
    (0..3).for_each(|i| schedule(&cluster, &format!("contested-{i}")));
    let has_lost_the_races = || {
        // The last binding can reach the proxy after the rival's has succeeded.
        proxy.release();
        is_standing_down(&served, &cluster)
    };
    wait_for_with("the metric reports it", has_lost_the_races, || served.log());
    assert!(served.log().contains("another scheduler bound default/contested-"), "{}", served.log());

    // A pod that fits nowhere does not wait for a scheduler.
    // Real time: the proxy notes when each write arrives.
    let start = Instant::now();
    cluster.create_pod("too-large", "default-scheduler", "64");
    schedule(&cluster, "theirs");
    // Real time: longer than a pod has to wait before writing resumes.
    holds_within(Duration::from_secs(13), || !proxy.scheduling_writes_since(start).is_empty());
    assert!(proxy.scheduling_writes_since(start).is_empty(), "{:?}", proxy.scheduling_writes_since(start));

    rival.end();
    schedule(&cluster, "ours");
    assert_eq!(proxy.exchanges("POST", &binding("ours")).len(), 1);
    assert!(!is_standing_down(&served, &cluster));
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn bindings_that_wait_for_the_rate_limit_are_not_sent_after_the_third_of_a_rival() {
    let cluster = ControlPlane::start(Options::default());
    cluster.create_node("n0", "z0");
    let proxy = Proxy::start(&cluster);
    let served = serve(&proxy, &["--kube-api-qps=0.2", "--kube-api-burst=1"]);
    schedule(&cluster, "alone");

    (0..6).for_each(|i| cluster.create_pod(&format!("p{i}"), "default-scheduler", "10m"));
    wait_for("the bindings are queued", || {
        served
            .get(&cluster, "", "/metrics")
            .unwrap()
            .1
            .contains("scheduler_goroutines{operation=\"binding\"} 6")
    });
    (3..6).for_each(|i| bind(&cluster, &format!("p{i}"), "n0"));

    // Real time: the proxy notes when each write arrives.
    let start = Instant::now();
    // Real time: longer than the interval of the rate limit.
    holds_within(Duration::from_secs(6), || is_bound(&cluster, "p0"));
    let mut bindings = proxy.scheduling_writes_since(start);
    bindings.retain(|write| write.path.contains("/binding"));
    assert!(bindings.is_empty(), "{bindings:?}");
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn a_binding_by_hand_and_retried_requests_are_no_rival() {
    let cluster = start_cluster();
    let proxy = Proxy::start(&cluster);
    let served = serve(&proxy, &[]);
    schedule(&cluster, "first");

    cluster.create_pod_with("by-hand", "default-scheduler", "10m", json!({"nodeSelector": {"no": "node"}}));
    bind(&cluster, "by-hand", "n0");

    // The watch is late, so that each pod is bound again and conflicts with its own binding.
    proxy.fault("GET", &["/pods?", "watch=true"], Fault::Slow(Duration::from_millis(100)), usize::MAX);
    proxy.cut();
    for i in 0..3 {
        for (pod, fault) in [("retried", Fault::ErrorAfterCommit), ("lost", Fault::ResponseLost)] {
            proxy.fault("POST", &[&binding(&format!("{pod}-{i}"))], fault, 1);
            schedule(&cluster, &format!("{pod}-{i}"));
        }
    }

    wait_for("the retries conflict", || {
        proxy.exchanges("POST", "/pods/retried-").iter().filter(|it| it.status == 409).count() >= 3
    });
    assert_never_stood_down(&served, &cluster);
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn the_late_bindings_of_the_previous_leader_in_a_failover_under_load_are_no_rival() {
    let cluster = start_cluster();
    let [old_proxy, new_proxy] = [(); 2].map(|()| Proxy::start(&cluster));
    let mut old = serve(&old_proxy, &FAST_ELECTION);
    schedule(&cluster, "first");
    let new =
        serve(&new_proxy, &[FAST_ELECTION.as_slice(), &["--kube-api-qps=20", "--kube-api-burst=1"]].concat());
    wait_for("the standby has found the leader", || new.log().contains("Another instance holds the lease"));

    // The standby's watch is far behind the bindings that have succeeded, and others arrive after its takeover.
    new_proxy.fault("GET", &["/pods?", "watch=true"], Fault::Slow(Duration::from_millis(40)), usize::MAX);
    new_proxy.cut();
    old_proxy.fault("POST", &["/pods/late-"], Fault::Held, usize::MAX);
    for (name, count) in [("late", 20), ("early", 60)] {
        (0..count).for_each(|i| cluster.create_pod(&format!("{name}-{i}"), "default-scheduler", "10m"));
    }
    wait_for("the bindings are on their way", || old_proxy.n_held() == 20 && is_bound(&cluster, "early-59"));

    crate::support::pty::kill("STOP", old.pid());
    wait_for("the standby takes over", || new.log().contains("Successfully acquired lease"));
    old_proxy.release();
    wait_for("all pods are bound", || cluster.pods().iter().all(|pod| pod["spec"]["nodeName"].is_string()));
    old.kill();

    let n_late = old_proxy.exchanges("POST", "/pods/late-").iter().filter(|it| it.status == 201).count();
    assert!(n_late >= 3, "only {n_late} bindings were late");
    assert_never_stood_down(&new, &cluster);
}
