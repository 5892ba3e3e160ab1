//! Manifest errors, with source locations and excerpts.

use std::fmt;

use unicode_width::UnicodeWidthChar;

use crate::hidden::is_hidden;
use crate::url::{mask_urls, mask_urls_in_place};

/// Maximum number of errors stored. Further errors are only counted.
const MAX_ERRORS: usize = 20;
/// Maximum number of characters that an excerpt shows on each side of the location.
const EXCERPT_SIDE: usize = 50;

/// One segment of a field path.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Segment {
    /// A key of a mapping.
    Key(Box<str>),
    /// An index in a list.
    Index(usize),
}

impl Segment {
    /// Parses a field path in the API server's notation: `spec.containers[0].resources.requests[cpu]`.
    pub fn path(text: &str) -> Vec<Self> {
        let mut path = Vec::new();
        let mut rest = text;
        while !rest.is_empty() {
            let (step, after) = match rest.strip_prefix('[') {
                Some(inner) => inner.split_once(']').unwrap_or((inner, "")),
                None => rest.split_at(rest.find(['.', '[']).unwrap_or(rest.len())),
            };
            path.push(match step.parse() {
                Ok(position) if rest.starts_with('[') => Self::Index(position),
                _ => Self::Key(step.into()),
            });
            rest = after.strip_prefix('.').unwrap_or(after);
        }
        path
    }
}

/// Formats a field path in dotted notation: `spec.containers[0].resources.requests.cpu`.
pub fn path_text(path: &[Segment]) -> String {
    let is_identifier =
        |key: &str| !key.is_empty() && key.chars().all(|c| c.is_alphanumeric() || c == '_' || c == '-');

    let mut text = String::new();
    for segment in path {
        match segment {
            Segment::Index(position) => text.push_str(&format!("[{position}]")),
            Segment::Key(key) if is_identifier(key) => {
                if !text.is_empty() {
                    text.push('.');
                }
                text.push_str(key);
            }
            Segment::Key(key) => text.push_str(&format!("[{key:?}]")),
        }
    }
    text
}

/// A location in a source.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Place {
    /// The 1-based line number.
    pub line: usize,
    /// The 1-based column, in characters.
    pub column: usize,
    /// The source line, truncated around the location if it is long. Characters that are unsafe in a terminal
    /// are replaced. Empty if the line may contain secret data.
    pub excerpt: String,
    /// The offset of the location within the excerpt, in terminal columns.
    pub caret: usize,
}

impl Place {
    /// Returns the location of a byte offset in `text`.
    pub fn find(text: &str, offset: usize) -> Self {
        let offset = text.floor_char_boundary(offset);
        let (before, after) = text.split_at(offset);
        let line_start = before.rfind('\n').map_or(0, |newline| newline + 1);
        let left = before.get(line_start..).unwrap_or_default();
        let right = after.split('\n').next().unwrap_or_default().trim_end_matches('\r');
        let column = 1 + left.chars().filter(|c| *c != '\u{feff}').count();

        // The line is masked as a whole, because the location may be inside a URL.
        let masked = mask_urls_in_place(text.get(line_start..offset + right.len()).unwrap_or_default());
        let masked = mask_private_keys(&masked);
        let masked = mask_continued_key(before.get(..line_start).unwrap_or_default(), masked);
        let (left, right) = masked.split_at_checked(left.len()).unwrap_or_default();

        let skipped = left.chars().count().saturating_sub(EXCERPT_SIDE);
        let mut excerpt = String::new();
        if skipped > 0 {
            excerpt.push('\u{2026}');
        }
        excerpt.extend(left.chars().skip(skipped).filter(|c| *c != '\u{feff}').map(printable));
        let caret = excerpt.chars().map(|c| c.width().unwrap_or(0)).sum();
        excerpt.extend(right.chars().take(EXCERPT_SIDE).map(printable));
        if right.chars().nth(EXCERPT_SIDE).is_some() {
            excerpt.push('\u{2026}');
        }

        let line = 1 + before.bytes().filter(|byte| *byte == b'\n').count();
        Self { line, column, excerpt, caret }
    }
}

/// Replaces each byte of the value of every `keyData` field in a line by `*`.
fn mask_private_keys(line: &str) -> String {
    let mut parts = line.split("keyData");
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |masked, part| {
        let value = part.trim_start_matches(['"', '\'', ':', ' ']);
        let rest = value.trim_start_matches(|c| !matches!(c, '"' | '\'' | ',' | '}'));
        let punctuation = part.strip_suffix(value).unwrap_or_default();
        masked + "keyData" + punctuation + &"*".repeat(value.len() - rest.len()) + rest
    })
}

/// Masks the part of `line` that continues a `keyData` value from the `previous` lines. Base64 has no colon, so
/// the value can extend until a line starts another field.
fn mask_continued_key(previous: &str, line: String) -> String {
    let since_key = previous.rsplit_once("keyData").and_then(|(_, rest)| rest.split_once('\n'));
    let (value, rest) = line.split_at(line.find([',', '}', ':']).unwrap_or(line.len()));
    if since_key.is_none_or(|(_, lines)| lines.contains(':')) || rest.starts_with(':') {
        return line;
    }
    let indent = value.strip_suffix(value.trim_start()).unwrap_or_default();
    format!("{indent}{}{rest}", "*".repeat(value.len() - indent.len()))
}

/// Makes a character safe for a terminal: a tab becomes a space, and control or invisible characters become
/// U+FFFD.
fn printable(c: char) -> char {
    match c {
        '\t' => ' ',
        c if is_hidden(c) => char::REPLACEMENT_CHARACTER,
        c => c,
    }
}

/// Replaces the characters that are unsafe in a terminal, and masks credentials in URLs.
pub fn printable_text(text: &str) -> String {
    mask_urls(text).chars().map(printable).collect()
}

/// An error in one object, or a syntax error in its document.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ManifestError {
    /// The name of the source, usually a file name.
    pub source: String,
    /// The 1-based document number.
    pub document: usize,
    /// The object's kind and name, as far as they are known: `Pod default/web`.
    pub object: String,
    /// The field path: `spec.containers[0].resources.requests.cpu`. Empty if the error applies to the whole
    /// object.
    pub path: String,
    /// The error message, without a final period.
    pub reason: String,
    /// The source location, if known.
    pub place: Option<Place>,
}

impl std::error::Error for ManifestError {}

impl fmt::Display for ManifestError {
    /// Writes one line, followed by an excerpt with a caret if the location is known.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&printable_text(&self.source))?;
        if let Some(location) = &self.place {
            write!(f, ":{}:{}", location.line, location.column)?;
        }
        write!(f, ": document {}", self.document)?;

        for part in [&self.object, &self.path, &self.reason] {
            if !part.is_empty() {
                write!(f, ": {}", printable_text(part))?;
            }
        }

        if let Some(location) = &self.place
            && !location.excerpt.is_empty()
        {
            let number = location.line.to_string();
            let margin = " ".repeat(number.len());
            let indent = " ".repeat(location.caret);
            write!(f, "\n{margin} |\n{number} | {}\n{margin} | {indent}^", location.excerpt)?;
        }
        Ok(())
    }
}

/// The errors found in all sources.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct ManifestErrors {
    /// The first errors, in source order.
    pub errors: Vec<ManifestError>,
    /// The total number of errors, including those not stored.
    pub total: usize,
}

impl std::error::Error for ManifestErrors {}

impl ManifestErrors {
    /// Counts an error. `error` is called only while fewer than `MAX_ERRORS` errors are stored.
    pub(super) fn add(&mut self, error: impl FnOnce() -> ManifestError) {
        if self.errors.len() < MAX_ERRORS {
            self.errors.push(error());
        }
        self.total += 1;
    }
}

impl FromIterator<ManifestError> for ManifestErrors {
    fn from_iter<I: IntoIterator<Item = ManifestError>>(iter: I) -> Self {
        let mut errors = Self::default();
        for error in iter {
            errors.add(|| error);
        }
        errors
    }
}

impl fmt::Display for ManifestErrors {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (position, error) in self.errors.iter().enumerate() {
            if position > 0 {
                f.write_str("\n")?;
            }
            write!(f, "{error}")?;
        }
        match self.total - self.errors.len() {
            0 => Ok(()),
            1 => f.write_str("\nand 1 more error"),
            more => write!(f, "\nand {more} more errors"),
        }
    }
}
