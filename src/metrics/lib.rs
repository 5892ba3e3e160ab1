//! A Prometheus registry with kube-scheduler's metrics, and the meters that receive the scheduler's measurements.
//!
//! This example counts a scheduling attempt, and renders the metric as `/metrics` does:
//!
//! ```
//! use schedscope_metrics::families::Metric;
//! use schedscope_metrics::registry::Registry;
//!
//! let registry = Registry::default();
//! registry.add(Metric::ScheduleAttemptsTotal, &["default-scheduler", "scheduled"], 1.0);
//!
//! let text = registry.text(|family| family.name == "scheduler_schedule_attempts_total");
//! let sample = r#"scheduler_schedule_attempts_total{profile="default-scheduler",result="scheduled"} 1"#;
//! assert_eq!(text.lines().last(), Some(sample));
//! ```
//!
//! [`families`] defines the metrics. The scheduler reports to a [`meter`] under `serve`, and to [`plugin_latency`] in the
//! console. The meters run dozens of times in each scheduling cycle. They are in their own crate so that they are fully
//! optimized in builds that do not optimize the cluster client.

pub mod exposition;
pub mod families;
pub mod family;
pub mod filter;
mod histogram;
pub mod meter;
pub mod plugin_latency;
pub mod registry;
mod series_cache;
