//! Helpers that build sandboxes from short manifests.
#![expect(clippy::unwrap_used, clippy::expect_used, reason = "a test fails by panicking")]

use schedscope_api::manifest::{Source, load};
use schedscope_api::objects::Pod;
use schedscope_api::{NamespacedName, Time};
use schedscope_scheduler::SchedulerOptions;
use schedscope_scheduler::config::{ConfigLoadOptions, FeatureGates, SchedulerConfig};
use schedscope_scheduler::framework::Framework;
use schedscope_scheduler::plugins::registry::in_tree_registry;

use super::plugins::{Calls, register};
use crate::edit::Edit;
use crate::sandbox::Sandbox;
use crate::store::SandboxApi;

/// The start of simulated time in tests.
pub const START: Time = Time::from_secs(1_767_225_600);

/// A configuration with the default plugins followed by the test plugins.
pub const WITH_TEST_PLUGINS: &str = "
apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
profiles:
- schedulerName: default-scheduler
  plugins:
    multiPoint:
      enabled:
      - name: TestReserveA
      - name: TestReserveB
      - name: TestPermitA
      - name: TestPermitB
      - name: TestPreBind
      - name: TestPostBind
";

/// Builds the profiles of `config`, or the default profile if `None`, with the test plugins registered.
pub fn frameworks(config: Option<&str>, calls: &Calls, gates: &FeatureGates) -> Vec<Framework> {
    let mut registry = in_tree_registry();
    register(&mut registry, calls).unwrap();
    let options = ConfigLoadOptions { gates, has_plugin: &|name| registry.contains(name) };
    let config = match config {
        Some(text) => SchedulerConfig::load(text, options).expect("a configuration"),
        None => SchedulerConfig::with_defaults(options),
    };
    config.profiles.iter().map(|profile| Framework::new(profile, &registry, gates).unwrap()).collect()
}

/// Builds a profile with the default plugins followed by the test plugins.
pub fn frameworks_with_test_plugins(calls: &Calls, gates: &FeatureGates) -> Vec<Framework> {
    frameworks(Some(WITH_TEST_PLUGINS), calls, gates)
}

/// Returns a sandbox API that contains the objects of `manifest`.
pub fn api_of(manifest: &str) -> SandboxApi {
    let sources = [Source { name: "test".to_owned(), text: manifest.to_owned() }];
    let loaded = load(&sources).expect("a manifest");
    SandboxApi::from_manifests(loaded, &sources, START).expect("valid objects").0
}

/// Returns a sandbox for `manifest` with the default profile.
pub fn sandbox(manifest: &str) -> Sandbox {
    build(manifest, None, &Calls::default(), SchedulerOptions::default())
}

/// Returns a sandbox for `manifest` with the test plugins enabled, and their call log.
pub fn sandbox_with_test_plugins(manifest: &str) -> (Sandbox, Calls) {
    let calls = Calls::default();
    let sandbox = build(manifest, Some(WITH_TEST_PLUGINS), &calls, SchedulerOptions::default());
    (sandbox, calls)
}

/// Returns a sandbox for `manifest` with the given configuration and options.
pub fn build(manifest: &str, config: Option<&str>, calls: &Calls, options: SchedulerOptions) -> Sandbox {
    let api = api_of(manifest);
    let profiles = frameworks(config, calls, &options.gates);
    Sandbox::new(profiles, options, api, START).expect("a scheduler")
}

/// Applies a manifest to the sandbox.
pub fn apply(sandbox: &mut Sandbox, manifest: &str) {
    let edit = Edit::Apply { source: "test".to_owned(), text: manifest.to_owned() };
    sandbox.edit(&edit).expect("an edit");
}

/// Returns the manifest of a node with the given CPU and ample memory and pod capacity.
pub fn node(name: &str, cpu: &str) -> String {
    format!(
        "apiVersion: v1\nkind: Node\nmetadata: {{name: {name}, labels: {{kubernetes.io/hostname: {name}}}}}\n\
         status: {{allocatable: {{cpu: '{cpu}', memory: 64Gi, pods: '110'}}}}\n---\n"
    )
}

/// Returns the manifest of a pod with the given CPU request. `metadata` and `spec` hold additional fields,
/// each preceded by a comma.
pub fn pod(name: &str, cpu: &str, metadata: &str, spec: &str) -> String {
    format!(
        "apiVersion: v1\nkind: Pod\nmetadata: {{name: {name}{metadata}}}\nspec: {{containers: [{{name: c, image: i, \
         resources: {{requests: {{cpu: '{cpu}'}}}}}}]{spec}}}\n---\n"
    )
}

/// Formats test plugin annotations for the `metadata` argument of `pod`.
pub fn annotations(pairs: &[(&str, &str)]) -> String {
    let pairs: Vec<String> =
        pairs.iter().map(|(key, value)| format!("'test.schedscope.dev/{key}': '{value}'")).collect();
    format!(", annotations: {{{}}}", pairs.join(", "))
}

/// Returns a pod in `default` from the sandbox API.
pub fn pod_of(sandbox: &Sandbox, name: &str) -> Option<Pod> {
    sandbox.api().objects().pods.get(&NamespacedName::new("default", name)).map(|pod| (**pod).clone())
}

/// Returns the pod's node name, or an empty string if it is unassigned.
pub fn node_of(sandbox: &Sandbox, name: &str) -> String {
    pod_of(sandbox, name).map(|pod| pod.spec.node_name.to_string()).unwrap_or_default()
}

/// Runs cycles until no pod can be popped.
pub fn drain(sandbox: &mut Sandbox) {
    for _ in 0..200 {
        if !sandbox.step_cycle() {
            return;
        }
    }
    panic!("pods are still schedulable after 200 cycles");
}

/// Returns the Events so far, each as `reason object: note`.
pub fn events(sandbox: &Sandbox) -> Vec<String> {
    let events = sandbox.scheduler().view().events;
    events.iter().map(|event| format!("{} {}: {}", event.reason, event.regarding, event.note)).collect()
}
