//! Tests for the recorder: owner-only file permissions, a flush every second, shutdown, and no dropped
//! inputs.

use std::io;
use std::io::Write;
use std::time::Duration;

use schedscope_recording::recorder::{Recorder, RecorderError, RecorderOptions};
use schedscope_recording::{InputSink, Record};
use schedscope_sandbox::testkit::sandboxes::START;
use schedscope_scheduler::input::Input;
use schedscope_scheduler::plugins::registry::in_tree_registry;

use super::{MemoryWriter, header, read, records};
use crate::support::wait::{pause, wait_for};

/// A writer that simulates a slow or full disk.
struct Disk {
    memory: MemoryWriter,
    pause: Duration,
    free_bytes: usize,
}

impl Write for Disk {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        // Real time: disk latency is the injected fault.
        pause(self.pause);
        self.free_bytes =
            self.free_bytes.checked_sub(bytes.len()).ok_or_else(|| io::Error::other("no space left"))?;
        self.memory.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[test]
fn slow_disk_applies_backpressure_and_loses_nothing() {
    let memory = MemoryWriter::default();
    let disk = Disk { memory: memory.clone(), pause: Duration::from_micros(50), free_bytes: usize::MAX };
    let (recorder, mut log) = Recorder::start(Box::new(disk), &header(), RecorderOptions::default()).unwrap();
    let scheduler = header().scheduler(&in_tree_registry(), false).unwrap();
    let times: Vec<_> = (0..10_000).map(|n| START + Duration::from_millis(n)).collect();
    for at in &times {
        log.record(*at, &Input::Timeout, &[], &scheduler);
    }
    log.finish(&scheduler, "done");
    let stats = recorder.finish().unwrap();
    assert_eq!(stats.inputs, 10_000);
    assert!(stats.waits > 0 && stats.waited_ns > 0, "{stats:?}");
    let bytes = memory.bytes();
    let written = records(&bytes).into_iter().filter_map(|record| match record {
        Record::Input { at, .. } => Some(at),
        _ => None,
    });
    assert_eq!(written.collect::<Vec<_>>(), times);
}

#[test]
fn a_full_disk_ends_the_recording_and_not_the_session() {
    let memory = MemoryWriter::default();
    let disk = Disk { memory: memory.clone(), pause: Duration::ZERO, free_bytes: 20_000 };
    let (recorder, mut log) = Recorder::start(Box::new(disk), &header(), RecorderOptions::default()).unwrap();
    let scheduler = header().scheduler(&in_tree_registry(), false).unwrap();
    for _ in 0..20_000 {
        log.record(START, &Input::Timeout, &[], &scheduler);
    }
    assert_eq!(log.status().unwrap().failure.as_deref(), Some("no space left"));
    log.finish(&scheduler, "done");
    assert_eq!(recorder.finish().unwrap_err().to_string(), "writing the recording: no space left");
    let (records, error) = read(&memory.bytes());
    assert!(!records.is_empty() && error.is_some(), "the written part is readable");
}

#[test]
fn inputs_are_flushed_while_the_recording_is_still_open() {
    let memory = MemoryWriter::default();
    let sink = io::BufWriter::with_capacity(1 << 20, memory.clone());
    let (recorder, mut log) = Recorder::start(Box::new(sink), &header(), RecorderOptions::default()).unwrap();
    let scheduler = header().scheduler(&in_tree_registry(), false).unwrap();
    log.record(START, &Input::Timeout, &[], &scheduler);
    wait_for("the periodic flush", || !read(&memory.bytes()).0.is_empty());
    drop(log);
    recorder.finish().unwrap();
    let all = records(&memory.bytes());
    assert_eq!(all.last(), Some(&Record::End { inputs: 1, reason: "closed".to_owned() }));
}

#[test]
fn existing_file_is_not_overwritten() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("a.rec");
    std::fs::write(&path, "mine").unwrap();
    let error = Recorder::create(&path, &header(), RecorderOptions::default()).unwrap_err();
    assert!(matches!(error, RecorderError::File(error) if error.kind() == std::io::ErrorKind::AlreadyExists));
    assert_eq!(std::fs::read_to_string(&path).unwrap(), "mine");
    let elsewhere = directory.path().join("no/a.rec");
    let error = Recorder::create(&elsewhere, &header(), RecorderOptions::default()).unwrap_err();
    assert!(matches!(error, RecorderError::File(error) if error.kind() == std::io::ErrorKind::NotFound));
}

#[cfg(unix)]
#[test]
fn recording_file_is_accessible_only_to_its_owner() {
    use std::os::unix::fs::PermissionsExt as _;
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("a.rec");
    let (recorder, log) = Recorder::create(&path, &header(), RecorderOptions::default()).unwrap();
    drop(log);
    recorder.finish().unwrap();
    assert_eq!(std::fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
}
