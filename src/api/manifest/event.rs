//! Parser events shared by the YAML and JSON parsers.

use std::borrow::Cow;

/// Returns the number of values that a scalar counts as toward the anchor and alias limits. A long string
/// counts as several values, because every alias copies it.
pub const fn scalar_weight(text: &str) -> usize {
    1 + text.len() / 256
}

/// A parser event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event<'a> {
    /// An unquoted scalar, whose meaning depends on its spelling.
    Plain(Cow<'a, str>),
    /// A quoted or block scalar, which is always a string.
    Text(Cow<'a, str>),
    /// The start of a mapping; keys and values follow alternately.
    MapStart,
    /// The end of a mapping.
    MapEnd,
    /// The start of a list.
    SeqStart,
    /// The end of a list.
    SeqEnd,
    /// An alias of the anchor with this ID.
    Alias(usize),
}

/// An event with its source offset and anchor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Token<'a> {
    /// The parser event.
    pub event: Event<'a>,
    /// Byte offset in the source.
    pub offset: usize,
    /// The ID of the value's anchor, or 0 if it has none.
    pub anchor: usize,
}

/// A syntax error: the source is neither YAML nor JSON, or it exceeds a limit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Syntax {
    /// The error message, without a final period.
    pub reason: String,
    /// Byte offset in the source.
    pub offset: usize,
    /// Whether values are nested beyond the limit, in a source that may be valid.
    pub is_too_deep: bool,
}

impl Syntax {
    pub(super) fn new(reason: impl Into<String>, offset: usize) -> Self {
        Self { reason: reason.into(), offset, is_too_deep: false }
    }
}

/// A pull parser. It emits no document start or end events: each top-level value is a document.
pub trait Events<'a> {
    /// Returns the next event, or `None` at the end of the input.
    fn next(&mut self) -> Result<Option<Token<'a>>, Syntax>;
}
