//! Tests of pods whose plan was declined or left unanswered.

use schedscope_scheduler::config::Release;
use schedscope_scheduler::hold;

use super::*;
use crate::takeover::Backlog;

pub(super) fn ask_to_evict(mut cluster: Cluster) -> Cluster {
    cluster.fill();
    cluster.pod("urgent", "3", json!({"priority": 9}));
    cluster.ask();
    cluster
}

pub(super) fn held(cluster: &Cluster) -> Vec<String> {
    let pods = hold::held_pods(cluster.engine.scheduler());
    pods.map(|(pod, message)| format!("{}: {message}", pod.metadata.name)).collect()
}

pub(super) fn arm_again(cluster: &mut Cluster) {
    cluster.engine.set_leadership(Leadership::Lost, cluster.now);
    cluster.engine.set_leadership(Leadership::Leading, cluster.now);
}

#[test]
fn only_a_release_ends_a_hold_and_other_pods_go_on() {
    let events: [fn(&mut Cluster); 5] = [
        |cluster| cluster.node("c", false),
        |cluster| cluster.pod("urgent", "3", json!({"priority": 9, "tolerations": [{"operator": "Exists"}]})),
        |cluster| (0..30).for_each(|_| cluster.wait_for_backoff()),
        |cluster| {
            let pods = cluster.engine.scheduler().objects().pods.values().cloned().collect();
            cluster.engine.input(Input::Command(Command::Activate(pods)), cluster.now);
        },
        arm_again,
    ];
    for release in Release::all() {
        let gates = FeatureGates::parse_for(release, "").unwrap();
        let mut cluster = ask_to_evict(Cluster::with_gates(gates, Vec::new()));
        cluster.answer(false);
        cluster.engine.set_confirming(false);

        for (i, event) in events.iter().enumerate() {
            event(&mut cluster);
            assert!(!cluster.engine.can_run(), "event {i} in {release}");
            assert_eq!(held(&cluster), ["urgent: ann declined the eviction of ns/low-a"]);
        }

        cluster.pod("web", "1", json!({}));
        cluster.step(Command::ScheduleOne);
        cluster.release("urgent");
        cluster.step(Command::ScheduleOne);
        assert_eq!(cluster.writes, ["bind web c", "bind urgent c"]);
    }
}

/// Reports the pod `web` with this reason in its `PodScheduled` condition, or without the condition.
fn report_reason(cluster: &mut Cluster, reason: Option<&str>) {
    let condition = reason
        .map(|reason| json!({"type": "PodScheduled", "status": "False", "reason": reason, "message": "bob"}));
    let status = json!({"conditions": Vec::from_iter(condition)});
    cluster.apply(
        Kind::Pod,
        "web",
        json!({"spec": {"schedulerName": "default-scheduler"}, "status": status}),
    );
}

#[test]
fn a_new_leader_continues_a_hold_until_its_condition_is_removed() {
    let mut cluster = Cluster::new("");
    report_reason(&mut cluster, Some("HeldByOperator"));
    arm_again(&mut cluster);
    assert_eq!(held(&cluster), ["web: bob"]);
    assert_eq!(cluster.engine.take_cluster_effects().count(), 0);

    report_reason(&mut cluster, None);
    assert_eq!(cluster.ask(), ["bind ns/web to a"]);
}

#[test]
fn an_inherited_hold_protects_its_victim_before_the_watch_delivers_its_pod() {
    let message = "bob declined a plan to evict ns/low-a";
    let condition =
        json!({"type": "PodScheduled", "status": "False", "reason": "HeldByOperator", "message": message});
    let inherited = json!({
        "metadata": {"name": "urgent", "namespace": "ns", "uid": "urgent"},
        "spec": {"schedulerName": "default-scheduler", "priority": 9},
        "status": {"conditions": [condition]},
    });
    let mut cluster = Cluster::new("");
    cluster.fill();
    cluster.engine.set_confirming(false);

    // The watch never delivers this one.
    let mut deleted = inherited.clone();
    deleted["metadata"]["uid"] = "deleted".into();
    let held_pods = serde_json::from_value(json!([inherited, deleted])).unwrap();
    cluster.engine.inherit(Backlog { held: held_pods, ..Backlog::default() }, cluster.now);
    arm_again(&mut cluster);

    cluster.pod("replica", "3", json!({"priority": 9, "nodeSelector": {"name": "a"}}));
    cluster.step(Command::ScheduleOne);
    cluster.pod("urgent", "3", json!({"priority": 9}));
    assert_eq!(held(&cluster), ["urgent: bob declined the eviction of ns/low-a"]);
    assert!(cluster.writes.is_empty());

    cluster.release("urgent");
    cluster.step(Command::ScheduleOne);
    assert!(held(&cluster).is_empty());
    assert_eq!(cluster.writes, ["mark low-a", "delete low-a"]);
}

#[test]
fn the_event_of_a_release_counts_only_if_it_is_from_another_leader() {
    for (leadership, n_held) in [(Leadership::Leading, 1), (Leadership::Lost, 0)] {
        let mut cluster = Cluster::new("");
        report_reason(&mut cluster, Some("HeldByOperator"));
        arm_again(&mut cluster);

        cluster.engine.set_leadership(leadership, cluster.now);
        report_reason(&mut cluster, Some("ReleasedByOperator"));
        arm_again(&mut cluster);
        assert_eq!(held(&cluster).len(), n_held);
    }
}

#[test]
fn a_new_member_of_a_held_gang_is_held() {
    let mut cluster = Cluster::new(GANGS);
    cluster.fill();
    cluster.gang(2, "3");
    cluster.ask();
    cluster.answer(false);

    cluster.pod("m2", "3", json!({"priority": 9, "schedulingGroup": {"podGroupName": "gang"}}));
    assert_eq!(held(&cluster).len(), 3);
    assert!(!cluster.engine.can_run());
}

#[test]
fn a_missing_condition_is_written_again() {
    let mut cluster = ask_to_evict(Cluster::new(""));
    cluster.answer(false);

    cluster.engine.retry_holds(cluster.now);
    assert_eq!(cluster.engine.take_cluster_effects().count(), 0, "the first patch may still be in flight");

    cluster.engine.retry_holds(cluster.now + Duration::from_secs(5));
    let reasons = cluster.engine.take_cluster_effects().filter_map(|effect| match effect.kind {
        EffectKind::PatchPodStatus { condition, .. } => Some(condition?.reason),
        _ => None,
    });
    assert_eq!(reasons.collect::<Vec<_>>(), ["EvictionDeclined", "HeldByOperator"]);
}

#[test]
fn an_unanswered_eviction_is_held_and_an_unanswered_binding_is_retried() {
    let mut cluster = ask_to_evict(Cluster::new(""));
    cluster.engine.abandon_proposal("ann", cluster.now);
    cluster.pod("web", "1", json!({}));
    cluster.ask();
    cluster.engine.abandon_proposal("ann", cluster.now);

    cluster.wait_for_backoff();
    assert_eq!(cluster.ask(), ["bind ns/web to a"]);
    assert_eq!(held(&cluster), ["urgent: ann did not confirm the eviction of ns/low-a"]);
}

#[test]
fn declining_the_second_part_of_a_plan_holds_the_whole_gang() {
    let mut cluster = Cluster::new(&[GANGS, SYNCHRONOUS].join(","));
    cluster.fill();
    cluster.gang(2, "3");
    cluster.ask();
    cluster.answer(true);

    cluster.answer(false);
    assert_eq!(
        held(&cluster),
        ["m0", "m1"].map(|pod| format!("{pod}: ann declined the eviction of ns/low-b"))
    );
    assert_eq!(cluster.writes, ["mark low-a", "delete low-a"]);
}

#[test]
fn a_plan_and_a_paused_queue_wait_for_the_operator_but_a_held_pod_does_not() {
    let mut cluster = ask_to_evict(Cluster::new(""));
    assert!(cluster.engine.waits_for_operator());

    cluster.answer(false);
    cluster.engine.set_confirming(false);
    cluster.engine.set_pace(Pace::Paused);
    assert!(!cluster.engine.waits_for_operator());

    cluster.pod("web", "1", json!({}));
    for (leadership, waits) in [
        (Leadership::Leading, true),
        (Leadership::Waiting { holder: "other".to_owned() }, false),
        (Leadership::Vacant, true),
        (Leadership::None, false),
    ] {
        cluster.engine.set_leadership(leadership.clone(), cluster.now);
        assert_eq!(cluster.engine.waits_for_operator(), waits, "{leadership:?}");
    }
}

/// Runs cycles until the scheduler is idle.
pub(super) fn run(cluster: &mut Cluster) {
    for _ in 0..20 {
        if !cluster.engine.can_run() {
            return;
        }
        cluster.step(Command::ScheduleOne);
    }
    panic!("the scheduler stays busy: {:?}", cluster.writes);
}

#[test]
fn a_hold_does_not_stop_other_bindings_and_evictions() {
    let mut cluster = ask_to_evict(Cluster::new(""));
    cluster.answer(false);
    cluster.engine.set_confirming(false);

    cluster.pod("web", "1", json!({"nodeSelector": {"name": "a"}}));
    run(&mut cluster);
    cluster.pod("other", "3", json!({"priority": 9, "nodeSelector": {"name": "b"}}));
    run(&mut cluster);
    assert_eq!(cluster.writes, ["bind web a", "mark low-b", "delete low-b"]);
}

#[test]
fn a_new_leader_protects_only_victims_of_lower_priority_than_the_held_pod() {
    for (priority, writes) in [(9, ["mark low-b", "delete low-b"]), (0, ["mark low-a", "delete low-a"])] {
        let mut cluster = Cluster::new("");
        cluster.fill();
        let message = "bob declined a plan to evict other/gone, ns/low-a";
        let condition = json!({"type": "PodScheduled", "status": "False", "reason": "HeldByOperator", "message": message});
        let spec = json!({"schedulerName": "default-scheduler", "priority": priority});
        cluster.apply(Kind::Pod, "held", json!({"spec": spec, "status": {"conditions": [condition]}}));
        arm_again(&mut cluster);

        cluster.engine.set_confirming(false);
        cluster.pod("replica", "3", json!({"priority": 9}));
        cluster.step(Command::ScheduleOne);
        assert_eq!(cluster.writes, writes);
    }
}
