//! Splits terminal input into characters and control sequences (ECMA-48), and discards control strings.
//!
//! A terminal sends its replies in the same stream as keys. No key is a control string (DCS, OSC, APC, PM or SOS),
//! and a CSI sequence is one token even if it is unknown, so the text of a reply is never typed.

const ESC: char = '\x1b';
const BEL: char = '\x07';
const CTRL_C: char = '\x03';
/// CAN and SUB cancel a control string.
const CAN: char = '\x18';
const SUB: char = '\x1a';
/// The 8-bit string terminator.
const ST: char = '\u{9c}';
/// Maximum number of bytes that are stored of a CSI sequence's parameters. Those of keys are much shorter.
const MAX_PARAMETERS: usize = 64;

/// A unit of input.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Token {
    /// A character, which may be a control character.
    Char(char),
    /// A character after `ESC`.
    Alt(char),
    /// A CSI sequence: its parameters with any intermediate bytes, and its final character.
    Csi(String, char),
    /// The character after `ESC O`.
    Ss3(char),
    /// The character after `ESC [ [`, with which the Linux console sends F1 to F5.
    LinuxFunction(char),
    /// A string terminator outside a control string.
    Terminator,
}

/// The part of a sequence that has been read.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) enum Splitter {
    #[default]
    Ground,
    Escape,
    /// `ESC` and this character, which start a sequence, or were typed as a key with Alt.
    Introduced(char),
    Csi(String),
    LinuxFunction,
    ControlString {
        /// Whether the string is an OSC, the only kind that BEL ends.
        is_osc: bool,
        is_after_escape: bool,
    },
}

/// Returns whether `ESC` and `c` start a longer sequence.
pub(super) const fn is_introducer(c: char) -> bool {
    matches!(c, '[' | 'O' | 'P' | ']' | '_' | '^' | 'X')
}

impl Splitter {
    /// Consumes a character, and returns the token that it completes.
    pub(super) fn push(&mut self, c: char) -> Option<Token> {
        let (next, token) = std::mem::take(self).step(c);
        *self = next;
        token
    }

    /// Ends an incomplete sequence, and returns the key that it was, if any.
    pub(super) fn flush(&mut self) -> Option<Token> {
        match std::mem::take(self) {
            Self::Escape => Some(Token::Char(ESC)),
            Self::Introduced(c) => Some(Token::Alt(c)),
            _ => None,
        }
    }

    fn step(self, c: char) -> (Self, Option<Token>) {
        let complete = |token| (Self::Ground, Some(token));
        let string = |is_osc| Self::ControlString { is_osc, is_after_escape: false };

        match (self, c) {
            (Self::Introduced('['), '[') => (Self::LinuxFunction, None),
            (Self::Introduced('['), _) => Self::Csi(String::new()).step(c),
            (Self::Introduced('O'), ' '..='~') => complete(Token::Ss3(c)),
            (Self::Introduced('O'), _) => Self::Ground.step(c),
            (Self::Introduced(introducer), _) => string(introducer == ']').step(c),
            (_, CTRL_C) => complete(Token::Char(c)),
            (Self::ControlString { .. }, ST | CAN | SUB)
            | (Self::ControlString { is_osc: true, .. }, BEL)
            | (Self::ControlString { is_after_escape: true, .. }, '\\') => (Self::Ground, None),
            (Self::ControlString { is_osc, .. }, _) => {
                (Self::ControlString { is_osc, is_after_escape: c == ESC }, None)
            }
            (Self::Escape, '\\') | (_, ST) => complete(Token::Terminator),
            (Self::Csi(mut parameters), ' '..='?') => {
                if parameters.len() < MAX_PARAMETERS {
                    parameters.push(c);
                }
                (Self::Csi(parameters), None)
            }
            (Self::Csi(parameters), '@'..='~') => complete(Token::Csi(parameters, c)),
            (Self::LinuxFunction, ' '..='~') => complete(Token::LinuxFunction(c)),
            (Self::Escape, ESC | '\u{80}'..='\u{9f}') => (Self::Ground.step(c).0, Some(Token::Char(ESC))),
            (Self::Escape, _) if is_introducer(c) => (Self::Introduced(c), None),
            (Self::Escape, _) => complete(Token::Alt(c)),
            (_, ESC) => (Self::Escape, None),
            (_, '\u{9b}') => (Self::Csi(String::new()), None),
            (_, '\u{8f}') => (Self::Introduced('O'), None),
            (_, '\u{90}' | '\u{98}' | '\u{9d}'..='\u{9f}') => (string(c == '\u{9d}'), None),
            (_, '\u{80}'..='\u{9f}') => (Self::Ground, None),
            _ => complete(Token::Char(c)),
        }
    }
}

/// Returns a line of input without the control sequences and control strings in it.
pub(crate) fn typed_text(line: &str) -> String {
    let mut splitter = Splitter::default();
    let typed = line.chars().filter_map(|c| match splitter.push(c)? {
        Token::Char(c) => Some(c),
        _ => None,
    });
    typed.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replies_are_removed_from_a_line() {
        assert_eq!(typed_text("\x1bP1+r544e\x1b\\st\x1b[>0;276;0cep \u{9d}11;rgb:0/0/0\x07é"), "step é");
    }
}
