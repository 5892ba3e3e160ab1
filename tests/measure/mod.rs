//! Benchmarks for time to first frame, memory use and scheduling throughput.
//!
//! They are ignored by default, because they need a dist build and an idle machine.
//!
//! ```console
//! $ cargo build --profile dist
//! $ cargo test --test integration measure -- --ignored --nocapture --test-threads=1
//! ```
//!
//! Set `SCHEDSCOPE_PROGRAM` to measure a different binary. The large cluster has 5,000 nodes, 1,000 running
//! pods and 5,000 pending pods. All pods are identical.
#![cfg(target_os = "linux")]
#![expect(clippy::print_stdout, reason = "it prints the measurements")]

use std::fmt::Write as _;
use std::time::Duration;

use serde_json::Value;

use crate::support::benchmark::{is_smoke_test, measured_program};
use crate::support::process::Command;
use crate::support::pty::PtyCommand;
use crate::support::timing::time;
use crate::support::wait::pause;

/// Number of times that each startup is measured.
const ROUNDS: usize = 9;

/// Returns the manifest of the large cluster.
fn large() -> String {
    let n_nodes = if is_smoke_test() { 50 } else { 5000 };
    let n_running = n_nodes / 5;

    let mut text = String::from(r#"{"apiVersion": "v1", "kind": "List", "items": [null"#);
    for i in 0..n_nodes {
        let _ = write!(
            text,
            r#",{{"apiVersion": "v1", "kind": "Node", "metadata": {{"name": "node-{i:05}", "labels": {{
               "kubernetes.io/hostname": "node-{i:05}", "topology.kubernetes.io/zone": "zone-{}"}}}}, "status": {{
               "allocatable": {{"cpu": "4", "memory": "32Gi", "pods": "110"}}}}}}"#,
            i % 3
        );
    }
    for i in 0..n_running + n_nodes {
        let (name, node) = if i < n_running {
            (format!("running-{i:05}"), format!(r#", "nodeName": "node-{i:05}""#))
        } else {
            (format!("pending-{:05}", i - n_running), String::new())
        };
        let _ = write!(
            text,
            r#",{{"apiVersion": "v1", "kind": "Pod", "metadata": {{"name": "{name}", "namespace": "default"}}, "spec": {{
               "containers": [{{"name": "c", "image": "registry.k8s.io/pause:3.10", "resources": {{
               "requests": {{"cpu": "100m", "memory": "500Mi"}}}}}}]{node}}}}}"#
        );
    }
    text.push_str("]}");
    text.replace("[null,", "[")
}

/// Returns a field of `/proc/PID/status` in MiB.
fn memory_mib(pid: u32, field: &str) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap();
    let line = status.lines().find_map(|line| line.strip_prefix(field)).unwrap();
    line.trim_start_matches(':').trim().trim_end_matches(" kB").parse::<u64>().unwrap() / 1024
}

/// Returns the sorted times from launch to the first complete frame, and the peak memory in MiB at that frame
/// and after two seconds of running.
fn starts(args: &[&str]) -> (Vec<Duration>, u64, u64) {
    let mut times = Vec::new();
    let (mut at_start, mut after) = (0, 0);
    for _ in 0..ROUNDS {
        let mut terminal = PtyCommand::with_program(&measured_program(), args).start();
        terminal.wait_console();
        times.push(terminal.time_to_first_frame());
        at_start = memory_mib(terminal.pid(), "VmHWM");
        terminal.send(":speed max\r").wait_text("max");
        terminal.send(":run\r");
        // Real time: memory is measured after two seconds of running.
        pause(Duration::from_secs(2));
        after = memory_mib(terminal.pid(), "VmHWM");
        terminal.send("q");
        assert_eq!(terminal.wait_exit(), 0);
    }
    times.sort();
    (times, at_start, after)
}

fn shown(times: &[Duration]) -> String {
    let ms = |time: Duration| format!("{:.1} ms", time.as_secs_f64() * 1000.0);
    format!(
        "median {}, best {}, worst {}",
        ms(times[times.len() / 2]),
        ms(times[0]),
        ms(times[times.len() - 1])
    )
}

#[test]
#[ignore = "benchmark: needs a dist build"]
fn benchmark_first_frame_and_memory_on_the_sample() {
    let (times, at_start, after) = starts(&[]);
    println!("first frame on the sample: {}", shown(&times));
    println!("peak memory on the sample: {at_start} MiB at the first frame, {after} MiB after running");
}

#[test]
#[ignore = "benchmark: needs a dist build"]
fn benchmark_first_frame_and_memory_on_the_large_cluster() {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("large.json");
    std::fs::write(&file, large()).unwrap();
    let (times, at_start, after) = starts(&["sandbox", "-f", &file.to_string_lossy()]);
    println!("first frame on the large cluster: {}", shown(&times));
    println!(
        "peak memory on the large cluster: {at_start} MiB at the first frame, {after} MiB after 2 s of running"
    );
}

#[test]
#[ignore = "benchmark: needs a dist build"]
fn benchmark_cycles_per_second_of_run_on_the_large_cluster() {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("large.json");
    std::fs::write(&file, large()).unwrap();
    let mut times = Vec::new();
    let mut attempts = 0;
    for _ in 0..3 {
        let mut stdout = Vec::new();
        let mut command = Command::new(measured_program());
        command.args(["run", "-o", "json", "-f"]).arg(&file);
        times.push(time(|| stdout = command.output().unwrap().stdout));
        let report: Value = serde_json::from_slice(&stdout).unwrap();
        attempts = report["attempts"].as_u64().unwrap();
    }
    times.sort();
    let seconds = times[0].as_secs_f64();
    #[expect(clippy::cast_precision_loss, reason = "attempts are few")]
    let rate = attempts as f64 / seconds;
    println!(
        "run on the large cluster: {attempts} attempts in {seconds:.2} s, reading included: {rate:.0} cycles/s"
    );
}
