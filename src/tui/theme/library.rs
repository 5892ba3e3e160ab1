//! The registry of built-in and user-defined themes.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::color::ColorDepth;
use super::load::{self, ThemeWarning};
use super::{MONO, Theme};

/// Themes by name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Themes {
    own: BTreeMap<String, String>,
}

impl Themes {
    /// Adds a user-defined theme, overriding a built-in theme of the same name.
    pub fn add(&mut self, name: &str, text: String) {
        self.own.insert(name.to_owned(), text);
    }

    /// Returns all names: built-in themes first, then the user's in alphabetical order.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        let own = self
            .own
            .keys()
            .map(String::as_str)
            .filter(|name| !schedscope_themes::NAMES.contains(name) && *name != MONO);
        schedscope_themes::NAMES.iter().copied().chain([MONO]).chain(own)
    }

    /// Loads the named theme for a color depth, with warnings for ignored entries. Returns `None` if the name
    /// is unknown.
    pub fn load(&self, name: &str, depth: ColorDepth) -> Option<(Theme, Vec<ThemeWarning>)> {
        let own = self.own.get(name).map(String::as_str);
        if own.is_none() && name == MONO {
            return Some((Theme::mono(), Vec::new()));
        }
        let text = own.or_else(|| schedscope_themes::find(name))?;
        Some(load::load(name, text, depth, &|parent| self.own.get(parent).cloned()))
    }
}

#[cfg(test)]
mod tests {
    use super::super::Role;
    use super::*;

    #[test]
    fn user_theme_can_inherit_from_another_user_theme() {
        let mut themes = Themes::default();
        themes.add("mine", "inherits = \"dark\"\n[roles]\nname = { underline = true }\n".to_owned());
        themes.add("louder", "inherits = \"mine\"\n[roles]\ntext = { bold = true }\n".to_owned());
        let (theme, warnings) = themes.load("louder", ColorDepth::TrueColor).unwrap();
        assert_eq!(warnings, []);
        let (mine, _) = themes.load("mine", ColorDepth::TrueColor).unwrap();
        assert_eq!(theme.style(Role::Name), mine.style(Role::Name));
        assert_ne!(theme.style(Role::Text), mine.style(Role::Text));
        assert_eq!(themes.names().last(), Some("mine"));
    }

    #[test]
    fn every_name_can_be_loaded() {
        let themes = Themes::default();
        for name in themes.names() {
            assert!(themes.load(name, ColorDepth::Ansi256).is_some(), "{name}");
        }
        assert!(themes.load("no-such-theme", ColorDepth::TrueColor).is_none());
    }
}
