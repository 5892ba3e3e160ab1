//! Collects the blocks of a report, at one level of detail.

use schedscope_api::shell::{ConnectionFlags, ShellCommand};

use super::block::{Block, Paragraph, Tone};
use super::ranks::{self, Part, Rank};
use super::table::Table;
use super::{markdown, text};

/// The columns of the smallest common terminal.
const SCREEN_COLUMNS: usize = 80;
/// The number of entries that a list keeps in a report that would not fit a screen.
const FEW: usize = 3;

/// How much a report says. Each level has the sentences of those below it, apart from the hints at `-v`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Detail {
    /// The default.
    Normal,
    /// The default with long lists, for the console, which scrolls and has no `-v`.
    Scrolled,
    /// Everything, for `-v`.
    Full,
}

impl Detail {
    /// Returns the level that the flag `-v` selects.
    pub const fn from_verbose(is_verbose: bool) -> Self {
        if is_verbose { Self::Full } else { Self::Normal }
    }
}

/// A report as a sequence of [`Block`]s.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Document {
    blocks: Vec<Block>,
    parts: Vec<Part>,
    detail: Detail,
    has_hint: bool,
}

impl Document {
    /// The rows of the smallest common terminal, which a default answer should fit.
    pub const SCREEN_ROWS: usize = 24;

    /// Creates an empty document.
    pub const fn new(detail: Detail) -> Self {
        Self { blocks: Vec::new(), parts: Vec::new(), detail, has_hint: false }
    }

    /// Returns the document that `write` fills.
    pub fn build(detail: Detail, write: impl FnOnce(&mut Self)) -> Self {
        let mut document = Self::new(detail);
        write(&mut document);
        document
    }

    /// Creates a document with one paragraph for each line of a text.
    pub fn from_lines(text: &str) -> Self {
        let block =
            |line: &str| if line.is_empty() { Block::Gap } else { Block::Paragraph(Paragraph::new(line)) };
        Self { blocks: text.lines().map(block).collect(), ..Self::new(Detail::Full) }
    }

    /// Returns the blocks.
    pub fn blocks(&self) -> &[Block] {
        &self.blocks
    }

    /// Returns whether the first block is a heading, which needs space above it.
    pub fn starts_section(&self) -> bool {
        matches!(self.blocks.first(), Some(Block::Heading { .. }))
    }

    /// Returns the level of detail.
    pub const fn detail(&self) -> Detail {
        self.detail
    }

    /// Returns whether the document has what belongs to this level of detail.
    pub fn includes(&self, detail: Detail) -> bool {
        self.detail >= detail
    }

    /// Returns the number of entries at which a list is cut.
    pub const fn max_listed(&self) -> usize {
        match self.detail {
            Detail::Normal => 20,
            Detail::Scrolled => 200,
            Detail::Full => usize::MAX,
        }
    }

    /// Adds a block.
    pub fn push(&mut self, block: Block) {
        self.blocks.push(block);
    }

    /// Adds the blocks of another document.
    pub fn append(&mut self, other: Self) {
        self.has_hint |= other.has_hint;

        // A part never starts with a gap, so it cannot lose its first block here.
        let mut blocks = other.blocks.into_iter().peekable();
        let n_skipped = usize::from(blocks.next_if_eq(&Block::Gap).inspect(|_| self.gap()).is_some());
        let moved = |position: usize| position + self.blocks.len() - n_skipped;
        let parts = other.parts.into_iter();
        self.parts.extend(parts.map(|it| Part { range: moved(it.range.start)..moved(it.range.end), ..it }));
        self.blocks.extend(blocks);
    }

    /// Adds what `write` adds, as a part that a shortened report can omit.
    pub fn optional(&mut self, rank: Rank, write: impl FnOnce(&mut Self)) {
        self.with_short_form(rank, write, |_| {});
    }

    /// Adds what `write` adds, as a part that a shortened report can replace with the shortest form of what
    /// `write_short` adds.
    pub fn with_short_form(
        &mut self,
        rank: Rank,
        write: impl FnOnce(&mut Self),
        write_short: impl FnOnce(&mut Self),
    ) {
        let start = self.blocks.len();
        write(self);

        // The gap before a section also separates what takes its place.
        let start = start + usize::from(self.blocks.get(start) == Some(&Block::Gap));
        let range = start..self.blocks.len();
        if self.detail == Detail::Normal && !range.is_empty() {
            let Self { blocks, parts, .. } = Self::build(self.detail, write_short);
            let short_form = ranks::without(&blocks, &Vec::from_iter(&parts));
            if short_form != self.blocks[range.clone()] {
                self.parts.push(Part { rank, range, short_form });
            }
        }
    }

    /// Adds the list that `write` cuts after the given number of entries: `n_entries`, or a few in a shortened report.
    pub fn abridged(&mut self, n_entries: usize, write: impl Fn(&mut Self, usize)) {
        self.with_short_form(Rank::Detail, |out| write(out, n_entries), |out| write(out, FEW.min(n_entries)));
    }

    /// Omits the least important parts, until the document takes at most `max_rows` of a small screen or has no part
    /// left to omit.
    pub fn shorten(&mut self, max_rows: usize) {
        let without = |omitted: &[&Part]| {
            let blocks = ranks::without(&self.blocks, omitted);
            let mut short = Self { blocks, has_hint: self.has_hint, ..Self::new(self.detail) };
            if omitted.iter().any(|part| part.rank > Rank::Routine) {
                short.hint("-v shows more.");
            }
            short
        };
        if self.n_screen_rows() <= max_rows {
            return;
        }

        let omitted = ranks::omissions(&self.parts, |omitted| without(omitted).n_screen_rows() <= max_rows);
        let short = without(&omitted);
        if short.n_screen_rows() < self.n_screen_rows() {
            *self = short;
        }
    }

    /// Ends a section, unless none has begun.
    pub fn gap(&mut self) {
        if self.blocks.last().is_some_and(|last| *last != Block::Gap) {
            self.push(Block::Gap);
        }
    }

    /// Begins a section.
    pub fn heading(&mut self, text: impl Into<String>) {
        self.heading_at(3, text);
    }

    /// Begins a part of a long document. Its title has the level 1, and the sections of a report have 3.
    pub fn heading_at(&mut self, level: usize, text: impl Into<String>) {
        self.gap();
        self.push(Block::Heading { level, text: text.into() });
    }

    /// Adds a paragraph.
    pub fn add(&mut self, paragraph: Paragraph) {
        self.push(Block::Paragraph(paragraph));
    }

    /// Adds the sentences that answer the question.
    pub fn answer(&mut self, text: impl Into<String>, tone: Tone) {
        self.add(Paragraph::new(text).with_tone(tone));
    }

    /// Adds a plain paragraph.
    pub fn paragraph(&mut self, text: impl Into<String>) {
        self.add(Paragraph::new(text));
    }

    /// Adds an entry of a list. `depth` starts at 1.
    pub fn item(&mut self, depth: usize, text: impl Into<String>) {
        self.add(Paragraph::new(text).indented(2 * depth));
    }

    /// Adds the first [`Self::max_listed`] entries of a list, and counts the others.
    pub fn items(&mut self, depth: usize, items: impl IntoIterator<Item = String>) {
        let mut items = items.into_iter();
        let listed: Vec<String> = items.by_ref().take(self.max_listed()).collect();
        let n_items = listed.len() + items.count();

        self.abridged(listed.len(), |out, limit| {
            for item in &listed[..limit] {
                out.item(depth, item);
            }
            out.more(depth, n_items - limit);
        });
    }

    /// Adds a section with a list, unless that is empty.
    pub fn list(&mut self, heading: &str, items: impl IntoIterator<Item = String>) {
        let mut items = items.into_iter().peekable();
        if items.peek().is_some() {
            self.heading(heading);
            self.items(1, items);
        }
    }

    /// Ends a list that omits `n` entries.
    pub fn more(&mut self, depth: usize, n: usize) {
        if n > 0 {
            let text = format!(
                "and {n} more{}",
                if self.includes(Detail::Scrolled) { "" } else { " (-v lists all)" }
            );
            self.add(Paragraph::new(text).indented(2 * depth).with_tone(Tone::Muted));
        }
    }

    /// Adds a sentence about what `-v` shows, unless the document has one or its reader has no such flag.
    pub fn hint(&mut self, text: &str) {
        if !self.has_hint && self.detail == Detail::Normal {
            self.has_hint = true;
            self.add(Paragraph::new(text).with_tone(Tone::Muted));
        }
    }

    /// Adds a table.
    pub fn table(&mut self, table: Table) {
        self.push(Block::Table(table));
    }

    /// Adds a command for the cluster that `connection` selects, or why it cannot be printed.
    pub fn command(
        &mut self,
        label: &'static str,
        indent: usize,
        command: &ShellCommand,
        connection: &ConnectionFlags,
    ) {
        match command.lines(connection) {
            Ok(lines) => self.push(Block::Command { label, indent, lines }),
            Err(error) => self.add(Paragraph::new(format!("No command: {error}")).indented(indent)),
        }
    }

    /// Adds a command that is already quoted.
    pub fn command_line(&mut self, label: &'static str, indent: usize, line: String) {
        self.push(Block::Command { label, indent, lines: vec![line] });
    }

    /// Returns sanitized text for a terminal with this number of columns. Without one, no line is wrapped.
    pub fn to_text(&self, columns: Option<usize>) -> String {
        let lines = self.blocks.iter().flat_map(|block| text::lines(block, columns));
        lines.map(|line| line + "\n").collect()
    }

    /// Returns sanitized CommonMark with tables. It omits the messages that can contain credentials.
    pub fn to_markdown(&self) -> String {
        markdown::write(&self.blocks)
    }

    /// Returns the number of rows that the text takes in a terminal with 80 columns.
    pub fn n_screen_rows(&self) -> usize {
        self.blocks.iter().map(|block| text::n_rows(block, SCREEN_COLUMNS)).sum()
    }
}
