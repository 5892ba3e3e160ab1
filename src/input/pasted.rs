//! Recognizes text that users copy from a terminal or a chart instead of a manifest.
//!
//! Such text lacks most of what a scheduling decision depends on, so it is only named, and never parsed.

use super::content::file_name;
use super::error::SkipReason;

/// The number of lines by which a text is recognized.
const MAX_LINES: usize = 200;
/// The keys that show that a text is meant as a manifest, so that the decoder's error helps more.
const MANIFEST_KEYS: [&str; 2] = ["apiVersion:", "\"apiVersion\":"];
/// The starts of lines that only `kubectl describe` prints.
const DESCRIPTION_FIELDS: [&str; 7] = [
    "Name:  ",
    "Events:",
    "Node-Selectors:",
    "QoS Class:",
    "Allocated resources:",
    "Non-terminated Pods:",
    "Taints:  ",
];
const SCHEDULER_PHRASES: [&str; 4] =
    ["FailedScheduling", "nodes are available", "no nodes available", "didn't trigger scale-up"];
/// Keys that most charts have in their values, and that an API object never has at its top level.
const VALUES_KEYS: [&str; 9] = [
    "affinity:",
    "global:",
    "image:",
    "nodeSelector:",
    "persistence:",
    "replicaCount:",
    "replicas:",
    "resources:",
    "tolerations:",
];

/// Returns what the text of the file at `path` is, given that it has no valid object.
pub(super) fn recognize(path: &str, text: &str) -> Option<SkipReason> {
    let lines: Vec<&str> = text.lines().take(MAX_LINES).map(str::trim_start).collect();
    let starts_with_any =
        |starts: &[&str]| lines.iter().any(|line| starts.iter().any(|it| line.starts_with(it)));

    let is_typed = text.lines().any(|line| {
        let line = line.trim_start_matches([' ', '\t', '-', '{', '[']);
        MANIFEST_KEYS.iter().any(|key| line.starts_with(key))
    });
    if is_typed && !file_name(path).starts_with("values") {
        return None;
    }

    if starts_with_any(&DESCRIPTION_FIELDS) {
        Some(SkipReason::Description)
    } else if lines.iter().any(|line| is_table_header(line)) {
        Some(SkipReason::Table)
    } else if lines.iter().any(|line| is_log_entry(line)) {
        Some(SkipReason::Log)
    } else if SCHEDULER_PHRASES.iter().any(|phrase| text.contains(phrase)) {
        Some(SkipReason::SchedulerMessage)
    } else if starts_with_any(&["metadata:", "spec:", "containers:"]) {
        None
    } else {
        (file_name(path).starts_with("values") || starts_with_any(&VALUES_KEYS))
            .then_some(SkipReason::HelmValues)
    }
}

/// Returns whether a line has at least three titles in upper case, as `LAST SEEN   TYPE   REASON` does.
fn is_table_header(line: &str) -> bool {
    let is_title =
        |word: &str| word.starts_with(|c: char| c.is_ascii_uppercase()) && !word.contains(char::is_lowercase);

    line.split_whitespace().count() >= 3 && line.split_whitespace().all(is_title) && !line.contains(':')
}

/// Returns whether a line starts as those of klog, of a timestamped log, of the journal or of a structured logger do.
fn is_log_entry(line: &str) -> bool {
    // Each digit stands for any digit.
    let has_shape = |text: &str, shape: &str| {
        let is_match =
            |(actual, expected): (u8, u8)| actual == expected || actual.is_ascii_digit() && expected == b'0';
        text.len() >= shape.len() && text.bytes().zip(shape.bytes()).all(is_match)
    };

    let is_klog =
        line.strip_prefix(['I', 'W', 'E', 'F']).is_some_and(|rest| has_shape(rest, "0000 00:00:00"));
    let is_journal = line.get(3..).is_some_and(|rest| has_shape(rest, " 00 00:00:00 "));
    let is_dated =
        ["0000-00-00T00:00", "0000-00-00 00:00", "0000/00/00 00:00"].iter().any(|it| has_shape(line, it));
    let is_structured =
        ["{\"level\":", "{\"ts\":", "{\"time\":", "time=\""].iter().any(|it| line.starts_with(it));

    is_klog || is_journal || is_dated || is_structured
}
