//! Tests the index of a recording: finding segments by time and by name, and reading one without the others.

use std::fs;
use std::path::Path;
use std::time::Duration;

use schedscope_api::objects::Pod;
use schedscope_api::{Object, Time};
use schedscope_debugger::PositionSpec;
use schedscope_recording::input_group::changed_object;
use schedscope_recording::{
    Compression, Gap, InvalidRecord, Masking, Part, ReadError, Record, RecordingIndex, RecordingWriter,
    Replayer, decisions_checksum, join,
};
use schedscope_sandbox::testkit::sandboxes::{START, api_of, node, pod};
use schedscope_scheduler::input::Input;
use schedscope_scheduler::plugins::registry::in_tree_registry;

use super::{MemoryWriter, checked, header, records};

const HOUR: Duration = Duration::from_secs(3_600);
const MINUTE: Duration = Duration::from_secs(60);

/// Returns an observed recording of three hourly segments, the last after a gap. In hour N, the pod `web-N-x` of
/// `owner-N` is created, a minute later it is bound, and after another the pod of the hour before is deleted.
pub fn three_hours(start: Time, compression: Compression) -> Vec<u8> {
    let (memory, mut header) = (MemoryWriter::default(), header().as_observed());
    header.start = start;
    let mut writer = RecordingWriter::new(memory.clone(), compression, &header, Masking::default()).unwrap();
    let mut replayer = Replayer::new(&header, &in_tree_registry(), false).unwrap();
    let mut previous = None;
    for hour in 0..3 {
        let at = start + hour * HOUR;
        let owner = format!(
            ", uid: u{hour}, ownerReferences: [{{apiVersion: example.com/v1, kind: Set, name: owner-{hour}, uid: o}}]"
        );
        let api = api_of(&(node("the-node", "4") + &pod(&format!("web-{hour}-x"), "1", &owner, "")));
        let pending = Pod::clone(api.objects().pods.values().next().unwrap());
        let mut bound = pending.clone();
        bound.spec.node_name = "the-node".into();
        bound.status.phase = "Running".into();
        let (pending, bound) = (Object::from(pending), Object::from(bound));
        let mut inputs = Vec::new();
        if hour == 0 {
            let nodes = api.objects().iter().filter(|object| matches!(object, Object::Node(_)));
            inputs.extend(nodes.map(|node| (at, Input::Added(node))));
        } else {
            writer.snapshot(at, replayer.scheduler(), (hour == 2).then_some(Gap::Lost(7))).unwrap();
        }
        inputs.extend([
            (at, Input::Added(pending.clone())),
            (at + MINUTE, Input::Timeout),
            (at + MINUTE, Input::Updated { old: pending, new: bound.clone() }),
        ]);
        inputs.extend(previous.replace(bound).map(|pod| (at + 2 * MINUTE, Input::Deleted(pod))));
        for (at, input) in inputs {
            replayer.input(at, input.clone());
            writer.input(at, &input, decisions_checksum(replayer.effects())).unwrap();
        }
    }
    writer.end("end of test").unwrap();
    memory.bytes()
}

/// Returns the same recording as a plain file, a compressed one, and a compressed one whose index is made by a join.
fn all_forms() -> [Vec<u8>; 3] {
    let (plain, mut joined) = (three_hours(START, Compression::None), Vec::new());
    let part = Part { name: "plain".to_owned(), source: Ok(plain.as_slice()) };
    join([part], &mut joined, Compression::Zstd, "").unwrap();
    [plain, three_hours(START, Compression::Zstd), joined]
}

fn index_of(bytes: &[u8]) -> RecordingIndex {
    RecordingIndex::of_bytes("test", bytes.into()).unwrap()
}

fn names(events: impl Iterator<Item = Result<(Time, Input), InvalidRecord>>) -> Vec<String> {
    events.map(|event| changed_object(&event.unwrap().1).unwrap().1.name.to_string()).collect()
}

#[test]
fn segments_are_found_by_time_and_by_name() {
    for bytes in all_forms() {
        assert!(checked(&bytes).1.is_ok());
        let index = index_of(&bytes);
        let found: Vec<_> =
            index.segments().iter().map(|it| (it.start - START, it.end - START, it.gap)).collect();
        let last = (2 * HOUR, 2 * HOUR + 2 * MINUTE, Some(Gap::Lost(7)));
        assert_eq!(found, [(Duration::ZERO, MINUTE, None), (HOUR, HOUR + 2 * MINUTE, None), last]);
        assert!(index.damage().is_empty() && !index.has_rewinds());
        assert!(index.segments().iter().all(|segment| segment.header().observed));
        assert_eq!([59, 60, 600].map(|minutes| index.segment_at(START + minutes * MINUTE)), [0, 1, 2]);
        for (name, expected) in [
            ("web-0-x", [true, true, false]),
            ("owner-2", [false, false, true]),
            ("web", [true, true, true]),
            ("we", [false, false, false]),
        ] {
            let found: Vec<_> = index.segments().iter().map(|segment| segment.may_mention(name)).collect();
            assert_eq!(found, expected, "{name}");
        }
    }
}

#[test]
fn segment_has_its_objects_and_its_watch_events() {
    for bytes in all_forms() {
        let segment = index_of(&bytes).segments()[2].read().unwrap();
        let objects = segment.objects().unwrap();
        let pods: Vec<_> =
            objects.pods.values().map(|it| (&*it.metadata.name, &*it.spec.node_name)).collect();
        assert_eq!((objects.len(), pods), (2, vec![("web-1-x", "the-node")]));
        assert_eq!(names(segment.events()), ["web-2-x", "web-2-x", "web-1-x"]);
        assert_eq!(names(segment.events_mentioning("owner-1")), ["web-1-x"]);
        // The binding refers to the pod's first event, which does not contain the node.
        assert_eq!(names(segment.events_mentioning("the-node")), names(segment.events()));
    }
}

#[test]
fn compressed_recording_without_an_index_is_scanned() {
    let bytes = fs::read(super::golden::directory().join("format-4.rec.zst")).unwrap();
    let records = records(&bytes);
    let index = index_of(&bytes);
    assert_eq!(index.segments().len(), records.iter().filter(|it| matches!(it, Record::Snapshot(_))).count());
    let expected = records.into_iter().filter_map(|record| match record {
        Record::Input { at, input, .. } if changed_object(&input).is_some() => Some((at, *input)),
        _ => None,
    });
    let mut found = Vec::new();
    for segment in index.segments() {
        found.extend(segment.read().unwrap().events().map(Result::unwrap));
    }
    assert_eq!(found, expected.collect::<Vec<_>>());
}

#[test]
fn damage_in_one_segment_is_reported_and_leaves_the_others_readable() {
    let mut bytes = three_hours(START, Compression::Zstd);
    let tags: Vec<_> = (0..bytes.len()).filter(|at| bytes[*at..].starts_with(b"schedscope-index")).collect();
    bytes[tags[1] - 200] ^= 0xff;
    let index = index_of(&bytes);
    let is_readable: Vec<_> = index.segments().iter().map(|segment| segment.read().is_ok()).collect();
    assert_eq!(is_readable, [true, false, true]);
}

#[test]
#[ignore = "slow"]
fn damaged_or_truncated_file_never_loses_events_silently() {
    let intact = three_hours(START, Compression::Zstd);
    let events = |bytes: &[u8]| {
        let index =
            RecordingIndex::of_bytes("test", bytes.into()).ok().filter(|it| it.damage().is_empty())?;
        let segments = index.segments().iter();
        segments.map(|it| Some((it.start, names(it.read().ok()?.events())))).collect::<Option<Vec<_>>>()
    };
    let expected = events(&intact).unwrap();
    for at in (0..intact.len()).step_by(7) {
        let mut flipped = intact.clone();
        flipped[at] ^= 1 << (at % 8);
        assert!(events(&flipped).is_none_or(|found| found == expected), "byte {at}");
        assert_eq!(events(&intact[..at]), None, "truncated at {at}");
    }
}

#[test]
fn history_has_a_gap_after_a_restart_and_after_a_missing_file() {
    let directory = tempfile::tempdir().unwrap();
    let write = |name: &str, bytes: &[u8]| {
        fs::write(directory.path().join(name), bytes).unwrap();
        Some(directory.path().join(name))
    };
    let [first, second, third] = [0, 3, 6].map(|hour| three_hours(START + hour * HOUR, Compression::Zstd));
    let removed = Some(directory.path().join("removed"));
    let index = RecordingIndex::of_history(
        [
            vec![write("a", &first[..first.len() - 5])],
            vec![write("b", &second), removed, write("c", &third), write("d", &third[..20])],
        ],
        Time::ZERO,
    )
    .unwrap();
    let starts: Vec<_> = index.segments().iter().step_by(3).map(|it| (it.gap, it.is_restart)).collect();
    assert_eq!(starts, [(None, false), (Some(Gap::Unknown), true), (Some(Gap::Unknown), false)]);
    assert!(index.damage().is_empty(), "{:?}", index.damage());
    let nothing = RecordingIndex::of_history([vec![Some(Path::new("no such file").to_owned())]], Time::ZERO);
    assert!(matches!(nothing, Err(ReadError::NotARecording(_))));
}

#[test]
fn time_of_day_is_its_latest_occurrence() {
    let time = |text: &str| Time::parse_rfc3339(text).unwrap();
    let span = (time("2026-03-01T02:00:00Z"), time("2026-03-02T04:00:00Z"));
    for (text, expected) in [
        ("03:10", "2026-03-02T03:10:00Z"),
        ("3:10:04Z", "2026-03-02T03:10:04Z"),
        ("04:01", "2026-03-01T04:01:00Z"),
        ("00:30+02:00", "2026-03-01T22:30:00Z"),
        ("22:00-05:00", "2026-03-02T03:00:00Z"),
    ] {
        assert_eq!(text.parse::<PositionSpec>().unwrap().time_within(span), Some(time(expected)), "{text}");
    }
    assert_eq!("01:00".parse::<PositionSpec>().unwrap().time_within((span.0, span.0 + HOUR)), None);
    assert!(["24:00", "03:60", "03:"].iter().all(|text| text.parse::<PositionSpec>().is_err()));
}
