//! Frames, dividers, scrollbars and empty-state messages.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::Line;

use super::glyphs::Glyphs;
use super::text;
use crate::panes::Cx;
use crate::theme::Role;

/// Returns the area without its first `n` lines.
pub(crate) fn below(area: Rect, n: usize) -> Rect {
    let n = text::length(n).min(area.height);
    Rect { y: area.y + n, height: area.height - n, ..area }
}

/// Draws a closed frame and returns its inner area.
pub fn frame(area: Rect, buf: &mut Buffer, title: &Line<'_>, border: Style, glyphs: &Glyphs) -> Rect {
    let area = area.intersection(buf.area);
    if area.width < 2 || area.height < 2 {
        return Rect::new(area.x, area.y, 0, 0);
    }
    stacked(area, buf, (true, true), border, glyphs);
    put_title(area, buf, title, glyphs);
    Rect::new(area.x + 1, area.y + 1, area.width - 2, area.height - 2)
}

/// Draws the borders of a pane in a column. A pane that is not the first continues the frame above it, and only
/// the last one has a bottom border.
pub(crate) fn stacked(
    area: Rect,
    buf: &mut Buffer,
    (is_first, is_last): (bool, bool),
    border: Style,
    glyphs: &Glyphs,
) {
    let area = area.intersection(buf.area);
    if area.width < 2 || area.height == 0 {
        return;
    }

    let set = &glyphs.border;
    for y in area.top()..area.bottom() {
        let is_top = y == area.top();
        let is_end = is_last && y + 1 == area.bottom();
        let (left, right) = match (is_top && is_first, is_end) {
            (true, true) => (set.horizontal_top, set.horizontal_top),
            (true, false) => (set.top_left, set.top_right),
            (false, true) => (set.bottom_left, set.bottom_right),
            (false, false) if is_top => (glyphs.join_left, glyphs.join_right),
            (false, false) => (set.vertical_left, set.vertical_right),
        };

        buf[(area.x, y)].set_symbol(left).set_style(border);
        buf[(area.right() - 1, y)].set_symbol(right).set_style(border);
        if is_top || is_end {
            for x in area.x + 1..area.right() - 1 {
                buf[(x, y)].set_symbol(set.horizontal_top).set_style(border);
            }
        }
    }
}

/// Draws a titled divider across a pane's inner area at row `y`, joined to the frame on each side that has
/// one.
pub(crate) fn divider(area: Rect, y: u16, buf: &mut Buffer, title: &Line<'_>, cx: &Cx<'_>) {
    if y < area.y || y >= area.bottom() || area.is_empty() {
        return;
    }

    let style = cx.theme.style(if cx.focused { Role::BorderFocused } else { Role::Border });
    let set = &cx.glyphs.border;
    for x in area.x..area.right() {
        if let Some(cell) = buf.cell_mut((x, y)) {
            cell.set_symbol(set.horizontal_top).set_style(style);
        }
    }

    let mut join = |x: Option<u16>, frame: &str, joined: &'static str| {
        if let Some(cell) = x.and_then(|x| buf.cell_mut((x, y))).filter(|cell| cell.symbol() == frame) {
            cell.set_symbol(joined).set_style(style);
        }
    };
    join(area.x.checked_sub(1), set.vertical_left, cx.glyphs.join_left);
    join(Some(area.right()), set.vertical_right, cx.glyphs.join_right);

    let line = Rect { x: area.x.saturating_sub(1), y, width: area.width.saturating_add(2), height: 1 };
    put_title(line, buf, title, cx.glyphs);
}

/// Draws a scrollbar on the frame's right border, unless all `n_rows` are visible.
pub(crate) fn scrollbar(area: Rect, buf: &mut Buffer, offset: usize, n_rows: usize, cx: &Cx<'_>) {
    let height = usize::from(area.height);
    if n_rows <= height || height == 0 {
        return;
    }
    let length = (height * height / n_rows).clamp(1, height);
    let start = (offset * (height - length)).div_ceil((n_rows - height).max(1)).min(height - length);
    let style = cx.theme.style(Role::Scrollbar);
    for row in start..start + length {
        let y = area.y.saturating_add(text::length(row));
        if let Some(cell) = buf.cell_mut((area.right(), y))
            && cell.symbol() == cx.glyphs.border.vertical_right
        {
            cell.set_symbol(cx.glyphs.thumb).set_style(style);
        }
    }
}

/// Draws a message that explains why a pane or section is empty.
pub fn empty(area: Rect, buf: &mut Buffer, why: &str, cx: &Cx<'_>) {
    let style = cx.theme.style(Role::Muted);
    let inner = Rect { x: area.x.saturating_add(1), width: area.width.saturating_sub(2), ..area };
    let mut lines = text::wrap(why, usize::from(inner.width));
    // The last line gets all remaining text, so that it ends in an ellipsis if truncated.
    let rest = lines.split_off(usize::from(inner.height.saturating_sub(1)).min(lines.len())).join(" ");
    lines.push(rest);
    for (line, y) in lines.iter().zip(inner.y..inner.bottom()) {
        text::put(buf, inner.x, y, inner.width, line, style, cx.glyphs);
    }
}

/// Draws a title on the top border of an existing frame.
pub fn put_title(area: Rect, buf: &mut Buffer, title: &Line<'_>, glyphs: &Glyphs) {
    if area.width < 6 || area.height == 0 || title.width() == 0 {
        return;
    }
    let at = area.x + 2;
    let end = text::put_line(buf, at, area.y, area.width - 4, title, glyphs);
    for x in [at - 1, end] {
        if let Some(cell) = buf.cell_mut((x, area.y)) {
            cell.set_symbol(" ");
        }
    }
}
