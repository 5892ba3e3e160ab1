//! Finds the manifests in files, directories and archives.
//!
//! Archives are read as streams, and nothing is written to disk, so the paths inside them are only names. In a
//! directory or an archive, only regular files are opened and links are never followed.

use std::cell::Cell;
use std::fs::{self, File};
use std::io::{self, BufReader, Cursor, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

use schedscope_api::manifest::Source;
use schedscope_api::transcript::{Findings, Transcript};
use schedscope_files::text::{decode_head, decoded};
use schedscope_files::{InputBudget, LARGE_STREAM};
use zip::ZipArchive;
use zip::result::ZipError;

use super::content::{self, Format, HEAD_SIZE};
use super::error::{InputError, SkipReason};
use super::layout::kind_of_manifest;
use super::log_likeness::LogLikeness;
use super::pasted;
use super::progress::{Progress, StartProgress, Task};
use super::report::SkippedFile;
use super::streams::{ExpansionBudget, Gunzip, LimitExceeded, QuotaReader, ReadQuota, TarStream};

/// The name of standard input in messages.
pub(super) const STDIN_NAME: &str = "standard input";
/// Maximum number of files and directories in one input.
const MAX_ENTRIES: usize = 1_000_000;
/// Maximum number of nested archive and compression layers. A `.tar.gz` has two.
const MAX_LAYERS: usize = 6;
/// The size of a tar header, to which files and archives are padded.
const TAR_BLOCK_SIZE: u64 = 512;
/// The number of bytes read at a time.
const BLOCK_SIZE: usize = 64 << 10;

pub(super) fn is_stdin(path: &Path) -> bool {
    path.as_os_str() == "-"
}

fn check_stdin_once(paths: &[PathBuf]) -> Result<(), InputError> {
    if paths.iter().filter(|path| is_stdin(path)).count() > 1 { Err(InputError::StdinTwice) } else { Ok(()) }
}

/// A file that may contain manifests.
#[derive(Debug)]
pub(super) struct TextFile {
    /// The file's name and text, without container logs and kubectl's messages.
    pub source: Source,
    /// The absolute path, continued into archives, with `/` as the separator and no compression suffix.
    pub path: String,
    /// Whether the user named the file by itself.
    pub is_named: bool,
    pub log_likeness: LogLikeness,
    pub findings: Findings,
}

/// The files of an input.
#[derive(Debug, Default)]
pub(super) struct Files {
    /// In the order of the arguments, and by path within a directory or an archive.
    pub texts: Vec<TextFile>,
    pub skipped: Vec<SkippedFile>,
}

/// Where a stream comes from.
#[derive(Clone, Debug)]
struct Location {
    /// The name in messages.
    name: String,
    /// See [`TextFile::path`].
    path: String,
    is_named: bool,
    /// The number of path components below the directory or archive that the user named.
    depth: usize,
    /// The number of archive and compression layers around the stream.
    layers: usize,
}

impl Location {
    fn named(path: &Path) -> Self {
        let name = if is_stdin(path) { STDIN_NAME.to_owned() } else { path.display().to_string() };
        let absolute = path.canonicalize().unwrap_or_else(|_| path.to_owned());
        Self {
            name,
            path: absolute.to_string_lossy().replace('\\', "/"),
            is_named: true,
            depth: 0,
            layers: 0,
        }
    }

    /// Returns the location of a file in this directory or archive.
    fn child(&self, relative: &str) -> Self {
        let parts = relative.split(['/', '\\']).filter(|part| !matches!(*part, "" | "."));
        let relative = parts.collect::<Vec<_>>().join("/");
        Self {
            name: format!("{}/{relative}", self.name.trim_end_matches('/')),
            path: format!("{}/{relative}", self.path),
            is_named: false,
            depth: self.depth + relative.split('/').count(),
            layers: self.layers,
        }
    }

    /// Whether the file was found under the name of a log, and has no other name that suggests objects.
    fn is_log(&self) -> bool {
        let is_archive =
            [".tar", ".tgz", ".zip"].iter().any(|it| content::file_name(&self.path).contains(it));
        !self.is_named
            && content::has_log_name(&self.path)
            && !is_archive
            && !content::has_manifest_extension(&self.path)
    }

    /// Whether a collector may have stored a container's output here. A tenant chooses that text, and the pod's name.
    fn may_be_container_log(&self) -> bool {
        let directory = self.path.rsplit('/').nth(1).unwrap_or_default();
        let is_among_logs = directory.ends_with("logs") && !content::has_manifest_extension(&self.path);
        // Collectors sort logs into directories. Rancher's names them after the pod, without a suffix.
        self.depth > 1 && (self.is_log() || is_among_logs || directory == "podlogs")
    }

    /// Returns the failure for a file of which not even the start can be read. A log hides no objects.
    fn unreadable(&self, error: io::Error) -> Failure {
        if self.is_log() && error.kind() != io::ErrorKind::FileTooLarge {
            Failure::Skip(SkipReason::NotManifest)
        } else {
            Failure::Io(error)
        }
    }

    /// Returns the location of what this archive or compressed file contains.
    fn unpacked(&self) -> Self {
        let path = [".gz", ".zst"].iter().find_map(|suffix| self.path.strip_suffix(suffix));
        Self { path: path.unwrap_or(&self.path).to_owned(), layers: self.layers + 1, ..self.clone() }
    }
}

/// Why a stream was not loaded.
enum Failure {
    /// The stream itself is unusable. The rest of its directory or archive is still read.
    Skip(SkipReason),
    /// Reading failed, or a limit was exceeded.
    Io(io::Error),
    /// The whole input is rejected.
    Input(InputError),
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        Self::Io(error)
    }
}

impl From<InputError> for Failure {
    fn from(error: InputError) -> Self {
        Self::Input(error)
    }
}

/// Reads the paths of `-f`. Only the text that is kept, and the names of files, are deducted from `budget`.
///
/// # Errors
/// Returns an error if a limit is exceeded, or if one of the paths themselves is unusable.
pub(super) fn walk(
    paths: &[PathBuf],
    stdin: &mut dyn Read,
    budget: &InputBudget,
    start_progress: StartProgress<'_>,
) -> Result<Files, InputError> {
    check_stdin_once(paths)?;

    let expansion = ExpansionBudget::new(budget.limit_mib());
    let mut walker =
        Walker { budget, expansion: &expansion, start_progress, entries: 0, files: Files::default() };

    for path in paths {
        let first = walker.files.texts.len();
        let at = Location::named(path);
        walker.visit(&at, |walker| {
            if is_stdin(path) {
                walker.stream(&at, stdin)
            } else if path.is_dir() {
                walker.directory(&at, path)
            } else {
                let file = File::open(path)?;
                let progress = start_progress(Task::Reading(&at.name), file.metadata()?.len());
                walker.file(&at, file, &*progress)
            }
        })?;

        // A tree and every archive of it load in the same order.
        walker.files.texts.split_at_mut(first).1.sort_by(|a, b| a.path.cmp(&b.path));
    }
    Ok(walker.files)
}

struct Walker<'a> {
    budget: &'a InputBudget,
    expansion: &'a ExpansionBudget,
    start_progress: StartProgress<'a>,
    /// The number of files and directories found.
    entries: usize,
    files: Files,
}

impl Walker<'_> {
    /// Runs `read` on one file. Its failure is an error if the file was named, and is recorded otherwise.
    fn visit(
        &mut self,
        at: &Location,
        read: impl FnOnce(&mut Self) -> Result<(), Failure>,
    ) -> Result<(), InputError> {
        let reason = match read(self) {
            Ok(()) => return Ok(()),
            Err(Failure::Input(error)) => return Err(error),
            Err(Failure::Io(error)) if at.is_named || error.kind() == io::ErrorKind::FileTooLarge => {
                return Err(InputError::from_io(&at.name, error));
            }
            Err(Failure::Io(error)) => SkipReason::Damaged(error.to_string()),
            Err(Failure::Skip(reason)) => reason,
        };

        if at.is_named {
            return Err(InputError::Unusable { name: at.name.clone(), reason });
        }
        self.files.skipped.push(SkippedFile { name: at.name.clone(), reason });
        Ok(())
    }

    /// Counts an entry of a directory or an archive against the limits.
    fn count(&mut self, at: &Location) -> io::Result<()> {
        self.entries += 1;
        if self.entries > MAX_ENTRIES {
            return Err(LimitExceeded::Files(MAX_ENTRIES).into());
        }
        Ok(self.budget.spend((at.name.len() + at.path.len()) as u64)?)
    }

    fn directory(&mut self, at: &Location, root: &Path) -> Result<(), Failure> {
        let root = root.canonicalize()?;
        let mut directories = vec![(at.clone(), root.clone())];
        let mut files = Vec::new();
        let mut size = 0u64;

        while let Some((parent, directory)) = directories.pop() {
            self.visit(&parent, |walker| {
                for entry in fs::read_dir(&directory)? {
                    let entry = entry?;
                    let at = parent.child(&entry.file_name().to_string_lossy());
                    let path = entry.path();
                    walker.count(&at)?;
                    walker.visit(&at, |_| {
                        // This is the metadata of a link itself, not of its target.
                        let metadata = entry.metadata()?;
                        if metadata.is_file() {
                            size = size.saturating_add(metadata.len());
                            files.push((at.clone(), path));
                        } else if metadata.is_symlink() {
                            return Err(Failure::Skip(link_reason(&at, &path, &root)));
                        } else if !metadata.is_dir() {
                            return Err(Failure::Skip(SkipReason::Special));
                        } else if entry.file_name() == ".git" {
                            return Err(Failure::Skip(SkipReason::VersionControl));
                        } else {
                            directories.push((at.clone(), path));
                        }
                        Ok(())
                    })?;
                }
                Ok(())
            })?;
        }

        files.sort_by(|(a, _), (b, _)| a.path.cmp(&b.path));
        let progress = (self.start_progress)(Task::Reading(&at.name), size);
        for (at, path) in &files {
            self.visit(at, |walker| {
                walker.file(at, File::open(path).map_err(|error| at.unreadable(error))?, &*progress)
            })?;
        }
        Ok(())
    }

    /// Reads a file on disk, which may be a pipe if it was named.
    fn file(&mut self, at: &Location, file: File, progress: &dyn Progress) -> Result<(), Failure> {
        let metadata = file.metadata()?;
        let end = progress.position().saturating_add(metadata.len());
        let mut file = progress.track(file);
        let head = read_head(&mut file).map_err(|error| at.unreadable(error))?;
        let result = if metadata.is_file() && Format::of(&head) == Format::Zip {
            self.zip(&at.unpacked(), BufReader::new(file))
        } else {
            self.contents(at, &head, &mut file, metadata.len())
        };
        progress.set_position(end);
        result
    }

    fn stream(&mut self, at: &Location, stream: &mut dyn Read) -> Result<(), Failure> {
        let head = read_head(stream).map_err(|error| at.unreadable(error))?;
        self.contents(at, &head, stream, 0)
    }

    /// Reads a stream whose `head` has been read already. `size` is its length in bytes, or 0 if that is unknown.
    fn contents(
        &mut self,
        at: &Location,
        head: &[u8],
        rest: &mut dyn Read,
        size: u64,
    ) -> Result<(), Failure> {
        if !at.is_named
            && let Some(kind) = kind_of_manifest(&at.path)
            && let Some(reason) = content::damage(kind, head)
        {
            return Err(Failure::Skip(reason));
        }

        let mut whole = head.chain(rest);
        let inner = at.unpacked();
        let expansion = self.expansion;
        match Format::of(head) {
            Format::Plain => self.text(at, head, &mut whole, size),
            Format::Unsupported(_) if at.is_log() => Err(Failure::Skip(SkipReason::NotManifest)),
            Format::Unsupported(name) => Err(Failure::Skip(SkipReason::UnsupportedCompression(name))),
            _ if inner.layers > MAX_LAYERS => Err(Failure::Skip(SkipReason::TooDeep)),
            Format::Gzip => {
                let decoder = Gunzip::new(BufReader::with_capacity(BLOCK_SIZE, whole));
                self.stream(&inner, &mut expansion.meter(decoder))
            }
            Format::Zstd => self.stream(&inner, &mut expansion.meter(zstd::Decoder::new(whole)?)),
            Format::Tar => self.tar(&inner, &mut whole),
            Format::Zip => {
                // The index of a zip archive is at its end, so a stream must be buffered.
                let bytes = self.budget.read(whole)?;
                let result = self.zip(&inner, Cursor::new(&bytes));
                self.budget.refund(bytes.len() as u64);
                result
            }
        }
    }

    /// Reads concatenated tar archives to the end of the stream, where a decompressor verifies its checksum.
    fn tar(&mut self, at: &Location, stream: &mut dyn Read) -> Result<(), Failure> {
        let mut header = Vec::new();
        loop {
            self.tar_entries(at, &mut header.as_slice().chain(&mut *stream))?;
            let mut padding = Read::take(&mut *stream, self.budget.limit_mib().saturating_mul(1 << 20));
            header.clear();
            while Format::of(&header) != Format::Tar {
                header.clear();
                if padding.by_ref().take(TAR_BLOCK_SIZE).read_to_end(&mut header)? == 0 {
                    return Ok(());
                }
            }
        }
    }

    fn tar_entries(&mut self, at: &Location, stream: &mut dyn Read) -> Result<(), Failure> {
        let file_end = Cell::new(0);
        let mut archive = tar::Archive::new(TarStream::new(&mut *stream, &file_end));
        for entry in archive.entries()? {
            let mut entry = entry?;
            let kind = entry.header().entry_type();
            let size = if kind.is_gnu_sparse() { entry.header().entry_size()? } else { entry.size() };
            file_end.set(entry.raw_file_position().saturating_add(size));

            let at = at.child(&String::from_utf8_lossy(&entry.path_bytes()));
            self.count(&at)?;
            if kind.is_dir() || kind.is_pax_global_extensions() {
                continue;
            }

            self.visit(&at, |walker| {
                if kind.is_file() {
                    walker.stream(&at, &mut entry)
                } else if kind.is_symlink() || kind.is_hard_link() {
                    Err(Failure::Skip(SkipReason::Link))
                } else {
                    Err(Failure::Skip(SkipReason::Special))
                }
            })?;
        }
        Ok(())
    }

    fn zip(&mut self, at: &Location, mut file: impl Read + Seek) -> Result<(), Failure> {
        let max = ReadQuota::for_archive(file.seek(SeekFrom::End(0))?);
        // The index is held in memory, so it must also fit in the limit of the input.
        let quota = ReadQuota { read: Cell::new(0), max: Cell::new(max.min(self.budget.remaining())) };
        let archive = ZipArchive::new(QuotaReader { file, quota: &quota });
        self.budget.check(quota.read.get()).map_err(io::Error::from)?;
        quota.check()?;
        quota.max.set(max);
        let mut archive = archive.map_err(|error| match error {
            // The library's message names a record of the format by its abbreviation.
            ZipError::InvalidArchive(_) => {
                io::Error::other("the zip archive is truncated or damaged; create it again")
            }
            error => io::Error::other(error),
        })?;

        let expansion = self.expansion;
        for index in 0..archive.len() {
            let name =
                archive.name_for_index(index).transpose().map_err(io::Error::other)?.unwrap_or_default();
            let at = at.child(&name);
            let is_directory = name.ends_with(['/', '\\']);
            self.count(&at)?;
            if is_directory {
                continue;
            }

            self.visit(&at, |walker| {
                let entry = archive.by_index(index).map_err(io::Error::other)?;
                if entry.is_symlink() {
                    return Err(Failure::Skip(SkipReason::Link));
                }
                walker.stream(&at, &mut expansion.meter(entry))
            })?;
            quota.check()?;
        }
        Ok(())
    }

    fn text(&mut self, at: &Location, head: &[u8], whole: &mut dyn Read, size: u64) -> Result<(), Failure> {
        if at.may_be_container_log() {
            return Err(Failure::Skip(SkipReason::NotManifest));
        }
        match content::skip_reason(&at.path, head) {
            // The decoder reports where a named file is wrong.
            Some(SkipReason::NotManifest) if at.is_named => {}
            Some(SkipReason::NotManifest)
                if head.len() < HEAD_SIZE && content::is_timestamp_file(&at.path) => {}
            Some(reason) => return Err(Failure::Skip(reason)),
            None => {}
        }

        let (bytes, findings) = self.filter(&mut decoded(whole), size)?;
        let text = match String::from_utf8(bytes) {
            Ok(text) => text,
            Err(error) if at.is_named => {
                return Err(InputError::NotText { name: at.name.clone(), error: error.into() }.into());
            }
            // A comment or an annotation in another encoding must not hide the objects of the file.
            Err(error) => {
                let text = String::from_utf8_lossy(error.as_bytes()).into_owned();
                let growth = text.len().saturating_sub(error.as_bytes().len());
                self.budget.spend(growth as u64).map_err(io::Error::from)?;
                text
            }
        };

        // The filter takes the log of any Kubernetes component for that of kubectl, and may have removed everything.
        if at.is_named
            && text.trim().is_empty()
            && findings.errors.is_empty()
            && let Some(reason) = pasted::recognize(&at.path, &decode_head(head))
        {
            return Err(Failure::Skip(reason));
        }

        let source = Source { name: at.name.clone(), text };
        self.files.texts.push(TextFile {
            source,
            path: at.path.clone(),
            is_named: at.is_named,
            log_likeness: LogLikeness::of(&at.path, at.depth),
            findings,
        });
        Ok(())
    }

    /// Reads text to its end, without the container logs and messages in it.
    fn filter(&self, text: &mut dyn Read, size: u64) -> io::Result<(Vec<u8>, Findings)> {
        // The limit is checked after each block.
        let max_size = self.budget.remaining().saturating_add(BLOCK_SIZE as u64);
        let mut transcript = Transcript::default();
        transcript.reserve(size.min(max_size));
        let mut may_reserve = true;

        let mut block = vec![0; BLOCK_SIZE];
        loop {
            let length = text.read(&mut block)?;
            if length == 0 {
                self.budget.spend(transcript.size() as u64)?;
                return Ok(transcript.finish());
            }

            if may_reserve && transcript.size() >= LARGE_STREAM && transcript.size() as u64 >= size {
                may_reserve = false;
                transcript.reserve(max_size);
            }
            if !transcript.make_room(length) {
                return Err(self.budget.out_of_memory((transcript.size() + length) as u64, text));
            }

            transcript.push(block.get(..length).unwrap_or_default());
            self.budget.check(transcript.size() as u64)?;
        }
    }
}

fn read_head(stream: &mut dyn Read) -> io::Result<Vec<u8>> {
    let mut head = Vec::with_capacity(HEAD_SIZE);
    stream.take(HEAD_SIZE as u64).read_to_end(&mut head)?;
    Ok(head)
}

/// Classifies a symbolic link. A target inside `root` is loaded under its own name.
fn link_reason(at: &Location, link: &Path, root: &Path) -> SkipReason {
    let is_manifest = content::has_manifest_extension(&at.path);
    match link.canonicalize() {
        Ok(target) if !target.starts_with(root) && (target.is_dir() || is_manifest) => {
            SkipReason::OutsideLink
        }
        Err(_) if is_manifest => SkipReason::Damaged("it is a broken link".to_owned()),
        _ => SkipReason::Link,
    }
}
