//! The informers pane: each kind's watch state, undecodable objects and missing RBAC permissions.

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::text::{Line, Span};

use schedscope_api::Kind;
use schedscope_api::time::human_duration;
use schedscope_cluster::informers::InformerState;
use schedscope_cluster::rbac;
use schedscope_cluster::view::{InformerRow, LiveView};

use super::{Cx, Outcome, Pane, PaneId, Request};
use crate::action::{Action, Context};
use crate::theme::Role;
use crate::widgets::grid::{GridColumn, Row, cell, duration};
use crate::widgets::table::{Item, Rows, Table};
use crate::widgets::{frame, text};

const COLUMNS: [GridColumn; 5] = [
    GridColumn::name("RESOURCE"),
    GridColumn::text("STATE"),
    GridColumn::right("OBJECTS").optional(1),
    GridColumn::right("LAST SEEN").optional(2),
    GridColumn::right("CHANGES").optional(3),
];

/// The informers pane.
#[derive(Debug, Default)]
pub struct InformersPane {
    table: Table<Kind>,
    /// Whether the details of the selected kind fill the pane.
    is_open: bool,
}

impl InformersPane {
    /// Returns the kinds that match the filter, those that need attention first.
    fn rows<'v>(&mut self, live: &'v LiveView, cx: &Cx<'_>) -> Rows<&'v InformerRow> {
        let mut rows: Vec<&InformerRow> = live.informers.iter().collect();
        rows.sort_by_key(|row| (rank(row), row.kind.resource()));
        self.table.arrange(rows, cx)
    }
}

impl Item for &InformerRow {
    type Key = Kind;

    fn key(&self) -> Kind {
        self.kind
    }

    fn row(&self, cx: &Cx<'_>) -> Row {
        let state = match self.n_unreadable {
            0 if self.namespace.is_some() && self.state == InformerState::Synced => "partial".to_owned(),
            0 => self.state.as_str().to_owned(),
            n => format!("{}, {n} unreadable", self.state.as_str()),
        };

        let number = cx.theme.style(Role::Number);
        Row::new(vec![
            cell(self.kind.resource(), cx.theme.style(Role::Name)),
            cell(state, cx.theme.style(role_of(self))),
            cell(self.n_objects.to_string(), number),
            duration(
                self.last_report.map(|at| cx.view.scheduler.now.saturating_since(at)),
                human_duration,
                cx,
            ),
            cell(self.n_changes.to_string(), number),
        ])
    }
}

const fn rank(row: &InformerRow) -> u8 {
    match &row.state {
        InformerState::Forbidden { .. } => 0,
        InformerState::Lagging { .. } => 1,
        _ if row.n_unreadable > 0 || row.namespace.is_some() => 2,
        InformerState::Starting | InformerState::Listing => 3,
        InformerState::Synced => 4,
        InformerState::Absent => 5,
    }
}

const fn role_of(row: &InformerRow) -> Role {
    match &row.state {
        InformerState::Forbidden { .. } => Role::Error,
        InformerState::Lagging { .. } => Role::Warning,
        _ if row.n_unreadable > 0 || row.namespace.is_some() => Role::Warning,
        InformerState::Starting | InformerState::Listing => Role::StatusWait,
        InformerState::Synced => Role::StatusSuccess,
        InformerState::Absent => Role::Muted,
    }
}

/// Returns the detail lines of a kind.
fn details(row: &InformerRow, cx: &Cx<'_>) -> Vec<(String, Role)> {
    let now = cx.view.scheduler.now;
    let mut lines = Vec::new();
    let resource = row.kind.resource();

    match &row.state {
        InformerState::Starting => lines.push((format!("{resource}: no data received yet."), Role::Text)),
        InformerState::Listing => lines.push((format!("{resource}: listing."), Role::Text)),
        InformerState::Synced => {
            lines.push((
                format!(
                    "{resource}: synced and watching ({} lists, {} changes).",
                    row.n_lists, row.n_changes
                ),
                Role::Text,
            ));
        }
        InformerState::Lagging { since, error } => {
            let age = human_duration(now.saturating_since(*since));
            lines.push((format!("{resource}: cache possibly stale for {age}: {error}"), Role::Warning));
        }
        InformerState::Absent => {
            lines.push((format!("{resource}: not served by this API server."), Role::Text));
            lines.push((rbac::impact_if_forbidden(row.kind).to_owned(), Role::Muted));
        }
        InformerState::Forbidden { message } => {
            lines.push((rbac::impact_if_forbidden(row.kind).to_owned(), Role::Error));
            let copy = cx.key(Action::CopyName);
            lines.push((format!("Add this rule to the user's ClusterRole ({copy} copies it):"), Role::Text));
            lines.extend(rbac::rule(row.kind).lines().map(|line| (line.to_owned(), Role::Strong)));
            lines.push((format!("Error from server: {message}"), Role::Muted));
        }
    }

    if let Some(namespace) = &row.namespace {
        lines.push((
            format!("Forbidden cluster-wide: only namespace {namespace} is requested."),
            Role::Warning,
        ));
    }
    if row.n_unreadable > 0 {
        let n_unreadable = row.n_unreadable;
        let objects = if n_unreadable == 1 { "object cannot" } else { "objects cannot" };
        lines.push((
            format!("{n_unreadable} {objects} be decoded; keeping the last known state:"),
            Role::Warning,
        ));
        lines.extend(row.unreadable.iter().map(|(key, error)| (format!("{key}: {error}"), Role::Text)));
        if n_unreadable > row.unreadable.len() {
            lines.push((format!("and {} more", n_unreadable - row.unreadable.len()), Role::Muted));
        }
    }

    lines
}

/// Draws wrapped lines into an area, with a count of the lines that do not fit.
pub(super) fn put_details(area: Rect, buf: &mut Buffer, lines: &[(String, Role)], cx: &Cx<'_>) {
    let width = area.width.saturating_sub(2);
    let wrapped: Vec<(String, Role)> = lines
        .iter()
        .flat_map(|(line, role)| {
            let indent = line.len() - line.trim_start().len();
            let head = line.get(..indent).unwrap_or_default().to_owned();
            let available = usize::from(width).saturating_sub(indent);
            text::wrap(line.trim_start(), available)
                .into_iter()
                .map(move |part| (format!("{head}{part}"), *role))
        })
        .collect();

    let n_lines = usize::from(area.height);
    for (index, (y, (line, role))) in (area.y..area.bottom()).zip(&wrapped).enumerate() {
        if index + 1 == n_lines && wrapped.len() > n_lines {
            let rest = format!("{} {} more lines", cx.glyphs.ellipsis, wrapped.len() - index);
            cx.put(buf, area.x + 1, y, width, &rest, Role::Muted);
        } else {
            cx.put(buf, area.x + 1, y, width, line, *role);
        }
    }
}

impl Pane for InformersPane {
    fn id(&self) -> PaneId {
        PaneId::Informers
    }

    fn title(&self, cx: &Cx<'_>) -> Line<'static> {
        let mut spans = vec![Span::raw("informers")];
        let Some(live) = &cx.view.live else { return Line::from(spans) };

        let count = |word: &str| live.informers.iter().filter(|row| row.state.as_str() == word).count();
        for (word, role) in [
            ("synced", Role::Strong),
            ("listing", Role::StatusWait),
            ("lagging", Role::Warning),
            ("forbidden", Role::Error),
            ("absent", Role::Muted),
        ] {
            let n = count(word);
            if n > 0 {
                spans.push(Span::raw(format!(" {} {word} ", cx.glyphs.dot)));
                spans.push(Span::styled(n.to_string(), cx.theme.style(role)));
            }
        }

        Line::from(spans)
    }

    fn contexts(&self) -> &'static [Context] {
        &[Context::List]
    }

    fn handle(&mut self, action: Action, cx: &Cx<'_>) -> Outcome {
        let Some(live) = &cx.view.live else { return Outcome::Ignored };
        let rows = self.rows(live, cx);
        match action {
            Action::Open => self.is_open = !self.is_open,
            Action::Back if self.is_open => self.is_open = false,
            Action::CopyName => {
                let copy = |row: &&InformerRow| Outcome::Request(Request::Copy(rbac::rule(row.kind)));
                return self.table.selected(&rows).map_or(Outcome::Ignored, copy);
            }
            action => return Outcome::changed_if(self.table.handle(action, &rows)),
        }
        Outcome::Changed
    }

    fn render(&mut self, area: Rect, buf: &mut Buffer, cx: &Cx<'_>) {
        let area = area.intersection(buf.area);
        let Some(live) = &cx.view.live else {
            frame::empty(area, buf, "Requires a live cluster: run schedscope live.", cx);
            return;
        };
        let rows = self.rows(live, cx);
        let mut list = area;
        if let Some(row) = self.table.selected(&rows) {
            if self.is_open {
                self.table.clear();
                return put_details(area, buf, &details(row, cx), cx);
            }
            list = put_details_below(area, buf, rows.len() + 1, row.kind.resource(), &details(row, cx), cx);
        }
        self.table.render(list, buf, (&COLUMNS, &rows), "No informer has started yet.", cx);
    }

    fn hit(&mut self, position: Position, cx: &Cx<'_>) -> Outcome {
        let Some(live) = &cx.view.live else { return Outcome::Ignored };
        let rows = self.rows(live, cx);
        Outcome::changed_if(self.table.hit(position, &rows))
    }

    fn set_filter(&mut self, filter: Option<&str>) {
        self.table.query.find.set(filter);
    }

    fn sort_by_initial(&mut self, initial: char) -> bool {
        self.table.sort_by_initial(initial)
    }
}

/// Draws titled details below a list of `n_rows` if there is space, and returns the area left for the list.
pub(super) fn put_details_below(
    area: Rect,
    buf: &mut Buffer,
    n_rows: usize,
    title: &str,
    lines: &[(String, Role)],
    cx: &Cx<'_>,
) -> Rect {
    if area.height < 7 {
        return area;
    }

    let width = usize::from(area.width.saturating_sub(2));
    let n_lines: usize = lines.iter().map(|(line, _)| text::wrap(line, width).len()).sum();
    let spare = area.height.saturating_sub(text::length(n_rows + 1));
    let height = text::length(n_lines + 1).min(spare.max(area.height * 3 / 5));

    let y = area.bottom() - height;
    frame::divider(area, y, buf, &Line::from(text::span(title, cx.theme.style(Role::Title))), cx);
    put_details(Rect { y: y + 1, height: height - 1, ..area }, buf, lines, cx);
    Rect { height: area.height - height, ..area }
}
