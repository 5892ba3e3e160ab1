//! Tables, and their layout in a limited width.

use schedscope_api::text::{clean, width, wrap};

/// The space between two columns.
const GAP: usize = 2;
/// The least width at which sentences are wrapped within their column. With less, they go below their row.
const MIN_WRAPPED: usize = 36;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Content {
    Name,
    Word,
    Number,
    Sentences,
}

/// A column of a [`Table`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Column {
    pub(super) title: String,
    pub(super) content: Content,
}

impl Column {
    /// Creates a column that identifies the rows. It is repeated if a table is too wide and continues below.
    pub fn name(title: impl Into<String>) -> Self {
        Self { title: title.into(), content: Content::Name }
    }

    /// Creates a left-aligned column of short values.
    pub fn word(title: impl Into<String>) -> Self {
        Self { title: title.into(), content: Content::Word }
    }

    /// Creates a right-aligned column.
    pub fn number(title: impl Into<String>) -> Self {
        Self { title: title.into(), content: Content::Number }
    }

    /// Creates a column whose text may be wrapped.
    pub fn sentences(title: impl Into<String>) -> Self {
        Self { title: title.into(), content: Content::Sentences }
    }
}

/// Rows with columns. No cell is ever cut.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Table {
    pub(super) columns: Vec<Column>,
    pub(super) rows: Vec<Vec<String>>,
    pub(super) selected: Option<usize>,
    indent: usize,
}

impl Table {
    /// Creates a table. The cells that a row lacks are empty.
    pub fn new<R: IntoIterator<Item = String>>(
        columns: impl IntoIterator<Item = Column>,
        rows: impl IntoIterator<Item = R>,
    ) -> Self {
        let columns: Vec<Column> = columns.into_iter().collect();
        let padded =
            |row: R| row.into_iter().chain(std::iter::repeat(String::new())).take(columns.len()).collect();
        let rows = rows.into_iter().map(padded).collect();

        Self { columns, rows, selected: None, indent: 0 }
    }

    /// Indents the table below a heading.
    #[must_use]
    pub fn indented(self) -> Self {
        Self { indent: 2, ..self }
    }

    /// Marks the row with this index as that of the selected node. Markdown prints its name in bold.
    #[must_use]
    pub fn with_selected(self, selected: Option<usize>) -> Self {
        Self { selected, ..self }
    }

    /// Returns the sanitized lines of the rows, for a program that reads them.
    pub fn rows_as_text(&self) -> String {
        self.lines(None).into_iter().skip(1).map(|line| line + "\n").collect()
    }

    /// Returns the sanitized lines for a terminal with this number of columns.
    pub(super) fn lines(&self, columns: Option<usize>) -> Vec<String> {
        let available = columns.map_or(usize::MAX, |columns| columns.saturating_sub(self.indent));
        let indent = " ".repeat(self.indent);

        let lines = Grid::new(self).fit(available);
        lines.iter().map(|line| format!("{indent}{line}").trim_end().to_owned()).collect()
    }
}

/// The sanitized cells of a table. The first row has the titles.
struct Grid {
    contents: Vec<Content>,
    widths: Vec<usize>,
    rows: Vec<Vec<String>>,
}

impl Grid {
    fn new(table: &Table) -> Self {
        let titles = table.columns.iter().map(|column| clean(&column.title).into_owned()).collect();
        let cells = table.rows.iter().map(|row| row.iter().map(|cell| clean(cell).into_owned()).collect());
        let rows: Vec<Vec<String>> = std::iter::once(titles).chain(cells).collect();

        let widest = |column: usize| rows.iter().map(|row| width(&row[column])).max().unwrap_or(0);
        Self {
            contents: table.columns.iter().map(|column| column.content).collect(),
            widths: (0..table.columns.len()).map(widest).collect(),
            rows,
        }
    }

    fn fit(&self, available: usize) -> Vec<String> {
        let all: Vec<usize> = (0..self.contents.len()).collect();
        if self.width_of(&all) <= available {
            return self.rows.iter().map(|row| self.line(row, &all)).collect();
        }

        let (long, short): (Vec<usize>, Vec<usize>) =
            all.iter().partition(|column| self.contents[**column] == Content::Sentences);
        let offset = self.width_of(&short) + GAP;
        if long == [short.len()] && available >= offset + self.widest_word(short.len()).max(MIN_WRAPPED) {
            return self.wrap_last_column(&short, offset, available);
        }

        // Parts of one or two columns would scatter each row over the page.
        let parts = self.parts(&short, available);
        if parts.len() > 1 && 2 * parts.len() >= short.len() {
            return self.records(available);
        }

        let mut lines = Vec::new();
        for (position, part) in parts.iter().enumerate() {
            if position == 0 {
                lines.extend(self.with_sentences_below(part, &long, available));
            } else {
                lines.push(String::new());
                lines.extend(self.rows.iter().map(|row| self.line(row, part)));
            }
        }
        lines
    }

    /// Returns each row as its first cell, with the others below it, each after its title.
    fn records(&self, available: usize) -> Vec<String> {
        let mut lines = Vec::new();
        for row in &self.rows[1..] {
            let cells = self.rows[0].iter().zip(row).skip(1).filter(|(_, cell)| !cell.is_empty());
            let fields: Vec<String> = cells.map(|(title, cell)| format!("{title}: {cell}")).collect();

            lines.extend(wrap(&row[0], available));
            let rest = wrap(&fields.join(", "), available.saturating_sub(GAP));
            lines.extend(rest.into_iter().map(|part| " ".repeat(GAP) + &part));
        }
        lines
    }

    /// Returns the width below which wrapping a column would break a word, such as a name.
    fn widest_word(&self, column: usize) -> usize {
        self.rows.iter().flat_map(|row| row[column].split(' ')).map(width).max().unwrap_or(0)
    }

    /// Returns lines in which the column after those that are `short` is wrapped, starting at `offset`.
    fn wrap_last_column(&self, short: &[usize], offset: usize, available: usize) -> Vec<String> {
        let mut lines = Vec::new();
        for row in &self.rows {
            let mut start = self.line(row, short) + &" ".repeat(GAP);
            for part in wrap(&row[short.len()], available - offset) {
                lines.push(format!("{start}{part}"));
                start = " ".repeat(offset);
            }
        }
        lines
    }

    fn with_sentences_below(&self, short: &[usize], long: &[usize], available: usize) -> Vec<String> {
        let mut lines = Vec::new();
        for (position, row) in self.rows.iter().enumerate() {
            lines.push(self.line(row, short));
            if position == 0 {
                continue;
            }

            let sentences = long.iter().map(|column| &row[*column]).filter(|cell| !cell.is_empty());
            let parts = sentences.flat_map(|cell| wrap(cell, available.saturating_sub(GAP)));
            lines.extend(parts.map(|part| " ".repeat(GAP) + &part));
        }
        lines
    }

    /// Divides columns into parts that fit. Each part starts with the names, and has at least one other column.
    fn parts(&self, columns: &[usize], available: usize) -> Vec<Vec<usize>> {
        let n_names = columns.iter().take_while(|column| self.contents[**column] == Content::Name).count();
        let (names, others) = columns.split_at(n_names);

        let mut parts = Vec::new();
        let mut part = names.to_vec();
        for &column in others {
            if part.len() > n_names && self.width_of(&part) + GAP + self.widths[column] > available {
                parts.push(std::mem::replace(&mut part, names.to_vec()));
            }
            part.push(column);
        }
        parts.push(part);
        parts
    }

    fn width_of(&self, columns: &[usize]) -> usize {
        columns.iter().map(|column| self.widths[*column] + GAP).sum::<usize>().saturating_sub(GAP)
    }

    fn line(&self, row: &[String], columns: &[usize]) -> String {
        let aligned = |&column: &usize| {
            let cell = &row[column];
            let padding = " ".repeat(self.widths[column] - width(cell));
            if self.contents[column] == Content::Number { padding + cell } else { format!("{cell}{padding}") }
        };
        columns.iter().map(aligned).collect::<Vec<_>>().join(&" ".repeat(GAP))
    }
}
