//! Tests for scenarios: equivalence with manual edits, rewind and replay, strict parsing, and the bundled
//! scenarios.

use std::sync::Arc;

use schedscope_api::{Duration, Object};
use schedscope_debugger::PositionSpec;
use schedscope_debugger::search::SeekTo;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::edit::parse::ReadFileError;
use schedscope_sandbox::run::{run_until_idle, run_with_cycle_time};
use schedscope_sandbox::scenario::file::{ExternalSources, ScenarioFile, read};
use schedscope_sandbox::scenario::plan::StepAction;
use schedscope_sandbox::testkit::plugins::Calls;
use schedscope_sandbox::testkit::sandboxes::{build, sandbox};
use schedscope_scheduler::SchedulerOptions;
use schedscope_scheduler::config::FeatureGates;
use schedscope_session::{Advance, Backend, NavigateCommand, RunCommand, SandboxBackend};

use crate::helpers::step_cycles;

fn no_file(name: &str) -> Result<String, ReadFileError> {
    Err(format!("{name}: no such file").into())
}

fn no_recording(name: &str) -> Result<Vec<(Duration, Object)>, ReadFileError> {
    Err(format!("{name}: there is no such recording").into())
}

fn try_read(name: &str, text: &str) -> Result<ScenarioFile, String> {
    let sources =
        ExternalSources { file: &no_file, recording: &no_recording, object_limit: Default::default() };
    read(name, text, sources).map_err(|errors| errors.to_string())
}

fn started(file: &ScenarioFile) -> Sandbox {
    let manifests: Vec<&str> = file.manifests.iter().map(|source| source.text.as_str()).collect();
    let list = if file.has_sample {
        schedscope_sandbox::sample::feature_gates(&file.feature_gates, Default::default())
    } else {
        file.feature_gates.clone()
    };
    let gates = FeatureGates::parse(&list).unwrap();
    let options = SchedulerOptions { gates, ..SchedulerOptions::default() };
    build(&manifests.join("\n---\n"), None, &Calls::default(), options).with_scenario(Arc::clone(&file.plan))
}

fn run(file: &ScenarioFile) -> Sandbox {
    let mut cluster = started(file);
    run_with_cycle_time(&mut cluster, file.plan.attempt, &mut |_, _| true);
    cluster
}

const CLUSTER: &str = "
cluster:
  objects:
  - {apiVersion: v1, kind: Node, metadata: {name: a}, status: {allocatable: {cpu: '4', memory: 8Gi, pods: '10'}}}
  - {apiVersion: v1, kind: Node, metadata: {name: b}, status: {allocatable: {cpu: '4', memory: 8Gi, pods: '10'}}}
";

#[test]
fn scenario_injects_and_clears_faults() {
    let text = format!(
        "{CLUSTER}
steps:
- {{at: 1s, do: fault bind hang pod=web}}
- at: 2s
  apply: {{apiVersion: v1, kind: Pod, metadata: {{name: web}}, spec: {{containers: [{{name: c, image: i}}]}}}}
- {{at: 30s, do: fault clear}}
"
    );
    let mut cluster = started(&try_read("x.yaml", &text).unwrap());
    let mut bound_at = None;
    run_with_cycle_time(&mut cluster, Duration::ZERO, &mut |cluster, _| {
        bound_at = bound_at.or((cluster.scheduler().counts().bound > 0).then(|| cluster.elapsed().as_secs()));
        true
    });
    assert_eq!(bound_at, Some(30));

    let error = try_read("x.yaml", &text.replace("bind hang", "bind slow soon")).err().unwrap();
    assert!(error.contains("x.yaml:8") && error.contains("\"soon\" is not a duration"), "{error}");
}

#[test]
fn scenario_is_equivalent_to_the_same_manual_edits() {
    let text = format!(
        "{CLUSTER}
attempt: 0s
steps:
- {{at: 10s, do: cordon a}}
- at: 20s
  apply: {{apiVersion: v1, kind: Pod, metadata: {{name: web}}, spec: {{containers: [{{name: c, image: i}}]}}}}
- {{at: 30s, do: [uncordon a, drain b]}}
"
    );
    let file = try_read("x.yaml", &text).unwrap();
    let by_scenario = run(&file);
    let manifests: Vec<&str> = file.manifests.iter().map(|source| source.text.as_str()).collect();
    let mut manual = sandbox(&manifests.join("\n---\n"));
    let start = manual.start();
    let steps = file.plan.steps.clone();
    for step in &steps {
        let at = start + step.at;
        while manual.next_timeout().is_some_and(|next| next < at) {
            manual.advance_to_next_timeout();
        }
        manual.advance_time_to(at);
        let StepAction::Edit(edit) = &step.action else { unreachable!() };
        manual.edit(edit).unwrap();
        while manual.step_cycle() {}
    }
    run_until_idle(&mut manual);
    let placements = |cluster: &Sandbox| -> Vec<(String, String)> {
        let pods = cluster.api().objects().pods.values();
        pods.map(|pod| (pod.key().to_string(), pod.spec.node_name.to_string())).collect()
    };
    assert_eq!(placements(&by_scenario), placements(&manual));
    let nodes = |cluster: &Sandbox| {
        cluster.api().objects().nodes.values().map(|it| it.spec.clone()).collect::<Vec<_>>()
    };
    assert_eq!(nodes(&by_scenario), nodes(&manual));
}

#[test]
fn scenario_is_reproduced_after_a_rewind() {
    let text = format!(
        "{CLUSTER}
seed: 3
lasts: 10m
arrivals:
- name: web
  process: poisson
  rate: 6/m
  lifetime: mean 1m
  object: {{apiVersion: v1, kind: Pod, metadata: {{name: web}}, spec: {{containers: [{{name: c, image: i, resources: {{requests: {{cpu: '1'}}}}}}]}}}}
steps:
- {{at: 3m, do: drain a}}
- {{at: 5m, do: uncordon a}}
"
    );
    let file = try_read("x.yaml", &text).unwrap();
    let mut session = SandboxBackend::new(started(&file));
    let mut digests = Vec::new();
    for _ in 0..30 {
        session.command(RunCommand::Advance(Advance::By(Duration::from_secs(20))));
        step_cycles(&mut session, 8);
        digests.push((session.position().index, session.target().scheduler().digest()));
    }
    assert!(session.target().sandbox().unwrap().scenario().unwrap().arrival_counts().any(|(_, n)| n > 30));
    session.command(NavigateCommand::Seek(SeekTo::Position(0)));
    let expected = digests.last().copied().unwrap();
    session.command(NavigateCommand::ToEnd);
    assert_eq!((session.position().index, session.target().scheduler().digest()), expected);
    // An edit in the middle starts a branch, in which the scenario continues.
    session.command(NavigateCommand::Seek(SeekTo::At(PositionSpec::Elapsed(Duration::from_secs(60)))));
    let arrived = |session: &SandboxBackend| {
        session.target().sandbox().unwrap().scenario().unwrap().arrival_counts().map(|(_, n)| n).sum::<u64>()
    };
    let before = arrived(&session);
    session.command(Edit::Cordon("b".into()));
    session.command(RunCommand::Advance(Advance::By(Duration::from_secs(60))));
    assert_eq!(session.position().branch, 1);
    assert!(arrived(&session) > before);
}

#[test]
fn equal_seeds_give_equal_runs_and_other_seeds_do_not() {
    let text = |seed: u64| {
        format!(
            "{CLUSTER}
seed: {seed}
lasts: 5m
arrivals:
- process: bursts
  every: 1m
  size: 1-4
  within: 20s
  object: {{apiVersion: v1, kind: Pod, metadata: {{name: job}}, spec: {{containers: [{{name: c, image: i, resources: {{requests: {{cpu: 500m}}}}}}]}}}}
"
        )
    };
    let digest = |seed| run(&try_read("x.yaml", &text(seed)).unwrap()).scheduler().digest();
    assert_eq!(digest(1), digest(1));
    assert_ne!(digest(1), digest(2));
}

#[test]
fn failed_expectations_are_reported_with_actual_values() {
    let text = format!(
        "{CLUSTER}
steps:
- at: 1s
  apply: {{apiVersion: v1, kind: Pod, metadata: {{name: web}}, spec: {{containers: [{{name: c, image: i}}]}}}}
- at: 5s
  expect:
  - {{pod: web, placed: true}}
  - {{pod: web, pending: Insufficient cpu}}
  - {{pods: 'default/*', placed: '>=2'}}
  - {{pod: lost, gone: true}}
finally:
- {{nodes: 2}}
- {{preempted: '>0'}}
"
    );
    let file = try_read("x.yaml", &text).unwrap();
    let cluster = run(&file);
    let scenario = cluster.scenario().unwrap();
    assert!(!scenario.has_pending_work());
    let mismatches: Vec<String> = scenario
        .results()
        .iter()
        .filter_map(|result| result.mismatch.as_ref())
        .map(|mismatch| format!("{}: {}", mismatch.expected, mismatch.actual))
        .collect();
    assert_eq!(scenario.n_failed(), 4);
    assert!(
        mismatches[0].starts_with("pod default/web pending because of \"Insufficient cpu\": it is on "),
        "{mismatches:?}"
    );
    assert_eq!(mismatches[1], "at least 2 of pods default/* on a node: 1 are");
    assert_eq!(mismatches[2], "at least 1 evicted pods: 0");
    assert!(
        mismatches[3].starts_with("a pod default/lost at some time: there never was one"),
        "{mismatches:?}"
    );
}

#[test]
fn strict_parsing_reports_all_errors_with_line_and_field() {
    let text = "name: x
cluster: {generate: {nodes: 3, pods: 9, zone: 2}}
sead: 3
steps:
- {at: soon, do: cordon a}
- {at: 5m, do: explode a}
- {at: 5m}
- {at: 5m, mark: x, note: y}
- {at: 5m, expect: {pod: web}}
- {at: 5m, expect: {pods: '*', placed: many}}
arrivals:
- {process: poisson, rate: fast, count: 3, object: {apiVersion: v1, kind: Pod, metadata: {name: p}, spec: {containers: [{name: c}]}}}
- {process: tidal, count: 3, object: {kind: Pod}}
- {process: every, every: 1s, object: {apiVersion: v1, kind: Pod, metadata: {name: p}, spec: {containers: []}}}
";
    let message = try_read("bad.yaml", text).unwrap_err();
    let lines: Vec<&str> = message.lines().collect();
    for expected in [
        "bad.yaml:2: cluster.generate.zone: unknown field; valid fields are nodes, pods, zones, seed,",
        "bad.yaml:3: sead: unknown field",
        "bad.yaml:5: steps[0].at: a duration such as 90s, 5m or 1h30m is expected, not the text \"soon\"",
        "bad.yaml:6: steps[1].do: unknown change \"explode\"",
        "bad.yaml:7: steps[2]: the step has no action: specify do, apply, mark, note or expect",
        "bad.yaml:8: steps[3]: a step must have only one of do, apply, mark, note or expect",
        "bad.yaml:9: steps[4].expect: specify one of placed: true, node",
        "bad.yaml:10: steps[5].expect.placed: a number such as 3",
        "bad.yaml:12: arrivals[0].rate: a rate such as 30/m",
        "bad.yaml:13: arrivals[1].process: unknown process \"tidal\"",
        "bad.yaml:14: arrivals[2]: the arrivals never end: set until or count",
    ] {
        assert!(lines.iter().any(|line| line.starts_with(expected)), "{expected}\n{message}");
    }
    let message = try_read("bad.toml", "seed = 1\nseed = 2\n").unwrap_err();
    assert!(message.starts_with("bad.toml:2: "), "{message}");
    let message =
        try_read("bad.toml", "[cluster]\nsample = true\n[[steps]]\nat = \"1m\"\nnot = 3\n").unwrap_err();
    assert!(message.contains("bad.toml:5: steps[0].not: unknown field"), "{message}");
    assert!(try_read("bad.yaml", "seed: [").unwrap_err().starts_with("bad.yaml:1: "));
}

#[test]
fn toml_and_yaml_scenarios_are_equivalent() {
    let yaml =
        "name: x\ncluster: {sample: true}\nlasts: 1h\nsteps: [{at: 1m, do: cordon a-1}, {at: 2m, mark: m}]\n";
    let toml = "name = 'x'\nlasts = '1h'\n[cluster]\nsample = true\n[[steps]]\nat = '1m'\ndo = 'cordon a-1'\n[[steps]]\nat = '2m'\nmark = 'm'\n";
    let (yaml, toml) = (try_read("x.yaml", yaml).unwrap(), try_read("x.toml", toml).unwrap());
    let actions =
        |file: &ScenarioFile| file.plan.steps.iter().map(|it| (it.at, it.action.clone())).collect::<Vec<_>>();
    assert_eq!(actions(&yaml), actions(&toml));
    assert_eq!((yaml.manifests, yaml.plan.lasts), (toml.manifests, toml.plan.lasts));
}

#[test]
#[ignore = "slow"]
fn bundled_scenarios_meet_their_expectations() {
    for bundled in schedscope_bundled::scenarios::ALL {
        let file = try_read(&format!("{}.toml", bundled.name), bundled.text)
            .unwrap_or_else(|error| unreachable!("{}: {error}", bundled.name));
        assert_eq!(&*file.plan.about, bundled.description);
        let cluster = run(&file);
        let scenario = cluster.scenario().unwrap();
        let errors: Vec<_> = scenario.log().filter(|entry| entry.is_error).collect();
        assert!(errors.is_empty(), "{}: {errors:?}", bundled.name);
        assert_eq!(scenario.n_failed(), 0, "{}", bundled.name);
        assert!(!scenario.has_pending_work(), "{}", bundled.name);
    }
}
