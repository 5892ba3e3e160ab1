//! Tests that a blocked log does not stall `serve`, and that a stalled `serve` gives way to a standby.

use std::io::{BufRead as _, BufReader, ErrorKind, PipeReader, Write as _};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::process::ExitCode;
use std::sync::mpsc;

use serde_json::Value;

use schedscope::Main;
use schedscope_scheduler::framework::{CycleState, FilterPlugin, Handle, NodeInfo, Plugin, PodInfo, Status};

use super::harness::{ControlPlane, Options, free_port, is_bound};
use super::serve_process::ServeProcess;
use crate::support::process::{Command, Process};
use crate::support::pty::kill;
use crate::support::wait::wait_for;

const ADMIN: &str = "schedscope-test-admin";
/// The environment variable with the arguments of [`child_process`], one per line.
const ARGUMENTS: &str = "SCHEDSCOPE_TEST_SERVE_ARGUMENTS";
const N_PODS: usize = 55;

fn serve_arguments(kubeconfig: &Path, port: u16) -> Vec<String> {
    let mut arguments = ["serve", "-v=2", "--bind-address=127.0.0.1"].map(String::from).to_vec();
    arguments.push(format!("--secure-port={port}"));
    let flags = ["kubeconfig", "authentication-kubeconfig", "authorization-kubeconfig"];
    arguments.extend(flags.map(|flag| format!("--{flag}={}", kubeconfig.display())));
    arguments
}

fn get(cluster: &ControlPlane, port: u16, path: &str) -> Option<(u16, String)> {
    cluster.get(&format!("https://127.0.0.1:{port}{path}"), ADMIN)
}

fn wait_until_ready(cluster: &ControlPlane, port: u16) {
    wait_for("the scheduler is ready", || {
        get(cluster, port, "/readyz").is_some_and(|(status, _)| status == 200)
    });
}

fn lease_holder(cluster: &ControlPlane, name: &str) -> String {
    let leases = cluster.list("coordination.k8s.io/v1", "Lease", "leases", Some("kube-system"));
    let lease = leases.iter().find(|lease| lease["metadata"]["name"] == name);
    lease.and_then(|lease| lease["spec"]["holderIdentity"].as_str()).unwrap_or_default().to_owned()
}

/// Starts `serve` with Pending pods, and requests cache dumps until its unread standard error drops lines.
fn serve_with_full_stderr(cluster: &ControlPlane) -> (Process, PipeReader) {
    // Long names fill the pipe and the queue sooner.
    for i in 0..N_PODS {
        cluster.create_pod(&format!("p-{i}-{}", "x".repeat(200)), "default-scheduler", "10m");
    }
    let port = free_port();
    let (stderr, writer) = std::io::pipe().unwrap();
    let served = Command::schedscope()
        .args(serve_arguments(&cluster.kubeconfig(), port))
        .stderr(writer)
        .spawn()
        .unwrap();
    wait_until_ready(cluster, port);
    wait_for("lines are dropped", || {
        (0..20).for_each(|_| kill("USR2", served.id()));
        let (_, metrics) = get(cluster, port, "/metrics").unwrap();
        let prefix = "schedscope_dropped_lines_total{output=\"stderr\"} ";
        metrics.lines().find_map(|line| line.strip_prefix(prefix)).unwrap() != "0"
    });
    (served, stderr)
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn serve_binds_all_pods_while_its_stderr_is_full_and_reports_the_dropped_lines() {
    let cluster = ControlPlane::start(Options::default());
    let (served, stderr) = serve_with_full_stderr(&cluster);
    cluster.create_node("n0", "z0");
    let has_node = |pod: &&Value| pod["spec"].get("nodeName").is_some();
    wait_for("all pods are bound", || cluster.pods().iter().filter(has_node).count() == N_PODS);

    let stderr = BufReader::new(stderr);
    let (sender, lines) = mpsc::channel();
    std::thread::spawn(move || stderr.lines().map_while(Result::ok).try_for_each(|line| sender.send(line)));
    let wait_for_line = |part: &str| wait_for(part, || lines.try_iter().any(|line| line.contains(part)));
    wait_for_line("standard error is writable again; dropped ");
    assert_eq!(served.terminate().code(), Some(0));
    wait_for_line("Requested to terminate");
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn serve_releases_the_lease_and_exits_on_sigterm_while_its_stderr_is_full() {
    let cluster = ControlPlane::start(Options::default());
    let (served, _unread) = serve_with_full_stderr(&cluster);
    wait_for("the lease is acquired", || !lease_holder(&cluster, "kube-scheduler").is_empty());
    assert_eq!(served.terminate().code(), Some(0));
    assert_eq!(lease_holder(&cluster, "kube-scheduler"), "");
}

/// A Filter plugin that never returns.
#[derive(Debug)]
struct Blocking;

impl Plugin for Blocking {
    fn name(&self) -> &'static str {
        "Blocking"
    }

    fn as_filter(&self) -> Option<&dyn FilterPlugin> {
        Some(self)
    }
}

impl FilterPlugin for Blocking {
    fn filter(&self, _: &Handle<'_>, _: &CycleState, _: &PodInfo, _: &NodeInfo) -> Status {
        loop {
            std::thread::park();
        }
    }
}

const CONFIGURATION: &str = "
apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
profiles:
- schedulerName: ours
  plugins: {multiPoint: {enabled: [{name: Blocking}]}}
";

/// Runs a scheduler with the blocking plugin, and succeeds if that ends as after a lost Lease.
#[test]
#[ignore = "entry point of a child process that another test starts"]
fn child_process() {
    let arguments = std::env::var(ARGUMENTS).expect("the arguments from the parent test");
    let program = Main::new().with_plugin("Blocking", |_, _| Ok(Blocking)).with_configuration(CONFIGURATION);
    assert_eq!(program.run_from(["schedscope"].into_iter().chain(arguments.lines())), ExitCode::from(1));
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn stalled_scheduler_fails_livez_and_releases_the_lease_to_a_standby() {
    // The Lease does not expire during the test, so the standby can acquire it only after a release.
    const FLAGS: [&str; 2] = ["--leader-elect-lease-duration=1h", "--stall-timeout=10s"];
    let cluster = ControlPlane::start(Options::default());
    cluster.create_node("n0", "z0");
    let port = free_port();
    let mut arguments = serve_arguments(&cluster.kubeconfig(), port);
    arguments.extend(FLAGS.map(String::from));
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.args(["--exact", "cluster::stall::child_process", "--ignored", "--nocapture"]);
    let leader = command.env(ARGUMENTS, arguments.join("\n")).spawn().unwrap();
    wait_until_ready(&cluster, port);
    wait_for("the lease is acquired", || !lease_holder(&cluster, "ours").is_empty());
    // The standby is idle for longer than the leader is stalled.
    let mut standby = ServeProcess::start(&cluster, &FLAGS);
    assert_eq!(get(&cluster, port, "/livez"), Some((200, "ok".to_owned())));

    cluster.create_pod("stuck", "ours", "1m");
    let failure = "[+]ping ok\n[-]sched-progress failed: reason withheld\nlivez check failed\n";
    wait_for("/livez fails", || get(&cluster, port, "/livez") == Some((500, failure.to_owned())));
    assert_eq!(leader.wait().code(), Some(0), "the child process checks the exit code of serve");
    wait_for("the standby binds the pod", || is_bound(&cluster, "stuck"));
    assert!(!standby.log().contains("making no progress"), "{}", standby.log());
    assert_eq!(standby.end(), Some(0), "{}", standby.log());
}

#[test]
fn an_invalid_configuration_ends_serve_and_live_while_stderr_is_full() {
    for command in ["serve", "live"] {
        let (_unread, mut stderr) = UnixStream::pair().unwrap();
        stderr.set_nonblocking(true).unwrap();
        let error = std::iter::repeat_with(|| stderr.write(b"x")).find_map(Result::err).unwrap();
        assert_eq!(error.kind(), ErrorKind::WouldBlock);
        stderr.set_nonblocking(false).unwrap();
        let process = Command::schedscope()
            .args([command, "--config", "/nonexistent"])
            .stderr(OwnedFd::from(stderr))
            .spawn()
            .unwrap();
        assert_eq!(process.wait().code(), Some(2), "{command}");
    }
}
