//! `schedscope config view|validate`: interprets a KubeSchedulerConfiguration as kube-scheduler does.

use std::io::{Write as _, stderr};
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand};
use schedscope_scheduler::config::{SchedulerConfig, view};

use crate::cli::configuration::config_file::{self, ConfigError};
use crate::cli::exit_code;
use crate::cli::flags::{GateArgs, OutputFormat};
use crate::cli::output::report::print_version_warning;
use crate::cli::output::{data_text, print};
use crate::cli::program::Program;

/// Arguments of `schedscope config`.
#[derive(Clone, Debug, Args)]
pub struct ConfigArgs {
    /// The subcommand.
    #[command(subcommand)]
    pub command: ConfigCommand,
}

/// Subcommands of `schedscope config`.
#[derive(Clone, Debug, Subcommand)]
pub enum ConfigCommand {
    /// Print the configuration with defaults applied, and each profile's plugins in execution order
    View(ConfigViewArgs),
    /// Validate a configuration and report all errors; exit with code 2 if there are any
    Validate(ConfigValidateArgs),
}

/// Arguments of `schedscope config view`.
#[derive(Clone, Debug, Args)]
pub struct ConfigViewArgs {
    /// Print only the settings that differ from the default configuration
    #[arg(long, conflicts_with = "output")]
    pub changed: bool,
    /// Output format
    #[arg(short = 'o', long, value_name = "FORMAT", default_value = "text", value_parser = OutputFormat::parser(OutputFormat::BASIC))]
    pub output: OutputFormat,
    /// KubeSchedulerConfiguration file, or - for standard input; omit for the default configuration
    #[arg(value_name = "FILE")]
    pub file: Option<PathBuf>,
    /// Feature gate flags.
    #[command(flatten)]
    pub gates: GateArgs,
}

/// Arguments of `schedscope config validate`.
#[derive(Clone, Debug, Args)]
pub struct ConfigValidateArgs {
    /// KubeSchedulerConfiguration file, or - for standard input
    #[arg(value_name = "FILE")]
    pub file: PathBuf,
    /// Feature gate flags.
    #[command(flatten)]
    pub gates: GateArgs,
}

/// Runs the subcommand and returns the exit code.
pub(super) fn run(args: &ConfigArgs, program: &Program) -> anyhow::Result<u8> {
    match &args.command {
        ConfigCommand::View(args) => {
            let Some(config) = read(args.file.as_deref(), &args.gates, program)? else {
                return Ok(exit_code::INVALID_INPUT);
            };

            let text = match args.output {
                _ if args.changed => match view::diff(&config) {
                    diff if diff.is_empty() => "no differences from the default configuration\n".to_owned(),
                    diff => diff,
                },
                OutputFormat::Yaml => view::yaml(&config)?,
                OutputFormat::Json => data_text(args.output, &config.document.to_document())?,
                _ => view::table(&config),
            };
            print(&text)?;
        }
        ConfigCommand::Validate(args) => {
            let Some(config) = read(Some(&args.file), &args.gates, program)? else {
                return Ok(exit_code::INVALID_INPUT);
            };
            print(&view::summary(&config))?;
        }
    }

    Ok(exit_code::OK)
}

/// Loads a configuration, or the default if `file` is `None`, and prints its warnings. If it is invalid,
/// prints the errors and returns `None`.
fn read(file: Option<&Path>, gates: &GateArgs, program: &Program) -> anyhow::Result<Option<SchedulerConfig>> {
    print_version_warning(gates.select(None));
    match config_file::load(file, gates, program) {
        Ok(config) => {
            if !config.warnings.is_empty() {
                writeln!(stderr(), "{}", config.warnings)?;
            }
            Ok(Some(config))
        }
        Err(ConfigError::Input(error)) => Err(error.into()),
        Err(diagnostics) => {
            writeln!(stderr(), "{diagnostics}")?;
            Ok(None)
        }
    }
}
