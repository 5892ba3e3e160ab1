//! Compares predictions with real schedulers of two releases and two scoring strategies, under bursts and churn.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde_json::{Value, json};
use tempfile::NamedTempFile;

use super::harness::{ControlPlane, Live, Options, controlplane, is_bound, kube_scheduler_1_34};
use crate::support::process::{Command, Process};
use crate::support::wait::wait_for;

const N_NODES: usize = 10;
const N_WAVES: usize = 3;
/// The pods of a wave exceed the burst of the scheduler's rate limiter, so that bindings lag behind decisions.
const WAVE_SIZE: usize = 70;
const N_CLIENTS: usize = 4;

/// A running kube-scheduler, killed on drop.
pub struct KubeScheduler {
    process: Process,
    configuration: NamedTempFile,
}

impl KubeScheduler {
    /// Creates nodes, starts `program` with `profile`, and waits until it binds pods.
    pub fn start(cluster: &ControlPlane, program: &Path, arguments: &[&str], profile: Value) -> Self {
        (0..N_NODES).for_each(|i| cluster.create_node(&format!("n{i}"), &format!("z{}", i % 3)));
        let configuration = NamedTempFile::new().unwrap();
        let document = json!({
            "apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration",
            "clientConnection": {"kubeconfig": cluster.kubeconfig(), "qps": 50, "burst": 20},
            "leaderElection": {"leaderElect": false},
            "profiles": [profile],
        });
        std::fs::write(configuration.path(), document.to_string()).unwrap();
        let mut command = Command::new(program);
        command.args(arguments).arg("--secure-port=0").arg("--config").arg(configuration.path());
        let scheduler = Self { process: command.spawn().unwrap(), configuration };
        cluster.create_pod("probe", "default-scheduler", "10m");
        wait_for("the scheduler binds a pod", || {
            assert_eq!(scheduler.process.status(), None, "kube-scheduler has exited");
            is_bound(cluster, "probe")
        });
        scheduler
    }
}

/// A session with the output that it has printed so far.
struct Session {
    live: Live,
    lines: Vec<Value>,
}

impl Session {
    fn start(cluster: &ControlPlane, arguments: &[&str]) -> Self {
        Self { live: Live::start(&cluster.kubeconfig(), arguments), lines: Vec::new() }
    }

    /// Waits until the binding of each pod has been compared.
    fn wait_for_bindings(&mut self, mut pods: BTreeSet<String>) {
        self.live.next_where("a comparison for each pod", |line| {
            if let Some(pod) = line["pod"].as_str().filter(|_| line["theirs"] != "unschedulable") {
                pods.remove(pod);
            }
            self.lines.push(line);
            pods.is_empty()
        });
    }

    fn last_match(&self) -> Option<&Value> {
        self.lines.iter().rfind(|line| line.get("match").is_some())
    }

    /// Returns the percentage of comparisons that are differences.
    fn percent_different(&self) -> usize {
        let mut counts = BTreeMap::new();
        for agreement in self.lines.iter().filter_map(|line| line["agreement"].as_str()) {
            *counts.entry(agreement).or_insert(0) += 1;
        }
        eprintln!("{counts:?} {}", self.last_match().map_or(&Value::Null, |line| &line["message"]));
        counts.get("different").unwrap_or(&0) * 100 / counts.values().sum::<usize>()
    }

    /// Asserts that the session agrees with the cluster. An overloaded machine can delay a binding for longer than
    /// the analysis waits, which makes a few decisions inexplicable.
    #[track_caller]
    fn assert_agrees(&self) {
        let different: Vec<_> = self.lines.iter().filter(|line| line["agreement"] == "different").collect();
        assert!(self.percent_different() < 4, "{different:#?}");
        assert_eq!(self.last_match(), None);
    }

    /// Asserts that the session reports differences, and returns the message about the settings that match.
    #[track_caller]
    fn assert_differs(&self, min_percent: usize) -> &str {
        assert!(self.percent_different() >= min_percent);
        self.last_match().expect("a match")["message"].as_str().unwrap()
    }
}

/// Makes v1.34 and v1.36 disagree about half of the pods, most of them by more than a delayed binding can explain.
///
/// v1.34 scores the balance of a node, so its total favors the node whose most utilized resource is the least utilized.
/// v1.36 scores only the change in balance, so its total favors the lowest mean utilization. It therefore requests about
/// twice as much CPU on a node whose memory stays almost unused, and v1.34 does not.
fn add_memory_to_every_second_node(cluster: &ControlPlane) {
    let patch = json!({"status": {"allocatable": {"memory": "256Gi"}, "capacity": {"memory": "256Gi"}}});
    for i in (1..N_NODES).step_by(2) {
        let path = format!("/api/v1/nodes/n{i}/status");
        cluster.send("PATCH", &path, "application/merge-patch+json", &patch).unwrap();
    }
}

/// Creates pods of many shapes in bursts. During each burst, half of the previous one is deleted.
fn run_workload(cluster: &ControlPlane, sessions: &mut [&mut Session]) {
    let create = |i: usize| {
        let requests =
            json!({"cpu": format!("{}m", 40 + i * 37 % 300), "memory": format!("{}Mi", 60 + i * 211 % 600)});
        let mut spec =
            json!({"containers": [{"name": "c", "image": "x", "resources": {"requests": requests}}]});
        match i % 7 {
            0 => spec["nodeSelector"] = json!({"topology.kubernetes.io/zone": format!("z{}", i % 3)}),
            1 => {
                spec["topologySpreadConstraints"] = json!([{
                    "maxSkew": 1, "topologyKey": "topology.kubernetes.io/zone", "whenUnsatisfiable": "ScheduleAnyway",
                    "labelSelector": {"matchLabels": {"app": "p"}},
                }]);
            }
            _ => {}
        }
        cluster.create_pod_with(&format!("p-{i}"), "default-scheduler", "0", spec);
    };
    for first in (0..N_WAVES).map(|wave| wave * WAVE_SIZE) {
        let wave = first..first + WAVE_SIZE;
        std::thread::scope(|scope| {
            for client in 0..N_CLIENTS {
                let (create, pods) = (&create, wave.clone().skip(client).step_by(N_CLIENTS));
                scope.spawn(move || {
                    for i in pods {
                        create(i);
                        if i >= WAVE_SIZE && i % 2 == 0 {
                            cluster.delete_pod(&format!("p-{}", i - WAVE_SIZE));
                        }
                    }
                });
            }
        });
        for session in &mut *sessions {
            session.wait_for_bindings(wave.clone().map(|i| format!("default/p-{i}")).collect());
        }
    }
}

/// Creates the objects of a scheduler that runs in kube-system, with its configuration in a ConfigMap.
fn publish(cluster: &ControlPlane, scheduler: &KubeScheduler, gates: &str) {
    let metadata = json!({"namespace": "kube-system", "name": "kube-scheduler"});
    let data = json!({"config.yaml": std::fs::read_to_string(scheduler.configuration.path()).unwrap()});
    cluster.create(
        "configmaps",
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": data}),
    );
    let spec = json!({
        "nodeName": "control-plane",
        "containers": [{
            "name": "c", "image": "x", "command": ["kube-scheduler", "--config=/etc/s/config.yaml", gates],
            "volumeMounts": [{"name": "v", "mountPath": "/etc/s"}],
        }],
        "volumes": [{"name": "v", "configMap": {"name": "kube-scheduler"}}],
    });
    cluster.create("pods", json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}));
    let (path, status) =
        ("/api/v1/namespaces/kube-system/pods/kube-scheduler/status", json!({"phase": "Running"}));
    cluster.send("PATCH", path, "application/merge-patch+json", &json!({"status": status})).unwrap();
}

#[test]
#[ignore = "needs a real control plane, built with Go, and kube-scheduler v1.34"]
fn scheduler_1_34_agrees_with_its_release_and_is_identified_from_another() {
    let cluster = ControlPlane::start(Options::default());
    let _scheduler = KubeScheduler::start(&cluster, &kube_scheduler_1_34(), &[], json!({}));
    add_memory_to_every_second_node(&cluster);
    let mut right = Session::start(&cluster, &["--kubernetes-version=1.34"]);
    let mut wrong = Session::start(&cluster, &["--kubernetes-version=1.36"]);
    run_workload(&cluster, &mut [&mut right, &mut wrong]);
    right.assert_agrees();
    let message = wrong.assert_differs(10);
    assert!(message.contains("v1.34") && message.contains("with --kubernetes-version 1.3"), "{message}");
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn scheduler_1_36_agrees_with_its_release_and_is_identified_from_another() {
    let cluster = ControlPlane::start(Options::default());
    let _scheduler = KubeScheduler::start(&cluster, controlplane(), &["kube-scheduler"], json!({}));
    add_memory_to_every_second_node(&cluster);
    let mut right = Session::start(&cluster, &[]);
    let mut wrong = Session::start(&cluster, &["--kubernetes-version=1.34"]);
    run_workload(&cluster, &mut [&mut right, &mut wrong]);
    right.assert_agrees();
    let message = wrong.assert_differs(10);
    assert!(message.ends_with("Restart with --kubernetes-version 1.36."), "{message}");
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn most_allocated_scheduler_is_identified_unless_its_configuration_and_gates_are_readable() {
    let cluster = ControlPlane::start(Options::default());
    let args = json!({"scoringStrategy": {"type": "MostAllocated"}});
    let profile = json!({"pluginConfig": [{"name": "NodeResourcesFit", "args": args}]});
    let gates = "--feature-gates=TaintTolerationComparisonOperators=true";
    let scheduler = KubeScheduler::start(&cluster, controlplane(), &["kube-scheduler", gates], profile);
    let mut uninformed = Session::start(&cluster, &[]);
    publish(&cluster, &scheduler, gates);
    let directory = tempfile::tempdir().unwrap();
    let recording = directory.path().join("session.jsonl");
    let mut informed = Session::start(&cluster, &["--record", recording.to_str().unwrap()]);
    run_workload(&cluster, &mut [&mut informed, &mut uninformed]);
    informed.assert_agrees();
    let message = uninformed.assert_differs(50);
    assert!(message.starts_with("The cluster's decisions match MostAllocated scoring in "), "{message}");
    assert!(message.ends_with("Restart with --preset eks-most-allocated."), "{message}");

    assert_eq!(informed.live.end(), Some(0));
    let text = std::fs::read_to_string(recording).unwrap();
    let header = text.lines().next().unwrap();
    assert!(header.contains("TaintTolerationComparisonOperators"), "{header}");
}
