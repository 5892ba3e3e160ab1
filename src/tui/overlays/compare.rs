//! Compares two branches: lists the pods that were placed differently and explains the selected one.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Line;

use schedscope_api::NamespacedName;
use schedscope_api::summary::counted;
use schedscope_debugger::branches::BranchComparison;
use schedscope_recording::comparison::{
    DifferenceCause, NodeResult, PodDifference, ScoreShift, WorkloadDifference,
};

use super::{Contents, Overlay, OverlayCx, OverlayOutcome, dialog, put_hints, put_table, put_wrapped};
use crate::action::{Action, Context};
use crate::panes::Cx;
use crate::theme::Role;
use crate::widgets::grid::{GridColumn, Row, cell};
use crate::widgets::table::{Item, Table};
use crate::widgets::text;

const CONTEXTS: &[Context] = &[Context::Overlay, Context::List];
const COLUMNS: [GridColumn; 5] = [
    GridColumn::name("POD"),
    GridColumn::name("FIRST"),
    GridColumn::name("SECOND"),
    GridColumn::right("ATTEMPT").optional(1),
    GridColumn::text("CAUSE").optional(1),
];
/// Rows reserved for the explanation of the selected pod.
const REASONS: u16 = 6;
/// Maximum number of Score plugins in an explanation.
const MAX_SHIFTS: usize = 3;
/// Maximum number of workloads above the table.
const MAX_WORKLOADS: usize = 3;

/// The branch comparison overlay.
#[derive(Default)]
pub struct CompareOverlay {
    table: Table<NamespacedName>,
}

impl Item for &PodDifference {
    type Key = NamespacedName;

    fn key(&self) -> NamespacedName {
        self.pod.clone()
    }

    fn row(&self, cx: &Cx<'_>) -> Row {
        let styled = |text: &str, role| cell(text, cx.theme.style(role));
        let [a, b] = self.ends.each_ref().map(|end| match end.as_ref().map(|end| &end.node) {
            Some(Some(node)) => styled(node, Role::Text),
            Some(None) => styled("pending", Role::StatusUnschedulable),
            None => styled("absent", Role::Muted),
        });

        let causes = self.causes();
        let is_indirect = matches!(causes[..], [DifferenceCause::TieBreak | DifferenceCause::EarlierCycles]);
        let causes: Vec<String> = causes.iter().map(ToString::to_string).collect();
        let cause = match self.ends {
            [Some(_), Some(_)] => {
                styled(&causes.join(", "), if is_indirect { Role::Muted } else { Role::Text })
            }
            [Some(_), None] => styled("deleted or replaced", Role::Muted),
            [None, _] => styled("new pod", Role::Muted),
        };

        let attempt = styled(&self.attempt.to_string(), Role::Number);
        Row::new(vec![styled(&self.pod.to_string(), Role::Name), a, b, attempt, cause])
    }
}

/// Returns one sentence for each plugin result that differs, the most significant first.
fn explanation(difference: &PodDifference, names: &[String; 2]) -> Vec<String> {
    let mut lines = Vec::new();
    for (side, (decision, name)) in difference.decisions.iter().zip(names).enumerate() {
        let Some(decision) = decision else { continue };
        let Some(other) = difference.node(1 - side) else { continue };
        lines.push(match &decision.other_node {
            Some(NodeResult::Rejected { plugin, reason }) => {
                format!("{name}: {plugin} rejects {other}: {reason}")
            }
            Some(NodeResult::NodeAbsent) => format!("{name}: {other} does not exist"),
            Some(NodeResult::Excluded) => format!("{name}: PreFilter excludes {other}"),
            Some(NodeResult::NotEvaluated) => {
                format!("{name}: {other} was not evaluated, enough feasible nodes were found")
            }
            Some(NodeResult::Feasible(_)) | None => continue,
        });
    }

    if let Some(scores) = difference.scores()
        && let Some(first) = difference.node(0)
        && let Some(second) = difference.node(1)
    {
        let [a, b] = names;
        for ScoreShift { plugin, margins: [in_a, in_b] } in
            difference.score_shifts().into_iter().take(MAX_SHIFTS)
        {
            lines.push(format!("{plugin}: {first} against {second} is {in_a:+} in {a}, {in_b:+} in {b}"));
        }

        let totals = scores.map(|[first, second]| Some(format!("{} and {}", first.total?, second.total?)));
        if let [Some(in_a), Some(in_b)] = totals {
            lines.push(format!("totals of {first} and {second}: {in_a} in {a}, {in_b} in {b}"));
        }
    }

    for ((decision, end), name) in difference.decisions.iter().zip(&difference.ends).zip(names) {
        if decision.is_none() {
            lines.push(match end.as_ref().map(|end| &end.node) {
                Some(Some(node)) => format!("{name}: the pod is on {node} without a further attempt"),
                Some(None) => format!("{name}: the pod is not retried"),
                None => format!("{name}: the pod does not exist"),
            });
        }
    }

    lines
}

fn names(comparison: &BranchComparison) -> [String; 2] {
    comparison.branches.map(|branch| format!("branch {branch}"))
}

fn title([first, second]: &[String; 2]) -> String {
    format!("{first} (first) and {second} (second)")
}

impl Overlay for CompareOverlay {
    fn contexts(&self) -> &'static [Context] {
        CONTEXTS
    }

    fn handle(&mut self, action: Action, cx: &OverlayCx<'_>) -> OverlayOutcome {
        if matches!(action, Action::Close | Action::Accept) {
            return OverlayOutcome::Close;
        }
        let Some((_, comparison)) = &cx.view.comparison else { return OverlayOutcome::Close };
        let rows = cx.with_pane_cx(|cx| self.table.arrange(&comparison.difference.pods, cx));
        if self.table.handle(action, &rows) {
            return OverlayOutcome::Changed;
        }
        OverlayOutcome::Ignored
    }

    fn contents(&mut self, cx: &OverlayCx<'_>) -> Contents {
        let Some((_, comparison)) = &cx.view.comparison else { return Contents::from_lines("compare", "") };
        let names = names(comparison);

        Contents::new(title(&names), |out| {
            out.paragraph(summary(comparison));
            out.items(1, workload_lines(comparison, usize::MAX));
            for difference in &comparison.difference.pods {
                let row = cx.with_pane_cx(|cx| difference.row(cx));
                let cells: Vec<String> = row.cells.iter().map(|cell| cell.line.to_string()).collect();
                if let [pod, first, second, attempt, cause] = &cells[..] {
                    out.paragraph(format!(
                        "{pod}: first {first}, second {second}, attempt {attempt}: {cause}"
                    ));
                }
                out.items(1, explanation(difference, &names));
            }
        })
    }

    fn render(&mut self, screen: Rect, buf: &mut Buffer, cx: &OverlayCx<'_>) {
        let Some((_, comparison)) = &cx.view.comparison else { return };
        let rows = cx.with_pane_cx(|cx| self.table.arrange(&comparison.difference.pods, cx));
        let names = names(comparison);

        let width = screen.width.saturating_sub(6);
        let n_rows = text::length(comparison.difference.pods.len()).max(1);
        let title = Line::from(title(&names));
        let workloads = workload_lines(comparison, MAX_WORKLOADS);
        let n_workloads = text::length(workloads.len());
        let height = n_workloads.saturating_add(if comparison.difference.pods.is_empty() {
            4
        } else {
            n_rows.saturating_add(REASONS + 6)
        });
        let size = (width + 2, height);
        let inner = dialog(screen, size, 30, &title, buf, cx);
        if inner.height < 3 {
            return;
        }

        let summary = [vec![summary(comparison)], workloads].concat().join("\n");
        let max_lines = 3 + n_workloads;
        let n_summary = put_wrapped(
            Rect { height: inner.height.min(max_lines), ..inner },
            buf,
            &summary,
            0,
            Role::Text,
            cx,
        );
        let top = u16::try_from(n_summary).unwrap_or(1).min(max_lines) + 1;

        let hints = Rect { y: inner.bottom() - 1, height: 1, ..inner };
        put_hints(hints, buf, &[(Action::Close, "close")], CONTEXTS, cx);

        let Some(available) = inner.height.checked_sub(top + 2) else { return };
        let n_reasons = REASONS.min(available / 2);
        let table = Rect { y: inner.y + top, height: available - n_reasons, ..inner };
        put_table(table, buf, &mut self.table, (&COLUMNS, &rows), "", cx);

        if let Some(difference) = self.table.selected(&rows) {
            let area = Rect { y: table.bottom() + 1, height: n_reasons, ..inner };
            let lines = explanation(difference, &names);
            let attempt = format!("{}, attempt {}", difference.pod, difference.attempt);
            let body = if lines.is_empty() {
                format!(
                    "{attempt}: the plugin results are identical; a random tie-break or another pod decided"
                )
            } else {
                format!("{attempt}\n{}", lines.join("\n"))
            };
            put_wrapped(area, buf, &body, 0, Role::Text, cx);
        }
    }
}

/// Returns a line for each of the first `limit` workloads that are spread differently.
fn workload_lines(comparison: &BranchComparison, limit: usize) -> Vec<String> {
    let workloads = &comparison.difference.workloads;

    let mut lines = Vec::new();
    for WorkloadDifference { workload, distributions } in workloads.iter().take(limit) {
        if let [first, second] = &distributions[..] {
            lines.push(format!(
                "{workload} in {}, by node: first {first}, second {second}",
                workload.key.namespace
            ));
        }
    }

    if workloads.len() > limit {
        lines.push(format!("and {}", counted(workloads.len() - limit, "more workload")));
    }
    lines
}

fn summary(comparison: &BranchComparison) -> String {
    let BranchComparison { n_tie_breaks, bound: [bound_a, bound_b], .. } = comparison;
    let n = comparison.n_moved();
    let total = counted(comparison.n_common(), "pod");
    let apart = [
        (*n_tie_breaks, "on an equally good node, by a random tie-break"),
        (comparison.n_unpaired(), "in only one branch"),
    ];
    let apart = apart.into_iter().filter(|(n, _)| *n > 0);
    let apart: Vec<String> = apart.map(|(n, why)| format!("{} {why}", counted(n, "pod"))).collect();
    let apart = if apart.is_empty() { String::new() } else { format!(" Not counted: {}.", apart.join("; ")) };
    format!("{n} of {total} placed differently; newly bound: first {bound_a}, second {bound_b}.{apart}")
}
