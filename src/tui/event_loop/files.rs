//! Reads the files that commands name.

use std::io;
use std::path::PathBuf;

use thiserror::Error;

use schedscope_api::transcript::Transcript;
use schedscope_files::read_regular_text;
use schedscope_sandbox::edit::Edit;
use schedscope_session::{AnalysisCommand, SessionCommand, WhatIfRequest, what_if_files};

use crate::commands::FileKind;

#[derive(Debug, Error)]
#[error("{}: {error}", path.display())]
pub(crate) struct ReadError {
    path: PathBuf,
    error: io::Error,
}

/// Reads a file and returns the command that uses it. Fails for anything but a regular file, because reading
/// it might never finish.
pub(crate) fn read_command(kind: FileKind, source: String) -> Result<SessionCommand, ReadError> {
    Ok(match kind {
        FileKind::Manifest => Edit::Apply { text: Transcript::manifests_of(read(&source)?), source }.into(),
        FileKind::Config => Edit::Configure { text: read(&source)?, source }.into(),
        FileKind::WhatIf => {
            let mut request = WhatIfRequest::new(source);
            for name in what_if_files(&request.text) {
                let text = Transcript::manifests_of(read(&name)?);
                request.files.insert(name, text);
            }
            AnalysisCommand::WhatIf(request).into()
        }
    })
}

fn read(name: &str) -> Result<String, ReadError> {
    let path = typed_path(name);
    read_regular_text(&path).map_err(|error| ReadError { path, error })
}

/// Returns the path that the user has typed. A leading `~/` is the home directory, and quotes around the path or around
/// the part after `~/` are removed. Everything else, including spaces and backslashes, is literal.
pub(crate) fn typed_path(text: &str) -> PathBuf {
    let text = unquoted(text);
    match (text.strip_prefix("~/"), std::env::home_dir()) {
        (Some(rest), Some(home)) => home.join(unquoted(rest)),
        _ => text.into(),
    }
}

fn unquoted(text: &str) -> &str {
    let inside = |quote: char| text.strip_prefix(quote)?.strip_suffix(quote);
    inside('"').or_else(|| inside('\'')).unwrap_or(text)
}
