//! Tests of the order in which pods are popped.

use super::*;
use crate::queue::PoppedFrom;

#[test]
fn pods_are_popped_by_priority_and_then_by_age() {
    let mut harness = Harness::new();
    for (secs, name, priority) in [(0, "old", 0), (1, "urgent", 10), (2, "young", 0)] {
        harness.set_time(secs);
        harness.add(with_priority(name, priority));
    }
    assert_eq!(harness.queues(), "urgent old young||");
    let popped: Vec<_> = (0..3).map(|_| harness.pop().info.pod().metadata.name.to_string()).collect();
    assert_eq!(popped, ["urgent", "old", "young"]);
    assert!(!harness.queue.can_pop());
    assert_eq!(harness.queue.pop(harness.fixture.now), None);
}

#[test]
fn queue_sort_ties_are_broken_by_name() {
    let mut harness = Harness::new();
    for name in ["b", "c", "a"] {
        harness.add(pod(name));
    }
    assert_eq!(harness.queues(), "a b c||");
}

#[test]
fn an_attempt_is_counted_when_the_pod_is_popped() {
    let mut harness = Harness::new();
    let p = harness.add(pod("p"));
    assert_eq!(harness.info(&p).attempts, 0);
    let popped = harness.pop();
    assert_eq!((popped.info.attempts, popped.from), (1, PoppedFrom::ActiveQ));
    harness.fail(popped.info, &["Fit"], &[]);
    assert_eq!(harness.info(&p).attempts, 1);
    assert_eq!(harness.info(&p).initial_attempt_timestamp, Some(START));
}

#[test]
fn popped_pod_keeps_its_unschedulable_plugins() {
    let mut harness = Harness::new();
    let p = harness.add_rejected(pod("p"), "Fit");
    harness.queue.activate(queue_env!(harness), &[p]);
    assert!(harness.pop().info.unschedulable_plugins.contains("Fit"));
}

#[test]
fn backoff_q_is_popped_only_when_active_q_is_empty() {
    let mut harness = Harness::new();
    harness.add_rejected(with_priority("failed", 100), "Fit");
    harness.add_node(node_with("n", "fits", "yes"));
    harness.add(pod("new"));
    assert_eq!(harness.queues(), "new|failed|");
    assert_eq!(harness.pop().info.pod().metadata.name.as_ref(), "new");
    let popped = harness.pop();
    assert_eq!((popped.info.pod().metadata.name.as_ref(), popped.from), ("failed", PoppedFrom::BackoffQ));
}

#[test]
fn backoff_q_is_not_popped_when_the_feature_is_disabled() {
    let mut harness = Harness::with(QueueOptions { pop_from_backoff_q: false, ..QueueOptions::default() });
    harness.add_rejected(pod("p"), "Fit");
    harness.add_node(node_with("n", "fits", "yes"));
    assert_eq!(harness.queues(), "|p|");
    assert!(!harness.queue.can_pop());
    assert_eq!(harness.queue.pop(harness.fixture.now), None);
}

#[test]
fn pods_that_ended_with_an_error_are_never_popped_early() {
    let mut harness = Harness::new();
    harness.add(pod("p"));
    harness.pop_and_fail(&[], &[]);
    assert_eq!(harness.queues(), "|p|");
    assert!(!harness.queue.can_pop());
}

#[test]
fn update_reorders_a_pod_in_active_q() {
    let mut harness = Harness::new();
    harness.add(pod("first"));
    harness.set_time(1);
    let second = harness.add(pod("second"));
    harness.update(&second, |pod| pod.spec.priority = Some(1));
    assert_eq!(harness.queues(), "second first||");
}

#[test]
fn an_update_of_an_unknown_pod_adds_it() {
    let mut harness = Harness::new();
    let p = Arc::new(pod("p"));
    harness.update(&p, |pod| pod.metadata.generation = 2);
    assert_eq!(harness.queues(), "p||");
}

#[test]
fn deleted_pod_is_removed_from_every_queue() {
    let mut harness = Harness::new();
    let rejected = harness.add_rejected(pod("rejected"), "Fit");
    let failed = harness.add(pod("failed"));
    harness.pop_and_fail(&[], &[]);
    let new = harness.add(pod("new"));
    assert_eq!(harness.queues(), "new|failed|rejected");
    for pod in [rejected, failed, new] {
        harness.delete(&pod);
        assert!(harness.queue.get(pod.uid()).is_none());
    }
    assert!(harness.queue.is_empty());
}

#[test]
fn a_pod_that_is_in_flight_already_is_not_popped_again() {
    let mut harness = Harness::new();
    harness.add(pod("p"));
    harness.pop();
    harness.add(pod("p"));
    harness.set_time(1);
    harness.add(pod("q"));
    assert_eq!(harness.pop().info.pod().metadata.name.as_ref(), "q");
}

#[test]
fn requeueing_fails_if_a_pod_with_the_same_name_is_queued() {
    let mut harness = Harness::new();
    harness.add(pod("p"));
    let popped = harness.pop();
    let mut recreated = pod("p");
    recreated.metadata.uid = "another".into();
    harness.add(recreated);
    let error =
        harness.queue.add_unschedulable_pod_if_not_present(queue_env!(harness), popped.info).unwrap_err();
    assert_eq!(error.to_string(), "Pod default/p is already present in the active queue");
    assert!(!harness.queue.is_in_flight(&"pod/default/p".into()));
}

#[test]
fn inconsistent_queue_sort_plugin_loses_no_pod() {
    let cyclic = queue_sort(|a, b| (b.pod().priority() - a.pod().priority()).rem_euclid(3) == 1);
    let mut harness = Harness::new();
    harness.queue = SchedulingQueue::new(QueueOptions::default(), cyclic);
    let pods: Vec<_> = (0..30).map(|i| harness.add(with_priority(&format!("p{i}"), i))).collect();
    for pod in pods.iter().step_by(2) {
        harness.delete(pod);
    }
    let mut n_popped = 0;
    while harness.queue.pop(START).is_some() {
        n_popped += 1;
    }
    assert_eq!(n_popped, 15);
}
