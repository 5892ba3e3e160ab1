//! Runs conformance scripts, whose commands also generate kube-scheduler's reference output. The result is
//! printed, or recorded and opened in the console.

use std::io::Cursor;
use std::path::Path;

use anyhow::Context as _;

use crate::analysis::whatif::reconfigured_replay::Memory;
use crate::api::Str;
use crate::cli::args::{RunArgs, SandboxArgs, ScriptArgs};
use crate::cli::conformance::command;
use crate::cli::conformance::run::run_recorded;
use crate::cli::input::ConfinedReader;
use crate::cli::{Main, config, console, exit};
use crate::debugger::replay::RecordedSession;
use crate::recording::Header;
use crate::recording::files::BaseDirectory;
use crate::recording::recorder::{Recorder, RecorderOptions};
use crate::session::spawn_replay;
use crate::testkit::plugins as test_plugins;
use crate::tui;
use crate::tui::ExitReason;

/// Runs a script, prints the result of each command and returns the exit code.
pub(super) fn run(script: &Path, directory: &Path, args: &RunArgs) -> anyhow::Result<u8> {
    command::run(&ScriptArgs {
        script: script.to_owned(),
        config: args.input.config.clone(),
        gates: args.input.gates.clone(),
        directory: directory.to_owned(),
    })
}

/// Records a script run and opens the console on the recording, which the user can fork at any position.
/// Returns the exit code.
pub(super) fn show(
    script: &Path,
    directory: &Path,
    args: &SandboxArgs,
    program: &Main,
) -> anyhow::Result<u8> {
    let options = console::options(&args.console)?;
    let of = ScriptArgs {
        script: script.to_owned(),
        config: args.input.config.clone(),
        gates: args.input.gates.clone(),
        directory: directory.to_owned(),
    };
    let sources = command::script_sources(&of)?;
    let text = config::read_file(script)?.text;
    let reader = ConfinedReader::new(BaseDirectory::new(directory));
    let read_file = |name: &str| reader.read(name).map_err(|error| error.to_string());
    let memory = Memory::default();
    let mut recorder = None;
    let mut wrong = None;
    let name = script.file_name().map_or_else(|| "script".to_owned(), |it| it.to_string_lossy().into_owned());
    let played = run_recorded(&sources, &text, &read_file, &mut |_| {}, &mut |config, options, start| {
        let started =
            Header::new(config, options, start, &name).map_err(anyhow::Error::from).and_then(|header| {
                let sink = Box::new(memory.clone());
                Ok(Recorder::start(sink, &header, RecorderOptions::default())?)
            });
        match started {
            Ok((started, tap)) => {
                recorder = Some(started);
                Some(tap)
            }
            Err(error) => {
                wrong = Some(error);
                None
            }
        }
    });
    if let Some(error) = wrong {
        return Err(error.context("cannot store the session history"));
    }
    played?;
    if let Some(recorder) = recorder {
        recorder.finish()?;
    }
    tui::check(options.is_plain).map_err(|error| console::explain(&error))?;
    let session = RecordedSession::read(Cursor::new(memory.take())).context("reading the session history")?;
    let mut registry = program.registry().clone();
    test_plugins::register(&mut registry, &test_plugins::Calls::default())?;
    console::start_log(&args.console, &options.log)?;
    let handle = spawn_replay(&session, &registry, Str::from(name)).context("starting the session")?;
    match tui::run(handle, options).map_err(|error| console::explain(&error))? {
        ExitReason::Quit | ExitReason::TerminalGone => Ok(exit::OK),
        ExitReason::Signal(number) => Ok(exit::SIGNAL.saturating_add(u8::try_from(number).unwrap_or(0))),
    }
}
