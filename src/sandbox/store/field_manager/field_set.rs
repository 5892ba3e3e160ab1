//! Sets of field paths, and their `FieldsV1` encoding.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

use super::schema::{Child, Schema, field_element};

/// Maximum total length of the paths that are listed. They share prefixes, so their text can exceed the object's size
/// many times.
const MAX_LISTED_BYTES: usize = 1 << 20;

/// A set of paths in an object, as a tree. Every leaf of the tree is a member.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct FieldSet {
    is_member: bool,
    children: BTreeMap<String, Self>,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{path}: duplicate entries for key {key}")]
pub(super) struct DuplicateKey {
    path: String,
    key: String,
}

impl FieldSet {
    /// Returns the paths that an applied configuration specifies: its values and list items, but not the objects
    /// and lists around them.
    pub(super) fn specified(config: &Value, schema: Schema) -> Result<Self, DuplicateKey> {
        let children = schema.children(config);
        let is_empty_list = config.is_array() && schema.is_granular(config);
        let mut set = Self { is_member: children.is_empty() && !is_empty_list, ..Self::default() };
        for Child { element, value, schema } in children {
            if set.children.contains_key(&element) {
                return Err(DuplicateKey { path: String::new(), key: element_text(&element) });
            }
            let below =
                |error: DuplicateKey| DuplicateKey { path: element_text(&element) + &error.path, ..error };
            let mut child = Self::specified(value, schema).map_err(below)?;
            child.is_member |= config.is_array();
            set.insert(element, child);
        }
        Ok(set)
    }

    /// Returns every path that is set in `value`.
    pub(super) fn present(value: &Value, schema: Schema) -> Self {
        Self::changed(None, value, schema)
    }

    /// Returns the paths that `new` adds to `old` or sets to another value.
    pub(super) fn changed(old: Option<&Value>, new: &Value, schema: Schema) -> Self {
        if is_unset(new) || old == Some(new) {
            return Self::default();
        }

        let old = old.filter(|old| !is_unset(old));
        let old_children = old.map(|old| schema.children(old)).unwrap_or_default();
        let old_children: BTreeMap<_, _> =
            old_children.into_iter().map(|it| (it.element, it.value)).collect();

        let is_member = !schema.is_granular(new) || old.is_none_or(|old| !schema.is_granular(old));
        let mut set = Self { is_member, ..Self::default() };
        // Of list items with the same key, the last one counts on both sides.
        let new_children: BTreeMap<_, _> =
            schema.children(new).into_iter().map(|it| (it.element, (it.value, it.schema))).collect();
        for (element, (value, schema)) in new_children {
            let child = Self::changed(old_children.get(&element).copied(), value, schema);
            set.insert(element, child);
        }
        set
    }

    fn insert(&mut self, element: String, child: Self) {
        if !child.is_empty() {
            self.children.insert(element, child);
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        !self.is_member && self.children.is_empty()
    }

    /// Whether the path that leads here is itself in the set.
    pub(super) const fn is_member(&self) -> bool {
        self.is_member
    }

    /// Returns the paths that start with `element`, if there are any.
    pub(super) fn child(&self, element: &str) -> Option<&Self> {
        self.children.get(element)
    }

    pub(super) fn len(&self) -> usize {
        usize::from(self.is_member) + self.children.values().map(Self::len).sum::<usize>()
    }

    pub(super) fn add(&mut self, other: &Self) {
        self.is_member |= other.is_member;
        for (element, child) in &other.children {
            self.children.entry(element.clone()).or_default().add(child);
        }
    }

    pub(super) fn subtract(&mut self, other: &Self) {
        self.is_member &= !other.is_member;
        self.children.retain(|element, child| {
            if let Some(other) = other.child(element) {
                child.subtract(other);
            }
            !child.is_empty()
        });
    }

    pub(super) fn intersection(&self, other: &Self) -> Self {
        let mut set = Self { is_member: self.is_member && other.is_member, ..Self::default() };
        for (element, child) in &self.children {
            if let Some(other) = other.child(element) {
                set.insert(element.clone(), child.intersection(other));
            }
        }
        set
    }

    /// Keeps the paths below the top-level fields and the fields of `metadata` that the predicates accept.
    pub(super) fn retain(&mut self, is_field: impl Fn(&str) -> bool, is_metadata: impl Fn(&str) -> bool) {
        self.retain_fields(is_field);
        let element = field_element("metadata");
        if let Some(mut metadata) = self.children.remove(&element) {
            metadata.retain_fields(is_metadata);
            self.insert(element, metadata);
        }
    }

    fn retain_fields(&mut self, is_kept: impl Fn(&str) -> bool) {
        self.is_member = false;
        self.children.retain(|element, _| element.strip_prefix("f:").is_some_and(&is_kept));
    }

    /// Returns the paths in the notation of conflict messages, up to a total of [`MAX_LISTED_BYTES`].
    pub(super) fn paths(&self) -> Vec<String> {
        let mut paths = Vec::new();
        let mut remaining = MAX_LISTED_BYTES;
        self.list("", &mut paths, &mut remaining);
        paths
    }

    fn list(&self, prefix: &str, paths: &mut Vec<String>, remaining: &mut usize) {
        // kube-apiserver lists the members of a level before the levels below it.
        for is_descending in [false, true] {
            for (element, child) in &self.children {
                if *remaining == 0 {
                    return;
                }
                let path = format!("{prefix}{}", element_text(element));
                if is_descending {
                    child.list(&path, paths, remaining);
                } else if child.is_member {
                    *remaining = remaining.saturating_sub(path.len());
                    paths.push(path);
                }
            }
        }
    }

    pub(super) fn encode(&self) -> Value {
        let own = (self.is_member && !self.children.is_empty()).then(|| (".".to_owned(), json!({})));
        let children = self.children.iter().map(|(element, child)| (element.clone(), child.encode()));
        Value::Object(own.into_iter().chain(children).collect())
    }

    /// Decodes a `FieldsV1`. Returns `None` if it is malformed.
    pub(super) fn decode(encoded: &Value) -> Option<Self> {
        let encoded = encoded.as_object()?;
        let mut set = Self { is_member: encoded.contains_key("."), ..Self::default() };
        for (element, below) in encoded.iter().filter(|(element, _)| *element != ".") {
            let mut child = Self::decode(below)?;
            child.is_member |= child.children.is_empty();
            set.insert(canonical_element(element)?, child);
        }
        Some(set)
    }
}

/// Whether kube-apiserver would omit a field with this value.
fn is_unset(value: &Value) -> bool {
    value.is_null() || value.as_array().is_some_and(Vec::is_empty)
}

/// Rewrites the JSON in a path element the way that [`Schema::item_element`] writes it.
fn canonical_element(element: &str) -> Option<String> {
    match element.split_once(':')? {
        ("f", _) => Some(element.to_owned()),
        (kind @ ("k" | "v"), text) => {
            let mut value: Value = serde_json::from_str(text).ok()?;
            value.sort_all_objects();
            Some(format!("{kind}:{value}"))
        }
        _ => None,
    }
}

/// Returns `.name`, `[name="web"]` or `[="value"]`.
fn element_text(element: &str) -> String {
    let (kind, text) = element.split_once(':').unwrap_or_default();
    match (kind, serde_json::from_str::<Map<String, Value>>(text)) {
        ("k", Ok(keys)) => {
            let keys: Vec<String> = keys.iter().map(|(name, value)| format!("{name}={value}")).collect();
            format!("[{}]", keys.join(","))
        }
        ("f", _) => format!(".{text}"),
        _ => format!("[={text}]"),
    }
}
