//! `schedscope whatif version`: compares the decisions of the cluster's release with those of another.

use std::path::Path;

use anyhow::Context as _;
use schedscope_analysis::provenance::Provenance;
use schedscope_analysis::whatif::version::{VersionQuery, VersionReport, document, write};
use schedscope_api::{ClusterVersion, KubernetesVersion, SelectedVersion, VersionSource};
use schedscope_scheduler::config::Release;

use crate::cli::configuration::recorded_release;
use crate::cli::exit_code;
use crate::cli::flags::OutputFormat;
use crate::cli::output::report::{Printer, print_data};
use crate::cli::program::Program;
use crate::cli::sources::analysis_target::{AnalysisArgs, AnalysisTarget};
use crate::cli::sources::recording_source::RecordingSource;

/// Runs the rehearsal, prints the report and returns the exit code.
pub(super) fn run(
    version: KubernetesVersion,
    args: &AnalysisArgs,
    output: OutputFormat,
    program: &Program,
) -> anyhow::Result<u8> {
    let target = Release::select(Some(ClusterVersion { version, source: VersionSource::Flag }));
    let (report, provenance) = match args.whole_recording() {
        Some(file) if !args.run => for_recording(file, target, args, program)?,
        _ => for_cluster(target, args, program)?,
    };

    match output.text() {
        Some(format) => Printer::new(&report.warnings, &provenance, format, args.input.verbose)
            .print_on_one_screen(|out| write(out, &report))?,
        None => print_data(output, &document(&report), &report.warnings, &provenance)?,
    }
    Ok(exit_code::from_pass(report.passes()))
}

fn for_cluster(
    target: SelectedVersion,
    args: &AnalysisArgs,
    program: &Program,
) -> anyhow::Result<(VersionReport, Provenance)> {
    let loaded = AnalysisTarget::load(args, program)?;
    let base = loaded.cluster.fork();

    // The gates that only the sample requires are not the user's settings.
    let is_recorded = args.rec.is_some() && args.input.gates.list.is_empty();
    let feature_gates =
        if is_recorded { base.scheduler().gates().to_list() } else { args.input.gates.list.clone() };
    let query = VersionQuery {
        current: Release::select(base.inventory().version.map(|version| version.cluster)),
        target,
        feature_gates,
        configuration: loaded.configuration_source.take(),
        schedulers: std::mem::take(&mut loaded.schedulers),
    };

    Ok((query.for_cluster(base)?, loaded.provenance.clone()))
}

fn for_recording(
    file: &Path,
    target: SelectedVersion,
    args: &AnalysisArgs,
    program: &Program,
) -> anyhow::Result<(VersionReport, Provenance)> {
    args.check_recording_flags()?;
    let recorded = RecordingSource::find(file)?;
    let header = recorded.header()?;

    let flags = &args.input.gates;
    let current = flags.select(header.version().map(|version| version.cluster));
    let gates =
        recorded_release::gates(&header.feature_gates().with_context(|| recorded.name())?, current, flags)?;
    let feature_gates = if flags.list.is_empty() { gates.to_list() } else { flags.list.clone() };

    let query = VersionQuery { current, target, feature_gates, configuration: None, schedulers: Vec::new() };
    let report =
        query.for_recording(&|| recorded.open(), &program.registry).with_context(|| recorded.name())?;
    Ok((report, Provenance::recorded(recorded.name(), recorded.has_only_observed()?, current)))
}
