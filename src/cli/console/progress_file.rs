//! Keeps the results of the lessons in the user's state directory.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::PathBuf;

use anyhow::Context as _;
use schedscope_files::{Output, read_regular_text, secret_file};
use schedscope_tui::lessons::{CourseProgress, ProgressStore};

use crate::cli::directories;

/// The file with the learner's progress.
#[derive(Clone, Debug)]
pub(crate) struct ProgressFile {
    pub(crate) path: PathBuf,
}

impl ProgressFile {
    /// Uses `$XDG_STATE_HOME/schedscope/progress.json`, with `~/.local/state` as the fallback directory.
    pub(crate) fn new() -> Self {
        let path = directories::state_file("progress.json", &directories::environment);
        Self { path: path.unwrap_or_else(|| PathBuf::from("schedscope/progress.json")) }
    }

    /// Removes all results.
    pub(crate) fn reset(&self) -> io::Result<()> {
        let _lock = self.lock()?;
        match fs::remove_file(&self.path) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
            result => result,
        }
    }

    fn read(&self) -> anyhow::Result<CourseProgress> {
        match read_regular_text(&self.path) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(CourseProgress::default()),
            Ok(text) if text.trim().is_empty() => Ok(CourseProgress::default()),
            text => Ok(CourseProgress::read(&text?)?),
        }
    }

    fn add(&self, progress: &CourseProgress) -> anyhow::Result<()> {
        let name = || self.path.display().to_string();
        let _lock = self.lock().with_context(name)?;

        // A file that cannot be read may still have results, so it is never replaced.
        let mut saved = self.read().with_context(|| format!("repair or remove {}", name()))?;
        saved.merge(progress);
        Ok(Output::new(&self.path).replacing(true).write(saved.text())?)
    }

    /// Makes other consoles wait. The file itself cannot be locked, because each save replaces it.
    fn lock(&self) -> io::Result<File> {
        self.path.parent().map(fs::create_dir_all).transpose()?;
        let file =
            secret_file::options().create(true).truncate(false).open(self.path.with_extension("lock"))?;
        file.lock()?;
        Ok(file)
    }
}

impl ProgressStore for ProgressFile {
    fn load(&self) -> CourseProgress {
        self.read().unwrap_or_default()
    }

    fn save(&self, progress: &CourseProgress) -> Result<(), Box<dyn std::error::Error + Send + Sync>> {
        self.add(progress).map_err(|error| format!("{error:#}").into())
    }
}
