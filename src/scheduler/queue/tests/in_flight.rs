//! Tests of events that arrive while a pod is in flight.

use super::*;

#[test]
fn in_flight_event_requeues_the_pod_after_a_failed_attempt() {
    let mut harness = Harness::new();
    harness.add(pod("p"));
    let popped = harness.pop();
    harness.add_node(node_with("n", "fits", "yes"));
    harness.fail(popped.info, &["Fit"], &[]);
    assert_eq!(harness.queues(), "|p|");
}

#[test]
fn in_flight_event_with_a_skip_hint_does_not_requeue() {
    let mut harness = Harness::new();
    harness.add(pod("p"));
    let popped = harness.pop();
    harness.add_node(node("small"));
    harness.fail(popped.info, &["Fit"], &[]);
    assert_eq!(harness.queues(), "||p");
}

#[test]
fn an_event_before_the_pop_does_not_count() {
    let mut harness = Harness::new();
    harness.add(pod("first"));
    harness.add(pod("second"));
    let first = harness.pop();
    harness.add_node(node_with("n", "fits", "yes"));
    let second = harness.pop();
    harness.fail(first.info, &["Fit"], &[]);
    harness.fail(second.info, &["Fit"], &[]);
    assert_eq!(harness.queues(), "|first|second");
}

#[test]
fn later_hint_of_a_pending_plugin_still_skips_backoff() {
    let mut harness = Harness::new();
    harness.add(pod("p"));
    let popped = harness.pop();
    harness.add_node(node_with("n", "fits", "yes"));
    harness.label_node(node_with("n", "done", ""));
    harness.fail(popped.info, &["Fit"], &["Gang"]);
    assert_eq!(harness.queues(), "p||");
}

#[test]
fn pod_that_failed_with_an_error_is_requeued_without_an_event() {
    let mut harness = Harness::new();
    harness.add(pod("p"));
    harness.pop_and_fail(&[], &[]);
    assert_eq!(harness.queues(), "|p|");
}

#[test]
fn update_of_an_in_flight_pod_is_evaluated_after_a_failed_attempt() {
    let mut harness = Harness::new();
    let p = harness.add(pod("p"));
    let popped = harness.pop();
    let p = harness.update(&p, |pod| {
        pod.metadata.labels.insert("go".into(), "".into());
    });
    assert_eq!(harness.queues(), "||");
    harness.fail(popped.info, &["Fit"], &[]);
    assert_eq!(harness.queues(), "|p|");
    assert!(harness.info(&p).pod().metadata.labels.contains_key("go"));
}

#[test]
fn activating_an_in_flight_pod_requeues_only_that_pod() {
    let mut harness = Harness::new();
    let a = harness.add(pod("a"));
    harness.add(pod("b"));
    let (first, second) = (harness.pop(), harness.pop());
    harness.queue.activate(queue_env!(harness), &[a]);
    harness.fail(first.info, &["Fit"], &[]);
    harness.fail(second.info, &["Fit"], &[]);
    assert_eq!(harness.queues(), "|a|b");
}

#[test]
fn unregistered_event_is_not_stored() {
    let mut harness = Harness::new();
    harness.profiles.clear();
    harness.add(pod("p"));
    harness.pop();
    harness.add_node(node("n"));
    assert!(harness.queue.active.in_flight_events().is_empty());
}

#[test]
fn events_are_kept_for_as_long_as_a_pod_needs_them() {
    let mut harness = Harness::new();
    for name in ["a", "b", "c"] {
        harness.add(pod(name));
    }
    let n_stored = |harness: &Harness| harness.queue.active.in_flight_events().len();
    harness.add_node(node("before"));
    assert_eq!(n_stored(&harness), 0);
    let a = harness.pop().info;
    harness.add_node(node("one"));
    let b = harness.pop().info;
    harness.add_node(node("two"));
    let c = harness.pop().info;
    harness.add_node(node("three"));
    assert_eq!(n_stored(&harness), 3);
    harness.queue.done(b.uid());
    assert_eq!(n_stored(&harness), 3);
    harness.queue.done(a.uid());
    assert_eq!(n_stored(&harness), 1);
    harness.queue.done(c.uid());
    harness.queue.done(c.uid());
    assert_eq!(n_stored(&harness), 0);
    assert!(harness.queue.pending_pods(START).in_flight.is_empty());
}

#[test]
fn in_flight_pods_are_listed_in_pop_order() {
    let mut harness = Harness::new();
    harness.add(pod("z"));
    harness.pop();
    harness.set_time(3);
    harness.add(pod("a"));
    harness.pop();
    let in_flight = harness.queue.pending_pods(harness.fixture.now).in_flight;
    let listed: Vec<_> = in_flight.iter().map(|pod| (pod.pod.metadata.name.as_ref(), pod.since)).collect();
    assert_eq!(listed, [("z", START), ("a", at(3))]);
}

#[test]
fn a_pod_that_was_deleted_in_flight_stays_in_flight_until_it_is_done() {
    let mut harness = Harness::new();
    let p = harness.add(pod("p"));
    let popped = harness.pop();
    harness.delete(&p);
    assert!(harness.queue.is_in_flight(p.uid()));
    harness.queue.done(popped.info.uid());
    assert!(!harness.queue.is_in_flight(p.uid()));
}
