//! Shows a comparison: lists the pods that were placed differently, and explains the selected one or opens its cycles.

mod sentences;

use std::sync::Arc;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Line;

use schedscope_analysis::compare::sentences::{cause, explanation};
use schedscope_analysis::compare::{Candidate, ComparisonReport};
use schedscope_api::NamespacedName;
use schedscope_debugger::comparison::{BranchComparison, CYCLES_MAX, Sides};
use schedscope_recording::comparison::{DifferenceCause, PodDifference};
use schedscope_session::{AnalysisCommand, NavigateCommand, SessionCommand, SessionView};

use self::sentences::{labels, names, summary, title, workload_lines};
use super::{Contents, Overlay, OverlayCx, OverlayOutcome, clear, dialog, put_hints, put_table, put_wrapped};
use crate::action::{Action, Context};
use crate::panes::Cx;
use crate::theme::Role;
use crate::widgets::grid::{GridColumn, Row, cell};
use crate::widgets::table::{Item, Rows, Table};
use crate::widgets::{frame, text};

const CONTEXTS: &[Context] = &[Context::Overlay, Context::List];
/// Rows reserved for the explanation of the selected pod.
const REASONS: u16 = 5;
/// Maximum number of workloads above the table.
const MAX_WORKLOADS: usize = 3;
/// The height below an opened cycle: the frame, the hints and three lines of the explanation.
const DOCKED_HEIGHT: u16 = 6;
const NO_TOTALS: &str =
    "No totals: a side was stopped before it settled. Run the session further, and compare again.";

/// The comparison overlay.
#[derive(Default)]
pub struct CompareOverlay {
    table: Table<NamespacedName>,
    opened: Option<OpenedCycle>,
    /// The number of a comparison, with the paragraphs about its totals. Finding them takes a pass over both runs.
    headlines: Option<(u64, Vec<String>)>,
}

/// The cycle of the selected pod that the panes show.
struct OpenedCycle {
    side: usize,
    /// The branch from which it was opened.
    from: usize,
    /// The command that returns there.
    leave: SessionCommand,
}

struct ComparedPod<'c> {
    difference: &'c PodDifference,
    comparison: &'c BranchComparison,
}

impl ComparedPod<'_> {
    /// Returns whether the pod has a cycle to open on that side. For a victim, that is its preemptor's cycle.
    fn has_cycle(&self, side: usize) -> bool {
        self.difference.preempted.is_some() || self.difference.decisions[side].is_some()
    }

    fn has_any_cycle(&self) -> bool {
        self.has_cycle(0) || self.has_cycle(1)
    }
}

impl Item for ComparedPod<'_> {
    type Key = NamespacedName;

    fn key(&self) -> NamespacedName {
        self.difference.pod.clone()
    }

    fn row(&self, cx: &Cx<'_>) -> Row {
        let Self { difference, comparison } = *self;
        let styled = |text: &str, role| cell(text, cx.theme.style(role));

        let is_preempted = |side| difference.preempted.as_ref().is_some_and(|it| it.side == side);
        let [a, b] = [0, 1].map(|side| match difference.ends[side].as_ref().map(|end| &end.node) {
            Some(Some(node)) => styled(node, Role::Text),
            Some(None) => styled("pending", Role::StatusUnschedulable),
            None if is_preempted(side) => styled("preempted", Role::StatusUnschedulable),
            None => styled("absent", Role::Muted),
        });

        let cycle = match difference.cycle() {
            Some(cycle) if comparison.is_future(difference) => {
                styled(&format!("{cycle} (future)"), Role::Muted)
            }
            Some(cycle) => styled(&cycle.to_string(), Role::Number),
            None => styled("-", Role::Muted),
        };

        let is_indirect = difference.preempted.is_none()
            && matches!(
                difference.causes()[..],
                [DifferenceCause::TieBreak | DifferenceCause::EarlierCycles]
            );
        let cause = styled(
            &cause(difference, &names(comparison)),
            if is_indirect { Role::Muted } else { Role::Text },
        );
        Row::new(vec![styled(&difference.pod.to_string(), Role::Name), a, b, cycle, cause])
    }
}

/// Returns the pods of the table, starting with that of the first difference.
fn pods(comparison: &BranchComparison) -> impl Iterator<Item = ComparedPod<'_>> {
    let first = comparison.first.as_ref();
    let others =
        comparison.difference.pods.iter().filter(move |it| first.is_none_or(|first| first.pod != it.pod));
    first.into_iter().chain(others).map(move |difference| ComparedPod { difference, comparison })
}

/// Returns `None` if a side was stopped before it settled, because its totals would cover only a part of the time.
fn report(comparison: &BranchComparison) -> Option<ComparisonReport> {
    if comparison.beyond.contains(&CYCLES_MAX) {
        return None;
    }

    let sides = labels(comparison).into_iter().zip(&comparison.results);
    let candidates = sides.map(|(label, run)| Candidate::new(label, Arc::clone(run), Vec::new()));
    Some(ComparisonReport::new("", candidates.collect()))
}

/// Returns what the list cannot show about runs over a longer time, because it has only the pods that exist at the end.
fn headlines(comparison: &BranchComparison) -> Vec<String> {
    match report(comparison) {
        None => vec![NO_TOTALS.to_owned()],
        Some(report) if report.has_history() => {
            [report.headlines(), vec!["Pods that have ended count only in the totals.".to_owned()]].concat()
        }
        Some(_) => Vec::new(),
    }
}

const fn columns(comparison: &BranchComparison) -> [GridColumn; 5] {
    let [first, second] = match comparison.sides {
        Sides::Branches(_) => ["FIRST", "SECOND"],
        Sides::Experiment { .. } => ["BASELINE", "EXPERIMENT"],
    };
    [
        GridColumn::name("POD"),
        GridColumn::name(first),
        GridColumn::name(second),
        GridColumn::right("CYCLE").optional(1),
        GridColumn::text("CAUSE").optional(1),
    ]
}

impl CompareOverlay {
    fn rows<'c>(&mut self, comparison: &'c BranchComparison, cx: &OverlayCx<'_>) -> Rows<ComparedPod<'c>> {
        cx.with_pane_cx(|cx| self.table.arrange(pods(comparison), cx))
    }

    /// Opens the pod's cycle on the first side that has one, and then on each side in turn.
    fn open_next(&mut self, pod: &ComparedPod<'_>, view: &SessionView) -> OverlayOutcome {
        let next = self.opened.as_ref().map_or(0, |opened| 1 - opened.side);
        let Some(side) = [next, 1 - next].into_iter().find(|side| pod.has_cycle(*side)) else {
            return OverlayOutcome::Ignored;
        };

        let is_at_cluster = view.live.is_some() && view.fork_view.is_none();
        let leave = if is_at_cluster {
            NavigateCommand::ToBranch(0).into()
        } else {
            AnalysisCommand::LeaveComparedCycle.into()
        };
        self.opened.get_or_insert(OpenedCycle { side, from: view.position.branch, leave }).side = side;
        OverlayOutcome::ShowCycle(AnalysisCommand::OpenComparedCycle(pod.key(), side).into())
    }

    fn render_list(
        &mut self,
        screen: Rect,
        buf: &mut Buffer,
        comparison: &BranchComparison,
        cx: &OverlayCx<'_>,
    ) {
        let rows = self.rows(comparison, cx);
        let width = screen.width.saturating_sub(6);
        let headlines = self.headlines.iter().flat_map(|(_, lines)| lines).cloned().collect();
        let summary = [summary(comparison, cx.view), workload_lines(comparison, MAX_WORKLOADS), headlines]
            .concat()
            .join("\n");
        let summary = cx.shorten_names(&summary);
        let max_summary = screen.height / if rows.n_all() == 0 { 2 } else { 3 };
        let n_summary = text::length(text::wrap(&summary, usize::from(width)).len()).min(max_summary);

        let n_rows = text::length(rows.n_all());
        let n_below = if n_rows == 0 { 2 } else { n_rows.saturating_add(REASONS + 5) };
        let size = (width + 2, n_summary.saturating_add(n_below));
        let inner = dialog(screen, size, 30, &Line::from(title(comparison)), buf, cx);
        if inner.height < 3 {
            return;
        }
        put_wrapped(
            Rect { height: n_summary.min(inner.height - 1), ..inner },
            buf,
            &summary,
            0,
            Role::Text,
            cx,
        );

        let can_open = self.table.selected(&rows).is_some_and(ComparedPod::has_any_cycle);
        let hints = [
            (Action::Accept, "open the cycle on each side"),
            (Action::ShowReport, "totals"),
            (Action::Close, "close"),
        ];
        let last_line = Rect { y: inner.bottom() - 1, height: 1, ..inner };
        put_hints(last_line, buf, &hints[usize::from(!can_open)..], CONTEXTS, cx);

        let Some(available) = inner.height.checked_sub(n_summary + 3) else { return };
        let n_reasons = REASONS.min(available / 2);
        let table = Rect { y: inner.y + n_summary + 1, height: available - n_reasons, ..inner };
        put_table(table, buf, &mut self.table, (&columns(comparison), &rows), "", cx);

        if let Some(ComparedPod { difference, .. }) = self.table.selected(&rows) {
            let mut lines = explanation(difference, &names(comparison));
            let has_attempt = difference.preempted.is_none() && difference.cycle().is_some();
            let attempt =
                if has_attempt { format!(", attempt {}", difference.attempt) } else { String::new() };
            lines.insert(0, format!("{}{attempt}", difference.pod));

            let area = Rect { y: table.bottom() + 1, height: n_reasons, ..inner };
            put_wrapped(area, buf, &cx.shorten_names(&lines.join("\n")), 0, Role::Text, cx);
        }
    }
}

/// Draws the explanation of a pod below its cycle on one side.
fn render_docked(area: Rect, buf: &mut Buffer, pod: &ComparedPod<'_>, side: usize, cx: &OverlayCx<'_>) {
    let names = names(pod.comparison);
    let title = format!("above: {} in {}", pod.difference.pod, names[side]);

    clear(area, buf, cx);
    let title = Line::styled(title, cx.theme.style(Role::TitleFocused));
    let inner = frame::frame(area, buf, &title, cx.theme.style(Role::OverlayBorder), cx.glyphs);
    if inner.is_empty() {
        return;
    }

    let lines = Rect::new(inner.x + 1, inner.y, inner.width.saturating_sub(2), inner.height - 1);
    put_wrapped(
        lines,
        buf,
        &cx.shorten_names(&explanation(pod.difference, &names).join("\n")),
        0,
        Role::Text,
        cx,
    );

    let other = format!("show {}", names[1 - side]);
    let hints = [(Action::Accept, &*other), (Action::Close, "back to the list"), (Action::Stay, "stay here")];
    let last_line = Rect { y: lines.bottom(), height: 1, ..lines };
    put_hints(last_line, buf, &hints[usize::from(!pod.has_cycle(1 - side))..], CONTEXTS, cx);
}

impl Overlay for CompareOverlay {
    fn contexts(&self) -> &'static [Context] {
        CONTEXTS
    }

    fn handle(&mut self, action: Action, cx: &OverlayCx<'_>) -> OverlayOutcome {
        let Some((_, comparison)) = &cx.view.comparison else { return OverlayOutcome::Close };
        let rows = self.rows(comparison, cx);

        match (action, &self.opened) {
            (Action::Accept, _) => match self.table.selected(&rows) {
                Some(pod) => self.open_next(pod, cx.view),
                None => OverlayOutcome::Close,
            },
            (Action::Close, _) => self
                .opened
                .take()
                .map_or(OverlayOutcome::Close, |opened| OverlayOutcome::SendCommand(opened.leave)),
            (Action::ShowReport, None) => OverlayOutcome::ShowContents,
            (Action::Stay, Some(OpenedCycle { from, .. })) => {
                let here = cx.view.position.branch;
                OverlayOutcome::Warn(format!(
                    "now on branch {here}; :branch {from} returns to the end of yours"
                ))
            }
            (_, None) if self.table.handle(action, &rows) => OverlayOutcome::Changed,
            _ => OverlayOutcome::Ignored,
        }
    }

    fn docked_height(&self, screen: Rect, _view: &SessionView) -> u16 {
        if self.opened.is_some() { DOCKED_HEIGHT.min(screen.height / 2) } else { 0 }
    }

    fn contents(&mut self, cx: &OverlayCx<'_>) -> Contents {
        let Some((_, comparison)) = &cx.view.comparison else { return Contents::from_lines("compare", "") };
        let names = names(comparison);
        let [a, b] = labels(comparison);

        Contents::new(title(comparison), |out| {
            for paragraph in summary(comparison, cx.view) {
                out.paragraph(paragraph);
            }
            out.items(1, workload_lines(comparison, usize::MAX));

            out.gap();
            match report(comparison) {
                Some(report) => report.write_totals(out),
                None => out.paragraph(NO_TOTALS),
            }

            out.gap();
            for compared in pods(comparison) {
                let row = cx.with_pane_cx(|cx| compared.row(cx));
                let cells: Vec<String> = row.cells.iter().map(|cell| cell.line.to_string()).collect();
                if let [pod, first, second, cycle, cause] = &cells[..] {
                    out.paragraph(format!("{pod}: {a} {first}, {b} {second}, cycle {cycle}: {cause}"));
                }
                out.items(1, explanation(compared.difference, &names));
            }
        })
    }

    fn render(&mut self, screen: Rect, buf: &mut Buffer, cx: &OverlayCx<'_>) {
        let Some((number, comparison)) = &cx.view.comparison else { return };
        if self.headlines.as_ref().is_none_or(|(known, _)| known != number) {
            self.headlines = Some((*number, headlines(comparison)));
        }

        let Some(side) = self.opened.as_ref().map(|opened| opened.side) else {
            return self.render_list(screen, buf, comparison, cx);
        };

        let screen = screen.intersection(buf.area);
        let height = self.docked_height(screen, cx.view);
        let rows = self.rows(comparison, cx);
        if let Some(pod) = self.table.selected(&rows) {
            render_docked(Rect { y: screen.bottom() - height, height, ..screen }, buf, pod, side, cx);
        }
    }
}
