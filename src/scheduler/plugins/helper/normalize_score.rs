//! The default score normalization, used by most plugins.
//!
//! Follows `helper/normalize_score.go`.

use crate::framework::{CycleState, Handle, MAX_NODE_SCORE, NodeScore, PodInfo, ScoreExtensions, Status};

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
        scores: &mut [NodeScore],
    ) -> Status {
        default_normalize_score(self.reverse, scores);
        Status::SUCCESS
    }
}

/// Scales the scores so that the highest becomes 100, or 0 with `reverse`. If all scores are 0, they stay 0,
/// or all become 100 with `reverse`.
pub fn default_normalize_score(reverse: bool, scores: &mut [NodeScore]) {
    let highest = scores.iter().map(|score| score.score).max().unwrap_or(0).max(0);
    for score in scores {
        if highest != 0 {
            score.score = MAX_NODE_SCORE.wrapping_mul(score.score) / highest;
        }
        if reverse {
            score.score = if highest == 0 { MAX_NODE_SCORE } else { MAX_NODE_SCORE - score.score };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use schedscope_api::Str;

    fn normalized(reverse: bool, scores: &[i64]) -> Vec<i64> {
        let name = Str::from("n");
        let mut scores: Vec<NodeScore> =
            scores.iter().map(|score| NodeScore { name: name.clone(), score: *score }).collect();
        default_normalize_score(reverse, &mut scores);
        scores.into_iter().map(|score| score.score).collect()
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
