//! Tests that a recording made with a custom plugin replays only in a binary that has the plugin.

use schedscope_api::digest::{Digest, Digestible};
use schedscope_api::manifest::{Source, load};
use schedscope_recording::recorder::{Recorder, RecorderOptions};
use schedscope_recording::{CheckReport, Masking, check};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::run::run_until_idle;
use schedscope_sandbox::store::SandboxApi;
use schedscope_sandbox::testkit::sandboxes::START;
use schedscope_scheduler::SchedulerOptions;
use schedscope_scheduler::config::{ConfigReadOptions, FeatureGates, SchedulerConfig};
use schedscope_scheduler::framework::runtime::{PluginDefinition, Registry, build_profiles};
use schedscope_scheduler::framework::{
    CycleState, FilterPlugin, Handle, NodeInfo, Plugin, PluginState, PluginStates, PodInfo, Status,
};
use schedscope_scheduler::plugins::registry::in_tree_registry;

use super::{MemoryWriter, checked, header_of};

const KEY: &str = "example.com/room";
const CONFIGURATION: &str = "
apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
profiles: [{plugins: {multiPoint: {enabled: [{name: Rooms}]}}}]
";
const CLUSTER: &str = "
apiVersion: v1
kind: Node
metadata: {name: a, annotations: {example.com/room: red}}
status: {allocatable: {cpu: '4', memory: 8Gi, pods: '10'}}
---
apiVersion: v1
kind: Node
metadata: {name: b, annotations: {example.com/room: blue}}
status: {allocatable: {cpu: '4', memory: 8Gi, pods: '10'}}
---
apiVersion: v1
kind: Pod
metadata: {name: web, annotations: {example.com/room: blue}}
spec: {containers: [{name: main, image: app}]}
";

/// A filter that accepts only nodes with the same `example.com/room` annotation as the pod.
#[derive(Debug)]
struct Rooms;

/// A state that cannot be saved.
#[derive(Clone, Debug)]
struct Guests;

impl Digestible for Guests {
    fn digest(&self, _: &mut Digest) {}
}

impl PluginState for Guests {}

impl Plugin for Rooms {
    fn name(&self) -> &'static str {
        "Rooms"
    }
    fn add_states(&self, states: &mut PluginStates) {
        states.add(Guests);
    }
    fn as_filter(&self) -> Option<&dyn FilterPlugin> {
        Some(self)
    }
}

impl FilterPlugin for Rooms {
    fn filter(&self, _: &Handle<'_>, _: &CycleState, pod: &PodInfo, node: &NodeInfo) -> Status {
        let room = node.node().and_then(|node| node.metadata.annotations.get(KEY));
        if pod.pod.metadata.annotations.get(KEY) == room {
            return Status::SUCCESS;
        }
        Status::unresolvable("node(s) were in another room")
    }
}

fn registry() -> Registry {
    let mut registry = in_tree_registry();
    registry.add(PluginDefinition::new("Rooms", |_, _| Ok(Rooms)).reads_annotation(KEY)).unwrap();
    registry
}

fn configuration(registry: &Registry) -> SchedulerConfig {
    let gates = FeatureGates::default();
    let catalog = registry.catalog(&gates);
    SchedulerConfig::read(
        CONFIGURATION,
        ConfigReadOptions { source: "test", gates: &gates, catalog: &catalog },
    )
    .unwrap()
}

fn recorded() -> Vec<u8> {
    let registry = registry();
    let config = configuration(&registry);
    let memory = MemoryWriter::default();
    let masking = Masking {
        preserved_annotations: registry.annotations().map(str::to_owned).collect(),
        ..Masking::default()
    };
    let options = RecorderOptions { masking, snapshot_interval_min: 1, ..RecorderOptions::default() };
    let (recorder, log) = Recorder::start(Box::new(memory.clone()), &header_of(&config), options).unwrap();
    let sources = [Source { name: "test".to_owned(), text: CLUSTER.to_owned() }];
    let (api, _) = SandboxApi::from_manifests(load(&sources).unwrap(), &sources, START).unwrap();
    let profiles = build_profiles(&config.profiles, &registry, &config.gates).unwrap();
    let profiles = profiles.into_values().collect();
    let mut sandbox =
        Sandbox::recorded(profiles, SchedulerOptions::default(), api, START, Some(log)).unwrap();
    // The plugin is still available after a restart with the same configuration.
    let reconfigure = Edit::Configure { source: "test".to_owned(), text: CONFIGURATION.to_owned() };
    sandbox.edit(&reconfigure).unwrap();
    let summary = run_until_idle(&mut sandbox);
    assert_eq!(summary.pods[0].node.as_deref(), Some("b"));
    // A snapshot is due several times.
    for n in 0..40 {
        sandbox.edit(&Edit::Label { node: "a".into(), label: format!("n={n}") }).unwrap();
    }
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("late.rec");
    let late = Recorder::create_from(
        &path,
        &header_of(&config),
        RecorderOptions::default(),
        sandbox.now(),
        sandbox.scheduler(),
    );
    assert_eq!(
        late.unwrap_err().to_string(),
        "the plugin Rooms has state that cannot be saved: implement PluginState::save and PluginState::restore; \
         record from the start of the session with --record"
    );
    assert!(!path.exists());
    sandbox.finish_recording("at rest");
    recorder.finish().unwrap();
    memory.bytes()
}

#[test]
fn binary_with_the_plugin_replays_the_recording() {
    let bytes = recorded();
    let mut report = CheckReport::default();
    check(&mut || Ok(&*bytes), &registry(), &mut report).unwrap();
    assert!(report.digests > 1 && report.snapshots == 0, "{report:?}");
}

#[test]
fn binary_without_the_plugin_returns_a_clear_error() {
    let (_, outcome) = checked(&recorded());
    assert_eq!(
        outcome.unwrap_err().to_string(),
        "cannot build a scheduler from the recording: it was recorded with the plugin Rooms, which this binary does not include: use the binary that recorded it"
    );
}
