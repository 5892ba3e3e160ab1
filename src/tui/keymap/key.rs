//! Keys: their keymap file syntax and their conversion from terminal events.
//!
//! Examples are `j`, `G`, `space`, `ctrl-c`, `alt-enter`, `shift-up` and `f5`. Formatting
//! and parsing round-trip.

use std::fmt;

use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};

use crate::suggest::nearest;

/// An invalid key.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum KeyError {
    /// The modifier is unknown.
    #[error("unknown modifier {0:?}{hint}", hint = nearest(.0, ["ctrl", "alt", "shift"]))]
    UnknownModifier(String),
    /// The key name is unknown.
    #[error("unknown key {0:?}{hint}", hint = nearest(.0, NAMES.iter().map(|(name, _)| *name)))]
    UnknownKey(String),
    /// A space or control character was used instead of its name.
    #[error("{0:?} is not a valid key name; use \"space\", \"tab\" or \"enter\"")]
    Unprintable(char),
    /// The sequence has no keys.
    #[error("expected a key")]
    Empty,
}

/// A key without modifiers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Code {
    /// A character. Uppercase letters are distinct codes.
    Char(char),
    /// A function key.
    Function(u8),
    /// Return.
    Enter,
    /// Escape.
    Esc,
    /// Tab.
    Tab,
    /// Shift+Tab.
    BackTab,
    /// Backspace.
    Backspace,
    /// Delete.
    Delete,
    /// Insert.
    Insert,
    /// Up arrow.
    Up,
    /// Down arrow.
    Down,
    /// Left arrow.
    Left,
    /// Right arrow.
    Right,
    /// Home.
    Home,
    /// End.
    End,
    /// Page up.
    PageUp,
    /// Page down.
    PageDown,
}

const NAMES: [(&str, Code); 16] = [
    ("space", Code::Char(' ')),
    ("enter", Code::Enter),
    ("esc", Code::Esc),
    ("tab", Code::Tab),
    ("backtab", Code::BackTab),
    ("backspace", Code::Backspace),
    ("delete", Code::Delete),
    ("insert", Code::Insert),
    ("up", Code::Up),
    ("down", Code::Down),
    ("left", Code::Left),
    ("right", Code::Right),
    ("home", Code::Home),
    ("end", Code::End),
    ("pgup", Code::PageUp),
    ("pgdn", Code::PageDown),
];

/// A key with its modifiers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Key {
    /// The key code.
    pub code: Code,
    /// Whether control is held.
    pub ctrl: bool,
    /// Whether alt is held.
    pub alt: bool,
    /// Whether shift is held. Always `false` for a character, which already reflects it.
    pub shift: bool,
}

impl Key {
    /// Creates a key without modifiers.
    pub const fn plain(code: Code) -> Self {
        Self { code, ctrl: false, alt: false, shift: false }
    }

    /// Returns the character that this key types, or `None` if it types none.
    pub const fn typed(self) -> Option<char> {
        match self.code {
            Code::Char(c) if !self.ctrl && !self.alt => Some(c),
            _ => None,
        }
    }

    /// Parses one key.
    pub fn parse(text: &str) -> Result<Self, KeyError> {
        let mut key = Self::plain(Code::Esc);
        let mut rest = text;
        loop {
            let (modifier, after) = match rest.split_once('-') {
                // A lone minus sign is a character.
                Some((modifier, after)) if !after.is_empty() && !modifier.is_empty() => (modifier, after),
                _ => break,
            };
            match modifier {
                "ctrl" => key.ctrl = true,
                "alt" => key.alt = true,
                "shift" => key.shift = true,
                other => return Err(KeyError::UnknownModifier(other.to_owned())),
            }
            rest = after;
        }

        key.code = parse_code(rest)?;
        Ok(key.normalized())
    }

    /// Converts a terminal event. Returns `None` for keys that cannot be bound.
    pub(crate) fn from_event(event: &KeyEvent) -> Option<Self> {
        let code = match event.code {
            KeyCode::Char(c) => Code::Char(c),
            KeyCode::F(n) => Code::Function(n),
            KeyCode::Enter => Code::Enter,
            KeyCode::Esc => Code::Esc,
            KeyCode::Tab => Code::Tab,
            KeyCode::BackTab => Code::BackTab,
            KeyCode::Backspace => Code::Backspace,
            KeyCode::Delete => Code::Delete,
            KeyCode::Insert => Code::Insert,
            KeyCode::Up => Code::Up,
            KeyCode::Down => Code::Down,
            KeyCode::Left => Code::Left,
            KeyCode::Right => Code::Right,
            KeyCode::Home => Code::Home,
            KeyCode::End => Code::End,
            KeyCode::PageUp => Code::PageUp,
            KeyCode::PageDown => Code::PageDown,
            _ => return None,
        };

        // Windows reports AltGr, with which many keyboards type `[`, `|` and `@`, as control and alt.
        let is_sign = matches!(code, Code::Char(c) if !c.is_ascii_alphanumeric());
        let is_alt_gr =
            cfg!(windows) && is_sign && event.modifiers.contains(KeyModifiers::CONTROL | KeyModifiers::ALT);
        let held = if is_alt_gr { KeyModifiers::NONE } else { event.modifiers };

        let key = Self {
            code,
            ctrl: held.contains(KeyModifiers::CONTROL),
            alt: held.contains(KeyModifiers::ALT),
            shift: held.contains(KeyModifiers::SHIFT),
        };
        Some(key.normalized())
    }

    /// Returns the canonical form of the key, used for comparison.
    fn normalized(mut self) -> Self {
        match self.code {
            Code::Char(c) => {
                if self.shift && c.is_ascii_lowercase() && !self.ctrl {
                    self.code = Code::Char(c.to_ascii_uppercase());
                }
                // With control held, terminals do not distinguish uppercase from lowercase.
                if self.ctrl {
                    self.code = Code::Char(c.to_ascii_lowercase());
                }
                self.shift = false;
            }
            Code::Tab if self.shift => {
                self.code = Code::BackTab;
                self.shift = false;
            }
            Code::BackTab => self.shift = false,
            _ => {}
        }
        self
    }
}

fn parse_code(text: &str) -> Result<Code, KeyError> {
    let mut chars = text.chars();
    if let Some(c) = chars.next()
        && chars.next().is_none()
    {
        if c.is_control() || c == ' ' {
            return Err(KeyError::Unprintable(c));
        }
        return Ok(Code::Char(c));
    }

    if let Some((_, code)) = NAMES.iter().find(|(name, _)| *name == text) {
        return Ok(*code);
    }
    if let Some(number) = text.strip_prefix('f').and_then(|digits| digits.parse::<u8>().ok())
        && (1..=24).contains(&number)
    {
        return Ok(Code::Function(number));
    }

    Err(KeyError::UnknownKey(text.to_owned()))
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (is_held, prefix) in [(self.ctrl, "ctrl-"), (self.alt, "alt-"), (self.shift, "shift-")] {
            if is_held {
                f.write_str(prefix)?;
            }
        }
        match self.code {
            Code::Char(c) if c != ' ' => write!(f, "{c}"),
            Code::Function(number) => write!(f, "f{number}"),
            code => {
                let name =
                    NAMES.iter().find(|(_, candidate)| *candidate == code).map_or("", |(name, _)| *name);
                f.write_str(name)
            }
        }
    }
}

/// Parses a space-separated sequence of keys.
pub fn parse_keys(text: &str) -> Result<Vec<Key>, KeyError> {
    let keys = text.split_whitespace().map(Key::parse).collect::<Result<Vec<_>, _>>()?;
    if keys.is_empty() { Err(KeyError::Empty) } else { Ok(keys) }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn keys_are_parsed_and_normalized() {
        let key = |text: &str| Key::parse(text).unwrap();
        assert_eq!(key("j"), Key::plain(Code::Char('j')));
        assert_eq!(key("G"), Key::plain(Code::Char('G')));
        assert_eq!(key("shift-g"), key("G"));
        assert_eq!(key("shift-tab"), key("backtab"));
        assert_eq!(key("-"), Key::plain(Code::Char('-')));
        assert_eq!(key("ctrl--"), Key { ctrl: true, ..Key::plain(Code::Char('-')) });
        assert_eq!(key("ctrl-C"), key("ctrl-c"));
        assert_eq!(key("f12"), Key::plain(Code::Function(12)));
    }

    #[test]
    fn unknown_key_error_suggests_the_nearest_name() {
        let error = |text: &str| Key::parse(text).unwrap_err().to_string();
        assert_eq!(error("entr"), "unknown key \"entr\"; did you mean \"enter\"?");
        assert_eq!(error("crtl-c"), "unknown modifier \"crtl\"; did you mean \"ctrl\"?");
        assert!(parse_keys("  ").is_err());
    }

    #[test]
    fn terminal_events_convert_to_keymap_keys() {
        let event = |code, modifiers| Key::from_event(&KeyEvent::new(code, modifiers)).unwrap().to_string();
        assert_eq!(event(KeyCode::Char('G'), KeyModifiers::SHIFT), "G");
        assert_eq!(event(KeyCode::Char('c'), KeyModifiers::CONTROL), "ctrl-c");
        assert_eq!(event(KeyCode::BackTab, KeyModifiers::SHIFT), "backtab");
        assert_eq!(event(KeyCode::Char(' '), KeyModifiers::NONE), "space");
        assert_eq!(event(KeyCode::Char('+'), KeyModifiers::SHIFT), "+");
    }

    fn any_key() -> impl Strategy<Value = Key> {
        let code = prop_oneof![
            any::<char>()
                .prop_filter("bindable", |c| !c.is_control() && !c.is_whitespace())
                .prop_map(Code::Char),
            (1u8..=24).prop_map(Code::Function),
            (0..NAMES.len()).prop_map(|index| NAMES[index].1),
        ];
        (code, any::<(bool, bool, bool)>())
            .prop_map(|(code, (ctrl, alt, shift))| Key { code, ctrl, alt, shift }.normalized())
    }

    proptest! {
        #[test]
        fn keys_round_trip_through_formatting_and_parsing(key in any_key()) {
            prop_assert_eq!(Key::parse(&key.to_string()).unwrap(), key);
        }
    }
}
