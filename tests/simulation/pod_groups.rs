//! Tests of the final check on gangs that are retried without end.

use schedscope_api::Duration;

use super::cluster::{SimulatedCluster, objects_of};
use super::objects::{Feature, NodePlan, PodPlan, cluster_objects};
use super::plan::{GROUPS, Op, Plan, StepAction, release_for};
use super::play;

fn node(cpu: usize) -> NodePlan {
    NodePlan { name: "n0".to_owned(), cpu, zone: 0, is_cordoned: false, taint: None, has_room: false }
}

/// Returns a plan with one node of 3 CPUs and a gang with `minCount: 2`, whose members are created in the given order.
/// Each has a name and a CPU request in millicores.
fn gang(members: &[(&str, usize)]) -> Plan {
    let objects = cluster_objects(true).into_iter();
    let objects = objects.map(|(kind, name, yaml)| StepAction::Object { kind, name, yaml });
    let pods = members.iter().map(|&(name, cpu)| {
        StepAction::Pod(PodPlan {
            name: name.to_owned(),
            cpu,
            priority: 0,
            grace: 0,
            features: vec![Feature::Group(0)],
            tolerates: false,
            is_labelled: false,
            go: 0,
        })
    });
    let actions = objects.chain([StepAction::Node(node(3))]).chain(pods);
    Plan {
        seed: 0,
        release: release_for(GROUPS, 0),
        gates: GROUPS,
        has_extender: false,
        has_latency: false,
        restart_interval: None,
        ops: actions.map(|action| Op { after: Duration::from_secs(1), action }).collect(),
    }
}

#[test]
#[ignore = "slow"]
fn final_check_finds_a_gang_that_is_retried_although_it_fits() {
    let plan = gang(&[("a", 2_000), ("b", 2_000)]);
    let mut cluster = SimulatedCluster::new(&plan);
    cluster.run_steps().unwrap();
    // The node grows and the event is dropped, which has the same result as a defect in the scheduler's cache.
    for object in objects_of(&node(4).yaml()) {
        cluster.api.apply(object, cluster.now).unwrap();
    }
    cluster.api.take_events();
    let violation = cluster.end().unwrap_err();
    assert_eq!(violation.check, "stuck", "{violation:?}");
    assert!(cluster.retried_groups().contains_key("g0"), "{violation:?}");
}

/// kube-scheduler behaves the same in the regression case `group-order-decides-1.36.3`.
#[test]
#[ignore = "slow"]
fn final_check_accepts_a_gang_that_fits_only_in_another_order() {
    let [a, b, x, y] = [("a", 1_000), ("b", 1_000), ("x", 2_500), ("z", 2_500)];
    for (members, n_binds) in [([x, y, a, b], 0), ([a, b, x, y], 2)] {
        let plan = gang(&members);
        let mut cluster = SimulatedCluster::new(&plan);
        assert_eq!(cluster.play(), Ok(()), "{members:?}");
        assert_eq!(cluster.stats.binds, n_binds, "{members:?}");
        assert!(cluster.retried_groups().contains_key("g0"), "{members:?}");
    }
}

#[test]
#[ignore = "soak test: takes minutes in a debug build"]
fn soak_seeds_that_end_with_a_stuck_pod_group() {
    play([1182, 1882, 3738, 4244, 6458, 8148, 8266, 9193]);
}
