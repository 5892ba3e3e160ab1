//! Tests of pods that a PreEnqueue plugin gates.

use super::*;

#[test]
fn gated_pod_is_added_to_unschedulable_pods() {
    let mut harness = Harness::new();
    let p = harness.add(gated("p"));
    assert_eq!(harness.queues(), "||p");
    let info = harness.info(&p);
    assert_eq!(info.gating_plugin.as_ref(), "Gates");
    assert!(info.unschedulable_plugins.contains("Gates"));
    assert_eq!(info.initial_attempt_timestamp, None);
}

#[test]
fn removing_the_last_gate_moves_the_pod_to_active_q() {
    let mut harness = Harness::new();
    let mut p = gated("p");
    p.spec.scheduling_gates.push(PodSchedulingGate { name: "second".into() });
    let p = harness.add(p);
    let p = harness.update(&p, |pod| {
        pod.spec.scheduling_gates.pop();
    });
    assert_eq!(harness.queues(), "||p");
    harness.set_time(5);
    let p = harness.update(&p, |pod| pod.spec.scheduling_gates.clear());
    assert_eq!(harness.queues(), "p||");
    let info = harness.info(&p);
    assert!(!info.is_gated());
    assert_eq!((info.timestamp, info.initial_attempt_timestamp), (START, Some(at(5))));
    // The plugin stays listed until the next attempt fails.
    assert!(info.unschedulable_plugins.contains("Gates"));
}

#[test]
fn gated_pod_ignores_events_that_the_gating_plugin_did_not_register() {
    let mut harness = Harness::new();
    harness.add(gated("p"));
    harness.event(ClusterEvent::ASSIGNED_POD_DELETE, Some(&pod("other").into()), None);
    harness.add_node(node_with("n", "fits", "yes"));
    assert_eq!(harness.queues(), "||p");
}

#[test]
fn ungated_pod_can_be_gated_by_the_next_plugin() {
    let mut harness = Harness::new();
    let p = harness.add(labeled(gated("p"), "needs", "n"));
    let p = harness.update(&p, |pod| pod.spec.scheduling_gates.clear());
    assert_eq!(harness.queues(), "||p");
    assert_eq!(harness.info(&p).gating_plugin.as_ref(), "NeedsNode");
    harness.add_node(node("other"));
    assert_eq!(harness.queues(), "||p");
    harness.add_node(node("n"));
    assert_eq!(harness.queues(), "p||");
}

#[test]
fn a_gated_pod_cannot_be_activated_or_flushed() {
    let mut harness = Harness::new();
    let p = harness.add(gated("p"));
    harness.queue.activate(queue_env!(harness), &[p]);
    assert_eq!(harness.queues(), "||p");
    assert_eq!(harness.queue.next_timeout(START), None);
    assert_eq!(harness.queue.pending_pods(START).unschedulable[0].flush_at, None);
    harness.flush_at(600);
    assert_eq!(harness.queues(), "||p");
}

#[test]
fn pod_can_be_gated_after_a_failed_attempt() {
    let mut harness = Harness::new();
    harness.add_node(node("n"));
    let p = harness.add(labeled(pod("p"), "needs", "n"));
    let popped = harness.pop();
    harness.fixture.objects.nodes = Default::default();
    harness.fail(popped.info, &[], &[]);
    assert_eq!(harness.queues(), "||p");
    assert_eq!(harness.info(&p).gating_plugin.as_ref(), "NeedsNode");
    assert_eq!(harness.info(&p).consecutive_errors_count, 1);
}

#[test]
fn pre_enqueue_runs_after_backoff_without_pop_from_backoff_q() {
    let mut harness = Harness::with(QueueOptions { pop_from_backoff_q: false, ..QueueOptions::default() });
    harness.add_node(node("n"));
    harness.add(labeled(pod("p"), "needs", "n"));
    let popped = harness.pop();
    harness.fixture.objects.nodes = Default::default();
    harness.fail(popped.info, &[], &[]);
    assert_eq!(harness.queues(), "|p|");
    harness.advance_to(2);
    assert_eq!(harness.queues(), "||p");
}

#[test]
fn pre_enqueue_does_not_run_again_when_a_pod_leaves_backoff_q() {
    let mut harness = Harness::new();
    harness.add_node(node("n"));
    harness.add(labeled(pod("p"), "needs", "n"));
    harness.pop_and_fail(&[], &[]);
    harness.fixture.objects.nodes = Default::default();
    harness.advance_to(2);
    assert_eq!(harness.queues(), "p||");
}

#[test]
fn gating_events_are_collected_from_all_profiles() {
    let mut harness = Harness::new();
    harness.profiles.insert("other".into(), profile());
    let p = harness.add(gated("p"));
    let event = ClusterEvent::new(EventResource::Pod, ActionType::UPDATE_POD_SCHEDULING_GATES_ELIMINATED);
    assert_eq!(harness.info(&p).gating_plugin_events, [event]);
}
