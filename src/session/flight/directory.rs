//! The files of the flight recorder: the ring on disk, and automatic saves.
//!
//! The ring on disk has one recording per segment. A file name identifies the process, so several processes can use
//! a directory. Only the owner can read the files.

use std::collections::BTreeSet;
use std::fs::{self, DirBuilder, File};
use std::io::{self, BufRead, BufReader};
use std::path::{Path, PathBuf};

use schedscope_api::{Duration, Time};
use schedscope_recording::Part;
use schedscope_recording::recorder::new_file;

use super::event::{FlightError, SaveCause};

const EXTENSION: &str = ".rec.zst";

/// Creates a directory that only its owner can access, unless it exists.
pub(super) fn create_directory(path: &Path) -> io::Result<()> {
    let mut builder = DirBuilder::new();
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    builder.recursive(true).create(path)
}

/// Creates a new file that only its owner can read.
pub(super) fn create_file(path: &Path) -> Result<File, FlightError> {
    new_file(path).map_err(|error| match error.kind() {
        io::ErrorKind::AlreadyExists => FlightError::Exists(path.to_owned()),
        _ => FlightError::File { path: path.to_owned(), error },
    })
}

/// Treats a missing file as a success, because another process may be pruning the same directory.
fn if_present<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}

/// Returns the recordings in `directory` whose names start with `prefix`, each with the rest of its name.
fn list(directory: &Path, prefix: &str) -> io::Result<Vec<(String, PathBuf)>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        let name = entry.file_name();
        let rest = name.to_str().and_then(|name| name.strip_prefix(prefix)?.strip_suffix(EXTENSION));
        if let Some(rest) = rest
            && if_present(entry.file_type())?.is_some_and(|kind| kind.is_file())
        {
            files.push((rest.to_owned(), entry.path()));
        }
    }
    Ok(files)
}

/// The file of a segment, named `segment-PROCESS-NUMBER-START.rec.zst`.
#[derive(Debug)]
struct SegmentFile {
    /// The start time of the process, in nanoseconds.
    process: u64,
    number: u64,
    start: Time,
    /// The time of the last write.
    end: Time,
    bytes: u64,
    path: PathBuf,
}

/// Returns the segments in a directory, oldest first.
fn segment_files(directory: &Path) -> io::Result<Vec<SegmentFile>> {
    let mut files = Vec::new();
    for (name, path) in list(directory, "segment-")? {
        let numbers: Option<Vec<u64>> = name.split('-').map(|part| part.parse().ok()).collect();
        let Some(&[process, number, start]) = numbers.as_deref() else { continue };
        let Some(metadata) = if_present(fs::metadata(&path))? else { continue };
        let modified = metadata.modified()?.duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
        let (start, end) = (Time::from_nanos(start), Time::ZERO.saturating_add(modified));
        files.push(SegmentFile { process, number, start, end, bytes: metadata.len(), path });
    }
    files.sort_by_key(|file| (file.process, file.number));
    Ok(files)
}

/// The settings of the ring on disk.
#[derive(Clone, Debug)]
pub struct DiskSettings {
    /// The directory.
    pub directory: PathBuf,
    /// The size limit of all segments in the directory, in bytes.
    pub bytes_max: u64,
}

/// Creates and prunes the segment files of this process.
#[derive(Clone, Debug)]
pub(super) struct DiskRing {
    pub settings: DiskSettings,
    pub age_max: Duration,
    /// The start time of this process.
    pub process: Time,
}

impl DiskRing {
    /// Removes the segments of all processes that have expired, and returns the others.
    fn unexpired(&self, now: Time) -> io::Result<Vec<SegmentFile>> {
        let files = segment_files(&self.settings.directory)?.into_iter();
        let (expired, kept): (Vec<_>, _) =
            files.partition(|file| now.saturating_since(file.end) >= self.age_max);
        expired.iter().try_for_each(|file| if_present(fs::remove_file(&file.path)).map(drop))?;
        Ok(kept)
    }

    /// Removes the segments of all processes that have expired.
    pub fn remove_expired(&self, now: Time) -> io::Result<()> {
        self.unexpired(now).map(drop)
    }

    /// Prunes the directory and creates the file of a segment.
    ///
    /// The segments of other processes are removed only by age. A process uses at most half of the size limit, which
    /// leaves the other half to its successor.
    pub fn create(&self, number: u64, start: Time, now: Time) -> io::Result<File> {
        let DiskSettings { directory, bytes_max } = &self.settings;
        create_directory(directory)?;
        let (process, files) = (self.process.as_nanos(), self.unexpired(now)?);
        let mut total: u64 = files.iter().map(|file| file.bytes).sum();
        let own = files.iter().filter(|file| file.process == process);
        // The new segment is expected to be as large as the last one.
        let expected = own.clone().next_back().map_or(0, |last| last.bytes);
        let mut own_total = own.map(|file| file.bytes).sum::<u64>() + expected;
        for file in files.iter().filter(|file| file.process == process) {
            if own_total > bytes_max / 2 || total + expected > *bytes_max {
                if_present(fs::remove_file(&file.path))?;
                (total, own_total) = (total - file.bytes, own_total - file.bytes);
            }
        }
        if total >= *bytes_max {
            let message = "the history of earlier processes fills --history-disk until it expires";
            return Err(io::Error::new(io::ErrorKind::QuotaExceeded, message));
        }
        new_file(&directory.join(format!("segment-{process}-{number:06}-{}{EXTENSION}", start.as_nanos())))
    }
}

/// A history cannot be read from a directory.
#[derive(Debug, thiserror::Error)]
pub enum DirectoryError {
    /// The directory cannot be listed.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The directory has no segments.
    #[error("no history found; `serve` and `live` write one with --history-dir")]
    Empty,
    /// The directory has the history of this many processes, which are too few.
    #[error("no history of that process found; the highest valid --previous is {}", .0 - 1)]
    NoSuchProcess(usize),
}

/// Opens the segments that cover the last `since` of a process, oldest first. `n_previous` is the number of later
/// processes that have used the directory. An empty reader stands for missing segments.
///
/// # Errors
/// Returns an error if the directory cannot be listed, or has no history of that process.
pub fn open_segments(
    directory: &Path,
    n_previous: usize,
    since: Duration,
) -> Result<impl Iterator<Item = Part<Box<dyn BufRead>>> + use<>, DirectoryError> {
    let mut files = segment_files(directory)?;
    // A process that was killed before its first write has no history.
    files.retain(|file| file.bytes > 0);
    let processes: BTreeSet<u64> = files.iter().map(|file| file.process).collect();
    let process = processes.iter().nth_back(n_previous).ok_or(match processes.len() {
        0 => DirectoryError::Empty,
        n => DirectoryError::NoSuchProcess(n),
    })?;
    files.retain(|file| file.process == *process);
    let end = files.last().map_or(Time::ZERO, |last| last.end);
    let first = files.iter().rposition(|file| end.saturating_since(file.start) >= since).unwrap_or(0);
    let mut paths = Vec::new();
    let mut previous = None;
    for file in files.into_iter().skip(first) {
        if previous.replace(file.number).is_some_and(|previous| file.number - previous > 1) {
            paths.push(None);
        }
        paths.push(Some(file.path));
    }
    Ok(paths.into_iter().map(|path| {
        let name = path.as_deref().map(|path| path.display().to_string()).unwrap_or_default();
        // A running process may just have pruned its oldest segments.
        let file = path.map_or(Ok(None), |path| if_present(File::open(path)));
        let source = file.map(|file| -> Box<dyn BufRead> {
            match file {
                Some(file) => Box::new(BufReader::new(file)),
                None => Box::new(io::empty()),
            }
        });
        Part { name, source }
    }))
}

const fn autosave_prefix(cause: &SaveCause) -> &'static str {
    match cause {
        SaveCause::Trigger(_) => "trigger-",
        SaveCause::Panic => "panic-",
    }
}

/// Returns the path of an automatic save. Names sort by time.
pub(super) fn autosave_path(directory: &Path, cause: &SaveCause, at: Time) -> PathBuf {
    let time = at.to_rfc3339_micros().replace(['-', ':'], "");
    directory.join(format!("{}{time}{EXTENSION}", autosave_prefix(cause)))
}

/// Removes all but the newest `n_kept` automatic saves with this kind of cause.
pub(super) fn prune_autosaves(directory: &Path, cause: &SaveCause, n_kept: usize) -> io::Result<()> {
    let mut files = list(directory, autosave_prefix(cause))?;
    files.retain(|(time, _)| {
        time.ends_with('Z') && time.chars().all(|c| c.is_ascii_digit() || "T.Z".contains(c))
    });
    files.sort();
    files.iter().rev().skip(n_kept).try_for_each(|(_, path)| if_present(fs::remove_file(path)).map(drop))
}
