//! Integration tests of the debugger.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]

mod controllers;
#[path = "../../sandbox/tests/controllers/fixture.rs"]
mod fixture;
