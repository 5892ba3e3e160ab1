//! The report on how the pods of two recordings differ.

use schedscope_api::Str;
use schedscope_api::time::human_duration;
use schedscope_recording::comparison::{
    CycleDecision, NodeLoad, NodeResult, NodeScoreSummary, PodDifference, PodFinalState, RunDifference,
};
use schedscope_scheduler::config::Release;

use super::sentences::{causes, obstacle, selection_text};
use crate::document::Document;

/// Adds the pods and the nodes that differ between the recordings A and B, which are of these releases.
pub fn write_difference(
    out: &mut Document,
    difference: &RunDifference,
    [release_a, release_b]: [Release; 2],
) {
    out.gap();
    if release_a != release_b {
        out.paragraph(format!("A is Kubernetes {release_a}, and B is {release_b}"));
        out.gap();
    }

    difference.pods.iter().for_each(|moved| write_pod(out, moved));
    if !difference.nodes.is_empty() {
        out.heading("node: pods, cpu and memory requests, A then B");
        for (node, [a, b]) in &difference.nodes {
            out.item(1, format!("{node}: {} | {}", load_text(a), load_text(b)));
        }
    }

    out.gap();
    out.paragraph(format!(
        "{} pods with a different outcome, {} unchanged",
        difference.pods.len(),
        difference.n_equal
    ));
}

fn write_pod(out: &mut Document, moved: &PodDifference) {
    out.paragraph(moved.pod.to_string());
    for (side, name) in ["A", "B"].into_iter().enumerate() {
        out.item(1, format!("{name}: {}", outcome_text(moved.ends[side].as_ref())));
        if let Some(decision) = &moved.decisions[side] {
            let label = if decision.is_predicted { "predicted: " } else { "" };
            for line in reason_lines(decision, moved.final_node(1 - side)) {
                out.item(2, format!("{label}{line}"));
            }
        }
    }

    if let Some(causes) = causes(moved) {
        let is_predicted = moved.decisions.iter().flatten().any(|it| it.is_predicted);
        let title = if is_predicted { "Predicted cause" } else { "Cause" };
        out.item(1, format!("{title}: {}", causes.join(", ")));
    }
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
    let selection = reason.selection.map(|it| format!("cycle {}: {}", reason.cycle, selection_text(it)));
    let alternative =
        other.zip(reason.other_node.as_ref()).map(|(node, result)| match (&reason.own_node, result) {
            (Some(NodeResult::Feasible(own)), NodeResult::Feasible(other)) => {
                format!("{node}: {}", score_diff_text(own, other))
            }
            _ => obstacle(result, node).unwrap_or_else(|| format!("{node}: feasible")),
        });
    selection.into_iter().chain(alternative).collect()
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

fn load_text(load: &NodeLoad) -> String {
    let mebibytes = load.memory / (1 << 20);
    format!("{} pods, {}m, {mebibytes}Mi", load.pods, load.milli_cpu)
}
