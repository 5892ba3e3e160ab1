//! Tests the exact wording of explanations of scheduling decisions.

mod evaluation;
mod glossary;
mod node_outcome;
mod objects;
mod report;
mod score_origins;
mod topology;
mod volumes;

use std::sync::Arc;

use schedscope_analysis::traces;
use schedscope_analysis::traces::{DecisionMode, ResultExplanation, ResultPhase};
use schedscope_api::objects::{NodeSelector, NodeSelectorTerm, TaintEffect, Toleration};
use schedscope_api::{NamespacedName, Str, Time};
use schedscope_sandbox::testkit::sandboxes;
use schedscope_scheduler::framework::{Code, NodeInfo, PodInfo, Status};
use schedscope_scheduler::trace::{CycleOutcome, CycleTrace, NodeVerdict, SelectionReason};
use schedscope_scheduler::view::View;

use crate::fixture::*;

fn filter_result(stage: Stage, node: &str, plugin: &str) -> ResultExplanation {
    traces::plugin_result(&trace(stage), ResultPhase::Filter, node, plugin)
}

fn score_result(node: &str, plugin: &str) -> ResultExplanation {
    traces::plugin_result(&trace(Stage::Scored), ResultPhase::Score, node, plugin)
}

fn empty_node() -> NodeInfo {
    with_pods(node("a-1", 4, 16), [])
}

/// Explains the result of a cycle in which `plugin` rejects the only node for `pod`.
fn rejection(pod: Arc<PodInfo>, node: NodeInfo, plugin: &'static str, status: Status) -> ResultExplanation {
    let mut trace = filtered(popped(pod, vec![Arc::new(node)]));
    let filter = trace.filter.as_mut().unwrap();
    filter.skipped.clear();
    filter.plugins.extend((!FILTERS.contains(&plugin)).then_some(plugin));
    filter.verdicts = vec![NodeVerdict::Rejected(status.with_plugin(plugin))];
    explained(&trace, plugin)
}

fn explained(trace: &CycleTrace, plugin: &str) -> ResultExplanation {
    traces::plugin_result(trace, ResultPhase::Filter, trace.nodes()[0].name(), plugin)
}

#[test]
fn a_shortage_names_request_free_allocatable_and_users() {
    let result = filter_result(Stage::Filtered, "a-1", FIT);
    assert_eq!(
        result.text(),
        "cpu 1.5 requested, 1.2 free of 4 (2.8 requested by 9 pods). Insufficient cpu. Preemption may help."
    );
    assert_eq!(result.code, Some(Code::Unschedulable));
    assert_eq!(
        result.arithmetic,
        [
            "pods: 1 <= 30 - 9 = 21",
            "cpu: 1.5 > 4 - 2.8 = 1.2, short by 0.3",
            "memory: 2Gi <= 16Gi - 10Gi = 6Gi",
        ]
    );
}

#[test]
fn request_above_allocatable_cannot_be_resolved_by_preemption() {
    let large = pod("db/pg-2").requests(9000, 20 * GI).info();
    let node = with_pods(node("a-1", 4, 16), [pod("x/y-1").requests(500, GI).on("a-1").info()]);
    let trace = filtered(popped(large, vec![Arc::new(node)]));
    let result = explained(&trace, FIT);
    assert_eq!(
        result.text(),
        "cpu 9 requested, 3.5 free of 4 (0.5 requested by 1 pod); memory 20Gi requested, 15Gi free of \
         16Gi (1Gi requested by 1 pod). Insufficient cpu, Insufficient memory. Preemption cannot help: the request \
         exceeds allocatable."
    );
    assert_eq!(result.code, Some(Code::UnschedulableAndUnresolvable));
}

#[test]
fn a_resource_that_the_node_lacks_is_named() {
    let large = pod("ml/gpu-9").requests(500, GI).extended("example.com/gpu", 1).info();
    let trace = filtered(popped(large, vec![Arc::new(empty_node())]));
    assert_eq!(
        explained(&trace, FIT).text(),
        "example.com/gpu 1 requested, and the node has none. Insufficient example.com/gpu. Preemption cannot help: \
         the node does not have this resource."
    );
}

#[test]
fn a_full_node_counts_its_pods() {
    let full = with_pods(node("a-1", 4, 16), (0..30).map(|i| pod(&format!("x/y-{i}")).on("a-1").info()));
    let status = Status::unschedulable("Too many pods");
    let result = rejection(pod("x/z-1").info(), full, FIT, status);
    assert_eq!(
        result.text(),
        "30 pods are here, and the node allows 30. Too many pods. Preemption may help."
    );
}

#[test]
fn fitting_node_reports_its_free_capacity() {
    let result = filter_result(Stage::Filtered, "b-1", FIT);
    assert_eq!(
        result.text(),
        "The node has enough resources: 26 pod slots of 30 left, cpu 1.5 of 2.4 free, memory 2Gi of 12Gi free."
    );
    assert_eq!(result.code, Some(Code::Success));
}

#[test]
fn untolerated_taint_is_shown_with_the_tolerations_compared() {
    let result = filter_result(Stage::Filtered, "a-3", TAINTS);
    assert_eq!(
        result.text(),
        "Taint gpu=true:NoSchedule is not tolerated: the pod has no toleration. Preemption cannot help: the pod needs \
         a toleration, or the taint must be removed."
    );
    let mut tainted = node("a-3", 8, 32);
    tainted.spec.taints.push(taint("gpu", "true", TaintEffect::NoSchedule));
    tainted.spec.taints.push(taint("team", "ml", TaintEffect::NoExecute));
    let tolerant = pod("ml/x-1").spec(|pod| {
        *pod.spec.tolerations = vec![Toleration {
            key: Str::from("gpu"),
            operator: String::from("Exists"),
            ..Toleration::default()
        }];
    });
    let status = Status::unresolvable("node(s) had untolerated taint(s)");
    let result = rejection(tolerant.info(), with_pods(tainted, []), TAINTS, status);
    assert_eq!(
        result.sentence,
        "Taint team=ml:NoExecute is not tolerated: the pod's only toleration does not match it."
    );
    assert_eq!(
        result.arithmetic,
        [
            "gpu=true:NoSchedule: tolerated by gpu (any value)",
            "team=ml:NoExecute: not tolerated by gpu (any value)"
        ]
    );
}

#[test]
fn node_affinity_mismatch_shows_required_and_actual_label() {
    let reason = "node(s) didn't match Pod's node affinity/selector";
    let zones = requirement("topology.kubernetes.io/zone", "In", &["zone-b", "zone-c"]);
    let term = NodeSelectorTerm { match_expressions: vec![zones], match_fields: Vec::new() };
    let required = Some(NodeSelector { node_selector_terms: vec![term] });
    let constrained = pod("x/y-1").spec(|pod| node_affinity(pod).required = required);
    let status = Status::unresolvable(reason);
    let result = rejection(constrained.info(), empty_node(), AFFINITY, status);
    assert_eq!(
        result.sentence,
        "The required term is topology.kubernetes.io/zone In [zone-b, zone-c]; the node has \
         topology.kubernetes.io/zone=zone-a."
    );
    let selecting =
        pod("x/y-1").spec(|pod| _ = pod.spec.node_selector.insert(Str::from("disk"), Str::from("ssd")));
    let status = Status::unresolvable(reason);
    let result = rejection(selecting.info(), empty_node(), AFFINITY, status);
    assert_eq!(result.sentence, "The node selector requires disk=ssd; the node has no label disk.");
}

#[test]
fn host_port_conflict_names_the_pod_using_the_port() {
    let busy = with_pods(node("a-1", 4, 16), [pod("shop/web-1").host_port(8080).on("a-1").info()]);
    let status = Status::unschedulable("node(s) didn't have free ports for the requested pod ports");
    let result = rejection(pod("shop/web-2").host_port(8080).info(), busy, PORTS, status);
    assert_eq!(result.text(), "Host port 8080/TCP is in use by shop/web-1. Preemption may help.");
}

#[test]
fn cordoned_node_and_node_name_mismatch_are_explained() {
    assert_eq!(
        filter_result(Stage::Filtered, "c-4", CORDON).text(),
        "The node is cordoned, and the pod does not tolerate node.kubernetes.io/unschedulable:NoSchedule. Uncordon the \
         node, or choose another."
    );
    let named = pod("x/y-1").spec(|pod| pod.spec.node_name = Str::from("b-7"));
    let status = Status::unresolvable("node(s) didn't match the requested node name");
    let result = rejection(named.info(), empty_node(), NAME, status);
    assert_eq!(result.sentence, "The pod's nodeName is b-7; this is a-1.");
}

#[test]
fn custom_plugin_is_explained_by_its_own_status() {
    let status = Status::unschedulable("node name is odd");
    let result = rejection(scheduled_pod(), empty_node(), "EvenNames", status);
    assert_eq!(result.text(), "EvenNames returned Unschedulable: node name is odd. Preemption may help.");
}

#[test]
fn unevaluated_filter_results_explain_why() {
    let sentence = |stage, node, plugin| filter_result(stage, node, plugin).sentence;
    assert_eq!(sentence(Stage::Popped, "a-1", FIT), "Filter has not run yet.");
    assert_eq!(
        sentence(Stage::Filtered, "a-1", AFFINITY),
        "NodeAffinity skipped: the pod has no nodeSelector or required node affinity, and the profile adds none."
    );
    assert_eq!(sentence(Stage::Filtered, "a-3", FIT), "Not run: TaintToleration had rejected the node.");
    assert_eq!(sentence(Stage::Filtered, "z-9", FIT), "Node z-9 did not exist when this attempt began.");
    let mut trace = trace(Stage::Filtered);
    if let Some(filter) = &mut trace.filter {
        filter.verdicts[11] = NodeVerdict::NotEvaluated;
        filter.verdicts[10] = NodeVerdict::Excluded;
        filter.n_to_find = 3;
    }
    trace.pre_filter.as_mut().unwrap()[0].node_names = Some([Str::from("a-1"), Str::from("b-1")].into());
    let sentence = |node| traces::plugin_result(&trace, ResultPhase::Filter, node, FIT).sentence;
    assert_eq!(
        sentence("c-4"),
        "Not evaluated: the search ends at 3 feasible nodes (percentageOfNodesToScore)."
    );
    assert_eq!(sentence("c-3"), "Excluded: NodeAffinity narrowed the search to 2 nodes at PreFilter.");
}

#[test]
fn score_shows_its_formula_when_it_reproduces_the_plugin_result() {
    let result = score_result("b-1", FIT);
    assert_eq!(result.text(), "42 of 100, times weight 1 = 42 points. b-4 scores highest: 50.");
    assert_eq!(
        result.arithmetic,
        [
            "cpu: (4 - 3.1) x 100 / 4 = 22",
            "memory: (16Gi - 6Gi) x 100 / 16Gi = 62",
            "least allocated: (22 + 62) / 2 = 42",
        ]
    );
}

#[test]
fn score_names_the_requests_that_it_assumes() {
    let manifest =
        sandboxes::node("n1", "4") + &sandboxes::node("n2", "4") + &sandboxes::pod("web", "1", "", "");
    let cluster = sandboxes::sandbox(&manifest);
    let pod = &cluster.api().objects().pods[&NamespacedName::new("default", "web")];

    let trace = cluster.scheduler().evaluate(pod).unwrap();
    let result = traces::plugin_result(&trace, ResultPhase::Score, "n1", FIT);
    assert_eq!(result.arithmetic[0], "a container without a request counts as cpu 100m and memory 200Mi");
}

#[test]
fn score_omits_the_formula_when_it_does_not_match() {
    let mut trace = trace(Stage::Scored);
    if let Some(score) = &mut trace.score {
        score.scores.plugins[1].raw[0] += 1;
        score.scores.plugins[1].normalized[0] += 1;
    }
    let result = traces::plugin_result(&trace, ResultPhase::Score, "b-1", FIT);
    assert_eq!(result.arithmetic, Vec::<String>::new());
}

#[test]
fn balance_compares_the_node_with_and_without_the_pod() {
    let result = score_result("b-1", BALANCED);
    assert_eq!(
        result.arithmetic,
        [
            "with the pod: cpu 77.50%, memory 37.50%",
            "  100 - |77.50 - 37.50| / 2 = 80",
            "without it: cpu 40%, memory 25%",
            "  100 - |40 - 25| / 2 = 92.50, truncated to 92",
            "50 + (50 + 80 - 92) / 2 = 69",
        ]
    );
}

#[test]
fn prefer_no_schedule_taints_are_counted_and_reverse_normalized() {
    let result = score_result("b-4", TAINTS);
    assert_eq!(result.text(), "1 raw, 0 of 100, times weight 3 = 0 points. 2 nodes score highest: 300.");
    assert_eq!(
        result.arithmetic,
        [
            "spot=true:PreferNoSchedule is not tolerated: counts 1",
            "normalized: 100 - 100 x 1 / 1 (the highest raw score) = 0",
        ]
    );
}

#[test]
fn images_on_few_nodes_count_for_less() {
    let result = score_result("b-1", IMAGES);
    assert_eq!(
        result.arithmetic,
        [
            "registry.example.com/shop/cart:2.3: 640Mi x 2 / 12 nodes = 106.67Mi",
            "100 x (106.67Mi - 23Mi) / (1000Mi - 23Mi) = 8.56, truncated to 8",
        ]
    );
    assert_eq!(result.text(), "8 of 100, times weight 1 = 8 points. Tied for highest with 1 other node.");
}

#[test]
fn missing_scores_explain_why() {
    assert_eq!(score_result("a-1", FIT).sentence, "Not scored: the node did not pass the filters.");
    assert_eq!(
        score_result("b-1", AFFINITY).sentence,
        "NodeAffinity skipped: neither the pod nor the profile has a preferred node affinity."
    );
    let sentence = |stage| traces::plugin_result(&trace(stage), ResultPhase::Score, "b-1", FIT).sentence;
    assert_eq!(sentence(Stage::Filtered), "Score has not run yet.");
    assert_eq!(sentence(Stage::NoCandidate), "Not scored: no node passed the filters.");
}

#[test]
fn verdict_is_updated_after_each_phase() {
    let verdict = |stage| traces::cycle_status_line(&trace(stage), DecisionMode::Applied);
    assert_eq!(verdict(Stage::Popped), "popped from activeQ; 12 nodes in the snapshot");
    assert_eq!(verdict(Stage::PreFiltered), "PreFilter excludes none of 12 nodes");
    assert_eq!(verdict(Stage::Filtered), "3 of 12 nodes fit");
    assert_eq!(verdict(Stage::Scored), "b-1 leads with 419, 11 ahead of c-2");
    assert_eq!(verdict(Stage::Selected), "b-1 wins by 11 points over c-2");
    assert_eq!(verdict(Stage::Waiting), "reserved on b-1; waiting at Permit for Coscheduling");
    assert_eq!(verdict(Stage::Bound), "bound to b-1: it wins by 11 points over c-2");
    assert_eq!(
        verdict(Stage::NothingFits),
        "none of 12 nodes fits: 9 Insufficient cpu, 2 untolerated taint, 1 cordoned, 1 Insufficient memory"
    );
    assert_eq!(
        verdict(Stage::Preempted),
        "nominated to b-1, preempting batch/train-3 and batch/train-4; none of 12 nodes fits: 9 Insufficient cpu, \
         2 untolerated taint, 1 cordoned, 1 Insufficient memory"
    );
}

#[test]
fn prediction_is_never_described_as_bound() {
    let mut trace = trace(Stage::Bound);
    let line = |trace: &CycleTrace| traces::cycle_status_line(trace, DecisionMode::Predicted);
    assert_eq!(line(&trace), "would bind to b-1: it wins by 11 points over c-2");
    trace.outcome = CycleOutcome::Binding { node: "b-1".into() };
    assert_eq!(line(&trace), "would bind to b-1; the cluster has not decided");
}

#[test]
fn node_selection_is_explained() {
    let sentence = |trace: &CycleTrace| traces::selection(trace).unwrap_or_default();
    assert_eq!(traces::selection(&trace(Stage::Scored)), None);
    assert_eq!(sentence(&trace(Stage::Tied)), "2 nodes tie at 419; schedscope chose b-1 at random");
    let mut trace = trace(Stage::Selected);
    trace.selection.as_mut().unwrap().reason = SelectionReason::OnlyFeasible;
    assert_eq!(sentence(&trace), "only b-1 fits, so nothing is scored");
    trace.selection.as_mut().unwrap().reason = SelectionReason::Nominated;
    assert_eq!(sentence(&trace), "b-1 passes and the pod is nominated to it, so nothing is scored");
}

#[test]
fn preemption_lists_victims_and_the_deciding_criterion() {
    assert_eq!(
        traces::preemption(&evidence()),
        "preemption on b-1 costs 2 pods (batch/train-3 prio 10 and batch/train-4 prio 0); chosen from 3 nodes by: \
         lowest priority of the top victim"
    );
    let mut none = evidence();
    none.selected = None;
    none.candidates.clear();
    assert_eq!(traces::preemption(&none), "preemption helps on none of 2 nodes");
}

fn describe(view: &View, key: &str) -> (String, String) {
    let (namespace, name) = key.split_once('/').unwrap_or_default();
    let description =
        traces::describe_pod(view, &NamespacedName::new(namespace, name), DecisionMode::Applied);
    description.map(|description| (description.headline, description.next)).unwrap_or_default()
}

#[test]
fn pod_summary_explains_why_it_is_pending_and_what_requeues_it() {
    let view = scheduler(Stage::Filtered);
    let message = |key, headline: &str, next: &str| {
        assert_eq!(describe(&view, key), (headline.to_owned(), next.to_owned()), "{key}");
    };
    message(
        "shop/search-1",
        "First in activeQ, queued for 3.0s: same priority 100, queued 100ms earlier.",
        "Next to be scheduled.",
    );
    message(
        "batch/train-1",
        "Position 4 in activeQ, queued for 9.1s.",
        "Ahead of it: 2 of higher priority and 1 queued earlier.",
    );
    message(
        "shop/api-2",
        "In backoff after a rejection at attempt 2 by NodeResourcesFit.",
        "Back in activeQ in 2.0s, or as soon as activeQ is empty.",
    );
    message("batch/etl-9", "In backoff after an error at attempt 3.", "Back in activeQ in 4.0s.");
    message(
        "ci/gate-1",
        "Gated by example.com/quota: no attempts yet.",
        "It enters activeQ when that gate is removed.",
    );
    message(
        "ml/gpu-7",
        "Unschedulable for 4m12s: rejected by NodeResourcesFit and TaintToleration at attempt 3.",
        "Can be requeued by: deletion of a scheduled pod, a new or larger node, a smaller request; a node without \
         the taint, a new toleration; the flush in 1m18s at the latest.",
    );
    message(
        "ml/gang-0",
        "It is reserved on c-3 and is held at Permit by Coscheduling.",
        "Each plugin must allow it; the first times out in 18s.",
    );
    message("shop/cart-5", "Being scheduled; Filter is done.", "The remaining phases determine the result.");
    message("shop/web-a-1-0", "Scheduled on a-1.", "");
    assert_eq!(
        traces::describe_pod(&view, &NamespacedName::new("no", "such-pod"), DecisionMode::Applied),
        None
    );
}

#[test]
fn pod_without_rejecting_plugins_waits_for_the_flush() {
    let mut view = empty_view();
    view.unschedulable_pods = vec![unschedulable_row(pod("x/y-1").pod(), &[""], 200_000)];
    let (headline, next) = describe(&view, "x/y-1");
    assert_eq!(headline, "Unschedulable for 3m20s; no rejecting plugin was recorded.");
    assert_eq!(next, "Only the flush in 2m10s can requeue it.");
}

#[test]
fn head_of_active_q_is_explained() {
    let mut view = empty_view();
    assert_eq!(traces::first_in_queue(&view), "activeQ is empty");
    let row = |key: &str, priority: i32, since: Time| queue_row(pod(key).priority(priority).pod(), 1, since);
    view.active_q = vec![row("a/a-1", 1000, ago(400))];
    assert_eq!(traces::first_in_queue(&view), "the only pod in activeQ");
    view.active_q.push(row("a/b-1", 100, ago(3_000)));
    assert_eq!(traces::first_in_queue(&view), "priority 1000 before 100");
}

#[test]
fn node_summary_shows_scarcest_resource_and_rejected_pods() {
    let view = scheduler(Stage::Filtered);
    let summary = |name: &str| {
        traces::node_summary(&view, name).map(|node| (node.headline, node.restrictions)).unwrap_or_default()
    };
    let (headline, restrictions) = summary("c-1");
    assert_eq!(headline, "cpu is the scarcest: 0.1 free of 4, 97% requested.");
    assert_eq!(
        restrictions,
        ["Capacity for 22 more pods, with total requests of up to cpu 0.1 and memory 1Gi."]
    );
    let (headline, restrictions) = summary("a-3");
    assert_eq!(headline, "example.com/gpu is exhausted: all of 2 is requested.");
    assert_eq!(
        restrictions,
        [
            "Taint gpu=true:NoSchedule: rejects pods without a toleration.",
            "Capacity for 29 more pods, with total requests of up to cpu 6, memory 24Gi and example.com/gpu 0.",
        ]
    );
    assert_eq!(summary("c-4").1[0], "Cordoned: rejects every pod that does not tolerate it.");
    assert_eq!(traces::node_summary(&view, "z-9"), None);
}
