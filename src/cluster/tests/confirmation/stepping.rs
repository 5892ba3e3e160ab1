//! Tests of an armed engine that is stepped without confirmation.

use super::*;

/// More phases than any cycle of these tests has.
const MAX_PHASES: usize = 100;

fn paused(gates: &str) -> Cluster {
    let mut cluster = Cluster::new(gates);
    cluster.engine.set_confirming(false);
    cluster.engine.set_paused(true);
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
        if !scheduler.is_in_cycle() && !scheduler.has_stepped_binding_cycle() {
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
        cluster.engine.set_paused(false);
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

            stepped.writes.sort();
            assert_eq!(resolutions(&mut stepped), [], "workload {i}");
            assert_eq!(stepped.writes, running.writes, "workload {i}");
        }
    }
}
