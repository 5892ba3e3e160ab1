//! Explains scores: the raw, normalized and weighted values, and the formula behind them.

use schedscope_scheduler::framework::runtime::PluginScores;
use schedscope_scheduler::framework::{Code, ExplainContext, MAX_NODE_SCORE, NodeInfo};
use schedscope_scheduler::plugins::names;
use schedscope_scheduler::trace::{Bypass, CycleTrace, NodeVerdict, Phase, PhaseResult, ScoreTrace};

use super::extender_results::score_lines;
use super::phase::why_not_run;
use super::result_explanation::{NOT_APPLICABLE, ResultExplanation};
use crate::wording::amount::truncation;
use crate::wording::text::counted;

pub(super) fn score_result(trace: &CycleTrace, node: &NodeInfo, plugin: &str) -> ResultExplanation {
    let Some(score) = &trace.score else { return ResultExplanation::not_called(no_scores(trace)) };
    if score.skipped.contains(plugin) {
        let reason = trace.explainers.about(plugin).skips_score_if.unwrap_or(NOT_APPLICABLE);
        return ResultExplanation::skipped(format!("{plugin} skipped: {reason}."));
    }

    let Some(scores) = score.of_plugin(plugin) else {
        return ResultExplanation::not_called(format!("{plugin} does not score in this profile."));
    };
    let index = score.position(node.name());
    let Some((index, raw, normalized)) = index.and_then(|index| {
        Some((index, scores.raw.get(index).copied()?, scores.normalized.get(index).copied()?))
    }) else {
        return ResultExplanation::not_called("Not scored: the node did not pass the filters.");
    };

    let weighted = normalized.saturating_mul(scores.weight);
    let normalizing = if raw == normalized { String::new() } else { format!("{raw} raw, ") };
    let sentence = format!(
        "{normalizing}{normalized} of {MAX_NODE_SCORE}, times weight {} = {}. {}",
        scores.weight,
        counted_points(weighted),
        rank(score, scores, normalized)
    );
    if let Some(call) = score.extender(plugin) {
        return ResultExplanation::new(Code::Success, sentence)
            .with_arithmetic(score_lines(call, raw, normalized));
    }

    let scored = score.from_extenders.get(index).map_or(node, |returned| &**returned);
    let context = ExplainContext { state: &trace.cycle_state, ..trace.filter_context(scored) };
    let explainer = trace.explainers.get(plugin);
    let mut arithmetic =
        explainer.map(|explainer| explainer.explain_score(&context, raw)).unwrap_or_default();
    if !std::ptr::eq(scored, node) && !arithmetic.is_empty() {
        arithmetic.insert(0, String::from("scored as an extender returned it, without its pods and images"));
    }
    arithmetic.extend(normalization(scores, index));
    ResultExplanation::new(Code::Success, sentence).with_arithmetic(arithmetic)
}

fn counted_points(points: i64) -> String {
    if points == 1 { String::from("1 point") } else { format!("{points} points") }
}

/// Describes how a node's score ranks among the other nodes.
fn rank(score: &ScoreTrace, scores: &PluginScores, normalized: i64) -> String {
    let best = scores.normalized.iter().copied().max().unwrap_or(normalized);
    let n_best = scores.normalized.iter().filter(|score| **score == best).count();
    if scores.normalized.iter().all(|other| *other == normalized) {
        return String::from("All nodes score the same.");
    }

    if normalized == best {
        return match n_best {
            1 => String::from("This is the highest score."),
            2 => String::from("Tied for highest with 1 other node."),
            n => format!("Tied for highest with {} other nodes.", n - 1),
        };
    }

    let leader = scores.normalized.iter().position(|score| *score == best);
    match leader.and_then(|leader| score.nodes.get(leader)) {
        Some(name) if n_best == 1 => {
            format!("{name} scores highest: {}.", best.saturating_mul(scores.weight))
        }
        _ => format!("{} score highest: {}.", counted(n_best, "node"), best.saturating_mul(scores.weight)),
    }
}

/// Explains why a scheduling cycle has no scores.
pub fn no_scores(trace: &CycleTrace) -> String {
    if trace.phases.failed() == Some(Phase::Filter)
        && trace.filter.as_ref().is_some_and(|it| it.n_feasible() == 0 && it.error().is_none())
    {
        return String::from("Not scored: no node passed the filters.");
    }
    let Some(filter) = trace
        .filter
        .as_ref()
        .filter(|_| *trace.phases.get(Phase::Score) == PhaseResult::Bypassed(Bypass::NoChoice))
    else {
        return why_not_run(trace, Phase::Score);
    };

    match &filter.shortcut {
        Some(shortcut) => format!("Not scored: {shortcut} passed the filters and is selected."),
        None if filter.n_feasible() == 1 && !filter.verdicts.contains(&NodeVerdict::NotEvaluated) => {
            String::from("Not scored: only one node passed the filters.")
        }
        None if filter.n_feasible() == 1 && filter.n_to_find > 1 => {
            String::from("Not scored: only one of the evaluated nodes passed the filters.")
        }
        None => String::from("Not scored: the profile has no score plugins."),
    }
}

/// Returns the calculation of the normalized score, if it follows one of upstream's normalizations.
fn normalization(scores: &PluginScores, index: usize) -> Option<String> {
    if scores.raw == scores.normalized {
        return None;
    }
    let raw = scores.raw.get(index)?;
    let normalized = scores.normalized.get(index)?;

    // A raw score of 0 is the best for PodTopologySpread, unless it ignores the node.
    let is_ignored = |pair: (i64, i64)| scores.plugin == names::POD_TOPOLOGY_SPREAD && pair == (0, 0);
    if is_ignored((*raw, *normalized)) {
        return Some(String::from("normalized: the node lacks a topology key, so it is ignored and gets 0"));
    }

    let pairs = scores.raw.iter().copied().zip(scores.normalized.iter().copied());
    let pairs = pairs.filter(|pair| !is_ignored(*pair));
    let raws = pairs.clone().map(|(raw, _)| raw);
    let min = raws.clone().min()?;
    let max = raws.max()?;
    let all = |rule: &dyn Fn(i64) -> i64| pairs.clone().all(|(raw, normalized)| rule(raw) == normalized);

    if min == max && (max == 0 || scores.plugin == names::INTER_POD_AFFINITY) {
        return all(&|_| *normalized)
            .then(|| format!("normalized: every raw score is {raw}, so the node gets {normalized}"));
    }
    if scores.plugin == names::INTER_POD_AFFINITY {
        // This plugin divides in floating point.
        let value = truncation(100.0 * ((raw - min) as f64 / (max - min) as f64));
        return Some(format!(
            "normalized: 100 x ({raw} - {min} (the lowest)) / ({max} (the highest) - {min}) = {value}"
        ));
    }

    if max <= 0 {
        return None;
    }
    if scores.plugin == names::POD_TOPOLOGY_SPREAD && all(&|raw| MAX_NODE_SCORE * (max + min - raw) / max) {
        return Some(format!(
            "normalized: 100 x ({max} (the highest) + {min} (the lowest) - {raw}) / {max} = {normalized}"
        ));
    }
    if all(&|raw| MAX_NODE_SCORE * raw / max) {
        return Some(format!("normalized: 100 x {raw} / {max} (the highest raw score) = {normalized}"));
    }
    if all(&|raw| MAX_NODE_SCORE - MAX_NODE_SCORE * raw / max) {
        return Some(format!("normalized: 100 - 100 x {raw} / {max} (the highest raw score) = {normalized}"));
    }
    None
}
