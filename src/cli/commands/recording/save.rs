//! `schedscope recording save`: saves the history of a running or dead instance as a recording.

use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, IsTerminal as _, Read, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, ensure};
use clap::Args;
use schedscope_api::summary::counted;
use schedscope_api::time::human_duration;
use schedscope_cluster::connect;
use schedscope_cluster::download::Download;
use schedscope_cluster::login::Login;
use schedscope_files::Output;
use schedscope_recording::{Compression, JoinError, JoinReport, Part, join};
use schedscope_session::flight::{SAVED, history_paths, open_segments};
use schedscope_session::serving::recording::RECORDING_PATH;
use schedscope_tui::commands::parse_duration;

use crate::cli::exit_code;
use crate::cli::flags::{ConnectionArgs, output_path};
use crate::cli::output::print_notice;
use crate::cli::sources::connection;

/// Arguments of `schedscope recording save`.
#[derive(Clone, Debug, Args)]
#[command(
    after_help = "Exit codes: 0 saved; 1 saved without the unreadable parts of damaged files; 2 nothing was saved, or standard output is incomplete.",
    mut_group("ConnectionArgs", |group| group.requires("server")),
    mut_arg("server", |arg| arg.help("HTTPS address of a running `serve`, such as https://127.0.0.1:10259"))
)]
pub struct SaveArgs {
    /// New file to write (.rec, or .rec.zst for compression); - writes to standard output, compressed
    #[arg(short = 'o', long, value_name = "FILE|-", value_parser = output_path)]
    pub output: PathBuf,
    /// Save only the segments that cover this much time before the end of the history; by default, all
    #[arg(long, value_name = "DURATION", value_parser = parse_duration)]
    pub since: Option<std::time::Duration>,
    /// Console socket of a running `serve`; defaults to schedscope/console.sock in XDG_RUNTIME_DIR
    #[arg(long, value_name = "PATH", conflicts_with_all = ["from", "server"])]
    #[cfg(unix)]
    pub socket: Option<PathBuf>,
    /// Read the --history-dir of a running or dead instance, or one recording in it
    #[arg(long, value_name = "PATH", conflicts_with = "server")]
    pub from: Option<PathBuf>,
    /// With --from, read the history of the Nth process before the latest one
    #[arg(long, value_name = "N", requires = "from", num_args = 0..=1, default_missing_value = "1")]
    pub previous: Option<usize>,
    /// Flags for the HTTPS endpoint of a running `serve`, whose address is `--server`.
    #[command(flatten)]
    pub connection: ConnectionArgs,
}

/// Maximum number of bytes that are read after the end record of a transfer.
const MAX_TRAILER_BYTES: u64 = 16 << 20;

/// The recordings to join, oldest first.
type Parts = Box<dyn Iterator<Item = Part<Box<dyn BufRead>>>>;

/// A recording that a running instance sends.
type Transfer = Box<dyn Read>;

/// Saves the recording, prints a summary and returns the exit code.
pub(super) fn run(args: &SaveArgs) -> anyhow::Result<u8> {
    let is_stdout = args.output == Path::new("-");
    ensure!(
        !is_stdout || !io::stdout().is_terminal(),
        "standard output is a terminal: redirect it to a file, and use kubectl exec without -t"
    );

    let name = if is_stdout { "standard output".into() } else { args.output.to_string_lossy() };
    let report = if is_stdout {
        save(args, io::stdout().lock(), Compression::Zstd)?
    } else {
        Output::new(&args.output).write_with(|out| save(args, out, Compression::from_file_name(&name)))?
    };

    for damage in &report.damage {
        print_notice(&format!("{damage}; the rest of this file is omitted"));
    }
    let count = |n: u64, noun| counted(usize::try_from(n).unwrap_or(usize::MAX), noun);
    let gaps = if report.gaps == 0 { String::new() } else { format!(", with {}", count(report.gaps, "gap")) };
    print_notice(&format!(
        "saved {} to {name}: {} up to {}{gaps}",
        count(report.inputs, "input"),
        human_duration(report.last.saturating_since(report.start)),
        report.last.to_rfc3339(),
    ));

    let n_later = args.previous.unwrap_or(0) + 1;
    if let Some(directory) = args.from.as_ref().filter(|path| path.is_dir())
        && args.since.is_none_or(|since| since > report.last.saturating_since(report.start))
        && history_paths(directory)?.len() > n_later
    {
        print_notice(&format!(
            "the history before a restart is not included: save it with --previous {n_later}"
        ));
    }

    Ok(if report.damage.is_empty() { exit_code::OK } else { exit_code::TRUNCATED })
}

fn save(args: &SaveArgs, sink: impl Write, compression: Compression) -> anyhow::Result<JoinReport> {
    let (source, transfer) = match (&args.from, &args.connection.server) {
        (Some(path), _) => {
            let source = path.display().to_string();
            let parts = open_path(args, path).with_context(|| source.clone())?;
            return join_parts(parts, &source, sink, compression);
        }
        (None, Some(_)) => ("--server".to_owned(), request_over_https(args)),
        (None, None) => request_over_socket(args)?,
    };

    let mut transfer = BufReader::new(transfer.with_context(|| source.clone())?);
    let part = Part { name: source.clone(), source: Ok(&mut transfer) };
    let mut report = join_parts([part], &source, sink, compression)?;

    // Files can be damaged, or have no end if their process is running or was killed. A transfer can be repeated.
    if let Some(damage) = report.damage.pop() {
        return Err(damage.into());
    }
    ensure!(
        !report.is_truncated,
        "{source}: the recording ended early; the log of the instance has the reason"
    );

    // The instance logs a transfer as complete only if it is read to its end.
    if let Err(error) = io::copy(&mut transfer.take(MAX_TRAILER_BYTES), &mut io::sink()) {
        print_notice(&format!("{source}: the connection failed after the end of the recording: {error}"));
    }
    Ok(report)
}

fn join_parts(
    parts: impl IntoIterator<Item = Part<impl BufRead>>,
    source: &str,
    sink: impl Write,
    compression: Compression,
) -> anyhow::Result<JoinReport> {
    match join(parts, BufWriter::new(sink), compression, SAVED) {
        Err(error @ JoinError::Empty) => Err(error).context(source.to_owned()),
        result => Ok(result?),
    }
}

fn open_path(args: &SaveArgs, path: &Path) -> anyhow::Result<Parts> {
    if path.is_file() {
        ensure!(
            args.since.is_none() && args.previous.is_none(),
            "--since and --previous require a directory"
        );
        let file: Box<dyn BufRead> = Box::new(BufReader::new(File::open(path)?));
        return Ok(Box::new(std::iter::once(Part { name: path.display().to_string(), source: Ok(file) })));
    }
    let segments = open_segments(path, args.previous.unwrap_or(0), args.since.unwrap_or(Duration::MAX))?;
    Ok(Box::new(segments))
}

fn request_over_https(args: &SaveArgs) -> anyhow::Result<Transfer> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let connection = connection::from_args(&args.connection);
    let client = runtime.block_on(async {
        let (config, _) = connect::configure(&connection)?;
        connect::client(config, &Login::default()).await
    })?;
    let query = args.since.map(|since| format!("?since={}ms", since.as_millis())).unwrap_or_default();
    Ok(Box::new(Download::start(runtime, &client, &format!("{RECORDING_PATH}{query}"))?))
}

#[cfg(unix)]
fn request_over_socket(args: &SaveArgs) -> anyhow::Result<(String, anyhow::Result<Transfer>)> {
    let path = crate::cli::console::socket::path(args.socket.as_ref())?;
    let recording =
        schedscope_tui::remote::save::RemoteRecording::request(&path, args.since.unwrap_or(Duration::MAX))
            .map_err(|error| {
                anyhow::anyhow!("{error}; `schedscope serve --console-socket` opens the socket")
            });
    Ok((path.display().to_string(), recording.map(|recording| Box::new(recording) as Transfer)))
}

#[cfg(not(unix))]
fn request_over_socket(_: &SaveArgs) -> anyhow::Result<(String, anyhow::Result<Transfer>)> {
    anyhow::bail!("specify --from or --server")
}
