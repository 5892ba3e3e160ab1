//! Computes the change to a single Score plugin's weight that would make a node score highest.
//!
//! Works on the scores of one cycle, with the normalized scores held constant. kube-scheduler has no
//! equivalent.

use crate::framework::runtime::ScoreOutcome;

/// Maximum weight to suggest. A larger weight would not be informative.
const MAX_WEIGHT: i64 = 100;

/// A change of one plugin's weight that gives a node the highest total.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DecidingWeight {
    /// The name of the Score plugin.
    pub plugin: &'static str,
    /// The weight in the profile.
    pub current: i64,
    /// The nearest weight with which the node wins.
    pub sufficient: i64,
}

/// Returns the plugins for which a weight change alone would give the node at index `node` the highest total.
/// Sorted by the size of the change, smallest first.
pub fn deciding_weights(scores: &ScoreOutcome, node: usize) -> Vec<DecidingWeight> {
    let totals = &scores.totals;
    let Some(node_total) = totals.get(node).copied() else { return Vec::new() };

    let mut changes = Vec::new();
    for scores in &scores.plugins {
        let Some(node_score) = scores.normalized.get(node).copied() else { continue };

        // `change * (own_score - other) > total - own_total` must hold for every other node.
        let mut min_change = 1 - scores.weight;
        let mut max_change = MAX_WEIGHT - scores.weight;
        for (index, (total, other)) in totals.iter().zip(&scores.normalized).enumerate() {
            if index == node {
                continue;
            }
            let deficit = total.saturating_sub(node_total);
            let gain = node_score.saturating_sub(*other);
            match gain {
                0 if deficit >= 0 => (min_change, max_change) = (1, 0),
                0 => {}
                1.. => min_change = min_change.max(deficit.div_euclid(gain) + 1),
                // Dividing by a negative number reverses the inequality.
                _ => max_change = max_change.min((-deficit - 1).div_euclid(-gain)),
            }
        }

        let nearest = if min_change > 0 { min_change } else { max_change };
        if min_change <= max_change && nearest != 0 {
            let plugin = scores.plugin;
            let current = scores.weight;
            changes.push(DecidingWeight { plugin, current, sufficient: current + nearest });
        }
    }

    changes.sort_by_key(|weight| (weight.sufficient - weight.current).abs());
    changes
}
