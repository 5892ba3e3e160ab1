//! Starts and ends the flight recorder of `live` and `serve`.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use schedscope_cluster::engine::Engine;
use schedscope_recording::{Header, HeaderError, Masking, Placeholders};
use schedscope_session::flight::{
    AutosaveSettings, DiskSettings, FlightRecorder, FlightSettings, RecordingFormat,
};

use crate::cli::directories;
use crate::cli::flags::{HistoryArgs, RecordArgs};
use crate::cli::output::print_notice;
use crate::cli::program::Program;
use crate::cli::sources::setup;

/// Checks the flags before anything is started.
pub(super) fn validate(args: &HistoryArgs, record: &RecordArgs) -> anyhow::Result<()> {
    ensure!(args.history_duration >= Duration::from_secs(1), "--history-duration must be at least 1s");
    ensure!(args.history_disk > 0, "--history-disk must be at least 1Mi");
    let users = [
        ("--record", record.file.is_some()),
        ("--history-dir", args.history_dir.is_some()),
        ("--autosave-when", !args.autosave_when.is_empty()),
    ];
    if let Some((flag, _)) = users.iter().find(|(_, is_set)| *is_set && args.history_memory == 0) {
        bail!("{flag} is written from the history in memory: remove --history-memory=0");
    }
    ensure!(
        args.autosave_when.is_empty() || autosave_directory(args).is_some(),
        "--autosave-when: there is no home directory; set --autosave-dir"
    );
    Ok(())
}

fn autosave_directory(args: &HistoryArgs) -> Option<PathBuf> {
    let given = args.autosave_dir.clone().or_else(|| args.history_dir.clone());
    given.or_else(|| directories::state_file("recordings", &directories::environment))
}

/// Starts the flight recorder of `engine`, and `--record`. Returns `None` if no history is kept.
pub(super) fn start(
    args: &HistoryArgs,
    record: &RecordArgs,
    header: Result<Header, HeaderError>,
    engine: &Engine,
    program: &Program,
) -> anyhow::Result<Option<FlightRecorder>> {
    if args.history_memory == 0 {
        return Ok(None);
    }

    let settings = FlightSettings {
        format: RecordingFormat {
            header: header.context("cannot keep a history; --history-memory=0 disables it")?,
            masking: Masking {
                placeholders: Placeholders::with_random_key()?,
                ..setup::masking(record, program)
            },
            redact_with: record.redact.then(|| program.registry.clone()),
        },
        memory: usize::try_from(args.history_memory).unwrap_or(usize::MAX),
        duration: args.history_duration,
        disk: args
            .history_dir
            .clone()
            .map(|directory| DiskSettings { directory, bytes_max: args.history_disk }),
        autosave: AutosaveSettings {
            triggers: args.autosave_when.clone(),
            directory: autosave_directory(args),
            interval: args.autosave_interval,
            files_max: args.autosave_files.into(),
        },
    };

    let flight = FlightRecorder::start(settings, engine).context("starting the flight recorder")?;
    if let Some(file) = record.file.as_deref() {
        flight.record(file).context("--record")?;
    }
    Ok(Some(flight))
}

/// Waits until the outputs of an ended session are written, and prints a summary of its recording.
pub(super) fn finish(flight: Option<&FlightRecorder>) -> anyhow::Result<()> {
    let Some(status) = flight.map(FlightRecorder::finish).transpose()?.flatten() else { return Ok(()) };
    let lost = match status.loss.inputs {
        0 => String::new(),
        n => format!("; {n} more were lost because the file could not be written in time"),
    };
    print_notice(&format!("recorded {} inputs to {}{lost}", status.stats.inputs, status.name));
    Ok(())
}
