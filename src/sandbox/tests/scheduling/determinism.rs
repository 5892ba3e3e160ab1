//! Tests that equal inputs produce equal outputs.

use schedscope_api::Duration;
use schedscope_recording::recorder::InputLog;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::run::run_until_idle;
use schedscope_sandbox::sample;
use schedscope_sandbox::testkit::plugins::Calls;
use schedscope_sandbox::testkit::sandboxes::{
    START, api_of, build, drain, frameworks, node, node_of, pod, sandbox,
};
use schedscope_scheduler::SchedulerOptions;
use schedscope_scheduler::config::FeatureGates;

fn sample_sandbox(options: SchedulerOptions) -> Sandbox {
    build(&sample::source().text, None, &Calls::default(), options)
}

/// Runs a short sequence of phases, cycles, time advances and edits, and returns the digest after each step.
fn digests_of_a_session(mut sandbox: Sandbox) -> Vec<u64> {
    let mut digests = Vec::new();
    let mut record = |sandbox: &Sandbox| digests.push(sandbox.scheduler().digest());
    record(&sandbox);
    for _ in 0..5 {
        sandbox.step_phase();
        record(&sandbox);
    }
    for _ in 0..6 {
        sandbox.step_cycle();
        record(&sandbox);
    }
    sandbox.edit(&Edit::Cordon("b-2".into())).unwrap();
    record(&sandbox);
    let to = sandbox.now() + Duration::from_secs(4);
    sandbox.advance_to(to, |sandbox| {
        drain(sandbox);
        true
    });
    record(&sandbox);
    sandbox.edit(&Edit::Uncordon("b-2".into())).unwrap();
    drain(&mut sandbox);
    record(&sandbox);
    digests
}

#[test]
fn equal_inputs_give_equal_digests() {
    let digests = || digests_of_a_session(sample_sandbox(SchedulerOptions::default()));
    let first = digests();
    assert_eq!(first, digests());
    let mut distinct = first.clone();
    distinct.dedup();
    assert_eq!(distinct.len(), first.len(), "every step changes the digest");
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
    let untraced = SchedulerOptions { is_tracing: false, ..SchedulerOptions::default() };
    let digest = |options| {
        let mut sandbox = sample_sandbox(options);
        run_until_idle(&mut sandbox);
        sandbox.scheduler().digest()
    };
    assert_eq!(digest(traced), digest(untraced));
}

#[test]
fn stepping_by_phase_gives_the_same_placements_as_whole_cycles() {
    let placements = |step: fn(&mut Sandbox) -> bool| {
        let mut sandbox = sample_sandbox(SchedulerOptions::default());
        while step(&mut sandbox) {}
        let pods = sandbox.api().objects().pods.iter();
        pods.map(|(key, pod)| (key.clone(), pod.spec.node_name.clone())).collect::<Vec<_>>()
    };
    assert_eq!(placements(Sandbox::step_phase), placements(Sandbox::step_cycle));
}

#[test]
fn the_seed_decides_ties_and_nothing_else() {
    let manifest =
        "apiVersion: v1\nkind: Pod\nmetadata: {name: web}\nspec: {containers: [{name: c, image: i}]}\n";
    let nodes: String = (0..8).map(|i| node(&format!("n{i}"), "4")).collect();
    let host = |seed| {
        let options = SchedulerOptions { seed, ..SchedulerOptions::default() };
        let mut sandbox = build(&(nodes.clone() + manifest), None, &Calls::default(), options);
        sandbox.step_cycle();
        node_of(&sandbox, "web")
    };
    assert_eq!(host(7), host(7));
    let hosts: std::collections::BTreeSet<String> = (0..40).map(host).collect();
    assert!(hosts.len() > 4, "eight equal nodes, forty seeds: {hosts:?}");
    let mut single_node = sandbox(&(node("only", "4") + manifest));
    single_node.step_cycle();
    assert_eq!(node_of(&single_node, "web"), "only");
}

#[test]
fn pods_that_are_loaded_at_once_give_the_state_of_one_event_each() {
    // The pods fill several pages of names. Some are pending, and some are on a node that does not exist.
    let pods = (0..700).map(|n| {
        let node = ["a", "b", "", "gone", "c", "a", "b"][n * n / 3 % 7];
        pod(&format!("p{n}"), &format!("{}m", n / 4 % 3), "", &format!(", nodeName: '{node}'"))
    });
    let manifests: String =
        ["a", "b", "c", "d"].map(|name| node(name, "4")).into_iter().chain(pods).collect();
    let api = api_of(&manifests);
    let [at_once, one_by_one] = [None, Some(InputLog::default())].map(|log| {
        let profiles = frameworks(None, &Calls::default(), &FeatureGates::default());
        let sandbox =
            Sandbox::recorded(profiles, SchedulerOptions::default(), api.clone(), START, log).unwrap();
        let (scheduler, view) = (sandbox.scheduler(), sandbox.scheduler().view());
        assert!(view.pod_names.iter().map(|name| name.key()).eq(api.objects().pods.keys().cloned()));
        let requested: Vec<_> =
            scheduler.snapshot().list().iter().map(|node| node.requested().clone()).collect();
        (scheduler.save().unwrap(), scheduler.digest(), scheduler.internals().watch_events, requested)
    });
    assert_eq!(at_once, one_by_one);
}
