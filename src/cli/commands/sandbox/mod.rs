//! `schedscope sandbox`, and `schedscope` alone: the console on a simulated cluster.

mod kubeconfig;
mod serve_api;

use std::net::SocketAddr;
use std::path::PathBuf;

use anyhow::Context as _;
use clap::Args;
use schedscope_input::Task;
use schedscope_session::spawn_sandbox;
use schedscope_tui::TuiOptions;

use crate::cli::console::loading::Loading;
use crate::cli::flags::{ConsoleArgs, InputArgs, RecordArgs, ScenarioArgs, file_only};
use crate::cli::program::Program;
use crate::cli::sources::scenario;
use crate::cli::sources::setup::{self, Recording, RunMode, Setup};
use crate::cli::{console, exit_code};

/// Arguments of `schedscope sandbox`.
#[derive(Clone, Debug, Args)]
pub struct SandboxArgs {
    /// The cluster to load. Defaults to the built-in sample.
    #[command(flatten)]
    pub input: InputArgs,
    /// The scenario to run.
    #[command(flatten)]
    pub scenario: ScenarioArgs,
    /// Recording flags.
    #[command(flatten)]
    pub record: RecordArgs,
    /// Flags for serving the sandbox as a Kubernetes API.
    #[command(flatten)]
    pub api: ServeApiArgs,
    /// Console flags.
    #[command(flatten)]
    pub console: ConsoleArgs,
}

/// Flags for serving the sandbox as a Kubernetes API.
#[derive(Clone, Debug, Default, Args)]
#[command(next_help_heading = "Serving the sandbox as a Kubernetes API")]
pub struct ServeApiArgs {
    /// Serve the sandbox as a Kubernetes API for kubectl and other clients on this loopback address, or on a
    /// free port if ADDR is omitted; simulated time starts at the current time and advances automatically
    #[arg(long, value_name = "ADDR", num_args = 0..=1, default_missing_value = "127.0.0.1:0")]
    pub serve_api: Option<SocketAddr>,
    /// Write the clients' kubeconfig to this file, readable only by you; defaults to
    /// schedscope/sandbox.kubeconfig under XDG_STATE_HOME, with a number if another sandbox uses that
    #[arg(long, value_name = "FILE", value_parser = file_only, requires = "serve_api")]
    pub kubeconfig_out: Option<PathBuf>,
    /// Serve without the console until interrupted, or until the scenario ends
    #[arg(long, requires = "serve_api")]
    pub no_console: bool,
    /// Disable the built-in scheduler and leave scheduling to a client, such as a real kube-scheduler
    #[arg(long, requires = "serve_api")]
    pub no_scheduler: bool,
    /// Start with simulated time and the built-in scheduler paused until resumed from the console
    #[arg(long, requires = "serve_api", conflicts_with = "no_console")]
    pub paused: bool,
    /// Speed of simulated time, as a multiple of real time; ten scheduling cycles run per simulated second
    #[arg(long, value_name = "N", requires = "serve_api", default_value_t = 1,
          value_parser = clap::value_parser!(u32).range(1..=10_000))]
    pub speed: u32,
}

/// Opens the console on files or a scenario, and returns the exit code.
pub(super) fn run(args: &SandboxArgs, program: &Program) -> anyhow::Result<u8> {
    if args.api.serve_api.is_some() {
        return serve_api::run(args, program);
    }
    let SandboxArgs { input, record, console, scenario, api: _ } = args;
    let Some(name) = &scenario.scenario else { return open_manifests(input, record, console, program) };
    let options = console::options(console, program)?;
    let file = scenario::load(name, input)?;
    check_before_recording(record, &options)?;
    let setup = scenario::build(&file, input, record, RunMode::Console, program)?;
    open(setup, Loading::new(&options), options, console)
}

/// Opens the console on files and returns the exit code.
pub(super) fn open_manifests(
    input: &InputArgs,
    record: &RecordArgs,
    console: &ConsoleArgs,
    program: &Program,
) -> anyhow::Result<u8> {
    // Validate everything before the terminal is initialized.
    let has_welcome = input.is_static_sample() && input.filenames.is_empty();
    let options = TuiOptions { has_welcome, ..console::options(console, program)? };
    check_before_recording(record, &options)?;

    let loading = Loading::new(&options);
    let progress = &|task: Task<'_>, total| loading.start(task, total);
    let setup = setup::build_with_progress(input, record, RunMode::Console, program, progress)?;
    open(setup, loading, options, console)
}

/// Fails if a recording is requested and the console cannot open, so that no file is left. Otherwise an error in the input
/// is more useful, and comes first.
fn check_before_recording(record: &RecordArgs, options: &TuiOptions) -> anyhow::Result<()> {
    if record.file.is_none() {
        return Ok(());
    }
    schedscope_tui::check(options.is_plain).map_err(|error| console::with_hint(&error))
}

fn open(setup: Setup, loading: Loading, options: TuiOptions, console: &ConsoleArgs) -> anyhow::Result<u8> {
    if !loading.is_shown() {
        schedscope_tui::check(options.is_plain).map_err(|error| console::with_hint(&error))?;
    }
    console::start_log(console, &options.log)?;
    for line in &setup.notes {
        tracing::info!(target: "load", "{line}");
    }
    let loaded = setup.load_messages();
    let source = setup.provenance.source.short_name().into();
    let session = spawn_sandbox(setup.sandbox, source, loaded, setup.recording_control)
        .context("starting the session")?;

    drop(loading);
    let reason = schedscope_tui::run(session, options).map_err(|error| console::with_hint(&error));
    // The session ended with the console, so the recorder receives no more input.
    setup.recorder.map(Recording::finish).transpose()?;
    Ok(exit_code::from_console(reason?))
}
