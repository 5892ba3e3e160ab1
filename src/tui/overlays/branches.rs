//! The branch tree overlay. Shows each branch's fork point, change, length and totals, and lets the user
//! switch to a branch or compare it with the current one.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Line;

use schedscope_api::summary::counted;
use schedscope_api::time::human_duration;
use schedscope_debugger::branches::BranchView;
use schedscope_session::{AnalysisCommand, NavigateCommand, SessionCommand};

use super::{Contents, Overlay, OverlayCx, OverlayOutcome, dialog, put_hints, put_wrapped, visible_rows};
use crate::action::{Action, Context};
use crate::theme::Role;
use crate::widgets::cursor::Cursor;
use crate::widgets::text;

const CONTEXTS: &[Context] = &[Context::Overlay, Context::List];
const WIDTH: u16 = 100;
const DEPTH_MAX: usize = 12;
const IF_EMPTY: &str = "There is only one branch. To create another, go back and make a change (a node, a pod, :weight, :config); the first is preserved.";

/// The branch tree overlay.
#[derive(Default)]
pub struct BranchesOverlay {
    cursor: Cursor<usize>,
    is_placed: bool,
}

/// Returns the branches in tree order, each with its depth.
fn rows(branches: &[BranchView]) -> Vec<(usize, &BranchView)> {
    let mut rows: Vec<(usize, &BranchView)> = Vec::new();
    // A branch is created after its parent, so the parent's row already exists.
    for branch in branches {
        let parent = branch
            .parent
            .and_then(|parent| rows.iter().position(|(_, candidate)| candidate.number == parent));
        let Some(at) = parent else {
            rows.push((0, branch));
            continue;
        };
        let depth = rows.get(at).map_or(0, |(depth, _)| *depth) + 1;
        let end = rows.iter().skip(at + 1).position(|(other, _)| *other < depth);
        rows.insert(end.map_or(rows.len(), |n| at + 1 + n), (depth, branch));
    }
    rows
}

impl BranchesOverlay {
    fn sync(&mut self, rows: &[(usize, &BranchView)], current: usize) {
        let key_at = |index: usize| rows.get(index).map_or(0, |(_, branch)| branch.number);
        self.cursor.sync(rows.len(), key_at);
        if !self.is_placed {
            self.is_placed = self.cursor.select_key(&current, key_at);
        }
    }
}

impl Overlay for BranchesOverlay {
    fn contexts(&self) -> &'static [Context] {
        CONTEXTS
    }

    fn handle(&mut self, action: Action, cx: &OverlayCx<'_>) -> OverlayOutcome {
        let rows = rows(&cx.view.branches);
        let current = cx.view.position.branch;
        self.sync(&rows, current);
        let key_at = |index: usize| rows.get(index).map_or(0, |(_, branch)| branch.number);
        match (action, self.cursor.key().copied()) {
            (Action::Close, _) => OverlayOutcome::Close,
            (Action::Accept, Some(branch)) => {
                OverlayOutcome::Session(SessionCommand::Navigate(NavigateCommand::ToBranch(branch)))
            }
            (Action::CompareBranch, Some(branch)) if branch != current => OverlayOutcome::SendCommand(
                SessionCommand::Analyze(AnalysisCommand::Compare(current.min(branch), current.max(branch))),
            ),
            _ if self.cursor.handle(action, key_at) => OverlayOutcome::Changed,
            _ => OverlayOutcome::Ignored,
        }
    }

    fn contents(&mut self, cx: &OverlayCx<'_>) -> Contents {
        Contents::new(title(cx), |out| {
            if cx.view.branches.is_empty() {
                out.paragraph(IF_EMPTY);
            }
            for (depth, branch) in rows(&cx.view.branches) {
                let label = label(branch, branch.number == cx.view.position.branch);
                let line = format!("{} {label}{}  {}", branch.number, origin(branch), totals(branch));
                out.item(depth.min(DEPTH_MAX), line);
            }
        })
    }

    fn render(&mut self, screen: Rect, buf: &mut Buffer, cx: &OverlayCx<'_>) {
        let rows = rows(&cx.view.branches);
        let current = cx.view.position.branch;
        self.sync(&rows, current);

        let width = WIDTH.min(screen.width.saturating_sub(6));
        let n_lines = text::length(rows.len()).max(3);
        let title = Line::from(title(cx));
        let inner = dialog(screen, (width + 2, n_lines.saturating_add(2)), 30, &title, buf, cx);
        let Some(height) = inner.height.checked_sub(2) else { return };

        let body = Rect { height, ..inner };
        if rows.is_empty() {
            put_wrapped(body, buf, IF_EMPTY, 0, Role::Muted, cx);
        }
        for (area, (depth, branch)) in visible_rows(body, buf, &mut self.cursor, &rows, cx) {
            put_branch(area, buf, *depth, branch, branch.number == current, cx);
        }

        let hints = Rect { y: inner.bottom().saturating_sub(1), height: 1, ..inner };
        let hint = [(Action::Accept, "switch"), (Action::CompareBranch, "compare"), (Action::Close, "close")];
        put_hints(hints, buf, &hint, CONTEXTS, cx);
    }
}

fn title(cx: &OverlayCx<'_>) -> String {
    format!("branches {} {}", cx.glyphs.dot, cx.view.branches.len().max(1))
}

fn label(branch: &BranchView, is_current: bool) -> String {
    if is_current { format!("{} (here)", branch.change) } else { branch.change.clone() }
}

/// Returns where a branch leaves its parent, with a leading separator, or nothing for the first branch.
fn origin(branch: &BranchView) -> String {
    if branch.parent.is_none() {
        return String::new();
    }
    format!("  at step {}, {}", branch.from, human_duration(branch.from_elapsed))
}

fn totals(branch: &BranchView) -> String {
    let (bound, failed) = branch.totals;
    format!("{}, {bound} bound, {failed} failed", counted(branch.n_ops, "step"))
}

fn put_branch(
    area: Rect,
    buf: &mut Buffer,
    depth: usize,
    branch: &BranchView,
    is_current: bool,
    cx: &OverlayCx<'_>,
) {
    let end = totals(branch);
    let end_width = u16::try_from(text::width(&end)).unwrap_or(0).min(area.width / 2);
    let available = |x: u16| area.right().saturating_sub(x + end_width + 2);

    let indent = "  ".repeat(depth.min(DEPTH_MAX).saturating_sub(1));
    let connector = if depth == 0 {
        String::new()
    } else {
        format!("{indent}{} ", if cx.glyphs.is_ascii { "`-" } else { "└─" })
    };
    let x = cx.put(buf, area.x, area.y, available(area.x), &connector, Role::Muted);

    let role = if is_current { Role::Accent } else { Role::Number };
    let number = format!("{} ", branch.number);
    let x = cx.put(buf, x, area.y, available(x), &number, role);

    let label = label(branch, is_current);
    let role = if is_current { Role::Strong } else { Role::Text };
    let x = cx.put(buf, x, area.y, available(x), &label, role);
    let x = cx.put(buf, x, area.y, available(x), &origin(branch), Role::Muted);

    let start = area.right().saturating_sub(end_width).max(x);
    cx.put(buf, start, area.y, area.right().saturating_sub(start), &end, Role::Muted);
}
