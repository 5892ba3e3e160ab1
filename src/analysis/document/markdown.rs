//! Writes blocks as CommonMark with tables.

use schedscope_api::text::clean;

use super::block::{Block, Count, Paragraph};
use super::table::{Column, Content, Table};
use super::text::chart;

/// Returns the blocks with an empty line between them, except within a list.
pub(super) fn write(blocks: &[Block]) -> String {
    let mut out = String::new();
    let mut list_depth = 0;
    for block in blocks {
        // A list can be nested by only one level at a time.
        let depth = depth_of(block).min(list_depth + 1);
        let Some(text) = text_of(block, depth) else { continue };

        let continues_list = depth > 0 && list_depth > 0;
        if !out.is_empty() && !continues_list {
            out.push('\n');
        }
        if depth > 0 {
            out.push_str(&format!("{}- ", "  ".repeat(depth - 1)));
        }
        out.push_str(&text);
        out.push('\n');
        list_depth = depth;
    }
    out
}

/// Returns the level of the list of which a block is an entry, or 0.
fn depth_of(block: &Block) -> usize {
    match block {
        Block::Paragraph(paragraph) => paragraph.indent / 2,
        Block::Command { label, indent, .. } if !label.is_empty() => indent / 2,
        _ => 0,
    }
}

fn text_of(block: &Block, depth: usize) -> Option<String> {
    Some(match block {
        Block::Heading { level, text } => format!("{} {}", "#".repeat(*level), escape(text)),
        Block::Paragraph(paragraph) if paragraph.tone.is_answer() && depth == 0 => {
            format!("**{}**", shareable(paragraph)?)
        }
        Block::Paragraph(paragraph) => shareable(paragraph)?,
        Block::Aside { label, paragraph } => format!("> **{label}:** {}", shareable(paragraph)?),
        Block::Table(table) => table_text(table),
        Block::Distribution(distribution) => code_block(&chart(distribution, None)),
        Block::Plot(plot) => code_block(&plot.lines(None)),
        Block::Counts(counts) => table_text(&counts_table(counts)),
        Block::Command { label: "", lines, .. } | Block::Code { lines, .. } => code_block(lines),
        Block::Command { label, lines, .. } => {
            let line = lines.join(" ");
            let code = if is_inert(&line) { format!("`{}`", clean(&line)) } else { escape(&line) };
            format!("{label}: {code}")
        }
        Block::Gap => return None,
    })
}

fn shareable(paragraph: &Paragraph) -> Option<String> {
    let text = paragraph.shareable.as_ref().unwrap_or(&paragraph.text);
    (!text.is_empty()).then(|| escape(text))
}

fn code_block(lines: &[String]) -> String {
    if !lines.iter().all(|line| is_inert(line)) {
        return lines.iter().map(|line| format!("- {}", escape(line))).collect::<Vec<_>>().join("\n");
    }

    let code: String = lines.iter().map(|line| format!("{}\n", clean(line))).collect();
    format!("```\n{code}```")
}

/// Returns whether a line can be code, which is not escaped, although a lenient renderer may read it as markup.
fn is_inert(line: &str) -> bool {
    !line.contains(['<', '[', '`'])
}

fn counts_table(counts: &[Count]) -> Table {
    let columns =
        [Column::number("NODES"), Column::word("REASON"), Column::word("PLUGIN"), Column::word("NOTE")];
    let row = |it: &Count| [it.n_nodes.to_string(), it.reason.clone(), it.plugin.to_owned(), it.note.clone()];
    Table::new(columns, counts.iter().map(row))
}

fn table_text(table: &Table) -> String {
    let titles = table.columns.iter().map(|column| escape(&column.title));
    let rule = |column: &Column| if column.content == Content::Number { "---:" } else { "---" }.to_owned();
    let mut rows: Vec<Vec<String>> = vec![titles.collect(), table.columns.iter().map(rule).collect()];

    for (position, row) in table.rows.iter().enumerate() {
        let mut cells: Vec<String> = row.iter().map(|cell| escape(cell)).collect();
        if table.selected == Some(position)
            && let Some(name) = cells.first_mut()
        {
            *name = format!("**{name}**");
        }
        rows.push(cells);
    }

    rows.iter().map(|cells| format!("| {} |", cells.join(" | "))).collect::<Vec<_>>().join("\n")
}

/// Sanitizes text, and escapes it so that it is rendered literally, also in a table.
fn escape(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in clean(text).chars() {
        if matches!(c, '\\' | '`' | '*' | '_' | '<' | '>' | '[' | ']' | '|' | '~' | '&' | '#' | '$') {
            out.push('\\');
        }
        out.push(c);
    }
    out
}
