//! Computes the change to a single Score plugin's weight that would make a node score highest.
//!
//! Works on the scores of one cycle, with the normalized scores held constant. kube-scheduler has no
//! equivalent.

use crate::framework::runtime::ScoreOutcome;

/// Maximum weight to suggest. A larger weight would not be informative.
const MAX_WEIGHT: i64 = 100;

/// Returns the plugins for which a weight change alone would give the node at index `own` the highest total.
/// Each entry has the current weight and the nearest sufficient weight. Sorted by the size of the change,
/// smallest first.
pub fn deciding_weights(scores: &ScoreOutcome, own: usize) -> Vec<(&'static str, i64, i64)> {
    let totals = &scores.totals;
    let Some(own_total) = totals.get(own).copied() else { return Vec::new() };
    let mut found = Vec::new();
    for scores in &scores.plugins {
        let Some(own_score) = scores.normalized.get(own).copied() else { continue };
        // `change * (own_score - other) > total - own_total` must hold for every other node.
        let (mut least, mut most) = (1 - scores.weight, MAX_WEIGHT - scores.weight);
        for (at, (total, other)) in totals.iter().zip(&scores.normalized).enumerate() {
            if at == own {
                continue;
            }
            let (ahead, gain) = (total.saturating_sub(own_total), own_score.saturating_sub(*other));
            match gain {
                0 if ahead >= 0 => (least, most) = (1, 0),
                0 => {}
                1.. => least = least.max(ahead.div_euclid(gain) + 1),
                // Dividing by a negative number reverses the inequality.
                _ => most = most.min((-ahead - 1).div_euclid(-gain)),
            }
        }
        let nearest = if least > 0 { least } else { most };
        if least <= most && nearest != 0 {
            found.push((scores.plugin, scores.weight, scores.weight + nearest));
        }
    }
    found.sort_by_key(|(_, current, sufficient)| (sufficient - current).abs());
    found
}
