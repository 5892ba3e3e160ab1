//! Compares the throughput and the resource use of `serve` with those of kube-scheduler.
//!
//! The schedulers take turns on one API server, with the same flags and the rate limit lifted. Each starts with the same
//! backlog of pods, and is measured until it has written the `Scheduled` Event of every pod. The rate is taken from the
//! times of these Events, so that no watch of the test loads the server.
//!
//! ```console
//! $ cargo test --test integration benchmark_serve -- --ignored --nocapture
//! ```
//!
//! The benchmark measures a dist build, or the binary that `SCHEDSCOPE_PROGRAM` names. The control plane's kube-scheduler
//! is linked with an API server, which adds to its memory. If `SCHEDSCOPE_SCHEDULER_1_34` is set, that one runs too.
#![cfg(target_os = "linux")]

use std::fs;
use std::path::Path;
use std::time::Instant;

use futures::{StreamExt as _, stream};
use k8s_openapi::jiff::Timestamp;
use kube::api::{DeleteParams, ListParams};
use serde_json::json;

use super::harness::{BULK_DEADLINE, ControlPlane, Options, controlplane, kube_scheduler_1_34};
use super::serve_process::ServeProcess;
use crate::support::benchmark::{is_smoke_test, measured_program};
use crate::support::process::program;
use crate::support::wait::{wait_for, wait_for_with};

/// Number of turns of each scheduler in the benchmark.
const ROUNDS: usize = 3;
/// `serve` must stay below this number of file descriptors.
const MAX_DESCRIPTORS: usize = 32;

/// The size of a cluster.
#[derive(Clone, Copy)]
struct Size {
    nodes: usize,
    pods: usize,
}

/// The cluster size for the benchmark.
const WHOLE: Size = Size { nodes: 500, pods: 2_000 };
/// The cluster size for the functional test.
const SMALL: Size = Size { nodes: 50, pods: 200 };

fn create_nodes(cluster: &ControlPlane, size: Size) {
    let room = json!({"cpu": "8", "memory": "32Gi", "pods": "110"});
    let nodes = (0..size.nodes).map(|i| {
        let name = format!("n{i}");
        json!({
            "apiVersion": "v1", "kind": "Node",
            "metadata": {"name": name, "labels": {
                "kubernetes.io/hostname": name, "topology.kubernetes.io/zone": format!("z{}", i % 3),
            }},
            // A Node's status can be set on creation.
            "status": {"allocatable": room, "capacity": room, "conditions": [{"type": "Ready", "status": "True"}]},
        })
    });
    cluster.create_all("nodes", nodes);
}

fn create_pods(cluster: &ControlPlane, size: Size) {
    let pods = (0..size.pods).map(|i| {
        json!({
            "apiVersion": "v1", "kind": "Pod",
            "metadata": {"name": format!("p{i}"), "namespace": "default", "labels": {"app": format!("a{}", i % 20)}},
            "spec": {"containers": [{"name": "c", "image": "x", "resources": {
                "requests": {"cpu": format!("{}m", 50 + i % 7 * 10), "memory": "64Mi"},
            }}]},
        })
    });
    cluster.create_all("pods", pods);
}

/// The result of one turn.
#[derive(Clone, Copy, Debug)]
struct Measurement {
    /// Pods per second between the first and the last binding.
    rate: f64,
    /// From the start of the process to the last Event.
    seconds: f64,
    cpu_seconds: f64,
    peak_mib: f64,
    peak_descriptors: usize,
}

/// Returns the CPU time in seconds and the peak memory in MiB.
fn resource_use(pid: u32) -> (f64, f64) {
    const TICKS_PER_SECOND: f64 = 100.0;
    let number = |text: &str| text.trim().parse::<f64>().unwrap();
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).unwrap();
    // `utime` and `stime` are the fields 14 and 15, and the command is field 2.
    let ticks: f64 = stat.rsplit_once(") ").unwrap().1.split(' ').skip(11).take(2).map(number).sum();
    let status = fs::read_to_string(format!("/proc/{pid}/status")).unwrap();
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")?.strip_suffix("kB")).unwrap();
    (ticks / TICKS_PER_SECOND, number(peak) / 1024.0)
}

/// Waits until a new process runs `program`. Linux resumes the parent earlier, while the child still has its descriptors.
fn wait_for_exec(pid: u32, program: &Path) {
    wait_for("the process has its own command line", || {
        let command_line = fs::read(format!("/proc/{pid}/cmdline")).unwrap();
        command_line.starts_with(program.as_os_str().as_encoded_bytes())
    });
}

/// Runs a scheduler until it has bound the pods of the cluster. Returns the measurement and the log.
fn measure(cluster: &ControlPlane, size: Size, program: &Path, subcommand: &[&str]) -> (Measurement, String) {
    let events = cluster.api("v1", "Event", "events", Some("default"));
    let n_events = || {
        let page = cluster.runtime().block_on(events.list(&ListParams::default().limit(1))).unwrap();
        page.items.len() + usize::try_from(page.metadata.remaining_item_count.unwrap_or(0)).unwrap()
    };
    let n_before = n_events();
    // Real time: the benchmark compares it.
    let start = Instant::now();
    let flags = ["--kube-api-qps=5000", "--kube-api-burst=5000"];
    let mut scheduler = ServeProcess::spawn(program, subcommand, &cluster.kubeconfig(), &flags);
    wait_for_exec(scheduler.pid(), program);

    let mut peak_descriptors = 0;
    let is_done = || {
        let descriptors = fs::read_dir(format!("/proc/{}/fd", scheduler.pid())).unwrap().count();
        peak_descriptors = peak_descriptors.max(descriptors);
        n_events() >= n_before + size.pods
    };
    wait_for_with("every pod has an Event", is_done, || scheduler.log());
    let seconds = start.elapsed().as_secs_f64();
    let (cpu_seconds, peak_mib) = resource_use(scheduler.pid());
    scheduler.end();

    let events = cluster.list("v1", "Event", "events", Some("default"));
    let scheduled = events.iter().filter(|event| event["reason"] == "Scheduled");
    let mut times: Vec<Timestamp> =
        scheduled.map(|it| it["eventTime"].as_str().unwrap().parse().unwrap()).collect();
    times.sort();
    assert_eq!(times.len(), size.pods, "{}", scheduler.log());
    assert!(cluster.pods().iter().all(|pod| pod["spec"]["nodeName"].is_string()));
    let rate = (size.pods - 1) as f64 / times[size.pods - 1].duration_since(times[0]).as_secs_f64();
    (Measurement { rate, seconds, cpu_seconds, peak_mib, peak_descriptors }, scheduler.log())
}

fn delete_pods_and_events(cluster: &ControlPlane) {
    for api in [
        cluster.api("v1", "Pod", "pods", Some("default")),
        cluster.api("v1", "Event", "events", Some("default")),
    ] {
        let at_once = DeleteParams::default().grace_period(0);
        cluster.runtime().block_on_within(BULK_DEADLINE, async {
            let objects = api.list(&ListParams::default()).await.unwrap();
            let names: Vec<String> = objects.items.into_iter().filter_map(|it| it.metadata.name).collect();
            let deletions = stream::iter(&names).map(|name| api.delete(name, &at_once)).buffer_unordered(16);
            deletions.for_each(|deleted| async { drop(deleted.unwrap()) }).await;
        });
    }
}

#[test]
#[ignore = "needs a real control plane, built with Go"]
fn serve_binds_a_backlog_with_few_descriptors_and_logs_no_pod() {
    let cluster = ControlPlane::start(Options::default());
    create_nodes(&cluster, SMALL);
    create_pods(&cluster, SMALL);
    let (measured, log) = measure(&cluster, SMALL, program(), &["serve"]);
    assert!(measured.peak_descriptors < MAX_DESCRIPTORS, "{measured:?}");
    assert!(!log.contains("default/p"), "{log}");
}

#[test]
#[ignore = "benchmark: needs a dist build and a real control plane"]
fn benchmark_serve_against_kube_scheduler() {
    let mut schedulers: Vec<(&str, _, &[&str])> = vec![
        ("schedscope serve", measured_program(), &["serve"]),
        ("kube-scheduler", controlplane().to_owned(), &["kube-scheduler"]),
    ];
    if std::env::var_os("SCHEDSCOPE_SCHEDULER_1_34").is_some() {
        schedulers.push(("kube-scheduler v1.34", kube_scheduler_1_34(), &[]));
    }
    let cluster = ControlPlane::start(Options::default());
    let (size, rounds) = if is_smoke_test() { (SMALL, 1) } else { (WHOLE, ROUNDS) };
    create_nodes(&cluster, size);
    let print = |name: &str, turn: &str, it: &Measurement| {
        let Measurement { rate, seconds, cpu_seconds, peak_mib, peak_descriptors } = it;
        eprintln!(
            "{name:22}{turn:8}{rate:6.0}{seconds:9.1}{cpu_seconds:13.2}{peak_mib:10.0}{peak_descriptors:13}"
        );
    };
    eprintln!("SCHEDULER             TURN    PODS/S  SECONDS  CPU SECONDS  PEAK MIB  DESCRIPTORS");
    let mut results = vec![Vec::new(); schedulers.len()];
    for round in 0..rounds {
        // Each round starts with another scheduler.
        for index in (0..schedulers.len()).map(|i| (i + round) % schedulers.len()) {
            let (name, program, subcommand) = &schedulers[index];
            delete_pods_and_events(&cluster);
            create_pods(&cluster, size);
            let (measured, _) = measure(&cluster, size, program, subcommand);
            print(name, &(round + 1).to_string(), &measured);
            results[index].push(measured);
        }
    }
    let medians: Vec<Measurement> = results.iter().map(|turns| summarize(turns)).collect();
    for ((name, ..), median) in schedulers.iter().zip(&medians) {
        print(name, "median", median);
    }
    let (ours, others) = medians.split_first().unwrap();
    assert!(ours.peak_descriptors < MAX_DESCRIPTORS);
    if is_smoke_test() {
        return;
    }

    for theirs in others {
        assert!(ours.rate >= theirs.rate && ours.cpu_seconds <= theirs.cpu_seconds / 2.0);
        assert!(ours.peak_mib < theirs.peak_mib);
    }
}

/// Returns the median of each value, but the maximum of the descriptors.
fn summarize(turns: &[Measurement]) -> Measurement {
    let median = |field: fn(&Measurement) -> f64| {
        let mut values: Vec<f64> = turns.iter().map(field).collect();
        values.sort_by(f64::total_cmp);
        values[values.len() / 2]
    };
    Measurement {
        rate: median(|it| it.rate),
        seconds: median(|it| it.seconds),
        cpu_seconds: median(|it| it.cpu_seconds),
        peak_mib: median(|it| it.peak_mib),
        peak_descriptors: turns.iter().map(|it| it.peak_descriptors).max().unwrap(),
    }
}
