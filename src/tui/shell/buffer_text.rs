//! Converts a rendered buffer to plain text.

use ratatui::buffer::{Buffer, Cell};

/// Returns a buffer's rows without trailing spaces and trailing empty rows.
pub(super) fn lines(buffer: &Buffer) -> Vec<String> {
    let width = usize::from(buffer.area.width).max(1);
    let blank = vec![Cell::EMPTY; width];
    // The buffer is much taller than most panes, and comparing a row is much cheaper than converting it.
    let rows = buffer.content().chunks(width);
    let mut lines: Vec<String> =
        rows.map(|row| if row == blank { String::new() } else { line(row) }).collect();
    while lines.last().is_some_and(String::is_empty) {
        lines.pop();
    }
    lines
}

fn line(row: &[Cell]) -> String {
    let mut line = String::new();
    let mut skip = 0;
    for symbol in row.iter().map(Cell::symbol) {
        if skip > 0 {
            skip -= 1;
            continue;
        }
        // A wide character also occupies the next cell.
        skip = unicode_width::UnicodeWidthStr::width(symbol).saturating_sub(1);
        // Drop box-drawing characters: they add nothing to the numbers, and screen readers read them one by one.
        let is_box_drawing = symbol.chars().all(|c| ('\u{2500}'..='\u{257f}').contains(&c));
        line.push_str(if is_box_drawing { " " } else { symbol });
    }
    line.trim_end().to_owned()
}
