//! Queue depths, outcomes and waits in a bounded number of bins.

use std::collections::BTreeMap;
use std::ops::Range;

use schedscope_api::{Duration, Time};
use schedscope_reconstruction::{PodEvent, PodEventKind};
use schedscope_scheduler::input::Input;

/// When a series would have more bins, adjacent pairs are merged.
const BINS_MAX: u64 = 1_024;

/// The numbers of pods in activeQ, backoffQ and unschedulablePods, in this order.
pub type Depths = [u32; 3];

/// The distribution of the times that pods took to be bound, to two significant digits of milliseconds.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WaitHistogram(BTreeMap<u64, u64>);

impl WaitHistogram {
    pub(super) fn add(&mut self, wait: Duration) {
        let millis = u64::try_from(wait.as_millis()).unwrap_or(u64::MAX);
        let unit = 10_u64.pow(millis.max(10).ilog10() - 1);
        *self.0.entry(millis - millis % unit).or_default() += 1;
    }

    /// Returns a percentile by nearest rank, or `None` if no pod was bound.
    pub fn percentile(&self, percent: u64) -> Option<Duration> {
        let rank = (self.0.values().sum::<u64>() * percent).div_ceil(100);
        let mut n_seen = 0_u64;
        self.0.iter().find_map(|(millis, n)| {
            n_seen += n;
            (n_seen >= rank).then(|| Duration::from_millis(*millis))
        })
    }
}

/// What an observed cluster did, according to its watch events.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ObservedCounts {
    /// Pods bound by any scheduler.
    pub bound: u64,
    /// Pods that got a `DisruptionTarget` condition, by preemption or for another reason.
    pub evicted: u64,
}

impl ObservedCounts {
    pub(super) fn add(&mut self, at: Time, input: &Input) {
        for event in PodEvent::of_input(at, input) {
            self.bound += u64::from(event.kind == PodEventKind::Bound);
            self.evicted +=
                u64::from(matches!(event.kind, PodEventKind::Preempted | PodEventKind::Disrupted(_)));
        }
    }
}

/// What a scheduler that only observes would have done.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PredictedCounts {
    /// Cycles that would have failed.
    pub failed: u64,
    /// Pods that it would have preempted.
    pub preempted: u64,
    /// Pods that it would have bound, counted when the cluster binds them.
    pub bound: u64,
}

/// Scheduling activity in one interval.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Bin {
    /// Scheduling cycles started.
    pub attempts: u64,
    /// Scheduling and binding cycles that failed.
    pub failed: u64,
    /// Pods evicted by preemption.
    pub preempted: u64,
    /// Pods bound.
    pub bound: u64,
    /// The predictions, which the three counts above do not include.
    pub predicted: PredictedCounts,
    /// What the cluster did while it was only observed.
    pub observed: ObservedCounts,
    /// The waits of the bound pods.
    pub waits: WaitHistogram,
    /// The queues when they last held the most pods.
    pub peak: Depths,
    /// The queues at the end.
    pub last: Depths,
    /// The position at the end.
    pub position: usize,
}

impl Bin {
    /// Returns the largest number of queued pods.
    pub fn n_queued(&self) -> u64 {
        self.peak.into_iter().map(u64::from).sum()
    }

    /// Extends the interval by the one that follows it.
    pub(super) fn append(&mut self, next: &Self) {
        self.attempts += next.attempts;
        self.failed += next.failed;
        self.preempted += next.preempted;
        self.bound += next.bound;
        self.predicted.failed += next.predicted.failed;
        self.predicted.preempted += next.predicted.preempted;
        self.predicted.bound += next.predicted.bound;
        self.observed.bound += next.observed.bound;
        self.observed.evicted += next.observed.evicted;

        for (millis, n) in &next.waits.0 {
            *self.waits.0.entry(*millis).or_default() += n;
        }

        if next.n_queued() >= self.n_queued() {
            self.peak = next.peak;
        }
        self.last = next.last;
        self.position = next.position;
    }

    fn merge(bins: &[Self]) -> Self {
        let mut merged = Self::default();
        bins.iter().for_each(|bin| merged.append(bin));
        merged
    }
}

/// Bins of equal width over an axis that starts at zero.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Series {
    bins: Vec<Bin>,
    n_halvings: u32,
}

impl Series {
    /// Returns the index of the bin that contains `at`.
    pub const fn bin_of(&self, at: u64) -> u64 {
        at >> self.n_halvings
    }

    /// Returns the number of bins up to the latest activity.
    pub const fn n_bins(&self) -> u64 {
        self.bins.len() as u64
    }

    /// Returns the activity in a range of bins. After the last bin, the queues stay as they are.
    pub fn merged(&self, bins: Range<u64>) -> Bin {
        let index = |bin: u64| usize::try_from(bin.min(self.n_bins())).unwrap_or(self.bins.len());
        let existing = self.bins.get(index(bins.start)..index(bins.end)).filter(|bins| !bins.is_empty());
        existing.map_or_else(|| self.idle(), Bin::merge)
    }

    /// Returns whether the queue depths have hardly changed since the first pod was queued, so that their chart is
    /// flat.
    pub fn is_flat(&self) -> bool {
        let last = self.idle();
        let tolerance = last.n_queued() / 10;
        let bins = || self.bins.iter().skip_while(|bin| bin.n_queued() == 0);
        let differs =
            |bin: &&Bin| bin.peak.iter().zip(last.peak).any(|(a, b)| u64::from(a.abs_diff(b)) > tolerance);
        bins().all(|bin| bin.n_queued() <= last.n_queued() + tolerance)
            && bins().filter(differs).count() <= self.bins.len() / 10
    }

    fn idle(&self) -> Bin {
        let after =
            |bin: &Bin| Bin { peak: bin.last, last: bin.last, position: bin.position, ..Bin::default() };
        self.bins.last().map(after).unwrap_or_default()
    }

    /// Adds activity at `at`, or to the last bin if that is later.
    pub(super) fn add(&mut self, at: u64, bin: &Bin) {
        while self.bin_of(at) >= BINS_MAX {
            self.bins = self.bins.chunks(2).map(Bin::merge).collect();
            self.n_halvings += 1;
        }
        while self.n_bins() < self.bin_of(at) {
            self.bins.push(self.idle());
        }
        if self.n_bins() == self.bin_of(at) {
            self.bins.push(Bin::default());
        }
        if let Some(last) = self.bins.last_mut() {
            last.append(bin);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_and_a_short_peak_survive_in_a_bounded_number_of_bins() {
        let mut series = Series::default();
        for i in 0..10_000_u64 {
            let depths = if i == 4_321 { [70, 20, 10] } else { [0, 0, 1] };
            series.add(i * 7, &Bin { bound: 1, peak: depths, last: depths, ..Bin::default() });
        }
        assert!((BINS_MAX / 2..=BINS_MAX).contains(&series.n_bins()), "{}", series.n_bins());
        let all = series.merged(0..u64::MAX);
        assert_eq!((all.bound, all.peak, all.last), (10_000, [70, 20, 10], [0, 0, 1]));
        let later = series.merged(5_000..5_001);
        assert_eq!((later.bound, later.peak), (0, [0, 0, 1]));
    }

    #[test]
    fn percentiles_are_nearest_ranks_with_two_digits() {
        let mut waits = WaitHistogram::default();
        assert_eq!(waits.percentile(50), None);
        (1..=100).for_each(|n| waits.add(Duration::from_millis(n * 101)));
        let expected = [5_000, 9_900].map(|millis| Some(Duration::from_millis(millis)));
        assert_eq!([50, 99].map(|percent| waits.percentile(percent)), expected);
    }
}
