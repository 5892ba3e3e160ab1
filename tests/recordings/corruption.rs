//! Tests for reading truncated, corrupted and unrelated files.

use proptest::prelude::*;

use schedscope_api::Object;
use schedscope_api::objects::{Node, Pod};
use schedscope_recording::{Compression, Location, Masking, ReadError, Record, RecordingReader};
use schedscope_sandbox::testkit::sandboxes::START;
use schedscope_scheduler::input::{Command, Input};

use super::{checked, header, read, recording_of, records};

/// Returns a small recording that consists mostly of its header.
fn small_recording(compression: Compression) -> Vec<u8> {
    let mut node = Node::default();
    node.metadata.name = "n".into();
    let mut pod = Pod::default();
    pod.metadata.name = "p".into();
    pod.metadata.uid = "u".into();
    let inputs = [
        Input::Added(Object::from(node)),
        Input::Added(Object::from(pod)),
        Input::Command(Command::ScheduleOne),
    ];
    recording_of(&inputs.map(|input| (START, input)), compression, Masking::default())
}

/// Returns the offsets of the line feeds in an uncompressed recording.
fn line_ends(bytes: &[u8]) -> Vec<usize> {
    (0..bytes.len()).filter(|at| bytes[*at] == b'\n').collect()
}

#[test]
fn truncation_at_any_byte_preserves_earlier_records() {
    let intact = small_recording(Compression::None);
    let all = records(&intact);
    let ends = line_ends(&intact);
    for length in 0..intact.len() {
        let (found, error) = read(&intact[..length]);
        // A line that lacks only its line feed counts as complete.
        let n_lines = ends.iter().filter(|end| **end <= length).count();
        assert_eq!(found, all[..n_lines.saturating_sub(1)], "truncated at {length}");
        match error {
            Some(ReadError::Empty) => assert_eq!(length, 0),
            Some(ReadError::Truncated { at, .. }) => assert_eq!(at, length as u64),
            other => panic!("truncated at {length}: {other:?}"),
        }
    }
}

#[test]
fn truncation_of_a_compressed_recording_is_reported() {
    let intact = small_recording(Compression::Zstd);
    for length in 0..intact.len() {
        let (_, error) = read(&intact[..length]);
        match error {
            Some(ReadError::Empty) => assert_eq!(length, 0),
            Some(ReadError::Truncated { at, .. }) => {
                assert!(at <= length as u64, "truncated at {length}, reported at {at}")
            }
            other => panic!("truncated at {length}: {other:?}"),
        }
    }
}

#[test]
fn flushed_records_of_an_unfinished_recording_can_be_read() {
    for compression in [Compression::None, Compression::Zstd] {
        let memory = super::MemoryWriter::default();
        let mut writer = schedscope_recording::RecordingWriter::new(
            memory.clone(),
            compression,
            &header(),
            Masking::default(),
        )
        .unwrap();
        for _ in 0..10 {
            writer.input(START, &Input::Timeout, None).unwrap();
        }
        writer.flush().unwrap();
        let flushed = memory.bytes();
        let (found, error) = read(&flushed);
        assert_eq!(found.len(), 10);
        assert!(matches!(error, Some(ReadError::Truncated { .. })), "{error:?}");
        let (report, outcome) = checked(&flushed);
        assert_eq!(report.inputs, 10);
        assert!(outcome.is_err());
    }
}

#[test]
#[ignore = "slow"]
fn every_flipped_bit_is_detected_and_located() {
    let intact = small_recording(Compression::None);
    let ends = line_ends(&intact);
    // The header is long, so test only its start and end.
    let header_end = ends[0];
    let offsets = (0..150).chain(header_end - 100..intact.len());
    for at in offsets {
        for bit in 0..8 {
            let mut corrupted = intact.clone();
            corrupted[at] ^= 1 << bit;
            let (_, error) = read(&corrupted);
            let Some(ReadError::Corrupt { line, location, .. }) = error else {
                panic!("bit {bit} of byte {at}: {error:?}");
            };
            assert_eq!(location, Location::Byte(at as u64), "bit {bit} of byte {at}");
            assert_eq!(line, 1 + ends.iter().filter(|end| **end < at).count() as u64);
        }
    }
}

#[test]
#[ignore = "slow"]
fn every_flipped_bit_in_a_compressed_recording_is_detected() {
    let intact = small_recording(Compression::Zstd);
    let mut n_located = 0;
    for at in 0..intact.len() {
        for bit in 0..8 {
            let mut corrupted = intact.clone();
            corrupted[at] ^= 1 << bit;
            let (_, error) = read(&corrupted);
            match error {
                Some(ReadError::Corrupt { location: Location::Byte(offset), .. }) => {
                    assert_eq!(offset, at as u64, "bit {bit} of byte {at}");
                    n_located += 1;
                }
                // A corrupted length may point beyond the end of the file.
                Some(ReadError::Corrupt { .. } | ReadError::Truncated { .. }) => {}
                other => panic!("bit {bit} of byte {at}: {other:?}"),
            }
        }
    }
    assert!(n_located * 100 > intact.len() * 8 * 95, "{n_located} of {}", intact.len() * 8);
}

#[test]
fn missing_swapped_or_repeated_lines_are_detected() {
    let intact = small_recording(Compression::None);
    let lines: Vec<&[u8]> = intact.split_inclusive(|byte| *byte == b'\n').collect();
    for order in [
        vec![0, 2, 3, 4],
        vec![0, 2, 1, 3, 4],
        vec![0, 1, 1, 2, 3, 4],
        vec![0, 1, 2, 4],
        vec![0, 1, 2, 3, 4, 4],
    ] {
        let changed: Vec<u8> = order.iter().flat_map(|line| lines[*line].to_vec()).collect();
        let (_, error) = read(&changed);
        assert!(matches!(error, Some(ReadError::Corrupt { .. })), "{order:?}: {error:?}");
    }
}

#[test]
fn other_formats_and_unrelated_files_are_distinguished_from_corruption() {
    for format in [0, 8] {
        let line =
            format!(r#"{{"schedscope":"recording","format":{format},"seal":"of another kind"}}"#) + "\n";
        let error = RecordingReader::new(line.as_bytes()).unwrap_err();
        assert_eq!(
            error.to_string(),
            format!("its format version is {format}, but this binary supports only 1 to 7")
        );
    }
    for text in [
        "\n",
        "apiVersion: v1\nkind: List\n",
        "{\"version\": 3, \"term\": {}}\n[0.1, \"o\", \"x\"]\n",
        "\u{0}\u{0}",
    ] {
        let error = RecordingReader::new(text.as_bytes()).unwrap_err();
        assert!(matches!(error, ReadError::NotARecording(_)), "{text:?}: {error:?}");
    }
}

#[test]
fn invalid_line_with_a_valid_checksum_is_reported() {
    let intact = small_recording(Compression::None);
    let text = String::from_utf8(intact).unwrap();
    let mut chain = crc32fast::Hasher::new();
    let mut resealed = String::new();
    for line in text.lines() {
        let body = line.rsplit_once(",\"crc\"").unwrap().0.replace("\"scheduleOne\"", "\"fly\"");
        chain.update(body.as_bytes());
        let sum = chain.clone().finalize();
        resealed.push_str(&format!("{body},\"crc\":\"{sum:08x}\"}}\n"));
        chain = crc32fast::Hasher::new_with_initial(sum);
    }
    let (found, error) = read(resealed.as_bytes());
    assert_eq!(found.len(), 2);
    let text = error.unwrap().to_string();
    assert!(text.starts_with("line 4 is damaged between bytes "), "{text}");
    assert!(text.ends_with(": \"fly\" is not a supported input"), "{text}");
}

proptest! {
    #[test]
    fn arbitrary_bytes_never_panic_the_reader(bytes: Vec<u8>, compressed: bool) {
        let magic: &[u8] = if compressed { &[0x28, 0xb5, 0x2f, 0xfd] } else { b"" };
        let _ = read(&[magic, &bytes].concat());
    }

    #[test]
    #[ignore = "slow"]
    fn any_modification_is_detected_without_a_panic(
        compressed: bool,
        from in 0.0..1.0_f64,
        n_removed in 0_usize..20,
        inserted: Vec<u8>,
    ) {
        let intact = small_recording(if compressed { Compression::Zstd } else { Compression::None });
        #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, clippy::cast_precision_loss, reason = "an offset in a small file")]
        let from = (from * intact.len() as f64) as usize;
        let to = (from + n_removed).min(intact.len());
        let changed = [&intact[..from], &inserted, &intact[to..]].concat();
        let (_, error) = read(&changed);
        prop_assert!(changed == intact || error.is_some());
    }
}

#[test]
fn nothing_is_read_after_an_error() {
    let mut corrupted = small_recording(Compression::None);
    let at = line_ends(&corrupted)[1] - 30;
    corrupted[at] ^= 1;
    let mut reader = RecordingReader::new(&corrupted[..]).unwrap();
    assert!(reader.next_entry().is_err());
    assert!(matches!(reader.next_entry(), Ok(None)));
    assert!(
        records(&small_recording(Compression::None))
            .iter()
            .any(|record| matches!(record, Record::End { .. }))
    );
}
