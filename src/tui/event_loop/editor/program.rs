//! Finds and runs the user's editor.

use std::fs::File;
use std::io;
use std::io::IsTerminal as _;
use std::path::Path;
use std::process::{Command, ExitStatus, Stdio};

use thiserror::Error;

use schedscope_session::SessionHandle;

use crate::signals::{ForegroundChild, Signals};

/// The variables that name the editor, in kubectl's order of precedence.
const VARIABLES: [&str; 2] = ["KUBE_EDITOR", "EDITOR"];
const DEFAULT_EDITOR: &str = if cfg!(windows) { "notepad" } else { "vi" };
/// The controlling terminal.
const TERMINAL: &str = if cfg!(windows) { "CONIN$" } else { "/dev/tty" };

/// The reason why the editor did not finish normally.
#[derive(Debug, Error)]
pub(crate) enum ProgramError {
    #[error("{0} is not a valid command line: check its quotes.")]
    InvalidCommand(&'static str),
    #[error("Cannot run the editor {program:?}: {error}. Set KUBE_EDITOR or EDITOR.")]
    Run { program: String, error: io::Error },
    #[error("Edit canceled, the editor {program:?} failed ({status}).")]
    Failed { program: String, status: ExitStatus },
    #[error("Edit canceled by signal {0}.")]
    Terminated(i32),
}

/// An editor with its arguments.
pub(super) struct Program {
    name: String,
    args: Vec<String>,
}

impl Program {
    /// Returns the editor that the environment names. Its value is split into words as a shell does.
    pub(super) fn from_environment() -> Result<Self, ProgramError> {
        for variable in VARIABLES {
            let value = std::env::var_os(variable).unwrap_or_default();
            // On Windows, a backslash separates directories.
            let line =
                value.to_str().map(|line| line.replace('\\', if cfg!(windows) { r"\\" } else { r"\" }));
            let words =
                line.and_then(|line| shlex::split(&line)).ok_or(ProgramError::InvalidCommand(variable))?;
            if let Some((name, args)) = words.split_first() {
                return Ok(Self { name: name.clone(), args: args.to_vec() });
            }
        }
        Ok(Self { name: DEFAULT_EDITOR.to_owned(), args: Vec::new() })
    }

    /// Opens a file and waits until the editor exits.
    pub(super) async fn run(
        &self,
        path: &Path,
        session: &SessionHandle,
        signals: &mut Signals,
    ) -> Result<(), ProgramError> {
        let mut command = Command::new(schedscope_files::find_program(&self.name));
        command.args(&self.args).arg(path);

        // The editor must not consume a script or a manifest on standard input.
        if !io::stdin().is_terminal() {
            let terminal = File::options().read(true).write(true).open(TERMINAL);
            command.stdin(terminal.map_or_else(|_| Stdio::null(), Stdio::from));
        }

        let program = self.name.clone();
        match signals.run_in_foreground(&mut command, session).await {
            Ok(ForegroundChild::Exited(status)) if status.success() => Ok(()),
            Ok(ForegroundChild::Exited(status)) => Err(ProgramError::Failed { program, status }),
            Ok(ForegroundChild::Terminated(number)) => Err(ProgramError::Terminated(number)),
            Err(error) => Err(ProgramError::Run { program, error }),
        }
    }
}
