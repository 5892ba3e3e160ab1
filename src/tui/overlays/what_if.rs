//! The what-if overlay: the verdict, a map of the moves, the affected pods and cluster totals before and after a change.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Line;

use schedscope_analysis::whatif::{PodEffect, PodOutcome, Totals, Verdict, WhatIfReport, text as sentences};
use schedscope_api::NamespacedName;
use schedscope_session::{AnalysisCommand, Command, SessionView, WhatIfStatus, WhatIfView};

use super::{Overlay, OverlayCx, OverlayOutcome, dialog, put_hints, put_table, put_wrapped, result_dialog};
use crate::action::{Action, Context};
use crate::panes::map::NodeMap;
use crate::panes::{Content, Cx, Pane as _};
use crate::theme::Role;
use crate::widgets::grid::{self, Column, cell};
use crate::widgets::table::{Item, Table};
use crate::widgets::text;

const CONTEXTS: &[Context] = &[Context::Overlay, Context::List];
const WIDTH: u16 = 150;
/// Width of the totals table when it is next to the pod table.
const NUMBERS: u16 = 47;
/// Minimum width for showing the two tables side by side.
const WIDE: u16 = 100;
/// Rows reserved for the message about the selected pod.
const MESSAGE_ROWS: u16 = 3;
/// The fewest rows of a map that is worth its space.
const MIN_MAP_ROWS: u16 = 5;
/// The rows that the table of pods keeps beside the map.
const MIN_POD_ROWS: u16 = 3;

const COLUMNS: [Column; 4] =
    [Column::left(""), Column::name("POD"), Column::name("BEFORE"), Column::name("AFTER")];

struct Row<'a> {
    outcome: &'static str,
    pod: &'a NamespacedName,
    from: &'a str,
    to: &'a str,
    detail: String,
    role: Role,
}

impl Item for Row<'_> {
    type Key = (&'static str, NamespacedName);

    fn key(&self) -> Self::Key {
        (self.outcome, self.pod.clone())
    }

    fn row(&self, cx: &Cx<'_>) -> grid::Row {
        let pod = self.pod.to_string();
        let cells =
            [(self.outcome, self.role), (&pod, Role::Name), (self.from, Role::Text), (self.to, self.role)];
        grid::Row::new(cells.map(|(text, role)| cell(text, cx.theme.style(role))).into())
    }
}

fn pod_row<'a>(report: &WhatIfReport, effect: &'a PodEffect) -> Row<'a> {
    let (outcome, role) = match effect.outcome {
        PodOutcome::Blocked => ("blocked", Role::StatusError),
        PodOutcome::Pending | PodOutcome::Displaced => ("does not fit", Role::StatusUnschedulable),
        PodOutcome::Rejected => ("rejected", Role::StatusError),
        PodOutcome::Lost => ("lost", Role::StatusError),
        PodOutcome::Preempted => ("preempted", Role::StatusError),
        PodOutcome::Returns => ("returns", Role::StatusError),
        PodOutcome::ReplacementUnknown => ("unknown", Role::Warning),
        PodOutcome::NotEvaluated => ("not evaluated", Role::Warning),
        PodOutcome::StillPending => ("still pending", Role::StatusPending),
        PodOutcome::Moved => ("moves", Role::Text),
        PodOutcome::Replaced => ("replaced", Role::Text),
        PodOutcome::Scheduled => ("scheduled", Role::StatusSuccess),
        PodOutcome::Added => ("new", Role::StatusSuccess),
        PodOutcome::Removed => ("removed", Role::Muted),
    };
    let to = match (effect.outcome, effect.to.as_deref()) {
        (PodOutcome::ReplacementUnknown | PodOutcome::NotEvaluated, _) => "unknown",
        (_, Some(node)) => node,
        (PodOutcome::Lost | PodOutcome::Removed | PodOutcome::Rejected, None) => "gone",
        (PodOutcome::Preempted, None) if effect.replacement.is_none() => "gone",
        (_, None) => "pending",
    };
    let mut details = sentences::details(effect);
    if effect.outcome == PodOutcome::Blocked {
        let groups = report.drain.iter().flat_map(|drain| &drain.blocked);
        for group in groups.filter(|group| group.pods.contains(&effect.pod)) {
            details.extend([
                sentences::blocker_message(&group.blocker),
                sentences::blocker_advice(&group.blocker),
            ]);
        }
    }
    Row {
        outcome,
        pod: &effect.pod,
        from: effect.from.as_deref().unwrap_or("-"),
        to,
        detail: details.join(" "),
        role,
    }
}

/// Returns the rows, most severe first.
fn rows(report: &WhatIfReport) -> Vec<Row<'_>> {
    let rejected = report.rejected.iter().map(|rejection| Row {
        outcome: "rejected",
        pod: &rejection.workload.key,
        from: "-",
        to: "not created",
        detail: format!(
            "{}, {} missing: {}.",
            rejection.workload.kind,
            rejection.count,
            rejection.error.cause()
        ),
        role: Role::StatusError,
    });
    rejected.chain(report.pods.iter().map(|effect| pod_row(report, effect))).collect()
}

fn percent(thousandths: u64) -> String {
    format!("{}.{}%", thousandths / 10, thousandths % 10)
}

/// Returns the totals as labeled values.
fn numbers(totals: &Totals) -> Vec<(&'static str, String)> {
    let measures = &totals.measures;
    let mean = |resource| measures.resource(resource).map_or_else(|| "-".to_owned(), |it| percent(it.mean));
    vec![
        ("scheduled pods", totals.placed.to_string()),
        ("pending pods", totals.pending.to_string()),
        ("preempted", totals.preempted.to_string()),
        ("nodes", measures.nodes.to_string()),
        ("cpu requested", mean("cpu")),
        ("memory requested", mean("memory")),
    ]
}

/// The what-if overlay.
#[derive(Default)]
pub struct WhatIfOverlay {
    table: Table<(&'static str, NamespacedName)>,
    map: NodeMap,
}

impl WhatIfOverlay {
    /// Returns the rows for the map and a line below it. Plain mode, whose screen is taller than wide, has none.
    fn map_height(&self, screen: Rect, width: u16, report: &WhatIfReport, cx: &OverlayCx<'_>) -> u16 {
        let has_moves = report.pods.iter().any(|effect| effect.from.is_some() || effect.to.is_some());
        match cx.with_pane_cx(|cx| self.map.content(width, cx)) {
            _ if !has_moves || screen.width <= screen.height => 0,
            Content::Lines(lines) | Content::Shrinking { lines, .. } => {
                lines.saturating_add(1).min(screen.height / 2)
            }
            Content::Empty(_) | Content::AtLeast(_) | Content::Fill => screen.height / 2,
        }
    }

    fn render_report(
        &mut self,
        screen: Rect,
        buf: &mut Buffer,
        view: &WhatIfView,
        report: &WhatIfReport,
        cx: &OverlayCx<'_>,
    ) {
        let rows = cx.with_pane_cx(|cx| self.table.arrange(rows(report), cx));
        let headline = headline(report);
        let n_numbers = u16::try_from(numbers(&report.totals[0]).len()).unwrap_or(0) + 1;
        let n_rows = text::length(rows.len()).max(1).saturating_add(1);
        let width = WIDTH.min(screen.width.saturating_sub(4));
        // Stack the two tables on a screen that is taller than wide, as in plain mode.
        let is_wide = width >= WIDE && screen.width > screen.height;
        let height = if is_wide { n_rows.max(n_numbers) } else { n_rows.saturating_add(n_numbers + 1) };
        let n_headline = text::wrap(&headline, usize::from(width.saturating_sub(2))).len();
        let n_headline = text::length(n_headline);
        let n_map = self.map_height(screen, width, report, cx);
        let size =
            (width, height.saturating_add(n_map).saturating_add(n_headline).saturating_add(MESSAGE_ROWS + 3));
        let inner = result_dialog(screen, size, 20, &title(view), &report.warnings, buf, cx);
        if inner.height < 4 {
            return;
        }
        let hints = Rect { y: inner.bottom() - 1, height: 1, ..inner };
        put_hints(
            hints,
            buf,
            &[(Action::Accept, "go to that branch"), (Action::Close, "close")],
            CONTEXTS,
            cx,
        );
        let role = match report.verdict() {
            Verdict::Safe | Verdict::RollsOut => Role::StatusSuccess,
            Verdict::Unknown | Verdict::NoEffect => Role::Warning,
            Verdict::Blocked | Verdict::Unsafe | Verdict::Stalls => Role::StatusError,
        };
        let n_headline = n_headline.min(inner.height / 4);
        put_wrapped(Rect { height: n_headline, ..inner }, buf, &headline, 0, role, cx);
        let n_message_rows = MESSAGE_ROWS.min(inner.height / 4);
        let available = inner.height.saturating_sub(n_headline + n_message_rows + 2);
        let n_kept = if is_wide { n_numbers } else { MIN_POD_ROWS };
        let n_map =
            Some(n_map.min(available.saturating_sub(n_kept))).filter(|n| *n >= MIN_MAP_ROWS).unwrap_or(0);
        // The map has a margin of its own.
        let map_area = Rect::new(inner.x - 1, inner.y + n_headline, inner.width + 2, n_map);
        if n_map > 0 {
            cx.with_pane_cx(|cx| self.map.render(Rect { height: n_map - 1, ..map_area }, buf, cx));
        }
        let body = Rect { y: map_area.bottom(), height: available - n_map, ..inner };
        let (pods, numbers_area) = if is_wide {
            let left = body.width.saturating_sub(NUMBERS + 2);
            (
                Rect { width: left, ..body },
                Rect { x: body.x + left + 2, width: NUMBERS.min(body.width), ..body },
            )
        } else {
            // On a small screen, the map takes the place of the totals.
            let is_replaced = n_map > 0 && body.height <= n_numbers + MIN_POD_ROWS;
            let below = if is_replaced {
                0
            } else {
                n_numbers.min(body.height.saturating_sub(n_rows.saturating_add(1)).max(body.height / 2))
            };
            (
                Rect { height: body.height.saturating_sub(below + u16::from(below > 0)), ..body },
                Rect { y: body.bottom() - below, height: below, ..body },
            )
        };
        put_table(pods, buf, &mut self.table, (&COLUMNS, &rows), "No pods are affected.", cx);
        put_numbers(numbers_area, buf, report, cx);
        if let Some(row) = self.table.selected(&rows) {
            let area = Rect { y: hints.y.saturating_sub(n_message_rows), height: n_message_rows, ..inner };
            put_wrapped(
                area,
                buf,
                &format!("{}: {}. {}", row.pod, row.outcome, row.detail),
                0,
                Role::Text,
                cx,
            );
        }
    }
}

fn put_numbers(area: Rect, buf: &mut Buffer, report: &WhatIfReport, cx: &OverlayCx<'_>) {
    let [before, after] = &report.totals;
    let (first, second) = (area.width.saturating_sub(24), area.width.saturating_sub(11));
    let mut put = |y: u16, x: u16, width: u16, cell: &str, role: Role| {
        cx.put(buf, area.x + x, y, width.min(area.width.saturating_sub(x)), cell, role);
    };
    if area.height == 0 {
        return;
    }
    put(area.y, first, 12, "BEFORE", Role::Heading);
    put(area.y, second, 11, "AFTER", Role::Heading);
    for (((name, old), (_, new)), y) in
        numbers(before).iter().zip(numbers(after)).zip(area.y + 1..area.bottom())
    {
        put(y, 0, first, name, Role::KeyLabel);
        put(y, first, 12, old, Role::Number);
        let role = if *old == new { Role::Number } else { Role::StatusPending };
        put(y, second, 11, &new, role);
    }
}

/// Returns the verdict, followed by the budgets that preemption violates and the flags that a drain requires.
fn headline(report: &WhatIfReport) -> String {
    let mut parts = vec![sentences::summary(report)];
    parts.extend(report.violated_budgets.iter().map(sentences::violation_message));
    let flags: Vec<&str> =
        report.drain.iter().flat_map(|drain| &drain.flags).map(|flag| flag.as_str()).collect();
    if !flags.is_empty() {
        parts.push(format!("kubectl drain requires {}.", flags.join(" ")));
    }
    parts.join(" ")
}

impl Overlay for WhatIfOverlay {
    fn contexts(&self) -> &'static [Context] {
        CONTEXTS
    }

    fn is_obsolete(&self, view: &SessionView) -> bool {
        view.what_if.is_none()
    }

    fn handle(&mut self, action: Action, cx: &OverlayCx<'_>) -> OverlayOutcome {
        let Some(view) = &cx.view.what_if else { return OverlayOutcome::Close };
        match (action, &view.status) {
            (Action::Close, _) => OverlayOutcome::Session(Command::Analyze(AnalysisCommand::DiscardWhatIf)),
            (Action::Accept, WhatIfStatus::Finished(_)) => {
                OverlayOutcome::Session(Command::Analyze(AnalysisCommand::ApplyWhatIf))
            }
            (_, WhatIfStatus::Finished(report)) => {
                let rows = cx.with_pane_cx(|cx| self.table.arrange(rows(report), cx));
                if self.table.handle(action, &rows) {
                    OverlayOutcome::Changed
                } else {
                    OverlayOutcome::Ignored
                }
            }
            _ => OverlayOutcome::Ignored,
        }
    }

    fn render(&mut self, screen: Rect, buf: &mut Buffer, cx: &OverlayCx<'_>) {
        let Some(view) = &cx.view.what_if else { return };
        match &view.status {
            WhatIfStatus::Finished(report) => self.render_report(screen, buf, view, report, cx),
            WhatIfStatus::Running(attempts) => {
                let body = format!("Simulating on two copies of the cluster: attempt {attempts}.");
                put_message(screen, buf, view, &body, "cancel", cx);
            }
            WhatIfStatus::Failed(error) => put_message(screen, buf, view, error, "close", cx),
        }
    }
}

fn title(view: &WhatIfView) -> Line<'static> {
    Line::from(format!("what if: {}", text::clean(&view.text)))
}

fn put_message(
    screen: Rect,
    buf: &mut Buffer,
    view: &WhatIfView,
    body: &str,
    close: &str,
    cx: &OverlayCx<'_>,
) {
    let inner = dialog(screen, (62, 5), 30, &title(view), buf, cx);
    put_wrapped(Rect { height: inner.height.saturating_sub(1), ..inner }, buf, body, 0, Role::Text, cx);
    let hints = Rect { y: inner.bottom().saturating_sub(1), height: inner.height.min(1), ..inner };
    put_hints(hints, buf, &[(Action::Close, close)], CONTEXTS, cx);
}
