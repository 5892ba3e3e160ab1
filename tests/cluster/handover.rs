//! Tests that a session which disarms leaves its holds and protections to the next leader, and writes nothing else.

use std::time::Duration;

use serde_json::json;

use super::arming::holder;
use super::confirmation::review;
use super::console::create_priority_class;
use super::harness::{ControlPlane, Options};
use super::proxy::{Fault, Proxy, binding};
use super::serve_process::ServeProcess;
use crate::support::pty::{PtyCommand, Terminal, program};
use crate::support::wait::wait_for;

const EVICTION: &str = "evict 1 pod for default/urgent";
const PREEMPTOR_STATUS: &str = "/pods/urgent/status";
const VICTIM_STATUS: &str = "/pods/bare/status";

/// An armed `live` that asks before each write.
struct Leader {
    terminal: Terminal,
    proxy: Proxy,
    cluster: ControlPlane,
}

impl Leader {
    fn start(flags: &[&str]) -> Self {
        let cluster = ControlPlane::start(Options::default());
        cluster.create_node("n0", "z0");
        cluster.create_pod_with("bare", "default-scheduler", "3", json!({"nodeName": "n0"}));
        create_priority_class(&cluster);

        let proxy = Proxy::start(&cluster);
        let arguments = ["live", "--operate", "--kubeconfig", proxy.kubeconfig().to_str().unwrap()];
        let mut terminal = PtyCommand::new(&[&arguments, flags].concat()).size(240, 40).start();
        terminal.wait_text("ARMED").wait_text("nodes 1").wait_gone("not synced");

        terminal.send(":confirm on\r").wait("confirmation in the status bar", |screen| {
            screen.contents().lines().next().unwrap().contains("confirm on")
        });
        Self { terminal, proxy, cluster }
    }

    fn create_preemptor(&self, name: &str) {
        let spec = json!({"priorityClassName": "high", "nodeSelector": {"kubernetes.io/hostname": "n0"}});
        self.cluster.create_pod_with(name, "default-scheduler", "3", spec);
    }

    fn review_eviction(&mut self) {
        self.create_preemptor("urgent");
        review(&mut self.terminal, EVICTION);
    }

    #[track_caller]
    fn assert_next_leader_spares_the_victim(&self) {
        let cluster = &self.cluster;
        wait_for("the Lease is released", || holder(cluster, "kube-scheduler").is_none());

        self.create_preemptor("replica");
        let _next = ServeProcess::spawn(program(), &["serve"], &cluster.kubeconfig(), &[]);
        self.assert_replica_is_held();
    }

    #[track_caller]
    fn assert_replica_is_held(&self) {
        let cluster = &self.cluster;
        wait_for("the next leader holds the replica", || {
            assert!(cluster.pod("bare").is_some(), "the victim was evicted");
            cluster.pod("replica").unwrap().to_string().contains("the operator has protected default/bare")
        });
    }
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn an_eviction_is_held_if_the_operator_stays_away() {
    let leader = Leader::start(&["--operator-timeout=8s"]);
    leader.create_preemptor("urgent");

    leader.terminal.wait_text("Disarmed, because pods waited");
    leader.assert_next_leader_spares_the_victim();
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn an_eviction_is_held_if_the_console_is_suspended() {
    let mut leader = Leader::start(&[]);
    leader.review_eviction();

    leader.terminal.signal("TSTP");
    leader.assert_next_leader_spares_the_victim();
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn disarming_writes_the_protection_of_a_declined_victim_if_it_is_missing() {
    let mut leader = Leader::start(&[]);
    leader.review_eviction();

    leader.proxy.fault("PATCH", &[VICTIM_STATUS], Fault::Respond(403, None), 1);
    leader.terminal.send("n").escape();
    wait_for("the write fails", || !leader.proxy.exchanges("PATCH", VICTIM_STATUS).is_empty());

    leader.terminal.send(":disarm\r").wait_text("kube-scheduler ignores the protection of 1 pod");
    leader.assert_next_leader_spares_the_victim();
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn a_hold_that_cannot_be_written_is_reported_and_does_not_keep_the_lease() {
    let mut leader = Leader::start(&[]);
    leader.review_eviction();
    leader.proxy.fault("PATCH", &[PREEMPTOR_STATUS], Fault::Held, 1);

    leader
        .terminal
        .send(":disarm\r")
        .wait_text("every scheduler ignores the hold on 1 pod: the write failed");
    wait_for("the Lease is released", || holder(&leader.cluster, "kube-scheduler").is_none());
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn disarming_at_an_eviction_writes_its_hold_but_not_a_queued_binding() {
    let mut leader = Leader::start(&[]);

    // The binding of this pod is queued behind the condition of its first attempt.
    leader.proxy.fault("PATCH", &["/pods/web/status"], Fault::Held, 1);
    leader.cluster.create_pod("web", "default-scheduler", "3");
    leader.proxy.wait_until_held();
    leader.cluster.create_node("n1", "z0");
    review(&mut leader.terminal, "bind default/web");
    leader.terminal.send("y").escape();
    leader.review_eviction();

    leader.proxy.set_delay(Duration::from_millis(300));
    leader.terminal.send(":disarm\r");
    wait_for("the session writes the hold", || {
        !leader.proxy.exchanges("PATCH", PREEMPTOR_STATUS).is_empty()
            || holder(&leader.cluster, "kube-scheduler").is_none()
    });
    leader.proxy.release();

    leader.assert_next_leader_spares_the_victim();
    assert!(leader.proxy.exchanges("POST", &binding("web")).is_empty());
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn a_standby_evicts_no_victim_whose_protection_its_watch_has_not_delivered() {
    let mut leader = Leader::start(&[]);
    leader.review_eviction();
    leader.create_preemptor("replica");

    // Without streaming, the list of the pods is complete although their watch delivers nothing.
    let proxy = Proxy::start(&leader.cluster);
    proxy.fault("GET", &["/pods?", "sendInitialEvents"], Fault::Respond(422, None), usize::MAX);
    proxy.fault("GET", &["/pods?", "watch=true"], Fault::SilentStream, usize::MAX);
    proxy.fault("GET", &["/pods?", "spec.nodeName"], Fault::Respond(500, None), 1);
    let _standby = ServeProcess::spawn(program(), &["serve"], proxy.kubeconfig(), &[]);
    wait_for("the standby watches the pods", || {
        proxy.exchanges("GET", "/pods?").iter().any(|it| it.status == 200 && it.path.contains("watch=true"))
    });

    leader.terminal.send(":disarm\r");
    wait_for("the standby's eviction is rejected", || {
        assert!(leader.cluster.pod("bare").is_some(), "the victim was evicted");
        proxy.exchanges("PATCH", VICTIM_STATUS).iter().filter(|it| it.status == 409).count() > 8
    });
    assert!(!leader.cluster.pod("bare").unwrap().to_string().contains("DisruptionTarget"));
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn a_hold_that_names_its_victims_only_in_its_message_protects_them_beyond_its_pod() {
    let mut leader = Leader::start(&[]);
    leader.terminal.send(":disarm\r").wait_text("observes only");
    leader.create_preemptor("urgent");
    let message = "ann@pc declined a plan to evict default/bare";
    let condition =
        json!({"type": "PodScheduled", "status": "False", "reason": "HeldByOperator", "message": message});
    let path = format!("/api/v1/namespaces/default{PREEMPTOR_STATUS}");
    let patch = json!({"status": {"conditions": [condition]}});
    leader.cluster.send("PATCH", &path, "application/merge-patch+json", &patch).unwrap();

    let _next = ServeProcess::spawn(program(), &["serve"], &leader.cluster.kubeconfig(), &[]);
    wait_for("the victim is marked", || {
        leader.cluster.pod("bare").unwrap().to_string().contains("ProtectedByOperator")
    });
    leader.cluster.delete_pod("urgent");
    leader.create_preemptor("replica");
    leader.assert_replica_is_held();

    // The command of the manual.
    let path = format!("/api/v1/namespaces/default{VICTIM_STATUS}");
    let patch = json!({"status": {"conditions": [{"type": "ProtectedByOperator", "$patch": "delete"}]}});
    leader.cluster.send("PATCH", &path, "application/strategic-merge-patch+json", &patch).unwrap();
    wait_for("the victim is evicted", || leader.cluster.pod("bare").is_none());
}
