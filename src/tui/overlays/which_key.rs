//! A popup that lists the continuations of a partially typed chord.
//!
//! It is not on the overlay stack: it receives no keys and disappears when the chord ends.

use std::time::Duration;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::{OverlayCx, clear};
use crate::action::Action;
use crate::keymap::Key;
use crate::keymap::key::chord_to_string;
use crate::theme::Role;
use crate::widgets::frame;

/// The delay before the popup appears for a pending chord.
pub const POPUP_DELAY: Duration = Duration::from_millis(300);

const WIDTH: u16 = 44;

/// Draws the list above the footer, at the right.
pub fn render(screen: Rect, buf: &mut Buffer, pending: &[Key], cx: &OverlayCx<'_>) {
    let rows: Vec<(String, String)> = cx
        .keymap
        .continuations(cx.pane_contexts, pending)
        .into_iter()
        .map(|(keys, binding)| {
            let description = binding.action.map_or("", |action: Action| action.info().description);
            (keys, binding.description.clone().unwrap_or_else(|| description.to_owned()))
        })
        .collect();
    let height =
        u16::try_from(rows.len()).unwrap_or(u16::MAX).saturating_add(2).min(screen.height.saturating_sub(2));
    let width = WIDTH.min(screen.width);
    if height < 3 || width < 10 {
        return;
    }
    let y = screen.bottom().saturating_sub(height + 1);
    let area = Rect { x: screen.right() - width, y, width, height };
    clear(area, buf, cx);
    let title = ratatui::text::Line::styled(chord_to_string(pending), cx.theme.style(Role::TitleFocused));
    let inner = frame::frame(area, buf, &title, cx.theme.style(Role::OverlayBorder), cx.glyphs);
    for ((keys, description), y) in rows.iter().zip(inner.y..inner.bottom()) {
        cx.put(buf, inner.x + 1, y, 6, keys, Role::Key);
        let x = inner.x + 8;
        cx.put(buf, x, y, inner.right().saturating_sub(x), description, Role::KeyLabel);
    }
}
