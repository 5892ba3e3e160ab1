//! Encodes the difference between two screens as ANSI escape sequences.
//!
//! Uses only sequences that every terminal since the VT220 supports: cursor positioning, and SGR with 24-bit
//! or indexed colors. Unlike the console's own output, the result does not depend on the environment.

use std::fmt::Write as _;

use ratatui::buffer::{Buffer, Cell};
use ratatui::style::{Color, Modifier};

use crate::theme::color::ANSI16;

/// Switches to a cleared alternate screen and hides the cursor.
pub const BEGIN: &str = "\x1b[?1049h\x1b[?25l\x1b[0m\x1b[2J";
/// Restores the cursor and the main screen.
pub const END: &str = "\x1b[0m\x1b[?25h\x1b[?1049l";

/// The style of a cell: foreground, background and modifiers.
type CellStyle = (Color, Color, Modifier);

/// Returns the output that turns `before` into `after`, which is empty if they are equal. Both must have the
/// same size.
///
/// When a wide character is replaced, the cells that it covered are rewritten, because terminals differ in
/// how they clear them.
pub fn difference(before: &Buffer, after: &Buffer) -> String {
    let mut out = String::new();
    let mut cell_style: Option<CellStyle> = None;
    let mut cursor = None;

    for y in 0..after.area.height {
        // Cells before `stale_to` are rewritten unconditionally. Cells before `covered_to` are covered by a
        // wide character.
        let mut stale_to = 0;
        let mut covered_to = 0;
        for x in 0..after.area.width {
            let Some(old) = before.cell((x, y)) else { continue };
            let Some(cell) = after.cell((x, y)) else { continue };

            let is_stale = old != cell || x < stale_to;
            if is_stale {
                stale_to = stale_to.max(x + columns(old).max(columns(cell)));
            }

            if x < covered_to {
                continue;
            }
            covered_to = x + columns(cell);
            if !is_stale {
                continue;
            }

            if cursor != Some((x, y)) {
                // Writing to a String cannot fail.
                let _ = write!(out, "\x1b[{};{}H", y + 1, x + 1);
            }
            let style = (cell.fg, cell.bg, cell.modifier);
            if cell_style != Some(style) {
                select(&mut out, style);
                cell_style = Some(style);
            }

            out.push_str(cell.symbol());
            cursor = Some((covered_to, y));
        }
    }

    if !out.is_empty() {
        out.push_str("\x1b[0m");
    }
    out
}

fn columns(cell: &Cell) -> u16 {
    u16::try_from(unicode_width::UnicodeWidthStr::width(cell.symbol())).unwrap_or(1).max(1)
}

fn select(out: &mut String, (fg, bg, modifier): CellStyle) {
    out.push_str("\x1b[0");
    let codes = [
        (Modifier::BOLD, ";1"),
        (Modifier::DIM, ";2"),
        (Modifier::ITALIC, ";3"),
        (Modifier::UNDERLINED, ";4"),
        (Modifier::REVERSED, ";7"),
        (Modifier::CROSSED_OUT, ";9"),
    ];
    for (_, code) in codes.iter().filter(|(flag, _)| modifier.contains(*flag)) {
        out.push_str(code);
    }
    color(out, fg, 38, 30);
    color(out, bg, 48, 40);
    out.push('m');
}

/// Appends the SGR parameters for a color. `wide` is the code for extended colors, `narrow` the code for
/// black.
fn color(out: &mut String, color: Color, wide: u8, narrow: u8) {
    match color {
        Color::Reset => {}
        Color::Rgb(r, g, b) => _ = write!(out, ";{wide};2;{r};{g};{b}"),
        Color::Indexed(index) => _ = write!(out, ";{wide};5;{index}"),
        named => {
            let index = named_index(named);
            let code = if index < 8 { narrow + index } else { narrow + 60 + index - 8 };
            let _ = write!(out, ";{code}");
        }
    }
}

/// Returns the index of one of the sixteen named colors.
pub(super) fn named_index(color: Color) -> u8 {
    (0..).zip(ANSI16).find(|(_, (_, named, _))| *named == color).map_or(0, |(index, _)| index)
}
