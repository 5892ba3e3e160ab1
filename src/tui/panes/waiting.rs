//! The waiting pane: pods held by Permit plugins, pods in their binding cycle, and their assumed volumes and
//! claims.

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::text::{Line, Span};

use schedscope_api::objects::{Labels, Pod};
use schedscope_api::time::human_duration;
use schedscope_api::{Duration, NamespacedName, Time};
use schedscope_scheduler::view::{Assumption, BindingRow, View, WaitingRow};

use super::{Cx, Outcome, Pane, PaneId, Subject, names, predicted};
use crate::action::{Action, Context};
use crate::theme::Role;
use crate::widgets::grid::{GridColumn, Row, cell, duration, spans};
use crate::widgets::table::{Item, Rows, Table};
use crate::widgets::{bar, frame, text};

const BAR: u16 = 10;
const COLUMNS: [GridColumn; 6] = [
    GridColumn::name("POD"),
    GridColumn::name("NODE"),
    GridColumn::text("STATUS"),
    GridColumn::right("ELAPSED").optional(2),
    GridColumn::right("TIMEOUT").optional(1),
    GridColumn::left("").optional(3),
];

/// The waiting pane.
#[derive(Debug, Default)]
pub struct WaitingPane {
    table: Table<NamespacedName>,
}

/// A row: a waiting pod or a binding pod.
#[derive(Clone, Copy)]
enum PodRow<'v> {
    Waiting(&'v WaitingRow),
    Binding(&'v BindingRow),
}

impl PodRow<'_> {
    fn pod(&self) -> &Pod {
        match self {
            Self::Waiting(row) => &row.pod,
            Self::Binding(row) => &row.pod,
        }
    }
}

impl Item for PodRow<'_> {
    type Key = NamespacedName;

    fn key(&self) -> NamespacedName {
        self.pod().key()
    }

    fn row(&self, cx: &Cx<'_>) -> Row {
        row(*self, cx)
    }

    fn labels<'a>(&'a self, _cx: &Cx<'a>) -> Option<&'a Labels> {
        Some(&self.pod().metadata.labels)
    }
}

impl WaitingPane {
    /// Creates the pane with no selection.
    pub fn new() -> Self {
        Self::default()
    }

    fn rows<'v>(&mut self, cx: &Cx<'v>) -> Rows<PodRow<'v>> {
        let view = &cx.view.scheduler;
        let waiting = view.waiting.iter().map(PodRow::Waiting);
        self.table.arrange(waiting.chain(view.binding.iter().map(PodRow::Binding)), cx)
    }

    /// Draws the assumed objects at the bottom and returns the remaining area.
    fn render_assumptions(&self, area: Rect, buf: &mut Buffer, n_entries: usize, cx: &Cx<'_>) -> Rect {
        let assumptions: Vec<&Assumption> = cx
            .view
            .scheduler
            .assumptions
            .iter()
            .filter(|assumption| {
                let kind = assumption.kind.as_str();
                let key = assumption.object.to_string();
                self.table.query.find.matches([kind, key.as_str(), assumption.change.as_str()])
            })
            .collect();
        let n_assumptions = text::length(assumptions.len());

        // Pods have priority: they keep up to two thirds of the height.
        let needed = text::length(n_entries).saturating_add(2);
        let available = area.height.saturating_sub(needed.min(area.height * 2 / 3));
        if n_assumptions == 0 || available < 2 || area.width < 12 {
            return area;
        }

        let height = n_assumptions.saturating_add(1).min(available);
        let y = area.bottom() - height;
        let title = Line::from(vec![
            Span::styled("assumed", cx.theme.style(Role::StatusWait)),
            Span::styled(format!(" {n_assumptions}"), cx.theme.style(Role::Strong)),
            Span::styled(
                format!(" {} not reported by a watch yet", cx.glyphs.dot),
                cx.theme.style(Role::Muted),
            ),
        ]);
        frame::divider(area, y, buf, &title, cx);

        let n_lines = usize::from(height - 1);
        for (index, line_y) in (y + 1..area.bottom()).enumerate() {
            let is_last = index + 1 == n_lines && assumptions.len() > n_lines;
            let spans = match assumptions.get(index) {
                Some(_) if is_last => {
                    let rest = assumptions.len() - index;
                    vec![Span::styled(format!("and {rest} more"), cx.theme.style(Role::Muted))]
                }
                Some(assumption) => {
                    let mut spans =
                        vec![Span::styled(format!("{} ", assumption.kind), cx.theme.style(Role::Label))];
                    let name = assumption.object.to_string();
                    spans.extend(self.table.query.find.spans(&name, cx.theme.style(Role::Name), cx));
                    let change = format!("  {}", assumption.change);
                    spans.extend(self.table.query.find.spans(&change, cx.theme.style(Role::Text), cx));
                    spans
                }
                None => Vec::new(),
            };
            let width = area.width.saturating_sub(2);
            text::put_line(buf, area.x + 1, line_y, width, &Line::from(spans), cx.glyphs);
        }

        Rect { height: area.height - height, ..area }
    }
}

/// Returns the Permit plugin with the earliest deadline, and that deadline.
fn first_deadline(row: &WaitingRow) -> Option<(&str, Time)> {
    row.plugins
        .iter()
        .min_by_key(|(_, deadline)| *deadline)
        .map(|(plugin, deadline)| (plugin.as_ref(), *deadline))
}

/// Returns the PreBind plugin with the earliest deadline, and that deadline.
fn first_pre_bind_deadline(row: &BindingRow) -> Option<(&str, Time)> {
    let waits = row.waits.iter().filter_map(|wait| Some((wait.plugin, wait.until?)));
    waits.min_by_key(|(_, until)| *until)
}

/// Returns the header line: the plugin that times out first, or the number of binding pods.
fn blocking_summary(view: &View, cx: &Cx<'_>) -> String {
    let first = view.waiting.iter().filter_map(first_deadline);
    let first =
        first.chain(view.binding.iter().filter_map(first_pre_bind_deadline)).min_by_key(|(_, at)| *at);
    let Some((plugin, deadline)) = first else {
        return match view.binding.len() {
            0 => String::new(),
            n if predicted::observes(cx) => {
                format!("none waiting; {n} would be bound, and the cluster has not decided")
            }
            1 => String::from("none waiting; 1 is being bound"),
            n => format!("none waiting; {n} are being bound"),
        };
    };
    let left = human_duration(deadline.saturating_since(view.now));
    format!("{plugin} times out first, in {left}")
}

impl Pane for WaitingPane {
    fn id(&self) -> PaneId {
        PaneId::Waiting
    }

    fn title(&self, cx: &Cx<'_>) -> Line<'static> {
        let view = &cx.view.scheduler;
        let number = cx.theme.style(Role::Strong);
        let binding = if predicted::observes(cx) { "predicted" } else { "binding" };
        Line::from(vec![
            Span::raw("waiting"),
            Span::styled(format!(" {}", view.waiting.len()), number),
            Span::raw(format!(" {} {binding}", cx.glyphs.dot)),
            Span::styled(format!(" {}", view.binding.len()), number),
        ])
    }

    fn contexts(&self) -> &'static [Context] {
        &[Context::Waiting, Context::List]
    }

    fn handle(&mut self, action: Action, cx: &Cx<'_>) -> Outcome {
        let rows = self.rows(cx);
        if action == Action::Open {
            return Outcome::open(self.selected(cx));
        }
        Outcome::changed_if(self.table.handle(action, &rows))
    }

    fn render(&mut self, area: Rect, buf: &mut Buffer, cx: &Cx<'_>) {
        let rows = self.rows(cx);
        let mut area = self.render_assumptions(area.intersection(buf.area), buf, rows.len(), cx);
        if area.height > 3 && !rows.is_empty() {
            let summary = blocking_summary(&cx.view.scheduler, cx);
            cx.put(buf, area.x + 1, area.y, area.width.saturating_sub(2), &summary, Role::Muted);
            area = frame::below(area, 1);
        }
        self.table.render(area, buf, (&COLUMNS, &rows), "No pod is waiting at Permit or being bound.", cx);
    }

    fn hit(&mut self, position: Position, cx: &Cx<'_>) -> Outcome {
        let rows = self.rows(cx);
        Outcome::changed_if(self.table.hit(position, &rows))
    }

    fn set_filter(&mut self, filter: Option<&str>) {
        self.table.query.find.set(filter);
    }

    fn sort_by_initial(&mut self, initial: char) -> bool {
        self.table.sort_by_initial(initial)
    }

    fn reveal(&mut self, subject: &Subject, cx: &Cx<'_>) -> bool {
        let rows = self.rows(cx);
        subject.pod().is_some_and(|pod| self.table.reveal(pod, &rows))
    }

    fn selected(&self, _cx: &Cx<'_>) -> Option<Subject> {
        self.table.cursor.key().cloned().map(Subject::Pod)
    }
}

/// Returns a bar for the remaining wait time.
fn gauge(left: Duration, all: Duration, cx: &Cx<'_>) -> Vec<Span<'static>> {
    let millis = |duration: Duration| i64::try_from(duration.as_millis()).unwrap_or(i64::MAX);
    bar::spans(BAR, millis(left), millis(all), Role::BarUsed, cx)
}

/// Returns the status of a binding pod that no plugin is holding.
fn bind_status(phase: String, cx: &Cx<'_>) -> String {
    if predicted::observes(cx) && phase == "Bind" { String::from("would bind") } else { phase }
}

fn row(entry: PodRow<'_>, cx: &Cx<'_>) -> Row {
    let now = cx.view.scheduler.now;
    let key = entry.key();
    let (node, since, phase, plugins, deadline): (_, _, _, Vec<&str>, _) = match entry {
        PodRow::Waiting(row) => {
            let plugins = row.plugins.iter().map(|(plugin, _)| plugin.as_ref()).collect();
            (&row.node, row.since, "Permit".to_owned(), plugins, first_deadline(row))
        }
        PodRow::Binding(row) => {
            let plugins = row.waits.iter().map(|wait| wait.plugin).collect();
            (&row.node, row.since, row.phase.to_string(), plugins, first_pre_bind_deadline(row))
        }
    };

    let status = match plugins.as_slice() {
        [] => bind_status(phase, cx),
        plugins => format!("{phase} {}", plugins.join(", ")),
    };

    let style = |role| cx.theme.style(role);
    let mut cells = vec![
        spans(names::pod(&key, cx)),
        cell(node, style(Role::Tie)),
        cell(status, style(if deadline.is_some() { Role::StatusWait } else { Role::StatusSuccess })),
        duration(Some(now.saturating_since(since)), human_duration, cx),
    ];
    if let Some((_, deadline)) = deadline {
        let left = deadline.saturating_since(now);
        cells.push(duration(Some(left), |left| format!("in {}", human_duration(left)), cx));
        cells.push(spans(gauge(left, deadline.saturating_since(since), cx)));
    }
    Row::new(cells).highlighted(cx.is_pod_highlighted(&key))
}
