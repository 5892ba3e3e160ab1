//! Lays out a page of the details pane: the properties of an object, and the documents of the reports about it.

use ratatui::style::Style;
use ratatui::text::{Line, Span};

use schedscope_analysis::document::{Detail, Document};
use schedscope_analysis::traces::ResourceUse;
use schedscope_analysis::wording::amount;
use schedscope_api::hidden::one_line;

use crate::panes::{Cx, Subject};
use crate::theme::Role;
use crate::widgets::sentence_names::{SentenceNames, Shortened};
use crate::widgets::{bar, document, text};

/// Minimum and maximum width of the label column.
const LABEL_MIN: usize = 8;
const LABEL_MAX: usize = 32;
const NOTE_INDENT: usize = 4;
/// Minimum width of a value next to its label. With less space, the value goes below the label.
const VALUE_MIN: usize = 14;

/// An element of a page.
#[derive(Clone, Debug)]
enum Block {
    /// A single line, truncated if it is too long.
    Line(Vec<(String, Role)>),
    /// A paragraph.
    Text(String, Role),
    /// An indented paragraph.
    Note(String, Role),
    /// A section heading.
    Heading(String),
    /// A label and its value.
    Item(String, String, Role),
    /// A resource usage bar.
    Use(ResourceUse),
    /// A bar with a count, a total and a description.
    Count(usize, usize, String, Role),
    /// A line of code, which keeps its indentation when wrapped.
    Code(String),
    /// A report, or a part of one.
    Report(Document),
}

/// A page under construction.
#[derive(Clone, Debug, Default)]
pub(super) struct Page {
    blocks: Vec<Block>,
    /// Link targets for words that cannot be recognized by their syntax.
    names: Vec<(String, Subject)>,
}

impl Page {
    /// Registers a word as a link.
    pub(super) fn name(&mut self, word: impl Into<String>, to: Subject) {
        let word = word.into();
        if !word.is_empty() {
            self.names.push((word, to));
        }
    }

    pub(super) fn names(&self) -> &[(String, Subject)] {
        &self.names
    }

    pub(super) fn title(&mut self, parts: Vec<(String, Role)>) {
        self.blocks.push(Block::Line(parts));
    }

    /// Adds a paragraph unless it is empty.
    pub(super) fn text(&mut self, text: impl Into<String>, role: Role) {
        let text = text.into();
        if !text.is_empty() {
            self.blocks.push(Block::Text(text, role));
        }
    }

    /// Adds a line that counts the items beyond the first `limit` of `total`, if there are any.
    pub(super) fn more(&mut self, total: usize, limit: usize) {
        if total > limit {
            self.text(format!("{} more", total - limit), Role::Muted);
        }
    }

    /// Adds an indented paragraph that belongs to the previous line.
    pub(super) fn note(&mut self, text: impl Into<String>, role: Role) {
        let text = text.into();
        if !text.is_empty() {
            self.blocks.push(Block::Note(text, role));
        }
    }

    /// Adds a blank line.
    pub(super) fn gap(&mut self) {
        self.blocks.push(Block::Text(String::new(), Role::Text));
    }

    /// Adds a section heading, preceded by a blank line.
    pub(super) fn heading(&mut self, heading: impl Into<String>) {
        self.gap();
        self.blocks.push(Block::Heading(heading.into()));
    }

    /// Adds a labeled value unless it is empty.
    pub(super) fn item(&mut self, label: impl Into<String>, value: impl Into<String>) {
        self.item_in(label, value, Role::Text);
    }

    /// Like `item`, with a custom role for the value.
    pub(super) fn item_in(&mut self, label: impl Into<String>, value: impl Into<String>, role: Role) {
        let value = value.into();
        if !value.is_empty() {
            self.blocks.push(Block::Item(label.into(), one_line(&value), role));
        }
    }

    /// Adds a bar that shows the requested amount of a resource.
    pub(super) fn used(&mut self, used: ResourceUse) {
        self.blocks.push(Block::Use(used));
    }

    /// Adds a bar for `n` out of `total`, with a description.
    pub(super) fn count(&mut self, n: usize, total: usize, description: impl Into<String>, role: Role) {
        self.blocks.push(Block::Count(n, total, description.into(), role));
    }

    pub(super) fn code(&mut self, text: &str) {
        self.blocks.extend(text.lines().map(|line| Block::Code(line.to_owned())));
    }

    /// Returns the code on the page, sanitized but not wrapped.
    pub(super) fn code_text(&self) -> String {
        let lines = self.blocks.iter().filter_map(|block| match block {
            Block::Code(line) => Some(format!("{}\n", text::clean(line))),
            _ => None,
        });
        lines.collect()
    }

    /// Adds what `write` adds to a document, as the command line prints it by default.
    pub(super) fn report<T>(&mut self, write: impl FnOnce(&mut Document) -> T) -> T {
        let mut document = Document::new(Detail::Scrolled);
        let result = write(&mut document);

        self.blocks.push(Block::Report(document));
        result
    }

    /// Renders the page at `width` columns. Each name that is shortened on the way becomes a link.
    pub(super) fn lines(&mut self, width: usize, cx: &Cx<'_>) -> Vec<Line<'static>> {
        let names = cx.sentence_names();
        let mut lines = Vec::new();
        for section in self.blocks.chunk_by(|_, next| !matches!(next, Block::Heading(_))) {
            let drawer = PageDrawer { width, label_width: label_width(section, width), names: &names, cx };
            section.iter().for_each(|block| drawer.draw(block, &mut lines));
        }

        self.names.extend(names.into_used().into_iter().map(|(short, object)| match object {
            Shortened::Node(node) => (short, Subject::Node(node)),
            Shortened::Pod(pod) => (short, Subject::Pod(pod)),
        }));
        lines
    }
}

/// Returns a common label width for a section, so that its values align.
fn label_width(section: &[Block], width: usize) -> usize {
    let labels = section.iter().filter_map(|block| match block {
        Block::Item(label, ..) => Some(text::width(label)),
        Block::Use(used) => Some(text::width(&used.resource)),
        _ => None,
    });
    labels.max().unwrap_or_default().clamp(LABEL_MIN, LABEL_MAX).min(width / 3)
}

struct PageDrawer<'a> {
    width: usize,
    label_width: usize,
    names: &'a SentenceNames<'a>,
    cx: &'a Cx<'a>,
}

impl PageDrawer<'_> {
    fn style(&self, role: Role) -> Style {
        self.cx.theme.style(role)
    }

    fn span(&self, text: &str, role: Role) -> Span<'static> {
        text::span(text, self.style(role))
    }

    fn draw(&self, block: &Block, lines: &mut Vec<Line<'static>>) {
        match block {
            Block::Line(parts) => {
                lines.push(parts.iter().map(|(part, role)| self.span(part, *role)).collect())
            }
            Block::Text(paragraph, _) if paragraph.is_empty() && lines.is_empty() => {}
            Block::Text(paragraph, role) => self.indented(0, &self.names.shorten(paragraph), *role, lines),
            Block::Note(paragraph, role) => {
                self.indented(NOTE_INDENT, &self.names.shorten(paragraph), *role, lines)
            }
            Block::Heading(heading) => lines.push(self.span(heading, Role::Heading).into()),
            Block::Item(label, value, role) => self.item(label, value, *role, lines),
            Block::Use(used) => self.used(used, lines),
            Block::Count(n, total, description, role) => {
                lines.extend(document::share_lines((*n, *total), description, *role, self.width, self.cx))
            }
            Block::Code(line) => self.code(line, lines),
            Block::Report(report) => {
                if report.starts_section() && !lines.is_empty() {
                    lines.push(Line::default());
                }
                lines.extend(document::lines(report, self.width, self.names, self.cx));
            }
        }
    }

    fn indented(&self, indent: usize, paragraph: &str, role: Role, lines: &mut Vec<Line<'static>>) {
        for line in text::wrap(paragraph, self.width.saturating_sub(indent)) {
            lines.push(Line::from(vec![Span::raw(" ".repeat(indent)), self.span(&line, role)]));
        }
    }

    fn item(&self, label: &str, value: &str, role: Role, lines: &mut Vec<Line<'static>>) {
        let label_style = self.style(Role::Label);
        let beside = self.width.saturating_sub(self.label_width + 2);
        // Never truncate a label: it is often a name, which is useless when truncated.
        if beside < VALUE_MIN || text::width(label) > self.label_width {
            lines.push(self.span(label, Role::Label).into());
            return self.indented(2, value, role, lines);
        }
        for (i, line) in text::wrap(value, beside).into_iter().enumerate() {
            let visible_label = if i == 0 { text::clean(label).into_owned() } else { String::new() };
            let padded = text::left(&visible_label, self.label_width, self.cx.glyphs);
            let mut spans = vec![Span::styled(format!("{padded}  "), label_style)];
            spans.push(self.span(&line, role));
            lines.push(Line::from(spans));
        }
    }

    fn used(&self, used: &ResourceUse, lines: &mut Vec<Line<'static>>) {
        let short = |value| amount::short(&used.resource, value);
        let percent = used.percent().map(|percent| format!("  {percent}%")).unwrap_or_default();
        let amounts = format!("{} of {}{percent}", short(used.requested), short(used.allocatable));
        let level = bar::level(used.requested, used.allocatable);

        let available = self.width.saturating_sub(self.label_width + 2);
        let bar_width = available.saturating_sub(22).clamp(6, 24);

        let label = text::left(&text::clean(&used.resource), self.label_width, self.cx.glyphs);
        let mut spans = vec![Span::styled(format!("{label}  "), self.style(Role::Label))];
        if available >= bar_width + 16 {
            let bar_width = text::length(bar_width);
            spans.extend(bar::spans(bar_width, used.requested, used.allocatable, level, self.cx));
            spans.push(Span::raw("  "));
        }

        let style = match level {
            Role::BarHigh | Role::BarFull => self.style(level),
            _ => self.style(Role::Number),
        };
        spans.push(Span::styled(amounts, style));
        lines.push(Line::from(spans));
    }

    fn code(&self, line: &str, lines: &mut Vec<Line<'static>>) {
        let indent = line.len() - line.trim_start_matches(' ').len();
        let indent = indent.min(self.width / 2);
        let body = line.trim_start_matches(' ');
        let available = self.width.saturating_sub(indent);
        for (i, part) in text::wrap(body, available).into_iter().enumerate() {
            let mut spans = vec![Span::raw(" ".repeat(indent))];
            let split = (i == 0).then(|| key_end(&part)).flatten();
            if let Some(end) = split {
                spans.push(self.span(&part[..end], Role::Label));
                spans.push(self.span(&part[end..], Role::Text));
            } else {
                spans.push(self.span(&part, Role::Text));
            }
            lines.push(Line::from(spans));
        }
    }
}

/// Returns the end of the key in a YAML line, including the colon.
fn key_end(line: &str) -> Option<usize> {
    let end = line.find(": ").map(|at| at + 1).or_else(|| line.ends_with(':').then_some(line.len()))?;
    let key = line[..end].trim_start_matches("- ");
    (!key.contains(['"', '\'', ' '])).then_some(end)
}
