//! Tests against a real kube-apiserver, etcd and kube-scheduler.
//!
//! These tests are ignored by default. They build the control plane with Go, and fail if it cannot be built.
//! docs/development/testing.md has the commands.

#![allow(
    clippy::disallowed_methods,
    clippy::print_stderr,
    clippy::needless_pass_by_value,
    reason = "the tests use real time and print measurements"
)]

mod absence;
mod admission;
mod advice;
mod agreement;
mod arming;
mod breakpoints;
mod certificates;
mod confirmation;
mod connections;
mod console;
mod credentials;
mod drop_in;
mod dump;
mod e2e;
mod expected_writes;
mod extenders;
mod faults;
mod flight;
mod guide;
mod handover;
mod harness;
mod history;
mod lists;
mod manifests;
mod metrics;
mod network;
mod observe;
mod observer;
mod oidc;
mod openapi_fields;
mod operate;
mod parity;
mod partial_view;
mod pod_security;
mod postmortem;
mod proxy;
mod rate;
mod rbac;
mod reconstruction;
mod rivals;
mod safety;
mod same_answer;
mod serve;
mod serve_process;
mod shutdown;
mod stall;
mod validation;
mod whatif;

pub use harness::{ControlPlane, Options, controlplane, free_port, kubectl};
