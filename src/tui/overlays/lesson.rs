//! Lesson overlays: the full text, the answer prompt and the lesson list.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Line;

use super::{Overlay, OverlayCx, OverlayOutcome, boxed, moved, put_hints, put_prompt};
use crate::action::{Action, Context};
use crate::lesson_text::{LessonLine, put_lines};
use crate::theme::Role;
use crate::widgets::line_editor::LineEditor;

const WIDTH: u16 = 84;
const LIST_CONTEXTS: &[Context] = &[Context::Overlay, Context::List];
/// Contexts of the lesson text. Keys that it does not handle pass through to the console.
const PASS_THROUGH_CONTEXTS: &[Context] =
    &[Context::Overlay, Context::List, Context::Stepper, Context::Global];
const INPUT_CONTEXTS: &[Context] = &[Context::TextInput];

/// Renders a lesson's lines for a given width.
pub type LessonText = Box<dyn Fn(usize) -> Vec<LessonLine>>;

/// A scrollable overlay with the lesson text so far.
pub struct Card {
    text: LessonText,
    offset: usize,
    height: usize,
    n_lines: usize,
    /// Whether the view is scrolled to the end.
    is_at_end: bool,
}

impl Card {
    /// Creates the overlay. Set `is_at_end` if the new content is at the end.
    pub fn new(text: LessonText, is_at_end: bool) -> Self {
        Self { text, offset: 0, height: 1, n_lines: 0, is_at_end }
    }
}

impl Overlay for Card {
    fn contexts(&self) -> &'static [Context] {
        PASS_THROUGH_CONTEXTS
    }

    fn handle(&mut self, action: Action, _cx: &OverlayCx<'_>) -> OverlayOutcome {
        let last = self.n_lines.saturating_sub(self.height);
        if matches!(action, Action::Close | Action::Accept) {
            return OverlayOutcome::Close;
        }
        let Some(offset) = moved(action, self.offset, self.height, last) else {
            return OverlayOutcome::PassThrough(action);
        };
        self.offset = offset;
        self.is_at_end = false;
        OverlayOutcome::Changed
    }

    fn render(&mut self, screen: Rect, buf: &mut Buffer, cx: &OverlayCx<'_>) {
        let width = WIDTH.min(screen.width.saturating_sub(6));
        let lines = (self.text)(usize::from(width));
        self.n_lines = lines.len();
        let height = u16::try_from(lines.len() + 2).unwrap_or(u16::MAX);
        let inner = boxed(screen, (width + 2, height), 38, &Line::from("lesson"), buf, cx);
        let Some(available) = inner.height.checked_sub(2) else { return };
        let area = Rect { x: inner.x + 1, width: inner.width.saturating_sub(2), height: available, ..inner };
        self.height = usize::from(area.height).max(1);
        if self.is_at_end {
            self.offset = self.n_lines.saturating_sub(self.height);
        }
        put_lines(area, buf, &lines, self.offset, cx.theme, cx.glyphs);
        let hints = Rect { y: inner.bottom().saturating_sub(1), height: 1, ..area };
        let more = self.n_lines > self.height;
        let scroll = [
            (Action::Close, "to the console"),
            (Action::SelectNext, "more below"),
            (Action::SelectPrevious, "above"),
        ];
        put_hints(hints, buf, if more { &scroll } else { &scroll[..1] }, LIST_CONTEXTS, cx);
    }
}

/// The question with an input line for the answer.
pub struct AnswerPrompt {
    text: LessonText,
    n_choices: usize,
    chosen: Option<usize>,
    editor: LineEditor,
}

impl AnswerPrompt {
    /// Creates the prompt from the question text and its number of choices.
    pub fn new(text: LessonText, n_choices: usize) -> Self {
        Self { text, n_choices, chosen: None, editor: LineEditor::new("") }
    }

    fn choose(&mut self, chosen: usize) -> OverlayOutcome {
        let letter = ('a'..='i').nth(chosen).unwrap_or('a');
        self.chosen = Some(chosen);
        self.editor.set(letter.to_string());
        OverlayOutcome::Changed
    }
}

impl Overlay for AnswerPrompt {
    fn contexts(&self) -> &'static [Context] {
        INPUT_CONTEXTS
    }

    fn handle(&mut self, action: Action, _cx: &OverlayCx<'_>) -> OverlayOutcome {
        let last = self.n_choices.saturating_sub(1);
        match action {
            Action::Accept if self.editor.text().trim().is_empty() => OverlayOutcome::Close,
            Action::Accept => OverlayOutcome::Command(format!("answer {}", self.editor.text())),
            Action::Cancel => OverlayOutcome::Close,
            Action::HistoryNext if self.n_choices > 0 => {
                self.choose(self.chosen.map_or(0, |chosen| (chosen + 1).min(last)))
            }
            Action::HistoryPrevious if self.n_choices > 0 => {
                self.choose(self.chosen.map_or(last, |chosen| chosen.saturating_sub(1)))
            }
            action if self.editor.handle(action) => OverlayOutcome::Changed,
            _ => OverlayOutcome::Ignored,
        }
    }

    fn insert(&mut self, text: &str, _cx: &OverlayCx<'_>) -> OverlayOutcome {
        self.editor.insert(text);
        let typed = self.editor.text().trim().to_lowercase();
        self.chosen = ('a'..='i').take(self.n_choices).position(|letter| typed == letter.to_string());
        OverlayOutcome::Changed
    }

    fn render(&mut self, screen: Rect, buf: &mut Buffer, cx: &OverlayCx<'_>) {
        let width = WIDTH.min(screen.width.saturating_sub(6));
        let mut lines = (self.text)(usize::from(width));
        for line in &mut lines {
            line.is_chosen = line.choice.is_some() && line.choice == self.chosen;
        }
        let height = u16::try_from(lines.len() + 4).unwrap_or(u16::MAX);
        let inner = boxed(screen, (width + 2, height), 38, &Line::from("answer"), buf, cx);
        let Some(available) = inner.height.checked_sub(4) else { return };
        let area = Rect { x: inner.x + 1, width: inner.width.saturating_sub(2), height: available, ..inner };
        let offset = lines.len().saturating_sub(usize::from(available));
        put_lines(area, buf, &lines, offset, cx.theme, cx.glyphs);
        let line = Rect { y: inner.bottom().saturating_sub(3), height: 1, ..area };
        put_prompt(line, buf, &self.editor, cx);
        let hints = Rect { y: inner.bottom().saturating_sub(1), height: 1, ..area };
        put_hints(hints, buf, &[(Action::Accept, "answer"), (Action::Cancel, "back")], INPUT_CONTEXTS, cx);
    }
}

/// A lesson in the list.
#[derive(Clone, Debug)]
pub struct ListedLesson {
    /// The title and topic.
    pub title: String,
    /// The number of correct first answers and of questions, or `None` if the lesson is not completed.
    pub done: Option<(usize, usize)>,
}

/// The lesson list overlay.
pub struct LessonList {
    lessons: Vec<ListedLesson>,
    at: usize,
    height: usize,
}

impl LessonList {
    /// Creates the list with the lesson at index `at` selected.
    pub const fn new(lessons: Vec<ListedLesson>, at: usize) -> Self {
        Self { lessons, at, height: 1 }
    }
}

impl Overlay for LessonList {
    fn contexts(&self) -> &'static [Context] {
        LIST_CONTEXTS
    }

    fn handle(&mut self, action: Action, _cx: &OverlayCx<'_>) -> OverlayOutcome {
        let last = self.lessons.len().saturating_sub(1);
        match action {
            Action::Close => OverlayOutcome::Close,
            Action::Accept => OverlayOutcome::Command(format!("lesson {}", self.at + 1)),
            action => match moved(action, self.at, self.height, last) {
                Some(at) => {
                    self.at = at;
                    OverlayOutcome::Changed
                }
                None => OverlayOutcome::Ignored,
            },
        }
    }

    fn render(&mut self, screen: Rect, buf: &mut Buffer, cx: &OverlayCx<'_>) {
        let width = WIDTH.min(screen.width.saturating_sub(6));
        let height = u16::try_from(self.lessons.len() + 2).unwrap_or(u16::MAX);
        let n_done = self.lessons.iter().filter(|lesson| lesson.done.is_some()).count();
        let title = Line::from(format!("lessons {} {n_done} of {} done", cx.glyphs.dot, self.lessons.len()));
        let inner = boxed(screen, (width + 2, height), 30, &title, buf, cx);
        let Some(available) = inner.height.checked_sub(2) else { return };
        let area = Rect { x: inner.x + 1, width: inner.width.saturating_sub(2), height: available, ..inner };
        self.height = usize::from(available).max(1);
        let offset = (self.at + 1).saturating_sub(self.height);
        for ((i, lesson), y) in self.lessons.iter().enumerate().skip(offset).zip(area.y..area.bottom()) {
            if i == self.at {
                buf.set_style(Rect { y, height: 1, ..area }, cx.theme.style(Role::Selection));
            }
            let (sign, role) = match lesson.done {
                Some(_) => (cx.glyphs.success, Role::StatusSuccess),
                None => (" ", Role::Muted),
            };
            let x = cx.put(buf, area.x, y, 2, sign, role);
            let number = format!(" {:>2}  ", i + 1);
            let x = cx.put(buf, x.max(area.x + 1), y, 5, &number, Role::Number);
            let score = lesson.done.map(|(right, total)| format!("{right}/{total}")).unwrap_or_default();
            let available = area.right().saturating_sub(x + 6);
            cx.put(buf, x, y, available, &lesson.title, Role::Text);
            let at = area.right().saturating_sub(u16::try_from(score.len()).unwrap_or(0));
            cx.put(buf, at, y, 6, &score, Role::Muted);
        }
        let hints = Rect { y: inner.bottom().saturating_sub(1), height: 1, ..area };
        put_hints(hints, buf, &[(Action::Accept, "open"), (Action::Close, "close")], LIST_CONTEXTS, cx);
    }
}
