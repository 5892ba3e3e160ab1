//! Command-line tests: inputs, outputs, streams and exit codes.

mod advice;
mod analysis;
mod assumptions;
mod audit;
mod autoscalers;
mod certainty;
mod codes;
mod compare;
mod config;
mod dump;
mod evidence;
mod explain;
mod export;
mod findings;
mod help;
mod history;
mod ignored_input;
mod input;
mod input_admission;
mod input_files;
mod input_handwritten;
mod input_incomplete;
mod input_manifests;
mod input_schedulers;
mod input_versions;
mod input_workloads;
mod invalid_input;
mod jobs;
mod kubectl_forms;
mod kubelets;
mod kubernetes_version;
mod learn;
mod limits;
mod node_groups;
mod observed;
mod output;
mod pending;
mod placement;
mod proof;
mod recording;
mod releases;
mod remedies;
mod reports;
mod rerun;
mod same_answer;
mod saved_cluster;
mod security;
mod shells;
mod sources;
mod stored_data;
mod user_files;
mod vocabulary;
mod whatif;
mod whatif_prediction;
mod whatif_rollout;
mod whatif_version;
mod writers;

use std::path::{Path, PathBuf};
use std::process::Output;

use serde_json::Value;

use crate::support::process::Command;

/// A temporary directory in which the program is run.
struct TestDir {
    directory: tempfile::TempDir,
}

/// The exit code, standard output and standard error of a run.
#[derive(Debug)]
struct RunOutput {
    code: i32,
    stdout: String,
    stderr: String,
}

impl RunOutput {
    /// Returns standard error without the load summary, which must be its first line.
    #[track_caller]
    fn notices(&self) -> &str {
        assert!(self.stderr.starts_with("Loaded "), "{self:?}");
        self.stderr.split_once('\n').unwrap().1
    }
}

impl TestDir {
    fn new() -> Self {
        Self { directory: tempfile::tempdir().unwrap() }
    }

    /// Creates a directory with these files.
    fn with(files: &[(&str, &str)]) -> Self {
        let dir = Self::new();
        for (name, text) in files {
            dir.write(name, text);
        }
        dir
    }

    fn path(&self) -> &Path {
        self.directory.path()
    }

    fn write(&self, name: &str, bytes: impl AsRef<[u8]>) {
        let path = self.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, bytes).unwrap();
    }

    /// Runs the program without a terminal and with empty standard input.
    fn run(&self, args: &[&str]) -> RunOutput {
        self.run_with(args, "")
    }

    /// Like `run`, with `stdin` as standard input.
    fn run_with(&self, args: &[&str], stdin: impl AsRef<[u8]>) -> RunOutput {
        let mut command = Command::schedscope();
        command.args(args).current_dir(self.path()).env("COLUMNS", "100");
        done(command.input(stdin).output().unwrap())
    }

    /// Runs `schedscope run -o json` and parses its output.
    #[track_caller]
    fn json(&self, args: &[&str]) -> Value {
        self.json_of(&[&["run"], args].concat())
    }

    /// Runs a subcommand with `-o json` and parses its output.
    #[track_caller]
    fn json_of(&self, args: &[&str]) -> Value {
        let done = self.run(&[args, &["-o", "json"]].concat());
        assert!(done.code < 2, "{done:?}");
        serde_json::from_str(&done.stdout).unwrap()
    }
}

fn done(output: Output) -> RunOutput {
    RunOutput {
        code: output.status.code().unwrap(),
        stdout: String::from_utf8(output.stdout).unwrap(),
        stderr: String::from_utf8(output.stderr).unwrap(),
    }
}

/// Returns each pod with its state and its node.
fn placements(report: &Value) -> Vec<(&str, &str, &str)> {
    report["pods"]
        .as_array()
        .unwrap()
        .iter()
        .map(|pod| (text(&pod["pod"]), text(&pod["state"]), pod["node"].as_str().unwrap_or("")))
        .collect()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap()
}

fn dumps() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cli/dumps")
}

/// Returns a cluster dump as `kubectl get nodes,pods,... -A -o yaml` prints it.
fn shop() -> String {
    std::fs::read_to_string(dumps().join("shop.yaml")).unwrap()
}

/// A cluster with kubelets of v1.34.4 and v1.35.12. kube-scheduler binds its pod `cache` to node-b up to v1.35 and to
/// node-a from v1.36, where `report` then no longer fits.
const UPGRADE: &str = include_str!("../../examples/upgrade.yaml");

/// The line that ends a report about cluster.yaml, if that file has no version and no configuration.
const SOURCE: &str = "Source: cluster.yaml; Kubernetes v1.36.8 (assumed); default scheduler configuration";

const NODE: &str = "apiVersion: v1
kind: Node
metadata: {name: n1, labels: {kubernetes.io/hostname: n1}}
status: {allocatable: {cpu: '4', memory: 8Gi, pods: '10'}}
";
const FITS: &str = "apiVersion: v1
kind: Pod
metadata: {name: web, namespace: shop}
spec: {containers: [{name: c, image: i, resources: {requests: {cpu: '1'}}}]}
";
const DOES_NOT_FIT: &str = "apiVersion: v1
kind: Pod
metadata: {name: huge, namespace: shop}
spec: {containers: [{name: c, image: i, resources: {requests: {cpu: '64'}}}]}
";
