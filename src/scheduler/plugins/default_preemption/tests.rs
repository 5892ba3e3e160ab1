//! Tests for DefaultPreemption. The expected values are kube-scheduler's results for this cluster.

use std::sync::Arc;

use super::*;
use crate::framework::NodeToStatus;
use crate::framework::preemption::{Criterion, PendingVictim};
use crate::framework::testing::HandleFixture;
use crate::plugins::fixtures::{default_framework, fixture, hint, parse, pod, pod_info, pod_object};
use schedscope_api::{NamespacedName, Object, Str};

const NODES: [&str; 3] = [
    "{metadata: {name: a}, status: {allocatable: {cpu: 4, memory: 4Gi, pods: 10}}}",
    "{metadata: {name: b}, status: {allocatable: {cpu: 4, memory: 4Gi, pods: 10}}}",
    "{metadata: {name: c}, status: {allocatable: {cpu: 1, memory: 4Gi, pods: 10}}}",
];

fn assigned(name: &str, node: &str, priority: i32, cpu: i32, labels: &str) -> String {
    format!(
        "{{metadata: {{namespace: default, name: {name}, labels: {{{labels}}}}}, spec: {{nodeName: {node}, priority: \
         {priority}, containers: [{{resources: {{requests: {{cpu: {cpu}}}}}}}]}}, status: {{startTime: \
         '2025-12-01T00:00:00Z'}}}}"
    )
}

pub(super) fn pending(priority: i32, cpu: i32, extra: &str) -> String {
    format!(
        "{{metadata: {{namespace: default, name: new}}, spec: {{priority: {priority}{extra}, containers: \
         [{{resources: {{requests: {{cpu: {cpu}}}}}}}]}}}}"
    )
}

/// Builds the test cluster. Node a runs a1 (protected by a PDB that allows no disruptions) and a2, with 2
/// CPUs each. Node b runs b1, with 4 CPUs.
pub(super) fn cluster() -> HandleFixture {
    let pods = [
        assigned("a1", "a", 100, 2, "app: db"),
        assigned("a2", "a", 200, 2, "app: web"),
        assigned("b1", "b", 500, 4, ""),
    ];
    let mut fixture = fixture(&NODES, &pods.each_ref().map(String::as_str));
    let budget = "{metadata: {namespace: default, name: db}, spec: {selector: {matchLabels: {app: db}}}, status: \
                  {disruptionsAllowed: 0}}";
    fixture.objects.insert(Object::PodDisruptionBudget(Arc::new(parse(budget))));
    fixture.framework = default_framework();
    fixture
}

/// Filters the pod on every node and runs PostFilter.
pub(super) fn post_filter(fixture: &mut HandleFixture, pod_yaml: &str) -> (Option<PostFilterResult>, Status) {
    let pod = pod_info(pod_yaml);
    fixture.objects.insert(Object::Pod(Arc::clone(&pod.pod)));
    let handle = fixture.handle();
    let mut state = CycleState::new();
    let outcome = fixture.framework.run_pre_filter_plugins(&handle, &mut state, &pod);
    assert!(outcome.status.is_success());
    let mut statuses = NodeToStatus::new();
    for node in fixture.snapshot.list() {
        let status = fixture.framework.run_filter_plugins(&handle, &state, &pod, node);
        if !status.is_success() {
            statuses.set(node.name().clone(), status);
        }
    }
    let outcome = fixture.framework.run_post_filter_plugins(&handle, &mut state, &pod, &statuses);
    (outcome.result, outcome.status)
}

/// Returns the nominated node, the victims and the deciding criterion.
fn preempted(fixture: &mut HandleFixture, pod_yaml: &str) -> (String, Vec<String>, Criterion) {
    let (result, status) = post_filter(fixture, pod_yaml);
    assert!(status.is_success(), "{status:?}");
    let result = result.unwrap();
    let evidence = result.evidence.unwrap();
    let requests = fixture.requests.borrow();
    let [HandleRequest::Preempt { candidate, plugin, .. }] = requests.as_slice() else {
        unreachable!("{requests:?}")
    };
    assert_eq!(plugin.as_ref(), "DefaultPreemption");
    assert_eq!(evidence.selected.as_ref(), Some(&candidate.node_name));
    assert_eq!(result.nominating_info, NominatingInfo::Override(candidate.node_name.clone()));
    let victims = candidate.victims.pods.iter().map(|victim| victim.pod.metadata.name.to_string());
    (candidate.node_name.to_string(), victims.collect(), evidence.criterion.unwrap())
}

#[test]
fn victims_are_minimal_and_pdb_protected_pods_are_reprieved_first() {
    // Either a1 or a2 must be evicted. a2 has the higher priority, but a1 is protected by the PDB.
    assert_eq!(
        preempted(&mut cluster(), &pending(1000, 2, "")),
        ("a".to_owned(), vec!["a2".to_owned()], Criterion::MinHighestPriority)
    );
    // Evicting both would violate the PDB, so the higher-priority b1 is evicted instead.
    assert_eq!(
        preempted(&mut cluster(), &pending(1000, 3, "")),
        ("b".to_owned(), vec!["b1".to_owned()], Criterion::MinPdbViolations)
    );
}

#[test]
fn victims_are_sorted_by_importance() {
    let (result, _) = post_filter(&mut cluster(), &pending(1000, 3, ""));
    let evidence = result.unwrap().evidence.unwrap();
    let on_a = evidence.candidates.iter().find(|candidate| candidate.node_name.as_ref() == "a").unwrap();
    let names: Vec<&str> = on_a.victims.pods.iter().map(|victim| victim.pod.metadata.name.as_ref()).collect();
    assert_eq!(names, ["a2", "a1"]);
    assert_eq!(on_a.victims.num_pdb_violations, 1);
}

#[test]
fn reprieve_attempts_are_recorded_with_their_rejections_protected_pods_first() {
    let (result, _) = post_filter(&mut cluster(), &pending(1000, 2, ""));
    let evidence = result.unwrap().evidence.unwrap();
    let on_a = evidence.candidates.iter().find(|candidate| candidate.node_name.as_ref() == "a").unwrap();
    let tried = on_a.victims.tried.iter().map(|tried| {
        let rejection = tried.rejection.as_ref().map(Status::message);
        (tried.pod.pod.metadata.name.as_ref(), tried.violates_budget, rejection)
    });
    let tried: Vec<_> = tried.collect();
    assert_eq!(tried, [("a1", true, None), ("a2", false, Some("Insufficient cpu".to_owned()))]);
}

#[test]
fn failed_preemption_message_accounts_for_every_node() {
    let cleared = || Some(NominatingInfo::clear());
    let no_nodes = |reasons: &str| format!("0/3 nodes are available: {reasons}.");
    let no_victims = "No preemption victims found for incoming pod";
    let not_helpful = "Preemption is not helpful for scheduling";
    let too_small = no_nodes(&format!("1 Insufficient cpu, 1 {no_victims}, 1 {not_helpful}"));
    let never = "not eligible due to preemptionPolicy=Never.".to_owned();
    for (pod, message, nominating_info) in [
        (pending(150, 4, ""), too_small, cleared()),
        (pending(10, 2, ""), no_nodes(&format!("1 {not_helpful}, 2 {no_victims}")), cleared()),
        (pending(1000, 5, ""), no_nodes(&format!("3 {not_helpful}")), cleared()),
        // A pod that is not eligible to preempt keeps its nomination.
        (pending(1000, 2, ", preemptionPolicy: Never"), never, None),
    ] {
        let mut fixture = cluster();
        let (result, status) = post_filter(&mut fixture, &pod);
        assert_eq!(status.code(), Code::Unschedulable);
        assert!(fixture.requests.borrow().is_empty());
        assert_eq!(status.message(), format!("no new claims to deallocate, preemption: {message}"));
        assert_eq!(result.map(|result| result.nominating_info), nominating_info);
    }
}

#[test]
fn preemptor_waits_for_terminating_victims_on_its_nominated_node() {
    let nominated = pending(1000, 2, "").replace("}}]}}", "}}]}, status: {nominatedNodeName: a}}");
    let terminating = |condition: &str| {
        assigned("a3", "a", 5, 0, "").replace(
            "status: {",
            &format!("status: {{conditions: [{{type: DisruptionTarget, status: 'True', reason: {condition}}}], "),
        )
        .replace("name: a3,", "name: a3, deletionTimestamp: '2026-01-01T00:00:00Z',")
    };
    let with = |victim: &str| {
        let mut fixture = cluster();
        let mut infos: Vec<_> = fixture.snapshot.list().iter().map(|node| node.as_ref().clone()).collect();
        infos[0].add_pod(Arc::new(pod_info(victim)));
        fixture.snapshot = crate::framework::Snapshot::new(infos.into_iter().map(Arc::new).collect());
        post_filter(&mut fixture, &nominated).1
    };
    assert_eq!(
        with(&terminating("PreemptionByScheduler")).message(),
        "no new claims to deallocate, preemption: not eligible due to a terminating pod on the nominated node."
    );
    // The pod is terminating for a reason other than preemption, so the preemptor does not wait.
    assert!(with(&terminating("DeletionByTaintManager")).is_success());
}

#[test]
fn preemptor_is_gated_until_its_last_victim_is_terminating() {
    let plugin = DefaultPreemption::new(DefaultPreemptionArgs::default(), &FeatureGates::default());
    let preemptor = pod("{metadata: {namespace: default, name: new}}");
    let mut fixture = cluster();
    let run = |fixture: &HandleFixture| plugin.pre_enqueue(&fixture.handle(), &preemptor);
    let gated = Status::unresolvable("waiting for the preemption for this pod to be finished");
    assert_eq!(run(&fixture), Status::SUCCESS);
    fixture.preemption.preempting.insert(Str::from("new"));
    assert_eq!(run(&fixture), gated);
    fixture.preemption.last_victims_pending_preemption.insert(
        Str::from("new"),
        PendingVictim { namespace: Str::from("default"), name: Str::from("a1"), uid: Str::from("a1") },
    );
    assert_eq!(run(&fixture), gated);
    let terminating = assigned("a1", "a", 100, 2, "")
        .replace("name: a1,", "name: a1, deletionTimestamp: '2026-01-01T00:00:00Z',");
    fixture.objects.insert(pod_object(&terminating));
    assert_eq!(run(&fixture), Status::SUCCESS);
    fixture.objects.pods.remove(&NamespacedName::new("default", "a1"));
    assert_eq!(run(&fixture), Status::SUCCESS);

    // With the feature gate disabled, the preemptor is never gated.
    let gates = FeatureGates::default().with(Gate::SchedulerAsyncPreemption, false).unwrap();
    let plugin = DefaultPreemption::new(DefaultPreemptionArgs::default(), &gates);
    fixture.preemption.last_victims_pending_preemption.clear();
    assert_eq!(plugin.pre_enqueue(&fixture.handle(), &preemptor), Status::SUCCESS);
    assert!(plugin.events_to_register().is_empty());
}

#[test]
fn pod_deletion_is_registered_with_a_queue_skip_hint() {
    let plugin = DefaultPreemption::new(DefaultPreemptionArgs::default(), &FeatureGates::default());
    let deleted = pod_object(&assigned("a1", "a", 1, 1, ""));
    assert_eq!(hint(&plugin, 0, &pod("{}"), Some(&deleted), None), Ok(QueueingHint::QueueSkip));
}
