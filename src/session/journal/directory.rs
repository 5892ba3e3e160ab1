//! The directory of journals: their names, which of them are left over, and how long those are kept.
//!
//! A running console holds a lock on its journal. One without a lock is what a session has left behind.

use std::fs::{self, File, TryLockError};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use schedscope_cluster::clock::now;
use schedscope_files::{FileWriter, secret_file};

const EXTENSION: &str = ".rec.zst";
/// Precedes the extension of a journal that the user has opened.
const OPENED: &str = ".opened";

const MAX_AGE: Duration = Duration::from_hours(7 * 24);
const MAX_FILES: usize = 5;
/// Maximum size of one journal, and of all that are left over.
pub(super) const MAX_BYTES: u64 = 256 << 20;

/// Where the consoles of a user keep their journals.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JournalDirectory(pub PathBuf);

/// The journal of a session that has ended without saving.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LeftJournal {
    /// The recording.
    pub path: PathBuf,
    /// The time since it was last written.
    pub age: Duration,
    /// Whether a console has shown it.
    pub is_opened: bool,
    size: u64,
}

impl LeftJournal {
    fn at(path: PathBuf) -> Option<Self> {
        let stem = path.file_name()?.to_str()?.strip_suffix(EXTENSION)?;
        let is_opened = stem.ends_with(OPENED);
        let metadata = path.symlink_metadata().ok().filter(fs::Metadata::is_file)?;

        let is_locked = matches!(File::open(&path).ok()?.try_lock_shared(), Err(TryLockError::WouldBlock));
        let age = metadata.modified().ok()?.elapsed().unwrap_or_default();
        (!is_locked).then_some(Self { path, age, is_opened, size: metadata.len() })
    }

    /// Keeps consoles from naming this journal again. It stays until it expires.
    ///
    /// # Errors
    /// Returns an error if the file cannot be renamed.
    pub fn set_opened(&self) -> io::Result<()> {
        if self.is_opened {
            return Ok(());
        }

        let name = self.path.file_name().unwrap_or_default().to_string_lossy();
        fs::rename(
            &self.path,
            self.path.with_file_name(name.replace(EXTENSION, &format!("{OPENED}{EXTENSION}"))),
        )
    }
}

impl JournalDirectory {
    /// Returns the journals that no console is writing, newest first.
    fn left(&self) -> Vec<LeftJournal> {
        let entries = fs::read_dir(&self.0).into_iter().flatten().flatten();
        let mut left: Vec<LeftJournal> = entries.filter_map(|entry| LeftJournal::at(entry.path())).collect();
        left.sort_by_key(|journal| journal.age);
        left
    }

    /// Returns the newest journal that has not been opened, or else the newest.
    pub fn newest(&self) -> Option<LeftJournal> {
        self.left().into_iter().filter(|journal| journal.size > 0).min_by_key(|journal| journal.is_opened)
    }

    /// Removes the journals that are past a limit. Only its age counts against the newest.
    pub fn prune(&self) {
        let mut size = 0;
        for (index, journal) in self.left().into_iter().enumerate() {
            size += journal.size;
            if journal.age > MAX_AGE || index >= MAX_FILES || index > 0 && size > MAX_BYTES {
                // Another console may have been first.
                remove(&journal.path);
            }
        }
    }

    /// Returns the path of a new journal.
    pub(super) fn new_path(&self) -> PathBuf {
        static N_CREATED: AtomicUsize = AtomicUsize::new(0);
        let number = N_CREATED.fetch_add(1, Ordering::Relaxed);

        let time = now().to_rfc3339().replace(['-', ':'], "");
        self.0.join(format!("{time}-{}-{number}{EXTENSION}", std::process::id()))
    }
}

/// A journal that is being written. Its lock lasts until it is dropped, even if the writer has failed.
#[derive(Debug)]
pub(super) struct LockedFile(File);

impl LockedFile {
    pub fn create(path: &Path) -> io::Result<(Self, FileWriter)> {
        let directory = path.parent().unwrap_or(path);
        secret_file::create_directory(directory)
            .map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", directory.display())))?;

        let writer = FileWriter::growing(path)?;
        let file = writer.file().try_clone()?;
        // On a file system without locks, other consoles take this journal for one that is left over.
        let _ = file.lock();
        Ok((Self(file), writer))
    }

    pub fn size(&self) -> u64 {
        self.0.metadata().map_or(0, |metadata| metadata.len())
    }
}

/// Removes a journal. If that fails, it expires like one that is left over.
pub(super) fn remove(path: &Path) {
    let _ = fs::remove_file(path);
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use super::*;

    fn leave(directory: &JournalDirectory, name: &str, hours: u64, size: u64) {
        let file = File::create(directory.0.join(format!("{name}{EXTENSION}"))).unwrap();
        file.set_len(size).unwrap();
        file.set_modified(file.metadata().unwrap().modified().unwrap() - Duration::from_hours(hours))
            .unwrap();
    }

    fn names(directory: &JournalDirectory) -> Vec<String> {
        let name = |it: LeftJournal| it.path.file_name().unwrap().to_str().unwrap().replace(EXTENSION, "");
        directory.left().into_iter().map(name).collect()
    }

    #[test]
    fn journals_are_kept_within_the_limits_of_age_number_and_size() {
        let cases: [(&[(u64, u64)], usize); 4] = [
            (&[(167, 1), (169, 1)], 1),
            (&[(1, 1), (2, 1), (3, 1), (4, 1), (5, 1), (6, 1)], 5),
            (&[(1, MAX_BYTES - 1), (2, 1), (3, 1)], 2),
            (&[(1, MAX_BYTES + 1), (2, 1)], 1),
        ];
        for (files, n_kept) in cases {
            let temporary = tempfile::tempdir().unwrap();
            let directory = JournalDirectory(temporary.path().to_owned());
            for (index, (hours, size)) in files.iter().enumerate() {
                leave(&directory, &index.to_string(), *hours, *size);
            }

            directory.prune();
            assert_eq!(names(&directory), (0..n_kept).map(|index| index.to_string()).collect::<Vec<_>>());
        }
    }

    #[test]
    fn each_journal_is_the_newest_until_it_is_opened_and_a_running_one_never_is() {
        let temporary = tempfile::tempdir().unwrap();
        let directory = JournalDirectory(temporary.path().to_owned());
        leave(&directory, "new", 1, 1);
        leave(&directory, "old", 2, 1);
        let (_lock, mut running) = LockedFile::create(&directory.new_path()).unwrap();
        running.write_all(b"text").and_then(|()| running.flush()).unwrap();

        for expected in ["new.rec.zst", "old.rec.zst", "new.opened.rec.zst", "new.opened.rec.zst"] {
            let newest = directory.newest().unwrap();
            assert!(newest.path.ends_with(expected), "{newest:?}");
            newest.set_opened().unwrap();
        }
    }
}
