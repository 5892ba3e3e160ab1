//! Console setup: appearance, logging, key bindings and terminal errors.

pub(crate) mod loading;
pub(crate) mod progress_file;
mod settings;
#[cfg(unix)]
pub(crate) mod socket;

use std::fs::OpenOptions;
use std::io::Write;
use std::sync::Arc;

use anyhow::Context as _;
use schedscope_api::text::clean;
use schedscope_tui::log_lines::LogRing;
use schedscope_tui::recovery::RecoveryOptions;
use schedscope_tui::settings::SettingsSource as _;
use schedscope_tui::{LessonOptions, TuiError, TuiOptions};
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;
use tracing_subscriber::{EnvFilter, Layer as _};

use crate::cli::console::settings::SettingsFiles;
use crate::cli::flags::ConsoleArgs;
use crate::cli::logging::log_filter;
use crate::cli::output::queued_output::{LogFile, Output};
use crate::cli::program::Program;

/// Builds the console options from the arguments and the environment. All of them are validated here, before
/// the terminal is initialized.
pub(crate) fn options(args: &ConsoleArgs, program: &Program) -> anyhow::Result<TuiOptions> {
    let files = SettingsFiles::new(args, &crate::cli::directories::environment)?;
    let appearance = files.read().map_err(|error| anyhow::anyhow!(error))?;
    Ok(TuiOptions {
        appearance,
        has_mouse: files.has_mouse,
        recovery: crate::cli::directories::journals()
            .map(|directory| RecoveryOptions { directory, is_journaling: files.has_journal }),
        source: Some(Arc::new(files)),
        is_plain: args.plain,
        has_welcome: false,
        lessons: Some(LessonOptions {
            registry: program.registry.clone(),
            progress: Arc::new(progress_file::ProgressFile::new()),
        }),
        log: LogRing::default(),
    })
}

/// Sends log lines to the console's log pane, and to a file if there is one.
pub(crate) fn start_log(args: &ConsoleArgs, ring: &LogRing) -> anyhow::Result<()> {
    let filter = || EnvFilter::try_new(&args.log).with_context(|| format!("--log: {:?}", args.log));
    let file = match &args.log_file {
        None => None,
        Some(path) => {
            let file = OpenOptions::new()
                .create(true)
                .append(true)
                .open(path)
                .with_context(|| format!("--log-file: opening {}", path.display()))?;
            let file = LogFile::start(file)?;
            let layer = tracing_subscriber::fmt::layer().with_ansi(false).with_writer(move || file);
            Some(layer.with_filter(filter()?))
        }
    };

    log_filter::registry()
        .with(ring.clone().with_filter(filter()?))
        .with(file)
        .try_init()
        .context("starting the log")
}

/// Sends log lines to standard error, for commands without a console.
pub(crate) fn start_plain_log(args: &ConsoleArgs) -> anyhow::Result<()> {
    // The kube client's logs duplicate this program's own messages.
    let filter = format!("kube_client=off,kube_runtime=off,{}", args.log);
    let filter = EnvFilter::try_new(filter).with_context(|| format!("--log: {:?}", args.log))?;
    let layer = tracing_subscriber::fmt::layer().with_ansi(false).with_writer(|| CleanLines);
    log_filter::registry().with(layer.with_filter(filter)).try_init().context("starting the log")
}

/// A writer to standard error that sanitizes lines, which may contain text from a cluster.
struct CleanLines;

impl Write for CleanLines {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        let text = String::from_utf8_lossy(bytes);
        Output::Stderr.write(format!("{}\n", clean(text.trim_end_matches('\n'))));
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

/// Adds a hint for the user to a console error.
pub(crate) fn with_hint(error: &TuiError) -> anyhow::Error {
    let hint = match error {
        TuiError::NotATerminal | TuiError::DumbTerminal | TuiError::LegacyConsole => {
            "; `--plain` prints lines of text instead of a screen, and `schedscope run` does not require a terminal"
        }
        TuiError::Io(_) | TuiError::LineTooLong | TuiError::ScriptFailed(_) => "",
    };
    anyhow::anyhow!("{error}{hint}")
}
