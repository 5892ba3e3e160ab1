//! The meter of a headless scheduler: converts the scheduler's measurements into Prometheus metrics.

#![expect(clippy::disallowed_methods, reason = "latency is measured by the wall clock")]

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use schedscope_scheduler::framework::Framework;
use schedscope_scheduler::framework::meter::{Measurement, Meter, Stamp};

use super::families::Metric;
use super::registry::Registry;

/// Plugin latency is sampled in one of this many cycles (`pluginMetricsSamplePercent`, 10).
const SAMPLE_EVERY: u64 = 10;
/// Attempt counts at or above this value share one label value.
const MAX_ATTEMPTS_LABEL: u32 = 15;

/// Records a scheduler's measurements in a registry, and logs cycle results like kube-scheduler.
#[derive(Debug)]
pub struct SchedulerMeter {
    registry: Arc<Registry>,
    epoch: Instant,
    n_cycles: AtomicU64,
}

impl SchedulerMeter {
    /// Creates a meter and initializes its gauges.
    pub fn new(registry: Arc<Registry>) -> Self {
        for queue in ["active", "backoff", "gated", "unschedulable"] {
            registry.touch(Metric::PendingPods, &[queue]);
        }
        registry.touch(Metric::InflightEvents, &["PodPopped"]);
        registry.touch(Metric::Goroutines, &["binding"]);
        Self { registry, epoch: Instant::now(), n_cycles: AtomicU64::new(0) }
    }

    /// Initializes the evaluation counters of a profile's plugins, so that they are exported from the start.
    pub fn init_profile_metrics(&self, framework: &Framework) {
        let points = &framework.plugins;
        let scores = points.score.iter().map(|weighted| weighted.plugin.name());
        let counted = [
            ("PreFilter", points.pre_filter.iter().map(|plugin| plugin.name()).collect::<Vec<_>>()),
            ("Filter", points.filter.iter().map(|plugin| plugin.name()).collect()),
            ("PreScore", points.pre_score.iter().map(|plugin| plugin.name()).collect()),
            ("Score", scores.collect()),
        ];
        for (point, plugins) in counted {
            for plugin in plugins {
                let labels = [point, plugin, &framework.profile_name];
                self.registry.touch(Metric::PluginEvaluationTotal, &labels);
            }
        }
    }

    /// Records the time that has elapsed since `since`.
    fn time(&self, metric: Metric, labels: &[&str], since: Stamp) {
        let elapsed = Duration::from_nanos(self.stamp().0.saturating_sub(since.0));
        self.registry.observe(metric, labels, elapsed.as_secs_f64());
    }

    fn bound(&self, measurement: Measurement<'_>, profile: &str) {
        let Measurement::Bound { attempts, since_first_attempt, was_flushed, since, .. } = measurement else {
            return;
        };
        let registry = &self.registry;
        self.attempt(profile, "scheduled", since);
        registry.observe(Metric::PodSchedulingAttempts, &[], f64::from(attempts));
        if let Some(duration) = since_first_attempt {
            let label = if attempts >= MAX_ATTEMPTS_LABEL {
                format!("{MAX_ATTEMPTS_LABEL}+")
            } else {
                attempts.to_string()
            };
            let seconds = duration.as_secs_f64();
            registry.observe(Metric::PodSchedulingSliDurationSeconds, &[&label], seconds);
        }
        if was_flushed {
            registry.add(Metric::PodScheduledAfterFlushTotal, &[], 1.0);
        }
    }

    fn attempt(&self, profile: &str, result: &str, since: Option<Stamp>) {
        self.registry.add(Metric::ScheduleAttemptsTotal, &[profile, result], 1.0);
        if let Some(since) = since {
            self.time(Metric::SchedulingAttemptDurationSeconds, &[profile, result], since);
        }
    }
}

#[expect(clippy::cast_precision_loss, reason = "counts are small")]
impl Meter for SchedulerMeter {
    fn stamp(&self) -> Stamp {
        Stamp(u64::try_from(self.epoch.elapsed().as_nanos()).unwrap_or(u64::MAX))
    }

    fn is_sample(&self) -> bool {
        self.n_cycles.fetch_add(1, Ordering::Relaxed).is_multiple_of(SAMPLE_EVERY)
    }

    fn take(&self, measurement: Measurement<'_>) {
        let registry = &self.registry;
        match measurement {
            Measurement::Point { profile, point, code, since } => {
                let labels = [point, profile, code.as_str()];
                self.time(Metric::FrameworkExtensionPointDurationSeconds, &labels, since);
            }
            Measurement::Plugin { plugin, point, code, since } => {
                self.time(Metric::PluginExecutionDurationSeconds, &[point, plugin, code.as_str()], since);
            }
            Measurement::Evaluated { profile, plugin, point, n } => {
                registry.add(Metric::PluginEvaluationTotal, &[point, plugin, profile], n as f64);
            }
            Measurement::Algorithm { since } => {
                self.time(Metric::SchedulingAlgorithmDurationSeconds, &[], since);
            }
            Measurement::Failed { profile, pod, is_rejection, message, since } => {
                if is_rejection {
                    self.attempt(profile, "unschedulable", since);
                    tracing::info!(v = 2, pod = %pod, err = message, "Unable to schedule pod; no fit; waiting");
                } else {
                    self.attempt(profile, "error", since);
                    tracing::error!(pod = %pod, err = message, "Error scheduling pod; retrying");
                }
            }
            Measurement::Bound { profile, pod, node, evaluated, feasible, .. } => {
                self.bound(measurement, profile);
                tracing::info!(
                    v = 2,
                    pod = %pod,
                    node = %node,
                    evaluatedNodes = evaluated,
                    feasibleNodes = feasible,
                    "Successfully bound pod to node"
                );
            }
            Measurement::PermitWait { code, since } => {
                self.time(Metric::PermitWaitDurationSeconds, &[code.as_str()], since);
            }
            Measurement::PreemptionAttempted => registry.add(Metric::PreemptionAttemptsTotal, &[], 1.0),
            Measurement::PreemptionVictims { preemptor, node, n } => {
                registry.observe(Metric::PreemptionVictims, &[], n as f64);
                tracing::info!(v = 2, preemptor, node, numVictims = n, "Start the preemption asynchronously");
            }
            Measurement::PreemptionEnded { is_success, since } => {
                let result = if is_success { "success" } else { "error" };
                registry.add(Metric::PreemptionGoroutinesExecutionTotal, &[result], 1.0);
                if let Some(since) = since {
                    self.time(Metric::PreemptionGoroutinesDurationSeconds, &[result], since);
                }
            }
            Measurement::Entered { queue, event } => {
                let queue = match queue {
                    "Active" => "active",
                    "Backoff" => "backoff",
                    _ => "unschedulable",
                };
                registry.add(Metric::QueueIncomingPodsTotal, &[event, queue], 1.0);
            }
            Measurement::Hint { plugin, event, hint, since } => {
                self.time(Metric::QueueingHintExecutionDurationSeconds, &[event, hint, plugin], since);
            }
            Measurement::EventHandled { event, since } => {
                self.time(Metric::EventHandlingDurationSeconds, &[event], since);
            }
            Measurement::NodeHint { profile, is_hinted, since } => {
                let hinted = if is_hinted { "hint" } else { "no_hint" };
                self.time(Metric::GetNodeHintDurationSeconds, &[hinted, profile], since);
                if !is_hinted {
                    registry.add(Metric::BatchAttemptsTotal, &[profile, "no_hint"], 1.0);
                }
            }
            Measurement::ResultsStored { profile, hint, since } => {
                self.time(Metric::StoreScheduleResultsDurationSeconds, &[profile], since);
                if let Some(hint) = hint {
                    registry.add(Metric::BatchAttemptsTotal, &[profile, hint], 1.0);
                }
            }
            Measurement::BatchFlushed { profile, reason } => {
                registry.add(Metric::BatchCacheFlushedTotal, &[profile, reason], 1.0);
            }
        }
    }
}
