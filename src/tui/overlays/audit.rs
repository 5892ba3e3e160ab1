//! The page of an audit: its verdict, the harmed workloads, and a map of the nodes by their worst result.

use ratatui::buffer::Buffer;
use ratatui::layout::{Layout, Rect};
use ratatui::text::Line;

use schedscope_analysis::audit::{AuditReport, Exposure, document, text as sentences};
use schedscope_analysis::whatif::Harm;
use schedscope_session::{AnalysisCommand, SessionCommand, SessionView, WhatIfRequest};

use super::what_if::{CONTEXTS, MIN_MAP_ROWS, WIDTH, map_height, put_map, verdict_role};
use super::{
    Contents, Overlay, OverlayCx, OverlayOutcome, ResultArea, put_hints, put_table, put_wrapped,
    result_dialog,
};
use crate::action::{Action, Context};
use crate::panes::Cx;
use crate::panes::map::{NodeMap, finished_audit};
use crate::theme::Role;
use crate::widgets::grid::{self, GridColumn, cell};
use crate::widgets::table::{Item, Table};
use crate::widgets::text;

const COLUMNS: [GridColumn; 4] = [
    GridColumn::left("HARM"),
    GridColumn::name("WORKLOAD"),
    GridColumn::left("CAUSE"),
    GridColumn::text("WHEN"),
];
/// The lines for the selected row. They do not vary, so that the map stays in place.
const DETAIL_ROWS: u16 = 3;
/// The number of table rows that get space before the map gets any.
const FIRST_ROWS: u16 = 12;

/// A workload of a finding, with its rank.
struct Row<'a>(usize, &'a Exposure);

impl Item for Row<'_> {
    type Key = usize;

    fn key(&self) -> usize {
        self.0
    }

    fn row(&self, cx: &Cx<'_>) -> grid::Row {
        let problem = &self.1.problem;
        let role = if problem.harm < Harm::Degraded { Role::StatusError } else { Role::Warning };
        let workload = sentences::subject(problem);
        let occasions = sentences::occasions(self.1);
        let cells = [
            (problem.harm.code(), role),
            (&workload, Role::Name),
            (problem.cause.code(), Role::Text),
            (&occasions, Role::Text),
        ];
        grid::Row::new(cells.map(|(text, role)| cell(text, cx.theme.style(role))).into())
    }
}

/// The audit overlay. It stays below the what-if for a finding, and draws nothing meanwhile.
#[derive(Default)]
pub(crate) struct AuditOverlay {
    table: Table<usize>,
    map: NodeMap,
}

fn rows(report: &AuditReport) -> Vec<Row<'_>> {
    let exposures = report.findings.iter().flat_map(|finding| &finding.exposures);
    exposures.enumerate().map(|(rank, exposure)| Row(rank, exposure)).collect()
}

/// Starts with why an autoscaler keeps a removable node, which qualifies the headline.
fn notes(report: &AuditReport) -> String {
    let kept =
        report.removal.iter().flat_map(|plan| &plan.kept).map(|(node, blocker)| format!("{node}: {blocker}"));
    let unmet = report.unmet_rules.iter().map(|rule| format!("Unmet rule of {}.", rule.line()));

    let mut notes = Vec::from_iter(first_of(kept));
    notes.extend(first_of(unmet));
    notes.extend(sentences::notes(report));
    notes.join(" ")
}

fn first_of(mut sentences: impl Iterator<Item = String>) -> Option<String> {
    let first = sentences.next()?;
    Some(match sentences.count() {
        0 => first,
        n => format!("{first} The report lists {n} more."),
    })
}

impl Overlay for AuditOverlay {
    fn contexts(&self) -> &'static [Context] {
        CONTEXTS
    }

    fn is_obsolete(&self, view: &SessionView) -> bool {
        view.what_if.is_none()
    }

    fn handle(&mut self, action: Action, cx: &OverlayCx<'_>) -> OverlayOutcome {
        let rows = finished_audit(cx.view).map(rows).unwrap_or_default();
        let rows = cx.with_pane_cx(|cx| self.table.arrange(rows, cx));
        match (action, self.table.selected(&rows)) {
            (Action::Close, _) => {
                OverlayOutcome::Session(SessionCommand::Analyze(AnalysisCommand::DiscardWhatIf))
            }
            (Action::ShowReport, _) => OverlayOutcome::ShowContents,
            (Action::Accept, Some(Row(_, exposure))) => OverlayOutcome::SendCommand(SessionCommand::Analyze(
                AnalysisCommand::WhatIf(WhatIfRequest::new(exposure.disruptions[0].change())),
            )),
            _ if self.table.handle(action, &rows) => OverlayOutcome::Changed,
            _ => OverlayOutcome::Ignored,
        }
    }

    fn contents(&mut self, cx: &OverlayCx<'_>) -> Contents {
        let Some(report) = finished_audit(cx.view) else { return Contents::from_lines("audit", "") };

        // The console has no command line that loads its state again.
        Contents::of_analysis("audit", &report.warnings, true, |out| document::write(out, report, &|_| None))
    }

    fn render(&mut self, screen: Rect, buf: &mut Buffer, cx: &OverlayCx<'_>) {
        let Some(report) = finished_audit(cx.view) else { return };
        let rows = cx.with_pane_cx(|cx| self.table.arrange(rows(report), cx));

        let width = WIDTH.min(screen.width.saturating_sub(4));
        let removable = report.removal.as_ref().map(|plan| format!(" {}.", sentences::removable(plan)));
        let headline = sentences::summary(report) + &removable.unwrap_or_default();
        let notes = notes(report);

        let [n_headline, n_notes] = [&headline, &notes]
            .map(|it| text::length(text::wrap(it, usize::from(width.saturating_sub(2))).len()));
        let n_rows = text::length(rows.len()).max(1).saturating_add(1);
        let n_detail = if rows.is_empty() { 0 } else { DETAIL_ROWS };
        let n_text = n_headline + n_detail + n_notes + 1;
        let n_map = map_height(&self.map, screen, width, cx);
        let size = (width, n_rows.saturating_add(n_text + n_map));
        let area = ResultArea { size, top: 20, n_essential: size.1 - n_map };
        let inner = result_dialog(screen, area, &Line::from("audit"), &report.warnings, buf, cx);

        let left = inner.height.saturating_sub(n_text);
        let n_map = n_map.min(left.saturating_sub(n_rows.min(FIRST_ROWS)));
        let n_map = if n_map >= MIN_MAP_ROWS { n_map } else { 0 };
        let [top, table, detail, map, bottom, hints] =
            Layout::vertical([n_headline, left - n_map, n_detail, n_map, n_notes, 1]).areas(inner);

        put_wrapped(top, buf, &headline, 0, verdict_role(report.verdict()), cx);
        put_table(table, buf, &mut self.table, (&COLUMNS, &rows), "No findings.", cx);

        let mut actions = vec![(Action::ShowReport, "report"), (Action::Close, "close")];
        if let Some(Row(rank, exposure)) = self.table.selected(&rows) {
            let advice = sentences::advice(&exposure.problem).unwrap_or_default();
            let importance = sentences::importance(exposure).map(|it| format!(" ({it})")).unwrap_or_default();
            let body = format!(
                "{} of {}{importance}: {} {advice}",
                rank + 1,
                rows.len(),
                sentences::evidence(exposure)
            );
            put_wrapped(detail, buf, &body, 0, Role::Text, cx);
            actions.insert(0, (Action::Accept, "show its what-if"));
        }

        put_map(map, buf, &mut self.map, cx);
        put_wrapped(bottom, buf, &notes, 0, Role::Muted, cx);
        put_hints(hints, buf, &actions, CONTEXTS, cx);
    }
}
