//! The command history and the jump history.

use crate::console_view::ConsoleView;
use crate::panes::{PaneId, Subject};

/// Maximum length of the command history and of the jump history.
const MAX_ENTRIES: usize = 100;

/// Appends an entry unless it repeats the last one, dropping the oldest if full. Returns whether it was added.
fn push_entry<T: PartialEq>(entries: &mut Vec<T>, entry: T) -> bool {
    let is_new = entries.last() != Some(&entry);
    if is_new {
        entries.push(entry);
        entries.drain(..entries.len().saturating_sub(MAX_ENTRIES));
    }
    is_new
}

/// The submitted command lines, oldest first.
#[derive(Default)]
pub(super) struct CommandHistory {
    lines: Vec<String>,
    is_changed: bool,
}

impl CommandHistory {
    pub(super) fn load(&mut self, mut lines: Vec<String>) {
        self.lines = lines.split_off(lines.len().saturating_sub(MAX_ENTRIES));
    }

    pub(super) fn push(&mut self, line: &str) {
        self.is_changed |= push_entry(&mut self.lines, line.to_owned());
    }

    pub(super) fn lines(&self) -> &[String] {
        &self.lines
    }

    pub(super) const fn is_changed(&self) -> bool {
        self.is_changed
    }
}

#[derive(Clone, Copy)]
pub(super) enum Direction {
    Back,
    Forward,
}

/// A pane and the selection in it.
#[derive(PartialEq)]
pub(super) struct Location {
    pub(super) view: ConsoleView,
    pub(super) pane: PaneId,
    pub(super) selected: Option<Subject>,
}

/// The visited locations, oldest first.
#[derive(Default)]
pub(super) struct JumpHistory(Vec<Location>);

impl JumpHistory {
    /// Records the location that a jump leaves.
    pub(super) fn record(&mut self, location: Location) {
        push_entry(&mut self.0, location);
    }

    /// Returns to the latest location in one of `panes` that differs from `current`. A fork of a live session
    /// lacks the live cluster panes.
    pub(super) fn back(&mut self, current: &Location, panes: &[PaneId]) -> Option<Location> {
        let index =
            self.0.iter().rposition(|location| location != current && panes.contains(&location.pane))?;
        self.0.drain(index..).next()
    }
}
