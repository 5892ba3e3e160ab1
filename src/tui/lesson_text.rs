//! Renders lesson blocks as styled lines for the side panel and the overlays.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::lessons::Block;
use crate::theme::{Role, Theme};
use crate::widgets::glyphs::Glyphs;
use crate::widgets::text;

/// A rendered line of a lesson.
#[derive(Clone, Debug, Default)]
pub struct LessonLine {
    /// The styled spans.
    pub parts: Vec<(Role, String)>,
    /// The index of the answer choice that the line belongs to.
    pub choice: Option<usize>,
    /// Whether that choice is selected.
    pub is_chosen: bool,
    /// Whether a question, hint or answer result starts here. Anchors have priority when not all lines fit.
    pub is_anchor: bool,
}

/// Which blocks are shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    /// All blocks.
    All,
    /// All blocks except the title, which is drawn in the frame.
    Body,
    /// The question, its choices and its hints.
    Question,
}

struct Writer<'a> {
    lines: Vec<LessonLine>,
    width: usize,
    glyphs: &'a Glyphs,
}

impl Writer<'_> {
    /// Appends a paragraph with a hanging indent after `prefix`. Returns the index of its first line.
    fn paragraph(&mut self, prefix: (Role, &str), body: &str, role: Role) -> usize {
        let first = self.lines.len();
        let indent = text::width(prefix.1);
        for (i, line) in text::wrap(body, self.width.saturating_sub(indent).max(1)).into_iter().enumerate() {
            let head =
                if i == 0 { (prefix.0, prefix.1.to_owned()) } else { (Role::Text, " ".repeat(indent)) };
            self.lines.push(LessonLine { parts: vec![head, (role, line)], ..LessonLine::default() });
        }
        first
    }

    fn gap(&mut self) {
        if !self.lines.is_empty() {
            self.lines.push(LessonLine::default());
        }
    }

    fn anchor(&mut self, index: usize) {
        if let Some(line) = self.lines.get_mut(index) {
            line.is_anchor = true;
        }
    }

    fn evidence(&mut self, lines: &[String]) {
        for line in lines {
            let prefix = format!("  {} ", self.glyphs.dot);
            self.paragraph((Role::Muted, &prefix), line, Role::Text);
        }
    }

    fn block(&mut self, block: &Block) {
        match block {
            Block::Title(number, n, title) => {
                let prefix = format!("{number}/{n}  ");
                self.paragraph((Role::Number, &prefix), title, Role::Strong);
            }
            Block::Text(body) | Block::Because(body) => {
                self.gap();
                self.paragraph((Role::Text, ""), body, Role::Text);
            }
            Block::Question(number, n, question) => {
                self.gap();
                let prefix = if *n > 1 { format!("{number}/{n} ") } else { format!("{} ", self.glyphs.next) };
                let index = self.paragraph((Role::Accent, &prefix), question, Role::Strong);
                self.anchor(index);
            }
            Block::Choice(letter, body, mark) => {
                let (glyph, role) = match mark {
                    Some(true) => (self.glyphs.success, Role::StatusSuccess),
                    Some(false) => (self.glyphs.failure, Role::StatusUnschedulable),
                    None => (" ", Role::Text),
                };
                let prefix = format!("  {glyph} {letter}  ");
                let prefix_role = if mark.is_some() { role } else { Role::Key };
                let first = self.paragraph((prefix_role, &prefix), body, role);
                let index = (*letter as usize).checked_sub('a' as usize);
                for line in self.lines.iter_mut().skip(first) {
                    line.choice = index;
                }
            }
            Block::Kind(kind) => {
                self.paragraph((Role::Text, "    "), &format!("Enter {kind}."), Role::Muted);
            }
            Block::Hint(hint) => {
                self.gap();
                let index = self.paragraph((Role::Info, "Hint  "), hint, Role::Text);
                self.anchor(index);
            }
            Block::Wrong(answer, evidence) => {
                self.gap();
                let prefix = format!("{} ", self.glyphs.failure);
                let index = self.paragraph(
                    (Role::StatusUnschedulable, &prefix),
                    &format!("Not {answer}."),
                    Role::Strong,
                );
                self.anchor(index);
                self.evidence(evidence);
            }
            Block::Right(answer, is_correct, lines) => {
                self.gap();
                let (glyph, role) = if *is_correct {
                    (self.glyphs.success, Role::StatusSuccess)
                } else {
                    (self.glyphs.arrow, Role::Info)
                };
                let verdict =
                    if *is_correct { format!("Right: {answer}.") } else { format!("The answer: {answer}.") };
                let index = self.paragraph((role, &format!("{glyph} ")), &verdict, Role::Strong);
                self.anchor(index);
                self.evidence(lines);
            }
            Block::Done(n_correct, n_questions) => {
                self.gap();
                let summary =
                    format!("Lesson complete: {n_correct} of {n_questions} correct on the first try.");
                self.paragraph((Role::StatusSuccess, ""), &summary, Role::StatusSuccess);
            }
        }
    }
}

/// Renders the blocks as lines.
pub fn lines(blocks: &[Block], part: Part, width: usize, glyphs: &Glyphs) -> Vec<LessonLine> {
    let mut writer = Writer { lines: Vec::new(), width, glyphs };
    for block in blocks {
        let is_shown = match part {
            Part::All => true,
            Part::Body => !matches!(block, Block::Title(..)),
            Part::Question => {
                matches!(block, Block::Question(..) | Block::Choice(..) | Block::Kind(_) | Block::Hint(_))
            }
        };
        if is_shown {
            writer.block(block);
        }
    }
    writer.lines
}

/// Draws lines into an area, starting at `offset`.
pub fn put_lines(
    area: Rect,
    buf: &mut Buffer,
    lines: &[LessonLine],
    offset: usize,
    theme: &Theme,
    glyphs: &Glyphs,
) {
    for (line, y) in lines.iter().skip(offset).zip(area.y..area.bottom()) {
        if line.is_chosen {
            buf.set_style(Rect { y, height: 1, ..area }, theme.style(Role::Selection));
        }
        let mut x = area.x;
        for (role, part) in &line.parts {
            let room = area.right().saturating_sub(x);
            let style = if line.is_chosen { theme.style(Role::Selection) } else { theme.style(*role) };
            x = text::put(buf, x, y, room, part, style, glyphs);
        }
    }
}
