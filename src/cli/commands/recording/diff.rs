//! `schedscope recording diff`: compares two recordings.

use std::io::stdout;
use std::path::PathBuf;
use std::sync::Arc;

use anyhow::Context as _;
use clap::Args;
use schedscope_analysis::compare::json::{candidate_document, difference_document};
use schedscope_analysis::compare::{Candidate, ComparisonReport, write_difference};
use schedscope_analysis::document::{Detail, Document};
use schedscope_analysis::warnings::{self, cluster_warnings};
use schedscope_api::ObjectStore;
use schedscope_api::inventory::{InputPart, Inventory};
use schedscope_recording::comparison::compare;
use serde_json::json;

use crate::cli::exit_code;
use crate::cli::flags::OutputFormat;
use crate::cli::output::comparison::series_csv;
use crate::cli::output::{columns_of, data_text, print, print_input_warnings};
use crate::cli::program::Program;
use crate::cli::sources::recording_source::RecordingSource;

/// Arguments of `schedscope recording diff`.
#[derive(Clone, Debug, Args)]
#[command(
    after_help = "Exit codes: 0 all pods have the same outcome; 1 some differ; 2 a file cannot be read; 3 none differ, but a recording is truncated."
)]
pub struct DiffArgs {
    /// Output format
    #[arg(short = 'o', long, value_name = "FORMAT", default_value = "text", value_parser = OutputFormat::parser(OutputFormat::OF_DIFF))]
    pub output: OutputFormat,
    /// First recording: a file, or the name of a built-in recording
    #[arg(value_name = "A")]
    pub a: PathBuf,
    /// Second recording
    #[arg(value_name = "B")]
    pub b: PathBuf,
}

/// Runs the comparison, prints it and returns the exit code.
pub(super) fn run(args: &DiffArgs, program: &Program) -> anyhow::Result<u8> {
    let a = RecordingSource::find(&args.a)?;
    let b = RecordingSource::find(&args.b)?;
    let (comparison, [run_a, run_b]) = compare(&mut || a.open(), &mut || b.open(), &program.registry)
        .with_context(|| format!("comparing {} with {}", args.a.display(), args.b.display()))?;

    let candidates =
        [("A", run_a), ("B", run_b)].map(|(name, run)| Candidate::new(name, Arc::new(run), Vec::new()));
    let report = ComparisonReport::new("RECORDING", candidates.into());

    let mut inventory = Inventory::default();
    for recording in [&a, &b] {
        let index = recording.index()?;
        inventory.ignored.extend(index.damage_at_end().map(|it| it.ignored(InputPart::RecordingEnd)));
    }
    let warnings = cluster_warnings(&ObjectStore::default(), &inventory);

    let headers = [a.header()?, b.header()?];
    let releases = [headers[0].release()?, headers[1].release()?];
    let a = a.provenance()?;
    let b = b.provenance()?;

    let text = match args.output.text() {
        Some(_) => {
            let document = Document::build(Detail::Normal, |out| {
                report.write_totals(out);
                report.placements().write_workloads(out);
                write_difference(out, &comparison, releases);

                out.gap();
                out.paragraph(format!("A: {a}"));
                out.paragraph(format!("B: {b}"));
            });
            document.to_text(columns_of(stdout()))
        }
        None if args.output == OutputFormat::Csv => series_csv(&report)?,
        None => {
            let mut document = difference_document(&comparison, releases);
            document["totals"] = report.candidates.iter().map(|it| candidate_document(&report, it)).collect();
            document["recordings"] = json!({"a": a, "b": b});
            document["warnings"] =
                serde_json::to_value(warnings::WarningsDocument::from(&warnings))?["warnings"].take();
            data_text(args.output, &document)?
        }
    };
    print(&text)?;
    print_input_warnings(&inventory);

    Ok(if !comparison.pods.is_empty() {
        exit_code::DIFFERENT
    } else if inventory.ignored.is_empty() {
        exit_code::OK
    } else {
        exit_code::INCONCLUSIVE
    })
}
