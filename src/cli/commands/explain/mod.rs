//! `schedscope explain`: reports the root cause of a Pending pod, or where a pod is placed.

mod source;

use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use clap::Args;
use schedscope_analysis::Past;
use schedscope_analysis::cluster::ClusterState;
use schedscope_analysis::explain::{
    ExplainOptions, ExplainQuery, ExplainReport, HistoryError, HistoryRole, N_EVENTS, NextQuestion,
    Source as _, explain_name, write_summary,
};
use schedscope_analysis::provenance::Provenance;
use schedscope_analysis::subject::{Question, SubjectError, SubjectName};
use schedscope_api::objects::Pod;
use schedscope_api::shell::{ConnectionFlags, ShellCommand};
use schedscope_api::{NamespacedName, Str, Time};
use schedscope_reconstruction::ClusterHistory;
use schedscope_sandbox::edit::parse::node_name;
use schedscope_sandbox::job::JobHandle;
use schedscope_tui::commands::parse_duration;

use self::source::FlagSource;
use crate::cli::exit_code;
use crate::cli::flags::{OutputFormat, SubjectArgs};
use crate::cli::output::print_notice;
use crate::cli::output::report::{self, Printer};
use crate::cli::program::Program;
use crate::cli::sources::analysis_target::{AnalysisArgs, AnalysisTarget};
use crate::cli::sources::recorded_state::RecordedPosition;

const NO_EVENTS: &str = "--since requires a recorded decision or the events of a workload, but this query evaluates one state \
                         of the cluster. Omit it, or see docs/reference/explain.md#recorded-decisions";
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

/// A report, and what it is based on.
struct Found {
    report: ExplainReport,
    provenance: Provenance,
    kubectl: ConnectionFlags,
}

/// Prints the explanation and returns the exit code.
pub(super) fn run(args: &ExplainArgs, program: &Program) -> anyhow::Result<u8> {
    let name = args.subject.name(args.target.namespace.as_ref())?;
    let options = ExplainOptions {
        against: args.against.as_deref().map(node_name).map(Str::from),
        since: args.since,
        is_detailed: args.target.input.verbose || args.output.text().is_none(),
    };

    let mut recording = args.target.recording(program)?;
    let mut found = match (&name, &mut recording) {
        (Some(name), Some(recording)) => {
            recording.skipping_damage(|it| of_name(name, Some(it), &options, args, program))?
        }
        (Some(name), None) => of_name(name, None, &options, args, program)?,
        (None, _) => {
            let target = AnalysisTarget::load_with(&args.target, recording.as_mut(), program)?;
            of_manifest(args.subject.pod_file.as_deref(), target, options)?
        }
    };

    // The text would label the message as the scheduler's. The real one is printed with the warnings.
    if let ExplainReport::Present(report) = &mut found.report
        && recording.is_some_and(|it| it.is_observed())
        && report.mark_prediction()
        && args.output.text().is_some()
    {
        report.explanation.diagnosis.message = None;
    }

    print(&found, args)?;
    Ok(exit_code::from_pass(found.report.passes()))
}

fn of_name(
    name: &SubjectName,
    recording: Option<&RecordedPosition>,
    options: &ExplainOptions,
    args: &ExplainArgs,
    program: &Program,
) -> anyhow::Result<Found> {
    let source = FlagSource::new(&args.target, recording, name, program)?;
    let explain = |history: Option<ClusterHistory<'_>>| {
        explain_name(&source, history, name, options, &JobHandle::default())
    };
    let answer = match recording {
        Some(recording) => {
            recording.with_history(source.replay.as_ref(), program, |history| explain(Some(history)))
        }
        None => explain(None),
    };
    let answer = answer.map_err(|error| match (source.loaded.get(), recording) {
        (Some(target), _) if error.is::<SubjectError>() => target.with_outage(error),
        (None, Some(recording)) if error.is::<HistoryError>() => error.context(recording.name.clone()),
        _ => error,
    })?;

    if !answer.is_in_history {
        answer.notices.iter().for_each(|notice| print_notice(&notice.to_string()));
        if source.position().history > HistoryRole::Background && args.target.whole_recording().is_some() {
            print_notice(&format!(
                "the recording has no decision for {}: using the state at its end",
                name.text
            ));
        }
        ensure!(options.since.is_none(), NO_EVENTS);
    }

    let (mut provenance, kubectl) = match (source.loaded.get(), recording) {
        (Some(target), _) => (target.provenance.clone(), target.kubectl.clone()),
        (None, recording) => {
            let recording = recording.context("the input is not loaded")?;
            (
                recording.provenance(args.target.rec.as_deref().unwrap_or(&recording.name)),
                ConnectionFlags::default(),
            )
        }
    };
    if let ExplainReport::Past(past) = &answer.report
        && let Some(best) = past.profile.as_ref().filter(|_| answer.is_in_history)
    {
        provenance.scheduler_configuration = best.choice.into();
    }
    Ok(Found { report: answer.into_report(), provenance, kubectl })
}

/// Explains the pod of a manifest, which has no history.
fn of_manifest(
    file: Option<&Path>,
    target: &mut AnalysisTarget,
    options: ExplainOptions,
) -> anyhow::Result<Found> {
    let ExplainOptions { against, since, is_detailed } = options;
    ensure!(since.is_none(), NO_EVENTS);

    let subject = target.resolve(Question::Explain, None, file)?;
    let sandbox = target.cluster.clone().into_reported();
    let cluster = ClusterState::of(&sandbox);

    let query = ExplainQuery { against, is_detailed, ..ExplainQuery::new(subject) };
    let report = query.run(cluster, &Past::of(cluster), &JobHandle::default())?;
    Ok(Found { report, provenance: target.provenance.clone(), kubectl: target.kubectl.clone() })
}

fn print(Found { report, provenance, kubectl }: &Found, args: &ExplainArgs) -> anyhow::Result<()> {
    let explanation = report.explanation();
    ensure!(args.against.is_none() || explanation.against.is_some(), NOTHING_TO_COMPARE);
    let Some(format) = args.output.text() else {
        return report::print_data(args.output, explanation, report.warnings(), provenance);
    };

    let next = NextQuestion::after(report).and_then(|question| next_command(question, args, kubectl));
    let printer =
        Printer::new(report.warnings(), provenance, format, args.target.input.verbose).with_next(next);
    match report {
        ExplainReport::Present(present) if present.pod.is_none() => {
            let next = present.next_step.as_ref().and_then(|step| step.command.line(kubectl).ok());
            printer.with_next(next).print_on_one_screen(|out| write_summary(out, &explanation.diagnosis))
        }
        ExplainReport::Present(_) => printer.print_on_one_screen(|out| report.write(out, N_EVENTS)),
        ExplainReport::Past(past) => {
            let related = past.related.as_ref().and_then(|(pod, at)| explain_command(&args.target, pod, *at));
            printer.with_next(related).print(|out| report.write(out, N_EVENTS))
        }
    }
}

/// Returns the command that explains a pod at a time of the same recording.
fn explain_command(args: &AnalysisArgs, pod: &NamespacedName, at: Time) -> Option<String> {
    let location = args.rec.as_deref()?;
    let file = if args.whole_recording().is_some() { location } else { location.rsplit_once('@')?.0 };
    let args = AnalysisArgs { rec: Some(format!("{file}@{}", at.to_rfc3339_nanos())), ..args.clone() };
    let command = ShellCommand::new("schedscope").arg("explain").name(&pod.name).namespace(&pod.namespace);
    args.command_line(command, &ConnectionFlags::default(), false)
}

/// Returns the command for a question, or `None` if a name cannot be quoted for a shell.
fn next_command(question: NextQuestion<'_>, args: &ExplainArgs, kubectl: &ConnectionFlags) -> Option<String> {
    let own_name = |pod: &Pod| format!("pod/{}", pod.metadata.name);
    let fix = ShellCommand::new("schedscope").arg("fix");

    let (pod, fix) = match (question, &args.subject.pod_file) {
        (NextQuestion::Describe(pod), _) => {
            let describe = ShellCommand::kubectl("describe").arg(&own_name(pod));
            return describe.namespace(&pod.metadata.namespace).line(kubectl).ok();
        }
        (NextQuestion::FixPod(pod) | NextQuestion::FixSubject(pod), Some(file)) => {
            (pod, fix.flag("--pod", file.to_str()?))
        }
        (NextQuestion::FixPod(pod), None) => (pod, fix.arg(&own_name(pod))),
        (NextQuestion::FixSubject(pod), None) => (pod, fix.arg(&args.subject.name(None).ok()??.text)),
    };
    args.target.command_line(fix.namespace(&pod.metadata.namespace), kubectl, false)
}
