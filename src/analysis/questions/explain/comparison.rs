//! Compares two nodes score by score to explain why one was selected over the other.

use std::cmp::Ordering;

use schedscope_api::time::format_age;
use schedscope_scheduler::framework::runtime::ScoreOutcome;
use schedscope_scheduler::full_evaluation::PodEvaluation;
use schedscope_scheduler::plugins::has_unlisted_image;
use schedscope_scheduler::trace::{CycleTrace, ScoreTrace, SelectionReason};

use super::choice_reasons::reasons;
use super::codes::{ChosenBy, NodeStanding};
use super::model::{ChoiceReport, NodeComparisonReport, PluginScorePair, Points, Ranked, RejectionReport};
use crate::cluster::node_outage::binding_time;
use crate::traces::plugin_result::explain_evaluated;
use crate::traces::{NodeOutcome, node_headline, node_outcome, score_comparison, score_origins, selection};
use crate::wording::counted;

const N_RANKED: usize = 10;

/// Explains why the node was selected, or returns `None` if none was.
pub(super) fn choice(trace: &CycleTrace) -> Option<ChoiceReport> {
    let chosen = trace.selection.as_ref()?;
    let score = trace.score.as_ref();
    let runner_up = chosen.runner_up.as_ref().map(|(node, _)| node);

    // The runner-up has a lower total than the tied nodes. If there is none, compare with another tied node.
    let outscored = trace.real_node().filter(|node| **node != chosen.host && total_of(trace, node).is_some());
    let other = outscored.or(runner_up).or_else(|| chosen.ties.iter().find(|node| **node != chosen.host));
    let points =
        score.zip(other).map(|(score, other)| score_pairs_by_name(trace, score, &chosen.host, other));
    let points = points.unwrap_or_default();

    let mut ranking: Vec<Ranked> = score
        .iter()
        .flat_map(|score| score.nodes.iter().zip(&score.scores.totals))
        .map(|(node, total)| Ranked { node: node.to_string(), total: *total })
        .collect();
    ranking.sort_by(|a, b| {
        let is_chosen = |ranked: &Ranked| ranked.node == *chosen.host;
        b.total.cmp(&a.total).then_with(|| is_chosen(b).cmp(&is_chosen(a))).then_with(|| a.node.cmp(&b.node))
    });
    ranking.truncate(N_RANKED);

    let is_tie = chosen.reason == SelectionReason::Tie;
    let sentence = match trace.real_node() {
        Some(real) if *real != chosen.host => standing(trace, real, &chosen.host).1,
        _ => selection(trace).unwrap_or_default(),
    };
    let decisive =
        if is_tie && outscored.is_none() { None } else { decisive(score.map(|it| &it.scores), &points) };

    Some(ChoiceReport {
        node: chosen.host.to_string(),
        by: match chosen.reason {
            SelectionReason::OnlyFeasible => ChosenBy::OnlyFeasible,
            SelectionReason::FirstFeasible => ChosenBy::FirstFeasible,
            SelectionReason::Nominated => ChosenBy::Nominated,
            SelectionReason::BatchHint => ChosenBy::BatchHint,
            SelectionReason::HighestTotal => ChosenBy::HighestTotal,
            SelectionReason::Tie => ChosenBy::Tie,
            SelectionReason::Operator => ChosenBy::Operator,
        },
        sentence: format!("{sentence}."),
        reasons: reasons(trace, decisive),
        total: chosen.total,
        ties: if is_tie { chosen.ties.iter().map(ToString::to_string).collect() } else { Vec::new() },
        runner_up: runner_up.map(ToString::to_string),
        compared_with: other.map(ToString::to_string),
        decisive,
        points,
        ranking,
    })
}

/// Returns the plugin that contributes most to the first node's lead.
fn decisive(scores: Option<&ScoreOutcome>, points: &[PluginScorePair]) -> Option<&'static str> {
    let largest = points.iter().filter(|pair| pair.difference > 0).max_by_key(|pair| pair.difference)?;
    scores?.plugins.iter().map(|scores| scores.plugin).find(|plugin| *plugin == largest.plugin)
}

fn score_pairs_by_name(
    trace: &CycleTrace,
    score: &ScoreTrace,
    first: &str,
    second: &str,
) -> Vec<PluginScorePair> {
    let Some(a) = score.position(first) else { return Vec::new() };
    let Some(b) = score.position(second) else { return Vec::new() };
    score_pairs_by_index(trace, &score.scores, a, b)
}

fn score_pairs_by_index(
    trace: &CycleTrace,
    scores: &ScoreOutcome,
    first: usize,
    second: usize,
) -> Vec<PluginScorePair> {
    let mut points: Vec<PluginScorePair> = scores
        .plugins
        .iter()
        .map(|plugin| {
            let plugin_score = |at: usize| {
                let normalized = plugin.normalized.get(at).copied().unwrap_or_default();
                Points {
                    raw: plugin.raw.get(at).copied().unwrap_or_default(),
                    normalized,
                    weighted: normalized.saturating_mul(plugin.weight),
                }
            };
            let [first, second] = [first, second].map(plugin_score);

            PluginScorePair {
                plugin: plugin.plugin.to_owned(),
                weight: plugin.weight,
                first,
                second,
                difference: first.weighted.saturating_sub(second.weighted),
                origins: score_origins(trace, plugin.plugin),
            }
        })
        .collect();

    points.sort_by_key(|pair| std::cmp::Reverse(pair.difference.saturating_abs()));
    points
}

fn total_of(trace: &CycleTrace, node: &str) -> Option<i64> {
    let score = trace.score.as_ref()?;
    score.scores.totals.get(score.position(node)?).copied()
}

/// Compares a feasible node with the one that the pod is on. Returns the verdict on `other`, and a sentence.
fn standing(trace: &CycleTrace, real: &str, other: &str) -> (NodeStanding, String) {
    if real == other {
        return (NodeStanding::Chosen, format!("The pod is on {real}"));
    }
    if let Some(NodeOutcome::Rejected { plugin, reasons, .. }) = node_outcome(trace, real) {
        return (
            NodeStanding::Ahead,
            format!("{other} fits, and {plugin} would reject the pod's node, {real}: {}", reasons.join(", ")),
        );
    }
    let Some((of_real, of_other)) = total_of(trace, real).zip(total_of(trace, other)) else {
        return (
            NodeStanding::NotScored,
            format!("{other} fits, and the pod's node, {real}, would not be scored"),
        );
    };

    let margin = counted(usize::try_from(of_real.abs_diff(of_other)).unwrap_or(usize::MAX), "point");
    match of_other.cmp(&of_real) {
        Ordering::Less => {
            (NodeStanding::Behind, format!("The pod's node, {real}, would lead {other} by {margin}"))
        }
        Ordering::Equal => (NodeStanding::Tie, format!("{other} would tie with the pod's node, {real}")),
        Ordering::Greater => {
            (NodeStanding::Ahead, format!("{other} would lead the pod's node, {real}, by {margin}"))
        }
    }
}

/// Returns a sentence if `node` was no candidate for a bound pod, because it was created later.
fn later_creation(trace: &CycleTrace, real: &str, node: &str) -> Option<String> {
    let node_named = |name| trace.snapshot.get(name)?.node();
    let bound = binding_time(&trace.pod_info.pod, node_named(real)?)?;
    let created = node_named(node)?.metadata.creation_timestamp?;

    (created > bound).then(|| {
        format!(
            "{node} was created {} after the pod was bound, so it was no candidate.",
            format_age(created - bound)
        )
    })
}

/// Compares the node of `on_node` with the node that the pod is on, or else with the selected one.
pub(super) fn compare_with_node(
    evaluation: &PodEvaluation,
    on_node: &PodEvaluation,
) -> Option<NodeComparisonReport> {
    let trace = &evaluation.trace;
    let node = on_node.nodes.first()?;
    let info = on_node.trace.snapshot.get(&node.node)?;

    let rejections = node.rejections.iter().map(|rejection| {
        let explanation = explain_evaluated(&on_node.trace, info, rejection);
        let report = RejectionReport::new(rejection.plugin, &rejection.status, rejection.is_for_nominated);
        RejectionReport { why: explanation.text(), arithmetic: explanation.arithmetic, ..report }
    });

    let outcome = node_outcome(trace, &node.node);
    let is_feasible = node.rejections.is_empty();
    let mut verdict = match &outcome {
        _ if !is_feasible => NodeStanding::Rejected,
        Some(NodeOutcome::Chosen) => NodeStanding::Chosen,
        Some(NodeOutcome::Tie { .. }) => NodeStanding::Tie,
        Some(NodeOutcome::Behind(_)) => NodeStanding::Behind,
        Some(NodeOutcome::Rejected { .. }) => NodeStanding::Rejected,
        Some(NodeOutcome::NotConsidered(_)) | None => NodeStanding::NotScored,
    };

    // For an infeasible node, the rejections and their reasons are listed separately.
    let mut lines = match &outcome {
        Some(outcome) if is_feasible => outcome.lines(),
        _ => Vec::new(),
    };
    if let Some(real) = &evaluation.assigned_to
        && is_feasible
    {
        let sentence;
        (verdict, sentence) = standing(trace, real, &node.node);
        lines = vec![format!("{sentence}.")];
    }
    if lines.is_empty() {
        lines.push(node_headline(on_node));
    }
    let absence = evaluation.assigned_to.as_ref().and_then(|real| later_creation(trace, real, &node.node));
    let headline = absence.unwrap_or_else(|| lines.remove(0));

    let host = evaluation.assigned_to.as_ref().or(trace.selected_node()).filter(|host| **host != node.node);
    let mut report = NodeComparisonReport {
        node: node.node.to_string(),
        verdict,
        headline,
        lines,
        refusals: rejections.collect(),
        ..NodeComparisonReport::default()
    };

    if is_feasible && has_unlisted_image(&trace.pod_info.pod, info) {
        report.lines.push(format!("{} runs the pod's image, but gets no points for it: its kubelet lists only the largest images (nodeStatusMaxImages).", node.node));
    }

    if let Some(Ok(scores)) = &on_node.scores {
        if !is_feasible {
            report.lines.push(score_comparison(scores, false));
        }

        // Only the cycle has the scores of extenders, and only the evaluation has those of a rejected node.
        let in_cycle = trace.score.as_ref().filter(|score| score.position(&node.node).is_some());
        let (nodes, outcome) =
            in_cycle.map_or((&scores.nodes, &scores.outcome), |it| (&it.nodes, &it.scores));
        let position = |name: &str| nodes.iter().position(|other| **other == *name);
        if let Some(host) = host
            && let Some(other) = position(host)
            && let Some(own) = position(&node.node)
        {
            let total = |at: usize| outcome.totals.get(at).copied().unwrap_or_default();
            report.compared_with = Some(host.to_string());
            report.totals = Some([total(other), total(own)]);
            report.points = score_pairs_by_index(&on_node.trace, outcome, other, own);
            if evaluation.assigned_to.is_none() || total(other) > total(own) {
                report.decisive = decisive(Some(outcome), &report.points);
            }
        }
    }
    Some(report)
}
