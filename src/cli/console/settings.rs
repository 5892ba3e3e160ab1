//! Loads the user's settings files and merges them with the command line.
//!
//! The settings directory is `$XDG_CONFIG_HOME/schedscope` or `~/.config/schedscope`. It holds
//! `settings.toml`, `keys.toml` and `themes/NAME.toml`. The command line overrides the environment, which
//! overrides `settings.toml`.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use schedscope_files::{Output, read_regular_text};
use schedscope_tui::file_error::{self, FileError};
use schedscope_tui::keymap::load::KeymapSource;
use schedscope_tui::settings::{Appearance, Settings, SettingsSource, SourceError};
use schedscope_tui::suggest::nearest;
use schedscope_tui::theme::ColorDepth;
use schedscope_tui::theme::library::Themes;

use crate::cli::directories;
use crate::cli::flags::{ColorWhen, ConsoleArgs};

/// Maximum size of a settings file, in bytes.
const MAX_BYTES: u64 = 1 << 20;

/// An error reading or writing the settings. A `location` is a flag, or a file with an optional line.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SettingsError {
    #[error("{}: {error}", .path.display())]
    Io { path: PathBuf, error: std::io::Error },
    #[error("{}: not a file", .0.display())]
    NotAFile(PathBuf),
    #[error("{}: larger than 1 MiB", .0.display())]
    TooLarge(PathBuf),
    #[error("{location}: file {} not found", .path.display())]
    FileNotFound { location: String, path: PathBuf },
    #[error(transparent)]
    Parse(#[from] FileError),
    #[error("{}", file_error::lines(.0))]
    Keymap(Vec<FileError>),
    #[error("{location}: color: {name:?} is not one of auto, never, 16, 256, truecolor")]
    UnknownColor { location: String, name: String },
    #[error("{location}: unknown theme {name:?}{hint}; available themes: {}", .available.join(", "))]
    UnknownTheme { location: String, name: String, hint: String, available: Vec<String> },
}

/// The sources of the console's appearance: the command line, the environment and the settings files.
#[derive(Clone, Debug)]
pub(crate) struct SettingsFiles {
    directory: Option<PathBuf>,
    /// The command history file, or `None` if history is not saved.
    history: Option<PathBuf>,
    theme: Option<String>,
    keymap: Option<PathBuf>,
    is_ascii: bool,
    is_motion_reduced: bool,
    depth: ColorDepth,
    /// Whether mouse capture is enabled. It is read only at startup.
    pub(crate) has_mouse: bool,
    /// Whether unsaved work is journaled. It is read only at startup.
    pub(crate) has_journal: bool,
}

impl SettingsFiles {
    /// Returns the settings sources for the arguments.
    ///
    /// # Errors
    /// Returns an error if `settings.toml` is invalid.
    pub(crate) fn new(
        args: &ConsoleArgs,
        var: &dyn Fn(&str) -> Option<String>,
    ) -> Result<Self, SettingsError> {
        let directory = directory(args, var);
        let settings = read_settings(directory.as_deref())?;

        let color = match (args.color, &settings.color) {
            (Some(when), _) => when,
            (None, None) => ColorWhen::Auto,
            (None, Some(name)) => {
                clap::ValueEnum::from_str(name, false).map_err(|_| SettingsError::UnknownColor {
                    location: setting_location("color", directory.as_deref()),
                    name: name.clone(),
                })?
            }
        };
        let depth = match color {
            ColorWhen::Auto => ColorDepth::from_env(
                var("NO_COLOR").as_deref(),
                var("COLORTERM").as_deref(),
                var("TERM").as_deref(),
            ),
            ColorWhen::Never => ColorDepth::None,
            ColorWhen::Ansi16 => ColorDepth::Ansi16,
            ColorWhen::Ansi256 => ColorDepth::Ansi256,
            ColorWhen::Truecolor => ColorDepth::TrueColor,
        };

        let has_mouse = !args.no_mouse && settings.mouse.unwrap_or(true);
        let has_history = settings.history.unwrap_or(true);
        let history = if has_history { directories::state_file("history", var) } else { None };

        Ok(Self {
            directory,
            history,
            theme: args.theme.clone(),
            keymap: args.keymap.clone(),
            is_ascii: args.ascii || !is_utf8(var),
            is_motion_reduced: args.reduced_motion,
            depth,
            has_mouse,
            has_journal: settings.journal.unwrap_or(true),
        })
    }

    /// Loads the user's themes.
    fn themes(&self) -> Result<Themes, SettingsError> {
        let mut themes = Themes::default();
        let Some(directory) = self.directory.as_ref().map(|directory| directory.join("themes")) else {
            return Ok(themes);
        };
        let entries = match fs::read_dir(&directory) {
            Ok(entries) => entries,
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(themes),
            Err(error) => return Err(SettingsError::Io { path: directory, error }),
        };

        let mut paths: Vec<PathBuf> = entries.filter_map(|entry| Some(entry.ok()?.path())).collect();
        paths.sort();
        for path in paths.iter().filter(|path| path.extension().is_some_and(|end| end == "toml")) {
            let text = read_optional(path)?;
            if let Some(name) = path.file_stem()
                && let Some(text) = text
            {
                themes.add(&name.to_string_lossy(), text);
            }
        }

        Ok(themes)
    }
}

impl SettingsSource for SettingsFiles {
    fn directories(&self) -> Vec<PathBuf> {
        let mut directories: Vec<PathBuf> = self.directory.iter().cloned().collect();
        directories.extend(self.directory.iter().map(|directory| directory.join("themes")));
        let files = [self.keymap.as_deref(), self.theme.as_deref().and_then(theme_file)];
        for parent in files.into_iter().flatten().filter_map(Path::parent) {
            // The parent of a bare file name is the empty path.
            directories.push(if parent.as_os_str().is_empty() {
                PathBuf::from(".")
            } else {
                parent.to_owned()
            });
        }
        directories.sort();
        directories.dedup();
        directories
    }

    fn read(&self) -> Result<Appearance, SourceError> {
        let settings = read_settings(self.directory.as_deref())?;
        let mut themes = self.themes()?;

        let (name, origin) = match (&self.theme, &settings.theme) {
            (Some(name), _) => (name.as_str(), "--theme".to_owned()),
            (None, Some(name)) => {
                (name.as_str(), format!("{}: theme", setting_location("theme", self.directory.as_deref())))
            }
            (None, None) => ("dark", String::new()),
        };
        let mut name = name.to_owned();
        if let Some(path) = theme_file(&name) {
            let text = read_required(path, &origin)?;
            themes.add(&path.display().to_string(), text);
            name = path.display().to_string();
        }

        let Some((theme, warnings)) = themes.load(&name, self.depth) else {
            let hint = nearest(&name, themes.names());
            let available = themes.names().map(str::to_owned).collect();
            return Err(SettingsError::UnknownTheme { location: origin, name, hint, available }.into());
        };

        let mut keymap_source = KeymapSource::default();
        if let Some(path) = self.directory.as_ref().map(|directory| directory.join("keys.toml"))
            && let Some(text) = read_optional(&path)?
        {
            keymap_source.files.push((path.display().to_string(), text));
        }
        if let Some(path) = &self.keymap {
            let file = path.display().to_string();
            let text = read_required(path, "--keymap")?;
            keymap_source.files.push((file, text));
        }
        let keymap = keymap_source.read().map_err(SettingsError::Keymap)?;

        Ok(Appearance {
            depth: self.depth,
            theme,
            themes,
            keymap,
            keymap_source,
            is_ascii: self.is_ascii || settings.ascii.unwrap_or(false),
            is_motion_reduced: self.is_motion_reduced || settings.reduced_motion.unwrap_or(false),
            warnings: warnings.iter().map(ToString::to_string).collect(),
        })
    }

    fn history(&self) -> Vec<String> {
        let text = self.history.as_deref().and_then(|path| read_optional(path).ok().flatten());
        text.unwrap_or_default().lines().map(str::to_owned).collect()
    }

    fn save_history(&self, lines: &[String]) -> Result<(), SourceError> {
        let Some(path) = &self.history else { return Ok(()) };
        let io_error = |error| SettingsError::Io { path: path.clone(), error };
        if let Some(directory) = path.parent() {
            fs::create_dir_all(directory).map_err(io_error)?;
        }
        let mut text = lines.join("\n");
        text.push('\n');
        Ok(Output::new(path).replacing(true).write(text)?)
    }
}

/// Returns the settings directory, or `None` if there is no home directory.
fn directory(args: &ConsoleArgs, var: &dyn Fn(&str) -> Option<String>) -> Option<PathBuf> {
    args.settings.clone().or_else(|| directories::config(var))
}

/// Returns the location of a setting for error messages: the path of `settings.toml`, with the line if it is
/// found.
fn setting_location(key: &str, directory: Option<&Path>) -> String {
    let file = settings_file(directory);
    let text = read_optional(Path::new(&file)).ok().flatten();
    match text.and_then(|text| Settings::line_of(key, &text)) {
        Some(line) => format!("{file}:{line}"),
        None => file,
    }
}

fn settings_file(directory: Option<&Path>) -> String {
    directory.unwrap_or(Path::new("")).join("settings.toml").display().to_string()
}

fn read_settings(directory: Option<&Path>) -> Result<Settings, SettingsError> {
    let Some(path) = directory.map(|directory| directory.join("settings.toml")) else {
        return Ok(Settings::default());
    };
    match read_optional(&path)? {
        Some(text) => Ok(Settings::parse(&path.display().to_string(), &text)?),
        None => Ok(Settings::default()),
    }
}

/// Returns the theme name as a path if it ends in `.toml`.
fn theme_file(name: &str) -> Option<&Path> {
    let path = Path::new(name);
    path.extension().is_some_and(|end| end == "toml").then_some(path)
}

/// Reads a file that the flag or setting at `location` names.
fn read_required(path: &Path, location: &str) -> Result<String, SettingsError> {
    read_optional(path)?
        .ok_or_else(|| SettingsError::FileNotFound { location: location.to_owned(), path: path.to_owned() })
}

/// Reads a file, or returns `None` if it does not exist.
fn read_optional(path: &Path) -> Result<Option<String>, SettingsError> {
    let io_error = |error| SettingsError::Io { path: path.to_owned(), error };
    match fs::metadata(path) {
        Ok(metadata) if !metadata.is_file() => return Err(SettingsError::NotAFile(path.to_owned())),
        Ok(metadata) if metadata.len() > MAX_BYTES => return Err(SettingsError::TooLarge(path.to_owned())),
        Ok(_) => {}
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(io_error(error)),
    }
    read_regular_text(path).map(Some).map_err(io_error)
}

/// Returns whether the locale uses UTF-8. An unset locale counts as UTF-8.
fn is_utf8(var: &dyn Fn(&str) -> Option<String>) -> bool {
    ["LC_ALL", "LC_CTYPE", "LANG"].into_iter().filter_map(var).find(|value| !value.is_empty()).is_none_or(
        |value| {
            let value = value.to_ascii_lowercase();
            value.contains("utf-8") || value.contains("utf8")
        },
    )
}
