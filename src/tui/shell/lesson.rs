//! The lesson panel, which displays a course beside or above the panes and executes lesson commands.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Line;

use super::appearance::ActiveAppearance;
use crate::action::{Action, Context};
use crate::commands::LessonCommand;
use crate::lesson_text;
use crate::lesson_text::Part;
use crate::lessons::{Block, Course, CourseStep};
use crate::overlays::Overlay;
use crate::overlays::lesson::{AnswerPrompt, Card, LessonList, ListedLesson};
use crate::theme::Role;
use crate::widgets::glyphs::Glyphs;
use crate::widgets::{frame, text};

/// Minimum screen width for placing the panel beside the panes instead of above them.
const SIDE_PANEL_MIN_SCREEN_WIDTH: u16 = 118;
const SIDE_PANEL_MAX_WIDTH: u16 = 58;
/// Maximum height of the top panel, including its frame and key hints.
const TOP_PANEL_MAX_HEIGHT: u16 = 10;
/// Width reserved for the panes.
const PANES_WIDTH: u16 = 80;
/// Height reserved for the panes.
const PANES_HEIGHT: u16 = 13;
/// Line width of lesson text in plain mode.
const PLAIN_WIDTH: usize = 100;

/// A course and its display state.
pub(super) struct LessonPanel {
    course: Course,
    is_hidden: bool,
    scroll: Scroll,
    /// Whether there is new text that the user should read before using the panes.
    has_unread_text: bool,
}

/// The visible part of the lesson text as of the last frame.
#[derive(Clone, Copy, Default)]
struct Scroll {
    /// The first line if the user has scrolled, or `None` to show the newest text.
    requested: Option<usize>,
    first: usize,
    height: usize,
    n_lines: usize,
}

impl Scroll {
    const fn fits(self) -> bool {
        self.n_lines <= self.height
    }

    /// Returns the first line of the next page, with one line of overlap. Wraps to the top after the end.
    fn next_page(self) -> usize {
        if self.first + self.height >= self.n_lines {
            return 0;
        }
        (self.first + self.height.saturating_sub(1).max(1)).min(self.n_lines.saturating_sub(self.height))
    }
}

/// The result of a lesson command.
pub(super) enum LessonOutcome {
    /// Only the panel changed.
    Changed,
    Open(Box<dyn Overlay>),
    /// The course moved to this step.
    Step(Box<CourseStep>),
    /// The command had no effect; this notice explains why.
    Warning(String),
}

impl LessonPanel {
    pub(super) fn new(course: Course) -> Self {
        Self { course, is_hidden: false, scroll: Scroll::default(), has_unread_text: true }
    }

    pub(super) fn execute(&mut self, command: LessonCommand, glyphs: Glyphs) -> LessonOutcome {
        let course = &mut self.course;
        let step = match command {
            LessonCommand::AnswerOrContinue if course.is_revealed() => course.advance(),
            LessonCommand::Answer(answer) => course.answer(&answer),
            LessonCommand::Hint => course.hint(),
            LessonCommand::Reveal => course.reveal(),
            LessonCommand::Next => course.next_lesson(),
            LessonCommand::Previous => course.previous_lesson(),
            LessonCommand::Restart => Ok(course.restart()),
            LessonCommand::GoTo(name) => match course.find(&name) {
                Some(index) => course.go_to(index),
                None => {
                    return LessonOutcome::Warning(format!(
                        "unknown lesson {name:?}: enter a lesson number or name"
                    ));
                }
            },
            LessonCommand::AnswerOrContinue => {
                return LessonOutcome::Open(Box::new(self.answer_prompt(glyphs)));
            }
            LessonCommand::Text => return LessonOutcome::Open(Box::new(self.card(false, glyphs))),
            LessonCommand::List => return LessonOutcome::Open(Box::new(self.list())),
            LessonCommand::More => {
                if !self.scroll.fits() {
                    self.scroll.requested = Some(self.scroll.next_page());
                }
                return LessonOutcome::Changed;
            }
            LessonCommand::TogglePanel => {
                self.is_hidden = !self.is_hidden;
                return LessonOutcome::Changed;
            }
        };
        self.has_unread_text |= step.is_ok();
        match step {
            Ok(step) => LessonOutcome::Step(Box::new(step)),
            Err(error) => LessonOutcome::Warning(error.to_string()),
        }
    }

    fn card(&self, is_at_end: bool, glyphs: Glyphs) -> Card {
        let blocks = self.course.blocks();
        Card::new(Box::new(move |width| lesson_text::lines(&blocks, Part::All, width, &glyphs)), is_at_end)
    }

    fn answer_prompt(&self, glyphs: Glyphs) -> AnswerPrompt {
        let n_choices = self.course.question().map_or(0, |question| question.choices.len());
        let blocks = self.course.blocks();
        let text = Box::new(move |width| lesson_text::lines(&blocks, Part::Question, width, &glyphs));
        AnswerPrompt::new(text, n_choices)
    }

    fn list(&self) -> LessonList {
        let lessons = self.course.lessons().iter().map(|lesson| ListedLesson {
            title: format!("{} ({})", lesson.title, lesson.topic),
            done: self.course.progress().of(&lesson.id).map(|done| (done.right, done.of)),
        });
        LessonList::new(lessons.collect(), self.course.at())
    }

    /// Takes the lesson text as plain lines if it is unread.
    pub(super) fn take_unread_text(&mut self, glyphs: &Glyphs) -> Vec<String> {
        if !std::mem::take(&mut self.has_unread_text) {
            return Vec::new();
        }
        let lines = lesson_text::lines(&self.course.blocks(), Part::All, PLAIN_WIDTH, glyphs).into_iter();
        let joined = lines.map(|line| line.parts.into_iter().map(|(_, part)| part).collect::<String>());
        joined.map(|line| line.trim_end().to_owned()).collect()
    }

    /// Splits the screen into the panel, which may be empty, and the rest.
    pub(super) fn split(&self, screen: Rect, glyphs: &Glyphs) -> (Rect, Rect) {
        if self.is_hidden {
            return (Rect::ZERO, screen);
        }
        if screen.width >= SIDE_PANEL_MIN_SCREEN_WIDTH {
            let width = (screen.width - PANES_WIDTH).min(SIDE_PANEL_MAX_WIDTH);
            let rest = Rect { width: screen.width - width, ..screen };
            return (Rect { x: rest.right(), width, ..screen }, rest);
        }
        let text_width = usize::from(screen.width.saturating_sub(4));
        let n_lines = lesson_text::lines(&self.course.blocks(), Part::Body, text_width, glyphs).len();
        let height = u16::try_from(n_lines + 3).unwrap_or(u16::MAX).min(TOP_PANEL_MAX_HEIGHT);
        let height = height.min(screen.height.saturating_sub(PANES_HEIGHT));
        if height < 5 {
            return (Rect::ZERO, screen);
        }
        (Rect { height, ..screen }, Rect { y: screen.y + height, height: screen.height - height, ..screen })
    }

    /// Draws the panel. Returns an overlay with unread text, once, if there is no panel or the lesson's
    /// introduction does not fit in it.
    pub(super) fn draw(
        &mut self,
        area: Rect,
        buf: &mut Buffer,
        appearance: &ActiveAppearance,
    ) -> Option<Card> {
        let ActiveAppearance { theme, glyphs, .. } = appearance;
        let blocks = self.course.blocks();
        let is_unread = std::mem::take(&mut self.has_unread_text);
        let requested = self.scroll.requested.filter(|_| !is_unread);
        self.scroll = Scroll { requested, ..Scroll::default() };
        if !area.is_empty() {
            let title = match blocks.first() {
                Some(Block::Title(number, n, title)) => Line::from(vec![
                    text::span(format!("lesson {number}/{n} "), theme.style(Role::TitleFocused)),
                    text::span(title, theme.style(Role::Title)),
                ]),
                _ => Line::from("lesson"),
            };
            let inner = frame::frame(area, buf, &title, theme.style(Role::Border), glyphs);
            let inner = Rect { x: inner.x + 1, width: inner.width.saturating_sub(2), ..inner };
            let body = Rect { height: inner.height.saturating_sub(1), ..inner };
            let lines = lesson_text::lines(&blocks, Part::Body, usize::from(body.width), glyphs);
            let (height, n_lines) = (usize::from(body.height), lines.len());
            let first = requested.or_else(|| lines.iter().rposition(|line| line.is_anchor)).unwrap_or(0);
            self.scroll =
                Scroll { requested, first: first.min(n_lines.saturating_sub(height)), height, n_lines };
            lesson_text::put_lines(body, buf, &lines, self.scroll.first, theme, glyphs);
            self.draw_hints(
                Rect { y: inner.bottom().saturating_sub(1), height: 1, ..inner },
                buf,
                appearance,
            );
        }
        let is_introduction = blocks.iter().any(|block| matches!(block, Block::Text(_)))
            && !blocks
                .iter()
                .any(|block| matches!(block, Block::Hint(_) | Block::Wrong(..) | Block::Right(..)));
        let needs_card = area.is_empty() || is_introduction && !self.scroll.fits();
        (is_unread && needs_card).then(|| self.card(self.course.is_revealed(), *glyphs))
    }

    fn draw_hints(&self, area: Rect, buf: &mut Buffer, appearance: &ActiveAppearance) {
        let is_unanswered = !self.course.is_revealed();
        let can_continue = self.course.has_next() || !self.course.is_done();
        let more = if self.scroll.next_page() == 0 { "from the top" } else { "more" };
        let hints = [
            (is_unanswered, Action::LessonAnswer, "answer"),
            (!is_unanswered && can_continue, Action::LessonAnswer, "next"),
            (!self.scroll.fits(), Action::LessonMore, more),
            (is_unanswered, Action::LessonHint, "hint"),
            (is_unanswered, Action::LessonReveal, "reveal"),
            (true, Action::LessonRestart, "again"),
            (true, Action::LessonList, "list"),
        ];
        let mut line = Line::default();
        let mut width = 0;
        for (_, action, label) in hints.into_iter().filter(|(applies, ..)| *applies) {
            let Some(key) = appearance.keymap.key_for(action, &[Context::Global]) else { continue };
            width += text::width(&key) + text::width(label) + 3;
            if width > usize::from(area.width) + 2 {
                break;
            }
            line.push_span(text::span(key, appearance.theme.style(Role::Key)));
            line.push_span(text::span(format!(" {label}  "), appearance.theme.style(Role::KeyLabel)));
        }
        text::put_line(buf, area.x, area.y, area.width, &line, &appearance.glyphs);
    }
}
