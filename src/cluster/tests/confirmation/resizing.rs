//! Tests of the plan of a deferred resize.

use schedscope_scheduler::config::Release;

use super::*;

/// Returns a cluster that asks to evict `low-a`, so that `db` can grow from 1 to 2 CPUs.
fn ask_to_evict() -> Cluster {
    let gates = FeatureGates::parse_for(Release::nearest("1.38".parse().unwrap()), "").unwrap();
    let mut cluster = Cluster::with_gates(gates, Vec::new());
    cluster.fill();

    let spec = json!({
        "schedulerName": "default-scheduler", "nodeName": "a", "priority": 9,
        "containers": [{"name": "c", "resources": {"requests": {"cpu": "2"}}}],
    });
    let status = json!({
        "conditions": [{"type": "PodResizePending", "status": "True", "reason": "Deferred"}],
        "containerStatuses": [{"name": "c", "allocatedResources": {"cpu": "1"}}],
    });
    cluster.apply(Kind::Pod, "db", json!({"spec": spec, "status": status}));

    assert_eq!(cluster.ask(), ["evict ns/low-a from a (NOTHING RECREATES IT)"]);
    cluster
}

#[test]
fn an_approved_resize_evicts_and_sends_no_binding() {
    let mut cluster = ask_to_evict();
    cluster.answer(true);

    cluster.delete_pod("low-a");
    cluster.step(Command::ScheduleOne);

    assert_eq!(cluster.writes, ["mark low-a", "delete low-a"]);
    assert!(cluster.engine.proposal().is_none() && !cluster.engine.can_run());
    assert!(cluster.engine.scheduler().in_flight_pods().is_empty());
}

#[test]
fn a_declined_resize_is_held_and_its_pod_remains_scheduled() {
    let mut cluster = ask_to_evict();
    let number = cluster.engine.proposal().unwrap().number;

    cluster.engine.refuse(number, &Refusal::Hold, "ann", cluster.now);
    assert!(cluster.engine.take_cluster_effects().all(|effect| match effect.kind {
        EffectKind::PatchPodStatus { pod, .. } => &*pod.name == "low-a",
        kind => matches!(kind, EffectKind::Event(_)),
    }));
    cluster.wait_for_backoff();
    assert!(!cluster.engine.can_run());

    cluster.release("db");
    assert_eq!(cluster.ask().len(), 1);
}

#[test]
fn the_plan_of_a_reverted_resize_is_withdrawn() {
    let mut cluster = ask_to_evict();

    cluster.pod("db", "1", json!({"nodeName": "a", "priority": 9}));
    cluster.settle();

    assert!(cluster.engine.proposal().is_none() && cluster.writes.is_empty());
}
