//! The numbers by which runs are compared.

use std::collections::BTreeMap;
use std::fmt;

use schedscope_api::time::human_duration;
use schedscope_api::{Duration, Quantity};
use schedscope_recording::comparison::{ResourceKind, RunResult};

use crate::whatif::Totals;
use crate::whatif::text::percent;

const NANOS_PER_HOUR: i128 = 3_600_000_000_000;

/// A quantity that describes a run. Measures are in the order in which a report names them.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Measure {
    /// The pods that were bound.
    Placed,
    /// The pods that are Pending at the end.
    Pending,
    /// The pods that were deleted while they were Pending.
    Deleted,
    /// The pods at the end whose `schedulerName` matches no profile.
    NotEvaluated,
    /// The victims of preemption.
    Preempted,
    /// The scheduling cycles.
    Attempts,
    /// A percentile of the waits of the pods that were bound, in milliseconds.
    Wait(u8),
    /// The time for which nodes had a pod other than DaemonSet and static pods, in hundredths of an hour.
    NodeHours,
    /// The time average of the number of Pending pods, in hundredths.
    MeanPending,
    /// The time average of the allocated share, in thousandths.
    MeanAllocation(ResourceKind),
    /// The allocated share at the end, in thousandths.
    FinalAllocation(ResourceKind),
    /// The standard deviation of that share among the nodes, in thousandths.
    Deviation(ResourceKind),
    /// The nodes that are not in use at the end.
    EmptyNodes,
    /// The most CPU that one node has free at the end, in millicores.
    LargestFreeCpu,
}

impl Measure {
    /// Returns the title of its column.
    pub(super) fn title(&self) -> String {
        let resource = |kind: &ResourceKind| match kind {
            ResourceKind::Cpu | ResourceKind::Memory => kind.to_string().to_uppercase(),
            ResourceKind::Scalar(_) | ResourceKind::Devices(_) => kind.to_string(),
        };
        match self {
            Self::Placed => "PLACED".to_owned(),
            Self::Pending => "PENDING".to_owned(),
            Self::Deleted => "DELETED".to_owned(),
            Self::NotEvaluated => "NOT EVALUATED".to_owned(),
            Self::Preempted => "PREEMPTED".to_owned(),
            Self::Attempts => "ATTEMPTS".to_owned(),
            Self::Wait(50) => "WAIT P50".to_owned(),
            Self::Wait(percentile) => format!("P{percentile}"),
            Self::NodeHours => "NODE-HOURS IN USE".to_owned(),
            Self::MeanPending => "PENDING PODS".to_owned(),
            Self::MeanAllocation(kind) | Self::FinalAllocation(kind) => resource(kind),
            Self::Deviation(kind) => format!("{} SD", resource(kind)),
            Self::EmptyNodes => "EMPTY NODES".to_owned(),
            Self::LargestFreeCpu => "LARGEST FREE CPU".to_owned(),
        }
    }

    /// Formats a value of the measure.
    pub(super) fn text(&self, value: u64) -> String {
        match self {
            Self::Wait(_) => human_duration(Duration::from_millis(value)),
            Self::NodeHours | Self::MeanPending => format!("{}.{:02}", value / 100, value % 100),
            Self::MeanAllocation(_) | Self::FinalAllocation(_) | Self::Deviation(_) => percent(value),
            Self::LargestFreeCpu => {
                Quantity::from_milli(i64::try_from(value).unwrap_or(i64::MAX)).to_string()
            }
            _ => value.to_string(),
        }
    }

    /// Returns the largest difference that is of no consequence, or that rounding can cause.
    pub(super) const fn tolerance(&self) -> u64 {
        match self {
            // A simulation does not have the latencies of a cluster.
            Self::Wait(_) => 1_000,
            Self::NodeHours | Self::MeanPending | Self::MeanAllocation(_) => 1,
            _ => 0,
        }
    }
}

impl fmt::Display for Measure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Placed => f.write_str("placed pods"),
            Self::Pending => f.write_str("pods left Pending"),
            Self::Deleted => f.write_str("pods that were never placed before their deletion"),
            Self::NotEvaluated => f.write_str("pods without a profile"),
            Self::Preempted => f.write_str("preempted pods"),
            Self::Attempts => f.write_str("attempts"),
            Self::Wait(percentile) => write!(f, "wait P{percentile}"),
            Self::NodeHours => f.write_str("node-hours in use"),
            Self::MeanPending => f.write_str("mean Pending pods"),
            Self::MeanAllocation(kind) => write!(f, "mean {kind}"),
            Self::FinalAllocation(kind) => write!(f, "final {kind}"),
            Self::Deviation(kind) => write!(f, "standard deviation of {kind}"),
            Self::EmptyNodes => f.write_str("empty nodes"),
            Self::LargestFreeCpu => f.write_str("largest free cpu"),
        }
    }
}

/// The measures of one run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Figures(BTreeMap<Measure, u64>);

impl Figures {
    /// Measures a run. Apart from CPU and memory, a resource is measured only if a pod has used it.
    pub fn of(run: &RunResult) -> Self {
        let RunResult { usage, start, end, .. } = run;
        let totals = Totals::of_run(run);
        let millis = |wait: Duration| u64::try_from(wait.as_millis()).unwrap_or(u64::MAX);
        let hundredths = |sum: i128, unit: i128| {
            let rounded = sum.saturating_mul(100).saturating_add(unit / 2).checked_div(unit);
            rounded.and_then(|it| u64::try_from(it).ok()).unwrap_or(0)
        };
        let nanos = i128::try_from(run.duration().as_nanos()).unwrap_or(i128::MAX);

        let mut values = BTreeMap::from([
            (Measure::Placed, totals.placed as u64),
            (Measure::Pending, totals.pending as u64),
            (Measure::Deleted, totals.waits.n_deleted as u64),
            (Measure::NotEvaluated, totals.not_evaluated as u64),
            (Measure::Preempted, totals.preempted as u64),
            (Measure::Attempts, totals.attempts.0),
            (Measure::Wait(50), millis(totals.waits.p50)),
            (Measure::Wait(90), millis(totals.waits.p90)),
            (Measure::Wait(99), millis(totals.waits.p99)),
            (Measure::NodeHours, hundredths(usage.nodes_in_use.integral(*start, *end), NANOS_PER_HOUR)),
            (Measure::MeanPending, hundredths(usage.pending_pods.integral(*start, *end), nanos)),
            (Measure::EmptyNodes, totals.measures.empty_nodes as u64),
            (Measure::LargestFreeCpu, totals.measures.largest_free.map_or(0, |(cpu, _)| cpu)),
        ]);

        for (kind, allocation) in &usage.resources {
            let is_native = matches!(kind, ResourceKind::Cpu | ResourceKind::Memory);
            if is_native || allocation.requested.changes().next().is_some() {
                values.insert(Measure::MeanAllocation(kind.clone()), allocation.mean_share(*start, *end));
                values.insert(Measure::FinalAllocation(kind.clone()), allocation.share_at(*end));
            }
            if is_native && let Some(measure) = totals.measures.resource(&kind.to_string()) {
                values.insert(Measure::Deviation(kind.clone()), measure.deviation);
            }
        }
        Self(values)
    }

    /// Returns the value of a measure, which is 0 for a resource that the run does not use.
    pub fn get(&self, measure: &Measure) -> u64 {
        self.0.get(measure).copied().unwrap_or(0)
    }

    /// Returns the measures that the run has.
    pub fn measures(&self) -> impl Iterator<Item = &Measure> {
        self.0.keys()
    }
}

/// The values of a measure in the runs of one configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Range {
    /// The value with the first seed.
    pub value: u64,
    /// The lowest with any seed.
    pub min: u64,
    /// The highest with any seed.
    pub max: u64,
}

impl Range {
    /// Whether chance cannot explain the difference: the ranges do not overlap, and the values are further apart than
    /// either is wide.
    pub(super) fn differs_from(self, other: Self, tolerance: u64) -> bool {
        let overlaps = self.min <= other.max && other.min <= self.max;
        let width = u64::max(self.max - self.min, other.max - other.min);
        !overlaps && self.value.abs_diff(other.value) > width.max(tolerance)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn difference_counts_only_beyond_both_ranges() {
        let range = |min, value, max| Range { value, min, max };
        let narrow = range(10, 11, 12);

        assert!(narrow.differs_from(range(20, 21, 25), 0));
        assert!(!narrow.differs_from(range(12, 30, 31), 0), "they overlap");
        assert!(!narrow.differs_from(range(13, 14, 40), 0), "one is wider than the difference");
        assert!(!narrow.differs_from(range(20, 21, 25), 10));
    }
}
