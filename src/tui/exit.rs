//! Exit reasons and errors of the console.

use std::io;

use thiserror::Error;

/// The reason the console exited.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExitReason {
    /// The user quit.
    Quit,
    /// The process received this signal.
    Signal(i32),
    /// The terminal was closed.
    TerminalGone,
}

/// An error that prevents the console from running. The terminal is always restored.
#[derive(Debug, Error)]
pub enum TuiError {
    /// Standard output is not a terminal. Use a mode that works in a pipe.
    #[error("standard output is not a terminal")]
    NotATerminal,
    /// The terminal has no capabilities (`TERM=dumb`).
    #[error("the terminal supports only plain text (TERM=dumb)")]
    DumbTerminal,
    /// The Windows console does not support escape sequences.
    #[error("this console is in legacy mode; disable it in the console properties")]
    LegacyConsole,
    /// A line of standard input is too long to be a command.
    #[error("a line of standard input is longer than 1 MiB; --plain reads one command on each line")]
    LineTooLong,
    /// This number of commands of a script have failed, and each has printed its error.
    #[error("{} of the script failed", schedscope_api::summary::counted(*.0, "command"))]
    ScriptFailed(usize),
    /// Terminal I/O failed. Retrying helps only with a different terminal.
    #[error("terminal error: {0}")]
    Io(#[from] io::Error),
}
