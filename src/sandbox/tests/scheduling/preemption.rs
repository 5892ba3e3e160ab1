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
    let mut cluster = sandbox(&manifest);
    cluster.step_cycle();
    let urgent = pod_of(&cluster, "urgent").unwrap();
    assert_eq!(urgent.status.nominated_node_name.as_ref(), "b", "b has the victim with the lower priority");
    assert!(pod_of(&cluster, "old-b").unwrap().is_terminating());
    assert!(!pod_of(&cluster, "old-a").unwrap().is_terminating());
    let condition = pod_of(&cluster, "old-b").unwrap().condition("DisruptionTarget").cloned().unwrap();
    assert_eq!(condition.message, "default-scheduler: preempting to accommodate a higher priority pod");
    assert!(!cluster.step_cycle(), "the preemptor waits for its victim to terminate");

    let to = cluster.now() + Duration::from_secs(6);
    cluster.advance_to(to, |_| true);
    drain(&mut cluster);
    assert_eq!(node_of(&cluster, "urgent"), "b");
    assert_eq!(pod_of(&cluster, "old-b"), None);
    let events = events(&cluster);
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
    let mut cluster = sandbox(&manifest);
    drain(&mut cluster);
    let to = cluster.now() + Duration::from_secs(20);
    cluster.advance_to(to, |cluster| {
        while cluster.step_cycle() {}
        true
    });
    assert_eq!((node_of(&cluster, "urgent"), node_of(&cluster, "small")), ("a".to_owned(), String::new()));
}

#[test]
fn preemption_policy_never_evicts_no_pods() {
    let manifest = node("a", "4")
        + &running("old", "4", "a", ", priority: 1")
        + &pod("polite", "3", "", ", priority: 100, preemptionPolicy: Never");
    let mut cluster = sandbox(&manifest);
    drain(&mut cluster);
    assert!(!pod_of(&cluster, "old").unwrap().is_terminating());
    assert_eq!(
        events(&cluster),
        [
            "FailedScheduling default/polite: 0/1 nodes are available: 1 Insufficient cpu. no new claims to deallocate, preemption: not eligible \
             due to preemptionPolicy=Never."
        ]
    );
}

/// Drains the effects and returns the bindings, deletions and status patches for the pod `name`.
fn effects_for(scheduler: &mut Scheduler, name: &str) -> Vec<Effect> {
    let effects: Vec<Effect> = std::iter::from_fn(|| scheduler.poll_effect()).collect();
    let is_for_pod = |effect: &Effect| match &effect.kind {
        EffectKind::Bind { pod, .. } | EffectKind::DeletePod { pod, .. } => pod.name.as_ref() == name,
        EffectKind::PatchPodStatus { pod, .. } => pod.name.as_ref() == name,
        _ => false,
    };
    effects.into_iter().filter(is_for_pod).collect()
}

/// A victim's deletion event can requeue the preemptor before the delete call returns. If the node is full
/// again by then, the preemptor starts a second preemption while the first call is still in flight.
#[test]
fn pod_preempts_again_before_its_first_eviction_call_returns() {
    let gates = FeatureGates::default();
    let profiles = frameworks_with_test_plugins(&Calls::default(), &gates);
    let mut scheduler = Scheduler::new(profiles, SchedulerOptions::default()).unwrap();
    let add_pods = |scheduler: &mut Scheduler, manifest: &str| {
        for object in api_of(manifest).objects().iter().filter(|object| matches!(object, Object::Pod(_))) {
            scheduler.handle(START, Input::Added(object));
        }
    };
    for object in api_of(&node("a", "2")).objects().iter() {
        scheduler.handle(START, Input::Added(object));
    }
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
    assert_eq!(
        evictions.len(),
        2,
        "both have been evicted, and no eviction call has returned: {evictions:?}"
    );
    for eviction in &evictions {
        complete(&mut scheduler, eviction);
    }
    scheduler.handle(START, Input::Command(Command::ScheduleOne));
    let last = effects_for(&mut scheduler, "urgent");
    assert!(matches!(last.last().unwrap().kind, EffectKind::Bind { .. }), "{last:?}");
    assert!(!scheduler.has_pending_effects() || last.len() == 1, "no other effect is pending");
}
