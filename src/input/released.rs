//! Frees the text of files that can be read again.
//!
//! The text of a large cluster takes as much memory as its objects. After decoding, it is only needed to locate
//! the objects that admission rejects.

use std::collections::BTreeSet;
use std::io;
use std::path::PathBuf;

use schedscope_api::manifest::Source;
use schedscope_files::InputBudget;

use super::progress::StartProgress;
use super::walk::{is_stdin, walk};

/// The files whose text has been freed.
#[derive(Debug)]
pub struct ReleasedSources {
    paths: Vec<PathBuf>,
    /// The name and size of each source.
    sizes: BTreeSet<(String, usize)>,
}

impl ReleasedSources {
    /// Starts without sources. Returns `None` if a path is a stream, which cannot be read again.
    pub(super) fn new(paths: &[PathBuf]) -> Option<Self> {
        // A path in `/dev` may name an open descriptor, which stays at the end of its file.
        let is_stream = |path: &PathBuf| {
            is_stdin(path) || path.starts_with("/dev") && !path.is_dir() || !(path.is_file() || path.is_dir())
        };
        (!paths.iter().any(is_stream)).then(|| Self { paths: paths.to_vec(), sizes: BTreeSet::new() })
    }

    /// Frees the text of a source that was read from the paths.
    pub(super) fn release(&mut self, source: Source) {
        self.sizes.insert((source.name, source.text.len()));
    }

    /// Reads the sources again. A file that is gone or has another size is left out, so its errors have no line.
    pub fn read(&self, start_progress: StartProgress<'_>) -> Vec<Source> {
        match walk(&self.paths, &mut io::empty(), &InputBudget::default(), start_progress) {
            Ok(files) => {
                let sources = files.texts.into_iter().map(|file| file.source);
                sources
                    .filter(|source| self.sizes.contains(&(source.name.clone(), source.text.len())))
                    .collect()
            }
            Err(error) => {
                tracing::debug!(%error, "cannot read the manifests again");
                Vec::new()
            }
        }
    }
}
