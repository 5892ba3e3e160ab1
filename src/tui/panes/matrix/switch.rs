//! The nodes of the Step view, which are either the matrix or the map.

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::text::Line;

use schedscope_recording::SavedPane;
use schedscope_session::RunState;

use super::{MatrixPane, Points};
use crate::action::{Action, Context};
use crate::panes::map::{Grouping, NodeMap};
use crate::panes::{CellKind, Content, Cx, Outcome, Pane, PaneId, Subject};

/// Whether the user has selected the matrix or the map.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Choice {
    /// The map until Filter has run and for the victims of a preemption, and otherwise the matrix.
    #[default]
    Automatic,
    Map,
    /// The matrix for the cycle with this number.
    Matrix(u64),
}

/// Shows the matrix or the map, so that no node is listed twice. They share the filter and the selected node.
#[derive(Debug, Default)]
pub struct MatrixOrMap {
    matrix: MatrixPane,
    map: NodeMap,
    choice: Choice,
    is_map: bool,
}

impl MatrixOrMap {
    /// Creates the pane in the mode that shows the map.
    pub(crate) fn showing_map() -> Self {
        Self { choice: Choice::Map, ..Self::default() }
    }

    fn needs_map(&self, cx: &Cx<'_>) -> bool {
        // Plain mode has no screen, and prints the pane that the user names.
        if self.choice == Choice::Map || cx.shown.is_empty() {
            return self.choice == Choice::Map;
        }
        let Some(trace) = &cx.view.scheduler.cycle else { return true };

        let is_requested = self.choice == Choice::Matrix(trace.number) || self.matrix.settings.query.is_on();
        let is_preempting = trace.preemption().is_some_and(|evidence| evidence.selected.is_some());
        // A running session would alternate between the two.
        cx.view.run_state == RunState::Paused && (trace.filter.is_none() || is_preempting && !is_requested)
    }

    fn sync(&mut self, cx: &Cx<'_>) {
        if self.is_map != self.needs_map(cx) {
            self.on_hide();
            self.is_map = !self.is_map;
        }
    }

    fn shown(&self) -> &dyn Pane {
        if self.is_map { &self.map } else { &self.matrix }
    }

    fn shown_mut(&mut self) -> &mut dyn Pane {
        if self.is_map { &mut self.map } else { &mut self.matrix }
    }

    /// Goes from the verdicts to the map, and from there to the next mode of the matrix.
    fn next_mode(&mut self, cx: &Cx<'_>) -> Outcome {
        let Some(trace) = &cx.view.scheduler.cycle else { return Outcome::Ignored };
        let is_filter = self.matrix.kind(trace) == CellKind::Filter;
        if !self.is_map && !is_filter {
            return self.matrix.handle(Action::NextMode, cx);
        }

        let node = self.selected(cx).and_then(|subject| subject.node().cloned());
        if self.is_map && is_filter && trace.score.is_some() {
            self.matrix.next_mode(trace);
        }
        self.choice = if self.is_map { Choice::Matrix(trace.number) } else { Choice::Map };

        self.sync(cx);
        if let Some(node) = node {
            self.reveal(&Subject::Node(node), cx);
        }
        Outcome::Changed
    }
}

impl Pane for MatrixOrMap {
    fn id(&self) -> PaneId {
        PaneId::Matrix
    }

    fn title(&self, cx: &Cx<'_>) -> Line<'static> {
        self.shown().title(cx)
    }

    fn content(&self, width: u16, cx: &Cx<'_>) -> Content {
        if self.needs_map(cx) { self.map.content(width, cx) } else { self.matrix.content(width, cx) }
    }

    fn contexts(&self) -> &'static [Context] {
        self.matrix.contexts()
    }

    fn handle(&mut self, action: Action, cx: &Cx<'_>) -> Outcome {
        self.sync(cx);
        match action {
            Action::NextMode => self.next_mode(cx),
            // The map would go to the load, which belongs to the overview.
            Action::Back => Outcome::Ignored,
            _ => self.shown_mut().handle(action, cx),
        }
    }

    fn render(&mut self, area: Rect, buf: &mut Buffer, cx: &Cx<'_>) {
        self.sync(cx);
        self.shown_mut().render(area, buf, cx);
    }

    fn n_hidden(&self) -> usize {
        self.shown().n_hidden()
    }

    fn on_hide(&mut self) {
        self.shown_mut().on_hide();
    }

    fn accessible_text(&self) -> Option<Vec<String>> {
        self.shown().accessible_text()
    }

    fn cells(&self) -> Vec<(Rect, Subject)> {
        self.shown().cells()
    }

    fn hit(&mut self, position: Position, cx: &Cx<'_>) -> Outcome {
        self.shown_mut().hit(position, cx)
    }

    fn save(&self, cx: &Cx<'_>) -> SavedPane {
        let Some(trace) = &cx.view.scheduler.cycle else { return SavedPane::default() };
        let is_chosen = self.matrix.settings.chosen.is_some_and(|(cycle, _)| cycle == trace.number)
            || self.choice == Choice::Matrix(trace.number);

        SavedPane::in_mode(match self.matrix.kind(trace) {
            _ if self.choice == Choice::Map => "map",
            CellKind::Filter if is_chosen => "filter",
            CellKind::Score if self.matrix.points != Points::default() => self.matrix.points.as_str(),
            CellKind::Filter | CellKind::Score => "",
        })
    }

    fn restore(&mut self, saved: &SavedPane, cx: &Cx<'_>) {
        let Some(trace) = &cx.view.scheduler.cycle else { return };
        match saved.mode.as_str() {
            "map" => self.choice = Choice::Map,
            "filter" => {
                self.choice = Choice::Matrix(trace.number);
                self.matrix.settings.chosen = Some((trace.number, CellKind::Filter));
            }
            points => self.matrix.points = points.parse().unwrap_or_default(),
        }
    }

    fn set_filter(&mut self, filter: Option<&str>) {
        self.matrix.set_filter(filter);
        self.map.set_filter(filter);
    }

    fn set_grouping(&mut self, grouping: Grouping) {
        self.map.set_grouping(grouping);
    }

    fn reveal(&mut self, subject: &Subject, cx: &Cx<'_>) -> bool {
        if matches!(subject, Subject::Cell { .. })
            && let Some(trace) = &cx.view.scheduler.cycle
        {
            self.choice = Choice::Matrix(trace.number);
        }

        self.sync(cx);
        self.shown_mut().reveal(subject, cx)
    }

    fn has_no_row(&self) -> bool {
        self.shown().has_no_row()
    }

    fn selected(&self, cx: &Cx<'_>) -> Option<Subject> {
        self.shown().selected(cx)
    }
}
