//! A single-line text editor.
//!
//! The cursor moves by grapheme clusters. Pasted newlines become spaces, so a paste never submits the line.
//!
//! A word is a whole argument of a command, such as `cpu=500m`. The word requests of `tui-input` are not used, because
//! they stop at punctuation.

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use tui_input::{Input, InputRequest};
use unicode_segmentation::UnicodeSegmentation;

use super::glyphs::Glyphs;
use super::text;
use crate::action::Action;
use crate::theme::{Role, Theme};

/// A line of text with a cursor.
#[derive(Clone, Debug, Default)]
pub struct LineEditor(Input);

impl LineEditor {
    /// Creates an editor with the cursor at the end of `text`.
    pub fn new(text: impl Into<String>) -> Self {
        Self(Input::new(text.into()))
    }

    /// Returns the text.
    pub fn text(&self) -> &str {
        self.0.value()
    }

    /// Returns whether the text is empty.
    pub fn is_empty(&self) -> bool {
        self.text().is_empty()
    }

    /// Returns whether the cursor is at the end.
    pub fn is_at_end(&self) -> bool {
        self.after_cursor().is_empty()
    }

    /// Replaces the text and moves the cursor to the end.
    pub fn set(&mut self, text: impl Into<String>) {
        *self = Self::new(text);
    }

    /// Inserts text at the cursor.
    pub fn insert(&mut self, text: &str) {
        let one_line = text.trim_end_matches(['\n', '\r']).replace(char::is_control, " ");

        // Inserting a long paste one character at a time would take quadratic time.
        let cursor = self.0.cursor() + one_line.chars().count();
        let value = [self.before_cursor(), &one_line, self.after_cursor()].concat();
        self.0 = Input::new(value).with_cursor(cursor);
    }

    /// Handles an editing action. Returns false for any other action.
    pub fn handle(&mut self, action: Action) -> bool {
        let request = match action {
            Action::CursorLeft => InputRequest::GoToPrevChar,
            Action::CursorRight => InputRequest::GoToNextChar,
            Action::CursorWordLeft => InputRequest::SetCursor(self.before_word().chars().count()),
            Action::CursorWordRight => InputRequest::SetCursor(self.word_end()),
            Action::CursorStart => InputRequest::GoToStart,
            Action::CursorEnd => InputRequest::GoToEnd,
            Action::DeleteBackward => InputRequest::DeletePrevChar,
            Action::DeleteForward => InputRequest::DeleteNextChar,
            Action::DeleteToStart => InputRequest::DeleteFromStart,
            Action::DeleteToEnd => InputRequest::DeleteTillEnd,
            Action::DeleteWord => {
                self.delete_word();
                return true;
            }
            _ => return false,
        };

        self.0.handle(request);
        true
    }

    /// Draws the line, scrolled so that the cursor is visible.
    /// Returns the position of the cursor.
    pub fn render(&self, area: Rect, buf: &mut Buffer, theme: &Theme, glyphs: &Glyphs) -> Option<Position> {
        let area = area.intersection(buf.area);
        if area.is_empty() {
            return None;
        }

        let mut graphemes = self.after_cursor().graphemes(true);
        let before = text::clean(self.before_cursor());
        let under_cursor = text::clean(graphemes.next().unwrap_or(" "));
        let after = graphemes.as_str();

        // The widths are those of the sanitized text, so the scroll position of `Input` does not apply.
        let available = usize::from(area.width);
        let visible = text::suffix(&before, available.saturating_sub(text::width(&under_cursor)));

        let style = theme.style(Role::Input);
        let (x, _) = buf.set_stringn(area.x, area.y, visible, available, style);
        let caret = Position::new(x, area.y);

        let remaining = usize::from(area.right().saturating_sub(x));
        let (x, _) = buf.set_stringn(x, area.y, &under_cursor, remaining, theme.style(Role::Cursor));
        text::put(buf, x, area.y, area.right().saturating_sub(x), after, style, glyphs);
        Some(caret)
    }

    fn before_cursor(&self) -> &str {
        let text = self.text();
        text.char_indices().nth(self.0.cursor()).map_or(text, |(at, _)| &text[..at])
    }

    fn after_cursor(&self) -> &str {
        &self.text()[self.before_cursor().len()..]
    }

    /// Returns the text up to the start of the word before the cursor.
    fn before_word(&self) -> &str {
        self.before_cursor().trim_end().trim_end_matches(|c: char| !c.is_whitespace())
    }

    /// Returns the position, in characters, at which the word after the cursor ends.
    fn word_end(&self) -> usize {
        let rest = self.after_cursor().trim_start().trim_start_matches(|c: char| !c.is_whitespace());
        self.text().chars().count() - rest.chars().count()
    }

    fn delete_word(&mut self) {
        let kept = self.before_word();
        self.0 = Input::new([kept, self.after_cursor()].concat()).with_cursor(kept.chars().count());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::widgets::glyphs::UNICODE;

    fn after(text: &str, actions: &[Action]) -> (String, usize) {
        let mut editor = LineEditor::new(text);
        for action in actions {
            assert!(editor.handle(*action));
        }
        (editor.text().to_owned(), editor.before_cursor().len())
    }

    #[test]
    fn editing_operates_on_grapheme_clusters() {
        assert_eq!(after("ae\u{301}", &[Action::DeleteBackward]), ("a".into(), 1));
        assert_eq!(after("世界", &[Action::CursorLeft, Action::DeleteForward]), ("世".into(), 3));
        assert_eq!(after("", &[Action::DeleteBackward, Action::CursorRight]), (String::new(), 0));
    }

    #[test]
    fn words_are_separated_by_whitespace() {
        assert_eq!(after("web-1 cpu=500m", &[Action::DeleteWord]), ("web-1 ".into(), 6));
        assert_eq!(after("web-1  ", &[Action::DeleteWord]), (String::new(), 0));
        assert_eq!(after("a b", &[Action::CursorStart, Action::CursorWordRight]), ("a b".into(), 1));
        assert_eq!(after("a b", &[Action::CursorWordLeft, Action::DeleteToEnd]), ("a ".into(), 2));
        assert_eq!(after("a b", &[Action::CursorWordLeft, Action::DeleteToStart]), ("b".into(), 0));
    }

    #[test]
    fn pasted_newlines_become_spaces() {
        let mut editor = LineEditor::new("ab");
        editor.handle(Action::CursorLeft);
        editor.insert("x\ny\n");
        assert_eq!((editor.text(), editor.is_at_end()), ("ax yb", false));
    }

    #[test]
    fn the_cursor_is_always_visible() {
        let area = Rect::new(0, 0, 4, 1);
        let draw = |editor: &LineEditor| {
            let mut buf = Buffer::empty(area);
            editor.render(area, &mut buf, &Theme::mono(), &UNICODE);
            buf.content().iter().map(|cell| cell.symbol().to_owned()).collect::<String>()
        };
        let mut editor = LineEditor::new("abcdef");
        assert_eq!(draw(&editor), "def ");
        editor.handle(Action::CursorStart);
        assert_eq!(draw(&editor), "abc…");
    }
}
