//! `schedscope explain`: reports the root cause of a Pending pod, or where a pod is placed.

mod history;

use std::time::Duration;

use anyhow::ensure;
use clap::Args;
use schedscope_analysis::Past;
use schedscope_analysis::cluster::ClusterState;
use schedscope_analysis::explain::{
    ExplainQuery, ExplainReport, HistoryQuery, HistoryReport, N_EVENTS, PresentReport, write_explanation,
    write_history, write_summary,
};
use schedscope_analysis::provenance::Provenance;
use schedscope_analysis::subject::{Question, Subject, SubjectName};
use schedscope_api::objects::Pod;
use schedscope_api::shell::{ConnectionFlags, ShellCommand};
use schedscope_api::{NamespacedName, Str, Time};
use schedscope_debugger::Target;
use schedscope_sandbox::edit::parse::node_name;
use schedscope_sandbox::job::JobHandle;
use schedscope_tui::commands::parse_duration;

use crate::cli::exit_code;
use crate::cli::flags::{OutputFormat, SubjectArgs};
use crate::cli::output::print_notice;
use crate::cli::output::report::{self, Printer};
use crate::cli::program::Program;
use crate::cli::sources::analysis_target::{AnalysisArgs, AnalysisTarget, with_past};
use crate::cli::sources::recorded_state::RecordedPosition;

const NOTHING_TO_COMPARE: &str =
    "--against requires the evaluation of one pod, and this report has none. Omit it to see the report";

/// Arguments of `schedscope explain`.
#[derive(Clone, Debug, Args)]
#[command(after_help = "Without -f, --rec or --sample, the current kubeconfig context is read. \
                  With --rec FILE, the pod's real decision and eviction are explained, even if it was deleted later, and the events of a workload or of node/NAME are listed. \
                  -v adds the scheduler's message, the queue, every plugin's results and the scores. \
                  See docs/reference/explain.md for the causes and the JSON format.\n\n\
                  Exit codes: 0 the pod is scheduled or schedulable; 1 it is not; 2 invalid input; 3 inconclusive: the input is incomplete, something relevant is not simulated, or a decision is not reproduced.")]
pub struct ExplainArgs {
    /// The pod or workload.
    #[command(flatten)]
    pub subject: SubjectArgs,
    /// Show why this node was not selected: its rejections, or its scores next to the selected node's
    #[arg(long, value_name = "NODE")]
    pub against: Option<String>,
    /// With --rec, list only the events of this period before its position, such as 1h
    #[arg(long, value_name = "DURATION", requires = "rec", value_parser = parse_duration)]
    pub since: Option<Duration>,
    /// Output format
    #[arg(short = 'o', long, value_name = "FORMAT", default_value = "text", value_parser = OutputFormat::parser(OutputFormat::OF_REPORT))]
    pub output: OutputFormat,
    /// The cluster to analyze.
    #[command(flatten)]
    pub target: AnalysisArgs,
}

/// Prints the explanation and returns the exit code.
pub(super) fn run(args: &ExplainArgs, program: &Program) -> anyhow::Result<u8> {
    let name = args.subject.name(args.target.namespace.as_ref())?;
    let against = args.against.as_deref().map(node_name);
    let query =
        HistoryQuery { since: args.since, against: against.map(Str::from), ..HistoryQuery::default() };

    let mut recording = args.target.recording(program)?;
    let is_as_recorded = !args.target.run && !args.target.input.gates.is_set();
    if let Some(recording) = &mut recording
        && let Some(name) = &name
        && is_as_recorded
        && let Some(report) = recording.skipping_damage(|it| history::find(it, name, &query, program))?
    {
        return print_recorded(report, recording, args);
    }

    let target = AnalysisTarget::load_with(&args.target, recording.as_mut(), program)?;
    let subject = target.resolve(Question::Explain, name.as_ref(), args.subject.pod_file.as_deref());
    if let Some(recording) = &mut recording
        && let Some(name) = &name
        && is_as_recorded
    {
        if subject.as_ref().ok().is_none_or(|subject| abbreviates_one_pod(name, subject, &target.cluster))
            && let Some(report) =
                recording.skipping_damage(|it| history::find_by_prefix(it, name, &query, program))?
        {
            return print_recorded(report, recording, args);
        }
        if args.target.whole_recording().is_some() {
            print_notice(&format!(
                "the recording has no decision for {}: using the state at its end",
                name.text
            ));
        }
    }

    ensure!(
        args.since.is_none(),
        "--since requires a recorded decision or the events of a workload, but this query evaluates one state of the \
         cluster. Omit it, or see docs/reference/explain.md#recorded-decisions"
    );

    let subject = subject?;
    let against = against.map(|node| target.node(node)).transpose()?;
    let is_detailed = args.target.input.verbose || args.output.text().is_none();
    let query = ExplainQuery { against, is_detailed, ..ExplainQuery::new(subject) };

    let sandbox = target.cluster.to_sandbox_without_controllers();
    // A replay has no workloads, but its fork infers them.
    let cluster = ClusterState { scheduler: target.cluster.scheduler(), ..ClusterState::of(&sandbox) };
    let run = |past: &Past<'_>| Ok(query.run(cluster, past, &JobHandle::default())?);
    match with_past(cluster, recording.as_mut(), program, run)? {
        ExplainReport::Past(report) => print_history(*report, &target.provenance, &target.kubectl, args),
        ExplainReport::Present(mut report) => {
            if recording.is_some_and(|it| it.is_observed()) {
                mark_prediction(&mut report, args);
            }
            print_present(&report, target, args)
        }
    }
}

/// States that the result for a Pending pod of an observer's recording is not that of the cluster's scheduler.
fn mark_prediction(report: &mut PresentReport, args: &ExplainArgs) {
    if report.pod.as_ref().is_none_or(|pod| pod.is_assigned()) {
        return;
    }

    let summary = &mut report.explanation.diagnosis;
    summary.remarks.push("This is a prediction, not a decision of the cluster's scheduler.".to_owned());
    // The text labels it as the scheduler's message. The real one is printed with the warnings.
    if args.output.text().is_some() {
        summary.message = None;
    }
}

/// Prints the report on the present state, and returns the exit code.
fn print_present(report: &PresentReport, target: &AnalysisTarget, args: &ExplainArgs) -> anyhow::Result<u8> {
    let PresentReport { explanation, warnings, pod, next_step, .. } = report;
    ensure!(args.against.is_none() || explanation.against.is_some(), NOTHING_TO_COMPARE);

    let summary = &explanation.diagnosis;
    let code = exit_code::from_pass(report.passes());
    let Some(format) = args.output.text() else {
        report::print_data(args.output, explanation, warnings, &target.provenance)?;
        return Ok(code);
    };

    let printer = Printer::new(warnings, &target.provenance, format, args.target.input.verbose);
    let Some(pod) = pod else {
        let next = next_step.as_ref().and_then(|step| step.command.line(&target.kubectl).ok());
        printer.with_next(next).print_on_one_screen(|out| write_summary(out, summary))?;
        return Ok(code);
    };

    let next = match (&summary.cause, summary.placement.as_ref().and_then(|placement| placement.cause)) {
        (Some(cause), _) => next_command(args, &target.kubectl, pod, cause.code, explanation.is_hypothetical),
        (None, Some(code)) => next_command(args, &target.kubectl, pod, code, true),
        (None, None) => None,
    };
    printer.with_next(next).print_on_one_screen(|out| write_explanation(out, explanation))?;
    Ok(code)
}

/// Returns whether `name` is the start of the name of a single pod, and more than the name of its controller.
fn abbreviates_one_pod(name: &SubjectName, subject: &Subject, cluster: &Target) -> bool {
    let Subject::Replica(key) = subject else { return false };
    let prefix = name.text.rsplit('/').next().unwrap_or_default();

    let pods = cluster.scheduler().objects().pods_in(&key.namespace);
    let matching: Vec<_> = pods.filter(|pod| pod.metadata.name.starts_with(prefix)).collect();
    let [pod] = matching[..] else { return false };
    *pod.metadata.name != *prefix
        && pod.metadata.controller().is_none_or(|owner| prefix.len() > owner.name.len() + 1)
}

fn print_recorded(
    report: HistoryReport,
    recording: &RecordedPosition,
    args: &ExplainArgs,
) -> anyhow::Result<u8> {
    let mut provenance = recording.provenance(args.target.rec.as_deref().unwrap_or(&recording.name));
    if let Some(best) = &report.profile {
        provenance.scheduler_configuration = best.choice.into();
    }
    print_history(report, &provenance, &ConnectionFlags::default(), args)
}

/// Prints the report on what happened, and returns the exit code.
fn print_history(
    found: HistoryReport,
    provenance: &Provenance,
    kubectl: &ConnectionFlags,
    args: &ExplainArgs,
) -> anyhow::Result<u8> {
    let code = exit_code::from_pass(found.passes());
    let HistoryReport { explanation, warnings, is_inconclusive, pending, bound, related, .. } = found;
    ensure!(args.against.is_none() || explanation.against.is_some(), NOTHING_TO_COMPARE);
    let Some(format) = args.output.text() else {
        report::print_data(args.output, &explanation, &warnings, provenance)?;
        return Ok(code);
    };

    let cause =
        explanation.diagnosis.cause.as_ref().map(|cause| cause.code).or(is_inconclusive.then_some(""));
    let misplaced = bound.zip(explanation.diagnosis.placement.as_ref().and_then(|placement| placement.cause));
    let fix = pending
        .zip(cause)
        .or(misplaced)
        .and_then(|(pod, cause)| next_command(args, kubectl, &pod, cause, false));
    Printer::new(&warnings, provenance, format, args.target.input.verbose)
        .with_next(fix)
        .with_next(related.and_then(|(pod, at)| explain_command(&args.target, &pod, at)))
        .print(|out| write_history(out, &explanation, N_EVENTS))?;
    Ok(code)
}

/// Returns the command that explains a pod at a time of the same recording.
fn explain_command(args: &AnalysisArgs, pod: &NamespacedName, at: Time) -> Option<String> {
    let location = args.rec.as_deref()?;
    let file = if args.whole_recording().is_some() { location } else { location.rsplit_once('@')?.0 };
    let args = AnalysisArgs { rec: Some(format!("{file}@{}", at.to_rfc3339_nanos())), ..args.clone() };
    let command = ShellCommand::new("schedscope").arg("explain").name(&pod.name).namespace(&pod.namespace);
    args.command_line(command, &ConnectionFlags::default(), false)
}

/// The causes of a bound pod whose details are in its Events, and for which no fix can be simulated.
const DESCRIBED_BY_KUBECTL: [&str; 7] = [
    "bound-node-missing",
    "bound-node-not-ready",
    "not-started",
    "pod-sandbox",
    "starting",
    "volume-attach-failed",
    "volume-mount-failed",
];

/// Returns the command to run next for a pod, or `None` if a name cannot be quoted for a shell. With `keeps_subject`, it
/// names what the user has named instead of the pod.
fn next_command(
    args: &ExplainArgs,
    kubectl: &ConnectionFlags,
    pod: &Pod,
    code: &str,
    keeps_subject: bool,
) -> Option<String> {
    let namespace = &pod.metadata.namespace;
    let own_name = format!("pod/{}", pod.metadata.name);
    let fix = ShellCommand::new("schedscope").arg("fix");
    let name = args.subject.name(None).ok()?;

    let fix = match (&args.subject.pod_file, name) {
        (Some(file), _) => fix.flag("--pod", file.to_str()?),
        _ if pod.is_assigned() && DESCRIBED_BY_KUBECTL.contains(&code) => {
            return ShellCommand::kubectl("describe").arg(&own_name).namespace(namespace).line(kubectl).ok();
        }
        (_, Some(workload)) if keeps_subject => fix.arg(&workload.text),
        _ => fix.arg(&own_name),
    };
    args.target.command_line(fix.namespace(namespace), kubectl, false)
}
