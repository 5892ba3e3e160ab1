//! A YAML pull parser based on granit-parser.
//!
//! As in kubectl, a tagged scalar is a string unless the tag names another scalar type of the core schema.
//! Tags on mappings and lists are ignored.

use granit_parser::{ErrorKind, Event as Granit, Parser, ScalarStyle, ScanError, StrInput, Tag};

use super::event::{Event, Events, Syntax, Token};
use super::tree::MAX_DEPTH;

/// A YAML parser over one part of a source.
pub struct Yaml<'a> {
    parser: Parser<'a, StrInput<'a>>,
    /// The byte offset of the part in the source.
    base: usize,
    /// The length of the part in bytes.
    len: usize,
}

impl<'a> Yaml<'a> {
    /// Creates a parser for `text`, which starts at byte `base` of its source.
    pub fn new(text: &'a str, base: usize) -> Self {
        let options = granit_parser::options! {
            emit_comments: false,
            flow_nesting_limit: MAX_DEPTH,
            block_nesting_limit: MAX_DEPTH,
        };
        Self { parser: Parser::new_from_str_with_options(text, options), base, len: text.len() }
    }

    fn syntax(&self, error: &ScanError) -> Syntax {
        let offset = error.marker().byte_offset().unwrap_or(self.len).min(self.len);
        let is_too_deep = matches!(error.kind(), ErrorKind::RecursionLimitExceeded);
        Syntax { reason: error.info(), offset: self.base + offset, is_too_deep }
    }
}

fn is_text(style: ScalarStyle, tag: Option<&Tag>) -> bool {
    match tag {
        None => !matches!(style, ScalarStyle::Plain { .. }),
        Some(tag) => !matches!(tag.core_suffix(), Some("int" | "float" | "bool" | "null")),
    }
}

impl<'a> Events<'a> for Yaml<'a> {
    fn next(&mut self) -> Result<Option<Token<'a>>, Syntax> {
        loop {
            let (event, span) = match self.parser.next_event() {
                None => return Ok(None),
                Some(Ok(event)) => event,
                Some(Err(error)) => return Err(self.syntax(&error)),
            };

            let (event, anchor) = match event {
                Granit::Scalar { value, style, anchor_id, tag, .. } if is_text(style, tag.as_deref()) => {
                    (Event::Text(value), anchor_id)
                }
                Granit::Scalar { value, anchor_id, .. } => (Event::Plain(value), anchor_id),
                Granit::MappingStart { anchor_id, .. } => (Event::MapStart, anchor_id),
                Granit::MappingEnd { .. } => (Event::MapEnd, 0),
                Granit::SequenceStart { anchor_id, .. } => (Event::SeqStart, anchor_id),
                Granit::SequenceEnd { .. } => (Event::SeqEnd, 0),
                Granit::Alias { anchor_id, .. } => (Event::Alias(anchor_id), 0),
                Granit::StreamEnd { .. } => return Ok(None),
                _ => continue,
            };

            let offset = span.start.byte_offset().unwrap_or(self.len).min(self.len);
            return Ok(Some(Token { event, offset: self.base + offset, anchor }));
        }
    }
}
