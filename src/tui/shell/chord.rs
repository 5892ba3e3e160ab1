//! Resolves sequences of key presses to actions.

use std::time::Duration;

use crate::action::{Action, Context};
use crate::keymap::{Key, Keymap, Lookup};
use crate::overlays::which_key;

/// The meaning of a complete key sequence.
pub(super) enum KeyInput {
    Action(Action),
    /// A character for a text input.
    Text(char),
}

/// The keys of an incomplete chord.
#[derive(Default)]
pub(super) struct Chord {
    keys: Vec<Key>,
    last_press: Duration,
}

impl Chord {
    pub(super) fn keys(&self) -> &[Key] {
        &self.keys
    }

    pub(super) fn clear(&mut self) {
        self.keys.clear();
    }

    /// Returns when the popup that lists the chord's continuations appears, or `None` if no chord is pending.
    pub(super) fn popup_time(&self) -> Option<Duration> {
        (!self.keys.is_empty()).then(|| self.last_press + which_key::POPUP_DELAY)
    }

    /// Adds a key. Returns `None` if the sequence is incomplete or unbound. In a text input, characters take
    /// precedence over the bindings of all contexts but [`Context::TextInput`].
    pub(super) fn press(
        &mut self,
        key: Key,
        now: Duration,
        keymap: &Keymap,
        contexts: &[Context],
    ) -> Option<KeyInput> {
        self.keys.push(key);
        self.last_press = now;
        let is_typing = contexts.first() == Some(&Context::TextInput);
        let (text_input, others) = contexts.split_at(usize::from(is_typing));
        let character = key.typed().filter(|_| is_typing);
        let lookup = match keymap.lookup(text_input, &self.keys) {
            Lookup::Nothing if character.is_none() => keymap.lookup(others, &self.keys),
            lookup => lookup,
        };
        let input = match lookup {
            Lookup::Prefix => return None,
            Lookup::Action(action) => Some(KeyInput::Action(action)),
            Lookup::Nothing => character.map(KeyInput::Text),
        };
        self.clear();
        input
    }
}
