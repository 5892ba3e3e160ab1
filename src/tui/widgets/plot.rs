//! Draws a plot with ratatui's chart, as lines that scroll with the rest of a document.
//!
//! Each run has its own chart, because curves in one chart differ only by their color.

use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::style::Style;
use ratatui::symbols::Marker;
use ratatui::text::{Line, Span};
use ratatui::widgets::{Axis, Chart, Dataset, GraphType, Widget as _};

use schedscope_analysis::document::{Curve, Plot};

use super::text;
use crate::panes::Cx;
use crate::theme::Role;

/// The rows of a chart, with the time axis and its labels.
const HEIGHT: u16 = 7;
/// The least width of a chart next to another.
const MIN_WIDTH: usize = 30;
const GAP: u16 = 2;

/// Returns the charts of a plot, side by side if there is room.
pub(super) fn lines(plot: &Plot, width: usize, cx: &Cx<'_>) -> Vec<Line<'static>> {
    let mut lines = Vec::new();
    for curves in plot.curves.chunks((width / MIN_WIDTH).max(1)) {
        let mut buf = Buffer::empty(Rect::new(0, 0, text::length(width), HEIGHT));
        let areas =
            Layout::horizontal(curves.iter().map(|_| Constraint::Fill(1))).spacing(GAP).split(buf.area);

        let mut titles = Vec::new();
        for (curve, area) in curves.iter().zip(areas.iter()) {
            draw(plot, curve, *area, &mut buf, cx);
            titles.push(title(curve, *area, buf.area, cx));
        }

        lines.push(Line::from(titles));
        lines.extend(buf.area.rows().map(|row| {
            let cells = row.positions().map(|position| &buf[position]);
            cells
                .map(|cell| Span::styled(symbol(cell.symbol(), cx), Style { bg: None, ..cell.style() }))
                .collect::<Line<'_>>()
        }));
    }
    lines
}

fn title(curve: &Curve, area: Rect, row: Rect, cx: &Cx<'_>) -> Span<'static> {
    let name = text::clean(&curve.name);
    let name = schedscope_api::text::prefix(&name, area.width.into());
    let padding =
        usize::from((area.width + GAP).min(row.right() - area.x)) - schedscope_api::text::width(name);
    Span::styled(format!("{name}{:padding$}", ""), cx.theme.style(Role::Name))
}

fn draw(plot: &Plot, curve: &Curve, area: Rect, buf: &mut Buffer, cx: &Cx<'_>) {
    // A point holds for its whole interval.
    let steps =
        (0_u32..).zip(&curve.points).flat_map(|(x, y)| [x, x + 1].map(|x| (f64::from(x), f64::from(*y))));
    let points: Vec<(f64, f64)> = steps.collect();

    // Braille would be finer, but many fonts lack it.
    let marker = if cx.glyphs.is_ascii { Marker::Custom('*') } else { Marker::Dot };
    let dataset = Dataset::default().graph_type(GraphType::Line).marker(marker).data(&points);

    let axis = |end: f64, label: &str| {
        let labels = ["0", label].map(|label| Line::styled(label.to_owned(), cx.theme.style(Role::Muted)));
        Axis::default().bounds([0.0, end]).labels(labels).style(cx.theme.style(Role::Border))
    };
    Chart::new(vec![dataset.style(cx.theme.style(Role::Number))])
        .x_axis(axis(f64::from(text::length(Plot::N_POINTS)), &plot.duration))
        .y_axis(axis(f64::from(Plot::FULL_HEIGHT), &plot.top))
        .render(area, buf);
}

/// A chart has no setting for the characters of its axes.
fn symbol(drawn: &str, cx: &Cx<'_>) -> String {
    match drawn {
        "│" if cx.glyphs.is_ascii => "|",
        "─" if cx.glyphs.is_ascii => "-",
        "└" if cx.glyphs.is_ascii => "+",
        _ => drawn,
    }
    .to_owned()
}
