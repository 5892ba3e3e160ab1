//! The HTTPS server of the headless scheduler: health, metrics and configuration.
//!
//! Follows `cmd/kube-scheduler/app/server.go`. Profiling (`/debug/pprof`) is not implemented.

pub mod auth;
pub mod authorities;
pub mod cluster_metrics;
pub mod health;
pub mod http;
pub mod recording;
pub mod zpages;
