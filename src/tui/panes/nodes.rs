//! The table of nodes: each node's requested resources, cordon and taints.

use std::sync::Arc;

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::text::{Line, Span};

use schedscope_analysis::traces;
use schedscope_analysis::traces::ResourceUse;
use schedscope_analysis::wording::amount;
use schedscope_api::label::ZONE;
use schedscope_api::objects::{Labels, Taint};
use schedscope_api::{Kind, Str};
use schedscope_scheduler::framework::NodeInfo;
use schedscope_scheduler::framework::resource::names as resources;

use super::find::Find;
use super::{Content, Cx, Outcome, Pane, PaneId, Subject};
use crate::action::{Action, Context};
use crate::input;
use crate::prepared::{Freshness, Prepared};
use crate::theme::Role;
use crate::widgets::grid::{Cell, GridColumn, Row, cell, spans};
use crate::widgets::table::{Item, Query, Rows, Table};
use crate::widgets::{bar, text};

const CORDON_TAINT: &str = "node.kubernetes.io/unschedulable";
const CPU_AMOUNTS: usize = 9;
const MEMORY_AMOUNTS: usize = 11;

/// The table of nodes.
#[derive(Debug, Default)]
pub struct NodesPane {
    table: Table<Str>,
    /// The width of the last frame.
    width: u16,
    rows: Prepared<(Query, Gauge), Rows<NodeRow>>,
}

/// How the use of a resource is displayed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Gauge {
    /// A percentage, such as `70%`.
    Percent,
    /// A bar of this width, followed by the percentage.
    Bar(u16),
    /// A bar of this width, followed by the requested and allocatable amounts.
    Amounts(u16),
}

impl Gauge {
    /// Selects the form for the width that the names leave.
    const fn for_width(width: usize) -> Self {
        match width {
            0..52 => Self::Percent,
            52..84 => Self::Bar(6),
            84..120 => Self::Amounts(6),
            _ => Self::Amounts(12),
        }
    }

    /// Returns the columns. The taints are never dropped, or a cordoned node would look like any other.
    fn columns(self) -> [GridColumn; 6] {
        let resource = if self == Self::Percent { GridColumn::right } else { GridColumn::gauge };
        [
            GridColumn::name("NODE"),
            GridColumn::left("ZONE").optional(2),
            resource("CPU"),
            resource("MEMORY"),
            GridColumn::right("PODS").optional(1),
            GridColumn::message("TAINTS", 16),
        ]
    }

    fn cell(self, used: &ResourceUse, amounts_width: usize, cx: &Cx<'_>) -> Cell {
        let level = bar::level(used.requested, used.allocatable);
        let role = if matches!(level, Role::BarHigh | Role::BarFull) { level } else { Role::Number };
        let percent = used.percent().map_or_else(|| String::from("-"), |percent| format!("{percent}%"));
        let bar_of = |width| bar::spans(width, used.requested, used.allocatable, level, cx);
        let (mut parts, label) = match self {
            Self::Percent => (Vec::new(), format!("{percent:>4}")),
            Self::Bar(width) => (bar_of(width), format!(" {percent:>4}")),
            Self::Amounts(width) => (bar_of(width), format!(" {:>amounts_width$}", in_column_unit(used))),
        };
        parts.push(Span::styled(label, cx.theme.style(role)));
        spans(parts).ranked(used.percent().unwrap_or_default())
    }
}

#[derive(Debug)]
struct NodeRow {
    info: Arc<NodeInfo>,
    gauge: Gauge,
}

impl NodeRow {
    fn zone(&self) -> &str {
        self.info.node().and_then(|node| node.metadata.labels.get(ZONE)).map_or("", |zone| zone)
    }

    fn is_cordoned(&self) -> bool {
        self.info.node().is_some_and(|node| node.spec.unschedulable)
    }

    fn taints(&self) -> impl Iterator<Item = &Taint> {
        let all = self.info.node().into_iter().flat_map(|node| &node.spec.taints);
        all.filter(|taint| !(self.is_cordoned() && &*taint.key == CORDON_TAINT))
    }

    /// Returns the cell with the cordon, taints and extended resources.
    fn restrictions(&self, cx: &Cx<'_>) -> Cell {
        let mut parts = Vec::new();
        if self.is_cordoned() {
            parts.push((String::from("cordoned"), Role::StatusUnresolvable));
        }

        for taint in self.taints() {
            let (sign, role) = match taint.effect.as_str() {
                "PreferNoSchedule" => ("~", Role::Muted),
                "NoExecute" => ("!", Role::StatusUnresolvable),
                _ => ("", Role::StatusUnschedulable),
            };
            // Without space for the domain prefix, the last part of the key identifies the taint.
            let key = taint.key.rsplit('/').next().unwrap_or(&taint.key);
            let label = match (self.gauge, taint.value.is_empty()) {
                (Gauge::Amounts(12..), _) => taint.to_string(),
                (_, true) => format!("{sign}{key}"),
                (_, false) => format!("{sign}{key}={}", taint.value),
            };
            parts.push((label, role));
        }

        for used in traces::resource_uses(&self.info).iter().skip(3) {
            let name = used.resource.rsplit('/').next().unwrap_or(&used.resource);
            let short = |value| amount::short(&used.resource, value);
            parts.push((
                format!("{name} {}/{}", short(used.requested), short(used.allocatable)),
                count_role(used),
            ));
        }

        let dot = Span::styled(format!(" {} ", cx.glyphs.dot), cx.theme.style(Role::Muted));
        let parts = parts
            .into_iter()
            .flat_map(|(label, role)| [dot.clone(), text::span(label, cx.theme.style(role))]);
        spans(parts.skip(1).collect::<Vec<_>>())
    }
}

impl Item for NodeRow {
    type Key = Str;

    fn key(&self) -> Str {
        self.info.name().clone()
    }

    fn row(&self, cx: &Cx<'_>) -> Row {
        let style = |role| cx.theme.style(role);
        let [cpu, memory, pods] = traces::main_uses(&self.info);
        Row::new(vec![
            cell(self.info.name(), style(if self.is_cordoned() { Role::Muted } else { Role::Name })),
            cell(self.zone(), style(Role::Muted)),
            self.gauge.cell(&cpu, CPU_AMOUNTS, cx),
            self.gauge.cell(&memory, MEMORY_AMOUNTS, cx),
            cell(in_column_unit(&pods), style(count_role(&pods))).ranked(pods.requested),
            self.restrictions(cx),
        ])
        .highlighted(cx.is_node_highlighted(self.info.name()))
    }

    fn labels<'a>(&'a self, _cx: &Cx<'a>) -> Option<&'a Labels> {
        Some(&self.info.node()?.metadata.labels)
    }

    fn has_match(&self, find: &Find, _cx: &Cx<'_>) -> bool {
        let taints = self.taints().flat_map(|taint| [&*taint.key, &*taint.value]);
        let texts = [&**self.info.name(), self.zone()].into_iter().chain(taints);
        texts.chain(self.is_cordoned().then_some("cordoned")).any(|text| find.is_in(text))
    }
}

/// Returns the message for a cluster without nodes.
pub(super) fn empty_message(cx: &Cx<'_>) -> String {
    let none = "There are no nodes: no pod can be scheduled. Add one with :create node NAME or :apply FILE.";
    input::why_unknown(cx.view, Kind::Node).unwrap_or_else(|| none.to_owned())
}

/// Returns the role of a count of pods or devices.
fn count_role(used: &ResourceUse) -> Role {
    match bar::level(used.requested, used.allocatable) {
        Role::BarFull => Role::StatusUnschedulable,
        _ => Role::Number,
    }
}

/// Formats the requested and allocatable amounts in the unit of their column: cores, Gi or a count.
fn in_column_unit(used: &ResourceUse) -> String {
    let (unit, suffix) = match &*used.resource {
        resources::CPU => (1_000, ""),
        resources::MEMORY => (1 << 30, "Gi"),
        _ => (1, ""),
    };

    // About three significant figures, rounded down, except that a request never looks like none.
    let number = |amount: i64| {
        let hundredths = (i128::from(amount) * 100 / unit).max(i128::from(amount > 0));
        let text = match hundredths {
            ..1_000 => format!("{}.{:02}", hundredths / 100, hundredths % 100),
            1_000..10_000 => format!("{}.{}", hundredths / 100, hundredths % 100 / 10),
            _ => return (hundredths / 100).to_string(),
        };
        text.trim_end_matches('0').trim_end_matches('.').to_owned()
    };

    format!("{}/{}{suffix}", number(used.requested), number(used.allocatable))
}

impl NodesPane {
    /// Creates a table that is sorted by name.
    pub fn new() -> Self {
        Self::default()
    }

    fn sync(&mut self, freshness: Freshness, cx: &Cx<'_>) -> Option<Arc<Rows<NodeRow>>> {
        // The names of a cluster's nodes are about equally long.
        let name_width = cx.view.scheduler.nodes.first().map_or(0, |node| node.name().len());
        let gauge = Gauge::for_width(usize::from(self.width).saturating_sub(name_width));
        let rows = self.rows.update(&(self.table.query.clone(), gauge), cx.job_request(freshness), |_| {
            let query = self.table.query.clone();
            cx.job(move |cx| {
                query.rows(
                    cx.view.scheduler.nodes.iter().map(|info| NodeRow { info: Arc::clone(info), gauge }),
                    cx,
                )
            })
        })?;
        self.table.sync(&rows);
        Some(rows)
    }
}

impl Pane for NodesPane {
    fn id(&self) -> PaneId {
        PaneId::Nodes
    }

    fn title(&self, cx: &Cx<'_>) -> Line<'static> {
        let Some(rows) = self.rows.get() else { return Line::from("nodes") };
        let count = if rows.n_all() == 0 { input::count(cx.view, Kind::Node, 0) } else { rows.count() };

        let mut title =
            Line::from(vec![Span::raw("nodes "), Span::styled(count, cx.theme.style(Role::Strong))]);
        if cx.focused
            && let Some(pod) = cx.pod
        {
            title.push_span(text::span(format!(" {} for {pod}", cx.glyphs.dot), cx.theme.style(Role::Muted)));
        }
        title
    }

    fn content(&self, _width: u16, cx: &Cx<'_>) -> Content {
        Content::lines(1 + cx.view.scheduler.nodes.len())
    }

    fn contexts(&self) -> &'static [Context] {
        &[Context::Nodes, Context::List]
    }

    fn handle(&mut self, action: Action, cx: &Cx<'_>) -> Outcome {
        match self.sync(Freshness::SameQuery, cx) {
            Some(_) if action == Action::Open => Outcome::open(self.selected(cx)),
            Some(rows) => Outcome::changed_if(self.table.handle(action, &rows)),
            None => Outcome::Ignored,
        }
    }

    fn render(&mut self, area: Rect, buf: &mut Buffer, cx: &Cx<'_>) {
        self.width = area.intersection(buf.area).width;
        let Some(rows) = self.sync(Freshness::Any, cx) else { return };
        let columns = rows.first().map_or(Gauge::Percent, |row| row.gauge).columns();
        self.table.render(area, buf, (&columns, &rows), &empty_message(cx), cx);
    }

    fn hit(&mut self, position: Position, _cx: &Cx<'_>) -> Outcome {
        Outcome::changed_if(self.rows.get().is_some_and(|rows| self.table.hit(position, rows)))
    }

    fn on_hide(&mut self) {
        self.rows = Prepared::default();
    }

    fn set_filter(&mut self, filter: Option<&str>) {
        self.table.query.find.set(filter);
    }

    fn sort_by_initial(&mut self, initial: char) -> bool {
        self.table.sort_by_initial(initial)
    }

    fn reveal(&mut self, subject: &Subject, cx: &Cx<'_>) -> bool {
        let Some(node) = subject.node() else { return false };
        [Freshness::SameQuery, Freshness::Newest]
            .into_iter()
            .any(|freshness| self.sync(freshness, cx).is_some_and(|rows| self.table.reveal(node, &rows)))
    }

    fn has_no_row(&self) -> bool {
        self.table.cursor.index().is_none()
    }

    fn selected(&self, _cx: &Cx<'_>) -> Option<Subject> {
        self.table.cursor.key().cloned().map(Subject::Node)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_have_one_unit_per_column() {
        let text = |resource: &str, requested, allocatable| {
            in_column_unit(&ResourceUse { requested, allocatable, resource: resource.to_owned().into() })
        };
        assert_eq!(text(resources::CPU, 750, 31_890), "0.75/31.8");
        assert_eq!(text(resources::CPU, 0, 10_000), "0/10");
        assert_eq!(text(resources::MEMORY, 1 << 20, 2 << 40), "0.01/2048Gi");
        assert_eq!(text(resources::PODS, 20, 110), "20/110");
    }
}
