//! Benchmarks `pending`, `explain` and `fix` for each cause of a pending pod, on 5,000 nodes with 20,000 pods.
//!
//! If `SCHEDSCOPE_WORKLOAD` names a directory with `cluster.json` and `pending.json`, times each analysis on that
//! cluster instead. See `production.rs`.

mod production;

use criterion::{BenchmarkId, Criterion, criterion_group};
use serde_json::{Value, json};

use schedscope_analysis::Analysis as _;
use schedscope_analysis::Past;
use schedscope_analysis::cluster::ClusterState;
use schedscope_analysis::explain::explain;
use schedscope_analysis::fix::FixQuery;
use schedscope_analysis::pending::PendingQuery;
use schedscope_analysis::placement::PlacementReport;
use schedscope_api::manifest::{Source, load};
use schedscope_api::{NamespacedName, Time};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::job::JobHandle;
use schedscope_sandbox::store::SandboxApi;
use schedscope_scheduler::SchedulerOptions;
use schedscope_scheduler::config::{ConfigLoadOptions, FeatureGates, SchedulerConfig};
use schedscope_scheduler::framework::runtime::build_profiles;
use schedscope_scheduler::plugins::registry::in_tree_registry;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

const START: Time = Time::from_secs(1_767_225_600);
const N_NODES: usize = 5_000;
const N_PODS_PER_NODE: usize = 4;

fn node(i: usize) -> Value {
    let name = format!("node-{i}");
    let pool = if i.is_multiple_of(10) { "gpu" } else { "general" };
    let taints = if pool == "gpu" {
        json!([{"key": "dedicated", "value": "gpu", "effect": "NoSchedule"}])
    } else {
        json!([])
    };
    json!({
        "apiVersion": "v1", "kind": "Node",
        "metadata": {"name": name, "labels": {
            "kubernetes.io/hostname": name, "pool": pool,
            "topology.kubernetes.io/zone": format!("zone-{}", i % 3),
        }},
        "spec": {"taints": taints, "unschedulable": i % 50 == 7},
        "status": {"allocatable": {"cpu": "32", "memory": "128Gi", "pods": "110"}},
    })
}

fn pod(name: &str, cpu: &str, labels: &Value, spec: &Value) -> Value {
    let mut manifest = json!({
        "apiVersion": "v1", "kind": "Pod",
        "metadata": {"name": name, "namespace": "default", "labels": labels},
        "spec": {"containers": [{"name": "c", "image": "i", "resources": {"requests": {"cpu": cpu, "memory": "1Gi"}}}]},
    });
    for (key, value) in spec.as_object().unwrap() {
        manifest["spec"][key] = value.clone();
    }
    manifest
}

fn cluster() -> Sandbox {
    load_cluster(&manifest(Vec::new()))
}

/// Returns the nodes and their pods, followed by `more`.
fn manifest(more: Vec<Value>) -> Source {
    let mut items: Vec<Value> = (0..N_NODES).map(node).collect();
    for i in 0..N_NODES {
        for n in 0..N_PODS_PER_NODE {
            let spec = json!({"nodeName": format!("node-{i}"), "priority": n});
            items.push(pod(&format!("running-{i}-{n}"), "7", &json!({"app": "web"}), &spec));
        }
    }
    items.extend(more);

    let text = json!({"apiVersion": "v1", "kind": "List", "items": items}).to_string();
    Source { name: "cluster.json".to_owned(), text }
}

fn load_cluster(manifest: &Source) -> Sandbox {
    let sources = std::slice::from_ref(manifest);
    let (api, _) = SandboxApi::from_manifests(load(sources).unwrap(), sources, START).unwrap();
    sandbox(api)
}

fn sandbox(api: SandboxApi) -> Sandbox {
    let (registry, gates) = (in_tree_registry(), FeatureGates::default());
    let options = ConfigLoadOptions { gates: &gates, has_plugin: &|name| registry.contains(name) };
    let config = SchedulerConfig::with_defaults(options);
    let profiles = build_profiles(&config.profiles, &registry, &config.gates).unwrap();
    let options = SchedulerOptions::default().configured(&config);
    Sandbox::new(profiles.into_values().collect(), options, api, START).unwrap()
}

/// Returns one pending pod for each common cause.
fn causes() -> Vec<(&'static str, Value)> {
    let none = json!({});
    let anti = json!({"affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [
        {"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": {"app": "web"}}}]}}});
    let spread = json!({"nodeSelector": {"topology.kubernetes.io/zone": "zone-1"}, "topologySpreadConstraints": [
        {"maxSkew": 1, "topologyKey": "topology.kubernetes.io/zone", "whenUnsatisfiable": "DoNotSchedule",
         "nodeAffinityPolicy": "Ignore", "labelSelector": {"matchLabels": {"app": "web"}}, "minDomains": 9}]});
    vec![
        ("cpu", pod("cpu", "6", &none, &none)),
        ("taint", pod("taint", "1", &none, &json!({"nodeSelector": {"pool": "gpu"}}))),
        ("selector", pod("selector", "1", &none, &json!({"nodeSelector": {"disk": "nvme"}}))),
        ("anti-affinity", pod("anti-affinity", "1", &none, &anti)),
        ("spread", pod("spread", "1", &json!({"app": "web"}), &spread)),
        ("gate", pod("gate", "1", &none, &json!({"schedulingGates": [{"name": "wait"}]}))),
    ]
}

fn analysis(criterion: &mut Criterion) {
    let cluster = cluster();
    let mut sandboxes: Vec<(&str, Sandbox)> = Vec::new();
    for (name, pod) in causes() {
        let mut copy = cluster.clone();
        copy.edit(&Edit::Apply { source: name.to_owned(), text: pod.to_string() }).unwrap();
        sandboxes.push((name, copy));
    }
    let mut group = criterion.benchmark_group("explain_5000_nodes");
    group.sample_size(10);
    for (name, sandbox) in &sandboxes {
        let key = NamespacedName::new("default", *name);
        group.bench_function(BenchmarkId::from_parameter(name), |bencher| {
            bencher.iter(|| explain(ClusterState::of(sandbox), &key, None).unwrap());
        });
    }
    group.finish();
    let mut group = criterion.benchmark_group("fix_5000_nodes");
    group.sample_size(10);
    for (name, sandbox) in &sandboxes {
        let query = FixQuery::new(NamespacedName::new("default", *name));
        group.bench_function(BenchmarkId::from_parameter(name), |bencher| {
            bencher.iter(|| {
                let report = query.clone().run(sandbox, &JobHandle::default()).unwrap();
                assert!(!report.fixes.is_empty());
                report
            });
        });
    }
    group.finish();
}

/// Lists 100 identical pods for each cause, and 100 that fit.
fn pending(criterion: &mut Criterion) {
    const N_REPLICAS: usize = 100;
    let mut templates = causes();
    templates.push(("fits", pod("fits", "1", &json!({}), &json!({}))));
    let replicas = templates.iter().flat_map(|(name, template)| {
        (0..N_REPLICAS).map(move |i| {
            let mut pod = template.clone();
            pod["metadata"]["name"] = json!(format!("{name}-{i}"));
            pod["metadata"]["ownerReferences"] =
                json!([{"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": name, "uid": name, "controller": true}]);
            pod
        })
    });
    let text = json!({"apiVersion": "v1", "kind": "List", "items": replicas.collect::<Vec<_>>()}).to_string();
    let mut sandbox = cluster();
    sandbox.edit(&Edit::Apply { source: "pending".to_owned(), text }).unwrap();
    let mut group = criterion.benchmark_group("pending_5000_nodes");
    group.sample_size(10);
    group.bench_function("700_pods", |bencher| {
        bencher.iter(|| {
            let report = PendingQuery::default().run(&sandbox, &JobHandle::default()).unwrap();
            assert_eq!(report.groups.len(), templates.len());
            report
        });
    });
    group.finish();
}

/// Explains 50 replicas whose preference for a zone outweighs their spreading, next to loading their cluster.
fn placement(criterion: &mut Criterion) {
    let labels = json!({"app": "api"});
    let zone = "topology.kubernetes.io/zone";
    let rules = json!({
        "topologySpreadConstraints": [
            {"maxSkew": 1, "topologyKey": zone, "whenUnsatisfiable": "ScheduleAnyway", "labelSelector": {"matchLabels": labels}}],
        "affinity": {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [
            {"weight": 1, "preference": {"matchExpressions": [{"key": zone, "operator": "In", "values": ["zone-1"]}]}}]}},
    });
    let replica = |i: usize| {
        let mut replica = pod(&format!("api-{i}"), "1", &labels, &rules);
        replica["spec"]["nodeName"] = json!(format!("node-{}", 30 * i + 1));
        replica
    };
    let manifest = manifest((0..50).map(replica).collect());
    let cluster = load_cluster(&manifest);
    let pod = &cluster.api().objects().pods[&NamespacedName::new("default", "api-0")];

    let mut group = criterion.benchmark_group("placement_5000_nodes");
    group.sample_size(10);
    group.bench_function("load", |bencher| bencher.iter_with_large_drop(|| load_cluster(&manifest)));
    group.bench_function("explain_50_replicas", |bencher| {
        bencher.iter(|| {
            let report = PlacementReport::of(
                ClusterState::of(&cluster),
                pod,
                &Past::of(ClusterState::of(&cluster)),
                &JobHandle::default(),
            );
            assert_eq!(report.unwrap().unwrap().cause, Some("conflict"));
        });
    });
    group.finish();
}

criterion_group!(benches, analysis, pending, placement);

fn main() {
    if let Some(directory) = std::env::var_os("SCHEDSCOPE_WORKLOAD") {
        return production::run(directory.as_ref());
    }
    benches();
    Criterion::default().configure_from_args().final_summary();
}
