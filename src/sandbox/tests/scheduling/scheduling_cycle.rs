//! Tests for scheduling cycles: which pods are tried, and how unschedulable pods are handled.

use schedscope_api::Duration;
use schedscope_sandbox::testkit::plugins::Calls;
use schedscope_sandbox::testkit::sandboxes::{
    apply, build, drain, events, node, node_of, pod, pod_of, sandbox,
};
use schedscope_scheduler::SchedulerOptions;
use schedscope_scheduler::trace::{CycleOutcome, Phase, SelectionReason};

#[test]
fn a_pod_that_fits_is_bound_with_a_scheduled_event() {
    let mut sandbox = sandbox(&(node("a", "4") + &pod("web", "1", "", "")));
    assert!(sandbox.step_cycle());
    assert_eq!(node_of(&sandbox, "web"), "a");
    assert_eq!(events(&sandbox), ["Scheduled default/web: Successfully assigned default/web to a"]);
    assert!(!sandbox.step_cycle(), "the queue is empty");
}

#[test]
fn unschedulable_pod_gets_the_kube_scheduler_message_and_waits() {
    let mut sandbox = sandbox(&(node("a", "1") + &node("b", "2") + &pod("big", "3", "", "")));
    drain(&mut sandbox);
    let message = "0/2 nodes are available: 2 Insufficient cpu. no new claims to deallocate, preemption: 0/2 nodes are available: 2 Preemption is \
                   not helpful for scheduling.";
    assert_eq!(events(&sandbox), [format!("FailedScheduling default/big: {message}")]);
    let condition = pod_of(&sandbox, "big").unwrap().condition("PodScheduled").cloned().unwrap();
    assert_eq!((condition.status.as_str(), condition.reason.as_str()), ("False", "Unschedulable"));
    assert_eq!(condition.message, message);
    let view = sandbox.scheduler().view();
    assert_eq!(view.counts.unschedulable, 1);
    assert_eq!(view.unschedulable_pods[0].unschedulable_plugins, ["NodeResourcesFit".into()]);
}

#[test]
fn adding_a_large_enough_node_requeues_the_pod() {
    let mut sandbox = sandbox(&(node("a", "1") + &pod("big", "3", "", "")));
    drain(&mut sandbox);
    apply(&mut sandbox, &node("small", "2"));
    assert!(!sandbox.step_cycle(), "a node that cannot hold the pod does not requeue it");
    apply(&mut sandbox, &node("large", "8"));
    drain(&mut sandbox);
    assert_eq!(node_of(&sandbox, "big"), "large");
}

#[test]
fn a_cluster_without_nodes_is_an_error_that_backs_off_and_not_a_rejection() {
    let mut sandbox = sandbox(&pod("web", "1", "", ""));
    drain(&mut sandbox);
    assert_eq!(events(&sandbox), ["FailedScheduling default/web: no nodes available to schedule pods"]);
    let view = sandbox.scheduler().view();
    assert_eq!((view.counts.backoff, view.counts.unschedulable), (1, 0));
    assert!(view.backoff_q[0].is_error_backoff);
    assert!(view.backoff_q[0].unschedulable_plugins.is_empty());
}

#[test]
fn higher_priority_is_tried_first() {
    let manifest = node("a", "8") + &pod("low", "1", "", "") + &pod("high", "1", "", ", priority: 10");
    let mut sandbox = sandbox(&manifest);
    sandbox.step_cycle();
    assert_eq!((node_of(&sandbox, "high"), node_of(&sandbox, "low")), ("a".to_owned(), String::new()));
}

#[test]
fn a_gated_pod_is_not_tried_until_its_last_gate_is_gone() {
    let gates = ", schedulingGates: [{name: quota}]";
    let mut sandbox = sandbox(&(node("a", "4") + &pod("web", "1", "", gates)));
    assert!(!sandbox.step_cycle());
    assert_eq!(sandbox.scheduler().view().unschedulable_pods[0].gated_by.as_deref(), Some("SchedulingGates"));
    apply(&mut sandbox, &pod("web", "1", "", ""));
    assert!(sandbox.step_cycle());
    assert_eq!(node_of(&sandbox, "web"), "a");
}

#[test]
fn a_pod_of_another_scheduler_is_ignored() {
    let mut sandbox = sandbox(&(node("a", "4") + &pod("web", "1", "", ", schedulerName: volcano")));
    assert!(!sandbox.step_cycle());
    assert_eq!(sandbox.scheduler().view().counts.unschedulable, 0);
}

#[test]
fn ties_are_distinguished_from_clear_winners() {
    let mut sandbox =
        sandbox(&(node("a", "4") + &node("b", "4") + &node("c", "2") + &pod("web", "1", "", "")));
    sandbox.step_cycle();
    let trace = sandbox.scheduler().view().cycle.unwrap();
    let selection = trace.selection.as_ref().unwrap();
    assert_eq!(selection.reason, SelectionReason::Tie);
    assert_eq!(selection.ties, ["a".into(), "b".into()]);
    assert_eq!(selection.runner_up.as_ref().map(|(name, _)| name.as_ref()), Some("c"));
}

#[test]
fn stepping_pauses_after_every_phase() {
    let mut sandbox = sandbox(&(node("a", "4") + &node("b", "4") + &pod("web", "1", "", "")));
    let mut phases = Vec::new();
    while sandbox.step_phase() {
        phases.push(sandbox.scheduler().view().cycle.unwrap().phases.last());
    }
    use Phase::{
        Assume, Bind, Filter, Permit, Pop, PostBind, PreBind, PreFilter, PreScore, Reserve, Score, Select,
    };
    let expected =
        [Pop, PreFilter, Filter, PreScore, Score, Select, Assume, Reserve, Permit, PreBind, Bind, PostBind];
    assert_eq!(phases, expected);
    let trace = sandbox.scheduler().view().cycle.unwrap();
    assert!(matches!(&trace.outcome, CycleOutcome::Bound { .. }));
    assert!(trace.phases.is_over());
}

#[test]
fn nothing_has_changed_before_assume() {
    let mut sandbox = sandbox(&(node("a", "4") + &node("b", "4") + &pod("web", "1", "", "")));
    for _ in 0..6 {
        sandbox.step_phase();
    }
    let view = sandbox.scheduler().view();
    assert_eq!(view.cycle.unwrap().phases.next(), Some(Phase::Assume));
    assert!(view.nodes.iter().all(|node| node.pods().is_empty()));
    sandbox.step_phase();
    assert_eq!(sandbox.scheduler().view().counts.assigned, 1, "Assume counts the pod on its node");
}

#[test]
fn unschedulable_pod_is_flushed_after_five_minutes() {
    let mut sandbox = sandbox(&(node("a", "1") + &pod("big", "3", "", "")));
    drain(&mut sandbox);
    let start = sandbox.now();
    sandbox.advance_to(start + Duration::from_secs(299), |_| true);
    assert!(!sandbox.scheduler().can_schedule());
    sandbox.advance_to(start + Duration::from_secs(331), |_| true);
    assert!(
        sandbox.scheduler().can_schedule(),
        "the flush runs every 30 s and takes pods older than 5 minutes"
    );
}

#[test]
fn identical_pods_that_fill_their_nodes_share_one_ranking() {
    let nodes: String = ["a", "b", "c"].map(|name| node(name, "4")).concat();
    let pods: String = ["one", "two", "three"].map(|name| pod(name, "3", "", "")).concat();
    // The default spread constraints would prevent batching.
    let config = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\nprofiles:\n- plugins: \
                  {multiPoint: {disabled: [{name: PodTopologySpread}]}}\n";
    let mut sandbox = build(&(nodes + &pods), Some(config), &Calls::default(), SchedulerOptions::default());
    let mut reasons = Vec::new();
    while sandbox.step_cycle() {
        let trace = sandbox.scheduler().view().cycle.unwrap();
        reasons.push((trace.selection.as_ref().unwrap().reason, trace.filter.as_ref().unwrap().n_feasible()));
    }
    let expected =
        [(SelectionReason::Tie, 3), (SelectionReason::BatchHint, 1), (SelectionReason::BatchHint, 1)];
    assert_eq!(reasons, expected);
    let hosts: std::collections::BTreeSet<String> =
        ["one", "two", "three"].map(|name| node_of(&sandbox, name)).into();
    assert_eq!(hosts.len(), 3);
}

#[test]
fn ranking_is_not_reused_while_the_last_chosen_node_still_fits() {
    let manifest = node("a", "8") + &node("b", "8") + &pod("one", "1", "", "") + &pod("two", "1", "", "");
    let mut sandbox = sandbox(&manifest);
    sandbox.step_cycle();
    sandbox.step_cycle();
    let trace = sandbox.scheduler().view().cycle.unwrap();
    assert_eq!(trace.filter.as_ref().unwrap().n_feasible(), 2, "all nodes were evaluated");
}
