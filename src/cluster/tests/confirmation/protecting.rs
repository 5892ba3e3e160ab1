//! Tests of victims whose eviction was refused.

use schedscope_scheduler::protection;

use super::holding::{arm_again, ask_to_evict, held, run};
use super::*;
use crate::takeover::Backlog;

const WHOLE_GROUPS: &str = "WorkloadAwarePreemption=true";

fn protected(cluster: &Cluster) -> Vec<String> {
    protection::protected_pods(cluster.engine.scheduler())
        .map(|(pod, _)| pod.metadata.name.to_string())
        .collect()
}

fn spare(cluster: &mut Cluster, pod: &str) {
    cluster.refuse(&Refusal::Spare(NamespacedName::new("ns", pod)));
}

/// Reports `low-a` with this status of its protection, or without the condition.
fn report_status(cluster: &mut Cluster, status: Option<&str>) {
    let condition = status.map(|it| json!({"type": "ProtectedByOperator", "status": it, "message": "bob"}));
    let spec =
        json!({"nodeName": "a", "containers": [{"name": "c", "resources": {"requests": {"cpu": "3"}}}]});
    cluster.apply(
        Kind::Pod,
        "low-a",
        json!({"spec": spec, "status": {"conditions": Vec::from_iter(condition)}}),
    );
}

#[test]
fn no_preemptor_evicts_a_declined_victim_until_it_is_released() {
    let preemptors: [fn(&mut Cluster); 3] = [
        |cluster| cluster.pod("replica", "3", json!({"priority": 9})),
        |cluster| cluster.pod("critical", "3", json!({"priority": 99})),
        |cluster| cluster.gang(1, "3"),
    ];
    for gates in [vec![GANGS], vec![GANGS, SYNCHRONOUS], vec![GANGS, WHOLE_GROUPS]] {
        for (add_preemptor, refusal) in
            preemptors.into_iter().flat_map(|it| [(it, Refusal::Decline), (it, Refusal::Hold)])
        {
            let mut cluster = ask_to_evict(Cluster::new(&gates.join(",")));
            cluster.node("b", true);
            cluster.refuse(&refusal);
            cluster.engine.set_confirming(false);

            cluster.delete_pod("urgent");
            add_preemptor(&mut cluster);
            for event in [|_: &mut Cluster| {}, arm_again, Cluster::wait_for_backoff] {
                event(&mut cluster);
                cluster.engine.step(Command::ScheduleOne, cluster.now);
                cluster.settle();
            }
            assert_eq!(cluster.writes, [""; 0], "{gates:?}");

            cluster.release("low-a");
            cluster.step(Command::ScheduleOne);
            assert_eq!(cluster.writes, ["mark low-a", "delete low-a"], "{gates:?}");
        }
    }
}

#[test]
fn a_refusal_stops_the_unsent_writes_of_an_accepted_eviction_of_the_same_victim() {
    for is_marked in [false, true] {
        let mut cluster = ask_to_evict(Cluster::new(""));
        assert!(cluster.engine.accept(cluster.engine.proposal().unwrap().number, cluster.now));
        if is_marked {
            for effect in cluster.engine.take_cluster_effects() {
                cluster.engine.input(Input::EffectDone { id: effect.id, result: Ok(()) }, cluster.now);
            }
        }

        // The remaining writes wait, as they do at a breakpoint.
        cluster.node("b", true);
        cluster.pod("critical", "3", json!({"priority": 99}));
        assert!(cluster.engine.step(Command::ScheduleOne, cluster.now));
        assert_eq!(cluster.plan(), ["evict ns/low-a from a (NOTHING RECREATES IT)"]);
        let number = cluster.engine.proposal().unwrap().number;
        assert!(cluster.engine.refuse(number, &Refusal::Decline, "ann", cluster.now));

        let sent = Vec::from_iter(cluster.engine.take_cluster_effects().filter_map(|it| match it.kind {
            EffectKind::DeletePod { .. } => Some("delete".to_owned()),
            EffectKind::PatchPodStatus { pod, condition, .. } if &*pod.name == "low-a" => {
                Some(condition?.type_)
            }
            _ => None,
        }));
        assert_eq!(sent, ["ProtectedByOperator"]);
        assert_eq!(
            cluster.engine.scheduler_mut().take_internal_errors(),
            ["preempting pod ns/low-a: the operator has protected the pod"]
        );
    }
}

#[test]
fn a_preemptor_takes_another_candidate_and_waits_only_while_there_is_none() {
    let mut cluster = ask_to_evict(Cluster::new(""));
    cluster.engine.set_confirming(false);

    // The scheduler runs freely, but the answer to a refusal is another question.
    cluster.refuse(&Refusal::Decline);
    assert_eq!(cluster.plan(), ["evict ns/low-b from b (NOTHING RECREATES IT)"]);
    cluster.refuse(&Refusal::Decline);
    run(&mut cluster);
    assert_eq!((cluster.writes.len(), held(&cluster).len()), (0, 0));
    assert_eq!(protected(&cluster), ["low-a", "low-b"]);

    cluster.node("c", false);
    run(&mut cluster);
    assert_eq!(cluster.writes, ["bind urgent c"]);
}

#[test]
fn sparing_one_victim_protects_only_that_and_shows_the_next_plan() {
    for gates in ["", SYNCHRONOUS] {
        let mut cluster = Cluster::new(gates);
        cluster.node("b", true);
        for (name, priority) in [("v0", 0), ("v1", 1), ("v2", 2), ("v3", 3)] {
            cluster.pod(name, "1", json!({"nodeName": "a", "priority": priority}));
        }
        cluster.pod("urgent", "2", json!({"priority": 9}));
        cluster.engine.set_pace(Pace::Paused);
        cluster.ask();

        spare(&mut cluster, "v0");
        assert_eq!(protected(&cluster), ["v0"]);
        assert_eq!(
            cluster.plan(),
            ["v1", "v2"].map(|pod| format!("evict ns/{pod} from a (NOTHING RECREATES IT)"))
        );

        cluster.answer(true);
        cluster.writes.sort();
        assert_eq!(cluster.writes, ["delete v1", "delete v2", "mark v1", "mark v2"]);
    }
}

#[test]
fn a_victim_that_an_extender_insists_on_is_not_evicted() {
    let extender =
        Extender { preempt_verb: "preempt".into(), node_cache_capable: true, ..Extender::default() };
    let mut cluster = ask_to_evict(Cluster::with_extenders("", vec![extender]));

    spare(&mut cluster, "low-b");
    assert!(cluster.engine.proposal().is_none());
    assert_eq!(cluster.writes, [""; 0]);
}

#[test]
fn a_victim_that_is_protected_while_others_are_evicted_stays() {
    let mut cluster = Cluster::new("");
    cluster.engine.set_confirming(false);
    cluster.node("b", true);
    cluster.pod("first", "1", json!({"nodeName": "a", "priority": 1}));
    report_status(&mut cluster, None);
    cluster.pod("urgent", "4", json!({"priority": 9}));

    cluster.engine.step(Command::ScheduleOne, cluster.now);
    report_status(&mut cluster, Some("True"));
    cluster.settle();
    assert_eq!(cluster.writes, ["mark first", "delete first"]);
}

#[test]
fn releasing_a_preemptor_or_its_last_victim_ends_the_whole_refusal() {
    for pod in ["urgent", "low-a"] {
        for refusal in [Refusal::Decline, Refusal::Hold] {
            let mut cluster = ask_to_evict(Cluster::new(""));
            cluster.engine.set_pace(Pace::Paused);
            cluster.refuse(&refusal);

            cluster.release(pod);
            assert_eq!(cluster.ask(), ["evict ns/low-a from a (NOTHING RECREATES IT)"], "{pod} {refusal:?}");
        }
    }
}

#[test]
fn releasing_a_pod_without_a_candidate_releases_only_the_victims_that_it_needs() {
    let mut cluster = ask_to_evict(Cluster::new(""));
    cluster.refuse(&Refusal::Decline);
    cluster.refuse(&Refusal::Decline);
    cluster.pod("replica", "3", json!({"priority": 9, "nodeSelector": {"name": "b"}}));

    cluster.release("replica");
    assert_eq!(protected(&cluster), ["low-a"]);
}

#[test]
fn a_protection_follows_its_condition_and_ends_with_its_pod() {
    let endings: [fn(&mut Cluster); 3] = [
        |cluster| report_status(cluster, None),
        |cluster| report_status(cluster, Some("False")),
        |cluster| cluster.delete_pod("low-a"),
    ];
    for end in endings {
        let mut cluster = Cluster::new("");
        cluster.engine.set_leadership(Leadership::None, cluster.now);
        report_status(&mut cluster, Some("True"));
        assert_eq!((protected(&cluster).len(), cluster.engine.protected_pods().len()), (0, 1));

        arm_again(&mut cluster);
        assert_eq!(protected(&cluster), ["low-a"]);

        end(&mut cluster);
        arm_again(&mut cluster);
        assert_eq!(cluster.engine.protected_pods(), []);
    }
}

#[test]
fn a_saved_state_has_the_protections() {
    let mut cluster = ask_to_evict(Cluster::new(""));
    cluster.answer(false);

    let scheduler = cluster.engine.scheduler();
    let restored = scheduler.restore(&scheduler.save().unwrap()).unwrap();
    assert!(protection::protected_pods(&restored).eq(protection::protected_pods(scheduler)));
    assert_eq!((protected(&cluster).len(), restored.digest()), (1, scheduler.digest()));
}

#[test]
fn late_events_of_own_writes_change_nothing() {
    let mut cluster = ask_to_evict(Cluster::new(""));
    cluster.answer(false);
    cluster.release("low-a");
    report_status(&mut cluster, Some("True"));
    assert_eq!(protected(&cluster), [""; 0]);

    cluster.ask();
    cluster.answer(false);
    report_status(&mut cluster, Some("False"));
    assert_eq!(protected(&cluster), ["low-a"]);
}

#[test]
fn an_eviction_has_a_precondition_until_the_watch_has_passed_the_takeover() {
    for (ahead, has_precondition) in [(Duration::from_secs(60), true), (Duration::ZERO, false)] {
        let mut cluster = Cluster::new("");
        cluster.engine.set_confirming(false);
        cluster.fill();
        cluster.engine.set_leadership(Leadership::Waiting { holder: "other".to_owned() }, cluster.now);
        let version = Some((cluster.now + ahead).as_nanos());
        cluster.engine.inherit(Backlog { version, ..Backlog::default() }, cluster.now);
        cluster.engine.set_leadership(Leadership::Leading, cluster.now);

        cluster.pod("urgent", "3", json!({"priority": 9}));
        cluster.engine.step(Command::ScheduleOne, cluster.now);
        let effects: Vec<_> = cluster.engine.take_cluster_effects().collect();
        let n = effects.iter().filter_map(|it| cluster.engine.eviction_precondition(&it.kind)).count();
        assert_eq!(n, usize::from(has_precondition));
    }
}
