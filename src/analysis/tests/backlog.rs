//! Tests for what-ifs in clusters with many Pending pods.

use schedscope_analysis::whatif::{PodOutcome, Verdict};
use schedscope_sandbox::testkit::sandboxes::pod;

use crate::whatif::{budget, effects, nodes, owned, replica, web, what_if};

const N_PENDING: usize = 40;

/// Returns Pending pods of a cluster that each request `cpu`.
fn backlog(cpu: &str) -> String {
    (0..N_PENDING).map(|n| pod(&format!("batch-{n}"), cpu, &format!(", uid: batch-{n}"), "")).collect()
}

#[test]
fn unrelated_pending_pods_take_no_cycle_in_a_run() {
    for (cpu, n_left) in [("2", 0), ("500", N_PENDING)] {
        for change in ["drain a", "down a", "remove a"] {
            let report = what_if(&[&nodes(&["2", "100"]), &web(&["a", "b"]), &backlog(cpu)], change);
            assert_eq!(effects(&report), ["web-0 moved"], "{cpu}, {change}");
            let totals = report.totals.each_ref().map(|totals| (totals.attempts.0, totals.pending));
            assert_eq!(totals, [(0, n_left), (1, n_left)], "{cpu}, {change}");
        }
    }
}

#[test]
fn pending_pods_that_need_the_drained_node_are_displaced_and_not_evicted() {
    let report = what_if(&[&nodes(&["3", "37"]), &backlog("1")], "drain a");
    assert_eq!((report.count(PodOutcome::Displaced), report.pods.len()), (3, 3));
    assert_eq!(report.verdict(), Verdict::Safe);
}

#[test]
fn a_replacement_of_higher_priority_is_ahead_of_the_backlog() {
    let important = owned("ReplicaSet", "web-0", "a", "", ", priority: 10");
    let report =
        what_if(&[&nodes(&["1", "41"]), &important, &replica("web-1", "b"), &backlog("1")], "drain a");
    assert_eq!([PodOutcome::Preempted, PodOutcome::Displaced].map(|it| report.count(it)), [0, 1]);
}

#[test]
fn a_pending_replica_refills_its_budget_during_the_drain() {
    let status =
        "status: {currentHealthy: 2, desiredHealthy: 2, expectedPods: 3, disruptionsAllowed: 0}\n---\n";
    let budget = budget("web", "minAvailable: 2").replace("---\n", status);
    let report = what_if(&[&nodes(&["1", "4"]), &web(&["a", "b", ""]), &budget, &backlog("500")], "drain a");
    assert_eq!(effects(&report), ["web-0 moved"]);
}

#[test]
fn unschedulable_pods_take_the_room_that_becomes_free_on_another_node() {
    let leaving = pod("old", "4", ", deletionTimestamp: '2026-01-01T00:00:20Z'", ", nodeName: b");
    let report = what_if(&[&nodes(&["1", "5"]), &web(&["a", "b"]), &leaving, &backlog("4")], "down a");
    assert_eq!(effects(&report), ["web-0 pending"]);
}
