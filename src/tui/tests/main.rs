//! Tests of the console: panes drawn into buffers, lessons, and the bytes written to a terminal.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]

mod analysis;
mod answers;
mod calls;
mod calm;
mod console;
mod driver;
mod experiments;
mod explanations;
mod faults;
mod fixture;
mod harness;
mod header;
#[path = "../../../tests/support/hostile.rs"]
mod hostile;
mod hostile_input;
mod input;
mod inspector;
mod layout;
mod lessons;
mod links;
mod lists;
mod live_view;
mod managed_cluster;
mod map;
mod matrix;
mod navigation;
mod overlays;
mod own_cycle;
mod panes;
mod pending;
mod pick_node;
mod pointing;
mod prepared;
mod real_names;
mod rules;
mod sandbox_pages;
mod scheduling_features;
mod selection;
mod stepping;
mod terminal_output;
mod themes;
mod timeline;
#[path = "../../../tests/support/timing.rs"]
mod timing;
mod what_if;
mod workloads;
