//! Tests of the console: panes drawn into buffers, lessons, and the bytes written to a terminal.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]

mod advice;
mod bytes;
mod console;
mod drawing;
mod fixture;
mod harness;
#[path = "../../../tests/support/hostile.rs"]
mod hostile;
mod lessons;
mod live_view;
mod matrix;
mod moving;
mod on_sandbox;
mod overlays;
mod panes;
mod prepared;
mod stories;
mod themes;
mod timeline;
#[path = "../../../tests/support/timing.rs"]
mod timing;
mod what_if;
mod why;
mod workloads;
