//! `schedscope fix`: finds changes that make a workload run or meet its placement rules, and verifies their commands by simulation.

use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use schedscope_analysis::autoscaling::PoolReport;
use schedscope_analysis::causes::MissingPods;
use schedscope_analysis::cluster::ClusterState;
use schedscope_analysis::explain::MissingPodsReport;
use schedscope_analysis::fix::document::{write, write_missing_pods};
use schedscope_analysis::fix::{
    Advice, Change, Fix, FixAction, FixQuery, FixReport, find_fixes, instruction,
};
use schedscope_analysis::instruction::NextStep;
use schedscope_analysis::rollout::{roll_out, working_copy};
use schedscope_analysis::subject::Question;
use schedscope_api::shell::ConnectionFlags;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::edit::Edit;
use schedscope_sandbox::job::JobHandle;
use schedscope_tui::commands::parse_duration;
use serde_json::{Value, json};

use crate::cli::exit_code;
use crate::cli::flags::{OutputFormat, SubjectArgs};
use crate::cli::output::print_notice;
use crate::cli::output::report::{Printer, print_data};
use crate::cli::program::Program;
use crate::cli::sources::analysis_target::{AnalysisArgs, AnalysisTarget, with_past};

/// The schema identifier of the JSON output.
const SCHEMA: &str = "schedscope.dev/fix/v2";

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
    #[arg(long, value_name = "N", default_value = "3")]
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
    let query = match FixQuery::of(subject) {
        Ok(query) => FixQuery { max_fixes: args.max.get(), ..query },
        Err(missing) => return print_missing_pods(*missing, target, args),
    };
    let sandbox = target.cluster.to_sandbox();
    let report = with_past(ClusterState::of(&sandbox), recording.as_mut(), program, |past| {
        Ok(find_fixes(&query, &sandbox, past, &JobHandle::with_time_limit(Some(args.timeout)))?)
    })?;

    match args.output.text() {
        Some(format) => Printer::new(&report.warnings, &target.provenance, format, args.target.input.verbose)
            .print_on_one_screen(|out| write(out, &report, &target.kubectl))?,
        None => print_data(
            args.output,
            &document(&report, &target.kubectl),
            &report.warnings,
            &target.provenance,
        )?,
    }

    let is_resolvable = report.cause().is_none() || report.only_waits() || !report.fixes.is_empty();
    Ok(exit_code::from_answer(is_resolvable, &report.warnings))
}

/// Returns the cluster in which the workloads of a manifest have rolled out as far as they can.
fn after_release(base: &Sandbox, path: &Path, timeout: Duration) -> anyhow::Result<Sandbox> {
    let manifest = schedscope_input::read_file(path)?;
    let mut released = working_copy(base);
    released.edit(&Edit::Apply { source: manifest.name, text: manifest.text })?;
    roll_out(base, &mut released, &JobHandle::with_time_limit(Some(timeout)))?;
    Ok(released)
}

/// Prints the cause and the next step for a workload whose pods are not created, and returns the exit code.
fn print_missing_pods(missing: MissingPods, target: &AnalysisTarget, args: &FixArgs) -> anyhow::Result<u8> {
    let report = MissingPodsReport::new(&target.cluster.to_sandbox_without_controllers(), missing);
    let MissingPodsReport { workload, summary, next_step, warnings } = &report;

    match args.output.text() {
        Some(format) => Printer::new(warnings, &target.provenance, format, args.target.input.verbose)
            .print_on_one_screen(|out| write_missing_pods(out, &report, &target.kubectl))?,
        None => {
            let document = json!({
                "schema": SCHEMA,
                "pod": workload.key.to_string(),
                "workload": workload.to_string(),
                "outcome": "no-safe-fix",
                "cause": summary.cause,
                "pools": [],
                "reports": summary.reports,
                "fixes": [],
                "nextSteps": next_steps_document(std::slice::from_ref(next_step), &target.kubectl),
                "advice": [],
                "rejected": [],
                "endedEarly": null,
            });
            print_data(args.output, &document, warnings, &target.provenance)?;
        }
    }
    Ok(exit_code::from_answer(false, warnings))
}

fn document(report: &FixReport, kubectl: &ConnectionFlags) -> Value {
    let outcome = match (report.needs_fix(), report.fixes.is_empty()) {
        (None, _) => "unknown",
        (Some(false), _) if report.only_waits() => "wait",
        (Some(false), _) => "scheduled",
        (Some(true), false) => "fixable",
        (Some(true), true) => "no-safe-fix",
    };
    let rejected =
        report.rejected.iter().map(|it| json!({"title": it.title(), "reason": it.failure.to_string()}));

    json!({
        "schema": SCHEMA,
        "pod": report.pod.to_string(),
        "workload": report.workload.to_string(),
        "outcome": outcome,
        "cause": report.cause().map(|cause| json!({"code": cause.code(), "message": cause.to_string()})),
        "pools": report.diagnosis.pools.iter().map(PoolReport::from).collect::<Vec<_>>(),
        "reports": report.diagnosis.reports,
        "placement": report.summary.placement,
        "deciding": report.summary.deciding,
        "fixes": report.fixes.iter().map(|fix| fix_document(fix, kubectl)).collect::<Value>(),
        "nextSteps": next_steps_document(&report.next_steps, kubectl),
        "advice": advice_document(&report.advice),
        "rejected": rejected.collect::<Value>(),
        "endedEarly": report.stopped_early.map(|reason| reason.as_str()),
    })
}

fn next_steps_document(steps: &[NextStep], kubectl: &ConnectionFlags) -> Value {
    let document = |step: &NextStep| {
        let command = step.command.line(kubectl);
        json!({
            "code": step.code,
            "actor": step.action.as_ref().map(|it| it.actor.code()),
            "message": step.action.as_ref().map(|it| &it.text),
            "change": step.action.as_ref().and_then(|it| it.command.as_ref()?.line(kubectl).ok()),
            "command": command.as_ref().ok(),
            "commandOmitted": command.as_ref().err().map(ToString::to_string),
        })
    };
    steps.iter().map(document).collect()
}

fn advice_document(advice: &[Advice]) -> Value {
    advice.iter().map(|it| json!({"code": it.code(), "message": it.to_string()})).collect()
}

fn fix_document(fix: &Fix, kubectl: &ConnectionFlags) -> Value {
    let change = |change: &Change| {
        let mut document = json!({"kind": change.code(), "description": change.to_string()});
        if let Change::AddNodes { like, count, labels } = change {
            document["like"] = json!(&**like);
            document["count"] = json!(count);
            document["labels"] = labels.iter().map(|(key, value)| (&**key, &**value)).collect();
        }
        document
    };

    let commands = fix.commands(kubectl);
    let mut lines = commands.iter().flatten();
    let step = |action: &FixAction<'_>| match action {
        FixAction::Manual(step) => json!({"manual": instruction(step)}),
        FixAction::Run(_) => json!({"command": lines.next()}),
    };

    let consequences =
        fix.consequences.iter().map(|it| json!({"code": it.code(), "message": it.to_string()}));
    let snippets =
        fix.snippets.iter().map(|it| json!({"object": it.object.to_string(), "yaml": it.to_string()}));
    json!({
        "title": fix.title(),
        "risk": fix.risk.to_string(),
        "changes": fix.changes.iter().map(change).collect::<Value>(),
        "result": fix.result.to_string(),
        "distributions": fix.result.distributions,
        "otherRules": fix.result.other_rules,
        "consequences": consequences.collect::<Value>(),
        "notes": advice_document(&fix.notes),
        "steps": fix.actions().iter().map(step).collect::<Value>(),
        "commands": commands.as_deref().unwrap_or_default(),
        "commandsOmitted": commands.as_ref().err().map(ToString::to_string),
        "snippets": snippets.collect::<Value>(),
    })
}
