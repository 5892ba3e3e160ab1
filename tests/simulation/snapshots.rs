//! Tests that a snapshot can be taken at any point of a simulation, and that a corrupt one causes no panic.

use std::ops::RangeInclusive;

use serde_json::{Value, json};

use schedscope_api::{Rng, Time};
use schedscope_sandbox::testkit::plugins::Calls;
use schedscope_scheduler::input::{Command, Input};
use schedscope_scheduler::state::StateSnapshot;

use super::cluster::{SimulatedCluster, scheduler};
use super::plan::{Plan, one_in, pick};
use super::restarts::assert_restarts_change_nothing;
use crate::support::sweep::Sweep;

/// Maximum number of inputs per seed. Later ones are mostly retries of the same pods.
const MAX_INPUTS: usize = 500;

/// Returns the plan of a seed and the inputs that its scheduler receives.
fn simulate(seed: u64) -> (Plan, Vec<(Time, Input)>) {
    let plan = Plan { restart_interval: None, ..Plan::new(seed, 80) };
    let mut cluster = SimulatedCluster::new(&plan);
    cluster.recorded = Some(Vec::new());
    cluster.run_steps().expect("a plan without a violation");
    let recorded = cluster.recorded.take().unwrap_or_default().into_iter().take(MAX_INPUTS);
    let inputs = recorded.map(|(now, input, _)| (now, input)).collect();
    (plan, inputs)
}

fn restart_after_every_input(seeds: impl Iterator<Item = u64>) {
    let (mut n_in_cycle, mut n_binding) = (0, 0);
    for seed in seeds {
        let (plan, mut inputs) = simulate(seed);
        if seed % 3 == 0 {
            // Cycles that advance by phase overlap with other inputs.
            let cycles =
                inputs.iter_mut().filter(|(_, input)| *input == Input::Command(Command::ScheduleOne));
            cycles.step_by(2).for_each(|(_, input)| *input = Input::Command(Command::NextPhase));
        }
        let count = |_, snapshot: StateSnapshot| {
            n_in_cycle += usize::from(!snapshot.inputs.is_empty());
            n_binding += usize::from(snapshot.state["cycle_states"] != json!([]));
        };
        assert_restarts_change_nothing(
            &format!("seed {seed}"),
            |calls| scheduler(&plan, calls),
            &inputs,
            count,
        );
    }
    assert!(n_in_cycle > 10 && n_binding > 100, "{n_in_cycle} in a cycle, {n_binding} with a binding cycle");
}

#[test]
#[ignore = "slow"]
fn a_restored_scheduler_has_the_same_digest_and_effects() {
    let sweep = Sweep::one_in(2);
    // The sample needs the even seeds, because only they take snapshots inside a cycle.
    restart_after_every_input(sweep.select((301..=306).rev()));
}

#[test]
#[ignore = "soak test: takes minutes"]
fn soak_restored_schedulers_have_the_same_digests_and_effects() {
    restart_after_every_input(1_000..=1_299);
}

#[test]
#[ignore = "slow"]
fn a_snapshot_has_the_current_configuration_and_weights() {
    let (plan, mut inputs) = simulate(301);
    let configuration = json!({
        "apiVersion": "kubescheduler.config.k8s.io/v1",
        "kind": "KubeSchedulerConfiguration",
        "podInitialBackoffSeconds": 7,
    });
    let weight = |weight| Command::SetWeight { plugin: "NodeResourcesFit".to_owned(), weight };
    let configure = Command::Configure { configuration: configuration.to_string() };
    inputs.truncate(150);
    for (index, command) in [(30, weight(3)), (60, configure.clone()), (70, weight(5)), (80, weight(9))] {
        inputs.insert(index, (inputs[index].0, Input::Command(command)));
    }
    let mut commands = Vec::new();
    assert_restarts_change_nothing(
        "reconfigured",
        |calls| scheduler(&plan, calls),
        &inputs,
        |_, it| commands = it.commands,
    );
    assert_eq!(commands, [configure, weight(9)]);
}

/// Changes one value anywhere in `value`.
fn mutate(value: &mut Value, rng: &mut Rng) {
    let goes_deeper = !one_in(rng, 8);
    match value {
        Value::Object(fields) if goes_deeper && !fields.is_empty() => {
            let index = rng.below(fields.len());
            mutate(fields.values_mut().nth(index).expect("a field"), rng);
        }
        Value::Array(items) if !items.is_empty() => {
            let index = rng.below(items.len());
            match (goes_deeper, rng.below(3)) {
                (true, _) => mutate(&mut items[index], rng),
                (false, 0) => drop(items.remove(index)),
                (false, 1) => items.push(items[index].clone()),
                (false, _) => items.reverse(),
            }
        }
        Value::Bool(flag) => *flag = !*flag,
        Value::Number(_) if goes_deeper => {
            let extremes = [0, 1, i64::from(i32::MAX), i64::MAX, i64::MIN, -1];
            *value = if one_in(rng, 3) { pick(rng, &extremes).into() } else { rng.below(40).into() };
        }
        Value::String(_) if goes_deeper => {
            *value = pick(rng, &["PreBind", "PostBind", "Begin", "Bind", "Pod", "VolumeBinding", "Wait", ""])
                .into();
        }
        _ => *value = [Value::Null, json!(0), json!(u64::MAX), json!([]), json!({})][rng.below(5)].clone(),
    }
}

/// Restores mutated snapshots, and runs those that are accepted.
fn fuzz(seeds: RangeInclusive<u64>, n_mutants: usize) {
    let (mut n_accepted, mut n_rejected) = (0, 0);
    for seed in seeds {
        let (plan, inputs) = simulate(seed);
        let (rng, initial) = (&mut Rng::new(seed), scheduler(&plan, &Calls::default()));
        let mut snapshots = Vec::new();
        let keep = |position, snapshot| snapshots.push((position, snapshot));
        assert_restarts_change_nothing("fuzz", |calls| scheduler(&plan, calls), &inputs, keep);
        for _ in 0..n_mutants {
            let (position, mut snapshot) = snapshots[rng.below(snapshots.len())].clone();
            for _ in 0..=rng.below(3) {
                mutate(&mut snapshot.state, rng);
            }
            if one_in(rng, 10) && !snapshot.objects.is_empty() {
                snapshot.objects.swap_remove(rng.below(snapshot.objects.len()));
            }
            let Ok(mut restored) = initial.restore(&snapshot) else {
                n_rejected += 1;
                continue;
            };
            n_accepted += 1;
            for (now, input) in inputs.iter().skip(position).take(25) {
                restored.handle(*now, input.clone());
                while restored.poll_effect().is_some() {}
            }
            drop((restored.view(), restored.digest(), restored.poll_timeout(), restored.save()));
        }
    }
    assert!(
        n_accepted > n_mutants / 10 && n_rejected > n_mutants / 10,
        "{n_accepted} accepted, {n_rejected} rejected"
    );
}

#[test]
#[ignore = "slow"]
fn a_corrupt_snapshot_causes_no_panic() {
    fuzz(401..=402, 500);
}

#[test]
#[ignore = "soak test: takes minutes"]
fn soak_corrupt_snapshots_cause_no_panic() {
    fuzz(2_000..=2_049, 2_000);
}

#[test]
fn the_error_for_a_corrupt_snapshot_names_the_field() {
    let initial = scheduler(&Plan::new(1, 0), &Calls::default());
    let mut snapshot = initial.save().unwrap();
    snapshot.state["queue"]["in_flight"]["sequence"] = json!(-1);
    assert_eq!(
        initial.restore(&snapshot).unwrap_err().to_string(),
        "queue.in_flight.sequence: expected a count"
    );
}
