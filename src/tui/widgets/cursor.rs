//! The selection and viewport of a list.
//!
//! The selection is tracked by key. When the data changes, it follows its object, and the object stays on the
//! same screen line if possible.

use std::ops::Range;

use crate::action::Action;

/// The selection and scroll position of a list with keyed rows.
#[derive(Clone, Debug)]
pub struct Cursor<K> {
    key: Option<K>,
    index: usize,
    offset: usize,
    n_rows: usize,
    height: usize,
    /// Whether `height` is known. A row that is selected earlier must not scroll the list.
    is_drawn: bool,
}

impl<K> Default for Cursor<K> {
    fn default() -> Self {
        Self { key: None, index: 0, offset: 0, n_rows: 0, height: 1, is_drawn: false }
    }
}

impl<K: Clone + PartialEq> Cursor<K> {
    /// Locates the selected object after a data change, or selects its neighbor if it is gone. Call this
    /// first whenever the rows may have changed.
    pub fn sync(&mut self, n_rows: usize, key_at: impl Fn(usize) -> K) {
        // An object rarely moves far, so the search starts where it was.
        let at = self.index.min(n_rows);
        let around = (0..=n_rows).flat_map(|by| [Some(at + by), at.checked_sub(by + 1)]).flatten();
        let mut candidates = around.filter(|index| *index < n_rows);
        self.sync_by(n_rows, &key_at, |key| candidates.find(|index| key_at(*index) == *key));
    }

    /// Like `sync`, with a `find` function that is faster than comparing the key of every row.
    pub(crate) fn sync_by(
        &mut self,
        n_rows: usize,
        key_at: impl Fn(usize) -> K,
        find: impl FnOnce(&K) -> Option<usize>,
    ) {
        self.n_rows = n_rows;
        if n_rows == 0 {
            self.index = 0;
            self.offset = 0;
            return;
        }

        let found = match &self.key {
            None => None,
            Some(key) if self.index < n_rows && key_at(self.index) == *key => Some(self.index),
            Some(key) => find(key),
        };

        match found {
            Some(index) => {
                self.offset = (self.offset + index).saturating_sub(self.index);
                self.index = index;
            }
            None => {
                self.index = self.index.min(n_rows - 1);
                self.key = Some(key_at(self.index));
            }
        }
        self.clamp();
    }

    /// Returns the selected row, or `None` if the list is empty.
    pub fn index(&self) -> Option<usize> {
        (self.n_rows > 0).then_some(self.index)
    }

    /// Returns the selected row's key, or `None` if the list is empty.
    pub fn key(&self) -> Option<&K> {
        if self.n_rows > 0 { self.key.as_ref() } else { None }
    }

    /// Returns the first visible row.
    pub fn offset(&self) -> usize {
        self.offset
    }

    /// Returns the visible rows.
    pub fn visible(&self) -> Range<usize> {
        self.offset..self.n_rows.min(self.offset + self.height)
    }

    /// Returns the number of rows.
    pub fn n_rows(&self) -> usize {
        self.n_rows
    }

    /// Selects a row, clamped to the last one.
    pub fn select(&mut self, index: usize, key_at: impl Fn(usize) -> K) {
        if self.n_rows == 0 {
            return;
        }
        self.index = index.min(self.n_rows - 1);
        self.key = Some(key_at(self.index));
        self.clamp();
    }

    /// Selects the row with that key, if there is one.
    pub(crate) fn select_key(&mut self, key: &K, key_at: impl Fn(usize) -> K) -> bool {
        let found = (0..self.n_rows).find(|index| key_at(*index) == *key);
        if let Some(index) = found {
            self.select(index, key_at);
        }
        found.is_some()
    }

    /// Handles a list navigation action. Returns false for any other action.
    pub fn handle(&mut self, action: Action, key_at: impl Fn(usize) -> K) -> bool {
        let page = self.height.saturating_sub(1).max(1);
        let target = match action {
            Action::SelectNext => self.index.saturating_add(1),
            Action::SelectPrevious => self.index.saturating_sub(1),
            Action::SelectFirst => 0,
            Action::SelectLast => usize::MAX,
            Action::PageDown => self.index.saturating_add(page),
            Action::PageUp => self.index.saturating_sub(page),
            _ => return false,
        };
        self.select(target, key_at);
        true
    }

    /// Sets the number of visible rows and scrolls the selection into view.
    pub(crate) fn set_height(&mut self, height: usize) {
        self.height = height.max(1);
        self.is_drawn = true;
        self.clamp();
    }

    /// Sets the visible rows, for a list whose rows differ in height.
    pub(crate) fn show(&mut self, rows: Range<usize>) {
        self.offset = rows.start;
        self.set_height(rows.len());
    }

    fn clamp(&mut self) {
        if !self.is_drawn {
            return;
        }

        let lowest = (self.index + 1).saturating_sub(self.height);
        let last = self.n_rows.saturating_sub(self.height);
        self.offset = self.offset.clamp(lowest, self.index.max(lowest)).min(last);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cursor(rows: &[&'static str], selected: usize) -> Cursor<&'static str> {
        let mut cursor = Cursor::default();
        cursor.sync(rows.len(), |index| rows[index]);
        cursor.set_height(3);
        cursor.select(selected, |index| rows[index]);
        cursor
    }

    #[test]
    fn selection_follows_its_key_when_rows_are_added_or_removed() {
        let mut cursor = cursor(&["a", "b", "c", "d"], 2);
        let fewer = ["b", "c", "d"];
        cursor.sync(fewer.len(), |index| fewer[index]);
        assert_eq!((cursor.index(), cursor.key()), (Some(1), Some(&"c")));
        let more = ["x", "y", "b", "c", "d"];
        cursor.sync(more.len(), |index| more[index]);
        assert_eq!((cursor.index(), cursor.key()), (Some(3), Some(&"c")));
    }

    #[test]
    fn neighbor_is_selected_when_the_selected_row_is_removed() {
        let mut cursor = cursor(&["a", "b", "c"], 2);
        let rows = ["a", "b"];
        cursor.sync(rows.len(), |index| rows[index]);
        assert_eq!(cursor.key(), Some(&"b"));
        cursor.sync(0, |_| "");
        assert_eq!((cursor.index(), cursor.key()), (None, None));
    }

    #[test]
    fn selection_stays_on_the_same_screen_line() {
        let rows = ["a", "b", "c", "d", "e", "f", "g", "h"];
        let mut cursor = cursor(&rows, 5);
        assert_eq!(cursor.offset(), 3);
        let fewer = &rows[1..];
        cursor.sync(fewer.len(), |index| fewer[index]);
        assert_eq!((cursor.index(), cursor.offset()), (Some(4), 2));
    }

    #[test]
    fn moving_stops_at_both_ends() {
        let rows = ["a", "b", "c", "d", "e"];
        let mut cursor = cursor(&rows, 0);
        let key_at = |index: usize| rows[index];
        assert!(cursor.handle(Action::SelectPrevious, key_at));
        assert_eq!(cursor.index(), Some(0));
        assert!(cursor.handle(Action::SelectLast, key_at));
        assert!(cursor.handle(Action::SelectNext, key_at));
        assert_eq!((cursor.index(), cursor.offset()), (Some(4), 2));
        assert!(cursor.handle(Action::PageUp, key_at));
        assert_eq!(cursor.index(), Some(2));
        assert!(!cursor.handle(Action::Quit, key_at));
    }
}
