//! Property tests for the simulated controllers: convergence, surge limits, determinism and rewinding.

use proptest::prelude::*;
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};

use schedscope_api::workloads::WorkloadKind;
use schedscope_api::{Duration, NamespacedName};
use schedscope_debugger::history::{History, HistoryLimits};
use schedscope_debugger::{Operation, Target};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::manager::ControllerKind;
use schedscope_sandbox::edit::{DrainMode, Edit, WorkloadSelector};

use crate::fixture::{deployment, edit, is_ready, nodes, pods, run_for, with_controllers};

/// A change to the cluster, or a time advance.
#[derive(Clone, Debug)]
enum Step {
    Scale(u32),
    Image(u8),
    Restart,
    DeletePod(u8),
    Drain(u8),
    Uncordon(u8),
    Down(u8),
    Up(u8),
    Time(u32),
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let step = prop_oneof![
        (0_u32..9).prop_map(Step::Scale),
        (0_u8..3).prop_map(Step::Image),
        Just(Step::Restart),
        any::<u8>().prop_map(Step::DeletePod),
        (1_u8..4).prop_map(Step::Drain),
        (1_u8..4).prop_map(Step::Uncordon),
        (1_u8..4).prop_map(Step::Down),
        (1_u8..4).prop_map(Step::Up),
        (1_u32..200).prop_map(Step::Time),
        (1_u32..20).prop_map(Step::Time),
    ];
    proptest::collection::vec(step, 1..14)
}

const BUDGET: &str = "{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: web}, spec: {maxUnavailable: 1, \
                      selector: {matchLabels: {app: nginx}}}}\n---\n";

fn key() -> NamespacedName {
    NamespacedName::new("default", "nginx-deployment")
}

fn sandbox_of(history: &History<Target>) -> &Sandbox {
    history.machine().sandbox().unwrap()
}

/// Returns the edit for `step` in the current state, or `None` if there is none.
fn edit_for(sandbox: &Sandbox, step: &Step, replicas: u32) -> Option<Edit> {
    let node = |n: &u8| schedscope_api::Str::from(format!("n-{n}"));
    Some(match step {
        Step::Scale(to) => Edit::Scale {
            workload: WorkloadSelector::Simulated(WorkloadKind::Deployment, key()),
            replicas: *to as usize,
        },
        Step::Image(version) => Edit::Apply {
            source: "test".to_owned(),
            text: deployment(replicas, &format!("nginx:{version}"), ""),
        },
        Step::Restart => Edit::RestartWorkload(WorkloadSelector::Simulated(WorkloadKind::Deployment, key())),
        Step::DeletePod(n) => {
            let pods = pods(sandbox, "nginx");
            Edit::DeletePod(pods.get(usize::from(*n) % pods.len().max(1))?.key())
        }
        Step::Drain(n) => Edit::Drain { nodes: (&*node(n)).into(), mode: DrainMode::Default },
        Step::Uncordon(n) => Edit::Uncordon(node(n)),
        Step::Down(n) => Edit::NodeDown((*node(n)).into()),
        Step::Up(n) => Edit::NodeUp(node(n)),
        Step::Time(_) => return None,
    })
}

/// Applies the steps to the history, calling `check` around each timer. Returns the final desired number of
/// replicas.
fn play(history: &mut History<Target>, steps: &[Step], mut check: impl FnMut(&Sandbox, u32)) -> u32 {
    let mut replicas = 4;
    let run_cycles = |history: &mut History<Target>| {
        for _ in 0..200 {
            if !sandbox_of(history).can_step() {
                break;
            }
            history.apply(Operation::StepCycle);
        }
    };
    run_cycles(history);
    for step in steps {
        if let Step::Scale(to) = step {
            replicas = *to;
        }
        if let Some(edit) = edit_for(sandbox_of(history), step, replicas) {
            history.apply(Operation::Edit(edit));
            run_cycles(history);
        }
        let seconds = if let Step::Time(seconds) = step { *seconds } else { 1 };
        let end = sandbox_of(history).now() + Duration::from_secs(u64::from(seconds));
        while sandbox_of(history).next_timeout().is_some_and(|at| at <= end) {
            history.apply(Operation::NextTimeout);
            check(sandbox_of(history), replicas);
            run_cycles(history);
            check(sandbox_of(history), replicas);
        }
        history.apply(Operation::TimeTo(end));
        run_cycles(history);
    }
    replicas
}

fn new_history(seed: u64) -> History<Target> {
    let manifest = nodes(3) + BUDGET + &deployment(4, "nginx:0", "");
    History::new(with_controllers(&manifest, "all", seed).into(), HistoryLimits::default())
}

/// Formats all observable state of the cluster.
fn state(sandbox: &Sandbox) -> String {
    let objects: Vec<String> = sandbox.api().objects().iter().map(|object| format!("{object:?}")).collect();
    let controller_events = sandbox.controllers().unwrap().n_events();
    let rows = Vec::from_iter(sandbox.workloads().listed().map(|it| sandbox.workloads().status(it.workload)));
    format!(
        "{:?} {} {controller_events} {:?}\n{}",
        sandbox.now(),
        sandbox.scheduler().digest(),
        (sandbox.controllers_view(), rows),
        objects.join("\n")
    )
}

fn run(cases: u32, test: impl Fn(Vec<Step>) -> Result<(), TestCaseError>) {
    let config = Config { cases, failure_persistence: None, ..Config::default() };
    let rng = TestRng::deterministic_rng(RngAlgorithm::ChaCha);
    TestRunner::new_with_rng(config, rng).run(&steps(), test).unwrap();
}

#[test]
#[ignore = "slow"]
fn a_deployment_never_surges_beyond_its_limit_and_ends_at_its_size() {
    run(24, |steps| {
        let mut history = new_history(1);
        let mut largest = 4;
        let replicas = play(&mut history, &steps, |sandbox, replicas| {
            largest = largest.max(replicas);
            let active = pods(sandbox, "nginx").iter().filter(|pod| !pod.is_terminating()).count();
            let limit = largest + largest.div_ceil(4);
            assert!(active <= limit as usize, "{active} pods, at most {limit} are allowed");
        });
        // Restore all nodes and let the cluster settle.
        let restore = [1, 2, 3].map(Step::Up).into_iter().chain([1, 2, 3].map(Step::Uncordon));
        let rest: Vec<Step> = restore.chain([Step::Scale(replicas), Step::Time(900)]).collect();
        play(&mut history, &rest, |_, _| {});
        let remaining = pods(sandbox_of(&history), "nginx");
        prop_assert_eq!(remaining.len(), replicas as usize);
        prop_assert!(remaining.iter().all(|pod| is_ready(pod)));
        Ok(())
    });
}

#[test]
fn equal_seeds_give_equal_clusters_and_different_seeds_do_not() {
    let steps =
        [Step::Scale(7), Step::Time(60), Step::Image(1), Step::Time(30), Step::Drain(2), Step::Time(100)];
    let end = |seed| {
        let mut history = new_history(seed);
        play(&mut history, &steps, |_, _| {});
        state(sandbox_of(&history))
    };
    assert_eq!(end(1), end(1));
    assert_ne!(end(1), end(2));
}

#[test]
fn rewinding_and_replaying_gives_the_same_cluster() {
    run(8, |steps| {
        let mut history = new_history(3);
        play(&mut history, &steps, |_, _| {});
        let end = history.position();
        let last = state(sandbox_of(&history));
        for at in [end / 3, end / 2, 0] {
            prop_assert!(history.seek(at));
            let earlier = state(sandbox_of(&history));
            prop_assert!(history.seek(end));
            prop_assert_eq!(&state(sandbox_of(&history)), &last);
            prop_assert!(history.seek(at));
            prop_assert_eq!(state(sandbox_of(&history)), earlier);
            prop_assert!(history.seek(end));
        }
        Ok(())
    });
}

#[test]
fn disabled_controller_does_nothing() {
    let manifest = nodes(1) + &deployment(3, "nginx:1", "");
    let mut sandbox = with_controllers(&manifest, "-kubelets", 1);
    run_for(&mut sandbox, Duration::from_secs(60));
    assert!(pods(&sandbox, "nginx").iter().all(|pod| pod.is_assigned() && pod.status.phase == "Pending"));
    let switch = |controller, is_enabled| Edit::SwitchController { controller, is_enabled };
    assert_eq!(edit(&mut sandbox, &switch(ControllerKind::Kubelets, true)).unwrap(), "kubelets is on");
    run_for(&mut sandbox, Duration::from_secs(60));
    assert!(pods(&sandbox, "nginx").iter().all(|pod| is_ready(pod)));
    edit(&mut sandbox, &switch(ControllerKind::Workloads, false)).unwrap();
    let deleted = pods(&sandbox, "nginx")[0].key();
    sandbox.edit(&Edit::DeletePod(deleted)).unwrap();
    run_for(&mut sandbox, Duration::from_secs(60));
    assert_eq!(pods(&sandbox, "nginx").len(), 2);
    edit(&mut sandbox, &switch(ControllerKind::Workloads, true)).unwrap();
    run_for(&mut sandbox, Duration::from_secs(60));
    assert_eq!(pods(&sandbox, "nginx").len(), 3);
}
