//! `schedscope recording save`: saves the history of a running or dead instance as a recording.

use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, IsTerminal as _, Write};
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, ensure};

use crate::api::summary::counted;
use crate::api::time::human_duration;
use crate::cli::args::SaveArgs;
use crate::cli::output::print_notice;
use crate::cli::{connection, exit_code};
use crate::cluster::connect;
use crate::cluster::download::Download;
use crate::cluster::exec_auth::Terminal;
use crate::recording::recorder::{new_file, remove_partial_file};
use crate::recording::{Compression, JoinReport, join};
use crate::session::flight::{SAVED, open_segments};
use crate::session::serving::recording::RECORDING_PATH;

/// The recordings to join, oldest first.
type Parts = Box<dyn Iterator<Item = io::Result<Box<dyn BufRead>>>>;

fn single(reader: impl io::Read + 'static) -> Parts {
    Box::new(std::iter::once(Ok(Box::new(BufReader::new(reader)) as Box<dyn BufRead>)))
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
    let count = |n: u64, noun| counted(usize::try_from(n).unwrap_or(usize::MAX), noun);
    let gaps = if report.gaps == 0 { String::new() } else { format!(", with {}", count(report.gaps, "gap")) };
    print_notice(&format!(
        "saved {} to {name}: {} up to {}{gaps}",
        count(report.inputs, "input"),
        human_duration(report.last.saturating_since(report.start)),
        report.last.to_rfc3339(),
    ));
    Ok(exit_code::OK)
}

fn save(args: &SaveArgs, sink: impl Write, compression: Compression) -> anyhow::Result<JoinReport> {
    let (source, parts) = match (&args.from, &args.connection.server) {
        (Some(path), _) => (path.display().to_string(), open_path(args, path)),
        (None, Some(_)) => ("--server".to_owned(), request_over_https(args)),
        (None, None) => request_over_socket(args)?,
    };
    let joined = parts.and_then(|parts| Ok(join(parts, BufWriter::new(sink), compression, SAVED)?));
    let report = joined.with_context(|| source.clone())?;
    // Only the files of a process that is running or was killed have no end.
    ensure!(
        args.from.is_some() || !report.is_truncated,
        "{source}: the recording ended early; the log of the instance has the reason"
    );
    Ok(report)
}

fn open_path(args: &SaveArgs, path: &Path) -> anyhow::Result<Parts> {
    if path.is_file() {
        ensure!(
            args.since.is_none() && args.previous.is_none(),
            "--since and --previous require a directory"
        );
        return Ok(single(File::open(path)?));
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
    Ok(single(Download::start(runtime, &client, &format!("{RECORDING_PATH}{query}"))?))
}

#[cfg(unix)]
fn request_over_socket(args: &SaveArgs) -> anyhow::Result<(String, anyhow::Result<Parts>)> {
    let path = crate::cli::attach::socket(args.socket.as_ref())?;
    let recording =
        crate::tui::remote::save::RemoteRecording::request(&path, args.since.unwrap_or(Duration::MAX))
            .map_err(|error| {
                anyhow::anyhow!("{error}; `schedscope serve --console-socket` opens the socket")
            });
    Ok((path.display().to_string(), recording.map(single)))
}

#[cfg(not(unix))]
fn request_over_socket(_: &SaveArgs) -> anyhow::Result<(String, anyhow::Result<Parts>)> {
    anyhow::bail!("specify --from or --server")
}
