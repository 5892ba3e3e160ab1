//! Tests of backoff after failed attempts.

use super::*;

/// Fails the pod `count` times in the first second and returns the second at which it leaves backoffQ.
fn released_after(count: u32, options: QueueOptions, plugins: &[&str]) -> u64 {
    let mut bench = Bench::with(options);
    bench.add(pod("p"));
    for i in 1..=count {
        let popped = bench.pop();
        bench.fail(popped.info, plugins, &[]);
        if i < count {
            let pod = bench.fixture.objects.pods.values().next().cloned();
            bench.queue.activate(env_of!(bench), pod.as_slice());
        }
    }
    bench.add_node(node_with("n", "room", "yes"));
    (bench.queue.next_timeout(START).unwrap() - START).as_secs()
}

#[test]
fn backoff_doubles_from_one_to_ten_seconds_and_is_flushed_a_second_later() {
    let released: Vec<_> =
        (1..=6).map(|count| released_after(count, QueueOptions::default(), &["Room"])).collect();
    assert_eq!(released, [2, 3, 5, 9, 11, 11]);
}

#[test]
fn errors_have_the_same_backoff_schedule_as_rejections() {
    let released: Vec<_> = (1..=5).map(|count| released_after(count, QueueOptions::default(), &[])).collect();
    assert_eq!(released, [2, 3, 5, 9, 11]);
}

#[test]
fn very_many_failures_do_not_overflow() {
    assert_eq!(released_after(200, QueueOptions::default(), &["Room"]), 11);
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
    let mut bench = Bench::with(QueueOptions { pod_max_backoff: Duration::ZERO, ..QueueOptions::default() });
    bench.add(pod("p"));
    let popped = bench.pop();
    bench.fail(popped.info, &[], &[]);
    assert_eq!(bench.queues(), "p||");
}

#[test]
fn expiry_is_truncated_to_the_second_and_includes_that_second() {
    let mut bench = Bench::new();
    bench.fixture.now = START + Duration::from_millis(900);
    bench.add_rejected(pod("p"), "Room");
    bench.add_node(node_with("n", "room", "yes"));
    let pod = bench.queue.pending_pods(bench.fixture.now).backoff.remove(0);
    assert_eq!(pod.info.backoff_expiration, at(1));
    assert_eq!((pod.remaining, pod.duration), (Duration::from_millis(100), Duration::from_secs(1)));

    bench.set_time(1);
    bench.flush();
    assert_eq!(bench.queues(), "|p|");
    assert_eq!(bench.queue.pending_pods(bench.fixture.now).backoff[0].remaining, Duration::ZERO);
    bench.set_time(2);
    bench.flush();
    assert_eq!(bench.queues(), "p||");
}

#[test]
fn expiry_is_not_truncated_without_pop_from_backoff_q() {
    let mut bench = Bench::with(QueueOptions { pop_from_backoff_q: false, ..QueueOptions::default() });
    bench.fixture.now = START + Duration::from_millis(900);
    bench.add_rejected(pod("p"), "Room");
    bench.add_node(node_with("n", "room", "yes"));
    assert_eq!(bench.queue.next_timeout(bench.fixture.now), Some(at(2)));
    // backoffQ is still flushed only at whole seconds.
    bench.fixture.now = START + Duration::from_millis(1999);
    bench.flush();
    assert_eq!(bench.queues(), "|p|");
    bench.set_time(2);
    bench.flush();
    assert_eq!(bench.queues(), "p||");
}

#[test]
fn pod_whose_backoff_expired_in_unschedulable_pods_skips_backoff_q() {
    let mut bench = Bench::new();
    bench.add_rejected(pod("p"), "Room");
    bench.set_time(1);
    bench.add_node(node("small"));
    assert_eq!(bench.queues(), "||p");
    bench.set_time(2);
    bench.add_node(node_with("n", "room", "yes"));
    assert_eq!(bench.queues(), "p||");
}

#[test]
fn errors_and_rejections_are_counted_separately() {
    let mut bench = Bench::new();
    let p = bench.add(pod("p"));
    let counts = |bench: &Bench| {
        let info = bench.info(&p);
        (info.unschedulable_count, info.consecutive_errors_count)
    };
    let retry = |bench: &mut Bench| {
        bench.queue.activate(env_of!(bench), std::slice::from_ref(&p));
        bench.pop().info
    };

    let info = bench.pop().info;
    bench.fail(info, &["Room"], &[]);
    let info = retry(&mut bench);
    bench.fail(info, &[], &["Waits"]);
    assert_eq!(counts(&bench), (2, 0));

    let info = retry(&mut bench);
    bench.fail(info, &[], &[]);
    assert_eq!(counts(&bench), (2, 1));
    // While the error count is nonzero, it determines the backoff.
    assert_eq!(bench.info(&p).backoff_expiration, at(1));

    let info = retry(&mut bench);
    bench.fail(info, &["Room"], &[]);
    assert_eq!(counts(&bench), (3, 0));
    assert_eq!(bench.info(&p).backoff_expiration, at(4));
}

#[test]
fn within_a_second_pods_are_popped_by_priority() {
    let mut bench = Bench::new();
    for (name, priority) in [("low", 1), ("high", 2)] {
        bench.add_rejected(with_priority(name, priority), "Room");
    }
    bench.add_node(node_with("n", "room", "yes"));
    assert_eq!(bench.queues(), "|high low|");
    assert_eq!(bench.pop().info.pod().metadata.name.as_ref(), "high");
}

#[test]
fn pending_pods_merges_both_backoff_queues() {
    let mut bench = Bench::new();
    bench.add_rejected(with_priority("rejected", 1), "Room");
    for name in ["error", "later-error"] {
        bench.add(pod(name));
        let popped = bench.pop();
        bench.fail(popped.info, &[], &[]);
        bench.set_time(1);
    }
    bench.add_node(node_with("n", "room", "yes"));
    let backoff = bench.queue.pending_pods(bench.fixture.now).backoff;
    let shown: Vec<_> =
        backoff.iter().map(|pod| (pod.info.pod().metadata.name.as_ref(), pod.is_error)).collect();
    assert_eq!(shown, [("rejected", false), ("error", true), ("later-error", true)]);
}

#[test]
fn an_update_leaves_the_pod_in_its_backoff_queue() {
    let mut bench = Bench::new();
    let p = bench.add(pod("p"));
    let popped = bench.pop();
    bench.fail(popped.info, &[], &[]);
    bench.update(&p, |pod| pod.metadata.generation = 7);
    let pods = bench.queue.pending_pods(bench.fixture.now);
    assert!(pods.backoff[0].is_error);
    assert_eq!(pods.backoff[0].info.pod().metadata.generation, 7);
}
