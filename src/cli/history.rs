//! The flight recorder of `live` and `serve`: its flags, its start and its end.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use clap::Args;

use crate::api::Quantity;
use crate::cli::args::RecordArgs;
use crate::cli::output::print_notice;
use crate::cli::program::Program;
use crate::cli::{directories, setup};
use crate::cluster::engine::Engine;
use crate::debugger::breakpoints::Condition;
use crate::recording::{Header, HeaderError};
use crate::session::flight::{
    AutosaveSettings, DiskSettings, FlightRecorder, FlightSettings, RecordingFormat,
};
use crate::tui::commands::parse_duration;

/// The smallest size limit. A smaller one is probably a number without a unit.
const SIZE_MIN: u64 = 1 << 20;

/// Flags of the flight recorder.
#[derive(Clone, Debug, Args)]
#[command(next_help_heading = "Flight recorder")]
pub struct HistoryArgs {
    /// Memory for the history of recent inputs; 0 keeps no history
    #[arg(long, value_name = "SIZE", default_value = "256Mi", value_parser = parse_size)]
    pub history_memory: u64,
    /// How long inputs stay in the history
    #[arg(long, value_name = "DURATION", default_value = "15m", value_parser = parse_duration)]
    pub history_duration: Duration,
    /// Also write the history to this directory, so that it survives a crash
    #[arg(long, value_name = "DIR", conflicts_with = "redact")]
    pub history_dir: Option<PathBuf>,
    /// Size limit of the history in --history-dir; one process uses at most half of it
    #[arg(long, value_name = "SIZE", default_value = "1Gi", value_parser = parse_size)]
    pub history_disk: u64,
    /// Save the history, without pausing, when this breakpoint condition matches; can be repeated
    #[arg(long, value_name = "CONDITION", value_parser = Condition::parse)]
    pub autosave_when: Vec<Condition>,
    /// Directory for the recordings of --autosave-when and of a panic; defaults to --history-dir, or
    /// schedscope/recordings in XDG_STATE_HOME
    #[arg(long, value_name = "DIR")]
    pub autosave_dir: Option<PathBuf>,
    /// Minimum time between two saves by --autosave-when
    #[arg(long, value_name = "DURATION", default_value = "5m", value_parser = parse_duration)]
    pub autosave_interval: Duration,
    /// Number of automatic saves that are kept, for conditions and for panics each
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(u16).range(1..))]
    pub autosave_files: u16,
}

fn parse_size(text: &str) -> anyhow::Result<u64> {
    let bytes = u64::try_from(text.parse::<Quantity>()?.value()).ok();
    bytes
        .filter(|bytes| *bytes == 0 || *bytes >= SIZE_MIN)
        .context("expected at least 1Mi, such as 256Mi or 2Gi")
}

impl HistoryArgs {
    /// Checks the flags before anything is started.
    pub(super) fn validate(&self, record: &RecordArgs) -> anyhow::Result<()> {
        ensure!(self.history_duration >= Duration::from_secs(1), "--history-duration must be at least 1s");
        ensure!(self.history_disk > 0, "--history-disk must be at least 1Mi");
        let users = [
            ("--record", record.file.is_some()),
            ("--history-dir", self.history_dir.is_some()),
            ("--autosave-when", !self.autosave_when.is_empty()),
        ];
        if let Some((flag, _)) = users.iter().find(|(_, is_set)| *is_set && self.history_memory == 0) {
            bail!("{flag} is written from the history in memory: remove --history-memory=0");
        }
        ensure!(
            self.autosave_when.is_empty() || self.autosave_directory().is_some(),
            "--autosave-when: there is no home directory; set --autosave-dir"
        );
        Ok(())
    }

    fn autosave_directory(&self) -> Option<PathBuf> {
        let given = self.autosave_dir.clone().or_else(|| self.history_dir.clone());
        given.or_else(|| directories::state_file("recordings", &directories::environment))
    }

    /// Starts the flight recorder of `engine`, and `--record`. Returns `None` if no history is kept.
    pub(super) fn start(
        &self,
        record: &RecordArgs,
        header: Result<Header, HeaderError>,
        engine: &Engine,
        program: &Program,
    ) -> anyhow::Result<Option<FlightRecorder>> {
        if self.history_memory == 0 {
            return Ok(None);
        }
        let settings = FlightSettings {
            format: RecordingFormat {
                header: header.context("cannot keep a history; --history-memory=0 disables it")?,
                masking: setup::masking(record, program),
                redact_with: record.redact.then(|| program.registry.clone()),
            },
            memory: usize::try_from(self.history_memory).unwrap_or(usize::MAX),
            duration: self.history_duration,
            disk: self
                .history_dir
                .clone()
                .map(|directory| DiskSettings { directory, bytes_max: self.history_disk }),
            autosave: AutosaveSettings {
                triggers: self.autosave_when.clone(),
                directory: self.autosave_directory(),
                interval: self.autosave_interval,
                files_max: self.autosave_files.into(),
            },
        };
        let flight = FlightRecorder::start(settings, engine).context("--history-dir")?;
        record.file.as_deref().map(|file| flight.record(file)).transpose().context("--record")?;
        Ok(Some(flight))
    }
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
