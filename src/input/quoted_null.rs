//! Repairs the manifests of Rancher's support-bundle-kit, which Harvester and Longhorn use.
//!
//! It writes the string `"null"` both for a null value and for an empty string.

use schedscope_api::manifest::unstructured;

use super::walk::TextFile;

/// The length of `"null"`. A replacement has the same, so that errors keep their positions.
const LENGTH: usize = 6;
/// Timestamp fields of built-in kinds. The API server never stores the string `"null"` in them, so finding it there
/// identifies the collector, and a tenant cannot fake that.
const TIME_FIELDS: [&str; 5] = [
    "/eventTime",
    "/firstTimestamp",
    "/metadata/creationTimestamp",
    "/spec/template/metadata/creationTimestamp",
    "/status/conditions/0/lastProbeTime",
];
const BUILT_IN_VERSIONS: [&str; 4] = ["v1", "apps/v1", "batch/v1", "events.k8s.io/v1"];

/// Replaces the string `"null"` in all files if any of them comes from the collector that writes it. All files are
/// repaired alike, because a label and the selector that matches it are in different files.
pub(super) fn repair(files: &mut [TextFile]) {
    if !files.iter().any(shows_collector) {
        return;
    }

    for file in files {
        let text = &mut file.source.text;
        let replacements: Vec<_> =
            quoted_nulls(text).filter_map(|(start, key)| Some((start, replacement(key)?))).collect();
        for (start, new) in replacements {
            text.replace_range(start..start + LENGTH, new);
        }
    }
}

fn shows_collector(file: &TextFile) -> bool {
    // Most files are not parsed for this.
    let text = &file.source.text;
    let has_quoted_null = text.contains("\"null\"") || text.contains("'null'");
    if !has_quoted_null || !quoted_nulls(text).any(|(_, key)| key.contains("Time")) {
        return false;
    }

    unstructured(std::slice::from_ref(&file.source)).any(|object| {
        let is_built_in = BUILT_IN_VERSIONS.iter().any(|version| object["apiVersion"] == *version);
        is_built_in && TIME_FIELDS.iter().filter_map(|field| object.pointer(field)).any(|time| time == "null")
    })
}

fn replacement(key: &str) -> Option<&'static str> {
    match key {
        // A tenant can choose this name.
        "name" | "namespace" | "claimName" => None,
        // An empty class differs from none. Elsewhere, a null is read as an empty string.
        "storageClassName" => Some("\"\"    "),
        _ => Some("null  "),
    }
}

/// Returns the offset of each value that is `"null"` or `'null'`, with its key. That of an item in a list is empty.
fn quoted_nulls(text: &str) -> impl Iterator<Item = (usize, &str)> {
    text.match_indices("null").filter_map(|(at, _)| {
        let start = at.checked_sub(1)?;
        if !matches!(text.get(start..start + LENGTH)?, "\"null\"" | "'null'") {
            return None;
        }

        let before = text.get(..start)?.trim_end();
        let after = text.get(start + LENGTH..)?;
        let is_value = before.ends_with([':', '-', '[', ','])
            && (after.is_empty() || after.starts_with(['\n', '\r', ',', '}', ']']));

        let key = before.strip_suffix(':').unwrap_or_default().trim_end_matches('"');
        let key = key.rsplit([' ', '\n', '"', '{', ',']).next().unwrap_or_default();
        is_value.then_some((start, key))
    })
}
