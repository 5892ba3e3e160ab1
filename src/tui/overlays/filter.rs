//! The filter input of the focused pane, drawn in place of the footer.
//!
//! The filter is applied on every keystroke; accepting only returns keyboard focus to the pane. Up and down
//! move the pane's selection.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::{Contents, Overlay, OverlayCx, OverlayOutcome, clear, put_hints};
use crate::action::{Action, Context};
use crate::panes::find::{FilterError, Find};
use crate::theme::Role;
use crate::widgets::line_editor::LineEditor;
use crate::widgets::text;

const CONTEXTS: &[Context] = &[Context::TextInput];

/// The filter input.
pub struct Filter {
    editor: LineEditor,
    /// The parsed input.
    find: Find,
}

impl Filter {
    /// Creates the input, prefilled with the pane's current filter.
    pub fn new(current: Option<&str>) -> Self {
        let text = current.unwrap_or_default();
        Self { editor: LineEditor::new(text), find: Find::new(text) }
    }

    fn outcome(&mut self) -> OverlayOutcome {
        self.find = Find::new(self.editor.text());
        OverlayOutcome::Filter((!self.editor.is_empty()).then(|| self.editor.text().to_owned()))
    }
}

impl Overlay for Filter {
    fn contexts(&self) -> &'static [Context] {
        CONTEXTS
    }

    fn handle(&mut self, action: Action, cx: &OverlayCx<'_>) -> OverlayOutcome {
        match action {
            // The input stays open with the error, so that the rows are not taken for the result of a selector.
            Action::Accept => match self.find.error(cx.pane.has_labels()) {
                Some(FilterError::Selector(_) | FilterError::NoLabels) => OverlayOutcome::Changed,
                Some(error @ FilterError::Regex(_)) => OverlayOutcome::Warn(error.to_string()),
                None => OverlayOutcome::KeepFilter(self.editor.text().to_owned()),
            },
            Action::Cancel if self.editor.is_empty() => OverlayOutcome::Close,
            Action::Cancel => {
                self.editor.set("");
                self.outcome()
            }
            Action::DeleteBackward if self.editor.is_empty() => OverlayOutcome::Close,
            Action::HistoryPrevious => OverlayOutcome::Pane(Action::SelectPrevious),
            Action::HistoryNext => OverlayOutcome::Pane(Action::SelectNext),
            action if self.editor.handle(action) => self.outcome(),
            _ => OverlayOutcome::Ignored,
        }
    }

    fn insert(&mut self, text: &str, _cx: &OverlayCx<'_>) -> OverlayOutcome {
        self.editor.insert(text);
        self.outcome()
    }

    fn contents(&mut self, cx: &OverlayCx<'_>) -> Contents {
        let error = self.find.error(cx.pane.has_labels()).map(|error| error.to_string());
        Contents::from_lines(format!("find in {}", cx.pane.as_str()), &error.unwrap_or_default())
    }

    fn render(&mut self, screen: Rect, buf: &mut Buffer, cx: &OverlayCx<'_>) {
        let Some(y) = screen.bottom().checked_sub(1) else { return };
        let line = Rect { y, height: 1, ..screen };
        clear(line, buf, cx);

        if let Some(error) = self.find.error(cx.pane.has_labels()) {
            let width = line.width.saturating_sub(2);
            let message = text::wrap(&format!("{} {error}", cx.glyphs.error), usize::from(width));
            for (part, y) in message.iter().rev().zip((screen.y..y).rev()) {
                clear(Rect { y, ..line }, buf, cx);
                cx.put(buf, line.x + 1, y, width, part, Role::Warning);
            }
        }

        let label = format!(" find in {} ", cx.pane.as_str());
        let x = cx.put(buf, line.x, y, line.width, &label, Role::KeyLabel);
        let x = cx.put(buf, x, y, line.right() - x, "/", Role::Accent);

        let rest = line.right().saturating_sub(x);
        let (accept, hints_width) = if cx.has_no_match { ("search the cluster", 38) } else { ("keep", 26) };
        let hints_width = if rest > 60 || cx.has_no_match && rest > 54 { hints_width } else { 0 };
        let field = Rect { x, width: rest - hints_width, ..line };
        cx.put_input(field, buf, &self.editor);

        let hints = Rect { x: field.right(), width: hints_width, ..line };
        put_hints(hints, buf, &[(Action::Accept, accept), (Action::Cancel, "clear")], CONTEXTS, cx);
    }
}
