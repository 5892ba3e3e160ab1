//! `schedscope audit`: simulates the failure of every node and zone, and the drain of every node.

use std::io::stdout;
use std::path::PathBuf;

use anyhow::Context as _;
use clap::Args;
use schedscope_analysis::audit::document::{write, write_findings, write_rest};
use schedscope_analysis::audit::{AcceptedFinding, AuditQuery, AuditScope, json};
use schedscope_analysis::document::{Detail, Document};
use schedscope_session::on_all_cores;

use crate::cli::exit_code;
use crate::cli::flags::{OutputFormat, TextFormat};
use crate::cli::output::report::{Printer, print_data};
use crate::cli::output::{columns_of, print, progress};
use crate::cli::program::Program;
use crate::cli::sources::analysis_target::{AnalysisArgs, AnalysisTarget};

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
        None => {
            print_data(args.output, &json::document(&report, &line), &report.warnings, &target.provenance)?
        }
    }
    Ok(exit_code::from_pass(report.verdict().passes()))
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
