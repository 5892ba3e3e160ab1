//! Tests for recordings: round trips, deterministic replay and corruption detection.

mod browser;
mod bundled;
mod compare;
mod console;
mod corruption;
mod custom_plugin;
mod diff;
mod export;
mod extender_responses;
mod flight;
mod fuzz;
mod golden;
pub mod index;
mod leaks;
mod live_cluster;
mod live_history;
mod memory_limits;
mod notes;
mod observed_console;
mod outages;
mod page;
mod player;
pub mod privacy;
mod recorder;
mod redaction;
mod replay;
mod round_trip;
mod save;
mod session;
mod snapshots;
mod undo;
mod what_if;

use std::io::{self, Write};
use std::sync::{Arc, Mutex};

use schedscope_api::Time;
use schedscope_recording::recorder::RecorderOptions;
use schedscope_recording::{
    CheckReport, Compression, Header, Masking, ReadError, Record, RecordingReader, RecordingWriter,
    ReplayError, check,
};
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::testkit::sandboxes::START;
use schedscope_scheduler::SchedulerOptions;
use schedscope_scheduler::config::{ConfigLoadOptions, FeatureGates, SchedulerConfig};
use schedscope_scheduler::input::Input;
use schedscope_scheduler::plugins::registry::in_tree_registry;

/// Returns the default configuration for the in-tree plugins.
fn default_configuration() -> SchedulerConfig {
    let registry = in_tree_registry();
    let gates = FeatureGates::default();
    SchedulerConfig::with_defaults(ConfigLoadOptions {
        gates: &gates,
        has_plugin: &|name| registry.contains(name),
    })
}

fn header_of(config: &SchedulerConfig) -> Header {
    Header::new(config, &SchedulerOptions::default(), START, "test").unwrap()
}

pub fn header() -> Header {
    header_of(&default_configuration())
}

/// An in-memory writer whose contents can be inspected while it is in use.
#[derive(Clone, Debug, Default)]
pub struct MemoryWriter(Arc<Mutex<Vec<u8>>>);

impl MemoryWriter {
    pub fn bytes(&self) -> Vec<u8> {
        self.0.lock().unwrap().clone()
    }
}

impl Write for MemoryWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.lock().unwrap().extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Returns a complete recording of `inputs`, without decisions.
fn recording_of(inputs: &[(Time, Input)], compression: Compression, masking: Masking) -> Vec<u8> {
    let memory = MemoryWriter::default();
    let mut writer = RecordingWriter::new(memory.clone(), compression, &header(), masking).unwrap();
    for (at, input) in inputs {
        writer.input(*at, input, None).unwrap();
    }
    writer.end("end of test").unwrap();
    memory.bytes()
}

/// Reads records until the end of the recording or the first error.
fn read(bytes: &[u8]) -> (Vec<Record>, Option<ReadError>) {
    let mut records = Vec::new();
    let mut reader = match RecordingReader::new(bytes) {
        Ok(reader) => reader,
        Err(error) => return (records, Some(error)),
    };
    loop {
        match reader.next_entry() {
            Ok(Some(entry)) => records.push(entry.record),
            Ok(None) => return (records, None),
            Err(error) => return (records, Some(error)),
        }
    }
}

/// Reads all records of a valid recording.
fn records(bytes: &[u8]) -> Vec<Record> {
    let (records, error) = read(bytes);
    assert!(error.is_none(), "{error:?}");
    records
}

/// Returns a copy of a recording with `change` applied to its records.
fn rewritten(bytes: &[u8], change: impl FnOnce(&mut Vec<Record>)) -> Vec<u8> {
    let header = RecordingReader::new(bytes).unwrap().header().clone();
    let mut list = records(bytes);
    change(&mut list);
    let memory = MemoryWriter::default();
    let mut writer =
        RecordingWriter::new(memory.clone(), Compression::None, &header, Masking::default()).unwrap();
    for record in list {
        writer.record(&record).unwrap();
    }
    memory.bytes()
}

/// Replays a recording and compares the results with the recorded ones.
fn checked(bytes: &[u8]) -> (CheckReport, Result<(), ReplayError>) {
    let mut report = CheckReport::default();
    let outcome = check(&mut || Ok(bytes), &in_tree_registry(), &mut report);
    (report, outcome)
}

/// Records a sandbox with the default configuration during `run`.
pub fn record_with(sandbox: &mut Sandbox, run: impl FnOnce(&mut Sandbox)) -> Vec<u8> {
    session::record_from_now(sandbox, &header(), RecorderOptions::default(), run)
}
