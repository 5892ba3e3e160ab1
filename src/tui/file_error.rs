//! Parse errors in the user's keymap and settings files.

use std::ops::Range;

use thiserror::Error;

/// An error at a position in a user's file. Retrying does not help.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{file}:{line}:{column}: {message}")]
pub struct FileError {
    /// The file name.
    pub file: String,
    /// The 1-based line.
    pub line: usize,
    /// The 1-based column, in characters.
    pub column: usize,
    /// The error message.
    pub message: String,
}

impl FileError {
    /// Creates an error at the byte range `span` of `text`.
    pub(super) fn at(file: &str, text: &str, span: &Range<usize>, message: String) -> Self {
        let (line, column) = position(text, span);
        Self { file: file.to_owned(), line, column, message }
    }
}

/// Returns the 1-based line and column of the start of `span`.
pub(super) fn position(text: &str, span: &Range<usize>) -> (usize, usize) {
    let before = text.get(..span.start).unwrap_or(text);
    let line_start = before.rfind('\n').map_or(0, |at| at + 1);
    (memchr::memchr_iter(b'\n', before.as_bytes()).count() + 1, before[line_start..].chars().count() + 1)
}

/// Formats the errors, one per line.
pub fn lines(errors: &[FileError]) -> String {
    errors.iter().map(FileError::to_string).collect::<Vec<_>>().join("\n")
}
