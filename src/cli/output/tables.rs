//! Tables, as plain text or Markdown.

use schedscope_analysis::explain::report::{TextFormat, escape_markdown};
use schedscope_tui::widgets::text;

/// Formats a table with a header row. The first `n_left` columns are left-aligned, and the others
/// right-aligned.
pub(crate) fn table(format: TextFormat, header: &[&str], rows: &[Vec<String>], n_left: usize) -> String {
    match format {
        TextFormat::Text => text_table(header, rows, n_left),
        TextFormat::Markdown => {
            let line = |cells: Vec<String>| format!("| {} |\n", cells.join(" | "));
            let mut out = line(header.iter().map(|cell| (*cell).to_owned()).collect());
            let rules = (0..header.len()).map(|at| if at < n_left { "---" } else { "---:" }.to_owned());
            out.push_str(&line(rules.collect()));
            for row in rows {
                out.push_str(&line(row.iter().map(|cell| markdown(cell)).collect()));
            }
            out
        }
    }
}

/// Returns a text table without its header row.
pub(crate) fn without_headers(table: &str) -> &str {
    table.split_once('\n').map_or("", |(_, rows)| rows)
}

/// Sanitizes and escapes text for a Markdown table cell.
pub(crate) fn markdown(cell: &str) -> String {
    escape_markdown(&text::clean(cell))
}

fn text_table(header: &[&str], rows: &[Vec<String>], n_left: usize) -> String {
    let rows: Vec<Vec<String>> =
        rows.iter().map(|row| row.iter().map(|cell| text::clean(cell).into_owned()).collect()).collect();
    let width = |at: usize| {
        let cells = rows.iter().filter_map(|row| row.get(at)).map(|cell| text::width(cell));
        cells.chain(header.get(at).map(|title| text::width(title))).max().unwrap_or(0)
    };
    let widths: Vec<usize> = (0..header.len()).map(width).collect();
    let mut out = String::new();
    let mut line = |cells: &[String]| {
        let mut row = String::new();
        for (at, (cell, width)) in cells.iter().zip(&widths).enumerate() {
            // Pad by terminal columns, not by characters.
            let pad = " ".repeat(width.saturating_sub(text::width(cell)));
            let gap = if at > 0 { "  " } else { "" };
            row.push_str(&if at < n_left {
                format!("{gap}{cell}{pad}")
            } else {
                format!("{gap}{pad}{cell}")
            });
        }
        out.push_str(row.trim_end());
        out.push('\n');
    };
    line(&header.iter().map(|cell| (*cell).to_owned()).collect::<Vec<_>>());
    for row in &rows {
        line(row);
    }
    out
}

/// Formats thousandths as a percentage.
pub(crate) fn percent(thousandths: u64) -> String {
    format!("{}.{}%", thousandths / 10, thousandths % 10)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_left_aligned_and_numbers_right_aligned() {
        let rows = [vec!["a".to_owned(), "5".to_owned()], vec!["long".to_owned(), "12345".to_owned()]];
        assert_eq!(
            table(TextFormat::Text, &["NAME", "N"], &rows, 1),
            "NAME      N\na         5\nlong  12345\n"
        );
        assert_eq!(
            table(TextFormat::Markdown, &["NAME", "N"], &rows[..1], 1),
            "| NAME | N |\n| --- | ---: |\n| a | 5 |\n"
        );
    }
}
