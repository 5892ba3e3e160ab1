//! The nodes pane, which is either the map or the table.

use schedscope_recording::SavedPane;

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::text::Line;

use super::{Grouping, NodeMap};
use crate::action::{Action, Context};
use crate::panes::nodes::NodesPane;
use crate::panes::{Content, Cx, Outcome, Pane, PaneId, Subject};

/// Shows the map, or the table of nodes. They share the filter and the selected node.
#[derive(Debug, Default)]
pub struct MapOrTable {
    map: NodeMap,
    table: NodesPane,
    is_table: bool,
}

impl MapOrTable {
    fn shown(&self) -> &dyn Pane {
        if self.is_table { &self.table } else { &self.map }
    }

    fn shown_mut(&mut self) -> &mut dyn Pane {
        if self.is_table { &mut self.table } else { &mut self.map }
    }
}

impl Pane for MapOrTable {
    fn id(&self) -> PaneId {
        PaneId::Nodes
    }

    fn title(&self, cx: &Cx<'_>) -> Line<'static> {
        self.shown().title(cx)
    }

    fn content(&self, width: u16, cx: &Cx<'_>) -> Content {
        self.shown().content(width, cx)
    }

    fn contexts(&self) -> &'static [Context] {
        self.shown().contexts()
    }

    fn handle(&mut self, action: Action, cx: &Cx<'_>) -> Outcome {
        if action != Action::NextMode {
            return self.shown_mut().handle(action, cx);
        }
        let selected = self.selected(cx);
        self.on_hide();
        self.is_table = !self.is_table;
        if let Some(subject) = selected {
            self.reveal(&subject, cx);
        }
        Outcome::Changed
    }

    fn render(&mut self, area: Rect, buf: &mut Buffer, cx: &Cx<'_>) {
        self.shown_mut().render(area, buf, cx);
    }

    fn on_hide(&mut self) {
        self.shown_mut().on_hide();
    }

    fn accessible_text(&self) -> Option<Vec<String>> {
        self.shown().accessible_text()
    }

    fn hit(&mut self, position: Position, cx: &Cx<'_>) -> Outcome {
        self.shown_mut().hit(position, cx)
    }

    fn save(&self, _cx: &Cx<'_>) -> SavedPane {
        SavedPane::in_mode(if self.is_table { "table" } else { "" })
    }

    fn restore(&mut self, saved: &SavedPane, _cx: &Cx<'_>) {
        self.is_table = saved.mode == "table";
    }

    fn set_filter(&mut self, filter: Option<&str>) {
        self.map.set_filter(filter);
        self.table.set_filter(filter);
    }

    fn sort_by_initial(&mut self, initial: char) -> bool {
        self.shown_mut().sort_by_initial(initial)
    }

    fn set_grouping(&mut self, grouping: Grouping) {
        self.is_table = false;
        self.map.set_grouping(grouping);
    }

    fn reveal(&mut self, subject: &Subject, cx: &Cx<'_>) -> bool {
        self.shown_mut().reveal(subject, cx)
    }

    fn has_no_row(&self) -> bool {
        self.shown().has_no_row()
    }

    fn selected(&self, cx: &Cx<'_>) -> Option<Subject> {
        self.shown().selected(cx)
    }
}
