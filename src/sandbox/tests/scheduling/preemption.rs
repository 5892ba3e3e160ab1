//! Tests for preemption over time: victims terminate while the preemptor waits and keeps its nomination.

use schedscope_api::{Duration, Object};
use schedscope_sandbox::testkit::plugins::Calls;
use schedscope_sandbox::testkit::sandboxes::{
    START, api_of, drain, events, frameworks_with_test_plugins, node, node_of, pod, pod_of, sandbox,
};
use schedscope_scheduler::config::FeatureGates;
use schedscope_scheduler::effect::{Effect, EffectKind};
use schedscope_scheduler::input::{Command, Input};
use schedscope_scheduler::{Scheduler, SchedulerOptions};

use super::fixture::{effects, scheduler_with};

fn running(name: &str, cpu: &str, node: &str, more: &str) -> String {
    pod(name, cpu, "", &format!(", nodeName: {node}, terminationGracePeriodSeconds: 5{more}"))
}

#[test]
fn lowest_priority_victim_is_evicted_and_the_preemptor_is_bound() {
    let manifest = node("a", "4")
        + &node("b", "4")
        + &running("old-a", "3", "a", ", priority: 5")
        + &running("old-b", "3", "b", ", priority: 1")
        + &pod("urgent", "2", "", ", priority: 100");
    let mut sandbox = sandbox(&manifest);
    sandbox.step_cycle();
    let urgent = pod_of(&sandbox, "urgent").unwrap();
    assert_eq!(urgent.status.nominated_node_name.as_ref(), "b", "b has the victim with the lower priority");
    assert!(pod_of(&sandbox, "old-b").unwrap().is_terminating());
    assert!(!pod_of(&sandbox, "old-a").unwrap().is_terminating());
    let condition = pod_of(&sandbox, "old-b").unwrap().condition("DisruptionTarget").cloned().unwrap();
    assert_eq!(condition.message, "default-scheduler: preempting to accommodate a higher priority pod");
    assert!(!sandbox.step_cycle(), "the preemptor waits for its victim to terminate");

    let to = sandbox.now() + Duration::from_secs(6);
    sandbox.advance_to(to, |_| true);
    drain(&mut sandbox);
    assert_eq!(node_of(&sandbox, "urgent"), "b");
    assert_eq!(pod_of(&sandbox, "old-b"), None);
    let events = events(&sandbox);
    assert!(
        events.iter().any(|line| line.starts_with("Preempted default/old-b: Preempted by pod ")),
        "{events:?}"
    );
}

#[test]
fn nomination_reserves_capacity_against_lower_priority_pods() {
    let manifest = node("a", "4")
        + &running("old", "4", "a", ", priority: 1")
        + &pod("urgent", "3", "", ", priority: 100")
        + &pod("small", "2", "", ", priority: 50");
    let mut sandbox = sandbox(&manifest);
    drain(&mut sandbox);
    let to = sandbox.now() + Duration::from_secs(20);
    sandbox.advance_to(to, |sandbox| {
        while sandbox.step_cycle() {}
        true
    });
    assert_eq!((node_of(&sandbox, "urgent"), node_of(&sandbox, "small")), ("a".to_owned(), String::new()));
}

#[test]
fn preemption_policy_never_evicts_no_pods() {
    let manifest = node("a", "4")
        + &running("old", "4", "a", ", priority: 1")
        + &pod("polite", "3", "", ", priority: 100, preemptionPolicy: Never");
    let mut sandbox = sandbox(&manifest);
    drain(&mut sandbox);
    assert!(!pod_of(&sandbox, "old").unwrap().is_terminating());
    assert_eq!(
        events(&sandbox),
        [
            "FailedScheduling default/polite: 0/1 nodes are available: 1 Insufficient cpu. no new claims to deallocate, preemption: not eligible \
             due to preemptionPolicy=Never."
        ]
    );
}

/// Drains the effects and returns the bindings, deletions and status patches for the pod `name`.
fn effects_for(scheduler: &mut Scheduler, name: &str) -> Vec<Effect> {
    let is_for_pod = |effect: &Effect| match &effect.kind {
        EffectKind::Bind { pod, .. } | EffectKind::DeletePod { pod, .. } => pod.name.as_ref() == name,
        EffectKind::PatchPodStatus { pod, .. } => pod.name.as_ref() == name,
        _ => false,
    };
    effects(scheduler).into_iter().filter(is_for_pod).collect()
}

/// A victim's deletion event can requeue the preemptor before the delete call returns. If the node is full
/// again by then, the preemptor starts a second preemption while the first call is still in flight.
#[test]
fn pod_preempts_again_before_its_first_eviction_call_returns() {
    let gates = FeatureGates::default();
    let profiles = frameworks_with_test_plugins(&Calls::default(), &gates);
    let mut scheduler = scheduler_with(profiles, SchedulerOptions::default(), &node("a", "2"));
    let add_pods = |scheduler: &mut Scheduler, manifest: &str| {
        for object in api_of(manifest).objects().iter().filter(|object| matches!(object, Object::Pod(_))) {
            scheduler.handle(START, Input::Added(object));
        }
    };
    let complete = |scheduler: &mut Scheduler, effect: &Effect| {
        scheduler.handle(START, Input::EffectDone { id: effect.id, result: Ok(()) });
    };
    let delete = |scheduler: &mut Scheduler, name: &str| {
        let mut pods = scheduler.objects().pods.values();
        let pod = pods.find(|pod| pod.metadata.name.as_ref() == name).unwrap().clone();
        scheduler.handle(START, Input::Deleted(Object::Pod(pod)));
    };
    add_pods(&mut scheduler, &running("first", "2", "a", ""));
    add_pods(&mut scheduler, &pod("urgent", "2", "", ", priority: 100"));

    let mut evictions = Vec::new();
    for victim in ["first", "second"] {
        scheduler.handle(START, Input::Command(Command::ScheduleOne));
        let patches = effects_for(&mut scheduler, victim);
        complete(&mut scheduler, &patches[0]);
        evictions.extend(effects_for(&mut scheduler, victim));
        delete(&mut scheduler, victim);
        if victim == "first" {
            add_pods(&mut scheduler, &running("second", "2", "a", ""));
        }
    }
    assert_eq!(evictions.len(), 2, "both eviction calls are in flight: {evictions:?}");
    for eviction in &evictions {
        complete(&mut scheduler, eviction);
    }
    scheduler.handle(START, Input::Command(Command::ScheduleOne));
    let last = effects_for(&mut scheduler, "urgent");
    assert!(matches!(last.last().unwrap().kind, EffectKind::Bind { .. }), "{last:?}");
    assert!(!scheduler.has_pending_effects() || last.len() == 1, "no other effect is pending");
}
