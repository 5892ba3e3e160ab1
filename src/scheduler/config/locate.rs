//! Finds the value and the source offset for the field path of an error.

use schedscope_api::manifest::value::{Entry, Node, Value};

/// Returns the value at `path`, such as `profiles[0].plugins`.
pub(super) fn resolve<'a>(root: &'a Node, path: &str) -> Option<&'a Node> {
    segments(path).try_fold(root, |node, segment| step(node, segment).map(|(child, _)| child))
}

/// Returns the byte offset of the field at `path`, or of its nearest existing ancestor.
pub(super) fn locate(root: &Node, path: &str) -> usize {
    let mut node = root;
    let mut offset = root.offset;
    for segment in segments(path) {
        let Some(found) = step(node, segment) else { break };
        (node, offset) = found;
    }
    offset
}

/// Splits a path into field names, and indices with their closing bracket.
fn segments(path: &str) -> impl Iterator<Item = &str> {
    path.split(['.', '['])
}

/// Returns the child that a segment names, and the offset to show in errors.
fn step<'a>(node: &'a Node, segment: &str) -> Option<(&'a Node, usize)> {
    if let Some(index) = segment.strip_suffix(']') {
        let Value::List(items) = &node.value else { return None };
        let item = items.get(index.parse::<usize>().ok()?)?;
        return Some((item, item.offset));
    }
    let entry = node
        .get(segment)
        .or_else(|| node.get(&lower_camel(segment)))
        // Error paths inside a preferred term omit the `preference` segment.
        .or_else(|| node.get("preference")?.value.get(segment))?;
    Some((&entry.value, error_offset(entry)))
}

/// Returns the offset of the value if it is a non-null scalar, otherwise that of the key.
fn error_offset(entry: &Entry) -> usize {
    match entry.value.value {
        Value::List(_) | Value::Map(_) | Value::Null => entry.offset,
        _ => entry.value.offset,
    }
}

/// Lowercases the first letter. Some errors use Go field names, such as `Enabled`, instead of the serialized
/// names.
fn lower_camel(name: &str) -> String {
    let mut chars = name.chars();
    chars.next().map(|first| first.to_lowercase().chain(chars).collect()).unwrap_or_default()
}

#[cfg(test)]
mod tests {

    use super::*;
    use schedscope_api::manifest::value::Document;

    #[test]
    fn locate_finds_a_field_or_its_nearest_ancestor() {
        let text = "profiles:\n- schedulerName: a\n  plugins:\n    score:\n      enabled:\n      - name: X\n";
        let root = Document::read(text).unwrap().root;
        let at = |path: &str| text.get(locate(&root, path)..).and_then(|rest| rest.lines().next());
        assert_eq!(at("profiles[0].schedulerName"), Some("a"));
        assert_eq!(at("profiles[0].plugins.score.Enabled"), Some("enabled:"));
        assert_eq!(at("profiles[0].plugins.score.enabled[0].name"), Some("X"));
        assert_eq!(at("profiles[0].plugins.filter"), Some("plugins:"));
        assert_eq!(at("profiles[3]"), Some("profiles:"));
        assert_eq!(at(""), Some("profiles:"));
    }
}
