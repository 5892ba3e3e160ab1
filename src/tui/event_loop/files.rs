//! Reads the files that commands name.

use std::io;
use std::path::PathBuf;

use thiserror::Error;

use schedscope_files::read_regular_text;
use schedscope_sandbox::edit::Edit;

use crate::commands::FileKind;

#[derive(Debug, Error)]
#[error("{}: {error}", path.display())]
pub(crate) struct ReadError {
    path: PathBuf,
    error: io::Error,
}

/// Reads a file and returns the edit that applies it. Fails for anything but a regular file, because reading
/// it might never finish.
pub(crate) fn read_edit(kind: FileKind, source: String) -> Result<Edit, ReadError> {
    let path = expand_home(&source);
    let text = read_regular_text(&path).map_err(|error| ReadError { path, error })?;
    Ok(match kind {
        FileKind::Manifest => Edit::Apply { source, text },
        FileKind::Config => Edit::Configure { source, text },
    })
}

/// Expands a leading `~/` to the home directory, as a shell does.
pub(crate) fn expand_home(name: &str) -> PathBuf {
    match (name.strip_prefix("~/"), std::env::home_dir()) {
        (Some(rest), Some(home)) => home.join(rest),
        _ => name.into(),
    }
}
