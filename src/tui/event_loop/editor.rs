//! Edits an object or the scheduler's configuration in the user's editor, as `kubectl edit` does.
//!
//! The text is in a temporary file that only the user can read. The file is kept if it has changes that were not
//! applied.

use std::path::PathBuf;
use std::{fmt, fs, io};

use tempfile::TempPath;
use thiserror::Error;

use schedscope_api::NamespacedName;
use schedscope_files::read_regular_text;
use schedscope_sandbox::edit::{EditTarget, EditableManifest};
use schedscope_session::{CommandError, EditorCommand, Responder, SessionHandle};

use crate::signals::Signals;

mod draft;
mod program;

use draft::{Draft, content};
use program::{Program, ProgramError};

/// The reason why an edit was not applied.
#[derive(Debug, Error)]
pub(crate) enum EditorError {
    #[error("Edit canceled, no changes made.")]
    Unchanged,
    #[error("Edit canceled, saved file was empty.")]
    Empty,
    #[error("Edit canceled, no valid changes were saved.")]
    StillInvalid,
    #[error("The session is busy: edit again when its current operation has ended.")]
    Busy,
    #[error("The session has ended.")]
    SessionEnded,
    #[error(transparent)]
    Session(#[from] CommandError),
    #[error(transparent)]
    Program(#[from] ProgramError),
    #[error("Cannot create a temporary file: {0}. Set TMPDIR to a writable directory.")]
    CreateFile(io::Error),
    #[error("{}: {error}", path.display())]
    File { path: PathBuf, error: io::Error },
}

/// An edit that was not applied.
#[derive(Debug)]
pub(crate) struct Unapplied {
    pub error: Box<EditorError>,
    /// The file with the user's changes, if there are any.
    pub kept: Option<PathBuf>,
}

impl Unapplied {
    /// Whether the user has canceled the edit, and has not lost anything.
    pub(crate) const fn is_canceled(&self) -> bool {
        self.kept.is_none() && matches!(*self.error, EditorError::Unchanged | EditorError::Empty)
    }

    /// Returns the signal that requested the console to exit, if any.
    pub(crate) const fn signal(&self) -> Option<i32> {
        match *self.error {
            EditorError::Program(ProgramError::Terminated(number)) => Some(number),
            _ => None,
        }
    }
}

impl From<EditorError> for Unapplied {
    fn from(error: EditorError) -> Self {
        Self { error: Box::new(error), kept: None }
    }
}

impl fmt::Display for Unapplied {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.error)?;
        self.kept.iter().try_for_each(|path| write!(f, "\nYour changes are saved in {}", path.display()))
    }
}

/// The affected pod of an edit that was applied, if there is one.
pub(crate) type EditorResult = Result<Option<NamespacedName>, Unapplied>;

pub(crate) struct Editor {
    program: Program,
    manifest: EditableManifest,
    /// The pod that the user is looking at.
    selected: Option<NamespacedName>,
    path: TempPath,
}

impl Editor {
    /// Prepares to edit a target. Does not use the terminal.
    pub(crate) async fn open(
        session: &SessionHandle,
        target: EditTarget,
        selected: Option<NamespacedName>,
    ) -> Result<Self, EditorError> {
        // The console cannot cancel a job while it waits for a response.
        if session.job().is_some() {
            return Err(EditorError::Busy);
        }

        let program = Program::from_environment()?;
        let manifest = request(session, |responder| EditorCommand::Open(target, responder)).await?;
        let suffix = if matches!(manifest.target, EditTarget::Rule(_)) { ".cel" } else { ".yaml" };
        let file = tempfile::Builder::new().prefix("schedscope-edit-").suffix(suffix).tempfile();

        Ok(Self {
            program,
            manifest,
            selected,
            path: file.map_err(EditorError::CreateFile)?.into_temp_path(),
        })
    }

    /// Runs the editor until the text is valid or the user gives up. The caller must have released the terminal.
    pub(crate) async fn run(mut self, session: &SessionHandle, signals: &mut Signals) -> EditorResult {
        let error = match self.edit(session, signals).await {
            Ok(pod) => return Ok(pod),
            Err(error) => error,
        };
        let has_changes = match read_regular_text(&self.path) {
            Ok(text) => !content(&text).is_empty() && content(&text) != content(&self.manifest.yaml),
            Err(error) => error.kind() != io::ErrorKind::NotFound,
        };
        self.path.disable_cleanup(has_changes);
        Err(Unapplied { error: Box::new(error), kept: has_changes.then(|| self.path.to_path_buf()) })
    }

    async fn edit(
        &self,
        session: &SessionHandle,
        signals: &mut Signals,
    ) -> Result<Option<NamespacedName>, EditorError> {
        let file_error = |error| EditorError::File { path: self.path.to_path_buf(), error };
        let write = |draft: &Draft| fs::write(&self.path, draft.text()).map_err(file_error);

        let mut draft = Draft::new(&self.manifest);
        loop {
            write(&draft)?;
            self.program.run(&self.path, session, signals).await?;
            let saved = read_regular_text(&self.path).map_err(file_error)?;

            if content(&saved).is_empty() {
                // Restores an earlier attempt, so that it is kept.
                write(&draft)?;
                return Err(EditorError::Empty);
            }
            if content(&saved) == content(&self.manifest.yaml) {
                return Err(EditorError::Unchanged);
            }
            if content(&saved) == content(&draft.text()) {
                return Err(EditorError::StillInvalid);
            }

            draft.set_saved(&saved);
            // An error in the header moves the lines that it refers to. The second attempt has their final numbers.
            for _ in 0..2 {
                let target = self.manifest.target.clone();
                let selected = self.selected.clone();
                let apply =
                    |responder| EditorCommand::Apply { target, text: draft.text(), selected, responder };
                match request(session, apply).await {
                    Err(EditorError::Session(error)) => draft.set_error(&error),
                    result => return result,
                }
            }
        }
    }
}

async fn request<T>(
    session: &SessionHandle,
    command: impl FnOnce(Responder<T>) -> EditorCommand,
) -> Result<T, EditorError> {
    let (responder, mut response) = Responder::channel();
    // A session that has ended drops the responder.
    session.send(command(responder));
    Ok(response.recv().await.ok_or(EditorError::SessionEnded)??)
}
