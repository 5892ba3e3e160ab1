//! The fields of the Kubernetes API, and suggestions for a field that it does not have.
//!
//! The object types are projections, so the complete field names come from `fields.txt`: the union of the
//! OpenAPI definitions of Kubernetes v1.33 to v1.38. Each line has a type and its fields. A field that contains
//! objects is written `name:Type`, `name[]:Type` (a list) or `name{}:Type` (a map). The integration test
//! `openapi_fields` compares the table with an API server and adds that server's fields.

use std::collections::VecDeque;
use std::sync::LazyLock;

use rustc_hash::FxHashMap;

use super::error::{Segment, path_text};

/// Maximum number of levels below an enclosing object at which a misplaced field is looked for.
const MAX_SEARCH_DEPTH: usize = 5;

/// The fields of each type.
static TYPES: LazyLock<FxHashMap<&'static str, Vec<Field>>> = LazyLock::new(|| {
    let types = include_str!("fields.txt").lines().filter_map(|line| line.split_once(' '));
    types.map(|(name, fields)| (name, fields.split(' ').map(Field::parse).collect())).collect()
});

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Shape {
    Single,
    List,
    Map,
}

pub(super) struct Field {
    name: &'static str,
    pub shape: Shape,
    /// The type of the objects that the field contains, if any.
    pub child: Option<&'static str>,
}

impl Field {
    fn parse(text: &'static str) -> Self {
        let (name, child) = text.split_once(':').map_or((text, None), |(name, child)| (name, Some(child)));
        let list = name.strip_suffix("[]").map(|name| (name, Shape::List));
        let map = name.strip_suffix("{}").map(|name| (name, Shape::Map));
        let (name, shape) = list.or(map).unwrap_or((name, Shape::Single));
        Self { name, shape, child }
    }
}

pub(super) fn type_names() -> impl Iterator<Item = &'static str> {
    TYPES.keys().copied()
}

/// Whether a pod has a field with this name, at any depth.
pub(crate) fn is_pod_field(name: &str) -> bool {
    fn has_field(type_name: &str, name: &str) -> bool {
        let fields = fields_of(type_name);
        find(fields, name).is_some()
            || fields.iter().filter_map(|it| it.child).any(|child| has_field(child, name))
    }
    root_type("v1", "Pod").is_some_and(|pod| has_field(pod, name))
}

pub(super) fn fields_of(type_name: &str) -> &'static [Field] {
    TYPES.get(type_name).map_or(&[], Vec::as_slice)
}

pub(super) fn find(fields: &'static [Field], name: &str) -> Option<&'static Field> {
    fields.iter().find(|field| field.name == name)
}

/// Returns the name of a kind's type in the table, such as `apps.v1.Deployment`, if the table has that version.
pub(super) fn root_type(api_version: &str, kind: &str) -> Option<&'static str> {
    let (group, version) = api_version.split_once('/').unwrap_or(("core", api_version));
    let name = [group.trim_end_matches(".k8s.io"), version, kind].join(".");
    TYPES.get_key_value(name.as_str()).map(|(name, _)| *name)
}

/// The known field that an unknown field was probably meant to be.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum FieldSuggestion {
    /// A field of the same object with a similar name.
    Name(&'static str),
    /// The path of the nearest field with the same name, such as `spec.template.spec.nodeSelector`.
    Path(String),
}

/// Returns what the unknown field at `path` in an object of the type `root` was probably meant to be.
pub(super) fn suggest(root: &str, path: &[Segment]) -> Option<FieldSuggestion> {
    let (Segment::Key(name), parents) = path.split_last()? else { return None };

    // The fields of each enclosing object, with the length of its path.
    let mut enclosing = vec![(fields_of(root), 0)];
    while let Some(&(fields, len)) = enclosing.last()
        && let Some(Segment::Key(key)) = parents.get(len)
    {
        let field = find(fields, key)?;
        // The path of an item in a list or map has one more segment, for its index or key.
        let n_segments = if field.shape == Shape::Single { 1 } else { 2 };
        enclosing.push((fields_of(field.child?), len + n_segments));
    }

    let similar = similar_name(enclosing.last()?.0, name);
    let misplaced = enclosing.iter().rev().enumerate().filter_map(|(up, (fields, len))| {
        let (down, rest) = find_below(fields, name)?;
        let prefix = path_text(parents.get(..*len)?);
        Some((up + down, if prefix.is_empty() { rest } else { format!("{prefix}.{rest}") }))
    });
    let misplaced = misplaced.min_by_key(|(levels, _)| *levels).map(|(_, path)| FieldSuggestion::Path(path));

    match similar {
        Some((distance, name)) if distance <= 1 || misplaced.is_none() => Some(FieldSuggestion::Name(name)),
        _ => misplaced,
    }
}

/// Returns the field with the most similar name and its edit distance, if at most a third of the name differs.
fn similar_name(fields: &'static [Field], name: &str) -> Option<(usize, &'static str)> {
    let limit = (name.len() / 3).clamp(1, 4);
    let name = name.to_ascii_lowercase();

    let candidates = fields.iter().filter(|field| field.name.len().abs_diff(name.len()) <= limit);
    let distances =
        candidates.map(|field| (strsim::osa_distance(&name, &field.name.to_ascii_lowercase()), field.name));
    distances.min().filter(|(distance, _)| *distance <= limit)
}

/// Returns the depth and the relative path of the shallowest field with a name, outside of any `status`.
fn find_below(fields: &'static [Field], name: &str) -> Option<(usize, String)> {
    let mut queue = VecDeque::from([(fields, 0, String::new())]);
    while let Some((fields, depth, prefix)) = queue.pop_front() {
        if find(fields, name).is_some() {
            return Some((depth, prefix + name));
        }
        for field in fields.iter().filter(|field| depth < MAX_SEARCH_DEPTH && field.name != "status") {
            let Some(child) = field.child else { continue };
            let brackets = if field.shape == Shape::Single { "" } else { "[*]" };
            queue.push_back((fields_of(child), depth + 1, format!("{prefix}{}{brackets}.", field.name)));
        }
    }
    None
}
