//! A dialog for messages too long for the footer, such as an error with its location or the reason a session
//! ended.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Line;

use schedscope_analysis::assumed::Warnings;

use super::{Overlay, OverlayCx, OverlayOutcome, moved, put_wrapped, result_dialog};
use crate::action::{Action, Context};
use crate::theme::Role;
use crate::widgets::text;

const WIDTH: u16 = 90;

/// A scrollable message.
pub struct Message {
    title: String,
    body: String,
    warnings: Warnings,
    offset: usize,
    height: usize,
    n_lines: usize,
}

impl Message {
    /// Creates a message dialog.
    pub fn new(title: String, body: String) -> Self {
        Self::with_warnings(title, body, Warnings::default())
    }

    /// Creates a dialog for the result of an analysis, whose warnings stay in view below the message.
    pub(crate) const fn with_warnings(title: String, body: String, warnings: Warnings) -> Self {
        Self { title, body, warnings, offset: 0, height: 1, n_lines: 0 }
    }
}

impl Overlay for Message {
    fn contexts(&self) -> &'static [Context] {
        &[Context::Overlay, Context::List]
    }

    fn handle(&mut self, action: Action, _cx: &OverlayCx<'_>) -> OverlayOutcome {
        let last = self.n_lines.saturating_sub(self.height);
        if matches!(action, Action::Close | Action::Accept) {
            return OverlayOutcome::Close;
        }
        let Some(offset) = moved(action, self.offset, self.height, last) else {
            return OverlayOutcome::Ignored;
        };
        self.offset = offset;
        OverlayOutcome::Changed
    }

    fn is_message(&self, title: &str) -> bool {
        self.title == title
    }

    fn render(&mut self, screen: Rect, buf: &mut Buffer, cx: &OverlayCx<'_>) {
        let width = WIDTH.min(screen.width.saturating_sub(6));
        let n_lines = text::wrap(&self.body, usize::from(width)).len();
        let size = (width + 2, text::length(n_lines));
        let area = result_dialog(screen, size, 38, &Line::from(self.title.clone()), &self.warnings, buf, cx);
        self.height = usize::from(area.height).max(1);
        self.n_lines = put_wrapped(area, buf, &self.body, self.offset, Role::Text, cx);
    }
}
