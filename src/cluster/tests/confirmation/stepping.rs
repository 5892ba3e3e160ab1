//! Tests of an armed engine that is stepped without confirmation.

use super::*;

/// More phases than any cycle of these tests has.
const MAX_PHASES: usize = 100;

fn paused(gates: &str) -> Cluster {
    let mut cluster = Cluster::new(gates);
    cluster.engine.set_confirming(false);
    cluster.engine.set_pace(Pace::Paused);
    cluster
}

fn step_until(cluster: &mut Cluster, phase: &str) {
    while cluster.engine.scheduler().next_cycle_phase().is_none_or(|next| next.as_str() != phase) {
        cluster.step(Command::NextPhase);
    }
}

fn step_to_the_end(cluster: &mut Cluster) {
    for _ in 0..MAX_PHASES {
        cluster.step(Command::NextPhase);

        let scheduler = cluster.engine.scheduler();
        let has_ended = !scheduler.is_in_cycle() && !scheduler.has_stepped_binding_cycle();
        if has_ended || cluster.engine.proposal().is_some() {
            return;
        }
    }
    panic!("the cycle does not end");
}

/// The ways in which an operator continues a paused cycle: `s`, `n` and `:run`.
const CONTINUATIONS: [fn(&mut Cluster); 3] = [
    step_to_the_end,
    |cluster| cluster.step(Command::ScheduleOne),
    |cluster| {
        cluster.engine.set_pace(Pace::Free);
        cluster.step(Command::ScheduleOne);
    },
];

fn resolutions(cluster: &mut Cluster) -> Vec<Resolution> {
    cluster.engine.take_resolved().into_iter().map(|(_, resolution)| resolution).collect()
}

#[test]
fn no_pod_is_bound_to_a_node_that_was_cordoned_at_any_phase_of_its_cycle() {
    for continuation in CONTINUATIONS {
        for n_phases in 1.. {
            let mut cluster = paused("");
            cluster.pod("web", "1", json!({}));
            (0..n_phases).for_each(|_| cluster.step(Command::NextPhase));
            if !cluster.writes.is_empty() {
                assert!(n_phases > 9, "each phase is a step");
                break;
            }

            cluster.node("a", true);
            continuation(&mut cluster);
            if cluster.writes.is_empty() {
                cluster.step(Command::ScheduleOne);
            }
            assert_eq!(cluster.writes, ["bind web b"], "after {n_phases} phases");
        }
    }
}

#[test]
fn no_pod_is_evicted_if_another_node_has_become_free() {
    for gates in ["", SYNCHRONOUS] {
        for continuation in CONTINUATIONS {
            let mut cluster = paused(gates);
            cluster.fill();
            cluster.pod("urgent", "3", json!({"priority": 9}));
            step_until(&mut cluster, "PostFilter");

            cluster.delete_pod("low-b");
            continuation(&mut cluster);
            assert_eq!(resolutions(&mut cluster), [Resolution::Outdated(Outdated::EvictionsNotNeeded)]);

            cluster.step(Command::ScheduleOne);
            assert_eq!(cluster.writes, ["bind urgent b"]);
        }
    }
}

#[test]
fn a_paused_cycle_writes_nothing_while_a_watch_fails() {
    for continuation in CONTINUATIONS {
        let mut cluster = paused("");
        cluster.pod("web", "1", json!({}));
        step_until(&mut cluster, "Assume");

        cluster.engine.report(
            Kind::Node,
            Report::Failing { error: "connection reset".to_owned() },
            cluster.now,
        );
        continuation(&mut cluster);

        assert_eq!(resolutions(&mut cluster), [Resolution::Outdated(Outdated::StaleView(Kind::Node))]);
        assert_eq!(cluster.writes, [""; 0]);
    }
}

#[test]
fn in_an_unchanged_cluster_a_paused_cycle_makes_the_writes_of_a_running_one() {
    let workloads: [fn(&mut Cluster); 4] = [
        |cluster| cluster.pod_with_claims(&json!({})),
        |cluster| cluster.gang(3, "2"),
        |cluster| {
            cluster.fill();
            cluster.gang(2, "3");
        },
        |cluster| {
            cluster.fill();
            cluster.pod("urgent", "3", json!({"priority": 9}));
        },
    ];
    for (i, add_workload) in workloads.into_iter().enumerate() {
        let mut running = Cluster::new(GANGS);
        running.engine.set_confirming(false);
        add_workload(&mut running);
        running.step(Command::ScheduleOne);
        running.writes.sort();
        assert!(!running.writes.is_empty());

        for continuation in CONTINUATIONS {
            let mut stepped = paused(GANGS);
            add_workload(&mut stepped);
            stepped.step(Command::NextPhase);
            continuation(&mut stepped);

            assert_eq!(resolutions(&mut stepped), [], "workload {i}");
            if running.writes.iter().any(|write| write.starts_with("delete")) {
                assert_eq!(stepped.writes, [""; 0], "workload {i}");
                assert_eq!(stepped.answer(true), Resolution::Accepted);
            }

            stepped.writes.sort();
            assert_eq!(stepped.writes, running.writes, "workload {i}");
        }
    }
}

#[test]
fn a_whole_cycle_in_one_step_asks_before_it_evicts_but_not_before_it_binds() {
    for gates in ["", SYNCHRONOUS] {
        let mut cluster = paused(gates);
        cluster.fill();
        cluster.pod("urgent", "3", json!({"priority": 9}));
        assert_eq!(cluster.ask(), ["evict ns/low-a from a (NOTHING RECREATES IT)"]);

        cluster.answer(true);
        cluster.delete_pod("low-a");
        cluster.step(Command::ScheduleOne);
        assert_eq!(cluster.writes, ["mark low-a", "delete low-a", "bind urgent a"]);
    }
}

#[test]
fn a_pod_behind_a_preemptor_is_scheduled_without_it() {
    let mut cluster = paused("");
    cluster.fill();
    cluster.pod("urgent", "3", json!({"priority": 9}));
    cluster.pod("small", "100m", json!({}));

    cluster.step(Command::Pop("small".into()));
    cluster.step(Command::ScheduleOne);
    assert_eq!(cluster.writes, ["bind small a"]);
}

#[test]
fn a_cycle_whose_operator_has_left_does_not_wait_for_an_answer() {
    let mut cluster = paused("");
    cluster.fill();
    cluster.pod("urgent", "3", json!({"priority": 9}));
    step_until(&mut cluster, "Filter");

    cluster.engine.set_pace(Pace::Free);
    cluster.engine.abandon_proposal("ann", cluster.now);
    cluster.step(Command::ScheduleOne);
    assert_eq!(cluster.writes, ["mark low-a", "delete low-a"]);
}

/// Returns each other node of the plan, with its evictions.
fn other_nodes(cluster: &Cluster) -> Vec<String> {
    let others = cluster.engine.proposal().unwrap().other_nodes.iter();
    let lines = others.flat_map(|other| {
        std::iter::once(other.node.to_string()).chain(other.evictions.iter().map(ToString::to_string))
    });
    lines.collect()
}

#[test]
fn another_candidate_can_be_picked_and_gets_the_pod() {
    for gates in ["", SYNCHRONOUS] {
        let mut cluster = paused(gates);
        cluster.fill();
        cluster.node("cordoned", true);
        cluster.pod("urgent", "3", json!({"priority": 9}));
        cluster.ask();
        assert_eq!(other_nodes(&cluster), ["b", "evict ns/low-b from b (NOTHING RECREATES IT)"]);

        let refusal = cluster.pick("urgent", "cordoned").unwrap_err().to_string();
        assert!(refusal.starts_with("node cordoned is not a candidate for preemption: "), "{refusal}");
        cluster.pick("urgent", "b").unwrap();
        assert_eq!(cluster.plan(), ["evict ns/low-b from b (NOTHING RECREATES IT)"]);
        assert_eq!(other_nodes(&cluster)[0], "a");

        assert_eq!(cluster.answer(true), Resolution::Accepted);
        cluster.delete_pod("low-b");
        cluster.step(Command::ScheduleOne);
        assert_eq!(cluster.writes, ["mark low-b", "delete low-b", "bind urgent b"]);
    }
}

#[test]
fn a_binding_lists_the_other_feasible_nodes_with_the_best_first() {
    let mut cluster = Cluster::new("");
    cluster.node("c", false);
    cluster.node("cordoned", true);
    cluster.pod("load", "2", json!({"nodeName": "b"}));
    cluster.pod("web", "1", json!({}));

    assert_eq!(cluster.ask(), ["bind ns/web to a"]);
    assert_eq!(other_nodes(&cluster), ["c", "b"]);
}

#[test]
fn an_aborted_cycle_queues_its_pod_again_without_a_hold() {
    for command in [Command::NextPhase, Command::ScheduleOne] {
        let mut cluster = paused("");
        cluster.fill();
        cluster.pod("urgent", "3", json!({"priority": 9}));
        assert!(!cluster.engine.abort_cycle(cluster.now));

        cluster.step(command);
        assert!(cluster.engine.abort_cycle(cluster.now));
        cluster.settle();
        assert_eq!(cluster.writes, [""; 0]);

        cluster.step(Command::Pop("urgent".into()));
        assert_eq!(cluster.ask().len(), 1);
    }
}

#[test]
fn a_run_to_a_stop_asks_before_it_evicts_and_ends_at_the_first_binding() {
    for pace in [Pace::ToOutcome, Pace::ToCondition] {
        let mut cluster = paused("");
        cluster.fill();
        cluster.pod("urgent", "3", json!({"priority": 9}));
        cluster.engine.set_pace(pace);
        assert_eq!(cluster.ask(), ["evict ns/low-a from a (NOTHING RECREATES IT)"]);
    }

    let mut cluster = paused("");
    cluster.pod("web", "1", json!({}));
    cluster.pod("api", "1", json!({}));
    cluster.engine.set_pace(Pace::ToOutcome);
    cluster.engine.step(Command::ScheduleOne, cluster.now);
    assert!(!cluster.engine.can_run());
}

#[test]
fn a_pause_while_an_extender_is_called_makes_the_eviction_ask() {
    let extender =
        Extender { preempt_verb: "preempt".into(), node_cache_capable: true, ..Extender::default() };
    let mut cluster = Cluster::with_extenders("", vec![extender]);
    cluster.engine.set_confirming(false);
    cluster.fill();
    cluster.pod("urgent", "3", json!({"priority": 9}));

    cluster.engine.step(Command::ScheduleOne, cluster.now);
    cluster.engine.set_pace(Pace::Paused);
    cluster.settle();

    assert_eq!(cluster.writes, [""; 0]);
    assert_eq!(cluster.plan(), ["evict ns/low-b from b (NOTHING RECREATES IT)"]);
}
