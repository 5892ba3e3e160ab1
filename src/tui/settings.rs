//! User settings: the schema of the settings file and the resulting console appearance.
//!
//! This module does not read files. A [`SettingsSource`] does, at startup and whenever they change.

use std::fmt;
use std::path::PathBuf;

use serde::Deserialize;

use crate::file_error::{FileError, position};
use crate::keymap::Keymap;
use crate::keymap::load::{KeymapSource, built_in};
use crate::theme::library::Themes;
use crate::theme::{ColorDepth, Theme};

/// The contents of `settings.toml`. Omitted keys behave as if there were no file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, rename_all = "kebab-case", deny_unknown_fields)]
pub struct Settings {
    /// The theme's name.
    pub theme: Option<String>,
    /// The terminal's color depth, as for `--color`.
    pub color: Option<String>,
    /// Whether only ASCII is drawn.
    pub ascii: Option<bool>,
    /// Whether mouse input is enabled.
    pub mouse: Option<bool>,
    /// Whether transient highlights are disabled.
    pub reduced_motion: Option<bool>,
    /// Whether the command history is saved between runs.
    pub history: Option<bool>,
    /// Whether unsaved changes and notes are kept for recovery.
    pub journal: Option<bool>,
}

impl Settings {
    /// Parses a settings file. `file` is used in the error message.
    ///
    /// # Errors
    /// Returns the first error, with its line number.
    pub fn parse(file: &str, text: &str) -> Result<Self, FileError> {
        toml::from_str(text).map_err(|error| {
            let span = error.span().unwrap_or_default();
            FileError::at(file, text, &span, error.message().to_owned())
        })
    }

    /// Returns the 1-based line of a key in a settings file.
    pub fn line_of(key: &str, text: &str) -> Option<usize> {
        let table = toml::de::DeTable::parse(text).ok()?;
        Some(position(text, &table.get_ref().get(key)?.span()).0)
    }
}

/// The console's theme and keymap, merged from the command line and all files.
#[derive(Clone, Debug)]
pub struct Appearance {
    /// The configured theme.
    pub theme: Theme,
    /// The terminal's color depth, to which themes selected later are converted.
    pub depth: ColorDepth,
    /// The available themes.
    pub themes: Themes,
    /// The keymap.
    pub keymap: Keymap,
    /// The sources of the keymap.
    pub keymap_source: KeymapSource,
    /// Whether only ASCII is drawn.
    pub is_ascii: bool,
    /// Whether transient highlights are disabled.
    pub is_motion_reduced: bool,
    /// Warnings about ignored theme entries, one line each.
    pub warnings: Vec<String>,
}

impl Appearance {
    /// Returns the defaults: dark theme, Unicode and the built-in keymap.
    pub fn new(depth: ColorDepth) -> Self {
        Self { depth, is_motion_reduced: false, ..Self::with_theme(Theme::dark(depth), false) }
    }

    /// Returns an appearance with this theme, the built-in keymap and no transient highlights.
    pub fn with_theme(theme: Theme, is_ascii: bool) -> Self {
        Self {
            depth: theme.depth(),
            theme,
            themes: Themes::default(),
            keymap: built_in(),
            keymap_source: KeymapSource::default(),
            is_ascii,
            is_motion_reduced: true,
            warnings: Vec::new(),
        }
    }
}

/// An error of a [`SettingsSource`]. The console shows its `Display` text, without its sources.
pub type SourceError = Box<dyn std::error::Error + Send + Sync>;

/// Loads and stores user settings.
pub trait SettingsSource: fmt::Debug + Send + Sync {
    /// Returns the directories to watch for settings changes. They need not exist yet.
    fn directories(&self) -> Vec<PathBuf>;

    /// Reads all settings files.
    ///
    /// # Errors
    /// Returns the parse errors, one per line, each with its file and line number.
    fn read(&self) -> Result<Appearance, SourceError>;

    /// Returns the saved command history, oldest first. Empty if there is none or it cannot be read.
    fn history(&self) -> Vec<String>;

    /// Saves the command history, if that is enabled.
    ///
    /// # Errors
    /// Returns an error if the history cannot be written.
    fn save_history(&self, lines: &[String]) -> Result<(), SourceError>;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn omitted_keys_are_none() {
        assert_eq!(Settings::parse("settings.toml", "").unwrap(), Settings::default());
        let settings =
            Settings::parse("settings.toml", "theme = \"light\"\nreduced-motion = true\n").unwrap();
        assert_eq!(settings.theme.as_deref(), Some("light"));
        assert_eq!(settings.reduced_motion, Some(true));
        assert_eq!(settings.mouse, None);
    }

    #[test]
    fn errors_include_file_line_and_column() {
        let error = |text| Settings::parse("settings.toml", text).unwrap_err().to_string();
        assert!(
            error("theme = \"dark\"\nmuose = true\n").starts_with("settings.toml:2:1: unknown field `muose`")
        );
        assert!(error("\nmouse = \"yes\"\n").starts_with("settings.toml:2:9: invalid type: string \"yes\""));
        assert!(error("theme = \n").starts_with("settings.toml:1:"));
    }
}
