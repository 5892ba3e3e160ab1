//! Tests of the leftover flush, which requeues pods that have been unschedulable for too long.

use super::*;

#[test]
fn flush_moves_pods_unschedulable_for_more_than_five_minutes() {
    let mut harness = Harness::new();
    let p = harness.add_rejected(pod("p"), "Fit");
    // At 300 s the pod has waited exactly five minutes, which does not exceed the limit.
    assert_eq!(harness.queue.next_timeout(START), Some(at(330)));
    assert_eq!(harness.queue.pending_pods(START).unschedulable[0].flush_at, Some(at(330)));
    for secs in [300, 301, 329] {
        harness.flush_at(secs);
        assert_eq!(harness.queues(), "||p");
    }
    harness.flush_at(330);
    assert_eq!(harness.queues(), "p||");
    assert!(harness.info(&p).was_flushed_from_unschedulable);
    harness.pop_and_fail(&["Fit"], &[]);
    assert!(!harness.info(&p).was_flushed_from_unschedulable);
}

#[test]
fn the_flush_runs_every_thirty_seconds_from_the_start() {
    let mut harness = Harness::new();
    harness.queue.set_start(START + Duration::from_secs(7));
    harness.fixture.now = START + Duration::from_secs(20);
    harness.add_rejected(pod("p"), "Fit");
    assert_eq!(harness.queue.next_timeout(harness.fixture.now), Some(at(337)));
}

#[test]
fn the_age_counts_from_the_last_failure() {
    let mut harness = Harness::new();
    let p = harness.add_rejected(pod("p"), "Fit");
    harness.set_time(100);
    harness.queue.activate(queue_env!(harness), &[p]);
    harness.pop_and_fail(&["Fit"], &[]);
    assert_eq!(harness.queue.next_timeout(harness.fixture.now), Some(at(420)));
}

#[test]
fn late_flush_uses_the_time_of_its_tick() {
    let mut harness = Harness::new();
    harness.add_rejected(pod("p"), "Fit");
    harness.set_time(40);
    harness.add_rejected(pod("q"), "Fit");
    harness.set_time(345);
    assert_eq!(harness.queue.next_timeout(harness.fixture.now), Some(at(345)));
    // At 330 s the second pod had not waited for five minutes.
    harness.flush();
    assert_eq!(harness.queues(), "p||q");
    assert_eq!(harness.queue.next_timeout(harness.fixture.now), Some(at(360)));
}

#[test]
fn the_flush_is_an_event_for_pods_in_flight() {
    let mut harness = Harness::new();
    harness.add_rejected(pod("old"), "Fit");
    harness.set_time(310);
    harness.add(pod("p"));
    let popped = harness.pop();
    harness.flush_at(330);
    harness.fail(popped.info, &["Fit"], &[]);
    assert_eq!(harness.queues(), "old|p|");
}

#[test]
fn flush_is_an_in_flight_event_even_if_all_overdue_pods_are_gated() {
    let mut harness = Harness::new();
    harness.add(gated("gated"));
    harness.set_time(310);
    harness.add(pod("p"));
    assert_eq!(harness.queue.next_timeout(harness.fixture.now), None);
    let popped = harness.pop();
    assert_eq!(harness.queue.next_timeout(harness.fixture.now), Some(at(330)));
    harness.flush_at(330);
    assert_eq!(harness.queue.next_timeout(harness.fixture.now), Some(at(360)));
    harness.fail(popped.info, &["Fit"], &[]);
    assert_eq!(harness.queues(), "|p|gated");
}

#[test]
fn flush_honors_a_custom_limit() {
    let mut harness = Harness::with(QueueOptions {
        pod_max_in_unschedulable_pods_duration: Duration::from_secs(45),
        ..QueueOptions::default()
    });
    harness.add_rejected(pod("p"), "Fit");
    assert_eq!(harness.queue.next_timeout(START), Some(at(60)));
    harness.advance_to(60);
    assert_eq!(harness.queues(), "p||");
}
