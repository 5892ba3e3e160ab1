//! Measures the latency of plugins for the console, with a [`Meter`] that reads the wall
//! clock. Measuring does not affect scheduling decisions.

#![expect(clippy::disallowed_methods, reason = "latency is measured by the wall clock")]

use std::collections::{BTreeMap, VecDeque};
use std::num::NonZeroU64;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Instant;

use schedscope_api::Duration;
use schedscope_scheduler::framework::meter::{Measurement, Meter, Stamp};

/// Number of initial cycles in which every plugin is timed. After those, one cycle in [`SAMPLE_EVERY`] is
/// sampled.
pub const WARMUP_CYCLES: u64 = 64;
/// The sampling interval, in cycles, after the first [`WARMUP_CYCLES`].
pub const SAMPLE_EVERY: u64 = 10;
/// Number of recent cycles over which the cycle rate is computed.
const RATE_WINDOW: usize = 256;
/// Number of histogram buckets. The first ends at 1 microsecond, each bound is four times the previous one,
/// and the last bucket is unbounded.
const BUCKETS: usize = 10;

/// A histogram of durations.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Histogram {
    /// Number of samples.
    pub n: u64,
    /// Sum of all samples.
    pub sum: Duration,
    /// The largest sample.
    pub longest: Duration,
    /// Number of samples per bucket; see [`Histogram::upper`].
    pub buckets: [u64; BUCKETS],
}

impl Histogram {
    /// Returns a bucket's exclusive upper bound, or `None` for the last bucket.
    pub fn upper(bucket: usize) -> Option<Duration> {
        let doublings = u32::try_from(bucket * 2).ok()?;
        (bucket + 1 < BUCKETS).then(|| Duration::from_nanos(1_000 << doublings))
    }

    /// Returns the mean duration.
    pub fn mean(&self) -> Duration {
        let n = u128::from(self.n.max(1));
        Duration::from_nanos(u64::try_from(self.sum.as_nanos() / n).unwrap_or(u64::MAX))
    }

    /// Adds `n` equal samples that took `total` together.
    fn add(&mut self, total: Duration, n: NonZeroU64) {
        let duration = Duration::from_nanos(u64::try_from(total.as_nanos()).unwrap_or(u64::MAX) / n);
        self.n += n.get();
        self.sum = self.sum.saturating_add(total);
        self.longest = self.longest.max(duration);
        let bucket = (0..BUCKETS).find(|bucket| Self::upper(*bucket).is_none_or(|upper| duration < upper));
        if let Some(count) = bucket.and_then(|bucket| self.buckets.get_mut(bucket)) {
            *count += n.get();
        }
    }
}

/// A snapshot of the measurements.
#[derive(Clone, Debug, Default)]
pub struct LatencyView {
    /// Latency by plugin and extension point, in the sampled cycles.
    pub plugins: BTreeMap<(String, &'static str), Histogram>,
    /// Recent scheduling cycles per wall-clock second. `None` until two cycles have run.
    pub attempts_per_second: Option<f64>,
}

#[derive(Debug, Default)]
struct Samples {
    view: LatencyView,
    attempts: VecDeque<u64>,
}

/// A meter that collects latency histograms.
#[derive(Debug)]
pub struct Latencies {
    epoch: Instant,
    n_attempts: AtomicU64,
    samples: Mutex<Samples>,
}

impl Latencies {
    /// Creates a meter with no measurements.
    pub fn new() -> Arc<Self> {
        Arc::new(Self { epoch: Instant::now(), n_attempts: AtomicU64::new(0), samples: Mutex::default() })
    }

    /// Returns a snapshot of the measurements.
    pub fn view(&self) -> LatencyView {
        let samples = self.samples.lock().unwrap_or_else(PoisonError::into_inner);
        let mut view = samples.view.clone();
        if let Some(first) = samples.attempts.front()
            && let Some(last) = samples.attempts.back()
        {
            let span = Duration::from_nanos(last.saturating_sub(*first));
            let n = u32::try_from(samples.attempts.len() - 1).unwrap_or(u32::MAX);
            view.attempts_per_second = (n > 0 && !span.is_zero()).then(|| f64::from(n) / span.as_secs_f64());
        }
        view
    }
}

impl Meter for Latencies {
    fn stamp(&self) -> Stamp {
        Stamp(u64::try_from(self.epoch.elapsed().as_nanos()).unwrap_or(u64::MAX))
    }

    fn is_sample(&self) -> bool {
        let n = self.n_attempts.fetch_add(1, Ordering::Relaxed);
        let at = self.stamp().0;
        let mut samples = self.samples.lock().unwrap_or_else(PoisonError::into_inner);
        if samples.attempts.len() == RATE_WINDOW {
            samples.attempts.pop_front();
        }
        samples.attempts.push_back(at);
        n < WARMUP_CYCLES || n.is_multiple_of(SAMPLE_EVERY)
    }

    fn take(&self, measurement: Measurement<'_>) {
        let Measurement::Plugin { plugin, point, since, calls } = measurement else { return };
        let Some(n) = NonZeroU64::new(calls.iter().map(|(_, n)| *n as u64).sum()) else { return };
        let duration = Duration::from_nanos(self.stamp().0.saturating_sub(since.0));
        let view = &mut self.samples.lock().unwrap_or_else(PoisonError::into_inner).view;
        view.plugins.entry((plugin.to_owned(), point)).or_default().add(duration, n);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn duration_above_every_bound_is_in_the_last_bucket() {
        let mut histogram = Histogram::default();
        for duration in [0, 999, 1_000, 3_999, 4_000, 65_536_000, u64::MAX / 4] {
            histogram.add(Duration::from_nanos(duration), NonZeroU64::MIN);
        }
        assert_eq!(histogram.n, 7);
        assert_eq!(histogram.buckets, [2, 2, 1, 0, 0, 0, 0, 0, 0, 2]);
        assert_eq!(Histogram::upper(0), Some(Duration::from_nanos(1_000)));
        assert_eq!(Histogram::upper(8), Some(Duration::from_nanos(65_536_000)));
        assert_eq!(Histogram::upper(9), None);
    }

    #[test]
    fn first_cycles_are_all_sampled_then_one_in_ten() {
        let meter = Latencies::new();
        let samples: Vec<bool> = (0..100).map(|_| meter.is_sample()).collect();
        assert!(samples[..64].iter().all(|is_sample| *is_sample));
        assert_eq!(samples[64..].iter().filter(|is_sample| **is_sample).count(), 3);
        assert!(meter.view().attempts_per_second.is_some_and(|rate| rate > 0.0));
    }
}
