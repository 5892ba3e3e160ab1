//! The console's top-level state and input routing.
//!
//! The shell has no clock, terminal or file access. Time, keys, views and log lines are passed in, side
//! effects are returned as [`ShellEffect`]s, and drawing goes to a buffer. Everything that the user can see or do
//! is therefore testable without a terminal.
//!
//! A key resolves to an action, which goes to the top overlay, else to the focused pane, else to the shell.
//! Each feature is a component with its own state; this file only routes between them.

use std::collections::BTreeSet;
use std::mem;
use std::sync::Arc;
use std::time::Duration;

use ratatui::buffer::Buffer;
use ratatui::layout::{Position, Rect};

use schedscope_analysis::traces::{PodLocation, locate_pod};
use schedscope_api::summary::counted;
use schedscope_api::{NamespacedName, Str};
use schedscope_debugger::StepSize;
use schedscope_debugger::changes::{ChangeState, ChangeView};
use schedscope_debugger::inspect::{Inspect, InspectResult};
use schedscope_recording::SavedView;
use schedscope_sandbox::edit::{Edit, EditTarget};
use schedscope_sandbox::job::JobProgress;
use schedscope_session::{
    AnalysisCommand, LiveCommand, NavigateCommand, Need, NoticeLevel, RecordCommand, RunCommand, RunState,
    SessionCommand, SessionView,
};

use crate::action::{Action, Context};
use crate::chrome::SessionRole;
use crate::commands::{CommandCx, ConsoleFeatures, FileKind, LessonCommand, ParsedCommand, Setting};
use crate::console_view::ConsoleView;
use crate::export::ExportRequest;
use crate::keymap::key::Code;
use crate::keymap::{Key, KeyTarget, Keymap};
use crate::lessons::{Course, CourseStep};
use crate::log_lines::LogLines;
use crate::overlays::arm::Arm;
use crate::overlays::breakpoints::BreakpointsOverlay;
use crate::overlays::confirm::Confirm;
use crate::overlays::filter::Filter;
use crate::overlays::finder::Finder;
use crate::overlays::help::Help;
use crate::overlays::message::Message;
use crate::overlays::palette::Palette;
use crate::overlays::plan_prompt::{self, PlanPrompt};
use crate::overlays::weights::WeightsOverlay;
use crate::overlays::{Contents, Overlay, OverlayCx, OverlayOutcome, fixes};
use crate::panes::inspector::InspectorPane;
use crate::panes::matrix::MatrixOrMap;
use crate::panes::{Cx, Outcome, Pane, PaneId, Request, Subject};
use crate::prepared::{Job, Jobs};
use crate::resource_list::ResourceList;
use crate::selection::StepTarget;
use crate::settings::Appearance;
use crate::theme::Theme;
use crate::widgets::text::clean;
use crate::{commands, input, panes};

mod actions;
mod appearance;
mod buffer_text;
mod choice;
mod draw;
mod heights;
mod history;
mod lesson;
mod live;
mod model;
mod mouse;
mod overlay_stack;
mod own_cycle;
mod quit;
mod saved_view;
mod shown;
mod watches;
mod welcome;
mod workspace;

use choice::Act;
use history::Direction;
use lesson::{LessonOutcome, LessonPanel};
use model::Model;
pub use mouse::MouseInput;
use mouse::ScreenMap;
pub(crate) use overlay_stack::ExpectedInput;
use overlay_stack::OverlayStack;
use quit::{QuitGuard, Work};
use workspace::Workspace;

const WHEEL_ROWS: usize = 3;
/// The area in which a pane is rendered for copying.
const COPY_AREA: Rect = Rect::new(0, 0, 110, 400);
/// The global actions whose keys also work while an overlay is open.
const OVERLAY_ACTIONS: [Action; 3] = [Action::OpenPalette, Action::OpenHelp, Action::Redraw];
const SETTINGS_ERRORS_TITLE: &str = "settings";

/// A side effect requested by the shell.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ShellEffect {
    /// Send a command to the session.
    Session(SessionCommand),
    /// Read the file at this path and apply it to the session.
    LoadFile(FileKind, String),
    /// Open this in the user's editor, and apply the result on a new branch.
    Edit(EditTarget),
    /// Run the credential plugin of a live session on the terminal.
    Login,
    /// Save the screen as an SVG image, at this path or under an unused name.
    Export(Option<String>),
    /// Export the current branch of the session.
    ExportSession(ExportRequest),
    /// Copy text to the clipboard.
    Copy(String),
    /// Enable or disable mouse capture.
    Mouse(bool),
    /// Clear the terminal and redraw everything.
    Redraw,
    /// Suspend the process and return to the parent shell.
    Suspend,
    /// Start a lesson in a session of its own.
    OpenLesson(LessonCommand),
    /// Exit the console.
    Quit,
}

/// The console, independent of any terminal.
pub struct Shell {
    model: Model,
    workspace: Workspace,
    overlays: OverlayStack,
    lesson: Option<LessonPanel>,
    screen: ScreenMap,
    /// The namespace of the lists that name none, or `None` for all.
    namespace: Option<Str>,
    /// The number of the last canceled job, or 0 if there is none.
    canceled_job: u64,
    /// The effects of the input that is being handled.
    effects: Vec<ShellEffect>,
    /// Whether the inspector had the focus after the last input.
    was_in_inspector: bool,
    /// The view of the last note that the console has returned to.
    note_view: Option<Arc<SavedView>>,
    quit_guard: QuitGuard,
}

impl Shell {
    /// Creates a console with one instance of each pane.
    pub fn new(view: Arc<SessionView>, appearance: Appearance) -> Self {
        Self::with_panes(panes::set::all(), view, appearance)
    }

    /// Creates a console with these panes, in the order of [`PaneId::ALL`].
    pub fn with_panes(
        panes: [Box<dyn Pane>; PaneId::COUNT],
        view: Arc<SessionView>,
        appearance: Appearance,
    ) -> Self {
        let mut model = Model::new(view, appearance);
        model.introduce_recording();
        let workspace = Workspace::new(panes, &model);

        let mut shell = Self {
            model,
            workspace,
            overlays: OverlayStack::default(),
            lesson: None,
            namespace: None,
            screen: ScreenMap::default(),
            canceled_job: 0,
            effects: Vec::new(),
            was_in_inspector: false,
            note_view: None,
            quit_guard: QuitGuard::default(),
        };
        shell.follow_note();
        shell
    }

    /// Creates a console for another session, with the appearance and the clock of this one.
    pub(crate) fn for_session(&self, view: Arc<SessionView>) -> Self {
        let mut shell = Self::new(view, Appearance::with_theme(self.theme().clone(), false));
        shell.model.appearance = self.model.appearance.clone();
        shell.model.job_queue = self.model.job_queue.is_some().then(Jobs::default);
        shell.set_now(self.now());
        shell
    }

    /// Returns the time on the console's clock.
    pub(crate) const fn now(&self) -> Duration {
        self.model.now
    }

    /// Leaves out the tabs, the footer and every other hint at a key, for a screen that takes no input.
    pub fn hide_controls(&mut self) {
        self.model.has_controls = false;
        self.clear_keymap();
    }

    /// Opens a course. Returns the effects that bring the session to its current question.
    pub fn open_course(&mut self, course: Course) -> Vec<ShellEffect> {
        self.workspace.arrangement.is_stepping = true;
        let step = course.step();
        self.lesson = Some(LessonPanel::new(course));
        self.apply_lesson_outcome(LessonOutcome::Step(Box::new(step)));
        self.take_effects()
    }

    /// Shows the introduction to the sample cluster until the first key press or click.
    pub const fn show_welcome(&mut self) {
        self.model.has_welcome = true;
    }

    /// Draws a frame. `buf` is the whole screen.
    pub fn draw(&mut self, buf: &mut Buffer) {
        self.model.caret.set(None);
        self.model.poll_changes();
        self.screen =
            draw::draw(buf, &self.model, &mut self.workspace, &mut self.overlays, self.lesson.as_mut());
    }

    /// Returns where text is being typed in the last frame. Input methods compose at the terminal's cursor.
    pub(crate) fn caret(&self) -> Option<Position> {
        self.model.caret.get()
    }

    /// Returns the area of the panes in the last frame.
    pub(crate) fn panes_area(&self) -> Rect {
        self.screen.places.iter().map(|place| place.area).reduce(Rect::union).unwrap_or_default()
    }

    /// Draws the screen again at its current size.
    pub(crate) fn screenshot(&mut self) -> Buffer {
        let mut buf = Buffer::empty(self.screen.area);
        self.draw(&mut buf);
        buf
    }

    pub(crate) const fn theme(&self) -> &Theme {
        &self.model.appearance.theme
    }

    /// Returns what a live session has to read for the panes of the last frame.
    pub(crate) fn needs(&mut self) -> BTreeSet<Need> {
        self.workspace.visible.clone().into_iter().flat_map(|id| self.needs_of(id)).collect()
    }

    /// Returns what a live session has to read for a pane. The past and a fork need nothing.
    pub(crate) fn needs_of(&mut self, id: PaneId) -> Vec<Need> {
        if self.model.view.reads.is_none() {
            return Vec::new();
        }
        self.workspace.with_pane(id, &self.model, |pane, cx| pane.needs(cx))
    }

    /// Calls `read` on a pane, if the last frame has it.
    pub(crate) fn read_pane<T>(
        &mut self,
        id: PaneId,
        read: impl FnOnce(&dyn Pane, &Cx<'_>) -> T,
    ) -> Option<T> {
        let is_visible = self.workspace.visible.contains(&id);
        is_visible.then(|| self.workspace.with_pane(id, &self.model, |pane, cx| read(pane, cx)))
    }

    /// Advances the console's clock, which never goes backward. Returns true if a [`Shell::deadline`] has
    /// passed, so that a frame is due.
    pub fn set_now(&mut self, now: Duration) -> bool {
        let is_due = self.deadline().is_some_and(|at| at <= now);
        self.model.advance_to(now);
        self.send_due_answer(self.model.now);
        is_due
    }

    fn send_due_answer(&mut self, now: Duration) {
        if let Some(answer) = self.overlays.top_mut().and_then(|overlay| overlay.take_answer(now)) {
            self.send(answer);
        }
    }

    /// Returns when the screen next changes without input: a highlight or notice expires, or a prompt accepts keys.
    pub fn deadline(&self) -> Option<Duration> {
        let of_overlay = self.overlays.deadline().filter(|at| *at > self.model.now);
        self.model.deadline().into_iter().chain(of_overlay).min()
    }

    /// Returns the latest view.
    pub fn view(&self) -> &Arc<SessionView> {
        &self.model.view
    }

    /// Applies a newer view.
    pub fn on_view(&mut self, view: Arc<SessionView>) {
        let old = self.model.replace_view(view);
        let had_overlay = self.has_overlay();
        if self.overlays.on_view(&old, &self.model.view) {
            self.model.drop_repeated_notice();
        }
        if let Some(lesson) = &mut self.lesson {
            lesson.set_n_operations(self.model.view.position.end);
        }

        if model::is_step(&old, &self.model.view) {
            self.workspace.follow_step(&old, &self.model);
            self.workspace.arrangement.is_stepping = true;
        }
        let position = self.model.view.position.index;
        if let Some(pod) = self.lesson.as_ref().and_then(|lesson| lesson.course.pod_at(position))
            && position != old.position.index
        {
            self.act(Act::ShowOwnCycle(pod));
        }
        self.workspace.look(&self.model);
        if self.model.view.debug.stopped != old.debug.stopped && self.overlays.is_empty() {
            self.workspace.show_breakpoint_hit(&self.model);
        }
        self.follow_note();
        if !had_overlay {
            self.offer_plan(&old);
        }

        if let Some(jobs) = self.model.jobs() {
            jobs.discard(old);
        }
    }

    /// Opens the prompt for a plan that is not in the view `old`. Plain mode has no screen that would show it.
    fn offer_plan(&mut self, old: &SessionView) {
        let Some(proposal) = plan_prompt::proposal(&self.model.view) else { return };
        let is_new = plan_prompt::proposal(old).is_none_or(|before| before.number != proposal.number);
        let can_answer =
            !self.screen.area.is_empty() && self.model.session_role != Some(SessionRole::Observer);

        if is_new && can_answer && self.model.view.fork_view.is_none() && !self.has_overlay() {
            self.show_plan(PlanPrompt::default());
        }
    }

    /// Returns to the view of a note, if the session has just gone to one.
    fn follow_note(&mut self) {
        let Some(saved) = self.model.view.note_view.clone() else { return };
        let previous = self.note_view.replace(Arc::clone(&saved));
        // A lesson arranges the panes itself, and an open prompt applies to the present selection.
        let is_busy = self.lesson.is_some() || self.has_overlay();
        if is_busy || previous.is_some_and(|previous| Arc::ptr_eq(&previous, &saved)) {
            return;
        }

        self.workspace = saved_view::restore(&saved, &self.model);
        self.screen.is_outdated = true;
        if self.model.session_role != Some(SessionRole::Observer)
            && let Some(subject) = self.selected().cloned()
        {
            self.query(&subject);
        }
        self.effects = self.take_effects();
    }

    /// Takes the effects that no input has caused, such as the queries that the view of a note requires. Call it after
    /// creating the shell, and after [`Shell::on_view`], [`Shell::set_now`] and [`Shell::set_awaiting_reply`].
    pub fn take_queries(&mut self) -> Vec<ShellEffect> {
        mem::take(&mut self.effects)
    }

    /// Sets the session's long-running job, if any.
    pub fn set_job_progress(&mut self, progress: Option<JobProgress>) {
        self.model.job_progress = progress;
    }

    /// Sets whether this console controls or only observes a shared session.
    #[cfg(unix)]
    pub(crate) const fn set_session_role(&mut self, role: SessionRole) {
        self.model.session_role = Some(role);
    }

    /// Sets whether a command is awaiting its reply. Call this before each key and frame: while it is true,
    /// the run/pause toggle uses the requested state instead of the view's.
    pub fn set_awaiting_reply(&mut self, is_awaiting_reply: bool) {
        self.model.run_request.set_awaiting_reply(is_awaiting_reply);

        let Some(finished) = self.quit_guard.set_awaiting_reply(is_awaiting_reply) else { return };
        // Only now is it known whether the change would be lost. The result of writing a file must be read first.
        if self.overlays.close_message(finished.question()) && finished == Work::Change {
            self.quit();
        }
    }

    /// Sets whether a job is late or a command is awaiting its reply. In a small cluster, this is shown only after
    /// a delay, because it would flicker.
    pub fn set_redraw_pending(&mut self, is_pending: bool) {
        const DELAY: Duration = Duration::from_millis(500);
        let model = &mut self.model;
        model.slow_from = is_pending.then(|| model.slow_from.unwrap_or(model.now + DELAY));
        let is_slow = model.slow_from.is_some_and(|at| at <= model.now || model.jobs().is_some());
        model.is_redraw_pending = is_slow && model.view.failure.is_none();
    }

    /// Enables background jobs. The caller must call [`Shell::take_jobs`] after each frame, run the jobs and
    /// redraw.
    pub fn enable_background_jobs(&mut self) {
        self.model.job_queue = Some(Jobs::default());
    }

    /// Takes the jobs queued since the last call.
    pub fn take_jobs(&mut self) -> Vec<Job> {
        self.model.job_queue.as_ref().map(Jobs::take).unwrap_or_default()
    }

    /// Returns the log pane's lines for appending.
    pub fn log_mut(&mut self) -> &mut LogLines {
        &mut self.model.log
    }

    /// Shows a temporary notice above the footer.
    pub fn notify(&mut self, level: NoticeLevel, text: impl Into<String>) {
        self.model.notify(level, text.into());
    }

    /// Shows an error as a notice, or in a dialog with this title if it has several lines.
    pub(crate) fn report_error(&mut self, title: &str, text: String) {
        if text.contains('\n') {
            self.model.n_errors += 1;
            self.overlays.open_message(title, &text);
        } else {
            self.notify(NoticeLevel::Error, text);
        }
    }

    /// Shows the cycle that the session has just run for a pod.
    pub(crate) fn show_cycle_of(&mut self, pod: NamespacedName) {
        self.workspace.arrangement.is_zoomed = false;
        self.go_to_pane(PaneId::Cycle);
        self.select(Subject::Pod(pod));
    }

    /// Loads the command history of earlier runs, oldest first.
    pub(crate) fn load_history(&mut self, lines: Vec<String>) {
        self.model.history.load(lines);
    }

    /// Returns the command history, oldest first, if it has changed since it was loaded.
    pub(crate) fn changed_history(&self) -> Option<&[String]> {
        self.model.history.is_changed().then(|| self.model.history.lines())
    }

    /// Applies reloaded settings. Choices made in the console are kept; a theme only if the
    /// configured name is unchanged.
    pub(crate) fn reload_appearance(&mut self, mut appearance: Appearance) {
        self.overlays.close_message(SETTINGS_ERRORS_TITLE);
        let warnings = mem::take(&mut appearance.warnings);
        self.model.appearance.reload(appearance);
        match warnings.first() {
            None => self.notify(NoticeLevel::Info, "Reloaded settings, keys and themes."),
            Some(first) => self.notify(NoticeLevel::Warning, first),
        }
        for warning in warnings {
            tracing::warn!(target: "settings", "{warning}");
        }
    }

    /// Reports errors in changed settings files. The current settings stay in effect.
    pub(crate) fn report_settings_errors(&mut self, errors: &str) {
        self.notify(NoticeLevel::Error, "The changed settings cannot be loaded.");
        let body = format!("{errors}\n\nThe previous settings apply until the errors are fixed.");
        self.overlays.close_message(SETTINGS_ERRORS_TITLE);
        self.overlays.open_message(SETTINGS_ERRORS_TITLE, &body);
    }

    /// Returns the focused pane.
    pub const fn focused(&self) -> PaneId {
        self.workspace.focused()
    }

    /// Returns the current selection.
    pub const fn selected(&self) -> Option<&Subject> {
        self.workspace.shown().selected.as_ref()
    }

    /// Returns what a key or a command without a name applies to: the selection, if the focused pane shows it.
    const fn target(&self) -> Option<&Subject> {
        self.workspace.shown().target.as_ref()
    }

    /// Sets the current selection.
    pub fn select(&mut self, subject: Subject) {
        self.act(Act::Name(subject));
    }

    fn act(&mut self, act: Act) {
        self.workspace.act(act, &self.model);
    }

    /// Returns whether an overlay is open.
    pub fn has_overlay(&self) -> bool {
        !self.overlays.is_empty()
    }

    /// Handles a key press.
    pub fn on_key(&mut self, key: Key) -> Vec<ShellEffect> {
        self.screen.is_outdated |= mem::take(&mut self.model.has_welcome);

        let of_lesson = self.lesson.as_ref().and_then(LessonPanel::contexts).unwrap_or_default();
        let of_screen = || [of_lesson, &self.workspace.contexts()].concat();
        let mut contexts = self.overlays.contexts().map_or_else(of_screen, <[_]>::to_vec);
        // As in k9s, these letters sort a list of resources.
        if self.focused() == PaneId::Resources && matches!(key.typed(), Some('A'..='Z')) {
            contexts.retain(|context| *context != Context::Stepper);
        }

        let keymap = &self.model.appearance.keymap;
        let is_text_input = contexts.first() == Some(&Context::TextInput);
        let in_any_overlay = keymap.lookup(&[Context::Global], key).filter(|target| {
            let is_universal =
                matches!(target, KeyTarget::Action(action) if OVERLAY_ACTIONS.contains(action));
            is_universal && (!is_text_input || self.overlays.awaits_first_character())
        });
        let target = keymap.lookup(&contexts, key).or(in_any_overlay).cloned();
        // tmux holds back esc, and then sends it with the next key, which is how terminals encode alt.
        if key.alt && target.is_none() {
            let effects = self.on_key(Key::plain(Code::Esc));
            return [effects, self.on_key(Key { alt: false, ..key })].concat();
        }

        // A damaged screen is redrawn in order to read it, including the notice.
        if target != Some(KeyTarget::Action(Action::Redraw)) {
            self.model.dismiss_notice();
        }

        let starts_answer = |typed: &char| self.lesson.as_ref().is_some_and(|lesson| lesson.takes(*typed));
        if let Some(typed) = key.typed().filter(starts_answer).filter(|_| self.overlays.is_empty()) {
            self.apply_lesson_outcome(LessonPanel::prompt(typed.to_string()));
            self.screen.is_outdated = true;
            return self.take_effects();
        }

        let is_typed_text = self.overlays.is_typed_text(key, target.is_some(), self.model.now);
        match (target, key.typed()) {
            (Some(KeyTarget::Action(action)), _)
                if self.has_overlay() && OVERLAY_ACTIONS.contains(&action) =>
            {
                self.perform_above_overlay(action);
            }
            _ if is_typed_text => self.refuse_text(),
            (Some(KeyTarget::Action(action)), _) => self.dispatch_key(action),
            // Overlays share the list context with the panes, but commands apply only to the panes.
            (Some(KeyTarget::Command(line)), _) if self.overlays.is_empty() => self.execute(&line),
            (None, Some(c)) if is_text_input => {
                self.insert_text(c.encode_utf8(&mut [0; 4]));
            }
            (None, Some(digit @ '1'..='9')) if self.has_overlay() => self.insert_text(&digit.to_string()),
            (None, Some(initial @ 'A'..='Z')) if self.overlays.is_empty() => self.sort_by_initial(initial),
            _ => {}
        }

        self.take_effects()
    }

    fn perform_above_overlay(&mut self, action: Action) {
        // The key before this one was the start of a text.
        self.insert_text("");

        let help =
            if action == Action::OpenHelp { self.with_overlay(|it, cx| it.help(cx)).flatten() } else { None };
        match help {
            Some(contents) => self.overlays.open(Message::new(contents)),
            None => self.perform(action),
        }
    }

    fn refuse_text(&mut self) {
        self.insert_text("");
        self.notify(
            NoticeLevel::Warning,
            "Text is not an answer. Wait a moment, and press one key, or : for a command.",
        );
    }

    /// Handles pasted text. Outside a text input, offers to apply a pasted manifest.
    pub fn on_paste(&mut self, text: &str) -> Vec<ShellEffect> {
        if self.overlays.expected_input() == Some(ExpectedInput::Text) {
            self.insert_text(text);
        } else if self.overlays.is_question() {
            self.refuse_text();
        } else if self.overlays.is_empty() && text.contains("kind") && text.contains("apiVersion") {
            let lines = counted(text.lines().count(), "line");
            let edit = Edit::Apply { source: "pasted text".to_owned(), text: text.to_owned() };
            self.overlays.open(Confirm::new(
                "Apply the pasted manifest?".to_owned(),
                format!(
                    "It has {lines}. Its objects will be created in the sandbox, or updated if they exist."
                ),
                SessionCommand::Edit(edit),
            ));
        }
        self.take_effects()
    }

    /// Handles a mouse event at a screen position.
    pub fn on_mouse(&mut self, input: MouseInput, x: u16, y: u16) -> Vec<ShellEffect> {
        let position = Position::new(x, y);
        match (input, self.has_overlay()) {
            (MouseInput::ScrollUp, true) => {
                self.scroll_overlay([Action::HistoryPrevious, Action::SelectPrevious])
            }
            (MouseInput::ScrollDown, true) => self.scroll_overlay([Action::HistoryNext, Action::SelectNext]),
            (_, true) => {}
            (MouseInput::Click, _) => self.click(position),
            (MouseInput::ScrollUp, _) => self.scroll_pane(position, Action::SelectPrevious),
            (MouseInput::ScrollDown, _) => self.scroll_pane(position, Action::SelectNext),
            (MouseInput::ScrollLeft, _) => self.scroll_pane(position, Action::ScrollLeft),
            (MouseInput::ScrollRight, _) => self.scroll_pane(position, Action::ScrollRight),
        }
        self.take_effects()
    }

    fn sort_by_initial(&mut self, initial: char) {
        self.lay_out_for(Action::NextSort);
        let id = self.focused();
        if self.workspace.with_pane(id, &self.model, |pane, _| pane.sort_by_initial(initial)) {
            self.apply_pane_outcome(id, Outcome::Changed);
        }
    }

    fn click(&mut self, position: Position) {
        self.model.has_welcome = false;
        if let Some(outcome) = self.lesson.as_mut().and_then(|lesson| lesson.click(position)) {
            return self.apply_lesson_outcome(outcome);
        }

        if let Some(view) = self.screen.tab_at(position) {
            self.go_to_view(view);
        }
        if let Some(id) = self.screen.frame_at(position) {
            self.go_to_pane(id);
        }
        if let Some(id) = self.screen.contents_at(position) {
            let outcome = self.workspace.with_pane(id, &self.model, |pane, cx| pane.hit(position, cx));
            self.apply_pane_outcome(id, outcome);
        }
    }

    fn scroll_pane(&mut self, position: Position, action: Action) {
        let Some(id) = self.screen.frame_at(position) else { return };
        for _ in 0..WHEEL_ROWS {
            self.send_to_pane(id, action);
        }
    }

    /// Dispatches the first of these actions that the top overlay handles.
    fn scroll_overlay(&mut self, actions: [Action; 2]) {
        for action in actions {
            match self.with_overlay(|overlay, cx| overlay.handle(action, cx)) {
                Some(OverlayOutcome::Ignored) | None => {}
                Some(outcome) => return self.apply_overlay_outcome(outcome),
            }
        }
    }

    fn send(&mut self, command: impl Into<SessionCommand>) {
        let command = command.into();
        self.quit_guard.on_request(Work::of(&command));
        self.effects.push(if command == SessionCommand::Quit {
            ShellEffect::Quit
        } else {
            ShellEffect::Session(command)
        });
    }

    fn quit(&mut self) {
        let view = &self.model.view;
        let prompt = match self.model.session_role {
            None => self.quit_guard.prompt(view).or_else(|| quit::unanswered_eviction(view)),
            // A shared session outlives its consoles.
            Some(SessionRole::Operator) => quit::unanswered_eviction(view),
            Some(SessionRole::Observer) => None,
        };
        match prompt {
            Some(prompt) => self.overlays.open(prompt),
            None => self.send(SessionCommand::Quit),
        }
    }

    fn inspect(&mut self, query: Option<Inspect>) {
        self.effects.extend(
            query.map(|query| ShellEffect::Session(SessionCommand::Analyze(AnalysisCommand::Inspect(query)))),
        );
    }

    /// Sends the queries whose results the details of a subject show.
    fn query(&mut self, subject: &Subject) {
        self.inspect(subject.inspect());
        if let Some(in_history) = subject.in_history(&self.model.view) {
            self.send(AnalysisCommand::Explain(in_history));
        }
    }

    /// Ends an input. The calls of a cycle are queried only for the inspector, because each step runs the cycle again.
    pub(crate) fn take_effects(&mut self) -> Vec<ShellEffect> {
        let may_query = self.model.session_role != Some(SessionRole::Observer);
        let is_in_inspector = may_query && self.focused() == PaneId::Inspector;
        let has_changed = mem::replace(&mut self.was_in_inspector, is_in_inspector) != is_in_inspector;
        let has_calls =
            self.model.view.inspected.as_ref().is_some_and(|it| matches!(it.result, InspectResult::Calls(_)));
        // An explained cycle has no calls until it is opened.
        if is_in_inspector
            && has_changed
            && let StepTarget::Explained(pod) = &self.workspace.shown().step
        {
            self.send(SessionCommand::StepPod(pod.clone(), StepSize::Phase));
        }

        // A command may lead from a live cluster to its history, which has its own query.
        let may_move = self.effects.iter().any(|effect| matches!(effect, ShellEffect::Session(_)));
        if is_in_inspector && (has_changed || may_move && !has_calls) {
            self.inspect(Some(Inspect::Calls));
        } else if has_changed {
            let query = self.selected().and_then(Subject::inspect);
            self.send(query.map_or(AnalysisCommand::StopInspecting, AnalysisCommand::Inspect));
        }
        mem::take(&mut self.effects)
    }

    fn copy(&mut self, text: String, notice: String) {
        self.notify(NoticeLevel::Info, notice);
        self.effects.push(ShellEffect::Copy(text));
    }

    fn go_to_pane(&mut self, id: PaneId) {
        self.model.drop_dismissed_notice();
        self.workspace.go_to_pane(id, &self.model);
    }

    fn go_to_view(&mut self, view: ConsoleView) {
        self.model.drop_dismissed_notice();
        self.workspace.go_to_view(view, &self.model);
    }

    /// Sends a command that goes to a cycle, and shows that cycle.
    fn go_to_cycle(&mut self, command: SessionCommand) {
        self.workspace.arrangement.is_zoomed = false;
        self.go_to_pane(PaneId::Cycle);
        self.act(Act::FollowCycle);
        self.send(command);
    }

    fn open_details(&mut self, subject: Subject) {
        self.query(&subject);
        self.workspace.open_details(subject, &self.model);
    }

    /// Selects a subject in the panes that have a row for it and opens its details.
    fn go_to(&mut self, subject: Subject) {
        self.workspace.reveal_in_lists(&subject, &self.model);
        self.open_details(subject);
    }

    /// Like `dispatch`, but the lesson panel, which only keys operate, comes before the panes.
    fn dispatch_key(&mut self, action: Action) {
        if self.overlays.is_empty()
            && let Some(lesson) = &mut self.lesson
            && let Some(outcome) = lesson.handle(action)
        {
            self.apply_lesson_outcome(outcome);
        } else {
            self.dispatch(action);
        }
    }

    /// Dispatches an action to the top overlay, else to the focused pane, else performs it in the shell.
    fn dispatch(&mut self, action: Action) {
        if let Some(number) = self.job_canceled_by(action) {
            self.canceled_job = number;
            return self.send(SessionCommand::CancelJob(number));
        }

        self.lay_out_for(action);
        if let Some(outcome) = self.with_overlay(|overlay, cx| overlay.handle(action, cx)) {
            self.apply_overlay_outcome(outcome);
        } else if action == Action::Open && self.workspace.shown().hides_cursor {
            self.perform(action);
        } else if !self.send_to_pane(self.focused(), action) {
            // A filter typed since the last frame has only now moved the selection.
            self.workspace.look(&self.model);
            self.perform(action);
        }
    }

    /// Returns the number of the job that an action cancels. Canceling takes precedence over closing an
    /// overlay; a second press closes the overlay even if the job is still running.
    fn job_canceled_by(&self, action: Action) -> Option<u64> {
        let number = self.model.job_progress.as_ref()?.number;
        let cancels = match action {
            Action::Back => true,
            Action::Close | Action::Cancel => self.canceled_job != number,
            _ => false,
        };
        cancels.then_some(number)
    }

    /// Lays out the panes off-screen before a pane action, because page and line sizes are known only after
    /// drawing. A move typed ahead of its frame must go as far as it would after the frame: the next key may
    /// delete the selection.
    fn lay_out_for(&mut self, action: Action) {
        let is_move = action != Action::Open && action.info().contexts.contains(&Context::List);
        let needs_layout = action != Action::Open && action.is_pane_action();
        if needs_layout && self.screen.is_outdated && !self.screen.area.is_empty() {
            // Any action makes a pane build its missing rows, and `Redraw` has no other effect on it.
            self.workspace.with_pane(self.focused(), &self.model, |pane, cx| pane.handle(Action::Redraw, cx));
            self.draw(&mut Buffer::empty(self.screen.area));
        }
        self.screen.is_outdated |= !is_move;
    }

    /// Sends an action to a pane. Returns whether the pane handled it.
    fn send_to_pane(&mut self, id: PaneId, action: Action) -> bool {
        let outcome = self.workspace.with_pane(id, &self.model, |pane, cx| pane.handle(action, cx));
        let is_handled = outcome != Outcome::Ignored;
        // A search belongs to one page.
        if id == PaneId::Details && matches!(action, Action::NextMode | Action::Describe | Action::Yaml) {
            self.workspace.clear_filter(id);
        }
        self.apply_pane_outcome(id, outcome);
        is_handled
    }

    fn apply_pane_outcome(&mut self, id: PaneId, outcome: Outcome) {
        if outcome == Outcome::Ignored {
            return;
        }
        if id == self.focused() && self.workspace.row(&self.model).is_some() {
            self.act(Act::Point);
        } else {
            self.workspace.look(&self.model);
        }

        let Outcome::Request(request) = outcome else { return };
        match request {
            Request::Session(command) => self.send(command),
            Request::ClosePreview => {
                self.act(Act::ClearMap);
                if self.lesson.is_some() {
                    self.back();
                }
            }
            Request::OpenDetails(subject) => self.open_details(subject),
            Request::Notice(level, text) => self.notify(level, text),
            Request::Copy(text) => {
                let n_lines = text.lines().count();
                let what = if n_lines > 1 { counted(n_lines, "line") } else { text.clone() };
                self.copy(text, format!("copied {what}"));
            }
            Request::Command(line) => self.execute(&line),
            Request::List(list) => self.workspace.open_list(&list, &self.model),
        }
    }

    /// Takes a step in the cycle that the step keys apply to. If a pod has none, the session's notice gives the reason.
    fn step(&mut self, size: StepSize, next: RunCommand) {
        match self.workspace.shown().step.clone() {
            StepTarget::Pod(pod) | StepTarget::Explained(pod) => self.step_pod(pod, size),
            StepTarget::Nothing => self.notify(NoticeLevel::Warning, "No pod is selected."),
            StepTarget::NextPod => {
                if self.workspace.arrangement.is_overview() {
                    self.go_to_view(ConsoleView::Step);
                }
                self.send(next);
            }
        }
    }

    const fn shows_explained_cycle(&self) -> bool {
        matches!(self.workspace.shown().step, StepTarget::Explained(_))
    }

    fn step_pod(&mut self, pod: NamespacedName, step: StepSize) {
        let scheduler = &self.model.view.scheduler;
        let has_cycle = match locate_pod(scheduler, &pod) {
            None => self.shows_explained_cycle(),
            Some(location @ PodLocation::Assigned(..)) => {
                !location.pod().is_static()
                    && scheduler.profiles.get(&location.pod().spec.scheduler_name).is_some()
            }
            // No fork is made for these, so the next key in the cycle pane would step the armed scheduler.
            Some(PodLocation::Waiting(_) | PodLocation::Binding(_)) if live::is_armed(&self.model.view) => {
                false
            }
            Some(location) => location.queue_row().is_none_or(|row| row.gated_by.is_none()),
        };
        // The queues are beside the cycle, and the next pod may be picked there too.
        if has_cycle && (self.focused() != PaneId::Queues || self.shows_explained_cycle()) {
            self.go_to_pane(PaneId::Cycle);
        }
        self.send(SessionCommand::StepPod(pod, step));
    }

    /// Calls `f` on the top overlay. Returns `None` if no overlay is open.
    fn with_overlay<T>(&mut self, f: impl FnOnce(&mut dyn Overlay, &OverlayCx<'_>) -> T) -> Option<T> {
        let overlay = self.overlays.top_mut()?;
        Some(self.workspace.with_overlay_cx(&self.model, |cx| f(overlay, cx)))
    }

    fn insert_text(&mut self, text: &str) {
        if let Some(outcome) = self.with_overlay(|overlay, cx| overlay.insert(text, cx)) {
            self.apply_overlay_outcome(outcome);
        }
    }

    fn apply_overlay_outcome(&mut self, outcome: OverlayOutcome) {
        match outcome {
            OverlayOutcome::Ignored | OverlayOutcome::Changed => {}
            OverlayOutcome::Close => self.overlays.close(),
            OverlayOutcome::Warn(text) => {
                self.overlays.close();
                self.notify(NoticeLevel::Warning, text);
            }
            OverlayOutcome::Command(line) => {
                self.overlays.close();
                self.dismiss_overlays();
                self.submit(&line);
            }
            OverlayOutcome::StartCommand(text) => {
                self.overlays.close();
                self.open_palette();
                self.with_overlay(|palette, cx| palette.insert(&text, cx));
            }
            OverlayOutcome::Session(command) => {
                self.overlays.close();
                self.send(command);
            }
            OverlayOutcome::GoTo(subject) => {
                self.overlays.close();
                self.go_to(subject);
            }
            OverlayOutcome::SendCommand(command) => self.send(command),
            OverlayOutcome::ShowCycle(command) => self.go_to_cycle(command),
            OverlayOutcome::RunCycle(command) => {
                self.overlays.close();
                self.go_to_cycle(command);
            }
            OverlayOutcome::Copy(text, notice) => self.copy(text, notice),
            OverlayOutcome::ShowContents => {
                if let Some(contents) = self.overlay_contents() {
                    self.overlays.open(Message::new(contents));
                }
            }
            OverlayOutcome::Filter(filter) => self.set_filter(filter),
            OverlayOutcome::KeepFilter(text) => {
                self.overlays.close();
                self.search_cluster_if_unmatched(&text);
            }
            OverlayOutcome::Pane(action) => _ = self.send_to_pane(self.focused(), action),
        }
    }

    /// Replaces a filter that hides every row with the names that it matches in the rest of the cluster.
    fn search_cluster_if_unmatched(&mut self, text: &str) {
        self.lay_out_for(Action::SelectNext);
        if !self.workspace.has_no_match() {
            return;
        }

        let finder = self.workspace.with_overlay_cx(&self.model, |cx| Finder::new(text, cx));
        if finder.has_name_with_text() {
            self.set_filter(None);
            self.overlays.open(finder);
        }
    }

    /// Closes all overlays, each as its own key would. A question stays unanswered.
    fn dismiss_overlays(&mut self) {
        while let Some(outcome) = self.with_overlay(|overlay, cx| overlay.handle(Action::Close, cx)) {
            self.overlays.close();
            if let OverlayOutcome::Session(command) | OverlayOutcome::SendCommand(command) = outcome {
                self.send(command);
            }
        }
    }

    /// Adds a command line to the history and executes it.
    fn submit(&mut self, line: &str) {
        self.model.history.push(line.trim());
        self.model.drop_dismissed_notice();
        self.execute(line);
    }

    fn execute(&mut self, line: &str) {
        let selected = self.target();
        let pod = self.workspace.shown().pod.as_ref();
        let Model { view, appearance, is_script, .. } = &self.model;
        let cx = CommandCx { view, selected, pod, themes: &appearance.themes, is_script: *is_script };
        let command = match commands::parse(line, &cx).map_err(|error| error.to_string()) {
            Ok(command) => command,
            Err(text) => return self.report_error("command failed", text),
        };

        match command {
            ParsedCommand::Action(action) => self.dispatch(action),
            // The session runs the explained cycle again, which outdates the explanation.
            ParsedCommand::Session(command @ SessionCommand::Edit(Edit::Weight { .. } | Edit::Rule(_)))
                if self.explains_cycle() =>
            {
                self.go_to_cycle(command);
            }
            ParsedCommand::Session(command) => self.send(command),
            ParsedCommand::Weights(pod) => self.list_weights(pod),
            ParsedCommand::StepPod(pod, step) => self.step_pod(pod, step),
            ParsedCommand::Confirm { prompt, detail, command } => {
                self.overlays.open(Confirm::new(prompt, detail, command));
            }
            ParsedCommand::Arm { .. } if live::may_write(&self.model.view) => {
                self.notify(NoticeLevel::Info, "Already armed, or waiting for the Lease.");
            }
            ParsedCommand::Arm { is_forced } => {
                self.overlays.open(Arm::new(is_forced));
                self.send(LiveCommand::PreflightCheck);
            }
            ParsedCommand::LoadFile(kind, path) => {
                self.quit_guard.on_request((kind != FileKind::WhatIf).then_some(Work::Change));
                self.effects.push(ShellEffect::LoadFile(kind, path));
            }
            ParsedCommand::Edit(target) => self.effects.push(ShellEffect::Edit(target)),
            ParsedCommand::Login => self.effects.push(ShellEffect::Login),
            ParsedCommand::Export(path) => self.effects.push(ShellEffect::Export(path)),
            ParsedCommand::ExportSession(request) => {
                self.quit_guard.on_request(Some(Work::File));
                self.effects.push(ShellEffect::ExportSession(request));
            }
            ParsedCommand::Note(text) => self.add_note(text),
            ParsedCommand::Open(subject) => self.open_details(subject),
            ParsedCommand::Show(id) => self.go_to_pane(id),
            ParsedCommand::Nodes(filter) => {
                self.go_to_pane(PaneId::Nodes);
                self.workspace.set_filter(Some(filter), &self.model);
            }
            ParsedCommand::Group(grouping) => {
                for id in [PaneId::Nodes, PaneId::Matrix] {
                    self.workspace.with_pane(id, &self.model, |pane, _| pane.set_grouping(grouping.clone()));
                }
                self.go_to_pane(PaneId::Nodes);
            }
            ParsedCommand::Theme(name) => self.use_theme(&name),
            ParsedCommand::Set(setting) => self.change_setting(setting),
            ParsedCommand::ShowView(view) => self.go_to_view(view),
            ParsedCommand::Lesson(command) => self.execute_lesson_command(command),
            ParsedCommand::ShowCycle(command) => self.go_to_cycle(command),
            ParsedCommand::Find(text) => {
                self.overlays.open(self.workspace.with_overlay_cx(&self.model, |cx| Finder::new(&text, cx)));
            }
            ParsedCommand::Help(query) => self.overlays.open(self.help().searching(query)),
            ParsedCommand::Definitions(definitions) => {
                let entries = definitions.iter().map(|(term, body)| format!("{term}\n{body}"));
                self.overlays.open_message("glossary", &entries.collect::<Vec<_>>().join("\n\n"));
            }
            ParsedCommand::Faults => {
                self.overlays.open_message("faults", &crate::faults::report(&self.model.view.faults))
            }
            ParsedCommand::Rules => {
                self.overlays.open_message("rules", &commands::rule_report(&self.model.view.rules))
            }
            ParsedCommand::Input => self.overlays.open_message("input", &input::report(&self.model.view)),
            ParsedCommand::ListInNamespace(kind) => {
                let list = ResourceList { kind, namespace: self.namespace.clone(), owner: None };
                self.workspace.open_list(&list, &self.model);
            }
            ParsedCommand::UseNamespace(namespace) => {
                self.namespace = namespace;
                self.execute("pods");
            }
            ParsedCommand::List(list) => self.workspace.open_list(&list, &self.model),
        }
    }

    fn perform(&mut self, action: Action) {
        if let Some(command) = actions::session_command(action) {
            return self.send(command);
        }
        match action {
            Action::StepCycle => self.step(StepSize::Cycle, RunCommand::StepCycle),
            Action::StepPhase => self.step(StepSize::Phase, RunCommand::StepPhase),
            Action::Run | Action::Pause | Action::ToggleRun => {
                // The other two apply only to what is displayed, which may be the history or a fork.
                if action == Action::Pause && self.model.view.live.is_some() {
                    self.send(LiveCommand::Pause);
                }
                let command = self.model.run_request.request(action, self.model.view.run_state);
                self.send(command);
            }
            Action::StepInto => {
                self.go_to_pane(PaneId::Inspector);
                if !self.shows_explained_cycle() {
                    self.send_to_pane(PaneId::Inspector, action);
                }
            }
            Action::Undo => {
                let selection = self.workspace.selection(&self.model);
                let command = selection.switchable().map_or(NavigateCommand::Undo, |change| {
                    NavigateCommand::SwitchChange {
                        number: change.number,
                        is_on: change.state == ChangeState::Off,
                    }
                });
                self.send(command);
            }
            Action::Describe | Action::Yaml => self.show_selected_object(action),
            Action::AddPod => self.overlays.open(actions::add_pod_prompt(&self.model.view)),
            Action::ReviewPlan => self.review_plan(),
            Action::Pick => self.execute(action.name()),
            Action::CopyName => {
                match self.target().and_then(|subject| subject.change(&self.model.view)).cloned() {
                    Some(change) => self.copy_commands(&change),
                    None => self.copy_name(),
                }
            }
            Action::CopyText => self.copy_pane(),
            Action::ToggleCordon => {
                let is_cordoned = self.workspace.selection(&self.model).is_cordoned();
                self.execute(if is_cordoned { "uncordon" } else { "cordon" });
            }

            Action::FocusNext => self.workspace.cycle_focus(Direction::Forward, &self.model),
            Action::FocusPrevious => self.workspace.cycle_focus(Direction::Back, &self.model),
            // If the pane does not handle `Open`, show the selection in the details pane.
            Action::Open if let Some(subject) = self.target().cloned() => {
                self.select(subject);
                self.go_to_pane(PaneId::Details);
            }
            Action::Back => self.back(),
            Action::Zoom => self.workspace.arrangement.is_zoomed ^= true,

            Action::Breakpoints => self.overlays.open(BreakpointsOverlay::default()),
            Action::StartFilter => self.overlays.open(Filter::new(self.workspace.filter(self.focused()))),
            Action::OpenPalette => self.open_palette(),
            Action::OpenHelp => self.overlays.open(self.help()),
            Action::Redraw => self.effects.push(ShellEffect::Redraw),
            Action::Suspend => self.effects.push(ShellEffect::Suspend),
            Action::Quit => self.quit(),
            _ if action.is_pane_action() && action.info().contexts != [Context::List] => {
                let pane = self.focused().as_str();
                self.notify(NoticeLevel::Info, format!(":{action} has no effect in the {pane} pane."));
            }
            _ if commands::implementation(action).is_some() => self.execute(action.name()),
            // The remaining actions move a cursor that the focused pane does not have.
            _ => {}
        }
    }

    /// Handles the back action (Esc).
    fn back(&mut self) {
        if self.workspace.filter(self.focused()).is_some() {
            self.set_filter(None);
        } else if self.workspace.arrangement.is_zoomed {
            self.workspace.arrangement.is_zoomed = false;
        } else if self.model.view.run_state == RunState::RunningToOutcome {
            // A run to the next outcome can take long, so Esc pauses it.
            self.send(RunCommand::Pause);
        } else if self.focused() != PaneId::Details && self.model.can_return_to_cluster() {
            // In the cycle pane, the next step key would pause the live scheduler.
            self.go_to_pane(PaneId::Pending);
            self.send(NavigateCommand::ToBranch(0));
        } else {
            // Any command returns from an explained cycle to the latest.
            if self.model.view.cycle_source.is_some()
                && self.model.session_role != Some(SessionRole::Observer)
            {
                self.send(AnalysisCommand::StopInspecting);
            }

            // A lesson that is about the inspector keeps it on screen.
            let leaves_inspector = self.focused() == PaneId::Inspector && self.lesson.is_none();
            if leaves_inspector || matches!(self.focused(), PaneId::Details | PaneId::Resources) {
                self.jump_back();
            } else if self.workspace.arrangement.is_overview() {
                self.act(Act::CloseMap);
            } else {
                self.act(Act::FollowCycle);
            }
            if let Some(lesson) = &mut self.lesson {
                lesson.focus();
            }
        }
    }

    /// Returns to the previous location and repeats the query of a details page.
    fn jump_back(&mut self) {
        if let Some(target) = self.workspace.jump_back(&self.model)
            && target.pane == PaneId::Details
            && let Some(subject) = &target.selected
        {
            self.query(subject);
        }
    }

    /// Opens the details of the selection in the mode that `action` stands for.
    fn show_selected_object(&mut self, action: Action) {
        let subject = match self.target().cloned() {
            Some(Subject::Evaluation(pod, _)) => Subject::Pod(pod),
            Some(subject) => subject,
            None => return self.notify(NoticeLevel::Warning, "Nothing is selected."),
        };
        self.open_details(subject);
        self.send_to_pane(PaneId::Details, action);
    }

    /// Returns whether the focus is on the explanation of a bound pod.
    fn explains_cycle(&self) -> bool {
        let view = &self.model.view;
        let subject = self.target().and_then(|subject| subject.in_history(view));
        view.explained.as_ref().is_some_and(|it| it.cycle.is_some() && Some(&it.subject) == subject.as_ref())
    }

    fn list_weights(&mut self, pod: NamespacedName) {
        let is_shown = self.model.view.scheduler.cycle.as_ref().is_some_and(|trace| trace.pod_key() == pod);
        if !is_shown {
            self.open_details(Subject::Evaluation(pod.clone(), None));
        }
        self.overlays.open(WeightsOverlay::new(pod));
    }

    fn add_note(&mut self, text: String) {
        let has_screen = !self.screen.area.is_empty();
        let view = has_screen.then(|| Box::new(saved_view::save(&mut self.workspace, &self.model)));
        self.send(RecordCommand::Note(text, view));
    }

    fn open_palette(&mut self) {
        let is_shared = self.model.session_role.is_some();
        let features = ConsoleFeatures { has_lesson: self.lesson.is_some(), is_shared };
        self.overlays.open(Palette::new(features, &self.workspace.selection(&self.model)));
    }

    fn review_plan(&mut self) {
        let Some(prompt) = plan_prompt::proposal(&self.model.view).map(PlanPrompt::new) else {
            return match live::refusals(&self.model.view) {
                Some(list) => self.overlays.open(Message::new(list)),
                None => self.notify(NoticeLevel::Info, "No plan is awaiting confirmation."),
            };
        };

        self.show_plan(prompt);
    }

    fn show_plan(&mut self, prompt: PlanPrompt) {
        // The pane above the prompt must show the cycle of the plan.
        if self.model.can_return_to_cluster() {
            self.send(NavigateCommand::ToBranch(0));
        }
        self.go_to_pane(PaneId::Matrix);
        self.act(Act::FollowCycle);
        self.overlays.open(prompt);
    }

    fn copy_name(&mut self) {
        let name = self.target().and_then(|subject| match subject {
            Subject::Plugin { plugin: name, .. } | Subject::Profile(name) => Some(name.to_string()),
            Subject::Object(_, key) | Subject::Workload(_, key) => Some(key.to_string()),
            _ => subject.pod().map(ToString::to_string).or_else(|| subject.node().map(ToString::to_string)),
        });
        // Sanitize the name, because it will be pasted into a terminal.
        match name.as_deref().map(clean) {
            Some(name) => self.copy(name.to_string(), format!("copied {name}")),
            None => self.notify(NoticeLevel::Warning, "The selection has no name."),
        }
    }

    fn copy_commands(&mut self, change: &ChangeView) {
        let connection = fixes::connection(&self.model.view);
        let lines: Result<Vec<String>, _> =
            change.details.commands.iter().map(|it| it.line(&connection)).collect();
        match lines.as_deref() {
            Ok([]) => self.notify(NoticeLevel::Warning, "The change has no kubectl command."),
            Ok([only]) => self.copy(only.clone(), format!("copied {only}")),
            Ok(several) => self.copy(several.join("\n"), format!("copied {} commands", several.len())),
            Err(error) => self.notify(NoticeLevel::Warning, format!("No command: {error}")),
        }
    }

    fn copy_pane(&mut self) {
        let (lines, _) = self.focused_pane_text(COPY_AREA);
        let notice =
            format!("copied {} of the {} pane", counted(lines.len(), "line"), self.focused().as_str());
        self.copy(lines.join("\n"), notice);
    }

    fn help(&self) -> Help {
        let selection = self.workspace.selection(&self.model);
        Help::new(&selection, selection.subject.map(|subject| subject.title(&self.model.appearance.glyphs)))
    }

    fn use_theme(&mut self, name: &str) {
        if let Some((level, text)) = self.model.appearance.use_theme(name) {
            self.notify(level, text);
        }
    }

    fn change_setting(&mut self, setting: Setting) {
        self.notify(NoticeLevel::Info, format!("{setting} (to persist it, edit settings.toml)"));
        self.model.appearance.add_override(setting);
        if let Setting::Mouse(is_on) = setting {
            self.effects.push(ShellEffect::Mouse(is_on));
        }
    }

    fn execute_lesson_command(&mut self, command: LessonCommand) {
        if let Some(lesson) = &mut self.lesson {
            let outcome = lesson.execute(command);
            self.apply_lesson_outcome(outcome);
        } else if !matches!(command, LessonCommand::Show | LessonCommand::List | LessonCommand::GoTo(_)) {
            self.notify(NoticeLevel::Info, "No lesson is open. Enter :lesson to start one.");
        } else if live::may_write(&self.model.view) {
            self.notify(
                NoticeLevel::Warning,
                "A lesson would hide the writes to the cluster. Enter :disarm first.",
            );
        } else {
            self.effects.push(ShellEffect::OpenLesson(command));
        }
    }

    fn apply_lesson_outcome(&mut self, outcome: LessonOutcome) {
        match outcome {
            LessonOutcome::Changed => {}
            LessonOutcome::Open(overlay) => self.overlays.push(overlay),
            LessonOutcome::Rejected(error) => self.notify(NoticeLevel::Warning, error.to_string()),
            LessonOutcome::Step(step) => {
                self.overlays = OverlayStack::default();
                self.focus_lesson_target(&step);
                if let Some(notice) = step.notice {
                    self.notify(NoticeLevel::Warning, notice);
                }
                if let Some(preset) = step.preset {
                    self.send(SessionCommand::LoadPreset(preset));
                }
            }
        }
    }

    /// Focuses the pane and selects the pod that a lesson step names.
    fn focus_lesson_target(&mut self, step: &CourseStep) {
        self.workspace.has_lesson = true;
        let look = step.look.as_deref().unwrap_or_default();
        let (pane, panel) = look.split_once('/').unwrap_or((look, ""));
        match PaneId::parse(pane) {
            Some(PaneId::Inspector) => {
                self.workspace.replace_pane(Box::new(InspectorPane::showing(panel, step.evidence.clone())));
                self.focus_pane(PaneId::Inspector);
            }
            // The overview would give the cause of every Pending pod.
            Some(PaneId::Nodes) => {
                self.workspace.replace_pane(Box::new(MatrixOrMap::showing_map()));
                self.focus_pane(PaneId::Matrix);
            }
            Some(id) => {
                self.workspace.replace_pane(Box::new(MatrixOrMap::default()));
                self.focus_pane(id);
            }
            None => {}
        }

        if let Some(pod) = &step.pod {
            self.select(Subject::Pod(pod.clone()));
        }
    }
}

/// The line-based interface that plain mode uses in place of keys and frames.
impl Shell {
    /// Clears the keymap, so that hints name commands instead of keys.
    pub(crate) fn clear_keymap(&mut self) {
        self.model.appearance.keymap = Keymap::default();
    }

    /// Takes the commands as a script, whose destructive ones require whole names.
    pub(crate) const fn run_as_script(&mut self) {
        self.model.is_script = true;
    }

    /// Executes a command line as if it had been typed after `:`.
    pub(crate) fn run_line(&mut self, line: &str) -> Vec<ShellEffect> {
        self.submit(line);
        self.take_effects()
    }

    /// Returns the input that the top overlay expects, or `None` if no overlay is open.
    pub(crate) fn expected_input(&self) -> Option<ExpectedInput> {
        self.overlays.expected_input()
    }

    /// Answers the top overlay with an action.
    pub(crate) fn answer(&mut self, action: Action) -> Vec<ShellEffect> {
        self.dispatch(action);
        // A whole line is no part of a longer text.
        self.send_due_answer(Duration::MAX);
        self.take_effects()
    }

    /// Replaces the top overlay's input with `text` and submits it.
    pub(crate) fn submit_text(&mut self, text: &str) -> Vec<ShellEffect> {
        self.dispatch(Action::CursorEnd);
        self.dispatch(Action::DeleteToStart);
        self.insert_text(text);
        self.answer(Action::Accept)
    }

    pub(crate) fn close_overlay(&mut self) {
        self.overlays.close();
    }

    /// Shows a pane and gives it the focus.
    pub fn focus_pane(&mut self, id: PaneId) {
        self.workspace.focus_keeping_selection(id, &self.model);
    }

    pub(crate) fn set_filter(&mut self, filter: Option<String>) {
        self.workspace.set_filter(filter, &self.model);
    }

    /// Returns the number of errors that the console or the session has reported.
    pub(crate) const fn n_errors(&self) -> usize {
        self.model.n_errors
    }

    pub(crate) const fn n_details_opened(&self) -> u64 {
        self.workspace.n_details_opened
    }

    pub(crate) fn take_notice(&mut self) -> Option<String> {
        self.model.take_notice()
    }

    /// Takes the lesson text if it has changed. Empty otherwise.
    pub(crate) fn take_unread_lesson_text(&mut self) -> Vec<String> {
        self.lesson.as_mut().map(|lesson| lesson.take_unread_text(&self.model.appearance)).unwrap_or_default()
    }

    /// Renders the focused pane's title and filtered contents as text. Also returns whether the contents were
    /// truncated.
    pub fn focused_pane_text(&mut self, area: Rect) -> (Vec<String>, bool) {
        let filter = self.workspace.filter(self.focused()).map(str::to_owned);
        self.workspace.pane_text(self.focused(), filter.as_deref(), area, &self.model)
    }

    /// Returns all that the top overlay says, if there is one.
    pub(crate) fn overlay_contents(&mut self) -> Option<Contents> {
        self.with_overlay(|overlay, cx| overlay.contents(cx))
    }
}

#[cfg(test)]
#[expect(clippy::panic, reason = "a test may fail loudly")]
mod tests;
