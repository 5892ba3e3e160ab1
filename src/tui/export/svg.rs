//! Exports a screen as SVG 1.1: a character grid without scripts, embedded fonts or links.
//!
//! Each run of equally styled characters is one `text` element with a fixed length, so that columns stay
//! aligned in any monospaced font.

use ratatui::buffer::{Buffer, Cell};
use ratatui::style::{Color, Modifier};
use unicode_width::UnicodeWidthStr as _;

use super::offscreen::{OffscreenConsole, RenderOptions};
use super::playback::{Playback, Stops};
use super::{ExportError, ansi};
use crate::theme::color::{ANSI16, ansi256_rgb};

/// The size of a cell, in pixels.
const CELL: (u32, u32) = (9, 18);
/// The font size in pixels.
const FONT_SIZE: u32 = 15;
/// The offset of the baseline from the top of a row, in pixels.
const BASELINE: u32 = 14;
/// The margin around the screen, in pixels.
const MARGIN: u32 = 9;

type Rgb = (u8, u8, u8);

/// Renders the console at the end of a playback as SVG.
pub(super) fn svg(playback: &Playback<'_>, options: &RenderOptions) -> Result<String, ExportError> {
    let position = &playback.range().to;
    let title = format!("{} at {position}", playback.title());

    let mut image = String::new();
    playback.play(Stops::Operations, |player| {
        if !player.is_last() {
            return Ok(());
        }

        let caption = player.caption_of(position);
        // The keys select another view than that of a note.
        let of_note =
            if options.keys.is_empty() { OffscreenConsole::of_note(player, &caption, options) } else { None };
        let mut console = of_note.unwrap_or_else(|| OffscreenConsole::open(player, options, true));
        console.set_caption(&caption);
        image = draw(console.draw(), options, &title);
        Ok(())
    })?;
    Ok(image)
}

/// Renders a buffer as SVG.
pub fn draw(buffer: &Buffer, options: &RenderOptions, title: &str) -> String {
    let mut out = header((buffer.area.width, buffer.area.height), options, title);
    out.extend(layers(buffer, options).into_iter().flatten());
    out + "</svg>\n"
}

/// Returns the start of an image of this many columns and rows, up to its background.
pub(super) fn header((columns, rows): (u16, u16), options: &RenderOptions, title: &str) -> String {
    let width = u32::from(columns) * CELL.0 + 2 * MARGIN;
    let height = u32::from(rows) * CELL.1 + 2 * MARGIN;
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{width}\" height=\"{height}\" \
         viewBox=\"0 0 {width} {height}\" font-family=\"'DejaVu Sans Mono', 'Cascadia Mono', Menlo, Consolas, \
         monospace\" font-size=\"{FONT_SIZE}\">\n<title>{}</title>\n\
         <rect width=\"{width}\" height=\"{height}\" fill=\"{}\"/>\n",
        escape(title),
        hex(options.colors().1)
    )
}

/// Returns the elements that draw a screen, one per line: the backgrounds, and the text on top of them.
pub(super) fn layers(buffer: &Buffer, options: &RenderOptions) -> [Vec<String>; 2] {
    let (fg, bg) = options.colors();
    let mut backgrounds = Vec::new();
    let mut texts = Vec::new();
    for y in 0..buffer.area.height {
        let top = MARGIN + u32::from(y) * CELL.1;
        for run in runs(buffer, y) {
            let (run_fg, run_bg) = run.colors(fg, bg);
            let x = MARGIN + run.x * CELL.0;
            let length = run.columns * CELL.0;

            if run_bg != bg {
                backgrounds.push(format!(
                    "<rect x=\"{x}\" y=\"{top}\" width=\"{length}\" height=\"{}\" fill=\"{}\"/>\n",
                    CELL.1,
                    hex(run_bg)
                ));
            }

            if run.text.trim().is_empty() && !run.modifier.contains(Modifier::UNDERLINED) {
                continue;
            }
            let spaces = if run.text.contains(' ') { " xml:space=\"preserve\"" } else { "" };
            texts.push(format!(
                "<text x=\"{x}\" y=\"{}\" textLength=\"{length}\" lengthAdjust=\"spacingAndGlyphs\"{spaces} \
                 fill=\"{}\"{}>{}</text>\n",
                top + BASELINE,
                hex(run_fg),
                run.attributes(),
                escape(&run.text)
            ));
        }
    }

    [backgrounds, texts]
}

/// Adjacent cells with the same style.
struct Run {
    x: u32,
    columns: u32,
    text: String,
    fg: Color,
    bg: Color,
    modifier: Modifier,
}

impl Run {
    fn colors(&self, fg: Rgb, bg: Rgb) -> (Rgb, Rgb) {
        let colors = (rgb(self.fg, fg), rgb(self.bg, bg));
        if self.modifier.contains(Modifier::REVERSED) { (colors.1, colors.0) } else { colors }
    }

    fn attributes(&self) -> String {
        let attributes = [
            (Modifier::BOLD, " font-weight=\"bold\""),
            (Modifier::DIM, " opacity=\"0.6\""),
            (Modifier::ITALIC, " font-style=\"italic\""),
            (Modifier::UNDERLINED, " text-decoration=\"underline\""),
            (Modifier::CROSSED_OUT, " text-decoration=\"line-through\""),
        ];
        attributes.iter().filter(|(flag, _)| self.modifier.contains(*flag)).map(|(_, text)| *text).collect()
    }
}

/// Splits a row into runs. A run continues across spaces with the same style. Non-ASCII characters are kept
/// apart from ASCII, because a fallback font may give them a different width.
fn runs(buffer: &Buffer, y: u16) -> Vec<Run> {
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

fn rgb(color: Color, default: Rgb) -> Rgb {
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

/// Escapes text for XML. Characters that XML 1.0 forbids become the replacement character.
fn escape(text: &str) -> String {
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
