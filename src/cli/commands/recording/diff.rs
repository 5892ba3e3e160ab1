//! `schedscope recording diff`: compares two recordings.

use std::io::stdout;
use std::path::PathBuf;
use std::sync::Arc;

use anyhow::Context as _;
use clap::Args;
use schedscope_analysis::compare::{Candidate, ComparisonReport};
use schedscope_analysis::document::{Detail, Document};
use schedscope_analysis::warnings::{self, cluster_warnings};
use schedscope_api::inventory::{InputPart, Inventory};
use schedscope_api::text::clean;
use schedscope_api::time::human_duration;
use schedscope_api::{ObjectStore, Str};
use schedscope_recording::comparison::{
    CycleDecision, NodeLoad, NodeResult, NodeScoreSummary, PodDifference, PodFinalState, RunDifference,
    compare,
};
use schedscope_scheduler::config::Release;
use schedscope_scheduler::trace::SelectionReason;
use serde::Serialize;
use serde_json::{Value, json};

use crate::cli::exit_code;
use crate::cli::flags::OutputFormat;
use crate::cli::output::comparison::{candidate_document, series_csv};
use crate::cli::output::{columns_of, data_text, milliseconds, print, print_input_warnings};
use crate::cli::program::Program;
use crate::cli::sources::recording_source::RecordingSource;

/// Arguments of `schedscope recording diff`.
#[derive(Clone, Debug, Args)]
#[command(
    after_help = "Exit codes: 0 all pods have the same outcome; 1 some differ; 2 a file cannot be read; 3 none differ, but a recording is truncated."
)]
pub struct DiffArgs {
    /// Output format
    #[arg(short = 'o', long, value_name = "FORMAT", default_value = "text", value_parser = OutputFormat::parser(OutputFormat::OF_DIFF))]
    pub output: OutputFormat,
    /// First recording: a file, or the name of a built-in recording
    #[arg(value_name = "A")]
    pub a: PathBuf,
    /// Second recording
    #[arg(value_name = "B")]
    pub b: PathBuf,
}

const SCHEMA: &str = "schedscope.dev/diff/v1";

/// Runs the comparison, prints it and returns the exit code.
pub(super) fn run(args: &DiffArgs, program: &Program) -> anyhow::Result<u8> {
    let a = RecordingSource::find(&args.a)?;
    let b = RecordingSource::find(&args.b)?;
    let (comparison, [run_a, run_b]) = compare(&mut || a.open(), &mut || b.open(), &program.registry)
        .with_context(|| format!("comparing {} with {}", args.a.display(), args.b.display()))?;

    let candidates =
        [("A", run_a), ("B", run_b)].map(|(name, run)| Candidate::new(name, Arc::new(run), Vec::new()));
    let report = ComparisonReport::new("RECORDING", candidates.into());

    let mut inventory = Inventory::default();
    for recording in [&a, &b] {
        let index = recording.index()?;
        inventory.ignored.extend(index.damage_at_end().map(|it| it.ignored(InputPart::RecordingEnd)));
    }
    let warnings = cluster_warnings(&ObjectStore::default(), &inventory);

    let headers = [a.header()?, b.header()?];
    let releases = [headers[0].release()?, headers[1].release()?];
    let a = a.provenance()?;
    let b = b.provenance()?;

    let text = match args.output.text() {
        Some(_) => {
            let sources = format!("\nA: {}\nB: {}\n", clean(&a.to_string()), clean(&b.to_string()));
            let totals = Document::build(Detail::Normal, |out| {
                report.write_totals(out);
                report.placements().write_workloads(out);
            });
            format!("{}\n{}{sources}", totals.to_text(columns_of(stdout())), table(&comparison, releases))
        }
        None if args.output == OutputFormat::Csv => series_csv(&report)?,
        None => {
            let mut document = document(&comparison, releases);
            document["totals"] = report.candidates.iter().map(|it| candidate_document(&report, it)).collect();
            document["recordings"] = json!({"a": a, "b": b});
            document["warnings"] =
                serde_json::to_value(warnings::WarningsDocument::from(&warnings))?["warnings"].take();
            data_text(args.output, &document)?
        }
    };
    print(&text)?;
    print_input_warnings(&inventory);

    Ok(if !comparison.pods.is_empty() {
        exit_code::DIFFERENT
    } else if inventory.ignored.is_empty() {
        exit_code::OK
    } else {
        exit_code::INCONCLUSIVE
    })
}

fn table(comparison: &RunDifference, [release_a, release_b]: [Release; 2]) -> String {
    let mut text = String::new();
    if release_a != release_b {
        text.push_str(&format!("A is Kubernetes {release_a}, and B is {release_b}\n\n"));
    }

    for moved in &comparison.pods {
        text.push_str(&format!("{}\n", clean(&moved.pod.to_string())));
        for (side, name) in ["A", "B"].into_iter().enumerate() {
            text.push_str(&format!("  {name}: {}\n", clean(&outcome_text(moved.ends[side].as_ref()))));
            if let Some(decision) = &moved.decisions[side] {
                let label = if decision.is_predicted { "predicted: " } else { "" };
                for line in reason_lines(decision, moved.final_node(1 - side)) {
                    text.push_str(&format!("     {label}{}\n", clean(&line)));
                }
            }
        }
        if let Some(causes) = causes(moved) {
            let is_predicted = moved.decisions.iter().flatten().any(|it| it.is_predicted);
            let title = if is_predicted { "Predicted cause" } else { "Cause" };
            text.push_str(&format!("  {title}: {}\n", clean(&causes.join(", "))));
        }
    }

    if !comparison.nodes.is_empty() {
        text.push_str("\nnode: pods, cpu and memory requests, A then B\n");
        for (node, [a, b]) in &comparison.nodes {
            text.push_str(&format!("  {}: {} | {}\n", clean(node), load_text(a), load_text(b)));
        }
    }

    if !text.is_empty() && !text.ends_with("\n\n") {
        text.push('\n');
    }
    let n = comparison.pods.len();
    text.push_str(&format!("{n} pods with a different outcome, {} unchanged\n", comparison.n_equal));
    text
}

/// Returns why a pod was placed differently, if both recordings have a scheduling cycle for it.
fn causes(moved: &PodDifference) -> Option<Vec<String>> {
    let has_cycles = moved.decisions.iter().all(Option::is_some);
    has_cycles.then(|| moved.causes().iter().map(ToString::to_string).collect())
}

fn outcome_text(outcome: Option<&PodFinalState>) -> String {
    let Some(outcome) = outcome else { return "not present".to_owned() };
    let waited = human_duration(outcome.waited);
    match &outcome.node {
        Some(node) => format!("{node} after {waited}"),
        None if outcome.is_deleted => format!("deleted after {waited}"),
        None if outcome.message.is_empty() => format!("pending for {waited}"),
        None => format!("pending for {waited}: {}", outcome.message),
    }
}

/// Describes why the pod's node was selected, and how this run evaluated the node selected in the other run.
fn reason_lines(reason: &CycleDecision, other: Option<&Str>) -> Vec<String> {
    let mut lines = Vec::new();
    if let Some(selection) = reason.selection {
        lines.push(format!("cycle {}: {}", reason.cycle, selection_text(selection)));
    }

    let Some(other) = other else { return lines };
    let result = match (&reason.own_node, &reason.other_node) {
        (_, None) => return lines,
        (Some(NodeResult::Feasible(own)), Some(NodeResult::Feasible(other))) => score_diff_text(own, other),
        (_, Some(NodeResult::Feasible(_))) => "feasible".to_owned(),
        (_, Some(NodeResult::Rejected { plugin, reason })) => format!("rejected by {plugin}: {reason}"),
        (_, Some(NodeResult::NotEvaluated)) => {
            "not evaluated: enough feasible nodes were already found".to_owned()
        }
        (_, Some(NodeResult::Excluded)) => "excluded by PreFilter".to_owned(),
        (_, Some(NodeResult::NodeAbsent)) => "the node did not exist".to_owned(),
    };
    lines.push(format!("{other}: {result}"));
    lines
}

/// Formats the total scores of two nodes and the per-plugin differences, largest first.
fn score_diff_text(own: &NodeScoreSummary, other: &NodeScoreSummary) -> String {
    let Some((own_score, other_score)) = own.total.zip(other.total) else {
        return "feasible, but nodes were not scored".to_owned();
    };

    let mut differences: Vec<(&str, i64)> = own
        .plugins
        .iter()
        .zip(&other.plugins)
        .map(|((plugin, own_score), (_, other_score))| (plugin.as_str(), other_score - own_score))
        .filter(|(_, difference)| *difference != 0)
        .collect();
    differences.sort_by_key(|(plugin, difference)| (-difference.abs(), *plugin));

    let differences: Vec<String> =
        differences.iter().map(|(plugin, difference)| format!("{plugin} {difference:+}")).collect();
    let why = if differences.is_empty() { String::new() } else { format!(" ({})", differences.join(", ")) };
    format!("score {other_score} vs. {own_score}{why}")
}

const fn selection_text(selection: SelectionReason) -> &'static str {
    match selection {
        SelectionReason::OnlyFeasible => "the only feasible node",
        SelectionReason::FirstFeasible => "the first feasible node",
        SelectionReason::Nominated => "the nominated node",
        SelectionReason::BatchHint => "reused the ranking of the previous cycle",
        SelectionReason::HighestTotal => "the highest total score",
        SelectionReason::Operator => "picked by the operator",
        SelectionReason::Tie => "one of several tied nodes",
    }
}

fn load_text(load: &NodeLoad) -> String {
    let mebibytes = load.memory / (1 << 20);
    format!("{} pods, {}m, {mebibytes}Mi", load.pods, load.milli_cpu)
}

fn document(comparison: &RunDifference, [release_a, release_b]: [Release; 2]) -> Value {
    json!({
        "schema": SCHEMA,
        "releases": {"a": release_a.to_string(), "b": release_b.to_string()},
        "equal": comparison.n_equal,
        "moved": comparison.pods.iter().map(moved_document).collect::<Vec<_>>(),
        "nodes": comparison.nodes.iter().map(|(node, [a, b])| {
            json!({"node": &**node, "a": load_document(a), "b": load_document(b)})
        }).collect::<Vec<_>>(),
    })
}

fn load_document(load: &NodeLoad) -> Value {
    json!({"pods": load.pods, "milliCpu": load.milli_cpu, "memoryBytes": load.memory})
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct OutcomeDocument<'a> {
    #[serde(skip_serializing_if = "Option::is_none")]
    node: Option<&'a str>,
    deleted: bool,
    waited_milliseconds: u64,
    #[serde(skip_serializing_if = "str::is_empty")]
    message: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    why: Option<Value>,
}

fn moved_document(moved: &PodDifference) -> Value {
    let [a, b] = [0_usize, 1].map(|side| {
        moved.ends[side].as_ref().map(|end| OutcomeDocument {
            node: end.node.as_deref(),
            deleted: end.is_deleted,
            waited_milliseconds: milliseconds(end.waited),
            message: &end.message,
            why: moved.decisions[side].as_ref().map(reason_document),
        })
    });
    json!({"pod": moved.pod.to_string(), "a": a, "b": b, "causes": causes(moved).unwrap_or_default()})
}

fn reason_document(reason: &CycleDecision) -> Value {
    let result = |result: &NodeResult| match result {
        NodeResult::Feasible(scores) => {
            let plugins: serde_json::Map<String, Value> =
                scores.plugins.iter().map(|(plugin, scores)| (plugin.clone(), (*scores).into())).collect();
            json!({"result": "feasible", "total": scores.total, "points": plugins})
        }
        NodeResult::Rejected { plugin, reason } => {
            json!({"result": "rejected", "plugin": plugin, "reason": reason})
        }
        NodeResult::NotEvaluated => json!({"result": "not-evaluated"}),
        NodeResult::Excluded => json!({"result": "excluded"}),
        NodeResult::NodeAbsent => json!({"result": "node-absent"}),
    };

    json!({
        "attempt": reason.cycle,
        "selection": reason.selection.map(selection_text),
        "here": reason.own_node.as_ref().map(result),
        "there": reason.other_node.as_ref().map(result),
    })
}
