//! Pane filters: case-insensitive substring search over rows, with match highlighting.

use std::cell::LazyCell;
use std::hint::black_box;
use std::ops::Range;

use memchr::{memchr2_iter, memmem};
use ratatui::style::Style;
use ratatui::text::Span;
use rustc_hash::FxHashMap;

use crate::panes::Cx;
use crate::theme::Role;
use crate::widgets::text;

/// Batch size for reading new rows into a haystack, small enough to stay in the CPU cache between loops.
const READ_BATCH_SIZE: usize = 128;

/// The filter text. Empty means no filter.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Find {
    needle: String,
}

impl Find {
    /// Creates a filter for `text`.
    pub fn new(text: &str) -> Self {
        Self { needle: text.to_lowercase() }
    }

    /// Sets the filter text, or clears it with `None`.
    pub fn set(&mut self, text: Option<&str>) {
        *self = Self::new(text.unwrap_or_default());
    }

    /// Returns whether a filter is set.
    pub fn is_on(&self) -> bool {
        !self.needle.is_empty()
    }

    /// Returns whether any of a row's texts matches, or true if no filter is set.
    pub fn matches<'t>(&self, texts: impl IntoIterator<Item = &'t str>) -> bool {
        !self.is_on() || texts.into_iter().any(|text| self.find(text).is_some())
    }

    /// Returns the sanitized text as spans with the matches highlighted.
    pub fn spans(&self, text: &str, style: Style, cx: &Cx<'_>) -> Vec<Span<'static>> {
        let clean = text::clean(text);
        let mut spans = Vec::new();
        let mut rest: &str = &clean;
        while let Some((start, end)) = self.find(rest) {
            if start > 0 {
                spans.push(Span::styled(rest[..start].to_owned(), style));
            }
            spans.push(Span::styled(rest[start..end].to_owned(), style.patch(cx.theme.style(Role::Match))));
            rest = &rest[end..];
        }
        if !rest.is_empty() || spans.is_empty() {
            spans.push(Span::styled(rest.to_owned(), style));
        }
        spans
    }

    /// Returns the byte range of the first match.
    fn find(&self, text: &str) -> Option<(usize, usize)> {
        if self.needle.is_empty() {
            return None;
        }
        if text.is_ascii() {
            let (text, needle) = (text.as_bytes(), self.needle.as_bytes());
            let first = *needle.first()?;
            let last_start = text.len().checked_sub(needle.len())?;
            let is_match = |start: &usize| {
                text.get(*start..start + needle.len()).is_some_and(|part| part.eq_ignore_ascii_case(needle))
            };
            let mut starts = memchr2_iter(first, first.to_ascii_uppercase(), text.get(..=last_start)?);
            return starts.find(is_match).map(|start| (start, start + needle.len()));
        }
        // Lowercasing can change the length, so try each start position.
        text.char_indices().find_map(|(start, _)| {
            let mut needle = self.needle.chars();
            let mut next = needle.next();
            for (offset, c) in text[start..].char_indices() {
                let mut lower = c.to_lowercase();
                while let (Some(expected), Some(actual)) = (next, lower.next()) {
                    if expected != actual {
                        return None;
                    }
                    next = needle.next();
                }
                if next.is_none() {
                    return Some((start, start + offset + c.len_utf8()));
                }
            }
            None
        })
    }
}

/// The visible rows of a list, as indexes into the full list.
#[derive(Clone, Debug)]
pub enum VisibleRows {
    /// All rows of a list of this length.
    All(usize),
    /// Only the rows with these indexes.
    Some(Vec<usize>),
}

/// The texts of all rows in one contiguous buffer for filtering. Pod rows are scattered in memory, so
/// scanning very many of them directly exceeds the frame budget.
#[derive(Clone, Debug, Default)]
pub struct Haystack {
    /// The lowercase text, one line per row.
    text: String,
    /// Each row's version and the byte range of its line.
    rows: Vec<(RowVersion, Range<usize>)>,
}

/// A cache key for a row. Rows with equal keys have the same text.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RowVersion {
    /// The row's identity within its list.
    pub row: usize,
    /// A version that changes with the row's text.
    pub version: u64,
}

impl Haystack {
    /// Builds a haystack from `rows`. `texts` returns the pieces of a row's text and is not called for rows
    /// found in `before`.
    pub fn new<'r, R: 'r, T: IntoIterator<Item = &'r str>>(
        rows: impl IntoIterator<Item = (RowVersion, &'r R)>,
        texts: impl Fn(&'r R) -> T,
        before: &Self,
    ) -> Self {
        let rows = rows.into_iter();
        let mut haystack = Self {
            text: String::with_capacity(before.text.len()),
            rows: Vec::with_capacity(rows.size_hint().0),
        };
        let positions = LazyCell::new(|| {
            before
                .rows
                .iter()
                .map(|(row_version, _)| row_version.row)
                .zip(0..)
                .collect::<FxHashMap<_, usize>>()
        });
        let mut next = 0;
        let mut batch = Vec::new();
        for (row_version, row) in rows {
            let cached = |at: usize| {
                before.rows.get(at).filter(|(cached, _)| *cached == row_version).map(|(_, line)| (at, line))
            };
            // Most rows have the same predecessor as before.
            if let Some((at, line)) = cached(next).or_else(|| cached(*positions.get(&row_version.row)?)) {
                haystack.read(&mut batch, &texts);
                let start = haystack.text.len();
                haystack.text.push_str(&before.text[line.clone()]);
                haystack.rows.push((row_version, start..haystack.text.len()));
                next = at + 1;
            } else {
                batch.push((row_version, row));
                if batch.len() == READ_BATCH_SIZE {
                    haystack.read(&mut batch, &texts);
                }
            }
        }
        haystack.read(&mut batch, &texts);
        haystack
    }

    /// Appends new rows. This is bound by memory latency, and cache misses overlap only in short loops: the
    /// first loop prefetches the objects, the second their texts, and the last copies from the cache.
    fn read<'r, R, T: IntoIterator<Item = &'r str>>(
        &mut self,
        rows: &mut Vec<(RowVersion, &'r R)>,
        texts: impl Fn(&'r R) -> T,
    ) {
        if rows.is_empty() {
            return;
        }
        let pieces = || rows.iter().flat_map(|(_, row)| texts(row));
        black_box(pieces().map(str::len).sum::<usize>());
        black_box(pieces().filter_map(|piece| piece.bytes().next_back()).max());
        for (row_version, row) in rows.drain(..) {
            let start = self.text.len();
            self.text.extend(texts(row));
            if self.text[start..].is_ascii() {
                self.text[start..].make_ascii_lowercase();
            } else {
                let line = self.text.split_off(start);
                self.text.push_str(&line.to_lowercase());
            }
            self.text.push('\n');
            self.rows.push((row_version, start..self.text.len()));
        }
    }
}

impl VisibleRows {
    /// Returns the rows that match `find`.
    pub fn matching(find: &Find, haystack: &Haystack) -> Self {
        let finder = memmem::Finder::new(&find.needle);
        let find_from = |start: usize| Some(start + finder.find(haystack.text.as_bytes().get(start..)?)?);
        let (mut visible, mut found) = (Vec::new(), find_from(0));
        for (row, (_, line)) in haystack.rows.iter().enumerate() {
            if found.is_some_and(|at| at < line.end) {
                visible.push(row);
                found = find_from(line.end);
            }
        }
        Self::Some(visible)
    }

    /// Maps an index in the full list to its visible index.
    pub fn index_of(&self, position: usize) -> Option<usize> {
        match self {
            Self::All(n) => (position < *n).then_some(position),
            Self::Some(positions) => positions.binary_search(&position).ok(),
        }
    }

    /// Returns the number of visible rows.
    pub fn len(&self) -> usize {
        match self {
            Self::All(n) => *n,
            Self::Some(indexes) => indexes.len(),
        }
    }

    /// Returns whether no row is visible.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Maps a visible index to its index in the full list.
    pub fn get(&self, index: usize) -> Option<usize> {
        match self {
            Self::All(n) => (index < *n).then_some(index),
            Self::Some(indexes) => indexes.get(index).copied(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn search_is_case_insensitive() {
        assert_eq!(Find::new("CART").find("shop/cart-5"), Some((5, 9)));
        assert_eq!(Find::new("straSSE").find("Große Strasse"), Some((7, 14)));
        assert_eq!(Find::new("x").find("abc"), None);
        assert!(Find::default().matches(["anything"]));
        assert!(!Find::new("x").matches(["a", "b"]));
    }

    #[test]
    fn match_range_is_valid_when_lowercasing_changes_length() {
        assert_eq!(Find::new("i\u{307}x").find("aİx"), Some((1, 4)));
    }

    fn visible(find: &Find, rows: &[&str]) -> Vec<usize> {
        let visible = VisibleRows::matching(
            find,
            &Haystack::new(
                rows.iter().map(|row| (RowVersion::default(), row)),
                |row| [*row],
                &Haystack::default(),
            ),
        );
        (0..visible.len()).filter_map(|index| visible.get(index)).collect()
    }

    #[test]
    fn haystack_rereads_only_new_or_changed_rows() {
        let row_version = |row, version| RowVersion { row, version };
        let before = Haystack::new(
            [(row_version(1, 0), &"a"), (row_version(2, 0), &"b"), (row_version(3, 0), &"c")],
            |row| [*row],
            &Haystack::default(),
        );
        let rows = [
            (row_version(3, 0), &"?"),
            (row_version(4, 0), &"Ä"),
            (row_version(1, 0), &"?"),
            (row_version(2, 1), &"e"),
        ];
        assert_eq!(Haystack::new(rows, |row| [*row], &before).text, "c\nä\na\ne\n");
    }

    #[test]
    fn row_indexes_are_stable_across_batches() {
        let names: Vec<String> = (0..300).map(|i| format!("Pod-{i:03}.")).collect();
        let rows: Vec<&str> = names.iter().map(String::as_str).collect();
        assert_eq!(visible(&Find::new("28."), &rows), [28, 128, 228]);
        assert_eq!(visible(&Find::new("pod-299"), &rows), [299]);
    }

    #[test]
    fn only_matching_rows_are_shown() {
        let rows = ["a-1", "b-1", "a-2"];
        assert_eq!(visible(&Find::new("a-"), &rows), [0, 2]);
        assert_eq!(visible(&Find::default(), &rows), [0, 1, 2]);
        let all = VisibleRows::All(3);
        assert_eq!((all.len(), all.get(2), all.get(3)), (3, Some(2), None));
    }

    #[test]
    fn match_spans_pieces_of_a_row_but_not_rows() {
        let rows = [&["Shop/", "cart"], &["sh/", "opcart"]].map(|row| (RowVersion::default(), row));
        let haystack = Haystack::new(rows, |texts| *texts, &Haystack::default());
        assert!(
            matches!(VisibleRows::matching(&Find::new("shop/c"), &haystack), VisibleRows::Some(rows) if rows == [0])
        );
        assert!(
            matches!(VisibleRows::matching(&Find::new("tsh"), &haystack), VisibleRows::Some(rows) if rows.is_empty())
        );
    }
}
