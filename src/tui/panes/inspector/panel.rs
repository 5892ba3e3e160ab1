//! The interface of the inspector's panels, and the lines that they consist of.

use ratatui::layout::Rect;
use ratatui::text::{Line, Span};

use schedscope_analysis::traces::DecisionMode;

use crate::panes::predicted::cycle_decision;
use crate::panes::{Cx, Subject};
use crate::theme::Role;
use crate::widgets::grid::{self, Cell, Grid, GridColumn};
use crate::widgets::text;

/// A titled part of the inspector. It builds lines; the pane places, scrolls, filters and selects them.
pub(super) trait Panel {
    /// Returns the contents for a width. `is_expanded` requests the lines that only a large panel has room for.
    fn body(&self, width: usize, is_expanded: bool, cx: &Cx<'_>) -> Body;

    /// Returns the lines that unfold below the selected row.
    fn details(&self, _subject: &Subject, _cx: &Cx<'_>) -> Vec<Line<'static>> {
        Vec::new()
    }

    /// Returns the rows that the body only counts. A lesson shows those that are its evidence.
    fn folded_rows(&self, _width: usize, _cx: &Cx<'_>) -> Vec<PanelRow> {
        Vec::new()
    }

    /// Returns whether the panel gets lines before the user goes to it. The others get only those that are left.
    fn is_primary(&self) -> bool {
        true
    }

    /// Shows the state after the call that has this many calls before it, or else after the last phase.
    fn follow_call(&mut self, _n_before: Option<usize>) {}
}

/// The contents of a panel. Their size must not depend on that of the cluster.
#[derive(Default)]
pub(super) struct Body {
    /// The panel's name.
    pub name: &'static str,
    /// A one-line summary, shown after the name.
    pub summary: String,
    /// The lines that stay above the rows.
    pub heading: Vec<PanelRow>,
    /// The lines that scroll and can be selected.
    pub rows: Vec<PanelRow>,
    /// The lines that stay below the rows, most important first.
    pub notes: Vec<PanelRow>,
}

impl Body {
    /// Returns the contents of a panel whose data the session has not sent.
    pub(super) fn waiting(name: &'static str) -> Self {
        Self { name, summary: "waiting for the scheduler".to_owned(), ..Self::default() }
    }

    /// Returns the number of lines, without the title.
    pub(super) const fn height(&self) -> usize {
        self.heading.len() + self.rows.len() + self.notes.len()
    }
}

/// A line of a panel.
#[derive(Clone, Default)]
pub(super) struct PanelRow {
    /// The sanitized text.
    pub line: Line<'static>,
    /// What commands apply to while the row is selected.
    pub subject: Option<Subject>,
    /// Whether the last step changed what the line shows.
    pub is_changed: bool,
}

impl PanelRow {
    /// Creates a row from sanitized text.
    pub(super) fn new(line: impl Into<Line<'static>>) -> Self {
        Self { line: line.into(), ..Self::default() }
    }

    /// Sets the subject.
    pub(super) fn of(self, subject: Subject) -> Self {
        Self { subject: Some(subject), ..self }
    }

    /// Sets whether the row is marked as changed.
    pub(super) fn changed(self, is_changed: bool) -> Self {
        Self { is_changed, ..self }
    }
}

/// Creates a span from unsanitized text.
pub(super) fn span(text: impl AsRef<str>, role: Role, cx: &Cx<'_>) -> Span<'static> {
    text::span(text, cx.theme.style(role))
}

/// Creates a line of a label and a value, both unsanitized.
pub(super) fn labeled(label: &str, value: impl AsRef<str>, cx: &Cx<'_>) -> Line<'static> {
    Line::from(vec![span(format!("{label:<10} "), Role::Label, cx), span(value, Role::Text, cx)])
}

/// Aligns cells in columns. Returns the line of the headings, and a line for each row.
pub(super) fn table(
    columns: &[GridColumn],
    rows: impl IntoIterator<Item = Vec<Cell>>,
    width: usize,
    cx: &Cx<'_>,
) -> (PanelRow, Vec<PanelRow>) {
    let rows: Vec<grid::Row> = rows.into_iter().map(grid::Row::new).collect();
    // A grid leaves a margin on each side.
    let area = Rect::new(0, 0, text::length(width + 2), 1);
    let grid = Grid::fit(columns, &rows.iter().collect::<Vec<_>>(), area);
    let lines = rows.iter().map(|row| PanelRow::new(grid.line(row, cx)));
    (PanelRow::new(grid.heading_line(cx)), lines.collect())
}

/// Returns whether the cycle on screen is a prediction, which writes nothing to the cluster.
pub(super) fn is_predicted(cx: &Cx<'_>) -> bool {
    cx.view
        .scheduler
        .cycle
        .as_ref()
        .is_some_and(|it| cycle_decision(it.number, cx) == DecisionMode::Predicted)
}
