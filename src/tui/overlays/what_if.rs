//! The what-if overlay: the verdict, the affected workloads and pods, a map of the moves, and the totals that change.

use ratatui::buffer::Buffer;
use ratatui::layout::{Layout, Rect};
use ratatui::text::Line;

use schedscope_analysis::document::Detail;
use schedscope_analysis::whatif::text::percent;
use schedscope_analysis::whatif::{
    PodEffect, PodOutcome, Totals, Verdict, WhatIfReport, document, text as sentences,
};
use schedscope_api::NamespacedName;
use schedscope_session::{AnalysisCommand, SessionCommand, SessionView, WhatIfStatus, WhatIfView};

use super::fixes::connection;
use super::{
    Contents, Overlay, OverlayCx, OverlayOutcome, ResultArea, availability, dialog, put_hints, put_table,
    put_wrapped, result_dialog,
};
use crate::action::{Action, Context};
use crate::panes::map::{NodeMap, finished_audit};
use crate::panes::{Content, Cx, Pane as _};
use crate::theme::Role;
use crate::widgets::grid::{self, GridColumn, cell};
use crate::widgets::table::{Item, Table};
use crate::widgets::{self, text};

pub(super) const CONTEXTS: &[Context] = &[Context::Overlay, Context::List];
pub(super) const WIDTH: u16 = 150;
/// The fewest rows of a map that is worth its space.
pub(super) const MIN_MAP_ROWS: u16 = 5;
/// The number of pod rows that get space before the map gets any.
const FIRST_POD_ROWS: u16 = 12;
/// Maximum number of answers of autoscalers above the table.
const MAX_REFUSALS: usize = 3;

const COLUMNS: [GridColumn; 4] =
    [GridColumn::left(""), GridColumn::name("POD"), GridColumn::name("BEFORE"), GridColumn::name("AFTER")];

struct Row<'a> {
    outcome: &'static str,
    pod: &'a NamespacedName,
    name: NamespacedName,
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
        let pod = self.name.to_string();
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
        PodOutcome::NotReady => ("not ready", Role::Warning),
        PodOutcome::Preempted => ("preempted", Role::StatusError),
        PodOutcome::Returns => ("returns", Role::StatusError),
        PodOutcome::ReplacementUnknown => ("unknown", Role::Warning),
        PodOutcome::NotEvaluated => ("not evaluated", Role::Warning),
        PodOutcome::StillPending => ("still pending", Role::StatusPending),
        PodOutcome::Yields => ("yields", Role::Muted),
        PodOutcome::StopsWithNode => ("stops", Role::Muted),
        PodOutcome::Moved => ("moves", Role::Text),
        PodOutcome::Replaced => ("replaced", Role::Text),
        PodOutcome::Scheduled => ("scheduled", Role::StatusSuccess),
        PodOutcome::Added => ("new", Role::StatusSuccess),
        PodOutcome::Removed => ("removed", Role::Muted),
    };

    let to = match (effect.outcome, effect.to.as_deref()) {
        (PodOutcome::ReplacementUnknown | PodOutcome::NotEvaluated, _) => "unknown",
        (_, Some(node)) => node,
        (PodOutcome::Lost | PodOutcome::Removed | PodOutcome::StopsWithNode | PodOutcome::Rejected, None) => {
            "gone"
        }
        (PodOutcome::Preempted, None) if effect.replacement.is_none() => "gone",
        (_, None) => "pending",
    };

    let mut details = sentences::details(effect);
    details.extend(sentences::scheduler_message(effect));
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
        name: effect.known_name(),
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
        name: rejection.workload.key.clone(),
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
    fn render_report(
        &mut self,
        screen: Rect,
        buf: &mut Buffer,
        view: &WhatIfView,
        report: &WhatIfReport,
        cx: &OverlayCx<'_>,
    ) {
        let rows = cx.with_pane_cx(|cx| self.table.arrange(rows(report), cx));
        let width = WIDTH.min(screen.width.saturating_sub(4));
        let headline = cx.shorten_names(&headline(report));
        let totals = changed_totals(report).unwrap_or_default();
        let message = self
            .table
            .selected(&rows)
            .map(|row| format!("{}: {}. {}", row.name, row.outcome, row.detail))
            .unwrap_or_default();

        let [n_headline, n_message, n_totals] = [&headline, &message, &totals]
            .map(|it| text::length(text::wrap(it, usize::from(width.saturating_sub(2))).len()));
        let n_rows = text::length(rows.len()).max(1).saturating_add(1);
        let has_moves = report.pods.iter().any(|effect| effect.from.is_some() || effect.to.is_some());
        let n_map = if has_moves { map_height(&self.map, screen, width, cx) } else { 0 };
        let n_workloads = availability::height(&report.workloads).min(screen.height / 3);

        let size = (
            width,
            [n_headline, n_workloads, n_rows, n_message, n_totals, n_map]
                .into_iter()
                .fold(1, u16::saturating_add),
        );
        let inner = result_dialog(
            screen,
            ResultArea { size, top: 20, n_essential: 0 },
            &Line::from(title(view)),
            &report.warnings,
            buf,
            cx,
        );
        if inner.height < 3 {
            return;
        }

        let hints = Rect { y: inner.bottom() - 1, height: 1, ..inner };
        put_hints(
            hints,
            buf,
            &[
                (Action::Accept, "go to that branch"),
                (Action::ShowReport, "report"),
                (Action::Close, "close"),
            ],
            CONTEXTS,
            cx,
        );

        // Lines are handed out in the order of importance.
        let mut left = inner.height - 1;
        let mut take = |wanted: u16, least: u16| {
            let available = wanted.min(left);
            let granted = if available >= least { available } else { 0 };
            left -= granted;
            granted
        };

        let n_headline = take(n_headline.min((inner.height / 3).max(1)), 0);
        let mut n_pods = take(n_rows.min(3), 0);
        let n_message = take(n_message, 0);
        let n_workloads = take(n_workloads, availability::MIN_HEIGHT);
        n_pods += take(n_rows.min(FIRST_POD_ROWS) - n_pods, 0);
        let n_map = take(n_map, MIN_MAP_ROWS);
        let n_totals = take(n_totals, n_totals);
        n_pods += take(n_rows - n_pods, 0);

        let [top, workloads, pods, below, map, bottom] =
            Layout::vertical([n_headline, n_workloads, n_pods, n_message, n_map, n_totals]).areas(inner);
        put_wrapped(top, buf, &headline, 0, verdict_role(report.verdict()), cx);
        availability::render(workloads, buf, &report.workloads, cx);
        put_table(pods, buf, &mut self.table, (&COLUMNS, &rows), "No pods are affected.", cx);
        put_wrapped(below, buf, &message, 0, Role::Text, cx);
        put_map(map, buf, &mut self.map, cx);
        put_wrapped(bottom, buf, &totals, 0, Role::Muted, cx);

        if n_pods < n_rows && !rows.is_empty() {
            let hidden = format!(
                " {} of {} rows hidden",
                rows.len() - usize::from(n_pods.saturating_sub(1)),
                rows.len()
            );
            let width = text::length(hidden.len()).min(hints.width);
            cx.put(buf, hints.right() - width, hints.y, width, &hidden, Role::Warning);
        }
    }
}

pub(super) const fn verdict_role(verdict: Verdict) -> Role {
    widgets::document::role(document::tone(verdict))
}

/// Returns the rows for a map and a line above it.
pub(super) fn map_height(map: &NodeMap, screen: Rect, width: u16, cx: &OverlayCx<'_>) -> u16 {
    match cx.with_pane_cx(|cx| map.content(width, cx)) {
        Content::Lines(lines) | Content::Shrinking { lines, .. } => {
            lines.saturating_add(1).min(screen.height / 2)
        }
        Content::Empty(_) | Content::AtLeast(_) | Content::Fill => screen.height / 2,
    }
}

/// Draws a map below the first line of an area of a dialog.
pub(super) fn put_map(area: Rect, buf: &mut Buffer, map: &mut NodeMap, cx: &OverlayCx<'_>) {
    if area.height > 0 {
        // The map has a margin of its own.
        let area = Rect::new(area.x - 1, area.y + 1, area.width + 2, area.height - 1);
        cx.with_pane_cx(|cx| map.render(area, buf, cx));
    }
}

/// Returns a sentence with the totals that the change affects, if there are any.
fn changed_totals(report: &WhatIfReport) -> Option<String> {
    let [before, after] = report.totals.each_ref().map(numbers);
    let changed = before.into_iter().zip(after).filter(|(old, new)| old != new);
    let changed: Vec<String> =
        changed.map(|((name, old), (_, new))| format!("{name} {old} to {new}")).collect();
    (!changed.is_empty()).then(|| format!("Totals: {}.", changed.join(", ")))
}

/// Returns the verdict, followed by its notes and the flags that a drain requires.
fn headline(report: &WhatIfReport) -> String {
    let mut parts = vec![sentences::summary(report)];
    parts.extend(document::notes(report, Detail::Normal, MAX_REFUSALS));

    let flags: Vec<&str> =
        report.drain.iter().flat_map(|drain| &drain.flags).map(|flag| flag.as_str()).collect();
    if !flags.is_empty() && report.upgrade().is_none() {
        parts.push(format!("kubectl drain requires {}.", flags.join(" ")));
    }
    parts.join(" ")
}

impl Overlay for WhatIfOverlay {
    fn contexts(&self) -> &'static [Context] {
        CONTEXTS
    }

    fn is_obsolete(&self, view: &SessionView) -> bool {
        view.what_if.is_none() || finished_audit(view).is_some()
    }

    fn handle(&mut self, action: Action, cx: &OverlayCx<'_>) -> OverlayOutcome {
        let Some(view) = &cx.view.what_if else { return OverlayOutcome::Close };
        match (action, &view.status) {
            (Action::Close, _) => {
                OverlayOutcome::Session(SessionCommand::Analyze(AnalysisCommand::DiscardWhatIf))
            }
            (Action::Accept, WhatIfStatus::Finished(_)) => {
                OverlayOutcome::Session(SessionCommand::Analyze(AnalysisCommand::ApplyWhatIf))
            }
            (Action::ShowReport, WhatIfStatus::Finished(_)) => OverlayOutcome::ShowContents,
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

    fn contents(&mut self, cx: &OverlayCx<'_>) -> Contents {
        let Some(view) = &cx.view.what_if else { return Contents::from_lines("what if", "") };

        match &view.status {
            WhatIfStatus::Finished(report) => {
                Contents::of_analysis(title(view), &report.warnings, true, |out| {
                    document::write(out, report, &connection(cx.view));
                    out.gap();
                    if let Some(totals) = changed_totals(report) {
                        out.paragraph(totals);
                    }
                })
            }
            _ => Contents::from_lines(title(view), &status_message(view)),
        }
    }

    fn render(&mut self, screen: Rect, buf: &mut Buffer, cx: &OverlayCx<'_>) {
        let Some(view) = &cx.view.what_if else { return };
        match &view.status {
            WhatIfStatus::Finished(report) => self.render_report(screen, buf, view, report, cx),
            WhatIfStatus::Audited(_) => {}
            WhatIfStatus::Running(_) => put_message(screen, buf, view, "cancel", cx),
            WhatIfStatus::Failed(_) => put_message(screen, buf, view, "close", cx),
        }
    }
}

fn title(view: &WhatIfView) -> String {
    format!("what if: {}", text::clean(&view.text))
}

/// Returns the progress or the error of a what-if that has no report.
fn status_message(view: &WhatIfView) -> String {
    match &view.status {
        WhatIfStatus::Running(percent) if view.text.starts_with(WhatIfView::AUDIT) => {
            format!("Simulating the failure and the drain of every node: {percent}%.")
        }
        WhatIfStatus::Running(attempts) => {
            format!("Simulating on two copies of the cluster: attempt {attempts}.")
        }
        WhatIfStatus::Failed(error) => error.clone(),
        WhatIfStatus::Finished(_) | WhatIfStatus::Audited(_) => String::new(),
    }
}

fn put_message(screen: Rect, buf: &mut Buffer, view: &WhatIfView, close: &str, cx: &OverlayCx<'_>) {
    let inner = dialog(screen, (62, 5), 30, &Line::from(title(view)), buf, cx);
    let body = Rect { height: inner.height.saturating_sub(1), ..inner };
    put_wrapped(body, buf, &status_message(view), 0, Role::Text, cx);

    let hints = Rect { y: inner.bottom().saturating_sub(1), height: inner.height.min(1), ..inner };
    put_hints(hints, buf, &[(Action::Close, close)], CONTEXTS, cx);
}
