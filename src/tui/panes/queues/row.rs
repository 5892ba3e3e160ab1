//! The columns and cells of the rows of the queues pane.

use ratatui::text::{Line, Span};

use schedscope_api::objects::Pod;
use schedscope_api::time::{format_age, human_duration};
use schedscope_scheduler::view::{BindingRow, QueueRow, WaitingRow};

use super::reason::Causes;
use crate::panes::find::Find;
use crate::panes::{Cx, names, predicted};
use crate::theme::Role;
use crate::widgets::table::{Cell, Column, Row, cell};
use crate::widgets::text;

/// The index of the column of pod names.
pub(super) const POD: usize = 1;
/// The index of the reason column, which is the last one.
pub(super) const REASON: usize = 5;

/// Returns the columns. Without sections, the first one names the queue instead of the position in activeQ.
pub(super) const fn columns(has_sections: bool) -> [Column; REASON + 1] {
    [
        if has_sections { Column::right("#").optional(3) } else { Column::left("QUEUE") },
        Column::name("POD"),
        Column::right("PRIO").optional(2),
        Column::right("AGE").optional(1),
        Column::right("ATTEMPTS").optional(4),
        Column::text("REASON"),
    ]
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
        let (key, priority) = (pod.key(), pod.priority());
        let age = self.cx.view.age_of(pod).map_or_else(|| "-".to_owned(), format_age);
        Row::new(vec![
            Cell::default(),
            names::pod(&key, self.find, self.cx),
            cell(names::priority(priority), style(if priority > 0 { Role::Number } else { Role::Muted })),
            cell(age, style(Role::Number)),
            attempts.map(|n| cell(n.to_string(), style(Role::Muted))).unwrap_or_default(),
            Line::from(reason),
        ])
        .highlighted(self.cx.is_pod_highlighted(&key))
    }

    fn span(&self, text: impl AsRef<str>, role: Role) -> Span<'static> {
        text::span(text, self.cx.theme.style(role))
    }

    /// Returns the row of a pod in activeQ, backoffQ or unschedulablePods.
    pub(super) fn queued(&self, row: &QueueRow) -> Row {
        let mut parts: Vec<Vec<Span<'static>>> = Vec::new();
        if let Some(end) = row.backoff_expiration {
            let left = human_duration(end.saturating_since(self.cx.view.scheduler.now));
            parts.push(vec![self.span(format!("Backoff ends in {left}"), Role::QueueBackoff)]);
        }
        if let Some(node) = &row.nominated_node {
            parts.push(vec![self.span(format!("Nominated to {node}"), Role::Tie)]);
        } else if let Some(plugin) = &row.gated_by {
            let gates: Vec<&str> = row.pod.spec.scheduling_gates.iter().map(|gate| &*gate.name).collect();
            let gates = if gates.is_empty() { String::new() } else { format!(": {}", gates.join(", ")) };
            let text = format!("{} Gated by {plugin}{gates}", self.cx.glyphs.gate);
            parts.push(self.find.spans(&text, self.cx.theme.style(Role::QueueGated), self.cx));
        } else if let Some(reason) = self.causes.reason(row, self.cx) {
            let (prefix, role) = if row.is_error_backoff {
                ("Error: ", Role::StatusError)
            } else {
                ("", Role::StatusUnschedulable)
            };
            parts.push(self.find.spans(&format!("{prefix}{reason}"), self.cx.theme.style(role), self.cx));
        }
        let separator = self.span(format!(" {} ", self.cx.glyphs.dot), Role::Muted);
        self.row(&row.pod, Some(row.attempts), parts.join(&separator))
    }

    pub(super) fn waiting(&self, row: &WaitingRow) -> Row {
        let plugins: Vec<&str> = row.plugins.iter().map(|(plugin, _)| plugin.as_ref()).collect();
        let mut text = format!("Permit on {}: waiting for {}", row.node, plugins.join(", "));
        if let Some(deadline) = row.plugins.iter().map(|(_, deadline)| *deadline).min() {
            let left = human_duration(deadline.saturating_since(self.cx.view.scheduler.now));
            text.push_str(&format!(", timeout in {left}"));
        }
        self.row(&row.pod, None, vec![self.span(text, Role::StatusWait)])
    }

    pub(super) fn binding(&self, row: &BindingRow) -> Row {
        let text = if predicted::observes(self.cx) {
            format!("Would bind to {}", row.node)
        } else {
            format!("{} on {}", row.phase, row.node)
        };
        self.row(&row.pod, None, vec![self.span(text, Role::StatusSuccess)])
    }
}
