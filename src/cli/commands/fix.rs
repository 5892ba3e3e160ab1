//! `schedscope fix`: finds changes that make a workload run or meet its placement rules, and verifies their commands by simulation.

use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use schedscope_analysis::cluster::ClusterState;
use schedscope_analysis::fix::{DEFAULT_MAX_FIXES, fix};
use schedscope_analysis::rollout::{roll_out, working_copy};
use schedscope_analysis::subject::Question;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::job::JobHandle;
use schedscope_tui::commands::parse_duration;

use crate::cli::exit_code;
use crate::cli::flags::{OutputFormat, SubjectArgs};
use crate::cli::output::print_notice;
use crate::cli::output::report::{Printer, print_data};
use crate::cli::program::Program;
use crate::cli::sources::analysis_target::{AnalysisArgs, AnalysisTarget, with_past};

/// Arguments of `schedscope fix`.
#[derive(Clone, Debug, Args)]
#[command(
    after_help = "Without -f, --rec or --sample, the current kubeconfig context is read. See docs/reference/fix.md for how fixes are verified and ranked. -v shows every fix in full, with its change for the manifest. The cluster is not modified: every fix is simulated in a copy.\n\n\
                  Exit codes: 0 a fix was found, or none is needed; 1 no safe fix was found; 2 invalid input; 3 inconclusive: the input is incomplete, or something relevant is not simulated."
)]
pub struct FixArgs {
    /// The pod or workload.
    #[command(flatten)]
    pub subject: SubjectArgs,
    /// Apply this manifest first, as `whatif apply` does, to find fixes for a release that stalls
    #[arg(long, value_name = "FILE", conflicts_with = "pod_file")]
    pub apply: Option<PathBuf>,
    /// Print at most this many fixes
    #[arg(long, value_name = "N", default_value_t = DEFAULT_MAX_FIXES)]
    pub max: NonZeroUsize,
    /// Stop searching after this time
    #[arg(long, value_name = "DURATION", default_value = "60s", value_parser = parse_duration)]
    pub timeout: Duration,
    /// Output format
    #[arg(short = 'o', long, value_name = "FORMAT", default_value = "text", value_parser = OutputFormat::parser(OutputFormat::OF_REPORT))]
    pub output: OutputFormat,
    /// The cluster to analyze.
    #[command(flatten)]
    pub target: AnalysisArgs,
}

/// Searches for fixes, prints them and returns the exit code.
pub(super) fn run(args: &FixArgs, program: &Program) -> anyhow::Result<u8> {
    let name = args.subject.name(args.target.namespace.as_ref())?;
    let mut recording = args.target.recording(program)?;
    let target = AnalysisTarget::load_with(&args.target, recording.as_mut(), program)?;
    if let Some(path) = &args.apply {
        let cluster = target.cluster.fork();
        *cluster = after_release(cluster, path, args.timeout)?;
        print_notice(
            "the fixes are for the cluster after the release; make them in its manifest before you apply it",
        );
    }

    let subject = target.resolve(Question::Fix, name.as_ref(), args.subject.pod_file.as_deref())?;
    let sandbox = target.cluster.to_sandbox();
    let answer = with_past(ClusterState::of(&sandbox), recording.as_mut(), program, |past| {
        Ok(fix(&sandbox, past, &subject, args.max, &JobHandle::with_time_limit(Some(args.timeout)))?)
    })?;

    let AnalysisTarget { provenance, kubectl, .. } = target;
    match args.output.text() {
        Some(format) => Printer::new(answer.warnings(), provenance, format, args.target.input.verbose)
            .print_on_one_screen(|out| answer.write(out, kubectl))?,
        None => print_data(args.output, &answer.to_json(kubectl), answer.warnings(), provenance)?,
    }
    Ok(exit_code::from_pass(answer.passes()))
}

/// Returns the cluster in which the workloads of a manifest have rolled out as far as they can.
fn after_release(base: &Sandbox, path: &Path, timeout: Duration) -> anyhow::Result<Sandbox> {
    let manifest = schedscope_input::read_file(path)?;
    let mut released = working_copy(base);
    released.edit(&Edit::Apply { source: manifest.name, text: manifest.text })?;
    roll_out(base, &mut released, &JobHandle::with_time_limit(Some(timeout)))?;
    Ok(released)
}
