//! Fuzzes recordings: the reader and the replayed scheduler never panic.

use proptest::prelude::*;
use schedscope_debugger::Debugger;
use schedscope_debugger::history::HistoryLimits;
use schedscope_debugger::recorded::RecordedSession;
use schedscope_recording::{Compression, ReadError, ReplayError, redact};
use schedscope_scheduler::plugins::registry::in_tree_registry;

use super::session::Session;
use super::{checked, read};
use crate::support::sweep::Sweep;

/// Returns a recording with many kinds of inputs.
pub fn varied_recording() -> &'static str {
    static TEXT: std::sync::OnceLock<String> = std::sync::OnceLock::new();
    TEXT.get_or_init(|| {
        let mut session = Session::new(7, Compression::None);
        session.run(150);
        String::from_utf8(session.finish()).unwrap()
    })
}

/// Returns the lines of a recording without their checksums.
pub fn bodies(text: &str) -> Vec<Vec<u8>> {
    text.lines().map(|line| line.rsplit_once(",\"crc\"").unwrap().0.as_bytes().to_vec()).collect()
}

/// Joins the lines into a recording with valid checksums.
pub fn with_checksums(bodies: &[Vec<u8>]) -> Vec<u8> {
    let mut out = Vec::new();
    let mut sum = 0;
    for body in bodies {
        let mut hasher = crc32fast::Hasher::new_with_initial(sum);
        hasher.update(body);
        sum = hasher.finalize();
        out.extend_from_slice(body);
        out.extend_from_slice(format!(",\"crc\":\"{sum:08x}\"}}\n").as_bytes());
    }
    out
}

/// Fragments that are spliced into lines: wrong types, boundary values, deep nesting and wrong kinds.
const FRAGMENTS: &[&str] = &[
    "null",
    "true",
    "-1",
    "0",
    "18446744073709551615",
    "1e308",
    "\"\"",
    "[]",
    "{}",
    "[[[[[[[[",
    "{\"a\":{\"a\":{\"a\":",
    "\"in\":\"deleted\"",
    "\"in\":\"goOn\"",
    "\"in\":\"nextPhase\"",
    "\"in\":\"done\",\"id\":9999999",
    "\"kind\":\"Pod\"",
    "\"kind\":\"Node\"",
    "\"999999999999999999999\"",
    "\"1E\"",
    "\"-5Gi\"",
    "\"9223372036854775807.999999999\"",
    "\"t\":\"0.0\"",
    "\"nodeName\":\"x\"",
    "\"priority\":2147483647",
    "\"deletionTimestamp\":\"2026-01-01T00:00:00Z\"",
    "\u{0}",
    "\\u0000",
    "\u{202e}",
    "\"operator\":\"Gt\"",
    "\"matchLabelKeys\":[\"a\"]",
    "\"maxSkew\":0",
    "\"weight\":-2147483648",
    "\"rewind\":0",
    "\"gap\":{}",
    "\"snapshot\":18446744073709551615",
];

#[derive(Clone, Debug)]
enum Mutation {
    /// Replaces `n_gone` bytes of a line with a fragment.
    Splice { line: usize, at: usize, n_removed: usize, fragment: usize },
    /// Overwrites one value in a line with another from the same line.
    Swap { line: usize, from: usize, to: usize },
    /// Inserts a copy of a line at another position.
    Repeat { line: usize, at: usize },
    /// Removes a line.
    Drop { line: usize },
}

fn any_mutation() -> impl Strategy<Value = Mutation> {
    let n = any::<u16>().prop_map(usize::from);
    prop_oneof![
        4 => (n.clone(), n.clone(), 0_usize..12, 0..FRAGMENTS.len())
            .prop_map(|(line, at, n_removed, fragment)| Mutation::Splice { line, at, n_removed, fragment }),
        4 => (n.clone(), n.clone(), n.clone()).prop_map(|(line, from, to)| Mutation::Swap { line, from, to }),
        1 => (n.clone(), n.clone()).prop_map(|(line, at)| Mutation::Repeat { line, at }),
        1 => n.prop_map(|line| Mutation::Drop { line }),
    ]
}

/// Returns the byte ranges of values, from each `:` to the next `,` or closing bracket, ignoring nesting.
fn values(body: &[u8]) -> Vec<(usize, usize)> {
    let begins = (0..body.len()).filter(|at| body[*at] == b':').map(|at| at + 1);
    begins
        .map(|begin| {
            let length = body[begin..].iter().position(|byte| matches!(byte, b',' | b'}' | b']'));
            (begin, length.map_or(body.len(), |length| begin + length))
        })
        .collect()
}

fn mutate(bodies: &mut Vec<Vec<u8>>, mutation: &Mutation) {
    // Skip the header, because errors in it are detected before anything else is read.
    let line_of = |line: usize, n: usize| 1 + line % (n - 1);
    let n = bodies.len();
    match mutation {
        Mutation::Splice { line, at, n_removed, fragment } => {
            let body = &mut bodies[line_of(*line, n)];
            let at = at % (body.len() + 1);
            let end = (at + n_removed).min(body.len());
            body.splice(at..end, FRAGMENTS[*fragment].bytes());
        }
        Mutation::Swap { line, from, to } => {
            let body = &mut bodies[line_of(*line, n)];
            let values = values(body);
            if values.is_empty() {
                return;
            }
            let (begin, end) = values[from % values.len()];
            let value = body[begin..end].to_vec();
            let (begin, end) = values[to % values.len()];
            body.splice(begin..end, value);
        }
        Mutation::Repeat { line, at } => {
            let body = bodies[line_of(*line, n)].clone();
            bodies.insert(line_of(*at, n), body);
        }
        Mutation::Drop { line } => {
            if n > 2 {
                bodies.remove(line_of(*line, n));
            }
        }
    }
    for body in bodies {
        body.retain(|byte| *byte != b'\n');
    }
}

#[test]
#[ignore = "slow"]
fn corrupted_recording_with_valid_checksums_is_rejected_or_replayed() {
    let sweep = Sweep::one_in(5);
    proptest!(sweep.proptest(300), |(
        mutations in proptest::collection::vec(any_mutation(), 1..4)
    )| {
        let mut bodies = bodies(varied_recording());
        for mutation in &mutations {
            mutate(&mut bodies, mutation);
        }
        // The check either completes or returns an error. It must not panic.
        let (report, outcome) = checked(&with_checksums(&bodies));
        prop_assert!(outcome.is_err() || report.end.is_some());
    });
}

/// The lines of the golden recording whose snapshots have waiting pods, a backoff and an assumed volume.
fn snapshot_recording() -> Vec<Vec<u8>> {
    let text = zstd::stream::decode_all(
        &std::fs::read(super::golden::directory().join("format-4.rec.zst")).unwrap()[..],
    )
    .unwrap();
    bodies(&String::from_utf8(text).unwrap())
}

/// Replacements for a number or an index in the state of a snapshot.
const NUMBERS: &[&str] = &[
    "0",
    "1",
    "2",
    "7",
    "-1",
    "4294967296",
    "9223372036854775807",
    "18446744073709551615",
    "null",
    "[]",
    "1.5",
];

/// Checks a recording, and also seeks in it, forks it and redacts it, which all restore its snapshots.
fn use_everywhere(bytes: &[u8]) {
    let registry = in_tree_registry();
    let (report, outcome) = checked(bytes);
    assert!(outcome.is_err() || report.end.is_some());
    let session = RecordedSession::read(bytes).unwrap();
    let mut debugger = Debugger::of_recording(&session, &registry, HistoryLimits::default()).unwrap();
    debugger.target().scheduler().view();
    debugger.target().to_sandbox().step_cycle();
    debugger.go_to_end();
    // An error is as good as a result.
    let _ = redact(&mut || Ok(bytes), &mut || Ok(std::io::sink()), Compression::None, &registry);
}

#[test]
fn snapshot_with_corrupted_lines_is_rejected_or_replayed() {
    let sweep = Sweep::one_in(4);
    proptest!(sweep.proptest(48), |(
        mutations in proptest::collection::vec(any_mutation(), 1..4)
    )| {
        let mut bodies = snapshot_recording();
        let end = bodies.iter().position(|body| body.starts_with(b"{\"state\"")).unwrap();
        let rest = bodies.split_off(end + 1);
        for mutation in &mutations {
            mutate(&mut bodies, mutation);
        }
        use_everywhere(&with_checksums(&[bodies, rest].concat()));
    });
}

/// Without comparable digests, a changed state is used instead of being rejected.
#[test]
#[ignore = "slow"]
fn snapshot_with_corrupted_numbers_is_rejected_or_replayed() {
    let sweep = Sweep::one_in(4);
    proptest!(sweep.proptest(48), |(
        changes in proptest::collection::vec((any::<prop::sample::Index>(), prop::sample::select(NUMBERS)), 1..4)
    )| {
        let mut bodies = snapshot_recording();
        bodies[0] = String::from_utf8_lossy(&bodies[0]).replace("\"digestVersion\":1", "\"digestVersion\":0").into();
        let state = bodies.iter_mut().find(|body| body.starts_with(b"{\"state\"")).unwrap();
        for (index, number) in changes {
            let is_start = |at: &usize| state[*at].is_ascii_digit() && b":,[".contains(&state[at - 1]);
            let start = *index.get(&(1..state.len()).filter(is_start).collect::<Vec<_>>());
            let length = state[start..].iter().take_while(|byte| byte.is_ascii_digit()).count();
            state.splice(start..start + length, number.bytes());
        }
        use_everywhere(&with_checksums(&bodies));
    });
}

#[test]
#[ignore = "slow"]
fn check_of_a_truncated_recording_runs_to_the_truncation_and_reports_it() {
    let intact = varied_recording().as_bytes();
    let ends: Vec<usize> = (0..intact.len()).filter(|at| intact[*at] == b'\n').collect();
    let is_input = |line: &&str| line.starts_with("{\"t\"") && line.contains("\"in\":\"");
    // Truncate around line ends and at intervals in between.
    let offsets =
        ends.iter().flat_map(|end| [end - 1, *end, end + 1]).chain((ends[0]..intact.len()).step_by(397));
    for length in offsets.filter(|length| *length < intact.len() && *length > ends[0]).step_by(7) {
        let (report, outcome) = checked(&intact[..length]);
        match outcome {
            Err(ReplayError::Read(ReadError::Truncated { at, lines })) => {
                assert_eq!(at, length as u64);
                // The lines of an incomplete snapshot are not reported.
                assert!(report.lines <= lines);
            }
            other => panic!("truncated at {length}: {other:?}"),
        }
        // A line that lacks only its line feed counts as complete.
        let n_lines = ends.iter().filter(|end| **end <= length).count();
        assert_eq!(
            report.inputs,
            varied_recording().lines().take(n_lines).filter(is_input).count() as u64,
            "truncated at {length}"
        );
    }
}

#[test]
#[ignore = "slow"]
fn flipped_bit_in_any_header_byte_is_located() {
    let intact = varied_recording().as_bytes();
    let end = intact.iter().position(|byte| *byte == b'\n').unwrap();
    let head = &intact[..end + 1];
    for at in 0..end {
        let mut corrupted = head.to_vec();
        corrupted[at] ^= 1 << (at % 8);
        let (_, error) = read(&corrupted);
        let Some(ReadError::Corrupt { line: 1, location, .. }) = error else {
            panic!("byte {at}: {error:?}")
        };
        assert_eq!(location, schedscope_recording::Location::Byte(at as u64), "byte {at}");
    }
}
