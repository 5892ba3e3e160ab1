//! Decodes the bytes of a Unix terminal into events.
//!
//! crossterm's decoder is not used, because it reports the text of a terminal's replies as keys. The encodings are
//! those of "XTerm Control Sequences".

use std::time::Duration;

use crossterm::event::{Event, KeyCode, KeyEvent, KeyModifiers, MouseButton, MouseEvent, MouseEventKind};

use super::sequences::{Splitter, Token, is_introducer};

/// The time after which a lone `ESC` is the Escape key.
const ESCAPE_TIMEOUT: Duration = Duration::from_millis(50);
/// The longest pause within a sequence.
const SEQUENCE_TIMEOUT: Duration = Duration::from_millis(500);
/// The time that a control string waits for its terminator if it began faster than a user types.
const REPLY_TIMEOUT: Duration = Duration::from_secs(5);
/// The time that each byte adds to a sequence. A terminal sends faster than this and a user types slower, so the
/// typing after a key such as Alt+P, which looks like the start of a reply, cannot keep the sequence open.
const TIME_PER_BYTE: Duration = Duration::from_millis(20);
const BEL: u8 = 0x07;
const PASTE_END: &[u8] = b"\x1b[201~";

/// What the next bytes are.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Expect {
    #[default]
    Text,
    Paste,
    /// The button, column and row from a terminal without SGR mouse reports.
    MouseBytes,
}

/// A decoder whose input may be split anywhere.
#[derive(Default)]
pub(super) struct Decoder {
    splitter: Splitter,
    expect: Expect,
    /// The incomplete character, paste or mouse report.
    pending: Vec<u8>,
    /// The time that remains for the current sequence.
    time_left: Duration,
    /// Whether the last byte ended a reply whose start was missed.
    is_after_reply: bool,
}

impl Decoder {
    /// Returns the time without input after which [`Self::expire`] is due.
    pub(super) fn timeout(&self) -> Option<Duration> {
        match self.splitter {
            Splitter::Ground => None,
            Splitter::Escape => Some(ESCAPE_TIMEOUT),
            _ => Some(self.time_left),
        }
    }

    /// Ends an incomplete sequence, and returns the key that it was, if any.
    pub(super) fn expire(&mut self) -> Option<Event> {
        let token = self.splitter.flush()?;
        self.event(token)
    }

    /// Decodes the bytes of one read, which arrived after a pause of `waited`.
    pub(super) fn feed(&mut self, bytes: &[u8], waited: Duration) -> Vec<Event> {
        let mut events = Vec::new();
        // A terminal writes a key with Alt at once, so these are two keys.
        if self.splitter == Splitter::Escape
            && bytes.first().is_some_and(|byte| !is_introducer(char::from(*byte)))
        {
            events.extend(self.expire());
        }

        self.time_left = self.time_left.saturating_sub(waited);
        for (index, byte) in bytes.iter().enumerate() {
            let was_in_string = matches!(self.splitter, Splitter::ControlString { .. });
            let may_follow_alt_key = index == 0 && matches!(self.splitter, Splitter::Introduced(_));
            // Alone, BEL is Ctrl+G.
            self.is_after_reply = *byte == BEL && index > 0 && !was_in_string && self.expect == Expect::Text;

            self.time_left = match self.splitter {
                Splitter::Ground | Splitter::Escape => SEQUENCE_TIMEOUT,
                _ => SEQUENCE_TIMEOUT.min(self.time_left + TIME_PER_BYTE).max(self.time_left),
            };

            self.pending.push(*byte);
            events.extend(match self.expect {
                Expect::Text => self.text(*byte),
                Expect::Paste => self.paste(),
                Expect::MouseBytes => self.mouse_bytes(),
            });
            if self.is_after_reply {
                events.retain(|event| !may_be_reply_text(event));
            }

            if matches!(self.splitter, Splitter::ControlString { .. })
                && !was_in_string
                && !may_follow_alt_key
            {
                self.time_left = REPLY_TIMEOUT;
            }
        }

        events
    }

    fn text(&mut self, last: u8) -> Option<Event> {
        let c = match std::str::from_utf8(&self.pending) {
            Ok(text) => text.chars().next(),
            Err(error) if error.error_len().is_none() => return None,
            Err(_) if self.pending.len() > 1 => {
                self.pending = vec![last];
                return self.text(last);
            }
            // Outside a UTF-8 character, these bytes are the 8-bit controls.
            Err(_) => (last < 0xa0).then_some(char::from(last)),
        };
        self.pending.clear();
        let token = self.splitter.push(c?)?;
        self.event(token)
    }

    fn paste(&mut self) -> Option<Event> {
        let text = String::from_utf8_lossy(self.pending.strip_suffix(PASTE_END)?).into_owned();
        self.expect = Expect::Text;
        self.pending = Vec::new();
        Some(Event::Paste(text))
    }

    fn mouse_bytes(&mut self) -> Option<Event> {
        let report = *self.pending.first_chunk::<3>()?;
        self.expect = Expect::Text;
        self.pending = Vec::new();
        mouse(&report.map(|byte| u16::from(byte.saturating_sub(b' '))))
    }

    fn event(&mut self, token: Token) -> Option<Event> {
        let key = match token {
            Token::Char(c) => character(c),
            Token::Alt(c) => with(character(c), KeyModifiers::ALT),
            Token::Ss3(c) => letter_key(c)?.into(),
            Token::LinuxFunction(c) => {
                KeyCode::F(('A'..='E').zip(1..).find(|(name, _)| *name == c)?.1).into()
            }
            Token::Csi(parameters, last) => return self.csi(&parameters, last),
            Token::Terminator => {
                self.is_after_reply = true;
                return None;
            }
        };
        Some(Event::Key(key))
    }

    fn csi(&mut self, parameters: &str, last: char) -> Option<Event> {
        match (parameters, last) {
            ("200", '~') => self.expect = Expect::Paste,
            ("", 'M') => self.expect = Expect::MouseBytes,
            (_, 'M') => return mouse(&numbers(parameters.strip_prefix('<')?)?),
            _ => return csi_key(&numbers(parameters)?, last).map(Event::Key),
        }
        None
    }
}

/// Returns whether an event is dropped if a terminator follows it in the same read. Ctrl+C always takes effect.
fn may_be_reply_text(event: &Event) -> bool {
    matches!(event, Event::Key(key) if *key != character('\x03'))
}

/// Parses parameters, of which an empty one is 1. Returns `None` for the private parameters of replies.
fn numbers(parameters: &str) -> Option<Vec<u16>> {
    parameters.split(';').map(|part| if part.is_empty() { Some(1) } else { part.parse().ok() }).collect()
}

fn with(key: KeyEvent, modifiers: KeyModifiers) -> KeyEvent {
    KeyEvent::new(key.code, key.modifiers | modifiers)
}

fn character(c: char) -> KeyEvent {
    let control = |byte: u8| KeyEvent::new(KeyCode::Char(byte.into()), KeyModifiers::CONTROL);
    match u8::try_from(c) {
        Ok(b'\r') => KeyCode::Enter.into(),
        Ok(b'\t') => KeyCode::Tab.into(),
        Ok(0x1b) => KeyCode::Esc.into(),
        Ok(0x7f) => KeyCode::Backspace.into(),
        Ok(0) => control(b' '),
        Ok(byte @ 0x01..=0x1a) => control(b'a' + (byte - 0x01)),
        Ok(byte @ 0x1c..=0x1f) => control(b'4' + (byte - 0x1c)),
        _ => KeyCode::Char(c).into(),
    }
}

fn csi_key(numbers: &[u16], last: char) -> Option<KeyEvent> {
    let (number, mask) = match *numbers {
        [number] => (number, 0),
        [number, modifiers] => (number, modifiers.checked_sub(1)?),
        _ => return None,
    };

    let key = match (number, last) {
        (_, '~') => numbered_key(u8::try_from(number).ok()?)?.into(),
        (9, 'u') if mask & 1 != 0 => KeyCode::BackTab.into(),
        (_, 'u') => character(char::from_u32(number.into())?),
        (1, 'Z') => KeyEvent::new(KeyCode::BackTab, KeyModifiers::SHIFT),
        // A report of the cursor position cannot be distinguished from F3 with a modifier.
        (1, _) if last != 'R' => letter_key(last)?.into(),
        _ => return None,
    };

    let bits = [(1, KeyModifiers::SHIFT), (2, KeyModifiers::ALT), (4, KeyModifiers::CONTROL)];
    let held = bits.into_iter().filter(|(bit, _)| mask & *bit != 0).map(|(_, modifier)| modifier);
    Some(held.fold(key, with))
}

const fn letter_key(letter: char) -> Option<KeyCode> {
    Some(match letter {
        'A' => KeyCode::Up,
        'B' => KeyCode::Down,
        'C' => KeyCode::Right,
        'D' => KeyCode::Left,
        'F' => KeyCode::End,
        'H' => KeyCode::Home,
        'P' => KeyCode::F(1),
        'Q' => KeyCode::F(2),
        'R' => KeyCode::F(3),
        'S' => KeyCode::F(4),
        _ => return None,
    })
}

const fn numbered_key(number: u8) -> Option<KeyCode> {
    Some(match number {
        1 | 7 => KeyCode::Home,
        2 => KeyCode::Insert,
        3 => KeyCode::Delete,
        4 | 8 => KeyCode::End,
        5 => KeyCode::PageUp,
        6 => KeyCode::PageDown,
        11..=15 => KeyCode::F(number - 10),
        17..=21 => KeyCode::F(number - 11),
        23..=26 => KeyCode::F(number - 12),
        28..=29 => KeyCode::F(number - 13),
        31..=34 => KeyCode::F(number - 14),
        _ => return None,
    })
}

/// Decodes a button with a 1-based column and row. The console uses only the left button and the wheel.
fn mouse(report: &[u16]) -> Option<Event> {
    const MODIFIER_BITS: u16 = 4 | 8 | 16;
    let &[button, column, row] = report else { return None };
    let kind = match button & !MODIFIER_BITS {
        0 => MouseEventKind::Down(MouseButton::Left),
        64 => MouseEventKind::ScrollUp,
        65 => MouseEventKind::ScrollDown,
        66 => MouseEventKind::ScrollLeft,
        67 => MouseEventKind::ScrollRight,
        _ => return None,
    };
    let column = column.checked_sub(1)?;
    let row = row.checked_sub(1)?;
    Some(Event::Mouse(MouseEvent { kind, column, row, modifiers: KeyModifiers::NONE }))
}

#[cfg(test)]
mod tests {
    use super::*;

    const REPLIES: &[&[u8]] = &[
        b"\x1bP1+r544e\x1b\\",
        b"\x1bP>|XTerm(390)\x1b\\",
        b"\x1b]11;rgb:1e1e/1e1e/2e2e\x07",
        b"\x1b]lone\rtwo\x1b[Athree\x1b\\",
        "\x1b]lÜber\x1b\\".as_bytes(),
        b"\x1b_Gi=1;OK\x1b\\",
        b"\x1bP>|x\x07e\x1b\\",
        b"\x1b^message\x1b\\",
        b"\x1bXstring\x1b\\",
        b"\x901+r544e\x9c",
        b"\x9d11;rgb:e/e/e\x07",
        "\u{9f}Gi=1;OK\u{9c}".as_bytes(),
        b"\x9b?62;1c",
        b"\x1b[>0;276;0c",
        b"\x1b[?2026;2$y",
        b"\x1b[?1;0;256S",
        b"\x1b[?1u",
        b"\x1b[1;5R",
        b"\x1b[8;24;80t",
        b"\x1b[0n",
    ];

    /// Decodes reads that are `pause` apart, followed by silence.
    fn decode<'a>(reads: impl IntoIterator<Item = &'a [u8]>, pause: Duration) -> Vec<Event> {
        let mut decoder = Decoder::default();
        let mut events = Vec::new();
        for bytes in reads {
            if decoder.timeout().is_some_and(|timeout| timeout < pause) {
                events.extend(decoder.expire());
            }
            events.extend(decoder.feed(bytes, pause));
        }
        events.extend(decoder.timeout().and_then(|_| decoder.expire()));
        events
    }

    fn key(code: KeyCode, modifiers: KeyModifiers) -> Event {
        Event::Key(KeyEvent::new(code, modifiers))
    }

    fn typed(c: char) -> Event {
        key(KeyCode::Char(c), KeyModifiers::NONE)
    }

    #[test]
    fn a_reply_is_not_a_key_wherever_it_is_split() {
        for reply in REPLIES {
            let input = [b"a".as_slice(), *reply, b"b".as_slice()].concat();
            for size in 1..=input.len() {
                let events = decode(input.chunks(size), Duration::from_millis(20));
                assert_eq!(events, [typed('a'), typed('b')], "{} in reads of {size}", reply.escape_ascii());
            }
        }
    }

    #[test]
    fn escape_is_a_key_alone_before_another_key_and_before_a_reply() {
        let escape = || key(KeyCode::Esc, KeyModifiers::NONE);
        assert_eq!(decode(b"\x1b".chunks(1), Duration::ZERO), [escape()]);
        assert_eq!(decode(b"\x1bq".chunks(1), Duration::ZERO), [escape(), typed('q')]);
        assert_eq!(decode(b"\x1bP".chunks(1), Duration::from_millis(100)), [escape(), typed('P')]);
        assert_eq!(decode([b"\x1b\x1bP1+r544e\x1b\\".as_slice()], Duration::ZERO), [escape()]);
    }

    #[test]
    fn a_key_that_looks_like_the_start_of_a_reply_does_not_block_typing() {
        for c in "P]_^X[O".chars() {
            let input = format!("\x1b{c}1");
            let events = decode(input.as_bytes().chunks(2), Duration::from_secs(1));
            assert_eq!(events, [key(KeyCode::Char(c), KeyModifiers::ALT), typed('1')]);

            let start = format!("\x1b{c}");
            let reads = std::iter::once(start.as_bytes()).chain([b"1".as_slice(); 30]);
            let events = decode(reads, Duration::from_millis(100));
            assert!(events.ends_with(&vec![typed('1'); 20]), "{c}: {events:?}");
        }
    }

    #[test]
    fn keys_clicks_and_pastes_are_decoded() {
        let none = KeyModifiers::NONE;
        let at = |kind| Event::Mouse(MouseEvent { kind, column: 5, row: 111, modifiers: none });
        let cases: [(&[u8], Event); 15] = [
            ("Ü".as_bytes(), typed('Ü')),
            (b"\xf0\x9fq", typed('q')),
            (b"\x03", key(KeyCode::Char('c'), KeyModifiers::CONTROL)),
            (b"\x1bb", key(KeyCode::Char('b'), KeyModifiers::ALT)),
            (b"\x1b[A", key(KeyCode::Up, none)),
            (b"\x1bOH", key(KeyCode::Home, none)),
            (b"\x1b[1;5D", key(KeyCode::Left, KeyModifiers::CONTROL)),
            (b"\x1b[Z", key(KeyCode::BackTab, KeyModifiers::SHIFT)),
            (b"\x1b[6~", key(KeyCode::PageDown, none)),
            (b"\x1b[24~", key(KeyCode::F(12), none)),
            (b"\x1b[[E", key(KeyCode::F(5), none)),
            (b"\x1b[27u", key(KeyCode::Esc, none)),
            (b"\x1b[<0;6;112M\x1b[<0;6;112m", at(MouseEventKind::Down(MouseButton::Left))),
            (b"\x1b[Ma&\x90", at(MouseEventKind::ScrollDown)),
            (b"\x1b[200~q\x1bP\r\x1b[201~", Event::Paste("q\x1bP\r".to_owned())),
        ];
        for (input, event) in cases {
            assert_eq!(decode([input], Duration::ZERO), [event], "{}", input.escape_ascii());
        }
    }

    #[test]
    fn a_reply_in_two_parts_types_nothing_however_long_the_pause_is() {
        for reply in [b"\x1bP1+r544e\x1b\\".as_slice(), b"\x1b]11;rgb:e/e/e\x07", b"\x901+r544e\x9c"] {
            for at in 3..reply.len() - 2 {
                let (start, end) = reply.split_at(at);
                let events = decode([start, end, b"b".as_slice()], Duration::from_secs(60));
                assert_eq!(events, [typed('b')], "{} split at {at}", reply.escape_ascii());
            }
        }
        let events = decode([b"\x1b".as_slice(), b"P1+r544e\x1b\\"], Duration::from_millis(100));
        assert_eq!(events, [key(KeyCode::Esc, KeyModifiers::NONE)]);
    }

    #[test]
    fn a_string_that_began_with_a_burst_waits_longer_but_not_forever() {
        let reads = [b"\x1bP1+r5".as_slice(), b"44e", b"\x1b\\", b"b"];
        assert_eq!(decode(reads, Duration::from_millis(1200)), [typed('b')]);
        assert_eq!(decode([b"\x1bP1+r5".as_slice(), b"b"], Duration::from_secs(6)), [typed('b')]);
    }

    #[test]
    fn ctrl_c_can_and_sub_end_a_string_and_ctrl_c_is_a_key() {
        let pause = Duration::from_millis(100);
        let ctrl_c = || key(KeyCode::Char('c'), KeyModifiers::CONTROL);
        for start in [b"\x1b]".as_slice(), b"\x1bP1+r5"] {
            assert_eq!(decode([start, b"\x03", b"b"], pause), [ctrl_c(), typed('b')]);
            assert_eq!(decode([start, b"\x03e\x1b\\"], pause), [ctrl_c()]);
            assert_eq!(decode([start, b"\x18", b"b"], pause), [typed('b')]);
            assert_eq!(decode([start, b"\x1a", b"b"], pause), [typed('b')]);
        }
    }
}
