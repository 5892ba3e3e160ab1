//! Splits a source into parts that are parsed separately, and finds locations in them.

use super::error::{Place, Segment};
use super::event::{Event, Events};
use super::json::Json;
use super::tree::{Anchors, Builder, Node, Value, get, items};
use super::yaml::Yaml;

/// The keys whose values may be secret: environment variables, annotations, the parameters of drivers, the data
/// of Secrets and ConfigMaps, and the credentials of a kubeconfig.
const SECRET_KEYS: [&str; 7] =
    ["env", "annotations", "parameters", "data", "stringData", "binaryData", "users"];

/// Splits a source before `---` lines and after `...` lines. Comments and directives stay with the document
/// that they precede.
pub(super) fn split(text: &str) -> Vec<(usize, &str)> {
    let mut parts = Vec::new();
    let mut line_start = if text.starts_with('\u{feff}') { '\u{feff}'.len_utf8() } else { 0 };
    let mut part_start = line_start;

    // State of the current part.
    let mut has_content = false;
    let mut has_directive = false;
    while let Some(rest) = text.get(line_start..).filter(|rest| !rest.is_empty()) {
        let length = memchr::memchr2(b'\n', b'\r', rest.as_bytes()).map_or(rest.len(), |newline| newline + 1);
        let line = rest.get(..length).unwrap_or_default();
        let marked_by = |marker| {
            let after: Option<&str> = line.strip_prefix(marker);
            after.filter(|after| after.is_empty() || after.starts_with([' ', '\t', '\r', '\n']))
        };

        let start = marked_by("---");
        if start.is_some() && (has_content || !has_directive) {
            if has_content {
                parts.push((part_start, text.get(part_start..line_start).unwrap_or_default()));
            }
            part_start = line_start;
            has_content = false;
        }

        line_start += length;
        if marked_by("...").is_some() {
            if has_content {
                parts.push((part_start, text.get(part_start..line_start).unwrap_or_default()));
            }
            part_start = line_start;
            has_content = false;
            has_directive = false;
            continue;
        }

        has_directive = !has_content && start.is_none() && (has_directive || line.starts_with('%'));
        let content = start.unwrap_or(line).trim_start();
        has_content |= !(content.is_empty() || content.starts_with('#') || line.starts_with('%'));
    }

    if has_content {
        parts.push((part_start, text.get(part_start..).unwrap_or_default()));
    }
    parts
}

/// Returns the part that contains a byte offset, and the offset at which it starts.
fn part_at(text: &str, offset: usize) -> Option<(usize, &str)> {
    split(text).into_iter().rfind(|(base, _)| *base <= offset)
}

/// Returns the byte offset of a field of the object at `offset`, by parsing the object's part of the source
/// again.
pub(super) fn locate(text: &str, offset: usize, path: &[Segment]) -> Option<usize> {
    let (base, part) = part_at(text, offset)?;
    locate_in(Json::new(part, base), offset, path).or_else(|| locate_in(Yaml::new(part, base), offset, path))
}

fn locate_in<'a>(mut events: impl Events<'a>, offset: usize, path: &[Segment]) -> Option<usize> {
    let mut anchors = Anchors::default();
    let mut builder = Builder::default();
    loop {
        // A list is larger than a tree may be, so only the object and the values that it may refer to are built.
        let mut token = events.next().ok()??;
        if token.anchor == 0 && (token.offset != offset || token.event != Event::MapStart) {
            continue;
        }

        builder.clear();
        while !builder.feed(token, &mut anchors).ok()? {
            token = events.next().ok()??;
        }

        let nodes = &builder.nodes;
        let is_object = |node: &Node<'_>| node.start as usize == offset && node.value == Value::Map;
        let Some(mut index) = nodes.iter().position(is_object) else { continue };
        for segment in path {
            index = match segment {
                Segment::Key(key) => get(nodes, index, key)?,
                Segment::Index(position) => items(nodes, index).nth(*position)?,
            };
        }
        return nodes.get(index).map(|node| node.start as usize);
    }
}

/// Returns the location of an error in the field at `path`. There is an excerpt only if it shows nothing but the
/// field's name and its value of one word, because any other text may be secret.
pub(super) fn field_place(text: &str, offset: usize, path: &[Segment]) -> Place {
    let (before, after) = text.split_at(text.floor_char_boundary(offset));
    let key =
        before.rsplit('\n').next().unwrap_or_default().trim_start_matches([' ', '-']).strip_suffix(": ");
    let value = after.lines().next().unwrap_or_default().trim_end();
    let is_secret = |segment: &Segment| matches!(segment, Segment::Key(key) if SECRET_KEYS.contains(&&**key));
    let is_safe = matches!(path.last(), Some(Segment::Key(last)) if key == Some(&**last))
        && !value.contains([' ', ',', '[', '{'])
        && !path.iter().any(is_secret);
    if is_safe { Place::find(text, offset) } else { unquoted_place(text, offset) }
}

/// Returns a location without an excerpt.
pub(super) fn unquoted_place(text: &str, offset: usize) -> Place {
    Place { excerpt: String::new(), caret: 0, ..Place::find(text, offset) }
}

/// Returns whether `text` contains `key` followed by a colon, in YAML, JSON or JSON within a string.
pub(super) fn has_key(text: &str, key: &str) -> bool {
    text.match_indices(key).any(|(at, _)| {
        let before = text.get(..at).unwrap_or_default();
        let after = text.get(at + key.len()..).unwrap_or_default();
        !before.ends_with(char::is_alphanumeric)
            && after.trim_start_matches(['\\', '"', '\'', ' ']).starts_with(':')
    })
}
