//! A dialog for messages too long for the footer, such as an error with its location, the reason a session
//! ended, or a report in full.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Line;

use super::{
    Contents, Overlay, OverlayCx, OverlayOutcome, ResultArea, document_lines, moved, put_lines, result_dialog,
};
use crate::action::{Action, Context};
use crate::widgets::{frame, text};

const WIDTH: u16 = 90;

/// A scrollable message, whose warnings stay in view below it.
pub struct Message {
    contents: Contents,
    offset: usize,
    height: usize,
    n_lines: usize,
}

impl Message {
    /// Creates a message dialog.
    pub const fn new(contents: Contents) -> Self {
        Self { contents, offset: 0, height: 1, n_lines: 0 }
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
        self.contents.title == title
    }

    fn contents(&mut self, _cx: &OverlayCx<'_>) -> Contents {
        self.contents.clone()
    }

    fn render(&mut self, screen: Rect, buf: &mut Buffer, cx: &OverlayCx<'_>) {
        let width = WIDTH.min(screen.width.saturating_sub(6));
        let lines = document_lines(&self.contents.body, width, cx);

        let title = Line::from(text::clean(&self.contents.title).into_owned());
        let size = (width + 2, text::length(lines.len()));
        let area = result_dialog(
            screen,
            ResultArea { size, top: 38, n_essential: 0 },
            &title,
            &self.contents.warnings,
            buf,
            cx,
        );
        self.height = usize::from(area.height).max(1);
        self.n_lines = lines.len();

        put_lines(area, buf, &lines, self.offset, cx);
        let with_padding = Rect { width: area.width + 1, ..area }.intersection(buf.area);
        cx.with_pane_cx(|cx| frame::scrollbar(with_padding, buf, self.offset, lines.len(), cx));
    }
}
