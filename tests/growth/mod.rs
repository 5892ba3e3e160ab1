//! Work grows in proportion to the input. It is counted in instructions, under Valgrind, so a busy machine changes nothing.

mod cluster;

use cluster::Shape;

use crate::support::benchmark::{is_smoke_test, measured_program};
use crate::support::process::Command;
use crate::support::wait::DEADLINE;

/// Ten times the input may take this many times the work.
const MAX_GROWTH: u64 = 12;

fn instructions(shape: Shape, command: &str) -> u64 {
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("cluster.json"), shape.to_json()).unwrap();

    let process = Command::new("valgrind")
        .args(["--tool=cachegrind", "--cache-sim=no", "--cachegrind-out-file=counts"])
        .arg(measured_program())
        .args(command.split(' ').chain(["-f", "cluster.json"]))
        .current_dir(directory.path())
        .spawn()
        .expect("valgrind is not installed");

    // The codes 0 and 1 are answers.
    let status = process.wait_within(5 * DEADLINE).expect("timed out");
    assert!(
        matches!(status.code(), Some(0 | 1)),
        "{command}: {status}\n{}{}",
        process.stdout(),
        process.stderr()
    );

    let counts = std::fs::read_to_string(directory.path().join("counts")).unwrap();
    counts.lines().find_map(|line| line.strip_prefix("summary: ")).unwrap().trim().parse().unwrap()
}

/// `shape` receives the factor of the input, which is 1 or 10.
#[track_caller]
fn assert_proportionate(command: &str, shape: impl Fn(usize) -> Shape) {
    if is_smoke_test() {
        instructions(shape(1), command);
        return;
    }

    let [small, large] = [1, 10].map(|factor| instructions(shape(factor), command));
    assert!(
        large <= MAX_GROWTH * small,
        "{command}: {large} instructions for ten times the input, against {small}"
    );
}

#[test]
#[ignore = "benchmark: needs a dist build and Valgrind"]
fn benchmark_loading_is_proportionate_to_the_deployments_of_a_namespace() {
    assert_proportionate("pending", |factor| Shape {
        deployments: 60 * factor,
        old_replica_sets: 10,
        ..Shape::SMALL
    });
}

#[test]
#[ignore = "benchmark: needs a dist build and Valgrind"]
fn benchmark_an_outage_is_proportionate_to_the_budgets_of_a_namespace() {
    assert_proportionate("whatif down n0", |factor| Shape {
        deployments: 20 * factor,
        replicas: 3,
        has_budgets: true,
        ..Shape::SMALL
    });
}

#[test]
#[ignore = "benchmark: needs a dist build and Valgrind"]
fn benchmark_a_drain_is_proportionate_to_the_budgets_of_a_namespace() {
    assert_proportionate("whatif drain n0", |factor| Shape {
        deployments: 20 * factor,
        replicas: 3,
        has_budgets: true,
        ..Shape::SMALL
    });
}

#[test]
#[ignore = "benchmark: needs a dist build and Valgrind"]
fn benchmark_a_rollout_is_proportionate_to_its_replicas() {
    assert_proportionate("whatif rollout restart deploy/w0", |factor| Shape {
        replicas: 16 * factor,
        ..Shape::SMALL
    });
}

#[test]
#[ignore = "benchmark: needs a dist build and Valgrind"]
fn benchmark_a_rollout_with_min_ready_seconds_is_proportionate_to_its_replicas() {
    assert_proportionate("whatif rollout restart deploy/w0", |factor| Shape {
        nodes: 60,
        replicas: 60 * factor,
        min_ready_seconds: 10,
        ..Shape::SMALL
    });
}

#[test]
#[ignore = "benchmark: needs a dist build and Valgrind"]
fn benchmark_a_rollout_of_a_stateful_set_is_proportionate_to_its_replicas() {
    assert_proportionate("whatif rollout restart sts/s0", |factor| Shape {
        nodes: 60,
        stateful_sets: 1,
        replicas: 60 * factor,
        ..Shape::SMALL
    });
}

#[test]
#[ignore = "benchmark: needs a dist build and Valgrind"]
fn benchmark_the_causes_are_proportionate_to_the_pending_workloads() {
    assert_proportionate("pending", |factor| Shape {
        deployments: 30 * factor,
        stuck: 30 * factor,
        ..Shape::SMALL
    });
}
