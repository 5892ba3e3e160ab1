//! `schedscope completions`: generates shell completion scripts.

use clap::Args;

use crate::cli::exit_code;
use crate::cli::output::print;

/// Arguments of `schedscope completions`.
#[derive(Clone, Debug, Args)]
pub struct CompletionsArgs {
    /// Shell to generate completions for
    #[arg(value_enum)]
    pub shell: clap_complete::Shell,
}

/// Prints the completion script for a shell and returns the exit code.
pub(super) fn run(args: &CompletionsArgs, mut command: clap::Command) -> anyhow::Result<u8> {
    let mut text = Vec::new();
    clap_complete::generate(args.shell, &mut command, "schedscope", &mut text);
    print(&String::from_utf8(text)?)?;
    Ok(exit_code::OK)
}
