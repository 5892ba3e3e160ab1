//! Tests for comparing two recordings.

use schedscope_api::Duration;
use schedscope_recording::comparison::{
    DifferenceCause, NodeResult, NodeScoreSummary, PodFinalState, RunDifference, compare,
};
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::testkit::sandboxes::{node, pod};
use schedscope_scheduler::plugins::registry::in_tree_registry;
use schedscope_scheduler::trace::SelectionReason;

use super::session::record_until_idle;

fn compared(a: &[u8], b: &[u8]) -> RunDifference {
    compare(&mut || Ok(a), &mut || Ok(b), &in_tree_registry()).unwrap().0
}

fn manifest() -> String {
    node("big", "8") + &node("small", "4") + &pod("one", "1", "", "") + &pod("two", "100", "", "")
}

#[test]
fn recording_has_no_differences_from_itself() {
    let a = record_until_idle(&manifest(), |_| {});
    let comparison = compared(&a, &a);
    assert_eq!((comparison.n_equal, comparison.pods.len(), comparison.nodes.len()), (2, 0, 0));
    assert_eq!(comparison.waits[0], comparison.waits[1]);
    assert_eq!((comparison.waits[0].n, comparison.waits[0].n_pending), (1, 1));
}

#[test]
fn pod_placed_differently_is_reported_with_both_reasons() {
    let a = record_until_idle(&manifest(), |_| {});
    let b = record_until_idle(&manifest(), |sandbox| {
        sandbox.edit(&Edit::Cordon("big".into())).unwrap();
    });
    let comparison = compared(&a, &b);
    let [moved] = &comparison.pods[..] else { panic!("{comparison:?}") };
    assert_eq!(moved.pod.to_string(), "default/one");
    let node = |outcome: &Option<PodFinalState>| outcome.as_ref().unwrap().node.clone().unwrap();
    assert_eq!((&*node(&moved.ends[0]), &*node(&moved.ends[1])), ("big", "small"));
    let cycle_a = moved.decisions[0].as_ref().unwrap();
    assert_eq!(cycle_a.selection, Some(SelectionReason::HighestTotal));
    let (Some(NodeResult::Feasible(own)), Some(NodeResult::Feasible(other))) =
        (&cycle_a.own_node, &cycle_a.other_node)
    else {
        panic!("{cycle_a:?}");
    };
    assert!(own.total > other.total);
    let sum = |scores: &NodeScoreSummary| scores.plugins.iter().map(|(_, score)| score).sum::<i64>();
    assert_eq!(Some(sum(own)), own.total);
    let cycle_b = moved.decisions[1].as_ref().unwrap();
    assert_eq!(cycle_b.selection, Some(SelectionReason::OnlyFeasible));
    assert_eq!(
        cycle_b.other_node,
        Some(NodeResult::Rejected {
            plugin: "NodeUnschedulable".to_owned(),
            reason: "node(s) were unschedulable".to_owned()
        })
    );
    assert_eq!(moved.causes(), [DifferenceCause::Plugin("NodeUnschedulable")]);
    let loads: Vec<_> =
        comparison.nodes.iter().map(|(node, [a, b])| (&**node, a.pods, b.pods, b.milli_cpu)).collect();
    assert_eq!(loads, [("big", 1, 0, 0), ("small", 0, 1, 1000)]);
}

#[test]
fn longer_waits_and_missing_pods_are_reported() {
    let a = record_until_idle(&manifest(), |_| {});
    let b = record_until_idle(&manifest(), |sandbox| {
        let to = sandbox.now() + Duration::from_secs(3);
        sandbox.advance_to(to, |_| true);
        sandbox.edit(&Edit::Apply { source: "test".to_owned(), text: pod("three", "1", "", "") }).unwrap();
    });
    let comparison = compared(&a, &b);
    let [moved] = &comparison.pods[..] else { panic!("{comparison:?}") };
    assert!(moved.ends[0].is_none() && moved.ends[1].is_some() && moved.pod.to_string() == "default/three");
    assert!(
        comparison.waits[1].max >= Duration::from_secs(3) && comparison.waits[0].max < Duration::from_secs(1)
    );
}
