//! Tests of backoff after failed attempts.

use super::*;

/// Fails the pod `count` times in the first second and returns the second at which it leaves backoffQ.
fn released_after(count: u32, options: QueueOptions, plugins: &[&str]) -> u64 {
    let mut harness = Harness::with(options);
    harness.add(pod("p"));
    for i in 1..=count {
        harness.pop_and_fail(plugins, &[]);
        if i < count {
            let pod = harness.fixture.objects.pods.values().next().cloned();
            harness.queue.activate(queue_env!(harness), pod.as_slice());
        }
    }
    harness.add_node(node_with("n", "fits", "yes"));
    (harness.queue.next_timeout(START).unwrap() - START).as_secs()
}

#[test]
fn backoff_doubles_from_one_to_ten_seconds_and_is_flushed_a_second_later() {
    let released: Vec<_> =
        (1..=6).map(|count| released_after(count, QueueOptions::default(), &["Fit"])).collect();
    assert_eq!(released, [2, 3, 5, 9, 11, 11]);
}

#[test]
fn errors_have_the_same_backoff_schedule_as_rejections() {
    let released: Vec<_> = (1..=5).map(|count| released_after(count, QueueOptions::default(), &[])).collect();
    assert_eq!(released, [2, 3, 5, 9, 11]);
}

#[test]
fn very_many_failures_do_not_overflow() {
    assert_eq!(released_after(200, QueueOptions::default(), &["Fit"]), 11);
    let odd = QueueOptions {
        pod_initial_backoff: Duration::ZERO,
        pod_max_backoff: Duration::from_secs(3),
        ..QueueOptions::default()
    };
    assert_eq!(released_after(200, odd, &[]), 1);
}

#[test]
fn initial_backoff_is_capped_at_the_maximum() {
    let options = QueueOptions {
        pod_initial_backoff: Duration::from_secs(20),
        pod_max_backoff: Duration::from_secs(4),
        ..QueueOptions::default()
    };
    assert_eq!(released_after(1, options, &[]), 5);
}

#[test]
fn zero_maximum_disables_backoff() {
    let mut harness =
        Harness::with(QueueOptions { pod_max_backoff: Duration::ZERO, ..QueueOptions::default() });
    harness.add(pod("p"));
    harness.pop_and_fail(&[], &[]);
    assert_eq!(harness.queues(), "p||");
}

#[test]
fn expiry_is_truncated_to_the_second_and_includes_that_second() {
    let mut harness = Harness::new();
    harness.fixture.now = START + Duration::from_millis(900);
    harness.add_rejected(pod("p"), "Fit");
    harness.add_node(node_with("n", "fits", "yes"));
    let pod = harness.queue.pending_pods(harness.fixture.now).backoff.remove(0);
    assert_eq!(pod.info.backoff_expiration, at(1));
    assert_eq!((pod.remaining, pod.duration), (Duration::from_millis(100), Duration::from_secs(1)));

    harness.flush_at(1);
    assert_eq!(harness.queues(), "|p|");
    assert_eq!(harness.queue.pending_pods(harness.fixture.now).backoff[0].remaining, Duration::ZERO);
    harness.flush_at(2);
    assert_eq!(harness.queues(), "p||");
}

#[test]
fn expiry_is_not_truncated_without_pop_from_backoff_q() {
    let mut harness = Harness::with(QueueOptions { pop_from_backoff_q: false, ..QueueOptions::default() });
    harness.fixture.now = START + Duration::from_millis(900);
    harness.add_rejected(pod("p"), "Fit");
    harness.add_node(node_with("n", "fits", "yes"));
    assert_eq!(harness.queue.next_timeout(harness.fixture.now), Some(at(2)));
    // backoffQ is still flushed only at whole seconds.
    harness.fixture.now = START + Duration::from_millis(1999);
    harness.flush();
    assert_eq!(harness.queues(), "|p|");
    harness.flush_at(2);
    assert_eq!(harness.queues(), "p||");
}

#[test]
fn pod_whose_backoff_expired_in_unschedulable_pods_skips_backoff_q() {
    let mut harness = Harness::new();
    harness.add_rejected(pod("p"), "Fit");
    harness.set_time(1);
    harness.add_node(node("small"));
    assert_eq!(harness.queues(), "||p");
    harness.set_time(2);
    harness.add_node(node_with("n", "fits", "yes"));
    assert_eq!(harness.queues(), "p||");
}

#[test]
fn errors_and_rejections_are_counted_separately() {
    let mut harness = Harness::new();
    let p = harness.add(pod("p"));
    let counts = |harness: &Harness| {
        let info = harness.info(&p);
        (info.unschedulable_count, info.consecutive_errors_count)
    };
    let retry = |harness: &mut Harness| {
        harness.queue.activate(queue_env!(harness), std::slice::from_ref(&p));
        harness.pop().info
    };

    let info = harness.pop().info;
    harness.fail(info, &["Fit"], &[]);
    let info = retry(&mut harness);
    harness.fail(info, &[], &["Gang"]);
    assert_eq!(counts(&harness), (2, 0));

    let info = retry(&mut harness);
    harness.fail(info, &[], &[]);
    assert_eq!(counts(&harness), (2, 1));
    // While the error count is nonzero, it determines the backoff.
    assert_eq!(harness.info(&p).backoff_expiration, at(1));

    let info = retry(&mut harness);
    harness.fail(info, &["Fit"], &[]);
    assert_eq!(counts(&harness), (3, 0));
    assert_eq!(harness.info(&p).backoff_expiration, at(4));
}

#[test]
fn within_a_second_pods_are_popped_by_priority() {
    let mut harness = Harness::new();
    for (name, priority) in [("low", 1), ("high", 2)] {
        harness.add_rejected(with_priority(name, priority), "Fit");
    }
    harness.add_node(node_with("n", "fits", "yes"));
    assert_eq!(harness.queues(), "|high low|");
    assert_eq!(harness.pop().info.pod().metadata.name.as_ref(), "high");
}

#[test]
fn pending_pods_lists_rejected_pods_before_those_with_errors() {
    let mut harness = Harness::new();
    harness.add_rejected(with_priority("rejected", 1), "Fit");
    for name in ["error", "later-error"] {
        harness.add(pod(name));
        harness.pop_and_fail(&[], &[]);
        harness.set_time(1);
    }
    harness.add_node(node_with("n", "fits", "yes"));
    let backoff = harness.queue.pending_pods(harness.fixture.now).backoff;
    let listed: Vec<_> =
        backoff.iter().map(|pod| (pod.info.pod().metadata.name.as_ref(), pod.is_error)).collect();
    assert_eq!(listed, [("rejected", false), ("error", true), ("later-error", true)]);
}

#[test]
fn an_update_leaves_the_pod_in_its_backoff_queue() {
    let mut harness = Harness::new();
    let p = harness.add(pod("p"));
    harness.pop_and_fail(&[], &[]);
    harness.update(&p, |pod| pod.metadata.generation = 7);
    let pods = harness.queue.pending_pods(harness.fixture.now);
    assert!(pods.backoff[0].is_error);
    assert_eq!(pods.backoff[0].info.pod().metadata.generation, 7);
}
