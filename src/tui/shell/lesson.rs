//! The lesson panel, which displays a course beside or above the panes and executes lesson commands.
//!
//! While the panel has the focus, the list actions operate its menu, and a character that can start the answer does so.
//! Other actions move the focus to the panes.

use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Position, Rect};
use ratatui::text::Line;
use ratatui::widgets::{Clear, Widget as _};

use super::appearance::ActiveAppearance;
use crate::action::{Action, Context};
use crate::commands::LessonCommand;
use crate::layout::MIN_HEIGHT;
use crate::lesson_text;
use crate::lesson_text::LessonLine;
use crate::lessons::{Course, CourseError, CourseStep, LessonBlock, MenuItem};
use crate::overlays::Overlay;
use crate::overlays::input::InputPrompt;
use crate::overlays::lesson::{LessonList, ListedLesson};
use crate::theme::Role;
use crate::widgets::{frame, text};

/// The key contexts of the focused panel.
const CONTEXTS: &[Context] = &[Context::List, Context::Stepper, Context::Global];
/// Width that the cycle and the matrix get before the panel moves beside them.
const PANES_WIDTH: u16 = 120;
const SIDE_PANEL_MIN_WIDTH: u16 = 48;
const SIDE_PANEL_MAX_WIDTH: u16 = 54;
/// Height that the focused panes get before the top panel shrinks to the question.
const PANES_HEIGHT: u16 = 22;
/// The height below which a top panel is too small to scroll in, and covers the panes instead.
const TOP_PANEL_MIN_HEIGHT: u16 = 10;
/// The frame, and a column of padding on each side.
const MARGIN: Margin = Margin::new(2, 1);
const PLAIN_WIDTH: usize = 100;
const COVER: &str = "  [?] The rows that show the answer are covered.";

pub(super) struct LessonPanel {
    pub(super) course: Course,
    is_focused: bool,
    /// The index of the selected menu item.
    selected: usize,
    scroll: Scroll,
    /// The panel's area in the last frame.
    area: Rect,
    /// The index and area of each menu item in the last frame.
    item_areas: Vec<(usize, Rect)>,
    /// Whether the text has changed since plain mode printed it.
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
    /// Returns the distance of a page, with one line of overlap.
    fn page(self) -> usize {
        self.height.saturating_sub(1).max(1)
    }
}

pub(super) enum LessonOutcome {
    /// Only the panel changed.
    Changed,
    Open(Box<dyn Overlay>),
    /// The course moved to this step.
    Step(Box<CourseStep>),
    /// The command had no effect.
    Rejected(CourseError),
}

/// Returns the line from which `height` lines show the newest text without starting inside a paragraph.
fn newest_text(text: &[LessonLine], height: usize) -> usize {
    let n_hidden = text.len().saturating_sub(height);
    let is_start = |index: &usize| *index == 0 || text.get(*index).is_some_and(|line| line.is_anchor);
    (n_hidden..text.len()).find(is_start).or_else(|| (0..n_hidden).rfind(is_start)).unwrap_or(0)
}

impl LessonPanel {
    pub(super) fn new(course: Course) -> Self {
        Self {
            course,
            is_focused: true,
            selected: 0,
            scroll: Scroll::default(),
            area: Rect::ZERO,
            item_areas: Vec::new(),
            has_unread_text: true,
        }
    }

    pub(super) const fn is_focused(&self) -> bool {
        self.is_focused
    }

    pub(super) const fn focus(&mut self) {
        self.is_focused = true;
    }

    /// Passes the length of the session's history to the course.
    pub(super) fn set_n_operations(&mut self, n_operations: usize) {
        self.course.set_n_operations(n_operations);
    }

    /// Returns whether a character starts an answer, instead of acting as a key.
    pub(super) fn takes(&self, typed: char) -> bool {
        self.is_focused && self.course.starts_answer(typed)
    }

    /// Opens the prompt for an answer that starts with `typed`. It leaves the question and its premises visible.
    pub(super) fn prompt(typed: String) -> LessonOutcome {
        LessonOutcome::Open(Box::new(InputPrompt::new("answer", "answer", typed, "").at_bottom()))
    }

    /// Returns the panel's key contexts if it has the focus.
    pub(super) fn contexts(&self) -> Option<&'static [Context]> {
        self.is_focused.then_some(CONTEXTS)
    }

    /// Handles the action of a key. Returns `None` if the action is for the rest of the console.
    pub(super) fn handle(&mut self, action: Action) -> Option<LessonOutcome> {
        if !self.is_focused {
            return None;
        }

        let last = self.course.menu().len().saturating_sub(1);
        match action {
            Action::SelectNext | Action::ScrollRight => self.selected = (self.selected + 1).min(last),
            Action::SelectPrevious | Action::ScrollLeft => self.selected = self.selected.saturating_sub(1),
            Action::SelectFirst => self.selected = 0,
            Action::SelectLast => self.selected = last,
            Action::PageDown => self.scroll_to(self.scroll.first + self.scroll.page()),
            Action::PageUp => self.scroll_to(self.scroll.first.saturating_sub(self.scroll.page())),
            Action::Open => return self.activate(),
            Action::FocusNext | Action::FocusPrevious => self.is_focused = false,
            Action::Back | Action::OpenHelp | Action::Redraw | Action::Suspend => return None,
            _ => {
                self.is_focused = false;
                return None;
            }
        }

        Some(LessonOutcome::Changed)
    }

    /// Handles a click. Returns `None` if it is outside the panel.
    pub(super) fn click(&mut self, position: Position) -> Option<LessonOutcome> {
        self.is_focused = self.area.contains(position);
        let Some((index, _)) = self.item_areas.iter().find(|(_, area)| area.contains(position)) else {
            return self.is_focused.then_some(LessonOutcome::Changed);
        };
        self.selected = *index;
        self.activate()
    }

    fn scroll_to(&mut self, first: usize) {
        self.scroll.first = first.min(self.scroll.n_lines.saturating_sub(self.scroll.height));
        self.scroll.requested = Some(self.scroll.first);
    }

    /// Executes the selected menu item.
    fn activate(&mut self) -> Option<LessonOutcome> {
        let command = match self.course.menu().into_iter().nth(self.selected)? {
            MenuItem::Choice(text) => LessonCommand::Answer(text),
            MenuItem::TypeAnswer(_) | MenuItem::NextQuestion => LessonCommand::AnswerOrContinue,
            MenuItem::Hint => LessonCommand::Hint,
            MenuItem::Reveal => LessonCommand::Reveal,
            MenuItem::NextLesson => LessonCommand::Next,
            MenuItem::Restart => LessonCommand::Restart,
            MenuItem::List => LessonCommand::List,
        };
        Some(self.execute(command))
    }

    pub(super) fn execute(&mut self, command: LessonCommand) -> LessonOutcome {
        self.is_focused = true;

        let course = &mut self.course;
        let step = match command {
            LessonCommand::Show => Ok(CourseStep::default()),
            LessonCommand::AnswerOrContinue if course.is_revealed() => course.advance(),
            LessonCommand::AnswerOrContinue => return Self::prompt(String::new()),
            LessonCommand::Answer(answer) => course.answer(&answer),
            LessonCommand::Hint => course.hint(),
            LessonCommand::Reveal => course.reveal(),
            LessonCommand::Next => course.next_lesson(),
            LessonCommand::Previous => course.previous_lesson(),
            LessonCommand::Restart => Ok(course.restart()),
            LessonCommand::GoTo(name) => course.find(&name).and_then(|index| course.go_to(index)),
            LessonCommand::List => return LessonOutcome::Open(Box::new(self.list())),
        };
        let step = match step {
            Ok(step) => step,
            Err(error) => return LessonOutcome::Rejected(error),
        };

        self.selected = 0;
        self.scroll.requested = None;
        self.has_unread_text = true;
        LessonOutcome::Step(Box::new(step))
    }

    fn list(&self) -> LessonList {
        let lessons = self.course.lessons().iter().map(|lesson| ListedLesson {
            title: lesson.title.clone(),
            topic: lesson.topic.clone(),
            done: self.course.progress().of(&lesson.id).map(|done| (done.right, done.of)),
        });
        LessonList::new(lessons.collect(), self.course.at())
    }

    fn title(&self) -> (String, &str) {
        let position = format!("lesson {}/{}", self.course.at() + 1, self.course.lessons().len());
        (position, self.course.lesson().map_or("", |lesson| &lesson.title))
    }

    /// Takes the lesson text as plain lines if it is unread.
    pub(super) fn take_unread_text(&mut self, appearance: &ActiveAppearance) -> Vec<String> {
        if !std::mem::take(&mut self.has_unread_text) {
            return Vec::new();
        }
        let (position, title) = self.title();
        let mut lines = vec![format!("{position}: {}", text::clean(title))];
        lines.extend(
            lesson_text::lines(&self.course.blocks(), PLAIN_WIDTH, &appearance.glyphs).into_iter().map(
                |line| line.parts.into_iter().map(|(_, part)| part).collect::<String>().trim_end().to_owned(),
            ),
        );
        lines.push(lesson_text::commands(&self.course.menu()));
        lines
    }

    /// Returns the text and the menu for a panel of this width.
    fn contents(&self, width: u16, appearance: &ActiveAppearance) -> (Vec<LessonLine>, Vec<LessonLine>) {
        let glyphs = &appearance.glyphs;
        let width = usize::from(width.saturating_sub(2 * MARGIN.horizontal));
        let selected = self.is_focused.then_some(self.selected);
        let menu = lesson_text::menu(&self.course.menu(), selected, width, glyphs);
        (lesson_text::lines(&self.course.blocks(), width, glyphs), menu)
    }

    /// Returns the text of a panel of this width that has shrunk: the question with its last hint, or the result with its
    /// reason.
    fn summary(&self, width: u16, appearance: &ActiveAppearance) -> Vec<LessonLine> {
        let all = self.course.blocks();
        let last = all.len().saturating_sub(1);

        let kept = all.into_iter().enumerate().filter_map(|(index, block)| {
            let is_kept = match block {
                LessonBlock::Text(_) => false,
                LessonBlock::Question(..) => !self.course.is_revealed(),
                LessonBlock::Hint(_) => index == last,
                LessonBlock::Result(..) => self.is_focused || index == last,
                LessonBlock::Done(..) => self.is_focused,
                LessonBlock::AboutGuess(_) | LessonBlock::Because(_) => true,
            };
            is_kept.then_some(block)
        });

        let width = usize::from(width.saturating_sub(2 * MARGIN.horizontal));
        let mut lines = lesson_text::lines(&kept.collect::<Vec<_>>(), width, &appearance.glyphs);
        lines.retain(|line| !line.parts.is_empty());
        lines
    }

    /// Whether the panes show the evidence for the answer, so that the focused panel may omit the question.
    fn yields_to_evidence(&self) -> bool {
        self.course.is_revealed() && !self.course.evidence().is_empty() && self.scroll.requested.is_none()
    }

    /// Covers or marks the question's evidence in the drawn contents of a pane.
    pub(super) fn draw_evidence(&self, contents: Rect, buf: &mut Buffer, appearance: &ActiveAppearance) {
        let ActiveAppearance { theme, glyphs, .. } = appearance;
        let is_visible = self.course.is_revealed() || self.course.may_see_evidence() && !self.is_focused;
        let is_evidence =
            |row: &Rect| self.course.evidence().iter().any(|it| it.matches(&text::drawn(buf, *row)));
        let rows: Vec<Rect> = contents.intersection(buf.area).rows().filter(is_evidence).collect();

        for (index, row) in rows.into_iter().enumerate() {
            if is_visible {
                buf.set_string(row.x.saturating_sub(1), row.y, glyphs.next, theme.style(Role::Accent));
                buf.set_style(row, theme.style(Role::Selection));
                continue;
            }

            Clear.render(row, buf);
            buf.set_style(row, theme.style(Role::Screen));
            // The number of rows may be the answer.
            if index == 0 {
                buf.set_stringn(row.x, row.y, COVER, row.width.into(), theme.style(Role::Accent));
            }
        }
    }

    /// Returns the areas of the panel, which may be empty, and of the rest of the console. On a very small
    /// screen, they overlap.
    pub(super) fn split(&self, screen: Rect, is_zoomed: bool, appearance: &ActiveAppearance) -> (Rect, Rect) {
        if is_zoomed && !self.is_focused {
            return (Rect::ZERO, screen);
        }

        if screen.width >= PANES_WIDTH + SIDE_PANEL_MIN_WIDTH {
            let width = (screen.width - PANES_WIDTH).min(SIDE_PANEL_MAX_WIDTH);
            let rest = Rect { width: screen.width - width, ..screen };
            return (Rect { x: rest.right(), width, ..screen }, rest);
        }

        let framed = |n_lines: usize| text::length(n_lines + 2);
        let (text, menu) = self.contents(screen.width, appearance);
        // A blank line separates the menu from the text.
        let needed = framed(text.len() + 1 + menu.len());
        let available = screen.height.saturating_sub(MIN_HEIGHT);
        let leaves_room = needed <= screen.height.saturating_sub(PANES_HEIGHT);
        let summary = framed(self.summary(screen.width, appearance).len());
        let with_menu = summary.saturating_add(text::length(menu.len()));

        let height = if leaves_room {
            needed
        } else if !self.is_focused {
            if summary <= available { summary } else { 0 }
        } else if self.yields_to_evidence() && with_menu <= available {
            with_menu
        } else {
            if available < needed.min(TOP_PANEL_MIN_HEIGHT) {
                return (Rect { height: screen.height.saturating_sub(1), ..screen }, screen);
            }

            // A hint takes the place of the text before the question, rather than that of the panes.
            let mut anchors = (0..text.len()).filter(|at| text[*at].is_anchor);
            let question = match (anchors.next(), anchors.next()) {
                (Some(first), Some(_)) => first,
                _ => 0,
            };
            let newest = newest_text(&text, usize::from(available).saturating_sub(3 + menu.len()));
            let n_skipped =
                if self.scroll.requested.is_none() && question > 0 { question.max(newest) } else { 0 };
            (needed - text::length(n_skipped)).min(available)
        };

        (Rect { height, ..screen }, Rect { y: screen.y + height, height: screen.height - height, ..screen })
    }

    pub(super) fn draw(&mut self, area: Rect, buf: &mut Buffer, appearance: &ActiveAppearance) {
        let ActiveAppearance { theme, glyphs, .. } = appearance;
        self.area = area;
        self.item_areas.clear();
        if area.is_empty() {
            return;
        }
        Clear.render(area, buf);
        buf.set_style(area, theme.style(Role::Screen));
        let (border, title_role) = if self.is_focused {
            (Role::BorderFocused, Role::TitleFocused)
        } else {
            (Role::Border, Role::Title)
        };
        let (position, title) = self.title();
        let title =
            Line::from(text::span(format!("{position} {} {title}", glyphs.dot), theme.style(title_role)));
        frame::frame(area, buf, &title, theme.style(border), glyphs);

        let body = area.inner(MARGIN);
        let height = usize::from(body.height);
        let (mut text, mut menu) = self.contents(area.width, appearance);
        let n_lines = text.len() + menu.len();
        let is_summary = n_lines > height && (!self.is_focused || self.yields_to_evidence());
        if n_lines < height {
            text.push(LessonLine::default());
        } else if is_summary {
            text = self.summary(area.width, appearance);
            menu.retain(|_| self.is_focused);
        }
        let text_height = height.saturating_sub(menu.len()).min(text.len());
        let first = self
            .scroll
            .requested
            .map_or_else(|| newest_text(&text, text_height), |first| first.min(text.len() - text_height));
        self.scroll = Scroll { first, height: text_height, n_lines: text.len(), ..self.scroll };
        text.resize_with(first + text_height, LessonLine::default);
        let lines = text.iter().skip(first).chain(&menu);
        for (line, row) in lines.zip(body.rows()) {
            let spans = line.parts.iter().map(|(role, part)| text::span(part, theme.style(*role)));
            text::put_line(buf, row.x, row.y, row.width, &spans.collect::<Line<'_>>(), glyphs);
            let column = |column: usize| text::length(column).min(row.width);
            self.item_areas.extend(line.items.iter().map(|(index, columns)| {
                let start = column(columns.start);
                let end = column(columns.end);
                (*index, Rect { x: row.x + start, width: end - start, ..row })
            }));
        }
        let border = Rect { y: area.bottom() - 1, height: 1, ..area };
        frame::put_title(border, buf, &self.hints(area.width, is_summary, appearance), glyphs);
    }

    /// Returns as many key hints as fit in the bottom border.
    fn hints(&self, width: u16, is_summary: bool, appearance: &ActiveAppearance) -> Line<'static> {
        let Scroll { first, height, n_lines, .. } = self.scroll;
        let hints: &[(bool, &[Action], &str)] = &[
            (self.takes('n'), &[Action::FocusNext], "to use the console's keys"),
            (!self.is_focused, &[Action::Back], "back to the lesson"),
            (self.is_focused && first + height < n_lines, &[Action::PageDown], "more below"),
            (self.is_focused, &[Action::ScrollLeft, Action::ScrollRight], "select"),
            (self.is_focused, &[Action::Open], "confirm"),
            (self.is_focused && (first > 0 || is_summary), &[Action::PageUp], "more above"),
            (self.is_focused && !self.takes('n'), &[Action::FocusNext], "panes"),
        ];

        let mut line = Line::default();
        for (_, actions, label) in hints.iter().filter(|(applies, ..)| *applies) {
            // The last key of a movement is its arrow key.
            let keys =
                actions.iter().filter_map(|action| appearance.keymap.keys_for(*action, CONTEXTS).last());
            let keys = keys.collect::<Vec<_>>().join("/");
            let gap = if line.spans.is_empty() { "" } else { "  " };
            let keys = format!("{gap}{keys}");
            let label = format!(" {label}");
            let used = line.width() + text::width(&keys) + text::width(&label);
            if keys.len() > gap.len() && used <= usize::from(width.saturating_sub(2 * MARGIN.horizontal)) {
                line.push_span(text::span(keys, appearance.theme.style(Role::Key)));
                line.push_span(text::span(label, appearance.theme.style(Role::KeyLabel)));
            }
        }

        line
    }
}
