//! `schedscope man`: generates manual pages from the clap definitions.

use std::fs;
use std::io::Write as _;
use std::path::PathBuf;

use anyhow::{Context as _, bail};
use clap::{Args, Command};
use clap_mangen::Man;
use schedscope_files::Output;

use crate::cli::output::print;
use crate::cli::{exit_code, help};

/// Arguments of `schedscope man`.
#[derive(Clone, Debug, Args)]
pub struct ManArgs {
    /// Write the pages of the program and of all subcommands to this directory
    #[arg(long, value_name = "DIR", conflicts_with = "subcommands")]
    pub out: Option<PathBuf>,
    /// Subcommand whose page to print, such as `config view`; omit for the program's page
    #[arg(value_name = "SUBCOMMAND")]
    pub subcommands: Vec<String>,
}

/// Prints one page or writes all pages, and returns the exit code.
pub(super) fn run(args: &ManArgs, mut program: Command) -> anyhow::Result<u8> {
    program.build();

    if let Some(directory) = &args.out {
        fs::create_dir_all(directory).with_context(|| format!("--out: creating {}", directory.display()))?;
        for command in visible_commands(&program) {
            let path = directory.join(Man::new(command.clone()).get_filename());
            Output::new(path).public().replacing(true).write(text(command)?).context("--out")?;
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

    print(&String::from_utf8(text(command)?)?)?;
    Ok(exit_code::OK)
}

fn text(command: &Command) -> anyhow::Result<Vec<u8>> {
    let mut text = Vec::new();
    Man::new(command.clone()).render(&mut text)?;
    let path: Vec<&str> = command.get_bin_name().unwrap_or_default().split(' ').skip(1).collect();
    let examples = help::examples(&path.join(" "), "schedscope");
    if !examples.is_empty() {
        write!(text, ".SH EXAMPLES\n.nf\n{}.fi\n", examples.replace('\\', "\\e").replace('-', "\\-"))?;
    }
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
