//! The panes with their arrangement, focus, selection and filters, and navigation between them.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use schedscope_api::Str;
use schedscope_debugger::breakpoints::expr::Field;
use schedscope_scheduler::trace::{CycleOutcome, Phase};
use schedscope_session::{RunState, SessionView};

use super::buffer_text;
use super::choice::{Act, Choice, Memory, Situation};
use super::heights::HeldHeights;
use super::history::{Direction, JumpHistory, Location};
use super::model::Model;
use super::shown::Shown;
use crate::action::Context;
use crate::console_view::ConsoleView;
use crate::layout::{self, Arrangement, Layout, SessionContents};
use crate::overlays::OverlayCx;
use crate::panes::{CellKind, Cx, Pane, PaneId, Subject, pending};
use crate::resource_list::ResourceList;
use crate::selection::Selection;
use crate::widgets::text::clean;

/// Maximum number of blank rows in a pane that has more rows than fit.
const MAX_BLANK_ROWS: usize = 4;

pub(super) struct Workspace {
    pub(super) arrangement: Arrangement,
    choice: Choice,
    shown: Shown,
    /// Whether a lesson is open, whose answers a preview would reveal.
    pub(super) has_lesson: bool,
    /// The panes of the last frame.
    pub(super) visible: Vec<PaneId>,
    pub(super) n_details_opened: u64,
    panes: [Box<dyn Pane>; PaneId::COUNT],
    filters: [Option<String>; PaneId::COUNT],
    /// The pane that each view returns to.
    last_focus: [PaneId; ConsoleView::ALL.len()],
    jumps: JumpHistory,
    heights: HeldHeights,
}

impl Workspace {
    pub(super) fn new(panes: [Box<dyn Pane>; PaneId::COUNT], model: &Model) -> Self {
        let mut workspace = Self {
            arrangement: Arrangement::START,
            choice: Choice::default(),
            shown: Shown::default(),
            has_lesson: false,
            visible: Vec::new(),
            n_details_opened: 0,
            panes,
            filters: Default::default(),
            last_focus: ConsoleView::ALL.map(|view| view.panes()[0]),
            jumps: JumpHistory::default(),
            heights: HeldHeights::default(),
        };

        if pending::is_first_screen(&model.view) {
            workspace.arrangement.focus_on(PaneId::Pending);
        }
        workspace.look(model);
        workspace
    }

    pub(super) const fn focused(&self) -> PaneId {
        self.arrangement.focus
    }

    /// Returns the key contexts of the focused pane, followed by the global ones.
    pub(super) fn contexts(&self) -> Vec<Context> {
        [self.panes[self.focused().index()].contexts(), &[Context::Stepper, Context::Global]].concat()
    }

    pub(super) fn with_pane<T>(
        &mut self,
        id: PaneId,
        model: &Model,
        f: impl FnOnce(&mut dyn Pane, &Cx<'_>) -> T,
    ) -> T {
        let has_cursor = id == self.focused() && !self.shown.hides_cursor;
        let cx = Cx {
            view: self.choice.view_for(id, &model.view),
            pod: self.shown.pod.as_ref(),
            ..model.pane_cx(self.shown.subject_of(id), &self.visible, has_cursor)
        };
        f(self.panes[id.index()].as_mut(), &cx)
    }

    fn cx_for<'a>(&'a self, id: PaneId, model: &'a Model) -> Cx<'a> {
        let cx = model.pane_cx(self.shown.selected.as_ref(), &self.visible, id == self.focused());
        Cx { view: self.choice.view_for(id, &model.view), ..cx }
    }

    pub(super) fn with_overlay_cx<T>(&self, model: &Model, f: impl FnOnce(&OverlayCx<'_>) -> T) -> T {
        f(&OverlayCx {
            view: &model.view,
            now: model.now,
            theme: &model.appearance.theme,
            themes: &model.appearance.themes,
            glyphs: &model.appearance.glyphs,
            keymap: &model.appearance.keymap,
            selected: self.shown.selected.as_ref(),
            pane: self.focused(),
            has_no_match: self.has_no_match(),
            pane_contexts: &self.contexts(),
            history: model.history.lines(),
            jobs: model.jobs(),
            caret: &model.caret,
        })
    }

    /// Replaces the pane with the same ID, and so discards its selection.
    pub(super) fn replace_pane(&mut self, mut pane: Box<dyn Pane>) {
        let id = pane.id();
        pane.set_filter(self.filter(id));
        self.panes[id.index()] = pane;
    }

    /// Lets the panes that are not visible drop their prepared data.
    pub(super) fn release_hidden_panes(&mut self) {
        for pane in self.panes.iter_mut().filter(|pane| !self.visible.contains(&pane.id())) {
            pane.on_hide();
        }
    }

    pub(super) const fn shown(&self) -> &Shown {
        &self.shown
    }

    pub(super) const fn follows_cycle(&self) -> bool {
        self.choice.follows_cycle()
    }

    /// Returns the subject under the cursor of the focused pane.
    pub(super) fn row(&self, model: &Model) -> Option<Subject> {
        self.panes[self.focused().index()].selected(&self.cx_for(self.focused(), model))
    }

    /// Changes the choice, and derives what is shown. Nothing else assigns either.
    fn update(&mut self, model: &Model, change: impl FnOnce(&mut Choice, &Situation<'_>)) {
        self.choice.on_view(&model.view);
        let row = self.row(model);
        let at =
            Situation { arrangement: &self.arrangement, row, view: &model.view, has_lesson: self.has_lesson };

        change(&mut self.choice, &at);
        self.shown = Shown::new(&self.choice, &at);
        self.choice.remember(self.shown.to_memory());
    }

    pub(super) fn act(&mut self, act: Act, model: &Model) {
        self.update(model, |choice, at| choice.apply(act, at));
    }

    /// Adopts the row of the focused pane, which a new view, a frame or a filter can have moved.
    pub(super) fn look(&mut self, model: &Model) {
        self.update(model, Choice::look);
    }

    /// Returns to the selection of a note, or to the cycle if it has none.
    pub(super) fn restore_choice(&mut self, memory: Memory, model: &Model) {
        let act = memory.subject.clone().map_or(Act::FollowCycle, Act::Name);
        self.choice.remember(memory);
        self.act(act, model);
    }

    /// Handles a step from the view `old`. Unless the user has selected something, the cursor of the queues moves to
    /// the pod that has just failed, or else to the next pod.
    pub(super) fn follow_step(&mut self, old: &SessionView, model: &Model) {
        self.act(Act::Step, model);
        let view = &model.view.scheduler;
        let Some(trace) = &view.cycle else { return };

        // After a step back, the rows would have to be rebuilt before the cursor could move.
        let is_forward = old.scheduler.cycle.as_ref().is_none_or(|before| before.number <= trace.number);
        let is_shown = self.visible.contains(&PaneId::Queues) && self.filter(PaneId::Queues).is_none();
        if !(self.follows_cycle() && is_forward && is_shown) {
            return;
        }

        let pod = match trace.outcome {
            CycleOutcome::Unschedulable { .. }
            | CycleOutcome::Error { .. }
            | CycleOutcome::Waiting { .. } => Some(trace.pod_key()),
            _ => view.active_q.first().map(|row| row.pod.key()),
        };
        if let Some(pod) = pod {
            self.reveal(PaneId::Queues, &Subject::Pod(pod), model);
        }
    }

    /// Returns the target, with what decides the commands that apply to it.
    pub(super) fn selection<'a>(&'a self, model: &'a Model) -> Selection<'a> {
        Selection {
            view: self.choice.view_for(self.focused(), &model.view),
            subject: self.shown.target.as_ref(),
            pod: self.shown.pod.as_ref(),
            step: &self.shown.step,
            pane: self.focused(),
            is_in_table: self.arrangement.is_in_table,
            session_role: model.session_role,
        }
    }

    /// Returns whether there is a filter, a zoom or a details page to leave.
    pub(super) fn can_escape(&self) -> bool {
        self.filter(self.focused()).is_some()
            || self.arrangement.is_zoomed
            || matches!(self.focused(), PaneId::Details | PaneId::Resources | PaneId::Inspector)
    }

    /// Returns whether the filter of the focused pane hides every row.
    pub(super) fn has_no_match(&self) -> bool {
        self.filter(self.focused()).is_some() && self.panes[self.focused().index()].has_no_row()
    }

    pub(super) fn filter(&self, id: PaneId) -> Option<&str> {
        self.filters[id.index()].as_deref()
    }

    pub(super) fn set_filter(&mut self, filter: Option<String>, model: &Model) {
        let act = if filter.is_some() { Act::Point } else { Act::FollowCursor };
        self.put_filter(self.focused(), filter);

        // The filter of the details is a search in their page.
        if self.focused() != PaneId::Details {
            self.act(act, model);
        }
    }

    /// Sets the filter of any pane, and returns the previous one.
    pub(super) fn put_filter(&mut self, id: PaneId, filter: Option<String>) -> Option<String> {
        self.panes[id.index()].set_filter(filter.as_deref());
        std::mem::replace(&mut self.filters[id.index()], filter)
    }

    /// Clears the filter of any pane, and returns whether it had one.
    pub(super) fn clear_filter(&mut self, id: PaneId) -> bool {
        self.put_filter(id, None).is_some()
    }

    pub(super) fn open_list(&mut self, list: &ResourceList, model: &Model) {
        self.clear_filter(PaneId::Resources);
        self.panes[PaneId::Resources.index()].open_list(list);
        self.go_to_pane(PaneId::Resources, model);
        self.look(model);
    }

    fn focus(&mut self, id: PaneId, model: &Model) {
        if id != self.focused() {
            // Without the focus, the details go on to other pages.
            self.clear_filter(PaneId::Details);
            self.arrangement.focus_on(id);
            if !matches!(id, PaneId::Details | PaneId::Resources) {
                self.last_focus[self.arrangement.view as usize] = id;
            }
            self.act(Act::Focus, model);
        }
    }

    /// Like `focus`, but a subject that was opened by its name stays selected.
    pub(super) fn focus_keeping_selection(&mut self, id: PaneId, model: &Model) {
        let is_opened = self.focused() == PaneId::Details && self.choice.is_by_user();
        let named = if is_opened || self.choice.is_named() { self.shown.selected.clone() } else { None };

        self.focus(id, model);
        if let Some(subject) = named {
            self.act(Act::Keep(subject), model);
        }
    }

    fn location(&self) -> Location {
        Location { view: self.arrangement.view, pane: self.focused(), selected: self.shown.selected.clone() }
    }

    /// Focuses a pane and records the jump.
    pub(super) fn go_to_pane(&mut self, id: PaneId, model: &Model) {
        // Going to the queues enlarges them even if they already have the focus.
        self.arrangement.is_stepping = false;
        if id != self.focused() {
            self.jumps.record(self.location());
            self.focus(id, model);
        } else if self.shown.hides_cursor {
            self.act(Act::FollowCursor, model);
        }
    }

    /// Opens a view at the pane that last had its focus, or goes to the first pane if the view is open.
    pub(super) fn go_to_view(&mut self, view: ConsoleView, model: &Model) {
        let last = self.last_focus[view as usize];
        if view == self.arrangement.view || !model.available_panes().contains(&last) {
            return self.go_to_pane(view.panes()[0], model);
        }

        self.go_to_pane(last, model);
        self.arrangement.is_stepping = true;
    }

    /// Moves the focus to the next or the previous pane of the view.
    pub(super) fn cycle_focus(&mut self, direction: Direction, model: &Model) {
        let panes = self.arrangement.view.panes_in(&model.view);
        let offset = match direction {
            Direction::Forward => 1,
            Direction::Back => panes.len() - 1,
        };

        let position = panes.iter().position(|pane| *pane == self.focused());
        self.go_to_pane(panes[position.map_or(0, |position| (position + offset) % panes.len())], model);
    }

    /// Returns to the previous location. Returns that location, or `None` if there is none.
    pub(super) fn jump_back(&mut self, model: &Model) -> Option<Location> {
        let target = self.jumps.back(&self.location(), model.available_panes())?;
        self.focus(target.pane, model);
        self.arrangement.view = target.view;
        if let Some(subject) = &target.selected {
            self.reveal(target.pane, subject, model);
            let act = if target.pane == PaneId::Details { Act::Name } else { Act::Keep };
            self.act(act(subject.clone()), model);
        }
        self.look(model);
        Some(target)
    }

    fn reveal(&mut self, id: PaneId, subject: &Subject, model: &Model) -> bool {
        self.with_pane(id, model, |pane, cx| pane.reveal(subject, cx))
    }

    /// Selects a subject in the panes that have a row for it.
    pub(super) fn reveal_in_lists(&mut self, subject: &Subject, model: &Model) {
        for id in [PaneId::Queues, PaneId::Nodes, PaneId::Matrix, PaneId::Cycle] {
            self.reveal(id, subject, model);
        }
    }

    pub(super) fn open_details(&mut self, subject: Subject, model: &Model) {
        self.n_details_opened += 1;
        self.reveal(PaneId::Details, &subject, model);
        if self.focused() != PaneId::Details || self.shown.selected.as_ref() != Some(&subject) {
            self.jumps.record(self.location());
            self.clear_filter(PaneId::Details);
        }

        // The details must not show another subject in between, because a node's page takes over its pod.
        if self.focused() != PaneId::Details {
            self.arrangement.focus_on(PaneId::Details);
        }
        self.act(Act::Name(subject), model);
    }

    /// Selects the cell, or else the plugin or the cycle, at which a breakpoint stopped.
    pub(super) fn show_breakpoint_hit(&mut self, model: &Model) {
        let Some(hit) = &model.view.debug.hit else { return };
        let Some(trace) = &model.view.scheduler.cycle else { return };
        let Some(plugin) = hit.value(Field::Plugin).map(Str::from) else {
            // In a table, the step keys would take the selected pod, and not go on with this cycle.
            if self.arrangement.is_in_table && !trace.outcome.is_final() {
                self.go_to_pane(PaneId::Cycle, model);
            }
            return;
        };

        let (id, subject) = match (hit.value(Field::Node).map(Str::from), trace.phases.last()) {
            (Some(node), Phase::Filter) => {
                (PaneId::Matrix, Subject::Cell { node, plugin, kind: CellKind::Filter })
            }
            (Some(node), Phase::Score) => {
                (PaneId::Matrix, Subject::Cell { node, plugin, kind: CellKind::Score })
            }
            _ if trace.outcome.is_final() => return,
            (_, phase) => (PaneId::Cycle, Subject::Plugin { plugin, phase }),
        };

        let mut is_revealed = self.reveal(id, &subject, model);
        // An earlier filter must not hide the reason for the stop.
        if !is_revealed && self.clear_filter(id) {
            is_revealed = self.reveal(id, &subject, model);
        }

        if is_revealed {
            self.act(Act::FollowCursor, model);
            self.go_to_pane(id, model);
        }
    }

    /// Lays out the panes for what they contain now.
    pub(super) fn layout(&self, area: Rect, model: &Model) -> Layout {
        let view = &model.view;
        let is_paused = view.run_state == RunState::Paused;
        let of_pane = |id: PaneId, width| {
            let content = self.panes[id.index()].content(width, &self.cx_for(id, model));
            if is_paused { content } else { self.heights.hold(id, content, model.now) }
        };

        let contents = SessionContents {
            of_pane: &of_pane,
            has_selection: self.shown.selected.is_some(),
            is_live: view.live.is_some(),
            has_controls: model.has_controls,
            has_lesson: self.has_lesson,
        };
        layout::layout(area, &self.arrangement, &contents)
    }

    /// Renders a pane's title and contents as lines of text, with a temporary filter. Also returns whether the
    /// contents were truncated.
    pub(super) fn pane_text(
        &mut self,
        id: PaneId,
        filter: Option<&str>,
        area: Rect,
        model: &Model,
    ) -> (Vec<String>, bool) {
        let mut buf = Buffer::empty(area);
        let cx = Cx {
            view: self.choice.view_for(id, &model.view),
            jobs: None,
            is_text: true,
            pod: self.shown.pod.as_ref(),
            ..model.pane_cx(self.shown.subject_of(id), &self.visible, true)
        };
        let pane = &mut self.panes[id.index()];
        pane.set_filter(filter);
        pane.render(area, &mut buf, &cx);
        // Get the title after rendering, so that its counts match.
        let mut lines = vec![pane.title(&cx).to_string().trim().to_owned()];
        let body = pane.accessible_text().unwrap_or_else(|| buffer_text::lines(&buf));
        pane.set_filter(self.filters[id.index()].as_deref());
        lines.extend(body.iter().take(usize::from(area.height)).map(|line| clean(line).into_owned()));

        // A pane may put a footnote in its last row, so only rows with text show that it is full.
        let n_filled = body.iter().filter(|line| !line.is_empty()).count();
        (
            lines,
            body.len() > usize::from(area.height) || n_filled + MAX_BLANK_ROWS >= usize::from(area.height),
        )
    }
}
