//! A position in the value tree of an object, which can also be that of a field that the object omits.

use crate::Quantity;
use crate::manifest::decode::Decoder;
use crate::manifest::error::Segment;
use crate::manifest::scalar::{Scalar, resolve};
use crate::manifest::tree::{self, Node, Value};

/// The deepest field that is required although its parents are not: `spec.jobTemplate.spec.template.spec.containers`.
const MAX_OMITTED: usize = 6;

/// A field. An omitted one has the zero value of every type, as in the API server.
#[derive(Clone, Copy)]
pub(super) struct Cursor<'t> {
    nodes: &'t [Node<'t>],
    root: usize,
    /// The value of the field, or of its nearest parent that exists.
    index: usize,
    /// The path from there to the field, followed by empty names.
    omitted: [&'t str; MAX_OMITTED],
}

impl<'t> Cursor<'t> {
    pub const fn new(nodes: &'t [Node<'t>], root: usize) -> Self {
        Self { nodes, root, index: root, omitted: [""; MAX_OMITTED] }
    }

    pub const fn root(self) -> Self {
        Self::new(self.nodes, self.root)
    }

    const fn child(self, index: usize) -> Self {
        Self { index, ..self }
    }

    fn value(&self) -> Option<&'t Value<'t>> {
        if self.omitted[0].is_empty() { self.nodes.get(self.index).map(|node| &node.value) } else { None }
    }

    pub fn get(mut self, name: &'t str) -> Self {
        if let Some(index) = self.value().and_then(|_| tree::get(self.nodes, self.index, name)) {
            self.index = index;
        } else if let Some(free) = self.omitted.iter_mut().find(|name| name.is_empty()) {
            *free = name;
        }
        self
    }

    /// Follows names that are separated by dots.
    pub fn at(self, path: &'t str) -> Self {
        path.split('.').fold(self, Self::get)
    }

    pub fn items(self) -> impl Iterator<Item = Self> {
        let indexes = self.is_list().then(|| tree::items(self.nodes, self.index));
        indexes.into_iter().flatten().map(move |index| self.child(index))
    }

    pub fn entries(self) -> impl Iterator<Item = (&'t str, Self)> {
        let entries = matches!(self.value(), Some(Value::Map)).then(|| tree::entries(self.nodes, self.index));
        entries.into_iter().flatten().map(move |(key, index)| (self.child(key).text(), self.child(index)))
    }

    /// Returns the number of items or entries.
    pub fn count(self) -> usize {
        self.items().count() + self.entries().count()
    }

    pub fn is_list(&self) -> bool {
        matches!(self.value(), Some(Value::Seq))
    }

    /// Returns whether the field is neither omitted nor null.
    pub fn exists(&self) -> bool {
        self.value().is_some() && !tree::is_null(self.nodes, self.index)
    }

    /// Returns whether the value is a mapping, or differs from the zero value of its type.
    pub fn is_set(&self) -> bool {
        match self.value() {
            None => false,
            Some(Value::Map) => true,
            Some(Value::Seq) => self.items().next().is_some(),
            Some(Value::Text(text)) => !text.is_empty(),
            Some(Value::Plain(text)) => {
                !matches!(resolve(text), Scalar::Null | Scalar::Int(0) | Scalar::Bool(false))
            }
        }
    }

    /// Returns a scalar as it is written.
    pub fn text(&self) -> &'t str {
        match self.value() {
            Some(Value::Text(text) | Value::Plain(text)) if self.exists() => text,
            _ => "",
        }
    }

    pub fn is_text(&self) -> bool {
        self.value().is_some() && tree::text(self.nodes, self.index).is_some()
    }

    pub fn integer(&self) -> i64 {
        self.decode().unwrap_or_default()
    }

    pub fn quantity(&self) -> Option<Quantity> {
        self.decode()
    }

    /// Returns `None` if the field is omitted or has another type, which decoding the object reports.
    pub fn decode<T: serde::de::DeserializeOwned>(&self) -> Option<T> {
        self.value().and_then(|_| T::deserialize(Decoder::new(self.nodes, self.index)).ok())
    }

    /// Returns the byte offset of the value in the source. For a mapping or list, it is that of the field's name.
    pub fn offset(&self) -> usize {
        let is_scalar =
            self.nodes.get(self.index).is_some_and(|it| !matches!(it.value, Value::Map | Value::Seq));
        let has_name = matches!(self.written_path().last(), Some(Segment::Key(_)));
        let index = if has_name && !is_scalar { self.index - 1 } else { self.index };
        self.nodes.get(index).map_or(0, |node| node.start as usize)
    }

    /// Returns the path from the root. It is searched for, so that a valid object allocates no paths.
    pub fn path(&self) -> Vec<Segment> {
        let omitted = self.omitted.iter().filter(|name| !name.is_empty());
        self.written_path().into_iter().chain(omitted.map(|name| Segment::Key((*name).into()))).collect()
    }

    fn written_path(&self) -> Vec<Segment> {
        let mut path = Vec::new();
        let mut parent = self.root();

        while parent.index != self.index {
            let item = parent.items().enumerate().take_while(|(_, it)| it.index <= self.index).last();
            let entry = parent.entries().take_while(|(_, it)| it.index <= self.index).last();
            let (segment, child) = match (item, entry) {
                (Some((position, child)), _) => (Segment::Index(position), child),
                (_, Some((key, child))) => (Segment::Key(key.into()), child),
                (None, None) => break,
            };
            path.push(segment);
            parent = child;
        }
        path
    }
}
