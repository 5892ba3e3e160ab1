//! Tests of the whole program. The tests of one crate are in its directory.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test may fail loudly")]

mod api_server;
mod brute_force;
mod cli;
mod cluster;
mod config;
mod conformance;
mod cycles;
#[cfg(unix)]
mod docs;
#[cfg(target_os = "linux")]
mod growth;
mod measure;
#[cfg(target_os = "linux")]
mod nodes;
mod recordings;
#[cfg(unix)]
mod release;
mod servers;
mod simulation;
mod support;
mod terminal;
mod tidy;
