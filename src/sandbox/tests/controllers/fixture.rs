//! Sandboxes with simulated controllers. The tests of the debugger use them too.
#![allow(dead_code, reason = "each test binary uses a part of the fixture")]

use std::sync::Arc;

use schedscope_api::manifest::{Source, load};
use schedscope_api::objects::Pod;
use schedscope_api::workloads::WorkloadKind;
use schedscope_api::{Duration, NamespacedName};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::controllers::manager::{ControllerSettings, WorkloadRow};
use schedscope_sandbox::controllers::{ClusterInput, Controllers};
use schedscope_sandbox::edit::{Edit, WorkloadSelector};
use schedscope_sandbox::store::SandboxApi;
use schedscope_sandbox::testkit::plugins::Calls;
pub use schedscope_sandbox::testkit::sandboxes::START;
use schedscope_sandbox::testkit::sandboxes::{drain, frameworks};
use schedscope_scheduler::SchedulerOptions;

pub const SECOND: Duration = Duration::from_secs(1);

/// Returns a sandbox for `manifest` with all simulated controllers enabled.
pub fn with_all_controllers(manifest: &str) -> Sandbox {
    with_controllers(manifest, "all", 1)
}

/// Like `with_all_controllers`, but runs the sandbox for `seconds` first.
pub fn started(manifest: &str, seconds: u32) -> Sandbox {
    let mut sandbox = with_all_controllers(manifest);
    run_for(&mut sandbox, seconds * SECOND);
    sandbox
}

pub fn key(name: &str) -> NamespacedName {
    NamespacedName::new("default", name)
}

pub fn scale_edit(kind: WorkloadKind, name: &str, replicas: usize) -> Edit {
    Edit::Scale { workload: WorkloadSelector::Simulated(kind, key(name)), replicas }
}

pub fn with_controllers(manifest: &str, enabled: &str, seed: u64) -> Sandbox {
    let sources = [Source { name: "test.yaml".to_owned(), text: manifest.to_owned() }];
    let mut loaded = load(&sources).unwrap_or_else(|errors| panic!("{errors}"));
    assert_eq!(loaded.controller_object_errors.total, 0, "{}", loaded.controller_object_errors);
    let input = ClusterInput::new(&loaded.objects, std::mem::take(&mut loaded.controller_objects), false);
    let (api, _) = SandboxApi::from_manifests(loaded, &sources, START).expect("objects that are admitted");
    let settings = ControllerSettings::default().with_enabled(enabled).unwrap();
    let controllers = Controllers::new(seed).with_input(input).with_manager(settings);
    let options = SchedulerOptions { seed, ..SchedulerOptions::default() };
    let mut sandbox = Sandbox::new(frameworks(None, &Calls::default(), &options.gates), options, api, START)
        .unwrap()
        .with_controllers(controllers);
    drain(&mut sandbox);
    sandbox
}

/// Advances time by `time`, running all pending cycles before each timer.
pub fn run_for(sandbox: &mut Sandbox, time: Duration) {
    run_checked(sandbox, time, |_| {});
}

/// Advances time like `run_for`, calling `check` after each timer and each batch of cycles.
pub fn run_checked(sandbox: &mut Sandbox, time: Duration, mut check: impl FnMut(&Sandbox)) {
    let end = sandbox.now() + time;
    drain(sandbox);
    check(sandbox);
    while sandbox.next_timeout().is_some_and(|at| at <= end) {
        sandbox.advance_to_next_timeout();
        check(sandbox);
        drain(sandbox);
        check(sandbox);
    }
    sandbox.advance_time_to(end);
    drain(sandbox);
    check(sandbox);
}

pub fn pods(sandbox: &Sandbox, prefix: &str) -> Vec<Arc<Pod>> {
    let all = sandbox.api().objects().pods.values();
    all.filter(|pod| pod.metadata.name.starts_with(prefix)).cloned().collect()
}

pub fn names(sandbox: &Sandbox, prefix: &str) -> Vec<String> {
    pods(sandbox, prefix).iter().map(|pod| pod.metadata.name.to_string()).collect()
}

pub fn pod(sandbox: &Sandbox, name: &str) -> Option<Arc<Pod>> {
    sandbox.api().objects().pods.get(&NamespacedName::new("default", name)).cloned()
}

pub fn is_ready(pod: &Pod) -> bool {
    pod.condition("Ready").is_some_and(|condition| condition.status == "True")
}

pub fn row(sandbox: &Sandbox, name: &str) -> WorkloadRow {
    rows(sandbox).into_iter().find(|row| *row.key.name == *name).unwrap()
}

pub fn rows(sandbox: &Sandbox) -> Vec<WorkloadRow> {
    let workloads = sandbox.workloads();
    workloads.listed().filter_map(|it| workloads.status(it.workload)).collect()
}

/// Applies an edit, runs all pending cycles and returns the edit's message.
pub fn edit(sandbox: &mut Sandbox, edit: &Edit) -> Result<String, String> {
    let result = sandbox.edit(edit);
    drain(sandbox);
    result.map(|outcome| outcome.to_string()).map_err(|error| error.to_string())
}

pub fn apply(sandbox: &mut Sandbox, text: &str) -> Result<String, String> {
    edit(sandbox, &Edit::Apply { source: "test".to_owned(), text: text.to_owned() })
}

/// Returns the controllers' events, each as `reason object`.
pub fn controller_events(sandbox: &Sandbox) -> Vec<String> {
    let log = sandbox.controllers().unwrap();
    log.events().iter().map(|event| format!("{} {}", event.reason, event.object.name)).collect()
}

/// Returns nodes `n-1` to `n-COUNT`, with 4 CPUs each.
pub fn nodes(count: usize) -> String {
    (1..=count)
        .map(|n| {
            format!(
                "{{apiVersion: v1, kind: Node, metadata: {{name: n-{n}, labels: {{kubernetes.io/hostname: n-{n}}}}}, \
                 status: {{allocatable: {{cpu: '4', memory: 8Gi, pods: '20'}}, conditions: [{{type: Ready, status: 'True'}}]}}}}\n---\n"
            )
        })
        .collect()
}

/// Returns a Deployment modeled on the example in the Deployment documentation.
pub fn deployment(replicas: u32, image: &str, strategy: &str) -> String {
    format!(
        "
apiVersion: apps/v1
kind: Deployment
metadata:
  name: nginx-deployment
  labels:
    app: nginx
spec:
  replicas: {replicas}
  {strategy}
  selector:
    matchLabels:
      app: nginx
  template:
    metadata:
      labels:
        app: nginx
    spec:
      containers:
      - name: nginx
        image: {image}
        ports:
        - containerPort: 80
        resources: {{requests: {{cpu: 100m}}}}
---
"
    )
}
