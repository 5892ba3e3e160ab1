//! `schedscope audit`: simulates the failure of every node and zone, and the drain of every node.

use std::io::stdout;
use std::path::PathBuf;

use anyhow::Context as _;
use clap::Args;
use schedscope_analysis::audit::document::{CommandLine, write, write_findings, write_rest};
use schedscope_analysis::audit::{
    AcceptedFinding, AuditFinding, AuditQuery, AuditReport, AuditScope, Check, Pin, RemovalPlan, text,
};
use schedscope_analysis::document::{Detail, Document};
use schedscope_session::on_all_cores;
use serde_json::{Value, json};

use crate::cli::exit_code;
use crate::cli::flags::{OutputFormat, TextFormat};
use crate::cli::output::report::{Printer, print_data, problem_document, unmet_rule_document};
use crate::cli::output::{columns_of, print, progress};
use crate::cli::program::Program;
use crate::cli::sources::analysis_target::{AnalysisArgs, AnalysisTarget};

/// The schema identifier of the JSON output.
const SCHEMA: &str = "schedscope.dev/audit/v1";

/// Arguments of `schedscope audit`.
#[derive(Clone, Debug, Args)]
#[command(
    mut_arg("namespace", |arg| arg.help("Report only the workloads of these comma-separated namespaces")),
    after_help = "Each check is a whatif from the same state. Nothing is written to any cluster. -v lists every workload.\n\n\
                  Exit codes: 0 all checks pass; 1 a drain is blocked or a workload is harmed; 2 invalid input; 3 no check fails, but some are inconclusive."
)]
pub struct AuditArgs {
    /// Leave out the findings that this YAML file lists, and report entries that no longer match
    #[arg(long, value_name = "FILE")]
    pub accept: Option<PathBuf>,
    /// Repeat every check in other orders and timings, even where they cannot change its verdict
    #[arg(long)]
    pub exhaustive: bool,
    /// Try this many nodes for removal, emptiest first
    #[arg(long, value_name = "N", default_value_t = AuditQuery::new(on_all_cores).max_candidates)]
    pub max_candidates: usize,
    /// Output format
    #[arg(short = 'o', long, value_name = "FORMAT", default_value = "text", value_parser = OutputFormat::parser(OutputFormat::OF_REPORT))]
    pub output: OutputFormat,
    /// The cluster to analyze.
    #[command(flatten)]
    pub target: AnalysisArgs,
}

/// Runs the audit, prints the report and returns the exit code.
pub(super) fn run(args: &AuditArgs, program: &Program) -> anyhow::Result<u8> {
    let scope = scope(args)?;
    // The pods of all namespaces compete for the nodes, so all are loaded.
    let target = AnalysisTarget::load(&AnalysisArgs { namespace: None, ..args.target.clone() }, program)?;

    let query = AuditQuery {
        workers: on_all_cores,
        is_exhaustive: args.exhaustive,
        max_candidates: args.max_candidates,
        scope,
    };
    let (mut report, search) = progress::of_job("Auditing", |job| query.check(target.cluster.fork(), job))?;
    let has_run_first = report.has_run_first;
    let line = |command| args.target.command_line(command, &target.kubectl, has_run_first);
    let is_verbose = args.target.input.verbose;

    // A reader need not wait for the search. Markdown and data are read as a whole.
    let is_in_parts = search.is_some() && args.output.text() == Some(TextFormat::Text);
    if is_in_parts {
        let findings = Document::build(Detail::from_verbose(is_verbose), |out| {
            write_findings(out, &report, &line);
            out.gap();
        });
        print(&findings.to_text(columns_of(stdout())))?;
    }
    if let Some(search) = search {
        report.removal = Some(progress::of_job("Searching for removable nodes", |job| search.run(job))?);
    }

    let write = if is_in_parts { write_rest } else { write };
    match args.output.text() {
        Some(format) => Printer::new(&report.warnings, &target.provenance, format, is_verbose)
            .with_verdict()
            .print(|out| write(out, &report, &line))?,
        None => print_data(args.output, &document(&report, &line), &report.warnings, &target.provenance)?,
    }
    Ok(exit_code::from_verdict(report.verdict()))
}

fn scope(args: &AuditArgs) -> anyhow::Result<AuditScope> {
    let mut scope = AuditScope::ALL;
    if let Some(list) = &args.target.namespace {
        scope.select(list);
    }

    if let Some(path) = &args.accept {
        let name = path.display().to_string();
        let text =
            schedscope_files::read_regular_text(path).with_context(|| format!("cannot read {name}"))?;
        scope.accepted = AcceptedFinding::parse_all(&name, &text)?;
    }
    Ok(scope)
}

fn removal_document(plan: &RemovalPlan, line: CommandLine<'_>) -> Value {
    let pinned = plan.pins.iter().map(|(node, pin)| {
        let problem = if let Pin::Drain(it) | Pin::Needed(it) | Pin::CheckFails(_, it) = pin {
            Some(problem_document(it))
        } else {
            None
        };
        json!({"node": node, "reason": pin.code(), "message": text::pin_message(pin), "problem": problem})
    });
    let kept = plan
        .kept
        .iter()
        .map(|(node, it)| json!({"node": node, "reason": it.code(), "message": it.to_string()}));

    json!({
        "order": plan.order,
        "verdict": plan.verdict.code(),
        "command": plan.command().and_then(line),
        "keptByAutoscaler": kept.collect::<Value>(),
        "pinned": pinned.collect::<Value>(),
    })
}

fn document(report: &AuditReport, line: CommandLine<'_>) -> Value {
    json!({
        "schema": SCHEMA,
        "verdict": report.verdict().code(),
        "summary": text::summary(report),
        "findings": report.findings.iter().map(|it| finding_document(it, line)).collect::<Value>(),
        "checks": report.checks.iter().map(check_document).collect::<Value>(),
        "unmetRules": report.unmet_rules.iter().map(unmet_rule_document).collect::<Value>(),
        "removal": report.removal.as_ref().map(|plan| removal_document(plan, line)),
        "namespaces": report.namespaces,
        "accepted": {"matched": report.acceptance.matched, "unmatched": report.acceptance.unmatched},
        "notes": text::notes(report),
    })
}

fn finding_document(finding: &AuditFinding, line: CommandLine<'_>) -> Value {
    let workloads = finding.exposures.iter().map(|exposure| {
        let disruptions =
            exposure.disruptions.iter().map(|it| json!({"kind": it.kind.code(), "target": it.target}));
        let mut document = problem_document(&exposure.problem);
        document["advice"] = text::advice(&exposure.problem).into();
        document["importance"] = exposure.importance.signals.iter().map(|it| it.code()).collect();
        document["command"] = line(exposure.disruptions[0].command()).into();
        document["disruptions"] = disruptions.collect();
        document
    });

    let problem = &finding.example().problem;
    json!({
        "harm": problem.harm.code(),
        "cause": problem.cause.code(),
        "title": text::title(finding),
        "workloads": workloads.collect::<Value>(),
    })
}

fn check_document(check: &Check) -> Value {
    let waiting =
        check.waiting.iter().map(|it| json!({"namespace": it.key.namespace, "workload": it.to_string()}));
    json!({
        "kind": check.disruption.kind.code(),
        "target": check.disruption.target,
        "verdict": check.verdict.code(),
        "runs": check.runs.total,
        "waitForNode": waiting.collect::<Value>(),
        "problems": check.problems.iter().map(problem_document).collect::<Value>(),
    })
}
