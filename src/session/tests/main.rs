//! Integration tests of sessions.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]

mod baseline;
mod branches;
mod breakpoints;
mod editor;
mod faults;
mod helpers;
mod jobs;
mod pod_groups;
mod rerun;
mod rewind;
mod rule_statuses;
mod rules;
mod run_control;
mod scenarios;
mod step_pod;
mod switch;
mod undo;
mod what_if;
