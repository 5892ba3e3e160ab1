//! The columns and cells of the rows of the queues pane.

use std::cmp::Reverse;

use ratatui::layout::Rect;
use ratatui::text::Span;

use schedscope_analysis::traces::backoff_left;
use schedscope_api::Time;
use schedscope_api::objects::Pod;
use schedscope_api::time::{format_age, human_duration};
use schedscope_scheduler::view::{BindingRow, QueueRow, WaitingRow};

use super::reason::Causes;
use crate::panes::find::Find;
use crate::panes::{Cx, names, predicted};
use crate::theme::Role;
use crate::widgets::grid::{Cell, Grid, GridColumn, Row, cell, duration, spans};
use crate::widgets::text;

/// The index of the column of pod names.
const POD: usize = 1;
const PRIORITY: usize = 2;
const AGE: usize = 3;
const ATTEMPTS: usize = 4;
/// The index of the reason column, which is the last one.
pub(super) const REASON: usize = 5;
/// The width below which a reason does not wrap beside its pod.
const REASON_WIDTH: usize = 36;
const MAX_REASON_LINES: usize = 4;

/// Fits the columns to the rows. Without sections, the first one names the queue instead of the position in activeQ,
/// and a reason stays beside its pod.
pub(super) fn grid<'r>(has_sections: bool, rows: impl IntoIterator<Item = &'r Row>, area: Rect) -> Grid {
    let rows: Vec<&Row> = rows.into_iter().collect();
    let longest = rows.iter().map(|row| reason_width(row)).max().unwrap_or(0);
    let reason = GridColumn::message("REASON", longest.min(REASON_WIDTH));
    let columns = [
        if has_sections { GridColumn::right("#").optional(3) } else { GridColumn::left("QUEUE") },
        GridColumn::name("POD"),
        GridColumn::right("PRIO").optional(0),
        GridColumn::right("AGE").optional(1),
        GridColumn::right("ATTEMPTS").optional(4),
        if has_sections { reason.or_below() } else { reason },
    ];
    Grid::fit(&columns[..REASON + usize::from(longest > 0)], &rows, area)
}

fn reason_width(row: &Row) -> usize {
    row.cells.get(REASON).map_or(0, |cell| text::line_width(&cell.line))
}

/// Wraps the reasons into as many further lines as `n_spare` allows, but at least `n_least` each.
pub(super) fn wrap(sections: &mut [Vec<Row>], grid: &Grid, n_least: usize, n_spare: usize) {
    for limit in (n_least..=MAX_REASON_LINES).rev() {
        let mut n_needed = 0;
        for row in sections.iter_mut().flatten().filter(|row| reason_width(row) > 0) {
            row.n_extra_lines = limit;
            n_needed += grid.height(row) - 1;
        }
        if n_needed <= n_spare {
            return;
        }
    }
}

/// Returns the key by which a column other than the reason sorts, without building the row.
pub(super) fn sort_key<'r>(
    column: usize,
    position: usize,
    pod: &'r Pod,
    row: Option<&QueueRow>,
) -> (i64, Reverse<Option<Time>>, [&'r str; 2]) {
    let number = |number: i64| (number, Reverse(None), ["", ""]);
    match column {
        POD => (0, Reverse(None), [&pod.metadata.namespace, &pod.metadata.name]),
        PRIORITY => number(pod.priority().into()),
        AGE => (0, Reverse(pod.metadata.creation_timestamp), ["", ""]),
        ATTEMPTS => number(row.map_or(0, |row| row.attempts.into())),
        _ => number(i64::try_from(position).unwrap_or(i64::MAX)),
    }
}

/// Builds the rows. The first cell is left to the caller.
pub(super) struct RowBuilder<'a> {
    pub(super) find: &'a Find,
    pub(super) causes: &'a Causes,
    pub(super) cx: &'a Cx<'a>,
}

impl RowBuilder<'_> {
    fn row(&self, pod: &Pod, attempts: Option<u32>, reason: Vec<Span<'static>>) -> Row {
        let style = |role| self.cx.theme.style(role);
        let key = pod.key();
        let priority = pod.priority();
        let mut cells = vec![
            Cell::default(),
            spans(names::pod(&key, self.cx)),
            cell(names::priority(priority), style(if priority > 0 { Role::Number } else { Role::Muted })),
            duration(self.cx.view.age_of(pod), format_age, self.cx),
            attempts.map(|n| cell(n.to_string(), style(Role::Muted))).unwrap_or_default(),
            spans(reason),
        ];
        [POD, REASON].into_iter().for_each(|at| self.find.highlight(&mut cells[at].line, self.cx));
        Row::new(cells).highlighted(self.cx.is_pod_highlighted(&key))
    }

    fn span(&self, text: impl AsRef<str>, role: Role) -> Span<'static> {
        text::span(text, self.cx.theme.style(role))
    }

    /// Returns the row of a pod in activeQ, backoffQ or unschedulablePods.
    pub(super) fn queued(&self, row: &QueueRow) -> Row {
        let mut parts: Vec<Vec<Span<'static>>> = Vec::new();
        if row.pod.has_deferred_resize() {
            parts.push(vec![self.span(format!("Resize on {}", row.pod.spec.node_name), Role::Tie)]);
        }
        if let Some(left) = backoff_left(row, self.cx.view.scheduler.now) {
            // These pods follow the others, and are never popped early.
            let backoff = if row.is_error_backoff { "Error backoff" } else { "Backoff" };
            // The queue compares whole seconds, so more time can be left than the backoff lasts.
            let shorter = row.backoff_duration.filter(|duration| *duration < left);
            let rounded = shorter
                .map(|duration| format!(" ({}, then the next whole second)", human_duration(duration)));
            let text = format!("{backoff} ends in {}{}", human_duration(left), rounded.unwrap_or_default());
            parts.push(vec![self.span(text, Role::QueueBackoff)]);
        }

        if let Some(message) = row.hold() {
            parts.push(vec![self.span(format!("{} Held: {message}", self.cx.glyphs.gate), Role::QueueGated)]);
        } else if let Some(node) = &row.nominated_node {
            let verb = if predicted::observes(self.cx) { "Would be nominated" } else { "Nominated" };
            parts.push(vec![self.span(format!("{verb} to {node}"), Role::Tie)]);
        } else if let Some(plugin) = &row.gated_by {
            let gates: Vec<&str> = row.pod.spec.scheduling_gates.iter().map(|gate| &*gate.name).collect();
            let gates = if gates.is_empty() { String::new() } else { format!(": {}", gates.join(", ")) };
            let text = format!("{} Gated by {plugin}{gates}", self.cx.glyphs.gate);
            parts.push(vec![self.span(text, Role::QueueGated)]);
        } else if let Some(reason) = self.causes.reason(row, self.cx) {
            let role = if row.is_error_backoff { Role::StatusError } else { Role::StatusUnschedulable };
            parts.push(vec![self.span(reason, role)]);
        }

        let separator = self.span(format!(" {} ", self.cx.glyphs.dot), Role::Muted);
        self.row(&row.pod, Some(row.attempts), parts.join(&separator))
    }

    pub(super) fn waiting(&self, row: &WaitingRow) -> Row {
        let plugins: Vec<&str> = row.plugins.iter().map(|(plugin, _)| plugin.as_ref()).collect();
        let deadline = row.plugins.iter().map(|(_, deadline)| *deadline).min();

        let text = format!("Permit on {}: {}", row.node, self.wait(&plugins, deadline));
        self.row(&row.pod, None, vec![self.span(text, Role::StatusWait)])
    }

    pub(super) fn binding(&self, row: &BindingRow) -> Row {
        let plugins: Vec<&str> = row.waits.iter().map(|wait| wait.plugin).collect();
        let deadline = row.waits.iter().filter_map(|wait| wait.until).min();

        let status = if row.pod.has_deferred_resize() {
            self.span(format!("Resize fits on {}", row.node), Role::StatusSuccess)
        } else if predicted::observes(self.cx) {
            self.span(format!("Would bind to {}", row.node), Role::StatusSuccess)
        } else if plugins.is_empty() {
            self.span(format!("{} on {}", row.phase, row.node), Role::StatusSuccess)
        } else {
            self.span(
                format!("{} on {}: {}", row.phase, row.node, self.wait(&plugins, deadline)),
                Role::StatusWait,
            )
        };
        self.row(&row.pod, None, vec![status])
    }

    fn wait(&self, plugins: &[&str], deadline: Option<Time>) -> String {
        let left = deadline.map(|deadline| deadline.saturating_since(self.cx.view.scheduler.now));
        let timeout = left.map(|left| format!(", timeout in {}", human_duration(left)));
        format!("waiting for {}{}", plugins.join(", "), timeout.unwrap_or_default())
    }
}
