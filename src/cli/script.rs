//! Runs conformance scripts, whose commands also generate kube-scheduler's reference output. The result is
//! printed, or recorded and opened in the console.

use std::io::Cursor;
use std::path::Path;

use anyhow::Context as _;

use crate::analysis::whatif::reconfigured_replay::SharedBuffer;
use crate::api::Str;
use crate::cli::args::{InputArgs, SandboxArgs, ScriptArgs};
use crate::cli::conformance::command;
use crate::cli::conformance::run::run_recorded;
use crate::cli::input::ConfinedReader;
use crate::cli::program::Program;
use crate::cli::{console, exit_code, input};
use crate::debugger::recorded::RecordedSession;
use crate::recording::Header;
use crate::recording::files::BaseDirectory;
use crate::recording::recorder::{Recorder, RecorderOptions};
use crate::session::spawn_replay;
use crate::testkit::plugins as test_plugins;
use crate::tui;

/// Returns the arguments of `conformance run` for `--script` and `-f`.
pub(super) fn arguments(script: &Path, directory: &Path, input: &InputArgs) -> ScriptArgs {
    ScriptArgs {
        script: script.to_owned(),
        config: input.config.clone(),
        gates: input.gates.clone(),
        directory: directory.to_owned(),
    }
}

/// Records a script run and opens the console on the recording, which the user can fork at any position.
/// Returns the exit code.
pub(super) fn open_console(
    script: &Path,
    directory: &Path,
    args: &SandboxArgs,
    program: &Program,
) -> anyhow::Result<u8> {
    let options = console::options(&args.console)?;
    let sources = command::script_sources(&arguments(script, directory, &args.input))?;
    let text = input::read_file(script)?.text;
    let reader = ConfinedReader::new(BaseDirectory::new(directory));
    let read_file = |name: &str| reader.read(name).map_err(Into::into);
    let buffer = SharedBuffer::default();
    let mut recorder = None;
    let name = script.file_name().map_or_else(|| "script".to_owned(), |it| it.to_string_lossy().into_owned());
    let result = run_recorded(&sources, &text, &read_file, &mut |_| {}, &mut |config, options, start| {
        let started =
            Header::new(config, options, start, &name).map_err(anyhow::Error::from).and_then(|header| {
                Ok(Recorder::start(Box::new(buffer.clone()), &header, RecorderOptions::default())?)
            });
        let mut input_log = None;
        recorder = Some(started.map(|(recorder, log)| {
            input_log = Some(log);
            recorder
        }));
        input_log
    });
    let recorder = recorder.transpose().context("cannot store the session history")?;
    result?;
    recorder.map(Recorder::finish).transpose()?;
    tui::check(options.is_plain).map_err(|error| console::with_hint(&error))?;
    let session = RecordedSession::read(Cursor::new(buffer.take())).context("reading the session history")?;
    let mut registry = program.registry.clone();
    test_plugins::register(&mut registry, &test_plugins::Calls::default())?;
    console::start_log(&args.console, &options.log)?;
    let handle = spawn_replay(&session, &registry, Str::from(name)).context("starting the session")?;
    Ok(exit_code::from_console(tui::run(handle, options).map_err(|error| console::with_hint(&error))?))
}
