//! Deterministic simulation tests: seeded random clusters in simulated time, with fault injection.
//!
//! A seed selects a release and generates a plan ([`plan`]). Nodes, pods, volumes, devices and pod groups are
//! created, changed and deleted. Calls fail, are slow and complete in any order. Watches lag, disconnect and
//! resync. The scheduler is restarted from snapshots ([`restarts`]). The plan is run against the scheduler through
//! [`Scheduler::handle`](schedscope_scheduler::Scheduler::handle) ([`cluster`]), and the invariants are checked
//! at every step ([`checks`]). After the faults end, a new scheduler on the same cluster must find nothing to do.
//! A failing plan is minimized ([`shrink`]) and printed as a script for `schedscope-conformance run` ([`script`]).
//!
//! For a long run, `SIMULATION=1:700 cargo test --release --test integration simulation::soak -- --ignored
//! --nocapture` runs seeds 1 to 700. The default range simulates 10,000 hours. Use `SIMULATION=17:17` for a
//! single seed.

#![allow(clippy::print_stdout, reason = "a long run prints its progress and results")]

mod calls;
mod checks;
pub mod cluster;
mod model;
mod objects;
pub mod plan;
mod pod_groups;
mod repeated_uids;
pub mod restarts;
mod script;
mod shrink;
mod snapshots;
mod watch;

use cluster::{SimulatedCluster, Stats};
use plan::Plan;

use schedscope_conformance::{CaseSources, run};

use crate::support::sweep::Sweep;
use crate::support::timing::time;

/// Number of steps in a plan.
const N_STEPS: usize = 240;

/// Runs the plans for `seeds`. Shrinks and prints the first one that fails.
fn play(seeds: impl IntoIterator<Item = u64>) -> Stats {
    let mut stats = Stats::default();
    let mut failed = Vec::new();
    for seed in seeds {
        let plan = Plan::new(seed, N_STEPS);
        let mut cluster = SimulatedCluster::new(&plan);
        let result = cluster.play();
        stats.add(&cluster.stats);
        if seed % 10 == 0 {
            // Report progress during long runs.
            println!("up to seed {seed}: {:.0} hours, {stats:?}", stats.simulated.as_secs_f64() / 3600.0);
        }
        if let Err(violation) = result {
            println!("seed {seed} on {}: {violation:?}", plan.release);
            failed.push((plan, violation));
        }
    }
    assert!(failed.len() < 2, "{} seeds failed; one alone is shrunk", failed.len());
    if let Some((plan, violation)) = failed.first() {
        let small = shrink::shrink(plan, violation);
        panic!("{} seeds failed; {violation:?}\n\n{}", failed.len(), script::print(&small));
    }
    stats
}

#[test]
#[ignore = "slow"]
fn short_simulation_upholds_the_invariants() {
    let stats = play(1..=4);
    assert!(stats.simulated.as_secs() > 50 * 3600, "{stats:?}");
    assert!(
        stats.binds > 80 && stats.evictions > 5 && stats.failed_calls > 10 && stats.restarts > 10,
        "{stats:?}"
    );
}

#[test]
#[ignore = "soak test: takes minutes in a release build"]
fn soak_many_seeds() {
    let range = std::env::var_os("SIMULATION").and_then(|range| range.into_string().ok());
    let (first, last) = range.as_deref().unwrap_or("1:700").split_once(':').expect("SIMULATION=FIRST:LAST");
    let [first, last] = [first, last].map(|seed| seed.parse::<u64>().expect("SIMULATION=FIRST:LAST"));
    assert!(first <= last, "SIMULATION selects no seed");
    let mut stats = Stats::default();
    let took = time(|| stats = play(first..=last));
    // Print the totals so that they can be documented.
    println!(
        "seeds {first} to {last}: {:.0} hours simulated in {:.0} s, {stats:?}",
        stats.simulated.as_secs_f64() / 3600.0,
        took.as_secs_f64()
    );
}

/// The script runner accepts the script printed for a plan.
#[test]
fn plan_is_printed_as_a_runnable_script() {
    let sweep = Sweep::one_in(6);
    for seed in sweep.select(201..=206) {
        let plan = Plan::new(seed, 60);
        let files = script::files(&plan);
        let read_file = |name: &str| files.get(name).cloned().ok_or_else(|| "there is no such file".into());
        let sources = CaseSources { release: plan.release, ..crate::conformance::runs::sources(&files) };
        let mut n_bound = 0;
        let mut count = |line: &str| n_bound += usize::from(line.contains("bind default/"));
        run::run(&sources, &files["script.txt"], &read_file, &mut count).unwrap();
        assert!(n_bound > 0, "seed {seed}");
    }
}

/// Feeding the same inputs to a second scheduler gives the same digest at every step.
#[test]
#[ignore = "slow"]
fn replay_gives_the_same_digests() {
    for seed in 101..=106 {
        let plan = Plan::new(seed, 60);
        let mut cluster = SimulatedCluster::new(&plan);
        cluster.recorded = Some(Vec::new());
        cluster.play().expect("a plan without a violation");
        let mut other = cluster::scheduler(&plan, &schedscope_sandbox::testkit::plugins::Calls::default());
        for (number, (now, input, digest)) in
            cluster.recorded.take().unwrap_or_default().into_iter().enumerate()
        {
            other.handle(now, input.clone());
            while other.poll_effect().is_some() {}
            assert_eq!(other.digest(), digest, "seed {seed}, input {number}: {input:?}");
        }
    }
}
