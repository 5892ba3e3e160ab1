//! The state that panes, overlays and the renderer read but do not change.

use std::borrow::Cow;
use std::cell::Cell;
use std::sync::Arc;
use std::time::Duration;

use futures::channel::oneshot::Receiver;

use ratatui::layout::Position;

use schedscope_sandbox::job::JobProgress;
use schedscope_session::{Notice, NoticeLevel, RunCommand, RunState, SessionView};

use super::appearance::ActiveAppearance;
use super::history::CommandHistory;
use crate::action::Action;
use crate::changes::Changes;
use crate::chrome::{ChromeCx, SessionRole};
use crate::log_lines::LogLines;
use crate::panes::{Cx, PaneId, Subject, pending};
use crate::prepared::{JobPriority, Jobs};
use crate::settings::Appearance;
use crate::widgets::sentence_names::SentenceNames;
use crate::widgets::text;

const NOTICE_TIME: Duration = Duration::from_secs(8);
/// How long a problem is shown before a key press dismisses it or a deferred notice replaces it.
const NOTICE_MIN_TIME: Duration = Duration::from_secs(2);

pub(super) struct Model {
    /// The position of the text cursor, which a text input sets while it is drawn.
    pub(super) caret: Cell<Option<Position>>,
    pub(super) view: Arc<SessionView>,
    /// The time since the console started.
    pub(super) now: Duration,
    pub(super) log: LogLines,
    pub(super) appearance: ActiveAppearance,
    pub(super) history: CommandHistory,
    pub(super) run_request: RunRequest,
    pub(super) session_role: Option<SessionRole>,
    /// The session's long-running job.
    pub(super) job_progress: Option<JobProgress>,
    /// The console's own jobs, or `None` if there is no job runner.
    pub(super) job_queue: Option<Jobs>,
    /// Whether a pending result will change the screen.
    pub(super) is_redraw_pending: bool,
    /// When the current wait for a reply or a job becomes noticeable.
    pub(super) slow_from: Option<Duration>,
    /// Whether the introduction to the sample cluster is shown.
    pub(super) has_welcome: bool,
    /// Whether the tabs and the footer are shown.
    pub(super) has_controls: bool,
    /// Whether the commands come from a file or a pipe.
    pub(super) is_script: bool,
    /// The number of errors that have been reported.
    pub(super) n_errors: usize,
    /// The changes of the last step, which are highlighted.
    changes: Changes,
    pending_changes: Option<Receiver<Changes>>,
    notice: Option<FooterNotice>,
    /// The session's latest notice, while it waits for the user to read the one that is shown.
    deferred_notice: Option<(NoticeLevel, String)>,
}

struct FooterNotice {
    level: NoticeLevel,
    text: String,
    since: Duration,
    /// Whether this is the console's warning or error for the last input, which the session must not replace at once.
    is_protected: bool,
    /// Whether the user has pressed a key since, so that the notice stays only long enough to be read.
    is_dismissed: bool,
    /// Whether this reports a result of the session, whose names the screen has too.
    is_result: bool,
}

impl FooterNotice {
    const fn new(level: NoticeLevel, text: String, since: Duration) -> Self {
        Self { level, text, since, is_protected: false, is_dismissed: false, is_result: false }
    }
}

impl Model {
    pub(super) fn new(view: Arc<SessionView>, appearance: Appearance) -> Self {
        // The pending table has its own line for this.
        let notice = match &view.loaded {
            Some(loaded) if !pending::is_first_screen(&view) => {
                Some(FooterNotice::new(NoticeLevel::Info, loaded.headline(), Duration::ZERO))
            }
            _ => None,
        };

        Self {
            log: LogLines { now: view.scheduler.now, ..LogLines::default() },
            view,
            now: Duration::ZERO,
            appearance: ActiveAppearance::new(appearance),
            history: CommandHistory::default(),
            run_request: RunRequest::default(),
            caret: Cell::new(None),
            session_role: None,
            job_progress: None,
            job_queue: None,
            is_redraw_pending: false,
            slow_from: None,
            has_welcome: false,
            has_controls: true,
            is_script: false,
            n_errors: 0,
            changes: Changes::default(),
            pending_changes: None,
            notice,
            deferred_notice: None,
        }
    }

    /// Shows the warning, or else the marker and the note, with which a recording starts, since no step arrives at them.
    pub(super) fn introduce_recording(&mut self) {
        if self.view.replay.is_some()
            && let Some(notice) = self.view.notice.clone()
        {
            self.notify(notice.level, notice.text);
        }
    }

    /// Returns the job queue if the cluster is large enough to need it.
    pub(super) fn jobs(&self) -> Option<&Jobs> {
        let jobs = self.job_queue.as_ref()?;
        Jobs::are_needed_for(&self.view.scheduler).then_some(jobs)
    }

    /// Returns the panes that this kind of session has.
    pub(super) fn available_panes(&self) -> &'static [PaneId] {
        PaneId::of(self.view.live.is_some())
    }

    pub(super) fn advance_to(&mut self, now: Duration) {
        self.now = self.now.max(now);
        if self.notice_end().is_some_and(|end| end <= self.now) {
            self.take_notice();
        }
    }

    /// Returns when the notice expires, or makes way for the deferred one.
    fn notice_end(&self) -> Option<Duration> {
        let notice = self.notice.as_ref()?;
        let is_brief = notice.is_dismissed || self.deferred_notice.is_some();
        let time = if is_brief { NOTICE_MIN_TIME } else { NOTICE_TIME.max(text::reading_time(&notice.text)) };
        Some(notice.since.saturating_add(time))
    }

    /// Returns when the screen next changes without input.
    pub(super) fn deadline(&self) -> Option<Duration> {
        let deadlines = [self.changes.highlighted_until(), self.notice_end(), self.slow_from];
        deadlines.into_iter().flatten().filter(|at| *at > self.now).min()
    }

    /// Installs a newer view, with its highlights and its notice. Returns the previous view.
    pub(super) fn replace_view(&mut self, view: Arc<SessionView>) -> Arc<SessionView> {
        let old = std::mem::replace(&mut self.view, view);
        self.log.now = self.view.scheduler.now;

        if !self.appearance.is_motion_reduced && !Arc::ptr_eq(&old.scheduler, &self.view.scheduler) {
            let old = Arc::clone(&old);
            let new = Arc::clone(&self.view);
            let now = self.now;
            let jobs = if new.run_state == RunState::Running { None } else { self.jobs() };
            let diff = move || Changes::between(&old, &new, now);
            (self.changes, self.pending_changes) = match jobs {
                Some(jobs) => (Changes::default(), Some(jobs.submit(JobPriority::Interactive, diff))),
                None => (diff(), None),
            };
        }

        if old.loaded.is_none()
            && let Some(loaded) = &self.view.loaded
            && !pending::is_first_screen(&self.view)
        {
            self.notify_from_session(NoticeLevel::Info, loaded.headline());
        }
        if let Some(notice) = new_notice(&old, &self.view) {
            self.notify_from_session(notice.level, notice.text.clone());
        }

        old
    }

    /// Applies the highlights once their job has finished.
    pub(super) fn poll_changes(&mut self) {
        if let Some(Ok(Some(changes))) = self.pending_changes.as_mut().map(Receiver::try_recv) {
            self.changes = changes;
        }
    }

    pub(super) fn notify(&mut self, level: NoticeLevel, text: String) {
        self.n_errors += usize::from(level == NoticeLevel::Error);
        let is_protected = level != NoticeLevel::Info;
        self.notice = Some(FooterNotice { is_protected, ..FooterNotice::new(level, text, self.now) });
    }

    /// Shows a notice that can arrive at any moment, even between a key and the frame that shows its error.
    fn notify_from_session(&mut self, level: NoticeLevel, text: String) {
        self.n_errors += usize::from(level == NoticeLevel::Error);
        self.deferred_notice = Some((level, text));
        let is_unread = |shown: &FooterNotice| shown.is_protected && self.now - shown.since < NOTICE_MIN_TIME;
        if !self.notice.as_ref().is_some_and(is_unread) {
            self.take_notice();
        }
    }

    pub(super) fn notice(&self) -> Option<(NoticeLevel, Cow<'_, str>)> {
        let notice = self.notice.as_ref()?;
        let names =
            SentenceNames::new(notice.is_result.then_some(&*self.view.scheduler), &self.appearance.glyphs);
        Some((notice.level, names.shorten(&notice.text)))
    }

    /// Removes the session's latest notice, because an overlay says the same.
    pub(super) fn drop_repeated_notice(&mut self) {
        if self.deferred_notice.take().is_none() {
            self.notice = None;
        }
    }

    /// Removes the notice, and shows the deferred one, if any.
    pub(super) fn take_notice(&mut self) -> Option<String> {
        let deferred = self.deferred_notice.take();
        let next = deferred.map(|(level, text)| FooterNotice {
            is_result: level != NoticeLevel::Error,
            ..FooterNotice::new(level, text, self.now)
        });
        std::mem::replace(&mut self.notice, next).map(|notice| notice.text)
    }

    /// Dismisses the notice about an earlier key press. A warning or an error stays until the user has had time to read
    /// it, unless the reply to this key replaces it. So does a notice that a job's progress line hides.
    pub(super) fn dismiss_notice(&mut self) {
        self.notice.take_if(|notice| {
            let is_read = notice.level == NoticeLevel::Info || self.now - notice.since >= NOTICE_MIN_TIME;
            is_read && self.job_progress.is_none()
        });
        if let Some(notice) = &mut self.notice {
            notice.is_protected = false;
            notice.is_dismissed = true;
        }
    }

    /// Removes the notice about an earlier key at once, because the user has left what it is about.
    pub(super) fn drop_dismissed_notice(&mut self) {
        self.notice.take_if(|notice| notice.is_dismissed && self.job_progress.is_none());
    }

    /// Returns whether a fork or the past of a live cluster is shown, and this console may leave it.
    pub(super) fn can_return_to_cluster(&self) -> bool {
        self.view.fork_view.is_some() && self.session_role != Some(SessionRole::Observer)
    }

    pub(super) fn pane_cx<'a>(
        &'a self,
        selected: Option<&'a Subject>,
        visible: &'a [PaneId],
        is_focused: bool,
    ) -> Cx<'a> {
        Cx {
            view: &self.view,
            theme: &self.appearance.theme,
            glyphs: &self.appearance.glyphs,
            focused: is_focused,
            changed: &self.changes,
            now: self.now,
            selected,
            pod: None,
            log: &self.log,
            shown: visible,
            jobs: self.jobs(),
            is_text: false,
            keymap: &self.appearance.keymap,
        }
    }

    pub(super) fn chrome_cx(&self) -> ChromeCx<'_> {
        ChromeCx {
            view: &self.view,
            theme: &self.appearance.theme,
            glyphs: &self.appearance.glyphs,
            session_role: self.session_role,
            is_redraw_pending: self.is_redraw_pending,
            requested_state: if self.is_redraw_pending { self.run_request.state } else { None },
        }
    }
}

/// Returns whether a session that is not running has moved to another cycle or phase.
pub(super) fn is_step(old: &SessionView, new: &SessionView) -> bool {
    let position = |view: &SessionView| {
        view.scheduler.cycle.as_ref().map(|trace| (trace.number, trace.phases.last(), trace.uid().clone()))
    };
    new.run_state == RunState::Paused && position(old) != position(new)
}

/// Returns the notice of `new` unless `old` already had it.
pub(super) fn new_notice<'v>(old: &SessionView, new: &'v SessionView) -> Option<&'v Notice> {
    let seen = old.notice.as_ref().map_or(0, |notice| notice.number);
    new.notice.as_ref().filter(|notice| notice.number > seen)
}

/// The last request to run or pause, which the session may not have applied yet.
#[derive(Default)]
pub(super) struct RunRequest {
    state: Option<RunState>,
    is_awaiting_reply: bool,
}

impl RunRequest {
    pub(super) fn set_awaiting_reply(&mut self, is_awaiting_reply: bool) {
        self.is_awaiting_reply = is_awaiting_reply;
        self.state.take_if(|_| !is_awaiting_reply);
    }

    /// Returns the command for a run, pause or toggle action. `reported` is the state in the latest view.
    pub(super) fn request(&mut self, action: Action, reported: RunState) -> RunCommand {
        let current = match self.state {
            Some(requested) if self.is_awaiting_reply => requested,
            _ => reported,
        };
        let runs = action == Action::Run || action == Action::ToggleRun && current == RunState::Paused;
        self.state = Some(if runs { RunState::Running } else { RunState::Paused });
        if runs { RunCommand::Continue } else { RunCommand::Pause }
    }
}
