//! A scheduler with `MostAllocated` on 250 nodes, which the observer knows nothing about.

use schedscope_api::{Rng, Time};
use schedscope_debugger::watch_log::RecordingLog;
use schedscope_reconstruction::{ClusterHistory, PodEventKind};
use schedscope_recording::RecordingIndex;
use schedscope_scheduler::plugins::registry::in_tree_registry;
use serde_json::json;

use super::Observer;
use crate::cluster::agreement::KubeScheduler;
use crate::cluster::harness::{ControlPlane, Options, kube_scheduler_1_34};

const N_PODS: usize = 100;

fn create_load(cluster: &ControlPlane, node: &str, rng: &mut Rng) {
    let percent = rng.next_u64() % 80;
    let requests = json!({"cpu": format!("{}m", percent * 40), "memory": format!("{}Mi", percent * 70)});
    let spec = json!({"nodeName": node, "containers": [{"name": "c", "image": "x", "resources": {"requests": requests}}]});
    cluster.create_pod_with(&format!("load-{node}"), "default-scheduler", "0", spec);
}

/// Returns how many bindings have a dry run that selects their node.
fn n_explained(mut history: ClusterHistory<'_>) -> usize {
    let pods = history.pods(None, Time::ZERO, |pod| pod.metadata.name.starts_with("web-")).unwrap();
    assert_eq!(pods.len(), N_PODS);

    let bindings = pods.iter().map(|pod| pod.find(&PodEventKind::Bound).unwrap());
    bindings
        .filter(|binding| history.reconstruct(binding).unwrap().unwrap().trace.selection.is_some())
        .count()
}

#[test]
#[ignore = "needs a real control plane, built with Go, and kube-scheduler v1.34"]
fn sampled_decisions_are_explained_without_a_hint_and_not_with_the_wrong_configuration() {
    let cluster = ControlPlane::start(Options::default());
    let mut rng = Rng::new(1);
    let mut add_nodes = |numbers: std::ops::Range<usize>| {
        for i in numbers {
            let name = format!("w{:08x}", rng.next_u64() >> 32);
            cluster.create_node(&name, &format!("z{}", i % 3));
            create_load(&cluster, &name, &mut rng);
        }
    };

    // The scheduler lists some nodes at its start, and receives the others in an order that their names do not show.
    add_nodes(10..200);
    let args = json!({"scoringStrategy": {"type": "MostAllocated"}});
    let profile = json!({"pluginConfig": [{"name": "NodeResourcesFit", "args": args}]});
    let _scheduler = KubeScheduler::start(&cluster, &kube_scheduler_1_34(), &[], profile);
    add_nodes(200..250);

    let observer = Observer::start(&cluster.kubeconfig(), "1.34");
    for i in 0..N_PODS {
        cluster.create_pod(&format!("web-{i}"), "default-scheduler", &format!("{}m", 100 + i * 37 % 500));
    }
    let history = observer.stop(&cluster);

    let index = RecordingIndex::of_file(&history.path()).unwrap();
    let registry = in_tree_registry();
    let log = RecordingLog::new(&index, &registry);
    let default =
        json!({"apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration"});

    let with_best_match = n_explained(ClusterHistory::new(&log));
    let with_default = n_explained(ClusterHistory::new(&log).with_configuration(default.to_string()));
    eprintln!(
        "of {N_PODS} bindings, {with_best_match} are explained, and {with_default} with the default profile"
    );
    assert!(with_best_match >= 95 && with_default <= 5);

    let (_, report) = history.query("explain web-50", "end");
    assert_eq!(report["schedulerConfiguration"]["name"], "eks-most-allocated");
}
