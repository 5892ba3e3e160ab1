//! Replays one permanent golden recording per format version and checks that the decisions are unchanged.

use std::fs;
use std::path::{Path, PathBuf};

use schedscope::api::Time;
use schedscope::recording::recorder::RecorderOptions;
use schedscope::recording::{Compression, ReadError, RecordingReader, ReplayError};
use schedscope::sandbox::sample;

use super::session::recorded;
use super::{checked, records};

fn directory() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/recordings")
}

/// Records a complete run of the sample cluster, with a marker, a note and a pod that is popped out of order.
fn sample_recording(compression: Compression) -> Vec<u8> {
    let options = RecorderOptions { compression, digest_interval_min: 10, ..RecorderOptions::default() };
    let (mut sandbox, recorder, memory) = recorded(&sample::source().text, options);
    sandbox.mark("loaded");
    sandbox.note("everything before this was loaded");
    let last = sandbox.scheduler().view().active_q.last().unwrap().pod.key();
    assert!(sandbox.pop(&last));
    schedscope::sandbox::run::run_until_idle(&mut sandbox);
    sandbox.finish_recording("at rest");
    recorder.finish().unwrap();
    memory.bytes()
}

/// Run `UPDATE_RECORDINGS=1 cargo test recordings::golden` to write missing recordings of the current
/// version.
#[test]
fn recordings_of_every_version_are_replayed() {
    let files = [
        ("format-1.rec", Compression::None),
        ("format-1.rec.zst", Compression::Zstd),
        ("format-2.rec.zst", Compression::Zstd),
        ("format-3.rec.zst", Compression::Zstd),
    ];
    for (name, compression) in files {
        let path = directory().join(name);
        if !path.exists() && std::env::var_os("UPDATE_RECORDINGS").is_some() {
            fs::write(&path, sample_recording(compression)).unwrap();
        }
        let bytes = fs::read(&path).unwrap();
        assert_eq!(RecordingReader::new(&bytes[..]).unwrap().header().source, "test");
        let (report, outcome) = checked(&bytes);
        assert!(outcome.is_ok(), "{name}: {}", outcome.unwrap_err());
        assert_eq!((report.marks, report.end.as_deref()), (2, Some("at rest")));
        assert!(report.inputs > 100 && report.last > Time::ZERO);
        assert!(records(&bytes).len() > 100);
    }
}

#[test]
fn truncated_golden_recording_reports_its_progress() {
    let bytes = fs::read(directory().join("format-1.rec")).unwrap();
    let (report, outcome) = checked(&bytes[..bytes.len() * 2 / 3]);
    assert!(matches!(outcome, Err(ReplayError::Read(ReadError::Truncated { .. }))));
    assert!(report.inputs > 10 && report.end.is_none());
}
