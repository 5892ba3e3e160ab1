//! Bursts of preemptions among victims that started together.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::process::Stdio;

use schedscope_api::Time;
use schedscope_api::inventory::Inventory;
use schedscope_debugger::watch_log::RecordingLog;
use schedscope_reconstruction::{ClusterHistory, LogError, PodEventKind, Segment, WatchLog};
use schedscope_recording::RecordingIndex;
use schedscope_scheduler::Scheduler;
use schedscope_scheduler::input::Input;
use schedscope_scheduler::plugins::registry::in_tree_registry;
use serde_json::json;

use super::{Observer, create_priority_class, set_status};
use crate::cluster::agreement::KubeScheduler;
use crate::cluster::harness::{ControlPlane, Options, kube_scheduler_1_34, kubelets};
use crate::support::process::Command;
use crate::support::wait::wait_for;

/// The log of an observer that may not watch Events.
struct WithoutFacts<'a>(&'a RecordingLog<'a>);

impl WatchLog for WithoutFacts<'_> {
    fn segments(&self) -> Vec<Segment> {
        self.0.segments()
    }

    fn events(
        &self,
        segments: RangeInclusive<usize>,
        name: Option<&str>,
    ) -> Result<Vec<(Time, Input)>, LogError> {
        let mut inputs = self.0.events(segments, name)?;
        inputs.retain(|(_, input)| !matches!(input, Input::Fact(_)));
        Ok(inputs)
    }

    fn initial_state(&self, segment: usize) -> Result<Scheduler, LogError> {
        self.0.initial_state(segment)
    }

    fn inventory(&self, at: Time) -> Inventory {
        self.0.inventory(at)
    }
}

/// Fills the ten nodes with 160 pods that have one start time. Those on every other node take two seconds to terminate.
fn create_victims(cluster: &ControlPlane) {
    cluster.delete_pod("probe");
    for i in 0..160 {
        let name = format!("low-{i}");
        let container = json!({
            "name": "c", "image": "x", "resources": {"requests": {"cpu": "250m"}},
            "lifecycle": {"preStop": {"exec": {"command": ["sleep", "9"]}}},
        });
        let spec = json!({"nodeName": format!("n{}", i % 10), "terminationGracePeriodSeconds": i % 2 * 2, "containers": [container]});
        cluster.create_pod_with(&name, "default-scheduler", "0", spec);
        set_status(cluster, &name, json!({"phase": "Running", "startTime": "2026-01-01T00:00:00Z"}));
    }
}

fn preempt_in_bursts(cluster: &ControlPlane) {
    let bursts =
        [("api", 24, "500m", "high"), ("search", 30, "250m", "medium"), ("train", 9, "750m", "high")];
    for (app, count, cpu, class) in bursts {
        for i in 0..count {
            cluster.create_pod_with(
                &format!("{app}-{i}"),
                "default-scheduler",
                cpu,
                json!({"priorityClassName": class}),
            );
        }
    }

    wait_for("all preemptors are bound", || {
        cluster.pods().iter().all(|pod| pod["spec"]["nodeName"].is_string())
    });
}

/// Returns the names of the pods that kube-scheduler has deleted, according to the audit log.
fn deleted_by_scheduler(cluster: &ControlPlane) -> BTreeSet<String> {
    let mut lines = cluster.audit();
    lines.retain(|line| {
        line["verb"] == "delete"
            && line["userAgent"].as_str().is_some_and(|agent| agent.ends_with("/scheduler"))
    });
    lines.iter().map(|line| line["objectRef"]["name"].as_str().unwrap().to_owned()).collect()
}

/// Returns the names of each victim and its preemptor, according to the scheduler's Events.
fn reported_pairs(cluster: &ControlPlane) -> BTreeSet<[String; 2]> {
    let events = cluster.list("events.k8s.io/v1", "Event", "events", Some("default"));
    let preempted = events.iter().filter(|event| event["reason"] == "Preempted");
    preempted
        .map(|event| ["regarding", "related"].map(|field| event[field]["name"].as_str().unwrap().to_owned()))
        .collect()
}

/// Asserts that no answer is wrong, and returns the victims whose preemptor is known.
fn check_preemptors(log: &dyn WatchLog, pairs: &BTreeSet<[String; 2]>) -> BTreeSet<String> {
    let mut history = ClusterHistory::new(log);
    let pods = history.pods(None, Time::ZERO, |_| true).unwrap();

    let mut known = BTreeSet::new();
    let mut n_reproduced = 0;
    for eviction in pods.iter().filter_map(|pod| pod.find(&PodEventKind::Preempted)) {
        let victim = eviction.pod.metadata.name.to_string();
        let preemptor = history.preemptor(eviction).unwrap();
        let answers: BTreeSet<_> =
            preemptor.pods.iter().map(|pod| [victim.clone(), pod.metadata.name.to_string()]).collect();

        assert!(!answers.is_disjoint(pairs), "{victim}: {answers:?}");
        if preemptor.is_known() {
            assert!(answers.is_subset(pairs), "{answers:?}");
            known.insert(victim);
        }
        n_reproduced += usize::from(preemptor.is_reproduced());
    }

    eprintln!("{} preemptors are known, and {n_reproduced} preemptions are reproduced", known.len());
    known
}

#[test]
#[ignore = "needs a real control plane, built with Go, and kube-scheduler v1.34"]
fn none_of_100_equal_victims_gets_a_wrong_preemptor_with_or_without_events() {
    let cluster = ControlPlane::start(Options { has_audit: true, ..Options::default() });
    create_priority_class(&cluster, "medium", 100);
    create_priority_class(&cluster, "high", 1000);
    let _scheduler = KubeScheduler::start(&cluster, &kube_scheduler_1_34(), &[], json!({}));
    create_victims(&cluster);

    let mut command = Command::new(kubelets());
    command.arg("--kubeconfig").arg(cluster.kubeconfig()).arg("--nodes=0");
    let _kubelets = command.stderr(Stdio::null()).spawn().unwrap();

    let observer = Observer::start(&cluster.kubeconfig(), "1.34");
    preempt_in_bursts(&cluster);
    let victims = deleted_by_scheduler(&cluster);
    wait_for("each victim has an Event", || {
        victims.is_subset(&reported_pairs(&cluster).into_iter().map(|[victim, _]| victim).collect())
    });
    let history = observer.stop(&cluster);

    let pairs = reported_pairs(&cluster);
    let index = RecordingIndex::of_file(&history.path()).unwrap();
    let registry = in_tree_registry();
    let log = RecordingLog::new(&index, &registry);

    assert!(victims.len() >= 100, "{victims:?}");
    assert_eq!(check_preemptors(&log, &pairs), victims);
    check_preemptors(&WithoutFacts(&log), &pairs);
}
