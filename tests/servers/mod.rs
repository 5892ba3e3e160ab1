//! Connection limits and timeouts of the servers, tested with misbehaving clients on the loopback interface.
//!
//! No cluster is needed: `serve` runs against a sandbox API.

#![allow(clippy::disallowed_methods, clippy::print_stderr, reason = "real processes are timed")]

mod alerts;
mod client;
mod console;
mod extenders;
mod floods;
mod guarantees;
mod logs;
mod observer;
mod process;
mod redacted_exports;
mod timeouts;
