//! Compares what a history states with the audit log and the Events of a real control plane.

mod managed;
mod moment;
mod outage;
mod preemptors;

use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use tempfile::TempDir;

use super::harness::{ControlPlane, Live};
use crate::support::process::Command;

/// A session that records a cluster.
struct Observer {
    live: Live,
    directory: TempDir,
}

/// The history of an [`Observer`] that has stopped.
struct History(TempDir);

impl Observer {
    fn start(kubeconfig: &Path, version: &str) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("a.rec.zst");
        let live =
            Live::start(kubeconfig, &["--kubernetes-version", version, "--record", file.to_str().unwrap()]);
        Self { live, directory }
    }

    /// Stops once all earlier changes of pods are recorded.
    fn stop(self, cluster: &ControlPlane) -> History {
        cluster.create_pod("end", "default-scheduler", "0");
        self.live.next_where("the last binding", |line| {
            line["pod"] == "default/end" && line["theirs"].is_string()
        });
        assert_eq!(self.live.end(), Some(0));
        History(self.directory)
    }
}

impl History {
    /// Runs a command at a position, and returns its exit code and its JSON report.
    fn query(&self, words: &str, position: &str) -> (i32, Value) {
        let mut command = Command::schedscope();
        command.args(words.split(' ')).args([
            "-o",
            "json",
            &format!("--rec={}@{position}", self.path().display()),
        ]);

        let output = command.output().unwrap();
        let report = serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"));
        (output.status.code().unwrap(), report)
    }

    fn path(&self) -> PathBuf {
        self.0.path().join("a.rec.zst")
    }
}

fn create_priority_class(cluster: &ControlPlane, name: &str, value: i32) {
    let class = json!({"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": {"name": name}, "value": value});
    cluster.create("priorityclasses", class);
}

fn set_status(cluster: &ControlPlane, pod: &str, status: Value) {
    let path = format!("/api/v1/namespaces/default/pods/{pod}/status");
    cluster.send("PATCH", &path, "application/merge-patch+json", &json!({"status": status})).unwrap();
}
