//! `schedscope capacity`: counts how many more copies of a pod fit, and reports the limiting constraint.

use clap::Args;
use schedscope_analysis::Analysis as _;
use schedscope_analysis::capacity::{CapacityQuery, CapacityReport};
use schedscope_analysis::provenance::Provenance;
use schedscope_analysis::subject::{Question, SubjectError};
use schedscope_sandbox::job::JobHandle;
use schedscope_tui::commands::parse_duration;
use serde::Serialize;

use crate::cli::exit_code;
use crate::cli::flags::{OutputFormat, SubjectArgs};
use crate::cli::output::rejections::policy_document;
use crate::cli::output::report::{Printer, print_data, print_not_evaluated};
use crate::cli::program::Program;
use crate::cli::sources::analysis_target::{AnalysisArgs, AnalysisTarget};

/// The schema identifier of the JSON output.
const SCHEMA: &str = "schedscope.dev/capacity/v1";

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
    #[arg(long, value_name = "N", default_value_t = 100_000)]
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
        Ok(subject) => subject,
        Err(error) => {
            let Some(SubjectError::Denied(key, denial)) = error.downcast_ref() else { return Err(error) };
            let report = CapacityReport::new(key.clone(), args.preempt);
            let report = CapacityReport { denial: Some(denial.as_ref().clone()), ..report };
            return print_report(&report, &target.provenance, args);
        }
    };

    let mut sandbox = target.cluster.to_sandbox();
    let pod = subject.take_template(&mut sandbox)?;
    if !sandbox.scheduler().has_profile(&pod.spec.scheduler_name) {
        return print_not_evaluated(&sandbox, pod, SCHEMA, &target.provenance, args.output);
    }

    let query = CapacityQuery { pod, may_preempt: args.preempt, max_replicas: args.max };
    let job = JobHandle::with_time_limit(Some(args.timeout));
    let report = query.run(&sandbox, &job)?;
    print_report(&report, &target.provenance, args)
}

/// Prints the report and returns the exit code.
fn print_report(report: &CapacityReport, provenance: &Provenance, args: &CapacityArgs) -> anyhow::Result<u8> {
    match args.output.text() {
        Some(format) => {
            Printer::new(&report.warnings, provenance, format, args.target.input.verbose)
                .print(|out| report.write(out))?;
        }
        None => print_data(args.output, &Report::new(report), &report.warnings, provenance)?,
    }
    Ok(exit_code::from_answer(report.n > 0, &report.warnings))
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Report<'a> {
    schema: &'static str,
    pod: String,
    fits: usize,
    #[serde(skip_serializing_if = "Option::is_none")]
    ended_early: Option<&'static str>,
    message: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    limited_by: Option<serde_json::Value>,
    pending_before: usize,
    evicted: Vec<String>,
    reasons: Vec<Reason<'a>>,
    nodes: Vec<Node<'a>>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Reason<'a> {
    code: &'static str,
    plugin: &'a str,
    reason: &'a str,
    nodes: usize,
    alone: usize,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Node<'a> {
    node: &'a str,
    fits: usize,
    stopped_by: Vec<StoppedBy<'a>>,
}

#[derive(Serialize)]
struct StoppedBy<'a> {
    code: &'static str,
    plugin: &'a str,
    reason: &'a str,
}

impl<'a> Report<'a> {
    fn new(report: &'a CapacityReport) -> Self {
        let reasons = report.reasons.iter().map(|reason| Reason {
            code: reason.reason.code(&reason.plugin).as_str(),
            plugin: &reason.plugin,
            reason: reason.reason.as_str(),
            nodes: reason.n_nodes,
            alone: reason.n_alone,
        });
        let nodes = report.nodes.iter().map(|node| Node {
            node: &node.node,
            fits: node.n,
            stopped_by: node
                .stopped_by
                .iter()
                .map(|(plugin, reason)| StoppedBy {
                    code: reason.code(plugin).as_str(),
                    plugin,
                    reason: reason.as_str(),
                })
                .collect(),
        });

        Self {
            schema: SCHEMA,
            pod: report.pod.to_string(),
            fits: report.n,
            ended_early: report.stopped_early.map(|reason| reason.as_str()),
            message: report.denial.as_ref().map_or_else(|| report.message.clone(), ToString::to_string),
            limited_by: report.denial.as_ref().map(policy_document),
            pending_before: report.n_pending_before,
            evicted: report.evicted.iter().map(ToString::to_string).collect(),
            reasons: reasons.collect(),
            nodes: nodes.collect(),
        }
    }
}
