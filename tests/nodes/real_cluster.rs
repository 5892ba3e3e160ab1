//! A cluster that `real-node` runs for one test.

use std::ffi::OsStr;
use std::path::PathBuf;

use serde_json::Value;
use tempfile::TempDir;

use crate::support::process::{Command, Process, program};
use crate::support::wait::wait_for_with;

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/nodes/real-node");

/// A control plane with the nodes `n1` and `n2`.
pub struct RealCluster {
    /// Stops the cluster when its input is closed, which also happens if the test is killed.
    cleanup: Process,
    directory: TempDir,
}

impl RealCluster {
    pub fn start() -> Self {
        let directory = TempDir::new().unwrap();
        let cleanup = Command::new("setsid")
            .args(["--wait", "sh", "-c", r#"read line; exec "$0" down "$1""#, SCRIPT])
            .arg(directory.path().join("cluster"))
            .keep_stdin_open()
            .spawn()
            .unwrap();

        let cluster = Self { cleanup, directory };
        stdout_of(&mut cluster.script("up"));
        cluster
    }

    /// Returns a path in the test's directory. The files of `real-node` are below `cluster`.
    pub fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    /// Returns the start of a command of `real-node`.
    pub fn script(&self, verb: &str) -> Command {
        let mut command = Command::new(SCRIPT);
        command.arg(verb).arg(self.path("cluster")).current_dir(self.directory.path());
        command.envs(std::env::var_os("CNI_PATH").map(|path| ("CNI_PATH", path)));
        command
    }

    /// Returns a command that runs in the cluster's network, as its administrator. Spaces separate the arguments.
    pub fn command(&self, program: impl AsRef<OsStr>, arguments: &str) -> Command {
        let mut command = self.script("run");
        command.arg(program).args(arguments.split(' '));
        command
    }

    /// Runs a shell command on a node.
    #[track_caller]
    pub fn on_node(&self, node: &str, line: &str) {
        stdout_of(self.script("on").args([node, "sh", "-ec", line]));
    }

    #[track_caller]
    pub fn kubectl(&self, arguments: &str) -> String {
        stdout_of(&mut self.command("kubectl", arguments))
    }

    #[track_caller]
    pub fn apply(&self, manifests: &str) {
        stdout_of(self.command("kubectl", "apply -f -").input(manifests));
    }

    #[track_caller]
    pub fn get(&self, arguments: &str) -> Value {
        serde_json::from_str(&self.kubectl(&format!("get {arguments} -o json"))).unwrap()
    }

    /// Waits until the output of `kubectl get` has a text.
    #[track_caller]
    pub fn wait_for_output(&self, arguments: &str, text: &str) {
        let output = || self.kubectl(&format!("get {arguments}"));
        wait_for_with(text, || output().contains(text), output);
    }

    /// Creates workloads whose pods all run on `n2`, and waits until they are ready.
    pub fn run_on_n2(&self, manifests: &str) {
        self.kubectl("cordon n1");
        self.apply(manifests);
        self.kubectl("rollout status deploy,sts --timeout=200s");
        self.kubectl("uncordon n1");
    }

    /// Predicts a release, and then applies it.
    pub fn release(&self, manifests: &str) -> Value {
        std::fs::write(self.path("release.yaml"), manifests).unwrap();
        let report = self.schedscope("whatif apply release.yaml");
        self.apply(manifests);
        report
    }

    /// Returns the allocatable cpu of a node in millicores. Each has all cores of the machine.
    pub fn cpu(&self) -> u32 {
        self.kubectl("get node n1 -o jsonpath={.status.allocatable.cpu}").parse::<u32>().unwrap() * 1000
    }

    /// Returns the JSON report of a schedscope command about the live cluster.
    #[track_caller]
    pub fn schedscope(&self, arguments: &str) -> Value {
        let output = self.command(program(), arguments).args(["-o", "json"]).output().unwrap();
        serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{arguments}: {output:?}"))
    }
}

impl Drop for RealCluster {
    fn drop(&mut self) {
        self.cleanup.close_stdin();
        let status = self.cleanup.wait();
        assert!(status.success() || std::thread::panicking(), "the cluster did not stop");
    }
}

/// Runs a command that must succeed.
#[track_caller]
pub fn stdout_of(command: &mut Command) -> String {
    let process = command.spawn().unwrap();
    assert!(process.wait().success());
    process.stdout()
}
