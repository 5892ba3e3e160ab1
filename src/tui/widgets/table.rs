//! A table that builds only the rows that are visible.
//!
//! The rendering cost is independent of the row count. The header is fixed, leading columns can be frozen,
//! and the others scroll by whole columns.

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::style::Style;
use ratatui::text::{Line, Span};

use super::cursor::Cursor;
use super::{frame, text};
use crate::panes::Cx;
use crate::theme::Role;

/// The text alignment of a column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Align {
    /// Left-aligned, for names and sentences.
    Left,
    /// Right-aligned, for numbers and times.
    Right,
}

/// The width constraint of a column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Width {
    /// A fixed number of screen columns.
    Fixed(u16),
    /// A minimum width. Such columns share the remaining space equally.
    AtLeast(u16),
}

/// A column.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Column {
    /// The header text.
    pub header: String,
    /// The width constraint.
    pub width: Width,
    /// The text alignment.
    pub align: Align,
}

impl Column {
    /// Creates a left-aligned column.
    pub fn left(header: impl Into<String>, width: Width) -> Self {
        Self { header: header.into(), width, align: Align::Left }
    }

    /// Creates a right-aligned column.
    pub fn right(header: impl Into<String>, width: Width) -> Self {
        Self { header: header.into(), width, align: Align::Right }
    }
}

/// A cell of sanitized spans. See [`text::span`].
pub type Cell = Line<'static>;

/// Creates a single-style cell from unsanitized text.
pub fn cell(text: impl AsRef<str>, style: impl Into<Style>) -> Cell {
    Line::from(text::span(text, style))
}

/// A row.
#[derive(Clone, Debug, Default)]
pub struct Row {
    /// A cell for each column; missing ones are empty.
    pub cells: Vec<Cell>,
    /// Whether the row is highlighted because the last step changed it.
    pub is_highlighted: bool,
}

impl Row {
    /// Creates an unstyled row.
    pub fn new(cells: Vec<Cell>) -> Self {
        Self { cells, ..Self::default() }
    }

    /// Sets whether the row is highlighted.
    #[must_use]
    pub fn highlighted(mut self, is_highlighted: bool) -> Self {
        self.is_highlighted = is_highlighted;
        self
    }
}

/// A table's configuration, without its rows.
#[derive(Clone, Debug)]
pub struct Table<'a> {
    /// The columns.
    pub columns: &'a [Column],
    /// Whether the header is drawn.
    pub has_header: bool,
    /// The number of leading columns that do not scroll.
    pub n_frozen: usize,
    /// Whether the selected row is highlighted.
    pub has_selection: bool,
}

impl<'a> Table<'a> {
    /// Creates a table with a header and a frozen first column.
    pub const fn new(columns: &'a [Column]) -> Self {
        Self { columns, has_header: true, n_frozen: 1, has_selection: true }
    }

    /// Hides the header.
    #[must_use]
    pub const fn without_header(mut self) -> Self {
        self.has_header = false;
        self
    }

    /// Sets whether the selected row is highlighted.
    #[must_use]
    pub const fn with_selection(mut self, has_selection: bool) -> Self {
        self.has_selection = has_selection;
        self
    }

    /// Returns the header's height in lines.
    pub const fn header_height(&self) -> u16 {
        if self.has_header { 1 } else { 0 }
    }

    /// Draws the header and the visible rows. `cursor` must be synced with the rows. `row_at` is called only
    /// for visible rows.
    pub fn render<K: Clone + PartialEq>(
        &self,
        area: Rect,
        buf: &mut Buffer,
        cursor: &mut Cursor<K>,
        cx: &Cx<'_>,
        row_at: impl Fn(usize) -> Row,
    ) {
        let area = area.intersection(buf.area);
        let header_height = self.header_height().min(area.height);
        let body = Rect { y: area.y + header_height, height: area.height - header_height, ..area };
        if area.is_empty() {
            return;
        }
        cursor.set_height(usize::from(body.height));
        let slots = self.slots(area, cursor);
        if header_height > 0 {
            self.render_header(area, buf, &slots, cursor.column(), cx);
        }
        let last = cursor.n_rows().min(cursor.offset() + usize::from(body.height));
        for (index, y) in (cursor.offset()..last).zip(body.y..body.bottom()) {
            let line = Rect { y, height: 1, ..body };
            let row = row_at(index);
            for slot in &slots {
                if let Some(cell) = row.cells.get(slot.column) {
                    put_cell(buf, slot, y, cell, self.columns[slot.column].align, cx);
                }
            }
            if row.is_highlighted {
                buf.set_style(line, cx.theme.style(Role::Lit));
            }
            if self.has_selection && cursor.index() == Some(index) {
                buf.set_style(line, selection(cx));
            }
        }
        frame::scrollbar(body, buf, cursor.offset(), cursor.n_rows(), cx);
    }

    /// Returns the row at a position in the area where the table was last drawn.
    pub fn row_at<K: Clone + PartialEq>(
        &self,
        area: Rect,
        position: Position,
        cursor: &Cursor<K>,
    ) -> Option<usize> {
        let line = position.y.checked_sub(area.y)?.checked_sub(self.header_height())?;
        let index = cursor.offset() + usize::from(line);
        (area.contains(position) && index < cursor.n_rows()).then_some(index)
    }

    fn render_header(&self, area: Rect, buf: &mut Buffer, slots: &[Slot], n_hidden: usize, cx: &Cx<'_>) {
        let style = cx.theme.style(Role::Heading);
        for slot in slots {
            let column = &self.columns[slot.column];
            put_cell(buf, slot, area.y, &cell(&column.header, style), column.align, cx);
        }
        let muted = cx.theme.style(Role::Muted);
        if n_hidden > 0
            && let Some(gap) = slots.get(self.n_frozen).and_then(|slot| slot.x.checked_sub(1))
        {
            text::put(buf, gap, area.y, 1, cx.glyphs.more_left, muted, cx.glyphs);
        }
        if slots.last().is_some_and(|slot| slot.column + 1 < self.columns.len() || slot.is_cut) {
            text::put(buf, area.right() - 1, area.y, 1, cx.glyphs.more_right, muted, cx.glyphs);
        }
    }

    /// Computes the position of each visible column. Resets the horizontal scroll if all columns fit.
    fn slots<K: Clone + PartialEq>(&self, area: Rect, cursor: &mut Cursor<K>) -> Vec<Slot> {
        let n_frozen = self.n_frozen.min(self.columns.len());
        let widths = self.widths(area.width);
        let needed: u32 = widths.iter().map(|width| u32::from(*width) + 1).sum();
        let scrolls = needed.saturating_sub(1) > u32::from(area.width);
        let n_scrolling = self.columns.len() - n_frozen;
        cursor.set_max_column(if scrolls { n_scrolling.saturating_sub(1) } else { 0 });
        let visible = (0..n_frozen).chain(n_frozen + cursor.column()..self.columns.len());
        let mut slots = Vec::new();
        let mut x = area.x;
        for column in visible {
            let width = widths[column];
            // A zero-width column needs no space; it only pads its neighbor away from the frame.
            let Some(available) =
                area.right().checked_sub(x).filter(|available| *available > 0 || width == 0)
            else {
                break;
            };
            slots.push(Slot { column, x, width: width.min(available), is_cut: width > available });
            x = x.saturating_add(width).saturating_add(1);
        }
        slots
    }

    fn widths(&self, whole: u16) -> Vec<u16> {
        let gaps = u16::try_from(self.columns.len().saturating_sub(1)).unwrap_or(u16::MAX);
        let least = |column: &Column| match column.width {
            Width::Fixed(width) | Width::AtLeast(width) => width,
        };
        let taken = self.columns.iter().map(least).fold(gaps, u16::saturating_add);
        let n_growing =
            self.columns.iter().filter(|column| matches!(column.width, Width::AtLeast(_))).count();
        let n_growing = u16::try_from(n_growing).unwrap_or(u16::MAX);
        let spare = whole.saturating_sub(taken);
        let mut n_done = 0;
        let mut grow = |column: &Column| match column.width {
            Width::Fixed(width) => width,
            Width::AtLeast(width) => {
                n_done += 1;
                // The first columns get the remainder of the division.
                width + spare / n_growing + u16::from(n_done <= spare % n_growing)
            }
        };
        self.columns.iter().map(&mut grow).collect()
    }
}

/// Returns the style of the selected row.
pub fn selection(cx: &Cx<'_>) -> Style {
    cx.theme.style(if cx.focused { Role::Selection } else { Role::SelectionUnfocused })
}

struct Slot {
    column: usize,
    x: u16,
    width: u16,
    is_cut: bool,
}

fn put_cell(buf: &mut Buffer, slot: &Slot, y: u16, cell: &Line<'_>, align: Align, cx: &Cx<'_>) {
    let available = usize::from(slot.width).saturating_sub(text::line_width(cell));
    let indent = match align {
        Align::Left => 0,
        Align::Right => available,
    };
    let indent = u16::try_from(indent).unwrap_or(0);
    text::put_line(buf, slot.x + indent, y, slot.width - indent, cell, cx.glyphs);
}

/// Creates a cell from several spans.
pub fn spans(spans: Vec<Span<'static>>) -> Cell {
    Line::from(spans)
}

/// Returns how much of `width` the fixed columns and their gaps leave for the others.
pub fn flexible_width(columns: &[Column], width: usize) -> usize {
    let fixed = columns.iter().map(|column| match column.width {
        Width::Fixed(width) => usize::from(width) + 1,
        Width::AtLeast(_) => 0,
    });
    width.saturating_sub(fixed.sum())
}

#[cfg(test)]
mod tests {
    use std::cell::Cell as Counter;
    use std::sync::Arc;
    use std::time::Duration;

    use super::*;
    use crate::action::Action;
    use crate::changes::Changes;
    use crate::keymap::load::built_in;
    use crate::log_lines::LogLines;
    use crate::theme::Theme;
    use crate::widgets::glyphs::UNICODE;
    use schedscope_api::Str;
    use schedscope_scheduler::view::View;
    use schedscope_session::{SessionView, Speed};

    fn with_cx(test: impl FnOnce(&Cx<'_>)) {
        let view =
            SessionView { speed: Speed::Max, ..SessionView::new(Str::from(""), Arc::new(View::default())) };
        test(&Cx {
            view: &view,
            theme: &Theme::mono(),
            glyphs: &UNICODE,
            focused: true,
            changed: &Changes::default(),
            now: Duration::ZERO,
            selected: None,
            log: &LogLines::default(),
            jobs: None,
            shown: &[],
            keymap: &built_in(),
        });
    }

    fn columns() -> [Column; 4] {
        [
            Column::left("name", Width::AtLeast(6)),
            Column::right("cpu", Width::Fixed(4)),
            Column::left("ok", Width::Fixed(2)),
            Column::left("why", Width::Fixed(4)),
        ]
    }

    fn row(index: usize) -> Row {
        let plain = Style::new();
        Row::new(vec![
            cell(format!("n-{index}"), plain),
            cell("1500m", plain),
            cell("+", plain),
            cell("fits", plain),
        ])
    }

    fn cursor(n_rows: usize) -> Cursor<usize> {
        let mut cursor = Cursor::default();
        cursor.sync(n_rows, |index| index);
        cursor
    }

    fn lines(buf: &Buffer) -> Vec<String> {
        let rows = buf.content().chunks(usize::from(buf.area.width));
        rows.map(|row| row.iter().map(|cell| cell.symbol()).collect::<String>().trim_end().to_owned())
            .collect()
    }

    #[test]
    fn only_visible_rows_are_built() {
        with_cx(|cx| {
            let (columns, n_built) = (columns(), Counter::new(0));
            let mut buf = Buffer::empty(Rect::new(0, 0, 20, 5));
            Table::new(&columns).render(buf.area, &mut buf, &mut cursor(100_000), cx, |index| {
                n_built.set(n_built.get() + 1);
                row(index)
            });
            assert_eq!(n_built.get(), 4);
        });
    }

    #[test]
    fn columns_keep_their_widths_and_truncate_with_an_ellipsis() {
        with_cx(|cx| {
            let columns = columns();
            let mut buf = Buffer::empty(Rect::new(0, 0, 22, 2));
            Table::new(&columns).render(buf.area, &mut buf, &mut cursor(1), cx, row);
            // The first column gets the three spare screen columns.
            assert_eq!(lines(&buf), ["name       cpu ok why", "n-0       150… +  fits"]);
        });
    }

    #[test]
    fn first_column_is_frozen_while_the_others_scroll() {
        with_cx(|cx| {
            let columns = columns();
            let mut cursor = cursor(1);
            let mut buf = Buffer::empty(Rect::new(0, 0, 12, 2));
            Table::new(&columns).render(buf.area, &mut buf, &mut cursor, cx, row);
            assert_eq!(lines(&buf), ["name    cpu›", "n-0    150…"]);
            cursor.handle(Action::ScrollRight, |index| index);
            let mut buf = Buffer::empty(Rect::new(0, 0, 12, 2));
            Table::new(&columns).render(buf.area, &mut buf, &mut cursor, cx, row);
            assert_eq!(lines(&buf), ["name  ‹ok w›", "n-0    +  f…"]);
        });
    }

    #[test]
    fn row_at_maps_a_position_to_its_row() {
        let columns = columns();
        let table = Table::new(&columns);
        let area = Rect::new(2, 1, 20, 5);
        let mut cursor = cursor(9);
        cursor.set_height(4);
        cursor.select(8, |index| index);
        assert_eq!(table.row_at(area, Position::new(3, 1), &cursor), None, "the header is no row");
        assert_eq!(table.row_at(area, Position::new(3, 2), &cursor), Some(5));
        assert_eq!(table.row_at(area, Position::new(0, 2), &cursor), None);
        assert_eq!(table.row_at(area, Position::new(3, 9), &cursor), None);
    }

    #[test]
    fn rendering_in_a_tiny_area_does_not_panic() {
        with_cx(|cx| {
            let columns = columns();
            for (width, height) in [(0, 0), (1, 1), (0, 9), (9, 0), (3, 2)] {
                let mut buf = Buffer::empty(Rect::new(0, 0, width, height));
                Table::new(&columns).render(Rect::new(0, 0, 50, 50), &mut buf, &mut cursor(3), cx, row);
            }
        });
    }
}
