//! The value tree of one object, stored as a flat list of nodes with source offsets.
//!
//! A container is followed by its children and stores where they end, so an unused subtree is skipped in
//! constant time. The list is reused for each object of a large dump.

use std::borrow::Cow;
use std::collections::BTreeMap;

use indexmap::IndexMap;
use rustc_hash::FxHashSet;

use super::error::Segment;
use super::event::{Event, Syntax, Token, scalar_weight};
use super::limits::{MAX_OBJECT_BYTES, MAX_OBJECT_VALUES, ObjectTooLarge};
use super::scalar::{Scalar, resolve};

/// Maximum nesting depth. The deepest schemas of real CRDs need about 100 levels.
pub(super) const MAX_DEPTH: usize = 256;
/// Maximum number of values that anchors may store for one part of a source. Each anchor stores a copy of its
/// subtree.
const MAX_ANCHORED: usize = 1_000_000;
/// Number of keys of a mapping whose duplicates are found by pairwise comparison. Further keys use a hash set.
const MAX_PAIRWISE_KEYS: usize = 24;

pub(super) const CONTAINER_KEY: &str = "a key must be text, not a mapping or a list";
pub(super) const INVALID_MERGE: &str = "<< must be given an alias of a mapping, or a list of those";

/// Returns the error message for an unquoted key that cannot be converted to a string.
pub(super) fn unquoted_key(text: &str) -> String {
    format!("the key {text:?} must be in quotes")
}

/// The rules by which a tree is built.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Dialect {
    /// One API object, within its size limits. Merge keys are resolved, and a duplicate key is a problem.
    #[default]
    Manifest,
    /// A whole document, whose reader limits its size. Merge keys and duplicate keys stay as written.
    Verbatim,
}

impl Dialect {
    /// Checks that a container may start inside `depth` others.
    #[inline]
    pub(super) fn check_depth(self, depth: usize, offset: usize) -> Result<(), Syntax> {
        let max = match self {
            Self::Manifest => MAX_DEPTH,
            Self::Verbatim => 200,
        };
        if depth >= max {
            let reason = format!("values are nested deeper than {max} levels");
            return Err(Syntax { reason, offset, is_too_deep: true });
        }
        Ok(())
    }

    /// Returns the maximum number of values that aliases may add. Bounds the expansion of a small input.
    const fn max_aliased(self) -> usize {
        match self {
            Self::Manifest => 200_000,
            Self::Verbatim => 50_000,
        }
    }
}

/// A node of the value tree.
#[derive(Clone, Debug)]
pub(super) struct Node<'a> {
    pub value: Value<'a>,
    /// Byte offset in the source.
    pub start: u32,
    /// The index after the node's last descendant.
    pub end: u32,
}

/// Returns the number of values that `values` count as toward the anchor and alias limits.
fn weight(values: &[Node<'_>]) -> usize {
    let weights = values.iter().map(|node| match &node.value {
        Value::Plain(text) | Value::Text(text) => scalar_weight(text),
        Value::Map | Value::Seq => 1,
    });
    weights.sum()
}

/// The estimated memory of an object or a finding, apart from its values, in bytes.
pub(super) const ITEM_MEMORY: usize = 512;

/// Returns an estimate of the memory that an object takes if all of its values are decoded, in bytes.
pub(super) fn decoded_size(nodes: &[Node<'_>]) -> usize {
    const VALUE: usize = 32;
    const MAPPING: usize = 128;
    // An element of a list may become a struct, whatever its text is.
    const ELEMENT: usize = 256;
    let sizes = nodes.iter().enumerate().map(|(index, node)| match &node.value {
        Value::Plain(text) | Value::Text(text) => text.len(),
        Value::Map => MAPPING * usize::from(node.end as usize > index + 1),
        Value::Seq => ELEMENT * items(nodes, index).count(),
    });
    ITEM_MEMORY + VALUE * nodes.len() + sizes.sum::<usize>()
}

/// The type and content of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Value<'a> {
    /// An unquoted scalar.
    Plain(Cow<'a, str>),
    /// A string.
    Text(Cow<'a, str>),
    /// A mapping, whose children alternate between keys and values.
    Map,
    /// A list.
    Seq,
}

impl Value<'_> {
    fn text_len(&self) -> usize {
        match self {
            Self::Plain(text) | Self::Text(text) => text.len(),
            Self::Map | Self::Seq => 0,
        }
    }
}

/// A structural error that does not stop parsing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Problem {
    pub kind: ProblemKind,
    pub reason: String,
    pub offset: usize,
    pub path: Vec<Segment>,
}

/// The kind of a [`Problem`], from the least to the most severe.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ProblemKind {
    /// A key appears twice in an inner mapping.
    DuplicateKey,
    /// A key is not a string, or a merge key has an invalid value.
    InvalidKey,
    /// A key appears twice in the outermost mapping, as it does if the `---` between two objects is missing.
    RootDuplicate,
    /// The value exceeds the limits of one object. The tree has only its start.
    TooLarge,
}

/// A container that is still open.
struct Frame {
    /// The index of the container's node.
    node: usize,
    map: bool,
    /// Number of children so far, including keys.
    children: usize,
    /// The index of the latest key.
    key: usize,
    /// Whether one of its keys is `<<`.
    merge: bool,
    anchor: usize,
}

/// The anchored values of one part of a source, used to resolve aliases.
#[derive(Default)]
pub(super) struct Anchors<'a> {
    values: BTreeMap<usize, Vec<Node<'a>>>,
    /// Number of values stored by anchors (`stored`) and expanded by aliases (`copied`).
    stored: usize,
    copied: usize,
}

impl<'a> Anchors<'a> {
    pub(super) const fn stored(&self) -> usize {
        self.stored
    }

    /// Stores the subtree at `index`, which extends to the end of `nodes`, under `anchor`.
    fn store(&mut self, anchor: usize, nodes: &[Node<'a>], index: usize) -> Result<(), Syntax> {
        let value = nodes.get(index..).unwrap_or_default();
        self.stored += weight(value);
        if self.stored > MAX_ANCHORED {
            let offset = value.first().map_or(0, |node| node.start as usize);
            return Err(Syntax::new(format!("anchors keep more than {MAX_ANCHORED} values"), offset));
        }
        let mut value = value.to_vec();
        rebase(&mut value, -i64::from(narrow(index)));
        self.values.insert(anchor, value);
        Ok(())
    }

    /// Counts an alias toward the limit `max`, and returns the value of its anchor if that is complete.
    fn expand(&mut self, id: usize, offset: usize, max: usize) -> Result<Option<&[Node<'a>]>, Syntax> {
        let Some(value) = self.values.get(&id) else { return Ok(None) };
        self.copied += weight(value);
        if self.copied > max {
            return Err(Syntax::new(format!("aliases expand to more than {max} values"), offset));
        }
        Ok(Some(value.as_slice()))
    }
}

/// Builds a value tree from parser events.
#[derive(Default)]
pub(super) struct Builder<'a> {
    pub nodes: Vec<Node<'a>>,
    /// The first of the most severe structural errors, if any.
    pub problem: Option<Problem>,
    dialect: Dialect,
    frames: Vec<Frame>,
    /// The total length of the scalars.
    text_bytes: usize,
    /// The number of open containers of a value that is too large.
    skipped_depth: usize,
}

pub(super) fn narrow(offset: usize) -> u32 {
    u32::try_from(offset).unwrap_or(u32::MAX)
}

impl<'a> Builder<'a> {
    pub(super) fn new(dialect: Dialect) -> Self {
        Self { dialect, ..Self::default() }
    }

    /// Returns whether the next value is a key.
    pub(super) fn expects_key(&self) -> bool {
        self.frames.last().is_some_and(|frame| frame.map && frame.children % 2 == 0)
    }

    /// Resets the builder for the next value.
    pub(super) fn clear(&mut self) {
        self.nodes.clear();
        self.frames.clear();
        self.problem = None;
        self.text_bytes = 0;
        self.skipped_depth = 0;
    }

    /// Returns whether the value exceeds the limits of one object.
    pub(super) fn is_too_large(&self) -> bool {
        self.problem.as_ref().is_some_and(|problem| problem.kind == ProblemKind::TooLarge)
    }

    /// Returns whether the next event is the value of `key` in the outermost mapping.
    pub(super) fn is_at(&self, key: &str) -> bool {
        match self.frames.as_slice() {
            [frame] if frame.map && frame.children % 2 == 1 => {
                matches!(&self.nodes.get(frame.key).map(|node| &node.value), Some(Value::Text(text)) if text == key)
            }
            _ => false,
        }
    }

    /// Returns the nodes so far, in which the open containers end at the last node.
    pub(super) fn partial(&mut self) -> &[Node<'a>] {
        let end = narrow(self.nodes.len());
        for frame in &self.frames {
            if let Some(node) = self.nodes.get_mut(frame.node) {
                node.end = end;
            }
        }
        &self.nodes
    }

    /// Consumes an event and returns whether the outermost value is complete.
    ///
    /// # Errors
    /// Returns an error if a nesting, anchor or alias limit is exceeded, or if an alias is recursive.
    #[inline]
    pub(super) fn feed(&mut self, token: Token<'a>, anchors: &mut Anchors<'a>) -> Result<bool, Syntax> {
        let index = self.nodes.len();
        let exceeds_object = index > MAX_OBJECT_VALUES || self.text_bytes > MAX_OBJECT_BYTES;
        if exceeds_object && self.dialect == Dialect::Manifest {
            return self.skip(&token, anchors);
        }

        let Token { event, offset, anchor } = token;
        let value = match event {
            Event::MapEnd | Event::SeqEnd => {
                self.close(anchors)?;
                return Ok(self.frames.is_empty());
            }
            Event::Alias(id) => {
                self.alias(id, offset, anchors)?;
                self.child(index);
                return Ok(self.frames.is_empty());
            }
            Event::Plain(text) => Value::Plain(text),
            Event::Text(text) => Value::Text(text),
            Event::MapStart => Value::Map,
            Event::SeqStart => Value::Seq,
        };

        let container = match value {
            Value::Map => Some(true),
            Value::Seq => Some(false),
            _ => None,
        };
        self.text_bytes += value.text_len();
        self.nodes.push(Node { value, start: narrow(offset), end: narrow(index + 1) });
        self.child(index);

        if let Some(map) = container {
            self.dialect.check_depth(self.frames.len(), offset)?;
            self.frames.push(Frame { node: index, map, children: 0, key: 0, merge: false, anchor });
        } else if anchor > 0 {
            anchors.store(anchor, &self.nodes, index)?;
        }
        Ok(self.frames.is_empty())
    }

    /// Like `feed` for a value that is too large: stores nothing, so that parsing continues after the value.
    #[cold]
    fn skip(&mut self, token: &Token<'a>, anchors: &mut Anchors<'a>) -> Result<bool, Syntax> {
        if !self.is_too_large() {
            let offset = self.partial().first().map_or(0, |node| node.start as usize);
            let reason = ObjectTooLarge.to_string();
            self.problem = Some(Problem { kind: ProblemKind::TooLarge, reason, offset, path: Vec::new() });
            self.skipped_depth = std::mem::take(&mut self.frames).len();
        }
        match token.event {
            Event::MapStart | Event::SeqStart => self.skipped_depth += 1,
            Event::MapEnd | Event::SeqEnd => self.skipped_depth = self.skipped_depth.saturating_sub(1),
            Event::Alias(id) => _ = anchors.expand(id, token.offset, self.dialect.max_aliased())?,
            Event::Plain(_) | Event::Text(_) => {}
        }
        Ok(self.skipped_depth == 0)
    }

    /// Registers the node at `index` as a child of the open container. Keys are converted to strings.
    #[inline]
    fn child(&mut self, index: usize) {
        let Some(frame) = self.frames.last_mut() else { return };
        let is_key = frame.map && frame.children % 2 == 0;
        frame.children += 1;
        if !is_key {
            return;
        }
        frame.key = index;
        if !matches!(self.nodes.get(index), Some(Node { value: Value::Text(_), .. })) {
            self.convert_key(index);
        }
    }

    /// Converts the key at `index` of the open mapping to a string.
    fn convert_key(&mut self, index: usize) {
        let Some(frame) = self.frames.last_mut() else { return };
        let Some(node) = self.nodes.get_mut(index) else { return };
        let offset = node.start as usize;
        let invalid = match &mut node.value {
            Value::Text(_) => None,
            Value::Plain(text) if text == "<<" => {
                frame.merge = true;
                None
            }
            Value::Plain(text) => match resolve(text) {
                Scalar::Text => {
                    node.value = Value::Text(std::mem::take(text));
                    None
                }
                Scalar::Bool(flag) => {
                    node.value = Value::Text(flag.to_string().into());
                    None
                }
                Scalar::Int(number) => {
                    node.value = Value::Text(number.to_string().into());
                    None
                }
                _ => Some(unquoted_key(text)),
            },
            Value::Map | Value::Seq => Some(CONTAINER_KEY.to_owned()),
        };

        if let Some(reason) = invalid {
            self.record_problem(ProblemKind::InvalidKey, reason, offset);
        }
    }

    /// Records an error at the path of the open container, unless one as severe is already recorded.
    fn record_problem(&mut self, kind: ProblemKind, reason: String, offset: usize) {
        if self.problem.as_ref().is_some_and(|problem| problem.kind >= kind) {
            return;
        }
        let mut path = Vec::new();
        for frame in self.frames.iter().take(self.frames.len().saturating_sub(1)) {
            path.push(if frame.map {
                Segment::Key(self.text(frame.key).unwrap_or_default().into())
            } else {
                Segment::Index(frame.children.saturating_sub(1))
            });
        }
        self.problem = Some(Problem { kind, reason, offset, path });
    }

    fn text(&self, index: usize) -> Option<&str> {
        match &self.nodes.get(index)?.value {
            Value::Text(text) | Value::Plain(text) => Some(text),
            Value::Map | Value::Seq => None,
        }
    }

    /// Makes the container at `index` extend to the last node.
    fn set_end(&mut self, index: usize) {
        let end = narrow(self.nodes.len());
        if let Some(node) = self.nodes.get_mut(index) {
            node.end = end;
        }
    }

    fn close(&mut self, anchors: &mut Anchors<'a>) -> Result<(), Syntax> {
        let Some(&Frame { node: index, map, merge, anchor, .. }) = self.frames.last() else { return Ok(()) };

        self.set_end(index);
        if map && self.dialect == Dialect::Manifest {
            if let Some((key, offset)) = duplicate(&self.nodes, index) {
                let kind = if index == 0 { ProblemKind::RootDuplicate } else { ProblemKind::DuplicateKey };
                self.record_problem(kind, format!("the key {key:?} appears twice in this mapping"), offset);
            }
            if merge {
                self.merge(index);
            }
        }

        if anchor > 0 {
            anchors.store(anchor, &self.nodes, index)?;
        }
        self.frames.pop();
        Ok(())
    }

    /// Appends a copy of an anchor's value.
    fn alias(&mut self, id: usize, offset: usize, anchors: &mut Anchors<'a>) -> Result<(), Syntax> {
        let Some(value) = anchors.expand(id, offset, self.dialect.max_aliased())? else {
            return Err(Syntax::new("this alias is inside the value that it refers to", offset));
        };
        self.text_bytes += value.iter().map(|node| node.value.text_len()).sum::<usize>();
        let start = self.nodes.len();
        self.nodes.extend(value.iter().cloned());
        rebase(self.nodes.get_mut(start..).unwrap_or_default(), i64::from(narrow(start)));
        Ok(())
    }

    /// Resolves the merge key `<<` as kubectl does: it overrides the keys before it, and the keys after it override it.
    /// Within a list of mappings, the first has precedence.
    fn merge(&mut self, map: usize) {
        let declared: Vec<(usize, usize)> = entries(&self.nodes, map).collect();
        let value_at = |index: usize| self.nodes.get(index).map(|node| &node.value);
        let is_merge = |key: usize| matches!(value_at(key), Some(Value::Plain(text)) if text == "<<");

        let mut assigned = Vec::new();
        let mut invalid = None;
        for (key, value) in declared {
            if !is_merge(key) {
                assigned.push((key, value));
                continue;
            }

            let sources = match value_at(value) {
                Some(Value::Map) => vec![value],
                Some(Value::Seq) => items(&self.nodes, value).collect(),
                _ => Vec::new(),
            };
            let all_maps = sources.iter().all(|source| matches!(value_at(*source), Some(Value::Map)));
            if sources.is_empty() || !all_maps {
                invalid = self.nodes.get(value).map(|node| node.start as usize);
                continue;
            }

            assigned.extend(sources.into_iter().rev().flat_map(|source| entries(&self.nodes, source)));
        }

        let mut names: FxHashSet<Option<&str>> = FxHashSet::default();
        let mut merged: Vec<(usize, usize)> =
            assigned.into_iter().rev().filter(|(key, _)| names.insert(self.text(*key))).collect();
        merged.reverse();

        // The entries are copied to new positions, so the indices in them must be shifted.
        let mut tail = Vec::new();
        for (key, value) in merged {
            for index in [key, value] {
                let Some(node) = self.nodes.get(index) else { continue };
                let part = self.nodes.get(index..node.end as usize).unwrap_or_default();
                let to = map + 1 + tail.len();
                let from = tail.len();
                tail.extend(part.iter().cloned());
                let shift = i64::from(narrow(to)) - i64::from(narrow(index));
                rebase(tail.get_mut(from..).unwrap_or_default(), shift);
            }
        }

        self.nodes.truncate(map + 1);
        self.nodes.append(&mut tail);
        self.set_end(map);
        if let Some(offset) = invalid {
            self.record_problem(ProblemKind::InvalidKey, INVALID_MERGE.to_owned(), offset);
        }
    }
}

/// Returns the first duplicate key of a mapping and its offset.
pub(super) fn duplicate(nodes: &[Node<'_>], map: usize) -> Option<(String, usize)> {
    let mut first = [""; MAX_PAIRWISE_KEYS];
    let mut further = FxHashSet::default();
    for (position, (key, _)) in entries(nodes, map).enumerate() {
        let (Value::Text(text) | Value::Plain(text)) = &nodes.get(key)?.value else { return None };
        let text: &str = text;
        if text == "<<" {
            continue;
        }

        let mut is_duplicate = first.iter().take(position).any(|earlier| *earlier == text);
        match first.get_mut(position) {
            Some(slot) => *slot = text,
            None => is_duplicate |= !further.insert(text),
        }
        if is_duplicate {
            return Some((text.to_owned(), nodes.get(key)?.start as usize));
        }
    }
    None
}

/// Adjusts the `end` indices of moved nodes.
fn rebase(nodes: &mut [Node<'_>], by: i64) {
    for node in nodes {
        node.end = u32::try_from(i64::from(node.end) + by).unwrap_or(u32::MAX);
    }
}

/// Appends the tree of a JSON value. Every node gets the source offset `offset`.
pub(super) fn append_json(json: serde_json::Value, offset: usize, nodes: &mut Vec<Node<'static>>) {
    let (value, children) = match json {
        serde_json::Value::Object(fields) => {
            (Value::Map, fields.into_iter().flat_map(|(key, value)| [key.into(), value]).collect())
        }
        serde_json::Value::Array(items) => (Value::Seq, items),
        serde_json::Value::String(text) => (Value::Text(text.into()), Vec::new()),
        scalar => (Value::Plain(scalar.to_string().into()), Vec::new()),
    };
    let index = nodes.len();
    nodes.push(Node { value, start: narrow(offset), end: 0 });
    children.into_iter().for_each(|child| append_json(child, offset, nodes));
    let end = narrow(nodes.len());
    if let Some(node) = nodes.get_mut(index) {
        node.end = end;
    }
}

/// Returns the indices of a list's items.
pub(super) fn items<'t>(nodes: &'t [Node<'_>], list: usize) -> impl Iterator<Item = usize> + 't {
    let end = nodes.get(list).map_or(0, |node| node.end as usize);
    let mut next = list + 1;
    std::iter::from_fn(move || {
        let index = next;
        if index >= end {
            return None;
        }
        next = nodes.get(index)?.end as usize;
        Some(index)
    })
}

/// Returns the indices of a mapping's keys and values.
pub(super) fn entries<'t>(nodes: &'t [Node<'_>], map: usize) -> impl Iterator<Item = (usize, usize)> + 't {
    let mut values = items(nodes, map);
    std::iter::from_fn(move || Some((values.next()?, values.next()?)))
}

/// Returns the index of the value of `key`.
pub(super) fn get(nodes: &[Node<'_>], map: usize, key: &str) -> Option<usize> {
    if !matches!(nodes.get(map)?.value, Value::Map) {
        return None;
    }
    entries(nodes, map)
        .find(|(index, _)| matches!(&nodes.get(*index).map(|node| &node.value), Some(Value::Text(text)) if text == key))
        .map(|(_, value)| value)
}

/// Returns the indices of the values of several keys, in one pass over a mapping without duplicate keys.
pub(super) fn get_all<const N: usize>(nodes: &[Node<'_>], map: usize, keys: [&str; N]) -> [Option<usize>; N] {
    let mut values = [None; N];
    if nodes.get(map).is_some_and(|node| node.value == Value::Map) {
        for (key, value) in entries(nodes, map) {
            let name = text(nodes, key);
            if let Some((_, slot)) = keys.iter().zip(&mut values).find(|(key, _)| Some(**key) == name) {
                *slot = Some(value);
            }
        }
    }
    values
}

/// Returns the index of the value at a path of keys.
pub(super) fn get_path(nodes: &[Node<'_>], map: usize, path: &[&str]) -> Option<usize> {
    path.iter().try_fold(map, |map, key| get(nodes, map, key))
}

/// Returns the value at a path of keys if it resolves to a string that is not empty.
pub(super) fn text_at<'t>(nodes: &'t [Node<'_>], map: usize, path: &[&str]) -> Option<&'t str> {
    text(nodes, get_path(nodes, map, path)?).filter(|text| !text.is_empty())
}

/// Returns the value at `index` if it resolves to a string.
pub(super) fn text<'t>(nodes: &'t [Node<'_>], index: usize) -> Option<&'t str> {
    match &nodes.get(index)?.value {
        Value::Text(text) => Some(text),
        Value::Plain(text) if resolve(text) == Scalar::Text => Some(text),
        _ => None,
    }
}

/// Returns whether the value at `index` is null or missing.
pub(super) fn is_null(nodes: &[Node<'_>], index: usize) -> bool {
    match nodes.get(index).map(|node| &node.value) {
        Some(Value::Plain(text)) => resolve(text) == Scalar::Null,
        Some(_) => false,
        None => true,
    }
}

/// Which value of a duplicate key is used.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Keep {
    First,
    Last,
}

/// Appends a copy of the value at `index` in which every key of a mapping is unique.
pub(super) fn copy_unique<'a>(nodes: &[Node<'a>], index: usize, keep: Keep, copy: &mut Vec<Node<'a>>) {
    let Some(node) = nodes.get(index) else { return };
    let position = copy.len();
    copy.push(node.clone());

    if node.value == Value::Map {
        let mut unique = IndexMap::new();
        for (key, value) in entries(nodes, index) {
            let entry = unique.entry(text(nodes, key)).or_insert((key, value));
            if keep == Keep::Last {
                *entry = (key, value);
            }
        }
        for (key, value) in unique.into_values() {
            copy_unique(nodes, key, keep, copy);
            copy_unique(nodes, value, keep, copy);
        }
    } else {
        items(nodes, index).for_each(|item| copy_unique(nodes, item, keep, copy));
    }

    let end = narrow(copy.len());
    if let Some(node) = copy.get_mut(position) {
        node.end = end;
    }
}
