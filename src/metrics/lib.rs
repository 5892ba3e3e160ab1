//! A Prometheus registry with kube-scheduler's metrics, and the meters that receive the scheduler's measurements.
//!
//! The meters run dozens of times in each scheduling cycle. They are in their own crate so that they are fully optimized
//! in builds that do not optimize the cluster client.

pub mod exposition;
pub mod families;
pub mod family;
pub mod filter;
mod histogram;
pub mod meter;
pub mod plugin_latency;
pub mod registry;
mod series_cache;
