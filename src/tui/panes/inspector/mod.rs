//! The inspector: the scheduler's internal structures as a stack of panels below the phases of the cycle.
//!
//! Everything that it marks as changed is derived from the position's own state, so a step back shows the same
//! screen as the step that first led there.

mod calls;
mod cycle_state;
mod framework;
mod nodes;
mod order;
mod panel;
mod queue;
mod stepper;

use schedscope_recording::SavedPane;

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};
use ratatui::style::Style;
use ratatui::text::Line;

use super::cycle::pipeline;
use super::find::Find;
use super::{Cx, Outcome, Pane, PaneId, Subject};
use crate::action::{Action, Context};
use crate::lessons::EvidenceRow;
use crate::panes::predicted::cycle_name;
use crate::theme::Role;
use crate::widgets::cursor::Cursor;
use crate::widgets::share::{Demand, grow, share};
use crate::widgets::{frame, table, text};
use panel::{Body, Panel, PanelRow, span};
use stepper::{CallStepper, CurrentCall};

/// The columns before a line, for the mark of a change.
const GUTTER: u16 = 2;
/// The height from which there is room to expand every panel.
const EXPANDED_FROM: u16 = 56;
/// The number of lines below which panels that share them would show little but their headings.
const SHARED_FROM: u16 = 12;
/// The number of rows that stay visible while the details of one unfold.
const ROWS_KEPT: usize = 3;
/// The index of the panel of calls. It shares the pane with the one before it while the user steps through calls.
const CALLS: usize = 1;
/// The names by which lessons refer to the panels, in their order.
pub(crate) const PANEL_NAMES: [&str; 6] = ["state", "calls", "cache", "queue", "order", "framework"];
/// The saved mode while the user steps through plugin calls.
const IN_CALL: &str = "call";

/// A panel with its selection.
struct Slot {
    panel: Box<dyn Panel>,
    cursor: Cursor<usize>,
    /// Whether the user has moved the cursor. Until then it is on the first row with a subject, a changed one if any.
    has_moved: bool,
}

/// The inspector pane.
pub struct InspectorPane {
    slots: Vec<Slot>,
    /// The index of the focused panel.
    focus: usize,
    /// Whether the user has gone to the focused panel, which then gets its lines before any other.
    is_chosen: bool,
    /// The panel that a lesson asks about, and its rows that stay in view. One panel is then shown at a time.
    question: Option<(usize, Vec<EvidenceRow>)>,
    find: Find,
    stepper: CallStepper,
    /// Whether the user has stepped into a phase.
    is_in_phase: bool,
    /// The size that was last drawn.
    area: Rect,
    /// The lines that were last drawn, each with its panel and its row if it is one.
    drawn: Vec<(u16, usize, Option<usize>)>,
}

impl Default for InspectorPane {
    fn default() -> Self {
        let panels: Vec<Box<dyn Panel>> = vec![
            Box::new(cycle_state::CycleStatePanel::default()),
            Box::new(calls::CallsPanel::default()),
            Box::new(nodes::NodesPanel),
            Box::new(queue::QueuePanel),
            Box::new(order::OrderPanel),
            Box::new(framework::FrameworkPanel),
        ];
        let slot = |panel| Slot { panel, cursor: Cursor::default(), has_moved: false };

        Self {
            slots: panels.into_iter().map(slot).collect(),
            focus: 0,
            is_chosen: false,
            question: None,
            find: Find::default(),
            stepper: CallStepper::Out,
            is_in_phase: false,
            area: Rect::ZERO,
            drawn: Vec::new(),
        }
    }
}

impl InspectorPane {
    /// Creates the pane with the space given to the panel of this name, or shared if there is no such panel.
    pub(crate) fn showing(panel: &str, evidence: Vec<EvidenceRow>) -> Self {
        let index = PANEL_NAMES.iter().position(|name| *name == panel);
        Self {
            focus: index.unwrap_or(0),
            is_chosen: index.is_some(),
            question: if evidence.is_empty() { None } else { index.map(|index| (index, evidence)) },
            ..Self::default()
        }
    }

    fn is_evidence(&self, line: &Line<'_>) -> bool {
        self.question.iter().flat_map(|(_, evidence)| evidence).any(|it| it.matches(&line.to_string()))
    }

    /// Returns the width of a panel's lines.
    fn width(&self) -> u16 {
        self.area.width.saturating_sub(GUTTER + 1)
    }

    /// Builds a panel's contents, with only the lines that pass the filter.
    fn body(&self, index: usize, cx: &Cx<'_>) -> Body {
        let is_expanded =
            self.is_chosen && index == self.focus || self.find.is_on() || self.area.height >= EXPANDED_FROM;
        let mut body = self.slots[index].panel.body(self.width().into(), is_expanded, cx);

        if self.question.as_ref().is_some_and(|(panel, _)| *panel == index) {
            let folded = self.slots[index].panel.folded_rows(self.width().into(), cx);
            body.rows.extend(folded.into_iter().filter(|row| self.is_evidence(&row.line)));
            body.notes.sort_by_key(|note| !self.is_evidence(&note.line));
        }

        if self.find.is_on() {
            for rows in [&mut body.rows, &mut body.notes] {
                rows.retain(|row| self.find.matches([row.line.to_string().trim()]));
                rows.iter_mut().for_each(|row| self.find.highlight(&mut row.line, cx));
            }
            if body.rows.is_empty() {
                body.heading.clear();
            }
        }

        body
    }

    /// Returns the selected row among the rows of a panel.
    fn selected_row(&self, index: usize, rows: &[PanelRow]) -> Option<usize> {
        if self.is_in_phase && index == CALLS {
            return rows.len().checked_sub(1);
        }
        let Slot { cursor, has_moved, .. } = &self.slots[index];
        let with_subject = |is_changed: bool| {
            rows.iter().position(|row| row.subject.is_some() && row.is_changed == is_changed)
        };
        let evidence = || rows.iter().rposition(|row| self.is_evidence(&row.line));
        let first = || evidence().or_else(|| with_subject(true)).or_else(|| with_subject(false));
        let row = if *has_moved { cursor.index() } else { first() };
        Some(row.unwrap_or(0).min(rows.len().checked_sub(1)?))
    }

    /// Brings a panel's cursor up to date with its rows. Without the focus, it goes to the first changed row.
    fn sync(&mut self, index: usize, rows: &[PanelRow]) {
        let follows = index != self.focus && !self.slots[index].has_moved;
        let changed = if follows { rows.iter().position(|row| row.is_changed) } else { None };
        let row = changed.or_else(|| self.selected_row(index, rows)).unwrap_or(0);

        let cursor = &mut self.slots[index].cursor;
        cursor.sync(rows.len(), |row| row);
        cursor.select(row, |row| row);
    }

    fn choose(&mut self, index: usize) {
        let n_shown = if self.is_in_phase { CALLS + 1 } else { self.slots.len() };
        self.focus = index % n_shown;
        self.is_chosen = true;
    }

    /// Passes the current call to the panels. Stepping in focuses the calls, and stepping out the panel of the
    /// question or else the CycleState.
    fn sync_stepper(&mut self, cx: &Cx<'_>) {
        let n_before = self.stepper.sync(cx);
        self.slots.iter_mut().for_each(|slot| slot.panel.follow_call(n_before));
        if self.is_in_phase != n_before.is_some() {
            self.is_in_phase = n_before.is_some();
            (self.focus, self.is_chosen) = match &self.question {
                _ if self.is_in_phase => (CALLS, false),
                Some((index, _)) => (*index, true),
                None => (0, false),
            };
            self.slots[0].has_moved = false;
        }
    }

    fn step(&mut self, action: Action, cx: &Cx<'_>) -> Outcome {
        self.sync_stepper(cx);
        let is_on_calls = self.focus == CALLS;
        let action = match action {
            Action::SelectNext if is_on_calls && self.is_in_phase => Action::StepInto,
            Action::SelectPrevious if is_on_calls && self.is_in_phase => Action::BackPhase,
            action => action,
        };
        let phase = match self.selected(cx) {
            Some(Subject::Phase(phase)) if is_on_calls && self.is_chosen => Some(phase),
            _ => None,
        };
        let outcome = self.stepper.handle(action, phase, cx);
        self.sync_stepper(cx);
        outcome
    }

    /// Divides the lines among panels that need these numbers of lines, titles included.
    fn heights(&self, total: u16, needs: &[usize]) -> Vec<u16> {
        if self.is_in_phase {
            // Fixed, so that the calls do not move when an entry unfolds.
            return vec![total / 2, total - total / 2];
        }
        if self.question.is_some() && !self.find.is_on() {
            return (0..needs.len()).map(|index| if index == self.focus { total } else { 0 }).collect();
        }

        let demands = |lines: &dyn Fn(usize, u16) -> u16| -> Vec<Demand> {
            let demand = |(index, need): (usize, &usize)| Demand {
                lines: lines(index, text::length(*need)),
                weight: if index == self.focus { 3 } else { 2 },
            };
            needs.iter().enumerate().map(demand).collect()
        };
        let is_primary = |index: usize| self.find.is_on() || self.slots[index].panel.is_primary();

        if total < SHARED_FROM {
            // One panel after the other, from the focus on.
            let mut heights = vec![0; needs.len()];
            let others = (0..needs.len()).filter(|index| *index != self.focus && is_primary(*index));
            for index in [self.focus].into_iter().chain(others) {
                let need = text::length(needs[index]);
                let free = total - heights.iter().sum::<u16>();
                heights[index] = if need > free && free <= 2 { free.min(1) } else { need.min(free) };
            }
            return heights;
        }

        let first = demands(&|index, need| match (index == self.focus, is_primary(index)) {
            (true, _) => need,
            (false, true) if self.is_chosen => 1,
            (false, true) => need,
            (false, false) => u16::from(total >= 2 * SHARED_FROM),
        });
        let mut heights = share(total, &first);
        grow(&mut heights, total, &demands(&|_, _| 1));
        grow(&mut heights, total, &demands(&|index, need| if is_primary(index) { need } else { 1 }));

        // Whole secondary panels come before a part of one.
        for (index, need) in needs.iter().enumerate() {
            let missing = text::length(*need).saturating_sub(heights[index]);
            if missing <= total.saturating_sub(heights.iter().sum()) {
                heights[index] += missing;
            }
        }

        // The lines that still remain would be blank.
        grow(&mut heights, total, &demands(&|_, need| need));
        heights
    }

    /// Draws a panel from its title on. `details` unfold below its selected row.
    fn draw_panel(
        &mut self,
        index: usize,
        body: &Body,
        details: &[PanelRow],
        area: Rect,
        target: &mut Target<'_>,
    ) {
        let lengths = [(body.heading.len(), 3), (body.rows.len() + details.len(), 3), (body.notes.len(), 1)];
        let demands = lengths.map(|(len, weight)| Demand { lines: text::length(len), weight });
        let heights: Vec<usize> = share(area.height - 1, &demands).into_iter().map(usize::from).collect();
        let heading_height = heights[0];
        let rows_height = heights[1];
        let notes_height = heights[2];
        let details =
            &details[..details.len().min(rows_height.saturating_sub(body.rows.len().min(ROWS_KEPT)))];

        let Slot { cursor, has_moved, .. } = &mut self.slots[index];
        cursor.set_height(rows_height - details.len());
        if !*has_moved && let Some(row) = cursor.index() {
            // The rows above are its context, so scroll no further than this height requires.
            cursor.select(0, |row| row);
            cursor.select(row, |row| row);
        }
        let selected = if index == self.focus { cursor.index() } else { None };

        let mut lines: Vec<(&PanelRow, Option<usize>)> = Vec::new();
        // The last line of a heading names the columns of the rows, so it is the last to be omitted.
        let n_last = heading_height.min(rows_height).min(1);
        let heading =
            body.heading[..heading_height - n_last].iter().chain(body.heading.iter().rev().take(n_last));
        lines.extend(heading.map(|line| (line, None)));
        for row in cursor.visible().take(rows_height) {
            lines.push((&body.rows[row], Some(row)));
            if Some(row) == selected {
                lines.extend(details.iter().map(|line| (line, None)));
            }
        }
        lines.extend(body.notes[..notes_height].iter().map(|line| (line, None)));

        let n_hidden = lengths.iter().map(|(len, _)| len).sum::<usize>().saturating_sub(lines.len());
        target.title(body, index == self.focus, n_hidden, area);
        self.drawn.push((area.y, index, None));
        for ((line, row), y) in lines.into_iter().zip(area.y + 1..area.bottom()) {
            target.row(line, row.is_some() && row == selected, Rect { y, height: 1, ..area });
            self.drawn.push((y, index, row));
        }
    }
}

/// The buffer that the panels are drawn into.
struct Target<'a> {
    buf: &'a mut Buffer,
    cx: &'a Cx<'a>,
}

impl Target<'_> {
    /// Draws a panel's divider on the first line of `area`.
    fn title(&mut self, body: &Body, is_focused: bool, n_hidden: usize, area: Rect) {
        let cx = self.cx;
        let name = match is_focused {
            true => span(format!("{} {}", cx.glyphs.next, body.name), Role::TitleFocused, cx),
            false => span(body.name, Role::Title, cx),
        };
        let summary = span(format!(" {} {}", cx.glyphs.dot, body.summary), Role::Text, cx);
        let hidden =
            if n_hidden == 0 { String::new() } else { format!(" {}+{n_hidden} ", cx.glyphs.ellipsis) };
        let hidden_width = text::length(text::width(&hidden)).min(area.width);
        let title_area = Rect { width: area.width - hidden_width, ..area };
        frame::divider(area, area.y, self.buf, &Line::default(), cx);
        frame::put_title(title_area, self.buf, &Line::from(vec![name, summary]), cx.glyphs);
        cx.put(self.buf, title_area.right(), area.y, hidden_width, &hidden, Role::Muted);
    }

    fn row(&mut self, row: &PanelRow, is_selected: bool, area: Rect) {
        let cx = self.cx;
        let width = area.width.saturating_sub(GUTTER + 1);
        text::put_line(self.buf, area.x.saturating_add(GUTTER), area.y, width, &row.line, cx.glyphs);
        if row.is_changed {
            cx.put(self.buf, area.x, area.y, 1, "*", Role::Accent);
        }
        if is_selected {
            self.buf.set_style(area, table::selection(cx));
        }
    }
}

impl Pane for InspectorPane {
    fn id(&self) -> PaneId {
        PaneId::Inspector
    }

    fn title(&self, cx: &Cx<'_>) -> Line<'static> {
        let dot = cx.glyphs.dot;
        let cycle = cx
            .view
            .scheduler
            .cycle
            .as_ref()
            .map(|it| format!(" {dot} {}, {}", cycle_name(cx.view, it.number), it.pod_key()));
        let key = cx.key(Action::FocusNext);
        Line::from(vec![
            text::span(format!("inspector{}", cycle.unwrap_or_default()), Style::new()),
            span(format!(" {dot} {key} next panel {dot} * changed"), Role::Muted, cx),
        ])
    }

    fn contexts(&self) -> &'static [Context] {
        &[Context::Inspector, Context::List]
    }

    fn handle(&mut self, action: Action, cx: &Cx<'_>) -> Outcome {
        let stepped = self.step(action, cx);
        if action == Action::Back && self.question.is_some() {
            // The same key returns to the lesson.
            return Outcome::Ignored;
        }
        if stepped != Outcome::Ignored {
            return stepped;
        }

        match action {
            // A live session has another pane after the last panel.
            Action::FocusNext if cx.view.live.is_some() && self.focus + 1 == self.slots.len() => {
                self.choose(0);
                return Outcome::Ignored;
            }
            Action::FocusNext | Action::NextMode | Action::ScrollRight => self.choose(self.focus + 1),
            Action::FocusPrevious | Action::ScrollLeft => self.choose(self.focus + self.slots.len() - 1),
            Action::Back if self.is_chosen && !self.find.is_on() => self.is_chosen = false,
            Action::Open => return Outcome::open(self.selected(cx)),
            action => {
                let body = self.body(self.focus, cx);
                self.sync(self.focus, &body.rows);
                let slot = &mut self.slots[self.focus];
                let is_handled = slot.cursor.handle(action, |row| row);
                slot.has_moved |= is_handled;
                self.is_chosen |= is_handled;
                return Outcome::changed_if(is_handled);
            }
        }

        Outcome::Changed
    }

    fn render(&mut self, area: Rect, buf: &mut Buffer, cx: &Cx<'_>) {
        self.area = area.intersection(buf.area);
        self.drawn.clear();
        self.sync_stepper(cx);
        if self.area.is_empty() {
            return;
        }

        let area = self.area;
        let mut target = Target { buf, cx };
        let entered =
            self.stepper.sync(cx).and_then(|n_before| CurrentCall::at(n_before, cx)).map(|it| it.phase);
        let phases = pipeline::line(cx.view.scheduler.cycle.as_deref(), entered, self.width().into(), cx);
        target.row(&PanelRow::new(phases), false, Rect { height: 1, ..area });

        let bodies: Vec<Body> = (0..self.slots.len()).map(|index| self.body(index, cx)).collect();
        for (index, body) in bodies.iter().enumerate() {
            self.sync(index, &body.rows);
        }

        let subject = if self.is_chosen { self.selected(cx) } else { None };
        let details = subject.map(|subject| self.slots[self.focus].panel.details(&subject, cx));
        let details: Vec<PanelRow> = details.into_iter().flatten().map(PanelRow::new).collect();
        let focus = self.focus;
        let details_of = |index: usize| if index == focus { &details[..] } else { &[] };

        let needs =
            bodies.iter().enumerate().map(|(index, body)| 1 + body.height() + details_of(index).len());
        let heights = self.heights(area.height - 1, &needs.collect::<Vec<_>>());

        let mut y = area.y + 1;
        for (index, height) in heights.into_iter().enumerate().filter(|(_, height)| *height > 0) {
            self.draw_panel(
                index,
                &bodies[index],
                details_of(index),
                Rect { y, height, ..area },
                &mut target,
            );
            y += height;
        }
    }

    fn hit(&mut self, position: Position, _cx: &Cx<'_>) -> Outcome {
        let Some(&(_, index, row)) = self.drawn.iter().find(|(y, ..)| *y == position.y) else {
            return Outcome::Ignored;
        };
        self.choose(index);
        if let Some(row) = row {
            self.slots[index].cursor.select(row, |row| row);
            self.slots[index].has_moved = true;
        }
        Outcome::Changed
    }

    fn save(&self, _cx: &Cx<'_>) -> SavedPane {
        let (mode, row) = match self.stepper {
            CallStepper::At { stop, .. } => (IN_CALL, stop),
            _ if self.is_chosen => {
                (PANEL_NAMES[self.focus], self.slots[self.focus].cursor.index().unwrap_or(0))
            }
            _ => return SavedPane::default(),
        };
        SavedPane { row, ..SavedPane::in_mode(mode) }
    }

    fn restore(&mut self, saved: &SavedPane, cx: &Cx<'_>) {
        if let Some(index) = PANEL_NAMES.iter().position(|name| *name == saved.mode) {
            self.choose(index);

            // The rows are not known until the session has answered the pane's query.
            let slot = &mut self.slots[index];
            slot.cursor.sync(saved.row + 1, |row| row);
            slot.cursor.select(saved.row, |row| row);
            slot.has_moved = true;
        } else if saved.mode == IN_CALL
            && let Some(trace) = &cx.view.scheduler.cycle
        {
            self.stepper = CallStepper::At { cycle: trace.number, stop: saved.row };
        }
    }

    fn set_filter(&mut self, filter: Option<&str>) {
        self.find.set(filter);
    }

    fn selected(&self, cx: &Cx<'_>) -> Option<Subject> {
        let mut rows = self.body(self.focus, cx).rows;
        let row = self.selected_row(self.focus, &rows)?;
        rows.swap_remove(row).subject
    }
}
