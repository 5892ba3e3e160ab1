//! `schedscope recording`: the subcommands that work on recordings.

mod diff;
mod export;
mod redact;
mod save;

use clap::Subcommand;

use crate::cli::commands::recording::diff::DiffArgs;
use crate::cli::commands::recording::export::ExportArgs;
use crate::cli::commands::recording::redact::RedactArgs;
use crate::cli::commands::recording::save::SaveArgs;
use crate::cli::program::Program;

/// Subcommands of `schedscope recording`.
#[derive(Clone, Debug, Subcommand)]
pub enum RecordingCommand {
    /// Save the recent history of a running or crashed instance
    Save(Box<SaveArgs>),
    /// List the pods that two recordings place differently, and why
    Diff(DiffArgs),
    /// Replace the names in a recording with pseudonyms, and verify that no decision changes
    Redact(RedactArgs),
    /// Export a recording as a web page, asciicast, Markdown or SVG
    Export(Box<ExportArgs>),
}

/// Runs the subcommand and returns the exit code.
pub(super) fn run(command: &RecordingCommand, program: &Program) -> anyhow::Result<u8> {
    match command {
        RecordingCommand::Save(args) => save::run(args),
        RecordingCommand::Diff(args) => diff::run(args, program),
        RecordingCommand::Redact(args) => redact::run(args, program),
        RecordingCommand::Export(args) => export::run(args, program),
    }
}
