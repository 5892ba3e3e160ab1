//! `schedscope replay`: opens a recording in the console, or verifies it headless.

use std::io::Cursor;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail, ensure};
use clap::Args;
use schedscope_analysis::provenance::Provenance;
use schedscope_analysis::rerun::{FinishedRerun, Rerun, read_script};
use schedscope_analysis::wording::counted;
use schedscope_api::{KubernetesVersion, SelectedVersion, Str};
use schedscope_debugger::recorded::RecordedSession;
use schedscope_files::FileStamp;
use schedscope_recording::{CheckReport, Compression, Divergence, Gap, ReplayError, check};
use schedscope_session::{NavigateCommand, RecordCommand, SessionHandle, spawn_replay, spawn_replay_at};
use schedscope_tui::TuiError;
use serde::Serialize;

use crate::cli::configuration::recorded_release;
use crate::cli::flags::{ConsoleArgs, GateArgs, OutputFormat};
use crate::cli::output::{data_text, print, print_notice, visible};
use crate::cli::program::Program;
use crate::cli::sources::recorded_state::RecordedPosition;
use crate::cli::sources::recording_source::RecordingSource;
use crate::cli::{console, exit_code};

/// Arguments of `schedscope replay`.
#[derive(Clone, Debug, Args)]
#[command(
    after_help = "Exit codes of --check: 0 all decisions and states match the recording; 1 they match, but the recording is truncated; 2 the file cannot be read, is not a recording, or requires another version; \
                        3 the replay differs; 4 the recording is damaged."
)]
pub struct ReplayArgs {
    /// Replay headless and verify every decision and every state
    #[arg(long)]
    pub check: bool,
    /// Output format
    #[arg(short = 'o', long, value_name = "FORMAT", default_value = "text", value_parser = OutputFormat::parser(OutputFormat::BASIC), requires = "check")]
    pub output: OutputFormat,
    /// Recording file, --history-dir or built-in recording, optionally at a position T such as 03:10; `unsaved` is the last session that ended without saving; omit to list the built-in recordings
    #[arg(value_name = "FILE[@T]")]
    pub file: Option<PathBuf>,
    /// Open a rerun of the session with the scheduler of this Kubernetes version, instead of the recorded decisions
    #[arg(long, value_name = "VERSION", requires = "file")]
    pub kubernetes_version: Option<KubernetesVersion>,
    /// Console flags.
    #[command(flatten)]
    pub console: ConsoleArgs,
}

const SCHEMA: &str = "schedscope.dev/replay-check/v1";

/// Opens the console on a recording or verifies it, and returns the exit code.
pub(super) fn run(args: &ReplayArgs, program: &Program) -> anyhow::Result<u8> {
    let Some(file) = &args.file else {
        print(&list())?;
        return Ok(exit_code::OK);
    };

    let location = file.to_string_lossy();
    let has_position = !file.exists() && location.contains('@');
    if args.check || args.kubernetes_version.is_some() {
        ensure!(!has_position, "--check and --kubernetes-version use the whole recording: omit the position");
    } else if has_position || file.is_dir() {
        return open_console(&args.console, program, || start_at(&location, program));
    }

    let recorded = RecordingSource::find(file)?;
    match (args.check, other_version(args, &recorded)?) {
        (true, None) => verify(args, &recorded, program),
        (true, Some(version)) => bail!(
            "--kubernetes-version: --check verifies a recording against the release that made it. To compare its \
             decisions with {0}, run: schedscope whatif version {0} --rec FILE",
            version.cluster.version
        ),
        (false, version) => open_console(&args.console, program, || start(&recorded, version, program)),
    }
}

/// Returns the version of `--kubernetes-version`, unless the recording has that version.
fn other_version(args: &ReplayArgs, recorded: &RecordingSource) -> anyhow::Result<Option<SelectedVersion>> {
    let Some(flag) = args.kubernetes_version else { return Ok(None) };
    let is_recorded = recorded.header()?.version().is_some_and(|own| {
        [own.cluster.version, own.release].iter().any(|own| *own == flag || own.without_patch() == flag)
    });
    let flags = GateArgs { kubernetes_version: Some(flag), ..GateArgs::default() };
    Ok((!is_recorded).then(|| flags.select(None)))
}

/// Reruns a recording with the scheduler of another version.
fn rerun(
    recorded: &RecordingSource,
    version: SelectedVersion,
    program: &Program,
) -> anyhow::Result<RecordedSession> {
    let own = recorded.header()?.configuration(&|_| true)?;
    let config =
        recorded_release::configuration((&own.document, &own.gates), version, &GateArgs::default(), program)?;

    let script = read_script(&mut || recorded.open(), &program.registry)?;
    let rerun = Rerun::new(&script, &config, &program.registry)?;
    let (recording, FinishedRerun { limits, .. }) = rerun.record(Some(version), Compression::None)?;

    let warning = limits.warning(&format!("Kubernetes {}", version.cluster.version)).map(|it| it.message);
    limits.notes().iter().chain(&warning).for_each(|note| print_notice(note));
    Ok(RecordedSession::read(Cursor::new(recording))?)
}

fn list() -> String {
    let mut text = "Built-in recordings for `schedscope replay NAME`:\n".to_owned();
    for bundled in schedscope_bundled::recordings::ALL {
        text.push_str(&format!("  {:18} {}\n", bundled.name, bundled.description));
    }
    text
}

/// Starts a session at the beginning of the recording, or of its rerun for another `version`. A journal
/// starts at its end.
fn start(
    recorded: &RecordingSource,
    version: Option<SelectedVersion>,
    program: &Program,
) -> anyhow::Result<SessionHandle> {
    // The stamp precedes the read, so that a file that grows meanwhile is not replaced.
    let stamp = match recorded {
        RecordingSource::File(path) if version.is_none() => FileStamp::of(path),
        _ => None,
    };

    let (session, source) = match version {
        None => (recorded.open().and_then(RecordedSession::read).map_err(Into::into), recorded.name()),
        Some(version) => (rerun(recorded, version, program), format!("{} (rerun)", recorded.name())),
    };
    let session = session.with_context(|| recorded.name())?;

    let handle =
        spawn_replay(&session, &program.registry, Str::from(source)).with_context(|| recorded.name())?;
    if let Some(stamp) = stamp {
        handle.send(RecordCommand::SetOpenedFile(stamp));
    }
    if let RecordingSource::Journal(journal) = recorded {
        // From there, `:fork` continues the work.
        handle.send(NavigateCommand::ToBranch(session.final_branch));
        if let Err(error) = journal.set_opened() {
            print_notice(&format!("{}: {error}", journal.path.display()));
        }
    }
    Ok(handle)
}

/// Starts a session at `FILE@POSITION`, or at the end of a history directory.
fn start_at(location: &str, program: &Program) -> anyhow::Result<SessionHandle> {
    let mut recording = RecordedPosition::find(location)?;
    let (session, debugger) = recording.skipping_damage(|it| it.open_around(program))?;
    let at = recording.time.unwrap_or(debugger.target().now());
    let outage = recording.skipping_damage(|it| Ok(it.outage(at, program)?))?;

    let (first, last) = debugger.time_span();
    let is_excerpt =
        recording.index.segments().iter().any(|segment| segment.end < first || segment.start > last);
    let warning = match outage {
        Some(outage) => Some(format!("this is the state before a gap {outage}")),
        None if is_excerpt && !recording.index.has_rewinds() => {
            Some(format!("only {} to {} is open", first.to_rfc3339(), last.to_rfc3339()))
        }
        None => None,
    };

    let source = Str::from(recording.name.as_str());
    spawn_replay_at(&session, debugger, &program.registry, source, warning).context(recording.name)
}

/// Opens the console on the session that `start` returns, and returns the exit code.
fn open_console(
    args: &ConsoleArgs,
    program: &Program,
    start: impl FnOnce() -> anyhow::Result<SessionHandle>,
) -> anyhow::Result<u8> {
    // Validate everything before the terminal is initialized.
    let options = console::options(args, program)?;
    schedscope_tui::check(options.is_plain).map_err(|error| with_hint(&error))?;
    console::start_log(args, &options.log)?;
    let handle = start()?;

    let reason = schedscope_tui::run(handle, options).map_err(|error| with_hint(&error))?;
    Ok(exit_code::from_console(reason))
}

fn with_hint(error: &TuiError) -> anyhow::Error {
    match error {
        TuiError::NotATerminal | TuiError::DumbTerminal | TuiError::LegacyConsole => {
            anyhow::anyhow!("{error}; `schedscope replay --check` verifies a recording without a terminal")
        }
        TuiError::Io(_) | TuiError::LineTooLong | TuiError::ScriptFailed(_) => console::with_hint(error),
    }
}

/// Verifies the recording by replaying it, prints the result and returns the exit code.
fn verify(args: &ReplayArgs, recorded: &RecordingSource, program: &Program) -> anyhow::Result<u8> {
    let mut open = || recorded.open();
    let mut report = CheckReport::default();
    let outcome = check(&mut open, &program.registry, &mut report);
    let code = outcome.as_ref().err().map_or(exit_code::OK, exit_code::from_replay);
    let result = match code {
        exit_code::OK => "equal",
        exit_code::TRUNCATED => "cut",
        exit_code::DIVERGED => "differs",
        exit_code::CORRUPT => "damaged",
        _ => "unreadable",
    };

    let file = args.file.as_deref().unwrap_or(Path::new("")).display();
    if let Err(error) = &outcome {
        print_notice(&format!("{file}: {error}"));
    }
    // The error above already reports a header that cannot be read.
    let provenance = report
        .version
        .map(|version| Provenance::recorded(recorded.name(), report.has_only_observed, version));

    match args.output.text() {
        Some(_) if code == exit_code::INVALID_INPUT => {}
        Some(_) => {
            let source = provenance.map(|it| format!("\n{}\n", visible(&it.to_string()))).unwrap_or_default();
            print(&format!("{}\n{source}", line(&report, result)))?;
        }
        None => {
            let found = Report::new(&report, provenance, result, outcome.as_ref().err());
            print(&data_text(args.output, &found)?)?;
        }
    }
    Ok(code)
}

/// Formats a one-line summary of the check, and a line for each gap.
fn line(report: &CheckReport, result: &str) -> String {
    let mut text = format!("{result}: {} inputs", report.inputs);
    if report.compares_digests {
        let n_digests = usize::try_from(report.digests).unwrap_or(usize::MAX);
        text.push_str(&format!(", {} verified", counted(n_digests, "state digest")));
    } else if report.lines > 0 {
        text.push_str(", only decisions compared because this version uses a different state digest");
    }

    if report.snapshots > 0 {
        let n_snapshots = usize::try_from(report.snapshots).unwrap_or(usize::MAX);
        text.push_str(&format!(", {} restored", counted(n_snapshots, "snapshot")));
    }
    if !report.gaps.is_empty() {
        text.push_str(&format!(", {}", counted(report.gaps.len(), "gap")));
    }

    match &report.end {
        Some(reason) => text.push_str(&format!("; the recording ends: {reason}")),
        None => text.push_str("; the recording has no end marker"),
    }
    for (at, gap) in &report.gaps {
        text.push_str(&format!("\ngap before {}: {gap}", at.to_rfc3339()));
    }
    text
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Report<'a> {
    schema: &'static str,
    result: &'static str,
    #[serde(flatten)]
    provenance: Option<Provenance>,
    lines: u64,
    inputs: u64,
    state_comparisons: u64,
    snapshots: u64,
    gaps: Vec<GapReport>,
    rewinds: u64,
    marks: u64,
    last_time: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    end: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    divergence: Option<DivergenceReport>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct GapReport {
    /// The time at which the recording resumes.
    until: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    lost_inputs: Option<u64>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct DivergenceReport {
    input: u64,
    component: String,
    recorded: String,
    found: String,
    equal_after_input: u64,
}

impl<'a> Report<'a> {
    fn new(
        report: &'a CheckReport,
        provenance: Option<Provenance>,
        result: &'static str,
        error: Option<&ReplayError>,
    ) -> Self {
        let divergence = match error {
            Some(ReplayError::Diverged(divergence)) => DivergenceReport::new(divergence),
            _ => None,
        };
        let gaps = report.gaps.iter().map(|(at, gap)| GapReport {
            until: at.to_rfc3339_nanos(),
            lost_inputs: if let Gap::Lost(count) = gap { Some(*count) } else { None },
        });

        Self {
            schema: SCHEMA,
            result,
            provenance,
            lines: report.lines,
            inputs: report.inputs,
            state_comparisons: report.digests,
            snapshots: report.snapshots,
            gaps: gaps.collect(),
            rewinds: report.rewinds,
            marks: report.marks,
            last_time: report.last.to_rfc3339_nanos(),
            end: report.end.as_deref(),
            error: error.map(ToString::to_string),
            divergence,
        }
    }
}

impl DivergenceReport {
    fn new(divergence: &Divergence) -> Option<Self> {
        Some(match divergence {
            Divergence::Decision { input, recorded, found_checksum, .. } => {
                let text =
                    |check: &Option<u32>| check.map(|check| format!("{check:08x}")).unwrap_or_default();
                Self {
                    input: *input,
                    component: "decisions".to_owned(),
                    recorded: text(recorded),
                    found: text(found_checksum),
                    equal_after_input: input - 1,
                }
            }
            Divergence::Component { input, component, recorded, found, since, .. } => Self {
                input: *input,
                component: component.clone(),
                recorded: format!("{recorded:016x}"),
                found: format!("{found:016x}"),
                equal_after_input: *since,
            },
            Divergence::Snapshot { input, component, recorded, found, .. } => Self {
                input: *input,
                component: format!("snapshot {component}"),
                recorded: format!("{recorded:016x}"),
                found: format!("{found:016x}"),
                equal_after_input: *input,
            },
            Divergence::Invalid { .. } => return None,
            Divergence::Count { recorded, found } => Self {
                input: *found,
                component: "inputs".to_owned(),
                recorded: recorded.to_string(),
                found: found.to_string(),
                equal_after_input: *found,
            },
        })
    }
}
