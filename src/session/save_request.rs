//! What the user asks to have written, and where.

use std::path::PathBuf;

use crate::export::Exporter;

/// The destination of a recording.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RecordTo {
    /// A new file in the current directory, named after the source.
    AnyFile,
    /// The file at this path.
    File(PathBuf),
}

/// What to save, and where.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SaveRequest {
    /// The file.
    pub to: RecordTo,
    /// Its contents.
    pub content: SaveContent,
    /// Whether names become pseudonyms. With `--redact` on the command line, they always do.
    pub redacts: bool,
    /// Whether an unchanged file that this session wrote is replaced.
    pub may_replace: bool,
}

/// The contents of a saved file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SaveContent {
    /// All branches and marks. Of a very long session, what is retained.
    Recording,
    /// The objects and workloads at the current position, as YAML.
    Cluster,
    /// The whole of the current branch.
    Export(Exporter),
}

impl From<RecordTo> for SaveRequest {
    fn from(to: RecordTo) -> Self {
        Self { to, content: SaveContent::Recording, redacts: false, may_replace: true }
    }
}
