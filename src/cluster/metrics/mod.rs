//! Prometheus metrics of the headless scheduler, with kube-scheduler's names.
//!
//! [`meter`] receives the scheduler's measurements; [`scrape`] adds the values that are collected at scrape
//! time. `docs/reference/metrics.md` lists the kube-scheduler metrics that are omitted, with the reasons.

pub mod scrape;
pub mod work_queue;

pub use schedscope_metrics::{exposition, families, family, filter, meter, plugin_latency, registry};
