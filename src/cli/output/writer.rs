//! The headings, lists and tables of a report, as plain text or Markdown.

use schedscope_analysis::explain::report::TextFormat;
use schedscope_tui::widgets::text::clean;

use crate::cli::output::tables::{markdown, table};

/// Maximum number of entries per list without `-v`.
const MAX_LISTED: usize = 20;

/// Writes the headings and lists of a report, sanitized.
pub(crate) struct Writer {
    format: TextFormat,
    max_listed: usize,
    text: String,
}

impl Writer {
    /// Creates a writer that shortens long lists, unless it `is_verbose`.
    pub fn new(format: TextFormat, is_verbose: bool) -> Self {
        Self { format, max_listed: if is_verbose { usize::MAX } else { MAX_LISTED }, text: String::new() }
    }

    pub fn finish(self) -> String {
        self.text
    }

    pub fn paragraph(&mut self, text: &str) {
        match self.format {
            TextFormat::Text => self.line(text),
            TextFormat::Markdown => {
                self.line("");
                self.line(&markdown(text));
            }
        }
    }

    fn line(&mut self, line: &str) {
        self.text.push_str(&clean(line));
        self.text.push('\n');
    }

    pub fn strong(&mut self, text: &str) {
        match self.format {
            TextFormat::Text => self.line(text),
            TextFormat::Markdown => self.line(&format!("**{}**", markdown(text))),
        }
    }

    pub fn heading(&mut self, heading: &str) {
        self.line("");
        self.strong(&format!("{heading}:"));
        if self.format == TextFormat::Markdown {
            self.line("");
        }
    }

    /// Writes an entry of a list. `depth` starts at 1.
    pub fn item(&mut self, depth: usize, item: &str) {
        match self.format {
            TextFormat::Text => self.line(&format!("{}{item}", "  ".repeat(depth))),
            TextFormat::Markdown => self.line(&format!("{}- {}", "  ".repeat(depth - 1), markdown(item))),
        }
    }

    pub fn command(&mut self, line: &str) {
        // A code block is not escaped, so it gets no line that a lenient renderer could read as markup.
        if self.format == TextFormat::Markdown && !line.contains(['<', '[', '`']) {
            self.line(&format!("    {line}"));
        } else {
            self.item(1, line);
        }
    }

    pub fn items(&mut self, items: &[String]) {
        self.items_at(1, items);
    }

    pub fn items_at(&mut self, depth: usize, items: &[String]) {
        items.iter().take(self.max_listed).for_each(|item| self.item(depth, item));
        self.more(depth, items.len().saturating_sub(self.max_listed));
    }

    pub fn more(&mut self, depth: usize, n: usize) {
        if n > 0 {
            self.item(depth, &format!("and {n} more (-v lists all)"));
        }
    }

    pub fn list(&mut self, heading: &str, items: &[String]) {
        if !items.is_empty() {
            self.heading(heading);
            self.items(items);
        }
    }

    pub const fn max_listed(&self) -> usize {
        self.max_listed
    }

    /// Writes text that is already formatted and sanitized, after an empty line.
    pub fn block(&mut self, text: &str) {
        self.text.extend(["\n", text]);
    }

    /// Writes a table whose first `n_left` columns are left-aligned.
    pub fn table(&mut self, header: &[&str], rows: &[Vec<String>], n_left: usize) {
        self.block(&table(self.format, header, rows, n_left));
    }
}
