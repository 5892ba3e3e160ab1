//! The command history, the jump history and bookmarks.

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
    pub(super) pane: PaneId,
    pub(super) selected: Option<Subject>,
}

/// The back and forward stacks of visited locations.
#[derive(Default)]
pub(super) struct JumpHistory {
    back: Vec<Location>,
    forward: Vec<Location>,
}

impl JumpHistory {
    /// Records the location that a jump leaves.
    pub(super) fn record(&mut self, location: Location) {
        self.forward.clear();
        push_entry(&mut self.back, location);
    }

    /// Moves from `current` to the nearest different location in one of `panes`. A fork of a live session
    /// lacks the live cluster panes.
    pub(super) fn jump(
        &mut self,
        direction: Direction,
        current: Location,
        panes: &[PaneId],
    ) -> Option<Location> {
        let (from, to) = match direction {
            Direction::Back => (&mut self.back, &mut self.forward),
            Direction::Forward => (&mut self.forward, &mut self.back),
        };
        let index =
            from.iter().rposition(|location| *location != current && panes.contains(&location.pane))?;
        to.push(current);
        from.drain(index..).next()
    }
}

/// The bookmarked subjects, in the order they were added.
#[derive(Default)]
pub(super) struct Bookmarks(Vec<Subject>);

impl Bookmarks {
    pub(super) fn subjects(&self) -> &[Subject] {
        &self.0
    }

    /// Adds or removes a bookmark. Returns true if it was added.
    pub(super) fn toggle(&mut self, subject: Subject) -> bool {
        let index = self.0.iter().position(|bookmark| *bookmark == subject);
        match index {
            Some(index) => _ = self.0.remove(index),
            None => self.0.push(subject),
        }
        index.is_none()
    }

    /// Returns the bookmark after `current`, or else the first one.
    pub(super) fn after(&self, current: Option<&Subject>) -> Option<&Subject> {
        self.0.iter().skip_while(|bookmark| Some(*bookmark) != current).nth(1).or(self.0.first())
    }
}
