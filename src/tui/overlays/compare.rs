//! Compares two branches: lists the pods that were placed differently and explains the selected one.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Line;

use schedscope_api::NamespacedName;
use schedscope_api::summary::counted;
use schedscope_debugger::branches::BranchComparison;
use schedscope_recording::comparison::{DifferenceCause, NodeResult, PodDifference, ScoreShift};

use super::{Overlay, OverlayCx, OverlayOutcome, dialog, put_hints, put_wrapped, visible_rows};
use crate::action::{Action, Context};
use crate::theme::Role;
use crate::widgets::cursor::Cursor;
use crate::widgets::text;

const CONTEXTS: &[Context] = &[Context::Overlay, Context::List];
/// The leading columns that contain names: the pod and its two nodes.
const N_NAME_COLUMNS: usize = 3;
const GAP: usize = 2;
/// The width below which the cause is dropped instead of truncated.
const CAUSE_MIN: usize = 12;
/// Rows reserved for the explanation of the selected pod.
const REASONS: u16 = 6;
/// Maximum number of Score plugins in an explanation.
const MAX_SHIFTS: usize = 3;

/// The branch comparison overlay.
#[derive(Default)]
pub struct CompareOverlay {
    cursor: Cursor<NamespacedName>,
}

impl CompareOverlay {
    fn sync(&mut self, comparison: &BranchComparison) {
        let pods = &comparison.difference.pods;
        self.cursor.sync(pods.len(), |index| key_at(pods, index));
    }

    fn put_table(&mut self, area: Rect, buf: &mut Buffer, comparison: &BranchComparison, cx: &OverlayCx<'_>) {
        if area.height == 0 || comparison.difference.pods.is_empty() {
            return;
        }
        let [a, b] = names(comparison);
        let headings = ["pod", a.as_str(), b.as_str(), "att.", "cause"];
        let mut rows = vec![(area.y, headings.map(|heading| (heading.to_owned(), Role::Heading)))];
        let body = Rect { y: area.y + 1, height: area.height - 1, ..area };
        let visible = visible_rows(body, buf, &mut self.cursor, &comparison.difference.pods, cx);
        rows.extend(visible.into_iter().map(|(line, difference)| (line.y, cells(difference))));
        let mut needed = [0; 5];
        for (_, row) in &rows {
            for (width, (cell, _)) in needed.iter_mut().zip(row) {
                *width = text::width(cell).max(*width);
            }
        }
        let widths = fit_columns(needed, usize::from(area.width));
        for (y, row) in rows {
            let mut x = area.x;
            for (column, ((mut cell, role), width)) in row.into_iter().zip(widths).enumerate() {
                if column < N_NAME_COLUMNS {
                    let name = Line::from(text::clean(&cell).into_owned());
                    cell = text::truncate_name(&name, width, cx.glyphs).to_string();
                }
                cx.put(buf, x, y, u16::try_from(width).unwrap_or(0), &cell, role);
                x = x.saturating_add(text::length(width + GAP));
            }
        }
    }
}

/// Returns the pod, its state on each branch, the attempt and the cause.
fn cells(difference: &PodDifference) -> [(String, Role); 5] {
    let [a, b] = difference.ends.each_ref().map(|end| match end.as_ref().map(|end| &end.node) {
        Some(Some(node)) => (node.to_string(), Role::Text),
        Some(None) => ("pending".to_owned(), Role::StatusUnschedulable),
        None => ("absent".to_owned(), Role::StatusUnschedulable),
    });
    let causes = difference.causes();
    let is_indirect = matches!(causes[..], [DifferenceCause::TieBreak | DifferenceCause::EarlierCycles]);
    let causes: Vec<String> = causes.iter().map(ToString::to_string).collect();
    let cause = (causes.join(", "), if is_indirect { Role::Muted } else { Role::Text });
    [(difference.pod.to_string(), Role::Name), a, b, (difference.attempt.to_string(), Role::Number), cause]
}

/// Returns the column widths. The attempt and the cause, which the explanation below the table repeats, are dropped
/// before a name is truncated.
fn fit_columns([pod, a, b, attempt, cause]: [usize; 5], width: usize) -> [usize; 5] {
    let rest = width.saturating_sub(pod + a + b + attempt + 4 * GAP);
    if rest >= cause.min(CAUSE_MIN) {
        return [pod, a, b, attempt, rest];
    }
    let available = width.saturating_sub(2 * GAP);
    let node_max = (available / 3).max(available.saturating_sub(pod) / 2);
    let (a, b) = (a.min(node_max), b.min(node_max));
    [pod.min(available - a - b), a, b, 0, 0]
}

fn key_at(differences: &[PodDifference], index: usize) -> NamespacedName {
    differences.get(index).map_or_else(|| NamespacedName::cluster(""), |difference| difference.pod.clone())
}

/// Returns one sentence for each plugin result that differs, the most significant first.
fn explanation(difference: &PodDifference, names: &[String; 2]) -> Vec<String> {
    let mut lines = Vec::new();
    for (side, (decision, name)) in difference.decisions.iter().zip(names).enumerate() {
        let (Some(decision), Some(other)) = (decision, difference.node(1 - side)) else { continue };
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
    if let (Some(scores), Some(first), Some(second)) =
        (difference.scores(), difference.node(0), difference.node(1))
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
    for (decision, name) in difference.decisions.iter().zip(names) {
        if decision.is_none() {
            lines.push(format!("{name}: the pod is not retried"));
        }
    }
    lines
}

fn names(comparison: &BranchComparison) -> [String; 2] {
    comparison.branches.map(|branch| format!("branch {branch}"))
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
        self.sync(comparison);
        if self.cursor.handle(action, |index| key_at(&comparison.difference.pods, index)) {
            return OverlayOutcome::Changed;
        }
        OverlayOutcome::Ignored
    }

    fn render(&mut self, screen: Rect, buf: &mut Buffer, cx: &OverlayCx<'_>) {
        let Some((_, comparison)) = &cx.view.comparison else { return };
        self.sync(comparison);
        let names = names(comparison);
        let width = screen.width.saturating_sub(6);
        let n_rows = text::length(comparison.difference.pods.len()).max(1);
        let title = Line::from(format!("{} and {}", names[0], names[1]));
        let height =
            if comparison.difference.pods.is_empty() { 4 } else { n_rows.saturating_add(REASONS + 6) };
        let size = (width + 2, height);
        let inner = dialog(screen, size, 30, &title, buf, cx);
        if inner.height < 3 {
            return;
        }
        let summary = summary(comparison);
        let n = put_wrapped(Rect { height: inner.height.min(2), ..inner }, buf, &summary, 0, Role::Text, cx);
        let top = u16::try_from(n).unwrap_or(1).min(2) + 1;
        let hints = Rect { y: inner.bottom() - 1, height: 1, ..inner };
        put_hints(hints, buf, &[(Action::Close, "close")], CONTEXTS, cx);
        let Some(available) = inner.height.checked_sub(top + 2) else { return };
        let n_reasons = REASONS.min(available / 2);
        let table = Rect { y: inner.y + top, height: available - n_reasons, ..inner };
        self.put_table(table, buf, comparison, cx);
        let selected = self.cursor.index().and_then(|index| comparison.difference.pods.get(index));
        if let Some(difference) = selected {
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

fn summary(comparison: &BranchComparison) -> String {
    let BranchComparison { difference, n_tie_breaks, bound: [bound_a, bound_b], .. } = comparison;
    let n = difference.pods.len();
    let total = counted(n + difference.n_equal + n_tie_breaks, "pod");
    let ties = match n_tie_breaks {
        0 => String::new(),
        n => format!(" Not counted: {} on an equally good node, by a random tie-break.", counted(*n, "pod")),
    };
    format!("{n} of {total} placed differently; bound {bound_a} and {bound_b}.{ties}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_truncated_last() {
        assert_eq!(fit_columns([10, 8, 8, 4, 60], 74), [10, 8, 8, 4, 36]);
        assert_eq!(fit_columns([28, 21, 21, 4, 16], 74), [28, 21, 21, 0, 0]);
        assert_eq!(fit_columns([53, 21, 21, 4, 16], 74), [28, 21, 21, 0, 0]);
        assert_eq!(fit_columns([53, 21, 21, 4, 16], 0), [0; 5]);
    }
}
