//! A piecewise linear function that maps utilization to a score.
//!
//! Follows `helper/shape_score.go`.

use crate::config::plugin_args::{MAX_CUSTOM_PRIORITY_SCORE, UtilizationShapePoint};
use crate::framework::MAX_NODE_SCORE;

/// A vertex of the piecewise linear function from utilization to score.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FunctionShapePoint {
    /// The utilization (input).
    pub utilization: i64,
    /// The score at that utilization.
    pub score: i64,
}

/// Converts a configured shape, with scores from 0 to 10, to one with node scores.
pub(crate) fn scale_shape(shape: &[UtilizationShapePoint]) -> Vec<FunctionShapePoint> {
    let scale = |point: &UtilizationShapePoint| FunctionShapePoint {
        utilization: i64::from(point.utilization),
        score: i64::from(point.score) * (MAX_NODE_SCORE / MAX_CUSTOM_PRIORITY_SCORE),
    };
    shape.iter().map(scale).collect()
}

/// Evaluates the function defined by `shape`, whose points are sorted by utilization. Interpolates linearly,
/// with integer division, between points and is constant outside them. Returns 0 for an empty shape.
pub(crate) fn broken_linear(shape: &[FunctionShapePoint], utilization: i64) -> i64 {
    let next = shape.iter().position(|point| utilization <= point.utilization);
    match next {
        None => shape.last().map_or(0, |point| point.score),
        Some(0) => shape[0].score,
        Some(i) => {
            let from = shape[i - 1];
            let to = shape[i];
            from.score
                + (to.score - from.score) * (utilization - from.utilization)
                    / (to.utilization - from.utilization)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected values are kube-scheduler v1.36.3's scores for RequestedToCapacityRatio with this shape.
    #[test]
    fn values_are_interpolated_between_the_points_and_constant_outside() {
        let shape = [(15, 20), (55, 90), (85, 40)]
            .map(|(utilization, score)| FunctionShapePoint { utilization, score });
        let cases =
            [(0, 20), (15, 20), (16, 21), (37, 58), (55, 90), (56, 89), (71, 64), (85, 40), (100, 40)];
        for (utilization, score) in cases {
            assert_eq!(broken_linear(&shape, utilization), score, "at {utilization}");
        }
    }

    #[test]
    fn an_empty_shape_scores_0() {
        assert_eq!(broken_linear(&[], 37), 0);
    }
}
