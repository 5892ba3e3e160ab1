//! Recognizes a file by its first bytes, so that logs and other large files are skipped without being read.

use schedscope_api::transcript::Noise;
use schedscope_files::text::decode_head;
use schedscope_recording::MAGIC as RECORDING_MAGIC;

use super::error::SkipReason;

/// The number of bytes by which a file is recognized.
pub(super) const HEAD_SIZE: usize = 16 << 10;
/// The keys with which a manifest starts, in kubectl's order or a usual handwritten one.
const FIRST_KEYS: [&str; 4] = ["apiVersion", "kind", "items", "metadata"];
/// One of these occurs early in every JSON manifest and version file.
const JSON_KEYS: [&str; 5] = ["\"apiVersion\"", "\"kind\"", "\"items\"", "\"metadata\"", "\"gitVersion\""];

/// The container format of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Format {
    Gzip,
    Zstd,
    Tar,
    Zip,
    /// A compression format with this name that is not supported.
    Unsupported(&'static str),
    /// No container.
    Plain,
}

impl Format {
    pub fn of(head: &[u8]) -> Self {
        match head {
            [0x1f, 0x8b, ..] => Self::Gzip,
            // A frame, or the skippable frame with which pzstd starts.
            [0x28, 0xb5, 0x2f, 0xfd, ..] | [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..] => Self::Zstd,
            [b'P', b'K', 3, 4, ..] | [b'P', b'K', 5, 6, ..] => Self::Zip,
            _ if matches!(head.get(257..264), Some(b"ustar\x000" | b"ustar  ")) && head.contains(&0) => {
                Self::Tar
            }
            [0xfd, b'7', b'z', b'X', b'Z', 0, ..] => Self::Unsupported("xz"),
            [b'B', b'Z', b'h', b'1'..=b'9', 0x31, 0x41, ..] => Self::Unsupported("bzip2"),
            [b'7', b'z', 0xbc, 0xaf, ..] => Self::Unsupported("7-Zip"),
            [b'R', b'a', b'r', b'!', 0x1a, ..] => Self::Unsupported("RAR"),
            _ => Self::Plain,
        }
    }
}

/// Returns the last component of a path.
pub(super) fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

pub(super) fn has_manifest_extension(path: &str) -> bool {
    is_yaml(path) || has_extension(path, "json")
}

fn is_yaml(path: &str) -> bool {
    has_extension(path, "yaml") || has_extension(path, "yml")
}

fn has_extension(path: &str, extension: &str) -> bool {
    path.rsplit_once('.').is_some_and(|(_, actual)| actual.eq_ignore_ascii_case(extension))
}

/// Returns whether a file has the name of a log, which may be rotated: `kubelet.log.1`.
pub(super) fn has_log_name(path: &str) -> bool {
    let name = file_name(path);
    name == "logs.txt" || name.split('.').skip(1).any(|part| part == "log")
}

/// Returns whether a file has the name under which must-gather records when it ran.
pub(super) fn is_timestamp_file(path: &str) -> bool {
    file_name(path) == "timestamp"
}

/// Returns why the file at `path` that starts with `head` is not a manifest, or `None` if it may be one.
pub(super) fn skip_reason(path: &str, head: &[u8]) -> Option<SkipReason> {
    if head.starts_with(RECORDING_MAGIC.as_bytes()) {
        return Some(SkipReason::Recording);
    }
    if matches!(file_name(path), "kustomization.yaml" | "kustomization.yml" | "Kustomization") {
        return Some(SkipReason::Kustomization);
    }

    let text = decode_head(head);
    let text = text.as_str();
    let start = skip_preamble(text);
    let first_line = start.lines().next().unwrap_or_default();

    if first_line.starts_with("Name:  ") {
        return Some(SkipReason::Description);
    }
    let first_keys = || start.lines().take(4).filter_map(|line| line.trim_start().split(':').next());
    if ["\"selfLink\"", "\"Items\""].iter().all(|key| first_keys().any(|first| first == *key)) {
        return Some(SkipReason::InternalFormat);
    }
    if first_line.starts_with("NAME  ") || first_line.starts_with("NAMESPACE  ") {
        return Some(SkipReason::Table);
    }

    if may_be_manifest(path, head, text, start) { None } else { Some(SkipReason::NotManifest) }
}

/// Returns whether a file may be a manifest. `text` is its decoded `head`, and `start` follows the preamble.
fn may_be_manifest(path: &str, head: &[u8], text: &str, start: &str) -> bool {
    let first_line = start.lines().next().unwrap_or_default();
    // An audit log consists of API objects, one on each line.
    let is_audit_log = first_line.starts_with(r#"{"kind":"Event","apiVersion":"audit.k8s.io/"#);
    if is_audit_log || text.contains('\0') {
        return false;
    }

    if is_yaml(path) {
        return true;
    }
    if has_extension(path, "json") {
        return head.len() < HEAD_SIZE
            || text.contains("\"queryobj\"")
            || path.ends_with("/meta/config.json")
            || JSON_KEYS.iter().any(|key| text.contains(key));
    }

    if start.is_empty() {
        let errors = ["Error from server", "Unable to connect to ", "The connection to "];
        return !has_log_name(path) && errors.iter().any(|error| text.starts_with(error));
    }
    starts_like_manifest(start) || (first_line.starts_with("NAME: ") && text.contains("\nLAST DEPLOYED: "))
}

/// Returns why a file that starts with `head` has lost its objects, given that it is named for `kind`.
pub(super) fn damage(kind: &str, head: &[u8]) -> Option<SkipReason> {
    let reason = match Format::of(head) {
        Format::Unsupported(name) => SkipReason::UnsupportedCompression(name).to_string(),
        // Collectors write an empty file for a kind without objects, but a cluster has nodes and pods.
        Format::Plain if head.is_empty() && matches!(kind, "Pod" | "Node") => "it is empty".to_owned(),
        Format::Plain if head.starts_with(b"version https://git-lfs.") => {
            "it is a Git LFS pointer. Fetch the file with: git lfs pull".to_owned()
        }
        Format::Plain if decode_head(head).contains('\0') => "it contains NUL bytes".to_owned(),
        _ => return None,
    };
    Some(SkipReason::Damaged(reason))
}

/// Skips the empty lines, comments, document separators and kubectl messages at the start of `text`.
fn skip_preamble(mut text: &str) -> &str {
    while !text.is_empty() {
        let (line, rest) = text.split_once(['\n', '\r']).unwrap_or((text, ""));
        let is_empty = line.trim().is_empty() || line.starts_with(['#', '%']) || line.trim_end() == "---";
        if !is_empty && matches!(Noise::of(line.as_bytes()), None | Some(Noise::LogStart)) {
            break;
        }
        text = rest;
    }
    text
}

fn starts_like_manifest(text: &str) -> bool {
    let text = text.trim_start_matches(|c: char| c.is_whitespace() || matches!(c, '{' | '[' | '-' | '"'));
    FIRST_KEYS.iter().filter_map(|key| text.strip_prefix(key)).any(|rest| rest.starts_with([':', '"']))
}

/// Returns whether text has the template actions of a Helm chart. A rendered chart or a cluster's object can
/// also contain them, inside a string.
pub(super) fn is_helm_template(text: &str) -> bool {
    let has_any = |parts: &[&str]| parts.iter().any(|part| text.contains(part));
    text.contains("{{")
        && has_any(&["{{-", "{{ include ", "{{ template ", ".Values", ".Release.", ".Chart."])
        && !has_any(&["# Source: ", "resourceVersion"])
}
