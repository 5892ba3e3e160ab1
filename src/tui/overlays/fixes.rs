//! Lists the fixes for a pending pod by risk, with the consequences and kubectl commands of the selected one.
//! A fix can be applied in the session to watch the pod being scheduled.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Line;

use schedscope_analysis::document::{Detail, Document};
use schedscope_analysis::explain::MissingPodsReport;
use schedscope_analysis::fix::{Fix, FixReport, document};
use schedscope_api::shell::ConnectionFlags;
use schedscope_api::summary::counted;
use schedscope_session::{AnalysisCommand, AnalysisResult, SessionCommand, SessionView};

use super::{
    Contents, Overlay, OverlayCx, OverlayOutcome, ResultArea, document_lines, put_hints, put_lines,
    put_table, put_wrapped, result_dialog,
};
use crate::action::{Action, Context};
use crate::panes::Cx;
use crate::theme::Role;
use crate::widgets::grid::{GridColumn, Row, cell};
use crate::widgets::table::{self, Item, Table};
use crate::widgets::text;

const CONTEXTS: &[Context] = &[Context::Overlay, Context::List];
const WIDTH: u16 = 120;
const COLUMNS: [GridColumn; 2] = [GridColumn::left("RISK"), GridColumn::message("FIX", 20)];
/// Maximum number of rows for the cause above the list.
const HEADER_ROWS: u16 = 4;
const SCROLL_ROWS: usize = 4;

/// The fix list overlay.
#[derive(Default)]
pub struct FixesOverlay {
    table: Table<usize>,
    /// The first visible line of the selected fix's details.
    offset: usize,
}

/// A fix with its index in the report.
impl Item for (usize, &Fix) {
    type Key = usize;

    fn key(&self) -> usize {
        self.0
    }

    fn row(&self, cx: &Cx<'_>) -> Row {
        let risk = cell(self.1.risk.to_string(), cx.theme.style(Role::Number)).ranked(self.0);
        Row::new(vec![risk, cell(self.1.title(), cx.theme.style(Role::Text))]).wrapped(usize::MAX)
    }
}

fn report(view: &SessionView) -> Option<&FixReport> {
    match view.analysis.as_ref().map(|(_, result)| result.as_ref()) {
        Some(AnalysisResult::Fix(report)) => Some(report),
        Some(AnalysisResult::MissingPods(_) | AnalysisResult::Capacity(_)) | None => None,
    }
}

impl Overlay for FixesOverlay {
    fn contexts(&self) -> &'static [Context] {
        CONTEXTS
    }

    fn handle(&mut self, action: Action, cx: &OverlayCx<'_>) -> OverlayOutcome {
        let Some(report) = report(cx.view) else { return OverlayOutcome::Close };
        let rows = cx.with_pane_cx(|cx| self.table.arrange(report.fixes.iter().enumerate(), cx));

        match (action, self.table.selected(&rows).map(Item::key)) {
            (Action::Close, _) => OverlayOutcome::Close,
            (Action::ShowReport, _) => OverlayOutcome::ShowContents,
            (Action::CopyCommands, Some(index)) => copied(report, index, &connection(cx.view)),
            (Action::Accept, Some(index)) => {
                OverlayOutcome::Session(SessionCommand::Analyze(AnalysisCommand::TryFix(index)))
            }
            (Action::PageDown, _) => {
                self.offset += SCROLL_ROWS;
                OverlayOutcome::Changed
            }
            (Action::PageUp, _) => {
                self.offset = self.offset.saturating_sub(SCROLL_ROWS);
                OverlayOutcome::Changed
            }
            _ if self.table.handle(action, &rows) => {
                self.offset = 0;
                OverlayOutcome::Changed
            }
            _ => OverlayOutcome::Ignored,
        }
    }

    fn is_obsolete(&self, view: &SessionView) -> bool {
        report(view).is_none()
    }

    fn contents(&mut self, cx: &OverlayCx<'_>) -> Contents {
        report(cx.view).map_or_else(|| Contents::from_lines("fixes", ""), |report| contents(report, cx.view))
    }

    fn render(&mut self, screen: Rect, buf: &mut Buffer, cx: &OverlayCx<'_>) {
        let Some(report) = report(cx.view) else { return };
        let rows = cx.with_pane_cx(|cx| self.table.arrange(report.fixes.iter().enumerate(), cx));
        let width = WIDTH.min(screen.width.saturating_sub(6));
        let connection = connection(cx.view);
        let pages: Vec<_> =
            report.fixes.iter().map(|fix| details(fix, report, &connection, width, cx)).collect();
        let summary = text::clean(&document::headline(report)).into_owned();
        let n_header = text::length(text::wrap(&summary, usize::from(width)).len()).min(HEADER_ROWS);
        // The longest fix sets the height, so that the dialog does not move with the selection.
        let n_details = text::length(pages.iter().map(Vec::len).max().unwrap_or(0));
        let n_fixes = text::length(cx.with_pane_cx(|cx| table::height(&COLUMNS, &rows, width + 2, cx)));
        let size = (width + 2, n_fixes.saturating_add(n_details).saturating_add(n_header + 3));
        let title = Line::from(text::clean(&title(report)).into_owned());
        let inner = result_dialog(
            screen,
            ResultArea { size, top: 30, n_essential: 0 },
            &title,
            &report.warnings,
            buf,
            cx,
        );
        let Some(available) = inner.height.checked_sub(n_header + 2) else { return };
        put_wrapped(Rect { height: n_header, ..inner }, buf, &summary, 0, Role::Text, cx);
        let height = n_fixes.min(available - n_details.min(available * 2 / 3));
        let list = Rect { y: inner.y + n_header, height, ..inner };
        put_table(list, buf, &mut self.table, (&COLUMNS, &rows), "", cx);

        let page = self
            .table
            .selected(&rows)
            .and_then(|(index, _)| pages.get(*index))
            .map_or(&[][..], Vec::as_slice);
        let n_visible = usize::from(available - list.height);
        self.offset = self.offset.min(page.len().saturating_sub(n_visible));
        let area = Rect { y: list.bottom() + 1, height: available - list.height, ..inner };
        put_lines(area, buf, page, self.offset, cx);

        let mut hints = vec![
            (Action::Accept, "apply here"),
            (Action::CopyCommands, "copy"),
            (Action::ShowReport, "report"),
            (Action::Close, "close"),
        ];
        let n_below = page.len().saturating_sub(self.offset + n_visible);
        let more = format!("{} {}", cx.glyphs.ellipsis, counted(n_below, "more line"));
        hints.extend((n_below > 0).then_some((Action::PageDown, more.as_str())));
        put_hints(Rect { y: inner.bottom() - 1, height: 1, ..inner }, buf, &hints, CONTEXTS, cx);
    }
}

/// Returns the flags that select the live cluster, also in a fork of it.
pub(crate) fn connection(view: &SessionView) -> ConnectionFlags {
    view.live.as_ref().map(|live| live.operator.kubectl.clone()).unwrap_or_default()
}

/// Returns the report of `schedscope fix -v`.
pub(crate) fn contents(report: &FixReport, view: &SessionView) -> Contents {
    let connection = connection(view);
    Contents::of_analysis(title(report), &report.warnings, false, |out| {
        document::write(out, report, &connection)
    })
}

/// Returns the report of `schedscope fix -v` for a workload whose pods are not created.
pub(crate) fn contents_for_workload(report: &MissingPodsReport, view: &SessionView) -> Contents {
    let connection = connection(view);
    Contents::of_analysis(format!("fixes for {}", report.workload), &report.warnings, false, |out| {
        document::write_missing_pods(out, report, &connection)
    })
}

fn title(report: &FixReport) -> String {
    if let Some(placement) = &report.summary.placement {
        return format!("placement of {}", placement.workload);
    }
    format!("fixes for {}", report.pod)
}

/// Returns the lines that describe a fix.
fn details(
    fix: &Fix,
    report: &FixReport,
    connection: &ConnectionFlags,
    width: u16,
    cx: &OverlayCx<'_>,
) -> Vec<Line<'static>> {
    let page = Document::build(Detail::Full, |out| document::write_selected(out, fix, report, connection));
    document_lines(&page, width, cx)
}

fn copied(report: &FixReport, index: usize, connection: &ConnectionFlags) -> OverlayOutcome {
    // The details of the fix show why it has no commands.
    let Some(Ok(commands)) = report.fixes.get(index).map(|fix| fix.commands(connection)) else {
        return OverlayOutcome::Ignored;
    };
    let message = match commands.as_slice() {
        [] => return OverlayOutcome::Ignored,
        [only] => format!("copied {only}"),
        several => format!("copied {} commands", several.len()),
    };
    OverlayOutcome::Copy(commands.join("\n"), message)
}
