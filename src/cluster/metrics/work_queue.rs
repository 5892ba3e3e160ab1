//! Workqueue metrics (`component-base/metrics/prometheus/workqueue`) for work that runs inline.
//!
//! kube-scheduler uses workqueues to reload its certificates and CA bundles. Here that work does not wait for
//! a worker, so the queue depth and unfinished work are always zero.

#![expect(clippy::disallowed_methods, reason = "latency is measured by the wall clock")]

use std::sync::Arc;
use std::time::Instant;

use super::families::Metric;
use super::registry::Registry;

/// Metrics for one named workqueue.
#[derive(Clone, Debug)]
pub struct WorkQueue {
    registry: Arc<Registry>,
    name: &'static str,
}

impl WorkQueue {
    /// Registers the metrics of the queue `name`.
    pub fn new(registry: &Arc<Registry>, name: &'static str) -> Self {
        for metric in [
            Metric::WorkqueueAddsTotal,
            Metric::WorkqueueDepth,
            Metric::WorkqueueLongestRunningProcessorSeconds,
            Metric::WorkqueueQueueDurationSeconds,
            Metric::WorkqueueRetriesTotal,
            Metric::WorkqueueUnfinishedWorkSeconds,
            Metric::WorkqueueWorkDurationSeconds,
        ] {
            registry.touch(metric, &[name]);
        }
        Self { registry: Arc::clone(registry), name }
    }

    /// Runs a work item and records its metrics. A failure counts as a retry.
    pub fn run<T, E>(&self, process: impl FnOnce() -> Result<T, E>) -> Result<T, E> {
        let labels = [self.name];
        let added = Instant::now();
        self.registry.add(Metric::WorkqueueAddsTotal, &labels, 1.0);
        let started = Instant::now();
        let waited = (started - added).as_secs_f64();
        self.registry.observe(Metric::WorkqueueQueueDurationSeconds, &labels, waited);
        let result = process();
        let duration = started.elapsed().as_secs_f64();
        self.registry.observe(Metric::WorkqueueWorkDurationSeconds, &labels, duration);
        if result.is_err() {
            self.registry.add(Metric::WorkqueueRetriesTotal, &labels, 1.0);
        }
        result
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_every_item_and_counts_failures_as_retries() {
        let registry = Arc::new(Registry::default());
        let queue = WorkQueue::new(&registry, "q");
        assert_eq!(queue.run(|| Ok::<_, ()>(1)), Ok(1));
        assert_eq!(queue.run(|| Err::<(), _>("no")), Err("no"));
        let get = |metric| registry.get(metric, &["q"]);
        let counted = [
            Metric::WorkqueueAddsTotal,
            Metric::WorkqueueRetriesTotal,
            Metric::WorkqueueWorkDurationSeconds,
            Metric::WorkqueueQueueDurationSeconds,
            Metric::WorkqueueDepth,
        ];
        assert_eq!(counted.map(|metric| get(metric).to_string()), ["2", "1", "2", "2", "0"]);
    }
}
