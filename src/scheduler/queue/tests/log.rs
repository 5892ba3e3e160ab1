//! Tests of the move log.

use super::*;
use crate::queue::{HintResult, MoveLogLevel, QueueMove};

/// Drains the log and formats its entries with kube-scheduler's terms.
fn take_log(harness: &mut Harness) -> Vec<String> {
    let moves = harness.queue.take_moves();
    moves
        .into_iter()
        .map(|entry| match entry {
            QueueMove::Entered { pod, queue, event } => format!("{pod} to {queue} by {}", event.label()),
            QueueMove::HintsEvaluated { pod, event, in_flight, answers, strategy, .. } => {
                let answers: Vec<_> = answers
                    .iter()
                    .map(|hint| match &hint.result {
                        HintResult::Skip => format!("{}=Skip", hint.plugin),
                        HintResult::Queue => format!("{}=Queue", hint.plugin),
                        HintResult::Error(_) => format!("{}=Queue(error)", hint.plugin),
                    })
                    .collect();
                let when = if in_flight { "in flight " } else { "" };
                format!("{when}{} {pod}: {} => {strategy}", event.label(), answers.join(" "))
            }
        })
        .collect()
}

#[test]
fn moves_are_logged_once_with_their_cause() {
    let mut harness = Harness::new();
    harness.add_rejected(pod("p"), "Fit");
    harness.add_node(node("small"));
    harness.add_node(node_with("n", "fits", "yes"));
    harness.advance_to(2);
    assert_eq!(
        take_log(&mut harness),
        [
            "default/p to Active by UnschedulablePodAdd",
            "default/p to Unschedulable by ScheduleAttemptFailure",
            "NodeAdd default/p: Fit=Queue => QueueAfterBackoff",
            "default/p to Backoff by NodeAdd",
            "default/p to Active by BackoffComplete",
        ]
    );
    assert!(take_log(&mut harness).is_empty());
}

#[test]
fn verbose_level_logs_every_hint_evaluation() {
    let mut harness = Harness::new();
    harness.queue.set_move_log_level(MoveLogLevel::HintEvaluations);
    harness.add(pod("p"));
    let popped = harness.pop();
    harness.add_node(node_with("n", "broken", ""));
    harness.label_node(node_with("n", "fits", "yes"));
    harness.fail(popped.info, &["Fit", "Legacy"], &[]);
    harness.advance_to(2);
    take_log(&mut harness);

    let p = harness.add(pod("q"));
    for _ in 0..2 {
        harness.pop_and_fail(&["Fit"], &["Gang"]);
    }
    take_log(&mut harness);
    harness.label_node(node("n"));
    harness.update(&p, |pod| {
        pod.metadata.labels.insert("go".into(), "".into());
        pod.spec.tolerations.push(schedscope_api::objects::Toleration::default());
    });
    assert_eq!(
        take_log(&mut harness),
        [
            "NodeUpdateNodeLabel default/p: Fit=Skip Gang=Skip => Skip",
            "NodeUpdateNodeLabel default/q: Fit=Skip Gang=Skip => Skip",
            "UnschedulablePodUpdatePodLabel default/q: Fit=Queue => QueueAfterBackoff",
            "default/q to Backoff by UnschedulablePodUpdatePodLabel",
        ]
    );
}

#[test]
fn verbose_level_logs_in_flight_events_after_the_deciding_one() {
    let mut harness = Harness::new();
    harness.queue.set_move_log_level(MoveLogLevel::HintEvaluations);
    harness.add(pod("p"));
    let popped = harness.pop();
    take_log(&mut harness);
    harness.add_node(node_with("n", "broken", ""));
    harness.label_node(node("n"));
    harness.fail(popped.info, &["Fit"], &[]);
    assert_eq!(
        take_log(&mut harness),
        [
            "in flight NodeAdd default/p: Fit=Queue(error) => QueueAfterBackoff",
            "in flight NodeUpdateNodeLabel default/p: Fit=Skip => Skip",
            "default/p to Backoff by ScheduleAttemptFailure",
        ]
    );
}

#[test]
fn gating_during_a_requeue_is_logged() {
    let mut harness = Harness::new();
    harness.add_node(node("n"));
    harness.add(labeled(pod("p"), "needs", "n"));
    let popped = harness.pop();
    harness.fixture.objects.nodes = Default::default();
    take_log(&mut harness);
    harness.fail(popped.info, &[], &[]);
    assert_eq!(
        take_log(&mut harness),
        [
            "default/p to Unschedulable by ScheduleAttemptFailure",
            "default/p to Unschedulable by ScheduleAttemptFailure"
        ]
    );
    harness.event(ClusterEvent::NODE_ADD, None, Some(&node("other").into()));
    assert_eq!(
        take_log(&mut harness),
        ["NodeAdd default/p: NeedsNode=Queue => QueueAfterBackoff", "default/p to Unschedulable by NodeAdd"]
    );
}

#[test]
fn level_off_logs_nothing() {
    let mut harness = Harness::new();
    harness.queue.set_move_log_level(MoveLogLevel::Off);
    harness.add_rejected(pod("p"), "Fit");
    harness.add_node(node_with("n", "fits", "yes"));
    assert!(take_log(&mut harness).is_empty());
}

#[test]
#[ignore = "slow"]
fn the_log_is_bounded_and_keeps_the_newest() {
    let mut harness = Harness::new();
    for i in 0..20_000 {
        let pod = harness.add(pod(&format!("p{i}")));
        harness.delete(&pod);
    }
    let moves = harness.queue.take_moves();
    assert_eq!(moves.len(), 16 * 1024);
    assert!(matches!(moves.last(), Some(QueueMove::Entered { pod, .. }) if *pod == key("p19999")));
}
