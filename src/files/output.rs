//! Writes a file so that it appears complete, or not at all.
//!
//! The contents go to a temporary file in the same directory, which is renamed at the end. On Linux that file has no
//! name, so even a killed process leaves nothing behind. Every error names the target.
//!
//! ```
//! use schedscope_files::Output;
//!
//! let directory = tempfile::tempdir()?;
//! let path = directory.path().join("report.md");
//!
//! Output::new(&path).write(b"first")?;
//! assert!(Output::new(&path).write(b"second").is_err());
//! Output::new(&path).replacing(true).write(b"third")?;
//! # Ok::<(), std::io::Error>(())
//! ```

use std::fs::{self, File};
use std::io::{self, BufWriter, Seek as _, Write};
use std::path::{Path, PathBuf};

use atomic_write_file::AtomicWriteFile;

use crate::secret_file;

const BUFFER_SIZE: usize = 1 << 16;

/// A failure to write a file. It is the payload of an [`io::Error`], so the name passes through every encoder.
#[derive(Debug, thiserror::Error)]
enum OutputError {
    #[error("{}: the file already exists and is not overwritten", .0.display())]
    Exists(PathBuf),
    #[error("cannot write {}: {error}", path.display())]
    Io { path: PathBuf, error: io::Error },
}

fn naming(path: &Path, error: io::Error) -> io::Error {
    let kind = error.kind();
    let path = path.to_owned();
    let is_taken = kind == io::ErrorKind::AlreadyExists;
    io::Error::new(kind, if is_taken { OutputError::Exists(path) } else { OutputError::Io { path, error } })
}

/// A file to write. By default it must be new, and only its owner can read it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Output {
    path: PathBuf,
    replaces: bool,
    is_public: bool,
}

impl Output {
    /// Describes a new, private file.
    pub fn new(path: impl Into<PathBuf>) -> Self {
        Self { path: path.into(), replaces: false, is_public: false }
    }

    /// Sets whether an existing file is replaced. A symbolic link is replaced itself, and never followed.
    #[must_use]
    pub fn replacing(self, replaces: bool) -> Self {
        Self { replaces, ..self }
    }

    /// Lets the umask decide who can read the file. For contents that have nothing of a cluster or a user.
    #[must_use]
    pub fn public(self) -> Self {
        Self { is_public: true, ..self }
    }

    /// Returns the path of the target.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Writes the whole file.
    ///
    /// # Errors
    /// Returns an error if the file may not be replaced or cannot be written. The target is then unchanged.
    pub fn write(self, contents: impl AsRef<[u8]>) -> io::Result<()> {
        self.stage(contents)?.commit()
    }

    /// Like [`Self::write`], for contents that a function produces. If it fails, the target is unchanged.
    ///
    /// # Errors
    /// Also returns the error of `produce`.
    pub fn write_with<T, E: From<io::Error>>(
        self,
        produce: impl FnOnce(&mut dyn Write) -> Result<T, E>,
    ) -> Result<T, E> {
        let staged = self.begin()?;
        let mut writer = staged.writer()?;
        let result = produce(&mut writer)?;

        writer.flush()?;
        staged.commit()?;
        Ok(result)
    }

    /// Writes the contents without changing the target yet. Files that belong together are all staged first.
    ///
    /// # Errors
    /// See [`Self::write`].
    pub fn stage(self, contents: impl AsRef<[u8]>) -> io::Result<StagedFile> {
        let staged = self.begin()?;
        let mut writer = staged.writer()?;
        writer.write_all(contents.as_ref())?;
        writer.flush()?;
        Ok(staged)
    }

    /// Creates an empty temporary file.
    ///
    /// # Errors
    /// See [`Self::write`].
    pub fn begin(self) -> io::Result<StagedFile> {
        let mut options = AtomicWriteFile::options();
        #[cfg(unix)]
        {
            use atomic_write_file::unix::OpenOptionsExt as _;
            use std::os::unix::fs::OpenOptionsExt as _;
            options.preserve_mode(false).preserve_owner(false);
            options.mode(if self.is_public { 0o666 } else { secret_file::MODE });
        }
        options.read(false);

        let file = self.check_target().and_then(|()| options.open(&self.path));
        Ok(StagedFile { file: file.map_err(|error| naming(&self.path, error))?, output: self })
    }

    fn check_target(&self) -> io::Result<()> {
        let Ok(existing) = self.path.symlink_metadata() else { return Ok(()) };
        if !self.replaces {
            return Err(io::ErrorKind::AlreadyExists.into());
        }

        // A rename would remove a device or a pipe.
        if !existing.is_file() && !existing.is_symlink() {
            return Err(io::Error::new(io::ErrorKind::InvalidInput, "it is not a regular file"));
        }
        Ok(())
    }
}

/// The future contents of an [`Output`]. Dropping it discards them.
#[derive(Debug)]
#[must_use = "the target appears only with `commit`"]
pub struct StagedFile {
    file: AtomicWriteFile,
    output: Output,
}

impl StagedFile {
    /// Discards what has been written, and returns a writer. The caller must flush it before [`Self::commit`].
    ///
    /// # Errors
    /// Returns an error if the file cannot be emptied.
    pub fn writer(&self) -> io::Result<FileWriter> {
        let emptied = || {
            let mut file = self.file.as_file().try_clone()?;
            file.set_len(0)?;
            file.rewind()?;
            Ok(file)
        };

        let path = self.output.path.clone();
        let file = emptied().map_err(|error| naming(&path, error))?;
        Ok(FileWriter::new(NamedFile { file, path, is_empty_target: false }))
    }

    /// Syncs the contents to the disk, and gives them the name of the target.
    ///
    /// # Errors
    /// Returns an error if that fails, or if a target that may not be replaced has appeared meanwhile.
    pub fn commit(self) -> io::Result<()> {
        let Self { file, output } = self;
        // Syncing can take long, so it precedes the last check.
        let ready = file.sync_all().and_then(|()| output.check_target());
        ready.and_then(|()| file.commit()).map_err(|error| naming(&output.path, error))
    }
}

/// Creates a new, private file that grows in place. This is only for recordings: they mark their own end, and their start
/// is worth keeping after a crash.
///
/// # Errors
/// Returns an error if the file exists or cannot be created.
pub fn growing_file(path: &Path) -> io::Result<File> {
    secret_file::options().append(true).create_new(true).open(path).map_err(|error| naming(path, error))
}

/// A buffered writer whose errors name its file.
#[derive(Debug)]
pub struct FileWriter(BufWriter<NamedFile>);

impl FileWriter {
    fn new(file: NamedFile) -> Self {
        Self(BufWriter::with_capacity(BUFFER_SIZE, file))
    }

    /// Writes to a [`growing_file`]. If the first write fails, the file is removed, so the caller must not retry.
    ///
    /// # Errors
    /// Returns an error if the file exists or cannot be created.
    pub fn growing(path: &Path) -> io::Result<Self> {
        Ok(Self::new(NamedFile { file: growing_file(path)?, path: path.to_owned(), is_empty_target: true }))
    }

    /// Returns the file, which lacks what is not flushed.
    pub fn file(&self) -> &File {
        &self.0.get_ref().file
    }
}

impl Write for FileWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

#[derive(Debug)]
struct NamedFile {
    file: File,
    path: PathBuf,
    /// Whether `path` names this file, and no write has been tried.
    is_empty_target: bool,
}

impl Write for NamedFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let is_first = std::mem::take(&mut self.is_empty_target);
        self.file.write(bytes).map_err(|error| {
            // An empty file would only be in the way of the next attempt.
            if is_first {
                let _ = fs::remove_file(&self.path);
            }
            naming(&self.path, error)
        })
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names_in(directory: &Path) -> Vec<String> {
        fs::read_dir(directory)
            .unwrap()
            .map(|entry| entry.unwrap().file_name().into_string().unwrap())
            .collect()
    }

    #[test]
    fn a_producer_that_fails_leaves_the_old_file_and_nothing_else() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("a");
        Output::new(&path).write("old").unwrap();

        let result: io::Result<()> = Output::new(&path).replacing(true).write_with(|out| {
            out.write_all(&[0; 2 * BUFFER_SIZE])?;
            Err(io::Error::other("stop"))
        });

        assert!(result.is_err());
        assert_eq!(fs::read_to_string(&path).unwrap(), "old");
        assert_eq!(names_in(directory.path()), ["a"]);
    }

    #[test]
    fn a_file_that_appears_during_the_write_is_kept() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("a");
        let staged = Output::new(&path).stage("ours").unwrap();
        fs::write(&path, "theirs").unwrap();

        assert_eq!(staged.commit().unwrap_err().kind(), io::ErrorKind::AlreadyExists);
        assert_eq!(fs::read_to_string(&path).unwrap(), "theirs");
    }

    #[cfg(unix)]
    #[test]
    fn a_replacement_is_private_and_does_not_follow_a_link() {
        use std::os::unix::fs::{PermissionsExt as _, symlink};
        let directory = tempfile::tempdir().unwrap();
        let [link, other] = ["link", "other"].map(|name| directory.path().join(name));
        fs::write(&other, "kept").unwrap();
        symlink(&other, &link).unwrap();

        Output::new(&link).replacing(true).write("new").unwrap();

        assert_eq!(fs::read_to_string(&other).unwrap(), "kept");
        assert_eq!(link.symlink_metadata().unwrap().permissions().mode() & 0o777, 0o600);
    }
}
