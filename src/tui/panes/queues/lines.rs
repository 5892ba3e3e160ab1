//! Divides the height of the queues pane among its sections, and moves reasons that do not fit beside their pods
//! to the lines below them.

use ratatui::layout::Rect;
use ratatui::text::Line;

use super::row::{POD, REASON};
use crate::widgets::share::{Demand, share};
use crate::widgets::table::{Column, Grid, Row};
use crate::widgets::text;

/// Maximum number of lines for a reason below its pod.
const MAX_REASON_LINES: usize = 4;
/// Indentation of a reason relative to its pod's name.
const INDENT: u16 = 2;

/// Divides lines among sections that need these numbers of lines.
pub(super) fn heights(available: u16, needs: impl Iterator<Item = usize>) -> Vec<usize> {
    let demand = |need| Demand { lines: u16::try_from(need).unwrap_or(u16::MAX), weight: 1 };
    share(available, &needs.map(demand).collect::<Vec<_>>()).into_iter().map(usize::from).collect()
}

/// The columns of all sections, and the place of the reasons.
pub(super) struct Lines {
    pub(super) grid: Grid,
    /// The columns in which reasons are drawn below their pods.
    pub(super) below: Rect,
    /// The maximum number of lines of a reason below its pod, or 0 if the reasons are a column.
    max_reason_lines: usize,
}

impl Lines {
    /// Puts the reasons in a column, if there are any.
    pub(super) fn beside(columns: &[Column], rows: &[&Row], area: Rect) -> Self {
        let has_reasons = rows.iter().any(|row| reason(row).is_some());
        let columns = if has_reasons { columns } else { &columns[..REASON] };
        Self { grid: Grid::fit(columns, rows.iter().copied(), area), below: Rect::ZERO, max_reason_lines: 0 }
    }

    /// Puts the reasons in a column if nothing is cut that way. Otherwise wraps them below their pods, into as many
    /// lines as `n_spare` allows, but at least one each.
    pub(super) fn new(columns: &[Column], rows: &[&Row], area: Rect, n_spare: usize) -> Self {
        let beside = Self::beside(columns, rows, area);
        if beside.grid.is_complete() {
            return beside;
        }
        let grid = Grid::fit(&columns[..REASON], rows.iter().copied(), area);
        let x = grid.x_of(POD).saturating_add(INDENT);
        let below = Rect { x, width: area.right().saturating_sub(x.saturating_add(1)), ..area };
        let mut lines = Self { grid, below, max_reason_lines: MAX_REASON_LINES };
        let needs: Vec<usize> =
            rows.iter().filter(|_| n_spare > 0).map(|row| lines.height(row) - 1).collect();
        let fits =
            |max: &usize| n_spare > 0 && needs.iter().map(|need| need.min(max)).sum::<usize>() <= n_spare;
        lines.max_reason_lines = (2..=MAX_REASON_LINES).rev().find(fits).unwrap_or(1);
        lines
    }

    /// Returns the lines below a row.
    pub(super) fn reason_lines(&self, row: &Row) -> Vec<Line<'static>> {
        match (reason(row), self.max_reason_lines) {
            (None, _) | (_, 0) => Vec::new(),
            (Some(reason), 1) => vec![reason.clone()],
            (Some(reason), max) => text::wrap_line(reason, usize::from(self.below.width), max),
        }
    }

    /// Returns the number of lines of a row.
    pub(super) fn height(&self, row: &Row) -> usize {
        1 + self.reason_lines(row).len()
    }
}

fn reason(row: &Row) -> Option<&Line<'static>> {
    row.cells.get(REASON).filter(|cell| !cell.spans.is_empty())
}
