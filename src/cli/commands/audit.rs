//! `schedscope audit`: simulates the failure of every node and zone, and the drain of every node.

use std::collections::BTreeMap;

use clap::Args;
use schedscope_analysis::Analysis as _;
use schedscope_analysis::audit::{
    AuditQuery, AuditReport, Check, DisruptionKind, Exposure, Finding, Harm, Pin, Problem, RemovalPlan,
    Weakness, text,
};
use schedscope_analysis::explain::listed;
use schedscope_analysis::explain::report::TextFormat;
use schedscope_api::shell::ShellCommand;
use schedscope_session::on_all_cores;
use serde_json::{Value, json};

use crate::cli::exit_code;
use crate::cli::output::progress;
use crate::cli::output::report::{print_details, print_json, print_verdict};
use crate::cli::output::writer::Writer;
use crate::cli::program::Program;
use crate::cli::sources::analysis_target::{AnalysisArgs, AnalysisTarget, ReportFormat};

/// The schema identifier of the JSON output.
const SCHEMA: &str = "schedscope.dev/audit/v1";
/// Maximum number of workloads per finding without `-v`.
const MAX_WORKLOADS: usize = 5;

/// Arguments of `schedscope audit`.
#[derive(Clone, Debug, Args)]
#[command(
    after_help = "Each check is a whatif from the same state. Nothing is written to any cluster. -v lists every workload.\n\n\
                  Exit codes: 0 all checks pass; 1 a drain is blocked or a workload is harmed; 2 invalid input; 3 no check fails, but some are inconclusive."
)]
pub struct AuditArgs {
    /// Repeat every check in other orders and timings, not only those that fail
    #[arg(long)]
    pub exhaustive: bool,
    /// Try this many nodes for removal, emptiest first
    #[arg(long, value_name = "N", default_value_t = AuditQuery::new(on_all_cores).max_candidates)]
    pub max_candidates: usize,
    /// Output format
    #[arg(short = 'o', long, value_enum, default_value_t = ReportFormat::Text)]
    pub output: ReportFormat,
    /// The cluster to analyze.
    #[command(flatten)]
    pub target: AnalysisArgs,
}

/// Adds the flags that select the audited cluster to a command. Returns `None` if it cannot be printed safely.
type CommandLine<'a> = &'a dyn Fn(ShellCommand) -> Option<String>;

/// Runs the audit, prints the report and returns the exit code.
pub(super) fn run(args: &AuditArgs, program: &Program) -> anyhow::Result<u8> {
    anyhow::ensure!(
        args.target.namespace.is_none(),
        "--namespace does not apply: an audit covers all namespaces"
    );
    let target = AnalysisTarget::load(&args.target, program)?;
    let query = AuditQuery {
        workers: on_all_cores,
        is_exhaustive: args.exhaustive,
        max_candidates: args.max_candidates,
    };
    let report = progress::of_job("Auditing", |job| query.run(target.cluster.fork(), job))?;
    let is_verbose = args.target.input.verbose;
    print_details(&report.warnings, is_verbose);
    let line = |command| args.target.command_line(command, &target.kubectl, report.has_run_first);
    let print = |format| {
        print_verdict(
            &render(&report, format, is_verbose, &line),
            &report.warnings,
            &target.provenance,
            format,
        )
    };
    match args.output {
        ReportFormat::Text => print(TextFormat::Text)?,
        ReportFormat::Markdown => print(TextFormat::Markdown)?,
        ReportFormat::Json => print_json(&document(&report, &line), &report.warnings, &target.provenance)?,
    }
    Ok(exit_code::from_verdict(report.verdict()))
}

fn render(report: &AuditReport, format: TextFormat, is_verbose: bool, line: CommandLine<'_>) -> String {
    let mut out = Writer::new(format, is_verbose);
    out.strong(&text::summary(report));
    write_counts(&mut out, report);
    for (finding, rank) in report.findings.iter().zip(1..) {
        out.heading(&format!("{rank}. {}", text::title(finding)));
        let n_shown = finding.exposures.len().min(if is_verbose { usize::MAX } else { MAX_WORKLOADS });
        let (shown, hidden) = finding.exposures.split_at(n_shown);
        write_exposures(&mut out, shown);
        out.more(1, hidden.len());
        if let Some(line) = line(finding.example().disruptions[0].command()) {
            out.item(1, &format!("Details: {line}"));
        }
    }
    write_removal(&mut out, &report.removal, line);
    out.list("Notes", &Vec::from_iter(text::notes(report).into_iter().map(str::to_owned)));
    out.finish()
}

/// Writes how many checks of each kind have each worst result.
fn write_counts(out: &mut Writer, report: &AuditReport) {
    let occurs = |harm: &Harm| report.checks.iter().any(|check| check.harm() == Some(*harm));
    let results: Vec<Option<Harm>> = Harm::ALL.into_iter().filter(occurs).map(Some).chain([None]).collect();
    let row = |kind| {
        report.checks_of(kind).next()?;
        let counts =
            results.iter().map(|harm| report.checks_of(kind).filter(|it| it.harm() == *harm).count());
        Some([text::noun(kind).to_owned()].into_iter().chain(counts.map(|n| n.to_string())).collect())
    };
    let titles: Vec<String> =
        results.iter().map(|harm| harm.map_or("passed", Harm::code).to_uppercase()).collect();
    let header: Vec<&str> = ["CHECK"].into_iter().chain(titles.iter().map(String::as_str)).collect();
    if !report.findings.is_empty() {
        out.table(&header, &Vec::from_iter(DisruptionKind::ALL.into_iter().filter_map(row)), 1);
    }
}

/// Consecutive workloads share an explanation or advice that is the same for them.
fn write_exposures(out: &mut Writer, exposures: &[Exposure]) {
    for alike in exposures.chunk_by(|a, b| text::advice(&a.problem) == text::advice(&b.problem)) {
        for same in alike.chunk_by(|a, b| text::explanation(&a.problem) == text::explanation(&b.problem)) {
            for it in same {
                out.item(1, &format!("{}: {}", text::subject(&it.problem), text::occasions(it)));
            }
            out.item(2, &text::explanation(&same[0].problem));
        }
        if let Some(advice) = text::advice(&alike[0].problem) {
            out.item(2, &format!("What to do: {advice}"));
        }
    }
}

fn write_removal(out: &mut Writer, plan: &RemovalPlan, line: CommandLine<'_>) {
    out.heading(&text::removable(plan));
    if let Some(command) = plan.command() {
        out.item(
            1,
            &format!("Drain, in this order, and then delete: {}", listed(&plan.order, out.max_listed())),
        );
        out.item(
            1,
            "This uses up spare capacity, so the remaining cluster may not survive the loss of a node.",
        );
        out.items(&Vec::from_iter(plan.kept.iter().map(|(node, blocker)| format!("{node}: {blocker}"))));
        if let Some(line) = line(command) {
            out.item(1, &format!("Details: {line}"));
        }
    }
    if !plan.order.is_empty() && !plan.pins.is_empty() {
        out.heading("The other nodes");
    }
    let mut groups: BTreeMap<_, Vec<&str>> = BTreeMap::new();
    for (node, pin) in &plan.pins {
        groups.entry((pin.code(), text::pin_message(pin))).or_default().push(node);
    }
    let lines =
        groups.iter().map(|((_, message), nodes)| format!("{}: {message}", listed(nodes, out.max_listed())));
    out.items(&lines.collect::<Vec<_>>());
}

fn removal_document(plan: &RemovalPlan, line: CommandLine<'_>) -> Value {
    let pinned = plan.pins.iter().map(|(node, pin)| {
        let problem =
            if let Pin::Drain(it) | Pin::Needed(it) = pin { Some(problem_document(it)) } else { None };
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
        "removal": removal_document(&report.removal, line),
        "notes": text::notes(report),
    })
}

fn finding_document(finding: &Finding, line: CommandLine<'_>) -> Value {
    let workloads = finding.exposures.iter().map(|exposure| {
        let disruptions =
            exposure.disruptions.iter().map(|it| json!({"kind": it.kind.code(), "target": it.target}));
        let mut document = problem_document(&exposure.problem);
        document["advice"] = text::advice(&exposure.problem).into();
        document["certain"] = exposure.is_certain.into();
        document["command"] = line(exposure.disruptions[0].command()).into();
        document["disruptions"] = disruptions.collect();
        document
    });
    let problem = &finding.example().problem;
    json!({
        "harm": problem.harm.code(),
        "cause": problem.weakness.code(),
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

fn problem_document(problem: &Problem) -> Value {
    let budgets =
        if let Weakness::Blocker(blocker) = &problem.weakness { blocker.budgets() } else { Vec::new() };
    json!({
        "namespace": problem.workload.as_ref().map(|it| &it.key.namespace),
        "workload": problem.workload.as_ref().map(ToString::to_string),
        "harm": problem.harm.code(),
        "cause": problem.weakness.code(),
        "budgets": budgets.iter().map(ToString::to_string).collect::<Value>(),
        "message": text::explanation(problem),
    })
}
