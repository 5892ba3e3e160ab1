//! Recognizes a file that has not changed since this program last saw it.

use std::path::{Path, PathBuf};
use std::time::SystemTime;

/// The identity and the version of a regular file. Two stamps are equal if the file is unchanged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileStamp {
    path: PathBuf,
    size: u64,
    modified: SystemTime,
}

impl FileStamp {
    /// Returns the stamp of a regular file, or `None` for anything else, including a symbolic link.
    pub fn of(path: &Path) -> Option<Self> {
        let metadata = path.symlink_metadata().ok().filter(std::fs::Metadata::is_file)?;
        Some(Self {
            path: path.canonicalize().ok()?,
            size: metadata.len(),
            modified: metadata.modified().ok()?,
        })
    }
}
