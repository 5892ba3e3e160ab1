//! A histogram that records many equal observations at once.
//!
//! One call of a plugin covers thousands of nodes, and is one observation for each of them. The histogram of the
//! `prometheus` crate takes them one at a time, which would take longer than the call.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use prometheus::Opts;
use prometheus::core::{Metric, MetricVec, MetricVecBuilder};
use prometheus::proto::{self, LabelPair, MetricType};

use crate::exposition::label_pairs;

/// The histograms of one metric, by their labels.
pub(crate) type HistogramVec = MetricVec<Buckets>;

/// The upper bounds of the buckets, without `+Inf`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Buckets(pub &'static [f64]);

impl Buckets {
    pub fn histograms(self, opts: Opts) -> prometheus::Result<HistogramVec> {
        MetricVec::create(MetricType::HISTOGRAM, self, opts)
    }
}

impl MetricVecBuilder for Buckets {
    type M = Histogram;
    type P = Opts;

    fn build<V: AsRef<str>>(&self, opts: &Opts, values: &[V]) -> prometheus::Result<Histogram> {
        Ok(Histogram {
            labels: label_pairs(&opts.variable_labels, values).into(),
            bounds: self.0,
            counts: (0..=self.0.len()).map(|_| AtomicU64::new(0)).collect(),
            sum: Arc::default(),
        })
    }
}

/// A handle to the histogram of a metric with particular labels.
///
/// Any thread may read it, but only one at a time may change it: a change is a load followed by a store, which is
/// several times cheaper than an atomic addition.
#[derive(Clone, Debug)]
pub(crate) struct Histogram {
    labels: Arc<[LabelPair]>,
    bounds: &'static [f64],
    /// The number of observations in each bucket, including `+Inf`. They are not cumulative.
    counts: Arc<[AtomicU64]>,
    /// The bits of an `f64`.
    sum: Arc<AtomicU64>,
}

impl Histogram {
    /// Records `n` equal observations.
    pub fn observe(&self, observed: f64, n: u64) {
        // Most observations belong in the first bucket, so a binary search would be slower.
        let bucket = self.bounds.iter().take_while(|bound| **bound < observed).count();
        let count = &self.counts[bucket];
        count.store(count.load(Ordering::Relaxed).wrapping_add(n), Ordering::Relaxed);

        let sum = self.sum() + observed * n as f64;
        self.sum.store(sum.to_bits(), Ordering::Relaxed);
    }

    fn sum(&self) -> f64 {
        f64::from_bits(self.sum.load(Ordering::Relaxed))
    }
}

impl Metric for Histogram {
    fn metric(&self) -> proto::Metric {
        let mut buckets = Vec::new();
        let mut total = 0;
        for (count, bound) in self.counts.iter().zip(self.bounds.iter().chain([&f64::INFINITY])) {
            total += count.load(Ordering::Relaxed);

            let mut bucket = proto::Bucket::default();
            bucket.set_upper_bound(*bound);
            bucket.set_cumulative_count(total);
            buckets.push(bucket);
        }

        let mut histogram = proto::Histogram::default();
        histogram.set_bucket(buckets);
        histogram.set_sample_count(total);
        histogram.set_sample_sum(self.sum());

        let mut metric = proto::Metric::from_label(self.labels.to_vec());
        metric.set_histogram(histogram);
        metric
    }
}
