//! `schedscope explain`: reports the root cause of a Pending pod, or where a pod is placed.

mod history;

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, ensure};
use clap::Args;
use schedscope_analysis::Analysis as _;
use schedscope_analysis::causes::{ClusterState, MissingPods, diagnose, missing_pods};
use schedscope_analysis::explain::report::{
    EXTENDERS_NOTE, Explanation, HistoryQuery, HistoryReport, N_EVENTS, PodStatus, SCHEMA, Summary, explain,
    explain_finished, write_explanation, write_history, write_summary,
};
use schedscope_analysis::fix::MissingPodsReport;
use schedscope_analysis::pending::{PendingQuery, PendingReason, PendingReport};
use schedscope_analysis::placement::PlacementReport;
use schedscope_analysis::warnings::{Answer, Aspect, StatedOutcome};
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
use crate::cli::output::provenance::Provenance;
use crate::cli::output::report::{self, Printer};
use crate::cli::program::Program;
use crate::cli::sources::analysis_target::{AnalysisArgs, AnalysisTarget};
use crate::cli::sources::recorded_state::RecordedPosition;
use crate::cli::sources::subject::{ResolvedPod, Subject};

const NOTHING_TO_COMPARE: &str =
    "--against requires the evaluation of one pod, and this report has none. Omit it to see the report";
const ALONE_NOTE: &str =
    "The results for single nodes are for the pod alone. --run schedules the other Pending pods first.";

const CHOICE_NOTE: &str = "Other Pending pods can change the choice of node. --run schedules them too.";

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
    let name = args.subject.name()?;
    let against = args.against.as_deref().map(node_name);
    let format = args.output.text();
    let query = HistoryQuery {
        namespace: args.target.namespace.clone(),
        since: args.since,
        against: against.map(Str::from),
        ..HistoryQuery::default()
    };

    let mut recording = args.target.recording(program)?;
    let is_as_recorded = !args.target.run && !args.target.input.gates.is_set();
    if let Some(recording) = &mut recording
        && let Some(name) = &name
        && is_as_recorded
        && let Some(mut report) = recording.skipping_damage(|it| history::find(it, name, &query, program))?
    {
        // The decision for one pod is found without replaying the recording.
        if let Some(pod) = report.bound.as_ref().filter(|pod| !is_name_of(name, pod)) {
            let state = recording.skipping_damage(|it| it.replay(program))?.target().clone().into_reported();
            let placement = PlacementReport::of(ClusterState::of(&state), pod, &JobHandle::default())?;
            report.explanation.diagnosis.placement = placement.filter(|placement| placement.cause.is_some());
        }
        return print_recorded(report, recording, args);
    }

    let target = AnalysisTarget::load_with(&args.target, recording.as_mut(), program)?;
    if let Some(name) = &name
        && let Some(report) = history::find_deleted(&target.cluster, name, &query)?
    {
        return print_history(report, &target.provenance, &target.kubectl, args);
    }

    // Resolving a workload may create a pod for it.
    let loaded = target.cluster.sandbox().cloned();
    let subject = target.resolve_subject(name.as_deref(), args.subject.pod_file.as_deref(), &args.target);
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
            print_notice(&format!("the recording has no decision for {name}: using the state at its end"));
        }
    }

    ensure!(
        args.since.is_none(),
        "--since requires a recorded decision or the events of a workload, but this query evaluates one state of the \
         cluster. Omit it, or see docs/reference/explain.md#recorded-decisions"
    );

    let ResolvedPod { key, is_hypothetical, .. } = match subject? {
        Subject::Pod(resolved) => resolved,
        Subject::Finished(key) => {
            let report = explain_finished(&target.cluster.to_sandbox_without_controllers(), &key);
            let report = report.with_context(|| format!("pod {key} not found"))?;
            return print_history(report, &target.provenance, &target.kubectl, args);
        }
        Subject::Missing(missing) => {
            ensure!(against.is_none(), NOTHING_TO_COMPARE);
            return print_missing_pods(*missing, target, args);
        }
    };
    let against = against.map(|node| target.node(node)).transpose()?;

    let sandbox = target.cluster.to_sandbox_without_controllers();
    // A replay has no workloads, but its fork infers them.
    let cluster = ClusterState { scheduler: target.cluster.scheduler(), ..ClusterState::of(&sandbox) };
    let pod = cluster.objects().pods.get(&key).with_context(|| format!("pod {key} not found"))?;
    let is_verbose = args.target.input.verbose;

    // The details take longer than the diagnosis, so they are built only if they are shown.
    let mut explanation = if is_verbose || format.is_none() || against.is_some() {
        explain(cluster, &key, against.as_ref())?
    } else {
        Explanation { diagnosis: Summary::new(pod, &diagnose(cluster, pod)), ..Explanation::default() }
    };
    ensure!(against.is_none() || explanation.against.is_some(), NOTHING_TO_COMPARE);

    // The diagnosis is for the pod alone. Whether other Pending pods take its room is the answer of `pending`.
    let competition = if explanation.diagnosis.expects_node {
        PendingQuery::default().run(&sandbox, &JobHandle::default())?
    } else {
        PendingReport::default()
    };
    let is_displaced =
        competition.find(&key).is_some_and(|(_, it)| matches!(*it.reason, PendingReason::Displaced(_)));
    if is_displaced {
        explanation.status = PodStatus::Pending;
        explanation.notes.push(ALONE_NOTE.to_owned());
    }

    let mut listed = competition.groups.iter().flat_map(|group| &group.pods);
    let has_rivals = listed.any(|other| other.key != key && other.reason.is_schedulable());
    if has_rivals && !is_displaced && !pod.is_assigned() && explanation.diagnosis.feasible > 1 {
        explanation.diagnosis.remarks.push(CHOICE_NOTE.to_owned());
    }

    let outcome =
        if is_displaced { StatedOutcome::Unschedulable } else { explanation.diagnosis.outcome_of(pod) };
    let is_pod_named = name.as_deref().is_some_and(|text| is_name_of(text, pod));
    let mut answer = Answer::for_pod(&sandbox, Arc::clone(pod), outcome);
    if name.is_some() && !is_pod_named && explanation.diagnosis.is_placed && !is_displaced {
        answer.aspects.push(Aspect::Workloads);
    }
    let warnings = answer.warnings();

    if is_hypothetical {
        explanation.is_hypothetical = true;
        explanation
            .notes
            .push("The pod does not exist in the cluster: this is the predicted result.".to_owned());
        explanation.diagnosis.add_competition(pod, &competition);
        explanation.diagnosis.make_hypothetical(pod);
    } else if is_pod_named || pod.metadata.controller().is_none() {
        explanation.diagnosis.add_competition(pod, &competition);
    } else {
        explanation.diagnosis.extend_to_workload(cluster, pod);
        explanation.diagnosis.add_competition_of_workload(&cluster.workload_of(pod), &competition);
    }

    if recording.is_some_and(|it| it.is_observed()) && !pod.is_assigned() {
        explanation
            .diagnosis
            .remarks
            .push("This is a prediction, not a decision of the cluster's scheduler.".to_owned());
        // The text labels it as the scheduler's message. The real one is printed with the warnings.
        if format.is_some() {
            explanation.diagnosis.message = None;
        }
    }

    if let Some(loaded) = loaded
        && name.is_some()
        && !is_pod_named
    {
        let workload = cluster.workload_of(pod);
        let mut missing = missing_pods(&loaded, Some(&key.namespace)).into_iter();
        if let Some(missing) = missing.find(|it| it.workload == workload) {
            explanation.diagnosis.add_missing_pods(cluster, missing);
        }
    }

    if pod.is_assigned() && explanation.diagnosis.is_placed && against.is_none() {
        let placement = PlacementReport::of(cluster, pod, &JobHandle::default())?;
        explanation.diagnosis.add_placement(placement, !is_pod_named);
    }

    if is_pod_named
        && pod.is_assigned()
        && explanation.diagnosis.cause.is_none()
        && let Some(report) = history::find_binding(&sandbox, pod, &query, &mut explanation)?
    {
        return print_history(report, &target.provenance, &target.kubectl, args);
    }

    let code =
        exit_code::from_answer(explanation.diagnosis.is_placed || explanation.diagnosis.preempts, &warnings);
    let Some(format) = format else {
        report::print_data(args.output, &explanation, &warnings, &target.provenance)?;
        return Ok(code);
    };

    // The details of a verbose report have these among their notes.
    let summary = &mut explanation.diagnosis;
    if !is_verbose && cluster.calls_extenders() && !pod.is_assigned() {
        summary.remarks.push(EXTENDERS_NOTE.to_owned());
    }
    if !is_verbose && is_displaced && against.is_some() {
        summary.remarks.push(ALONE_NOTE.to_owned());
    }

    let next = match (&summary.cause, summary.placement.as_ref().and_then(|placement| placement.cause)) {
        (Some(cause), _) => next_command(args, &target.kubectl, pod, cause.code, is_hypothetical),
        (None, Some(code)) => next_command(args, &target.kubectl, pod, code, true),
        (None, None) => None,
    };
    Printer::new(&warnings, &target.provenance, format, is_verbose)
        .with_next(next)
        .print_on_one_screen(|out| write_explanation(out, &explanation))?;
    Ok(code)
}

/// Returns whether `text` is the start of the name of a single pod, and more than the name of its controller.
fn abbreviates_one_pod(text: &str, subject: &Subject, cluster: &Target) -> bool {
    let Subject::Pod(ResolvedPod { key, .. }) = subject else { return false };
    let prefix = text.rsplit('/').next().unwrap_or_default();

    let pods = cluster.scheduler().objects().pods_in(&key.namespace);
    let matching: Vec<_> = pods.filter(|pod| pod.metadata.name.starts_with(prefix)).collect();
    let [pod] = matching[..] else { return false };
    *pod.metadata.name != *prefix
        && pod.metadata.controller().is_none_or(|owner| prefix.len() > owner.name.len() + 1)
}

fn is_name_of(subject: &str, pod: &Pod) -> bool {
    subject.rsplit('/').next() == Some(&*pod.metadata.name)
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
    let HistoryReport { explanation, warnings, is_inconclusive, pending, bound, related, .. } = found;
    ensure!(args.against.is_none() || explanation.against.is_some(), NOTHING_TO_COMPARE);
    let code = if is_inconclusive {
        exit_code::INCONCLUSIVE
    } else {
        exit_code::from_answer(explanation.diagnosis.is_placed, &warnings)
    };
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

/// Prints the report for a workload whose pods are not created, and returns the exit code.
fn print_missing_pods(
    missing: MissingPods,
    target: &AnalysisTarget,
    args: &ExplainArgs,
) -> anyhow::Result<u8> {
    let MissingPodsReport { workload, summary: diagnosis, next_step, warnings } =
        MissingPodsReport::new(&target.cluster.to_sandbox_without_controllers(), missing);

    if let Some(format) = args.output.text() {
        Printer::new(&warnings, &target.provenance, format, args.target.input.verbose)
            .with_next(next_step.command.line(&target.kubectl).ok())
            .print_on_one_screen(|out| write_summary(out, &diagnosis))?;
    } else {
        let explanation = Explanation {
            schema: SCHEMA,
            pod: workload.key.to_string(),
            status: PodStatus::Pending,
            headline: diagnosis.headline.clone(),
            diagnosis,
            is_hypothetical: true,
            notes: vec![
                "No pod exists, so the name is that of the workload and no node is evaluated.".to_owned(),
            ],
            ..Explanation::default()
        };
        report::print_data(args.output, &explanation, &warnings, &target.provenance)?;
    }
    Ok(exit_code::from_answer(false, &warnings))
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
    let name = args.subject.name().ok()?;

    let fix = match (&args.subject.pod_file, name.as_deref()) {
        (Some(file), _) => fix.flag("--pod", file.to_str()?),
        _ if pod.is_assigned() && DESCRIBED_BY_KUBECTL.contains(&code) => {
            return ShellCommand::kubectl("describe").arg(&own_name).namespace(namespace).line(kubectl).ok();
        }
        (_, Some(workload)) if keeps_subject => fix.arg(workload),
        _ => fix.arg(&own_name),
    };
    args.target.command_line(fix.namespace(namespace), kubectl, false)
}
