//! `schedscope capacity`: counts how many more copies of a pod fit, and reports the limiting constraint.

use clap::Args;
use schedscope_analysis::capacity::{DEFAULT_MAX_REPLICAS, capacity, json};
use schedscope_analysis::subject::Question;
use schedscope_sandbox::job::JobHandle;
use schedscope_tui::commands::parse_duration;

use crate::cli::exit_code;
use crate::cli::flags::{OutputFormat, SubjectArgs};
use crate::cli::output::report::{Printer, print_data};
use crate::cli::program::Program;
use crate::cli::sources::analysis_target::{AnalysisArgs, AnalysisTarget};

/// Arguments of `schedscope capacity`.
#[derive(Clone, Debug, Args)]
#[command(
    after_help = "Without -f, --rec or --sample, the current kubeconfig context is read. Replicas of the pod are scheduled one at a time in a copy of the cluster until one is unschedulable. Pods that are already pending are scheduled first.\n\n\
                  Exit codes: 0 at least one fits; 1 none fits; 2 invalid input; 3 inconclusive: the input is incomplete, or something relevant is not simulated."
)]
pub struct CapacityArgs {
    /// The pod or workload.
    #[command(flatten)]
    pub subject: SubjectArgs,
    /// Allow the copies to preempt lower-priority pods
    #[arg(long)]
    pub preempt: bool,
    /// Maximum number of copies to schedule
    #[arg(long, value_name = "N", default_value_t = DEFAULT_MAX_REPLICAS)]
    pub max: usize,
    /// Time limit for the simulation
    #[arg(long, value_name = "DURATION", default_value = "60s", value_parser = parse_duration)]
    pub timeout: std::time::Duration,
    /// Output format
    #[arg(short = 'o', long, value_name = "FORMAT", default_value = "text", value_parser = OutputFormat::parser(OutputFormat::OF_REPORT))]
    pub output: OutputFormat,
    /// The cluster to analyze.
    #[command(flatten)]
    pub target: AnalysisArgs,
}

/// Runs the capacity analysis, prints the report and returns the exit code.
pub(super) fn run(args: &CapacityArgs, program: &Program) -> anyhow::Result<u8> {
    let name = args.subject.name(args.target.namespace.as_ref())?;
    let target = AnalysisTarget::load(&args.target, program)?;
    let subject = match target.resolve(Question::Capacity, name.as_ref(), args.subject.pod_file.as_deref()) {
        Ok(subject) => Ok(subject),
        Err(error) => Err(error.downcast()?),
    };

    let job = JobHandle::with_time_limit(Some(args.timeout));
    let report =
        capacity::<anyhow::Error>(target.cluster.to_sandbox(), subject, args.preempt, args.max, &job)?;

    match args.output.text() {
        Some(format) => Printer::new(&report.warnings, &target.provenance, format, args.target.input.verbose)
            .print(|out| report.write(out))?,
        None => print_data(args.output, &json::document(&report), &report.warnings, &target.provenance)?,
    }
    Ok(exit_code::from_pass(report.passes()))
}
