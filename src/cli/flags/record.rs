//! The flags that record a session.

use std::path::PathBuf;

use clap::Args;

/// Recording flags.
#[derive(Clone, Debug, Default, Args)]
pub struct RecordArgs {
    /// Record all scheduler inputs to this new file (.rec, or .rec.zst for compression)
    #[arg(long = "record", value_name = "FILE", value_parser = super::file_only)]
    pub file: Option<PathBuf>,
    /// Also record the value of this annotation, for out-of-tree plugins; can be repeated
    #[arg(long = "record-annotation", value_name = "KEY")]
    pub annotations: Vec<String>,
    /// Record pseudonyms instead of names, namespaces, labels, images and UIDs
    #[arg(long, requires = "file")]
    pub redact: bool,
}
