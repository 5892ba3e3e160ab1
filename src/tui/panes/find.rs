//! What a pane shows while a filter is set: rows that contain the text, no matter the case, with the place marked.

use std::cell::LazyCell;
use std::hint::black_box;
use std::ops::Range;

use memchr::{memchr2_iter, memmem};
use ratatui::style::Style;
use ratatui::text::Span;
use rustc_hash::FxHashMap;

use crate::tui::panes::Cx;
use crate::tui::theme::Role;
use crate::tui::widgets::text;

/// So many new rows of a haystack are read together: they stay in the cache from one loop to the next.
const N_READ_AT_ONCE: usize = 128;

/// The text that is looked for; empty if there is none.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Find {
    needle: String,
}

impl Find {
    /// Looks for `text`, or for nothing.
    pub fn set(&mut self, text: Option<&str>) {
        self.needle = text.unwrap_or_default().to_lowercase();
    }

    /// Whether something is looked for.
    pub fn is_on(&self) -> bool {
        !self.needle.is_empty()
    }

    /// Whether one of the texts of a row contains it; true if nothing is looked for.
    pub fn matches<'t>(&self, texts: impl IntoIterator<Item = &'t str>) -> bool {
        !self.is_on() || texts.into_iter().any(|text| self.find(text).is_some())
    }

    /// A cleaned text with the places found marked.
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

    /// Where the text begins and ends, in bytes.
    fn find(&self, text: &str) -> Option<(usize, usize)> {
        if self.needle.is_empty() {
            return None;
        }
        if text.is_ascii() {
            let (text, needle) = (text.as_bytes(), self.needle.as_bytes());
            let first = *needle.first()?;
            let last_start = text.len().checked_sub(needle.len())?;
            let is_here = |start: &usize| {
                text.get(*start..start + needle.len()).is_some_and(|part| part.eq_ignore_ascii_case(needle))
            };
            let mut starts = memchr2_iter(first, first.to_ascii_uppercase(), text.get(..=last_start)?);
            return starts.find(is_here).map(|start| (start, start + needle.len()));
        }
        // Lower case can have another length than the text itself, so each beginning is tried.
        text.char_indices().find_map(|(start, _)| {
            let mut wanted = self.needle.chars();
            let mut next = wanted.next();
            for (offset, c) in text[start..].char_indices() {
                let mut lower = c.to_lowercase();
                while let (Some(want), Some(have)) = (next, lower.next()) {
                    if want != have {
                        return None;
                    }
                    next = wanted.next();
                }
                if next.is_none() {
                    return Some((start, start + offset + c.len_utf8()));
                }
            }
            None
        })
    }
}

/// The rows of a list that are shown, by their places in the whole list.
#[derive(Clone, Debug)]
pub enum Shown {
    /// All of so many.
    All(usize),
    /// These.
    Some(Vec<usize>),
}

/// What a filter looks through: the texts of all rows in one piece. Rows of pods lie far apart, and with very many of
/// them each look at them all takes longer than a frame may.
#[derive(Clone, Debug, Default)]
pub struct Haystack {
    /// In lower case, a line for each row.
    text: String,
    /// Of each row its mark, and where its line is.
    rows: Vec<(Mark, Range<usize>)>,
}

/// Rows with the same mark have the same text.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Mark {
    /// Tells the row from the others of its list.
    pub row: usize,
    /// Changes when its text does.
    pub version: u64,
}

impl Haystack {
    /// The texts of `rows`; `texts` gives the pieces of that of one. It is not asked about a row that `before` has.
    pub fn new<'r, R: 'r, T: IntoIterator<Item = &'r str>>(
        rows: impl IntoIterator<Item = (Mark, &'r R)>,
        texts: impl Fn(&'r R) -> T,
        before: &Self,
    ) -> Self {
        let rows = rows.into_iter();
        let mut haystack = Self {
            text: String::with_capacity(before.text.len()),
            rows: Vec::with_capacity(rows.size_hint().0),
        };
        let places = LazyCell::new(|| {
            before.rows.iter().map(|(mark, _)| mark.row).zip(0..).collect::<FxHashMap<_, usize>>()
        });
        let mut next = 0;
        let mut batch = Vec::new();
        for (mark, row) in rows {
            let known = |at: usize| {
                before.rows.get(at).filter(|(known, _)| *known == mark).map(|(_, line)| (at, line))
            };
            // Most rows follow on the same one as before.
            if let Some((at, line)) = known(next).or_else(|| known(*places.get(&mark.row)?)) {
                haystack.read(&mut batch, &texts);
                let start = haystack.text.len();
                haystack.text.push_str(&before.text[line.clone()]);
                haystack.rows.push((mark, start..haystack.text.len()));
                next = at + 1;
            } else {
                batch.push((mark, row));
                if batch.len() == N_READ_AT_ONCE {
                    haystack.read(&mut batch, &texts);
                }
            }
        }
        haystack.read(&mut batch, &texts);
        haystack
    }

    /// Takes new rows in. Their time goes into waiting for memory, and only in short loops do those waits overlap: one
    /// fetches the objects, one their texts, and the last finds all at hand.
    fn read<'r, R, T: IntoIterator<Item = &'r str>>(
        &mut self,
        rows: &mut Vec<(Mark, &'r R)>,
        texts: impl Fn(&'r R) -> T,
    ) {
        if rows.is_empty() {
            return;
        }
        let pieces = || rows.iter().flat_map(|(_, row)| texts(row));
        black_box(pieces().map(str::len).sum::<usize>());
        black_box(pieces().filter_map(|piece| piece.bytes().next_back()).max());
        for (mark, row) in rows.drain(..) {
            let start = self.text.len();
            self.text.extend(texts(row));
            if self.text[start..].is_ascii() {
                self.text[start..].make_ascii_lowercase();
            } else {
                let line = self.text.split_off(start);
                self.text.push_str(&line.to_lowercase());
            }
            self.text.push('\n');
            self.rows.push((mark, start..self.text.len()));
        }
    }
}

impl Shown {
    /// The rows that `find` finds.
    pub fn of(find: &Find, haystack: &Haystack) -> Self {
        let finder = memmem::Finder::new(&find.needle);
        let find_from = |start: usize| Some(start + finder.find(haystack.text.as_bytes().get(start..)?)?);
        let (mut shown, mut found) = (Vec::new(), find_from(0));
        for (row, (_, line)) in haystack.rows.iter().enumerate() {
            if found.is_some_and(|at| at < line.end) {
                shown.push(row);
                found = find_from(line.end);
            }
        }
        Self::Some(shown)
    }

    /// Where the row is shown that has that place in the whole list.
    pub fn index_of(&self, place: usize) -> Option<usize> {
        match self {
            Self::All(n) => (place < *n).then_some(place),
            Self::Some(places) => places.binary_search(&place).ok(),
        }
    }

    /// How many.
    pub fn len(&self) -> usize {
        match self {
            Self::All(n) => *n,
            Self::Some(indexes) => indexes.len(),
        }
    }

    /// Whether none is shown.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The place in the whole list of the row that is shown at `index`.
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

    fn find(needle: &str) -> Find {
        let mut find = Find::default();
        find.set(Some(needle));
        find
    }

    #[test]
    fn case_does_not_matter() {
        assert_eq!(find("CART").find("shop/cart-5"), Some((5, 9)));
        assert_eq!(find("straSSE").find("Große Strasse"), Some((7, 14)));
        assert_eq!(find("x").find("abc"), None);
        assert!(Find::default().matches(["anything"]));
        assert!(!find("x").matches(["a", "b"]));
    }

    #[test]
    fn letters_whose_lower_case_is_longer_do_not_break_the_text() {
        assert_eq!(find("i\u{307}x").find("aİx"), Some((1, 4)));
    }

    fn shown(find: &Find, rows: &[&str]) -> Vec<usize> {
        let shown = Shown::of(
            find,
            &Haystack::new(rows.iter().map(|row| (Mark::default(), row)), |row| [*row], &Haystack::default()),
        );
        (0..shown.len()).filter_map(|index| shown.get(index)).collect()
    }

    #[test]
    fn only_rows_that_are_new_or_have_changed_are_read_again() {
        let mark = |row, version| Mark { row, version };
        let before = Haystack::new(
            [(mark(1, 0), &"a"), (mark(2, 0), &"b"), (mark(3, 0), &"c")],
            |row| [*row],
            &Haystack::default(),
        );
        let rows = [(mark(3, 0), &"?"), (mark(4, 0), &"Ä"), (mark(1, 0), &"?"), (mark(2, 1), &"e")];
        assert_eq!(Haystack::new(rows, |row| [*row], &before).text, "c\nä\na\ne\n");
    }

    #[test]
    fn rows_keep_their_places_however_many_there_are() {
        let names: Vec<String> = (0..300).map(|i| format!("Pod-{i:03}.")).collect();
        let rows: Vec<&str> = names.iter().map(String::as_str).collect();
        assert_eq!(shown(&find("28."), &rows), [28, 128, 228]);
        assert_eq!(shown(&find("pod-299"), &rows), [299]);
    }

    #[test]
    fn only_found_rows_are_shown() {
        let rows = ["a-1", "b-1", "a-2"];
        assert_eq!(shown(&find("a-"), &rows), [0, 2]);
        assert_eq!(shown(&Find::default(), &rows), [0, 1, 2]);
        let all = Shown::All(3);
        assert_eq!((all.len(), all.get(2), all.get(3)), (3, Some(2), None));
    }

    #[test]
    fn a_text_is_found_across_the_pieces_of_a_row_and_not_across_rows() {
        let rows = [&["Shop/", "cart"], &["sh/", "opcart"]].map(|row| (Mark::default(), row));
        let haystack = Haystack::new(rows, |texts| *texts, &Haystack::default());
        assert!(matches!(Shown::of(&find("shop/c"), &haystack), Shown::Some(rows) if rows == [0]));
        assert!(matches!(Shown::of(&find("tsh"), &haystack), Shown::Some(rows) if rows.is_empty()));
    }
}
