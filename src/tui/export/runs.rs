//! Turns a screen into runs of styled text, for the formats that are markup.

use ratatui::buffer::{Buffer, Cell};
use ratatui::style::{Color, Modifier};
use unicode_width::UnicodeWidthStr as _;

use super::ansi;
use crate::theme::color::{ANSI16, ansi256_rgb};

pub(super) type Rgb = (u8, u8, u8);

/// Adjacent cells with the same style.
pub(super) struct Run {
    pub x: u32,
    pub columns: u32,
    pub text: String,
    fg: Color,
    bg: Color,
    pub modifier: Modifier,
}

impl Run {
    pub(super) fn colors(&self, fg: Rgb, bg: Rgb) -> (Rgb, Rgb) {
        let colors = (rgb(self.fg, fg), rgb(self.bg, bg));
        if self.modifier.contains(Modifier::REVERSED) { (colors.1, colors.0) } else { colors }
    }
}

/// Splits a row into runs. A run continues across spaces with the same style. Non-ASCII characters are kept
/// apart from ASCII, because a fallback font may give them a different width.
pub(super) fn runs(buffer: &Buffer, y: u16) -> Vec<Run> {
    let mut runs: Vec<Run> = Vec::new();
    let mut x = 0;
    while x < buffer.area.width {
        let Some(cell) = buffer.cell((x, y)) else { break };
        let columns = u16::try_from(cell.symbol().width()).unwrap_or(1).max(1);
        let is_alike = |run: &Run| {
            (run.fg, run.bg, run.modifier) == (cell.fg, cell.bg, cell.modifier)
                && kind(run.text.chars().last()) == kind(cell.symbol().chars().next())
                && kind(run.text.chars().last()) != Kind::Other
                && columns == 1
                && cell.symbol().chars().count() == 1
        };

        match runs.last_mut() {
            Some(run) if is_alike(run) => {
                run.text.push_str(cell.symbol());
                run.columns += u32::from(columns);
            }
            _ => runs.push(new_run(x, columns, cell)),
        }

        x += columns;
    }
    runs
}

/// A class of characters that have the same width in any font.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Ascii,
    Line,
    Block,
    /// Any other character. Each forms its own run.
    Other,
}

fn kind(c: Option<char>) -> Kind {
    match c {
        Some(c) if c.is_ascii() => Kind::Ascii,
        Some('\u{2500}'..='\u{257f}') => Kind::Line,
        Some('\u{2580}'..='\u{259f}') => Kind::Block,
        _ => Kind::Other,
    }
}

fn new_run(x: u16, columns: u16, cell: &Cell) -> Run {
    Run {
        x: u32::from(x),
        columns: u32::from(columns),
        text: cell.symbol().to_owned(),
        fg: cell.fg,
        bg: cell.bg,
        modifier: cell.modifier,
    }
}

pub(super) fn rgb(color: Color, default: Rgb) -> Rgb {
    match color {
        Color::Reset => default,
        Color::Rgb(r, g, b) => (r, g, b),
        Color::Indexed(index @ 16..) => ansi256_rgb(index),
        Color::Indexed(index) => ANSI16[usize::from(index)].2,
        named => ANSI16[usize::from(ansi::named_index(named))].2,
    }
}

pub(super) fn hex((r, g, b): Rgb) -> String {
    format!("#{r:02x}{g:02x}{b:02x}")
}

/// Escapes text for XML and HTML. Characters that XML 1.0 forbids become the replacement character.
pub(super) fn escape(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '"' => out.push_str("&quot;"),
            '\t' | '\n' | '\r' | '\u{20}'..='\u{d7ff}' | '\u{e000}'..='\u{fffd}' | '\u{10000}'.. => {
                out.push(c)
            }
            _ => out.push('\u{fffd}'),
        }
    }
    out
}
