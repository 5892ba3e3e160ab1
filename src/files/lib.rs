//! Reads untrusted files: with a size limit, and confined to a directory where another file names them.
//!
//! All reads of one input share an [`InputBudget`], so many small files cannot exceed the limit either:
//!
//! ```
//! use schedscope_files::InputBudget;
//!
//! let budget = InputBudget::from_mib(1);
//! let file = vec![0; 600 << 10];
//!
//! assert!(budget.read(file.as_slice()).is_ok());
//! assert!(budget.read(file.as_slice()).is_err());
//! ```
//!
//! A [`BaseDirectory`] resolves the paths in a scenario or a configuration. [`text`] decodes a user's files, and an
//! [`Output`] writes one.

mod output;
pub mod secret_file;
mod stamp;
pub mod text;

use std::cell::Cell;
use std::fs::File;
use std::io::{self, Read};
use std::path::{Component, Path, PathBuf};

use schedscope_api::manifest::limits::max_input_mib;

pub use output::{FileWriter, Output, StagedFile, growing_file};
pub use stamp::FileStamp;

/// The size beyond which the buffer of a stream gets the whole budget at once. Growing in steps needs the old and the new
/// buffer together, which is nearly twice the limit. Pages that are never written take no memory.
pub const LARGE_STREAM: usize = 64 << 20;

/// An input is larger than `--max-input-size`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the input exceeds the limit of {limit_mib} MiB; raise the limit with --max-input-size")]
pub struct InputTooLarge {
    limit_mib: u64,
}

impl From<InputTooLarge> for io::Error {
    fn from(error: InputTooLarge) -> Self {
        Self::new(io::ErrorKind::FileTooLarge, error)
    }
}

/// The number of bytes that one input may still load into memory. All files of an input share a budget.
#[derive(Debug)]
pub struct InputBudget {
    limit_mib: u64,
    remaining: Cell<u64>,
}

impl Default for InputBudget {
    /// A budget of `--max-input-size`.
    fn default() -> Self {
        Self::from_mib(max_input_mib())
    }
}

impl InputBudget {
    /// Creates a budget of `limit_mib` MiB.
    pub const fn from_mib(limit_mib: u64) -> Self {
        Self { limit_mib, remaining: Cell::new(limit_mib.saturating_mul(1 << 20)) }
    }

    /// Returns the initial size of the budget, in MiB.
    pub const fn limit_mib(&self) -> u64 {
        self.limit_mib
    }

    /// Returns the number of bytes that may still be loaded.
    pub const fn remaining(&self) -> u64 {
        self.remaining.get()
    }

    /// Returns `bytes` to the budget, after the memory that they were spent on has been released.
    pub fn refund(&self, bytes: u64) {
        self.remaining.set(self.remaining.get().saturating_add(bytes));
    }

    /// Deducts `bytes` from the budget.
    ///
    /// # Errors
    /// Returns an error if fewer than `bytes` remain.
    pub fn spend(&self, bytes: u64) -> Result<(), InputTooLarge> {
        self.check(bytes)?;
        self.remaining.set(self.remaining.get() - bytes);
        Ok(())
    }

    /// Checks that `bytes` fit in the budget, without deducting them.
    ///
    /// # Errors
    /// Returns an error if fewer than `bytes` remain.
    pub fn check(&self, bytes: u64) -> Result<(), InputTooLarge> {
        if bytes > self.remaining.get() { Err(InputTooLarge { limit_mib: self.limit_mib }) } else { Ok(()) }
    }

    /// Reads a stream to its end.
    ///
    /// # Errors
    /// Returns the stream's error or [`InputTooLarge`].
    pub fn read(&self, reader: impl Read) -> io::Result<Vec<u8>> {
        self.read_in_blocks(reader, 0)
    }

    /// Reads a file, which may also be a pipe or a device.
    ///
    /// # Errors
    /// Returns an I/O error or [`InputTooLarge`].
    pub fn read_file(&self, path: &Path) -> io::Result<Vec<u8>> {
        let file = File::open(path)?;
        let size = file.metadata()?.len();
        self.check(size)?;
        self.read_in_blocks(file, size)
    }

    /// Reads a stream as [text].
    ///
    /// # Errors
    /// Returns the stream's error, [`InputTooLarge`] or [`text::NotText`].
    pub fn read_text(&self, reader: impl Read) -> io::Result<String> {
        text::checked(self.read(text::decoded(reader))?)
    }

    /// Like [`Self::read_file`], as [text].
    ///
    /// # Errors
    /// See [`Self::read_text`].
    pub fn read_text_file(&self, path: &Path) -> io::Result<String> {
        let file = File::open(path)?;
        let size = file.metadata()?.len();
        self.check(size)?;
        text::checked(self.read_in_blocks(text::decoded(file), size)?)
    }

    /// Returns the error for a stream that does not fit in memory, of which `n_read` bytes are read and not yet deducted.
    /// It skips through the `rest`, because more memory would not help if the limit is exceeded too.
    pub fn out_of_memory(&self, n_read: u64, rest: impl Read) -> io::Error {
        let n_skipped = io::copy(&mut rest.take(self.remaining.get().saturating_add(1)), &mut io::sink());
        match self.check(n_read.saturating_add(n_skipped.unwrap_or(0))) {
            Ok(()) => io::ErrorKind::OutOfMemory.into(),
            Err(error) => error.into(),
        }
    }

    /// Grows the buffer itself: `read_to_end` would double its capacity past the limit.
    fn read_in_blocks(&self, mut reader: impl Read, expected_size: u64) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::new();
        loop {
            // The extra byte shows whether the input ends within the block.
            let block = (bytes.len() as u64).max(expected_size).max(4096).min(self.remaining.get()) + 1;
            if bytes.len() >= LARGE_STREAM {
                // With a limit that exceeds the machine's memory, the buffer keeps growing in steps.
                let _ =
                    bytes.try_reserve_exact(usize::try_from(self.remaining.get() + 1).unwrap_or(usize::MAX));
            }
            if bytes.try_reserve_exact(usize::try_from(block).unwrap_or(usize::MAX)).is_err() {
                return Err(self.out_of_memory(0, reader));
            }

            let length = reader.by_ref().take(block).read_to_end(&mut bytes)? as u64;
            self.spend(length)?;
            if length < block {
                return Ok(bytes);
            }
        }
    }
}

/// Reads one file of at most `--max-input-size`.
///
/// # Errors
/// Returns an I/O error or [`InputTooLarge`].
pub fn read(path: &Path) -> io::Result<Vec<u8>> {
    InputBudget::default().read_file(path)
}

/// Reads a regular [text] file of at most `--max-input-size`. A pipe or a device is not opened, since that may block.
///
/// # Errors
/// Returns an error if the file cannot be read, is not a regular file, is too large or is not text.
pub fn read_regular_text(path: &Path) -> io::Result<String> {
    require_regular_file(path)?;
    InputBudget::default().read_text_file(path)
}

/// Returns what `Command::new` needs to start a program. On Windows, it finds no `.cmd` or `.bat` file by itself.
pub fn find_program(name: &str) -> PathBuf {
    #[cfg(windows)]
    if let Ok(path) = which::which(name) {
        return path;
    }
    name.into()
}

fn require_regular_file(path: &Path) -> io::Result<()> {
    if path.metadata()?.is_file() {
        return Ok(());
    }
    Err(io::Error::new(io::ErrorKind::InvalidInput, "not a regular file"))
}

/// The directory of a scenario or lesson. Every file that it references must be below this directory.
#[derive(Clone, Debug)]
pub struct BaseDirectory(PathBuf);

impl BaseDirectory {
    /// Confines names to `directory`.
    pub fn new(directory: &Path) -> Self {
        Self(Path::new(".").join(directory))
    }

    /// Confines names to the directory that contains `file`.
    pub fn containing(file: &Path) -> Self {
        Self::new(file.parent().unwrap_or(Path::new("")))
    }

    /// Returns the canonical path of the regular file that the relative path `name` refers to.
    ///
    /// # Errors
    /// `PermissionDenied` if `name` is absolute, contains `..` or leaves the directory through a symbolic link; another
    /// error if it is not a regular file.
    pub fn resolve(&self, name: impl AsRef<Path>) -> io::Result<PathBuf> {
        let name = name.as_ref();
        let base = self.0.canonicalize()?;
        let denied = || {
            let message = format!(
                "only files below {} can be read; copy the file there and use a relative path",
                base.display()
            );
            io::Error::new(io::ErrorKind::PermissionDenied, message)
        };

        if !name.components().all(|part| matches!(part, Component::Normal(_) | Component::CurDir)) {
            return Err(denied());
        }

        // A symbolic link may still lead out of the directory.
        let path = base.join(name).canonicalize()?;
        if !path.starts_with(&base) {
            return Err(denied());
        }

        require_regular_file(&path)?;
        Ok(path)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_budget_is_shared_and_can_be_used_to_the_last_byte() {
        let budget = InputBudget::from_mib(1);
        for _ in 0..2 {
            assert_eq!(budget.read(io::repeat(b'a').take(1 << 19)).unwrap().len(), 1 << 19);
        }
        assert!(budget.read(io::empty()).unwrap().is_empty());
        assert_eq!(budget.read(&b"a"[..]).unwrap_err().kind(), io::ErrorKind::FileTooLarge);
    }

    #[test]
    fn an_endless_stream_ends_at_the_limit() {
        let error = InputBudget::from_mib(2).read(io::repeat(0)).unwrap_err();
        assert_eq!(
            error.to_string(),
            "the input exceeds the limit of 2 MiB; raise the limit with --max-input-size"
        );
    }
}
