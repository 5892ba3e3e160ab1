//! Divides the height of the queues pane among its sections, and moves reasons that do not fit beside their pods
//! to the lines below them.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Line;

use schedscope_api::NamespacedName;

use super::row::{POD, REASON};
use crate::panes::Cx;
use crate::theme::Role;
use crate::widgets::grid::{Column, Grid, Row};
use crate::widgets::share::{Demand, share};
use crate::widgets::table::Table;
use crate::widgets::text;

const MAX_REASON_LINES: usize = 4;
/// Indentation of a reason relative to its pod's name.
const INDENT: u16 = 2;

/// Divides lines among sections that need these numbers of lines.
pub(super) fn heights(available: u16, needs: impl Iterator<Item = usize>) -> Vec<usize> {
    let demand = |need| Demand { lines: text::length(need), weight: 1 };
    share(available, &needs.map(demand).collect::<Vec<_>>()).into_iter().map(usize::from).collect()
}

/// The columns of all sections, and the place of the reasons.
pub(super) struct Lines {
    grid: Grid,
    /// Set if the reasons are not a column of the grid.
    overflow: Option<Overflow>,
}

/// Where reasons go if they do not all fit in a column.
struct Overflow {
    /// The screen columns for the reasons that fit beside their pods.
    beside: Rect,
    /// The screen columns for the others, below their pods.
    below: Rect,
    max_lines: usize,
}

impl Overflow {
    fn fits_beside(&self, reason: &Line<'_>) -> bool {
        text::line_width(reason) <= usize::from(self.beside.width)
    }
}

impl Lines {
    /// Puts the reasons in a column, if there are any.
    pub(super) fn single(columns: &[Column], rows: &[&Row], area: Rect) -> Self {
        let has_reasons = rows.iter().any(|row| reason(row).is_some());
        let columns = if has_reasons { columns } else { &columns[..REASON] };
        Self { grid: Grid::fit(columns, rows, area), overflow: None }
    }

    /// Wraps the reasons that do not fit beside their pods into as many lines as `n_spare` allows, but at least one
    /// each.
    pub(super) fn wrapped(columns: &[Column], rows: &[&Row], area: Rect, n_spare: usize) -> Self {
        let single = Self::single(columns, rows, area);
        if single.grid.is_complete() {
            return single;
        }
        let grid = Grid::fit(&columns[..REASON], rows, area);
        let from = |x: u16| Rect { x, width: area.right().saturating_sub(x.saturating_add(1)), ..area };
        let (beside, below) = (from(grid.x_of(REASON)), from(grid.x_of(POD).saturating_add(INDENT)));
        let mut overflow = Overflow { beside, below, max_lines: 1 };
        if n_spare > 0 {
            let long =
                rows.iter().filter_map(|row| reason(row)).filter(|reason| !overflow.fits_beside(reason));
            let needs: Vec<usize> = long
                .map(|reason| text::wrap_line(reason, usize::from(below.width), MAX_REASON_LINES).len())
                .collect();
            let fits = |max: &usize| needs.iter().map(|need| need.min(max)).sum::<usize>() <= n_spare;
            overflow.max_lines = (2..=MAX_REASON_LINES).rev().find(fits).unwrap_or(1);
        }
        Self { grid, overflow: Some(overflow) }
    }

    /// Returns at most `limit` lines below a row. The last one ends in an ellipsis if the reason is longer.
    fn below(&self, row: &Row, limit: usize) -> Vec<Line<'static>> {
        match self.overflow.as_ref().zip(reason(row)) {
            Some((overflow, reason)) if !overflow.fits_beside(reason) => {
                match overflow.max_lines.min(limit) {
                    1 => vec![reason.clone()],
                    max => text::wrap_line(reason, usize::from(overflow.below.width), max),
                }
            }
            _ => Vec::new(),
        }
    }

    pub(super) fn height(&self, row: &Row) -> usize {
        1 + self.below(row, MAX_REASON_LINES).len()
    }

    pub(super) fn draw_headings(
        &self,
        table: &mut Table<NamespacedName>,
        y: u16,
        buf: &mut Buffer,
        cx: &Cx<'_>,
    ) {
        const HEADING: &str = "REASON";
        table.draw_headings(&self.grid, y, buf, cx);
        if let Some(Overflow { beside, .. }) = &self.overflow
            && usize::from(beside.width) >= HEADING.len()
        {
            cx.put(buf, beside.x, y, beside.width, HEADING, Role::Heading);
        }
    }

    /// Draws a row at the top of `area`, which is not empty, and returns its height.
    pub(super) fn draw(&self, row: &Row, area: Rect, buf: &mut Buffer, cx: &Cx<'_>) -> u16 {
        self.grid.draw_row(row, area.y, 1, buf, cx);
        let Some((overflow, reason)) = self.overflow.as_ref().zip(reason(row)) else { return 1 };
        let Overflow { beside, below, .. } = overflow;
        if overflow.fits_beside(reason) || area.height == 1 {
            text::put_line(buf, beside.x, area.y, beside.width, reason, cx.glyphs);
        }
        let mut height = 1;
        let lines = self.below(row, usize::from(area.height - 1));
        for (line, y) in lines.iter().zip(area.y + 1..area.bottom()) {
            text::put_line(buf, below.x, y, below.width, line, cx.glyphs);
            height += 1;
        }
        height
    }
}

fn reason(row: &Row) -> Option<&Line<'static>> {
    row.cells.get(REASON).map(|cell| &cell.line).filter(|line| !line.spans.is_empty())
}
