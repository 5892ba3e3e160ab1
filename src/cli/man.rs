//! `schedscope man`: generates manual pages from the clap definitions.

use std::fs;
use std::io::Write as _;

use anyhow::{Context as _, bail};
use clap::Command;
use clap_mangen::Man;

use crate::cli::args::ManArgs;
use crate::cli::exit_code;

/// Prints one page or writes all pages, and returns the exit code.
pub(super) fn run(args: &ManArgs, mut program: Command) -> anyhow::Result<u8> {
    program.build();
    if let Some(directory) = &args.out {
        fs::create_dir_all(directory).with_context(|| format!("--out: creating {}", directory.display()))?;
        for command in visible_commands(&program) {
            let page = Man::new(command.clone());
            let path = directory.join(page.get_filename());
            fs::write(&path, text(&page)?).with_context(|| format!("--out: writing {}", path.display()))?;
        }
        return Ok(exit_code::OK);
    }
    let mut command = &program;
    for name in &args.subcommands {
        let Some(found) = command.find_subcommand(name) else {
            bail!("unknown subcommand {name:?} for {}", command.get_bin_name().unwrap_or("schedscope"));
        };
        command = found;
    }
    std::io::stdout().write_all(&text(&Man::new(command.clone()))?)?;
    Ok(exit_code::OK)
}

fn text(page: &Man) -> anyhow::Result<Vec<u8>> {
    let mut text = Vec::new();
    page.render(&mut text)?;
    Ok(text)
}

/// Returns the command and all of its visible subcommands, recursively.
fn visible_commands(command: &Command) -> Vec<&Command> {
    let subcommands = command
        .get_subcommands()
        .filter(|command| !command.is_hide_set() && command.get_name() != "help")
        .flat_map(visible_commands);
    std::iter::once(command).chain(subcommands).collect()
}
