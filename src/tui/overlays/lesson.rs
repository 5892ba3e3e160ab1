//! The list of lessons.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Line;

use schedscope_analysis::document::{Column, Table};

use super::{Contents, Overlay, OverlayCx, OverlayOutcome, boxed, moved, put_hints};
use crate::action::{Action, Context};
use crate::theme::Role;
use crate::widgets::text;

const WIDTH: u16 = 84;
const LIST_CONTEXTS: &[Context] = &[Context::Overlay, Context::List];

/// A lesson in the list.
#[derive(Clone, Debug)]
pub struct ListedLesson {
    /// The title.
    pub title: String,
    /// The plugin or concept that the lesson is about.
    pub topic: String,
    /// The number of correct first answers and of questions, or `None` if the lesson is not completed.
    pub done: Option<(usize, usize)>,
}

impl ListedLesson {
    fn score(&self) -> String {
        self.done.map(|(correct, total)| format!("{correct}/{total}")).unwrap_or_default()
    }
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

    fn title(&self, cx: &OverlayCx<'_>) -> String {
        let n_done = self.lessons.iter().filter(|lesson| lesson.done.is_some()).count();
        format!("lessons {} {n_done} of {} completed", cx.glyphs.dot, self.lessons.len())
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

    fn contents(&mut self, cx: &OverlayCx<'_>) -> Contents {
        let row = |(position, lesson): (usize, &ListedLesson)| {
            [(position + 1).to_string(), lesson.score(), lesson.title.clone(), lesson.topic.clone()]
        };
        let columns = ["#", "CORRECT", "TITLE", "TOPIC"].map(Column::word);

        Contents::new(self.title(cx), |out| {
            out.table(Table::new(columns, self.lessons.iter().enumerate().map(row)))
        })
    }

    fn render(&mut self, screen: Rect, buf: &mut Buffer, cx: &OverlayCx<'_>) {
        let width = WIDTH.min(screen.width.saturating_sub(6));
        let height = text::length(self.lessons.len() + 3);
        let title = Line::from(self.title(cx));
        let inner = boxed(screen, (width + 2, height), 30, &title, buf, cx);

        let Some(available) = inner.height.checked_sub(3) else { return };
        let area =
            Rect { x: inner.x + 1, y: inner.y + 1, width: inner.width.saturating_sub(2), height: available };
        self.height = usize::from(available).max(1);

        let titles = self.lessons.iter().map(|lesson| text::width(&lesson.title));
        let title_width = titles.max().unwrap_or(0).min(usize::from(area.width).saturating_sub(13));
        let row = |number: &str, correct: &str, title: &str, topic: &str| {
            format!("{number:2}  {correct:7}  {}  {topic}", text::left(title, title_width, cx.glyphs))
        };
        cx.put(buf, area.x, inner.y, area.width, &row("#", "CORRECT", "TITLE", "TOPIC"), Role::Muted);

        let offset = (self.at + 1).saturating_sub(self.height);
        for ((i, lesson), line) in self.lessons.iter().enumerate().skip(offset).zip(area.rows()) {
            let row = row(&(i + 1).to_string(), &lesson.score(), &lesson.title, &lesson.topic);
            cx.put(buf, line.x, line.y, line.width, &row, Role::Text);
            if i == self.at {
                buf.set_style(line, cx.theme.style(Role::Selection));
            }
        }

        let n_below = self.lessons.len().saturating_sub(offset + self.height);
        if n_below > 0 {
            let more = format!("{} {n_below} more", cx.glyphs.ellipsis);
            cx.put(buf, area.x, area.bottom(), area.width, &more, Role::Muted);
        }

        let hints = Rect { y: inner.bottom().saturating_sub(1), height: 1, ..area };
        put_hints(hints, buf, &[(Action::Accept, "open"), (Action::Close, "close")], LIST_CONTEXTS, cx);
    }
}
