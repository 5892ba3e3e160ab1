//! Tests of pods that a PreEnqueue plugin gates.

use super::*;

#[test]
fn gated_pod_is_added_to_unschedulable_pods() {
    let mut bench = Bench::new();
    let p = bench.add(gated("p"));
    assert_eq!(bench.queues(), "||p");
    let info = bench.info(&p);
    assert_eq!(info.gating_plugin.as_ref(), "Gates");
    assert!(info.unschedulable_plugins.contains("Gates"));
    assert_eq!(info.initial_attempt_timestamp, None);
}

#[test]
fn removing_the_last_gate_moves_the_pod_to_active_q() {
    let mut bench = Bench::new();
    let mut p = gated("p");
    p.spec.scheduling_gates.push(PodSchedulingGate { name: "second".into() });
    let p = bench.add(p);
    let p = bench.update(&p, |pod| {
        pod.spec.scheduling_gates.pop();
    });
    assert_eq!(bench.queues(), "||p");
    bench.set_time(5);
    let p = bench.update(&p, |pod| pod.spec.scheduling_gates.clear());
    assert_eq!(bench.queues(), "p||");
    let info = bench.info(&p);
    assert!(!info.is_gated());
    assert_eq!((info.timestamp, info.initial_attempt_timestamp), (START, Some(at(5))));
    // The plugin stays listed until the next attempt fails.
    assert!(info.unschedulable_plugins.contains("Gates"));
}

#[test]
fn gated_pod_ignores_events_that_the_gating_plugin_did_not_register() {
    let mut bench = Bench::new();
    bench.add(gated("p"));
    bench.event(ClusterEvent::ASSIGNED_POD_DELETE, Some(&pod("other").into()), None);
    bench.add_node(node_with("n", "room", "yes"));
    assert_eq!(bench.queues(), "||p");
}

#[test]
fn ungated_pod_can_be_gated_by_the_next_plugin() {
    let mut bench = Bench::new();
    let p = bench.add(labelled(gated("p"), "needs", "n"));
    let p = bench.update(&p, |pod| pod.spec.scheduling_gates.clear());
    assert_eq!(bench.queues(), "||p");
    assert_eq!(bench.info(&p).gating_plugin.as_ref(), "NeedsNode");
    bench.add_node(node("other"));
    assert_eq!(bench.queues(), "||p");
    bench.add_node(node("n"));
    assert_eq!(bench.queues(), "p||");
}

#[test]
fn a_gated_pod_cannot_be_activated_or_flushed() {
    let mut bench = Bench::new();
    let p = bench.add(gated("p"));
    bench.queue.activate(env_of!(bench), &[p]);
    assert_eq!(bench.queues(), "||p");
    assert_eq!(bench.queue.next_timeout(START), None);
    assert_eq!(bench.queue.pending_pods(START).unschedulable[0].flush_at, None);
    bench.set_time(600);
    bench.flush();
    assert_eq!(bench.queues(), "||p");
}

#[test]
fn pod_can_be_gated_after_a_failed_attempt() {
    let mut bench = Bench::new();
    bench.add_node(node("n"));
    let p = bench.add(labelled(pod("p"), "needs", "n"));
    let popped = bench.pop();
    bench.fixture.objects.nodes.clear();
    bench.fail(popped.info, &[], &[]);
    assert_eq!(bench.queues(), "||p");
    assert_eq!(bench.info(&p).gating_plugin.as_ref(), "NeedsNode");
    assert_eq!(bench.info(&p).consecutive_errors_count, 1);
}

#[test]
fn pre_enqueue_runs_after_backoff_without_pop_from_backoff_q() {
    let mut bench = Bench::with(QueueOptions { pop_from_backoff_q: false, ..QueueOptions::default() });
    bench.add_node(node("n"));
    bench.add(labelled(pod("p"), "needs", "n"));
    let popped = bench.pop();
    bench.fixture.objects.nodes.clear();
    bench.fail(popped.info, &[], &[]);
    assert_eq!(bench.queues(), "|p|");
    bench.advance_to(2);
    assert_eq!(bench.queues(), "||p");
}

#[test]
fn pre_enqueue_does_not_run_again_when_a_pod_leaves_backoff_q() {
    let mut bench = Bench::new();
    bench.add_node(node("n"));
    bench.add(labelled(pod("p"), "needs", "n"));
    let popped = bench.pop();
    bench.fail(popped.info, &[], &[]);
    bench.fixture.objects.nodes.clear();
    bench.advance_to(2);
    assert_eq!(bench.queues(), "p||");
}

#[test]
fn gating_events_are_collected_from_all_profiles() {
    let mut bench = Bench::new();
    bench.profiles.insert("other".into(), profile());
    let p = bench.add(gated("p"));
    let event = ClusterEvent::new(EventResource::Pod, ActionType::UPDATE_POD_SCHEDULING_GATES_ELIMINATED);
    assert_eq!(bench.info(&p).gating_plugin_events, [event]);
}
