//! Tests that equal inputs produce equal outputs.

use schedscope_api::Duration;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::run::run_until_idle;
use schedscope_sandbox::sample;
use schedscope_sandbox::simulator::Simulator;
use schedscope_sandbox::testkit::plugins::Calls;
use schedscope_sandbox::testkit::sandboxes::{build, drain, sandbox};
use schedscope_scheduler::SchedulerOptions;

fn sample_sandbox(options: SchedulerOptions) -> Simulator {
    build(&sample::source().text, None, &Calls::default(), options)
}

/// Runs a short sequence of phases, cycles, time advances and edits, and returns the digest after each step.
fn digests_of_a_story(mut simulator: Simulator) -> Vec<u64> {
    let mut digests = Vec::new();
    let mut note = |simulator: &Simulator| digests.push(simulator.scheduler().digest());
    note(&simulator);
    for _ in 0..5 {
        simulator.step_phase();
        note(&simulator);
    }
    for _ in 0..6 {
        simulator.step_cycle();
        note(&simulator);
    }
    simulator.edit(&Edit::Cordon("b-2".into())).unwrap();
    note(&simulator);
    let to = simulator.now() + Duration::from_secs(4);
    simulator.advance_to(to, |simulator| {
        drain(simulator);
        true
    });
    note(&simulator);
    simulator.edit(&Edit::Uncordon("b-2".into())).unwrap();
    drain(&mut simulator);
    note(&simulator);
    digests
}

#[test]
fn equal_inputs_give_equal_digests() {
    let story = || digests_of_a_story(sample_sandbox(SchedulerOptions::default()));
    let first = story();
    assert_eq!(first, story());
    let mut distinct = first.clone();
    distinct.dedup();
    assert_eq!(distinct.len(), first.len(), "every step shows in the digest");
}

#[test]
fn clone_continues_like_the_original() {
    let mut original = sample_sandbox(SchedulerOptions::default());
    for _ in 0..7 {
        original.step_phase();
    }
    let mut copy = original.clone();
    drain(&mut original);
    assert_ne!(original.scheduler().digest(), copy.scheduler().digest());
    drain(&mut copy);
    assert_eq!(original.scheduler().digest(), copy.scheduler().digest());
}

#[test]
fn tracing_does_not_change_state() {
    let traced = SchedulerOptions { is_tracing: true, ..SchedulerOptions::default() };
    let blind = SchedulerOptions { is_tracing: false, ..SchedulerOptions::default() };
    let digest = |options| {
        let mut simulator = sample_sandbox(options);
        run_until_idle(&mut simulator);
        simulator.scheduler().digest()
    };
    assert_eq!(digest(traced), digest(blind));
}

#[test]
fn stepping_by_phase_gives_the_same_placements_as_whole_cycles() {
    let placed = |step: fn(&mut Simulator) -> bool| {
        let mut simulator = sample_sandbox(SchedulerOptions::default());
        while step(&mut simulator) {}
        let pods = simulator.api().objects().pods.clone();
        pods.into_iter().map(|(key, pod)| (key, pod.spec.node_name.clone())).collect::<Vec<_>>()
    };
    assert_eq!(placed(Simulator::step_phase), placed(Simulator::step_cycle));
}

#[test]
fn the_seed_decides_ties_and_nothing_else() {
    let manifest =
        "apiVersion: v1\nkind: Pod\nmetadata: {name: web}\nspec: {containers: [{name: c, image: i}]}\n";
    let nodes: String =
        (0..8).map(|i| schedscope_sandbox::testkit::sandboxes::node(&format!("n{i}"), "4")).collect();
    let host = |seed| {
        let options = SchedulerOptions { seed, ..SchedulerOptions::default() };
        let mut simulator = build(&(nodes.clone() + manifest), None, &Calls::default(), options);
        simulator.step_cycle();
        schedscope_sandbox::testkit::sandboxes::node_of(&simulator, "web")
    };
    assert_eq!(host(7), host(7));
    let hosts: std::collections::BTreeSet<String> = (0..40).map(host).collect();
    assert!(hosts.len() > 4, "eight equal nodes, forty seeds: {hosts:?}");
    let mut alone = sandbox(&(schedscope_sandbox::testkit::sandboxes::node("only", "4") + manifest));
    alone.step_cycle();
    assert_eq!(schedscope_sandbox::testkit::sandboxes::node_of(&alone, "web"), "only");
}
