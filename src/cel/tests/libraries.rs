//! The libraries for addresses, URLs, versions, regular expressions, timestamps and quantities, and the error messages
//! in which they deliberately differ from upstream.

use std::collections::BTreeMap;

use serde_json::Value as Json;

use super::{RESULTS, evaluate_to_json, matches};
use crate::time::parse_duration;
use crate::{Device, Features};

/// Upstream's results for edge cases of the libraries, in the format of [`RESULTS`]. None depends on the
/// device.
const LIBRARY_RESULTS: &str = include_str!("libraries.jsonl");

/// For each parser, the text after which its error message may differ.
const MESSAGE_STARTS: [(&str, &str); 3] = [
    ("ip", "ParseAddr("),
    ("url", "URL parse error during conversion from string: "),
    ("regex", "error parsing regexp: "),
];
/// Every error message of upstream's version parser contains one of these.
const UPSTREAM_VERSION_ERRORS: [&str; 6] = [
    "Invalid character(s) found in",
    "must not contain leading zeroes",
    "strconv.ParseUint",
    "Prerelease is empty",
    "Build meta data is empty",
    "short version cannot contain",
];
/// Every error message of the `semver` crate names one of these parts.
const VERSION_PARTS: [&str; 3] = ["version number", "pre-release", "build metadata"];

/// Returns the parser that failed, if both results have the same cost and differ only in that parser's
/// message.
pub(super) fn message_difference(expected: &Json, actual: &Json) -> Option<&'static str> {
    let (upstream, ours) = ["error", "compileError"]
        .into_iter()
        .find_map(|key| Some((expected.get(key)?.as_str()?, actual.get(key)?.as_str()?)))?;
    if upstream == ours || expected.get("cost") != actual.get("cost") {
        return None;
    }
    if UPSTREAM_VERSION_ERRORS.iter().any(|text| upstream.contains(text))
        && VERSION_PARTS.iter().any(|text| ours.contains(text))
    {
        return Some("semver");
    }
    MESSAGE_STARTS.into_iter().find_map(|(parser, start)| {
        (upstream.split_once(start)?.0 == ours.split_once(start)?.0).then_some(parser)
    })
}

/// Returns each expression with upstream's result and ours, for a device without attributes.
fn evaluate(lines: &str) -> impl Iterator<Item = (Json, Json, Json)> {
    let device = Device::new("d", [], [], None);
    lines.lines().map(move |line| {
        let mut expected: Json = serde_json::from_str(line).unwrap();
        let fields = expected.as_object_mut().unwrap();
        fields.shift_remove("on");
        let expression = fields.shift_remove("expr").unwrap();
        let actual = evaluate_to_json(expression.as_str().unwrap(), Features::default(), &device);
        (expression, expected, actual)
    })
}

fn count_message_differences(lines: &str) -> BTreeMap<&'static str, usize> {
    let mut counts = BTreeMap::new();
    for parser in evaluate(lines).filter_map(|(_, expected, actual)| message_difference(&expected, &actual)) {
        *counts.entry(parser).or_default() += 1;
    }
    counts
}

#[test]
fn edge_cases_match_upstream() {
    let mismatches: Vec<String> = evaluate(LIBRARY_RESULTS)
        .filter(|(_, expected, actual)| expected != actual && message_difference(expected, actual).is_none())
        .map(|(expression, expected, actual)| {
            format!("{expression}\n  expected {expected}\n  got      {actual}")
        })
        .collect();
    assert!(mismatches.is_empty(), "{} differ:\n{}", mismatches.len(), mismatches.join("\n"));
}

#[test]
#[ignore = "slow"]
fn the_number_of_differing_messages_is_known() {
    assert_eq!(count_message_differences(RESULTS), BTreeMap::from([("ip", 8), ("semver", 12)]));
    assert_eq!(
        count_message_differences(LIBRARY_RESULTS),
        BTreeMap::from([("ip", 5), ("regex", 1), ("url", 3)])
    );
}

#[test]
fn regular_expressions_beyond_the_limits_are_errors() {
    let device = Device::new("d", [], [], None);
    let nested = format!("{}a{}", "(a".repeat(2000), ")*".repeat(2000));
    for pattern in [r"\pL{1000}".to_owned(), nested, format!("a{}", "*(?)".repeat(2000))] {
        let actual = evaluate_to_json(&format!("'a'.find(r'{pattern}') == ''"), Features::default(), &device);
        assert!(actual["compileError"].as_str().unwrap().contains("expression too large"), "{actual}");
    }
}

/// The documentation of CEL's strings library defines indexes as code points, and offsets as inclusive.
#[test]
fn substring_searches_count_code_points_and_find_overlapping_occurrences() {
    let device = Device::new("d", [], [], None);
    for expression in [
        "'é日é日é'.indexOf('日') == 1",
        "'é日é日é'.lastIndexOf('é日é') == 2",
        "'é日é日é'.lastIndexOf('') == 5",
        "'é日é日é'.indexOf('é日é', 1) == 2",
        "'é日é日é'.indexOf('é日é', 2) == 2",
        "'é日é日é'.indexOf('é日é', 3) == -1",
        "'é日é日é'.lastIndexOf('é日é', 1) == 0",
        "'é日é日é'.lastIndexOf('é日é', 2) == 2",
        "'é日é日é'.lastIndexOf('é日é', 4) == 2",
        "'é日é日é'.lastIndexOf('日', 0) == -1",
        "'é'.lastIndexOf('é日') == -1",
    ] {
        assert_eq!(matches(expression, &device), Ok(true), "{expression}");
    }
}

/// The expected values are those of `time.ParseDuration` in Go 1.26.
#[test]
fn durations_have_a_sign_fractions_and_the_range_of_an_i64() {
    for (text, nanos) in [
        ("0", 0),
        ("+0", 0),
        ("-0", 0),
        ("1.s", 1_000_000_000),
        (".5s", 500_000_000),
        ("+1.5h", 5_400_000_000_000),
        ("-1h30m", -5_400_000_000_000),
        ("1s1h1s", 3_602_000_000_000),
        ("1us1µs1μs", 3_000),
        ("1ms1ns", 1_000_001),
        ("1.9ns", 1),
        ("-1.9ns", -1),
        ("0.6ns0.6ns", 0),
        ("0.0000000019s", 1),
        ("000000000000000000000000000000000000000001s", 1_000_000_000),
        ("9223372036854775807ns", i64::MAX),
        ("-9223372036854775808ns", i64::MIN),
        ("2562047h47m16.854775807s", i64::MAX),
        ("-2562047h47m16.854775808s", i64::MIN),
    ] {
        assert_eq!(parse_duration(text), Some(nanos), "{text}");
    }
    let malformed = [
        "00", "0.0", "", "-", "1", "s", ".s", "1.2.3s", "1s2", "1s.", "1h-1m", "--1s", " 1s", "1s ", "1 s",
        "1d", "1S", "1e3s", "٣s",
    ];
    let too_large = [
        "9223372036854775808ns",
        "-9223372036854775809ns",
        "2562047h47m16.854775808s",
        "18446744073709551615h",
        "99999999999999999999999999999999999999999h",
    ];
    for text in malformed.into_iter().chain(too_large) {
        assert_eq!(parse_duration(text), None, "{text}");
    }
}
