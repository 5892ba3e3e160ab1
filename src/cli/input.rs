//! Reads the paths given with `-f` into named sources.
//!
//! A directory expands to the manifests directly inside it, without recursion; `-` is standard input. Input
//! must be UTF-8, or UTF-16 with a byte order mark as written by PowerShell redirection. This module does not
//! parse the contents.

use std::io::Read;
use std::path::{Path, PathBuf};
use std::{fs, io};

use crate::api::manifest::Source;
use crate::recording::ReadError;
use crate::recording::files::{BaseDirectory, InputBudget};

/// The name of standard input in error messages.
const STDIN_NAME: &str = "standard input";
/// File extensions of the manifests in a directory.
const EXTENSIONS: [&str; 3] = ["yaml", "yml", "json"];

/// An error reading the input.
#[derive(Debug, thiserror::Error)]
pub enum InputError {
    /// The path does not exist.
    #[error("{}: no such file or directory", .0.display())]
    NotFound(PathBuf),
    /// An I/O error occurred.
    #[error("{name}: {error}")]
    Unreadable {
        /// The name of the input.
        name: String,
        /// The underlying error.
        error: io::Error,
    },
    /// A directory contains no manifests.
    #[error("{}: the directory contains no *.yaml, *.yml or *.json{}", .path.display(), directories_text(.directories))]
    EmptyDirectory {
        /// The directory.
        path: PathBuf,
        /// Its subdirectories, which are not searched.
        directories: Vec<String>,
    },
    /// A directory entry has a manifest extension but is itself a directory.
    #[error("{}: is a directory, but has the name of a manifest", .0.display())]
    NestedDirectory(PathBuf),
    /// The input is not valid text.
    #[error("{name}: not UTF-8 text, at byte {offset}")]
    NotText {
        /// The name of the input.
        name: String,
        /// The 0-based offset of the first byte that is not valid UTF-8.
        offset: usize,
    },
    /// A directory was given where a file is required.
    #[error("{}: is a directory, but a file is required", .0.display())]
    IsDirectory(PathBuf),
    /// A recording cannot be read.
    #[error("{name}: {error}")]
    Recording {
        /// The name of the recording.
        name: String,
        /// The underlying error.
        error: ReadError,
    },
    /// `-` was given more than once.
    #[error("-: standard input is specified twice")]
    StdinTwice,
}

fn directories_text(directories: &[String]) -> String {
    match directories {
        [] => String::new(),
        _ => format!("; subdirectories are not searched: {}", directories.join(", ")),
    }
}

/// Reads the paths in order. The files of a directory are read in name order.
///
/// # Errors
/// Returns an error for the first input that cannot be read.
pub fn read_sources(paths: &[PathBuf]) -> Result<Vec<Source>, InputError> {
    read_sources_from(paths, &mut io::stdin().lock())
}

/// Reads one file, or standard input for `-`.
///
/// # Errors
/// Returns an error if the path is a directory or cannot be read.
pub fn read_file(path: &Path) -> Result<Source, InputError> {
    if path.is_dir() {
        return Err(InputError::IsDirectory(path.to_owned()));
    }
    read_sources(&[path.to_owned()])?.pop().ok_or_else(|| InputError::NotFound(path.to_owned()))
}

fn read_sources_from(paths: &[PathBuf], stdin: &mut impl Read) -> Result<Vec<Source>, InputError> {
    let mut sources = Vec::new();
    let mut stdin_read = false;
    let budget = InputBudget::default();
    for path in paths {
        if path.as_os_str() == "-" {
            if stdin_read {
                return Err(InputError::StdinTwice);
            }
            stdin_read = true;
            let name = STDIN_NAME.to_owned();
            match budget.read(&mut *stdin) {
                Ok(bytes) => sources.push(Source { text: text(bytes, &name)?, name }),
                Err(error) => return Err(InputError::Unreadable { name, error }),
            }
        } else if path.is_dir() {
            for file in manifests_in(path)? {
                sources.push(read_with_budget(&file, &budget)?);
            }
        } else {
            sources.push(read_with_budget(path, &budget)?);
        }
    }
    Ok(sources)
}

/// Reads the files that a scenario, a lesson or a script names: regular files below its directory, with one size budget.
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
        let bytes = self.directory.resolve(name).and_then(|path| self.budget.read_file(&path));
        match bytes {
            Ok(bytes) => text(bytes, name),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Err(InputError::NotFound(name.into())),
            Err(error) => Err(InputError::Unreadable { name: name.to_owned(), error }),
        }
    }
}

fn read_with_budget(path: &Path, budget: &InputBudget) -> Result<Source, InputError> {
    let name = path.display().to_string();
    match budget.read_file(path) {
        Ok(bytes) => Ok(Source { text: text(bytes, &name)?, name }),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Err(InputError::NotFound(path.to_owned())),
        Err(error) => Err(InputError::Unreadable { name, error }),
    }
}

/// Returns the manifest files of a directory, sorted by name.
fn manifests_in(directory: &Path) -> Result<Vec<PathBuf>, InputError> {
    let unreadable = |error| InputError::Unreadable { name: directory.display().to_string(), error };
    let mut files = Vec::new();
    let mut directories = Vec::new();
    for entry in fs::read_dir(directory).map_err(unreadable)? {
        let path = entry.map_err(unreadable)?.path();
        let is_manifest = path
            .extension()
            .is_some_and(|extension| EXTENSIONS.iter().any(|candidate| extension == *candidate));
        match (is_manifest, path.is_dir()) {
            (true, true) => return Err(InputError::NestedDirectory(path)),
            (true, false) => files.push(path),
            (false, true) => {
                directories.extend(path.file_name().map(|name| name.to_string_lossy().into_owned()))
            }
            (false, false) => {}
        }
    }
    if files.is_empty() {
        directories.sort();
        return Err(InputError::EmptyDirectory { path: directory.to_owned(), directories });
    }
    files.sort();
    Ok(files)
}

fn text(bytes: Vec<u8>, name: &str) -> Result<String, InputError> {
    let utf16 = |unit: fn([u8; 2]) -> u16| {
        let (pairs, _) = bytes.get(2..).unwrap_or_default().as_chunks::<2>();
        let units: Vec<u16> = pairs.iter().map(|pair| unit(*pair)).collect();
        String::from_utf16(&units).map_err(|_| InputError::NotText { name: name.to_owned(), offset: 0 })
    };
    match bytes.as_slice() {
        [0xff, 0xfe, ..] => utf16(u16::from_le_bytes),
        [0xfe, 0xff, ..] => utf16(u16::from_be_bytes),
        _ => String::from_utf8(bytes).map_err(|error| InputError::NotText {
            name: name.to_owned(),
            offset: error.utf8_error().valid_up_to(),
        }),
    }
}

#[cfg(test)]
#[expect(clippy::unwrap_used, reason = "a test fails by panicking")]
mod tests {
    use super::*;

    /// Creates `files` in a temporary directory and reads `paths` from it. A name that ends in a slash is a
    /// directory.
    fn read(files: &[(&str, &[u8])], paths: &[&str], stdin: &[u8]) -> Result<Vec<Source>, String> {
        let directory = tempfile::tempdir().unwrap();
        for (name, bytes) in files {
            let path = directory.path().join(name);
            if name.ends_with('/') {
                fs::create_dir_all(path).unwrap();
            } else {
                fs::write(path, bytes).unwrap();
            }
        }
        let paths: Vec<PathBuf> = paths
            .iter()
            .map(|path| if *path == "-" { PathBuf::from("-") } else { directory.path().join(path) })
            .collect();
        let root = format!("{}/", directory.path().display());
        let mut sources =
            read_sources_from(&paths, &mut &*stdin).map_err(|error| error.to_string().replace(&root, ""))?;
        for source in &mut sources {
            source.name = source.name.replace(&root, "");
        }
        Ok(sources)
    }

    fn names_and_texts(sources: &[Source]) -> Vec<(&str, &str)> {
        sources.iter().map(|source| (source.name.as_str(), source.text.as_str())).collect()
    }

    #[test]
    fn files_directories_and_standard_input_are_read_in_order() {
        let files: &[(&str, &[u8])] = &[
            ("one.txt", b"1"),
            ("dir/", b""),
            ("dir/b.yaml", b"b"),
            ("dir/a.json", b"a"),
            ("dir/c.yml", b"c"),
            ("dir/README.md", b"x"),
            ("dir/inner/", b""),
            ("dir/inner/d.yaml", b"d"),
        ];
        let sources = read(files, &["one.txt", "-", "dir"], b"in").unwrap();
        assert_eq!(
            names_and_texts(&sources),
            [
                ("one.txt", "1"),
                ("standard input", "in"),
                ("dir/a.json", "a"),
                ("dir/b.yaml", "b"),
                ("dir/c.yml", "c")
            ]
        );
    }

    #[test]
    fn errors_name_the_unreadable_input() {
        let files: &[(&str, &[u8])] = &[
            ("empty/", b""),
            ("outer/", b""),
            ("outer/team-b/", b""),
            ("outer/team-a/", b""),
            ("odd/", b""),
            ("odd/x.yaml/", b""),
            ("binary", b"ab\xffc"),
        ];
        for (paths, expected) in [
            (&["lost.yaml"] as &[&str], "lost.yaml: no such file or directory"),
            (&["empty"], "empty: the directory contains no *.yaml, *.yml or *.json"),
            (
                &["outer"],
                "outer: the directory contains no *.yaml, *.yml or *.json; subdirectories are not searched: team-a, team-b",
            ),
            (&["odd"], "odd/x.yaml: is a directory, but has the name of a manifest"),
            (&["binary"], "binary: not UTF-8 text, at byte 2"),
            (&["-", "-"], "-: standard input is specified twice"),
        ] {
            assert_eq!(read(files, paths, b"").unwrap_err(), expected);
        }
        assert_eq!(read(&[], &["-"], b"\xc3").unwrap_err(), "standard input: not UTF-8 text, at byte 0");
    }

    #[test]
    fn utf16_with_byte_order_mark_is_decoded() {
        let bytes: Vec<u8> = "\u{feff}kind: \u{e9}".encode_utf16().flat_map(u16::to_le_bytes).collect();
        assert_eq!(names_and_texts(&read(&[("a", &bytes)], &["a"], b"").unwrap()), [("a", "kind: \u{e9}")]);
        assert_eq!(
            read(&[], &["-"], b"\xfe\xff\xd8\x00").unwrap_err(),
            "standard input: not UTF-8 text, at byte 0"
        );
    }
}
