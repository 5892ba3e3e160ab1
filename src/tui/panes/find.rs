//! Pane filters in the forms of k9s: a regular expression, `!` before one, or `-l` before a label selector.

use std::cell::LazyCell;
use std::hint::black_box;
use std::ops::Range;

use memchr::memmem;
use ratatui::style::Style;
use ratatui::text::{Line, Span};
use regex::bytes::{Regex, RegexBuilder};
use rustc_hash::FxHashMap;

use schedscope_api::objects::Labels;
use schedscope_api::selector::{Selector, SelectorSyntaxError};

use crate::panes::Cx;
use crate::theme::Role;
use crate::widgets::text;

/// Batch size for reading new rows into a haystack, small enough to stay in the CPU cache between loops.
const READ_BATCH_SIZE: usize = 128;

/// A parsed filter. The default matches everything.
#[derive(Clone, Debug, Default)]
pub struct Find {
    text: String,
    rule: Rule,
    error: Option<FilterError>,
}

#[derive(Clone, Debug, Default)]
enum Rule {
    #[default]
    Everything,
    Containing(Regex),
    Lacking(Regex),
    Labels(Selector),
}

/// Why a filter does not apply as it was typed.
#[derive(Clone, Debug, thiserror::Error)]
pub(crate) enum FilterError {
    #[error("searching for the plain text: {0}")]
    Regex(String),
    #[error("invalid label selector: {0}")]
    Selector(SelectorSyntaxError),
    #[error("-l requires a list of pods, nodes or other objects")]
    NoLabels,
}

impl PartialEq for Find {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text
    }
}

impl Eq for Find {}

/// Compiles a case-insensitive pattern. Its classes are ASCII, as in Go.
fn compile(pattern: &str) -> Result<Regex, FilterError> {
    RegexBuilder::new(pattern).unicode(false).case_insensitive(true).multi_line(true).build().map_err(
        |error| {
            // The lines before the last one repeat the pattern.
            let message = error.to_string();
            FilterError::Regex(message.lines().last().unwrap_or_default().replace("error: ", ""))
        },
    )
}

impl Find {
    /// Parses a filter. A pattern also matches itself, so that a pasted message such as `node(s)` is found.
    pub fn new(text: &str) -> Self {
        let selector = text.strip_prefix("-l").filter(|rest| rest.starts_with(' ') || rest.contains('='));
        let pattern = text.strip_prefix('!').unwrap_or(text);

        let (rule, error) = match selector.map(Selector::parse) {
            Some(Ok(selector)) => (Rule::Labels(selector), None),
            Some(Err(error)) => (Rule::Everything, Some(FilterError::Selector(error))),
            None if pattern.is_empty() => (Rule::Everything, None),
            None => {
                let rule = if text.starts_with('!') { Rule::Lacking } else { Rule::Containing };
                let literal = format!("(?u:{})", regex::escape(pattern));
                match compile(&format!("{literal}|{pattern}")) {
                    Ok(regex) => (rule(regex), None),
                    Err(error) => (compile(&literal).map_or(Rule::Everything, rule), Some(error)),
                }
            }
        };

        Self { text: text.to_owned(), rule, error }
    }

    /// Sets the filter text, or clears it with `None`.
    pub fn set(&mut self, text: Option<&str>) {
        *self = Self::new(text.unwrap_or_default());
    }

    /// Returns whether a filter is set.
    pub const fn is_on(&self) -> bool {
        !matches!(self.rule, Rule::Everything)
    }

    /// Returns whether the filter is a label selector.
    pub(crate) const fn selects_labels(&self) -> bool {
        matches!(self.rule, Rule::Labels(_))
    }

    /// Returns what is wrong with the filter in a pane whose rows have labels, or have none.
    pub(crate) fn error(&self, has_labels: bool) -> Option<FilterError> {
        self.error.clone().or((self.selects_labels() && !has_labels).then_some(FilterError::NoLabels))
    }

    /// Returns whether a row with these texts and without labels passes the filter.
    pub fn matches<'t>(&self, texts: impl IntoIterator<Item = &'t str>) -> bool {
        self.matches_object(|| None, || texts.into_iter().any(|text| self.is_in(text)))
    }

    /// Returns whether an object passes the filter. `has_match` returns whether the pattern [is in](Self::is_in) one
    /// of its texts.
    pub(crate) fn matches_object<'l>(
        &self,
        labels: impl FnOnce() -> Option<&'l Labels>,
        has_match: impl FnOnce() -> bool,
    ) -> bool {
        match &self.rule {
            Rule::Everything => true,
            Rule::Containing(_) => has_match(),
            Rule::Lacking(_) => !has_match(),
            Rule::Labels(selector) => labels().is_some_and(|labels| selector.matches(labels)),
        }
    }

    /// Returns whether the pattern occurs in a text. `^` also matches after the slash of `NAMESPACE/NAME`.
    pub(crate) fn is_in(&self, text: &str) -> bool {
        let (Rule::Containing(regex) | Rule::Lacking(regex)) = &self.rule else { return false };
        let is_match = |text: &str| regex.is_match(text.as_bytes());
        is_match(text) || self.text.contains('^') && text.split('/').any(is_match)
    }

    /// Returns the sanitized text as spans with the matches highlighted.
    pub fn spans(&self, text: &str, style: Style, cx: &Cx<'_>) -> Vec<Span<'static>> {
        let mut line = Line::from(text::span(text, style));
        self.highlight(&mut line, cx);
        line.spans
    }

    /// Highlights the matches in a line of sanitized spans.
    pub(crate) fn highlight(&self, line: &mut Line<'static>, cx: &Cx<'_>) {
        let Rule::Containing(regex) = &self.rule else { return };

        let whole = line.to_string();
        let mut spans = Vec::new();
        let mut end = 0;
        // A `.` can match a part of a character.
        let is_text = |range: &Range<usize>| whole.get(range.clone()).is_some_and(|part| !part.is_empty());
        for range in regex.find_iter(whole.as_bytes()).map(|found| found.range()).filter(is_text) {
            spans.extend(text::slice(line, end..range.start));
            end = range.end;
            let found = text::slice(line, range).into_iter();
            spans.extend(found.map(|span| span.patch_style(cx.theme.style(Role::Match))));
        }

        if end > 0 {
            spans.extend(text::slice(line, end..whole.len()));
            *line = Line::from(spans);
        }
    }

    /// Returns the filter in lower case if it is only a part of a name, which a substring search finds faster.
    fn word(&self) -> Option<String> {
        let is_word = self.text.chars().all(|c| c.is_ascii_alphanumeric() || c == '-' || c == '/');
        is_word.then(|| self.text.to_ascii_lowercase())
    }
}

/// The visible rows of a list, as indexes into the full list.
#[derive(Clone, Debug)]
pub enum VisibleRows {
    /// All rows of a list of this length.
    All(usize),
    /// Only the rows with these indexes, in this order.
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
    /// Returns the rows whose text matches `find`.
    pub fn matching(find: &Find, haystack: &Haystack) -> Self {
        let Some(word) = find.word() else {
            let lines = haystack.rows.iter().map(|(_, line)| haystack.text[line.clone()].trim_end());
            let matches = lines.zip(0..).filter(|(line, _)| find.matches([*line]));
            return Self::Some(matches.map(|(_, row)| row).collect());
        };

        let finder = memmem::Finder::new(&word);
        let find_from = |start: usize| Some(start + finder.find(haystack.text.as_bytes().get(start..)?)?);

        let mut visible = Vec::new();
        let mut found = find_from(0);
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
            Self::Some(positions) => positions.iter().position(|it| *it == position),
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

    const ROWS: [&str; 4] = ["shop/Cart-5", "shop/web-12", "db/cart-db", "2 node(s) GRÖßE"];

    #[test]
    fn a_pattern_is_a_case_insensitive_regular_expression_or_its_own_text() {
        let cases: [(&str, &[usize]); 8] = [
            ("CART", &[0, 2]),
            ("web|db", &[1, 2]),
            ("!cart", &[1, 3]),
            (r"-\d+$", &[0, 1]),
            ("^cart", &[0, 2]),
            ("node(s)", &[3]),
            ("größe", &[3]),
            ("!", &[0, 1, 2, 3]),
        ];
        for (text, expected) in cases {
            let find = Find::new(text);
            assert!(find.error(true).is_none(), "{text}");
            assert_eq!(visible(&find, &ROWS), expected, "{text}");
            assert!((0..ROWS.len()).all(|at| find.matches([ROWS[at]]) == expected.contains(&at)), "{text}");
        }
    }

    #[test]
    fn a_filter_that_does_not_apply_as_typed_has_an_error() {
        let error = |text, has_labels| Find::new(text).error(has_labels).map(|error| error.to_string());
        assert_eq!(error("node(", true).as_deref(), Some("searching for the plain text: unclosed group"));
        assert_eq!(visible(&Find::new("node("), &ROWS), [3]);
        assert!(error("-l a b", true).is_some_and(|error| error.starts_with("invalid label selector")));
        assert!(Find::new("-l a b").matches(["anything"]));
        assert!(error("-l app=web", false).is_some() && error("-l app=web", true).is_none());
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
        assert_eq!(visible(&Find::new(r"28\."), &rows), [28, 128, 228]);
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
