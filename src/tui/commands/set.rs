//! `:set`: settings that can be changed while the console is open, under their names in `settings.toml`.

use std::fmt;

use super::{CommandCx, Deed};
use crate::tui::keymap::load::Preset;

/// A setting with its value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Setting {
    /// Whether only ASCII is drawn.
    Ascii(bool),
    /// Whether the mouse is listened to.
    Mouse(bool),
    /// Whether nothing is lit for a moment.
    ReducedMotion(bool),
    /// The keys that a person's own are laid over.
    Keys(Preset),
}

impl Setting {
    /// Every setting with every value.
    pub fn all() -> impl Iterator<Item = Self> {
        let switches = [Self::Ascii, Self::Mouse, Self::ReducedMotion].into_iter();
        switches.flat_map(|switch| [true, false].map(switch)).chain(Preset::ALL.map(Self::Keys))
    }

    /// What it is about.
    pub const fn description(self) -> &'static str {
        match self {
            Self::Ascii(_) => "Whether only ASCII is drawn",
            Self::Mouse(_) => "When it is off, the terminal selects text",
            Self::ReducedMotion(_) => "When it is on, changes are not lit",
            Self::Keys(_) => "The preset of keys",
        }
    }
}

impl fmt::Display for Setting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (name, is_on) = match *self {
            Self::Ascii(is_on) => ("ascii", is_on),
            Self::Mouse(is_on) => ("mouse", is_on),
            Self::ReducedMotion(is_on) => ("reduced-motion", is_on),
            Self::Keys(preset) => return write!(f, "keys {}", preset.as_str()),
        };
        write!(f, "{name} {}", if is_on { "on" } else { "off" })
    }
}

pub(super) fn set(arguments: &[&str], _: &CommandCx<'_>) -> Result<Deed, String> {
    let setting = Setting::all().find(|setting| setting.to_string() == arguments.join(" "));
    setting.map(Deed::Set).ok_or_else(|| {
        "write :set ascii|mouse|reduced-motion on|off, or :set keys default|vim|arrows".to_owned()
    })
}
