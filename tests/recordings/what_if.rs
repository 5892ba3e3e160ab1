//! Tests for replaying a recording with a different configuration, and for sessions that change their
//! configuration.

use schedscope_analysis::rerun::{Rerun, read_script};
use schedscope_api::Duration;
use schedscope_recording::comparison::{NodeResult, PodFinalState, RunDifference, compare};
use schedscope_recording::{CheckReport, check};
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::testkit::sandboxes::{apply, node, pod};
use schedscope_scheduler::config::{ConfigLoadOptions, FeatureGates, SchedulerConfig};
use schedscope_scheduler::plugins::registry::in_tree_registry;

use super::default_configuration;
use super::session::{Session, record_until_idle};
use crate::support::sweep::Sweep;

const PACKING: &str = "
apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
profiles:
- schedulerName: default-scheduler
  pluginConfig:
  - name: NodeResourcesFit
    args:
      scoringStrategy: {type: MostAllocated, resources: [{name: cpu, weight: 1}]}
  plugins:
    score:
      disabled: [{name: '*'}]
      enabled: [{name: NodeResourcesFit, weight: 1}]
";

fn configuration(text: &str) -> SchedulerConfig {
    let registry = in_tree_registry();
    let has_plugin = |name: &str| registry.contains(name);
    SchedulerConfig::load(
        text,
        ConfigLoadOptions { gates: &FeatureGates::default(), has_plugin: &has_plugin },
    )
    .unwrap()
}

fn compare_with_config(recording: &[u8], config: &SchedulerConfig) -> (RunDifference, Vec<u8>) {
    let registry = in_tree_registry();
    let script = read_script(&mut || Ok(recording), &registry).unwrap();
    let rerun = Rerun::new(&script, config, &registry).unwrap();
    let (other, _) = rerun.record(None, schedscope_recording::Compression::default()).unwrap();
    let (comparison, _) = compare(&mut || Ok(recording), &mut || Ok(&*other), &registry).unwrap();
    (comparison, other)
}

fn manifest() -> String {
    let pods: String = (0..3).map(|n| pod(&format!("web-{n}"), "1", "", "")).collect();
    node("big", "16") + &node("small", "4") + &pods + &pod("huge", "100", "", "")
}

#[test]
fn same_configuration_gives_the_same_result() {
    let a = record_until_idle(&manifest(), |sandbox| {
        sandbox.advance_to(sandbox.now() + Duration::from_secs(5), |_| true);
        apply(sandbox, &node("more", "200"));
    });
    let (comparison, other) = compare_with_config(&a, &default_configuration());
    assert_eq!((comparison.pods.len(), comparison.n_equal), (0, 4), "{comparison:?}");
    let mut report = CheckReport::default();
    check(&mut || Ok(&*other), &in_tree_registry(), &mut report).expect("the result is a valid recording");
    assert!(report.end.is_some());
}

#[test]
#[ignore = "slow"]
fn random_sessions_give_the_same_result_with_the_same_configuration() {
    let sweep = Sweep::one_in(6);
    for seed in sweep.select(0..6) {
        let mut session = Session::new(seed, schedscope_recording::Compression::None);
        session.run(1_500);
        let a = session.finish();
        let (comparison, _) = compare_with_config(&a, &default_configuration());
        let n = comparison.pods.len() + comparison.n_equal;
        assert_eq!(comparison.pods.len(), 0, "seed {seed}: {n} pods");
        assert_eq!(comparison.waits[0], comparison.waits[1], "seed {seed}");
    }
}

#[test]
fn different_configuration_moves_pods_and_reports_why() {
    let a = record_until_idle(&manifest(), |_| {});
    let (comparison, _) = compare_with_config(&a, &configuration(PACKING));
    assert!(!comparison.pods.is_empty());
    for moved in &comparison.pods {
        let node = |outcome: &Option<PodFinalState>| outcome.as_ref().unwrap().node.clone().unwrap();
        assert_eq!((&*node(&moved.ends[0]), &*node(&moved.ends[1])), ("big", "small"));
        let cycle = moved.decisions[1].as_ref().unwrap();
        let (Some(NodeResult::Feasible(own)), Some(NodeResult::Feasible(other))) =
            (&cycle.own_node, &cycle.other_node)
        else {
            panic!("{cycle:?}");
        };
        assert_eq!(own.plugins.len(), 1, "one plugin scores");
        assert!(own.total > other.total);
    }
    assert_eq!(comparison.nodes.len(), 2, "totals per node");
    assert_eq!((comparison.waits[0].n, comparison.waits[1].n), (3, 3));
    assert_eq!((comparison.waits[0].n_pending, comparison.waits[1].n_pending), (1, 1));
}

#[test]
fn recorded_evictions_are_not_carried_over() {
    let low: String = ["a", "b"]
        .into_iter()
        .map(|on| pod(&format!("low-{on}"), "2", "", &format!(", nodeName: {on}")))
        .collect();
    let cluster = node("a", "2") + &node("b", "2") + &low + &pod("high", "2", "", ", priority: 100");
    let a = record_until_idle(&cluster, |_| {});
    let without = "
apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
profiles:
- schedulerName: default-scheduler
  plugins: {postFilter: {disabled: [{name: DefaultPreemption}]}}
";
    let (comparison, _) = compare_with_config(&a, &configuration(without));
    let [moved] = &comparison.pods[..] else { panic!("{comparison:?}") };
    assert_eq!(moved.pod.to_string(), "default/high");
    assert!(moved.ends[0].as_ref().unwrap().node.is_some() && moved.ends[1].as_ref().unwrap().node.is_none());
    let pods: u64 = comparison.nodes.iter().map(|(_, [_, b])| b.pods).sum();
    assert_eq!(pods, comparison.nodes.len() as u64, "the evicted pods still exist");
}

#[test]
fn a_session_in_which_the_configuration_changes_replays() {
    let a = record_until_idle(&manifest(), |sandbox| {
        sandbox.step_cycle();
        sandbox.edit(&Edit::Weight { plugin: "NodeResourcesFit".into(), weight: 7 }).unwrap();
        sandbox.step_cycle();
        sandbox.edit(&Edit::Configure { source: "x".to_owned(), text: PACKING.to_owned() }).unwrap();
        sandbox.step_cycle();
    });
    let mut report = CheckReport::default();
    check(&mut || Ok(&*a), &in_tree_registry(), &mut report).unwrap();
    let text = String::from_utf8(a.clone()).unwrap();
    assert!(text.contains(r#""in":"setWeight","plugin":"NodeResourcesFit","weight":7"#), "{text}");
    assert!(text.contains(r#""in":"configure""#));
    let memory = super::MemoryWriter::default();
    let (registry, compression) = (in_tree_registry(), schedscope_recording::Compression::None);
    schedscope_recording::redact(&mut || Ok(&*a), &mut || Ok(memory.clone()), compression, &registry)
        .unwrap();
    let redacted = memory.bytes();
    let mut report = CheckReport::default();
    check(&mut || Ok(&*redacted), &in_tree_registry(), &mut report).unwrap();
}
