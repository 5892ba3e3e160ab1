//! Finds the smallest changes of one plugin's weight with which a cycle would select another node.

use std::cmp::Reverse;

use schedscope_api::Str;
use schedscope_scheduler::trace::CycleTrace;

/// The highest weight that is tried. With more, one plugin decides alone.
const MAX_WEIGHT: i64 = 100;

/// A weight with which another node has the highest total. It changes no plugin's own scores.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WeightChange {
    /// The Score plugin.
    pub plugin: &'static str,
    /// Its weight in the cycle.
    pub from: i64,
    /// The new weight. 0 disables the score.
    pub to: i64,
    /// The nodes that then have the highest total. The scheduler selects one of them at random.
    pub nodes: Vec<Str>,
}

/// Returns the node that a cycle has selected, or before that the first with the highest total.
pub fn favorite(trace: &CycleTrace) -> Option<&Str> {
    trace.selected_node().or_else(|| {
        let score = trace.score.as_ref()?;
        let best = score.nodes.iter().zip(&score.scores.totals).min_by_key(|(_, total)| Reverse(**total))?;
        Some(best.0)
    })
}

impl WeightChange {
    /// Returns the nearest lower and higher weight of each plugin that has one, the smallest change first.
    pub fn all_of(trace: &CycleTrace) -> Vec<Self> {
        let Some(score) = &trace.score else { return Vec::new() };
        let Some(selected) = favorite(trace).and_then(|node| score.position(node)) else {
            return Vec::new();
        };

        let mut changes = Vec::new();
        for plugin in &score.scores.plugins {
            let with_weight = |to: i64| {
                let scores = score.scores.totals.iter().zip(&plugin.normalized);
                let totals: Vec<i64> =
                    scores.map(|(total, own)| total + own * (to - plugin.weight)).collect();
                let best = *totals.iter().max()?;
                if *totals.get(selected)? == best {
                    return None;
                }

                let winners = score.nodes.iter().zip(&totals).filter(|(_, total)| **total == best);
                let nodes = winners.map(|(node, _)| node.clone()).collect();
                Some(Self { plugin: plugin.plugin, from: plugin.weight, to, nodes })
            };

            changes.extend((0..plugin.weight.min(MAX_WEIGHT)).rev().find_map(with_weight));
            changes.extend((plugin.weight + 1..=MAX_WEIGHT).find_map(with_weight));
        }

        changes.sort_by_key(|change| change.to.abs_diff(change.from));
        changes
    }
}
