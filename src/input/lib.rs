//! Reads the files that the user names.
//!
//! This example loads a file that PowerShell's redirection wrote as UTF-16:
//!
//! ```
//! use schedscope_input::{LoadedInput, read_file};
//!
//! let manifest = "\u{feff}{apiVersion: v1, kind: Node, metadata: {name: node-1}}";
//! let bytes: Vec<u8> = manifest.encode_utf16().flat_map(u16::to_le_bytes).collect();
//! let file = tempfile::NamedTempFile::new()?;
//! std::fs::write(&file, bytes)?;
//!
//! let input = LoadedInput::from_sources(vec![read_file(file.path())?])?;
//! assert_eq!(input.loaded.objects.len(), 1);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! [`LoadedInput::read`] loads a cluster from the paths of `-f`: `walk` finds the files in directories and archives,
//! `content` selects those that may be manifests, and `layout` derives what only their paths show. The text of the files
//! is freed after decoding, and read again only to locate an object that admission rejects ([`ReleasedSources`]).
//!
//! The path `-` is standard input. Text must be UTF-8, or UTF-16 with a byte order mark.

mod cluster;
mod collectors;
mod content;
mod error;
mod layout;
mod log_likeness;
mod pasted;
mod progress;
mod quoted_null;
mod released;
mod report;
mod sonobuoy;
mod streams;
#[cfg(test)]
mod tests;
mod threads;
mod walk;

use std::io;
use std::path::Path;

use schedscope_api::manifest::Source;
use schedscope_files::{BaseDirectory, InputBudget};

pub use cluster::{LoadError, LoadedInput};
pub use error::InputError;
pub use progress::{Progress, StartProgress, Task, TrackedFile};
pub use released::ReleasedSources;
pub use report::FileReport;

/// Reads one file, or standard input for `-`.
///
/// # Errors
/// Returns an error if the path is a directory or cannot be read.
pub fn read_file(path: &Path) -> Result<Source, InputError> {
    let budget = InputBudget::default();
    let (name, text) = if walk::is_stdin(path) {
        (walk::STDIN_NAME.to_owned(), budget.read_text(io::stdin().lock()))
    } else if path.is_dir() {
        return Err(InputError::IsDirectory(path.to_owned()));
    } else {
        (path.display().to_string(), budget.read_text_file(path))
    };
    Ok(Source { text: text.map_err(|error| InputError::from_io(&name, error))?, name })
}

/// Reads the files that a scenario or a lesson names: regular files below its directory, with one size budget.
#[derive(Debug)]
pub struct ConfinedReader {
    /// The directory that reads are confined to.
    pub directory: BaseDirectory,
    budget: InputBudget,
}

impl ConfinedReader {
    /// Creates a reader for files below `directory`.
    pub fn new(directory: BaseDirectory) -> Self {
        Self { directory, budget: InputBudget::default() }
    }

    /// Returns the text of the file at the relative path `name`.
    ///
    /// # Errors
    /// Returns an error if the file is not a regular file below the directory, cannot be read, is too large
    /// or is not text.
    pub fn read(&self, name: &str) -> Result<String, InputError> {
        let text = self.directory.resolve(name).and_then(|path| self.budget.read_text_file(&path));
        text.map_err(|error| InputError::from_io(name, error))
    }
}
