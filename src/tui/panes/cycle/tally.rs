//! Aggregates over all nodes of a cycle, computed once for the tree.

use std::sync::Arc;

use schedscope_analysis::traces;
use schedscope_api::Str;
use schedscope_scheduler::framework::runtime::PluginScores;
use schedscope_scheduler::trace::{CycleTrace, FilterTrace, ScoreTrace};

pub(super) struct Tally {
    pub(super) trace: Arc<CycleTrace>,
    /// A one-line verdict so far.
    pub(super) verdict: String,
    /// The number of nodes that passed Filter.
    pub(super) n_feasible: usize,
    pub(super) rejections: Vec<traces::PluginRejections>,
    /// A description of each Score plugin's score range.
    pub(super) spreads: Vec<String>,
}

impl Tally {
    pub(super) fn new(trace: Arc<CycleTrace>, decision: traces::DecisionMode) -> Self {
        let spreads = trace
            .score
            .iter()
            .flat_map(|score| score.scores.plugins.iter().map(|scores| spread(score, scores)));
        Self {
            verdict: traces::cycle_status_line(&trace, decision),
            n_feasible: trace.filter.as_ref().map_or(0, FilterTrace::n_feasible),
            rejections: traces::FilterSummary::of_cycle(&trace).by_plugin(),
            spreads: spreads.collect(),
            trace,
        }
    }
}

fn spread(score: &ScoreTrace, scores: &PluginScores) -> String {
    let (low, high) = range(scores).unwrap_or_default();
    match leader(score, scores) {
        _ if low == high => format!("{low} for all"),
        Some(node) => format!("{low} to {high}, {node} ahead"),
        None => format!("{low} to {high}"),
    }
}

/// Returns a plugin's lowest and highest weighted score.
fn range(scores: &PluginScores) -> Option<(i64, i64)> {
    let weighted = || scores.normalized.iter().map(|score| score.saturating_mul(scores.weight));
    Some((weighted().min()?, weighted().max()?))
}

/// Returns the node with a plugin's highest score, or `None` on a tie.
fn leader<'a>(score: &'a ScoreTrace, scores: &PluginScores) -> Option<&'a Str> {
    let best = scores.normalized.iter().copied().max()?;
    let mut leaders = score.nodes.iter().zip(&scores.normalized).filter(|(_, score)| **score == best);
    let (node, _) = leaders.next()?;
    leaders.next().is_none().then_some(node)
}
