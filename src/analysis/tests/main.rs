//! Integration tests of the analyses.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]

mod audit;
mod availability;
mod backlog;
mod capacity;
mod causes;
mod components;
mod devices;
mod explain;
mod fix;
mod fixture;
mod pending;
mod placement;
mod pod_history;
mod reports;
mod rollout;
mod support;
mod upgrade;
mod warnings;
mod whatif;
