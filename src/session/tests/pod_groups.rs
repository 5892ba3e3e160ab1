//! Tests for pod groups with their feature gates enabled. Members are scheduled together and bound only if
//! enough of them fit. Messages and decisions match kube-scheduler v1.36.

use schedscope_api::NamespacedName;
use schedscope_api::objects::PodGroup;
use schedscope_debugger::breakpoints::{Condition, DebugCommand};
use schedscope_debugger::search::SeekTo;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::testkit::plugins::Calls;
use schedscope_sandbox::testkit::sandboxes::{
    WITH_TEST_PLUGINS, annotations, apply, build, drain, node, node_of, pod, pod_of,
};
use schedscope_scheduler::config::FeatureGates;
use schedscope_scheduler::pod_group_trace::{GroupOutcome, GroupStep, GroupTrace, MemberVerdict};
use schedscope_scheduler::{SchedulerOptions, TieBreak};
use schedscope_session::{AnalysisCommand, Backend, NavigateCommand, RunCommand, SandboxBackend};

use crate::helpers::{assert_notice_starts_with, digest};

const GATES: &str = "GenericWorkload=true,GangScheduling=true";

fn group(spec: &str) -> String {
    format!(
        "apiVersion: scheduling.k8s.io/v1alpha2\nkind: PodGroup\nmetadata: {{name: train}}\nspec: {{{spec}}}\n---\n"
    )
}

fn gang(min_count: i32) -> String {
    group(&format!("schedulingPolicy: {{gang: {{minCount: {min_count}}}}}"))
}

fn sandbox_with(gates: &str, manifest: &str) -> Sandbox {
    let gates = FeatureGates::parse(gates).unwrap();
    let options = SchedulerOptions { gates, tie_break: TieBreak::ByName, ..SchedulerOptions::default() };
    build(manifest, None, &Calls::default(), options)
}

fn gang_sandbox(manifest: &str) -> Sandbox {
    sandbox_with(GATES, manifest)
}

fn worker(name: &str, cpu: &str) -> String {
    pod(name, cpu, "", ", schedulingGroup: {podGroupName: train}")
}

fn in_zone(name: &str, cpu: &str, zone: &str) -> String {
    node(name, cpu).replacen("labels: {", &format!("labels: {{zone: {zone}, "), 1)
}

fn gated_by(sandbox: &Sandbox, name: &str) -> Option<String> {
    let view = sandbox.scheduler().view();
    let row = view.unschedulable_pods.iter().find(|row| row.pod.metadata.name.as_ref() == name);
    row.and_then(|row| row.gated_by.as_ref().map(ToString::to_string))
}

fn trace_of(sandbox: &Sandbox) -> GroupTrace {
    sandbox.scheduler().group_trace().as_deref().cloned().expect("the cycle of a group")
}

/// Returns the status, reason and message of the group's `PodGroupScheduled` condition.
fn condition(sandbox: &Sandbox) -> (String, String, String) {
    let key = NamespacedName::new("default", "train");
    let group: &PodGroup = sandbox.api().objects().pod_groups.get(&key).unwrap();
    let condition = group.condition("PodGroupScheduled").cloned().unwrap();
    (condition.status, condition.reason, condition.message)
}

fn message(sandbox: &Sandbox, name: &str) -> String {
    pod_of(sandbox, name).unwrap().condition("PodScheduled").cloned().unwrap_or_default().message
}

#[test]
fn gang_is_ungated_with_group_and_quorum_and_bound_in_one_cycle() {
    let mut sandbox = gang_sandbox(&(node("a", "2") + &node("b", "2") + &worker("w1", "2")));
    assert_eq!(gated_by(&sandbox, "w1").as_deref(), Some("GangScheduling"), "its PodGroup does not exist");
    apply(&mut sandbox, &gang(2));
    assert_eq!(gated_by(&sandbox, "w1").as_deref(), Some("GangScheduling"), "the quorum is not reached");
    apply(&mut sandbox, &worker("w2", "2"));
    assert_eq!((gated_by(&sandbox, "w1"), gated_by(&sandbox, "w2")), (None, None));
    assert!(sandbox.step_cycle());
    assert_eq!([node_of(&sandbox, "w1"), node_of(&sandbox, "w2")], ["a", "b"]);
    assert_eq!(trace_of(&sandbox).outcome, GroupOutcome::Scheduled);
    assert_eq!(condition(&sandbox), ("True".to_owned(), "Scheduled".to_owned(), String::new()));
}

#[test]
fn no_member_is_bound_and_each_gets_a_reason_if_the_quorum_does_not_fit() {
    let manifest = node("a", "2") + &gang(2) + &worker("w1", "2") + &worker("w2", "2");
    let mut sandbox = gang_sandbox(&manifest);
    assert!(sandbox.step_cycle());
    assert_eq!([node_of(&sandbox, "w1"), node_of(&sandbox, "w2")], ["", ""]);
    assert_eq!(
        message(&sandbox, "w1"),
        "pod group is unschedulable, waiting for minCount pods from a gang to be scheduled, one or more plugins asked to \
         wait and no plugin rejected pod"
    );
    assert_eq!(
        message(&sandbox, "w2"),
        "0/1 nodes are available: 1 Insufficient cpu. no new claims to deallocate, preemption: 0/1 nodes are available: \
         1 No preemption victims found for incoming pod."
    );
    let unschedulable = "pod group is unschedulable".to_owned();
    assert_eq!(condition(&sandbox), ("False".to_owned(), "Unschedulable".to_owned(), unschedulable));
    let view = sandbox.scheduler().view();
    assert_eq!(view.backoff_q.len(), 2, "both are retried after their backoff");
    assert!(view.waiting.is_empty());
}

#[test]
fn failed_group_cycle_leaves_the_snapshot_unchanged() {
    let manifest = node("a", "2") + &gang(2) + &worker("w1", "2") + &worker("w2", "2");
    let mut sandbox = gang_sandbox(&manifest);
    sandbox.step_phase();
    let before = sandbox.scheduler().snapshot().clone();
    sandbox.step_cycle();
    assert_eq!(*sandbox.scheduler().snapshot(), before);
    assert_eq!(before.list()[0].pods().len(), 0);
}

#[test]
fn basic_group_binds_the_members_that_fit() {
    let manifest =
        node("a", "2") + &group("schedulingPolicy: {basic: {}}") + &worker("w1", "2") + &worker("w2", "2");
    let mut sandbox = gang_sandbox(&manifest);
    assert!(sandbox.step_cycle());
    assert_eq!([node_of(&sandbox, "w1"), node_of(&sandbox, "w2")], ["a", ""]);
    assert_eq!(condition(&sandbox).0, "True");
}

#[test]
fn highest_priority_member_is_tried_first() {
    let high = pod("w2", "2", "", ", priority: 7, schedulingGroup: {podGroupName: train}");
    let manifest = node("a", "2") + &group("schedulingPolicy: {basic: {}}") + &worker("w1", "2") + &high;
    let mut sandbox = gang_sandbox(&manifest);
    assert!(sandbox.step_cycle());
    assert_eq!([node_of(&sandbox, "w1"), node_of(&sandbox, "w2")], ["", "a"]);
}

#[test]
fn a_group_with_a_topology_constraint_is_put_into_one_domain() {
    let gates = format!("{GATES},TopologyAwareWorkloadScheduling=true");
    let nodes = in_zone("a", "2", "za") + &in_zone("b", "4", "zb") + &in_zone("c", "4", "zb");
    let spec = "schedulingPolicy: {gang: {minCount: 2}}, schedulingConstraints: {topology: [{key: zone}]}";
    let manifest = nodes + &group(spec) + &worker("w1", "2") + &worker("w2", "2");
    let mut sandbox = sandbox_with(&gates, &manifest);
    assert!(sandbox.step_cycle());
    assert!(
        [node_of(&sandbox, "w1"), node_of(&sandbox, "w2")].iter().all(|node| ["b", "c"].contains(&&**node))
    );
    let trace = trace_of(&sandbox);
    let run = trace.schedule_run().unwrap();
    assert_eq!(run.placement_names, ["za".into(), "zb".into()]);
    assert_eq!(run.chosen.as_deref(), Some("zb"));
    let verdicts: Vec<bool> =
        run.placements[0].members.iter().map(|m| matches!(m.verdict, MemberVerdict::Fits { .. })).collect();
    assert_eq!(verdicts, [true, false], "only one fits into the smaller zone");
    let MemberVerdict::Rejected { message } = &run.placements[0].members[1].verdict else {
        panic!("rejected")
    };
    assert!(message.starts_with("0/1 nodes are available: 1 Insufficient cpu."), "{message}");
}

#[test]
fn group_preempts_as_a_whole_and_reprieves_unneeded_victims() {
    let gates = format!("{GATES},WorkloadAwarePreemption=true");
    let running = |name: &str, node: &str| pod(name, "2", "", &format!(", nodeName: {node}"));
    let nodes = node("a", "2") + &node("b", "2") + &node("c", "2");
    let victims = running("v1", "a") + &running("v2", "b") + &running("v3", "c");
    let spec = "schedulingPolicy: {gang: {minCount: 2}}, priority: 5";
    let manifest = nodes + &victims + &group(spec) + &worker("w1", "2") + &worker("w2", "2");
    let mut sandbox = sandbox_with(&gates, &manifest);
    assert!(sandbox.step_cycle());
    let trace = trace_of(&sandbox);
    assert_eq!(trace.victims.len(), 2, "one of three is reprieved");
    assert_eq!(trace.runs.len(), 5, "with all victims, with none, and once per reprieve");
    let GroupOutcome::WaitingOnPreemption { message } = &trace.outcome else { panic!("{:?}", trace.outcome) };
    assert_eq!(message, "pod group is unschedulable");
    let view = sandbox.scheduler().view();
    let note = &view.events.iter().find(|event| event.reason == "Preempted").unwrap().note;
    assert!(note.starts_with("Preempted by podgroup ") && note.ends_with(" on node cluster"), "{note}");
}

#[test]
fn stepping_through_a_group_gives_the_same_placements_as_whole_cycles() {
    let manifest = node("a", "4") + &node("b", "2") + &gang(3) + &worker("w1", "2") + &worker("w2", "2");
    let manifest = manifest + &worker("w3", "2");
    let mut whole = gang_sandbox(&manifest);
    let mut stepped = gang_sandbox(&manifest);
    drain(&mut whole);
    let mut phases = 0;
    while stepped.step_phase() {
        phases += 1;
        assert!(phases < 200, "phases do not end");
    }
    let nodes = |sandbox: &Sandbox| ["w1", "w2", "w3"].map(|name| node_of(sandbox, name));
    assert_eq!(nodes(&whole), nodes(&stepped));
    assert!(nodes(&whole).iter().all(|node| !node.is_empty()));
    assert!(phases > 20, "each member goes through its phases: {phases}");
}

#[test]
fn clone_made_during_a_group_cycle_continues_identically() {
    let manifest = node("a", "4") + &node("b", "2") + &gang(3) + &worker("w1", "2") + &worker("w2", "2");
    let mut one = gang_sandbox(&(manifest + &worker("w3", "2")));
    for _ in 0..14 {
        one.step_phase();
    }
    assert!(one.scheduler().is_in_group_cycle());
    let mut other = one.clone();
    drain(&mut one);
    drain(&mut other);
    assert_eq!(one.scheduler().digest(), other.scheduler().digest());
    assert_eq!(node_of(&one, "w3"), node_of(&other, "w3"));
}

#[test]
fn group_cycle_is_stepped_one_placement_at_a_time() {
    let gates = format!("{GATES},TopologyAwareWorkloadScheduling=true");
    let nodes = in_zone("a", "4", "za") + &in_zone("b", "4", "zb");
    let spec = "schedulingPolicy: {gang: {minCount: 2}}, schedulingConstraints: {topology: [{key: zone}]}";
    let manifest = nodes + &group(spec) + &worker("w1", "2") + &worker("w2", "2");
    let mut session = SandboxBackend::new(sandbox_with(&gates, &manifest));
    let mut steps = Vec::new();
    for _ in 0..5 {
        session.command(RunCommand::StepPlacement);
        let trace = trace_of(session.target().sandbox().unwrap());
        let placements = trace.runs.first().map_or(0, |run| run.placements.len());
        steps.push((session.target().scheduler().next_group_step(), placements));
    }
    let step = |step, placements| (Some(step), placements);
    assert_eq!(
        steps,
        [
            step(GroupStep::Generate, 0),
            step(GroupStep::Place, 0),
            step(GroupStep::Place, 1),
            step(GroupStep::Choose, 2),
            step(GroupStep::Submit, 2),
        ]
    );
}

#[test]
fn test_plugin_calls_can_be_restored_from_a_copy() {
    let calls = Calls::default();
    let before = calls.copy();
    let annotated = pod("w1", "1", &annotations(&[("permit-a", "unschedulable,success")]), "");
    let options = SchedulerOptions::default();
    let mut sandbox = build(&(node("a", "2") + &annotated), Some(WITH_TEST_PLUGINS), &calls, options);
    sandbox.step_cycle();
    assert!(!calls.copy().take().is_empty());
    calls.restore(&before);
    assert!(calls.take().is_empty());
}

#[test]
fn group_is_ignored_without_the_feature_gates() {
    let manifest = node("a", "4") + &worker("w1", "2");
    let mut sandbox = build(&manifest, None, &Calls::default(), SchedulerOptions::default());
    drain(&mut sandbox);
    assert_eq!(node_of(&sandbox, "w1"), "a");
}

/// All members of a gang are scheduled in a single step.
#[test]
fn run_back_to_reaches_the_cycle_of_each_member() {
    let manifest = node("a", "4") + &gang(3) + &worker("w1", "1") + &worker("w2", "1") + &worker("w3", "1");
    let mut session = SandboxBackend::new(gang_sandbox(&manifest));
    session.command(RunCommand::StepCycle);
    let after = digest(&session);
    for member in ["w1", "w2", "w3"] {
        let text = format!("pod == {member} && point == Filter");
        let condition = Condition::parse(&text).unwrap();
        session.command(NavigateCommand::ToEnd);
        session.command(DebugCommand::RunBackTo(condition));
        assert_notice_starts_with(&session, &format!("back: here at Filter of default/{member}"));
        let trace = session.target().scheduler().newest_trace().expect("a cycle");
        assert_eq!(&*trace.pod_key().name, member);
    }
    session.command(NavigateCommand::ToEnd);
    assert_eq!(digest(&session), after);
}

#[test]
fn branch_comparison_covers_the_cycle_of_every_member() {
    let members: String = ["w1", "w2", "w3"].iter().map(|name| worker(name, "1")).collect();
    let manifest = node("a", "4") + &node("b", "4") + &gang(3) + &members;
    let mut session = SandboxBackend::new(gang_sandbox(&manifest));
    session.command(RunCommand::StepCycle);
    session.command(NavigateCommand::Seek(SeekTo::Position(0)));
    session.command(Edit::Cordon("a".into()));
    session.command(RunCommand::StepCycle);
    session.command(AnalysisCommand::Compare(0, 1));
    let (_, comparison) = session.comparison().cloned().expect("a comparison");
    assert!(!comparison.difference.pods.is_empty(), "{comparison:?}");
    for difference in &comparison.difference.pods {
        for decision in &difference.decisions {
            let decision = decision.as_ref().unwrap_or_else(|| panic!("{difference:?}"));
            assert!(decision.node.is_some() && decision.own_node.is_some(), "{difference:?}");
        }
    }
}
