//! The three scoring strategies of NodeResourcesFit.
//!
//! Follows `least_allocated.go`, `most_allocated.go` and `requested_to_capacity_ratio.go` of
//! `plugins/noderesources`. All use integer division. No quantity can cause a panic.

use super::resource_allocation::Amounts;
use crate::config::plugin_args::ScoringStrategy;
use crate::plugins::helper::arithmetic::quotient;
use crate::plugins::helper::shape_score::{FunctionShapePoint, broken_linear, scale_shape};

/// A scoring strategy, with its shape scaled to node scores.
#[derive(Clone, Debug)]
pub(super) enum Strategy {
    LeastAllocated,
    MostAllocated,
    RequestedToCapacityRatio(Vec<FunctionShapePoint>),
}

impl Strategy {
    pub(super) fn new(strategy: ScoringStrategy) -> Self {
        match strategy {
            ScoringStrategy::LeastAllocated => Self::LeastAllocated,
            ScoringStrategy::MostAllocated => Self::MostAllocated,
            ScoringStrategy::RequestedToCapacityRatio(shape) => {
                Self::RequestedToCapacityRatio(scale_shape(&shape))
            }
        }
    }

    /// Returns the score of a node with these resource amounts.
    #[inline(always)]
    pub(super) fn score(&self, resources: impl Iterator<Item = Amounts>) -> i64 {
        let mut sum = 0_i64;
        let mut weights = 0_i64;
        for amounts in resources {
            let score = self.resource_score(amounts);
            // RequestedToCapacityRatio excludes resources that score 0 from the average.
            if score > 0 || !matches!(self, Self::RequestedToCapacityRatio(_)) {
                sum = sum.wrapping_add(score.wrapping_mul(amounts.weight));
                weights += amounts.weight;
            }
        }
        match self {
            _ if weights == 0 => 0,
            Self::RequestedToCapacityRatio(_) => (sum as f64 / weights as f64).round() as i64,
            Self::LeastAllocated | Self::MostAllocated => quotient(sum, weights),
        }
    }

    #[inline(always)]
    pub(super) fn resource_score(&self, amounts: Amounts) -> i64 {
        let Amounts { requested, allocatable: capacity, overflow, .. } = amounts;
        let percent = |amount: i64| overflow.percent(amount, capacity);
        match self {
            Self::LeastAllocated if requested > capacity => 0,
            Self::LeastAllocated => percent(capacity.wrapping_sub(requested)),
            Self::MostAllocated => percent(requested.min(capacity)),
            Self::RequestedToCapacityRatio(shape) => {
                broken_linear(shape, if requested > capacity { 100 } else { percent(requested) })
            }
        }
    }
}
