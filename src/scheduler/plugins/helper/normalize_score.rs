//! The default score normalization, used by most plugins.
//!
//! Follows `helper/normalize_score.go`.

use super::arithmetic::quotient;
use crate::framework::{CycleState, Handle, MAX_NODE_SCORE, NodeList, PodInfo, ScoreExtensions, Status};

/// The score extensions that apply [`default_normalize_score`].
#[derive(Clone, Copy, Debug)]
pub struct DefaultNormalizer {
    /// Whether lower raw scores are better.
    pub reverse: bool,
}

impl ScoreExtensions for DefaultNormalizer {
    fn normalize_score(
        &self,
        _: &Handle<'_>,
        _: &CycleState,
        _: &PodInfo,
        _: NodeList<'_>,
        scores: &mut [i64],
    ) -> Status {
        default_normalize_score(self.reverse, scores);
        Status::SUCCESS
    }
}

/// Scales the scores so that the highest becomes 100, or 0 with `reverse`. If all scores are 0, they stay 0,
/// or all become 100 with `reverse`.
pub fn default_normalize_score(reverse: bool, scores: &mut [i64]) {
    let highest = scores.iter().fold(0, |highest, score| highest.max(*score));
    match (highest, reverse) {
        (0, false) => {}
        (0, true) => scores.fill(MAX_NODE_SCORE),
        _ => {
            for score in scores {
                let scaled = quotient(MAX_NODE_SCORE.wrapping_mul(*score), highest);
                *score = if reverse { MAX_NODE_SCORE - scaled } else { scaled };
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn normalized(reverse: bool, scores: &[i64]) -> Vec<i64> {
        let mut scores = scores.to_vec();
        default_normalize_score(reverse, &mut scores);
        scores
    }

    /// The expected values are kube-scheduler v1.36.3's for NodeAffinity and, reversed, for TaintToleration.
    #[test]
    fn scores_are_scaled_to_100() {
        let cases: [(&[i64], &[i64], &[i64]); 4] = [
            (&[7, 0, 61, 23], &[11, 0, 100, 37], &[89, 100, 0, 63]),
            (&[140, 35, 139], &[100, 25, 99], &[0, 75, 1]),
            (&[9, 9], &[100, 100], &[0, 0]),
            (&[0, 0, 0], &[0, 0, 0], &[100, 100, 100]),
        ];
        for (raw, scaled, reversed) in cases {
            assert_eq!(normalized(false, raw), scaled);
            assert_eq!(normalized(true, raw), reversed);
        }
        assert!(normalized(true, &[]).is_empty());
    }
}
