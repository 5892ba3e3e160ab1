//! Writes to standard output and standard error, and sanitizes text for a terminal.

pub(crate) mod comparison;
pub(crate) mod progress;
pub(crate) mod queued_output;
pub(crate) mod rejections;
pub(crate) mod report;
pub(crate) mod totals;

use std::io::{IsTerminal as _, Write as _, stderr, stdout};
#[cfg(unix)]
use std::os::fd::AsFd as Stream;
#[cfg(windows)]
use std::os::windows::io::AsHandle as Stream;
use std::sync::{Mutex, PoisonError};

use anyhow::Context as _;
use schedscope_analysis::document::{Detail, Document};
use schedscope_analysis::warnings;
use schedscope_api::ObjectStore;
use schedscope_api::hidden::is_hidden;
use schedscope_api::inventory::Inventory;
use schedscope_api::summary::LoadSummary;
use schedscope_api::text::clean;
use schedscope_scheduler::config::view::yaml_documents;
use serde::Serialize;

use crate::cli::flags::OutputFormat;
use crate::cli::output::queued_output::Output;

/// The least width to which text is wrapped.
const MIN_COLUMNS: usize = 20;

/// Returns the width of the terminal to which a stream is connected. Text for a file or a pipe is not wrapped.
pub(crate) fn columns_of(stream: impl Stream) -> Option<usize> {
    let (terminal_size::Width(columns), _) = terminal_size::terminal_size_of(stream)?;
    Some(usize::from(columns).max(MIN_COLUMNS))
}

/// Writes to standard output. A closed pipe is not an error.
pub(crate) fn print(text: &str) -> anyhow::Result<()> {
    try_print(text).map(drop)
}

/// Writes to standard output, and returns whether it is still open.
pub(crate) fn try_print(text: &str) -> anyhow::Result<bool> {
    let mut out = stdout().lock();
    match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        Err(error) if error.kind() == std::io::ErrorKind::BrokenPipe => Ok(false),
        other => other.map(|()| true).context("writing to standard output"),
    }
}

/// Prints a message to standard error, ignoring write errors. The text is sanitized, except for line feeds,
/// because it may quote files and arguments.
pub(crate) fn print_notice(text: &str) {
    Output::Stderr.write(format!("schedscope: {}\n", visible_lines(text)));
}

/// Prints the lines of rendered warnings to standard error, sanitized and ignoring write errors.
fn print_warnings(lines: &str) {
    Output::Stderr.write(visible_lines(lines));
}

/// Prints the warnings that do not depend on the objects of the input, for a command whose output has no warnings.
pub(crate) fn print_input_warnings(inventory: &Inventory) {
    let warnings = warnings::cluster_warnings(&ObjectStore::default(), inventory);

    let caveats = Document::build(Detail::Full, |out| warnings::write_caveats(out, &warnings));
    print_warnings(&caveats.to_text(columns_of(stderr())));
}

/// The text for standard error that waits for the end of a report, so that a terminal shows the answer first.
static AFTER_REPORT: Mutex<String> = Mutex::new(String::new());

/// Like [`print_warnings`], at the next [`end_report`].
pub(crate) fn print_after_report(lines: &str) {
    AFTER_REPORT.lock().unwrap_or_else(PoisonError::into_inner).push_str(lines);
}

/// Returns the number of rows that the waiting text takes on a small screen.
pub(crate) fn n_rows_after_report() -> usize {
    Document::from_lines(&AFTER_REPORT.lock().unwrap_or_else(PoisonError::into_inner)).n_screen_rows()
}

/// Prints what has waited for the end of a report. Every command ends with this, also if it fails.
pub(crate) fn end_report() {
    let lines = std::mem::take(&mut *AFTER_REPORT.lock().unwrap_or_else(PoisonError::into_inner));
    if !lines.is_empty() {
        print_warnings(&lines);
    }
}

/// Prints the load summary of a report, whose last line names the Kubernetes version.
pub(crate) fn print_summary_of_report(summary: LoadSummary) {
    print_summary(&LoadSummary { version: None, ..summary });
}

/// Prints the load summary to standard error, ignoring write errors.
pub(crate) fn print_summary(summary: &LoadSummary) {
    let hint = if summary.skipped_files > 0 { " (-v lists them)" } else { "" };
    Output::Stderr.write(format!("{}{hint}\n", visible(&summary.to_string())));
}

/// Sanitizes text from a manifest for a terminal. Piped output is sanitized too, because it may be displayed
/// later.
pub(crate) fn visible(text: &str) -> String {
    clean(text).into_owned()
}

/// Serializes a report as YAML if that is the format, and otherwise as JSON: pretty-printed on a terminal, or on one line.
pub(crate) fn data_text(format: OutputFormat, report: &impl Serialize) -> anyhow::Result<String> {
    if format == OutputFormat::Yaml {
        return Ok(yaml_documents([serde_json::to_value(report)?])?);
    }

    let text = if stdout().is_terminal() {
        serde_json::to_string_pretty(report)?
    } else {
        serde_json::to_string(report)?
    };
    Ok(visible_json(&text) + "\n")
}

/// Formats an error with its causes. A cause that the previous message already ends with is omitted.
pub(crate) fn error_chain(error: &anyhow::Error) -> String {
    let mut messages: Vec<String> = error.chain().map(ToString::to_string).collect();
    messages.dedup_by(|cause, previous| previous.ends_with(&format!(": {cause}")));
    messages.join(": ")
}

/// Sanitizes multi-line text for a terminal, keeping the line feeds.
pub(crate) fn visible_lines(text: &str) -> String {
    text.split('\n').map(visible).collect::<Vec<_>>().join("\n")
}

/// Escapes the control and invisible characters that serde_json leaves unescaped.
pub(crate) fn visible_json(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        if is_hidden(c) && c != '\n' {
            for unit in c.encode_utf16(&mut [0; 2]) {
                out.push_str(&format!("\\u{unit:04x}"));
            }
        } else {
            out.push(c);
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cause_that_is_part_of_a_message_is_not_repeated() {
        let error = anyhow::anyhow!("disk full").context("writing: disk full").context("a.rec");
        assert_eq!(error_chain(&error), "a.rec: writing: disk full");
    }
}
