//! The files of the flight recorder: the ring on disk, and automatic saves.
//!
//! The ring on disk has one recording per segment. A file name identifies the process, so several processes can use
//! a directory. Only the owner can read the files.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader};
use std::path::{Path, PathBuf};

use schedscope_api::{Duration, Time};
use schedscope_files::growing_file;
use schedscope_files::secret_file::create_directory;
use schedscope_recording::Part;

use super::event::SaveCause;

const EXTENSION: &str = ".rec.zst";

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

impl SegmentFile {
    fn remove(&self) -> io::Result<()> {
        if_present(fs::remove_file(&self.path)).map(drop)
    }
}

/// Returns the segments in a directory, oldest first.
fn segment_files(directory: &Path) -> io::Result<Vec<SegmentFile>> {
    let mut files = Vec::new();
    for (name, path) in list(directory, "segment-")? {
        let numbers: Option<Vec<u64>> = name.split('-').map(|part| part.parse().ok()).collect();
        let Some(&[process, number, start]) = numbers.as_deref() else { continue };
        let Some(metadata) = if_present(fs::metadata(&path))? else { continue };
        let modified = metadata.modified()?.duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
        let start = Time::from_nanos(start);
        let end = Time::ZERO.saturating_add(modified);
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
    /// Removes the expired segments of this process. Returns its other segments, oldest first, and those of other
    /// processes, in the order in which they are given up.
    fn remove_expired(&self, now: Time) -> io::Result<(Vec<SegmentFile>, Vec<SegmentFile>)> {
        let files = segment_files(&self.settings.directory)?.into_iter();
        let (own, mut others): (Vec<_>, Vec<_>) =
            files.partition(|file| file.process == self.process.as_nanos());
        let (expired, own): (Vec<_>, Vec<_>) =
            own.into_iter().partition(|file| now.saturating_since(file.end) >= self.age_max);
        expired.iter().try_for_each(SegmentFile::remove)?;
        let restarts = self.repeated_restarts(&others);
        others.sort_by_key(|file| (!restarts.contains(&file.process), file.end));
        Ok((own, others))
    }

    /// Returns the processes in the middle of a crash loop: those, other than the latest, that ran for less than the
    /// age limit and whose predecessor did too. Their segments would otherwise displace the history of the first crash.
    fn repeated_restarts(&self, files: &[SegmentFile]) -> BTreeSet<u64> {
        // The last segment of each process replaces its earlier ones.
        let uptimes: BTreeMap<u64, Duration> = files
            .iter()
            .map(|file| (file.process, file.start.saturating_since(Time::from_nanos(file.process))))
            .collect();
        let runs: Vec<(u64, bool)> =
            uptimes.into_iter().map(|(process, uptime)| (process, uptime < self.age_max)).collect();
        let middle = runs.windows(3).filter_map(|runs| match runs {
            [(_, true), (process, true), _] => Some(*process),
            _ => None,
        });
        middle.collect()
    }

    /// Frees space after a write has failed with `error`, if the volume is full before the size limit is reached.
    ///
    /// The last segment of a process is kept, because something else may be filling the volume.
    pub(crate) fn free_space(&self, error: &io::Error, now: Time) -> io::Result<()> {
        if !matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded) {
            return Ok(());
        }
        let (_, others) = self.remove_expired(now)?;
        let has_successor = |file: &&SegmentFile| {
            others.iter().any(|it| it.process == file.process && it.number > file.number)
        };
        others.iter().find(has_successor).map_or(Ok(()), SegmentFile::remove)
    }

    /// Returns the paths of the segments of this process that precede segment `next` and are needed to cover the `since`
    /// before `now`. `None` stands for missing segments.
    pub fn paths_before(&self, next: u64, now: Time, since: Duration) -> io::Result<Vec<Option<PathBuf>>> {
        let mut files = if_present(segment_files(&self.settings.directory))?.unwrap_or_default();
        files.retain(|file| file.process == self.process.as_nanos() && file.number < next);
        let mut paths = paths(covering(&files, now, since));
        if files.last().is_some_and(|last| last.number + 1 < next) {
            paths.push(None);
        }
        Ok(paths)
    }

    /// Prunes the directory and creates the file of a segment.
    ///
    /// The segments of other processes are removed only by size. A process uses at most half of the size limit, which
    /// leaves the other half to its predecessor.
    pub fn create(&self, number: u64, start: Time, now: Time) -> io::Result<File> {
        let DiskSettings { directory, bytes_max } = &self.settings;
        create_directory(directory)?;
        let (own, others) = self.remove_expired(now)?;
        // The new segment is expected to be as large as the last one.
        let expected = own.last().map_or(0, |last| last.bytes);
        let own_bytes = shrink(&own, (*bytes_max / 2).saturating_sub(expected))?;
        shrink(&others, *bytes_max - own_bytes)?;
        let process = self.process.as_nanos();
        growing_file(
            &directory.join(format!("segment-{process}-{number:06}-{}{EXTENSION}", start.as_nanos())),
        )
    }
}

/// Removes the first of `files` until the rest fit in `bytes_max`, and returns their size.
fn shrink(files: &[SegmentFile], bytes_max: u64) -> io::Result<u64> {
    let mut bytes: u64 = files.iter().map(|file| file.bytes).sum();
    for file in files {
        if bytes <= bytes_max {
            break;
        }
        file.remove()?;
        bytes -= file.bytes;
    }
    Ok(bytes)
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
    let mut processes = files_by_process(directory)?;
    // A process that was killed before its first write has no history.
    processes.iter_mut().for_each(|files| files.retain(|file| file.bytes > 0));
    processes.retain(|files| !files.is_empty());

    let n_processes = processes.len();
    processes.truncate(n_processes.saturating_sub(n_previous));
    let files = processes.pop().ok_or(DirectoryError::NoSuchProcess(n_processes))?;
    let end = files.last().map_or(Time::ZERO, |last| last.end);
    Ok(open_parts(paths(covering(&files, end, since))))
}

/// Returns the paths of the segments of each process that has used a directory, oldest first. `None` stands for missing
/// segments.
///
/// # Errors
/// Returns an error if the directory cannot be listed, or has no history.
pub fn history_paths(directory: &Path) -> Result<Vec<Vec<Option<PathBuf>>>, DirectoryError> {
    Ok(files_by_process(directory)?.iter().map(|files| paths(files)).collect())
}

fn files_by_process(directory: &Path) -> Result<Vec<Vec<SegmentFile>>, DirectoryError> {
    let mut processes = BTreeMap::<u64, Vec<SegmentFile>>::new();
    for file in segment_files(directory)? {
        processes.entry(file.process).or_default().push(file);
    }
    if processes.values().flatten().all(|file| file.bytes == 0) {
        Err(DirectoryError::Empty)
    } else {
        Ok(processes.into_values().collect())
    }
}

/// Returns the files of a process that cover the `since` before `end`.
fn covering(files: &[SegmentFile], end: Time, since: Duration) -> &[SegmentFile] {
    let first = files.iter().rposition(|file| end.saturating_since(file.start) >= since);
    files.get(first.unwrap_or(0)..).unwrap_or_default()
}

/// Returns the paths of the files of a process, with `None` where files are missing.
fn paths(files: &[SegmentFile]) -> Vec<Option<PathBuf>> {
    let mut paths = Vec::new();
    let mut previous = None;
    for file in files {
        if previous.replace(file.number).is_some_and(|previous| file.number - previous > 1) {
            paths.push(None);
        }
        paths.push(Some(file.path.clone()));
    }
    paths
}

/// Opens each file when the iterator reaches it. An empty reader stands for missing segments.
pub(super) fn open_parts(paths: Vec<Option<PathBuf>>) -> impl Iterator<Item = Part<Box<dyn BufRead>>> {
    paths.into_iter().map(|path| {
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
    })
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

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use super::*;

    const MINUTE: u64 = 60;

    /// Returns the ring of a process that starts at `minute`, with room for 10 segments of [`run`].
    fn ring(directory: &Path, minute: u64) -> DiskRing {
        let settings = DiskSettings { directory: directory.to_owned(), bytes_max: 1_000 };
        DiskRing {
            settings,
            age_max: Duration::from_secs(15 * MINUTE),
            process: Time::from_secs(minute * MINUTE),
        }
    }

    /// Runs a process that writes a segment in each of `minutes`.
    fn run(directory: &Path, minutes: std::ops::Range<u64>) {
        let ring = ring(directory, minutes.start);
        for minute in minutes {
            let now = Time::from_secs(minute * MINUTE);
            let mut file = ring.create(minute, now, now).unwrap();
            file.write_all(&[0; 100]).unwrap();
            file.set_modified(std::time::UNIX_EPOCH + Duration::from_secs(minute * MINUTE)).unwrap();
        }
    }

    fn minutes(directory: &Path) -> Vec<u64> {
        segment_files(directory).unwrap().iter().map(|file| file.number).collect()
    }

    #[test]
    fn history_of_a_crash_outlasts_a_successor_that_runs_all_night() {
        let directory = tempfile::tempdir().unwrap();
        run(directory.path(), 0..60);
        run(directory.path(), 60..600);
        assert_eq!(minutes(directory.path()), [55, 56, 57, 58, 59, 595, 596, 597, 598, 599]);
    }

    #[test]
    fn oldest_segments_are_removed_when_their_space_is_needed() {
        let directory = tempfile::tempdir().unwrap();
        for minutes in [0..60, 60..120, 120..124] {
            run(directory.path(), minutes);
        }
        assert_eq!(minutes(directory.path()), [58, 59, 115, 116, 117, 118, 119, 120, 121, 122, 123]);
    }

    #[test]
    fn crash_loop_keeps_the_first_crash_the_first_restart_and_the_latest_restarts() {
        let directory = tempfile::tempdir().unwrap();
        run(directory.path(), 0..60);
        for minute in 60..200 {
            run(directory.path(), minute..minute + 1);
        }
        assert_eq!(minutes(directory.path()), [55, 56, 57, 58, 59, 60, 195, 196, 197, 198, 199]);
    }

    #[test]
    fn full_volume_takes_the_oldest_segments_but_not_the_last_of_a_process() {
        let directory = tempfile::tempdir().unwrap();
        run(directory.path(), 0..3);
        let ring = ring(directory.path(), 3);
        let steps: [(io::ErrorKind, &[u64]); 4] = [
            (io::ErrorKind::PermissionDenied, &[0, 1, 2]),
            (io::ErrorKind::StorageFull, &[1, 2]),
            (io::ErrorKind::StorageFull, &[2]),
            (io::ErrorKind::StorageFull, &[2]),
        ];
        for (kind, kept) in steps {
            ring.free_space(&kind.into(), ring.process).unwrap();
            assert_eq!(minutes(directory.path()), kept);
        }
    }
}
