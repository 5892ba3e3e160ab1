//! Tests for `explain` reports in text and JSON.

use schedscope_analysis::AnalysisError;
use schedscope_analysis::cluster::ClusterState;
use schedscope_analysis::document::{Detail, Document};
use schedscope_analysis::explain::{
    NodeStanding, PodStatus, PreemptionOutcome, QueuePlace, explain, write_explanation,
};
use schedscope_api::Str;
use schedscope_sandbox::testkit::sandboxes::{node, pod, sandbox};

use crate::support::{drained, key};

const TAINTED: &str = "apiVersion: v1\nkind: Node\nmetadata: {name: gpu}\n\
    spec: {taints: [{key: gpu, value: 'yes', effect: NoSchedule}]}\n\
    status: {allocatable: {cpu: '8', memory: 64Gi, pods: '110'}}\n---\n";

#[test]
fn pending_pod_report_lists_reasons_and_nodes_one_change_away() {
    let sandbox = drained(&(node("a", "1") + &node("b", "2") + TAINTED + &pod("web", "3", "", "")));
    let explanation = explain(ClusterState::of(&sandbox), &key("web"), None).unwrap();
    assert_eq!(explanation.status, PodStatus::Pending);
    let message = "0/3 nodes are available: 1 node(s) had untolerated taint(s), 2 Insufficient cpu. no new claims to \
                   deallocate, preemption: 0/3 nodes are available: 3 Preemption is not helpful for scheduling.";
    assert_eq!(explanation.attempt.as_ref().unwrap().message, message);
    let counted: Vec<(&str, usize)> =
        explanation.reasons.iter().map(|reason| (reason.code, reason.nodes)).collect();
    assert_eq!(counted, [("insufficient-cpu", 2), ("untolerated-taint", 1)]);
    let away: Vec<(&str, &str)> = explanation
        .one_change_away
        .iter()
        .map(|change| (change.node.as_str(), change.what.as_str()))
        .collect();
    assert_eq!(
        away,
        [
            ("gpu", "untolerated taint gpu=yes:NoSchedule"),
            ("b", "cpu 1 short, request exceeds allocatable"),
            ("a", "cpu 2 short, request exceeds allocatable"),
        ]
    );
    let short = &explanation.one_change_away[1].shortfalls[0];
    assert_eq!((short.requested, short.free, short.allocatable, short.short), (3000, 2000, 2000, 1000));
    assert_eq!(explanation.queue.as_ref().unwrap().place, QueuePlace::UnschedulablePods);
    let text = Document::build(Detail::Full, |out| write_explanation(out, &explanation)).to_text(None);
    let cause =
        "Pod default/web is Pending: Insufficient cpu: requests 3, the largest eligible node has 2.\n";
    assert!(text.starts_with(cause), "{text}");
    assert!(text.contains(&format!("\nScheduler's message: {message}\n")), "{text}");
    assert!(text.contains("One change away: 3 nodes"), "{text}");
}

#[test]
fn bound_pod_is_explained_as_if_unassigned() {
    let manifest =
        node("a", "4") + &node("b", "2") + &pod("web", "1500m", "", "") + &pod("other", "100m", "", "");
    let sandbox = drained(&manifest);
    let explanation = explain(ClusterState::of(&sandbox), &key("web"), Some(&Str::from("b"))).unwrap();
    assert_eq!(explanation.status, PodStatus::Placed);
    assert_eq!(explanation.assigned_to.as_deref(), Some("a"));
    assert!(explanation.notes[0].contains("as if it were pending now"), "{:?}", explanation.notes);
    let against = explanation.against.unwrap();
    assert_eq!(against.verdict, NodeStanding::Behind);
    assert_eq!(against.compared_with.as_deref(), Some("a"));
    let sum: i64 = against.points.iter().map(|pair| pair.difference).sum();
    let [best, total] = against.totals.unwrap();
    assert_eq!(sum, best - total);
    assert!(against.decisive.is_some());
}

#[test]
fn gated_pod_report_predicts_the_result_without_the_gate() {
    let manifest = node("a", "4") + &pod("web", "1", "", ", schedulingGates: [{name: wait}]");
    let sandbox = sandbox(&manifest);
    let explanation = explain(ClusterState::of(&sandbox), &key("web"), None).unwrap();
    assert_eq!(explanation.status, PodStatus::Gated);
    assert_eq!(
        explanation.headline,
        "Pod default/web is gated by wait. If it were not, it would be placed on a now."
    );
    assert_eq!(explanation.queue.unwrap().gated_by.as_deref(), Some("SchedulingGates"));
}

#[test]
fn preemption_report_lists_victims() {
    let manifest = node("a", "2")
        + &pod("low", "1500m", "", ", priority: 1, nodeName: a")
        + &pod("high", "1", "", ", priority: 10");
    let sandbox = sandbox(&manifest);
    let explanation = explain(ClusterState::of(&sandbox), &key("high"), None).unwrap();
    let preemption = explanation.preemption.unwrap();
    assert_eq!(preemption.outcome, PreemptionOutcome::WouldPreempt);
    assert_eq!(preemption.node.as_deref(), Some("a"));
    assert_eq!(preemption.victims[0].pod, "default/low");
    // Explaining does not evict the victim.
    assert!(sandbox.api().objects().pods[&key("low")].is_assigned());
}

#[test]
fn unknown_pod_or_node_is_an_error() {
    let sandbox = sandbox(&(node("a", "4") + &pod("web", "1", "", "")));
    let result = explain(ClusterState::of(&sandbox), &key("wep"), None);
    assert!(matches!(result, Err(AnalysisError::PodNotFound(pod)) if pod == key("wep")));
    let result = explain(ClusterState::of(&sandbox), &key("web"), Some(&Str::from("z")));
    assert!(matches!(result, Err(AnalysisError::NodeNotFound(node)) if &*node == "z"));
}
