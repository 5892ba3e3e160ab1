//! `schedscope whatif`: simulates changes to the cluster.

mod kubectl_flags;
mod version;

use std::path::Path;

use anyhow::{Context as _, bail};
use clap::Args;
use schedscope_analysis::Analysis as _;
use schedscope_analysis::document::Detail;
use schedscope_analysis::whatif::{WhatIfQuery, document, json};
use schedscope_sandbox::edit::DrainMode;
use schedscope_sandbox::edit::parse::{FORMS, ParsedChanges, parse_command};
use schedscope_sandbox::job::JobHandle;

use crate::cli::commands::whatif::kubectl_flags::KubectlFlags;
use crate::cli::exit_code;
use crate::cli::flags::OutputFormat;
use crate::cli::output::print_notice;
use crate::cli::output::report::{Printer, print_data};
use crate::cli::output::totals::before_and_after;
use crate::cli::program::Program;
use crate::cli::sources::analysis_target::{AnalysisArgs, AnalysisTarget};

/// Arguments of `schedscope whatif`.
#[derive(Clone, Debug, Args)]
#[command(
    after_help = after_help(),
)]
pub struct WhatIfArgs {
    /// Changes to apply in order, such as: drain node-1 scale deployment/web 5
    #[arg(value_name = "CHANGE", required = true, num_args = 1..)]
    pub words: Vec<String>,
    /// kubectl's flags for the changes.
    #[command(flatten)]
    pub flags: KubectlFlags,
    /// Output format
    #[arg(short = 'o', long, value_name = "FORMAT", default_value = "text", value_parser = OutputFormat::parser(OutputFormat::OF_REPORT))]
    pub output: OutputFormat,
    /// The cluster to analyze.
    #[command(flatten)]
    pub target: AnalysisArgs,
}

/// Returns the help text that lists the supported changes and the exit codes.
fn after_help() -> String {
    let mut text = "Changes:\n".to_owned();
    for (synopsis, about) in FORMS {
        text.push_str(&format!("  {synopsis:30} {about}\n"));
    }
    text.push_str(&format!(
        "  {:30} Compare the decisions of another Kubernetes version; use it alone\n",
        "version VERSION"
    ));
    text.push_str(
        "\nNames take kubectl's forms, such as node/NAME, and drain accepts the flags of kubectl drain. Without -f, --rec or --sample, the current kubeconfig context is read. Nothing is written to any cluster. -v lists every affected pod and the totals of both runs.\n\n\
         Exit codes: 0 SAFE, ROLLS OUT or BRIEF DOWNTIME (a workload has no ready pod while it restarts); 1 BLOCKED (a drain never finishes), UNSAFE (a workload stays down, a pod is preempted, or a new pod does not run), DOWNTIME (more than a minute), DEGRADED (fewer replicas), REJECTED (the version does not accept a setting), STALLS or NO EFFECT; 2 invalid input; 3 UNKNOWN or inconclusive: the input is incomplete, or something relevant is not simulated.",
    );
    text
}

/// With `--` or quoting, one argument may contain several words. The path of a file is one word.
fn words_of(argument: &str) -> Vec<&str> {
    if Path::new(argument).exists() { vec![argument] } else { argument.split_whitespace().collect() }
}

/// Runs the what-if simulation, prints the report and returns the exit code.
pub(super) fn run(args: &WhatIfArgs, program: &Program) -> anyhow::Result<u8> {
    let words: Vec<&str> = args.words.iter().flat_map(|argument| words_of(argument)).collect();
    let flags = args.flags.words();
    match words.as_slice() {
        ["version", version] if flags.is_empty() => {
            let version = version.parse().with_context(|| format!("version {version}"))?;
            return version::run(version, &args.target, args.output, program);
        }
        ["version", ..] => bail!(
            "version takes one Kubernetes version and no other change, as in: whatif version 1.37. To simulate other \
             changes with that version, use --kubernetes-version"
        ),
        _ => {}
    }

    let words: Vec<&str> = flags.iter().map(String::as_str).chain(words).collect();
    let ParsedChanges { edits, ignored_flags, .. } =
        parse_command(&words, args.target.namespace.as_deref(), DrainMode::Force, &|name| {
            Ok(schedscope_input::read_file(Path::new(name))?.text)
        })?;
    for flag in ignored_flags {
        print_notice(&flag.to_string());
    }

    let target = AnalysisTarget::load(&args.target, program)?;
    let report = WhatIfQuery { edits }.run(target.cluster.fork(), &JobHandle::default())?;

    match args.output.text() {
        Some(format) => Printer::new(&report.warnings, &target.provenance, format, args.target.input.verbose)
            .with_verdict()
            .print_on_one_screen(|out| {
                document::write(out, &report, &target.kubectl);
                if out.includes(Detail::Full) {
                    out.gap();
                    out.table(before_and_after(&report.totals));
                }
            })?,
        None => print_data(
            args.output,
            &json::document(&report, &target.kubectl),
            &report.warnings,
            &target.provenance,
        )?,
    }
    Ok(exit_code::from_pass(report.verdict().passes()))
}
