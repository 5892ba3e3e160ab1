//! Feeds the output bytes to a terminal emulator and checks that its screen matches the drawn buffer.

use std::io::Write;

use ratatui::backend::{Backend, CrosstermBackend};
use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;
use ratatui::style::{Color, Modifier};

use schedscope_tui::keymap::Key;
use schedscope_tui::keymap::key::Code;
use schedscope_tui::theme::{ColorDepth, Theme};

use super::console::{session, shell};

const WIDTH: u16 = 120;
const HEIGHT: u16 = 36;

fn drawn(theme: Theme) -> Buffer {
    let mut buf = Buffer::empty(Rect::new(0, 0, WIDTH, HEIGHT));
    let mut shell = shell(session(9), theme, false);
    // Open the command palette so that both panes and an overlay are drawn.
    shell.on_key(Key::plain(Code::Char(':')));
    shell.draw(&mut buf);
    buf
}

/// Returns a terminal emulator that has processed the bytes of a frame.
fn emulate(buf: &Buffer) -> vt100::Parser {
    let mut bytes = Vec::new();
    let mut backend = CrosstermBackend::new(&mut bytes);
    let empty = Buffer::empty(buf.area);
    backend.draw(empty.diff(buf).into_iter()).expect("writing to memory");
    Write::flush(&mut backend).expect("writing to memory");
    let size = |length| std::num::NonZero::new(length).expect("a screen is not empty");
    let mut parser = vt100::Parser::new(size(HEIGHT), size(WIDTH), 0);
    parser.process(&bytes);
    parser
}

fn color(color: Color) -> vt100::Color {
    use vt100::Color::{Default, Idx, Rgb};
    match color {
        Color::Reset => Default,
        Color::Black => Idx(0),
        Color::Red => Idx(1),
        Color::Green => Idx(2),
        Color::Yellow => Idx(3),
        Color::Blue => Idx(4),
        Color::Magenta => Idx(5),
        Color::Cyan => Idx(6),
        Color::Gray => Idx(7),
        Color::DarkGray => Idx(8),
        Color::LightRed => Idx(9),
        Color::LightGreen => Idx(10),
        Color::LightYellow => Idx(11),
        Color::LightBlue => Idx(12),
        Color::LightMagenta => Idx(13),
        Color::LightCyan => Idx(14),
        Color::White => Idx(15),
        Color::Indexed(index) => Idx(index),
        Color::Rgb(r, g, b) => Rgb(r, g, b),
    }
}

fn compare(name: &str, buf: &Buffer) {
    let terminal = emulate(buf);
    for position in buf.area.positions() {
        let expected: &Cell = &buf[position];
        let actual = terminal.screen().cell(position.y, position.x).expect("a cell of the screen");
        if actual.is_wide_continuation() {
            continue;
        }
        let at = format!("{name} at {position}: {expected:?}");
        let symbol = if actual.contents().is_empty() { " " } else { actual.contents() };
        assert_eq!(symbol, expected.symbol(), "{at}");
        assert_eq!(actual.fgcolor(), color(expected.fg), "{at}");
        assert_eq!(actual.bgcolor(), color(expected.bg), "{at}");
        let modifiers = [
            (Modifier::BOLD, actual.bold()),
            (Modifier::DIM, actual.dim()),
            (Modifier::ITALIC, actual.italic()),
            (Modifier::UNDERLINED, actual.underline()),
            (Modifier::REVERSED, actual.inverse()),
        ];
        for (modifier, is_on) in modifiers {
            assert_eq!(is_on, expected.modifier.contains(modifier), "{modifier:?} of {at}");
        }
    }
}

#[test]
fn terminal_shows_what_was_drawn_at_every_color_depth() {
    crossterm::style::force_color_output(true);
    for depth in [ColorDepth::TrueColor, ColorDepth::Ansi256, ColorDepth::Ansi16, ColorDepth::None] {
        compare(&format!("dark at {depth:?}"), &drawn(Theme::dark(depth)));
        compare(&format!("light at {depth:?}"), &drawn(Theme::light(depth)));
    }
    // Simulate the effect of NO_COLOR on crossterm. The mono theme must not depend on colors.
    crossterm::style::force_color_output(false);
    let buf = drawn(Theme::mono());
    assert!(
        buf.content().iter().any(|cell| cell.modifier.contains(Modifier::REVERSED)),
        "a selection is visible"
    );
    compare("mono under NO_COLOR", &buf);
    crossterm::style::force_color_output(true);
}
