//! `schedscope pending`: lists the Pending pods of a cluster, grouped by workload and cause.

use anyhow::{Context as _, bail};
use clap::{Args, ValueEnum as _};
use schedscope_analysis::Analysis as _;
use schedscope_analysis::document::Tone;
use schedscope_analysis::pending::document::{workload_table, write_faults, write_workloads};
use schedscope_analysis::pending::{PendingDocument, PendingGroup, PendingQuery, PendingReport};
use schedscope_analysis::provenance::Provenance;
use schedscope_api::shell::{ConnectionFlags, ShellCommand};
use schedscope_api::{Selector, Str, Time};
use schedscope_cluster::list::ClusterPoller;
use schedscope_cluster::login::Login;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::job::JobHandle;

use crate::cli::exit_code;
use crate::cli::flags::go_flags::with_optional_bool;
use crate::cli::flags::{OutputFormat, TextFormat};
use crate::cli::output::report::{self, Printer};
use crate::cli::output::{data_text, end_report, print, print_notice, try_print, visible};
use crate::cli::program::Program;
use crate::cli::sources::analysis_target::{self, AnalysisArgs, AnalysisTarget, OFFLINE_SOURCES};
use crate::cli::sources::{connection, dump, setup};

/// Arguments of `schedscope pending`.
#[derive(Clone, Debug, Args)]
#[command(
    mut_arg("all_namespaces", with_optional_bool),
    mut_arg("namespace", |arg| arg.help("List only this namespace")),
    after_help = "Without -f, --rec or --sample, the current kubeconfig context is read. Without -n, all namespaces are \
                  listed. See docs/reference/pending.md for the JSON format.\n\n\
                  Exit codes: 0 no pod is Pending, or all of them fit; 1 some pods stay Pending or are not created; 2 \
                  invalid input; 3 inconclusive: the input is incomplete, or something relevant is not simulated."
)]
pub struct PendingArgs {
    /// List all namespaces, which is the default
    #[arg(short = 'A', long, conflicts_with = "namespace")]
    pub all_namespaces: bool,
    /// List only the pods with these labels, such as app=web,tier!=db
    #[arg(short = 'l', long, value_name = "SELECTOR")]
    pub selector: Option<String>,
    /// Output format
    #[arg(short = 'o', long, value_name = "FORMAT", default_value = "text", value_parser = OutputFormat::parser(OutputFormat::value_variants()))]
    pub output: OutputFormat,
    /// Print only rows to standard output, one per workload and cause
    #[arg(long)]
    pub no_headers: bool,
    /// Keep reading the live cluster, and print the table again whenever it changes
    #[arg(short = 'w', long, conflicts_with = "run", conflicts_with_all = OFFLINE_SOURCES)]
    pub watch: bool,
    /// The cluster to analyze.
    #[command(flatten)]
    pub target: AnalysisArgs,
}

/// Prints the Pending pods and returns the exit code.
pub(super) fn run(args: &PendingArgs, program: &Program) -> anyhow::Result<u8> {
    let selector = Selector::parse(args.selector.as_deref().unwrap_or_default()).context("--selector")?;
    let query =
        PendingQuery { namespace: args.target.namespace.as_deref().map(Str::from), selector, now: None };
    if args.watch {
        return watch(args, &query, program);
    }

    let target = AnalysisTarget::load(&args.target, program)?;
    let sandbox = target.cluster.to_sandbox_without_controllers();
    let query = if args.target.rec.is_some() { query.at_time_of(&sandbox) } else { query };
    let report = query.run(&sandbox, &JobHandle::default())?;
    if report.groups.is_empty()
        && let Some(namespace) = &args.target.namespace
    {
        check_namespace(&sandbox, namespace)?;
    }

    print(&render(&report, &sandbox, &target.provenance, args, &target.kubectl)?)?;
    Ok(exit_code::from_answer(report.is_resolving(), &report.warnings))
}

/// Fails if the input has no trace of a namespace, because "no Pending pods" would hide a typo.
fn check_namespace(sandbox: &Sandbox, namespace: &str) -> anyhow::Result<()> {
    let objects = sandbox.api().objects();
    let is_known = objects.namespaces.keys().any(|key| *key.name == *namespace)
        || objects.pods.keys().any(|key| *key.namespace == *namespace)
        || sandbox.workloads().iter().any(|it| *it.workload.metadata.namespace == *namespace);
    if !is_known && namespace != "default" {
        bail!("namespace {namespace:?} is not in the input; omit -n to list all namespaces");
    }
    Ok(())
}

/// Prints the report of a live cluster whenever it changes, until the process is interrupted or the output is closed.
fn watch(args: &PendingArgs, query: &PendingQuery, program: &Program) -> anyhow::Result<u8> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let flags = connection::from_args(&args.target.connection);
    let (client, target) = runtime
        .block_on(connection::open(&flags, &Login::default()))
        .map_err(analysis_target::name_other_sources)?;
    let kubectl = flags.kubectl_flags(&target);
    let options = dump::read_options(&client, args.target.namespace.as_deref(), true, program);
    let mut poller = ClusterPoller::new(client, options, args.target.namespace.clone());

    if args.target.input.config.as_ref().is_some_and(|path| path.as_os_str() == "-") {
        bail!("--watch reads --config repeatedly, so it cannot be read from standard input");
    }

    let mut printed = None;
    loop {
        let dump = match runtime.block_on(poller.next()) {
            Err(error) if printed.is_some() => {
                print_notice(&format!("{error}; retrying"));
                continue;
            }
            other => other?,
        };

        let configuration = setup::read_configuration(&args.target.input, false, program)?;
        let setup =
            analysis_target::assemble_live(&configuration, dump, &target.context, &args.target, program)?;
        if printed.is_none() {
            setup.print_report();
        }

        let report = query.clone().run(&setup.sandbox, &JobHandle::default())?;
        let state = Some(without_ages(&report));
        if state == printed {
            continue;
        }

        let time = report.time.map(Time::to_rfc3339).unwrap_or_default();
        let separator = match args.output {
            OutputFormat::Text | OutputFormat::Wide | OutputFormat::Markdown
                if printed.is_some() && !args.no_headers =>
            {
                format!("\n--- {time}\n")
            }
            OutputFormat::Yaml => "---\n".to_owned(),
            _ => String::new(),
        };
        let text = separator + &render(&report, &setup.sandbox, &setup.provenance, args, &kubectl)?;
        if !try_print(&text)? {
            return Ok(exit_code::OK);
        }
        end_report();
        printed = state;
    }
}

/// Returns what must change for `--watch` to print a report again.
fn without_ages(report: &PendingReport) -> Vec<String> {
    let rows = report.groups.iter().map(|group| {
        // This sentence contains an age.
        let code = group.reason.code();
        let cause = if code == "scheduler-down" { code.to_owned() } else { group.sentence() };
        let pools: Vec<_> = group.pools.iter().map(|it| (it.arrival, it.reason.code())).collect();
        format!(
            "{} {} {}/{} {cause} {pools:?}",
            group.workload.key.namespace, group.workload, group.count, group.total
        )
    });
    rows.chain(report.warnings.headline()).collect()
}

/// Returns the sanitized report. For a table, also prints the warnings to standard error.
fn render(
    report: &PendingReport,
    sandbox: &Sandbox,
    provenance: &Provenance,
    args: &PendingArgs,
    kubectl: &ConnectionFlags,
) -> anyhow::Result<String> {
    let is_verbose = args.target.input.verbose;
    let document = || report::json_document(&PendingDocument::from(report), &report.warnings, provenance);
    match args.output {
        OutputFormat::Json | OutputFormat::Yaml | OutputFormat::Csv => {
            return data_text(args.output, &document()?);
        }
        OutputFormat::Name => {
            report::print_context(&report.warnings, provenance, is_verbose);
            let pods = report.groups.iter().flat_map(|group| &group.pods);
            return Ok(pods.map(|pod| format!("pod/{}\n", visible(&pod.key.name))).collect());
        }
        OutputFormat::Text | OutputFormat::Wide | OutputFormat::Markdown => {}
    }
    let format = args.output.text().unwrap_or(TextFormat::Text);
    let is_wide = args.output == OutputFormat::Wide;
    if args.no_headers {
        report::print_context(&report.warnings, provenance, is_verbose);
        return Ok(workload_table(report, is_wide).rows_as_text());
    }

    let Some(worst) = report.groups.first() else {
        let namespace = args.target.namespace.iter().map(|it| format!(" in namespace {it}"));
        let selector = args.selector.iter().map(|it| format!(" with labels {it}"));
        let answer = format!("No Pending pods{}.", namespace.chain(selector).collect::<String>());

        let printer = Printer::new(&report.warnings.without_version(), provenance, format, is_verbose);
        return Ok(printer.render(|out| out.answer(&answer, Tone::Success)));
    };

    let write = if is_wide { write_workloads } else { write_faults };
    let printer = Printer::new(&report.warnings, provenance, format, is_verbose).with_next(next_command(
        report,
        worst,
        sandbox,
        &args.target,
        kubectl,
    ));
    Ok(printer.render(|out| write(out, report)))
}

/// Returns the command that shows more about a group, or `None` if a name cannot be printed safely.
fn next_command(
    report: &PendingReport,
    group: &PendingGroup,
    sandbox: &Sandbox,
    args: &AnalysisArgs,
    kubectl: &ConnectionFlags,
) -> Option<String> {
    let workload = &group.workload;
    // Given a workload, `explain` selects a pod itself, which may be that of another row.
    let is_unambiguous = report.groups.iter().filter(|it| it.workload == *workload).count() == 1
        && !sandbox.workloads().named(&workload.kind, &workload.key.name).is_empty();

    let name = workload.to_string();
    let (kind, name) = match group.pods.first() {
        Some(pod) if !is_unambiguous || pod.node.is_some() => ("pod", &*pod.key.name),
        _ => name.split_once('/')?,
    };

    let command = ShellCommand::new("schedscope").arg("explain").arg(&format!("{kind}/{name}"));
    args.command_line(command.namespace(&workload.key.namespace), kubectl, false)
}
