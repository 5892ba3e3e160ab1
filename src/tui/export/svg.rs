//! Exports a screen as SVG 1.1: a character grid without scripts, embedded fonts or links.
//!
//! Each run of equally styled characters is one `text` element with a fixed length, so that columns stay
//! aligned in any monospaced font.

use ratatui::buffer::Buffer;
use ratatui::style::Modifier;

use super::ExportError;
use super::offscreen::{OffscreenConsole, RenderOptions};
use super::playback::{Playback, Stops};
use super::runs::{escape, hex, runs};

/// The size of a cell, in pixels.
const CELL: (u32, u32) = (9, 18);
/// The font size in pixels.
const FONT_SIZE: u32 = 15;
/// The offset of the baseline from the top of a row, in pixels.
const BASELINE: u32 = 14;
/// The margin around the screen, in pixels.
const MARGIN: u32 = 9;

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
                attributes(run.modifier),
                escape(&run.text)
            ));
        }
    }

    [backgrounds, texts]
}

fn attributes(modifier: Modifier) -> String {
    let attributes = [
        (Modifier::BOLD, " font-weight=\"bold\""),
        (Modifier::DIM, " opacity=\"0.6\""),
        (Modifier::ITALIC, " font-style=\"italic\""),
        (Modifier::UNDERLINED, " text-decoration=\"underline\""),
        (Modifier::CROSSED_OUT, " text-decoration=\"line-through\""),
    ];
    attributes.iter().filter(|(flag, _)| modifier.contains(*flag)).map(|(_, text)| *text).collect()
}
