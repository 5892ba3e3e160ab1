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
    /// Empties `sources`, which were read from `paths`. Returns `None` and keeps them if a path is a stream.
    pub fn release(sources: &mut Vec<Source>, paths: &[PathBuf]) -> Option<Self> {
        // A path in `/dev` may name an open descriptor, which stays at the end of its file.
        let is_stream = |path: &PathBuf| {
            is_stdin(path) || path.starts_with("/dev") && !path.is_dir() || !(path.is_file() || path.is_dir())
        };
        if paths.iter().any(is_stream) {
            return None;
        }
        let sizes = std::mem::take(sources).into_iter().map(|source| (source.name, source.text.len()));
        Some(Self { paths: paths.to_vec(), sizes: sizes.collect() })
    }

    /// Reads the sources again. A file that is gone or has another size is left out, so its errors have no line.
    pub fn read(&self, start_progress: StartProgress) -> Vec<Source> {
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
