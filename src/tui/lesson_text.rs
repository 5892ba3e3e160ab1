//! Renders the blocks and the menu of a lesson as styled lines.

use std::ops::Range;

use crate::lessons::{LessonBlock, MenuItem, Response};
use crate::theme::Role;
use crate::widgets::glyphs::Glyphs;
use crate::widgets::text;

/// A rendered line of a lesson.
#[derive(Clone, Debug, Default)]
pub struct LessonLine {
    /// The styled spans.
    pub parts: Vec<(Role, String)>,
    /// Whether a question, hint or result starts here. The last anchor is visible when not all lines fit.
    pub is_anchor: bool,
    /// The menu items on this line, as their index and their columns.
    pub items: Vec<(usize, Range<usize>)>,
}

struct Writer<'a> {
    lines: Vec<LessonLine>,
    width: usize,
    glyphs: &'a Glyphs,
}

impl Writer<'_> {
    /// Appends a paragraph with a hanging indent after `prefix`.
    fn paragraph(&mut self, prefix: (Role, &str), body: &str, role: Role) {
        let indent = text::width(prefix.1);
        for (i, line) in text::wrap(body, self.width.saturating_sub(indent)).into_iter().enumerate() {
            let head =
                if i == 0 { (prefix.0, prefix.1.to_owned()) } else { (Role::Text, " ".repeat(indent)) };
            self.lines.push(LessonLine { parts: vec![head, (role, line)], ..LessonLine::default() });
        }
    }

    fn gap(&mut self) {
        if !self.lines.is_empty() {
            self.lines.push(LessonLine::default());
        }
    }

    /// Appends a paragraph whose first line is a scroll anchor.
    fn heading(&mut self, prefix: (Role, &str), body: &str, role: Role) {
        self.gap();
        let first = self.lines.len();
        self.paragraph(prefix, body, role);
        if let Some(line) = self.lines.get_mut(first) {
            line.is_anchor = true;
        }
    }

    fn block(&mut self, block: &LessonBlock) {
        let glyphs = self.glyphs;
        match block {
            LessonBlock::Text(body) | LessonBlock::Because(body) => {
                self.gap();
                self.paragraph((Role::Text, ""), body, Role::Text);
            }
            LessonBlock::Question(number, n, question) => {
                self.heading((Role::Accent, &format!("{number}/{n} ")), question, Role::Strong);
            }
            LessonBlock::AboutGuess(facts) => self.paragraph((Role::Info, ""), facts, Role::Info),
            LessonBlock::Hint(hint) => self.heading((Role::Info, "Hint: "), hint, Role::Text),
            LessonBlock::Result(response, answer) => {
                let (role, glyph, verdict) = match response {
                    Response::Correct => (Role::StatusSuccess, glyphs.success, format!("Correct: {answer}")),
                    Response::Incorrect(typed) => (
                        Role::StatusUnschedulable,
                        glyphs.failure,
                        format!("Incorrect: {typed}. Answer: {answer}"),
                    ),
                    Response::Revealed => (Role::Info, glyphs.arrow, format!("Answer: {answer}")),
                };
                self.heading((role, &format!("{glyph} ")), &verdict, Role::Strong);
            }
            LessonBlock::Done(n_correct, n_questions) => {
                let summary = format!("Lesson complete: {n_correct} of {n_questions} correct.");
                self.paragraph((Role::StatusSuccess, ""), &summary, Role::StatusSuccess);
            }
        }
    }
}

/// Renders blocks as lines.
pub fn lines(blocks: &[LessonBlock], width: usize, glyphs: &Glyphs) -> Vec<LessonLine> {
    let mut writer = Writer { lines: Vec::new(), width, glyphs };
    for block in blocks {
        writer.block(block);
    }
    writer.lines
}

fn label(item: &MenuItem, glyphs: &Glyphs) -> (Role, String) {
    let (role, label) = match item {
        MenuItem::Choice(text) => (Role::Strong, text.clone()),
        MenuItem::TypeAnswer(kind) => (Role::Strong, format!("Type {kind}{}", glyphs.ellipsis)),
        MenuItem::NextQuestion => (Role::Strong, "Next question".to_owned()),
        MenuItem::NextLesson => (Role::Strong, "Next lesson".to_owned()),
        MenuItem::Hint => (Role::Muted, "Hint".to_owned()),
        MenuItem::Reveal => (Role::Muted, "Show answer".to_owned()),
        MenuItem::Restart => (Role::Muted, "Restart".to_owned()),
        MenuItem::List => (Role::Muted, "All lessons".to_owned()),
    };
    (role, format!("[{label}]"))
}

/// Renders a menu as buttons, on as many lines as they need. Choices have their own lines.
pub(crate) fn menu(
    items: &[MenuItem],
    selected: Option<usize>,
    width: usize,
    glyphs: &Glyphs,
) -> Vec<LessonLine> {
    let mut lines = Vec::new();
    let mut line = LessonLine::default();
    let mut used = 0;
    let mut has_choices = false;

    for (index, item) in items.iter().enumerate() {
        let (role, label) = label(item, glyphs);
        let is_choice = matches!(item, MenuItem::Choice(_));
        let (marker, role) =
            if selected == Some(index) { (glyphs.next, Role::Selection) } else { (" ", role) };
        let item_width = text::width(marker) + text::width(&label);

        if used > 0 && (used + item_width > width || has_choices != is_choice) {
            lines.push(std::mem::take(&mut line));
            used = 0;
        }

        line.parts.extend([(Role::Accent, marker.to_owned()), (role, label), (Role::Text, " ".to_owned())]);
        line.items.push((index, used..used + item_width));
        used += item_width + 1;
        has_choices = is_choice;
    }

    lines.push(line);
    lines
}

/// Describes a menu as the commands that plain mode accepts.
pub fn commands(items: &[MenuItem]) -> String {
    let commands = items.iter().map(|item| match item {
        MenuItem::Choice(text) => format!("answer {}", text::clean(text)),
        MenuItem::TypeAnswer(kind) => format!("answer VALUE ({kind})"),
        MenuItem::NextQuestion => "answer (next question)".to_owned(),
        MenuItem::NextLesson => "lesson next".to_owned(),
        MenuItem::Hint => "lesson hint".to_owned(),
        MenuItem::Reveal => "lesson reveal".to_owned(),
        MenuItem::Restart => "lesson restart".to_owned(),
        MenuItem::List => "lesson list".to_owned(),
    });
    format!("Commands: {}", commands.collect::<Vec<_>>().join(" | "))
}
