//! Tests that a breakpoint stops an armed scheduler before the writes of its phase.

use std::time::{Duration, Instant};

use serde_json::json;

use super::confirmation::review;
use super::console::create_priority_class;
use super::harness::{ControlPlane, Options, is_bound};
use super::proxy::Proxy;
use crate::support::pty::{PtyCommand, Terminal};
use crate::support::wait::{holds_within, wait_for};

fn start_armed(cluster: &ControlPlane) -> (Proxy, Terminal) {
    cluster.create_node("n0", "z0");
    let proxy = Proxy::start(cluster);
    let arguments = ["live", "--operate", "--kubeconfig", proxy.kubeconfig().to_str().unwrap()];
    let terminal = PtyCommand::new(&arguments).size(200, 30).start();
    terminal.wait_text("ARMED").wait_text("nodes 1").wait_gone("not synced");
    (proxy, terminal)
}

#[track_caller]
fn assert_no_write_for(pod: &str, proxy: &Proxy, start: Instant) {
    let writes = || {
        let writes = proxy.scheduling_writes_since(start).into_iter();
        writes.filter(|it| it.path.contains(pod) || it.body.contains(pod)).collect::<Vec<_>>()
    };
    // Real time: a wrong write needs time to arrive.
    assert!(!holds_within(Duration::from_millis(300), || !writes().is_empty()), "{:?}", writes());
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn a_breakpoint_at_any_phase_stops_once_and_before_its_writes() {
    let cluster = ControlPlane::start(Options::default());
    let (proxy, mut terminal) = start_armed(&cluster);
    let conditions = [
        "point == Filter",
        "point == Reserve",
        "point == PreBind",
        "point == Bind",
        "outcome == Unschedulable",
    ];

    let cases = conditions.into_iter().flat_map(|condition| [(condition, "run"), (condition, "cycle")]);
    for (number, (condition, command)) in (1..).zip(cases) {
        let pod = format!("pod-{number}-x");
        let fits = condition.starts_with("point");
        // Real time: the proxy notes when each write arrives.
        let start = Instant::now();

        terminal
            .send(format!(":pause\r:break pod == {pod} && {condition}\r"))
            .wait_text(&format!("breakpoint {number}: "));
        cluster.create_pod(&pod, "default-scheduler", if fits { "1m" } else { "64" });
        terminal.wait_text("1 pod waits");
        terminal.send(format!(":{command}\r"));
        terminal.wait_text(&format!("stopped: breakpoint {number} at"));
        assert_no_write_for(&pod, &proxy, start);

        terminal.send(":run\r");
        if fits {
            wait_for("the pod is bound", || is_bound(&cluster, &pod));
        } else {
            wait_for("the condition is written", || {
                cluster.pod(&pod).unwrap().to_string().contains("Unschedulable")
            });
        }
        cluster.delete_pod(&pod);
        terminal.send(":pause\r").wait_text("0 pods wait");
    }
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn a_breakpoint_on_a_victim_shows_the_plan_and_one_of_a_fork_stops_nothing() {
    let cluster = ControlPlane::start(Options::default());
    create_priority_class(&cluster);
    cluster.create_pod_with("victim", "default-scheduler", "3", json!({"nodeName": "n0"}));
    let (proxy, mut terminal) = start_armed(&cluster);

    terminal.send(":fork\r").wait_text("FORK of");
    terminal.send(":break point == Filter\r").wait_text("off for the live scheduler");
    cluster.create_pod("web", "default-scheduler", "1m");
    wait_for("the pod is bound", || is_bound(&cluster, "web"));

    terminal.send(":branch 0\r").wait_text("LIVE proxy");
    terminal.send(":break victim == victim\r").wait_text("breakpoint 2: ");
    // Real time: the proxy notes when each write arrives.
    let start = Instant::now();
    cluster.create_pod_with("urgent", "default-scheduler", "3", json!({"priorityClassName": "high"}));
    review(&mut terminal, "evict 1 pod for default/urgent");
    assert_no_write_for("default", &proxy, start);

    terminal.send("E").escape();
    wait_for("the victim is evicted", || cluster.pod("victim").is_none());
}
