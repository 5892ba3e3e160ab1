//! Records real schedulers under bursts, rollouts and preemption, and compares the answers from the recording with the
//! Events that the schedulers wrote.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::Stdio;

use schedscope_api::Time;
use schedscope_debugger::watch_log::RecordingLog;
use schedscope_reconstruction::{
    Certainty, ClusterHistory, PodEvent, PodEventKind, PodHistory, Preemptor, Reconstruction,
};
use schedscope_recording::RecordingIndex;
use schedscope_scheduler::plugins::registry::in_tree_registry;
use serde_json::{Value, json};

use super::advice::CONTROLLER_MANAGER_FLAGS;
use super::agreement::KubeScheduler;
use super::harness::{
    ControlPlane, Live, Options, controller_manager, controlplane, kube_scheduler_1_34, kubelets,
};
use crate::support::process::Command;
use crate::support::wait::wait_for;

const N_CLIENTS: usize = 4;

/// The size of a test.
struct Scale {
    /// Number of rollouts, each of which creates 100 pods.
    n_rollouts: usize,
    min_pods: usize,
    /// The binary is run for one of this many pods, and of this many victims. The library explains all of them.
    sampling: (usize, usize),
}

const SMALL: Scale = Scale { n_rollouts: 2, min_pods: 501, sampling: (120, 25) };

fn containers(millicores: usize, mebibytes: usize) -> Value {
    let requests = json!({"cpu": format!("{millicores}m"), "memory": format!("{mebibytes}Mi")});
    json!([{"name": "c", "image": "x", "resources": {"requests": requests}}])
}

/// Creates the pods `PREFIX-N` from several clients at once.
fn burst(cluster: &ControlPlane, prefix: &str, count: usize, spec: impl Fn(usize) -> Value + Sync) {
    let spec = &spec;
    std::thread::scope(|scope| {
        for client in 0..N_CLIENTS {
            scope.spawn(move || {
                for i in (client..count).step_by(N_CLIENTS) {
                    cluster.create_pod_with(&format!("{prefix}-{i}"), "default-scheduler", "0", spec(i));
                }
            });
        }
    });
}

fn create_workload(cluster: &ControlPlane, kind: &str, name: &str, replicas: usize, millicores: usize) {
    let template =
        json!({"metadata": {"labels": {"app": name}}, "spec": {"containers": containers(millicores, 200)}});
    let spec =
        json!({"replicas": replicas, "selector": {"matchLabels": {"app": name}}, "template": template});
    let metadata = json!({"namespace": "default", "name": name});
    let object = json!({"apiVersion": "apps/v1", "kind": kind, "metadata": metadata, "spec": spec});
    cluster.create(&format!("{}s", kind.to_lowercase()), object);
}

/// Waits until `is_done` accepts the pods with the label `app`.
#[track_caller]
fn wait_for_pods(cluster: &ControlPlane, app: &str, is_done: impl Fn(&[Value]) -> bool) {
    let path = format!("/api/v1/namespaces/default/pods?labelSelector=app%3D{app}");
    wait_for(&format!("the pods of {app}"), || {
        is_done(
            cluster.send("GET", &path, "application/json", &json!({})).unwrap()["items"].as_array().unwrap(),
        )
    });
}

fn is_running(pod: &Value) -> bool {
    pod["status"]["phase"] == "Running"
}

/// Runs a workload that needs more than the 40 CPUs of the cluster.
fn run_workload(cluster: &ControlPlane, n_rollouts: usize) {
    // Admission reads these from a cache, so they are created long before their first use.
    for (name, value) in [("medium", 100), ("high", 1000)] {
        let class = json!({"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": {"name": name}, "value": value});
        cluster.create("priorityclasses", class);
    }
    let small = |i: usize| json!({"containers": containers(20 + i * 37 % 70, 30 + i * 211 % 150)});
    create_workload(cluster, "StatefulSet", "db", 6, 300);
    create_workload(cluster, "Deployment", "web", 70, 200);
    burst(cluster, "first", 140, small);
    wait_for_pods(cluster, "web", |pods| pods.len() == 70 && pods.iter().all(is_running));
    for revision in (2..2 + n_rollouts).map(|revision| revision.to_string()) {
        let patch = json!({"spec": {"template": {"metadata": {"labels": {"revision": revision}}}}});
        cluster.patch("apps/v1", "Deployment", "deployments", ("default", "web"), patch);
        burst(cluster, &format!("during{revision}"), 30, small);
        let is_updated = |pod: &Value| pod["metadata"]["labels"]["revision"] == revision && is_running(pod);
        wait_for_pods(cluster, "web", |pods| pods.len() == 70 && pods.iter().all(is_updated));
    }
    create_workload(cluster, "Deployment", "batch", 50, 350);
    wait_for_pods(cluster, "batch", |pods| {
        pods.len() == 50 && pods.iter().all(|pod| pod["status"]["conditions"].is_array())
    });
    for wave in ["urgent", "critical"] {
        burst(cluster, wave, 14, |i| {
            let class = if i % 3 == 0 { "medium" } else { "high" };
            json!({"priorityClassName": class, "containers": containers(300 + i * 130 % 700, 100)})
        });
        wait_for_pods(cluster, wave, |pods| pods.iter().all(is_running));
    }
    let path = "/api/v1/namespaces/default/pods?labelSelector=app%3Durgent";
    cluster.send("DELETE", path, "application/json", &json!({})).unwrap();
    cluster.create_pod("last", "default-scheduler", "0");
}

/// What the scheduler's Events report, by pod UID.
#[derive(Default)]
struct Reported {
    nodes: BTreeMap<String, String>,
    preemptors: BTreeMap<String, BTreeSet<String>>,
    /// The victims whose Event was repeated. It names only the first of their preemptors.
    shared_victims: BTreeSet<String>,
}

impl Reported {
    fn read(cluster: &ControlPlane) -> Self {
        let events = || cluster.list("events.k8s.io/v1", "Event", "events", Some("default"));
        let path =
            "/api/v1/namespaces/default/events?fieldSelector=involvedObject.name%3Dlast,reason%3DScheduled";
        wait_for("the scheduler has written its Events", || {
            cluster.send("GET", path, "application/json", &json!({})).unwrap()["items"][0].is_object()
        });
        let mut reported = Self::default();
        for event in events().iter().filter(|event| event["regarding"]["name"] != "probe") {
            let text = |pointer: &str| event.pointer(pointer).and_then(Value::as_str).unwrap().to_owned();
            if event["reason"] == "Scheduled" {
                reported
                    .nodes
                    .insert(text("/regarding/uid"), text("/note").rsplit(' ').next().unwrap().to_owned());
            } else if event["reason"] == "Preempted" {
                // The note is "Preempted by pod UID on node NODE".
                let preemptor = text("/note").split(' ').nth(3).unwrap().to_owned();
                reported.preemptors.entry(text("/regarding/uid")).or_default().insert(preemptor);
                if event["series"].is_object() {
                    reported.shared_victims.insert(text("/regarding/uid"));
                }
            }
        }
        reported
    }

    fn is_victim(&self, victim: &PodEvent, preemption: &Reconstruction) -> bool {
        let preemptors = self.preemptors.get(&**victim.pod.uid());
        self.shared_victims.contains(&**victim.pod.uid())
            || preemptors.is_some_and(|preemptors| preemptors.contains(&**preemption.pod().uid()))
    }
}

/// Checks the answer about one event, and returns why it is not reproduced, if it is not.
fn check_event(history: &mut ClusterHistory<'_>, event: &PodEvent, reported: &Reported) -> Option<String> {
    let reconstruction = if event.kind == PodEventKind::Preempted {
        match history.preemptor(event).unwrap() {
            Preemptor { preemption: Some(preemption), .. } => preemption,
            Preemptor { pods, .. } => return Some(format!("{} possible preemptors", pods.len())),
        }
    } else {
        history.reconstruct(event).unwrap().expect("a reconstruction")
    };
    let selected = reconstruction.trace.preemption().and_then(|it| it.selected_candidate());
    for victim in selected.iter().flat_map(|it| &it.victims.pods) {
        assert!(reconstruction.victims.iter().any(|it| it.pod.uid() == victim.uid()), "{}", victim.pod.key());
    }
    assert!(reconstruction.victims.iter().all(|victim| victim.pod.is_preempted()));
    if let Some(victim) = reconstruction.victims.iter().find(|it| !reported.is_victim(it, &reconstruction)) {
        return Some(format!(
            "no Event reports {} as a victim of {}",
            victim.pod.key(),
            reconstruction.pod().key()
        ));
    }
    if let Some(node) = reconstruction.trace.selected_node() {
        assert_eq!(*node, event.pod.spec.node_name);
    }
    let is_explained = matches!(reconstruction.certainty(), Certainty::Reproduced | Certainty::Tied(_));
    (!is_explained).then(|| format!("{}; evaluated {}", reconstruction.verdict, reconstruction.deviations))
}

/// Checks that the binary reports the real outcome of a pod.
fn check_command(recording: &Path, pod: &PodHistory) {
    let last = pod.events.last().unwrap().at;
    let location = format!("{}@{}", recording.display(), last.to_rfc3339_nanos());
    let mut command = Command::schedscope();
    command.args(["explain", &pod.pod.metadata.name, "-o", "json", "--rec", &location]);
    let output = command.output().unwrap();
    let report: Value = serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"));
    assert_eq!(report["decision"]["node"].as_str().unwrap_or_default(), &*pod.pod.spec.node_name, "{report}");
    assert_eq!(report["eviction"].is_object(), pod.pod.is_preempted(), "{report}");
    let certainties = [&report["decision"]["certainty"], &report["eviction"]["certainty"]];
    let is_unknown = certainties.iter().any(|it| it["level"] == "not-reproduced");
    assert_eq!(output.status.code() == Some(3), is_unknown, "{report}");
}

fn answers_match_the_cluster(program: &Path, arguments: &[&str], version: &str, scale: &Scale) {
    let directory = tempfile::tempdir().unwrap();
    let recording = directory.path().join("observed.rec.zst");
    let reported = {
        let cluster = ControlPlane::start(Options::default());
        let _scheduler = KubeScheduler::start(&cluster, program, arguments, json!({}));
        let programs = [(controller_manager(), CONTROLLER_MANAGER_FLAGS), (kubelets(), &["--nodes=0"][..])];
        let _controllers = programs.map(|(program, flags)| {
            let mut command = Command::new(program);
            command.arg("--kubeconfig").arg(cluster.kubeconfig()).args(flags);
            command.stderr(Stdio::null()).spawn().unwrap()
        });
        // A short history has short segments, so that decisions are near their ends.
        let flags = [
            "--kubernetes-version",
            version,
            "--history-duration=2m",
            "--record",
            recording.to_str().unwrap(),
        ];
        let live = Live::start(&cluster.kubeconfig(), &flags);
        run_workload(&cluster, scale.n_rollouts);
        let reported = Reported::read(&cluster);
        cluster.create_pod("end", "default-scheduler", "0");
        live.next_where("the last binding", |line| {
            line["pod"] == "default/end" && line["theirs"].is_string()
        });
        assert_eq!(live.end(), Some(0));
        reported
    };
    let (index, registry) = (RecordingIndex::of_file(&recording).unwrap(), in_tree_registry());
    let log = RecordingLog::new(&index, &registry);
    let mut history = ClusterHistory::new(&log);
    let pods = history.pods(None, Time::ZERO, |pod| &*pod.metadata.name != "probe").unwrap();
    let by_uid: BTreeMap<&str, &PodHistory> = pods.iter().map(|it| (&**it.pod.uid(), it)).collect();
    for (uid, node) in &reported.nodes {
        let bound = by_uid[uid.as_str()].find(&PodEventKind::Bound).expect("a binding");
        assert_eq!(&*bound.pod.spec.node_name, node.as_str(), "{}", bound.pod.key());
    }

    // A pod's answer has its last decision, its preemptions and its eviction.
    let mut events: Vec<&PodEvent> = Vec::new();
    for pod in &pods {
        let is_preemption = |event: &&PodEvent| {
            matches!(event.kind, PodEventKind::Preempted | PodEventKind::Rejected { nominated: Some(_), .. })
        };
        events.extend(pod.decision_at(history.time_span().1).filter(|event| !is_preemption(event)));
        events.extend(pod.events.iter().filter(is_preemption));
    }
    events.sort_by_key(|event| event.at);
    let mut unexplained = BTreeSet::new();
    for event in &events {
        if let Some(reason) = check_event(&mut history, event, &reported) {
            eprintln!("{:?} {} {:?}: {reason}", event.at, event.pod.key(), event.kind);
            unexplained.insert(event.pod.uid());
        }
    }
    let n_pods = events.iter().map(|event| event.pod.uid()).collect::<BTreeSet<_>>().len();
    let victims: Vec<&PodHistory> = pods.iter().filter(|it| it.pod.is_preempted()).collect();
    eprintln!(
        "v{version}: {} of {n_pods} pods are not reproduced; {} victims",
        unexplained.len(),
        victims.len()
    );
    assert!(n_pods >= scale.min_pods && reported.nodes.len() >= 400 && victims.len() >= 30);
    assert!(unexplained.len() * 100 <= n_pods);

    let decided = pods.iter().filter(|pod| pod.decision_at(Time::ZERO).is_some());
    for pod in decided.step_by(scale.sampling.0).chain(victims.into_iter().step_by(scale.sampling.1)) {
        check_command(&recording, pod);
    }
}

#[test]
#[ignore = "needs a real control plane, built with Go, and kube-scheduler v1.34"]
fn decisions_of_scheduler_1_34_are_reconstructed_from_a_recording() {
    answers_match_the_cluster(&kube_scheduler_1_34(), &[], "1.34", &SMALL);
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn decisions_of_scheduler_1_36_are_reconstructed_from_a_recording() {
    answers_match_the_cluster(controlplane(), &["kube-scheduler"], "1.36", &SMALL);
}

#[test]
#[ignore = "soak test: takes half an hour, and needs a real control plane, built with Go"]
fn soak_the_binary_explains_each_of_1000_pods() {
    let scale = Scale { n_rollouts: 7, min_pods: 1_000, sampling: (1, 1) };
    answers_match_the_cluster(controlplane(), &["kube-scheduler"], "1.36", &scale);
}
