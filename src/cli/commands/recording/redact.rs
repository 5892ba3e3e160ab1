//! `schedscope recording redact`: pseudonymizes a recording without changing its decisions.

use std::path::PathBuf;

use anyhow::Context as _;
use clap::Args;
use schedscope_files::Output;
use schedscope_recording::{Compression, REDACTION_NOTICE, RedactError, redact};

use crate::cli::exit_code;
use crate::cli::output::{print, print_notice};
use crate::cli::program::Program;
use crate::cli::sources::recording_source::RecordingSource;

/// Arguments of `schedscope recording redact`.
#[derive(Clone, Debug, Args)]
#[command(
    after_help = "Exit codes: 0 written; 1 written up to where the original is truncated; 2 nothing written."
)]
pub struct RedactArgs {
    /// Recording file, or the name of a built-in recording
    #[arg(value_name = "IN")]
    pub input: PathBuf,
    /// New file for the redacted recording (.rec, or .rec.zst for compression)
    #[arg(value_name = "OUT")]
    pub output: PathBuf,
}

/// Redacts the recording, prints which information remains and returns the exit code.
pub(super) fn run(args: &RedactArgs, program: &Program) -> anyhow::Result<u8> {
    let input = args.input.display();
    let output = args.output.display();

    let source = RecordingSource::find(&args.input)?;
    let mut open = || source.open();
    let staged = Output::new(&args.output).begin()?;
    let compression = Compression::from_file_name(&args.output.to_string_lossy());

    let report = match redact(&mut open, &mut || staged.writer(), compression, &program.registry) {
        Err(error @ RedactError::Write(_)) => return Err(error.into()),
        result => result.with_context(|| input.to_string())?,
    };
    staged.commit()?;

    let mut text = format!(
        "{output}: {} words and {} uids replaced; for all {} inputs, the decisions are unchanged\nwhat remains:\n",
        report.words, report.uids, report.inputs
    );
    for notice in REDACTION_NOTICE {
        text.push_str(&format!("- {notice}\n"));
    }
    print(&text)?;

    Ok(match report.truncation {
        None => exit_code::OK,
        Some(truncation) => {
            print_notice(&format!("{input}: {truncation}"));
            exit_code::TRUNCATED
        }
    })
}
