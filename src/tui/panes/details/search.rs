//! Searches a page: every line stays visible, and the user moves from one matching line to the next.

use ratatui::text::Line;

use crate::panes::Cx;
use crate::panes::find::Find;

#[derive(Debug, Default)]
pub(super) struct Search {
    find: Find,
    /// The indexes of the matching lines.
    lines: Vec<usize>,
    /// The current match, as an index into `lines`.
    at: Option<usize>,
}

impl Search {
    pub(super) fn set(&mut self, text: Option<&str>) {
        let find = Find::new(text.unwrap_or_default());
        if find != self.find {
            *self = Self { find, ..Self::default() };
        }
    }

    pub(super) const fn is_on(&self) -> bool {
        self.find.is_on()
    }

    /// Finds the matches in a page. If none was current, returns the line of the first one from the line `top` on.
    pub(super) fn update(&mut self, page: &[Line<'_>], top: usize) -> Option<usize> {
        if !self.is_on() {
            return None;
        }
        self.lines = (0..page.len()).filter(|at| self.find.matches([page[*at].to_string().trim()])).collect();
        if self.current().is_some() {
            return None;
        }
        self.at = Some(self.lines.iter().position(|line| *line >= top).unwrap_or(0));
        self.current()
    }

    /// Returns the line of the current match.
    pub(super) fn current(&self) -> Option<usize> {
        self.lines.get(self.at?).copied()
    }

    /// Moves to the next or previous match, around the ends of the page, and returns its line.
    pub(super) fn step(&mut self, is_next: bool) -> Option<usize> {
        let by = if is_next { 1 } else { self.lines.len().checked_sub(1)? };
        self.at = (self.at? + by).checked_rem(self.lines.len());
        self.current()
    }

    pub(super) fn status(&self) -> Option<String> {
        if !self.is_on() {
            return None;
        }

        Some(match self.at {
            Some(at) if !self.lines.is_empty() => format!("match {} of {}", at + 1, self.lines.len()),
            _ => "no match".to_owned(),
        })
    }

    /// Returns the line with the index `at` with its matches highlighted, if it has any.
    pub(super) fn highlighted(&self, at: usize, line: &Line<'static>, cx: &Cx<'_>) -> Option<Line<'static>> {
        let mut line = self.lines.contains(&at).then(|| line.clone())?;
        self.find.highlight(&mut line, cx);
        Some(line)
    }

    /// Returns only the matching lines, for output without highlights.
    pub(super) fn matching_text(&self, page: &[Line<'_>]) -> Option<Vec<String>> {
        self.is_on()
            .then(|| self.lines.iter().filter_map(|at| page.get(*at)).map(ToString::to_string).collect())
    }
}
