//! The interface through which loading reports its progress.

use std::fmt;
use std::fs::File;
use std::io::{Read, Seek};

/// Starts a task with a total in bytes. The task ends when the result is dropped.
pub type StartProgress<'a> = &'a dyn Fn(Task<'_>, u64) -> Box<dyn Progress>;

/// A part of loading. `Display` gives its description, which is not sanitized.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Task<'a> {
    /// Reading the path with this name.
    Reading(&'a str),
    /// Decoding what was read from all paths.
    Decoding,
}

impl fmt::Display for Task<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Reading(name) => write!(f, "Reading {name}"),
            Self::Decoding => f.write_str("Decoding manifests"),
        }
    }
}

/// The progress of one task.
pub trait Progress {
    /// Returns the number of bytes that are done.
    fn position(&self) -> u64;

    /// Sets the number of bytes that are done.
    fn set_position(&self, bytes: u64);

    /// Wraps a file so that reading it advances the task.
    fn track(&self, file: File) -> Box<dyn TrackedFile>;
}

/// A file that [`Progress::track`] has wrapped.
pub trait TrackedFile: Read + Seek {}

impl<T: Read + Seek> TrackedFile for T {}
