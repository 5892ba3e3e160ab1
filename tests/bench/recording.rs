//! Measures how long the binary takes to answer from an observed recording of a day.
//!
//!     cargo bench --bench recording -- [--hours=24] [--keep=FILE.rec.zst] [--seeks=200]
//!
//! The recording has 500 nodes and 10,000 pods, of which 20 are replaced each second. Each replacement is bound to
//! the node that has just become the least loaded. It has only watch events: the predicted cycles are left out, so
//! that writing it takes minutes. Prints the shortest of three runs of each command, and the latency of seeks.
//! Without `--bench`, as under `cargo test`, the recording has only half a minute.

#![expect(clippy::print_stdout, clippy::disallowed_methods, reason = "it measures and prints")]

mod seeks;

use std::fs::File;
use std::io::BufWriter;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use schedscope_api::objects::{Node, Pod};
use schedscope_api::{Object, Time};
use schedscope_recording::{Compression, Header, Masking, RecordingWriter, Replayer, decisions_checksum};
use schedscope_sandbox::testkit::sandboxes::{START, api_of, node, pod};
use schedscope_scheduler::SchedulerOptions;
use schedscope_scheduler::config::{ConfigLoadOptions, FeatureGates, SchedulerConfig};
use schedscope_scheduler::input::Input;
use schedscope_scheduler::plugins::registry::in_tree_registry;

const NODES: u64 = 500;
const PODS: u64 = 10_000;
const PODS_PER_SECOND: u64 = 20;
/// Number of inputs in a segment, as in the recording of a sandbox.
const SEGMENT_INPUTS: u64 = 4 * (NODES + PODS);

struct Session {
    scheduler: Replayer,
    writer: RecordingWriter<BufWriter<File>>,
}

impl Session {
    fn start(path: &Path) -> Self {
        let (registry, gates) = (in_tree_registry(), FeatureGates::default());
        let has_plugin = |name: &str| registry.contains(name);
        let config =
            SchedulerConfig::with_defaults(ConfigLoadOptions { gates: &gates, has_plugin: &has_plugin });
        let header = Header::new(&config, &SchedulerOptions::default(), START, "day").unwrap().as_observed();
        let file = BufWriter::new(File::create_new(path).unwrap());
        Self {
            scheduler: Replayer::new(&header, &registry, false).unwrap(),
            writer: RecordingWriter::new(file, Compression::Zstd, &header, Masking::default()).unwrap(),
        }
    }

    fn input(&mut self, at: Time, input: &Input) {
        self.scheduler.input(at, input.clone());
        self.writer.input(at, input, decisions_checksum(self.scheduler.effects())).unwrap();
        if self.writer.inputs().is_multiple_of(SEGMENT_INPUTS) {
            self.writer.snapshot(at, self.scheduler.scheduler(), None).unwrap();
        }
    }
}

/// Returns the time at which replacement number `n` starts.
fn time_of(n: u64) -> Time {
    START + Duration::from_millis(1_000 + n * 1_000 / PODS_PER_SECOND)
}

fn record(path: &Path, n_replaced: u64) {
    let api = api_of(&(node("a", "32") + &pod("p", "1", ", labels: {app: job}", "")));
    let node_template = Node::clone(api.objects().node(&"a".into()).unwrap());
    let pod_template = Pod::clone(api.objects().pods.values().next().unwrap());
    let pod = |n: u64, is_bound: bool| {
        let mut pod = pod_template.clone();
        pod.metadata.name = format!("job-{n}").into();
        pod.metadata.uid = format!("uid-{n}").into();
        pod.metadata.resource_version = (2 * n + u64::from(is_bound)).to_string();
        pod.metadata.creation_timestamp = Some(n.checked_sub(PODS).map_or(START, time_of));
        if is_bound {
            pod.spec.node_name = format!("node-{}", n % NODES).into();
            pod.status.phase = "Running".to_owned();
        }
        Object::from(pod)
    };
    let mut session = Session::start(path);
    for n in 0..NODES {
        let mut node = node_template.clone();
        node.metadata.name = format!("node-{n}").into();
        node.metadata.uid = node.metadata.name.clone();
        session.input(START, &Input::Added(node.into()));
    }
    for n in 0..PODS {
        session.input(START, &Input::Added(pod(n, true)));
    }
    for n in 0..n_replaced {
        let (at, step, pending) = (time_of(n), Duration::from_millis(10), pod(PODS + n, false));
        session.input(at, &Input::Deleted(pod(n, true)));
        session.input(at + step, &Input::Added(pending.clone()));
        session.input(at + 2 * step, &Input::Updated { old: pending, new: pod(PODS + n, true) });
    }
    session.writer.end("end of the day").unwrap();
}

fn measure(args: &[&str]) {
    let run = || {
        let started = Instant::now();
        let output = Command::new(env!("CARGO_BIN_EXE_schedscope")).args(args).output().unwrap();
        // The recording has no workloads, so `pending` calls its answer inconclusive.
        assert!(matches!(output.status.code(), Some(0 | 3)), "{args:?}: {output:?}");
        started.elapsed()
    };
    println!("{:6.2} s  {}", run().min(run()).min(run()).as_secs_f64(), args.join(" "));
}

fn main() {
    let flag = |name: &str| std::env::args().find_map(|arg| arg.strip_prefix(name).map(str::to_owned));
    let (seconds, n_seeks) = if flag("--bench").is_some() { (24 * 3_600, 200) } else { (30, 2) };
    let seconds = flag("--hours=").map_or(seconds, |hours| 3_600 * hours.parse::<u64>().unwrap());
    let n_seeks = flag("--seeks=").map_or(n_seeks, |n| n.parse().unwrap());
    let directory = tempfile::tempdir().unwrap();
    let path = flag("--keep=").map_or_else(|| directory.path().join("day.rec.zst"), PathBuf::from);

    let n_replaced = seconds * PODS_PER_SECOND;
    let started = Instant::now();
    record(&path, n_replaced);
    println!(
        "recorded {seconds} s in {:.0?}: {} MiB",
        started.elapsed(),
        path.metadata().unwrap().len() >> 20
    );

    let file = path.to_str().unwrap();
    for n in [100, n_replaced / 2, n_replaced - 100] {
        measure(&["explain", &format!("job-{}", PODS + n), "--rec", file]);
        measure(&["pending", "--rec", &format!("{file}@{}", time_of(n).to_rfc3339())]);
    }

    seeks::measure(&path, n_seeks).unwrap();
}
