//! `schedscope recording save`: saves the history of a running or dead instance as a recording.

use std::fmt::Display;
use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, IsTerminal as _, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, ensure};
use clap::Args;
use schedscope_api::summary::counted;
use schedscope_api::time::human_duration;
use schedscope_cluster::connect;
use schedscope_cluster::download::Download;
use schedscope_cluster::exec_auth::Terminal;
use schedscope_recording::recorder::{new_file, remove_partial_file};
use schedscope_recording::{Compression, JoinError, JoinReport, Part, join};
use schedscope_session::flight::{SAVED, history_paths, open_segments};
use schedscope_session::serving::recording::RECORDING_PATH;
use schedscope_tui::commands::parse_duration;

use crate::cli::exit_code;
use crate::cli::flags::ConnectionArgs;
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
    #[arg(short = 'o', long, value_name = "FILE")]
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

/// The recordings to join, oldest first.
type Parts = Box<dyn Iterator<Item = Part<Box<dyn BufRead>>>>;

fn single(name: impl Display, reader: impl io::Read + 'static) -> Parts {
    let source: Box<dyn BufRead> = Box::new(BufReader::new(reader));
    Box::new(std::iter::once(Part { name: name.to_string(), source: Ok(source) }))
}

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
        let file = new_file(&args.output).with_context(|| name.to_string())?;
        save(args, file, Compression::from_file_name(&name))
            .inspect_err(|_| remove_partial_file(&args.output))?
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
    let (source, parts) = match (&args.from, &args.connection.server) {
        (Some(path), _) => (path.display().to_string(), open_path(args, path)),
        (None, Some(_)) => ("--server".to_owned(), request_over_https(args)),
        (None, None) => request_over_socket(args)?,
    };
    let parts = parts.with_context(|| source.clone())?;
    let mut report = match join(parts, BufWriter::new(sink), compression, SAVED) {
        Err(error @ JoinError::Empty) => return Err(error).context(source),
        result => result?,
    };
    // Files can be damaged, or have no end if their process is running or was killed. A transfer can be repeated.
    if args.from.is_none() {
        if let Some(damage) = report.damage.pop() {
            return Err(damage.into());
        }
        ensure!(
            !report.is_truncated,
            "{source}: the recording ended early; the log of the instance has the reason"
        );
    }
    Ok(report)
}

fn open_path(args: &SaveArgs, path: &Path) -> anyhow::Result<Parts> {
    if path.is_file() {
        ensure!(
            args.since.is_none() && args.previous.is_none(),
            "--since and --previous require a directory"
        );
        return Ok(single(path.display(), File::open(path)?));
    }
    let segments = open_segments(path, args.previous.unwrap_or(0), args.since.unwrap_or(Duration::MAX))?;
    Ok(Box::new(segments))
}

fn request_over_https(args: &SaveArgs) -> anyhow::Result<Parts> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let connection = connection::from_args(&args.connection);
    let client = runtime.block_on(async {
        let (config, _) = connect::configure(&connection).await?;
        connect::client(config, &connection, &Terminal::default()).await
    })?;
    let query = args.since.map(|since| format!("?since={}ms", since.as_millis())).unwrap_or_default();
    Ok(single("--server", Download::start(runtime, &client, &format!("{RECORDING_PATH}{query}"))?))
}

#[cfg(unix)]
fn request_over_socket(args: &SaveArgs) -> anyhow::Result<(String, anyhow::Result<Parts>)> {
    let path = crate::cli::console::socket::path(args.socket.as_ref())?;
    let recording =
        schedscope_tui::remote::save::RemoteRecording::request(&path, args.since.unwrap_or(Duration::MAX))
            .map_err(|error| {
                anyhow::anyhow!("{error}; `schedscope serve --console-socket` opens the socket")
            });
    Ok((path.display().to_string(), recording.map(|recording| single(path.display(), recording))))
}

#[cfg(not(unix))]
fn request_over_socket(_: &SaveArgs) -> anyhow::Result<(String, anyhow::Result<Parts>)> {
    anyhow::bail!("specify --from or --server")
}
