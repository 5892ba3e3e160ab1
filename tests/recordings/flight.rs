//! Tests the flight recorder without a cluster: its limits, its outputs, slow and full disks, and automatic saves.

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, RwLock};
use std::time::{Duration, SystemTime};

use schedscope_api::objects::Pod;
use schedscope_api::{Kind, NamespacedName};
use schedscope_cluster::control::Leadership;
use schedscope_cluster::informers::Report;
use schedscope_debugger::PositionSpec;
use schedscope_debugger::breakpoints::Condition;
use schedscope_debugger::search::SeekTo;
use schedscope_recording::{Compression, Gap, InputSink, Mark, MarkKind, Part, Record, join};
use schedscope_sandbox::testkit::sandboxes::{START, node, pod};
use schedscope_scheduler::effect::EffectKind;
use schedscope_scheduler::input::Input;
use schedscope_scheduler::plugins::registry::in_tree_registry;
use schedscope_session::flight::{DiskSettings, FlightError, FlightSettings, Loss, open_segments};
use schedscope_session::{BackTo, NavigateCommand};

use super::live_cluster::{Cluster, settings};
use super::{MemoryWriter, checked, records};
use crate::support::process::Command;
use crate::support::wait::within_deadline;

fn cluster(settings: FlightSettings) -> Cluster {
    Cluster::with_settings(&node("a", "4"), settings)
}

fn metric(cluster: &Cluster, name: &str) -> f64 {
    let text = cluster.flight.metrics();
    let value = text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
    value.unwrap_or_else(|| panic!("{name} is missing from:\n{text}")).parse().unwrap()
}

/// Ends the session, and returns what a stream of the whole ring contains.
fn close_and_stream(cluster: &Cluster) -> Vec<u8> {
    cluster.flight.close(cluster.now, cluster.engine.scheduler());
    let mut stream = cluster.flight.stream(Duration::MAX).unwrap();
    let chunks = move || std::iter::from_fn(|| stream.blocking_recv()).flat_map(Result::unwrap).collect();
    within_deadline("the end of the stream", chunks)
}

fn files(directory: &Path) -> Vec<PathBuf> {
    let mut files: Vec<_> =
        std::fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()).collect();
    files.sort();
    files
}

#[test]
fn the_ring_covers_its_duration_and_at_most_one_more_segment() {
    let mut cluster = cluster(FlightSettings { duration: Duration::from_secs(80), ..settings(256 << 20) });
    cluster.churn(0..60);
    let bytes = close_and_stream(&cluster);
    cluster.assert_replays_to_its_state(&bytes);
    let Record::Snapshot(first) = &records(&bytes)[0] else { panic!("no snapshot") };
    assert!((80..=90).contains(&(cluster.now - first.at).as_secs()), "{:?}", cluster.now - first.at);
}

#[test]
fn large_objects_count_with_their_real_size() {
    let mut cluster = Cluster::new(&(node("a", "4") + &pod("one", "1", "", "")), 2 << 20);
    let mut versions = Vec::new();
    for version in 0..48 {
        let cached = cluster.engine.informers().objects().pods.get(&NamespacedName::new("default", "one"));
        let mut pod = Pod::clone(cached.unwrap());
        let text: Arc<str> = "x".repeat(128 << 10).into();
        versions.push(Arc::downgrade(&text));
        pod.metadata.annotations = [("large".into(), text)].into_iter().collect();
        pod.metadata.resource_version = format!("v{version}");
        cluster.report(Kind::Pod, Report::Applied(pod.into()));
    }
    cluster.poll_until("at most 2 MiB are retained", |_| {
        versions.iter().filter(|text| text.strong_count() > 0).count() <= 16
    });
}

#[test]
fn a_console_that_falls_behind_the_ring_continues_at_its_oldest_segment() {
    let mut cluster = cluster(FlightSettings { duration: Duration::from_secs(8), ..settings(256 << 20) });
    cluster.churn(0..1);
    cluster.send(NavigateCommand::Back(BackTo::Cycle));
    // Simulated minutes pass between two reads of the history thread.
    cluster.churn(1..30);
    let view = cluster.send(NavigateCommand::Seek(SeekTo::Position(0)));
    let shown = view.shown.as_ref().unwrap();
    assert!((27..=28).contains(&shown.scheduler.counts.cycles), "{:?}", shown.scheduler.counts);
    let view = cluster.send(NavigateCommand::Seek(SeekTo::At(PositionSpec::Percent(95))));
    assert_eq!(view.shown.as_ref().unwrap().scheduler.counts.cycles, 30);
}

#[test]
fn only_two_recordings_are_streamed_at_a_time() {
    let cluster = cluster(settings(64 << 20));
    // The ring is not polled, so each stream waits for the final state.
    let streams = [(); 2].map(|()| cluster.flight.stream(Duration::MAX).unwrap());
    assert!(matches!(cluster.flight.stream(Duration::MAX), Err(FlightError::Busy)));
    drop(streams);
    crate::support::wait::wait_for("a stream is possible again", || {
        cluster.flight.stream(Duration::MAX).is_ok()
    });
}

/// A sink that blocks while `gate` is locked, and fails while `is_full` is set.
#[derive(Clone, Default)]
struct Disk {
    memory: MemoryWriter,
    gate: Arc<RwLock<()>>,
    is_blocked: Arc<AtomicBool>,
    is_full: Arc<AtomicBool>,
}

impl Write for Disk {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.is_blocked.store(self.gate.try_read().is_err(), Ordering::SeqCst);
        drop(self.gate.read());
        if self.is_full.load(Ordering::SeqCst) {
            return Err(io::ErrorKind::StorageFull.into());
        }
        // A disk fills up in the middle of a line.
        self.memory.write(&bytes[..bytes.len().min(100)])
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn recorded_to(disk: &Disk, compression: Compression) -> Cluster {
    let mut cluster = cluster(FlightSettings { duration: Duration::from_secs(40), ..settings(256 << 20) });
    cluster.flight.start_segment(cluster.now, cluster.engine.scheduler());
    cluster.flight.record_to("a.rec".into(), disk.clone(), compression).unwrap();
    cluster.poll_until("the snapshot is written", |it| it.flight.recording().unwrap().stats.bytes > 0);
    cluster
}

/// Checks that the recording has one gap, which is counted, and that all other inputs replay.
fn assert_one_gap(mut cluster: Cluster, disk: &Disk, loss: Loss) {
    assert!(loss.gaps == 1 && loss.inputs > 0, "{loss:?}");
    assert!(
        cluster.events.iter().any(|event| event.starts_with("inputs are being lost")),
        "{:?}",
        cluster.events
    );
    let lost = metric(&cluster, "schedscope_history_lost_inputs_total{output=\"record\"}");
    assert_eq!(lost.to_string(), loss.inputs.to_string());
    cluster.poll_until("the gap has ended", |it| it.events.iter().any(|event| event.starts_with("gap of")));
    cluster.flight.close(cluster.now, cluster.engine.scheduler());
    let status = cluster.flight.finish().unwrap().unwrap();
    // For each of 31 pods: added, a cycle, the bind's result, updated and deleted.
    assert_eq!((status.stats.inputs + loss.inputs, status.failure), (31 * 5, None));
    let bytes = disk.memory.bytes();
    cluster.assert_replays_to_its_state(&bytes);
    let gap = |record: Record| if let Record::Snapshot(snapshot) = record { snapshot.gap } else { None };
    assert_eq!(records(&bytes).into_iter().filter_map(gap).collect::<Vec<_>>(), [Gap::Lost(loss.inputs)]);
}

#[test]
fn a_cluster_that_exceeds_the_memory_budget_is_recorded_without_gaps() {
    let mut cluster = cluster(settings(1 << 10));
    cluster.flight.start_segment(cluster.now, cluster.engine.scheduler());
    cluster.flight.record_to("a.rec".into(), Disk::default(), Compression::None).unwrap();
    for n in 1..=3 {
        cluster.create(&pod(&format!("pod-{n}"), "1m", "", ""));
        assert_eq!(cluster.flight.recording().unwrap().loss, Loss::default());
        cluster.poll_until("the pod is written", |it| it.flight.recording().unwrap().stats.inputs >= n);
    }
}

#[test]
fn a_blocked_writer_causes_a_gap_and_does_not_stall_scheduling() {
    let disk = Disk::default();
    let mut cluster = recorded_to(&disk, Compression::None);
    let gate = disk.gate.write().unwrap();
    cluster.churn(0..1);
    cluster.poll_until("the writer is blocked", |_| disk.is_blocked.load(Ordering::SeqCst));
    cluster.churn(1..31);
    let loss = cluster.flight.recording().unwrap().loss;
    drop(gate);
    assert_one_gap(cluster, &disk, loss);
}

#[test]
fn a_full_disk_causes_a_gap_and_the_recording_continues_when_there_is_space() {
    let disk = Disk::default();
    let mut cluster = recorded_to(&disk, Compression::Zstd);
    disk.is_full.store(true, Ordering::SeqCst);
    cluster.churn(0..1);
    cluster
        .poll_until("the failure is reported", |it| it.events.iter().any(|event| event.contains("retrying")));
    assert!(metric(&cluster, "schedscope_history_output_failing{output=\"record\"}") > 0.0);
    cluster.churn(1..31);
    let loss = cluster.flight.recording().unwrap().loss;
    disk.is_full.store(false, Ordering::SeqCst);
    assert_one_gap(cluster, &disk, loss);
}

#[test]
fn a_disk_that_stays_full_is_an_error_at_the_end() {
    let disk = Disk::default();
    let cluster = recorded_to(&disk, Compression::None);
    disk.is_full.store(true, Ordering::SeqCst);
    cluster.flight.close(cluster.now, cluster.engine.scheduler());
    assert!(matches!(cluster.flight.finish(), Err(FlightError::Write(_))));
}

#[test]
fn a_redacted_session_saves_no_names() {
    let mut settings = FlightSettings { duration: Duration::from_secs(16), ..settings(256 << 20) };
    settings.format.redact_with = Some(in_tree_registry());
    let mut cluster = Cluster::with_settings(&(node("a", "4") + &node("payroll", "4")), settings);
    cluster.churn(0..10);
    cluster.create(&pod("invoices", "1", "", ""));
    cluster.step();
    let bytes = close_and_stream(&cluster);
    let (report, outcome) = checked(&bytes);
    assert!(outcome.is_ok() && report.inputs > 10, "{outcome:?} {report:?}");
    let mut text = Vec::new();
    join([Part { name: String::new(), source: Ok(&bytes[..]) }], &mut text, Compression::None, "").unwrap();
    let text = String::from_utf8(text).unwrap();
    assert!(!text.contains("payroll") && !text.contains("invoices"), "{text}");
}

#[test]
fn a_redacted_session_continues_after_a_condition_from_before_its_start() {
    let manifest = node("a", "4") + &pod("large", "8", "", "");
    let mut earlier = Cluster::new(&manifest, 256 << 20);
    earlier.engine.set_leadership(Leadership::Unguarded, earlier.now);
    earlier.step();
    let condition = earlier.engine.take_cluster_effects().find_map(|effect| match effect.kind {
        EffectKind::PatchPodStatus { condition, .. } => condition,
        _ => None,
    });
    let mut rejected = Pod::clone(earlier.engine.informers().objects().pods.values().next().unwrap());
    rejected.status.conditions.push(condition.unwrap());

    let mut settings = settings(256 << 20);
    settings.format.redact_with = Some(in_tree_registry());
    let mut cluster = cluster(settings);
    cluster.report(Kind::Pod, Report::Applied(rejected.into()));
    cluster.step();
    cluster.churn(0..3);
    let (report, outcome) = checked(&close_and_stream(&cluster));
    assert!(outcome.is_ok() && report.end.is_some() && report.inputs > 10, "{outcome:?} {report:?}");
}

#[test]
fn a_pod_that_was_rejected_while_observing_gets_its_condition_after_arming() {
    let mut cluster = Cluster::new(&(node("a", "4") + &pod("large", "8", "", "")), 256 << 20);
    cluster.step();
    assert_eq!(cluster.engine.take_cluster_effects().count(), 0);
    cluster.engine.set_leadership(Leadership::Unguarded, cluster.now);
    cluster.step();
    let mut effects = cluster.engine.take_cluster_effects();
    assert!(
        effects.any(|effect| matches!(effect.kind, EffectKind::PatchPodStatus { condition: Some(_), .. }))
    );
}

#[test]
fn a_missing_segment_on_disk_is_a_gap() {
    let directory = tempfile::tempdir().unwrap();
    stop(&run_process(directory.path(), 1 << 30, 0));
    std::fs::remove_file(&files(directory.path())[5]).unwrap();
    let bytes = joined(directory.path(), 0);
    let gaps = records(&bytes).into_iter().filter_map(|record| match record {
        Record::Snapshot(snapshot) => snapshot.gap,
        _ => None,
    });
    assert_eq!(gaps.collect::<Vec<_>>(), [Gap::Unknown]);
    assert!(checked(&bytes).1.is_ok());
}

#[test]
fn a_damaged_segment_on_disk_is_reported_and_the_others_are_saved() {
    let directory = tempfile::tempdir().unwrap();
    stop(&run_process(directory.path(), 1 << 30, 0));
    let save = || {
        let mut command = Command::schedscope();
        command.args(["recording", "save", "-o", "-", "--from"]).arg(directory.path()).output().unwrap()
    };
    let (whole, files) = (save(), files(directory.path()));
    assert_eq!(whole.status.code(), Some(0));
    let mut flipped = zstd::decode_all(std::fs::File::open(&files[5]).unwrap()).unwrap();
    let middle = flipped.len() / 2;
    flipped[middle] ^= 0x10;
    std::fs::write(&files[5], zstd::encode_all(&flipped[..], 0).unwrap()).unwrap();
    std::fs::write(&files[9], [0; 4096]).unwrap();
    for truncated in [&files[13], files.last().unwrap()] {
        let bytes = std::fs::read(truncated).unwrap();
        std::fs::write(truncated, &bytes[..bytes.len() / 2]).unwrap();
    }

    let damaged = save();
    let message = String::from_utf8_lossy(&damaged.stderr);
    assert_eq!(damaged.status.code(), Some(1), "{message}");
    let named = (0..files.len()).filter(|&i| message.contains(files[i].to_str().unwrap()));
    assert_eq!(named.collect::<Vec<_>>(), [5, 9, 13], "{message}");
    let (report, outcome) = checked(&damaged.stdout);
    assert!(outcome.is_ok() && report.gaps.len() == 3, "{outcome:?}, {message}");
    assert!(report.inputs > checked(&whole.stdout).0.inputs / 2);

    files.iter().for_each(|file| std::fs::write(file, [0; 4096]).unwrap());
    assert_eq!(save().status.code(), Some(2));
}

/// Runs a process that started `age` seconds after the first, and writes 20 segments to `directory`.
fn run_process(directory: &Path, bytes_max: u64, age: u64) -> Cluster {
    let disk = Some(DiskSettings { directory: directory.to_owned(), bytes_max });
    let mut settings = FlightSettings { disk, ..settings(256 << 20) };
    settings.format.header.start = START + Duration::from_secs(age);
    let mut cluster = cluster(settings);
    for i in 0..20 {
        cluster.flight.start_segment(cluster.now, cluster.engine.scheduler());
        cluster.churn(i..i + 1);
    }
    cluster
}

fn stop(cluster: &Cluster) {
    cluster.flight.close(cluster.now, cluster.engine.scheduler());
    cluster.flight.finish().unwrap();
}

fn joined(directory: &Path, n_previous: usize) -> Vec<u8> {
    let mut bytes = Vec::new();
    join(open_segments(directory, n_previous, Duration::MAX).unwrap(), &mut bytes, Compression::None, "")
        .unwrap();
    bytes
}

#[test]
fn a_stream_includes_the_segments_that_are_only_on_disk() {
    let directory = tempfile::tempdir().unwrap();
    let disk = Some(DiskSettings { directory: directory.path().to_owned(), bytes_max: 1 << 30 });
    let mut cluster =
        cluster(FlightSettings { disk, duration: Duration::from_secs(80), ..settings(256 << 20) });
    for i in 1..=40 {
        cluster.flight.start_segment(cluster.now, cluster.engine.scheduler());
        cluster.churn(i..i + 1);
        if i % 10 == 0 {
            cluster.poll_until("the segments are on disk", |_| files(directory.path()).len() >= i);
        }
    }
    let bytes = close_and_stream(&cluster);
    cluster.flight.finish().unwrap();
    cluster.assert_replays_to_its_state(&bytes);
    let is_deletion = |record: &&Record| matches!(record, Record::Input { input, .. } if matches!(**input, Input::Deleted(_)));
    assert_eq!(records(&bytes).iter().filter(is_deletion).count(), 40);
}

#[test]
fn the_ring_on_disk_is_bounded_and_keeps_the_previous_process_until_the_space_is_needed() {
    const BYTES_MAX: u64 = 40_000;
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path();
    let size = |files: &[PathBuf]| files.iter().map(|file| file.metadata().unwrap().len()).sum::<u64>();
    let first = run_process(path, BYTES_MAX, 0);
    stop(&first);
    let of_first = files(path);
    assert!((2..20).contains(&of_first.len()) && size(&of_first) < BYTES_MAX * 6 / 10, "{of_first:?}");

    for file in &of_first {
        let file = std::fs::File::options().write(true).open(file).unwrap();
        file.set_modified(SystemTime::UNIX_EPOCH).unwrap();
    }
    let second = run_process(path, BYTES_MAX, 1_000);
    stop(&second);
    assert!(of_first.iter().all(|file| file.exists()));
    assert!(size(&files(path)) < BYTES_MAX * 11 / 10);
    first.assert_replays_to_its_state(&joined(path, 1));
    second.assert_replays_to_its_state(&joined(path, 0));

    // A third process finds no room, and removes the oldest segments.
    let third = run_process(path, BYTES_MAX / 2, 2_000);
    stop(&third);
    assert!(!of_first[0].exists());
    assert!(size(files(path).split_last().unwrap().1) <= BYTES_MAX / 2);
    second.assert_replays_to_its_state(&joined(path, 1));
    third.assert_replays_to_its_state(&joined(path, 0));
}

#[test]
fn a_trigger_saves_at_a_limited_rate_and_keeps_the_newest_files() {
    let directory = tempfile::tempdir().unwrap();
    let mut settings = settings(64 << 20);
    settings.autosave.triggers =
        vec![Condition::parse("pod ~ \"default/big-*\" && outcome == Unschedulable").unwrap()];
    settings.autosave.directory = Some(directory.path().to_owned());
    (settings.autosave.interval, settings.autosave.files_max) = (Duration::from_secs(60), 2);
    let mut cluster = cluster(settings);
    let count = |cluster: &Cluster, result: &str| {
        metric(cluster, &format!("schedscope_history_autosaves_total{{result=\"{result}\"}}")).to_string()
    };
    cluster.churn(0..3);
    assert!(files(directory.path()).is_empty());
    for round in 1..=3 {
        for name in [format!("big-{round}"), format!("big-{round}-too-soon")] {
            cluster.create(&pod(&name, "64", "", ""));
            cluster.step();
            cluster.report(Kind::Pod, Report::Deleted(NamespacedName::new("default", &*name)));
        }
        cluster.poll_until("the recording is saved", |it| it.events.len() == round);
        cluster.churn(round * 100..round * 100 + 15);
    }
    assert_eq!((count(&cluster, "saved"), count(&cluster, "rate_limited")), ("3".into(), "3".into()));
    let files = files(directory.path());
    assert_eq!(files.len(), 2);
    let (report, outcome) = checked(&std::fs::read(&files[1]).unwrap());
    assert!(outcome.is_ok() && report.marks == 3, "{outcome:?} {report:?}");
}

#[test]
fn the_recording_of_a_panic_ends_with_the_input_that_caused_it() {
    let directory = tempfile::tempdir().unwrap();
    let mut settings = settings(64 << 20);
    (settings.autosave.directory, settings.autosave.files_max) = (Some(directory.path().to_owned()), 1);
    let mut cluster = cluster(settings);
    cluster.churn(0..2);
    cluster.flight.sink().before_input(cluster.now, &Input::Timeout, cluster.engine.scheduler());
    cluster.flight.close_after_panic(cluster.now, cluster.engine.scheduler());
    let records = records(&std::fs::read(&files(directory.path())[0]).unwrap());
    let [
        ..,
        Record::Input { input, .. },
        Record::Mark(Mark { kind: MarkKind::Note, .. }),
        Record::End { .. },
    ] = &records[..]
    else {
        panic!("{records:?}")
    };
    assert_eq!(**input, Input::Timeout);
}
