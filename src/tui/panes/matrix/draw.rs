//! Renders the matrix: a fixed name column, scrollable plugin columns and a trailing verdict.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::{Line, Span};

use schedscope_analysis::traces::extenders_code;
use schedscope_analysis::wording::counted;
use schedscope_api::Str;
use schedscope_scheduler::framework::extender::EXTENDER_NAME;
use schedscope_scheduler::framework::{Code, MAX_NODE_SCORE};
use schedscope_scheduler::trace::{CycleTrace, FilterTrace, NodeVerdict, ScoreTrace, SelectionReason};

use super::model::{MatrixRow, Model, ViewOptions, node_name, node_verdict_text};
use super::stats::CycleStats;
use super::{Points, load};
use crate::panes::sign::Sign;
use crate::panes::{CellKind, Cx, names};
use crate::theme::Role;
use crate::widgets::short_names::ShortNames;
use crate::widgets::table::selection;
use crate::widgets::{frame, text};

/// Width of the markers of the winner and the real node before the node name.
const GUTTER: u16 = 2;
/// Width of the separator before the verdict: space, line, space.
const RULE: u16 = 3;
/// Width of the total with its gap to the best. `TOTAL` is the width of the total alone.
const TOTALS: u16 = 12;
const TOTAL: u16 = 5;
/// The heading of the column with the points of the Score plugins that have no column of their own.
const OTHER: &str = "OTHER";
const OTHER_WIDTH: u16 = 5;
/// The number of nodes that stand for the cluster when the visible names are shortened.
const N_SAMPLED_NAMES: usize = 64;
/// Width of a verdict that is rarely truncated.
const VERDICT: u16 = 34;
const HEADER_MAX: u16 = 34;
const LOAD_FIRST_FROM: u16 = 90;

/// A function that abbreviates a plugin name.
type Shorten = fn(&str) -> &str;

/// The computed positions of the matrix's parts.
#[derive(Clone, Debug)]
pub(super) struct Geometry {
    first_row: u16,
    name_width: u16,
    /// The columns that are not folded, in display order, and then the selected one if it is.
    pub(super) order: Vec<usize>,
    /// The number of columns scrolled off to the left.
    pub(super) first: usize,
    /// The visible columns as `(column, x, width)`.
    pub(super) columns: Vec<(usize, u16, u16)>,
    headers: Vec<String>,
    /// The x position of the column that makes the visible scores add up to the total, if they need one.
    other: Option<u16>,
    /// The x position and width of the verdict or total, or `None` if it does not fit.
    tail: Option<(u16, u16)>,
    /// The x position and width of the load bars, if there is room.
    load: Option<(u16, u16)>,
    hides_left: bool,
    hides_right: bool,
}

impl Geometry {
    /// Returns the number of plugins, including those without a column.
    pub(super) const fn n_columns(&self) -> usize {
        self.headers.len()
    }

    pub(super) fn column_at(&self, x: u16) -> Option<usize> {
        self.columns.iter().find(|(_, at, width)| (*at..at + width).contains(&x)).map(|(column, ..)| *column)
    }
}

/// The first visible row, and the selected cell.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct RowSelection {
    pub(super) offset: usize,
    pub(super) row: Option<usize>,
    pub(super) column: Option<usize>,
}

pub(super) struct Drawer<'a> {
    pub(super) trace: &'a CycleTrace,
    pub(super) options: &'a ViewOptions,
    pub(super) stats: &'a CycleStats,
    pub(super) model: &'a Model,
    pub(super) points: Points,
    /// Whether the columns that do not distinguish between nodes are shown too.
    pub(super) has_all_columns: bool,
    /// A key hint that ends the summary line.
    pub(super) hint: Option<&'a str>,
    pub(super) cx: &'a Cx<'a>,
}

impl Drawer<'_> {
    fn style(&self, role: Role) -> Style {
        self.cx.theme.style(role)
    }

    /// Returns the column headers, abbreviated by `form`.
    fn headers(&self, form: Shorten) -> Vec<String> {
        match self.options.kind {
            CellKind::Filter => self
                .trace
                .filter
                .iter()
                .flat_map(|filter| &filter.plugins)
                .map(|plugin| text::clean(form(plugin)).into_owned())
                .collect(),
            CellKind::Score => self
                .trace
                .score
                .iter()
                .flat_map(|score| &score.scores.plugins)
                .map(|scores| {
                    let name = text::clean(form(scores.plugin)).into_owned();
                    match self.points {
                        Points::Weighted => format!("{name}{}{}", self.cx.glyphs.times, scores.weight),
                        Points::Normalized | Points::Raw => name,
                    }
                })
                .collect(),
        }
    }

    /// Lays out the columns with the longest names that leave enough space for the verdict, scrolled so that
    /// the selected column is visible.
    pub(super) fn geometry(
        &self,
        area: Rect,
        n_head: u16,
        selected: Option<usize>,
        first: usize,
    ) -> Geometry {
        let widest = text::length(self.stats.name_width(self.trace, self.options.kind));
        let name_width = widest.max(4).min((area.width / 3).max(8)).min(area.width.saturating_sub(GUTTER));
        let start = area.x + GUTTER + name_width + 1;
        let available = area.right().saturating_sub(start);

        // The tail is the verdict or the total, to the right of the plugin columns.
        let (least_tail, good_tail) = match self.options.kind {
            CellKind::Filter => (18, VERDICT),
            CellKind::Score if available < 40 => (TOTAL, TOTALS),
            CellKind::Score => (TOTALS, TOTALS),
        };
        // Only weighted scores add up to the total, so the other forms are shown without it.
        let has_totals = self.options.kind == CellKind::Score && self.points == Points::Weighted;
        let is_hidden = |column: usize| self.is_folded(column) && selected != Some(column);
        let for_folded = if has_totals && self.has_points(is_hidden) { OTHER_WIDTH + 1 } else { 0 };

        // A wide pane has the load bars, even if the names must be abbreviated for them.
        let for_load = if available >= LOAD_FIRST_FROM { load::MIN_WIDTH + 1 } else { 0 };
        let forms: [(Shorten, u16); 2] = [(|name| name, good_tail + for_load), (names::short, least_tail)];

        let width_of = |headers: &[String]| -> u16 {
            let shown = headers.iter().enumerate().filter(|(column, _)| !is_hidden(*column));
            shown.map(|(_, header)| self.column_width(header) + 1).sum()
        };
        let mut headers = Vec::new();
        let mut tail_width = 0;
        for (form, tail) in forms {
            headers = self.headers(form);
            tail_width = tail;
            let is_whole = headers.iter().all(|header| text::width(header) <= usize::from(HEADER_MAX));
            if is_whole && width_of(&headers) + for_folded + RULE + tail <= available {
                break;
            }
        }

        let widths: Vec<u16> = headers.iter().map(|header| self.column_width(header)).collect();
        let needed = width_of(&headers);

        // When space is tight, columns take priority over the verdict but not over the total.
        let has_tail = match self.options.kind {
            CellKind::Filter => available >= RULE + tail_width + needed.min(8),
            CellKind::Score => has_totals && available > RULE + tail_width + OTHER_WIDTH,
        };
        let before_tail = if has_tail { available - RULE - tail_width } else { available };
        let has_other = has_totals && has_tail && (for_folded > 0 || needed > before_tail + 1);
        let for_columns = before_tail - if has_other { OTHER_WIDTH + 1 } else { 0 };

        let is_rearranged = needed > for_columns + 1;
        let mut order = match is_rearranged {
            true => self.stats.deciding(self.trace, self.options.kind).to_vec(),
            false => (0..widths.len()).collect(),
        };
        order.retain(|column| !self.is_folded(*column));
        order.extend(selected.filter(|column| self.is_folded(*column)));
        let in_order: Vec<u16> =
            order.iter().map(|column| widths.get(*column).copied().unwrap_or_default()).collect();
        let selected = selected.and_then(|selected| order.iter().position(|column| *column == selected));
        let first = first_visible(&in_order, for_columns, selected, first);

        let mut columns = Vec::new();
        let mut x = start;
        for (column, width) in order.iter().zip(&in_order).skip(first) {
            if x + width > start + for_columns {
                break;
            }
            columns.push((*column, x, *width));
            x += width + 1;
        }

        let other = has_other.then_some(x);
        if has_other {
            x += OTHER_WIDTH + 1;
        }

        let hides_right = first + columns.len() < order.len();
        // If the columns fill their space, the tail needs the margin too.
        let rest = area.right().saturating_sub(x + RULE).max(if has_tail { tail_width } else { 0 });
        let load_width =
            if hides_right { 0 } else { rest.saturating_sub(good_tail + 1).min(load::MAX_WIDTH) };
        let load = (load_width >= load::MIN_WIDTH).then(|| (area.right() - 1 - load_width, load_width));
        let tail = has_tail.then(|| (x + 2, rest - load.map_or(0, |(_, width)| width + 1)));

        Geometry {
            first_row: area.y + n_head,
            name_width,
            order,
            first,
            columns,
            hides_left: first > 0,
            hides_right,
            headers,
            other,
            tail,
            load,
        }
    }

    /// Shortens the names of some rows. A sample of all nodes decides which words are shared.
    fn short_names(&self, rows: &[MatrixRow], geometry: &Geometry) -> ShortNames {
        let nodes = self.trace.nodes();
        let sample = nodes.iter().step_by(nodes.len().div_ceil(N_SAMPLED_NAMES).max(1));
        let visible = rows.iter().map(|(MatrixRow::Node(index) | MatrixRow::Class { index, .. })| {
            node_name(self.trace, self.options.kind, *index)
        });

        let names = visible.chain(sample.map(|node| node.name().clone()));
        ShortNames::new(names.map(|name| text::clean(&name).into_owned()), geometry.name_width.into())
    }

    fn is_folded(&self, column: usize) -> bool {
        !self.has_all_columns && self.stats.folded(self.trace, self.options.kind).get(column) == Some(&true)
    }

    fn column_width(&self, header: &str) -> u16 {
        let least = match self.options.kind {
            CellKind::Filter => 3,
            CellKind::Score => 4,
        };
        text::length(text::width(header)).clamp(least, HEADER_MAX)
    }

    pub(super) fn render(
        &self,
        area: Rect,
        buf: &mut Buffer,
        geometry: &Geometry,
        RowSelection { offset, row: selected_row, column: selected_column }: RowSelection,
    ) {
        if geometry.first_row >= area.y + 2 {
            let mut line = self.summary(geometry.first_row < area.bottom());
            if let Some(verdict) = selected_row.and_then(|row| self.truncated_verdict(row, geometry)) {
                line.push_span(Span::styled(format!(" {} ", self.cx.glyphs.dot), self.style(Role::Muted)));
                line.push_span(text::span(verdict, self.style(Role::Text)));
            }
            text::put_line(buf, area.x + 1, area.y, area.width.saturating_sub(2), &line, self.cx.glyphs);
        }
        self.render_header(area, buf, geometry, selected_column);

        let height = area.bottom().saturating_sub(geometry.first_row);
        let body = Rect { y: geometry.first_row, height, ..area };
        let last = self.model.rows.len().min(offset + usize::from(height));
        let names = self.short_names(self.model.rows.get(offset..last).unwrap_or_default(), geometry);
        let short = |index: usize| {
            names.text(&text::clean(&node_name(self.trace, self.options.kind, index)), self.cx.glyphs)
        };
        for (index, y) in (offset..last).zip(body.y..body.bottom()) {
            let line = Rect { y, height: 1, ..body };
            let is_selected = selected_row == Some(index);
            match &self.model.rows[index] {
                MatrixRow::Node(node) => self.render_node((*node, &short(*node)), line, buf, geometry),
                MatrixRow::Class { index, n, is_open } => {
                    self.render_class((*index, &short(*index)), *n, *is_open, line, buf, geometry)
                }
            }

            if is_selected {
                buf.set_style(line, selection(self.cx));
                self.mark_cell(line, buf, geometry, selected_column);
            }
        }

        frame::scrollbar(body, buf, offset, self.model.rows.len(), self.cx);
    }

    /// Returns a row's node name and verdict if the verdict is truncated in the row.
    fn truncated_verdict(&self, row: usize, geometry: &Geometry) -> Option<String> {
        let (MatrixRow::Node(index) | MatrixRow::Class { index, .. }) = *self.model.rows.get(row)?;
        if self.options.kind != CellKind::Filter {
            return None;
        }
        let filter = self.trace.filter.as_ref()?;

        let verdict = node_verdict_text(self.trace, index, filter.verdicts.get(index)?);
        // The status symbol takes two columns.
        let available = geometry.tail.map_or(0, |(_, width)| usize::from(width).saturating_sub(2));
        let node = node_name(self.trace, self.options.kind, index);
        (text::width(&verdict) > available).then(|| format!("{node}: {verdict}"))
    }

    /// Highlights the selected cell within its row.
    fn mark_cell(&self, line: Rect, buf: &mut Buffer, geometry: &Geometry, selected: Option<usize>) {
        let Some((_, x, width)) = geometry.columns.iter().find(|(column, ..)| Some(*column) == selected)
        else {
            return;
        };
        if self.cx.focused {
            buf.set_style(Rect::new(*x, line.y, *width, 1), self.style(Role::Cursor));
        }
    }

    fn render_header(&self, area: Rect, buf: &mut Buffer, geometry: &Geometry, selected: Option<usize>) {
        let Some(y) = geometry.first_row.checked_sub(1).filter(|y| *y >= area.y && *y < area.bottom()) else {
            return;
        };

        let heading = self.style(Role::Heading);
        let glyphs = self.cx.glyphs;
        text::put(buf, area.x + GUTTER, y, geometry.name_width, "NODE", heading, glyphs);
        for (column, x, width) in &geometry.columns {
            let style = if Some(*column) == selected { self.style(Role::Accent) } else { heading };
            let header = geometry.headers.get(*column).map_or("", String::as_str);
            let label = match self.options.kind {
                CellKind::Filter => centered(header, *width),
                CellKind::Score => text::right(header, usize::from(*width), glyphs),
            };
            text::put(buf, *x, y, *width, &label, style, glyphs);
        }

        if let Some(x) = geometry.other {
            text::put(buf, x, y, OTHER_WIDTH, OTHER, heading, glyphs);
        }

        let muted = self.style(Role::Muted);
        if geometry.hides_left
            && let Some((_, x, _)) = geometry.columns.first()
        {
            text::put(buf, x - 1, y, 1, glyphs.more_left, muted, glyphs);
        }
        if geometry.hides_right
            && let Some((_, x, width)) = geometry.columns.last()
        {
            let x = (x + width).min(area.right() - 1);
            text::put(buf, x, y, 1, glyphs.more_right, muted, glyphs);
        }

        self.rule(y, buf, geometry);
        if let Some((x, width)) = geometry.tail {
            let title = match self.options.kind {
                CellKind::Filter => "VERDICT",
                CellKind::Score if width < TOTALS => "TOTAL",
                CellKind::Score => "TOTAL    GAP",
            };
            let end = text::put(buf, x, y, width, title, heading, glyphs);
            let rest = width - (end - x);
            text::put(buf, end, y, rest, &self.folded_note(geometry, rest), muted, glyphs);
        }
        if let Some((x, width)) = geometry.load {
            text::put(buf, x, y, width, &self.stats.load.heading(width), heading, glyphs);
        }
    }

    /// Returns whether any of some Score plugins that treat all nodes alike gives points.
    fn has_points(&self, is_included: impl Fn(usize) -> bool) -> bool {
        let mut plugins = self.trace.score.iter().flat_map(|score| score.scores.plugins.iter().enumerate());
        plugins.any(|(column, scores)| is_included(column) && scores.weighted(0).is_some_and(|it| it != 0))
    }

    /// Returns what the Filter plugins without a column did.
    fn folded_note(&self, geometry: &Geometry, width: u16) -> String {
        let n_folded = geometry.n_columns() - geometry.order.len();
        if self.options.kind != CellKind::Filter || n_folded == 0 {
            return String::new();
        }

        let forms = [
            format!(" ({} rejected no node)", counted(n_folded, "other plugin")),
            String::from(" (others reject none)"),
        ];
        forms.into_iter().find(|note| note.len() <= usize::from(width)).unwrap_or_default()
    }

    fn rule(&self, y: u16, buf: &mut Buffer, geometry: &Geometry) {
        if let Some((x, _)) = geometry.tail {
            let line = self.cx.glyphs.border.vertical_left;
            self.cx.put(buf, x - 2, y, 1, line, Role::Border);
        }
    }

    fn render_node(
        &self,
        (index, short_name): (usize, &str),
        line: Rect,
        buf: &mut Buffer,
        geometry: &Geometry,
    ) {
        let name = node_name(self.trace, self.options.kind, index);
        let (sign, name_style) = self.mark(&name);
        let glyphs = self.cx.glyphs;
        text::put(buf, line.x, line.y, 1, sign, name_style, glyphs);
        if self.trace.real_node() == Some(&name) {
            self.cx.put(buf, line.x + 1, line.y, 1, glyphs.real, Role::Accent);
        }

        let width = geometry.name_width;
        let spans = self.options.query.find.spans(short_name, name_style, self.cx);
        text::put_line(buf, line.x + GUTTER, line.y, width, &Line::from(spans), glyphs);
        self.rule(line.y, buf, geometry);
        match (self.options.kind, &self.trace.filter, &self.trace.score) {
            (CellKind::Filter, Some(filter), _) => self.verdict_cells(filter, index, line, buf, geometry),
            (CellKind::Score, _, Some(score)) => self.score_cells(score, index, line, buf, geometry),
            _ => {}
        }

        if let Some((x, width)) = geometry.load
            && let Some(node) = self.trace.snapshot.get(&name)
            && let Some(bar) = self.stats.load.line(node, width, self.cx)
        {
            text::put_line(buf, x, line.y, width, &bar, glyphs);
        }
        if self.cx.is_node_highlighted(&name) {
            buf.set_style(line, self.style(Role::Lit));
        }
    }

    /// Returns the marker before a node's name and the name's style.
    fn mark(&self, name: &Str) -> (&'static str, Style) {
        let Some(selection) = &self.trace.selection else { return (" ", self.style(Role::Name)) };
        if selection.host == *name {
            return (self.cx.glyphs.winner, self.style(Role::Winner));
        }
        if selection.reason == SelectionReason::Tie && selection.ties.binary_search(name).is_ok() {
            return (self.cx.glyphs.tie, self.style(Role::Tie));
        }
        (" ", self.style(Role::Name))
    }

    fn verdict_cells(
        &self,
        filter: &FilterTrace,
        index: usize,
        line: Rect,
        buf: &mut Buffer,
        geometry: &Geometry,
    ) {
        let Some(verdict) = filter.verdicts.get(index) else { return };
        let rejecter =
            verdict.status().and_then(|status| filter.plugins.iter().position(|it| *it == status.plugin()));
        let sign = match verdict {
            NodeVerdict::Feasible => Sign::Feasible,
            NodeVerdict::Rejected(status) => Sign::of_plugin(status.plugin()),
            NodeVerdict::Failed(_) => Sign::OtherReason,
            NodeVerdict::Excluded | NodeVerdict::OutsidePlacement | NodeVerdict::NotEvaluated => {
                Sign::NotEvaluated
            }
        };
        let (sign, style) = sign.draw(0, self.cx);

        for (column, x, width) in &geometry.columns {
            let code = match (verdict.status(), rejecter) {
                _ if !verdict.is_evaluated() => continue,
                (_, Some(last)) if *column > last => continue,
                (Some(status), Some(last)) if *column == last => status.code(),
                _ => match filter.plugins.get(*column) {
                    Some(plugin) if filter.skipped.contains(plugin) => Code::Skip,
                    Some(&EXTENDER_NAME) => extenders_code(filter),
                    _ => Code::Success,
                },
            };
            let style = if rejecter == Some(*column) && code != Code::Error {
                style
            } else {
                self.cx.theme.code(code)
            };
            let symbol = centered(self.cx.glyphs.code(code), *width);
            text::put(buf, *x, line.y, *width, &symbol, style, self.cx.glyphs);
        }

        let Some((x, width)) = geometry.tail else { return };
        let mut spans = vec![Span::styled(format!("{sign} "), style)];
        let words = node_verdict_text(self.trace, index, verdict);
        spans.extend(self.options.query.find.spans(&words, style, self.cx));
        text::put_line(buf, x, line.y, width, &Line::from(spans), self.cx.glyphs);
    }

    fn score_cells(
        &self,
        score: &ScoreTrace,
        index: usize,
        line: Rect,
        buf: &mut Buffer,
        geometry: &Geometry,
    ) {
        let mut n_shown_points = 0_i64;
        for (column, x, width) in &geometry.columns {
            let Some(scores) = score.scores.plugins.get(*column) else { continue };
            let Some(label) = self.points.of(scores, index) else { continue };
            let Some(normalized) = scores.normalized.get(index) else { continue };
            let style = self.cx.theme.score(*normalized, MAX_NODE_SCORE);
            let value = text::right(&label.to_string(), usize::from(*width), self.cx.glyphs);
            text::put(buf, *x, line.y, *width, &value, style, self.cx.glyphs);
            n_shown_points = n_shown_points.saturating_add(label);
        }

        let Some((x, width)) = geometry.tail else { return };
        let Some(total) = score.scores.totals.get(index) else { return };
        if let Some(x) = geometry.other {
            let rest = format!("{:>5}", total.saturating_sub(n_shown_points));
            self.cx.put(buf, x, line.y, OTHER_WIDTH, &rest, Role::Muted);
        }

        let best = self.stats.best.unwrap_or(*total);
        let behind = match best.saturating_sub(*total) {
            0 => String::new(),
            gap => format!("-{gap}"),
        };

        let name = node_name(self.trace, CellKind::Score, index);
        let (_, style) = self.mark(&name);

        let end = text::put(buf, x, line.y, width, &format!("{total:>5}"), style, self.cx.glyphs);
        let rest = width.saturating_sub(end - x);
        if rest >= TOTALS - TOTAL {
            self.cx.put(buf, end, line.y, rest, &format!("{behind:>7}"), Role::Muted);
        }
    }

    fn render_class(
        &self,
        (index, short_name): (usize, &str),
        n: usize,
        is_open: bool,
        line: Rect,
        buf: &mut Buffer,
        geometry: &Geometry,
    ) {
        let glyphs = self.cx.glyphs;
        let sign = if is_open { glyphs.unfolded } else { glyphs.folded };
        let muted = self.style(Role::Muted);
        let label = format!("{sign} {n} more like {short_name}");
        let columns_end = geometry.tail.map_or(line.right(), |(x, _)| x.saturating_sub(2));

        let message = match self.options.kind {
            CellKind::Filter => {
                let verdict = self.trace.filter.as_ref().and_then(|filter| filter.verdicts.get(index));
                verdict.map(|verdict| format!("  {}", node_verdict_text(self.trace, index, verdict)))
            }
            CellKind::Score => {
                let total = self.trace.score.as_ref().and_then(|score| score.scores.totals.get(index));
                total.map(|total| format!("{total:>5}"))
            }
        };

        if text::width(&label) > usize::from(columns_end.saturating_sub(line.x)) {
            let whole = format!("{label}: {}", message.unwrap_or_default().trim_start());
            text::put(buf, line.x, line.y, line.width, &whole, muted, glyphs);
            return;
        }

        text::put(buf, line.x, line.y, line.width, &label, muted, glyphs);
        self.rule(line.y, buf, geometry);
        if let Some((x, width)) = geometry.tail
            && let Some(message) = message
        {
            text::put(buf, x, line.y, width, &message, muted, glyphs);
        }
    }

    /// Returns the summary line with the deciding plugins, or with their reasons if no rows show those.
    fn summary(&self, has_rows: bool) -> Line<'static> {
        let muted = self.style(Role::Muted);
        let dot = format!(" {} ", self.cx.glyphs.dot);
        let mut spans = Vec::new();
        let n_unevaluated = self.stats.n_unevaluated;
        let unevaluated =
            (n_unevaluated > 0).then(|| Span::styled(format!("{dot}{n_unevaluated} not evaluated"), muted));

        let Model { n_matching, n_nodes, .. } = self.model;
        if n_matching < n_nodes {
            spans.push(Span::styled(format!("{n_matching} of {n_nodes} shown"), self.style(Role::Match)));
            spans.push(Span::styled(dot.clone(), muted));
        }

        match self.options.kind {
            CellKind::Filter => {
                let Some(filter) = &self.trace.filter else { return Line::default() };
                let n_feasible = self.stats.n_feasible;
                let role = if n_feasible > 0 { Role::StatusSuccess } else { Role::StatusUnschedulable };
                let verb = if n_feasible == 1 { "fits" } else { "fit" };
                let counts = format!("{n_feasible} of {} {verb}", filter.verdicts.len());
                spans.push(Span::styled("Filter: ", self.style(Role::Label)));
                spans.push(Span::styled(counts, self.style(role)));
                spans.extend(unevaluated);

                let words = self.style(Role::Text);
                let count = self.style(Role::StatusUnschedulable);
                if has_rows {
                    for (plugin, n) in &self.stats.rejections {
                        spans.push(Span::styled(dot.clone(), muted));
                        spans.extend([text::span(plugin, words), Span::styled(format!(" {n}"), count)]);
                    }
                } else {
                    for (reason, n) in &self.stats.reasons {
                        spans.push(Span::styled(dot.clone(), muted));
                        spans.extend([Span::styled(format!("{n} "), count), text::span(reason, words)]);
                    }
                }
            }
            CellKind::Score => {
                let role = if self.trace.selection.is_some() { Role::Winner } else { Role::Strong };
                spans.push(Span::styled("Score: ", self.style(Role::Label)));
                spans.push(text::span(&self.stats.choice, self.style(role)));
                spans.extend(unevaluated);
                for (plugin, margin) in &self.stats.margins {
                    spans.push(Span::styled(dot.clone(), muted));
                    spans.push(text::span(plugin, self.style(Role::Text)));
                    spans.push(Span::styled(format!(" {margin:+}"), muted));
                }
            }
        }

        if let Some(hint) = self.hint {
            spans.push(text::span(format!("{dot}{hint}"), muted));
        }
        Line::from(spans)
    }
}

fn centered(text: &str, width: u16) -> String {
    let blank = usize::from(width).saturating_sub(text::width(text));
    format!("{}{text}", " ".repeat(blank / 2))
}

/// Returns the first column to show so that the selected one is visible, scrolling as little as possible.
fn first_visible(widths: &[u16], available: u16, selected: Option<usize>, first: usize) -> usize {
    let whole: u32 = widths.iter().map(|width| u32::from(*width) + 1).sum();
    if whole <= u32::from(available) + 1 {
        return 0;
    }

    let mut first = first.min(widths.len().saturating_sub(1));
    let Some(selected) = selected else { return first };
    if selected < first {
        return selected;
    }

    let span = |from: usize| -> u32 {
        widths.iter().take(selected + 1).skip(from).map(|width| u32::from(*width) + 1).sum()
    };
    while first < selected && span(first) > u32::from(available) + 1 {
        first += 1;
    }
    first
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scrolls_minimally_to_show_the_selected_column() {
        let widths = [5, 5, 5, 5, 5];
        assert_eq!(first_visible(&widths, 29, Some(4), 0), 0);
        assert_eq!(first_visible(&widths, 17, Some(2), 0), 0);
        assert_eq!(first_visible(&widths, 17, Some(3), 0), 1);
        assert_eq!(first_visible(&widths, 17, Some(1), 2), 1);
        assert_eq!(first_visible(&widths, 17, Some(3), 2), 2);
        assert_eq!(first_visible(&widths, 0, Some(4), 0), 4);
    }
}
