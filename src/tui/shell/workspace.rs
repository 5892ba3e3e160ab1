//! The panes with their arrangement, focus, selection and filters, and navigation between them.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use schedscope_api::{NamespacedName, Str};
use schedscope_debugger::breakpoints::expr::Field;
use schedscope_scheduler::trace::{CycleOutcome, Phase};
use schedscope_session::{RunState, SessionView};

use super::buffer_text;
use super::following::Following;
use super::heights::HeldHeights;
use super::history::{Direction, JumpHistory, Location};
use super::model::Model;
use super::own_cycle::OwnCycle;
use super::preview::Preview;
use crate::action::Context;
use crate::console_view::ConsoleView;
use crate::layout::{self, Arrangement, Layout, SessionContents};
use crate::overlays::OverlayCx;
use crate::panes::map::Topic;
use crate::panes::{CellKind, Cx, Pane, PaneId, Subject, pending};
use crate::resource_list::ResourceList;
use crate::selection::Selection;
use crate::widgets::text::clean;

/// Maximum number of blank rows in a pane that has more rows than fit.
const MAX_BLANK_ROWS: usize = 4;

pub(super) struct Workspace {
    pub(super) arrangement: Arrangement,
    pub(super) selected: Option<Subject>,
    /// The pod that the focused pane is about. Every key and page that needs a pod uses this one.
    pub(super) pod: Option<NamespacedName>,
    pub(super) following: Following,
    pub(super) preview: Preview,
    /// The panes of the last frame.
    pub(super) visible: Vec<PaneId>,
    pub(super) n_details_opened: u64,
    panes: [Box<dyn Pane>; PaneId::COUNT],
    filters: [Option<String>; PaneId::COUNT],
    /// The pane that each view returns to.
    last_focus: [PaneId; ConsoleView::ALL.len()],
    jumps: JumpHistory,
    heights: HeldHeights,
    /// Set from the selection of a pod until the next step or the selection of another pod.
    own_cycle: Option<OwnCycle>,
}

impl Workspace {
    pub(super) fn new(panes: [Box<dyn Pane>; PaneId::COUNT], model: &Model) -> Self {
        let mut workspace = Self {
            arrangement: Arrangement::START,
            selected: None,
            pod: None,
            following: Following::default(),
            preview: Preview::default(),
            visible: Vec::new(),
            n_details_opened: 0,
            panes,
            filters: Default::default(),
            last_focus: ConsoleView::ALL.map(|view| view.panes()[0]),
            jumps: JumpHistory::default(),
            heights: HeldHeights::default(),
            own_cycle: None,
        };

        if pending::is_first_screen(&model.view) {
            workspace.arrangement.focus_on(PaneId::Pending);
        }
        workspace.follow_selection(model);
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
        let subject = self.subject_of(id, model);
        let has_cursor = id == self.focused() && self.stepped_pod(model).is_none();
        let view = OwnCycle::view_for(self.own_cycle.as_ref(), id, &model.view);
        let cx =
            Cx { view, pod: self.pod.as_ref(), ..model.pane_cx(subject.as_ref(), &self.visible, has_cursor) };
        f(self.panes[id.index()].as_mut(), &cx)
    }

    fn view_for<'a>(&'a self, id: PaneId, model: &'a Model) -> &'a SessionView {
        OwnCycle::view_for(self.own_cycle.as_ref(), id, &model.view)
    }

    fn cx_for<'a>(&'a self, id: PaneId, model: &'a Model) -> Cx<'a> {
        let cx = model.pane_cx(self.selected.as_ref(), &self.visible, id == self.focused());
        Cx { view: self.view_for(id, model), ..cx }
    }

    /// Returns the subject that a pane shows as selected.
    fn subject_of(&self, id: PaneId, model: &Model) -> Option<Subject> {
        match id {
            PaneId::Nodes | PaneId::Matrix => self.preview.subject.clone(),
            _ => self.followed_cycle(id, model).or_else(|| self.selected.clone()),
        }
    }

    /// Returns the cycle that a pane shows instead of the selection.
    fn followed_cycle(&self, id: PaneId, model: &Model) -> Option<Subject> {
        let trace = self.view_for(id, model).scheduler.cycle.as_ref()?;
        let follows = self.following.is_cycle() && !self.arrangement.is_overview();
        (id == PaneId::Details && follows).then(|| Subject::Attempt(trace.number))
    }

    pub(super) fn with_overlay_cx<T>(&self, model: &Model, f: impl FnOnce(&OverlayCx<'_>) -> T) -> T {
        f(&OverlayCx {
            view: &model.view,
            now: model.now,
            theme: &model.appearance.theme,
            themes: &model.appearance.themes,
            glyphs: &model.appearance.glyphs,
            keymap: &model.appearance.keymap,
            selected: self.selected.as_ref(),
            pane: self.focused(),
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

    fn selection_of_focused_pane(&self, model: &Model) -> Option<Subject> {
        self.stepped_pod(model).or_else(|| self.selection_of_row(model))
    }

    fn selection_of_row(&self, model: &Model) -> Option<Subject> {
        self.panes[self.focused().index()].selected(&self.cx_for(self.focused(), model))
    }

    /// Adopts the focused pane's selection as the console's selection.
    pub(super) fn follow_selection(&mut self, model: &Model) {
        self.own_cycle = self.own_cycle.take().and_then(|own| own.in_view(&model.view));
        if let Some(subject) = self.selection_of_focused_pane(model) {
            self.following.on_selection(&subject);
            if !matches!(self.focused(), PaneId::Cycle | PaneId::Matrix) {
                self.follow_pod(&subject, model);
            }
            self.selected = Some(subject);
        } else if matches!(self.focused(), PaneId::Pending | PaneId::Resources) {
            // A command must not apply to an earlier selection, which these screens do not show.
            self.selected = None;
        } else if self.followed_cycle(self.focused(), model).is_some() {
            // Commands apply to what the focused pane shows.
            let cycle = self.view_for(PaneId::Details, model).scheduler.cycle.as_ref();
            self.selected = cycle.map(|trace| Subject::Pod(trace.pod_key()));
        }
        let view = OwnCycle::view_for(self.own_cycle.as_ref(), PaneId::Cycle, &model.view);
        let cycle = view.scheduler.cycle.as_deref();
        self.preview.update(self.selected.as_ref(), &self.following, &self.arrangement, cycle);
        self.pod = self.pod_of_focused_pane(model);
    }

    /// Shows the cycle of a pod that the user has selected, if it has one beside the latest.
    fn follow_pod(&mut self, subject: &Subject, model: &Model) {
        let Subject::Pod(pod) = subject else { return };
        self.own_cycle.take_if(|own| own.pod() != pod);
        if self.own_cycle.is_none() && matches!(self.following, Following::Choice) {
            self.show_own_cycle(pod, model);
        }
    }

    pub(super) fn show_own_cycle(&mut self, pod: &NamespacedName, model: &Model) {
        self.own_cycle = OwnCycle::of(pod, &model.view);
    }

    fn pod_of_focused_pane(&self, model: &Model) -> Option<NamespacedName> {
        let view = self.view_for(self.focused(), model);
        let target = self.target(model);
        let of_target = target.and_then(|subject| subject.pod_in(view));
        match (self.focused(), target) {
            (PaneId::Nodes, _) | (PaneId::Matrix, Some(Subject::Node(_))) => {
                Topic::of(self.preview.subject.as_ref(), view).pod(view)
            }
            (PaneId::Cycle | PaneId::Matrix | PaneId::Inspector, _) => {
                of_target.or_else(|| Topic::Cycle.pod(view))
            }
            // The page of a node answers for the pod from which it was opened.
            (PaneId::Details, Some(Subject::Node(_))) => self.pod.clone(),
            _ => of_target,
        }
    }

    /// Adopts the focused pane's selection after the user has acted in a pane. If it is the same pane, the details
    /// show its selection.
    pub(super) fn follow_user(&mut self, id: PaneId, model: &Model) {
        if id == self.focused() && self.selection_of_focused_pane(model).is_some() {
            self.following = Following::Choice;
            self.preview.is_closed = false;
        }
        self.follow_selection(model);
    }

    /// Handles a step from the view `old`. Unless the user has selected something, the cursor of the queues moves to
    /// the pod that has just failed, or else to the next pod.
    pub(super) fn follow_step(&mut self, old: &SessionView, model: &Model) {
        self.following.on_step(self.selected.as_ref());
        self.own_cycle = None;
        let view = &model.view.scheduler;
        let Some(trace) = &view.cycle else { return };

        // After a step back, the rows would have to be rebuilt before the cursor could move.
        let is_forward = old.scheduler.cycle.as_ref().is_none_or(|before| before.number <= trace.number);
        let is_shown = self.visible.contains(&PaneId::Queues) && self.filter(PaneId::Queues).is_none();
        if !(self.following.is_cycle() && is_forward && is_shown) {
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

    /// Selects a subject, which the details then show.
    pub(super) fn select(&mut self, subject: Subject, model: &Model) {
        self.following = Following::Choice;
        self.follow_pod(&subject, model);
        self.selected = Some(subject);
    }

    /// Returns the selection, unless it is left over from another pane or row: the focused pane has none if its
    /// cursor is on a heading or its filter hides every row.
    pub(super) fn target(&self, model: &Model) -> Option<&Subject> {
        let is_shown = self.focused() == PaneId::Details || self.selection_of_focused_pane(model).is_some();
        if is_shown { self.selected.as_ref() } else { None }
    }

    /// Returns the target, with what decides the commands that apply to it.
    pub(super) fn selection<'a>(&'a self, model: &'a Model) -> Selection<'a> {
        Selection {
            view: self.view_for(self.focused(), model),
            subject: self.target(model),
            pod: self.pod.as_ref(),
            pane: self.focused(),
            is_in_table: self.arrangement.is_in_table,
            session_role: model.session_role,
        }
    }

    /// Returns the pod of the last step while the queues have the focus and their cursor is on another pod. It is
    /// the selection until the user moves the cursor, because the other panes show it.
    pub(super) fn stepped_pod(&self, model: &Model) -> Option<Subject> {
        if self.focused() != PaneId::Queues || !self.following.is_cycle() {
            return None;
        }

        let trace = model.view.scheduler.cycle.as_ref()?;
        let pod = Subject::Pod(trace.pod_key());
        (self.selection_of_row(model).as_ref() != Some(&pod)).then_some(pod)
    }

    /// Returns whether there is a filter, a zoom or a details page to leave.
    pub(super) fn can_escape(&self) -> bool {
        self.filter(self.focused()).is_some()
            || self.arrangement.is_zoomed
            || matches!(self.focused(), PaneId::Details | PaneId::Resources | PaneId::Inspector)
    }

    pub(super) fn filter(&self, id: PaneId) -> Option<&str> {
        self.filters[id.index()].as_deref()
    }

    pub(super) fn set_filter(&mut self, filter: Option<String>, model: &Model) {
        let index = self.focused().index();
        self.put_filter(self.focused(), filter);
        if self.focused() != PaneId::Details {
            self.following = if self.filters[index].is_some() { Following::Choice } else { Following::Focus };
        }
        self.follow_selection(model);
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
        self.follow_selection(model);
    }

    fn focus(&mut self, id: PaneId, model: &Model) {
        if id != self.focused() {
            // Without the focus, the details go on to other pages.
            self.clear_filter(PaneId::Details);
            self.arrangement.focus_on(id);
            if !matches!(id, PaneId::Details | PaneId::Resources) {
                self.last_focus[self.arrangement.view as usize] = id;
            }

            match (id, self.selection_of_focused_pane(model)) {
                (PaneId::Cycle, Some(Subject::Pod(_))) => self.following = Following::Cycle,
                (PaneId::Details, _) => {}
                (PaneId::Timeline | PaneId::Branches, _) if self.following.is_cycle() => {}
                _ => self.following = Following::Focus,
            }
            self.follow_selection(model);
        }
    }

    pub(super) fn focus_keeping_selection(&mut self, id: PaneId, model: &Model) {
        let selected = self.selected.clone();
        self.focus(id, model);
        self.selected = selected.or(self.selected.take());
    }

    fn location(&self) -> Location {
        Location { view: self.arrangement.view, pane: self.focused(), selected: self.selected.clone() }
    }

    /// Focuses a pane and records the jump.
    pub(super) fn go_to_pane(&mut self, id: PaneId, model: &Model) {
        // Going to the queues enlarges them even if they already have the focus.
        self.arrangement.is_stepping = false;
        if id != self.focused() {
            self.jumps.record(self.location());
            self.focus(id, model);
        } else if self.stepped_pod(model).is_some() {
            self.following = Following::Focus;
            self.follow_selection(model);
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
            if target.pane == PaneId::Details {
                self.following = Following::Choice;
            }
            self.selected = Some(subject.clone());
        }
        self.follow_selection(model);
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
        self.following = Following::Choice;
        self.follow_pod(&subject, model);
        self.reveal(PaneId::Details, &subject, model);
        if self.focused() != PaneId::Details || self.selected.as_ref() != Some(&subject) {
            self.jumps.record(self.location());
            self.focus(PaneId::Details, model);
            self.clear_filter(PaneId::Details);
            self.selected = Some(subject);
        }
        self.pod = self.pod_of_focused_pane(model);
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
            self.following = Following::Focus;
            self.go_to_pane(id, model);
            self.follow_selection(model);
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
            has_selection: self.selected.is_some(),
            is_live: view.live.is_some(),
            has_controls: model.has_controls,
            has_lesson: self.preview.is_in_lesson,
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
        let subject = self.subject_of(id, model);
        let view = OwnCycle::view_for(self.own_cycle.as_ref(), id, &model.view);
        let cx = Cx {
            view,
            jobs: None,
            pod: self.pod.as_ref(),
            ..model.pane_cx(subject.as_ref(), &self.visible, true)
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
