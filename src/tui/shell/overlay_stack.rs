//! The open overlays. Only the top one receives input.

use std::time::Duration;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use schedscope_session::{AnalysisResult, NoticeLevel, SessionView};

use super::model::new_notice;
use crate::action::{Action, Context};
use crate::keymap::Key;
use crate::keymap::key::Code;
use crate::overlays::audit::AuditOverlay;
use crate::overlays::compare::CompareOverlay;
use crate::overlays::fixes::{self, FixesOverlay};
use crate::overlays::message::Message;
use crate::overlays::what_if::WhatIfOverlay;
use crate::overlays::{Contents, Overlay, OverlayCx};
use crate::panes::map::finished_audit;

/// The pause after which a key no longer counts as part of a text that the user is typing at a prompt.
const TEXT_PAUSE: Duration = Duration::from_millis(1_500);

/// The input that an overlay expects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ExpectedInput {
    /// Yes or no.
    Confirmation,
    /// The answer to a plan, which only this action accepts.
    Plan(Action),
    /// A line of text.
    Text,
    /// No input: the overlay is informational.
    Nothing,
}

#[derive(Default)]
pub(super) struct OverlayStack {
    stack: Vec<Box<dyn Overlay>>,
    /// Until when the keys belong to a text that was typed at the open question.
    text_until: Duration,
}

impl OverlayStack {
    pub(super) fn is_empty(&self) -> bool {
        self.stack.is_empty()
    }

    pub(super) fn top_mut(&mut self) -> Option<&mut (dyn Overlay + 'static)> {
        self.stack.last_mut().map(Box::as_mut)
    }

    pub(super) fn contexts(&self) -> Option<&'static [Context]> {
        self.stack.last().map(|overlay| overlay.contexts())
    }

    pub(super) fn hints(&self) -> Option<&'static [(Action, &'static str)]> {
        self.stack.last().map(|overlay| overlay.hints())
    }

    pub(super) fn expected_input(&self) -> Option<ExpectedInput> {
        let overlay = self.stack.last()?;
        if let Some(action) = overlay.plan_action() {
            return Some(ExpectedInput::Plan(action));
        }

        Some(match overlay.contexts().first() {
            Some(Context::Confirm) => ExpectedInput::Confirmation,
            Some(Context::TextInput) => ExpectedInput::Text,
            _ => ExpectedInput::Nothing,
        })
    }

    /// Returns whether the top overlay is answered with a single key.
    pub(super) fn is_question(&self) -> bool {
        matches!(self.contexts(), Some([Context::Confirm | Context::PlanPrompt, ..]))
    }

    pub(super) fn awaits_first_character(&self) -> bool {
        self.stack.last().is_some_and(|overlay| overlay.awaits_first_character())
    }

    /// Records a key, and returns whether it belongs to a text that is typed at a question. A text starts with a character
    /// that has no binding.
    pub(super) fn is_typed_text(&mut self, key: Key, is_bound: bool, now: Duration) -> bool {
        let is_character = key.typed().is_some();
        let continues_text = now < self.text_until && (is_character || key == Key::plain(Code::Enter));
        let is_text = self.is_question() && (is_character && !is_bound || continues_text);

        self.text_until = if is_text { now + TEXT_PAUSE } else { Duration::ZERO };
        is_text
    }

    pub(super) fn deadline(&self) -> Option<Duration> {
        self.stack.last()?.deadline()
    }

    pub(super) fn docked_height(&self, screen: Rect, view: &SessionView) -> u16 {
        self.stack.iter().map(|overlay| overlay.docked_height(screen, view)).max().unwrap_or(0)
    }

    pub(super) fn push(&mut self, overlay: Box<dyn Overlay>) {
        self.stack.push(overlay);
    }

    pub(super) fn open(&mut self, overlay: impl Overlay + 'static) {
        self.push(Box::new(overlay));
    }

    pub(super) fn open_message(&mut self, title: impl Into<String>, body: &str) {
        self.open(Message::new(Contents::from_lines(title, body)));
    }

    pub(super) fn close(&mut self) {
        self.stack.pop();
    }

    /// Returns whether the message was open.
    pub(super) fn close_message(&mut self, title: &str) -> bool {
        let n_before = self.stack.len();
        self.stack.retain(|overlay| !overlay.is_message(title));
        self.stack.len() < n_before
    }

    /// Draws the top overlay, and those that have their own rows below the panes.
    pub(super) fn render(&mut self, area: Rect, buf: &mut Buffer, cx: &OverlayCx<'_>) {
        let Some((top, covered)) = self.stack.split_last_mut() else { return };
        for docked in covered.iter_mut().filter(|overlay| overlay.docked_height(area, cx.view) > 0) {
            docked.render(area, buf, cx);
        }
        top.render(area, buf, cx);
    }

    /// Opens an overlay for each result or failure that is new in a view, and closes the obsolete ones. Returns
    /// whether one of them says all that the view's notice does.
    pub(super) fn on_view(&mut self, old: &SessionView, new: &SessionView) -> bool {
        let mut has_notice = false;
        let comparison = |view: &SessionView| view.comparison.as_ref().map(|(number, _)| *number);
        if comparison(new) > comparison(old) {
            self.open(CompareOverlay::default());
        }

        let analysis = |view: &SessionView| view.analysis.as_ref().map(|(number, _)| *number);
        if analysis(new) > analysis(old)
            && let Some((_, result)) = &new.analysis
        {
            let n_before = self.stack.len();
            self.open_analysis(result, new);
            let is_canceled =
                matches!(&**result, AnalysisResult::Fix(report) if report.stopped_early.is_some());
            has_notice = self.stack.len() > n_before && !is_canceled;
        }

        let what_if = |view: &SessionView| view.what_if.as_ref().map(|what_if| what_if.number);
        if what_if(new) > what_if(old) {
            self.open(WhatIfOverlay::default());
        }
        // After a what-if about a finding, the audit's page is still open, and the number decreases.
        if finished_audit(new).is_some() && finished_audit(old).is_none() && what_if(new) >= what_if(old) {
            self.open(AuditOverlay::default());
        }

        if let Some(notice) = new_notice(old, new)
            && notice.level == NoticeLevel::Error
            && notice.text.trim_end().contains('\n')
        {
            self.open_message("command failed", &notice.text);
            has_notice = true;
        }

        self.stack.retain(|overlay| !overlay.is_obsolete(new));
        if old.failure.is_none()
            && let Some(failure) = &new.failure
        {
            let body = format!("{failure}\n\nThe session cannot continue. The screen shows its last state.");
            self.open_message("the session has ended", &body);
        }
        has_notice && new_notice(old, new).is_some()
    }

    fn open_analysis(&mut self, result: &AnalysisResult, view: &SessionView) {
        let contents = match result {
            AnalysisResult::Fix(report) if !report.fixes.is_empty() => {
                return self.open(FixesOverlay::default());
            }
            // The notice is enough, unless the result may be wrong or has a finding.
            AnalysisResult::Fix(report)
                if report.summary.deciding.is_none()
                    && report.cause().is_none()
                    && report.summary.placement.is_none()
                    && report.diagnosis.evidence.is_empty()
                    && report.warnings.headline().is_none() =>
            {
                return;
            }
            AnalysisResult::Fix(report) => fixes::contents(report, view),
            AnalysisResult::MissingPods(report) => fixes::contents_for_workload(report, view),
            AnalysisResult::Capacity(report) => {
                let title = format!("capacity for {}", report.pod);
                Contents::of_analysis(title, &report.warnings, false, |out| report.write(out))
            }
        };

        self.open(Message::new(contents));
    }
}
