//! The workloads of a what-if report, each with a chart of its ready pods over time.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;

use schedscope_analysis::whatif::text::{AVAILABILITY_COLUMNS, availability_cells};
use schedscope_analysis::whatif::{Availability, Impact};
use schedscope_analysis::wording::counted;
use schedscope_api::Duration;

use super::OverlayCx;
use crate::panes::Cx;
use crate::theme::Role;
use crate::widgets::grid::{self, Grid, GridColumn, Row, cell};
use crate::widgets::text;

/// The headings, one workload, and the line below them.
pub(super) const MIN_HEIGHT: u16 = 3;
/// The columns of a chart between those for the states before and after the change.
const N_PERIODS: u32 = 10;

const COLUMNS: [GridColumn; 7] = [
    GridColumn::name("WORKLOAD"),
    GridColumn::text(AVAILABILITY_COLUMNS[0]),
    GridColumn::right(AVAILABILITY_COLUMNS[1]),
    GridColumn::right(AVAILABILITY_COLUMNS[2]),
    GridColumn::right(AVAILABILITY_COLUMNS[3]),
    GridColumn::right(AVAILABILITY_COLUMNS[4]),
    GridColumn::left("OVER TIME"),
];

/// Returns the number of lines that show all workloads.
pub(super) fn height(workloads: &[Availability]) -> u16 {
    if workloads.is_empty() { 0 } else { text::length(workloads.len() + 2) }
}

/// Draws the first workloads on one time axis. The last line counts those that do not fit.
pub(super) fn render(area: Rect, buf: &mut Buffer, workloads: &[Availability], cx: &OverlayCx<'_>) {
    if area.height < MIN_HEIGHT {
        return;
    }

    let (shown, hidden) = workloads.split_at(workloads.len().min(usize::from(area.height - 2)));
    let end = shown.iter().filter_map(|it| Some(it.ready.steps.last()?.0)).max().unwrap_or_default();

    cx.with_pane_cx(|cx| {
        let rows: Vec<Row> = shown.iter().map(|workload| row(workload, end, cx)).collect();
        // The grid has a margin of its own.
        let outer = Rect { x: area.x.saturating_sub(1), width: area.width.saturating_add(2), ..area };
        let grid = Grid::fit(&COLUMNS, &rows.iter().collect::<Vec<_>>(), outer);
        text::put_line(buf, area.x, area.y, area.width, &grid.heading_line(cx), cx.glyphs);
        for (row, y) in rows.iter().zip(area.y + 1..) {
            grid.draw_row(row, y, 1, buf, cx);
        }
    });

    if let Some(worst) = hidden.first() {
        let [impact, ..] = availability_cells(worst);
        let more = format!("and {}, at worst: {impact}", counted(hidden.len(), "more workload"));
        cx.put(buf, area.x, area.bottom() - 1, area.width, &more, Role::Muted);
    }
}

fn row(workload: &Availability, end: Duration, cx: &Cx<'_>) -> Row {
    let role = match workload.impact() {
        Impact::Down | Impact::Downtime => Role::StatusError,
        Impact::Degraded | Impact::Unknown | Impact::BriefDowntime | Impact::AlreadyDown => Role::Warning,
        Impact::Serving => Role::StatusSuccess,
    };
    let [impact, numbers @ ..] = availability_cells(workload);
    let name = cell(workload.workload.key.to_string(), cx.theme.style(Role::Name));
    let mut cells = vec![name, cell(impact, cx.theme.style(role))];
    cells.extend(numbers.map(|number| cell(number, cx.theme.style(Role::Text))));
    cells.push(grid::spans(chart(workload, end, cx)));
    Row::new(cells)
}

fn chart(workload: &Availability, end: Duration, cx: &Cx<'_>) -> Vec<Span<'static>> {
    let ready = &workload.ready;
    if workload.impact() == Impact::Unknown {
        return Vec::new();
    }

    let period = end.max(Duration::from_secs(1)) / N_PERIODS;
    let during = (0..N_PERIODS).map(|n| ready.lowest_between(period * n, period * (n + 1)));

    let levels = cx.glyphs.levels();
    let full = ready.before.max(ready.after()).max(1);
    let column = |count: usize| {
        let level = levels[count.min(full) * (levels.len() - 1) / full];
        let (glyph, role) = match count {
            0 => (cx.glyphs.dot, Role::StatusError),
            _ if count < workload.required => (level, Role::Warning),
            _ => (level, Role::StatusSuccess),
        };
        Span::styled(glyph, cx.theme.style(role))
    };

    [ready.before].into_iter().chain(during).chain([ready.after()]).map(column).collect()
}
