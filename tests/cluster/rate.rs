//! Compares binding throughput with kube-scheduler on the same machine in the same run.
//!
//! Each scheduler gets its own control plane with the same nodes and pods, created before the scheduler
//! starts. The result is pods per second between the first and the last binding. The benchmark measures a
//! dist build (see `tests/measure`); the test only requires that every pod is bound.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Instant;

use futures::{StreamExt as _, TryStreamExt as _, stream};
use kube::api::{Api, ApiResource, DynamicObject, GroupVersionKind, PostParams, WatchEvent, WatchParams};
use serde_json::{Value, json};

use super::harness::{ControlPlane, Options, controlplane};
use crate::support::dist_build;
use crate::support::wait::DEADLINE;

/// The size of a cluster.
#[derive(Clone, Copy)]
struct Size {
    nodes: usize,
    pods: usize,
}

/// The cluster size for the benchmark.
const WHOLE: Size = Size { nodes: 500, pods: 2_000 };
/// The cluster size for the functional test.
const SMALL: Size = Size { nodes: 50, pods: 200 };

fn api(cluster: &ControlPlane, kind: &str, plural: &str) -> Api<DynamicObject> {
    let resource = ApiResource::from_gvk_with_plural(&GroupVersionKind::gvk("", "v1", kind), plural);
    match kind {
        "Pod" => Api::namespaced_with(cluster.client(), "default", &resource),
        _ => Api::all_with(cluster.client(), &resource),
    }
}

fn create_all(cluster: &ControlPlane, kind: &str, plural: &str, objects: impl Iterator<Item = Value>) {
    let api = api(cluster, kind, plural);
    cluster.runtime().block_on(async {
        stream::iter(objects)
            .map(|object| {
                let api = api.clone();
                async move {
                    let object: DynamicObject = serde_json::from_value(object).unwrap();
                    api.create(&PostParams::default(), &object).await.unwrap();
                }
            })
            .buffer_unordered(16)
            .for_each(|()| async {})
            .await;
    });
}

fn fill(cluster: &ControlPlane, size: Size) {
    let room = json!({"cpu": "8", "memory": "32Gi", "pods": "110"});
    let nodes = (0..size.nodes).map(|i| {
        let name = format!("n{i}");
        json!({
            "apiVersion": "v1", "kind": "Node",
            "metadata": {"name": name, "labels": {
                "kubernetes.io/hostname": name, "topology.kubernetes.io/zone": format!("z{}", i % 3),
            }},
            // A Node's status can be set on creation.
            "status": {"allocatable": room, "capacity": room, "conditions": [{"type": "Ready", "status": "True"}]},
        })
    });
    create_all(cluster, "Node", "nodes", nodes);
    let pods = (0..size.pods).map(|i| {
        json!({
            "apiVersion": "v1", "kind": "Pod",
            "metadata": {"name": format!("p{i}"), "namespace": "default", "labels": {"app": format!("a{}", i % 20)}},
            "spec": {"containers": [{"name": "c", "image": "x", "resources": {
                "requests": {"cpu": format!("{}m", 50 + i % 7 * 10), "memory": "64Mi"},
            }}]},
        })
    });
    create_all(cluster, "Pod", "pods", pods);
}

/// A scheduler process that is killed on drop, even if the test panics.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Returns the pods bound per second between the first and the last binding.
fn measure(size: Size, start: impl FnOnce(&ControlPlane, &Path) -> Child) -> f64 {
    let cluster = ControlPlane::start(Options::default());
    fill(&cluster, size);
    let config = tempfile::NamedTempFile::new().unwrap();
    let text = json!({
        "apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration",
        "clientConnection": {"kubeconfig": cluster.kubeconfig(), "qps": 5_000, "burst": 5_000},
        "leaderElection": {"leaderElect": false},
    });
    std::fs::write(config.path(), text.to_string()).unwrap();
    let _scheduler = Running(start(&cluster, config.path()));
    let pods = api(&cluster, "Pod", "pods");
    cluster.runtime().block_on(async {
        let watched = WatchParams::default().fields("spec.nodeName!=");
        let (mut bound, mut first) = (BTreeSet::new(), None);
        let all_bound = async {
            // The API server closes a watch that falls behind. A new watch lists all bound pods again.
            loop {
                let mut events = pods.watch(&watched, "0").await.unwrap().boxed();
                while let Ok(Some(event)) = events.try_next().await {
                    let (WatchEvent::Added(pod) | WatchEvent::Modified(pod)) = event else { continue };
                    bound.insert(pod.metadata.name.unwrap());
                    // Real time: the rate is what the benchmark compares.
                    let first = first.get_or_insert_with(Instant::now);
                    if bound.len() == size.pods {
                        return (size.pods - 1) as f64 / first.elapsed().as_secs_f64();
                    }
                }
            }
        };
        let rate = tokio::time::timeout(DEADLINE, all_bound).await;
        rate.unwrap_or_else(|_| panic!("{} of {} pods are bound", bound.len(), size.pods))
    })
}

fn measure_schedscope(program: &Path, size: Size) -> f64 {
    measure(size, |cluster, config| {
        Command::new(program)
            .args(["live", "-o", "json", "--log", "error", "--operate", "--kubeconfig"])
            .arg(cluster.kubeconfig())
            .arg("--config")
            .arg(config)
            .stdout(Stdio::null())
            .spawn()
            .unwrap()
    })
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn a_backlog_of_200_pods_is_bound_to_50_nodes() {
    // Fails unless every pod is bound.
    measure_schedscope(Path::new(env!("CARGO_BIN_EXE_schedscope")), SMALL);
}

#[test]
#[ignore = "benchmark: needs a dist build and a real control plane"]
fn benchmark_binding_rate_against_kube_scheduler() {
    let ours = measure_schedscope(&dist_build(), WHOLE);
    let theirs = measure(WHOLE, |_, config| {
        Command::new(controlplane())
            .args(["kube-scheduler", "--bind-address=127.0.0.1", "--secure-port=0", "--config"])
            .arg(config)
            .stderr(Stdio::null())
            .spawn()
            .unwrap()
    });
    let ratio = ours / theirs;
    eprintln!("{ours:.0} pods/s, kube-scheduler {theirs:.0} pods/s: {ratio:.2}");
    assert!(ratio > 0.5, "{ratio:.2}");
    assert!(ours < 100_000.0, "the bindings arrived in one batch, so no rate was measured");
}
