//! `schedscope run`: schedules until idle and prints the placement of each pod.

use clap::Args;
use schedscope_analysis::causes::unknown_cause;
use schedscope_analysis::cluster::ClusterState;
use schedscope_analysis::document::{Column, Table};
use schedscope_analysis::json::rejections;
use schedscope_analysis::warnings::{Answer, Aspect, StatedOutcome};
use schedscope_analysis::wording::first_and_more;
use schedscope_api::Duration;
use schedscope_sandbox::Sandbox;
use schedscope_sandbox::run::{PodState, RunSummary, run_with_cycle_time};
use schedscope_sandbox::scenario::Scenario;
use serde::Serialize;
use serde_json::json;

use crate::cli::exit_code;
use crate::cli::flags::{InputArgs, OutputFormat, RecordArgs, ScenarioArgs};
use crate::cli::output::report::{Printer, print_context, print_data};
use crate::cli::output::{print, print_notice, visible};
use crate::cli::program::Program;
use crate::cli::sources::scenario;
use crate::cli::sources::setup::{self, Recording, RunMode};

/// Arguments of `schedscope run`.
#[derive(Clone, Debug, Args)]
#[command(
    after_help = "A scenario is a test with steps and expectations. See docs/reference/scenarios.md. For example:\n\n  \
                  cluster: {files: [nodes.yaml, web.yaml]}\n  \
                  controllers: all\n  \
                  steps:\n  \
                  - {at: 1m, do: drain node-1}\n  \
                  finally:\n  \
                  - {pods: 'web-*', pending: 0, perNode: '<=2'}\n  \
                  - {pods: 'web-*', zone: zone-a, placed: 2-3}\n\n\
                  Exit codes: 0 all pods are scheduled, or all scenario expectations are met; 1 some pods are pending, a step fails, or an expectation is not met; 2 invalid input; 3 inconclusive: the input is incomplete, or something relevant is not simulated."
)]
pub struct RunArgs {
    /// The cluster to load. Defaults to the built-in sample.
    #[command(flatten)]
    pub input: InputArgs,
    /// The scenario to run.
    #[command(flatten)]
    pub scenario: ScenarioArgs,
    /// Recording flags.
    #[command(flatten)]
    pub record: RecordArgs,
    /// Output format
    #[arg(short = 'o', long, value_name = "FORMAT", default_value = "text", value_parser = OutputFormat::parser(OutputFormat::OF_REPORT))]
    pub output: OutputFormat,
    /// Print only the rows of the table to standard output
    #[arg(long)]
    pub no_headers: bool,
}

/// The schema identifier of the JSON output.
const SCHEMA: &str = "schedscope.dev/run/v1";

/// Maximum number of evicted pods that the summary line names.
const MAX_NAMED_VICTIMS: usize = 10;

/// Runs the simulation, prints the result and returns the exit code.
pub(super) fn run(args: &RunArgs, program: &Program) -> anyhow::Result<u8> {
    let scenario =
        args.scenario.scenario.as_deref().map(|name| scenario::load(name, &args.input)).transpose()?;
    let mut setup = match &scenario {
        Some(file) => scenario::build(file, &args.input, &args.record, RunMode::Headless, program)?,
        None => setup::build(&args.input, &args.record, RunMode::Headless, program)?,
    };
    setup.print_report();
    let cycle_time = scenario.as_ref().map_or(Duration::ZERO, |scenario| scenario.file.plan.attempt);
    // Stop when the scenario ends.
    let mut should_continue = |sandbox: &Sandbox, _| !sandbox.scenario().is_some_and(Scenario::is_over);
    let mut summary = run_with_cycle_time(&mut setup.sandbox, cycle_time, &mut should_continue);
    setup.sandbox.finish_recording("at rest");
    setup.recorder.map(Recording::finish).transpose()?;
    setup.sandbox.api().quota.check()?;
    summary.preemption_loop.clone().map_or(Ok(()), Err)?;
    if let Some(missed) = &summary.missed_requeue {
        print_notice(&missed.to_string());
    }

    let mut answer = Answer::for_run(&setup.sandbox, &summary.pods);
    let played = setup.sandbox.scenario();
    answer
        .pods
        .extend(played.and_then(Scenario::grouped_pod).map(|pod| (pod.clone(), StatedOutcome::Counted)));
    answer.aspects.extend(match played {
        Some(scenario) if scenario.n_failed_steps() == 0 => Some(Aspect::Expectations),
        Some(_) => Some(Aspect::Certain),
        // Admission precedes scheduling.
        None => (!summary.rejected.is_empty()).then_some(Aspect::Certain),
    });
    let warnings = answer.warnings();
    let cluster = ClusterState::of(&setup.sandbox);
    for result in summary.pods.iter_mut().filter(|result| result.state.is_pending()) {
        let pod = cluster.objects().pods.get(&result.pod).filter(|pod| pod.spec.scheduling_gates.is_empty());
        if let Some(cause) = pod.and_then(|pod| unknown_cause(cluster, pod)) {
            result.message = cause.to_string();
        }
    }
    match args.output.text() {
        Some(_) if args.no_headers => {
            print_context(&warnings, &setup.provenance, args.input.verbose);
            print(&table(&summary).rows_as_text())?;
        }
        Some(format) => {
            Printer::new(&warnings, &setup.provenance, format, args.input.verbose).print(|out| {
                out.table(table(&summary));
                out.gap();
                out.paragraph(summary_line(&summary));
            })?;
        }
        None => print_data(args.output, &document(&summary, played), &warnings, &setup.provenance)?,
    }
    if let Some(scenario) = played {
        let report = scenario::report(scenario);
        // A program that reads standard output expects only the JSON or the rows.
        if args.output.text().is_some() && !args.no_headers {
            print(&format!("\n{report}"))?;
        } else {
            report.lines().for_each(print_notice);
        }
        return Ok(exit_code::from_answer(scenario::has_passed(scenario), &warnings));
    }
    let has_pending = summary.pods.iter().any(|pod| pod.state.is_pending()) || !summary.rejected.is_empty();
    Ok(exit_code::from_answer(!has_pending, &warnings))
}

fn table(summary: &RunSummary) -> Table {
    let rejected = summary.rejected.iter().map(|rejection| {
        let workload = &rejection.workload;
        let name = if &*workload.kind == "Pod" { workload.key.to_string() } else { workload.to_string() };
        vec![name, "-".to_owned(), "rejected".to_owned(), rejection.message()]
    });
    let rows: Vec<Vec<String>> = summary
        .pods
        .iter()
        .map(|pod| {
            let node = pod.node.as_deref().unwrap_or("-").to_owned();
            let message = match &pod.nominated_node {
                Some(nominated) if pod.node.is_none() => {
                    format!("{} (nominated to {nominated})", pod.message)
                }
                _ => pod.message.clone(),
            };
            vec![pod.pod.to_string(), node, pod.state.as_str().to_owned(), message]
        })
        .chain(rejected)
        .collect();

    Table::new(
        [Column::name("POD"), Column::word("NODE"), Column::word("STATE"), Column::sentences("MESSAGE")],
        rows,
    )
}

/// Formats the summary line: bound, pending and evicted pods, scheduling cycles and simulated time.
fn summary_line(summary: &RunSummary) -> String {
    let count = |state: PodState| summary.pods.iter().filter(|pod| pod.state == state).count();
    let pending = summary.pods.iter().filter(|pod| pod.state.is_pending()).count();

    let n_ended = summary.ended.iter().filter(|(_, node)| node.is_some()).count();
    let of_which = if n_ended > 0 { format!(" ({n_ended} ended)") } else { String::new() };

    let mut text = format!("{} bound{of_which}, {pending} pending", count(PodState::Bound) + n_ended);
    if let n @ 1.. = summary.ended.len() - n_ended {
        text.push_str(&format!(", {n} deleted while pending"));
    }
    if let n @ 1.. = count(PodState::NotEvaluated) {
        text.push_str(&format!(", {n} not evaluated"));
    }
    if let n @ 1.. = summary.rejected.iter().map(|rejection| rejection.count).sum::<usize>() {
        text.push_str(&format!(", {n} rejected by admission"));
    }
    if !summary.evicted.is_empty() {
        let names = visible(&first_and_more(summary.evicted.iter(), MAX_NAMED_VICTIMS));
        text.push_str(&format!(", {} evicted ({names})", summary.evicted.len()));
    }

    let simulated = Duration::from_millis(summary.simulated_ms);
    let simulated = schedscope_api::time::human_duration(simulated);
    text.push_str(&format!("; {} attempts, {simulated} simulated", summary.cycles));
    text
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Report<'a> {
    schema: &'static str,
    pods: Vec<PodReport<'a>>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    ended: Vec<serde_json::Value>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    rejected: Vec<serde_json::Value>,
    evicted: Vec<String>,
    attempts: u64,
    simulated_milliseconds: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    scenario: Option<serde_json::Value>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct PodReport<'a> {
    pod: String,
    state: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    node: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    nominated_node: Option<&'a str>,
    #[serde(skip_serializing_if = "str::is_empty")]
    message: &'a str,
}

fn document<'a>(summary: &'a RunSummary, scenario: Option<&Scenario>) -> Report<'a> {
    let pods = summary.pods.iter().map(|pod| PodReport {
        pod: pod.pod.to_string(),
        // The schema has its own name for this state.
        state: if pod.state == PodState::NotEvaluated { "ignored" } else { pod.state.as_str() },
        node: pod.node.as_deref(),
        nominated_node: if pod.node.is_none() { pod.nominated_node.as_deref() } else { None },
        message: &pod.message,
    });

    Report {
        schema: SCHEMA,
        pods: pods.collect(),
        ended: summary
            .ended
            .iter()
            .map(|(pod, node)| json!({"pod": pod.to_string(), "node": node}))
            .collect(),
        rejected: rejections::documents(&summary.rejected),
        evicted: summary.evicted.iter().map(ToString::to_string).collect(),
        attempts: summary.cycles,
        simulated_milliseconds: summary.simulated_ms,
        scenario: scenario.map(scenario::document),
    }
}
